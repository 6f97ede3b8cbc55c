//! Tracks whether other members answer this one steadily, answered it lately, or do not answer it at all.

use std::time::Duration;

use crate::membership::status_update::DAMPED_MAX;
use crate::time::Time;

/// A member whose probes were answered steadily for this long knows that a report of its silence is wrong.
const STEADY_FOR: Duration = Duration::from_secs(5);

/// A member gets no penalty if it is reported for a shorter stall. Otherwise a few pauses for garbage collection could
/// keep it unreachable for a minute.
const LONG_STALL: Duration = Duration::from_millis(500);

/// A link flaps if its outages are less than this apart.
const FLAPS_WITHIN: Duration = Duration::from_secs(30);

/// When this member last heard from others, and whether it is cut off from them.
#[derive(Debug)]
pub(crate) struct Connectivity {
    round_interval: Duration,
    last_message_at: Time,
    last_answer_at: Option<Time>,
    /// When this process last stalled for long, or got an answer after a pause without answers.
    last_trouble_at: Option<Time>,
    /// When an answer to the present check of this member's own link is due.
    answer_due_at: Option<Time>,
    /// When the link of this member last came back after an outage.
    last_outage_at: Option<Time>,
    /// Whether that outage ended within [`FLAPS_WITHIN`] after the one before it.
    is_outage_repeated: bool,
    is_cut_off: bool,
    /// Whether this member was cut off until a message arrived. If so, the next round probes all suspects.
    was_cut_off: bool,
}

impl Connectivity {
    pub(super) const fn new(round_interval: Duration, now: Time) -> Self {
        Self {
            round_interval,
            last_message_at: now,
            last_answer_at: None,
            last_trouble_at: None,
            answer_due_at: None,
            last_outage_at: None,
            is_outage_repeated: false,
            is_cut_off: false,
            was_cut_off: false,
        }
    }

    /// Whether no other member answers this one.
    pub(crate) const fn is_cut_off(&self) -> bool {
        self.is_cut_off
    }

    /// Notes that no other member answers this one any more.
    pub(super) const fn cut_off(&mut self) {
        self.is_cut_off = true;
    }

    /// Whether this member was cut off and is reached again now. Returns `true` only once each time.
    pub(super) const fn take_was_cut_off(&mut self) -> bool {
        std::mem::replace(&mut self.was_cut_off, false)
    }

    /// Notes that a message of another member arrived. Returns whether this member was cut off until now.
    pub(super) const fn note_message(&mut self, now: Time) -> bool {
        self.last_message_at = now;
        if !self.is_cut_off {
            return false;
        }
        self.is_cut_off = false;
        self.was_cut_off = true;
        true
    }

    /// Whether any message arrived at this time or later.
    pub(super) fn has_message_since(&self, time: Time) -> bool {
        self.last_message_at >= time
    }

    /// Whether no message at all has arrived for the time of a round.
    pub(super) fn has_no_recent_message(&self, now: Time) -> bool {
        now.since(self.last_message_at) > self.round_interval
    }

    /// Notes that another member answered this one, or sent a heartbeat that this one asked for.
    pub(super) fn note_answer(&mut self, now: Time) {
        // The time before the first answer does not count as a pause.
        if self.last_answer_at.is_some() && self.has_no_recent_answer(now) {
            self.last_trouble_at = Some(now);
        }
        if self.answer_due_at.take().is_some_and(|due| now > due) {
            self.is_outage_repeated = self.had_outage_within(now, FLAPS_WITHIN);
            self.last_outage_at = Some(now);
        }
        self.last_answer_at = Some(now);
    }

    /// Whether the last answer or heartbeat is older than two rounds.
    pub(crate) fn has_no_recent_answer(&self, now: Time) -> bool {
        self.last_answer_at.is_none_or(|at| now.since(at) > self.round_interval * 2)
    }

    /// Whether others have answered for a while without a pause.
    pub(super) fn is_steady(&self, now: Time) -> bool {
        self.last_trouble_at.is_none_or(|at| now.since(at) >= STEADY_FOR) && !self.has_no_recent_answer(now)
    }

    /// Whether a check of this member's own link may begin. If other links lose packets, it is worth its probes only
    /// after an earlier outage.
    pub(super) fn may_check_link(&self, now: Time, has_clean_links: bool) -> bool {
        self.answer_due_at.is_none() && (has_clean_links || self.had_outage_within(now, DAMPED_MAX))
    }

    /// Notes that many members were probed. If none has answered at the time `due`, the link of this member is down.
    pub(super) const fn expect_answer(&mut self, due: Time) {
        self.answer_due_at = Some(due);
    }

    /// Whether the link of this member was down for a moment lately. Others can report even an outage that is too short
    /// for [`is_steady`](Self::is_steady) to notice.
    pub(crate) fn had_outage(&self, now: Time) -> bool {
        self.had_outage_within(now, STEADY_FOR)
    }

    /// Whether the link of this member had several outages in a row, and the next one is to be expected.
    pub(crate) fn is_flapping(&self, now: Time) -> bool {
        self.is_outage_repeated && self.had_outage_within(now, FLAPS_WITHIN)
    }

    /// Whether the link of this member is down, or came back less than `span` ago.
    pub(crate) fn had_outage_within(&self, now: Time, span: Duration) -> bool {
        self.answer_due_at.is_some_and(|due| now > due) || self.last_outage_at.is_some_and(|at| now.since(at) < span)
    }

    /// Whether this member had an outage, a long stall or a pause without answers that lasted beyond `time`.
    pub(crate) fn had_trouble_after(&self, now: Time, time: Time) -> bool {
        self.last_trouble_at.max(self.last_outage_at) > Some(time)
            || self.answer_due_at.is_some_and(|due| now > due)
            || self.has_no_recent_answer(now)
    }

    /// Notes that this process did not run for a while. Others may have sent messages during that time, so they do not
    /// count as silent.
    pub(super) fn note_stall(&mut self, now: Time, stall: Duration) {
        self.answer_due_at = None;
        if stall >= LONG_STALL {
            self.last_trouble_at = Some(now);
        }
        self.last_message_at = now;
    }

    /// Notes that there is no other member that could send a message.
    pub(super) const fn note_alone(&mut self, now: Time) {
        self.last_message_at = now;
    }
}
