//! Answers the requests of one connection in their order, and sends its events.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::ZooKeeperApi;
use super::frames::{FRAME_BYTES_MAX, FrameError, FrameStream};
use super::handshake::{ConnectedSession, connect};
use super::reads::TreeRead;
use super::replies::{ErrorCode, ZooKeeperReply, write_reply};
use super::tree::SharedTree;
use super::watches::{UNSENT_EVENT_BYTES_MAX, WatcherId};
use super::wire::{MalformedFrame, ZooKeeperRequest};
use super::writes::TreeWrite;
use tidings_agent_runtime::connections::ClientConnection;
use tidings_agent_runtime::http::auth::{TOKEN_BYTES_MAX, TokenAccess, TokenScope};
use tidings_agent_runtime::http::listener::AcceptedStream;
use tidings_agent_runtime::http::token_end::{TOKEN_ENDED, TokenEnd};

/// A busy client renews its session at most this often within its timeout. An idle one pings three times.
const RENEWALS_PER_TIMEOUT: u32 = 8;

/// Why a connection ends.
#[derive(Debug)]
pub(super) enum ConnectionEnd {
    /// The agent ends it, and the session runs on until its timeout.
    ByAgent,
    TokenEnded,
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
    let tree = Arc::clone(api.tree_for(origin.machine));
    let wake = tree.as_it_is().watches.connect(origin.connection, session.terms.id);
    let mut client = ZooKeeperClient {
        api,
        tree,
        frames,
        connection,
        watcher: origin.connection,
        session,
        token: None,
        token_end: None,
        is_in_use: false,
    };
    let end = client.run(&wake).await;
    report(&client.api, &end);
    // On loopback, a connection breaks only with its process, or because the client has left this agent.
    let has_left = origin.is_loopback && matches!(end, ConnectionEnd::Frame(FrameError::Disconnected));
    if let Some(renewal) = client.session.renewal.filter(|_| has_left || matches!(end, ConnectionEnd::TokenEnded)) {
        client.api.sessions.end_with_connection(renewal).await;
    }
}

fn report(api: &ZooKeeperApi, end: &ConnectionEnd) {
    match end {
        ConnectionEnd::ByAgent | ConnectionEnd::Frame(FrameError::Disconnected | FrameError::Displaced) => return,
        ConnectionEnd::TokenEnded => api.refuse("", &format!("{TOKEN_ENDED}, so it was disconnected")),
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

struct ZooKeeperClient {
    api: Arc<ZooKeeperApi>,
    tree: Arc<SharedTree>,
    frames: FrameStream,
    connection: Arc<ClientConnection>,
    watcher: WatcherId,
    session: ConnectedSession,
    token: Option<String>,
    /// `None` while the client may do nothing.
    token_end: Option<TokenEnd>,
    /// Whether the connection is safe from being closed for a new one.
    is_in_use: bool,
}

impl ZooKeeperClient {
    async fn run(&mut self, wake: &Notify) -> ConnectionEnd {
        let mut heard_at = Instant::now();
        let mut token_changes = self.api.http.config.token_changes();
        loop {
            let served = tokio::select! {
                frame = self.frames.next() => {
                    let served = async { self.answer(&frame?).await }.await;
                    heard_at = Instant::now();
                    served
                }
                () = wake.notified() => self.send_events().await,
                Ok(()) = token_changes.changed() => self.check_token(),
                () = sleep_until(heard_at + self.session.terms.ttl) => Err(ConnectionEnd::ByAgent),
            };
            if let Err(end) = served {
                return end;
            }
        }
    }

    /// The watches of a token that has ended would go on.
    fn check_token(&self) -> Result<(), ConnectionEnd> {
        if self.token_end.as_ref().is_some_and(TokenEnd::has_come) { Err(ConnectionEnd::TokenEnded) } else { Ok(()) }
    }

    /// The rights of the client. The connection ends when it loses one of them.
    fn access(&mut self) -> Result<TokenAccess, ConnectionEnd> {
        let (http, token) = (&self.api.http, self.token.as_deref());
        let access = http.access_of(token);
        self.check_token()?;
        self.token_end = access.scope.map(|_| http.config.token_end(token, &access));
        Ok(access)
    }

    async fn send_events(&mut self) -> Result<(), ConnectionEnd> {
        let events = self.tree.as_it_is().watches.take_events(self.watcher).ok_or(ConnectionEnd::UnreadEvents)?;
        Ok(self.frames.send(&events).await?)
    }

    async fn answer(&mut self, frame: &[u8]) -> Result<(), ConnectionEnd> {
        self.api.http.counters.zookeeper_requests.fetch_add(1, Ordering::Relaxed);
        let (xid, request) = ZooKeeperRequest::decode(frame)?;
        let access = self.access()?;
        let scope = access.scope_for_instances();
        if scope.is_some() && !std::mem::replace(&mut self.is_in_use, true) && !self.connection.request_received() {
            return Err(ConnectionEnd::ByAgent);
        }
        if self.is_in_use && self.connection.begin_stream(true).is_err() {
            self.api.http.counters.zookeeper_limited.fetch_add(1, Ordering::Relaxed);
            return Err(ConnectionEnd::ByAgent);
        }
        self.renew_if_due(&access).await?;
        let is_close = request == ZooKeeperRequest::Close;
        let (mut reply, mut read) = (Ok(ZooKeeperReply::default()), None);
        match request {
            ZooKeeperRequest::Ping => {}
            ZooKeeperRequest::Close if self.session.has_nodes && scope < Some(TokenScope::Write) => {
                reply = Err(self.forbid(TokenScope::Write));
            }
            ZooKeeperRequest::Close => reply = self.close().await.and(reply),
            ZooKeeperRequest::Auth { scheme, secret } => {
                reply = self.authenticate(scheme, secret).and(reply);
                let access = self.access()?;
                self.renew_if_due(&access).await?;
            }
            ZooKeeperRequest::Read(_) if scope.is_none() => reply = Err(self.forbid(TokenScope::Read)),
            ZooKeeperRequest::Read(request) => read = Some(request),
            ZooKeeperRequest::Write(_) if scope < Some(TokenScope::Write) => {
                reply = Err(self.forbid(TokenScope::Write));
            }
            ZooKeeperRequest::Write(request) => {
                let write = TreeWrite { api: &self.api, tree: &self.tree, session: self.session.terms };
                reply = access.requester.run(write.run(request)).await;
                self.note_write().await?;
            }
            ZooKeeperRequest::Unsupported(call) => reply = Err(self.api.refuse("", &why_unsupported(call))),
        }
        let frames = {
            let mut tree = self.tree.current();
            if let Some(request) = read {
                let session = self.session.terms.id;
                reply = TreeRead { api: &self.api, tree: &mut tree, watcher: self.watcher, session }.run(request);
            }
            // The events come first, and none of a watch that this reply sets can be among them.
            let mut frames = tree.watches.take_events(self.watcher).ok_or(ConnectionEnd::UnreadEvents)?;
            write_reply(&mut frames, xid, self.session.zxid.next(tree.zxid(), self.session.has_nodes), &reply);
            frames
        };
        self.frames.send(&frames).await?;
        if is_close || matches!(reply, Err(ErrorCode::AuthFailed)) { Err(ConnectionEnd::ByAgent) } else { Ok(()) }
    }

    /// A renewal takes time for each node of the session. So only the first write is followed by one.
    async fn note_write(&mut self) -> Result<(), ConnectionEnd> {
        if self.session.renewal.is_none() {
            return self.renew().await;
        }
        self.session.has_nodes = self.api.sessions.has_instances(self.session.terms.id);
        Ok(())
    }

    /// The password of a session does not keep its nodes without a token that may write.
    async fn renew_if_due(&mut self, access: &TokenAccess) -> Result<(), ConnectionEnd> {
        let is_due =
            self.session.renewed_at.is_none_or(|at| at.elapsed() >= self.session.terms.ttl / RENEWALS_PER_TIMEOUT);
        if is_due && access.scope_for_instances() == Some(TokenScope::Write) { self.renew().await } else { Ok(()) }
    }

    async fn renew(&mut self) -> Result<(), ConnectionEnd> {
        let (sessions, id) = (&self.api.sessions, self.session.terms.id);
        self.session.renewed_at = Some(Instant::now());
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

    /// After a failure, the nodes end with the timeout of the session.
    async fn close(&mut self) -> Result<(), ErrorCode> {
        let (sessions, id) = (&self.api.sessions, self.session.terms.id);
        if sessions.ttl(id).is_none() {
            return Ok(());
        }
        sessions.close(id, self.api.http.asker()).await.map_err(|error| self.api.failed("", error))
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
        let Some(new) = token.map(|token| http.access_of(Some(token))).filter(|access| access.scope.is_some()) else {
            http.counters.unauthorized.fetch_add(1, Ordering::Relaxed);
            self.api
                .warn("", "its token is not known here; give one as the password of the scheme digest, with any user");
            return Err(ErrorCode::AuthFailed);
        };
        let old = http.access_of(self.token.as_deref());
        if new.scope >= old.scope && new.scope_for_instances() >= old.scope_for_instances() {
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
        self.tree.as_it_is().watches.disconnect(self.watcher);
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
