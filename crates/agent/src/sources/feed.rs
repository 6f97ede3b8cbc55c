//! The way from a source to the member: through an importer, whose inputs are published in small batches.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, mpsc};

use super::SOURCES_LOG;
use super::counters::SourceCounters;
use super::twins::TwinFilter;
use crate::catalog::changes::Changes;
use crate::catalog::metadata::remove_private_meta;
use tidings::internal::unix_ms;
use tidings::registry::Registry;
use tidings_core::sources::{Import, Importer, Rejections, SourceEvent, SourceKind, SourceLink, SourceState};
use tidings_core::time::Time;
use tidings_core::view::scope::LookupScope;

/// The most inputs that the member takes in one turn. It answers no probe meanwhile.
const BATCH_MAX: usize = 128;

/// The most events that wait for the importer. Then the source is not read on.
const EVENTS_WAITING_MAX: usize = 16;

/// The same kind of problem is logged this often at most.
const LOG_PROBLEM_EVERY: Duration = Duration::from_secs(60);

/// Takes what a source gives. The link is live from a snapshot until the source fails.
pub(crate) struct Feed {
    events: mpsc::Sender<SourceEvent>,
    snapshot_wanted: Arc<Notify>,
}

impl Feed {
    /// Replaces all imports.
    pub(crate) async fn snapshot(&self, all: Vec<Import>) {
        self.give(SourceEvent::Snapshot(all)).await;
    }

    /// Replaces the imports of one service.
    pub(crate) async fn service(&self, name: &str, all: Vec<Import>) {
        self.give(SourceEvent::Service(name.into(), all)).await;
    }

    /// A sign of life. The age of stale imports counts from the last one.
    pub(crate) async fn heard(&self) {
        self.give(SourceEvent::Changes { put: Vec::new(), removed: Vec::new() }).await;
    }

    /// Counts and shows entries that cannot become instances. A snapshot clears what is shown, so call this after the
    /// snapshot that lacks them.
    pub(crate) async fn reject(&self, rejections: Rejections) {
        if !rejections.is_empty() {
            self.give(SourceEvent::Rejected(rejections)).await;
        }
    }

    /// Waits until the importer needs a new snapshot.
    pub(super) async fn snapshot_wanted(&self) {
        self.snapshot_wanted.notified().await;
    }

    pub(super) async fn failed(&self, why: String) {
        self.give(SourceEvent::Failed(why)).await;
    }

    pub(super) async fn give(&self, mut event: SourceEvent) {
        if let SourceEvent::Snapshot(all) | SourceEvent::Service(_, all) | SourceEvent::Changes { put: all, .. } =
            &mut event
        {
            all.iter_mut().for_each(|import| remove_private_meta(&mut import.instance));
        }
        // This fails only if the member has stopped.
        let _ = self.events.send(event).await;
    }
}

/// The text of a rejection.
pub(super) fn rejection(what: &str, why: impl Display) -> String {
    format!("{what:.96}: {why}")
}

/// A feed, and the task that publishes what it gets. The task ends when the member stops. With the `changes` of the
/// view, twins are hidden.
pub(super) fn open(
    registry: &Registry,
    name: Arc<str>,
    kind: SourceKind,
    counters: SourceCounters,
    changes: Option<Arc<Changes>>,
) -> (Feed, impl Future<Output = ()> + Send + use<>) {
    let (feed, given) = mpsc::channel(EVENTS_WAITING_MAX);
    let feed = Feed { events: feed, snapshot_wanted: Arc::default() };
    let snapshot_wanted = Arc::clone(&feed.snapshot_wanted);
    let registry = registry.clone();
    let publishing = async move {
        let twins = TwinFilter::new(Arc::clone(&name), registry.reader().scoped(LookupScope::all()));
        let publish_all = |events| publish(registry, Importer::new(name, kind), events, snapshot_wanted, counters);
        let Some(changes) = changes else { return publish_all(given).await };
        let (shown, events) = mpsc::channel(EVENTS_WAITING_MAX);
        tokio::join!(twins.run(changes, given, shown), publish_all(events));
    };
    (feed, publishing)
}

async fn publish(
    registry: Registry,
    mut importer: Importer,
    mut events: mpsc::Receiver<SourceEvent>,
    snapshot_wanted: Arc<Notify>,
    counters: SourceCounters,
) {
    let (clock, mut log) = (registry.seam().clock(), ProblemLog::default());
    loop {
        let now = clock.now();
        let inputs = importer.inputs(now, BATCH_MAX);
        if !inputs.is_empty() {
            let Ok(results) = registry.seam().publish_imports(inputs).await else { return };
            importer.published(now, results);
        }
        let (state, now) = (importer.state(now), clock.now());
        log.note(now, &state);
        counters.set_import(state.source, importer.counts());
        if importer.take_wish_for_snapshot(now) {
            snapshot_wanted.notify_waiters();
        }
        let wait = importer.next_wake(now).map(|at| at.since(now));
        let event = match wait {
            Some(Duration::ZERO) => events.try_recv().ok(),
            Some(wait) => tokio::time::timeout(wait, events.recv()).await.ok().flatten(),
            None => events.recv().await,
        };
        match event {
            Some(event) => importer.handle(clock.now(), unix_ms(), event),
            None if events.is_closed() => return,
            None => {}
        }
    }
}

/// When a problem was last logged, and whether the link was live then.
#[derive(Default)]
struct ProblemLog(Option<(Time, bool, Arc<str>)>);

impl ProblemLog {
    fn note(&mut self, now: Time, SourceState { source, link, problem, .. }: &SourceState) {
        let is_live = matches!(link, SourceLink::Live | SourceLink::Reconnecting);
        let is_repeated = |(at, was_live, logged): &(Time, bool, Arc<str>)| {
            let names_more_addresses = problem.len() > logged.len() && problem.starts_with(&**logged);
            *was_live == is_live
                && !names_more_addresses
                && (now.since(*at) < LOG_PROBLEM_EVERY || (is_live && logged == problem))
        };
        if problem.is_empty() {
            if self.0.take_if(|(_, was_live, _)| is_live && !*was_live).is_some() {
                tracing::info!(target: SOURCES_LOG, "importing {source}: the link is live");
            }
        } else if !self.0.as_ref().is_some_and(is_repeated) {
            tracing::warn!(target: SOURCES_LOG, "importing {source}: {problem}");
            self.0 = Some((now, is_live, Arc::clone(problem)));
        }
    }
}
