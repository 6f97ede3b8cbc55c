//! One machine whose processors and timers all processes of a world share. This module knows nothing about nodes.

use std::time::Duration;

use rand::{Rng, RngExt};
use tidings_core::time::Time;

/// What it costs to run many processes on one machine.
///
/// Work is done in order of arrival, by the first free processor. A real scheduler switches between processes. For work
/// this short, that changes which process waits, but hardly for how long.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Machine {
    /// Number of processors; at least 1.
    pub processors: usize,
    /// Processor time that a shell needs to start a process.
    pub spawn: Duration,
    /// Processor time that a new process needs after the shell has started it, until its node runs.
    pub start: Duration,
    /// Processor time to wake a process and let its node handle one input.
    pub input: Duration,
    /// Processor time to seal a datagram and hand it to the operating system.
    pub send: Duration,
    /// Processor time for a program to handle and print an event, or to send a command to its node.
    pub event: Duration,
    /// Processor time of a QUIC handshake, for both sides together.
    pub handshake: Duration,
    /// Timers fire late by a random time between zero and this.
    pub lateness: Duration,
    /// Maximum number of connections that other processes may have open to one process.
    pub inbound_max: usize,
    /// How long an inbound connection must have been idle before it may be closed to make room for a new one. If no
    /// connection has been idle for that long, the new connection is refused.
    pub inbound_idle_min: Duration,
}

/// The processors of a [`Machine`] while a world runs.
#[derive(Debug)]
pub(crate) struct Processors {
    pub(crate) machine: Machine,
    /// Share of the processor time that other programs take, from 0 to 1.
    pub(crate) busy: f64,
    /// When each processor will have finished its work.
    free_at: Vec<Time>,
}

impl Processors {
    /// Processors that have no work yet.
    ///
    /// # Panics
    /// If the machine has no processor.
    pub(crate) fn new(machine: Machine) -> Self {
        assert!(machine.processors > 0, "a machine needs a processor");
        Self { free_at: vec![Time::ZERO; machine.processors], busy: 0.0, machine }
    }

    /// Queues `work` that arrives now on the first free processor, and returns when it will be done.
    pub(crate) fn occupy(&mut self, now: Time, work: Duration) -> Time {
        let first = self.free_at.iter_mut().min().expect("`new` panics without a processor");
        *first = (*first).max(now) + work.div_f64(1.0 - self.busy);
        *first
    }

    /// A random delay for the next timer.
    pub(crate) fn lateness(&self, rng: &mut impl Rng) -> Duration {
        rng.random_range(Duration::ZERO..=self.machine.lateness)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::link::Preset;

    #[test]
    fn work_waits_for_the_first_free_processor() {
        let us = Duration::from_micros;
        let machine = Preset::Loopback.machine().expect("processes share it");
        assert_eq!(machine.processors, 2);
        let mut processors = Processors::new(machine);
        let begin = Time::ZERO + us(100);
        let done: Vec<Duration> = [40, 10, 10, 10].map(|work| processors.occupy(begin, us(work)).since(begin)).to_vec();
        // One processor is busy with the long task while the other one does the three short ones in turn.
        assert_eq!(done, [40, 10, 20, 30].map(us));
        // Later work does not take less time because the processors were idle before.
        assert_eq!(processors.occupy(begin + us(200), us(5)).since(begin), us(205));
    }
}
