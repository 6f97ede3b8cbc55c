//! The counters of streams.

use crate::counter::AtomicCounter;
use tidings_core::counters;
use tidings_core::declared_counter::LabeledFamily;

counters! {
    /// The live counters of the connections in one direction.
    live pub(super) struct StreamCounters(AtomicCounter, AtomicCounter::read) {}
    /// Counters of streams since their start, and how many connections are open now.
    pub struct StreamStats(u64) {
        /// Connections that this member opened, including those that are still being opened.
        outbound_connections: "stream_outbound_connections" => Series(&STREAM_CONNECTIONS, "out"),
        /// Connections that other members opened, including handshakes in progress.
        inbound_connections: "stream_inbound_connections" => Series(&STREAM_CONNECTIONS, "in"),
        /// Requests sent over streams.
        asks: "stream_outbound_requests" => Counter,
        /// Requests over streams that got no response.
        asks_failed: "stream_outbound_requests_failed" => Counter,
        /// Requests sent again: the connection was dead.
        asks_repeated: "stream_outbound_requests_repeated" => Counter,
        /// Handshakes begun.
        handshakes: "stream_handshakes" => Counter,
        /// Handshakes that this member began and that failed.
        handshakes_failed: "stream_handshakes_failed" => Series(&STREAM_HANDSHAKES_FAILED, "out"),
        /// Incoming connections that were refused because of a limit.
        inbound_refused: "stream_inbound_refused" => Limit("stream_connections", Harmless),
        /// Incoming handshakes that failed: from outsiders or other clusters, over broken links, or given up for newer
        /// ones.
        inbound_failed: "stream_inbound_failed" => Series(&STREAM_HANDSHAKES_FAILED, "in"),
        /// Connections closed to make room for others.
        evicted: "stream_connections_evicted" => Counter,
        /// Requests of other members received over streams.
        requests: "stream_inbound_requests" => Counter,
        /// Incoming requests that got no response: refused because of a limit or by the program, cancelled, or too
        /// slow.
        requests_refused: "stream_inbound_requests_refused" => Limit("stream_inbound_requests", Harmless),
    }
}

const STREAM_CONNECTIONS: LabeledFamily = LabeledFamily::gauges(
    "tidings_stream_connections",
    "direction",
    "Connections for streams that are open or being opened.",
    1.0,
);
const STREAM_HANDSHAKES_FAILED: LabeledFamily =
    LabeledFamily::counters("tidings_stream_handshakes_failed", "direction", "Handshakes that failed.");
