//! The kinds of checks, and the settings of each kind.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::error::{check_bytes, check_endpoint, check_parts, check_span};
use super::url::CheckUrl;
use super::{CHECK_NAME_BYTES_MAX, CHECK_TEXT_BYTES_MAX, CheckError, CheckOutcome, HttpCheck};

/// What a check does to get its result.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
#[non_exhaustive]
pub enum CheckKind {
    /// The service reports its level. Without a report for `ttl`, the check is critical.
    Ttl {
        /// How long a report is valid.
        ttl: Duration,
    },
    /// A client reports the level, which then stays until the next report.
    Told,
    /// Sends an HTTP request.
    Http(HttpCheck),
    /// Opens a TCP connection.
    Tcp {
        /// `HOST:PORT`.
        addr: String,
    },
    /// Sends a UDP datagram and watches for a refusal.
    Udp(UdpCheck),
    /// Calls `grpc.health.v1.Health/Check`.
    Grpc(GrpcCheck),
    /// Takes over the state of another instance or member.
    Alias(AliasCheck),
    /// Runs a command and judges its exit code. Accepted only from the agent's own configuration, never over a network.
    /// Not saved in the data directory.
    #[serde(skip)]
    Command(CommandLine),
    /// Calls a function of this program. Not saved in the data directory.
    #[serde(skip)]
    Function(Function),
    /// A kind of check that this agent cannot run. The level is warning.
    Unsupported {
        /// The kind that was requested.
        what: String,
    },
}

impl CheckKind {
    /// Returns the name of the kind.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Ttl { .. } => "ttl",
            Self::Told => "told",
            Self::Http(_) => "http",
            Self::Tcp { .. } => "tcp",
            Self::Udp(_) => "udp",
            Self::Grpc(_) => "grpc",
            Self::Alias(_) => "alias",
            Self::Command(_) => "command",
            Self::Function(_) => "function",
            Self::Unsupported { .. } => "unsupported",
        }
    }

    /// Whether the agent has nothing to run for this kind, because the level is reported, is fixed, or follows from the
    /// state of another instance or member.
    pub const fn is_level_reported(&self) -> bool {
        matches!(self, Self::Ttl { .. } | Self::Told | Self::Unsupported { .. } | Self::Alias(_))
    }

    /// Whether the agent runs the check at an interval.
    pub const fn runs_at_interval(&self) -> bool {
        !self.is_level_reported()
    }

    /// Whether clients may register this kind over a network. Commands and functions come only from this program and
    /// its configuration.
    pub const fn is_allowed_over_network(&self) -> bool {
        !matches!(self, Self::Command(_) | Self::Function(_))
    }

    /// Names the first part of the request that may hold a secret.
    pub fn secret_part(&self) -> Option<&'static str> {
        let has_secret = |url: CheckUrl| url.credentials().is_some() || url.parameters().next().is_some();
        match self {
            Self::Http(http) if CheckUrl::parse(&http.url).ok().is_none_or(has_secret) => {
                Some("a URL with a user or a query")
            }
            Self::Http(http) if !http.headers.is_empty() => Some("headers"),
            Self::Http(http) if !http.body.is_empty() => Some("a body"),
            Self::Udp(udp) if !udp.payload.is_empty() => Some("a payload"),
            Self::Command(command) if !command.args.is_empty() => Some("arguments"),
            _ => None,
        }
    }

    pub(super) fn check(&self) -> Result<(), CheckError> {
        match self {
            Self::Ttl { ttl } => check_span("ttl", *ttl),
            Self::Told | Self::Function(_) => Ok(()),
            Self::Http(http) => http.check(),
            Self::Tcp { addr } => check_endpoint("tcp", addr),
            Self::Udp(udp) => {
                check_bytes("udp payload", &udp.payload, CHECK_TEXT_BYTES_MAX)?;
                check_endpoint("udp", &udp.addr)
            }
            Self::Grpc(grpc) => {
                check_bytes("grpc service", &grpc.service, CHECK_NAME_BYTES_MAX)?;
                check_endpoint("grpc", &grpc.addr)
            }
            Self::Alias(alias) => {
                if alias.instance.is_none() && alias.member.is_none() {
                    return Err(CheckError::Empty { what: "alias" });
                }
                let texts = [("alias instance", &alias.instance), ("alias member", &alias.member)];
                texts.iter().try_for_each(|(what, text)| {
                    text.as_deref().map_or(Ok(()), |text| check_bytes(what, text, CHECK_NAME_BYTES_MAX))
                })
            }
            Self::Command(command) => {
                if command.program.is_empty() {
                    return Err(CheckError::Empty { what: "command" });
                }
                check_parts("command arguments", command.args.len())
            }
            Self::Unsupported { what } => check_bytes("unsupported", what, CHECK_NAME_BYTES_MAX),
        }
    }
}

/// How the certificate of a TLS server is verified.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct TlsVerification {
    /// Whether any certificate is accepted.
    pub skips_verify: bool,
    /// The name that the certificate must have. By default, this is the host of the checked address.
    pub server_name: Option<String>,
}

/// The datagram of a UDP check.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UdpCheck {
    /// The receiver, as `HOST:PORT`.
    pub addr: String,
    /// The content of the datagram. May be empty.
    #[serde(default)]
    pub payload: String,
    /// Whether the check is critical if no answer arrives. If false, only a refused datagram is critical, and a run
    /// without an answer takes the whole timeout.
    #[serde(default)]
    pub must_answer: bool,
}

/// The server of a gRPC check, which calls `grpc.health.v1.Health/Check`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GrpcCheck {
    /// The server, as `HOST:PORT`.
    pub addr: String,
    /// The service to ask for. If it is empty, the check asks for the whole server.
    #[serde(default)]
    pub service: String,
    /// How the certificate of the server is verified. `None` for a connection without TLS.
    pub tls: Option<TlsVerification>,
}

/// The instance or member whose state an alias check takes over.
///
/// Without `member`, this is an instance of this agent. Without `instance`, the check passes while the member is
/// reachable. Two checks that are aliases of each other keep their initial level.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AliasCheck {
    /// The id of the instance.
    pub instance: Option<String>,
    /// The name of the member.
    pub member: Option<String>,
}

/// The command of a check. Exit code 0 is passing, 1 is warning, and every other code is critical. The command runs
/// without a shell, in its own process group. At the timeout the whole group is killed.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct CommandLine {
    /// The path or name of the program.
    pub program: String,
    /// The arguments of the program.
    pub args: Vec<String>,
}

type CheckFuture = Pin<Box<dyn Future<Output = CheckOutcome> + Send>>;

/// A function of this program that returns the result of a check. See [`Check::function`](super::Check::function).
#[derive(Clone)]
pub struct Function(pub(super) Arc<dyn Fn() -> CheckFuture + Send + Sync>);

impl Function {
    /// Begins one run.
    #[doc(hidden)]
    pub fn call(&self) -> CheckFuture {
        (self.0)()
    }
}

impl Default for Function {
    fn default() -> Self {
        Self(Arc::new(|| Box::pin(async { CheckOutcome::critical("no function") })))
    }
}

impl PartialEq for Function {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Function")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::Check;

    #[test]
    fn a_command_is_never_written_down() {
        let check = Check::new(CheckKind::Command(CommandLine { program: "true".into(), args: Vec::new() }));
        assert!(serde_json::to_string(&check).is_err());
        let text = serde_json::to_string(&Check::tcp("h:1")).expect("it is written");
        assert_eq!(serde_json::from_str::<Check>(&text).expect("it is read"), Check::tcp("h:1"));
        let forged = text.replace("\"tcp\"", "\"command\"").replace("\"addr\":\"h:1\"", "\"program\":\"true\"");
        assert!(serde_json::from_str::<Check>(&forged).is_err());
    }
}
