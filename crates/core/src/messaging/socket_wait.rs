//! How long a datagram may have waited in the socket, because this member stood still.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// The running time in which a member reads all that has waited.
const READ_WITHIN: Duration = Duration::from_millis(250);

/// A member that only stalls still reads its socket, so a stall no longer counts after this many further ones.
const STALLS_MAX: usize = 8;

/// The recent stalls, each with its beginning and the time at which its datagrams are read.
#[derive(Default, Debug)]
pub(crate) struct SocketWait(VecDeque<(Time, Time)>);

impl SocketWait {
    pub(crate) fn note_stall(&mut self, began: Time, ended: Time) {
        self.0.retain(|(_, read_at)| *read_at > began);
        for (_, read_at) in &mut self.0 {
            *read_at = ended + read_at.since(began);
        }
        if self.0.len() == STALLS_MAX {
            self.0.pop_front();
        }
        self.0.push_back((began, ended + READ_WITHIN));
    }

    /// The longest time for which a datagram that is read now may have waited.
    pub(crate) fn longest(&self, now: Time) -> Duration {
        self.0.iter().find(|(_, read_at)| now < *read_at).map_or(Duration::ZERO, |(began, _)| now.since(*began))
    }
}
