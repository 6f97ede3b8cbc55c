//! The metrics of a member in one list: those of its node, socket, streams, driver and view.

use std::time::Duration;

use super::gate::Gate;
use crate::net::socket::{SocketStats, Traffic};
use crate::net::streams::StreamStats;
use crate::store::recorder::RecordStats;
use crate::trust::seal::SealStats;
use tidings_core::counters::Counters;
use tidings_core::histogram::Histogram;
use tidings_core::node::{Node, QueueLengths};
use tidings_core::view::Sizes;

/// If a timer fires more than this much too late, this process has stalled. That is counted and logged.
pub(crate) const STALL: Duration = Duration::from_millis(250);

/// Metrics of a driver.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct DriverStats {
    /// Turns of the driver's loop.
    pub turns: u64,
    /// Timers that fired more than [`STALL`] too late, because this process or its machine did not run.
    pub stalls: u64,
    /// The longest delay of a timer that fired more than [`STALL`] too late, in milliseconds.
    pub stall_longest_ms: u64,
    /// Datagrams that were not sent because they can never be sent to their address.
    pub sends_failed: u64,
    /// Datagrams to silent addresses that were not sent, because half of the send buffer was in use.
    pub sends_rationed: u64,
    /// Outgoing requests that were refused because too many were open.
    pub requests_refused: u64,
    /// Incoming requests that were refused because too many were open.
    pub inbound_refused: u64,
    /// Keyrings of other members that were refused because their revision is too far above that of this member's
    /// keyring.
    pub keyrings_refused: u64,
    /// Instances that did not fit into the saved view when it was last written, see
    /// [`VIEW_BYTES_MAX`](crate::store::saved_view::VIEW_BYTES_MAX).
    pub saved_view_left_out: u64,
    /// 1 while the state files in the data directory cannot be written.
    pub state_unwritten: u64,
    /// 1 while a write to the data directory hangs.
    pub state_hanging: u64,
    /// Entries of damaged state files that were lost at the start. Registered services are not counted here.
    pub state_entries_lost: u64,
    /// Panics of the member's tasks. Each is a bug.
    pub task_panics: u64,
    /// Members to which this one should hold an idle connection.
    pub neighbours: u64,
    /// Members to which this one holds an idle connection.
    pub neighbours_connected: u64,
    /// TCP connections on which no member of this cluster introduced itself.
    pub neighbours_refused: u64,
    /// The size of the messages that are kept for members that have missed them, in bytes.
    pub kept_message_bytes: u64,
    /// Times that a subscriber lost messages because it read too slowly.
    pub slow_subscribers: u64,
    /// The values of all members.
    pub values: u64,
    /// 1 while the watchdog finds that the program's runtime is blocked.
    pub runtime_stalled: u64,
    /// Times that the watchdog found the program's runtime blocked.
    pub runtime_stalls: u64,
    /// Times that the program's runtime ran again after a stall.
    pub runtime_recoveries: u64,
    /// Runs of the program's own health checks that passed.
    pub checks_passed: u64,
    /// Runs of the program's own health checks that failed, panicked or took too long.
    pub checks_failed: u64,
    /// The program's own health checks whose last run failed.
    pub checks_failing: u64,
    /// Requests of operators that this member passed on, and that were answered.
    pub operator_requests_answered: u64,
    /// Requests of operators that this member passed on, and that got no answer.
    pub operator_requests_unanswered: u64,
    /// Questions for operators, also about keys and for explanations, that failed at a member that is not reachable.
    pub operator_questions_to_lost_members: u64,
    /// Requests of operators that came from other members, and were served.
    pub operator_requests_served: u64,
    /// Requests of operators that came from other members, and were refused.
    pub operator_requests_refused: u64,
}

impl DriverStats {
    /// Records how late a timer fired.
    pub(crate) fn note_wake(&mut self, late: Duration) {
        if late <= STALL {
            return;
        }
        let late_ms = u64::try_from(late.as_millis()).unwrap_or(u64::MAX);
        self.stalls += 1;
        self.stall_longest_ms = self.stall_longest_ms.max(late_ms);
    }
}

/// The health of this member and of its cluster, as this member sees it.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct HealthStats {
    /// The local health score (Lifeguard, section IV.A): 0 is healthy, 8 is the worst.
    pub score: u64,
    /// 1 while the local health score is so bad that this member waits ten seconds before it suspects another. This
    /// member, its machine or its network is overloaded.
    pub overloaded: u64,
    /// The share of this member's recent probes that were answered, in thousandths.
    pub answered_permille: u64,
    /// 1 while no other member answers this one.
    pub cut_off: u64,
    /// 1 while a network partition is suspected.
    pub partition_suspected: u64,
    /// The median of the smoothed round-trip times to the members that were probed, in microseconds; 0 if none was.
    pub rtt_us_p50: u64,
    /// The 99th percentile of the smoothed round-trip times to the members that were probed, in microseconds; 0 if none
    /// was.
    pub rtt_us_p99: u64,
    /// The stall figure of this member, in milliseconds: how long it has stalled recently.
    pub stall_figure_ms: u64,
    /// How long members with the same settings wait out a silence of this member's machine, in milliseconds.
    pub allowed_pause_ms: u64,
    /// Estimated time after which half of all crashes are known to every member, in milliseconds. The estimates are for
    /// the current settings, members and links. They include `machine_pause` and the usual stall figure, but no pause
    /// that coincides with a crash.
    pub estimated_detect_ms_p50: u64,
    /// Estimated time after which 99 of 100 crashes are known to every member, in milliseconds.
    pub estimated_detect_ms_p99: u64,
    /// Estimated time after which every crash is known to every member, in milliseconds. Lost datagrams can add to it.
    pub estimated_detect_ms_worst: u64,
    /// Estimated number of datagrams that a member sends in a minute while nothing happens.
    pub estimated_idle_packets_per_min: u64,
    /// Estimated number of bytes that a member sends in a second while nothing happens.
    pub estimated_idle_bytes_per_s: u64,
}

impl HealthStats {
    pub(crate) fn of(node: &Node) -> Self {
        let mut rtts: Vec<u64> = node.rtts().map(|(_, rtt)| rtt.smoothed.as_micros() as u64).collect();
        rtts.sort_unstable();
        let at = |share: f64| {
            let index = (rtts.len() as f64 * share).ceil() as usize;
            rtts.get(index.saturating_sub(1)).copied().unwrap_or_default()
        };
        let promise = node.estimate();
        let pause = node.pause_allowance(node.peer().id).unwrap_or_default();
        let ms = |span: Duration| u64::try_from(span.as_millis()).unwrap_or(u64::MAX);
        Self {
            score: node.health().into(),
            overloaded: node.is_overloaded().into(),
            answered_permille: (node.answer_ratio() * 1_000.0).round() as u64,
            cut_off: node.is_cut_off().into(),
            partition_suspected: node.partition_since().is_some().into(),
            rtt_us_p50: at(0.5),
            rtt_us_p99: at(0.99),
            stall_figure_ms: ms(pause.measured),
            allowed_pause_ms: ms(pause.allowed),
            estimated_detect_ms_p50: ms(promise.detect_p50),
            estimated_detect_ms_p99: ms(promise.detect_p99),
            estimated_detect_ms_worst: ms(promise.detect_worst),
            estimated_idle_packets_per_min: (promise.packets_per_s * 60.0).round() as u64,
            estimated_idle_bytes_per_s: promise.bytes_per_s.round() as u64,
        }
    }
}

/// The program's work in progress, as the member's gate counts it; see
/// [`Registry::gate`](crate::registry::Registry::gate).
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct WorkStats {
    /// 1 once the member drains.
    pub draining: u64,
    /// Calls in progress.
    pub calls: u64,
    /// Tasks in progress.
    pub tasks: u64,
    /// Calls and tasks that were refused because the member drains.
    pub refused: u64,
}

impl WorkStats {
    pub(crate) fn of(gate: &Gate) -> Self {
        Self { draining: gate.is_closed().into(), calls: gate.calls(), tasks: gate.tasks(), refused: gate.refused() }
    }
}

/// All metrics of a member: what it has counted since its start, and what it holds now.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct MemberStats {
    /// Metrics of the node.
    pub node: Counters,
    /// Metrics of the socket.
    pub socket: SocketStats,
    /// Metrics of the streams.
    pub streams: StreamStats,
    /// Metrics of the driver.
    pub driver: DriverStats,
    /// The health of the member.
    pub health: HealthStats,
    /// Metrics of the seal, which encrypts datagrams.
    pub seal: SealStats,
    /// Metrics of the recording; all zero if the member is not recorded.
    pub recording: RecordStats,
    /// Sizes of the view.
    pub view: Sizes,
    /// The program's work in progress.
    pub work: WorkStats,
    /// Lengths of the node's queues and tables.
    pub queues: QueueLengths,
    /// The round-trip times of all answered probes. [`each`](Self::each) leaves them out.
    pub rtts: Histogram,
    /// How long the canaries of other members took to arrive here. [`each`](Self::each) leaves this out.
    pub propagation: Histogram,
}

/// The counters of a member since its start, and its current sizes. They have the names of `tidings stats`.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let registry = tidings::Registry::builder("demo", "shop").start().await?;
/// assert_eq!(registry.stats().await?.get("view_members"), Some(1));
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Stats(pub(crate) MemberStats);

impl Stats {
    /// The value with this name; `None` if there is no such name.
    pub fn get(&self, name: &str) -> Option<u64> {
        self.each().find_map(|(known, value)| (known == name).then_some(value))
    }

    /// Every value with its name.
    pub fn each(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.0.each()
    }
}

impl MemberStats {
    /// Returns every metric with its name.
    pub fn each(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.node
            .each()
            .chain(self.of_socket())
            .chain(self.of_streams())
            .chain(self.of_driver_and_view())
            .chain(self.of_recording())
            .chain(self.of_work())
            .chain(self.of_queues())
            .chain(self.seal.each())
    }

    fn of_socket(&self) -> [(&'static str, u64); 18] {
        let SocketStats { gossip_sent, gossip_received, quic_sent, quic_received, drops } = self.socket;
        let (datagrams, bytes) = (|traffic: Traffic| traffic.datagrams, |traffic: Traffic| traffic.bytes);
        [
            ("socket_gossip_sent_datagrams", datagrams(gossip_sent)),
            ("socket_gossip_sent_bytes", bytes(gossip_sent)),
            ("socket_gossip_received_datagrams", datagrams(gossip_received)),
            ("socket_gossip_received_bytes", bytes(gossip_received)),
            ("socket_quic_sent_datagrams", datagrams(quic_sent)),
            ("socket_quic_sent_bytes", bytes(quic_sent)),
            ("socket_quic_received_datagrams", datagrams(quic_received)),
            ("socket_quic_received_bytes", bytes(quic_received)),
            ("socket_drops_gossip_send_full", drops.gossip_send_full),
            ("socket_drops_gossip_send_refused", drops.gossip_send_refused),
            ("socket_drops_gossip_send_invalid", drops.gossip_send_invalid),
            ("socket_drops_quic_send", drops.quic_send),
            ("socket_drops_quic_queue_full", drops.quic_queue_full),
            ("socket_drops_quic_too_large", drops.quic_too_large),
            ("socket_drops_quic_unserved", drops.quic_unserved),
            ("socket_drops_empty", drops.empty),
            ("socket_echoed_errors", drops.echoed_errors),
            ("socket_icmp_errors", drops.icmp_errors),
        ]
    }

    fn of_streams(&self) -> [(&'static str, u64); 12] {
        let streams = &self.streams;
        [
            ("stream_outbound_connections", streams.outbound_connections as u64),
            ("stream_inbound_connections", streams.inbound_connections as u64),
            ("stream_outbound_requests", streams.asks),
            ("stream_outbound_requests_failed", streams.asks_failed),
            ("stream_outbound_requests_repeated", streams.asks_repeated),
            ("stream_handshakes", streams.handshakes),
            ("stream_handshakes_failed", streams.handshakes_failed),
            ("stream_inbound_refused", streams.inbound_refused),
            ("stream_inbound_failed", streams.inbound_failed),
            ("stream_connections_evicted", streams.evicted),
            ("stream_inbound_requests", streams.requests),
            ("stream_inbound_requests_refused", streams.requests_refused),
        ]
    }

    fn of_recording(&self) -> [(&'static str, u64); 3] {
        let RecordStats { inputs, bytes, ended_early } = self.recording;
        [("recording_inputs", inputs), ("recording_bytes", bytes), ("recording_ended_early", ended_early)]
    }

    fn of_work(&self) -> [(&'static str, u64); 4] {
        let WorkStats { draining, calls, tasks, refused } = self.work;
        [("draining", draining), ("work_calls", calls), ("work_tasks", tasks), ("work_refused", refused)]
    }

    fn of_queues(&self) -> [(&'static str, u64); 12] {
        // The pattern names each field, so that the compiler reports a new field that is missing here.
        let QueueLengths {
            rumors,
            repeats,
            contacts,
            orphan_records: limbo,
            leave_messages: goodbyes,
            tombstones,
            members,
            conversations,
            status_updates,
            awaited,
            suspicions,
            indirect_probes,
        } = self.queues;
        [
            ("queue_rumors", rumors as u64),
            ("queue_repeats", repeats as u64),
            ("queue_contacts", contacts as u64),
            ("queue_orphan_records", limbo as u64),
            ("queue_leave_messages", goodbyes as u64),
            ("queue_tombstones", tombstones as u64),
            ("queue_members", members as u64),
            ("queue_requests", conversations as u64),
            ("queue_status_updates", status_updates as u64),
            ("queue_probes", awaited as u64),
            ("queue_suspicions", suspicions as u64),
            ("queue_indirect_probes", indirect_probes as u64),
        ]
    }

    fn of_driver_and_view(&self) -> impl IntoIterator<Item = (&'static str, u64)> + use<> {
        let (driver, view) = (&self.driver, &self.view);
        [
            ("health_score", self.health.score),
            ("overloaded", self.health.overloaded),
            ("probes_answered_permille", self.health.answered_permille),
            ("isolated", self.health.cut_off),
            ("partition_suspected", self.health.partition_suspected),
            ("rtt_us_p50", self.health.rtt_us_p50),
            ("rtt_us_p99", self.health.rtt_us_p99),
            ("stall_figure_ms", self.health.stall_figure_ms),
            ("allowed_pause_ms", self.health.allowed_pause_ms),
            ("estimated_detect_ms_p50", self.health.estimated_detect_ms_p50),
            ("estimated_detect_ms_p99", self.health.estimated_detect_ms_p99),
            ("estimated_detect_ms_worst", self.health.estimated_detect_ms_worst),
            ("estimated_idle_packets_per_min", self.health.estimated_idle_packets_per_min),
            ("estimated_idle_bytes_per_s", self.health.estimated_idle_bytes_per_s),
            ("driver_iterations", driver.turns),
            ("driver_stalls", driver.stalls),
            ("driver_stall_longest_ms", driver.stall_longest_ms),
            ("driver_sends_failed", driver.sends_failed),
            ("driver_sends_rationed", driver.sends_rationed),
            ("driver_outbound_requests_refused", driver.requests_refused),
            ("driver_inbound_requests_refused", driver.inbound_refused),
            ("driver_keyrings_refused", driver.keyrings_refused),
            ("saved_view_left_out", driver.saved_view_left_out),
            ("state_unwritten", driver.state_unwritten),
            ("state_hanging", driver.state_hanging),
            ("state_entries_lost", driver.state_entries_lost),
            ("task_panics", driver.task_panics),
            ("neighbours", driver.neighbours),
            ("neighbours_connected", driver.neighbours_connected),
            ("neighbours_refused", driver.neighbours_refused),
            ("messages_kept_bytes", driver.kept_message_bytes),
            ("slow_subscribers", driver.slow_subscribers),
            ("view_values", driver.values),
            ("program_stalled", driver.runtime_stalled),
            ("program_stalls", driver.runtime_stalls),
            ("program_recoveries", driver.runtime_recoveries),
            ("program_checks_passed", driver.checks_passed),
            ("program_checks_failed", driver.checks_failed),
            ("program_checks_failing", driver.checks_failing),
            ("operator_requests_answered", driver.operator_requests_answered),
            ("operator_requests_unanswered", driver.operator_requests_unanswered),
            ("operator_questions_to_lost_members", driver.operator_questions_to_lost_members),
            ("operator_requests_served", driver.operator_requests_served),
            ("operator_requests_refused", driver.operator_requests_refused),
            ("view_members", view.members as u64),
            ("view_services", view.services as u64),
            ("view_instances", view.instances as u64),
            ("view_services_preserved", view.guarded as u64),
            ("view_mass_drops", view.mass_drops),
        ]
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn only_a_wake_that_is_much_too_late_is_a_stall() {
        let mut stats = DriverStats::default();
        stats.note_wake(STALL);
        assert_eq!(stats.stalls, 0);
        stats.note_wake(Duration::from_secs(8));
        stats.note_wake(Duration::from_secs(1));
        assert_eq!((stats.stalls, stats.stall_longest_ms), (2, 8_000));
    }

    #[test]
    fn every_figure_has_a_name_of_its_own() {
        let stats = MemberStats { view: Sizes { members: 3, ..Sizes::default() }, ..MemberStats::default() };
        let by_name: BTreeMap<_, _> = stats.each().collect();
        assert_eq!(by_name.len(), stats.each().count());
        assert_eq!(by_name["view_members"], 3);
    }
}
