//! Formats answers: as a table for people, or as JSON and YAML for programs. This module sends no requests.

use std::time::Duration;

use serde_json::Value;

use super::super::exit::{CliFailure, Exit};
use crate::cli::output::table::{self, BOLD, Cell, DIM, GREEN, RED, YELLOW};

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
pub(super) struct Column {
    pub(super) head: &'static str,
    pub(super) is_wide: bool,
    pub(super) cell: fn(&Value) -> Cell,
}

/// Creates a column that every table has.
pub(super) const fn column(head: &'static str, cell: fn(&Value) -> Cell) -> Column {
    Column { head, is_wide: false, cell }
}

/// Creates a column that only wide tables have.
pub(super) const fn wide(head: &'static str, cell: fn(&Value) -> Cell) -> Column {
    Column { head, is_wide: true, cell }
}

/// An answer to show: `whole` is the complete JSON value, and `rows` are the parts of it that are shown as rows.
pub(super) struct Sheet<'a> {
    pub(super) whole: &'a Value,
    pub(super) rows: Vec<&'a Value>,
    pub(super) columns: &'static [Column],
    /// The text to show if there are no rows.
    pub(super) nothing: &'static str,
    /// A line above the table. JSON and YAML do not contain it.
    pub(super) notice: Option<String>,
}

impl Sheet<'_> {
    /// Formats the answer. A table is cut to `width` characters per line, and has colours if `is_coloured` is set.
    ///
    /// # Errors
    /// The answer cannot be written as YAML.
    pub(super) fn text(&self, format: Format, width: usize, is_coloured: bool) -> Result<String, CliFailure> {
        match format {
            Format::Table => Ok(self.table(false, width, is_coloured)),
            Format::Wide => Ok(self.table(true, usize::MAX, is_coloured)),
            Format::Json => Ok(format!("{:#}\n", self.whole)),
            Format::Jsonl => Ok(self.rows.iter().map(|row| format!("{row}\n")).collect()),
            Format::Yaml => yaml_serde::to_string(self.whole)
                .map_err(|error| CliFailure::new(Exit::Failed, format!("the answer cannot be YAML: {error}"))),
        }
    }

    fn table(&self, is_wide: bool, width: usize, is_coloured: bool) -> String {
        let columns: Vec<&Column> = self.columns.iter().filter(|column| is_wide || !column.is_wide).collect();
        let rows: Vec<Vec<Cell>> =
            self.rows.iter().map(|row| columns.iter().map(|column| (column.cell)(row)).collect()).collect();
        let heads: Vec<&str> = columns.iter().map(|column| column.head).collect();
        let mut lines: Vec<String> = self.notice.iter().map(|notice| format!("{YELLOW}{notice}\x1b[0m")).collect();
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

/// Returns the map at `path` as `KEY=VALUE,KEY=VALUE`.
pub(super) fn pairs(value: &Value, path: &str) -> String {
    let map = value.pointer(path).and_then(Value::as_object).into_iter().flatten();
    map.map(|(key, value)| format!("{key}={}", text(value, ""))).collect::<Vec<_>>().join(",")
}

pub(super) fn plain(value: &Value, path: &str) -> Cell {
    (text(value, path), "")
}

pub(super) fn bold(value: &Value, path: &str) -> Cell {
    (text(value, path), BOLD)
}

pub(super) fn dim(value: &Value, path: &str) -> Cell {
    (text(value, path), DIM)
}

/// The state of a member as people are told. One that restarts counts as reachable, although it is away.
pub(super) fn member_state(member: &Value) -> String {
    let is_restarting = member["restarting"] == true && member["state"] == "reachable";
    if is_restarting { "restarting".to_owned() } else { text(member, "/state") }
}

/// Returns the state of a member or the status of an instance, in its colour.
pub(super) fn state(value: &Value, path: &str) -> Cell {
    let text = text(value, path);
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
pub(super) fn age(value: &Value, path: &str) -> Cell {
    let age = value.pointer(path).and_then(Value::as_u64);
    (age.map(|millis| table::age_text(Duration::from_millis(millis))).unwrap_or_default(), "")
}

/// Formats a number of microseconds as milliseconds for people.
pub(super) fn micros(value: &Value, path: &str) -> Cell {
    let micros = value.pointer(path).and_then(Value::as_u64);
    (micros.map(|micros| format!("{:.2} ms", micros as f64 / 1e3)).unwrap_or_default(), "")
}

/// Formats an endpoint as `HOST:PORT`.
pub(super) fn endpoint(value: &Value, path: &str) -> Cell {
    let Some(endpoint) = value.pointer(path) else { return (String::new(), "") };
    let (host, port) = (text(endpoint, "/host"), text(endpoint, "/port"));
    (if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }, "")
}

/// Returns the elements of the array at `path`. Empty if there is no such array.
pub(super) fn rows<'a>(value: &'a Value, path: &str) -> Vec<&'a Value> {
    value.pointer(path).and_then(Value::as_array).map(|rows| rows.iter().collect()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const COLUMNS: &[Column] = &[
        column("MEMBER", |row| bold(row, "/member")),
        column("STATE", |row| state(row, "/state")),
        column("HEARD", |row| age(row, "/evidence_ms")),
        wide("ID", |row| dim(row, "/member_id")),
    ];

    fn shown(format: Format, is_coloured: bool) -> String {
        let whole = json!({"members": [
            {"member": "a", "state": "reachable", "member_id": "01"},
            {"member": "b\u{1b}[2J", "state": "down", "evidence_ms": 1_500, "member_id": "02"},
        ]});
        let rows = rows(&whole, "/members");
        let sheet = Sheet { whole: &whole, rows, columns: COLUMNS, nothing: "nobody", notice: None };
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
        let sheet = Sheet { whole: &whole, rows: Vec::new(), columns: COLUMNS, nothing: "nobody", notice: None };
        assert_eq!(sheet.text(Format::Table, 80, false).expect("text"), "nobody\n");
        assert_eq!(sheet.text(Format::Jsonl, 80, false).expect("text"), "");
    }
}
