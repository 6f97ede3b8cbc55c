//! The addresses that the node joins through, also behind a balancer.
//!
//! A balancer keeps each flow of datagrams at one member, which may be this one, or one that knows no other. So this
//! member asks such a seed again from other ports, and joins the members that answer at their own addresses.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};

use super::SharedDriverState;
use crate::NODE_LOG;
use crate::host::interfaces;
use crate::net::hello_probe::{HelloProbe, HelloSize};
use crate::net::seeds::{ResolvedSeeds, SEED_ADDRS_MAX};
use crate::trust::rotate::Trust;
use tidings_core::node::Node;
use tidings_core::sorted_map::SortedSet;
use tidings_core::time::Time;

/// The first pause between two questions to a balancer. It doubles, up to one of the next two.
const ASK_AGAIN_AFTER_MIN: Duration = Duration::from_millis(50);
const ASK_AGAIN_AFTER_MAX: Duration = Duration::from_secs(30);
const ASK_AGAIN_WHILE_ALONE_MAX: Duration = Duration::from_secs(1);

/// How long to wait for the answer to each Hello.
const ANSWERS_WITHIN: Duration = Duration::from_millis(400);

pub(super) struct SeedList {
    /// The addresses to which the join targets resolved last.
    pub(super) resolved: ResolvedSeeds,
    /// Those that the program has added since the start.
    added: SortedSet<SocketAddr>,
    /// The last unknown member that has answered behind a balancer.
    pub(super) behind_balancer: Option<SocketAddr>,
    /// Until then, a seed that leads back to this member does not make it the first of its cluster.
    founds_at: Option<Time>,
    /// The seeds at which a member has answered that advertises another address.
    aliases: watch::Sender<Vec<SocketAddr>>,
}

impl SeedList {
    pub(super) fn new(resolved: ResolvedSeeds, founds_at: Option<Time>) -> Self {
        let aliases = watch::Sender::default();
        Self { resolved, added: SortedSet::new(), behind_balancer: None, founds_at, aliases }
    }

    pub(super) fn add(&mut self, seeds: impl IntoIterator<Item = SocketAddr>) {
        self.added.extend(seeds);
        while self.added.len() > SEED_ADDRS_MAX {
            self.added.pop_first();
        }
    }

    /// What the node is told. `own` is the advertised address.
    pub(super) fn for_node(&self, own: IpAddr) -> ResolvedSeeds {
        let ResolvedSeeds { mut addrs, are_all, failures } = self.resolved.clone();
        let may_hide_others = self.founds_at.is_some() && addrs.iter().any(|seed| may_be_balancer(*seed, own));
        addrs.extend(self.added.iter().chain(&self.behind_balancer).filter(|addr| !self.resolved.addrs.contains(addr)));
        ResolvedSeeds { addrs, are_all: are_all && !may_hide_others, failures }
    }

    pub(super) const fn next_wake(&self) -> Option<Time> {
        self.founds_at
    }

    /// Follows the node. Returns whether it must be told of the seeds again, because it may now found its cluster.
    pub(super) fn follow(&mut self, now: Time, node: &Node) -> bool {
        if !node.seed_aliases().eq(self.aliases.borrow().iter().copied()) {
            self.aliases.send_replace(node.seed_aliases().collect());
        }
        let is_wait_over = self.founds_at.take_if(|at| *at <= now).is_some() && !node.is_ready();
        // A member that has answered once, and is gone, must not keep this one from founding the cluster.
        self.behind_balancer.take_if(|_| is_wait_over);
        is_wait_over
    }

    /// Call this when the node knows that the wait is over.
    pub(super) fn warn_if_founding(&self, node: &Node) {
        if self.resolved.are_all && node.has_met_only_itself() {
            tracing::warn!(target: NODE_LOG, seeds = ?*self.aliases.borrow(),
                "each join target has led back to this member, so it founds the cluster, and goes on asking; if a \
                 target is an address of this member, advertise it or leave it out, and the start will not wait");
        }
    }

    /// A task that sends the addresses of unknown members behind balancers to `tell`.
    pub(super) fn search(
        &self,
        shared: Arc<SharedDriverState>,
        trust: Trust,
        tell: mpsc::Sender<SocketAddr>,
    ) -> impl Future<Output = ()> + use<> {
        let mut aliases = self.aliases.subscribe();
        async move {
            let mut pause = ASK_AGAIN_AFTER_MIN;
            for turn in 0.. {
                let Ok(seed) = aliases.wait_for(|all| !all.is_empty()).await.map(|all| all[turn % all.len()]) else {
                    return;
                };
                if let Some(found) = unknown_member_at(seed, &shared, &trust).await {
                    // Sending fails only if the driver has ended.
                    let _ = tell.send(found).await;
                }
                tokio::time::sleep(pause).await;
                let is_alone = shared.reader.members().len() <= 1 || shared.reader.is_isolated();
                pause = (pause * 2).min(if is_alone { ASK_AGAIN_WHILE_ALONE_MAX } else { ASK_AGAIN_AFTER_MAX });
            }
        }
    }
}

/// Whether a seed has an address that this machine neither has nor advertises.
pub(super) fn may_be_balancer(seed: SocketAddr, own: IpAddr) -> bool {
    seed.ip() != own && interfaces::is_foreign(seed.ip())
}

/// Asks from a new port, which is a new flow.
async fn unknown_member_at(seed: SocketAddr, shared: &SharedDriverState, trust: &Trust) -> Option<SocketAddr> {
    if !may_be_balancer(seed, shared.peer().addr.ip()) {
        return None;
    }
    let mut trust = trust.clone();
    trust.ring.clone_from(&shared.keyring.borrow());
    let mut probe = HelloProbe::new(&shared.cluster, &trust, shared.clock.now(), seed).ok()?;
    let found = probe.ask(HelloSize::Smallest, ANSWERS_WITHIN).await.ok()?;
    let is_known = shared.reader.members().iter().any(|one| one.peer.id == found.id && one.state.is_present());
    (!is_known && found.id != shared.peer().id).then_some(found.addr)
}
