//! The member that an imported instance is shown with. It is never listed among the members.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use crate::membership::{Generation, Member, NodeId, Peer};
use crate::records::PackedInstance;

/// A member with the name of the instance's node, and without an address. It is always reachable, because only the
/// source judges the instance. `None` unless the instance is an import.
pub(super) fn stand_in(id: NodeId, instance: &PackedInstance) -> Option<Arc<Member>> {
    let origin = instance.origin()?;
    let addr = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0));
    let peer = Peer { id, addr, generation: Generation::first(0), nonce: 0 };
    Some(Arc::new(Member::new(peer, Arc::clone(&origin.node))))
}
