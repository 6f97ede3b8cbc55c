//! What foca asks for: messages to send, and timers.

use std::time::Duration;

use foca::{Notification, Runtime, Timer};

use crate::membership::NodeId;
use crate::time::Time;
use crate::wire::{SwimId, SwimMessage};

/// Collects the messages of foca, and keeps its timers.
#[derive(Debug)]
pub(super) struct SwimRuntime {
    /// The time of the call that foca is in.
    pub(super) now: Time,
    pub(super) messages: Vec<(NodeId, SwimMessage)>,
    timers: Vec<(Time, Timer<SwimId>)>,
}

impl SwimRuntime {
    pub(super) const fn new(now: Time) -> Self {
        Self { now, messages: Vec::new(), timers: Vec::new() }
    }

    /// Takes the next timer that is due. Of timers with the same deadline, foca's order decides.
    pub(super) fn take_due_timer(&mut self) -> Option<Timer<SwimId>> {
        let due = self.timers.iter().enumerate().filter(|(_, (at, _))| *at <= self.now);
        let (index, _) = due.min_by_key(|(_, timer)| *timer)?;
        Some(self.timers.remove(index).1)
    }

    /// Lets the present period end after this time at the latest.
    pub(super) fn end_period_after(&mut self, wait: Duration) {
        for (at, _) in self.timers.iter_mut().filter(|(_, timer)| matches!(timer, Timer::ProbeRandomMember(_))) {
            *at = (*at).min(self.now + wait);
        }
    }

    /// Ends the suspicion timeouts of a member that has left the group. They must not hit it after it has returned.
    pub(super) fn cancel_timeouts(&mut self, id: NodeId) {
        self.timers
            .retain(|(_, timer)| !matches!(timer, Timer::ChangeSuspectToDown { member_id, .. } if member_id.id == id));
    }
}

impl Runtime<SwimId> for SwimRuntime {
    /// foca has no notification for a suspicion, so its list is read instead.
    fn notify(&mut self, _: Notification<'_, SwimId>) {}

    fn send_to(&mut self, to: SwimId, data: &[u8]) {
        self.messages.push((to.id, SwimMessage::from_foca(data).expect("foca has written it with our codec")));
    }

    fn submit_after(&mut self, timer: Timer<SwimId>, after: Duration) {
        if matches!(timer, Timer::ProbeRandomMember(_)) {
            // foca tells an outdated timer by a token of eight bits. After many renewals it would probe twice as often.
            self.timers.retain(|(_, other)| !matches!(other, Timer::ProbeRandomMember(_)));
        }
        self.timers.push((self.now + after, timer));
    }
}
