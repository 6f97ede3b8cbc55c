//! The order and the retries of publications. `tests/agent/other_registries/published.rs` has what each owner
//! publishes.

use std::time::Duration;

use super::*;
use crate::effect::{Input, InputError};
use crate::membership::Generation;
use crate::records::InstanceStatus;
use crate::records::shared::{AgentNotice, MachineOrder, REPEATED_ORDERS_MAX};
use crate::view::View;

const LIMITED: Result<(), InputError> = Err(InputError::TooManyChanges { limit: 1 });

fn instances() -> OwnInstances {
    let me = Peer { id: NodeId(1), addr: ([10, 0, 0, 1], 1).into(), generation: Generation::first(1), nonce: 1 };
    OwnInstances::new(&me, View::new().reader())
}

fn put(own: &mut OwnInstances, id: &str, port: u16) -> Arc<Instance> {
    let next = own.successor(Instance::on_port("web", port).unwrap().with_id(id).into(), OwnerKind::Agent, 1);
    let record = own.record_of(&next);
    own.put(next);
    record
}

fn take(own: &mut OwnInstances) -> Vec<String> {
    let text = |input| match input {
        Input::Register(record) => format!("{}:{}", record.id, record.address.port),
        Input::Withdraw(id) => format!("-{id}"),
        other => panic!("{other:?}"),
    };
    own.take_inputs().into_iter().map(text).collect()
}

fn publish(own: &mut OwnInstances) -> Vec<String> {
    let inputs = take(own);
    assert_eq!(own.note_results(&mut std::iter::repeat(Ok(()))), []);
    inputs
}

fn wake(own: &mut OwnInstances) {
    own.set_time(ClockReading { now: own.next_wake().unwrap(), ..own.clock() });
}

#[test]
fn changes_keep_their_order_at_the_rate_limit_and_only_the_last_of_an_id_is_published() {
    let mut own = instances();
    for id in ["c", "b", "a"] {
        put(&mut own, id, 1);
    }
    let mark = own.mark();
    assert_eq!(take(&mut own), ["c:1", "b:1", "a:1"]);
    own.note_results(&mut [Ok(()), LIMITED].into_iter());
    put(&mut own, "b", 2);
    own.remove(&"c".into());
    assert!(publish(&mut own).is_empty() && !own.has_published(mark));
    assert_eq!((own.backlog(), own.unpublished_len()), (3, 2));
    wake(&mut own);
    assert_eq!(publish(&mut own), ["b:2", "a:1", "-c"]);
    assert!(own.has_published(mark) && own.next_wake().is_none());
}

#[test]
fn a_change_that_overtakes_its_input_is_published_too_and_an_equal_one_is_not() {
    let mut own = instances();
    put(&mut own, "a", 1);
    take(&mut own);
    put(&mut own, "a", 2);
    own.note_results(&mut std::iter::once(Ok(())));
    assert_eq!(publish(&mut own), ["a:2"]);
    put(&mut own, "a", 2);
    assert!(publish(&mut own).is_empty());
}

#[test]
fn a_held_instance_publishes_only_what_is_released() {
    let (mut own, id) = (instances(), Key::from("a"));
    let first = put(&mut own, "a", 1);
    own.hold(&id);
    assert!(publish(&mut own).is_empty());
    put(&mut own, "a", 2);
    own.release(&id, Some(first));
    put(&mut own, "a", 3);
    assert_eq!(publish(&mut own), ["a:1"]);
    own.release(&id, None);
    assert_eq!(publish(&mut own), ["a:3"]);
}

#[test]
fn a_forbidden_record_is_tried_again_and_holds_up_no_other() {
    let mut own = instances();
    put(&mut own, "a", 1);
    take(&mut own);
    assert_eq!(own.note_results(&mut std::iter::once(Err(InputError::NotAccepted("policy")))).len(), 1);
    assert!(own.has_published(own.mark()));
    wake(&mut own);
    assert_eq!(publish(&mut own), ["a:1"]);
}

#[test]
fn a_jump_of_the_wall_clock_does_not_end_a_maintenance() {
    let (mut own, id) = (instances(), Key::from("a"));
    put(&mut own, "a", 1);
    let mut next = own.get(&id).unwrap().clone();
    next.set(FieldChange::Maintenance(Some(Maintenance { reason: "".into(), until_ms: Some(60_000) })));
    own.put(next);
    for (now_s, is_serving) in [(59, false), (60, true)] {
        own.set_time(ClockReading { now: Duration::from_secs(now_s).into(), unix_us: 1 << 50 });
        own.put(own.get(&id).unwrap().clone());
        own.end_due_maintenance();
        assert_eq!(own.record_of(own.get(&id).unwrap()).status == InstanceStatus::Passing, is_serving);
    }
}

/// The notice of an agent at 10.0.0.`host`. The member under test is at 10.0.0.1.
fn notice(name: &str, host: u8) -> AgentNotice {
    let machine = IpAddr::from([10, 0, 0, host]);
    AgentNotice { name: name.into(), machine, maintenance: None, ends: 0, guests: Vec::new(), repeated: Vec::new() }
}

fn patches() -> Maintenance {
    Maintenance { reason: "patches".into(), until_ms: None }
}

fn is_out(own: &mut OwnInstances) -> bool {
    !put(own, "a", 1).status.is_serving()
}

#[test]
fn a_guest_that_an_agent_names_obeys_its_maintenance_also_while_the_agent_is_gone() {
    let mut own = instances();
    let mut of_host = AgentNotice { maintenance: Some(patches()), ..notice("host", 2) };
    own.read_agent_notice(NodeId(2), Some(of_host.clone()));
    assert!(!is_out(&mut own));
    of_host.guests.push(own.address());
    own.read_agent_notice(NodeId(2), Some(of_host));
    assert!(is_out(&mut own));
    own.read_agent_notice(NodeId(2), None);
    assert!(is_out(&mut own));
    own.read_agent_notice(NodeId(2), Some(notice("host", 2)));
    assert!(!is_out(&mut own));
}

/// The notice of a keeper that repeats the order of the agent `host`, for the machine of the member under test.
fn repetition(until_ms: Option<u64>) -> AgentNotice {
    let maintenance = Maintenance { until_ms, ..patches() };
    let order = MachineOrder { agent: "host".into(), machine: [10, 0, 0, 1].into(), guests: Vec::new(), maintenance };
    AgentNotice { repeated: vec![order], ..notice("keeper", 3) }
}

fn to_repeat(own: &OwnInstances) -> usize {
    own.orders_to_repeat(|_| true).count()
}

#[test]
fn a_repeated_order_holds_only_while_it_is_repeated_and_its_agent_is_absent() {
    let mut own = instances();
    own.read_agent_notice(NodeId(3), Some(repetition(None)));
    assert!(is_out(&mut own));
    own.read_agent_notice(NodeId(3), None);
    assert!(!is_out(&mut own));
    own.read_agent_notice(NodeId(3), Some(repetition(Some(1_000))));
    assert!(is_out(&mut own));
    own.set_time(ClockReading { now: Duration::from_secs(1).into(), unix_us: 1_000_000 });
    own.end_due_maintenance();
    assert!(!is_out(&mut own));
    own.read_agent_notice(NodeId(2), Some(notice("host", 1)));
    own.read_agent_notice(NodeId(3), Some(repetition(None)));
    assert!(!is_out(&mut own));
}

#[test]
fn an_agent_repeats_only_what_it_has_heard_first_hand_and_not_for_ever() {
    let mut own = instances();
    own.become_agent();
    own.read_agent_notice(NodeId(3), Some(repetition(None)));
    own.read_agent_notice(NodeId(3), None);
    assert_eq!(to_repeat(&own), 0);
    for host in 10..50_u8 {
        let ordering = AgentNotice { maintenance: Some(patches()), ..notice(&host.to_string(), host) };
        own.read_agent_notice(NodeId(host.into()), Some(ordering));
    }
    assert_eq!(to_repeat(&own), 0);
    assert_eq!(own.orders_to_repeat(|agent| agent != NodeId(10)).count(), 1);
    for host in 10..50 {
        own.read_agent_notice(NodeId(host), None);
    }
    assert_eq!(to_repeat(&own), REPEATED_ORDERS_MAX);
    for ends in [0, 1] {
        own.read_agent_notice(NodeId(4), Some(AgentNotice { ends, ..notice("heir", 49) }));
    }
    assert_eq!(to_repeat(&own), REPEATED_ORDERS_MAX - 1, "`maint off` at another agent of the machine ends one");
    own.set_time(ClockReading { now: Duration::from_hours(7 * 24).into(), unix_us: 0 });
    assert_eq!(to_repeat(&own), 0);
}
