//! The part of ZooKeeper's protocol with which programs register and find services. `docs/interfaces/zookeeper.md` has
//! the calls.
//!
//! Each ephemeral node is an instance, which carries its path and its data. So every agent derives the same tree
//! from its view, and can resume a session. The module is public only for tests and fuzzing.

mod connection;
mod deletions;
mod frames;
mod handshake;
mod hidden;
mod layout;
pub mod node;
mod reads;
mod replies;
mod session_id;
mod tree;
mod tree_node;
mod watches;
mod weighted;
pub mod wire;
mod writes;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use self::deletions::NodeDeletions;
use self::layout::TreeLayout;
use self::replies::ErrorCode;
use self::tree::SharedTree;
use super::state::HttpState;
use super::warning_log::{WarningLog, shortened};
use crate::by_machine::ByMachine;
use tidings_agent_runtime::catalog::caller::CallerMachine;
use tidings_agent_runtime::http::listener::PortProtocol;
use tidings_agent_runtime::services::dubbo_mapping::DubboMapping;
use tidings_agent_runtime::services::session::Sessions;
use tidings_core::ledger::IdSpace;

/// Starts the tasks of the API. Must be called within a tokio runtime.
pub(super) fn protocol(http: &Arc<HttpState>) -> PortProtocol {
    let layout = Arc::new(TreeLayout::new(&http.apis.prefixes));
    let (services, deregister_after) = (http.services.clone(), http.apis.deregister_after);
    let api = Arc::new(ZooKeeperApi {
        http: Arc::clone(http),
        trees: ByMachine::default(),
        layout,
        sessions: Sessions::start(services, IdSpace::ZooKeeper, node::stated_status, deregister_after),
        deletions: NodeDeletions::new(http),
        mapping: http.dubbo_mapping(),
        warnings: WarningLog::default(),
        path_locks: Default::default(),
    });
    api.tree_for(http.usual_caller());
    PortProtocol::Stream(Arc::new(move |accepted| Box::pin(connection::serve(Arc::clone(&api), accepted))))
}

/// What all connections share.
struct ZooKeeperApi {
    http: Arc<HttpState>,
    layout: Arc<TreeLayout>,
    trees: ByMachine<Arc<SharedTree>>,
    sessions: Arc<Sessions>,
    deletions: Arc<NodeDeletions>,
    mapping: Arc<DubboMapping>,
    warnings: WarningLog,
    /// A write holds the lock for the hash of its path, so that of two equal creations at this agent only one succeeds.
    path_locks: [tokio::sync::Mutex<()>; 32],
}

impl ZooKeeperApi {
    fn tree_for(&self, caller: CallerMachine) -> &Arc<SharedTree> {
        self.trees.of(caller, |machine| SharedTree::start(&self.http, Arc::clone(&self.layout), machine))
    }

    /// The error for what tidings does not do.
    fn refuse(&self, path: &str, why: &str) -> ErrorCode {
        self.http.counters.zookeeper_refused.fetch_add(1, Ordering::Relaxed);
        self.warn(path, why);
        ErrorCode::Unimplemented
    }

    /// The error for what exceeds a limit.
    fn limited(&self, path: &str, why: &str) -> ErrorCode {
        self.http.counters.zookeeper_limited.fetch_add(1, Ordering::Relaxed);
        self.warn(path, why);
        ErrorCode::System
    }

    /// The protocol has no text for errors, so only the log can say why.
    fn warn(&self, path: &str, why: &str) {
        let at = if path.is_empty() { String::new() } else { format!(" at {:?}", shortened(path)) };
        self.warnings.warn(why, &format!("a client of ZooKeeper{at}: {why}"));
    }
}
