//! The settings that the agent and [`Builder::from_env`] have in common, and what each of them means for a member.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::protocol::{ProtocolChoice, ProtocolLayer};
use super::{ALONE_AFTER, Builder, JOIN_WAIT, JoinPolicy};
use crate::identity::IdentityMode;
use crate::net::advertise::Advertise;
use crate::store::recorder::RECORDING_BYTES_MAX;
use tidings_core::records::MemberTags;

/// The values of the `TIDINGS_` variables of the same names, or of their flags. `None` keeps the builder's default.
///
/// It has no `Default`, so that neither the agent nor the library can leave out a new setting.
#[derive(Debug)]
#[allow(missing_docs, reason = "the help of `tidings node` describes each field")]
pub struct MemberOptions {
    pub bind: Option<SocketAddr>,
    pub advertise: Option<Advertise>,
    pub join: Vec<String>,
    pub join_policy: Option<JoinPolicyKind>,
    pub join_timeout: Option<Duration>,
    pub zone: Option<String>,
    pub tags: Option<MemberTags>,
    pub failover: Option<Vec<Arc<str>>>,
    pub data_dir: Option<PathBuf>,
    pub identity: Option<PathBuf>,
    pub identity_mode: Option<IdentityMode>,
    pub identity_operators: Option<Vec<String>>,
    pub allow_default_policy: bool,
    pub canary_every: Option<Duration>,
    pub neighbour_connections: Option<bool>,
    pub remote_changes: Option<bool>,
    pub record: Option<PathBuf>,
    pub record_max_bytes: Option<u64>,
    pub protocol: ProtocolLayer,
}

/// A [`JoinPolicy`] without its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum JoinPolicyKind {
    /// [`JoinPolicy::Require`]
    Require,
    /// [`JoinPolicy::Warn`]
    Warn,
    /// [`JoinPolicy::Background`]
    Background,
}

impl MemberOptions {
    /// Gives these settings to a builder.
    pub fn apply(self, mut builder: Builder) -> Builder {
        let join_policy = self.whole_join_policy();
        builder.protocol = ProtocolChoice::from_environment(self.protocol);
        let bytes_max = self.record_max_bytes.unwrap_or(RECORDING_BYTES_MAX);
        builder
            .join(self.join)
            .with(join_policy, Builder::join_policy)
            .with(self.bind, Builder::bind)
            .with(self.advertise, Builder::advertise_as)
            .with(self.zone.as_deref(), Builder::zone)
            .with(self.tags, Builder::tags)
            .with(self.failover, Builder::failover)
            .with(self.data_dir, Builder::data_dir)
            .with(self.identity, Builder::identity)
            .with(self.identity_mode, Builder::identity_mode)
            .with(self.identity_operators, Builder::identity_operators)
            .allow_default_policy(self.allow_default_policy)
            .with(self.canary_every, Builder::canary_every)
            .with(self.neighbour_connections, Builder::neighbour_connections)
            .with(self.remote_changes, Builder::remote_changes)
            .with(self.record, |builder, file| builder.record(file, bytes_max))
    }

    /// A timeout without a policy requires the join. `None` if neither is set.
    fn whole_join_policy(&self) -> Option<JoinPolicy> {
        let kind = self.join_policy.or(self.join_timeout.map(|_| JoinPolicyKind::Require))?;
        Some(match kind {
            JoinPolicyKind::Require => JoinPolicy::Require(self.join_timeout.unwrap_or(JOIN_WAIT)),
            JoinPolicyKind::Warn => JoinPolicy::Warn(self.join_timeout.unwrap_or(ALONE_AFTER)),
            JoinPolicyKind::Background => JoinPolicy::Background,
        })
    }
}

impl Builder {
    fn with<T>(self, value: Option<T>, set: impl FnOnce(Self, T) -> Self) -> Self {
        match value {
            Some(value) => set(self, value),
            None => self,
        }
    }
}
