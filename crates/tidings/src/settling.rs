//! Compares the view of a member in a test with what is true.

use std::collections::BTreeMap;
use std::sync::Arc;

use tidings_core::membership::{MemberState, NodeId};
use tidings_core::records::{Instance, Key};

use crate::registry::{LookupScope, Registry};

/// What `observer` has not noticed yet about the member with this id and name; `None` if it is up to date. `reached`
/// is that member, if it runs and the observer can reach it.
pub(crate) fn unknown_to(observer: &Registry, id: NodeId, name: &str, reached: Option<&Registry>) -> Option<String> {
    let members = observer.members();
    let is_listed = members.iter().any(|member| member.peer.id == id && member.state == MemberState::Reachable);
    // The view has the members a moment before the snapshots of their services.
    let services = observer.scoped(LookupScope::all()).services();
    let mut owned =
        services.iter().flat_map(|service| service.all()).filter(|one| one.is_present && one.member.peer.id == id);
    if owned.any(|one| (one.member.state == MemberState::Reachable) != is_listed) {
        return Some(format!("the state of {name:?} in lookups"));
    }
    match (reached, is_listed) {
        (Some(_), false) => Some(format!("that {name:?} is reachable")),
        (None, true) => Some(format!("that {name:?} is not reachable")),
        (Some(owner), true) if instances_of(observer, id) != instances_of(owner, id) => {
            Some(format!("the current instances of {name:?}"))
        }
        (Some(owner), true) if values_of(observer, id) != values_of(owner, id) => {
            Some(format!("the current values of {name:?}"))
        }
        _ => None,
    }
}

/// The values of `owner` in the view of `member`.
fn values_of(member: &Registry, owner: NodeId) -> BTreeMap<Arc<str>, bytes::Bytes> {
    let values = member.values();
    let owned = values.iter().filter(|value| value.member.peer.id == owner);
    owned.map(|value| (Arc::clone(&value.key), value.data.clone())).collect()
}

/// The registered instances of `owner` in the view of `member`.
pub(crate) fn instances_of(member: &Registry, owner: NodeId) -> BTreeMap<Key, Arc<Instance>> {
    let services = member.scoped(LookupScope::all()).services();
    let all = services.iter().flat_map(|service| service.all());
    let owned = all.filter(|one| one.is_present && one.member.peer.id == owner);
    owned.map(|one| (one.instance.id.clone(), Arc::clone(&one.instance))).collect()
}
