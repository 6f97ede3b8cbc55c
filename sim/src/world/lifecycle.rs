//! The process on a host: its start, its wake-ups, its end.

use std::time::Duration;

use rand::RngExt;
use tidings_core::effect::Input;
use tidings_core::membership::{Epoch, Generation, Peer};
use tidings_core::node::Config;
use tidings_core::view::View;

use super::event_view::EventView;
use super::host::ProcessPause;
use super::{HostIndex, HostSoftware, World, WorldEvent};
use crate::world::foca_node::FocaNode;
use crate::world::process::Process;

/// Maximum number of wake-ups of one host at the same simulated time. A node that asks for more would never let time go
/// on.
const WAKES_PER_MOMENT_MAX: u32 = 1_000;

impl World {
    pub(super) fn start(&mut self, index: HostIndex) {
        let (nonce, seed) = (self.net.rng.random(), self.net.rng.random());
        assert!(self.hosts[index].node.is_none(), "host {index} runs already");
        assert!(self.hosts.at(self.hosts[index].addr) == Some(index), "another host has the address of host {index}");
        self.prepare(index);
        let host = &self.hosts[index];
        let now = host.clock.local(self.net.now);
        let id = host.id;
        let addr = host.advertised();
        let epoch = host.epoch;
        let name = host.name.clone();
        let process = match &self.config.mode {
            HostSoftware::Tidings(tuning) => {
                let mut tuning = tuning.clone();
                tuning.wire_newest = host.wire_newest.unwrap_or(tuning.wire_newest);
                let config = Config {
                    cluster: self.cluster_name(index),
                    name,
                    zone: host.zone.clone(),
                    addr,
                    id,
                    epoch,
                    nonce,
                    seed,
                    must_join: false,
                    seeds: host.seeds.clone(),
                    remembered: host.remembered.clone(),
                    tuning,
                };
                let mut node = self.new_node(index, config, now);
                self.messaging.iter().for_each(|programs| node.set_message_retention(programs.retention));
                Process::Tidings(Box::new(node))
            }
            HostSoftware::Foca(settings, members) => {
                let me = Peer { id, addr, generation: Generation::first(epoch), nonce };
                let seeds = host.seeds.iter().filter_map(|seed| self.node(self.hosts.at(*seed)?)).map(Process::peer);
                let seeds = seeds.collect();
                Process::Foca(Box::new(FocaNode::new(me, name, settings, *members, seeds, seed, now)))
            }
        };
        self.report_log.started(self.net.now, index, process.peer().id, epoch);
        self.hosts[index].node = Some(process);
        self.start_gateway(index);
        self.handle_network_input(index, Input::Wake);
    }

    pub(super) fn stop(&mut self, index: HostIndex) {
        self.departures += 1;
        self.stop_gateway(index);
        self.end_instances(index);
        self.answers.log_stop(self.net.now, index);
        let host = &mut self.hosts[index];
        if let Some(node) = host.node.take() {
            if !host.is_disk_full {
                let addrs = node.present_members().into_iter().map(|peer| peer.addr);
                host.remembered = addrs.filter(|addr| *addr != node.peer().addr).collect();
            }
            self.report_log.stopped(self.net.now, index, host.is_leaving);
        }
        host.registered.clear();
        host.wake.at = None;
        host.wake.number += 1;
        self.end_pause(index);
        self.update_anomaly(index);
    }

    /// Ends a process whose host goes on, closes its connections, and refuses datagrams from now on.
    pub(super) fn exit(&mut self, index: HostIndex) {
        self.close_exports(index);
        self.stop(index);
        self.hosts[index].refuses = true;
    }

    pub(super) fn wake(&mut self, index: HostIndex, number: u64) {
        let now = self.net.now;
        let host = &mut self.hosts[index];
        if host.wake.number != number {
            return;
        }
        host.wake.at = None;
        if !host.wants_wake_by(now) {
            return self.plan_wake(index);
        }
        if host.wake.moment < now {
            host.wake.moment = now;
            host.wake.count = 0;
        }
        host.wake.count += 1;
        if host.wake.count > WAKES_PER_MOMENT_MAX {
            self.fail(index, format!("asked to be woken at the same moment more than {WAKES_PER_MOMENT_MAX} times"));
        }
        self.handle_network_input(index, Input::Wake);
    }

    /// Asks the node for its next wake-up, and plans it.
    pub(super) fn arm(&mut self, index: HostIndex) {
        let host = &mut self.hosts[index];
        host.wake.wanted = host.node.as_ref().and_then(Process::next_wake);
        self.plan_wake(index);
    }

    /// If an earlier wake-up is planned, nothing changes now: that one calls this function again.
    fn plan_wake(&mut self, index: HostIndex) {
        let host = &mut self.hosts[index];
        if matches!(host.hold, ProcessPause::Frozen(_) | ProcessPause::Stopped(_)) {
            return;
        }
        let Some(at) = host.wake.wanted else { return };
        let at = host.clock.world(at).max(self.net.now);
        if host.wake.at.is_some_and(|armed| armed <= at) {
            return;
        }
        host.wake.at = Some(at);
        host.wake.number += 1;
        let number = host.wake.number;
        let late =
            self.net.processors.as_ref().map_or(Duration::ZERO, |processors| processors.lateness(&mut self.net.rng));
        self.net.queue.push(at + late, WorldEvent::Wake { host: index, number });
    }

    /// Prepares a host for its next process: derives the epoch from data directory and wall clock, and resets the state
    /// of the last process.
    fn prepare(&mut self, index: HostIndex) {
        let failover_order = self.failover_order(index);
        let host = &mut self.hosts[index];
        let lawful: Epoch = (host.unix_ms(self.net.now) / 1_000).max(host.saved_epoch + 1);
        host.epoch = host.forced_epoch.take().unwrap_or(lawful);
        if host.is_disk_full {
            self.net.fates.stale_starts += 1;
        } else {
            host.saved_epoch = host.epoch;
        }
        self.net.fates.stepped_starts += u64::from(host.wall_offset_secs != 0);
        host.start += 1;
        host.refuses = false;
        host.is_leaving = false;
        host.drains_since = None;
        host.ready_at = None;
        host.fatal = None;
        host.undelivered_at = None;
        host.hold = ProcessPause::Running;
        host.highest.clear();
        host.withdrawn.clear();
        let is_followed = matches!(self.config.mode, HostSoftware::Tidings(_)) && EventView::is_kept_for(index);
        // Attached programs check their own views, which keep a member during its planned restart.
        host.event_view = (is_followed && self.for_programs.is_none()).then(EventView::default);
        host.view = (index < self.config.views).then(View::new);
        if let Some(view) = &mut host.view {
            view.fail_over_to(failover_order);
        }
        host.fingerprints = (0, 0, 0);
    }
}
