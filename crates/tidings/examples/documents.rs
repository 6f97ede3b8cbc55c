//! A store that keeps each document on two workers in different zones, in memory.
//!
//! Start `tidings dev`, and then six workers, two in each zone:
//! `TIDINGS_ZONE=a cargo run --example documents --features http`. `tidings owner documents 7` shows the workers of
//! shard 7. Any member can read and write with [`exchange`].

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::{Path, State};
use axum::http::{Request, StatusCode};
use axum::{Router, routing::post, serve::Listener};
use tidings::select::{key_hash, shard::KeyWatch};
use tidings::{Builder, Call, HttpClient, Instance, InstanceStatus, Registration, Selector};

const SHARDS: u64 = 16;

type Failed = Box<dyn Error>;

/// The version and the text of each document. The higher version wins.
pub type Documents = BTreeMap<String, (u64, String)>;

/// The shard of a document, which is the key that the workers divide.
pub fn shard_of(name: &str) -> String {
    (key_hash(name.as_bytes()) % SHARDS).to_string()
}

fn merge(into: &mut Documents, documents: Documents) {
    for (name, document) in documents {
        let known = into.entry(name).or_default();
        *known = document.max(std::mem::take(known));
    }
}

/// Writes documents to all replicas of their shard, and returns all that these have. With no documents, it is a read.
///
/// # Errors
/// A replica has not confirmed the write. Try again.
pub async fn exchange(client: &HttpClient, shard: &str, documents: &Documents) -> Result<Documents, Failed> {
    let replicas = client.service().replicas(shard.as_bytes())?;
    if replicas.away > 0 {
        return Err("a replica is silent".into());
    }
    let mut found = Documents::new();
    for replica in replicas.iter() {
        let call = Call::only_to(replica).within(Duration::from_secs(1));
        let request = Request::post(format!("/{shard}")).extension(call);
        let response = client.request(request.body(Body::from(serde_json::to_vec(documents)?))?).await?;
        if response.status() != StatusCode::OK {
            return Err(format!("{} has answered {}", replica.member.name, response.status()).into());
        }
        merge(&mut found, serde_json::from_slice(&to_bytes(Body::new(response.into_body()), usize::MAX).await?)?);
    }
    Ok(found)
}

#[derive(Default)]
struct Store {
    documents: BTreeMap<String, Documents>,
    /// The shards that this worker holds or receives.
    own: BTreeSet<String>,
    /// The shards whose documents this worker must exchange with their replicas.
    to_repair: BTreeSet<String>,
    is_starting: bool,
    is_draining: bool,
}

#[derive(Clone, Default)]
struct Shared(Arc<Mutex<Store>>);

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Store> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn answer(State(store): State<Shared>, Path(shard): Path<String>, body: String) -> Result<String, StatusCode> {
    let written = serde_json::from_str(&body).map_err(|_| StatusCode::BAD_REQUEST)?;
    let mut store = store.lock();
    // The caller's view is older or newer than this worker's.
    if !store.own.contains(&shard) {
        return Err(StatusCode::CONFLICT);
    }
    let documents = store.documents.entry(shard).or_default();
    merge(documents, written);
    serde_json::to_string(documents).map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)
}

async fn follow(keys: &mut KeyWatch<String>, store: &Shared) {
    while let Some(moved) = keys.next().await {
        let store = &mut *store.lock();
        store.own.retain(|shard| !moved.lost.contains(shard));
        store.own.extend(moved.gained.into_iter().chain(moved.incoming));
        store.to_repair.extend(moved.came_from.into_keys());
        store.to_repair.extend(moved.lost.into_iter().filter(|shard| store.documents.contains_key(shard)));
        if moved.was_out || moved.is_draining {
            store.to_repair.extend(store.own.iter().cloned());
        }
        (store.is_starting, store.is_draining) = (moved.is_starting, moved.is_draining);
    }
}

/// Fetches the shards that come, and passes on those that go. Returns when a draining worker has passed on all.
async fn repair(client: HttpClient, instance: &Registration, store: &Shared) -> Result<(), Failed> {
    loop {
        let shards = std::mem::take(&mut store.lock().to_repair);
        for shard in shards {
            let sent = store.lock().documents.get(&shard).cloned().unwrap_or_default();
            let found = exchange(&client, &shard, &sent).await;
            let store = &mut *store.lock();
            match found {
                Ok(found) if store.own.contains(&shard) => merge(store.documents.entry(shard).or_default(), found),
                Ok(_) if store.documents.get(&shard).is_none_or(|now| *now == sent) => {
                    store.documents.remove(&shard);
                }
                _ => {
                    store.to_repair.insert(shard);
                }
            }
        }
        let (has_started, has_drained) = {
            let store = store.lock();
            (store.to_repair.is_empty() && store.is_starting, store.to_repair.is_empty() && store.is_draining)
        };
        if has_drained {
            return Ok(());
        }
        if has_started {
            instance.update(|instance| instance.status = InstanceStatus::Passing).await?;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// Runs one worker until SIGTERM. Its handover may take `drain_time`.
///
/// # Errors
/// The member cannot start, or has stopped.
pub async fn worker(
    builder: Builder,
    listener: impl Listener<Addr = std::net::SocketAddr>,
    drain_time: Duration,
) -> Result<(), Failed> {
    let registry = builder.start().await?;
    let mut instance = Instance::new("documents", listener.local_addr()?)?.with_id("documents");
    instance.status = InstanceStatus::Starting;
    let instance = registry.register(instance).await?;
    let mut keys = KeyWatch::of(&registry, "documents", Selector::new(), (0..SHARDS).map(|shard| shard.to_string()))
        .with_replicas(2)?
        .with_handover()
        .with_grace(Duration::from_secs(5))
        .with_majority_of(6);

    let store = Shared::default();
    let app = Router::new().route("/{shard}", post(answer)).with_state(store.clone());
    let work = async {
        // The server goes on during the drain, because the worker holds its shards until it has passed them on.
        let ended = tokio::select! {
            ended = axum::serve(listener, app) => ended.map_err(Failed::from),
            ended = repair(HttpClient::new(registry.service("documents")), &instance, &store) => ended,
            () = follow(&mut keys, &store) => Ok(()),
        };
        keys.finish_handover();
        ended.map_err(|error| error.to_string())
    };
    Ok(registry.serve_until_signal(work, drain_time).await?)
}

#[tokio::main]
async fn main() -> Result<(), Failed> {
    tracing_subscriber::fmt().init();
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    worker(Builder::from_env()?, listener, Duration::from_secs(120)).await
}
