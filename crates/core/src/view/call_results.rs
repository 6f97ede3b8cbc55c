//! How the calls of the choosers that use a view have ended.

#![allow(clippy::disallowed_types, reason = "a lock guards the misses; lookups do not take it")]

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::membership::NodeId;
use crate::name_counters::NameCounters;
use crate::records::Key;
use crate::time::Time;

/// The callers' view covers this time, in whole minutes.
pub const CALLS_WINDOW: Duration = Duration::from_secs(300);

/// The kind of failure of a call that has found no instance.
pub const NO_INSTANCE: &str = "no_instance";

/// The most selectors whose misses are kept, and the most bytes of one with its service.
const MISSED_MAX: usize = 256;
const MISSED_BYTES_MAX: usize = 128;

/// What went wrong with the calls of all choosers that use a view, by service.
#[derive(Default, Debug)]
pub struct CallCounters {
    /// Tries after the first one of a call, by kind.
    pub retries: NameCounters<&'static str>,
    /// Ejections of instances, by cause.
    pub ejections: NameCounters<&'static str>,
    /// Failed tries, by kind.
    pub failures: NameCounters<&'static str>,
    /// By service and selector: the number of misses, and the time of the last.
    misses: Mutex<BTreeMap<[String; 2], (u64, Time)>>,
}

/// Picks that have found no instance, with no pause as long as [`CALLS_WINDOW`] between them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CallMisses {
    /// The service that they asked for.
    pub service: String,
    /// The conditions of their selector.
    pub selector: String,
    /// Their number.
    pub count: u64,
    /// The seconds since the last.
    pub ago_s: u64,
}

impl CallCounters {
    /// Counts a pick that has found no instance.
    pub fn count_miss(&self, service: &str, selector: String, now: Time) {
        self.failures.count(service, NO_INSTANCE);
        let mut key = [service.to_owned(), selector];
        key.iter_mut().for_each(|text| text.truncate(text.floor_char_boundary(MISSED_BYTES_MAX)));
        let mut misses = self.misses.lock().unwrap_or_else(PoisonError::into_inner);
        if misses.len() >= MISSED_MAX && !misses.contains_key(&key) {
            let oldest = misses.values().map(|(_, last)| *last).min();
            misses.retain(|_, (_, last)| Some(*last) != oldest);
        }
        let (count, last) = misses.entry(key).or_insert((0, now));
        *count = if now.since(std::mem::replace(last, now)) < CALLS_WINDOW { *count + 1 } else { 1 };
    }

    /// The misses of one service or of all.
    pub fn recent_misses(&self, of_service: Option<&str>, now: Time) -> Vec<CallMisses> {
        let misses = self.misses.lock().unwrap_or_else(PoisonError::into_inner);
        let recent = misses.iter().filter(|([service, _], (_, last))| {
            now.since(*last) < CALLS_WINDOW && of_service.is_none_or(|name| name == service)
        });
        let recent = recent.map(|([service, selector], (count, last))| CallMisses {
            service: service.clone(),
            selector: selector.clone(),
            count: *count,
            ago_s: now.since(*last).as_secs(),
        });
        recent.collect()
    }
}

/// The recent calls to each instance, by service, member and instance id.
pub type RecentCalls = BTreeMap<(Arc<str>, NodeId, Key), CallTally>;

/// The recent calls of one member to one instance.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct CallTally {
    /// The attempts that the instance got.
    pub calls: u64,
    /// Those that failed, or that the caller gave up after a wait, by kind. A kind may occur several times.
    pub failures: Vec<(&'static str, u64)>,
    /// Whether the instance is ejected, or keeps failing although it cannot be ejected.
    pub is_ejected: bool,
    /// Whether the calls are too old to show how the instance is now.
    pub is_idle: bool,
    /// The median and the 95th percentile of the latency of the last answers.
    pub micros: Option<[u32; 2]>,
    /// How the instance is worse than the others.
    pub trouble: Option<CallTrouble>,
}

impl CallTally {
    /// Adds the calls of another chooser. The worse one speaks for both.
    pub fn add(&mut self, mut other: Self) {
        self.is_idle = other.is_idle && (self.is_idle || self.calls == 0);
        self.calls += other.calls;
        self.failures.append(&mut other.failures);
        self.is_ejected |= other.is_ejected;
        self.micros = self.micros.max(other.micros);
        self.trouble = self.trouble.take().into_iter().chain(other.trouble).max_by_key(|trouble| trouble.calls);
    }
}

/// What one caller finds wrong with an instance. The keys are short, so that a datagram holds several.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct CallTrouble {
    /// The commonest kind of failure, or that the instance is slow.
    #[serde(rename = "w")]
    pub cause: Cow<'static, str>,
    /// How many of the last calls show it.
    #[serde(rename = "n")]
    pub calls: u32,
    /// Whether the caller's calls fail at the other instances too.
    #[serde(rename = "a")]
    pub are_alike: bool,
    /// Whether calls have timed out at this instance, and at no other.
    #[serde(rename = "t")]
    pub times_out_alone: bool,
    /// For a slow instance: its latency, and that of the others.
    #[serde(rename = "l")]
    pub micros: [u32; 2],
}
