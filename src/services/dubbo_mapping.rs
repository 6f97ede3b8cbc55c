//! Dubbo's mapping: the applications that provide each interface.
//!
//! It only grows, so the union of all writes is right without consensus. An agent publishes the interfaces of an
//! application as the metadata of one record. A provider that finds its name does not write it again. So each agent
//! with an instance of the application publishes them too, and they outlive the agent that got the write.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::access::MAPPING_GROUP;
use super::requester::{require_service, run_for};
use super::{ExistingInstance, LocalServiceError, LocalServices, Origin, SERVICES_LOG, ServiceDefinition};
use crate::catalog::changes::{ChangeCursor, Changes, Topic};
use crate::catalog::metadata::id_for;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Instance;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};

/// Maximum number of pairs of an interface and an application.
const MAPPING_PAIRS_MAX: usize = 262_144;

/// Maximum number of applications that one write adds. A provider adds only its own.
const NEW_APPLICATIONS_MAX: usize = 16;

/// The service of a record is this and the name of the application. Its group hides it from ordinary lookups.
const SERVICE_PREFIX: &str = "mapping:";

/// An interface or an application, within its namespace.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct MappedName {
    pub(crate) name: Arc<str>,
    pub(crate) namespace: Option<Arc<str>>,
}

/// Why the mapping was not extended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MappingError {
    #[error(
        "Dubbo's mapping takes {NEW_APPLICATIONS_MAX} new applications in a write, and {MAPPING_PAIRS_MAX} pairs in all"
    )]
    Full,
    #[error(transparent)]
    Record(#[from] LocalServiceError),
}

pub(crate) struct DubboMapping {
    services: LocalServices,
    changes: Arc<Changes>,
    reader: ViewReader,
    pairs: Mutex<MappingPairs>,
    /// Held from reading a record until its successor is published.
    publishing: tokio::sync::Mutex<()>,
}

impl DubboMapping {
    /// Must be called within a tokio runtime.
    pub(crate) fn start(services: LocalServices, changes: &Arc<Changes>) -> Arc<Self> {
        let panics = services.registry().panics().clone();
        let mapping = Arc::new(Self {
            reader: services.registry().reader().scoped(LookupScope::all()),
            services,
            changes: Arc::clone(changes),
            pairs: Mutex::default(),
            publishing: tokio::sync::Mutex::default(),
        });
        let wakes = changes.subscribe([Topic::Any].into());
        let following = Arc::clone(&mapping);
        tokio::spawn(panics.fatal("publishes Dubbo's mapping", async move {
            following.publish_for_local_applications().await;
            while wakes.changed().await.is_ok() {
                following.publish_for_local_applications().await;
            }
        }));
        mapping
    }

    /// The applications of an interface as Dubbo writes them: in order, with commas. `None` if it has none.
    pub(crate) fn applications(&self, interface: &MappedName) -> Option<String> {
        let pairs = self.pairs();
        Some(pairs.applications.get(interface)?.iter().map(|name| &**name).collect::<Vec<_>>().join(","))
    }

    /// The number of pairs, which is also the cursor of a reader that has seen them all.
    #[cfg(feature = "nacos")]
    pub(crate) fn pairs_len(&self) -> usize {
        self.pairs().in_order.len()
    }

    /// The interfaces that have got an application since the last call with this cursor.
    pub(crate) fn grown_since(&self, cursor: &mut usize) -> BTreeSet<MappedName> {
        let pairs = self.pairs();
        pairs.in_order[std::mem::replace(cursor, pairs.in_order.len())..].iter().cloned().collect_tree()
    }

    /// Adds the applications of a list with commas to an interface.
    pub(crate) async fn add(&self, interface: &MappedName, applications: &str) -> Result<(), MappingError> {
        let mut new: BTreeSet<_> =
            applications.split(',').map(str::trim).filter(|name| !name.is_empty()).collect_tree();
        {
            let pairs = self.pairs();
            new.retain(|name| pairs.applications.get(interface).is_none_or(|known| !known.contains(*name)));
            if new.len() > NEW_APPLICATIONS_MAX || pairs.in_order.len() + new.len() > MAPPING_PAIRS_MAX {
                return Err(MappingError::Full);
            }
        }
        // A pair sends the consumers of the interface to the application, so the client must have both names.
        new.iter().try_for_each(|name| require_service(name).and(require_service(&interface.name)))?;
        for name in new {
            let application = MappedName { name: name.into(), namespace: interface.namespace.clone() };
            run_for(None, self.publish(&application, Some(&interface.name))).await?;
        }
        Ok(())
    }

    async fn publish_for_local_applications(&self) {
        let changed = std::mem::take(&mut self.pairs().changed_applications);
        for application in changed.into_iter().filter(|application| self.runs_here(application)) {
            if let Err(error) = self.publish(&application, None).await
                && !error.is_shutdown()
            {
                let application = &*application.name;
                tracing::warn!(target: SERVICES_LOG, application, %error, "Dubbo's mapping cannot be published");
            }
        }
    }

    fn runs_here(&self, application: &MappedName) -> bool {
        let me = self.services.registry().id();
        self.reader.peek(&application.name).is_some_and(|service| {
            let mut own = service.packed().filter(|one| one.member.peer.id == me);
            own.any(|one| one.instance.namespace() == application.namespace.as_deref())
        })
    }

    /// Publishes the known interfaces of an application and a new one, unless this agent's record has them all.
    async fn publish(&self, application: &MappedName, new: Option<&Arc<str>>) -> Result<(), LocalServiceError> {
        let _turn = self.publishing.lock().await;
        let mut record =
            Instance::on_port(format!("{SERVICE_PREFIX}{}", application.name), 0)?.with_group(MAPPING_GROUP);
        record.namespace.clone_from(&application.namespace);
        record.id = id_for(&format!("{}/{}", record.service, application.namespace.as_deref().unwrap_or_default()));
        let known = self.pairs().interfaces.get(application).cloned().unwrap_or_default();
        record.meta = known.into_iter().chain(new.cloned()).map(|interface| (interface, "".into())).collect_tree();
        if self.services.instance(&record.id).is_some_and(|local| local.instance.meta == record.meta) {
            return Ok(());
        }
        match self.services.register(ServiceDefinition::new(record, Origin::Client), ExistingInstance::Replace).await {
            Ok(_) | Err(LocalServiceError::NotSaved(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// The pairs, with all changes of the view so far.
    fn pairs(&self) -> MutexGuard<'_, MappingPairs> {
        let mut pairs = self.pairs.lock().unwrap_or_else(PoisonError::into_inner);
        for service in self.changes.since(&mut pairs.cursor).peek(&self.reader) {
            pairs.read(&service);
        }
        pairs
    }
}

#[derive(Default)]
struct MappingPairs {
    applications: BTreeMap<MappedName, BTreeSet<Arc<str>>>,
    interfaces: BTreeMap<MappedName, BTreeSet<Arc<str>>>,
    /// The interface of each pair, in the order in which the pairs became known.
    in_order: Vec<MappedName>,
    /// The applications whose instances or interfaces have changed, so that a record may be due.
    changed_applications: BTreeSet<MappedName>,
    cursor: ChangeCursor,
}

impl MappingPairs {
    fn read(&mut self, service: &Service) {
        let first = MappedName { name: Arc::clone(service.name()), namespace: None };
        let of_service = self.interfaces.range(&first..).map(|(name, _)| name).take_while(|one| one.name == first.name);
        self.changed_applications.extend(of_service.cloned());
        let Some(application) = service.name().strip_prefix(SERVICE_PREFIX).map(Arc::<str>::from) else { return };
        for record in service.all().iter().filter(|one| one.instance.group.as_deref() == Some(MAPPING_GROUP)) {
            let named = |name| MappedName { name: Arc::clone(name), namespace: record.instance.namespace.clone() };
            record.instance.meta.keys().for_each(|interface| self.insert(named(interface), named(&application)));
        }
    }

    fn insert(&mut self, interface: MappedName, application: MappedName) {
        if self.in_order.len() < MAPPING_PAIRS_MAX
            && self.applications.entry(interface.clone()).or_default().insert(Arc::clone(&application.name))
        {
            self.interfaces.entry(application.clone()).or_default().insert(Arc::clone(&interface.name));
            self.in_order.push(interface);
            self.changed_applications.insert(application);
        }
    }
}
