//! The lines of the saved view's [file](super::state_file). It is written and read line by line, so that it is never in
//! memory as a whole.
//!
//! A file of format 1 has only lines with instances. In format 3, changes follow the lines that the header counts:
//!
//! ```text
//! {"format":3,"entries":1}
//! {"saved_at":100,"id":2,…,"instances":[…]}
//! {"removed":{"id":2,"instances":[["web","web-1"]]}}
//! {"saved_at":110,"id":2,…,"instances":[…]}      each replaces the one with the same service and id
//! {"saved":110}                                  the changes before this line count
//! {"removed":{"id":2,"inst                       no damage: the process was killed during this save
//! ```

use std::fs::{File, OpenOptions};
use std::io::{self, BufRead, BufReader, BufWriter, Read as _, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::data_dir::{DataDirError, io_error};
use super::disk_watch::DiskWrite;
use super::saved_view::VIEW_BYTES_MAX;
use super::state_file::replace_with;
use tidings_core::journal::line::{FORMAT, StateFileHeader, entry, with_checksum};
use tidings_core::membership::{Epoch, Generation, Member, MemberState, NodeId, Peer};
use tidings_core::records::{Instance, Key, PackedInstance};
use tidings_core::sorted_map::SortedMap;

pub(super) const VIEW_FILE: &str = "view.jsonl";

/// Size limit of the file: the instances, and as much again for members and changes.
pub(super) const FILE_BYTES_MAX: u64 = 2 * VIEW_BYTES_MAX;

/// The most bytes that a line takes in addition to its instances.
pub(super) const LINE_BYTES_BESIDE_INSTANCES: u64 = 1_024;

/// The format of a file to which changes are appended. Format 2 is that of journals.
const APPENDED_FORMAT: u64 = 3;

/// The most instances in a line. A line is in memory as a whole, and damage costs all of it.
const LINE_INSTANCES_MAX: usize = 256;

/// An instance in the file, with its member.
#[derive(Clone, Debug)]
pub(super) struct SavedInstance {
    pub(super) member: Arc<Member>,
    pub(super) instance: PackedInstance,
}

impl SavedInstance {
    /// Equal for two of these exactly if they are copies of each other, while both exist.
    pub(super) fn identity(&self) -> (usize, usize) {
        (self.instance.identity(), Arc::as_ptr(&self.member).addr())
    }
}

/// Whether changes may be appended to a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ViewFormat {
    Whole,
    Appended,
}

/// A line with instances of one member.
#[derive(Serialize, Deserialize)]
pub(super) struct MemberLine {
    /// When the line was written, in unix seconds.
    saved_at: u64,
    id: NodeId,
    epoch: Epoch,
    address: SocketAddr,
    name: Arc<str>,
    #[serde(default)]
    zone: Arc<str>,
    instances: Vec<Arc<Instance>>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ChangeLine {
    Removed {
        id: NodeId,
        instances: Vec<InstanceName>,
    },
    /// Ends the changes of one save, with its time in unix seconds.
    Saved(u64),
}

/// The service and the id. An instance that moves to another service may be in both during one save.
type InstanceName = (Box<str>, Key);

fn name_of(instance: &PackedInstance) -> InstanceName {
    (instance.service().into(), instance.id().clone())
}

/// Replaces the file of a locked directory, completely or not at all.
pub(super) fn write_whole(
    dir: &Path,
    format: ViewFormat,
    mut instances: Vec<&SavedInstance>,
    now: u64,
) -> Result<(), DataDirError> {
    let format = if format == ViewFormat::Whole { FORMAT } else { APPENDED_FORMAT };
    let lines = by_line(&mut instances);
    replace_with(dir, VIEW_FILE, |file| {
        let mut file = BufWriter::new(file);
        write_line(&mut file, &StateFileHeader { format, entries: lines.len() as u64 })?;
        lines.iter().try_for_each(|line| write_line(&mut file, &MemberLine::of(line, now)))?;
        file.flush()
    })
}

/// Appends the changes of one save. After a crash, a reader finds all of them or none.
pub(super) fn append(
    dir: &Path,
    mut removed: Vec<&SavedInstance>,
    mut added: Vec<&SavedInstance>,
    now: u64,
) -> Result<(), DataDirError> {
    let (_watched, path) = (DiskWrite::begin(dir), dir.join(VIEW_FILE));
    let mut write = || {
        let mut file = BufWriter::new(OpenOptions::new().append(true).open(&path)?);
        for line in by_line(&mut removed) {
            let instances = line.iter().map(|one| name_of(&one.instance)).collect();
            write_line(&mut file, &ChangeLine::Removed { id: line[0].member.peer.id, instances })?;
        }
        by_line(&mut added).iter().try_for_each(|line| write_line(&mut file, &MemberLine::of(line, now)))?;
        write_line(&mut file, &ChangeLine::Saved(now))?;
        file.into_inner()?.sync_data()
    };
    write().map_err(io_error("write", &path))
}

fn by_line<'l, 'i>(instances: &'l mut [&'i SavedInstance]) -> Vec<&'l [&'i SavedInstance]> {
    instances.sort_unstable_by_key(|one| (one.member.peer.id, one.instance.id()));
    let by_member = instances.chunk_by(|a, b| a.member.peer.id == b.member.peer.id);
    by_member.flat_map(|of_member| of_member.chunks(LINE_INSTANCES_MAX)).collect()
}

fn write_line(file: &mut impl Write, line: &impl Serialize) -> io::Result<()> {
    file.write_all(with_checksum(&serde_json::to_string(line)?).as_bytes())
}

impl MemberLine {
    fn of(instances: &[&SavedInstance], saved_at: u64) -> Self {
        let Member { peer, name, zone, .. } = &*instances[0].member;
        Self {
            saved_at,
            id: peer.id,
            epoch: peer.epoch(),
            address: peer.addr,
            name: Arc::clone(name),
            zone: Arc::clone(zone),
            instances: instances.iter().map(|one| one.instance.unpack()).collect(),
        }
    }
}

/// Whether the file says the same of both members.
pub(super) fn is_saved_alike(a: &Member, b: &Member) -> bool {
    (a.peer.id, a.peer.epoch(), a.peer.addr, &a.name, &a.zone)
        == (b.peer.id, b.peer.epoch(), b.peer.addr, &b.name, &b.zone)
}

/// What a file holds after its last complete save.
#[derive(Default, Debug)]
pub(super) struct ViewFileContent {
    /// In unix seconds; `None` if the file has no instances.
    pub(super) saved_at: Option<u64>,
    pub(super) members: SortedMap<NodeId, SavedMember>,
    /// How many lines were read, and how many are damaged or missing.
    pub(super) used: usize,
    pub(super) lost: u64,
}

#[derive(Debug)]
pub(super) struct SavedMember {
    pub(super) member: Arc<Member>,
    pub(super) instances: SortedMap<InstanceName, PackedInstance>,
}

/// A line that waits for the end of its save.
enum PendingChange {
    Added(Arc<Member>, Vec<PackedInstance>),
    Removed(NodeId, Vec<InstanceName>),
}

impl PendingChange {
    fn adding(MemberLine { id, epoch, address, name, zone, instances, .. }: MemberLine) -> Self {
        let peer = Peer { id, addr: address, generation: Generation::first(epoch), nonce: 0 };
        let mut member = Member::new(peer, name).with_state(MemberState::Unreachable);
        member.zone = zone;
        // A later version may have saved instances that this version does not accept.
        let valid = instances.into_iter().filter(|instance| instance.check().is_ok());
        Self::Added(Arc::new(member), valid.map(Arc::unwrap_or_clone).map(PackedInstance::pack).collect())
    }
}

impl ViewFileContent {
    /// Reads the file of a directory. A missing one is empty.
    ///
    /// # Errors
    /// The file cannot be read, or has a newer format. It is not changed.
    pub(super) fn read(dir: &Path) -> Result<Self, DataDirError> {
        let path = dir.join(VIEW_FILE);
        let file = match File::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Self::default()),
            file => file.map_err(io_error("read", &path))?,
        };
        let parsed = Self::parse(BufReader::new(file.take(FILE_BYTES_MAX))).map_err(io_error("read", &path))?;
        parsed.map_err(|found| DataDirError::NewerFormat { path, found })
    }

    pub(super) fn of_lines(lines: Vec<MemberLine>) -> Self {
        let mut content = Self::default();
        lines.into_iter().for_each(|line| content.add(line));
        content
    }

    /// The inner error is the format number of a newer version.
    pub(super) fn parse(mut file: impl BufRead) -> io::Result<Result<Self, u64>> {
        let mut content = Self::default();
        let first = next_line(&mut file)?.unwrap_or_default();
        let Some(StateFileHeader { format, entries }) = entry(first.trim_ascii_end()) else {
            // Without a header, no line is known to need the end of a save.
            let mut pending = Vec::new();
            content.read_changes(first.chain(file), &mut pending)?;
            pending.into_iter().for_each(|change| content.apply(change));
            content.lost = content.lost.max(1);
            return Ok(Ok(content));
        };
        if format > APPENDED_FORMAT {
            return Ok(Err(format));
        }
        let counted = if format == APPENDED_FORMAT { entries } else { u64::MAX };
        for _ in 0..counted {
            let Some(line) = next_line(&mut file)? else { break };
            match entry(line.trim_ascii_end()) {
                Some(line) => content.add(line),
                None => content.lost += 1,
            }
        }
        content.lost = content.lost.max(entries.saturating_sub(content.used as u64));
        content.read_changes(file, &mut Vec::new())?;
        Ok(Ok(content))
    }

    /// Leaves the changes of an unfinished save in `pending`.
    fn read_changes(&mut self, mut file: impl BufRead, pending: &mut Vec<PendingChange>) -> io::Result<()> {
        while let Some(line) = next_line(&mut file)? {
            // A kill can only cut the last line off.
            let Some(line) = line.strip_suffix(b"\n").map(<[u8]>::trim_ascii_end) else { break };
            if let Some(added) = entry::<MemberLine>(line) {
                self.saved_at.get_or_insert(added.saved_at);
                pending.push(PendingChange::adding(added));
                continue;
            }
            match entry(line) {
                Some(ChangeLine::Removed { id, instances }) => pending.push(PendingChange::Removed(id, instances)),
                Some(ChangeLine::Saved(at)) => {
                    self.saved_at = Some(at);
                    pending.drain(..).for_each(|change| self.apply(change));
                }
                None => self.lost += 1,
            }
        }
        Ok(())
    }

    fn add(&mut self, line: MemberLine) {
        self.saved_at = self.saved_at.max(Some(line.saved_at));
        self.apply(PendingChange::adding(line));
    }

    fn apply(&mut self, change: PendingChange) {
        self.used += 1;
        match change {
            PendingChange::Added(member, added) => {
                let mut instances = self.members.remove(&member.peer.id).map(|one| one.instances).unwrap_or_default();
                instances.extend(added.into_iter().map(|one| (name_of(&one), one)));
                self.members.insert(member.peer.id, SavedMember { member, instances });
            }
            PendingChange::Removed(id, removed) => {
                let Some(saved) = self.members.get_mut(&id) else { return };
                removed.iter().for_each(|key| drop(saved.instances.remove(key)));
                if saved.instances.is_empty() {
                    self.members.remove(&id);
                }
            }
        }
    }

    /// Replaces the file of a locked directory by one of format 1 with this content.
    pub(super) fn write_whole(&self, dir: &Path) -> Result<(), DataDirError> {
        let instances = self.members.values().flat_map(|SavedMember { member, instances }| {
            instances.values().map(|one| SavedInstance { member: Arc::clone(member), instance: one.clone() })
        });
        let instances: Vec<_> = instances.collect();
        write_whole(dir, ViewFormat::Whole, instances.iter().collect(), self.saved_at.unwrap_or_default())
    }
}

/// The next line that is not empty, with its line end if it has one.
fn next_line(file: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    while line.trim_ascii().is_empty() {
        line.clear();
        if file.read_until(b'\n', &mut line)? == 0 {
            return Ok(None);
        }
    }
    Ok(Some(line))
}
