//! The question about calls, and one member's answer. Both are JSON, and readers skip the keys that they do not know.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::ScopeLookups;
use crate::driver::SharedDriverState;
use crate::select::clock::Clock;
use crate::select::key_hash;
use tidings_core::membership::NodeId;
use tidings_core::messaging::limits::ANSWER_BYTES_MAX;
use tidings_core::messaging::{HandlerReply, MessagingEvent, MessagingInput};
use tidings_core::records::Key;
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::view::{CallMisses, CallTally, CallTrouble, ViewControl};

/// The topic of the query. No handler of a program gets it.
pub(super) const CALLERS_TOPIC: &str = "tidings/callers";

/// The room in an answer for all but its rows.
const FRAME_BYTES: usize = 128;

#[derive(Clone, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct CallersQuestion {
    /// Without a service and `instances`, only the instances with trouble are wanted.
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
    /// The same by namespace and group, the most first.
    pub scopes: Vec<ScopeLookups>,
    /// The picks that have found no instance, the latest first.
    pub misses: Vec<CallMisses>,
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
    /// The failed calls by kind.
    #[serde(rename = "k", default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failures: BTreeMap<Cow<'static, str>, u64>,
    /// Whether the calls are too old to show how it is now.
    #[serde(rename = "o", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_idle: bool,
    /// The median and the 95th percentile of the latency of its last answers.
    #[serde(rename = "l", default, skip_serializing_if = "Option::is_none")]
    pub micros: Option<[u32; 2]>,
    /// How it is worse than the other instances.
    #[serde(rename = "t", default, skip_serializing_if = "Option::is_none")]
    pub trouble: Option<CallTrouble>,
}

impl CallRow {
    /// A short hash of the instance.
    pub(super) fn mark(&self) -> u32 {
        (key_hash(self.id.as_str().as_bytes()) ^ self.owner.0) as u32
    }

    /// A member of 0.2.0 compares nothing, and names no kinds. For it, half of many failed calls are trouble.
    pub fn is_troubled(&self) -> bool {
        let has_failed_uncompared = self.failures.is_empty() && self.calls >= 20 && self.failed >= self.calls / 2;
        self.trouble.is_some() || self.is_ejected || has_failed_uncompared
    }

    /// Sorts the worst rows first.
    pub fn rank(&self) -> impl Ord + use<> {
        Reverse((
            self.is_ejected,
            self.is_troubled(),
            self.failed.saturating_mul(1_000) / self.calls.max(1),
            self.calls,
        ))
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
    let rows = calls.into_iter().map(|((service, owner, id), tally)| {
        let mut failures = BTreeMap::new();
        tally.failures.iter().for_each(|(kind, count)| *failures.entry(Cow::from(*kind)).or_default() += count);
        let failed = failures.values().sum::<u64>().min(tally.calls);
        let CallTally { calls, is_ejected, is_idle, micros, trouble, .. } = tally;
        CallRow { service, owner, id, calls, failed, is_ejected, failures, is_idle, micros, trouble }
    });
    let is_wanted = |row: &CallRow| match &question.instances[..] {
        [] => service.is_some() || row.is_troubled(),
        marks => marks.contains(&row.mark()),
    };
    let mut rows: Vec<_> = rows.filter(is_wanted).collect();
    rows.sort_shared_by_key(CallRow::rank);
    let mut misses = ViewControl(&shared.reader).call_counters().recent_misses(service, Clock::start().now());
    misses.sort_shared_by_key(|misses| misses.ago_s);
    let (mut scopes, watchers) = service.map_or_default(|service| shared.service_counters.readers.recent(service));
    let lookups = scopes.iter().map(|scope| scope.lookups).sum();
    let (all_others, mut room) = (misses.len() + scopes.len(), question.bytes_max.min(ANSWER_BYTES_MAX));
    room = room.saturating_sub(FRAME_BYTES);
    room -= keep_within(&mut misses, room / 3);
    room -= keep_within(&mut scopes, room / 2);
    keep_within(&mut rows, room);
    let has_more = rows.len() + misses.len() + scopes.len() < all + all_others || !is_whole;
    CallerReport { rows, has_more, lookups, scopes, misses, watchers }
}

/// Keeps the first items that fit into this many bytes of JSON, and returns their size.
fn keep_within(items: &mut Vec<impl Serialize>, bytes_max: usize) -> usize {
    let sizes = items.iter().scan(0, |bytes, item| {
        *bytes += json(item).len() + 1;
        (*bytes <= bytes_max).then_some(*bytes)
    });
    let (kept, bytes) = (1..).zip(sizes).last().unwrap_or_default();
    items.truncate(kept);
    bytes
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("it has only text and numbers")
}
