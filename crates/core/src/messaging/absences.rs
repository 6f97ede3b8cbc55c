//! The members that are out of reach or have ended. Their last messages may have reached no member, so subscribers are
//! told. A sender that is only cut off goes on publishing, so they are told again when its start is over for certain.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::time::Time;
use crate::wire::SenderId;

/// After the end of a sender, its last messages get this long to arrive from other members.
const LAST_MESSAGES_WAIT: Duration = Duration::from_secs(2);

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
pub(crate) struct SenderAbsences(BTreeMap<SenderId, SenderAbsence>);

#[derive(Debug)]
struct SenderAbsence {
    name: Option<Arc<str>>,
    since: Time,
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
    pub(crate) has_any_returned: bool,
}

impl SenderAbsences {
    /// Notes that a sender is absent, unless that is known.
    pub(crate) fn note(&mut self, now: Time, sender: SenderId, name: impl FnOnce() -> Option<Arc<str>>) {
        self.0.entry(sender).or_insert_with(|| SenderAbsence { name: name(), since: now, notice: AbsenceNotice::Owed });
    }

    /// Notes that a message of an absent sender has come. An earlier notice does not cover what may follow it.
    pub(crate) fn renew(&mut self, now: Time, sender: SenderId) {
        let name = self.0.remove(&sender).and_then(|absence| absence.name);
        self.note(now, sender, || name);
    }

    /// Notes that a sender has left without ever publishing a message.
    pub(crate) fn excuse(&mut self, now: Time, sender: SenderId) {
        self.0.insert(sender, SenderAbsence { name: None, since: now, notice: AbsenceNotice::Final });
    }

    /// Messages are `kept_for` so long, and so long an unreachable sender can return without a loss.
    pub(crate) fn review(
        &mut self,
        now: Time,
        kept_for: Duration,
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
                SenderStanding::Unreachable => kept_for,
                SenderStanding::Down | SenderStanding::Ended | SenderStanding::Unlisted => LAST_MESSAGES_WAIT,
            };
            let may_run = matches!(standing, SenderStanding::Unreachable | SenderStanding::Down);
            if absence.notice == AbsenceNotice::Provisional && !may_run {
                (absence.notice, absence.since) = (AbsenceNotice::Owed, now);
            }
            if absence.notice == AbsenceNotice::Owed && now.since(absence.since) >= wait {
                absence.notice = if may_run { AbsenceNotice::Provisional } else { AbsenceNotice::Final };
                review.lost.push((*sender, absence.name.clone()));
            }
            absence.notice == AbsenceNotice::Owed || standing != SenderStanding::Unlisted
        });
        review
    }
}
