//! The kinds of faults: how each is injected into a world, how it ends, and which counter shows that it had an effect.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::scenario::units::{Share, Span};
use crate::world::{HostIndex, World, WorldCounters};

/// How long a member that drains waits until the other members have confirmed that they know of the drain.
const DRAIN_WITHIN: Duration = Duration::from_secs(5);

/// Why a fault could not be injected, or that it had no effect.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum FaultError {
    /// The fault needs a running process that is neither frozen, blocked nor leaving, and the host has none.
    #[error("{what} needs a running process that is not frozen or blocked, host {host} has none")]
    NotRunning {
        /// The name of the fault.
        what: &'static str,
        /// The number of the host, from 0.
        host: HostIndex,
    },
    /// The fault needs a stopped host, but a process runs there.
    #[error("{what} needs a stopped host, host {host} runs")]
    Running {
        /// The name of the fault.
        what: &'static str,
        /// The number of the host, from 0.
        host: HostIndex,
    },
    /// The fault affects no host, because the choice of hosts is empty.
    #[error("{what} affects no host")]
    NoHosts {
        /// The name of the fault.
        what: &'static str,
    },
    /// The fault was injected, but the counter of its effects did not change.
    #[error("{what} had no effect: the number of {shows} did not grow")]
    NoEffect {
        /// The name of the fault.
        what: &'static str,
        /// The name of the counter.
        shows: &'static str,
    },
    /// The node rejected a request to leave or to drain.
    #[error("host {host} refused: {why}")]
    Refused {
        /// The number of the host, from 0.
        host: HostIndex,
        /// Why the node rejected the request.
        why: String,
    },
}

/// The saved state that a stopped host still has when it starts again.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RestartWith {
    /// The host still has its data directory: its member keeps its id, takes the next epoch, and remembers addresses of
    /// other members.
    #[default]
    Data,
    /// The host has no saved state: a new member with another id starts at the same address.
    Nothing,
    /// The host has no data directory, but its member keeps its id, because the configuration sets the id. The epoch
    /// comes from the wall clock.
    Id,
}

impl<'de> Deserialize<'de> for RestartWith {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        crate::scenario::words::word(
            deserializer,
            &[("data", Self::Data), ("nothing", Self::Nothing), ("id", Self::Id)],
        )
    }
}

/// A fault whose hosts have been chosen.
#[derive(Clone, PartialEq, Debug)]
pub enum WorldFault {
    /// Hosts fall silent: their processes end without a leave message.
    Crash(Vec<HostIndex>),
    /// Processes are killed, and their hosts refuse datagrams and close connections.
    Kill(Vec<HostIndex>),
    /// Stopped hosts start again.
    Restart(Vec<HostIndex>, RestartWith),
    /// Members send a leave message, and their processes end.
    Leave(Vec<HostIndex>),
    /// Members announce that they take no new work, and leave once the others have confirmed that.
    Drain(Vec<HostIndex>),
    /// The network is partitioned into these groups. Hosts in no group form one more group.
    Split(Vec<Vec<HostIndex>>),
    /// No traffic gets from the first hosts to the second ones. The other direction stays open.
    Cut(Vec<HostIndex>, Vec<HostIndex>),
    /// Packets between the first and the second hosts take this much longer, in both directions.
    Reroute(Vec<HostIndex>, Vec<HostIndex>, Span),
    /// Every link loses this share of its datagrams, in addition to its own loss.
    Loss(Share),
    /// Datagrams that these hosts send or receive are lost with this probability.
    LossAt(Vec<HostIndex>, Share),
    /// Machines stand still: timers and packets wait, and host probes get no answer.
    Freeze(Vec<HostIndex>),
    /// Processes stand still, while their hosts answer host probes.
    Stop(Vec<HostIndex>),
    /// Hosts get new addresses.
    Readdress(Vec<HostIndex>),
    /// Members advertise an address at which no other reaches them.
    Misadvertise(Vec<HostIndex>),
    /// Processes run on, but the packets that they send or receive wait.
    Block(Vec<HostIndex>),
    /// Each of these hosts is cut off from every other host, but its process runs on.
    Isolate(Vec<HostIndex>),
    /// Firewalls refuse every datagram to these hosts, as if no process had the port.
    Refuse(Vec<HostIndex>),
    /// Every packet of these hosts takes this much longer, each way.
    Slow(Vec<HostIndex>, Span),
    /// Monotonic clocks run at this rate, where 1 is correct.
    ClockRate(Vec<HostIndex>, f64),
    /// Wall clocks are set forward by this many seconds, or back if negative.
    ClockStep(Vec<HostIndex>, i64),
    /// The disks of these hosts are full, so that nothing new is saved in their data directories.
    DiskFull(Vec<HostIndex>),
    /// Other programs take this share of the processors that all hosts share.
    Busy(Share),
}

impl WorldFault {
    /// The name of the fault in scenarios and messages.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Crash(_) => "crash",
            Self::Kill(_) => "kill",
            Self::Restart(..) => "restart",
            Self::Leave(_) => "leave",
            Self::Drain(_) => "drain",
            Self::Split(_) => "split",
            Self::Cut(..) => "cut",
            Self::Reroute(..) => "reroute",
            Self::Loss(_) => "loss",
            Self::LossAt(..) => "loss_at",
            Self::Freeze(_) => "freeze",
            Self::Stop(_) => "stop",
            Self::Readdress(_) => "readdress",
            Self::Misadvertise(_) => "misadvertise",
            Self::Block(_) => "block",
            Self::Isolate(_) => "isolate",
            Self::Refuse(_) => "refuse",
            Self::Slow(..) => "slow",
            Self::ClockRate(..) => "clock_rate",
            Self::ClockStep(..) => "clock_step",
            Self::DiskFull(_) => "disk_full",
            Self::Busy(_) => "busy",
        }
    }

    /// Name and value of the counter that shows the effect of the fault. `None` for faults that take effect at once.
    fn effect_counter(&self, fates: &WorldCounters) -> Option<(&'static str, u64)> {
        Some(match self {
            Self::Crash(_) | Self::Kill(_) | Self::Restart(..) | Self::Leave(_) | Self::Drain(_) | Self::Busy(_) => {
                return None;
            }
            Self::Readdress(_) | Self::Misadvertise(_) => return None,
            Self::Split(_) | Self::Cut(..) | Self::Isolate(_) => ("datagrams stopped", fates.cut),
            Self::Loss(_) | Self::LossAt(..) => ("datagrams lost", fates.lost),
            Self::Refuse(_) => ("datagrams refused", fates.refused),
            Self::Freeze(_) | Self::Stop(_) => ("packets and wake-ups held", fates.held + fates.wakes_missed),
            Self::Block(_) => ("packets held", fates.held),
            Self::Slow(..) | Self::Reroute(..) => ("packets slowed", fates.slowed),
            Self::ClockRate(..) => ("inputs with a wrong clock", fates.skewed_inputs),
            Self::ClockStep(..) => ("starts with a wrong clock", fates.stepped_starts),
            Self::DiskFull(_) => ("starts with an old state", fates.stale_starts),
        })
    }

    /// Injects the fault into `world`.
    ///
    /// # Errors
    /// The error says why the fault is impossible. Some hosts may then already be affected by the fault.
    pub fn inject(&self, world: &mut World) -> Result<ActiveFault, FaultError> {
        let before = self.effect_counter(&world.fates()).map_or(0, |(_, count)| count);
        let what = self.name();
        let hosts = self.hosts();
        if hosts.is_some_and(<[HostIndex]>::is_empty) {
            return Err(FaultError::NoHosts { what });
        }
        hosts.unwrap_or_default().iter().try_for_each(|&host| self.check_host(host, world))?;
        for &host in hosts.unwrap_or_default() {
            self.inject_at(host, world)?;
        }
        match self {
            Self::Split(groups) if groups.iter().all(Vec::is_empty) => return Err(FaultError::NoHosts { what }),
            Self::Split(groups) => world.partition(groups),
            Self::Cut(from, to) if from.is_empty() || to.is_empty() => return Err(FaultError::NoHosts { what }),
            Self::Cut(from, to) => pairs(from, to).for_each(|(from, to)| world.cut(from, to)),
            Self::Reroute(one, other, by) => reroute(world, one, other, by.0),
            Self::Loss(share) => world.set_loss(share.0),
            Self::Busy(share) => world.set_busy(share.0),
            _ => {}
        }
        Ok(ActiveFault { fault: self.clone(), before })
    }

    /// The hosts that the fault affects one by one. `None` for faults of links, partitions and the shared machine.
    pub(crate) fn hosts(&self) -> Option<&[HostIndex]> {
        match self {
            Self::Crash(hosts)
            | Self::Kill(hosts)
            | Self::Restart(hosts, _)
            | Self::Leave(hosts)
            | Self::Drain(hosts)
            | Self::LossAt(hosts, _)
            | Self::Freeze(hosts)
            | Self::Stop(hosts)
            | Self::Readdress(hosts)
            | Self::Misadvertise(hosts)
            | Self::Block(hosts)
            | Self::Isolate(hosts)
            | Self::Refuse(hosts)
            | Self::Slow(hosts, _)
            | Self::ClockRate(hosts, _)
            | Self::ClockStep(hosts, _)
            | Self::DiskFull(hosts) => Some(hosts),
            Self::Split(_) | Self::Cut(..) | Self::Reroute(..) | Self::Loss(_) | Self::Busy(_) => None,
        }
    }

    /// Checks that the fault is possible at `host`.
    fn check_host(&self, host: HostIndex, world: &World) -> Result<(), FaultError> {
        let what = self.name();
        if host >= world.host_count() {
            return Err(FaultError::NotRunning { what, host });
        }
        let needs_process = matches!(
            self,
            Self::Crash(_)
                | Self::Kill(_)
                | Self::Leave(_)
                | Self::Drain(_)
                | Self::Freeze(_)
                | Self::Stop(_)
                | Self::Block(_)
        );
        let runs = match self {
            Self::Crash(_) | Self::Kill(_) => world.node(host).is_some(),
            _ => world.ground_truth().runs_normally(host),
        };
        if needs_process && !runs {
            return Err(FaultError::NotRunning { what, host });
        }
        if matches!(self, Self::Restart(..)) && world.node(host).is_some() {
            return Err(FaultError::Running { what, host });
        }
        Ok(())
    }

    fn inject_at(&self, host: HostIndex, world: &mut World) -> Result<(), FaultError> {
        // A list may name a host twice.
        self.check_host(host, world)?;
        match self {
            Self::Crash(_) => world.crash(host),
            Self::Kill(_) => world.kill(host),
            Self::Restart(_, RestartWith::Data) => world.restart(host),
            Self::Restart(_, RestartWith::Nothing) => world.replace(host),
            Self::Restart(_, RestartWith::Id) => world.restart_without_data(host),
            Self::Leave(_) => {
                world.leave(host).map_err(|error| FaultError::Refused { host, why: error.to_string() })?;
            }
            Self::Drain(_) => {
                let drained = world.drain(host, DRAIN_WITHIN);
                drained.map_err(|error| FaultError::Refused { host, why: error.to_string() })?;
            }
            Self::LossAt(_, share) => world.set_loss_at(host, share.0),
            Self::Freeze(_) => world.freeze(host),
            Self::Stop(_) => world.pause_process(host),
            Self::Readdress(_) => world.readdress(host),
            Self::Misadvertise(_) => world.set_misadvertising(host, true),
            Self::Block(_) => world.block(host),
            Self::Isolate(_) => world.set_isolated(host, true),
            Self::Refuse(_) => world.set_refusing(host, true),
            Self::Slow(_, by) => world.set_slowness(host, by.0),
            Self::ClockRate(_, rate) => world.set_clock_rate(host, *rate),
            Self::ClockStep(_, by_secs) => world.step_clock(host, *by_secs),
            Self::DiskFull(_) => world.set_disk_full(host, true),
            Self::Split(_) | Self::Cut(..) | Self::Reroute(..) | Self::Loss(_) | Self::Busy(_) => {}
        }
        Ok(())
    }
}

/// A fault that was injected. Faults that last can be ended with [`end`](Self::end).
#[derive(Clone, Debug)]
pub struct ActiveFault {
    fault: WorldFault,
    before: u64,
}

impl ActiveFault {
    /// The name of the fault in scenarios and messages.
    pub(crate) fn name(&self) -> &'static str {
        self.fault.name()
    }

    /// Ends the fault. Its consequences stay: crashed hosts stay down.
    pub fn end(&self, world: &mut World) {
        match &self.fault {
            WorldFault::Misadvertise(hosts) => hosts.iter().for_each(|&host| world.set_misadvertising(host, false)),
            WorldFault::Split(_) => world.end_partition(),
            WorldFault::Cut(from, to) => pairs(from, to).for_each(|(from, to)| world.end_cut(from, to)),
            WorldFault::Reroute(one, other, _) => reroute(world, one, other, Duration::ZERO),
            WorldFault::Loss(_) => world.set_loss(0.0),
            WorldFault::Busy(_) => world.set_busy(0.0),
            WorldFault::LossAt(hosts, _) => hosts.iter().for_each(|&host| world.set_loss_at(host, 0.0)),
            WorldFault::Freeze(hosts) | WorldFault::Stop(hosts) | WorldFault::Block(hosts) => {
                hosts.iter().for_each(|&host| world.resume(host));
            }
            WorldFault::Isolate(hosts) => hosts.iter().for_each(|&host| world.set_isolated(host, false)),
            WorldFault::Refuse(hosts) => hosts.iter().for_each(|&host| world.set_refusing(host, false)),
            WorldFault::Slow(hosts, _) => hosts.iter().for_each(|&host| world.set_slowness(host, Duration::ZERO)),
            WorldFault::ClockRate(hosts, _) => hosts.iter().for_each(|&host| world.set_clock_rate(host, 1.0)),
            WorldFault::DiskFull(hosts) => hosts.iter().for_each(|&host| world.set_disk_full(host, false)),
            WorldFault::Crash(_)
            | WorldFault::Kill(_)
            | WorldFault::Restart(..)
            | WorldFault::Leave(_)
            | WorldFault::Drain(_)
            | WorldFault::Readdress(_)
            | WorldFault::ClockStep(..) => {}
        }
    }

    /// Checks that the fault had an effect. A fault without effect tests nothing.
    ///
    /// # Errors
    /// The error names the counter that would have shown an effect.
    pub fn had_effect(&self, world: &World) -> Result<(), FaultError> {
        match self.fault.effect_counter(&world.fates()) {
            Some((shows, count)) if count <= self.before => Err(FaultError::NoEffect { what: self.name(), shows }),
            _ => Ok(()),
        }
    }
}

fn reroute(world: &mut World, one: &[HostIndex], other: &[HostIndex], by: Duration) {
    pairs(one, other).chain(pairs(other, one)).for_each(|(from, to)| world.reroute(from, to, by));
}

/// All directed pairs of a host in `from` and another host in `to`.
pub(crate) fn pairs<'a>(
    from: &'a [HostIndex],
    to: &'a [HostIndex],
) -> impl Iterator<Item = (HostIndex, HostIndex)> + 'a {
    from.iter().flat_map(move |&one| to.iter().map(move |&other| (one, other))).filter(|(one, other)| one != other)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::world::WorldConfig;

    fn world(nodes: usize) -> World {
        let mut world = World::new(WorldConfig::new(1));
        let first = world.add_node(&[]);
        (1..nodes).for_each(|_| {
            world.add_node(&[first]);
        });
        world.run_for(Duration::from_secs(5));
        world
    }

    #[test]
    fn every_fault_that_lasts_shows_and_ends() {
        let faults = [
            WorldFault::Split(vec![vec![0, 1]]),
            WorldFault::Cut(vec![0], vec![1, 2, 3, 4]),
            WorldFault::Reroute(vec![0, 1], vec![2, 3, 4], Span::from_millis(100)),
            WorldFault::Loss(Share(0.5)),
            WorldFault::LossAt(vec![1], Share(0.9)),
            WorldFault::Freeze(vec![2]),
            WorldFault::Block(vec![2]),
            WorldFault::Isolate(vec![3]),
            WorldFault::Refuse(vec![3]),
            WorldFault::Slow(vec![1, 2], Span::from_millis(50)),
            WorldFault::ClockRate(vec![1], 1.5),
        ];
        for fault in faults {
            let mut world = world(5);
            let lasting = fault.inject(&mut world).expect("all five run");
            assert!(lasting.had_effect(&world).is_err(), "{}: no time has passed", fault.name());
            world.run_for(Duration::from_secs(4));
            lasting.end(&mut world);
            assert_eq!(lasting.had_effect(&world), Ok(()), "{}", fault.name());
            let settled = world.run_until_settled(Duration::from_secs(60));
            assert!(settled.is_some(), "{}: {:?}", fault.name(), crate::world::check::settled(&world));
        }
    }

    #[test]
    fn wrong_wall_clocks_and_full_disks_show_at_the_next_start() {
        for fault in [WorldFault::ClockStep(vec![2], -3_600), WorldFault::DiskFull(vec![2])] {
            let mut world = world(4);
            let lasting = fault.inject(&mut world).expect("it runs");
            assert!(lasting.had_effect(&world).is_err());
            WorldFault::Crash(vec![2]).inject(&mut world).expect("it runs");
            world.run_for(Duration::from_secs(2));
            WorldFault::Restart(vec![2], RestartWith::Data).inject(&mut world).expect("it is stopped");
            assert_eq!(lasting.had_effect(&world), Ok(()), "{}", fault.name());
            assert!(world.run_until_settled(Duration::from_secs(30)).is_some(), "{}", fault.name());
        }
    }

    #[test]
    fn a_frozen_process_sends_nothing_until_it_is_resumed() {
        let mut world = world(4);
        let frozen = WorldFault::Freeze(vec![3]).inject(&mut world).expect("it runs");
        let sent = world.traffic_of(3);
        world.run_for(Duration::from_secs(3));
        assert_eq!(world.traffic_of(3).datagrams, sent.datagrams);
        frozen.end(&mut world);
        world.run_for(Duration::from_secs(3));
        assert!(world.traffic_of(3).datagrams > sent.datagrams);
    }

    #[test]
    fn an_impossible_fault_is_an_error_with_its_name() {
        let mut world = world(3);
        let error = WorldFault::Restart(vec![1], RestartWith::Data).inject(&mut world).expect_err("it runs");
        assert!(error.to_string().contains("host 1 runs"), "{error}");
        WorldFault::Crash(vec![1]).inject(&mut world).expect("it runs");
        assert_eq!(
            WorldFault::Crash(vec![1]).inject(&mut world).expect_err("it is stopped"),
            FaultError::NotRunning { what: "crash", host: 1 }
        );
        assert!(WorldFault::Leave(Vec::new()).inject(&mut world).is_err());
    }
}
