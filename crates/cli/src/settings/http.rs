//! The options of the HTTP server of a node.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tidings::internal::tls;
use tidings_agent_runtime::checks::{CHECK_SPAN_MAX, SPAN_MIN};
use tidings_agent_runtime::formats::prefixes::{PrefixRule, PrefixTable};
use tidings_agent_runtime::http::auth::{Tokens, TokensError};
use tidings_agent_runtime::http::config::ConfigEntry;
use tidings_agent_runtime::services::LocalServices;
use tidings_agent_runtime::sources::DATACENTER_DEFAULT;
use tidings_core::grammar::parse_socket_addr;
use tidings_core::records::check_name;
use tidings_interfaces::server::{HttpError, HttpServer, HttpServerConfig, HttpsFiles};

use crate::{CLI_LOG, parse_span};
use tidings_commands::HTTP_PORT;
use tidings_commands::exit::{CliFailure, Exit};

/// Maximum number of services in `--expect-service`. Each has a series in `/metrics`.
const EXPECTED_SERVICES_MAX: usize = 1_000;

const ZOOKEEPER_PORT: u16 = 2181;
const NACOS_PORT: u16 = 8848;

/// The options of the HTTP server.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "HTTP")]
pub(crate) struct HttpArgs {
    /// Serve HTTP on this address, such as 127.0.0.1:8500: the API /v2, the API of Consul under /v1, and /metrics
    ///
    /// Without tokens, every client can read and register. Only root and the agent's user can operate the agent.
    /// An address other than loopback needs --http-tokens, --http-cert and --http-key, or --insecure.
    /// Give it twice, or with a comma, to add an address on loopback. That one has the same tokens, but no TLS.
    #[arg(long, env = "TIDINGS_HTTP", value_name = "ADDR", value_delimiter = ',')]
    #[arg(value_parser = |text: &str| parse_socket_addr(text, Some(HTTP_PORT)))]
    pub(crate) http: Vec<SocketAddr>,

    /// A file with the tokens for HTTP clients, one per line: TOKEN read, write or export; # begins a comment
    ///
    /// The line `TOKEN register services=web,web-* name=shop` lets a token write only these services.
    /// The line `anonymous read` lets clients without a token read.
    /// Other users must not be able to read the file. Its group may read it.
    /// SIGHUP reads it again.
    /// The client commands take their own token from --token-file or TIDINGS_HTTP_TOKEN.
    #[arg(long, env = "TIDINGS_HTTP_TOKENS", value_name = "FILE")]
    pub(crate) http_tokens: Option<PathBuf>,

    /// Use a token file even if other users can read it
    #[arg(long, env = "TIDINGS_ALLOW_READABLE_TOKEN_FILE")]
    allow_readable_token_file: bool,

    /// Serve HTTPS with this certificate, in PEM, followed by the intermediate certificates
    ///
    /// SIGHUP reads the certificate and its key again.
    /// If they are invalid, expired or do not match, the old certificate stays, and the node retries for a minute.
    #[arg(long, env = "TIDINGS_HTTP_CERT", value_name = "FILE")]
    http_cert: Option<PathBuf>,

    /// The private key of the HTTPS certificate, in PEM; SIGHUP reads it again
    #[arg(long, env = "TIDINGS_HTTP_KEY", value_name = "FILE")]
    http_key: Option<PathBuf>,

    /// The name of this cluster's region: for peers, in the API /v1, and in DNS names such as web.service.dc1.tidings
    #[arg(long, env = "TIDINGS_DATACENTER", value_name = "NAME", default_value = DATACENTER_DEFAULT)]
    datacenter: String,

    /// A service that must exist, in any namespace; repeatable or comma-separated, at most 1,000
    ///
    /// While it has no instance, tidings doctor, the web page and the metrics report an outage, even after a drain.
    #[arg(long, env = "TIDINGS_EXPECT_SERVICE", value_name = "SERVICE", value_delimiter = ',', hide_short_help = true)]
    #[arg(value_parser = |name: &str| check_name("service", name).map(|()| name.to_owned()))]
    expect_service: Vec<String>,

    /// Serve the API of etcd v3 on the HTTP port, for programs that register and find services through etcd
    #[arg(long, env = "TIDINGS_ETCD")]
    etcd: bool,

    /// Serve the API of ZooKeeper on this address, such as 127.0.0.1:2181, for service discovery and Dubbo
    ///
    /// Ephemeral nodes below /services and /dubbo are instances; --map-prefix adds other roots.
    /// Locks, elections, transactions and general storage are refused.
    /// The tokens and the certificate of --http apply.
    #[arg(long, env = "TIDINGS_ZOOKEEPER", value_name = "ADDR")]
    #[arg(value_parser = |text: &str| parse_socket_addr(text, Some(ZOOKEEPER_PORT)))]
    zookeeper: Option<SocketAddr>,

    /// Serve the naming API of Nacos on this address, such as 127.0.0.1:8848, and its gRPC on the port plus 1000
    ///
    /// Configuration and locks are refused.
    /// The tokens and the certificate of --http apply.
    #[arg(long, env = "TIDINGS_NACOS", value_name = "ADDR")]
    #[arg(value_parser = |text: &str| parse_socket_addr(text, Some(NACOS_PORT)))]
    nacos: Option<SocketAddr>,

    /// Map a prefix of etcd keys or ZooKeeper paths, such as "/prod/ namespace=prod format=address"; repeatable or
    /// comma-separated
    ///
    /// Keys with the prefix are instances in the namespace. The longest prefix counts.
    /// With a format, instances that were registered in another way also get keys there.
    /// The formats are address (HOST:PORT), endpoints (etcd's endpoints manager), kratos and go-micro.
    /// ZooKeeper has address, curator, spring and dubbo.
    #[arg(long, env = "TIDINGS_MAP_PREFIX", value_name = "RULE", value_delimiter = ',')]
    map_prefix: Vec<PrefixRule>,

    /// Let clients of Eureka register under /eureka; reading needs no flag
    #[arg(long, env = "TIDINGS_EUREKA")]
    eureka: bool,

    /// Serve xDS on the HTTP port, for Envoy and for gRPC's xds:///SERVICE
    ///
    /// It serves only clients on loopback, which show a token of --http-tokens as tidings_token in their node's
    /// metadata. With --xds-client-ca, it serves those with a certificate instead.
    #[arg(long, env = "TIDINGS_XDS")]
    xds: bool,

    /// Serve xDS only to clients with a certificate of this authority, in PEM; SIGHUP reads it again
    #[arg(long, env = "TIDINGS_XDS_CLIENT_CA", value_name = "FILE")]
    xds_client_ca: Option<PathBuf>,

    /// How long an instance of another registry's client stays listed as critical after its lease has run out
    #[arg(long, env = "TIDINGS_DEREGISTER_AFTER", value_name = "TIME", default_value = "10m")]
    #[arg(value_parser = parse_deregister_after)]
    deregister_after: Duration,
}

impl HttpArgs {
    /// Returns the name of the datacenter.
    pub(crate) fn datacenter(&self) -> &str {
        &self.datacenter
    }

    pub(crate) fn addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.http.iter().copied()
    }

    pub(crate) const fn has_tokens(&self) -> bool {
        self.http_tokens.is_some()
    }

    /// Returns the configuration of the HTTP server. `None` if the node does not serve HTTP.
    pub(crate) fn config(
        &self,
        cluster: &str,
        is_insecure: bool,
        drain_timeout: Duration,
        settings: Vec<ConfigEntry>,
    ) -> Result<Option<HttpServerConfig>, CliFailure> {
        let (bind, local_bind) = match self.http[..] {
            [] => return Ok(None),
            [bind] => (bind, None),
            _ => main_and_local(&self.http).map(|(main, local)| (main, Some(local)))?,
        };
        let mut config = HttpServerConfig::new(bind, cluster);
        config.local_bind = local_bind;
        config.datacenter = Arc::from(self.datacenter.as_str());
        config.is_insecure = is_insecure;
        config.drain_timeout = drain_timeout;
        config.settings = settings;
        config.expected_services = self.expected_services()?;
        (config.apis.etcd, config.apis.eureka, config.apis.xds) = (self.etcd, self.eureka, self.xds);
        (config.apis.zookeeper, config.apis.nacos) = (self.zookeeper, self.nacos);
        config.apis.xds_client_authority.clone_from(&self.xds_client_ca);
        config.apis.deregister_after = self.deregister_after;
        config.apis.prefixes = self.prefixes()?;
        config.tokens = self.tokens()?;
        if let (Some(certificate), Some(key)) = (&self.http_cert, &self.http_key) {
            config.https = Some(HttpsFiles { certificate: certificate.clone(), key: key.clone() });
        }
        config.check().map_err(|error| refused(&error))?;
        if let Some(HttpsFiles { certificate, key }) = &config.https {
            tls::https(certificate, key, self.xds_client_ca.as_deref()).map_err(|error| refused(&error.into()))?;
        }
        Ok(Some(config))
    }

    fn expected_services(&self) -> Result<Vec<String>, CliFailure> {
        let count = self.expect_service.len();
        if count > EXPECTED_SERVICES_MAX {
            let text = format!("--expect-service takes at most {EXPECTED_SERVICES_MAX} services, not {count}");
            return Err(CliFailure::new(Exit::Usage, format!("{text}; spread them over several agents")));
        }
        Ok(self.expect_service.clone())
    }

    pub(crate) fn prefixes(&self) -> Result<PrefixTable, CliFailure> {
        PrefixTable::new(self.map_prefix.clone())
            .map_err(|why| CliFailure::new(Exit::Usage, format!("--map-prefix: {why}")))
    }

    /// Reads the token file. `None` if `--http-tokens` is not set.
    pub(crate) fn tokens(&self) -> Result<Option<Tokens>, CliFailure> {
        let Some(path) = &self.http_tokens else { return Ok(None) };
        let read = if self.allow_readable_token_file { Tokens::read_shared } else { Tokens::read };
        read(path).map(Some).map_err(|error| refused(&error.into()))
    }
}

/// Starts the HTTP server.
pub(crate) fn open(services: LocalServices, config: HttpServerConfig) -> Result<HttpServer, CliFailure> {
    let http = HttpServer::open(services, config).map_err(|error| refused(&error))?;
    tracing::info!(target: CLI_LOG, "serving HTTP at {}", http.url());
    http.local_addr().inspect(|addr| tracing::info!(target: CLI_LOG, "serving local HTTP at http://{addr}"));
    for (api, addr) in [("ZooKeeper", http.zookeeper_addr()), ("Nacos", http.nacos_addr())] {
        addr.inspect(|addr| tracing::info!(target: CLI_LOG, "serving {api} at {addr}"));
    }
    Ok(http)
}

/// Tells two addresses of `--http` apart. The local one is on loopback; if both are, it is the second.
fn main_and_local(addresses: &[SocketAddr]) -> Result<(SocketAddr, SocketAddr), CliFailure> {
    let wrong = |text| Err(CliFailure::new(Exit::Usage, text));
    let (main, local) = match *addresses {
        [main, local] | [local, main] if local.ip().to_canonical().is_loopback() => (main, local),
        _ => return wrong(format!("--http takes one address, or two of which one is on loopback, not {addresses:?}")),
    };
    let covers = main.ip() == local.ip() || (main.ip().is_unspecified() && (main.is_ipv6() || local.is_ipv4()));
    if covers && main.port() == local.port() && main.port() != 0 {
        return wrong(format!("--http {main} includes {local}; give one of them another port"));
    }
    Ok((main, local))
}

fn parse_deregister_after(text: &str) -> Result<Duration, String> {
    let span = parse_span(text)?;
    match (SPAN_MIN..=CHECK_SPAN_MAX).contains(&span) {
        true => Ok(span),
        false => Err(format!("must be {SPAN_MIN:?} to {}h, not {text}", CHECK_SPAN_MAX.as_secs() / 3_600)),
    }
}

fn refused(error: &HttpError) -> CliFailure {
    let exit = match error {
        HttpError::NotLoopback { api, addr } => return unprotected(api, *addr),
        HttpError::Tokens(TokensError::Readable { .. }) => {
            let next = "or use --allow-readable-token-file if they cannot write it";
            return CliFailure::new(Exit::Refused, format!("{error}, {next}"));
        }
        _ => Exit::Failed,
    };
    CliFailure::caused(exit, error)
}

fn unprotected(api: &str, addr: SocketAddr) -> CliFailure {
    let next = "use --http-tokens FILE with --http-cert FILE and --http-key FILE, or --insecure";
    let text = format!("cannot serve {api} on {addr} without protection, because other machines can reach it");
    CliFailure::new(Exit::Refused, format!("{text}; {next}"))
}
