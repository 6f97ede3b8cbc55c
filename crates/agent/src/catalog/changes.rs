//! Which services have changed since a revision, and wake-ups for the tasks that wait for a change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::broadcast::error::{RecvError, TryRecvError};
use tokio::sync::{Notify, broadcast};

use super::pace::Pace;
use super::report_queues::{ReportQueue, ReportQueues};
use crate::fallback::{Fallback, FallbackChanges};
use tidings::internal::{IdReader, ServiceReaders, Watcher};
use tidings::registry::{EventStream, Lagged, Registry};
use tidings_core::effect::{Event, Report};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ViewReader};

/// Maximum number of services in the log of changes. A reader that is further behind reads all services again.
const CHANGED_SERVICES_MAX: usize = 16_384;

/// Subscribers are woken at once this often in a row, and then once in [`WAKE_EVERY`].
const WAKES_AT_ONCE: u32 = 4;
const WAKE_EVERY: Duration = Duration::from_millis(5);

/// While no client waits for a change, subscribers are woken at most once in this time. Waking a thread costs more than
/// receiving a change.
const UNAWAITED_WAKE_EVERY: Duration = Duration::from_millis(500);

/// The names of services that change in other regions.
type AbroadStream = broadcast::Receiver<Arc<[Arc<str>]>>;

/// The changes of one member's view. A service also counts as changed if it changes in another region.
pub struct Changes {
    reader: ViewReader,
    own_id: IdReader,
    readers: Arc<ServiceReaders>,
    log: Mutex<(EventStream, ChangeLog)>,
    /// Locked after `log`.
    report_queues: Mutex<ReportQueues>,
    subscribers: Mutex<Subscribers>,
    /// The number of [`Urgency`] guards.
    urgent: AtomicUsize,
    became_urgent: Notify,
}

/// While one exists, subscribers are woken without delay.
pub struct Urgency(Arc<Changes>);

impl Drop for Urgency {
    fn drop(&mut self) {
        self.0.urgent.fetch_sub(1, Ordering::SeqCst);
    }
}

/// How far a reader has followed the changes. A new one has seen nothing.
#[derive(Default, Debug)]
pub struct ChangeCursor(Option<u64>);

/// The services that may have changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ChangedServices {
    These(BTreeSet<Arc<str>>),
    All,
}

/// The changes that wake a subscriber.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Topic {
    /// Every change of a service or a member.
    Any,
    /// Every change that may add or remove a service. An instance that changes in its place does not.
    ServiceNames,
    Service(Arc<str>),
}

/// The member has stopped, so there are no more changes.
#[derive(Debug)]
pub struct Stopped;

impl Changes {
    /// Follows the view of a member. Must be called within a tokio runtime.
    pub fn start(registry: &Registry, fallback: &Fallback) -> Arc<Self> {
        let changes = Arc::new(Self {
            reader: registry.reader().scoped(LookupScope::all()),
            own_id: registry.seam().id_reader(),
            readers: Arc::clone(&registry.seam().service_counters().readers),
            log: Mutex::new((registry.events(), ChangeLog::default())),
            report_queues: Mutex::default(),
            subscribers: Mutex::default(),
            urgent: AtomicUsize::new(0),
            became_urgent: Notify::new(),
        });
        let mut cursor = ChangeCursor::default();
        let (events, abroad) = (registry.events(), registry.seam().changes_abroad());
        changes.since(&mut cursor);
        let waking = Arc::clone(&changes).wake_subscribers(events, abroad, cursor, fallback.changes());
        tokio::spawn(registry.seam().panics().clone().fatal("informs clients of changes", waking));
        changes
    }

    /// What has changed since the last call with this cursor. A change that a caller has just made is included.
    pub fn since(&self, cursor: &mut ChangeCursor) -> ChangedServices {
        self.read_log(|log| cursor.0.replace(log.revision).map_or(ChangedServices::All, |seen| log.since(seen)))
    }

    /// A number that grows with each change. The view has a change a moment before the log has it.
    pub(crate) fn revision(&self) -> u64 {
        self.read_log(|log| log.revision)
    }

    /// The reports about one service from now on. Reports about others cost their reader nothing.
    pub fn reports_of(self: &Arc<Self>, service: &str) -> ServiceReports {
        let queue = self.read_log(|_| lock(&self.report_queues).open(service));
        ServiceReports { queue, urgency: self.urgency(), _watcher: self.readers.watch(service) }
    }

    fn read_log<T>(&self, read: impl FnOnce(&ChangeLog) -> T) -> T {
        let (events, log) = &mut *lock(&self.log);
        self.note_events(events, log);
        read(log)
    }

    /// A subscription to these topics. It gets the changes from now on.
    pub fn subscribe(self: &Arc<Self>, topics: BTreeSet<Topic>) -> Subscription {
        let mut subscription = self.subscribe_patiently(topics);
        subscription.urgency = Some(self.urgency());
        subscription
    }

    /// Like [`subscribe`](Self::subscribe), but changes may come late unless there is an [`Urgency`].
    pub(crate) fn subscribe_patiently(self: &Arc<Self>, topics: BTreeSet<Topic>) -> Subscription {
        let mut subscribers = lock(&self.subscribers);
        let id = subscribers.next_id;
        subscribers.next_id += 1;
        let wake = Arc::new(Notify::new());
        subscribers.by_id.insert(id, Arc::clone(&wake));
        drop(subscribers);
        let mut subscription = Subscription {
            changes: Arc::clone(self),
            id,
            wake,
            topics: BTreeSet::new(),
            watchers: BTreeMap::new(),
            urgency: None,
        };
        subscription.set_topics(topics);
        subscription
    }

    /// Says that a client waits for a change, until the guard is dropped.
    pub fn urgency(self: &Arc<Self>) -> Urgency {
        if self.urgent.fetch_add(1, Ordering::SeqCst) == 0 {
            self.became_urgent.notify_one();
        }
        Urgency(Arc::clone(self))
    }

    fn note_events(&self, events: &mut EventStream, log: &mut ChangeLog) {
        let mut members = BTreeSet::new();
        while let Some(report) = events.try_next_report() {
            lock(&self.report_queues).pass_on(&report);
            log.may_change_names |= !is_in_place(&report);
            match report {
                Ok(Report::Up { instance, .. } | Report::Down { instance, .. } | Report::HandOver { instance, .. }) => {
                    log.note(instance.service());
                }
                Ok(Report::Changed { before, instance, .. }) => {
                    log.note(before.service());
                    log.note(instance.service());
                }
                // A member that is no longer listed has lost each instance by an event of its own.
                Ok(Report::Event(
                    Event::MemberUp(member) | Event::MemberChanged(member) | Event::MemberDown(member),
                )) => {
                    members.insert(member.peer.id);
                }
                Ok(Report::Event(Event::Ready | Event::CutOff(_))) | Err(_) => log.note_all(),
                Ok(_) => {}
            }
        }
        if members.is_empty() {
            return;
        }
        let has_own_change = members.contains(&(self.own_id)());
        for service in self.reader.services() {
            // A new address of this member decides anew which instances on loopback it reaches.
            let may_reach_others = has_own_change && service.has_loopback();
            if may_reach_others || service.packed().any(|one| members.contains(&one.member.peer.id)) {
                log.note(service.name());
            }
        }
    }

    fn note_abroad(&self, abroad: &mut AbroadStream) {
        let log = &mut lock(&self.log).1;
        loop {
            match abroad.try_recv() {
                Ok(names) => log.note_abroad(&names),
                Err(TryRecvError::Lagged(_)) => log.note_all(),
                Err(TryRecvError::Empty | TryRecvError::Closed) => return,
            }
        }
    }

    async fn wake_subscribers(
        self: Arc<Self>,
        mut events: EventStream,
        mut abroad: AbroadStream,
        mut cursor: ChangeCursor,
        mut fallback: FallbackChanges,
    ) {
        let mut pace = Pace::new(WAKES_AT_ONCE, WAKE_EVERY);
        loop {
            tokio::select! {
                event = events.next_report() => if event.is_none() {
                    break;
                },
                names = abroad.recv() => match names {
                    Ok(names) => lock(&self.log).1.note_abroad(&names),
                    Err(RecvError::Lagged(_)) => lock(&self.log).1.note_all(),
                    Err(RecvError::Closed) => break,
                },
                () = fallback.next() => lock(&self.log).1.note_all(),
            }
            pace.wait().await;
            while events.try_next_report().is_some() {}
            self.note_abroad(&mut abroad);
            let changed = self.since(&mut cursor);
            let may_change_names = std::mem::take(&mut lock(&self.log).1.may_change_names);
            lock(&self.subscribers).wake(&changed, may_change_names);
            if self.urgent.load(Ordering::SeqCst) == 0 {
                let _ = tokio::time::timeout(UNAWAITED_WAKE_EVERY, self.became_urgent.notified()).await;
            }
        }
        self.read_log(|_| lock(&self.report_queues).close_all());
        let mut subscribers = lock(&self.subscribers);
        subscribers.has_stopped = true;
        subscribers.wake(&ChangedServices::All, true);
    }
}

impl ChangedServices {
    pub fn add(&mut self, more: Self) {
        match (&mut *self, more) {
            (Self::These(names), Self::These(more)) => names.extend(more),
            _ => *self = Self::All,
        }
    }
}

impl ChangedServices {
    /// The present snapshots of the services, for a reader that has `known` ones. One that has gone is empty.
    /// They are the view's own, so decode them only with `packed::unpack`: otherwise the view keeps them decoded.
    pub fn snapshots<'k>(self, reader: &ViewReader, known: impl Iterator<Item = &'k Arc<str>>) -> Vec<Arc<Service>> {
        let names = match self {
            Self::These(names) => names,
            Self::All => known.cloned().chain(reader.services().iter().map(|one| Arc::clone(one.name()))).collect(),
        };
        names.iter().map(|name| reader.service(name).unwrap_or_else(|| Arc::new(Service::empty(name)))).collect()
    }

    /// The services that still exist. Decoding them leaves them packed in the view.
    pub fn peek(self, reader: &ViewReader) -> Vec<Arc<Service>> {
        match self {
            Self::These(names) => names.iter().filter_map(|name| reader.peek(name)).collect(),
            Self::All => reader.services(),
        }
    }
}

/// The reports about one service.
pub struct ServiceReports {
    queue: ReportQueue,
    urgency: Urgency,
    _watcher: Option<Watcher>,
}

impl ServiceReports {
    /// `None` once the member has stopped. The future can be dropped without losing a report.
    pub async fn next(&mut self) -> Option<Result<Report, Lagged>> {
        self.queue.next().await
    }
}

impl Drop for ServiceReports {
    fn drop(&mut self) {
        lock(&self.urgency.0.report_queues).close(&self.queue);
    }
}

/// The wake-ups of one task.
pub struct Subscription {
    changes: Arc<Changes>,
    id: u64,
    wake: Arc<Notify>,
    topics: BTreeSet<Topic>,
    watchers: BTreeMap<Topic, Watcher>,
    urgency: Option<Urgency>,
}

impl Subscription {
    /// Replaces the topics. Call it before reading the services, so that no change is missed.
    pub fn set_topics(&mut self, topics: BTreeSet<Topic>) {
        let mut subscribers = lock(&self.changes.subscribers);
        for topic in self.topics.difference(&topics) {
            subscribers.by_topic.remove(&(topic.clone(), self.id));
            self.watchers.remove(topic);
        }
        for topic in topics.difference(&self.topics) {
            let watcher = if let Topic::Service(name) = topic { self.changes.readers.watch(name) } else { None };
            self.watchers.extend(watcher.map(|watcher| (topic.clone(), watcher)));
        }
        subscribers.by_topic.extend(topics.difference(&self.topics).map(|topic| (topic.clone(), self.id)));
        self.topics = topics;
    }

    /// Like [`Changes::since`], but services outside the topics may be left out, and then cost nothing.
    pub fn since(&self, cursor: &mut ChangeCursor) -> ChangedServices {
        self.changes.read_log(|log| match cursor.0.replace(log.revision) {
            Some(seen) => log.of_topics_since(&self.topics, seen),
            None => ChangedServices::All,
        })
    }

    /// Waits for a change since the last call. The future can be dropped without losing one.
    pub async fn changed(&self) -> Result<(), Stopped> {
        if lock(&self.changes.subscribers).has_stopped {
            return Err(Stopped);
        }
        self.wake.notified().await;
        Ok(())
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.set_topics(BTreeSet::new());
        lock(&self.changes.subscribers).by_id.remove(&self.id);
    }
}

#[derive(Default)]
struct Subscribers {
    by_id: BTreeMap<u64, Arc<Notify>>,
    by_topic: BTreeSet<(Topic, u64)>,
    next_id: u64,
    has_stopped: bool,
}

impl Subscribers {
    fn wake(&self, changed: &ChangedServices, may_change_names: bool) {
        let ChangedServices::These(names) = changed else {
            return self.by_id.values().for_each(|wake| wake.notify_one());
        };
        let of_all = [Topic::Any].into_iter().chain(may_change_names.then_some(Topic::ServiceNames));
        for topic in names.iter().cloned().map(Topic::Service).chain(of_all) {
            let subscribed = self.by_topic.range((topic.clone(), 0)..=(topic, u64::MAX));
            subscribed.filter_map(|(_, id)| self.by_id.get(id)).for_each(|wake| wake.notify_one());
        }
    }
}

/// The revision at which each service has last changed.
#[derive(Default)]
struct ChangeLog {
    revision: u64,
    /// The changes up to this revision are no longer known one by one.
    forgotten: u64,
    #[expect(clippy::disallowed_types, reason = "it is never listed")]
    by_service: std::collections::HashMap<Arc<str>, u64>,
    by_revision: BTreeMap<u64, Arc<str>>,
    /// Whether a service may have come or gone since the subscribers were last woken.
    may_change_names: bool,
}

impl ChangeLog {
    fn note(&mut self, service: &str) {
        self.revision += 1;
        let known = self.by_service.get(service).and_then(|earlier| self.by_revision.remove(earlier));
        let service = known.unwrap_or_else(|| Arc::from(service));
        self.by_service.insert(Arc::clone(&service), self.revision);
        self.by_revision.insert(self.revision, service);
        if self.by_revision.len() > CHANGED_SERVICES_MAX
            && let Some((oldest, service)) = self.by_revision.pop_first()
        {
            self.by_service.remove(&service);
            self.forgotten = self.forgotten.max(oldest);
        }
    }

    fn note_abroad(&mut self, services: &[Arc<str>]) {
        self.may_change_names = true;
        services.iter().for_each(|name| self.note(name));
    }

    fn note_all(&mut self) {
        self.revision += 1;
        self.forgotten = self.revision;
    }

    fn since(&self, seen: u64) -> ChangedServices {
        if seen < self.forgotten {
            return ChangedServices::All;
        }
        ChangedServices::These(self.by_revision.range(seen + 1..).map(|(_, service)| Arc::clone(service)).collect())
    }

    /// Reads the changes or looks the topics up, whichever are fewer.
    fn of_topics_since(&self, topics: &BTreeSet<Topic>, seen: u64) -> ChangedServices {
        let has_few_changes = || self.by_revision.range(seen + 1..).nth(topics.len()).is_none();
        let is_of_all = topics.contains(&Topic::Any) || topics.contains(&Topic::ServiceNames);
        if seen < self.forgotten || is_of_all || has_few_changes() {
            return self.since(seen);
        }
        let changed = topics.iter().filter_map(|topic| match topic {
            Topic::Service(name) => self.by_service.get(name).is_some_and(|at| *at > seen).then(|| Arc::clone(name)),
            Topic::Any | Topic::ServiceNames => None,
        });
        ChangedServices::These(changed.collect())
    }
}

/// Whether an instance has changed, and is still in the same service, namespace and group.
fn is_in_place(report: &Result<Report, Lagged>) -> bool {
    let Ok(Report::Changed { before, instance, .. }) = report else { return false };
    (before.service(), before.namespace(), before.group())
        == (instance.service(), instance.namespace(), instance.group())
}

/// A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Waker};

    use super::*;
    use tidings_test_support::members::{member, soon, web};

    fn these(names: &[&str]) -> ChangedServices {
        ChangedServices::These(names.iter().map(|name| Arc::from(*name)).collect())
    }

    #[test]
    fn a_reader_that_is_behind_the_log_reads_everything() {
        let mut log = ChangeLog::default();
        ["a", "b", "a"].into_iter().for_each(|name| log.note(name));
        assert_eq!([log.since(0), log.since(2), log.since(3)], [these(&["a", "b"]), these(&["a"]), these(&[])]);
        (1..CHANGED_SERVICES_MAX).for_each(|number| log.note(&number.to_string()));
        assert_eq!((log.since(1), log.by_service.len()), (ChangedServices::All, CHANGED_SERVICES_MAX));
        assert_ne!(log.since(2), ChangedServices::All);
    }

    #[test]
    fn a_subscriber_that_slept_through_other_changes_does_not_read_them() {
        let mut log = ChangeLog::default();
        ["old", "web"].into_iter().for_each(|name| log.note(name));
        (0..1_000).for_each(|number| log.note(&number.to_string()));
        let topics = ["old", "web", "absent"].map(|name| Topic::Service(name.into())).into();
        assert_eq!(log.of_topics_since(&topics, 1), these(&["web"]));
        assert_eq!(log.of_topics_since(&[Topic::Any].into(), 1), log.since(1));
    }

    #[tokio::test]
    async fn a_reader_of_reports_gets_only_those_of_its_service_until_the_member_stops() {
        let a = member("a", &[]).await;
        let changes = Changes::start(&a, &Fallback::default());
        let _earlier = soon(a.register(web(79))).await.unwrap();
        let [mut of_web, mut of_db] = ["web", "db"].map(|name| changes.reports_of(name));
        let _web = soon(a.register(web(80))).await.unwrap();
        let report = soon(of_web.next()).await.unwrap().unwrap();
        assert!(matches!(report, Report::Up { instance, .. } if instance.unpack().address.port == 80));
        soon(a.leave()).await.unwrap();
        assert!(soon(of_db.next()).await.is_none());
    }

    #[tokio::test]
    async fn the_list_of_names_is_woken_by_a_new_instance_but_not_by_a_changed_one() {
        let a = member("a", &[]).await;
        let changes = Changes::start(&a, &Fallback::default());
        let of_names = changes.subscribe([Topic::ServiceNames].into());
        let registration = soon(a.register(web(80))).await.unwrap();
        soon(of_names.changed()).await.unwrap();
        let [of_names, of_web] =
            [Topic::ServiceNames, Topic::Service("web".into())].map(|one| changes.subscribe([one].into()));
        soon(registration.update(|instance| instance.weight = 2)).await.unwrap();
        soon(of_web.changed()).await.unwrap();
        assert!(std::pin::pin!(of_names.changed()).poll(&mut Context::from_waker(Waker::noop())).is_pending());
    }

    #[tokio::test]
    async fn a_change_is_logged_at_once_and_wakes_only_its_subscribers() {
        let a = member("a", &[]).await;
        let changes = Changes::start(&a, &Fallback::default());
        let [of_web, of_db] = ["web", "db"].map(|name| changes.subscribe([Topic::Service(name.into())].into()));
        let mut cursor = ChangeCursor::default();
        assert_eq!(changes.since(&mut cursor), ChangedServices::All);
        let _web = soon(a.register(web(80))).await.unwrap();
        assert_eq!(changes.since(&mut cursor), these(&["web"]));
        soon(of_web.changed()).await.unwrap();
        assert!(std::pin::pin!(of_db.changed()).poll(&mut Context::from_waker(Waker::noop())).is_pending());
        drop(of_web);
        assert_eq!(lock(&changes.subscribers).by_topic.len(), 1);
        soon(a.leave()).await.unwrap();
        soon(async { while of_db.changed().await.is_ok() {} }).await;
    }
}
