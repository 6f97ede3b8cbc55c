//! Lets every machine of a world stand still now and then, as virtual machines do.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::RngExt;
use tidings_core::time::Time;

use crate::world::{HostIndex, World};

/// When the next pause of each host begins or ends.
#[derive(Debug)]
pub(super) struct PauseSchedule {
    length: Duration,
    every: Duration,
    due: BTreeSet<(Time, HostIndex, PauseTurn)>,
    begun: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum PauseTurn {
    Begin,
    End,
}

impl PauseSchedule {
    /// Plans pauses of this `length`, which must be below `every`, for all hosts. A length of zero means none.
    pub(super) fn new(world: &mut World, length: Duration, every: Duration) -> Self {
        let hosts = if length.is_zero() { 0 } else { world.host_count() };
        let first = |host| (world.now() + every.mul_f64(world.rng().random()), host, PauseTurn::Begin);
        Self { length, every, due: (0..hosts).map(first).collect(), begun: 0 }
    }

    /// The number of pauses so far.
    pub(super) const fn begun(&self) -> u64 {
        self.begun
    }

    /// Runs the world until `end`, with the pauses that are due.
    pub(super) fn run_until(&mut self, world: &mut World, end: Time) {
        while let Some(&(at, host, turn)) = self.due.first().filter(|(at, ..)| *at <= end) {
            self.due.pop_first();
            world.run_until(at);
            let (after, next) = self.take_turn(world, host, turn);
            self.due.insert((at + after, host, next));
        }
        world.run_until(end);
    }

    /// Begins or ends a pause, and returns the next turn of this host with the time until then.
    fn take_turn(&mut self, world: &mut World, host: HostIndex, turn: PauseTurn) -> (Duration, PauseTurn) {
        if turn == PauseTurn::Begin && world.ground_truth().runs_normally(host) {
            world.freeze(host);
            self.begun += 1;
            return (self.length, PauseTurn::End);
        }
        world.resume(host);
        // The gaps vary, or a member would meet each pause in the same phase of its heartbeat.
        ((self.every - self.length).mul_f64(world.rng().random_range(0.5..1.5)), PauseTurn::Begin)
    }
}
