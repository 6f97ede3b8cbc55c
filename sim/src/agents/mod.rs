//! Random histories of clients and operators that write at any agent, each checked against a model.
//!
//! The agents run the [writes](tidings_registrations) and the journals of real agents on simulated nodes. An agent must
//! save a copy before it publishes it, and read back what it has acknowledged. After the faults, all views must agree
//! with the model, and exactly one agent must hold each instance. All the time, entries must be listed without a gap,
//! removals must show as soon as their records arrive, writes without rights must be refused, and saved health must
//! not pass for proof of health. Each seed also has a history on one machine.

#[cfg(test)]
mod cases;
mod client;
mod disk;
mod entries;
mod fleet;
mod long_faults;
mod model;
mod one_machine;
mod plan;
mod process;
mod removals;
mod rights;
mod saved_health;

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use rayon::prelude::*;
use tidings_core::time::Time;
use tidings_core::view::PackedEntry;

use self::client::{BUSY_AGAIN_FOR, ClientKind, SERVICE, SESSION_TTL_S, SimulatedClient};
use self::fleet::{AgentFleet, GivenAnswer};
use self::model::ModelEffect;
use self::one_machine::OneMachineHistory;
use self::plan::{AgentFault, BUSY_FOR, HistoryPlan};
use crate::experiment::report::panic_message;
use crate::world::trace::DisplayTime;
use process::{AgentAnswer, AgentProcess};

/// The number of clients in a history.
const CLIENTS: usize = 12;

/// In a late join, these clients register only once. So their leases are still those from the data directory when the
/// other agents arrive.
const STEADY_CLIENTS: Range<usize> = 9..CLIENTS;

/// Every so many seeds, each agent checks a program, and machines are also rebooted cleanly.
const REBOOTS_EVERY: u64 = 4;

/// How long after the faults the members must have found each other.
const SETTLED_WITHIN: Duration = Duration::from_secs(120);

const REMOVALS_CHECKED_EVERY: Duration = Duration::from_millis(250);

/// The result of one history.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct HistoryOutcome {
    /// The seed, which repeats the history.
    pub seed: u64,
    /// The first violation, with the requests and faults that led to it.
    pub violation: Option<String>,
    /// The number of writes that agents have acknowledged.
    pub acknowledged: usize,
    /// The number of faults.
    pub faults: usize,
    /// Whether a wall clock was an hour ahead or behind.
    pub has_wrong_clocks: bool,
    /// Whether statements were kept for seconds, and by the dozen.
    pub has_small_bounds: bool,
    /// See [`World::hash`](crate::World::hash).
    pub hash: u64,
}

/// Runs the histories of `count` seeds from `first` on, on all cores.
pub fn run_histories(first: u64, count: u64) -> Vec<HistoryOutcome> {
    (0..count).into_par_iter().map(|offset| run_history(first.wrapping_add(offset))).collect()
}

fn run_history(seed: u64) -> HistoryOutcome {
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut plan = HistoryPlan::draw(&mut rng);
    plan.draw_conditions(&mut rng.clone());
    if seed.is_multiple_of(REBOOTS_EVERY) {
        plan.draw_reboots(&mut rng);
    }
    let clients = (0..CLIENTS).map(|number| draw_client(number, &plan, &mut rng)).collect();
    let mut run = HistoryRun::new(AgentFleet::new(seed, &plan), clients, rng);
    let result = catch_unwind(AssertUnwindSafe(|| run.run(&plan).and_then(|()| OneMachineHistory::run(seed))));
    let violation = result.unwrap_or_else(|panic| Err(panic_message(panic.as_ref()))).err();
    HistoryOutcome {
        seed,
        violation: violation.map(|text| format!("{text}\n  clocks ahead by {:?} s", plan.clock_errors)),
        acknowledged: run.acknowledged,
        faults: plan.faults,
        has_wrong_clocks: plan.has_wrong_clocks(),
        has_small_bounds: plan.has_small_bounds(),
        hash: run.fleet.world().hash(),
    }
}

fn draw_client(number: usize, plan: &HistoryPlan, rng: &mut Xoshiro256PlusPlus) -> SimulatedClient {
    let kind = match number % 4 {
        0 => ClientKind::Lasting,
        1 => ClientKind::Heartbeat,
        _ => ClientKind::Session,
    };
    let mut client = SimulatedClient::new(number, kind, Time::from(BUSY_FOR.mul_f64(rng.random_range(0.3..1.0))));
    match number {
        4 => client.rights = rights::token_for(SERVICE),
        8 => client.is_at_holders_address = true,
        _ => {}
    }
    if plan.has_small_bounds() {
        let writes_again = plan.busy_again_at.is_some() && rng.random_bool(0.5);
        client.meet_small_bounds(if writes_again { plan.busy_again_at } else { None });
    }
    if plan.has_wrong_clocks() || plan.has_small_bounds() {
        client.is_modelled = rng.random_bool(0.75);
        client.informed = client.is_modelled.then(|| (0..plan.agents).collect());
    } else if plan.has_jump() {
        // Until the clock jumps back, it is a wrong one.
        client.informed = Some((0..plan.agents).collect());
    }
    if plan.has_late_join && STEADY_CLIENTS.contains(&number) {
        client.register_only_once();
    }
    client
}

struct HistoryRun {
    fleet: AgentFleet,
    clients: Vec<SimulatedClient>,
    rng: Xoshiro256PlusPlus,
    /// What has happened, each with its time and its client. A fault has no client.
    log: Vec<(Time, Option<usize>, String)>,
    acknowledged: usize,
    removals_checked_at: Time,
}

impl HistoryRun {
    const fn new(fleet: AgentFleet, clients: Vec<SimulatedClient>, rng: Xoshiro256PlusPlus) -> Self {
        Self { fleet, clients, rng, log: Vec::new(), acknowledged: 0, removals_checked_at: Time::ZERO }
    }

    fn run(&mut self, plan: &HistoryPlan) -> Result<(), String> {
        for (at, fault) in &plan.steps {
            self.run_until(*at)?;
            self.inject(fault)?;
            if matches!(fault, AgentFault::StepClock(_, ..0)) {
                self.clients.iter_mut().for_each(|client| client.informed = None);
            }
            if plan.may_forget_ends
                && matches!(fault, AgentFault::Heal | AgentFault::Start(_) | AgentFault::Continue(_))
            {
                self.clients.iter_mut().for_each(SimulatedClient::meet_forgotten_changes);
            }
        }
        self.run_until(plan.busy_again_at.map_or(Time::ZERO, |at| at + BUSY_AGAIN_FOR))?;
        self.settle_and_check()
    }

    fn inject(&mut self, fault: &AgentFault) -> Result<(), String> {
        self.log.push((self.fleet.now(), None, format!("{fault:?}")));
        if matches!(fault, AgentFault::TakeBackup(_)) {
            for entry in self.clients.iter_mut().filter_map(|client| client.entry.as_mut()) {
                entry.note_backup();
            }
        }
        self.fleet.inject(fault);
        self.hear_answers()
    }

    fn settle_and_check(&mut self) -> Result<(), String> {
        self.run_until(self.fleet.now().max(BUSY_FOR.into()))?;
        self.fleet.end_loss();
        let limit = self.fleet.now() + SETTLED_WITHIN;
        while !self.fleet.has_settled() {
            if self.fleet.now() > limit {
                return Err(self.with_history(None, "the members have not found each other"));
            }
            self.run_until(self.fleet.now() + Duration::from_secs(1))?;
        }
        // The leases that are no longer renewed run out.
        self.run_until(self.fleet.now() + Duration::from_secs(SESSION_TTL_S + 4))?;
        self.clients.iter_mut().for_each(|client| client.next_at = limit + SETTLED_WITHIN);
        self.run_until(self.fleet.now() + Duration::from_secs(1))?;
        (0..self.clients.len())
            .try_for_each(|number| self.check(number).map_err(|what| self.with_history(Some(number), &what)))?;
        let decisions: BTreeSet<_> = self.fleet.members().map(AgentProcess::decisions).collect();
        if decisions.len() == 1 { Ok(()) } else { Err(self.with_history(None, "the ledgers have decided differently")) }
    }

    fn run_until(&mut self, end: Time) -> Result<(), String> {
        while self.fleet.now() < end {
            let free = self.clients.iter().enumerate().filter(|(_, client)| !client.is_waiting());
            match free.map(|(number, client)| (client.next_at, number)).min() {
                Some((at, number)) if at <= self.fleet.now() => self.ask(number)?,
                next => self.fleet.step(next.map_or(end, |(at, _)| at.min(end))),
            }
            self.hear_answers()?;
        }
        Ok(())
    }

    fn ask(&mut self, number: usize) -> Result<(), String> {
        let any = self.rng.random_range(0..self.fleet.agents_len());
        let client = &mut self.clients[number];
        if let Some(informed) = &mut client.informed {
            *informed = self.fleet.with_same_records(informed);
        }
        if let Some((agent, request)) = client.ask(self.fleet.now(), any, &mut self.rng) {
            client.note_request(self.fleet.condition(agent));
            self.fleet.request(agent, number, request, &client.rights);
        } else if let Some(agent) = self.fleet.member_mut(any)
            && client.entry.is_some()
        {
            let checked = agent.check_rights(&client.id(), &client.rights);
            checked.map_err(|what| self.with_history(Some(number), &format!("{what} at {any}")))?;
        }
        Ok(())
    }

    /// Checks each entry in each view that a member has published since the last call.
    fn check_snapshots(&mut self) -> Result<(), String> {
        let now = self.fleet.now();
        for host in 0..=self.fleet.agents_len() {
            for snapshot in self.fleet.member_mut(host).map(AgentProcess::take_snapshots).unwrap_or_default() {
                for (number, client) in self.clients.iter_mut().enumerate() {
                    let Some(entry) = &mut client.entry else { continue };
                    let listed =
                        snapshot.packed().find(|one| *one.instance.id() == client.key).map(PackedEntry::unpack);
                    if let Err(what) = entry.check(host, listed.as_ref(), now, self.fleet.bounds.hand_over_max) {
                        return Err(self.with_history(Some(number), &format!("{what}, after {}", DisplayTime(now))));
                    }
                }
            }
        }
        Ok(())
    }

    fn check_removals(&mut self) -> Result<(), String> {
        if self.fleet.now() < self.removals_checked_at + REMOVALS_CHECKED_EVERY {
            return Ok(());
        }
        self.removals_checked_at = self.fleet.now();
        for (number, client) in self.clients.iter_mut().enumerate() {
            if let Some(removal) = &mut client.removal
                && let Err(what) = removal.check(&client.key, &self.fleet)
            {
                let now = DisplayTime(self.fleet.now());
                return Err(self.with_history(Some(number), &format!("{what}, after {now}")));
            }
        }
        Ok(())
    }

    fn hear_answers(&mut self) -> Result<(), String> {
        for GivenAnswer { agent, client: number, answer } in self.fleet.take_answers() {
            // No such history ends a process before its disk works again.
            let answer = if answer == AgentAnswer::Unsaved { AgentAnswer::Done } else { answer };
            let client = &mut self.clients[number];
            let effect = client.hear(answer, agent, (agent + 1) % self.fleet.agents_len(), self.fleet.now());
            let is_routine = effect == ModelEffect::Renew && answer == AgentAnswer::Done;
            if !is_routine || self.fleet.now() < BUSY_FOR.into() {
                self.log.push((self.fleet.now(), Some(number), format!("{effect:?} at {agent}: {answer:?}")));
            }
            if answer != AgentAnswer::Done || is_routine {
                continue;
            }
            self.acknowledged += 1;
            let listed = self.fleet.serving(agent).map(|agent| agent.listed(SERVICE, &client.key));
            if client.is_modelled && listed.is_some_and(|listed| !effect.is_read_back(listed.first())) {
                return Err(self.with_history(Some(number), "is not read back as it was acknowledged"));
            }
        }
        let ended = self.fleet.take_ended();
        for host in ended {
            self.clients.iter_mut().for_each(|client| client.note_end_of(host, self.fleet.keeps_its_disk(host)));
        }
        self.check_removals()?;
        self.check_snapshots()
    }

    fn check(&self, number: usize) -> Result<(), String> {
        let client = &self.clients[number];
        let held: Vec<_> = self.fleet.members().filter_map(|member| member.held(&client.key)).collect();
        if held.len() > 1 {
            return Err(format!("is held by {} agents", held.len()));
        }
        for (host, member) in self.fleet.members().enumerate() {
            let listed = member.listed(SERVICE, &client.key);
            if listed != held {
                return Err(format!("is listed at {host} as {listed:?}, and held as {held:?}"));
            }
        }
        client.check(held.first())
    }

    fn with_history(&self, client: Option<usize>, what: &str) -> String {
        let mut text = client.map_or_else(|| what.to_owned(), |number| format!("{} {what}", self.clients[number].key));
        for (at, _, line) in self.log.iter().filter(|(_, of, _)| of.is_none() || *of == client) {
            write!(text, "\n  {} {line}", DisplayTime(*at)).expect("a string takes any text");
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::run_history;

    #[test]
    fn a_reboot_does_not_end_the_override_of_a_eureka_instance() {
        assert_eq!(run_history(68).violation, None);
    }

    #[test]
    fn the_changes_of_a_lease_may_end_while_its_client_waits_for_an_absent_agent() {
        assert_eq!(run_history(1_170).violation, None);
    }

    // The next seeds cross the limit on tombstones just when a partition ends, or an agent joins.

    #[test]
    fn an_evicted_tombstone_takes_along_only_the_changes_that_it_has_ended() {
        assert_eq!(run_history(5_673).violation, None);
    }

    #[test]
    fn the_end_of_a_change_reaches_a_holder_that_has_evicted_its_tombstone() {
        assert_eq!(run_history(6_514).violation, None);
    }

    #[test]
    fn a_tombstone_that_ends_a_change_is_taken_beyond_the_limit() {
        assert_eq!(run_history(1_035).violation, None);
    }

    #[test]
    fn a_joining_agent_keeps_the_end_of_a_change_that_is_on_its_disk() {
        assert_eq!(run_history(2_330).violation, None);
    }

    #[test]
    fn agents_that_have_evicted_the_end_of_a_change_get_it_again() {
        assert_eq!(run_history(1_100_804).violation, None);
    }
}
