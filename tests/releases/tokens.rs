//! Each token in the files of a release allows what it allowed then, and no more.

use std::fs;

use serde_json::Value;

use crate::agent::{Agent, list, text};
use crate::command_line::{CommandLine, captured};
use crate::release::{Facts, Release, files_below};
use crate::support::blocking::eventually;
use crate::support::request::request;

/// The status of each planned request with each token of each file, and with a token that is in no file.
pub(crate) fn token_decisions(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let mut found = Facts::new();
    for file in files_below(&release.dir.join("tokens")) {
        let options = format!("--key-file throwaway.key --http-tokens tokens/{file}");
        let written = fs::read_to_string(release.dir.join("tokens").join(&file)).expect("it is there");
        // Earlier releases ignored this limit, so that the token could write everything.
        if written.contains("write services=web") {
            let check = format!("tidings config check -- --http 127.0.0.1:0 {options}");
            assert!(tidings.run(&check).errors.contains("only name= applies"), "{file}");
            let fixed = written.replace("write services=web", "write");
            fs::write(tidings.dir.join("tokens").join(&file), fixed).expect("it can be written");
        }
        let agent = Agent::start(tidings, release, "abroad", &options);
        let lines = written.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        for line in lines.chain(["throwaway-token-unknown"]) {
            found.extend(decisions(&agent, release, line).iter().map(|it| format!("tokens: {file} {it}")));
        }
    }
    found
}

/// `line` is that of the token in its file.
fn decisions(agent: &Agent, release: &Release, line: &str) -> Facts {
    let token = line.split_whitespace().next().expect("the line is not empty");
    let ask = |method, path, body: &Value| request(&agent.http, method, path, token, body).expect("a response");
    let mut found = Facts::new();
    let mut has_written = false;
    for planned in list(&release.plan["tokens"]) {
        let (method, path) = (text(&planned[0]), text(&planned[1]));
        let (status, _) = ask(method, path, &planned[2]);
        has_written |= method == "PUT" && status < 300;
        found.insert(format!("{token} {method} {path} {} {status}", text(&planned[2]["Name"])).replace("  ", " "));
    }
    if has_written && let Some(name) = captured(r" name=(\S+)", line).pop() {
        eventually("the history names the token", || ask("GET", "/v2/history", &Value::Null).1.contains(&name));
        found.insert(format!("{token} is named {name}"));
    }
    found
}
