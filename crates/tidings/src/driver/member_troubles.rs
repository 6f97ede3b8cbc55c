//! What an operator should know of single members beside their states: large records, and addresses that are not
//! reached. It is not in the view, because it must wake no watcher.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::collect::CollectTree as _;
use tidings_core::grammar::size_in_words;
use tidings_core::membership::NodeId;
use tidings_core::node::Node;
use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;

use super::SharedDriverState;
use crate::NODE_LOG;

/// An owner is large if its records have more bytes. The most instances that an agent takes usually have a third.
const LARGE_OWNER_BYTES: u64 = 16 << 20;

const LOOK_EVERY: Duration = Duration::from_secs(1);

/// The troubles that a member sees at present.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct MemberTroubles {
    /// The members whose records are far larger than usual, with their size in bytes.
    pub large_owners: SortedMap<NodeId, u64>,
    /// The members that are not reached, but whose datagrams come from this other address.
    pub heard_elsewhere: SortedMap<NodeId, SocketAddr>,
    /// Whether others get the datagrams of this member, but nothing arrives at its advertised address.
    pub is_own_address_unreached: bool,
}

/// Copies the troubles to where handles read them, and logs new ones.
#[derive(Default, Debug)]
pub(super) struct TroubleWatch {
    next_at: Time,
    /// The size of each large owner in the last warning. The next one comes at twice that.
    warned_at_bytes: SortedMap<NodeId, u64>,
}

impl TroubleWatch {
    pub(super) fn look_if_due(&mut self, now: Time, node: &Node, shared: &SharedDriverState) {
        if now < self.next_at {
            return;
        }
        self.next_at = now + LOOK_EVERY;
        let troubles = MemberTroubles {
            large_owners: node.owners_larger_than(LARGE_OWNER_BYTES).collect_tree(),
            heard_elsewhere: node.heard_elsewhere().collect_tree(),
            is_own_address_unreached: node.is_own_address_unreached(),
        };
        let before = shared.troubles.load_full();
        if troubles == *before {
            return;
        }
        if troubles.is_own_address_unreached && !before.is_own_address_unreached {
            tracing::warn!(target: NODE_LOG, "other members get the datagrams of this one, but nothing arrives at its \
                advertised address {}; check --advertise, and behind NAT the conntrack entries", node.peer().addr);
        }
        self.warn_of_large_owners(&troubles.large_owners, shared);
        shared.troubles.store(Arc::new(troubles));
    }

    fn warn_of_large_owners(&mut self, owners: &SortedMap<NodeId, u64>, shared: &SharedDriverState) {
        self.warned_at_bytes.retain(|id, _| owners.contains_key(id));
        for (id, bytes) in owners {
            if self.warned_at_bytes.get(id).is_some_and(|warned| *bytes < 2 * warned) {
                continue;
            }
            self.warned_at_bytes.insert(*id, *bytes);
            let members = shared.reader.members();
            let name = members.iter().find(|one| one.peer.id == *id).map_or(id.to_string(), |one| one.name.to_string());
            tracing::warn!(target: NODE_LOG, "the records of {name} have {}, and every member keeps them in its memory; \
                find the client that registers them there, or start {name} with --instance-budget", size_in_words(*bytes));
        }
    }
}
