// Written by tests/releases/rust_api.py. Do not edit.
use crate::type_checks::*;
use tidings_sim::HostIndex as _;
fn c0() { of(any::<&tidings_sim::HostIndex>()).is::<usize>(); }
use tidings_sim::HostSoftware as _;
fn c1() {
{ use tidings_sim::HostSoftware as Closed; match any::<&tidings_sim::HostSoftware>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } }
if let tidings_sim::HostSoftware::Tidings(f0) = any::<&tidings_sim::HostSoftware>() { of(f0).is::<_>(); }
if let tidings_sim::HostSoftware::Foca(f0, f1) = any::<&tidings_sim::HostSoftware>() { of(f0).is::<tidings_sim::foca_node::FocaSettings>(); of(f1).is::<usize>(); }
}
fn c2() where tidings_sim::HostSoftware: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::LinkConfig as _;
fn c3() {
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
fn c4() where tidings_sim::LinkConfig: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c5<'de>(x: tidings_sim::LinkConfig) -> impl serde::Deserialize<'de> where tidings_sim::LinkConfig: Default { x }
use tidings_sim::World as _;
fn c6() {
of(&<tidings_sim::World>::readdress(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::crash(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::kill(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::restart(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::restore(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<_>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::add_clone(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<tidings_sim::HostIndex>();
of(&<tidings_sim::World>::replace(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::restart_without_data(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::freeze(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::pause_process(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::block(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::resume(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::set_isolated(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::set_refusing(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::set_slowness(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::set_loss_at(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::set_clock_rate(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::step_clock(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<i64>())).is::<()>();
of(&<tidings_sim::World>::send_forged_gossip(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::install(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<u8>())).is::<()>();
of(&<tidings_sim::World>::set_disk_full(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<bool>())).is::<()>();
of(&<tidings_sim::World>::set_busy(any::<&mut tidings_sim::World>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::swap_addresses(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::partition(any::<&mut tidings_sim::World>(), any::<&[Vec<tidings_sim::HostIndex>]>())).is::<()>();
of(&<tidings_sim::World>::cut(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::reroute(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::end_cut(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>())).is::<()>();
of(&<tidings_sim::World>::end_partition(any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::World>::end_faults(any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::World>::heal(any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::World>::set_loss(any::<&mut tidings_sim::World>(), any::<f64>())).is::<()>();
of(&<tidings_sim::World>::add_preloaded(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::new(any::<tidings_sim::WorldConfig>())).is::<tidings_sim::World>();
of(&<tidings_sim::World>::add_node(any::<&mut tidings_sim::World>(), any::<&[tidings_sim::HostIndex]>())).is::<tidings_sim::HostIndex>();
of(&<tidings_sim::World>::ground_truth(any::<&tidings_sim::World>())).is::<tidings_sim::world::GroundTruth<'_>>();
of(&<tidings_sim::World>::has_recent_forged_gossip(any::<&tidings_sim::World>())).is::<bool>();
of(&<tidings_sim::World>::register(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<_>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::withdraw(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<&_>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::leave(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::drain(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>(), any::<std::time::Duration>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::request_canary(any::<&mut tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Result<(), _>>();
of(&<tidings_sim::World>::mass_drops(any::<&tidings_sim::World>())).is::<u64>();
of(&<tidings_sim::World>::reader(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<_>>();
of(&<tidings_sim::World>::drains(any::<&tidings_sim::World>())).is::<&[tidings_sim::world::FinishedDrain]>();
of(&<tidings_sim::World>::zone(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<&str>();
of(&<tidings_sim::World>::set_marker(any::<&mut tidings_sim::World>(), any::<Option<Vec<u8>>>())).is::<()>();
of(&<tidings_sim::World>::run_until(any::<&mut tidings_sim::World>(), any::<_>())).is::<()>();
of(&<tidings_sim::World>::run_for(any::<&mut tidings_sim::World>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::World>::run_until_settled(any::<&mut tidings_sim::World>(), any::<std::time::Duration>())).is::<Option<_>>();
of(&<tidings_sim::World>::machine(any::<&tidings_sim::World>())).is::<Option<&tidings_sim::world::Machine>>();
of(&<tidings_sim::World>::events_processed_at(any::<&tidings_sim::World>())).is::<_>();
of(&<tidings_sim::World>::now(any::<&tidings_sim::World>())).is::<_>();
of(&<tidings_sim::World>::rng(any::<&mut tidings_sim::World>())).is::<&mut _>();
of(&<tidings_sim::World>::host_count(any::<&tidings_sim::World>())).is::<usize>();
of(&<tidings_sim::World>::node(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<&tidings_sim::process::Process>>();
of(&<tidings_sim::World>::report_log(any::<&tidings_sim::World>())).is::<&tidings_sim::report_log::ReportLog>();
of(&<tidings_sim::World>::report_log_mut(any::<&mut tidings_sim::World>())).is::<&mut tidings_sim::report_log::ReportLog>();
of(&<tidings_sim::World>::event_view(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<Option<&tidings_sim::event_view::EventView>>();
{ fn takes<'r>(_: impl Iterator<Item = (tidings_sim::HostIndex, &'r tidings_sim::process::Process)>) {} takes(<tidings_sim::World>::running(any::<&tidings_sim::World>())); }
<tidings_sim::World>::registered(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>());
<tidings_sim::World>::fatals(any::<&tidings_sim::World>());
of(&<tidings_sim::World>::view_changes(any::<&tidings_sim::World>())).is::<u64>();
of(&<tidings_sim::World>::traffic_of(any::<&tidings_sim::World>(), any::<tidings_sim::HostIndex>())).is::<tidings_sim::world::HostTraffic>();
of(&<tidings_sim::World>::traffic(any::<&tidings_sim::World>())).is::<tidings_sim::world::HostTraffic>();
of(&<tidings_sim::World>::fates(any::<&tidings_sim::World>())).is::<tidings_sim::world::WorldCounters>();
of(&<tidings_sim::World>::hash(any::<&tidings_sim::World>())).is::<u64>();
of(&<tidings_sim::World>::write_trace(any::<&mut tidings_sim::World>(), any::<Box<dyn std::io::Write + Send>>())).is::<()>();
of(&<tidings_sim::World>::seed(any::<&tidings_sim::World>())).is::<u64>();
}
fn c7(a2: impl IntoIterator<Item = (tidings_sim::HostIndex, tidings_sim::HostIndex)>) { of(&<tidings_sim::World>::set_pairs(any::<&mut tidings_sim::World>(), any::<tidings_sim::LinkConfig>(), like(&a2))).is::<Result<(), String>>(); }
fn c8(a2: impl FnMut(&tidings_sim::World) -> bool) { of(&<tidings_sim::World>::run_until_cond(any::<&mut tidings_sim::World>(), any::<std::time::Duration>(), like(&a2))).is::<Option<_>>(); }
fn c9(a1: impl FnOnce(&tidings_sim::world::Machine) -> std::time::Duration) { of(&<tidings_sim::World>::occupy(any::<&mut tidings_sim::World>(), like(&a1))).is::<_>(); }
fn c10() where tidings_sim::World: Send + std::fmt::Debug {}
use tidings_sim::WorldConfig as _;
fn c11() {
let tidings_sim::WorldConfig { seed: _, network: _, cluster: _, mode: _, machine: _, views: _, receive_buffer: _ } = any::<&tidings_sim::WorldConfig>();
of(&any::<&tidings_sim::WorldConfig>().seed).is::<u64>();
of(&any::<&tidings_sim::WorldConfig>().network).is::<tidings_sim::link::Network>();
of(&any::<&tidings_sim::WorldConfig>().cluster).is::<std::sync::Arc<str>>();
of(&any::<&tidings_sim::WorldConfig>().mode).is::<tidings_sim::HostSoftware>();
of(&any::<&tidings_sim::WorldConfig>().machine).is::<Option<tidings_sim::world::Machine>>();
of(&any::<&tidings_sim::WorldConfig>().views).is::<usize>();
of(&any::<&tidings_sim::WorldConfig>().receive_buffer).is::<Option<u32>>();
of(&<tidings_sim::WorldConfig>::new(any::<u64>())).is::<tidings_sim::WorldConfig>();
}
fn c12() where tidings_sim::WorldConfig: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::agents as _;
use tidings_sim::agents::HistoryOutcome as _;
fn c13() {
of(&any::<&tidings_sim::agents::HistoryOutcome>().seed).is::<u64>();
of(&any::<&tidings_sim::agents::HistoryOutcome>().violation).is::<Option<String>>();
of(&any::<&tidings_sim::agents::HistoryOutcome>().acknowledged).is::<usize>();
of(&any::<&tidings_sim::agents::HistoryOutcome>().faults).is::<usize>();
of(&any::<&tidings_sim::agents::HistoryOutcome>().has_wrong_clocks).is::<bool>();
of(&any::<&tidings_sim::agents::HistoryOutcome>().has_small_bounds).is::<bool>();
of(&any::<&tidings_sim::agents::HistoryOutcome>().hash).is::<u64>();
}
fn c14() where tidings_sim::agents::HistoryOutcome: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::agents::run_histories as _;
fn c15() { of(&tidings_sim::agents::run_histories(any::<u64>(), any::<u64>())).is::<Vec<tidings_sim::agents::HistoryOutcome>>(); }
use tidings_sim::check as _;
use tidings_sim::check::CONVERGENCE_CHECKS as _;
fn c16() { of(&tidings_sim::check::CONVERGENCE_CHECKS).is::<&[tidings_sim::check::ConvergenceCheck]>(); }
use tidings_sim::check::ConvergenceCheck as _;
fn c17() {
let tidings_sim::check::ConvergenceCheck { name: _, guaranteed_by: _, check: _ } = any::<&tidings_sim::check::ConvergenceCheck>();
of(&any::<&tidings_sim::check::ConvergenceCheck>().name).is::<&'static str>();
of(&any::<&tidings_sim::check::ConvergenceCheck>().guaranteed_by).is::<&'static str>();
of(&any::<&tidings_sim::check::ConvergenceCheck>().check).is::<fn(&tidings_sim::World) -> Result<(), String>>();
}
fn c18() where tidings_sim::check::ConvergenceCheck: Send + Sync + Clone + Copy + std::fmt::Debug {}
use tidings_sim::check::HighestVersions as _;
fn c19() { of(any::<&tidings_sim::check::HighestVersions>()).is::<std::collections::BTreeMap<(_, _), _>>(); }
use tidings_sim::check::ListedRecord as _;
fn c20() { of(any::<&tidings_sim::check::ListedRecord>()).is::<(_, _, _)>(); }
use tidings_sim::check::PublishedVersions as _;
fn c21() { of(any::<&tidings_sim::check::PublishedVersions>()).is::<std::collections::BTreeMap<(_, _), std::collections::BTreeSet<_>>>(); }
use tidings_sim::check::WithdrawnVersions as _;
fn c22() { of(any::<&tidings_sim::check::WithdrawnVersions>()).is::<std::collections::BTreeMap<(_, _), _>>(); }
use tidings_sim::check::all_views_equal as _;
fn c23() { of(&tidings_sim::check::all_views_equal(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::datagram_fits as _;
fn c24() { of(&tidings_sim::check::datagram_fits(any::<&[u8]>())).is::<Result<(), String>>(); }
use tidings_sim::check::events_add_up_to_the_views as _;
fn c25() { of(&tidings_sim::check::events_add_up_to_the_views(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::no_node_has_stopped as _;
fn c26() { of(&tidings_sim::check::no_node_has_stopped(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::nothing_else_is_listed as _;
fn c27() { of(&tidings_sim::check::nothing_else_is_listed(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::nothing_withdrawn_returns as _;
fn c28() { of(&tidings_sim::check::nothing_withdrawn_returns(any::<&tidings_sim::check::WithdrawnVersions>(), any::<&[tidings_sim::check::ListedRecord]>())).is::<Result<(), String>>(); }
use tidings_sim::check::one_start_per_owner as _;
fn c29() { of(&tidings_sim::check::one_start_per_owner(any::<&[tidings_sim::check::ListedRecord]>())).is::<Result<(), String>>(); }
use tidings_sim::check::only_published_versions_are_listed as _;
fn c30() { of(&tidings_sim::check::only_published_versions_are_listed(any::<&tidings_sim::check::PublishedVersions>(), any::<&[tidings_sim::check::ListedRecord]>())).is::<Result<(), String>>(); }
use tidings_sim::check::own_records_are_listed as _;
use tidings_sim::check::queues_are_bounded as _;
fn c31() { of(&tidings_sim::check::queues_are_bounded(any::<&_>())).is::<Result<(), String>>(); }
use tidings_sim::check::registered_records_are_listed as _;
fn c32() { of(&tidings_sim::check::registered_records_are_listed(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::running_members_are_listed as _;
fn c33() { of(&tidings_sim::check::running_members_are_listed(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::settled as _;
fn c34() { of(&tidings_sim::check::settled(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::stopped_members_are_not_listed as _;
fn c35() { of(&tidings_sim::check::stopped_members_are_not_listed(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::stopped_members_listed_max as _;
fn c36() { of(&tidings_sim::check::stopped_members_listed_max(any::<&tidings_sim::World>())).is::<usize>(); }
use tidings_sim::check::true_members as _;
fn c37() { of(&tidings_sim::check::true_members(any::<&tidings_sim::World>())).is::<u64>(); }
use tidings_sim::check::versions_are_used_once as _;
fn c38() { of(&tidings_sim::check::versions_are_used_once(any::<&[(_, _)]>())).is::<Result<(), String>>(); }
use tidings_sim::check::versions_never_fall as _;
fn c39() { of(&tidings_sim::check::versions_never_fall(any::<&mut tidings_sim::check::HighestVersions>(), any::<&[tidings_sim::check::ListedRecord]>())).is::<Result<(), String>>(); }
use tidings_sim::check::views_agree as _;
fn c40() { of(&tidings_sim::check::views_agree(any::<&tidings_sim::World>())).is::<bool>(); }
use tidings_sim::check::views_are_true as _;
fn c41() { of(&tidings_sim::check::views_are_true(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::check::watermarks_are_true as _;
fn c42() { of(&tidings_sim::check::watermarks_are_true(any::<&tidings_sim::World>())).is::<Result<(), String>>(); }
use tidings_sim::compare as _;
use tidings_sim::compare::ComparedMedian as _;
fn c43() {
let tidings_sim::compare::ComparedMedian { experiment: _, figure: _, members: _, real_ms: _, simulated_ms: _ } = any::<&tidings_sim::compare::ComparedMedian>();
of(&any::<&tidings_sim::compare::ComparedMedian>().experiment).is::<&'static str>();
of(&any::<&tidings_sim::compare::ComparedMedian>().figure).is::<&'static str>();
of(&any::<&tidings_sim::compare::ComparedMedian>().members).is::<usize>();
of(&any::<&tidings_sim::compare::ComparedMedian>().real_ms).is::<f64>();
of(&any::<&tidings_sim::compare::ComparedMedian>().simulated_ms).is::<f64>();
of(&<tidings_sim::compare::ComparedMedian>::ratio(any::<&tidings_sim::compare::ComparedMedian>())).is::<f64>();
of(&<tidings_sim::compare::ComparedMedian>::is_alike(any::<&tidings_sim::compare::ComparedMedian>())).is::<bool>();
}
fn c44() where tidings_sim::compare::ComparedMedian: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::compare::MedianComparison as _;
fn c45() {
let tidings_sim::compare::MedianComparison { rows: _ } = any::<&tidings_sim::compare::MedianComparison>();
of(&any::<&tidings_sim::compare::MedianComparison>().rows).is::<Vec<tidings_sim::compare::ComparedMedian>>();
of(&<tidings_sim::compare::MedianComparison>::new(any::<&[tidings_sim::report::ExperimentResults]>(), any::<&[tidings_sim::report::ExperimentResults]>())).is::<Result<tidings_sim::compare::MedianComparison, String>>();
of(&<tidings_sim::compare::MedianComparison>::is_alike(any::<&tidings_sim::compare::MedianComparison>())).is::<bool>();
}
fn c46() where tidings_sim::compare::MedianComparison: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::compare::RATIO_MAX as _;
fn c47() { of(&tidings_sim::compare::RATIO_MAX).is::<f64>(); }
use tidings_sim::compare::RATIO_MIN as _;
fn c48() { of(&tidings_sim::compare::RATIO_MIN).is::<f64>(); }
use tidings_sim::compare::read_results as _;
fn c49() { of(&tidings_sim::compare::read_results(any::<&[std::path::PathBuf]>())).is::<Result<Vec<tidings_sim::report::ExperimentResults>, String>>(); }
use tidings_sim::event_view as _;
use tidings_sim::event_view::EventView as _;
fn c50() {
of(&<tidings_sim::event_view::EventView>::is_kept_for(any::<usize>())).is::<bool>();
of(&<tidings_sim::event_view::EventView>::apply(any::<&mut tidings_sim::event_view::EventView>(), any::<&_>())).is::<()>();
of(&<tidings_sim::event_view::EventView>::start_of(any::<&tidings_sim::event_view::EventView>(), any::<_>())).is::<Option<_>>();
<tidings_sim::event_view::EventView>::present_instances(any::<&tidings_sim::event_view::EventView>());
of(&<tidings_sim::event_view::EventView>::check_against(any::<&tidings_sim::event_view::EventView>(), any::<&[_]>(), any::<&[(_, _, u64)]>())).is::<Result<(), String>>();
of(&<tidings_sim::event_view::EventView>::check_complete(any::<&tidings_sim::event_view::EventView>(), any::<&[_]>(), any::<&[(_, _, u64)]>())).is::<Result<(), String>>();
of(&<tidings_sim::event_view::EventView>::check_equal(any::<&tidings_sim::event_view::EventView>(), any::<&tidings_sim::event_view::EventView>())).is::<Result<(), String>>();
}
fn c51() where tidings_sim::event_view::EventView: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings_sim::experiment as _;
use tidings_sim::experiment::ALL as _;
fn c52() { of(&tidings_sim::experiment::ALL).is::<&[tidings_sim::experiment::Experiment]>(); }
use tidings_sim::experiment::Experiment as _;
fn c53() {
let tidings_sim::experiment::Experiment { name: _, about: _, nodes: _, run: _, targets: _, is_run_twice: _ } = any::<&tidings_sim::experiment::Experiment>();
of(&any::<&tidings_sim::experiment::Experiment>().name).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Experiment>().about).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Experiment>().nodes).is::<usize>();
of(&any::<&tidings_sim::experiment::Experiment>().run).is::<fn(&mut tidings_sim::World, usize) -> Result<Vec<tidings_sim::experiment::Measurement>, String>>();
of(&any::<&tidings_sim::experiment::Experiment>().targets).is::<&'static [tidings_sim::experiment::MeasurementLimit]>();
of(&any::<&tidings_sim::experiment::Experiment>().is_run_twice).is::<bool>();
}
fn c54() where tidings_sim::experiment::Experiment: Send + Sync + Clone + Copy + std::fmt::Debug {}
use tidings_sim::experiment::ExperimentOptions as _;
fn c55() {
let tidings_sim::experiment::ExperimentOptions { nodes: _, network: _ } = any::<&tidings_sim::experiment::ExperimentOptions>();
of(&any::<&tidings_sim::experiment::ExperimentOptions>().nodes).is::<Option<usize>>();
of(&any::<&tidings_sim::experiment::ExperimentOptions>().network).is::<Option<tidings_sim::link::Preset>>();
of(&<tidings_sim::experiment::ExperimentOptions>::world(any::<&tidings_sim::experiment::ExperimentOptions>(), any::<u64>())).is::<tidings_sim::World>();
}
fn c56() where tidings_sim::experiment::ExperimentOptions: Send + Sync + Clone + Copy + Default + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::experiment::Measurement as _;
fn c57() {
let tidings_sim::experiment::Measurement { name: _, value: _ } = any::<&tidings_sim::experiment::Measurement>();
of(&any::<&tidings_sim::experiment::Measurement>().name).is::<&'static str>();
of(&any::<&tidings_sim::experiment::Measurement>().value).is::<f64>();
}
fn c58() where tidings_sim::experiment::Measurement: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {}
use tidings_sim::experiment::MeasurementLimit as _;
fn c59() {
let tidings_sim::experiment::MeasurementLimit { figure: _, quantile: _, at_most: _ } = any::<&tidings_sim::experiment::MeasurementLimit>();
of(&any::<&tidings_sim::experiment::MeasurementLimit>().figure).is::<&'static str>();
of(&any::<&tidings_sim::experiment::MeasurementLimit>().quantile).is::<f64>();
of(&any::<&tidings_sim::experiment::MeasurementLimit>().at_most).is::<f64>();
}
fn c60() where tidings_sim::experiment::MeasurementLimit: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {}
use tidings_sim::experiment::change as _;
fn c61() { of(&tidings_sim::experiment::change(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::converge as _;
fn c62() { of(&tidings_sim::experiment::converge(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::crash as _;
fn c63() { of(&tidings_sim::experiment::crash(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::idle as _;
fn c64() { of(&tidings_sim::experiment::idle(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::join as _;
fn c65() { of(&tidings_sim::experiment::join(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::late_joiner as _;
fn c66() { of(&tidings_sim::experiment::late_joiner(any::<&mut tidings_sim::World>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::leave as _;
fn c67() { of(&tidings_sim::experiment::leave(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::named as _;
fn c68() { of(&tidings_sim::experiment::named(any::<&str>())).is::<Result<Vec<&'static tidings_sim::experiment::Experiment>, String>>(); }
use tidings_sim::experiment::random_faults as _;
fn c69() { of(&tidings_sim::experiment::random_faults(any::<&mut tidings_sim::World>(), any::<usize>(), any::<std::time::Duration>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::restart as _;
fn c70() { of(&tidings_sim::experiment::restart(any::<&mut tidings_sim::World>(), any::<usize>(), any::<usize>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::experiment::split as _;
fn c71() { of(&tidings_sim::experiment::split(any::<&mut tidings_sim::World>(), any::<usize>(), any::<&[std::time::Duration]>())).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>(); }
use tidings_sim::fault as _;
use tidings_sim::fault::ActiveFault as _;
fn c72() {
of(&<tidings_sim::fault::ActiveFault>::end(any::<&tidings_sim::fault::ActiveFault>(), any::<&mut tidings_sim::World>())).is::<()>();
of(&<tidings_sim::fault::ActiveFault>::had_effect(any::<&tidings_sim::fault::ActiveFault>(), any::<&tidings_sim::World>())).is::<Result<(), tidings_sim::fault::FaultError>>();
}
fn c73() where tidings_sim::fault::ActiveFault: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::fault::FaultError as _;
fn c74() {
{ use tidings_sim::fault::FaultError as Closed; match any::<&tidings_sim::fault::FaultError>() { Closed::NotRunning { .. } | Closed::Running { .. } | Closed::NoHosts { .. } | Closed::NoEffect { .. } | Closed::Refused { .. } => {} } }
if let tidings_sim::fault::FaultError::NotRunning { what, host } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); of(host).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::fault::FaultError::Running { what, host } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); of(host).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::fault::FaultError::NoHosts { what } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); }
if let tidings_sim::fault::FaultError::NoEffect { what, shows } = any::<&tidings_sim::fault::FaultError>() { of(what).is::<&'static str>(); of(shows).is::<&'static str>(); }
if let tidings_sim::fault::FaultError::Refused { host, why } = any::<&tidings_sim::fault::FaultError>() { of(host).is::<tidings_sim::HostIndex>(); of(why).is::<String>(); }
}
fn c75() where tidings_sim::fault::FaultError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::fault::RestartWith as _;
fn c76() {
{ use tidings_sim::fault::RestartWith as Closed; match any::<&tidings_sim::fault::RestartWith>() { Closed::Data { .. } | Closed::Nothing { .. } | Closed::Id { .. } => {} } }
if let tidings_sim::fault::RestartWith::Data = any::<&tidings_sim::fault::RestartWith>() { }
if let tidings_sim::fault::RestartWith::Nothing = any::<&tidings_sim::fault::RestartWith>() { }
if let tidings_sim::fault::RestartWith::Id = any::<&tidings_sim::fault::RestartWith>() { }
}
fn c77() where tidings_sim::fault::RestartWith: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
fn c78<'de>(x: tidings_sim::fault::RestartWith) -> impl serde::Deserialize<'de> { x }
use tidings_sim::fault::WorldFault as _;
fn c79() {
{ use tidings_sim::fault::WorldFault as Closed; match any::<&tidings_sim::fault::WorldFault>() { Closed::Crash { .. } | Closed::Kill { .. } | Closed::Restart { .. } | Closed::Leave { .. } | Closed::Drain { .. } | Closed::Split { .. } | Closed::Cut { .. } | Closed::Reroute { .. } | Closed::Loss { .. } | Closed::LossAt { .. } | Closed::Freeze { .. } | Closed::Block { .. } | Closed::Isolate { .. } | Closed::Refuse { .. } | Closed::Slow { .. } | Closed::ClockRate { .. } | Closed::ClockStep { .. } | Closed::DiskFull { .. } | Closed::Busy { .. } => {} } }
if let tidings_sim::fault::WorldFault::Crash(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Kill(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Restart(f0, f1) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::fault::RestartWith>(); }
if let tidings_sim::fault::WorldFault::Leave(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Drain(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Split(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<Vec<tidings_sim::HostIndex>>>(); }
if let tidings_sim::fault::WorldFault::Cut(f0, f1) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Reroute(f0, f1, f2) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<Vec<tidings_sim::HostIndex>>(); of(f2).is::<tidings_sim::units::Span>(); }
if let tidings_sim::fault::WorldFault::Loss(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<tidings_sim::units::Share>(); }
if let tidings_sim::fault::WorldFault::LossAt(f0, f1) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::units::Share>(); }
if let tidings_sim::fault::WorldFault::Freeze(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Block(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Isolate(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Refuse(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Slow(f0, f1) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<tidings_sim::units::Span>(); }
if let tidings_sim::fault::WorldFault::ClockRate(f0, f1) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<f64>(); }
if let tidings_sim::fault::WorldFault::ClockStep(f0, f1) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); of(f1).is::<i64>(); }
if let tidings_sim::fault::WorldFault::DiskFull(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<Vec<tidings_sim::HostIndex>>(); }
if let tidings_sim::fault::WorldFault::Busy(f0) = any::<&tidings_sim::fault::WorldFault>() { of(f0).is::<tidings_sim::units::Share>(); }
of(&<tidings_sim::fault::WorldFault>::name(any::<&tidings_sim::fault::WorldFault>())).is::<&'static str>();
of(&<tidings_sim::fault::WorldFault>::inject(any::<&tidings_sim::fault::WorldFault>(), any::<&mut tidings_sim::World>())).is::<Result<tidings_sim::fault::ActiveFault, tidings_sim::fault::FaultError>>();
}
fn c80() where tidings_sim::fault::WorldFault: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::foca_node as _;
use tidings_sim::foca_node::FocaNode as _;
fn c81() {
of(&<tidings_sim::foca_node::FocaNode>::new(any::<_>(), any::<std::sync::Arc<str>>(), any::<&tidings_sim::foca_node::FocaSettings>(), any::<usize>(), any::<Vec<_>>(), any::<u64>(), any::<_>())).is::<tidings_sim::foca_node::FocaNode>();
of(&<tidings_sim::foca_node::FocaNode>::preload(any::<&mut tidings_sim::foca_node::FocaNode>(), any::<_>(), any::<&[_]>())).is::<()>();
of(&<tidings_sim::foca_node::FocaNode>::handle(any::<&mut tidings_sim::foca_node::FocaNode>(), any::<_>(), any::<_>(), any::<&mut _>())).is::<Result<(), _>>();
of(&<tidings_sim::foca_node::FocaNode>::next_wake(any::<&tidings_sim::foca_node::FocaNode>())).is::<Option<_>>();
of(&<tidings_sim::foca_node::FocaNode>::peer(any::<&tidings_sim::foca_node::FocaNode>())).is::<_>();
of(&<tidings_sim::foca_node::FocaNode>::probes(any::<&tidings_sim::foca_node::FocaNode>())).is::<tidings_sim::foca_node::ProbeCounts>();
of(&<tidings_sim::foca_node::FocaNode>::digest(any::<&tidings_sim::foca_node::FocaNode>())).is::<_>();
of(&<tidings_sim::foca_node::FocaNode>::live_members(any::<&tidings_sim::foca_node::FocaNode>())).is::<Vec<_>>();
of(&<tidings_sim::foca_node::FocaNode>::queues(any::<&tidings_sim::foca_node::FocaNode>())).is::<_>();
}
fn c82() where tidings_sim::foca_node::FocaNode: Send + Sync + std::fmt::Debug {}
use tidings_sim::foca_node::FocaSettings as _;
fn c83() {
let tidings_sim::foca_node::FocaSettings { wan: _, suspicion: _, probe_period: _, probe_rtt: _, indirect_probes: _, periodic: _ } = any::<&tidings_sim::foca_node::FocaSettings>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().wan).is::<bool>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().suspicion).is::<Option<f64>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().probe_period).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().probe_rtt).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().indirect_probes).is::<Option<usize>>();
of(&any::<&tidings_sim::foca_node::FocaSettings>().periodic).is::<bool>();
of(&<tidings_sim::foca_node::FocaSettings>::config(any::<&tidings_sim::foca_node::FocaSettings>(), any::<usize>())).is::<_>();
}
fn c84() where tidings_sim::foca_node::FocaSettings: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c85<'de>(x: tidings_sim::foca_node::FocaSettings) -> impl serde::Deserialize<'de> where tidings_sim::foca_node::FocaSettings: Default { x }
use tidings_sim::foca_node::ProbeCounts as _;
fn c86() {
let tidings_sim::foca_node::ProbeCounts { judged: _, failed: _ } = any::<&tidings_sim::foca_node::ProbeCounts>();
of(&any::<&tidings_sim::foca_node::ProbeCounts>().judged).is::<u64>();
of(&any::<&tidings_sim::foca_node::ProbeCounts>().failed).is::<u64>();
}
fn c87() where tidings_sim::foca_node::ProbeCounts: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_sim::fuzz as _;
use tidings_sim::fuzz::FaultKind as _;
fn c88() {
{ use tidings_sim::fuzz::FaultKind as Closed; match any::<&tidings_sim::fuzz::FaultKind>() { Closed::Crash { .. } | Closed::Death { .. } | Closed::Leave { .. } | Closed::Join { .. } | Closed::Split { .. } | Closed::Cut { .. } | Closed::Loss { .. } | Closed::LossAt { .. } | Closed::Freeze { .. } | Closed::Pauses { .. } | Closed::Apart { .. } | Closed::Reroute { .. } | Closed::Lie { .. } | Closed::Block { .. } | Closed::Isolate { .. } | Closed::Refuse { .. } | Closed::Slow { .. } | Closed::Clock { .. } | Closed::Disk { .. } | Closed::Churn { .. } | Closed::Records { .. } => {} } }
if let tidings_sim::fuzz::FaultKind::Crash = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Death = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Leave = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Join = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Split = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Cut = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Loss = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::LossAt = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Freeze = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Pauses = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Apart = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Reroute = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Lie = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Block = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Isolate = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Refuse = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Slow = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Clock = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Disk = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Churn = any::<&tidings_sim::fuzz::FaultKind>() { }
if let tidings_sim::fuzz::FaultKind::Records = any::<&tidings_sim::fuzz::FaultKind>() { }
of(&<tidings_sim::fuzz::FaultKind>::ALL).is::<[tidings_sim::fuzz::FaultKind; 21]>();
of(&<tidings_sim::fuzz::FaultKind>::name(any::<tidings_sim::fuzz::FaultKind>())).is::<String>();
}
fn c89() where tidings_sim::fuzz::FaultKind: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::fuzz::FuzzTrial as _;
fn c90() {
let tidings_sim::fuzz::FuzzTrial { seed: _, hash: _, is_pass: _, simulated_s: _, is_long: _ } = any::<&tidings_sim::fuzz::FuzzTrial>();
of(&any::<&tidings_sim::fuzz::FuzzTrial>().seed).is::<u64>();
of(&any::<&tidings_sim::fuzz::FuzzTrial>().hash).is::<String>();
of(&any::<&tidings_sim::fuzz::FuzzTrial>().is_pass).is::<bool>();
of(&any::<&tidings_sim::fuzz::FuzzTrial>().simulated_s).is::<f64>();
of(&any::<&tidings_sim::fuzz::FuzzTrial>().is_long).is::<bool>();
}
fn c91() where tidings_sim::fuzz::FuzzTrial: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::fuzz::draw as _;
fn c92() { of(&tidings_sim::fuzz::draw(any::<u64>(), any::<&[tidings_sim::fuzz::FaultKind]>())).is::<tidings_sim::scenario::Scenario>(); }
use tidings_sim::fuzz::draw_overlapping as _;
fn c93() { of(&tidings_sim::fuzz::draw_overlapping(any::<u64>(), any::<&[tidings_sim::fuzz::FaultKind]>())).is::<tidings_sim::scenario::Scenario>(); }
use tidings_sim::fuzz::draw_with_identities as _;
fn c94() { of(&tidings_sim::fuzz::draw_with_identities(any::<u64>(), any::<&[tidings_sim::fuzz::FaultKind]>())).is::<tidings_sim::scenario::Scenario>(); }
use tidings_sim::fuzz::file as _;
fn c95() { of(&tidings_sim::fuzz::file(any::<&tidings_sim::scenario::Scenario>(), any::<&tidings_sim::run::RunOutcome>(), any::<&str>())).is::<String>(); }
use tidings_sim::fuzz::run_drawn as _;
fn c96(a2: impl Fn(u64) -> tidings_sim::scenario::Scenario + Sync) { of(&tidings_sim::fuzz::run_drawn(any::<u64>(), any::<u64>(), like(&a2), any::<bool>())).is::<Vec<tidings_sim::fuzz::FuzzTrial>>(); }
use tidings_sim::fuzz::run_trials as _;
fn c97() { of(&tidings_sim::fuzz::run_trials(any::<u64>(), any::<u64>(), any::<&[tidings_sim::fuzz::FaultKind]>(), any::<bool>())).is::<Vec<tidings_sim::fuzz::FuzzTrial>>(); }
use tidings_sim::fuzz::shrink as _;
fn c98() { of(&tidings_sim::fuzz::shrink(any::<&tidings_sim::scenario::Scenario>(), any::<u64>())).is::<(tidings_sim::scenario::Scenario, tidings_sim::run::RunOutcome)>(); }
use tidings_sim::fuzz::with_identities as _;
fn c99() { of(&tidings_sim::fuzz::with_identities(any::<tidings_sim::scenario::Scenario>())).is::<tidings_sim::scenario::Scenario>(); }
use tidings_sim::fuzz::write_reduced as _;
fn c100() { of(&tidings_sim::fuzz::write_reduced(any::<u64>(), any::<&[tidings_sim::fuzz::FaultKind]>(), any::<&std::path::Path>())).is::<std::io::Result<String>>(); }
use tidings_sim::fuzz::write_shrunk as _;
fn c101() { of(&tidings_sim::fuzz::write_shrunk(any::<&tidings_sim::scenario::Scenario>(), any::<u64>(), any::<&std::path::Path>())).is::<std::io::Result<String>>(); }
use tidings_sim::glossary as _;
use tidings_sim::glossary::MetricMeaning as _;
fn c102() {
let tidings_sim::glossary::MetricMeaning { title: _, explanation: _ } = any::<&tidings_sim::glossary::MetricMeaning>();
of(&any::<&tidings_sim::glossary::MetricMeaning>().title).is::<String>();
of(&any::<&tidings_sim::glossary::MetricMeaning>().explanation).is::<&'static str>();
}
fn c103() where tidings_sim::glossary::MetricMeaning: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::glossary::meaning as _;
fn c104() { of(&tidings_sim::glossary::meaning(any::<&str>())).is::<Option<tidings_sim::glossary::MetricMeaning>>(); }
use tidings_sim::glossary::metrics as _;
fn c105() { { fn takes<'r>(_: impl Iterator<Item = String>) {} takes(tidings_sim::glossary::metrics()); } }
use tidings_sim::glossary::with_unit as _;
fn c106() { of(&tidings_sim::glossary::with_unit(any::<&str>(), any::<f64>())).is::<String>(); }
use tidings_sim::hosts as _;
use tidings_sim::hosts::HostSelector as _;
fn c107() { of(&<tidings_sim::hosts::HostSelector>::of(any::<&[tidings_sim::HostIndex]>())).is::<tidings_sim::hosts::HostSelector>(); }
fn c108(a4: &mut impl rand::Rng) { of(&<tidings_sim::hosts::HostSelector>::choose(any::<&tidings_sim::hosts::HostSelector>(), any::<&tidings_sim::World>(), any::<usize>(), any::<&std::collections::BTreeMap<String, Vec<tidings_sim::HostIndex>>>(), like(&a4))).is::<Result<Vec<tidings_sim::HostIndex>, tidings_sim::hosts::HostSelectorError>>(); }
fn c109() where tidings_sim::hosts::HostSelector: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + serde::Serialize + TryFrom<String, Error = tidings_sim::hosts::HostSelectorError> + std::fmt::Display, String: From<tidings_sim::hosts::HostSelector> {}
fn c110<'de>(x: tidings_sim::hosts::HostSelector) -> impl serde::Deserialize<'de> { x }
use tidings_sim::hosts::HostSelectorError as _;
fn c111() {
{ use tidings_sim::hosts::HostSelectorError as Closed; match any::<&tidings_sim::hosts::HostSelectorError>() { Closed::Unreadable { .. } | Closed::NoSuchHost { .. } | Closed::NoSuchGroup { .. } | Closed::TooFew { .. } => {} } }
if let tidings_sim::hosts::HostSelectorError::Unreadable(f0) = any::<&tidings_sim::hosts::HostSelectorError>() { of(f0).is::<String>(); }
if let tidings_sim::hosts::HostSelectorError::NoSuchHost { host, count } = any::<&tidings_sim::hosts::HostSelectorError>() { of(host).is::<tidings_sim::HostIndex>(); of(count).is::<usize>(); }
if let tidings_sim::hosts::HostSelectorError::NoSuchGroup(f0) = any::<&tidings_sim::hosts::HostSelectorError>() { of(f0).is::<String>(); }
if let tidings_sim::hosts::HostSelectorError::TooFew { wanted, count } = any::<&tidings_sim::hosts::HostSelectorError>() { of(wanted).is::<usize>(); of(count).is::<usize>(); }
}
fn c112() where tidings_sim::hosts::HostSelectorError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::html as _;
use tidings_sim::html::MeanResult as _;
fn c113() where tidings_sim::html::MeanResult: Send + Sync + Clone + Copy + std::fmt::Debug {}
fn c114<'de>(x: tidings_sim::html::MeanResult) -> impl serde::Deserialize<'de> { x }
use tidings_sim::html::ResultFile as _;
fn c115() {
{ use tidings_sim::html::ResultFile as Closed; match any::<&tidings_sim::html::ResultFile>() { Closed::Run { .. } | Closed::Sweep { .. } | Closed::Tune { .. } => {} } }
if let tidings_sim::html::ResultFile::Run(f0) = any::<&tidings_sim::html::ResultFile>() { of(f0).is::<tidings_sim::html::RunResult>(); }
if let tidings_sim::html::ResultFile::Sweep(f0) = any::<&tidings_sim::html::ResultFile>() { of(f0).is::<Vec<tidings_sim::html::SweepRow>>(); }
if let tidings_sim::html::ResultFile::Tune(f0) = any::<&tidings_sim::html::ResultFile>() { of(f0).is::<_>(); }
of(&<tidings_sim::html::ResultFile>::read(any::<&std::path::Path>())).is::<Result<(String, tidings_sim::html::ResultFile), String>>();
}
fn c116() where tidings_sim::html::ResultFile: Send + Sync + std::fmt::Debug {}
fn c117<'de>(x: tidings_sim::html::ResultFile) -> impl serde::Deserialize<'de> { x }
use tidings_sim::html::RunResult as _;
fn c118() { of(&<tidings_sim::html::RunResult>::new(any::<&str>(), any::<Vec<(String, String)>>(), any::<&tidings_sim::scenario::Scenario>(), any::<tidings_sim::run::RunOutcome>())).is::<tidings_sim::html::RunResult>(); }
fn c119() where tidings_sim::html::RunResult: Send + Sync + std::fmt::Debug + serde::Serialize {}
fn c120<'de>(x: tidings_sim::html::RunResult) -> impl serde::Deserialize<'de> { x }
use tidings_sim::html::SweepRow as _;
fn c121() where tidings_sim::html::SweepRow: Send + Sync + std::fmt::Debug {}
fn c122<'de>(x: tidings_sim::html::SweepRow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::html::advice_page as _;
fn c123() { of(&tidings_sim::html::advice_page(any::<&tidings_sim::tune::TuneAdvice>())).is::<String>(); }
use tidings_sim::html::page as _;
fn c124() { of(&tidings_sim::html::page(any::<&[(String, tidings_sim::html::ResultFile)]>())).is::<String>(); }
use tidings_sim::html::page_of_files as _;
fn c125() { of(&tidings_sim::html::page_of_files(any::<&[std::path::PathBuf]>())).is::<Result<String, String>>(); }
use tidings_sim::library as _;
use tidings_sim::library::LIBRARY as _;
fn c126() { of(&tidings_sim::library::LIBRARY).is::<&[(&str, &str)]>(); }
use tidings_sim::library::as_test as _;
fn c127() { of(&tidings_sim::library::as_test(any::<tidings_sim::scenario::Scenario>())).is::<tidings_sim::scenario::Scenario>(); }
use tidings_sim::library::contains as _;
fn c128() { of(&tidings_sim::library::contains(any::<&str>())).is::<bool>(); }
use tidings_sim::library::details as _;
fn c129() { of(&tidings_sim::library::details(any::<&str>())).is::<Result<String, String>>(); }
use tidings_sim::library::listing as _;
fn c130() { of(&tidings_sim::library::listing()).is::<String>(); }
use tidings_sim::library::read as _;
fn c131() { of(&tidings_sim::library::read(any::<&str>())).is::<Result<String, String>>(); }
use tidings_sim::library::scenario as _;
fn c132() { of(&tidings_sim::library::scenario(any::<&str>())).is::<Result<tidings_sim::scenario::Scenario, tidings_sim::scenario::ScenarioError>>(); }
use tidings_sim::library::short as _;
fn c133() { of(&tidings_sim::library::short()).is::<Vec<(&'static str, tidings_sim::scenario::Scenario)>>(); }
use tidings_sim::library::text as _;
fn c134() { of(&tidings_sim::library::text(any::<&str>())).is::<Option<&'static str>>(); }
use tidings_sim::link as _;
use tidings_sim::link::Burst as _;
fn c135() {
let tidings_sim::link::Burst { begins: _, ends: _, loss_inside: _, loss_outside: _ } = any::<&tidings_sim::link::Burst>();
of(&any::<&tidings_sim::link::Burst>().begins).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::link::Burst>().ends).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::link::Burst>().loss_inside).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::link::Burst>().loss_outside).is::<tidings_sim::units::Share>();
of(&<tidings_sim::link::Burst>::mean_loss(any::<&tidings_sim::link::Burst>())).is::<f64>();
}
fn c136() where tidings_sim::link::Burst: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c137<'de>(x: tidings_sim::link::Burst) -> impl serde::Deserialize<'de> { x }
use tidings_sim::link::DATAGRAM_BYTES_MAX as _;
fn c138() { of(&tidings_sim::link::DATAGRAM_BYTES_MAX).is::<usize>(); }
use tidings_sim::link::DatagramFate as _;
fn c139() {
{ use tidings_sim::link::DatagramFate as Closed; match any::<&tidings_sim::link::DatagramFate>() { Closed::Arrives { .. } | Closed::Twice { .. } | Closed::Lost { .. } | Closed::Cut { .. } | Closed::Overflow { .. } | Closed::TooLarge { .. } => {} } }
if let tidings_sim::link::DatagramFate::Arrives(f0) = any::<&tidings_sim::link::DatagramFate>() { of(f0).is::<std::time::Duration>(); }
if let tidings_sim::link::DatagramFate::Twice(f0, f1) = any::<&tidings_sim::link::DatagramFate>() { of(f0).is::<std::time::Duration>(); of(f1).is::<std::time::Duration>(); }
if let tidings_sim::link::DatagramFate::Lost = any::<&tidings_sim::link::DatagramFate>() { }
if let tidings_sim::link::DatagramFate::Cut = any::<&tidings_sim::link::DatagramFate>() { }
if let tidings_sim::link::DatagramFate::Overflow = any::<&tidings_sim::link::DatagramFate>() { }
if let tidings_sim::link::DatagramFate::TooLarge = any::<&tidings_sim::link::DatagramFate>() { }
{ fn takes<'r>(_: impl Iterator<Item = std::time::Duration>) {} takes(<tidings_sim::link::DatagramFate>::delays(any::<tidings_sim::link::DatagramFate>())); }
}
fn c140() where tidings_sim::link::DatagramFate: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::link::Delay as _;
fn c141() {
{ use tidings_sim::link::Delay as Closed; match any::<&tidings_sim::link::Delay>() { Closed::Constant { .. } | Closed::Uniform { .. } | Closed::Normal { .. } | Closed::Lognormal { .. } | Closed::Measured { .. } => {} } }
if let tidings_sim::link::Delay::Constant(f0) = any::<&tidings_sim::link::Delay>() { of(f0).is::<tidings_sim::units::Span>(); }
if let tidings_sim::link::Delay::Uniform(f0, f1) = any::<&tidings_sim::link::Delay>() { of(f0).is::<tidings_sim::units::Span>(); of(f1).is::<tidings_sim::units::Span>(); }
if let tidings_sim::link::Delay::Normal { mean, deviation } = any::<&tidings_sim::link::Delay>() { of(mean).is::<tidings_sim::units::Span>(); of(deviation).is::<tidings_sim::units::Span>(); }
if let tidings_sim::link::Delay::Lognormal { min, median, sigma } = any::<&tidings_sim::link::Delay>() { of(min).is::<tidings_sim::units::Span>(); of(median).is::<tidings_sim::units::Span>(); of(sigma).is::<f64>(); }
if let tidings_sim::link::Delay::Measured(f0) = any::<&tidings_sim::link::Delay>() { of(f0).is::<Vec<tidings_sim::units::Span>>(); }
of(&<tidings_sim::link::Delay>::of_round_trip(any::<std::time::Duration>(), any::<f64>())).is::<tidings_sim::link::Delay>();
of(&<tidings_sim::link::Delay>::typical(any::<&tidings_sim::link::Delay>())).is::<std::time::Duration>();
}
fn c142() where tidings_sim::link::Delay: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c143<'de>(x: tidings_sim::link::Delay) -> impl serde::Deserialize<'de> { x }
use tidings_sim::link::LinkConfig as _;
fn c144() { of(any::<&tidings_sim::link::LinkConfig>()).is::<tidings_sim::LinkConfig>(); }
use tidings_sim::link::Network as _;
fn c145() {
let tidings_sim::link::Network { base: _, zones: _, rtt: _, jitter: _ } = any::<&tidings_sim::link::Network>();
of(&any::<&tidings_sim::link::Network>().base).is::<tidings_sim::LinkConfig>();
of(&any::<&tidings_sim::link::Network>().zones).is::<Vec<String>>();
of(&any::<&tidings_sim::link::Network>().rtt).is::<Vec<Vec<tidings_sim::units::Span>>>();
of(&any::<&tidings_sim::link::Network>().jitter).is::<tidings_sim::units::Share>();
of(&<tidings_sim::link::Network>::flat(any::<tidings_sim::LinkConfig>())).is::<tidings_sim::link::Network>();
of(&<tidings_sim::link::Network>::round_trip(any::<&tidings_sim::link::Network>())).is::<_>();
}
fn c146() where tidings_sim::link::Network: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default {}
use tidings_sim::link::NetworkLinks as _;
fn c147() {
of(&<tidings_sim::link::NetworkLinks>::new(any::<&tidings_sim::link::Network>())).is::<Result<tidings_sim::link::NetworkLinks, String>>();
of(&<tidings_sim::link::NetworkLinks>::zone(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>())).is::<&str>();
of(&<tidings_sim::link::NetworkLinks>::set_loss(any::<&mut tidings_sim::link::NetworkLinks>(), any::<f64>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::set_loss_at(any::<&mut tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<f64>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::loss(any::<&tidings_sim::link::NetworkLinks>())).is::<f64>();
of(&<tidings_sim::link::NetworkLinks>::loss_at(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>())).is::<f64>();
of(&<tidings_sim::link::NetworkLinks>::is_isolated(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>())).is::<bool>();
of(&<tidings_sim::link::NetworkLinks>::set_isolated(any::<&mut tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<bool>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::partition(any::<&mut tidings_sim::link::NetworkLinks>(), any::<&[Vec<usize>]>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::end_partition(any::<&mut tidings_sim::link::NetworkLinks>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::cut(any::<&mut tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::end_cut(any::<&mut tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::set_extra_delay(any::<&mut tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::extra_delay(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>())).is::<std::time::Duration>();
of(&<tidings_sim::link::NetworkLinks>::heal(any::<&mut tidings_sim::link::NetworkLinks>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::clear_loss(any::<&mut tidings_sim::link::NetworkLinks>())).is::<()>();
of(&<tidings_sim::link::NetworkLinks>::is_whole(any::<&tidings_sim::link::NetworkLinks>())).is::<bool>();
of(&<tidings_sim::link::NetworkLinks>::is_open(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>())).is::<bool>();
of(&<tidings_sim::link::NetworkLinks>::is_open_both_ways(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>())).is::<bool>();
}
fn c148(a2: impl IntoIterator<Item = (usize, usize)>) { of(&<tidings_sim::link::NetworkLinks>::set_pairs(any::<&mut tidings_sim::link::NetworkLinks>(), any::<tidings_sim::LinkConfig>(), like(&a2))).is::<Result<(), String>>(); }
fn c149(a5: &mut impl rand::Rng) { of(&<tidings_sim::link::NetworkLinks>::fate(any::<&mut tidings_sim::link::NetworkLinks>(), any::<_>(), any::<usize>(), any::<usize>(), any::<usize>(), like(&a5))).is::<tidings_sim::link::DatagramFate>(); }
fn c150(a4: &mut impl rand::Rng) { of(&<tidings_sim::link::NetworkLinks>::stream_delay(any::<&tidings_sim::link::NetworkLinks>(), any::<usize>(), any::<usize>(), any::<usize>(), like(&a4))).is::<std::time::Duration>(); }
fn c151() where tidings_sim::link::NetworkLinks: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::link::Preset as _;
fn c152() {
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
fn c153() where tidings_sim::link::Preset: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize + std::str::FromStr<Err = String> {}
fn c154<'de>(x: tidings_sim::link::Preset) -> impl serde::Deserialize<'de> { x }
use tidings_sim::missing_members as _;
use tidings_sim::missing_members::Outages as _;
fn c155() {
of(&<tidings_sim::missing_members::Outages>::longest(any::<&tidings_sim::missing_members::Outages>())).is::<std::time::Duration>();
of(&<tidings_sim::missing_members::Outages>::check_views(any::<&mut tidings_sim::missing_members::Outages>(), any::<&tidings_sim::World>())).is::<Result<(), String>>();
}
fn c156() where tidings_sim::missing_members::Outages: Send + Sync + Default + std::fmt::Debug {}
use tidings_sim::oracle as _;
use tidings_sim::oracle::ANOMALOUS as _;
fn c157() { of(&tidings_sim::oracle::ANOMALOUS).is::<[usize; 9]>(); }
use tidings_sim::oracle::Anomaly as _;
fn c158() {
{ use tidings_sim::oracle::Anomaly as Closed; match any::<&tidings_sim::oracle::Anomaly>() { Closed::Freeze { .. } | Closed::Block { .. } | Closed::Isolate { .. } => {} } }
if let tidings_sim::oracle::Anomaly::Freeze = any::<&tidings_sim::oracle::Anomaly>() { }
if let tidings_sim::oracle::Anomaly::Block = any::<&tidings_sim::oracle::Anomaly>() { }
if let tidings_sim::oracle::Anomaly::Isolate = any::<&tidings_sim::oracle::Anomaly>() { }
}
fn c159() where tidings_sim::oracle::Anomaly: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::oracle::DURATIONS_MS as _;
fn c160() { of(&tidings_sim::oracle::DURATIONS_MS).is::<[u64; 6]>(); }
use tidings_sim::oracle::INTERVALS_MS as _;
fn c161() { of(&tidings_sim::oracle::INTERVALS_MS).is::<[u64; 8]>(); }
use tidings_sim::oracle::IntervalTotals as _;
fn c162() {
let tidings_sim::oracle::IntervalTotals { runs: _, wrong: _, wrong_at_healthy: _, datagrams: _, simulated_s: _ } = any::<&tidings_sim::oracle::IntervalTotals>();
of(&any::<&tidings_sim::oracle::IntervalTotals>().runs).is::<u64>();
of(&any::<&tidings_sim::oracle::IntervalTotals>().wrong).is::<u64>();
of(&any::<&tidings_sim::oracle::IntervalTotals>().wrong_at_healthy).is::<u64>();
of(&any::<&tidings_sim::oracle::IntervalTotals>().datagrams).is::<u64>();
of(&any::<&tidings_sim::oracle::IntervalTotals>().simulated_s).is::<f64>();
}
fn c163() where tidings_sim::oracle::IntervalTotals: Send + Sync + Clone + Copy + Default + std::fmt::Debug {}
use tidings_sim::oracle::TheoryComparison as _;
fn c164() {
let tidings_sim::oracle::TheoryComparison { what: _, expected: _, measured: _, tolerance: _, tolerance_reason: _ } = any::<&tidings_sim::oracle::TheoryComparison>();
of(&any::<&tidings_sim::oracle::TheoryComparison>().what).is::<String>();
of(&any::<&tidings_sim::oracle::TheoryComparison>().expected).is::<f64>();
of(&any::<&tidings_sim::oracle::TheoryComparison>().measured).is::<f64>();
of(&any::<&tidings_sim::oracle::TheoryComparison>().tolerance).is::<f64>();
of(&any::<&tidings_sim::oracle::TheoryComparison>().tolerance_reason).is::<&'static str>();
of(&<tidings_sim::oracle::TheoryComparison>::holds(any::<&tidings_sim::oracle::TheoryComparison>())).is::<bool>();
}
fn c165() where tidings_sim::oracle::TheoryComparison: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::oracle::false_detection as _;
fn c166() { of(&tidings_sim::oracle::false_detection(any::<u64>())).is::<Vec<tidings_sim::oracle::TheoryComparison>>(); }
use tidings_sim::oracle::first_detection as _;
fn c167() { of(&tidings_sim::oracle::first_detection(any::<u64>())).is::<Vec<tidings_sim::oracle::TheoryComparison>>(); }
use tidings_sim::oracle::lifeguard_interval as _;
fn c168() { of(&tidings_sim::oracle::lifeguard_interval(any::<&tidings_sim::HostSoftware>(), any::<tidings_sim::oracle::Anomaly>(), any::<u64>())).is::<tidings_sim::oracle::IntervalTotals>(); }
use tidings_sim::oracle::lifeguard_threshold as _;
fn c169() { of(&tidings_sim::oracle::lifeguard_threshold(any::<u64>())).is::<Vec<tidings_sim::oracle::TheoryComparison>>(); }
use tidings_sim::oracle::message_load as _;
fn c170() { of(&tidings_sim::oracle::message_load()).is::<Vec<tidings_sim::oracle::TheoryComparison>>(); }
use tidings_sim::playground as _;
use tidings_sim::playground::PlayCommand as _;
fn c171() {
{ use tidings_sim::playground::PlayCommand as Closed; match any::<&tidings_sim::playground::PlayCommand>() { Closed::PullCable { .. } | Closed::PlugCable { .. } | Closed::Kill { .. } | Closed::Restart { .. } | Closed::KillRack { .. } | Closed::RestartRack { .. } | Closed::CutRack { .. } | Closed::ConnectRack { .. } | Closed::Loss { .. } | Closed::Repair { .. } | Closed::Speed { .. } | Closed::Reset { .. } => {} } }
if let tidings_sim::playground::PlayCommand::PullCable(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::playground::PlayCommand::PlugCable(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::playground::PlayCommand::Kill(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::playground::PlayCommand::Restart(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<tidings_sim::HostIndex>(); }
if let tidings_sim::playground::PlayCommand::KillRack(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
if let tidings_sim::playground::PlayCommand::RestartRack(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
if let tidings_sim::playground::PlayCommand::CutRack(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
if let tidings_sim::playground::PlayCommand::ConnectRack(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
if let tidings_sim::playground::PlayCommand::Loss(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
if let tidings_sim::playground::PlayCommand::Repair = any::<&tidings_sim::playground::PlayCommand>() { }
if let tidings_sim::playground::PlayCommand::Speed(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
if let tidings_sim::playground::PlayCommand::Reset(f0) = any::<&tidings_sim::playground::PlayCommand>() { of(f0).is::<usize>(); }
}
fn c172() where tidings_sim::playground::PlayCommand: Send + Sync + Clone + Copy + std::fmt::Debug + serde::Serialize {}
fn c173<'de>(x: tidings_sim::playground::PlayCommand) -> impl serde::Deserialize<'de> { x }
use tidings_sim::playground::PlayError as _;
fn c174() where tidings_sim::playground::PlayError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::playground::PlaySettings as _;
fn c175() {
of(&any::<&tidings_sim::playground::PlaySettings>().probe_interval).is::<String>();
of(&any::<&tidings_sim::playground::PlaySettings>().probe_timeout).is::<String>();
of(&any::<&tidings_sim::playground::PlaySettings>().pause).is::<String>();
of(&any::<&tidings_sim::playground::PlaySettings>().pause_every).is::<String>();
}
fn c176() where tidings_sim::playground::PlaySettings: Send + Sync + Clone + std::fmt::Debug + serde::Serialize + Default {}
fn c177<'de>(x: tidings_sim::playground::PlaySettings) -> impl serde::Deserialize<'de> { x }
use tidings_sim::playground::PlaySettingsError as _;
fn c178() where tidings_sim::playground::PlaySettingsError: Send + Sync + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::playground::PlaySnapshot as _;
fn c179<'a>(x: tidings_sim::playground::PlaySnapshot<'a>) -> impl Send { x }
fn c180<'a>(x: tidings_sim::playground::PlaySnapshot<'a>) -> impl Sync { x }
fn c181<'a>(x: tidings_sim::playground::PlaySnapshot<'a>) -> impl std::fmt::Debug { x }
fn c182<'a>(x: tidings_sim::playground::PlaySnapshot<'a>) -> impl serde::Serialize { x }
use tidings_sim::playground::Playground as _;
fn c183() {
of(&<tidings_sim::playground::Playground>::new(any::<usize>())).is::<Result<tidings_sim::playground::Playground, tidings_sim::playground::PlayError>>();
of(&<tidings_sim::playground::Playground>::try_settings(any::<&mut tidings_sim::playground::Playground>(), any::<&tidings_sim::playground::PlaySettings>())).is::<Result<(), tidings_sim::playground::PlaySettingsError>>();
of(&<tidings_sim::playground::Playground>::apply(any::<&mut tidings_sim::playground::Playground>(), any::<tidings_sim::playground::PlayCommand>())).is::<Result<(), tidings_sim::playground::PlayError>>();
of(&<tidings_sim::playground::Playground>::advance(any::<&mut tidings_sim::playground::Playground>(), any::<std::time::Duration>())).is::<()>();
of(&<tidings_sim::playground::Playground>::snapshot(any::<&tidings_sim::playground::Playground>())).is::<tidings_sim::playground::PlaySnapshot<'_>>();
}
fn c184() where tidings_sim::playground::Playground: Send + std::fmt::Debug {}
use tidings_sim::playground::server as _;
use tidings_sim::playground::server::PlayServer as _;
fn c185() {
of(&<tidings_sim::playground::server::PlayServer>::serve(any::<tidings_sim::playground::server::PlayServer>(), any::<std::num::NonZero<u16>>())).is::<std::io::Result<()>>();
of(&<tidings_sim::playground::server::PlayServer>::respond(any::<&tidings_sim::playground::server::PlayServer>(), any::<&mut _>())).is::<_>();
}
fn c186() where tidings_sim::playground::server::PlayServer: Send + Sync + std::fmt::Debug + Default {}
use tidings_sim::process as _;
use tidings_sim::process::Process as _;
fn c187() {
{ use tidings_sim::process::Process as Closed; match any::<&tidings_sim::process::Process>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } }
if let tidings_sim::process::Process::Tidings(f0) = any::<&tidings_sim::process::Process>() { of(f0).is::<Box<_>>(); }
if let tidings_sim::process::Process::Foca(f0) = any::<&tidings_sim::process::Process>() { of(f0).is::<Box<tidings_sim::foca_node::FocaNode>>(); }
of(&<tidings_sim::process::Process>::handle(any::<&mut tidings_sim::process::Process>(), any::<_>(), any::<_>(), any::<&mut _>(), any::<&mut _>())).is::<Result<(), _>>();
of(&<tidings_sim::process::Process>::next_wake(any::<&tidings_sim::process::Process>())).is::<Option<_>>();
of(&<tidings_sim::process::Process>::peer(any::<&tidings_sim::process::Process>())).is::<_>();
<tidings_sim::process::Process>::neighbours(any::<&tidings_sim::process::Process>());
of(&<tidings_sim::process::Process>::digest(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::live_members(any::<&tidings_sim::process::Process>())).is::<Vec<_>>();
of(&<tidings_sim::process::Process>::live_records(any::<&tidings_sim::process::Process>())).is::<Vec<(_, _, _)>>();
of(&<tidings_sim::process::Process>::present_members(any::<&tidings_sim::process::Process>())).is::<Vec<_>>();
of(&<tidings_sim::process::Process>::present_records(any::<&tidings_sim::process::Process>())).is::<Vec<(_, _, _)>>();
of(&<tidings_sim::process::Process>::own_records(any::<&tidings_sim::process::Process>())).is::<Vec<(_, _)>>();
of(&<tidings_sim::process::Process>::counters(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::canaries_received(any::<&tidings_sim::process::Process>())).is::<(u64, std::time::Duration)>();
of(&<tidings_sim::process::Process>::queues(any::<&tidings_sim::process::Process>())).is::<_>();
of(&<tidings_sim::process::Process>::as_tidings(any::<&tidings_sim::process::Process>())).is::<Option<&_>>();
of(&<tidings_sim::process::Process>::as_foca(any::<&tidings_sim::process::Process>())).is::<Option<&tidings_sim::foca_node::FocaNode>>();
}
fn c188() where tidings_sim::process::Process: Send + Sync + std::fmt::Debug {}
use tidings_sim::queue as _;
use tidings_sim::queue::Queue as _;
fn c189<E>() {
of(&<tidings_sim::queue::Queue<E>>::new()).is::<tidings_sim::queue::Queue<E>>();
of(&<tidings_sim::queue::Queue<E>>::push(any::<&mut tidings_sim::queue::Queue<E>>(), any::<_>(), any::<E>())).is::<()>();
of(&<tidings_sim::queue::Queue<E>>::peek(any::<&tidings_sim::queue::Queue<E>>())).is::<Option<(_, &E)>>();
of(&<tidings_sim::queue::Queue<E>>::pop(any::<&mut tidings_sim::queue::Queue<E>>())).is::<Option<(_, E)>>();
of(&<tidings_sim::queue::Queue<E>>::pop_until(any::<&mut tidings_sim::queue::Queue<E>>(), any::<_>())).is::<Option<(_, E)>>();
of(&<tidings_sim::queue::Queue<E>>::is_empty(any::<&tidings_sim::queue::Queue<E>>())).is::<bool>();
}
fn c190<E>(x: tidings_sim::queue::Queue<E>) -> impl Send where E: Send { x }
fn c191<E>(x: tidings_sim::queue::Queue<E>) -> impl Sync where E: Sync { x }
fn c192<E: std::fmt::Debug>(x: tidings_sim::queue::Queue<E>) -> impl std::fmt::Debug { x }
fn c193<E>(x: tidings_sim::queue::Queue<E>) -> impl Default { x }
use tidings_sim::reachability_log as _;
use tidings_sim::reachability_log::ReachabilityLog as _;
fn c194() {
of(&<tidings_sim::reachability_log::ReachabilityLog>::avoided_after(any::<&tidings_sim::reachability_log::ReachabilityLog>(), any::<tidings_sim::HostIndex>(), any::<tidings_sim::HostIndex>(), any::<(_, _)>())).is::<Option<std::time::Duration>>();
of(&<tidings_sim::reachability_log::ReachabilityLog>::avoided_by_others(any::<&tidings_sim::reachability_log::ReachabilityLog>(), any::<&std::collections::BTreeSet<(tidings_sim::HostIndex, tidings_sim::HostIndex)>>(), any::<(_, _)>())).is::<usize>();
of(&<tidings_sim::reachability_log::ReachabilityLog>::changes_per_minute_max(any::<&tidings_sim::reachability_log::ReachabilityLog>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>())).is::<usize>();
of(&<tidings_sim::reachability_log::ReachabilityLog>::disagreement_max(any::<&tidings_sim::reachability_log::ReachabilityLog>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<_>())).is::<std::time::Duration>();
of(&<tidings_sim::reachability_log::ReachabilityLog>::unreachable_share(any::<&tidings_sim::reachability_log::ReachabilityLog>(), any::<tidings_sim::report_log::StartKey>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<_>(), any::<_>())).is::<f64>();
of(&<tidings_sim::reachability_log::ReachabilityLog>::detection_and_recovery(any::<&tidings_sim::reachability_log::ReachabilityLog>(), any::<tidings_sim::report_log::StartKey>(), any::<&std::collections::BTreeSet<tidings_sim::HostIndex>>(), any::<(_, _)>(), any::<_>())).is::<(std::time::Duration, std::time::Duration)>();
of(&<tidings_sim::reachability_log::ReachabilityLog>::report_moments(any::<&tidings_sim::reachability_log::ReachabilityLog>())).is::<Vec<usize>>();
}
fn c195() where tidings_sim::reachability_log::ReachabilityLog: Send + Sync + Default + std::fmt::Debug {}
use tidings_sim::replay as _;
use tidings_sim::replay::ReplayEnd as _;
fn c196() {
{ use tidings_sim::replay::ReplayEnd as Closed; match any::<&tidings_sim::replay::ReplayEnd>() { Closed::BeforeEnd { .. } | Closed::Recording { .. } | Closed::BrokenOff { .. } => {} } }
if let tidings_sim::replay::ReplayEnd::BeforeEnd = any::<&tidings_sim::replay::ReplayEnd>() { }
if let tidings_sim::replay::ReplayEnd::Recording(f0) = any::<&tidings_sim::replay::ReplayEnd>() { of(f0).is::<_>(); }
if let tidings_sim::replay::ReplayEnd::BrokenOff = any::<&tidings_sim::replay::ReplayEnd>() { }
}
fn c197() where tidings_sim::replay::ReplayEnd: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::replay::Replayed as _;
fn c198() {
let tidings_sim::replay::Replayed { member: _, build: _, inputs: _, lasted: _, end: _, first_difference: _, state: _ } = any::<&tidings_sim::replay::Replayed>();
of(&any::<&tidings_sim::replay::Replayed>().member).is::<String>();
of(&any::<&tidings_sim::replay::Replayed>().build).is::<String>();
of(&any::<&tidings_sim::replay::Replayed>().inputs).is::<u64>();
of(&any::<&tidings_sim::replay::Replayed>().lasted).is::<std::time::Duration>();
of(&any::<&tidings_sim::replay::Replayed>().end).is::<tidings_sim::replay::ReplayEnd>();
of(&any::<&tidings_sim::replay::Replayed>().first_difference).is::<Option<(u64, _, String)>>();
of(&any::<&tidings_sim::replay::Replayed>().state).is::<Option<String>>();
of(&<tidings_sim::replay::Replayed>::is_equal(any::<&tidings_sim::replay::Replayed>())).is::<bool>();
}
fn c199() where tidings_sim::replay::Replayed: Send + Sync + Clone + PartialEq + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::replay::Until as _;
fn c200() {
{ use tidings_sim::replay::Until as Closed; match any::<&tidings_sim::replay::Until>() { Closed::Input { .. } | Closed::Time { .. } => {} } }
if let tidings_sim::replay::Until::Input(f0) = any::<&tidings_sim::replay::Until>() { of(f0).is::<u64>(); }
if let tidings_sim::replay::Until::Time(f0) = any::<&tidings_sim::replay::Until>() { of(f0).is::<std::time::Duration>(); }
}
fn c201() where tidings_sim::replay::Until: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::replay::replay as _;
fn c202(a0: impl std::io::Read) { of(&tidings_sim::replay::replay(like(&a0), any::<Option<tidings_sim::replay::Until>>(), any::<Option<Box<dyn std::io::Write + Send>>>())).is::<Result<tidings_sim::replay::Replayed, _>>(); }
use tidings_sim::report as _;
use tidings_sim::report::ExperimentOutcome as _;
fn c203() {
let tidings_sim::report::ExperimentOutcome { seed: _, hash: _, result: _ } = any::<&tidings_sim::report::ExperimentOutcome>();
of(&any::<&tidings_sim::report::ExperimentOutcome>().seed).is::<u64>();
of(&any::<&tidings_sim::report::ExperimentOutcome>().hash).is::<u64>();
of(&any::<&tidings_sim::report::ExperimentOutcome>().result).is::<Result<Vec<tidings_sim::experiment::Measurement>, String>>();
}
fn c204() where tidings_sim::report::ExperimentOutcome: Send + Sync + Clone + PartialEq + std::fmt::Debug {}
use tidings_sim::report::ExperimentResults as _;
fn c205() {
let tidings_sim::report::ExperimentResults { experiment: _, members: _, by: _, holds: _, figures: _ } = any::<&tidings_sim::report::ExperimentResults>();
of(&any::<&tidings_sim::report::ExperimentResults>().experiment).is::<String>();
of(&any::<&tidings_sim::report::ExperimentResults>().members).is::<usize>();
of(&any::<&tidings_sim::report::ExperimentResults>().by).is::<String>();
of(&any::<&tidings_sim::report::ExperimentResults>().holds).is::<bool>();
of(&any::<&tidings_sim::report::ExperimentResults>().figures).is::<Vec<tidings_sim::report::MeasurementSummary>>();
}
fn c206() where tidings_sim::report::ExperimentResults: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c207<'de>(x: tidings_sim::report::ExperimentResults) -> impl serde::Deserialize<'de> { x }
use tidings_sim::report::MeasurementSummary as _;
fn c208() {
let tidings_sim::report::MeasurementSummary { name: _, unit: _, samples: _, p50: _, p99: _, max: _, mean: _ } = any::<&tidings_sim::report::MeasurementSummary>();
of(&any::<&tidings_sim::report::MeasurementSummary>().name).is::<String>();
of(&any::<&tidings_sim::report::MeasurementSummary>().unit).is::<Option<String>>();
of(&any::<&tidings_sim::report::MeasurementSummary>().samples).is::<usize>();
of(&any::<&tidings_sim::report::MeasurementSummary>().p50).is::<Option<f64>>();
of(&any::<&tidings_sim::report::MeasurementSummary>().p99).is::<Option<f64>>();
of(&any::<&tidings_sim::report::MeasurementSummary>().max).is::<Option<f64>>();
of(&any::<&tidings_sim::report::MeasurementSummary>().mean).is::<Option<f64>>();
}
fn c209() where tidings_sim::report::MeasurementSummary: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c210<'de>(x: tidings_sim::report::MeasurementSummary) -> impl serde::Deserialize<'de> { x }
use tidings_sim::report::Summary as _;
fn c211() {
of(&<tidings_sim::report::Summary>::new(any::<tidings_sim::experiment::Experiment>(), any::<tidings_sim::experiment::ExperimentOptions>(), any::<Vec<tidings_sim::report::ExperimentOutcome>>())).is::<tidings_sim::report::Summary>();
of(&<tidings_sim::report::Summary>::results(any::<&tidings_sim::report::Summary>())).is::<tidings_sim::report::ExperimentResults>();
of(&<tidings_sim::report::Summary>::is_pass(any::<&tidings_sim::report::Summary>())).is::<bool>();
{ fn takes<'r>(_: impl Iterator<Item = (u64, &'r str)>) {} takes(<tidings_sim::report::Summary>::failures(any::<&tidings_sim::report::Summary>())); }
}
fn c212() where tidings_sim::report::Summary: Send + Sync + Clone + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::report::run_seed as _;
fn c213() { of(&tidings_sim::report::run_seed(any::<&tidings_sim::experiment::Experiment>(), any::<&tidings_sim::experiment::ExperimentOptions>(), any::<u64>(), any::<Option<Box<dyn std::io::Write + Send>>>())).is::<tidings_sim::report::ExperimentOutcome>(); }
use tidings_sim::report::run_seeds as _;
fn c214() { of(&tidings_sim::report::run_seeds(any::<&tidings_sim::experiment::Experiment>(), any::<&tidings_sim::experiment::ExperimentOptions>(), any::<u64>(), any::<u64>())).is::<tidings_sim::report::Summary>(); }
use tidings_sim::report_log as _;
use tidings_sim::report_log::CanarySpread as _;
fn c215() {
let tidings_sim::report_log::CanarySpread { at: _, received: _, waiting: _ } = any::<&tidings_sim::report_log::CanarySpread>();
of(&any::<&tidings_sim::report_log::CanarySpread>().at).is::<_>();
of(&any::<&tidings_sim::report_log::CanarySpread>().received).is::<Vec<(std::time::Duration, std::time::Duration)>>();
of(&any::<&tidings_sim::report_log::CanarySpread>().waiting).is::<std::collections::BTreeSet<tidings_sim::HostIndex>>();
}
fn c216() where tidings_sim::report_log::CanarySpread: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::report_log::FOLLOWED_TAG_PREFIX as _;
fn c217() { of(&tidings_sim::report_log::FOLLOWED_TAG_PREFIX).is::<char>(); }
use tidings_sim::report_log::ProcessCrash as _;
fn c218() {
of(&any::<&tidings_sim::report_log::ProcessCrash>().host).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::report_log::ProcessCrash>().at).is::<_>();
of(&any::<&tidings_sim::report_log::ProcessCrash>().first).is::<Option<_>>();
of(&any::<&tidings_sim::report_log::ProcessCrash>().last).is::<Option<_>>();
of(&<tidings_sim::report_log::ProcessCrash>::first_after(any::<&tidings_sim::report_log::ProcessCrash>())).is::<Option<std::time::Duration>>();
of(&<tidings_sim::report_log::ProcessCrash>::last_after(any::<&tidings_sim::report_log::ProcessCrash>())).is::<Option<std::time::Duration>>();
}
fn c219() where tidings_sim::report_log::ProcessCrash: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::report_log::ReportAccuracy as _;
fn c220() {
{ use tidings_sim::report_log::ReportAccuracy as Closed; match any::<&tidings_sim::report_log::ReportAccuracy>() { Closed::True { .. } | Closed::Partitioned { .. } | Closed::Anomalous { .. } | Closed::False { .. } => {} } }
if let tidings_sim::report_log::ReportAccuracy::True = any::<&tidings_sim::report_log::ReportAccuracy>() { }
if let tidings_sim::report_log::ReportAccuracy::Partitioned = any::<&tidings_sim::report_log::ReportAccuracy>() { }
if let tidings_sim::report_log::ReportAccuracy::Anomalous = any::<&tidings_sim::report_log::ReportAccuracy>() { }
if let tidings_sim::report_log::ReportAccuracy::False = any::<&tidings_sim::report_log::ReportAccuracy>() { }
}
fn c221() where tidings_sim::report_log::ReportAccuracy: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::report_log::ReportLog as _;
fn c222() {
of(&<tidings_sim::report_log::ReportLog>::new()).is::<tidings_sim::report_log::ReportLog>();
of(&<tidings_sim::report_log::ReportLog>::reachability_log(any::<&tidings_sim::report_log::ReportLog>())).is::<&tidings_sim::reachability_log::ReachabilityLog>();
of(&<tidings_sim::report_log::ReportLog>::start_on(any::<&tidings_sim::report_log::ReportLog>(), any::<tidings_sim::HostIndex>())).is::<Option<tidings_sim::report_log::StartKey>>();
of(&<tidings_sim::report_log::ReportLog>::losses(any::<&tidings_sim::report_log::ReportLog>())).is::<&[tidings_sim::report_log::ProcessCrash]>();
of(&<tidings_sim::report_log::ReportLog>::notices(any::<&tidings_sim::report_log::ReportLog>())).is::<&[tidings_sim::report_log::UnreachableReport]>();
of(&<tidings_sim::report_log::ReportLog>::downs(any::<&tidings_sim::report_log::ReportLog>())).is::<tidings_sim::report_log::UnreachableReportCounts>();
of(&<tidings_sim::report_log::ReportLog>::ejections(any::<&tidings_sim::report_log::ReportLog>())).is::<u64>();
of(&<tidings_sim::report_log::ReportLog>::ups(any::<&tidings_sim::report_log::ReportLog>())).is::<u64>();
of(&<tidings_sim::report_log::ReportLog>::stopped_reported_up(any::<&tidings_sim::report_log::ReportLog>())).is::<u64>();
of(&<tidings_sim::report_log::ReportLog>::arrivals(any::<&tidings_sim::report_log::ReportLog>())).is::<&[std::time::Duration]>();
of(&<tidings_sim::report_log::ReportLog>::followed(any::<&tidings_sim::report_log::ReportLog>())).is::<u64>();
of(&<tidings_sim::report_log::ReportLog>::canaries(any::<&tidings_sim::report_log::ReportLog>())).is::<&[tidings_sim::report_log::CanarySpread]>();
of(&<tidings_sim::report_log::ReportLog>::follow(any::<&mut tidings_sim::report_log::ReportLog>(), any::<_>(), any::<_>(), any::<_>(), any::<u64>(), any::<std::collections::BTreeSet<tidings_sim::HostIndex>>())).is::<()>();
}
fn c223() where tidings_sim::report_log::ReportLog: Send + Sync + Default + std::fmt::Debug {}
use tidings_sim::report_log::StartKey as _;
fn c224() { of(any::<&tidings_sim::report_log::StartKey>()).is::<(_, _)>(); }
use tidings_sim::report_log::UnreachableReport as _;
fn c225() {
let tidings_sim::report_log::UnreachableReport { at: _, observer: _, subject: _, verdict: _ } = any::<&tidings_sim::report_log::UnreachableReport>();
of(&any::<&tidings_sim::report_log::UnreachableReport>().at).is::<_>();
of(&any::<&tidings_sim::report_log::UnreachableReport>().observer).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::report_log::UnreachableReport>().subject).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::report_log::UnreachableReport>().verdict).is::<tidings_sim::report_log::ReportAccuracy>();
}
fn c226() where tidings_sim::report_log::UnreachableReport: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug {}
use tidings_sim::report_log::UnreachableReportCounts as _;
fn c227() {
let tidings_sim::report_log::UnreachableReportCounts { right: _, across: _, anomalous: _, wrong: _, wrong_at_healthy: _ } = any::<&tidings_sim::report_log::UnreachableReportCounts>();
of(&any::<&tidings_sim::report_log::UnreachableReportCounts>().right).is::<u64>();
of(&any::<&tidings_sim::report_log::UnreachableReportCounts>().across).is::<u64>();
of(&any::<&tidings_sim::report_log::UnreachableReportCounts>().anomalous).is::<u64>();
of(&any::<&tidings_sim::report_log::UnreachableReportCounts>().wrong).is::<u64>();
of(&any::<&tidings_sim::report_log::UnreachableReportCounts>().wrong_at_healthy).is::<u64>();
}
fn c228() where tidings_sim::report_log::UnreachableReportCounts: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_sim::run as _;
use tidings_sim::run::OnPhase as _;
fn c229() { of(any::<&tidings_sim::run::OnPhase>()).is::<Box<dyn FnMut(tidings_sim::run::Phase, _) + Send>>(); }
use tidings_sim::run::Phase as _;
fn c230() {
{ use tidings_sim::run::Phase as Closed; match any::<&tidings_sim::run::Phase>() { Closed::Joined { .. } | Closed::Lasted { .. } | Closed::Settled { .. } => {} } }
if let tidings_sim::run::Phase::Joined = any::<&tidings_sim::run::Phase>() { }
if let tidings_sim::run::Phase::Lasted = any::<&tidings_sim::run::Phase>() { }
if let tidings_sim::run::Phase::Settled = any::<&tidings_sim::run::Phase>() { }
}
fn c231() where tidings_sim::run::Phase: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::run::PhaseTimer as _;
fn c232() {
of(&<tidings_sim::run::PhaseTimer>::start()).is::<tidings_sim::run::PhaseTimer>();
of(&<tidings_sim::run::PhaseTimer>::on_phase(any::<&tidings_sim::run::PhaseTimer>())).is::<tidings_sim::run::OnPhase>();
of(&<tidings_sim::run::PhaseTimer>::finish(any::<&tidings_sim::run::PhaseTimer>(), any::<f64>())).is::<String>();
}
fn c233() where tidings_sim::run::PhaseTimer: Send + Sync {}
use tidings_sim::run::RunFrames as _;
fn c234() {
let tidings_sim::run::RunFrames { at_s: _, believed: _, acts: _ } = any::<&tidings_sim::run::RunFrames>();
of(&any::<&tidings_sim::run::RunFrames>().at_s).is::<Vec<f64>>();
of(&any::<&tidings_sim::run::RunFrames>().believed).is::<Vec<Vec<i8>>>();
of(&any::<&tidings_sim::run::RunFrames>().acts).is::<Vec<(f64, String)>>();
}
fn c235() where tidings_sim::run::RunFrames: Send + Sync + Clone + PartialEq + std::fmt::Debug + Default + serde::Serialize {}
fn c236<'de>(x: tidings_sim::run::RunFrames) -> impl serde::Deserialize<'de> { x }
use tidings_sim::run::RunOptions as _;
fn c237() {
let tidings_sim::run::RunOptions { trace: _, records_frames: _, on_phase: _ } = any::<&tidings_sim::run::RunOptions>();
of(&any::<&tidings_sim::run::RunOptions>().trace).is::<Option<Box<dyn std::io::Write + Send>>>();
of(&any::<&tidings_sim::run::RunOptions>().records_frames).is::<bool>();
of(&any::<&tidings_sim::run::RunOptions>().on_phase).is::<Option<tidings_sim::run::OnPhase>>();
}
fn c238() where tidings_sim::run::RunOptions: Send + Default {}
use tidings_sim::run::RunOutcome as _;
fn c239() {
let tidings_sim::run::RunOutcome { seed: _, hash: _, failures: _, figures: _, simulated_s: _, detections_ms: _, film: _ } = any::<&tidings_sim::run::RunOutcome>();
of(&any::<&tidings_sim::run::RunOutcome>().seed).is::<u64>();
of(&any::<&tidings_sim::run::RunOutcome>().hash).is::<String>();
of(&any::<&tidings_sim::run::RunOutcome>().failures).is::<Vec<String>>();
of(&any::<&tidings_sim::run::RunOutcome>().figures).is::<std::collections::BTreeMap<String, f64>>();
of(&any::<&tidings_sim::run::RunOutcome>().simulated_s).is::<f64>();
of(&any::<&tidings_sim::run::RunOutcome>().detections_ms).is::<Vec<f64>>();
of(&any::<&tidings_sim::run::RunOutcome>().film).is::<Option<tidings_sim::run::RunFrames>>();
of(&<tidings_sim::run::RunOutcome>::is_pass(any::<&tidings_sim::run::RunOutcome>())).is::<bool>();
}
fn c240() where tidings_sim::run::RunOutcome: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
use tidings_sim::run::RunSummary as _;
fn c241<'a>() {
let tidings_sim::run::RunSummary { name: _, scenario: _, outcomes: _ } = any::<&tidings_sim::run::RunSummary<'a>>();
of(&any::<&tidings_sim::run::RunSummary<'a>>().name).is::<&'a str>();
of(&any::<&tidings_sim::run::RunSummary<'a>>().scenario).is::<&'a tidings_sim::scenario::Scenario>();
of(&any::<&tidings_sim::run::RunSummary<'a>>().outcomes).is::<Vec<tidings_sim::run::RunOutcome>>();
of(&<tidings_sim::run::RunSummary<'a>>::of_seeds(any::<&'a str>(), any::<&'a tidings_sim::scenario::Scenario>(), any::<u64>(), any::<u64>(), any::<bool>())).is::<tidings_sim::run::RunSummary<'a>>();
of(&<tidings_sim::run::RunSummary<'a>>::is_acceptable(any::<&tidings_sim::run::RunSummary<'a>>())).is::<bool>();
of(&<tidings_sim::run::RunSummary<'a>>::metrics(any::<&tidings_sim::run::RunSummary<'a>>())).is::<String>();
of(&<tidings_sim::run::RunSummary<'a>>::answer(any::<&tidings_sim::run::RunSummary<'a>>())).is::<String>();
}
fn c242<'a>(x: tidings_sim::run::RunSummary<'a>) -> impl Send { x }
fn c243<'a>(x: tidings_sim::run::RunSummary<'a>) -> impl Sync { x }
fn c244(x: tidings_sim::run::RunSummary<'_>) -> impl std::fmt::Display { x }
use tidings_sim::run::run as _;
fn c245() { of(&tidings_sim::run::run(any::<&tidings_sim::scenario::Scenario>(), any::<u64>(), any::<tidings_sim::run::RunOptions>())).is::<tidings_sim::run::RunOutcome>(); }
use tidings_sim::scenario as _;
use tidings_sim::scenario::Expect as _;
fn c246() {
let tidings_sim::scenario::Expect { figure: _, at_most: _, at_least: _ } = any::<&tidings_sim::scenario::Expect>();
of(&any::<&tidings_sim::scenario::Expect>().figure).is::<String>();
of(&any::<&tidings_sim::scenario::Expect>().at_most).is::<Option<f64>>();
of(&any::<&tidings_sim::scenario::Expect>().at_least).is::<Option<f64>>();
}
fn c247() where tidings_sim::scenario::Expect: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c248<'de>(x: tidings_sim::scenario::Expect) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ModeName as _;
fn c249() {
{ use tidings_sim::scenario::ModeName as Closed; match any::<&tidings_sim::scenario::ModeName>() { Closed::Tidings { .. } | Closed::Foca { .. } => {} } }
if let tidings_sim::scenario::ModeName::Tidings = any::<&tidings_sim::scenario::ModeName>() { }
if let tidings_sim::scenario::ModeName::Foca = any::<&tidings_sim::scenario::ModeName>() { }
}
fn c250() where tidings_sim::scenario::ModeName: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + serde::Serialize {}
fn c251<'de>(x: tidings_sim::scenario::ModeName) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::PairClass as _;
fn c252() {
let tidings_sim::scenario::PairClass { from: _, to: _, link: _ } = any::<&tidings_sim::scenario::PairClass>();
of(&any::<&tidings_sim::scenario::PairClass>().from).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::scenario::PairClass>().to).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::scenario::PairClass>().link).is::<tidings_sim::LinkConfig>();
}
fn c253() where tidings_sim::scenario::PairClass: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c254<'de>(x: tidings_sim::scenario::PairClass) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Scenario as _;
fn c255() {
let tidings_sim::scenario::Scenario { mode: _, lasts: _, known_to_fail: _, drawn: _, topology: _, tuning: _, foca: _, groups: _, workload: _, timeline: _, settle: _, expect: _ } = any::<&tidings_sim::scenario::Scenario>();
of(&any::<&tidings_sim::scenario::Scenario>().mode).is::<tidings_sim::scenario::ModeName>();
of(&any::<&tidings_sim::scenario::Scenario>().lasts).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Scenario>().known_to_fail).is::<Option<String>>();
of(&any::<&tidings_sim::scenario::Scenario>().drawn).is::<bool>();
of(&any::<&tidings_sim::scenario::Scenario>().topology).is::<tidings_sim::scenario::Topology>();
of(&any::<&tidings_sim::scenario::Scenario>().tuning).is::<tidings_sim::scenario::TuningSpec>();
of(&any::<&tidings_sim::scenario::Scenario>().foca).is::<tidings_sim::foca_node::FocaSettings>();
of(&any::<&tidings_sim::scenario::Scenario>().groups).is::<std::collections::BTreeMap<String, tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::scenario::Scenario>().workload).is::<tidings_sim::scenario::Workload>();
of(&any::<&tidings_sim::scenario::Scenario>().timeline).is::<Vec<_>>();
of(&any::<&tidings_sim::scenario::Scenario>().settle).is::<tidings_sim::scenario::Settle>();
of(&any::<&tidings_sim::scenario::Scenario>().expect).is::<Vec<tidings_sim::scenario::Expect>>();
of(&<tidings_sim::scenario::Scenario>::parse(any::<&str>(), any::<&str>())).is::<Result<tidings_sim::scenario::Scenario, tidings_sim::scenario::ScenarioError>>();
of(&<tidings_sim::scenario::Scenario>::to_toml(any::<&tidings_sim::scenario::Scenario>())).is::<String>();
of(&<tidings_sim::scenario::Scenario>::network(any::<&tidings_sim::scenario::Scenario>())).is::<tidings_sim::link::Network>();
of(&<tidings_sim::scenario::Scenario>::mode(any::<&tidings_sim::scenario::Scenario>())).is::<tidings_sim::HostSoftware>();
}
fn c256() where tidings_sim::scenario::Scenario: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c257<'de>(x: tidings_sim::scenario::Scenario) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::ScenarioError as _;
fn c258() {
let tidings_sim::scenario::ScenarioError { origin: _, line: _, what: _ } = any::<&tidings_sim::scenario::ScenarioError>();
of(&any::<&tidings_sim::scenario::ScenarioError>().origin).is::<String>();
of(&any::<&tidings_sim::scenario::ScenarioError>().line).is::<usize>();
of(&any::<&tidings_sim::scenario::ScenarioError>().what).is::<String>();
}
fn c259() where tidings_sim::scenario::ScenarioError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::fmt::Display + std::error::Error {}
use tidings_sim::scenario::Settle as _;
fn c260() {
let tidings_sim::scenario::Settle { within: _, stays: _ } = any::<&tidings_sim::scenario::Settle>();
of(&any::<&tidings_sim::scenario::Settle>().within).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Settle>().stays).is::<tidings_sim::units::Span>();
}
fn c261() where tidings_sim::scenario::Settle: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c262<'de>(x: tidings_sim::scenario::Settle) -> impl serde::Deserialize<'de> where tidings_sim::scenario::Settle: Default { x }
use tidings_sim::scenario::Topology as _;
fn c263() {
let tidings_sim::scenario::Topology { nodes: _, seeds: _, network: _, start_within: _, join_within: _, receive_buffer: _, forget_faster: _, rests: _, preloaded: _, link: _, zones: _, rtt: _, jitter: _, pairs: _ } = any::<&tidings_sim::scenario::Topology>();
of(&any::<&tidings_sim::scenario::Topology>().nodes).is::<usize>();
of(&any::<&tidings_sim::scenario::Topology>().seeds).is::<usize>();
of(&any::<&tidings_sim::scenario::Topology>().network).is::<tidings_sim::link::Preset>();
of(&any::<&tidings_sim::scenario::Topology>().start_within).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Topology>().join_within).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Topology>().receive_buffer).is::<Option<u32>>();
of(&any::<&tidings_sim::scenario::Topology>().forget_faster).is::<u32>();
of(&any::<&tidings_sim::scenario::Topology>().rests).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::scenario::Topology>().preloaded).is::<bool>();
of(&any::<&tidings_sim::scenario::Topology>().link).is::<Option<tidings_sim::LinkConfig>>();
of(&any::<&tidings_sim::scenario::Topology>().zones).is::<Option<Vec<String>>>();
of(&any::<&tidings_sim::scenario::Topology>().rtt).is::<Option<Vec<Vec<tidings_sim::units::Span>>>>();
of(&any::<&tidings_sim::scenario::Topology>().jitter).is::<Option<tidings_sim::units::Share>>();
of(&any::<&tidings_sim::scenario::Topology>().pairs).is::<Vec<tidings_sim::scenario::PairClass>>();
}
fn c264() where tidings_sim::scenario::Topology: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c265<'de>(x: tidings_sim::scenario::Topology) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::TuningSpec as _;
fn c266() {
of(&<tidings_sim::scenario::TuningSpec>::tuning(any::<&tidings_sim::scenario::TuningSpec>())).is::<_>();
of(&<tidings_sim::scenario::TuningSpec>::of(any::<&_>())).is::<tidings_sim::scenario::TuningSpec>();
}
fn c267() where tidings_sim::scenario::TuningSpec: Send + Sync + Clone + Default + std::fmt::Debug + serde::Serialize {}
fn c268<'de>(x: tidings_sim::scenario::TuningSpec) -> impl serde::Deserialize<'de> { x }
use tidings_sim::scenario::Workload as _;
fn c269() {
let tidings_sim::scenario::Workload { instances: _, record_bytes: _, changes_per_s: _, registrations_per_s: _, withdrawals_per_s: _, lookups_per_s: _, readers: _ } = any::<&tidings_sim::scenario::Workload>();
of(&any::<&tidings_sim::scenario::Workload>().instances).is::<usize>();
of(&any::<&tidings_sim::scenario::Workload>().record_bytes).is::<tidings_sim::units::Size>();
of(&any::<&tidings_sim::scenario::Workload>().changes_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().registrations_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().withdrawals_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().lookups_per_s).is::<f64>();
of(&any::<&tidings_sim::scenario::Workload>().readers).is::<usize>();
}
fn c270() where tidings_sim::scenario::Workload: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize + Default {}
fn c271<'de>(x: tidings_sim::scenario::Workload) -> impl serde::Deserialize<'de> where tidings_sim::scenario::Workload: Default { x }
use tidings_sim::scenario::about as _;
fn c272() { of(&tidings_sim::scenario::about(any::<&str>())).is::<String>(); }
use tidings_sim::scenario::limits as _;
use tidings_sim::scenario::limits::ALL_METADATA_BYTES_MAX as _;
fn c273() { of(&tidings_sim::scenario::limits::ALL_METADATA_BYTES_MAX).is::<tidings_sim::units::Size>(); }
use tidings_sim::scenario::limits::CLOCK_STEP_SECS_MAX as _;
fn c274() { of(&tidings_sim::scenario::limits::CLOCK_STEP_SECS_MAX).is::<i64>(); }
use tidings_sim::scenario::limits::EFFECTS_MAX as _;
fn c275() { of(&tidings_sim::scenario::limits::EFFECTS_MAX).is::<usize>(); }
use tidings_sim::scenario::limits::EVERY_MIN as _;
fn c276() { of(&tidings_sim::scenario::limits::EVERY_MIN).is::<tidings_sim::units::Span>(); }
use tidings_sim::scenario::limits::FACTOR_MAX as _;
fn c277() { of(&tidings_sim::scenario::limits::FACTOR_MAX).is::<u32>(); }
use tidings_sim::scenario::limits::INSTANCE_COPIES_MAX as _;
fn c278() { of(&tidings_sim::scenario::limits::INSTANCE_COPIES_MAX).is::<usize>(); }
use tidings_sim::scenario::limits::LASTS_MAX as _;
fn c279() { of(&tidings_sim::scenario::limits::LASTS_MAX).is::<tidings_sim::units::Span>(); }
use tidings_sim::scenario::limits::LIST_ENTRIES_MAX as _;
fn c280() { of(&tidings_sim::scenario::limits::LIST_ENTRIES_MAX).is::<usize>(); }
use tidings_sim::scenario::limits::METADATA_BYTES_MAX as _;
fn c281() { of(&tidings_sim::scenario::limits::METADATA_BYTES_MAX).is::<tidings_sim::units::Size>(); }
use tidings_sim::scenario::limits::PACKET_DELAY_MAX as _;
fn c282() { of(&tidings_sim::scenario::limits::PACKET_DELAY_MAX).is::<tidings_sim::units::Span>(); }
use tidings_sim::scenario::limits::REGION_HOSTS_MAX as _;
fn c283() { of(&tidings_sim::scenario::limits::REGION_HOSTS_MAX).is::<usize>(); }
use tidings_sim::scenario::limits::SCENARIO_HOSTS_MAX as _;
fn c284() { of(&tidings_sim::scenario::limits::SCENARIO_HOSTS_MAX).is::<usize>(); }
use tidings_sim::scenario::limits::SCENARIO_REGIONS_MAX as _;
fn c285() { of(&tidings_sim::scenario::limits::SCENARIO_REGIONS_MAX).is::<usize>(); }
use tidings_sim::scenario::limits::WORKLOAD_ACTIONS_MAX as _;
fn c286() { of(&tidings_sim::scenario::limits::WORKLOAD_ACTIONS_MAX).is::<usize>(); }
use tidings_sim::sweep as _;
use tidings_sim::sweep::Axis as _;
fn c287() {
let tidings_sim::sweep::Axis { name: _, values: _ } = any::<&tidings_sim::sweep::Axis>();
of(&any::<&tidings_sim::sweep::Axis>().name).is::<String>();
of(&any::<&tidings_sim::sweep::Axis>().values).is::<Vec<String>>();
}
fn c288() where tidings_sim::sweep::Axis: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::sweep::Mean as _;
fn c289() {
let tidings_sim::sweep::Mean { mean: _, ci95: _, seeds: _ } = any::<&tidings_sim::sweep::Mean>();
of(&any::<&tidings_sim::sweep::Mean>().mean).is::<f64>();
of(&any::<&tidings_sim::sweep::Mean>().ci95).is::<f64>();
of(&any::<&tidings_sim::sweep::Mean>().seeds).is::<usize>();
}
fn c290() where tidings_sim::sweep::Mean: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + serde::Serialize {}
use tidings_sim::sweep::POINTS_MAX as _;
fn c291() { of(&tidings_sim::sweep::POINTS_MAX).is::<usize>(); }
use tidings_sim::sweep::RUNS_MAX as _;
fn c292() { of(&tidings_sim::sweep::RUNS_MAX).is::<u64>(); }
use tidings_sim::sweep::SHOWN as _;
fn c293() { of(&tidings_sim::sweep::SHOWN).is::<&[&str]>(); }
use tidings_sim::sweep::SweepResult as _;
fn c294() {
let tidings_sim::sweep::SweepResult { point: _, figures: _, failures: _ } = any::<&tidings_sim::sweep::SweepResult>();
of(&any::<&tidings_sim::sweep::SweepResult>().point).is::<Vec<(String, String)>>();
of(&any::<&tidings_sim::sweep::SweepResult>().figures).is::<std::collections::BTreeMap<String, tidings_sim::sweep::Mean>>();
of(&any::<&tidings_sim::sweep::SweepResult>().failures).is::<Vec<(u64, String)>>();
}
fn c295() where tidings_sim::sweep::SweepResult: Send + Sync + Clone + PartialEq + std::fmt::Debug + serde::Serialize {}
use tidings_sim::sweep::at_point as _;
fn c296() { of(&tidings_sim::sweep::at_point(any::<&str>(), any::<&str>(), any::<&[(String, String)]>())).is::<Result<tidings_sim::scenario::Scenario, tidings_sim::scenario::ScenarioError>>(); }
use tidings_sim::sweep::csv as _;
fn c297(a1: impl std::io::Write) { of(&tidings_sim::sweep::csv(any::<&[tidings_sim::sweep::SweepResult]>(), like(&a1))).is::<Result<(), _>>(); }
use tidings_sim::sweep::in_words as _;
fn c298() { of(&tidings_sim::sweep::in_words(any::<&[(String, String)]>())).is::<String>(); }
use tidings_sim::sweep::mean as _;
fn c299() { of(&tidings_sim::sweep::mean(any::<&[f64]>())).is::<tidings_sim::sweep::Mean>(); }
use tidings_sim::sweep::progress as _;
fn c300() { of(&tidings_sim::sweep::progress(any::<u64>(), any::<bool>())).is::<_>(); }
use tidings_sim::sweep::sweep as _;
fn c301() { of(&tidings_sim::sweep::sweep(any::<&str>(), any::<&str>(), any::<&[tidings_sim::sweep::Axis]>(), any::<u64>(), any::<u64>(), any::<bool>())).is::<Result<Vec<tidings_sim::sweep::SweepResult>, tidings_sim::scenario::ScenarioError>>(); }
use tidings_sim::sweep::table as _;
fn c302() { of(&tidings_sim::sweep::table(any::<&[tidings_sim::sweep::SweepResult]>())).is::<String>(); }
use tidings_sim::text_file as _;
use tidings_sim::text_file::RESULT_MIB_MAX as _;
fn c303() { of(&tidings_sim::text_file::RESULT_MIB_MAX).is::<u64>(); }
use tidings_sim::text_file::TEXT_MIB_MAX as _;
fn c304() { of(&tidings_sim::text_file::TEXT_MIB_MAX).is::<u64>(); }
use tidings_sim::text_file::read as _;
fn c305(a0: impl AsRef<std::path::Path>) { of(&tidings_sim::text_file::read(like(&a0))).is::<Result<String, String>>(); }
use tidings_sim::timeline as _;
use tidings_sim::timeline::Churn as _;
fn c306() {
let tidings_sim::timeline::Churn { per_min: _, down_for: _ } = any::<&tidings_sim::timeline::Churn>();
of(&any::<&tidings_sim::timeline::Churn>().per_min).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::timeline::Churn>().down_for).is::<tidings_sim::units::Span>();
}
fn c307() where tidings_sim::timeline::Churn: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c308<'de>(x: tidings_sim::timeline::Churn) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::ClockRate as _;
fn c309() {
let tidings_sim::timeline::ClockRate { hosts: _, rate: _ } = any::<&tidings_sim::timeline::ClockRate>();
of(&any::<&tidings_sim::timeline::ClockRate>().hosts).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::ClockRate>().rate).is::<f64>();
}
fn c310() where tidings_sim::timeline::ClockRate: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c311<'de>(x: tidings_sim::timeline::ClockRate) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::ClockStep as _;
fn c312() {
let tidings_sim::timeline::ClockStep { hosts: _, by_secs: _ } = any::<&tidings_sim::timeline::ClockStep>();
of(&any::<&tidings_sim::timeline::ClockStep>().hosts).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::ClockStep>().by_secs).is::<i64>();
}
fn c313() where tidings_sim::timeline::ClockStep: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c314<'de>(x: tidings_sim::timeline::ClockStep) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::CutDirection as _;
fn c315() {
let tidings_sim::timeline::CutDirection { from: _, to: _ } = any::<&tidings_sim::timeline::CutDirection>();
of(&any::<&tidings_sim::timeline::CutDirection>().from).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::CutDirection>().to).is::<tidings_sim::hosts::HostSelector>();
}
fn c316() where tidings_sim::timeline::CutDirection: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c317<'de>(x: tidings_sim::timeline::CutDirection) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::Install as _;
fn c318() {
let tidings_sim::timeline::Install { hosts: _, wire: _ } = any::<&tidings_sim::timeline::Install>();
of(&any::<&tidings_sim::timeline::Install>().hosts).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::Install>().wire).is::<u8>();
}
fn c319() where tidings_sim::timeline::Install: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c320<'de>(x: tidings_sim::timeline::Install) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::LossAt as _;
fn c321() {
let tidings_sim::timeline::LossAt { hosts: _, share: _ } = any::<&tidings_sim::timeline::LossAt>();
of(&any::<&tidings_sim::timeline::LossAt>().hosts).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::LossAt>().share).is::<tidings_sim::units::Share>();
}
fn c322() where tidings_sim::timeline::LossAt: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c323<'de>(x: tidings_sim::timeline::LossAt) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::Register as _;
fn c324() {
let tidings_sim::timeline::Register { hosts: _, count: _, bytes: _ } = any::<&tidings_sim::timeline::Register>();
of(&any::<&tidings_sim::timeline::Register>().hosts).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::Register>().count).is::<usize>();
of(&any::<&tidings_sim::timeline::Register>().bytes).is::<tidings_sim::units::Size>();
}
fn c325() where tidings_sim::timeline::Register: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c326<'de>(x: tidings_sim::timeline::Register) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::Reroute as _;
fn c327() {
let tidings_sim::timeline::Reroute { between: _, and: _, by: _ } = any::<&tidings_sim::timeline::Reroute>();
of(&any::<&tidings_sim::timeline::Reroute>().between).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::Reroute>().and).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::Reroute>().by).is::<tidings_sim::units::Span>();
}
fn c328() where tidings_sim::timeline::Reroute: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c329<'de>(x: tidings_sim::timeline::Reroute) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::Slow as _;
fn c330() {
let tidings_sim::timeline::Slow { hosts: _, by: _ } = any::<&tidings_sim::timeline::Slow>();
of(&any::<&tidings_sim::timeline::Slow>().hosts).is::<tidings_sim::hosts::HostSelector>();
of(&any::<&tidings_sim::timeline::Slow>().by).is::<tidings_sim::units::Span>();
}
fn c331() where tidings_sim::timeline::Slow: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c332<'de>(x: tidings_sim::timeline::Slow) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::Step as _;
fn c333() {
let tidings_sim::timeline::Step { at: _, lasts: _, every: _, times: _, with: _, crash: _, kill: _, restart: _, leave: _, drain: _, join: _, split: _, cut: _, reroute: _, loss: _, loss_at: _, freeze: _, block: _, isolate: _, refuse: _, slow: _, clock_rate: _, clock_step: _, disk_full: _, busy: _, lie: _, install: _, churn: _, take_address: _, register: _, withdraw: _, canary: _, settle_within: _ } = any::<&tidings_sim::timeline::Step>();
of(&any::<&tidings_sim::timeline::Step>().at).is::<tidings_sim::units::Span>();
of(&any::<&tidings_sim::timeline::Step>().lasts).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::timeline::Step>().every).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::timeline::Step>().times).is::<Option<u32>>();
of(&any::<&tidings_sim::timeline::Step>().with).is::<Option<tidings_sim::fault::RestartWith>>();
of(&any::<&tidings_sim::timeline::Step>().crash).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().kill).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().restart).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().leave).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().drain).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().join).is::<Option<usize>>();
of(&any::<&tidings_sim::timeline::Step>().split).is::<Option<Vec<tidings_sim::hosts::HostSelector>>>();
of(&any::<&tidings_sim::timeline::Step>().cut).is::<Option<tidings_sim::timeline::CutDirection>>();
of(&any::<&tidings_sim::timeline::Step>().reroute).is::<Option<tidings_sim::timeline::Reroute>>();
of(&any::<&tidings_sim::timeline::Step>().loss).is::<Option<tidings_sim::units::Share>>();
of(&any::<&tidings_sim::timeline::Step>().loss_at).is::<Option<tidings_sim::timeline::LossAt>>();
of(&any::<&tidings_sim::timeline::Step>().freeze).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().block).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().isolate).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().refuse).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().slow).is::<Option<tidings_sim::timeline::Slow>>();
of(&any::<&tidings_sim::timeline::Step>().clock_rate).is::<Option<tidings_sim::timeline::ClockRate>>();
of(&any::<&tidings_sim::timeline::Step>().clock_step).is::<Option<tidings_sim::timeline::ClockStep>>();
of(&any::<&tidings_sim::timeline::Step>().disk_full).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().busy).is::<Option<tidings_sim::units::Share>>();
of(&any::<&tidings_sim::timeline::Step>().lie).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().install).is::<Option<tidings_sim::timeline::Install>>();
of(&any::<&tidings_sim::timeline::Step>().churn).is::<Option<tidings_sim::timeline::Churn>>();
of(&any::<&tidings_sim::timeline::Step>().take_address).is::<Option<tidings_sim::timeline::TakeAddress>>();
of(&any::<&tidings_sim::timeline::Step>().register).is::<Option<tidings_sim::timeline::Register>>();
of(&any::<&tidings_sim::timeline::Step>().withdraw).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().canary).is::<Option<tidings_sim::hosts::HostSelector>>();
of(&any::<&tidings_sim::timeline::Step>().settle_within).is::<Option<tidings_sim::units::Span>>();
of(&<tidings_sim::timeline::Step>::ACTS).is::<&'static [&'static str]>();
of(&<tidings_sim::timeline::Step>::stop(any::<tidings_sim::hosts::HostSelector>())).is::<tidings_sim::timeline::Step>();
of(&<tidings_sim::timeline::Step>::is_stop(any::<&tidings_sim::timeline::Step>())).is::<bool>();
}
fn c334() where tidings_sim::timeline::Step: Send + Sync + Clone + Default + std::fmt::Debug + serde::Serialize {}
fn c335<'de>(x: tidings_sim::timeline::Step) -> impl serde::Deserialize<'de> { x }
use tidings_sim::timeline::TakeAddress as _;
fn c336() {
let tidings_sim::timeline::TakeAddress { host: _, of: _ } = any::<&tidings_sim::timeline::TakeAddress>();
of(&any::<&tidings_sim::timeline::TakeAddress>().host).is::<usize>();
of(&any::<&tidings_sim::timeline::TakeAddress>().of).is::<usize>();
}
fn c337() where tidings_sim::timeline::TakeAddress: Send + Sync + Clone + std::fmt::Debug + serde::Serialize {}
fn c338<'de>(x: tidings_sim::timeline::TakeAddress) -> impl serde::Deserialize<'de> { x }
use tidings_sim::trace as _;
use tidings_sim::trace::DisplayTime as _;
fn c339() {
let tidings_sim::trace::DisplayTime { 0: _ } = any::<&tidings_sim::trace::DisplayTime>();
of(&any::<&tidings_sim::trace::DisplayTime>().0).is::<_>();
}
fn c340() where tidings_sim::trace::DisplayTime: Send + Sync + Clone + Copy + std::fmt::Debug + std::fmt::Display {}
use tidings_sim::trace::Trace as _;
fn c341() {
of(&<tidings_sim::trace::Trace>::new()).is::<tidings_sim::trace::Trace>();
of(&<tidings_sim::trace::Trace>::write_lines(any::<&mut tidings_sim::trace::Trace>(), any::<Box<dyn std::io::Write + Send>>())).is::<()>();
of(&<tidings_sim::trace::Trace>::hash(any::<&tidings_sim::trace::Trace>())).is::<u64>();
of(&<tidings_sim::trace::Trace>::input(any::<&mut tidings_sim::trace::Trace>(), any::<_>(), any::<usize>(), any::<&_>())).is::<()>();
of(&<tidings_sim::trace::Trace>::outbox(any::<&mut tidings_sim::trace::Trace>(), any::<_>(), any::<usize>(), any::<&_>())).is::<()>();
of(&<tidings_sim::trace::Trace>::fault(any::<&mut tidings_sim::trace::Trace>(), any::<_>(), any::<&str>())).is::<()>();
}
fn c342() where tidings_sim::trace::Trace: Send + Default + std::fmt::Debug {}
use tidings_sim::tune as _;
use tidings_sim::tune::EjectionRate as _;
fn c343() { of(&<tidings_sim::tune::EjectionRate>::per_month(any::<tidings_sim::tune::EjectionRate>())).is::<f64>(); }
fn c344() where tidings_sim::tune::EjectionRate: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::tune::NetworkSource as _;
fn c345() {
{ use tidings_sim::tune::NetworkSource as Closed; match any::<&tidings_sim::tune::NetworkSource>() { Closed::Preset { .. } | Closed::Measured { .. } => {} } }
if let tidings_sim::tune::NetworkSource::Preset(f0, f1) = any::<&tidings_sim::tune::NetworkSource>() { of(f0).is::<tidings_sim::link::Preset>(); of(f1).is::<String>(); }
if let tidings_sim::tune::NetworkSource::Measured(f0) = any::<&tidings_sim::tune::NetworkSource>() { of(f0).is::<tidings_sim::tune::RttMatrix>(); }
}
fn c346(a1: impl FnOnce(&str) -> std::io::Result<String>) { of(&<tidings_sim::tune::NetworkSource>::read(any::<&str>(), like(&a1))).is::<Result<tidings_sim::tune::NetworkSource, String>>(); }
fn c347() where tidings_sim::tune::NetworkSource: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::tune::Pauses as _;
fn c348() where tidings_sim::tune::Pauses: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::tune::RttMatrix as _;
fn c349() where tidings_sim::tune::RttMatrix: Send + Sync + Clone + std::fmt::Debug {}
fn c350<'de>(x: tidings_sim::tune::RttMatrix) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::TuneAdvice as _;
fn c351() {
of(&<tidings_sim::tune::TuneAdvice>::fits(any::<&tidings_sim::tune::TuneAdvice>())).is::<bool>();
of(&<tidings_sim::tune::TuneAdvice>::scenario(any::<&tidings_sim::tune::TuneAdvice>())).is::<&str>();
of(&<tidings_sim::tune::TuneAdvice>::headline(any::<&tidings_sim::tune::TuneAdvice>())).is::<String>();
}
fn c352() where tidings_sim::tune::TuneAdvice: Send + Sync + Clone + std::fmt::Debug + serde::Serialize + std::fmt::Display {}
fn c353<'de>(x: tidings_sim::tune::TuneAdvice) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::TuneQuestion as _;
fn c354() {
of(&any::<&tidings_sim::tune::TuneQuestion>().scenario).is::<tidings_sim::scenario::Scenario>();
of(&any::<&tidings_sim::tune::TuneQuestion>().wishes).is::<tidings_sim::tune::TuneRequirements>();
of(&any::<&tidings_sim::tune::TuneQuestion>().partition_p95).is::<Option<tidings_sim::units::Span>>();
of(&any::<&tidings_sim::tune::TuneQuestion>().candidates).is::<usize>();
of(&any::<&tidings_sim::tune::TuneQuestion>().seeds).is::<usize>();
of(&any::<&tidings_sim::tune::TuneQuestion>().from).is::<u64>();
of(&any::<&tidings_sim::tune::TuneQuestion>().ranking).is::<Option<tidings_sim::tune::WishRanking>>();
of(&any::<&tidings_sim::tune::TuneQuestion>().crashes_per_month).is::<f64>();
of(&<tidings_sim::tune::TuneQuestion>::CANDIDATES).is::<u16>();
of(&<tidings_sim::tune::TuneQuestion>::SEEDS).is::<u16>();
of(&<tidings_sim::tune::TuneQuestion>::new(any::<tidings_sim::scenario::Scenario>(), any::<tidings_sim::tune::TuneRequirements>())).is::<tidings_sim::tune::TuneQuestion>();
}
fn c355() where tidings_sim::tune::TuneQuestion: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::tune::TuneRequirements as _;
fn c356() {
let tidings_sim::tune::TuneRequirements { detect_p99_ms: _, false_per_month: _, bytes_per_s: _ } = any::<&tidings_sim::tune::TuneRequirements>();
of(&any::<&tidings_sim::tune::TuneRequirements>().detect_p99_ms).is::<f64>();
of(&any::<&tidings_sim::tune::TuneRequirements>().false_per_month).is::<f64>();
of(&any::<&tidings_sim::tune::TuneRequirements>().bytes_per_s).is::<f64>();
}
fn c357() where tidings_sim::tune::TuneRequirements: Send + Sync + Clone + Copy + PartialEq + std::fmt::Debug + serde::Serialize {}
fn c358<'de>(x: tidings_sim::tune::TuneRequirements) -> impl serde::Deserialize<'de> { x }
use tidings_sim::tune::TuneWorld as _;
fn c359() {
of(&any::<&tidings_sim::tune::TuneWorld>().nodes).is::<Option<usize>>();
of(&any::<&tidings_sim::tune::TuneWorld>().zones).is::<Option<usize>>();
of(&any::<&tidings_sim::tune::TuneWorld>().rtt).is::<Option<String>>();
of(&any::<&tidings_sim::tune::TuneWorld>().loss).is::<tidings_sim::units::Share>();
of(&any::<&tidings_sim::tune::TuneWorld>().pauses).is::<Vec<tidings_sim::tune::Pauses>>();
of(&any::<&tidings_sim::tune::TuneWorld>().process_pauses).is::<Vec<tidings_sim::tune::Pauses>>();
of(&<tidings_sim::tune::TuneWorld>::EMPTY).is::<&str>();
}
fn c360(a2: impl FnOnce(&str) -> std::io::Result<String>) { of(&<tidings_sim::tune::TuneWorld>::apply(any::<&tidings_sim::tune::TuneWorld>(), any::<tidings_sim::scenario::Scenario>(), like(&a2))).is::<Result<tidings_sim::scenario::Scenario, String>>(); }
fn c361() where tidings_sim::tune::TuneWorld: Send + Sync + Clone + Default + std::fmt::Debug {}
use tidings_sim::tune::WishRanking as _;
fn c362() where tidings_sim::tune::WishRanking: Send + Sync + Clone + Copy + PartialEq + Eq + std::fmt::Debug + std::str::FromStr<Err = String> {}
use tidings_sim::tune::advise as _;
fn c363() { of(&tidings_sim::tune::advise(any::<&tidings_sim::tune::TuneQuestion>(), any::<bool>(), any::<&(dyn Fn() -> bool + Sync)>())).is::<Result<tidings_sim::tune::TuneAdvice, String>>(); }
use tidings_sim::tune::requirements as _;
fn c364() { of(&tidings_sim::tune::requirements(any::<tidings_sim::units::Span>(), any::<f64>(), any::<tidings_sim::units::Rate>())).is::<tidings_sim::tune::TuneRequirements>(); }
use tidings_sim::units as _;
use tidings_sim::units::Rate as _;
fn c365() {
let tidings_sim::units::Rate { 0: _ } = any::<&tidings_sim::units::Rate>();
of(&any::<&tidings_sim::units::Rate>().0).is::<f64>();
}
fn c366() where tidings_sim::units::Rate: Send + Sync + Clone + Copy + PartialEq + PartialOrd + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize {}
fn c367<'de>(x: tidings_sim::units::Rate) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::Share as _;
fn c368() {
let tidings_sim::units::Share { 0: _ } = any::<&tidings_sim::units::Share>();
of(&any::<&tidings_sim::units::Share>().0).is::<f64>();
}
fn c369() where tidings_sim::units::Share: Send + Sync + Clone + Copy + PartialEq + PartialOrd + Default + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize {}
fn c370<'de>(x: tidings_sim::units::Share) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::Size as _;
fn c371() {
let tidings_sim::units::Size { 0: _ } = any::<&tidings_sim::units::Size>();
of(&any::<&tidings_sim::units::Size>().0).is::<usize>();
}
fn c372() where tidings_sim::units::Size: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize {}
fn c373<'de>(x: tidings_sim::units::Size) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::Span as _;
fn c374() {
let tidings_sim::units::Span { 0: _ } = any::<&tidings_sim::units::Span>();
of(&any::<&tidings_sim::units::Span>().0).is::<std::time::Duration>();
of(&<tidings_sim::units::Span>::is_zero(any::<&tidings_sim::units::Span>())).is::<bool>();
of(&<tidings_sim::units::Span>::from_millis(any::<u64>())).is::<tidings_sim::units::Span>();
of(&<tidings_sim::units::Span>::from_secs(any::<u64>())).is::<tidings_sim::units::Span>();
}
fn c375() where tidings_sim::units::Span: Send + Sync + Clone + Copy + PartialEq + Eq + PartialOrd + Ord + Default + std::fmt::Debug + std::str::FromStr<Err = tidings_sim::units::UnitError> + std::fmt::Display + serde::Serialize, std::time::Duration: From<tidings_sim::units::Span> {}
fn c376<'de>(x: tidings_sim::units::Span) -> impl serde::Deserialize<'de> { x }
use tidings_sim::units::UnitError as _;
fn c377() {
{ use tidings_sim::units::UnitError as Closed; match any::<&tidings_sim::units::UnitError>() { Closed::Number { .. } | Closed::Unit { .. } | Closed::Range { .. } => {} } }
if let tidings_sim::units::UnitError::Number { text } = any::<&tidings_sim::units::UnitError>() { of(text).is::<String>(); }
if let tidings_sim::units::UnitError::Unit { text, known } = any::<&tidings_sim::units::UnitError>() { of(text).is::<String>(); of(known).is::<&'static str>(); }
if let tidings_sim::units::UnitError::Range { text, range } = any::<&tidings_sim::units::UnitError>() { of(text).is::<String>(); of(range).is::<&'static str>(); }
}
fn c378() where tidings_sim::units::UnitError: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug + std::error::Error + std::fmt::Display {}
use tidings_sim::world as _;
use tidings_sim::world::FinishedDrain as _;
fn c379() {
let tidings_sim::world::FinishedDrain { host: _, took: _, confirmations: _ } = any::<&tidings_sim::world::FinishedDrain>();
of(&any::<&tidings_sim::world::FinishedDrain>().host).is::<tidings_sim::HostIndex>();
of(&any::<&tidings_sim::world::FinishedDrain>().took).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::FinishedDrain>().confirmations).is::<std::sync::Arc<_>>();
}
fn c380() where tidings_sim::world::FinishedDrain: Send + Sync + Clone + std::fmt::Debug {}
use tidings_sim::world::GroundTruth as _;
fn c381<'a>() {
{ fn takes<'r, 'a>(_: impl Iterator<Item = (tidings_sim::HostIndex, &'a tidings_sim::process::Process)>) {} takes(<tidings_sim::world::GroundTruth<'a>>::running(any::<tidings_sim::world::GroundTruth<'a>>())); }
of(&<tidings_sim::world::GroundTruth<'a>>::runs_normally(any::<tidings_sim::world::GroundTruth<'a>>(), any::<tidings_sim::HostIndex>())).is::<bool>();
of(&<tidings_sim::world::GroundTruth<'a>>::has_cut(any::<tidings_sim::world::GroundTruth<'a>>())).is::<bool>();
of(&<tidings_sim::world::GroundTruth<'a>>::undelivered_at(any::<tidings_sim::world::GroundTruth<'a>>(), any::<tidings_sim::HostIndex>())).is::<Option<_>>();
of(&<tidings_sim::world::GroundTruth<'a>>::is_anomalous(any::<tidings_sim::world::GroundTruth<'a>>(), any::<tidings_sim::HostIndex>())).is::<bool>();
<tidings_sim::world::GroundTruth<'a>>::anomalous(any::<tidings_sim::world::GroundTruth<'a>>());
of(&<tidings_sim::world::GroundTruth<'a>>::faults_since(any::<tidings_sim::world::GroundTruth<'a>>(), any::<tidings_sim::HostIndex>(), any::<_>())).is::<usize>();
<tidings_sim::world::GroundTruth<'a>>::holds(any::<tidings_sim::world::GroundTruth<'a>>());
of(&<tidings_sim::world::GroundTruth<'a>>::is_healthy(any::<tidings_sim::world::GroundTruth<'a>>(), any::<tidings_sim::HostIndex>())).is::<bool>();
of(&<tidings_sim::world::GroundTruth<'a>>::is_partly_reachable(any::<tidings_sim::world::GroundTruth<'a>>(), any::<tidings_sim::HostIndex>())).is::<bool>();
of(&<tidings_sim::world::GroundTruth<'a>>::registered_records(any::<tidings_sim::world::GroundTruth<'a>>())).is::<std::collections::BTreeSet<(_, _)>>();
}
fn c382<'a>(x: tidings_sim::world::GroundTruth<'a>) -> impl Send { x }
fn c383<'a>(x: tidings_sim::world::GroundTruth<'a>) -> impl Sync { x }
fn c384<'a>(x: tidings_sim::world::GroundTruth<'a>) -> impl Clone { x }
fn c385<'a>(x: tidings_sim::world::GroundTruth<'a>) -> impl Copy { x }
fn c386<'a>(x: tidings_sim::world::GroundTruth<'a>) -> impl std::fmt::Debug { x }
use tidings_sim::world::HOSTS_MAX as _;
fn c387() { of(&tidings_sim::world::HOSTS_MAX).is::<usize>(); }
use tidings_sim::world::HostIndex as _;
use tidings_sim::world::HostSoftware as _;
fn c388() { of(any::<&tidings_sim::world::HostSoftware>()).is::<tidings_sim::HostSoftware>(); }
use tidings_sim::world::HostTraffic as _;
fn c389() {
let tidings_sim::world::HostTraffic { datagrams: _, datagram_bytes: _, streams: _, stream_packets: _, stream_bytes: _, marked_datagrams: _, marked_streams: _ } = any::<&tidings_sim::world::HostTraffic>();
of(&any::<&tidings_sim::world::HostTraffic>().datagrams).is::<u64>();
of(&any::<&tidings_sim::world::HostTraffic>().datagram_bytes).is::<u64>();
of(&any::<&tidings_sim::world::HostTraffic>().streams).is::<u64>();
of(&any::<&tidings_sim::world::HostTraffic>().stream_packets).is::<u64>();
of(&any::<&tidings_sim::world::HostTraffic>().stream_bytes).is::<u64>();
of(&any::<&tidings_sim::world::HostTraffic>().marked_datagrams).is::<u64>();
of(&any::<&tidings_sim::world::HostTraffic>().marked_streams).is::<u64>();
of(&<tidings_sim::world::HostTraffic>::packets(any::<&tidings_sim::world::HostTraffic>())).is::<u64>();
of(&<tidings_sim::world::HostTraffic>::bytes(any::<&tidings_sim::world::HostTraffic>())).is::<u64>();
}
fn c390() where tidings_sim::world::HostTraffic: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug + std::ops::Sub<Output = tidings_sim::world::HostTraffic> {}
use tidings_sim::world::Machine as _;
fn c391() {
let tidings_sim::world::Machine { processors: _, spawn: _, start: _, input: _, send: _, event: _, handshake: _, lateness: _, inbound_max: _, inbound_idle_min: _ } = any::<&tidings_sim::world::Machine>();
of(&any::<&tidings_sim::world::Machine>().processors).is::<usize>();
of(&any::<&tidings_sim::world::Machine>().spawn).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().start).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().input).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().send).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().event).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().handshake).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().lateness).is::<std::time::Duration>();
of(&any::<&tidings_sim::world::Machine>().inbound_max).is::<usize>();
of(&any::<&tidings_sim::world::Machine>().inbound_idle_min).is::<std::time::Duration>();
}
fn c392() where tidings_sim::world::Machine: Send + Sync + Clone + PartialEq + Eq + std::fmt::Debug {}
use tidings_sim::world::World as _;
fn c393() { of(any::<&tidings_sim::world::World>()).is::<tidings_sim::World>(); }
use tidings_sim::world::WorldConfig as _;
fn c394() { of(any::<&tidings_sim::world::WorldConfig>()).is::<tidings_sim::WorldConfig>(); }
use tidings_sim::world::WorldCounters as _;
fn c395() {
let tidings_sim::world::WorldCounters { sent: _, lost: _, cut: _, duplicated: _, undeliverable: _, refused: _, overflowed: _, too_large: _, held: _, held_dropped: _, slowed: _, wakes_missed: _, streams_failed: _, stale_starts: _, skewed_inputs: _, stepped_starts: _ } = any::<&tidings_sim::world::WorldCounters>();
of(&any::<&tidings_sim::world::WorldCounters>().sent).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().lost).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().cut).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().duplicated).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().undeliverable).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().refused).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().overflowed).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().too_large).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().held).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().held_dropped).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().slowed).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().wakes_missed).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().streams_failed).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().stale_starts).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().skewed_inputs).is::<u64>();
of(&any::<&tidings_sim::world::WorldCounters>().stepped_starts).is::<u64>();
}
fn c396() where tidings_sim::world::WorldCounters: Send + Sync + Clone + Copy + PartialEq + Eq + Default + std::fmt::Debug {}
use tidings_sim::world::check as _;
use tidings_sim::world::check::CONVERGENCE_CHECKS as _;
use tidings_sim::world::check::ConvergenceCheck as _;
fn c397() { of(any::<&tidings_sim::world::check::ConvergenceCheck>()).is::<tidings_sim::check::ConvergenceCheck>(); }
use tidings_sim::world::check::HighestVersions as _;
use tidings_sim::world::check::ListedRecord as _;
use tidings_sim::world::check::PublishedVersions as _;
use tidings_sim::world::check::WithdrawnVersions as _;
use tidings_sim::world::check::all_views_equal as _;
use tidings_sim::world::check::datagram_fits as _;
use tidings_sim::world::check::events_add_up_to_the_views as _;
use tidings_sim::world::check::no_node_has_stopped as _;
use tidings_sim::world::check::nothing_else_is_listed as _;
use tidings_sim::world::check::nothing_withdrawn_returns as _;
use tidings_sim::world::check::one_start_per_owner as _;
use tidings_sim::world::check::only_published_versions_are_listed as _;
use tidings_sim::world::check::own_records_are_listed as _;
use tidings_sim::world::check::queues_are_bounded as _;
use tidings_sim::world::check::registered_records_are_listed as _;
use tidings_sim::world::check::running_members_are_listed as _;
use tidings_sim::world::check::settled as _;
use tidings_sim::world::check::stopped_members_are_not_listed as _;
use tidings_sim::world::check::stopped_members_listed_max as _;
use tidings_sim::world::check::true_members as _;
use tidings_sim::world::check::versions_are_used_once as _;
use tidings_sim::world::check::versions_never_fall as _;
use tidings_sim::world::check::views_agree as _;
use tidings_sim::world::check::views_are_true as _;
use tidings_sim::world::check::watermarks_are_true as _;
use tidings_sim::world::event_view as _;
use tidings_sim::world::event_view::EventView as _;
fn c398() { of(any::<&tidings_sim::world::event_view::EventView>()).is::<tidings_sim::event_view::EventView>(); }
use tidings_sim::world::reachability_log as _;
use tidings_sim::world::reachability_log::ReachabilityLog as _;
fn c399() { of(any::<&tidings_sim::world::reachability_log::ReachabilityLog>()).is::<tidings_sim::reachability_log::ReachabilityLog>(); }
use tidings_sim::world::report_log as _;
use tidings_sim::world::report_log::CanarySpread as _;
fn c400() { of(any::<&tidings_sim::world::report_log::CanarySpread>()).is::<tidings_sim::report_log::CanarySpread>(); }
use tidings_sim::world::report_log::FOLLOWED_TAG_PREFIX as _;
use tidings_sim::world::report_log::ProcessCrash as _;
fn c401() { of(any::<&tidings_sim::world::report_log::ProcessCrash>()).is::<tidings_sim::report_log::ProcessCrash>(); }
use tidings_sim::world::report_log::ReportAccuracy as _;
fn c402() { of(any::<&tidings_sim::world::report_log::ReportAccuracy>()).is::<tidings_sim::report_log::ReportAccuracy>(); }
use tidings_sim::world::report_log::ReportLog as _;
fn c403() { of(any::<&tidings_sim::world::report_log::ReportLog>()).is::<tidings_sim::report_log::ReportLog>(); }
use tidings_sim::world::report_log::StartKey as _;
use tidings_sim::world::report_log::UnreachableReport as _;
fn c404() { of(any::<&tidings_sim::world::report_log::UnreachableReport>()).is::<tidings_sim::report_log::UnreachableReport>(); }
use tidings_sim::world::report_log::UnreachableReportCounts as _;
fn c405() { of(any::<&tidings_sim::world::report_log::UnreachableReportCounts>()).is::<tidings_sim::report_log::UnreachableReportCounts>(); }
// Not checked, because it needs a type or trait that has no path here: tidings_sim::check::own_records_are_listed.type
