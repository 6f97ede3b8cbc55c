//! What a seed draws: the agents, their clocks and disks, and the faults.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use tidings_core::ledger::{BRIEF_KEPT, LedgerBounds};
use tidings_core::time::Time;

use crate::world::HostIndex;

/// Clients write for at most this time, and faults begin within it.
pub(super) const BUSY_FOR: Duration = Duration::from_secs(24);

/// How long an agent takes no writes before an end that would lose those that have not spread.
pub(super) const RETIRING: Duration = Duration::from_secs(2);

/// How long a member that leaves needs until its process has ended.
pub(super) const ENDING: Duration = Duration::from_millis(1_100);

/// An agent has saved what its full disk refused this long after there is room again.
const SAVED_AGAIN_WITHIN: Duration = Duration::from_secs(11);

#[derive(Clone, Debug)]
pub(super) enum AgentFault {
    /// Clients avoid the agent until its next start.
    Retire(HostIndex),
    Kill(HostIndex),
    /// The host loses its power.
    Crash(HostIndex),
    Stop(HostIndex),
    AnnounceRestart(HostIndex),
    Leave(HostIndex),
    /// The host boots again before the next start.
    Reboot(HostIndex),
    Start(HostIndex),
    Pause(HostIndex),
    Continue(HostIndex),
    /// The node is at its limit of changes in a second, or is no longer.
    RateLimit(HostIndex, bool),
    FullDisk(HostIndex, bool),
    CutOff(Vec<HostIndex>),
    Heal,
    TakeBackup(HostIndex),
    /// The next start is on a new host, which has the backup or an empty disk.
    LoseHost(HostIndex),
    /// The wall clock jumps by this many seconds.
    StepClock(HostIndex, i64),
}

/// What holds for an agent as a whole.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) enum AgentCondition {
    #[default]
    Healthy,
    InMaintenance,
    /// A check of its own is critical.
    Unwell,
}

#[derive(Default, Debug)]
pub(super) struct HistoryPlan {
    pub(super) agents: usize,
    pub(super) has_disks: bool,
    /// Whether each agent runs the check of a program on its machine.
    pub(super) has_programs: bool,
    /// How far each wall clock is ahead, in seconds.
    pub(super) clock_errors: Vec<i64>,
    pub(super) loss: f64,
    /// In the order of their times.
    pub(super) steps: Vec<(Time, AgentFault)>,
    pub(super) faults: usize,
    pub(super) bounds: LedgerBounds,
    /// When clients write once more, after a long fault.
    pub(super) busy_again_at: Option<Time>,
    /// Whether an agent may return after the end of an operator's change was dropped.
    pub(super) may_forget_ends: bool,
    /// Whether one agent restarts, and then runs without the others for long.
    pub(super) has_late_join: bool,
    /// The condition of each agent, in all its starts.
    pub(super) conditions: Vec<AgentCondition>,
}

impl HistoryPlan {
    pub(super) fn draw(rng: &mut Xoshiro256PlusPlus) -> Self {
        let agents = rng.random_range(3..=6);
        let has_wrong_clocks = rng.random_bool(0.3);
        let clock_errors =
            (0..agents).map(|_| rng.random_range(-1..=1) * 3_600 * i64::from(has_wrong_clocks)).collect();
        let mut plan = Self { clock_errors, ..Self::without_faults(agents) };
        match rng.random_range(0..100) {
            0 => plan.draw_long_absence(rng),
            1..6 => plan.draw_replacement_of_all(rng),
            6..11 => plan.draw_faults_after_a_jump(rng),
            11..66 => plan.draw_long_faults(rng),
            _ => plan.draw_overlapping_faults(rng),
        }
        plan.steps.sort_by_key(|(at, _)| *at);
        plan
    }

    /// Agents with disks and right clocks, on links without loss.
    pub(super) fn without_faults(agents: usize) -> Self {
        Self { agents, has_disks: true, ..Self::default() }
    }

    /// In half of the histories, one agent is in maintenance and the next one is unwell.
    pub(super) fn draw_conditions(&mut self, rng: &mut Xoshiro256PlusPlus) {
        if rng.random_bool(0.5) {
            self.conditions = vec![AgentCondition::InMaintenance, AgentCondition::Unwell];
            self.conditions.resize(self.agents, AgentCondition::Healthy);
            self.conditions.rotate_right(rng.random_range(0..self.agents));
        }
    }

    /// Adds the programs, and reboots the host in some stops and planned restarts.
    pub(super) fn draw_reboots(&mut self, rng: &mut Xoshiro256PlusPlus) {
        self.has_programs = true;
        for (at, fault) in self.steps.clone() {
            if let AgentFault::Stop(host) | AgentFault::Leave(host) = fault
                && rng.random_bool(0.5)
            {
                self.steps.push((at, AgentFault::Reboot(host)));
            }
        }
        self.steps.sort_by_key(|(at, _)| *at);
    }

    pub(super) fn has_small_bounds(&self) -> bool {
        self.bounds != LedgerBounds::default()
    }

    pub(super) fn has_jump(&self) -> bool {
        self.steps.iter().any(|(_, fault)| matches!(fault, AgentFault::StepClock(..)))
    }

    pub(super) fn has_wrong_clocks(&self) -> bool {
        self.clock_errors.iter().any(|error| *error != 0)
    }

    /// One agent returns after the brief removals are forgotten.
    fn draw_long_absence(&mut self, rng: &mut Xoshiro256PlusPlus) {
        let host = rng.random_range(0..self.agents);
        let at = Time::from(BUSY_FOR / 3);
        self.steps.push((at, AgentFault::Retire(host)));
        self.draw_restart(host, at + RETIRING, BRIEF_KEPT.mul_f64(1.3), rng);
    }

    /// One clock is a year ahead when the agents meet, and then is right like all others.
    fn draw_faults_after_a_jump(&mut self, rng: &mut Xoshiro256PlusPlus) {
        let host = rng.random_range(0..self.agents);
        let year_s = 365 * 24 * 3_600;
        if rng.random_bool(0.5) {
            self.draw_overlapping_faults(rng);
        } else {
            self.draw_start_behind_a_cut(rng);
        }
        self.steps.push((Time::ZERO, AgentFault::StepClock(host, year_s)));
        self.steps.push((RETIRING.into(), AgentFault::StepClock(host, -year_s)));
        self.clock_errors = Vec::new();
        self.loss = 0.0;
    }

    /// The agent takes writes before it has heard the clock of another one.
    fn draw_start_behind_a_cut(&mut self, rng: &mut Xoshiro256PlusPlus) {
        let host = rng.random_range(0..self.agents);
        let at = Time::from(BUSY_FOR / 6);
        let starts = self.draw_restart(host, at, BUSY_FOR / 6, rng);
        self.steps.extend([(starts, AgentFault::CutOff(vec![host])), (BUSY_FOR.into(), AgentFault::Heal)]);
        self.faults += 1;
    }

    /// Agents without a data directory are replaced one by one.
    fn draw_replacement_of_all(&mut self, rng: &mut Xoshiro256PlusPlus) {
        self.has_disks = false;
        let mut at = Time::from(BUSY_FOR / 4);
        for host in 0..self.agents {
            self.steps.push((at, AgentFault::Retire(host)));
            at = self.draw_restart(host, at + RETIRING, Duration::ZERO, rng) + RETIRING;
        }
    }

    fn draw_overlapping_faults(&mut self, rng: &mut Xoshiro256PlusPlus) {
        self.loss = if rng.random_bool(0.3) { 0.05 } else { 0.0 };
        let mut at = Time::from(Duration::from_secs(3));
        let mut free_at = vec![Time::ZERO; self.agents];
        while at < Time::from(BUSY_FOR) {
            let millis = [0, 50, 300, 1_000, 1_000, 2_000, 2_000, 4_000, 4_000, 4_000, 8_000, 40_000].choose(rng);
            let lasts = Duration::from_millis(*millis.expect("the list is not empty"));
            let host = rng.random_range(0..self.agents);
            match rng.random_range(0..9) {
                0..2 => self.draw_partition(at, lasts, rng),
                _ if at <= free_at[host] => {}
                2 => {
                    self.steps.extend([(at, AgentFault::Pause(host)), (at + lasts, AgentFault::Continue(host))]);
                    self.faults += 1;
                    free_at[host] = at + lasts;
                }
                3 => {
                    self.draw_while(at, lasts, |is_on| AgentFault::RateLimit(host, is_on));
                    free_at[host] = at + lasts;
                }
                4 => {
                    self.draw_while(at, lasts, |is_on| AgentFault::FullDisk(host, is_on));
                    free_at[host] = at + lasts + SAVED_AGAIN_WITHIN;
                }
                _ => free_at[host] = self.draw_restart(host, at, lasts, rng),
            }
            at = at + Duration::from_millis(rng.random_range(100..4_000));
        }
    }

    fn draw_while(&mut self, at: Time, lasts: Duration, fault: impl Fn(bool) -> AgentFault) {
        self.steps.extend([(at, fault(true)), (at + lasts, fault(false))]);
        self.faults += 1;
    }

    fn draw_partition(&mut self, at: Time, lasts: Duration, rng: &mut Xoshiro256PlusPlus) {
        let mut side: Vec<_> = (0..self.agents).collect();
        side.shuffle(rng);
        side.truncate(rng.random_range(1..=self.agents / 2));
        self.steps.extend([(at, AgentFault::CutOff(side)), (at + lasts, AgentFault::Heal)]);
        self.faults += 1;
    }

    /// Returns when the agent starts again.
    pub(super) fn draw_restart(
        &mut self,
        host: HostIndex,
        at: Time,
        away: Duration,
        rng: &mut Xoshiro256PlusPlus,
    ) -> Time {
        let (end, takes) = match rng.random_range(0..3 + usize::from(self.has_disks)) {
            0 => (AgentFault::Kill(host), Duration::ZERO),
            1 => (AgentFault::Crash(host), Duration::ZERO),
            2 => (AgentFault::Stop(host), ENDING),
            _ => {
                self.steps.push((at + Duration::from_millis(100), AgentFault::Leave(host)));
                (AgentFault::AnnounceRestart(host), ENDING)
            }
        };
        self.steps.extend([(at, end), (at + takes + away, AgentFault::Start(host))]);
        self.faults += 1;
        at + takes + away
    }
}
