//! Named histories whose faults and requests are written out, so that they do not depend on what a seed draws.

use std::time::Duration;

use rand::SeedableRng as _;
use rand::rngs::Xoshiro256PlusPlus;
use tidings_core::time::Time;
use tidings_registrations::checks::{Check, Level};

use super::HistoryRun;
use super::client::{ClientKind, SimulatedClient};
use super::fleet::AgentFleet;
use super::plan::{AgentFault, HistoryPlan};
use super::process::AgentRequest;
use crate::world::HostIndex;

/// An agent crashes before it has saved a removal. A member with the library must not be the only one that knows of it.
///
/// The agents are the hosts 0 and 1, and the member with the library is host 2.
fn unanswered_removal() -> HistoryCase {
    HistoryCase {
        agents: 2,
        clients: vec![ClientKind::Lasting; 2],
        steps: vec![
            (3_000, CaseStep::Register { client: 0, agent: 0 }),
            (5_000, CaseStep::Fault(AgentFault::CutOff(vec![0]))),
            // This write keeps the disk busy, so the crash is certain to lose the removal.
            (5_100, CaseStep::Register { client: 1, agent: 1 }),
            (5_100, CaseStep::Remove { client: 0, agent: 1 }),
            (5_100, CaseStep::Fault(AgentFault::Crash(1))),
            // The new start replaces the records of the old one before the other agent can get them.
            (5_400, CaseStep::Fault(AgentFault::Start(1))),
            (9_000, CaseStep::Fault(AgentFault::Heal)),
        ],
    }
}

/// Agents with disks and right clocks, on links without loss.
struct HistoryCase {
    agents: usize,
    clients: Vec<ClientKind>,
    /// Each with its time in milliseconds. The clients make no other requests.
    steps: Vec<(u64, CaseStep)>,
}

enum CaseStep {
    Fault(AgentFault),
    Register {
        client: usize,
        agent: HostIndex,
    },
    /// The entry has a check that passes everywhere, and must get calls from now on.
    RegisterChecked {
        client: usize,
        agent: HostIndex,
    },
    Remove {
        client: usize,
        agent: HostIndex,
    },
    RemovePrefix {
        client: usize,
        agent: HostIndex,
    },
}

impl HistoryCase {
    /// Returns the first violation. `seed` decides only the delays of links and disks, and the choices of members.
    fn violation(&self, seed: u64) -> Option<String> {
        let plan = HistoryPlan::without_faults(self.agents);
        let clients = self.clients.iter().enumerate().map(|(number, kind)| passive_client(number, *kind)).collect();
        let mut run = HistoryRun::new(AgentFleet::new(seed, &plan), clients, Xoshiro256PlusPlus::seed_from_u64(seed));
        let followed = self.steps.iter().try_for_each(|(at_ms, step)| {
            run.run_until(Duration::from_millis(*at_ms).into())?;
            step.apply(&mut run)
        });
        followed.and_then(|()| run.settle_and_check()).err()
    }
}

impl CaseStep {
    fn apply(&self, run: &mut HistoryRun) -> Result<(), String> {
        let (agent, client, request) = match *self {
            Self::Fault(ref fault) => return run.inject(fault),
            Self::Register { client, agent } => (agent, client, run.clients[client].ask_to_register()),
            Self::RegisterChecked { client, agent } => {
                let mut request = run.clients[client].ask_to_register();
                run.clients[client].note_request(run.fleet.condition(agent));
                if let AgentRequest::Register(_, checks) = &mut request {
                    checks.push(Check::tcp("10.1.0.1:1").with_initial(Level::Passing));
                }
                (agent, client, request)
            }
            Self::Remove { client, agent } => (agent, client, run.clients[client].ask_to_remove()),
            Self::RemovePrefix { client, agent } => (agent, client, run.clients[client].ask_to_remove_prefix()),
        };
        run.fleet.request(agent, client, request, &run.clients[client].rights);
        run.hear_answers()
    }
}

/// A client whose first request of its own would come long after the end of the history.
fn passive_client(number: usize, kind: ClientKind) -> SimulatedClient {
    let mut client = SimulatedClient::new(number, kind, Time::ZERO);
    client.next_at = Duration::from_secs(3_600).into();
    client
}

#[test]
fn a_removal_that_a_crash_loses_reaches_no_member() {
    for seed in 1..=5 {
        assert_eq!(unanswered_removal().violation(seed), None);
    }
}

#[test]
fn all_views_agree_after_an_unanswered_removal_without_a_partition() {
    let mut case = unanswered_removal();
    case.steps.retain(|(_, step)| !matches!(step, CaseStep::Fault(AgentFault::CutOff(_))));
    for seed in 1..=5 {
        assert_eq!(case.violation(seed), None);
    }
}

#[test]
fn a_stand_in_keeps_the_calls_until_the_rebooted_holder_has_checked_the_entry() {
    let steps = vec![
        (3_000, CaseStep::RegisterChecked { client: 0, agent: 0 }),
        (5_000, CaseStep::Fault(AgentFault::Crash(0))),
        (12_000, CaseStep::Fault(AgentFault::Start(0))),
    ];
    let case = HistoryCase { agents: 3, clients: vec![ClientKind::Lasting], steps };
    for seed in 1..=10 {
        assert_eq!(case.violation(seed), None);
    }
}

#[test]
fn a_removal_by_prefix_at_a_stand_in_shows_at_once() {
    let steps = vec![
        (3_000, CaseStep::Register { client: 0, agent: 0 }),
        (5_000, CaseStep::Fault(AgentFault::Leave(0))),
        (12_000, CaseStep::RemovePrefix { client: 0, agent: 1 }),
        (16_000, CaseStep::Fault(AgentFault::Start(0))),
    ];
    let case = HistoryCase { agents: 2, clients: vec![ClientKind::Lasting], steps };
    for seed in 1..=5 {
        assert_eq!(case.violation(seed), None);
    }
}
