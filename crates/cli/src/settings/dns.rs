//! The options of the DNS server of a node.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tidings::registry::Registry;
use tidings_agent_runtime::dns::{
    DnsServer, DnsServerConfig, DomainError, EmptyServiceResponse, RATE_DEFAULT, RECURSORS_MAX, ServiceTtls, TtlsError,
    UDP_BYTES_DEFAULT,
};
use tidings_core::grammar::parse_socket_addr;

use crate::CLI_LOG;
use crate::parse_span;
use tidings_commands::exit::{CliFailure, Exit};

/// The port of `--dns` if its address has none.
const DNS_PORT: u16 = 8600;

/// The port of `--dns-recursor` if its address has none.
const RECURSOR_PORT: u16 = 53;

/// The options of the DNS server.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "DNS")]
pub(crate) struct DnsArgs {
    /// Serve DNS on this address, over UDP and TCP; --dns without an address means 127.0.0.1:8600
    ///
    /// Names of services: NAME.service.tidings, TAG.NAME.service.tidings, _NAME._tcp.service.tidings.
    /// In a namespace: NAME.service.NAMESPACE.ns.tidings. Members: MEMBER.node.tidings. Reverse lookups also work.
    /// docs/interfaces/dns.md shows how to configure a forwarder.
    /// Every host that can reach the address can send queries. Queries for other domains are refused.
    #[arg(long, env = "TIDINGS_DNS", value_name = "ADDR", num_args = 0..=1, default_missing_value = "127.0.0.1:8600")]
    #[arg(value_parser = |text: &str| parse_socket_addr(text, Some(DNS_PORT)))]
    pub(crate) dns: Option<SocketAddr>,

    /// The domain at the end of all DNS names of services and members
    #[arg(long, env = "TIDINGS_DNS_DOMAIN", value_name = "DOMAIN", default_value = "tidings", value_parser = domain)]
    dns_domain: Arc<str>,

    /// An additional domain for the same names; repeatable or comma-separated
    #[arg(
        long,
        env = "TIDINGS_DNS_ALT_DOMAIN",
        value_name = "DOMAIN",
        default_value = "consul",
        value_delimiter = ','
    )]
    #[arg(value_parser = domain)]
    dns_alt_domain: Vec<Arc<str>>,

    /// How long clients may cache responses about a service, such as web=5s, web-*=10s or *=1s; repeatable or
    /// comma-separated
    ///
    /// A rule with the exact name wins, then the rule with the longest prefix, then *. Without a rule, responses are
    /// not cached.
    #[arg(long, env = "TIDINGS_DNS_TTL", value_name = "SERVICE=TIME", value_delimiter = ',', value_parser = rule)]
    dns_ttl: Vec<String>,

    /// How long clients may cache responses about members, in whole seconds
    #[arg(long, env = "TIDINGS_DNS_NODE_TTL", value_name = "TIME", default_value = "0s", value_parser = parse_span)]
    dns_node_ttl: Duration,

    /// The response for a known service without a healthy instance
    #[arg(long, env = "TIDINGS_DNS_EMPTY", value_enum, value_name = "ANSWER", default_value_t = EmptyDnsResponse::Nodata)]
    dns_empty: EmptyDnsResponse,

    /// A resolver for the host names of instances, such as 10.0.0.2; up to 3, repeatable or comma-separated
    ///
    /// Without it, a host name in another domain gives only a CNAME record, which dnsmasq does not follow. Queries of
    /// clients for other domains are still refused.
    #[arg(long, env = "TIDINGS_DNS_RECURSOR", value_name = "ADDR", value_delimiter = ',')]
    #[arg(value_parser = |text: &str| parse_socket_addr(text, Some(RECURSOR_PORT)))]
    dns_recursor: Vec<SocketAddr>,

    /// Leave out instances whose status is warning; critical ones are always left out
    #[arg(long, env = "TIDINGS_DNS_ONLY_PASSING")]
    dns_only_passing: bool,

    /// Publish metadata, versions and zones in TXT records
    #[arg(long, env = "TIDINGS_DNS_TXT")]
    dns_txt: bool,

    /// Put instances in nearer zones first: this member's own zone, then the others by their round-trip times
    ///
    /// SRV records of instances in farther zones get a higher priority number. A client that follows these numbers uses
    /// a farther instance only if no nearer one answers.
    #[arg(long, env = "TIDINGS_DNS_NEAR")]
    dns_near: bool,

    /// The largest response over UDP, in bytes; a client can ask for less
    #[arg(long, env = "TIDINGS_DNS_UDP_MAX_BYTES", value_name = "BYTES", default_value_t = UDP_BYTES_DEFAULT)]
    #[arg(value_parser = clap::value_parser!(u16).range(512..=4_096))]
    dns_udp_max_bytes: u16,

    /// Responses per second over UDP to each network (a /24, or a /56 of IPv6), except this machine; 0 for no limit
    #[arg(long, env = "TIDINGS_DNS_RATE", value_name = "NUMBER", default_value_t = RATE_DEFAULT)]
    dns_rate: u32,
}

/// The response for a known service without a healthy instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum EmptyDnsResponse {
    /// The name exists, but has no records
    Nodata,
    /// The name does not exist, as in Consul
    Nxdomain,
}

fn domain(text: &str) -> Result<Arc<str>, DomainError> {
    DnsServerConfig::domain(text)
}

fn rule(text: &str) -> Result<String, TtlsError> {
    text.parse::<ServiceTtls>().map(|_| text.to_owned())
}

impl DnsArgs {
    /// Returns the configuration of the DNS server. `None` if the node does not serve DNS.
    pub(crate) fn config(&self, datacenter: &str) -> Result<Option<DnsServerConfig>, CliFailure> {
        let Some(bind) = self.dns else { return Ok(None) };
        let wrong = |error: &dyn std::error::Error| CliFailure::new(Exit::Usage, error.to_string());
        let mut config = DnsServerConfig::new(bind);
        config.domain = Arc::clone(&self.dns_domain);
        config.alternatives.clone_from(&self.dns_alt_domain);
        config.datacenter = DnsServerConfig::domain(datacenter).map_err(|error| wrong(&error))?;
        for rule in &self.dns_ttl {
            config.ttls.add(rule).map_err(|error| wrong(&error))?;
        }
        config.node_ttl = self.dns_node_ttl;
        config.empty = match self.dns_empty {
            EmptyDnsResponse::Nodata => EmptyServiceResponse::NoData,
            EmptyDnsResponse::Nxdomain => EmptyServiceResponse::NxDomain,
        };
        config.only_passing = self.dns_only_passing;
        config.has_txt_records = self.dns_txt;
        config.orders_by_distance = self.dns_near;
        config.udp_bytes_max = self.dns_udp_max_bytes;
        config.rate = self.dns_rate;
        config.recursors = self.recursors().map_err(|text| CliFailure::new(Exit::Usage, text))?;
        Ok(Some(config))
    }

    fn recursors(&self) -> Result<Vec<SocketAddr>, String> {
        let all = &self.dns_recursor;
        if all.len() > RECURSORS_MAX {
            return Err(format!("--dns-recursor has {} addresses; give at most {RECURSORS_MAX}", all.len()));
        }
        match all.iter().find(|one| Some(**one) == self.dns || one.ip().is_unspecified() || one.port() == 0) {
            Some(wrong) => Err(format!("--dns-recursor must be the address of another resolver, not {wrong}")),
            None => Ok(all.clone()),
        }
    }
}

/// Starts the DNS server.
pub(crate) fn open(registry: &Registry, config: DnsServerConfig) -> Result<DnsServer, CliFailure> {
    let dns = DnsServer::open(registry, config).map_err(|error| CliFailure::caused(Exit::Failed, &error))?;
    tracing::info!(target: CLI_LOG, "serving DNS at {}", dns.addr());
    Ok(dns)
}
