// Written by tests/releases/frozen_rust.rs. Do not edit.
use crate::type_checks::*;
fn c0() { of(&any::<&tidings::Instance>().id).is::<tidings::record::Key>(); }
fn c1() { of(&any::<&tidings::Instance>().address).is::<tidings::record::Endpoint>(); }
fn c2() { of(&any::<&tidings::Instance>().addresses).is::<std::collections::BTreeMap<std::sync::Arc<str>, tidings::record::Endpoint>>(); }
fn c3() { of(&any::<&tidings::Instance>().status).is::<tidings::record::Status>(); }
fn c4() { of(&<tidings::Instance>::default_id(any::<&str>(), any::<&str>(), any::<u16>())).is::<tidings::record::Key>(); }
fn c5() { of(&<tidings::Instance>::with_status(any::<tidings::Instance>(), any::<tidings::record::Status>())).is::<tidings::Instance>(); }
fn c6() { of(&<tidings::Instance>::check(any::<&tidings::Instance>())).is::<Result<(), tidings::record::InstanceError>>(); }
fn c7(a0: impl Into<std::sync::Arc<str>>, a1: impl Into<tidings::record::Endpoint>) { of(&<tidings::Instance>::new(like(&a0), like(&a1))).is::<Result<tidings::Instance, tidings::record::InstanceError>>(); }
fn c8(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<tidings::record::Endpoint>) { of(&<tidings::Instance>::with_address(any::<tidings::Instance>(), like(&a1), like(&a2))).is::<tidings::Instance>(); }
fn c9() where tidings::Instance: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize {  }
fn c10() where tidings::Member: Send + Sync + Clone + std::fmt::Debug {  }
fn c11() { of(&any::<&tidings::Peer>().generation).is::<tidings::peer::Generation>(); }
fn c12() { of(&<tidings::Peer>::rank(any::<&tidings::Peer>())).is::<(tidings::peer::Generation, u64)>(); }
fn c13() { of(&<tidings::Peer>::epoch(any::<&tidings::Peer>())).is::<tidings::peer::Epoch>(); }
fn c14() { of(&<tidings::Registry>::builder(any::<&str>(), any::<&str>())).is::<tidings::registry::Builder>(); }
async fn c15() { of(&send(<tidings::Registry>::register(any::<&tidings::Registry>(), any::<tidings::Instance>())).await).is::<Result<tidings::registry::Registration, tidings::registry::RegisterError>>(); }
fn c16() { of(&<tidings::Registry>::lookup(any::<&tidings::Registry>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>(); }
fn c17() { of(&<tidings::Registry>::last_known(any::<&tidings::Registry>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>(); }
async fn c18() { of(&send(<tidings::Registry>::discover(any::<&tidings::Registry>(), any::<&str>(), any::<std::time::Duration>())).await).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::Missing>>(); }
fn c19() { of(&<tidings::Registry>::reader(any::<&tidings::Registry>())).is::<tidings::registry::Reader>(); }
fn c20() { of(&<tidings::Registry>::services(any::<&tidings::Registry>())).is::<Vec<std::sync::Arc<tidings::registry::Service>>>(); }
fn c21() { of(&<tidings::Registry>::watch(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::registry::Watch>(); }
fn c22() { of(&<tidings::Registry>::events(any::<&tidings::Registry>())).is::<tidings::registry::Events>(); }
async fn c23() { of(&send(<tidings::Registry>::rtts(any::<&tidings::Registry>())).await).is::<Result<std::collections::BTreeMap<tidings::NodeId, tidings::detector::Rtt>, tidings::registry::StopReason>>(); }
async fn c24() { of(&send(<tidings::Registry>::agreement(any::<&tidings::Registry>())).await).is::<Result<tidings::node::Agreement, tidings::registry::StopReason>>(); }
async fn c25() { of(&send(<tidings::Registry>::agreed(any::<&tidings::Registry>(), any::<f64>(), any::<std::time::Duration>())).await).is::<Result<tidings::node::Agreement, tidings::registry::StopReason>>(); }
fn c26() { of(&<tidings::Registry>::age(any::<&tidings::Registry>(), any::<&tidings::peer::Evidence>())).is::<Option<std::time::Duration>>(); }
fn c27<R>(a2: impl FnOnce(&tidings::registry::Service) -> R) { of(&<tidings::Registry>::read::<R>(any::<&tidings::Registry>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::registry::LookupError>>(); }
async fn c28(a1: impl IntoIterator<Item: Into<String>>) { of(&<tidings::Registry>::require_services(any::<&tidings::Registry>(), like(&a1), any::<std::time::Duration>()).await).is::<Result<(), tidings::registry::Missing>>(); }
fn c29() where tidings::Registry: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery + tidings::select::discovery::Registry<Offer = tidings::registry::Registration, Error = tidings::registry::RegisterError> {  }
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
fn c41() { let tidings::detector::Rtt { smoothed: _, deviation: _ } = any::<&tidings::detector::Rtt>(); }
fn c42() { of(&any::<&tidings::detector::Rtt>().smoothed).is::<std::time::Duration>(); }
fn c43() { of(&any::<&tidings::detector::Rtt>().deviation).is::<std::time::Duration>(); }
fn c44() { of(&<tidings::detector::Rtt>::first(any::<std::time::Duration>())).is::<tidings::detector::Rtt>(); }
fn c45() { of(&<tidings::detector::Rtt>::note(any::<&mut tidings::detector::Rtt>(), any::<std::time::Duration>())).is::<()>(); }
fn c46() { of(&<tidings::detector::Rtt>::timeout(any::<&tidings::detector::Rtt>(), any::<std::time::Duration>())).is::<std::time::Duration>(); }
fn c47() where tidings::detector::Rtt: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
use tidings::detector::Watch as _;
fn c49() { of(&any::<&tidings::detector::Watch>().evict_after).is::<std::time::Duration>(); }
fn c50() where tidings::detector::Watch: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {  }
use tidings::effect as _;
use tidings::effect::Datagram as _;
use tidings::effect::Event as _;
fn c54() { if let tidings::effect::Event::Ready = any::<&tidings::effect::Event>() { } }
fn c55() { if let tidings::effect::Event::MemberUp(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); } }
fn c56() { if let tidings::effect::Event::MemberChanged(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); } }
fn c57() { if let tidings::effect::Event::MemberDown(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); } }
fn c58() { if let tidings::effect::Event::MemberLeft(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); } }
fn c59() { if let tidings::effect::Event::MemberForgotten(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::Member>>(); } }
fn c60() { if let tidings::effect::Event::ServiceUp { owner, instance } = any::<&tidings::effect::Event>() { of(owner).is::<tidings::NodeId>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); } }
fn c61() { if let tidings::effect::Event::ServiceChanged { owner, before, instance } = any::<&tidings::effect::Event>() { of(owner).is::<tidings::NodeId>(); of(before).is::<std::sync::Arc<tidings::Instance>>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); } }
fn c62() { if let tidings::effect::Event::ServiceDown { owner, instance, reason } = any::<&tidings::effect::Event>() { of(owner).is::<tidings::NodeId>(); of(instance).is::<std::sync::Arc<tidings::Instance>>(); of(reason).is::<tidings::effect::GoneReason>(); } }
fn c63() { if let tidings::effect::Event::PartitionSuspected(f0) = any::<&tidings::effect::Event>() { of(f0).is::<std::sync::Arc<tidings::effect::Split>>(); } }
fn c64() { if let tidings::effect::Event::PartitionOver = any::<&tidings::effect::Event>() { } }
fn c65() { if let tidings::effect::Event::CutOff(f0) = any::<&tidings::effect::Event>() { of(f0).is::<bool>(); } }
fn c66() { if let tidings::effect::Event::Forgetting { id, result } = any::<&tidings::effect::Event>() { of(id).is::<tidings::NodeId>(); of(result).is::<Result<(), tidings::effect::NotForgotten>>(); } }
fn c67() { if let tidings::effect::Event::MassDropOver { service } = any::<&tidings::effect::Event>() { of(service).is::<std::sync::Arc<str>>(); } }
fn c68() { if let tidings::effect::Event::Warning(f0) = any::<&tidings::effect::Event>() { of(f0).is::<tidings::effect::Warning>(); } }
fn c69() { if let tidings::effect::Event::Fatal(f0) = any::<&tidings::effect::Event>() { of(f0).is::<tidings::effect::Fatal>(); } }
fn c70() where tidings::effect::Event: Send + Sync + Clone + std::fmt::Debug {  }
use tidings::effect::Fatal as _;
fn c72() { if let tidings::effect::Fatal::DuplicateName { name, id, addr } = any::<&tidings::effect::Fatal>() { of(name).is::<std::sync::Arc<str>>(); of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); } }
fn c73() where tidings::effect::Fatal: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::effect::GoneReason as _;
fn c75() { { use tidings::effect::GoneReason as Closed; match any::<&tidings::effect::GoneReason>() { Closed::Withdrawn { .. } | Closed::OwnerLeft { .. } | Closed::OwnerDown { .. } | Closed::OwnerRestarted { .. } | Closed::Forgotten { .. } => {} } } }
fn c76() { if let tidings::effect::GoneReason::Withdrawn = any::<&tidings::effect::GoneReason>() { } }
fn c77() { if let tidings::effect::GoneReason::OwnerLeft = any::<&tidings::effect::GoneReason>() { } }
fn c78() { if let tidings::effect::GoneReason::OwnerDown = any::<&tidings::effect::GoneReason>() { } }
fn c79() { if let tidings::effect::GoneReason::OwnerRestarted = any::<&tidings::effect::GoneReason>() { } }
fn c80() { if let tidings::effect::GoneReason::Forgotten = any::<&tidings::effect::GoneReason>() { } }
fn c81() { of(&<tidings::effect::GoneReason>::as_str(any::<tidings::effect::GoneReason>())).is::<&'static str>(); }
fn c82() where tidings::effect::GoneReason: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
use tidings::effect::Heard as _;
fn c84() { let tidings::effect::Heard { confirmed: _, unconfirmed: _ } = any::<&tidings::effect::Heard>(); }
fn c85() { of(&any::<&tidings::effect::Heard>().confirmed).is::<usize>(); }
fn c86() { of(&any::<&tidings::effect::Heard>().unconfirmed).is::<Vec<tidings::effect::Unconfirmed>>(); }
fn c87() where tidings::effect::Heard: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug {  }
use tidings::effect::Input as _;
use tidings::effect::InputError as _;
fn c90() { if let tidings::effect::InputError::Malformed(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<&'static str>(); } }
fn c91() { if let tidings::effect::InputError::NotAccepted(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<&'static str>(); } }
fn c92() { if let tidings::effect::InputError::RecordTooLarge { bytes, limit } = any::<&tidings::effect::InputError>() { of(bytes).is::<usize>(); of(limit).is::<usize>(); } }
fn c93() { if let tidings::effect::InputError::TooManyRecords { count, limit } = any::<&tidings::effect::InputError>() { of(count).is::<usize>(); of(limit).is::<usize>(); } }
fn c94() { if let tidings::effect::InputError::TooManyChanges { limit } = any::<&tidings::effect::InputError>() { of(limit).is::<u32>(); } }
fn c95() { if let tidings::effect::InputError::UnknownInstance(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<tidings::record::Key>(); } }
fn c96() { if let tidings::effect::InputError::NotForgotten(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<tidings::effect::NotForgotten>(); } }
fn c97() { if let tidings::effect::InputError::Draining = any::<&tidings::effect::InputError>() { } }
fn c98() { if let tidings::effect::InputError::HasLeft = any::<&tidings::effect::InputError>() { } }
fn c99() { if let tidings::effect::InputError::Bug(f0) = any::<&tidings::effect::InputError>() { of(f0).is::<&'static str>(); } }
fn c100() where tidings::effect::InputError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::effect::KeyProblem as _;
fn c102() { { use tidings::effect::KeyProblem as Closed; match any::<&tidings::effect::KeyProblem>() { Closed::Unknown { .. } | Closed::DoesNotOpen { .. } | Closed::NoKey { .. } | Closed::Clear { .. } | Closed::Refused { .. } => {} } } }
fn c103() { if let tidings::effect::KeyProblem::Unknown { id } = any::<&tidings::effect::KeyProblem>() { of(id).is::<u8>(); } }
fn c104() { if let tidings::effect::KeyProblem::DoesNotOpen { id } = any::<&tidings::effect::KeyProblem>() { of(id).is::<u8>(); } }
fn c105() { if let tidings::effect::KeyProblem::NoKey { id } = any::<&tidings::effect::KeyProblem>() { of(id).is::<u8>(); } }
fn c106() { if let tidings::effect::KeyProblem::Clear = any::<&tidings::effect::KeyProblem>() { } }
fn c107() { if let tidings::effect::KeyProblem::Refused = any::<&tidings::effect::KeyProblem>() { } }
fn c108() where tidings::effect::KeyProblem: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::effect::NotForgotten as _;
fn c110() { if let tidings::effect::NotForgotten::Unknown { id } = any::<&tidings::effect::NotForgotten>() { of(id).is::<tidings::NodeId>(); } }
fn c111() { if let tidings::effect::NotForgotten::CutOff = any::<&tidings::effect::NotForgotten>() { } }
fn c112() { if let tidings::effect::NotForgotten::Reachable { state } = any::<&tidings::effect::NotForgotten>() { of(state).is::<tidings::MemberState>(); } }
fn c113() { if let tidings::effect::NotForgotten::Gone { state } = any::<&tidings::effect::NotForgotten>() { of(state).is::<tidings::MemberState>(); } }
fn c114() { if let tidings::effect::NotForgotten::Undecided = any::<&tidings::effect::NotForgotten>() { } }
fn c115() { if let tidings::effect::NotForgotten::TooMany { limit } = any::<&tidings::effect::NotForgotten>() { of(limit).is::<usize>(); } }
fn c116() where tidings::effect::NotForgotten: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::effect::Outbox as _;
use tidings::effect::Reply as _;
use tidings::effect::Request as _;
use tidings::effect::SPLIT_NAMES_MAX as _;
fn c121() { of(&tidings::effect::SPLIT_NAMES_MAX).is::<usize>(); }
use tidings::effect::SPLIT_ZONES_MAX as _;
fn c123() { of(&tidings::effect::SPLIT_ZONES_MAX).is::<usize>(); }
use tidings::effect::Split as _;
fn c125() { of(&any::<&tidings::effect::Split>().zones).is::<std::collections::BTreeMap<std::sync::Arc<str>, (usize, usize)>>(); }
fn c126() where tidings::effect::Split: Send + Sync + Clone + PartialEq + Eq + Default + std::fmt::Debug + std::fmt::Display {  }
use tidings::effect::StreamFailure as _;
use tidings::effect::Unconfirmed as _;
fn c129() { of(&any::<&tidings::effect::Unconfirmed>().name).is::<std::sync::Arc<str>>(); }
fn c130() { of(&any::<&tidings::effect::Unconfirmed>().id).is::<tidings::NodeId>(); }
fn c131() { of(&any::<&tidings::effect::Unconfirmed>().addr).is::<std::net::SocketAddr>(); }
fn c132() where tidings::effect::Unconfirmed: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {  }
use tidings::effect::Warning as _;
fn c134() { if let tidings::effect::Warning::OtherCluster { from, theirs, ours } = any::<&tidings::effect::Warning>() { of(from).is::<std::net::SocketAddr>(); of(theirs).is::<u32>(); of(ours).is::<u32>(); } }
fn c135() { if let tidings::effect::Warning::WireVersion { from, theirs, ours } = any::<&tidings::effect::Warning>() { of(from).is::<std::net::SocketAddr>(); of(theirs).is::<(u8, u8)>(); of(ours).is::<(u8, u8)>(); } }
fn c136() { if let tidings::effect::Warning::DuplicateName { name, id, addr } = any::<&tidings::effect::Warning>() { of(name).is::<std::sync::Arc<str>>(); of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); } }
fn c137() { if let tidings::effect::Warning::Cloned { id, addr } = any::<&tidings::effect::Warning>() { of(id).is::<tidings::NodeId>(); of(addr).is::<std::net::SocketAddr>(); } }
fn c138() { if let tidings::effect::Warning::Key { from, problem } = any::<&tidings::effect::Warning>() { of(from).is::<std::net::SocketAddr>(); of(problem).is::<tidings::effect::KeyProblem>(); } }
fn c139() { if let tidings::effect::Warning::NoSeedAnswers { seeds, tries } = any::<&tidings::effect::Warning>() { of(seeds).is::<usize>(); of(tries).is::<u32>(); } }
fn c140() { if let tidings::effect::Warning::OlderThanPeers { known, taken } = any::<&tidings::effect::Warning>() { of(known).is::<tidings::peer::Epoch>(); of(taken).is::<tidings::peer::Epoch>(); } }
fn c141() where tidings::effect::Warning: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::effect::WhyUnconfirmed as _;
fn c143() { { use tidings::effect::WhyUnconfirmed as Closed; match any::<&tidings::effect::WhyUnconfirmed>() { Closed::Unreachable { .. } | Closed::Silent { .. } => {} } } }
fn c144() { if let tidings::effect::WhyUnconfirmed::Unreachable = any::<&tidings::effect::WhyUnconfirmed>() { } }
fn c145() { if let tidings::effect::WhyUnconfirmed::Silent = any::<&tidings::effect::WhyUnconfirmed>() { } }
fn c146() { of(&<tidings::effect::WhyUnconfirmed>::as_str(any::<tidings::effect::WhyUnconfirmed>())).is::<&'static str>(); }
fn c147() where tidings::effect::WhyUnconfirmed: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
use tidings::guard as _;
use tidings::guard::DROP_LEAST as _;
use tidings::guard::DROP_OVER_PERCENT as _;
use tidings::guard::DROP_PERCENT as _;
use tidings::guard::DROP_WINDOW as _;
use tidings::histogram as _;
use tidings::histogram::BOUNDS_US as _;
fn c155() { of(&tidings::histogram::BOUNDS_US).is::<[u64; 16]>(); }
use tidings::histogram::Histogram as _;
fn c157() { of(&<tidings::histogram::Histogram>::note(any::<&mut tidings::histogram::Histogram>(), any::<std::time::Duration>())).is::<()>(); }
fn c158() { of(&<tidings::histogram::Histogram>::counts(any::<&tidings::histogram::Histogram>())).is::<&[u64]>(); }
fn c159() { of(&<tidings::histogram::Histogram>::sum(any::<&tidings::histogram::Histogram>())).is::<std::time::Duration>(); }
fn c160() where tidings::histogram::Histogram: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {  }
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
fn c172() { of(any::<&tidings::net::advertise::Advertise>()).is::<tidings::registry::Advertise>(); }
use tidings::net::advertise::AdvertiseError as _;
fn c174() { of(any::<&tidings::net::advertise::AdvertiseError>()).is::<tidings::registry::AdvertiseError>(); }
use tidings::net::driver as _;
use tidings::net::driver::DriveError as _;
use tidings::net::driver::LEAVE_LINGER as _;
use tidings::net::gate as _;
use tidings::net::gate::Draining as _;
fn c180() { of(any::<&tidings::net::gate::Draining>()).is::<tidings::registry::Draining>(); }
use tidings::net::gate::Gate as _;
fn c182() { of(any::<&tidings::net::gate::Gate>()).is::<tidings::registry::Gate>(); }
use tidings::net::gate::Pass as _;
fn c184() { of(any::<&tidings::net::gate::Pass>()).is::<tidings::registry::Pass>(); }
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
fn c196() { of(any::<&tidings::net::kept_view::SavedView>()).is::<tidings::registry::SavedView>(); }
use tidings::net::kept_view::VIEW_BYTES_MAX as _;
use tidings::net::keys as _;
use tidings::net::keys::ClusterKey as _;
fn c200() { of(any::<&tidings::net::keys::ClusterKey>()).is::<tidings::registry::ClusterKey>(); }
use tidings::net::keys::KEYS_MAX as _;
use tidings::net::keys::KEY_BYTES as _;
use tidings::net::keys::KEY_PREFIX as _;
use tidings::net::keys::KeyError as _;
fn c205() { of(any::<&tidings::net::keys::KeyError>()).is::<tidings::registry::KeyError>(); }
use tidings::net::keys::KeyId as _;
use tidings::net::keys::KeyInfo as _;
fn c208() { of(any::<&tidings::net::keys::KeyInfo>()).is::<tidings::registry::KeyInfo>(); }
use tidings::net::keys::Keyring as _;
fn c210() { of(any::<&tidings::net::keys::Keyring>()).is::<tidings::registry::Keyring>(); }
use tidings::net::keys::KeyringError as _;
fn c212() { of(any::<&tidings::net::keys::KeyringError>()).is::<tidings::registry::KeyringError>(); }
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
fn c228() { of(any::<&tidings::net::rotate::KeysError>()).is::<tidings::registry::KeysError>(); }
use tidings::net::rotate::KeysStatus as _;
fn c230() { of(any::<&tidings::net::rotate::KeysStatus>()).is::<tidings::registry::KeysStatus>(); }
use tidings::net::rotate::MemberKeys as _;
fn c232() { of(any::<&tidings::net::rotate::MemberKeys>()).is::<tidings::registry::MemberKeys>(); }
use tidings::net::rotate::PemFiles as _;
fn c234() { of(any::<&tidings::net::rotate::PemFiles>()).is::<tidings::registry::PemFiles>(); }
use tidings::net::rotate::TrustError as _;
use tidings::net::seal as _;
use tidings::net::seal::CIPHER_NAME as _;
use tidings::net::seal::KEY_REFUSALS_PER_SECOND as _;
use tidings::net::seal::OpenError as _;
use tidings::net::seal::Opened as _;
use tidings::net::seal::Plaintext as _;
fn c242() { of(any::<&tidings::net::seal::Plaintext>()).is::<tidings::registry::Plaintext>(); }
use tidings::net::seal::SESSIONS_MAX as _;
use tidings::net::seal::STARTS_MAX as _;
use tidings::net::seal::Seal as _;
use tidings::net::seal::SealError as _;
use tidings::net::seal::SealStats as _;
fn c248() { of(any::<&tidings::net::seal::SealStats>()).is::<tidings::registry::SealStats>(); }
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
fn c261() { of(any::<&tidings::net::stats::DriverStats>()).is::<tidings::registry::DriverStats>(); }
use tidings::net::stats::Explanation as _;
fn c263() { of(any::<&tidings::net::stats::Explanation>()).is::<tidings::registry::Explanation>(); }
use tidings::net::stats::Health as _;
fn c265() { of(any::<&tidings::net::stats::Health>()).is::<tidings::registry::Health>(); }
use tidings::net::stats::STALL as _;
use tidings::net::stats::Stats as _;
fn c268() { of(any::<&tidings::net::stats::Stats>()).is::<tidings::registry::Stats>(); }
use tidings::net::stats::WorkStats as _;
use tidings::net::target as _;
use tidings::net::target::EXEC_MAX as _;
use tidings::net::target::TARGETS_BYTES_MAX as _;
use tidings::net::target::TARGET_ADDRS_MAX as _;
use tidings::net::target::Target as _;
fn c275() { of(any::<&tidings::net::target::Target>()).is::<tidings::registry::Target>(); }
use tidings::net::target::TargetError as _;
fn c277() { of(any::<&tidings::net::target::TargetError>()).is::<tidings::registry::TargetError>(); }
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
fn c288() { let tidings::node::Agreement { members: _, agreeing: _ } = any::<&tidings::node::Agreement>(); }
fn c289() { of(&any::<&tidings::node::Agreement>().members).is::<usize>(); }
fn c290() { of(&any::<&tidings::node::Agreement>().agreeing).is::<usize>(); }
fn c291() { of(&<tidings::node::Agreement>::share(any::<&tidings::node::Agreement>())).is::<f64>(); }
fn c292() where tidings::node::Agreement: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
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
fn c315() where tidings::node::Tuning: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {  }
use tidings::node::ViewDigest as _;
use tidings::node::exchange as _;
use tidings::node::exchange::CONVERSATIONS_MAX as _;
use tidings::pace as _;
use tidings::pace::WARNED_MAX as _;
use tidings::pace::WARN_AGAIN_AFTER as _;
use tidings::peer as _;
use tidings::peer::EPOCH_MAX as _;
fn c324() { of(&tidings::peer::EPOCH_MAX).is::<tidings::peer::Epoch>(); }
use tidings::peer::Epoch as _;
fn c326() { of(any::<&tidings::peer::Epoch>()).is::<u64>(); }
use tidings::peer::Evidence as _;
fn c328() { of(&<tidings::peer::Evidence>::note(any::<&tidings::peer::Evidence>(), any::<tidings::time::Time>())).is::<()>(); }
fn c329() { of(&<tidings::peer::Evidence>::last(any::<&tidings::peer::Evidence>())).is::<Option<tidings::time::Time>>(); }
fn c330() where tidings::peer::Evidence: Send + Sync + Clone + Default + std::fmt::Debug {  }
use tidings::peer::Generation as _;
fn c332() { of(&<tidings::peer::Generation>::first(any::<tidings::peer::Epoch>())).is::<tidings::peer::Generation>(); }
fn c333() { of(&<tidings::peer::Generation>::new(any::<tidings::peer::Epoch>(), any::<u16>())).is::<tidings::peer::Generation>(); }
fn c334() { of(&<tidings::peer::Generation>::epoch(any::<tidings::peer::Generation>())).is::<tidings::peer::Epoch>(); }
fn c335() { of(&<tidings::peer::Generation>::bump(any::<tidings::peer::Generation>())).is::<u16>(); }
fn c336() { of(&<tidings::peer::Generation>::renewed(any::<tidings::peer::Generation>())).is::<Option<tidings::peer::Generation>>(); }
fn c337() where tidings::peer::Generation: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {  }
fn c338<'de>(x: tidings::peer::Generation) -> impl serde::Deserialize<'de> { x }
use tidings::peer::Member as _;
fn c340() { of(any::<&tidings::peer::Member>()).is::<tidings::Member>(); }
use tidings::peer::MemberState as _;
fn c342() { of(any::<&tidings::peer::MemberState>()).is::<tidings::MemberState>(); }
use tidings::peer::NodeId as _;
fn c344() { of(any::<&tidings::peer::NodeId>()).is::<tidings::NodeId>(); }
use tidings::peer::Peer as _;
fn c346() { of(any::<&tidings::peer::Peer>()).is::<tidings::Peer>(); }
use tidings::pool as _;
use tidings::pool::Pool as _;
use tidings::profile as _;
use tidings::profile::Profile as _;
fn c351() { { use tidings::profile::Profile as Closed; match any::<&tidings::profile::Profile>() { Closed::Lan { .. } | Closed::Wan { .. } | Closed::Local { .. } => {} } } }
fn c352() { if let tidings::profile::Profile::Lan = any::<&tidings::profile::Profile>() { } }
fn c353() { if let tidings::profile::Profile::Wan = any::<&tidings::profile::Profile>() { } }
fn c354() { if let tidings::profile::Profile::Local = any::<&tidings::profile::Profile>() { } }
fn c355() { of(&<tidings::profile::Profile>::ALL).is::<[tidings::profile::Profile; 3]>(); }
fn c356() { of(&<tidings::profile::Profile>::as_str(any::<tidings::profile::Profile>())).is::<&'static str>(); }
fn c357() { of(&<tidings::profile::Profile>::tuning(any::<tidings::profile::Profile>())).is::<tidings::node::Tuning>(); }
fn c358() { of(&<tidings::profile::Profile>::conditions(any::<tidings::profile::Profile>())).is::<tidings::promise::Conditions>(); }
fn c359() { of(&<tidings::profile::Profile>::detecting_within(any::<tidings::profile::Profile>(), any::<std::time::Duration>())).is::<Result<tidings::node::Tuning, tidings::knobs::KnobError>>(); }
fn c360<'k>(a2: impl IntoIterator<Item = &'k (&'static tidings::knobs::Knob, tidings::knobs::Value)>) { of(&<tidings::profile::Profile>::settle(any::<tidings::profile::Profile>(), any::<Option<std::time::Duration>>(), like(&a2))).is::<Result<tidings::node::Tuning, tidings::knobs::KnobError>>(); }
fn c361() where tidings::profile::Profile: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::fmt::Display + std::str::FromStr<Err = tidings::knobs::KnobError> {  }
use tidings::promise as _;
use tidings::promise::Conditions as _;
use tidings::promise::Promise as _;
use tidings::record as _;
use tidings::record::Content as _;
use tidings::record::Endpoint as _;
fn c368() { let tidings::record::Endpoint { host: _, port: _ } = any::<&tidings::record::Endpoint>(); }
fn c369() { of(&any::<&tidings::record::Endpoint>().host).is::<tidings::record::Host>(); }
fn c370() { of(&any::<&tidings::record::Endpoint>().port).is::<u16>(); }
fn c371(a0: impl Into<std::sync::Arc<str>>) { of(&<tidings::record::Endpoint>::named(like(&a0), any::<u16>())).is::<tidings::record::Endpoint>(); }
fn c372() where tidings::record::Endpoint: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + From<std::net::SocketAddr> + From<(std::net::IpAddr, u16)> + std::fmt::Display + std::str::FromStr<Err = tidings::record::InstanceError> {  }
fn c373<'de>(x: tidings::record::Endpoint) -> impl serde::Deserialize<'de> { x }
use tidings::record::Host as _;
fn c375() { { use tidings::record::Host as Closed; match any::<&tidings::record::Host>() { Closed::Ip { .. } | Closed::Name { .. } => {} } } }
fn c376() { if let tidings::record::Host::Ip(f0) = any::<&tidings::record::Host>() { of(f0).is::<std::net::IpAddr>(); } }
fn c377() { if let tidings::record::Host::Name(f0) = any::<&tidings::record::Host>() { of(f0).is::<std::sync::Arc<str>>(); } }
fn c378() where tidings::record::Host: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {  }
fn c379<'de>(x: tidings::record::Host) -> impl serde::Deserialize<'de> { x }
use tidings::record::Instance as _;
fn c381() { of(any::<&tidings::record::Instance>()).is::<tidings::Instance>(); }
use tidings::record::InstanceError as _;
fn c383() { if let tidings::record::InstanceError::Empty { what } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); } }
fn c384() { if let tidings::record::InstanceError::TooLong { what, value, bytes, limit } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(bytes).is::<usize>(); of(limit).is::<usize>(); } }
fn c385() { if let tidings::record::InstanceError::TooMany { what, count, limit } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(count).is::<usize>(); of(limit).is::<usize>(); } }
fn c386() { if let tidings::record::InstanceError::Character { what, value, character } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); of(character).is::<char>(); } }
fn c387() { if let tidings::record::InstanceError::WhiteSpace { what, value } = any::<&tidings::record::InstanceError>() { of(what).is::<&'static str>(); of(value).is::<String>(); } }
fn c388() { if let tidings::record::InstanceError::Status { value } = any::<&tidings::record::InstanceError>() { of(value).is::<String>(); } }
fn c389() { if let tidings::record::InstanceError::Weight { weight, limit } = any::<&tidings::record::InstanceError>() { of(weight).is::<u32>(); of(limit).is::<u32>(); } }
fn c390() { if let tidings::record::InstanceError::Address { value } = any::<&tidings::record::InstanceError>() { of(value).is::<String>(); } }
fn c391() where tidings::record::InstanceError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::StartError: From<tidings::record::InstanceError> {  }
use tidings::record::Key as _;
fn c393() { of(&<tidings::record::Key>::MEMBER).is::<&'static str>(); }
fn c394() { of(&<tidings::record::Key>::as_str(any::<&tidings::record::Key>())).is::<&str>(); }
fn c395() { of(&<tidings::record::Key>::is_member(any::<&tidings::record::Key>())).is::<bool>(); }
fn c396() { of(&<tidings::record::Key>::member()).is::<tidings::record::Key>(); }
fn c397() where tidings::record::Key: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug + serde::Serialize + std::fmt::Display {  }
fn c398<'de>(x: tidings::record::Key) -> impl serde::Deserialize<'de> { x }
fn c399<'r>(x: tidings::record::Key) -> impl From<&'r str> { x }
use tidings::record::MemberRecord as _;
use tidings::record::Owner as _;
use tidings::record::Status as _;
fn c403() { { use tidings::record::Status as Closed; match any::<&tidings::record::Status>() { Closed::Starting { .. } | Closed::Passing { .. } | Closed::Warning { .. } | Closed::Critical { .. } | Closed::Draining { .. } | Closed::Maintenance { .. } => {} } } }
fn c404() { if let tidings::record::Status::Starting = any::<&tidings::record::Status>() { } }
fn c405() { if let tidings::record::Status::Passing = any::<&tidings::record::Status>() { } }
fn c406() { if let tidings::record::Status::Warning = any::<&tidings::record::Status>() { } }
fn c407() { if let tidings::record::Status::Critical = any::<&tidings::record::Status>() { } }
fn c408() { if let tidings::record::Status::Draining = any::<&tidings::record::Status>() { } }
fn c409() { if let tidings::record::Status::Maintenance(f0) = any::<&tidings::record::Status>() { of(f0).is::<std::sync::Arc<str>>(); } }
fn c410() { of(&<tidings::record::Status>::is_serving(any::<&tidings::record::Status>())).is::<bool>(); }
fn c411() { of(&<tidings::record::Status>::as_str(any::<&tidings::record::Status>())).is::<&'static str>(); }
fn c412() where tidings::record::Status: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + Default + serde::Serialize + std::str::FromStr<Err = tidings::record::InstanceError> + std::fmt::Display {  }
fn c413<'de>(x: tidings::record::Status) -> impl serde::Deserialize<'de> { x }
use tidings::record::Version as _;
fn c415() { of(any::<&tidings::record::Version>()).is::<u64>(); }
use tidings::record::check_name as _;
fn c417() { of(&tidings::record::check_name(any::<&'static str>(), any::<&str>())).is::<Result<(), tidings::record::InstanceError>>(); }
use tidings::record::limits as _;
use tidings::record::limits::HOST_BYTES_MAX as _;
fn c420() { of(&tidings::record::limits::HOST_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::ID_BYTES_MAX as _;
fn c422() { of(&tidings::record::limits::ID_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::META_KEY_BYTES_MAX as _;
fn c424() { of(&tidings::record::limits::META_KEY_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::META_MAX as _;
fn c426() { of(&tidings::record::limits::META_MAX).is::<usize>(); }
use tidings::record::limits::NAME_BYTES_MAX as _;
fn c428() { of(&tidings::record::limits::NAME_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::PORTS_MAX as _;
fn c430() { of(&tidings::record::limits::PORTS_MAX).is::<usize>(); }
use tidings::record::limits::REASON_BYTES_MAX as _;
fn c432() { of(&tidings::record::limits::REASON_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::RECORD_BYTES_MAX as _;
fn c434() { of(&tidings::record::limits::RECORD_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::TAGS_MAX as _;
fn c436() { of(&tidings::record::limits::TAGS_MAX).is::<usize>(); }
use tidings::record::limits::TAG_BYTES_MAX as _;
fn c438() { of(&tidings::record::limits::TAG_BYTES_MAX).is::<usize>(); }
use tidings::record::limits::WEIGHT_MAX as _;
fn c440() { of(&tidings::record::limits::WEIGHT_MAX).is::<u32>(); }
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
fn c452() where tidings::registry::AdvertiseError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::net::driver::DriveError: From<tidings::registry::AdvertiseError> {  }
fn c453() { of(any::<&tidings::registry::Agreement>()).is::<tidings::node::Agreement>(); }
fn c454() { of(&<tidings::registry::Builder>::bind(any::<tidings::registry::Builder>(), any::<std::net::SocketAddr>())).is::<tidings::registry::Builder>(); }
fn c455() { of(&<tidings::registry::Builder>::advertise(any::<tidings::registry::Builder>(), any::<std::net::SocketAddr>())).is::<tidings::registry::Builder>(); }
fn c456() { of(&<tidings::registry::Builder>::advertise_as(any::<tidings::registry::Builder>(), any::<tidings::registry::Advertise>())).is::<tidings::registry::Builder>(); }
fn c457() { of(&<tidings::registry::Builder>::zone(any::<tidings::registry::Builder>(), any::<&str>())).is::<tidings::registry::Builder>(); }
fn c458() { of(&<tidings::registry::Builder>::tuning(any::<tidings::registry::Builder>(), any::<tidings::node::Tuning>())).is::<tidings::registry::Builder>(); }
fn c459() { of(&<tidings::registry::Builder>::record(any::<tidings::registry::Builder>(), any::<tidings::net::recorder::RecordPlan>())).is::<tidings::registry::Builder>(); }
fn c460() { of(&<tidings::registry::Builder>::canary_every(any::<tidings::registry::Builder>(), any::<std::time::Duration>())).is::<tidings::registry::Builder>(); }
fn c461() { of(&<tidings::registry::Builder>::join_policy(any::<tidings::registry::Builder>(), any::<tidings::registry::JoinPolicy>())).is::<tidings::registry::Builder>(); }
fn c462() { of(&<tidings::registry::Builder>::key(any::<tidings::registry::Builder>(), any::<tidings::registry::ClusterKey>())).is::<tidings::registry::Builder>(); }
fn c463() { of(&<tidings::registry::Builder>::keyring(any::<tidings::registry::Builder>(), any::<tidings::registry::Keyring>())).is::<tidings::registry::Builder>(); }
fn c464() { of(&<tidings::registry::Builder>::insecure(any::<tidings::registry::Builder>(), any::<bool>())).is::<tidings::registry::Builder>(); }
fn c465() { of(&<tidings::registry::Builder>::accept_plaintext(any::<tidings::registry::Builder>(), any::<tidings::registry::Plaintext>())).is::<tidings::registry::Builder>(); }
fn c466() { of(&<tidings::registry::Builder>::tls_pem(any::<tidings::registry::Builder>(), any::<tidings::registry::PemFiles>())).is::<tidings::registry::Builder>(); }
async fn c467() { of(&send(<tidings::registry::Builder>::start(any::<tidings::registry::Builder>())).await).is::<Result<tidings::Registry, tidings::registry::StartError>>(); }
fn c468(a1: impl IntoIterator<Item: Into<String>>) { of(&<tidings::registry::Builder>::join(any::<tidings::registry::Builder>(), like(&a1))).is::<tidings::registry::Builder>(); }
fn c469(a1: impl Into<std::path::PathBuf>) { of(&<tidings::registry::Builder>::data_dir(any::<tidings::registry::Builder>(), like(&a1))).is::<tidings::registry::Builder>(); }
fn c470() where tidings::registry::Builder: Send + Sync + Clone + std::fmt::Debug {  }
fn c471() { of(&any::<&tidings::registry::Diff>().added).is::<Vec<tidings::registry::Offered>>(); }
fn c472() { of(&any::<&tidings::registry::Diff>().changed).is::<Vec<(tidings::registry::Offered, tidings::registry::Offered)>>(); }
fn c473() { of(&any::<&tidings::registry::Diff>().removed).is::<Vec<tidings::registry::Offered>>(); }
fn c474() { of(&any::<&tidings::registry::Diff>().now).is::<std::sync::Arc<tidings::registry::Service>>(); }
fn c475() { of(&any::<&tidings::registry::Drained>().unconfirmed).is::<Vec<tidings::effect::Unconfirmed>>(); }
use tidings::registry::Events as _;
async fn c477() { of(&send(<tidings::registry::Events>::next(any::<&mut tidings::registry::Events>())).await).is::<Option<Result<tidings::effect::Event, tidings::registry::Lagged>>>(); }
fn c478() where tidings::registry::Events: Send + Sync + std::fmt::Debug {  }
fn c479() { of(&any::<&tidings::registry::Explanation>().standing).is::<tidings::verdict::Standing>(); }
fn c480() { of(&any::<&tidings::registry::Explanation>().rtt).is::<Option<tidings::detector::Rtt>>(); }
fn c481() { if let tidings::registry::ForgetError::Refused(f0) = any::<&tidings::registry::ForgetError>() { of(f0).is::<tidings::effect::InputError>(); } }
fn c482() where tidings::registry::ForgetError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::registry::Health as _;
fn c484() { of(&any::<&tidings::registry::Health>().score).is::<u64>(); }
fn c485() { of(&any::<&tidings::registry::Health>().answered_permille).is::<u64>(); }
fn c486() { of(&any::<&tidings::registry::Health>().cut_off).is::<u64>(); }
fn c487() { of(&any::<&tidings::registry::Health>().partition_suspected).is::<u64>(); }
fn c488() { of(&any::<&tidings::registry::Health>().rtt_us_p50).is::<u64>(); }
fn c489() { of(&any::<&tidings::registry::Health>().rtt_us_p99).is::<u64>(); }
fn c490() where tidings::registry::Health: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {  }
use tidings::registry::Heard as _;
fn c492() { of(any::<&tidings::registry::Heard>()).is::<tidings::effect::Heard>(); }
fn c493() { { use tidings::registry::JoinPolicy as Closed; match any::<&tidings::registry::JoinPolicy>() { Closed::Require { .. } | Closed::Background { .. } | Closed::Warn { .. } => {} } } }
fn c494() { if let tidings::registry::JoinPolicy::Require(f0) = any::<&tidings::registry::JoinPolicy>() { of(f0).is::<std::time::Duration>(); } }
fn c495() { if let tidings::registry::JoinPolicy::Background = any::<&tidings::registry::JoinPolicy>() { } }
fn c496() { if let tidings::registry::JoinPolicy::Warn(f0) = any::<&tidings::registry::JoinPolicy>() { of(f0).is::<std::time::Duration>(); } }
fn c497() where tidings::registry::JoinPolicy: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + Default {  }
use tidings::registry::Kept as _;
fn c499() { if let tidings::registry::Kept::MassDrop = any::<&tidings::registry::Kept>() { } }
fn c500() { if let tidings::registry::Kept::Isolated = any::<&tidings::registry::Kept>() { } }
fn c501() { if let tidings::registry::Kept::Saved = any::<&tidings::registry::Kept>() { } }
fn c502() { of(&<tidings::registry::Kept>::as_str(any::<tidings::registry::Kept>())).is::<&'static str>(); }
fn c503() where tidings::registry::Kept: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
fn c504() where tidings::registry::KeyError: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c505() where tidings::registry::KeyringError: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::KeysError: From<tidings::registry::KeyringError>, tidings::registry::StartError: From<tidings::registry::KeyringError> {  }
fn c506() where tidings::registry::KeysError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::KeyringError> {  }
fn c507() where tidings::registry::LeaveError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c508() { if let tidings::registry::LookupError::UnknownService { name } = any::<&tidings::registry::LookupError>() { of(name).is::<String>(); } }
fn c509() { if let tidings::registry::LookupError::NoHealthy { name, known } = any::<&tidings::registry::LookupError>() { of(name).is::<String>(); of(known).is::<usize>(); } }
fn c510() { if let tidings::registry::LookupError::NotReady = any::<&tidings::registry::LookupError>() { } }
fn c511() { if let tidings::registry::LookupError::Isolated = any::<&tidings::registry::LookupError>() { } }
fn c512() { if let tidings::registry::LookupError::Stopped(f0) = any::<&tidings::registry::LookupError>() { of(f0).is::<tidings::registry::StopReason>(); } }
fn c513() where tidings::registry::LookupError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::select::PickError: From<tidings::registry::LookupError> {  }
fn c514() { of(&any::<&tidings::registry::MemberKeys>().keys).is::<Result<Vec<tidings::registry::KeyInfo>, tidings::effect::StreamFailure>>(); }
use tidings::registry::Missing as _;
fn c516() { let tidings::registry::Missing { services: _ } = any::<&tidings::registry::Missing>(); }
fn c517() { of(&any::<&tidings::registry::Missing>().services).is::<Vec<(String, tidings::registry::LookupError)>>(); }
fn c518() where tidings::registry::Missing: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::registry::ON_THE_WAY as _;
fn c520() { of(&tidings::registry::ON_THE_WAY).is::<std::time::Duration>(); }
use tidings::registry::Offered as _;
fn c522() { of(&any::<&tidings::registry::Offered>().instance).is::<std::sync::Arc<tidings::Instance>>(); }
fn c523() { of(&any::<&tidings::registry::Offered>().member).is::<std::sync::Arc<tidings::Member>>(); }
fn c524() { of(&any::<&tidings::registry::Offered>().is_present).is::<bool>(); }
fn c525() { of(&<tidings::registry::Offered>::is_healthy(any::<&tidings::registry::Offered>())).is::<bool>(); }
fn c526() { of(&<tidings::registry::Offered>::is_silent(any::<&tidings::registry::Offered>())).is::<bool>(); }
fn c527() { of(&<tidings::registry::Offered>::why_out(any::<&tidings::registry::Offered>())).is::<Option<tidings::registry::Out>>(); }
fn c528() where tidings::registry::Offered: Send + Sync + tidings::select::filter::Fields + Clone + std::fmt::Debug {  }
use tidings::registry::Out as _;
fn c530() { { use tidings::registry::Out as Closed; match any::<&tidings::registry::Out>() { Closed::Status { .. } | Closed::Member { .. } => {} } } }
fn c531() { if let tidings::registry::Out::Status(f0) = any::<&tidings::registry::Out>() { of(f0).is::<tidings::record::Status>(); } }
fn c532() { if let tidings::registry::Out::Member(f0) = any::<&tidings::registry::Out>() { of(f0).is::<tidings::MemberState>(); } }
fn c533() where tidings::registry::Out: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {  }
use tidings::registry::Reader as _;
fn c535() { of(&<tidings::registry::Reader>::lookup(any::<&tidings::registry::Reader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>(); }
fn c536() { of(&<tidings::registry::Reader>::last_known(any::<&tidings::registry::Reader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>(); }
fn c537() { of(&<tidings::registry::Reader>::is_isolated(any::<&tidings::registry::Reader>())).is::<bool>(); }
fn c538() { of(&<tidings::registry::Reader>::split(any::<&tidings::registry::Reader>())).is::<Option<std::sync::Arc<tidings::effect::Split>>>(); }
fn c539() { of(&<tidings::registry::Reader>::service(any::<&tidings::registry::Reader>(), any::<&str>())).is::<Option<std::sync::Arc<tidings::registry::Service>>>(); }
fn c540() { of(&<tidings::registry::Reader>::services(any::<&tidings::registry::Reader>())).is::<Vec<std::sync::Arc<tidings::registry::Service>>>(); }
fn c541() { of(&<tidings::registry::Reader>::status(any::<&tidings::registry::Reader>())).is::<tidings::registry::Status>(); }
fn c542() { of(&<tidings::registry::Reader>::stop_reason(any::<&tidings::registry::Reader>())).is::<Option<tidings::registry::StopReason>>(); }
fn c543<R>(a2: impl FnOnce(&tidings::registry::Service) -> R) { of(&<tidings::registry::Reader>::read::<R>(any::<&tidings::registry::Reader>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::registry::LookupError>>(); }
fn c544() where tidings::registry::Reader: Send + Sync + Clone + std::fmt::Debug {  }
fn c545() { if let tidings::registry::RegisterError::Invalid(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::record::InstanceError>(); } }
fn c546() { if let tidings::registry::RegisterError::IdInUse { id } = any::<&tidings::registry::RegisterError>() { of(id).is::<tidings::record::Key>(); } }
fn c547() { if let tidings::registry::RegisterError::Refused(f0) = any::<&tidings::registry::RegisterError>() { of(f0).is::<tidings::effect::InputError>(); } }
fn c548() where tidings::registry::RegisterError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c549() { of(&<tidings::registry::Registration>::id(any::<&tidings::registry::Registration>())).is::<&tidings::record::Key>(); }
async fn c550() { of(&send(<tidings::registry::Registration>::withdraw(any::<tidings::registry::Registration>())).await).is::<Result<(), tidings::registry::WithdrawError>>(); }
fn c551() { of(&<tidings::registry::Registration>::keep(any::<tidings::registry::Registration>())).is::<()>(); }
async fn c552(a1: impl FnOnce(&mut tidings::Instance)) { of(&<tidings::registry::Registration>::update(any::<&mut tidings::registry::Registration>(), like(&a1)).await).is::<Result<(), tidings::registry::UpdateError>>(); }
fn c553() where tidings::registry::Registration: Send + Sync + std::fmt::Debug {  }
fn c554() { of(&<tidings::registry::SavedView>::read(any::<&std::path::Path>(), any::<u64>())).is::<Result<Option<tidings::registry::SavedView>, _>>(); }
fn c555() { of(&<tidings::registry::SavedView>::reader(any::<&tidings::registry::SavedView>())).is::<tidings::registry::Reader>(); }
fn c556() where tidings::registry::SavedView: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Discovery {  }
fn c557() { of(&<tidings::registry::Service>::empty(any::<&str>())).is::<tidings::registry::Service>(); }
fn c558() { of(&<tidings::registry::Service>::name(any::<&tidings::registry::Service>())).is::<&std::sync::Arc<str>>(); }
fn c559() { of(&<tidings::registry::Service>::kept(any::<&tidings::registry::Service>())).is::<Option<tidings::registry::Kept>>(); }
fn c560() { { fn takes<'r>(_: impl Iterator<Item = &'r tidings::registry::Offered>) {} takes(<tidings::registry::Service>::stale(any::<&tidings::registry::Service>())); } }
fn c561() { of(&<tidings::registry::Service>::keeps(any::<&tidings::registry::Service>(), any::<&tidings::registry::Offered>())).is::<bool>(); }
fn c562() { of(&<tidings::registry::Service>::diff(any::<&tidings::registry::Service>(), any::<&std::sync::Arc<tidings::registry::Service>>())).is::<tidings::registry::Diff>(); }
fn c563() where tidings::registry::Service: Send + Sync + Clone + std::fmt::Debug {  }
fn c564() { if let tidings::registry::StartError::Invalid(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::record::InstanceError>(); } }
fn c565() { if let tidings::registry::StartError::Tuning(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::knobs::KnobError>(); } }
fn c566() { if let tidings::registry::StartError::Drive(f0) = any::<&tidings::registry::StartError>() { of(f0).is::<tidings::net::driver::DriveError>(); } }
fn c567() { if let tidings::registry::StartError::NotJoined { join, waited, refusal } = any::<&tidings::registry::StartError>() { of(join).is::<Vec<String>>(); of(waited).is::<std::time::Duration>(); of(refusal).is::<Option<tidings::effect::Warning>>(); } }
fn c568() where tidings::registry::StartError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::record::InstanceError> + From<tidings::registry::TargetError> + From<tidings::knobs::KnobError> + From<tidings::registry::KeyringError> + From<tidings::net::driver::DriveError> {  }
fn c569() { of(&any::<&tidings::registry::Stats>().node).is::<tidings::counters::Counters>(); }
fn c570() { of(&any::<&tidings::registry::Stats>().socket).is::<tidings::net::socket::SocketStats>(); }
fn c571() { of(&any::<&tidings::registry::Stats>().streams).is::<tidings::net::quic::StreamStats>(); }
fn c572() { of(&any::<&tidings::registry::Stats>().health).is::<tidings::registry::Health>(); }
fn c573() { of(&any::<&tidings::registry::Stats>().recording).is::<tidings::net::recorder::RecordStats>(); }
fn c574() { of(&any::<&tidings::registry::Stats>().work).is::<tidings::net::stats::WorkStats>(); }
fn c575() { of(&any::<&tidings::registry::Stats>().queues).is::<tidings::node::QueueLengths>(); }
fn c576() { of(&any::<&tidings::registry::Stats>().rtts).is::<tidings::histogram::Histogram>(); }
fn c577() { of(&any::<&tidings::registry::Stats>().propagation).is::<tidings::histogram::Histogram>(); }
fn c578() { if let tidings::registry::StopReason::Fatal(f0) = any::<&tidings::registry::StopReason>() { of(f0).is::<tidings::effect::Fatal>(); } }
fn c579() where tidings::registry::StopReason: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::registry::TALLIED_MAX as _;
fn c581() { of(&tidings::registry::TALLIED_MAX).is::<usize>(); }
fn c582() where tidings::registry::TargetError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::StartError: From<tidings::registry::TargetError> {  }
use tidings::registry::Unconfirmed as _;
fn c584() { of(any::<&tidings::registry::Unconfirmed>()).is::<tidings::effect::Unconfirmed>(); }
fn c585() { if let tidings::registry::UpdateError::Invalid(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::record::InstanceError>(); } }
fn c586() { if let tidings::registry::UpdateError::IdChanged { before, after } = any::<&tidings::registry::UpdateError>() { of(before).is::<tidings::record::Key>(); of(after).is::<tidings::record::Key>(); } }
fn c587() { if let tidings::registry::UpdateError::Refused(f0) = any::<&tidings::registry::UpdateError>() { of(f0).is::<tidings::effect::InputError>(); } }
fn c588() where tidings::registry::UpdateError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::registry::Watch as _;
fn c590() { of(&<tidings::registry::Watch>::current(any::<&tidings::registry::Watch>())).is::<&std::sync::Arc<tidings::registry::Service>>(); }
async fn c591() { of(&send(<tidings::registry::Watch>::changed(any::<&mut tidings::registry::Watch>())).await).is::<Result<tidings::registry::Diff, tidings::registry::StopReason>>(); }
fn c592() where tidings::registry::Watch: Send + Sync + std::fmt::Debug {  }
use tidings::registry::WhyUnconfirmed as _;
fn c594() { of(any::<&tidings::registry::WhyUnconfirmed>()).is::<tidings::effect::WhyUnconfirmed>(); }
fn c595() { if let tidings::registry::WithdrawError::Refused(f0) = any::<&tidings::registry::WithdrawError>() { of(f0).is::<tidings::effect::InputError>(); } }
fn c596() where tidings::registry::WithdrawError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::roster as _;
use tidings::roster::GRAVES_MAX as _;
use tidings::roster::GRAVE_KEPT as _;
use tidings::roster::MEMBERS_MAX as _;
use tidings::roster::fingerprint_of as _;
use tidings::rumors as _;
use tidings::rumors::RUMORS_MAX as _;
use tidings::select::Ask as _;
fn c605<'a>() { of(&<tidings::select::Ask<'a>>::now(any::<&tidings::select::Ask<'a>>())).is::<tidings::time::Time>(); }
fn c606<'a>() { of(&<tidings::select::Ask<'a>>::key(any::<&tidings::select::Ask<'a>>())).is::<Option<u64>>(); }
fn c607<'a>() { of(&<tidings::select::Ask<'a>>::seed(any::<&tidings::select::Ask<'a>>())).is::<u64>(); }
fn c608<'a>() { of(&<tidings::select::Ask<'a>>::draw(any::<&tidings::select::Ask<'a>>())).is::<u64>(); }
fn c609<'a>() { of(&<tidings::select::Ask<'a>>::below(any::<&tidings::select::Ask<'a>>(), any::<usize>())).is::<usize>(); }
fn c610<'a>() { of(&<tidings::select::Ask<'a>>::may(any::<&tidings::select::Ask<'a>>(), any::<&tidings::select::Candidate>())).is::<bool>(); }
fn c611<'a>() { of(&<tidings::select::Ask<'a>>::warmth(any::<&tidings::select::Ask<'a>>(), any::<&tidings::select::Candidate>())).is::<f64>(); }
fn c612<'a>(x: tidings::select::Ask<'a>) -> impl Send { x }
fn c613<'a>(x: tidings::select::Ask<'a>) -> impl std::fmt::Debug { x }
fn c614<X: tidings::select::Balancer>() { of(&<X as tidings::select::Balancer>::choose(any::<&X>(), any::<&[std::sync::Arc<tidings::select::Candidate>]>(), any::<&tidings::select::Ask<'_>>())).is::<Option<usize>>(); }
fn c615() { of(&<tidings::select::Call>::TRIES_MAX).is::<usize>(); }
fn c616() { of(&<tidings::select::Call>::new()).is::<tidings::select::Call>(); }
fn c617() { of(&<tidings::select::Call>::by_key(any::<&[u8]>())).is::<tidings::select::Call>(); }
fn c618() { of(&<tidings::select::Call>::to(any::<tidings::select::Call>(), any::<u64>())).is::<tidings::select::Call>(); }
fn c619() { of(&<tidings::select::Call>::key_hash(any::<&tidings::select::Call>())).is::<Option<u64>>(); }
fn c620() { of(&<tidings::select::Call>::tried(any::<&mut tidings::select::Call>(), any::<u64>())).is::<()>(); }
fn c621() { of(&<tidings::select::Call>::tries(any::<&tidings::select::Call>())).is::<usize>(); }
fn c622() where tidings::select::Call: Send + Sync + Clone + Default + std::fmt::Debug {  }
fn c623() { of(&<tidings::select::Candidate>::offered(any::<&tidings::select::Candidate>())).is::<&tidings::registry::Offered>(); }
fn c624() { of(&<tidings::select::Candidate>::address(any::<&tidings::select::Candidate>())).is::<tidings::record::Endpoint>(); }
use tidings::select::Census as _;
fn c626() { of(&any::<&tidings::select::Census>().name).is::<std::sync::Arc<str>>(); }
fn c627() { of(&any::<&tidings::select::Census>().known).is::<usize>(); }
fn c628() { of(&any::<&tidings::select::Census>().out).is::<Vec<(tidings::record::Key, tidings::select::Why)>>(); }
fn c629() { of(&<tidings::select::Census>::LISTED_MAX).is::<usize>(); }
fn c630() where tidings::select::Census: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {  }
fn c631() { of(&<tidings::select::Clock>::now(any::<tidings::select::Clock>())).is::<tidings::time::Time>(); }
fn c632() where tidings::select::EjectionError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::select::Miss as _;
fn c634() { if let tidings::select::Miss::Namespace = any::<&tidings::select::Miss>() { } }
fn c635() { if let tidings::select::Miss::Group = any::<&tidings::select::Miss>() { } }
fn c636() { if let tidings::select::Miss::Version = any::<&tidings::select::Miss>() { } }
fn c637() { if let tidings::select::Miss::Tag(f0) = any::<&tidings::select::Miss>() { of(f0).is::<std::sync::Arc<str>>(); } }
fn c638() { if let tidings::select::Miss::Meta(f0) = any::<&tidings::select::Miss>() { of(f0).is::<std::sync::Arc<str>>(); } }
fn c639() { if let tidings::select::Miss::Protocol = any::<&tidings::select::Miss>() { } }
fn c640() { if let tidings::select::Miss::Port(f0) = any::<&tidings::select::Miss>() { of(f0).is::<std::sync::Arc<str>>(); } }
fn c641() { if let tidings::select::Miss::Id = any::<&tidings::select::Miss>() { } }
fn c642() { if let tidings::select::Miss::Filter = any::<&tidings::select::Miss>() { } }
fn c643() { if let tidings::select::Miss::Weight = any::<&tidings::select::Miss>() { } }
fn c644() where tidings::select::Miss: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {  }
fn c645() { { use tidings::select::Outcome as Closed; match any::<&tidings::select::Outcome>() { Closed::Succeeded { .. } | Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } => {} } } }
fn c646() { if let tidings::select::Outcome::Succeeded = any::<&tidings::select::Outcome>() { } }
fn c647() { if let tidings::select::Outcome::Failed = any::<&tidings::select::Outcome>() { } }
fn c648() { if let tidings::select::Outcome::TurnedAway = any::<&tidings::select::Outcome>() { } }
fn c649() { if let tidings::select::Outcome::Refused = any::<&tidings::select::Outcome>() { } }
fn c650() { of(&<tidings::select::Outcome>::did_nothing(any::<tidings::select::Outcome>())).is::<bool>(); }
fn c651() where tidings::select::Outcome: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
fn c652() { of(&<tidings::select::Pick>::offered(any::<&tidings::select::Pick>())).is::<&tidings::registry::Offered>(); }
fn c653() { of(&<tidings::select::Pick>::address(any::<&tidings::select::Pick>())).is::<tidings::record::Endpoint>(); }
fn c654() { of(&<tidings::select::Pick>::finish(any::<tidings::select::Pick>(), any::<tidings::select::Outcome>())).is::<()>(); }
fn c655() { of(&<tidings::select::Pick>::finish_at(any::<tidings::select::Pick>(), any::<tidings::select::Outcome>(), any::<tidings::time::Time>())).is::<()>(); }
fn c656() { if let tidings::select::PickError::NoHealthy(f0) = any::<&tidings::select::PickError>() { of(f0).is::<Box<tidings::select::Census>>(); } }
fn c657() { if let tidings::select::PickError::NoneSelected(f0) = any::<&tidings::select::PickError>() { of(f0).is::<Box<tidings::select::Census>>(); } }
fn c658() where tidings::select::PickError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::LookupError>, tidings::select::run::Why: From<tidings::select::PickError> {  }
fn c659<E>(x: tidings::select::run::CallError<E>) -> impl From<tidings::select::PickError> { x }
fn c660() { of(&<tidings::select::Picker>::new(any::<tidings::registry::Reader>(), any::<&str>())).is::<tidings::select::Picker>(); }
fn c661() { of(&<tidings::select::Picker>::with_selector(any::<tidings::select::Picker>(), any::<tidings::select::Selector>())).is::<tidings::select::Picker>(); }
fn c662() { of(&<tidings::select::Picker>::selector(any::<&tidings::select::Picker>())).is::<&tidings::select::Selector>(); }
fn c663() { of(&<tidings::select::Picker>::pick_for(any::<&tidings::select::Picker>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c664() { of(&<tidings::select::Picker>::pick_at(any::<&tidings::select::Picker>(), any::<&tidings::select::Call>(), any::<tidings::time::Time>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c665() where tidings::select::Picker: Send + Sync + tidings::select::Picks + std::fmt::Debug {  }
use tidings::select::Picks as _;
fn c667<X: tidings::select::Picks>() { of(&<X as tidings::select::Picks>::pick_for(any::<&X>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c668<X: tidings::select::Picks>() { of(&<X as tidings::select::Picks>::draw(any::<&X>())).is::<u64>(); }
fn c669() { any::<&dyn tidings::select::Picks>(); }
fn c670() { { struct Own<T>(T); impl<X> tidings::select::Picks for Own<(X,)> { fn pick_for(self: &Self, _: &tidings::select::Call) -> Result<tidings::select::Pick, tidings::select::PickError> { any() } fn draw(self: &Self) -> u64 { any() } } } }
use tidings::select::Place as _;
fn c672() { of(&any::<&tidings::select::Place>().owner).is::<tidings::NodeId>(); }
fn c673() { of(&any::<&tidings::select::Place>().epoch).is::<tidings::peer::Epoch>(); }
fn c674() { of(&any::<&tidings::select::Place>().id).is::<tidings::record::Key>(); }
fn c675() { of(&<tidings::select::Place>::of(any::<&tidings::registry::Offered>())).is::<tidings::select::Place>(); }
fn c676() { of(&<tidings::select::Place>::token(any::<&tidings::select::Place>())).is::<u64>(); }
fn c677() where tidings::select::Place: Send + Sync + Clone + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + std::fmt::Debug {  }
fn c678() { of(&<tidings::select::Selector>::NEAR_RATIO_MIN).is::<f64>(); }
fn c679() { of(&<tidings::select::Selector>::new()).is::<tidings::select::Selector>(); }
fn c680() { of(&<tidings::select::Selector>::any()).is::<tidings::select::Selector>(); }
fn c681() { of(&<tidings::select::Selector>::any_namespace(any::<tidings::select::Selector>())).is::<tidings::select::Selector>(); }
fn c682() { of(&<tidings::select::Selector>::any_group(any::<tidings::select::Selector>())).is::<tidings::select::Selector>(); }
fn c683() { of(&<tidings::select::Selector>::or_default_group(any::<tidings::select::Selector>())).is::<tidings::select::Selector>(); }
fn c684() { of(&<tidings::select::Selector>::version(any::<tidings::select::Selector>(), any::<_>())).is::<tidings::select::Selector>(); }
fn c685() { of(&<tidings::select::Selector>::id(any::<tidings::select::Selector>(), any::<&str>())).is::<tidings::select::Selector>(); }
fn c686() { of(&<tidings::select::Selector>::filter(any::<tidings::select::Selector>(), any::<tidings::select::Filter>())).is::<tidings::select::Selector>(); }
fn c687() { of(&<tidings::select::Selector>::near_ratio_min(any::<tidings::select::Selector>(), any::<f64>())).is::<tidings::select::Selector>(); }
fn c688() { of(&<tidings::select::Selector>::near_min(any::<tidings::select::Selector>(), any::<usize>())).is::<tidings::select::Selector>(); }
fn c689() { of(&<tidings::select::Selector>::healthy_ratio_min(any::<tidings::select::Selector>(), any::<f64>())).is::<tidings::select::Selector>(); }
fn c690() { of(&<tidings::select::Selector>::miss(any::<&tidings::select::Selector>(), any::<&tidings::registry::Offered>())).is::<Option<tidings::select::Miss>>(); }
fn c691() { of(&<tidings::select::Selector>::address(any::<&tidings::select::Selector>(), any::<&tidings::registry::Offered>())).is::<tidings::record::Endpoint>(); }
fn c692() { of(&<tidings::select::Selector>::select(any::<&tidings::select::Selector>(), any::<&tidings::registry::Service>())).is::<tidings::select::Selection>(); }
fn c693(a1: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::namespace(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c694(a1: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::group(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c695(a1: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::tag(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c696(a1: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::protocol(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c697(a1: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::port(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c698(a1: impl Into<std::sync::Arc<str>>, a2: impl Into<std::sync::Arc<str>>) { of(&<tidings::select::Selector>::meta(any::<tidings::select::Selector>(), like(&a1), like(&a2))).is::<tidings::select::Selector>(); }
fn c699<Z: Into<std::sync::Arc<str>>>(a1: impl IntoIterator<Item = Z>) { of(&<tidings::select::Selector>::near::<Z>(any::<tidings::select::Selector>(), like(&a1))).is::<tidings::select::Selector>(); }
fn c700() where tidings::select::Selector: Send + Sync + Clone + std::fmt::Debug + Default {  }
fn c701() { of(&<tidings::select::Subset>::keep(any::<&tidings::select::Subset>(), any::<&mut Vec<tidings::registry::Offered>>())).is::<()>(); }
use tidings::select::Why as _;
fn c703() { if let tidings::select::Why::Out(f0) = any::<&tidings::select::Why>() { of(f0).is::<tidings::registry::Out>(); } }
fn c704() { if let tidings::select::Why::Ejected(f0) = any::<&tidings::select::Why>() { of(f0).is::<tidings::select::Cause>(); } }
fn c705() where tidings::select::Why: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display {  }
use tidings::select::balance::Ask as _;
use tidings::select::balance::Named as _;
fn c708() { { fn takes<'r>(_: impl Iterator<Item = tidings::select::balance::Named>) {} takes(<tidings::select::balance::Named>::all()); } }
fn c709() { of(&<tidings::select::balance::Named>::as_str(any::<tidings::select::balance::Named>())).is::<&'static str>(); }
fn c710() { of(&<tidings::select::balance::Named>::balancer(any::<tidings::select::balance::Named>())).is::<Box<dyn tidings::select::Balancer>>(); }
fn c711() where tidings::select::balance::Named: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = tidings::select::balance::UnknownBalancer> {  }
fn c712() { of(&<tidings::select::chain::Chain>::pick_for(any::<&tidings::select::chain::Chain>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c713(a1: impl Fn(&tidings::select::chain::Switch) + Send + Sync + 'static) { of(&<tidings::select::chain::Chain>::on_switch(any::<tidings::select::chain::Chain>(), like(&a1))).is::<tidings::select::chain::Chain>(); }
fn c714() where tidings::select::chain::Chain: Send + Sync + std::fmt::Debug + tidings::select::Picks {  }
use tidings::select::chain::Switch as _;
fn c716() { of(&any::<&tidings::select::chain::Switch>().service).is::<std::sync::Arc<str>>(); }
fn c717() { of(&any::<&tidings::select::chain::Switch>().from).is::<std::sync::Arc<str>>(); }
fn c718() { of(&any::<&tidings::select::chain::Switch>().to).is::<std::sync::Arc<str>>(); }
fn c719() { of(&any::<&tidings::select::chain::Switch>().is_return).is::<bool>(); }
fn c720() { of(&any::<&tidings::select::chain::Switch>().why).is::<Option<tidings::select::PickError>>(); }
fn c721() where tidings::select::chain::Switch: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {  }
fn c722<X: tidings::select::discovery::Discovery>() { of(&<X as tidings::select::discovery::Discovery>::reader(any::<&X>())).is::<tidings::registry::Reader>(); }
fn c723() { { struct Own<T>(T); impl<X> tidings::select::discovery::Discovery for Own<(X,)> { fn reader(self: &Self) -> tidings::registry::Reader { any() } } } }
fn c724() { of(&<tidings::select::discovery::InMemory>::register(any::<&tidings::select::discovery::InMemory>(), any::<tidings::Instance>())).is::<Result<tidings::record::Key, tidings::record::InstanceError>>(); }
fn c725() { of(&<tidings::select::discovery::InMemory>::set_status(any::<&tidings::select::discovery::InMemory>(), any::<&tidings::record::Key>(), any::<tidings::record::Status>())).is::<bool>(); }
fn c726() { of(&<tidings::select::discovery::InMemory>::withdraw(any::<&tidings::select::discovery::InMemory>(), any::<&tidings::record::Key>())).is::<bool>(); }
fn c727(a0: impl IntoIterator<Item = tidings::Instance>) { of(&<tidings::select::discovery::InMemory>::of(like(&a0))).is::<Result<tidings::select::discovery::InMemory, tidings::record::InstanceError>>(); }
fn c728() where tidings::select::discovery::InMemory: Send + Sync + Clone + std::fmt::Debug + tidings::select::discovery::Registry<Offer = tidings::select::discovery::Offer, Error = tidings::record::InstanceError> + Default + tidings::select::discovery::Discovery {  }
use tidings::select::discovery::Offer as _;
fn c730() { of(&<tidings::select::discovery::Offer>::id(any::<&tidings::select::discovery::Offer>())).is::<&tidings::record::Key>(); }
fn c731() where tidings::select::discovery::Offer: Send + Sync + std::fmt::Debug {  }
use tidings::select::discovery::Registry as _;
fn c733<X: tidings::select::discovery::Registry>() { { fn takes<'r, X: tidings::select::discovery::Registry>(_: impl Future<Output = Result<X::Offer, X::Error>> + Send) {} takes::<X>(<X as tidings::select::discovery::Registry>::offer(any::<&X>(), any::<tidings::Instance>())); } }
fn c734() { { struct Own<T>(T); impl<X, XOffer, XError> tidings::select::discovery::Registry for Own<(X, XOffer, XError,)> where Self: tidings::select::discovery::Discovery, XOffer: Send + 'static, XError: std::error::Error + Send + Sync + 'static { type Offer = XOffer; type Error = XError; fn offer(self: &Self, _: tidings::Instance) -> impl Future<Output = Result<Self::Offer, Self::Error>> + Send { async { any() } } } } }
fn c735(a0: impl IntoIterator<Item = tidings::Instance>) { of(&<tidings::select::discovery::Static>::new(like(&a0))).is::<Result<tidings::select::discovery::Static, tidings::record::InstanceError>>(); }
fn c736() { of(&<tidings::select::failover::Failover>::none()).is::<tidings::select::failover::Failover>(); }
fn c737() where tidings::select::failover::FailoverError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c738() where tidings::select::failover::GiveUp: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::select::run::Why: From<tidings::select::failover::GiveUp> {  }
use tidings::select::failover::Next as _;
fn c740() { { use tidings::select::failover::Next as Closed; match any::<&tidings::select::failover::Next>() { Closed::TryAfter { .. } | Closed::GiveUp { .. } => {} } } }
fn c741() { if let tidings::select::failover::Next::TryAfter(f0) = any::<&tidings::select::failover::Next>() { of(f0).is::<std::time::Duration>(); } }
fn c742() { if let tidings::select::failover::Next::GiveUp(f0) = any::<&tidings::select::failover::Next>() { of(f0).is::<tidings::select::failover::GiveUp>(); } }
fn c743() where tidings::select::failover::Next: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
fn c744() { of(&<tidings::select::failover::Tries>::call(any::<&tidings::select::failover::Tries>())).is::<&tidings::select::Call>(); }
fn c745() { of(&<tidings::select::failover::Tries>::may_hedge(any::<&tidings::select::failover::Tries>(), any::<&tidings::select::failover::Budget>(), any::<tidings::time::Time>())).is::<bool>(); }
fn c746() { of(&<tidings::select::failover::Tries>::try_for(any::<&tidings::select::failover::Tries>(), any::<tidings::time::Time>())).is::<Option<std::time::Duration>>(); }
use tidings::select::filter::Field as _;
fn c748<'a>() { { use tidings::select::filter::Field as Closed; match any::<&tidings::select::filter::Field<'a>>() { Closed::Absent { .. } | Closed::Text { .. } | Closed::Number { .. } | Closed::Bool { .. } | Closed::Texts { .. } => {} } } }
fn c749<'a>() { if let tidings::select::filter::Field::Absent = any::<&tidings::select::filter::Field<'a>>() { } }
fn c750<'a>() { if let tidings::select::filter::Field::Text(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<std::borrow::Cow<'a, str>>(); } }
fn c751<'a>() { if let tidings::select::filter::Field::Number(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<i64>(); } }
fn c752<'a>() { if let tidings::select::filter::Field::Bool(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<bool>(); } }
fn c753<'a>() { if let tidings::select::filter::Field::Texts(f0) = any::<&tidings::select::filter::Field<'a>>() { of(f0).is::<Vec<std::borrow::Cow<'a, str>>>(); } }
fn c754<'a>(x: tidings::select::filter::Field<'a>) -> impl Send { x }
fn c755<'a>(x: tidings::select::filter::Field<'a>) -> impl Sync { x }
fn c756<'a>(x: tidings::select::filter::Field<'a>) -> impl Clone { x }
fn c757<'a>(x: tidings::select::filter::Field<'a>) -> impl PartialEq { x }
fn c758<'a>(x: tidings::select::filter::Field<'a>) -> impl std::fmt::Debug { x }
fn c759<X: tidings::select::filter::Fields>() { of(&<X as tidings::select::filter::Fields>::field(any::<&X>(), any::<&[std::sync::Arc<str>]>())).is::<tidings::select::filter::Field<'_>>(); }
fn c760() { { struct Own<T>(T); impl<X> tidings::select::filter::Fields for Own<(X,)> { fn field(self: &Self, _: &[std::sync::Arc<str>]) -> tidings::select::filter::Field<'_> { any() } } } }
fn c761() { if let tidings::select::filter::FilterError::Operator { column, field, kind, operator } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(field).is::<String>(); of(kind).is::<tidings::select::filter::Kind>(); of(operator).is::<&'static str>(); } }
fn c762() { if let tidings::select::filter::FilterError::Value { column, value, kind } = any::<&tidings::select::filter::FilterError>() { of(column).is::<usize>(); of(value).is::<String>(); of(kind).is::<tidings::select::filter::Kind>(); } }
fn c763() where tidings::select::filter::FilterError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings::select::filter::Kind as _;
fn c765() { { use tidings::select::filter::Kind as Closed; match any::<&tidings::select::filter::Kind>() { Closed::Text { .. } | Closed::Number { .. } | Closed::Bool { .. } | Closed::List { .. } | Closed::Map { .. } => {} } } }
fn c766() { if let tidings::select::filter::Kind::Text = any::<&tidings::select::filter::Kind>() { } }
fn c767() { if let tidings::select::filter::Kind::Number = any::<&tidings::select::filter::Kind>() { } }
fn c768() { if let tidings::select::filter::Kind::Bool = any::<&tidings::select::filter::Kind>() { } }
fn c769() { if let tidings::select::filter::Kind::List = any::<&tidings::select::filter::Kind>() { } }
fn c770() { if let tidings::select::filter::Kind::Map = any::<&tidings::select::filter::Kind>() { } }
fn c771() where tidings::select::filter::Kind: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
fn c772<X: tidings::select::filter::Schema>() { of(&<X as tidings::select::filter::Schema>::kind(any::<&X>(), any::<&[std::sync::Arc<str>]>())).is::<Option<tidings::select::filter::Kind>>(); }
fn c773() { { struct Own<T>(T); impl<X> tidings::select::filter::Schema for Own<(X,)> { fn kind(self: &Self, _: &[std::sync::Arc<str>]) -> Option<tidings::select::filter::Kind> { any() } fn known(self: &Self) -> &str { any() } } } }
use tidings::select::grpc::CONNECT_WITHIN as _;
fn c775() { of(&tidings::select::grpc::CONNECT_WITHIN).is::<std::time::Duration>(); }
fn c776<P: tidings::select::Picks>() { of(&<tidings::select::grpc::Channel<P>>::new(any::<P>())).is::<tidings::select::grpc::Channel<P>>(); }
fn c777<P: tidings::select::Picks>() { of(&<tidings::select::grpc::Channel<P>>::picker(any::<&tidings::select::grpc::Channel<P>>())).is::<&P>(); }
use tidings::select::layers::Balance as _;
fn c779<M: Fn(&tidings::select::Candidate) -> S, S: Clone, Y, P: tidings::select::Picks>() { of(&<tidings::select::layers::Balance<M, S, Y, P>>::new(any::<tidings::select::run::Caller<P>>(), any::<Y>(), any::<M>())).is::<tidings::select::layers::Balance<M, S, Y, P>>(); }
fn c780<M: Fn(&tidings::select::Candidate) -> S, S: Clone, Y, P: tidings::select::Picks>() { of(&<tidings::select::layers::Balance<M, S, Y, P>>::caller(any::<&tidings::select::layers::Balance<M, S, Y, P>>())).is::<&tidings::select::run::Caller<P>>(); }
fn c781<M, S, Y, P>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl Send where M: Sync + Send, Y: Sync + Send, P: Sync + Send, S: Send { x }
fn c782<M, S, Y, P>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl Sync where M: Sync + Send, Y: Sync + Send, P: Sync + Send, S: Send { x }
fn c783<M, S, Y, P>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl Clone { x }
fn c784<M, S, Y, P: std::fmt::Debug>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl std::fmt::Debug { x }
fn c785<M, S, Y, P, Req>(x: tidings::select::layers::Balance<M, S, Y, P>) -> impl tower::Service<Req, Response = <S as tower::Service<Req>>::Response, Error = tidings::select::run::CallError<<S as tower::Service<Req>>::Error>, Future = std::pin::Pin<Box<dyn Future<Output = Result<<S as tower::Service<Req>>::Response, tidings::select::run::CallError<<S as tower::Service<Req>>::Error>>> + Send>>> where M: Fn(&tidings::select::Candidate) -> S + Send + Sync + 'static, S: tower::Service<Req> + Clone + Send + 'static, S::Response: Send, S::Error: Send, S::Future: Send, Y: tidings::select::layers::Policy<Req, S::Response, S::Error> + Send + Sync + 'static, P: tidings::select::Picks + Send + Sync + 'static, Req: Send + Sync + 'static { x }
fn c786() { of(&<tidings::select::layers::Discovered>::new(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::select::Selector>())).is::<tidings::select::layers::Discovered>(); }
fn c787() where tidings::select::layers::Discovered: Send + std::fmt::Debug + futures_core::Stream<Item = Result<tower::discover::Change<tidings::select::Place, tidings::registry::Offered>, tidings::registry::StopReason>> {  }
use tidings::select::layers::Drain as _;
fn c789<S, F>(x: tidings::select::layers::Drain<S, F>) -> impl Send where S: Send, F: Send { x }
fn c790<S, F>(x: tidings::select::layers::Drain<S, F>) -> impl Sync where S: Sync, F: Sync { x }
fn c791<S: Clone, F: Clone>(x: tidings::select::layers::Drain<S, F>) -> impl Clone { x }
fn c792<S: std::fmt::Debug, F: std::fmt::Debug>(x: tidings::select::layers::Drain<S, F>) -> impl std::fmt::Debug { x }
fn c793<S, F: Clone>(x: tidings::select::layers::DrainLayer<F>) -> impl tower::Layer<S, Service = tidings::select::layers::Drain<S, F>> { x }
use tidings::select::layers::Policy as _;
fn c795<Req, Res, E, X: tidings::select::layers::Policy<Req, Res, E>>() { of(&<X as tidings::select::layers::Policy<Req, Res, E>>::outcome(any::<&X>(), any::<&Result<Res, E>>())).is::<tidings::select::Outcome>(); }
fn c796<Req, Res, E, X: tidings::select::layers::Policy<Req, Res, E>>() { of(&<X as tidings::select::layers::Policy<Req, Res, E>>::again(any::<&X>(), any::<&Req>())).is::<Option<Req>>(); }
fn c797<Req, Res, E, X: tidings::select::layers::Policy<Req, Res, E>>() { of(&<X as tidings::select::layers::Policy<Req, Res, E>>::may_repeat(any::<&X>(), any::<&Req>())).is::<bool>(); }
fn c798<Req, Res, E, X: tidings::select::layers::Policy<Req, Res, E>>() { of(&<X as tidings::select::layers::Policy<Req, Res, E>>::call(any::<&X>(), any::<&Req>())).is::<tidings::select::Call>(); }
fn c799<Req, Res, E>() { any::<&dyn tidings::select::layers::Policy<Req, Res, E>>(); }
fn c800() { { struct Own<T>(T); impl<Req, Res, E, X> tidings::select::layers::Policy<Req, Res, E> for Own<(X,)> { fn outcome(self: &Self, _: &Result<Res, E>) -> tidings::select::Outcome { any() } fn again(self: &Self, _: &Req) -> Option<Req> { any() } fn may_repeat(self: &Self, _: &Req) -> bool { any() } } } }
use tidings::select::names::Names as _;
fn c802() { of(&<tidings::select::names::Names>::follow(any::<&str>(), any::<tidings::registry::Target>())).is::<Result<tidings::select::names::Names, tidings::record::InstanceError>>(); }
fn c803() { of(&<tidings::select::names::Names>::follow_every(any::<&str>(), any::<tidings::registry::Target>(), any::<std::time::Duration>())).is::<Result<tidings::select::names::Names, tidings::record::InstanceError>>(); }
fn c804() { of(&<tidings::select::names::Names>::failures(any::<&tidings::select::names::Names>())).is::<u64>(); }
fn c805() where tidings::select::names::Names: Send + Sync + std::fmt::Debug + tidings::select::discovery::Discovery {  }
fn c806<E>() { if let tidings::select::run::CallError::Rejected(f0) = any::<&tidings::select::run::CallError<E>>() { of(f0).is::<E>(); } }
fn c807<E>() { if let tidings::select::run::CallError::Failed { tries, why, last } = any::<&tidings::select::run::CallError<E>>() { of(tries).is::<usize>(); of(why).is::<tidings::select::run::Why>(); of(last).is::<Option<E>>(); } }
fn c808<E>(x: tidings::select::run::CallError<E>) -> impl Send where E: Send { x }
fn c809<E>(x: tidings::select::run::CallError<E>) -> impl Sync where E: Sync { x }
fn c810<E: Clone>(x: tidings::select::run::CallError<E>) -> impl Clone { x }
fn c811<E: PartialEq>(x: tidings::select::run::CallError<E>) -> impl PartialEq { x }
fn c812<E: Eq>(x: tidings::select::run::CallError<E>) -> impl Eq { x }
fn c813<E: std::fmt::Debug>(x: tidings::select::run::CallError<E>) -> impl std::fmt::Debug { x }
fn c814<E>(x: tidings::select::run::CallError<E>) -> impl std::error::Error where tidings::select::run::CallError<E>: std::fmt::Debug + std::fmt::Display { x }
fn c815<E>(x: tidings::select::run::CallError<E>) -> impl std::fmt::Display { x }
use tidings::select::run::Caller as _;
fn c817<P: tidings::select::Picks>() { of(&<tidings::select::run::Caller<P>>::new(any::<P>(), any::<tidings::select::failover::Failover>(), any::<tidings::select::failover::Budget>())).is::<Result<tidings::select::run::Caller<P>, tidings::select::failover::FailoverError>>(); }
fn c818<P: tidings::select::Picks>() { of(&<tidings::select::run::Caller<P>>::picker(any::<&tidings::select::run::Caller<P>>())).is::<&P>(); }
fn c819<P: tidings::select::Picks>() { of(&<tidings::select::run::Caller<P>>::budget(any::<&tidings::select::run::Caller<P>>())).is::<&tidings::select::failover::Budget>(); }
async fn c820<P: tidings::select::Picks, T, E>(a3: impl AsyncFn(std::sync::Arc<tidings::select::Candidate>) -> Result<T, tidings::select::run::Failure<E>>) { of(&<tidings::select::run::Caller<P>>::call::<T, E>(any::<&tidings::select::run::Caller<P>>(), any::<tidings::select::Call>(), any::<bool>(), like(&a3)).await).is::<Result<T, tidings::select::run::CallError<E>>>(); }
fn c821<P: std::fmt::Debug>(x: tidings::select::run::Caller<P>) -> impl std::fmt::Debug { x }
fn c822<E>() { { use tidings::select::run::Failure as Closed; match any::<&tidings::select::run::Failure<E>>() { Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } | Closed::Rejected { .. } => {} } } }
fn c823<E>() { if let tidings::select::run::Failure::Failed(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); } }
fn c824<E>() { if let tidings::select::run::Failure::TurnedAway(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); } }
fn c825<E>() { if let tidings::select::run::Failure::Refused(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); } }
fn c826<E>() { if let tidings::select::run::Failure::Rejected(f0) = any::<&tidings::select::run::Failure<E>>() { of(f0).is::<E>(); } }
fn c827<E>(x: tidings::select::run::Failure<E>) -> impl Send where E: Send { x }
fn c828<E>(x: tidings::select::run::Failure<E>) -> impl Sync where E: Sync { x }
fn c829<E: Clone>(x: tidings::select::run::Failure<E>) -> impl Clone { x }
fn c830<E: PartialEq>(x: tidings::select::run::Failure<E>) -> impl PartialEq { x }
fn c831<E: Eq>(x: tidings::select::run::Failure<E>) -> impl Eq { x }
fn c832<E: std::fmt::Debug>(x: tidings::select::run::Failure<E>) -> impl std::fmt::Debug { x }
use tidings::select::run::Why as _;
fn c834() { if let tidings::select::run::Why::GaveUp(f0) = any::<&tidings::select::run::Why>() { of(f0).is::<tidings::select::failover::GiveUp>(); } }
fn c835() where tidings::select::run::Why: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::select::failover::GiveUp> + From<tidings::select::PickError> {  }
use tidings::select::shard::Keeper as _;
fn c837<K: AsRef<[u8]> + Clone + Ord>(a1: impl IntoIterator<Item = K>) { of(&<tidings::select::shard::Keeper<K>>::new(any::<tidings::NodeId>(), like(&a1))).is::<tidings::select::shard::Keeper<K>>(); }
fn c838<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::Keeper<K>>::update(any::<&mut tidings::select::shard::Keeper<K>>(), any::<&tidings::select::shard::Shards>())).is::<tidings::select::shard::Moved<K>>(); }
fn c839<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::Keeper<K>>::give_up(any::<&mut tidings::select::shard::Keeper<K>>())).is::<tidings::select::shard::Moved<K>>(); }
fn c840<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::Keeper<K>>::me(any::<&tidings::select::shard::Keeper<K>>())).is::<tidings::NodeId>(); }
fn c841<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::Keeper<K>>::held(any::<&tidings::select::shard::Keeper<K>>())).is::<&std::collections::BTreeSet<K>>(); }
fn c842<K>(x: tidings::select::shard::Keeper<K>) -> impl Send where K: Send { x }
fn c843<K>(x: tidings::select::shard::Keeper<K>) -> impl Sync where K: Sync { x }
fn c844<K: Clone>(x: tidings::select::shard::Keeper<K>) -> impl Clone { x }
fn c845<K: std::fmt::Debug>(x: tidings::select::shard::Keeper<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::Moved as _;
fn c847<K>() { of(&any::<&tidings::select::shard::Moved<K>>().gained).is::<Vec<K>>(); }
fn c848<K>() { of(&any::<&tidings::select::shard::Moved<K>>().lost).is::<Vec<K>>(); }
fn c849<K>() { of(&any::<&tidings::select::shard::Moved<K>>().fence).is::<u64>(); }
fn c850<K>() { of(&<tidings::select::shard::Moved<K>>::is_empty(any::<&tidings::select::shard::Moved<K>>())).is::<bool>(); }
fn c851<K>(x: tidings::select::shard::Moved<K>) -> impl Send where K: Send { x }
fn c852<K>(x: tidings::select::shard::Moved<K>) -> impl Sync where K: Sync { x }
fn c853<K: Clone>(x: tidings::select::shard::Moved<K>) -> impl Clone { x }
fn c854<K: PartialEq>(x: tidings::select::shard::Moved<K>) -> impl PartialEq { x }
fn c855<K: Eq>(x: tidings::select::shard::Moved<K>) -> impl Eq { x }
fn c856<K: std::fmt::Debug>(x: tidings::select::shard::Moved<K>) -> impl std::fmt::Debug { x }
use tidings::select::shard::Moves as _;
fn c858<K: AsRef<[u8]> + Clone + Ord>(a3: impl IntoIterator<Item = K>) { of(&<tidings::select::shard::Moves<K>>::of(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::select::Selector>(), like(&a3))).is::<tidings::select::shard::Moves<K>>(); }
async fn c859<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::Moves<K>>::next(any::<&mut tidings::select::shard::Moves<K>>()).await).is::<Option<tidings::select::shard::Moved<K>>>(); }
fn c860<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::Moves<K>>::held(any::<&tidings::select::shard::Moves<K>>())).is::<&std::collections::BTreeSet<K>>(); }
fn c861<K>(x: tidings::select::shard::Moves<K>) -> impl Send where K: Send { x }
fn c862<K>(x: tidings::select::shard::Moves<K>) -> impl Sync where K: Sync { x }
fn c863<K: std::fmt::Debug>(x: tidings::select::shard::Moves<K>) -> impl std::fmt::Debug { x }
fn c864() { of(&<tidings::select::shard::Shards>::of(any::<&tidings::registry::Service>(), any::<&tidings::select::Selector>())).is::<tidings::select::shard::Shards>(); }
fn c865() { of(&<tidings::select::shard::Shards>::assign(any::<&tidings::select::shard::Shards>(), any::<&[u8]>())).is::<Option<&tidings::select::Place>>(); }
fn c866() { of(&tidings::select::zone_of(any::<&tidings::registry::Offered>())).is::<&str>(); }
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
fn c877() { of(&<tidings::time::Time>::ZERO).is::<tidings::time::Time>(); }
fn c878() { of(&<tidings::time::Time>::from_nanos(any::<u64>())).is::<tidings::time::Time>(); }
fn c879() { of(&<tidings::time::Time>::as_nanos(any::<tidings::time::Time>())).is::<u64>(); }
fn c880() { of(&<tidings::time::Time>::since(any::<tidings::time::Time>(), any::<tidings::time::Time>())).is::<std::time::Duration>(); }
fn c881() where tidings::time::Time: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::hash::Hash + Default + std::fmt::Debug + std::ops::Add<std::time::Duration, Output = tidings::time::Time> + From<std::time::Duration> {  }
use tidings::verdict as _;
use tidings::verdict::Finding as _;
use tidings::verdict::Standing as _;
use tidings::verdict::TURN_MAX as _;
use tidings::verdict::Verdict as _;
use tidings::view as _;
use tidings::view::Diff as _;
fn c889() { of(any::<&tidings::view::Diff>()).is::<tidings::registry::Diff>(); }
use tidings::view::Kept as _;
fn c891() { of(any::<&tidings::view::Kept>()).is::<tidings::registry::Kept>(); }
use tidings::view::LookupError as _;
fn c893() { of(any::<&tidings::view::LookupError>()).is::<tidings::registry::LookupError>(); }
use tidings::view::Offered as _;
fn c895() { of(any::<&tidings::view::Offered>()).is::<tidings::registry::Offered>(); }
use tidings::view::Out as _;
fn c897() { of(any::<&tidings::view::Out>()).is::<tidings::registry::Out>(); }
use tidings::view::Reader as _;
fn c899() { of(any::<&tidings::view::Reader>()).is::<tidings::registry::Reader>(); }
use tidings::view::Service as _;
fn c901() { of(any::<&tidings::view::Service>()).is::<tidings::registry::Service>(); }
use tidings::view::Sizes as _;
fn c903() { of(any::<&tidings::view::Sizes>()).is::<tidings::registry::Sizes>(); }
use tidings::view::Status as _;
fn c905() { of(any::<&tidings::view::Status>()).is::<tidings::registry::Status>(); }
use tidings::view::StopReason as _;
fn c907() { of(any::<&tidings::view::StopReason>()).is::<tidings::registry::StopReason>(); }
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
fn c925(a0: impl Into<std::sync::Arc<str>>, a1: impl Into<tidings::Endpoint>) { of(&<tidings::Instance>::new(like(&a0), like(&a1))).is::<Result<tidings::Instance, tidings::InstanceError>>(); }
fn c926() where tidings::Instance: Send + Sync + Clone + PartialEq + Eq + std::hash::Hash + std::fmt::Debug + serde::Serialize {  }
fn c927() where tidings::InstanceError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
async fn c928() { of(&send(<tidings::Registry>::failed_checks(any::<&tidings::Registry>(), any::<&tidings::registry::ServiceInstance>())).await).is::<Result<Result<tidings::registry::Story, tidings::registry::MissingStory>, tidings::registry::StopReason>>(); }
fn c929() { of(&<tidings::Registry>::service(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::select::ServiceClient>(); }
async fn c930() { of(&send(<tidings::Registry>::discover(any::<&tidings::Registry>(), any::<&str>(), any::<std::time::Duration>())).await).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::MissingServices>>(); }
fn c931() { of(&<tidings::Registry>::watch(any::<&tidings::Registry>(), any::<&str>())).is::<tidings::registry::ServiceWatch>(); }
fn c932() where tidings::registry::AdvertiseError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::DriverStartError: From<tidings::registry::AdvertiseError> {  }
fn c933() where tidings::registry::DataDirError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display, tidings::registry::DriverStartError: From<tidings::registry::DataDirError> {  }
fn c934() { of(&any::<&tidings::registry::Diff>().added).is::<Vec<tidings::registry::ServiceInstance>>(); }
fn c935() { of(&any::<&tidings::registry::Diff>().changed).is::<Vec<(tidings::registry::ServiceInstance, tidings::registry::ServiceInstance)>>(); }
fn c936() { of(&any::<&tidings::registry::Diff>().removed).is::<Vec<tidings::registry::ServiceInstance>>(); }
fn c937() where tidings::registry::DriverStartError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::BindError> + From<tidings::registry::AdvertiseError> + From<tidings::registry::DataDirError>, tidings::registry::StartError: From<tidings::registry::DriverStartError> {  }
fn c938() where tidings::registry::EventStream: Send + Sync + std::fmt::Debug {  }
fn c939<'s>() { of(&<tidings::registry::Instances<'s>>::first(any::<tidings::registry::Instances<'s>>())).is::<Option<&'s tidings::registry::ServiceInstance>>(); }
fn c940<'s>(x: tidings::registry::Instances<'s>) -> impl IntoIterator<Item = &'s tidings::registry::ServiceInstance, IntoIter = std::iter::Chain<std::iter::FlatMap<std::slice::Iter<'s, std::sync::Arc<Vec<tidings::registry::ServiceInstance>>>, std::slice::Iter<'s, tidings::registry::ServiceInstance>, fn(&'s std::sync::Arc<Vec<tidings::registry::ServiceInstance>>) -> std::slice::Iter<'s, tidings::registry::ServiceInstance>>, std::iter::FlatMap<std::slice::Iter<'s, std::sync::Arc<Vec<tidings::registry::ServiceInstance>>>, std::slice::Iter<'s, tidings::registry::ServiceInstance>, fn(&'s std::sync::Arc<Vec<tidings::registry::ServiceInstance>>) -> std::slice::Iter<'s, tidings::registry::ServiceInstance>>>> { x }
fn c941(x: tidings::registry::Instances<'_>) -> impl std::ops::Index<usize, Output = tidings::registry::ServiceInstance> { x }
fn c942() { { use tidings::registry::LookupError as Closed; match any::<&tidings::registry::LookupError>() { Closed::UnknownService { .. } | Closed::OtherScope { .. } | Closed::NoHealthy { .. } | Closed::NotReady { .. } | Closed::Alone { .. } | Closed::Isolated { .. } | Closed::Stopped { .. } => {} } } }
fn c943() { if let tidings::registry::LookupError::OtherScope { name, known } = any::<&tidings::registry::LookupError>() { of(name).is::<String>(); of(known).is::<usize>(); } }
fn c944() { if let tidings::registry::LookupError::Alone = any::<&tidings::registry::LookupError>() { } }
fn c945() where tidings::registry::LookupError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c946() { of(&any::<&tidings::registry::MissingServices>().services).is::<Vec<(String, tidings::registry::LookupError)>>(); }
fn c947() where tidings::registry::MissingServices: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c948() where tidings::registry::ServeError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c949() { of(&<tidings::registry::Service>::parts(any::<&std::sync::Arc<tidings::registry::Service>>())).is::<&[std::sync::Arc<tidings::registry::Service>]>(); }
fn c950() { of(&<tidings::registry::Service>::within_or_empty(any::<&std::sync::Arc<tidings::registry::Service>>(), any::<&tidings::registry::LookupScope>())).is::<std::sync::Arc<tidings::registry::Service>>(); }
fn c951() { of(&<tidings::registry::Service>::healthy(any::<&tidings::registry::Service>())).is::<&_>(); }
fn c952() { of(&<tidings::registry::Service>::unhealthy(any::<&tidings::registry::Service>())).is::<&_>(); }
fn c953() { of(&<tidings::registry::Service>::all(any::<&tidings::registry::Service>())).is::<tidings::registry::Instances<'_>>(); }
fn c954() { of(&<tidings::registry::Service>::kept(any::<&tidings::registry::Service>())).is::<Option<tidings::registry::KeepReason>>(); }
fn c955() { { fn takes<'r>(_: impl Iterator<Item = &'r tidings::registry::ServiceInstance>) {} takes(<tidings::registry::Service>::stale(any::<&tidings::registry::Service>())); } }
fn c956() { of(&<tidings::registry::Service>::is_usable(any::<&tidings::registry::Service>(), any::<&tidings::registry::ServiceInstance>())).is::<bool>(); }
fn c957() { of(&any::<&tidings::registry::ServiceInstance>().instance).is::<std::sync::Arc<tidings::Instance>>(); }
fn c958() { of(&any::<&tidings::registry::ServiceInstance>().member).is::<std::sync::Arc<tidings::Member>>(); }
fn c959() { of(&any::<&tidings::registry::ServiceInstance>().is_present).is::<bool>(); }
fn c960() { of(&<tidings::registry::ServiceInstance>::is_healthy(any::<&tidings::registry::ServiceInstance>())).is::<bool>(); }
fn c961() { of(&<tidings::registry::ServiceInstance>::is_last_known_good(any::<&tidings::registry::ServiceInstance>())).is::<bool>(); }
fn c962() { of(&<tidings::registry::ServiceInstance>::is_kept(any::<&tidings::registry::ServiceInstance>())).is::<bool>(); }
fn c963() { of(&<tidings::registry::ServiceInstance>::unhealthy_reason(any::<&tidings::registry::ServiceInstance>())).is::<Option<tidings::registry::UnhealthyReason>>(); }
fn c964() where tidings::registry::ServiceInstance: Send + Sync + Clone + std::fmt::Debug {  }
fn c965() { of(&<tidings::registry::ServiceWatch>::current(any::<&tidings::registry::ServiceWatch>())).is::<&std::sync::Arc<tidings::registry::Service>>(); }
async fn c966() { of(&send(<tidings::registry::ServiceWatch>::changed(any::<&mut tidings::registry::ServiceWatch>())).await).is::<Result<tidings::registry::Diff, tidings::registry::StopReason>>(); }
fn c967() where tidings::registry::ServiceWatch: Send + Sync + std::fmt::Debug {  }
fn c968() where tidings::registry::SettingError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
fn c969() where tidings::registry::StartError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::InstanceError> + From<tidings::registry::TargetError> + From<tidings::registry::SettingError> + From<tidings::registry::KeyringError> + From<tidings::registry::DriverStartError> {  }
fn c970() { of(&<tidings::registry::ViewReader>::lookup(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>(); }
fn c971() { of(&<tidings::registry::ViewReader>::last_known(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Result<std::sync::Arc<tidings::registry::Service>, tidings::registry::LookupError>>(); }
fn c972() { of(&<tidings::registry::ViewReader>::service(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Option<std::sync::Arc<tidings::registry::Service>>>(); }
fn c973() { of(&<tidings::registry::ViewReader>::services(any::<&tidings::registry::ViewReader>())).is::<Vec<std::sync::Arc<tidings::registry::Service>>>(); }
fn c974<R>(a2: impl FnOnce(&tidings::registry::Service) -> R) { of(&<tidings::registry::ViewReader>::read::<R>(any::<&tidings::registry::ViewReader>(), any::<&str>(), like(&a2))).is::<Result<R, tidings::registry::LookupError>>(); }
fn c975() { of(&<tidings::select::Call>::idempotent(any::<tidings::select::Call>())).is::<tidings::select::Call>(); }
fn c976() { of(&<tidings::select::Call>::within(any::<tidings::select::Call>(), any::<std::time::Duration>())).is::<tidings::select::Call>(); }
fn c977() { of(&<tidings::select::Call>::is_idempotent(any::<&tidings::select::Call>())).is::<bool>(); }
fn c978() { of(&<tidings::select::Call>::note_tried(any::<&mut tidings::select::Call>(), any::<u64>())).is::<()>(); }
fn c979<E>() { { use tidings::select::CallError as Closed; match any::<&tidings::select::CallError<E>>() { Closed::NoInstance { .. } | Closed::Rejected { .. } | Closed::Failed { .. } => {} } } }
fn c980<E>() { if let tidings::select::CallError::NoInstance(f0) = any::<&tidings::select::CallError<E>>() { of(f0).is::<tidings::select::PickError>(); } }
fn c981<E>() { if let tidings::select::CallError::Rejected(f0) = any::<&tidings::select::CallError<E>>() { of(f0).is::<E>(); } }
fn c982<E>() { if let tidings::select::CallError::Failed { tries, why, last } = any::<&tidings::select::CallError<E>>() { of(tries).is::<usize>(); of(why).is::<tidings::select::run::NoRetryReason>(); of(last).is::<Option<E>>(); } }
fn c983<E>(x: tidings::select::CallError<E>) -> impl Send where E: Send { x }
fn c984<E>(x: tidings::select::CallError<E>) -> impl Sync where E: Sync { x }
fn c985<E: Clone>(x: tidings::select::CallError<E>) -> impl Clone { x }
fn c986<E: PartialEq>(x: tidings::select::CallError<E>) -> impl PartialEq { x }
fn c987<E: Eq>(x: tidings::select::CallError<E>) -> impl Eq { x }
fn c988<E: std::fmt::Debug>(x: tidings::select::CallError<E>) -> impl std::fmt::Debug { x }
fn c989<E>(x: tidings::select::CallError<E>) -> impl std::error::Error where tidings::select::CallError<E>: std::fmt::Debug + std::fmt::Display { x }
fn c990<E>(x: tidings::select::CallError<E>) -> impl std::fmt::Display { x }
fn c991<E>(x: tidings::select::CallError<E>) -> impl From<tidings::select::PickError> { x }
fn c992() { of(&<tidings::select::Candidate>::offered(any::<&tidings::select::Candidate>())).is::<&tidings::registry::ServiceInstance>(); }
fn c993<E>() { { use tidings::select::Failure as Closed; match any::<&tidings::select::Failure<E>>() { Closed::Failed { .. } | Closed::TurnedAway { .. } | Closed::Refused { .. } | Closed::Rejected { .. } => {} } } }
fn c994<E>() { if let tidings::select::Failure::Failed(f0) = any::<&tidings::select::Failure<E>>() { of(f0).is::<E>(); } }
fn c995<E>() { if let tidings::select::Failure::TurnedAway(f0) = any::<&tidings::select::Failure<E>>() { of(f0).is::<E>(); } }
fn c996<E>() { if let tidings::select::Failure::Refused(f0) = any::<&tidings::select::Failure<E>>() { of(f0).is::<E>(); } }
fn c997<E>() { if let tidings::select::Failure::Rejected(f0) = any::<&tidings::select::Failure<E>>() { of(f0).is::<E>(); } }
fn c998<E>() { of(&<tidings::select::Failure<E>>::new(any::<tidings::select::Outcome>(), any::<E>())).is::<tidings::select::Failure<E>>(); }
fn c999<E: std::error::Error + 'static>() { of(&<tidings::select::Failure<E>>::of(any::<E>())).is::<tidings::select::Failure<E>>(); }
fn c1000<E>(x: tidings::select::Failure<E>) -> impl Send where E: Send { x }
fn c1001<E>(x: tidings::select::Failure<E>) -> impl Sync where E: Sync { x }
fn c1002<E: Clone>(x: tidings::select::Failure<E>) -> impl Clone { x }
fn c1003<E: PartialEq>(x: tidings::select::Failure<E>) -> impl PartialEq { x }
fn c1004<E: Eq>(x: tidings::select::Failure<E>) -> impl Eq { x }
fn c1005<E: std::fmt::Debug>(x: tidings::select::Failure<E>) -> impl std::fmt::Debug { x }
fn c1006<X: tidings::select::InstancePicker>() { of(&<X as tidings::select::InstancePicker>::pick_for(any::<&X>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c1007() { { struct Own<T>(T); impl<X> tidings::select::InstancePicker for Own<(X,)> { fn pick_for(self: &Self, _: &tidings::select::Call) -> Result<tidings::select::Pick, tidings::select::PickError> { any() } fn draw(self: &Self) -> u64 { any() } } } }
fn c1008() { of(&<tidings::select::InstanceRef>::of(any::<&tidings::registry::ServiceInstance>())).is::<tidings::select::InstanceRef>(); }
fn c1009() { of(&any::<&tidings::select::Locality>().instances).is::<Vec<tidings::registry::ServiceInstance>>(); }
fn c1010() { of(&<tidings::select::Outcome>::of_status(any::<u16>())).is::<tidings::select::Outcome>(); }
fn c1011() { of(&<tidings::select::Outcome>::of_error(any::<&(dyn std::error::Error + 'static)>())).is::<tidings::select::Outcome>(); }
fn c1012() { of(&<tidings::select::Pick>::offered(any::<&tidings::select::Pick>())).is::<&tidings::registry::ServiceInstance>(); }
fn c1013() { of(&<tidings::select::Pick>::finish_at(any::<tidings::select::Pick>(), any::<tidings::select::Outcome>(), any::<_>())).is::<()>(); }
fn c1014() where tidings::select::PickError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display + From<tidings::registry::LookupError>, tidings::select::run::NoRetryReason: From<tidings::select::PickError> {  }
fn c1015() { of(&<tidings::select::Picker>::pick_at(any::<&tidings::select::Picker>(), any::<&tidings::select::Call>(), any::<_>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c1016() { of(&<tidings::select::Selector>::mismatch(any::<&tidings::select::Selector>(), any::<&tidings::registry::ServiceInstance>())).is::<Option<tidings::select::Mismatch>>(); }
fn c1017() { of(&<tidings::select::Selector>::address(any::<&tidings::select::Selector>(), any::<&tidings::registry::ServiceInstance>())).is::<tidings::Endpoint>(); }
async fn c1018() { of(&send(<tidings::select::ServiceClient>::wait_ready(any::<&tidings::select::ServiceClient>(), any::<std::time::Duration>())).await).is::<Result<(), tidings::select::PickError>>(); }
fn c1019<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::new(any::<P>())).is::<tidings::select::ServiceClient<P>>(); }
fn c1020<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::with_failover(any::<tidings::select::ServiceClient<P>>(), any::<tidings::select::failover::Failover>())).is::<Result<tidings::select::ServiceClient<P>, tidings::select::failover::FailoverError>>(); }
fn c1021<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::with_budget(any::<tidings::select::ServiceClient<P>>(), any::<tidings::select::failover::Budget>())).is::<tidings::select::ServiceClient<P>>(); }
fn c1022<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::pick(any::<&tidings::select::ServiceClient<P>>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c1023<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::pick_for(any::<&tidings::select::ServiceClient<P>>(), any::<&tidings::select::Call>())).is::<Result<tidings::select::Pick, tidings::select::PickError>>(); }
fn c1024<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::picker(any::<&tidings::select::ServiceClient<P>>())).is::<&P>(); }
fn c1025<P: tidings::select::InstancePicker>() { of(&<tidings::select::ServiceClient<P>>::budget(any::<&tidings::select::ServiceClient<P>>())).is::<&tidings::select::failover::Budget>(); }
async fn c1026<P: tidings::select::InstancePicker, T, E>(a2: impl AsyncFn(std::sync::Arc<tidings::select::Candidate>) -> Result<T, tidings::select::Failure<E>>) { of(&<tidings::select::ServiceClient<P>>::call::<T, E>(any::<&tidings::select::ServiceClient<P>>(), any::<tidings::select::Call>(), like(&a2)).await).is::<Result<T, tidings::select::CallError<E>>>(); }
fn c1027<P>(x: tidings::select::ServiceClient<P>) -> impl Send where P: Sync + Send { x }
fn c1028<P>(x: tidings::select::ServiceClient<P>) -> impl Sync where P: Sync + Send { x }
fn c1029<P: std::fmt::Debug>(x: tidings::select::ServiceClient<P>) -> impl std::fmt::Debug { x }
fn c1030<P>(x: tidings::select::ServiceClient<P>) -> impl Clone { x }
fn c1031() { of(&<tidings::select::Subset>::keep(any::<&tidings::select::Subset>(), any::<&mut Vec<tidings::registry::ServiceInstance>>())).is::<()>(); }
fn c1032() { of(&<tidings::select::failover::Failover>::begin(any::<&tidings::select::failover::Failover>(), any::<tidings::select::Call>(), any::<&tidings::select::failover::Budget>(), any::<_>())).is::<tidings::select::failover::Tries>(); }
fn c1033() { of(&<tidings::select::failover::Tries>::next(any::<&mut tidings::select::failover::Tries>(), any::<tidings::select::Outcome>(), any::<&tidings::select::failover::Budget>(), any::<_>(), any::<u64>())).is::<tidings::select::failover::RetryDecision>(); }
fn c1034<P: tidings::select::InstancePicker>() { of(&<tidings::select::grpc::Channel<P>>::new(any::<tidings::select::ServiceClient<P>>())).is::<tidings::select::grpc::Channel<P>>(); }
fn c1035<P: tidings::select::InstancePicker>() { of(&<tidings::select::grpc::Channel<P>>::tls(any::<tidings::select::ServiceClient<P>>(), any::<rustls::pki_types::ServerName<'static>>(), any::<rustls::ClientConfig>())).is::<tidings::select::grpc::Channel<P>>(); }
fn c1036<P: tidings::select::InstancePicker>() { of(&<tidings::select::grpc::Channel<P>>::service(any::<&tidings::select::grpc::Channel<P>>())).is::<&tidings::select::ServiceClient<P>>(); }
fn c1037<P: tidings::select::InstancePicker>() { of(&<tidings::select::http::HttpClient<P>>::new(any::<tidings::select::ServiceClient<P>>())).is::<tidings::select::http::HttpClient<P>>(); }
fn c1038<P: tidings::select::InstancePicker>() { of(&<tidings::select::http::HttpClient<P>>::tls(any::<tidings::select::ServiceClient<P>>(), any::<rustls::pki_types::ServerName<'static>>(), any::<rustls::ClientConfig>())).is::<tidings::select::http::HttpClient<P>>(); }
fn c1039<P: tidings::select::InstancePicker>() { of(&<tidings::select::http::HttpClient<P>>::service(any::<&tidings::select::http::HttpClient<P>>())).is::<&tidings::select::ServiceClient<P>>(); }
fn c1040<P: tidings::select::InstancePicker + Send + Sync + 'static, B>() where B: http_body::Body<Data = bytes::Bytes, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static { { fn takes<'r, P: tidings::select::InstancePicker + Send + Sync + 'static, B>(_: impl Future<Output = Result<tidings::select::http::ServiceResponse, tidings::select::CallError<hyper_util::client::legacy::Error>>> + Send) where B: http_body::Body<Data = bytes::Bytes, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static {} takes::<P, B>(<tidings::select::http::HttpClient<P>>::request::<B>(any::<&tidings::select::http::HttpClient<P>>(), any::<http::Request<B>>())); } }
fn c1041<P>(x: tidings::select::http::HttpClient<P>) -> impl Send where P: Sync + Send { x }
fn c1042<P>(x: tidings::select::http::HttpClient<P>) -> impl Sync where P: Sync + Send { x }
fn c1043<P: std::fmt::Debug>(x: tidings::select::http::HttpClient<P>) -> impl std::fmt::Debug { x }
fn c1044<P>(x: tidings::select::http::HttpClient<P>) -> impl Clone { x }
fn c1045<P, B>(x: tidings::select::http::HttpClient<P>) -> impl tower::Service<http::Request<B>, Response = http::Response<tidings::select::GuardedBody<hyper::body::Incoming, tidings::select::InFlight>>, Error = tidings::select::CallError<hyper_util::client::legacy::Error>, Future = std::pin::Pin<Box<dyn Future<Output = Result<http::Response<tidings::select::GuardedBody<hyper::body::Incoming, tidings::select::InFlight>>, <tidings::select::http::HttpClient<P> as tower::Service<http::Request<B>>>::Error>> + Send>>> where P: tidings::select::InstancePicker + Send + Sync + 'static, B: http_body::Body<Data = bytes::Bytes, Error: Into<Box<dyn std::error::Error + Send + Sync>>> + Send + 'static { x }
fn c1046() where tidings::select::layers::Discovered: Send + std::fmt::Debug + futures_core::Stream<Item = Result<tower::discover::Change<tidings::select::InstanceRef, tidings::registry::ServiceInstance>, tidings::registry::StopReason>> {  }
fn c1047<K: AsRef<[u8]> + Clone + Ord>(a3: impl IntoIterator<Item = K>) { of(&<tidings::select::shard::KeyWatch<K>>::of(any::<&tidings::Registry>(), any::<&str>(), any::<tidings::select::Selector>(), like(&a3))).is::<tidings::select::shard::KeyWatch<K>>(); }
async fn c1048<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::KeyWatch<K>>::next(any::<&mut tidings::select::shard::KeyWatch<K>>()).await).is::<Option<tidings::select::shard::KeyChanges<K>>>(); }
fn c1049<K: AsRef<[u8]> + Clone + Ord>() { of(&<tidings::select::shard::KeyWatch<K>>::held(any::<&tidings::select::shard::KeyWatch<K>>())).is::<&std::collections::BTreeSet<K>>(); }
fn c1050<K>(x: tidings::select::shard::KeyWatch<K>) -> impl Send where K: Send { x }
fn c1051<K>(x: tidings::select::shard::KeyWatch<K>) -> impl Sync where K: Sync { x }
fn c1052<K: std::fmt::Debug>(x: tidings::select::shard::KeyWatch<K>) -> impl std::fmt::Debug { x }
fn c1053() { of(&tidings::select::zone_of(any::<&tidings::registry::ServiceInstance>())).is::<&str>(); }
fn c1054() { of(&<tidings::Registration>::set_check(any::<&tidings::Registration>(), any::<tidings::registry::HealthCheck>())).is::<Result<(), tidings::registry::HealthCheckError>>(); }
fn c1055() { of(&<tidings::registry::HealthCheck>::EVERY_DEFAULT).is::<std::time::Duration>(); }
fn c1056() { of(&<tidings::registry::HealthCheck>::TIMEOUT_DEFAULT).is::<std::time::Duration>(); }
fn c1057() { of(&<tidings::registry::HealthCheck>::SPAN_MIN).is::<std::time::Duration>(); }
fn c1058() { of(&<tidings::registry::HealthCheck>::every(any::<tidings::registry::HealthCheck>(), any::<std::time::Duration>())).is::<tidings::registry::HealthCheck>(); }
fn c1059() { of(&<tidings::registry::HealthCheck>::timeout(any::<tidings::registry::HealthCheck>(), any::<std::time::Duration>())).is::<tidings::registry::HealthCheck>(); }
fn c1060<F, E>(a0: impl Fn() -> F + Send + Sync + 'static) where F: Future<Output = Result<(), E>> + Send + 'static, E: std::fmt::Display { of(&<tidings::registry::HealthCheck>::new::<F, E>(like(&a0))).is::<tidings::registry::HealthCheck>(); }
fn c1061() where tidings::registry::HealthCheck: Send + Sync + Clone + std::fmt::Debug {  }
fn c1062() where tidings::registry::KeyringError: Send + Sync + Clone + Copy + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug, tidings::registry::KeysError: From<tidings::registry::KeyringError>, tidings::registry::StartError: From<tidings::registry::KeyringError> {  }
fn c1063() where tidings::registry::LookupError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {  }
fn c1064() { of(&<tidings::registry::Service>::len(any::<&tidings::registry::Service>())).is::<usize>(); }
fn c1065() { of(&<tidings::registry::Service>::is_empty(any::<&tidings::registry::Service>())).is::<bool>(); }
fn c1066() { of(&<tidings::registry::Service>::healthy_len(any::<&tidings::registry::Service>())).is::<usize>(); }
fn c1067() { of(&<tidings::registry::Service>::namespace(any::<&tidings::registry::Service>())).is::<Option<&str>>(); }
fn c1068() { of(&<tidings::registry::Service>::group(any::<&tidings::registry::Service>())).is::<Option<&str>>(); }
fn c1069() where tidings::registry::StopReason: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug {  }
fn c1070() { of(&<tidings::registry::ViewReader>::peek(any::<&tidings::registry::ViewReader>(), any::<&str>())).is::<Option<std::sync::Arc<tidings::registry::Service>>>(); }
fn c1071() where tidings::select::PickError: Send + Sync + Clone + PartialEq + Eq + std::error::Error + std::fmt::Display + std::fmt::Debug + From<tidings::registry::LookupError>, tidings::select::run::NoRetryReason: From<tidings::select::PickError> {  }
fn c1072() { of(&<tidings::select::Selector>::region(any::<tidings::select::Selector>(), any::<&str>())).is::<tidings::select::Selector>(); }
fn c1073() { of(&<tidings::select::Selector>::failover(any::<tidings::select::Selector>())).is::<tidings::select::Selector>(); }
async fn c1074<P: tidings::select::InstancePicker, T, E>(a2: impl AsyncFnOnce(std::sync::Arc<tidings::select::Candidate>) -> Result<T, tidings::select::Failure<E>> + Clone) { of(&<tidings::select::ServiceClient<P>>::call_borrowing::<T, E>(any::<&tidings::select::ServiceClient<P>>(), any::<tidings::select::Call>(), like(&a2)).await).is::<Result<T, tidings::select::CallError<E>>>(); }
fn c1075() where tidings::ServiceWatch: Send + Sync + std::fmt::Debug {  }
