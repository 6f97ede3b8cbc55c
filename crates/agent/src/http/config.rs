//! The configuration of the HTTP server: what it is started with, and what can change while it runs.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};

use super::auth::{TokenAccess, Tokens, TokensError};
use super::ports::nacos_grpc_addr;
use super::token_end::TokenEnd;
use crate::dns::DnsCountersHandle;
use crate::fallback::Fallback;
use crate::formats::prefixes::PrefixTable;
use crate::sources::{DATACENTER_DEFAULT, ExportedServices, SourceCounters};
use tidings::internal::operator::{ShownSetting, TokenRule};
use tidings::internal::tls::PemError;
use tidings_core::collect::CollectTree as _;

/// Log target of the HTTP server.
#[doc(hidden)]
pub const HTTP_LOG: &str = "tidings::http";

/// The PEM files of a certificate and its private key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HttpsFiles {
    /// The certificate, followed by the intermediate ones up to its authority.
    pub certificate: PathBuf,
    /// The private key of the certificate.
    pub key: PathBuf,
}

/// Which APIs of other registries are open. Each also needs the Cargo feature of its name.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OptionalApis {
    /// Whether the API of etcd is open.
    pub etcd: bool,
    /// Whether the API of Eureka accepts writes. Reading is always open.
    pub eureka: bool,
    /// Whether xDS is open.
    pub xds: bool,
    /// A PEM file with the authority of xDS clients. `None`: xDS serves only clients on loopback.
    pub xds_client_authority: Option<PathBuf>,
    /// The address for clients of ZooKeeper; `None`: that API is closed.
    pub zookeeper: Option<SocketAddr>,
    /// The address for clients of Nacos, which also use its port plus 1000; `None`: that API is closed.
    pub nacos: Option<SocketAddr>,
    /// How long after the end of its lease an instance is withdrawn.
    pub deregister_after: Duration,
    /// The namespaces and the formats of values, by the prefix of a key.
    #[doc(hidden)]
    pub prefixes: PrefixTable,
}

impl Default for OptionalApis {
    fn default() -> Self {
        Self {
            etcd: false,
            eureka: false,
            xds: false,
            xds_client_authority: None,
            zookeeper: None,
            nacos: None,
            deregister_after: Duration::from_secs(600),
            prefixes: PrefixTable::default(),
        }
    }
}

/// The settings with which an HTTP server is started.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HttpServerConfig {
    /// The address to listen on; port 0 takes a free port.
    pub bind: SocketAddr,
    /// A second address, which must be on loopback. It serves the same with the same tokens, but never with TLS.
    pub local_bind: Option<SocketAddr>,
    /// The name of the cluster. It is only displayed.
    pub cluster: Arc<str>,
    /// The datacenter that `/v1` reports; `dc1` unless set.
    pub datacenter: Arc<str>,
    /// The accepted tokens, each with what it allows. `None`: only operators' requests are refused, unless
    /// they come from root or from the user of this process.
    pub tokens: Option<Tokens>,
    /// The certificate for HTTPS; `None`: plain HTTP.
    pub https: Option<HttpsFiles>,
    /// Whether an address that other machines can reach may be served without tokens and HTTPS.
    pub is_insecure: bool,
    /// The configuration that `/v2/config` displays, without secrets.
    pub settings: Vec<ConfigEntry>,
    /// The timeout of a drain if its request does not set one.
    pub drain_timeout: Duration,
    /// The counters of the DNS server, for `/metrics`; `None` without a DNS server.
    pub dns: Option<DnsCountersHandle>,
    /// The APIs of other registries; all are closed by default.
    pub apis: OptionalApis,
    /// The services that must exist. One without an instance counts as an outage, whatever the cause.
    pub expected_services: Vec<String>,
    /// What is answered while the agent knows nothing of its cluster.
    #[doc(hidden)]
    pub fallback: Fallback,
    /// The services that other regions may import.
    #[doc(hidden)]
    pub exported: ExportedServices,
    /// The counters of this agent's imports and exports.
    #[doc(hidden)]
    pub sources: SourceCounters,
}

impl HttpServerConfig {
    /// Settings for a server on this address, with defaults for everything else.
    pub fn new(bind: SocketAddr, cluster: &str) -> Self {
        Self {
            bind,
            local_bind: None,
            cluster: Arc::from(cluster),
            datacenter: Arc::from(DATACENTER_DEFAULT),
            tokens: None,
            https: None,
            is_insecure: false,
            settings: Vec::new(),
            drain_timeout: Duration::from_secs(5),
            dns: None,
            apis: OptionalApis::default(),
            expected_services: Vec::new(),
            fallback: Fallback::default(),
            exported: ExportedServices::default(),
            sources: SourceCounters::default(),
        }
    }

    /// Checks that an address which other machines can reach is protected by tokens and HTTPS, or explicitly insecure.
    ///
    /// # Errors
    /// [`HttpError::NotLoopback`] if an address is not protected, and [`HttpError::NotBuilt`].
    /// [`HttpError::Bind`] if [`local_bind`](Self::local_bind) is not on loopback.
    pub fn check(&self) -> Result<(), HttpError> {
        for (feature, is_open, is_built) in [
            ("etcd", self.apis.etcd, cfg!(feature = "etcd")),
            ("eureka", self.apis.eureka, cfg!(feature = "eureka")),
            ("xds", self.apis.xds, cfg!(feature = "xds")),
            ("zookeeper", self.apis.zookeeper.is_some(), cfg!(feature = "zookeeper")),
            ("nacos", self.apis.nacos.is_some(), cfg!(feature = "nacos")),
        ] {
            if is_open && !is_built {
                return Err(HttpError::NotBuilt { feature });
            }
        }
        let is_guarded = self.tokens.is_some() && self.https.is_some();
        let is_exposed =
            |addr: &SocketAddr| !(addr.ip().to_canonical().is_loopback() || is_guarded || self.is_insecure);
        if is_exposed(&self.bind) {
            return Err(HttpError::NotLoopback { api: "HTTP", addr: self.bind });
        }
        if let Some(addr) = self.local_bind.filter(|addr| !addr.ip().to_canonical().is_loopback()) {
            let error = io::Error::new(io::ErrorKind::InvalidInput, "the second address must be on loopback");
            return Err(HttpError::Bind { api: "HTTP", addr, error });
        }
        for (api, addr) in [("ZooKeeper", self.apis.zookeeper), ("Nacos", self.apis.nacos)] {
            if let Some(addr) = addr.filter(is_exposed) {
                return Err(HttpError::NotLoopback { api, addr });
            }
        }
        self.apis.nacos.map_or(Ok(()), |addr| nacos_grpc_addr(addr).map(drop))
    }
}

/// Why the HTTP server could not be started. Nothing is left running.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HttpError {
    /// Other machines can reach the address, and it is not protected by tokens and HTTPS.
    #[error(
        "cannot serve {api} on {addr}: other machines can reach it; give it tokens and a certificate, or allow it to \
             be insecure"
    )]
    NotLoopback {
        /// What was to be served, such as `HTTP` or `Nacos`.
        api: &'static str,
        /// Its address.
        addr: SocketAddr,
    },
    /// An API is to be opened that this build lacks.
    #[error("cannot serve {feature}: this program was built without it; build it with --features {feature}")]
    NotBuilt {
        /// The name of the Cargo feature.
        feature: &'static str,
    },
    /// The address could not be bound.
    #[error("cannot serve {api} on {addr}: {error}; give it another address")]
    Bind {
        /// What was to be served, such as `HTTP` or `Nacos`.
        api: &'static str,
        /// Its address.
        addr: SocketAddr,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The files of the certificate and its key cannot be read, or their content is invalid.
    #[error(transparent)]
    Tls(#[from] PemError),
    /// The token file cannot be read, its content is invalid, or other users have access to it.
    #[error(transparent)]
    Tokens(#[from] TokensError),
    /// The threads of the server could not be started.
    #[error("cannot start the threads of the HTTP server: {0}")]
    Threads(io::Error),
}

/// A setting of the agent, as `/v2/config` displays it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConfigEntry {
    /// The name of the setting, as in the configuration file.
    pub key: String,
    /// The value as text; `None` if it is not set, and for a secret.
    pub value: Option<String>,
    /// Where the value was set, such as a flag or a file; `None` if that is unknown.
    pub origin: Option<String>,
}

impl ConfigEntry {
    /// A setting of unknown origin.
    pub fn new(key: impl Into<String>, value: Option<String>) -> Self {
        Self { key: key.into(), value, origin: None }
    }
}

impl From<ConfigEntry> for ShownSetting {
    fn from(ConfigEntry { key, value, origin }: ConfigEntry) -> Self {
        Self { key, value, origin }
    }
}

/// A client asks for a reload of the configuration. It waits to be told whether that worked.
#[doc(hidden)]
pub type ReloadRequest = oneshot::Sender<bool>;

/// Settings of the HTTP server that can change while it runs.
#[derive(Debug)]
#[doc(hidden)]
pub struct ReloadableConfig {
    /// No code holds this lock across an `await`.
    now: RwLock<ReloadableValues>,
    tokens: watch::Sender<Option<Arc<Tokens>>>,
    /// Takes requests to read the configuration again, if the program has one.
    pub reloader: OnceLock<mpsc::Sender<ReloadRequest>>,
}

#[derive(Debug)]
struct ReloadableValues {
    settings: Arc<[ConfigEntry]>,
    drain_timeout: Duration,
}

impl ReloadableConfig {
    pub fn new(tokens: Option<Tokens>, settings: Vec<ConfigEntry>, drain_timeout: Duration) -> Arc<Self> {
        Arc::new(Self {
            now: RwLock::new(ReloadableValues { settings: settings.into(), drain_timeout }),
            tokens: watch::Sender::new(tokens.map(Arc::new)),
            reloader: OnceLock::new(),
        })
    }

    /// A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
    fn now(&self) -> RwLockReadGuard<'_, ReloadableValues> {
        self.now.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut ReloadableValues)) {
        change(&mut self.now.write().unwrap_or_else(PoisonError::into_inner));
    }

    pub fn tokens(&self) -> Option<Arc<Tokens>> {
        self.tokens.borrow().clone()
    }

    /// The end of a token that was accepted with this access.
    pub fn token_end(&self, token: Option<&str>, access: &TokenAccess) -> TokenEnd {
        TokenEnd::new(token, access.clone(), self.token_changes())
    }

    pub fn token_changes(&self) -> watch::Receiver<Option<Arc<Tokens>>> {
        self.tokens.subscribe()
    }

    pub fn token_rule(&self) -> TokenRule {
        self.tokens.borrow().as_deref().map_or(TokenRule::Never, Tokens::rule)
    }

    pub fn settings(&self) -> Arc<[ConfigEntry]> {
        Arc::clone(&self.now().settings)
    }

    pub fn drain_timeout(&self) -> Duration {
        self.now().drain_timeout
    }

    pub fn set_tokens(&self, tokens: Tokens) {
        self.tokens.send_replace(Some(Arc::new(tokens)));
    }

    pub fn set_drain_timeout(&self, timeout: Duration) {
        self.change(|now| now.drain_timeout = timeout);
    }

    /// Replaces each displayed setting that has the same key as one of `changed`. The other settings stay.
    pub fn set_settings(&self, changed: Vec<ConfigEntry>) {
        self.change(|now| {
            let mut all: BTreeMap<String, ConfigEntry> =
                changed.into_iter().map(|setting| (setting.key.clone(), setting)).collect_tree();
            now.settings = now.settings.iter().map(|old| all.remove(&old.key).unwrap_or_else(|| old.clone())).collect();
        });
    }
}
