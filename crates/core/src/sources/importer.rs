//! Turns what a source gives into the inputs with which a member publishes it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use super::{Import, ImportId, Origin, SourceKind, SourceLink, SourceState, Statement};
use crate::effect::{Input, InputError};
use crate::own::PublicationQueue;
use crate::records::limits::REASON_BYTES_MAX;
use crate::records::{Instance, Key, check_name};
use crate::time::Time;
use crate::wire::{content_hash, encode_instance};

/// The most instances that are imported from one source. Further ones are left out and counted.
pub const IMPORTS_MAX: usize = 10_000;

/// Imports are marked as stale this long after the link has failed, unless there is a new snapshot by then. So the
/// change to another server of the source changes no answer.
pub const STALE_AFTER: Duration = Duration::from_secs(3);

/// The shortest time between two statements that differ only in their problem.
const PROBLEM_EVERY: Duration = Duration::from_secs(2);

/// After imports were left out for a limit, a new snapshot is read this much later at the earliest.
const REFILL_AFTER: Duration = Duration::from_secs(30);

/// For some parts of a source, such as a key or a slice, the entries in them that cannot become instances. Each text
/// names an entry, and says why.
pub type Rejections = BTreeMap<String, Vec<String>>;

/// What an importer learns from its source.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SourceEvent {
    /// All instances of a source that is ready. The link is live from now on.
    Snapshot(Vec<Import>),
    /// All instances of one service.
    Service(Arc<str>, Vec<Import>),
    /// Changes of single instances. Without any, it is a sign of life.
    Changes {
        /// Instances that are new or have changed.
        put: Vec<Import>,
        /// Instances that have ended.
        removed: Vec<ImportId>,
    },
    /// The entries that cannot become instances. A part that is not named keeps those that it had.
    Rejected(Rejections),
    /// The link has failed, or could not be opened. The text says why.
    Failed(String),
}

/// What an importer has done since its start.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ImporterCounts {
    /// Snapshots that the source has given.
    pub snapshots: u64,
    /// Imports that were published or withdrawn.
    pub changes: u64,
    /// Connections that have failed or could not be opened.
    pub failures: u64,
    /// Entries that were left out, because they are invalid or beyond a limit.
    pub rejected: u64,
}

/// Follows one source. After each [`handle`](Self::handle), and at [`next_wake`](Self::next_wake), give the member the
/// [`inputs`](Self::inputs), and report what it said to [`published`](Self::published).
#[derive(Debug)]
pub struct Importer {
    source: Arc<str>,
    kind: SourceKind,
    /// The hash of each import, as the member has it once nothing is `waiting`.
    imports: BTreeMap<ImportId, u64>,
    /// The changes that the member has yet to publish. `None` is a withdrawal.
    waiting: PublicationQueue<ImportId, Option<Arc<Instance>>>,
    /// The last contact in milliseconds since the Unix epoch; `None` before the first snapshot.
    heard_at: Option<u64>,
    /// The first failure since the last snapshot, and the text of the latest.
    failure: Option<(Time, Arc<str>)>,
    /// What the source still has, but is left out, and why: parts of the source, and imports.
    rejected_parts: BTreeMap<String, Arc<str>>,
    rejected_imports: BTreeMap<ImportId, Arc<str>>,
    /// When an import was first left out for a limit since the last snapshot, and how many imports had room.
    full: Option<(Time, usize)>,
    stated: Option<(Time, SourceState)>,
    counts: ImporterCounts,
}

impl Importer {
    /// An importer that has had no snapshot yet.
    pub fn new(source: Arc<str>, kind: SourceKind) -> Self {
        Self {
            source,
            kind,
            imports: BTreeMap::new(),
            waiting: PublicationQueue::default(),
            heard_at: None,
            failure: None,
            rejected_parts: BTreeMap::new(),
            rejected_imports: BTreeMap::new(),
            full: None,
            stated: None,
            counts: ImporterCounts::default(),
        }
    }

    /// Notes what the source has given. `unix_ms` is the same moment as `now`, by the wall clock.
    pub fn handle(&mut self, now: Time, unix_ms: u64, event: SourceEvent) {
        match event {
            SourceEvent::Snapshot(all) => {
                self.counts.snapshots += 1;
                self.failure = None;
                self.full = None;
                self.heard_at = Some(unix_ms);
                self.rejected_parts.clear();
                self.rejected_imports.clear();
                self.replace(now, self.imports.keys().cloned().collect(), all);
            }
            SourceEvent::Service(name, all) => {
                let known = ids_of(&self.imports, &name).chain(ids_of(&self.rejected_imports, &name));
                self.replace(now, known.cloned().collect(), all);
            }
            SourceEvent::Changes { put, removed } => self.replace(now, removed.into_iter().collect(), put),
            SourceEvent::Rejected(parts) => parts.into_iter().for_each(|(part, all)| self.reject_part(part, &all)),
            SourceEvent::Failed(why) => {
                self.counts.failures += 1;
                self.failure = Some((self.failure.as_ref().map_or(now, |(first, _)| *first), one_line(&why)));
            }
        }
        // While the link is down, a service changes only for reasons on this side.
        if self.failure.is_none() {
            self.heard_at = self.heard_at.map(|_| unix_ms);
        }
    }

    /// The next inputs for the member, at most `max`. The state of the link comes after all imports, so that no member
    /// follows an importer that has published half a snapshot.
    pub fn inputs(&self, now: Time, max: usize) -> Vec<Input<'static>> {
        if now < self.waiting.retry_at() {
            return Vec::new();
        }
        let input = |(id, instance): (&ImportId, &Option<Arc<Instance>>)| match instance {
            Some(instance) => Input::Register(Arc::clone(instance)),
            None => Input::Withdraw(Key::of_import(&self.source, &id.service, &id.node, &id.id)),
        };
        let mut inputs: Vec<_> = self.waiting.iter().take(max).map(input).collect();
        if inputs.len() == self.waiting.len() && inputs.len() < max && self.state_due(now).is_some_and(|at| at <= now) {
            inputs.push(Input::State(Statement::Source(self.state(now))));
        }
        inputs
    }

    /// Notes what the member has said to the last [`inputs`](Self::inputs), which were taken at the same `now`. The
    /// results may end early, and must end after a refusal for the rate limit.
    pub fn published(&mut self, now: Time, results: impl IntoIterator<Item = Result<(), InputError>>) {
        for result in results {
            if result == Err(InputError::HasLeft) {
                return self.waiting.wait(now);
            }
            if self.waiting.waits_after(now, &result) {
                return;
            }
            let Some((id, instance)) = self.waiting.pop() else {
                self.stated = Some((now, self.state(now)));
                return;
            };
            match result {
                Ok(()) => self.counts.changes += 1,
                // The import has ended before it was published.
                Err(_) if instance.is_none() => {}
                Err(error) => {
                    self.imports.remove(&id);
                    self.note_full(now);
                    self.reject_import(&id, error);
                }
            }
        }
    }

    /// When there are [`inputs`](Self::inputs) next, unless the source gives something earlier.
    pub fn next_wake(&self, now: Time) -> Option<Time> {
        let due = if self.waiting.first_place().is_none() { self.state_due(now) } else { Some(now) };
        let stale_at = self.failure.as_ref().map(|(first, _)| *first + STALE_AFTER).filter(|at| *at > now);
        due.into_iter().chain(stale_at).min().map(|at| at.max(self.waiting.retry_at()))
    }

    /// Whether to connect anew now, because there is room for imports that were left out. A source sends those again
    /// only in a snapshot.
    pub fn take_wish_for_snapshot(&mut self, now: Time) -> bool {
        let len = self.imports.len();
        self.full.take_if(|(at, fitted)| len < *fitted && now >= *at + REFILL_AFTER).is_some()
    }

    /// What has happened since the start.
    pub const fn counts(&self) -> ImporterCounts {
        self.counts
    }

    /// The state of the link, as it is published.
    pub fn state(&self, now: Time) -> SourceState {
        let failure = self.failure.as_ref();
        let link = match self.heard_at {
            None => SourceLink::Connecting,
            Some(since) if failure.is_some_and(|(first, _)| now >= *first + STALE_AFTER) => SourceLink::Lost { since },
            Some(_) if failure.is_some() => SourceLink::Reconnecting,
            Some(_) => SourceLink::Live,
        };
        let failure = if link == SourceLink::Reconnecting { None } else { failure.map(|(_, why)| why) };
        let rejection = self.rejected_imports.values().chain(self.rejected_parts.values()).next();
        let problem = failure.or(rejection).cloned().unwrap_or_default();
        SourceState { source: Arc::clone(&self.source), kind: self.kind, link, problem }
    }

    /// From when on the present state should be published; `None` if it is.
    fn state_due(&self, now: Time) -> Option<Time> {
        let Some((at, stated)) = &self.stated else { return Some(now) };
        let state = self.state(now);
        match (state.link == stated.link, state.problem == stated.problem) {
            (true, true) => None,
            (true, false) if !stated.problem.is_empty() => Some(*at + PROBLEM_EVERY),
            _ => Some(now),
        }
    }

    /// Puts `new` in the place of `old`.
    fn replace(&mut self, now: Time, mut old: BTreeSet<ImportId>, new: Vec<Import>) {
        let new: BTreeMap<_, _> = new.into_iter().map(|import| (import.id(), import)).collect();
        old.retain(|id| !new.contains_key(id));
        old.into_iter().for_each(|id| self.remove(id));
        for (id, import) in new {
            self.rejected_imports.remove(&id);
            if self.imports.len() >= IMPORTS_MAX && !self.imports.contains_key(&id) {
                self.note_full(now);
                self.reject_import(
                    &id,
                    format!("the limit is {IMPORTS_MAX} instances from a source; import fewer services"),
                );
            } else if let Err(why) = self.put(&id, import) {
                self.remove(id.clone());
                self.reject_import(&id, why);
            }
        }
    }

    fn note_full(&mut self, now: Time) {
        self.full = Some((self.full.map_or(now, |(at, _)| at), self.imports.len()));
    }

    fn remove(&mut self, id: ImportId) {
        self.rejected_imports.remove(&id);
        if self.imports.remove(&id).is_some() {
            *self.waiting.push(id) = None;
        }
    }

    fn put(&mut self, id: &ImportId, Import { node, mut instance }: Import) -> Result<(), String> {
        check_name("node name", &node).and_then(|()| instance.check()).map_err(|error| error.to_string())?;
        if instance.id.is_member() || instance.address.host.is_wildcard() {
            return Err("it needs an id and an address".to_owned());
        }
        let origin = Origin { source: Arc::clone(&self.source), kind: self.kind, node, stale_since: None };
        instance.origin = Some(Arc::new(origin));
        let hash = content_hash(&encode_instance(&instance).map_err(|error| error.to_string())?);
        if self.imports.insert(id.clone(), hash) != Some(hash) {
            *self.waiting.push(id.clone()) = Some(Arc::new(instance));
        }
        Ok(())
    }

    fn reject_import(&mut self, import: &ImportId, why: impl Display) {
        self.counts.rejected += 1;
        if self.rejected_imports.len() < IMPORTS_MAX {
            let text = format!("left out {:.48} of {:.48}: {why}", import.id.as_str(), import.service);
            self.rejected_imports.insert(import.clone(), one_line(&text));
        }
    }

    fn reject_part(&mut self, part: String, entries: &[String]) {
        self.counts.rejected += entries.len() as u64;
        self.rejected_parts.remove(&part);
        if let Some(first) = entries.first()
            && self.rejected_parts.len() < IMPORTS_MAX
        {
            self.rejected_parts.insert(part, one_line(&format!("left out {first}")));
        }
    }
}

/// The ids of one service in a map.
fn ids_of<'a, T>(map: &'a BTreeMap<ImportId, T>, service: &'a Arc<str>) -> impl Iterator<Item = &'a ImportId> {
    let first = ImportId { service: Arc::clone(service), node: Arc::default(), id: Key::member() };
    map.range(first..).map(|(id, _)| id).take_while(move |id| id.service == *service)
}

/// The start of a text, without control characters. A source's own words may be in it.
fn one_line(text: &str) -> Arc<str> {
    let start = text.char_indices().take_while(|(at, character)| at + character.len_utf8() <= REASON_BYTES_MAX);
    start.map(|(_, character)| if character.is_control() { ' ' } else { character }).collect::<String>().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::Endpoint;

    fn web(node: &str) -> Import {
        Import { node: node.into(), instance: Instance::new("web", Endpoint::named("host", 1)).unwrap().with_id("a") }
    }

    #[test]
    fn a_rejection_is_shown_while_the_source_has_its_entry() {
        let mut importer = Importer::new("etcd".into(), SourceKind::Etcd);
        let mut problem_after = |event| {
            importer.handle(Time::ZERO, 0, event);
            importer.state(Time::ZERO).problem
        };
        let part = |name: &str, entries: &[&str]| {
            SourceEvent::Rejected([(name.to_owned(), entries.iter().map(|text| (*text).to_owned()).collect())].into())
        };
        assert!(problem_after(SourceEvent::Snapshot(vec![web("")])).starts_with("left out a of web: "));
        assert_eq!(&*problem_after(SourceEvent::Service("web".into(), vec![web("n1")])), "");
        assert_eq!(&*problem_after(part("x", &["x: no address"])), "left out x: no address");
        assert_eq!(&*problem_after(part("y", &[])), "left out x: no address");
        assert_eq!(&*problem_after(part("x", &[])), "");
    }

    #[test]
    fn a_change_while_the_link_is_down_is_no_contact() {
        let mut importer = Importer::new("etcd".into(), SourceKind::Etcd);
        importer.handle(Time::ZERO, 1, SourceEvent::Snapshot(vec![web("n1")]));
        importer.handle(Time::ZERO, 2, SourceEvent::Failed("refused".to_owned()));
        importer.handle(Time::ZERO, 3, SourceEvent::Service("web".into(), Vec::new()));
        assert_eq!(importer.state(Time::ZERO + STALE_AFTER).link, SourceLink::Lost { since: 1 });
    }
}
