//! Streams of watches: each watch gets the changes of a range of keys.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use prost::Message as _;
use tokio::time::{Instant, interval_at};
use tonic::Status;

use super::EtcdApi;
use super::keyspace::{KeyRange, Keyspace};
use super::messages::{KeyEvent, ResponseHeader, WatchCreateRequest, WatchRequest, WatchResponse};
use crate::http::grpc::{GrpcStream, limited};

/// Maximum number of watches on one stream.
const ETCD_WATCHES_MAX: usize = 4_096;

/// A response takes no further events once it has this size. Most clients refuse messages above 4 MiB.
const RESPONSE_BYTES: usize = 256 * 1024;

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
        tokio::select! {
            () = &mut closed => return Ok(()),
            request = all.stream.receive(), if is_receiving => match request? {
                Some(request) => all.handle(request).await?,
                None => is_receiving = false,
            },
            _ = changes.changed() => all.send_events().await?,
            _ = progress.tick() => {
                let ids = all.watches.iter().filter(|(_, watch)| watch.wants_progress).map(|(id, _)| *id).collect();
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
        let keyspace = self.api.keyspace.read();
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
        self.watches.insert(id, KeyWatch::new(request, &keyspace));
        created(id)
    }

    async fn send_events(&mut self) -> Result<(), Status> {
        for (id, watch) in &mut self.watches {
            loop {
                let Some(response) = watch.next_response(*id, &self.api.keyspace.read()) else { break };
                self.stream.send(&response).await?;
                // Later changes wait for the next round, so that one busy watch does not hold up the others.
                if response.encoded_len() < RESPONSE_BYTES {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Tells watches a revision up to which they have got all events.
    async fn send_progress(&mut self, ids: Vec<i64>) -> Result<(), Status> {
        let header = self.api.keyspace.read().header();
        self.send_events().await?;
        for id in ids {
            self.stream.send(&response(header.clone(), id)).await?;
        }
        Ok(())
    }
}

struct KeyWatch {
    range: KeyRange,
    /// The client has all changes up to this revision.
    sent_until: i64,
    /// Whether the client wants puts, and deletions.
    wants_kind: [bool; 2],
    wants_previous: bool,
    wants_progress: bool,
}

impl KeyWatch {
    fn new(request: &WatchCreateRequest, keyspace: &Keyspace) -> Self {
        let sent_until = match request.start_revision {
            ..=0 => keyspace.revision(),
            start if keyspace.has_issued(start) || keyspace.has_issued(start - 1) => start - 1,
            // The client comes from another agent, or from before a restart, and gets all keys and deletions. etcd
            // would answer "compacted", after which its own gRPC resolver never watches again.
            _ => 0,
        };
        Self {
            range: KeyRange::new(&request.key, &request.range_end),
            sent_until,
            wants_kind: [0, 1].map(|kind| !request.filters.contains(&kind)),
            wants_previous: request.prev_kv,
            wants_progress: request.progress_notify,
        }
    }

    fn next_response(&mut self, id: i64, keyspace: &Keyspace) -> Option<WatchResponse> {
        let (mut events, mut bytes, mut revision) = (Vec::new(), 0, keyspace.revision());
        let changed = keyspace.changed_after(self.sent_until, &self.range);
        for stored in changed.filter(|stored| self.wants_kind[usize::from(stored.is_deleted)]) {
            let prev_kv = stored.previous.as_ref().filter(|_| self.wants_previous).cloned();
            let event = KeyEvent { kind: stored.is_deleted.into(), kv: Some(stored.kv.clone()), prev_kv };
            bytes += event.encoded_len();
            events.push(event);
            if bytes >= RESPONSE_BYTES {
                revision = stored.kv.mod_revision;
                break;
            }
        }
        self.sent_until = revision;
        let header = keyspace.header().map(|header| ResponseHeader { revision, ..header });
        (!events.is_empty()).then(|| WatchResponse { events, ..response(header, id) })
    }
}

fn response(header: Option<ResponseHeader>, watch_id: i64) -> WatchResponse {
    WatchResponse { header, watch_id, ..WatchResponse::default() }
}
