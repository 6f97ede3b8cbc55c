//! Decides when a member asks another one for the messages that it lacks, and which one. It asks often after news, and
//! less often while there is none. A member that knows no message never asks.

use std::time::Duration;

use crate::membership::NodeId;
use crate::time::Time;

/// How soon a gap is asked for. Until then a message that was only overtaken may still come.
const AFTER_GAP: Duration = Duration::from_millis(15);
/// How soon a member asks after a new message, in case it has missed the one that followed.
const AFTER_NEWS: Duration = Duration::from_millis(100);
/// The longest time between two requests while a message is known to be missing.
const WITH_GAP_MAX: Duration = Duration::from_millis(500);
/// The longest time between two requests.
const IDLE_MAX: Duration = Duration::from_secs(2);
/// At least one in so many requests goes to the successor or a random member.
const TURNS: u32 = 4;

/// The member that gets a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RepairPartner {
    /// One that is known to have more.
    Known(NodeId),
    /// The next on the ring. So every member hears from some other one, and learns of messages.
    Successor,
    Random,
}

#[derive(Default, Debug)]
pub(crate) struct RepairTimer {
    next_at: Option<Time>,
    interval: Duration,
    /// The member whose messages have just shown or filled a gap.
    source: Option<NodeId>,
    /// A member that has said that it has more.
    ahead: Option<NodeId>,
    /// The requests in a row to known partners.
    turn: u32,
    is_successor_next: bool,
}

impl RepairTimer {
    pub(crate) const fn next_wake(&self) -> Option<Time> {
        self.next_at
    }

    /// Notes a new message, or the return of a member that may have some.
    pub(crate) fn note_news(&mut self, now: Time) {
        self.ask_within(now, AFTER_NEWS);
        self.interval = if self.interval.is_zero() { AFTER_NEWS } else { self.interval.min(AFTER_NEWS) };
    }

    /// Notes that a message of `from` has shown a gap, or was fetched. That member may have more.
    pub(crate) fn note_source(&mut self, now: Time, from: NodeId) {
        self.ask_within(now, AFTER_GAP);
        self.interval = AFTER_GAP;
        self.source = Some(from);
    }

    pub(crate) fn note_ahead(&mut self, now: Time, member: NodeId) {
        self.ask_within(now, AFTER_NEWS);
        self.ahead = Some(member);
    }

    /// The partner of the request that is due now, if any. `has_gap` tells whether a message is known to be missing.
    pub(crate) fn take_due(&mut self, now: Time, has_gap: bool) -> Option<RepairPartner> {
        self.next_at.filter(|at| *at <= now)?;
        let (least, most) = if has_gap { (AFTER_GAP, WITH_GAP_MAX) } else { (AFTER_NEWS / 2, IDLE_MAX) };
        self.interval = (self.interval * 3 / 2).clamp(least, most);
        self.next_at = Some(now + self.interval);
        self.turn = (self.turn + 1) % TURNS;
        // A member that always has more of one sender may lack the messages of another.
        if self.turn != 0
            && let Some(known) = self.source.take().or_else(|| self.ahead.take())
        {
            return Some(RepairPartner::Known(known));
        }
        self.turn = 0;
        self.is_successor_next = !self.is_successor_next;
        Some(if self.is_successor_next { RepairPartner::Random } else { RepairPartner::Successor })
    }

    pub(crate) fn stop(&mut self) {
        *self = Self::default();
    }

    fn ask_within(&mut self, now: Time, span: Duration) {
        self.next_at = Some(self.next_at.map_or(now + span, |at| at.min(now + span)));
    }
}
