//! Hashes of the responses of `/v1`, for their change indexes.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::hash::Hasher as _;
use std::io;
use std::sync::Arc;

use serde::Serialize;
use xxhash_rust::xxh3::Xxh3;

use super::conversion::ConsulShapes;
use super::shape::{ConsulCheck, ServiceEntry};
use crate::catalog::index::{ScopedSubject, WatchedSubject};
use crate::catalog::listing::listed;
use tidings_core::view::{Service, ViewReader};

/// A hash of the response about a subject. Leaves out the output of checks, so that a change of the output wakes no
/// client.
pub(super) fn digest(shapes: &ConsulShapes, ScopedSubject { subject, scope }: ScopedSubject<'_>) -> u64 {
    let mut hasher = ResponseHasher { shapes, hash: Xxh3::new() };
    let reader = shapes.reader.scoped(scope.clone());
    match subject {
        WatchedSubject::Service(name) => {
            if let Some(service) = reader.service(name) {
                hasher.add_entries(&service);
                hasher.add(&listed(&service).map(|listed| listed.is_last_resort()).collect::<Vec<_>>());
            }
        }
        WatchedSubject::Services => {
            let services = reader.services();
            hasher.add(&ConsulShapes::tags(&services, |_| true));
            services.iter().for_each(|service| hasher.add_member_tags(service));
        }
        WatchedSubject::Members => hasher.add_nodes(),
        WatchedSubject::Checks => {
            hasher.add_member_checks(&reader);
            for service in reader.services() {
                entries_without_output(shapes, &service).for_each(|entry| hasher.add(&entry.checks));
            }
        }
        WatchedSubject::All => {
            hasher.add_nodes();
            hasher.add_member_checks(&reader);
            reader.services().iter().for_each(|service| hasher.add_entries(service));
        }
    }
    hasher.hash.finish()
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
        self.add(&shapes.external_nodes(&shapes.reader.services()));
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

    /// Adds the tags of the members that have a service, because the list of services can be filtered by them.
    fn add_member_tags(&mut self, service: &Service) {
        let tagged = service.all().iter().filter(|offered| !offered.member.tags.is_empty());
        let tagged = tagged.map(|offered| (offered.member.tags.to_string(), &offered.instance.tags));
        self.add(&tagged.collect::<BTreeSet<_>>());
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
