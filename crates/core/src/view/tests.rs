use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::scope::LookupScope;
use super::*;
use crate::effect::{Event, GoneReason, Partition, Report};
use crate::membership::{Generation, LastHeard, Member, MemberState, NodeId, Peer};
use crate::records::{Instance, InstanceStatus, Key, PackedInstance};
use crate::time::Time;

fn member(id: u64, state: MemberState) -> Arc<Member> {
    let addr = SocketAddr::from(([127, 0, 0, 1], 4_000 + id as u16));
    Arc::new(Member {
        peer: Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id },
        // Names sort in the opposite order of ids, so that a test notices when the wrong order is used.
        name: format!("member-{}", 99 - id).into(),
        zone: "".into(),
        state,
        last_heard: LastHeard::default(),
        software: "".into(),
        wire: (1, 1),
        tags: Default::default(),
        has_ended: false,
        back_within: None,
    })
}

fn instance(service: &str, id: &str) -> Arc<Instance> {
    let address = SocketAddr::from(([127, 0, 0, 1], 80));
    Arc::new(Instance::new(service, address).expect("a valid instance").with_id(id))
}

fn up(owner: u64, instance: &Arc<Instance>) -> Event {
    Event::ServiceUp { owner: NodeId(owner), instance: Arc::clone(instance) }
}

fn down(owner: u64, instance: &Arc<Instance>, reason: GoneReason) -> Event {
    Event::ServiceDown { owner: NodeId(owner), instance: Arc::clone(instance), reason }
}

/// A view of a member that has joined, after these events, and a reader of the view.
fn view(events: &[Event]) -> (View, ViewReader) {
    let mut view = View::new();
    view.set_ready();
    feed(&mut view, events);
    let reader = view.reader();
    (view, reader)
}

fn feed(view: &mut View, events: &[Event]) -> Vec<Arc<Service>> {
    events.iter().for_each(|event| view.apply(event));
    view.publish()
}

fn ids<'o>(offered: impl IntoIterator<Item = &'o ServiceInstance>) -> Vec<&'o str> {
    offered.into_iter().map(|o| o.instance.id.as_str()).collect()
}

#[test]
fn an_instance_gets_traffic_only_while_it_serves_and_its_member_is_reachable() {
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &instance("web", "a"))]);
    assert_eq!(ids(reader.lookup("web").unwrap().healthy()), ["a"]);
    for state in [MemberState::Suspect, MemberState::Unreachable] {
        feed(&mut view, &[Event::MemberChanged(member(1, state))]);
        assert!(matches!(reader.lookup("web"), Err(LookupError::NoHealthy { known: 1, .. })));
        assert_eq!(
            reader.service("web").unwrap().unhealthy()[0].unhealthy_reason(),
            Some(UnhealthyReason::Member(state))
        );
    }
    feed(&mut view, &[Event::MemberChanged(member(1, MemberState::Reachable))]);
    assert!(reader.lookup("web").is_ok());
    let draining = Arc::new(Instance::clone(&instance("web", "a")).with_status(InstanceStatus::Draining));
    let before = instance("web", "a");
    feed(&mut view, &[Event::ServiceChanged { owner: NodeId(1), before, instance: draining }]);
    let why = reader.service("web").unwrap().all()[0].unhealthy_reason();
    assert_eq!(why, Some(UnhealthyReason::Status(InstanceStatus::Draining)));
}

#[test]
fn errors_tell_unknown_from_unhealthy_from_not_ready_from_stopped() {
    let mut view = View::new();
    let reader = view.reader();
    assert_eq!(reader.lookup("web").unwrap_err(), LookupError::NotReady);
    let web = instance("web", "a");
    feed(&mut view, &[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &web)]);
    assert!(reader.lookup("web").is_ok(), "what is known is given before the view is complete");
    assert_eq!(reader.status(), Status::Joining);
    view.set_ready();
    assert_eq!(reader.lookup("db").unwrap_err(), LookupError::UnknownService { name: "db".into() });
    feed(&mut view, &[down(1, &web, GoneReason::OwnerDown)]);
    assert_eq!(reader.lookup("web").unwrap_err(), LookupError::NoHealthy { name: "web".into(), known: 1 });
    feed(&mut view, &[down(1, &web, GoneReason::Forgotten)]);
    assert_eq!(reader.lookup("web").unwrap_err(), LookupError::UnknownService { name: "web".into() });
    view.stop(StopReason::Left);
    view.stop(StopReason::Dropped);
    assert_eq!(reader.lookup("web").unwrap_err(), LookupError::Stopped(StopReason::Left));
    assert_eq!(reader.status(), Status::Stopped(StopReason::Left));
}

#[test]
fn instances_of_a_member_that_is_down_are_kept_and_marked_until_it_is_forgotten() {
    let web = instance("web", "a");
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &web)]);
    feed(&mut view, &[Event::MemberDown(member(1, MemberState::Down)), down(1, &web, GoneReason::OwnerDown)]);
    let kept = reader.service("web").unwrap();
    assert!(!kept.all()[0].is_present);
    assert_eq!(reader.members().len(), 1);
    feed(&mut view, &[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &web)]);
    assert!(reader.lookup("web").unwrap().healthy()[0].is_present);
    feed(&mut view, &[Event::MemberForgotten(member(1, MemberState::Down))]);
    assert!(reader.service("web").is_none() && reader.members().is_empty());
    assert_eq!(view.sizes(), Sizes::default());
}

/// Twenty members with one instance of `web` each.
fn twenty() -> (View, ViewReader) {
    let members = (1..=20).map(|id| Event::MemberUp(member(id, MemberState::Reachable)));
    let instances = (1..=20).map(|id| up(id, &instance("web", &format!("i{id:02}"))));
    view(&members.chain(instances).collect::<Vec<_>>())
}

#[test]
fn instances_that_crash_together_are_kept_and_flagged_until_they_are_back() {
    let (mut view, reader) = twenty();
    let are = |state, ids: std::ops::RangeInclusive<u64>| -> Vec<_> {
        ids.map(|id| Event::MemberChanged(member(id, state))).collect()
    };
    feed(&mut view, &are(MemberState::Unreachable, 6..=20));
    let web = reader.lookup("web").unwrap();
    assert_eq!((web.healthy().len(), web.stale().count(), web.kept()), (5, 15, Some(KeepReason::MassDrop)));
    let found = view.take_mass_drop_events();
    assert!(matches!(&found[..], [Event::MassDrop { lost: 15, healthy: 5, .. }]), "{found:?}");
    assert_eq!((view.sizes().guarded, view.sizes().mass_drops), (1, 1));
    // Now the other instances vanish as well. All instances can still be read, and are marked as stale.
    feed(&mut view, &are(MemberState::Unreachable, 1..=5));
    assert!(matches!(reader.lookup("web"), Err(LookupError::NoHealthy { known: 20, .. })));
    assert_eq!(reader.last_known("web").unwrap().stale().count(), 20);
    feed(&mut view, &are(MemberState::Reachable, 1..=20));
    let web = reader.lookup("web").unwrap();
    assert_eq!((web.healthy().len(), web.stale().count(), web.kept()), (20, 0, None));
    assert!(matches!(&view.take_mass_drop_events()[..], [Event::MassDropOver { .. }]));
    assert_eq!(view.sizes().guarded, 0);
}

#[test]
fn each_namespace_is_guarded_by_the_loss_of_its_own_instances() {
    let named = |id: u64| {
        let one = instance("web", &format!("i{id}"));
        if id <= 3 { one } else { Arc::new(Instance::clone(&one).with_namespace("test")) }
    };
    let members = (1..=9).map(|id| Event::MemberUp(member(id, MemberState::Reachable)));
    let (mut view, reader) = view(&members.chain((1..=9).map(|id| up(id, &named(id)))).collect::<Vec<_>>());
    let lose = |ids: &[u64]| -> Vec<_> {
        ids.iter().map(|id| Event::MemberChanged(member(*id, MemberState::Unreachable))).collect()
    };
    feed(&mut view, &lose(&[1, 2]));
    let test = reader.scoped(LookupScope::new().namespace("test"));
    let kept = |reader: &ViewReader| reader.service("web").map(|web| (web.healthy().len(), web.stale().count()));
    assert_eq!((kept(&reader), kept(&test)), (Some((1, 2)), Some((6, 0))));
    assert!(matches!(&view.take_mass_drop_events()[..], [Event::MassDrop { lost: 2, healthy: 1, .. }]));
    // One lost instance of six counts as a crash, whatever happened in the other namespace.
    feed(&mut view, &lose(&[4]));
    assert_eq!(kept(&test), Some((5, 0)));
    assert_eq!(kept(&reader.scoped(LookupScope::all())), Some((6, 2)));
}

#[test]
fn a_lookup_is_about_what_names_no_namespace_and_no_group_unless_it_is_scoped() {
    let of = |id: &str| Instance::clone(&instance("web", id));
    let all = [of("plain"), of("test").with_namespace("test"), of("vip").with_group("vip")].map(Arc::new);
    let both = Arc::new(of("both").with_namespace("test").with_group("vip"));
    let only = Arc::new(Instance::clone(&instance("db", "db")).with_namespace("test"));
    let events: Vec<_> = all.iter().chain([&both, &only]).map(|one| up(1, one)).collect();
    let (mut view, reader) = view(&[&[Event::MemberUp(member(1, MemberState::Reachable))], &events[..]].concat());
    let found = |namespace, group| {
        let reader = reader.scoped(LookupScope::of(namespace, group));
        reader.lookup("web").map_or(Vec::new(), |web| web.healthy().iter().map(|o| o.instance.id.to_string()).collect())
    };
    assert_eq!(found(None, None), ["plain"]);
    assert_eq!(found(Some("test"), None), ["test"]);
    assert_eq!(found(None, Some("vip")), ["vip"]);
    assert_eq!(found(Some("test"), Some("*")), ["both", "test"]);
    assert_eq!(found(Some("*"), None), ["both", "plain", "test", "vip"]);
    assert_eq!(found(Some("prod"), None), [""; 0]);
    let names = |reader: &ViewReader| reader.services().iter().map(|s| s.name().to_string()).collect::<Vec<_>>();
    assert_eq!(names(&reader), ["web"]);
    assert_eq!(names(&reader.scoped(LookupScope::all())), ["db", "web"]);
    let elsewhere = LookupError::OtherScope { name: "db".into(), known: 1 };
    assert_eq!((reader.lookup("db").unwrap_err(), reader.service("db").is_none()), (elsewhere, true));
    feed(&mut view, &[down(1, &all[0], GoneReason::OwnerDown)]);
    assert_eq!(reader.lookup("web").unwrap_err(), LookupError::NoHealthy { name: "web".into(), known: 1 });
}

#[test]
fn instances_that_are_withdrawn_are_gone_at_once_down_to_the_last() {
    let (mut view, reader) = twenty();
    let withdrawn = |id: u64| down(id, &instance("web", &format!("i{id:02}")), GoneReason::Withdrawn);
    feed(&mut view, &(6..=20).map(withdrawn).collect::<Vec<_>>());
    let web = reader.lookup("web").unwrap();
    assert_eq!((web.all().len(), web.kept()), (5, None));
    feed(&mut view, &(1..=5).map(withdrawn).collect::<Vec<_>>());
    assert!(matches!(reader.last_known("web"), Err(LookupError::UnknownService { .. })));
    assert_eq!((view.sizes().mass_drops, view.take_mass_drop_events().len()), (0, 0));
}

#[test]
fn instances_that_crashed_and_were_replaced_get_no_calls_once_the_new_ones_are_withdrawn() {
    let of = |id: u64| instance("web", &format!("i{id}"));
    let come = |id| [Event::MemberUp(member(id, MemberState::Reachable)), up(id, &of(id))];
    let (mut view, reader) = view(&[come(1), come(2)].concat());
    feed(&mut view, &[1, 2].map(|id| Event::MemberChanged(member(id, MemberState::Unreachable))));
    assert_eq!(reader.last_known("web").unwrap().stale().count(), 2);
    feed(&mut view, &[come(3), come(4)].concat());
    assert_eq!(reader.lookup("web").unwrap().kept(), None);
    feed(&mut view, &[3, 4].map(|id| down(id, &of(id), GoneReason::Withdrawn)));
    assert!(reader.last_known("web").is_err());
    assert_eq!(view.sizes().guarded, 0);
}

#[test]
fn a_serving_instance_of_a_suspect_gets_calls_only_if_no_other_can() {
    let draining = Arc::new(Instance::clone(&instance("web", "d")).with_status(InstanceStatus::Draining));
    let members = [1, 2].map(|id| Event::MemberUp(member(id, MemberState::Reachable)));
    let (mut view, reader) = view(&members);
    feed(&mut view, &[up(1, &instance("web", "a")), up(1, &draining), up(2, &instance("web", "b"))]);
    let called = || {
        let web = reader.last_known("web").unwrap();
        ids(web.all().iter().filter(|one| web.is_usable(one))).join(" ")
    };
    feed(&mut view, &[Event::MemberChanged(member(1, MemberState::Suspect))]);
    assert_eq!(called(), "b");
    feed(&mut view, &[down(2, &instance("web", "b"), GoneReason::Withdrawn)]);
    assert_eq!(called(), "a");
}

/// Two programs crash, and their successors at the same ports have not passed their checks.
#[test]
fn a_kept_instance_gets_no_calls_at_an_address_that_a_reachable_member_lists() {
    let at = |port, id| Instance::new("web", SocketAddr::from(([127, 0, 0, 1], port))).expect("valid").with_id(id);
    let mut running = [1, 2, 3].map(|id| Event::MemberUp(member(id, MemberState::Reachable))).to_vec();
    running.extend([up(1, &Arc::new(at(81, "a"))), up(2, &Arc::new(at(82, "b")))]);
    let crashes = [1, 2].map(|id| Event::MemberChanged(member(id, MemberState::Unreachable)));
    let successor = [up(3, &Arc::new(at(81, "c").with_status(InstanceStatus::Starting)))];
    for (first, second) in [(&crashes[..], &successor[..]), (&successor[..], &crashes[..])] {
        let (mut view, reader) = view(&running);
        view.set_isolated(true);
        let called = || {
            let web = reader.last_known("web").unwrap();
            ids(web.all().iter().filter(|one| web.is_usable(one))).join(" ")
        };
        feed(&mut view, first);
        feed(&mut view, second);
        assert_eq!(called(), "b");
        feed(&mut view, &[Event::MemberChanged(member(1, MemberState::Reachable))]);
        assert_eq!(called(), "a", "a member that answers again speaks for itself");
        feed(&mut view, &[Event::MemberChanged(member(1, MemberState::Suspect))]);
        assert!(!called().contains('a'), "a crash is only a suspicion for its first second");
    }
}

#[test]
fn a_crash_of_a_single_instance_keeps_nothing_and_being_cut_off_keeps_everything() {
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &instance("web", "a"))]);
    feed(&mut view, &[Event::MemberChanged(member(1, MemberState::Unreachable))]);
    assert!(reader.last_known("web").is_err());
    feed(&mut view, &[Event::CutOff(true)]);
    assert_eq!(reader.lookup("web").unwrap_err(), LookupError::Isolated);
    let web = reader.last_known("web").unwrap();
    assert_eq!((web.kept(), web.stale().count()), (Some(KeepReason::Isolated), 1));
    feed(&mut view, &[Event::CutOff(false)]);
    assert!(reader.last_known("web").is_err());
    // A service whose instances are all forgotten no longer counts as guarded.
    let (mut view, _) = twenty();
    feed(&mut view, &(1..=20).map(|id| Event::MemberDown(member(id, MemberState::Down))).collect::<Vec<_>>());
    assert_eq!(view.sizes().guarded, 1);
    feed(&mut view, &(1..=20).map(|id| Event::MemberForgotten(member(id, MemberState::Down))).collect::<Vec<_>>());
    assert_eq!(view.sizes().guarded, 0);
}

#[test]
fn an_instance_is_shown_as_soon_as_its_member_is_known() {
    let (mut view, reader) = view(&[up(1, &instance("web", "a"))]);
    assert!(matches!(reader.lookup("web"), Err(LookupError::UnknownService { .. })));
    assert_eq!(reader.services().len(), 0);
    feed(&mut view, &[Event::MemberUp(member(1, MemberState::Reachable))]);
    assert!(reader.lookup("web").is_ok());
}

#[test]
fn an_instance_that_changes_its_service_is_in_the_new_one_only() {
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &instance("web", "a"))]);
    let (before, instance) = (instance("web", "a"), instance("www", "a"));
    let changed = feed(&mut view, &[Event::ServiceChanged { owner: NodeId(1), before, instance }]);
    let changed: Vec<_> = changed.iter().map(|s| (&**s.name(), s.all().len())).collect();
    assert_eq!(changed, [("web", 0), ("www", 1)]);
    assert!(reader.service("web").is_none());
}

#[test]
fn a_change_leaves_every_other_service_as_it_was() {
    let events: Vec<_> = (0..200).map(|n| up(1, &instance(&format!("s{n}"), &format!("i{n}")))).collect();
    let (mut view, reader) = view(&events);
    feed(&mut view, &[Event::MemberUp(member(1, MemberState::Reachable))]);
    let snapshots = || (0..200).map(|n| reader.service(&format!("s{n}")).unwrap()).collect::<Vec<_>>();
    let before = snapshots();
    let changed = feed(&mut view, &[up(1, &instance("s7", "another"))]);
    assert_eq!(changed.len(), 1);
    for (before, after) in before.iter().zip(snapshots()) {
        assert_eq!(Arc::ptr_eq(before, &after), &**before.name() != "s7");
    }
}

#[test]
fn a_suspected_partition_is_shown_until_it_is_over() {
    let (mut view, reader) = view(&[]);
    assert_eq!(reader.partition(), None);
    let split = |lost| Arc::new(Partition { unreachable: lost, reachable: 1, ..Partition::default() });
    feed(&mut view, &[Event::PartitionSuspected(split(2)), Event::PartitionSuspected(split(4))]);
    assert_eq!(reader.partition().map(|split| split.unreachable), Some(4), "the latest event counts");
    feed(&mut view, &[Event::PartitionOver]);
    assert_eq!(reader.partition(), None);
}

#[test]
fn a_difference_tells_what_came_what_went_and_what_changed() {
    let (a, b, c) = (instance("web", "a"), instance("web", "b"), instance("web", "c"));
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable)), up(1, &a), up(1, &b)]);
    let before = reader.service("web").unwrap();
    let heavier = Arc::new(Instance::clone(&b).with_weight(7));
    let change = Event::ServiceChanged { owner: NodeId(1), before: b, instance: heavier };
    feed(&mut view, &[down(1, &a, GoneReason::Withdrawn), change, up(1, &c)]);
    let diff = before.diff(&reader.service("web").unwrap());
    assert_eq!((ids(&diff.added), ids(&diff.removed)), (vec!["c"], vec!["a"]));
    assert_eq!(diff.changed.len(), 1);
    assert_eq!((diff.changed[0].0.instance.weight, diff.changed[0].1.instance.weight), (1, 7));
    assert!(diff.now.diff(&diff.now).is_empty());
}

#[test]
fn reading_while_a_writer_writes_sees_only_whole_states() {
    // In every state that the writer publishes, `a` and `b` have the same weight.
    let write = |weight| {
        let with = |id| Arc::new(Instance::clone(&instance("web", id)).with_weight(weight));
        [up(1, &with("a")), up(1, &with("b"))]
    };
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable))]);
    feed(&mut view, &write(0));
    std::thread::scope(|scope| {
        let reads = scope.spawn(|| {
            while reader.lookup("web").unwrap().healthy()[0].instance.weight < 2_000 {
                let weights = |s: &Service| (s.healthy()[0].instance.weight, s.healthy()[1].instance.weight);
                let (a, b) = reader.read("web", weights).unwrap();
                assert_eq!(a, b);
            }
        });
        for weight in 1..=2_000 {
            feed(&mut view, &write(weight));
        }
        reads.join().unwrap();
    });
}

/// Events about four members, each with three ids in three services.
fn any_event() -> impl Strategy<Value = Event> {
    let states = [MemberState::Reachable, MemberState::Suspect, MemberState::Unreachable];
    let services = prop::sample::select(vec!["x", "y", "z"]);
    let statuses = prop::sample::select(vec![InstanceStatus::Passing, InstanceStatus::Critical]);
    let reasons = prop::sample::select(vec![GoneReason::Withdrawn, GoneReason::OwnerDown, GoneReason::OwnerLeft]);
    let id = prop::sample::select(vec!["a", "b", "c"]);
    let parts = (1..5_u64, services, id, statuses, reasons, prop::sample::select(states.to_vec()));
    (parts, 0..8_u8).prop_map(|((owner, service, id, status, reason, state), kind)| {
        let mut instance = Instance::clone(&instance(service, id)).with_status(status);
        // The members share a machine, so each has its own port.
        instance.address.port += u16::try_from(owner).expect("a small number");
        let instance = Arc::new(instance);
        match kind {
            0 => Event::MemberUp(member(owner, MemberState::Reachable)),
            1 => Event::MemberChanged(member(owner, state)),
            2 => Event::MemberDown(member(owner, MemberState::Down)),
            3 => Event::MemberLeft(member(owner, MemberState::Left)),
            4 => Event::MemberForgotten(member(owner, MemberState::Down)),
            5 => up(owner, &instance),
            6 => Event::ServiceChanged { owner: NodeId(owner), before: Arc::clone(&instance), instance },
            _ => down(owner, &instance, reason),
        }
    })
}

/// The expected content of a view, computed in the simplest way: from two maps, without caches.
#[derive(Default)]
struct Model {
    members: BTreeMap<NodeId, Arc<Member>>,
    instances: BTreeMap<(NodeId, Key), (Arc<Instance>, bool)>,
}

impl Model {
    fn apply(&mut self, event: &Event) {
        match event {
            Event::MemberUp(m) | Event::MemberChanged(m) | Event::MemberDown(m) => {
                self.members.insert(m.peer.id, Arc::clone(m));
            }
            Event::MemberLeft(m) | Event::MemberForgotten(m) => {
                self.members.remove(&m.peer.id);
                self.instances.retain(|(owner, _), _| *owner != m.peer.id);
            }
            Event::ServiceUp { owner, instance } => {
                self.instances.insert((*owner, instance.id.clone()), (Arc::clone(instance), true));
            }
            Event::ServiceChanged { owner, instance, .. } => {
                let place = (*owner, instance.id.clone());
                let is_present = self.instances.get(&place).is_none_or(|(_, is_present)| *is_present);
                self.instances.insert(place, (Arc::clone(instance), is_present));
            }
            Event::ServiceDown { owner, instance, reason } => {
                let place = (*owner, instance.id.clone());
                if *reason == GoneReason::OwnerDown {
                    self.instances.insert(place, (Arc::clone(instance), false));
                } else {
                    self.instances.remove(&place);
                }
            }
            _ => {}
        }
    }

    /// Each service with its instances, sorted by health (healthy ones first), id and owner.
    fn shown(&self) -> BTreeMap<String, Vec<Shown>> {
        let mut shown = BTreeMap::<_, Vec<_>>::new();
        for ((owner, key), (instance, is_present)) in &self.instances {
            let Some(member) = self.members.get(owner) else { continue };
            let serves = instance.status.is_serving() && member.state == MemberState::Reachable;
            let one = (!(serves && *is_present), key.clone(), *owner, *is_present, member.state);
            shown.entry(instance.service.to_string()).or_default().push(one);
        }
        shown.values_mut().for_each(|all| all.sort());
        shown
    }
}

/// Whether the instance is unhealthy, its id, its owner, whether it is present, and the state of its owner.
type Shown = (bool, Key, NodeId, bool, MemberState);

fn shown(service: &Service) -> Vec<Shown> {
    let one =
        |o: &ServiceInstance| (!o.is_healthy(), o.instance.id.clone(), o.member.peer.id, o.is_present, o.member.state);
    service.all().iter().map(one).collect()
}

proptest! {
    #[test]
    fn a_view_shows_what_the_plainest_model_shows(
        batches in prop::collection::vec(prop::collection::vec(any_event(), 0..6), 0..40),
    ) {
        let (mut view, reader) = view(&[]);
        let mut model = Model::default();
        let mut watched = BTreeMap::<String, Arc<Service>>::new();
        for batch in batches {
            batch.iter().for_each(|event| model.apply(event));
            for service in feed(&mut view, &batch) {
                watched.insert(service.name().to_string(), service);
            }
            let expected = model.shown();
            let read: BTreeMap<_, _> =
                reader.services().iter().map(|s| (s.name().to_string(), shown(s))).collect();
            prop_assert_eq!(&read, &expected);
            // A reader that only receives the changed services knows the same instances as the model.
            watched.retain(|_, service| !service.all().is_empty());
            let heard: BTreeMap<_, _> = watched.iter().map(|(name, s)| (name.clone(), shown(s))).collect();
            prop_assert_eq!(&heard, &expected);
            for name in ["x", "y", "z"] {
                let healthy = expected.get(name).map_or(0, |all| all.iter().filter(|one| !one.0).count());
                prop_assert_eq!(reader.lookup(name).map_or(0, |s| s.healthy().len()), healthy);
            }
            let told = model.members.values();
            let mut members: Vec<_> = told.map(|m| (m.name.clone(), m.peer.id, m.state)).collect();
            members.sort();
            let seen: Vec<_> = reader.members().iter().map(|m| (m.name.clone(), m.peer.id, m.state)).collect();
            prop_assert_eq!(seen, members);
        }
    }
}

/// The event as a node reports it, with its instance in a namespace, and with an expired lease if it is critical.
fn packed(event: &Event, namespace: Option<&str>) -> Report {
    let pack = |instance: &Arc<Instance>| {
        let mut instance = Instance::clone(instance);
        instance.namespace = namespace.map(Into::into);
        if instance.id.as_str() == "a" {
            instance = instance.with_meta(Instance::LEASE_EXPIRED, "passing");
        }
        PackedInstance::encoded(&instance)
    };
    match *event {
        Event::ServiceUp { owner, ref instance } => Report::Up { owner, instance: pack(instance) },
        Event::ServiceChanged { owner, ref before, ref instance } => {
            Report::Changed { owner, before: pack(before), instance: pack(instance) }
        }
        Event::ServiceDown { owner, ref instance, reason } => Report::Down { owner, instance: pack(instance), reason },
        _ => Report::Event(event.clone()),
    }
}

/// All that a reader can learn of the services, in several scopes.
fn answers(reader: &ViewReader) -> Vec<String> {
    let scopes = [LookupScope::new(), LookupScope::all(), LookupScope::new().namespace("n").group(LookupScope::ANY)];
    let services = scopes.into_iter().flat_map(|scope| reader.scoped(scope).services());
    let answer = |service: Arc<Service>| {
        let kept = service.packed().filter(|one| one.is_kept()).count();
        assert_eq!((service.len(), service.healthy_len()), (service.all().len(), service.healthy().len()));
        assert_eq!(kept, service.stale().count());
        format!("{} {:?} {:?}", service.name(), service.kept(), service.all().iter().collect::<Vec<_>>())
    };
    services.map(answer).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_view_gives_the_same_answers_and_events_however_late_it_is_read(
        batches in prop::collection::vec(
            (prop::collection::vec((any_event(), prop::option::weighted(0.2, Just("n"))), 0..8), 0..20_u64, 0..12_u8),
            0..30,
        ),
        first_read in 0..30_usize,
    ) {
        let [mut always, mut late, mut never] = [(); 3].map(|()| view(&[]));
        let mut now = Time::ZERO;
        for (step, (batch, seconds, cut)) in batches.into_iter().enumerate() {
            now = now + std::time::Duration::from_secs(seconds);
            let [expected, of_late, of_never] = [&mut always, &mut late, &mut never].map(|(view, reader)| {
                view.set_time(now);
                view.apply(&Event::CutOff(cut == 0));
                batch.iter().for_each(|(event, namespace)| view.apply_report(&packed(event, *namespace)));
                view.publish();
                (answers(reader), format!("{:?}", view.take_mass_drop_events()), view.sizes())
            });
            prop_assert_eq!(&of_late, &expected);
            prop_assert_eq!(&of_never, &expected);
            for name in ["x", "y", "z"] {
                let lookup = |reader: &ViewReader| reader.lookup(name).map(|service| shown(&service));
                let found = lookup(&always.1);
                if step >= first_read {
                    prop_assert_eq!(lookup(&late.1), found);
                }
                let whole = always.1.scoped(LookupScope::all()).service(name);
                prop_assert!(whole.is_none_or(|whole| !whole.all().is_empty() && always.1.is_read(name)));
                prop_assert!(!never.1.is_read(name));
            }
        }
    }
}

#[test]
fn a_change_decodes_only_the_records_that_are_new() {
    let (mut view, reader) = view(&[Event::MemberUp(member(1, MemberState::Reachable))]);
    view.apply_report(&packed(&up(1, &instance("web", "a")), None));
    view.publish();
    let first = reader.lookup("web").unwrap();
    view.apply_report(&packed(&up(1, &instance("web", "b")), None));
    feed(&mut view, &[Event::MemberChanged(member(1, MemberState::Suspect))]);
    assert!(reader.is_read("web"));
    assert!(Arc::ptr_eq(&first.all()[0].instance, &reader.service("web").unwrap().all()[0].instance));
}
