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
use super::watched_ranges::{DueWatches, RangeTicket};
use tidings_agent_runtime::http::grpc::{GrpcStream, limited};

/// Maximum number of watches on one stream.
const ETCD_WATCHES_MAX: usize = 4_096;

/// Time between two progress notifications, as in etcd.
const PROGRESS_EVERY: Duration = Duration::from_secs(600);

/// The id in a response that is about no single watch.
const NO_WATCH: i64 = -1;

pub(super) async fn serve(api: Arc<EtcdApi>, stream: GrpcStream) -> Result<(), Status> {
    let due = Arc::<DueWatches>::default();
    let mut progress = interval_at(Instant::now() + PROGRESS_EVERY, PROGRESS_EVERY);
    let mut closed = std::pin::pin!(stream.closed());
    let mut all = WatchStream { api, stream, watches: BTreeMap::new(), due: Arc::clone(&due), next_id: 0 };
    // A client may close its half of the stream and go on reading.
    let mut is_receiving = true;
    loop {
        let deadline = all.watches.values().filter_map(|(watch, _)| watch.deadline()).min();
        tokio::select! {
            () = &mut closed => return Ok(()),
            request = all.stream.receive(), if is_receiving => match request? {
                Some(request) => all.handle(request).await?,
                None => is_receiving = false,
            },
            ids = due.next() => all.send_events(ids).await?,
            () = sleep_until(deadline.unwrap_or_else(Instant::now)), if deadline.is_some() => {
                all.send_events(all.ids_of(|watch| watch.deadline().is_some())).await?;
            }
            _ = progress.tick() => all.send_progress(all.ids_of(KeyWatch::wants_progress)).await?,
        }
    }
}

struct WatchStream {
    api: Arc<EtcdApi>,
    stream: GrpcStream,
    watches: BTreeMap<i64, (KeyWatch, RangeTicket)>,
    due: Arc<DueWatches>,
    next_id: i64,
}

impl Drop for WatchStream {
    fn drop(&mut self) {
        let mut keyspace = self.api.keyspace.read();
        self.watches.values().for_each(|(_, ticket)| keyspace.watched.remove(ticket));
    }
}

impl WatchStream {
    fn ids_of(&self, is_such: impl Fn(&KeyWatch) -> bool) -> BTreeSet<i64> {
        self.watches.iter().filter(|(_, (watch, _))| is_such(watch)).map(|(id, _)| *id).collect()
    }

    /// Returns whether there was such a watch.
    fn remove(&mut self, id: i64) -> bool {
        self.watches.remove(&id).inspect(|(_, ticket)| self.api.keyspace.read().watched.remove(ticket)).is_some()
    }

    async fn handle(&mut self, request: WatchRequest) -> Result<(), Status> {
        if let Some(create) = request.create {
            let response = self.create(&create);
            self.stream.send(&response).await?;
            self.send_events([response.watch_id].into()).await
        } else if let Some(cancel) = request.cancel.filter(|cancel| self.remove(cancel.id)) {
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
        let ticket = keyspace.watched.add(watch.range().clone(), id, &self.due);
        self.watches.insert(id, (watch, ticket));
        WatchResponse { created: true, ..response(header, id) }
    }

    async fn send_events(&mut self, ids: BTreeSet<i64>) -> Result<(), Status> {
        for id in ids {
            while let Some(response) = self.next_response(id) {
                self.stream.send(&response).await?;
                if response.canceled {
                    self.remove(id);
                }
                // Later changes wait for the next round, so that one busy watch does not hold up the others.
                if response.encoded_len() < RESPONSE_BYTES {
                    break;
                }
            }
        }
        Ok(())
    }

    fn next_response(&mut self, id: i64) -> Option<WatchResponse> {
        let ((watch, ticket), now) = (self.watches.get_mut(&id)?, Instant::now());
        if watch.deadline().is_some_and(|deadline| now >= deadline) {
            let removed = removed_keys(&self.api.http.services, watch.range());
            watch.recall(&mut self.api.keyspace.read_range(watch.range()), &removed);
        }
        let mut keyspace = self.api.keyspace.read_range(watch.range());
        watch.skip_to(keyspace.watched.take_unchanged_until(ticket).unwrap_or(keyspace.revision()));
        watch.next_response(id, &mut keyspace, now)
    }

    /// Tells watches a revision up to which they have got all events. As in etcd, a watch that is behind gets none.
    async fn send_progress(&mut self, ids: BTreeSet<i64>) -> Result<(), Status> {
        self.send_events(self.ids_of(|_| true)).await?;
        for id in ids {
            let header = match self.watches.get(&id) {
                _ if id == NO_WATCH => {
                    KeyWatch::progress(self.watches.values().map(|(watch, _)| watch), &mut self.api.keyspace.read())
                }
                watch => watch.and_then(|(watch, _)| KeyWatch::progress([watch], &mut self.api.keyspace.read())),
            };
            if header.is_some() {
                self.stream.send(&response(header, id)).await?;
            }
        }
        Ok(())
    }
}
