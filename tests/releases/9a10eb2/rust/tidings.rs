// Written by tests/releases/rust_api.py. Do not edit.
use crate::type_checks::*;
use tidings::Builder as _;
async fn c0() {
of(&<tidings::Builder>::bind(any::<tidings::Builder>(), any::<std::net::SocketAddr>())).is::<tidings::Builder>();
of(&<tidings::Builder>::advertise(any::<tidings::Builder>(), any::<std::net::SocketAddr>())).is::<tidings::Builder>();
of(&<tidings::Builder>::advertise_as(any::<tidings::Builder>(), any::<tidings::registry::Advertise>())).is::<tidings::Builder>();
of(&<tidings::Builder>::zone(any::<tidings::Builder>(), any::<&str>())).is::<tidings::Builder>();
of(&<tidings::Builder>::record(any::<tidings::Builder>(), any::<tidings::registry::RecordPlan>())).is::<tidings::Builder>();
of(&<tidings::Builder>::canary_every(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::neighbour_connections(any::<tidings::Builder>(), any::<bool>())).is::<tidings::Builder>();
of(&<tidings::Builder>::remote_changes(any::<tidings::Builder>(), any::<bool>())).is::<tidings::Builder>();
of(&<tidings::Builder>::drain_delay(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::instance_budget(any::<tidings::Builder>(), any::<u64>())).is::<tidings::Builder>();
of(&<tidings::Builder>::join_policy(any::<tidings::Builder>(), any::<tidings::JoinPolicy>())).is::<tidings::Builder>();
of(&<tidings::Builder>::key(any::<tidings::Builder>(), any::<tidings::registry::ClusterKey>())).is::<tidings::Builder>();
of(&<tidings::Builder>::keyring(any::<tidings::Builder>(), any::<tidings::registry::Keyring>())).is::<tidings::Builder>();
of(&<tidings::Builder>::insecure(any::<tidings::Builder>(), any::<bool>())).is::<tidings::Builder>();
of(&<tidings::Builder>::accept_plaintext(any::<tidings::Builder>(), any::<tidings::registry::Plaintext>())).is::<tidings::Builder>();
of(&<tidings::Builder>::tls_pem(any::<tidings::Builder>(), any::<tidings::registry::PemFiles>())).is::<tidings::Builder>();
of(&send(<tidings::Builder>::start(any::<tidings::Builder>())).await).is::<Result<tidings::Registry, tidings::registry::StartError>>();
of(&send(<tidings::Builder>::start_diagnosed(any::<tidings::Builder>())).await).is::<Result<tidings::Registry, tidings::registry::DiagnosedStartError>>();
of(&<tidings::Builder>::from_env()).is::<Result<tidings::Builder, tidings::registry::EnvError>>();
of(&<tidings::Builder>::from_env_with(any::<&std::collections::BTreeMap<String, String>>())).is::<Result<tidings::Builder, tidings::registry::EnvError>>();
of(&<tidings::Builder>::from_env_copy(any::<&std::collections::BTreeMap<String, String>>(), any::<&std::collections::BTreeMap<String, String>>())).is::<Result<tidings::Builder, tidings::registry::EnvError>>();
of(&<tidings::Builder>::watchdog(any::<tidings::Builder>(), any::<bool>())).is::<tidings::Builder>();
of(&<tidings::Builder>::identity_mode(any::<tidings::Builder>(), any::<tidings::identity::IdentityMode>())).is::<tidings::Builder>();
of(&<tidings::Builder>::allow_default_policy(any::<tidings::Builder>(), any::<bool>())).is::<tidings::Builder>();
of(&<tidings::Builder>::profile(any::<tidings::Builder>(), any::<tidings::Profile>())).is::<tidings::Builder>();
of(&<tidings::Builder>::detect_within(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::probe_interval(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::probe_timeout(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::probe_attempts(any::<tidings::Builder>(), any::<usize>())).is::<tidings::Builder>();
of(&<tidings::Builder>::indirect_probes(any::<tidings::Builder>(), any::<usize>())).is::<tidings::Builder>();
of(&<tidings::Builder>::evict_after(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::partition_hold(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::process_pause(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::machine_pause(any::<tidings::Builder>(), any::<std::time::Duration>())).is::<tidings::Builder>();
of(&<tidings::Builder>::tuning(any::<tidings::Builder>(), any::<tidings::registry::Tuning>())).is::<tidings::Builder>();
of(&<tidings::Builder>::tags(any::<tidings::Builder>(), any::<tidings::MemberTags>())).is::<tidings::Builder>();
}
fn c1(a1: impl IntoIterator<Item: Into<String>>) {
of(&<tidings::Builder>::join(any::<tidings::Builder>(), like(&a1))).is::<tidings::Builder>();
of(&<tidings::Builder>::identity_operators(any::<tidings::Builder>(), like(&a1))).is::<tidings::Builder>();
}
fn c2(a1: impl Into<std::path::PathBuf>) {
of(&<tidings::Builder>::data_dir(any::<tidings::Builder>(), like(&a1))).is::<tidings::Builder>();
of(&<tidings::Builder>::identity(any::<tidings::Builder>(), like(&a1))).is::<tidings::Builder>();
}
fn c3(a1: impl Fn(tidings::registry::LoopProbe) + Send + Sync + 'static) { of(&<tidings::Builder>::watch_event_loop(any::<tidings::Builder>(), like(&a1))).is::<tidings::Builder>(); }
fn c4<R: AsRef<str>>(a1: impl IntoIterator<Item = R>) { of(&<tidings::Builder>::failover::<R>(any::<tidings::Builder>(), like(&a1))).is::<tidings::Builder>(); }
fn c5() where tidings::Builder: Send + Sync + Clone + std::fmt::Debug {}
use tidings::Call as _;
fn c6() {
of(&<tidings::Call>::TRIES_MAX).is::<usize>();
of(&<tidings::Call>::new()).is::<tidings::Call>();
of(&<tidings::Call>::by_key(any::<&[u8]>())).is::<tidings::Call>();
of(&<tidings::Call>::to(any::<tidings::Call>(), any::<u64>())).is::<tidings::Call>();
of(&<tidings::Call>::idempotent(any::<tidings::Call>())).is::<tidings::Call>();
of(&<tidings::Call>::within(any::<tidings::Call>(), any::<std::time::Duration>())).is::<tidings::Call>();
of(&<tidings::Call>::is_idempotent(any::<&tidings::Call>())).is::<bool>();
of(&<tidings::Call>::key_hash(any::<&tidings::Call>())).is::<Option<u64>>();
of(&<tidings::Call>::note_tried(any::<&mut tidings::Call>(), any::<u64>())).is::<()>();
of(&<tidings::Call>::tries(any::<&tidings::Call>())).is::<usize>();
}
fn c7() where tidings::Call: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings::CallError as _;
fn c8<E>() {
{ use tidings::CallError as Closed; match any::<&tidings::CallError<E>>() { Closed::NoInstance { .. } | Closed::Rejected { .. } | Closed::Failed { .. } => {} } }
if let tidings::CallError::NoInstance(f0) = any::<&tidings::CallError<E>>() { of(f0).is::<tidings::select::PickError>(); }
if let tidings::CallError::Rejected(f0) = any::<&tidings::CallError<E>>() { of(f0).is::<E>(); }
if let tidings::CallError::Failed { tries, why, last } = any::<&tidings::CallError<E>>() { of(tries).is::<usize>(); of(why).is::<tidings::select::run::NoRetryReason>(); of(last).is::<Option<E>>(); }
}
fn c9<E>(x: tidings::CallError<E>) -> impl Send where E: Send { x }
fn c10<E>(x: tidings::CallError<E>) -> impl Sync where E: Sync { x }
fn c11<E: Clone>(x: tidings::CallError<E>) -> impl Clone { x }
fn c12<E: PartialEq>(x: tidings::CallError<E>) -> impl PartialEq { x }
fn c13<E: Eq>(x: tidings::CallError<E>) -> impl Eq { x }
fn c14<E>(x: tidings::CallError<E>) -> impl std::error::Error where tidings::CallError<E>: std::fmt::Debug + std::fmt::Display { x }
fn c15<E>(x: tidings::CallError<E>) -> impl std::fmt::Display { x }
fn c16<E>(x: tidings::CallError<E>) -> impl From<tidings::select::PickError> { x }
fn c17<E: std::fmt::Debug>(x: tidings::CallError<E>) -> impl std::fmt::Debug { x }
use tidings::Endpoint as _;
fn c18() {
let tidings::Endpoint { host: _, port: _ } = any::<&tidings::Endpoint>();
of(&any::<&tidings::Endpoint>().host).is::<tidings::Host>();
of(&any::<&tidings::Endpoint>().port).is::<u16>();
of(&<tidings::Endpoint>::socket_addr(any::<&tidings::Endpoint>())).is::<Option<std::net::SocketAddr>>();
}
fn c19(a0: impl Into<std::sync::Arc<str>>) { of(&<tidings::Endpoint>::named(like(&a0), any::<u16>())).is::<tidings::Endpoint>(); }
fn c20() where tidings::Endpoint: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + From<std::net::SocketAddr> + From<(std::net::IpAddr, u16)> + std::fmt::Display + std::str::FromStr<Err = tidings::InstanceError> {}
fn c21<'de>(x: tidings::Endpoint) -> impl serde::Deserialize<'de> { x }
use tidings::Event as _;
fn c22() {
{ use tidings::Event as Closed; match any::<&tidings::Event>() { Closed::Ready { .. } | Closed::MemberUp { .. } | Closed::MemberChanged { .. } | Closed::MemberDown { .. } | Closed::MemberLeft { .. } | Closed::MemberForgotten { .. } | Closed::ServiceUp { .. } | Closed::ServiceChanged { .. } | Closed::ServiceDown { .. } | Closed::PartitionSuspected { .. } | Closed::PartitionOver { .. } | Closed::CutOff { .. } | Closed::Forgetting { .. } | Closed::MassDrop { .. } | Closed::MassDropOver { .. } | Closed::Drained { .. } | Closed::Warning { .. } | Closed::Fatal { .. } => {} } }
if let tidings::Event::Ready = any::<&tidings::Event>() { }
if let tidings::Event::MemberUp(f0) = any::<&tidings::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::Event::MemberChanged(f0) = any::<&tidings::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::Event::MemberDown(f0) = any::<&tidings::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::Event::MemberLeft(f0) = any::<&tidings::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::Event::MemberForgotten(f0) = any::<&tidings::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::Event::ServiceUp { owner, instance } = any::<&tidings::Event>() { of(owner).is::<tidings::NodeId>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); }
if let tidings::Event::ServiceChanged { owner, before, instance } = any::<&tidings::Event>() { of(owner).is::<tidings::NodeId>(); of(before).is::<std::sync::Arc<tidings::Instance>>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); }
if let tidings::Event::ServiceDown { owner, instance, reason } = any::<&tidings::Event>() { of(owner).is::<tidings::NodeId>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); of(reason).is::<tidings::GoneReason>(); }
if let tidings::Event::PartitionSuspected(f0) = any::<&tidings::Event>() { of(f0).is::<std::sync::Arc<tidings::registry::Partition>>(); }
if let tidings::Event::PartitionOver = any::<&tidings::Event>() { }
if let tidings::Event::CutOff(f0) = any::<&tidings::Event>() { of(f0).is::<bool>(); }
if let tidings::Event::Forgetting { id, result } = any::<&tidings::Event>() { of(id).is::<tidings::NodeId>(); of(result).is::<Result<(), tidings::registry::ForgetRefusal>>(); }
if let tidings::Event::MassDrop { service, lost, healthy } = any::<&tidings::Event>() { of(service).is::<std::sync::Arc<str>>(); of(lost).is::<usize>(); of(healthy).is::<usize>(); }
if let tidings::Event::MassDropOver { service } = any::<&tidings::Event>() { of(service).is::<std::sync::Arc<str>>(); }
if let tidings::Event::Drained { instance, result } = any::<&tidings::Event>() { of(instance).is::<Option<tidings::Key>>(); of(result).is::<std::sync::Arc<tidings::registry::DeliveryResult>>(); }
if let tidings::Event::Warning(f0) = any::<&tidings::Event>() { of(f0).is::<tidings::registry::Warning>(); }
if let tidings::Event::Fatal(f0) = any::<&tidings::Event>() { of(f0).is::<tidings::registry::Fatal>(); }
}
fn c23() where tidings::Event: Send + Sync + Clone + std::hash::Hash + std::fmt::Debug {}
use tidings::Failure as _;
fn c24<E>() {
{ use tidings::Failure as Closed; match any::<&tidings::Failure<E>>() { Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } | Closed::Rejected { .. } => {} } }
if let tidings::Failure::Failed(f0) = any::<&tidings::Failure<E>>() { of(f0).is::<E>(); }
if let tidings::Failure::TurnedAway(f0) = any::<&tidings::Failure<E>>() { of(f0).is::<E>(); }
if let tidings::Failure::Refused(f0) = any::<&tidings::Failure<E>>() { of(f0).is::<E>(); }
if let tidings::Failure::Rejected(f0) = any::<&tidings::Failure<E>>() { of(f0).is::<E>(); }
of(&<tidings::Failure<E>>::new(any::<tidings::Outcome>(), any::<E>())).is::<tidings::Failure<E>>();
}
fn c25<E: std::error::Error + 'static>() { of(&<tidings::Failure<E>>::of(any::<E>())).is::<tidings::Failure<E>>(); }
fn c26<E>(x: tidings::Failure<E>) -> impl Send where E: Send { x }
fn c27<E>(x: tidings::Failure<E>) -> impl Sync where E: Sync { x }
fn c28<E: Clone>(x: tidings::Failure<E>) -> impl Clone { x }
fn c29<E: PartialEq>(x: tidings::Failure<E>) -> impl PartialEq { x }
fn c30<E: Eq>(x: tidings::Failure<E>) -> impl Eq { x }
fn c31<E: std::fmt::Debug>(x: tidings::Failure<E>) -> impl std::fmt::Debug { x }
use tidings::GoneReason as _;
fn c32() {
{ use tidings::GoneReason as Closed; match any::<&tidings::GoneReason>() { Closed::Withdrawn { .. } | Closed::OwnerLeft { .. } | Closed::OwnerDown { .. } | Closed::OwnerRestarted { .. } | Closed::Forgotten { .. } => {} } }
if let tidings::GoneReason::Withdrawn = any::<&tidings::GoneReason>() { }
if let tidings::GoneReason::OwnerLeft = any::<&tidings::GoneReason>() { }
if let tidings::GoneReason::OwnerDown = any::<&tidings::GoneReason>() { }
if let tidings::GoneReason::OwnerRestarted = any::<&tidings::GoneReason>() { }
if let tidings::GoneReason::Forgotten = any::<&tidings::GoneReason>() { }
of(&<tidings::GoneReason>::as_str(any::<tidings::GoneReason>())).is::<&'static str>();
}
fn c33() where tidings::GoneReason: Send + Sync + Clone + Copy + PartialEq + Eq + std::hash::Hash + std::fmt::Debug {}
use tidings::HealthCheck as _;
fn c34() {
of(&<tidings::HealthCheck>::EVERY_DEFAULT).is::<std::time::Duration>();
of(&<tidings::HealthCheck>::TIMEOUT_DEFAULT).is::<std::time::Duration>();
of(&<tidings::HealthCheck>::SPAN_MIN).is::<std::time::Duration>();
of(&<tidings::HealthCheck>::every(any::<tidings::HealthCheck>(), any::<std::time::Duration>())).is::<tidings::HealthCheck>();
of(&<tidings::HealthCheck>::timeout(any::<tidings::HealthCheck>(), any::<std::time::Duration>())).is::<tidings::HealthCheck>();
}
fn c35<F, E>(a0: impl Fn() -> F + Send + Sync + 'static) where F: Future<Output = Result<(), E>> + Send + 'static, E: std::fmt::Display { of(&<tidings::HealthCheck>::new::<F, E>(like(&a0))).is::<tidings::HealthCheck>(); }
fn c36() where tidings::HealthCheck: Send + Sync + Clone + std::fmt::Debug {}
use tidings::Host as _;
fn c37() {
{ use tidings::Host as Closed; match any::<&tidings::Host>() { Closed::Ip { .. } | Closed::Name { .. } => {} } }
if let tidings::Host::Ip(f0) = any::<&tidings::Host>() { of(f0).is::<std::net::IpAddr>(); }
if let tidings::Host::Name(f0) = any::<&tidings::Host>() { of(f0).is::<std::sync::Arc<str>>(); }
of(&<tidings::Host>::WILDCARD).is::<tidings::Host>();
of(&<tidings::Host>::is_wildcard(any::<&tidings::Host>())).is::<bool>();
}
fn c38() where tidings::Host: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c39<'de>(x: tidings::Host) -> impl serde::Deserialize<'de> { x }
use tidings::HttpClient as _;
fn c40<P: tidings::select::InstancePicker>() {
of(&<tidings::HttpClient<P>>::new(any::<tidings::ServiceClient<P>>())).is::<tidings::HttpClient<P>>();
of(&<tidings::HttpClient<P>>::tls(any::<tidings::ServiceClient<P>>(), any::<rustls::pki_types::ServerName<'static>>(), any::<rustls::ClientConfig>())).is::<tidings::HttpClient<P>>();
of(&<tidings::HttpClient<P>>::service(any::<&tidings::HttpClient<P>>())).is::<&tidings::ServiceClient<P>>();
}
fn c41<P: tidings::select::InstancePicker + Send + Sync + 'static, B>() where B: http_body::Body<Data = bytes::Bytes, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static { { fn takes<'r, P: tidings::select::InstancePicker + Send + Sync + 'static, B>(_: impl Future<Output = Result<tidings::select::http::ServiceResponse, tidings::CallError<hyper_util::client::legacy::Error>>> + Send) where B: http_body::Body<Data = bytes::Bytes, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static {} takes::<P, B>(<tidings::HttpClient<P>>::request::<B>(any::<&tidings::HttpClient<P>>(), any::<http::Request<B>>())); } }
fn c42<P>(x: tidings::HttpClient<P>) -> impl Send where P: Sync + Send { x }
fn c43<P>(x: tidings::HttpClient<P>) -> impl Sync where P: Sync + Send { x }
fn c44<P: std::fmt::Debug>(x: tidings::HttpClient<P>) -> impl std::fmt::Debug { x }
fn c45<P>(x: tidings::HttpClient<P>) -> impl Clone { x }
fn c46<P, B>(x: tidings::HttpClient<P>) -> impl tower::Service<http::Request<B>, Response = http::Response<tidings::select::GuardedBody<hyper::body::Incoming, tidings::select::InFlight>>, Error = tidings::CallError<hyper_util::client::legacy::Error>, Future = std::pin::Pin<Box<dyn Future<Output = Result<http::Response<tidings::select::GuardedBody<hyper::body::Incoming, tidings::select::InFlight>>, <tidings::HttpClient<P> as tower::Service<http::Request<B>>>::Error>> + Send>>> where P: tidings::select::InstancePicker + Send + Sync + 'static, B: http_body::Body<Data = bytes::Bytes, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static { x }
use tidings::Instance as _;
fn c47() {
of(&any::<&tidings::Instance>().service).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Instance>().id).is::<tidings::Key>();
of(&any::<&tidings::Instance>().address).is::<tidings::Endpoint>();
of(&any::<&tidings::Instance>().version).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().ports).is::<std::collections::BTreeMap<std::sync::Arc<str>, u16>>();
of(&any::<&tidings::Instance>().addresses).is::<std::collections::BTreeMap<std::sync::Arc<str>, tidings::Endpoint>>();
of(&any::<&tidings::Instance>().tags).is::<std::collections::BTreeSet<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().meta).is::<std::collections::BTreeMap<std::sync::Arc<str>, std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().weight).is::<u32>();
of(&any::<&tidings::Instance>().group).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().namespace).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().zone).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().protocol).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().status).is::<tidings::InstanceStatus>();
of(&any::<&tidings::Instance>().registered_at).is::<u64>();
of(&any::<&tidings::Instance>().origin).is::<Option<std::sync::Arc<tidings::registry::Origin>>>();
of(&<tidings::Instance>::WEIGHT_DEFAULT).is::<u32>();
of(&<tidings::Instance>::LEASE_EXPIRED).is::<&'static str>();
of(&<tidings::Instance>::default_id(any::<&str>(), any::<&str>(), any::<u16>())).is::<tidings::Key>();
of(&<tidings::Instance>::with_id(any::<tidings::Instance>(), any::<&str>())).is::<tidings::Instance>();
of(&<tidings::Instance>::with_weight(any::<tidings::Instance>(), any::<u32>())).is::<tidings::Instance>();
of(&<tidings::Instance>::with_status(any::<tidings::Instance>(), any::<tidings::InstanceStatus>())).is::<tidings::Instance>();
of(&<tidings::Instance>::check(any::<&tidings::Instance>())).is::<Result<(), tidings::InstanceError>>();
}
fn c48(a0: impl Into<std::sync::Arc<str>>, a1: impl tidings::registry::IntoEndpoint) { of(&<tidings::Instance>::new(like(&a0), like(&a1))).is::<Result<tidings::Instance, tidings::InstanceError>>(); }
fn c49(a0: impl Into<std::sync::Arc<str>>) { of(&<tidings::Instance>::on_port(like(&a0), any::<u16>())).is::<Result<tidings::Instance, tidings::InstanceError>>(); }
fn c50(a1: impl Into<std::sync::Arc<str>>) {
of(&<tidings::Instance>::with_version(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_port(any::<tidings::Instance>(), like(&a1), any::<u16>())).is::<tidings::Instance>();
of(&<tidings::Instance>::with_tag(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_group(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_namespace(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_zone(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_protocol(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
}
fn c51(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<tidings::Endpoint>) { of(&<tidings::Instance>::with_address(any::<tidings::Instance>(), like(&a1), like(&a2))).is::<tidings::Instance>(); }
fn c52(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<std::sync::Arc<str>>) { of(&<tidings::Instance>::with_meta(any::<tidings::Instance>(), like(&a1), like(&a2))).is::<tidings::Instance>(); }
fn c53() where tidings::Instance: Send + Sync + Clone + PartialEq + Eq + serde::Serialize + std::fmt::Debug + std::hash::Hash {}
fn c54<'de>(x: tidings::Instance) -> impl serde::Deserialize<'de> { x }
use tidings::InstanceError as _;
fn c55() {
{ use tidings::InstanceError as Closed; match any::<&tidings::InstanceError>() { Closed::Empty { .. } | Closed::TooLong { .. } | Closed::TooMany { .. } | Closed::Character { .. } | Closed::WhiteSpace { .. } | Closed::Status { .. } | Closed::Weight { .. } | Closed::Address { .. } => {} } }
if let tidings::InstanceError::Empty { what } = any::<&tidings::InstanceError>() { of(what).is::<&'static str>(); }
if let tidings::InstanceError::TooLong { what, value, bytes, limit } = any::<&tidings::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::InstanceError::TooMany { what, count, limit } = any::<&tidings::InstanceError>() { of(what).is::<&'static str>(); of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::InstanceError::Character { what, value, character } = any::<&tidings::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(character).is::<char>(); }
if let tidings::InstanceError::WhiteSpace { what, value } = any::<&tidings::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); }
if let tidings::InstanceError::Status { value } = any::<&tidings::InstanceError>() { of(value).is::<String>(); }
if let tidings::InstanceError::Weight { weight, limit } = any::<&tidings::InstanceError>() { of(weight).is::<u32>(); of(limit).is::<u32>(); }
if let tidings::InstanceError::Address { value } = any::<&tidings::InstanceError>() { of(value).is::<String>(); }
}
fn c56() where tidings::InstanceError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::InstanceStatus as _;
fn c57() {
{ use tidings::InstanceStatus as Closed; match any::<&tidings::InstanceStatus>() { Closed::Starting { .. } | Closed::Passing { .. } | Closed::Warning { .. } | Closed::Critical { .. } | Closed::Draining { .. } | Closed::Maintenance { .. } => {} } }
if let tidings::InstanceStatus::Starting = any::<&tidings::InstanceStatus>() { }
if let tidings::InstanceStatus::Passing = any::<&tidings::InstanceStatus>() { }
if let tidings::InstanceStatus::Warning = any::<&tidings::InstanceStatus>() { }
if let tidings::InstanceStatus::Critical = any::<&tidings::InstanceStatus>() { }
if let tidings::InstanceStatus::Draining = any::<&tidings::InstanceStatus>() { }
if let tidings::InstanceStatus::Maintenance(f0) = any::<&tidings::InstanceStatus>() { of(f0).is::<std::sync::Arc<str>>(); }
of(&<tidings::InstanceStatus>::is_serving(any::<&tidings::InstanceStatus>())).is::<bool>();
of(&<tidings::InstanceStatus>::as_str(any::<&tidings::InstanceStatus>())).is::<&'static str>();
}
fn c58() where tidings::InstanceStatus: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + Default + serde::Serialize + std::str::FromStr<Err = tidings::InstanceError> + std::fmt::Display {}
fn c59<'de>(x: tidings::InstanceStatus) -> impl serde::Deserialize<'de> { x }
use tidings::JoinPolicy as _;
fn c60() {
{ use tidings::JoinPolicy as Closed; match any::<&tidings::JoinPolicy>() { Closed::Require { .. } | Closed::Background { .. } | Closed::Warn { .. } => {} } }
if let tidings::JoinPolicy::Require(f0) = any::<&tidings::JoinPolicy>() { of(f0).is::<std::time::Duration>(); }
if let tidings::JoinPolicy::Background = any::<&tidings::JoinPolicy>() { }
if let tidings::JoinPolicy::Warn(f0) = any::<&tidings::JoinPolicy>() { of(f0).is::<std::time::Duration>(); }
}
fn c61() where tidings::JoinPolicy: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + Default {}
use tidings::Key as _;
fn c62() {
of(&<tidings::Key>::is_of_source(any::<&tidings::Key>())).is::<bool>();
of(&<tidings::Key>::MEMBER).is::<&'static str>();
of(&<tidings::Key>::as_str(any::<&tidings::Key>())).is::<&str>();
of(&<tidings::Key>::is_member(any::<&tidings::Key>())).is::<bool>();
of(&<tidings::Key>::member()).is::<tidings::Key>();
}
fn c63() where tidings::Key: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c64<'de>(x: tidings::Key) -> impl serde::Deserialize<'de> { x }
fn c65<'r>(x: tidings::Key) -> impl From<&'r str> { x }
use tidings::KeyWatch as _;
fn c66<K: AsRef<[u8]> + Clone + Ord>(a3: impl IntoIterator<Item = K>) { of(&<tidings::KeyWatch<K>>::of(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::Selector>(), like(&a3))).is::<tidings::KeyWatch<K>>(); }
async fn c67<K: AsRef<[u8]> + Clone + Ord>() {
of(&<tidings::KeyWatch<K>>::with_grace(any::<tidings::KeyWatch<K>>(), any::<std::time::Duration>())).is::<tidings::KeyWatch<K>>();
of(&<tidings::KeyWatch<K>>::with_majority_of(any::<tidings::KeyWatch<K>>(), any::<usize>())).is::<tidings::KeyWatch<K>>();
of(&<tidings::KeyWatch<K>>::next(any::<&mut tidings::KeyWatch<K>>()).await).is::<Option<tidings::select::shard::KeyChanges<K>>>();
of(&<tidings::KeyWatch<K>>::held(any::<&tidings::KeyWatch<K>>())).is::<&std::collections::BTreeSet<K>>();
}
fn c68<K: AsRef<[u8]> + Clone + Ord>(a1: impl IntoIterator<Item = K>) { of(&<tidings::KeyWatch<K>>::set_keys(any::<&mut tidings::KeyWatch<K>>(), like(&a1))).is::<()>(); }
fn c69<K>(x: tidings::KeyWatch<K>) -> impl Send where K: Send { x }
fn c70<K>(x: tidings::KeyWatch<K>) -> impl Sync where K: Sync { x }
fn c71<K: AsRef<[u8]> + Clone + Ord + Send>(x: tidings::KeyWatch<K>) -> impl tidings::blocking::AsyncSource<Item = tidings::select::shard::KeyChanges<K>> { x }
fn c72<K: std::fmt::Debug>(x: tidings::KeyWatch<K>) -> impl std::fmt::Debug { x }
use tidings::LookupError as _;
fn c73() {
{ use tidings::LookupError as Closed; match any::<&tidings::LookupError>() { Closed::UnknownService { .. } | Closed::OtherScope { .. } | Closed::NoHealthy { .. } | Closed::NotReady { .. } | Closed::Alone { .. } | Closed::Isolated { .. } | Closed::Stopped { .. } => {} } }
if let tidings::LookupError::UnknownService { name } = any::<&tidings::LookupError>() { of(name).is::<String>(); }
if let tidings::LookupError::OtherScope { name, known } = any::<&tidings::LookupError>() { of(name).is::<String>(); of(known).is::<usize>(); }
if let tidings::LookupError::NoHealthy { name, known } = any::<&tidings::LookupError>() { of(name).is::<String>(); of(known).is::<usize>(); }
if let tidings::LookupError::NotReady = any::<&tidings::LookupError>() { }
if let tidings::LookupError::Alone = any::<&tidings::LookupError>() { }
if let tidings::LookupError::Isolated = any::<&tidings::LookupError>() { }
if let tidings::LookupError::Stopped(f0) = any::<&tidings::LookupError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c74() where tidings::LookupError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::Member as _;
fn c75() {
of(&any::<&tidings::Member>().peer).is::<tidings::Peer>();
of(&any::<&tidings::Member>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Member>().zone).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Member>().state).is::<tidings::MemberState>();
of(&any::<&tidings::Member>().last_heard).is::<_>();
of(&any::<&tidings::Member>().software).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Member>().wire).is::<(u8, u8)>();
of(&any::<&tidings::Member>().tags).is::<tidings::MemberTags>();
of(&any::<&tidings::Member>().has_ended).is::<bool>();
of(&any::<&tidings::Member>().back_within).is::<Option<std::time::Duration>>();
of(&<tidings::Member>::with_state(any::<tidings::Member>(), any::<tidings::MemberState>())).is::<tidings::Member>();
}
fn c76(a1: impl Into<std::sync::Arc<str>>) { of(&<tidings::Member>::new(any::<tidings::Peer>(), like(&a1))).is::<tidings::Member>(); }
fn c77() where tidings::Member: Send + Sync + Clone + std::hash::Hash + std::fmt::Debug {}
use tidings::MemberState as _;
fn c78() {
{ use tidings::MemberState as Closed; match any::<&tidings::MemberState>() { Closed::Reachable { .. } | Closed::Suspect { .. } | Closed::Unreachable { .. } | Closed::Down { .. } | Closed::Left { .. } => {} } }
if let tidings::MemberState::Reachable = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Suspect = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Unreachable = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Down = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Left = any::<&tidings::MemberState>() { }
of(&<tidings::MemberState>::as_str(any::<tidings::MemberState>())).is::<&'static str>();
of(&<tidings::MemberState>::is_present(any::<tidings::MemberState>())).is::<bool>();
}
fn c79() where tidings::MemberState: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c80<'de>(x: tidings::MemberState) -> impl serde::Deserialize<'de> { x }
use tidings::MemberTags as _;
fn c81() {
of(&<tidings::MemberTags>::BYTES_MAX).is::<usize>();
of(&<tidings::MemberTags>::WORKER_OF).is::<&'static str>();
of(&<tidings::MemberTags>::check_key(any::<&str>())).is::<Result<(), tidings::TagError>>();
of(&<tidings::MemberTags>::get(any::<&tidings::MemberTags>(), any::<&str>())).is::<Option<&str>>();
{ fn takes<'r>(_: impl Iterator<Item = (&'r str, &'r str)>) {} takes(<tidings::MemberTags>::iter(any::<&tidings::MemberTags>())); }
of(&<tidings::MemberTags>::is_empty(any::<&tidings::MemberTags>())).is::<bool>();
}
fn c82<K: AsRef<str>, V: AsRef<str>>(a0: impl IntoIterator<Item = (K, V)>) { of(&<tidings::MemberTags>::new::<K, V>(like(&a0))).is::<Result<tidings::MemberTags, tidings::TagError>>(); }
fn c83(a2: &[impl AsRef<str>]) { of(&<tidings::MemberTags>::changed(any::<&tidings::MemberTags>(), any::<&tidings::MemberTags>(), like(&a2))).is::<Result<tidings::MemberTags, tidings::TagError>>(); }
fn c84() where tidings::MemberTags: Send + Sync + Clone + PartialEq + Eq + Default + std::str::FromStr<Err = tidings::TagError> + std::fmt::Display + std::fmt::Debug + std::hash::Hash + serde::Serialize {}
fn c85<'de>(x: tidings::MemberTags) -> impl serde::Deserialize<'de> { x }
use tidings::NodeId as _;
fn c86() {
let tidings::NodeId { 0: _ } = any::<&tidings::NodeId>();
of(&any::<&tidings::NodeId>().0).is::<u64>();
}
fn c87() where tidings::NodeId: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c88<'de>(x: tidings::NodeId) -> impl serde::Deserialize<'de> { x }
use tidings::Outcome as _;
fn c89() {
{ use tidings::Outcome as Closed; match any::<&tidings::Outcome>() { Closed::Succeeded { .. } | Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } => {} } }
if let tidings::Outcome::Succeeded = any::<&tidings::Outcome>() { }
if let tidings::Outcome::Failed = any::<&tidings::Outcome>() { }
if let tidings::Outcome::TurnedAway = any::<&tidings::Outcome>() { }
if let tidings::Outcome::Refused = any::<&tidings::Outcome>() { }
of(&<tidings::Outcome>::did_nothing(any::<tidings::Outcome>())).is::<bool>();
of(&<tidings::Outcome>::of_status(any::<u16>())).is::<tidings::Outcome>();
of(&<tidings::Outcome>::of_error(any::<&(dyn std::error::Error + 'static)>())).is::<tidings::Outcome>();
}
fn c90() where tidings::Outcome: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::Peer as _;
fn c91() {
let tidings::Peer { id: _, addr: _, generation: _, nonce: _ } = any::<&tidings::Peer>();
of(&any::<&tidings::Peer>().id).is::<tidings::NodeId>();
of(&any::<&tidings::Peer>().addr).is::<std::net::SocketAddr>();
of(&any::<&tidings::Peer>().generation).is::<_>();
of(&any::<&tidings::Peer>().nonce).is::<u64>();
of(&<tidings::Peer>::rank(any::<&tidings::Peer>())).is::<(_, u64)>();
of(&<tidings::Peer>::epoch(any::<&tidings::Peer>())).is::<_>();
of(&<tidings::Peer>::is_same_start(any::<&tidings::Peer>(), any::<&tidings::Peer>())).is::<bool>();
}
fn c92() where tidings::Peer: Send + Sync + Clone + Copy + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c93<'de>(x: tidings::Peer) -> impl serde::Deserialize<'de> { x }
use tidings::Profile as _;
fn c94() {
{ use tidings::Profile as Closed; match any::<&tidings::Profile>() { Closed::Lan { .. } | Closed::Wan { .. } | Closed::Local { .. } => {} } }
if let tidings::Profile::Lan = any::<&tidings::Profile>() { }
if let tidings::Profile::Wan = any::<&tidings::Profile>() { }
if let tidings::Profile::Local = any::<&tidings::Profile>() { }
of(&<tidings::Profile>::ALL).is::<[tidings::Profile; 3]>();
of(&<tidings::Profile>::as_str(any::<tidings::Profile>())).is::<&'static str>();
of(&<tidings::Profile>::tuning(any::<tidings::Profile>())).is::<tidings::registry::Tuning>();
of(&<tidings::Profile>::conditions(any::<tidings::Profile>())).is::<_>();
of(&<tidings::Profile>::detecting_within(any::<tidings::Profile>(), any::<std::time::Duration>())).is::<Result<tidings::registry::Tuning, tidings::registry::SettingError>>();
}
fn c95() where tidings::Profile: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = tidings::registry::SettingError> {}
use tidings::Registration as _;
async fn c96() {
of(&<tidings::Registration>::set_check(any::<&tidings::Registration>(), any::<tidings::HealthCheck>())).is::<Result<(), tidings::registry::HealthCheckError>>();
of(&<tidings::Registration>::id(any::<&tidings::Registration>())).is::<&tidings::Key>();
of(&<tidings::Registration>::instance(any::<&tidings::Registration>())).is::<std::sync::Arc<tidings::Instance>>();
of(&send(<tidings::Registration>::drain(any::<&tidings::Registration>(), any::<std::time::Duration>())).await).is::<Result<tidings::registry::DrainedInstance, tidings::registry::UpdateError>>();
of(&<tidings::Registration>::is_address_shared(any::<&tidings::Registration>())).is::<bool>();
of(&send(<tidings::Registration>::withdraw(any::<tidings::Registration>())).await).is::<Result<(), tidings::registry::WithdrawError>>();
of(&<tidings::Registration>::keep(any::<tidings::Registration>())).is::<()>();
}
async fn c97(a1: impl FnOnce(&mut tidings::Instance)) { of(&<tidings::Registration>::update(any::<&tidings::Registration>(), like(&a1)).await).is::<Result<(), tidings::registry::UpdateError>>(); }
fn c98() where tidings::Registration: Send + Sync + std::fmt::Debug {}
use tidings::Registry as _;
fn c99<F, A>(a2: impl Fn(tidings::messaging::AskedQuery) -> F + Send + 'static) where F: Future<Output = Result<A, tidings::messaging::HandlerFailure>> + Send + 'static, A: AsRef<[u8]> + 'static { of(&<tidings::Registry>::answer::<F, A>(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<Result<tidings::messaging::Answering, tidings::messaging::MessagingError>>(); }
fn c100<Q, F, A>(a2: impl Fn(Q) -> F + Send + 'static) where Q: serde::de::DeserializeOwned, F: Future<Output = Result<A, tidings::messaging::HandlerFailure>> + Send + 'static, A: serde::Serialize + 'static { of(&<tidings::Registry>::answer_json::<Q, F, A>(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<Result<tidings::messaging::Answering, tidings::messaging::MessagingError>>(); }
async fn c101() {
of(&<tidings::Registry>::handle_queries(any::<&tidings::Registry>(), any::<&str>())).is::<Result<tidings::messaging::QueryHandler, tidings::messaging::MessagingError>>();
of(&<tidings::Registry>::subscribe(any::<&tidings::Registry>(), any::<&str>())).is::<Result<tidings::messaging::Subscriber, tidings::messaging::MessagingError>>();
of(&<tidings::Registry>::may_miss_messages(any::<&tidings::Registry>(), any::<&str>())).is::<bool>();
of(&<tidings::Registry>::lasting_notice(any::<&tidings::Registry>(), any::<&str>())).is::<Option<tidings::messaging::Missed>>();
of(&send(<tidings::Registry>::remove_value(any::<&tidings::Registry>(), any::<&str>())).await).is::<Result<(), tidings::messaging::MessagingError>>();
of(&<tidings::Registry>::values(any::<&tidings::Registry>())).is::<std::sync::Arc<tidings::messaging::ValueView>>();
of(&<tidings::Registry>::watch_values(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::messaging::ValueWatch>();
of(&<tidings::Registry>::builder(any::<&str>(), any::<&str>())).is::<tidings::Builder>();
of(&send(<tidings::Registry>::register(any::<&tidings::Registry>(), any::<tidings::Instance>())).await).is::<Result<tidings::Registration, tidings::registry::RegisterError>>();
of(&send(<tidings::Registry>::register_listening(any::<&tidings::Registry>(), any::<tidings::Instance>())).await).is::<Result<tidings::Registration, tidings::registry::RegisterError>>();
of(&<tidings::Registry>::service(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::ServiceClient>();
of(&<tidings::Registry>::lookup(any::<&tidings::Registry>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::Service>, tidings::LookupError>>();
of(&<tidings::Registry>::watch(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::ServiceWatch>();
of(&send(<tidings::Registry>::discover(any::<&tidings::Registry>(), any::<&str>(), any::<std::time::Duration>())).await).is::<Result<std::sync::Arc<tidings::Service>, tidings::registry::MissingServices>>();
of(&<tidings::Registry>::services(any::<&tidings::Registry>())).is::<Vec<std::sync::Arc<tidings::Service>>>();
of(&<tidings::Registry>::scoped(any::<&tidings::Registry>(), any::<tidings::registry::LookupScope>())).is::<tidings::Registry>();
of(&<tidings::Registry>::gate(any::<&tidings::Registry>())).is::<&tidings::registry::Gate>();
of(&send(<tidings::Registry>::drain(any::<&tidings::Registry>(), any::<std::time::Duration>())).await).is::<Result<tidings::registry::Drained, tidings::registry::LeaveError>>();
of(&<tidings::Registry>::begin_drain(any::<&tidings::Registry>(), any::<std::time::Duration>())).is::<Result<(), tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::leave(any::<&tidings::Registry>())).await).is::<Result<(), tidings::registry::LeaveError>>();
of(&<tidings::Registry>::name(any::<&tidings::Registry>())).is::<&std::sync::Arc<str>>();
of(&<tidings::Registry>::zone(any::<&tidings::Registry>())).is::<Option<std::sync::Arc<str>>>();
of(&<tidings::Registry>::id(any::<&tidings::Registry>())).is::<tidings::NodeId>();
of(&<tidings::Registry>::peer(any::<&tidings::Registry>())).is::<tidings::Peer>();
of(&<tidings::Registry>::local_addr(any::<&tidings::Registry>())).is::<std::net::SocketAddr>();
of(&<tidings::Registry>::members(any::<&tidings::Registry>())).is::<std::sync::Arc<tidings::registry::Members>>();
of(&<tidings::Registry>::events(any::<&tidings::Registry>())).is::<tidings::registry::EventStream>();
of(&<tidings::Registry>::status(any::<&tidings::Registry>())).is::<tidings::registry::Status>();
of(&send(<tidings::Registry>::ready(any::<&tidings::Registry>())).await).is::<Result<(), tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::stopped(any::<&tidings::Registry>())).await).is::<tidings::registry::StopReason>();
of(&<tidings::Registry>::last_known(any::<&tidings::Registry>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::Service>, tidings::LookupError>>();
of(&<tidings::Registry>::reader(any::<&tidings::Registry>())).is::<tidings::registry::ViewReader>();
of(&<tidings::Registry>::saved_view(any::<&tidings::Registry>())).is::<Option<tidings::registry::SavedView>>();
of(&<tidings::Registry>::downgrade(any::<&tidings::Registry>())).is::<tidings::registry::WeakRegistry>();
of(&send(<tidings::Registry>::agreement(any::<&tidings::Registry>())).await).is::<Result<tidings::registry::Agreement, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::wait_for_agreement(any::<&tidings::Registry>(), any::<f64>(), any::<std::time::Duration>())).await).is::<Result<tidings::registry::Agreement, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::stats(any::<&tidings::Registry>())).await).is::<Result<tidings::registry::Stats, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::rtts(any::<&tidings::Registry>())).await).is::<Result<std::collections::BTreeMap<tidings::NodeId, tidings::registry::Rtt>, tidings::registry::StopReason>>();
of(&<tidings::Registry>::stall_figure(any::<&tidings::Registry>(), any::<tidings::NodeId>())).is::<Option<std::time::Duration>>();
of(&<tidings::Registry>::age(any::<&tidings::Registry>(), any::<&_>())).is::<Option<std::time::Duration>>();
of(&<tidings::Registry>::is_insecure(any::<&tidings::Registry>())).is::<bool>();
of(&send(<tidings::Registry>::keys(any::<&tidings::Registry>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&send(<tidings::Registry>::add_key(any::<&tidings::Registry>(), any::<tidings::registry::ClusterKey>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&send(<tidings::Registry>::use_key(any::<&tidings::Registry>(), any::<tidings::registry::KeyId>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&send(<tidings::Registry>::remove_key(any::<&tidings::Registry>(), any::<tidings::registry::KeyId>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&<tidings::Registry>::keyring(any::<&tidings::Registry>())).is::<tokio::sync::watch::Receiver<Option<tidings::registry::Keyring>>>();
of(&send(<tidings::Registry>::explain(any::<&tidings::Registry>(), any::<tidings::NodeId>())).await).is::<Result<Option<tidings::registry::Explanation>, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::explain_locally(any::<&tidings::Registry>(), any::<tidings::NodeId>())).await).is::<Result<Option<tidings::registry::Explanation>, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::failed_checks(any::<&tidings::Registry>(), any::<&tidings::ServiceInstance>())).await).is::<Result<Result<tidings::registry::Story, tidings::registry::MissingStory>, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::forget(any::<&tidings::Registry>(), any::<tidings::NodeId>())).await).is::<Result<(), tidings::registry::ForgetError>>();
of(&send(<tidings::Registry>::force_forget(any::<&tidings::Registry>(), any::<tidings::NodeId>())).await).is::<Result<(), tidings::registry::ForgetError>>();
of(&<tidings::Registry>::identity_of(any::<&tidings::Registry>(), any::<tidings::NodeId>())).is::<Option<String>>();
of(&send(<tidings::Registry>::use_key_if_confirmed(any::<&tidings::Registry>(), any::<tidings::registry::KeyId>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeyConfirmationError>>();
of(&send(<tidings::Registry>::remove_key_if_confirmed(any::<&tidings::Registry>(), any::<tidings::registry::KeyId>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeyConfirmationError>>();
of(&send(<tidings::Registry>::metrics(any::<&tidings::Registry>())).await).is::<Result<String, tidings::registry::StopReason>>();
of(&<tidings::Registry>::sources(any::<&tidings::Registry>())).is::<std::sync::Arc<Vec<tidings::registry::SourceStatus>>>();
of(&<tidings::Registry>::tags(any::<&tidings::Registry>())).is::<tidings::MemberTags>();
of(&send(<tidings::Registry>::set_tags(any::<&tidings::Registry>(), any::<tidings::MemberTags>())).await).is::<Result<(), tidings::registry::ChangeTagsError>>();
of(&send(<tidings::Registry>::set_tag(any::<&tidings::Registry>(), any::<&str>(), any::<&str>())).await).is::<Result<tidings::MemberTags, tidings::registry::ChangeTagsError>>();
of(&send(<tidings::Registry>::remove_tag(any::<&tidings::Registry>(), any::<&str>())).await).is::<Result<tidings::MemberTags, tidings::registry::ChangeTagsError>>();
of(&send(<tidings::Registry>::change_tags(any::<&tidings::Registry>(), any::<tidings::MemberTags>(), any::<Vec<String>>())).await).is::<Result<tidings::MemberTags, tidings::registry::ChangeTagsError>>();
}
async fn c102(a2: impl AsRef<[u8]>) {
of(&<tidings::Registry>::publish(any::<&tidings::Registry>(), any::<&str>(), like(&a2)).await).is::<Result<(), tidings::messaging::MessagingError>>();
of(&<tidings::Registry>::query(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<tidings::messaging::Query>();
of(&<tidings::Registry>::set_value(any::<&tidings::Registry>(), any::<&str>(), like(&a2)).await).is::<Result<(), tidings::messaging::MessagingError>>();
}
async fn c103(a2: &(impl serde::Serialize + ?Sized)) {
of(&<tidings::Registry>::publish_json(any::<&tidings::Registry>(), any::<&str>(), like(&a2)).await).is::<Result<(), tidings::messaging::MessagingError>>();
of(&<tidings::Registry>::query_json(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<tidings::messaging::Query>();
of(&<tidings::Registry>::set_value_json(any::<&tidings::Registry>(), any::<&str>(), like(&a2)).await).is::<Result<(), tidings::messaging::MessagingError>>();
}
async fn c104(a2: &(impl std::os::fd::AsFd + Sync)) { of(&<tidings::Registry>::register_listener(any::<&tidings::Registry>(), any::<&str>(), like(&a2)).await).is::<Result<tidings::Registration, tidings::registry::RegisterError>>(); }
async fn c105(a1: impl IntoIterator<Item: Into<String>>) { of(&<tidings::Registry>::require_services(any::<&tidings::Registry>(), like(&a1), any::<std::time::Duration>()).await).is::<Result<(), tidings::registry::MissingServices>>(); }
async fn c106<E: Into<Box<dyn std::error::Error + Send + Sync>>>(a1: impl std::future::IntoFuture<Output = Result<(), E>>) { of(&<tidings::Registry>::serve_until_signal::<E>(any::<&tidings::Registry>(), like(&a1), any::<std::time::Duration>()).await).is::<Result<(), tidings::registry::ServeError>>(); }
fn c107<R>(a2: impl FnOnce(&tidings::Service) -> R) { of(&<tidings::Registry>::read::<R>(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::LookupError>>(); }
fn c108(a1: impl IntoIterator<Item = std::net::SocketAddr>) { of(&<tidings::Registry>::join(any::<&tidings::Registry>(), like(&a1))).is::<Result<(), tidings::registry::StopReason>>(); }
fn c109() where tidings::Registry: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery + tidings::select::discovery::Registrar<Registration = tidings::Registration, Error = tidings::registry::RegisterError> {}
use tidings::Selector as _;
fn c110() {
of(&<tidings::Selector>::NEAR_RATIO_MIN).is::<f64>();
of(&<tidings::Selector>::new()).is::<tidings::Selector>();
of(&<tidings::Selector>::any()).is::<tidings::Selector>();
of(&<tidings::Selector>::any_namespace(any::<tidings::Selector>())).is::<tidings::Selector>();
of(&<tidings::Selector>::any_group(any::<tidings::Selector>())).is::<tidings::Selector>();
of(&<tidings::Selector>::region(any::<tidings::Selector>(), any::<&str>())).is::<tidings::Selector>();
of(&<tidings::Selector>::failover(any::<tidings::Selector>())).is::<tidings::Selector>();
of(&<tidings::Selector>::or_default_group(any::<tidings::Selector>())).is::<tidings::Selector>();
of(&<tidings::Selector>::version(any::<tidings::Selector>(), any::<_>())).is::<tidings::Selector>();
of(&<tidings::Selector>::id(any::<tidings::Selector>(), any::<&str>())).is::<tidings::Selector>();
of(&<tidings::Selector>::filter(any::<tidings::Selector>(), any::<tidings::select::Filter>())).is::<tidings::Selector>();
of(&<tidings::Selector>::near_ratio_min(any::<tidings::Selector>(), any::<f64>())).is::<tidings::Selector>();
of(&<tidings::Selector>::near_min(any::<tidings::Selector>(), any::<usize>())).is::<tidings::Selector>();
of(&<tidings::Selector>::healthy_ratio_min(any::<tidings::Selector>(), any::<f64>())).is::<tidings::Selector>();
of(&<tidings::Selector>::mismatch(any::<&tidings::Selector>(), any::<&tidings::ServiceInstance>())).is::<Option<tidings::select::Mismatch>>();
of(&<tidings::Selector>::address(any::<&tidings::Selector>(), any::<&tidings::ServiceInstance>())).is::<tidings::Endpoint>();
of(&<tidings::Selector>::select(any::<&tidings::Selector>(), any::<&tidings::Service>())).is::<tidings::select::Selection>();
}
fn c111(a1: impl Into<std::sync::Arc<str>>) {
of(&<tidings::Selector>::namespace(any::<tidings::Selector>(), like(&a1))).is::<tidings::Selector>();
of(&<tidings::Selector>::group(any::<tidings::Selector>(), like(&a1))).is::<tidings::Selector>();
of(&<tidings::Selector>::tag(any::<tidings::Selector>(), like(&a1))).is::<tidings::Selector>();
of(&<tidings::Selector>::protocol(any::<tidings::Selector>(), like(&a1))).is::<tidings::Selector>();
of(&<tidings::Selector>::port(any::<tidings::Selector>(), like(&a1))).is::<tidings::Selector>();
}
fn c112(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<std::sync::Arc<str>>) { of(&<tidings::Selector>::meta(any::<tidings::Selector>(), like(&a1), like(&a2))).is::<tidings::Selector>(); }
fn c113<Z: Into<std::sync::Arc<str>>>(a1: impl IntoIterator<Item = Z>) { of(&<tidings::Selector>::near::<Z>(any::<tidings::Selector>(), like(&a1))).is::<tidings::Selector>(); }
fn c114() where tidings::Selector: Send + Sync + Clone + std::fmt::Debug + Default {}
use tidings::Service as _;
fn c115() {
of(&<tidings::Service>::empty(any::<&str>())).is::<tidings::Service>();
of(&<tidings::Service>::len(any::<&tidings::Service>())).is::<usize>();
of(&<tidings::Service>::is_empty(any::<&tidings::Service>())).is::<bool>();
of(&<tidings::Service>::healthy_len(any::<&tidings::Service>())).is::<usize>();
of(&<tidings::Service>::namespace(any::<&tidings::Service>())).is::<Option<&str>>();
of(&<tidings::Service>::group(any::<&tidings::Service>())).is::<Option<&str>>();
of(&<tidings::Service>::parts(any::<&std::sync::Arc<tidings::Service>>())).is::<&[std::sync::Arc<tidings::Service>]>();
of(&<tidings::Service>::within_or_empty(any::<&std::sync::Arc<tidings::Service>>(), any::<&tidings::registry::LookupScope>())).is::<std::sync::Arc<tidings::Service>>();
of(&<tidings::Service>::name(any::<&tidings::Service>())).is::<&std::sync::Arc<str>>();
of(&<tidings::Service>::healthy(any::<&tidings::Service>())).is::<&_>();
of(&<tidings::Service>::unhealthy(any::<&tidings::Service>())).is::<&_>();
of(&<tidings::Service>::all(any::<&tidings::Service>())).is::<tidings::registry::Instances<'_>>();
of(&<tidings::Service>::kept(any::<&tidings::Service>())).is::<Option<tidings::registry::KeepReason>>();
{ fn takes<'r>(_: impl Iterator<Item = &'r tidings::ServiceInstance>) {} takes(<tidings::Service>::stale(any::<&tidings::Service>())); }
of(&<tidings::Service>::is_usable(any::<&tidings::Service>(), any::<&tidings::ServiceInstance>())).is::<bool>();
of(&<tidings::Service>::diff(any::<&tidings::Service>(), any::<&std::sync::Arc<tidings::Service>>())).is::<tidings::registry::Diff>();
}
fn c116() where tidings::Service: Send + Sync + Clone + std::fmt::Debug {}
use tidings::ServiceClient as _;
async fn c117() {
of(&<tidings::ServiceClient>::with_selector(any::<tidings::ServiceClient>(), any::<tidings::Selector>())).is::<tidings::ServiceClient>();
of(&<tidings::ServiceClient>::prefer_own_zone(any::<tidings::ServiceClient>(), any::<&tidings::Registry>())).is::<tidings::ServiceClient>();
of(&send(<tidings::ServiceClient>::wait_ready(any::<&tidings::ServiceClient>(), any::<std::time::Duration>())).await).is::<Result<(), tidings::select::PickError>>();
}
fn c118(a1: impl tidings::select::Balancer + 'static) { of(&<tidings::ServiceClient>::with_balancer(any::<tidings::ServiceClient>(), like(&a1))).is::<tidings::ServiceClient>(); }
fn c119<P: tidings::select::InstancePicker>() {
of(&<tidings::ServiceClient<P>>::with_deadline(any::<tidings::ServiceClient<P>>(), any::<std::time::Duration>())).is::<tidings::ServiceClient<P>>();
of(&<tidings::ServiceClient<P>>::with_retries(any::<tidings::ServiceClient<P>>(), any::<usize>())).is::<tidings::ServiceClient<P>>();
of(&<tidings::ServiceClient<P>>::new(any::<P>())).is::<tidings::ServiceClient<P>>();
of(&<tidings::ServiceClient<P>>::with_failover(any::<tidings::ServiceClient<P>>(), any::<tidings::select::failover::Failover>())).is::<Result<tidings::ServiceClient<P>, tidings::select::failover::FailoverError>>();
of(&<tidings::ServiceClient<P>>::with_budget(any::<tidings::ServiceClient<P>>(), any::<tidings::select::failover::Budget>())).is::<tidings::ServiceClient<P>>();
of(&<tidings::ServiceClient<P>>::pick(any::<&tidings::ServiceClient<P>>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::ServiceClient<P>>::pick_for(any::<&tidings::ServiceClient<P>>(), any::<&tidings::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::ServiceClient<P>>::picker(any::<&tidings::ServiceClient<P>>())).is::<&P>();
of(&<tidings::ServiceClient<P>>::budget(any::<&tidings::ServiceClient<P>>())).is::<&tidings::select::failover::Budget>();
}
async fn c120<P: tidings::select::InstancePicker, T, E>(a2: impl AsyncFn(std::sync::Arc<tidings::select::Candidate>) -> Result<T, tidings::Failure<E>>) { of(&<tidings::ServiceClient<P>>::call::<T, E>(any::<&tidings::ServiceClient<P>>(), any::<tidings::Call>(), like(&a2)).await).is::<Result<T, tidings::CallError<E>>>(); }
async fn c121<P: tidings::select::InstancePicker, T, E>(a2: impl AsyncFnOnce(std::sync::Arc<tidings::select::Candidate>) -> Result<T, tidings::Failure<E>> + Clone) { of(&<tidings::ServiceClient<P>>::call_borrowing::<T, E>(any::<&tidings::ServiceClient<P>>(), any::<tidings::Call>(), like(&a2)).await).is::<Result<T, tidings::CallError<E>>>(); }
fn c122<P>(x: tidings::ServiceClient<P>) -> impl Send where P: Sync + Send { x }
fn c123<P>(x: tidings::ServiceClient<P>) -> impl Sync where P: Sync + Send { x }
fn c124<P: std::fmt::Debug>(x: tidings::ServiceClient<P>) -> impl std::fmt::Debug { x }
fn c125<P>(x: tidings::ServiceClient<P>) -> impl Clone { x }
use tidings::ServiceInstance as _;
fn c126() {
of(&any::<&tidings::ServiceInstance>().instance).is::<std::sync::Arc<tidings::Instance>>();
of(&any::<&tidings::ServiceInstance>().member).is::<std::sync::Arc<tidings::Member>>();
of(&any::<&tidings::ServiceInstance>().is_present).is::<bool>();
of(&<tidings::ServiceInstance>::is_healthy(any::<&tidings::ServiceInstance>())).is::<bool>();
of(&<tidings::ServiceInstance>::is_last_known_good(any::<&tidings::ServiceInstance>())).is::<bool>();
of(&<tidings::ServiceInstance>::is_kept(any::<&tidings::ServiceInstance>())).is::<bool>();
of(&<tidings::ServiceInstance>::unhealthy_reason(any::<&tidings::ServiceInstance>())).is::<Option<tidings::registry::UnhealthyReason>>();
}
fn c127() where tidings::ServiceInstance: Send + Sync + Clone + std::fmt::Debug {}
use tidings::ServiceWatch as _;
async fn c128() {
of(&<tidings::ServiceWatch>::current(any::<&tidings::ServiceWatch>())).is::<&std::sync::Arc<tidings::Service>>();
of(&send(<tidings::ServiceWatch>::changed(any::<&mut tidings::ServiceWatch>())).await).is::<Result<tidings::registry::Diff, tidings::registry::StopReason>>();
}
fn c129() where tidings::ServiceWatch: Send + Sync + tidings::blocking::AsyncSource<Item = tidings::registry::Diff> + std::fmt::Debug {}
use tidings::TagError as _;
fn c130() {
if let tidings::TagError::NotAPair { text } = any::<&tidings::TagError>() { of(text).is::<String>(); }
if let tidings::TagError::Key { key } = any::<&tidings::TagError>() { of(key).is::<String>(); }
if let tidings::TagError::Value { key, character } = any::<&tidings::TagError>() { of(key).is::<String>(); of(character).is::<char>(); }
if let tidings::TagError::Repeated { key } = any::<&tidings::TagError>() { of(key).is::<String>(); }
if let tidings::TagError::TooLong { bytes, limit } = any::<&tidings::TagError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); }
}
fn c131() where tidings::TagError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::blocking as _;
use tidings::blocking::AsyncSource as _;
fn c132<X: tidings::blocking::AsyncSource>() { { fn takes<'r, X: tidings::blocking::AsyncSource>(_: impl Future<Output = Option<X::Item>> + Send) {} takes::<X>(<X as tidings::blocking::AsyncSource>::next_item(any::<&mut X>())); } }
fn c133() { { struct Own<T>(T); impl<X, XItem> tidings::blocking::AsyncSource for Own<(X, XItem,)> where XItem:  { type Item = XItem; fn next_item(self: &mut Self) -> impl Future<Output = Option<Self::Item>> + Send { async { any() } } } } }
use tidings::blocking::Iter as _;
fn c134<S: tidings::blocking::AsyncSource>() {
of(&<tidings::blocking::Iter<S>>::new(any::<S>())).is::<tidings::blocking::Iter<S>>();
of(&<tidings::blocking::Iter<S>>::next_timeout(any::<&mut tidings::blocking::Iter<S>>(), any::<std::time::Duration>())).is::<Result<Option<S::Item>, tidings::blocking::TimedOut>>();
}
fn c135<S>(x: tidings::blocking::Iter<S>) -> impl Send where S: Send { x }
fn c136<S>(x: tidings::blocking::Iter<S>) -> impl Sync where S: Sync { x }
fn c137<S: std::fmt::Debug>(x: tidings::blocking::Iter<S>) -> impl std::fmt::Debug { x }
fn c138<S: tidings::blocking::AsyncSource>(x: tidings::blocking::Iter<S>) -> impl Iterator<Item = <S as tidings::blocking::AsyncSource>::Item> { x }
fn c139<S>(x: tidings::blocking::Iter<S>) -> impl std::ops::Deref<Target = S> { x }
fn c140<S>(x: tidings::blocking::Iter<S>) -> impl std::ops::DerefMut { x }
use tidings::blocking::Registration as _;
fn c141(a1: impl FnOnce(&mut tidings::Instance)) { of(&<tidings::blocking::Registration>::update(any::<&tidings::blocking::Registration>(), like(&a1))).is::<Result<(), tidings::registry::UpdateError>>(); }
fn c142() {
of(&<tidings::blocking::Registration>::drain(any::<&tidings::blocking::Registration>(), any::<std::time::Duration>())).is::<Result<tidings::registry::DrainedInstance, tidings::registry::UpdateError>>();
of(&<tidings::blocking::Registration>::withdraw(any::<tidings::blocking::Registration>())).is::<Result<(), tidings::registry::WithdrawError>>();
of(&<tidings::blocking::Registration>::keep(any::<tidings::blocking::Registration>())).is::<()>();
}
fn c143() where tidings::blocking::Registration: Send + Sync + std::fmt::Debug + std::ops::Deref<Target = tidings::Registration> {}
use tidings::blocking::Registry as _;
fn c144() {
of(&<tidings::blocking::Registry>::start(any::<tidings::Builder>())).is::<Result<tidings::blocking::Registry, tidings::registry::StartError>>();
of(&<tidings::blocking::Registry>::register(any::<&tidings::blocking::Registry>(), any::<tidings::Instance>())).is::<Result<tidings::blocking::Registration, tidings::registry::RegisterError>>();
of(&<tidings::blocking::Registry>::service(any::<&tidings::blocking::Registry>(), any::<&str>())).is::<tidings::blocking::ServiceClient>();
of(&<tidings::blocking::Registry>::discover(any::<&tidings::blocking::Registry>(), any::<&str>(), any::<std::time::Duration>())).is::<Result<std::sync::Arc<tidings::Service>, tidings::registry::MissingServices>>();
of(&<tidings::blocking::Registry>::watch(any::<&tidings::blocking::Registry>(), any::<&str>())).is::<tidings::blocking::Iter<tidings::ServiceWatch>>();
of(&<tidings::blocking::Registry>::events(any::<&tidings::blocking::Registry>())).is::<tidings::blocking::Iter<tidings::registry::EventStream>>();
of(&<tidings::blocking::Registry>::drain(any::<&tidings::blocking::Registry>(), any::<std::time::Duration>())).is::<Result<tidings::registry::Drained, tidings::registry::LeaveError>>();
of(&<tidings::blocking::Registry>::leave(any::<&tidings::blocking::Registry>())).is::<Result<(), tidings::registry::LeaveError>>();
of(&<tidings::blocking::Registry>::metrics(any::<&tidings::blocking::Registry>())).is::<Result<String, tidings::registry::StopReason>>();
of(&<tidings::blocking::Registry>::remove_value(any::<&tidings::blocking::Registry>(), any::<&str>())).is::<Result<(), tidings::messaging::MessagingError>>();
of(&<tidings::blocking::Registry>::watch_values(any::<&tidings::blocking::Registry>(), any::<&str>())).is::<tidings::blocking::Iter<tidings::messaging::ValueWatch>>();
of(&<tidings::blocking::Registry>::subscribe(any::<&tidings::blocking::Registry>(), any::<&str>())).is::<Result<tidings::blocking::Iter<tidings::messaging::Subscriber>, tidings::messaging::MessagingError>>();
of(&<tidings::blocking::Registry>::handle_queries(any::<&tidings::blocking::Registry>(), any::<&str>())).is::<Result<tidings::blocking::Iter<tidings::messaging::QueryHandler>, tidings::messaging::MessagingError>>();
of(&<tidings::blocking::Registry>::ask(any::<&tidings::blocking::Registry>(), any::<tidings::messaging::Query>())).is::<Result<tidings::blocking::Iter<tidings::messaging::MemberAnswers>, tidings::messaging::MessagingError>>();
}
fn c145(a2: &(impl std::os::fd::AsFd + Sync)) { of(&<tidings::blocking::Registry>::register_listener(any::<&tidings::blocking::Registry>(), any::<&str>(), like(&a2))).is::<Result<tidings::blocking::Registration, tidings::registry::RegisterError>>(); }
fn c146(a2: impl AsRef<[u8]>) {
of(&<tidings::blocking::Registry>::set_value(any::<&tidings::blocking::Registry>(), any::<&str>(), like(&a2))).is::<Result<(), tidings::messaging::MessagingError>>();
of(&<tidings::blocking::Registry>::publish(any::<&tidings::blocking::Registry>(), any::<&str>(), like(&a2))).is::<Result<(), tidings::messaging::MessagingError>>();
}
fn c147() where tidings::blocking::Registry: Send + Sync + Clone + std::fmt::Debug + std::ops::Deref<Target = tidings::Registry> {}
use tidings::blocking::ServiceClient as _;
fn c148(a1: impl FnOnce(tidings::ServiceClient) -> tidings::ServiceClient) { of(&<tidings::blocking::ServiceClient>::with(any::<tidings::blocking::ServiceClient>(), like(&a1))).is::<tidings::blocking::ServiceClient>(); }
fn c149<T, E>(a2: impl Fn(&tidings::select::Candidate) -> Result<T, tidings::Failure<E>>) { of(&<tidings::blocking::ServiceClient>::call::<T, E>(any::<&tidings::blocking::ServiceClient>(), any::<tidings::Call>(), like(&a2))).is::<Result<T, tidings::CallError<E>>>(); }
fn c150() where tidings::blocking::ServiceClient: Send + Sync + Clone + std::fmt::Debug + std::ops::Deref<Target = tidings::ServiceClient> {}
use tidings::blocking::TimedOut as _;
fn c151() { of(&any::<&tidings::blocking::TimedOut>().0).is::<std::time::Duration>(); }
fn c152() where tidings::blocking::TimedOut: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::blocking::Timers as _;
fn c153() { of(&<tidings::blocking::Timers>::start()).is::<std::io::Result<tidings::blocking::Timers>>(); }
async fn c154<F: Future>() { of(&<tidings::blocking::Timers>::around::<F>(any::<&tidings::blocking::Timers>(), any::<F>()).await).is::<F::Output>(); }
fn c155() where tidings::blocking::Timers: Send + Sync + Clone + std::fmt::Debug {}
use tidings::blocking::wait as _;
fn c156<F: std::future::IntoFuture>() { of(&tidings::blocking::wait::<F>(any::<F>())).is::<F::Output>(); }
use tidings::blocking::wait_timeout as _;
fn c157<F: Future + ?Sized>() { of(&tidings::blocking::wait_timeout::<F>(any::<std::pin::Pin<&mut F>>(), any::<std::time::Duration>())).is::<Option<F::Output>>(); }
use tidings::identity as _;
use tidings::identity::IdentityError as _;
fn c158() {
if let tidings::identity::IdentityError::File(f0) = any::<&tidings::identity::IdentityError>() { of(f0).is::<_>(); }
if let tidings::identity::IdentityError::Invalid { dir, problem, .. } = any::<&tidings::identity::IdentityError>() { of(dir).is::<std::path::PathBuf>(); of(problem).is::<String>(); }
if let tidings::identity::IdentityError::Missing = any::<&tidings::identity::IdentityError>() { }
if let tidings::identity::IdentityError::Recording = any::<&tidings::identity::IdentityError>() { }
if let tidings::identity::IdentityError::NotJoined(f0) = any::<&tidings::identity::IdentityError>() { of(f0).is::<String>(); }
}
fn c159() where tidings::identity::IdentityError: Send + Sync + std::error::Error + std::fmt::Display + std::fmt::Debug, tidings::registry::DriverStartError: From<tidings::identity::IdentityError> {}
use tidings::identity::IdentityMode as _;
fn c160() {
if let tidings::identity::IdentityMode::Sign = any::<&tidings::identity::IdentityMode>() { }
if let tidings::identity::IdentityMode::Report = any::<&tidings::identity::IdentityMode>() { }
if let tidings::identity::IdentityMode::Refuse = any::<&tidings::identity::IdentityMode>() { }
}
fn c161() where tidings::identity::IdentityMode: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize + std::fmt::Display + std::str::FromStr<Err = String> {}
fn c162<'de>(x: tidings::identity::IdentityMode) -> impl serde::Deserialize<'de> { x }
use tidings::messaging as _;
use tidings::messaging::AnswerError as _;
fn c163() {
if let tidings::messaging::AnswerError::NoHandler = any::<&tidings::messaging::AnswerError>() { }
if let tidings::messaging::AnswerError::Failed(f0) = any::<&tidings::messaging::AnswerError>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::messaging::AnswerError::Busy = any::<&tidings::messaging::AnswerError>() { }
if let tidings::messaging::AnswerError::Forbidden = any::<&tidings::messaging::AnswerError>() { }
if let tidings::messaging::AnswerError::Unsupported = any::<&tidings::messaging::AnswerError>() { }
if let tidings::messaging::AnswerError::Unreachable = any::<&tidings::messaging::AnswerError>() { }
if let tidings::messaging::AnswerError::TimedOut = any::<&tidings::messaging::AnswerError>() { }
if let tidings::messaging::AnswerError::Json(f0) = any::<&tidings::messaging::AnswerError>() { of(f0).is::<String>(); }
of(&<tidings::messaging::AnswerError>::as_str(any::<&tidings::messaging::AnswerError>())).is::<&'static str>();
}
fn c164() where tidings::messaging::AnswerError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::messaging::Answering as _;
fn c165() { of(&<tidings::messaging::Answering>::keep(any::<tidings::messaging::Answering>())).is::<()>(); }
fn c166() where tidings::messaging::Answering: Send + Sync + std::fmt::Debug {}
use tidings::messaging::AskedQuery as _;
fn c167() {
of(&any::<&tidings::messaging::AskedQuery>().asker).is::<std::sync::Arc<tidings::messaging::MessageSender>>();
of(&any::<&tidings::messaging::AskedQuery>().topic).is::<std::sync::Arc<str>>();
of(&any::<&tidings::messaging::AskedQuery>().data).is::<bytes::Bytes>();
of(&any::<&tidings::messaging::AskedQuery>().timeout).is::<std::time::Duration>();
}
fn c168<T: serde::de::DeserializeOwned>() { of(&<tidings::messaging::AskedQuery>::json::<T>(any::<&tidings::messaging::AskedQuery>())).is::<serde_json::Result<T>>(); }
fn c169() where tidings::messaging::AskedQuery: Send + Sync + Clone + std::fmt::Debug {}
use tidings::messaging::HandlerFailure as _;
fn c170() { of(any::<&tidings::messaging::HandlerFailure>()).is::<Box<dyn std::error::Error + Send + Sync>>(); }
use tidings::messaging::IncomingQuery as _;
fn c171(a1: impl AsRef<[u8]>) { of(&<tidings::messaging::IncomingQuery>::answer(any::<tidings::messaging::IncomingQuery>(), like(&a1))).is::<Result<(), tidings::messaging::MessagingError>>(); }
fn c172(a1: &(impl serde::Serialize + ?Sized)) { of(&<tidings::messaging::IncomingQuery>::answer_json(any::<tidings::messaging::IncomingQuery>(), like(&a1))).is::<Result<(), tidings::messaging::MessagingError>>(); }
fn c173() { of(&<tidings::messaging::IncomingQuery>::fail(any::<tidings::messaging::IncomingQuery>(), any::<&str>())).is::<()>(); }
fn c174() where tidings::messaging::IncomingQuery: Send + Sync + std::fmt::Debug + std::ops::Deref<Target = tidings::messaging::AskedQuery> {}
use tidings::messaging::MemberAnswer as _;
fn c175() {
of(&any::<&tidings::messaging::MemberAnswer>().member).is::<std::sync::Arc<tidings::Member>>();
of(&any::<&tidings::messaging::MemberAnswer>().identity).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::messaging::MemberAnswer>().result).is::<Result<bytes::Bytes, tidings::messaging::AnswerError>>();
}
fn c176<T: serde::de::DeserializeOwned>() { of(&<tidings::messaging::MemberAnswer>::json::<T>(any::<&tidings::messaging::MemberAnswer>())).is::<Result<T, tidings::messaging::AnswerError>>(); }
fn c177() where tidings::messaging::MemberAnswer: Send + Sync + Clone + std::fmt::Debug {}
use tidings::messaging::MemberAnswers as _;
async fn c178() {
of(&send(<tidings::messaging::MemberAnswers>::next(any::<&mut tidings::messaging::MemberAnswers>())).await).is::<Option<tidings::messaging::MemberAnswer>>();
of(&send(<tidings::messaging::MemberAnswers>::all(any::<tidings::messaging::MemberAnswers>())).await).is::<Vec<tidings::messaging::MemberAnswer>>();
{ fn takes<'r>(_: impl ExactSizeIterator<Item = &'r std::sync::Arc<tidings::Member>>) {} takes(<tidings::messaging::MemberAnswers>::awaited(any::<&tidings::messaging::MemberAnswers>())); }
}
fn c179() where tidings::messaging::MemberAnswers: Send + Sync + tidings::blocking::AsyncSource<Item = tidings::messaging::MemberAnswer> + std::fmt::Debug {}
use tidings::messaging::MemberValue as _;
fn c180() {
of(&any::<&tidings::messaging::MemberValue>().member).is::<std::sync::Arc<tidings::Member>>();
of(&any::<&tidings::messaging::MemberValue>().key).is::<std::sync::Arc<str>>();
of(&any::<&tidings::messaging::MemberValue>().data).is::<bytes::Bytes>();
}
fn c181<T: serde::de::DeserializeOwned>() { of(&<tidings::messaging::MemberValue>::json::<T>(any::<&tidings::messaging::MemberValue>())).is::<serde_json::Result<T>>(); }
fn c182() where tidings::messaging::MemberValue: Send + Sync + Clone + std::fmt::Debug {}
use tidings::messaging::Message as _;
fn c183() {
of(&any::<&tidings::messaging::Message>().sender).is::<std::sync::Arc<tidings::messaging::MessageSender>>();
of(&any::<&tidings::messaging::Message>().number).is::<u64>();
of(&any::<&tidings::messaging::Message>().topic).is::<std::sync::Arc<str>>();
of(&any::<&tidings::messaging::Message>().data).is::<bytes::Bytes>();
}
fn c184<T: serde::de::DeserializeOwned>() { of(&<tidings::messaging::Message>::json::<T>(any::<&tidings::messaging::Message>())).is::<serde_json::Result<T>>(); }
fn c185() where tidings::messaging::Message: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::messaging::MessageSender as _;
fn c186() {
of(&any::<&tidings::messaging::MessageSender>().id).is::<tidings::NodeId>();
of(&any::<&tidings::messaging::MessageSender>().start).is::<u64>();
of(&any::<&tidings::messaging::MessageSender>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::messaging::MessageSender>().identity).is::<Option<std::sync::Arc<str>>>();
}
fn c187() where tidings::messaging::MessageSender: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::messaging::MessagingError as _;
fn c188() {
if let tidings::messaging::MessagingError::Name(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<tidings::InstanceError>(); }
if let tidings::messaging::MessagingError::MessageTooLarge(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<usize>(); }
if let tidings::messaging::MessagingError::ValueTooLarge(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<usize>(); }
if let tidings::messaging::MessagingError::TooManyValues = any::<&tidings::messaging::MessagingError>() { }
if let tidings::messaging::MessagingError::ValuesTooLarge(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<usize>(); }
if let tidings::messaging::MessagingError::NoRoom = any::<&tidings::messaging::MessagingError>() { }
if let tidings::messaging::MessagingError::AnswerTooLarge(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<usize>(); }
if let tidings::messaging::MessagingError::TooFast { what, per_second } = any::<&tidings::messaging::MessagingError>() { of(what).is::<&'static str>(); of(per_second).is::<u32>(); }
if let tidings::messaging::MessagingError::TooManyAwaited(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<usize>(); }
if let tidings::messaging::MessagingError::Timeout(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<std::time::Duration>(); }
if let tidings::messaging::MessagingError::NoMember(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<String>(); }
if let tidings::messaging::MessagingError::TopicHasHandler(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<String>(); }
if let tidings::messaging::MessagingError::Forbidden(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<_>(); }
if let tidings::messaging::MessagingError::Json(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<String>(); }
if let tidings::messaging::MessagingError::Leaving = any::<&tidings::messaging::MessagingError>() { }
if let tidings::messaging::MessagingError::Stopped(f0) = any::<&tidings::messaging::MessagingError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c189() where tidings::messaging::MessagingError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + From<tidings::registry::StopReason> + std::fmt::Debug {}
use tidings::messaging::Missed as _;
fn c190() {
of(&any::<&tidings::messaging::Missed>().sender).is::<Option<std::sync::Arc<tidings::messaging::MessageSender>>>();
of(&any::<&tidings::messaging::Missed>().reason).is::<tidings::messaging::MissedReason>();
}
fn c191() where tidings::messaging::Missed: Send + Sync + Clone + PartialEq + Eq + std::fmt::Display + std::error::Error + std::fmt::Debug {}
use tidings::messaging::MissedReason as _;
fn c192() {
if let tidings::messaging::MissedReason::Expired = any::<&tidings::messaging::MissedReason>() { }
if let tidings::messaging::MissedReason::SenderLost = any::<&tidings::messaging::MissedReason>() { }
if let tidings::messaging::MissedReason::PolicyChanged = any::<&tidings::messaging::MissedReason>() { }
if let tidings::messaging::MissedReason::SlowReader = any::<&tidings::messaging::MissedReason>() { }
of(&<tidings::messaging::MissedReason>::as_str(any::<tidings::messaging::MissedReason>())).is::<&'static str>();
}
fn c193() where tidings::messaging::MissedReason: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::messaging::Query as _;
fn c194() {
of(&<tidings::messaging::Query>::to_service(any::<tidings::messaging::Query>(), any::<&str>())).is::<tidings::messaging::Query>();
of(&<tidings::messaging::Query>::with_tag(any::<tidings::messaging::Query>(), any::<&str>(), any::<&str>())).is::<tidings::messaging::Query>();
of(&<tidings::messaging::Query>::to_member(any::<tidings::messaging::Query>(), any::<&str>())).is::<tidings::messaging::Query>();
of(&<tidings::messaging::Query>::with_timeout(any::<tidings::messaging::Query>(), any::<std::time::Duration>())).is::<tidings::messaging::Query>();
}
fn c195() where tidings::messaging::Query: Send + Sync + std::fmt::Debug + std::future::IntoFuture<Output = Result<tidings::messaging::MemberAnswers, tidings::messaging::MessagingError>, IntoFuture = std::pin::Pin<Box<dyn Future<Output = <tidings::messaging::Query as std::future::IntoFuture>::Output> + Send>>> {}
use tidings::messaging::QueryHandler as _;
async fn c196() { of(&send(<tidings::messaging::QueryHandler>::next(any::<&mut tidings::messaging::QueryHandler>())).await).is::<Option<tidings::messaging::IncomingQuery>>(); }
fn c197() where tidings::messaging::QueryHandler: Send + Sync + tidings::blocking::AsyncSource<Item = tidings::messaging::IncomingQuery> + std::fmt::Debug {}
use tidings::messaging::Subscriber as _;
async fn c198() {
of(&send(<tidings::messaging::Subscriber>::next(any::<&mut tidings::messaging::Subscriber>())).await).is::<Option<Result<tidings::messaging::Message, tidings::messaging::Missed>>>();
of(&<tidings::messaging::Subscriber>::try_next(any::<&mut tidings::messaging::Subscriber>())).is::<Option<Result<tidings::messaging::Message, tidings::messaging::Missed>>>();
}
fn c199() where tidings::messaging::Subscriber: Send + Sync + tidings::blocking::AsyncSource<Item = Result<tidings::messaging::Message, tidings::messaging::Missed>> + std::fmt::Debug {}
use tidings::messaging::ValueView as _;
fn c200<'v>() {
{ fn takes<'r, 'v>(_: impl Iterator<Item = &'v tidings::messaging::MemberValue>) {} takes(<tidings::messaging::ValueView>::get(any::<&'v tidings::messaging::ValueView>(), any::<&'v str>())); }
{ fn takes<'r, 'v>(_: impl Iterator<Item = &'v tidings::messaging::MemberValue>) {} takes(<tidings::messaging::ValueView>::with_prefix(any::<&'v tidings::messaging::ValueView>(), any::<&'v str>())); }
}
fn c201() {
of(&<tidings::messaging::ValueView>::of_member(any::<&tidings::messaging::ValueView>(), any::<tidings::NodeId>(), any::<&str>())).is::<Option<&tidings::messaging::MemberValue>>();
{ fn takes<'r>(_: impl Iterator<Item = &'r tidings::messaging::MemberValue>) {} takes(<tidings::messaging::ValueView>::iter(any::<&tidings::messaging::ValueView>())); }
of(&<tidings::messaging::ValueView>::len(any::<&tidings::messaging::ValueView>())).is::<usize>();
of(&<tidings::messaging::ValueView>::is_empty(any::<&tidings::messaging::ValueView>())).is::<bool>();
}
fn c202() where tidings::messaging::ValueView: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings::messaging::ValueWatch as _;
async fn c203() { of(&send(<tidings::messaging::ValueWatch>::next(any::<&mut tidings::messaging::ValueWatch>())).await).is::<Option<Vec<tidings::messaging::MemberValue>>>(); }
fn c204() where tidings::messaging::ValueWatch: Send + Sync + tidings::blocking::AsyncSource<Item = Vec<tidings::messaging::MemberValue>> + std::fmt::Debug {}
use tidings::messaging::limits as _;
use tidings::messaging::limits::ALL_VALUES_BYTES_MAX as _;
fn c205() { of(&tidings::messaging::limits::ALL_VALUES_BYTES_MAX).is::<usize>(); }
use tidings::messaging::limits::ANSWER_BYTES_MAX as _;
fn c206() { of(&tidings::messaging::limits::ANSWER_BYTES_MAX).is::<usize>(); }
use tidings::messaging::limits::HANDLERS_AT_ONCE as _;
fn c207() { of(&tidings::messaging::limits::HANDLERS_AT_ONCE).is::<usize>(); }
use tidings::messaging::limits::HANDLER_QUEUE_MAX as _;
fn c208() { of(&tidings::messaging::limits::HANDLER_QUEUE_MAX).is::<usize>(); }
use tidings::messaging::limits::MESSAGES_PER_SECOND as _;
fn c209() { of(&tidings::messaging::limits::MESSAGES_PER_SECOND).is::<u32>(); }
use tidings::messaging::limits::MESSAGE_BYTES_MAX as _;
fn c210() { of(&tidings::messaging::limits::MESSAGE_BYTES_MAX).is::<usize>(); }
use tidings::messaging::limits::QUERIES_PER_SECOND as _;
fn c211() { of(&tidings::messaging::limits::QUERIES_PER_SECOND).is::<u32>(); }
use tidings::messaging::limits::QUERY_TIMEOUT as _;
fn c212() { of(&tidings::messaging::limits::QUERY_TIMEOUT).is::<std::time::Duration>(); }
use tidings::messaging::limits::QUERY_TIMEOUT_MAX as _;
fn c213() { of(&tidings::messaging::limits::QUERY_TIMEOUT_MAX).is::<std::time::Duration>(); }
use tidings::messaging::limits::SPREAD_WAIT_MAX as _;
fn c214() { of(&tidings::messaging::limits::SPREAD_WAIT_MAX).is::<std::time::Duration>(); }
use tidings::messaging::limits::SUBSCRIBER_QUEUE_MAX as _;
fn c215() { of(&tidings::messaging::limits::SUBSCRIBER_QUEUE_MAX).is::<usize>(); }
use tidings::messaging::limits::VALUES_MAX as _;
fn c216() { of(&tidings::messaging::limits::VALUES_MAX).is::<usize>(); }
use tidings::messaging::limits::VALUE_BYTES_MAX as _;
fn c217() { of(&tidings::messaging::limits::VALUE_BYTES_MAX).is::<usize>(); }
use tidings::messaging::limits::VALUE_CHANGES_PER_SECOND as _;
fn c218() { of(&tidings::messaging::limits::VALUE_CHANGES_PER_SECOND).is::<u32>(); }
use tidings::registry as _;
use tidings::registry::ALONE_AFTER as _;
fn c219() { of(&tidings::registry::ALONE_AFTER).is::<std::time::Duration>(); }
use tidings::registry::Advertise as _;
fn c220() {
{ use tidings::registry::Advertise as Closed; match any::<&tidings::registry::Advertise>() { Closed::Auto { .. } | Closed::Addr { .. } | Closed::Interface { .. } | Closed::Network { .. } | Closed::Variable { .. } => {} } }
if let tidings::registry::Advertise::Auto = any::<&tidings::registry::Advertise>() { }
if let tidings::registry::Advertise::Addr(f0) = any::<&tidings::registry::Advertise>() { of(f0).is::<std::net::SocketAddr>(); }
if let tidings::registry::Advertise::Interface(f0) = any::<&tidings::registry::Advertise>() { of(f0).is::<String>(); }
if let tidings::registry::Advertise::Network(f0, f1) = any::<&tidings::registry::Advertise>() { of(f0).is::<std::net::IpAddr>(); of(f1).is::<u8>(); }
if let tidings::registry::Advertise::Variable(f0) = any::<&tidings::registry::Advertise>() { of(f0).is::<String>(); }
of(&<tidings::registry::Advertise>::resolve(any::<&tidings::registry::Advertise>(), any::<std::net::SocketAddr>(), any::<Option<std::net::IpAddr>>())).is::<Result<std::net::SocketAddr, tidings::registry::AdvertiseError>>();
}
fn c221() where tidings::registry::Advertise: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + From<std::net::SocketAddr> + std::str::FromStr<Err = tidings::registry::AdvertiseError> {}
use tidings::registry::AdvertiseError as _;
fn c222() {
{ use tidings::registry::AdvertiseError as Closed; match any::<&tidings::registry::AdvertiseError>() { Closed::Malformed { .. } | Closed::Variable { .. } | Closed::NoneFits { .. } | Closed::Ambiguous { .. } | Closed::Interfaces { .. } => {} } }
if let tidings::registry::AdvertiseError::Malformed(f0) = any::<&tidings::registry::AdvertiseError>() { of(f0).is::<String>(); }
if let tidings::registry::AdvertiseError::Variable { name, value } = any::<&tidings::registry::AdvertiseError>() { of(name).is::<String>(); of(value).is::<String>(); }
if let tidings::registry::AdvertiseError::NoneFits { candidates } = any::<&tidings::registry::AdvertiseError>() { of(candidates).is::<String>(); }
if let tidings::registry::AdvertiseError::Ambiguous { candidates } = any::<&tidings::registry::AdvertiseError>() { of(candidates).is::<String>(); }
if let tidings::registry::AdvertiseError::Interfaces(f0) = any::<&tidings::registry::AdvertiseError>() { of(f0).is::<String>(); }
}
fn c223() where tidings::registry::AdvertiseError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug, tidings::registry::DriverStartError: From<tidings::registry::AdvertiseError> {}
use tidings::registry::Agreement as _;
fn c224() {
let tidings::registry::Agreement { members: _, agreeing: _ } = any::<&tidings::registry::Agreement>();
of(&any::<&tidings::registry::Agreement>().members).is::<usize>();
of(&any::<&tidings::registry::Agreement>().agreeing).is::<usize>();
of(&<tidings::registry::Agreement>::share(any::<&tidings::registry::Agreement>())).is::<f64>();
}
fn c225() where tidings::registry::Agreement: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::BindError as _;
fn c226() {
{ use tidings::registry::BindError as Closed; match any::<&tidings::registry::BindError>() { Closed::InUse { .. } | Closed::NotAvailable { .. } | Closed::NoPermission { .. } | Closed::Other { .. } => {} } }
if let tidings::registry::BindError::InUse { addr } = any::<&tidings::registry::BindError>() { of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::BindError::NotAvailable { addr } = any::<&tidings::registry::BindError>() { of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::BindError::NoPermission { addr } = any::<&tidings::registry::BindError>() { of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::BindError::Other { addr, cause } = any::<&tidings::registry::BindError>() { of(addr).is::<std::net::SocketAddr>(); of(cause).is::<std::io::Error>(); }
}
fn c227() where tidings::registry::BindError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::DriverStartError: From<tidings::registry::BindError> {}
use tidings::registry::Builder as _;
fn c228() { of(any::<&tidings::registry::Builder>()).is::<tidings::Builder>(); }
use tidings::registry::CALL_IN_FLIGHT_MAX as _;
fn c229() { of(&tidings::registry::CALL_IN_FLIGHT_MAX).is::<std::time::Duration>(); }
use tidings::registry::CANARY_EVERY as _;
fn c230() { of(&tidings::registry::CANARY_EVERY).is::<std::time::Duration>(); }
use tidings::registry::CONFIRM_WAIT_MAX as _;
fn c231() { of(&tidings::registry::CONFIRM_WAIT_MAX).is::<std::time::Duration>(); }
use tidings::registry::ChangeTagsError as _;
fn c232() {
if let tidings::registry::ChangeTagsError::Invalid(f0) = any::<&tidings::registry::ChangeTagsError>() { of(f0).is::<tidings::TagError>(); }
if let tidings::registry::ChangeTagsError::Refused(f0) = any::<&tidings::registry::ChangeTagsError>() { of(f0).is::<tidings::registry::InputError>(); }
if let tidings::registry::ChangeTagsError::Stopped(f0) = any::<&tidings::registry::ChangeTagsError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c233() where tidings::registry::ChangeTagsError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + From<tidings::TagError> + std::fmt::Debug {}
use tidings::registry::ClusterKey as _;
fn c234() {
of(&<tidings::registry::ClusterKey>::generate()).is::<Result<tidings::registry::ClusterKey, tidings::registry::KeyError>>();
of(&<tidings::registry::ClusterKey>::new(any::<[u8; 32]>())).is::<tidings::registry::ClusterKey>();
of(&<tidings::registry::ClusterKey>::id(any::<&tidings::registry::ClusterKey>())).is::<tidings::registry::KeyId>();
of(&<tidings::registry::ClusterKey>::fingerprint(any::<&tidings::registry::ClusterKey>())).is::<u64>();
of(&<tidings::registry::ClusterKey>::secret_text(any::<&tidings::registry::ClusterKey>())).is::<_>();
}
fn c235() where tidings::registry::ClusterKey: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::registry::KeyError> {}
use tidings::registry::DRAIN_TIMED_OUT_TAG as _;
fn c236() { of(&tidings::registry::DRAIN_TIMED_OUT_TAG).is::<&str>(); }
use tidings::registry::DataDirError as _;
fn c237() {
{ use tidings::registry::DataDirError as Closed; match any::<&tidings::registry::DataDirError>() { Closed::InUse { .. } | Closed::Io { .. } | Closed::NewerFormat { .. } => {} } }
if let tidings::registry::DataDirError::InUse { path } = any::<&tidings::registry::DataDirError>() { of(path).is::<std::path::PathBuf>(); }
if let tidings::registry::DataDirError::Io { doing, path, error } = any::<&tidings::registry::DataDirError>() { of(doing).is::<&'static str>(); of(path).is::<std::path::PathBuf>(); of(error).is::<std::io::Error>(); }
if let tidings::registry::DataDirError::NewerFormat { path, found } = any::<&tidings::registry::DataDirError>() { of(path).is::<std::path::PathBuf>(); of(found).is::<u64>(); }
}
fn c238() where tidings::registry::DataDirError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::DeliveryResult as _;
fn c239() {
let tidings::registry::DeliveryResult { confirmed: _, unconfirmed: _ } = any::<&tidings::registry::DeliveryResult>();
of(&any::<&tidings::registry::DeliveryResult>().confirmed).is::<usize>();
of(&any::<&tidings::registry::DeliveryResult>().unconfirmed).is::<Vec<tidings::registry::UnconfirmedMember>>();
}
fn c240() where tidings::registry::DeliveryResult: Send + Sync + Clone + PartialEq + Eq + Default + std::hash::Hash + std::fmt::Debug {}
use tidings::registry::DetectorSettings as _;
fn c241() {
of(&any::<&tidings::registry::DetectorSettings>().probe_interval).is::<std::time::Duration>();
of(&any::<&tidings::registry::DetectorSettings>().probe_timeout).is::<std::time::Duration>();
of(&any::<&tidings::registry::DetectorSettings>().probe_attempts).is::<usize>();
of(&any::<&tidings::registry::DetectorSettings>().indirect_probes).is::<usize>();
of(&any::<&tidings::registry::DetectorSettings>().evict_after).is::<std::time::Duration>();
of(&any::<&tidings::registry::DetectorSettings>().partition_hold).is::<std::time::Duration>();
of(&any::<&tidings::registry::DetectorSettings>().process_pause).is::<std::time::Duration>();
of(&any::<&tidings::registry::DetectorSettings>().machine_pause).is::<std::time::Duration>();
}
fn c242() where tidings::registry::DetectorSettings: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::registry::DiagnosedStartError as _;
fn c243() {
of(&any::<&tidings::registry::DiagnosedStartError>().error).is::<tidings::registry::StartError>();
of(&any::<&tidings::registry::DiagnosedStartError>().diagnosis).is::<Option<String>>();
}
fn c244() where tidings::registry::DiagnosedStartError: Send + Sync + std::fmt::Display + std::error::Error + std::fmt::Debug {}
fn c245<E: Into<tidings::registry::StartError>>(x: tidings::registry::DiagnosedStartError) -> impl From<E> { x }
use tidings::registry::Diff as _;
fn c246() {
of(&any::<&tidings::registry::Diff>().added).is::<Vec<tidings::ServiceInstance>>();
of(&any::<&tidings::registry::Diff>().changed).is::<Vec<(tidings::ServiceInstance, tidings::ServiceInstance)>>();
of(&any::<&tidings::registry::Diff>().removed).is::<Vec<tidings::ServiceInstance>>();
of(&any::<&tidings::registry::Diff>().now).is::<std::sync::Arc<tidings::Service>>();
of(&<tidings::registry::Diff>::is_empty(any::<&tidings::registry::Diff>())).is::<bool>();
}
fn c247() where tidings::registry::Diff: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::Drained as _;
fn c248() {
of(&any::<&tidings::registry::Drained>().confirmed).is::<usize>();
of(&any::<&tidings::registry::Drained>().unconfirmed).is::<Vec<tidings::registry::UnconfirmedMember>>();
of(&any::<&tidings::registry::Drained>().confirmed_after).is::<std::time::Duration>();
of(&any::<&tidings::registry::Drained>().calls_left).is::<u64>();
of(&any::<&tidings::registry::Drained>().tasks_left).is::<u64>();
of(&any::<&tidings::registry::Drained>().took).is::<std::time::Duration>();
of(&<tidings::registry::Drained>::is_clean(any::<&tidings::registry::Drained>())).is::<bool>();
}
fn c249() where tidings::registry::Drained: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::DrainedInstance as _;
fn c250() {
of(&any::<&tidings::registry::DrainedInstance>().members).is::<usize>();
of(&any::<&tidings::registry::DrainedInstance>().confirmed).is::<usize>();
of(&any::<&tidings::registry::DrainedInstance>().took).is::<std::time::Duration>();
}
fn c251() where tidings::registry::DrainedInstance: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Draining as _;
fn c252() { let tidings::registry::Draining {  } = any::<&tidings::registry::Draining>(); }
fn c253() where tidings::registry::Draining: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::DriverStartError as _;
fn c254() {
{ use tidings::registry::DriverStartError as Closed; match any::<&tidings::registry::DriverStartError>() { Closed::Thread { .. } | Closed::Random { .. } | Closed::Bind { .. } | Closed::Advertise { .. } | Closed::DataDir { .. } | Closed::Trust { .. } | Closed::Streams { .. } | Closed::Record { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::DriverStartError::Thread(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<std::io::Error>(); }
if let tidings::registry::DriverStartError::Random = any::<&tidings::registry::DriverStartError>() { }
if let tidings::registry::DriverStartError::Bind(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<tidings::registry::BindError>(); }
if let tidings::registry::DriverStartError::Advertise(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<tidings::registry::AdvertiseError>(); }
if let tidings::registry::DriverStartError::DataDir(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<tidings::registry::DataDirError>(); }
if let tidings::registry::DriverStartError::Trust(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<_>(); }
if let tidings::registry::DriverStartError::Streams(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<_>(); }
if let tidings::registry::DriverStartError::Record(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<_>(); }
if let tidings::registry::DriverStartError::Stopped(f0) = any::<&tidings::registry::DriverStartError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c255() where tidings::registry::DriverStartError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::BindError> + From<tidings::registry::AdvertiseError> + From<tidings::registry::DataDirError> + From<tidings::identity::IdentityError>, tidings::registry::StartError: From<tidings::registry::DriverStartError> {}
use tidings::registry::DriverStats as _;
fn c256() {
of(&any::<&tidings::registry::DriverStats>().turns).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().stalls).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().stall_longest_ms).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().sends_failed).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().sends_rationed).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().requests_refused).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().inbound_refused).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().keyrings_refused).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().saved_view_left_out).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().state_unwritten).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().state_hanging).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().state_entries_lost).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().task_panics).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().neighbours).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().neighbours_connected).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().neighbours_refused).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().kept_message_bytes).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().slow_subscribers).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().values).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().runtime_stalled).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().runtime_stalls).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().runtime_recoveries).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().checks_passed).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().checks_failed).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().checks_failing).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().operator_requests_answered).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().operator_requests_unanswered).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().operator_questions_to_lost_members).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().operator_requests_served).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().operator_requests_refused).is::<u64>();
}
fn c257() where tidings::registry::DriverStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::EnvError as _;
fn c258() {
of(&any::<&tidings::registry::EnvError>().variable).is::<&'static str>();
of(&any::<&tidings::registry::EnvError>().problem).is::<String>();
}
fn c259() where tidings::registry::EnvError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::EventStream as _;
async fn c260() {
of(&send(<tidings::registry::EventStream>::next(any::<&mut tidings::registry::EventStream>())).await).is::<Option<Result<tidings::Event, tidings::registry::Lagged>>>();
of(&<tidings::registry::EventStream>::try_next(any::<&mut tidings::registry::EventStream>())).is::<Option<Result<tidings::Event, tidings::registry::Lagged>>>();
}
fn c261() where tidings::registry::EventStream: Send + Sync + tidings::blocking::AsyncSource<Item = Result<tidings::Event, tidings::registry::Lagged>> + std::fmt::Debug {}
use tidings::registry::Explanation as _;
fn c262() {
of(&any::<&tidings::registry::Explanation>().member).is::<std::sync::Arc<tidings::Member>>();
of(&any::<&tidings::registry::Explanation>().standing).is::<_>();
of(&any::<&tidings::registry::Explanation>().published_by).is::<String>();
of(&any::<&tidings::registry::Explanation>().rtt).is::<Option<tidings::registry::Rtt>>();
of(&any::<&tidings::registry::Explanation>().stall_figure).is::<std::time::Duration>();
of(&any::<&tidings::registry::Explanation>().allowed_pause).is::<std::time::Duration>();
of(&any::<&tidings::registry::Explanation>().reason).is::<Option<String>>();
of(&any::<&tidings::registry::Explanation>().fault).is::<Option<tidings::registry::MemberFault>>();
of(&any::<&tidings::registry::Explanation>().story).is::<tidings::registry::Story>();
of(&any::<&tidings::registry::Explanation>().told_by).is::<String>();
of(&any::<&tidings::registry::Explanation>().missing).is::<Option<tidings::registry::MissingStory>>();
}
fn c263() where tidings::registry::Explanation: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::Fatal as _;
fn c264() {
{ use tidings::registry::Fatal as Closed; match any::<&tidings::registry::Fatal>() { Closed::DuplicateName { .. } => {} } }
if let tidings::registry::Fatal::DuplicateName { name, id, addr } = any::<&tidings::registry::Fatal>() { of(name).is::<std::sync::Arc<str>>(); of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); }
}
fn c265() where tidings::registry::Fatal: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::ForgetError as _;
fn c266() {
{ use tidings::registry::ForgetError as Closed; match any::<&tidings::registry::ForgetError>() { Closed::Refused { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::ForgetError::Refused(f0) = any::<&tidings::registry::ForgetError>() { of(f0).is::<tidings::registry::InputError>(); }
if let tidings::registry::ForgetError::Stopped(f0) = any::<&tidings::registry::ForgetError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c267() where tidings::registry::ForgetError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::ForgetRefusal as _;
fn c268() {
{ use tidings::registry::ForgetRefusal as Closed; match any::<&tidings::registry::ForgetRefusal>() { Closed::Unknown { .. } | Closed::ThisMember { .. } | Closed::CutOff { .. } | Closed::Reachable { .. } | Closed::SentMessage { .. } | Closed::Gone { .. } | Closed::ReachedBy { .. } | Closed::Undecided { .. } | Closed::TooMany { .. } => {} } }
if let tidings::registry::ForgetRefusal::Unknown { id } = any::<&tidings::registry::ForgetRefusal>() { of(id).is::<tidings::NodeId>(); }
if let tidings::registry::ForgetRefusal::ThisMember = any::<&tidings::registry::ForgetRefusal>() { }
if let tidings::registry::ForgetRefusal::CutOff = any::<&tidings::registry::ForgetRefusal>() { }
if let tidings::registry::ForgetRefusal::Reachable { state } = any::<&tidings::registry::ForgetRefusal>() { of(state).is::<tidings::MemberState>(); }
if let tidings::registry::ForgetRefusal::SentMessage { ago } = any::<&tidings::registry::ForgetRefusal>() { of(ago).is::<std::time::Duration>(); }
if let tidings::registry::ForgetRefusal::Gone { state } = any::<&tidings::registry::ForgetRefusal>() { of(state).is::<tidings::MemberState>(); }
if let tidings::registry::ForgetRefusal::ReachedBy { by } = any::<&tidings::registry::ForgetRefusal>() { of(by).is::<tidings::NodeId>(); }
if let tidings::registry::ForgetRefusal::Undecided = any::<&tidings::registry::ForgetRefusal>() { }
if let tidings::registry::ForgetRefusal::TooMany { limit } = any::<&tidings::registry::ForgetRefusal>() { of(limit).is::<usize>(); }
}
fn c269() where tidings::registry::ForgetRefusal: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::Gate as _;
fn c270() {
of(&<tidings::registry::Gate>::new()).is::<tidings::registry::Gate>();
of(&<tidings::registry::Gate>::call(any::<&tidings::registry::Gate>())).is::<Result<tidings::registry::Pass, tidings::registry::Draining>>();
of(&<tidings::registry::Gate>::task(any::<&tidings::registry::Gate>())).is::<Result<tidings::registry::Pass, tidings::registry::Draining>>();
of(&<tidings::registry::Gate>::close(any::<&tidings::registry::Gate>())).is::<()>();
of(&<tidings::registry::Gate>::is_closed(any::<&tidings::registry::Gate>())).is::<bool>();
of(&<tidings::registry::Gate>::calls(any::<&tidings::registry::Gate>())).is::<u64>();
of(&<tidings::registry::Gate>::tasks(any::<&tidings::registry::Gate>())).is::<u64>();
of(&<tidings::registry::Gate>::refused(any::<&tidings::registry::Gate>())).is::<u64>();
{ fn takes<'r>(_: impl Future<Output = ()> + Send) {} takes(<tidings::registry::Gate>::closed(any::<&tidings::registry::Gate>())); }
{ fn takes<'r>(_: impl Future<Output = ()> + Send) {} takes(<tidings::registry::Gate>::idle(any::<&tidings::registry::Gate>())); }
}
fn c271() where tidings::registry::Gate: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings::registry::HealthCheck as _;
fn c272() { of(any::<&tidings::registry::HealthCheck>()).is::<tidings::HealthCheck>(); }
use tidings::registry::HealthCheckError as _;
fn c273() {
if let tidings::registry::HealthCheckError::TooShort { what, span } = any::<&tidings::registry::HealthCheckError>() { of(what).is::<&'static str>(); of(span).is::<std::time::Duration>(); }
if let tidings::registry::HealthCheckError::Stopped(f0) = any::<&tidings::registry::HealthCheckError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c274() where tidings::registry::HealthCheckError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::HealthStats as _;
fn c275() {
of(&any::<&tidings::registry::HealthStats>().score).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().overloaded).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().answered_permille).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().cut_off).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().partition_suspected).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().rtt_us_p50).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().rtt_us_p99).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().stall_figure_ms).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().allowed_pause_ms).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().estimated_detect_ms_p50).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().estimated_detect_ms_p99).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().estimated_detect_ms_worst).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().estimated_idle_packets_per_min).is::<u64>();
of(&any::<&tidings::registry::HealthStats>().estimated_idle_bytes_per_s).is::<u64>();
}
fn c276() where tidings::registry::HealthStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::ImporterStatus as _;
fn c277() {
of(&any::<&tidings::registry::ImporterStatus>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::ImporterStatus>().is_live).is::<bool>();
of(&any::<&tidings::registry::ImporterStatus>().problem).is::<std::sync::Arc<str>>();
}
fn c278() where tidings::registry::ImporterStatus: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::InputError as _;
fn c279() {
{ use tidings::registry::InputError as Closed; match any::<&tidings::registry::InputError>() { Closed::Malformed { .. } | Closed::NotAccepted { .. } | Closed::RecordTooLarge { .. } | Closed::TooManyRecords { .. } | Closed::TooManyChanges { .. } | Closed::UnknownInstance { .. } | Closed::NotForgotten { .. } | Closed::Draining { .. } | Closed::HasLeft { .. } | Closed::Bug { .. } => {} } }
if let tidings::registry::InputError::Malformed(f0) = any::<&tidings::registry::InputError>() { of(f0).is::<&'static str>(); }
if let tidings::registry::InputError::NotAccepted(f0) = any::<&tidings::registry::InputError>() { of(f0).is::<&'static str>(); }
if let tidings::registry::InputError::RecordTooLarge { bytes, limit } = any::<&tidings::registry::InputError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::registry::InputError::TooManyRecords { count, limit } = any::<&tidings::registry::InputError>() { of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::registry::InputError::TooManyChanges { limit } = any::<&tidings::registry::InputError>() { of(limit).is::<u32>(); }
if let tidings::registry::InputError::UnknownInstance(f0) = any::<&tidings::registry::InputError>() { of(f0).is::<tidings::Key>(); }
if let tidings::registry::InputError::NotForgotten(f0) = any::<&tidings::registry::InputError>() { of(f0).is::<tidings::registry::ForgetRefusal>(); }
if let tidings::registry::InputError::Draining = any::<&tidings::registry::InputError>() { }
if let tidings::registry::InputError::HasLeft = any::<&tidings::registry::InputError>() { }
if let tidings::registry::InputError::Bug(f0) = any::<&tidings::registry::InputError>() { of(f0).is::<&'static str>(); }
}
fn c280() where tidings::registry::InputError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::Instances as _;
fn c281<'s>() {
of(&<tidings::registry::Instances<'s>>::len(any::<tidings::registry::Instances<'s>>())).is::<usize>();
of(&<tidings::registry::Instances<'s>>::is_empty(any::<tidings::registry::Instances<'s>>())).is::<bool>();
of(&<tidings::registry::Instances<'s>>::iter(any::<tidings::registry::Instances<'s>>())).is::<std::iter::Chain<_, _>>();
of(&<tidings::registry::Instances<'s>>::first(any::<tidings::registry::Instances<'s>>())).is::<Option<&'s tidings::ServiceInstance>>();
}
fn c282<'s>(x: tidings::registry::Instances<'s>) -> impl Send { x }
fn c283<'s>(x: tidings::registry::Instances<'s>) -> impl Sync { x }
fn c284<'s>(x: tidings::registry::Instances<'s>) -> impl Clone { x }
fn c285<'s>(x: tidings::registry::Instances<'s>) -> impl Copy { x }
fn c286<'s>(x: tidings::registry::Instances<'s>) -> impl std::fmt::Debug { x }
fn c287<'s>(x: tidings::registry::Instances<'s>) -> impl IntoIterator<Item = &'s tidings::ServiceInstance, IntoIter = std::iter::Chain<std::iter::FlatMap<std::slice::Iter<'s, std::sync::Arc<Vec<tidings::ServiceInstance>>>, std::slice::Iter<'s, tidings::ServiceInstance>, fn(&'s std::sync::Arc<Vec<tidings::ServiceInstance>>) -> std::slice::Iter<'s, tidings::ServiceInstance>>, std::iter::FlatMap<std::slice::Iter<'s, std::sync::Arc<Vec<tidings::ServiceInstance>>>, std::slice::Iter<'s, tidings::ServiceInstance>, fn(&'s std::sync::Arc<Vec<tidings::ServiceInstance>>) -> std::slice::Iter<'s, tidings::ServiceInstance>>>> { x }
fn c288(x: tidings::registry::Instances<'_>) -> impl std::ops::Index<usize, Output = tidings::ServiceInstance> { x }
use tidings::registry::IntoEndpoint as _;
fn c289<X: tidings::registry::IntoEndpoint>() { of(&<X as tidings::registry::IntoEndpoint>::into_endpoint(any::<X>())).is::<Result<tidings::Endpoint, tidings::InstanceError>>(); }
fn c290() { { struct Own<T>(T); impl<X> tidings::registry::IntoEndpoint for Own<(X,)> { fn into_endpoint(_: Self) -> Result<tidings::Endpoint, tidings::InstanceError> { any() } } } }
use tidings::registry::JOIN_MAX as _;
fn c291() { of(&tidings::registry::JOIN_MAX).is::<usize>(); }
use tidings::registry::JOIN_WAIT as _;
fn c292() { of(&tidings::registry::JOIN_WAIT).is::<std::time::Duration>(); }
use tidings::registry::JoinPolicy as _;
fn c293() { of(any::<&tidings::registry::JoinPolicy>()).is::<tidings::JoinPolicy>(); }
use tidings::registry::KeepReason as _;
fn c294() {
{ use tidings::registry::KeepReason as Closed; match any::<&tidings::registry::KeepReason>() { Closed::MassDrop { .. } | Closed::Isolated { .. } | Closed::Saved { .. } => {} } }
if let tidings::registry::KeepReason::MassDrop = any::<&tidings::registry::KeepReason>() { }
if let tidings::registry::KeepReason::Isolated = any::<&tidings::registry::KeepReason>() { }
if let tidings::registry::KeepReason::Saved = any::<&tidings::registry::KeepReason>() { }
of(&<tidings::registry::KeepReason>::as_str(any::<tidings::registry::KeepReason>())).is::<&'static str>();
}
fn c295() where tidings::registry::KeepReason: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::KeyConfirmationError as _;
fn c296() {
if let tidings::registry::KeyConfirmationError::Keys(f0) = any::<&tidings::registry::KeyConfirmationError>() { of(f0).is::<tidings::registry::KeysError>(); }
if let tidings::registry::KeyConfirmationError::Unconfirmed { needed, members, .. } = any::<&tidings::registry::KeyConfirmationError>() { of(needed).is::<tidings::registry::KeyId>(); of(members).is::<Vec<std::sync::Arc<str>>>(); }
}
fn c297() where tidings::registry::KeyConfirmationError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + From<tidings::registry::KeysError> + std::fmt::Debug {}
use tidings::registry::KeyError as _;
fn c298() {
{ use tidings::registry::KeyError as Closed; match any::<&tidings::registry::KeyError>() { Closed::Random { .. } | Closed::Prefix { .. } | Closed::Length { .. } | Closed::Characters { .. } | Closed::Checksum { .. } => {} } }
if let tidings::registry::KeyError::Random = any::<&tidings::registry::KeyError>() { }
if let tidings::registry::KeyError::Prefix = any::<&tidings::registry::KeyError>() { }
if let tidings::registry::KeyError::Length { found } = any::<&tidings::registry::KeyError>() { of(found).is::<usize>(); }
if let tidings::registry::KeyError::Characters = any::<&tidings::registry::KeyError>() { }
if let tidings::registry::KeyError::Checksum = any::<&tidings::registry::KeyError>() { }
}
fn c299() where tidings::registry::KeyError: Send + Sync + Clone + Copy + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::KeyId as _;
fn c300() { of(any::<&tidings::registry::KeyId>()).is::<u8>(); }
use tidings::registry::KeyInfo as _;
fn c301() {
let tidings::registry::KeyInfo { id: _, fingerprint: _, is_in_use: _ } = any::<&tidings::registry::KeyInfo>();
of(&any::<&tidings::registry::KeyInfo>().id).is::<tidings::registry::KeyId>();
of(&any::<&tidings::registry::KeyInfo>().fingerprint).is::<u64>();
of(&any::<&tidings::registry::KeyInfo>().is_in_use).is::<bool>();
}
fn c302() where tidings::registry::KeyInfo: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug + std::fmt::Display {}
use tidings::registry::Keyring as _;
fn c303() {
of(&<tidings::registry::Keyring>::new(any::<tidings::registry::ClusterKey>())).is::<Result<tidings::registry::Keyring, tidings::registry::KeyringError>>();
of(&<tidings::registry::Keyring>::add(any::<&mut tidings::registry::Keyring>(), any::<tidings::registry::ClusterKey>())).is::<Result<(), tidings::registry::KeyringError>>();
of(&<tidings::registry::Keyring>::use_key(any::<&mut tidings::registry::Keyring>(), any::<tidings::registry::KeyId>())).is::<Result<(), tidings::registry::KeyringError>>();
of(&<tidings::registry::Keyring>::remove(any::<&mut tidings::registry::Keyring>(), any::<tidings::registry::KeyId>())).is::<Result<(), tidings::registry::KeyringError>>();
of(&<tidings::registry::Keyring>::in_use(any::<&tidings::registry::Keyring>())).is::<&tidings::registry::ClusterKey>();
of(&<tidings::registry::Keyring>::find(any::<&tidings::registry::Keyring>(), any::<tidings::registry::KeyId>())).is::<Option<&tidings::registry::ClusterKey>>();
of(&<tidings::registry::Keyring>::keys(any::<&tidings::registry::Keyring>())).is::<&[tidings::registry::ClusterKey]>();
of(&<tidings::registry::Keyring>::list(any::<&tidings::registry::Keyring>())).is::<Vec<tidings::registry::KeyInfo>>();
of(&<tidings::registry::Keyring>::revision(any::<&tidings::registry::Keyring>())).is::<u64>();
}
fn c304(a0: impl IntoIterator<Item = tidings::registry::ClusterKey>) { of(&<tidings::registry::Keyring>::restore(like(&a0), any::<tidings::registry::KeyId>(), any::<u64>())).is::<Result<tidings::registry::Keyring, tidings::registry::KeyringError>>(); }
fn c305() where tidings::registry::Keyring: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::KeyringError as _;
fn c306() {
{ use tidings::registry::KeyringError as Closed; match any::<&tidings::registry::KeyringError>() { Closed::Unknown { .. } | Closed::InUse { .. } | Closed::SameId { .. } | Closed::TooMany { .. } | Closed::Public { .. } => {} } }
if let tidings::registry::KeyringError::Unknown { id } = any::<&tidings::registry::KeyringError>() { of(id).is::<tidings::registry::KeyId>(); }
if let tidings::registry::KeyringError::InUse { id } = any::<&tidings::registry::KeyringError>() { of(id).is::<tidings::registry::KeyId>(); }
if let tidings::registry::KeyringError::SameId { id } = any::<&tidings::registry::KeyringError>() { of(id).is::<tidings::registry::KeyId>(); }
if let tidings::registry::KeyringError::TooMany { limit } = any::<&tidings::registry::KeyringError>() { of(limit).is::<usize>(); }
if let tidings::registry::KeyringError::Public = any::<&tidings::registry::KeyringError>() { }
}
fn c307() where tidings::registry::KeyringError: Send + Sync + Clone + Copy + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug, tidings::registry::StartError: From<tidings::registry::KeyringError>, tidings::registry::KeysError: From<tidings::registry::KeyringError> {}
use tidings::registry::KeysError as _;
fn c308() {
{ use tidings::registry::KeysError as Closed; match any::<&tidings::registry::KeysError>() { Closed::NoKey { .. } | Closed::NotProven { .. } | Closed::Ring { .. } | Closed::Tls { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::KeysError::NoKey = any::<&tidings::registry::KeysError>() { }
if let tidings::registry::KeysError::NotProven = any::<&tidings::registry::KeysError>() { }
if let tidings::registry::KeysError::Ring(f0) = any::<&tidings::registry::KeysError>() { of(f0).is::<tidings::registry::KeyringError>(); }
if let tidings::registry::KeysError::Tls(f0) = any::<&tidings::registry::KeysError>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::registry::KeysError::Stopped(f0) = any::<&tidings::registry::KeysError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c309() where tidings::registry::KeysError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + From<tidings::registry::KeyringError> + std::fmt::Debug, tidings::registry::KeyConfirmationError: From<tidings::registry::KeysError> {}
use tidings::registry::KeysStatus as _;
fn c310() {
let tidings::registry::KeysStatus { ours: _, members: _ } = any::<&tidings::registry::KeysStatus>();
of(&any::<&tidings::registry::KeysStatus>().ours).is::<Vec<tidings::registry::KeyInfo>>();
of(&any::<&tidings::registry::KeysStatus>().members).is::<Vec<tidings::registry::MemberKeys>>();
{ fn takes<'r>(_: impl Iterator<Item = &'r tidings::registry::MemberKeys>) {} takes(<tidings::registry::KeysStatus>::lacking(any::<&tidings::registry::KeysStatus>(), any::<tidings::registry::KeyId>())); }
}
fn c311() where tidings::registry::KeysStatus: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Lagged as _;
fn c312() {
let tidings::registry::Lagged { 0: _ } = any::<&tidings::registry::Lagged>();
of(&any::<&tidings::registry::Lagged>().0).is::<u64>();
}
fn c313() where tidings::registry::Lagged: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::LeaveError as _;
fn c314() {
let tidings::registry::LeaveError { reason: _ } = any::<&tidings::registry::LeaveError>();
of(&any::<&tidings::registry::LeaveError>().reason).is::<tidings::registry::StopReason>();
}
fn c315() where tidings::registry::LeaveError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::LookupError as _;
fn c316() { of(any::<&tidings::registry::LookupError>()).is::<tidings::LookupError>(); }
use tidings::registry::LookupRegion as _;
fn c317() {
if let tidings::registry::LookupRegion::Home = any::<&tidings::registry::LookupRegion>() { }
if let tidings::registry::LookupRegion::Named(f0) = any::<&tidings::registry::LookupRegion>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::registry::LookupRegion::Failover = any::<&tidings::registry::LookupRegion>() { }
}
fn c318() where tidings::registry::LookupRegion: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + Default + std::fmt::Debug {}
use tidings::registry::LookupScope as _;
fn c319() {
of(&<tidings::registry::LookupScope>::ANY).is::<&'static str>();
of(&<tidings::registry::LookupScope>::new()).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::all()).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::of(any::<Option<&str>>(), any::<Option<&str>>())).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::or(any::<tidings::registry::LookupScope>(), any::<&tidings::registry::LookupScope>())).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::region(any::<tidings::registry::LookupScope>(), any::<&str>())).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::failover(any::<tidings::registry::LookupScope>())).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::in_region(any::<tidings::registry::LookupScope>(), any::<tidings::registry::LookupRegion>())).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::lookup_region(any::<&tidings::registry::LookupScope>())).is::<&tidings::registry::LookupRegion>();
of(&<tidings::registry::LookupScope>::whole_region(any::<&tidings::registry::LookupScope>())).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::takes(any::<&tidings::registry::LookupScope>(), any::<Option<&str>>(), any::<Option<&str>>())).is::<bool>();
of(&<tidings::registry::LookupScope>::takes_instance(any::<&tidings::registry::LookupScope>(), any::<&tidings::Instance>())).is::<bool>();
of(&<tidings::registry::LookupScope>::takes_in_any_case(any::<&tidings::registry::LookupScope>(), any::<&tidings::Instance>())).is::<bool>();
of(&<tidings::registry::LookupScope>::takes_namespace(any::<&tidings::registry::LookupScope>(), any::<Option<&str>>())).is::<bool>();
of(&<tidings::registry::LookupScope>::takes_group(any::<&tidings::registry::LookupScope>(), any::<Option<&str>>())).is::<bool>();
}
fn c320(a1: impl Into<std::sync::Arc<str>>) {
of(&<tidings::registry::LookupScope>::namespace(any::<tidings::registry::LookupScope>(), like(&a1))).is::<tidings::registry::LookupScope>();
of(&<tidings::registry::LookupScope>::group(any::<tidings::registry::LookupScope>(), like(&a1))).is::<tidings::registry::LookupScope>();
}
fn c321() where tidings::registry::LookupScope: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + Default + std::fmt::Debug {}
use tidings::registry::LoopProbe as _;
fn c322() { of(&<tidings::registry::LoopProbe>::answer(any::<tidings::registry::LoopProbe>())).is::<()>(); }
fn c323() where tidings::registry::LoopProbe: Send + Sync + std::fmt::Debug {}
use tidings::registry::MEMBER_NAME as _;
fn c324() { of(&tidings::registry::MEMBER_NAME).is::<&str>(); }
use tidings::registry::MemberFault as _;
fn c325() {
if let tidings::registry::MemberFault::Paused = any::<&tidings::registry::MemberFault>() { }
if let tidings::registry::MemberFault::Silent = any::<&tidings::registry::MemberFault>() { }
if let tidings::registry::MemberFault::Ended = any::<&tidings::registry::MemberFault>() { }
if let tidings::registry::MemberFault::Lossy = any::<&tidings::registry::MemberFault>() { }
if let tidings::registry::MemberFault::Removed = any::<&tidings::registry::MemberFault>() { }
of(&<tidings::registry::MemberFault>::as_str(any::<tidings::registry::MemberFault>())).is::<&'static str>();
}
fn c326() where tidings::registry::MemberFault: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::MemberKeys as _;
fn c327() {
let tidings::registry::MemberKeys { id: _, name: _, addr: _, keys: _ } = any::<&tidings::registry::MemberKeys>();
of(&any::<&tidings::registry::MemberKeys>().id).is::<tidings::NodeId>();
of(&any::<&tidings::registry::MemberKeys>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::MemberKeys>().addr).is::<std::net::SocketAddr>();
of(&any::<&tidings::registry::MemberKeys>().keys).is::<Result<Vec<tidings::registry::KeyInfo>, _>>();
}
fn c328() where tidings::registry::MemberKeys: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Members as _;
fn c329() {
of(any::<&tidings::registry::Members>()).is::<_>();
of(&<tidings::registry::Members>::len(any::<&tidings::registry::Members>())).is::<usize>();
of(&<tidings::registry::Members>::is_empty(any::<&tidings::registry::Members>())).is::<bool>();
of(&<tidings::registry::Members>::iter(any::<&tidings::registry::Members>())).is::<_>();
of(&<tidings::registry::Members>::first(any::<&tidings::registry::Members>())).is::<Option<&std::sync::Arc<tidings::Member>>>();
of(&<tidings::registry::Members>::get(any::<&tidings::registry::Members>(), any::<usize>())).is::<Option<&std::sync::Arc<tidings::Member>>>();
}
fn c330(x: tidings::registry::Members) -> impl Send where std::sync::Arc<tidings::Member>: Sync + Send { x }
fn c331(x: tidings::registry::Members) -> impl Sync where std::sync::Arc<tidings::Member>: Sync + Send { x }
fn c332() where tidings::registry::Members: Clone + std::fmt::Debug + Default + std::ops::Index<usize, Output = std::sync::Arc<tidings::Member>> {}
fn c333<'a>(x: &'a tidings::registry::Members) -> impl IntoIterator<Item = &'a std::sync::Arc<tidings::Member>, IntoIter = std::iter::FlatMap<std::slice::Iter<'a, std::sync::Arc<Vec<std::sync::Arc<tidings::Member>>>>, std::slice::Iter<'a, std::sync::Arc<tidings::Member>>, fn(&'a std::sync::Arc<Vec<std::sync::Arc<tidings::Member>>>) -> std::slice::Iter<'a, std::sync::Arc<tidings::Member>>>> { x }
use tidings::registry::MissingServices as _;
fn c334() {
let tidings::registry::MissingServices { services: _ } = any::<&tidings::registry::MissingServices>();
of(&any::<&tidings::registry::MissingServices>().services).is::<Vec<(String, tidings::LookupError)>>();
}
fn c335() where tidings::registry::MissingServices: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::MissingStory as _;
fn c336() {
if let tidings::registry::MissingStory::Gone(f0) = any::<&tidings::registry::MissingStory>() { of(f0).is::<String>(); }
if let tidings::registry::MissingStory::NoAnswer(f0) = any::<&tidings::registry::MissingStory>() { of(f0).is::<String>(); }
if let tidings::registry::MissingStory::Unknown(f0) = any::<&tidings::registry::MissingStory>() { of(f0).is::<String>(); }
}
fn c337() where tidings::registry::MissingStory: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::OPEN_CALLS_WAIT_MAX as _;
fn c338() { of(&tidings::registry::OPEN_CALLS_WAIT_MAX).is::<std::time::Duration>(); }
use tidings::registry::Origin as _;
fn c339() {
of(&any::<&tidings::registry::Origin>().source).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::Origin>().kind).is::<tidings::registry::SourceKind>();
of(&any::<&tidings::registry::Origin>().node).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::Origin>().stale_since).is::<Option<u64>>();
}
fn c340() where tidings::registry::Origin: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + serde::Serialize {}
fn c341<'de>(x: tidings::registry::Origin) -> impl serde::Deserialize<'de> { x }
use tidings::registry::PROGRAM_ENDED_TAG as _;
fn c342() { of(&tidings::registry::PROGRAM_ENDED_TAG).is::<&str>(); }
use tidings::registry::Partition as _;
fn c343() {
of(&any::<&tidings::registry::Partition>().unreachable).is::<usize>();
of(&any::<&tidings::registry::Partition>().reachable).is::<usize>();
of(&any::<&tidings::registry::Partition>().unreachable_names).is::<Vec<std::sync::Arc<str>>>();
of(&any::<&tidings::registry::Partition>().reachable_names).is::<Vec<std::sync::Arc<str>>>();
of(&any::<&tidings::registry::Partition>().zones).is::<std::collections::BTreeMap<std::sync::Arc<str>, (usize, usize)>>();
}
fn c344() where tidings::registry::Partition: Send + Sync + Clone + PartialEq + Eq + Default + std::hash::Hash + std::fmt::Debug + std::fmt::Display {}
use tidings::registry::Pass as _;
fn c345() where tidings::registry::Pass: Send + Sync + std::fmt::Debug {}
use tidings::registry::PemFiles as _;
fn c346() {
let tidings::registry::PemFiles { authority: _, certificate: _, key: _ } = any::<&tidings::registry::PemFiles>();
of(&any::<&tidings::registry::PemFiles>().authority).is::<std::path::PathBuf>();
of(&any::<&tidings::registry::PemFiles>().certificate).is::<std::path::PathBuf>();
of(&any::<&tidings::registry::PemFiles>().key).is::<std::path::PathBuf>();
}
fn c347() where tidings::registry::PemFiles: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Plaintext as _;
fn c348() {
{ use tidings::registry::Plaintext as Closed; match any::<&tidings::registry::Plaintext>() { Closed::Refuse { .. } | Closed::Accept { .. } | Closed::AcceptAndSend { .. } => {} } }
if let tidings::registry::Plaintext::Refuse = any::<&tidings::registry::Plaintext>() { }
if let tidings::registry::Plaintext::Accept = any::<&tidings::registry::Plaintext>() { }
if let tidings::registry::Plaintext::AcceptAndSend = any::<&tidings::registry::Plaintext>() { }
}
fn c349() where tidings::registry::Plaintext: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Profile as _;
fn c350() { of(any::<&tidings::registry::Profile>()).is::<tidings::Profile>(); }
use tidings::registry::RECORDING_BYTES_MAX as _;
fn c351() { of(&tidings::registry::RECORDING_BYTES_MAX).is::<u64>(); }
use tidings::registry::RecordPlan as _;
fn c352() {
let tidings::registry::RecordPlan { path: _, bytes_max: _ } = any::<&tidings::registry::RecordPlan>();
of(&any::<&tidings::registry::RecordPlan>().path).is::<std::path::PathBuf>();
of(&any::<&tidings::registry::RecordPlan>().bytes_max).is::<u64>();
}
fn c353() where tidings::registry::RecordPlan: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::RegisterError as _;
fn c354() {
{ use tidings::registry::RegisterError as Closed; match any::<&tidings::registry::RegisterError>() { Closed::Invalid { .. } | Closed::IdInUse { .. } | Closed::Refused { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::RegisterError::Invalid(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::InstanceError>(); }
if let tidings::registry::RegisterError::IdInUse { id } = any::<&tidings::registry::RegisterError>() { of(id).is::<tidings::Key>(); }
if let tidings::registry::RegisterError::Refused(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::registry::InputError>(); }
if let tidings::registry::RegisterError::Stopped(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c355() where tidings::registry::RegisterError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::Registration as _;
fn c356() { of(any::<&tidings::registry::Registration>()).is::<tidings::Registration>(); }
use tidings::registry::Registry as _;
fn c357() { of(any::<&tidings::registry::Registry>()).is::<tidings::Registry>(); }
use tidings::registry::Rtt as _;
fn c358() {
let tidings::registry::Rtt { smoothed: _, deviation: _ } = any::<&tidings::registry::Rtt>();
of(&any::<&tidings::registry::Rtt>().smoothed).is::<std::time::Duration>();
of(&any::<&tidings::registry::Rtt>().deviation).is::<std::time::Duration>();
of(&<tidings::registry::Rtt>::from_sample(any::<std::time::Duration>())).is::<tidings::registry::Rtt>();
of(&<tidings::registry::Rtt>::note(any::<&mut tidings::registry::Rtt>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings::registry::Rtt>::timeout(any::<&tidings::registry::Rtt>(), any::<std::time::Duration>())).is::<std::time::Duration>();
}
fn c359() where tidings::registry::Rtt: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::STALLED_META as _;
fn c360() { of(&tidings::registry::STALLED_META).is::<&str>(); }
use tidings::registry::SavedView as _;
fn c361() {
of(&<tidings::registry::SavedView>::read(any::<&std::path::Path>(), any::<u64>())).is::<Result<Option<tidings::registry::SavedView>, tidings::registry::DataDirError>>();
of(&<tidings::registry::SavedView>::reader(any::<&tidings::registry::SavedView>())).is::<tidings::registry::ViewReader>();
of(&<tidings::registry::SavedView>::saved_at(any::<&tidings::registry::SavedView>())).is::<u64>();
of(&<tidings::registry::SavedView>::len(any::<&tidings::registry::SavedView>())).is::<usize>();
of(&<tidings::registry::SavedView>::is_empty(any::<&tidings::registry::SavedView>())).is::<bool>();
}
fn c362() where tidings::registry::SavedView: Send + Sync + tidings::select::discovery::Discovery + Clone + std::fmt::Debug {}
use tidings::registry::SealStats as _;
fn c363() {
of(&any::<&tidings::registry::SealStats>().sealed).is::<u64>();
of(&any::<&tidings::registry::SealStats>().sent_clear).is::<u64>();
of(&any::<&tidings::registry::SealStats>().not_sealed).is::<u64>();
of(&any::<&tidings::registry::SealStats>().opened).is::<u64>();
of(&any::<&tidings::registry::SealStats>().opened_other_key).is::<u64>();
of(&any::<&tidings::registry::SealStats>().opened_clear).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refused_clear).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refused_unknown_key).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refused_forged).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refused_repeats).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refused_malformed).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refusals_sent).is::<u64>();
of(&any::<&tidings::registry::SealStats>().refusals_limited).is::<u64>();
of(&any::<&tidings::registry::SealStats>().sessions).is::<u64>();
of(&any::<&tidings::registry::SealStats>().other_starts).is::<u64>();
of(&any::<&tidings::registry::SealStats>().sessions_evicted).is::<u64>();
{ fn takes<'r>(_: impl Iterator<Item = (&'static str, u64)>) {} takes(<tidings::registry::SealStats>::each(any::<&tidings::registry::SealStats>())); }
}
fn c364() where tidings::registry::SealStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::ServeError as _;
fn c365() {
{ use tidings::registry::ServeError as Closed; match any::<&tidings::registry::ServeError>() { Closed::Signals { .. } | Closed::Server { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::ServeError::Signals(f0) = any::<&tidings::registry::ServeError>() { of(f0).is::<std::io::Error>(); }
if let tidings::registry::ServeError::Server(f0) = any::<&tidings::registry::ServeError>() { of(f0).is::<Box<dyn std::error::Error + Send + Sync>>(); }
if let tidings::registry::ServeError::Stopped(f0) = any::<&tidings::registry::ServeError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c366() where tidings::registry::ServeError: Send + Sync + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::Service as _;
fn c367() { of(any::<&tidings::registry::Service>()).is::<tidings::Service>(); }
use tidings::registry::ServiceInstance as _;
fn c368() { of(any::<&tidings::registry::ServiceInstance>()).is::<tidings::ServiceInstance>(); }
use tidings::registry::ServiceWatch as _;
fn c369() { of(any::<&tidings::registry::ServiceWatch>()).is::<tidings::ServiceWatch>(); }
use tidings::registry::SettingError as _;
fn c370() {
{ use tidings::registry::SettingError as Closed; match any::<&tidings::registry::SettingError>() { Closed::Unknown { .. } | Closed::Unreadable { .. } | Closed::Range { .. } | Closed::Conflict { .. } => {} } }
if let tidings::registry::SettingError::Unknown { name } = any::<&tidings::registry::SettingError>() { of(name).is::<String>(); }
if let tidings::registry::SettingError::Unreadable { name, expected, found } = any::<&tidings::registry::SettingError>() { of(name).is::<&'static str>(); of(expected).is::<&'static str>(); of(found).is::<String>(); }
if let tidings::registry::SettingError::Range { name, least, most, found } = any::<&tidings::registry::SettingError>() { of(name).is::<&'static str>(); of(least).is::<String>(); of(most).is::<String>(); of(found).is::<String>(); }
if let tidings::registry::SettingError::Conflict(f0) = any::<&tidings::registry::SettingError>() { of(f0).is::<String>(); }
}
fn c371() where tidings::registry::SettingError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::Sizes as _;
fn c372() {
let tidings::registry::Sizes { members: _, services: _, instances: _, guarded: _, mass_drops: _ } = any::<&tidings::registry::Sizes>();
of(&any::<&tidings::registry::Sizes>().members).is::<usize>();
of(&any::<&tidings::registry::Sizes>().services).is::<usize>();
of(&any::<&tidings::registry::Sizes>().instances).is::<usize>();
of(&any::<&tidings::registry::Sizes>().guarded).is::<usize>();
of(&any::<&tidings::registry::Sizes>().mass_drops).is::<u64>();
}
fn c373() where tidings::registry::Sizes: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
use tidings::registry::SourceKind as _;
fn c374() {
if let tidings::registry::SourceKind::Region = any::<&tidings::registry::SourceKind>() { }
if let tidings::registry::SourceKind::Kubernetes = any::<&tidings::registry::SourceKind>() { }
if let tidings::registry::SourceKind::Consul = any::<&tidings::registry::SourceKind>() { }
if let tidings::registry::SourceKind::Etcd = any::<&tidings::registry::SourceKind>() { }
of(&<tidings::registry::SourceKind>::as_str(any::<tidings::registry::SourceKind>())).is::<&'static str>();
}
fn c375() where tidings::registry::SourceKind: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c376<'de>(x: tidings::registry::SourceKind) -> impl serde::Deserialize<'de> { x }
use tidings::registry::SourceStatus as _;
fn c377() {
of(&any::<&tidings::registry::SourceStatus>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::SourceStatus>().kind).is::<tidings::registry::SourceKind>();
of(&any::<&tidings::registry::SourceStatus>().is_known).is::<bool>();
of(&any::<&tidings::registry::SourceStatus>().stale_since).is::<Option<u64>>();
of(&any::<&tidings::registry::SourceStatus>().instances).is::<usize>();
of(&any::<&tidings::registry::SourceStatus>().importers).is::<Vec<tidings::registry::ImporterStatus>>();
of(&<tidings::registry::SourceStatus>::state_word(any::<&tidings::registry::SourceStatus>())).is::<&'static str>();
}
fn c378() where tidings::registry::SourceStatus: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::StartError as _;
fn c379() {
{ use tidings::registry::StartError as Closed; match any::<&tidings::registry::StartError>() { Closed::Invalid { .. } | Closed::Target { .. } | Closed::NotLoopback { .. } | Closed::Tuning { .. } | Closed::Keys { .. } | Closed::TooManyToJoin { .. } | Closed::Drive { .. } | Closed::NotJoined { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::StartError::Invalid(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::InstanceError>(); }
if let tidings::registry::StartError::Target(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::TargetError>(); }
if let tidings::registry::StartError::NotLoopback { what, addr } = any::<&tidings::registry::StartError>() { of(what).is::<&'static str>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::StartError::Tuning(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::SettingError>(); }
if let tidings::registry::StartError::Keys(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::KeyringError>(); }
if let tidings::registry::StartError::TooManyToJoin { count, limit } = any::<&tidings::registry::StartError>() { of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::registry::StartError::Drive(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::DriverStartError>(); }
if let tidings::registry::StartError::NotJoined { join, waited, refusal } = any::<&tidings::registry::StartError>() { of(join).is::<Vec<String>>(); of(waited).is::<std::time::Duration>(); of(refusal).is::<Option<tidings::registry::Warning>>(); }
if let tidings::registry::StartError::Stopped(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c380() where tidings::registry::StartError: Send + Sync + std::error::Error + std::fmt::Display + From<tidings::InstanceError> + From<tidings::registry::TargetError> + From<tidings::registry::SettingError> + From<tidings::registry::KeyringError> + std::fmt::Debug + From<tidings::registry::DriverStartError> {}
use tidings::registry::Stats as _;
fn c381() {
of(&any::<&tidings::registry::Stats>().node).is::<_>();
of(&any::<&tidings::registry::Stats>().socket).is::<_>();
of(&any::<&tidings::registry::Stats>().streams).is::<_>();
of(&any::<&tidings::registry::Stats>().driver).is::<tidings::registry::DriverStats>();
of(&any::<&tidings::registry::Stats>().health).is::<tidings::registry::HealthStats>();
of(&any::<&tidings::registry::Stats>().seal).is::<tidings::registry::SealStats>();
of(&any::<&tidings::registry::Stats>().recording).is::<_>();
of(&any::<&tidings::registry::Stats>().view).is::<tidings::registry::Sizes>();
of(&any::<&tidings::registry::Stats>().work).is::<_>();
of(&any::<&tidings::registry::Stats>().queues).is::<_>();
of(&any::<&tidings::registry::Stats>().rtts).is::<_>();
of(&any::<&tidings::registry::Stats>().propagation).is::<_>();
{ fn takes<'r>(_: impl Iterator<Item = (&'static str, u64)>) {} takes(<tidings::registry::Stats>::each(any::<&tidings::registry::Stats>())); }
}
fn c382() where tidings::registry::Stats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Status as _;
fn c383() {
{ use tidings::registry::Status as Closed; match any::<&tidings::registry::Status>() { Closed::Joining { .. } | Closed::Ready { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::Status::Joining = any::<&tidings::registry::Status>() { }
if let tidings::registry::Status::Ready = any::<&tidings::registry::Status>() { }
if let tidings::registry::Status::Stopped(f0) = any::<&tidings::registry::Status>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c384() where tidings::registry::Status: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::StopReason as _;
fn c385() {
{ use tidings::registry::StopReason as Closed; match any::<&tidings::registry::StopReason>() { Closed::Left { .. } | Closed::Dropped { .. } | Closed::Fatal { .. } | Closed::Socket { .. } | Closed::Panicked { .. } | Closed::TaskPanicked { .. } => {} } }
if let tidings::registry::StopReason::Left = any::<&tidings::registry::StopReason>() { }
if let tidings::registry::StopReason::Dropped = any::<&tidings::registry::StopReason>() { }
if let tidings::registry::StopReason::Fatal(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<tidings::registry::Fatal>(); }
if let tidings::registry::StopReason::Socket(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::registry::StopReason::Panicked(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::registry::StopReason::TaskPanicked { does, error } = any::<&tidings::registry::StopReason>() { of(does).is::<&'static str>(); of(error).is::<std::sync::Arc<str>>(); }
}
fn c386() where tidings::registry::StopReason: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug, tidings::messaging::MessagingError: From<tidings::registry::StopReason> {}
use tidings::registry::Story as _;
fn c387() {
let tidings::registry::Story { steps: _, confirmed_by: _ } = any::<&tidings::registry::Story>();
of(&any::<&tidings::registry::Story>().steps).is::<Vec<tidings::registry::StoryStep>>();
of(&any::<&tidings::registry::Story>().confirmed_by).is::<Vec<String>>();
of(&<tidings::registry::Story>::encode(any::<tidings::registry::Story>())).is::<bytes::Bytes>();
of(&<tidings::registry::Story>::decode(any::<&[u8]>())).is::<Result<tidings::registry::Story, _>>();
}
fn c388() where tidings::registry::Story: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
fn c389<'de>(x: tidings::registry::Story) -> impl serde::Deserialize<'de> { x }
use tidings::registry::StoryStep as _;
fn c390() {
let tidings::registry::StoryStep { ago_ms: _, what: _ } = any::<&tidings::registry::StoryStep>();
of(&any::<&tidings::registry::StoryStep>().ago_ms).is::<u64>();
of(&any::<&tidings::registry::StoryStep>().what).is::<String>();
}
fn c391() where tidings::registry::StoryStep: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c392<'de>(x: tidings::registry::StoryStep) -> impl serde::Deserialize<'de> { x }
use tidings::registry::Target as _;
async fn c393() {
{ use tidings::registry::Target as Closed; match any::<&tidings::registry::Target>() { Closed::Host { .. } | Closed::Service { .. } | Closed::File { .. } | Closed::Command { .. } => {} } }
if let tidings::registry::Target::Host(f0) = any::<&tidings::registry::Target>() { of(f0).is::<String>(); }
if let tidings::registry::Target::Service(f0) = any::<&tidings::registry::Target>() { of(f0).is::<String>(); }
if let tidings::registry::Target::File(f0) = any::<&tidings::registry::Target>() { of(f0).is::<std::path::PathBuf>(); }
if let tidings::registry::Target::Command(f0) = any::<&tidings::registry::Target>() { of(f0).is::<Vec<String>>(); }
of(&<tidings::registry::Target>::split_list(any::<&str>())).is::<Result<Vec<String>, tidings::registry::TargetError>>();
of(&<tidings::registry::Target>::fixed(any::<&tidings::registry::Target>())).is::<Option<std::net::SocketAddr>>();
of(&send(<tidings::registry::Target>::resolve(any::<&tidings::registry::Target>())).await).is::<Result<Vec<std::net::SocketAddr>, String>>();
}
fn c394() where tidings::registry::Target: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::registry::TargetError> + std::fmt::Display {}
use tidings::registry::TargetError as _;
fn c395() where tidings::registry::TargetError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug, tidings::registry::StartError: From<tidings::registry::TargetError> {}
use tidings::registry::Tuning as _;
fn c396() {
of(&any::<&tidings::registry::Tuning>().detector).is::<tidings::registry::DetectorSettings>();
of(&any::<&tidings::registry::Tuning>().forget_faster).is::<u32>();
of(&any::<&tidings::registry::Tuning>().wire_newest).is::<u8>();
}
fn c397() where tidings::registry::Tuning: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::registry::UnconfirmedMember as _;
fn c398() {
let tidings::registry::UnconfirmedMember { name: _, id: _, addr: _, reason: _ } = any::<&tidings::registry::UnconfirmedMember>();
of(&any::<&tidings::registry::UnconfirmedMember>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::UnconfirmedMember>().id).is::<tidings::NodeId>();
of(&any::<&tidings::registry::UnconfirmedMember>().addr).is::<std::net::SocketAddr>();
of(&any::<&tidings::registry::UnconfirmedMember>().reason).is::<tidings::registry::UnconfirmedReason>();
}
fn c399() where tidings::registry::UnconfirmedMember: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug {}
use tidings::registry::UnconfirmedReason as _;
fn c400() {
{ use tidings::registry::UnconfirmedReason as Closed; match any::<&tidings::registry::UnconfirmedReason>() { Closed::Unreachable { .. } | Closed::Silent { .. } => {} } }
if let tidings::registry::UnconfirmedReason::Unreachable = any::<&tidings::registry::UnconfirmedReason>() { }
if let tidings::registry::UnconfirmedReason::Silent = any::<&tidings::registry::UnconfirmedReason>() { }
of(&<tidings::registry::UnconfirmedReason>::as_str(any::<tidings::registry::UnconfirmedReason>())).is::<&'static str>();
}
fn c401() where tidings::registry::UnconfirmedReason: Send + Sync + Clone + Copy + PartialEq + Eq + std::hash::Hash + std::fmt::Debug {}
use tidings::registry::UnhealthyReason as _;
fn c402() {
{ use tidings::registry::UnhealthyReason as Closed; match any::<&tidings::registry::UnhealthyReason>() { Closed::Status { .. } | Closed::Member { .. } => {} } }
if let tidings::registry::UnhealthyReason::Status(f0) = any::<&tidings::registry::UnhealthyReason>() { of(f0).is::<tidings::InstanceStatus>(); }
if let tidings::registry::UnhealthyReason::Member(f0) = any::<&tidings::registry::UnhealthyReason>() { of(f0).is::<tidings::MemberState>(); }
}
fn c403() where tidings::registry::UnhealthyReason: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::UpdateError as _;
fn c404() {
{ use tidings::registry::UpdateError as Closed; match any::<&tidings::registry::UpdateError>() { Closed::Invalid { .. } | Closed::IdChanged { .. } | Closed::Refused { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::UpdateError::Invalid(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::InstanceError>(); }
if let tidings::registry::UpdateError::IdChanged { before, after } = any::<&tidings::registry::UpdateError>() { of(before).is::<tidings::Key>(); of(after).is::<tidings::Key>(); }
if let tidings::registry::UpdateError::Refused(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::registry::InputError>(); }
if let tidings::registry::UpdateError::Stopped(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c405() where tidings::registry::UpdateError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::ViewReader as _;
fn c406() {
of(&<tidings::registry::ViewReader>::scoped(any::<&tidings::registry::ViewReader>(), any::<tidings::registry::LookupScope>())).is::<tidings::registry::ViewReader>();
of(&<tidings::registry::ViewReader>::scope(any::<&tidings::registry::ViewReader>())).is::<&tidings::registry::LookupScope>();
of(&<tidings::registry::ViewReader>::doubt(any::<&tidings::registry::ViewReader>(), any::<tidings::NodeId>())).is::<()>();
of(&<tidings::registry::ViewReader>::lookup(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::Service>, tidings::LookupError>>();
of(&<tidings::registry::ViewReader>::last_known(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::Service>, tidings::LookupError>>();
of(&<tidings::registry::ViewReader>::is_alone(any::<&tidings::registry::ViewReader>())).is::<bool>();
of(&<tidings::registry::ViewReader>::is_isolated(any::<&tidings::registry::ViewReader>())).is::<bool>();
of(&<tidings::registry::ViewReader>::partition(any::<&tidings::registry::ViewReader>())).is::<Option<std::sync::Arc<tidings::registry::Partition>>>();
of(&<tidings::registry::ViewReader>::service(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Option<std::sync::Arc<tidings::Service>>>();
of(&<tidings::registry::ViewReader>::peek(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Option<std::sync::Arc<tidings::Service>>>();
of(&<tidings::registry::ViewReader>::is_read(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<bool>();
of(&<tidings::registry::ViewReader>::slot(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Option<std::sync::Arc<_>>>();
of(&<tidings::registry::ViewReader>::published(any::<&tidings::registry::ViewReader>())).is::<u64>();
of(&<tidings::registry::ViewReader>::selections(any::<&tidings::registry::ViewReader>())).is::<_>();
of(&<tidings::registry::ViewReader>::is_stopped(any::<&tidings::registry::ViewReader>())).is::<bool>();
of(&<tidings::registry::ViewReader>::services(any::<&tidings::registry::ViewReader>())).is::<Vec<std::sync::Arc<tidings::Service>>>();
of(&<tidings::registry::ViewReader>::members(any::<&tidings::registry::ViewReader>())).is::<std::sync::Arc<tidings::registry::Members>>();
of(&<tidings::registry::ViewReader>::sources(any::<&tidings::registry::ViewReader>())).is::<std::sync::Arc<Vec<tidings::registry::SourceStatus>>>();
of(&<tidings::registry::ViewReader>::knows_region(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<bool>();
of(&<tidings::registry::ViewReader>::failover_order(any::<&tidings::registry::ViewReader>())).is::<&[std::sync::Arc<str>]>();
of(&<tidings::registry::ViewReader>::status(any::<&tidings::registry::ViewReader>())).is::<tidings::registry::Status>();
of(&<tidings::registry::ViewReader>::stop_reason(any::<&tidings::registry::ViewReader>())).is::<Option<tidings::registry::StopReason>>();
of(&<tidings::registry::ViewReader>::stop(any::<&tidings::registry::ViewReader>(), any::<tidings::registry::StopReason>())).is::<()>();
}
fn c407<R>(a2: impl FnOnce(&tidings::Service) -> R) { of(&<tidings::registry::ViewReader>::read::<R>(any::<&tidings::registry::ViewReader>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::LookupError>>(); }
fn c408() where tidings::registry::ViewReader: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::Warning as _;
fn c409() {
{ use tidings::registry::Warning as Closed; match any::<&tidings::registry::Warning>() { Closed::OtherCluster { .. } | Closed::WireVersion { .. } | Closed::DuplicateName { .. } | Closed::Cloned { .. } | Closed::IdReplaced { .. } | Closed::ForgedRecord { .. } | Closed::Key { .. } | Closed::NoSeedAnswers { .. } | Closed::OlderThanPeers { .. } => {} } }
if let tidings::registry::Warning::OtherCluster { from, theirs, ours } = any::<&tidings::registry::Warning>() { of(from).is::<std::net::SocketAddr>(); of(theirs).is::<u32>(); of(ours).is::<u32>(); }
if let tidings::registry::Warning::WireVersion { from, theirs, ours } = any::<&tidings::registry::Warning>() { of(from).is::<std::net::SocketAddr>(); of(theirs).is::<(u8, u8)>(); of(ours).is::<(u8, u8)>(); }
if let tidings::registry::Warning::DuplicateName { name, id, addr } = any::<&tidings::registry::Warning>() { of(name).is::<std::sync::Arc<str>>(); of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::Warning::Cloned { id, addr } = any::<&tidings::registry::Warning>() { of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::Warning::IdReplaced { id, addr, taken } = any::<&tidings::registry::Warning>() { of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); of(taken).is::<tidings::NodeId>(); }
if let tidings::registry::Warning::ForgedRecord { version } = any::<&tidings::registry::Warning>() { of(version).is::<_>(); }
if let tidings::registry::Warning::Key { from, problem } = any::<&tidings::registry::Warning>() { of(from).is::<std::net::SocketAddr>(); of(problem).is::<_>(); }
if let tidings::registry::Warning::NoSeedAnswers { seeds, tries } = any::<&tidings::registry::Warning>() { of(seeds).is::<usize>(); of(tries).is::<u32>(); }
if let tidings::registry::Warning::OlderThanPeers { known, taken } = any::<&tidings::registry::Warning>() { of(known).is::<_>(); of(taken).is::<_>(); }
}
fn c410() where tidings::registry::Warning: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::WeakRegistry as _;
fn c411() { of(&<tidings::registry::WeakRegistry>::upgrade(any::<&tidings::registry::WeakRegistry>())).is::<Option<tidings::Registry>>(); }
fn c412() where tidings::registry::WeakRegistry: Send + Sync {}
use tidings::registry::WithdrawError as _;
fn c413() {
{ use tidings::registry::WithdrawError as Closed; match any::<&tidings::registry::WithdrawError>() { Closed::Refused { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::WithdrawError::Refused(f0) = any::<&tidings::registry::WithdrawError>() { of(f0).is::<tidings::registry::InputError>(); }
if let tidings::registry::WithdrawError::Stopped(f0) = any::<&tidings::registry::WithdrawError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c414() where tidings::registry::WithdrawError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::registry::take_inherited_descriptors as _;
fn c415() { of(&tidings::registry::take_inherited_descriptors()).is::<Vec<std::os::fd::RawFd>>(); }
use tidings::select as _;
use tidings::select::Balancer as _;
fn c416<X: tidings::select::Balancer>() {
of(&<X as tidings::select::Balancer>::for_candidates(any::<&X>(), any::<&[std::sync::Arc<tidings::select::Candidate>]>())).is::<Box<dyn tidings::select::Balancer>>();
of(&<X as tidings::select::Balancer>::choose(any::<&X>(), any::<&[std::sync::Arc<tidings::select::Candidate>]>(), any::<&tidings::select::BalancerContext<'_>>())).is::<Option<usize>>();
}
fn c417() {
any::<&dyn tidings::select::Balancer>();
{ struct Own<T>(T); impl<X> tidings::select::Balancer for Own<(X,)> where Self: std::fmt::Debug + Send + Sync { fn for_candidates(self: &Self, _: &[std::sync::Arc<tidings::select::Candidate>]) -> Box<dyn tidings::select::Balancer> { any() } fn choose(self: &Self, _: &[std::sync::Arc<tidings::select::Candidate>], _: &tidings::select::BalancerContext<'_>) -> Option<usize> { any() } } }
}
use tidings::select::BalancerContext as _;
fn c418<'a>() {
of(&<tidings::select::BalancerContext<'a>>::now(any::<&tidings::select::BalancerContext<'a>>())).is::<_>();
of(&<tidings::select::BalancerContext<'a>>::key(any::<&tidings::select::BalancerContext<'a>>())).is::<Option<u64>>();
of(&<tidings::select::BalancerContext<'a>>::seed(any::<&tidings::select::BalancerContext<'a>>())).is::<u64>();
of(&<tidings::select::BalancerContext<'a>>::draw(any::<&tidings::select::BalancerContext<'a>>())).is::<u64>();
of(&<tidings::select::BalancerContext<'a>>::below(any::<&tidings::select::BalancerContext<'a>>(), any::<usize>())).is::<usize>();
of(&<tidings::select::BalancerContext<'a>>::allows(any::<&tidings::select::BalancerContext<'a>>(), any::<&tidings::select::Candidate>())).is::<bool>();
of(&<tidings::select::BalancerContext<'a>>::slow_start_share(any::<&tidings::select::BalancerContext<'a>>(), any::<&tidings::select::Candidate>())).is::<f64>();
}
fn c419<'a>(x: tidings::select::BalancerContext<'a>) -> impl Send { x }
fn c420<'a>(x: tidings::select::BalancerContext<'a>) -> impl std::fmt::Debug { x }
use tidings::select::Call as _;
fn c421() { of(any::<&tidings::select::Call>()).is::<tidings::Call>(); }
use tidings::select::CallError as _;
use tidings::select::Candidate as _;
fn c422() {
of(&<tidings::select::Candidate>::offered(any::<&tidings::select::Candidate>())).is::<&tidings::ServiceInstance>();
of(&<tidings::select::Candidate>::address(any::<&tidings::select::Candidate>())).is::<tidings::Endpoint>();
of(&<tidings::select::Candidate>::weight(any::<&tidings::select::Candidate>())).is::<u32>();
of(&<tidings::select::Candidate>::is_stale(any::<&tidings::select::Candidate>())).is::<bool>();
of(&<tidings::select::Candidate>::token(any::<&tidings::select::Candidate>())).is::<u64>();
of(&<tidings::select::Candidate>::hash(any::<&tidings::select::Candidate>())).is::<u64>();
of(&<tidings::select::Candidate>::pending(any::<&tidings::select::Candidate>())).is::<u32>();
of(&<tidings::select::Candidate>::in_flight(any::<&tidings::select::Candidate>())).is::<tidings::select::InFlight>();
of(&<tidings::select::Candidate>::latency(any::<&tidings::select::Candidate>())).is::<Option<std::time::Duration>>();
of(&<tidings::select::Candidate>::ejected(any::<&tidings::select::Candidate>())).is::<Option<tidings::select::Cause>>();
}
fn c423() where tidings::select::Candidate: Send + Sync + std::fmt::Debug {}
use tidings::select::Cause as _;
fn c424() {
{ use tidings::select::Cause as Closed; match any::<&tidings::select::Cause>() { Closed::Failures { .. } | Closed::Refused { .. } | Closed::SuccessRate { .. } => {} } }
if let tidings::select::Cause::Failures = any::<&tidings::select::Cause>() { }
if let tidings::select::Cause::Refused = any::<&tidings::select::Cause>() { }
if let tidings::select::Cause::SuccessRate = any::<&tidings::select::Cause>() { }
}
fn c425() where tidings::select::Cause: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::Clock as _;
fn c426() {
of(&<tidings::select::Clock>::start()).is::<tidings::select::Clock>();
of(&<tidings::select::Clock>::now(any::<tidings::select::Clock>())).is::<_>();
}
fn c427() where tidings::select::Clock: Send + Sync + Clone + Copy + std::fmt::Debug {}
use tidings::select::Ejection as _;
fn c428() {
of(&any::<&tidings::select::Ejection>().failures).is::<u32>();
of(&any::<&tidings::select::Ejection>().interval).is::<std::time::Duration>();
of(&any::<&tidings::select::Ejection>().base).is::<std::time::Duration>();
of(&any::<&tidings::select::Ejection>().time_max).is::<std::time::Duration>();
of(&any::<&tidings::select::Ejection>().percent_max).is::<u32>();
of(&any::<&tidings::select::Ejection>().refused_percent_max).is::<u32>();
of(&any::<&tidings::select::Ejection>().panic_percent).is::<u32>();
of(&any::<&tidings::select::Ejection>().success_rate).is::<Option<tidings::select::SuccessRate>>();
of(&any::<&tidings::select::Ejection>().early_probe_after).is::<std::time::Duration>();
of(&<tidings::select::Ejection>::never()).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_failures(any::<tidings::select::Ejection>(), any::<u32>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_interval(any::<tidings::select::Ejection>(), any::<std::time::Duration>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_base(any::<tidings::select::Ejection>(), any::<std::time::Duration>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_time_max(any::<tidings::select::Ejection>(), any::<std::time::Duration>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_percent_max(any::<tidings::select::Ejection>(), any::<u32>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_refused_percent_max(any::<tidings::select::Ejection>(), any::<u32>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_panic_percent(any::<tidings::select::Ejection>(), any::<u32>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_success_rate(any::<tidings::select::Ejection>(), any::<Option<tidings::select::SuccessRate>>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::with_early_probe_after(any::<tidings::select::Ejection>(), any::<std::time::Duration>())).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::check(any::<&tidings::select::Ejection>())).is::<Result<(), tidings::select::EjectionError>>();
}
fn c429() where tidings::select::Ejection: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::select::EjectionError as _;
fn c430() {
{ use tidings::select::EjectionError as Closed; match any::<&tidings::select::EjectionError>() { Closed::Percent { .. } | Closed::Zero { .. } | Closed::Deviations { .. } => {} } }
if let tidings::select::EjectionError::Percent { what, percent } = any::<&tidings::select::EjectionError>() { of(what).is::<&'static str>(); of(percent).is::<u32>(); }
if let tidings::select::EjectionError::Zero { what } = any::<&tidings::select::EjectionError>() { of(what).is::<&'static str>(); }
if let tidings::select::EjectionError::Deviations = any::<&tidings::select::EjectionError>() { }
}
fn c431() where tidings::select::EjectionError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::select::EjectionStats as _;
fn c432() {
of(&any::<&tidings::select::EjectionStats>().ejected_now).is::<u32>();
of(&any::<&tidings::select::EjectionStats>().for_failures).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().for_refused).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().for_success_rate).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().prevented).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().probes).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().returned).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().cancelled).is::<u64>();
}
fn c433() where tidings::select::EjectionStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::select::ExcludedInstances as _;
fn c434() {
of(&any::<&tidings::select::ExcludedInstances>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::ExcludedInstances>().known).is::<usize>();
of(&any::<&tidings::select::ExcludedInstances>().out).is::<Vec<(tidings::Key, tidings::select::ExclusionReason)>>();
of(&<tidings::select::ExcludedInstances>::LISTED_MAX).is::<usize>();
}
fn c435() where tidings::select::ExcludedInstances: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::ExclusionReason as _;
fn c436() {
{ use tidings::select::ExclusionReason as Closed; match any::<&tidings::select::ExclusionReason>() { Closed::Out { .. } | Closed::NotSelected { .. } | Closed::Ejected { .. } => {} } }
if let tidings::select::ExclusionReason::Out(f0) = any::<&tidings::select::ExclusionReason>() { of(f0).is::<tidings::registry::UnhealthyReason>(); }
if let tidings::select::ExclusionReason::NotSelected(f0) = any::<&tidings::select::ExclusionReason>() { of(f0).is::<tidings::select::Mismatch>(); }
if let tidings::select::ExclusionReason::Ejected(f0) = any::<&tidings::select::ExclusionReason>() { of(f0).is::<tidings::select::Cause>(); }
}
fn c437() where tidings::select::ExclusionReason: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::Failure as _;
use tidings::select::Filter as _;
fn c438() {
of(&<tidings::select::Filter>::parse(any::<&str>(), any::<&dyn tidings::select::filter::Schema>())).is::<Result<tidings::select::Filter, tidings::select::filter::FilterError>>();
of(&<tidings::select::Filter>::holds(any::<&tidings::select::Filter>(), any::<&dyn tidings::select::filter::Fields>())).is::<bool>();
}
fn c439() where tidings::select::Filter: Send + Sync + Clone + std::fmt::Debug + std::str::FromStr<Err = tidings::select::filter::FilterError> + PartialEq + std::fmt::Display {}
use tidings::select::GuardedBody as _;
fn c440<B, G>(x: tidings::select::GuardedBody<B, G>) -> impl Send where G: Send, B: Send { x }
fn c441<B, G>(x: tidings::select::GuardedBody<B, G>) -> impl Sync where G: Sync, B: Sync { x }
fn c442<B: std::fmt::Debug, G: std::fmt::Debug>(x: tidings::select::GuardedBody<B, G>) -> impl std::fmt::Debug { x }
fn c443<B: http_body::Body, G: std::marker::Unpin>(x: tidings::select::GuardedBody<B, G>) -> impl http_body::Body<Data = <B as http_body::Body>::Data, Error = <B as http_body::Body>::Error> { x }
use tidings::select::InFlight as _;
fn c444() where tidings::select::InFlight: Send + Sync + std::fmt::Debug {}
use tidings::select::InstancePicker as _;
fn c445<X: tidings::select::InstancePicker>() {
of(&<X as tidings::select::InstancePicker>::pick_for(any::<&X>(), any::<&tidings::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<X as tidings::select::InstancePicker>::draw(any::<&X>())).is::<u64>();
}
fn c446() {
any::<&dyn tidings::select::InstancePicker>();
{ struct Own<T>(T); impl<X> tidings::select::InstancePicker for Own<(X,)> { fn pick_for(self: &Self, _: &tidings::Call) -> Result<tidings::select::Pick, tidings::select::PickError> { any() } fn draw(self: &Self) -> u64 { any() } } }
}
use tidings::select::InstanceRef as _;
fn c447() {
of(&any::<&tidings::select::InstanceRef>().owner).is::<tidings::NodeId>();
of(&any::<&tidings::select::InstanceRef>().epoch).is::<_>();
of(&any::<&tidings::select::InstanceRef>().id).is::<tidings::Key>();
of(&<tidings::select::InstanceRef>::of(any::<&tidings::ServiceInstance>())).is::<tidings::select::InstanceRef>();
of(&<tidings::select::InstanceRef>::token(any::<&tidings::select::InstanceRef>())).is::<u64>();
}
fn c448() where tidings::select::InstanceRef: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug {}
use tidings::select::Locality as _;
fn c449() {
of(&any::<&tidings::select::Locality>().instances).is::<Vec<tidings::ServiceInstance>>();
of(&any::<&tidings::select::Locality>().share).is::<f64>();
}
fn c450() where tidings::select::Locality: Send + Sync + Clone + std::fmt::Debug {}
use tidings::select::Mismatch as _;
fn c451() {
{ use tidings::select::Mismatch as Closed; match any::<&tidings::select::Mismatch>() { Closed::Namespace { .. } | Closed::Group { .. } | Closed::Version { .. } | Closed::Tag { .. } | Closed::Meta { .. } | Closed::Protocol { .. } | Closed::Port { .. } | Closed::Id { .. } | Closed::Filter { .. } | Closed::Weight { .. } => {} } }
if let tidings::select::Mismatch::Namespace = any::<&tidings::select::Mismatch>() { }
if let tidings::select::Mismatch::Group = any::<&tidings::select::Mismatch>() { }
if let tidings::select::Mismatch::Version = any::<&tidings::select::Mismatch>() { }
if let tidings::select::Mismatch::Tag(f0) = any::<&tidings::select::Mismatch>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::select::Mismatch::Meta(f0) = any::<&tidings::select::Mismatch>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::select::Mismatch::Protocol = any::<&tidings::select::Mismatch>() { }
if let tidings::select::Mismatch::Port(f0) = any::<&tidings::select::Mismatch>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::select::Mismatch::Id = any::<&tidings::select::Mismatch>() { }
if let tidings::select::Mismatch::Filter = any::<&tidings::select::Mismatch>() { }
if let tidings::select::Mismatch::Weight = any::<&tidings::select::Mismatch>() { }
}
fn c452() where tidings::select::Mismatch: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::Outcome as _;
fn c453() { of(any::<&tidings::select::Outcome>()).is::<tidings::Outcome>(); }
use tidings::select::Pick as _;
fn c454() {
of(&<tidings::select::Pick>::instance(any::<&tidings::select::Pick>())).is::<&std::sync::Arc<tidings::Instance>>();
of(&<tidings::select::Pick>::offered(any::<&tidings::select::Pick>())).is::<&tidings::ServiceInstance>();
of(&<tidings::select::Pick>::candidate(any::<&tidings::select::Pick>())).is::<&std::sync::Arc<tidings::select::Candidate>>();
of(&<tidings::select::Pick>::address(any::<&tidings::select::Pick>())).is::<tidings::Endpoint>();
of(&<tidings::select::Pick>::token(any::<&tidings::select::Pick>())).is::<u64>();
of(&<tidings::select::Pick>::is_stale(any::<&tidings::select::Pick>())).is::<bool>();
of(&<tidings::select::Pick>::is_probe(any::<&tidings::select::Pick>())).is::<bool>();
of(&<tidings::select::Pick>::finish(any::<tidings::select::Pick>(), any::<tidings::Outcome>())).is::<()>();
of(&<tidings::select::Pick>::finish_at(any::<tidings::select::Pick>(), any::<tidings::Outcome>(), any::<_>())).is::<()>();
of(&<tidings::select::Pick>::cancel_at(any::<tidings::select::Pick>(), any::<_>())).is::<()>();
}
fn c455() where tidings::select::Pick: Send + Sync + std::fmt::Debug {}
use tidings::select::PickError as _;
fn c456() {
{ use tidings::select::PickError as Closed; match any::<&tidings::select::PickError>() { Closed::UnknownService { .. } | Closed::NoHealthy { .. } | Closed::NoneSelected { .. } | Closed::Exhausted { .. } | Closed::NotReady { .. } | Closed::Alone { .. } | Closed::Isolated { .. } | Closed::Stopped { .. } => {} } }
if let tidings::select::PickError::UnknownService { name } = any::<&tidings::select::PickError>() { of(name).is::<String>(); }
if let tidings::select::PickError::NoHealthy(f0) = any::<&tidings::select::PickError>() { of(f0).is::<Box<tidings::select::ExcludedInstances>>(); }
if let tidings::select::PickError::NoneSelected(f0) = any::<&tidings::select::PickError>() { of(f0).is::<Box<tidings::select::ExcludedInstances>>(); }
if let tidings::select::PickError::Exhausted { name, tried, candidates } = any::<&tidings::select::PickError>() { of(name).is::<String>(); of(tried).is::<usize>(); of(candidates).is::<usize>(); }
if let tidings::select::PickError::NotReady = any::<&tidings::select::PickError>() { }
if let tidings::select::PickError::Alone = any::<&tidings::select::PickError>() { }
if let tidings::select::PickError::Isolated = any::<&tidings::select::PickError>() { }
if let tidings::select::PickError::Stopped(f0) = any::<&tidings::select::PickError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c457() where tidings::select::PickError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug + From<tidings::LookupError>, tidings::select::run::NoRetryReason: From<tidings::select::PickError> {}
fn c458<E>(x: tidings::CallError<E>) -> impl From<tidings::select::PickError> { x }
use tidings::select::Picker as _;
fn c459() {
of(&<tidings::select::Picker>::new(any::<tidings::registry::ViewReader>(), any::<&str>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_selector(any::<tidings::select::Picker>(), any::<tidings::Selector>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_balancer(any::<tidings::select::Picker>(), any::<Box<dyn tidings::select::Balancer>>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_ejection(any::<tidings::select::Picker>(), any::<tidings::select::Ejection>())).is::<Result<tidings::select::Picker, tidings::select::EjectionError>>();
of(&<tidings::select::Picker>::with_slow_start(any::<tidings::select::Picker>(), any::<tidings::select::SlowStart>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_subset(any::<tidings::select::Picker>(), any::<tidings::select::Subset>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_seed(any::<tidings::select::Picker>(), any::<u64>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::service(any::<&tidings::select::Picker>())).is::<&std::sync::Arc<str>>();
of(&<tidings::select::Picker>::selector(any::<&tidings::select::Picker>())).is::<&tidings::Selector>();
of(&<tidings::select::Picker>::clock(any::<&tidings::select::Picker>())).is::<tidings::select::Clock>();
of(&<tidings::select::Picker>::pick(any::<&tidings::select::Picker>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::Picker>::pick_for(any::<&tidings::select::Picker>(), any::<&tidings::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::Picker>::pick_at(any::<&tidings::select::Picker>(), any::<&tidings::Call>(), any::<_>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::Picker>::candidates(any::<&tidings::select::Picker>())).is::<Result<Vec<std::sync::Arc<tidings::select::Candidate>>, tidings::select::PickError>>();
of(&<tidings::select::Picker>::stats(any::<&tidings::select::Picker>())).is::<tidings::select::EjectionStats>();
}
fn c460() where tidings::select::Picker: Send + Sync + tidings::select::InstancePicker + std::fmt::Debug {}
use tidings::select::Selection as _;
fn c461() {
of(&any::<&tidings::select::Selection>().localities).is::<Vec<tidings::select::Locality>>();
of(&any::<&tidings::select::Selection>().stale).is::<usize>();
of(&any::<&tidings::select::Selection>().is_default_group).is::<bool>();
}
fn c462() where tidings::select::Selection: Send + Sync + Clone + std::fmt::Debug {}
use tidings::select::Selector as _;
fn c463() { of(any::<&tidings::select::Selector>()).is::<tidings::Selector>(); }
use tidings::select::ServiceClient as _;
use tidings::select::SlowStart as _;
fn c464() {
of(&any::<&tidings::select::SlowStart>().window).is::<std::time::Duration>();
of(&any::<&tidings::select::SlowStart>().percent_min).is::<u32>();
of(&<tidings::select::SlowStart>::over(any::<std::time::Duration>())).is::<tidings::select::SlowStart>();
of(&<tidings::select::SlowStart>::with_percent_min(any::<tidings::select::SlowStart>(), any::<u32>())).is::<tidings::select::SlowStart>();
}
fn c465() where tidings::select::SlowStart: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::Subset as _;
fn c466() {
of(&<tidings::select::Subset>::of(any::<usize>(), any::<&str>())).is::<tidings::select::Subset>();
of(&<tidings::select::Subset>::keep(any::<&tidings::select::Subset>(), any::<&mut Vec<tidings::ServiceInstance>>())).is::<()>();
}
fn c467() where tidings::select::Subset: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::SuccessRate as _;
fn c468() {
of(&any::<&tidings::select::SuccessRate>().candidates_min).is::<usize>();
of(&any::<&tidings::select::SuccessRate>().calls_min).is::<u32>();
of(&any::<&tidings::select::SuccessRate>().deviations).is::<f64>();
of(&<tidings::select::SuccessRate>::with_candidates_min(any::<tidings::select::SuccessRate>(), any::<usize>())).is::<tidings::select::SuccessRate>();
of(&<tidings::select::SuccessRate>::with_calls_min(any::<tidings::select::SuccessRate>(), any::<u32>())).is::<tidings::select::SuccessRate>();
of(&<tidings::select::SuccessRate>::with_deviations(any::<tidings::select::SuccessRate>(), any::<f64>())).is::<tidings::select::SuccessRate>();
}
fn c469() where tidings::select::SuccessRate: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::select::balance as _;
use tidings::select::balance::Balancer as _;
use tidings::select::balance::BalancerContext as _;
use tidings::select::balance::BalancerName as _;
fn c470() {
{ fn takes<'r>(_: impl Iterator<Item = tidings::select::balance::BalancerName>) {} takes(<tidings::select::balance::BalancerName>::all()); }
of(&<tidings::select::balance::BalancerName>::as_str(any::<tidings::select::balance::BalancerName>())).is::<&'static str>();
of(&<tidings::select::balance::BalancerName>::balancer(any::<tidings::select::balance::BalancerName>())).is::<Box<dyn tidings::select::Balancer>>();
}
fn c471() where tidings::select::balance::BalancerName: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::select::balance::UnknownBalancer> {}
use tidings::select::balance::Ewma as _;
fn c472() where tidings::select::balance::Ewma: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::LeastPending as _;
fn c473() { let tidings::select::balance::LeastPending {  } = any::<&tidings::select::balance::LeastPending>(); }
fn c474() where tidings::select::balance::LeastPending: Send + Sync + Clone + Copy + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Maglev as _;
fn c475() { of(&<tidings::select::balance::Maglev>::bounded(any::<f64>())).is::<tidings::select::balance::Maglev>(); }
fn c476() where tidings::select::balance::Maglev: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Random as _;
fn c477() { let tidings::select::balance::Random {  } = any::<&tidings::select::balance::Random>(); }
fn c478() where tidings::select::balance::Random: Send + Sync + Clone + Copy + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Rendezvous as _;
fn c479() { of(&<tidings::select::balance::Rendezvous>::bounded(any::<f64>())).is::<tidings::select::balance::Rendezvous>(); }
fn c480() where tidings::select::balance::Rendezvous: Send + Sync + Clone + Copy + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::RoundRobin as _;
fn c481() where tidings::select::balance::RoundRobin: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::SlowStart as _;
fn c482() { of(any::<&tidings::select::balance::SlowStart>()).is::<tidings::select::SlowStart>(); }
use tidings::select::balance::SmoothWeighted as _;
fn c483() where tidings::select::balance::SmoothWeighted: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Subset as _;
fn c484() { of(any::<&tidings::select::balance::Subset>()).is::<tidings::select::Subset>(); }
use tidings::select::balance::UnknownBalancer as _;
fn c485() {
let tidings::select::balance::UnknownBalancer { name: _ } = any::<&tidings::select::balance::UnknownBalancer>();
of(&any::<&tidings::select::balance::UnknownBalancer>().name).is::<String>();
}
fn c486() where tidings::select::balance::UnknownBalancer: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::select::balance::WeightedRandom as _;
fn c487() where tidings::select::balance::WeightedRandom: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::chain as _;
use tidings::select::chain::Chain as _;
fn c488() {
of(&<tidings::select::chain::Chain>::new(any::<&str>(), any::<tidings::select::Picker>())).is::<tidings::select::chain::Chain>();
of(&<tidings::select::chain::Chain>::then(any::<tidings::select::chain::Chain>(), any::<&str>(), any::<tidings::select::chain::When>(), any::<tidings::select::Picker>())).is::<tidings::select::chain::Chain>();
of(&<tidings::select::chain::Chain>::source(any::<&tidings::select::chain::Chain>())).is::<std::sync::Arc<str>>();
of(&<tidings::select::chain::Chain>::switches(any::<&tidings::select::chain::Chain>())).is::<u64>();
of(&<tidings::select::chain::Chain>::first(any::<&tidings::select::chain::Chain>())).is::<&tidings::select::Picker>();
of(&<tidings::select::chain::Chain>::pick(any::<&tidings::select::chain::Chain>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::chain::Chain>::pick_for(any::<&tidings::select::chain::Chain>(), any::<&tidings::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
}
fn c489(a1: impl Fn(&tidings::select::chain::SourceSwitch) + Send + Sync + 'static) { of(&<tidings::select::chain::Chain>::on_switch(any::<tidings::select::chain::Chain>(), like(&a1))).is::<tidings::select::chain::Chain>(); }
fn c490() where tidings::select::chain::Chain: Send + Sync + std::fmt::Debug + tidings::select::InstancePicker {}
use tidings::select::chain::SourceSwitch as _;
fn c491() {
of(&any::<&tidings::select::chain::SourceSwitch>().service).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::chain::SourceSwitch>().from).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::chain::SourceSwitch>().to).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::chain::SourceSwitch>().is_return).is::<bool>();
of(&any::<&tidings::select::chain::SourceSwitch>().why).is::<Option<tidings::select::PickError>>();
}
fn c492() where tidings::select::chain::SourceSwitch: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::chain::When as _;
fn c493() {
{ use tidings::select::chain::When as Closed; match any::<&tidings::select::chain::When>() { Closed::Unready { .. } | Closed::NoInstance { .. } => {} } }
if let tidings::select::chain::When::Unready = any::<&tidings::select::chain::When>() { }
if let tidings::select::chain::When::NoInstance = any::<&tidings::select::chain::When>() { }
}
fn c494() where tidings::select::chain::When: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::discovery as _;
use tidings::select::discovery::Discovery as _;
fn c495<X: tidings::select::discovery::Discovery>() { of(&<X as tidings::select::discovery::Discovery>::reader(any::<&X>())).is::<tidings::registry::ViewReader>(); }
fn c496() {
any::<&dyn tidings::select::discovery::Discovery>();
{ struct Own<T>(T); impl<X> tidings::select::discovery::Discovery for Own<(X,)> { fn reader(self: &Self) -> tidings::registry::ViewReader { any() } } }
}
use tidings::select::discovery::InMemory as _;
fn c497() {
of(&<tidings::select::discovery::InMemory>::new()).is::<tidings::select::discovery::InMemory>();
of(&<tidings::select::discovery::InMemory>::register(any::<&tidings::select::discovery::InMemory>(), any::<tidings::Instance>())).is::<Result<tidings::Key, tidings::InstanceError>>();
of(&<tidings::select::discovery::InMemory>::set_status(any::<&tidings::select::discovery::InMemory>(), any::<&tidings::Key>(), any::<tidings::InstanceStatus>())).is::<bool>();
of(&<tidings::select::discovery::InMemory>::withdraw(any::<&tidings::select::discovery::InMemory>(), any::<&tidings::Key>())).is::<bool>();
}
fn c498(a0: impl IntoIterator<Item = tidings::Instance>) { of(&<tidings::select::discovery::InMemory>::of(like(&a0))).is::<Result<tidings::select::discovery::InMemory, tidings::InstanceError>>(); }
fn c499() where tidings::select::discovery::InMemory: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Registrar<Registration = tidings::select::discovery::InMemoryRegistration, Error = tidings::InstanceError> + Default + tidings::select::discovery::Discovery {}
use tidings::select::discovery::InMemoryRegistration as _;
fn c500() { of(&<tidings::select::discovery::InMemoryRegistration>::id(any::<&tidings::select::discovery::InMemoryRegistration>())).is::<&tidings::Key>(); }
fn c501() where tidings::select::discovery::InMemoryRegistration: Send + Sync + std::fmt::Debug {}
use tidings::select::discovery::Registrar as _;
fn c502<X: tidings::select::discovery::Registrar>() { { fn takes<'r, X: tidings::select::discovery::Registrar>(_: impl Future<Output = Result<X::Registration, X::Error>> + Send) {} takes::<X>(<X as tidings::select::discovery::Registrar>::register_instance(any::<&X>(), any::<tidings::Instance>())); } }
fn c503() { { struct Own<T>(T); impl<X, XRegistration, XError> tidings::select::discovery::Registrar for Own<(X, XRegistration, XError,)> where Self: tidings::select::discovery::Discovery, XRegistration: Send + 'static, XError: std::error::Error + Send + Sync + 'static { type Registration = XRegistration; type Error = XError; fn register_instance(self: &Self, _: tidings::Instance) -> impl Future<Output = Result<Self::Registration, Self::Error>> + Send { async { any() } } } } }
use tidings::select::discovery::Static as _;
fn c504(a0: impl IntoIterator<Item = tidings::Instance>) { of(&<tidings::select::discovery::Static>::new(like(&a0))).is::<Result<tidings::select::discovery::Static, tidings::InstanceError>>(); }
fn c505() where tidings::select::discovery::Static: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery {}
use tidings::select::failover as _;
use tidings::select::failover::Backoff as _;
fn c506() {
of(&any::<&tidings::select::failover::Backoff>().first).is::<std::time::Duration>();
of(&any::<&tidings::select::failover::Backoff>().max).is::<std::time::Duration>();
}
fn c507() where tidings::select::failover::Backoff: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + Default {}
use tidings::select::failover::Budget as _;
fn c508() {
of(&<tidings::select::failover::Budget>::new(any::<u32>(), any::<u32>())).is::<Result<tidings::select::failover::Budget, tidings::select::failover::FailoverError>>();
of(&<tidings::select::failover::Budget>::left(any::<&tidings::select::failover::Budget>())).is::<u64>();
of(&<tidings::select::failover::Budget>::refused(any::<&tidings::select::failover::Budget>())).is::<u64>();
}
fn c509() where tidings::select::failover::Budget: Send + Sync + std::fmt::Debug + Default {}
use tidings::select::failover::Failover as _;
fn c510() {
of(&any::<&tidings::select::failover::Failover>().tries_max).is::<usize>();
of(&any::<&tidings::select::failover::Failover>().deadline).is::<Option<std::time::Duration>>();
of(&any::<&tidings::select::failover::Failover>().per_try).is::<Option<std::time::Duration>>();
of(&any::<&tidings::select::failover::Failover>().backoff).is::<tidings::select::failover::Backoff>();
of(&any::<&tidings::select::failover::Failover>().hedge_after).is::<Option<std::time::Duration>>();
of(&<tidings::select::failover::Failover>::single_try()).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::with_tries_max(any::<tidings::select::failover::Failover>(), any::<usize>())).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::with_deadline(any::<tidings::select::failover::Failover>(), any::<std::time::Duration>())).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::with_per_try(any::<tidings::select::failover::Failover>(), any::<std::time::Duration>())).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::with_backoff(any::<tidings::select::failover::Failover>(), any::<std::time::Duration>(), any::<std::time::Duration>())).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::with_hedge_after(any::<tidings::select::failover::Failover>(), any::<std::time::Duration>())).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::check(any::<&tidings::select::failover::Failover>())).is::<Result<(), tidings::select::failover::FailoverError>>();
of(&<tidings::select::failover::Failover>::begin(any::<&tidings::select::failover::Failover>(), any::<tidings::Call>(), any::<&tidings::select::failover::Budget>(), any::<_>())).is::<tidings::select::failover::Tries>();
}
fn c511() where tidings::select::failover::Failover: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + Default {}
use tidings::select::failover::FailoverError as _;
fn c512() {
{ use tidings::select::failover::FailoverError as Closed; match any::<&tidings::select::failover::FailoverError>() { Closed::Tries { .. } | Closed::Zero { .. } | Closed::Percent { .. } => {} } }
if let tidings::select::failover::FailoverError::Tries { tries } = any::<&tidings::select::failover::FailoverError>() { of(tries).is::<usize>(); }
if let tidings::select::failover::FailoverError::Zero { what } = any::<&tidings::select::failover::FailoverError>() { of(what).is::<&'static str>(); }
if let tidings::select::failover::FailoverError::Percent { percent } = any::<&tidings::select::failover::FailoverError>() { of(percent).is::<u32>(); }
}
fn c513() where tidings::select::failover::FailoverError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::select::failover::GiveUp as _;
fn c514() {
{ use tidings::select::failover::GiveUp as Closed; match any::<&tidings::select::failover::GiveUp>() { Closed::NotRepeatable { .. } | Closed::Tries { .. } | Closed::Deadline { .. } | Closed::Budget { .. } => {} } }
if let tidings::select::failover::GiveUp::NotRepeatable = any::<&tidings::select::failover::GiveUp>() { }
if let tidings::select::failover::GiveUp::Tries = any::<&tidings::select::failover::GiveUp>() { }
if let tidings::select::failover::GiveUp::Deadline = any::<&tidings::select::failover::GiveUp>() { }
if let tidings::select::failover::GiveUp::Budget = any::<&tidings::select::failover::GiveUp>() { }
}
fn c515() where tidings::select::failover::GiveUp: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::select::run::NoRetryReason: From<tidings::select::failover::GiveUp> {}
use tidings::select::failover::RetryDecision as _;
fn c516() {
{ use tidings::select::failover::RetryDecision as Closed; match any::<&tidings::select::failover::RetryDecision>() { Closed::TryAfter { .. } | Closed::GiveUp { .. } => {} } }
if let tidings::select::failover::RetryDecision::TryAfter(f0) = any::<&tidings::select::failover::RetryDecision>() { of(f0).is::<std::time::Duration>(); }
if let tidings::select::failover::RetryDecision::GiveUp(f0) = any::<&tidings::select::failover::RetryDecision>() { of(f0).is::<tidings::select::failover::GiveUp>(); }
}
fn c517() where tidings::select::failover::RetryDecision: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::failover::Tries as _;
fn c518() {
of(&<tidings::select::failover::Tries>::call(any::<&tidings::select::failover::Tries>())).is::<&tidings::Call>();
of(&<tidings::select::failover::Tries>::made(any::<&tidings::select::failover::Tries>())).is::<usize>();
of(&<tidings::select::failover::Tries>::trying(any::<&mut tidings::select::failover::Tries>(), any::<u64>())).is::<()>();
of(&<tidings::select::failover::Tries>::next(any::<&mut tidings::select::failover::Tries>(), any::<tidings::Outcome>(), any::<&tidings::select::failover::Budget>(), any::<_>(), any::<u64>())).is::<tidings::select::failover::RetryDecision>();
of(&<tidings::select::failover::Tries>::wait_ready(any::<&mut tidings::select::failover::Tries>(), any::<_>(), any::<u64>())).is::<Option<std::time::Duration>>();
of(&<tidings::select::failover::Tries>::may_hedge(any::<&tidings::select::failover::Tries>(), any::<&tidings::select::failover::Budget>(), any::<_>())).is::<bool>();
of(&<tidings::select::failover::Tries>::hedge_after(any::<&tidings::select::failover::Tries>())).is::<Option<std::time::Duration>>();
of(&<tidings::select::failover::Tries>::try_for(any::<&tidings::select::failover::Tries>(), any::<_>())).is::<Option<std::time::Duration>>();
}
fn c519() where tidings::select::failover::Tries: Send + Sync + Clone + std::fmt::Debug {}
use tidings::select::filter as _;
use tidings::select::filter::FieldKind as _;
fn c520() {
{ use tidings::select::filter::FieldKind as Closed; match any::<&tidings::select::filter::FieldKind>() { Closed::Text { .. } | Closed::Number { .. } | Closed::Bool { .. } | Closed::List { .. } | Closed::Map { .. } => {} } }
if let tidings::select::filter::FieldKind::Text = any::<&tidings::select::filter::FieldKind>() { }
if let tidings::select::filter::FieldKind::Number = any::<&tidings::select::filter::FieldKind>() { }
if let tidings::select::filter::FieldKind::Bool = any::<&tidings::select::filter::FieldKind>() { }
if let tidings::select::filter::FieldKind::List = any::<&tidings::select::filter::FieldKind>() { }
if let tidings::select::filter::FieldKind::Map = any::<&tidings::select::filter::FieldKind>() { }
}
fn c521() where tidings::select::filter::FieldKind: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::filter::FieldValue as _;
fn c522<'a>() {
{ use tidings::select::filter::FieldValue as Closed; match any::<&tidings::select::filter::FieldValue<'a>>() { Closed::Absent { .. } | Closed::Text { .. } | Closed::Number { .. } | Closed::Bool { .. } | Closed::Texts { .. } => {} } }
if let tidings::select::filter::FieldValue::Absent = any::<&tidings::select::filter::FieldValue<'a>>() { }
if let tidings::select::filter::FieldValue::Text(f0) = any::<&tidings::select::filter::FieldValue<'a>>() { of(f0).is::<std::borrow::Cow<'a, str>>(); }
if let tidings::select::filter::FieldValue::Number(f0) = any::<&tidings::select::filter::FieldValue<'a>>() { of(f0).is::<i64>(); }
if let tidings::select::filter::FieldValue::Bool(f0) = any::<&tidings::select::filter::FieldValue<'a>>() { of(f0).is::<bool>(); }
if let tidings::select::filter::FieldValue::Texts(f0) = any::<&tidings::select::filter::FieldValue<'a>>() { of(f0).is::<Vec<std::borrow::Cow<'a, str>>>(); }
}
fn c523<'a>(x: tidings::select::filter::FieldValue<'a>) -> impl Send { x }
fn c524<'a>(x: tidings::select::filter::FieldValue<'a>) -> impl Sync { x }
fn c525<'a>(x: tidings::select::filter::FieldValue<'a>) -> impl Clone { x }
fn c526<'a>(x: tidings::select::filter::FieldValue<'a>) -> impl PartialEq { x }
fn c527<'a>(x: tidings::select::filter::FieldValue<'a>) -> impl std::fmt::Debug { x }
use tidings::select::filter::Fields as _;
fn c528<X: tidings::select::filter::Fields>() { of(&<X as tidings::select::filter::Fields>::field(any::<&X>(), any::<&[std::sync::Arc<str>]>())).is::<tidings::select::filter::FieldValue<'_>>(); }
fn c529() {
any::<&dyn tidings::select::filter::Fields>();
{ struct Own<T>(T); impl<X> tidings::select::filter::Fields for Own<(X,)> { fn field(self: &Self, _: &[std::sync::Arc<str>]) -> tidings::select::filter::FieldValue<'_> { any() } } }
}
use tidings::select::filter::Filter as _;
fn c530() { of(any::<&tidings::select::filter::Filter>()).is::<tidings::select::Filter>(); }
use tidings::select::filter::FilterError as _;
fn c531() {
{ use tidings::select::filter::FilterError as Closed; match any::<&tidings::select::filter::FilterError>() { Closed::TooLong { .. } | Closed::TooMany { .. } | Closed::Unexpected { .. } | Closed::Text { .. } | Closed::UnknownField { .. } | Closed::Operator { .. } | Closed::Value { .. } | Closed::Regex { .. } => {} } }
if let tidings::select::filter::FilterError::TooLong { bytes, limit } = any::<&tidings::select::filter::FilterError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::select::filter::FilterError::TooMany { column, what, limit } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(what).is::<&'static str>(); of(limit).is::<usize>(); }
if let tidings::select::filter::FilterError::Unexpected { column, expected, found } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(expected).is::<&'static str>(); of(found).is::<String>(); }
if let tidings::select::filter::FilterError::Text { column, what } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(what).is::<&'static str>(); }
if let tidings::select::filter::FilterError::UnknownField { column, field, known } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(field).is::<String>(); of(known).is::<String>(); }
if let tidings::select::filter::FilterError::Operator { column, field, kind, operator } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(field).is::<String>(); of(kind).is::<tidings::select::filter::FieldKind>(); of(operator).is::<&'static str>(); }
if let tidings::select::filter::FilterError::Value { column, value, kind } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(value).is::<String>(); of(kind).is::<tidings::select::filter::FieldKind>(); }
if let tidings::select::filter::FilterError::Regex { column, reason } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(reason).is::<String>(); }
}
fn c532() where tidings::select::filter::FilterError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {}
use tidings::select::filter::Schema as _;
fn c533<X: tidings::select::filter::Schema>() {
of(&<X as tidings::select::filter::Schema>::kind(any::<&X>(), any::<&[std::sync::Arc<str>]>())).is::<Option<tidings::select::filter::FieldKind>>();
of(&<X as tidings::select::filter::Schema>::known(any::<&X>())).is::<&str>();
}
fn c534() {
any::<&dyn tidings::select::filter::Schema>();
{ struct Own<T>(T); impl<X> tidings::select::filter::Schema for Own<(X,)> { fn kind(self: &Self, _: &[std::sync::Arc<str>]) -> Option<tidings::select::filter::FieldKind> { any() } fn known(self: &Self) -> &str { any() } } }
}
use tidings::select::filter::limits as _;
use tidings::select::filter::limits::DEPTH_MAX as _;
fn c535() { of(&tidings::select::filter::limits::DEPTH_MAX).is::<usize>(); }
use tidings::select::filter::limits::FILTER_BYTES_MAX as _;
fn c536() { of(&tidings::select::filter::limits::FILTER_BYTES_MAX).is::<usize>(); }
use tidings::select::filter::limits::REGEXES_MAX as _;
fn c537() { of(&tidings::select::filter::limits::REGEXES_MAX).is::<usize>(); }
use tidings::select::filter::limits::REGEX_BYTES_MAX as _;
fn c538() { of(&tidings::select::filter::limits::REGEX_BYTES_MAX).is::<usize>(); }
use tidings::select::filter::limits::TERMS_MAX as _;
fn c539() { of(&tidings::select::filter::limits::TERMS_MAX).is::<usize>(); }
use tidings::select::grpc as _;
use tidings::select::grpc::Channel as _;
fn c540<P: tidings::select::InstancePicker>() {
of(&<tidings::select::grpc::Channel<P>>::tls(any::<tidings::ServiceClient<P>>(), any::<rustls::pki_types::ServerName<'static>>(), any::<rustls::ClientConfig>())).is::<tidings::select::grpc::Channel<P>>();
of(&<tidings::select::grpc::Channel<P>>::service(any::<&tidings::select::grpc::Channel<P>>())).is::<&tidings::ServiceClient<P>>();
}
fn c541<P>(x: tidings::select::grpc::Channel<P>) -> impl Send where P: Sync + Send { x }
fn c542<P>(x: tidings::select::grpc::Channel<P>) -> impl Sync where P: Sync + Send { x }
fn c543<P: std::fmt::Debug>(x: tidings::select::grpc::Channel<P>) -> impl std::fmt::Debug { x }
fn c544<P>(x: tidings::select::grpc::Channel<P>) -> impl Clone { x }
fn c545<P: tidings::select::InstancePicker + Send + Sync + 'static>(x: tidings::select::grpc::Channel<P>) -> impl tower::Service<http::Request<tonic::body::Body>, Response = http::Response<tonic::body::Body>, Error = tonic::Status, Future = std::pin::Pin<Box<dyn Future<Output = Result<http::Response<tonic::body::Body>, tonic::Status>> + Send>>> { x }
use tidings::select::http as _;
use tidings::select::http::CONNECT_WITHIN as _;
fn c546() { of(&tidings::select::http::CONNECT_WITHIN).is::<std::time::Duration>(); }
use tidings::select::http::HttpClient as _;
use tidings::select::http::REPEATED_BODY_MAX as _;
fn c547() { of(&tidings::select::http::REPEATED_BODY_MAX).is::<usize>(); }
use tidings::select::http::ServiceResponse as _;
fn c548() { of(any::<&tidings::select::http::ServiceResponse>()).is::<http::Response<tidings::select::GuardedBody<hyper::body::Incoming, tidings::select::InFlight>>>(); }
use tidings::select::http_rules as _;
use tidings::select::http_rules::CONNECT_WITHIN as _;
use tidings::select::http_rules::REPEATED_BODY_MAX as _;
use tidings::select::http_rules::is_safe_unmarked as _;
fn c549() { of(&tidings::select::http_rules::is_safe_unmarked(any::<&str>(), any::<bool>())).is::<bool>(); }
use tidings::select::http_rules::is_service_name as _;
fn c550() { of(&tidings::select::http_rules::is_service_name(any::<&str>())).is::<bool>(); }
use tidings::select::http_rules::outcome_of_answer as _;
fn c551() { of(&tidings::select::http_rules::outcome_of_answer(any::<tidings::Outcome>(), any::<bool>())).is::<tidings::Outcome>(); }
use tidings::select::http_rules::warn_of_single_try as _;
fn c552() { of(&tidings::select::http_rules::warn_of_single_try()).is::<()>(); }
use tidings::select::key_hash as _;
fn c553() { of(&tidings::select::key_hash(any::<&[u8]>())).is::<u64>(); }
use tidings::select::layers as _;
use tidings::select::layers::Discovered as _;
fn c554() { of(&<tidings::select::layers::Discovered>::new(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::Selector>())).is::<tidings::select::layers::Discovered>(); }
fn c555() where tidings::select::layers::Discovered: Send + std::fmt::Debug + futures_core::Stream<Item = Result<tower::discover::Change<tidings::select::InstanceRef, tidings::ServiceInstance>, tidings::registry::StopReason>> {}
use tidings::select::layers::DrainLayer as _;
fn c556<F>() { of(&<tidings::select::layers::DrainLayer<F>>::new(any::<&tidings::registry::Gate>(), any::<F>())).is::<tidings::select::layers::DrainLayer<F>>(); }
fn c557<F>(x: tidings::select::layers::DrainLayer<F>) -> impl Send where F: Send { x }
fn c558<F>(x: tidings::select::layers::DrainLayer<F>) -> impl Sync where F: Sync { x }
fn c559<F: Clone>(x: tidings::select::layers::DrainLayer<F>) -> impl Clone { x }
fn c560<F: std::fmt::Debug>(x: tidings::select::layers::DrainLayer<F>) -> impl std::fmt::Debug { x }
fn c561<S, F: Clone>(x: tidings::select::layers::DrainLayer<F>) -> impl tower::Layer<S, Service = tidings::select::layers::DrainService<S, F>> { x }
use tidings::select::layers::DrainService as _;
fn c562<S, F>(x: tidings::select::layers::DrainService<S, F>) -> impl Send where S: Send, F: Send { x }
fn c563<S, F>(x: tidings::select::layers::DrainService<S, F>) -> impl Sync where S: Sync, F: Sync { x }
fn c564<S: Clone, F: Clone>(x: tidings::select::layers::DrainService<S, F>) -> impl Clone { x }
fn c565<S: std::fmt::Debug, F: std::fmt::Debug>(x: tidings::select::layers::DrainService<S, F>) -> impl std::fmt::Debug { x }
fn c566<S, F, Req, B>(x: tidings::select::layers::DrainService<S, F>) -> impl tower::Service<Req, Response = http::Response<tidings::select::GuardedBody<B, tidings::registry::Pass>>, Error = <S as tower::Service<Req>>::Error, Future = std::pin::Pin<Box<dyn Future<Output = Result<<tidings::select::layers::DrainService<S, F> as tower::Service<Req>>::Response, <S as tower::Service<Req>>::Error>> + Send>>> where S: tower::Service<Req, Response = http::Response<B>>, S::Future: Send + 'static, S::Error: Send + 'static, B: http_body::Body + Send + 'static, F: Fn(tidings::registry::Draining) -> Result<http::Response<B>, S::Error> { x }
use tidings::select::names as _;
use tidings::select::names::RESOLVE_EVERY as _;
fn c567() { of(&tidings::select::names::RESOLVE_EVERY).is::<std::time::Duration>(); }
use tidings::select::names::RESOLVE_TIME_MAX as _;
fn c568() { of(&tidings::select::names::RESOLVE_TIME_MAX).is::<std::time::Duration>(); }
use tidings::select::names::ResolvedService as _;
fn c569() {
of(&<tidings::select::names::ResolvedService>::follow(any::<&str>(), any::<tidings::registry::Target>())).is::<Result<tidings::select::names::ResolvedService, tidings::InstanceError>>();
of(&<tidings::select::names::ResolvedService>::follow_every(any::<&str>(), any::<tidings::registry::Target>(), any::<std::time::Duration>())).is::<Result<tidings::select::names::ResolvedService, tidings::InstanceError>>();
of(&<tidings::select::names::ResolvedService>::failures(any::<&tidings::select::names::ResolvedService>())).is::<u64>();
}
fn c570() where tidings::select::names::ResolvedService: Send + Sync + std::fmt::Debug + tidings::select::discovery::Discovery {}
use tidings::select::reqwest as _;
use tidings::select::reqwest::ByName as _;
fn c571() {
of(&<tidings::select::reqwest::ByName>::with_service(any::<tidings::select::reqwest::ByName>(), any::<tidings::ServiceClient>())).is::<tidings::select::reqwest::ByName>();
of(&<tidings::select::reqwest::ByName>::pass_through(any::<tidings::select::reqwest::ByName>(), any::<&str>())).is::<tidings::select::reqwest::ByName>();
of(&<tidings::select::reqwest::ByName>::into_client(any::<tidings::select::reqwest::ByName>())).is::<_>();
}
fn c572() where tidings::select::reqwest::ByName: Send + Sync + std::fmt::Debug {}
use tidings::select::reqwest::ClientWithMiddleware as _;
use tidings::select::reqwest::Error as _;
use tidings::select::run as _;
use tidings::select::run::CallError as _;
use tidings::select::run::Failure as _;
use tidings::select::run::NoRetryReason as _;
fn c573() {
{ use tidings::select::run::NoRetryReason as Closed; match any::<&tidings::select::run::NoRetryReason>() { Closed::GaveUp { .. } | Closed::NoInstance { .. } => {} } }
if let tidings::select::run::NoRetryReason::GaveUp(f0) = any::<&tidings::select::run::NoRetryReason>() { of(f0).is::<tidings::select::failover::GiveUp>(); }
if let tidings::select::run::NoRetryReason::NoInstance(f0) = any::<&tidings::select::run::NoRetryReason>() { of(f0).is::<tidings::select::PickError>(); }
}
fn c574() where tidings::select::run::NoRetryReason: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::select::failover::GiveUp> + From<tidings::select::PickError> {}
use tidings::select::run::ServiceClient as _;
use tidings::select::shard as _;
use tidings::select::shard::KeyChanges as _;
fn c575<K>() {
of(&any::<&tidings::select::shard::KeyChanges<K>>().gained).is::<Vec<K>>();
of(&any::<&tidings::select::shard::KeyChanges<K>>().lost).is::<Vec<K>>();
of(&any::<&tidings::select::shard::KeyChanges<K>>().fence).is::<u64>();
of(&<tidings::select::shard::KeyChanges<K>>::is_empty(any::<&tidings::select::shard::KeyChanges<K>>())).is::<bool>();
}
fn c576<K>(x: tidings::select::shard::KeyChanges<K>) -> impl Send where K: Send { x }
fn c577<K>(x: tidings::select::shard::KeyChanges<K>) -> impl Sync where K: Sync { x }
fn c578<K: Clone>(x: tidings::select::shard::KeyChanges<K>) -> impl Clone { x }
fn c579<K: PartialEq>(x: tidings::select::shard::KeyChanges<K>) -> impl PartialEq { x }
fn c580<K: Eq>(x: tidings::select::shard::KeyChanges<K>) -> impl Eq { x }
fn c581<K: std::fmt::Debug>(x: tidings::select::shard::KeyChanges<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::KeyWatch as _;
use tidings::select::shard::OwnedKeys as _;
fn c582<K: AsRef<[u8]> + Clone + Ord>(a1: impl IntoIterator<Item = K>) {
of(&<tidings::select::shard::OwnedKeys<K>>::new(any::<tidings::NodeId>(), like(&a1))).is::<tidings::select::shard::OwnedKeys<K>>();
of(&<tidings::select::shard::OwnedKeys<K>>::set_keys(any::<&mut tidings::select::shard::OwnedKeys<K>>(), like(&a1))).is::<()>();
}
fn c583<K: AsRef<[u8]> + Clone + Ord>() {
of(&<tidings::select::shard::OwnedKeys<K>>::update(any::<&mut tidings::select::shard::OwnedKeys<K>>(), any::<&tidings::select::shard::Shards>())).is::<tidings::select::shard::KeyChanges<K>>();
of(&<tidings::select::shard::OwnedKeys<K>>::give_up(any::<&mut tidings::select::shard::OwnedKeys<K>>())).is::<tidings::select::shard::KeyChanges<K>>();
of(&<tidings::select::shard::OwnedKeys<K>>::me(any::<&tidings::select::shard::OwnedKeys<K>>())).is::<tidings::NodeId>();
of(&<tidings::select::shard::OwnedKeys<K>>::held(any::<&tidings::select::shard::OwnedKeys<K>>())).is::<&std::collections::BTreeSet<K>>();
}
fn c584<K>(x: tidings::select::shard::OwnedKeys<K>) -> impl Send where K: Send { x }
fn c585<K>(x: tidings::select::shard::OwnedKeys<K>) -> impl Sync where K: Sync { x }
fn c586<K: Clone>(x: tidings::select::shard::OwnedKeys<K>) -> impl Clone { x }
fn c587<K: std::fmt::Debug>(x: tidings::select::shard::OwnedKeys<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::Shards as _;
fn c588() {
of(&<tidings::select::shard::Shards>::of(any::<&tidings::Service>(), any::<&tidings::Selector>())).is::<tidings::select::shard::Shards>();
of(&<tidings::select::shard::Shards>::assign(any::<&tidings::select::shard::Shards>(), any::<&[u8]>())).is::<Option<&tidings::select::InstanceRef>>();
of(&<tidings::select::shard::Shards>::owners(any::<&tidings::select::shard::Shards>(), any::<&[u8]>(), any::<usize>())).is::<Vec<&tidings::select::InstanceRef>>();
of(&<tidings::select::shard::Shards>::fence(any::<&tidings::select::shard::Shards>())).is::<u64>();
of(&<tidings::select::shard::Shards>::len(any::<&tidings::select::shard::Shards>())).is::<usize>();
of(&<tidings::select::shard::Shards>::is_empty(any::<&tidings::select::shard::Shards>())).is::<bool>();
}
fn c589() where tidings::select::shard::Shards: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings::select::shard::owner_of as _;
fn c590<'s>() { of(&tidings::select::shard::owner_of(any::<&'s tidings::Service>(), any::<&[u8]>())).is::<Option<&'s tidings::ServiceInstance>>(); }
use tidings::select::zone_of as _;
fn c591() { of(&tidings::select::zone_of(any::<&tidings::ServiceInstance>())).is::<&str>(); }
use tidings::test_cluster as _;
use tidings::test_cluster::SETTLE_WAIT_MAX as _;
fn c592() { of(&tidings::test_cluster::SETTLE_WAIT_MAX).is::<std::time::Duration>(); }
use tidings::test_cluster::TestCluster as _;
async fn c593(a0: impl IntoIterator<Item: AsRef<str>>) { of(&<tidings::test_cluster::TestCluster>::start(like(&a0)).await).is::<Result<tidings::test_cluster::TestCluster, tidings::test_cluster::TestClusterError>>(); }
async fn c594(a0: impl IntoIterator<Item: AsRef<str>>, a1: impl FnMut(&str, tidings::Builder) -> tidings::Builder) { of(&<tidings::test_cluster::TestCluster>::start_with(like(&a0), like(&a1)).await).is::<Result<tidings::test_cluster::TestCluster, tidings::test_cluster::TestClusterError>>(); }
async fn c595() {
of(&<tidings::test_cluster::TestCluster>::name(any::<&tidings::test_cluster::TestCluster>())).is::<&str>();
of(&<tidings::test_cluster::TestCluster>::member(any::<&tidings::test_cluster::TestCluster>(), any::<&str>())).is::<&tidings::Registry>();
of(&send(<tidings::test_cluster::TestCluster>::kill(any::<&mut tidings::test_cluster::TestCluster>(), any::<&str>())).await).is::<()>();
of(&send(<tidings::test_cluster::TestCluster>::pause(any::<&mut tidings::test_cluster::TestCluster>(), any::<&str>())).await).is::<()>();
of(&<tidings::test_cluster::TestCluster>::resume(any::<&mut tidings::test_cluster::TestCluster>(), any::<&str>())).is::<()>();
of(&<tidings::test_cluster::TestCluster>::heal(any::<&mut tidings::test_cluster::TestCluster>())).is::<()>();
of(&send(<tidings::test_cluster::TestCluster>::settle(any::<&tidings::test_cluster::TestCluster>())).await).is::<Result<(), tidings::test_cluster::TestClusterError>>();
}
fn c596(a1: impl IntoIterator<Item: AsRef<str>>) { of(&<tidings::test_cluster::TestCluster>::partition(any::<&mut tidings::test_cluster::TestCluster>(), like(&a1))).is::<()>(); }
fn c597() where tidings::test_cluster::TestCluster: Send + Sync + std::fmt::Debug {}
use tidings::test_cluster::TestClusterError as _;
fn c598() {
if let tidings::test_cluster::TestClusterError::DuplicateName { name } = any::<&tidings::test_cluster::TestClusterError>() { of(name).is::<String>(); }
if let tidings::test_cluster::TestClusterError::Start { name, error } = any::<&tidings::test_cluster::TestClusterError>() { of(name).is::<String>(); of(error).is::<Box<tidings::registry::StartError>>(); }
if let tidings::test_cluster::TestClusterError::Unsettled { member, what } = any::<&tidings::test_cluster::TestClusterError>() { of(member).is::<String>(); of(what).is::<String>(); }
}
fn c599() where tidings::test_cluster::TestClusterError: Send + Sync + std::error::Error + std::fmt::Display + std::fmt::Debug {}
// Not checked, because it needs a type or trait that has no path here: tidings::Event.From
// Not checked, because it needs a type or trait that has no path here: tidings::Peer.Identity
// Not checked, because it needs a type or trait that has no path here: tidings::Profile.settings
// Not checked, because it needs a type or trait that has no path here: tidings::identity::IdentityError.From
// Not checked, because it needs a type or trait that has no path here: tidings::identity::IdentityError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::DriverStartError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::DriverStartError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::DriverStartError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::SettingError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::ViewReader.register_chooser
// Not checked, because it needs a type or trait that has no path here: tidings::registry::ViewReader.retire_chooser
// Not checked, because it needs a type or trait that has no path here: tidings::select::grpc::Channel.new
// Not checked, because it needs a type or trait that has no path here: tidings::select::reqwest::ByName.new
// Not checked, because it needs a type or trait that has no path here: tidings::select::reqwest::ByName.Middleware
