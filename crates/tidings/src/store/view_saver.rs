//! Keeps the saved view in step with the live one. A save costs what has changed since the last one, and the saver
//! holds only pointers to the view's own records.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use super::data_dir::{DataDir, DataDirError};
use super::saved_owners::SavedOwner;
use super::saved_view::{SAVED_INSTANCES_MAX, VIEW_BYTES_MAX};
use super::view_file::{
    self, FILE_BYTES_MAX, LINE_BYTES_BESIDE_INSTANCES, SavedInstance, VIEW_FILE, ViewFormat, is_saved_alike,
};
use tidings_core::collect::CollectTree as _;
use tidings_core::identity::Certified;
use tidings_core::membership::NodeId;
use tidings_core::sorted_map::{SortedMap, SortedSet};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{PackedEntry, Status, ViewReader};

/// Instances of up to this many bytes are written whole. That is cheap, and leaves no outdated lines.
const WHOLE_BYTES_MAX: u64 = 16 * 1024;

/// The file is compacted when it has got this many times as large as after the last compaction. So all compactions
/// together write no more than twice what was appended.
const GROWTH_MAX: u64 = 2;

/// Saves those instances of other members whose status allows calls, even if their member does not answer now.
#[derive(Debug)]
pub(crate) struct ViewSaver {
    reader: ViewReader,
    me: NodeId,
    /// The services that may differ from `saved`.
    changed: SortedSet<Arc<str>>,
    saved: SavedInstances,
    /// `None` unless the file has just `saved`, and takes changes.
    file: Option<FileSizes>,
    /// The content of the file with the certificates.
    owners: Vec<SavedOwner>,
}

#[derive(Clone, Copy, Debug)]
struct FileSizes {
    now: u64,
    compacted: u64,
}

impl ViewSaver {
    pub(crate) fn new(reader: &ViewReader, me: NodeId) -> Self {
        let reader = reader.scoped(LookupScope::all());
        let saved = SavedInstances { bytes_max: VIEW_BYTES_MAX, ..SavedInstances::default() };
        Self { reader, me, changed: SortedSet::new(), saved, file: None, owners: Vec::new() }
    }

    /// Notes services that the view has published since the last call.
    pub(crate) fn note_changed(&mut self, services: impl IntoIterator<Item = Arc<str>>) {
        self.changed.extend(services);
    }

    /// Notes the id of this member, whose instances are not saved. They are published anew when it changes.
    pub(crate) const fn set_own_id(&mut self, me: NodeId) {
        self.me = me;
    }

    /// How many instances the file lacks because of its limits.
    pub(crate) fn left_out(&self) -> usize {
        self.saved.left_out.values().sum()
    }

    /// Saves the changes. Nothing is saved while the member is joining. An empty view replaces an earlier one only if
    /// the member has the records of other members. `now` is the time in unix seconds.
    ///
    /// # Errors
    /// [`DataDirError::Io`]; the file still has an earlier view, and the next save replaces it.
    pub(crate) fn save(
        &mut self,
        dir: &DataDir,
        certificate_of: impl Fn(NodeId) -> Option<Certified>,
        now: u64,
    ) -> Result<(), DataDirError> {
        if self.reader.status() == Status::Joining || !dir.is_locked() {
            return Ok(());
        }
        let file = self.file.take().filter(|sizes| size_of_file(dir.path()) == Some(sizes.now));
        let changes = self.saved.update(std::mem::take(&mut self.changed), &self.reader, self.me);
        let knows_others = self.reader.members().len() > 1 && !self.reader.lacks_records();
        if self.saved.len == 0 && !(knows_others && size_of_file(dir.path()).is_some()) {
            return Ok(());
        }
        self.save_owners(dir, certificate_of)?;
        if self.saved.bytes <= WHOLE_BYTES_MAX {
            return self.write_whole(dir, ViewFormat::Whole, now);
        }
        let has_room = |sizes: &FileSizes| {
            sizes.now < GROWTH_MAX * sizes.compacted && sizes.now + changes.bytes_at_most() <= FILE_BYTES_MAX
        };
        let compacted = match file.filter(has_room) {
            Some(sizes) => {
                let added = changes.added.iter().map(|one| &one.saved).collect();
                view_file::append(dir.path(), changes.removed.iter().collect(), added, now)?;
                Some(sizes.compacted)
            }
            None => {
                drop(changes);
                self.write_whole(dir, ViewFormat::Appended, now)?;
                None
            }
        };
        self.file = size_of_file(dir.path()).map(|now| FileSizes { now, compacted: compacted.unwrap_or(now) });
        Ok(())
    }

    fn write_whole(&self, dir: &DataDir, format: ViewFormat, now: u64) -> Result<(), DataDirError> {
        let instances = self.saved.services.values().flatten().map(|one| &one.saved).collect();
        view_file::write_whole(dir.path(), format, instances, now)
    }

    fn save_owners(
        &mut self,
        dir: &DataDir,
        certificate_of: impl Fn(NodeId) -> Option<Certified>,
    ) -> Result<(), DataDirError> {
        let owner = |id: &NodeId| Some(SavedOwner { id: *id, certified: certificate_of(*id)? });
        let owners: Vec<_> = self.saved.members.keys().filter_map(owner).collect();
        if !owners.is_empty() && owners != self.owners {
            dir.save_owners(&owners)?;
            self.owners = owners;
        }
        Ok(())
    }
}

fn size_of_file(dir: &Path) -> Option<u64> {
    fs::metadata(dir.join(VIEW_FILE)).ok().map(|about| about.len())
}

/// The instances that belong into the file.
#[derive(Default, Debug)]
struct SavedInstances {
    services: SortedMap<Arc<str>, Vec<SizedInstance>>,
    /// How many instances each member has.
    members: SortedMap<NodeId, usize>,
    /// How many instances of each service did not fit.
    left_out: SortedMap<Arc<str>, usize>,
    len: usize,
    bytes: u64,
    bytes_max: u64,
}

#[derive(Clone, Debug)]
struct SizedInstance {
    saved: SavedInstance,
    bytes: u64,
}

#[derive(Default)]
struct SavedChanges {
    removed: Vec<SavedInstance>,
    added: Vec<SizedInstance>,
}

impl SavedChanges {
    fn bytes_at_most(&self) -> u64 {
        let lines = (self.removed.len() + self.added.len() + 1) as u64;
        lines * LINE_BYTES_BESIDE_INSTANCES + self.added.iter().map(|one| one.bytes).sum::<u64>()
    }
}

impl SavedInstances {
    /// Follows the changes of these services. The room that remains goes to the instances that were left out.
    fn update(&mut self, changed: SortedSet<Arc<str>>, reader: &ViewReader, me: NodeId) -> SavedChanges {
        let mut changes = SavedChanges::default();
        let offered = |name: &str| {
            let is_offered = |one: &&PackedEntry| one.member.peer.id != me && one.instance.is_serving();
            let service = reader.service(name);
            let entries = service.iter().flat_map(|service| service.packed()).filter(is_offered);
            let saved = entries.map(|one| SavedInstance { member: one.member.clone(), instance: one.instance.clone() });
            saved.map(|one| (one.instance.identity(), one)).collect_tree()
        };
        for name in &changed {
            self.update_service(name, offered(name), &mut changes);
        }
        while let Some(name) = self.left_out.keys().next().filter(|_| self.len < SAVED_INSTANCES_MAX).cloned() {
            self.update_service(&name, offered(&name), &mut changes);
            if self.left_out.contains_key(&name) {
                break;
            }
        }
        // A service may have been read twice, and have changed in between.
        let removed: SortedSet<_> = changes.removed.iter().map(SavedInstance::identity).collect_tree();
        changes.added.retain(|one| !removed.contains(&one.saved.identity()));
        changes
    }

    /// `offered` has the present instances of the service, by the identity of their records.
    fn update_service(
        &mut self,
        name: &Arc<str>,
        mut offered: SortedMap<usize, SavedInstance>,
        changes: &mut SavedChanges,
    ) {
        let mut kept = Vec::new();
        for one in self.services.remove(name).unwrap_or_default() {
            let record = one.saved.instance.identity();
            if offered.get(&record).is_some_and(|now| is_saved_alike(&now.member, &one.saved.member)) {
                offered.remove(&record);
                kept.push(one);
            } else {
                self.release(&one);
                changes.removed.push(one.saved);
            }
        }
        let mut left_out = offered.len();
        for one in offered.into_values().map_while(|saved| self.admit(saved)) {
            left_out -= 1;
            changes.added.push(one.clone());
            kept.push(one);
        }
        kept.shrink_to_fit();
        self.services.extend((!kept.is_empty()).then(|| (Arc::clone(name), kept)));
        self.left_out.remove(name);
        self.left_out.extend((left_out > 0).then(|| (Arc::clone(name), left_out)));
    }

    /// Counts an instance; `None` if it does not fit.
    fn admit(&mut self, saved: SavedInstance) -> Option<SizedInstance> {
        if self.len == SAVED_INSTANCES_MAX {
            return None;
        }
        let text = serde_json::to_vec(&saved.instance.unpack()).expect("names, numbers and texts are always written");
        // A comma follows each.
        let bytes = text.len() as u64 + 1;
        if self.bytes + bytes > self.bytes_max {
            return None;
        }
        (self.len, self.bytes) = (self.len + 1, self.bytes + bytes);
        *self.members.entry(saved.member.peer.id).or_default() += 1;
        Some(SizedInstance { saved, bytes })
    }

    fn release(&mut self, one: &SizedInstance) {
        (self.len, self.bytes) = (self.len - 1, self.bytes - one.bytes);
        let id = one.saved.member.peer.id;
        let count = self.members.get_mut(&id).expect("the instance was admitted");
        *count -= 1;
        if *count == 0 {
            self.members.remove(&id);
        }
    }
}

#[cfg(test)]
mod tests;
