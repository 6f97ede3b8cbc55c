//! Dubbo's mapping: the applications that provide each interface.
//!
//! It only grows, so the union of all writes is right without consensus. An agent publishes the interfaces of an
//! application as the metadata of one record. A provider that finds its name does not write it again. So each agent
//! with an instance of the application publishes them too, and they outlive the agent that got the write. If an
//! application has instances and no record, as after a restart of its only agent, any agent that knows them does so.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::requester::{require_service, run_for};
use super::{ExistingInstance, LocalServiceError, LocalServices, Origin, SERVICES_LOG, ServiceDefinition};
use crate::catalog::changes::{ChangeCursor, ChangedServices, Changes, Subscription, Topic};
use crate::catalog::listing::owner_answers;
use crate::catalog::metadata::id_for;
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::{Member, MemberState};
use tidings_core::records::Instance;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};
use tidings_registrations::MAPPING_GROUP;

/// Maximum number of pairs of an interface and an application.
const MAPPING_PAIRS_MAX: usize = 262_144;

/// Maximum number of applications that one write adds. A provider adds only its own.
const NEW_APPLICATIONS_MAX: usize = 16;

/// The service of a record is this and the name of the application. Its group hides it from ordinary lookups.
const SERVICE_PREFIX: &str = "mapping:";

/// An agent waits for a random part of this time before it publishes a record that is missing. So the first one is
/// usually known to the others before their turn, and there are few copies.
const ADOPTION_WITHIN: Duration = Duration::from_secs(2);

/// An interface or an application, within its namespace.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct MappedName {
    pub name: Arc<str>,
    pub namespace: Option<Arc<str>>,
}

/// Why the mapping was not extended.
#[derive(Debug, thiserror::Error)]
pub enum MappingError {
    #[error(
        "Dubbo's mapping takes {NEW_APPLICATIONS_MAX} new applications in a write, and {MAPPING_PAIRS_MAX} pairs in all"
    )]
    Full,
    #[error(transparent)]
    Record(#[from] LocalServiceError),
}

pub struct DubboMapping {
    services: LocalServices,
    changes: Arc<Changes>,
    reader: ViewReader,
    pairs: Mutex<MappingPairs>,
    /// The number of pairs.
    growth: watch::Sender<usize>,
    /// Held from reading a record until its successor is published.
    publishing: tokio::sync::Mutex<()>,
}

impl DubboMapping {
    /// Must be called within a tokio runtime.
    pub fn start(services: LocalServices, changes: &Arc<Changes>) -> Arc<Self> {
        let panics = services.registry().seam().panics().clone();
        let mapping = Arc::new(Self {
            reader: services.registry().reader().scoped(LookupScope::all()),
            services,
            changes: Arc::clone(changes),
            pairs: Mutex::default(),
            growth: watch::Sender::new(0),
            publishing: tokio::sync::Mutex::default(),
        });
        let wakes = changes.subscribe([Topic::Any].into());
        tokio::spawn(panics.fatal("publishes Dubbo's mapping", Arc::clone(&mapping).keep_published(wakes)));
        mapping
    }

    /// The applications of an interface as Dubbo writes them: in order, with commas. `None` if it has none.
    pub fn applications(&self, interface: &MappedName) -> Option<String> {
        let pairs = self.pairs();
        Some(pairs.applications.get(interface)?.iter().map(|name| &**name).collect::<Vec<_>>().join(","))
    }

    /// The number of pairs, which is also the cursor of a reader that has seen them all.
    #[cfg(feature = "nacos")]
    pub fn pairs_len(&self) -> usize {
        self.pairs().in_order.len()
    }

    /// Tells when there are new pairs.
    #[cfg(feature = "nacos")]
    pub fn growth(&self) -> watch::Receiver<usize> {
        self.growth.subscribe()
    }

    /// The interfaces that have got an application since the last call with this cursor.
    pub fn grown_since(&self, cursor: &mut usize) -> BTreeSet<MappedName> {
        let pairs = self.pairs();
        pairs.in_order[std::mem::replace(cursor, pairs.in_order.len())..].iter().cloned().collect_tree()
    }

    /// Adds the applications of a list with commas to an interface.
    pub async fn add(&self, interface: &MappedName, applications: &str) -> Result<(), MappingError> {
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

    async fn keep_published(self: Arc<Self>, wakes: Subscription) {
        let (mut orphans, mut adopt_at) = (BTreeSet::new(), Instant::now());
        loop {
            let changed = std::mem::take(&mut self.pairs().changed_applications);
            if orphans.is_empty() {
                adopt_at = Instant::now() + ADOPTION_WITHIN.mul_f64(random_share());
            }
            for application in changed {
                if self.runs_at(&application, |member| member.peer.id == self.services.registry().id()) {
                    self.publish_known(&application).await;
                } else if self.is_orphan(&application) {
                    orphans.insert(application);
                }
            }
            tokio::select! {
                changed = wakes.changed() => if changed.is_err() {
                    return;
                },
                () = sleep_until(adopt_at), if !orphans.is_empty() => {
                    for application in std::mem::take(&mut orphans).iter().filter(|one| self.is_orphan(one)) {
                        self.publish_known(application).await;
                    }
                }
            }
        }
    }

    fn runs_at(&self, application: &MappedName, is_such: impl Fn(&Member) -> bool) -> bool {
        self.reader.peek(&application.name).is_some_and(|service| {
            let mut instances = service.packed().filter(|one| one.is_present && is_such(&one.member));
            instances.any(|one| one.instance.namespace() == application.namespace.as_deref())
        })
    }

    /// Whether an application runs, and has a known interface that no running agent publishes.
    fn is_orphan(&self, application: &MappedName) -> bool {
        if !self.runs_at(application, |member| member.state == MemberState::Reachable) {
            return false;
        }
        let service = self.reader.peek(&format!("{SERVICE_PREFIX}{}", application.name));
        let records = service.iter().flat_map(|service| service.all()).filter(|one| owner_answers(one));
        let records: Vec<_> = records.filter(|one| one.instance.namespace == application.namespace).collect();
        let is_published = |interface| records.iter().any(|one| one.instance.meta.contains_key(interface));
        !self.pairs().interfaces.get(application).into_iter().flatten().all(is_published)
    }

    async fn publish_known(&self, application: &MappedName) {
        if let Err(error) = self.publish(application, None).await
            && !error.is_shutdown()
        {
            let application = &*application.name;
            tracing::warn!(target: SERVICES_LOG, application, %error, "Dubbo's mapping cannot be published");
        }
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
        self.services
            .register(ServiceDefinition::new(record, Origin::Client), ExistingInstance::Replace)
            .await
            .map(drop)
    }

    /// The pairs, with all changes of the view so far.
    fn pairs(&self) -> MutexGuard<'_, MappingPairs> {
        let mut pairs = self.pairs.lock().unwrap_or_else(PoisonError::into_inner);
        let changed = self.changes.since(&mut pairs.cursor);
        pairs.note_changed(&changed);
        for service in changed.peek(&self.reader) {
            pairs.read(&service);
        }
        self.growth.send_if_modified(|told| std::mem::replace(told, pairs.in_order.len()) != *told);
        pairs
    }
}

#[derive(Default)]
struct MappingPairs {
    applications: BTreeMap<MappedName, BTreeSet<Arc<str>>>,
    interfaces: BTreeMap<MappedName, BTreeSet<Arc<str>>>,
    /// The interface of each pair, in the order in which the pairs became known.
    in_order: Vec<MappedName>,
    /// The applications whose instances, records or interfaces have changed, so that a record may be due.
    changed_applications: BTreeSet<MappedName>,
    cursor: ChangeCursor,
}

impl MappingPairs {
    fn note_changed(&mut self, changed: &ChangedServices) {
        let ChangedServices::These(services) = changed else {
            return self.changed_applications.extend(self.interfaces.keys().cloned());
        };
        for service in services.iter().filter(|_| !self.interfaces.is_empty()) {
            let first =
                MappedName { name: service.strip_prefix(SERVICE_PREFIX).unwrap_or(service).into(), namespace: None };
            let named = self.interfaces.range(&first..).map(|(name, _)| name).take_while(|one| one.name == first.name);
            self.changed_applications.extend(named.cloned());
        }
    }

    fn read(&mut self, service: &Service) {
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

/// A random number from 0 to 1.
fn random_share() -> f64 {
    RandomState::new().hash_one(()) as f64 / u64::MAX as f64
}
