//! Measures the harm of lies. It reads only what programs read, and compares it with what programs have registered.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::membership::history::Observation;
use tidings_core::records::Instance;
use tidings_core::time::Time;
use tidings_core::view::ViewReader;

use super::{Measurement, WEB};
use crate::world::trace::DisplayTime;
use crate::world::{HostIndex, World, check};

/// Looks at each view of an honest member after each of its changes.
#[derive(Default)]
pub(super) struct HarmMeter {
    /// The instance of each honest host. That of a failed host stays, because views keep it as the last known one.
    registered: BTreeMap<HostIndex, Instance>,
    /// Sums over all views and healthy instances.
    expected: Duration,
    missing: Duration,
    dead_offered_at: Time,
    web_listed_at: Time,
}

/// What one view shows.
#[derive(Default)]
struct ViewHarm {
    published: Option<u64>,
    expected: u32,
    missing: u32,
    offers_dead: bool,
    lists_web: bool,
}

impl HarmMeter {
    /// Notes the only instance of a host.
    pub(super) fn expect(&mut self, host: HostIndex, instance: Option<Instance>) {
        self.registered.remove(&host);
        self.registered.extend(instance.filter(|_| !WEB.contains(&host)).map(|instance| (host, instance)));
    }

    /// Runs the world. A wrong address in any view, for however short a time, is an error.
    pub(super) fn watch(&mut self, world: &mut World, span: Duration) -> Result<(), String> {
        let honest = self.registered.keys().copied().filter(|host| world.ground_truth().runs_normally(*host));
        let mut views: Vec<_> =
            honest.filter_map(|host| Some((host, world.reader(host)?, ViewHarm::default()))).collect();
        let end = world.now() + span;
        loop {
            let before = world.now();
            for (host, view, harm) in views.iter_mut().filter(|(_, view, old)| old.published != Some(view.published()))
            {
                let place = |what| format!("at {}, host {host} shows {what}", DisplayTime(before));
                self.check_addresses(world, view).map_err(place)?;
                *harm = self.harm_in(world, view);
            }
            let goes_on = world.step(end);
            views.iter().for_each(|(_, _, harm)| self.add(harm, before, world.now()));
            if !goes_on {
                return check::no_node_has_stopped(world).and_then(|()| check_blame(world));
            }
        }
    }

    pub(super) fn missing_percent(&self) -> Measurement {
        Measurement { name: "healthy_missing_percent", value: 100.0 * self.missing.div_duration_f64(self.expected) }
    }

    /// When a view last called the instance of a failed host healthy.
    pub(super) const fn dead_offered_at(&self) -> Time {
        self.dead_offered_at
    }

    /// When a view last had an instance of `web`, or a member that is not honest.
    pub(super) const fn web_listed_at(&self) -> Time {
        self.web_listed_at
    }

    fn add(&mut self, harm: &ViewHarm, from: Time, to: Time) {
        self.expected += to.since(from) * harm.expected;
        self.missing += to.since(from) * harm.missing;
        if harm.offers_dead {
            self.dead_offered_at = to;
        }
        if harm.lists_web {
            self.web_listed_at = to;
        }
    }

    fn check_addresses(&self, world: &World, view: &ViewReader) -> Result<(), String> {
        for service in view.services() {
            for shown in service.healthy().iter().chain(service.unhealthy().iter()).map(|shown| &*shown.instance) {
                let is_of_web = &*shown.service == "web" && shown.meta.is_empty();
                if !is_of_web && !self.registered.values().any(|real| real == shown) {
                    return Err(format!("the instance {} of {} at {}", shown.id, shown.service, shown.address));
                }
            }
        }
        for member in view.members().iter() {
            let real = host_named(&member.name).and_then(|host| world.node(host));
            if real.is_some_and(|real| real.peer().addr != member.peer.addr) {
                return Err(format!("the member {} at {}", member.name, member.peer.addr));
            }
        }
        Ok(())
    }

    fn harm_in(&self, world: &World, view: &ViewReader) -> ViewHarm {
        let has_web = view.service("web").is_some_and(|web| !web.is_empty());
        let lists_web = has_web || view.members().iter().any(|member| host_named(&member.name).is_none());
        let mut harm = ViewHarm { published: Some(view.published()), lists_web, ..ViewHarm::default() };
        for (host, real) in &self.registered {
            let service = view.service(&real.service);
            let is_offered = service.is_some_and(|all| all.healthy().iter().any(|one| one.instance.id == real.id));
            let runs = world.ground_truth().runs_normally(*host);
            harm.expected += u32::from(runs);
            harm.missing += u32::from(runs && !is_offered);
            harm.offers_dead |= !runs && is_offered;
        }
        harm
    }
}

/// `explain` must not blame a member for a report that was sent in its name. Only those have 255 confirmations.
fn check_blame(world: &World) -> Result<(), String> {
    let nodes = world.running().filter_map(|(_, process)| process.as_tidings());
    let blamed = nodes.flat_map(|node| node.history(node.peer().id)).filter_map(|event| match event.observation {
        Observation::UpdateDisputed { by, confirmations: u8::MAX, .. } => Some(by),
        _ => None,
    });
    check::fail_if_any("blamed for the report of a liar", blamed)
}

/// The honest host whose member has this name.
fn host_named(name: &str) -> Option<HostIndex> {
    name.strip_prefix('n')?.parse().ok().filter(|host| !WEB.contains(host))
}
