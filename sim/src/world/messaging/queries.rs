//! The model of queries: a handler runs at most once, and the asker gets exactly one result of each member.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::messaging::{AnswerError, AskedQuery, OutgoingQuery, QueryAnswer};
use tidings_core::time::Time;

use super::{MessagingFigures, data_of};
use crate::units::Size;

#[derive(Default, Debug)]
pub(super) struct QueryModel {
    open: BTreeMap<u64, ModelQuery>,
    /// The numbers of the queries that each start has handled, with its nonce.
    handled: BTreeSet<(u64, u64)>,
}

#[derive(Debug)]
struct ModelQuery {
    /// The nonce of the asker's start.
    asker: u64,
    began: Time,
    awaited: BTreeSet<NodeId>,
}

impl QueryModel {
    pub(super) fn begin(&mut self, now: Time, asker: u64, query: &OutgoingQuery) {
        let awaited = query.members.iter().copied().collect();
        self.open.insert(query.number, ModelQuery { asker, began: now, awaited });
    }

    /// Returns the answer. The data of a query is its number.
    pub(super) fn note_question(&mut self, me: &Peer, query: &AskedQuery, size: Size) -> Result<Bytes, String> {
        let number = u64::from_le_bytes(*query.data.first_chunk().ok_or("a query has lost its data")?);
        if !self.handled.insert((me.nonce, number)) {
            return Err(format!("its handler runs a second time for the query {number}"));
        }
        Ok(data_of(number ^ me.id.0, size))
    }

    pub(super) fn note_answer(
        &mut self,
        now: Time,
        answer: &QueryAnswer,
        size: Size,
        figures: &mut MessagingFigures,
    ) -> Result<(), String> {
        let (number, member) = (answer.query, answer.member);
        let query = self.open.get_mut(&number).filter(|query| query.awaited.contains(&member));
        let query = query.ok_or_else(|| format!("the query {number} awaits no result of {member}"))?;
        match &answer.result {
            Ok(data) if *data != data_of(number ^ member.0, size) => {
                return Err(format!("{member} has not given this answer to the query {number}"));
            }
            Err(AnswerError::TimedOut) => figures.answers_timed_out += 1,
            _ => {}
        }
        query.awaited.remove(&member);
        if query.awaited.is_empty() {
            figures.queries.push(now.since(query.began));
            self.open.remove(&number);
        }
        Ok(())
    }

    pub(super) fn check_end(&self, asker: u64) -> Result<(), String> {
        let open = self.open.iter().find(|(_, query)| query.asker == asker);
        open.map_or(Ok(()), |(number, _)| Err(format!("its query {number} never ends")))
    }
}
