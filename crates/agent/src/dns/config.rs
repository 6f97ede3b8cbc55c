//! The settings of the DNS server: its address, its domains, and how long responses may be cached.

use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::grammar::parse_span;

use super::rate_limit::RATE_DEFAULT;
use crate::fallback::Fallback;

/// The lowest limit for the size of a UDP response, in bytes. Every client accepts responses of this size (RFC 1035).
pub const UDP_BYTES_MIN: u16 = 512;

/// The default limit for the size of a UDP response, in bytes. Datagrams of this size pass nearly every network without
/// being fragmented (DNS flag day 2020).
pub const UDP_BYTES_DEFAULT: u16 = 1_232;

/// The highest limit that can be set for the size of a UDP response, in bytes.
pub const UDP_BYTES_MAX: u16 = 4_096;

/// The longest time for which responses may be cached.
pub const TTL_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// Maximum number of rules for exact names, and of rules for prefixes, in one [`ServiceTtls`].
const TTL_RULES: usize = 1_024;

/// The settings with which a DNS server is started.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DnsServerConfig {
    /// The address to listen on, for UDP and TCP; port 0 takes a free port.
    pub bind: SocketAddr,
    /// The domain of all names, in lower case and without a dot at the end.
    pub domain: Arc<str>,
    /// Further domains. The server answers for the same names in each of them.
    pub alternatives: Vec<Arc<str>>,
    /// The name of the datacenter. Queried names may contain it before the domain.
    pub datacenter: Arc<str>,
    /// How long responses about services may be cached.
    pub ttls: ServiceTtls,
    /// How long responses about members may be cached, in whole seconds.
    pub node_ttl: Duration,
    /// The response for a known service that has no instance to return.
    pub empty: EmptyServiceResponse,
    /// Whether instances with the status `warning` are left out. Critical ones are always left out.
    pub only_passing: bool,
    /// Whether TXT records with metadata are available.
    pub has_txt_records: bool,
    /// Whether instances in nearer zones come first: those in this member's zone, then the others by round-trip time.
    /// Otherwise the order is random.
    pub orders_by_distance: bool,
    /// The maximum size of a UDP response in bytes, from [`UDP_BYTES_MIN`] to [`UDP_BYTES_MAX`]. A client can ask for
    /// smaller responses.
    pub udp_bytes_max: u16,
    /// Maximum number of UDP responses per second to each network (a /24, or a /56 of IPv6); 0 for no limit. Loopback
    /// addresses have no limit.
    pub rate: u32,
    /// The resolvers for host names of instances in other domains. The first [`RECURSORS_MAX`](super::RECURSORS_MAX)
    /// are used.
    pub recursors: Vec<SocketAddr>,
    /// What is answered while the agent knows nothing of its cluster.
    #[doc(hidden)]
    pub fallback: Fallback,
}

impl DnsServerConfig {
    /// Settings for a server on this address, with defaults for everything else.
    pub fn new(bind: SocketAddr) -> Self {
        Self {
            bind,
            domain: Arc::from("tidings"),
            alternatives: vec![Arc::from("consul")],
            datacenter: Arc::from("dc1"),
            ttls: ServiceTtls::default(),
            node_ttl: Duration::ZERO,
            empty: EmptyServiceResponse::NoData,
            only_passing: false,
            has_txt_records: false,
            orders_by_distance: false,
            udp_bytes_max: UDP_BYTES_DEFAULT,
            rate: RATE_DEFAULT,
            recursors: Vec::new(),
            fallback: Fallback::default(),
        }
    }

    /// Brings a domain into the form that [`DnsServerConfig`] needs: lower case, without a dot at the end.
    ///
    /// # Errors
    /// The domain or one of its labels is empty or too long, has characters other than letters, digits, hyphens and
    /// underscores, or the domain is in `arpa`.
    pub fn domain(text: &str) -> Result<Arc<str>, DomainError> {
        let text = text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase();
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
        let is_label = |label: &str| (1..=63).contains(&label.len()) && label.bytes().all(is_plain);
        // The names of services and members stand before the domain, and a complete name can have at most 255 bytes.
        let is_domain = text.len() <= 100 && text.split('.').all(is_label);
        // The domain `arpa` is reserved for reverse lookups. The server answers them for addresses that it knows.
        let is_taken = text == "arpa" || text.ends_with(".arpa");
        if is_domain && !is_taken { Ok(Arc::from(text)) } else { Err(DomainError { text }) }
    }
}

/// The text cannot be the domain of the DNS server.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{text:?} is not a valid domain: use letters, digits, hyphens and dots, at most 100 bytes, and not arpa")]
pub struct DomainError {
    text: String,
}

/// The response for a known service that has no instance to return.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum EmptyServiceResponse {
    /// The name exists, but has no records of the queried type. Resolvers cache this response only for the same name
    /// and type.
    #[default]
    NoData,
    /// The name does not exist. Consul gives the same response.
    NxDomain,
}

/// How long responses about services may be cached, by service name. A rule for the exact name comes first, then the
/// rule for the longest prefix (`web-*`), and then the rule for all services (`*`). Without a rule, responses are not
/// cached.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ServiceTtls {
    /// Rules for prefixes, each with its time in seconds. They are sorted, so the last prefix that matches a name is
    /// the longest one.
    prefixes: Vec<(Box<str>, u32)>,
    exact: Vec<(Box<str>, u32)>,
}

/// Why a rule for caching times cannot be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TtlsError {
    /// The rule is not `NAME=TIME`.
    #[error("{0:?} is not SERVICE=TIME, such as web=5s, web-*=5s or *=1s")]
    Shape(String),
    /// The time of the rule is malformed or too long.
    #[error("a TTL must be whole seconds and at most one day, such as 5s or 10m, not {0:?}")]
    Time(String),
    /// There are too many rules.
    #[error("more than {TTL_RULES} rules")]
    TooMany,
}

impl ServiceTtls {
    /// Adds the rule `NAME=TIME`. The time is a whole number with the unit `s` or `m`. It replaces a rule for the same
    /// name.
    ///
    /// # Errors
    /// The rule is malformed, or there are too many rules. The existing rules stay as they are.
    pub fn add(&mut self, rule: &str) -> Result<(), TtlsError> {
        let shape = || TtlsError::Shape(rule.chars().take(128).collect());
        let (name, time) = rule.rsplit_once('=').ok_or_else(shape)?;
        let seconds = seconds(time)?;
        let name = name.trim().to_ascii_lowercase();
        let (rules, name) = match name.strip_suffix('*') {
            Some(prefix) => (&mut self.prefixes, prefix),
            None if name.is_empty() => return Err(shape()),
            None => (&mut self.exact, &*name),
        };
        match rules.binary_search_by(|(other, _)| (**other).cmp(name)) {
            Ok(at) => rules[at].1 = seconds,
            Err(_) if rules.len() >= TTL_RULES => return Err(TtlsError::TooMany),
            Err(at) => rules.insert(at, (Box::from(name), seconds)),
        }
        Ok(())
    }

    /// How many seconds responses about a service may be cached. Its name is given in lower case.
    pub fn of(&self, service: &str) -> u32 {
        if let Ok(at) = self.exact.binary_search_by(|(name, _)| (**name).cmp(service)) {
            return self.exact[at].1;
        }
        let fitting = self.prefixes.iter().rev().find(|(prefix, _)| service.starts_with(&**prefix));
        fitting.map_or(0, |(_, seconds)| *seconds)
    }
}

impl FromStr for ServiceTtls {
    type Err = TtlsError;

    /// Parses a single rule.
    fn from_str(rule: &str) -> Result<Self, TtlsError> {
        let mut ttls = Self::default();
        ttls.add(rule)?;
        Ok(ttls)
    }
}

/// Parses a time such as `5s` or `10m` into seconds.
fn seconds(text: &str) -> Result<u32, TtlsError> {
    let wrong = || TtlsError::Time(text.chars().take(64).collect());
    let span = parse_span(text).ok().filter(|span| span.subsec_nanos() == 0 && *span <= TTL_MAX);
    span.and_then(|span| u32::try_from(span.as_secs()).ok()).ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_very_name_wins_over_the_longest_beginning_and_that_over_all() {
        let mut ttls = ServiceTtls::default();
        assert_eq!(ttls.of("web"), 0, "nothing is kept unless somebody says so");
        for rule in ["*=1s", "w*=2s", "Web-*=1m", "web-a=4s", "web-b=9s", "web-b=5s"] {
            ttls.add(rule).expect("it is right");
        }
        let of = |name| ttls.of(name);
        assert_eq!((of("db"), of("we"), of("web"), of("web-c")), (1, 2, 2, 60));
        assert_eq!((of("web-a"), of("web-b"), of("web-aa")), (4, 5, 60));
    }

    #[test]
    fn a_rule_that_means_nothing_is_refused() {
        for wrong in ["web", "=1s", "web=", "web=5", "web=25h", "web=-1s", "web=1.5s", "web=86401s", "web=9999999999s"]
        {
            assert!(wrong.parse::<ServiceTtls>().is_err(), "{wrong}");
        }
        assert!("web=1440m".parse::<ServiceTtls>().is_ok());
    }

    #[test]
    fn a_domain_is_kept_in_lower_case_and_what_is_none_is_refused() {
        assert_eq!(&*DnsServerConfig::domain("Svc.Example.").expect("it is one"), "svc.example");
        for wrong in ["", ".", "a..b", "a b", "größe", ".a", &"a".repeat(64), &"a.".repeat(60), "1.10.in-addr.arpa"] {
            assert!(DnsServerConfig::domain(wrong).is_err(), "{wrong:?}");
        }
    }
}
