//! The stream of a client over gRPC. It is the lease of the client's instances, and carries what is pushed. Other calls
//! belong to the stream of their TCP connection.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Extension;
use axum::body::Body;
use axum::extract::State;
use axum::response::Response;
use serde_json::{Value, json};
use tidings_core::collect::CollectTree as _;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, MissedTickBehavior, interval_at, timeout};
use tonic::Status;

use super::NacosApi;
use super::config::MAPPING_GROUP;
use super::connection_instances::ConnectionInstances;
use super::listing::{HostQuery, KeptHost, service_info, with_json_field};
use super::messages::NacosPayload;
use super::ref_time::RefTime;
use tidings_agent_runtime::catalog::changes::{ChangeCursor, ChangedServices, Topic};
use tidings_agent_runtime::catalog::pace::Pace;
use tidings_agent_runtime::connections::ClientOrigin;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::grpc::{self, GrpcStream, limited};
use tidings_agent_runtime::http::token_end::TokenEnd;
use tidings_agent_runtime::services::dubbo_mapping::MappedName;

/// Maximum number of subscriptions on one connection, and of its listeners for Dubbo's mapping.
const SUBSCRIPTIONS_MAX: usize = 16_384;

/// Maximum size of a message on the stream, which is a greeting or a receipt.
const STREAM_MESSAGE_BYTES_MAX: usize = 16 * 1024;

/// How long a call waits for the stream that its client is just opening.
const STREAM_WAIT_MAX: Duration = Duration::from_secs(1);

/// How often the lease is renewed, or a silent client is asked for a sign of life.
const RENEW_EVERY: Duration = Duration::from_millis(2_500);

/// Reading all subscriptions after each new one would take quadratic time.
const READ_WISHES_EVERY: Duration = Duration::from_millis(20);

/// Above this number of open gRPC streams, those without a token are ended, so that etcd and xDS keep room for theirs.
const CROWDED_STREAMS: u64 = 8_192;

/// An idle client checks its connection every 5 s.
const SILENT_AFTER: Duration = Duration::from_secs(6);

/// After this silence, the instances of a client are out, as in Nacos.
const LOST_AFTER: Duration = Duration::from_secs(20);

/// A subscription gets its list again after this time. The client may have ignored the first one, because the clock of
/// its last agent was ahead.
const PUSH_AGAIN_AFTER: Duration = Duration::from_secs(2);

/// The connections that have a stream, by their number.
#[derive(Default)]
pub(super) struct NacosConnections(watch::Sender<BTreeMap<u64, Arc<NacosConnection>>>);

impl NacosConnections {
    pub(super) fn get(&self, number: u64) -> Option<Arc<NacosConnection>> {
        self.0.borrow().get(&number).cloned()
    }

    pub(super) async fn wait_for(&self, number: u64) -> Option<Arc<NacosConnection>> {
        let mut all = self.0.subscribe();
        let all = timeout(STREAM_WAIT_MAX, all.wait_for(|all| all.contains_key(&number))).await.ok()?.ok()?;
        all.get(&number).cloned()
    }
}

pub(super) struct NacosConnection {
    wishes: Mutex<ConnectionWishes>,
    wishes_changed: Notify,
    pub(super) instances: ConnectionInstances,
}

struct ConnectionWishes {
    heard_at: Instant,
    /// The tokens of the calls that were allowed. The stream ends with any of them.
    tokens: Vec<TokenEnd>,
    subscriptions: BTreeMap<HostQuery, HostSubscription>,
    /// The interfaces whose mapping the client listens to, each with the tenant as the client has written it.
    interfaces: BTreeMap<MappedName, String>,
}

struct HostSubscription {
    /// The hash of the hosts that the client has got.
    sent: Option<u64>,
    pushed_at: RefTime,
    push_again_at: Option<Instant>,
}

impl NacosConnection {
    fn new(api: &NacosApi) -> Self {
        let wishes = ConnectionWishes {
            heard_at: Instant::now(),
            tokens: Vec::new(),
            subscriptions: BTreeMap::new(),
            interfaces: BTreeMap::new(),
        };
        Self {
            wishes: Mutex::new(wishes),
            wishes_changed: Notify::new(),
            instances: ConnectionInstances::new(&api.http.registry.peer()),
        }
    }

    pub(super) fn note_heard(&self) {
        self.wishes().heard_at = Instant::now();
    }

    pub(super) fn note_token(&self, end: &TokenEnd) {
        let tokens = &mut self.wishes().tokens;
        if !tokens.iter().any(|known| known.is_same(end)) {
            tokens.push(end.clone());
        }
    }

    fn check_tokens(&self) -> Result<(), Status> {
        if self.wishes().tokens.iter().any(TokenEnd::has_come) { Err(grpc::token_ended()) } else { Ok(()) }
    }

    /// Begins or ends a subscription, and returns the present `serviceInfo`.
    pub(super) fn subscribe(&self, api: &NacosApi, query: HostQuery, begins: bool) -> Result<Vec<u8>, ErrorResponse> {
        // Under this lock, no push can have a later time and older hosts.
        let mut wishes = self.wishes();
        wishes.subscriptions.remove(&query);
        if wishes.subscriptions.len() >= SUBSCRIPTIONS_MAX && begins {
            return Err(api.limited("subscriptions on a connection", SUBSCRIPTIONS_MAX));
        }
        let (time, hosts) = api.listing.discover(&query)?;
        let info = service_info(&query, &query.name.name, time, &hosts);
        if begins {
            let push_again_at = Some(Instant::now() + PUSH_AGAIN_AFTER);
            wishes
                .subscriptions
                .insert(query, HostSubscription { sent: Some(hash_of(&hosts)), pushed_at: time, push_again_at });
        }
        self.wishes_changed.notify_one();
        Ok(info)
    }

    /// Listens to the mapping of an interface, or stops that if `tenant` is `None`.
    pub(super) fn listen(
        &self,
        api: &NacosApi,
        interface: &MappedName,
        tenant: Option<&str>,
    ) -> Result<(), ErrorResponse> {
        let mut wishes = self.wishes();
        wishes.interfaces.remove(interface);
        if wishes.interfaces.len() >= SUBSCRIPTIONS_MAX && tenant.is_some() {
            return Err(api.limited("listeners on a connection", SUBSCRIPTIONS_MAX));
        }
        wishes.interfaces.extend(tenant.map(|tenant| (interface.clone(), tenant.to_owned())));
        self.wishes_changed.notify_one();
        Ok(())
    }

    fn topics(&self) -> BTreeSet<Topic> {
        let wishes = self.wishes();
        wishes.subscriptions.keys().map(|query| Topic::Service(Arc::clone(&query.name.service))).collect_tree()
    }

    /// The lists of the subscriptions that have changed, or are due again.
    fn due_lists(&self, api: &NacosApi, changed: &ChangedServices) -> Vec<Vec<u8>> {
        let mut lists = Vec::new();
        for (query, subscription) in &mut self.wishes().subscriptions {
            if subscription.push_again_at.take_if(|at| *at <= Instant::now()).is_some() {
                subscription.sent = None;
            }
            let has_changed = match changed {
                ChangedServices::These(names) => names.contains(&query.name.service),
                ChangedServices::All => true,
            };
            let hosts = (has_changed || subscription.sent.is_none()).then(|| api.listing.hosts(query).ok()).flatten();
            let Some(hosts) = hosts else { continue };
            if subscription.sent.replace(hash_of(&hosts)) != subscription.sent {
                let last = api.listing.last_host(query).filter(|_| hosts.is_empty());
                for hosts in last.map(|last| vec![last.into()]).into_iter().chain([hosts]) {
                    let time = api.listing.clock.for_push(&mut subscription.pushed_at);
                    lists.push(service_info(query, &query.name.name, time, &hosts));
                }
            }
        }
        lists
    }

    fn wishes(&self) -> MutexGuard<'_, ConnectionWishes> {
        self.wishes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn hash_of(hosts: &[KeptHost]) -> u64 {
    xxhash_rust::xxh3::xxh3_64(&hosts.iter().flat_map(|host| host.hash.to_le_bytes()).collect::<Vec<_>>())
}

pub(super) async fn open_stream(
    State(api): State<Arc<NacosApi>>,
    Extension(origin): Extension<ClientOrigin>,
    body: Body,
) -> Response {
    grpc::stream(api.http.transport(), body, STREAM_MESSAGE_BYTES_MAX, move |stream| async move {
        let mut client = NacosStream::new(api, origin.connection, stream);
        let ended = client.run().await;
        // On loopback, a connection breaks only with its process.
        let has_client_ended = ended.is_ok() || origin.is_loopback;
        client.connection.instances.end(&client.api, has_client_ended).await;
        ended
    })
}

struct NacosStream {
    api: Arc<NacosApi>,
    number: u64,
    connection: Arc<NacosConnection>,
    stream: GrpcStream,
    cursor: ChangeCursor,
    mapping_cursor: usize,
    pushes: u64,
}

impl NacosStream {
    fn new(api: Arc<NacosApi>, number: u64, stream: GrpcStream) -> Self {
        let connection = Arc::new(NacosConnection::new(&api));
        let mapping_cursor = api.mapping.pairs_len();
        api.connections.0.send_modify(|all| drop(all.insert(number, Arc::clone(&connection))));
        Self { api, number, connection, stream, cursor: ChangeCursor::default(), mapping_cursor, pushes: 0 }
    }

    /// Returns `Ok` if the client has ended the stream itself.
    async fn run(&mut self) -> Result<(), Status> {
        let mut wakes = self.api.http.changes.subscribe(BTreeSet::new());
        let mut mapping_growth = self.api.mapping.growth();
        let mut token_changes = self.api.http.config.token_changes();
        let mut pace = Pace::new(1, READ_WISHES_EVERY);
        let mut ticks = interval_at(Instant::now() + RENEW_EVERY, RENEW_EVERY);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                message = self.stream.receive::<NacosPayload>() => match message? {
                    Some(_) => {
                        self.connection.note_heard();
                        continue;
                    }
                    None => return Ok(()),
                },
                () = self.connection.wishes_changed.notified() => pace.wait().await,
                changed = wakes.changed() => changed.map_err(|_| Status::unavailable("the agent's member has stopped"))?,
                Ok(()) = mapping_growth.changed() => {}
                Ok(()) = token_changes.changed() => self.connection.check_tokens()?,
                _ = ticks.tick() => self.renew().await?,
            }
            // After any wake-up, or the cursor could pass over the change of a service that was subscribed just now.
            wakes.set_topics(self.connection.topics());
            let changed = wakes.since(&mut self.cursor);
            self.push_changes(&changed).await?;
        }
    }

    async fn renew(&mut self) -> Result<(), Status> {
        // A call may have been accepted just before its token ended.
        self.connection.check_tokens()?;
        let http = &self.api.http;
        let is_crowded = http.counters.grpc_streams_open.load(Ordering::Relaxed) > CROWDED_STREAMS;
        if is_crowded && self.connection.wishes().tokens.is_empty() && http.access_of(None).scope.is_none() {
            return Err(limited(&http.counters, "streams without a token", CROWDED_STREAMS as usize));
        }
        let silent_for = self.connection.wishes().heard_at.elapsed();
        if silent_for > LOST_AFTER {
            self.connection.instances.end(&self.api, false).await;
        }
        if silent_for > SILENT_AFTER {
            return self.push("ClientDetectionRequest", json!({})).await;
        }
        self.connection.instances.renew(&self.api).await;
        Ok(())
    }

    async fn push_changes(&mut self, changed: &ChangedServices) -> Result<(), Status> {
        for info in self.connection.due_lists(&self.api, changed) {
            self.api.http.counters.nacos_pushes.fetch_add(1, Ordering::Relaxed);
            let body = with_json_field(&self.with_push_fields(json!({})), "serviceInfo", &info);
            self.stream.send(&NacosPayload::of_text("NotifySubscriberRequest", body)).await?;
        }
        for interface in self.api.mapping.grown_since(&mut self.mapping_cursor) {
            let Some(tenant) = self.connection.wishes().interfaces.get(&interface).cloned() else { continue };
            let config = json!({ "tenant": tenant, "group": MAPPING_GROUP, "dataId": interface.name });
            self.push("ConfigChangeNotifyRequest", config).await?;
        }
        Ok(())
    }

    async fn push(&mut self, kind: &str, body: Value) -> Result<(), Status> {
        let body = self.with_push_fields(body);
        self.stream.send(&NacosPayload::new(kind, &body)).await
    }

    fn with_push_fields(&mut self, mut body: Value) -> Value {
        self.pushes += 1;
        // The client for Rust requires this field.
        body["headers"] = json!({});
        body["requestId"] = self.pushes.to_string().into();
        body
    }
}

impl Drop for NacosStream {
    fn drop(&mut self) {
        // A later stream of the same connection may have taken the place.
        self.api.connections.0.send_if_modified(|all| {
            if all.get(&self.number).is_some_and(|listed| Arc::ptr_eq(listed, &self.connection)) {
                all.remove(&self.number);
            }
            false
        });
    }
}
