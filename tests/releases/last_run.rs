//! The file `last-run.jsonl` opens, and decides which saved levels of checks hold.

use std::fs;

use tidings_registrations::last_run::LastRun;

use crate::agent::{Agent, MEMBERS};
use crate::command_line::CommandLine;
use crate::data::{checks, saved_again, state_file_entries};
use crate::release::{Facts, Release, files_below};

/// The member whose last run ended with a planned restart, while a lease was pending.
pub(crate) const RESTARTED: &str = "kappa";

const FILE: &str = "last-run.jsonl";

/// What each file says, and what holds with it: the frozen boot id makes each start one after a reboot. Then this
/// deletes the file of the first member, so that its next start shows the levels as they were saved.
pub(crate) fn last_runs(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let mut found = Facts::new();
    for name in files_below(&release.dir).iter().filter(|name| name.ends_with(FILE)) {
        for entry in state_file_entries(&release.dir.join(name)) {
            let run: LastRun = serde_json::from_value(entry).expect("it is a run");
            found.insert(format!("last run: {name} {}", serde_json::to_string(&run).expect("JSON")));
        }
    }
    found.extend(after_reboot(tidings, release));
    fs::remove_file(tidings.dir.join(MEMBERS[0]).join(FILE)).expect("it is in the copy");
    found
}

/// Uses a further copy, because a start overwrites the saved levels.
fn after_reboot(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let copy = release.copy();
    let tidings = CommandLine { program: tidings.program.clone(), dir: copy.path() };
    let mut found = Facts::new();
    for name in [MEMBERS[0], RESTARTED] {
        // The members run in the cluster of the test.
        fs::remove_file(copy.path().join(name).join("cluster")).expect("it is in the copy");
        let agent = Agent::start(&tidings, release, name, &format!("--data-dir {name}"));
        found.extend(checks(name, &agent));
        if name == RESTARTED {
            found.extend(saved_again(name, &agent, copy.path()));
        }
    }
    found.iter().map(|fact| format!("after a reboot: {fact}")).collect()
}
