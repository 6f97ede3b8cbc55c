// Written by tests/releases/rust_api.py. Do not edit.
use crate::type_checks::*;
use tidings_sim::HostIndex as _;
fn c0() { of(any::<&tidings_sim::HostIndex>()).is::<usize>(); }
use tidings_sim::LinkConfig as _;
fn c1() {
let tidings_sim::LinkConfig { delay: _, loss: _, burst: _, duplication: _, reorder: _, reorder_by: _, bandwidth: _, queue: _, mtu: _ } = any::<&tidings_sim::LinkConfig>();
of(&any::<&tidings_sim::LinkConfig>().delay).is::<tidings_sim::link::Delay>();
of(&any::<&tidings_sim::LinkConfig>().loss).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::LinkConfig>().burst).is::<Option<tidings_sim::link::Burst>>();
of(&any::<&tidings_sim::LinkConfig>().duplication).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::LinkConfig>().reorder).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::LinkConfig>().reorder_by).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::LinkConfig>().bandwidth).is::<Option<tidings_sim::units::Rate>>();
of(&any::<&tidings_sim::LinkConfig>().queue).is::<tidings_sim::units::Size>();
of(&any::<&tidings_sim::LinkConfig>().mtu).is::<tidings_sim::units::Size>();
}
fn c2() where tidings_sim::LinkConfig: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c3<'de>(x: tidings_sim::LinkConfig) -> impl serde::Deserialize<'de> where tidings_sim::LinkConfig: Default { x }
use tidings_sim::Mode as _;
fn c4() {
{ use tidings_sim::Mode as Closed; match any::<&tidings_sim::Mode>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } }
if let tidings_sim::Mode::Tidings(f0) = any::<&tidings_sim::Mode>() { of(f0).is::<_>(); }
if let tidings_sim::Mode::Foca(f0, f1) = any::<&tidings_sim::Mode>() { of(f0).is::<tidings_sim::foca_node::FocaSettings>(); of(f1).is::<usize>(); }
}
fn c5() where tidings_sim::Mode: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::World as _;
fn c6() {
of(&<tidings_sim::World>::crash(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::restart(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::restore(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<_>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::add_clone(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<tidings_sim::HostIndex>();
of(&<tidings_sim::World>::readdress(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::replace(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::restart_without_data(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::freeze(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::block(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::release(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::set_isolated(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::set_slowness(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::set_loss_at(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::set_clock_rate(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::step_clock(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<i64>())).is::<()>();
of(&<tidings_sim::World>::set_disk_full(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::take_address(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::split(any::<&mut tidings_sim::World>(), any::<&[Vec<tidings_sim::HostIndex>]>())).is::<()>();
of(&<tidings_sim::World>::cut(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::mend(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::unite(any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::World>::end_faults(any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::World>::heal(any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::World>::set_loss(any::<&mut tidings_sim::World>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::new(any::<tidings_sim::WorldConfig>())).is::<tidings_sim::World>();
of(&<tidings_sim::World>::add_node(any::<&mut tidings_sim::World>(), any::<&[tidings_sim::HostIndex]>())).is::<tidings_sim::HostIndex>();
of(&<tidings_sim::World>::add_preloaded(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::is_free(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<bool>();
of(&<tidings_sim::World>::is_anomalous(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<bool>();
of(&<tidings_sim::World>::unheard_at(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<_>>();
of(&<tidings_sim::World>::register(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<_>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::withdraw(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<&_>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::leave(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::drain(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<std::time::Duration>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::call_for_canary(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::mass_drops(any::<&tidings_sim::World>())).is::<u64>();
of(&<tidings_sim::World>::reader(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<_>>();
of(&<tidings_sim::World>::drains(any::<&tidings_sim::World>())).is::<&[tidings_sim::world::Drain]>();
of(&<tidings_sim::World>::zone(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<&str>();
of(&<tidings_sim::World>::set_marker(any::<&mut tidings_sim::World>(), any::<Option<Vec<u8>>>())).is::<()>();
of(&<tidings_sim::World>::run_until(any::<&mut tidings_sim::World>(), any::<_>())).is::<()>();
of(&<tidings_sim::World>::run_for(any::<&mut tidings_sim::World>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::run_until_settled(any::<&mut tidings_sim::World>(), any::<std::time::Duration>())).is::<Option<_>>();
of(&<tidings_sim::World>::machine(any::<&tidings_sim::World>())).is::<Option<&tidings_sim::world::Machine>>();
of(&<tidings_sim::World>::told_at(any::<&tidings_sim::World>())).is::<_>();
of(&<tidings_sim::World>::now(any::<&tidings_sim::World>())).is::<_>();
of(&<tidings_sim::World>::rng(any::<&mut tidings_sim::World>())).is::<&mut _>();
of(&<tidings_sim::World>::host_count(any::<&tidings_sim::World>())).is::<usize>();
of(&<tidings_sim::World>::node(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<&tidings_sim::process::Process>>();
of(&<tidings_sim::World>::watch(any::<&tidings_sim::World>())).is::<&tidings_sim::watch::Watch>();
<tidings_sim::World>::anomalous(any::<&tidings_sim::World>());
<tidings_sim::World>::holds(any::<&tidings_sim::World>());
of(&<tidings_sim::World>::watch_mut(any::<&mut tidings_sim::World>())).is::<&mut tidings_sim::watch::Watch>();
of(&<tidings_sim::World>::shadow(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<&tidings_sim::shadow::Shadow>>();
{ fn takes<'r>(_: impl Iterator<Item = (tidings_sim::HostIndex, &'r tidings_sim::process::Process)>) {} takes(<tidings_sim::World>::running(any::<&tidings_sim::World>())); }
of(&<tidings_sim::World>::registered_records(any::<&tidings_sim::World>())).is::<std::collections::BTreeSet<(_, _)>>();
<tidings_sim::World>::registered(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>());
<tidings_sim::World>::fatals(any::<&tidings_sim::World>());
of(&<tidings_sim::World>::view_changes(any::<&tidings_sim::World>())).is::<u64>();
of(&<tidings_sim::World>::traffic_of(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<tidings_sim::world::Traffic>();
of(&<tidings_sim::World>::traffic(any::<&tidings_sim::World>())).is::<tidings_sim::world::Traffic>();
of(&<tidings_sim::World>::fates(any::<&tidings_sim::World>())).is::<tidings_sim::world::Fates>();
of(&<tidings_sim::World>::hash(any::<&tidings_sim::World>())).is::<u64>();
of(&<tidings_sim::World>::write_trace(any::<&mut tidings_sim::World>(), any::<Box<dyn std::io::Write + Send>>())).is::<()>();
}
fn c7(a2: impl IntoIterator<Item = (tidings_sim::HostIndex, tidings_sim::HostIndex)>) { of(&<tidings_sim::World>::set_pairs(any::<&mut tidings_sim::World>(), any::<tidings_sim::LinkConfig>(), like(&a2))).is::<Result<(), String>>(); }
fn c8(a2: impl FnMut(&tidings_sim::World) -> bool) { of(&<tidings_sim::World>::run_until_cond(any::<&mut tidings_sim::World>(), any::<std::time::Duration>(), like(&a2))).is::<Option<_>>(); }
fn c9(a1: impl FnOnce(&tidings_sim::world::Machine) -> std::time::Duration) { of(&<tidings_sim::World>::occupy(any::<&mut tidings_sim::World>(), like(&a1))).is::<_>(); }
fn c10() where tidings_sim::World: Send + std::fmt::Debug {}
use tidings_sim::WorldConfig as _;
fn c11() {
of(&any::<&tidings_sim::WorldConfig>().seed).is::<u64>();
of(&any::<&tidings_sim::WorldConfig>().network).is::<tidings_sim::link::Network>();
of(&any::<&tidings_sim::WorldConfig>().cluster).is::<std::sync::Arc<str>>();
of(&any::<&tidings_sim::WorldConfig>().mode).is::<tidings_sim::Mode>();
of(&any::<&tidings_sim::WorldConfig>().machine).is::<Option<tidings_sim::world::Machine>>();
of(&any::<&tidings_sim::WorldConfig>().views).is::<usize>();
of(&<tidings_sim::WorldConfig>::new(any::<u64>())).is::<tidings_sim::WorldConfig>();
}
fn c12() where tidings_sim::WorldConfig: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::check as _;
use tidings_sim::check::Highest as _;
fn c13() { of(any::<&tidings_sim::check::Highest>()).is::<std::collections::BTreeMap<(_, _), _>>(); }
use tidings_sim::check::Ledger as _;
fn c14() { of(any::<&tidings_sim::check::Ledger>()).is::<std::collections::BTreeMap<(_, _), std::collections::BTreeSet<_>>>(); }
use tidings_sim::check::Listed as _;
fn c15() { of(any::<&tidings_sim::check::Listed>()).is::<(_, _, _)>(); }
use tidings_sim::check::PROMISES as _;
fn c16() { of(&tidings_sim::check::PROMISES).is::<&[tidings_sim::check::Promise]>(); }
use tidings_sim::check::Promise as _;
fn c17() {
of(&any::<&tidings_sim::check::Promise>().name).is::<&'static str>();
of(&any::<&tidings_sim::check::Promise>().check).is::<fn(&tidings_sim::World) -> Result<(), String>>();
}
fn c18() where tidings_sim::check::Promise: Send + Sync + Clone + Copy + std::fmt::Debug {}
use tidings_sim::check::Withdrawn as _;
fn c19() { of(any::<&tidings_sim::check::Withdrawn>()).is::<std::collections::BTreeMap<(_, _), _>>(); }
use tidings_sim::check::all_views_equal as _;
fn c20() { of(&tidings_sim::check::all_views_equal(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::all_were_told_the_same as _;
fn c21() { of(&tidings_sim::check::all_were_told_the_same(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::datagram_fits as _;
fn c22() { of(&tidings_sim::check::datagram_fits(any::<&[u8]>())).is::<Result<(), String>>(); }
use tidings_sim::check::nobody_stopped as _;
fn c23() { of(&tidings_sim::check::nobody_stopped(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::nothing_else_is_listed as _;
fn c24() { of(&tidings_sim::check::nothing_else_is_listed(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::nothing_withdrawn_returns as _;
fn c25() { of(&tidings_sim::check::nothing_withdrawn_returns(any::<&tidings_sim::check::Withdrawn>(), any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::check::one_start_per_owner as _;
fn c26() { of(&tidings_sim::check::one_start_per_owner(any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::check::only_what_was_made as _;
fn c27() { of(&tidings_sim::check::only_what_was_made(any::<&tidings_sim::check::Ledger>(), any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::check::own_records_are_listed as _;
use tidings_sim::check::queues_are_bounded as _;
fn c28() { of(&tidings_sim::check::queues_are_bounded(any::<&_>())).is::<Result<(), String>>(); }
use tidings_sim::check::registered_records_are_listed as _;
fn c29() { of(&tidings_sim::check::registered_records_are_listed(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::settled as _;
fn c30() { of(&tidings_sim::check::settled(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::the_dead_are_gone as _;
fn c31() { of(&tidings_sim::check::the_dead_are_gone(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::the_living_are_seen as _;
fn c32() { of(&tidings_sim::check::the_living_are_seen(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::true_members as _;
fn c33() { of(&tidings_sim::check::true_members(any::<&tidings_sim::World>())).is::<u64>(); }
use tidings_sim::check::versions_are_used_once as _;
fn c34() { of(&tidings_sim::check::versions_are_used_once(any::<&[(_, _)]>())).is::<Result<(), String>>(); }
use tidings_sim::check::versions_never_fall as _;
fn c35() { of(&tidings_sim::check::versions_never_fall(any::<&mut tidings_sim::check::Highest>(), any::<&[tidings_sim::check::Listed]>())).is::<Result<(), String>>(); }
use tidings_sim::check::views_agree as _;
fn c36() { of(&tidings_sim::check::views_agree(any::<&tidings_sim::World>())).is::<bool>(); }
use tidings_sim::check::views_are_true as _;
fn c37() { of(&tidings_sim::check::views_are_true(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::watermarks_are_true as _;
fn c38() { of(&tidings_sim::check::watermarks_are_true(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::compare as _;
use tidings_sim::compare::Comparison as _;
fn c39() {
let tidings_sim::compare::Comparison { rows: _ } = any::<&tidings_sim::compare::Comparison>();
of(&any::<&tidings_sim::compare::Comparison>().rows).is::<Vec<tidings_sim::compare::Row>>();
of(&<tidings_sim::compare::Comparison>::new(any::<&[tidings_sim::report::Found]>(), any::<&[tidings_sim::report::Found]>())).is::<Result<tidings_sim::compare::Comparison, String>>();
of(&<tidings_sim::compare::Comparison>::is_alike(any::<&tidings_sim::compare::Comparison>())).is::<bool>();
}
fn c40() where tidings_sim::compare::Comparison: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::compare::RATIO_MAX as _;
fn c41() { of(&tidings_sim::compare::RATIO_MAX).is::<f64>(); }
use tidings_sim::compare::RATIO_MIN as _;
fn c42() { of(&tidings_sim::compare::RATIO_MIN).is::<f64>(); }
use tidings_sim::compare::Row as _;
fn c43() {
let tidings_sim::compare::Row { experiment: _, figure: _, members: _, real_ms: _, simulated_ms: _ } = any::<&tidings_sim::compare::Row>();
of(&any::<&tidings_sim::compare::Row>().experiment).is::<&'static str>();
of(&any::<&tidings_sim::compare::Row>().figure).is::<&'static str>();
of(&any::<&tidings_sim::compare::Row>().members).is::<usize>();
of(&any::<&tidings_sim::compare::Row>().real_ms).is::<f64>();
of(&any::<&tidings_sim::compare::Row>().simulated_ms).is::<f64>();
of(&<tidings_sim::compare::Row>::ratio(any::<&tidings_sim::compare::Row>())).is::<f64>();
of(&<tidings_sim::compare::Row>::is_alike(any::<&tidings_sim::compare::Row>())).is::<bool>();
}
fn c44() where tidings_sim::compare::Row: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::experiment as _;
use tidings_sim::experiment::ALL as _;
fn c45() { of(&tidings_sim::experiment::ALL).is::<&[tidings_sim::experiment::Experiment]>(); }
use tidings_sim::experiment::Experiment as _;
fn c46() {
let tidings_sim::experiment::Experiment { name: _, about: _, nodes: _, run: _, targets: _, is_run_twice: _ } = any::<&tidings_sim::experiment::Experiment>();
of(&any::<&tidings_sim::experiment::Experiment>().name).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Experiment>().about).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Experiment>().nodes).is::<usize>();
of(&any::<&tidings_sim::experiment::Experiment>().run).is::<fn(&mut tidings_sim::World, usize) -> Result<Vec<tidings_sim::experiment::Figure>, String>>();
of(&any::<&tidings_sim::experiment::Experiment>().targets).is::<&'static [tidings_sim::experiment::Target]>();
of(&any::<&tidings_sim::experiment::Experiment>().is_run_twice).is::<bool>();
}
fn c47() where tidings_sim::experiment::Experiment: Send + Sync + Clone + Copy + std::fmt::Debug {}
use tidings_sim::experiment::Figure as _;
fn c48() {
let tidings_sim::experiment::Figure { name: _, value: _ } = any::<&tidings_sim::experiment::Figure>();
of(&any::<&tidings_sim::experiment::Figure>().name).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Figure>().value).is::<f64>();
}
fn c49() where tidings_sim::experiment::Figure: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {}
use tidings_sim::experiment::Setting as _;
fn c50() {
let tidings_sim::experiment::Setting { nodes: _, network: _ } = any::<&tidings_sim::experiment::Setting>();
of(&any::<&tidings_sim::experiment::Setting>().nodes).is::<Option<usize>>();
of(&any::<&tidings_sim::experiment::Setting>().network).is::<Option<tidings_sim::link::Preset>>();
of(&<tidings_sim::experiment::Setting>::world(any::<&tidings_sim::experiment::Setting>(), any::<u64>())).is::<tidings_sim::World>();
}
fn c51() where tidings_sim::experiment::Setting: Send + Sync + Clone + Copy + Default + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::experiment::Target as _;
fn c52() {
let tidings_sim::experiment::Target { figure: _, quantile: _, at_most: _ } = any::<&tidings_sim::experiment::Target>();
of(&any::<&tidings_sim::experiment::Target>().figure).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Target>().quantile).is::<f64>();
of(&any::<&tidings_sim::experiment::Target>().at_most).is::<f64>();
}
fn c53() where tidings_sim::experiment::Target: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {}
use tidings_sim::experiment::change as _;
fn c54() { of(&tidings_sim::experiment::change(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::converge as _;
fn c55() { of(&tidings_sim::experiment::converge(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::crash as _;
fn c56() { of(&tidings_sim::experiment::crash(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::idle as _;
fn c57() { of(&tidings_sim::experiment::idle(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::join as _;
fn c58() { of(&tidings_sim::experiment::join(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::late_joiner as _;
fn c59() { of(&tidings_sim::experiment::late_joiner(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::leave as _;
fn c60() { of(&tidings_sim::experiment::leave(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::promise as _;
fn c61() { of(&tidings_sim::experiment::promise(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::restart as _;
fn c62() { of(&tidings_sim::experiment::restart(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::split as _;
fn c63() { of(&tidings_sim::experiment::split(any::<&mut tidings_sim::World>(), any::<usize>(), any::<&[std::time::Duration]>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::experiment::trouble as _;
fn c64() { of(&tidings_sim::experiment::trouble(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>(); }
use tidings_sim::fault as _;
use tidings_sim::fault::Fault as _;
fn c65() {
if let tidings_sim::fault::Fault::Crash(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Restart(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::fault::RestartWith>(); }
if let tidings_sim::fault::Fault::Leave(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Drain(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Split(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<Vec<tidings_sim::HostIndex>>>(); }
if let tidings_sim::fault::Fault::Cut(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Loss(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<tidings_sim::units::Share>(); }
if let tidings_sim::fault::Fault::LossAt(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::units::Share>(); }
if let tidings_sim::fault::Fault::Freeze(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Block(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Isolate(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::Fault::Slow(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::units::Span>(); }
if let tidings_sim::fault::Fault::ClockRate(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<f64>(); }
if let tidings_sim::fault::Fault::ClockStep(f0, f1) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<i64>(); }
if let tidings_sim::fault::Fault::DiskFull(f0) = any::<&tidings_sim::fault::Fault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
of(&<tidings_sim::fault::Fault>::name(any::<&tidings_sim::fault::Fault>())).is::<&'static str>();
of(&<tidings_sim::fault::Fault>::begin(any::<&tidings_sim::fault::Fault>(), any::<&mut tidings_sim::World>())).is::<Result<tidings_sim::fault::Lasting, tidings_sim::fault::FaultError>>();
}
fn c66() where tidings_sim::fault::Fault: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::fault::FaultError as _;
fn c67() {
if let tidings_sim::fault::FaultError::NotRunning { what, host } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); of(host).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::fault::FaultError::Running { what, host } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); of(host).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::fault::FaultError::NoEffect { what, shows } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); of(shows).is::<&'static str>(); }
if let tidings_sim::fault::FaultError::Refused { host, why } = any::<&tidings_sim::fault::FaultError>() { of(host).is::<tidings_sim::HostIndex>(); of(why).is::<String>(); }
}
fn c68() where tidings_sim::fault::FaultError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::fault::Lasting as _;
fn c69() {
of(&<tidings_sim::fault::Lasting>::end(any::<&tidings_sim::fault::Lasting>(), any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::fault::Lasting>::had_effect(any::<&tidings_sim::fault::Lasting>(), any::<&tidings_sim::World>())).is::<Result<(), tidings_sim::fault::FaultError>>();
}
fn c70() where tidings_sim::fault::Lasting: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::fault::RestartWith as _;
fn c71() {
{ use tidings_sim::fault::RestartWith as Closed; match any::<&tidings_sim::fault::RestartWith>() { Closed::Data { .. } | Closed::Nothing { .. } | Closed::Id { .. } => {} } }
if let tidings_sim::fault::RestartWith::Data = any::<&tidings_sim::fault::RestartWith>() { }
if let tidings_sim::fault::RestartWith::Nothing = any::<&tidings_sim::fault::RestartWith>() { }
if let tidings_sim::fault::RestartWith::Id = any::<&tidings_sim::fault::RestartWith>() { }
}
fn c72() where tidings_sim::fault::RestartWith: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
fn c73<'de>(x: tidings_sim::fault::RestartWith) -> impl serde::Deserialize<'de> { x }
use tidings_sim::foca_node as _;
use tidings_sim::foca_node::FocaNode as _;
fn c74() {
of(&<tidings_sim::foca_node::FocaNode>::new(any::<_>(), any::<std::sync::Arc<str>>(), any::<&tidings_sim::foca_node::FocaSettings>(), any::<usize>(), any::<Vec<_>>(), any::<u64>(), any::<_>())).is::<tidings_sim::foca_node::FocaNode>();
of(&<tidings_sim::foca_node::FocaNode>::preload(any::<&mut tidings_sim::foca_node::FocaNode>(), any::<_>(), any::<&[_]>())).is::<()>();
of(&<tidings_sim::foca_node::FocaNode>::handle(any::<&mut tidings_sim::foca_node::FocaNode>(), any::<_>(), any::<_>(), any::<&mut _>())).is::<Result<(), _>>();
of(&<tidings_sim::foca_node::FocaNode>::next_wake(any::<&tidings_sim::foca_node::FocaNode>())).is::<Option<_>>();
of(&<tidings_sim::foca_node::FocaNode>::peer(any::<&tidings_sim::foca_node::FocaNode>())).is::<_>();
of(&<tidings_sim::foca_node::FocaNode>::probes(any::<&tidings_sim::foca_node::FocaNode>())).is::<tidings_sim::foca_node::Probes>();
of(&<tidings_sim::foca_node::FocaNode>::digest(any::<&tidings_sim::foca_node::FocaNode>())).is::<_>();
of(&<tidings_sim::foca_node::FocaNode>::live_members(any::<&tidings_sim::foca_node::FocaNode>())).is::<Vec<_>>();
of(&<tidings_sim::foca_node::FocaNode>::queues(any::<&tidings_sim::foca_node::FocaNode>())).is::<_>();
}
fn c75() where tidings_sim::foca_node::FocaNode: Send + Sync + std::fmt::Debug {}
use tidings_sim::foca_node::FocaSettings as _;
fn c76() {
let tidings_sim::foca_node::FocaSettings { wan: _, suspicion: _, probe_period: _, probe_rtt: _, indirect_probes: _, periodic: _ } = any::<&tidings_sim::foca_node::FocaSettings>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().wan).is::<bool>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().suspicion).is::<Option<f64>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().probe_period).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().probe_rtt).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().indirect_probes).is::<Option<usize>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().periodic).is::<bool>();
of(&<tidings_sim::foca_node::FocaSettings>::config(any::<&tidings_sim::foca_node::FocaSettings>(), any::<usize>())).is::<_>();
}
fn c77() where tidings_sim::foca_node::FocaSettings: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c78<'de>(x: tidings_sim::foca_node::FocaSettings) -> impl serde::Deserialize<'de> where tidings_sim::foca_node::FocaSettings: Default { x }
use tidings_sim::foca_node::Probes as _;
fn c79() {
let tidings_sim::foca_node::Probes { judged: _, failed: _ } = any::<&tidings_sim::foca_node::Probes>();
of(&any::<&tidings_sim::foca_node::Probes>().judged).is::<u64>();
of(&any::<&tidings_sim::foca_node::Probes>().failed).is::<u64>();
}
fn c80() where tidings_sim::foca_node::Probes: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_sim::fuzz as _;
use tidings_sim::fuzz::Kind as _;
fn c81() {
if let tidings_sim::fuzz::Kind::Crash = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Death = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Leave = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Join = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Split = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Cut = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Loss = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::LossAt = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Freeze = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Block = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Isolate = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Slow = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Clock = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Disk = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Churn = any::<&tidings_sim::fuzz::Kind>() { }
if let tidings_sim::fuzz::Kind::Records = any::<&tidings_sim::fuzz::Kind>() { }
of(&<tidings_sim::fuzz::Kind>::name(any::<tidings_sim::fuzz::Kind>())).is::<String>();
}
fn c82() where tidings_sim::fuzz::Kind: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug {}
use tidings_sim::fuzz::draw as _;
fn c83() { of(&tidings_sim::fuzz::draw(any::<u64>(), any::<&[tidings_sim::fuzz::Kind]>())).is::<tidings_sim::scenario::Scenario>(); }
use tidings_sim::fuzz::file as _;
fn c84() { of(&tidings_sim::fuzz::file(any::<&tidings_sim::scenario::Scenario>(), any::<&tidings_sim::run::Outcome>(), any::<&str>())).is::<String>(); }
use tidings_sim::fuzz::shrink as _;
fn c85() { of(&tidings_sim::fuzz::shrink(any::<&tidings_sim::scenario::Scenario>(), any::<u64>())).is::<(tidings_sim::scenario::Scenario, tidings_sim::run::Outcome)>(); }
use tidings_sim::hosts as _;
use tidings_sim::hosts::Hosts as _;
fn c86() { of(&<tidings_sim::hosts::Hosts>::of(any::<&[tidings_sim::HostIndex]>())).is::<tidings_sim::hosts::Hosts>(); }
fn c87(a4: &mut impl rand::Rng) { of(&<tidings_sim::hosts::Hosts>::choose(any::<&tidings_sim::hosts::Hosts>(), any::<&tidings_sim::World>(), any::<usize>(), any::<&std::collections::BTreeMap<String, Vec<tidings_sim::HostIndex>>>(), like(&a4))).is::<Result<Vec<tidings_sim::HostIndex>, tidings_sim::hosts::HostsError>>(); }
fn c88() where tidings_sim::hosts::Hosts: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize + TryFrom<String, Error = tidings_sim::hosts::HostsError> + std::fmt::Display, String: From<tidings_sim::hosts::Hosts> {}
fn c89<'de>(x: tidings_sim::hosts::Hosts) -> impl serde::Deserialize<'de> { x }
use tidings_sim::hosts::HostsError as _;
fn c90() {
{ use tidings_sim::hosts::HostsError as Closed; match any::<&tidings_sim::hosts::HostsError>() { Closed::Unreadable { .. } | Closed::NoSuchHost { .. } | Closed::NoSuchGroup { .. } | Closed::TooFew { .. } => {} } }
if let tidings_sim::hosts::HostsError::Unreadable(f0) = any::<&tidings_sim::hosts::HostsError>() { of(f0).is::<String>(); }
if let tidings_sim::hosts::HostsError::NoSuchHost { host, count } = any::<&tidings_sim::hosts::HostsError>() { of(host).is::<tidings_sim::HostIndex>(); of(count).is::<usize>(); }
if let tidings_sim::hosts::HostsError::NoSuchGroup(f0) = any::<&tidings_sim::hosts::HostsError>() { of(f0).is::<String>(); }
if let tidings_sim::hosts::HostsError::TooFew { wanted, count } = any::<&tidings_sim::hosts::HostsError>() { of(wanted).is::<usize>(); of(count).is::<usize>(); }
}
fn c91() where tidings_sim::hosts::HostsError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::library as _;
use tidings_sim::library::LIBRARY as _;
fn c92() { of(&tidings_sim::library::LIBRARY).is::<&[(&str, &str)]>(); }
use tidings_sim::library::listing as _;
fn c93() { of(&tidings_sim::library::listing()).is::<String>(); }
use tidings_sim::library::scenario as _;
fn c94() { of(&tidings_sim::library::scenario(any::<&str>())).is::<Result<tidings_sim::scenario::Scenario, tidings_sim::scenario::ScenarioError>>(); }
use tidings_sim::library::text as _;
fn c95() { of(&tidings_sim::library::text(any::<&str>())).is::<Option<&'static str>>(); }
use tidings_sim::link as _;
use tidings_sim::link::Burst as _;
fn c96() {
let tidings_sim::link::Burst { begins: _, ends: _, loss_inside: _, loss_outside: _ } = any::<&tidings_sim::link::Burst>();
of(&any::<&tidings_sim::link::Burst>().begins).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::link::Burst>().ends).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::link::Burst>().loss_inside).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::link::Burst>().loss_outside).is::<tidings_sim::units::Share>();
of(&<tidings_sim::link::Burst>::mean_loss(any::<&tidings_sim::link::Burst>())).is::<f64>();
}
fn c97() where tidings_sim::link::Burst: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c98<'de>(x: tidings_sim::link::Burst) -> impl serde::Deserialize<'de> { x }
use tidings_sim::link::DATAGRAM_BYTES_MAX as _;
fn c99() { of(&tidings_sim::link::DATAGRAM_BYTES_MAX).is::<usize>(); }
use tidings_sim::link::Delay as _;
fn c100() {
{ use tidings_sim::link::Delay as Closed; match any::<&tidings_sim::link::Delay>() { Closed::Constant { .. } | Closed::Uniform { .. } | Closed::Normal { .. } | Closed::Lognormal { .. } | Closed::Measured { .. } => {} } }
if let tidings_sim::link::Delay::Constant(f0) = any::<&tidings_sim::link::Delay>() { of(f0).is::<tidings_sim::units::Span>(); }
if let tidings_sim::link::Delay::Uniform(f0, f1) = any::<&tidings_sim::link::Delay>() { of(f0).is::<tidings_sim::units::Span>(); of(f1).is::<tidings_sim::units::Span>(); }
if let tidings_sim::link::Delay::Normal { mean, deviation } = any::<&tidings_sim::link::Delay>() { of(mean).is::<tidings_sim::units::Span>(); of(deviation).is::<tidings_sim::units::Span>(); }
if let tidings_sim::link::Delay::Lognormal { min, median, sigma } = any::<&tidings_sim::link::Delay>() { of(min).is::<tidings_sim::units::Span>(); of(median).is::<tidings_sim::units::Span>(); of(sigma).is::<f64>(); }
if let tidings_sim::link::Delay::Measured(f0) = any::<&tidings_sim::link::Delay>() { of(f0).is::<Vec<tidings_sim::units::Span>>(); }
of(&<tidings_sim::link::Delay>::of_round_trip(any::<std::time::Duration>(), any::<f64>())).is::<tidings_sim::link::Delay>();
of(&<tidings_sim::link::Delay>::typical(any::<&tidings_sim::link::Delay>())).is::<std::time::Duration>();
}
fn c101() where tidings_sim::link::Delay: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c102<'de>(x: tidings_sim::link::Delay) -> impl serde::Deserialize<'de> { x }
use tidings_sim::link::Fate as _;
fn c103() {
{ use tidings_sim::link::Fate as Closed; match any::<&tidings_sim::link::Fate>() { Closed::Arrives { .. } | Closed::Twice { .. } | Closed::Lost { .. } | Closed::Cut { .. } | Closed::Overflow { .. } | Closed::TooLarge { .. } => {} } }
if let tidings_sim::link::Fate::Arrives(f0) = any::<&tidings_sim::link::Fate>() { of(f0).is::<std::time::Duration>(); }
if let tidings_sim::link::Fate::Twice(f0, f1) = any::<&tidings_sim::link::Fate>() { of(f0).is::<std::time::Duration>(); of(f1).is::<std::time::Duration>(); }
if let tidings_sim::link::Fate::Lost = any::<&tidings_sim::link::Fate>() { }
if let tidings_sim::link::Fate::Cut = any::<&tidings_sim::link::Fate>() { }
if let tidings_sim::link::Fate::Overflow = any::<&tidings_sim::link::Fate>() { }
if let tidings_sim::link::Fate::TooLarge = any::<&tidings_sim::link::Fate>() { }
}
fn c104() where tidings_sim::link::Fate: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::link::Link as _;
fn c105() {
of(&<tidings_sim::link::Link>::new(any::<&tidings_sim::link::Network>())).is::<Result<tidings_sim::link::Link, String>>();
of(&<tidings_sim::link::Link>::zone(any::<&tidings_sim::link::Link>(), any::<usize>())).is::<&str>();
of(&<tidings_sim::link::Link>::set_loss(any::<&mut tidings_sim::link::Link>(), any::<f64>())).is::<()>();
of(&<tidings_sim::link::Link>::set_loss_at(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<f64>())).is::<()>();
of(&<tidings_sim::link::Link>::set_isolated(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<bool>())).is::<()>();
of(&<tidings_sim::link::Link>::split(any::<&mut tidings_sim::link::Link>(), any::<&[Vec<usize>]>())).is::<()>();
of(&<tidings_sim::link::Link>::unite(any::<&mut tidings_sim::link::Link>())).is::<()>();
of(&<tidings_sim::link::Link>::cut(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<usize>())).is::<()>();
of(&<tidings_sim::link::Link>::mend(any::<&mut tidings_sim::link::Link>(), any::<usize>(), any::<usize>())).is::<()>();
of(&<tidings_sim::link::Link>::heal(any::<&mut tidings_sim::link::Link>())).is::<()>();
of(&<tidings_sim::link::Link>::calm(any::<&mut tidings_sim::link::Link>())).is::<()>();
of(&<tidings_sim::link::Link>::is_open(any::<&tidings_sim::link::Link>(), any::<usize>(), any::<usize>())).is::<bool>();
}
fn c106(a2: impl IntoIterator<Item = (usize, usize)>) { of(&<tidings_sim::link::Link>::set_pairs(any::<&mut tidings_sim::link::Link>(), any::<tidings_sim::LinkConfig>(), like(&a2))).is::<Result<(), String>>(); }
fn c107(a5: &mut impl rand::Rng) { of(&<tidings_sim::link::Link>::fate(any::<&mut tidings_sim::link::Link>(), any::<_>(), any::<usize>(), any::<usize>(), any::<usize>(), like(&a5))).is::<tidings_sim::link::Fate>(); }
fn c108(a4: &mut impl rand::Rng) { of(&<tidings_sim::link::Link>::stream_delay(any::<&tidings_sim::link::Link>(), any::<usize>(), any::<usize>(), any::<usize>(), like(&a4))).is::<std::time::Duration>(); }
fn c109() where tidings_sim::link::Link: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::link::LinkConfig as _;
fn c110() { of(any::<&tidings_sim::link::LinkConfig>()).is::<tidings_sim::LinkConfig>(); }
use tidings_sim::link::Network as _;
fn c111() {
let tidings_sim::link::Network { base: _, zones: _, rtt: _, jitter: _ } = any::<&tidings_sim::link::Network>();
of(&any::<&tidings_sim::link::Network>().base).is::<tidings_sim::LinkConfig>();
of(&any::<&tidings_sim::link::Network>().zones).is::<Vec<String>>();
of(&any::<&tidings_sim::link::Network>().rtt).is::<Vec<Vec<tidings_sim::units::Span>>>();
of(&any::<&tidings_sim::link::Network>().jitter).is::<tidings_sim::units::Share>();
of(&<tidings_sim::link::Network>::flat(any::<tidings_sim::LinkConfig>())).is::<tidings_sim::link::Network>();
of(&<tidings_sim::link::Network>::round_trip(any::<&tidings_sim::link::Network>())).is::<_>();
}
fn c112() where tidings_sim::link::Network: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings_sim::link::Preset as _;
fn c113() {
{ use tidings_sim::link::Preset as Closed; match any::<&tidings_sim::link::Preset>() { Closed::Loopback { .. } | Closed::Lan { .. } | Closed::Region3 { .. } | Closed::Wan5 { .. } | Closed::Mobile { .. } => {} } }
if let tidings_sim::link::Preset::Loopback = any::<&tidings_sim::link::Preset>() { }
if let tidings_sim::link::Preset::Lan = any::<&tidings_sim::link::Preset>() { }
if let tidings_sim::link::Preset::Region3 = any::<&tidings_sim::link::Preset>() { }
if let tidings_sim::link::Preset::Wan5 = any::<&tidings_sim::link::Preset>() { }
if let tidings_sim::link::Preset::Mobile = any::<&tidings_sim::link::Preset>() { }
of(&<tidings_sim::link::Preset>::ALL).is::<[(&'static str, tidings_sim::link::Preset); 5]>();
of(&<tidings_sim::link::Preset>::name(any::<tidings_sim::link::Preset>())).is::<&'static str>();
of(&<tidings_sim::link::Preset>::network(any::<tidings_sim::link::Preset>())).is::<tidings_sim::link::Network>();
of(&<tidings_sim::link::Preset>::machine(any::<tidings_sim::link::Preset>())).is::<Option<tidings_sim::world::Machine>>();
}
fn c114() where tidings_sim::link::Preset: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize + std::str::FromStr<Err = String> {}
fn c115<'de>(x: tidings_sim::link::Preset) -> impl serde::Deserialize<'de> { x }
use tidings_sim::marks as _;
use tidings_sim::marks::Marks as _;
fn c116() {
of(&<tidings_sim::marks::Marks>::avoided_after(any::<&tidings_sim::marks::Marks>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>(), any::<(_, _)>())).is::<Option<std::time::Duration>>();
of(&<tidings_sim::marks::Marks>::avoided_by_others(any::<&tidings_sim::marks::Marks>(), any::<&std::collections::BTreeSet<(tidings_sim::HostIndex, tidings_sim::HostIndex)>>(), any::<(_, _)>())).is::<usize>();
of(&<tidings_sim::marks::Marks>::changes_per_minute_max(any::<&tidings_sim::marks::Marks>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>())).is::<usize>();
of(&<tidings_sim::marks::Marks>::two_minds_max(any::<&tidings_sim::marks::Marks>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<_>())).is::<std::time::Duration>();
of(&<tidings_sim::marks::Marks>::share_out(any::<&tidings_sim::marks::Marks>(), any::<tidings_sim::watch::Start>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<_>(), any::<_>())).is::<f64>();
of(&<tidings_sim::marks::Marks>::out_and_back(any::<&tidings_sim::marks::Marks>(), any::<tidings_sim::watch::Start>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<(_, _)>(), any::<_>())).is::<(std::time::Duration, std::time::Duration)>();
of(&<tidings_sim::marks::Marks>::told_in(any::<&tidings_sim::marks::Marks>())).is::<Vec<usize>>();
}
fn c117() where tidings_sim::marks::Marks: Send + Sync + Default + std::fmt::Debug {}
use tidings_sim::oracle as _;
use tidings_sim::oracle::ANOMALOUS as _;
fn c118() { of(&tidings_sim::oracle::ANOMALOUS).is::<[usize; 9]>(); }
use tidings_sim::oracle::Anomaly as _;
fn c119() {
{ use tidings_sim::oracle::Anomaly as Closed; match any::<&tidings_sim::oracle::Anomaly>() { Closed::Freeze { .. } | Closed::Block { .. } | Closed::Isolate { .. } => {} } }
if let tidings_sim::oracle::Anomaly::Freeze = any::<&tidings_sim::oracle::Anomaly>() { }
if let tidings_sim::oracle::Anomaly::Block = any::<&tidings_sim::oracle::Anomaly>() { }
if let tidings_sim::oracle::Anomaly::Isolate = any::<&tidings_sim::oracle::Anomaly>() { }
}
fn c120() where tidings_sim::oracle::Anomaly: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::oracle::Comparison as _;
fn c121() {
of(&any::<&tidings_sim::oracle::Comparison>().what).is::<String>();
of(&any::<&tidings_sim::oracle::Comparison>().expected).is::<f64>();
of(&any::<&tidings_sim::oracle::Comparison>().measured).is::<f64>();
of(&any::<&tidings_sim::oracle::Comparison>().tolerance).is::<f64>();
of(&<tidings_sim::oracle::Comparison>::holds(any::<&tidings_sim::oracle::Comparison>())).is::<bool>();
}
fn c122() where tidings_sim::oracle::Comparison: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::oracle::DURATIONS_MS as _;
fn c123() { of(&tidings_sim::oracle::DURATIONS_MS).is::<[u64; 6]>(); }
use tidings_sim::oracle::INTERVALS_MS as _;
fn c124() { of(&tidings_sim::oracle::INTERVALS_MS).is::<[u64; 8]>(); }
use tidings_sim::oracle::Interval as _;
fn c125() {
let tidings_sim::oracle::Interval { runs: _, wrong: _, wrong_at_healthy: _, datagrams: _, simulated_s: _ } = any::<&tidings_sim::oracle::Interval>();
of(&any::<&tidings_sim::oracle::Interval>().runs).is::<u64>();
of(&any::<&tidings_sim::oracle::Interval>().wrong).is::<u64>();
of(&any::<&tidings_sim::oracle::Interval>().wrong_at_healthy).is::<u64>();
of(&any::<&tidings_sim::oracle::Interval>().datagrams).is::<u64>();
of(&any::<&tidings_sim::oracle::Interval>().simulated_s).is::<f64>();
}
fn c126() where tidings_sim::oracle::Interval: Send + Sync + Clone + Copy + Default + std::fmt::Debug {}
use tidings_sim::oracle::false_detection as _;
fn c127() { of(&tidings_sim::oracle::false_detection(any::<u64>())).is::<Vec<tidings_sim::oracle::Comparison>>(); }
use tidings_sim::oracle::first_detection as _;
fn c128() { of(&tidings_sim::oracle::first_detection(any::<u64>())).is::<Vec<tidings_sim::oracle::Comparison>>(); }
use tidings_sim::oracle::lifeguard_interval as _;
fn c129() { of(&tidings_sim::oracle::lifeguard_interval(any::<&tidings_sim::Mode>(), any::<tidings_sim::oracle::Anomaly>(), any::<u64>())).is::<tidings_sim::oracle::Interval>(); }
use tidings_sim::oracle::lifeguard_threshold as _;
fn c130() { of(&tidings_sim::oracle::lifeguard_threshold(any::<u64>())).is::<Vec<tidings_sim::oracle::Comparison>>(); }
use tidings_sim::oracle::message_load as _;
fn c131() { of(&tidings_sim::oracle::message_load()).is::<Vec<tidings_sim::oracle::Comparison>>(); }
use tidings_sim::page as _;
use tidings_sim::page::MeanResult as _;
fn c132() where tidings_sim::page::MeanResult: Send + Sync + Clone + Copy + std::fmt::Debug {}
fn c133<'de>(x: tidings_sim::page::MeanResult) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::ResultFile as _;
fn c134() {
{ use tidings_sim::page::ResultFile as Closed; match any::<&tidings_sim::page::ResultFile>() { Closed::Run { .. } | Closed::Sweep { .. } | Closed::Tune { .. } => {} } }
if let tidings_sim::page::ResultFile::Run(f0) = any::<&tidings_sim::page::ResultFile>() { of(f0).is::<tidings_sim::page::RunResult>(); }
if let tidings_sim::page::ResultFile::Sweep(f0) = any::<&tidings_sim::page::ResultFile>() { of(f0).is::<Vec<tidings_sim::page::SweepRow>>(); }
if let tidings_sim::page::ResultFile::Tune(f0) = any::<&tidings_sim::page::ResultFile>() { of(f0).is::<tidings_sim::tune::TuneFile>(); }
}
fn c135() where tidings_sim::page::ResultFile: Send + Sync + std::fmt::Debug {}
fn c136<'de>(x: tidings_sim::page::ResultFile) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::RunResult as _;
fn c137() where tidings_sim::page::RunResult: Send + Sync + std::fmt::Debug {}
fn c138<'de>(x: tidings_sim::page::RunResult) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::SweepRow as _;
fn c139() where tidings_sim::page::SweepRow: Send + Sync + std::fmt::Debug {}
fn c140<'de>(x: tidings_sim::page::SweepRow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::page::page as _;
fn c141() { of(&tidings_sim::page::page(any::<&[(String, tidings_sim::page::ResultFile)]>())).is::<String>(); }
use tidings_sim::process as _;
use tidings_sim::process::Process as _;
fn c142() {
{ use tidings_sim::process::Process as Closed; match any::<&tidings_sim::process::Process>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } }
if let tidings_sim::process::Process::Tidings(f0) = any::<&tidings_sim::process::Process>() { of(f0).is::<Box<_>>(); }
if let tidings_sim::process::Process::Foca(f0) = any::<&tidings_sim::process::Process>() { of(f0).is::<Box<tidings_sim::foca_node::FocaNode>>(); }
of(&<tidings_sim::process::Process>::handle(any::<&mut tidings_sim::process::Process>(), any::<_>(), any::<_>(), any::<&mut _>(), any::<&mut _>())).is::<Result<(), _>>();
of(&<tidings_sim::process::Process>::next_wake(any::<&tidings_sim::process::Process>())).is::<Option<_>>();
of(&<tidings_sim::process::Process>::peer(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::digest(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::live_members(any::<&tidings_sim::process::Process>())).is::<Vec<_>>();
of(&<tidings_sim::process::Process>::live_records(any::<&tidings_sim::process::Process>())).is::<Vec<(_, _, _)>>();
of(&<tidings_sim::process::Process>::present_members(any::<&tidings_sim::process::Process>())).is::<Vec<_>>();
of(&<tidings_sim::process::Process>::present_records(any::<&tidings_sim::process::Process>())).is::<Vec<(_, _, _)>>();
of(&<tidings_sim::process::Process>::own_records(any::<&tidings_sim::process::Process>())).is::<Vec<(_, _)>>();
of(&<tidings_sim::process::Process>::counters(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::queues(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::as_tidings(any::<&tidings_sim::process::Process>())).is::<Option<&_>>();
of(&<tidings_sim::process::Process>::as_foca(any::<&tidings_sim::process::Process>())).is::<Option<&tidings_sim::foca_node::FocaNode>>();
}
fn c143() where tidings_sim::process::Process: Send + Sync + std::fmt::Debug {}
use tidings_sim::queue as _;
use tidings_sim::queue::Queue as _;
fn c144<E>() {
of(&<tidings_sim::queue::Queue<E>>::new()).is::<tidings_sim::queue::Queue<E>>();
of(&<tidings_sim::queue::Queue<E>>::push(any::<&mut tidings_sim::queue::Queue<E>>(), any::<_>(), any::<E>())).is::<()>();
of(&<tidings_sim::queue::Queue<E>>::next_at(any::<&tidings_sim::queue::Queue<E>>())).is::<Option<_>>();
of(&<tidings_sim::queue::Queue<E>>::pop_until(any::<&mut tidings_sim::queue::Queue<E>>(), any::<_>())).is::<Option<(_, E)>>();
of(&<tidings_sim::queue::Queue<E>>::is_empty(any::<&tidings_sim::queue::Queue<E>>())).is::<bool>();
}
fn c145<E>(x: tidings_sim::queue::Queue<E>) -> impl Send where E: Send { x }
fn c146<E>(x: tidings_sim::queue::Queue<E>) -> impl Sync where E: Sync { x }
fn c147<E: std::fmt::Debug>(x: tidings_sim::queue::Queue<E>) -> impl std::fmt::Debug { x }
fn c148<E>(x: tidings_sim::queue::Queue<E>) -> impl Default { x }
use tidings_sim::replay as _;
use tidings_sim::replay::End as _;
fn c149() {
if let tidings_sim::replay::End::Recording(f0) = any::<&tidings_sim::replay::End>() { of(f0).is::<_>(); }
if let tidings_sim::replay::End::BrokenOff = any::<&tidings_sim::replay::End>() { }
}
fn c150() where tidings_sim::replay::End: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::replay::Replayed as _;
fn c151() {
of(&any::<&tidings_sim::replay::Replayed>().build).is::<String>();
of(&any::<&tidings_sim::replay::Replayed>().inputs).is::<u64>();
of(&any::<&tidings_sim::replay::Replayed>().lasted).is::<std::time::Duration>();
of(&any::<&tidings_sim::replay::Replayed>().end).is::<tidings_sim::replay::End>();
of(&any::<&tidings_sim::replay::Replayed>().first_difference).is::<Option<(u64, _, String)>>();
of(&any::<&tidings_sim::replay::Replayed>().state).is::<Option<String>>();
of(&<tidings_sim::replay::Replayed>::is_equal(any::<&tidings_sim::replay::Replayed>())).is::<bool>();
}
fn c152() where tidings_sim::replay::Replayed: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::replay::Until as _;
fn c153() {
{ use tidings_sim::replay::Until as Closed; match any::<&tidings_sim::replay::Until>() { Closed::Input { .. } | Closed::Time { .. } => {} } }
if let tidings_sim::replay::Until::Input(f0) = any::<&tidings_sim::replay::Until>() { of(f0).is::<u64>(); }
if let tidings_sim::replay::Until::Time(f0) = any::<&tidings_sim::replay::Until>() { of(f0).is::<std::time::Duration>(); }
}
fn c154() where tidings_sim::replay::Until: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::replay::replay as _;
fn c155(a0: impl std::io::Read) { of(&tidings_sim::replay::replay(like(&a0), any::<Option<tidings_sim::replay::Until>>(), any::<Option<Box<dyn std::io::Write + Send>>>())).is::<Result<tidings_sim::replay::Replayed, _>>(); }
use tidings_sim::report as _;
use tidings_sim::report::Found as _;
fn c156() {
let tidings_sim::report::Found { experiment: _, members: _, by: _, holds: _, figures: _ } = any::<&tidings_sim::report::Found>();
of(&any::<&tidings_sim::report::Found>().experiment).is::<String>();
of(&any::<&tidings_sim::report::Found>().members).is::<usize>();
of(&any::<&tidings_sim::report::Found>().by).is::<String>();
of(&any::<&tidings_sim::report::Found>().holds).is::<bool>();
of(&any::<&tidings_sim::report::Found>().figures).is::<Vec<tidings_sim::report::FoundFigure>>();
}
fn c157() where tidings_sim::report::Found: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c158<'de>(x: tidings_sim::report::Found) -> impl serde::Deserialize<'de> { x }
use tidings_sim::report::FoundFigure as _;
fn c159() {
let tidings_sim::report::FoundFigure { name: _, unit: _, samples: _, p50: _, p99: _, max: _, mean: _ } = any::<&tidings_sim::report::FoundFigure>();
of(&any::<&tidings_sim::report::FoundFigure>().name).is::<String>();
of(&any::<&tidings_sim::report::FoundFigure>().unit).is::<Option<String>>();
of(&any::<&tidings_sim::report::FoundFigure>().samples).is::<usize>();
of(&any::<&tidings_sim::report::FoundFigure>().p50).is::<Option<f64>>();
of(&any::<&tidings_sim::report::FoundFigure>().p99).is::<Option<f64>>();
of(&any::<&tidings_sim::report::FoundFigure>().max).is::<Option<f64>>();
of(&any::<&tidings_sim::report::FoundFigure>().mean).is::<Option<f64>>();
}
fn c160() where tidings_sim::report::FoundFigure: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c161<'de>(x: tidings_sim::report::FoundFigure) -> impl serde::Deserialize<'de> { x }
use tidings_sim::report::Outcome as _;
fn c162() {
let tidings_sim::report::Outcome { seed: _, hash: _, result: _ } = any::<&tidings_sim::report::Outcome>();
of(&any::<&tidings_sim::report::Outcome>().seed).is::<u64>();
of(&any::<&tidings_sim::report::Outcome>().hash).is::<u64>();
of(&any::<&tidings_sim::report::Outcome>().result).is::<Result<Vec<tidings_sim::experiment::Figure>, String>>();
}
fn c163() where tidings_sim::report::Outcome: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::report::Summary as _;
fn c164() {
of(&<tidings_sim::report::Summary>::new(any::<tidings_sim::experiment::Experiment>(), any::<tidings_sim::experiment::Setting>(), any::<Vec<tidings_sim::report::Outcome>>())).is::<tidings_sim::report::Summary>();
of(&<tidings_sim::report::Summary>::found(any::<&tidings_sim::report::Summary>())).is::<tidings_sim::report::Found>();
of(&<tidings_sim::report::Summary>::is_pass(any::<&tidings_sim::report::Summary>())).is::<bool>();
{ fn takes<'r>(_: impl Iterator<Item = (u64, &'r str)>) {} takes(<tidings_sim::report::Summary>::failures(any::<&tidings_sim::report::Summary>())); }
}
fn c165() where tidings_sim::report::Summary: Send + Sync + Clone + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::report::run_seed as _;
fn c166() { of(&tidings_sim::report::run_seed(any::<&tidings_sim::experiment::Experiment>(), any::<&tidings_sim::experiment::Setting>(), any::<u64>(), any::<Option<Box<dyn std::io::Write + Send>>>())).is::<tidings_sim::report::Outcome>(); }
use tidings_sim::report::run_seeds as _;
fn c167() { of(&tidings_sim::report::run_seeds(any::<&tidings_sim::experiment::Experiment>(), any::<&tidings_sim::experiment::Setting>(), any::<u64>(), any::<u64>())).is::<tidings_sim::report::Summary>(); }
use tidings_sim::run as _;
use tidings_sim::run::Film as _;
fn c168() {
let tidings_sim::run::Film { at_s: _, believed: _, acts: _ } = any::<&tidings_sim::run::Film>();
of(&any::<&tidings_sim::run::Film>().at_s).is::<Vec<f64>>();
of(&any::<&tidings_sim::run::Film>().believed).is::<Vec<Vec<i8>>>();
of(&any::<&tidings_sim::run::Film>().acts).is::<Vec<(f64, String)>>();
}
fn c169() where tidings_sim::run::Film: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default + serde::Serialize {}
fn c170<'de>(x: tidings_sim::run::Film) -> impl serde::Deserialize<'de> { x }
use tidings_sim::run::OnPhase as _;
fn c171() { of(any::<&tidings_sim::run::OnPhase>()).is::<Box<dyn FnMut(tidings_sim::run::Phase, _) + Send>>(); }
use tidings_sim::run::Options as _;
fn c172() {
of(&any::<&tidings_sim::run::Options>().trace).is::<Option<Box<dyn std::io::Write + Send>>>();
of(&any::<&tidings_sim::run::Options>().on_phase).is::<Option<tidings_sim::run::OnPhase>>();
}
fn c173() where tidings_sim::run::Options: Send + Default {}
use tidings_sim::run::Outcome as _;
fn c174() {
let tidings_sim::run::Outcome { seed: _, hash: _, failures: _, figures: _, simulated_s: _, detections_ms: _, film: _ } = any::<&tidings_sim::run::Outcome>();
of(&any::<&tidings_sim::run::Outcome>().seed).is::<u64>();
of(&any::<&tidings_sim::run::Outcome>().hash).is::<String>();
of(&any::<&tidings_sim::run::Outcome>().failures).is::<Vec<String>>();
of(&any::<&tidings_sim::run::Outcome>().figures).is::<std::collections::BTreeMap<String, f64>>();
of(&any::<&tidings_sim::run::Outcome>().simulated_s).is::<f64>();
of(&any::<&tidings_sim::run::Outcome>().detections_ms).is::<Vec<f64>>();
of(&any::<&tidings_sim::run::Outcome>().film).is::<Option<tidings_sim::run::Film>>();
of(&<tidings_sim::run::Outcome>::is_pass(any::<&tidings_sim::run::Outcome>())).is::<bool>();
}
fn c175() where tidings_sim::run::Outcome: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
use tidings_sim::run::Phase as _;
fn c176() {
{ use tidings_sim::run::Phase as Closed; match any::<&tidings_sim::run::Phase>() { Closed::Joined { .. } | Closed::Lasted { .. } | Closed::Settled { .. } => {} } }
if let tidings_sim::run::Phase::Joined = any::<&tidings_sim::run::Phase>() { }
if let tidings_sim::run::Phase::Lasted = any::<&tidings_sim::run::Phase>() { }
if let tidings_sim::run::Phase::Settled = any::<&tidings_sim::run::Phase>() { }
}
fn c177() where tidings_sim::run::Phase: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::run::run as _;
fn c178() { of(&tidings_sim::run::run(any::<&tidings_sim::scenario::Scenario>(), any::<u64>(), any::<tidings_sim::run::Options>())).is::<tidings_sim::run::Outcome>(); }
use tidings_sim::scenario as _;
use tidings_sim::scenario::Churn as _;
fn c179() {
let tidings_sim::scenario::Churn { per_min: _, down_for: _ } = any::<&tidings_sim::scenario::Churn>();
of(&any::<&tidings_sim::scenario::Churn>().per_min).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::scenario::Churn>().down_for).is::<tidings_sim::units::Span>();
}
fn c180() where tidings_sim::scenario::Churn: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c181<'de>(x: tidings_sim::scenario::Churn) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ClockRate as _;
fn c182() {
let tidings_sim::scenario::ClockRate { hosts: _, rate: _ } = any::<&tidings_sim::scenario::ClockRate>();
of(&any::<&tidings_sim::scenario::ClockRate>().hosts).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::ClockRate>().rate).is::<f64>();
}
fn c183() where tidings_sim::scenario::ClockRate: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c184<'de>(x: tidings_sim::scenario::ClockRate) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ClockStep as _;
fn c185() {
let tidings_sim::scenario::ClockStep { hosts: _, by_secs: _ } = any::<&tidings_sim::scenario::ClockStep>();
of(&any::<&tidings_sim::scenario::ClockStep>().hosts).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::ClockStep>().by_secs).is::<i64>();
}
fn c186() where tidings_sim::scenario::ClockStep: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c187<'de>(x: tidings_sim::scenario::ClockStep) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Expect as _;
fn c188() {
let tidings_sim::scenario::Expect { figure: _, at_most: _, at_least: _ } = any::<&tidings_sim::scenario::Expect>();
of(&any::<&tidings_sim::scenario::Expect>().figure).is::<String>();
of(&any::<&tidings_sim::scenario::Expect>().at_most).is::<Option<f64>>();
of(&any::<&tidings_sim::scenario::Expect>().at_least).is::<Option<f64>>();
}
fn c189() where tidings_sim::scenario::Expect: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c190<'de>(x: tidings_sim::scenario::Expect) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::LossAt as _;
fn c191() {
let tidings_sim::scenario::LossAt { hosts: _, share: _ } = any::<&tidings_sim::scenario::LossAt>();
of(&any::<&tidings_sim::scenario::LossAt>().hosts).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::LossAt>().share).is::<tidings_sim::units::Share>();
}
fn c192() where tidings_sim::scenario::LossAt: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c193<'de>(x: tidings_sim::scenario::LossAt) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ModeName as _;
fn c194() {
{ use tidings_sim::scenario::ModeName as Closed; match any::<&tidings_sim::scenario::ModeName>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } }
if let tidings_sim::scenario::ModeName::Tidings = any::<&tidings_sim::scenario::ModeName>() { }
if let tidings_sim::scenario::ModeName::Foca = any::<&tidings_sim::scenario::ModeName>() { }
}
fn c195() where tidings_sim::scenario::ModeName: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
fn c196<'de>(x: tidings_sim::scenario::ModeName) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::PairClass as _;
fn c197() {
let tidings_sim::scenario::PairClass { from: _, to: _, link: _ } = any::<&tidings_sim::scenario::PairClass>();
of(&any::<&tidings_sim::scenario::PairClass>().from).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::PairClass>().to).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::PairClass>().link).is::<tidings_sim::LinkConfig>();
}
fn c198() where tidings_sim::scenario::PairClass: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c199<'de>(x: tidings_sim::scenario::PairClass) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Register as _;
fn c200() {
let tidings_sim::scenario::Register { hosts: _, count: _, bytes: _ } = any::<&tidings_sim::scenario::Register>();
of(&any::<&tidings_sim::scenario::Register>().hosts).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::Register>().count).is::<usize>();
of(&any::<&tidings_sim::scenario::Register>().bytes).is::<tidings_sim::units::Size>();
}
fn c201() where tidings_sim::scenario::Register: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c202<'de>(x: tidings_sim::scenario::Register) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Scenario as _;
fn c203() {
let tidings_sim::scenario::Scenario { mode: _, lasts: _, known_to_fail: _, drawn: _, topology: _, tuning: _, foca: _, groups: _, workload: _, timeline: _, settle: _, expect: _ } = any::<&tidings_sim::scenario::Scenario>();
of(&any::<&tidings_sim::scenario::Scenario>().mode).is::<tidings_sim::scenario::ModeName>();
of(&any::<&tidings_sim::scenario::Scenario>().lasts).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Scenario>().known_to_fail).is::<Option<String>>();
of(&any::<&tidings_sim::scenario::Scenario>().drawn).is::<bool>();
of(&any::<&tidings_sim::scenario::Scenario>().topology).is::<tidings_sim::scenario::Topology>();
of(&any::<&tidings_sim::scenario::Scenario>().tuning).is::<tidings_sim::scenario::TuningSpec>();
of(&any::<&tidings_sim::scenario::Scenario>().foca).is::<tidings_sim::foca_node::FocaSettings>();
of(&any::<&tidings_sim::scenario::Scenario>().groups).is::<std::collections::BTreeMap<String, tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Scenario>().workload).is::<tidings_sim::scenario::Workload>();
of(&any::<&tidings_sim::scenario::Scenario>().timeline).is::<Vec<_>>();
of(&any::<&tidings_sim::scenario::Scenario>().settle).is::<tidings_sim::scenario::Settle>();
of(&any::<&tidings_sim::scenario::Scenario>().expect).is::<Vec<tidings_sim::scenario::Expect>>();
of(&<tidings_sim::scenario::Scenario>::parse(any::<&str>(), any::<&str>())).is::<Result<tidings_sim::scenario::Scenario, tidings_sim::scenario::ScenarioError>>();
of(&<tidings_sim::scenario::Scenario>::to_toml(any::<&tidings_sim::scenario::Scenario>())).is::<String>();
of(&<tidings_sim::scenario::Scenario>::network(any::<&tidings_sim::scenario::Scenario>())).is::<tidings_sim::link::Network>();
of(&<tidings_sim::scenario::Scenario>::mode(any::<&tidings_sim::scenario::Scenario>())).is::<tidings_sim::Mode>();
}
fn c204() where tidings_sim::scenario::Scenario: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c205<'de>(x: tidings_sim::scenario::Scenario) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ScenarioError as _;
fn c206() {
let tidings_sim::scenario::ScenarioError { origin: _, line: _, what: _ } = any::<&tidings_sim::scenario::ScenarioError>();
of(&any::<&tidings_sim::scenario::ScenarioError>().origin).is::<String>();
of(&any::<&tidings_sim::scenario::ScenarioError>().line).is::<usize>();
of(&any::<&tidings_sim::scenario::ScenarioError>().what).is::<String>();
}
fn c207() where tidings_sim::scenario::ScenarioError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display + std::error::Error {}
use tidings_sim::scenario::Settle as _;
fn c208() {
let tidings_sim::scenario::Settle { within: _, stays: _ } = any::<&tidings_sim::scenario::Settle>();
of(&any::<&tidings_sim::scenario::Settle>().within).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Settle>().stays).is::<tidings_sim::units::Span>();
}
fn c209() where tidings_sim::scenario::Settle: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c210<'de>(x: tidings_sim::scenario::Settle) -> impl serde::Deserialize<'de> where tidings_sim::scenario::Settle: Default { x }
use tidings_sim::scenario::Slow as _;
fn c211() {
let tidings_sim::scenario::Slow { hosts: _, by: _ } = any::<&tidings_sim::scenario::Slow>();
of(&any::<&tidings_sim::scenario::Slow>().hosts).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::Slow>().by).is::<tidings_sim::units::Span>();
}
fn c212() where tidings_sim::scenario::Slow: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c213<'de>(x: tidings_sim::scenario::Slow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Step as _;
fn c214() {
of(&any::<&tidings_sim::scenario::Step>().at).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Step>().lasts).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::scenario::Step>().every).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::scenario::Step>().times).is::<Option<u32>>();
of(&any::<&tidings_sim::scenario::Step>().with).is::<Option<tidings_sim::fault::RestartWith>>();
of(&any::<&tidings_sim::scenario::Step>().crash).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().restart).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().leave).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().drain).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().join).is::<Option<usize>>();
of(&any::<&tidings_sim::scenario::Step>().split).is::<Option<Vec<tidings_sim::hosts::Hosts>>>();
of(&any::<&tidings_sim::scenario::Step>().cut).is::<Option<tidings_sim::scenario::Ways>>();
of(&any::<&tidings_sim::scenario::Step>().loss).is::<Option<tidings_sim::units::Share>>();
of(&any::<&tidings_sim::scenario::Step>().loss_at).is::<Option<tidings_sim::scenario::LossAt>>();
of(&any::<&tidings_sim::scenario::Step>().freeze).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().block).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().isolate).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().slow).is::<Option<tidings_sim::scenario::Slow>>();
of(&any::<&tidings_sim::scenario::Step>().clock_rate).is::<Option<tidings_sim::scenario::ClockRate>>();
of(&any::<&tidings_sim::scenario::Step>().clock_step).is::<Option<tidings_sim::scenario::ClockStep>>();
of(&any::<&tidings_sim::scenario::Step>().disk_full).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().churn).is::<Option<tidings_sim::scenario::Churn>>();
of(&any::<&tidings_sim::scenario::Step>().take_address).is::<Option<tidings_sim::scenario::TakeAddress>>();
of(&any::<&tidings_sim::scenario::Step>().register).is::<Option<tidings_sim::scenario::Register>>();
of(&any::<&tidings_sim::scenario::Step>().withdraw).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().canary).is::<Option<tidings_sim::hosts::Hosts>>();
of(&any::<&tidings_sim::scenario::Step>().settle_within).is::<Option<tidings_sim::units::Span>>();
}
fn c215() where tidings_sim::scenario::Step: Send + Sync + Clone + Default + std::fmt::Debug + serde::Serialize {}
fn c216<'de>(x: tidings_sim::scenario::Step) -> impl serde::Deserialize<'de> where tidings_sim::scenario::Step: Default { x }
use tidings_sim::scenario::TakeAddress as _;
fn c217() {
let tidings_sim::scenario::TakeAddress { host: _, of: _ } = any::<&tidings_sim::scenario::TakeAddress>();
of(&any::<&tidings_sim::scenario::TakeAddress>().host).is::<usize>();
of(&any::<&tidings_sim::scenario::TakeAddress>().of).is::<usize>();
}
fn c218() where tidings_sim::scenario::TakeAddress: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c219<'de>(x: tidings_sim::scenario::TakeAddress) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Topology as _;
fn c220() {
of(&any::<&tidings_sim::scenario::Topology>().nodes).is::<usize>();
of(&any::<&tidings_sim::scenario::Topology>().seeds).is::<usize>();
of(&any::<&tidings_sim::scenario::Topology>().network).is::<tidings_sim::link::Preset>();
of(&any::<&tidings_sim::scenario::Topology>().start_within).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Topology>().join_within).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Topology>().rests).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Topology>().preloaded).is::<bool>();
of(&any::<&tidings_sim::scenario::Topology>().link).is::<Option<tidings_sim::LinkConfig>>();
of(&any::<&tidings_sim::scenario::Topology>().zones).is::<Option<Vec<String>>>();
of(&any::<&tidings_sim::scenario::Topology>().rtt).is::<Option<Vec<Vec<tidings_sim::units::Span>>>>();
of(&any::<&tidings_sim::scenario::Topology>().jitter).is::<Option<tidings_sim::units::Share>>();
of(&any::<&tidings_sim::scenario::Topology>().pairs).is::<Vec<tidings_sim::scenario::PairClass>>();
}
fn c221() where tidings_sim::scenario::Topology: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c222<'de>(x: tidings_sim::scenario::Topology) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::TuningSpec as _;
fn c223() {
of(&<tidings_sim::scenario::TuningSpec>::tuning(any::<&tidings_sim::scenario::TuningSpec>())).is::<_>();
of(&<tidings_sim::scenario::TuningSpec>::of(any::<&_>())).is::<tidings_sim::scenario::TuningSpec>();
}
fn c224() where tidings_sim::scenario::TuningSpec: Send + Sync + Clone + Default + std::fmt::Debug + serde::Serialize {}
fn c225<'de>(x: tidings_sim::scenario::TuningSpec) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Ways as _;
fn c226() {
let tidings_sim::scenario::Ways { from: _, to: _ } = any::<&tidings_sim::scenario::Ways>();
of(&any::<&tidings_sim::scenario::Ways>().from).is::<tidings_sim::hosts::Hosts>();
of(&any::<&tidings_sim::scenario::Ways>().to).is::<tidings_sim::hosts::Hosts>();
}
fn c227() where tidings_sim::scenario::Ways: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c228<'de>(x: tidings_sim::scenario::Ways) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Workload as _;
fn c229() {
let tidings_sim::scenario::Workload { instances: _, record_bytes: _, changes_per_s: _, registrations_per_s: _, withdrawals_per_s: _, lookups_per_s: _, readers: _ } = any::<&tidings_sim::scenario::Workload>();
of(&any::<&tidings_sim::scenario::Workload>().instances).is::<usize>();
of(&any::<&tidings_sim::scenario::Workload>().record_bytes).is::<tidings_sim::units::Size>();
of(&any::<&tidings_sim::scenario::Workload>().changes_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().registrations_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().withdrawals_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().lookups_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().readers).is::<usize>();
}
fn c230() where tidings_sim::scenario::Workload: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c231<'de>(x: tidings_sim::scenario::Workload) -> impl serde::Deserialize<'de> where tidings_sim::scenario::Workload: Default { x }
use tidings_sim::scenario::about as _;
fn c232() { of(&tidings_sim::scenario::about(any::<&str>())).is::<String>(); }
use tidings_sim::shadow as _;
use tidings_sim::shadow::Shadow as _;
fn c233() {
of(&<tidings_sim::shadow::Shadow>::belongs_to(any::<usize>())).is::<bool>();
of(&<tidings_sim::shadow::Shadow>::apply(any::<&mut tidings_sim::shadow::Shadow>(), any::<&_>())).is::<()>();
of(&<tidings_sim::shadow::Shadow>::start_of(any::<&tidings_sim::shadow::Shadow>(), any::<_>())).is::<Option<_>>();
<tidings_sim::shadow::Shadow>::offered(any::<&tidings_sim::shadow::Shadow>());
of(&<tidings_sim::shadow::Shadow>::is_known(any::<&tidings_sim::shadow::Shadow>(), any::<&[_]>(), any::<&[(_, _, u64)]>())).is::<Result<(), String>>();
of(&<tidings_sim::shadow::Shadow>::is_all(any::<&tidings_sim::shadow::Shadow>(), any::<&[_]>(), any::<&[(_, _, u64)]>())).is::<Result<(), String>>();
of(&<tidings_sim::shadow::Shadow>::is_like(any::<&tidings_sim::shadow::Shadow>(), any::<&tidings_sim::shadow::Shadow>())).is::<Result<(), String>>();
}
fn c234() where tidings_sim::shadow::Shadow: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings_sim::sweep as _;
use tidings_sim::sweep::Axis as _;
fn c235() {
let tidings_sim::sweep::Axis { name: _, values: _ } = any::<&tidings_sim::sweep::Axis>();
of(&any::<&tidings_sim::sweep::Axis>().name).is::<String>();
of(&any::<&tidings_sim::sweep::Axis>().values).is::<Vec<String>>();
}
fn c236() where tidings_sim::sweep::Axis: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::sweep::Mean as _;
fn c237() {
let tidings_sim::sweep::Mean { mean: _, ci95: _, seeds: _ } = any::<&tidings_sim::sweep::Mean>();
of(&any::<&tidings_sim::sweep::Mean>().mean).is::<f64>();
of(&any::<&tidings_sim::sweep::Mean>().ci95).is::<f64>();
of(&any::<&tidings_sim::sweep::Mean>().seeds).is::<usize>();
}
fn c238() where tidings_sim::sweep::Mean: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + serde::Serialize {}
use tidings_sim::sweep::POINTS_MAX as _;
fn c239() { of(&tidings_sim::sweep::POINTS_MAX).is::<usize>(); }
use tidings_sim::sweep::Row as _;
fn c240() {
let tidings_sim::sweep::Row { point: _, figures: _, failures: _ } = any::<&tidings_sim::sweep::Row>();
of(&any::<&tidings_sim::sweep::Row>().point).is::<Vec<(String, String)>>();
of(&any::<&tidings_sim::sweep::Row>().figures).is::<std::collections::BTreeMap<String, tidings_sim::sweep::Mean>>();
of(&any::<&tidings_sim::sweep::Row>().failures).is::<Vec<(u64, String)>>();
}
fn c241() where tidings_sim::sweep::Row: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
use tidings_sim::sweep::SHOWN as _;
fn c242() { of(&tidings_sim::sweep::SHOWN).is::<&[&str]>(); }
use tidings_sim::sweep::at_point as _;
fn c243() { of(&tidings_sim::sweep::at_point(any::<&str>(), any::<&str>(), any::<&[(String, String)]>())).is::<Result<tidings_sim::scenario::Scenario, tidings_sim::scenario::ScenarioError>>(); }
use tidings_sim::sweep::csv as _;
fn c244(a1: impl std::io::Write) { of(&tidings_sim::sweep::csv(any::<&[tidings_sim::sweep::Row]>(), like(&a1))).is::<Result<(), _>>(); }
use tidings_sim::sweep::mean as _;
fn c245() { of(&tidings_sim::sweep::mean(any::<&[f64]>())).is::<tidings_sim::sweep::Mean>(); }
use tidings_sim::sweep::progress as _;
fn c246() { of(&tidings_sim::sweep::progress(any::<u64>(), any::<bool>())).is::<_>(); }
use tidings_sim::sweep::sweep as _;
fn c247() { of(&tidings_sim::sweep::sweep(any::<&str>(), any::<&str>(), any::<&[tidings_sim::sweep::Axis]>(), any::<u64>(), any::<u64>(), any::<bool>())).is::<Result<Vec<tidings_sim::sweep::Row>, tidings_sim::scenario::ScenarioError>>(); }
use tidings_sim::sweep::table as _;
fn c248() { of(&tidings_sim::sweep::table(any::<&[tidings_sim::sweep::Row]>())).is::<String>(); }
use tidings_sim::trace as _;
use tidings_sim::trace::Clock as _;
fn c249() {
let tidings_sim::trace::Clock { 0: _ } = any::<&tidings_sim::trace::Clock>();
of(&any::<&tidings_sim::trace::Clock>().0).is::<_>();
}
fn c250() where tidings_sim::trace::Clock: Send + Sync + Clone + Copy + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::trace::Trace as _;
fn c251() {
of(&<tidings_sim::trace::Trace>::new()).is::<tidings_sim::trace::Trace>();
of(&<tidings_sim::trace::Trace>::write_lines(any::<&mut tidings_sim::trace::Trace>(), any::<Box<dyn std::io::Write + Send>>())).is::<()>();
of(&<tidings_sim::trace::Trace>::hash(any::<&tidings_sim::trace::Trace>())).is::<u64>();
of(&<tidings_sim::trace::Trace>::input(any::<&mut tidings_sim::trace::Trace>(), any::<_>(), any::<usize>(), any::<&_>())).is::<()>();
of(&<tidings_sim::trace::Trace>::outbox(any::<&mut tidings_sim::trace::Trace>(), any::<_>(), any::<usize>(), any::<&_>())).is::<()>();
of(&<tidings_sim::trace::Trace>::fault(any::<&mut tidings_sim::trace::Trace>(), any::<_>(), any::<&str>())).is::<()>();
}
fn c252() where tidings_sim::trace::Trace: Send + Default + std::fmt::Debug {}
use tidings_sim::tune as _;
use tidings_sim::tune::Answer as _;
fn c253() {
of(&any::<&tidings_sim::tune::Answer>().wishes).is::<tidings_sim::tune::Wishes>();
of(&any::<&tidings_sim::tune::Answer>().candidates).is::<Vec<tidings_sim::tune::Candidate>>();
of(&any::<&tidings_sim::tune::Answer>().chosen).is::<Option<usize>>();
of(&any::<&tidings_sim::tune::Answer>().is_cut_short).is::<bool>();
of(&<tidings_sim::tune::Answer>::file(any::<&tidings_sim::tune::Answer>())).is::<tidings_sim::tune::TuneFile>();
}
fn c254() where tidings_sim::tune::Answer: Send + Sync + Clone + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::tune::Candidate as _;
fn c255() { of(&any::<&tidings_sim::tune::Candidate>().measured).is::<tidings_sim::tune::Measured>(); }
fn c256() where tidings_sim::tune::Candidate: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::tune::Matrix as _;
fn c257() where tidings_sim::tune::Matrix: Send + Sync + Clone + std::fmt::Debug {}
fn c258<'de>(x: tidings_sim::tune::Matrix) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::Measured as _;
fn c259() {
of(&<tidings_sim::tune::Measured>::detect_p99_ms(any::<&tidings_sim::tune::Measured>())).is::<f64>();
of(&<tidings_sim::tune::Measured>::false_per_month(any::<&tidings_sim::tune::Measured>())).is::<f64>();
of(&<tidings_sim::tune::Measured>::false_below(any::<&tidings_sim::tune::Measured>())).is::<f64>();
of(&<tidings_sim::tune::Measured>::bytes_per_s(any::<&tidings_sim::tune::Measured>())).is::<f64>();
}
fn c260() where tidings_sim::tune::Measured: Send + Sync + Clone + std::fmt::Debug + Default {}
use tidings_sim::tune::NetworkName as _;
fn c261() {
{ use tidings_sim::tune::NetworkName as Closed; match any::<&tidings_sim::tune::NetworkName>() { Closed::Preset { .. } | Closed::Measured { .. } => {} } }
if let tidings_sim::tune::NetworkName::Preset(f0, f1) = any::<&tidings_sim::tune::NetworkName>() { of(f0).is::<tidings_sim::link::Preset>(); of(f1).is::<String>(); }
if let tidings_sim::tune::NetworkName::Measured(f0) = any::<&tidings_sim::tune::NetworkName>() { of(f0).is::<tidings_sim::tune::Matrix>(); }
}
fn c262(a1: impl FnOnce(&str) -> std::io::Result<String>) { of(&<tidings_sim::tune::NetworkName>::read(any::<&str>(), like(&a1))).is::<Result<tidings_sim::tune::NetworkName, String>>(); }
fn c263() where tidings_sim::tune::NetworkName: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::tune::Question as _;
fn c264() {
of(&any::<&tidings_sim::tune::Question>().nodes).is::<usize>();
of(&any::<&tidings_sim::tune::Question>().network).is::<tidings_sim::tune::NetworkName>();
of(&any::<&tidings_sim::tune::Question>().loss).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::tune::Question>().wishes).is::<tidings_sim::tune::Wishes>();
of(&any::<&tidings_sim::tune::Question>().candidates).is::<usize>();
of(&any::<&tidings_sim::tune::Question>().seeds).is::<u64>();
of(&any::<&tidings_sim::tune::Question>().from).is::<u64>();
of(&<tidings_sim::tune::Question>::scenario(any::<&tidings_sim::tune::Question>())).is::<Result<tidings_sim::scenario::Scenario, String>>();
}
fn c265() where tidings_sim::tune::Question: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::tune::TuneFile as _;
fn c266() {
let tidings_sim::tune::TuneFile { wishes: _, candidates: _ } = any::<&tidings_sim::tune::TuneFile>();
of(&any::<&tidings_sim::tune::TuneFile>().wishes).is::<tidings_sim::tune::Wishes>();
of(&any::<&tidings_sim::tune::TuneFile>().candidates).is::<Vec<tidings_sim::tune::TuneRow>>();
}
fn c267() where tidings_sim::tune::TuneFile: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c268<'de>(x: tidings_sim::tune::TuneFile) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::TuneRow as _;
fn c269() {
of(&any::<&tidings_sim::tune::TuneRow>().settings).is::<String>();
of(&any::<&tidings_sim::tune::TuneRow>().detect_p99_ms).is::<Option<f64>>();
of(&any::<&tidings_sim::tune::TuneRow>().false_per_month).is::<f64>();
of(&any::<&tidings_sim::tune::TuneRow>().bytes_per_s).is::<f64>();
of(&any::<&tidings_sim::tune::TuneRow>().is_chosen).is::<bool>();
}
fn c270() where tidings_sim::tune::TuneRow: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c271<'de>(x: tidings_sim::tune::TuneRow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::Wishes as _;
fn c272() {
let tidings_sim::tune::Wishes { detect_p99_ms: _, false_per_month: _, bytes_per_s: _ } = any::<&tidings_sim::tune::Wishes>();
of(&any::<&tidings_sim::tune::Wishes>().detect_p99_ms).is::<f64>();
of(&any::<&tidings_sim::tune::Wishes>().false_per_month).is::<f64>();
of(&any::<&tidings_sim::tune::Wishes>().bytes_per_s).is::<f64>();
}
fn c273() where tidings_sim::tune::Wishes: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c274<'de>(x: tidings_sim::tune::Wishes) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::tune as _;
fn c275() { of(&tidings_sim::tune::tune(any::<&tidings_sim::tune::Question>(), any::<bool>(), any::<&(dyn Fn() -> bool + Sync)>())).is::<Result<tidings_sim::tune::Answer, String>>(); }
use tidings_sim::tune::wishes as _;
fn c276() { of(&tidings_sim::tune::wishes(any::<tidings_sim::units::Span>(), any::<f64>(), any::<tidings_sim::units::Rate>())).is::<tidings_sim::tune::Wishes>(); }
use tidings_sim::units as _;
use tidings_sim::units::Rate as _;
fn c277() {
let tidings_sim::units::Rate { 0: _ } = any::<&tidings_sim::units::Rate>();
of(&any::<&tidings_sim::units::Rate>().0).is::<f64>();
}
fn c278() where tidings_sim::units::Rate: Send + Sync + Clone + Copy + PartialEq + PartialOrd + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize {}
fn c279<'de>(x: tidings_sim::units::Rate) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::Share as _;
fn c280() {
let tidings_sim::units::Share { 0: _ } = any::<&tidings_sim::units::Share>();
of(&any::<&tidings_sim::units::Share>().0).is::<f64>();
}
fn c281() where tidings_sim::units::Share: Send + Sync + Clone + Copy + PartialEq + PartialOrd + Default + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize {}
fn c282<'de>(x: tidings_sim::units::Share) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::Size as _;
fn c283() {
let tidings_sim::units::Size { 0: _ } = any::<&tidings_sim::units::Size>();
of(&any::<&tidings_sim::units::Size>().0).is::<usize>();
}
fn c284() where tidings_sim::units::Size: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize {}
fn c285<'de>(x: tidings_sim::units::Size) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::Span as _;
fn c286() {
let tidings_sim::units::Span { 0: _ } = any::<&tidings_sim::units::Span>();
of(&any::<&tidings_sim::units::Span>().0).is::<std::time::Duration>();
of(&<tidings_sim::units::Span>::is_zero(any::<&tidings_sim::units::Span>())).is::<bool>();
of(&<tidings_sim::units::Span>::from_millis(any::<u64>())).is::<tidings_sim::units::Span>();
of(&<tidings_sim::units::Span>::from_secs(any::<u64>())).is::<tidings_sim::units::Span>();
}
fn c287() where tidings_sim::units::Span: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + Default + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize, std::time::Duration: From<tidings_sim::units::Span> {}
fn c288<'de>(x: tidings_sim::units::Span) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::UnitError as _;
fn c289() {
{ use tidings_sim::units::UnitError as Closed; match any::<&tidings_sim::units::UnitError>() { Closed::Number { .. } | Closed::Unit { .. } | Closed::Range { .. } => {} } }
if let tidings_sim::units::UnitError::Number { text } = any::<&tidings_sim::units::UnitError>() { of(text).is::<String>(); }
if let tidings_sim::units::UnitError::Unit { text, known } = any::<&tidings_sim::units::UnitError>() { of(text).is::<String>(); of(known).is::<&'static str>(); }
if let tidings_sim::units::UnitError::Range { text, range } = any::<&tidings_sim::units::UnitError>() { of(text).is::<String>(); of(range).is::<&'static str>(); }
}
fn c290() where tidings_sim::units::UnitError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::watch as _;
use tidings_sim::watch::Canary as _;
fn c291() {
of(&any::<&tidings_sim::watch::Canary>().at).is::<_>();
of(&any::<&tidings_sim::watch::Canary>().waiting).is::<std::collections::BTreeSet<tidings_sim::HostIndex>>();
}
fn c292() where tidings_sim::watch::Canary: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::watch::Downs as _;
fn c293() {
let tidings_sim::watch::Downs { right: _, across: _, anomalous: _, wrong: _, wrong_at_healthy: _ } = any::<&tidings_sim::watch::Downs>();
of(&any::<&tidings_sim::watch::Downs>().right).is::<u64>();
of(&any::<&tidings_sim::watch::Downs>().across).is::<u64>();
of(&any::<&tidings_sim::watch::Downs>().anomalous).is::<u64>();
of(&any::<&tidings_sim::watch::Downs>().wrong).is::<u64>();
of(&any::<&tidings_sim::watch::Downs>().wrong_at_healthy).is::<u64>();
}
fn c294() where tidings_sim::watch::Downs: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_sim::watch::FOLLOWED as _;
fn c295() { of(&tidings_sim::watch::FOLLOWED).is::<char>(); }
use tidings_sim::watch::Loss as _;
fn c296() {
of(&any::<&tidings_sim::watch::Loss>().host).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::watch::Loss>().at).is::<_>();
of(&any::<&tidings_sim::watch::Loss>().first).is::<Option<_>>();
of(&any::<&tidings_sim::watch::Loss>().last).is::<Option<_>>();
of(&<tidings_sim::watch::Loss>::first_after(any::<&tidings_sim::watch::Loss>())).is::<Option<std::time::Duration>>();
of(&<tidings_sim::watch::Loss>::last_after(any::<&tidings_sim::watch::Loss>())).is::<Option<std::time::Duration>>();
}
fn c297() where tidings_sim::watch::Loss: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::watch::Notice as _;
fn c298() {
let tidings_sim::watch::Notice { at: _, observer: _, subject: _, verdict: _ } = any::<&tidings_sim::watch::Notice>();
of(&any::<&tidings_sim::watch::Notice>().at).is::<_>();
of(&any::<&tidings_sim::watch::Notice>().observer).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::watch::Notice>().subject).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::watch::Notice>().verdict).is::<tidings_sim::watch::Verdict>();
}
fn c299() where tidings_sim::watch::Notice: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {}
use tidings_sim::watch::Start as _;
fn c300() { of(any::<&tidings_sim::watch::Start>()).is::<(_, _)>(); }
use tidings_sim::watch::Verdict as _;
fn c301() {
if let tidings_sim::watch::Verdict::True = any::<&tidings_sim::watch::Verdict>() { }
if let tidings_sim::watch::Verdict::Anomalous = any::<&tidings_sim::watch::Verdict>() { }
if let tidings_sim::watch::Verdict::False = any::<&tidings_sim::watch::Verdict>() { }
}
fn c302() where tidings_sim::watch::Verdict: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::watch::Watch as _;
fn c303() {
of(&<tidings_sim::watch::Watch>::new()).is::<tidings_sim::watch::Watch>();
of(&<tidings_sim::watch::Watch>::marks(any::<&tidings_sim::watch::Watch>())).is::<&tidings_sim::marks::Marks>();
of(&<tidings_sim::watch::Watch>::start_on(any::<&tidings_sim::watch::Watch>(), any::<tidings_sim::HostIndex>())).is::<Option<tidings_sim::watch::Start>>();
of(&<tidings_sim::watch::Watch>::losses(any::<&tidings_sim::watch::Watch>())).is::<&[tidings_sim::watch::Loss]>();
of(&<tidings_sim::watch::Watch>::notices(any::<&tidings_sim::watch::Watch>())).is::<&[tidings_sim::watch::Notice]>();
of(&<tidings_sim::watch::Watch>::downs(any::<&tidings_sim::watch::Watch>())).is::<tidings_sim::watch::Downs>();
of(&<tidings_sim::watch::Watch>::ups(any::<&tidings_sim::watch::Watch>())).is::<u64>();
of(&<tidings_sim::watch::Watch>::arrivals(any::<&tidings_sim::watch::Watch>())).is::<&[std::time::Duration]>();
of(&<tidings_sim::watch::Watch>::followed(any::<&tidings_sim::watch::Watch>())).is::<u64>();
of(&<tidings_sim::watch::Watch>::canaries(any::<&tidings_sim::watch::Watch>())).is::<&[tidings_sim::watch::Canary]>();
of(&<tidings_sim::watch::Watch>::follow(any::<&mut tidings_sim::watch::Watch>(), any::<_>(), any::<_>(), any::<_>(), any::<u64>(), any::<std::collections::BTreeSet<tidings_sim::HostIndex>>())).is::<()>();
}
fn c304() where tidings_sim::watch::Watch: Send + Sync + Default + std::fmt::Debug {}
use tidings_sim::world as _;
use tidings_sim::world::Drain as _;
fn c305() {
of(&any::<&tidings_sim::world::Drain>().host).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::world::Drain>().took).is::<std::time::Duration>();
}
fn c306() where tidings_sim::world::Drain: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::world::Fates as _;
fn c307() {
of(&any::<&tidings_sim::world::Fates>().sent).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().lost).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().cut).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().overflowed).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().too_large).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().held).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().held_dropped).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().slowed).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().wakes_missed).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().streams_failed).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().stale_starts).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().skewed_inputs).is::<u64>();
of(&any::<&tidings_sim::world::Fates>().stepped_starts).is::<u64>();
}
fn c308() where tidings_sim::world::Fates: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_sim::world::HOSTS_MAX as _;
fn c309() { of(&tidings_sim::world::HOSTS_MAX).is::<usize>(); }
use tidings_sim::world::HostIndex as _;
use tidings_sim::world::Machine as _;
fn c310() {
of(&any::<&tidings_sim::world::Machine>().processors).is::<usize>();
of(&any::<&tidings_sim::world::Machine>().spawn).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().start).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().input).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().send).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().handshake).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().lateness).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().inbound_max).is::<usize>();
of(&any::<&tidings_sim::world::Machine>().inbound_idle_min).is::<std::time::Duration>();
}
fn c311() where tidings_sim::world::Machine: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::world::Mode as _;
fn c312() { of(any::<&tidings_sim::world::Mode>()).is::<tidings_sim::Mode>(); }
use tidings_sim::world::Traffic as _;
fn c313() {
let tidings_sim::world::Traffic { datagrams: _, datagram_bytes: _, streams: _, stream_packets: _, stream_bytes: _, marked_datagrams: _, marked_streams: _ } = any::<&tidings_sim::world::Traffic>();
of(&any::<&tidings_sim::world::Traffic>().datagrams).is::<u64>();
of(&any::<&tidings_sim::world::Traffic>().datagram_bytes).is::<u64>();
of(&any::<&tidings_sim::world::Traffic>().streams).is::<u64>();
of(&any::<&tidings_sim::world::Traffic>().stream_packets).is::<u64>();
of(&any::<&tidings_sim::world::Traffic>().stream_bytes).is::<u64>();
of(&any::<&tidings_sim::world::Traffic>().marked_datagrams).is::<u64>();
of(&any::<&tidings_sim::world::Traffic>().marked_streams).is::<u64>();
of(&<tidings_sim::world::Traffic>::packets(any::<&tidings_sim::world::Traffic>())).is::<u64>();
of(&<tidings_sim::world::Traffic>::bytes(any::<&tidings_sim::world::Traffic>())).is::<u64>();
}
fn c314() where tidings_sim::world::Traffic: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::ops::Sub<Output = tidings_sim::world::Traffic> {}
use tidings_sim::world::World as _;
fn c315() { of(any::<&tidings_sim::world::World>()).is::<tidings_sim::World>(); }
use tidings_sim::world::WorldConfig as _;
fn c316() { of(any::<&tidings_sim::world::WorldConfig>()).is::<tidings_sim::WorldConfig>(); }
// Not checked, because it needs a type or trait that has no path here: tidings_sim::check::own_records_are_listed.type
