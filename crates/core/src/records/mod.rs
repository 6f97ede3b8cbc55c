//! What a member publishes about itself: its service instances and its own record, validated when they are built. The
//! types in this file do not depend on the wire format, nor on how records spread.

pub(crate) mod anti_entropy;
pub(crate) mod batch;
mod endpoint;
mod instance;
mod instance_error;
mod instance_set;
mod instance_status;
pub mod interner;
mod key_index;
mod known_versions;
pub mod limits;
mod member_tags;
mod origin;
mod owner_records;
mod owners;
mod record_list;
pub mod rumors;
pub mod shared;
mod source_key;
pub(crate) mod spare_copies;
pub(crate) mod stored;
pub mod table;
mod weights;

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use endpoint::{Endpoint, Host, IntoEndpoint};
pub use instance::Instance;
pub use instance_error::{InstanceError, check_name};
pub use instance_set::InstanceSet;
pub use instance_status::InstanceStatus;
pub use member_tags::{MemberTags, TagError};
pub use origin::{Origin, SourceKind, SourceLink, SourceState, Statement};
pub use stored::PackedInstance;
pub use weights::{WeightScale, rounded_weight};

use crate::membership::{Generation, NodeId};

/// The version of a record. An owner increments one counter at each change of any of its records; the changed record
/// gets the new value.
pub type Version = u64;

/// The key that identifies a record among those of its owner: an instance id, or [`Key::MEMBER`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Key(Arc<str>);

impl Key {
    /// The reserved key of the member's own record. It is empty, and an instance id cannot be.
    pub const MEMBER: &'static str = "";

    /// The key as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether this is the key of a member's own record. An instance has this key until it is given an id.
    pub fn is_member(&self) -> bool {
        self.0.is_empty()
    }

    /// The key of a member's own record.
    pub fn member() -> Self {
        Self(Arc::from(Self::MEMBER))
    }
}

impl From<&str> for Key {
    fn from(id: &str) -> Self {
        Self(Arc::from(id))
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.is_member() { "(member)" } else { &self.0 })
    }
}

/// What a member publishes about itself, under [`Key::MEMBER`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberRecord {
    /// The address at which other members reach the member.
    pub addr: SocketAddr,
    /// The generation of the member when it published the record.
    pub generation: Generation,
    /// The 64 random bits that identify this start of the process.
    pub nonce: u64,
    /// The name of the member, for people.
    pub name: Arc<str>,
    /// The location, such as an availability zone; empty if none is set.
    pub zone: Arc<str>,
    /// Additional addresses on which the member listens.
    pub addresses: Vec<SocketAddr>,
    /// The oldest and the newest wire version that the member supports.
    pub wire: (u8, u8),
    /// The version of the software that the member runs.
    pub software: Arc<str>,
    /// Whether this record is a leave message.
    pub has_left: bool,
    /// The tags of the member.
    pub tags: MemberTags,
    /// Where the member stands in a planned restart.
    pub restart: RestartPhase,
}

/// Where a member stands in a planned restart.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub enum RestartPhase {
    /// The member says nothing about a restart.
    #[default]
    None,
    /// The member is about to leave, and will be back in time.
    Announced {
        /// The longest time that the member will be away.
        seconds: u16,
    },
    /// The member has started again, and its earlier records hold all the instances that outlast a restart.
    Restored,
}

/// The content of a live record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordContent {
    /// What the member publishes about itself.
    Member(Arc<MemberRecord>),
    /// One of the member's instances.
    Instance(Arc<Instance>),
    /// Content that this version of the program cannot read. It is stored and passed on, but not displayed.
    Unknown,
}

/// The owner of a record: one start of a member. A restart replaces the records of the earlier start; a new generation
/// of the same start keeps them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Owner {
    /// The id of the member.
    pub id: NodeId,
    /// The epoch of the start. Later starts of the same member have larger ones.
    pub epoch: u64,
}
