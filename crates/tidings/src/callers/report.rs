//! The question about calls, and one member's answer. Both are JSON, and readers skip the keys that they do not know.

use std::cmp::Reverse;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::driver::SharedDriverState;
use crate::select::key_hash;
use tidings_core::membership::NodeId;
use tidings_core::messaging::limits::ANSWER_BYTES_MAX;
use tidings_core::messaging::{HandlerReply, MessagingEvent, MessagingInput};
use tidings_core::records::Key;
use tidings_core::shared_sort::SharedSort as _;

/// The topic of the query. No handler of a program gets it.
pub(super) const CALLERS_TOPIC: &str = "tidings/callers";

/// The room in an answer for all but its rows.
const FRAME_BYTES: usize = 128;

/// From this number of calls on, the share that has failed is no chance.
const MANY_CALLS: u64 = 20;

#[derive(Clone, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct CallersQuestion {
    /// Without a service and `instances`, only the [troubled](CallRow::is_troubled) instances are wanted.
    pub(super) service: Option<Arc<str>>,
    /// Only the instances with these [marks](CallRow::mark).
    pub(super) instances: Vec<u32>,
    pub(super) bytes_max: usize,
}

/// What one member says about its calls, and about its clients if it is an agent.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct CallerReport {
    /// The worst first.
    pub rows: Vec<CallRow>,
    /// Whether the member has made calls that are not among the rows.
    pub has_more: bool,
    /// The recent lookups of the service.
    pub lookups: u64,
    /// The clients that wait for its changes.
    pub watchers: u64,
}

/// The recent calls of a member to one instance. The keys are short, so that a datagram holds several.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CallRow {
    /// The service of the instance.
    #[serde(rename = "s")]
    pub service: Arc<str>,
    /// Its member.
    #[serde(rename = "m")]
    pub owner: NodeId,
    /// Its id.
    #[serde(rename = "i")]
    pub id: Key,
    /// The attempts that it got.
    #[serde(rename = "c")]
    pub calls: u64,
    /// Those that failed.
    #[serde(rename = "f")]
    pub failed: u64,
    /// Whether the caller has ejected it, or finds that it keeps failing.
    #[serde(rename = "e")]
    pub is_ejected: bool,
}

impl CallRow {
    /// A short hash of the instance.
    pub(super) fn mark(&self) -> u32 {
        (key_hash(self.id.as_str().as_bytes()) ^ self.owner.0) as u32
    }

    /// Whether the instance is ejected, or at least half of many calls have failed. A few bad keys eject nothing.
    pub fn is_troubled(&self) -> bool {
        self.is_ejected || (self.calls >= MANY_CALLS && self.failed >= self.calls.div_ceil(2))
    }

    /// Sorts the worst rows first.
    pub fn rank(&self) -> impl Ord + use<> {
        Reverse((self.is_ejected, self.failed.saturating_mul(1_000) / self.calls.max(1), self.calls))
    }
}

/// Takes the questions about calls out of the events, and returns their answers.
pub(crate) fn answer_questions(events: &mut Vec<MessagingEvent>, shared: &SharedDriverState) -> Vec<MessagingInput> {
    let mut replies = Vec::new();
    events.retain(|event| match event {
        MessagingEvent::Question(query) if *query.topic == *CALLERS_TOPIC => {
            replies.push(MessagingInput::Reply(query.id, reply_to(&query.data, shared)));
            false
        }
        _ => true,
    });
    replies
}

fn reply_to(question: &[u8], shared: &SharedDriverState) -> HandlerReply {
    match serde_json::from_slice(question) {
        Ok(question) => HandlerReply::Data(json(&report(&question, shared)).into()),
        Err(error) => HandlerReply::Failed(format!("this is no question about calls: {error}").into()),
    }
}

fn report(question: &CallersQuestion, shared: &SharedDriverState) -> CallerReport {
    let service = question.service.as_deref();
    let (calls, is_whole) = shared.reader.recent_calls(service);
    let all = calls.len();
    let rows = calls.into_iter().map(|((service, owner, id), tally)| CallRow {
        service,
        owner,
        id,
        calls: tally.calls,
        failed: tally.failed,
        is_ejected: tally.is_ejected,
    });
    let is_wanted = |row: &CallRow| match &question.instances[..] {
        [] => service.is_some() || row.is_troubled(),
        marks => marks.contains(&row.mark()),
    };
    let mut rows: Vec<_> = rows.filter(is_wanted).collect();
    rows.sort_shared_by_key(CallRow::rank);
    let mut bytes = FRAME_BYTES;
    let fits = |row: &&CallRow| {
        bytes += json(row).len() + 1;
        bytes <= question.bytes_max.min(ANSWER_BYTES_MAX)
    };
    rows.truncate(rows.iter().take_while(fits).count());
    let (lookups, watchers) = service.map_or((0, 0), |service| shared.service_counters.readers.of(service));
    CallerReport { has_more: rows.len() < all || !is_whole, rows, lookups, watchers }
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("it has only text and numbers")
}
