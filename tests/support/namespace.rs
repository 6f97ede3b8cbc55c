//! Runs a test in a network namespace of its own. No other test can take a port that it frees there, and loopback has
//! the MTU of Ethernet, because the usual 65,536 bytes hide faults.

use std::process::Stdio;

use super::process::without_settings;

const IS_INSIDE: &str = "TEST_HAS_OWN_NETWORK";

/// Runs the test with this name in such a namespace, and returns `true` once it has passed there. Returns `false` if
/// the caller must go on: it is that run, or this user cannot make a namespace.
#[track_caller]
pub fn has_passed_in_own_network(test: &str) -> bool {
    let inside = || {
        let mut command = without_settings("unshare");
        command.args(["-rn", "sh", "-c", "ip link set lo up mtu 1500 && exec \"$0\" \"$@\""]).env(IS_INSIDE, "1");
        command
    };
    let can_isolate = || inside().arg("true").stderr(Stdio::null()).status().is_ok_and(|status| status.success());
    if std::env::var_os(IS_INSIDE).is_some() || !can_isolate() {
        return false;
    }
    let program = std::env::current_exe().expect("the test has a path");
    let output = inside().arg(program).args(["--exact", test]).output().expect("it has just started once");
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    assert!(stdout.contains("ok. 1 passed"), "{stdout}{stderr}");
    true
}
