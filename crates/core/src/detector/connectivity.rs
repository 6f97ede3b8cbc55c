//! Tracks whether other members answer this one steadily, with breaks, or not at all.

use std::time::Duration;

use super::{DetectorSettings, STALL_MIN};
use crate::time::Time;

/// A member is answered steadily if there was no break for this long.
const STEADY_FOR: Duration = Duration::from_secs(3);

/// A time without answers counts as a break if it is longer than this, and than one and a half heartbeat intervals.
/// One lost heartbeat makes no break, because a probe follows at once.
const BREAK_MIN: Duration = Duration::from_millis(700);

/// A shorter stall of this process is no break. A member at its processor limit is slow, but it serves its calls.
const LONG_STALL: Duration = Duration::from_secs(1);

/// A member that has run for this long without any message is cut off, even if no suspicion has shown that. A suspicion
/// usually does so in two seconds. But each stall of this process discards it, and makes the next one last longer.
const CUT_OFF_AFTER_MIN: Duration = Duration::from_secs(15);

/// The same time in rounds, for long heartbeat intervals. At the worst local health score, these are two rounds.
const CUT_OFF_AFTER_ROUNDS: u32 = 10;

/// When this member last heard from others, and whether it is cut off from them.
#[derive(Debug)]
pub(crate) struct Connectivity {
    round_interval: Duration,
    /// A longer time without answers is a break.
    break_after: Duration,
    cut_off_after: Duration,
    last_message_at: Time,
    /// The time of the last message, plus the stalls of this process since then.
    silent_since: Time,
    last_answer_at: Time,
    /// When the last break ended.
    answered_since: Time,
    is_cut_off: bool,
}

impl Connectivity {
    pub(super) fn new(settings: &DetectorSettings, now: Time) -> Self {
        let allowed_pause = settings.machine_pause.max(settings.process_pause);
        Self {
            round_interval: settings.round_interval(),
            break_after: BREAK_MIN.max(settings.probe_interval * 3 / 2),
            cut_off_after: CUT_OFF_AFTER_MIN.max(settings.round_interval() * CUT_OFF_AFTER_ROUNDS) + allowed_pause,
            last_message_at: now,
            silent_since: now,
            last_answer_at: now,
            answered_since: now,
            is_cut_off: false,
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

    /// Notes that a message of another member arrived. Returns whether this member was cut off until now.
    pub(super) const fn note_message(&mut self, now: Time) -> bool {
        self.excuse_silence(now);
        std::mem::replace(&mut self.is_cut_off, false)
    }

    /// Whether any message arrived at this time or later.
    pub(super) fn has_message_since(&self, time: Time) -> bool {
        self.last_message_at >= time
    }

    /// Whether no message at all has arrived for the time of a round.
    pub(super) fn has_no_recent_message(&self, now: Time) -> bool {
        now.since(self.last_message_at) > self.round_interval
    }

    /// Whether the silence of all others has lasted so long that this member must be cut off.
    pub(super) fn is_silence_too_long(&self, now: Time) -> bool {
        now.since(self.silent_since) >= self.cut_off_after
    }

    /// Lets the silence so far count as no sign of an isolation.
    pub(super) const fn count_silence_from(&mut self, now: Time) {
        self.silent_since = now;
    }

    /// Notes that another member answered this one, or sent a heartbeat that this one asked for.
    pub(super) fn note_answer(&mut self, now: Time) {
        if self.is_in_break(now) {
            self.answered_since = now;
        }
        self.last_answer_at = now;
    }

    /// Whether others have answered this member without a break for [`STEADY_FOR`].
    pub(crate) fn is_steady(&self, now: Time) -> bool {
        !self.is_in_break(now) && now.since(self.answered_since) >= STEADY_FOR
    }

    /// Whether half of the time that makes a break has passed without an answer, but not all of it.
    pub(super) fn is_break_near(&self, now: Time) -> bool {
        now.since(self.last_answer_at) > self.break_after / 2 && !self.is_in_break(now)
    }

    /// Lets the others count as silent only from now on.
    pub(super) const fn excuse_silence(&mut self, now: Time) {
        self.last_message_at = now;
        self.silent_since = now;
    }

    /// Notes that no message could arrive for the time `stall`, because this process did not run.
    pub(super) fn note_stall(&mut self, now: Time, stall: Duration) {
        self.last_message_at = now;
        self.silent_since = now.min(self.silent_since + stall);
    }

    /// Notes that this process should have run at the time `due`, and did not until now. The answers that it has missed
    /// in a short stall make no break.
    pub(super) fn excuse_short_stall(&mut self, now: Time, due: Time) {
        if (STALL_MIN..LONG_STALL).contains(&now.since(due)) && !self.is_in_break(due) {
            self.last_answer_at = now;
        }
    }

    /// Whether the last answer is so long ago that this is a break.
    pub(super) fn is_in_break(&self, now: Time) -> bool {
        now.since(self.last_answer_at) > self.break_after
    }
}
