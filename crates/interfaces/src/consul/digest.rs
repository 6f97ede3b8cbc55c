//! Hashes of the responses of `/v1`, for their change indexes.

use std::borrow::Cow;
use std::hash::{Hash as _, Hasher as _};
use std::io;
use std::sync::Arc;

use serde::Serialize;
use xxhash_rust::xxh3::Xxh3Default;

use super::conversion::ConsulShapes;
use super::shape::{ConsulCheck, ServiceEntry};
use super::summaries::{ExternalInstances, ShownHash};
use tidings_agent_runtime::catalog::index::{ScopedSubject, WatchedSubject};
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::catalog::regions::abroad_hash;
use tidings_agent_runtime::formats::consul_original::ConsulOriginal;
use tidings_core::view::{Members, Service, ServiceInstance, ViewReader};

/// A hash of the response about a subject. Leaves out the output of checks, so that a change of the output wakes no
/// client.
///
/// The lists of services and of checks also count every registration, as in Consul. APISIX and fabio watch only these
/// two, and read the instances again when one changes.
pub(super) fn digest(shapes: &ConsulShapes, ScopedSubject { subject, scope }: ScopedSubject<'_>) -> u64 {
    let mut hasher = ResponseHasher { shapes, hash: Xxh3Default::new() };
    let reader = shapes.reader.scoped(scope.clone());
    match subject {
        WatchedSubject::Service(name) => {
            for service in shapes.spellings.services(name, scope) {
                let hash = |one: ListedInstance<'_>| {
                    let mut hasher = ResponseHasher { shapes, hash: Xxh3Default::new() };
                    hasher.add(&(without_output(shapes.entry(one)), one.is_last_resort()));
                    hasher.hash.finish()
                };
                let hashes = shapes.entry_hashes.values(&service, listed(&service), shapes.local_state_hasher(), hash);
                hashes.hash(&mut hasher.hash);
            }
        }
        WatchedSubject::Services => return shapes.summaries.registration_hashes.hash(scope, registrations_hash),
        WatchedSubject::Members => return nodes_hash(shapes),
        WatchedSubject::Abroad => return abroad_hash(&reader),
        WatchedSubject::Checks => {
            hasher.add_member_checks(&reader);
            let of_part = |part: &Arc<Service>| {
                let checks = shown_hash(shapes, part, |hasher, entry| hasher.add(&(&entry.checks, entry.gets_calls)));
                ShownHash { hash: checks.hash ^ registrations_hash(part), ..checks }
            };
            hasher.hash.write_u64(shapes.summaries.check_hashes.hash(scope, of_part));
        }
        WatchedSubject::All => {
            hasher.hash.write_u64(nodes_hash(shapes));
            hasher.add_member_checks(&reader);
            let of_part =
                |part: &Arc<Service>| shown_hash(shapes, part, |hasher, entry| hasher.add(&(entry, entry.gets_calls)));
            hasher.hash.write_u64(shapes.summaries.entry_hashes.hash(scope, of_part));
        }
    }
    hasher.hash.finish()
}

/// A hash of what `add` takes from each entry.
fn shown_hash(
    shapes: &ConsulShapes,
    part: &Arc<Service>,
    add: impl Fn(&mut ResponseHasher<'_>, &ServiceEntry<'_>),
) -> ShownHash {
    let mut hasher = ResponseHasher { shapes, hash: Xxh3Default::new() };
    listed(part).for_each(|one| add(&mut hasher, &without_output(shapes.entry(one))));
    let own = shapes.own_id();
    ShownHash { hash: hasher.hash.finish(), is_local: part.packed().any(|one| one.member.peer.id == own) }
}

fn nodes_hash(shapes: &ConsulShapes) -> u64 {
    let external = shapes.summaries.external.hash(shapes.reader.scope(), ExternalInstances::of);
    let is_same = |a: &(Arc<Members>, u64), b: &(Arc<Members>, u64)| Arc::ptr_eq(&a.0, &b.0) && a.1 == b.1;
    shapes.summaries.nodes_hash.of((shapes.reader.members(), external), is_same, |(members, _)| {
        let mut hasher = ResponseHasher { shapes, hash: Xxh3Default::new() };
        members.iter().for_each(|member| hasher.add(&shapes.member(member)));
        hasher.add(&shapes.external_nodes(&shapes.external_services()));
        hasher.hash.finish()
    })
}

/// A sum, because the order of the instances changes with their health.
fn registrations_hash(service: &Arc<Service>) -> u64 {
    listed(service).map(|listed| registration_hash(listed.one)).fold(0, u64::wrapping_add)
}

fn without_output(mut entry: ServiceEntry<'_>) -> ServiceEntry<'_> {
    entry.checks.iter_mut().for_each(|check| check.output = Cow::Borrowed(""));
    entry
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
    hash: Xxh3Default,
}

impl ResponseHasher<'_> {
    fn add(&mut self, object: &impl Serialize) {
        serde_json::to_writer(self, object).expect("keys are text, and hashing never fails");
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
