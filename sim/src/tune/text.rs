//! The answer of `tune` in words: for the terminal, and in parts for the HTML page.

use std::fmt;

use super::advice::{AdviceRow, SearchLimit, SearchResult, TuneAdvice};
use super::figures::{TimingFigures, WishVerdict};
use super::forced_losses::ForcedLossFigures;
use super::forced_pauses::ForcedPauseFigures;
use super::stopping::CPU_S_PER_SEED;
use super::wishes::Wish;
use crate::scenario::units::Span;

impl TuneAdvice {
    /// The heads of the table's columns.
    pub(crate) fn columns(&self) -> Vec<String> {
        let mut heads = vec!["interval", "timeout", "machine", "process", "mean", "slowest", "crashes", "confirmed"];
        heads.extend(self.wishes_after_detection().map(Wish::head));
        heads.extend(["failed calls", ""]);
        heads.into_iter().map(str::to_owned).collect()
    }

    /// The wishes that have one column each.
    fn wishes_after_detection(&self) -> impl Iterator<Item = Wish> {
        self.wishes.stated().filter(|wish| *wish != Wish::Detection)
    }

    /// What the columns mean.
    pub(crate) fn legend(&self) -> String {
        let is_never = |row: &AdviceRow| row.figures.broken.is_none() && row.figures.detect_mean_ms.is_none();
        let lines = [
            (true, "machine, process: the settings machine_pause and process_pause."),
            (true, "mean, slowest: the time until all members knew of a silent crash."),
            (self.candidates.iter().any(is_never), "never: some member did not know of one after five minutes."),
            (true, "confirmed: measured again with new seeds, and with enough crashes for a percentile."),
            (true, "false reports: running members that were taken out."),
            (
                self.wishes.partition_p95_ms.is_some(),
                "partition: the longest time until all members had noticed a split into halves.",
            ),
            (true, &self.call_model.legend()),
            (true, "*: the figure, or its upper limit, misses your goal."),
            (true, "worse: more calls fail than with the settings in use."),
        ];
        lines.iter().filter_map(|(is_used, line)| is_used.then_some(*line)).collect::<Vec<_>>().join("\n")
    }

    /// What the search found, in one sentence.
    pub fn headline(&self) -> String {
        let answer = self.answer_row();
        let timing = answer.settings();
        match self.verdict {
            SearchResult::Fits => {
                let verb = if answer.is_in_use { "Keep" } else { "Use" };
                let open = self.verdicts.iter().filter(|(_, verdict)| **verdict != WishVerdict::Met);
                match open.map(|(wish, _)| wish.name()).collect::<Vec<_>>().join(" and ") {
                    open if open.is_empty() => format!("{verb} {timing}: all goals are met."),
                    open => format!("{verb} {timing}. The goal for {open} is not proven; the others are met."),
                }
            }
            SearchResult::CostsCalls => format!("The goals can be met, but more calls would fail. In use: {timing}."),
            SearchResult::Conflict if answer.is_in_use => {
                format!("No settings were found that meet all goals. In use: {timing}.")
            }
            SearchResult::Conflict => format!("No settings were found that meet all goals. The nearest: {timing}."),
            SearchResult::NothingFits => {
                format!("No safe settings were found that miss only one goal. In use: {timing}.")
            }
            SearchResult::CutShort => format!("The search ended before an answer was confirmed. In use: {timing}."),
        }
    }

    /// What the answer gives and costs: for each wish, its name and some lines.
    pub(crate) fn figures(&self) -> Vec<(&'static str, Vec<String>)> {
        let figures = &self.answer_row().figures;
        let lines = self.wishes.stated().map(|wish| {
            let written = |value| self.wishes.written(wish, value);
            let limit = written(self.wishes.limit(wish));
            let verdict = match self.verdicts[&wish] {
                WishVerdict::Met => "met",
                WishVerdict::NotMet => "NOT MET",
                WishVerdict::NotShown => "not proven",
            };
            let (above, below) = figures.limits(wish);
            let is_missed = self.verdicts[&wish] == WishVerdict::NotMet;
            let is_proven = figures.has_percentile() || (is_missed && !figures.is_of_format_2);
            let enough = if is_proven { "95 % confidence" } else { "too few for a percentile" };
            let seen = written(figures.seen(wish));
            let (value, basis) = match wish {
                Wish::Detection => {
                    let mean = written(figures.detect_mean_ms.unwrap_or(f64::INFINITY));
                    let value = match figures.detect_slowest_ms {
                        Some(_) if is_missed && !figures.is_of_format_2 => {
                            format!("over 1 of 100 crashes take {} or more", written(above))
                        }
                        Some(_) if figures.has_percentile() => {
                            format!("99 of 100 crashes within {}", written(figures.against_wish(wish)))
                        }
                        Some(_) => format!("the slowest crash {seen}"),
                        None => "a crash was never known to all".to_owned(),
                    };
                    (value, format!("mean {mean}; {} crashes, {enough}", figures.crashes))
                }
                Wish::Ejections => {
                    let (side, limit) = if is_missed { ("above", above) } else { ("below", below) };
                    let value = format!("{seen} seen, {side} {} with 95 % confidence", written(limit));
                    (value, basis_of_ejections(figures, |rate| (!is_missed).then(|| written(rate))))
                }
                Wish::Partition => {
                    let value = match figures.seen(wish) {
                        f64::INFINITY => "a partition was never noticed by all".to_owned(),
                        _ if figures.has_percentile() => format!("95 of 100 partitions within {seen}"),
                        _ => format!("the slowest partition {seen}"),
                    };
                    let mean = written(figures.partition_mean_ms());
                    (value, format!("mean {mean}; {} partitions, {enough}", figures.partitions_ms.len()))
                }
                Wish::Traffic => match figures.packet_bytes_per_s.map(written) {
                    Some(_) if !figures.is_of_format_2 => {
                        let payload = written(figures.bytes_per_s);
                        (seen, format!("with IP and UDP headers and encryption; {payload} of it is payload"))
                    }
                    Some(whole) => (seen, format!("UDP payload; {whole} with IP and UDP headers and encryption")),
                    None => (seen, "UDP payload, without encryption".to_owned()),
                },
            };
            let first = format!("{value} ({verdict}, goal: {limit})");
            (wish.name(), [first].into_iter().chain(basis.lines().map(str::to_owned)).collect())
        });
        lines.collect()
    }

    /// Why the answer is not better, and what the user can do.
    pub(crate) fn reasons(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.candidates.iter().filter_map(|row| self.price(row)).collect();
        lines.extend(self.about_proof());
        let is_unchecked = |row: &&AdviceRow| {
            row.figures.has_percentile() && row.figures.meets(&self.wishes) && row.unsafe_because.is_none()
        };
        if let Some(row) = self.candidates.iter().find(is_unchecked).filter(|_| self.verdict == SearchResult::CutShort)
        {
            lines.push(format!("Not yet checked under other faults, such as partitions: {}.", row.settings()));
        }
        lines.extend(self.about_choices());
        if self.verdict == SearchResult::NothingFits {
            lines.extend(self.wishes.stated().filter_map(|wish| self.unmet(wish)));
        }
        lines.extend(self.about_limit().map(str::to_owned));
        if !self.is_offered() || self.costs_calls(self.answer_row()) {
            lines.extend(self.how_to_keep_the_settings());
        }
        for row in &self.candidates {
            let why = row.unsafe_because.as_ref().or(row.figures.broken.as_ref());
            lines.extend(why.map(|why| format!("Not {}: {why}.", row.settings())));
        }
        lines.extend(self.notes.iter().cloned());
        lines
    }

    fn about_limit(&self) -> Option<&'static str> {
        match self.limit {
            _ if self.is_proven() => None,
            Some(SearchLimit::Time) => Some("The time was up; raise --time-max for a longer search."),
            Some(SearchLimit::Candidates) => Some("No further settings could be tried; raise --candidates for more."),
            // The files of 0.1.3 do not say which limit it was.
            None if self.verdict == SearchResult::CutShort => {
                Some("--time-max and --candidates allow a longer search.")
            }
            None => None,
        }
    }

    fn how_to_keep_the_settings(&self) -> Option<String> {
        let row = self.candidates.iter().find(|row| row.is_in_use)?;
        let doubt = if row.figures.has_percentile() { "" } else { ", or further: their row is not confirmed" };
        Some(format!("To keep the settings in use, relax the goals to about {}{doubt}.", self.relaxed_for(row)?))
    }

    /// Says what would prove the wish for ejections of the answer, or that the settings in use may be good enough.
    fn about_proof(&self) -> Option<String> {
        let row = self.candidates.iter().find(|row| row.is_in_use).filter(|_| self.is_proven());
        let row = row.unwrap_or(self.answer_row());
        let verdict = row.figures.verdict(Wish::Ejections, &self.wishes);
        let limit = self.wishes.written(Wish::Ejections, row.figures.ejections_below());
        let start = self.start_in_use.filter(|start| start.ejections > 0);
        let start = start.map_or_default(|start| format!("\n  In a new cluster, they make {}.", start.ejections));
        match row.figures.seeds_to_prove {
            _ if !row.is_answer => row.figures.meets(&self.wishes).then(|| {
                format!("You can keep the settings in use. Their false reports are proven only below {limit}.{start}")
            }),
            _ if verdict != WishVerdict::NotShown => None,
            _ if self.wishes.limit(Wish::Ejections) == 0.0 => Some("No runs can prove a goal of 0.".to_owned()),
            Some(seeds) => Some(format!(
                "A proof for the false reports needs at least --seeds {seeds}, about {:.0} CPU minutes.\n  \
                 A higher --detect-p99 may leave room for a margin, which is proven in seconds.",
                (seeds * CPU_S_PER_SEED / 60.0).ceil()
            )),
            None => Some("A proof for the false reports needs more --seeds or more --time-max.".to_owned()),
        }
    }

    /// Says so if no tried settings meet this wish.
    fn unmet(&self, wish: Wish) -> Option<String> {
        let whole = self.candidates.iter().filter(|row| row.figures.broken.is_none());
        let best =
            whole.min_by(|one, other| one.figures.against_wish(wish).total_cmp(&other.figures.against_wish(wish)))?;
        let (value, limit) = (best.figures.against_wish(wish), self.wishes.limit(wish));
        let name = wish.name();
        let timing = best.settings();
        (value > limit).then(|| {
            let (value, limit) = (self.wishes.written(wish, value), wish.written(limit));
            format!("The goal for {name} of {limit} is out of reach: the best was {value}, with {timing}.")
        })
    }

    /// The settings of the answer in each form that a user may need: its name, and the text.
    pub(crate) fn forms(&self) -> Vec<(&'static str, String)> {
        if !self.is_offered() {
            return Vec::new();
        }
        let each = |form: fn(&str, &str) -> String, between: &str| {
            self.answer.iter().map(|(name, value)| form(name, value)).collect::<Vec<_>>().join(between)
        };
        vec![
            ("tidings.toml", format!("[tuning]\n{}", each(toml_line, "\n"))),
            ("Flags", each(|name, value| format!("--tuning {name}={value}"), " ")),
            ("Rust", format!("builder\n{}", each(rust_call, "\n"))),
        ]
    }

    /// The row of the table, as in [`TuneAdvice::columns`].
    pub(crate) fn cells(&self, row: &AdviceRow) -> Vec<String> {
        let figures = &row.figures;
        let whole = |text: String| if figures.broken.is_some() { "-".to_owned() } else { text };
        let cell = |wish: Wish| {
            let mark = if figures.against_wish(wish) > self.wishes.limit(wish) { "*" } else { " " };
            whole(self.wishes.written(wish, figures.seen(wish)) + mark)
        };
        let notes = [
            (row.is_answer && !row.is_in_use, "answer"),
            (row.is_in_use, "in use"),
            (row.unsafe_because.is_some() || figures.broken.is_some(), "unsafe"),
            (self.costs_calls(row), "worse"),
        ];
        let mut cells = vec![
            row.timing.probe_interval.to_string(),
            row.timing.probe_timeout.to_string(),
            row.pauses.machine_pause.to_string(),
            row.pauses.process_pause.to_string(),
            whole(Wish::Detection.written(figures.detect_mean_ms.unwrap_or(f64::INFINITY))),
            cell(Wish::Detection),
            figures.crashes.to_string(),
            if figures.has_percentile() { "yes" } else { "no" }.to_owned(),
        ];
        cells.extend(self.wishes_after_detection().map(cell));
        cells.push(whole(row.failed_calls()));
        cells.push(notes.iter().find(|(is_so, _)| *is_so).map_or("", |(_, note)| note).to_owned());
        cells
    }
}

/// A line for each kind of forced pauses, and one for all other causes. `limit` writes their upper limits, if any.
fn basis_of_ejections(figures: &TimingFigures, limit: impl Fn(f64) -> Option<String>) -> String {
    let below = |rate| limit(rate).map(|limit| format!(", so below {limit}")).unwrap_or_default();
    let of_pauses = figures.forced_pauses.iter().map(|pauses| {
        let ForcedPauseFigures { ejections, simulated, lasts, .. } = pauses;
        let trials = match pauses.with_losses.filter(|_| pauses.limit_by_losses().is_some()) {
            Some(forced) => forced_trials(&forced),
            None => format!("{simulated} pauses of {lasts}"),
        };
        format!("{ejections} in {trials}{}\n", below(pauses.ejections_below()))
    });
    let otherwise = if figures.forced_pauses.is_empty() { "" } else { "otherwise " };
    let exposure = match (figures.forced_losses.filter(|_| figures.limit_by_forced_losses().is_some()), figures.hours) {
        (Some(alone), _) => {
            figures.frequent_pauses.iter().chain([&alone]).map(forced_trials).collect::<Vec<_>>().join(",\nand ")
        }
        (None, hours) if hours * 60.0 < 2.0 => format!("{:.0} seconds", hours * 3_600.0),
        (None, hours) => format!("{:.0} minutes", hours * 60.0),
    };
    let others = format!("{otherwise}{} in {exposure}{}", figures.ejections, below(figures.other_ejections_below()));
    of_pauses.chain([others]).collect()
}

fn forced_trials(ForcedLossFigures { simulated, losses, pause, .. }: &ForcedLossFigures) -> String {
    let trials = pause.map_or_else(|| "trials".to_owned(), |lasts| format!("pauses of {lasts}"));
    format!("{simulated} {trials} with {losses} lost packets in a row")
}

fn toml_line(name: &str, value: &str) -> String {
    if value.parse::<u64>().is_ok() { format!("{name} = {value}") } else { format!("{name} = \"{value}\"") }
}

fn rust_call(name: &str, value: &str) -> String {
    let argument = match value.parse::<Span>() {
        Ok(Span(time)) if time.subsec_micros() % 1_000 == 0 => format!("Duration::from_millis({})", time.as_millis()),
        Ok(Span(time)) => format!("Duration::from_micros({})", time.as_micros()),
        Err(_) => value.to_owned(),
    };
    format!("    .{name}({argument})")
}

impl AdviceRow {
    pub(super) fn failed_calls(&self) -> String {
        match self.failed_calls_per_day {
            Some(calls) if calls < 100.0 => format!("{calls:.1}/day"),
            Some(calls) => format!("{calls:.0}/day"),
            None => "unbounded".to_owned(),
        }
    }
}

/// Writes the answer, and the table of all settings only if that is no help.
impl fmt::Display for TuneAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline().replace(". ", ".\n").replace(": all goals", ":\nall goals"))?;
        for (name, lines) in self.figures() {
            writeln!(f, "  {name:<19}  {}", lines.join(&format!("\n{:23}", "")))?;
        }
        self.reasons().iter().try_for_each(|line| writeln!(f, "{line}"))?;
        write_table(f, &self.choices())?;
        if !self.is_offered() && self.nearest.is_empty() {
            let rows = self.candidates.iter().map(|row| self.cells(row));
            writeln!(f)?;
            write_table(f, &Vec::from_iter([self.columns()].into_iter().chain(rows)))?;
        }
        if !self.is_offered() || !self.nearest.is_empty() {
            writeln!(f, "{}", self.legend())?;
        }
        self.forms().iter().try_for_each(|(name, text)| writeln!(f, "\n# {name}\n{text}"))
    }
}

fn write_table(f: &mut fmt::Formatter<'_>, lines: &[Vec<String>]) -> fmt::Result {
    let width = |column: usize| lines.iter().map(|cells| cells[column].len()).max().unwrap_or(0);
    lines.iter().try_for_each(|cells| {
        let cells = cells.iter().enumerate().map(|(column, cell)| format!("{cell:>0$}", width(column)));
        writeln!(f, "{}", cells.collect::<Vec<_>>().join("  ").trim_end())
    })
}
