//! Formats answers: as a table for people, or as JSON and YAML for programs. This module sends no requests.

use std::fmt::Display;
use std::time::Duration;

use serde_json::Value;
use tidings_core::membership::MemberState;

use crate::exit::{CliFailure, Exit};
use crate::output::table::{self, BOLD, Cell, DIM, GREEN, RED, YELLOW};
use tidings_agent_runtime::v2::MemberJson;

/// The format of an answer.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, clap::ValueEnum)]
pub(crate) enum Format {
    /// A table for people
    #[default]
    Table,
    /// A table with more columns, which is never cut to the width of the terminal
    Wide,
    /// The whole answer of the agent as indented JSON
    Json,
    /// One line of JSON for each row
    Jsonl,
    /// The whole answer as YAML
    Yaml,
}

/// A column of a table. `cell` returns the text of the column for one row.
pub(super) struct Column<R> {
    pub(super) head: &'static str,
    pub(super) is_wide: bool,
    pub(super) cell: fn(&R) -> Cell,
}

/// Creates a column that every table has.
pub(super) const fn column<R>(head: &'static str, cell: fn(&R) -> Cell) -> Column<R> {
    Column { head, is_wide: false, cell }
}

/// Creates a column that only wide tables have.
pub(super) const fn wide<R>(head: &'static str, cell: fn(&R) -> Cell) -> Column<R> {
    Column { head, is_wide: true, cell }
}

/// An answer to show.
pub(super) struct Sheet<'a, R> {
    /// The complete answer, for JSON and YAML.
    pub(super) whole: &'a Value,
    /// The rows as JSON, for JSON lines.
    pub(super) lines: &'a [Value],
    /// The rows of the table.
    pub(super) rows: &'a [R],
    pub(super) columns: &'a [Column<R>],
    /// The text to show if there are no rows.
    pub(super) nothing: &'static str,
    /// The lines above the table. JSON and YAML do not contain them.
    pub(super) notice: Option<String>,
}

impl<R> Sheet<'_, R> {
    /// Formats the answer. A table is cut to `width` characters per line, and has colours if `is_coloured` is set.
    ///
    /// # Errors
    /// The answer cannot be written as YAML.
    pub(super) fn text(&self, format: Format, width: usize, is_coloured: bool) -> Result<String, CliFailure> {
        match format {
            Format::Table => Ok(self.table(false, width, is_coloured)),
            Format::Wide => Ok(self.table(true, usize::MAX, is_coloured)),
            Format::Json => Ok(format!("{:#}\n", self.whole)),
            Format::Jsonl => Ok(self.lines.iter().map(|row| format!("{row}\n")).collect()),
            Format::Yaml => yaml_serde::to_string(self.whole)
                .map_err(|error| CliFailure::new(Exit::Failed, format!("the answer cannot be YAML: {error}"))),
        }
    }

    fn table(&self, is_wide: bool, width: usize, is_coloured: bool) -> String {
        let columns: Vec<&Column<R>> = self.columns.iter().filter(|column| is_wide || !column.is_wide).collect();
        let rows: Vec<Vec<Cell>> =
            self.rows.iter().map(|row| columns.iter().map(|column| (column.cell)(row)).collect()).collect();
        let heads: Vec<&str> = columns.iter().map(|column| column.head).collect();
        let mut lines: Vec<String> =
            self.notice.iter().flat_map(|text| text.lines()).map(|notice| format!("{YELLOW}{notice}\x1b[0m")).collect();
        if rows.is_empty() {
            lines.push(self.nothing.to_owned());
        } else {
            lines.extend(table::table(&heads, &rows, width));
        }
        let text = lines.join("\n") + "\n";
        if is_coloured { text } else { anstream::adapter::strip_str(&text).to_string() }
    }
}

/// Returns the text of the field at `path`. Empty if there is no such field.
pub(super) fn text(value: &Value, path: &str) -> String {
    match value.pointer(path) {
        None | Some(Value::Null) => String::new(),
        Some(Value::String(text)) => text.clone(),
        Some(Value::Array(all)) => all.iter().map(|one| text(one, "")).collect::<Vec<_>>().join(","),
        Some(other) => other.to_string(),
    }
}

pub(super) fn plain(text: impl Display) -> Cell {
    (text.to_string(), "")
}

pub(super) fn bold(text: impl Display) -> Cell {
    (text.to_string(), BOLD)
}

pub(super) fn dim(text: impl Display) -> Cell {
    (text.to_string(), DIM)
}

/// A cell that is empty if there is no value.
pub(super) fn optional(value: Option<impl Display>) -> Cell {
    (value.map(|value| value.to_string()).unwrap_or_default(), "")
}

pub(super) fn joined(all: impl IntoIterator<Item = impl Display>, separator: &str) -> String {
    all.into_iter().map(|one| one.to_string()).collect::<Vec<_>>().join(separator)
}

/// The state of a member as people are told. One that restarts counts as reachable, although it is away.
pub(super) fn member_state(member: &MemberJson) -> &'static str {
    if member.restarting && member.state == MemberState::Reachable { "restarting" } else { member.state.as_str() }
}

/// Returns the state of a member or the status of an instance, in its colour.
pub(super) fn state(state: impl Display) -> Cell {
    let text = state.to_string();
    let style = match text.as_str() {
        "reachable" | "passing" | "ready" | "ok" | "healthy" => GREEN,
        "suspect" | "starting" | "warning" | "draining" | "joining" | "restarting" | "maintenance" | "warn" => YELLOW,
        "left" | "info" | "skipped" => DIM,
        "" => "",
        _ => RED,
    };
    (text, style)
}

/// Formats a number of milliseconds as an age for people.
pub(super) fn age(millis: u64) -> String {
    table::age_text(Duration::from_millis(millis))
}

/// Formats a number of microseconds as milliseconds for people.
pub(super) fn micros(micros: u64) -> String {
    format!("{:.2} ms", micros as f64 / 1e3)
}

/// Returns the elements of the array at `path`. Empty if there is no such array.
pub(super) fn rows<'a>(value: &'a Value, path: &str) -> Vec<&'a Value> {
    value.pointer(path).and_then(Value::as_array).map(|rows| rows.iter().collect()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const COLUMNS: &[Column<Value>] = &[
        column("MEMBER", |row| bold(text(row, "/member"))),
        column("STATE", |row| state(text(row, "/state"))),
        column("HEARD", |row| optional(row["evidence_ms"].as_u64().map(age))),
        wide("ID", |row| dim(text(row, "/member_id"))),
    ];

    fn shown(format: Format, is_coloured: bool) -> String {
        let whole = json!({"members": [
            {"member": "a", "state": "reachable", "member_id": "01"},
            {"member": "b\u{1b}[2J", "state": "down", "evidence_ms": 1_500, "member_id": "02"},
        ]});
        let rows = whole["members"].as_array().expect("a list");
        let sheet = Sheet { whole: &whole, lines: rows, rows, columns: COLUMNS, nothing: "nobody", notice: None };
        sheet.text(format, 80, is_coloured).expect("it can be written")
    }

    #[test]
    fn one_answer_is_a_table_json_lines_and_yaml() {
        let table = "MEMBER  STATE      HEARD\na       reachable  \nb\u{fffd}[2J   down       1.5 s\n";
        assert_eq!(shown(Format::Table, false), table);
        assert!(shown(Format::Table, true).contains("\x1b[31mdown\x1b[0m"));
        assert!(shown(Format::Wide, false).starts_with("MEMBER  STATE      HEARD  ID"));
        let json: Value = serde_json::from_str(&shown(Format::Json, false)).expect("it is JSON");
        assert_eq!(json["members"][1]["evidence_ms"], 1_500);
        let lines: Vec<Value> =
            shown(Format::Jsonl, false).lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        assert_eq!((lines.len(), &lines[0]["member"]), (2, &json!("a")));
        let yaml: Value = yaml_serde::from_str(&shown(Format::Yaml, false)).expect("it is YAML");
        assert_eq!(yaml, json);
    }

    #[test]
    fn a_table_without_rows_says_what_there_is_none_of() {
        let whole = json!({});
        let sheet = Sheet { whole: &whole, lines: &[], rows: &[], columns: COLUMNS, nothing: "nobody", notice: None };
        assert_eq!(sheet.text(Format::Table, 80, false).expect("text"), "nobody\n");
        assert_eq!(sheet.text(Format::Jsonl, 80, false).expect("text"), "");
    }
}
