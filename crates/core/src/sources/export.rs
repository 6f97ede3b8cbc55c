//! What a gateway sends to a peer in another region: a snapshot, and then changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Import, ImportId, SourceEvent};
use crate::membership::MemberState;
use crate::records::shared::metadata::zone_of_instance;
use crate::records::{Instance, InstanceStatus};
use crate::view::{ServiceInstance, Status, ViewReader};

/// A gateway sends a message at least this often.
pub const HEARTBEAT_EVERY: Duration = Duration::from_millis(500);

/// A peer that has got nothing for this long tries the next gateway. It allows for several lost segments on a round
/// trip of 300 ms, and leaves time for a new connection before [`STALE_AFTER`](super::STALE_AFTER).
pub const SILENCE_MAX: Duration = Duration::from_secs(2);

/// For this long after its start, a gateway without other members replaces no imports. Members look for a lost one
/// every few seconds.
const NEW_FOR: Duration = Duration::from_secs(15);

/// The most instances in one message.
const MESSAGE_INSTANCES_MAX: usize = 256;

/// The tag of the address that other regions call, if an instance has one.
const WAN: &str = "wan";

/// One message of an export. One without any field is a heartbeat.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct ExportMessage {
    /// Instances that are new or have changed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub put: Vec<Import>,
    /// Instances that have ended.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<ImportId>,
    /// Set in the last message of the snapshot, with which each connection begins.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ends_snapshot: bool,
}

impl ExportMessage {
    /// What this message tells an importer. `snapshot` collects the instances of a connection until its snapshot is
    /// whole; it begins as an empty list. `None` until then.
    pub fn into_event(self, snapshot: &mut Option<Vec<Import>>) -> Option<SourceEvent> {
        let Self { put, removed, ends_snapshot } = self;
        let Some(so_far) = snapshot else { return Some(SourceEvent::Changes { put, removed }) };
        so_far.extend(put);
        snapshot.take_if(|_| ends_snapshot).map(SourceEvent::Snapshot)
    }
}

/// What a peer has been sent on one connection.
#[derive(Default, Debug)]
pub struct Export {
    sent: BTreeMap<Arc<str>, BTreeMap<ImportId, Import>>,
}

impl Export {
    /// The first messages of a connection. `services` are all exported services, each with its instances.
    pub fn snapshot(&mut self, services: impl IntoIterator<Item = (Arc<str>, Vec<Import>)>) -> Vec<ExportMessage> {
        let mut messages = self.changes(services);
        if messages.is_empty() {
            messages.push(ExportMessage::default());
        }
        messages.last_mut().expect("there is one").ends_snapshot = true;
        messages
    }

    /// The messages that bring these services up to date; none if they are. A service that has gone has no instances.
    pub fn changes(&mut self, services: impl IntoIterator<Item = (Arc<str>, Vec<Import>)>) -> Vec<ExportMessage> {
        let (mut put, mut removed) = (Vec::new(), Vec::new());
        for (name, instances) in services {
            // Of two members with one name, the earlier in the list counts: a view has the healthy instances first.
            let now: BTreeMap<_, _> = instances.into_iter().rev().map(|import| (import.id(), import)).collect();
            let mut before = self.sent.remove(&name).unwrap_or_default();
            let changed = now.iter().filter(|(id, import)| before.remove(id).as_ref() != Some(import));
            put.extend(changed.map(|(_, import)| import.clone()));
            removed.extend(before.into_keys());
            if !now.is_empty() {
                self.sent.insert(name, now);
            }
        }
        let (mut put, mut removed) = (put.into_iter(), removed.into_iter());
        let next = || {
            let put: Vec<_> = put.by_ref().take(MESSAGE_INSTANCES_MAX).collect();
            let removed: Vec<_> = removed.by_ref().take(MESSAGE_INSTANCES_MAX - put.len()).collect();
            (put.len() + removed.len() > 0).then_some(ExportMessage { put, removed, ends_snapshot: false })
        };
        std::iter::from_fn(next).collect()
    }

    /// The services of which the peer has instances.
    pub fn services(&self) -> impl Iterator<Item = &Arc<str>> {
        self.sent.keys()
    }
}

/// Why a member cannot speak for its cluster; `None` if it can. Others would take its view for the truth.
pub fn why_unfit_to_export(reader: &ViewReader) -> Option<&'static str> {
    if reader.status() != Status::Ready || reader.is_alone() {
        Some("the agent has not joined its cluster")
    } else if reader.is_isolated() {
        Some("the agent is cut off from its cluster")
    } else if reader.partition().is_some() && misses_most_members(reader) {
        Some("the agent is on the smaller side of a partition")
    } else {
        None
    }
}

/// The numbers in a reported partition would not do: they are renewed only when they have doubled.
fn misses_most_members(reader: &ViewReader) -> bool {
    let members = reader.members();
    let count = |states: &[MemberState]| members.iter().filter(|member| states.contains(&member.state)).count();
    count(&[MemberState::Suspect, MemberState::Unreachable]) > count(&[MemberState::Reachable])
}

/// Whether a gateway may be the first member of its cluster after a restart, which the others have yet to find. A peer
/// that [`has_imports`] of the region takes no snapshot from it.
pub fn is_new_and_alone(reader: &ViewReader, uptime: Duration) -> bool {
    uptime < NEW_FOR && reader.members().len() == 1
}

/// Whether a member shows any instance of this source.
pub fn has_imports(reader: &ViewReader, source: &str) -> bool {
    reader.sources().iter().any(|one| *one.name == *source && one.instances > 0)
}

/// An instance as others may know it, with the health that its own region sees. `None` for an import, which is never
/// passed on, and for an instance whose member is down.
pub fn exported(one: &ServiceInstance) -> Option<Import> {
    if one.instance.origin.is_some() || !one.is_present {
        return None;
    }
    let mut instance = Instance::clone(&one.instance);
    // A suspicion is only this member's own, and says nothing about the way from another region.
    if instance.status.is_serving() && !matches!(one.member.state, MemberState::Reachable | MemberState::Suspect) {
        instance.status = InstanceStatus::Critical;
    }
    if instance.zone.is_none() && !zone_of_instance(&one.instance, &one.member).is_empty() {
        instance.zone = Some(Arc::clone(&one.member.zone));
    }
    Some(Import { node: Arc::clone(&one.member.name), instance })
}

impl Import {
    /// The import as another region calls it: at its address with the tag `wan`, if it has one.
    #[must_use]
    pub fn seen_from_abroad(mut self) -> Self {
        if let Some(wan) = self.instance.addresses.get(WAN) {
            self.instance.address = wan.clone();
        }
        self
    }
}
