//! The names by which clients mean an instance or a session at any agent.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// Ends each part of an id. No name contains a control character.
const PART_END: char = '\t';

/// A protocol whose ids hold for the whole cluster. Each has its own set of ids.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IdSpace {
    /// The keys of etcd.
    Etcd,
    /// The instances of Eureka.
    Eureka,
    /// The ephemeral nodes of ZooKeeper.
    ZooKeeper,
    /// The instances of Nacos.
    Nacos,
    /// The services of external nodes in Consul's catalog.
    Catalog,
}

impl IdSpace {
    const fn letter(self) -> char {
        match self {
            Self::Etcd => 'e',
            Self::Eureka => 'u',
            Self::ZooKeeper => 'z',
            Self::Nacos => 'n',
            Self::Catalog => 'c',
        }
    }
}

/// What a statement is about: the id of a shared instance, the beginning of such ids, or a session.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SharedId(Arc<str>);

impl SharedId {
    /// The id of the instance with this name.
    pub fn new(space: IdSpace, name: &str, namespace: Option<&str>, group: Option<&str>) -> Self {
        let (namespace, group) = (namespace.unwrap_or_default(), group.unwrap_or_default());
        Self::prefix(space, &format!("{name}{PART_END}{namespace}{PART_END}{group}"))
    }

    /// The prefix of the ids whose names begin with `start`.
    pub fn prefix(space: IdSpace, start: &str) -> Self {
        Self(format!("{}:{start}", space.letter()).into())
    }

    /// The prefix of the ids with this name, in any namespace and group.
    pub fn prefix_of_name(space: IdSpace, name: &str) -> Self {
        Self::prefix(space, &format!("{name}{PART_END}"))
    }

    /// The prefix of the services on an external node, or of one of them. As in Consul, the case of the node's name
    /// does not matter.
    pub fn prefix_of_node(node: &str, service_id: Option<&str>) -> Self {
        let name = service_id.map_or_else(|| node.to_ascii_lowercase(), |id| name_on_node(node, id));
        Self::prefix_of_name(IdSpace::Catalog, &name)
    }

    /// The id as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// A short name for it in a journal.
    pub fn hashed(&self) -> String {
        format!("{:x}", xxhash_rust::xxh3::xxh3_128(self.0.as_bytes()))
    }

    /// Whether it begins with this prefix.
    pub fn starts_with(&self, prefix: &Self) -> bool {
        self.0.starts_with(&*prefix.0)
    }

    /// The first `bytes` bytes; `None` if the id is shorter.
    pub(crate) fn cut(&self, bytes: usize) -> Option<Self> {
        self.0.get(..bytes).map(|start| Self(start.into()))
    }
}

pub(super) fn name_on_node(node: &str, service_id: &str) -> String {
    format!("{}{PART_END}{service_id}", node.to_ascii_lowercase())
}

/// The lease of a client, with which its instances end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SessionKey {
    /// The protocol.
    pub space: IdSpace,
    /// The id that the protocol has chosen.
    pub id: i64,
}

impl SessionKey {
    /// The subject of statements about this session.
    pub fn subject(self) -> SharedId {
        SharedId(format!("{}#{:x}", self.space.letter(), self.id).into())
    }
}
