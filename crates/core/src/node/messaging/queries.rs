//! Sends the queries of this member, and replies to those of others.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::effect::{InputError, Outbox};
use crate::membership::{NodeId, Peer};
use crate::messaging::asked::AskedQueries;
use crate::messaging::limits::{QUERIES_PER_SECOND, QUERY_TIMEOUT_MAX};
use crate::messaging::questions::Questions;
use crate::messaging::{
    AnswerError, AskedQuery, HandlerReply, MessagingError, MessagingEvent, OutgoingQuery, QueryAnswer, QuestionId,
};
use crate::node::Node;
use crate::rate_limit::TokenBucket;
use crate::time::Time;
use crate::wire::{MessagingSection, ReplyPart, SenderId, WIRE_OLDEST, WIRE_WITH_MESSAGING};

#[derive(Debug)]
pub(super) struct Queries {
    rate: TokenBucket,
    pub(super) asked: AskedQueries,
    pub(super) questions: Questions,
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
        Self { rate, asked: AskedQueries::default(), questions: Questions::default() }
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
        query.members.sort_unstable();
        query.members.dedup();
        for member in std::mem::take(&mut query.members) {
            match self.why_not_asked(member) {
                Some(error) => self.report_answer(query.number, member, Err(error)),
                None => query.members.push(member),
            }
        }
        self.messaging.queries.asked.begin(now, query);
        Ok(())
    }

    /// Sends the next request that is due. Returns whether there was one.
    pub(super) fn send_query_request(&mut self, now: Time, out: &mut Outbox) -> bool {
        let Some((member, sections)) = self.messaging.queries.asked.take_request(now) else { return false };
        for section in sections {
            self.send_about_query(now, member, section, out);
        }
        true
    }

    pub(super) fn on_reply_part(&mut self, now: Time, from: NodeId, part: ReplyPart) {
        let number = part.number;
        if let Some(result) = self.messaging.queries.asked.add_part(now, from, part) {
            self.report_answer(number, from, result);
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
        let (id, timeout) = (QuestionId { asker: SenderId::of(from), number }, timeout.min(QUERY_TIMEOUT_MAX));
        let is_allowed = from.id == self.config.id || self.topic_rights(self.certificate_of(from.id)).allows(&topic);
        match self.messaging.queries.questions.reply(id).map(|reply| reply.is_some()) {
            Some(true) => self.send_reply_part(now, id, 0, out),
            Some(false) => self.send_about_query(now, from.id, MessagingSection::Working(number), out),
            None if !is_allowed => {
                self.note_forbidden_topic(from.id, "a query", &topic);
                self.send_refusal_of(now, id, HandlerReply::Forbidden, out);
            }
            None if self.messaging.queries.questions.begin(id, now + timeout) => {
                self.counters.queries_received += 1;
                let asker = self.describe_sender(id.asker, None);
                self.messaging.events.push(MessagingEvent::Question(AskedQuery { id, asker, topic, data, timeout }));
            }
            None => {
                self.counters.queries_limited += 1;
                self.send_refusal_of(now, id, HandlerReply::Busy, out);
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

    fn why_not_asked(&self, member: NodeId) -> Option<AnswerError> {
        match self.roster.get(member) {
            _ if member == self.config.id => None,
            Some(entry) if (WIRE_OLDEST..WIRE_WITH_MESSAGING).contains(&entry.wire_newest()) => {
                Some(AnswerError::Unsupported)
            }
            _ => (!self.roster.is_reachable(member)).then_some(AnswerError::Unreachable),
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

    fn send_refusal_of(&mut self, now: Time, id: QuestionId, reply: HandlerReply, out: &mut Outbox) {
        self.send_to_asker(now, id, ReplyPart { number: id.number, index: 0, count: 1, reply }, out);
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
