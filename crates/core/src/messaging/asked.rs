//! The open queries of this member. It asks each member itself, and fetches a long answer part by part. So each
//! datagram that comes back follows one that went out, and the pace of the requests limits that of the answers.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::{AnswerError, HandlerReply, OutgoingQuery};
use crate::membership::NodeId;
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::{MessagingSection, ReplyPart, SenderId};

/// How soon a request is repeated for the first time. The wait then doubles.
const REPEAT_AFTER: Duration = Duration::from_millis(100);
/// The longest wait before a request is repeated. Five seconds then allow 14 attempts.
const REPEAT_AFTER_MAX: Duration = Duration::from_millis(400);
/// The wait after a member has said that its handler runs.
const REPEAT_WHILE_WORKING: Duration = Duration::from_secs(1);

#[derive(Default, Debug)]
pub(crate) struct AskedQueries {
    open: SortedMap<u64, OpenQuery>,
    deadlines: SortedSet<(Time, u64)>,
    /// When each awaited member gets its next request, with the number of the query.
    requests: SortedSet<(Time, u64, NodeId)>,
}

#[derive(Debug)]
struct OpenQuery {
    topic: Arc<str>,
    data: Bytes,
    deadline: Time,
    awaited: SortedMap<NodeId, AwaitedAnswer>,
}

#[derive(Debug)]
struct AwaitedAnswer {
    /// The nonce of the start that is asked. No other may run the handler, or say that it has not run.
    start: u64,
    request_at: Time,
    wait: Duration,
    /// Empty until the first part has come.
    parts: Vec<Option<Bytes>>,
}

#[derive(Debug)]
pub(crate) struct QueryRequest {
    pub(crate) number: u64,
    pub(crate) to: SenderId,
    pub(crate) sections: Vec<MessagingSection>,
}

impl AskedQueries {
    pub(crate) fn awaited_len(&self) -> usize {
        self.requests.len()
    }

    pub(crate) fn is_open(&self, number: u64) -> bool {
        self.open.contains_key(&number)
    }

    pub(crate) fn next_request(&self) -> Option<Time> {
        self.requests.first().map(|(at, ..)| *at)
    }

    pub(crate) fn next_deadline(&self) -> Option<Time> {
        self.deadlines.first().map(|(at, _)| *at)
    }

    pub(crate) fn begin(&mut self, now: Time, query: OutgoingQuery, members: Vec<SenderId>) {
        let OutgoingQuery { number, topic, data, timeout, .. } = query;
        if members.is_empty() {
            return;
        }
        self.requests.extend(members.iter().map(|member| (now, number, member.id)));
        let new = |SenderId { id, nonce: start }| {
            (id, AwaitedAnswer { start, request_at: now, wait: REPEAT_AFTER, parts: Vec::new() })
        };
        let awaited = members.into_iter().map(new).collect();
        self.deadlines.insert((now + timeout, number));
        self.open.insert(number, OpenQuery { topic, data, deadline: now + timeout, awaited });
    }

    /// The next request that is due: the query, or a request for each missing part.
    pub(crate) fn take_request(&mut self, now: Time) -> Option<QueryRequest> {
        let &(_, number, member) = self.requests.first().filter(|(at, ..)| *at <= now)?;
        let query = self.open.get(&number)?;
        let awaited = query.awaited.get(&member)?;
        let timeout_ms = query.deadline.since(now).as_millis() as u32;
        let missing = (0..).zip(&awaited.parts).filter(|(_, part)| part.is_none());
        let sections = match awaited.parts.is_empty() {
            true => vec![MessagingSection::AddressedQuery {
                start: awaited.start,
                number,
                timeout_ms,
                topic: Arc::clone(&query.topic),
                data: query.data.clone(),
            }],
            false => missing.map(|(index, _)| MessagingSection::PartWanted { number, index }).collect(),
        };
        let to = SenderId { id: member, nonce: awaited.start };
        let wait = awaited.wait;
        self.schedule(number, member, now + wait, (wait * 2).min(REPEAT_AFTER_MAX));
        Some(QueryRequest { number, to, sections })
    }

    pub(crate) fn note_working(&mut self, now: Time, number: u64, member: NodeId) {
        self.schedule(number, member, now + REPEAT_WHILE_WORKING, REPEAT_AFTER);
    }

    /// Takes a part of a reply. Returns the result once it is complete.
    pub(crate) fn add_part(
        &mut self,
        now: Time,
        from: SenderId,
        part: ReplyPart,
    ) -> Option<Result<Bytes, AnswerError>> {
        let member = from.id;
        let query = self.open.get_mut(&part.number)?;
        let awaited = query.awaited.get_mut(&member).filter(|awaited| awaited.start == from.nonce)?;
        let result = match part.reply {
            HandlerReply::Data(bytes) => {
                let is_first = awaited.parts.is_empty();
                if is_first {
                    awaited.parts.resize(part.count.into(), None);
                }
                *awaited.parts.get_mut(usize::from(part.index))? = Some(bytes);
                let Some(parts) = awaited.parts.iter().map(Option::as_deref).collect::<Option<Vec<_>>>() else {
                    if is_first {
                        self.schedule(part.number, member, now, REPEAT_AFTER);
                    }
                    return None;
                };
                Ok(parts.concat().into())
            }
            HandlerReply::Failed(text) => Err(AnswerError::Failed(text)),
            HandlerReply::NoHandler => Err(AnswerError::NoHandler),
            // After the deadline, a member also refuses a query that it has run and forgotten.
            HandlerReply::Busy if now >= query.deadline => return None,
            HandlerReply::Busy => Err(AnswerError::Busy),
            HandlerReply::Forbidden => Err(AnswerError::Forbidden),
        };
        self.end_wait(part.number, member);
        Some(result)
    }

    /// Ends a query whose deadline has come. Returns its number, and the members that have not answered.
    pub(crate) fn take_timed_out(&mut self, now: Time) -> Option<(u64, Vec<NodeId>)> {
        let &(_, number) = self.deadlines.first().filter(|(at, _)| *at <= now)?;
        let silent: Vec<_> = self.open.get(&number)?.awaited.keys().copied().collect();
        silent.iter().for_each(|member| self.end_wait(number, *member));
        Some((number, silent))
    }

    fn schedule(&mut self, number: u64, member: NodeId, at: Time, next_wait: Duration) {
        let Some(awaited) = self.open.get_mut(&number).and_then(|query| query.awaited.get_mut(&member)) else { return };
        self.requests.remove(&(awaited.request_at, number, member));
        awaited.request_at = at;
        awaited.wait = next_wait;
        self.requests.insert((at, number, member));
    }

    pub(crate) fn end_wait(&mut self, number: u64, member: NodeId) {
        let Some(query) = self.open.get_mut(&number) else { return };
        if let Some(awaited) = query.awaited.remove(&member) {
            self.requests.remove(&(awaited.request_at, number, member));
        }
        if query.awaited.is_empty() {
            self.deadlines.remove(&(query.deadline, number));
            self.open.remove(&number);
        }
    }
}
