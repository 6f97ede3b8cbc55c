//! The queries of other members, with the replies. A repeated query gets the same reply, and runs no handler again.

use std::time::Duration;

use super::limits::{KEPT_ANSWERS_BYTES_MAX, QUESTIONS_MAX};
use super::{HandlerReply, QuestionId};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::SenderId;

/// How long after its deadline a query is remembered, because a repeat of it may be delayed in the network.
const REMEMBERED_AFTER_DEADLINE: Duration = Duration::from_secs(10);

/// How long the number of an asker's last forgotten query is kept.
const NUMBERS_KEPT_FOR: Duration = Duration::from_secs(60 * 60);

/// What an asker gets in place of an answer that it has missed. `Busy` would tell it that the handler has not run.
const ANSWER_DROPPED: &str = "its answer is no longer kept";

#[derive(Default, Debug)]
pub(crate) struct Questions {
    /// Each query with its end, and the reply once there is one.
    by_id: SortedMap<QuestionId, (Time, Option<HandlerReply>)>,
    by_end: SortedSet<(Time, QuestionId)>,
    /// The replies with data, in the order in which they came, and their size.
    answers: SortedMap<u64, QuestionId>,
    answer_bytes: usize,
    answers_added: u64,
    /// For each asker, the highest number among its forgotten queries, and when that was forgotten. After a pause, a
    /// repeat can come however late, and must not pass for a new query.
    forgotten: SortedMap<SenderId, (u64, Time)>,
}

impl Questions {
    /// `None` for an unknown query, and `Some(None)` while its handler runs.
    pub(crate) fn reply(&self, id: QuestionId) -> Option<Option<&HandlerReply>> {
        self.by_id.get(&id).map(|(_, reply)| reply.as_ref())
    }

    /// Returns `false` if there are too many queries, or if this one may be forgotten. It is then never taken.
    pub(crate) fn begin(&mut self, now: Time, id: QuestionId, timeout: Duration, is_allowed: bool) -> bool {
        // Forbidden queries must leave room for the others.
        let limit = if is_allowed { QUESTIONS_MAX } else { QUESTIONS_MAX / 2 };
        let is_new = self.forgotten.get(&id.asker).is_none_or(|(number, _)| id.number > *number);
        let is_taken = is_new && self.by_id.len() < limit;
        if is_taken {
            let end = now + timeout + REMEMBERED_AFTER_DEADLINE;
            self.by_id.insert(id, (end, None));
            self.by_end.insert((end, id));
        } else {
            self.note_forgotten(now, id);
        }
        is_taken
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
        self.forgotten.retain(|_, (_, at)| now.since(*at) < NUMBERS_KEPT_FOR);
        let before = self.by_id.len();
        while let Some(&(end, id)) = self.by_end.first().filter(|(end, _)| *end <= now) {
            self.by_end.remove(&(end, id));
            self.note_forgotten(now, id);
            self.answer_bytes -= self.by_id.remove(&id).and_then(|(_, reply)| reply).as_ref().map_or(0, bytes_of);
        }
        if self.by_id.len() < before {
            self.answers.retain(|_, id| self.by_id.contains_key(id));
        }
    }

    fn note_forgotten(&mut self, now: Time, id: QuestionId) {
        if self.forgotten.len() < QUESTIONS_MAX || self.forgotten.contains_key(&id.asker) {
            let (number, at) = self.forgotten.entry(id.asker).or_default();
            *number = id.number.max(*number);
            *at = now;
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
