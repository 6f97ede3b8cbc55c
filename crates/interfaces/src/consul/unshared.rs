//! Finds the instances on external nodes that belong to one member: those of a configuration.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use tidings_agent_runtime::catalog::changes::{ChangeCursor, ChangedServices, Changes};
use tidings_agent_runtime::services::EXTERNAL_NODE;
use tidings_core::view::{PackedEntry, ServiceInstance, ViewReader};

/// Remembers which services have such instances. They are few, while the catalog may have many thousand entries.
#[derive(Default)]
pub(super) struct UnsharedExternals(Mutex<KnownExternals>);

#[derive(Default)]
struct KnownExternals {
    cursor: ChangeCursor,
    services: BTreeSet<Arc<str>>,
}

impl UnsharedExternals {
    /// All such instances. This reads only their services, and those that have changed since the last call.
    pub(super) fn all(&self, changes: &Changes, reader: &ViewReader) -> Vec<ServiceInstance> {
        self.matching(changes, reader, |one| !one.instance.is_shared() && one.instance.has_meta(EXTERNAL_NODE))
    }

    fn matching(
        &self,
        changes: &Changes,
        reader: &ViewReader,
        is_such: impl Fn(&PackedEntry) -> bool,
    ) -> Vec<ServiceInstance> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut candidates = changes.since(&mut known.cursor);
        candidates.add(ChangedServices::These(std::mem::take(&mut known.services)));
        let mut found = Vec::new();
        for service in candidates.peek(reader) {
            for one in service.packed().filter(|one| is_such(one)) {
                known.services.insert(Arc::clone(service.name()));
                found.push(one.unpack());
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use tidings_agent_runtime::fallback::Fallback;
    use tidings_core::records::Instance;
    use tidings_test_support::members::{member, soon};

    #[tokio::test]
    async fn a_search_reads_only_the_services_that_matched_or_have_changed() {
        let a = member("a", &[]).await;
        let changes = Changes::start(&a, &Fallback::default());
        let externals = UnsharedExternals::default();
        let found_and_read = || {
            let read = Cell::new(0);
            let found = externals.matching(&changes, &a.reader(), |one| {
                read.set(read.get() + 1);
                one.unpack().instance.weight == 7
            });
            (found.len(), read.get())
        };
        let mut registrations = Vec::new();
        for number in 0..50 {
            registrations.push(soon(a.register(Instance::on_port(format!("s{number}"), 80).unwrap())).await.unwrap());
        }
        assert_eq!([found_and_read(), found_and_read()], [(0, 50), (0, 0)]);
        soon(registrations[0].update(|instance| instance.weight = 7)).await.unwrap();
        assert_eq!([found_and_read(), found_and_read()], [(1, 1), (1, 1)]);
        soon(registrations[0].update(|instance| instance.weight = 1)).await.unwrap();
        assert_eq!([found_and_read(), found_and_read()], [(0, 1), (0, 0)]);
    }
}
