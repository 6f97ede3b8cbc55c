//! The counters of the DNS server.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::RecordType;

use tidings_core::counters;
use tidings_core::declared_counter::LabeledFamily;

counters! {
    /// The live counters of the DNS server.
    live pub(super) struct DnsCounters(DnsCounter, DnsCounter::read) {}
    /// The counters of a DNS server since its start.
    #[non_exhaustive]
    pub struct DnsStats(u64) {
        /// Queries over UDP.
        udp: "dns_queries_udp" => Series(&TRANSPORT_QUERIES, "udp"),
        /// Queries over TCP.
        tcp: "dns_queries_tcp" => Series(&TRANSPORT_QUERIES, "tcp"),
        /// Queries for A records.
        a: "dns_queries_a" => Series(&QUERIES, "A"),
        /// Queries for AAAA records.
        aaaa: "dns_queries_aaaa" => Series(&QUERIES, "AAAA"),
        /// Queries for SRV records.
        srv: "dns_queries_srv" => Series(&QUERIES, "SRV"),
        /// Queries for TXT records.
        txt: "dns_queries_txt" => Series(&QUERIES, "TXT"),
        /// Queries for PTR records.
        ptr: "dns_queries_ptr" => Series(&QUERIES, "PTR"),
        /// Queries for SOA records.
        soa: "dns_queries_soa" => Series(&QUERIES, "SOA"),
        /// Queries for NS records.
        ns: "dns_queries_ns" => Series(&QUERIES, "NS"),
        /// Queries for records of any type.
        any: "dns_queries_any" => Series(&QUERIES, "ANY"),
        /// Queries for record types that have no counter of their own.
        other: "dns_queries_other" => Series(&QUERIES, "other"),
        /// Responses with records.
        answered: "dns_answers_found" => Series(&ANSWERS, "found"),
        /// Responses which say that the name exists, but has no records of the queried type.
        nodata: "dns_answers_nodata" => Series(&ANSWERS, "nodata"),
        /// Responses which say that the name does not exist.
        nxdomain: "dns_answers_nxdomain" => Series(&ANSWERS, "nxdomain"),
        /// Responses which say that this server is not responsible for the name.
        refused: "dns_answers_refused" => Series(&ANSWERS, "refused"),
        /// Responses without a result, because the member has not joined or has stopped, or an alias failed.
        servfail: "dns_answers_servfail" => Series(&ANSWERS, "servfail"),
        /// Responses to malformed queries.
        formerr: "dns_answers_formerr" => Series(&ANSWERS, "formerr"),
        /// Responses to messages that are not queries, such as updates.
        notimp: "dns_answers_notimp" => Series(&ANSWERS, "notimp"),
        /// Responses to queries with an unknown EDNS version.
        badvers: "dns_answers_badvers" => Series(&ANSWERS, "badvers"),
        /// Responses that were marked as truncated, because not all their records fit.
        truncated: "dns_truncated" => Series(&ANSWERS_SHORT, "truncated"),
        /// Responses without some records, because there were more records than `ANSWERS_MAX`.
        capped: "dns_capped" => Series(&ANSWERS_SHORT, "capped"),
        /// DNS responses with the last known good instances, because no healthy one was left.
        stale: "dns_answers_stale" => Counter,
        /// DNS responses sent while this member was isolated.
        isolated: "dns_answers_isolated" => Counter,
        /// Queries over UDP above the rate limit of their network that were told to use TCP.
        slipped: "dns_rate_limited_truncated" => Series(&RATE_LIMITED, "truncated"),
        /// Queries over UDP above the rate limit of their network that got no response.
        limited: "dns_rate_limited_dropped" => Series(&RATE_LIMITED, "none"),
        /// DNS datagrams that were not a query.
        dropped: "dns_malformed" => Counter,
        /// Responses that could not be sent.
        sends_failed: "dns_sends_failed" => Series(&FAILURES, "send"),
        /// Times that receiving over UDP failed.
        receives_failed: "dns_receives_failed" => Series(&FAILURES, "receive"),
        /// DNS connections that clients opened.
        connections: "dns_connections" => Counter,
        /// DNS connections that are open.
        connections_open: "dns_connections_open" => Gauge,
        /// TCP connections closed at once, because too many were open.
        connections_full: "dns_connections_refused" => Limit("dns_connections", Reported),
        /// TCP connections closed at once, because too many of the same network were open.
        connections_crowded: "dns_connections_refused_network" => Limit("dns_connections_of_one_network", Reported),
        /// TCP connections closed because no query came in time, or the client did not read a response in time.
        connections_idle: "dns_connections_idle" => Series(&CONNECTIONS_CUT, "idle"),
        /// Idle TCP connections closed for new ones.
        connections_evicted: "dns_connections_evicted" => Series(&CONNECTIONS_CUT, "evicted"),
        /// TCP connections that broke within a query, or on which the client sent something other than queries.
        connections_broken: "dns_connections_broken" => Series(&CONNECTIONS_CUT, "broken"),
        /// Times that a TCP connection could not be accepted.
        accepts_failed: "dns_accepts_failed" => Series(&FAILURES, "accept"),
        /// Names of services and members that DNS remembers.
        heard: "dns_names_remembered" => Gauge,
        /// Times that the DNS server forgot names, because it remembered too many.
        forgotten: "dns_names_forgotten" => Limit("dns_names", Harmless),
        /// Queries that failed, because host names of instances form a loop or too long a chain.
        aliases_cut: "dns_aliases_cut" => Limit("dns_aliases", Reported),
        /// Queries for host names of instances that a recursor answered.
        recursor_answered: "dns_recursor_answered" => Series(&RECURSOR_QUERIES, "answered"),
        /// Queries for host names of instances to which a recursor gave an error or no answer.
        recursor_failed: "dns_recursor_failed" => Series(&RECURSOR_QUERIES, "failed"),
        /// Queries that failed, because too many waited for a recursor.
        recursions_full: "dns_recursions_refused" => Limit("dns_recursions", Reported),
    }
}

const QUERIES: LabeledFamily = LabeledFamily::counters("tidings_dns_queries", "type", "DNS queries by record type.");
const TRANSPORT_QUERIES: LabeledFamily =
    LabeledFamily::counters("tidings_dns_transport_queries", "transport", "DNS queries by transport.");
const ANSWERS: LabeledFamily = LabeledFamily::counters("tidings_dns_answers", "code", "DNS responses by result.");
const ANSWERS_SHORT: LabeledFamily = LabeledFamily::counters(
    "tidings_dns_answers_short",
    "why",
    "DNS responses without some records: they did not fit, or exceeded the limit on records.",
);
const RATE_LIMITED: LabeledFamily =
    LabeledFamily::counters("tidings_dns_rate_limited", "answer", "DNS queries above the rate limit of their network.");
const RECURSOR_QUERIES: LabeledFamily = LabeledFamily::counters(
    "tidings_dns_recursor_queries",
    "result",
    "Queries to recursors for the host names of instances.",
);
const FAILURES: LabeledFamily =
    LabeledFamily::counters("tidings_dns_failures", "of", "Errors of the operating system while serving DNS.");
const CONNECTIONS_CUT: LabeledFamily =
    LabeledFamily::counters("tidings_dns_connections_cut", "why", "DNS connections that were closed early.");

/// A counter that several threads can share.
#[derive(Default, Debug)]
pub(super) struct DnsCounter(AtomicU64);

impl DnsCounter {
    pub(super) fn increment(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    /// Decrements the counter, for example because a connection is no longer open.
    pub(super) fn decrement(&self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }

    pub(super) fn set(&self, value: u64) {
        self.0.store(value, Ordering::Relaxed);
    }

    pub(super) fn read(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// A handle to the live counters of a DNS server.
#[derive(Clone, Default, Debug)]
pub struct DnsCountersHandle(pub(super) Arc<DnsCounters>);

impl DnsCountersHandle {
    /// The current values of all counters.
    pub fn read(&self) -> DnsStats {
        self.0.read()
    }
}

impl DnsCounters {
    /// Counts a query by its record type.
    pub(super) fn count_kind(&self, kind: RecordType) {
        let figure = match kind {
            RecordType::A => &self.a,
            RecordType::AAAA => &self.aaaa,
            RecordType::SRV => &self.srv,
            RecordType::TXT => &self.txt,
            RecordType::PTR => &self.ptr,
            RecordType::SOA => &self.soa,
            RecordType::NS => &self.ns,
            RecordType::ANY => &self.any,
            _ => &self.other,
        };
        figure.increment();
    }

    /// Counts a response by its code.
    pub(super) fn count_code(&self, code: ResponseCode, has_answers: bool) {
        let figure = match code {
            ResponseCode::NoError if has_answers => &self.answered,
            ResponseCode::NoError => &self.nodata,
            ResponseCode::NXDomain => &self.nxdomain,
            ResponseCode::Refused => &self.refused,
            ResponseCode::ServFail => &self.servfail,
            ResponseCode::NotImp => &self.notimp,
            ResponseCode::BADVERS => &self.badvers,
            _ => &self.formerr,
        };
        figure.increment();
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_figure_has_a_name_of_its_own_and_is_read_as_it_was_counted() {
        let counts = DnsCountersHandle::default();
        counts.0.srv.increment();
        counts.0.connections_open.increment();
        counts.0.connections_open.decrement();
        let stats = counts.read();
        assert_eq!((stats.srv, stats.connections_open, stats.a), (1, 0, 0));
        let names: BTreeSet<_> = stats.each().map(|(name, _)| name).collect();
        assert_eq!(names.len(), stats.each().count());
        assert!(names.iter().all(|name| name.starts_with("dns_")));
        assert_eq!(stats.each().filter(|(_, value)| *value == 1).collect::<Vec<_>>(), [("dns_queries_srv", 1)]);
    }
}
