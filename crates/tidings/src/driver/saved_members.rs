//! Decides which members are saved in the data directory, so that the next start finds the cluster without seeds.

use std::net::SocketAddr;

use tidings_core::membership::NodeId;
use tidings_core::node::DOWN_KEPT;
use tidings_core::sorted_map::SortedSet;
use tidings_core::time::Time;

/// Limit on the members that are saved although they are gone, so that a later start recognises their cluster.
const DEPARTED_SAVED_MAX: usize = 1_024;

/// What the node knows of the addresses of other members.
pub(super) struct MemberAddresses {
    /// The members that the node has met, and that may still run.
    pub(super) known: Vec<(NodeId, SocketAddr)>,
    /// Those that it lists, but that have ended or are about to.
    pub(super) ending: Vec<NodeId>,
    /// The addresses that the node still tries.
    pub(super) sought: SortedSet<SocketAddr>,
}

/// The members that an earlier start has saved, and that this start has not met. They may only be down for a moment, so
/// they stay saved until they are known to be useless.
pub(super) struct UnmetMembers {
    members: Vec<(NodeId, SocketAddr)>,
    /// Since when this member knows others. Those would tell it of a member that returns.
    in_cluster_since: Option<Time>,
}

impl UnmetMembers {
    pub(super) fn new(saved: Vec<(NodeId, SocketAddr)>) -> Self {
        Self { members: saved, in_cluster_since: None }
    }

    /// The members to save: the known ones, then the unmet ones. An unmet member is dropped when it is met, when
    /// another member has its address, or when the cluster has gone on without it for as long as it lists a member that
    /// is down.
    pub(super) fn with_known(&mut self, now: Time, addresses: MemberAddresses) -> Vec<(NodeId, SocketAddr)> {
        let MemberAddresses { mut known, ending, sought } = addresses;
        self.members.retain(|(id, _)| !ending.contains(id));
        self.in_cluster_since = (!known.is_empty()).then(|| self.in_cluster_since.unwrap_or(now));
        if self.in_cluster_since.is_some_and(|since| now.since(since) >= DOWN_KEPT) {
            self.members.clear();
        }
        let (ids, taken): (SortedSet<_>, SortedSet<_>) = known.iter().copied().unzip();
        self.members.retain(|(id, address)| sought.contains(address) && !ids.contains(id) && !taken.contains(address));
        known.extend(&self.members);
        known
    }
}

/// The first of the members `met` that are not saved with an address, each once.
pub(super) fn departed_members(met: impl Iterator<Item = NodeId>, saved: &[(NodeId, SocketAddr)]) -> Vec<NodeId> {
    let mut listed = SortedSet::new();
    listed.extend(saved.iter().map(|(id, _)| *id));
    met.filter(|id| listed.insert(*id)).take(DEPARTED_SAVED_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(id: u64, port: u16) -> (NodeId, SocketAddr) {
        (NodeId(id), SocketAddr::from(([127, 0, 0, 1], port)))
    }

    fn addresses(known: &[(NodeId, SocketAddr)], sought: &[u16]) -> MemberAddresses {
        MemberAddresses {
            ending: Vec::new(),
            known: known.to_vec(),
            sought: sought.iter().map(|port| at(0, *port).1).collect(),
        }
    }

    #[test]
    fn a_saved_member_stays_until_it_is_met_is_replaced_or_has_left() {
        let mut unmet = UnmetMembers::new(vec![at(1, 1), at(2, 2), at(3, 3), at(4, 4)]);
        let (moved, successor) = (at(1, 11), at(12, 2));
        let saved = unmet.with_known(Time::ZERO, addresses(&[moved, successor], &[1, 2, 4]));
        assert_eq!(saved, [moved, successor, at(4, 4)]);
    }

    #[test]
    fn a_saved_member_expires_only_while_other_members_are_known() {
        let mut unmet = UnmetMembers::new(vec![at(1, 1)]);
        let mut saved =
            |times: u32, known: &[_]| unmet.with_known(Time::from(DOWN_KEPT * times), addresses(known, &[1]));
        assert_eq!([saved(0, &[]), saved(9, &[])], [[at(1, 1)]; 2]);
        assert_eq!(saved(10, &[at(2, 2)]), [at(2, 2), at(1, 1)]);
        assert_eq!(saved(11, &[at(2, 2)]), [at(2, 2)]);
    }
}
