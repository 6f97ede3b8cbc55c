//! Runs one scenario: starts the hosts, applies the timeline and the workload, ends all faults, checks that the cluster
//! converges again, and records metrics.

mod acquaintance;
mod ageing;
mod answer;
mod calls;
mod cluster;
mod cuts;
mod dead_members;
mod frames;
mod healing;
mod idle;
pub(crate) mod learning;
mod metrics;
pub mod missing_members;
mod programs;
mod retries;
pub(crate) mod story;
mod summary;
mod timer;
mod traffic;
pub(crate) mod trial;
mod unlisted;
mod views;
mod wrong_views;

use std::collections::BTreeMap;
use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use serde::Serialize;
use tidings_core::node::Tuning;
use tidings_core::time::Time;

use crate::experiment::report::panic_message;
use crate::figures::fault_figures::FaultNumber;
use crate::figures::glossary;
use crate::figures::pooled::FigureBasis;
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;
use crate::scenario::{Expect, ModeName, Scenario};
use crate::world::World;
use crate::world::check;
use calls::CallMeter;
use cluster::{PlannedAction, ScenarioCluster};
use healing::HealingWatch;
use idle::IdleWindow;
use learning::LearningWatch;
use metrics::{RunMetrics, ms};
use traffic::TrafficMeter;
use views::ViewSampler;
use wrong_views::WrongViewMeter;

pub(crate) use frames::{FAULTS_END, kind_of_act};
pub use frames::{LostCallShares, RunFrames};
pub use summary::RunSummary;
pub use timer::PhaseTimer;

/// Interval at which each member's view is compared with the members that really run.
const SAMPLE_EVERY: Duration = Duration::from_secs(1);

/// Approximate maximum number of samples in a run: long runs compare views less often than `SAMPLE_EVERY`.
const SAMPLES_MAX: u32 = 2_000;

/// The result of one run of a scenario.
#[derive(Clone, PartialEq, Default, Debug, Serialize)]
pub struct RunOutcome {
    /// The random seed of the run.
    pub seed: u64,
    /// Hash over everything that happened in the run, in hexadecimal. Empty if the run panicked.
    pub hash: String,
    /// The checks that failed, as text. Empty if the run passed.
    pub failures: Vec<String>,
    /// The metrics by name. A name ends in its unit, if there is one.
    pub figures: BTreeMap<String, f64>,
    /// Simulated time, in seconds.
    pub simulated_s: f64,
    /// What the percentiles and the rates were computed from.
    #[serde(skip)]
    pub basis: FigureBasis,
    /// The course of the run, for the chart in the HTML report. `None` unless [`RunOptions::records_frames`] is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub film: Option<RunFrames>,
}

impl RunOutcome {
    /// Whether all checks passed.
    pub fn is_pass(&self) -> bool {
        self.failures.is_empty()
    }

    /// For each crash, the milliseconds until the last member reported it to its program; infinite if one never did.
    pub fn detections_ms(&self) -> &[f64] {
        self.basis.events.get("detect_last").map_or(&[], Vec::as_slice)
    }
}

/// Optional outputs of a run.
#[derive(Default)]
pub struct RunOptions {
    /// Receives one line of text for each event.
    pub trace: Option<Box<dyn Write + Send>>,
    /// Whether to record a [`RunFrames`].
    pub records_frames: bool,
    /// Called at the end of each phase, with the simulated time. Callers use it to measure how long each phase took.
    pub on_phase: Option<OnPhase>,
}

/// Callback for the end of a phase, see [`RunOptions::on_phase`].
pub type OnPhase = Box<dyn FnMut(Phase, Time) + Send>;

/// The phases of a run, in their order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    /// The hosts start and join the cluster.
    Joined,
    /// The timeline of the scenario runs.
    Lasted,
    /// All faults have ended, and the cluster converges.
    Settled,
}

/// Runs `scenario` with `seed`. The world panics if an invariant is violated; the panic becomes a failure in the
/// outcome.
pub fn run(scenario: &Scenario, seed: u64, options: RunOptions) -> RunOutcome {
    let broken = |failure: String| RunOutcome { seed, failures: vec![failure], ..RunOutcome::default() };
    // `AssertUnwindSafe` is sound: a world that panicked is dropped, so its broken state is never used again.
    let run = catch_unwind(AssertUnwindSafe(|| Runner::new(scenario, seed, options).run()));
    run.unwrap_or_else(|panic| broken(panic_message(panic.as_ref())))
}

/// Runs a scenario, and measures what happens.
struct Runner<'a> {
    scenario: &'a Scenario,
    cluster: ScenarioCluster<'a>,
    sample_every: Duration,
    traffic: TrafficMeter,
    views: ViewSampler,
    /// `None` before the timeline, and in the trials of `tune`.
    wrong_views: Option<WrongViewMeter>,
    /// `None` outside the timeline and its healing, and in the trials of `tune`.
    calls: Option<CallMeter>,
    /// `None` until the last fault has ended.
    healing: Option<HealingWatch>,
    learning: LearningWatch,
    metrics: RunMetrics,
    failures: Vec<String>,
    film: Option<RunFrames>,
    on_phase: Option<OnPhase>,
}

impl<'a> Runner<'a> {
    fn new(scenario: &'a Scenario, seed: u64, options: RunOptions) -> Self {
        let mut cluster = ScenarioCluster::new(scenario, seed);
        if let Some(sink) = options.trace {
            cluster.world.write_trace(sink);
        }
        Self {
            scenario,
            cluster,
            sample_every: SAMPLE_EVERY.max(scenario.lasts.0 / SAMPLES_MAX),
            traffic: TrafficMeter::default(),
            views: ViewSampler::default(),
            wrong_views: None,
            calls: None,
            healing: None,
            learning: LearningWatch::default(),
            metrics: RunMetrics::default(),
            failures: Vec::new(),
            film: options.records_frames.then(RunFrames::default),
            on_phase: options.on_phase,
        }
    }

    fn run(mut self) -> RunOutcome {
        if let Err(failure) = self.run_phases() {
            self.failures.push(failure);
        }
        if self.scenario.mode == ModeName::Foca {
            self.metrics.remove_those_of_tidings();
        }
        self.check_limits();
        let (figures, basis) = self.metrics.finish(|name| self.scenario.expect.iter().any(|one| one.figure == name));
        RunOutcome {
            seed: self.cluster.world.seed(),
            hash: format!("{:016x}", self.cluster.world.hash()),
            failures: self.failures,
            figures,
            simulated_s: self.cluster.world.now().since(Time::ZERO).as_secs_f64(),
            basis,
            film: self.film,
        }
    }

    fn run_phases(&mut self) -> Result<(), String> {
        self.start_cluster()?;
        self.end_phase(Phase::Joined);
        self.traffic = TrafficMeter::new(&self.cluster.world);
        self.learning = LearningWatch::begin(self.scenario, &self.cluster.world);
        self.calls = Some(CallMeter::begin(&mut self.cluster.world, self.cluster.end));
        self.wrong_views = Some(WrongViewMeter::begin(&self.cluster.world, self.cluster.end));
        self.follow_agenda_until(self.cluster.end)?;
        self.traffic.record(&self.cluster.world, self.scenario.lasts.0, &mut self.metrics);
        self.metrics.record_views(&self.cluster.world, self.scenario.workload.readers, "");
        self.metrics.record_imports(&self.cluster.world);
        self.end_phase(Phase::Lasted);
        self.settle_and_measure()?;
        self.end_phase(Phase::Settled);
        Ok(())
    }

    fn end_phase(&mut self, phase: Phase) {
        let now = self.cluster.world.now();
        if let Some(on_phase) = &mut self.on_phase {
            on_phase(phase, now);
        }
    }

    /// Starts the hosts and plans the timeline. The timeline begins when all views are equal, or at once if
    /// `join_within` is zero.
    fn start_cluster(&mut self) -> Result<(), String> {
        let topology = &self.scenario.topology;
        let joins_before = topology.join_within.0 > Duration::ZERO;
        let is_preloaded_foca = topology.preloaded && self.scenario.mode == ModeName::Foca;
        if is_preloaded_foca {
            self.cluster.world.add_preloaded(topology.nodes, topology.start_within.0);
        } else if joins_before {
            self.cluster.start_all()?;
        }
        if joins_before && !is_preloaded_foca {
            let last = self.cluster.world.now();
            let joined = self
                .cluster
                .world
                .run_until_settled(topology.join_within.0)
                .ok_or_else(|| format!("did not join within {}: {}", topology.join_within, self.unsettled()))?;
            let had_to_join = !topology.preloaded && topology.nodes > 1;
            self.metrics.record_watched("joined_ms", had_to_join.then(|| ms(joined.since(last))));
        }
        self.cluster.world.run_until(self.cluster.world.now() + topology.rests.0);
        self.cluster.plan_timeline();
        self.cluster.choose_groups()?;
        if !joins_before && !is_preloaded_foca {
            // The chart begins with the timeline.
            self.take_frame();
            self.run_steps_at_zero()?;
            self.cluster.start_all()?;
        }
        Ok(())
    }

    /// Runs the timeline steps at time zero. This function is called if `join_within` is zero, so that faults at time
    /// zero are active before any host starts.
    fn run_steps_at_zero(&mut self) -> Result<(), String> {
        while let Some((at, PlannedAction::Step(..))) = self.cluster.agenda.peek()
            && at <= self.cluster.world.now()
            && let Some((_, act)) = self.cluster.agenda.pop()
        {
            self.run_action(act)?;
        }
        Ok(())
    }

    fn follow_agenda_until(&mut self, end: Time) -> Result<(), String> {
        // Later actions stay in the agenda: `settle_and_measure` restarts the hosts among them.
        while let Some((at, _)) = self.cluster.agenda.peek()
            && at <= end
            && let Some((_, act)) = self.cluster.agenda.pop()
        {
            self.run_until(at);
            self.run_action(act)?;
        }
        self.run_until(end);
        Ok(())
    }

    fn run_until(&mut self, end: Time) {
        while self.run_until_departure(end) {
            self.update_calls(None);
        }
    }

    /// Returns early, with `true`, if a process leaves or ends by itself.
    fn run_until_departure(&mut self, end: Time) -> bool {
        let world = &mut self.cluster.world;
        let departures = world.departures();
        if end < world.now() {
            return false;
        }
        let departed_at = world.run_until_cond(end.since(world.now()), |world| {
            self.healing.iter_mut().for_each(|healing| healing.observe(world));
            observe_views(world, &mut self.wrong_views, &mut self.film);
            world.departures() != departures
        });
        departed_at.is_some()
    }

    fn run_until_settled(&mut self, limit: Duration) -> Option<Time> {
        let observe = |world: &World| {
            self.healing.iter_mut().for_each(|healing| healing.observe(world));
            observe_views(world, &mut self.wrong_views, &mut self.film);
        };
        self.cluster.world.watch_until_settled(limit, observe)
    }

    fn run_action(&mut self, act: PlannedAction) -> Result<(), String> {
        // Otherwise the end of one partition would also end the one that begins at the same time.
        while matches!(act, PlannedAction::Step(..))
            && let Some(end) = self.cluster.take_due_partition_end()
        {
            self.run_action(end)?;
        }
        let disturbs = self.cluster.disturbs(&act);
        let fault = match act {
            PlannedAction::Step(index, _) | PlannedAction::Churn(index, _) => FaultNumber::of_step(index),
            _ => None,
        };
        if disturbs {
            self.update_calls(None);
        }
        self.apply(act)?;
        if disturbs {
            self.wrong_views.iter_mut().for_each(|meter| meter.observe_all(&self.cluster.world));
            self.update_calls(fault);
            let is_last = self.cluster.world.now() >= self.cluster.faults_until;
            self.healing = is_last.then(|| HealingWatch::begin(&self.cluster.world, self.scenario.settle.stays.0));
        }
        Ok(())
    }

    fn update_calls(&mut self, fault: Option<FaultNumber>) {
        if let Some(calls) = &mut self.calls {
            calls.update(&mut self.cluster.world, fault);
        }
    }

    fn apply(&mut self, act: PlannedAction) -> Result<(), String> {
        if self.film.is_some()
            && let Some(repair) = self.cluster.repair_by(&act)
        {
            self.mark(self.cluster.world.now(), || repair);
        }
        match act {
            PlannedAction::Step(index, time) => {
                let step = self.scenario.timeline[index].get_ref();
                let at = step.at;
                match self.run_step(step, index, time) {
                    // A step of a random scenario may be impossible by now, such as a crash of a stopped host.
                    Err(_) if self.scenario.drawn => Ok(()),
                    result => result.map_err(|what| format!("timeline at {at}: {what}")),
                }
            }
            PlannedAction::Sample => self.sample(),
            act => self.cluster.run_action(act),
        }
    }

    fn run_step(&mut self, step: &Step, index: usize, time: u32) -> Result<(), String> {
        self.cluster.repeat(step, index, time);
        if let Some(fault) = self.cluster.fault_of(step)? {
            self.mark(self.cluster.world.now(), || format!("{fault:?}"));
            return self.cluster.begin_fault(&fault, step);
        }
        if step.disturbs() {
            self.mark(self.cluster.world.now(), || step.acts().concat());
        }
        if let Some(within) = step.settle_within {
            let from = self.cluster.world.now();
            let settled = self.run_until_settled(within.0);
            let settled = settled.ok_or_else(|| format!("not settled within {within}: {}", self.unsettled()))?;
            self.metrics.record_time("settled_ms", settled.since(from));
        }
        self.cluster.run_step(step, index)
    }

    fn sample(&mut self) -> Result<(), String> {
        self.update_calls(None);
        self.learning.observe(&self.cluster.world);
        self.wrong_views.iter_mut().for_each(|meter| meter.observe_all(&self.cluster.world));
        self.traffic.sample(&self.cluster.world, self.sample_every);
        self.take_frame();
        self.check_outages()?;
        self.cluster.agenda.push(self.cluster.world.now() + self.sample_every, PlannedAction::Sample);
        self.views.check_watermarks(&self.cluster.world)
    }

    /// A dead member that stays in a view for too long is an error. In a random scenario, so is a healthy member that
    /// is missing from a view for too long. Other scenarios set a limit for that in `expect` if they need one.
    fn check_outages(&mut self) -> Result<(), String> {
        self.views.look_for_unlisted(&self.cluster.world);
        self.views.check_dead(&self.cluster.world)?;
        self.views.check_retries(&self.cluster.world)?;
        let checked = self.views.check_outages(&self.cluster.world);
        if self.scenario.drawn { checked } else { Ok(()) }
    }

    /// Marks a fault or a repair in the chart.
    fn mark(&mut self, at: Time, what: impl FnOnce() -> String) {
        if let Some(film) = &mut self.film {
            film.add_act(at, what(), self.scenario.lasts.0 / SAMPLES_MAX);
        }
    }

    fn take_frame(&mut self) {
        if let Some(film) = &mut self.film {
            film.add_frame(&self.cluster.world);
        }
    }

    /// Ends all faults, waits until the cluster has converged for good, and records the metrics.
    fn settle_and_measure(&mut self) -> Result<(), String> {
        let planned = std::iter::from_fn(|| self.cluster.agenda.pop()).map(|(_, act)| act);
        let restarts: Vec<PlannedAction> = planned.filter(|act| matches!(act, PlannedAction::Restart(..))).collect();
        self.metrics.record("faults_without_effect", self.cluster.faults_without_effect() as f64);
        self.cluster.world.end_faults();
        // Crashed hosts whose restart was planned for later start now.
        for act in restarts {
            self.cluster.run_action(act)?;
        }
        self.update_calls(None);
        let ended = self.cluster.world.now();
        let earlier = self.healing.take().filter(|_| self.cluster.faults_until < self.cluster.end);
        let healing = earlier.unwrap_or_else(|| HealingWatch::begin(&self.cluster.world, self.scenario.settle.stays.0));
        let last_fault = self.healing.insert(healing).since;
        self.mark(last_fault, || FAULTS_END.to_owned());
        let settled = self.settle_for_good(ended);
        let whole = self.healing.as_ref().and_then(HealingWatch::whole_since).or(settled.as_ref().ok().copied());
        let healed = self.record_calls(last_fault, whole.unwrap_or(last_fault));
        self.record_metrics();
        settled?;
        self.record_healing(healed)?;
        let delivered = self.cluster.world.settle_messaging();
        self.metrics.record_messaging(&self.cluster.world);
        delivered
    }

    fn record_healing(&mut self, took: Duration) -> Result<(), String> {
        // Views that were right all along do not heal.
        self.metrics.record_watched("heal_ms", (!took.is_zero()).then(|| ms(took)));
        let within = self.scenario.settle.within;
        if took <= within.0 {
            return Ok(());
        }
        let took = glossary::with_unit("heal_ms", ms(took));
        Err(format!("not settled for good within {within} after the last fault ended: it took {took}"))
    }

    /// Returns the healing time of the last fault, after whose end the views were `whole`.
    fn record_calls(&mut self, last_fault: Time, whole: Time) -> Duration {
        let mut totals = self.calls.take().expect("the timeline has begun").finish(&mut self.cluster.world);
        // A member tells its program of a crash only after it has waited for a refutation.
        let known = self.cluster.world.report_log().losses().iter().filter_map(|crash| crash.last);
        let healed = totals.heal_last_fault(last_fault, known.fold(whole, Time::max));
        self.film.iter_mut().for_each(|film| film.lost_calls = Some(totals.lost_by_time()));
        totals.record(&mut self.metrics);
        healed
    }

    fn record_metrics(&mut self) {
        let world = &self.cluster.world;
        let metrics = &mut self.metrics;
        metrics.record_reports(world);
        self.learning.record(world, self.cluster.end, metrics);
        metrics.record_members(world);
        metrics.record_answers(world);
        metrics.record_avoided(world, self.cluster.begin);
        metrics.record_last_ejection(world, self.cluster.begin);
        metrics.record_reachability(world, &self.cluster.cuts.deaf(world), self.cluster.end);
        metrics.record_views(world, self.scenario.workload.readers, "_after");
        self.views.record(metrics);
        self.wrong_views.iter_mut().for_each(|meter| meter.record(world, metrics));
        self.cluster.cuts.record(world, metrics);
        self.cluster.programs.record(metrics);
    }

    /// Waits until all convergence conditions hold and still hold after `settle.stays`. The conditions are checked
    /// twice, because a suspicion from the time of the faults may still change a view after they first hold.
    fn settle_for_good(&mut self, ended: Time) -> Result<Time, String> {
        // Dead members are gone only after `evict_after`. `settle.within` allows for its default.
        let evict_after = |tuning: Tuning| tuning.detector.evict_after;
        let longer = evict_after(self.scenario.tuning.tuning()).saturating_sub(evict_after(Tuning::default()));
        let within = Span(self.scenario.settle.within.0 + longer);
        let deadline = ended + within.0;
        let mut why = String::new();
        loop {
            let now = self.cluster.world.now();
            let settled = if now <= deadline { self.wait_until_settled(deadline.since(now))? } else { None };
            let Some(settled) = settled else {
                let why = if why.is_empty() { self.unsettled() } else { why };
                return Err(format!("not settled for good within {within} after the timeline ended: {why}"));
            };
            let window = IdleWindow::begin(&self.cluster.world);
            self.run_while_settled();
            let traffic = if self.scenario.drawn { self.check_idle(&window) } else { Ok(()) };
            // Withdrawn records and records of dead members must not reappear, not even for a short time.
            check::nothing_else_is_listed(&self.cluster.world).map_err(|what| format!("records reappeared: {what}"))?;
            let broken = check::CONVERGENCE_CHECKS
                .iter()
                .find_map(|p| Some(format!("{}: {}", p.name, (p.check)(&self.cluster.world).err()?)));
            match broken.or(traffic.err()) {
                None => return Ok(settled),
                Some(what) => why = what,
            }
        }
    }

    /// Runs to the end of the window, in which the traffic must be that of an idle cluster.
    fn check_idle(&mut self, window: &IdleWindow) -> Result<(), String> {
        self.run_until(window.ends_at());
        let checked = window.check(&self.cluster.world, &self.scenario.network().base);
        checked.map_err(|what| format!("traffic is back at the idle rate: {what}"))
    }

    /// Runs for `settle.stays`, during which the views must not change, and adds frames to the film.
    fn run_while_settled(&mut self) {
        let end = self.cluster.world.now() + self.scenario.settle.stays.0;
        while self.cluster.world.now() < end {
            let step = if self.film.is_some() { self.sample_every } else { end.since(self.cluster.world.now()) };
            self.run_until(end.min(self.cluster.world.now() + step));
            self.take_frame();
        }
    }

    /// Runs until all views are equal and true, for at most `within`. Once a second it checks whether healthy members
    /// are missing from views.
    fn wait_until_settled(&mut self, within: Duration) -> Result<Option<Time>, String> {
        let end = self.cluster.world.now() + within;
        while self.cluster.world.now() < end {
            let step = SAMPLE_EVERY.min(end.since(self.cluster.world.now()));
            let settled = self.run_until_settled(step);
            self.take_frame();
            self.check_outages()?;
            if settled.is_some() {
                return Ok(settled);
            }
        }
        Ok(None)
    }

    fn unsettled(&self) -> String {
        check::settled(&self.cluster.world)
            .err()
            .unwrap_or_else(|| "the views became true only at the deadline".to_owned())
    }

    fn check_limits(&mut self) {
        for expect in &self.scenario.expect {
            let Some(value) = self.metrics.get(&expect.figure) else {
                let holds = self.metrics.had_nothing_to_count(&expect.figure)
                    && expect.at_least.is_none_or(|least| least <= 0.0);
                if self.failures.is_empty() && !holds {
                    self.failures.push(format!("{} was never measured", expect.figure));
                }
                continue;
            };
            if let Some(at_most) = expect.at_most.filter(|at_most| value > *at_most) {
                self.failures.push(missed_limit(expect, "at most", at_most, value));
            }
            if let Some(at_least) = expect.at_least.filter(|at_least| value < *at_least) {
                self.failures.push(missed_limit(expect, "at least", at_least, value));
            }
        }
    }
}

fn observe_views(world: &World, meter: &mut Option<WrongViewMeter>, film: &mut Option<RunFrames>) {
    let Some(meter) = meter else { return };
    meter.observe(world);
    film.iter_mut().for_each(|film| film.observe(world, meter.changes()));
}

fn missed_limit(expect: &Expect, bound: &str, limit: f64, value: f64) -> String {
    let figure = &expect.figure;
    let promise = expect.promise.as_ref().map(|promise| format!(" (promise: {promise})")).unwrap_or_default();
    if !figure.contains("_share") {
        return format!("{figure} must be {bound} {limit}, not {value:.2}{promise}");
    }
    let [limit, value] = [limit, value].map(|share| glossary::with_unit(figure, share));
    format!("{figure} must be {bound} {limit}, not {value}{promise}")
}

#[cfg(test)]
mod tests {
    use tidings_core::effect::Input;
    use tidings_core::records::{Instance, Key};
    use tidings_core::wire::forge;

    use super::*;

    #[test]
    fn a_step_before_the_hosts_start_can_name_a_group() {
        let text = "lasts = \"5s\"\n[topology]\nnodes = 6\njoin_within = \"0s\"\n[groups]\nside = \"any 3\"\n\
            [[timeline]]\nat = \"0s\"\nlasts = \"5s\"\nsplit = [\"side\"]\n";
        let scenario = Scenario::parse(text, "split").expect("it is valid");
        assert_eq!(Runner::new(&scenario, 1, RunOptions::default()).run().failures, Vec::<String>::new());
    }

    #[test]
    fn a_registration_before_the_hosts_start_is_refused() {
        let text = "lasts = \"5s\"\n[topology]\nnodes = 3\njoin_within = \"0s\"\n\
            [[timeline]]\nat = \"0s\"\nregister = { hosts = \"0\", count = 1, bytes = \"0B\" }\n";
        let scenario = Scenario::parse(text, "early").expect("it is valid");
        let failures = Runner::new(&scenario, 1, RunOptions::default()).run().failures;
        assert!(failures[0].contains("have not started yet"), "{failures:?}");
    }

    #[test]
    fn an_import_that_goes_back_counts_in_each_view_of_the_other_region() {
        let text = "lasts = '5s'\ntopology.nodes = 8\nregions = { names = ['eu', 'us'], rtt = ['100ms'] }";
        let scenario = Scenario::parse(text, "regions").expect("it is valid");
        let mut runner = Runner::new(&scenario, 1, RunOptions::default());
        runner.start_cluster().expect("all join");
        for version in ["~900", "~800"] {
            let address = std::net::SocketAddr::from(([10, 1, 0, 1], 80));
            let mut instance = Instance::new("s0", address).expect("valid").with_id("s0@n4");
            instance.tags.insert(version.into());
            runner.cluster.world.register(4, instance).expect("it runs");
            runner.cluster.world.run_for(Duration::from_secs(2));
        }
        runner.record_metrics();
        assert_eq!(runner.metrics.get("imports_reverted"), Some(4.0));
    }

    #[test]
    fn a_datagram_of_an_unknown_wire_version_counts_as_refused() {
        const VERSION_AT: usize = 1;
        let scenario = Scenario::parse("lasts = '5s'\ntopology.nodes = 2", "two").expect("it is valid");
        let mut runner = Runner::new(&scenario, 1, RunOptions::default());
        runner.start_cluster().expect("all join");
        let world = &mut runner.cluster.world;
        let sender = world.node(0).expect("it runs").peer();
        let mut bytes = forge(0, &world.cluster_name(0), &sender, (&sender, &Key::member()), sender.addr, 1);
        bytes[VERSION_AT] = u8::MAX;
        assert!(world.give_input(1, Input::Datagram { from: sender.addr, bytes: &bytes }).is_err());
        runner.record_metrics();
        assert_eq!(runner.metrics.get("refused_versions"), Some(1.0));
    }

    #[test]
    fn every_crashed_host_starts_again_after_the_timeline() {
        let text = "lasts = \"40s\"\n[topology]\nnodes = 12\n[[timeline]]\nat = \"1s\"\nlasts = \"38s\"\n\
            churn = { per_min = \"100%\", down_for = \"1m\" }\n";
        let scenario = Scenario::parse(text, "churn").expect("it is valid");
        let mut runner = Runner::new(&scenario, 1, RunOptions::default());
        runner.start_cluster().expect("all join");
        runner.calls = Some(CallMeter::begin(&mut runner.cluster.world, runner.cluster.end));
        runner.follow_agenda_until(runner.cluster.end).expect("the timeline is valid");
        assert!(runner.cluster.world.ground_truth().running().count() < 11, "several hosts are down");
        runner.settle_and_measure().expect("the cluster converges");
        assert_eq!(runner.cluster.world.ground_truth().running().count(), 12);
    }
}
