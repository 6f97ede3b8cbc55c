//! Hashes of the responses of `/v1`, for their change indexes.

use std::borrow::Cow;
use std::hash::{Hash as _, Hasher as _};
use std::io;
use std::sync::Arc;

use serde::Serialize;
use xxhash_rust::xxh3::{Xxh3, Xxh3Default};

use super::conversion::ConsulShapes;
use super::shape::{ConsulCheck, ServiceEntry};
use super::summaries::EntryHashes;
use crate::catalog::index::{ScopedSubject, WatchedSubject};
use crate::catalog::listing::listed;
use crate::catalog::regions::abroad_hash;
use crate::formats::consul_original::ConsulOriginal;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ServiceInstance, ViewReader};

/// A hash of the response about a subject. Leaves out the output of checks, so that a change of the output wakes no
/// client.
///
/// The lists of services and of checks also count every registration, as in Consul. APISIX and fabio watch only these
/// two, and read the instances again when one changes.
pub(super) fn digest(shapes: &ConsulShapes, ScopedSubject { subject, scope }: ScopedSubject<'_>) -> u64 {
    let mut hasher = ResponseHasher { shapes, hash: Xxh3::new() };
    let reader = shapes.reader.scoped(scope.clone());
    match subject {
        WatchedSubject::Service(name) => {
            for service in shapes.spellings.services(name, scope) {
                hasher.add_entries(&service);
                hasher.add(&listed(&service).map(|listed| listed.is_last_resort()).collect::<Vec<_>>());
            }
        }
        WatchedSubject::Services => {
            let hashes = shapes.summaries.registration_hashes.within(scope, registrations_hash);
            hashes.iter().for_each(|hash| hasher.hash.write_u64(**hash));
        }
        WatchedSubject::Members => hasher.add_nodes(),
        WatchedSubject::Abroad => return abroad_hash(&reader),
        WatchedSubject::Checks => {
            hasher.add_member_checks(&reader);
            entry_hashes(shapes, scope).iter().for_each(|hashes| hasher.hash.write_u64(hashes.checks));
        }
        WatchedSubject::All => {
            hasher.add_nodes();
            hasher.add_member_checks(&reader);
            entry_hashes(shapes, scope).iter().for_each(|hashes| hasher.hash.write_u64(hashes.entries));
        }
    }
    hasher.hash.finish()
}

fn entry_hashes(shapes: &ConsulShapes, scope: &LookupScope) -> Vec<Arc<EntryHashes>> {
    let hash = |part: &Arc<Service>| {
        let mut entries = ResponseHasher { shapes, hash: Xxh3::new() };
        let mut checks = ResponseHasher { shapes, hash: Xxh3::new() };
        checks.hash.write_u64(registrations_hash(part));
        for entry in entries_without_output(shapes, part) {
            entries.add(&(&entry, entry.gets_calls));
            checks.add(&(&entry.checks, entry.gets_calls));
        }
        let own = shapes.own_id();
        let is_local = part.packed().any(|one| one.member.peer.id == own);
        EntryHashes { entries: entries.hash.finish(), checks: checks.hash.finish(), is_local }
    };
    shapes.summaries.entry_hashes.renewing(scope, |hashes| hashes.is_local, hash)
}

/// A sum, because the order of the instances changes with their health.
fn registrations_hash(service: &Arc<Service>) -> u64 {
    listed(service).map(|listed| registration_hash(listed.one)).fold(0, u64::wrapping_add)
}

fn entries_without_output<'a>(
    shapes: &'a ConsulShapes,
    service: &'a Arc<Service>,
) -> impl Iterator<Item = ServiceEntry<'a>> {
    shapes.entries(service).into_iter().map(|mut entry| {
        for check in &mut entry.checks {
            check.output = Cow::Borrowed("");
        }
        entry
    })
}

/// A hash of what was registered for an instance, and where. The status is left out.
fn registration_hash(ServiceInstance { instance, member, .. }: &ServiceInstance) -> u64 {
    let mut hash = Xxh3Default::new();
    (&instance.service, &instance.id, &instance.address, &instance.addresses, &instance.tags).hash(&mut hash);
    (&instance.meta, &instance.version, &instance.zone, &instance.protocol).hash(&mut hash);
    (&instance.namespace, &instance.group, ConsulOriginal::of(instance).weights(instance)).hash(&mut hash);
    (member.peer.id, member.peer.addr, &member.name, &member.zone, &member.tags).hash(&mut hash);
    hash.finish()
}

/// Computes a hash of JSON objects.
struct ResponseHasher<'s> {
    shapes: &'s ConsulShapes,
    hash: Xxh3,
}

impl ResponseHasher<'_> {
    fn add(&mut self, object: &impl Serialize) {
        serde_json::to_writer(self, object).expect("keys are text, and hashing never fails");
    }

    fn add_nodes(&mut self) {
        let shapes = self.shapes;
        for member in shapes.reader.members().iter() {
            self.add(&shapes.member(member));
        }
        self.add(&shapes.external_nodes(&shapes.external_services()));
    }

    fn add_member_checks(&mut self, reader: &ViewReader) {
        let shapes = self.shapes;
        for member in reader.members().iter() {
            let node = shapes.member(member);
            self.add(&member.tags);
            for check in shapes.member_checks(&node, member) {
                self.add(&ConsulCheck { output: Cow::Borrowed(""), ..check });
            }
        }
    }

    fn add_entries(&mut self, service: &Arc<Service>) {
        entries_without_output(self.shapes, service).for_each(|entry| self.add(&entry));
    }
}

impl io::Write for ResponseHasher<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.hash.write(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
