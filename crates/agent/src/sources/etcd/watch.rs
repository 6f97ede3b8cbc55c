//! Reads the keys of an etcd into the mirror: a range for each prefix, and then a watch from that revision on.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use serde::Deserialize;
use serde_json::{Value, json};

use super::EtcdSource;
use super::api::{EtcdClient, GatewayHeader, GatewayKey, Streamed, encoded, number};
use super::entries::ExportedKey;
use crate::formats::prefixes::PrefixTable;
use crate::sources::client::SourceError;
use crate::sources::feed::{Feed, rejection};
use crate::sources::mirror::{MirrorEntries, MirrorEntry};
use crate::sources::other_registry::require_room;
use tidings_core::sources::Rejections;

/// The most keys in one answer.
const PAGE_KEYS_MAX: usize = 1_000;

/// How often etcd is asked for a sign of life. A watch says nothing while no key changes.
const ASK_EVERY: Duration = Duration::from_secs(1);

/// etcd tells a watch its revision every ten minutes, or up to a tenth later, and skips one turn after an event.
const WATCH_SILENCE_MAX: Duration = Duration::from_secs(25 * 60);

#[derive(Deserialize)]
struct GatewayRange {
    header: GatewayHeader,
    #[serde(default)]
    kvs: Vec<GatewayKey>,
    #[serde(default)]
    more: bool,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct GatewayWatch {
    header: Option<GatewayHeader>,
    canceled: bool,
    cancel_reason: String,
    #[serde(deserialize_with = "number")]
    compact_revision: i64,
    events: Vec<GatewayEvent>,
}

#[derive(Deserialize)]
struct GatewayEvent {
    #[serde(rename = "type", default)]
    kind: String,
    kv: GatewayKey,
}

/// Reads all keys at one revision, and returns it with what cannot be imported. The reads go through the leader, so an
/// etcd without one gives an error.
pub(super) async fn read_all(source: &EtcdSource, etcd: &EtcdClient<'_>) -> Result<(i64, Rejections), SourceError> {
    let mut all: BTreeMap<Arc<str>, MirrorEntries<ExportedKey>> = BTreeMap::new();
    let (mut rejections, mut revision, mut count) = (Rejections::new(), 0, 0);
    for mut request in ranges(&source.prefixes) {
        request["limit"] = PAGE_KEYS_MAX.into();
        loop {
            request["revision"] = revision.to_string().into();
            let page: GatewayRange = etcd.call("kv/range", &request).await?;
            revision = if revision == 0 { page.header.revision } else { revision };
            count += page.kvs.len();
            require_room(count)?;
            for kv in &page.kvs {
                if let Some((entry, (service, key))) = entry_of(source, kv, &mut rejections).zip(kv.place()) {
                    all.entry(service).or_default().insert(key.to_owned(), entry);
                }
            }
            let Some(last) = page.kvs.last().filter(|_| page.more) else { break };
            request["key"] = encoded([&last.key[..], &[0]].concat()).into();
        }
    }
    source.registry.set_all(revision.cast_unsigned(), all)?;
    Ok((revision, rejections))
}

/// Keeps the mirror current, which has this revision.
pub(super) async fn run(
    source: &EtcdSource,
    etcd: &EtcdClient<'_>,
    revision: i64,
    feed: &Feed,
) -> Result<Infallible, SourceError> {
    let mut watches = FuturesUnordered::new();
    for range in ranges(&source.prefixes) {
        watches.push(watch(source, etcd, range, revision, feed));
    }
    tokio::select! {
        Some(failed) = watches.next() => failed,
        failed = ask_for_signs_of_life(source, etcd, feed) => failed,
    }
}

async fn watch(
    source: &EtcdSource,
    etcd: &EtcdClient<'_>,
    mut range: Value,
    revision: i64,
    feed: &Feed,
) -> Result<Infallible, SourceError> {
    range["start_revision"] = revision.saturating_add(1).to_string().into();
    range["progress_notify"] = true.into();
    let mut stream = etcd.open("watch", &json!({ "create_request": range })).await?;
    loop {
        let line: Option<Streamed<GatewayWatch>> = stream.line(WATCH_SILENCE_MAX).await?;
        let answer = line.ok_or_else(|| SourceError::new("it has ended the watch"))?.result()?;
        // The next connection reads all keys again, which is also the remedy for a compaction.
        if answer.canceled {
            let why = if answer.compact_revision > 0 { "its history is compacted" } else { &answer.cancel_reason };
            return Err(SourceError::new(format!("it has canceled the watch: {why}")));
        }
        if let Some(header) = &answer.header {
            source.registry.mirror().advance(header.revision.cast_unsigned());
        }
        let mut rejections = Rejections::new();
        for GatewayEvent { kind, kv } in &answer.events {
            rejections.insert(String::from_utf8_lossy(&kv.key).into_owned(), Vec::new());
            let entry = if kind == "DELETE" { None } else { entry_of(source, kv, &mut rejections) };
            let Some((service, key)) = kv.place() else { continue };
            source.registry.edit(&service, |entries| match entry {
                Some(entry) => drop(entries.insert(key.to_owned(), entry)),
                None => drop(entries.remove(key)),
            })?;
        }
        feed.reject(rejections).await;
    }
}

async fn ask_for_signs_of_life(
    source: &EtcdSource,
    etcd: &EtcdClient<'_>,
    feed: &Feed,
) -> Result<Infallible, SourceError> {
    // The user may read nothing outside of the prefixes.
    let key = ranges(&source.prefixes).first().map(|range| range["key"].clone());
    let request = json!({ "key": key, "count_only": true });
    loop {
        tokio::time::sleep(ASK_EVERY).await;
        let answer: GatewayRange = etcd.call("kv/range", &request).await?;
        source.registry.mirror().advance(answer.header.revision.cast_unsigned());
        feed.heard().await;
    }
}

fn entry_of(source: &EtcdSource, kv: &GatewayKey, rejections: &mut Rejections) -> Option<MirrorEntry<ExportedKey>> {
    let key = String::from_utf8_lossy(&kv.key);
    let reject = |why| rejections.insert(key.to_string(), vec![rejection(&key, why)]);
    kv.convert(&source.prefixes).map_err(reject).ok()
}

/// The ranges of the prefixes that lie within no other one.
fn ranges(prefixes: &PrefixTable) -> Vec<Value> {
    let all = || prefixes.rules().iter().map(|rule| rule.prefix.as_str());
    let is_outermost = |prefix: &&str| !all().any(|other| other != *prefix && prefix.starts_with(other));
    // `0` follows the slash. A zero byte stands for the first key, and for no end.
    let bounds = |prefix: &str| match prefix.strip_suffix('/') {
        Some(stem) => json!({ "key": encoded(prefix), "range_end": encoded(format!("{stem}0")) }),
        None => json!({ "key": encoded([0]), "range_end": encoded([0]) }),
    };
    all().filter(is_outermost).map(bounds).collect()
}
