//! The report of runs: the scenario, its main figures, the settings that differ, the charts, and all other figures.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Value, json};
use tidings_core::settings::SETTINGS;

use super::{escape, explanation, fault_legend, table, timeline, title};
use crate::figures::fault_figures::{FaultFigure, FaultNumber, MEASURED_STEPS_MAX};
use crate::figures::glossary::{unlisted_members, with_unit};
use crate::run::{RunFrames, RunOutcome, story};
use crate::scenario::{Scenario, about, first_sentence};
use crate::sweep::{in_words, is_field_of_scenario};

const EARLIER_MEANINGS: &str = "This file is from a release before 0.2.0. Its healing time ends when the views are \
    equal, which can be before the members call each other again. Its rate of false reports includes the start.";

/// The contents of the file that `run --result` writes.
#[derive(Debug, Serialize, Deserialize)]
pub struct RunResult {
    /// The version of the format. Releases before 0.2.0 wrote none.
    #[serde(default)]
    format: u32,
    #[serde(default)]
    about: String,
    /// What the command line changed in the scenario. The description does not know of these changes.
    #[serde(default)]
    changed: Vec<(String, String)>,
    #[serde(default)]
    settings: BTreeMap<String, String>,
    /// The zones, to which the hosts are assigned in turn.
    #[serde(default)]
    zones: Box<[String]>,
    /// The first steps of the timeline, each in a few words.
    #[serde(default)]
    steps: Box<[String]>,
    seed: u64,
    hash: String,
    failures: Vec<String>,
    #[serde(deserialize_with = "without_absent_figures")]
    figures: BTreeMap<String, f64>,
    simulated_s: f64,
    film: Option<RunFrames>,
}

/// Files of 0.1.5 and 0.1.6 have `null` for some absent figures.
fn without_absent_figures<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<String, f64>, D::Error> {
    let figures = BTreeMap::<String, Option<f64>>::deserialize(deserializer)?;
    Ok(figures.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
}

impl RunResult {
    const FORMAT: u32 = 3;

    /// The first format in which the figures have today's meanings.
    const FORMAT_OF_0_2_0: u32 = 2;

    /// The result of a run of `scenario`, which is the scenario file `text` with the settings in `changed`.
    pub fn new(text: &str, changed: Vec<(String, String)>, scenario: &Scenario, outcome: RunOutcome) -> Self {
        let RunOutcome { seed, hash, failures, figures, simulated_s, film, .. } = outcome;
        let settings = settings_of(scenario, seed);
        let zones = scenario.network().zones.into();
        let steps = scenario.timeline.iter().take(MEASURED_STEPS_MAX.into());
        let steps = steps.map(|step| story::fault_name(step.get_ref())).collect();
        Self {
            format: Self::FORMAT,
            about: about(text),
            changed,
            settings,
            zones,
            steps,
            seed,
            hash,
            failures,
            figures,
            simulated_s,
            film,
        }
    }

    fn figure(&self, metric: &str) -> String {
        self.figures.get(metric).map_or_else(|| "not measured".to_owned(), |value| with_unit(metric, *value))
    }

    /// The name and the figures of a fault, as the cells of a table.
    fn fault_cells(&self, fault: FaultNumber) -> impl Iterator<Item = String> {
        let step = self.steps.get(fault.step_index()).map_or("", String::as_str);
        let cell = |name: String| self.figures.get(&name).map_or_else(|| "-".into(), |value| with_unit(&name, *value));
        [format!("{fault}: {step}")].into_iter().chain(FaultFigure::ALL.map(|figure| cell(figure.name(fault))))
    }

    /// What a figure leaves out, if it would mislead without that.
    fn caveat(&self, metric: &str) -> String {
        let [crashes, noticed, faulty, ejections] = ["losses", "losses_noticed_by_all", "downs_anomalous", "ejections"]
            .map(|name| self.figures.get(name).copied().unwrap_or_default());
        match metric {
            _ if metric.starts_with("detect_last") && noticed < crashes => {
                format!("<small>only {noticed} of {crashes} crashes became known to all</small>")
            }
            "false_downs" if ejections > 0.0 => {
                format!("<small>false reports, also of members that only paused: {ejections}</small>")
            }
            "false_downs" if faulty > 0.0 => format!("<small>and {faulty} about paused or faulty members</small>"),
            _ => String::new(),
        }
    }

    fn setting(&self, name: &str) -> &str {
        self.settings.get(name).map_or("not set", String::as_str)
    }

    fn pass_or_fail(&self, name: &str) -> String {
        let changed = each(&self.changed, |(name, value)| escape(&format!(", {name}={value}")));
        let run = format!("<p><b>{}</b> (seed {}{changed}):", escape(name), self.seed);
        let earlier = (self.format < Self::FORMAT_OF_0_2_0).then(|| EARLIER_MEANINGS.to_owned());
        let notes = each(unlisted_members(&self.figures).into_iter().chain(earlier), |line| format!("<p>{line}</p>"));
        if self.failures.is_empty() {
            return format!("{run} <b class=\"ok\">all checks passed</b></p>{notes}");
        }
        let failures = each(&self.failures, |failure| format!("<li>{}</li>", escape(failure)));
        format!("{run} <b class=\"fail\">failed</b></p><ul>{failures}</ul>{notes}")
    }
}

/// Runs that are shown side by side, each with the name of its file.
pub(super) struct RunComparison<'a>(pub(super) Vec<(&'a str, &'a RunResult)>);

/// The metrics that say how fast the cluster reacted. The first one that a run has measured opens the report.
const REACTIONS: [&str; 9] = [
    "detect_last_max_ms",
    "drain_max_ms",
    "held_marked_after_max_ms",
    "fault1_noticed_last_ms",
    "cut_avoided_after_max_ms",
    "heal_ms",
    "canary_took_p50_ms",
    "arrival_p50_ms",
    "joined_ms",
];

/// A longer list of faults or differences is folded, because it would push the charts off the screen.
const ROWS_SHOWN_MAX: usize = 6;

impl RunComparison<'_> {
    pub(super) fn html(&self) -> String {
        if self.0.is_empty() {
            return String::new();
        }
        let results = each(&self.0, |(name, run)| run.pass_or_fail(name));
        let parts = [
            self.descriptions(),
            self.cards(),
            results,
            self.faults(),
            self.differences(),
            self.charts(),
            self.details(),
        ];
        parts.join("\n")
    }

    fn descriptions(&self) -> String {
        let describe = |prefix: &str, about: &str| {
            let first = first_sentence(about);
            format!("<h2>{}{}</h2><p>{}</p>", escape(prefix), escape(first), escape(&about[first.len()..]))
        };
        // A description may name what the command line has changed, such as the number of members.
        let is_changed = |run: &RunResult| run.changed.iter().any(|(name, _)| is_field_of_scenario(name));
        let about = &self.0[0].1.about;
        if !about.is_empty() && self.0.iter().all(|(_, run)| run.about == *about && !is_changed(run)) {
            return describe("", about);
        }
        each(&self.0, |(name, run)| match is_changed(run) {
            true => {
                let heading = escape(&format!("{name}, with {}", in_words(&run.changed)));
                format!("<h2>{heading}</h2><p><small>Without these changes: {}</small></p>", escape(&run.about))
            }
            false => describe(&format!("{name}: "), &run.about),
        })
    }

    /// Speed, false alarms and traffic: settings trade these three against each other. Healing and lost calls follow.
    fn cards(&self) -> String {
        let is_measured = |metric: &&str| self.0.iter().any(|(_, run)| run.figures.get(*metric) > Some(&0.0));
        let reaction = REACTIONS.into_iter().find(is_measured).unwrap_or("heal_ms");
        let healing = Some("heal_ms").filter(|metric| *metric != reaction && is_measured(metric));
        let lost = Some("calls_lost_share").filter(is_measured);
        let metrics = [reaction].into_iter().chain(healing).chain(lost).chain(["false_downs", "bytes_per_s_mean"]);
        let cards = each(metrics, |metric| self.card(metric));
        format!("<div class=\"cards\">{cards}</div>")
    }

    fn card(&self, metric: &str) -> String {
        let values = each(&self.0, |(name, run)| {
            format!("<p>{}<b>{}</b>{}</p>", self.label(name), run.figure(metric), run.caveat(metric))
        });
        format!("<div><h3>{}</h3><div>{values}</div>{}</div>", title(metric), explanation(metric))
    }

    fn label(&self, name: &str) -> String {
        if self.0.len() > 1 { format!("<small>{}</small>", escape(name)) } else { String::new() }
    }

    fn faults(&self) -> String {
        let faults = FaultNumber::all_in(self.0.iter().flat_map(|(_, run)| run.figures.keys()));
        if faults.is_empty() {
            return String::new();
        }
        let mut lines = Vec::new();
        for &fault in &faults {
            let line = |(name, run): &(&str, &RunResult)| run.fault_cells(fault).chain([(*name).to_owned()]).collect();
            lines.extend(self.0.iter().map(line));
        }
        let heads = ["fault"].into_iter().chain(FaultFigure::ALL.map(FaultFigure::head)).chain(["run"]);
        let table = table(&heads.map(str::to_owned).collect::<Vec<_>>(), &lines);
        let open = if faults.len() <= ROWS_SHOWN_MAX { " open" } else { "" };
        format!("<details{open}><summary>Each fault</summary>{table}{}</details>", fault_legend())
    }

    fn differences(&self) -> String {
        let mut names = self.setting_names();
        // Limits decide nothing in a run, and some follow from the settings.
        names.retain(|name| !name.starts_with("expect."));
        names.retain(|name| self.0.iter().any(|(_, run)| run.setting(name) != self.0[0].1.setting(name)));
        if names.is_empty() {
            return String::new();
        }
        self.table("Settings that differ", &self.setting_rows(&names), names.len() <= ROWS_SHOWN_MAX)
    }

    fn charts(&self) -> String {
        let charts = each(&self.0, |(name, run)| {
            each(&run.film, |film| format!("<div>{}{}</div>", self.label(name), timeline::chart(film, &run.zones)))
        });
        if charts.is_empty() {
            return charts;
        }
        format!("<figure><div class=\"charts\">{charts}</div>{}</figure>", timeline::key())
    }

    fn details(&self) -> String {
        let metrics: BTreeSet<&String> = self.0.iter().flat_map(|(_, run)| run.figures.keys()).collect();
        let figures = each(metrics, |metric| {
            let head = format!("{} <code>{}</code>{}", title(metric), escape(metric), explanation(metric));
            self.row(&head, |run| run.figure(metric))
        });
        let settings = self.setting_rows(&self.setting_names()) + &self.row("hash of the run", |run| run.hash.clone());
        self.table("All figures", &figures, false) + &self.table("All settings", &settings, false)
    }

    fn setting_names(&self) -> BTreeSet<&String> {
        self.0.iter().flat_map(|(_, run)| run.settings.keys()).collect()
    }

    fn setting_rows(&self, names: &BTreeSet<&String>) -> String {
        each(names, |name| self.row(&escape(name), |run| run.setting(name).to_owned()))
    }

    fn row(&self, head: &str, cell: impl Fn(&RunResult) -> String) -> String {
        let cells = each(&self.0, |(_, run)| format!("<td>{}</td>", escape(&cell(run))));
        format!("<tr><th scope=\"row\">{head}</th>{cells}</tr>\n")
    }

    fn table(&self, summary: &str, rows: &str, is_open: bool) -> String {
        let open = if is_open { " open" } else { "" };
        let heads = each(&self.0, |(name, _)| format!("<th>{}</th>", escape(name)));
        format!("<details{open}><summary>{summary}</summary><table><tr><td></td>{heads}</tr>{rows}</table></details>")
    }
}

/// All settings of a run by their paths, such as `topology.nodes`. Defaults are included, so that a comparison can
/// show both values.
fn settings_of(scenario: &Scenario, seed: u64) -> BTreeMap<String, String> {
    let mut tree = json!(scenario);
    let tuning = scenario.tuning.tuning();
    tree["tuning"] = SETTINGS.iter().map(|setting| (setting.name, setting.value(&tuning).to_string())).collect();
    tree["seed"] = seed.into();
    leaves("", &tree).into_iter().collect()
}

fn leaves(path: &str, value: &Value) -> Vec<(String, String)> {
    let below = |key: &str, value| leaves(format!("{path}.{key}").trim_start_matches('.'), value);
    match value {
        Value::Null => Vec::new(),
        Value::Object(fields) => fields.iter().flat_map(|(key, value)| below(key, value)).collect(),
        Value::Array(items) => items.iter().enumerate().flat_map(|(at, item)| below(&at.to_string(), item)).collect(),
        Value::String(text) => vec![(path.to_owned(), text.clone())],
        other => vec![(path.to_owned(), other.to_string())],
    }
}

fn each<T>(items: impl IntoIterator<Item = T>, html: impl Fn(T) -> String) -> String {
    items.into_iter().map(html).collect()
}
