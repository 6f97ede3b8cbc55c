//! The calls that create, change and delete nodes.

use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::sync::Arc;

use axum::http::StatusCode;

use super::ZooKeeperApi;
use super::layout::{InstancePlace, PATH_BYTES_MAX, PathPlace, split_path};
use super::node::{EphemeralNode, NodeHead, path_of};
use super::reads::valid;
use super::replies::{ErrorCode, NodeStat, ReplyBody, ZooKeeperReply};
use super::tree::SharedTree;
use super::tree_node::{TreeNode, stat_of};
use super::weighted::shown_version;
use super::wire::{CreateMode, CreateRequest, WriteRequest};
use tidings::internal::unix_ms;
use tidings_agent_runtime::catalog::metadata::id_for;
use tidings_agent_runtime::formats::dubbo::{NO_REMOTE_METADATA, is_definition_key};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::dubbo_mapping::{MappedName, MappingError};
use tidings_agent_runtime::services::requester::require_service;
use tidings_agent_runtime::services::session::{SessionError, SessionTerms};
use tidings_core::ledger::{IdSpace, Replica, SharedId};
use tidings_core::records::Instance;

const ANY_VERSION: i32 = -1;

/// The recipes of Curator, kazoo, go-zookeeper and ZooKeeper itself end the names of their sequential nodes in these.
/// Their data proves nothing: a candidate of an election often writes its address.
const RECIPE_ENDINGS: [&str; 8] = ["lock-", "latch-", "lease-", "n_", "__lock__", "__rlock__", "__READ__", "__WRIT__"];

const NEEDS_CONSENSUS: &str =
    "locks and elections need consensus, and tidings is eventually consistent; keep ZooKeeper for them";
const NO_STORAGE: &str = "tidings stores only service instances, as ephemeral nodes; keep ZooKeeper for queues, \
                          counters, configuration and other data";
const NOT_SERVED: &str = "only nodes such as /services/SERVICE/NAME and /dubbo/INTERFACE/providers/URL are served; \
                          add other roots with --map-prefix, and keep ZooKeeper for locks, elections and data";

/// One write of one session.
pub(super) struct TreeWrite<'a> {
    pub(super) api: &'a ZooKeeperApi,
    pub(super) tree: &'a SharedTree,
    pub(super) session: SessionTerms,
}

impl TreeWrite<'_> {
    pub(super) async fn run(&self, request: WriteRequest<'_>) -> Result<ZooKeeperReply, ErrorCode> {
        let (WriteRequest::Create(CreateRequest { path, .. })
        | WriteRequest::SetData { path, .. }
        | WriteRequest::Delete { path, .. }) = request;
        let is_unique =
            matches!(request, WriteRequest::Create(create) if create.mode == CreateMode::EphemeralSequential);
        let lock =
            &self.api.path_locks[xxhash_rust::xxh3::xxh3_64(path.as_bytes()) as usize % self.api.path_locks.len()];
        let _turn = if is_unique { None } else { Some(lock.lock().await) };
        match request {
            WriteRequest::Create(create) => {
                let (path, stat) = self.create(create).await?;
                Ok(ZooKeeperReply { body: ReplyBody::Path(path), stat: create.wants_stat.then_some(stat) })
            }
            WriteRequest::SetData { path, data, version } => {
                let stat = self.set_data(valid(path)?, data, version).await?;
                Ok(ZooKeeperReply { body: ReplyBody::Empty, stat: Some(stat) })
            }
            WriteRequest::Delete { path, version } => {
                self.delete(valid(path)?, version).await.map(|()| ZooKeeperReply::default())
            }
        }
    }

    async fn create(&self, create: CreateRequest<'_>) -> Result<(String, NodeStat), ErrorCode> {
        let path = self.new_path(create)?;
        if !create.is_open {
            self.api.warn(&path, "the ACL of a node is not enforced; restrict clients with --http-tokens");
        }
        let stat = match (self.api.layout.place(valid(&path)?), create.mode) {
            (PathPlace::FixedFolder, _) => return Err(ErrorCode::NodeExists),
            (PathPlace::Folder, CreateMode::Persistent) => self.create_folder(&path, create.data)?,
            (PathPlace::Mapping(interface), CreateMode::Persistent) => self.map(&path, &interface, create.data).await?,
            (PathPlace::Instance(place), CreateMode::Ephemeral | CreateMode::EphemeralSequential) => {
                self.create_ephemeral(&path, &place, create.data).await?
            }
            (PathPlace::Report, CreateMode::Persistent) => self.drop_report(&path, create.data)?,
            (PathPlace::Instance(_), _) | (_, CreateMode::Other) => return Err(self.api.refuse(&path, NO_STORAGE)),
            _ if self.has_ephemeral_parent(&path) => return Err(ErrorCode::NoChildrenForEphemerals),
            _ => return Err(self.api.refuse(&path, NOT_SERVED)),
        };
        Ok((path, stat))
    }

    fn new_path(&self, create: CreateRequest<'_>) -> Result<String, ErrorCode> {
        let path = create.path;
        if path.len() > PATH_BYTES_MAX {
            return Err(self.api.refuse(path, &format!("a path may have at most {PATH_BYTES_MAX} bytes")));
        }
        if create.mode != CreateMode::EphemeralSequential {
            return Ok(path.to_owned());
        }
        if is_of_a_recipe(path) {
            return Err(self.api.refuse(path, NEEDS_CONSENSUS));
        }
        // Agents have no common counter. The number stays below 2^31, as in ZooKeeper.
        Ok(format!("{path}{:010}", RandomState::new().hash_one(path) >> 33))
    }

    fn has_ephemeral_parent(&self, path: &str) -> bool {
        let is_ephemeral = |node: &TreeNode| node.stat().ephemeral_owner != 0;
        split_path(path).is_some_and(|(parent, _)| self.tree.current().node(parent).is_some_and(is_ephemeral))
    }

    fn create_folder(&self, path: &str, data: Option<&[u8]>) -> Result<NodeStat, ErrorCode> {
        let mut tree = self.tree.current();
        if tree.is_listed(path) {
            return Err(ErrorCode::NodeExists);
        }
        if !data.is_none_or(is_default_data) {
            return Err(self.api.refuse(path, NO_STORAGE));
        }
        tree.limit_empty_folders();
        tree.list_folder(path);
        tree.node(path).map(TreeNode::stat).ok_or(ErrorCode::NoNode)
    }

    async fn create_ephemeral(
        &self,
        path: &str,
        place: &InstancePlace<'_>,
        data: Option<&[u8]>,
    ) -> Result<NodeStat, ErrorCode> {
        // A node whose client is silent may be listed as a last resort. It must not keep a new process out.
        if self.registered(path).is_some_and(|copy| copy.is_served()) && self.tree.current().is_listed(path) {
            return Err(ErrorCode::NodeExists);
        }
        self.api.deletions.before_creation(shared_id(path, place), self.session.id).await;
        let now_ms = unix_ms().cast_signed();
        let timeout_ms = self.session.ttl.as_millis() as u32;
        let head =
            NodeHead { session: self.session.id, timeout_ms, version: 0, created_ms: now_ms, modified_ms: now_ms };
        self.register(EphemeralNode { path, data: data.map(Into::into), head }, place).await
    }

    async fn set_data(&self, path: &str, data: Option<&[u8]>, version: i32) -> Result<NodeStat, ErrorCode> {
        let place = match self.api.layout.place(path) {
            PathPlace::Instance(place) => place,
            PathPlace::Mapping(interface) => return self.map(path, &interface, data).await,
            PathPlace::Report => return self.drop_report(path, data),
            PathPlace::FixedFolder | PathPlace::Folder => return Err(self.api.refuse(path, NO_STORAGE)),
            PathPlace::Outside => return Err(ErrorCode::NoNode),
        };
        let (_, before) = self.existing(path, version)?;
        if before.session != self.session.id {
            return Err(self
                .api
                .refuse(path, "only the session of a node can set its data; use tidings weight or maint"));
        }
        let modified_ms = unix_ms().cast_signed().max(before.modified_ms.saturating_add(1));
        let head = NodeHead { version: before.version.wrapping_add(1), modified_ms, ..before };
        self.register(EphemeralNode { path, data: data.map(Into::into), head }, &place).await
    }

    async fn delete(&self, path: &str, version: i32) -> Result<(), ErrorCode> {
        match self.api.layout.place(path) {
            PathPlace::Instance(place) => self.delete_ephemeral(path, &place, version).await,
            PathPlace::FixedFolder | PathPlace::Folder => self.delete_folder(path, version),
            PathPlace::Mapping(_) => Err(self.api.refuse(path, "Dubbo's mapping only grows")),
            PathPlace::Report | PathPlace::Outside => Err(ErrorCode::NoNode),
        }
    }

    async fn delete_ephemeral(&self, path: &str, place: &InstancePlace<'_>, version: i32) -> Result<(), ErrorCode> {
        let (id, answer) = match self.existing(path, version) {
            Ok((instance, _)) => (SharedId::of(&instance).ok_or(ErrorCode::NoNode)?, Ok(())),
            // This answer must stay true if an agent returns with the node.
            Err(ErrorCode::NoNode) if version == ANY_VERSION => (shared_id(path, place), Err(ErrorCode::NoNode)),
            Err(code) => return Err(code),
        };
        let removed = self.api.deletions.delete(&place.service(), id, self.session.id).await;
        removed.map_err(|error| self.api.failed(path, error.into())).and(answer)
    }

    fn delete_folder(&self, path: &str, version: i32) -> Result<(), ErrorCode> {
        let mut tree = self.tree.current();
        let is_listed = tree.is_listed(path);
        let folder = tree.node(path).filter(|_| is_listed).ok_or(ErrorCode::NoNode)?;
        check_version(version, 0)?;
        if folder.children_len() > 0 {
            return Err(ErrorCode::NotEmpty);
        }
        if self.api.layout.place(path) == PathPlace::FixedFolder {
            return Err(ErrorCode::BadArguments);
        }
        require_service(&self.api.layout.service_of_folder(path))
            .map_err(|error| self.api.failed(path, error.into()))?;
        tree.remove(path);
        Ok(())
    }

    /// Accepts a definition of a service, or one of its folders. Consumers need all other data of the report.
    fn drop_report(&self, path: &str, data: Option<&[u8]>) -> Result<NodeStat, ErrorCode> {
        if is_definition_key(path, '/') {
            self.api.http.note_dropped_definition();
        } else if !data.is_none_or(is_default_data) {
            return Err(self.api.refuse(path, NO_REMOTE_METADATA));
        }
        Ok(NodeStat::default())
    }

    /// Every write adds to the mapping, so no version needs to be compared.
    async fn map(&self, path: &str, interface: &MappedName, data: Option<&[u8]>) -> Result<NodeStat, ErrorCode> {
        let applications = str::from_utf8(data.unwrap_or_default()).map_err(|_| ErrorCode::BadArguments)?;
        let applications = if is_default_data(applications.as_bytes()) { "" } else { applications };
        self.api.mapping.add(interface, applications).await.map_err(|error| match error {
            MappingError::Full => self.api.limited(path, &error.to_string()),
            MappingError::Record(error) => self.api.failed(path, error.into()),
        })?;
        Ok(self.tree.current().node(path).map(TreeNode::stat).unwrap_or_default())
    }

    async fn register(&self, node: EphemeralNode<'_>, place: &InstancePlace<'_>) -> Result<NodeStat, ErrorCode> {
        let instance = node.instance_at(place).map_err(|why| self.api.refuse(node.path, &why))?;
        if self.api.http.services.instance(&instance.id).is_some_and(|local| path_of(&local.instance).is_none()) {
            return Err(self.api.refuse(node.path, "another instance at this agent has this path as its id"));
        }
        self.api.sessions.register(instance).await.map_err(|error| self.api.failed(node.path, error))?;
        Ok(stat_of(node.head, node.data.as_deref().unwrap_or_default()))
    }

    /// The node that a client wants to change or delete.
    fn existing(&self, path: &str, version: i32) -> Result<(Arc<Instance>, NodeHead), ErrorCode> {
        let Some(copy) = self.registered(path) else {
            if self.tree.current().node(path).is_some_and(TreeNode::is_generated) {
                let why =
                    "the node shows an instance that no client of ZooKeeper has registered; use tidings deregister";
                return Err(self.api.refuse(path, why));
            }
            return Err(ErrorCode::NoNode);
        };
        let instance = copy.instance.unpack();
        let head = NodeHead::of(&instance).ok_or(ErrorCode::NoNode)?;
        check_version(version, head.version).or_else(|_| check_version(version, shown_version(&instance)))?;
        Ok((instance, head))
    }

    /// The instance of a path, even if the tree lacks it because it gets no calls.
    fn registered(&self, path: &str) -> Option<Replica> {
        let in_any_scope = SharedId::prefix_of_name(IdSpace::ZooKeeper, id_for(path).as_str());
        self.api.http.services.current_with_prefix(&in_any_scope).pop()
    }
}

impl ZooKeeperApi {
    pub(super) fn failed(&self, path: &str, error: SessionError) -> ErrorCode {
        let why = error.to_string();
        match error {
            SessionError::Unknown | SessionError::Exists => ErrorCode::SessionExpired,
            SessionError::TooMany => self.limited(path, &why),
            SessionError::Instance(error) => {
                self.warn(path, &why);
                match ErrorResponse::from(error).status {
                    StatusCode::FORBIDDEN => ErrorCode::NoAuth,
                    StatusCode::BAD_REQUEST => ErrorCode::BadArguments,
                    StatusCode::CONFLICT => ErrorCode::System,
                    _ => ErrorCode::OperationTimeout,
                }
            }
        }
    }
}

fn shared_id(path: &str, place: &InstancePlace<'_>) -> SharedId {
    SharedId::new(IdSpace::ZooKeeper, id_for(path).as_str(), place.namespace.as_deref(), None)
}

/// Curator writes the address of its machine if the program gives no data.
fn is_default_data(data: &[u8]) -> bool {
    str::from_utf8(data).is_ok_and(|text| text.is_empty() || text.parse::<IpAddr>().is_ok())
}

fn check_version(expected: i32, present: i32) -> Result<(), ErrorCode> {
    if expected == ANY_VERSION || expected == present { Ok(()) } else { Err(ErrorCode::BadVersion) }
}

/// Only a whole word counts: `clock-` is no lock.
fn is_of_a_recipe(path: &str) -> bool {
    RECIPE_ENDINGS.iter().any(|ending| {
        path.strip_suffix(ending)
            .is_some_and(|before| ending.starts_with('_') || !before.ends_with(char::is_alphanumeric))
    })
}
