//! One connection: it opens or resumes a session, and then answers the requests in their order.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until, timeout};

use super::ZooKeeperApi;
use super::frames::{FRAME_BYTES_MAX, FrameError, FrameStream};
use super::reads::TreeRead;
use super::session_id::{SessionPassword, SessionZxid, id_of, new_password};
use super::watches::{UNSENT_EVENT_BYTES_MAX, WatcherId};
use super::wire::{ConnectRequest, ErrorCode, MalformedFrame, ZooKeeperReply, ZooKeeperRequest};
use super::wire::{write_connected, write_reply};
use super::writes::TreeWrite;
use crate::connections::ClientConnection;
use crate::http::auth::{TOKEN_BYTES_MAX, TokenScope};
use crate::http::listener::AcceptedStream;
use crate::services::session::{Renewal, SessionError, SessionTerms};

/// The timeouts of sessions, as in ZooKeeper with its usual tick of 2 s.
const TIMEOUT_MIN_MS: i32 = 4_000;
const TIMEOUT_MAX_MS: i32 = 40_000;

/// Longest time until the first frame.
const CONNECT_WAIT_MAX: Duration = Duration::from_secs(10);

/// A busy client renews its session at most this often within its timeout. An idle one pings three times.
const RENEWALS_PER_TIMEOUT: u32 = 8;

/// Why a connection ends.
#[derive(Debug)]
enum ConnectionEnd {
    /// The agent ends it, and the session runs on until its timeout.
    ByAgent,
    Frame(FrameError),
    Malformed,
    UnreadEvents,
}

impl From<FrameError> for ConnectionEnd {
    fn from(error: FrameError) -> Self {
        Self::Frame(error)
    }
}

impl From<MalformedFrame> for ConnectionEnd {
    fn from(_: MalformedFrame) -> Self {
        Self::Malformed
    }
}

pub(super) async fn serve(api: Arc<ZooKeeperApi>, accepted: AcceptedStream) {
    let AcceptedStream { stream, connection, origin } = accepted;
    let mut frames = FrameStream::new(stream, Arc::clone(&api.http.counters));
    let session = match connect(&api, &mut frames).await {
        Ok(session) => session,
        Err(end) => return report(&api, &end),
    };
    let wake = api.tree.as_it_is().watches.connect(origin.connection);
    let mut client =
        ZooKeeperClient { api, frames, connection, watcher: origin.connection, session, token: None, is_in_use: false };
    let end = client.run(&wake).await;
    report(&client.api, &end);
    // On loopback, a connection breaks only with its process, or because the client has left this agent.
    if let (ConnectionEnd::Frame(FrameError::Disconnected), true, Some(renewal)) =
        (end, origin.is_loopback, client.session.renewal)
    {
        client.api.sessions.end_with_connection(renewal).await;
    }
}

fn report(api: &ZooKeeperApi, end: &ConnectionEnd) {
    match end {
        ConnectionEnd::ByAgent | ConnectionEnd::Frame(FrameError::Disconnected | FrameError::Displaced) => return,
        ConnectionEnd::Malformed => api.refuse("", "its request is malformed, so it was disconnected"),
        ConnectionEnd::Frame(FrameError::TooLarge) => api.refuse(
            "",
            &format!("its frame exceeds {FRAME_BYTES_MAX} bytes; TLS, HTTP and commands such as ruok look like that"),
        ),
        ConnectionEnd::UnreadEvents => {
            api.limited("", &format!("it left {UNSENT_EVENT_BYTES_MAX} bytes of events unread"))
        }
    };
}

/// The session of a connection. [`Sessions`](crate::services::session::Sessions) knows it only once it has had a node.
struct ConnectedSession {
    terms: SessionTerms,
    zxid: SessionZxid,
    has_nodes: bool,
    renewal: Option<Renewal>,
    renewed_at: Instant,
}

async fn connect(api: &ZooKeeperApi, frames: &mut FrameStream) -> Result<ConnectedSession, ConnectionEnd> {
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
    let terms = renewal.map_or(SessionTerms { id: id_of(&password), ttl: asked }, |renewal| renewal.terms);
    write_connected(&mut reply, terms.ttl.as_millis() as i32, terms.id, &password);
    frames.send(&reply).await?;
    let has_nodes = renewal.is_some() && api.sessions.has_instances(terms.id);
    Ok(ConnectedSession {
        terms,
        zxid: SessionZxid::new(request.last_zxid),
        has_nodes,
        renewal,
        renewed_at: Instant::now(),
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
    match api.sessions.resume(id).await {
        // Some clients create their nodes again only in a new session.
        Ok(_) if !api.sessions.has_instances(id) => Ok(None),
        Ok(renewal) => Ok(Some((password, Some(renewal)))),
        Err(SessionError::Unknown) => Ok(None),
        Err(error) => {
            api.failed("", error);
            Err(ConnectionEnd::ByAgent)
        }
    }
}

struct ZooKeeperClient {
    api: Arc<ZooKeeperApi>,
    frames: FrameStream,
    connection: Arc<ClientConnection>,
    watcher: WatcherId,
    session: ConnectedSession,
    token: Option<String>,
    /// Whether the connection is safe from being closed for a new one.
    is_in_use: bool,
}

impl ZooKeeperClient {
    async fn run(&mut self, wake: &Notify) -> ConnectionEnd {
        let mut heard_at = Instant::now();
        loop {
            let served = tokio::select! {
                frame = self.frames.next() => {
                    let served = async { self.answer(&frame?).await }.await;
                    heard_at = Instant::now();
                    served
                }
                () = wake.notified() => self.send_events().await,
                () = sleep_until(heard_at + self.session.terms.ttl) => Err(ConnectionEnd::ByAgent),
            };
            if let Err(end) = served {
                return end;
            }
        }
    }

    async fn send_events(&mut self) -> Result<(), ConnectionEnd> {
        let events = self.api.tree.as_it_is().watches.take_events(self.watcher).ok_or(ConnectionEnd::UnreadEvents)?;
        Ok(self.frames.send(&events).await?)
    }

    async fn answer(&mut self, frame: &[u8]) -> Result<(), ConnectionEnd> {
        self.api.http.counters.zookeeper_requests.fetch_add(1, Ordering::Relaxed);
        let (xid, request) = ZooKeeperRequest::decode(frame)?;
        let scope = self.api.http.scope_of(self.token.as_deref());
        if scope.is_none() && self.is_in_use {
            // Its token was removed, and its watches would go on.
            return Err(ConnectionEnd::ByAgent);
        }
        if scope.is_some() && !std::mem::replace(&mut self.is_in_use, true) && !self.connection.request_received() {
            return Err(ConnectionEnd::ByAgent);
        }
        if self.session.renewed_at.elapsed() >= self.session.terms.ttl / RENEWALS_PER_TIMEOUT {
            self.renew().await?;
        }
        let is_close = request == ZooKeeperRequest::Close;
        let (mut reply, mut read) = (Ok(ZooKeeperReply::default()), None);
        match request {
            ZooKeeperRequest::Ping => {}
            ZooKeeperRequest::Close => self.close().await,
            ZooKeeperRequest::Auth { scheme, secret } => reply = self.authenticate(scheme, secret).and(reply),
            ZooKeeperRequest::Read(_) if scope.is_none() => reply = Err(self.forbid(TokenScope::Read)),
            ZooKeeperRequest::Read(request) => read = Some(request),
            ZooKeeperRequest::Write(_) if scope < Some(TokenScope::Write) => {
                reply = Err(self.forbid(TokenScope::Write));
            }
            ZooKeeperRequest::Write(request) => {
                reply = TreeWrite { api: &self.api, session: self.session.terms }.run(request).await;
                self.note_write().await?;
            }
            ZooKeeperRequest::Unsupported(call) => reply = Err(self.api.refuse("", &why_unsupported(call))),
        }
        let frames = {
            let mut tree = self.api.tree.current();
            if let Some(request) = read {
                reply = TreeRead { api: &self.api, tree: &mut tree, watcher: self.watcher }.run(request);
            }
            // The events come first, and none of a watch that this reply sets can be among them.
            let mut frames = tree.watches.take_events(self.watcher).ok_or(ConnectionEnd::UnreadEvents)?;
            write_reply(&mut frames, xid, self.session.zxid.next(tree.zxid(), self.session.has_nodes), &reply);
            frames
        };
        self.frames.send(&frames).await?;
        if is_close || matches!(reply, Err(ErrorCode::AuthFailed)) { Err(ConnectionEnd::ByAgent) } else { Ok(()) }
    }

    /// A renewal costs as much as the session has nodes, so only the first write gets one at once.
    async fn note_write(&mut self) -> Result<(), ConnectionEnd> {
        if self.session.renewal.is_none() {
            return self.renew().await;
        }
        self.session.has_nodes = self.api.sessions.has_instances(self.session.terms.id);
        Ok(())
    }

    async fn renew(&mut self) -> Result<(), ConnectionEnd> {
        let (sessions, id) = (&self.api.sessions, self.session.terms.id);
        self.session.renewed_at = Instant::now();
        if sessions.ttl(id).is_none() {
            // If it had nodes, the client connects again, and learns that the session has expired.
            return if self.session.has_nodes { Err(ConnectionEnd::ByAgent) } else { Ok(()) };
        }
        match sessions.renew(id).await {
            Ok(renewal) => self.session.renewal = Some(renewal),
            Err(error) => drop(self.api.failed("", error)),
        }
        self.session.has_nodes = sessions.has_instances(id);
        Ok(())
    }

    /// A client can do nothing about a failure. The nodes then end with the timeout of the session.
    async fn close(&mut self) {
        let (sessions, id) = (&self.api.sessions, self.session.terms.id);
        if sessions.ttl(id).is_some()
            && let Err(error) = sessions.close(id, self.api.http.asker()).await
        {
            self.api.failed("", error);
        }
    }

    /// The password of the scheme `digest` is the token. Without tokens, all credentials are accepted.
    fn authenticate(&mut self, scheme: &str, secret: &[u8]) -> Result<(), ErrorCode> {
        let http = &self.api.http;
        if http.config.tokens().is_none() {
            return Ok(());
        }
        let credentials = str::from_utf8(secret).ok().filter(|_| scheme == "digest");
        let token =
            credentials.and_then(|text| Some(text.split_once(':')?.1)).filter(|token| token.len() <= TOKEN_BYTES_MAX);
        let Some(scope) = token.and_then(|token| http.scope_of(Some(token))) else {
            http.counters.unauthorized.fetch_add(1, Ordering::Relaxed);
            self.api
                .warn("", "its token is not known here; give one as the password of the scheme digest, with any user");
            return Err(ErrorCode::AuthFailed);
        };
        if Some(scope) >= http.scope_of(self.token.as_deref()) {
            self.token = token.map(str::to_owned);
        }
        Ok(())
    }

    fn forbid(&self, needed: TokenScope) -> ErrorCode {
        self.api.http.counters.forbidden.fetch_add(1, Ordering::Relaxed);
        self.api.warn("", &format!("it needs a token with the scope {needed}, as the password of the scheme digest"));
        ErrorCode::NoAuth
    }
}

impl Drop for ZooKeeperClient {
    fn drop(&mut self) {
        self.api.tree.as_it_is().watches.disconnect(self.watcher);
    }
}

fn why_unsupported(call: i32) -> String {
    match call {
        9 => "sync needs consensus, and tidings is eventually consistent".to_owned(),
        13 | 14 | 22 => {
            "transactions need consensus, and tidings is eventually consistent; keep ZooKeeper for them".to_owned()
        }
        7 | 102 => "there are no ACLs and no SASL; restrict clients with --http-tokens".to_owned(),
        _ => format!("tidings is only a service registry: it has no call {call}"),
    }
}
