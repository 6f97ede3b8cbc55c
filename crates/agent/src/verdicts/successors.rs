//! Which members were replaced by another one with their name.

use std::cmp::Ordering;
use std::sync::Arc;

use tidings_core::membership::{Member, MemberState};
use tidings_core::view::Members;

/// Like [`is_replaced`], for the members of a view. These are sorted by name, so few are compared.
pub fn is_replaced_in(member: &Member, view: &Members) -> bool {
    is_replaced(
        member,
        view.from(|other| other.name.cmp(&member.name).then(Ordering::Greater))
            .take_while(|other| other.name == member.name),
    )
}

/// Whether a member does not answer, and a reachable one among `all` has its name.
pub fn is_replaced<'a>(member: &Member, all: impl IntoIterator<Item = &'a Arc<Member>>) -> bool {
    let is_successor = |other: &Arc<Member>| {
        other.state == MemberState::Reachable && other.name == member.name && other.peer.id != member.peer.id
    };
    member.state != MemberState::Reachable && !member.name.is_empty() && all.into_iter().any(is_successor)
}
