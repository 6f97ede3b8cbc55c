//! Shows the imports of each source once, however many members import it.
//!
//! A member follows one importer of each source, as long as that importer answers and reaches the source. Then it
//! changes to another such importer, and shows only the difference. If there is none, what it shows stays, marked as
//! stale. So an importer that has noticed the failure of its link never brings an instance back.

use std::sync::Arc;
use std::time::Duration;

use crate::effect::{GoneReason, Report};
use crate::identity::IdentityRight;
use crate::membership::{MemberState, NodeId};
use crate::node::Node;
use crate::records::{Key, Owner, PackedInstance, SourceKind, SourceLink, SourceState, Statement};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::sources::{ImporterStatus, SOURCES_MAX, SourceStatus};
use crate::time::Time;
use crate::wire::{BodyRef, decode_statement};

/// How long imports stay after their last importer has left, was forgotten, or has restarted without the source.
pub const ABANDONED_IMPORTS_KEPT: Duration = Duration::from_secs(600);

/// The importers are compared this often even if no record and no member has changed.
const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// The sources of a cluster, and what this member shows of them.
#[derive(Default, Debug)]
pub(super) struct Imports {
    sources: SortedMap<Arc<str>, FollowedSource>,
    /// The members that may have stated a data centre.
    with_datacenter: SortedSet<NodeId>,
    has_new_records: bool,
    has_new_datacenters: bool,
    compared: Option<(Time, u64)>,
    reported: Vec<SourceStatus>,
}

#[derive(Default, Debug)]
struct FollowedSource {
    /// The members that may have made a statement about the source.
    importers: SortedSet<NodeId>,
    kind: Option<SourceKind>,
    followed: Option<Owner>,
    /// The importer that was followed last. What it has imported goes when it loses that right.
    shown_from: Option<NodeId>,
    /// The records of the followed importer that have changed, and are not shown yet.
    changed: SortedSet<Key>,
    /// By the key of the record. `None` until an importer has had a snapshot.
    shown: Option<SortedMap<Key, ShownImport>>,
    stale_since: Option<u64>,
    abandoned_at: Option<Time>,
}

#[derive(Debug)]
struct ShownImport {
    stand_in: NodeId,
    /// As the importer has published it.
    fresh: PackedInstance,
    /// The same, or with the mark of a stale source.
    shown: PackedInstance,
}

/// A member that imports a source.
struct KnownImporter {
    owner: Owner,
    member_state: MemberState,
    state: SourceState,
    /// Whether all records that the importer has published before its statement are here.
    is_whole: bool,
}

impl KnownImporter {
    fn answers(&self) -> bool {
        matches!(self.member_state, MemberState::Reachable | MemberState::Suspect)
    }

    fn is_live(&self) -> bool {
        self.answers() && self.state.link == SourceLink::Live
    }

    /// Whether its imports need no mark as stale.
    fn is_fresh(&self) -> bool {
        self.answers() && matches!(self.state.link, SourceLink::Live | SourceLink::Reconnecting)
    }

    const fn lost_since(&self) -> Option<u64> {
        if let SourceLink::Lost { since } = self.state.link { Some(since) } else { None }
    }
}

impl Imports {
    /// Notes that a record was stored or deleted.
    pub(super) fn note_record(&mut self, owner: NodeId, key: &Key) {
        if !key.is_of_source() {
            return;
        }
        self.has_new_records = true;
        match key.stated_source() {
            Some("") => {
                self.with_datacenter.insert(owner);
                self.has_new_datacenters = true;
            }
            Some(name) if self.sources.len() < SOURCES_MAX || self.sources.contains_key(name) => {
                self.sources.entry(name.into()).or_default().importers.insert(owner);
            }
            _ => {
                let source = key.imported_from().and_then(|name| self.sources.get_mut(name));
                if let Some(source) = source.filter(|source| source.followed.is_some_and(|one| one.id == owner)) {
                    source.changed.insert(key.clone());
                }
            }
        }
    }
}

impl Node {
    /// Adds what has changed since the last call in the imports that this member shows. This is a step of its own, so
    /// that a batch of inputs needs only one comparison. `unix_ms` is the same moment as `now`, by the wall clock.
    pub fn compare_imports(&mut self, now: Time, unix_ms: impl FnOnce() -> u64, output: &mut crate::node::NodeOutput) {
        let changes = &mut output.imports;
        changes.lacks_records = self.own.joining.take_lack_of_records().or(changes.lacks_records);
        if std::mem::take(&mut self.reports.imports.has_new_datacenters) {
            changes.datacenters = Some(self.stated_datacenters());
        }
        let revision = self.roster.revision();
        let is_current =
            self.reports.imports.compared.is_some_and(|(at, seen)| seen == revision && now < at + COMPARE_EVERY);
        if self.reports.imports.sources.is_empty() || (is_current && !self.reports.imports.has_new_records) {
            return;
        }
        self.reports.imports.compared = Some((now, revision));
        self.reports.imports.has_new_records = false;
        let mut sources = std::mem::take(&mut self.reports.imports.sources);
        let mut statuses = Vec::new();
        let unix_ms = unix_ms();
        sources.retain(|name, source| {
            let importers = self.importers_of(name, source);
            let mut reports = Vec::new();
            let is_barred = source.shown_from.is_some_and(|id| !self.has_right(id, IdentityRight::Import));
            if is_barred && source.choose(&importers).is_none() {
                reports.extend(source.take_shown());
            }
            let stays = source.stays(now, &importers);
            if stays {
                self.follow(name, source, &importers, &mut reports, unix_ms);
                statuses.extend(self.status_of(name, source, &importers));
            } else {
                reports.extend(source.take_shown());
            }
            match source.kind {
                Some(SourceKind::Region) => changes.abroad.extend(reports.into_iter().map(|one| (name.clone(), one))),
                _ => changes.local.extend(reports),
            }
            stays
        });
        self.reports.imports.sources = sources;
        if statuses != self.reports.imports.reported {
            self.reports.imports.reported.clone_from(&statuses);
            changes.sources = Some(statuses);
        }
    }

    fn stated_datacenters(&mut self) -> Vec<Arc<str>> {
        let mut members = std::mem::take(&mut self.reports.imports.with_datacenter);
        let mut names = SortedSet::new();
        members.retain(|id| {
            let Some((_, _, Statement::Datacenter(name))) = self.statement_of(*id, "") else { return false };
            names.insert(name);
            true
        });
        self.reports.imports.with_datacenter = members;
        names.into_iter().collect()
    }

    /// What a member says of a source, with the version of that record.
    fn statement_of(&self, id: NodeId, source: &str) -> Option<(Owner, u64, Statement)> {
        if !self.has_right(id, IdentityRight::Import) {
            return None;
        }
        let owner = Owner { id, epoch: self.table.epoch(id)? };
        let ((version, _), BodyRef::Live(bytes), _) = self.table.body(owner, &Key::of_source(source))? else {
            return None;
        };
        Some((owner, version, decode_statement(bytes).ok()?))
    }

    /// The importers of a source. Forgets the members that are none any more.
    fn importers_of(&self, name: &str, source: &mut FollowedSource) -> Vec<KnownImporter> {
        let importer = |id: &NodeId| {
            let (owner, version, Statement::Source(state)) = self.statement_of(*id, name)? else { return None };
            let member_state = if *id == self.config.id { MemberState::Reachable } else { self.roster.get(*id)?.state };
            let is_whole = self.table.digest(*id, 0).is_some_and(|digest| digest.watermark >= version);
            (*state.source == *name).then_some(KnownImporter { owner, member_state, state, is_whole })
        };
        let mut importers: Vec<_> = source.importers.iter().filter_map(importer).collect();
        source.importers = importers.iter().map(|importer| importer.owner.id).collect();
        source.kind = source.kind.or(importers.first().map(|importer| importer.state.kind));
        importers.retain(|importer| Some(importer.state.kind) == source.kind);
        importers
    }

    /// Chooses the importer to follow, and shows what it has.
    fn follow(
        &self,
        name: &str,
        source: &mut FollowedSource,
        importers: &[KnownImporter],
        reports: &mut Vec<Report>,
        unix_ms: u64,
    ) {
        let chosen = source.choose(importers);
        let owner = chosen.map(|importer| importer.owner);
        let mut changed = std::mem::take(&mut source.changed);
        if let Some(owner) = owner {
            source.shown_from = Some(owner.id);
            let shown = source.shown.get_or_insert_default();
            if source.followed != Some(owner) {
                let published = self.table.live(owner.id).map(|(key, ..)| key);
                changed.extend(published.filter(|key| key.imported_from() == Some(name)).chain(shown.keys()).cloned());
            }
        }
        source.followed = owner;
        let stale_since = match chosen {
            Some(importer) if importer.is_fresh() => None,
            _ => source.stale_since.or(chosen.and_then(KnownImporter::lost_since)).or(Some(unix_ms)),
        };
        let Some(shown) = &mut source.shown else { return };
        if std::mem::replace(&mut source.stale_since, stale_since) != stale_since {
            changed.extend(shown.keys().cloned());
        }
        for key in changed {
            let before = shown.remove(&key);
            let fresh = match owner {
                Some(owner) => self.table.import(owner.id, &key),
                None => before.as_ref().map(|before| (before.stand_in, before.fresh.clone())),
            };
            let after =
                fresh.map(|(stand_in, fresh)| ShownImport { stand_in, shown: fresh.marked(stale_since), fresh });
            reports.extend(ShownImport::difference(before, after.as_ref()));
            shown.extend(after.map(|after| (key, after)));
        }
    }

    fn status_of(&self, name: &Arc<str>, source: &FollowedSource, importers: &[KnownImporter]) -> Option<SourceStatus> {
        let status = |importer: &KnownImporter| ImporterStatus {
            name: self.member_record(importer.owner.id).map(|record| record.name.clone()).unwrap_or_default(),
            is_live: importer.is_fresh(),
            problem: match importer.answers() {
                true => Arc::clone(&importer.state.problem),
                false => format!("the member is {}", importer.member_state).into(),
            },
        };
        Some(SourceStatus {
            name: Arc::clone(name),
            kind: source.kind?,
            is_known: source.shown.is_some(),
            stale_since: source.stale_since,
            instances: source.shown.as_ref().map_or(0, SortedMap::len),
            importers: importers.iter().map(status).collect(),
        })
    }
}

impl FollowedSource {
    fn take_shown(&mut self) -> impl Iterator<Item = Report> + use<> {
        self.shown_from = None;
        self.shown.take().into_iter().flat_map(SortedMap::into_values).map(ShownImport::down)
    }

    /// Whether the source is still shown.
    fn stays(&mut self, now: Time, importers: &[KnownImporter]) -> bool {
        self.abandoned_at = importers.is_empty().then(|| self.abandoned_at.unwrap_or(now));
        self.abandoned_at.is_none_or(|at| self.shown.is_some() && now < at + ABANDONED_IMPORTS_KEPT)
    }

    /// The followed importer while it is live, or else another live one, or else still the followed one. Only a member
    /// that shows nothing yet begins to follow an importer that is not live: the one with the latest contact.
    fn choose<'i>(&self, importers: &'i [KnownImporter]) -> Option<&'i KnownImporter> {
        let followed = importers.iter().find(|importer| Some(importer.owner) == self.followed);
        let whole = || importers.iter().filter(|importer| importer.is_whole);
        let live = followed.filter(|importer| importer.is_live()).or_else(|| whole().find(|one| one.is_live()));
        let has_had_snapshot = |one: &&KnownImporter| self.shown.is_none() && one.state.link != SourceLink::Connecting;
        live.or(followed)
            .or_else(|| whole().filter(has_had_snapshot).max_by_key(|one| (one.is_fresh(), one.lost_since())))
    }
}

impl ShownImport {
    fn down(self) -> Report {
        Report::Down { owner: self.stand_in, instance: self.shown, reason: GoneReason::Withdrawn }
    }

    fn difference(before: Option<Self>, after: Option<&Self>) -> Option<Report> {
        let Some(after) = after else { return before.map(Self::down) };
        let owner = after.stand_in;
        let instance = after.shown.clone();
        match before {
            None => Some(Report::Up { owner, instance }),
            Some(before) if before.shown == instance => None,
            Some(before) => Some(Report::Changed { owner, before: before.shown, instance }),
        }
    }
}
