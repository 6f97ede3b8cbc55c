//! Findings about what a restart of the agent loses.

use tidings_agent_runtime::v2::{ConfigJson, StatsJson};

use super::{DoctorReport, Grade};

/// Whether the agent says that it has a data directory.
pub(super) fn has_data_dir(config: &ConfigJson) -> bool {
    config.settings.iter().any(|setting| setting.key == "data_dir" && setting.value.is_some())
}

/// Reports data that a restart of the agent would lose, or that was lost at its last start.
pub(super) fn about_restart(report: &mut DoctorReport, stats: &StatsJson) {
    let causes = [
        (
            "agent_reload_failed",
            "the last reload has failed: earlier settings are in use, and a restart may fail",
            "tidings config check and the agent's log say why; correct that, and reload",
        ),
        (
            "state_hanging",
            "the disk hangs: a write to the data directory does not end, and a restart loses the latest changes",
            "look at the disk or the mount of the data directory",
        ),
        (
            "state_unwritten",
            "the data directory cannot be written: a restart loses the latest changes",
            "free space, or let the agent's user write there; its log names the file",
        ),
        (
            "agent_unsaved",
            "registered services cannot be saved: the disk is full or fails, and a restart loses the latest changes",
            "free space in the data directory; the agent's log has the error",
        ),
        (
            "agent_lost_at_restart",
            "services that were registered over HTTP are lost at a restart",
            "start the agent without --no-data-dir",
        ),
        (
            "agent_lacks_directory",
            "the agent could not make its data directory, and refuses registrations without a lease",
            "its log says why; start it with --data-dir DIR, or with --no-data-dir to accept their loss",
        ),
        (
            "agent_entries_lost",
            "registered services were lost at the start: their file was damaged",
            "register them again; its log names the damaged original",
        ),
        (
            "state_entries_lost",
            "a state file was damaged at the start",
            "its log names the damaged original; look at the disk",
        ),
    ];
    let is_so = |name: &str| stats.stats.get(name).is_some_and(|count| *count > 0);
    let found: Vec<_> = causes.into_iter().filter(|(name, ..)| is_so(name)).collect();
    if found.is_empty() {
        let kept = match report.has_data_dir {
            true => "this agent saves what is registered at it, and all shared instances without a lease",
            false => "no data directory: a restart keeps only the configured instances, without an operator's changes",
        };
        report.ok("restart", kept);
    }
    for (_, found, next) in found {
        report.say(Grade::Warn, "restart", found, next);
    }
}
