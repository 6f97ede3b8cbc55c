//! Results as one HTML page without scripts or other files. The charts are SVG and follow the reader's light or dark
//! mode.

mod result_file;
mod runs;
mod timeline;
mod trade_off;
mod unversioned_tune;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;

use serde::Deserialize;

use crate::fault_figures::{FaultFigure, FaultNumber};
use crate::glossary::meaning;
use crate::sweep::{Mean, SHOWN, SweepResult, fault_table, in_words};
use crate::tune::TuneAdvice;
use result_file::ResultText;
use runs::RunComparison;

pub use result_file::ResultFile;
pub use runs::RunResult;
pub use unversioned_tune::{TuneFile, TuneRow};

/// The part of a sweep's row that the HTML page shows.
#[derive(Debug, Deserialize)]
pub struct SweepRow {
    point: Vec<(String, String)>,
    figures: BTreeMap<String, MeanResult>,
    #[serde(default)]
    failures: Vec<(u64, String)>,
}

/// A mean over seeds, and half the width of its 95 % confidence interval.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct MeanResult {
    mean: f64,
    ci95: f64,
    #[serde(default)]
    seeds: usize,
}

impl SweepRow {
    fn as_result(&self) -> SweepResult {
        let mean = |&MeanResult { mean, ci95, seeds }: &MeanResult| Mean { mean, ci95, seeds };
        let figures = self.figures.iter().map(|(name, figure)| (name.clone(), mean(figure))).collect();
        SweepResult { point: self.point.clone(), figures, failures: self.failures.clone() }
    }
}

/// Width of the charts, in CSS pixels. The next constant is their left margin.
const WIDTH: f64 = 960.0;
const LEFT: f64 = 56.0;

/// Maximum number of steps between the marks of an axis.
const AXIS_STEPS_MAX: u8 = 7;

const STYLE: &str = include_str!("report.css");

/// An HTML page with these results, each of them with the name of its file. All runs come first, side by side.
pub fn page(results: &[(String, ResultFile)]) -> String {
    document(&sections(results))
}

/// An HTML page with the answer of `tune`, and plots of the trade-off.
pub fn advice_page(advice: &TuneAdvice) -> String {
    document(&trade_off::section(advice))
}

/// An HTML page with the results in these files, of any kind.
///
/// # Errors
/// If a file cannot be read, or has no results.
pub fn page_of_files(paths: &[PathBuf]) -> Result<String, String> {
    let (mut results, mut answers) = (Vec::new(), String::new());
    for path in paths {
        let text = ResultText::read(path)?;
        match text.advice()? {
            Some(advice) => answers += &trade_off::section(&advice),
            None => results.push(text.results()?),
        }
    }
    Ok(document(&(sections(&results) + &answers)))
}

fn sections(results: &[(String, ResultFile)]) -> String {
    let (mut runs, mut body) = (Vec::new(), String::new());
    for (name, result) in results {
        match result {
            ResultFile::Run(run) => runs.push((name.as_str(), &**run)),
            ResultFile::Sweep(rows) => body += &sweep_section(name, rows),
            ResultFile::Tune(file) => body += &tune_section(name, file),
        }
    }
    RunComparison(runs).html() + &body
}

fn document(body: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><meta name=\"viewport\" \
         content=\"width=device-width\"><title>tidings-sim</title><style>{STYLE}</style></head>\n<body><main>\
         <h1>Results of the simulator</h1>\n{body}</main></body></html>\n"
    )
}

/// The title of a metric. A file from another version may have unknown metrics, which keep their names.
fn title(metric: &str) -> String {
    meaning(metric).map_or_else(|| escape(metric), |meaning| meaning.title)
}

fn explanation(metric: &str) -> String {
    meaning(metric).map(|meaning| format!("<small>{}</small>", meaning.explanation)).unwrap_or_default()
}

fn table(heads: &[String], lines: &[Vec<String>]) -> String {
    let row = |tag: &str, cells: &[String]| {
        let cells: String = cells.iter().map(|cell| format!("<{tag}>{}</{tag}>", escape(cell))).collect();
        format!("<tr>{cells}</tr>\n")
    };
    let rows: String = lines.iter().map(|cells| row("td", cells)).collect();
    format!("<section tabindex=\"0\"><table>{}{rows}</table></section>", row("th", heads))
}

/// Explains the columns of a table of faults.
fn fault_legend() -> String {
    let line = |figure: FaultFigure| {
        let explanation = meaning(&figure.name(FaultNumber::FIRST))?.explanation;
        Some(format!("<small><b>{}:</b> {explanation}</small>", figure.head()))
    };
    format!("<p>{}</p>", FaultFigure::ALL.into_iter().filter_map(line).collect::<String>())
}

/// Round values from 0 to at most `most`, each with its text.
fn round_marks(most: f64) -> impl Iterator<Item = (f64, String)> {
    let step = nice_step(most / f64::from(AXIS_STEPS_MAX));
    let decimals = -step.log10().floor().clamp(-9.0, 0.0) as usize;
    let values = (0..=AXIS_STEPS_MAX).map(move |index| f64::from(index) * step);
    values.take_while(move |value| *value <= most).map(move |value| (value, format!("{value:.decimals$}")))
}

/// The smallest of 0.1, 0.2, 0.5, 1, 2, 5, 10 and so on that is at least `least`.
fn nice_step(least: f64) -> f64 {
    let unit = 10f64.powf(least.log10().floor());
    [1.0, 2.0, 5.0, 10.0].into_iter().map(|digit| digit * unit).find(|step| *step >= least).unwrap_or(unit)
}

fn sweep_section(name: &str, rows: &[SweepRow]) -> String {
    let shown: Vec<&str> =
        SHOWN.iter().copied().filter(|name| rows.iter().any(|row| row.figures.contains_key(*name))).collect();
    let mut text = format!("<section tabindex=\"0\"><h2>{}</h2>\n", escape(name));
    let results: Vec<SweepResult> = rows.iter().map(SweepRow::as_result).collect();
    if let Some((heads, lines)) = fault_table(&results).split_first() {
        text += &format!("<h3>Each fault</h3>{}{}", table(heads, lines), fault_legend());
    }
    let plots = [
        ("fault1_noticed_last_ms", "bytes_per_s_mean"),
        ("ejections_per_hour", "detect_last_p50_ms"),
        ("detect_first_p99_ms", "bytes_per_s_mean"),
        ("arrival_p99_ms", "bytes_per_s_mean"),
        ("false_downs_per_node_hour", "detect_first_p99_ms"),
    ];
    for (vertical, horizontal) in plots {
        text += &scatter(rows, horizontal, vertical);
    }
    let axes: String = rows
        .first()
        .map(|row| row.point.iter().map(|(axis, _)| format!("<th>{}</th>", escape(axis))).collect())
        .unwrap_or_default();
    let heads: String = shown.iter().map(|name| format!("<th>{}</th>", title(name))).collect();
    text += &format!("<table><tr>{axes}<th>Failed runs</th>{heads}</tr>");
    for row in &results {
        let point: String = row.point.iter().map(|(_, value)| format!("<td>{}</td>", escape(value))).collect();
        let cell = |name: &&str| format!("<td>{}</td>", row.cell(name));
        let cells: String = shown.iter().map(cell).collect();
        text += &format!("<tr>{point}<td>{}</td>{cells}</tr>", row.failures.len());
    }
    text + "</table></section>\n"
}

fn tune_section(name: &str, file: &TuneFile) -> String {
    let mut text = format!("<section tabindex=\"0\"><h2>{}</h2>\n{}", escape(name), pareto(file));
    text += "<table><tr><th>settings</th><th>detection p99</th><th>false a month</th><th>bytes a second</th></tr>";
    for row in &file.candidates {
        let detect = row.detect_p99_ms.map_or_else(|| "never".to_owned(), |ms| format!("{} s", number(ms / 1e3)));
        let (falses, bytes) = (number(row.false_per_month), number(row.bytes_per_s));
        let mark = if row.is_chosen { " (chosen)" } else { "" };
        let settings = escape(&row.settings);
        text += &format!("<tr><td>{settings}{mark}</td><td>{detect}</td><td>{falses}</td><td>{bytes}</td></tr>");
    }
    text + "</table></section>\n"
}

/// A chart of the tried settings: detection time by traffic. Lower and further left is better. Settings in the shaded
/// area meet the requirements.
fn pareto(file: &TuneFile) -> String {
    let at = |row: &TuneRow| Some((row.bytes_per_s, row.detect_p99_ms? / 1e3));
    let points: Vec<(&TuneRow, (f64, f64))> = file.candidates.iter().filter_map(|row| Some((row, at(row)?))).collect();
    let corner = (file.wishes.bytes_per_s, file.wishes.detect_p99_ms / 1e3);
    let most = |of: fn((f64, f64)) -> f64| points.iter().map(|point| of(point.1)).fold(of(corner), f64::max) * 1.08;
    let (wide, high) = (most(|point| point.0), most(|point| point.1));
    if points.is_empty() || !(wide > 0.0 && high > 0.0) {
        return "<p>No settings were measured that detect every crash.</p>\n".to_owned();
    }
    let left = LEFT + 20.0;
    let bottom = 300.0;
    let x = |value: f64| left + value / wide * (WIDTH - left - 20.0);
    let y = |value: f64| bottom - value / high * (bottom - 16.0);
    let mut svg = format!(
        "<svg viewBox=\"0 0 {WIDTH} 340\" role=\"img\" aria-label=\"seconds to detection by bytes a second\">\n\
         <rect class=\"wish\" x=\"{left}\" y=\"{:.1}\" width=\"{:.1}\" height=\"{:.1}\"><title>the \
         requirements</title></rect>\n",
        y(corner.1),
        x(corner.0) - left,
        bottom - y(corner.1)
    );
    axes(&mut svg, (left, bottom), (wide, high), (&x, &y));
    for (row, (across, up)) in &points {
        let class = if row.is_chosen { "chosen" } else { "dot" };
        let at_x = x(*across);
        let at_y = y(*up);
        let size = 4.5;
        let _ = writeln!(
            svg,
            "<circle class=\"{class}\" cx=\"{at_x:.1}\" cy=\"{at_y:.1}\" r=\"{size}\"><title>{}</title></circle>",
            escape(&row.settings)
        );
        for (is_so, label, rise) in [(row.is_in_use, "in use", -8.0), (row.is_chosen, "chosen", 16.0)] {
            if is_so {
                let _ = writeln!(
                    svg,
                    "<text x=\"{at_x:.1}\" y=\"{:.1}\" text-anchor=\"middle\">{label}</text>",
                    at_y + rise
                );
            }
        }
    }
    let _ = writeln!(
        svg,
        "<text x=\"{}\" y=\"{}\" text-anchor=\"end\">bytes a second and member</text>",
        WIDTH - 20.0,
        bottom + 34.0
    );
    format!("<h3>Seconds until every member knows of a crash (99 of 100)</h3>\n{svg}</svg>\n")
}

/// Draws the lines and numbers of both axes, which begin at zero.
fn axes(
    svg: &mut String,
    (left, bottom): (f64, f64),
    (wide, high): (f64, f64),
    (x, y): (&dyn Fn(f64) -> f64, &dyn Fn(f64) -> f64),
) {
    for (value, text) in round_marks(high) {
        let at_y = y(value);
        let _ = writeln!(
            svg,
            "<line class=\"axis\" x1=\"{left}\" y1=\"{at_y:.1}\" x2=\"{}\" y2=\"{at_y:.1}\"/><text x=\"{}\" \
             y=\"{:.1}\" text-anchor=\"end\">{text}</text>",
            WIDTH - 20.0,
            left - 6.0,
            at_y + 4.0
        );
    }
    for (value, text) in round_marks(wide) {
        let _ =
            writeln!(svg, "<text x=\"{:.1}\" y=\"{}\" text-anchor=\"middle\">{text}</text>", x(value), bottom + 16.0);
    }
}

/// A chart of a sweep, with one metric on each axis. Lower and further left is better.
fn scatter(rows: &[SweepRow], horizontal: &str, vertical: &str) -> String {
    let points: Vec<(&SweepRow, MeanResult, MeanResult)> =
        rows.iter().filter_map(|row| Some((row, *row.figures.get(horizontal)?, *row.figures.get(vertical)?))).collect();
    let most = |of: fn(&(&SweepRow, MeanResult, MeanResult)) -> f64| points.iter().map(of).fold(0.0, f64::max);
    let wide = most(|p| p.1.mean) * 1.08;
    let high = most(|p| p.2.mean + p.2.ci95) * 1.08;
    if points.len() < 2 || wide <= 0.0 || high <= 0.0 {
        return String::new();
    }
    let left = LEFT + 20.0;
    let bottom = 300.0;
    let x = |value: f64| left + value / wide * (WIDTH - left - 20.0);
    let y = |value: f64| bottom - value / high * (bottom - 16.0);
    let mut svg = format!("<svg viewBox=\"0 0 {WIDTH} 340\" role=\"img\" aria-label=\"{vertical} by {horizontal}\">\n");
    axes(&mut svg, (left, bottom), (wide, high), (&x, &y));
    let mut labels = PointLabels::default();
    for (row, across, up) in &points {
        let (at_x, at_y) = (x(across.mean), y(up.mean));
        let name = escape(&in_words(&row.point));
        let low = y((up.mean - up.ci95).max(0.0));
        let top = y(up.mean + up.ci95);
        let _ = writeln!(
            svg,
            "<line class=\"bar\" x1=\"{at_x:.1}\" y1=\"{low:.1}\" x2=\"{at_x:.1}\" y2=\"{top:.1}\"/><circle \
             class=\"dot\" cx=\"{at_x:.1}\" cy=\"{at_y:.1}\" r=\"4\"><title>{name}</title></circle>"
        );
        labels.draw(&mut svg, row, (at_x, at_y));
    }
    let right = WIDTH - 20.0;
    let below = bottom + 34.0;
    let across = title(horizontal);
    let _ = writeln!(svg, "<text x=\"{right}\" y=\"{below}\" text-anchor=\"end\">{across}, {horizontal}</text>");
    let settings = escape(&points[0].0.point.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(", "));
    let _ = writeln!(svg, "<text x=\"{left}\" y=\"{below}\">At each point: {settings}</text>");
    format!("<h3>{} <code>{vertical}</code></h3>{}\n{svg}</svg>\n", title(vertical), explanation(vertical))
}

/// The labels of the points in a chart, each by its left end, its right end and its base line.
#[derive(Default)]
struct PointLabels(Vec<(f64, f64, f64)>);

impl PointLabels {
    const LETTER_WIDE: f64 = 6.5;
    const LINE_HIGH: f64 = 12.0;

    /// Writes the values of a row beside its point, where no other label is. If there is no such place, only the
    /// tooltip of the point has them.
    fn draw(&mut self, svg: &mut String, row: &SweepRow, (x, y): (f64, f64)) {
        let text = row.point.iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(", ");
        let wide = text.chars().count() as f64 * Self::LETTER_WIDE;
        let mut places = [y - 5.0, y + 11.0].into_iter().flat_map(|y| [(x + 7.0, y), (x - 7.0 - wide, y)]);
        let is_free = |&(x, y): &(f64, f64)| {
            let covers =
                |&(from, to, base): &(f64, f64, f64)| x < to && from < x + wide && (y - base).abs() < Self::LINE_HIGH;
            x >= LEFT && x + wide <= WIDTH && !self.0.iter().any(covers)
        };
        let Some((x, y)) = places.find(is_free) else { return };
        self.0.push((x, x + wide, y));
        let _ = writeln!(svg, "<text x=\"{x:.1}\" y=\"{y:.1}\">{}</text>", escape(&text));
    }
}

fn number(value: f64) -> String {
    match value.abs() {
        0.0 => "0".to_owned(),
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 1.0 => format!("{value:.1}"),
        _ => format!("{value:.4}"),
    }
}

fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_becomes_a_page_that_needs_nothing_else() {
        let json = r#"{"seed":3,"hash":"00ff","failures":["a < b"],"figures":{"heal_ms":12.5},"simulated_s":9.0,
            "film":{"at_s":[0.0,1.0,2.0],"believed":[[100,100],[0,100],[-1,50]],"acts":[[1.0,"Crash([0])"]]}}"#;
        let result: ResultFile = serde_json::from_str(json).expect("well formed");
        let page = page(&[("half <split>".to_owned(), result)]);
        assert!(page.contains("half &lt;split&gt;") && page.contains("a &lt; b") && page.contains("crash"));
        assert!(page.contains("class=\"b0\"") && page.contains("class=\"off\"") && page.contains("12.5"));
        assert!(!page.contains("<script") && !page.contains("http"));
    }

    #[test]
    fn axis_steps_are_round_numbers() {
        for (most, expected) in
            [(0.7161, "0.0 0.2 0.4 0.6"), (65.0, "0 10 20 30 40 50 60"), (2e3, "0 500 1000 1500 2000")]
        {
            assert_eq!(round_marks(most).map(|(_, text)| text).collect::<Vec<_>>().join(" "), expected);
        }
    }

    #[test]
    fn a_search_becomes_a_plot_with_the_settings_in_use_and_the_chosen_ones_marked() {
        let row = |settings: &str, detect: &str, rest: &str| {
            format!(r#"{{"settings":"{settings}","detect_p99_ms":{detect},"false_per_month":0,{rest}}}"#)
        };
        let in_use = row("profile", "9000", r#""bytes_per_s":300,"is_in_use":true,"is_chosen":false"#);
        let chosen = row("detect_within", "4000", r#""bytes_per_s":500,"is_in_use":false,"is_chosen":true"#);
        let never = row("x=1", "null", r#""bytes_per_s":1,"is_in_use":false,"is_chosen":false"#);
        let json = format!(
            r#"{{"wishes":{{"detect_p99_ms":5000,"false_per_month":1,"bytes_per_s":2500}},
            "candidates":[{in_use},{chosen},{never}]}}"#
        );
        let result: ResultFile = serde_json::from_str(&json).expect("well formed");
        let page = page(&[("lan".to_owned(), result)]);
        assert!(page.contains(">in use</text>") && page.contains(">chosen</text>") && page.contains("class=\"wish\""));
        assert_eq!(page.matches("<circle").count(), 2);
    }

    #[test]
    fn a_sweep_becomes_plots_and_a_table() {
        let json = r#"[{"point":[["nodes","5"]],"figures":{"detect_first_p99_ms":{"mean":9.0,"ci95":1.0,"seeds":3},
            "bytes_per_s_mean":{"mean":200.0,"ci95":2.0,"seeds":3}},"failures":[]},
            {"point":[["nodes","9"]],"figures":{"detect_first_p99_ms":{"mean":4.0,"ci95":1.0,"seeds":3},
            "bytes_per_s_mean":{"mean":300.0,"ci95":2.0,"seeds":3}},"failures":[]}]"#;
        let result: ResultFile = serde_json::from_str(json).expect("well formed");
        let page = page(&[("grid".to_owned(), result)]);
        assert!(page.contains("nodes=9") && page.contains("<circle"));
    }
}
