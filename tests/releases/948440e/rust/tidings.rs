// Written by tests/releases/rust_api.py. Do not edit.
use crate::type_checks::*;
use tidings::Instance as _;
fn c0() {
of(&any::<&tidings::Instance>().service).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Instance>().id).is::<tidings::record::Key>();
of(&any::<&tidings::Instance>().address).is::<tidings::record::Endpoint>();
of(&any::<&tidings::Instance>().version).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().ports).is::<std::collections::BTreeMap<std::sync::Arc<str>, u16>>();
of(&any::<&tidings::Instance>().addresses).is::<std::collections::BTreeMap<std::sync::Arc<str>, tidings::record::Endpoint>>();
of(&any::<&tidings::Instance>().tags).is::<std::collections::BTreeSet<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().meta).is::<std::collections::BTreeMap<std::sync::Arc<str>, std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().weight).is::<u32>();
of(&any::<&tidings::Instance>().group).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().namespace).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().zone).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().protocol).is::<Option<std::sync::Arc<str>>>();
of(&any::<&tidings::Instance>().status).is::<tidings::record::Status>();
of(&any::<&tidings::Instance>().registered_at).is::<u64>();
of(&<tidings::Instance>::WEIGHT_DEFAULT).is::<u32>();
of(&<tidings::Instance>::default_id(any::<&str>(), any::<&str>(), any::<u16>())).is::<tidings::record::Key>();
of(&<tidings::Instance>::with_id(any::<tidings::Instance>(), any::<&str>())).is::<tidings::Instance>();
of(&<tidings::Instance>::with_weight(any::<tidings::Instance>(), any::<u32>())).is::<tidings::Instance>();
of(&<tidings::Instance>::with_status(any::<tidings::Instance>(), any::<tidings::record::Status>())).is::<tidings::Instance>();
of(&<tidings::Instance>::check(any::<&tidings::Instance>())).is::<Result<(), tidings::record::InstanceError>>();
}
fn c1(a0: impl Into<std::sync::Arc<str>>, a1: impl Into<tidings::record::Endpoint>) { of(&<tidings::Instance>::new(like(&a0), like(&a1))).is::<Result<tidings::Instance, tidings::record::InstanceError>>(); }
fn c2(a1: impl Into<std::sync::Arc<str>>) {
of(&<tidings::Instance>::with_version(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_port(any::<tidings::Instance>(), like(&a1), any::<u16>())).is::<tidings::Instance>();
of(&<tidings::Instance>::with_tag(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_group(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_namespace(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_zone(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
of(&<tidings::Instance>::with_protocol(any::<tidings::Instance>(), like(&a1))).is::<tidings::Instance>();
}
fn c3(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<tidings::record::Endpoint>) { of(&<tidings::Instance>::with_address(any::<tidings::Instance>(), like(&a1), like(&a2))).is::<tidings::Instance>(); }
fn c4(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<std::sync::Arc<str>>) { of(&<tidings::Instance>::with_meta(any::<tidings::Instance>(), like(&a1), like(&a2))).is::<tidings::Instance>(); }
fn c5() where tidings::Instance: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {}
fn c6<'de>(x: tidings::Instance) -> impl serde::Deserialize<'de> { x }
use tidings::Member as _;
fn c7() {
of(&any::<&tidings::Member>().peer).is::<tidings::Peer>();
of(&any::<&tidings::Member>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Member>().zone).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Member>().state).is::<tidings::MemberState>();
of(&any::<&tidings::Member>().software).is::<std::sync::Arc<str>>();
of(&any::<&tidings::Member>().wire).is::<(u8, u8)>();
}
fn c8() where tidings::Member: Send + Sync + Clone + std::fmt::Debug {}
use tidings::MemberState as _;
fn c9() {
{ use tidings::MemberState as Closed; match any::<&tidings::MemberState>() { Closed::Reachable { .. } | Closed::Suspect { .. } | Closed::Unreachable { .. } | Closed::Down { .. } | Closed::Left { .. } => {} } }
if let tidings::MemberState::Reachable = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Suspect = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Unreachable = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Down = any::<&tidings::MemberState>() { }
if let tidings::MemberState::Left = any::<&tidings::MemberState>() { }
of(&<tidings::MemberState>::as_str(any::<tidings::MemberState>())).is::<&'static str>();
of(&<tidings::MemberState>::is_present(any::<tidings::MemberState>())).is::<bool>();
}
fn c10() where tidings::MemberState: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c11<'de>(x: tidings::MemberState) -> impl serde::Deserialize<'de> { x }
use tidings::NodeId as _;
fn c12() {
let tidings::NodeId { 0: _ } = any::<&tidings::NodeId>();
of(&any::<&tidings::NodeId>().0).is::<u64>();
}
fn c13() where tidings::NodeId: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c14<'de>(x: tidings::NodeId) -> impl serde::Deserialize<'de> { x }
use tidings::Peer as _;
fn c15() {
let tidings::Peer { id: _, addr: _, generation: _, nonce: _ } = any::<&tidings::Peer>();
of(&any::<&tidings::Peer>().id).is::<tidings::NodeId>();
of(&any::<&tidings::Peer>().addr).is::<std::net::SocketAddr>();
of(&any::<&tidings::Peer>().generation).is::<tidings::peer::Generation>();
of(&any::<&tidings::Peer>().nonce).is::<u64>();
of(&<tidings::Peer>::rank(any::<&tidings::Peer>())).is::<(tidings::peer::Generation, u64)>();
of(&<tidings::Peer>::epoch(any::<&tidings::Peer>())).is::<tidings::peer::Epoch>();
of(&<tidings::Peer>::is_same_start(any::<&tidings::Peer>(), any::<&tidings::Peer>())).is::<bool>();
}
fn c16() where tidings::Peer: Send + Sync + Clone + Copy + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c17<'de>(x: tidings::Peer) -> impl serde::Deserialize<'de> { x }
use tidings::Registry as _;
async fn c18() {
of(&<tidings::Registry>::builder(any::<&str>(), any::<&str>())).is::<tidings::registry::Builder>();
of(&<tidings::Registry>::peer(any::<&tidings::Registry>())).is::<tidings::Peer>();
of(&<tidings::Registry>::id(any::<&tidings::Registry>())).is::<tidings::NodeId>();
of(&<tidings::Registry>::name(any::<&tidings::Registry>())).is::<&std::sync::Arc<str>>();
of(&<tidings::Registry>::local_addr(any::<&tidings::Registry>())).is::<std::net::SocketAddr>();
of(&<tidings::Registry>::is_insecure(any::<&tidings::Registry>())).is::<bool>();
of(&send(<tidings::Registry>::register(any::<&tidings::Registry>(), any::<tidings::Instance>())).await).is::<Result<tidings::registry::Registration, tidings::registry::RegisterError>>();
of(&<tidings::Registry>::lookup(any::<&tidings::Registry>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>();
of(&<tidings::Registry>::last_known(any::<&tidings::Registry>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>();
of(&send(<tidings::Registry>::discover(any::<&tidings::Registry>(), any::<&str>(), any::<std::time::Duration>())).await).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::Missing>>();
of(&<tidings::Registry>::reader(any::<&tidings::Registry>())).is::<tidings::registry::Reader>();
of(&<tidings::Registry>::saved_view(any::<&tidings::Registry>())).is::<Option<tidings::registry::SavedView>>();
of(&<tidings::Registry>::services(any::<&tidings::Registry>())).is::<Vec<std::sync::Arc<tidings::registry::Service>>>();
of(&<tidings::Registry>::watch(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::registry::Watch>();
of(&<tidings::Registry>::events(any::<&tidings::Registry>())).is::<tidings::registry::Events>();
of(&send(<tidings::Registry>::stats(any::<&tidings::Registry>())).await).is::<Result<tidings::registry::Stats, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::explain(any::<&tidings::Registry>(), any::<tidings::NodeId>())).await).is::<Result<Option<tidings::registry::Explanation>, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::rtts(any::<&tidings::Registry>())).await).is::<Result<std::collections::BTreeMap<tidings::NodeId, tidings::detector::Rtt>, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::forget(any::<&tidings::Registry>(), any::<tidings::NodeId>())).await).is::<Result<(), tidings::registry::ForgetError>>();
of(&send(<tidings::Registry>::keys(any::<&tidings::Registry>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&send(<tidings::Registry>::add_key(any::<&tidings::Registry>(), any::<tidings::registry::ClusterKey>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&send(<tidings::Registry>::use_key(any::<&tidings::Registry>(), any::<tidings::registry::KeyId>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&send(<tidings::Registry>::remove_key(any::<&tidings::Registry>(), any::<tidings::registry::KeyId>())).await).is::<Result<tidings::registry::KeysStatus, tidings::registry::KeysError>>();
of(&<tidings::Registry>::keyring(any::<&tidings::Registry>())).is::<tokio::sync::watch::Receiver<Option<tidings::registry::Keyring>>>();
of(&<tidings::Registry>::status(any::<&tidings::Registry>())).is::<tidings::registry::Status>();
of(&send(<tidings::Registry>::ready(any::<&tidings::Registry>())).await).is::<Result<(), tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::stopped(any::<&tidings::Registry>())).await).is::<tidings::registry::StopReason>();
of(&send(<tidings::Registry>::leave(any::<&tidings::Registry>())).await).is::<Result<(), tidings::registry::LeaveError>>();
of(&send(<tidings::Registry>::agreement(any::<&tidings::Registry>())).await).is::<Result<tidings::node::Agreement, tidings::registry::StopReason>>();
of(&send(<tidings::Registry>::agreed(any::<&tidings::Registry>(), any::<f64>(), any::<std::time::Duration>())).await).is::<Result<tidings::node::Agreement, tidings::registry::StopReason>>();
of(&<tidings::Registry>::gate(any::<&tidings::Registry>())).is::<&tidings::registry::Gate>();
of(&send(<tidings::Registry>::drain(any::<&tidings::Registry>(), any::<std::time::Duration>())).await).is::<Result<tidings::registry::Drained, tidings::registry::LeaveError>>();
of(&<tidings::Registry>::age(any::<&tidings::Registry>(), any::<&tidings::peer::Evidence>())).is::<Option<std::time::Duration>>();
}
fn c19<R>(a2: impl FnOnce(&tidings::registry::Service) -> R) { of(&<tidings::Registry>::read::<R>(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::registry::LookupError>>(); }
async fn c20(a1: impl IntoIterator<Item: Into<String>>) { of(&<tidings::Registry>::require_services(any::<&tidings::Registry>(), like(&a1), any::<std::time::Duration>()).await).is::<Result<(), tidings::registry::Missing>>(); }
fn c21(a1: impl IntoIterator<Item = std::net::SocketAddr>) { of(&<tidings::Registry>::join(any::<&tidings::Registry>(), like(&a1))).is::<Result<(), tidings::registry::StopReason>>(); }
fn c22() where tidings::Registry: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery + tidings::select::discovery::Registry<Offer = tidings::registry::Registration, Error = tidings::registry::RegisterError> {}
use tidings::contact as _;
use tidings::contact::CONTACTS_MAX as _;
use tidings::contact::REMEMBERED_MAX as _;
use tidings::counters as _;
use tidings::counters::Counters as _;
use tidings::detector as _;
use tidings::detector::AWAITED_MAX as _;
use tidings::detector::CASES_MAX as _;
use tidings::detector::CASES_WHILE_LOST_MAX as _;
use tidings::detector::HELPS_MAX as _;
use tidings::detector::Rtt as _;
fn c23() {
let tidings::detector::Rtt { smoothed: _, deviation: _ } = any::<&tidings::detector::Rtt>();
of(&any::<&tidings::detector::Rtt>().smoothed).is::<std::time::Duration>();
of(&any::<&tidings::detector::Rtt>().deviation).is::<std::time::Duration>();
of(&<tidings::detector::Rtt>::first(any::<std::time::Duration>())).is::<tidings::detector::Rtt>();
of(&<tidings::detector::Rtt>::note(any::<&mut tidings::detector::Rtt>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings::detector::Rtt>::timeout(any::<&tidings::detector::Rtt>(), any::<std::time::Duration>())).is::<std::time::Duration>();
}
fn c24() where tidings::detector::Rtt: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::detector::Watch as _;
fn c25() { of(&any::<&tidings::detector::Watch>().evict_after).is::<std::time::Duration>(); }
fn c26() where tidings::detector::Watch: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::effect as _;
use tidings::effect::Datagram as _;
use tidings::effect::Event as _;
fn c27() {
if let tidings::effect::Event::Ready = any::<&tidings::effect::Event>() { }
if let tidings::effect::Event::MemberUp(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::effect::Event::MemberChanged(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::effect::Event::MemberDown(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::effect::Event::MemberLeft(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::effect::Event::MemberForgotten(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); }
if let tidings::effect::Event::ServiceUp { owner, instance } = any::<&tidings::effect::Event>() { of(owner).is::<tidings::NodeId>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); }
if let tidings::effect::Event::ServiceChanged { owner, before, instance } = any::<&tidings::effect::Event>() { of(owner).is::<tidings::NodeId>(); of(before).is::<std::sync::Arc<tidings::Instance>>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); }
if let tidings::effect::Event::ServiceDown { owner, instance, reason } = any::<&tidings::effect::Event>() { of(owner).is::<tidings::NodeId>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); of(reason).is::<tidings::effect::GoneReason>(); }
if let tidings::effect::Event::PartitionSuspected(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::effect::Split>>(); }
if let tidings::effect::Event::PartitionOver = any::<&tidings::effect::Event>() { }
if let tidings::effect::Event::CutOff(f0) = any::<&tidings::effect::Event>() { of(f0).is::<bool>(); }
if let tidings::effect::Event::Forgetting { id, result } = any::<&tidings::effect::Event>() { of(id).is::<tidings::NodeId>(); of(result).is::<Result<(), tidings::effect::NotForgotten>>(); }
if let tidings::effect::Event::MassDropOver { service } = any::<&tidings::effect::Event>() { of(service).is::<std::sync::Arc<str>>(); }
if let tidings::effect::Event::Warning(f0) = any::<&tidings::effect::Event>() { of(f0).is::<tidings::effect::Warning>(); }
if let tidings::effect::Event::Fatal(f0) = any::<&tidings::effect::Event>() { of(f0).is::<tidings::effect::Fatal>(); }
}
fn c28() where tidings::effect::Event: Send + Sync + Clone + std::fmt::Debug {}
use tidings::effect::Fatal as _;
fn c29() { if let tidings::effect::Fatal::DuplicateName { name, id, addr } = any::<&tidings::effect::Fatal>() { of(name).is::<std::sync::Arc<str>>(); of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); } }
fn c30() where tidings::effect::Fatal: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::effect::GoneReason as _;
fn c31() {
{ use tidings::effect::GoneReason as Closed; match any::<&tidings::effect::GoneReason>() { Closed::Withdrawn { .. } | Closed::OwnerLeft { .. } | Closed::OwnerDown { .. } | Closed::OwnerRestarted { .. } | Closed::Forgotten { .. } => {} } }
if let tidings::effect::GoneReason::Withdrawn = any::<&tidings::effect::GoneReason>() { }
if let tidings::effect::GoneReason::OwnerLeft = any::<&tidings::effect::GoneReason>() { }
if let tidings::effect::GoneReason::OwnerDown = any::<&tidings::effect::GoneReason>() { }
if let tidings::effect::GoneReason::OwnerRestarted = any::<&tidings::effect::GoneReason>() { }
if let tidings::effect::GoneReason::Forgotten = any::<&tidings::effect::GoneReason>() { }
of(&<tidings::effect::GoneReason>::as_str(any::<tidings::effect::GoneReason>())).is::<&'static str>();
}
fn c32() where tidings::effect::GoneReason: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::effect::Heard as _;
fn c33() {
let tidings::effect::Heard { confirmed: _, unconfirmed: _ } = any::<&tidings::effect::Heard>();
of(&any::<&tidings::effect::Heard>().confirmed).is::<usize>();
of(&any::<&tidings::effect::Heard>().unconfirmed).is::<Vec<tidings::effect::Unconfirmed>>();
}
fn c34() where tidings::effect::Heard: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::effect::Input as _;
use tidings::effect::InputError as _;
fn c35() {
if let tidings::effect::InputError::Malformed(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<&'static str>(); }
if let tidings::effect::InputError::NotAccepted(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<&'static str>(); }
if let tidings::effect::InputError::RecordTooLarge { bytes, limit } = any::<&tidings::effect::InputError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::effect::InputError::TooManyRecords { count, limit } = any::<&tidings::effect::InputError>() { of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::effect::InputError::TooManyChanges { limit } = any::<&tidings::effect::InputError>() { of(limit).is::<u32>(); }
if let tidings::effect::InputError::UnknownInstance(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<tidings::record::Key>(); }
if let tidings::effect::InputError::NotForgotten(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<tidings::effect::NotForgotten>(); }
if let tidings::effect::InputError::Draining = any::<&tidings::effect::InputError>() { }
if let tidings::effect::InputError::HasLeft = any::<&tidings::effect::InputError>() { }
if let tidings::effect::InputError::Bug(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<&'static str>(); }
}
fn c36() where tidings::effect::InputError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::effect::KeyProblem as _;
fn c37() {
{ use tidings::effect::KeyProblem as Closed; match any::<&tidings::effect::KeyProblem>() { Closed::Unknown { .. } | Closed::DoesNotOpen { .. } | Closed::NoKey { .. } | Closed::Clear { .. } | Closed::Refused { .. } => {} } }
if let tidings::effect::KeyProblem::Unknown { id } = any::<&tidings::effect::KeyProblem>() { of(id).is::<u8>(); }
if let tidings::effect::KeyProblem::DoesNotOpen { id } = any::<&tidings::effect::KeyProblem>() { of(id).is::<u8>(); }
if let tidings::effect::KeyProblem::NoKey { id } = any::<&tidings::effect::KeyProblem>() { of(id).is::<u8>(); }
if let tidings::effect::KeyProblem::Clear = any::<&tidings::effect::KeyProblem>() { }
if let tidings::effect::KeyProblem::Refused = any::<&tidings::effect::KeyProblem>() { }
}
fn c38() where tidings::effect::KeyProblem: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::effect::NotForgotten as _;
fn c39() {
if let tidings::effect::NotForgotten::Unknown { id } = any::<&tidings::effect::NotForgotten>() { of(id).is::<tidings::NodeId>(); }
if let tidings::effect::NotForgotten::CutOff = any::<&tidings::effect::NotForgotten>() { }
if let tidings::effect::NotForgotten::Reachable { state } = any::<&tidings::effect::NotForgotten>() { of(state).is::<tidings::MemberState>(); }
if let tidings::effect::NotForgotten::Gone { state } = any::<&tidings::effect::NotForgotten>() { of(state).is::<tidings::MemberState>(); }
if let tidings::effect::NotForgotten::Undecided = any::<&tidings::effect::NotForgotten>() { }
if let tidings::effect::NotForgotten::TooMany { limit } = any::<&tidings::effect::NotForgotten>() { of(limit).is::<usize>(); }
}
fn c40() where tidings::effect::NotForgotten: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::effect::Outbox as _;
use tidings::effect::Reply as _;
use tidings::effect::Request as _;
use tidings::effect::SPLIT_NAMES_MAX as _;
fn c41() { of(&tidings::effect::SPLIT_NAMES_MAX).is::<usize>(); }
use tidings::effect::SPLIT_ZONES_MAX as _;
fn c42() { of(&tidings::effect::SPLIT_ZONES_MAX).is::<usize>(); }
use tidings::effect::Split as _;
fn c43() { of(&any::<&tidings::effect::Split>().zones).is::<std::collections::BTreeMap<std::sync::Arc<str>, (usize, usize)>>(); }
fn c44() where tidings::effect::Split: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + std::fmt::Display {}
use tidings::effect::StreamFailure as _;
use tidings::effect::Unconfirmed as _;
fn c45() {
of(&any::<&tidings::effect::Unconfirmed>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::effect::Unconfirmed>().id).is::<tidings::NodeId>();
of(&any::<&tidings::effect::Unconfirmed>().addr).is::<std::net::SocketAddr>();
}
fn c46() where tidings::effect::Unconfirmed: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::effect::Warning as _;
fn c47() {
if let tidings::effect::Warning::OtherCluster { from, theirs, ours } = any::<&tidings::effect::Warning>() { of(from).is::<std::net::SocketAddr>(); of(theirs).is::<u32>(); of(ours).is::<u32>(); }
if let tidings::effect::Warning::WireVersion { from, theirs, ours } = any::<&tidings::effect::Warning>() { of(from).is::<std::net::SocketAddr>(); of(theirs).is::<(u8, u8)>(); of(ours).is::<(u8, u8)>(); }
if let tidings::effect::Warning::DuplicateName { name, id, addr } = any::<&tidings::effect::Warning>() { of(name).is::<std::sync::Arc<str>>(); of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings::effect::Warning::Cloned { id, addr } = any::<&tidings::effect::Warning>() { of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings::effect::Warning::Key { from, problem } = any::<&tidings::effect::Warning>() { of(from).is::<std::net::SocketAddr>(); of(problem).is::<tidings::effect::KeyProblem>(); }
if let tidings::effect::Warning::NoSeedAnswers { seeds, tries } = any::<&tidings::effect::Warning>() { of(seeds).is::<usize>(); of(tries).is::<u32>(); }
if let tidings::effect::Warning::OlderThanPeers { known, taken } = any::<&tidings::effect::Warning>() { of(known).is::<tidings::peer::Epoch>(); of(taken).is::<tidings::peer::Epoch>(); }
}
fn c48() where tidings::effect::Warning: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::effect::WhyUnconfirmed as _;
fn c49() {
{ use tidings::effect::WhyUnconfirmed as Closed; match any::<&tidings::effect::WhyUnconfirmed>() { Closed::Unreachable { .. } | Closed::Silent { .. } => {} } }
if let tidings::effect::WhyUnconfirmed::Unreachable = any::<&tidings::effect::WhyUnconfirmed>() { }
if let tidings::effect::WhyUnconfirmed::Silent = any::<&tidings::effect::WhyUnconfirmed>() { }
of(&<tidings::effect::WhyUnconfirmed>::as_str(any::<tidings::effect::WhyUnconfirmed>())).is::<&'static str>();
}
fn c50() where tidings::effect::WhyUnconfirmed: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::guard as _;
use tidings::guard::DROP_LEAST as _;
use tidings::guard::DROP_OVER_PERCENT as _;
use tidings::guard::DROP_PERCENT as _;
use tidings::guard::DROP_WINDOW as _;
use tidings::histogram as _;
use tidings::histogram::BOUNDS_US as _;
fn c51() { of(&tidings::histogram::BOUNDS_US).is::<[u64; 16]>(); }
use tidings::histogram::Histogram as _;
fn c52() {
of(&<tidings::histogram::Histogram>::note(any::<&mut tidings::histogram::Histogram>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings::histogram::Histogram>::counts(any::<&tidings::histogram::Histogram>())).is::<&[u64]>();
of(&<tidings::histogram::Histogram>::sum(any::<&tidings::histogram::Histogram>())).is::<std::time::Duration>();
}
fn c53() where tidings::histogram::Histogram: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::knobs as _;
use tidings::knobs::KNOBS as _;
use tidings::knobs::Knob as _;
use tidings::knobs::KnobError as _;
use tidings::knobs::Value as _;
use tidings::knobs::check as _;
use tidings::knobs::knob as _;
use tidings::knobs::parse as _;
use tidings::net as _;
use tidings::net::advertise as _;
use tidings::net::advertise::Advertise as _;
fn c54() { of(any::<&tidings::net::advertise::Advertise>()).is::<tidings::registry::Advertise>(); }
use tidings::net::advertise::AdvertiseError as _;
fn c55() { of(any::<&tidings::net::advertise::AdvertiseError>()).is::<tidings::registry::AdvertiseError>(); }
use tidings::net::driver as _;
use tidings::net::driver::DriveError as _;
use tidings::net::driver::LEAVE_LINGER as _;
use tidings::net::gate as _;
use tidings::net::gate::Draining as _;
fn c56() { of(any::<&tidings::net::gate::Draining>()).is::<tidings::registry::Draining>(); }
use tidings::net::gate::Gate as _;
fn c57() { of(any::<&tidings::net::gate::Gate>()).is::<tidings::registry::Gate>(); }
use tidings::net::gate::Pass as _;
fn c58() { of(any::<&tidings::net::gate::Pass>()).is::<tidings::registry::Pass>(); }
use tidings::net::kept as _;
use tidings::net::kept::DataDir as _;
use tidings::net::kept::KeptError as _;
use tidings::net::kept::PEERS_MAX as _;
use tidings::net::kept::STATE_BYTES_MAX as _;
use tidings::net::kept::Start as _;
use tidings::net::kept_ring as _;
use tidings::net::kept_view as _;
use tidings::net::kept_view::SAVED_AGE_MAX as _;
use tidings::net::kept_view::SAVED_INSTANCES_MAX as _;
use tidings::net::kept_view::SavedView as _;
fn c59() { of(any::<&tidings::net::kept_view::SavedView>()).is::<tidings::registry::SavedView>(); }
use tidings::net::kept_view::VIEW_BYTES_MAX as _;
use tidings::net::keys as _;
use tidings::net::keys::ClusterKey as _;
fn c60() { of(any::<&tidings::net::keys::ClusterKey>()).is::<tidings::registry::ClusterKey>(); }
use tidings::net::keys::KEYS_MAX as _;
use tidings::net::keys::KEY_BYTES as _;
use tidings::net::keys::KEY_PREFIX as _;
use tidings::net::keys::KeyError as _;
fn c61() { of(any::<&tidings::net::keys::KeyError>()).is::<tidings::registry::KeyError>(); }
use tidings::net::keys::KeyId as _;
use tidings::net::keys::KeyInfo as _;
fn c62() { of(any::<&tidings::net::keys::KeyInfo>()).is::<tidings::registry::KeyInfo>(); }
use tidings::net::keys::Keyring as _;
fn c63() { of(any::<&tidings::net::keys::Keyring>()).is::<tidings::registry::Keyring>(); }
use tidings::net::keys::KeyringError as _;
fn c64() { of(any::<&tidings::net::keys::KeyringError>()).is::<tidings::registry::KeyringError>(); }
use tidings::net::quic as _;
use tidings::net::quic::Inbound as _;
use tidings::net::quic::StartError as _;
use tidings::net::quic::StreamLimits as _;
use tidings::net::quic::StreamStats as _;
use tidings::net::quic::Streams as _;
use tidings::net::recorder as _;
use tidings::net::recorder::QUEUE_BYTES_MAX as _;
use tidings::net::recorder::QUEUE_FRAMES_MAX as _;
use tidings::net::recorder::RECORDING_BYTES_MAX as _;
use tidings::net::recorder::RecordError as _;
use tidings::net::recorder::RecordPlan as _;
use tidings::net::recorder::RecordStats as _;
use tidings::net::rotate as _;
use tidings::net::rotate::KeysError as _;
fn c65() { of(any::<&tidings::net::rotate::KeysError>()).is::<tidings::registry::KeysError>(); }
use tidings::net::rotate::KeysStatus as _;
fn c66() { of(any::<&tidings::net::rotate::KeysStatus>()).is::<tidings::registry::KeysStatus>(); }
use tidings::net::rotate::MemberKeys as _;
fn c67() { of(any::<&tidings::net::rotate::MemberKeys>()).is::<tidings::registry::MemberKeys>(); }
use tidings::net::rotate::PemFiles as _;
fn c68() { of(any::<&tidings::net::rotate::PemFiles>()).is::<tidings::registry::PemFiles>(); }
use tidings::net::rotate::TrustError as _;
use tidings::net::seal as _;
use tidings::net::seal::CIPHER_NAME as _;
use tidings::net::seal::KEY_REFUSALS_PER_SECOND as _;
use tidings::net::seal::OpenError as _;
use tidings::net::seal::Opened as _;
use tidings::net::seal::Plaintext as _;
fn c69() { of(any::<&tidings::net::seal::Plaintext>()).is::<tidings::registry::Plaintext>(); }
use tidings::net::seal::SESSIONS_MAX as _;
use tidings::net::seal::STARTS_MAX as _;
use tidings::net::seal::Seal as _;
use tidings::net::seal::SealError as _;
use tidings::net::seal::SealStats as _;
fn c70() { of(any::<&tidings::net::seal::SealStats>()).is::<tidings::registry::SealStats>(); }
use tidings::net::seal::WINDOW as _;
use tidings::net::socket as _;
use tidings::net::socket::BindError as _;
use tidings::net::socket::Drops as _;
use tidings::net::socket::QUIC_DATAGRAM_BYTES_MAX as _;
use tidings::net::socket::QUIC_FIRST_BYTE as _;
use tidings::net::socket::QUIC_QUEUE_DATAGRAMS_MAX as _;
use tidings::net::socket::Socket as _;
use tidings::net::socket::SocketStats as _;
use tidings::net::socket::Traffic as _;
use tidings::net::stats as _;
use tidings::net::stats::DriverStats as _;
fn c71() { of(any::<&tidings::net::stats::DriverStats>()).is::<tidings::registry::DriverStats>(); }
use tidings::net::stats::Explanation as _;
fn c72() { of(any::<&tidings::net::stats::Explanation>()).is::<tidings::registry::Explanation>(); }
use tidings::net::stats::Health as _;
fn c73() { of(any::<&tidings::net::stats::Health>()).is::<tidings::registry::Health>(); }
use tidings::net::stats::STALL as _;
use tidings::net::stats::Stats as _;
fn c74() { of(any::<&tidings::net::stats::Stats>()).is::<tidings::registry::Stats>(); }
use tidings::net::stats::WorkStats as _;
use tidings::net::target as _;
use tidings::net::target::EXEC_MAX as _;
use tidings::net::target::TARGETS_BYTES_MAX as _;
use tidings::net::target::TARGET_ADDRS_MAX as _;
use tidings::net::target::Target as _;
fn c75() { of(any::<&tidings::net::target::Target>()).is::<tidings::registry::Target>(); }
use tidings::net::target::TargetError as _;
fn c76() { of(any::<&tidings::net::target::TargetError>()).is::<tidings::registry::TargetError>(); }
use tidings::net::tls as _;
use tidings::net::tls::ClusterTls as _;
use tidings::net::tls::DEVELOPMENT_KEY as _;
use tidings::net::tls::EXPIRES_SOON as _;
use tidings::net::tls::MEMBER_NAME as _;
use tidings::net::tls::PemError as _;
use tidings::net::tls::TlsError as _;
use tidings::node as _;
use tidings::node::ASK_AGAIN_AFTER as _;
use tidings::node::Agreement as _;
fn c77() {
let tidings::node::Agreement { members: _, agreeing: _ } = any::<&tidings::node::Agreement>();
of(&any::<&tidings::node::Agreement>().members).is::<usize>();
of(&any::<&tidings::node::Agreement>().agreeing).is::<usize>();
of(&<tidings::node::Agreement>::share(any::<&tidings::node::Agreement>())).is::<f64>();
}
fn c78() where tidings::node::Agreement: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::node::CANARIES_MAX as _;
use tidings::node::CHANGES_AT_ONCE as _;
use tidings::node::CHANGES_PER_SECOND as _;
use tidings::node::Config as _;
use tidings::node::DOWN_KEPT as _;
use tidings::node::EPOCHS_TAKEN_MAX as _;
use tidings::node::FORGETS_MAX as _;
use tidings::node::GOODBYES_MAX as _;
use tidings::node::HELLOS_PER_SECOND as _;
use tidings::node::LIMBO_BYTES_MAX as _;
use tidings::node::LIMBO_MAX as _;
use tidings::node::NOTICES_AT_ONCE as _;
use tidings::node::NOTICE_REPEAT_MAX as _;
use tidings::node::Node as _;
use tidings::node::OWN_CHANGES_AT_ONCE as _;
use tidings::node::OWN_CHANGES_PER_SECOND as _;
use tidings::node::PARTITION_HOLD as _;
use tidings::node::QueueLengths as _;
use tidings::node::REFUSALS_PER_SECOND as _;
use tidings::node::Reachability as _;
use tidings::node::SURVEYED_AT_ONCE as _;
use tidings::node::Tuning as _;
fn c79() where tidings::node::Tuning: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::node::ViewDigest as _;
use tidings::node::exchange as _;
use tidings::node::exchange::CONVERSATIONS_MAX as _;
use tidings::pace as _;
use tidings::pace::WARNED_MAX as _;
use tidings::pace::WARN_AGAIN_AFTER as _;
use tidings::peer as _;
use tidings::peer::EPOCH_MAX as _;
fn c80() { of(&tidings::peer::EPOCH_MAX).is::<tidings::peer::Epoch>(); }
use tidings::peer::Epoch as _;
fn c81() { of(any::<&tidings::peer::Epoch>()).is::<u64>(); }
use tidings::peer::Evidence as _;
fn c82() {
of(&<tidings::peer::Evidence>::note(any::<&tidings::peer::Evidence>(), any::<tidings::time::Time>())).is::<()>();
of(&<tidings::peer::Evidence>::last(any::<&tidings::peer::Evidence>())).is::<Option<tidings::time::Time>>();
}
fn c83() where tidings::peer::Evidence: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings::peer::Generation as _;
fn c84() {
of(&<tidings::peer::Generation>::first(any::<tidings::peer::Epoch>())).is::<tidings::peer::Generation>();
of(&<tidings::peer::Generation>::new(any::<tidings::peer::Epoch>(), any::<u16>())).is::<tidings::peer::Generation>();
of(&<tidings::peer::Generation>::epoch(any::<tidings::peer::Generation>())).is::<tidings::peer::Epoch>();
of(&<tidings::peer::Generation>::bump(any::<tidings::peer::Generation>())).is::<u16>();
of(&<tidings::peer::Generation>::renewed(any::<tidings::peer::Generation>())).is::<Option<tidings::peer::Generation>>();
}
fn c85() where tidings::peer::Generation: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c86<'de>(x: tidings::peer::Generation) -> impl serde::Deserialize<'de> { x }
use tidings::peer::Member as _;
fn c87() { of(any::<&tidings::peer::Member>()).is::<tidings::Member>(); }
use tidings::peer::MemberState as _;
fn c88() { of(any::<&tidings::peer::MemberState>()).is::<tidings::MemberState>(); }
use tidings::peer::NodeId as _;
fn c89() { of(any::<&tidings::peer::NodeId>()).is::<tidings::NodeId>(); }
use tidings::peer::Peer as _;
fn c90() { of(any::<&tidings::peer::Peer>()).is::<tidings::Peer>(); }
use tidings::pool as _;
use tidings::pool::Pool as _;
use tidings::profile as _;
use tidings::profile::Profile as _;
fn c91() {
{ use tidings::profile::Profile as Closed; match any::<&tidings::profile::Profile>() { Closed::Lan { .. } | Closed::Wan { .. } | Closed::Local { .. } => {} } }
if let tidings::profile::Profile::Lan = any::<&tidings::profile::Profile>() { }
if let tidings::profile::Profile::Wan = any::<&tidings::profile::Profile>() { }
if let tidings::profile::Profile::Local = any::<&tidings::profile::Profile>() { }
of(&<tidings::profile::Profile>::ALL).is::<[tidings::profile::Profile; 3]>();
of(&<tidings::profile::Profile>::as_str(any::<tidings::profile::Profile>())).is::<&'static str>();
of(&<tidings::profile::Profile>::tuning(any::<tidings::profile::Profile>())).is::<tidings::node::Tuning>();
of(&<tidings::profile::Profile>::conditions(any::<tidings::profile::Profile>())).is::<tidings::promise::Conditions>();
of(&<tidings::profile::Profile>::detecting_within(any::<tidings::profile::Profile>(), any::<std::time::Duration>())).is::<Result<tidings::node::Tuning, tidings::knobs::KnobError>>();
}
fn c92<'k>(a2: impl IntoIterator<Item = &'k (&'static tidings::knobs::Knob, tidings::knobs::Value)>) { of(&<tidings::profile::Profile>::settle(any::<tidings::profile::Profile>(), any::<Option<std::time::Duration>>(), like(&a2))).is::<Result<tidings::node::Tuning, tidings::knobs::KnobError>>(); }
fn c93() where tidings::profile::Profile: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = tidings::knobs::KnobError> {}
use tidings::promise as _;
use tidings::promise::Conditions as _;
use tidings::promise::Promise as _;
use tidings::record as _;
use tidings::record::Content as _;
use tidings::record::Endpoint as _;
fn c94() {
let tidings::record::Endpoint { host: _, port: _ } = any::<&tidings::record::Endpoint>();
of(&any::<&tidings::record::Endpoint>().host).is::<tidings::record::Host>();
of(&any::<&tidings::record::Endpoint>().port).is::<u16>();
}
fn c95(a0: impl Into<std::sync::Arc<str>>) { of(&<tidings::record::Endpoint>::named(like(&a0), any::<u16>())).is::<tidings::record::Endpoint>(); }
fn c96() where tidings::record::Endpoint: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + From<std::net::SocketAddr> + From<(std::net::IpAddr, u16)> + std::fmt::Display + std::str::FromStr<Err = tidings::record::InstanceError> {}
fn c97<'de>(x: tidings::record::Endpoint) -> impl serde::Deserialize<'de> { x }
use tidings::record::Host as _;
fn c98() {
{ use tidings::record::Host as Closed; match any::<&tidings::record::Host>() { Closed::Ip { .. } | Closed::Name { .. } => {} } }
if let tidings::record::Host::Ip(f0) = any::<&tidings::record::Host>() { of(f0).is::<std::net::IpAddr>(); }
if let tidings::record::Host::Name(f0) = any::<&tidings::record::Host>() { of(f0).is::<std::sync::Arc<str>>(); }
}
fn c99() where tidings::record::Host: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c100<'de>(x: tidings::record::Host) -> impl serde::Deserialize<'de> { x }
use tidings::record::Instance as _;
fn c101() { of(any::<&tidings::record::Instance>()).is::<tidings::Instance>(); }
use tidings::record::InstanceError as _;
fn c102() {
if let tidings::record::InstanceError::Empty { what } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); }
if let tidings::record::InstanceError::TooLong { what, value, bytes, limit } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::record::InstanceError::TooMany { what, count, limit } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::record::InstanceError::Character { what, value, character } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(character).is::<char>(); }
if let tidings::record::InstanceError::WhiteSpace { what, value } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); }
if let tidings::record::InstanceError::Status { value } = any::<&tidings::record::InstanceError>() { of(value).is::<String>(); }
if let tidings::record::InstanceError::Weight { weight, limit } = any::<&tidings::record::InstanceError>() { of(weight).is::<u32>(); of(limit).is::<u32>(); }
if let tidings::record::InstanceError::Address { value } = any::<&tidings::record::InstanceError>() { of(value).is::<String>(); }
}
fn c103() where tidings::record::InstanceError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::StartError: From<tidings::record::InstanceError> {}
use tidings::record::Key as _;
fn c104() {
of(&<tidings::record::Key>::MEMBER).is::<&'static str>();
of(&<tidings::record::Key>::as_str(any::<&tidings::record::Key>())).is::<&str>();
of(&<tidings::record::Key>::is_member(any::<&tidings::record::Key>())).is::<bool>();
of(&<tidings::record::Key>::member()).is::<tidings::record::Key>();
}
fn c105() where tidings::record::Key: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c106<'de>(x: tidings::record::Key) -> impl serde::Deserialize<'de> { x }
fn c107<'r>(x: tidings::record::Key) -> impl From<&'r str> { x }
use tidings::record::MemberRecord as _;
use tidings::record::Owner as _;
use tidings::record::Status as _;
fn c108() {
{ use tidings::record::Status as Closed; match any::<&tidings::record::Status>() { Closed::Starting { .. } | Closed::Passing { .. } | Closed::Warning { .. } | Closed::Critical { .. } | Closed::Draining { .. } | Closed::Maintenance { .. } => {} } }
if let tidings::record::Status::Starting = any::<&tidings::record::Status>() { }
if let tidings::record::Status::Passing = any::<&tidings::record::Status>() { }
if let tidings::record::Status::Warning = any::<&tidings::record::Status>() { }
if let tidings::record::Status::Critical = any::<&tidings::record::Status>() { }
if let tidings::record::Status::Draining = any::<&tidings::record::Status>() { }
if let tidings::record::Status::Maintenance(f0) = any::<&tidings::record::Status>() { of(f0).is::<std::sync::Arc<str>>(); }
of(&<tidings::record::Status>::is_serving(any::<&tidings::record::Status>())).is::<bool>();
of(&<tidings::record::Status>::as_str(any::<&tidings::record::Status>())).is::<&'static str>();
}
fn c109() where tidings::record::Status: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + Default + serde::Serialize + std::str::FromStr<Err = tidings::record::InstanceError> + std::fmt::Display {}
fn c110<'de>(x: tidings::record::Status) -> impl serde::Deserialize<'de> { x }
use tidings::record::Version as _;
fn c111() { of(any::<&tidings::record::Version>()).is::<u64>(); }
use tidings::record::check_name as _;
fn c112() { of(&tidings::record::check_name(any::<&'static str>(), any::<&str>())).is::<Result<(), tidings::record::InstanceError>>(); }
use tidings::record::limits as _;
use tidings::record::limits::HOST_BYTES_MAX as _;
fn c113() { of(&tidings::record::limits::HOST_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::ID_BYTES_MAX as _;
fn c114() { of(&tidings::record::limits::ID_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::META_KEY_BYTES_MAX as _;
fn c115() { of(&tidings::record::limits::META_KEY_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::META_MAX as _;
fn c116() { of(&tidings::record::limits::META_MAX).is::<usize>(); }
use tidings::record::limits::NAME_BYTES_MAX as _;
fn c117() { of(&tidings::record::limits::NAME_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::PORTS_MAX as _;
fn c118() { of(&tidings::record::limits::PORTS_MAX).is::<usize>(); }
use tidings::record::limits::REASON_BYTES_MAX as _;
fn c119() { of(&tidings::record::limits::REASON_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::RECORD_BYTES_MAX as _;
fn c120() { of(&tidings::record::limits::RECORD_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::TAGS_MAX as _;
fn c121() { of(&tidings::record::limits::TAGS_MAX).is::<usize>(); }
use tidings::record::limits::TAG_BYTES_MAX as _;
fn c122() { of(&tidings::record::limits::TAG_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::WEIGHT_MAX as _;
fn c123() { of(&tidings::record::limits::WEIGHT_MAX).is::<u32>(); }
use tidings::recording as _;
use tidings::recording::BUILD as _;
use tidings::recording::EndReason as _;
use tidings::recording::Next as _;
use tidings::recording::RecordingError as _;
use tidings::recording::Replay as _;
use tidings::recording::Retold as _;
use tidings::recording::after as _;
use tidings::recording::before as _;
use tidings::recording::begin as _;
use tidings::recording::end as _;
use tidings::registry as _;
use tidings::registry::Advertise as _;
fn c124() {
{ use tidings::registry::Advertise as Closed; match any::<&tidings::registry::Advertise>() { Closed::Auto { .. } | Closed::Addr { .. } | Closed::Interface { .. } | Closed::Network { .. } | Closed::Variable { .. } => {} } }
if let tidings::registry::Advertise::Auto = any::<&tidings::registry::Advertise>() { }
if let tidings::registry::Advertise::Addr(f0) = any::<&tidings::registry::Advertise>() { of(f0).is::<std::net::SocketAddr>(); }
if let tidings::registry::Advertise::Interface(f0) = any::<&tidings::registry::Advertise>() { of(f0).is::<String>(); }
if let tidings::registry::Advertise::Network(f0, f1) = any::<&tidings::registry::Advertise>() { of(f0).is::<std::net::IpAddr>(); of(f1).is::<u8>(); }
if let tidings::registry::Advertise::Variable(f0) = any::<&tidings::registry::Advertise>() { of(f0).is::<String>(); }
}
fn c125() where tidings::registry::Advertise: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + From<std::net::SocketAddr> + std::str::FromStr<Err = tidings::registry::AdvertiseError> {}
use tidings::registry::AdvertiseError as _;
fn c126() {
if let tidings::registry::AdvertiseError::Malformed(f0) = any::<&tidings::registry::AdvertiseError>() { of(f0).is::<String>(); }
if let tidings::registry::AdvertiseError::Variable { name, value } = any::<&tidings::registry::AdvertiseError>() { of(name).is::<String>(); of(value).is::<String>(); }
if let tidings::registry::AdvertiseError::NoneFits { candidates } = any::<&tidings::registry::AdvertiseError>() { of(candidates).is::<String>(); }
if let tidings::registry::AdvertiseError::Ambiguous { candidates } = any::<&tidings::registry::AdvertiseError>() { of(candidates).is::<String>(); }
if let tidings::registry::AdvertiseError::Interfaces(f0) = any::<&tidings::registry::AdvertiseError>() { of(f0).is::<String>(); }
}
fn c127() where tidings::registry::AdvertiseError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::net::driver::DriveError: From<tidings::registry::AdvertiseError> {}
use tidings::registry::Agreement as _;
fn c128() { of(any::<&tidings::registry::Agreement>()).is::<tidings::node::Agreement>(); }
use tidings::registry::Builder as _;
async fn c129() {
of(&<tidings::registry::Builder>::bind(any::<tidings::registry::Builder>(), any::<std::net::SocketAddr>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::advertise(any::<tidings::registry::Builder>(), any::<std::net::SocketAddr>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::advertise_as(any::<tidings::registry::Builder>(), any::<tidings::registry::Advertise>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::zone(any::<tidings::registry::Builder>(), any::<&str>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::tuning(any::<tidings::registry::Builder>(), any::<tidings::node::Tuning>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::record(any::<tidings::registry::Builder>(), any::<tidings::net::recorder::RecordPlan>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::canary_every(any::<tidings::registry::Builder>(), any::<std::time::Duration>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::join_policy(any::<tidings::registry::Builder>(), any::<tidings::registry::JoinPolicy>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::key(any::<tidings::registry::Builder>(), any::<tidings::registry::ClusterKey>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::keyring(any::<tidings::registry::Builder>(), any::<tidings::registry::Keyring>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::insecure(any::<tidings::registry::Builder>(), any::<bool>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::accept_plaintext(any::<tidings::registry::Builder>(), any::<tidings::registry::Plaintext>())).is::<tidings::registry::Builder>();
of(&<tidings::registry::Builder>::tls_pem(any::<tidings::registry::Builder>(), any::<tidings::registry::PemFiles>())).is::<tidings::registry::Builder>();
of(&send(<tidings::registry::Builder>::start(any::<tidings::registry::Builder>())).await).is::<Result<tidings::Registry, tidings::registry::StartError>>();
}
fn c130(a1: impl IntoIterator<Item: Into<String>>) { of(&<tidings::registry::Builder>::join(any::<tidings::registry::Builder>(), like(&a1))).is::<tidings::registry::Builder>(); }
fn c131(a1: impl Into<std::path::PathBuf>) { of(&<tidings::registry::Builder>::data_dir(any::<tidings::registry::Builder>(), like(&a1))).is::<tidings::registry::Builder>(); }
fn c132() where tidings::registry::Builder: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::CANARY_EVERY as _;
fn c133() { of(&tidings::registry::CANARY_EVERY).is::<std::time::Duration>(); }
use tidings::registry::CONFIRM_WAIT_MAX as _;
fn c134() { of(&tidings::registry::CONFIRM_WAIT_MAX).is::<std::time::Duration>(); }
use tidings::registry::ClusterKey as _;
fn c135() {
of(&<tidings::registry::ClusterKey>::generate()).is::<Result<tidings::registry::ClusterKey, tidings::registry::KeyError>>();
of(&<tidings::registry::ClusterKey>::new(any::<[u8; 32]>())).is::<tidings::registry::ClusterKey>();
of(&<tidings::registry::ClusterKey>::id(any::<&tidings::registry::ClusterKey>())).is::<tidings::registry::KeyId>();
of(&<tidings::registry::ClusterKey>::fingerprint(any::<&tidings::registry::ClusterKey>())).is::<u64>();
of(&<tidings::registry::ClusterKey>::secret_text(any::<&tidings::registry::ClusterKey>())).is::<_>();
}
fn c136() where tidings::registry::ClusterKey: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::registry::KeyError> {}
use tidings::registry::Diff as _;
fn c137() {
of(&any::<&tidings::registry::Diff>().added).is::<Vec<tidings::registry::Offered>>();
of(&any::<&tidings::registry::Diff>().changed).is::<Vec<(tidings::registry::Offered, tidings::registry::Offered)>>();
of(&any::<&tidings::registry::Diff>().removed).is::<Vec<tidings::registry::Offered>>();
of(&any::<&tidings::registry::Diff>().now).is::<std::sync::Arc<tidings::registry::Service>>();
of(&<tidings::registry::Diff>::is_empty(any::<&tidings::registry::Diff>())).is::<bool>();
}
fn c138() where tidings::registry::Diff: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::Drained as _;
fn c139() {
of(&any::<&tidings::registry::Drained>().confirmed).is::<usize>();
of(&any::<&tidings::registry::Drained>().unconfirmed).is::<Vec<tidings::effect::Unconfirmed>>();
of(&any::<&tidings::registry::Drained>().confirmed_after).is::<std::time::Duration>();
of(&any::<&tidings::registry::Drained>().calls_left).is::<u64>();
of(&any::<&tidings::registry::Drained>().tasks_left).is::<u64>();
of(&any::<&tidings::registry::Drained>().took).is::<std::time::Duration>();
of(&<tidings::registry::Drained>::is_clean(any::<&tidings::registry::Drained>())).is::<bool>();
}
fn c140() where tidings::registry::Drained: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Draining as _;
fn c141() { let tidings::registry::Draining {  } = any::<&tidings::registry::Draining>(); }
fn c142() where tidings::registry::Draining: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::DriverStats as _;
fn c143() {
of(&any::<&tidings::registry::DriverStats>().turns).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().stalls).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().stall_longest_ms).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().sends_failed).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().requests_refused).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().inbound_refused).is::<u64>();
of(&any::<&tidings::registry::DriverStats>().saved_view_left_out).is::<u64>();
}
fn c144() where tidings::registry::DriverStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Events as _;
async fn c145() { of(&send(<tidings::registry::Events>::next(any::<&mut tidings::registry::Events>())).await).is::<Option<Result<tidings::effect::Event, tidings::registry::Lagged>>>(); }
fn c146() where tidings::registry::Events: Send + Sync + std::fmt::Debug {}
use tidings::registry::Explanation as _;
fn c147() {
of(&any::<&tidings::registry::Explanation>().member).is::<std::sync::Arc<tidings::Member>>();
of(&any::<&tidings::registry::Explanation>().standing).is::<tidings::verdict::Standing>();
of(&any::<&tidings::registry::Explanation>().rtt).is::<Option<tidings::detector::Rtt>>();
}
fn c148() where tidings::registry::Explanation: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::ForgetError as _;
fn c149() {
if let tidings::registry::ForgetError::Refused(f0) = any::<&tidings::registry::ForgetError>() { of(f0).is::<tidings::effect::InputError>(); }
if let tidings::registry::ForgetError::Stopped(f0) = any::<&tidings::registry::ForgetError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c150() where tidings::registry::ForgetError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::Gate as _;
fn c151() {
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
fn c152() where tidings::registry::Gate: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings::registry::Health as _;
fn c153() {
of(&any::<&tidings::registry::Health>().score).is::<u64>();
of(&any::<&tidings::registry::Health>().answered_permille).is::<u64>();
of(&any::<&tidings::registry::Health>().cut_off).is::<u64>();
of(&any::<&tidings::registry::Health>().partition_suspected).is::<u64>();
of(&any::<&tidings::registry::Health>().rtt_us_p50).is::<u64>();
of(&any::<&tidings::registry::Health>().rtt_us_p99).is::<u64>();
}
fn c154() where tidings::registry::Health: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Heard as _;
fn c155() { of(any::<&tidings::registry::Heard>()).is::<tidings::effect::Heard>(); }
use tidings::registry::JOIN_MAX as _;
fn c156() { of(&tidings::registry::JOIN_MAX).is::<usize>(); }
use tidings::registry::JOIN_WAIT as _;
fn c157() { of(&tidings::registry::JOIN_WAIT).is::<std::time::Duration>(); }
use tidings::registry::JoinPolicy as _;
fn c158() {
{ use tidings::registry::JoinPolicy as Closed; match any::<&tidings::registry::JoinPolicy>() { Closed::Require { .. } | Closed::Background { .. } | Closed::Warn { .. } => {} } }
if let tidings::registry::JoinPolicy::Require(f0) = any::<&tidings::registry::JoinPolicy>() { of(f0).is::<std::time::Duration>(); }
if let tidings::registry::JoinPolicy::Background = any::<&tidings::registry::JoinPolicy>() { }
if let tidings::registry::JoinPolicy::Warn(f0) = any::<&tidings::registry::JoinPolicy>() { of(f0).is::<std::time::Duration>(); }
}
fn c159() where tidings::registry::JoinPolicy: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + Default {}
use tidings::registry::Kept as _;
fn c160() {
if let tidings::registry::Kept::MassDrop = any::<&tidings::registry::Kept>() { }
if let tidings::registry::Kept::Isolated = any::<&tidings::registry::Kept>() { }
if let tidings::registry::Kept::Saved = any::<&tidings::registry::Kept>() { }
of(&<tidings::registry::Kept>::as_str(any::<tidings::registry::Kept>())).is::<&'static str>();
}
fn c161() where tidings::registry::Kept: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::KeyError as _;
fn c162() {
if let tidings::registry::KeyError::Random = any::<&tidings::registry::KeyError>() { }
if let tidings::registry::KeyError::Prefix = any::<&tidings::registry::KeyError>() { }
if let tidings::registry::KeyError::Length { found } = any::<&tidings::registry::KeyError>() { of(found).is::<usize>(); }
if let tidings::registry::KeyError::Characters = any::<&tidings::registry::KeyError>() { }
if let tidings::registry::KeyError::Checksum = any::<&tidings::registry::KeyError>() { }
}
fn c163() where tidings::registry::KeyError: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::KeyId as _;
fn c164() { of(any::<&tidings::registry::KeyId>()).is::<u8>(); }
use tidings::registry::KeyInfo as _;
fn c165() {
let tidings::registry::KeyInfo { id: _, fingerprint: _, is_in_use: _ } = any::<&tidings::registry::KeyInfo>();
of(&any::<&tidings::registry::KeyInfo>().id).is::<tidings::registry::KeyId>();
of(&any::<&tidings::registry::KeyInfo>().fingerprint).is::<u64>();
of(&any::<&tidings::registry::KeyInfo>().is_in_use).is::<bool>();
}
fn c166() where tidings::registry::KeyInfo: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug + std::fmt::Display {}
use tidings::registry::Keyring as _;
fn c167() {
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
fn c168(a0: impl IntoIterator<Item = tidings::registry::ClusterKey>) { of(&<tidings::registry::Keyring>::restore(like(&a0), any::<tidings::registry::KeyId>(), any::<u64>())).is::<Result<tidings::registry::Keyring, tidings::registry::KeyringError>>(); }
fn c169() where tidings::registry::Keyring: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::KeyringError as _;
fn c170() {
if let tidings::registry::KeyringError::Unknown { id } = any::<&tidings::registry::KeyringError>() { of(id).is::<tidings::registry::KeyId>(); }
if let tidings::registry::KeyringError::InUse { id } = any::<&tidings::registry::KeyringError>() { of(id).is::<tidings::registry::KeyId>(); }
if let tidings::registry::KeyringError::SameId { id } = any::<&tidings::registry::KeyringError>() { of(id).is::<tidings::registry::KeyId>(); }
if let tidings::registry::KeyringError::TooMany { limit } = any::<&tidings::registry::KeyringError>() { of(limit).is::<usize>(); }
if let tidings::registry::KeyringError::Public = any::<&tidings::registry::KeyringError>() { }
}
fn c171() where tidings::registry::KeyringError: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::KeysError: From<tidings::registry::KeyringError>, tidings::registry::StartError: From<tidings::registry::KeyringError> {}
use tidings::registry::KeysError as _;
fn c172() {
if let tidings::registry::KeysError::NoKey = any::<&tidings::registry::KeysError>() { }
if let tidings::registry::KeysError::NotProven = any::<&tidings::registry::KeysError>() { }
if let tidings::registry::KeysError::Ring(f0) = any::<&tidings::registry::KeysError>() { of(f0).is::<tidings::registry::KeyringError>(); }
if let tidings::registry::KeysError::Tls(f0) = any::<&tidings::registry::KeysError>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::registry::KeysError::Stopped(f0) = any::<&tidings::registry::KeysError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c173() where tidings::registry::KeysError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::KeyringError> {}
use tidings::registry::KeysStatus as _;
fn c174() {
let tidings::registry::KeysStatus { ours: _, members: _ } = any::<&tidings::registry::KeysStatus>();
of(&any::<&tidings::registry::KeysStatus>().ours).is::<Vec<tidings::registry::KeyInfo>>();
of(&any::<&tidings::registry::KeysStatus>().members).is::<Vec<tidings::registry::MemberKeys>>();
{ fn takes<'r>(_: impl Iterator<Item = &'r tidings::registry::MemberKeys>) {} takes(<tidings::registry::KeysStatus>::lacking(any::<&tidings::registry::KeysStatus>(), any::<tidings::registry::KeyId>())); }
}
fn c175() where tidings::registry::KeysStatus: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Lagged as _;
fn c176() {
let tidings::registry::Lagged { 0: _ } = any::<&tidings::registry::Lagged>();
of(&any::<&tidings::registry::Lagged>().0).is::<u64>();
}
fn c177() where tidings::registry::Lagged: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::LeaveError as _;
fn c178() {
let tidings::registry::LeaveError { reason: _ } = any::<&tidings::registry::LeaveError>();
of(&any::<&tidings::registry::LeaveError>().reason).is::<tidings::registry::StopReason>();
}
fn c179() where tidings::registry::LeaveError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::LookupError as _;
fn c180() {
if let tidings::registry::LookupError::UnknownService { name } = any::<&tidings::registry::LookupError>() { of(name).is::<String>(); }
if let tidings::registry::LookupError::NoHealthy { name, known } = any::<&tidings::registry::LookupError>() { of(name).is::<String>(); of(known).is::<usize>(); }
if let tidings::registry::LookupError::NotReady = any::<&tidings::registry::LookupError>() { }
if let tidings::registry::LookupError::Isolated = any::<&tidings::registry::LookupError>() { }
if let tidings::registry::LookupError::Stopped(f0) = any::<&tidings::registry::LookupError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c181() where tidings::registry::LookupError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::select::PickError: From<tidings::registry::LookupError> {}
use tidings::registry::MemberKeys as _;
fn c182() {
let tidings::registry::MemberKeys { id: _, name: _, addr: _, keys: _ } = any::<&tidings::registry::MemberKeys>();
of(&any::<&tidings::registry::MemberKeys>().id).is::<tidings::NodeId>();
of(&any::<&tidings::registry::MemberKeys>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::registry::MemberKeys>().addr).is::<std::net::SocketAddr>();
of(&any::<&tidings::registry::MemberKeys>().keys).is::<Result<Vec<tidings::registry::KeyInfo>, tidings::effect::StreamFailure>>();
}
fn c183() where tidings::registry::MemberKeys: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Missing as _;
fn c184() {
let tidings::registry::Missing { services: _ } = any::<&tidings::registry::Missing>();
of(&any::<&tidings::registry::Missing>().services).is::<Vec<(String, tidings::registry::LookupError)>>();
}
fn c185() where tidings::registry::Missing: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::ON_THE_WAY as _;
fn c186() { of(&tidings::registry::ON_THE_WAY).is::<std::time::Duration>(); }
use tidings::registry::Offered as _;
fn c187() {
of(&any::<&tidings::registry::Offered>().instance).is::<std::sync::Arc<tidings::Instance>>();
of(&any::<&tidings::registry::Offered>().member).is::<std::sync::Arc<tidings::Member>>();
of(&any::<&tidings::registry::Offered>().is_present).is::<bool>();
of(&<tidings::registry::Offered>::is_healthy(any::<&tidings::registry::Offered>())).is::<bool>();
of(&<tidings::registry::Offered>::is_silent(any::<&tidings::registry::Offered>())).is::<bool>();
of(&<tidings::registry::Offered>::why_out(any::<&tidings::registry::Offered>())).is::<Option<tidings::registry::Out>>();
}
fn c188() where tidings::registry::Offered: Send + Sync + tidings::select::filter::Fields + Clone + std::fmt::Debug {}
use tidings::registry::Out as _;
fn c189() {
{ use tidings::registry::Out as Closed; match any::<&tidings::registry::Out>() { Closed::Status { .. } | Closed::Member { .. } => {} } }
if let tidings::registry::Out::Status(f0) = any::<&tidings::registry::Out>() { of(f0).is::<tidings::record::Status>(); }
if let tidings::registry::Out::Member(f0) = any::<&tidings::registry::Out>() { of(f0).is::<tidings::MemberState>(); }
}
fn c190() where tidings::registry::Out: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Pass as _;
fn c191() where tidings::registry::Pass: Send + Sync + std::fmt::Debug {}
use tidings::registry::PemFiles as _;
fn c192() {
let tidings::registry::PemFiles { authority: _, certificate: _, key: _ } = any::<&tidings::registry::PemFiles>();
of(&any::<&tidings::registry::PemFiles>().authority).is::<std::path::PathBuf>();
of(&any::<&tidings::registry::PemFiles>().certificate).is::<std::path::PathBuf>();
of(&any::<&tidings::registry::PemFiles>().key).is::<std::path::PathBuf>();
}
fn c193() where tidings::registry::PemFiles: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::Plaintext as _;
fn c194() {
{ use tidings::registry::Plaintext as Closed; match any::<&tidings::registry::Plaintext>() { Closed::Refuse { .. } | Closed::Accept { .. } | Closed::AcceptAndSend { .. } => {} } }
if let tidings::registry::Plaintext::Refuse = any::<&tidings::registry::Plaintext>() { }
if let tidings::registry::Plaintext::Accept = any::<&tidings::registry::Plaintext>() { }
if let tidings::registry::Plaintext::AcceptAndSend = any::<&tidings::registry::Plaintext>() { }
}
fn c195() where tidings::registry::Plaintext: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Reader as _;
fn c196() {
of(&<tidings::registry::Reader>::lookup(any::<&tidings::registry::Reader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>();
of(&<tidings::registry::Reader>::last_known(any::<&tidings::registry::Reader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>();
of(&<tidings::registry::Reader>::is_isolated(any::<&tidings::registry::Reader>())).is::<bool>();
of(&<tidings::registry::Reader>::split(any::<&tidings::registry::Reader>())).is::<Option<std::sync::Arc<tidings::effect::Split>>>();
of(&<tidings::registry::Reader>::service(any::<&tidings::registry::Reader>(), any::<&str>())).is::<Option<std::sync::Arc<tidings::registry::Service>>>();
of(&<tidings::registry::Reader>::services(any::<&tidings::registry::Reader>())).is::<Vec<std::sync::Arc<tidings::registry::Service>>>();
of(&<tidings::registry::Reader>::status(any::<&tidings::registry::Reader>())).is::<tidings::registry::Status>();
of(&<tidings::registry::Reader>::stop_reason(any::<&tidings::registry::Reader>())).is::<Option<tidings::registry::StopReason>>();
}
fn c197<R>(a2: impl FnOnce(&tidings::registry::Service) -> R) { of(&<tidings::registry::Reader>::read::<R>(any::<&tidings::registry::Reader>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::registry::LookupError>>(); }
fn c198() where tidings::registry::Reader: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::RegisterError as _;
fn c199() {
if let tidings::registry::RegisterError::Invalid(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::record::InstanceError>(); }
if let tidings::registry::RegisterError::IdInUse { id } = any::<&tidings::registry::RegisterError>() { of(id).is::<tidings::record::Key>(); }
if let tidings::registry::RegisterError::Refused(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::effect::InputError>(); }
if let tidings::registry::RegisterError::Stopped(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c200() where tidings::registry::RegisterError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::Registration as _;
async fn c201() {
of(&<tidings::registry::Registration>::id(any::<&tidings::registry::Registration>())).is::<&tidings::record::Key>();
of(&send(<tidings::registry::Registration>::withdraw(any::<tidings::registry::Registration>())).await).is::<Result<(), tidings::registry::WithdrawError>>();
of(&<tidings::registry::Registration>::keep(any::<tidings::registry::Registration>())).is::<()>();
}
async fn c202(a1: impl FnOnce(&mut tidings::Instance)) { of(&<tidings::registry::Registration>::update(any::<&mut tidings::registry::Registration>(), like(&a1)).await).is::<Result<(), tidings::registry::UpdateError>>(); }
fn c203() where tidings::registry::Registration: Send + Sync + std::fmt::Debug {}
use tidings::registry::Registry as _;
fn c204() { of(any::<&tidings::registry::Registry>()).is::<tidings::Registry>(); }
use tidings::registry::SavedView as _;
fn c205() {
of(&<tidings::registry::SavedView>::read(any::<&std::path::Path>(), any::<u64>())).is::<Result<Option<tidings::registry::SavedView>, _>>();
of(&<tidings::registry::SavedView>::reader(any::<&tidings::registry::SavedView>())).is::<tidings::registry::Reader>();
of(&<tidings::registry::SavedView>::saved_at(any::<&tidings::registry::SavedView>())).is::<u64>();
of(&<tidings::registry::SavedView>::len(any::<&tidings::registry::SavedView>())).is::<usize>();
of(&<tidings::registry::SavedView>::is_empty(any::<&tidings::registry::SavedView>())).is::<bool>();
}
fn c206() where tidings::registry::SavedView: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery {}
use tidings::registry::SealStats as _;
fn c207() {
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
fn c208() where tidings::registry::SealStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Service as _;
fn c209() {
of(&<tidings::registry::Service>::empty(any::<&str>())).is::<tidings::registry::Service>();
of(&<tidings::registry::Service>::name(any::<&tidings::registry::Service>())).is::<&std::sync::Arc<str>>();
of(&<tidings::registry::Service>::kept(any::<&tidings::registry::Service>())).is::<Option<tidings::registry::Kept>>();
{ fn takes<'r>(_: impl Iterator<Item = &'r tidings::registry::Offered>) {} takes(<tidings::registry::Service>::stale(any::<&tidings::registry::Service>())); }
of(&<tidings::registry::Service>::keeps(any::<&tidings::registry::Service>(), any::<&tidings::registry::Offered>())).is::<bool>();
of(&<tidings::registry::Service>::diff(any::<&tidings::registry::Service>(), any::<&std::sync::Arc<tidings::registry::Service>>())).is::<tidings::registry::Diff>();
}
fn c210() where tidings::registry::Service: Send + Sync + Clone + std::fmt::Debug {}
use tidings::registry::Sizes as _;
fn c211() {
let tidings::registry::Sizes { members: _, services: _, instances: _, guarded: _, mass_drops: _ } = any::<&tidings::registry::Sizes>();
of(&any::<&tidings::registry::Sizes>().members).is::<usize>();
of(&any::<&tidings::registry::Sizes>().services).is::<usize>();
of(&any::<&tidings::registry::Sizes>().instances).is::<usize>();
of(&any::<&tidings::registry::Sizes>().guarded).is::<usize>();
of(&any::<&tidings::registry::Sizes>().mass_drops).is::<u64>();
}
fn c212() where tidings::registry::Sizes: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
use tidings::registry::StartError as _;
fn c213() {
if let tidings::registry::StartError::Invalid(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::record::InstanceError>(); }
if let tidings::registry::StartError::Target(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::TargetError>(); }
if let tidings::registry::StartError::NotLoopback { what, addr } = any::<&tidings::registry::StartError>() { of(what).is::<&'static str>(); of(addr).is::<std::net::SocketAddr>(); }
if let tidings::registry::StartError::Tuning(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::knobs::KnobError>(); }
if let tidings::registry::StartError::Keys(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::KeyringError>(); }
if let tidings::registry::StartError::TooManyToJoin { count, limit } = any::<&tidings::registry::StartError>() { of(count).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::registry::StartError::Drive(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::net::driver::DriveError>(); }
if let tidings::registry::StartError::NotJoined { join, waited, refusal } = any::<&tidings::registry::StartError>() { of(join).is::<Vec<String>>(); of(waited).is::<std::time::Duration>(); of(refusal).is::<Option<tidings::effect::Warning>>(); }
if let tidings::registry::StartError::Stopped(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c214() where tidings::registry::StartError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::record::InstanceError> + From<tidings::registry::TargetError> + From<tidings::knobs::KnobError> + From<tidings::registry::KeyringError> + From<tidings::net::driver::DriveError> {}
use tidings::registry::Stats as _;
fn c215() {
of(&any::<&tidings::registry::Stats>().node).is::<tidings::counters::Counters>();
of(&any::<&tidings::registry::Stats>().socket).is::<tidings::net::socket::SocketStats>();
of(&any::<&tidings::registry::Stats>().streams).is::<tidings::net::quic::StreamStats>();
of(&any::<&tidings::registry::Stats>().driver).is::<tidings::registry::DriverStats>();
of(&any::<&tidings::registry::Stats>().health).is::<tidings::registry::Health>();
of(&any::<&tidings::registry::Stats>().seal).is::<tidings::registry::SealStats>();
of(&any::<&tidings::registry::Stats>().recording).is::<tidings::net::recorder::RecordStats>();
of(&any::<&tidings::registry::Stats>().view).is::<tidings::registry::Sizes>();
of(&any::<&tidings::registry::Stats>().work).is::<tidings::net::stats::WorkStats>();
of(&any::<&tidings::registry::Stats>().queues).is::<tidings::node::QueueLengths>();
of(&any::<&tidings::registry::Stats>().rtts).is::<tidings::histogram::Histogram>();
of(&any::<&tidings::registry::Stats>().propagation).is::<tidings::histogram::Histogram>();
{ fn takes<'r>(_: impl Iterator<Item = (&'static str, u64)>) {} takes(<tidings::registry::Stats>::each(any::<&tidings::registry::Stats>())); }
}
fn c216() where tidings::registry::Stats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::registry::Status as _;
fn c217() {
{ use tidings::registry::Status as Closed; match any::<&tidings::registry::Status>() { Closed::Joining { .. } | Closed::Ready { .. } | Closed::Stopped { .. } => {} } }
if let tidings::registry::Status::Joining = any::<&tidings::registry::Status>() { }
if let tidings::registry::Status::Ready = any::<&tidings::registry::Status>() { }
if let tidings::registry::Status::Stopped(f0) = any::<&tidings::registry::Status>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c218() where tidings::registry::Status: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::registry::StopReason as _;
fn c219() {
if let tidings::registry::StopReason::Left = any::<&tidings::registry::StopReason>() { }
if let tidings::registry::StopReason::Dropped = any::<&tidings::registry::StopReason>() { }
if let tidings::registry::StopReason::Fatal(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<tidings::effect::Fatal>(); }
if let tidings::registry::StopReason::Socket(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::registry::StopReason::Panicked(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<std::sync::Arc<str>>(); }
}
fn c220() where tidings::registry::StopReason: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::TALLIED_MAX as _;
fn c221() { of(&tidings::registry::TALLIED_MAX).is::<usize>(); }
use tidings::registry::Target as _;
fn c222() {
{ use tidings::registry::Target as Closed; match any::<&tidings::registry::Target>() { Closed::Host { .. } | Closed::Service { .. } | Closed::File { .. } | Closed::Command { .. } => {} } }
if let tidings::registry::Target::Host(f0) = any::<&tidings::registry::Target>() { of(f0).is::<String>(); }
if let tidings::registry::Target::Service(f0) = any::<&tidings::registry::Target>() { of(f0).is::<String>(); }
if let tidings::registry::Target::File(f0) = any::<&tidings::registry::Target>() { of(f0).is::<std::path::PathBuf>(); }
if let tidings::registry::Target::Command(f0) = any::<&tidings::registry::Target>() { of(f0).is::<Vec<String>>(); }
of(&<tidings::registry::Target>::fixed(any::<&tidings::registry::Target>())).is::<Option<std::net::SocketAddr>>();
}
fn c223() where tidings::registry::Target: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::registry::TargetError> + std::fmt::Display {}
use tidings::registry::TargetError as _;
fn c224() where tidings::registry::TargetError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::StartError: From<tidings::registry::TargetError> {}
use tidings::registry::Unconfirmed as _;
fn c225() { of(any::<&tidings::registry::Unconfirmed>()).is::<tidings::effect::Unconfirmed>(); }
use tidings::registry::UpdateError as _;
fn c226() {
if let tidings::registry::UpdateError::Invalid(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::record::InstanceError>(); }
if let tidings::registry::UpdateError::IdChanged { before, after } = any::<&tidings::registry::UpdateError>() { of(before).is::<tidings::record::Key>(); of(after).is::<tidings::record::Key>(); }
if let tidings::registry::UpdateError::Refused(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::effect::InputError>(); }
if let tidings::registry::UpdateError::Stopped(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c227() where tidings::registry::UpdateError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::registry::Watch as _;
async fn c228() {
of(&<tidings::registry::Watch>::current(any::<&tidings::registry::Watch>())).is::<&std::sync::Arc<tidings::registry::Service>>();
of(&send(<tidings::registry::Watch>::changed(any::<&mut tidings::registry::Watch>())).await).is::<Result<tidings::registry::Diff, tidings::registry::StopReason>>();
}
fn c229() where tidings::registry::Watch: Send + Sync + std::fmt::Debug {}
use tidings::registry::WhyUnconfirmed as _;
fn c230() { of(any::<&tidings::registry::WhyUnconfirmed>()).is::<tidings::effect::WhyUnconfirmed>(); }
use tidings::registry::WithdrawError as _;
fn c231() {
if let tidings::registry::WithdrawError::Refused(f0) = any::<&tidings::registry::WithdrawError>() { of(f0).is::<tidings::effect::InputError>(); }
if let tidings::registry::WithdrawError::Stopped(f0) = any::<&tidings::registry::WithdrawError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c232() where tidings::registry::WithdrawError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::roster as _;
use tidings::roster::GRAVES_MAX as _;
use tidings::roster::GRAVE_KEPT as _;
use tidings::roster::MEMBERS_MAX as _;
use tidings::roster::fingerprint_of as _;
use tidings::rumors as _;
use tidings::rumors::RUMORS_MAX as _;
use tidings::select as _;
use tidings::select::Ask as _;
fn c233<'a>() {
of(&<tidings::select::Ask<'a>>::now(any::<&tidings::select::Ask<'a>>())).is::<tidings::time::Time>();
of(&<tidings::select::Ask<'a>>::key(any::<&tidings::select::Ask<'a>>())).is::<Option<u64>>();
of(&<tidings::select::Ask<'a>>::seed(any::<&tidings::select::Ask<'a>>())).is::<u64>();
of(&<tidings::select::Ask<'a>>::draw(any::<&tidings::select::Ask<'a>>())).is::<u64>();
of(&<tidings::select::Ask<'a>>::below(any::<&tidings::select::Ask<'a>>(), any::<usize>())).is::<usize>();
of(&<tidings::select::Ask<'a>>::may(any::<&tidings::select::Ask<'a>>(), any::<&tidings::select::Candidate>())).is::<bool>();
of(&<tidings::select::Ask<'a>>::warmth(any::<&tidings::select::Ask<'a>>(), any::<&tidings::select::Candidate>())).is::<f64>();
}
fn c234<'a>(x: tidings::select::Ask<'a>) -> impl Send { x }
fn c235<'a>(x: tidings::select::Ask<'a>) -> impl std::fmt::Debug { x }
use tidings::select::Balancer as _;
fn c236<X: tidings::select::Balancer>() { of(&<X as tidings::select::Balancer>::choose(any::<&X>(), any::<&[std::sync::Arc<tidings::select::Candidate>]>(), any::<&tidings::select::Ask<'_>>())).is::<Option<usize>>(); }
fn c237() { any::<&dyn tidings::select::Balancer>(); }
use tidings::select::Call as _;
fn c238() {
of(&<tidings::select::Call>::TRIES_MAX).is::<usize>();
of(&<tidings::select::Call>::new()).is::<tidings::select::Call>();
of(&<tidings::select::Call>::by_key(any::<&[u8]>())).is::<tidings::select::Call>();
of(&<tidings::select::Call>::to(any::<tidings::select::Call>(), any::<u64>())).is::<tidings::select::Call>();
of(&<tidings::select::Call>::key_hash(any::<&tidings::select::Call>())).is::<Option<u64>>();
of(&<tidings::select::Call>::tried(any::<&mut tidings::select::Call>(), any::<u64>())).is::<()>();
of(&<tidings::select::Call>::tries(any::<&tidings::select::Call>())).is::<usize>();
}
fn c239() where tidings::select::Call: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings::select::Candidate as _;
fn c240() {
of(&<tidings::select::Candidate>::offered(any::<&tidings::select::Candidate>())).is::<&tidings::registry::Offered>();
of(&<tidings::select::Candidate>::address(any::<&tidings::select::Candidate>())).is::<tidings::record::Endpoint>();
of(&<tidings::select::Candidate>::weight(any::<&tidings::select::Candidate>())).is::<u32>();
of(&<tidings::select::Candidate>::is_stale(any::<&tidings::select::Candidate>())).is::<bool>();
of(&<tidings::select::Candidate>::token(any::<&tidings::select::Candidate>())).is::<u64>();
of(&<tidings::select::Candidate>::hash(any::<&tidings::select::Candidate>())).is::<u64>();
of(&<tidings::select::Candidate>::pending(any::<&tidings::select::Candidate>())).is::<u32>();
of(&<tidings::select::Candidate>::latency(any::<&tidings::select::Candidate>())).is::<Option<std::time::Duration>>();
of(&<tidings::select::Candidate>::ejected(any::<&tidings::select::Candidate>())).is::<Option<tidings::select::Cause>>();
}
fn c241() where tidings::select::Candidate: Send + Sync + std::fmt::Debug {}
use tidings::select::Cause as _;
fn c242() {
{ use tidings::select::Cause as Closed; match any::<&tidings::select::Cause>() { Closed::Failures { .. } | Closed::Refused { .. } | Closed::SuccessRate { .. } => {} } }
if let tidings::select::Cause::Failures = any::<&tidings::select::Cause>() { }
if let tidings::select::Cause::Refused = any::<&tidings::select::Cause>() { }
if let tidings::select::Cause::SuccessRate = any::<&tidings::select::Cause>() { }
}
fn c243() where tidings::select::Cause: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::Census as _;
fn c244() {
of(&any::<&tidings::select::Census>().name).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::Census>().known).is::<usize>();
of(&any::<&tidings::select::Census>().out).is::<Vec<(tidings::record::Key, tidings::select::Why)>>();
of(&<tidings::select::Census>::LISTED_MAX).is::<usize>();
}
fn c245() where tidings::select::Census: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::Clock as _;
fn c246() {
of(&<tidings::select::Clock>::start()).is::<tidings::select::Clock>();
of(&<tidings::select::Clock>::now(any::<tidings::select::Clock>())).is::<tidings::time::Time>();
}
fn c247() where tidings::select::Clock: Send + Sync + Clone + Copy + std::fmt::Debug {}
use tidings::select::Ejection as _;
fn c248() {
of(&any::<&tidings::select::Ejection>().failures).is::<u32>();
of(&any::<&tidings::select::Ejection>().interval).is::<std::time::Duration>();
of(&any::<&tidings::select::Ejection>().base).is::<std::time::Duration>();
of(&any::<&tidings::select::Ejection>().time_max).is::<std::time::Duration>();
of(&any::<&tidings::select::Ejection>().percent_max).is::<u32>();
of(&any::<&tidings::select::Ejection>().refused_percent_max).is::<u32>();
of(&any::<&tidings::select::Ejection>().panic_percent).is::<u32>();
of(&any::<&tidings::select::Ejection>().success_rate).is::<Option<tidings::select::SuccessRate>>();
of(&<tidings::select::Ejection>::never()).is::<tidings::select::Ejection>();
of(&<tidings::select::Ejection>::check(any::<&tidings::select::Ejection>())).is::<Result<(), tidings::select::EjectionError>>();
}
fn c249() where tidings::select::Ejection: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::select::EjectionError as _;
fn c250() {
if let tidings::select::EjectionError::Percent { what, percent } = any::<&tidings::select::EjectionError>() { of(what).is::<&'static str>(); of(percent).is::<u32>(); }
if let tidings::select::EjectionError::Zero { what } = any::<&tidings::select::EjectionError>() { of(what).is::<&'static str>(); }
if let tidings::select::EjectionError::Deviations = any::<&tidings::select::EjectionError>() { }
}
fn c251() where tidings::select::EjectionError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::select::EjectionStats as _;
fn c252() {
of(&any::<&tidings::select::EjectionStats>().ejected_now).is::<u32>();
of(&any::<&tidings::select::EjectionStats>().for_failures).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().for_refused).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().for_success_rate).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().probes).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().returned).is::<u64>();
of(&any::<&tidings::select::EjectionStats>().cancelled).is::<u64>();
}
fn c253() where tidings::select::EjectionStats: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings::select::Filter as _;
fn c254() {
of(&<tidings::select::Filter>::parse(any::<&str>(), any::<&dyn tidings::select::filter::Schema>())).is::<Result<tidings::select::Filter, tidings::select::filter::FilterError>>();
of(&<tidings::select::Filter>::holds(any::<&tidings::select::Filter>(), any::<&dyn tidings::select::filter::Fields>())).is::<bool>();
}
fn c255() where tidings::select::Filter: Send + Sync + Clone + std::fmt::Debug + std::str::FromStr<Err = tidings::select::filter::FilterError> + PartialEq + std::fmt::Display {}
use tidings::select::Miss as _;
fn c256() {
if let tidings::select::Miss::Namespace = any::<&tidings::select::Miss>() { }
if let tidings::select::Miss::Group = any::<&tidings::select::Miss>() { }
if let tidings::select::Miss::Version = any::<&tidings::select::Miss>() { }
if let tidings::select::Miss::Tag(f0) = any::<&tidings::select::Miss>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::select::Miss::Meta(f0) = any::<&tidings::select::Miss>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::select::Miss::Protocol = any::<&tidings::select::Miss>() { }
if let tidings::select::Miss::Port(f0) = any::<&tidings::select::Miss>() { of(f0).is::<std::sync::Arc<str>>(); }
if let tidings::select::Miss::Id = any::<&tidings::select::Miss>() { }
if let tidings::select::Miss::Filter = any::<&tidings::select::Miss>() { }
if let tidings::select::Miss::Weight = any::<&tidings::select::Miss>() { }
}
fn c257() where tidings::select::Miss: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::Outcome as _;
fn c258() {
{ use tidings::select::Outcome as Closed; match any::<&tidings::select::Outcome>() { Closed::Succeeded { .. } | Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } => {} } }
if let tidings::select::Outcome::Succeeded = any::<&tidings::select::Outcome>() { }
if let tidings::select::Outcome::Failed = any::<&tidings::select::Outcome>() { }
if let tidings::select::Outcome::TurnedAway = any::<&tidings::select::Outcome>() { }
if let tidings::select::Outcome::Refused = any::<&tidings::select::Outcome>() { }
of(&<tidings::select::Outcome>::did_nothing(any::<tidings::select::Outcome>())).is::<bool>();
}
fn c259() where tidings::select::Outcome: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::Pick as _;
fn c260() {
of(&<tidings::select::Pick>::instance(any::<&tidings::select::Pick>())).is::<&std::sync::Arc<tidings::Instance>>();
of(&<tidings::select::Pick>::offered(any::<&tidings::select::Pick>())).is::<&tidings::registry::Offered>();
of(&<tidings::select::Pick>::candidate(any::<&tidings::select::Pick>())).is::<&std::sync::Arc<tidings::select::Candidate>>();
of(&<tidings::select::Pick>::address(any::<&tidings::select::Pick>())).is::<tidings::record::Endpoint>();
of(&<tidings::select::Pick>::token(any::<&tidings::select::Pick>())).is::<u64>();
of(&<tidings::select::Pick>::is_stale(any::<&tidings::select::Pick>())).is::<bool>();
of(&<tidings::select::Pick>::is_probe(any::<&tidings::select::Pick>())).is::<bool>();
of(&<tidings::select::Pick>::finish(any::<tidings::select::Pick>(), any::<tidings::select::Outcome>())).is::<()>();
of(&<tidings::select::Pick>::finish_at(any::<tidings::select::Pick>(), any::<tidings::select::Outcome>(), any::<tidings::time::Time>())).is::<()>();
}
fn c261() where tidings::select::Pick: Send + Sync + std::fmt::Debug {}
use tidings::select::PickError as _;
fn c262() {
if let tidings::select::PickError::UnknownService { name } = any::<&tidings::select::PickError>() { of(name).is::<String>(); }
if let tidings::select::PickError::NoHealthy(f0) = any::<&tidings::select::PickError>() { of(f0).is::<Box<tidings::select::Census>>(); }
if let tidings::select::PickError::NoneSelected(f0) = any::<&tidings::select::PickError>() { of(f0).is::<Box<tidings::select::Census>>(); }
if let tidings::select::PickError::Exhausted { name, tried, candidates } = any::<&tidings::select::PickError>() { of(name).is::<String>(); of(tried).is::<usize>(); of(candidates).is::<usize>(); }
if let tidings::select::PickError::NotReady = any::<&tidings::select::PickError>() { }
if let tidings::select::PickError::Isolated = any::<&tidings::select::PickError>() { }
if let tidings::select::PickError::Stopped(f0) = any::<&tidings::select::PickError>() { of(f0).is::<tidings::registry::StopReason>(); }
}
fn c263() where tidings::select::PickError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::LookupError>, tidings::select::run::Why: From<tidings::select::PickError> {}
fn c264<E>(x: tidings::select::run::CallError<E>) -> impl From<tidings::select::PickError> { x }
use tidings::select::Picker as _;
fn c265() {
of(&<tidings::select::Picker>::new(any::<tidings::registry::Reader>(), any::<&str>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_selector(any::<tidings::select::Picker>(), any::<tidings::select::Selector>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_balancer(any::<tidings::select::Picker>(), any::<Box<dyn tidings::select::Balancer>>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_ejection(any::<tidings::select::Picker>(), any::<tidings::select::Ejection>())).is::<Result<tidings::select::Picker, tidings::select::EjectionError>>();
of(&<tidings::select::Picker>::with_slow_start(any::<tidings::select::Picker>(), any::<tidings::select::SlowStart>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_subset(any::<tidings::select::Picker>(), any::<tidings::select::Subset>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::with_seed(any::<tidings::select::Picker>(), any::<u64>())).is::<tidings::select::Picker>();
of(&<tidings::select::Picker>::service(any::<&tidings::select::Picker>())).is::<&std::sync::Arc<str>>();
of(&<tidings::select::Picker>::selector(any::<&tidings::select::Picker>())).is::<&tidings::select::Selector>();
of(&<tidings::select::Picker>::clock(any::<&tidings::select::Picker>())).is::<tidings::select::Clock>();
of(&<tidings::select::Picker>::pick(any::<&tidings::select::Picker>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::Picker>::pick_for(any::<&tidings::select::Picker>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::Picker>::pick_at(any::<&tidings::select::Picker>(), any::<&tidings::select::Call>(), any::<tidings::time::Time>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::Picker>::candidates(any::<&tidings::select::Picker>())).is::<Result<Vec<std::sync::Arc<tidings::select::Candidate>>, tidings::select::PickError>>();
of(&<tidings::select::Picker>::stats(any::<&tidings::select::Picker>())).is::<tidings::select::EjectionStats>();
}
fn c266() where tidings::select::Picker: Send + Sync + tidings::select::Picks + std::fmt::Debug {}
use tidings::select::Picks as _;
fn c267<X: tidings::select::Picks>() {
of(&<X as tidings::select::Picks>::pick_for(any::<&X>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<X as tidings::select::Picks>::draw(any::<&X>())).is::<u64>();
}
fn c268() {
any::<&dyn tidings::select::Picks>();
{ struct Own<T>(T); impl<X> tidings::select::Picks for Own<(X,)> { fn pick_for(self: &Self, _: &tidings::select::Call) -> Result<tidings::select::Pick, tidings::select::PickError> { any() } fn draw(self: &Self) -> u64 { any() } } }
}
use tidings::select::Place as _;
fn c269() {
of(&any::<&tidings::select::Place>().owner).is::<tidings::NodeId>();
of(&any::<&tidings::select::Place>().epoch).is::<tidings::peer::Epoch>();
of(&any::<&tidings::select::Place>().id).is::<tidings::record::Key>();
of(&<tidings::select::Place>::of(any::<&tidings::registry::Offered>())).is::<tidings::select::Place>();
of(&<tidings::select::Place>::token(any::<&tidings::select::Place>())).is::<u64>();
}
fn c270() where tidings::select::Place: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug {}
use tidings::select::Selection as _;
fn c271() {
of(&any::<&tidings::select::Selection>().stale).is::<usize>();
of(&any::<&tidings::select::Selection>().is_default_group).is::<bool>();
}
fn c272() where tidings::select::Selection: Send + Sync + Clone + std::fmt::Debug {}
use tidings::select::Selector as _;
fn c273() {
of(&<tidings::select::Selector>::NEAR_RATIO_MIN).is::<f64>();
of(&<tidings::select::Selector>::new()).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::any()).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::any_namespace(any::<tidings::select::Selector>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::any_group(any::<tidings::select::Selector>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::or_default_group(any::<tidings::select::Selector>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::version(any::<tidings::select::Selector>(), any::<_>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::id(any::<tidings::select::Selector>(), any::<&str>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::filter(any::<tidings::select::Selector>(), any::<tidings::select::Filter>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::near_ratio_min(any::<tidings::select::Selector>(), any::<f64>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::near_min(any::<tidings::select::Selector>(), any::<usize>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::healthy_ratio_min(any::<tidings::select::Selector>(), any::<f64>())).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::miss(any::<&tidings::select::Selector>(), any::<&tidings::registry::Offered>())).is::<Option<tidings::select::Miss>>();
of(&<tidings::select::Selector>::address(any::<&tidings::select::Selector>(), any::<&tidings::registry::Offered>())).is::<tidings::record::Endpoint>();
of(&<tidings::select::Selector>::select(any::<&tidings::select::Selector>(), any::<&tidings::registry::Service>())).is::<tidings::select::Selection>();
}
fn c274(a1: impl Into<std::sync::Arc<str>>) {
of(&<tidings::select::Selector>::namespace(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::group(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::tag(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::protocol(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>();
of(&<tidings::select::Selector>::port(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>();
}
fn c275(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::meta(any::<tidings::select::Selector>(), like(&a1), like(&a2))).is::<tidings::select::Selector>(); }
fn c276<Z: Into<std::sync::Arc<str>>>(a1: impl IntoIterator<Item = Z>) { of(&<tidings::select::Selector>::near::<Z>(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c277() where tidings::select::Selector: Send + Sync + Clone + std::fmt::Debug + Default {}
use tidings::select::SlowStart as _;
fn c278() {
of(&any::<&tidings::select::SlowStart>().window).is::<std::time::Duration>();
of(&any::<&tidings::select::SlowStart>().percent_min).is::<u32>();
of(&<tidings::select::SlowStart>::over(any::<std::time::Duration>())).is::<tidings::select::SlowStart>();
}
fn c279() where tidings::select::SlowStart: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::Subset as _;
fn c280() {
of(&<tidings::select::Subset>::of(any::<usize>(), any::<&str>())).is::<tidings::select::Subset>();
of(&<tidings::select::Subset>::keep(any::<&tidings::select::Subset>(), any::<&mut Vec<tidings::registry::Offered>>())).is::<()>();
}
fn c281() where tidings::select::Subset: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::SuccessRate as _;
fn c282() {
of(&any::<&tidings::select::SuccessRate>().candidates_min).is::<usize>();
of(&any::<&tidings::select::SuccessRate>().calls_min).is::<u32>();
of(&any::<&tidings::select::SuccessRate>().deviations).is::<f64>();
}
fn c283() where tidings::select::SuccessRate: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings::select::Why as _;
fn c284() {
if let tidings::select::Why::Out(f0) = any::<&tidings::select::Why>() { of(f0).is::<tidings::registry::Out>(); }
if let tidings::select::Why::Ejected(f0) = any::<&tidings::select::Why>() { of(f0).is::<tidings::select::Cause>(); }
}
fn c285() where tidings::select::Why: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {}
use tidings::select::balance as _;
use tidings::select::balance::Ask as _;
use tidings::select::balance::Balancer as _;
use tidings::select::balance::Ewma as _;
fn c286() where tidings::select::balance::Ewma: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::LeastPending as _;
fn c287() { let tidings::select::balance::LeastPending {  } = any::<&tidings::select::balance::LeastPending>(); }
fn c288() where tidings::select::balance::LeastPending: Send + Sync + Clone + Copy + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Maglev as _;
fn c289() { of(&<tidings::select::balance::Maglev>::bounded(any::<f64>())).is::<tidings::select::balance::Maglev>(); }
fn c290() where tidings::select::balance::Maglev: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Named as _;
fn c291() {
{ fn takes<'r>(_: impl Iterator<Item = tidings::select::balance::Named>) {} takes(<tidings::select::balance::Named>::all()); }
of(&<tidings::select::balance::Named>::as_str(any::<tidings::select::balance::Named>())).is::<&'static str>();
of(&<tidings::select::balance::Named>::balancer(any::<tidings::select::balance::Named>())).is::<Box<dyn tidings::select::Balancer>>();
}
fn c292() where tidings::select::balance::Named: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::select::balance::UnknownBalancer> {}
use tidings::select::balance::Random as _;
fn c293() { let tidings::select::balance::Random {  } = any::<&tidings::select::balance::Random>(); }
fn c294() where tidings::select::balance::Random: Send + Sync + Clone + Copy + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Rendezvous as _;
fn c295() { of(&<tidings::select::balance::Rendezvous>::bounded(any::<f64>())).is::<tidings::select::balance::Rendezvous>(); }
fn c296() where tidings::select::balance::Rendezvous: Send + Sync + Clone + Copy + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::RoundRobin as _;
fn c297() where tidings::select::balance::RoundRobin: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::SlowStart as _;
fn c298() { of(any::<&tidings::select::balance::SlowStart>()).is::<tidings::select::SlowStart>(); }
use tidings::select::balance::SmoothWeighted as _;
fn c299() where tidings::select::balance::SmoothWeighted: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::balance::Subset as _;
fn c300() { of(any::<&tidings::select::balance::Subset>()).is::<tidings::select::Subset>(); }
use tidings::select::balance::UnknownBalancer as _;
fn c301() {
let tidings::select::balance::UnknownBalancer { name: _ } = any::<&tidings::select::balance::UnknownBalancer>();
of(&any::<&tidings::select::balance::UnknownBalancer>().name).is::<String>();
}
fn c302() where tidings::select::balance::UnknownBalancer: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::select::balance::WeightedRandom as _;
fn c303() where tidings::select::balance::WeightedRandom: Send + Sync + Clone + Default + std::fmt::Debug + tidings::select::Balancer {}
use tidings::select::chain as _;
use tidings::select::chain::Chain as _;
fn c304() {
of(&<tidings::select::chain::Chain>::new(any::<&str>(), any::<tidings::select::Picker>())).is::<tidings::select::chain::Chain>();
of(&<tidings::select::chain::Chain>::then(any::<tidings::select::chain::Chain>(), any::<&str>(), any::<tidings::select::chain::When>(), any::<tidings::select::Picker>())).is::<tidings::select::chain::Chain>();
of(&<tidings::select::chain::Chain>::source(any::<&tidings::select::chain::Chain>())).is::<std::sync::Arc<str>>();
of(&<tidings::select::chain::Chain>::switches(any::<&tidings::select::chain::Chain>())).is::<u64>();
of(&<tidings::select::chain::Chain>::first(any::<&tidings::select::chain::Chain>())).is::<&tidings::select::Picker>();
of(&<tidings::select::chain::Chain>::pick(any::<&tidings::select::chain::Chain>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
of(&<tidings::select::chain::Chain>::pick_for(any::<&tidings::select::chain::Chain>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>();
}
fn c305(a1: impl Fn(&tidings::select::chain::Switch) + Send + Sync + 'static) { of(&<tidings::select::chain::Chain>::on_switch(any::<tidings::select::chain::Chain>(), like(&a1))).is::<tidings::select::chain::Chain>(); }
fn c306() where tidings::select::chain::Chain: Send + Sync + std::fmt::Debug + tidings::select::Picks {}
use tidings::select::chain::Switch as _;
fn c307() {
of(&any::<&tidings::select::chain::Switch>().service).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::chain::Switch>().from).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::chain::Switch>().to).is::<std::sync::Arc<str>>();
of(&any::<&tidings::select::chain::Switch>().is_return).is::<bool>();
of(&any::<&tidings::select::chain::Switch>().why).is::<Option<tidings::select::PickError>>();
}
fn c308() where tidings::select::chain::Switch: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::chain::When as _;
fn c309() { if let tidings::select::chain::When::Unready = any::<&tidings::select::chain::When>() { } }
fn c310() where tidings::select::chain::When: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::discovery as _;
use tidings::select::discovery::Discovery as _;
fn c311<X: tidings::select::discovery::Discovery>() { of(&<X as tidings::select::discovery::Discovery>::reader(any::<&X>())).is::<tidings::registry::Reader>(); }
fn c312() {
any::<&dyn tidings::select::discovery::Discovery>();
{ struct Own<T>(T); impl<X> tidings::select::discovery::Discovery for Own<(X,)> { fn reader(self: &Self) -> tidings::registry::Reader { any() } } }
}
use tidings::select::discovery::InMemory as _;
fn c313() {
of(&<tidings::select::discovery::InMemory>::new()).is::<tidings::select::discovery::InMemory>();
of(&<tidings::select::discovery::InMemory>::register(any::<&tidings::select::discovery::InMemory>(), any::<tidings::Instance>())).is::<Result<tidings::record::Key, tidings::record::InstanceError>>();
of(&<tidings::select::discovery::InMemory>::set_status(any::<&tidings::select::discovery::InMemory>(), any::<&tidings::record::Key>(), any::<tidings::record::Status>())).is::<bool>();
of(&<tidings::select::discovery::InMemory>::withdraw(any::<&tidings::select::discovery::InMemory>(), any::<&tidings::record::Key>())).is::<bool>();
}
fn c314(a0: impl IntoIterator<Item = tidings::Instance>) { of(&<tidings::select::discovery::InMemory>::of(like(&a0))).is::<Result<tidings::select::discovery::InMemory, tidings::record::InstanceError>>(); }
fn c315() where tidings::select::discovery::InMemory: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Registry<Offer = tidings::select::discovery::Offer, Error = tidings::record::InstanceError> + Default + tidings::select::discovery::Discovery {}
use tidings::select::discovery::Offer as _;
fn c316() { of(&<tidings::select::discovery::Offer>::id(any::<&tidings::select::discovery::Offer>())).is::<&tidings::record::Key>(); }
fn c317() where tidings::select::discovery::Offer: Send + Sync + std::fmt::Debug {}
use tidings::select::discovery::Registry as _;
fn c318<X: tidings::select::discovery::Registry>() { { fn takes<'r, X: tidings::select::discovery::Registry>(_: impl Future<Output = Result<X::Offer, X::Error>> + Send) {} takes::<X>(<X as tidings::select::discovery::Registry>::offer(any::<&X>(), any::<tidings::Instance>())); } }
fn c319() { { struct Own<T>(T); impl<X, XOffer, XError> tidings::select::discovery::Registry for Own<(X, XOffer, XError,)> where Self: tidings::select::discovery::Discovery, XOffer: Send + 'static, XError: std::error::Error + Send + Sync + 'static { type Offer = XOffer; type Error = XError; fn offer(self: &Self, _: tidings::Instance) -> impl Future<Output = Result<Self::Offer, Self::Error>> + Send { async { any() } } } } }
use tidings::select::discovery::Static as _;
fn c320(a0: impl IntoIterator<Item = tidings::Instance>) { of(&<tidings::select::discovery::Static>::new(like(&a0))).is::<Result<tidings::select::discovery::Static, tidings::record::InstanceError>>(); }
fn c321() where tidings::select::discovery::Static: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery {}
use tidings::select::failover as _;
use tidings::select::failover::Backoff as _;
fn c322() {
of(&any::<&tidings::select::failover::Backoff>().first).is::<std::time::Duration>();
of(&any::<&tidings::select::failover::Backoff>().max).is::<std::time::Duration>();
}
fn c323() where tidings::select::failover::Backoff: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + Default {}
use tidings::select::failover::Budget as _;
fn c324() {
of(&<tidings::select::failover::Budget>::new(any::<u32>(), any::<u32>())).is::<Result<tidings::select::failover::Budget, tidings::select::failover::FailoverError>>();
of(&<tidings::select::failover::Budget>::left(any::<&tidings::select::failover::Budget>())).is::<u64>();
of(&<tidings::select::failover::Budget>::refused(any::<&tidings::select::failover::Budget>())).is::<u64>();
}
fn c325() where tidings::select::failover::Budget: Send + Sync + std::fmt::Debug + Default {}
use tidings::select::failover::Failover as _;
fn c326() {
of(&any::<&tidings::select::failover::Failover>().tries_max).is::<usize>();
of(&any::<&tidings::select::failover::Failover>().deadline).is::<Option<std::time::Duration>>();
of(&any::<&tidings::select::failover::Failover>().per_try).is::<Option<std::time::Duration>>();
of(&any::<&tidings::select::failover::Failover>().backoff).is::<tidings::select::failover::Backoff>();
of(&any::<&tidings::select::failover::Failover>().hedge_after).is::<Option<std::time::Duration>>();
of(&<tidings::select::failover::Failover>::none()).is::<tidings::select::failover::Failover>();
of(&<tidings::select::failover::Failover>::check(any::<&tidings::select::failover::Failover>())).is::<Result<(), tidings::select::failover::FailoverError>>();
}
fn c327() where tidings::select::failover::Failover: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + Default {}
use tidings::select::failover::FailoverError as _;
fn c328() {
if let tidings::select::failover::FailoverError::Tries { tries } = any::<&tidings::select::failover::FailoverError>() { of(tries).is::<usize>(); }
if let tidings::select::failover::FailoverError::Zero { what } = any::<&tidings::select::failover::FailoverError>() { of(what).is::<&'static str>(); }
if let tidings::select::failover::FailoverError::Percent { percent } = any::<&tidings::select::failover::FailoverError>() { of(percent).is::<u32>(); }
}
fn c329() where tidings::select::failover::FailoverError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::select::failover::GiveUp as _;
fn c330() {
if let tidings::select::failover::GiveUp::NotRepeatable = any::<&tidings::select::failover::GiveUp>() { }
if let tidings::select::failover::GiveUp::Tries = any::<&tidings::select::failover::GiveUp>() { }
if let tidings::select::failover::GiveUp::Deadline = any::<&tidings::select::failover::GiveUp>() { }
if let tidings::select::failover::GiveUp::Budget = any::<&tidings::select::failover::GiveUp>() { }
}
fn c331() where tidings::select::failover::GiveUp: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::select::run::Why: From<tidings::select::failover::GiveUp> {}
use tidings::select::failover::Next as _;
fn c332() {
{ use tidings::select::failover::Next as Closed; match any::<&tidings::select::failover::Next>() { Closed::TryAfter { .. } | Closed::GiveUp { .. } => {} } }
if let tidings::select::failover::Next::TryAfter(f0) = any::<&tidings::select::failover::Next>() { of(f0).is::<std::time::Duration>(); }
if let tidings::select::failover::Next::GiveUp(f0) = any::<&tidings::select::failover::Next>() { of(f0).is::<tidings::select::failover::GiveUp>(); }
}
fn c333() where tidings::select::failover::Next: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::failover::Tries as _;
fn c334() {
of(&<tidings::select::failover::Tries>::call(any::<&tidings::select::failover::Tries>())).is::<&tidings::select::Call>();
of(&<tidings::select::failover::Tries>::trying(any::<&mut tidings::select::failover::Tries>(), any::<u64>())).is::<()>();
of(&<tidings::select::failover::Tries>::may_hedge(any::<&tidings::select::failover::Tries>(), any::<&tidings::select::failover::Budget>(), any::<tidings::time::Time>())).is::<bool>();
of(&<tidings::select::failover::Tries>::hedge_after(any::<&tidings::select::failover::Tries>())).is::<Option<std::time::Duration>>();
of(&<tidings::select::failover::Tries>::try_for(any::<&tidings::select::failover::Tries>(), any::<tidings::time::Time>())).is::<Option<std::time::Duration>>();
}
fn c335() where tidings::select::failover::Tries: Send + Sync + Clone + std::fmt::Debug {}
use tidings::select::filter as _;
use tidings::select::filter::Field as _;
fn c336<'a>() {
{ use tidings::select::filter::Field as Closed; match any::<&tidings::select::filter::Field<'a>>() { Closed::Absent { .. } | Closed::Text { .. } | Closed::Number { .. } | Closed::Bool { .. } | Closed::Texts { .. } => {} } }
if let tidings::select::filter::Field::Absent = any::<&tidings::select::filter::Field<'a>>() { }
if let tidings::select::filter::Field::Text(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<std::borrow::Cow<'a, str>>(); }
if let tidings::select::filter::Field::Number(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<i64>(); }
if let tidings::select::filter::Field::Bool(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<bool>(); }
if let tidings::select::filter::Field::Texts(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<Vec<std::borrow::Cow<'a, str>>>(); }
}
fn c337<'a>(x: tidings::select::filter::Field<'a>) -> impl Send { x }
fn c338<'a>(x: tidings::select::filter::Field<'a>) -> impl Sync { x }
fn c339<'a>(x: tidings::select::filter::Field<'a>) -> impl Clone { x }
fn c340<'a>(x: tidings::select::filter::Field<'a>) -> impl PartialEq { x }
fn c341<'a>(x: tidings::select::filter::Field<'a>) -> impl std::fmt::Debug { x }
use tidings::select::filter::Fields as _;
fn c342<X: tidings::select::filter::Fields>() { of(&<X as tidings::select::filter::Fields>::field(any::<&X>(), any::<&[std::sync::Arc<str>]>())).is::<tidings::select::filter::Field<'_>>(); }
fn c343() {
any::<&dyn tidings::select::filter::Fields>();
{ struct Own<T>(T); impl<X> tidings::select::filter::Fields for Own<(X,)> { fn field(self: &Self, _: &[std::sync::Arc<str>]) -> tidings::select::filter::Field<'_> { any() } } }
}
use tidings::select::filter::Filter as _;
fn c344() { of(any::<&tidings::select::filter::Filter>()).is::<tidings::select::Filter>(); }
use tidings::select::filter::FilterError as _;
fn c345() {
if let tidings::select::filter::FilterError::TooLong { bytes, limit } = any::<&tidings::select::filter::FilterError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); }
if let tidings::select::filter::FilterError::TooMany { column, what, limit } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(what).is::<&'static str>(); of(limit).is::<usize>(); }
if let tidings::select::filter::FilterError::Unexpected { column, expected, found } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(expected).is::<&'static str>(); of(found).is::<String>(); }
if let tidings::select::filter::FilterError::Text { column, what } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(what).is::<&'static str>(); }
if let tidings::select::filter::FilterError::UnknownField { column, field, known } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(field).is::<String>(); of(known).is::<String>(); }
if let tidings::select::filter::FilterError::Operator { column, field, kind, operator } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(field).is::<String>(); of(kind).is::<tidings::select::filter::Kind>(); of(operator).is::<&'static str>(); }
if let tidings::select::filter::FilterError::Value { column, value, kind } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(value).is::<String>(); of(kind).is::<tidings::select::filter::Kind>(); }
if let tidings::select::filter::FilterError::Regex { column, reason } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(reason).is::<String>(); }
}
fn c346() where tidings::select::filter::FilterError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings::select::filter::Kind as _;
fn c347() {
{ use tidings::select::filter::Kind as Closed; match any::<&tidings::select::filter::Kind>() { Closed::Text { .. } | Closed::Number { .. } | Closed::Bool { .. } | Closed::List { .. } | Closed::Map { .. } => {} } }
if let tidings::select::filter::Kind::Text = any::<&tidings::select::filter::Kind>() { }
if let tidings::select::filter::Kind::Number = any::<&tidings::select::filter::Kind>() { }
if let tidings::select::filter::Kind::Bool = any::<&tidings::select::filter::Kind>() { }
if let tidings::select::filter::Kind::List = any::<&tidings::select::filter::Kind>() { }
if let tidings::select::filter::Kind::Map = any::<&tidings::select::filter::Kind>() { }
}
fn c348() where tidings::select::filter::Kind: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings::select::filter::Schema as _;
fn c349<X: tidings::select::filter::Schema>() {
of(&<X as tidings::select::filter::Schema>::kind(any::<&X>(), any::<&[std::sync::Arc<str>]>())).is::<Option<tidings::select::filter::Kind>>();
of(&<X as tidings::select::filter::Schema>::known(any::<&X>())).is::<&str>();
}
fn c350() {
any::<&dyn tidings::select::filter::Schema>();
{ struct Own<T>(T); impl<X> tidings::select::filter::Schema for Own<(X,)> { fn kind(self: &Self, _: &[std::sync::Arc<str>]) -> Option<tidings::select::filter::Kind> { any() } fn known(self: &Self) -> &str { any() } } }
}
use tidings::select::filter::limits as _;
use tidings::select::filter::limits::DEPTH_MAX as _;
fn c351() { of(&tidings::select::filter::limits::DEPTH_MAX).is::<usize>(); }
use tidings::select::filter::limits::FILTER_BYTES_MAX as _;
fn c352() { of(&tidings::select::filter::limits::FILTER_BYTES_MAX).is::<usize>(); }
use tidings::select::filter::limits::REGEXES_MAX as _;
fn c353() { of(&tidings::select::filter::limits::REGEXES_MAX).is::<usize>(); }
use tidings::select::filter::limits::REGEX_BYTES_MAX as _;
fn c354() { of(&tidings::select::filter::limits::REGEX_BYTES_MAX).is::<usize>(); }
use tidings::select::filter::limits::TERMS_MAX as _;
fn c355() { of(&tidings::select::filter::limits::TERMS_MAX).is::<usize>(); }
use tidings::select::grpc as _;
use tidings::select::grpc::CONNECT_WITHIN as _;
fn c356() { of(&tidings::select::grpc::CONNECT_WITHIN).is::<std::time::Duration>(); }
use tidings::select::grpc::Channel as _;
fn c357<P: tidings::select::Picks>() {
of(&<tidings::select::grpc::Channel<P>>::new(any::<P>())).is::<tidings::select::grpc::Channel<P>>();
of(&<tidings::select::grpc::Channel<P>>::picker(any::<&tidings::select::grpc::Channel<P>>())).is::<&P>();
}
fn c358<P>(x: tidings::select::grpc::Channel<P>) -> impl Send where P: Sync + Send { x }
fn c359<P>(x: tidings::select::grpc::Channel<P>) -> impl Sync where P: Sync + Send { x }
fn c360<P>(x: tidings::select::grpc::Channel<P>) -> impl Clone { x }
fn c361<P: std::fmt::Debug>(x: tidings::select::grpc::Channel<P>) -> impl std::fmt::Debug { x }
use tidings::select::key_hash as _;
fn c362() { of(&tidings::select::key_hash(any::<&[u8]>())).is::<u64>(); }
use tidings::select::layers as _;
use tidings::select::layers::Balance as _;
fn c363<M: Fn(&tidings::select::Candidate) -> S, S: Clone, Y, P: tidings::select::Picks>() {
of(&<tidings::select::layers::Balance<M, S, Y, P>>::new(any::<tidings::select::run::Caller<P>>(), any::<Y>(), any::<M>())).is::<tidings::select::layers::Balance<M, S, Y, P>>();
of(&<tidings::select::layers::Balance<M, S, Y, P>>::caller(any::<&tidings::select::layers::Balance<M, S, Y, P>>())).is::<&tidings::select::run::Caller<P>>();
}
fn c364<M, S, Y, P>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl Send where M: Sync + Send, Y: Sync + Send, P: Sync + Send, S: Send { x }
fn c365<M, S, Y, P>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl Sync where M: Sync + Send, Y: Sync + Send, P: Sync + Send, S: Send { x }
fn c366<M, S, Y, P>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl Clone { x }
fn c367<M, S, Y, P: std::fmt::Debug>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl std::fmt::Debug { x }
fn c368<M, S, Y, P, Req>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl tower::Service<Req, Response = <S as tower::Service<Req>>::Response, Error = tidings::select::run::CallError<<S as tower::Service<Req>>::Error>, Future = std::pin::Pin<Box<dyn Future<Output = Result<<S as tower::Service<Req>>::Response, tidings::select::run::CallError<<S as tower::Service<Req>>::Error>>> + Send>>> where M: Fn(&tidings::select::Candidate) -> S + Send + Sync + 'static, S: tower::Service<Req> + Clone + Send + 'static, S::Response: Send, S::Error: Send, S::Future: Send, Y: tidings::select::layers::Policy<Req, S::Response, S::Error> + Send + Sync + 'static, P: tidings::select::Picks + Send + Sync + 'static, Req: Send + Sync + 'static { x }
use tidings::select::layers::Discovered as _;
fn c369() { of(&<tidings::select::layers::Discovered>::new(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::select::Selector>())).is::<tidings::select::layers::Discovered>(); }
fn c370() where tidings::select::layers::Discovered: Send + std::fmt::Debug + futures_core::Stream<Item = Result<tower::discover::Change<tidings::select::Place, tidings::registry::Offered>, tidings::registry::StopReason>> {}
use tidings::select::layers::Drain as _;
fn c371<S, F>(x: tidings::select::layers::Drain<S, F>) -> impl Send where S: Send, F: Send { x }
fn c372<S, F>(x: tidings::select::layers::Drain<S, F>) -> impl Sync where S: Sync, F: Sync { x }
fn c373<S: Clone, F: Clone>(x: tidings::select::layers::Drain<S, F>) -> impl Clone { x }
fn c374<S: std::fmt::Debug, F: std::fmt::Debug>(x: tidings::select::layers::Drain<S, F>) -> impl std::fmt::Debug { x }
use tidings::select::layers::DrainLayer as _;
fn c375<F>() { of(&<tidings::select::layers::DrainLayer<F>>::new(any::<&tidings::registry::Gate>(), any::<F>())).is::<tidings::select::layers::DrainLayer<F>>(); }
fn c376<F>(x: tidings::select::layers::DrainLayer<F>) -> impl Send where F: Send { x }
fn c377<F>(x: tidings::select::layers::DrainLayer<F>) -> impl Sync where F: Sync { x }
fn c378<F: Clone>(x: tidings::select::layers::DrainLayer<F>) -> impl Clone { x }
fn c379<F: std::fmt::Debug>(x: tidings::select::layers::DrainLayer<F>) -> impl std::fmt::Debug { x }
fn c380<S, F: Clone>(x: tidings::select::layers::DrainLayer<F>) -> impl tower::Layer<S, Service = tidings::select::layers::Drain<S, F>> { x }
use tidings::select::layers::Policy as _;
fn c381<Req, Res, E, X: tidings::select::layers::Policy<Req, Res, E>>() {
of(&<X as tidings::select::layers::Policy<Req, Res, E>>::outcome(any::<&X>(), any::<&Result<Res, E>>())).is::<tidings::select::Outcome>();
of(&<X as tidings::select::layers::Policy<Req, Res, E>>::again(any::<&X>(), any::<&Req>())).is::<Option<Req>>();
of(&<X as tidings::select::layers::Policy<Req, Res, E>>::may_repeat(any::<&X>(), any::<&Req>())).is::<bool>();
of(&<X as tidings::select::layers::Policy<Req, Res, E>>::call(any::<&X>(), any::<&Req>())).is::<tidings::select::Call>();
}
fn c382<Req, Res, E>() { any::<&dyn tidings::select::layers::Policy<Req, Res, E>>(); }
fn c383() { { struct Own<T>(T); impl<Req, Res, E, X> tidings::select::layers::Policy<Req, Res, E> for Own<(X,)> { fn outcome(self: &Self, _: &Result<Res, E>) -> tidings::select::Outcome { any() } fn again(self: &Self, _: &Req) -> Option<Req> { any() } fn may_repeat(self: &Self, _: &Req) -> bool { any() } } } }
use tidings::select::names as _;
use tidings::select::names::Names as _;
fn c384() {
of(&<tidings::select::names::Names>::follow(any::<&str>(), any::<tidings::registry::Target>())).is::<Result<tidings::select::names::Names, tidings::record::InstanceError>>();
of(&<tidings::select::names::Names>::follow_every(any::<&str>(), any::<tidings::registry::Target>(), any::<std::time::Duration>())).is::<Result<tidings::select::names::Names, tidings::record::InstanceError>>();
of(&<tidings::select::names::Names>::failures(any::<&tidings::select::names::Names>())).is::<u64>();
}
fn c385() where tidings::select::names::Names: Send + Sync + std::fmt::Debug + tidings::select::discovery::Discovery {}
use tidings::select::names::RESOLVE_EVERY as _;
fn c386() { of(&tidings::select::names::RESOLVE_EVERY).is::<std::time::Duration>(); }
use tidings::select::names::RESOLVE_TIME_MAX as _;
fn c387() { of(&tidings::select::names::RESOLVE_TIME_MAX).is::<std::time::Duration>(); }
use tidings::select::run as _;
use tidings::select::run::CallError as _;
fn c388<E>() {
if let tidings::select::run::CallError::Rejected(f0) = any::<&tidings::select::run::CallError<E>>() { of(f0).is::<E>(); }
if let tidings::select::run::CallError::Failed { tries, why, last } = any::<&tidings::select::run::CallError<E>>() { of(tries).is::<usize>(); of(why).is::<tidings::select::run::Why>(); of(last).is::<Option<E>>(); }
}
fn c389<E>(x: tidings::select::run::CallError<E>) -> impl Send where E: Send { x }
fn c390<E>(x: tidings::select::run::CallError<E>) -> impl Sync where E: Sync { x }
fn c391<E: Clone>(x: tidings::select::run::CallError<E>) -> impl Clone { x }
fn c392<E: PartialEq>(x: tidings::select::run::CallError<E>) -> impl PartialEq { x }
fn c393<E: Eq>(x: tidings::select::run::CallError<E>) -> impl Eq { x }
fn c394<E: std::fmt::Debug>(x: tidings::select::run::CallError<E>) -> impl std::fmt::Debug { x }
fn c395<E>(x: tidings::select::run::CallError<E>) -> impl std::error::Error where tidings::select::run::CallError<E>: std::fmt::Debug + std::fmt::Display { x }
fn c396<E>(x: tidings::select::run::CallError<E>) -> impl std::fmt::Display { x }
fn c397<E>(x: tidings::select::run::CallError<E>) -> impl From<tidings::select::PickError> { x }
use tidings::select::run::Caller as _;
fn c398<P: tidings::select::Picks>() {
of(&<tidings::select::run::Caller<P>>::new(any::<P>(), any::<tidings::select::failover::Failover>(), any::<tidings::select::failover::Budget>())).is::<Result<tidings::select::run::Caller<P>, tidings::select::failover::FailoverError>>();
of(&<tidings::select::run::Caller<P>>::picker(any::<&tidings::select::run::Caller<P>>())).is::<&P>();
of(&<tidings::select::run::Caller<P>>::budget(any::<&tidings::select::run::Caller<P>>())).is::<&tidings::select::failover::Budget>();
}
async fn c399<P: tidings::select::Picks, T, E>(a3: impl AsyncFn(std::sync::Arc<tidings::select::Candidate>) -> Result<T, tidings::select::run::Failure<E>>) { of(&<tidings::select::run::Caller<P>>::call::<T, E>(any::<&tidings::select::run::Caller<P>>(), any::<tidings::select::Call>(), any::<bool>(), like(&a3)).await).is::<Result<T, tidings::select::run::CallError<E>>>(); }
fn c400<P: std::fmt::Debug>(x: tidings::select::run::Caller<P>) -> impl std::fmt::Debug { x }
use tidings::select::run::Failure as _;
fn c401<E>() {
{ use tidings::select::run::Failure as Closed; match any::<&tidings::select::run::Failure<E>>() { Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } | Closed::Rejected { .. } => {} } }
if let tidings::select::run::Failure::Failed(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); }
if let tidings::select::run::Failure::TurnedAway(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); }
if let tidings::select::run::Failure::Refused(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); }
if let tidings::select::run::Failure::Rejected(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); }
}
fn c402<E>(x: tidings::select::run::Failure<E>) -> impl Send where E: Send { x }
fn c403<E>(x: tidings::select::run::Failure<E>) -> impl Sync where E: Sync { x }
fn c404<E: Clone>(x: tidings::select::run::Failure<E>) -> impl Clone { x }
fn c405<E: PartialEq>(x: tidings::select::run::Failure<E>) -> impl PartialEq { x }
fn c406<E: Eq>(x: tidings::select::run::Failure<E>) -> impl Eq { x }
fn c407<E: std::fmt::Debug>(x: tidings::select::run::Failure<E>) -> impl std::fmt::Debug { x }
use tidings::select::run::Why as _;
fn c408() { if let tidings::select::run::Why::GaveUp(f0) = any::<&tidings::select::run::Why>() { of(f0).is::<tidings::select::failover::GiveUp>(); } }
fn c409() where tidings::select::run::Why: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::select::failover::GiveUp> + From<tidings::select::PickError> {}
use tidings::select::shard as _;
use tidings::select::shard::Keeper as _;
fn c410<K: AsRef<[u8]> + Clone + Ord>(a1: impl IntoIterator<Item = K>) { of(&<tidings::select::shard::Keeper<K>>::new(any::<tidings::NodeId>(), like(&a1))).is::<tidings::select::shard::Keeper<K>>(); }
fn c411<K: AsRef<[u8]> + Clone + Ord>() {
of(&<tidings::select::shard::Keeper<K>>::update(any::<&mut tidings::select::shard::Keeper<K>>(), any::<&tidings::select::shard::Shards>())).is::<tidings::select::shard::Moved<K>>();
of(&<tidings::select::shard::Keeper<K>>::give_up(any::<&mut tidings::select::shard::Keeper<K>>())).is::<tidings::select::shard::Moved<K>>();
of(&<tidings::select::shard::Keeper<K>>::me(any::<&tidings::select::shard::Keeper<K>>())).is::<tidings::NodeId>();
of(&<tidings::select::shard::Keeper<K>>::held(any::<&tidings::select::shard::Keeper<K>>())).is::<&std::collections::BTreeSet<K>>();
}
fn c412<K>(x: tidings::select::shard::Keeper<K>) -> impl Send where K: Send { x }
fn c413<K>(x: tidings::select::shard::Keeper<K>) -> impl Sync where K: Sync { x }
fn c414<K: Clone>(x: tidings::select::shard::Keeper<K>) -> impl Clone { x }
fn c415<K: std::fmt::Debug>(x: tidings::select::shard::Keeper<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::Moved as _;
fn c416<K>() {
of(&any::<&tidings::select::shard::Moved<K>>().gained).is::<Vec<K>>();
of(&any::<&tidings::select::shard::Moved<K>>().lost).is::<Vec<K>>();
of(&any::<&tidings::select::shard::Moved<K>>().fence).is::<u64>();
of(&<tidings::select::shard::Moved<K>>::is_empty(any::<&tidings::select::shard::Moved<K>>())).is::<bool>();
}
fn c417<K>(x: tidings::select::shard::Moved<K>) -> impl Send where K: Send { x }
fn c418<K>(x: tidings::select::shard::Moved<K>) -> impl Sync where K: Sync { x }
fn c419<K: Clone>(x: tidings::select::shard::Moved<K>) -> impl Clone { x }
fn c420<K: PartialEq>(x: tidings::select::shard::Moved<K>) -> impl PartialEq { x }
fn c421<K: Eq>(x: tidings::select::shard::Moved<K>) -> impl Eq { x }
fn c422<K: std::fmt::Debug>(x: tidings::select::shard::Moved<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::Moves as _;
fn c423<K: AsRef<[u8]> + Clone + Ord>(a3: impl IntoIterator<Item = K>) { of(&<tidings::select::shard::Moves<K>>::of(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::select::Selector>(), like(&a3))).is::<tidings::select::shard::Moves<K>>(); }
async fn c424<K: AsRef<[u8]> + Clone + Ord>() {
of(&<tidings::select::shard::Moves<K>>::next(any::<&mut tidings::select::shard::Moves<K>>()).await).is::<Option<tidings::select::shard::Moved<K>>>();
of(&<tidings::select::shard::Moves<K>>::held(any::<&tidings::select::shard::Moves<K>>())).is::<&std::collections::BTreeSet<K>>();
}
fn c425<K>(x: tidings::select::shard::Moves<K>) -> impl Send where K: Send { x }
fn c426<K>(x: tidings::select::shard::Moves<K>) -> impl Sync where K: Sync { x }
fn c427<K: std::fmt::Debug>(x: tidings::select::shard::Moves<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::Shards as _;
fn c428() {
of(&<tidings::select::shard::Shards>::of(any::<&tidings::registry::Service>(), any::<&tidings::select::Selector>())).is::<tidings::select::shard::Shards>();
of(&<tidings::select::shard::Shards>::assign(any::<&tidings::select::shard::Shards>(), any::<&[u8]>())).is::<Option<&tidings::select::Place>>();
of(&<tidings::select::shard::Shards>::fence(any::<&tidings::select::shard::Shards>())).is::<u64>();
of(&<tidings::select::shard::Shards>::len(any::<&tidings::select::shard::Shards>())).is::<usize>();
of(&<tidings::select::shard::Shards>::is_empty(any::<&tidings::select::shard::Shards>())).is::<bool>();
}
fn c429() where tidings::select::shard::Shards: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings::select::zone_of as _;
fn c430() { of(&tidings::select::zone_of(any::<&tidings::registry::Offered>())).is::<&str>(); }
use tidings::story as _;
use tidings::story::Line as _;
use tidings::story::STORY_MAX as _;
use tidings::story::Seen as _;
use tidings::table as _;
use tidings::table::RECORDS_MAX as _;
use tidings::table::RECORDS_PER_OWNER_MAX as _;
use tidings::table::TOMBSTONE_KEPT as _;
use tidings::time as _;
use tidings::time::Time as _;
fn c431() {
of(&<tidings::time::Time>::ZERO).is::<tidings::time::Time>();
of(&<tidings::time::Time>::from_nanos(any::<u64>())).is::<tidings::time::Time>();
of(&<tidings::time::Time>::as_nanos(any::<tidings::time::Time>())).is::<u64>();
of(&<tidings::time::Time>::since(any::<tidings::time::Time>(), any::<tidings::time::Time>())).is::<std::time::Duration>();
}
fn c432() where tidings::time::Time: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + Default + std::fmt::Debug + std::ops::Add<std::time::Duration, Output = tidings::time::Time> + From<std::time::Duration> {}
use tidings::verdict as _;
use tidings::verdict::Finding as _;
use tidings::verdict::Standing as _;
use tidings::verdict::TURN_MAX as _;
use tidings::verdict::Verdict as _;
use tidings::view as _;
use tidings::view::Diff as _;
fn c433() { of(any::<&tidings::view::Diff>()).is::<tidings::registry::Diff>(); }
use tidings::view::Kept as _;
fn c434() { of(any::<&tidings::view::Kept>()).is::<tidings::registry::Kept>(); }
use tidings::view::LookupError as _;
fn c435() { of(any::<&tidings::view::LookupError>()).is::<tidings::registry::LookupError>(); }
use tidings::view::Offered as _;
fn c436() { of(any::<&tidings::view::Offered>()).is::<tidings::registry::Offered>(); }
use tidings::view::Out as _;
fn c437() { of(any::<&tidings::view::Out>()).is::<tidings::registry::Out>(); }
use tidings::view::Reader as _;
fn c438() { of(any::<&tidings::view::Reader>()).is::<tidings::registry::Reader>(); }
use tidings::view::Service as _;
fn c439() { of(any::<&tidings::view::Service>()).is::<tidings::registry::Service>(); }
use tidings::view::Sizes as _;
fn c440() { of(any::<&tidings::view::Sizes>()).is::<tidings::registry::Sizes>(); }
use tidings::view::Status as _;
fn c441() { of(any::<&tidings::view::Status>()).is::<tidings::registry::Status>(); }
use tidings::view::StopReason as _;
fn c442() { of(any::<&tidings::view::StopReason>()).is::<tidings::registry::StopReason>(); }
use tidings::view::View as _;
use tidings::wire as _;
use tidings::wire::Body as _;
use tidings::wire::DATAGRAM_BYTES_MAX as _;
use tidings::wire::FRAME_BYTES_MAX as _;
use tidings::wire::HEADER_BYTES as _;
use tidings::wire::Header as _;
use tidings::wire::Kind as _;
use tidings::wire::Record as _;
use tidings::wire::SEAL_BYTES as _;
use tidings::wire::WIRE_NEWEST as _;
use tidings::wire::WIRE_OLDEST as _;
use tidings::wire::WireError as _;
use tidings::wire::cluster_tag as _;
use tidings::wire::decode_content as _;
use tidings::wire::encode_instance as _;
use tidings::wire::encode_member as _;
// Not checked, because it needs a type or trait that has no path here: tidings::Peer.Identity
// Not checked, because it needs a type or trait that has no path here: tidings::net::kept::KeptError.From
// Not checked, because it needs a type or trait that has no path here: tidings::net::tls::PemError.From
// Not checked, because it needs a type or trait that has no path here: tidings::net::tls::TlsError.From
// Not checked, because it needs a type or trait that has no path here: tidings::net::tls::TlsError.From
// Not checked, because it needs a type or trait that has no path here: tidings::net::tls::TlsError.From
// Not checked, because it needs a type or trait that has no path here: tidings::record::InstanceError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::RegisterError.From
// Not checked, because it needs a type or trait that has no path here: tidings::registry::UpdateError.From
