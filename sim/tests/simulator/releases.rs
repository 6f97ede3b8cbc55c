//! The scenarios, results and recordings of every release, and the names of the last one, work in the simulator.
#![cfg(unix)]

#[path = "../../../tests/releases/command_line.rs"]
mod command_line;
#[path = "../../../tests/releases/release.rs"]
mod release;

use std::fs;
use std::path::Path;

use command_line::{CommandLine, captured};
use release::{Facts, Program, Release, files_below};
use serde_json::Value;
use tidings_sim::sweep::SweepResult;

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

#[test]
fn what_each_release_stored_opens() {
    Release::check_each(root(), |release| {
        let copy = release.copy();
        let sim = CommandLine { program: release.program(env!("CARGO_BIN_EXE_tidings-sim")), dir: copy.path() };
        let mut found = Facts::new();
        for (folder, command) in [("scenarios", "run"), ("results", "report")] {
            let opens = |file: &String| sim.run(&format!("tidings-sim {command} {folder}/{file}")).code == Some(0);
            let files = files_below(&copy.path().join(folder));
            found.extend(files.into_iter().filter(opens).map(|file| format!("{folder}: {folder}/{file}")));
        }
        // That a result of `tune` opens does not yet show that its advice was read.
        sim.run("tidings-sim report results/tune.json --output tune.html");
        let page = fs::read_to_string(copy.path().join("tune.html")).unwrap_or_default();
        let advised = captured(r"--tuning (\w+=[\w.]+)", &page);
        found.extend(advised.iter().map(|setting| format!("results: results/tune.json advises {setting}")));
        // The facts of the releases have their word for it.
        let page = page.replace("not proven", "not shown");
        let verdicts = captured(r"\((met|NOT MET|not shown), goal: ([^)]+)\)", &page);
        found.extend(verdicts.chunks(2).map(|it| format!("results: results/tune.json has {} {}", it[1], it[0])));
        found.extend(pooled_figures(&copy.path().join("results/sweep.json")));

        let replayed = sim.run("tidings-sim replay member.rec");
        // Another build may give other outputs, and ends with 1 then. It must read the whole file.
        let is_whole =
            ["the recording ends", "the recording is incomplete"].iter().any(|end| replayed.text.contains(end));
        if matches!(replayed.code, Some(0 | 1)) && is_whole && replayed.text.contains("alpha") {
            found.insert("recordings: member.rec".to_owned());
        }
        release.require_data(Program::Simulator, &found);
    });
}

/// The figures of a sweep that are computed from the events of all runs.
fn pooled_figures(file: &Path) -> Facts {
    let rows: Vec<SweepResult> = serde_json::from_slice(&fs::read(file).expect("it is there")).expect("it is a sweep");
    let mut found = Facts::new();
    for (number, row) in rows.iter().enumerate() {
        for (name, figure) in &row.figures {
            if let Some((pooled, events)) = figure.pooled.zip(figure.events) {
                found.insert(format!("results: results/sweep.json row {number} {name} {pooled:.3} of {events} events"));
            }
        }
    }
    found
}

#[test]
fn the_names_of_the_last_release_still_work() {
    let release = Release::last(root());
    let copy = release.copy();
    let sim = CommandLine { program: release.program(env!("CARGO_BIN_EXE_tidings-sim")), dir: copy.path() };
    let mut found = sim.names("tidings-sim");
    let calls = release.planned("calls").filter(|line| Program::of(line) == Program::Simulator);
    found.extend(calls.filter(|line| sim.run(line).code == Some(0)).map(|line| format!("calls: {line}")));

    sim.run("tidings-sim run scenarios/plain.toml --result result.json");
    let result = fs::read(copy.path().join("result.json")).expect("the result is written");
    let result: Value = serde_json::from_slice(&result).expect("JSON");
    let figures = result["figures"].as_object().expect("an object");
    let applying = figures.iter().filter(|(_, value)| !value.is_null());
    found.extend(applying.map(|(name, _)| format!("simulator: {name}")));
    release.require_names(Program::Simulator, &found);
}
