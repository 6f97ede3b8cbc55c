//! Compares the address at which an instance is published with the listeners of this machine.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use tidings::internal::machine::is_foreign;
use tidings_core::collect::CollectTree as _;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::Listener;
use crate::connector::tcp;

/// Time limit for resolving a name of this machine, and for connecting to it.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// The most addresses that a message names.
const NAMED_MAX: usize = 3;

/// The beginning of the reason why a server with [restricted](Listener::is_restricted) listeners gets no calls.
pub const LISTENS_ONLY_ON: &str = "listens only on";

/// A port of this machine. A host name can stand for several of its addresses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LocalAddress(Vec<SocketAddr>);

impl LocalAddress {
    /// Resolves `HOST:PORT`. `None` if it is not this machine's, as behind a port mapping.
    pub async fn resolve(address: &str) -> Option<Self> {
        let all = timeout(ANSWER_WITHIN, lookup_host(address)).await.ok()?.ok()?;
        let all = all.map(|addr| SocketAddr::new(addr.ip().to_canonical(), addr.port()));
        let is_local = |addr: &SocketAddr| addr.ip().is_unspecified() || !is_foreign(addr.ip());
        let local: Vec<_> = all.filter(|addr| addr.port() != 0).filter(is_local).collect();
        (!local.is_empty()).then_some(Self(local))
    }

    /// Those of these listeners that callers may reach.
    pub fn reached(&self, listeners: &[Listener]) -> Vec<Listener> {
        listeners.iter().filter(|one| self.0.iter().any(|addr| one.covers(*addr))).copied().collect()
    }

    /// Those of these listeners that have its port, if all of them are restricted and none is reached.
    pub fn only_restricted(&self, listeners: &[Listener]) -> Option<Vec<Listener>> {
        let has_port = |one: &&Listener| self.0.iter().any(|addr| addr.port() == one.addr.port());
        let at_port: Vec<Listener> = listeners.iter().filter(has_port).copied().collect();
        let is_restricted = !at_port.is_empty() && at_port.iter().all(Listener::is_restricted);
        (is_restricted && self.reached(&at_port).is_empty()).then_some(at_port)
    }

    /// Says so if a server has this port only on loopback or IPv6, and this address refuses connections. The server has
    /// the listeners `own`, the machine has `all`, and the address was resolved from `published`.
    pub async fn why_restricted(&self, published: &str, own: &[Listener], all: &[Listener]) -> Option<String> {
        let at_port = in_words(&self.only_restricted(own)?);
        let why = || format!("{LISTENS_ONLY_ON} {at_port}, so callers are refused; let it listen on {published}");
        self.refuses(all).await.then(why)
    }

    /// Whether connections are refused. Without a listener, a rule of the firewall may still redirect them.
    pub async fn refuses(&self, listeners: &[Listener]) -> bool {
        if !self.reached(listeners).is_empty() {
            return false;
        }
        let connected = timeout(ANSWER_WITHIN, tcp::probe(&self.0[..])).await;
        matches!(connected, Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused)
    }
}

/// The addresses of some listeners, for a message.
pub fn in_words(listeners: &[Listener]) -> String {
    let addresses: BTreeSet<(SocketAddr, bool)> =
        listeners.iter().map(|one| (one.addr, one.is_ipv6_only)).collect_tree();
    let name = |&(addr, is_ipv6_only): &(SocketAddr, bool)| match is_ipv6_only {
        true => format!("{addr} without IPv4"),
        false => addr.to_string(),
    };
    let named: Vec<String> = addresses.iter().take(NAMED_MAX).map(name).collect();
    match addresses.len() - named.len() {
        0 => named.join(", "),
        more => format!("{} and {more} more", named.join(", ")),
    }
}
