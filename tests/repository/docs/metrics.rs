//! Generates the rows of the manual's page on metrics from `/metrics`, and checks that they are current.
#![cfg(target_os = "linux")]

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use crate::page::keep;
use crate::support::PATIENCE;
use crate::support::files::{files, root};
use crate::support::process::Process;

/// A row stays in its section. A new one follows the row with the most similar name, and can be moved by hand.
#[test]
fn the_reference_has_every_metric() {
    let (_agent, http) = Process::agent("a", &["--dns", "127.0.0.1:0"]);
    let mut rows = rows(&open_metrics(&http));
    assert!(rows.len() > 150, "found only {} metrics", rows.len());
    let page = files("docs", "metrics.md").pop().expect("it is there");
    let current = |line: &str| series(line).map_or_else(|| Some(line.to_owned()), |series| rows.remove(series));
    let mut lines: Vec<String> = page.text.lines().filter_map(current).collect();
    for (new, row) in rows {
        let common =
            |at: &usize| Some(series(&lines[*at])?.bytes().zip(new.bytes()).take_while(|(a, b)| a == b).count());
        let nearest = (0..lines.len()).max_by_key(common).expect("the page has lines");
        lines.insert(nearest + 1, row);
    }
    keep(&root().join(&page.name), &(lines.join("\n") + "\n"));
}

/// Only this format tells an info from a gauge.
fn open_metrics(http: &str) -> String {
    let mut stream = TcpStream::connect(http).expect("the agent listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("the time is not zero");
    write!(stream, "GET /metrics HTTP/1.0\r\nhost: {http}\r\naccept: application/openmetrics-text\r\n\r\n")
        .expect("it is sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("the agent answers");
    response
}

/// The rows of the page by their series.
fn rows(metrics: &str) -> BTreeMap<String, String> {
    let comments =
        |word: &'static str| metrics.lines().filter_map(move |line| line.strip_prefix(word)?.split_once(' '));
    let kinds: BTreeMap<&str, &str> = comments("# TYPE ").collect();
    let row = |(name, help): (&str, &str)| {
        let (series, remark) = match kinds[name] {
            "counter" => (format!("{name}_total"), String::new()),
            "info" => (format!("{name}_info"), String::new()),
            "gauge" if !name.ends_with("_total") && !name.ends_with("_info") => (name.to_owned(), String::new()),
            kind => (name.to_owned(), format!(", a {kind}")),
        };
        (series.clone(), format!("| `{series}`{remark} | {help} |"))
    };
    comments("# HELP ").map(row).collect()
}

fn series(line: &str) -> Option<&str> {
    line.strip_prefix("| `")?.split('`').next()
}
