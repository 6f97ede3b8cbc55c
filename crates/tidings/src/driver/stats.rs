//! The metrics of a member in one list: those of its node, socket, streams, driver and view.

use std::time::Duration;

use super::gate::Gate;
use crate::net::socket_stats::SocketStats;
use crate::net::streams::StreamStats;
use crate::store::recorder::RecordStats;
use crate::trust::seal::SealStats;
use tidings_core::counters;
use tidings_core::counters::Counters;
use tidings_core::declared_counter::{DeclaredCounter, LabeledFamily};
use tidings_core::histogram::Histogram;
use tidings_core::node::{Node, QueueLengths};
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::view::Sizes;

/// If a timer fires more than this much too late, this process has stalled. That is counted and logged.
pub(crate) const STALL: Duration = Duration::from_millis(250);

counters! {
    /// Metrics of a driver.
    pub struct DriverStats(u64) {
        /// Iterations of the member's event loop.
        turns: "driver_iterations" => Counter,
        /// Timers that fired more than 250 ms late, because the process stalled.
        stalls: "driver_stalls" => Counter,
        /// Longest delay of a timer.
        stall_longest_ms: "driver_stall_longest_ms" => Converted("tidings_driver_stall_longest_seconds", 1e-3),
        /// Datagrams that can never be sent to their address.
        sends_failed: "driver_sends_failed" => Counter,
        /// Datagrams to silent addresses that were not sent, because half of the send buffer was in use.
        sends_rationed: "driver_sends_rationed" => Counter,
        /// Outgoing requests that were refused because too many were open.
        requests_refused: "driver_outbound_requests_refused" => Limit("driver_outbound_requests", Reported),
        /// Incoming requests that were refused because too many were open.
        inbound_refused: "driver_inbound_requests_refused" => Limit("driver_inbound_requests", Reported),
        /// Keyrings of other members that were refused because their revision is too far above that of this member's
        /// keyring.
        keyrings_refused: "driver_keyrings_refused" => Limit("keyring_revisions", Reported),
        /// Instances that the saved view had no room for.
        saved_view_left_out => Gauge,
        /// 1 while the data directory cannot be written.
        state_unwritten => Gauge,
        /// 1 while a write to the data directory hangs.
        state_hanging => Gauge,
        /// Entries of damaged state files that were lost at the start, registered services aside.
        state_entries_lost => Gauge,
        /// Panics of this member's tasks: each is a bug.
        task_panics => Counter,
        /// Members to which this one should hold an idle connection.
        neighbours => Gauge,
        /// Members to which this one holds an idle connection.
        neighbours_connected => Gauge,
        /// TCP connections on which no member introduced itself, except host probes.
        neighbours_refused => Counter,
        /// Size of the messages that are kept for members that have missed them.
        kept_message_bytes: "messages_kept_bytes" => Gauge,
        /// Times that a subscriber lost messages because it read too slowly.
        slow_subscribers => Counter,
        /// Values of all members.
        values: "view_values" => Gauge,
        /// 1 while the watchdog finds that the program's runtime is blocked.
        runtime_stalled: "program_stalled" => Gauge,
        /// Times that the watchdog found the program's runtime blocked.
        runtime_stalls: "program_stalls" => Counter,
        /// Times that the program's runtime ran again after a stall.
        runtime_recoveries: "program_recoveries" => Counter,
        /// Runs of the program's own health checks that passed.
        checks_passed: "program_checks_passed" => Series(&PROGRAM_CHECKS, "passed"),
        /// Runs of the program's own health checks that failed, panicked or took too long.
        checks_failed: "program_checks_failed" => Series(&PROGRAM_CHECKS, "failed"),
        /// Health checks of the program whose last run failed.
        checks_failing: "program_checks_failing" => Gauge,
        /// Requests of operators that this member passed on, and that were answered.
        operator_requests_answered => Series(&OPERATOR_REQUESTS_SENT, "answered"),
        /// Requests of operators that this member passed on, and that got no answer.
        operator_requests_unanswered => Series(&OPERATOR_REQUESTS_SENT, "unanswered"),
        /// Questions for operators that failed at a member that is not reachable. Each also counts as a failed stream.
        operator_questions_to_lost_members => Counter,
        /// Requests of operators that came from other members, and were served.
        operator_requests_served => Series(&OPERATOR_REQUESTS_RECEIVED, "served"),
        /// Requests of operators that came from other members, and were refused.
        operator_requests_refused => Series(&OPERATOR_REQUESTS_RECEIVED, "refused"),
    }
}

const PROGRAM_CHECKS: LabeledFamily =
    LabeledFamily::counters("tidings_program_checks", "result", "Runs of the health checks that the program supplies.");
const OPERATOR_REQUESTS_SENT: LabeledFamily = LabeledFamily::counters(
    "tidings_operator_requests_sent",
    "result",
    "Requests of operators that were passed on to another member.",
);
const OPERATOR_REQUESTS_RECEIVED: LabeledFamily = LabeledFamily::counters(
    "tidings_operator_requests_received",
    "result",
    "Requests of operators that came from another member.",
);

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

counters! {
    /// The health of this member and of its cluster, as this member sees it.
    pub struct HealthStats(u64) {
        /// Local health score (Lifeguard): 0 is healthy, 8 is worst.
        score: "health_score" => Gauge,
        /// 1 while the local health score is so bad that this member suspects others later.
        overloaded => Gauge,
        /// Share of this member's recent probes that were answered.
        answered_permille: "probes_answered_permille" => Converted("tidings_probes_answered_ratio", 1e-3),
        /// 1 while no other member answers this one.
        cut_off: "isolated" => Gauge,
        /// Is 1 while so many members are lost that a partition is suspected.
        partition_suspected => Gauge,
        /// Median of the smoothed round-trip times to others.
        rtt_us_p50 => Converted("tidings_link_rtt_median_seconds", 1e-6),
        /// 99th percentile of the smoothed round-trip times to others.
        rtt_us_p99 => Converted("tidings_link_rtt_p99_seconds", 1e-6),
        /// How long this member has stalled recently, as it tells the others.
        stall_figure_ms => Converted("tidings_stall_figure_seconds", 1e-3),
        /// How long a silence of this member's machine is waited out.
        allowed_pause_ms => Converted("tidings_allowed_pause_seconds", 1e-3),
        /// Estimated time after which half of all crashes are known to every member, in milliseconds. The estimates are
        /// for the current settings, members and links. They include `machine_pause` and the usual stall figure, but no
        /// pause that coincides with a crash.
        estimated_detect_ms_p50 => Series(&ESTIMATED_DETECTION_SECONDS, "0.5"),
        /// Estimated time after which 99 of 100 crashes are known to every member, in milliseconds.
        estimated_detect_ms_p99 => Series(&ESTIMATED_DETECTION_SECONDS, "0.99"),
        /// Estimated time after which every crash is known to every member, in milliseconds. Lost datagrams can add to
        /// it.
        estimated_detect_ms_worst => Series(&ESTIMATED_DETECTION_SECONDS, "1"),
        /// Estimated datagrams per second that a member sends while nothing happens.
        estimated_idle_packets_per_min => Converted("tidings_estimated_idle_packet_rate", 1.0 / 60.0),
        /// Estimated bytes per second that a member sends while nothing happens.
        estimated_idle_bytes_per_s => Converted("tidings_estimated_idle_byte_rate", 1.0),
    }
}

const ESTIMATED_DETECTION_SECONDS: LabeledFamily = LabeledFamily::gauges(
    "tidings_estimated_detection_seconds",
    "share",
    "Estimated time within which all members know of this share of crashes, with the usual allowed pause.",
    1e-3,
);

impl HealthStats {
    pub(crate) fn of(node: &Node) -> Self {
        let mut rtts: Vec<u64> = node.rtts().map(|(_, rtt)| rtt.smoothed.as_micros() as u64).collect();
        rtts.sort_shared();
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

counters! {
    /// The program's work in progress, as the member's gate counts it; see
    /// [`Registry::gate`](crate::registry::Registry::gate).
    pub struct WorkStats(u64) {
        /// 1 once this member is draining.
        draining => Gauge,
        /// Calls inside the gate.
        calls: "work_calls" => Gauge,
        /// Jobs inside the gate.
        tasks: "work_tasks" => Gauge,
        /// Calls and jobs refused while draining.
        refused: "work_refused" => Counter,
    }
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
        self.declared().map(|(counter, value)| (counter.name, value))
    }

    /// Returns every metric with its declaration.
    pub fn declared(&self) -> impl Iterator<Item = (&'static DeclaredCounter, u64)> {
        self.health
            .declared()
            .chain(self.view.declared())
            .chain(self.node.declared())
            .chain(self.socket.declared())
            .chain(self.seal.declared())
            .chain(self.streams.declared())
            .chain(self.driver.declared())
            .chain(self.recording.declared())
            .chain(self.work.declared())
            .chain(self.queues.declared())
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
