//! The counters of the HTTP server.

use std::sync::atomic::{AtomicU64, Ordering};

use super::unfinished::UnfinishedBodies;
use tidings::internal::NameCounters;
use tidings_core::counters;
use tidings_core::declared_counter::LabeledFamily;

counters! {
    /// The live counters of the HTTP server.
    live pub struct HttpCounters(AtomicU64, |counter| counter.load(Ordering::Relaxed)) {
        /// The request bodies and gRPC messages that are being read now.
        pub unfinished: UnfinishedBodies,
        /// The bytes that wait for the clients of event streams.
        pub streams_unsent_bytes: AtomicU64,
        /// Requests by route and status code.
        pub by_route: NameCounters<u16>,
    }
    /// The counters of the HTTP server since its start.
    #[non_exhaustive]
    pub struct HttpStats(u64) {
        /// HTTP requests.
        requests: "http_requests" => Hidden,
        /// Responses with a status of 400 to 499.
        client_errors: "http_client_errors" => Hidden,
        /// Responses with a status of 500 or more.
        server_errors: "http_server_errors" => Hidden,
        /// Requests without a valid token.
        unauthorized: "http_unauthorized" => Hidden,
        /// Requests that their token or origin does not allow.
        forbidden: "http_forbidden" => Hidden,
        /// Request bodies that were too large or too slow.
        bodies_refused: "http_bodies_refused" => Hidden,
        /// Unfinished request bodies and gRPC messages that were dropped to make room for newer ones.
        bodies_limited: "http_bodies_limited" => Limit("http_bodies", Reported),
        /// Requests for what tidings does not implement.
        unsupported: "http_unsupported" => Hidden,
        /// HTTP requests that are waiting for a change.
        polls_open: "http_polls_open" => Gauge,
        /// Blocking queries that were answered early, because their connection was needed for another client.
        polls_ended_early: "http_polls_ended_early" => Limit("http_polls", Harmless),
        /// Streams of events that are open.
        streams_open: "http_streams_open" => Gauge,
        /// Streams refused because too many were open.
        streams_refused: "http_streams_refused" => Limit("http_streams", Reported),
        /// Gateways of other regions that read the export.
        peers_open: "http_peers_open" => Gauge,
        /// gRPC calls of etcd, Nacos and xDS clients.
        grpc_calls: "http_grpc_calls" => Counter,
        /// gRPC calls that ended with an error.
        grpc_errors: "http_grpc_errors" => Counter,
        /// gRPC streams that are open.
        grpc_streams_open: "http_grpc_streams_open" => Gauge,
        /// gRPC streams, watches, leases and subscriptions that were refused at a limit.
        grpc_limited: "http_grpc_limited" => Limit("grpc", Reported),
        /// xDS responses that clients rejected, and unknown types.
        xds_rejections: "http_xds_rejections" => Counter,
        /// Requests of ZooKeeper clients, pings included.
        zookeeper_requests: "zookeeper_requests" => Counter,
        /// Requests of ZooKeeper clients for what tidings does not do, and malformed ones.
        zookeeper_refused: "zookeeper_refused" => Counter,
        /// Watches of ZooKeeper clients.
        zookeeper_watches: "zookeeper_watches" => Gauge,
        /// Sessions, watches and unread events of ZooKeeper clients that met a limit.
        zookeeper_limited: "zookeeper_limited" => Limit("zookeeper", Reported),
        /// Requests of Nacos clients for what tidings does not do, and malformed ones.
        nacos_refused: "nacos_refused" => Counter,
        /// Lists of instances that were pushed to Nacos clients.
        nacos_pushes: "nacos_pushes" => Counter,
        /// Definitions of services that Dubbo has reported. They are accepted, and not stored.
        dubbo_definitions_dropped: "dubbo_definitions_dropped" => Counter,
        /// HTTP/2 responses that were refused, and streams that were ended, because the client does not read.
        responses_limited: "http_responses_limited" => Limit("http_responses", Reported),
        /// HTTP connections that clients opened.
        connections: "http_connections" => Counter,
        /// HTTP connections that are open.
        connections_open: "http_connections_open" => Gauge,
        /// Connections refused because all allowed ones were in use.
        connections_refused: "http_connections_refused" => Limit("http_connections", Reported),
        /// Idle HTTP connections that were closed to make room for others.
        connections_evicted: "http_connections_evicted" => Counter,
        /// HTTP connections that broke.
        connections_broken: "http_connections_broken" => Counter,
        /// HTTP connections that broke because their client read too slowly.
        connections_slow: "http_connections_slow" => Counter,
        /// HTTP connections that could not be accepted.
        accepts_failed: "http_accepts_failed" => Counter,
        /// TLS handshakes of HTTP that failed.
        handshakes_failed: "http_handshakes_failed" => Counter,
        /// Times that the files had a new certificate, which was then used.
        certificates_loaded: "http_certificates_loaded" => Series(&CERTIFICATE_READINGS, "loaded"),
        /// Times that the files could not be used, so that the previous certificate stayed.
        certificates_refused: "http_certificates_refused" => Series(&CERTIFICATE_READINGS, "refused"),
        /// When the certificate for HTTPS expires, in Unix seconds; 0 without one.
        certificate_end: "http_certificate_end_seconds" => Gauge,
        /// When the member's certificate from files expires, in Unix seconds; 0 without one.
        member_certificate_end: "member_certificate_end_seconds" => Gauge,
        /// Log lines that could not be written to standard error.
        log_lines_dropped: "log_lines_dropped" => Counter,
    }
}

const CERTIFICATE_READINGS: LabeledFamily = LabeledFamily::counters(
    "tidings_http_certificate_readings",
    "result",
    "Times that a SIGHUP found a new certificate for HTTPS, or files that cannot be used.",
);

/// Increments a counter, and decrements it when dropped.
pub struct GaugeGuard<'a>(&'a AtomicU64);

impl<'a> GaugeGuard<'a> {
    pub fn new(counter: &'a AtomicU64) -> Self {
        counter.fetch_add(1, Ordering::Relaxed);
        Self(counter)
    }
}

impl Drop for GaugeGuard<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
