// Written by tests/releases/rust_api.py. Do not edit.
use crate::type_checks::*;
use tidings_agent::checks as _;
use tidings_agent::checks::AliasCheck as _;
fn c0() {
let tidings_agent::checks::AliasCheck { instance: _, member: _ } = any::<&tidings_agent::checks::AliasCheck>();
of(&any::<&tidings_agent::checks::AliasCheck>().instance).is::<Option<String>>();
of(&any::<&tidings_agent::checks::AliasCheck>().member).is::<Option<String>>();
}
fn c1() where tidings_agent::checks::AliasCheck: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c2<'de>(x: tidings_agent::checks::AliasCheck) -> impl serde::Deserialize<'de> { x }
use tidings_agent::checks::CHECK_NAME_BYTES_MAX as _;
fn c3() { of(&tidings_agent::checks::CHECK_NAME_BYTES_MAX).is::<usize>(); }
use tidings_agent::checks::CHECK_PARTS_MAX as _;
fn c4() { of(&tidings_agent::checks::CHECK_PARTS_MAX).is::<usize>(); }
use tidings_agent::checks::CHECK_SPAN_MAX as _;
fn c5() { of(&tidings_agent::checks::CHECK_SPAN_MAX).is::<std::time::Duration>(); }
use tidings_agent::checks::CHECK_TEXT_BYTES_MAX as _;
fn c6() { of(&tidings_agent::checks::CHECK_TEXT_BYTES_MAX).is::<usize>(); }
use tidings_agent::checks::Check as _;
fn c7() {
of(&any::<&tidings_agent::checks::Check>().id).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::checks::Check>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::checks::Check>().notes).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::checks::Check>().kind).is::<tidings_agent::checks::CheckKind>();
of(&any::<&tidings_agent::checks::Check>().interval).is::<std::time::Duration>();
of(&any::<&tidings_agent::checks::Check>().timeout).is::<std::time::Duration>();
of(&any::<&tidings_agent::checks::Check>().initial).is::<tidings_agent::checks::Level>();
of(&any::<&tidings_agent::checks::Check>().successes_before_passing).is::<u32>();
of(&any::<&tidings_agent::checks::Check>().failures_before_warning).is::<u32>();
of(&any::<&tidings_agent::checks::Check>().failures_before_critical).is::<u32>();
of(&any::<&tidings_agent::checks::Check>().hold_down).is::<Option<tidings_agent::checks::HoldDown>>();
of(&any::<&tidings_agent::checks::Check>().deregister_critical_after).is::<Option<std::time::Duration>>();
of(&<tidings_agent::checks::Check>::new(any::<tidings_agent::checks::CheckKind>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::ttl(any::<std::time::Duration>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::with_id(any::<tidings_agent::checks::Check>(), any::<&str>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::with_name(any::<tidings_agent::checks::Check>(), any::<&str>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::every(any::<tidings_agent::checks::Check>(), any::<std::time::Duration>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::within(any::<tidings_agent::checks::Check>(), any::<std::time::Duration>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::with_initial(any::<tidings_agent::checks::Check>(), any::<tidings_agent::checks::Level>())).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::check(any::<&tidings_agent::checks::Check>())).is::<Result<(), tidings_agent::checks::CheckError>>();
}
fn c8(a0: impl Into<String>) {
of(&<tidings_agent::checks::Check>::http(like(&a0))).is::<tidings_agent::checks::Check>();
of(&<tidings_agent::checks::Check>::tcp(like(&a0))).is::<tidings_agent::checks::Check>();
}
fn c9<F, R>() where F: Fn() -> R + Send + Sync + 'static, R: Future<Output = tidings_agent::checks::CheckOutcome> + Send + 'static { of(&<tidings_agent::checks::Check>::function::<F, R>(any::<F>())).is::<tidings_agent::checks::Check>(); }
fn c10() where tidings_agent::checks::Check: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c11<'de>(x: tidings_agent::checks::Check) -> impl serde::Deserialize<'de> { x }
use tidings_agent::checks::CheckError as _;
fn c12() {
if let tidings_agent::checks::CheckError::Empty { what } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); }
if let tidings_agent::checks::CheckError::TooLong { what, bytes, limit } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings_agent::checks::CheckError::TooMany { what, count, limit } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings_agent::checks::CheckError::Range { what, value, min, max } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); of(value).is::<u64>(); of(min).is::<u64>(); of(max).is::<u64>(); }
if let tidings_agent::checks::CheckError::Span { what, value } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); of(value).is::<std::time::Duration>(); }
if let tidings_agent::checks::CheckError::Value { what, value, allowed } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(allowed).is::<&'static str>(); }
if let tidings_agent::checks::CheckError::Character { what, character } = any::<&tidings_agent::checks::CheckError>() { of(what).is::<&'static str>(); of(character).is::<char>(); }
}
fn c13() where tidings_agent::checks::CheckError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings_agent::services::LocalServiceError: From<tidings_agent::checks::CheckError> {}
use tidings_agent::checks::CheckKind as _;
fn c14() {
if let tidings_agent::checks::CheckKind::Ttl { ttl } = any::<&tidings_agent::checks::CheckKind>() { of(ttl).is::<std::time::Duration>(); }
if let tidings_agent::checks::CheckKind::Told = any::<&tidings_agent::checks::CheckKind>() { }
if let tidings_agent::checks::CheckKind::Http(f0) = any::<&tidings_agent::checks::CheckKind>() { of(f0).is::<tidings_agent::checks::HttpCheck>(); }
if let tidings_agent::checks::CheckKind::Tcp { addr } = any::<&tidings_agent::checks::CheckKind>() { of(addr).is::<String>(); }
if let tidings_agent::checks::CheckKind::Udp(f0) = any::<&tidings_agent::checks::CheckKind>() { of(f0).is::<tidings_agent::checks::UdpCheck>(); }
if let tidings_agent::checks::CheckKind::Grpc(f0) = any::<&tidings_agent::checks::CheckKind>() { of(f0).is::<tidings_agent::checks::GrpcCheck>(); }
if let tidings_agent::checks::CheckKind::Alias(f0) = any::<&tidings_agent::checks::CheckKind>() { of(f0).is::<tidings_agent::checks::AliasCheck>(); }
if let tidings_agent::checks::CheckKind::Command(f0) = any::<&tidings_agent::checks::CheckKind>() { of(f0).is::<tidings_agent::checks::CommandLine>(); }
if let tidings_agent::checks::CheckKind::Function(f0) = any::<&tidings_agent::checks::CheckKind>() { of(f0).is::<tidings_agent::checks::Function>(); }
if let tidings_agent::checks::CheckKind::Unsupported { what } = any::<&tidings_agent::checks::CheckKind>() { of(what).is::<String>(); }
of(&<tidings_agent::checks::CheckKind>::as_str(any::<&tidings_agent::checks::CheckKind>())).is::<&'static str>();
of(&<tidings_agent::checks::CheckKind>::is_level_reported(any::<&tidings_agent::checks::CheckKind>())).is::<bool>();
of(&<tidings_agent::checks::CheckKind>::runs_at_interval(any::<&tidings_agent::checks::CheckKind>())).is::<bool>();
of(&<tidings_agent::checks::CheckKind>::is_allowed_over_network(any::<&tidings_agent::checks::CheckKind>())).is::<bool>();
}
fn c15() where tidings_agent::checks::CheckKind: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c16<'de>(x: tidings_agent::checks::CheckKind) -> impl serde::Deserialize<'de> { x }
use tidings_agent::checks::CheckOutcome as _;
fn c17() {
let tidings_agent::checks::CheckOutcome { level: _, output: _ } = any::<&tidings_agent::checks::CheckOutcome>();
of(&any::<&tidings_agent::checks::CheckOutcome>().level).is::<tidings_agent::checks::Level>();
of(&any::<&tidings_agent::checks::CheckOutcome>().output).is::<String>();
}
fn c18(a1: impl Into<String>) { of(&<tidings_agent::checks::CheckOutcome>::new(any::<tidings_agent::checks::Level>(), like(&a1))).is::<tidings_agent::checks::CheckOutcome>(); }
fn c19(a0: impl Into<String>) {
of(&<tidings_agent::checks::CheckOutcome>::passing(like(&a0))).is::<tidings_agent::checks::CheckOutcome>();
of(&<tidings_agent::checks::CheckOutcome>::warning(like(&a0))).is::<tidings_agent::checks::CheckOutcome>();
of(&<tidings_agent::checks::CheckOutcome>::critical(like(&a0))).is::<tidings_agent::checks::CheckOutcome>();
}
fn c20() where tidings_agent::checks::CheckOutcome: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::checks::CommandLine as _;
fn c21() {
let tidings_agent::checks::CommandLine { program: _, args: _ } = any::<&tidings_agent::checks::CommandLine>();
of(&any::<&tidings_agent::checks::CommandLine>().program).is::<String>();
of(&any::<&tidings_agent::checks::CommandLine>().args).is::<Vec<String>>();
}
fn c22() where tidings_agent::checks::CommandLine: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_agent::checks::Function as _;
fn c23() where tidings_agent::checks::Function: Send + Sync + Clone + Default + PartialEq + std::fmt::Debug {}
use tidings_agent::checks::GrpcCheck as _;
fn c24() {
let tidings_agent::checks::GrpcCheck { addr: _, service: _, tls: _ } = any::<&tidings_agent::checks::GrpcCheck>();
of(&any::<&tidings_agent::checks::GrpcCheck>().addr).is::<String>();
of(&any::<&tidings_agent::checks::GrpcCheck>().service).is::<String>();
of(&any::<&tidings_agent::checks::GrpcCheck>().tls).is::<Option<tidings_agent::checks::TlsVerification>>();
}
fn c25() where tidings_agent::checks::GrpcCheck: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c26<'de>(x: tidings_agent::checks::GrpcCheck) -> impl serde::Deserialize<'de> { x }
use tidings_agent::checks::HoldDown as _;
fn c27() {
let tidings_agent::checks::HoldDown { falls: _, within: _, first: _, longest: _ } = any::<&tidings_agent::checks::HoldDown>();
of(&any::<&tidings_agent::checks::HoldDown>().falls).is::<u32>();
of(&any::<&tidings_agent::checks::HoldDown>().within).is::<std::time::Duration>();
of(&any::<&tidings_agent::checks::HoldDown>().first).is::<std::time::Duration>();
of(&any::<&tidings_agent::checks::HoldDown>().longest).is::<std::time::Duration>();
}
fn c28() where tidings_agent::checks::HoldDown: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + serde::Serialize + Default {}
fn c29<'de>(x: tidings_agent::checks::HoldDown) -> impl serde::Deserialize<'de> where tidings_agent::checks::HoldDown: Default { x }
use tidings_agent::checks::HttpCheck as _;
fn c30() {
let tidings_agent::checks::HttpCheck { url: _, method: _, headers: _, body: _, follows_redirects: _, tls: _ } = any::<&tidings_agent::checks::HttpCheck>();
of(&any::<&tidings_agent::checks::HttpCheck>().url).is::<String>();
of(&any::<&tidings_agent::checks::HttpCheck>().method).is::<String>();
of(&any::<&tidings_agent::checks::HttpCheck>().headers).is::<std::collections::BTreeMap<String, Vec<String>>>();
of(&any::<&tidings_agent::checks::HttpCheck>().body).is::<String>();
of(&any::<&tidings_agent::checks::HttpCheck>().follows_redirects).is::<bool>();
of(&any::<&tidings_agent::checks::HttpCheck>().tls).is::<tidings_agent::checks::TlsVerification>();
of(&<tidings_agent::checks::HttpCheck>::url_without_user(any::<&tidings_agent::checks::HttpCheck>())).is::<std::borrow::Cow<'_, str>>();
}
fn c31(a0: impl Into<String>) { of(&<tidings_agent::checks::HttpCheck>::new(like(&a0))).is::<tidings_agent::checks::HttpCheck>(); }
fn c32() where tidings_agent::checks::HttpCheck: Send + Sync + Clone + PartialEq + Eq + serde::Serialize + std::fmt::Debug {}
fn c33<'de>(x: tidings_agent::checks::HttpCheck) -> impl serde::Deserialize<'de> { x }
use tidings_agent::checks::INTERVAL as _;
fn c34() { of(&tidings_agent::checks::INTERVAL).is::<std::time::Duration>(); }
use tidings_agent::checks::Level as _;
fn c35() {
{ use tidings_agent::checks::Level as Closed; match any::<&tidings_agent::checks::Level>() { Closed::Passing { .. } | Closed::Warning { .. } | Closed::Critical { .. } => {} } }
if let tidings_agent::checks::Level::Passing = any::<&tidings_agent::checks::Level>() { }
if let tidings_agent::checks::Level::Warning = any::<&tidings_agent::checks::Level>() { }
if let tidings_agent::checks::Level::Critical = any::<&tidings_agent::checks::Level>() { }
of(&<tidings_agent::checks::Level>::as_str(any::<tidings_agent::checks::Level>())).is::<&'static str>();
}
fn c36() where tidings_agent::checks::Level: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display + std::str::FromStr<Err = tidings_agent::checks::CheckError> {}
fn c37<'de>(x: tidings_agent::checks::Level) -> impl serde::Deserialize<'de> { x }
use tidings_agent::checks::OUTPUT_BYTES_MAX as _;
fn c38() { of(&tidings_agent::checks::OUTPUT_BYTES_MAX).is::<usize>(); }
use tidings_agent::checks::RESULTS_IN_A_ROW_MAX as _;
fn c39() { of(&tidings_agent::checks::RESULTS_IN_A_ROW_MAX).is::<u32>(); }
use tidings_agent::checks::SPAN_MIN as _;
fn c40() { of(&tidings_agent::checks::SPAN_MIN).is::<std::time::Duration>(); }
use tidings_agent::checks::TIMEOUT as _;
fn c41() { of(&tidings_agent::checks::TIMEOUT).is::<std::time::Duration>(); }
use tidings_agent::checks::TlsVerification as _;
fn c42() {
let tidings_agent::checks::TlsVerification { skips_verify: _, server_name: _ } = any::<&tidings_agent::checks::TlsVerification>();
of(&any::<&tidings_agent::checks::TlsVerification>().skips_verify).is::<bool>();
of(&any::<&tidings_agent::checks::TlsVerification>().server_name).is::<Option<String>>();
}
fn c43() where tidings_agent::checks::TlsVerification: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
fn c44<'de>(x: tidings_agent::checks::TlsVerification) -> impl serde::Deserialize<'de> where tidings_agent::checks::TlsVerification: Default { x }
use tidings_agent::checks::UdpCheck as _;
fn c45() {
let tidings_agent::checks::UdpCheck { addr: _, payload: _, must_answer: _ } = any::<&tidings_agent::checks::UdpCheck>();
of(&any::<&tidings_agent::checks::UdpCheck>().addr).is::<String>();
of(&any::<&tidings_agent::checks::UdpCheck>().payload).is::<String>();
of(&any::<&tidings_agent::checks::UdpCheck>().must_answer).is::<bool>();
}
fn c46() where tidings_agent::checks::UdpCheck: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c47<'de>(x: tidings_agent::checks::UdpCheck) -> impl serde::Deserialize<'de> { x }
use tidings_agent::dns as _;
use tidings_agent::dns::ANSWERS_MAX as _;
fn c48() { of(&tidings_agent::dns::ANSWERS_MAX).is::<usize>(); }
use tidings_agent::dns::DNS_CLOSE_MAX as _;
fn c49() { of(&tidings_agent::dns::DNS_CLOSE_MAX).is::<std::time::Duration>(); }
use tidings_agent::dns::DnsCountersHandle as _;
fn c50() { of(&<tidings_agent::dns::DnsCountersHandle>::read(any::<&tidings_agent::dns::DnsCountersHandle>())).is::<tidings_agent::dns::DnsStats>(); }
fn c51() where tidings_agent::dns::DnsCountersHandle: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings_agent::dns::DnsError as _;
fn c52() {
if let tidings_agent::dns::DnsError::Bind { addr, error } = any::<&tidings_agent::dns::DnsError>() { of(addr).is::<std::net::SocketAddr>(); of(error).is::<std::io::Error>(); }
if let tidings_agent::dns::DnsError::Threads(f0) = any::<&tidings_agent::dns::DnsError>() { of(f0).is::<std::io::Error>(); }
}
fn c53() where tidings_agent::dns::DnsError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_agent::dns::DnsHandler as _;
fn c54() {
of(&<tidings_agent::dns::DnsHandler>::new(any::<tidings_agent::dns::DnsServerConfig>(), any::<tidings::registry::ViewReader>(), any::<tidings::NodeId>(), any::<u32>(), any::<tidings_agent::dns::DnsCountersHandle>())).is::<tidings_agent::dns::DnsHandler>();
of(&<tidings_agent::dns::DnsHandler>::remember_names(any::<&tidings_agent::dns::DnsHandler>())).is::<()>();
of(&<tidings_agent::dns::DnsHandler>::answer(any::<&mut tidings_agent::dns::DnsHandler>(), any::<tidings_agent::dns::QuerySource>(), any::<&[u8]>(), any::<&mut Vec<u8>>())).is::<bool>();
}
fn c55() where tidings_agent::dns::DnsHandler: Send + Sync + Clone + std::fmt::Debug {}
use tidings_agent::dns::DnsServer as _;
async fn c56() {
of(&<tidings_agent::dns::DnsServer>::open(any::<&tidings::Registry>(), any::<tidings_agent::dns::DnsServerConfig>())).is::<Result<tidings_agent::dns::DnsServer, tidings_agent::dns::DnsError>>();
of(&<tidings_agent::dns::DnsServer>::addr(any::<&tidings_agent::dns::DnsServer>())).is::<std::net::SocketAddr>();
of(&<tidings_agent::dns::DnsServer>::stats(any::<&tidings_agent::dns::DnsServer>())).is::<tidings_agent::dns::DnsStats>();
of(&<tidings_agent::dns::DnsServer>::counts(any::<&tidings_agent::dns::DnsServer>())).is::<tidings_agent::dns::DnsCountersHandle>();
of(&send(<tidings_agent::dns::DnsServer>::close(any::<tidings_agent::dns::DnsServer>())).await).is::<()>();
}
fn c57() where tidings_agent::dns::DnsServer: Send + Sync + std::fmt::Debug {}
use tidings_agent::dns::DnsServerConfig as _;
fn c58() {
of(&any::<&tidings_agent::dns::DnsServerConfig>().bind).is::<std::net::SocketAddr>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().domain).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().alternatives).is::<Vec<std::sync::Arc<str>>>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().datacenter).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().ttls).is::<tidings_agent::dns::ServiceTtls>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().node_ttl).is::<std::time::Duration>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().empty).is::<tidings_agent::dns::EmptyServiceResponse>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().only_passing).is::<bool>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().has_txt_records).is::<bool>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().orders_by_distance).is::<bool>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().udp_bytes_max).is::<u16>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().rate).is::<u32>();
of(&any::<&tidings_agent::dns::DnsServerConfig>().recursors).is::<Vec<std::net::SocketAddr>>();
of(&<tidings_agent::dns::DnsServerConfig>::new(any::<std::net::SocketAddr>())).is::<tidings_agent::dns::DnsServerConfig>();
of(&<tidings_agent::dns::DnsServerConfig>::domain(any::<&str>())).is::<Result<std::sync::Arc<str>, tidings_agent::dns::DomainError>>();
}
fn c59() where tidings_agent::dns::DnsServerConfig: Send + Sync + Clone + std::fmt::Debug {}
use tidings_agent::dns::DnsStats as _;
fn c60() {
of(&any::<&tidings_agent::dns::DnsStats>().udp).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().tcp).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().a).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().aaaa).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().srv).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().txt).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().ptr).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().soa).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().ns).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().any).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().other).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().answered).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().nodata).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().nxdomain).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().refused).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().servfail).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().formerr).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().notimp).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().badvers).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().truncated).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().capped).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().stale).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().isolated).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().slipped).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().limited).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().dropped).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().sends_failed).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().receives_failed).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections_open).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections_full).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections_crowded).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections_idle).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections_evicted).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().connections_broken).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().accepts_failed).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().heard).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().forgotten).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().aliases_cut).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().recursor_answered).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().recursor_failed).is::<u64>();
of(&any::<&tidings_agent::dns::DnsStats>().recursions_full).is::<u64>();
{ fn takes<'r>(_: impl Iterator<Item = (&'static str, u64)>) {} takes(<tidings_agent::dns::DnsStats>::each(any::<&tidings_agent::dns::DnsStats>())); }
}
fn c61() where tidings_agent::dns::DnsStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_agent::dns::DomainError as _;
fn c62() where tidings_agent::dns::DomainError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_agent::dns::EmptyServiceResponse as _;
fn c63() {
{ use tidings_agent::dns::EmptyServiceResponse as Closed; match any::<&tidings_agent::dns::EmptyServiceResponse>() { Closed::NoData { .. } | Closed::NxDomain { .. } => {} } }
if let tidings_agent::dns::EmptyServiceResponse::NoData = any::<&tidings_agent::dns::EmptyServiceResponse>() { }
if let tidings_agent::dns::EmptyServiceResponse::NxDomain = any::<&tidings_agent::dns::EmptyServiceResponse>() { }
}
fn c64() where tidings_agent::dns::EmptyServiceResponse: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_agent::dns::NETWORK_SLOTS as _;
fn c65() { of(&tidings_agent::dns::NETWORK_SLOTS).is::<usize>(); }
use tidings_agent::dns::QUESTION_BYTES_MAX as _;
fn c66() { of(&tidings_agent::dns::QUESTION_BYTES_MAX).is::<usize>(); }
use tidings_agent::dns::QuerySource as _;
fn c67() {
let tidings_agent::dns::QuerySource { ip: _, is_tcp: _, now: _ } = any::<&tidings_agent::dns::QuerySource>();
of(&any::<&tidings_agent::dns::QuerySource>().ip).is::<std::net::IpAddr>();
of(&any::<&tidings_agent::dns::QuerySource>().is_tcp).is::<bool>();
of(&any::<&tidings_agent::dns::QuerySource>().now).is::<u64>();
}
fn c68() where tidings_agent::dns::QuerySource: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::dns::RATE_DEFAULT as _;
fn c69() { of(&tidings_agent::dns::RATE_DEFAULT).is::<u32>(); }
use tidings_agent::dns::RECURSORS_MAX as _;
fn c70() { of(&tidings_agent::dns::RECURSORS_MAX).is::<usize>(); }
use tidings_agent::dns::SEEN_NAMES_MAX as _;
fn c71() { of(&tidings_agent::dns::SEEN_NAMES_MAX).is::<usize>(); }
use tidings_agent::dns::ServiceTtls as _;
fn c72() {
of(&<tidings_agent::dns::ServiceTtls>::add(any::<&mut tidings_agent::dns::ServiceTtls>(), any::<&str>())).is::<Result<(), tidings_agent::dns::TtlsError>>();
of(&<tidings_agent::dns::ServiceTtls>::of(any::<&tidings_agent::dns::ServiceTtls>(), any::<&str>())).is::<u32>();
}
fn c73() where tidings_agent::dns::ServiceTtls: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + std::str::FromStr<Err = tidings_agent::dns::TtlsError> {}
use tidings_agent::dns::TCP_CONNECTIONS_MAX as _;
fn c74() { of(&tidings_agent::dns::TCP_CONNECTIONS_MAX).is::<usize>(); }
use tidings_agent::dns::TCP_CONNECTIONS_PER_PREFIX_MAX as _;
fn c75() { of(&tidings_agent::dns::TCP_CONNECTIONS_PER_PREFIX_MAX).is::<usize>(); }
use tidings_agent::dns::TCP_IDLE_MAX as _;
fn c76() { of(&tidings_agent::dns::TCP_IDLE_MAX).is::<std::time::Duration>(); }
use tidings_agent::dns::TCP_WRITE_MAX as _;
fn c77() { of(&tidings_agent::dns::TCP_WRITE_MAX).is::<std::time::Duration>(); }
use tidings_agent::dns::TTL_MAX as _;
fn c78() { of(&tidings_agent::dns::TTL_MAX).is::<std::time::Duration>(); }
use tidings_agent::dns::TtlsError as _;
fn c79() {
if let tidings_agent::dns::TtlsError::Shape(f0) = any::<&tidings_agent::dns::TtlsError>() { of(f0).is::<String>(); }
if let tidings_agent::dns::TtlsError::Time(f0) = any::<&tidings_agent::dns::TtlsError>() { of(f0).is::<String>(); }
if let tidings_agent::dns::TtlsError::TooMany = any::<&tidings_agent::dns::TtlsError>() { }
}
fn c80() where tidings_agent::dns::TtlsError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_agent::dns::UDP_BYTES_DEFAULT as _;
fn c81() { of(&tidings_agent::dns::UDP_BYTES_DEFAULT).is::<u16>(); }
use tidings_agent::dns::UDP_BYTES_MAX as _;
fn c82() { of(&tidings_agent::dns::UDP_BYTES_MAX).is::<u16>(); }
use tidings_agent::dns::UDP_BYTES_MIN as _;
fn c83() { of(&tidings_agent::dns::UDP_BYTES_MIN).is::<u16>(); }
use tidings_agent::http as _;
use tidings_agent::http::BODIES_BYTES_MAX as _;
fn c84() { of(&tidings_agent::http::BODIES_BYTES_MAX).is::<u64>(); }
use tidings_agent::http::BODY_BYTES_MAX as _;
fn c85() { of(&tidings_agent::http::BODY_BYTES_MAX).is::<usize>(); }
use tidings_agent::http::ConfigEntry as _;
fn c86() {
of(&any::<&tidings_agent::http::ConfigEntry>().key).is::<String>();
of(&any::<&tidings_agent::http::ConfigEntry>().value).is::<Option<String>>();
of(&any::<&tidings_agent::http::ConfigEntry>().origin).is::<Option<String>>();
}
fn c87(a0: impl Into<String>) { of(&<tidings_agent::http::ConfigEntry>::new(like(&a0), any::<Option<String>>())).is::<tidings_agent::http::ConfigEntry>(); }
fn c88() where tidings_agent::http::ConfigEntry: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::http::SELECTIONS_SHOWN_MAX as _;
fn c89() { of(&tidings_agent::http::SELECTIONS_SHOWN_MAX).is::<usize>(); }
use tidings_agent::http::SERVICES_SHOWN_MAX as _;
fn c90() { of(&tidings_agent::http::SERVICES_SHOWN_MAX).is::<usize>(); }
use tidings_agent::http::STREAMS_MAX as _;
fn c91() { of(&tidings_agent::http::STREAMS_MAX).is::<u64>(); }
use tidings_agent::http::VANISHED_SERVICES_MAX as _;
fn c92() { of(&tidings_agent::http::VANISHED_SERVICES_MAX).is::<usize>(); }
use tidings_agent::http::WRITE_BYTES_MIN as _;
fn c93() { of(&tidings_agent::http::WRITE_BYTES_MIN).is::<u64>(); }
use tidings_agent::http::WRITE_WAIT_MAX as _;
fn c94() { of(&tidings_agent::http::WRITE_WAIT_MAX).is::<std::time::Duration>(); }
use tidings_agent::http::auth as _;
use tidings_agent::http::auth::TOKENS_MAX as _;
fn c95() { of(&tidings_agent::http::auth::TOKENS_MAX).is::<usize>(); }
use tidings_agent::http::auth::TOKEN_BYTES_MAX as _;
fn c96() { of(&tidings_agent::http::auth::TOKEN_BYTES_MAX).is::<usize>(); }
use tidings_agent::http::auth::TOKEN_BYTES_MIN as _;
fn c97() { of(&tidings_agent::http::auth::TOKEN_BYTES_MIN).is::<usize>(); }
use tidings_agent::http::auth::TOKEN_FILE_BYTES_MAX as _;
fn c98() { of(&tidings_agent::http::auth::TOKEN_FILE_BYTES_MAX).is::<u64>(); }
use tidings_agent::http::auth::TokenScope as _;
fn c99() {
{ use tidings_agent::http::auth::TokenScope as Closed; match any::<&tidings_agent::http::auth::TokenScope>() { Closed::Read { .. } | Closed::Write { .. } => {} } }
if let tidings_agent::http::auth::TokenScope::Read = any::<&tidings_agent::http::auth::TokenScope>() { }
if let tidings_agent::http::auth::TokenScope::Write = any::<&tidings_agent::http::auth::TokenScope>() { }
of(&<tidings_agent::http::auth::TokenScope>::as_str(any::<tidings_agent::http::auth::TokenScope>())).is::<&'static str>();
}
fn c100() where tidings_agent::http::auth::TokenScope: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug + std::fmt::Display {}
use tidings_agent::http::auth::Tokens as _;
fn c101() {
of(&<tidings_agent::http::auth::Tokens>::read(any::<&std::path::Path>())).is::<Result<tidings_agent::http::auth::Tokens, tidings_agent::http::auth::TokensError>>();
of(&<tidings_agent::http::auth::Tokens>::read_shared(any::<&std::path::Path>())).is::<Result<tidings_agent::http::auth::Tokens, tidings_agent::http::auth::TokensError>>();
of(&<tidings_agent::http::auth::Tokens>::parse(any::<&str>())).is::<Result<tidings_agent::http::auth::Tokens, tidings_agent::http::auth::TokensError>>();
of(&<tidings_agent::http::auth::Tokens>::scope(any::<&tidings_agent::http::auth::Tokens>(), any::<Option<&str>>())).is::<Option<tidings_agent::http::auth::TokenScope>>();
}
fn c102() where tidings_agent::http::auth::Tokens: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_agent::http::auth::TokensError as _;
fn c103() {
if let tidings_agent::http::auth::TokensError::Read { path, error } = any::<&tidings_agent::http::auth::TokensError>() { of(path).is::<std::path::PathBuf>(); of(error).is::<std::io::Error>(); }
if let tidings_agent::http::auth::TokensError::Readable { path, mode } = any::<&tidings_agent::http::auth::TokensError>() { of(path).is::<std::path::PathBuf>(); of(mode).is::<u32>(); }
if let tidings_agent::http::auth::TokensError::TooLong { path } = any::<&tidings_agent::http::auth::TokensError>() { of(path).is::<std::path::PathBuf>(); }
if let tidings_agent::http::auth::TokensError::Line { line, what } = any::<&tidings_agent::http::auth::TokensError>() { of(line).is::<usize>(); of(what).is::<String>(); }
if let tidings_agent::http::auth::TokensError::None = any::<&tidings_agent::http::auth::TokensError>() { }
if let tidings_agent::http::auth::TokensError::Random = any::<&tidings_agent::http::auth::TokensError>() { }
}
fn c104() where tidings_agent::http::auth::TokensError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings_agent::server::HttpError: From<tidings_agent::http::auth::TokensError> {}
use tidings_agent::http::auth::mode_if_exposed as _;
fn c105() { of(&tidings_agent::http::auth::mode_if_exposed(any::<&std::fs::Metadata>())).is::<Option<u32>>(); }
use tidings_agent::http::body as _;
use tidings_agent::http::body::BodyError as _;
fn c106() {
let tidings_agent::http::body::BodyError { 0: _ } = any::<&tidings_agent::http::body::BodyError>();
of(&any::<&tidings_agent::http::body::BodyError>().0).is::<String>();
}
fn c107() where tidings_agent::http::body::BodyError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_agent::http::body::JsonBody as _;
fn c108<'a>() {
of(&<tidings_agent::http::body::JsonBody<'a>>::of(any::<&'a serde_json::Value>())).is::<Result<tidings_agent::http::body::JsonBody<'a>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::field(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Option<&'a serde_json::Value>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::text(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Option<&'a str>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::flag(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<bool, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::number(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>(), any::<u64>())).is::<Result<Option<u64>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::duration(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Option<std::time::Duration>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::texts(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Vec<&'a str>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::map(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Vec<(&'a str, &'a str)>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::entries(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Vec<(&'a str, &'a serde_json::Value)>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::object(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Option<tidings_agent::http::body::JsonBody<'a>>, tidings_agent::http::body::BodyError>>();
of(&<tidings_agent::http::body::JsonBody<'a>>::objects(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&str>())).is::<Result<Vec<tidings_agent::http::body::JsonBody<'a>>, tidings_agent::http::body::BodyError>>();
{ fn takes<'r, 'a>(_: impl Iterator<Item = (&'a str, &'a serde_json::Value)>) {} takes(<tidings_agent::http::body::JsonBody<'a>>::unknown(any::<&tidings_agent::http::body::JsonBody<'a>>(), any::<&[&str]>())); }
}
fn c109<'a>(x: tidings_agent::http::body::JsonBody<'a>) -> impl Send { x }
fn c110<'a>(x: tidings_agent::http::body::JsonBody<'a>) -> impl Sync { x }
fn c111<'a>(x: tidings_agent::http::body::JsonBody<'a>) -> impl Clone { x }
fn c112<'a>(x: tidings_agent::http::body::JsonBody<'a>) -> impl Copy { x }
fn c113<'a>(x: tidings_agent::http::body::JsonBody<'a>) -> impl std::fmt::Debug { x }
use tidings_agent::http::body::parse as _;
fn c114() { of(&tidings_agent::http::body::parse(any::<&[u8]>())).is::<Result<serde_json::Value, tidings_agent::http::body::BodyError>>(); }
use tidings_agent::http::consul_check as _;
fn c115() { of(&tidings_agent::http::consul_check(any::<tidings_agent::http::body::JsonBody<'_>>())).is::<Result<tidings_agent::checks::Check, tidings_agent::http::body::BodyError>>(); }
use tidings_agent::http::consul_service as _;
fn c116() { of(&tidings_agent::http::consul_service(any::<tidings_agent::http::body::JsonBody<'_>>(), any::<&str>())).is::<Result<tidings_agent::services::ServiceDefinition, tidings_agent::http::body::BodyError>>(); }
use tidings_agent::http::query as _;
use tidings_agent::http::query::BlockingQuery as _;
fn c117() {
let tidings_agent::http::query::BlockingQuery { index: _, wait: _ } = any::<&tidings_agent::http::query::BlockingQuery>();
of(&any::<&tidings_agent::http::query::BlockingQuery>().index).is::<u64>();
of(&any::<&tidings_agent::http::query::BlockingQuery>().wait).is::<std::time::Duration>();
}
fn c118() where tidings_agent::http::query::BlockingQuery: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::http::query::PARAMETERS_MAX as _;
fn c119() { of(&tidings_agent::http::query::PARAMETERS_MAX).is::<usize>(); }
use tidings_agent::http::query::QueryError as _;
fn c120() {
let tidings_agent::http::query::QueryError { 0: _ } = any::<&tidings_agent::http::query::QueryError>();
of(&any::<&tidings_agent::http::query::QueryError>().0).is::<String>();
}
fn c121() where tidings_agent::http::query::QueryError: Send + Sync + axum::response::IntoResponse + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_agent::http::query::QueryString as _;
fn c122() {
of(&<tidings_agent::http::query::QueryString>::parse(any::<Option<&str>>())).is::<Result<tidings_agent::http::query::QueryString, tidings_agent::http::query::QueryError>>();
of(&<tidings_agent::http::query::QueryString>::value(any::<&tidings_agent::http::query::QueryString>(), any::<&str>())).is::<Option<&str>>();
of(&<tidings_agent::http::query::QueryString>::text(any::<&tidings_agent::http::query::QueryString>(), any::<&str>())).is::<Option<&str>>();
{ fn takes<'r>(_: impl Iterator<Item = &'r str>) {} takes(<tidings_agent::http::query::QueryString>::values(any::<&tidings_agent::http::query::QueryString>(), any::<&str>())); }
{ fn takes<'r>(_: impl Iterator<Item = &'r str>) {} takes(<tidings_agent::http::query::QueryString>::names(any::<&tidings_agent::http::query::QueryString>())); }
of(&<tidings_agent::http::query::QueryString>::has_only(any::<&tidings_agent::http::query::QueryString>(), any::<&[&str]>())).is::<bool>();
of(&<tidings_agent::http::query::QueryString>::flag(any::<&tidings_agent::http::query::QueryString>(), any::<&str>())).is::<Result<bool, tidings_agent::http::query::QueryError>>();
of(&<tidings_agent::http::query::QueryString>::scope(any::<&tidings_agent::http::query::QueryString>(), any::<&str>())).is::<tidings::registry::LookupScope>();
of(&<tidings_agent::http::query::QueryString>::blocking(any::<&tidings_agent::http::query::QueryString>())).is::<Result<tidings_agent::http::query::BlockingQuery, tidings_agent::http::query::QueryError>>();
}
fn c123() where tidings_agent::http::query::QueryString: Send + Sync + Clone + std::fmt::Debug {}
fn c124<S: Sync>(x: tidings_agent::http::query::QueryString) -> impl axum::extract::FromRequestParts<S, Rejection = tidings_agent::http::query::QueryError> { x }
use tidings_agent::http::query::WAIT_DEFAULT as _;
fn c125() { of(&tidings_agent::http::query::WAIT_DEFAULT).is::<std::time::Duration>(); }
use tidings_agent::http::query::WAIT_MAX as _;
fn c126() { of(&tidings_agent::http::query::WAIT_MAX).is::<std::time::Duration>(); }
use tidings_agent::http::query::parse_bool as _;
fn c127() { of(&tidings_agent::http::query::parse_bool(any::<&str>())).is::<Option<bool>>(); }
use tidings_agent::http::query::parse_duration as _;
fn c128() { of(&tidings_agent::http::query::parse_duration(any::<&str>())).is::<Option<std::time::Duration>>(); }
use tidings_agent::http::server as _;
use tidings_agent::http::server::CLOSE_MAX as _;
use tidings_agent::http::server::CONNECTIONS_MAX as _;
use tidings_agent::http::server::HEAD_BYTES_MAX as _;
use tidings_agent::http::server::HEAD_WAIT_MAX as _;
use tidings_agent::http::server::HTTP2_STREAMS_MAX as _;
use tidings_agent::http::server::HttpError as _;
fn c129() { of(any::<&tidings_agent::http::server::HttpError>()).is::<tidings_agent::server::HttpError>(); }
use tidings_agent::http::server::HttpServer as _;
fn c130() { of(any::<&tidings_agent::http::server::HttpServer>()).is::<tidings_agent::server::HttpServer>(); }
use tidings_agent::http::server::HttpServerConfig as _;
fn c131() { of(any::<&tidings_agent::http::server::HttpServerConfig>()).is::<tidings_agent::server::HttpServerConfig>(); }
use tidings_agent::http::server::HttpsFiles as _;
fn c132() { of(any::<&tidings_agent::http::server::HttpsFiles>()).is::<tidings_agent::server::HttpsFiles>(); }
use tidings_agent::http::server::OptionalApis as _;
fn c133() { of(any::<&tidings_agent::http::server::OptionalApis>()).is::<tidings_agent::server::OptionalApis>(); }
use tidings_agent::server as _;
use tidings_agent::server::CLOSE_MAX as _;
fn c134() { of(&tidings_agent::server::CLOSE_MAX).is::<std::time::Duration>(); }
use tidings_agent::server::CONNECTIONS_MAX as _;
fn c135() { of(&tidings_agent::server::CONNECTIONS_MAX).is::<u64>(); }
use tidings_agent::server::HEAD_BYTES_MAX as _;
fn c136() { of(&tidings_agent::server::HEAD_BYTES_MAX).is::<usize>(); }
use tidings_agent::server::HEAD_WAIT_MAX as _;
fn c137() { of(&tidings_agent::server::HEAD_WAIT_MAX).is::<std::time::Duration>(); }
use tidings_agent::server::HTTP2_STREAMS_MAX as _;
fn c138() { of(&tidings_agent::server::HTTP2_STREAMS_MAX).is::<u32>(); }
use tidings_agent::server::HttpError as _;
fn c139() {
if let tidings_agent::server::HttpError::NotLoopback { addr } = any::<&tidings_agent::server::HttpError>() { of(addr).is::<std::net::SocketAddr>(); }
if let tidings_agent::server::HttpError::NotBuilt { feature } = any::<&tidings_agent::server::HttpError>() { of(feature).is::<&'static str>(); }
if let tidings_agent::server::HttpError::Bind { addr, error } = any::<&tidings_agent::server::HttpError>() { of(addr).is::<std::net::SocketAddr>(); of(error).is::<std::io::Error>(); }
if let tidings_agent::server::HttpError::Tls(f0) = any::<&tidings_agent::server::HttpError>() { of(f0).is::<_>(); }
if let tidings_agent::server::HttpError::Tokens(f0) = any::<&tidings_agent::server::HttpError>() { of(f0).is::<tidings_agent::http::auth::TokensError>(); }
if let tidings_agent::server::HttpError::Threads(f0) = any::<&tidings_agent::server::HttpError>() { of(f0).is::<std::io::Error>(); }
if let tidings_agent::server::HttpError::ApiNotLoopback { api, addr } = any::<&tidings_agent::server::HttpError>() { of(api).is::<&'static str>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings_agent::server::HttpError::ApiBind { api, addr, error } = any::<&tidings_agent::server::HttpError>() { of(api).is::<&'static str>(); of(addr).is::<std::net::SocketAddr>(); of(error).is::<std::io::Error>(); }
}
fn c140() where tidings_agent::server::HttpError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings_agent::http::auth::TokensError> {}
use tidings_agent::server::HttpServer as _;
async fn c141() {
of(&<tidings_agent::server::HttpServer>::open(any::<tidings_agent::services::LocalServices>(), any::<tidings_agent::server::HttpServerConfig>())).is::<Result<tidings_agent::server::HttpServer, tidings_agent::server::HttpError>>();
of(&<tidings_agent::server::HttpServer>::addr(any::<&tidings_agent::server::HttpServer>())).is::<std::net::SocketAddr>();
of(&<tidings_agent::server::HttpServer>::local_addr(any::<&tidings_agent::server::HttpServer>())).is::<Option<std::net::SocketAddr>>();
of(&<tidings_agent::server::HttpServer>::zookeeper_addr(any::<&tidings_agent::server::HttpServer>())).is::<Option<std::net::SocketAddr>>();
of(&<tidings_agent::server::HttpServer>::nacos_addr(any::<&tidings_agent::server::HttpServer>())).is::<Option<std::net::SocketAddr>>();
of(&<tidings_agent::server::HttpServer>::url(any::<&tidings_agent::server::HttpServer>())).is::<String>();
of(&<tidings_agent::server::HttpServer>::set_tokens(any::<&tidings_agent::server::HttpServer>(), any::<tidings_agent::http::auth::Tokens>())).is::<()>();
of(&<tidings_agent::server::HttpServer>::reload_certificate(any::<&tidings_agent::server::HttpServer>())).is::<Result<bool, tidings_agent::server::HttpError>>();
of(&<tidings_agent::server::HttpServer>::set_drain_timeout(any::<&tidings_agent::server::HttpServer>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_agent::server::HttpServer>::set_settings(any::<&tidings_agent::server::HttpServer>(), any::<Vec<tidings_agent::http::ConfigEntry>>())).is::<()>();
of(&send(<tidings_agent::server::HttpServer>::close(any::<tidings_agent::server::HttpServer>())).await).is::<()>();
}
fn c142() where tidings_agent::server::HttpServer: Send + Sync + std::fmt::Debug {}
use tidings_agent::server::HttpServerConfig as _;
fn c143() {
of(&any::<&tidings_agent::server::HttpServerConfig>().bind).is::<std::net::SocketAddr>();
of(&any::<&tidings_agent::server::HttpServerConfig>().local_bind).is::<Option<std::net::SocketAddr>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().cluster).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().datacenter).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().tokens).is::<Option<tidings_agent::http::auth::Tokens>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().https).is::<Option<tidings_agent::server::HttpsFiles>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().is_insecure).is::<bool>();
of(&any::<&tidings_agent::server::HttpServerConfig>().settings).is::<Vec<tidings_agent::http::ConfigEntry>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().drain_timeout).is::<std::time::Duration>();
of(&any::<&tidings_agent::server::HttpServerConfig>().dns).is::<Option<tidings_agent::dns::DnsCountersHandle>>();
of(&any::<&tidings_agent::server::HttpServerConfig>().apis).is::<tidings_agent::server::OptionalApis>();
of(&any::<&tidings_agent::server::HttpServerConfig>().expected_services).is::<Vec<String>>();
of(&<tidings_agent::server::HttpServerConfig>::new(any::<std::net::SocketAddr>(), any::<&str>())).is::<tidings_agent::server::HttpServerConfig>();
of(&<tidings_agent::server::HttpServerConfig>::check(any::<&tidings_agent::server::HttpServerConfig>())).is::<Result<(), tidings_agent::server::HttpError>>();
}
fn c144() where tidings_agent::server::HttpServerConfig: Send + Sync + Clone + std::fmt::Debug {}
use tidings_agent::server::HttpsFiles as _;
fn c145() {
let tidings_agent::server::HttpsFiles { certificate: _, key: _ } = any::<&tidings_agent::server::HttpsFiles>();
of(&any::<&tidings_agent::server::HttpsFiles>().certificate).is::<std::path::PathBuf>();
of(&any::<&tidings_agent::server::HttpsFiles>().key).is::<std::path::PathBuf>();
}
fn c146() where tidings_agent::server::HttpsFiles: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::server::OptionalApis as _;
fn c147() {
of(&any::<&tidings_agent::server::OptionalApis>().etcd).is::<bool>();
of(&any::<&tidings_agent::server::OptionalApis>().eureka).is::<bool>();
of(&any::<&tidings_agent::server::OptionalApis>().xds).is::<bool>();
of(&any::<&tidings_agent::server::OptionalApis>().xds_client_authority).is::<Option<std::path::PathBuf>>();
of(&any::<&tidings_agent::server::OptionalApis>().zookeeper).is::<Option<std::net::SocketAddr>>();
of(&any::<&tidings_agent::server::OptionalApis>().nacos).is::<Option<std::net::SocketAddr>>();
of(&any::<&tidings_agent::server::OptionalApis>().deregister_after).is::<std::time::Duration>();
}
fn c148() where tidings_agent::server::OptionalApis: Send + Sync + Clone + std::fmt::Debug + Default {}
use tidings_agent::services as _;
use tidings_agent::services::CHECKS_MAX as _;
fn c149() { of(&tidings_agent::services::CHECKS_MAX).is::<usize>(); }
use tidings_agent::services::EXTERNAL_ADDRESS as _;
fn c150() { of(&tidings_agent::services::EXTERNAL_ADDRESS).is::<&str>(); }
use tidings_agent::services::EXTERNAL_ID as _;
fn c151() { of(&tidings_agent::services::EXTERNAL_ID).is::<&str>(); }
use tidings_agent::services::EXTERNAL_NODE as _;
fn c152() { of(&tidings_agent::services::EXTERNAL_NODE).is::<&str>(); }
use tidings_agent::services::ExistingInstance as _;
fn c153() {
{ use tidings_agent::services::ExistingInstance as Closed; match any::<&tidings_agent::services::ExistingInstance>() { Closed::Refuse { .. } | Closed::KeepChecks { .. } | Closed::KeepClientChecks { .. } | Closed::Replace { .. } => {} } }
if let tidings_agent::services::ExistingInstance::Refuse = any::<&tidings_agent::services::ExistingInstance>() { }
if let tidings_agent::services::ExistingInstance::KeepChecks = any::<&tidings_agent::services::ExistingInstance>() { }
if let tidings_agent::services::ExistingInstance::KeepClientChecks = any::<&tidings_agent::services::ExistingInstance>() { }
if let tidings_agent::services::ExistingInstance::Replace = any::<&tidings_agent::services::ExistingInstance>() { }
}
fn c154() where tidings_agent::services::ExistingInstance: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::services::ExternalNode as _;
fn c155() {
let tidings_agent::services::ExternalNode { node: _, address: _, id: _ } = any::<&tidings_agent::services::ExternalNode>();
of(&any::<&tidings_agent::services::ExternalNode>().node).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::services::ExternalNode>().address).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::services::ExternalNode>().id).is::<std::sync::Arc<str>>();
of(&<tidings_agent::services::ExternalNode>::of(any::<&tidings::Instance>())).is::<Option<tidings_agent::services::ExternalNode>>();
of(&<tidings_agent::services::ExternalNode>::key(any::<&tidings_agent::services::ExternalNode>())).is::<tidings::Key>();
}
fn c156() where tidings_agent::services::ExternalNode: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c157<'de>(x: tidings_agent::services::ExternalNode) -> impl serde::Deserialize<'de> { x }
use tidings_agent::services::LEASED_META_BYTES_MAX as _;
fn c158() { of(&tidings_agent::services::LEASED_META_BYTES_MAX).is::<usize>(); }
use tidings_agent::services::LOCAL_CHECKS_MAX as _;
fn c159() { of(&tidings_agent::services::LOCAL_CHECKS_MAX).is::<usize>(); }
use tidings_agent::services::LOCAL_INSTANCES_MAX as _;
fn c160() { of(&tidings_agent::services::LOCAL_INSTANCES_MAX).is::<usize>(); }
use tidings_agent::services::Lease as _;
fn c161() {
let tidings_agent::services::Lease { ttl: _, deregister_after: _ } = any::<&tidings_agent::services::Lease>();
of(&any::<&tidings_agent::services::Lease>().ttl).is::<std::time::Duration>();
of(&any::<&tidings_agent::services::Lease>().deregister_after).is::<std::time::Duration>();
}
fn c162() where tidings_agent::services::Lease: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::services::LocalCheck as _;
fn c163() {
of(&any::<&tidings_agent::services::LocalCheck>().instance).is::<Option<tidings::Key>>();
of(&any::<&tidings_agent::services::LocalCheck>().service).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings_agent::services::LocalCheck>().check).is::<std::sync::Arc<tidings_agent::checks::Check>>();
of(&any::<&tidings_agent::services::LocalCheck>().origin).is::<tidings_agent::services::Origin>();
of(&any::<&tidings_agent::services::LocalCheck>().level).is::<tidings_agent::checks::Level>();
of(&any::<&tidings_agent::services::LocalCheck>().output).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::services::LocalCheck>().since_ms).is::<u64>();
of(&any::<&tidings_agent::services::LocalCheck>().checked_ms).is::<Option<u64>>();
of(&any::<&tidings_agent::services::LocalCheck>().held_down_for).is::<Option<std::time::Duration>>();
}
fn c164() where tidings_agent::services::LocalCheck: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_agent::services::LocalInstance as _;
fn c165() {
of(&any::<&tidings_agent::services::LocalInstance>().instance).is::<std::sync::Arc<tidings::Instance>>();
of(&any::<&tidings_agent::services::LocalInstance>().own_status).is::<tidings::InstanceStatus>();
of(&any::<&tidings_agent::services::LocalInstance>().origin).is::<tidings_agent::services::Origin>();
of(&any::<&tidings_agent::services::LocalInstance>().is_saved).is::<bool>();
of(&any::<&tidings_agent::services::LocalInstance>().external).is::<Option<tidings_agent::services::ExternalNode>>();
of(&any::<&tidings_agent::services::LocalInstance>().weight).is::<u32>();
of(&any::<&tidings_agent::services::LocalInstance>().warning_weight).is::<Option<u32>>();
of(&any::<&tidings_agent::services::LocalInstance>().maintenance).is::<Option<tidings_agent::services::Maintenance>>();
of(&any::<&tidings_agent::services::LocalInstance>().checks).is::<Vec<std::sync::Arc<tidings_agent::services::LocalCheck>>>();
}
fn c166() where tidings_agent::services::LocalInstance: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_agent::services::LocalServiceError as _;
fn c167() {
if let tidings_agent::services::LocalServiceError::Invalid(f0) = any::<&tidings_agent::services::LocalServiceError>() { of(f0).is::<tidings::InstanceError>(); }
if let tidings_agent::services::LocalServiceError::Check(f0) = any::<&tidings_agent::services::LocalServiceError>() { of(f0).is::<tidings_agent::checks::CheckError>(); }
if let tidings_agent::services::LocalServiceError::UnknownInstance { id } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<String>(); }
if let tidings_agent::services::LocalServiceError::UnknownCheck { id } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<String>(); }
if let tidings_agent::services::LocalServiceError::NotReportable { id, kind } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<String>(); of(kind).is::<&'static str>(); }
if let tidings_agent::services::LocalServiceError::IdInUse { id } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<String>(); }
if let tidings_agent::services::LocalServiceError::CheckIdInUse { id } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<String>(); }
if let tidings_agent::services::LocalServiceError::IdChanged { before, after } = any::<&tidings_agent::services::LocalServiceError>() { of(before).is::<tidings::Key>(); of(after).is::<tidings::Key>(); }
if let tidings_agent::services::LocalServiceError::Reserved { key } = any::<&tidings_agent::services::LocalServiceError>() { of(key).is::<&'static str>(); }
if let tidings_agent::services::LocalServiceError::KindNotAllowed { kind } = any::<&tidings_agent::services::LocalServiceError>() { of(kind).is::<&'static str>(); }
if let tidings_agent::services::LocalServiceError::MetadataTooLarge { bytes, limit } = any::<&tidings_agent::services::LocalServiceError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings_agent::services::LocalServiceError::TooMany { what, count, limit } = any::<&tidings_agent::services::LocalServiceError>() { of(what).is::<&'static str>(); of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings_agent::services::LocalServiceError::OverBudget { bytes, budget } = any::<&tidings_agent::services::LocalServiceError>() { of(bytes).is::<u64>(); of(budget).is::<u64>(); }
if let tidings_agent::services::LocalServiceError::Refused(f0) = any::<&tidings_agent::services::LocalServiceError>() { of(f0).is::<tidings::registry::InputError>(); }
if let tidings_agent::services::LocalServiceError::MemberStopped(f0) = any::<&tidings_agent::services::LocalServiceError>() { of(f0).is::<tidings::registry::StopReason>(); }
if let tidings_agent::services::LocalServiceError::NotSaved(f0) = any::<&tidings_agent::services::LocalServiceError>() { of(f0).is::<tidings::registry::DataDirError>(); }
if let tidings_agent::services::LocalServiceError::SavedFileUnreadable(f0) = any::<&tidings_agent::services::LocalServiceError>() { of(f0).is::<tidings::registry::DataDirError>(); }
if let tidings_agent::services::LocalServiceError::Stopped = any::<&tidings_agent::services::LocalServiceError>() { }
if let tidings_agent::services::LocalServiceError::IdRepeated { id } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<tidings::Key>(); }
if let tidings_agent::services::LocalServiceError::GuardedElsewhere { id, owner } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<tidings::Key>(); of(owner).is::<String>(); }
if let tidings_agent::services::LocalServiceError::HolderOnly { id, owner } = any::<&tidings_agent::services::LocalServiceError>() { of(id).is::<tidings::Key>(); of(owner).is::<String>(); }
if let tidings_agent::services::LocalServiceError::PrivateMetadata { key } = any::<&tidings_agent::services::LocalServiceError>() { of(key).is::<&'static str>(); }
if let tidings_agent::services::LocalServiceError::Joining = any::<&tidings_agent::services::LocalServiceError>() { }
if let tidings_agent::services::LocalServiceError::HolderAway { name } = any::<&tidings_agent::services::LocalServiceError>() { of(name).is::<String>(); }
if let tidings_agent::services::LocalServiceError::Leaving = any::<&tidings_agent::services::LocalServiceError>() { }
if let tidings_agent::services::LocalServiceError::TooManyRemovals { limit } = any::<&tidings_agent::services::LocalServiceError>() { of(limit).is::<usize>(); }
if let tidings_agent::services::LocalServiceError::Forbidden { why } = any::<&tidings_agent::services::LocalServiceError>() { of(why).is::<String>(); }
}
fn c168() where tidings_agent::services::LocalServiceError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::InstanceError> + From<tidings_agent::checks::CheckError> + From<tidings::registry::RegisterError> + From<tidings::registry::UpdateError> {}
use tidings_agent::services::LocalServiceStats as _;
fn c169() {
of(&any::<&tidings_agent::services::LocalServiceStats>().instances).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().checks).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().checks_critical).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().results).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().results_critical).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().not_run).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().level_changes).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().held_down).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().ttl_expired).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().deregistered_critical).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().publish_retries).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().limited).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().saves).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().saves_failed).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().unsaved).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().entries_lost).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().lost_at_restart).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().statements).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().withheld).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().taken_on).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().not_taken).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().operator_changes).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().lasting_entries).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().rank_lead_seconds).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().reload_failed).is::<u64>();
of(&any::<&tidings_agent::services::LocalServiceStats>().decisions).is::<u64>();
{ fn takes<'r>(_: impl Iterator<Item = (&'static str, u64)>) {} takes(<tidings_agent::services::LocalServiceStats>::each(any::<&tidings_agent::services::LocalServiceStats>())); }
}
fn c170() where tidings_agent::services::LocalServiceStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_agent::services::LocalServices as _;
async fn c171() {
of(&send(<tidings_agent::services::LocalServices>::register_leased(any::<&tidings_agent::services::LocalServices>(), any::<tidings::Instance>(), any::<tidings_agent::services::Lease>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::renew_lease(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::expire_lease(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::start(any::<tidings::Registry>(), any::<Option<std::path::PathBuf>>())).await).is::<Result<tidings_agent::services::LocalServices, tidings_agent::services::LocalServiceError>>();
of(&<tidings_agent::services::LocalServices>::registry(any::<&tidings_agent::services::LocalServices>())).is::<&tidings::Registry>();
of(&send(<tidings_agent::services::LocalServices>::register(any::<&tidings_agent::services::LocalServices>(), any::<tidings_agent::services::ServiceDefinition>(), any::<tidings_agent::services::ExistingInstance>())).await).is::<Result<std::sync::Arc<tidings_agent::services::LocalInstance>, tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::deregister(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>())).await).is::<Result<std::sync::Arc<tidings_agent::services::LocalInstance>, tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::deregister_from(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>(), any::<tidings_agent::services::Origin>())).await).is::<Result<std::sync::Arc<tidings_agent::services::LocalInstance>, tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::drain(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>(), any::<std::time::Duration>())).await).is::<Result<tidings::registry::DrainedInstance, tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::ready(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::set_weight(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>(), any::<u32>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::set_maintenance(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>(), any::<Option<tidings_agent::services::Maintenance>>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::set_member_maintenance(any::<&tidings_agent::services::LocalServices>(), any::<Option<tidings_agent::services::Maintenance>>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::add_check(any::<&tidings_agent::services::LocalServices>(), any::<Option<&tidings::Key>>(), any::<tidings_agent::checks::Check>(), any::<tidings_agent::services::Origin>())).await).is::<Result<std::sync::Arc<tidings_agent::services::LocalCheck>, tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::remove_check(any::<&tidings_agent::services::LocalServices>(), any::<&str>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&send(<tidings_agent::services::LocalServices>::report(any::<&tidings_agent::services::LocalServices>(), any::<&str>(), any::<tidings_agent::checks::CheckOutcome>())).await).is::<Result<(), tidings_agent::services::LocalServiceError>>();
of(&<tidings_agent::services::LocalServices>::instances(any::<&tidings_agent::services::LocalServices>())).is::<Vec<std::sync::Arc<tidings_agent::services::LocalInstance>>>();
of(&<tidings_agent::services::LocalServices>::instance(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>())).is::<Option<std::sync::Arc<tidings_agent::services::LocalInstance>>>();
of(&<tidings_agent::services::LocalServices>::checks(any::<&tidings_agent::services::LocalServices>())).is::<Vec<std::sync::Arc<tidings_agent::services::LocalCheck>>>();
of(&<tidings_agent::services::LocalServices>::member_checks(any::<&tidings_agent::services::LocalServices>())).is::<Vec<std::sync::Arc<tidings_agent::services::LocalCheck>>>();
of(&<tidings_agent::services::LocalServices>::check(any::<&tidings_agent::services::LocalServices>(), any::<&str>())).is::<Option<std::sync::Arc<tidings_agent::services::LocalCheck>>>();
of(&<tidings_agent::services::LocalServices>::member_maintenance(any::<&tidings_agent::services::LocalServices>())).is::<Option<tidings_agent::services::Maintenance>>();
of(&<tidings_agent::services::LocalServices>::changes(any::<&tidings_agent::services::LocalServices>())).is::<tokio::sync::watch::Receiver<u64>>();
of(&<tidings_agent::services::LocalServices>::stats(any::<&tidings_agent::services::LocalServices>())).is::<tidings_agent::services::LocalServiceStats>();
}
async fn c172(a2: impl FnOnce(&mut tidings::Instance) + Send + 'static) { of(&<tidings_agent::services::LocalServices>::update(any::<&tidings_agent::services::LocalServices>(), any::<&tidings::Key>(), like(&a2)).await).is::<Result<std::sync::Arc<tidings_agent::services::LocalInstance>, tidings_agent::services::LocalServiceError>>(); }
fn c173() where tidings_agent::services::LocalServices: Send + Sync + Clone + std::fmt::Debug {}
use tidings_agent::services::Maintenance as _;
fn c174() {
let tidings_agent::services::Maintenance { reason: _, until_ms: _ } = any::<&tidings_agent::services::Maintenance>();
of(&any::<&tidings_agent::services::Maintenance>().reason).is::<std::sync::Arc<str>>();
of(&any::<&tidings_agent::services::Maintenance>().until_ms).is::<Option<u64>>();
of(&<tidings_agent::services::Maintenance>::ends_after(any::<tidings_agent::services::Maintenance>(), any::<std::time::Duration>())).is::<tidings_agent::services::Maintenance>();
}
fn c175(a0: impl Into<std::sync::Arc<str>>) { of(&<tidings_agent::services::Maintenance>::new(like(&a0))).is::<tidings_agent::services::Maintenance>(); }
fn c176() where tidings_agent::services::Maintenance: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c177<'de>(x: tidings_agent::services::Maintenance) -> impl serde::Deserialize<'de> { x }
use tidings_agent::services::Origin as _;
fn c178() {
{ use tidings_agent::services::Origin as Closed; match any::<&tidings_agent::services::Origin>() { Closed::Program { .. } | Closed::Client { .. } => {} } }
if let tidings_agent::services::Origin::Program = any::<&tidings_agent::services::Origin>() { }
if let tidings_agent::services::Origin::Client = any::<&tidings_agent::services::Origin>() { }
}
fn c179() where tidings_agent::services::Origin: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_agent::services::PROGRAM_ENDED_TAG as _;
use tidings_agent::services::SERVICES_BYTES_MAX as _;
fn c180() { of(&tidings_agent::services::SERVICES_BYTES_MAX).is::<u64>(); }
use tidings_agent::services::ServiceDefinition as _;
fn c181() {
of(&any::<&tidings_agent::services::ServiceDefinition>().instance).is::<tidings::Instance>();
of(&any::<&tidings_agent::services::ServiceDefinition>().checks).is::<Vec<tidings_agent::checks::Check>>();
of(&any::<&tidings_agent::services::ServiceDefinition>().origin).is::<tidings_agent::services::Origin>();
of(&any::<&tidings_agent::services::ServiceDefinition>().external).is::<Option<tidings_agent::services::ExternalNode>>();
of(&any::<&tidings_agent::services::ServiceDefinition>().warning_weight).is::<Option<u32>>();
of(&<tidings_agent::services::ServiceDefinition>::new(any::<tidings::Instance>(), any::<tidings_agent::services::Origin>())).is::<tidings_agent::services::ServiceDefinition>();
of(&<tidings_agent::services::ServiceDefinition>::with_check(any::<tidings_agent::services::ServiceDefinition>(), any::<tidings_agent::checks::Check>())).is::<tidings_agent::services::ServiceDefinition>();
of(&<tidings_agent::services::ServiceDefinition>::on_node(any::<tidings_agent::services::ServiceDefinition>(), any::<tidings_agent::services::ExternalNode>())).is::<tidings_agent::services::ServiceDefinition>();
}
fn c182() where tidings_agent::services::ServiceDefinition: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
// Not checked, because it needs a type or trait that has no path here: tidings_agent::http::ConfigEntry.From
// Not checked, because it needs a type or trait that has no path here: tidings_agent::server::HttpError.From
// Not checked, because it needs a type or trait that has no path here: tidings_agent::services::LocalServiceError.From
// Not checked, because it needs a type or trait that has no path here: tidings_agent::services::LocalServiceError.From
// Not checked, because it needs a type or trait that has no path here: tidings_agent::services::Maintenance.From
// Not checked, because it needs a type or trait that has no path here: tidings_agent::services::Maintenance.From
