//! The answer of a run for people: what happened, how soon it was known, what went wrong, and which checks held.

use std::fmt;

use super::{RunOutcome, story};
use crate::figures::fault_figures::{FaultFigure, FaultNumber};
use crate::figures::glossary::{meaning, unlisted_members, with_unit};
use crate::figures::pooled::{PooledFigure, pool};
use crate::scenario::library::wrap;
use crate::scenario::timeline::Step;
use crate::scenario::{Expect, Scenario};

/// Width of a sentence, so that it fits a terminal with its dash.
const COLUMNS: usize = 78;

/// The times that the answer gives, each with the beginning of its sentence.
const TIMES: [(&str, &str); 5] = [
    ("held_cleared_after_max_ms", "After its pause, a reported member was back"),
    ("arrival_max_ms", "A change of an instance reached all members"),
    ("arrival_everywhere_max_ms", "A change of an instance reached all regions"),
    ("drain_max_ms", "A drain was complete"),
    ("heal_ms", "After the last fault, the cluster healed"),
];

/// The counts that mean harm, each with what it counts.
const HARMS: [(&str, &str); 6] = [
    ("ejections", "False reports, of members that only paused or were hard to reach"),
    ("members_called_down_wrongly", "Healthy members that were reported as unreachable"),
    ("drains_unconfirmed", "Confirmations of a drain that did not come in time"),
    ("imports_dropped", "Times that a running instance of another region lost its calls"),
    ("imports_marked_stale", "Times that an instance of another region became stale; calls to it are not counted"),
    ("failover_gaps", "Times that a member found no healthy instance in any region"),
];

/// The runs of one scenario. `Display` writes the answer. Over several seeds, counts are sums and times are the worst.
pub(super) struct Answer<'a> {
    scenario: &'a Scenario,
    runs: &'a [RunOutcome],
}

impl<'a> Answer<'a> {
    pub(super) const fn new(scenario: &'a Scenario, runs: &'a [RunOutcome]) -> Self {
        Self { scenario, runs }
    }

    fn what_happened(&self) -> Vec<String> {
        let nodes = self.scenario.topology.nodes;
        let lasts = self.scenario.lasts;
        let mut lines = vec![format!("A cluster of {nodes} members runs for {lasts}.")];
        lines.extend(story::steps(self.scenario));
        if self.runs.len() > 1 {
            let basis = "Counts are sums, times the worst, and lost calls and each fault are from the costliest run.";
            lines.push(format!("It ran with {} seeds. {basis}", self.runs.len()));
        }
        lines
    }

    fn how_soon(&self) -> Vec<String> {
        let times = TIMES.iter().filter_map(|(figure, what)| Some(format!("{what} within {}.", self.worst(figure)?)));
        let faults = self.about_faults(Self::times_of_fault).into_iter();
        let lines =
            faults.chain(self.crashes()).chain(self.late_arrivals()).chain(self.pauses()).chain(times).collect();
        or_else(lines, "No time was measured.")
    }

    /// A line for each of the first faults, from its costliest run.
    fn about_faults(&self, tell: impl Fn(&Self, FaultNumber, &Step) -> Option<String>) -> Vec<String> {
        let faults = FaultNumber::all_in(self.runs.iter().flat_map(|run| run.figures.keys()));
        let line = |fault: &FaultNumber| {
            let step = self.scenario.timeline.get(fault.step_index())?.get_ref();
            let told = tell(&self.worst_run(&FaultFigure::CallsLost.name(*fault))?, *fault, step)?;
            Some(format!("Fault {fault}, the {}: {told}.", story::fault_name(step)))
        };
        let mut lines: Vec<_> = faults.iter().take(story::TOLD_STEPS).filter_map(line).collect();
        if faults.len() > story::TOLD_STEPS && !lines.is_empty() {
            lines.push("The figures below have further faults.".to_owned());
        }
        lines
    }

    /// Crashes and pauses have sentences of their own, and their times are not given twice.
    fn times_of_fault(&self, fault: FaultNumber, step: &Step) -> Option<String> {
        let worst = |figure: FaultFigure| self.worst(&figure.name(fault));
        let is_told_crash = (step.crash.is_some() || step.kill.is_some()) && self.crashes().is_some();
        let is_told_pause = is_pause(step) && self.pauses().is_some();
        let first = worst(FaultFigure::NoticedFirst);
        let noticed = match (first, worst(FaultFigure::NoticedLast), worst(FaultFigure::Unnoticed)) {
            (Some(first), _, Some(share)) => {
                Some(format!("first noticed after {first}, but {share} of the separated pairs never noticed it"))
            }
            _ if is_told_crash || is_told_pause => None,
            (Some(first), Some(last), None) => Some(format!("first noticed after {first}, and by all after {last}")),
            (None, _, Some(_)) => Some("no member noticed it".to_owned()),
            (_, _, None) => None,
        };
        let healed = worst(FaultFigure::Healed);
        let healed = healed.filter(|time| !is_told_pause && Some(time) != self.worst("heal_ms").as_ref());
        let healed = healed.map(|after| format!("it healed {after} after its end"));
        [noticed, healed].into_iter().flatten().reduce(|first, second| format!("{first}; {second}"))
    }

    /// The cost of the only fault is that of the run.
    fn cost_of_fault(&self, fault: FaultNumber, _: &Step) -> Option<String> {
        let share = self.worst(&FaultFigure::CallsLost.name(fault))?;
        (self.scenario.timeline.len() > 1).then(|| format!("it cost {share} of the run's calls"))
    }

    fn lost_calls(&self) -> Option<String> {
        let run = self.worst_run("calls_lost_share")?;
        let lost = run.worst("calls_lost_share")?;
        let lost = if self.runs.len() > 1 { format!("In the worst run, {lost}") } else { lost };
        let causes = match (run.worst("calls_avoidable_share"), run.worst("calls_no_instance_share")) {
            (Some(avoidable), Some(rest)) => format!("{avoidable} because a view was outdated, and {rest} because"),
            (None, _) => "all because".to_owned(),
            (_, None) => return Some(format!("{lost} of the calls were lost, all because a view was outdated.")),
        };
        Some(format!("{lost} of the calls were lost: {causes} their caller could reach no instance."))
    }

    fn crashes(&self) -> Option<String> {
        let slowest = self.worst("detect_last_max_ms")?;
        let known: Vec<f64> = self.detections_ms().filter(|ms| ms.is_finite()).collect();
        let mean = with_unit("_ms", known.iter().sum::<f64>() / known.len() as f64);
        let all = match known.len() {
            1 => format!("All members knew of a crash after {slowest}."),
            count => format!("All members knew of {count} crashes after {mean} in the mean, and {slowest} at worst."),
        };
        let all = match self.detections_ms().count() - known.len() {
            0 => all,
            unknown => format!("{all} That leaves out {unknown} that some member never noticed."),
        };
        let has_pauses = self.scenario.timeline.iter().any(|step| is_pause(step.get_ref()));
        let half = pool(&Vec::from_iter(self.runs)).get("detect_median_p50_ms").and_then(PooledFigure::value);
        Some(match half.map(|ms| with_unit("_ms", ms)) {
            Some(half) if has_pauses => {
                format!(
                    "{all} The times include members that were paused meanwhile; half of all usually knew after {half}."
                )
            }
            _ => all,
        })
    }

    fn late_arrivals(&self) -> Option<String> {
        let count = self.sum("gone_told_up");
        (count > 0.0).then(|| {
            format!(
                "{count} times, a member learned of another only after its end, as when it joins before a crash is \
                 cleared up. That is no error by itself."
            )
        })
    }

    fn pauses(&self) -> Option<String> {
        let slowest = self.worst("held_marked_after_max_ms")?;
        Some(if self.sum("downs_anomalous") + self.sum("downs_across") > 0.0 {
            format!("Each pause was over or known to all healthy members within {slowest}.")
        } else {
            "No member was reported for a pause.".to_owned()
        })
    }

    fn what_went_wrong(&self) -> Vec<String> {
        let harms = HARMS.iter().filter(|(figure, _)| self.sum(figure) > 0.0);
        let mut lines: Vec<String> = harms.map(|(figure, what)| format!("{what}: {}.", self.sum(figure))).collect();
        let at_start = Some(self.sum("ejections_at_start")).filter(|count| *count > 0.0);
        lines
            .extend(at_start.map(|count| format!("False reports until the members had learnt their pauses: {count}.")));
        lines.extend(self.worst("ejected_last_ms").map(|at| format!("A running member was last taken out at {at}.")));
        let unlisted_s = |run: &&RunOutcome| run.figures.get("unlisted_max_s").copied().unwrap_or_default();
        let worst = self.runs.iter().max_by(|one, other| unlisted_s(one).total_cmp(&unlisted_s(other)));
        let unlisted = worst.and_then(|run| unlisted_members(&run.figures));
        let missing_for =
            self.worst("well_out_max_s").filter(|span| Some(span) != self.worst("unlisted_max_s").as_ref());
        lines.extend(missing_for.map(|span| format!("A view lacked a healthy member for {span}.")));
        lines.extend(unlisted);
        lines.extend(self.lost_calls());
        lines.extend(self.about_faults(Self::cost_of_fault));
        let unknown = self.detections_ms().filter(|ms| ms.is_infinite()).count();
        if unknown > 0 {
            lines.push(format!("Crashes that some member never reported: {unknown}."));
        }
        if let Some(run) = self.runs.iter().find(|run| !run.is_pass()) {
            lines.push(format!("A check failed. To see each event, run with --seed {} --trace FILE.", run.seed));
        }
        or_else(lines, "Nothing: no member was taken out needlessly, and no crash was missed.")
    }

    fn checks(&self) -> Vec<String> {
        let is_of_limit = |failure: &String| self.scenario.expect.iter().any(|limit| is_about(failure, limit));
        let broken = self.runs.iter().filter(|run| !run.failures.iter().all(is_of_limit)).count();
        let general = format!(
            "{}: the run reaches its end, no record is lost or comes back, and all views become equal and true.",
            self.verdict(broken)
        );
        [general].into_iter().chain(self.scenario.expect.iter().map(|limit| self.limit(limit))).collect()
    }

    fn limit(&self, limit: &Expect) -> String {
        let figure = &limit.figure;
        let title = meaning(figure).map_or_else(|| figure.clone(), |meaning| meaning.title);
        let Some((least, most)) = self.values(figure).reduce(f64::min).zip(self.values(figure).reduce(f64::max)) else {
            return format!("Not measured: {title}.");
        };
        let bound = |words: &str, bound: Option<f64>, found: f64| {
            Some(format!("{}, expected {words} {}", with_unit(figure, found), with_unit(figure, bound?)))
        };
        let bounds = [bound("at least", limit.at_least, least), bound("at most", limit.at_most, most)];
        let bounds: Vec<String> = bounds.into_iter().flatten().collect();
        let broken = self.runs.iter().filter(|run| run.failures.iter().any(|failure| is_about(failure, limit)));
        format!("{}: {title}: {}.", self.verdict(broken.count()), bounds.join("; "))
    }

    fn verdict(&self, broken: usize) -> String {
        match (broken, self.runs.len()) {
            (0, _) => "Held".to_owned(),
            (_, 1) => "Did NOT hold".to_owned(),
            (_, all) => format!("Did NOT hold in {broken} of {all} seeds"),
        }
    }

    fn detections_ms(&self) -> impl Iterator<Item = f64> {
        self.runs.iter().flat_map(|run| run.detections_ms().iter().copied())
    }

    fn values(&self, figure: &str) -> impl Iterator<Item = f64> {
        self.runs.iter().filter_map(move |run| run.figures.get(figure).copied())
    }

    fn sum(&self, figure: &str) -> f64 {
        self.values(figure).sum()
    }

    /// The answer of only the run with the largest value, so that the figures of one sentence fit together.
    fn worst_run(&self, figure: &str) -> Option<Self> {
        let runs = self.runs.iter().filter_map(|run| Some((run.figures.get(figure)?, run)));
        let (_, run) = runs.max_by(|one, other| one.0.total_cmp(other.0))?;
        Some(Self::new(self.scenario, std::slice::from_ref(run)))
    }

    /// The largest value of all runs with its unit. `None` if it is zero or was not measured.
    fn worst(&self, figure: &str) -> Option<String> {
        self.values(figure).reduce(f64::max).filter(|value| *value > 0.0).map(|value| with_unit(figure, value))
    }
}

impl fmt::Display for Answer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (heading, lines) in [
            ("What happened", self.what_happened()),
            ("How soon it was known", self.how_soon()),
            ("What went wrong", self.what_went_wrong()),
            ("Which checks held", self.checks()),
        ] {
            writeln!(f, "\n{heading}")?;
            lines.iter().try_for_each(|line| writeln!(f, "- {}", wrap(line, COLUMNS).join("\n  ")))?;
        }
        writeln!(f)
    }
}

fn is_pause(step: &Step) -> bool {
    step.paused().is_some() || step.block.is_some()
}

/// The failure of a limit begins with the name of its figure.
fn is_about(failure: &str, limit: &Expect) -> bool {
    failure.split(' ').next() == Some(&limit.figure)
}

fn or_else(lines: Vec<String>, instead: &str) -> Vec<String> {
    if lines.is_empty() { vec![instead.to_owned()] } else { lines }
}
