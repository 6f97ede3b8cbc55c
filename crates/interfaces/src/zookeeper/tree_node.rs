//! One node of the tree: its data and its stat.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::node::NodeHead;
use super::replies::NodeStat;
use super::weighted::{shown_data, shown_version};
use tidings_agent_runtime::catalog::metadata::operator_weight;
use tidings_agent_runtime::formats::prefixes::ValueFormat;
use tidings_core::records::PackedInstance;

/// A zxid is a time, so that it goes on growing after a restart. This many changes fit into a millisecond.
const ZXIDS_PER_MS: i64 = 1_000;

pub(super) const fn zxid_at(unix_ms: i64) -> i64 {
    unix_ms.saturating_mul(ZXIDS_PER_MS)
}

pub(super) struct TreeNode {
    pub(super) content: NodeContent,
    /// The children that are not evicted.
    pub(super) children: BTreeSet<Arc<str>>,
    evicted_children: usize,
    /// The zxids at which this agent saw these changes.
    created: i64,
    modified: i64,
    pub(super) children_changed: i64,
    /// When this agent saw an operator change the weight of an ephemeral node; 0 if never.
    reweighted: i64,
}

impl TreeNode {
    pub(super) const fn new(content: NodeContent, zxid: i64) -> Self {
        Self {
            content,
            children: BTreeSet::new(),
            evicted_children: 0,
            created: zxid,
            modified: zxid,
            children_changed: zxid,
            reweighted: 0,
        }
    }

    /// Replaces the content. Returns whether clients see a difference, which then has this zxid.
    pub(super) fn replace(&mut self, content: NodeContent, zxid: i64) -> bool {
        if self.content.operator_weight() != content.operator_weight() {
            self.reweighted = zxid;
        }
        let is_changed = !self.content.reads_like(&content);
        self.content = content;
        if is_changed {
            self.modified = zxid;
        }
        is_changed
    }

    pub(super) fn evict_child(&mut self, name: &str) {
        self.children.remove(name);
        self.evicted_children += 1;
        if self.children.is_empty() {
            // A set keeps some memory after its last removal.
            self.children = BTreeSet::new();
        }
    }

    pub(super) fn load_child(&mut self, name: &str) {
        self.children.insert(name.into());
        self.evicted_children -= 1;
    }

    pub(super) fn children_len(&self) -> usize {
        self.children.len() + self.evicted_children
    }

    /// The zxid of the creation, if the content has not changed since.
    pub(super) fn only_zxid(&self) -> Option<i64> {
        (self.modified == self.created && self.reweighted == 0).then_some(self.created)
    }

    /// Whether the node shows an instance that no client of ZooKeeper has registered.
    pub(super) const fn is_generated(&self) -> bool {
        matches!(self.content, NodeContent::Generated(..))
    }

    pub(super) fn data(&self) -> Option<Vec<u8>> {
        self.content.data()
    }

    /// Curator's caches take equal versions for equal content, also after a move to another agent. So no version is
    /// counted here.
    pub(super) fn stat(&self) -> NodeStat {
        let data = self.data().unwrap_or_default();
        let positive = |number: i64| (number & i64::from(i32::MAX)) as i32;
        let version = match &self.content {
            NodeContent::Ephemeral(instance) => {
                let instance = &instance.unpack();
                let written = stat_of(NodeHead::of(instance).unwrap_or_default(), &data);
                let mzxid = written.mzxid.max(self.reweighted);
                return NodeStat { version: shown_version(instance), mzxid, ..written };
            }
            NodeContent::Folder => 0,
            NodeContent::Mapping(applications) => applications.matches(',').count() as i32,
            NodeContent::Generated(..) => positive(xxhash_rust::xxh3::xxh3_64(&data).cast_signed()),
        };
        NodeStat {
            czxid: self.created,
            mzxid: self.modified,
            ctime: self.created / ZXIDS_PER_MS,
            mtime: self.modified / ZXIDS_PER_MS,
            version,
            cversion: if self.children_changed == self.created { 0 } else { positive(self.children_changed) },
            ephemeral_owner: 0,
            data_length: data.len() as i32,
            num_children: self.children_len() as i32,
            pzxid: self.children_changed,
        }
    }
}

/// The stat of an ephemeral node.
pub(super) fn stat_of(head: NodeHead, data: &[u8]) -> NodeStat {
    NodeStat {
        czxid: zxid_at(head.created_ms),
        mzxid: zxid_at(head.modified_ms),
        ctime: head.created_ms,
        mtime: head.modified_ms,
        version: head.version,
        ephemeral_owner: head.session,
        data_length: data.len() as i32,
        pzxid: zxid_at(head.created_ms),
        ..NodeStat::default()
    }
}

pub(super) enum NodeContent {
    Folder,
    Ephemeral(PackedInstance),
    Generated(PackedInstance, ValueFormat),
    /// The applications, with commas.
    Mapping(String),
}

impl NodeContent {
    fn data(&self) -> Option<Vec<u8>> {
        match self {
            Self::Folder => Some(Vec::new()),
            Self::Ephemeral(instance) => shown_data(&instance.unpack()),
            Self::Generated(instance, format) => Some(format.value_of(&instance.unpack()).into()),
            Self::Mapping(applications) => Some(applications.clone().into()),
        }
    }

    /// Whether both are the ephemeral node of one record. Nothing is decoded.
    pub(super) fn is_same_ephemeral(&self, other: &Self) -> bool {
        matches!((self, other), (Self::Ephemeral(a), Self::Ephemeral(b)) if a.is_same(b))
    }

    /// The session that has created an ephemeral node, and when. With another origin, a path is another node.
    pub(super) fn origin(&self) -> Option<(i64, i64)> {
        let Self::Ephemeral(instance) = self else { return None };
        NodeHead::of(&instance.unpack()).map(|head| (head.session, head.created_ms))
    }

    /// The session of an ephemeral node.
    pub(super) fn session(&self) -> Option<i64> {
        self.origin().map(|(session, _)| session)
    }

    fn operator_weight(&self) -> Option<u32> {
        let Self::Ephemeral(instance) = self else { return None };
        operator_weight(&instance.unpack())
    }

    fn reads_like(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Ephemeral(a), Self::Ephemeral(b)) => {
                let (a, b) = (&a.unpack(), &b.unpack());
                NodeHead::of(a) == NodeHead::of(b) && operator_weight(a) == operator_weight(b)
            }
            (Self::Generated(a, _), Self::Generated(b, _)) if a.is_same(b) => true,
            _ => self.data() == other.data(),
        }
    }
}
