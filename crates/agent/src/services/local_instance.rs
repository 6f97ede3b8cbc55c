//! What this agent tells about its own instances and checks. Other members do not see all of it.

use std::sync::Arc;
use std::time::Duration;

use super::{ExternalNode, LocalCheck, Maintenance, Origin};
use crate::checks::Level;
use tidings_core::records::{Instance, InstanceStatus, Key};
use tidings_core::wire::{Story, StoryStep};
use tidings_registrations::AgentWrites;

/// A service instance registered at this agent, with its checks and maintenance.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct LocalInstance {
    /// The instance as other members see it, with the status that follows from its checks and maintenance.
    pub instance: Arc<Instance>,
    /// The status that its registration states, before checks and maintenance are applied.
    pub own_status: InstanceStatus,
    /// Whether the program or an API client registered the instance.
    pub origin: Origin,
    /// Whether the instance is saved in the data directory, so that it survives a restart.
    pub is_saved: bool,
    /// The external node on which the instance runs; `None` if it runs on this member's host.
    pub external: Option<ExternalNode>,
    /// The weight of the instance, except while its status is warning and `warning_weight` is set.
    pub weight: u32,
    /// The weight of the instance while its status is warning; `None` if a warning does not change the weight.
    pub warning_weight: Option<u32>,
    /// The maintenance of this instance alone, not that of the whole member.
    pub maintenance: Option<Maintenance>,
    /// The checks of this instance, by id. Checks of the member are not among them.
    pub checks: Vec<Arc<LocalCheck>>,
}

impl LocalInstance {
    /// `None` if no instance with this id is registered at the agent.
    pub(super) fn read(writes: &AgentWrites, id: &Key) -> Option<Arc<Self>> {
        let (own, entry) = writes.registered(id)?;
        Some(Arc::new(Self {
            instance: writes.published(id)?,
            own_status: own.stated().status.clone(),
            origin: entry.origin,
            is_saved: entry.origin == Origin::Client && writes.has_disk(),
            external: entry.external.clone(),
            weight: own.weight(),
            warning_weight: entry.warning_weight,
            maintenance: own.changes.maintenance.clone().map(Into::into),
            checks: writes.checks_of(Some(id)),
        }))
    }
}

/// The checks that do not pass, each with its output and since when it has its level, and the earlier failures of all.
pub(super) fn failed_checks(checks: impl Iterator<Item = Arc<LocalCheck>>, now_ms: u64) -> Story {
    let one_line = |output: &str| output.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut steps = Vec::new();
    for local in checks {
        let name = if local.check.name.is_empty() { local.check.kind.as_str() } else { &local.check.name };
        for earlier in local.earlier_failures.iter() {
            let (began_ms, ended_ms) = earlier.during_ms;
            let lasted = Duration::from_millis(ended_ms.saturating_sub(began_ms));
            let what = format!("its check {name:?} was critical for {lasted:.0?}: {}", one_line(&earlier.output));
            steps.push(StoryStep { ago_ms: now_ms.saturating_sub(began_ms), what });
        }
        if local.level != Level::Passing {
            let output = one_line(&local.output);
            let output = if local.checked_ms.is_none() && output.is_empty() { "it has no result yet" } else { &output };
            let held = local.held_down_for.map(|span| format!("; it failed often, and must pass for {span:.0?} more"));
            let what = format!("its check {name:?} turned {}: {output}{}", local.level, held.unwrap_or_default());
            steps.push(StoryStep { ago_ms: now_ms.saturating_sub(local.since_ms), what });
        }
    }
    steps.sort_by_key(|step| std::cmp::Reverse(step.ago_ms));
    Story { steps, confirmed_by: Vec::new() }
}
