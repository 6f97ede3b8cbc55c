//! The nodes that follow from the view. Each change fires its watches under the same lock, so a client gets an event
//! before any reply that shows the change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::hidden::{HIDDEN, HiddenNodes};
use super::layout::{PathPlace, TreeLayout, split_path};
use super::node::{path_of, stated_status};
use super::replies::NodeEvent;
use super::tree_node::{NodeContent, TreeNode, zxid_at};
use super::watches::WatchTable;
use super::weighted::{shows_weight, weighted_path};
use crate::lazy_store::{DerivedEntry, EntryStore, LazyStore};
use crate::state::HttpState;
use tidings::internal::unix_ms;
use tidings_agent_runtime::catalog::caller::CallerMachine;
use tidings_agent_runtime::catalog::changes::{Changes, Topic};
use tidings_agent_runtime::catalog::listing::{ListedInstance, has_lost_its_lease};
use tidings_agent_runtime::catalog::packed::UnpackedCopy;
use tidings_agent_runtime::services::dubbo_mapping::DubboMapping;
use tidings_agent_runtime::services::session::SessionId;
use tidings_core::view::ViewReader;

/// Maximum number of empty folders that their parents list.
const EMPTY_FOLDERS_MAX: usize = 16_384;

/// The tree of this agent. It follows the view.
pub(super) struct SharedTree {
    reader: ViewReader,
    changes: Arc<Changes>,
    mapping: Arc<DubboMapping>,
    tree: Mutex<LazyStore<NodeTree>>,
}

impl SharedTree {
    pub(super) fn start(http: &HttpState, layout: Arc<TreeLayout>, caller: CallerMachine) -> Arc<Self> {
        let tree = NodeTree::new(layout, WatchTable::new(Arc::clone(&http.counters)));
        let shared = Arc::new(Self {
            reader: http.reader.clone(),
            changes: Arc::clone(&http.changes),
            mapping: http.dubbo_mapping(),
            tree: Mutex::new(LazyStore::new(tree).for_clients_on(caller)),
        });
        let following = Arc::clone(&shared);
        let wakes = http.changes.subscribe([Topic::Any].into());
        tokio::spawn(http.registry.seam().panics().clone().fatal("informs ZooKeeper clients of changes", async move {
            while wakes.changed().await.is_ok() {
                drop(following.current());
            }
        }));
        shared
    }

    /// The tree, with all changes of the view so far. So a client reads what it has just written.
    pub(super) fn current(&self) -> MutexGuard<'_, LazyStore<NodeTree>> {
        let mut tree = self.as_it_is();
        tree.follow(&self.changes, &self.reader);
        for interface in self.mapping.grown_since(&mut tree.mapping_cursor) {
            let applications = self.mapping.applications(&interface).unwrap_or_default();
            for path in Arc::clone(&tree.layout).mapping_paths(&interface) {
                tree.set(&path, NodeContent::Mapping(applications.clone()));
            }
        }
        tree
    }

    pub(super) fn as_it_is(&self) -> MutexGuard<'_, LazyStore<NodeTree>> {
        self.tree.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) struct NodeTree {
    pub(super) watches: WatchTable,
    layout: Arc<TreeLayout>,
    /// The nodes that their parents list, and `/`, but for the evicted ones.
    nodes: BTreeMap<Arc<str>, TreeNode>,
    hidden: HiddenNodes,
    empty_folders: BTreeSet<Arc<str>>,
    zxid: i64,
    mapping_cursor: usize,
}

/// The new contents by the names of their entries; `None` deletes one.
type NodeChanges = BTreeMap<String, Option<NodeContent>>;

/// A folder that no parent lists.
static UNLISTED_FOLDER: TreeNode = TreeNode::new(NodeContent::Folder, 0);

impl LazyStore<NodeTree> {
    /// The node at a valid path.
    pub(super) fn node(&mut self, path: &str) -> Option<&TreeNode> {
        self.load_beside(path.as_bytes());
        self.nodes.get(path).or_else(|| (self.layout.place(path) == PathPlace::Folder).then_some(&UNLISTED_FOLDER))
    }

    /// The node that a session finds at a valid path. It finds its own nodes even if they get no calls.
    pub(super) fn node_for(&mut self, session: SessionId, path: &str) -> Option<&TreeNode> {
        if self.hidden.of_session(path, session).is_some() {
            return self.hidden.of_session(path, session);
        }
        self.node(path)
    }

    /// The names of the children of a node.
    pub(super) fn children(&mut self, path: &str) -> Vec<Arc<str>> {
        self.load_beside(format!("{path}/").as_bytes());
        self.nodes.get(path).map(|node| node.children.iter().cloned().collect()).unwrap_or_default()
    }

    pub(super) fn is_listed(&self, path: &str) -> bool {
        self.exists(path)
    }
}

impl NodeTree {
    fn new(layout: Arc<TreeLayout>, watches: WatchTable) -> Self {
        let mut tree = Self {
            watches,
            layout: Arc::clone(&layout),
            nodes: BTreeMap::from([("/".into(), TreeNode::new(NodeContent::Folder, 0))]),
            hidden: HiddenNodes::default(),
            empty_folders: BTreeSet::new(),
            zxid: 0,
            mapping_cursor: 0,
        };
        layout.fixed_folders().for_each(|path| tree.list_folder(path));
        tree
    }

    /// The zxid of the last change.
    pub(super) const fn zxid(&self) -> i64 {
        self.zxid
    }

    /// Lets the parents of a folder list it at this agent.
    pub(super) fn list_folder(&mut self, path: &str) {
        if !self.has(path) {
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

    fn set(&mut self, path: &str, content: NodeContent) {
        if self.nodes.get(path).is_some_and(|node| node.content.is_same_ephemeral(&content)) {
            return;
        }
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
        let is_listed = self.has(path);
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
        if self.nodes[folder].children_len() == 0 && self.layout.place(folder) == PathPlace::Folder {
            self.empty_folders.insert(folder.into());
        }
    }

    /// The folder of an instance's node, and the name of the node.
    fn parent_of<'p>(&mut self, path: &'p str) -> (&mut TreeNode, &'p str) {
        let (parent, name) = split_path(path).expect("an instance is below a root");
        (self.nodes.get_mut(parent).expect("a folder is listed while it has children"), name)
    }

    fn next_zxid(&self) -> i64 {
        zxid_at(unix_ms().cast_signed()).max(self.zxid + 1)
    }

    /// Applies the changes of hidden nodes, and returns the others.
    fn apply_hidden(&mut self, changes: NodeChanges) -> NodeChanges {
        let (hidden, listed): (NodeChanges, NodeChanges) =
            changes.into_iter().partition(|(name, _)| name.starts_with(HIDDEN));
        for (name, content) in hidden {
            let path = &name[HIDDEN.len()..];
            if let Some(content) = content {
                self.zxid = self.next_zxid();
                self.hidden.set(path, content, self.zxid, self.nodes.contains_key(path), &mut self.watches);
            } else {
                self.hidden.remove(path, listed.get(path).and_then(Option::as_ref), &mut self.watches);
            }
        }
        listed
    }

    /// The nodes of an instance that all clients find.
    fn listed_entries(&self, copy: &UnpackedCopy<'_>) -> Vec<DerivedEntry<NodeContent>> {
        if !has_its_node(&copy.listed()) || (copy.is_outweighed && !shows_weight(&copy.listed().instance)) {
            return Vec::new();
        }
        let (instance, packed) = (&copy.listed().one.instance, || copy.packed.instance.clone());
        let written = path_of(instance);
        let entry = |name, content| DerivedEntry { name, content, is_written: written.is_some(), is_hidden: false };
        let Some(path) = written else {
            let paths = self.layout.paths_of(instance);
            return paths.map(|(path, format)| entry(path, NodeContent::Generated(packed(), format))).collect();
        };
        let mut paths = weighted_path(path, instance).into_iter().chain([path.to_owned()]);
        let path = paths.find(|path| self.layout.is_path_of(path, &instance.service));
        path.map(|path| entry(path, NodeContent::Ephemeral(packed()))).into_iter().collect()
    }
}

impl EntryStore for NodeTree {
    type Content = NodeContent;

    fn entries_of(&self, copy: &UnpackedCopy<'_>) -> Vec<DerivedEntry<NodeContent>> {
        let mut entries = self.listed_entries(copy);
        let listed = copy.listed();
        let Some(path) = path_of(&listed.instance) else { return entries };
        let has_its_client = listed.is_confirmed() && !has_lost_its_lease(&listed.instance);
        let is_listed = entries.iter().any(|entry| entry.name == path);
        if has_its_client && !is_listed && self.layout.is_path_of(path, &listed.instance.service) {
            let content = NodeContent::Ephemeral(copy.packed.instance.clone());
            entries.push(DerivedEntry { name: format!("{HIDDEN}{path}"), content, is_written: true, is_hidden: false });
        }
        entries
    }

    fn has(&self, name: &str) -> bool {
        match name.strip_prefix(HIDDEN) {
            Some(path) => self.hidden.has(path),
            None => self.nodes.contains_key(name),
        }
    }

    fn apply(&mut self, changes: NodeChanges) {
        let changes = self.apply_hidden(changes);
        // New nodes come first, so that no watcher sees the service empty in between.
        let mut gone = Vec::new();
        for (path, content) in changes {
            match content {
                Some(content) => self.set(&path, content),
                None => gone.push(path),
            }
        }
        gone.iter().for_each(|path| self.remove(path));
        self.limit_empty_folders();
    }

    fn evict(&mut self, path: &str) -> Option<i64> {
        let created = self.nodes.get(path)?.only_zxid()?;
        self.nodes.remove(path);
        let (folder, name) = self.parent_of(path);
        folder.evict_child(name);
        Some(created)
    }

    fn load(&mut self, path: &str, content: NodeContent, created: i64) {
        self.nodes.insert(path.into(), TreeNode::new(content, created));
        let (folder, name) = self.parent_of(path);
        folder.load_child(name);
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
    use tidings::select::discovery::{Discovery as _, InMemory};
    use tidings_agent_runtime::formats::prefixes::PrefixTable;
    use tidings_core::records::Instance;

    fn tree() -> LazyStore<NodeTree> {
        let layout = Arc::new(TreeLayout::new(&PrefixTable::default()));
        LazyStore::new(NodeTree::new(layout, WatchTable::new(Arc::default())))
    }

    #[test]
    fn only_the_nodes_of_a_service_that_is_read_are_in_memory() {
        let all = ["db", "web"].into_iter().flat_map(|name| [1, 2].map(|port| Instance::on_port(name, port).unwrap()));
        let mut tree = tree();
        tree.update(InMemory::of(all).unwrap().reader().services());
        assert_eq!([tree.children("/services").len(), tree.children("/services/web").len()], [2, 2]);
        assert_eq!(tree.node("/services/db").unwrap().stat().num_children, 2);
        assert_eq!(tree.nodes.values().filter(|node| node.is_generated()).count(), 2);
        assert!(tree.empty_folders.is_empty());
    }

    #[test]
    fn empty_folders_are_listed_up_to_their_limit() {
        let mut tree = tree();
        (0..=EMPTY_FOLDERS_MAX).for_each(|number| tree.list_folder(&format!("/services/{number}")));
        tree.limit_empty_folders();
        assert_eq!(tree.nodes["/services"].children.len(), EMPTY_FOLDERS_MAX);
        assert!(!tree.is_listed("/services/0") && tree.node("/services/0").is_some());
    }
}
