//! Hides the imports that the cluster has already.
//!
//! A server that is known in two places has *twins*: instances with the same service, namespace, group and
//! address. An instance of the cluster hides its imported twins. Of two sources, a live one hides the twins in a stale
//! one, and otherwise the first by name does.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::catalog::changes::{ChangeCursor, ChangedServices, Changes, Topic};
use crate::catalog::listing::{ListedInstance, listed};
use tidings_core::records::{Endpoint, Instance, InstanceStatus};
use tidings_core::sources::{Import, Origin, SourceEvent};
use tidings_core::view::ViewReader;

/// How long an import stays hidden after its twin in the cluster has ended. Sources take that long to notice the same
/// end, with their usual checks and leases.
const TWIN_ENDS_WITHIN: Duration = Duration::from_secs(30);

/// How often that time is looked at.
const EXPIRE_EVERY: Duration = Duration::from_secs(1);

/// What twins have in common, apart from their service.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct TwinKey {
    namespace: Option<Arc<str>>,
    group: Option<Arc<str>>,
    address: Endpoint,
}

impl TwinKey {
    pub(super) fn of(instance: &Instance) -> Self {
        Self { namespace: instance.namespace.clone(), group: instance.group.clone(), address: instance.address.clone() }
    }
}

/// All that one source has given, and what of it is hidden.
pub(super) struct TwinFilter {
    source: Arc<str>,
    /// Finds all namespaces.
    reader: ViewReader,
    services: BTreeMap<Arc<str>, GivenService>,
    is_link_down: bool,
}

impl TwinFilter {
    pub(super) const fn new(source: Arc<str>, reader: ViewReader) -> Self {
        Self { source, reader, services: BTreeMap::new(), is_link_down: false }
    }

    /// Passes on the events of a source without the twins, also while the source is away. The source must give whole
    /// services. Ends when the member stops.
    pub(super) async fn run(
        mut self,
        changes: Arc<Changes>,
        mut given: mpsc::Receiver<SourceEvent>,
        shown: mpsc::Sender<SourceEvent>,
    ) {
        let view = changes.subscribe([Topic::Any].into());
        let mut cursor = ChangeCursor::default();
        let mut expiry = tokio::time::interval(EXPIRE_EVERY);
        loop {
            let events = tokio::select! {
                Some(event) = given.recv() => self.filter(event),
                changed = view.changed() => match changed.map(|_| changes.since(&mut cursor)) {
                    Ok(ChangedServices::These(names)) => self.review(names),
                    Ok(ChangedServices::All) => self.review_all(),
                    Err(_) => return,
                },
                _ = expiry.tick() => self.review(self.expiring()),
            };
            for event in events {
                if shown.send(event).await.is_err() {
                    return;
                }
            }
        }
    }

    fn filter(&mut self, event: SourceEvent) -> Vec<SourceEvent> {
        match event {
            SourceEvent::Snapshot(all) => {
                self.is_link_down = false;
                let mut by_service: BTreeMap<_, _> = self.services.keys().map(|name| (name.clone(), vec![])).collect();
                for import in all {
                    by_service.entry(Arc::clone(&import.instance.service)).or_default().push(import);
                }
                let shown = by_service.into_iter().flat_map(|(name, all)| self.set(&name, all));
                vec![SourceEvent::Snapshot(shown.collect())]
            }
            SourceEvent::Service(name, all) => vec![SourceEvent::Service(Arc::clone(&name), self.set(&name, all))],
            SourceEvent::Failed(_) if !self.is_link_down => {
                self.is_link_down = true;
                std::iter::once(event).chain(self.review_all()).collect()
            }
            other => vec![other],
        }
    }

    /// Replaces the imports of a service, and returns those that are shown.
    fn set(&mut self, name: &Arc<str>, imports: Vec<Import>) -> Vec<Import> {
        if imports.is_empty() {
            self.services.remove(name);
            return imports;
        }
        let twins = self.twins_in_view(name);
        let service = self.services.entry(Arc::clone(name)).or_default();
        service.imports = imports;
        service.hide(Instant::now(), &twins);
        service.shown()
    }

    /// An event for each of these services in which other imports are hidden than before.
    fn review(&mut self, names: BTreeSet<Arc<str>>) -> Vec<SourceEvent> {
        let review_one = |name: Arc<str>| {
            let twins = self.services.contains_key(&name).then(|| self.twins_in_view(&name))?;
            let service = self.services.get_mut(&name)?;
            service.hide(Instant::now(), &twins).then(|| SourceEvent::Service(name, service.shown()))
        };
        names.into_iter().filter_map(review_one).collect()
    }

    fn review_all(&mut self) -> Vec<SourceEvent> {
        self.review(self.services.keys().cloned().collect())
    }

    fn expiring(&self) -> BTreeSet<Arc<str>> {
        let expiring = self.services.iter().filter(|(_, service)| service.own_twins.values().any(Option::is_some));
        expiring.map(|(name, _)| Arc::clone(name)).collect()
    }

    fn twins_in_view(&self, name: &str) -> TwinsInView {
        let mut twins = TwinsInView { is_link_down: self.is_link_down, ..TwinsInView::default() };
        let service = self.reader.service(name);
        for one in service.iter().flat_map(listed).filter(ListedInstance::is_confirmed) {
            let side = match &one.instance.origin {
                None => &mut twins.own,
                Some(origin) if self.yields_to(origin) => &mut twins.imported,
                Some(_) => continue,
            };
            side.note(&one.instance);
        }
        twins
    }

    fn yields_to(&self, other: &Origin) -> bool {
        other.source != self.source && (other.stale_since.is_some(), &other.source) < (self.is_link_down, &self.source)
    }
}

/// The instances of one service that hide their twins.
#[derive(Default)]
struct TwinsInView {
    own: HidingInstances,
    imported: HidingInstances,
    /// Then the source cannot tell of any end.
    is_link_down: bool,
}

/// For each key, whether all instances that have it are critical.
#[derive(Default)]
struct HidingInstances(BTreeMap<TwinKey, bool>);

impl HidingInstances {
    fn note(&mut self, instance: &Instance) {
        *self.0.entry(TwinKey::of(instance)).or_insert(true) &= instance.status == InstanceStatus::Critical;
    }

    /// The keys of the instances that are not critical.
    fn sound(&self) -> impl Iterator<Item = &TwinKey> {
        self.0.iter().filter(|(_, is_critical)| !**is_critical).map(|(key, _)| key)
    }

    /// A critical instance does not hide a serving one: its program may have moved, and left the registration behind.
    fn hidden(&self, imports: &[Import]) -> BTreeSet<TwinKey> {
        let key_if_hidden = |Import { instance, .. }: &Import| {
            let (key, is_critical) = self.0.get_key_value(&TwinKey::of(instance))?;
            (!(*is_critical && instance.status.is_serving())).then(|| key.clone())
        };
        imports.iter().filter_map(key_if_hidden).collect()
    }
}

#[derive(Default)]
struct GivenService {
    imports: Vec<Import>,
    /// The imports that have a sound twin in the cluster. If it has ended or failed, until when they stay hidden.
    own_twins: BTreeMap<TwinKey, Option<Instant>>,
    hidden: BTreeSet<TwinKey>,
}

impl GivenService {
    /// Decides which imports are hidden, and returns whether that has changed.
    fn hide(&mut self, now: Instant, twins: &TwinsInView) -> bool {
        let keys: BTreeSet<_> = self.imports.iter().map(|import| TwinKey::of(&import.instance)).collect();
        if twins.is_link_down {
            self.own_twins.values_mut().for_each(|until| *until = None);
        } else {
            self.own_twins
                .retain(|key, until| keys.contains(key) && now < *until.get_or_insert(now + TWIN_ENDS_WITHIN));
        }
        self.own_twins.extend(twins.own.sound().filter(|key| keys.contains(key)).map(|key| (key.clone(), None)));
        // A twin in another source gets no such time: it also ends when that source is switched off.
        let mut hidden = twins.imported.hidden(&self.imports);
        hidden.extend(twins.own.hidden(&self.imports));
        hidden.extend(self.own_twins.keys().cloned());
        std::mem::replace(&mut self.hidden, hidden) != self.hidden
    }

    fn shown(&self) -> Vec<Import> {
        self.imports.iter().filter(|import| !self.hidden.contains(&TwinKey::of(&import.instance))).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn web(port: u16) -> Instance {
        Instance::new("web", Endpoint::named("host", port)).unwrap()
    }

    fn critical(port: u16) -> Instance {
        let mut instance = web(port);
        instance.status = InstanceStatus::Critical;
        instance
    }

    fn imports(all: impl IntoIterator<Item = Instance>) -> Vec<Import> {
        all.into_iter().map(|instance| Import { node: "node".into(), instance }).collect()
    }

    fn shown(service: &mut GivenService, now: Instant, own: &[Instance], imported: &[Instance]) -> Vec<u16> {
        let mut twins = TwinsInView::default();
        own.iter().for_each(|one| twins.own.note(one));
        imported.iter().for_each(|one| twins.imported.note(one));
        service.hide(now, &twins);
        service.shown().iter().map(|import| import.instance.address.port).collect()
    }

    #[test]
    fn a_twin_stays_hidden_until_the_source_has_had_time_to_see_its_end() {
        let start = Instant::now();
        let mut service = GivenService { imports: imports([1, 2, 3].map(web)), ..GivenService::default() };
        assert_eq!(shown(&mut service, start, &[web(1), web(2)], &[]), [3]);
        let ended = start + 2 * TWIN_ENDS_WITHIN;
        assert_eq!(shown(&mut service, ended, &[], &[]), [3]);
        // A new registration is no twin.
        service.imports = imports([1, 3].map(web));
        assert_eq!(shown(&mut service, ended, &[], &[]), [3]);
        service.imports = imports([1, 2, 3].map(web));
        assert_eq!(shown(&mut service, ended, &[], &[]), [2, 3]);
        assert_eq!(shown(&mut service, ended + TWIN_ENDS_WITHIN, &[], &[]), [1, 2, 3]);
    }

    #[test]
    fn a_critical_instance_hides_no_serving_twin() {
        let mut service = GivenService { imports: imports([web(1), critical(2), web(3)]), ..GivenService::default() };
        assert_eq!(shown(&mut service, Instant::now(), &[critical(1), critical(2), web(3), critical(3)], &[]), [1]);
        service.imports = imports([web(2)]);
        assert_eq!(shown(&mut service, Instant::now(), &[critical(2)], &[]), [2]);
    }

    #[test]
    fn an_ended_twin_stays_hidden_while_its_source_is_away() {
        let start = Instant::now();
        let mut service = GivenService { imports: imports([web(1)]), ..GivenService::default() };
        assert!(shown(&mut service, start, &[web(1)], &[]).is_empty());
        assert!(shown(&mut service, start, &[], &[]).is_empty());
        let later = start + 2 * TWIN_ENDS_WITHIN;
        assert!(!service.hide(later, &TwinsInView { is_link_down: true, ..TwinsInView::default() }));
        assert!(shown(&mut service, later, &[], &[]).is_empty());
        assert_eq!(shown(&mut service, later + TWIN_ENDS_WITHIN, &[], &[]), [1]);
    }

    #[test]
    fn a_twin_in_another_source_is_replaced_at_once() {
        let mut service = GivenService { imports: imports([1, 2].map(web)), ..GivenService::default() };
        assert_eq!(shown(&mut service, Instant::now(), &[], &[web(1)]), [2]);
        assert_eq!(shown(&mut service, Instant::now(), &[], &[]), [1, 2]);
    }
}
