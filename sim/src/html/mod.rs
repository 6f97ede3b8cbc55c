//! Results as one HTML page without scripts or other files. The charts are SVG and follow the reader's light or dark
//! mode.

mod result_file;
mod runs;
mod sweep_section;
mod timeline;
mod trade_off;
mod unversioned_tune;

use std::fmt::Write as _;
use std::path::PathBuf;

use crate::figures::fault_figures::{FaultFigure, FaultNumber};
use crate::figures::glossary::{meaning, with_unit};
use crate::tune::TuneAdvice;
use result_file::ResultText;
use runs::RunComparison;

pub use result_file::ResultFile;
pub use runs::RunResult;
pub use unversioned_tune::{TuneFile, TuneRow};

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
            ResultFile::Sweep(rows) => body += &sweep_section::section(name, rows),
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
    // A narrow screen shows each cell beside its head.
    let cell = |(head, cell): (&String, &String)| format!("<td data-head=\"{}\">{}</td>", escape(head), escape(cell));
    let row = |cells| format!("<tr>{}</tr>\n", heads.iter().zip(cells).map(cell).collect::<String>());
    let rows: String = lines.iter().map(row).collect();
    let heads: String = heads.iter().map(|head| format!("<th>{}</th>", escape(head))).collect();
    // A screen reader has nothing to announce for an empty head.
    format!("<table class=\"rows\"><tr>{}</tr>\n{rows}</table>", heads.replace("<th></th>", "<td></td>"))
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
    axes(&mut svg, (left, bottom), (wide, high), (&x, &y), ("bytes_", "_s"));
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

/// Draws the lines and numbers of both axes, which begin at zero. They have the units of the two metrics.
fn axes(
    svg: &mut String,
    (left, bottom): (f64, f64),
    (wide, high): (f64, f64),
    (x, y): (&dyn Fn(f64) -> f64, &dyn Fn(f64) -> f64),
    (across, up): (&str, &str),
) {
    for (value, _) in round_marks(high) {
        let text = with_unit(up, value);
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
    for (value, _) in round_marks(wide) {
        let text = with_unit(across, value);
        let _ =
            writeln!(svg, "<text x=\"{:.1}\" y=\"{}\" text-anchor=\"middle\">{text}</text>", x(value), bottom + 16.0);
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
    fn an_old_sweep_keeps_its_means_and_its_failed_settings_are_marked() {
        let json = r#"[{"point":[["nodes","5"]],"figures":{"detect_last_p99_ms":{"mean":9.0,"ci95":1.0,"seeds":3},
            "bytes_per_s_mean":{"mean":200.0,"ci95":2.0,"seeds":3}},"failures":[]},
            {"point":[["nodes","9"]],"figures":{"detect_last_p99_ms":{"mean":4.0,"ci95":1.0,"seeds":3},
            "bytes_per_s_mean":{"mean":300.0,"ci95":2.0,"seeds":3}},"failures":[[2,"too <late>"]]}]"#;
        let result: ResultFile = serde_json::from_str(json).expect("well formed");
        let page = page(&[("grid".to_owned(), result)]);
        assert!(page.contains("maxima are means over the runs") && page.contains("9 ms ±1 ms"), "{page}");
        assert!(page.contains("nodes=9: 1 of 3 runs failed. Seed 2: too &lt;late&gt;") && page.contains(">9, failed<"));
        assert_eq!((page.matches("<circle").count(), page.matches("class=\"failed\"").count()), (1, 1));
    }
}
