//! The data directory: what a member saves, so that it is still the same member after a restart. This module knows
//! files, but neither sockets nor the node.

use std::fs::{self, File};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use fs4::TryLockError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::aside::AsideState;
use super::saved_cluster;
use super::state_file::{StateFile, private, reads_whole, restrict};
use crate::NODE_LOG;
use crate::host::descriptors::NotForChildren;
pub use tidings_core::journal::DataDirError;
use tidings_core::membership::{EPOCH_MAX, Epoch, NodeId};
use tidings_core::sorted_map::SortedSet;

/// Limit on members whose addresses are saved. If there are more, only the first ones are saved.
pub(crate) const PEERS_MAX: usize = 4_096;

/// Size limit of the file with the member's own state, in bytes. [`PEERS_MAX`] members take a fifth of it.
pub(crate) const MEMBER_BYTES_MAX: u64 = 4 * 1024 * 1024;

pub(super) const MEMBER: StateFile = StateFile { name: "member.jsonl", bytes_max: MEMBER_BYTES_MAX };
const LOCK: &str = "lock";

pub(crate) fn io_error(doing: &'static str, path: &Path) -> impl FnOnce(io::Error) -> DataDirError {
    let path = path.to_owned();
    move |error| DataDirError::Io { doing, path, error }
}

/// What a data directory contains for a new start of its member.
#[derive(Debug)]
pub struct SavedStart {
    /// The lasting id of the member.
    pub id: NodeId,
    /// The epoch of this start. It is above every saved one, and not below the time in unix seconds.
    pub epoch: Epoch,
    /// What the member advertised before this start.
    pub address: SavedAddress,
    /// The members that were known before this start, with their addresses.
    pub peers: Vec<(NodeId, SocketAddr)>,
    /// The error if the id and epoch of this start could not be saved, for example on a full disk.
    pub unwritten: Option<DataDirError>,
}

/// What tells the next start whether it is in the same cluster, and which members it awaits.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ClusterMemory {
    /// A hash of the stated join targets. Releases before 0.3.0 have not saved it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) seeds: Option<u64>,
    /// The fingerprint of the configured key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<u64>,
    /// The members that have left, ended or begun to drain, the latest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) departed: Vec<NodeId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restart: Option<AnnouncedRestart>,
}

/// The planned restart with which a run has ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct AnnouncedRestart {
    /// When it is over, in milliseconds since the Unix epoch.
    pub(crate) until_ms: u64,
    /// The other agents that were reachable or restarting.
    pub(crate) agents: Vec<NodeId>,
}

/// What a member saves of its own address.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct SavedAddress {
    /// The address that the next start prefers.
    #[serde(rename = "address")]
    pub preferred: Option<SocketAddr>,
    /// Whether a member on another machine has reached this one there. If not, it was stated, or 0.1.6 has saved it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_proven: bool,
    /// The address that the member advertises in its place, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provisional: Option<SocketAddr>,
}

impl SavedAddress {
    /// An address that the member has not chosen itself.
    pub fn stated(address: SocketAddr) -> Self {
        Self { preferred: Some(address), ..Self::default() }
    }

    /// The address that the member advertised last.
    pub fn last(self) -> Option<SocketAddr> {
        self.provisional.or(self.preferred)
    }
}

/// An entry of the file with the member's own state.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum MemberFileEntry {
    /// The member itself.
    Member {
        id: NodeId,
        epoch: Epoch,
        #[serde(flatten)]
        address: SavedAddress,
        #[serde(flatten)]
        memory: ClusterMemory,
    },
    /// Another member.
    Peer { id: NodeId, address: SocketAddr },
}

/// A data directory, locked until it is dropped or [closed](Self::close).
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    lock: Option<DirLock>,
    id: NodeId,
    epoch: Epoch,
    lost: u64,
    /// The name of the cluster, until it is saved.
    unsaved_cluster: Option<String>,
    /// Is written by [`save`](Self::save).
    pub(crate) memory: ClusterMemory,
}

impl DataDir {
    /// Opens and locks the directory `path`, and creates it if needed. The epoch of this start is saved before this
    /// returns. A directory that can be read but not written is also accepted, see [`SavedStart::unwritten`].
    ///
    /// `fresh` is the id to use if none is saved; `now` is the time in unix seconds.
    ///
    /// # Errors
    /// See [`DataDirError`]. The directory of another cluster is refused before anything in it changes.
    pub fn open(cluster: &str, path: &Path, fresh: NodeId, now: u64) -> Result<(Self, SavedStart), DataDirError> {
        make_private(path).map_err(io_error("make the directory", path))?;
        refuse_pipes(path)?;
        let lock = lock(path)?;
        let unsaved_cluster = (!saved_cluster::check(path, cluster)?).then(|| cluster.to_owned());
        super::json_files::convert(path, now)?;
        let memory = ClusterMemory::default();
        let mut dir =
            Self { path: path.to_owned(), lock: Some(lock), id: fresh, epoch: now, lost: 0, unsaved_cluster, memory };
        let (mut before, mut address, mut peers) = (None, SavedAddress::default(), Vec::new());
        for entry in dir.recover(MEMBER, now)? {
            match entry {
                MemberFileEntry::Member { id, epoch, address: last, memory } => {
                    before = Some((id, epoch));
                    address = last;
                    dir.memory = memory;
                }
                MemberFileEntry::Peer { id, address } => peers.push((id, address)),
            }
        }
        match before {
            Some((id, epoch)) => (dir.id, dir.epoch) = (id, epoch.saturating_add(1).max(now)),
            None if dir.lost > 0 => {
                tracing::warn!(target: NODE_LOG, "this member's id is lost: it starts with a new one");
            }
            None => {}
        }
        let epoch = dir.epoch.min(EPOCH_MAX);
        let unwritten = dir.save(dir.id, epoch, address, &peers).err();
        let start = SavedStart { id: dir.id, epoch, address, peers, unwritten };
        Ok((dir, start))
    }

    /// Saves this member's id, epoch and address, and the members that it knows now. The saved epoch of an id never
    /// decreases. Does nothing once the directory is closed.
    ///
    /// # Errors
    /// [`DataDirError::Io`]; the existing file is still complete.
    pub fn save(
        &mut self,
        id: NodeId,
        epoch: Epoch,
        address: SavedAddress,
        peers: &[(NodeId, SocketAddr)],
    ) -> Result<(), DataDirError> {
        let before = if id == self.id { self.epoch } else { 0 };
        (self.id, self.epoch) = (id, before.max(epoch).min(EPOCH_MAX));
        if let Some(name) = self.unsaved_cluster.as_ref().filter(|_| self.is_locked()) {
            saved_cluster::save(&self.path, name)?;
            self.unsaved_cluster = None;
        }
        let peers = peers.iter().take(PEERS_MAX).map(|&(id, address)| MemberFileEntry::Peer { id, address });
        let member = MemberFileEntry::Member { id: self.id, epoch: self.epoch, address, memory: self.memory.clone() };
        self.write(MEMBER, &std::iter::once(member).chain(peers).collect::<Vec<_>>())
    }

    /// Reads a file and returns its undamaged entries. Entries that are lost are counted.
    pub(crate) fn recover<T: Serialize + DeserializeOwned>(
        &mut self,
        file: StateFile,
        now: u64,
    ) -> Result<Vec<T>, DataDirError> {
        let content = file.recover(&self.path, now)?;
        self.note_lost(content.lost);
        Ok(content.entries)
    }

    /// Writes a file completely or not at all. Does nothing once the directory is closed.
    pub(crate) fn write<T: Serialize>(&self, file: StateFile, entries: &[T]) -> Result<(), DataDirError> {
        if self.is_locked() { file.write(&self.path, entries) } else { Ok(()) }
    }

    /// Whether files may still be written.
    pub(super) const fn is_locked(&self) -> bool {
        self.lock.is_some()
    }

    pub(super) const fn note_lost(&mut self, entries: u64) {
        self.lost += entries;
    }

    /// Returns how many entries of damaged files were lost at this start.
    pub(crate) fn lost(&self) -> u64 {
        self.lost
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Unlocks the directory, so that another start can use it.
    pub fn close(&mut self) {
        self.lock = None;
    }
}

/// The IP address that the member of a directory advertised last, if that can be read.
pub(super) fn last_address(dir: &Path) -> Option<std::net::IpAddr> {
    MEMBER.read(dir).ok()?.entries.into_iter().find_map(|entry| match entry {
        MemberFileEntry::Member { address, .. } => Some(address.last()?.ip()),
        MemberFileEntry::Peer { .. } => None,
    })
}

/// Reads the members of a folder that was set aside.
pub(super) fn read_aside(dir: &Path) -> Result<AsideState, DataDirError> {
    let mut state = AsideState { path: dir.to_owned(), own: None, members: SortedSet::new(), addresses: Vec::new() };
    for entry in MEMBER.read(dir)?.entries {
        match entry {
            MemberFileEntry::Member { id, memory, .. } => {
                state.own = Some(id);
                state.members.extend(memory.departed);
            }
            MemberFileEntry::Peer { id, address } => {
                state.members.insert(id);
                state.addresses.push(address);
            }
        }
    }
    Ok(state)
}

/// To open a named pipe would hang the start.
fn refuse_pipes(dir: &Path) -> Result<(), DataDirError> {
    #[cfg(unix)]
    for path in fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if fs::metadata(&path).is_ok_and(|about| std::os::unix::fs::FileTypeExt::is_fifo(&about.file_type())) {
            return Err(io_error("read", &path)(io::Error::other("it is a named pipe, and no file; delete it")));
        }
    }
    Ok(())
}

/// Creates the directory and its missing parents. Only the owner can use them.
pub fn make_private(path: &Path) -> io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

/// The lock of a data directory.
#[derive(Debug)]
pub struct DirLock(NotForChildren<File>);

impl Drop for DirLock {
    fn drop(&mut self) {
        // Closing the file is not enough: a child process that is just being started has a copy of it.
        let _ = fs4::FileExt::unlock(&*self.0);
    }
}

/// Locks a data directory, or fails if another process has it.
pub fn lock(dir: &Path) -> Result<DirLock, DataDirError> {
    let path = dir.join(LOCK);
    // Any user that can read the lock file can lock it, and so prevent this member from starting.
    restrict(&path);
    let file = private().create(true).truncate(false).write(true).open(&path);
    // In a read-only directory, the existing lock file can still be locked, and so can the directory itself.
    let file = file.or_else(|error| File::open(&path).or_else(|_| File::open(dir)).map_err(|_| error));
    let file = file.map_err(io_error("open", &path))?;
    match fs4::FileExt::try_lock(&file) {
        Ok(()) => Ok(DirLock(NotForChildren::new(file))),
        Err(TryLockError::WouldBlock) => Err(DataDirError::InUse { path: dir.to_owned() }),
        Err(TryLockError::Error(error)) => Err(io_error("lock", &path)(error)),
    }
}

/// Whether the bytes are a complete file of a member's own state that this version can read. For fuzzing.
pub fn reads(bytes: &[u8]) -> bool {
    reads_whole::<MemberFileEntry>(bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const FRESH: NodeId = NodeId(7);
    const OTHER: NodeId = NodeId(u64::MAX);
    const NOW: u64 = 1_700_000_000;

    fn temporary() -> tempfile::TempDir {
        tempfile::tempdir().expect("a temporary directory")
    }

    fn open(dir: &tempfile::TempDir, fresh: NodeId, now: u64) -> (DataDir, SavedStart) {
        DataDir::open("demo", dir.path(), fresh, now).expect("the directory can be used")
    }

    fn address(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    /// Makes a data directory with a saved file of its member.
    fn saved() -> (tempfile::TempDir, PathBuf) {
        let dir = temporary();
        let peers = [(OTHER, address(4_001)), (NodeId(1), "[::1]:4002".parse().expect("an address"))];
        open(&dir, FRESH, NOW)
            .0
            .save(FRESH, NOW, SavedAddress::stated(address(4_000)), &peers)
            .expect("it can be written");
        let path = dir.path().join(MEMBER.name);
        (dir, path)
    }

    #[test]
    fn a_second_start_has_the_same_id_and_a_larger_epoch_even_when_the_clock_went_back() {
        let dir = temporary();
        let (first, start) = open(&dir, FRESH, NOW);
        assert_eq!((start.id, start.epoch), (FRESH, NOW));
        drop(first);
        let (_second, start) = open(&dir, OTHER, NOW - 1_000);
        assert_eq!((start.id, start.epoch), (FRESH, NOW + 1));
    }

    #[test]
    fn the_address_and_the_peers_that_were_saved_are_there_at_the_next_start() {
        let dir = temporary();
        let peers = vec![(OTHER, address(4_001)), (NodeId(1), "[::1]:4002".parse().unwrap())];
        let (mut first, start) = open(&dir, FRESH, NOW);
        assert_eq!((start.address.last(), start.peers), (None, vec![]));
        first.save(FRESH, NOW + 70, SavedAddress::stated(address(4_000)), &peers).unwrap();
        drop(first);
        // A start that ends before the member has an address does not change the saved address.
        for epoch in [NOW + 71, NOW + 72] {
            let (_second, start) = open(&dir, FRESH, NOW);
            assert_eq!(
                (start.address, &start.peers, start.epoch),
                (SavedAddress::stated(address(4_000)), &peers, epoch)
            );
        }
    }

    #[test]
    fn the_file_is_written_as_every_version_of_this_format_reads_it() {
        let golden = include_str!("../../../../tests/data-dir/member.jsonl");
        let (dir, path) = saved();
        assert_eq!(fs::read_to_string(&path).unwrap(), golden);
        fs::write(&path, golden).unwrap();
        let (_dir, start) = open(&dir, OTHER, NOW);
        assert_eq!((start.id, start.epoch, start.address), (FRESH, NOW + 1, SavedAddress::stated(address(4_000))));
        assert_eq!(start.peers.len(), 2);
    }

    #[test]
    fn a_directory_in_use_is_refused_until_it_is_closed() {
        let dir = temporary();
        let (mut first, _) = open(&dir, FRESH, NOW);
        assert!(matches!(DataDir::open("demo", dir.path(), OTHER, NOW), Err(DataDirError::InUse { .. })));
        let _copy_in_a_child_process = first.lock.as_ref().unwrap().0.try_clone().unwrap();
        first.close();
        assert_eq!(open(&dir, OTHER, NOW).1.id, FRESH);
    }

    #[test]
    fn a_damaged_peer_costs_neither_the_id_nor_the_other_peer() {
        let (dir, path) = saved();
        let whole = fs::read_to_string(&path).unwrap();
        fs::write(&path, whole.replace("127.0.0.1:4001", "127.0.0.1:4009")).unwrap();
        let (data, start) = open(&dir, OTHER, NOW);
        assert_eq!((start.id, start.peers.len(), data.lost()), (FRESH, 1, 1));
        drop(data);
        assert_eq!(open(&dir, OTHER, NOW).0.lost(), 0, "what was lost is told once");
    }

    #[test]
    fn a_damaged_id_costs_no_peer() {
        let (dir, path) = saved();
        fs::write(&path, fs::read_to_string(&path).unwrap().replace("\"id\":7,", "\"id\":8,")).unwrap();
        let (_data, start) = open(&dir, OTHER, NOW);
        assert_eq!((start.id, start.peers.len()), (OTHER, 2));
    }

    #[test]
    fn a_path_that_cannot_be_a_directory_is_named_in_the_error() {
        let dir = temporary();
        let file = dir.path().join("file");
        fs::write(&file, "").unwrap();
        let error = DataDir::open("demo", &file.join("below"), FRESH, NOW).unwrap_err();
        assert!(error.to_string().contains("below"), "{error}");
    }

    #[test]
    fn a_directory_that_cannot_be_written_gives_the_same_member_and_says_so() {
        let (dir, path) = saved();
        let before = fs::read(&path).unwrap();
        // The test creates directories with the names of these files, so that even root cannot write the files. A
        // read-only directory would not stop root.
        fs::create_dir(dir.path().join("member.jsonl.new")).unwrap();
        fs::remove_file(dir.path().join(LOCK)).unwrap();
        fs::create_dir(dir.path().join(LOCK)).unwrap();
        let (mut data, start) = open(&dir, OTHER, NOW);
        assert!(matches!(start.unwritten, Some(DataDirError::Io { doing: "write", .. })), "{:?}", start.unwritten);
        assert_eq!((start.id, start.peers.len()), (FRESH, 2));
        assert!(matches!(data.save(FRESH, NOW, SavedAddress::default(), &[]), Err(DataDirError::Io { .. })));
        assert_eq!(fs::read(&path).unwrap(), before);
        assert!(
            matches!(DataDir::open("demo", dir.path(), OTHER, NOW), Err(DataDirError::InUse { .. })),
            "it is locked"
        );
    }

    #[cfg(unix)]
    #[test]
    fn nobody_else_can_use_the_directory_or_what_is_in_it() {
        use std::os::unix::fs::PermissionsExt as _;
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        let above = temporary();
        let path = above.path().join("data");
        drop(DataDir::open("demo", &path, FRESH, NOW).unwrap());
        assert_eq!(mode(&path), 0o700);
        let files = [LOCK, MEMBER.name].map(|name| path.join(name));
        for file in &files {
            fs::set_permissions(file, fs::Permissions::from_mode(0o644)).unwrap();
        }
        drop(DataDir::open("demo", &path, FRESH, NOW).unwrap());
        assert_eq!(files.map(|file| mode(&file)), [0o600; 2]);
    }

    proptest! {
        #[test]
        fn no_bytes_can_do_more_than_be_damaged(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            prop_assert!(!reads(&bytes));
        }
    }
}
