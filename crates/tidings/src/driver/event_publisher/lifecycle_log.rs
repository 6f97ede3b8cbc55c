//! Logs at the level `info` what happens to a member: its start, its join, and the loss and return of the services that
//! its program uses.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::LIFECYCLE_LOG;
use crate::driver::SharedDriverState;
use tidings_core::membership::MemberState;
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, View, ViewReader};

/// How many used services are remembered. One that is dropped for another is remembered again before its next loss.
const LOGGED_SERVICES_MAX: usize = 4_096;

/// Compares the view before and after each publication. It runs on the member's thread, so lookups pay nothing for it.
pub(super) struct LifecycleLog {
    member: Arc<str>,
    reader: ViewReader,
    has_joined: bool,
    /// Whether each used service has a healthy instance.
    used: BTreeMap<UsedService, bool>,
}

impl LifecycleLog {
    /// Logs the start of the member.
    pub(super) fn start(shared: &SharedDriverState) -> Self {
        let member = Arc::clone(&shared.name);
        tracing::info!(target: LIFECYCLE_LOG, %member, cluster = %shared.cluster, address = %shared.peer().addr,
            "started");
        Self { member, reader: shared.reader.scoped(LookupScope::all()), has_joined: false, used: BTreeMap::new() }
    }

    /// Remembers the healthy services that the program has read, and that are about to change. The view itself forgets
    /// that a service was read when its last instance goes.
    pub(super) fn before_publication(&mut self, view: &View) {
        if !tracing::enabled!(target: LIFECYCLE_LOG, tracing::Level::INFO) {
            return;
        }
        let read = view.unpublished_services().filter(|name| self.reader.is_read(name));
        for service in read.filter_map(|name| self.reader.service(name)) {
            for part in service.parts().iter().filter(|part| part.healthy_len() > 0) {
                if self.used.len() >= LOGGED_SERVICES_MAX {
                    self.used.pop_first();
                }
                self.used.insert(UsedService::of(part), true);
            }
        }
    }

    /// Logs what the publication of these services has changed.
    pub(super) fn after_publication(&mut self, view: &View, published: &[Arc<Service>]) {
        if !self.has_joined && view.knows_others() {
            self.has_joined = true;
            let members = self.reader.members().iter().filter(|one| one.state == MemberState::Reachable).count();
            tracing::info!(target: LIFECYCLE_LOG, member = %self.member, members, "joined the cluster");
        }
        for service in published {
            self.log_loss_or_return(service);
        }
    }

    fn log_loss_or_return(&mut self, now: &Arc<Service>) {
        let (member, service) = (&self.member, now.name());
        let first = UsedService { name: Arc::clone(service), namespace: None, group: None };
        for (used, was_healthy) in self.used.range_mut(first..).take_while(|(used, _)| used.name == *service) {
            let (namespace, group) = (used.namespace.as_deref(), used.group.as_deref());
            let healthy = now.within_or_empty(&LookupScope::of(namespace, group)).healthy_len();
            let change = match (*was_healthy, healthy > 0) {
                (true, false) => "has lost its last healthy instance",
                (false, true) => "is back",
                _ => continue,
            };
            *was_healthy = healthy > 0;
            tracing::info!(target: LIFECYCLE_LOG, %member, namespace, group, "the service {service:?} {change}");
        }
    }
}

/// A service within one namespace and one group. Instances elsewhere do not take its calls.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct UsedService {
    name: Arc<str>,
    namespace: Option<String>,
    group: Option<String>,
}

impl UsedService {
    fn of(part: &Service) -> Self {
        Self {
            name: Arc::clone(part.name()),
            namespace: part.namespace().map(str::to_owned),
            group: part.group().map(str::to_owned),
        }
    }
}
