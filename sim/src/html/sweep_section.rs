//! The report of a sweep: what was run, charts of one figure by another, and the tables.

use std::fmt::Write as _;

use super::{LEFT, WIDTH, axes, escape, explanation, fault_legend, table, title};
use crate::figures::pooled::PooledFigure;
use crate::sweep::{SHOWN, SweepResult, fault_table, in_words};

/// The charts: each has the first of these figures that was measured on its vertical axis, and another beside it.
const CHARTS: [(&[&str], &str); 5] = [
    (&["fault1_noticed_last_ms"], "bytes_per_s_mean"),
    (&["ejections_per_hour", "ejections"], "detect_last_p50_ms"),
    (&["detect_last_p99_ms", "detect_last_max_ms"], "bytes_per_s_mean"),
    (&["arrival_p99_ms", "arrival_max_ms"], "bytes_per_s_mean"),
    (&["false_downs_per_node_hour"], "detect_first_p50_ms"),
];

/// More figures would not fit the page.
const FIGURES_PER_TABLE: usize = 4;

const BOTTOM: f64 = 300.0;
const POINT_RADIUS: f64 = 4.0;

const KEY: &str = "± is the 95 % confidence interval of a mean over the runs, and \"below\" the upper limit of a count \
    or a rate. The bars in the charts show the same. A red cross marks settings with which a run has failed.";
const POOLED: &str = "Percentiles and maxima are those of all events together. One with too few events is left out.";
const AVERAGED: &str =
    "This file is from a release before 0.2.0, so its percentiles and maxima are means over the runs.";

pub(super) fn section(name: &str, rows: &[SweepResult]) -> String {
    let mut html = format!("<h2>{}</h2>\n", escape(name));
    html.extend(rows.first().map(introduction));
    for row in rows {
        let Some((seed, why)) = row.failures.first() else { continue };
        let (failed, runs) = (row.failures.len(), row.runs());
        let line = escape(&format!("{}: {failed} of {runs} runs failed. Seed {seed}: {why}", in_words(&row.point)));
        let _ = writeln!(html, "<p class=\"fail\">{line}</p>");
    }
    if let Some((heads, lines)) = fault_table(rows).split_first() {
        html += &format!("<h3>Each fault</h3>{}{}", table(heads, lines), fault_legend());
    }
    let is_measured = |name: &&str| rows.iter().any(|row| row.figures.contains_key(*name));
    for (choices, horizontal) in CHARTS {
        let horizontal = Some(horizontal).filter(is_measured).unwrap_or("bytes_per_s_mean");
        let is_in_all = |name: &&str| rows.iter().all(|row| row.figures.contains_key(*name));
        html.extend(choices.iter().copied().find(is_in_all).map(|vertical| chart(rows, horizontal, vertical)));
    }
    let shown: Vec<&str> = SHOWN.iter().copied().filter(is_measured).collect();
    html.extend(shown.chunks(FIGURES_PER_TABLE).map(|names| figure_table(rows, names)));
    html
}

fn introduction(row: &SweepResult) -> String {
    let Some((first, last)) = row.seeds else { return format!("<p><small>{AVERAGED} {KEY}</small></p>\n") };
    let steps = if row.steps.is_empty() { "no faults".to_owned() } else { row.steps.join(", ") };
    let what = escape(&format!("The scenario {}, with the seeds {first} to {last}. It has: {steps}.", row.scenario));
    format!("<p>{what}</p><p><small>{POOLED} {KEY}</small></p>\n")
}

fn figure_table(rows: &[SweepResult], names: &[&str]) -> String {
    let settings = rows[0].point.iter().map(|(setting, _)| setting.clone());
    let heads: Vec<_> =
        settings.chain(["Failed runs".to_owned()]).chain(names.iter().map(|name| title(name))).collect();
    let line = |row: &SweepResult| {
        let values = row.point.iter().map(|(_, value)| value.clone()).chain([row.failures.len().to_string()]);
        values.chain(names.iter().map(|name| row.cell(name))).collect()
    };
    table(&heads, &rows.iter().map(line).collect::<Vec<_>>())
}

struct ChartPoint<'a> {
    row: &'a SweepResult,
    across: f64,
    up: f64,
    /// The ends of its bar.
    bar: (f64, f64),
}

impl<'a> ChartPoint<'a> {
    fn of(row: &'a SweepResult, horizontal: &str, vertical: &str) -> Option<Self> {
        let figure: &PooledFigure = row.figures.get(vertical)?;
        let (across, up) = (row.figures.get(horizontal)?.value()?, figure.value()?);
        Some(Self { row, across, up, bar: ((up - figure.ci95.unwrap_or_default()).max(0.0), figure.upper()?) })
    }
}

/// Lower and further left is better.
fn chart(rows: &[SweepResult], horizontal: &str, vertical: &str) -> String {
    let points: Vec<_> = rows.iter().filter_map(|row| ChartPoint::of(row, horizontal, vertical)).collect();
    let wide = points.iter().map(|point| point.across).fold(0.0, f64::max) * 1.08;
    let high = points.iter().map(|point| point.bar.1).fold(0.0, f64::max) * 1.08;
    // False alarms are rare enough to need no chart of their limits.
    let is_empty = vertical.starts_with("false") && points.iter().all(|point| point.up == 0.0);
    if points.len() < 2 || wide <= 0.0 || high <= 0.0 || is_empty {
        return String::new();
    }
    let left = LEFT + 20.0;
    let x = |value: f64| left + value / wide * (WIDTH - left - 20.0);
    let y = |value: f64| BOTTOM - value / high * (BOTTOM - 16.0);
    let mut svg = format!("<svg viewBox=\"0 0 {WIDTH} 340\" role=\"img\" aria-label=\"{vertical} by {horizontal}\">\n");
    axes(&mut svg, (left, BOTTOM), (wide, high), (&x, &y), (horizontal, vertical));
    let mut labels = PointLabels::around(points.iter().map(|point| (x(point.across), y(point.up))));
    for ChartPoint { row, across, up, bar } in &points {
        let (at_x, at_y, low, top) = (x(*across), y(*up), y(bar.0), y(bar.1));
        let _ =
            writeln!(svg, "<line class=\"bar\" x1=\"{at_x:.1}\" y1=\"{low:.1}\" x2=\"{at_x:.1}\" y2=\"{top:.1}\"/>");
        let tip = format!("<title>{}</title>", escape(&format!("{}: {}", in_words(&row.point), row.cell(vertical))));
        svg += &match row.failures.is_empty() {
            true => {
                format!("<circle class=\"dot\" cx=\"{at_x:.1}\" cy=\"{at_y:.1}\" r=\"{POINT_RADIUS}\">{tip}</circle>\n")
            }
            false => format!("<path class=\"failed\" d=\"M{at_x:.1} {at_y:.1}m-4-4l8 8m0-8l-8 8\">{tip}</path>\n"),
        };
        let is_partial = [horizontal, vertical].iter().any(|name| row.figures[*name].unnoticed.is_some());
        let notes = [(!row.failures.is_empty(), "failed"), (is_partial, "some never noticed")];
        let notes = notes.into_iter().filter_map(|(is_so, note)| is_so.then_some(note));
        let label: Vec<_> = row.point.iter().map(|(_, value)| value.as_str()).chain(notes).collect();
        labels.draw(&mut svg, &label.join(", "), (at_x, at_y));
    }
    let (right, below) = (WIDTH - 20.0, BOTTOM + 34.0);
    let across = title(horizontal);
    let _ = writeln!(svg, "<text x=\"{right}\" y=\"{below}\" text-anchor=\"end\">{across}, {horizontal}</text>");
    let settings = escape(&points[0].row.point.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", "));
    let _ = writeln!(svg, "<text x=\"{left}\" y=\"{below}\">At each point: {settings}</text>");
    let head = format!("<h3>{} <code>{vertical}</code></h3>{}", title(vertical), explanation(vertical));
    format!("{head}\n<section tabindex=\"0\">{svg}</svg></section>\n")
}

/// The places of a chart that its points and labels take, each by its left end, its right end and its base line.
struct PointLabels(Vec<(f64, f64, f64)>);

impl PointLabels {
    const LETTER_WIDE: f64 = 6.5;
    const LINE_HIGH: f64 = 12.0;

    fn around(points: impl Iterator<Item = (f64, f64)>) -> Self {
        Self(points.map(|(x, y)| (x - POINT_RADIUS, x + POINT_RADIUS, y + POINT_RADIUS)).collect())
    }

    /// Writes a text beside its point, where it covers nothing. If there is no such place, only the tooltip has it.
    fn draw(&mut self, svg: &mut String, text: &str, (x, y): (f64, f64)) {
        let wide = text.chars().count() as f64 * Self::LETTER_WIDE;
        let mut places = [y - 8.0, y + 4.0, y + 16.0].into_iter().flat_map(|y| [(x + 7.0, y), (x - 7.0 - wide, y)]);
        let is_free = |&(x, y): &(f64, f64)| {
            let covers =
                |&(from, to, base): &(f64, f64, f64)| x < to && from < x + wide && (y - base).abs() < Self::LINE_HIGH;
            x >= LEFT && x + wide <= WIDTH && y <= BOTTOM + POINT_RADIUS && !self.0.iter().any(covers)
        };
        let Some((x, y)) = places.find(is_free) else { return };
        self.0.push((x, x + wide, y));
        let _ = writeln!(svg, "<text x=\"{x:.1}\" y=\"{y:.1}\">{}</text>", escape(text));
    }
}
