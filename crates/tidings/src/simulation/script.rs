//! The random faults of a run, as calls with their times. They can be played again, with some faults left out, and
//! printed as Rust.

use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use super::{Simulation, WAIT_MAX};

/// How long a repeated run goes on beyond the time of the first failure. With fewer faults, the failure may come later.
const LATER_BY_MAX: Duration = Duration::from_secs(10);

/// A call of the method with this name.
#[derive(Clone)]
pub(super) enum Action {
    Partition(Vec<Arc<str>>),
    Cut(Arc<str>, Arc<str>),
    SetLatency(Arc<str>, Duration),
    SetLoss(Arc<str>, f64),
    Heal,
    HealAt(Vec<Arc<str>>),
    Kill(Arc<str>),
    Terminate(Arc<str>),
    Pause(Arc<str>),
    Resume(Arc<str>),
    Restart(Arc<str>),
}

impl Action {
    fn apply(&self, simulation: &mut Simulation) {
        match self {
            Self::Partition(side) => simulation.partition(side),
            Self::Cut(from, to) => simulation.cut(from, to),
            Self::SetLatency(name, latency) => simulation.set_latency(name, *latency),
            Self::SetLoss(name, share) => simulation.set_loss(name, *share),
            Self::Heal => simulation.heal(),
            Self::HealAt(names) => simulation.heal_at(names),
            Self::Kill(name) => simulation.kill(name),
            Self::Terminate(name) => simulation.terminate(name),
            Self::Pause(name) => simulation.pause(name),
            Self::Resume(name) => simulation.resume(name),
            Self::Restart(name) => simulation.restart(name),
        }
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Partition(side) => write!(f, "partition({side:?})"),
            Self::Cut(from, to) => write!(f, "cut({from:?}, {to:?})"),
            Self::SetLatency(name, latency) => write!(f, "set_latency({name:?}, {})", as_rust(*latency)),
            Self::SetLoss(name, share) => write!(f, "set_loss({name:?}, {share:?})"),
            Self::Heal => write!(f, "heal()"),
            Self::HealAt(names) => write!(f, "heal_at({names:?})"),
            Self::Kill(name) => write!(f, "kill({name:?})"),
            Self::Terminate(name) => write!(f, "terminate({name:?})"),
            Self::Pause(name) => write!(f, "pause({name:?})"),
            Self::Resume(name) => write!(f, "resume({name:?})"),
            Self::Restart(name) => write!(f, "restart({name:?})"),
        }
    }
}

fn as_rust(time: Duration) -> String {
    format!("std::time::Duration::from_millis({})", time.as_millis())
}

/// The number of a random fault within its run. It has the actions that begin it, and those that end it.
pub(super) type FaultNumber = usize;

/// What one call for random faults has done.
#[derive(Clone)]
pub(super) struct Phase {
    began: Duration,
    actions: Vec<(Duration, FaultNumber, Action)>,
    /// `None` if the test has failed before that.
    ended: Option<Duration>,
}

#[derive(Clone, Default)]
pub(super) struct Script {
    phases: Vec<Phase>,
    pub(super) failed_at: Duration,
    /// When the last call of `settle` began, if it has not returned.
    pub(super) settles_since: Option<Duration>,
}

/// The payload that ends a repeated run which has outlived the failure of the first one.
pub(super) struct HasNotFailed;

impl Script {
    pub(super) fn faults(&self) -> Vec<FaultNumber> {
        let actions = self.phases.iter().flat_map(|phase| &phase.actions);
        let faults: std::collections::BTreeSet<_> = actions.map(|(_, fault, _)| *fault).collect();
        faults.into_iter().collect()
    }

    pub(super) fn without(&self, faults: &[FaultNumber]) -> Self {
        let mut script = self.clone();
        for phase in &mut script.phases {
            phase.actions.retain(|(_, fault, _)| !faults.contains(fault));
        }
        script
    }

    /// The lines that take the place of each call for random faults.
    pub(super) fn as_rust(&self) -> String {
        let mut text = String::new();
        for phase in &self.phases {
            let mut now = phase.began;
            let _ = writeln!(text, "    // In place of the random faults that begin at {now:.2?}:");
            for (at, _, action) in &phase.actions {
                if *at > now {
                    let _ = writeln!(text, "    simulation.run_for({});", as_rust(*at - now));
                }
                let _ = writeln!(text, "    simulation.{action};");
                now = *at;
            }
            let _ = writeln!(text, "    simulation.run_for({});", as_rust(self.end_of(phase) - now));
            text += if phase.ended.is_none() { "    simulation.settle();\n" } else { "" };
        }
        text
    }

    fn end_of(&self, phase: &Phase) -> Duration {
        let has_not_settled = self.settles_since.filter(|since| self.failed_at >= *since + WAIT_MAX);
        phase.ended.or(has_not_settled).unwrap_or(self.failed_at + LATER_BY_MAX)
    }
}

impl Simulation {
    /// Lets `draw` play random faults. A repeated run plays those of its script instead.
    pub(super) fn run_phase(&mut self, draw: impl FnOnce(&mut Self)) {
        let number = self.played.phases.len();
        self.played.phases.push(Phase { began: self.now(), actions: Vec::new(), ended: None });
        match self.to_play.clone() {
            None => draw(self),
            Some(script) => self.play_phase(&script, number),
        }
        self.played.phases[number].ended = Some(self.now());
    }

    fn play_phase(&mut self, script: &Script, number: usize) {
        if let Some(phase) = script.phases.get(number) {
            for (at, fault, action) in &phase.actions {
                self.run_for(at.saturating_sub(self.now()));
                self.play(*fault, action.clone());
            }
            self.run_for(script.end_of(phase).saturating_sub(self.now()));
            if phase.ended.is_some() {
                return;
            }
            // The first run may have failed in this.
            self.settle();
        }
        std::panic::resume_unwind(Box::new(HasNotFailed));
    }

    pub(super) fn new_fault(&mut self) -> FaultNumber {
        self.faults_drawn += 1;
        self.faults_drawn
    }

    /// Carries out an action of a random fault, and notes it.
    pub(super) fn play(&mut self, fault: FaultNumber, action: Action) {
        let now = self.now();
        self.played.phases.last_mut().expect("a phase has begun").actions.push((now, fault, action.clone()));
        action.apply(self);
    }
}
