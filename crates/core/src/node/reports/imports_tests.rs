//! Tests of imports and failover, from the importers to the view of another member.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::effect::{Event, Input};
use crate::node::tests::{TestNodes, addr, config};
use crate::node::{ABANDONED_IMPORTS_KEPT, RESERVED_FOR_OWN_INSTANCES};
use crate::records::{Instance, InstanceStatus};
use crate::sources::{Export, IMPORTS_MAX, Import, Importer, STALE_AFTER, SourceEvent, SourceKind, Statement};
use crate::view::scope::LookupScope;
use crate::view::{FAILOVER_RETURN_AFTER, LookupError, View};

const SECOND: Duration = Duration::from_secs(1);

/// The member whose view is looked at.
const READER: u16 = 1;

struct Cluster {
    nodes: TestNodes,
    importers: BTreeMap<(u16, &'static str), Importer>,
    view: View,
    applied: usize,
    /// How many changes of imports the reader has shown.
    changes: usize,
}

fn import(id: &str) -> Import {
    Import { node: "far".into(), instance: Instance::new("web", addr(80)).expect("valid").with_id(id) }
}

fn snapshot(ids: &[&str]) -> SourceEvent {
    SourceEvent::Snapshot(ids.iter().map(|id| import(id)).collect())
}

fn region(name: &str) -> LookupScope {
    LookupScope::new().region(name)
}

impl Cluster {
    fn of(members: u16) -> Self {
        let mut view = View::new();
        view.fail_over_to(vec!["us".into(), "asia".into()]);
        view.set_ready();
        Self { nodes: TestNodes::joined(members), importers: BTreeMap::new(), view, applied: 0, changes: 0 }
    }

    fn give(&mut self, member: u16, source: &'static str, event: SourceEvent) {
        let kind = if source == "consul" { SourceKind::Consul } else { SourceKind::Region };
        let importer = self.importers.entry((member, source)).or_insert_with(|| Importer::new(source.into(), kind));
        importer.handle(self.nodes.now(), 7, event);
        self.run(Duration::from_millis(100));
    }

    fn run(&mut self, span: Duration) {
        let end = self.nodes.now() + span;
        while self.nodes.now() < end {
            let now = self.nodes.now();
            for ((member, _), importer) in &mut self.importers {
                let inputs = importer.inputs(now, usize::MAX).into_iter();
                importer.published(now, inputs.map(|input| self.nodes.handle_input(addr(*member), input)));
            }
            self.nodes.run(end.since(now).min(SECOND / 2));
            let now = self.nodes.now();
            let events: Vec<_> = self.nodes.events_of(READER).skip(self.applied).cloned().collect();
            self.applied += events.len();
            events.iter().for_each(|event| self.view.apply(event));
            let mut output = crate::node::NodeOutput::default();
            self.nodes.node_mut(READER).compare_imports(now, || 9, &mut output);
            let changes = output.imports;
            self.changes += changes.local.len() + changes.abroad.len();
            self.view.set_time(now);
            self.view.apply_imports(&changes);
            self.view.publish();
        }
    }

    fn kill(&mut self, member: u16) {
        self.nodes.stop(member);
        self.importers.retain(|(at, _), _| *at != member);
        self.run(5 * SECOND);
    }

    fn at_home(&mut self, status: InstanceStatus) {
        let instance = import("home").instance.with_status(status);
        self.nodes.handle_input(addr(READER), Input::Register(instance.into())).expect("accepted");
        self.run(Duration::from_millis(10));
    }

    /// The ids of the healthy instances, each with the time since which it is stale.
    fn found(&self, scope: LookupScope) -> String {
        let Ok(web) = self.view.reader().scoped(scope).lookup("web") else { return String::new() };
        let stale = |one: &Instance| Some(format!("@{}", one.origin.as_ref()?.stale_since?));
        let shown =
            web.healthy().iter().map(|one| format!("{}{}", one.instance.id, stale(&one.instance).unwrap_or_default()));
        shown.collect::<Vec<_>>().join(" ")
    }
}

#[test]
fn two_importers_show_each_instance_once_and_the_death_of_one_changes_nothing() {
    let mut cluster = Cluster::of(5);
    cluster.give(2, "us", snapshot(&["a", "b"]));
    cluster.give(3, "us", snapshot(&["a", "b"]));
    cluster.kill(2);
    assert_eq!((cluster.found(region("US")), cluster.changes), ("a b".to_owned(), 2));
    cluster.give(3, "us", SourceEvent::Service("web".into(), vec![import("b")]));
    assert_eq!(cluster.found(region("us")), "b");
    cluster.kill(3);
    assert_eq!(cluster.found(region("us")), "b@9");
}

#[test]
fn only_another_region_is_hidden_from_usual_lookups_and_events() {
    let mut cluster = Cluster::of(2);
    cluster.give(2, "us", snapshot(&["a"]));
    cluster.give(2, "consul", snapshot(&["c"]));
    assert_eq!(cluster.found(LookupScope::all()), "c");
    assert_eq!((cluster.found(region("consul")), cluster.view.reader().members().len()), (String::new(), 2));
    assert!(!cluster.nodes.events().iter().any(|(_, event)| matches!(event, Event::ServiceUp { .. })));
}

#[test]
fn an_importer_that_has_fallen_behind_brings_nothing_back() {
    let mut cluster = Cluster::of(5);
    cluster.give(2, "us", snapshot(&["a", "b"]));
    cluster.give(3, "us", snapshot(&["a", "b"]));
    cluster.give(2, "us", SourceEvent::Failed("cut".into()));
    cluster.give(3, "us", snapshot(&["b"]));
    assert_eq!(cluster.found(region("us")), "b");
    cluster.kill(3);
    assert_eq!(cluster.found(region("us")), "b@9");
    let sources = cluster.view.reader().sources();
    let problems: Vec<_> = sources[0].importers.iter().map(|one| &*one.problem).collect();
    assert_eq!((sources[0].state_word(), problems), ("stale", vec!["cut", "the member is unreachable"]));
}

#[test]
fn a_failed_link_marks_the_imports_after_a_while_and_a_restart_without_a_snapshot_removes_none() {
    let mut cluster = Cluster::of(3);
    cluster.give(2, "us", snapshot(&["a"]));
    cluster.give(2, "us", SourceEvent::Failed("refused".into()));
    assert_eq!(cluster.found(region("us")), "a");
    cluster.run(STALE_AFTER + SECOND);
    assert_eq!(cluster.found(region("us")), "a@7");
    cluster.kill(2);
    cluster.nodes.start(config(2, 2, &[1]));
    cluster.give(2, "us", SourceEvent::Failed("not ready".into()));
    cluster.run(2 * SECOND);
    assert_eq!(cluster.found(region("us")), "a@7");
    cluster.give(2, "us", snapshot(&["b"]));
    assert_eq!(cluster.found(region("us")), "b");
}

#[test]
fn an_unknown_region_is_not_ready_and_the_own_one_is_found_by_its_name() {
    let mut cluster = Cluster::of(2);
    cluster.at_home(InstanceStatus::Passing);
    assert_eq!(cluster.view.reader().scoped(region("eu")).lookup("web").err(), Some(LookupError::NotReady));
    cluster.nodes.handle_input(addr(2), Input::State(Statement::Datacenter("eu".into()))).expect("accepted");
    cluster.run(SECOND);
    assert_eq!(cluster.found(region("eu")), "home");
}

#[test]
fn of_two_instances_with_one_identity_the_first_is_exported() {
    let dead = Import { instance: import("a").instance.with_status(InstanceStatus::Critical), ..import("a") };
    let messages = Export::default().snapshot([("web".into(), vec![import("a"), dead])]);
    assert_eq!(messages[0].put, [import("a")]);
}

#[test]
fn imports_go_some_time_after_their_last_importer() {
    let mut cluster = Cluster::of(2);
    cluster.give(2, "us", snapshot(&["a"]));
    cluster.nodes.handle_input(addr(2), Input::Leave).expect("accepted");
    cluster.kill(2);
    assert_eq!(cluster.found(LookupScope::new().failover()), "a@9");
    cluster.run(ABANDONED_IMPORTS_KEPT);
    assert_eq!(cluster.found(LookupScope::new().failover()), "");
    assert!(cluster.view.reader().sources().is_empty() && !cluster.view.reader().knows_region("us"));
}

#[test]
fn failover_takes_the_first_fresh_region_and_returns_after_a_delay() {
    let mut cluster = Cluster::of(2);
    let chosen = |cluster: &Cluster| cluster.found(LookupScope::new().failover());
    cluster.give(2, "asia", snapshot(&["asia"]));
    cluster.give(2, "us", snapshot(&["us"]));
    assert_eq!(chosen(&cluster), "us");
    cluster.at_home(InstanceStatus::Passing);
    assert_eq!(chosen(&cluster), "home", "a region that has not failed gets the calls at once");
    cluster.at_home(InstanceStatus::Critical);
    assert_eq!((chosen(&cluster), cluster.found(LookupScope::new())), ("us".to_owned(), String::new()));
    cluster.give(2, "us", SourceEvent::Failed("cut".into()));
    cluster.run(STALE_AFTER + SECOND);
    assert_eq!(chosen(&cluster), "asia");
    for status in [InstanceStatus::Passing, InstanceStatus::Critical, InstanceStatus::Passing] {
        cluster.at_home(status);
        cluster.run(FAILOVER_RETURN_AFTER - SECOND);
        assert_eq!(chosen(&cluster), "asia");
    }
    cluster.run(SECOND);
    assert_eq!(chosen(&cluster), "home");
    cluster.give(2, "asia", snapshot(&[]));
    cluster.at_home(InstanceStatus::Critical);
    assert_eq!(chosen(&cluster), "us@7", "a stale region is better than none");
}

#[test]
fn imports_beyond_a_limit_are_counted_and_leave_room_for_own_instances() {
    let mut cluster = Cluster::of(1);
    let many = || SourceEvent::Snapshot((0..=IMPORTS_MAX).map(|number| import(&number.to_string())).collect());
    cluster.give(1, "asia", many());
    cluster.give(1, "us", many());
    cluster.at_home(InstanceStatus::Passing);
    cluster.run(4 * SECOND);
    let sources = cluster.view.reader().sources();
    let left_out = RESERVED_FOR_OWN_INSTANCES as usize + 2;
    assert_eq!([sources[0].instances, sources[1].instances], [IMPORTS_MAX, IMPORTS_MAX - left_out]);
    assert_eq!(cluster.importers[&(1, "us")].counts().rejected, left_out as u64 + 1);
    assert!(sources[0].importers[0].problem.contains("the limit is 10000"), "{sources:?}");
    cluster.give(1, "asia", SourceEvent::Changes { put: Vec::new(), removed: vec![import("1").id()] });
    let later = cluster.nodes.now() + 30 * SECOND;
    let wishes = cluster.importers.values_mut().map(|importer| importer.take_wish_for_snapshot(later));
    assert_eq!(wishes.collect::<Vec<_>>(), [true, false]);
}
