// Written by tests/releases/frozen_rust.rs. Do not edit.
use crate::type_checks::*;
use tidings_sim::Mode as _;
fn c1() { { use tidings_sim::Mode as Closed; match any::<&tidings_sim::Mode>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } } }
fn c2() { if let tidings_sim::Mode::Tidings(f0) = any::<&tidings_sim::Mode>() { of(f0).is::<_>(); } }
fn c3() { if let tidings_sim::Mode::Foca(f0, f1) = any::<&tidings_sim::Mode>() { of(f0).is::<tidings_sim::foca_node::FocaSettings>(); of(f1).is::<usize>(); } }
fn c4() where tidings_sim::Mode: Send + Sync + Clone + std::fmt::Debug {  }
fn c5() { of(&<tidings_sim::World>::release(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>(); }
fn c6() { of(&<tidings_sim::World>::take_address(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>(); }
fn c7() { of(&<tidings_sim::World>::split(any::<&mut tidings_sim::World>(), any::<&[Vec<tidings_sim::HostIndex>]>())).is::<()>(); }
fn c8() { of(&<tidings_sim::World>::mend(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>(); }
fn c9() { of(&<tidings_sim::World>::unite(any::<&mut tidings_sim::World>())).is::<()>(); }
fn c10() { of(&<tidings_sim::World>::is_free(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<bool>(); }
fn c11() { of(&<tidings_sim::World>::is_anomalous(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<bool>(); }
fn c12() { of(&<tidings_sim::World>::unheard_at(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<_>>(); }
fn c13() { of(&<tidings_sim::World>::call_for_canary(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Result<(), _>>(); }
fn c14() { of(&<tidings_sim::World>::drains(any::<&tidings_sim::World>())).is::<&[tidings_sim::world::Drain]>(); }
fn c15() { of(&<tidings_sim::World>::told_at(any::<&tidings_sim::World>())).is::<_>(); }
fn c16() { of(&<tidings_sim::World>::watch(any::<&tidings_sim::World>())).is::<&tidings_sim::watch::Watch>(); }
fn c17() { <tidings_sim::World>::anomalous(any::<&tidings_sim::World>()); }
fn c18() { <tidings_sim::World>::holds(any::<&tidings_sim::World>()); }
fn c19() { of(&<tidings_sim::World>::watch_mut(any::<&mut tidings_sim::World>())).is::<&mut tidings_sim::watch::Watch>(); }
fn c20() { of(&<tidings_sim::World>::shadow(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<&tidings_sim::shadow::Shadow>>(); }
fn c21() { of(&<tidings_sim::World>::registered_records(any::<&tidings_sim::World>())).is::<std::collections::BTreeSet<(_, _)>>(); }
fn c22() { of(&<tidings_sim::World>::traffic_of(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<tidings_sim::world::Traffic>(); }
fn c23() { of(&<tidings_sim::World>::traffic(any::<&tidings_sim::World>())).is::<tidings_sim::world::Traffic>(); }
fn c24() { of(&<tidings_sim::World>::fates(any::<&tidings_sim::World>())).is::<tidings_sim::world::Fates>(); }
fn c25() { of(&any::<&tidings_sim::WorldConfig>().mode).is::<tidings_sim::Mode>(); }
use tidings_sim::check::Highest as _;
fn c27() { of(any::<&tidings_sim::check::Highest>()).is::<std::collections::BTreeMap<(_, _), _>>(); }
use tidings_sim::check::Ledger as _;
fn c29() { of(any::<&tidings_sim::check::Ledger>()).is::<std::collections::BTreeMap<(_, _), std::collections::BTreeSet<_>>>(); }
use tidings_sim::check::Listed as _;
fn c31() { of(any::<&tidings_sim::check::Listed>()).is::<(_, _, _)>(); }
use tidings_sim::check::PROMISES as _;
fn c33() { of(&tidings_sim::check::PROMISES).is::<&[tidings_sim::check::Promise]>(); }
use tidings_sim::check::Promise as _;
fn c35() { of(&any::<&tidings_sim::check::Promise>().name).is::<&'static str>(); }
fn c36() { of(&any::<&tidings_sim::check::Promise>().check).is::<fn(&tidings_sim::World) -> Result<(), String>>(); }
fn c37() where tidings_sim::check::Promise: Send + Sync + Clone + Copy + std::fmt::Debug {  }
use tidings_sim::check::Withdrawn as _;
fn c39() { of(any::<&tidings_sim::check::Withdrawn>()).is::<std::collections::BTreeMap<(_, _), _>>(); }
use tidings_sim::check::all_were_told_the_same as _;
fn c41() { of(&tidings_sim::check::all_were_told_the_same(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::nobody_stopped as _;
fn c43() { of(&tidings_sim::check::nobody_stopped(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
fn c44() { of(&tidings_sim::check::nothing_withdrawn_returns(any::<&tidings_sim::check::Withdrawn>(), any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
fn c45() { of(&tidings_sim::check::one_start_per_owner(any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::check::only_what_was_made as _;
fn c47() { of(&tidings_sim::check::only_what_was_made(any::<&tidings_sim::check::Ledger>(), any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::check::the_dead_are_gone as _;
fn c49() { of(&tidings_sim::check::the_dead_are_gone(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::the_living_are_seen as _;
fn c51() { of(&tidings_sim::check::the_living_are_seen(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
fn c52() { of(&tidings_sim::check::versions_never_fall(any::<&mut tidings_sim::check::Highest>(), any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::compare::Comparison as _;
fn c54() { let tidings_sim::compare::Comparison { rows: _ } = any::<&tidings_sim::compare::Comparison>(); }
fn c55() { of(&any::<&tidings_sim::compare::Comparison>().rows).is::<Vec<tidings_sim::compare::Row>>(); }
fn c56() { of(&<tidings_sim::compare::Comparison>::new(any::<&[tidings_sim::report::Found]>(), any::<&[tidings_sim::report::Found]>())).is::<Result<tidings_sim::compare::Comparison, String>>(); }
fn c57() { of(&<tidings_sim::compare::Comparison>::is_alike(any::<&tidings_sim::compare::Comparison>())).is::<bool>(); }
fn c58() where tidings_sim::compare::Comparison: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {  }
use tidings_sim::compare::Row as _;
fn c60() { let tidings_sim::compare::Row { experiment: _, figure: _, members: _, real_ms: _, simulated_ms: _ } = any::<&tidings_sim::compare::Row>(); }
fn c61() { of(&any::<&tidings_sim::compare::Row>().experiment).is::<&'static str>(); }
fn c62() { of(&any::<&tidings_sim::compare::Row>().figure).is::<&'static str>(); }
fn c63() { of(&any::<&tidings_sim::compare::Row>().members).is::<usize>(); }
fn c64() { of(&any::<&tidings_sim::compare::Row>().real_ms).is::<f64>(); }
fn c65() { of(&any::<&tidings_sim::compare::Row>().simulated_ms).is::<f64>(); }
fn c66() { of(&<tidings_sim::compare::Row>::ratio(any::<&tidings_sim::compare::Row>())).is::<f64>(); }
fn c67() { of(&<tidings_sim::compare::Row>::is_alike(any::<&tidings_sim::compare::Row>())).is::<bool>(); }
fn c68() where tidings_sim::compare::Row: Send + Sync + Clone + PartialEq + std::fmt::Debug {  }
fn c69() { of(&any::<&tidings_sim::experiment::Experiment>().run).is::<fn(&mut tidings_sim::World, usize) -> Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c70() { of(&any::<&tidings_sim::experiment::Experiment>().targets).is::<&'static [tidings_sim::experiment::Target]>(); }
use tidings_sim::experiment::Figure as _;
fn c72() { let tidings_sim::experiment::Figure { name: _, value: _ } = any::<&tidings_sim::experiment::Figure>(); }
fn c73() { of(&any::<&tidings_sim::experiment::Figure>().name).is::<&'static str>(); }
fn c74() { of(&any::<&tidings_sim::experiment::Figure>().value).is::<f64>(); }
fn c75() where tidings_sim::experiment::Figure: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {  }
use tidings_sim::experiment::Setting as _;
fn c77() { let tidings_sim::experiment::Setting { nodes: _, network: _ } = any::<&tidings_sim::experiment::Setting>(); }
fn c78() { of(&any::<&tidings_sim::experiment::Setting>().nodes).is::<Option<usize>>(); }
fn c79() { of(&any::<&tidings_sim::experiment::Setting>().network).is::<Option<tidings_sim::link::Preset>>(); }
fn c80() { of(&<tidings_sim::experiment::Setting>::world(any::<&tidings_sim::experiment::Setting>(), any::<u64>())).is::<tidings_sim::World>(); }
fn c81() where tidings_sim::experiment::Setting: Send + Sync + Clone + Copy + Default + std::fmt::Debug + std::fmt::Display {  }
use tidings_sim::experiment::Target as _;
fn c83() { let tidings_sim::experiment::Target { figure: _, quantile: _, at_most: _ } = any::<&tidings_sim::experiment::Target>(); }
fn c84() { of(&any::<&tidings_sim::experiment::Target>().figure).is::<&'static str>(); }
fn c85() { of(&any::<&tidings_sim::experiment::Target>().quantile).is::<f64>(); }
fn c86() { of(&any::<&tidings_sim::experiment::Target>().at_most).is::<f64>(); }
fn c87() where tidings_sim::experiment::Target: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {  }
fn c88() { of(&tidings_sim::experiment::change(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c89() { of(&tidings_sim::experiment::converge(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c90() { of(&tidings_sim::experiment::crash(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c91() { of(&tidings_sim::experiment::idle(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c92() { of(&tidings_sim::experiment::join(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c93() { of(&tidings_sim::experiment::late_joiner(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c94() { of(&tidings_sim::experiment::leave(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::promise as _;
fn c96() { of(&tidings_sim::experiment::promise(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c97() { of(&tidings_sim::experiment::restart(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c98() { of(&tidings_sim::experiment::split(any::<&mut tidings_sim::World>(), any::<usize>(), any::<&[std::time::Duration]>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::trouble as _;
fn c100() { of(&tidings_sim::experiment::trouble(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::fault::Fault as _;
fn c102() { if let tidings_sim::fault::Fault::Crash(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c103() { if let tidings_sim::fault::Fault::Restart(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::fault::RestartWith>(); } }
fn c104() { if let tidings_sim::fault::Fault::Leave(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c105() { if let tidings_sim::fault::Fault::Drain(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c106() { if let tidings_sim::fault::Fault::Split(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<Vec<tidings_sim::HostIndex>>>(); } }
fn c107() { if let tidings_sim::fault::Fault::Cut(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c108() { if let tidings_sim::fault::Fault::Loss(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<tidings_sim::units::Share>(); } }
fn c109() { if let tidings_sim::fault::Fault::LossAt(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::units::Share>(); } }
fn c110() { if let tidings_sim::fault::Fault::Freeze(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c111() { if let tidings_sim::fault::Fault::Block(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c112() { if let tidings_sim::fault::Fault::Isolate(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c113() { if let tidings_sim::fault::Fault::Slow(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::units::Span>(); } }
fn c114() { if let tidings_sim::fault::Fault::ClockRate(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<f64>(); } }
fn c115() { if let tidings_sim::fault::Fault::ClockStep(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<i64>(); } }
fn c116() { if let tidings_sim::fault::Fault::DiskFull(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); } }
fn c117() { of(&<tidings_sim::fault::Fault>::name(any::<&tidings_sim::fault::Fault>())).is::<&'static str>(); }
fn c118() { of(&<tidings_sim::fault::Fault>::begin(any::<&tidings_sim::fault::Fault>(), any::<&mut tidings_sim::World>())).is::<Result<tidings_sim::fault::Lasting, tidings_sim::fault::FaultError>>(); }
fn c119() where tidings_sim::fault::Fault: Send + Sync + Clone + PartialEq + std::fmt::Debug {  }
use tidings_sim::fault::Lasting as _;
fn c121() { of(&<tidings_sim::fault::Lasting>::end(any::<&tidings_sim::fault::Lasting>(), any::<&mut tidings_sim::World>())).is::<()>(); }
fn c122() { of(&<tidings_sim::fault::Lasting>::had_effect(any::<&tidings_sim::fault::Lasting>(), any::<&tidings_sim::World>())).is::<Result<(), tidings_sim::fault::FaultError>>(); }
fn c123() where tidings_sim::fault::Lasting: Send + Sync + Clone + std::fmt::Debug {  }
fn c124() { of(&<tidings_sim::foca_node::FocaNode>::probes(any::<&tidings_sim::foca_node::FocaNode>())).is::<tidings_sim::foca_node::Probes>(); }
use tidings_sim::foca_node::Probes as _;
fn c126() { let tidings_sim::foca_node::Probes { judged: _, failed: _ } = any::<&tidings_sim::foca_node::Probes>(); }
fn c127() { of(&any::<&tidings_sim::foca_node::Probes>().judged).is::<u64>(); }
fn c128() { of(&any::<&tidings_sim::foca_node::Probes>().failed).is::<u64>(); }
fn c129() where tidings_sim::foca_node::Probes: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {  }
use tidings_sim::fuzz::Kind as _;
fn c131() { if let tidings_sim::fuzz::Kind::Crash = any::<&tidings_sim::fuzz::Kind>() { } }
fn c132() { if let tidings_sim::fuzz::Kind::Death = any::<&tidings_sim::fuzz::Kind>() { } }
fn c133() { if let tidings_sim::fuzz::Kind::Leave = any::<&tidings_sim::fuzz::Kind>() { } }
fn c134() { if let tidings_sim::fuzz::Kind::Join = any::<&tidings_sim::fuzz::Kind>() { } }
fn c135() { if let tidings_sim::fuzz::Kind::Split = any::<&tidings_sim::fuzz::Kind>() { } }
fn c136() { if let tidings_sim::fuzz::Kind::Cut = any::<&tidings_sim::fuzz::Kind>() { } }
fn c137() { if let tidings_sim::fuzz::Kind::Loss = any::<&tidings_sim::fuzz::Kind>() { } }
fn c138() { if let tidings_sim::fuzz::Kind::LossAt = any::<&tidings_sim::fuzz::Kind>() { } }
fn c139() { if let tidings_sim::fuzz::Kind::Freeze = any::<&tidings_sim::fuzz::Kind>() { } }
fn c140() { if let tidings_sim::fuzz::Kind::Block = any::<&tidings_sim::fuzz::Kind>() { } }
fn c141() { if let tidings_sim::fuzz::Kind::Isolate = any::<&tidings_sim::fuzz::Kind>() { } }
fn c142() { if let tidings_sim::fuzz::Kind::Slow = any::<&tidings_sim::fuzz::Kind>() { } }
fn c143() { if let tidings_sim::fuzz::Kind::Clock = any::<&tidings_sim::fuzz::Kind>() { } }
fn c144() { if let tidings_sim::fuzz::Kind::Disk = any::<&tidings_sim::fuzz::Kind>() { } }
fn c145() { if let tidings_sim::fuzz::Kind::Churn = any::<&tidings_sim::fuzz::Kind>() { } }
fn c146() { if let tidings_sim::fuzz::Kind::Records = any::<&tidings_sim::fuzz::Kind>() { } }
fn c147() { of(&<tidings_sim::fuzz::Kind>::name(any::<tidings_sim::fuzz::Kind>())).is::<String>(); }
fn c148() where tidings_sim::fuzz::Kind: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug {  }
fn c149() { of(&tidings_sim::fuzz::draw(any::<u64>(), any::<&[tidings_sim::fuzz::Kind]>())).is::<tidings_sim::scenario::Scenario>(); }
fn c150() { of(&tidings_sim::fuzz::file(any::<&tidings_sim::scenario::Scenario>(), any::<&tidings_sim::run::Outcome>(), any::<&str>())).is::<String>(); }
fn c151() { of(&tidings_sim::fuzz::shrink(any::<&tidings_sim::scenario::Scenario>(), any::<u64>())).is::<(tidings_sim::scenario::Scenario, tidings_sim::run::Outcome)>(); }
use tidings_sim::hosts::Hosts as _;
fn c153() { of(&<tidings_sim::hosts::Hosts>::of(any::<&[tidings_sim::HostIndex]>())).is::<tidings_sim::hosts::Hosts>(); }
fn c154(a4: &mut impl rand::Rng) { of(&<tidings_sim::hosts::Hosts>::choose(any::<&tidings_sim::hosts::Hosts>(), any::<&tidings_sim::World>(), any::<usize>(), any::<&std::collections::BTreeMap<String, Vec<tidings_sim::HostIndex>>>(), like(&a4))).is::<Result<Vec<tidings_sim::HostIndex>, tidings_sim::hosts::HostsError>>(); }
fn c155() where tidings_sim::hosts::Hosts: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize + TryFrom<String, Error = tidings_sim::hosts::HostsError> + std::fmt::Display, String: From<tidings_sim::hosts::Hosts> {  }
fn c156<'de>(x: tidings_sim::hosts::Hosts) -> impl serde::Deserialize<'de> { x }
use tidings_sim::hosts::HostsError as _;
fn c158() { { use tidings_sim::hosts::HostsError as Closed; match any::<&tidings_sim::hosts::HostsError>() { Closed::Unreadable { .. } | Closed::NoSuchHost { .. } | Closed::NoSuchGroup { .. } | Closed::TooFew { .. } => {} } } }
fn c159() { if let tidings_sim::hosts::HostsError::Unreadable(f0) = any::<&tidings_sim::hosts::HostsError>() { of(f0).is::<String>(); } }
fn c160() { if let tidings_sim::hosts::HostsError::NoSuchHost { host, count } = any::<&tidings_sim::hosts::HostsError>() { of(host).is::<tidings_sim::HostIndex>(); of(count).is::<usize>(); } }
fn c161() { if let tidings_sim::hosts::HostsError::NoSuchGroup(f0) = any::<&tidings_sim::hosts::HostsError>() { of(f0).is::<String>(); } }
fn c162() { if let tidings_sim::hosts::HostsError::TooFew { wanted, count } = any::<&tidings_sim::hosts::HostsError>() { of(wanted).is::<usize>(); of(count).is::<usize>(); } }
fn c163() where tidings_sim::hosts::HostsError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {  }
use tidings_sim::link::Fate as _;
fn c165() { { use tidings_sim::link::Fate as Closed; match any::<&tidings_sim::link::Fate>() { Closed::Arrives { .. } | Closed::Twice { .. } | Closed::Lost { .. } | Closed::Cut { .. } | Closed::Overflow { .. } | Closed::TooLarge { .. } => {} } } }
fn c166() { if let tidings_sim::link::Fate::Arrives(f0) = any::<&tidings_sim::link::Fate>() { of(f0).is::<std::time::Duration>(); } }
fn c167() { if let tidings_sim::link::Fate::Twice(f0, f1) = any::<&tidings_sim::link::Fate>() { of(f0).is::<std::time::Duration>(); of(f1).is::<std::time::Duration>(); } }
fn c168() { if let tidings_sim::link::Fate::Lost = any::<&tidings_sim::link::Fate>() { } }
fn c169() { if let tidings_sim::link::Fate::Cut = any::<&tidings_sim::link::Fate>() { } }
fn c170() { if let tidings_sim::link::Fate::Overflow = any::<&tidings_sim::link::Fate>() { } }
fn c171() { if let tidings_sim::link::Fate::TooLarge = any::<&tidings_sim::link::Fate>() { } }
fn c172() where tidings_sim::link::Fate: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
use tidings_sim::link::Link as _;
fn c174() { of(&<tidings_sim::link::Link>::new(any::<&tidings_sim::link::Network>())).is::<Result<tidings_sim::link::Link, String>>(); }
fn c175() { of(&<tidings_sim::link::Link>::zone(any::<&tidings_sim::link::Link>(), any::<usize>())).is::<&str>(); }
fn c176() { of(&<tidings_sim::link::Link>::set_loss(any::<&mut tidings_sim::link::Link>(), any::<f64>())).is::<()>(); }
fn c177() { of(&<tidings_sim::link::Link>::set_loss_at(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<f64>())).is::<()>(); }
fn c178() { of(&<tidings_sim::link::Link>::set_isolated(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<bool>())).is::<()>(); }
fn c179() { of(&<tidings_sim::link::Link>::split(any::<&mut tidings_sim::link::Link>(), any::<&[Vec<usize>]>())).is::<()>(); }
fn c180() { of(&<tidings_sim::link::Link>::unite(any::<&mut tidings_sim::link::Link>())).is::<()>(); }
fn c181() { of(&<tidings_sim::link::Link>::cut(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<usize>())).is::<()>(); }
fn c182() { of(&<tidings_sim::link::Link>::mend(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<usize>())).is::<()>(); }
fn c183() { of(&<tidings_sim::link::Link>::heal(any::<&mut tidings_sim::link::Link>())).is::<()>(); }
fn c184() { of(&<tidings_sim::link::Link>::calm(any::<&mut tidings_sim::link::Link>())).is::<()>(); }
fn c185() { of(&<tidings_sim::link::Link>::is_open(any::<&tidings_sim::link::Link>(), any::<usize>(), any::<usize>())).is::<bool>(); }
fn c186(a2: impl IntoIterator<Item = (usize, usize)>) { of(&<tidings_sim::link::Link>::set_pairs(any::<&mut tidings_sim::link::Link>(), any::<tidings_sim::LinkConfig>(), like(&a2))).is::<Result<(), String>>(); }
fn c187(a5: &mut impl rand::Rng) { of(&<tidings_sim::link::Link>::fate(any::<&mut tidings_sim::link::Link>(), any::<_>(), any::<usize>(), any::<usize>(), any::<usize>(), like(&a5))).is::<tidings_sim::link::Fate>(); }
fn c188(a4: &mut impl rand::Rng) { of(&<tidings_sim::link::Link>::stream_delay(any::<&tidings_sim::link::Link>(), any::<usize>(), any::<usize>(), any::<usize>(), like(&a4))).is::<std::time::Duration>(); }
fn c189() where tidings_sim::link::Link: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::marks as _;
use tidings_sim::marks::Marks as _;
fn c192() { of(&<tidings_sim::marks::Marks>::avoided_after(any::<&tidings_sim::marks::Marks>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>(), any::<(_, _)>())).is::<Option<std::time::Duration>>(); }
fn c193() { of(&<tidings_sim::marks::Marks>::avoided_by_others(any::<&tidings_sim::marks::Marks>(), any::<&std::collections::BTreeSet<(tidings_sim::HostIndex, tidings_sim::HostIndex)>>(), any::<(_, _)>())).is::<usize>(); }
fn c194() { of(&<tidings_sim::marks::Marks>::changes_per_minute_max(any::<&tidings_sim::marks::Marks>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>())).is::<usize>(); }
fn c195() { of(&<tidings_sim::marks::Marks>::two_minds_max(any::<&tidings_sim::marks::Marks>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<_>())).is::<std::time::Duration>(); }
fn c196() { of(&<tidings_sim::marks::Marks>::share_out(any::<&tidings_sim::marks::Marks>(), any::<tidings_sim::watch::Start>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<_>(), any::<_>())).is::<f64>(); }
fn c197() { of(&<tidings_sim::marks::Marks>::out_and_back(any::<&tidings_sim::marks::Marks>(), any::<tidings_sim::watch::Start>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<(_, _)>(), any::<_>())).is::<(std::time::Duration, std::time::Duration)>(); }
fn c198() { of(&<tidings_sim::marks::Marks>::told_in(any::<&tidings_sim::marks::Marks>())).is::<Vec<usize>>(); }
fn c199() where tidings_sim::marks::Marks: Send + Sync + Default + std::fmt::Debug {  }
use tidings_sim::oracle::Comparison as _;
fn c201() { of(&any::<&tidings_sim::oracle::Comparison>().what).is::<String>(); }
fn c202() { of(&any::<&tidings_sim::oracle::Comparison>().expected).is::<f64>(); }
fn c203() { of(&any::<&tidings_sim::oracle::Comparison>().measured).is::<f64>(); }
fn c204() { of(&any::<&tidings_sim::oracle::Comparison>().tolerance).is::<f64>(); }
fn c205() { of(&<tidings_sim::oracle::Comparison>::holds(any::<&tidings_sim::oracle::Comparison>())).is::<bool>(); }
fn c206() where tidings_sim::oracle::Comparison: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {  }
use tidings_sim::oracle::Interval as _;
fn c208() { let tidings_sim::oracle::Interval { runs: _, wrong: _, wrong_at_healthy: _, datagrams: _, simulated_s: _ } = any::<&tidings_sim::oracle::Interval>(); }
fn c209() { of(&any::<&tidings_sim::oracle::Interval>().runs).is::<u64>(); }
fn c210() { of(&any::<&tidings_sim::oracle::Interval>().wrong).is::<u64>(); }
fn c211() { of(&any::<&tidings_sim::oracle::Interval>().wrong_at_healthy).is::<u64>(); }
fn c212() { of(&any::<&tidings_sim::oracle::Interval>().datagrams).is::<u64>(); }
fn c213() { of(&any::<&tidings_sim::oracle::Interval>().simulated_s).is::<f64>(); }
fn c214() where tidings_sim::oracle::Interval: Send + Sync + Clone + Copy + Default + std::fmt::Debug {  }
fn c215() { of(&tidings_sim::oracle::false_detection(any::<u64>())).is::<Vec<tidings_sim::oracle::Comparison>>(); }
fn c216() { of(&tidings_sim::oracle::first_detection(any::<u64>())).is::<Vec<tidings_sim::oracle::Comparison>>(); }
fn c217() { of(&tidings_sim::oracle::lifeguard_interval(any::<&tidings_sim::Mode>(), any::<tidings_sim::oracle::Anomaly>(), any::<u64>())).is::<tidings_sim::oracle::Interval>(); }
fn c218() { of(&tidings_sim::oracle::lifeguard_threshold(any::<u64>())).is::<Vec<tidings_sim::oracle::Comparison>>(); }
fn c219() { of(&tidings_sim::oracle::message_load()).is::<Vec<tidings_sim::oracle::Comparison>>(); }
use tidings_sim::page as _;
use tidings_sim::page::MeanResult as _;
fn c222() where tidings_sim::page::MeanResult: Send + Sync + Clone + Copy + std::fmt::Debug {  }
fn c223<'de>(x: tidings_sim::page::MeanResult) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::ResultFile as _;
fn c225() { { use tidings_sim::page::ResultFile as Closed; match any::<&tidings_sim::page::ResultFile>() { Closed::Run { .. } | Closed::Sweep { .. } | Closed::Tune { .. } => {} } } }
fn c226() { if let tidings_sim::page::ResultFile::Run(f0) = any::<&tidings_sim::page::ResultFile>() { of(f0).is::<tidings_sim::page::RunResult>(); } }
fn c227() { if let tidings_sim::page::ResultFile::Sweep(f0) = any::<&tidings_sim::page::ResultFile>() { of(f0).is::<Vec<tidings_sim::page::SweepRow>>(); } }
fn c228() { if let tidings_sim::page::ResultFile::Tune(f0) = any::<&tidings_sim::page::ResultFile>() { of(f0).is::<tidings_sim::tune::TuneFile>(); } }
fn c229() where tidings_sim::page::ResultFile: Send + Sync + std::fmt::Debug {  }
fn c230<'de>(x: tidings_sim::page::ResultFile) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::RunResult as _;
fn c232() where tidings_sim::page::RunResult: Send + Sync + std::fmt::Debug {  }
fn c233<'de>(x: tidings_sim::page::RunResult) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::SweepRow as _;
fn c235() where tidings_sim::page::SweepRow: Send + Sync + std::fmt::Debug {  }
fn c236<'de>(x: tidings_sim::page::SweepRow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::page as _;
fn c238() { of(&tidings_sim::page::page(any::<&[(String, tidings_sim::page::ResultFile)]>())).is::<String>(); }
fn c239<E>() { of(&<tidings_sim::queue::Queue<E>>::next_at(any::<&tidings_sim::queue::Queue<E>>())).is::<Option<_>>(); }
use tidings_sim::replay::End as _;
fn c241() { if let tidings_sim::replay::End::Recording(f0) = any::<&tidings_sim::replay::End>() { of(f0).is::<_>(); } }
fn c242() { if let tidings_sim::replay::End::BrokenOff = any::<&tidings_sim::replay::End>() { } }
fn c243() where tidings_sim::replay::End: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
fn c244() { of(&any::<&tidings_sim::replay::Replayed>().end).is::<tidings_sim::replay::End>(); }
use tidings_sim::report::Found as _;
fn c246() { let tidings_sim::report::Found { experiment: _, members: _, by: _, holds: _, figures: _ } = any::<&tidings_sim::report::Found>(); }
fn c247() { of(&any::<&tidings_sim::report::Found>().experiment).is::<String>(); }
fn c248() { of(&any::<&tidings_sim::report::Found>().members).is::<usize>(); }
fn c249() { of(&any::<&tidings_sim::report::Found>().by).is::<String>(); }
fn c250() { of(&any::<&tidings_sim::report::Found>().holds).is::<bool>(); }
fn c251() { of(&any::<&tidings_sim::report::Found>().figures).is::<Vec<tidings_sim::report::FoundFigure>>(); }
fn c252() where tidings_sim::report::Found: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {  }
fn c253<'de>(x: tidings_sim::report::Found) -> impl serde::Deserialize<'de> { x }
use tidings_sim::report::FoundFigure as _;
fn c255() { let tidings_sim::report::FoundFigure { name: _, unit: _, samples: _, p50: _, p99: _, max: _, mean: _ } = any::<&tidings_sim::report::FoundFigure>(); }
fn c256() { of(&any::<&tidings_sim::report::FoundFigure>().name).is::<String>(); }
fn c257() { of(&any::<&tidings_sim::report::FoundFigure>().unit).is::<Option<String>>(); }
fn c258() { of(&any::<&tidings_sim::report::FoundFigure>().samples).is::<usize>(); }
fn c259() { of(&any::<&tidings_sim::report::FoundFigure>().p50).is::<Option<f64>>(); }
fn c260() { of(&any::<&tidings_sim::report::FoundFigure>().p99).is::<Option<f64>>(); }
fn c261() { of(&any::<&tidings_sim::report::FoundFigure>().max).is::<Option<f64>>(); }
fn c262() { of(&any::<&tidings_sim::report::FoundFigure>().mean).is::<Option<f64>>(); }
fn c263() where tidings_sim::report::FoundFigure: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {  }
fn c264<'de>(x: tidings_sim::report::FoundFigure) -> impl serde::Deserialize<'de> { x }
use tidings_sim::report::Outcome as _;
fn c266() { let tidings_sim::report::Outcome { seed: _, hash: _, result: _ } = any::<&tidings_sim::report::Outcome>(); }
fn c267() { of(&any::<&tidings_sim::report::Outcome>().seed).is::<u64>(); }
fn c268() { of(&any::<&tidings_sim::report::Outcome>().hash).is::<u64>(); }
fn c269() { of(&any::<&tidings_sim::report::Outcome>().result).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
fn c270() where tidings_sim::report::Outcome: Send + Sync + Clone + PartialEq + std::fmt::Debug {  }
fn c271() { of(&<tidings_sim::report::Summary>::new(any::<tidings_sim::experiment::Experiment>(), any::<tidings_sim::experiment::Setting>(), any::<Vec<tidings_sim::report::Outcome>>())).is::<tidings_sim::report::Summary>(); }
fn c272() { of(&<tidings_sim::report::Summary>::found(any::<&tidings_sim::report::Summary>())).is::<tidings_sim::report::Found>(); }
fn c273() { of(&tidings_sim::report::run_seed(any::<&tidings_sim::experiment::Experiment>(), any::<&tidings_sim::experiment::Setting>(), any::<u64>(), any::<Option<Box<dyn std::io::Write + Send>>>())).is::<tidings_sim::report::Outcome>(); }
fn c274() { of(&tidings_sim::report::run_seeds(any::<&tidings_sim::experiment::Experiment>(), any::<&tidings_sim::experiment::Setting>(), any::<u64>(), any::<u64>())).is::<tidings_sim::report::Summary>(); }
use tidings_sim::run::Film as _;
fn c276() { let tidings_sim::run::Film { at_s: _, believed: _, acts: _ } = any::<&tidings_sim::run::Film>(); }
fn c277() { of(&any::<&tidings_sim::run::Film>().at_s).is::<Vec<f64>>(); }
fn c278() { of(&any::<&tidings_sim::run::Film>().believed).is::<Vec<Vec<i8>>>(); }
fn c279() { of(&any::<&tidings_sim::run::Film>().acts).is::<Vec<(f64, String)>>(); }
fn c280() where tidings_sim::run::Film: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default + serde::Serialize {  }
fn c281<'de>(x: tidings_sim::run::Film) -> impl serde::Deserialize<'de> { x }
use tidings_sim::run::Options as _;
fn c283() { of(&any::<&tidings_sim::run::Options>().trace).is::<Option<Box<dyn std::io::Write + Send>>>(); }
fn c284() { of(&any::<&tidings_sim::run::Options>().on_phase).is::<Option<tidings_sim::run::OnPhase>>(); }
fn c285() where tidings_sim::run::Options: Send + Default {  }
use tidings_sim::run::Outcome as _;
fn c287() { let tidings_sim::run::Outcome { seed: _, hash: _, failures: _, figures: _, simulated_s: _, detections_ms: _, film: _ } = any::<&tidings_sim::run::Outcome>(); }
fn c288() { of(&any::<&tidings_sim::run::Outcome>().seed).is::<u64>(); }
fn c289() { of(&any::<&tidings_sim::run::Outcome>().hash).is::<String>(); }
fn c290() { of(&any::<&tidings_sim::run::Outcome>().failures).is::<Vec<String>>(); }
fn c291() { of(&any::<&tidings_sim::run::Outcome>().figures).is::<std::collections::BTreeMap<String, f64>>(); }
fn c292() { of(&any::<&tidings_sim::run::Outcome>().simulated_s).is::<f64>(); }
fn c293() { of(&any::<&tidings_sim::run::Outcome>().detections_ms).is::<Vec<f64>>(); }
fn c294() { of(&any::<&tidings_sim::run::Outcome>().film).is::<Option<tidings_sim::run::Film>>(); }
fn c295() { of(&<tidings_sim::run::Outcome>::is_pass(any::<&tidings_sim::run::Outcome>())).is::<bool>(); }
fn c296() where tidings_sim::run::Outcome: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {  }
fn c297() { of(&tidings_sim::run::run(any::<&tidings_sim::scenario::Scenario>(), any::<u64>(), any::<tidings_sim::run::Options>())).is::<tidings_sim::run::Outcome>(); }
use tidings_sim::scenario::Churn as _;
fn c299() { let tidings_sim::scenario::Churn { per_min: _, down_for: _ } = any::<&tidings_sim::scenario::Churn>(); }
fn c300() { of(&any::<&tidings_sim::scenario::Churn>().per_min).is::<tidings_sim::units::Share>(); }
fn c301() { of(&any::<&tidings_sim::scenario::Churn>().down_for).is::<tidings_sim::units::Span>(); }
fn c302() where tidings_sim::scenario::Churn: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c303<'de>(x: tidings_sim::scenario::Churn) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ClockRate as _;
fn c305() { let tidings_sim::scenario::ClockRate { hosts: _, rate: _ } = any::<&tidings_sim::scenario::ClockRate>(); }
fn c306() { of(&any::<&tidings_sim::scenario::ClockRate>().hosts).is::<tidings_sim::hosts::Hosts>(); }
fn c307() { of(&any::<&tidings_sim::scenario::ClockRate>().rate).is::<f64>(); }
fn c308() where tidings_sim::scenario::ClockRate: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c309<'de>(x: tidings_sim::scenario::ClockRate) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ClockStep as _;
fn c311() { let tidings_sim::scenario::ClockStep { hosts: _, by_secs: _ } = any::<&tidings_sim::scenario::ClockStep>(); }
fn c312() { of(&any::<&tidings_sim::scenario::ClockStep>().hosts).is::<tidings_sim::hosts::Hosts>(); }
fn c313() { of(&any::<&tidings_sim::scenario::ClockStep>().by_secs).is::<i64>(); }
fn c314() where tidings_sim::scenario::ClockStep: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c315<'de>(x: tidings_sim::scenario::ClockStep) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::LossAt as _;
fn c317() { let tidings_sim::scenario::LossAt { hosts: _, share: _ } = any::<&tidings_sim::scenario::LossAt>(); }
fn c318() { of(&any::<&tidings_sim::scenario::LossAt>().hosts).is::<tidings_sim::hosts::Hosts>(); }
fn c319() { of(&any::<&tidings_sim::scenario::LossAt>().share).is::<tidings_sim::units::Share>(); }
fn c320() where tidings_sim::scenario::LossAt: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c321<'de>(x: tidings_sim::scenario::LossAt) -> impl serde::Deserialize<'de> { x }
fn c322() { of(&any::<&tidings_sim::scenario::PairClass>().from).is::<tidings_sim::hosts::Hosts>(); }
fn c323() { of(&any::<&tidings_sim::scenario::PairClass>().to).is::<tidings_sim::hosts::Hosts>(); }
use tidings_sim::scenario::Register as _;
fn c325() { let tidings_sim::scenario::Register { hosts: _, count: _, bytes: _ } = any::<&tidings_sim::scenario::Register>(); }
fn c326() { of(&any::<&tidings_sim::scenario::Register>().hosts).is::<tidings_sim::hosts::Hosts>(); }
fn c327() { of(&any::<&tidings_sim::scenario::Register>().count).is::<usize>(); }
fn c328() { of(&any::<&tidings_sim::scenario::Register>().bytes).is::<tidings_sim::units::Size>(); }
fn c329() where tidings_sim::scenario::Register: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c330<'de>(x: tidings_sim::scenario::Register) -> impl serde::Deserialize<'de> { x }
fn c331() { of(&any::<&tidings_sim::scenario::Scenario>().groups).is::<std::collections::BTreeMap<String, tidings_sim::hosts::Hosts>>(); }
fn c332() { of(&<tidings_sim::scenario::Scenario>::mode(any::<&tidings_sim::scenario::Scenario>())).is::<tidings_sim::Mode>(); }
use tidings_sim::scenario::Slow as _;
fn c334() { let tidings_sim::scenario::Slow { hosts: _, by: _ } = any::<&tidings_sim::scenario::Slow>(); }
fn c335() { of(&any::<&tidings_sim::scenario::Slow>().hosts).is::<tidings_sim::hosts::Hosts>(); }
fn c336() { of(&any::<&tidings_sim::scenario::Slow>().by).is::<tidings_sim::units::Span>(); }
fn c337() where tidings_sim::scenario::Slow: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c338<'de>(x: tidings_sim::scenario::Slow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Step as _;
fn c340() { of(&any::<&tidings_sim::scenario::Step>().at).is::<tidings_sim::units::Span>(); }
fn c341() { of(&any::<&tidings_sim::scenario::Step>().lasts).is::<Option<tidings_sim::units::Span>>(); }
fn c342() { of(&any::<&tidings_sim::scenario::Step>().every).is::<Option<tidings_sim::units::Span>>(); }
fn c343() { of(&any::<&tidings_sim::scenario::Step>().times).is::<Option<u32>>(); }
fn c344() { of(&any::<&tidings_sim::scenario::Step>().with).is::<Option<tidings_sim::fault::RestartWith>>(); }
fn c345() { of(&any::<&tidings_sim::scenario::Step>().crash).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c346() { of(&any::<&tidings_sim::scenario::Step>().restart).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c347() { of(&any::<&tidings_sim::scenario::Step>().leave).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c348() { of(&any::<&tidings_sim::scenario::Step>().drain).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c349() { of(&any::<&tidings_sim::scenario::Step>().join).is::<Option<usize>>(); }
fn c350() { of(&any::<&tidings_sim::scenario::Step>().split).is::<Option<Vec<tidings_sim::hosts::Hosts>>>(); }
fn c351() { of(&any::<&tidings_sim::scenario::Step>().cut).is::<Option<tidings_sim::scenario::Ways>>(); }
fn c352() { of(&any::<&tidings_sim::scenario::Step>().loss).is::<Option<tidings_sim::units::Share>>(); }
fn c353() { of(&any::<&tidings_sim::scenario::Step>().loss_at).is::<Option<tidings_sim::scenario::LossAt>>(); }
fn c354() { of(&any::<&tidings_sim::scenario::Step>().freeze).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c355() { of(&any::<&tidings_sim::scenario::Step>().block).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c356() { of(&any::<&tidings_sim::scenario::Step>().isolate).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c357() { of(&any::<&tidings_sim::scenario::Step>().slow).is::<Option<tidings_sim::scenario::Slow>>(); }
fn c358() { of(&any::<&tidings_sim::scenario::Step>().clock_rate).is::<Option<tidings_sim::scenario::ClockRate>>(); }
fn c359() { of(&any::<&tidings_sim::scenario::Step>().clock_step).is::<Option<tidings_sim::scenario::ClockStep>>(); }
fn c360() { of(&any::<&tidings_sim::scenario::Step>().disk_full).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c361() { of(&any::<&tidings_sim::scenario::Step>().churn).is::<Option<tidings_sim::scenario::Churn>>(); }
fn c362() { of(&any::<&tidings_sim::scenario::Step>().take_address).is::<Option<tidings_sim::scenario::TakeAddress>>(); }
fn c363() { of(&any::<&tidings_sim::scenario::Step>().register).is::<Option<tidings_sim::scenario::Register>>(); }
fn c364() { of(&any::<&tidings_sim::scenario::Step>().withdraw).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c365() { of(&any::<&tidings_sim::scenario::Step>().canary).is::<Option<tidings_sim::hosts::Hosts>>(); }
fn c366() { of(&any::<&tidings_sim::scenario::Step>().settle_within).is::<Option<tidings_sim::units::Span>>(); }
fn c367() where tidings_sim::scenario::Step: Send + Sync + Clone + Default + std::fmt::Debug + serde::Serialize {  }
fn c368<'de>(x: tidings_sim::scenario::Step) -> impl serde::Deserialize<'de> where tidings_sim::scenario::Step: Default { x }
use tidings_sim::scenario::TakeAddress as _;
fn c370() { let tidings_sim::scenario::TakeAddress { host: _, of: _ } = any::<&tidings_sim::scenario::TakeAddress>(); }
fn c371() { of(&any::<&tidings_sim::scenario::TakeAddress>().host).is::<usize>(); }
fn c372() { of(&any::<&tidings_sim::scenario::TakeAddress>().of).is::<usize>(); }
fn c373() where tidings_sim::scenario::TakeAddress: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c374<'de>(x: tidings_sim::scenario::TakeAddress) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Ways as _;
fn c376() { let tidings_sim::scenario::Ways { from: _, to: _ } = any::<&tidings_sim::scenario::Ways>(); }
fn c377() { of(&any::<&tidings_sim::scenario::Ways>().from).is::<tidings_sim::hosts::Hosts>(); }
fn c378() { of(&any::<&tidings_sim::scenario::Ways>().to).is::<tidings_sim::hosts::Hosts>(); }
fn c379() where tidings_sim::scenario::Ways: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c380<'de>(x: tidings_sim::scenario::Ways) -> impl serde::Deserialize<'de> { x }
use tidings_sim::shadow as _;
use tidings_sim::shadow::Shadow as _;
fn c383() { of(&<tidings_sim::shadow::Shadow>::belongs_to(any::<usize>())).is::<bool>(); }
fn c384() { of(&<tidings_sim::shadow::Shadow>::apply(any::<&mut tidings_sim::shadow::Shadow>(), any::<&_>())).is::<()>(); }
fn c385() { of(&<tidings_sim::shadow::Shadow>::start_of(any::<&tidings_sim::shadow::Shadow>(), any::<_>())).is::<Option<_>>(); }
fn c386() { <tidings_sim::shadow::Shadow>::offered(any::<&tidings_sim::shadow::Shadow>()); }
fn c387() { of(&<tidings_sim::shadow::Shadow>::is_known(any::<&tidings_sim::shadow::Shadow>(), any::<&[_]>(), any::<&[(_, _, u64)]>())).is::<Result<(), String>>(); }
fn c388() { of(&<tidings_sim::shadow::Shadow>::is_all(any::<&tidings_sim::shadow::Shadow>(), any::<&[_]>(), any::<&[(_, _, u64)]>())).is::<Result<(), String>>(); }
fn c389() { of(&<tidings_sim::shadow::Shadow>::is_like(any::<&tidings_sim::shadow::Shadow>(), any::<&tidings_sim::shadow::Shadow>())).is::<Result<(), String>>(); }
fn c390() where tidings_sim::shadow::Shadow: Send + Sync + Clone + Default + std::fmt::Debug {  }
use tidings_sim::sweep::Row as _;
fn c392() { let tidings_sim::sweep::Row { point: _, figures: _, failures: _ } = any::<&tidings_sim::sweep::Row>(); }
fn c393() { of(&any::<&tidings_sim::sweep::Row>().point).is::<Vec<(String, String)>>(); }
fn c394() { of(&any::<&tidings_sim::sweep::Row>().figures).is::<std::collections::BTreeMap<String, tidings_sim::sweep::Mean>>(); }
fn c395() { of(&any::<&tidings_sim::sweep::Row>().failures).is::<Vec<(u64, String)>>(); }
fn c396() where tidings_sim::sweep::Row: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {  }
fn c397(a1: impl std::io::Write) { of(&tidings_sim::sweep::csv(any::<&[tidings_sim::sweep::Row]>(), like(&a1))).is::<Result<(), _>>(); }
fn c398() { of(&tidings_sim::sweep::sweep(any::<&str>(), any::<&str>(), any::<&[tidings_sim::sweep::Axis]>(), any::<u64>(), any::<u64>(), any::<bool>())).is::<Result<Vec<tidings_sim::sweep::Row>, tidings_sim::scenario::ScenarioError>>(); }
fn c399() { of(&tidings_sim::sweep::table(any::<&[tidings_sim::sweep::Row]>())).is::<String>(); }
use tidings_sim::trace::Clock as _;
fn c401() { let tidings_sim::trace::Clock { 0: _ } = any::<&tidings_sim::trace::Clock>(); }
fn c402() { of(&any::<&tidings_sim::trace::Clock>().0).is::<_>(); }
fn c403() where tidings_sim::trace::Clock: Send + Sync + Clone + Copy + std::fmt::Debug + std::fmt::Display {  }
use tidings_sim::tune::Answer as _;
fn c405() { of(&any::<&tidings_sim::tune::Answer>().wishes).is::<tidings_sim::tune::Wishes>(); }
fn c406() { of(&any::<&tidings_sim::tune::Answer>().candidates).is::<Vec<tidings_sim::tune::Candidate>>(); }
fn c407() { of(&any::<&tidings_sim::tune::Answer>().chosen).is::<Option<usize>>(); }
fn c408() { of(&any::<&tidings_sim::tune::Answer>().is_cut_short).is::<bool>(); }
fn c409() { of(&<tidings_sim::tune::Answer>::file(any::<&tidings_sim::tune::Answer>())).is::<tidings_sim::tune::TuneFile>(); }
fn c410() where tidings_sim::tune::Answer: Send + Sync + Clone + std::fmt::Debug + std::fmt::Display {  }
use tidings_sim::tune::Candidate as _;
fn c412() { of(&any::<&tidings_sim::tune::Candidate>().measured).is::<tidings_sim::tune::Measured>(); }
fn c413() where tidings_sim::tune::Candidate: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::tune::Matrix as _;
fn c415() where tidings_sim::tune::Matrix: Send + Sync + Clone + std::fmt::Debug {  }
fn c416<'de>(x: tidings_sim::tune::Matrix) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::Measured as _;
fn c418() { of(&<tidings_sim::tune::Measured>::detect_p99_ms(any::<&tidings_sim::tune::Measured>())).is::<f64>(); }
fn c419() { of(&<tidings_sim::tune::Measured>::false_per_month(any::<&tidings_sim::tune::Measured>())).is::<f64>(); }
fn c420() { of(&<tidings_sim::tune::Measured>::false_below(any::<&tidings_sim::tune::Measured>())).is::<f64>(); }
fn c421() { of(&<tidings_sim::tune::Measured>::bytes_per_s(any::<&tidings_sim::tune::Measured>())).is::<f64>(); }
fn c422() where tidings_sim::tune::Measured: Send + Sync + Clone + std::fmt::Debug + Default {  }
use tidings_sim::tune::NetworkName as _;
fn c424() { { use tidings_sim::tune::NetworkName as Closed; match any::<&tidings_sim::tune::NetworkName>() { Closed::Preset { .. } | Closed::Measured { .. } => {} } } }
fn c425() { if let tidings_sim::tune::NetworkName::Preset(f0, f1) = any::<&tidings_sim::tune::NetworkName>() { of(f0).is::<tidings_sim::link::Preset>(); of(f1).is::<String>(); } }
fn c426() { if let tidings_sim::tune::NetworkName::Measured(f0) = any::<&tidings_sim::tune::NetworkName>() { of(f0).is::<tidings_sim::tune::Matrix>(); } }
fn c427(a1: impl FnOnce(&str) -> std::io::Result<String>) { of(&<tidings_sim::tune::NetworkName>::read(any::<&str>(), like(&a1))).is::<Result<tidings_sim::tune::NetworkName, String>>(); }
fn c428() where tidings_sim::tune::NetworkName: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::tune::Question as _;
fn c430() { of(&any::<&tidings_sim::tune::Question>().nodes).is::<usize>(); }
fn c431() { of(&any::<&tidings_sim::tune::Question>().network).is::<tidings_sim::tune::NetworkName>(); }
fn c432() { of(&any::<&tidings_sim::tune::Question>().loss).is::<tidings_sim::units::Share>(); }
fn c433() { of(&any::<&tidings_sim::tune::Question>().wishes).is::<tidings_sim::tune::Wishes>(); }
fn c434() { of(&any::<&tidings_sim::tune::Question>().candidates).is::<usize>(); }
fn c435() { of(&any::<&tidings_sim::tune::Question>().seeds).is::<u64>(); }
fn c436() { of(&any::<&tidings_sim::tune::Question>().from).is::<u64>(); }
fn c437() { of(&<tidings_sim::tune::Question>::scenario(any::<&tidings_sim::tune::Question>())).is::<Result<tidings_sim::scenario::Scenario, String>>(); }
fn c438() where tidings_sim::tune::Question: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::tune::TuneFile as _;
fn c440() { let tidings_sim::tune::TuneFile { wishes: _, candidates: _ } = any::<&tidings_sim::tune::TuneFile>(); }
fn c441() { of(&any::<&tidings_sim::tune::TuneFile>().wishes).is::<tidings_sim::tune::Wishes>(); }
fn c442() { of(&any::<&tidings_sim::tune::TuneFile>().candidates).is::<Vec<tidings_sim::tune::TuneRow>>(); }
fn c443() where tidings_sim::tune::TuneFile: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c444<'de>(x: tidings_sim::tune::TuneFile) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::TuneRow as _;
fn c446() { of(&any::<&tidings_sim::tune::TuneRow>().settings).is::<String>(); }
fn c447() { of(&any::<&tidings_sim::tune::TuneRow>().detect_p99_ms).is::<Option<f64>>(); }
fn c448() { of(&any::<&tidings_sim::tune::TuneRow>().false_per_month).is::<f64>(); }
fn c449() { of(&any::<&tidings_sim::tune::TuneRow>().bytes_per_s).is::<f64>(); }
fn c450() { of(&any::<&tidings_sim::tune::TuneRow>().is_chosen).is::<bool>(); }
fn c451() where tidings_sim::tune::TuneRow: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {  }
fn c452<'de>(x: tidings_sim::tune::TuneRow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::Wishes as _;
fn c454() { let tidings_sim::tune::Wishes { detect_p99_ms: _, false_per_month: _, bytes_per_s: _ } = any::<&tidings_sim::tune::Wishes>(); }
fn c455() { of(&any::<&tidings_sim::tune::Wishes>().detect_p99_ms).is::<f64>(); }
fn c456() { of(&any::<&tidings_sim::tune::Wishes>().false_per_month).is::<f64>(); }
fn c457() { of(&any::<&tidings_sim::tune::Wishes>().bytes_per_s).is::<f64>(); }
fn c458() where tidings_sim::tune::Wishes: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + serde::Serialize {  }
fn c459<'de>(x: tidings_sim::tune::Wishes) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::tune as _;
fn c461() { of(&tidings_sim::tune::tune(any::<&tidings_sim::tune::Question>(), any::<bool>(), any::<&(dyn Fn() -> bool + Sync)>())).is::<Result<tidings_sim::tune::Answer, String>>(); }
use tidings_sim::tune::wishes as _;
fn c463() { of(&tidings_sim::tune::wishes(any::<tidings_sim::units::Span>(), any::<f64>(), any::<tidings_sim::units::Rate>())).is::<tidings_sim::tune::Wishes>(); }
use tidings_sim::watch as _;
use tidings_sim::watch::Canary as _;
fn c466() { of(&any::<&tidings_sim::watch::Canary>().at).is::<_>(); }
fn c467() { of(&any::<&tidings_sim::watch::Canary>().waiting).is::<std::collections::BTreeSet<tidings_sim::HostIndex>>(); }
fn c468() where tidings_sim::watch::Canary: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::watch::Downs as _;
fn c470() { let tidings_sim::watch::Downs { right: _, across: _, anomalous: _, wrong: _, wrong_at_healthy: _ } = any::<&tidings_sim::watch::Downs>(); }
fn c471() { of(&any::<&tidings_sim::watch::Downs>().right).is::<u64>(); }
fn c472() { of(&any::<&tidings_sim::watch::Downs>().across).is::<u64>(); }
fn c473() { of(&any::<&tidings_sim::watch::Downs>().anomalous).is::<u64>(); }
fn c474() { of(&any::<&tidings_sim::watch::Downs>().wrong).is::<u64>(); }
fn c475() { of(&any::<&tidings_sim::watch::Downs>().wrong_at_healthy).is::<u64>(); }
fn c476() where tidings_sim::watch::Downs: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {  }
use tidings_sim::watch::FOLLOWED as _;
fn c478() { of(&tidings_sim::watch::FOLLOWED).is::<char>(); }
use tidings_sim::watch::Loss as _;
fn c480() { of(&any::<&tidings_sim::watch::Loss>().host).is::<tidings_sim::HostIndex>(); }
fn c481() { of(&any::<&tidings_sim::watch::Loss>().at).is::<_>(); }
fn c482() { of(&any::<&tidings_sim::watch::Loss>().first).is::<Option<_>>(); }
fn c483() { of(&any::<&tidings_sim::watch::Loss>().last).is::<Option<_>>(); }
fn c484() { of(&<tidings_sim::watch::Loss>::first_after(any::<&tidings_sim::watch::Loss>())).is::<Option<std::time::Duration>>(); }
fn c485() { of(&<tidings_sim::watch::Loss>::last_after(any::<&tidings_sim::watch::Loss>())).is::<Option<std::time::Duration>>(); }
fn c486() where tidings_sim::watch::Loss: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::watch::Notice as _;
fn c488() { let tidings_sim::watch::Notice { at: _, observer: _, subject: _, verdict: _ } = any::<&tidings_sim::watch::Notice>(); }
fn c489() { of(&any::<&tidings_sim::watch::Notice>().at).is::<_>(); }
fn c490() { of(&any::<&tidings_sim::watch::Notice>().observer).is::<tidings_sim::HostIndex>(); }
fn c491() { of(&any::<&tidings_sim::watch::Notice>().subject).is::<tidings_sim::HostIndex>(); }
fn c492() { of(&any::<&tidings_sim::watch::Notice>().verdict).is::<tidings_sim::watch::Verdict>(); }
fn c493() where tidings_sim::watch::Notice: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {  }
use tidings_sim::watch::Start as _;
fn c495() { of(any::<&tidings_sim::watch::Start>()).is::<(_, _)>(); }
use tidings_sim::watch::Verdict as _;
fn c497() { if let tidings_sim::watch::Verdict::True = any::<&tidings_sim::watch::Verdict>() { } }
fn c498() { if let tidings_sim::watch::Verdict::Anomalous = any::<&tidings_sim::watch::Verdict>() { } }
fn c499() { if let tidings_sim::watch::Verdict::False = any::<&tidings_sim::watch::Verdict>() { } }
fn c500() where tidings_sim::watch::Verdict: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {  }
use tidings_sim::watch::Watch as _;
fn c502() { of(&<tidings_sim::watch::Watch>::new()).is::<tidings_sim::watch::Watch>(); }
fn c503() { of(&<tidings_sim::watch::Watch>::marks(any::<&tidings_sim::watch::Watch>())).is::<&tidings_sim::marks::Marks>(); }
fn c504() { of(&<tidings_sim::watch::Watch>::start_on(any::<&tidings_sim::watch::Watch>(), any::<tidings_sim::HostIndex>())).is::<Option<tidings_sim::watch::Start>>(); }
fn c505() { of(&<tidings_sim::watch::Watch>::losses(any::<&tidings_sim::watch::Watch>())).is::<&[tidings_sim::watch::Loss]>(); }
fn c506() { of(&<tidings_sim::watch::Watch>::notices(any::<&tidings_sim::watch::Watch>())).is::<&[tidings_sim::watch::Notice]>(); }
fn c507() { of(&<tidings_sim::watch::Watch>::downs(any::<&tidings_sim::watch::Watch>())).is::<tidings_sim::watch::Downs>(); }
fn c508() { of(&<tidings_sim::watch::Watch>::ups(any::<&tidings_sim::watch::Watch>())).is::<u64>(); }
fn c509() { of(&<tidings_sim::watch::Watch>::arrivals(any::<&tidings_sim::watch::Watch>())).is::<&[std::time::Duration]>(); }
fn c510() { of(&<tidings_sim::watch::Watch>::followed(any::<&tidings_sim::watch::Watch>())).is::<u64>(); }
fn c511() { of(&<tidings_sim::watch::Watch>::canaries(any::<&tidings_sim::watch::Watch>())).is::<&[tidings_sim::watch::Canary]>(); }
fn c512() { of(&<tidings_sim::watch::Watch>::follow(any::<&mut tidings_sim::watch::Watch>(), any::<_>(), any::<_>(), any::<_>(), any::<u64>(), any::<std::collections::BTreeSet<tidings_sim::HostIndex>>())).is::<()>(); }
fn c513() where tidings_sim::watch::Watch: Send + Sync + Default + std::fmt::Debug {  }
use tidings_sim::world::Drain as _;
fn c515() { of(&any::<&tidings_sim::world::Drain>().host).is::<tidings_sim::HostIndex>(); }
fn c516() { of(&any::<&tidings_sim::world::Drain>().took).is::<std::time::Duration>(); }
fn c517() where tidings_sim::world::Drain: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::world::Fates as _;
fn c519() { of(&any::<&tidings_sim::world::Fates>().sent).is::<u64>(); }
fn c520() { of(&any::<&tidings_sim::world::Fates>().lost).is::<u64>(); }
fn c521() { of(&any::<&tidings_sim::world::Fates>().cut).is::<u64>(); }
fn c522() { of(&any::<&tidings_sim::world::Fates>().overflowed).is::<u64>(); }
fn c523() { of(&any::<&tidings_sim::world::Fates>().too_large).is::<u64>(); }
fn c524() { of(&any::<&tidings_sim::world::Fates>().held).is::<u64>(); }
fn c525() { of(&any::<&tidings_sim::world::Fates>().held_dropped).is::<u64>(); }
fn c526() { of(&any::<&tidings_sim::world::Fates>().slowed).is::<u64>(); }
fn c527() { of(&any::<&tidings_sim::world::Fates>().wakes_missed).is::<u64>(); }
fn c528() { of(&any::<&tidings_sim::world::Fates>().streams_failed).is::<u64>(); }
fn c529() { of(&any::<&tidings_sim::world::Fates>().stale_starts).is::<u64>(); }
fn c530() { of(&any::<&tidings_sim::world::Fates>().skewed_inputs).is::<u64>(); }
fn c531() { of(&any::<&tidings_sim::world::Fates>().stepped_starts).is::<u64>(); }
fn c532() where tidings_sim::world::Fates: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {  }
use tidings_sim::world::Mode as _;
fn c534() { of(any::<&tidings_sim::world::Mode>()).is::<tidings_sim::Mode>(); }
use tidings_sim::world::Traffic as _;
fn c536() { let tidings_sim::world::Traffic { datagrams: _, datagram_bytes: _, streams: _, stream_packets: _, stream_bytes: _, marked_datagrams: _, marked_streams: _ } = any::<&tidings_sim::world::Traffic>(); }
fn c537() { of(&any::<&tidings_sim::world::Traffic>().datagrams).is::<u64>(); }
fn c538() { of(&any::<&tidings_sim::world::Traffic>().datagram_bytes).is::<u64>(); }
fn c539() { of(&any::<&tidings_sim::world::Traffic>().streams).is::<u64>(); }
fn c540() { of(&any::<&tidings_sim::world::Traffic>().stream_packets).is::<u64>(); }
fn c541() { of(&any::<&tidings_sim::world::Traffic>().stream_bytes).is::<u64>(); }
fn c542() { of(&any::<&tidings_sim::world::Traffic>().marked_datagrams).is::<u64>(); }
fn c543() { of(&any::<&tidings_sim::world::Traffic>().marked_streams).is::<u64>(); }
fn c544() { of(&<tidings_sim::world::Traffic>::packets(any::<&tidings_sim::world::Traffic>())).is::<u64>(); }
fn c545() { of(&<tidings_sim::world::Traffic>::bytes(any::<&tidings_sim::world::Traffic>())).is::<u64>(); }
fn c546() where tidings_sim::world::Traffic: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::ops::Sub<Output = tidings_sim::world::Traffic> {  }
fn c547() { if let tidings_sim::html::ResultFile::Tune(f0) = any::<&tidings_sim::html::ResultFile>() { of(f0).is::<tidings_sim::tune::TuneFile>(); } }
fn c548<'de>(x: tidings_sim::timeline::Step) -> impl serde::Deserialize<'de> where tidings_sim::timeline::Step: Default { x }
use tidings_sim::tune::MemberSettings as _;
fn c550() { let tidings_sim::tune::MemberSettings { profile: _, detect_within: _ } = any::<&tidings_sim::tune::MemberSettings>(); }
fn c551() { of(&any::<&tidings_sim::tune::MemberSettings>().profile).is::<_>(); }
fn c552() { of(&any::<&tidings_sim::tune::MemberSettings>().detect_within).is::<Option<std::time::Duration>>(); }
fn c553() { of(&<tidings_sim::tune::MemberSettings>::tuning(any::<&tidings_sim::tune::MemberSettings>())).is::<Result<_, _>>(); }
fn c554() where tidings_sim::tune::MemberSettings: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::fmt::Display {  }
use tidings_sim::tune::ScenarioFailure as _;
fn c556() { let tidings_sim::tune::ScenarioFailure { scenario: _, what: _ } = any::<&tidings_sim::tune::ScenarioFailure>(); }
fn c557() { of(&any::<&tidings_sim::tune::ScenarioFailure>().scenario).is::<&'static str>(); }
fn c558() { of(&any::<&tidings_sim::tune::ScenarioFailure>().what).is::<String>(); }
fn c559() where tidings_sim::tune::ScenarioFailure: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::tune::TriedSettings as _;
fn c561() { let tidings_sim::tune::TriedSettings { settings: _, measured: _, failure: _ } = any::<&tidings_sim::tune::TriedSettings>(); }
fn c562() { of(&any::<&tidings_sim::tune::TriedSettings>().settings).is::<tidings_sim::tune::MemberSettings>(); }
fn c563() { of(&any::<&tidings_sim::tune::TriedSettings>().measured).is::<tidings_sim::tune::TuneMeasurements>(); }
fn c564() { of(&any::<&tidings_sim::tune::TriedSettings>().failure).is::<Option<tidings_sim::tune::ScenarioFailure>>(); }
fn c565() where tidings_sim::tune::TriedSettings: Send + Sync + Clone + std::fmt::Debug {  }
fn c566() { of(&any::<&tidings_sim::tune::TuneFile>().wishes).is::<tidings_sim::tune::TuneRequirements>(); }
use tidings_sim::tune::TuneMeasurements as _;
fn c568() { of(&<tidings_sim::tune::TuneMeasurements>::detect_p99_ms(any::<&tidings_sim::tune::TuneMeasurements>())).is::<f64>(); }
fn c569() { of(&<tidings_sim::tune::TuneMeasurements>::false_per_month(any::<&tidings_sim::tune::TuneMeasurements>())).is::<f64>(); }
fn c570() { of(&<tidings_sim::tune::TuneMeasurements>::false_per_month_limit(any::<&tidings_sim::tune::TuneMeasurements>())).is::<f64>(); }
fn c571() { of(&<tidings_sim::tune::TuneMeasurements>::bytes_per_s(any::<&tidings_sim::tune::TuneMeasurements>())).is::<f64>(); }
fn c572() where tidings_sim::tune::TuneMeasurements: Send + Sync + Clone + std::fmt::Debug + Default {  }
use tidings_sim::tune::TuneRequest as _;
fn c574() { let tidings_sim::tune::TuneRequest { nodes: _, network: _, loss: _, wishes: _, in_use: _, candidates: _, seeds: _, from: _ } = any::<&tidings_sim::tune::TuneRequest>(); }
fn c575() { of(&any::<&tidings_sim::tune::TuneRequest>().nodes).is::<usize>(); }
fn c576() { of(&any::<&tidings_sim::tune::TuneRequest>().network).is::<tidings_sim::tune::NetworkSource>(); }
fn c577() { of(&any::<&tidings_sim::tune::TuneRequest>().loss).is::<tidings_sim::units::Share>(); }
fn c578() { of(&any::<&tidings_sim::tune::TuneRequest>().wishes).is::<tidings_sim::tune::TuneRequirements>(); }
fn c579() { of(&any::<&tidings_sim::tune::TuneRequest>().in_use).is::<tidings_sim::tune::MemberSettings>(); }
fn c580() { of(&any::<&tidings_sim::tune::TuneRequest>().candidates).is::<usize>(); }
fn c581() { of(&any::<&tidings_sim::tune::TuneRequest>().seeds).is::<u64>(); }
fn c582() { of(&any::<&tidings_sim::tune::TuneRequest>().from).is::<u64>(); }
fn c583() { of(&<tidings_sim::tune::TuneRequest>::scenario(any::<&tidings_sim::tune::TuneRequest>())).is::<Result<tidings_sim::scenario::Scenario, String>>(); }
fn c584() where tidings_sim::tune::TuneRequest: Send + Sync + Clone + std::fmt::Debug {  }
use tidings_sim::tune::TuneResult as _;
fn c586() { let tidings_sim::tune::TuneResult { wishes: _, candidates: _, chosen: _, is_cut_short: _ } = any::<&tidings_sim::tune::TuneResult>(); }
fn c587() { of(&any::<&tidings_sim::tune::TuneResult>().wishes).is::<tidings_sim::tune::TuneRequirements>(); }
fn c588() { of(&any::<&tidings_sim::tune::TuneResult>().candidates).is::<Vec<tidings_sim::tune::TriedSettings>>(); }
fn c589() { of(&any::<&tidings_sim::tune::TuneResult>().chosen).is::<Option<usize>>(); }
fn c590() { of(&any::<&tidings_sim::tune::TuneResult>().is_cut_short).is::<bool>(); }
fn c591() { of(&<tidings_sim::tune::TuneResult>::file(any::<&tidings_sim::tune::TuneResult>())).is::<tidings_sim::tune::TuneFile>(); }
fn c592() where tidings_sim::tune::TuneResult: Send + Sync + Clone + std::fmt::Debug + std::fmt::Display {  }
fn c593() { let tidings_sim::tune::TuneRow { settings: _, detect_p99_ms: _, false_per_month: _, bytes_per_s: _, is_in_use: _, is_chosen: _ } = any::<&tidings_sim::tune::TuneRow>(); }
fn c594() { of(&any::<&tidings_sim::tune::TuneRow>().is_in_use).is::<bool>(); }
use tidings_sim::tune::failure as _;
fn c596() { of(&tidings_sim::tune::failure(any::<&_>(), any::<&_>(), any::<&[(&'static str, tidings_sim::scenario::Scenario)]>(), any::<&[u64]>(), any::<&(dyn Fn() -> bool + Sync)>())).is::<Option<tidings_sim::tune::ScenarioFailure>>(); }
fn c597() { of(&tidings_sim::tune::tune(any::<&tidings_sim::tune::TuneRequest>(), any::<bool>(), any::<&(dyn Fn() -> bool + Sync)>())).is::<Result<tidings_sim::tune::TuneResult, String>>(); }
