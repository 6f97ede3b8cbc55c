//! The options for other regions, and the plan of all sources.

use std::path::PathBuf;
use std::sync::Arc;

use tidings_agent_runtime::sources::{
    DATACENTER_DEFAULT, ExportedServices, PeerRegion, SourceAccess, SourceUrl, SourcesConfig,
};
use tidings_core::sources::{SOURCES_MAX, parse_failover_order, parse_region};

use tidings_commands::exit::{CliFailure, Exit};

#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Regions")]
pub(crate) struct RegionArgs {
    /// Import another region from its gateways, such as us=https://us-gate-1:8500,https://us-gate-2:8500; repeatable
    ///
    /// Each region is a cluster of its own, named by its --datacenter. Give this to two agents of each region.
    /// Lookups stay local unless they ask for a region or for failover. http:// works only on loopback.
    #[arg(long, env = "TIDINGS_PEER", value_name = "REGION=URL,URL", value_delimiter = ',', value_parser = parse_peer)]
    peer: Vec<PeerAddress>,

    /// A file with the token for a region's gateways, such as us=/etc/tidings/us.token; repeatable or comma-separated
    #[arg(long, env = "TIDINGS_PEER_TOKEN_FILE", value_name = "REGION=FILE", value_delimiter = ',')]
    #[arg(value_parser = parse_token_file)]
    peer_token_file: Vec<(Arc<str>, PathBuf)>,

    /// The authorities of the other gateways' certificates, in PEM [default: those of the system]
    #[arg(long, env = "TIDINGS_PEER_CA", value_name = "FILE")]
    peer_ca: Option<PathBuf>,

    /// Let other regions import this service, or * for all; repeatable or comma-separated
    ///
    /// They read it on the HTTP port, which needs HTTPS except on loopback.
    /// A line `TOKEN export` in --http-tokens opens only that.
    #[arg(long, env = "TIDINGS_EXPORT", value_name = "SERVICE", value_delimiter = ',')]
    export: Vec<String>,

    /// The regions to use while this one has no healthy instance of a service, the first choice first, such as us,asia
    ///
    /// This applies to xDS, to SERVICE.query.consul, to /v1/query/SERVICE/execute, and to tidings get --failover.
    #[arg(long, env = "TIDINGS_FAILOVER", value_name = "REGION", value_delimiter = ',')]
    failover: Vec<String>,
}

/// One address in `--peer`. Without a region, it belongs to that of the address before it.
#[derive(Clone, Debug)]
struct PeerAddress {
    region: Option<Arc<str>>,
    url: SourceUrl,
}

impl RegionArgs {
    pub(crate) fn failover_order(&self, datacenter: &str) -> Result<Vec<Arc<str>>, CliFailure> {
        let order = parse_failover_order(&self.failover).map_err(|why| usage(format!("--failover: {why}")))?;
        // So that all regions can have the same list.
        Ok(order.into_iter().filter(|region| !region.eq_ignore_ascii_case(datacenter)).collect())
    }

    pub(crate) fn exported(&self) -> Result<ExportedServices, CliFailure> {
        ExportedServices::new(&self.export).map_err(|why| usage(format!("--export: {why}")))
    }

    /// Checks the peers, and reads their files once.
    pub(crate) fn plan(&self, datacenter: &str) -> Result<SourcesConfig, CliFailure> {
        let mut plan = SourcesConfig::default();
        plan.datacenter = (datacenter != DATACENTER_DEFAULT).then(|| datacenter.into());
        plan.peers = self.peers(datacenter)?;
        if !self.export.is_empty() {
            parse_region(datacenter).map_err(|why| usage(format!("no peer could name this --datacenter: {why}")))?;
        }
        for (region, file) in &self.peer_token_file {
            let Some(peer) = plan.peers.iter_mut().find(|peer| peer.name == *region) else {
                return Err(usage(format!("--peer-token-file names {region}, but no --peer does")));
            };
            if peer.access.token_file.replace(file.clone()).is_some() {
                return Err(usage(format!("--peer-token-file names {region} twice")));
            }
        }
        for PeerRegion { name, access } in &plan.peers {
            access.check().map_err(|error| CliFailure::new(Exit::Failed, format!("--peer {name}: {error}")))?;
        }
        Ok(plan)
    }

    fn peers(&self, datacenter: &str) -> Result<Vec<PeerRegion>, CliFailure> {
        let (mut peers, mut current) = (Vec::<PeerRegion>::new(), None);
        for PeerAddress { region, url } in &self.peer {
            current = region.clone().or(current);
            let Some(name) = current.clone() else {
                return Err(usage(format!("--peer {url} names no region; write REGION={url}")));
            };
            if name.eq_ignore_ascii_case(datacenter) {
                return Err(usage(format!("--peer {name} is this agent's own --datacenter; name another region")));
            }
            match peers.iter_mut().find(|peer| peer.name == name) {
                Some(peer) => peer.access.addresses.push(url.clone()),
                None => {
                    let authority = self.peer_ca.clone();
                    let access = SourceAccess { addresses: vec![url.clone()], authority, ..SourceAccess::default() };
                    peers.push(PeerRegion { name, access });
                }
            }
            if peers.len() > SOURCES_MAX {
                return Err(usage(format!("--peer names more than {SOURCES_MAX} regions, which is the limit")));
            }
        }
        Ok(peers)
    }
}

fn usage(text: String) -> CliFailure {
    CliFailure::new(Exit::Usage, text)
}

fn parse_peer(text: &str) -> Result<PeerAddress, String> {
    let (region, url) = text.split_once('=').map_or((None, text), |(region, url)| (Some(region), url));
    let url: SourceUrl = url.parse().map_err(|why| format!("{why}; write REGION=URL"))?;
    if !url.is_private() {
        return Err(format!("{url} is plain HTTP, which works only on loopback; use https://"));
    }
    Ok(PeerAddress { region: region.map(parse_region).transpose()?, url })
}

fn parse_token_file(text: &str) -> Result<(Arc<str>, PathBuf), String> {
    let (region, file) = text.split_once('=').ok_or("write REGION=FILE, such as us=/etc/tidings/us.token")?;
    Ok((parse_region(region)?, file.trim().into()))
}
