//! `/v2/address-mismatches`: the configured instances whose callers may not reach their program. An agent does not know
//! the processes of a service, so the program is the one that its checks reach.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use futures_util::{StreamExt as _, stream};
use tidings_core::collect::CollectTree as _;
use tokio::sync::OnceCell;

use super::json::ok;
use super::types::{AddressMismatchJson, AddressMismatchesJson};
use crate::state::HttpState;
use tidings_agent_runtime::checks::CheckKind;
use tidings_agent_runtime::listeners::{self, Listener, LocalAddress, in_words};
use tidings_agent_runtime::services::{LocalInstance, Origin};
use tidings_registrations::checks::url::{CheckUrl, UrlOrigin};

/// The number of instances whose names are resolved at once.
const EXAMINED_AT_ONCE: usize = 32;

pub(super) async fn list(State(http): State<Arc<HttpState>>) -> Response {
    let machine = MachineSockets { tcp: listeners::tcp(), udp: listeners::udp(), by_process: OnceCell::new() };
    let configured = http.services.instances().into_iter().filter(|local| local.origin == Origin::Program);
    let examinations: Vec<_> = configured.map(|local| machine.mismatch(local)).collect();
    let found: Vec<_> = stream::iter(examinations).buffered(EXAMINED_AT_ONCE).collect().await;
    ok(&AddressMismatchesJson { mismatches: found.into_iter().flatten().collect() })
}

struct MachineSockets {
    tcp: Vec<Listener>,
    udp: Vec<Listener>,
    /// The sockets of each process that this user may inspect.
    by_process: OnceCell<Vec<BTreeSet<u64>>>,
}

impl MachineSockets {
    async fn mismatch(&self, local: Arc<LocalInstance>) -> Option<AddressMismatchJson> {
        let published = local.instance.address.to_string();
        let address = LocalAddress::resolve(&published).await.filter(|one| one.reached(&self.udp).is_empty())?;
        let program = match address.only_restricted(&self.tcp) {
            Some(at_port) => at_port,
            None => self.checked_listeners(&local).await?,
        };
        let refused = address.refuses(&self.tcp).await;
        if !refused && !self.have_different_processes(&address.reached(&self.tcp), &program).await {
            return None;
        }
        let there = if refused { "which refuses connections" } else { "where another process listens" };
        let instance = local.instance.id.to_string();
        let found =
            format!("{instance} is published at {published}, {there}; its program listens on {}", in_words(&program));
        Some(AddressMismatchJson { instance, refused, found })
    }

    /// The listeners of this machine that the checks of an instance reach, if there are any.
    async fn checked_listeners(&self, local: &LocalInstance) -> Option<Vec<Listener>> {
        let mut reached = Vec::new();
        for check in &local.checks {
            if let Some(target) = target_of(&check.check.kind)
                && let Some(address) = LocalAddress::resolve(&target).await
            {
                reached.extend(address.reached(&self.tcp));
            }
        }
        (!reached.is_empty()).then_some(reached)
    }

    /// False if the processes of either are hidden.
    async fn have_different_processes(&self, first: &[Listener], second: &[Listener]) -> bool {
        if first.iter().any(|listener| second.contains(listener)) {
            return false;
        }
        let read = || listeners::processes().into_iter().flatten().filter_map(listeners::sockets_of).collect();
        let all =
            self.by_process.get_or_init(|| async { tokio::task::spawn_blocking(read).await.unwrap_or_default() }).await;
        let [first, second] = [first, second].map(|listeners| -> BTreeSet<usize> {
            (0..all.len()).filter(|at| listeners.iter().any(|one| all[*at].contains(&one.inode))).collect_tree()
        });
        !first.is_empty() && !second.is_empty() && first.is_disjoint(&second)
    }
}

/// The `HOST:PORT` to which a check connects over TCP.
fn target_of(kind: &CheckKind) -> Option<String> {
    match kind {
        CheckKind::Tcp { addr } => Some(addr.clone()),
        CheckKind::Grpc(grpc) => Some(grpc.addr.clone()),
        CheckKind::Http(http) => {
            let UrlOrigin { host, port, .. } = CheckUrl::parse(&http.url).ok()?.origin;
            Some(format!("{host}:{port}"))
        }
        _ => None,
    }
}
