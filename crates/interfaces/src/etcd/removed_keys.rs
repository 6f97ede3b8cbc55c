//! The keys whose removal the ledger knows. The agent may never have seen them, or may have lost them in a crash.

use std::cmp::Reverse;

use super::keyspace::KeyRange;
use tidings_agent_runtime::services::LocalServices;
use tidings_core::ledger::{Claim, IdSpace, SharedId};

/// The removed keys of a range, the latest removal first. A key can occur several times.
pub(super) fn removed_keys(services: &LocalServices, range: &KeyRange) -> Vec<Vec<u8>> {
    let (all, first) = (SharedId::prefix(IdSpace::Etcd, ""), SharedId::prefix(IdSpace::Etcd, range.start_as_text()));
    let mut removed: Vec<_> = services.with_writes(|writes| {
        let stated = writes.ledger().store.starting_at(&first);
        let within = stated.take_while(|one| key_of(&one.subject, &all).is_some_and(|key| !range.ends_before(key)));
        let removals = within.filter(|one| matches!(one.claim, Claim::Removed | Claim::Superseded));
        removals.map(|one| (one.rank, one.subject.clone())).collect()
    });
    removed.sort_unstable_by_key(|(rank, _)| Reverse(*rank));
    let keys = removed.iter().filter_map(|(_, id)| key_of(id, &all));
    keys.filter(|key| range.contains(key)).map(<[u8]>::to_vec).collect()
}

/// `None` for an id of another protocol. A control character ends the key, and the namespace follows it.
fn key_of<'i>(id: &'i SharedId, all: &SharedId) -> Option<&'i [u8]> {
    id.as_str().strip_prefix(all.as_str())?.split(char::is_control).next().map(str::as_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_id_of_etcd_has_a_key_and_its_namespace_is_no_part_of_it() {
        let (all, id) = (SharedId::prefix(IdSpace::Etcd, ""), |space| SharedId::new(space, "web/1", Some("n"), None));
        assert_eq!(key_of(&id(IdSpace::Etcd), &all), Some(&b"web/1"[..]));
        assert_eq!(key_of(&id(IdSpace::Nacos), &all), None);
    }
}
