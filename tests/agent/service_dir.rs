//! Services that deployment tools add as files.
#![cfg(unix)]

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use crate::support::process::{Process, node, output, tidings_at};
use serde_json::json;

fn service(name: &str) -> String {
    format!("[[service]]\nname = \"{name}\"\nid = \"{name}\"\naddr = \":80\"\n")
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).expect("it is ours");
}

#[test]
fn a_reload_follows_the_files_unless_one_is_bad() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    set_mode(dir.path(), 0o755);
    let write = |name: &str, text: &str| {
        fs::write(dir.path().join(name), text).expect("it is written");
        set_mode(&dir.path().join(name), 0o644);
    };
    write("old.toml", &service("old"));
    write(".new.toml", "half of a file");
    let (agent, http) = Process::agent("a", &["--service-dir", dir.path().to_str().expect("text")]);

    fs::remove_file(dir.path().join("old.toml")).expect("it is there");
    write("new.toml", &format!("\u{feff}{}", service("new").replace('\n', "\r\n")));
    for (text, why) in
        [("[[service]", ":1: "), ("name = \"x\"", "outside a table"), (&service("new"), "new.toml has the id")]
    {
        write("wrong.toml", text);
        agent.signal("HUP");
        let refusal = agent.find(|line| line.to_string().contains("wrong.toml")).to_string();
        assert!(refusal.contains(why), "{refusal}");
        let (_, listed, _) = output(&mut tidings_at(&http, &["services"]));
        assert!(listed.contains("old") && !listed.contains("new"), "{listed}");
    }

    write("wrong.toml", "");
    agent.signal("HUP");
    let reloaded = agent.until("reloaded", |_| true);
    assert_eq!([&reloaded["registered"], &reloaded["withdrawn"]], [&json!(["new"]), &json!(["old"])]);
}

#[test]
fn a_directory_that_is_missing_or_open_to_all_is_refused() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    set_mode(dir.path(), 0o777);
    for (path, why) in [(dir.path(), "chmod go-w"), (&dir.path().join("missing"), "must be a directory")] {
        let (code, _, error) = output(node("a", &["--service-dir"]).arg(path));
        assert!(code == Some(2) && error.contains(why), "{error}");
    }
}

#[test]
fn a_directory_beyond_a_limit_is_refused_at_once() {
    let refusal = |fill: &dyn Fn(&Path)| {
        let dir = tempfile::tempdir().expect("a temporary directory");
        set_mode(dir.path(), 0o755);
        for name in ["a.toml", "b.toml"] {
            fill(&dir.path().join(name));
            set_mode(&dir.path().join(name), 0o644);
        }
        let (code, _, error) = output(node("a", &["--service-dir"]).arg(dir.path()));
        assert_eq!(code, Some(2), "{error}");
        error
    };
    let pipe = |path: &Path| assert!(std::process::Command::new("mkfifo").arg(path).status().unwrap().success());
    assert!(refusal(&pipe).contains("is not a regular file"));
    assert!(refusal(&|path| fs::write(path, "\n".repeat(9 << 20)).unwrap()).contains("the limit is 16777216"));
    let long_list = format!("[[service]]\ntags = [{}]", "1,".repeat(1_000_000));
    assert!(refusal(&|path| fs::write(path, &long_list).unwrap()).contains("values, the limit is 1000000"));
}
