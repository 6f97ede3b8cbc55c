//! Sources: other regions, Kubernetes and other registries, whose instances this agent imports, and to which it exports
//! those of its cluster. `tidings_core::sources` has the rules; this module has the connections.

mod client;
mod consul;
mod counters;
mod etcd;
pub mod export;
mod feed;
mod kubernetes;
mod mirror;
mod other_registry;
pub mod peer;
mod source;
mod twins;

use std::io;
use std::sync::{Arc, OnceLock};

pub use self::client::{SourceAccess, SourceError, SourceUrl};
pub use self::consul::{CONSUL_EXPORTS_MAX, CONSUL_SERVICES_MAX, ConsulConfig};
pub use self::counters::SourceCounters;
use self::etcd::EtcdSource;
pub use self::etcd::{ETCD_EXPORTS_MAX, EtcdConfig, EtcdUser};
pub use self::export::ExportedServices;
pub use self::kubernetes::{Kubeconfig, KubernetesImport};
pub use self::mirror::REGISTRY_ENTRIES_MAX;
use self::other_registry::{OtherRegistry, OwnCluster};
pub use self::peer::PeerRegion;
use self::source::Source;
use crate::catalog::changes::Changes;
use crate::fallback::Fallback;
use crate::own_runtime::OwnRuntime;
use tidings::registry::Registry;
use tidings_core::effect::Input;
use tidings_core::sources::{SourceKind, Statement};

/// The data centre of an agent for which none is set.
pub const DATACENTER_DEFAULT: &str = "dc1";

/// Log target of sources.
const SOURCES_LOG: &str = "tidings::sources";

/// What an agent imports and exports.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct SourcesConfig {
    /// The name of this cluster's own region, unless it is the default.
    pub datacenter: Option<Arc<str>>,
    /// The other regions that this agent imports.
    pub peers: Vec<PeerRegion>,
    /// The name of this cluster, which marks what it exports to other registries.
    pub cluster: Arc<str>,
    /// The Consul that runs beside this cluster.
    pub consul: Option<ConsulConfig>,
    /// The etcd that runs beside this cluster.
    pub etcd: Option<EtcdConfig>,
    /// The Kubernetes cluster that this agent imports.
    pub kubernetes: Option<KubernetesImport>,
}

/// The running imports and exports. Dropping this ends them. What was exported runs out by itself, so that a restart of
/// the only exporter changes no answer.
#[derive(Debug)]
pub struct Sources {
    counters: SourceCounters,
    /// `None` if there is nothing to run.
    _runtime: Option<OwnRuntime>,
}

/// Starts the tasks of sources, and has what they share.
struct SourceTasks {
    registry: Registry,
    fallback: Fallback,
    counters: SourceCounters,
    runtime: OnceLock<OwnRuntime>,
    changes: OnceLock<Arc<Changes>>,
}

impl Sources {
    /// Starts all imports and exports on a thread of their own, so that a large snapshot delays no request.
    ///
    /// # Errors
    /// The thread cannot be started.
    pub async fn start(registry: &Registry, fallback: &Fallback, config: SourcesConfig) -> io::Result<Self> {
        if let Some(name) = config.datacenter {
            // This fails only if the member has stopped.
            let _ = registry
                .seam()
                .publish_imports(vec![Input::State(Statement::Datacenter(name.to_ascii_lowercase().into()))])
                .await;
        }
        let tasks = SourceTasks {
            registry: registry.clone(),
            fallback: fallback.clone(),
            counters: SourceCounters::default(),
            runtime: OnceLock::new(),
            changes: OnceLock::new(),
        };
        for PeerRegion { name, access } in config.peers {
            let source = peer::PeerSource { name: Arc::clone(&name), reader: registry.reader() };
            tasks.import(&name, SourceKind::Region, access, source)?;
        }
        if let Some(ConsulConfig { access, exported }) = config.consul {
            let source: consul::ConsulSource = tasks.other_registry("consul", &config.cluster, exported)?;
            tasks.import("consul", SourceKind::Consul, access, source)?;
        }
        if let Some(EtcdConfig { access, user, prefixes, exported }) = config.etcd {
            if !exported.is_empty() && prefixes.rules().iter().all(|rule| rule.format.is_none()) {
                tracing::warn!(target: SOURCES_LOG,
                    "etcd gets only the keys that clients have put; for other instances, add format= to a prefix");
            }
            let registry = tasks.other_registry("etcd", &config.cluster, exported)?;
            tasks.import("etcd", SourceKind::Etcd, access, EtcdSource { registry, user, prefixes })?;
        }
        if let Some(import) = config.kubernetes {
            tasks.import(&import.source_name(), SourceKind::Kubernetes, import.access.clone(), import)?;
        }
        Ok(Self { counters: tasks.counters, _runtime: tasks.runtime.into_inner() })
    }

    /// What the imports and exports of this agent have done.
    pub fn counters(&self) -> SourceCounters {
        self.counters.clone()
    }
}

impl SourceTasks {
    fn runtime(&self) -> io::Result<&OwnRuntime> {
        if let Some(runtime) = self.runtime.get() {
            return Ok(runtime);
        }
        let runtime = OwnRuntime::with_threads("tidings sources", 1)?;
        Ok(self.runtime.get_or_init(|| runtime))
    }

    /// Follows a source until the agent ends.
    fn import(&self, name: &str, kind: SourceKind, access: SourceAccess, source: impl Source) -> io::Result<()> {
        // Addresses in another region say nothing about those at home.
        let changes = (kind != SourceKind::Region).then(|| self.changes()).transpose()?;
        let (feed, publishing) = feed::open(&self.registry, name.into(), kind, self.counters.clone(), changes);
        let following = source::keep_following(source, access, feed, self.registry.id().0);
        self.runtime()?.spawn(self.registry.seam().panics().clone().fatal("imports a source", async move {
            tokio::select! {
                () = following => {}
                () = publishing => {}
            }
        }));
        Ok(())
    }

    fn other_registry<E>(
        &self,
        name: &'static str,
        cluster: &Arc<str>,
        exported: ExportedServices,
    ) -> io::Result<OtherRegistry<E>> {
        let (registry, fallback) = (self.registry.clone(), self.fallback.clone());
        let own = OwnCluster { name: Arc::clone(cluster), registry, fallback, changes: self.changes()? };
        Ok(OtherRegistry::new(name, own, exported, self.counters.clone()))
    }

    /// The changes of the view.
    fn changes(&self) -> io::Result<Arc<Changes>> {
        let _inside = self.runtime()?.enter();
        Ok(Arc::clone(self.changes.get_or_init(|| Changes::start(&self.registry, &self.fallback))))
    }
}
