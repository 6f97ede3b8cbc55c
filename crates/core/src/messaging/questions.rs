//! The queries of other members, with the replies. A repeated query gets the same reply, and runs no handler again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::limits::{KEPT_ANSWERS_BYTES_MAX, QUESTIONS_MAX};
use super::{HandlerReply, QuestionId};
use crate::time::Time;

/// How long after its deadline a query is remembered, because a repeat of it may be delayed in the network.
const REMEMBERED_AFTER_DEADLINE: Duration = Duration::from_secs(10);

/// A longer time between two calls of [`Questions::remove_old`] means that this member has stood still.
const STALL_MIN: Duration = Duration::from_secs(2);

/// After a stall, the datagrams that have waited are read within this time.
const WAITING_READ_WITHIN: Duration = Duration::from_secs(1);

/// What an asker gets in place of an answer that it has missed. `Busy` would tell it that the handler has not run.
const ANSWER_DROPPED: &str = "its answer is no longer kept";

#[derive(Default, Debug)]
pub(crate) struct Questions {
    /// Each query with its end, and the reply once there is one.
    by_id: BTreeMap<QuestionId, (Time, Option<HandlerReply>)>,
    by_end: BTreeSet<(Time, QuestionId)>,
    /// The replies with data, in the order in which they came, and their size.
    answers: BTreeMap<u64, QuestionId>,
    answer_bytes: usize,
    answers_added: u64,
    looked_at: Time,
    /// After a stall, repeats of old queries may still wait in the socket.
    keeps_all_until: Time,
}

impl Questions {
    /// `None` for an unknown query, and `Some(None)` while its handler runs.
    pub(crate) fn reply(&self, id: QuestionId) -> Option<Option<&HandlerReply>> {
        self.by_id.get(&id).map(|(_, reply)| reply.as_ref())
    }

    /// Returns `false` if there are too many queries.
    pub(crate) fn begin(&mut self, id: QuestionId, deadline: Time) -> bool {
        let has_room = self.by_id.len() < QUESTIONS_MAX;
        if has_room {
            let end = deadline + REMEMBERED_AFTER_DEADLINE;
            self.by_id.insert(id, (end, None));
            self.by_end.insert((end, id));
        }
        has_room
    }

    /// Keeps the first reply to a known query. Returns whether this is such a reply.
    pub(crate) fn set_reply(&mut self, id: QuestionId, reply: HandlerReply) -> bool {
        let Some((_, slot @ None)) = self.by_id.get_mut(&id) else { return false };
        let bytes = bytes_of(&reply);
        *slot = Some(reply);
        if bytes > 0 {
            self.answer_bytes += bytes;
            self.answers_added += 1;
            self.answers.insert(self.answers_added, id);
        }
        // The oldest answers have most likely arrived.
        while self.answer_bytes > KEPT_ANSWERS_BYTES_MAX
            && let Some((_, oldest)) = self.answers.pop_first()
        {
            let Some((_, slot)) = self.by_id.get_mut(&oldest) else { continue };
            self.answer_bytes += ANSWER_DROPPED.len();
            self.answer_bytes -= slot.replace(HandlerReply::failed(ANSWER_DROPPED)).as_ref().map_or(0, bytes_of);
        }
        true
    }

    /// Call it once a second.
    pub(crate) fn remove_old(&mut self, now: Time) {
        if now.since(std::mem::replace(&mut self.looked_at, now)) >= STALL_MIN {
            self.keeps_all_until = now + WAITING_READ_WITHIN;
        }
        if now < self.keeps_all_until {
            return;
        }
        let before = self.by_id.len();
        while let Some(&(end, id)) = self.by_end.first().filter(|(end, _)| *end <= now) {
            self.by_end.remove(&(end, id));
            self.answer_bytes -= self.by_id.remove(&id).and_then(|(_, reply)| reply).as_ref().map_or(0, bytes_of);
        }
        if self.by_id.len() < before {
            self.answers.retain(|_, id| self.by_id.contains_key(id));
        }
    }
}

fn bytes_of(reply: &HandlerReply) -> usize {
    match reply {
        HandlerReply::Data(data) => data.len(),
        HandlerReply::Failed(text) => text.len(),
        HandlerReply::NoHandler | HandlerReply::Busy | HandlerReply::Forbidden => 0,
    }
}
