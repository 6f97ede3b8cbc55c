//! The first frame of a connection, which opens or resumes a session.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::ZooKeeperApi;
use super::connection::ConnectionEnd;
use super::frames::FrameStream;
use super::replies::write_connected;
use super::session_id::{SessionPassword, SessionZxid, id_of, new_password};
use super::wire::ConnectRequest;
use tidings_agent_runtime::http::auth::TokenScope;
use tidings_agent_runtime::services::session::{Renewal, SessionError, SessionTerms};

/// The timeouts of sessions, as in ZooKeeper with its usual tick of 2 s.
const TIMEOUT_MIN_MS: i32 = 4_000;
const TIMEOUT_MAX_MS: i32 = 40_000;

/// Longest time until the first frame.
const CONNECT_WAIT_MAX: Duration = Duration::from_secs(10);

/// The session of a connection. [`Sessions`](tidings_agent_runtime::services::session::Sessions) knows it only
/// once it has had a node.
pub(super) struct ConnectedSession {
    pub(super) terms: SessionTerms,
    pub(super) zxid: SessionZxid,
    pub(super) has_nodes: bool,
    pub(super) renewal: Option<Renewal>,
    /// `None` while the first renewal waits for the client's token.
    pub(super) renewed_at: Option<Instant>,
}

pub(super) async fn connect(api: &ZooKeeperApi, frames: &mut FrameStream) -> Result<ConnectedSession, ConnectionEnd> {
    let frame = timeout(CONNECT_WAIT_MAX, frames.next()).await.map_err(|_| ConnectionEnd::ByAgent)??;
    let request = ConnectRequest::decode(&frame)?;
    // The client tries its next server, and keeps what it knows.
    if api.http.knows_nothing() {
        return Err(ConnectionEnd::ByAgent);
    }
    let mut reply = Vec::new();
    let Some((password, renewal)) = open_or_resume(api, request).await? else {
        write_connected(&mut reply, 0, 0, &SessionPassword::default());
        frames.send(&reply).await?;
        return Err(ConnectionEnd::ByAgent);
    };
    let asked = Duration::from_millis(request.timeout_ms.clamp(TIMEOUT_MIN_MS, TIMEOUT_MAX_MS).unsigned_abs().into());
    let id = id_of(&password);
    let has_nodes = api.sessions.has_instances(id);
    let known_ttl = renewal.map(|renewal| renewal.terms.ttl).or_else(|| api.sessions.ttl(id).filter(|_| has_nodes));
    let terms = SessionTerms { id, ttl: known_ttl.unwrap_or(asked) };
    write_connected(&mut reply, terms.ttl.as_millis() as i32, terms.id, &password);
    frames.send(&reply).await?;
    Ok(ConnectedSession {
        terms,
        zxid: SessionZxid::new(request.last_zxid),
        has_nodes,
        renewal,
        renewed_at: (renewal.is_some() || !has_nodes).then(Instant::now),
    })
}

/// The password of the session, and its renewal if it has had nodes. `None` if the session has expired.
async fn open_or_resume(
    api: &ZooKeeperApi,
    request: ConnectRequest<'_>,
) -> Result<Option<(SessionPassword, Option<Renewal>)>, ConnectionEnd> {
    let id = request.session;
    if id == 0 {
        return Ok(Some((new_password().ok_or(ConnectionEnd::ByAgent)?, None)));
    }
    let Some(password) = request.password.try_into().ok().filter(|password| id_of(password) == id) else {
        return Ok(None);
    };
    if SessionZxid::new(request.last_zxid).is_without_nodes() && !api.sessions.has_instances(id) {
        return Ok(Some((password, None)));
    }
    // A client shows its token only after this frame.
    let needs_token = api.http.access_of(None).scope < Some(TokenScope::Write);
    if needs_token && api.sessions.has_instances(id) && api.sessions.ttl(id).is_some() {
        return Ok(Some((password, None)));
    }
    match api.sessions.renew(id).await {
        // Some clients create their nodes again only in a new session.
        Ok(_) if !api.sessions.has_instances(id) => Ok(None),
        Ok(renewal) => Ok(Some((password, Some(renewal)))),
        // An agent that is cut off cannot know that the session has expired.
        Err(SessionError::Unknown) if api.http.why_outdated().is_some() && !api.sessions.has_ended(id) => {
            Err(ConnectionEnd::ByAgent)
        }
        Err(SessionError::Unknown) => Ok(None),
        Err(error) => {
            api.failed("", error);
            Err(ConnectionEnd::ByAgent)
        }
    }
}
