//! The ephemeral nodes that only their own session finds, because their instances get no calls.
//!
//! Curator's `PersistentNode` creates its node again and again until it exists. No folder lists a hidden node, so its
//! own client does not call the instance either.

use std::collections::BTreeMap;

use super::replies::NodeEvent;
use super::tree_node::{NodeContent, TreeNode};
use super::watches::WatchTable;
use tidings_agent_runtime::services::session::SessionId;

/// Precedes the path of a hidden node in the name of its entry. A listed node may have the same path.
pub(super) const HIDDEN: &str = "hidden:";

/// The hidden nodes by their paths.
#[derive(Default)]
pub(super) struct HiddenNodes(BTreeMap<String, TreeNode>);

impl HiddenNodes {
    pub(super) fn has(&self, path: &str) -> bool {
        self.0.contains_key(path)
    }

    pub(super) fn of_session(&self, path: &str, session: SessionId) -> Option<&TreeNode> {
        self.0.get(path).filter(|node| node.content.session() == Some(session))
    }

    /// Adds or changes a node. `was_listed` says whether all clients have found the path until now.
    pub(super) fn set(
        &mut self,
        path: &str,
        content: NodeContent,
        zxid: i64,
        was_listed: bool,
        watches: &mut WatchTable,
    ) {
        let Some(session) = content.session() else { return };
        if let Some(node) = self.0.get_mut(path)
            && node.content.session() == Some(session)
        {
            if node.replace(content, zxid) {
                watches.fire_in_session(session, path, NodeEvent::DataChanged);
            }
            return;
        }
        self.remove(path, None, watches);
        self.0.insert(path.to_owned(), TreeNode::new(content, zxid));
        if !was_listed {
            watches.fire_in_session(session, path, NodeEvent::Created);
        }
    }

    /// Removes a node. `listed` is what all clients find at the path from now on.
    pub(super) fn remove(&mut self, path: &str, listed: Option<&NodeContent>, watches: &mut WatchTable) {
        let Some(session) = self.0.remove(path).and_then(|node| node.content.session()) else { return };
        // A client that has found its node expects no `Created`, and `PersistentNode` would not watch it again.
        let is_listed_again = listed.and_then(NodeContent::session) == Some(session);
        let event = if is_listed_again { NodeEvent::DataChanged } else { NodeEvent::Deleted };
        watches.fire_in_session(session, path, event);
    }
}
