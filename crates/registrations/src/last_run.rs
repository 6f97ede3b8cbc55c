//! Decides which saved levels of checks still hold at a start, by how and when the agent's last run has ended.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::checks::CheckKind;

/// A running agent notes the time this often, so that the next start knows when it has crashed.
pub const RUN_NOTED_EVERY: Duration = Duration::from_secs(1);

/// An agent that is back this soon after a crash has missed about one run of a check with the default interval.
pub const QUICK_RESTART_MAX: Duration = Duration::from_secs(10);

/// What the data directory says of the agent's last run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LastRun {
    /// Differs after each boot of the machine; `None` if the system does not tell.
    pub boot_id: Option<String>,
    /// How the run has ended.
    pub end: RunEnd,
}

/// How a run of an agent has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunEnd {
    /// It still runs, or has crashed.
    Unannounced,
    /// It has left the cluster.
    Stop,
    /// The other members keep its instances.
    Restart {
        /// For how long.
        within_ms: u64,
    },
}

/// What lies between the last run and this start.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Absence {
    /// A planned restart that has ended in time. Earlier releases note nothing, and their data counts as this too.
    #[default]
    PlannedRestart,
    /// The agent has crashed this long ago.
    Crash(Duration),
    /// The agent was stopped this long ago.
    Stop(Duration),
    /// The machine has booted again, or the data comes from another one.
    Reboot,
}

impl LastRun {
    /// `age` is the time since the run was last noted, and `boot_id` the present one.
    pub fn absence(&self, age: Duration, boot_id: Option<&str>) -> Absence {
        if self.boot_id.as_deref().zip(boot_id).is_some_and(|(then, now)| then != now) {
            return Absence::Reboot;
        }
        match self.end {
            RunEnd::Restart { within_ms } if age <= Duration::from_millis(within_ms) => Absence::PlannedRestart,
            RunEnd::Restart { .. } | RunEnd::Stop => Absence::Stop(age),
            RunEnd::Unannounced => Absence::Crash(age.saturating_sub(RUN_NOTED_EVERY)),
        }
    }
}

impl Absence {
    /// Whether a check of this kind starts with its saved level. If not, it starts as critical.
    pub(crate) fn keeps_level_of(self, kind: &CheckKind) -> bool {
        match (self, kind) {
            // Nothing would ever report these levels again.
            (Self::PlannedRestart, _) | (_, CheckKind::Told | CheckKind::Unsupported { .. }) => true,
            (Self::Crash(away) | Self::Stop(away), CheckKind::Ttl { ttl }) => away <= *ttl,
            (Self::Crash(away), _) => away <= QUICK_RESTART_MAX,
            (Self::Stop(_) | Self::Reboot, _) => false,
        }
    }
}
