//! A change of the cluster keys locks no member out, unless it is forced, and names its author.
#![cfg(unix)]

use std::io::Write as _;

use crate::support::blocking::eventually;
use crate::support::process::{ANY_PORT, Process, node, output, tidings_at};
use tidings::registry::ClusterKey;

#[test]
fn keys_are_not_used_or_removed_while_a_member_has_not_confirmed() {
    let [old, new] = [1, 2].map(|byte| ClusterKey::new([byte; 32]));
    let mut file = tempfile::NamedTempFile::new().expect("a temporary file");
    writeln!(file, "{}\n{}", *old.secret_text(), *new.secret_text()).expect("it is written");
    let file = file.path().to_str().expect("text");
    let mut a =
        Process::start(node("a", &["--key-file", file, "--http", ANY_PORT]).stdin(std::process::Stdio::piped()));
    let ready = a.until("ready", |_| true);
    let [seed, http] = ["addr", "http"].map(|field| ready[field].as_str().expect("an address"));
    let (b, _) = Process::node("b", &["--key-file", file, "--join", seed]);
    a.until("member_up", |line| line["member"] == "b");
    let (old, new) = (old.id().to_string(), new.id().to_string());
    let keys = |words: &[&str]| output(tidings_at(http, &["keys"]).args(words));
    assert_eq!(keys(&["use", &new]).0, Some(0), "all have confirmed");

    b.signal("STOP");
    for verb in ["use", "remove"] {
        let (code, _, why) = keys(&[verb, &old]);
        assert!(code == Some(7) && why.contains("because b did not confirm"), "{verb}: {code:?} {why}");
    }
    let (code, _, why) = keys(&["remove", &new]);
    assert!(code == Some(7) && !why.contains("confirm"), "the key is still in use: {why}");
    let mut stdin = a.child.stdin.take().expect("it is piped");
    writeln!(stdin, "keys remove {old}").expect("it reads");
    assert!(a.until("error", |_| true).to_string().contains("because b did not confirm"));

    writeln!(stdin, "keys use {old} force").expect("it reads");
    assert_eq!(a.until("keys", |_| true)["keys"].as_array().map(Vec::len), Some(2));
    assert_eq!(keys(&["remove", &new, "--force"]).0, Some(0));
}

#[test]
fn the_log_names_the_token_behind_a_change_of_keys() {
    const TOKEN: &str = "the-secret-of-anna";
    let [old, new] = [1, 2].map(|byte| ClusterKey::new([byte; 32]));
    let [mut keys, mut tokens] = [(); 2].map(|()| tempfile::NamedTempFile::new().expect("a temporary file"));
    writeln!(keys, "{}\n{}", *old.secret_text(), *new.secret_text()).expect("it is written");
    write!(tokens, "\u{feff}{TOKEN} write name=anna\r\n").expect("it is written");
    let mut command = node("a", &["--http", ANY_PORT, "--log-level", "info"]);
    command.arg("--key-file").arg(keys.path()).arg("--http-tokens").arg(tokens.path());
    let log = tempfile::NamedTempFile::new().expect("a temporary file");
    let a = Process::start(command.stdin(std::process::Stdio::piped()).stderr(log.reopen().expect("it exists")));
    let http = a.ready("http");
    let run = |words: &[&str]| output(tidings_at(&http, words).env("TIDINGS_HTTP_TOKEN", TOKEN));
    assert_eq!(run(&["keys", "use", &new.id().to_string()]).0, Some(0));

    let noted = format!("POST /v2/keys/{}/use was requested by the token \"anna\" at a", new.id());
    assert!(run(&["history"]).1.contains(&noted));
    let logged = || std::fs::read_to_string(log.path()).expect("it is text");
    eventually("the log names the token", || logged().contains(&noted));
    assert!(!logged().contains(TOKEN), "{}", logged());
}
