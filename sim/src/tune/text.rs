//! The answer of `tune` in words: for the terminal, and in parts for the HTML page.

use std::fmt;

use super::advice::{AdviceRow, NearestSettings, SearchResult, TuneAdvice};
use super::wishes::{TuneRequirements, Wish};
use crate::units::Span;

impl TuneAdvice {
    /// The heads of the table's columns.
    pub(crate) const COLUMNS: [&str; 8] =
        ["interval", "timeout", "mean", "slowest", "crashes", "ejections", "traffic", ""];

    /// What the columns mean.
    pub(crate) const LEGEND: [&str; 3] = [
        "mean, slowest: the time until all members knew of a silent crash.",
        "never: some member did not know of one after five minutes.",
        "ejections: running members taken out. *: the wish is not met.",
    ];

    /// What the search found, in one sentence.
    pub fn headline(&self) -> String {
        let answer = self.answer_row();
        let timing = answer.timing;
        match self.verdict {
            SearchResult::Fits if answer.is_in_use => format!("Keep {timing}: all wishes are met."),
            SearchResult::Fits => format!("Use {timing}: all wishes are met."),
            SearchResult::Conflict => format!("No settings were found that meet all wishes. The nearest: {timing}."),
            SearchResult::NothingFits => {
                format!("No safe settings were found that meet even two wishes. In use: {timing}.")
            }
            SearchResult::CutShort => format!("The search ended before an answer was confirmed. In use: {timing}."),
        }
    }

    /// What the answer gives and costs: for each wish, its name and some lines.
    pub(crate) fn figures(&self) -> [(&'static str, Vec<String>); 3] {
        let figures = &self.answer_row().figures;
        Wish::ALL.map(|wish| {
            let limit = wish.written(self.wishes.limit(wish));
            let missed = if figures.proven(wish) > self.wishes.limit(wish) { "NOT MET, " } else { "" };
            let seen = wish.written(figures.seen(wish));
            let (value, basis) = match wish {
                Wish::Detection => {
                    let mean = wish.written(figures.detect_mean_ms.unwrap_or(f64::INFINITY));
                    let value = match figures.detect_slowest_ms {
                        Some(_) if figures.has_percentile() => format!("99 of 100 crashes within {seen}"),
                        Some(_) => format!("the slowest crash {seen}"),
                        None => "a crash was never known to all".to_owned(),
                    };
                    let enough = if figures.has_percentile() { "95 % confidence" } else { "too few for a percentile" };
                    (value, format!("mean {mean}; {} crashes, {enough}", figures.crashes))
                }
                Wish::Ejections => {
                    let (minutes, below) = (figures.hours * 60.0, wish.written(figures.ejections_below()));
                    let count = figures.ejections;
                    (seen, format!("{count} in {minutes:.0} minutes, so below {below} with 95 % confidence"))
                }
                Wish::Traffic => (seen, "UDP payload, without encryption".to_owned()),
            };
            (wish.name(), vec![format!("{value} ({missed}wish: {limit})"), basis])
        })
    }

    /// Why the answer is not better, and what the user can do.
    pub(crate) fn reasons(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.nearest.iter().filter_map(|nearest| self.conflict(nearest)).collect();
        if self.verdict == SearchResult::NothingFits {
            lines.extend(Wish::ALL.into_iter().filter_map(|wish| self.unmet(wish)));
        }
        if self.verdict == SearchResult::CutShort {
            lines.push("--time-max and --candidates allow a longer search.".to_owned());
        }
        for row in &self.candidates {
            let why = row.unsafe_because.as_ref().or(row.figures.broken.as_ref());
            lines.extend(why.map(|why| format!("Not {}: {why}.", row.timing)));
        }
        lines.extend(self.notes.iter().cloned());
        lines
    }

    fn conflict(&self, NearestSettings { given_up, timing }: &NearestSettings) -> Option<String> {
        let row = self.candidates.iter().find(|row| row.timing == *timing)?;
        let (name, limit) = (given_up.name(), given_up.written(self.wishes.limit(*given_up)));
        let value = given_up.written(row.figures.proven(*given_up));
        Some(if row.is_answer {
            format!("The wish for {name} conflicts with the others: {value}, not {limit}.")
        } else {
            format!("Or give up the wish for {name}: about {value} with {timing} (not confirmed).")
        })
    }

    /// Says so if no tried settings meet this wish.
    fn unmet(&self, wish: Wish) -> Option<String> {
        let whole = self.candidates.iter().filter(|row| row.figures.broken.is_none());
        let best = whole.min_by(|one, other| one.figures.proven(wish).total_cmp(&other.figures.proven(wish)))?;
        let (value, limit) = (best.figures.proven(wish), self.wishes.limit(wish));
        let (name, timing) = (wish.name(), best.timing);
        (value > limit).then(|| {
            let (value, limit) = (wish.written(value), wish.written(limit));
            format!("The wish for {name} of {limit} is not met: the best was {value}, with {timing}.")
        })
    }

    /// The settings of the answer in each form that a user may need: its name, and the text.
    pub(crate) fn forms(&self) -> [(&'static str, String); 3] {
        let each = |form: fn(&str, &str) -> String, between: &str| {
            self.answer.iter().map(|(name, value)| form(name, value)).collect::<Vec<_>>().join(between)
        };
        [
            ("tidings.toml", format!("[tuning]\n{}", each(toml_line, "\n"))),
            ("Flags", each(|name, value| format!("--tuning {name}={value}"), " ")),
            ("Rust", format!("builder\n{}", each(rust_call, "\n"))),
        ]
    }
}

pub(crate) fn toml_line(name: &str, value: &str) -> String {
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
    /// The row of the table, as in [`TuneAdvice::COLUMNS`].
    pub(crate) fn cells(&self, wishes: &TuneRequirements) -> [String; 8] {
        let figures = &self.figures;
        let whole = |text: String| if figures.broken.is_some() { "-".to_owned() } else { text };
        let cell = |wish: Wish| {
            let mark = if figures.proven(wish) > wishes.limit(wish) { "*" } else { " " };
            whole(wish.written(figures.seen(wish)) + mark)
        };
        let notes = [
            (self.is_answer && !self.is_in_use, "answer"),
            (self.is_in_use, "in use"),
            (self.unsafe_because.is_some() || figures.broken.is_some(), "unsafe"),
        ];
        [
            self.timing.probe_interval.to_string(),
            self.timing.probe_timeout.to_string(),
            whole(Wish::Detection.written(figures.detect_mean_ms.unwrap_or(f64::INFINITY))),
            cell(Wish::Detection),
            figures.crashes.to_string(),
            cell(Wish::Ejections),
            cell(Wish::Traffic),
            notes.iter().find(|(is_so, _)| *is_so).map_or("", |(_, note)| note).to_owned(),
        ]
    }
}

/// Writes the table first and the answer last, where a terminal shows it.
impl fmt::Display for TuneAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut lines = vec![Self::COLUMNS.map(str::to_owned)];
        lines.extend(self.candidates.iter().map(|row| row.cells(&self.wishes)));
        let width = |column: usize| lines.iter().map(|cells| cells[column].len()).max().unwrap_or(0);
        for cells in &lines {
            let cells = cells.iter().enumerate().map(|(column, cell)| format!("{cell:>0$}", width(column)));
            writeln!(f, "{}", cells.collect::<Vec<_>>().join("  ").trim_end())?;
        }
        writeln!(f, "{}\n\n{}", Self::LEGEND.join("\n"), self.headline().replace(". ", ".\n"))?;
        for (name, lines) in self.figures() {
            writeln!(f, "  {name:<19}  {}", lines.join(&format!("\n{:23}", "")))?;
        }
        self.reasons().iter().try_for_each(|line| writeln!(f, "{line}"))?;
        self.forms().iter().try_for_each(|(name, text)| writeln!(f, "\n# {name}\n{text}"))
    }
}
