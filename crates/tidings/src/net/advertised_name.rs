//! Resolves the host name that a member advertises, at its start and while it runs.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::advertise::AdvertiseError;
use crate::NODE_LOG;
use crate::host::interfaces;
use crate::host::tcp::look_up;

/// How often the name is resolved while the member runs.
const FOLLOW_EVERY: Duration = Duration::from_secs(5);

/// How often a start tries a name that does not resolve. The name of a new pod appears only after some seconds.
const RETRY_EVERY: Duration = Duration::from_secs(1);

/// The first address of the name. Waits up to `patience` for the name to resolve.
pub(crate) async fn resolve_first(name: &str, patience: Duration) -> Result<IpAddr, AdvertiseError> {
    let began = Instant::now();
    let mut has_warned = false;
    loop {
        match addresses_of(name).await {
            Err(error @ AdvertiseError::Unresolved { .. }) if began.elapsed() + RETRY_EVERY < patience => {
                if !std::mem::replace(&mut has_warned, true) {
                    tracing::warn!(target: NODE_LOG, "{error}; trying again for {patience:?}");
                }
                sleep(RETRY_EVERY).await;
            }
            result => return result.map(|all| all[0]),
        }
    }
}

/// Sends a new address to `tell` when the name no longer has the present one. A failed lookup changes nothing.
pub(crate) async fn follow(name: String, mut present: SocketAddr, bound: IpAddr, tell: mpsc::Sender<SocketAddr>) {
    let mut last_error = None;
    while !tell.is_closed() {
        sleep(FOLLOW_EVERY).await;
        let found = addresses_of(&name).await;
        if let Some(error) = found.as_ref().err().filter(|error| last_error.as_ref() != Some(*error)) {
            tracing::warn!(target: NODE_LOG, "{error}; the advertised address {present} stays");
        }
        last_error = found.as_ref().err().cloned();
        let all = found.unwrap_or_default();
        let next = all.iter().find(|ip| ip.is_ipv4() || bound.is_ipv6()).filter(|_| !all.contains(&present.ip()));
        if let Some(ip) = next {
            present.set_ip(*ip);
            // Sending fails only if the driver has ended.
            let _ = tell.send(present).await;
        }
    }
}

/// The addresses beyond loopback, at least one. IPv4 comes first, and this machine's own bridges come last.
async fn addresses_of(name: &str) -> Result<Vec<IpAddr>, AdvertiseError> {
    let unresolved = |error: std::io::Error| AdvertiseError::Unresolved { name: name.into(), cause: error.to_string() };
    let found = look_up(&format!("{name}:0")).await.map_err(unresolved)?;
    let mut all: Vec<_> = found.iter().map(|addr| addr.ip().to_canonical()).collect();
    all.retain(|ip| !ip.is_loopback() && !ip.is_unspecified());
    // The name of a machine often gives all its addresses.
    let mut own = interfaces::addresses().unwrap_or_default();
    interfaces::add_facts(&mut own, &[], &[]);
    all.sort_by_key(|ip| (own.iter().any(|one| one.ip == *ip && !one.may_lead_outside()), ip.is_ipv6()));
    if all.is_empty() { Err(AdvertiseError::OnlyLoopback(name.to_owned())) } else { Ok(all) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_name_that_gives_only_loopback_is_refused_at_once() {
        let refused = resolve_first("localhost", Duration::MAX).await;
        assert_eq!(refused, Err(AdvertiseError::OnlyLoopback("localhost".to_owned())));
    }
}
