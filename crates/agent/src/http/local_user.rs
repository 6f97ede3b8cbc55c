//! Tells operators from the other users of the machine, at an agent without tokens.

use std::net::SocketAddr;

use axum::http::{HeaderMap, HeaderName, StatusCode};

use super::error_response::ErrorResponse;
use crate::catalog::caller::CallerMachine;
use crate::connections::ClientOrigin;
use crate::listeners;
use tidings::internal::machine::{names_owners, owner_of_connection};

/// Every request of a health check has this header. Any user can register a check, and so write a request that comes
/// from the agent's user.
pub(crate) const CHECK_HEADER: HeaderName = HeaderName::from_static("x-tidings-check");

const ROOT: u32 = 0;

/// In a user namespace, all users that it does not map have this id.
const OVERFLOW_USER: u32 = 65_534;

tokio::task_local! {
    static CURRENT: LocalUser;
}

/// Why an agent on Linux cannot tell its local users apart.
pub const USERS_ARE_HIDDEN: &str = "the agent may use neither netlink nor /proc/self/net to learn which user asks; allow \
    AF_NETLINK, or start it with --http-tokens";

/// How the agent learns which user owns a connection.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum UserSource {
    /// Only Linux names users.
    #[default]
    OtherSystem,
    Netlink,
    Proc,
    /// A sandbox forbids both.
    Hidden,
}

impl UserSource {
    /// `port` is one at which the caller listens.
    pub fn find(port: u16) -> Self {
        if !cfg!(target_os = "linux") {
            Self::OtherSystem
        } else if names_owners(port) {
            Self::Netlink
        } else if listeners::tcp().iter().any(|one| one.addr.port() == port) {
            Self::Proc
        } else {
            Self::Hidden
        }
    }
}

/// The client of a request to an agent without tokens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LocalUser {
    /// The owner of a connection. The kernel is asked only if a request needs an operator.
    OfConnection {
        client: SocketAddr,
        server: SocketAddr,
        source: UserSource,
    },
    HealthCheck,
    /// The request has come over no connection.
    Unnamed,
}

impl LocalUser {
    pub fn of(origin: &ClientOrigin, headers: &HeaderMap) -> Self {
        match origin.ends {
            _ if headers.contains_key(CHECK_HEADER) => Self::HealthCheck,
            Some([client, server]) => Self::OfConnection { client, server, source: origin.users },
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
        let (client, server, source) = match self {
            Self::OfConnection { client, server, source } => (client, server, source),
            Self::HealthCheck => return Err(refusal(action, "a health check")),
            Self::Unnamed => return Ok(false),
        };
        let owner = match source {
            UserSource::Netlink => owner_of_connection(client, server).map_err(|error| {
                ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, format!("cannot tell the client's user: {error}"))
            })?,
            UserSource::Proc => listeners::owner_of_connection(client, server),
            UserSource::Hidden if is_of_this_machine(client, server) => {
                return Err(not_operator(format!("{action} needs a token, because {USERS_ARE_HIDDEN}")));
            }
            UserSource::Hidden | UserSource::OtherSystem => return Ok(false),
        };
        match owner {
            Some(user) if user == ROOT || is_own(user) => Ok(true),
            Some(OVERFLOW_USER) if !maps_all_users() => Err(not_operator(format!(
                "{action} is for the agent's user: it runs in a user namespace, as in a rootless container, which hides \
                 all other users, also the host's root; ask as the user that has started it, or give it --http-tokens"
            ))),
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
        Err(not_operator(format!(
            "{action} needs a token, because the agent cannot tell which user asks; start it with --http-tokens, or on \
             Linux ask as root on its machine"
        )))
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
    not_operator(format!(
        "{action} is for root and the agent's user, not for {client}; use sudo, or start the agent with --http-tokens \
         and give a token with the scope write"
    ))
}

fn not_operator(text: String) -> ErrorResponse {
    ErrorResponse::new(StatusCode::FORBIDDEN, text).with_code("not_operator")
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn without_netlink_the_user_comes_from_proc_and_without_both_no_local_user_is_an_operator() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        let stream = TcpStream::connect(server).unwrap();
        let client = stream.local_addr().unwrap();
        let ask = |client, source| LocalUser::OfConnection { client, server, source }.require_operator("this");
        assert!(ask(client, UserSource::Proc).unwrap());
        assert!(ask(SocketAddr::new(client.ip(), 1), UserSource::Proc).is_err());
        assert!(ask(client, UserSource::Hidden).unwrap_err().text.contains("AF_NETLINK"));
    }
}
