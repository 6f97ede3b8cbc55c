//! Tells operators from the other users of the machine, at an agent without tokens.

use std::net::SocketAddr;

use axum::http::{HeaderMap, HeaderName, StatusCode};

use super::error_response::ErrorResponse;
use crate::catalog::caller::CallerMachine;
use crate::connections::ClientOrigin;
use tidings::internal::machine::owner_of_connection;

/// Every request of a health check has this header. Any user can register a check, and so write a request that comes
/// from the agent's user.
pub(crate) const CHECK_HEADER: HeaderName = HeaderName::from_static("x-tidings-check");

const ROOT: u32 = 0;

/// In a user namespace, all users that it does not map have this id.
const OVERFLOW_USER: u32 = 65_534;

tokio::task_local! {
    static CURRENT: LocalUser;
}

/// The client of a request to an agent without tokens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LocalUser {
    /// The owner of a connection. The kernel is asked only if a request needs an operator.
    OfConnection {
        client: SocketAddr,
        server: SocketAddr,
    },
    HealthCheck,
    /// The client is on another machine, or the system names no users.
    Unnamed,
}

impl LocalUser {
    pub fn of(origin: &ClientOrigin, headers: &HeaderMap) -> Self {
        match origin.ends {
            _ if headers.contains_key(CHECK_HEADER) => Self::HealthCheck,
            Some([client, server]) if origin.names_users => Self::OfConnection { client, server },
            _ => Self::Unnamed,
        }
    }

    /// Does `work` for this user.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    /// The user for which this task works; `None` at an agent with tokens.
    pub fn current() -> Option<Self> {
        CURRENT.try_with(|user| *user).ok()
    }

    /// Refuses every user but root and that of the agent. Returns whether the user is known. `action` is the subject
    /// of the refusal's sentence.
    pub fn require_operator(self, action: &str) -> Result<bool, ErrorResponse> {
        let (client, server) = match self {
            Self::OfConnection { client, server } => (client, server),
            Self::HealthCheck => return Err(refusal(action, "a health check")),
            Self::Unnamed => return Ok(false),
        };
        let owner = owner_of_connection(client, server).map_err(|error| {
            ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, format!("cannot tell the client's user: {error}"))
        })?;
        match owner {
            Some(user) if user == ROOT || is_own(user) => Ok(true),
            Some(_) => Err(refusal(action, "another user")),
            None if is_of_this_machine(client, server) => Err(refusal(action, "a client that has disconnected")),
            None => Ok(false),
        }
    }

    /// Like [`require_operator`](Self::require_operator), but also refuses a user that is not known.
    pub fn require_named_operator(self, action: &str) -> Result<(), ErrorResponse> {
        if self.require_operator(action)? {
            return Ok(());
        }
        let text = format!(
            "{action} needs a token, because the agent cannot tell which user asks; start it with --http-tokens, or on \
             Linux ask as root on its machine"
        );
        Err(ErrorResponse::new(StatusCode::FORBIDDEN, text).with_code("not_operator"))
    }
}

/// A client can choose any address of the machine as its source.
fn is_of_this_machine(client: SocketAddr, server: SocketAddr) -> bool {
    CallerMachine::of(client.ip(), Some(server.ip())) == CallerMachine::Own || server.ip().to_canonical().is_loopback()
}

/// Whether this is the user of this process.
pub fn is_own(user: u32) -> bool {
    #[cfg(unix)]
    let own = rustix::process::geteuid().as_raw();
    #[cfg(not(unix))]
    let own = ROOT;
    user == own && (user != OVERFLOW_USER || maps_all_users())
}

fn maps_all_users() -> bool {
    let map = std::fs::read_to_string("/proc/self/uid_map").unwrap_or_default();
    map.split_whitespace().nth(2).and_then(|count| count.parse().ok()) == Some(u32::MAX)
}

fn refusal(action: &str, client: &str) -> ErrorResponse {
    let text = format!(
        "{action} is for root and the agent's user, not for {client}; use sudo, or start the agent with --http-tokens \
         and give a token with the scope write"
    );
    ErrorResponse::new(StatusCode::FORBIDDEN, text).with_code("not_operator")
}
