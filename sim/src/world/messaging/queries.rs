//! The model of queries: a host runs its handler at most once and in time, however often it restarts. The asker gets
//! exactly one result of each member, and none denies a run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidings_core::membership::{NodeId, Peer};
use tidings_core::messaging::{AnswerError, AskedQuery, OutgoingQuery, QueryAnswer};
use tidings_core::time::Time;

use super::{MessagingFigures, data_of};
use crate::scenario::units::Size;
use crate::world::HostIndex;

#[derive(Default, Debug)]
pub(super) struct QueryModel {
    open: BTreeMap<u64, ModelQuery>,
    history: BTreeMap<u64, QueryHistory>,
    /// The latest beginning of a handler after the deadline of its query.
    pub(super) latest_run: Duration,
}

#[derive(Debug)]
struct QueryHistory {
    deadline: Time,
    /// The start that has run the handler on each host.
    runs: BTreeMap<HostIndex, Peer>,
    denied: BTreeSet<NodeId>,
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
        let deadline = now + query.timeout;
        let history = QueryHistory { deadline, runs: BTreeMap::new(), denied: BTreeSet::new() };
        self.history.insert(query.number, history);
        let awaited = query.members.iter().copied().collect();
        self.open.insert(query.number, ModelQuery { asker, began: now, awaited });
    }

    /// Returns the number from which the answer is made. The data of a query is its number.
    pub(super) fn note_question(
        &mut self,
        now: Time,
        host: HostIndex,
        me: &Peer,
        query: &AskedQuery,
    ) -> Result<u64, String> {
        let number = u64::from_le_bytes(*query.data.first_chunk().ok_or("a query has lost its data")?);
        let history = self.history.get_mut(&number).ok_or("no member has asked this query")?;
        self.latest_run = self.latest_run.max(now.since(history.deadline));
        if history.denied.contains(&me.id) {
            return Err(format!("its handler runs for the query {number}, whose result has denied that"));
        }
        if history.runs.insert(host, *me).is_some() {
            return Err(format!("its handler runs a second time for the query {number}"));
        }
        Ok(number ^ me.id.0)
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
            Ok(_) | Err(AnswerError::Failed(_)) => {}
            Err(denial) => {
                let history = self.history.get_mut(&number).expect("it began with the query");
                history.denied.insert(member);
                if history.runs.values().any(|start| start.id == member) {
                    return Err(format!("{member} has run the query {number}, but the result is: {denial}"));
                }
            }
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
