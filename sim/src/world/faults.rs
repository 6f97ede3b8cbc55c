//! The faults that can be injected into hosts and links, and how to end them.

use std::time::Duration;

use rand::RngExt;
use rand::seq::IndexedRandom;
use tidings_core::effect::Input;
use tidings_core::membership::{Epoch, NodeId};
use tidings_core::records::Key;
use tidings_core::wire::{FALSE_STATEMENTS, WIRE_REQUIRED, forge};

use super::host::{LocalClock, ProcessPause, SimulatedHost, moved};
use super::{HostIndex, World, WorldEvent};
use crate::world::link::LinkConfig;

/// How many events may wait for a frozen or blocked process. Further datagrams are dropped, as with a socket buffer of
/// some 200 KiB.
const HELD_MAX: usize = 1_000;

impl World {
    /// Ends the process on `host` without a leave message. Its registrations are lost; its data directory stays.
    ///
    /// # Panics
    /// If no process runs on `host`.
    pub fn crash(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("crash {host}"));
        assert!(self.hosts[host].node.is_some(), "host {host} does not run");
        self.stop(host);
    }

    /// Kills the process on `host`, while the host itself goes on. So the host refuses datagrams from now on, and
    /// closes the idle connections of the process.
    ///
    /// # Panics
    /// If no process runs on `host`.
    pub fn kill(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("kill {host}"));
        let killed = self.hosts[host].node.as_ref().unwrap_or_else(|| panic!("host {host} does not run"));
        let (id, addrs): (_, Vec<_>) = (killed.peer().id, killed.neighbours().map(|peer| peer.addr).collect());
        let is_connected = |other: &SimulatedHost| {
            let connects = other.node.as_ref().is_some_and(|node| node.neighbours().any(|peer| peer.id == id));
            connects || (other.node.is_some() && addrs.contains(&other.addr))
        };
        let others: Vec<_> = (0..self.hosts.len()).filter(|&other| is_connected(&self.hosts[other])).collect();
        self.exit(host);
        for other in others {
            self.net.send_notice(host, other, WorldEvent::Disconnected { to: other, from: id });
        }
    }

    /// Starts a stopped host again with its data directory: the same id, the next epoch, and the addresses of members
    /// that it remembers.
    ///
    /// # Panics
    /// If a process runs on `host`.
    pub fn restart(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("restart {host}"));
        self.start(host);
    }

    /// Starts a stopped host again from an old copy of its data directory, with the given epoch. If `moves` is true,
    /// the host also gets a new address.
    ///
    /// # Panics
    /// If a process runs on `host`.
    pub fn restore(&mut self, host: HostIndex, epoch: Epoch, moves: bool) {
        self.trace.fault(self.net.now, &format!("restore {host} {epoch} {moves}"));
        self.hosts[host].forced_epoch = Some(epoch);
        if moves {
            self.hosts[host].addr = moved(self.hosts[host].addr);
        }
        self.start(host);
    }

    /// Adds a host with a copy of the data directory of `original`, and starts a node on it.
    ///
    /// # Panics
    /// If there are [`HOSTS_MAX`](super::HOSTS_MAX) hosts already.
    pub fn add_clone(&mut self, original: HostIndex) -> HostIndex {
        self.trace.fault(self.net.now, &format!("clone {original}"));
        let seeds = self.hosts[original].seeds.clone();
        let (id, epoch) = (self.hosts[original].id, self.hosts[original].epoch);
        let host = self.hosts.add(self.net.link.zone(self.hosts.len()), seeds, id);
        self.hosts[host].forced_epoch = Some(epoch + 1);
        self.start(host);
        host
    }

    /// Starts a stopped host without its data directory: a new member, with a new id, at the old address. Its epoch is
    /// still larger than the old one, because it comes from the wall clock.
    ///
    /// # Panics
    /// If a process runs on `host`.
    pub fn replace(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("replace {host}"));
        self.hosts[host].id = NodeId(self.net.rng.random());
        self.hosts[host].remembered.clear();
        self.hosts[host].saved_epoch = 0;
        self.start(host);
    }

    /// Starts a stopped host without its data directory, but with its old id, as if the configuration set the id. Only
    /// the wall clock makes its epoch larger than the old one.
    ///
    /// # Panics
    /// If a process runs on `host`.
    pub fn restart_without_data(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("restart {host} without data"));
        self.hosts[host].remembered.clear();
        self.hosts[host].saved_epoch = 0;
        self.start(host);
    }

    /// Freezes a machine, as a hypervisor may: the timers of its process and all incoming packets wait until
    /// [`resume`](Self::resume), and host probes get no answer.
    ///
    /// # Panics
    /// If the process is frozen or blocked already, or does not run.
    pub fn freeze(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("freeze {host}"));
        self.begin_pause(host, ProcessPause::Frozen(Vec::new()));
    }

    /// Pauses only the process, as a CPU quota, swapping or SIGSTOP do. It is like [`freeze`](Self::freeze), but
    /// the host answers host probes.
    ///
    /// # Panics
    /// If the process is paused or blocked already, or does not run.
    pub fn pause_process(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("stop {host}"));
        self.begin_pause(host, ProcessPause::Stopped(Vec::new()));
    }

    fn begin_pause(&mut self, host: HostIndex, pause: ProcessPause) {
        self.assert_runs_normally(host);
        self.hosts[host].hold = pause;
        self.hosts[host].held_since = Some(self.net.now);
        self.update_anomaly(host);
    }

    /// Records whether `host` has a fault of its own at this moment. Call it after every change of such a fault.
    pub(super) fn update_anomaly(&mut self, host: HostIndex) {
        let loses = self.net.link.is_isolated(host) || self.net.link.loss_at(host) > 0.0;
        let state = &mut self.hosts[host];
        let is_befallen = loses
            || state.misadvertises
            || (state.refuses && state.node.is_some())
            || !matches!(state.hold, ProcessPause::Running)
            || !state.slowness.is_zero();
        if is_befallen {
            if state.faults_began.is_empty() || state.recovered_at.is_some() {
                state.faults_began.push(self.net.now);
            }
            state.recovered_at = None;
        } else if !state.faults_began.is_empty() {
            state.recovered_at.get_or_insert(self.net.now);
        }
    }

    /// Blocks the network of a process: its timers run, but everything that it sends or receives waits until
    /// [`resume`](Self::resume). The Lifeguard paper calls this a block right before a send and right after a receive
    /// (Dadgar, Phillips and Currey 2018, section V).
    ///
    /// # Panics
    /// If the process is frozen or blocked already, or does not run.
    pub fn block(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("block {host}"));
        self.begin_pause(host, ProcessPause::Blocked { received: Vec::new(), sent: Vec::new() });
    }

    /// Ends a pause or a block. What waited is sent and handled now, in order; then the process wakes for overdue
    /// timers.
    pub fn resume(&mut self, host: HostIndex) {
        self.trace.fault(self.net.now, &format!("release {host}"));
        let (received, sent) = match self.end_pause(host) {
            ProcessPause::Running => return,
            ProcessPause::Frozen(held) | ProcessPause::Stopped(held) => (held, Vec::new()),
            ProcessPause::Blocked { received, sent } => (received, sent),
        };
        for datagram in sent {
            self.net.put_on_wire(host, datagram, &self.hosts);
        }
        for happening in received {
            self.handle_event(happening);
        }
        self.hosts[host].wake.at = None;
        self.arm(host);
        self.update_anomaly(host);
    }

    /// Marks the process as running normally, and records how long it was frozen or blocked. Returns the pause that
    /// ends.
    pub(super) fn end_pause(&mut self, host: HostIndex) -> ProcessPause {
        let state = &mut self.hosts[host];
        let now = self.net.now;
        state.holds.extend(state.held_since.take().map(|since| (since, now)));
        std::mem::take(&mut state.hold)
    }

    /// Cuts `host` off from all others while its timers run, as if its network card had stalled. If `is_isolated` is
    /// false, connects the host again.
    pub fn set_isolated(&mut self, host: HostIndex, is_isolated: bool) {
        self.trace.fault(self.net.now, &format!("isolate {host} {is_isolated}"));
        if !is_isolated {
            self.record_cut_end([host]);
        }
        self.net.link.set_isolated(host, is_isolated);
        self.update_anomaly(host);
    }

    /// From now on, a firewall refuses every datagram to `host`, as if no process had the port. If `refuses` is false,
    /// it lets them pass again.
    pub fn set_refusing(&mut self, host: HostIndex, refuses: bool) {
        self.trace.fault(self.net.now, &format!("refuse {host} {refuses}"));
        self.hosts[host].refuses = refuses;
        if refuses {
            self.hosts[host].held_since = Some(self.net.now);
        } else {
            self.end_pause(host);
        }
        self.update_anomaly(host);
    }

    /// From now on every datagram waits this long before it leaves `host` and after it arrived there.
    pub fn set_slowness(&mut self, host: HostIndex, slowness: Duration) {
        self.trace.fault(self.net.now, &format!("slow {host} {slowness:?}"));
        self.hosts[host].slowness = slowness;
        self.update_anomaly(host);
    }

    /// From now on whatever `host` sends or receives is lost with this probability.
    ///
    /// # Panics
    /// If `loss` is not within 0 to 1.
    pub fn set_loss_at(&mut self, host: HostIndex, loss: f64) {
        self.trace.fault(self.net.now, &format!("loss at {host} {loss}"));
        self.net.link.set_loss_at(host, loss);
        self.update_anomaly(host);
    }

    /// From now on the monotonic clock of `host` runs at this rate: 1.1 gains six seconds a minute.
    ///
    /// # Panics
    /// If the rate is not above zero.
    pub fn set_clock_rate(&mut self, host: HostIndex, rate: f64) {
        assert!(rate > 0.0, "a clock rate of {rate} is not above zero");
        self.trace.fault(self.net.now, &format!("clock rate {host} {rate}"));
        let now = self.net.now;
        let host_state = &mut self.hosts[host];
        host_state.clock = LocalClock { rate, at: now, shown_time: host_state.clock.local(now) };
        host_state.wake.at = None;
        self.arm(host);
    }

    /// Sets the wall clock of `host` forward by this many seconds, or back if negative. A running node never reads the
    /// wall clock, but the next start of the process derives its epoch from it.
    pub fn step_clock(&mut self, host: HostIndex, by_secs: i64) {
        self.trace.fault(self.net.now, &format!("clock step {host} {by_secs}"));
        self.hosts[host].wall_offset_secs += by_secs;
    }

    /// Makes the member on `host` send forged gossip to three others: a random false statement about a random member.
    ///
    /// # Panics
    /// If no process runs on `host`.
    pub fn send_forged_gossip(&mut self, host: HostIndex) {
        self.invariants.log_forged_gossip(self.net.now);
        let liar = self.hosts[host].node.as_ref().expect("it runs").peer();
        let truth = self.ground_truth();
        let others: Vec<HostIndex> = truth.others(host).filter(|other| truth.runs_normally(*other)).collect();
        let Some(&victim) = others.choose(&mut self.net.rng) else { return };
        let victim_peer = self.hosts[victim].node.as_ref().expect("it runs").peer();
        let key = self.hosts[victim].registered.first().cloned().unwrap_or_else(Key::member);
        let lie = self.net.rng.random_range(0..FALSE_STATEMENTS.len());
        let number = self.net.rng.random();
        self.trace.fault(self.net.now, &format!("{host} says of {victim}: {}", FALSE_STATEMENTS[lie]));
        let elsewhere = self.hosts[*others.choose(&mut self.net.rng).expect("there is the victim")].addr;
        let bytes = forge(lie, &self.cluster_name(host), &liar, (&victim_peer, &key), elsewhere, number);
        for other in others.sample(&mut self.net.rng, 3).copied().collect::<Vec<_>>() {
            // A node that rejects the datagram counts it in its own counters.
            let _ = self.handle_input(other, Input::Datagram { from: liar.addr, bytes: &bytes });
        }
    }

    /// Installs another software version on `host`: its next process speaks wire versions up to `wire`,
    /// and at least those that every member must read.
    pub fn install(&mut self, host: HostIndex, wire: u8) {
        self.trace.fault(self.net.now, &format!("install {host} {wire}"));
        self.hosts[host].wire_newest = Some(wire.max(WIRE_REQUIRED));
    }

    /// Sets whether the disk of `host` is full. While it is full, the data directory is not updated.
    pub fn set_disk_full(&mut self, host: HostIndex, is_full: bool) {
        self.trace.fault(self.net.now, &format!("disk full {host} {is_full}"));
        self.hosts[host].is_disk_full = is_full;
    }

    /// From now on, other programs take this share of the shared machine's processor time.
    pub fn set_busy(&mut self, share: f64) {
        self.trace.fault(self.net.now, &format!("busy {share}"));
        if let Some(processors) = &mut self.net.processors {
            processors.busy = share;
        }
    }

    /// Swaps the addresses of two stopped hosts, as a scheduler that reuses addresses may do.
    ///
    /// # Panics
    /// If either host runs.
    pub fn swap_addresses(&mut self, one: HostIndex, other: HostIndex) {
        self.trace.fault(self.net.now, &format!("swap the addresses of {one} and {other}"));
        assert!(self.hosts[one].node.is_none() && self.hosts[other].node.is_none(), "both hosts must be stopped");
        self.hosts.swap_addresses(one, other);
    }

    /// Separates groups of hosts from each other. Hosts in no group form one more group. Replaces an earlier partition.
    pub fn partition(&mut self, groups: &[Vec<HostIndex>]) {
        self.trace.fault(self.net.now, &format!("split {groups:?}"));
        self.net.link.partition(groups);
    }

    /// Stops all traffic from one host to another; the other direction stays open.
    pub fn cut(&mut self, from: HostIndex, to: HostIndex) {
        self.trace.fault(self.net.now, &format!("cut {from} {to}"));
        self.net.link.cut(from, to);
    }

    /// From now on, packets from one host to another take this much longer than on the original route.
    pub fn reroute(&mut self, from: HostIndex, to: HostIndex, by: Duration) {
        self.trace.fault(self.net.now, &format!("reroute {from} {to} {by:?}"));
        self.net.link.set_extra_delay(from, to, by);
    }

    /// Ends the [`cut`](Self::cut) from one host to another. A cut in the other direction stays.
    pub fn end_cut(&mut self, from: HostIndex, to: HostIndex) {
        self.trace.fault(self.net.now, &format!("mend {from} {to}"));
        self.record_cut_end([from, to]);
        self.net.link.end_cut(from, to);
    }

    /// Records which of `hosts` are cut off from most others at this moment. Call it before every repair of the
    /// network.
    fn record_cut_end(&mut self, hosts: impl IntoIterator<Item = HostIndex>) {
        if self.net.link.is_whole() {
            return;
        }
        for host in hosts {
            if self.ground_truth().is_unreachable_for_most(host) {
                self.hosts[host].cut_ended_at = Some(self.net.now);
            }
        }
    }

    /// Ends the partition. Cuts from one host to another stay.
    pub fn end_partition(&mut self) {
        self.trace.fault(self.net.now, "unite");
        self.record_cut_end(0..self.hosts.len());
        self.net.link.end_partition();
    }

    /// From now on, the links of these directed pairs of hosts (sender, receiver) have the properties `link`.
    ///
    /// # Errors
    /// The error says what is wrong with the configuration of the link.
    pub fn set_pairs(
        &mut self,
        link: LinkConfig,
        pairs: impl IntoIterator<Item = (HostIndex, HostIndex)>,
    ) -> Result<(), String> {
        self.net.link.set_pairs(link, pairs)
    }

    /// Ends every lasting fault: partitions, cuts, longer routes, isolation, packet loss, freezes, blocks, slowness,
    /// wrong addresses and clock rates, full disks, busy processors. Crashed hosts stay down.
    pub fn end_faults(&mut self) {
        self.trace.fault(self.net.now, "all faults end");
        self.record_cut_end(0..self.hosts.len());
        self.net.link.heal();
        self.net.link.clear_loss();
        self.gateways.set_loss(0.0);
        self.set_busy(0.0);
        for host in 0..self.hosts.len() {
            self.hosts[host].is_disk_full = false;
            self.hosts[host].slowness = Duration::ZERO;
            if !self.hosts[host].clock.is_accurate() {
                self.set_clock_rate(host, 1.0);
            }
            self.resume(host);
            if self.hosts[host].misadvertises {
                self.set_misadvertising(host, false);
            }
            if self.hosts[host].refuses && self.hosts[host].node.is_some() {
                self.set_refusing(host, false);
            }
            self.update_anomaly(host);
        }
    }

    /// Ends the partition, and every cut, longer route and isolation. Packet loss stays.
    pub fn heal(&mut self) {
        self.trace.fault(self.net.now, "heal");
        self.record_cut_end(0..self.hosts.len());
        self.net.link.heal();
        (0..self.hosts.len()).for_each(|host| self.update_anomaly(host));
    }

    /// From now on, every link loses datagrams with this probability, in addition to its own loss.
    ///
    /// # Panics
    /// If `loss` is not within 0 to 1.
    pub fn set_loss(&mut self, loss: f64) {
        self.trace.fault(self.net.now, &format!("loss {loss}"));
        self.net.link.set_loss(loss);
    }

    /// Loses the next `count` packets from or to `host`, beginning with one that it sends.
    pub(crate) fn lose_next_packets(&mut self, host: HostIndex, count: u32) {
        self.net.link.lose_next(host, count);
    }

    /// Loses the next `count` packets from `host`.
    pub(crate) fn lose_next_sent_packets(&mut self, host: HostIndex, count: u32) {
        self.net.link.lose_next_sent(host, count);
    }

    pub(crate) const fn has_forced_losses_left(&self) -> bool {
        self.net.link.has_forced_losses_left()
    }

    fn assert_runs_normally(&self, host: HostIndex) {
        assert!(self.hosts[host].node.is_some(), "host {host} does not run");
        assert!(matches!(self.hosts[host].hold, ProcessPause::Running), "host {host} is frozen or blocked already");
    }

    /// Stores an event that a frozen or blocked process cannot handle now. Returns the event if it can be handled.
    pub(super) fn store_if_paused(&mut self, happening: WorldEvent) -> Option<WorldEvent> {
        let Some(host) = self.net.host_of(&happening) else { return Some(happening) };
        let held = match &mut self.hosts[host].hold {
            ProcessPause::Running => return Some(happening),
            ProcessPause::Blocked { .. } if happening.is_timer() => return Some(happening),
            ProcessPause::Frozen(held) | ProcessPause::Stopped(held) | ProcessPause::Blocked { received: held, .. } => {
                held
            }
        };
        match &happening {
            // Wake-ups need not be stored: `resume` plans a new one.
            WorldEvent::Wake { .. } => self.net.fates.wakes_missed += 1,
            WorldEvent::Datagram { .. } if held.len() >= HELD_MAX => self.net.fates.held_dropped += 1,
            _ => {
                self.net.fates.held += 1;
                held.push(happening);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::super::ground_truth::ANOMALOUS_AFTER_FAULT;
    use super::*;
    use crate::world::WorldConfig;

    /// A world of five nodes.
    fn world() -> World {
        let mut world = World::new(WorldConfig::new(1));
        let first = world.add_node(&[]);
        for _ in 1..5 {
            world.add_node(&[first]);
        }
        world
    }

    #[test]
    fn a_crash_ends_a_freeze() {
        let mut world = world();
        world.freeze(4);
        world.run_for(Duration::from_secs(5));
        world.crash(4);
        assert_eq!(world.ground_truth().holds().count(), 1);
        world.restart(4);
        assert!(world.ground_truth().is_anomalous(4), "it had a fault a moment ago");
        world.run_for(ANOMALOUS_AFTER_FAULT);
        assert!(!world.ground_truth().is_anomalous(4));
    }

    #[test]
    fn every_repair_records_that_a_host_was_cut_off() {
        type Change = fn(&mut World);
        let cut: Change = |world| (0..4).for_each(|other| world.cut(4, other));
        let isolate: Change = |world| world.set_isolated(4, true);
        let split: Change = |world| world.partition(&[vec![4]]);
        let repairs: [(&str, Change, Change); 5] = [
            ("end_cut", cut, |world| (0..4).for_each(|other| world.end_cut(4, other))),
            ("set_isolated", isolate, |world| world.set_isolated(4, false)),
            ("end_partition", split, World::end_partition),
            ("end_faults", split, World::end_faults),
            ("heal", split, World::heal),
        ];
        for (name, begin, repair) in repairs {
            let mut world = world();
            begin(&mut world);
            world.run_for(Duration::from_secs(5));
            repair(&mut world);
            assert!(world.ground_truth().is_cut_off(4, 0), "{name}: a node may still report what it observed before");
            assert!(!world.ground_truth().is_cut_off(1, 0), "{name}");
            world.run_for(Duration::from_secs(3));
            assert!(!world.ground_truth().is_cut_off(4, 0), "{name}");
        }
    }

    #[test]
    fn an_isolated_host_is_no_longer_anomalous_a_minute_after_heal() {
        let mut world = world();
        world.set_isolated(4, true);
        world.run_for(Duration::from_secs(5));
        world.heal();
        assert!(world.ground_truth().is_anomalous(4));
        world.run_for(ANOMALOUS_AFTER_FAULT);
        assert!(!world.ground_truth().is_anomalous(4));
    }
}
