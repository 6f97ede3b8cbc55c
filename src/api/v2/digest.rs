//! Hashes of the responses of `/v2`, for their change indexes.

use std::fmt::{Debug, Write};
use std::sync::Arc;

use xxhash_rust::xxh3::Xxh3Default;

use crate::catalog::index::{ResponseHash, ScopedSubject, WatchedSubject};
use crate::catalog::regions::abroad_hash;
use crate::catalog::summaries::ServiceSummaries;
use tidings_core::view::{Service, ViewReader};

/// Hashes the response about a subject. The time since a member was last heard from is left out, because it changes
/// all the time.
pub(super) fn digest(reader: ViewReader) -> Box<ResponseHash> {
    let hashes = ServiceSummaries::new(&reader);
    Box::new(move |ScopedSubject { subject, scope }: ScopedSubject<'_>| {
        let mut hasher = DebugHasher(Xxh3Default::new());
        match subject {
            WatchedSubject::Service(name) => {
                let reader = reader.scoped(scope.clone());
                for region in reader.failover_regions().iter().chain([&reader]) {
                    hasher.add(&region.service(name).as_ref().map(service_hash));
                }
            }
            WatchedSubject::Abroad => return abroad_hash(&reader),
            WatchedSubject::Members => {
                for member in reader.members().iter() {
                    hasher.add(&(member.peer, &member.name, &member.zone, member.state, &member.software, member.wire));
                    hasher.add(&(&member.tags, member.back_within, member.has_ended));
                }
            }
            WatchedSubject::Services | WatchedSubject::Checks | WatchedSubject::All => {
                hashes.within(scope, service_hash).iter().for_each(|hash| hasher.0.update(&hash.to_le_bytes()));
            }
        }
        hasher.0.digest()
    })
}

fn service_hash(service: &Arc<Service>) -> u64 {
    let mut hasher = DebugHasher(Xxh3Default::new());
    hasher.add(&(service.name(), service.kept()));
    for one in service.all() {
        hasher.add(&(&one.instance, one.is_present, one.is_kept()));
        hasher.add(&(one.member.peer.id, &one.member.name, one.member.state));
    }
    hasher.0.digest()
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
