//! Looks up SRV records (RFC 2782), which the resolver of the system does not return, and the addresses of their
//! targets. Nothing is cached.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hickory_resolver::TokioResolver;
use hickory_resolver::config::LookupIpStrategy;
use hickory_resolver::proto::rr::rdata::SRV;
use hickory_resolver::proto::rr::{Name, RData};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use super::target::{ResolvedTarget, TARGET_ADDRS_MAX};

/// How long one server may take to answer.
const SERVER_MAX: Duration = Duration::from_secs(2);

/// The number of targets that are looked up at once. Each lookup takes sockets.
const TARGETS_AT_ONCE: usize = 32;

/// Once a target has an address, the others must not hold up the join: they get this long for their next one.
const NEXT_ADDRESS_WITHIN: Duration = Duration::from_secs(1);

/// Resolves all targets of a service, those with the lowest priority value first.
pub(super) async fn resolve(name: &str) -> Result<ResolvedTarget, String> {
    let mut builder = TokioResolver::builder_tokio().map_err(|error| format!("no name server is known: {error}"))?;
    let options = builder.options_mut();
    (options.timeout, options.attempts, options.cache_size) = (SERVER_MAX, 1, 0);
    options.ip_strategy = LookupIpStrategy::Ipv4AndIpv6;
    let resolver = builder.build().map_err(|error| error.to_string())?;
    let mut name = Name::from_ascii(name).map_err(|error| error.to_string())?;
    name.set_fqdn(true);
    let lookup = resolver.srv_lookup(name).await;
    let lookup = lookup.map_err(|error| in_words(&error, "no SRV record"))?;
    let records = lookup.answers().iter().filter_map(|record| match &record.data {
        // If the target is a single dot, the service is not available.
        RData::SRV(record) if !record.target.is_root() && record.port != 0 => Some(record.clone()),
        _ => None,
    });
    let mut records: Vec<_> = records.collect();
    records.sort_by_key(|record| record.priority);
    let found = resolve_targets(&resolver, records).await;
    match (found.addrs.is_empty(), found.failures.first()) {
        (true, Some(first)) => Err(format!("no target has an address, such as {first}")),
        (true, None) => Err("no SRV record".to_owned()),
        (false, _) => Ok(found),
    }
}

async fn resolve_targets(resolver: &TokioResolver, records: Vec<SRV>) -> ResolvedTarget {
    let (mut found, mut waiting, mut under_way) = (ResolvedTarget::default(), records.into_iter(), JoinSet::new());
    let mut deadline = None;
    while found.addrs.len() < TARGET_ADDRS_MAX {
        for record in waiting.by_ref().take(TARGETS_AT_ONCE - under_way.len()) {
            under_way.spawn(addresses_of(resolver.clone(), record));
        }
        let next = match deadline {
            Some(deadline) => timeout_at(deadline, under_way.join_next()).await,
            None => Ok(under_way.join_next().await),
        };
        match next {
            Ok(Some(Ok(Ok(addrs)))) => {
                found.addrs.extend(addrs);
                deadline = Some(Instant::now() + NEXT_ADDRESS_WITHIN);
            }
            Ok(Some(Ok(Err(failure)))) => found.failures.push(failure),
            Ok(Some(Err(panic))) => found.failures.push(panic.to_string()),
            Ok(None) => break,
            Err(_) => {
                found.failures.push(format!("{} targets: no answer in time", under_way.len() + waiting.len()));
                break;
            }
        }
    }
    found
}

async fn addresses_of(resolver: TokioResolver, SRV { target, port, .. }: SRV) -> Result<Vec<SocketAddr>, String> {
    // Some servers put an address in the place of the name.
    if let Ok(ip) = target.to_ascii().trim_end_matches('.').parse::<IpAddr>() {
        return Ok(vec![SocketAddr::new(ip, port)]);
    }
    match resolver.lookup_ip(target.clone()).await {
        Ok(ips) => Ok(ips.iter().map(|ip| SocketAddr::new(ip, port)).collect()),
        Err(error) => Err(format!("{target}: {}", in_words(&error, "no address record"))),
    }
}

fn in_words(error: &hickory_resolver::net::NetError, if_missing: &str) -> String {
    if error.is_no_records_found() { if_missing.to_owned() } else { error.to_string() }
}
