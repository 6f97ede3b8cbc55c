//! Simulates programs with health checks. A model says which saved instances may get calls after an agent starts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tidings_core::records::{Instance, Key};
use tidings_core::time::Time;
use tidings_registrations::checks::{Check, CheckKind, CheckOutcome, Level};
use tidings_registrations::last_run::{QUICK_RESTART_MAX, RUN_NOTED_EVERY, RunEnd};
use tidings_registrations::saved::SavedInstance;
use tidings_registrations::{AgentWrites, ExistingInstance, Origin, ServiceDefinition, WriteRights};

/// The service and the id of the program beside each agent.
const PROGRAM: &str = "program";

/// How long that program needs after a boot.
const PROGRAM_STARTS_IN: Duration = Duration::from_secs(4);

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// What has really happened on an agent's machine. The agent knows only what its disk says.
#[derive(Clone, Default, Debug)]
pub(super) struct MachineHistory {
    boots: u32,
    program_is_up_at: Time,
    last_run: Option<PastRun>,
    /// The instances that may get no calls until a check passes or their client is back.
    unproven: BTreeSet<Key>,
}

#[derive(Clone, Copy, Debug)]
struct PastRun {
    end: RunEnd,
    until: Time,
    boots: u32,
}

impl MachineHistory {
    pub(super) fn boot_id(&self) -> String {
        self.boots.to_string()
    }

    pub(super) fn boot(&mut self, now: Time) {
        self.boots += 1;
        self.program_is_up_at = now + PROGRAM_STARTS_IN;
    }

    pub(super) const fn note_run(&mut self, end: RunEnd, now: Time) {
        self.last_run = Some(PastRun { end, until: now, boots: self.boots });
    }

    /// Compares the checks of an agent that has just started with the `saved` ones.
    pub(super) fn check_start(&mut self, saved: &[SavedInstance], agent: &AgentWrites, now: Time) {
        for row in saved {
            for saved in row.checks.iter().filter(|saved| saved.level != Level::Critical) {
                match self.must_keep_level(&saved.check.kind, now) {
                    Some(true) => {
                        let is_kept = agent.check(&saved.check.id).is_none_or(|check| check.level == saved.level);
                        assert!(is_kept, "{} has a gap after {:?}", row.id, self.last_run);
                    }
                    Some(false) => drop(self.unproven.insert(row.id.clone())),
                    None => {}
                }
            }
            assert!(row.id.as_str() != PROGRAM || agent.registered(&row.id).is_some(), "the program is not restored");
        }
    }

    pub(super) fn note_sign_of_life(&mut self, id: &Key) {
        self.unproven.remove(id);
    }

    pub(super) fn check_publication(&self, instance: &Instance) {
        let is_unproven = instance.status.is_serving() && self.unproven.contains(&instance.id);
        assert!(!is_unproven, "{} gets calls by its saved health alone", instance.id);
    }

    /// `None` close to a limit, because an agent knows the time of its crash only roughly.
    fn must_keep_level(&self, kind: &CheckKind, now: Time) -> Option<bool> {
        let last = self.last_run?;
        let away = now.since(last.until);
        let limit = match (kind, last.end) {
            (CheckKind::Told, _) => return Some(true),
            _ if last.boots != self.boots => return Some(false),
            (CheckKind::Ttl { ttl }, RunEnd::Restart { within_ms }) => Duration::from_millis(within_ms).max(*ttl),
            (CheckKind::Ttl { ttl }, _) => *ttl,
            (_, RunEnd::Restart { within_ms }) => Duration::from_millis(within_ms),
            (_, RunEnd::Unannounced) => QUICK_RESTART_MAX,
            (_, RunEnd::Stop) => return Some(false),
        };
        (away.abs_diff(limit) > RUN_NOTED_EVERY).then_some(away < limit)
    }
}

/// Registers the program, unless the agent has restored it. A wrong level would outlast two runs of its check.
pub(super) fn register_program(agent: &mut AgentWrites) {
    let instance = Instance::on_port(PROGRAM, 80).expect("the name is valid").with_id(PROGRAM);
    let mut check = Check::tcp("127.0.0.1:80");
    check.failures_before_critical = 3;
    let definition = ServiceDefinition::new(instance, Origin::Client).with_check(check);
    let _is_refused_if_restored = agent.register(definition, ExistingInstance::Refuse, &WriteRights::OPEN);
}

/// Runs the checks of one agent. Only that of the program ever fails.
#[derive(Default, Debug)]
pub(super) struct SimulatedChecks {
    next_runs: BTreeMap<Arc<str>, Time>,
}

impl SimulatedChecks {
    pub(super) fn next_run(&self) -> Option<Time> {
        self.next_runs.values().copied().min()
    }

    pub(super) fn run_due(&mut self, agent: &mut AgentWrites, machine: &mut MachineHistory, now: Time) {
        for (id, defined) in agent.take_redefined_checks() {
            self.next_runs.remove(&id);
            if defined.is_some_and(|defined| defined.check.kind.runs_at_interval()) {
                self.next_runs.insert(id, now + CHECK_EVERY);
            }
        }
        for (id, at) in self.next_runs.iter_mut().filter(|(_, at)| **at <= now) {
            *at = now + CHECK_EVERY;
            let instance = agent.owner_of_check(id).flatten().expect("only instances have such checks");
            if instance.as_str() == PROGRAM && now < machine.program_is_up_at {
                agent.apply_result(id, None, CheckOutcome::critical("refused"));
            } else {
                machine.note_sign_of_life(instance);
                agent.apply_result(id, None, CheckOutcome::passing("connected"));
            }
        }
    }
}
