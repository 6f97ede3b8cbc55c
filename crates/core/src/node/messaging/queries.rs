//! Sends the queries of this member, and replies to those of others.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::effect::{InputError, Outbox};
use crate::membership::roster::RosterEntry;
use crate::membership::{NodeId, Peer};
use crate::messaging::asked::{AskedQueries, QueryRequest};
use crate::messaging::limits::{QUERIES_PER_SECOND, QUERY_TIMEOUT_MAX};
use crate::messaging::questions::Questions;
use crate::messaging::socket_wait::SocketWait;
use crate::messaging::{
    AnswerError, AskedQuery, HandlerReply, MessagingError, MessagingEvent, OutgoingQuery, QueryAnswer, QuestionId,
};
use crate::node::Node;
use crate::rate_limit::TokenBucket;
use crate::shared_sort::SharedSort as _;
use crate::time::Time;
use crate::wire::{MessagingSection, ReplyPart, SenderId};

/// The failure of a query whose member has started again before it answered.
const RESTARTED: &str = "the member has restarted; the handler may have run, and is not run again";

/// An input that is this late shows a stall.
const LATE_MIN: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(super) struct Queries {
    rate: TokenBucket,
    pub(super) asked: AskedQueries,
    pub(super) questions: Questions,
    socket_wait: SocketWait,
}

/// A query as it has come from its asker.
#[derive(Debug)]
pub(super) struct ArrivedQuery {
    pub(super) number: u64,
    pub(super) timeout: Duration,
    pub(super) topic: Arc<str>,
    pub(super) data: Bytes,
}

impl Queries {
    pub(super) fn new(now: Time) -> Self {
        let rate = TokenBucket::new(QUERIES_PER_SECOND, QUERIES_PER_SECOND, now);
        Self {
            rate,
            asked: AskedQueries::default(),
            questions: Questions::default(),
            socket_wait: SocketWait::default(),
        }
    }

    pub(super) fn check_rate(&self, now: Time) -> Result<(), MessagingError> {
        let too_fast = MessagingError::TooFast { what: "queries", per_second: QUERIES_PER_SECOND };
        if self.rate.has_token(now) { Ok(()) } else { Err(too_fast) }
    }
}

impl Node {
    pub(super) fn begin_query(&mut self, now: Time, mut query: OutgoingQuery) -> Result<(), InputError> {
        if self.messaging.queries.asked.is_open(query.number) {
            return Err(InputError::Bug("two queries have one number"));
        }
        self.messaging.queries.rate.take(now);
        self.counters.queries_asked += 1;
        query.members.sort_shared();
        query.members.dedup();
        let mut starts = Vec::new();
        for member in std::mem::take(&mut query.members) {
            if member == self.config.id || self.roster.is_reachable(member) {
                starts.extend(self.start_of(member));
            } else {
                self.report_answer(query.number, member, Err(AnswerError::Unreachable));
            }
        }
        self.messaging.queries.asked.begin(now, query, starts);
        Ok(())
    }

    /// Sends the next request that is due. Returns whether there was one.
    pub(super) fn send_query_request(&mut self, now: Time, out: &mut Outbox) -> bool {
        let Some(QueryRequest { number, to, sections }) = self.messaging.queries.asked.take_request(now) else {
            return false;
        };
        if self.start_of(to.id).is_some_and(|start| start != to) {
            self.messaging.queries.asked.end_wait(number, to.id);
            self.report_answer(number, to.id, Err(AnswerError::Failed(RESTARTED.into())));
            return true;
        }
        // A member is asked only once its record has arrived. Until then, the attempts are left out.
        if self.roster.get(to.id).is_none_or(RosterEntry::has_record) {
            for section in sections {
                self.send_about_query(now, to.id, section, out);
            }
        }
        true
    }

    /// Notes that no input has come between two times, and that one was due `late` before the second.
    pub(in crate::node) fn note_stall_for_queries(&mut self, began: Time, ended: Time, late: Duration) {
        if late >= LATE_MIN {
            self.messaging.queries.socket_wait.note_stall(began, ended);
        }
    }

    pub(super) fn on_reply_part(&mut self, now: Time, from: SenderId, part: ReplyPart) {
        let number = part.number;
        if let Some(result) = self.messaging.queries.asked.add_part(now, from, part) {
            self.report_answer(number, from.id, result);
        }
    }

    pub(super) fn end_timed_out_queries(&mut self, now: Time) {
        while let Some((number, silent)) = self.messaging.queries.asked.take_timed_out(now) {
            self.counters.answers_timed_out += silent.len() as u64;
            silent.into_iter().for_each(|member| self.report_answer(number, member, Err(AnswerError::TimedOut)));
        }
    }

    pub(super) fn on_query(&mut self, now: Time, from: &Peer, query: ArrivedQuery, out: &mut Outbox) {
        let ArrivedQuery { number, timeout, topic, data } = query;
        let id = QuestionId { asker: SenderId::of(from), number };
        let timeout = timeout.min(QUERY_TIMEOUT_MAX);
        let is_own = from.id == self.config.id;
        let waited = if is_own { Duration::ZERO } else { self.messaging.queries.socket_wait.longest(now) };
        let is_allowed = is_own || self.topic_rights(self.certificate_of(from.id)).allows(&topic);
        match self.messaging.queries.questions.reply(id).map(|reply| reply.is_some()) {
            Some(true) => self.send_reply_part(now, id, 0, out),
            Some(false) => self.send_about_query(now, from.id, MessagingSection::Working(number), out),
            // If the asker still waits, its next attempt says how long.
            None if waited >= timeout / 2 => {}
            None if !self.messaging.queries.questions.begin(now, id, timeout, is_allowed) => {
                self.counters.queries_limited += 1;
                self.send_to_asker(now, id, ReplyPart { number, index: 0, count: 1, reply: HandlerReply::Busy }, out);
            }
            None if !is_allowed => {
                self.note_forbidden_topic(from.id, "a query", &topic);
                self.reply_to_query(now, id, HandlerReply::Forbidden, out);
            }
            None => {
                self.counters.queries_received += 1;
                let asker = self.describe_sender(id.asker, None);
                let timeout = timeout.saturating_sub(waited);
                self.messaging.events.push(MessagingEvent::Question(AskedQuery { id, asker, topic, data, timeout }));
            }
        }
    }

    pub(super) fn reply_to_query(&mut self, now: Time, id: QuestionId, reply: HandlerReply, out: &mut Outbox) {
        self.counters.queries_limited += u64::from(reply == HandlerReply::Busy);
        if self.messaging.queries.questions.set_reply(id, reply) {
            self.send_reply_part(now, id, 0, out);
        }
    }

    pub(super) fn on_part_wanted(&mut self, now: Time, from: &Peer, number: u64, index: u8, out: &mut Outbox) {
        self.send_reply_part(now, QuestionId { asker: SenderId::of(from), number }, index, out);
    }

    fn start_of(&self, id: NodeId) -> Option<SenderId> {
        if id == self.config.id {
            Some(self.own_sender())
        } else {
            self.nonce_of(id).map(|nonce| SenderId { id, nonce })
        }
    }

    fn report_answer(&mut self, query: u64, member: NodeId, result: Result<Bytes, AnswerError>) {
        let answer = QueryAnswer { query, member, identity: self.proven_identity(member), result };
        self.messaging.events.push(MessagingEvent::Answer(answer));
    }

    fn send_reply_part(&mut self, now: Time, id: QuestionId, index: u8, out: &mut Outbox) {
        let reply = self.messaging.queries.questions.reply(id).flatten();
        if let Some(part) = reply.and_then(|reply| ReplyPart::of(reply, id.number, index)) {
            self.send_to_asker(now, id, part, out);
        }
    }

    /// A later start of the asker numbers its queries anew, and must not get the replies for an earlier one.
    fn send_to_asker(&mut self, now: Time, id: QuestionId, part: ReplyPart, out: &mut Outbox) {
        if id.asker == self.own_sender() || self.nonce_of(id.asker.id) == Some(id.asker.nonce) {
            self.send_about_query(now, id.asker.id, MessagingSection::Reply(part), out);
        }
    }

    /// This member is asked and answers like any other, but without a datagram.
    fn send_about_query(&mut self, now: Time, to: NodeId, section: MessagingSection, out: &mut Outbox) {
        if to == self.config.id {
            self.handle_messaging_section(now, &self.peer(), section, out);
        } else {
            self.send_section(now, to, &section, out);
        }
    }
}
