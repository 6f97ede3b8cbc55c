//! Joins the members that a request names.

use std::borrow::Cow;
use std::net::SocketAddr;
use std::time::Duration;

use axum::http::StatusCode;

use crate::state::HttpState;
use tidings::internal::Target;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::v2::{JOIN_TARGET_CHARS_MAX, JOIN_TARGETS_MAX};
use tidings_core::records::Endpoint;

/// How long a join request waits for a member if the request does not set a time.
pub(crate) const JOIN_WAIT: Duration = Duration::from_secs(5);

/// Interval at which a join request checks whether a member has been found.
const JOIN_CHECK_EVERY: Duration = Duration::from_millis(50);

/// Resolves the targets of a join request. A target without a port gets the port of this agent. A target must be a
/// host. Only the agent's own configuration can name files and commands as targets.
pub(crate) async fn addresses(http: &HttpState, targets: &[Cow<'_, str>]) -> Result<Vec<SocketAddr>, ErrorResponse> {
    if targets.is_empty() || targets.len() > JOIN_TARGETS_MAX {
        return Err(ErrorResponse::bad_request(format!(
            "there must be 1 to {JOIN_TARGETS_MAX} targets, not {}",
            targets.len()
        )));
    }
    let mut all = Vec::new();
    for asked in targets {
        if asked.chars().count() > JOIN_TARGET_CHARS_MAX {
            return Err(ErrorResponse::bad_request(format!(
                "a target is longer than {JOIN_TARGET_CHARS_MAX} characters"
            )));
        }
        let with_port = match asked.strip_prefix("dns:").unwrap_or(asked) {
            bare if bare.parse::<std::net::IpAddr>().is_ok() || !bare.contains(':') => {
                let bare = bare.parse::<std::net::Ipv6Addr>().map_or(bare.to_owned(), |ip| format!("[{ip}]"));
                format!("{bare}:{}", http.registry.local_addr().port())
            }
            whole => whole.to_owned(),
        };
        let is_host = with_port.parse::<Endpoint>().is_ok_and(|endpoint| endpoint.port != 0);
        let target = with_port.parse::<Target>().ok().filter(|_| is_host);
        let Some(target @ Target::Host(_)) = target else {
            return Err(ErrorResponse::bad_request(format!("{asked:?} is not HOST:PORT or dns:NAME:PORT")));
        };
        let found = target.resolve().await;
        all.extend(
            found.map_err(|error| {
                ErrorResponse::new(StatusCode::CONFLICT, format!("{asked:?} has no address: {error}"))
            })?,
        );
    }
    Ok(all)
}

/// Joins the members at these targets. Waits until the first of them is known, but at most for `wait`. Returns those
/// addresses at which members are known.
pub(crate) async fn join(
    http: &HttpState,
    targets: &[Cow<'_, str>],
    wait: Duration,
) -> Result<Vec<SocketAddr>, ErrorResponse> {
    let addresses = addresses(http, targets).await?;
    join_addresses(http, addresses, wait).await
}

pub(crate) async fn join_addresses(
    http: &HttpState,
    addresses: Vec<SocketAddr>,
    wait: Duration,
) -> Result<Vec<SocketAddr>, ErrorResponse> {
    http.registry.join(addresses.iter().copied())?;
    let deadline = tokio::time::Instant::now() + wait;
    loop {
        let members = http.reader.members();
        let is_there =
            |addr: &SocketAddr| members.iter().any(|member| member.peer.addr == *addr && member.state.is_present());
        let joined: Vec<_> = addresses.iter().copied().filter(is_there).collect();
        let is_over = tokio::time::Instant::now() >= deadline || *http.closing.borrow();
        if !joined.is_empty() || is_over {
            return Ok(joined);
        }
        tokio::time::sleep(JOIN_CHECK_EVERY).await;
    }
}
