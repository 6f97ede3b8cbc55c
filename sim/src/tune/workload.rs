//! The traffic that the user's instances cause. It does not depend on the settings that are tried, so it is measured
//! once, and the search simulates members without instances.

use std::time::Duration;

use super::small_cluster::without_join;
use super::world::is_steady;
use crate::run::trial::{self, MemberTraffic};
use crate::scenario::units::Span;
use crate::scenario::{Scenario, Workload};

/// A steady timeline is simulated until there were this many actions, within these times.
const ACTIONS: f64 = 300.0;
const LASTS_MIN_S: f64 = 5.0;
const LASTS_MAX_S: f64 = 120.0;

/// Rarer actions are made this frequent, and their traffic is scaled back.
const ACTIONS_PER_S_MIN: f64 = 0.5;

/// The user's cluster, as the search simulates it.
pub(super) struct SearchedCluster {
    pub(super) scenario: Scenario,
    /// What the instances cause.
    pub(super) of_instances: MemberTraffic,
    /// The part of that which `scenario` lacks.
    pub(super) left_out: MemberTraffic,
}

impl SearchedCluster {
    pub(super) fn measure(scenario: &Scenario, seed: u64) -> Result<Self, String> {
        let Workload { changes_per_s, registrations_per_s, withdrawals_per_s, .. } = scenario.workload;
        let actions_per_s = changes_per_s + registrations_per_s + withdrawals_per_s;
        let idle = Scenario { workload: Workload { instances: 0, ..Workload::default() }, ..scenario.clone() };
        let lasts = match is_steady(&idle) {
            true => Span(Duration::from_secs_f64((ACTIONS / actions_per_s).clamp(LASTS_MIN_S, LASTS_MAX_S))),
            false => scenario.lasts,
        };
        let traffic = |scenario: &Scenario| {
            let scenario = without_join(Scenario { lasts, ..scenario.clone() });
            trial::life(&scenario, seed, lasts.0).map(|life| life.traffic)
        };
        let mut of_instances = MemberTraffic::default();
        if scenario.workload != idle.workload && (actions_per_s > 0.0 || !is_steady(&idle)) {
            let factor = if is_steady(&idle) { (ACTIONS_PER_S_MIN / actions_per_s).max(1.0) } else { 1.0 };
            let mut busy = scenario.clone();
            busy.workload.changes_per_s *= factor;
            busy.workload.registrations_per_s *= factor;
            busy.workload.withdrawals_per_s *= factor;
            let (busy, idle) = rayon::join(|| traffic(&busy), || traffic(&idle));
            of_instances = of_instances.plus(1.0 / factor, busy?.above(idle?));
        }
        // Where packets wait in a queue, the traffic delays the probes.
        let has_queues = scenario.network().base.bandwidth.is_some()
            || scenario.topology.network.machine().is_some()
            || !scenario.topology.pairs.is_empty();
        Ok(match has_queues && actions_per_s > 0.0 {
            true => Self { scenario: scenario.clone(), of_instances, left_out: MemberTraffic::default() },
            false => Self { scenario: idle, of_instances, left_out: of_instances },
        })
    }
}
