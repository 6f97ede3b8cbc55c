//! Old names of settings still work, and warn if a setting is not used as it was given.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;

use crate::support::process::{node, outcome, output, tidings};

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
