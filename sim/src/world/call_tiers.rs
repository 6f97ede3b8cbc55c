//! Which hosts the program of each member would call, and a log of the changes. It does not influence the simulation.

use tidings_core::effect::Event;
use tidings_core::membership::{MemberState, Peer};
use tidings_core::time::Time;

use super::{HostIndex, World};
use crate::world::process::Process;

/// The priority that a caller gives to a member of its view.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum CallTier {
    /// Suspect or unreachable. It gets calls only if no member is healthy.
    Fallback,
    Healthy,
}

/// The view of `caller` has reported something about a member on the host `callee`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TierChange {
    pub(crate) at: Time,
    pub(crate) caller: HostIndex,
    pub(crate) callee: HostIndex,
    /// `None` if the member is gone.
    pub(crate) tier: Option<CallTier>,
}

impl CallTier {
    const fn of(state: MemberState) -> Option<Self> {
        match state {
            MemberState::Reachable => Some(Self::Healthy),
            MemberState::Suspect | MemberState::Unreachable => Some(Self::Fallback),
            _ => None,
        }
    }
}

impl World {
    /// The changes since the last call. The first call turns the log on.
    pub(crate) fn take_tier_changes(&mut self) -> Vec<TierChange> {
        self.tier_changes.replace(Vec::new()).unwrap_or_default()
    }

    /// The other hosts in the view of `caller`.
    pub(crate) fn call_tiers(&self, caller: HostIndex) -> Vec<(HostIndex, CallTier)> {
        let Some(process) = self.node(caller) else { return Vec::new() };
        let tier = |peer: Peer| match process {
            Process::Tidings(_) => self.tier_of(peer, caller),
            Process::Foca(_) => Some(CallTier::Healthy),
        };
        let peers = process.present_members().into_iter();
        let tiers = peers.filter_map(|peer| self.report_log.host_of(peer).zip(tier(peer)));
        tiers.filter(|(callee, _)| *callee != caller).collect()
    }

    pub(super) fn log_tier_change(&mut self, caller: HostIndex, event: &Event) {
        let (member, mut tier) = match event {
            _ if self.tier_changes.is_none() => return,
            Event::MemberUp(member) | Event::MemberChanged(member) => (member, CallTier::of(member.state)),
            Event::MemberDown(member) | Event::MemberLeft(member) | Event::MemberForgotten(member) => (member, None),
            _ => return,
        };
        let Some(callee) = self.report_log.host_of(member.peer).filter(|callee| *callee != caller) else { return };
        // The end of a replaced member takes no calls from the new member on its host.
        if let Some(new) = self.node(callee).map(Process::peer).filter(|new| new.id != member.peer.id) {
            tier = tier.max(self.tier_of(new, caller));
        }
        let change = TierChange { at: self.now(), caller, callee, tier };
        self.tier_changes.get_or_insert_default().push(change);
    }

    /// The tier of a member in the view of `caller`.
    pub(crate) fn tier_of(&self, peer: Peer, caller: HostIndex) -> Option<CallTier> {
        match self.node(caller)? {
            // A node reports changed states in batches, so its program may know less than the node does.
            Process::Tidings(node) => CallTier::of(match self.event_view(caller) {
                Some(reported) => reported.member(peer.id)?.1,
                None => node.reachability(peer.id)?.state,
            }),
            Process::Foca(node) => node.live_members().contains(&peer).then_some(CallTier::Healthy),
        }
    }
}
