//! The file of registered services once it is large: appended changes, compaction, crashes and damage.
#![cfg(unix)]

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::blocking::eventually;
use crate::support::process::Process;
use crate::support::request::request;
use proptest::prelude::*;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidings::internal::data_dir::DataDirError;
use tidings::internal::{Journal, JournalEntry, StateFile};

const FILE: StateFile = StateFile { name: "notes.jsonl", bytes_max: 1 << 20 };

/// More than a file that is written whole has.
const LARGE_BYTES: usize = 17 * 1024;

#[derive(Serialize, Deserialize)]
struct Note {
    id: String,
    text: String,
}

impl JournalEntry for Note {
    fn key(&self) -> &str {
        &self.id
    }
}

struct Notes {
    dir: tempfile::TempDir,
    journal: Journal,
}

impl Notes {
    /// A file in the format with appended changes. Its one entry has the id `z`.
    fn large() -> Self {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut notes = Self { journal: Journal::new(FILE, dir.path()), dir };
        notes.commit(&[("z", &"x".repeat(LARGE_BYTES))]).expect("it is written");
        notes
    }

    /// An empty text removes an entry.
    fn commit(&mut self, changes: &[(&str, &str)]) -> Result<(), DataDirError> {
        for &(id, text) in changes {
            let note = (!text.is_empty()).then(|| Note { id: id.to_owned(), text: text.to_owned() });
            self.journal.set(id, note.as_ref());
        }
        self.journal.commit()
    }

    /// Starts again. Returns the first letter of each text, and the number of lost entries.
    fn restart(&mut self) -> (String, u64) {
        self.journal = Journal::new(FILE, self.dir.path());
        let found = self.journal.recover::<Note>(1).expect("it is read");
        (found.entries.iter().map(|note| &note.text[..1]).collect(), found.lost)
    }

    fn path(&self) -> PathBuf {
        self.dir.path().join(FILE.name)
    }

    fn bytes(&self) -> Vec<u8> {
        fs::read(self.path()).expect("it is there")
    }
}

#[test]
fn a_change_is_appended_and_the_file_stays_within_twice_its_entries() {
    let mut notes = Notes::large();
    let before = notes.bytes();
    notes.commit(&[("a", "1")]).expect("it is written");
    assert!(notes.bytes().starts_with(&before) && notes.bytes().len() < before.len() + 200);
    for n in 0..50 {
        notes.commit(&[("a", &n.to_string().repeat(500))]).expect("it is written");
        assert!(notes.bytes().len() < 2 * (before.len() + 1_100));
    }
    assert_eq!(notes.restart(), ("4x".to_owned(), 0));
}

#[test]
fn a_commit_that_is_cut_anywhere_is_no_damage_and_has_no_effect() {
    let mut notes = Notes::large();
    notes.commit(&[("a", "1")]).expect("it is written");
    let before = notes.bytes().len();
    notes.commit(&[("a", ""), ("b", "2")]).expect("it is written");
    let whole = notes.bytes();
    assert_eq!(notes.restart(), ("2x".to_owned(), 0));
    for end in before..whole.len() {
        fs::write(notes.path(), &whole[..end]).expect("it is written");
        assert_eq!(notes.restart(), ("1x".to_owned(), 0), "cut at {end}");
    }
    notes.commit(&[("c", "3")]).expect("it is written");
    assert_eq!(notes.restart(), ("13x".to_owned(), 0), "nothing is appended to a torn line");
}

#[test]
fn the_next_commit_writes_what_a_failed_one_did_not() {
    let mut notes = Notes::large();
    // Even root cannot write a file where a directory is.
    fs::remove_file(notes.path()).expect("it is there");
    fs::create_dir(notes.path()).expect("it is made");
    assert!(matches!(notes.commit(&[("a", "1")]), Err(DataDirError::Io { .. })));
    fs::remove_dir(notes.path()).expect("it is empty");
    notes.commit(&[]).expect("it is written");
    assert_eq!(notes.restart(), ("1x".to_owned(), 0));
}

#[test]
fn a_reader_of_the_first_format_refuses_the_file() {
    let mut notes = Notes::large();
    notes.commit(&[("a", "1")]).expect("it is written");
    let refused = FILE.recover::<Note>(notes.dir.path(), 1);
    assert!(matches!(refused, Err(DataDirError::NewerFormat { found: 2, .. })));
}

#[test]
fn the_last_commit_spares_a_file_that_another_process_has_changed() {
    for (is_changed, wanted) in [(false, "1x"), (true, "2")] {
        let mut notes = Notes::large();
        notes.journal.set("a", Some(&Note { id: "a".to_owned(), text: "1".to_owned() }));
        if is_changed {
            FILE.write(notes.dir.path(), &[Note { id: "b".to_owned(), text: "2".to_owned() }]).expect("it is written");
        }
        notes.journal.commit_unless_replaced().expect("it is written or left");
        assert_eq!(notes.restart(), (wanted.to_owned(), 0));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 32,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_changed_byte_among_appended_lines_is_reported_and_keeps_the_other_entries(at: prop::sample::Index, to: u8) {
        let mut notes = Notes::large();
        let before = notes.bytes().len();
        notes.commit(&[("a", "1"), ("b", "2"), ("c", "3")]).expect("it is written");
        let mut bytes = notes.bytes();
        // Without the last line end, the commit looks torn.
        let at = before + at.index(bytes.len() - before - 1);
        bytes[at] = to;
        fs::write(notes.path(), bytes).expect("it is written");
        let (found, lost) = notes.restart();
        prop_assert!(found == "123x" || (lost > 0 && found.len() >= 2), "{found} {lost}");
        prop_assert_eq!(notes.restart(), (found, 0));
    }
}

fn ask(http: &str, method: &str, path: &str, body: &Value) -> Value {
    let (status, answer) = request(http, method, path, "", body).expect("a response");
    assert!(status < 300, "{path}: {answer}");
    serde_json::from_str(&answer).unwrap_or(Value::Null)
}

fn start(dir: &Path) -> (Process, String) {
    Process::agent("a", &["--data-dir", dir.to_str().expect("text"), "--service", "name=own,addr=:80,id=own"])
}

/// What a restart must keep.
fn registered(http: &str) -> Vec<Value> {
    let all = ask(http, "GET", "/v2/registrations", &Value::Null);
    let checks = ask(http, "GET", "/v1/agent/checks", &Value::Null);
    let instances = all["registrations"].as_array().expect("a list").iter();
    let instances = instances.map(|one| json!([one["record"]["id"], one["record"]["weight"], one["maintenance"]]));
    let checks = checks.as_object().expect("an object").iter().map(|(id, check)| json!([id, check["Status"]]));
    instances.chain(checks).chain([all["maintenance"].clone()]).collect()
}

#[test]
fn each_kind_of_change_is_appended_and_outlives_a_kill() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = || fs::read_to_string(dir.path().join("services.jsonl")).expect("it is there");
    let (agent, http) = start(dir.path());
    let put = |path: &str, body: Value| drop(ask(&http, "PUT", path, &body));
    let meta = json!({ "text": "x".repeat(LARGE_BYTES) });
    put("/v1/agent/service/register", json!({ "Name": "large", "Port": 80, "Meta": meta }));
    let before = file();
    for name in ["gone", "weighed", "maintained", "checked", "unchecked", "reported"] {
        put("/v1/agent/service/register", json!({ "Name": name, "Port": 80, "Check": { "TTL": "1h" } }));
    }
    put("/v1/agent/service/deregister/gone", Value::Null);
    put("/v2/registrations/weighed/weight", json!({ "weight": 7 }));
    put("/v2/registrations/own/weight", json!({ "weight": 8 }));
    put("/v1/agent/service/maintenance/maintained?enable=true", Value::Null);
    put("/v1/agent/check/register", json!({ "Name": "more", "ServiceID": "checked", "TTL": "1h" }));
    put("/v1/agent/check/register", json!({ "Name": "of-member", "TTL": "1h" }));
    put("/v1/agent/check/deregister/service:unchecked", Value::Null);
    put("/v1/agent/maintenance?enable=true", Value::Null);
    put("/v1/agent/check/warn/service:reported", Value::Null);
    eventually("the level is saved", || file().contains(r#""level":"warning""#));
    assert!(file().starts_with(&before), "the file was replaced");
    let wanted = registered(&http);
    drop(agent);

    let (agent, http) = start(dir.path());
    assert_eq!(registered(&http), wanted);
    agent.signal("TERM");
    assert_eq!(agent.end().code(), Some(0));
    assert!(file().contains(r#"{"format":2,"#), "the stop has rewritten the file");
}

#[test]
fn concurrent_registrations_of_one_id_leave_one_instance() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (_agent, http) = start(dir.path());
    let register = |n: usize| ask(&http, "PUT", "/v1/agent/service/register", &json!({ "Name": format!("s{n}") }));
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| (0..10).for_each(|n| drop(register(n))));
        }
    });
    assert_eq!(ask(&http, "GET", "/v1/agent/services", &Value::Null).as_object().expect("an object").len(), 11);
}
