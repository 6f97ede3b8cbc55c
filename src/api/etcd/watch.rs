//! Streams of watches: each watch gets the changes of a range of keys.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use prost::Message as _;
use tokio::time::{Instant, interval_at, sleep_until};
use tonic::Status;

use super::EtcdApi;
use super::key_watch::{KeyWatch, RESPONSE_BYTES, response};
use super::keyspace::KeyRange;
use super::messages::{WatchCreateRequest, WatchRequest, WatchResponse};
use super::removed_keys::removed_keys;
use crate::http::grpc::{GrpcStream, limited};

/// Maximum number of watches on one stream.
const ETCD_WATCHES_MAX: usize = 4_096;

/// Time between two progress notifications, as in etcd.
const PROGRESS_EVERY: Duration = Duration::from_secs(600);

/// The id in a response that is about no single watch.
const NO_WATCH: i64 = -1;

pub(super) async fn serve(api: Arc<EtcdApi>, stream: GrpcStream) -> Result<(), Status> {
    let mut changes = api.keyspace.changes();
    let mut progress = interval_at(Instant::now() + PROGRESS_EVERY, PROGRESS_EVERY);
    let mut closed = std::pin::pin!(stream.closed());
    let mut all = WatchStream { api, stream, watches: BTreeMap::new(), next_id: 0 };
    // A client may close its half of the stream and go on reading.
    let mut is_receiving = true;
    loop {
        let deadline = all.watches.values().filter_map(KeyWatch::deadline).min();
        tokio::select! {
            () = &mut closed => return Ok(()),
            request = all.stream.receive(), if is_receiving => match request? {
                Some(request) => all.handle(request).await?,
                None => is_receiving = false,
            },
            _ = changes.changed() => all.send_events().await?,
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => all.send_events().await?,
            _ = progress.tick() => {
                let ids = all.watches.iter().filter(|(_, watch)| watch.wants_progress()).map(|(id, _)| *id).collect();
                all.send_progress(ids).await?;
            }
        }
    }
}

struct WatchStream {
    api: Arc<EtcdApi>,
    stream: GrpcStream,
    watches: BTreeMap<i64, KeyWatch>,
    next_id: i64,
}

impl WatchStream {
    async fn handle(&mut self, request: WatchRequest) -> Result<(), Status> {
        if let Some(create) = request.create {
            let response = self.create(&create);
            self.stream.send(&response).await?;
            self.send_events().await
        } else if let Some(cancel) = request.cancel.filter(|cancel| self.watches.remove(&cancel.id).is_some()) {
            let header = self.api.keyspace.read().header();
            self.stream.send(&WatchResponse { canceled: true, ..response(header, cancel.id) }).await
        } else {
            self.send_progress(request.progress.map(|()| NO_WATCH).into_iter().collect()).await
        }
    }

    fn create(&mut self, request: &WatchCreateRequest) -> WatchResponse {
        let mut keyspace = self.api.keyspace.read_range(&KeyRange::new(&request.key, &request.range_end));
        let created = |id| WatchResponse { created: true, ..response(keyspace.header(), id) };
        let refused = |why: &str| WatchResponse { canceled: true, cancel_reason: why.to_owned(), ..created(NO_WATCH) };
        while self.watches.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        let id = if request.watch_id == 0 { self.next_id } else { request.watch_id };
        if self.watches.contains_key(&id) {
            return refused("mvcc: duplicate watch ID provided on the WatchStream");
        }
        if self.watches.len() == ETCD_WATCHES_MAX {
            return refused(limited(&self.api.http.counters, "watches on one stream", ETCD_WATCHES_MAX).message());
        }
        self.next_id += i64::from(request.watch_id == 0);
        let watch = KeyWatch::new(request, &keyspace, Instant::now());
        let header = KeyWatch::progress([&watch], &mut keyspace).or_else(|| keyspace.header());
        self.watches.insert(id, watch);
        WatchResponse { created: true, ..response(header, id) }
    }

    async fn send_events(&mut self) -> Result<(), Status> {
        let mut canceled = BTreeSet::new();
        for (id, watch) in &mut self.watches {
            loop {
                let now = Instant::now();
                if watch.deadline().is_some_and(|deadline| now >= deadline) {
                    let removed = removed_keys(&self.api.http.services, watch.range());
                    watch.recall(&mut self.api.keyspace.read_range(watch.range()), &removed);
                }
                let next = watch.next_response(*id, &mut self.api.keyspace.read_range(watch.range()), now);
                let Some(response) = next else { break };
                self.stream.send(&response).await?;
                canceled.extend(response.canceled.then_some(*id));
                // Later changes wait for the next round, so that one busy watch does not hold up the others.
                if response.encoded_len() < RESPONSE_BYTES {
                    break;
                }
            }
        }
        self.watches.retain(|id, _| !canceled.contains(id));
        Ok(())
    }

    /// Tells watches a revision up to which they have got all events. As in etcd, a watch that is behind gets none.
    async fn send_progress(&mut self, ids: Vec<i64>) -> Result<(), Status> {
        self.send_events().await?;
        for id in ids {
            let header = match self.watches.get(&id) {
                _ if id == NO_WATCH => KeyWatch::progress(self.watches.values(), &mut self.api.keyspace.read()),
                watch => watch.and_then(|watch| KeyWatch::progress([watch], &mut self.api.keyspace.read())),
            };
            if header.is_some() {
                self.stream.send(&response(header, id)).await?;
            }
        }
        Ok(())
    }
}
