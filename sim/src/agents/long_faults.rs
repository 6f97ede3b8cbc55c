//! The faults that last shorter or longer than a statement is kept, and those after which an agent never returns.

use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use tidings_core::ledger::LedgerBounds;
use tidings_core::time::Time;

use super::plan::{AgentFault, BUSY_FOR, ENDING, HistoryPlan, RETIRING};
use crate::world::HostIndex;

/// A statement is dropped at most this long after its time is over.
const FORGOTTEN_WITHIN: Duration = Duration::from_secs(15);

/// A new agent has joined, and has all entries, after this time.
const READY_AFTER: Duration = Duration::from_secs(3);

/// With this limit of removals, the ends of all changes of a history have room.
const ROOM_FOR_ALL_ENDS: usize = 72;

impl HistoryPlan {
    /// Draws bounds of seconds and dozens, and one kind of fault around them.
    pub(super) fn draw_long_faults(&mut self, rng: &mut Xoshiro256PlusPlus) {
        self.bounds = LedgerBounds {
            brief_kept: Duration::from_secs(rng.random_range(12..20)),
            lasting_kept: Duration::from_secs(rng.random_range(30..40)),
            unlisted_kept: Duration::from_secs(4),
            caught_up_after: Duration::from_secs(4),
            hand_over_max: Duration::from_secs(10),
            removals_max: if rng.random_bool(0.5) { rng.random_range(6..48) } else { ROOM_FOR_ALL_ENDS },
        };
        self.loss = if rng.random_bool(0.3) { 0.05 } else { 0.0 };
        let at = Time::from(BUSY_FOR.mul_f64(rng.random_range(0.2..0.6)));
        let away = self.draw_length(rng);
        let mut hosts: Vec<_> = (0..self.agents).collect();
        hosts.shuffle(rng);
        let (side, rest) = hosts.split_at(rng.random_range(1..=self.agents / 2));
        self.faults += 1;
        match rng.random_range(0..12) {
            0..2 => self.steps.extend([(at, AgentFault::CutOff(side.to_vec())), (at + away, AgentFault::Heal)]),
            2..4 => self.steps.extend([(at, AgentFault::Pause(side[0])), (at + away, AgentFault::Continue(side[0]))]),
            4..7 => self.draw_stop_of_side(side, at, away, rng),
            7 => self.draw_late_join(side[0], &hosts[1..], at, away, rng),
            8 => self.draw_power_cut(side, rest, at, away),
            9 => self.draw_restored_backup(side[0], at, away, rng),
            _ => self.draw_replacement_with_empty_disks(&hosts, at, rng),
        }
        self.busy_again_at = self.steps.iter().map(|(at, _)| *at).max();
        let ends_kept_until = at + self.bounds.brief_kept + self.bounds.lasting_kept;
        self.may_forget_ends =
            self.bounds.removals_max < ROOM_FOR_ALL_ENDS || self.busy_again_at > Some(ends_kept_until);
    }

    fn draw_length(&self, rng: &mut Xoshiro256PlusPlus) -> Duration {
        let LedgerBounds { brief_kept, lasting_kept, .. } = self.bounds;
        // The statement that ends a change begins its own time when the removal is dropped.
        let beyond = [brief_kept, lasting_kept, lasting_kept * 2].map(|kept| BUSY_FOR / 2 + kept + FORGOTTEN_WITHIN);
        *[[brief_kept / 2, brief_kept, lasting_kept].as_slice(), &beyond, &beyond]
            .concat()
            .choose(rng)
            .expect("it has 9")
    }

    /// The agents may meet each other before they meet the rest.
    fn draw_stop_of_side(&mut self, side: &[HostIndex], at: Time, away: Duration, rng: &mut Xoshiro256PlusPlus) {
        let starts = side.iter().map(|host| self.draw_restart(*host, at, away, rng)).max().unwrap_or(at);
        if rng.random_bool(0.5) {
            let alone_for = rng.random_range(READY_AFTER..5 * READY_AFTER);
            self.steps.extend([(at + away, AgentFault::CutOff(side.to_vec())), (starts + alone_for, AgentFault::Heal)]);
        }
    }

    /// One agent restarts, and runs without the others for long.
    fn draw_late_join(
        &mut self,
        first: HostIndex,
        others: &[HostIndex],
        at: Time,
        away: Duration,
        rng: &mut Xoshiro256PlusPlus,
    ) {
        self.has_late_join = true;
        self.draw_restart(first, at, Duration::ZERO, rng);
        for host in others {
            self.steps.extend([(Time::ZERO, AgentFault::Kill(*host)), (at + away, AgentFault::Start(*host))]);
        }
    }

    fn draw_power_cut(&mut self, early: &[HostIndex], late: &[HostIndex], at: Time, away: Duration) {
        for (hosts, off_for) in [(early, ENDING), (late, away)] {
            for host in hosts {
                self.steps.extend([(at, AgentFault::Crash(*host)), (at + off_for, AgentFault::Start(*host))]);
            }
        }
    }

    /// A host is lost, and a new one gets the files that it had earlier.
    fn draw_restored_backup(&mut self, host: HostIndex, at: Time, away: Duration, rng: &mut Xoshiro256PlusPlus) {
        let lost_at = at + BUSY_FOR / 3;
        self.steps.extend([(at, AgentFault::TakeBackup(host)), (lost_at, AgentFault::Retire(host))]);
        self.steps.push((lost_at + RETIRING, AgentFault::LoseHost(host)));
        self.draw_restart(host, lost_at + RETIRING, away, rng);
    }

    fn draw_replacement_with_empty_disks(&mut self, hosts: &[HostIndex], mut at: Time, rng: &mut Xoshiro256PlusPlus) {
        for host in hosts {
            self.steps.extend([(at, AgentFault::Retire(*host)), (at + RETIRING, AgentFault::LoseHost(*host))]);
            let away = *[Duration::ZERO, READY_AFTER].choose(rng).expect("it has two");
            at = self.draw_restart(*host, at + RETIRING, away, rng) + READY_AFTER;
        }
    }
}
