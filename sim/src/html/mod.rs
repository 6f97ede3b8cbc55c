//! Results as one HTML page without scripts or other files. The charts are SVG and follow the reader's light or dark
//! mode.

mod runs;

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::path::Path;

use serde::Deserialize;

use crate::compat;
use crate::glossary::{meaning, with_unit};
use crate::run::RunFrames;
use crate::sweep::SHOWN;
use crate::text_file::{self, RESULT_MIB_MAX};
use crate::tune::{TuneFile, TuneRow};
use runs::RunComparison;

pub use runs::RunResult;

/// The contents of a file with results.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "this is no result of `run --result`, `sweep --format json` or `tune --out`")]
pub enum ResultFile {
    /// One run, written by `run --result`.
    Run(RunResult),
    /// A sweep, written by `sweep --format json`.
    Sweep(Vec<SweepRow>),
    /// A search for settings, written by `tune --out`.
    Tune(TuneFile),
}

impl ResultFile {
    /// Reads a file with results. Returns its path without the extension, and the results.
    ///
    /// # Errors
    /// If the file cannot be read, or has no results.
    pub fn read(path: &Path) -> Result<(String, Self), String> {
        let wrong = |error: &dyn fmt::Display| format!("{}: {error}", path.display());
        let text = text_file::read_at_most(path, RESULT_MIB_MAX)?;
        let result = serde_json::from_str(&text).map(compat::results::upgrade);
        let result = result.and_then(serde_json::from_value).map_err(|error| wrong(&error))?;
        Ok((path.with_extension("").display().to_string(), result))
    }
}

/// The part of a sweep's row that the HTML page shows.
#[derive(Debug, Deserialize)]
pub struct SweepRow {
    point: Vec<(String, String)>,
    figures: BTreeMap<String, MeanResult>,
}

/// A mean over seeds, and half the width of its 95 % confidence interval.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct MeanResult {
    mean: f64,
    ci95: f64,
}

/// Width of the charts, in CSS pixels. The next constants are their margins.
const WIDTH: f64 = 960.0;
const LEFT: f64 = 56.0;
const BOTTOM: f64 = 34.0;

/// Number of text lines above a timeline for the names of faults.
const ACT_LINES: usize = 5;

/// Maximum height of one row in a timeline, in CSS pixels. The next constant is the maximum height of all rows
/// together.
const ROW_MAX: f64 = 14.0;
const ROWS_HIGH_MAX: f64 = 400.0;

/// Maximum number of frames that a timeline shows. If there are more, only every second, third, ... one is shown.
const FRAMES_MAX: usize = 240;

/// Maximum number of labels on an axis.
const TICKS_MAX: u8 = 20;

const STYLE: &str = include_str!("report.css");

/// An HTML page with these results, each of them with the name of its file. All runs come first, side by side.
pub fn page(results: &[(String, ResultFile)]) -> String {
    let (mut runs, mut body) = (Vec::new(), String::new());
    for (name, result) in results {
        match result {
            ResultFile::Run(run) => runs.push((name.as_str(), run)),
            ResultFile::Sweep(rows) => body += &sweep_section(name, rows),
            ResultFile::Tune(file) => body += &tune_section(name, file),
        }
    }
    let runs = RunComparison(runs).html();
    format!(
        "<!doctype html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><meta name=\"viewport\" \
         content=\"width=device-width\"><title>tidings-sim</title><style>{STYLE}</style></head>\n<body><main>\
         <h1>Results of the simulator</h1>\n{runs}{body}</main></body></html>\n"
    )
}

/// The title of a metric. A file from another version may have unknown metrics, which keep their names.
fn title(metric: &str) -> String {
    meaning(metric).map_or_else(|| escape(metric), |meaning| meaning.title)
}

fn explanation(metric: &str) -> String {
    meaning(metric).map(|meaning| format!("<small>{}</small>", meaning.explanation)).unwrap_or_default()
}

/// A chart of a run with one row for each host, coloured by the share of the other members that count it as present.
/// Dashed lines mark faults. Horizontal positions are percentages, so that the text keeps its size on a narrow screen.
fn timeline(film: &RunFrames) -> String {
    let hosts = film.believed.iter().map(Vec::len).max().unwrap_or(0);
    let (Some(&first), Some(&last)) = (film.at_s.first(), film.at_s.last()) else { return String::new() };
    if hosts == 0 || last <= first {
        return String::new();
    }
    let row = (ROWS_HIGH_MAX / hosts as f64).min(ROW_MAX);
    // The names of the faults alternate between several lines, so that neighbours do not overlap.
    let top = 14.0 + 12.0 * film.acts.len().min(ACT_LINES) as f64;
    let (high, span) = (row * hosts as f64, last - first);
    let x = |at: f64| (at - first) / span * 100.0;
    let mut svg = format!(
        "<svg height=\"{}\" role=\"img\" aria-label=\"members by time, coloured by what the others \
         believe\">\n",
        top + high + BOTTOM
    );
    let stride = film.at_s.len().div_ceil(FRAMES_MAX);
    let frames: Vec<usize> = (0..film.at_s.len()).step_by(stride.max(1)).collect();
    for host in 0..hosts {
        let class_at =
            |frame: usize| class(film.believed.get(frame).and_then(|hosts| hosts.get(host)).copied().unwrap_or(-1));
        let y = top + row * host as f64;
        let mut begin = 0;
        while begin < frames.len() {
            // Consecutive frames of the same colour become one rectangle.
            let of = class_at(frames[begin]);
            let same = frames[begin..].iter().take_while(|frame| class_at(**frame) == of).count();
            let from = x(film.at_s[frames[begin]]);
            let to = frames.get(begin + same).map_or(x(last), |frame| x(film.at_s[*frame]));
            let _ = writeln!(
                svg,
                "<rect class=\"{of}\" x=\"{from:.2}%\" y=\"{y:.1}\" width=\"{:.2}%\" height=\"{:.1}\"/>",
                to - from,
                (row - 1.0).max(0.8)
            );
            begin += same;
        }
        if host % (hosts.div_ceil(24)) == 0 {
            let _ = writeln!(svg, "<text x=\"-6\" y=\"{:.1}\" text-anchor=\"end\">n{host}</text>", y + row);
        }
    }
    for (index, (at, what)) in film.acts.iter().enumerate() {
        let at = x(at.clamp(first, last));
        let line = 12.0 + (index % ACT_LINES) as f64 * 12.0;
        let kind = |what: &str| what.split('(').next().unwrap_or(what).to_lowercase();
        let is_repeat = index >= ACT_LINES && kind(&film.acts[index - 1].1) == kind(what);
        let name = if is_repeat { String::new() } else { kind(what) };
        let (beside, anchor) = if at > 70.0 { (at - 0.5, "end") } else { (at + 0.5, "start") };
        let _ = writeln!(
            svg,
            "<line class=\"act\" x1=\"{at:.1}%\" y1=\"{line:.1}\" x2=\"{at:.1}%\" y2=\"{:.1}\"><title>{}</title>\
             </line><text class=\"actname\" x=\"{beside:.1}%\" y=\"{line:.1}\" text-anchor=\"{anchor}\">{}</text>",
            top + high,
            escape(what),
            escape(&name)
        );
    }
    let step = nice_step(span / 6.0);
    let ticks = (0..TICKS_MAX).map(|tick| ((first / step).ceil() + f64::from(tick)) * step);
    for at in ticks.take_while(|at| *at <= last) {
        let (place, below) = (x(at), top + high + 18.0);
        let _ = writeln!(svg, "<text x=\"{place:.1}%\" y=\"{below:.1}\" text-anchor=\"middle\">{at:.0} s</text>");
    }
    svg + "</svg>\n"
}

fn timeline_key() -> String {
    let keys = [
        ("b4", "all others count it as present"),
        ("b3", "most"),
        ("b2", "half"),
        ("b1", "few"),
        ("b0", "none"),
        ("off", "not running"),
    ];
    let key = keys.map(|(class, words)| format!("<span><i style=\"background:var(--{class})\"></i>{words}</span>"));
    format!("<figcaption class=\"key\"><span>Each row is a member:</span>{}</figcaption>\n", key.concat())
}

/// The smallest of 1, 2, 5, 10, 20, 50 and so on that is at least `least`.
fn nice_step(least: f64) -> f64 {
    let unit = 10f64.powf(least.max(1.0).log10().floor());
    [1.0, 2.0, 5.0, 10.0].into_iter().map(|digit| digit * unit).find(|step| *step >= least).unwrap_or(unit)
}

fn class(believed: i8) -> &'static str {
    match believed {
        ..0 => "off",
        0..=4 => "b0",
        5..=39 => "b1",
        40..=69 => "b2",
        70..=99 => "b3",
        _ => "b4",
    }
}

fn sweep_section(name: &str, rows: &[SweepRow]) -> String {
    let shown: Vec<&str> =
        SHOWN.iter().copied().filter(|name| rows.iter().any(|row| row.figures.contains_key(*name))).collect();
    let mut text = format!("<section tabindex=\"0\"><h2>{}</h2>\n", escape(name));
    let plots = [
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
    text += &format!("<table><tr>{axes}{heads}</tr>");
    for row in rows {
        let point: String = row.point.iter().map(|(_, value)| format!("<td>{}</td>", escape(value))).collect();
        let cell = |name: &&str| {
            row.figures.get(*name).map_or_else(
                || "<td>-</td>".to_owned(),
                |mean| format!("<td>{} ± {}</td>", with_unit(name, mean.mean), with_unit(name, mean.ci95)),
            )
        };
        let cells: String = shown.iter().map(cell).collect();
        text += &format!("<tr>{point}{cells}</tr>");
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
    let (left, bottom) = (LEFT + 20.0, 300.0);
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
        let (at_x, at_y, size) = (x(*across), y(*up), 4.5);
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
    for tick in 0..=4 {
        let share = f64::from(tick) / 4.0;
        let (at_x, at_y) = (x(wide * share), y(high * share));
        let _ = writeln!(
            svg,
            "<line class=\"axis\" x1=\"{left}\" y1=\"{at_y:.1}\" x2=\"{}\" y2=\"{at_y:.1}\"/><text x=\"{}\" \
             y=\"{:.1}\" text-anchor=\"end\">{}</text><text x=\"{at_x:.1}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
            WIDTH - 20.0,
            left - 6.0,
            at_y + 4.0,
            number(high * share),
            bottom + 16.0,
            number(wide * share)
        );
    }
}

/// A chart of a sweep, with one metric on each axis. Lower and further left is better.
fn scatter(rows: &[SweepRow], horizontal: &str, vertical: &str) -> String {
    let points: Vec<(&SweepRow, MeanResult, MeanResult)> =
        rows.iter().filter_map(|row| Some((row, *row.figures.get(horizontal)?, *row.figures.get(vertical)?))).collect();
    let most = |of: fn(&(&SweepRow, MeanResult, MeanResult)) -> f64| points.iter().map(of).fold(0.0, f64::max);
    let (wide, high) = (most(|p| p.1.mean + p.1.ci95) * 1.08, most(|p| p.2.mean + p.2.ci95) * 1.08);
    if points.len() < 2 || wide <= 0.0 || high <= 0.0 {
        return String::new();
    }
    let (left, bottom) = (LEFT + 20.0, 300.0);
    let x = |value: f64| left + value / wide * (WIDTH - left - 20.0);
    let y = |value: f64| bottom - value / high * (bottom - 16.0);
    let mut svg = format!("<svg viewBox=\"0 0 {WIDTH} 340\" role=\"img\" aria-label=\"{vertical} by {horizontal}\">\n");
    axes(&mut svg, (left, bottom), (wide, high), (&x, &y));
    for (row, across, up) in &points {
        let (at_x, at_y) = (x(across.mean), y(up.mean));
        let name: Vec<String> = row.point.iter().map(|(axis, value)| format!("{axis}={value}")).collect();
        let name = escape(&name.join(" "));
        let (low, top) = (y((up.mean - up.ci95).max(0.0)), y(up.mean + up.ci95));
        let _ = writeln!(
            svg,
            "<line class=\"bar\" x1=\"{at_x:.1}\" y1=\"{low:.1}\" x2=\"{at_x:.1}\" y2=\"{top:.1}\"/><circle \
             class=\"dot\" cx=\"{at_x:.1}\" cy=\"{at_y:.1}\" r=\"4\"><title>{name}</title></circle><text x=\"{:.1}\" \
             y=\"{:.1}\">{name}</text>",
            at_x + 7.0,
            at_y - 5.0
        );
    }
    let _ =
        writeln!(svg, "<text x=\"{}\" y=\"{}\" text-anchor=\"end\">{horizontal}</text>", WIDTH - 20.0, bottom + 34.0);
    format!("<h3>{} <code>{vertical}</code></h3>{}\n{svg}</svg>\n", title(vertical), explanation(vertical))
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
        for (least, step) in [(0.2, 1.0), (1.5, 2.0), (8.1, 10.0), (21.0, 50.0), (600.0, 1_000.0)] {
            assert_eq!(nice_step(least), step, "{least}");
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
