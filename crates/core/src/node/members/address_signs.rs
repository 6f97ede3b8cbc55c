//! Signs that an advertised address is wrong, or that a NAT in front of it has stale entries: datagrams come from a
//! member, but those to its address do not arrive. The signs are only for the operator. No address follows from them.

use std::net::SocketAddr;
use std::time::Duration;

use crate::membership::roster::RosterEntry;
use crate::membership::{MemberState, NodeId};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How long a sign counts.
const SIGN_KEPT: Duration = Duration::from_secs(10);

/// At the end of a cut, one or two Hellos may be answered before the first gossip arrives.
const ANSWERS_WITHOUT_GOSSIP_MIN: u32 = 3;

#[derive(Default, Debug)]
pub(in crate::node) struct AddressSigns {
    /// The members that are not reached, but whose gossip comes from another address than they advertise.
    heard_elsewhere: SortedMap<NodeId, (SocketAddr, Time)>,
    /// The answer to a Hello goes to the address that the Hello came from, and gossip to the advertised one.
    answers_without_gossip: u32,
    answered_at: Time,
}

impl AddressSigns {
    pub(in crate::node) fn note_gossip(&mut self, now: Time, sender: &RosterEntry, from: SocketAddr) {
        self.answers_without_gossip = 0;
        if sender.state != MemberState::Reachable && from != sender.peer.addr {
            self.heard_elsewhere.insert(sender.peer.id, (from, now));
        }
    }

    pub(in crate::node) const fn note_hello_answer(&mut self, now: Time) {
        self.answers_without_gossip = self.answers_without_gossip.saturating_add(1);
        self.answered_at = now;
    }

    pub(in crate::node) fn remove_old(&mut self, now: Time) {
        self.heard_elsewhere.retain(|_, (_, at)| now.since(*at) < SIGN_KEPT);
        if now.since(self.answered_at) >= SIGN_KEPT {
            self.answers_without_gossip = 0;
        }
    }
}

impl Node {
    /// The members that are not reached at their advertised address, each with another one that its gossip comes from.
    pub fn heard_elsewhere(&self) -> impl Iterator<Item = (NodeId, SocketAddr)> {
        let is_unreached = |id| self.roster.get(id).is_some_and(|entry| entry.state != MemberState::Reachable);
        let signs = self.members.address_signs.heard_elsewhere.iter().map(|(id, (from, _))| (*id, *from));
        signs.filter(move |(id, _)| is_unreached(*id))
    }

    /// Whether other members get the datagrams of this one, but nothing arrives at its advertised address.
    pub fn is_own_address_unreached(&self) -> bool {
        self.is_cut_off() && self.members.address_signs.answers_without_gossip >= ANSWERS_WITHOUT_GOSSIP_MIN
    }
}
