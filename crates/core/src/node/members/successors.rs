//! Successors: a member that has the name of a lost one replaces it, at any address.
//!
//! Each member decides this from its own list. A replaced member that still runs begins a new generation when it is
//! reached again, and both then warn that they share a name.

use crate::effect::Outbox;
use crate::membership::roster::{Roster, RosterEntry};
use crate::membership::{Epoch, MemberState, Peer};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// How strong the claim of a member to its name is. The larger claim wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum NameClaim {
    /// The member is silent or down. Among such members, the later start wins.
    Lost(Epoch),
    /// The member is taken to run.
    Live,
}

impl Node {
    /// Removes the unreachable and down members that have a successor.
    pub(in crate::node) fn remove_predecessors(&mut self, now: Time, out: &mut Outbox) {
        let revision = self.roster.revision();
        // A joining member may still be refused, because it learns only now which member has its name.
        if !self.is_ready() || std::mem::replace(&mut self.members.successors_revision, revision) == revision {
            return;
        }
        let has_lost = self.roster.len() > self.roster.reachable_len();
        if !has_lost || !self.roster.may_have_namesakes(&self.config.name) {
            return;
        }
        for peer in predecessors(&self.roster, &self.config.name) {
            self.remove_replaced(now, peer.id, out);
            self.contacts.remember_ended(peer.addr, now);
        }
    }
}

fn predecessors(roster: &Roster, own_name: &str) -> Vec<Peer> {
    let claims = || roster.iter().filter_map(|(_, entry)| Some((name_of(entry)?, claim_of(entry)?, *entry.peer)));
    let lost: Vec<_> = claims().filter(|(_, claim, _)| *claim != NameClaim::Live).collect();
    let mut strongest: SortedMap<_, _> = lost.iter().map(|(name, claim, _)| (*name, *claim)).collect();
    for (name, claim) in claims().map(|(name, claim, _)| (name, claim)).chain([(own_name, NameClaim::Live)]) {
        if let Some(known) = strongest.get_mut(name) {
            *known = claim.max(*known);
        }
    }
    lost.iter().filter(|(name, claim, _)| *claim < strongest[name]).map(|(_, _, peer)| *peer).collect()
}

fn name_of(entry: &RosterEntry) -> Option<&str> {
    entry.reported_record().map(|record| &*record.name)
}

fn claim_of(entry: &RosterEntry) -> Option<NameClaim> {
    match entry.state {
        MemberState::Left => None,
        _ if entry.is_alive() => Some(NameClaim::Live),
        _ => Some(NameClaim::Lost(entry.peer.epoch())),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use crate::effect::Outbox;
    use crate::membership::NodeId;
    use crate::node::Config;
    use crate::node::tests::{TestNodes, config};

    #[test]
    fn successors_at_new_addresses_start_at_once_and_end_a_suspected_partition() {
        let mut nodes = TestNodes::joined(8);
        nodes.run(Duration::from_secs(2));
        (6..=8).for_each(|n| nodes.stop(n));
        nodes.run(Duration::from_secs(10));
        assert!(nodes.node(1).partition_since().is_some());
        for n in 6..=8 {
            nodes.start(Config { name: config(n, 1, &[]).name, ..config(n + 20, 1, &[1]) });
        }
        nodes.run(Duration::from_millis(500));
        assert!((26..=28).all(|n| nodes.node(n).is_ready()), "an unreachable namesake causes no wait");
        nodes.run(Duration::from_secs(4));
        for n in (1..=5).chain(26..=28) {
            assert!((6..=8).all(|old| nodes.node(n).reachability(NodeId(old)).is_none()), "at {n}");
            assert_eq!((nodes.node(n).digest().live_members, nodes.node(n).partition_since()), (8, None), "at {n}");
        }
    }

    /// The others have forgotten the seed, so none reports it. A member that is joining publishes no failure either.
    #[test]
    fn the_successor_of_a_seed_becomes_ready_although_only_it_lists_that_seed() {
        let mut nodes = TestNodes::joined(4);
        nodes.run(Duration::from_secs(2));
        nodes.stop(2);
        nodes.start(Config { name: config(2, 1, &[]).name, ..config(22, 1, &[1, 2]) });
        nodes.run(Duration::from_millis(50));
        assert!(nodes.node(22).reachability(NodeId(2)).is_some() && !nodes.node(22).is_ready());
        let now = nodes.now();
        for n in [1, 3, 4] {
            nodes.node_mut(n).remove_replaced(now, NodeId(2), &mut Outbox::default());
        }
        nodes.run(Duration::from_secs(20));
        assert!(nodes.node(22).is_ready());
        assert!(nodes.node(22).reachability(NodeId(2)).is_none());
    }
}
