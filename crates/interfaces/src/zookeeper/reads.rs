//! The calls that read nodes, and set or remove watches.

use super::ZooKeeperApi;
use super::layout::is_valid_path;
use super::replies::{ErrorCode, NodeEvent, ReplyBody, ZooKeeperReply};
use super::tree::NodeTree;
use super::watches::WatcherId;
use super::wire::{EarlierWatch, NodePart, ReadRequest, WatchKind};
use crate::lazy_store::LazyStore;
use tidings_agent_runtime::services::session::SessionId;

/// One read of one connection.
pub(super) struct TreeRead<'a> {
    pub(super) api: &'a ZooKeeperApi,
    pub(super) tree: &'a mut LazyStore<NodeTree>,
    pub(super) watcher: WatcherId,
    pub(super) session: SessionId,
}

impl TreeRead<'_> {
    pub(super) fn run(&mut self, request: ReadRequest<'_>) -> Result<ZooKeeperReply, ErrorCode> {
        match request {
            ReadRequest::Node { path, part, watch } => return self.read(valid(path)?, part, watch),
            ReadRequest::AddWatch { path, kind } => {
                self.watch(valid(path)?, kind)?;
                return Ok(ZooKeeperReply { body: ReplyBody::NoError, stat: None });
            }
            ReadRequest::CheckWatches { path, kinds, removes } => {
                if !kinds.iter().any(|kind| self.tree.watches.has(self.watcher, path, *kind)) {
                    return Err(ErrorCode::NoWatcher);
                }
                kinds.iter().filter(|_| removes).for_each(|kind| self.tree.watches.remove(self.watcher, path, *kind));
            }
            ReadRequest::SetWatches(watches) => {
                watches.into_iter().try_for_each(|(path, earlier)| self.watch_again(valid(path)?, earlier))?;
            }
        }
        Ok(ZooKeeperReply::default())
    }

    fn read(&mut self, path: &str, part: NodePart, watch: bool) -> Result<ZooKeeperReply, ErrorCode> {
        // Only `exists` watches a node that is missing.
        if watch && (part == NodePart::Stat || self.tree.node_for(self.session, path).is_some()) {
            self.watch(
                path,
                if matches!(part, NodePart::Children { .. }) { WatchKind::Children } else { WatchKind::Data },
            )?;
        }
        let node = self.tree.node_for(self.session, path).ok_or(ErrorCode::NoNode)?;
        let stat = (part != NodePart::Children { with_stat: false }).then(|| node.stat());
        let body = match part {
            NodePart::Stat => ReplyBody::Empty,
            NodePart::Data => ReplyBody::Data(node.data()),
            NodePart::Acl => ReplyBody::OpenAcl,
            NodePart::Children { .. } => ReplyBody::Children(self.tree.children(path)),
        };
        Ok(ZooKeeperReply { body, stat })
    }

    /// The zxid of the client may be that of another agent, so it does not tell what the client has missed. Each watch
    /// that may have missed something fires.
    fn watch_again(&mut self, path: &str, earlier: EarlierWatch) -> Result<(), ErrorCode> {
        let event = match (earlier, self.tree.node_for(self.session, path).is_some()) {
            (EarlierWatch::Of(kind @ (WatchKind::Persistent | WatchKind::Recursive)), _) => {
                return self.watch(path, kind);
            }
            (EarlierWatch::Creation, false) => return self.watch(path, WatchKind::Data),
            (EarlierWatch::Creation, true) => NodeEvent::Created,
            (EarlierWatch::Of(_), false) => NodeEvent::Deleted,
            (EarlierWatch::Of(WatchKind::Data), true) => NodeEvent::DataChanged,
            (EarlierWatch::Of(WatchKind::Children), true) => NodeEvent::ChildrenChanged,
        };
        self.tree.watches.send(self.watcher, path, event);
        Ok(())
    }

    fn watch(&mut self, path: &str, kind: WatchKind) -> Result<(), ErrorCode> {
        self.tree.watches.add(self.watcher, path, kind).map_err(|limit| self.api.limited(path, &limit.to_string()))
    }
}

pub(super) fn valid(path: &str) -> Result<&str, ErrorCode> {
    if is_valid_path(path) { Ok(path) } else { Err(ErrorCode::BadArguments) }
}
