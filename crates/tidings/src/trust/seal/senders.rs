//! What is remembered of the senders of datagrams.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound::{Excluded, Unbounded};

use ring::aead::{Aad, LessSafeKey, Nonce};
use ring::error::Unspecified;

use super::cipher::SealKey;
use super::{MemberStart, SealStats};
use tidings_core::identity::replay_window::ReplayWindow;
use tidings_core::membership::NodeId;

/// Limit on senders whose key and window of counters are remembered. It is above the largest number of members in a
/// cluster. At the limit, a sender that was not heard lately is forgotten for a new one.
pub(crate) const SESSIONS_MAX: usize = 32_768;

/// Limit on starts of members that have no session, and of which only the newest counter is remembered. These are
/// unknown senders, and earlier starts of known ones. At the limit, the oldest entry is forgotten for a new one.
pub(crate) const STARTS_MAX: usize = 32_768;

/// The sessions of known senders, and the newest counters of all other senders.
#[derive(Default)]
pub(super) struct Senders {
    sessions: BTreeMap<NodeId, Box<Session>>,
    /// The sender at which the last search for a sender to forget has ended. The next search continues after it.
    evict_after: Option<NodeId>,
    sessionless: SessionlessStarts,
    evicted: u64,
}

impl Senders {
    /// The session of this start of a member.
    pub(super) fn session(&mut self, start: &MemberStart) -> Option<&mut Session> {
        self.sessions.get_mut(&start.id).map(|session| &mut **session).filter(|session| session.start == *start)
    }

    /// The highest counter seen from one run of a process that has no session.
    pub(super) fn newest(&self, start: &MemberStart) -> Option<u64> {
        self.sessionless.newest(start.nonce)
    }

    /// Notes the counter of a datagram from a start that gets no session.
    pub(super) fn note(&mut self, start: &MemberStart, counter: u64) {
        self.sessionless.note(start.nonce, counter);
    }

    /// Adds a session. It replaces that of an earlier start of the same member.
    pub(super) fn add(&mut self, session: Session) {
        let id = session.start.id;
        if self.sessions.len() >= SESSIONS_MAX && !self.sessions.contains_key(&id) {
            self.evict();
        }
        self.sessionless.take(session.start.nonce);
        if let Some(before) = self.sessions.insert(id, Box::new(session)) {
            self.sessionless.note(before.start.nonce, before.window.newest());
        }
    }

    /// Removes the session of a member. Its newest counter is kept, so that its old datagrams still count as repeated.
    pub(super) fn forget(&mut self, id: NodeId) {
        if let Some(session) = self.sessions.remove(&id) {
            self.sessionless.note(session.start.nonce, session.window.newest());
        }
    }

    /// Forgets a sender that was not heard since the search last passed it. This is the clock algorithm: it finds
    /// nearly the least recently heard sender, at a bounded cost on average.
    fn evict(&mut self) {
        for _ in 0..=2 * self.sessions.len() {
            let start = self.evict_after.map_or(Unbounded, Excluded);
            let Some((id, session)) = self.sessions.range_mut((start, Unbounded)).next() else {
                // Start again from the lowest id.
                self.evict_after = None;
                continue;
            };
            self.evict_after = Some(*id);
            if !std::mem::take(&mut session.was_heard) {
                let id = *id;
                self.forget(id);
                self.evicted += 1;
                return;
            }
        }
    }

    /// Adds the sizes of the tables, and how many senders were forgotten to make room for others.
    pub(super) fn add_to(&self, stats: &mut SealStats) {
        stats.sessions = self.sessions.len() as u64;
        stats.other_starts = self.sessionless.newest.len() as u64;
        stats.sessions_evicted = self.evicted;
    }
}

/// The key and the window of counters of a known sender.
pub(super) struct Session {
    start: MemberStart,
    key: LessSafeKey,
    /// The fingerprint of the cluster key from which `key` is derived.
    fingerprint: u64,
    window: ReplayWindow,
    was_heard: bool,
}

impl Session {
    /// Begins a session with the datagram `counter`, which has just been opened. All counters up to `newest` count as
    /// received.
    pub(super) fn new(
        start: MemberStart,
        key: LessSafeKey,
        fingerprint: u64,
        newest: Option<u64>,
        counter: u64,
    ) -> Self {
        let mut window = newest.map_or_else(|| ReplayWindow::new(counter), ReplayWindow::full);
        window.note(counter);
        Self { start, key, fingerprint, window, was_heard: false }
    }

    /// Whether the datagram with this counter is new. It is not if it was received before, or if it is too old to tell.
    pub(super) fn is_new(&self, counter: u64) -> bool {
        self.window.is_new(counter)
    }

    /// Opens the datagram `counter` in place. `key` is the cluster key that the datagram names.
    pub(super) fn open(
        &mut self,
        key: &SealKey,
        counter: u64,
        nonce: Nonce,
        aad: Aad<&[u8]>,
        body: &mut [u8],
    ) -> Result<(), Unspecified> {
        if self.fingerprint == key.fingerprint {
            self.key.open_in_place(nonce, aad, body)?;
            self.was_heard = true;
        } else {
            let opener = key.opener(&self.start);
            opener.open_in_place(nonce, aad, body)?;
            (self.key, self.fingerprint) = (opener, key.fingerprint);
        }
        self.window.note(counter);
        Ok(())
    }
}

/// The newest counter of each start that has no session, by the nonce of that start.
#[derive(Default)]
struct SessionlessStarts {
    newest: BTreeMap<u64, u64>,
    order: VecDeque<u64>,
}

impl SessionlessStarts {
    fn newest(&self, nonce: u64) -> Option<u64> {
        self.newest.get(&nonce).copied()
    }

    fn note(&mut self, nonce: u64, counter: u64) {
        if let Some(newest) = self.newest.get_mut(&nonce) {
            *newest = counter.max(*newest);
            return;
        }
        if self.order.len() >= STARTS_MAX
            && let Some(oldest) = self.order.pop_front()
        {
            self.newest.remove(&oldest);
        }
        self.newest.insert(nonce, counter);
        self.order.push_back(nonce);
    }

    /// Removes a start, because it has a session now. Its entry in `order` stays until it is the oldest.
    fn take(&mut self, nonce: u64) {
        self.newest.remove(&nonce);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn starts_without_number_cannot_grow_the_memory() {
        let mut starts = SessionlessStarts::default();
        (0..STARTS_MAX as u64 + 500).for_each(|nonce| starts.note(nonce << 32, 1));
        assert_eq!((starts.newest.len(), starts.order.len()), (STARTS_MAX, STARTS_MAX));
    }
}
