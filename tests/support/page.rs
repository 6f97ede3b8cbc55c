//! Keeps a generated page of the manual equal to what the code says.

use std::fs;
use std::path::Path;

/// Fails unless the file at `path` has this text. With the variable `UPDATE_DOCS`, it writes the file instead.
#[track_caller]
pub(crate) fn keep(path: &Path, text: &str) {
    if std::env::var_os("UPDATE_DOCS").is_some() {
        return fs::write(path, text).expect("the page can be written");
    }
    if let Err(difference) = compare(&fs::read_to_string(path).unwrap_or_default(), text) {
        panic!("{} is outdated; run this test with UPDATE_DOCS=1 to write it\n{difference}", path.display());
    }
}

/// The error has the first line that differs.
pub(crate) fn compare(written: &str, generated: &str) -> Result<(), String> {
    let lines = |text: &str| text.lines().chain(["(the end)"]).map(str::to_owned).collect::<Vec<_>>();
    match lines(written).into_iter().zip(lines(generated)).find(|(written, generated)| written != generated) {
        Some((written, generated)) => Err(format!("the page: {written}\nthe code: {generated}")),
        None => Ok(()),
    }
}

/// A table in Markdown, with an empty line before it. It is left out if it has no rows.
pub(crate) fn table<const N: usize>(head: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let line = |cells: [String; N]| format!("| {} |\n", cells.map(|text| cell(&text)).join(" | "));
    let rows: String = rows.into_iter().map(line).collect();
    if rows.is_empty() { rows } else { format!("\n| {} |\n{}|\n{rows}", head.join(" | "), "|---".repeat(N)) }
}

/// Escapes what Markdown would take for markup, except within backticks.
pub(crate) fn escaped(text: &str) -> String {
    let escape = |part: &str| part.replace('\\', "\\\\").replace('*', "\\*").replace('<', "\\<");
    let parts = text.split('`').enumerate().map(|(n, part)| if n % 2 == 0 { escape(part) } else { part.to_owned() });
    parts.collect::<Vec<_>>().join("`")
}

fn cell(text: &str) -> String {
    let lines: Vec<_> = text.lines().map(str::trim).filter(|line| !line.is_empty()).map(escaped).collect();
    lines.join("<br>").replace('|', "\\|")
}
