//! How the names of the release 0.1.0 behave: their warnings, their rights, and where they do not appear.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::process::{Process, node, outcome, output, tidings, tidings_at};
use crate::support::request::request;

const READ: &str = "0123456789abcdef-read";
const WRITE: &str = "0123456789abcdef-write";

/// Writes a file that only its owner can read, and returns its path.
fn write(dir: &Path, name: &str, text: &str) -> String {
    let path = dir.join(name);
    fs::write(&path, text).expect("it can be written");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).expect("it is ours");
    path.to_str().expect("text").to_owned()
}

/// The standard output of a command that must succeed.
#[track_caller]
fn printed(command: &mut std::process::Command) -> String {
    let (code, text, errors) = output(command);
    assert_eq!(code, Some(0), "{errors}");
    text
}

#[test]
fn a_setting_that_is_not_used_as_given_warns_once() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let text = "cluster = \"old-settings\"\nname = \"a\"\nbind = \"127.0.0.1:0\"\n\
                [tuning]\nprobe_period = \"1s\"\nindirect_probes = 2\ntries = 2\n";
    let file = write(dir.path(), "tidings.toml", text);
    let mut member = node("a", &["--config", &file]);
    let mut member = member.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("built");
    std::io::Write::write_all(member.stdin.as_mut().expect("it is piped"), b"leave\n").expect("it reads");
    for (code, _, errors) in [outcome(member), output(&mut tidings(&["config", "check", "--config", &file]))] {
        assert_eq!(code, Some(0), "{errors}");
        let count = |text| errors.matches(text).count();
        assert_eq!(count("probe_period has no effect"), 1, "{errors}");
        assert_eq!(count("indirect_probes must be 3 to 7, not 2; using 3"), 1, "{errors}");
        assert_eq!(count("tries"), 0, "{errors}");
    }
    let shown = printed(&mut tidings(&["config", "show", "--config", &file]));
    assert!(shown.contains("# indirect_probes = 3\n") && shown.contains("# probe_attempts = 2\n"), "{shown}");
}

#[test]
fn old_routes_have_the_rights_and_parameters_of_their_successors() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let tokens = write(dir.path(), "tokens", &format!("{READ} read\n{WRITE} write\n"));
    let (_agent, http) = Process::agent("a", &["--http-tokens", &tokens]);
    let web = json!({ "service": "web", "id": "x", "address": { "host": "127.0.0.1", "port": 80 } });
    for route in ["/v2/offers", "/v2/registrations"] {
        for (method, below, body, expected) in [
            ("POST", "", &web, [401, 403, 200]),
            ("GET", "", &Value::Null, [401, 200, 200]),
            ("HEAD", "/x", &Value::Null, [401, 200, 200]),
            ("GET", "?colour=red", &Value::Null, [401, 400, 400]),
            ("PUT", "/x/weight", &json!({ "weight": 3 }), [401, 403, 200]),
            ("DELETE", "/x", &Value::Null, [401, 403, 200]),
            ("GET", "/x", &Value::Null, [401, 404, 404]),
        ] {
            let path = format!("{route}{below}");
            let status = |token| request(&http, method, &path, token, body).expect("it answers").0;
            assert_eq!(["", READ, WRITE].map(status), expected, "{method} {path}");
        }
    }
    if cfg!(feature = "eureka") {
        let status = |token| request(&http, "GET", "/eureka/apps", token, &Value::Null).expect("it answers").0;
        assert_eq!(["", READ].map(status), [401, 200]);
    }
}

#[test]
fn help_completions_and_manual_pages_have_no_old_name() {
    for line in ["--help", "config show --help", "registrations --help", "completions bash", "completions fish", "man"]
    {
        let text = printed(&mut tidings(&line.split(' ').collect::<Vec<_>>()));
        assert!(!text.contains("offers") && !text.contains("-limits") && !text.contains("-l limits"), "{line}");
    }
    assert!(printed(&mut tidings(&["config", "show", "--limits"])).starts_with("# Limits\n"));
}

#[test]
fn old_names_are_for_programs_and_not_in_tables() {
    let (_agent, http) = Process::agent("a", &[]);
    let run = |line: &str| printed(&mut tidings_at(&http, &line.split(' ').collect::<Vec<_>>()));
    let table = run("stats --all");
    assert!(table.contains("suspicions") && !table.contains("accusations"), "{table}");
    for line in ["stats --all -o json", "stats --all -o jsonl", "stats --all accusations"] {
        assert!(run(line).contains("accusations"), "{line}");
    }

    let registered: Value = serde_json::from_str(&run("register name=web,addr=h:80,id=x -o json")).expect("JSON");
    assert_eq!(registered["offer"]["record"]["id"], "x");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = dir.path().join("debug.json");
    printed(tidings_at(&http, &["debug", "--file"]).arg(&file));
    let debug: Value = serde_json::from_slice(&fs::read(file).expect("it was written")).expect("JSON");
    assert_eq!((&debug["offers"]["offers"][0]["record"]["id"], &debug["stories"]), (&json!("x"), &json!([])));
}

/// Agents of a release that writes neither the old keys nor the newer ones must come to the same fingerprint.
#[test]
fn the_fingerprint_of_a_view_leaves_old_keys_out() {
    let (_agent, http) = Process::agent("a", &["--service", "name=web,addr=h:80,id=x"]);
    printed(&mut tidings_at(&http, &["maint", "on", "x"]));
    let (_, view) = request(&http, "GET", "/v2/view", "", &Value::Null).expect("it answers");
    let view: Value = serde_json::from_str(&view).expect("JSON");
    assert_eq!(view["instances"][0]["out"], "maintenance");
    let hashed = [&view["members"][0], &view["instances"][0]].map(|row| {
        let mut fields = row.as_object().expect("an object").clone();
        fields.retain(|key, _| !["gets_calls", "is_self", "out", "tags"].contains(&key.as_str()));
        format!("{}\0", Value::Object(fields))
    });
    assert_eq!(view["fingerprint"], format!("{:016x}", xxhash_rust::xxh3::xxh3_64(hashed.concat().as_bytes())));
}
