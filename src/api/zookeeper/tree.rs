//! The nodes that follow from the view. Each change fires its watches under the same lock, so a client gets an event
//! before any reply that shows the change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::layout::{PathPlace, TreeLayout, split_path};
use super::node::{path_of, stated_status};
use super::replies::NodeEvent;
use super::tree_node::{NodeContent, TreeNode, zxid_at};
use super::watches::WatchTable;
use super::weighted::weighted_path;
use crate::api::state::HttpState;
use crate::catalog::changes::{ChangeCursor, Changes, Topic};
use crate::catalog::listing::{ListedInstance, has_lost_its_lease, listed};
use crate::services::dubbo_mapping::DubboMapping;
use tidings::driver::unix_ms;
use tidings_core::view::{Service, ViewReader};

/// Maximum number of empty folders that their parents list.
const EMPTY_FOLDERS_MAX: usize = 16_384;

/// The tree of this agent. It follows the view.
pub(super) struct SharedTree {
    reader: ViewReader,
    changes: Arc<Changes>,
    mapping: Arc<DubboMapping>,
    tree: Mutex<NodeTree>,
}

impl SharedTree {
    pub(super) fn start(http: &HttpState, layout: Arc<TreeLayout>) -> Arc<Self> {
        let shared = Arc::new(Self {
            reader: http.reader.clone(),
            changes: Arc::clone(&http.changes),
            mapping: http.dubbo_mapping(),
            tree: Mutex::new(NodeTree::new(layout, WatchTable::new(Arc::clone(&http.counters)))),
        });
        let following = Arc::clone(&shared);
        let wakes = http.changes.subscribe([Topic::Any].into());
        tokio::spawn(http.registry.panics().clone().fatal("informs ZooKeeper clients of changes", async move {
            while wakes.changed().await.is_ok() {
                drop(following.current());
            }
        }));
        shared
    }

    /// The tree, with all changes of the view so far. So a client reads what it has just written.
    pub(super) fn current(&self) -> MutexGuard<'_, NodeTree> {
        let mut tree = self.as_it_is();
        for service in self.changes.since(&mut tree.cursor).snapshots(&self.reader, tree.paths_by_service.keys()) {
            tree.update_service(&service);
        }
        for interface in self.mapping.grown_since(&mut tree.mapping_cursor) {
            let applications = self.mapping.applications(&interface).unwrap_or_default();
            for path in Arc::clone(&tree.layout).mapping_paths(&interface) {
                tree.set(&path, NodeContent::Mapping(applications.clone()));
            }
        }
        tree
    }

    pub(super) fn as_it_is(&self) -> MutexGuard<'_, NodeTree> {
        self.tree.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) struct NodeTree {
    pub(super) watches: WatchTable,
    layout: Arc<TreeLayout>,
    /// The nodes that their parents list, and `/`.
    nodes: BTreeMap<Arc<str>, TreeNode>,
    paths_by_service: BTreeMap<Arc<str>, Vec<String>>,
    empty_folders: BTreeSet<Arc<str>>,
    zxid: i64,
    cursor: ChangeCursor,
    mapping_cursor: usize,
}

/// A folder that no parent lists.
static UNLISTED_FOLDER: TreeNode = TreeNode::new(NodeContent::Folder, 0);

impl NodeTree {
    fn new(layout: Arc<TreeLayout>, watches: WatchTable) -> Self {
        let mut tree = Self {
            watches,
            layout: Arc::clone(&layout),
            nodes: BTreeMap::from([("/".into(), TreeNode::new(NodeContent::Folder, 0))]),
            paths_by_service: BTreeMap::new(),
            empty_folders: BTreeSet::new(),
            zxid: 0,
            cursor: ChangeCursor::default(),
            mapping_cursor: 0,
        };
        layout.fixed_folders().for_each(|path| tree.list_folder(path));
        tree
    }

    /// The zxid of the last change.
    pub(super) const fn zxid(&self) -> i64 {
        self.zxid
    }

    /// The node at a valid path.
    pub(super) fn node(&self, path: &str) -> Option<&TreeNode> {
        self.nodes.get(path).or_else(|| (self.layout.place(path) == PathPlace::Folder).then_some(&UNLISTED_FOLDER))
    }

    pub(super) fn is_listed(&self, path: &str) -> bool {
        self.nodes.contains_key(path)
    }

    /// Lets the parents of a folder list it at this agent.
    pub(super) fn list_folder(&mut self, path: &str) {
        if !self.is_listed(path) {
            self.insert(path, NodeContent::Folder);
            self.watches.fire_recursive(path, NodeEvent::Created);
            self.note_children(path);
            self.note_if_empty(path);
        }
    }

    /// Removes a node without children.
    pub(super) fn remove(&mut self, path: &str) {
        if self.nodes.remove(path).is_some() {
            self.watches.fire(path, NodeEvent::Deleted);
            self.note_children(path);
        }
    }

    /// Stops listing empty folders beyond their limit.
    pub(super) fn limit_empty_folders(&mut self) {
        while self.empty_folders.len() > EMPTY_FOLDERS_MAX
            && let Some(path) = self.empty_folders.pop_first()
        {
            self.nodes.remove(&path);
            self.watches.fire_recursive(&path, NodeEvent::Deleted);
            self.note_children(&path);
        }
    }

    fn update_service(&mut self, service: &Arc<Service>) {
        let mut wanted = BTreeMap::new();
        for instance in listed(service).filter(has_its_node).map(|listed| &listed.one.instance) {
            let Some(path) = path_of(instance) else {
                for (path, format) in self.layout.paths_of(instance) {
                    wanted.entry(path).or_insert_with(|| NodeContent::Generated(Arc::clone(instance), format));
                }
                continue;
            };
            let mut paths = weighted_path(path, instance).into_iter().chain([path.to_owned()]);
            // What a client has created hides a generated node.
            if let Some(path) = paths.find(|path| self.layout.is_path_of(path, service.name())) {
                wanted.insert(path, NodeContent::Ephemeral(Arc::clone(instance)));
            }
        }
        let before = self.paths_by_service.remove(service.name()).unwrap_or_default();
        if !wanted.is_empty() {
            self.paths_by_service.insert(Arc::clone(service.name()), wanted.keys().cloned().collect());
        }
        let gone: Vec<_> = before.into_iter().filter(|path| !wanted.contains_key(path)).collect();
        // New nodes come first, so that no watcher sees the service empty in between.
        wanted.into_iter().for_each(|(path, content)| self.set(&path, content));
        gone.iter().for_each(|path| self.remove(path));
        self.limit_empty_folders();
    }

    fn set(&mut self, path: &str, content: NodeContent) {
        if self.nodes.get(path).is_some_and(|node| node.content.origin() != content.origin()) {
            self.remove(path);
        }
        let zxid = self.next_zxid();
        let Some(node) = self.nodes.get_mut(path) else {
            self.insert(path, content);
            self.watches.fire(path, NodeEvent::Created);
            return self.note_children(path);
        };
        if node.replace(content, zxid) {
            self.zxid = zxid;
            self.watches.fire(path, NodeEvent::DataChanged);
        }
    }

    fn insert(&mut self, path: &str, content: NodeContent) {
        split_path(path).inspect(|(parent, _)| self.list_folder(parent));
        self.zxid = self.next_zxid();
        self.nodes.insert(path.into(), TreeNode::new(content, self.zxid));
    }

    /// Updates the parent of a node that was inserted or removed.
    fn note_children(&mut self, path: &str) {
        let Some((parent, name)) = split_path(path) else { return };
        let is_listed = self.is_listed(path);
        self.empty_folders.remove(path);
        self.zxid = self.next_zxid();
        let Some(folder) = self.nodes.get_mut(parent) else { return };
        folder.children_changed = self.zxid;
        if is_listed {
            folder.children.insert(name.into());
        } else {
            folder.children.remove(name);
        }
        self.watches.fire(parent, NodeEvent::ChildrenChanged);
        self.note_if_empty(parent);
    }

    fn note_if_empty(&mut self, folder: &str) {
        self.empty_folders.remove(folder);
        if self.nodes[folder].children.is_empty() && self.layout.place(folder) == PathPlace::Folder {
            self.empty_folders.insert(folder.into());
        }
    }

    fn next_zxid(&self) -> i64 {
        zxid_at(unix_ms().cast_signed()).max(self.zxid + 1)
    }
}

/// Whether clients of ZooKeeper find the node of an instance. Data that says that the instance is out stays, because
/// its readers judge that themselves, and its writer reads it to change it.
fn has_its_node(listed: &ListedInstance<'_>) -> bool {
    let instance = &listed.instance;
    let states_its_status = || !has_lost_its_lease(instance) && stated_status(instance) == instance.status;
    listed.gets_calls || (listed.is_accounted_for() && path_of(instance).is_some() && states_its_status())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::formats::prefixes::PrefixTable;

    #[test]
    fn empty_folders_are_listed_up_to_their_limit() {
        let mut tree =
            NodeTree::new(Arc::new(TreeLayout::new(&PrefixTable::default())), WatchTable::new(Arc::default()));
        (0..=EMPTY_FOLDERS_MAX).for_each(|number| tree.list_folder(&format!("/services/{number}")));
        tree.limit_empty_folders();
        assert_eq!(tree.nodes["/services"].children.len(), EMPTY_FOLDERS_MAX);
        assert!(!tree.is_listed("/services/0") && tree.node("/services/0").is_some());
    }
}
