//! The publishers that are out of reach or have ended. Their last messages may have reached no member, so subscribers
//! are told. One that is only cut off goes on publishing, so they are told again when its start is over for certain.

use std::sync::Arc;
use std::time::Duration;

use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::SenderId;

/// After the end of a sender, its last messages get this long to arrive from other members.
const LAST_MESSAGES_WAIT: Duration = Duration::from_secs(2);

/// A sender that is out of reach gives a notice after this time. Most pauses are shorter.
const OUT_OF_REACH_WAIT: Duration = Duration::from_secs(3);

/// The same while a partition is suspected. Its smaller side may have needed the other seconds to notice it.
const PARTITION_WAIT: Duration = Duration::from_secs(1);

/// How a sender stands in the list of members.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SenderStanding {
    Reachable,
    /// It may be paused or cut off.
    Unreachable,
    /// It was declared down, but may still run behind a partition.
    Down,
    /// It is listed, but has left, or its process has ended.
    Ended,
    Unlisted,
}

#[derive(Default, Debug)]
pub(crate) struct SenderAbsences(SortedMap<SenderId, SenderAbsence>);

#[derive(Debug)]
struct SenderAbsence {
    name: Option<Arc<str>>,
    since: Time,
    /// For how long the sender had been silent at `since`.
    silent_before: Duration,
    notice: AbsenceNotice,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum AbsenceNotice {
    Owed,
    /// It was given while the sender could still publish.
    Provisional,
    Final,
}

/// The result of a look at all absences.
#[derive(Default, Debug)]
pub(crate) struct AbsenceReview {
    /// The senders for which a notice is due, with their names.
    pub(crate) lost: Vec<(SenderId, Option<Arc<str>>)>,
    /// The senders whose notice still holds.
    pub(crate) out_of_reach: Vec<(SenderId, Option<Arc<str>>)>,
    pub(crate) has_any_returned: bool,
    /// When the next notice is due.
    pub(crate) next_at: Option<Time>,
}

impl SenderAbsence {
    fn silent_for(&self, now: Time) -> Duration {
        self.silent_before + now.since(self.since)
    }
}

impl SenderAbsences {
    /// Notes that a sender is absent, unless that is known.
    pub(crate) fn note(&mut self, since: Time, sender: SenderId, name: impl FnOnce() -> Option<Arc<str>>) {
        self.0.entry(sender).or_insert_with(|| SenderAbsence {
            name: name(),
            since,
            silent_before: Duration::ZERO,
            notice: AbsenceNotice::Owed,
        });
    }

    /// Notes that a message of this age has come from an absent sender. No earlier notice covers what may follow it.
    pub(crate) fn renew(&mut self, now: Time, sender: SenderId, age: Duration) {
        let before = self.0.remove(&sender);
        let silent_before = before.as_ref().map_or(Duration::ZERO, |before| before.silent_for(now).min(age));
        let name = before.and_then(|before| before.name);
        self.0.insert(sender, SenderAbsence { name, since: now, silent_before, notice: AbsenceNotice::Owed });
    }

    /// Notes that a sender has left without ever publishing a message.
    pub(crate) fn excuse(&mut self, now: Time, sender: SenderId) {
        self.0.insert(
            sender,
            SenderAbsence { name: None, since: now, silent_before: Duration::ZERO, notice: AbsenceNotice::Final },
        );
    }

    /// Messages are `kept_for` so long. Until then, a sender that is down without proof counts as out of reach.
    pub(crate) fn review(
        &mut self,
        now: Time,
        kept_for: Duration,
        is_partitioned: bool,
        standing_of: impl Fn(SenderId) -> SenderStanding,
    ) -> AbsenceReview {
        let mut review = AbsenceReview::default();
        self.0.retain(|sender, absence| {
            let standing = standing_of(*sender);
            let wait = match standing {
                SenderStanding::Reachable => {
                    review.has_any_returned = true;
                    return false;
                }
                SenderStanding::Unreachable if is_partitioned => PARTITION_WAIT,
                SenderStanding::Unreachable => OUT_OF_REACH_WAIT,
                SenderStanding::Down | SenderStanding::Ended | SenderStanding::Unlisted => LAST_MESSAGES_WAIT,
            };
            let may_run = matches!(standing, SenderStanding::Unreachable | SenderStanding::Down);
            if absence.notice == AbsenceNotice::Provisional && !may_run {
                absence.notice = AbsenceNotice::Owed;
                absence.since = now;
            }
            if absence.notice == AbsenceNotice::Owed && now.since(absence.since) >= wait {
                absence.notice = if may_run { AbsenceNotice::Provisional } else { AbsenceNotice::Final };
                review.lost.push((*sender, absence.name.clone()));
            }
            let is_given_up = standing == SenderStanding::Down && absence.silent_for(now) >= kept_for;
            match absence.notice {
                AbsenceNotice::Owed => review.next_at = review.next_at.into_iter().chain([absence.since + wait]).min(),
                AbsenceNotice::Provisional if !is_given_up => review.out_of_reach.push((*sender, absence.name.clone())),
                AbsenceNotice::Provisional | AbsenceNotice::Final => {}
            }
            absence.notice == AbsenceNotice::Owed || standing != SenderStanding::Unlisted
        });
        review
    }
}
