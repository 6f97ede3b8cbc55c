//! Hashes of the responses of `/v2`, for their change indexes.

use std::fmt::{Debug, Write};
use std::hash::Hash as _;
use std::sync::Arc;

use xxhash_rust::xxh3::{Xxh3Default, xxh3_64};

use tidings_agent_runtime::catalog::changes::Changes;
use tidings_agent_runtime::catalog::index::{ResponseHash, ScopedSubject, WatchedSubject};
use tidings_agent_runtime::catalog::regions::abroad_hash;
use tidings_agent_runtime::catalog::summaries::{LastHash, ServiceSummaries};
use tidings_core::view::{KeepReason, Members, Service, ViewReader};

/// Hashes the response about a subject. The time since a member was last heard from is left out, because it changes
/// all the time.
pub(super) fn digest(reader: ViewReader, changes: &Arc<Changes>) -> Box<ResponseHash> {
    let (hashes, last_members) = (ServiceSummaries::new(&reader, Some(changes)), LastHash::default());
    Box::new(move |ScopedSubject { subject, scope }: ScopedSubject<'_>| match subject {
        WatchedSubject::Service(name) => {
            let (mut hasher, reader) = (Xxh3Default::new(), reader.scoped(scope.clone()));
            for region in reader.failover_regions().iter().chain([&reader]) {
                region.service(name).as_ref().map(service_hash).hash(&mut hasher);
            }
            hasher.digest()
        }
        WatchedSubject::Abroad => abroad_hash(&reader),
        WatchedSubject::Members => last_members.of(reader.members(), Arc::ptr_eq, |members| members_hash(members)),
        WatchedSubject::Services | WatchedSubject::Checks | WatchedSubject::All => hashes.hash(scope, service_hash),
    })
}

fn members_hash(members: &Members) -> u64 {
    let mut hasher = DebugHasher(Xxh3Default::new());
    for member in members {
        hasher.add(&(member.peer, &member.name, &member.zone, member.state, &member.software, member.wire));
        hasher.add(&(&member.tags, member.back_within, member.has_ended));
    }
    hasher.0.digest()
}

/// Decodes nothing.
fn service_hash(service: &Arc<Service>) -> u64 {
    let mut hasher = Xxh3Default::new();
    (service.name(), service.kept().map(KeepReason::as_str)).hash(&mut hasher);
    for one in service.packed() {
        let state = one.member.state as u64 | u64::from(one.is_present) << 8 | u64::from(one.is_kept()) << 9;
        let name = xxh3_64(one.member.name.as_bytes());
        [one.instance.content_hash(), one.member.peer.id.0, name, state].hash(&mut hasher);
        if one.instance.is_on_loopback() {
            (one.is_out_of_reach(), one.member.peer.addr.ip()).hash(&mut hasher);
        }
    }
    hasher.digest()
}

/// Hashes the debug text of values.
struct DebugHasher(Xxh3Default);

impl DebugHasher {
    fn add(&mut self, value: &dyn Debug) {
        write!(self, "{value:?}\0").expect("hashing never fails");
    }
}

impl Write for DebugHasher {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.0.update(text.as_bytes());
        Ok(())
    }
}
