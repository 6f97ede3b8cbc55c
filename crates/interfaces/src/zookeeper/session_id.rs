//! What a client carries for its session, so that any agent can resume it without a secret or a record of its own.

use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom as _, SystemRandom};

use tidings_agent_runtime::services::session::SessionId;

pub(super) type SessionPassword = [u8; 16];

/// A new password; `None` if the operating system gives no random bytes.
pub(super) fn new_password() -> Option<SessionPassword> {
    let mut password = SessionPassword::default();
    SystemRandom::new().fill(&mut password).ok()?;
    Some(password)
}

/// The id is a hash of the password. Every reader of a node sees the id, and only the client has the password.
pub(super) fn id_of(password: &SessionPassword) -> SessionId {
    let hash = *digest(&SHA256, password).as_ref().first_chunk().expect("SHA-256 has 32 bytes");
    (i64::from_be_bytes(hash) & i64::MAX).max(1)
}

/// The zxid of a session's replies. A client repeats the last one when it connects again.
///
/// Agents have no common order, so it only never falls. Its lowest bit says whether the session has nodes: an agent
/// that finds none must know whether they are lost.
#[derive(Clone, Copy, Debug)]
pub(super) struct SessionZxid(i64);

impl SessionZxid {
    pub(super) fn new(last_seen: i64) -> Self {
        Self(last_seen.clamp(0, i64::MAX / 2))
    }

    /// Whether a reply has said that the session has no nodes.
    pub(super) const fn is_without_nodes(self) -> bool {
        self.0 != 0 && self.0 % 2 == 0
    }

    /// The zxid of the next reply.
    pub(super) fn next(&mut self, at_least: i64, has_nodes: bool) -> i64 {
        self.0 = self.0.max(at_least);
        self.0 += (self.0 % 2) ^ i64::from(has_nodes);
        self.0
    }
}
