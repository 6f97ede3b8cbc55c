//! Looks up SRV records (RFC 2782), which the resolver of the system does not return. Nothing is cached.

use hickory_resolver::TokioResolver;
use hickory_resolver::config::{ResolverConfig, ResolverOpts};
use hickory_resolver::net::NetError;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::rr::RData;
use hickory_resolver::system_conf::read_system_conf;

const NO_RECORD: &str = "no SRV record";

/// The targets of a service as `HOST:PORT`, those with the lowest priority value first.
///
/// The servers are asked in their order, each with the search domains, until one has the name. Asked together, a server
/// that denies the name would win over a slower one that knows it.
pub(super) async fn targets_of(name: &str) -> Result<Vec<String>, String> {
    let (config, mut options) = read_system_conf().map_err(|error| format!("no name server is known: {error}"))?;
    (options.attempts, options.cache_size) = (0, 0);
    let mut failures = Vec::new();
    for server in &config.name_servers {
        let only_this = ResolverConfig::from_parts(config.domain.clone(), config.search.clone(), vec![server.clone()]);
        let why = match ask(only_this, options.clone(), name).await {
            Ok(targets) if !targets.is_empty() => return Ok(targets),
            Err(error) if !error.is_no_records_found() => error.to_string(),
            _ => NO_RECORD.to_owned(),
        };
        failures.push(format!("{why} at {}", server.ip));
    }
    Err(failures.join(", "))
}

async fn ask(config: ResolverConfig, options: ResolverOpts, name: &str) -> Result<Vec<String>, NetError> {
    let builder = TokioResolver::builder_with_config(config, TokioRuntimeProvider::default());
    let lookup = builder.with_options(options).build()?.srv_lookup(name).await?;
    let records = lookup.answers().iter().filter_map(|record| match &record.data {
        // If the target is a single dot, the service is not available.
        RData::SRV(record) if !record.target.is_root() && record.port != 0 => Some(record),
        _ => None,
    });
    let mut records: Vec<_> = records.collect();
    records.sort_by_key(|record| record.priority);
    Ok(records.iter().map(|record| format!("{}:{}", host_of(&record.target.to_ascii()), record.port)).collect())
}

/// With the last dot, no search domain is added. Some servers put an address in the place of the name, which has none.
fn host_of(target: &str) -> &str {
    target.strip_suffix('.').filter(|bare| bare.parse::<std::net::Ipv4Addr>().is_ok()).unwrap_or(target)
}
