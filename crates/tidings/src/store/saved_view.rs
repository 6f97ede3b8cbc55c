//! The saved view: what a member knew of the services of other members. It is saved in the data directory, and used
//! after a start that finds no other member. This module knows files and views, but not the node.

use std::net::IpAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::data_dir::last_address;
use super::data_dir::{DataDir, DataDirError};
use super::saved_owners::{SavedOwner, SavedViewFilter, read_owners};
use super::saved_rules::read_rules;
use super::state_file::{mend, restrict};
use super::view_file::{SavedMember, VIEW_FILE, ViewFileContent};
use crate::host::interfaces::{self, bridges_beside};
use tidings_core::effect::{Event, Report};
use tidings_core::identity::AccessRules;
use tidings_core::membership::NodeId;
use tidings_core::view::{KeepReason, OwnMachine, View, ViewReader};

/// Limit on saved instances. Further ones are counted and logged, and saved when there is room.
pub(crate) const SAVED_INSTANCES_MAX: usize = 65_536;

/// Limit on the bytes of all saved instances. Further ones are counted and logged. With its members and the changes
/// since its last compaction, the file has at most twice this size.
pub(crate) const VIEW_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// A saved view that is older than this is not used. Most of its instances have probably moved.
pub(crate) const SAVED_AGE_MAX: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// What an earlier start of this member knew of the services of others. All of it is marked as stale: lookups find no
/// healthy instance, but [`ViewReader::last_known`] and pickers return the last known good ones. It changes only when a
/// revocation or a policy takes instances out of it.
///
/// In a [`Chain`](crate::select::chain::Chain) that tries the live view first, the saved view lets a program start
/// while no other member is running.
#[derive(Clone, Debug)]
pub struct SavedView {
    reader: ViewReader,
    instances: usize,
    saved_at: u64,
    /// `None` if the member has no identity.
    filter: Option<Arc<Mutex<SavedViewFilter>>>,
}

impl SavedView {
    /// Reads the saved view of a data directory, which a running member may be using. `now` is the time in seconds
    /// since the Unix epoch. Returns `None` if no view is saved, or if it is older than seven days.
    ///
    /// # Errors
    /// [`DataDirError`]; the file is not changed.
    pub fn read(dir: &Path, now: u64) -> Result<Option<Self>, DataDirError> {
        let content = match super::json_files::unconverted_view(dir)? {
            Some(lines) => ViewFileContent::of_lines(lines),
            None => ViewFileContent::read(dir)?,
        };
        let Some(saved) = Self::of(content, Some(read_owners(dir)?), last_address(dir), now) else { return Ok(None) };
        let rules = read_rules(dir)?;
        saved.filter().into_iter().for_each(|mut filter| filter.remove(rules.access(), |_, _| false));
        Ok(Some(Self { filter: None, ..saved }))
    }

    fn of(content: ViewFileContent, owners: Option<Vec<SavedOwner>>, own: Option<IpAddr>, now: u64) -> Option<Self> {
        let saved_at = content.saved_at.filter(|_| !content.members.is_empty())?;
        if Duration::from_secs(now.saturating_sub(saved_at)) > SAVED_AGE_MAX {
            return None;
        }
        let mut view = View::new();
        view.keep_all(KeepReason::Saved);
        view.set_own_machine(
            own.map(|ip| OwnMachine::new(ip, interfaces::ips).with_bridges(bridges_beside(ip), interfaces::ips))
                .unwrap_or_default(),
        );
        let mut count = 0;
        for (owner, SavedMember { member, instances }) in content.members {
            view.apply(&Event::MemberUp(member));
            count += instances.len();
            instances.into_values().for_each(|instance| view.apply_report(&Report::Up { owner, instance }));
            // Changes that wait for their publication take more memory than published instances.
            view.publish();
        }
        view.set_ready();
        let reader = view.reader();
        let filter = owners.map(|owners| Arc::new(Mutex::new(SavedViewFilter::new(view, saved_at, owners))));
        Some(Self { reader, instances: count, saved_at, filter })
    }

    /// Takes out the instances that the rules do not allow.
    pub(crate) fn apply_rules(&self, access: &AccessRules) {
        if let Some(mut filter) = self.filter() {
            filter.remove(access, |owner, one| access.check_instance(&owner.identity, &one.unpack()).is_err());
        }
    }

    /// Tells of each time that instances are taken out; `None` if that cannot happen.
    pub fn removals(&self) -> Option<tokio::sync::watch::Receiver<()>> {
        self.filter().map(|filter| filter.removals.subscribe())
    }

    fn filter(&self) -> Option<MutexGuard<'_, SavedViewFilter>> {
        self.filter.as_ref().map(|filter| filter.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Returns a reader for the saved view.
    pub fn reader(&self) -> ViewReader {
        self.reader.clone()
    }

    /// When the view was saved, in seconds since the Unix epoch.
    pub fn saved_at(&self) -> u64 {
        self.saved_at
    }

    /// Returns how many instances were saved.
    pub fn len(&self) -> usize {
        self.instances
    }

    /// Whether no instances were saved.
    pub fn is_empty(&self) -> bool {
        self.instances == 0
    }
}

impl DataDir {
    /// Reads the saved view, without the members that are `gone`. Returns `None` if no view is saved, or if it is older
    /// than [`SAVED_AGE_MAX`].
    pub(crate) fn saved_view(
        &mut self,
        has_identity: bool,
        gone: &[NodeId],
        now: u64,
    ) -> Result<Option<SavedView>, DataDirError> {
        let owners = has_identity.then(|| self.saved_owners(now)).transpose()?;
        let path = self.path().join(VIEW_FILE);
        restrict(&path);
        let mut content = ViewFileContent::read(self.path())?;
        if content.lost > 0 {
            mend(&path, content.lost, content.used, now, || content.write_whole(self.path()));
            self.note_lost(content.lost);
        }
        for id in gone {
            content.members.remove(id);
        }
        Ok(SavedView::of(content, owners, last_address(self.path()), now))
    }
}

/// Whether the bytes are a complete saved view that this version can read. For fuzzing.
pub fn reads(bytes: &[u8]) -> bool {
    matches!(ViewFileContent::parse(bytes), Ok(Ok(content)) if content.lost == 0)
}
