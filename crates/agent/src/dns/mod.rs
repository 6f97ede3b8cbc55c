//! The DNS server, for programs that can only resolve names. It answers from the view of its member.
//!
//! [`DnsServer`] listens on UDP and TCP, and answers only for its own domains. A [`DnsHandler`] turns the bytes of a
//! query into those of the response. It needs no socket, so that tests and the fuzzer can call it directly.
//! `docs/interfaces/dns.md` describes the names, the record types and how to configure forwarders.

mod abroad;
mod aliases;
mod answer;
mod config;
mod counters;
mod draw_list;
mod lookup;
mod name;
mod random;
mod rate_limit;
mod record_data;
mod recursors;
mod seen_names;
mod selection;
mod server;
mod service_records;
mod tcp;
#[cfg(test)]
mod tests;
mod udp;
mod wire;
mod zone;
mod zone_ranks;

pub use self::answer::{DnsHandler, QuerySource};
pub use self::config::{
    DnsServerConfig, DomainError, EmptyServiceResponse, ServiceTtls, TTL_MAX, TtlsError, UDP_BYTES_DEFAULT,
    UDP_BYTES_MAX, UDP_BYTES_MIN,
};
pub use self::counters::{DnsCountersHandle, DnsStats};
pub use self::lookup::ANSWERS_MAX;
pub use self::rate_limit::{NETWORK_SLOTS, RATE_DEFAULT};
pub use self::recursors::RECURSORS_MAX;
pub use self::seen_names::SEEN_NAMES_MAX;
pub use self::server::{DNS_CLOSE_MAX, DnsError, DnsServer};
pub use self::tcp::{TCP_CONNECTIONS_MAX, TCP_CONNECTIONS_PER_PREFIX_MAX, TCP_IDLE_MAX, TCP_WRITE_MAX};
pub use self::wire::QUESTION_BYTES_MAX;

/// Log target of the DNS server.
const DNS_LOG: &str = "tidings::dns";
