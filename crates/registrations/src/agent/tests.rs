//! One agent whose node takes every input. `tidings-sim agents` has the faults, and the agent's tests have real
//! members.

use std::time::Duration;

use super::*;
use crate::checks::{Check, CheckKind, CheckOutcome, Level};
use crate::definition::{ExistingInstance, ServiceDefinition};
use crate::last_run::Absence;
use crate::lease::Lease;
use crate::ledger::ReplicaAction;
use crate::rights::WriteRights;
use crate::saved::{SavedCheck, SavedInstance};
use tidings_core::identity::{IdentityName, InstancePolicy, RuleBook};
use tidings_core::ledger::WeightOverride;
use tidings_core::ledger::metadata::ETCD_LEASE;
use tidings_core::own::{FieldChange, InstanceEdit, Maintenance, OperatorChanges, OwnerKind};

fn agent() -> AgentWrites {
    AgentWrites::dummy("a", None)
}

fn restarted(instances: Vec<SavedInstance>) -> AgentWrites {
    started_after(Absence::PlannedRestart, instances)
}

fn started_after(absence: Absence, instances: Vec<SavedInstance>) -> AgentWrites {
    let mut writes = AgentWrites::dummy("a", Some(SavedFiles { instances, absence, ..SavedFiles::default() }));
    while writes.restore_next().is_none() {}
    turn(&mut writes);
    writes.take_answers();
    writes
}

/// Returns the number of inputs.
fn turn(writes: &mut AgentWrites) -> usize {
    let inputs = writes.take_inputs().len();
    writes.note_results(vec![Ok(()); inputs]);
    inputs
}

fn turn_at(writes: &mut AgentWrites, ms: u64) {
    writes.set_time(ClockReading { now: Duration::from_millis(ms).into(), unix_us: ms * 1_000 });
    turn(writes);
}

fn definition(id: &str, checks: usize) -> ServiceDefinition {
    let definition = ServiceDefinition::new(Instance::on_port("web", 80).unwrap().with_id(id), Origin::Client);
    (0..checks).fold(definition, |definition, _| definition.with_check(Check::ttl(Duration::from_secs(1))))
}

fn of_program(definition: ServiceDefinition) -> ServiceDefinition {
    ServiceDefinition { origin: Origin::Program, ..definition }
}

fn put(writes: &mut AgentWrites, definition: ServiceDefinition) -> Result<(), LocalServiceError> {
    writes.register(definition, ExistingInstance::KeepChecks, &WriteRights::OPEN).map(drop)
}

fn serial_of(writes: &AgentWrites, id: &str) -> u64 {
    writes.table.check(id).unwrap().serial
}

fn level(writes: &AgentWrites, id: &str) -> Level {
    writes.check(id).unwrap().level
}

fn w() -> Key {
    Key::from("w")
}

#[test]
fn one_instance_more_than_the_limit_is_refused_and_counted() {
    let mut writes = agent();
    for n in 0..LOCAL_INSTANCES_MAX {
        put(&mut writes, definition(&n.to_string(), 0)).unwrap();
    }
    assert!(matches!(put(&mut writes, definition("more", 0)), Err(LocalServiceError::TooMany { count: 19_001, .. })));
    put(&mut writes, definition("0", 1)).expect("one that is there may be replaced");
    assert_eq!((writes.counts().limited, writes.counts().instances), (1, 19_000));
    assert_eq!(turn(&mut writes), tidings_core::own::CHANGES_PER_TURN, "the member goes on answering probes");
}

#[test]
fn one_check_above_the_limit_of_the_agent_is_refused_and_counted() {
    let mut writes = agent();
    for n in 0..LOCAL_CHECKS_MAX / CHECKS_MAX {
        put(&mut writes, definition(&n.to_string(), CHECKS_MAX)).unwrap();
    }
    assert!(matches!(put(&mut writes, definition("more", 1)), Err(LocalServiceError::TooMany { what: "checks", .. })));
    assert!(writes.add_check(None, Check::tcp("h:1").with_id("more"), Origin::Client).is_err());
    put(&mut writes, definition("0", CHECKS_MAX)).expect("these are the same checks");
    assert_eq!((writes.counts().limited, writes.counts().checks), (2, 65_536));
}

#[test]
fn a_registration_is_refused_if_the_node_has_no_room_or_a_long_backlog() {
    let mut writes = agent();
    writes.free_records = 1;
    put(&mut writes, definition("first", 0)).unwrap();
    let refused = put(&mut writes, definition("w", 0));
    assert!(matches!(refused, Err(LocalServiceError::Refused(InputError::TooManyRecords { .. }))));
    writes.free_records = usize::MAX;
    for n in 1..BACKLOG_MAX {
        put(&mut writes, definition(&n.to_string(), 0)).unwrap();
    }
    writes.take_inputs();
    writes.note_results(vec![Err(InputError::TooManyChanges { limit: 1 })]);
    let refused = put(&mut writes, definition("w", 0));
    assert!(matches!(refused, Err(LocalServiceError::Refused(InputError::TooManyChanges { .. }))));
    assert!(writes.registered(&w()).is_none() && writes.take_answers().is_empty());
    assert!(
        writes.begin_drain(&Key::from("1"), RemovalReach::UntilNow, &WriteRights::OPEN).is_ok(),
        "it is in the queue"
    );
    turn_at(&mut writes, 100);
    assert!(!writes.take_answers().is_empty());
}

#[test]
fn redefined_checks_keep_their_level_and_others_are_removed_as_requested() {
    let mut writes = agent();
    put(&mut writes, definition("w", 1)).unwrap();
    writes.apply_result("service:w", None, CheckOutcome::passing(""));
    let more = Check::tcp("h:1").with_id("more").with_initial(Level::Warning);
    assert!(writes.add_check(Some(&w()), more, Origin::Program).is_ok());
    let serial = serial_of(&writes, "service:w");
    put(&mut writes, definition("w", 1)).unwrap();
    assert_eq!((level(&writes, "service:w"), level(&writes, "more")), (Level::Passing, Level::Warning));
    assert_eq!(serial_of(&writes, "service:w"), serial, "an equal check goes on");

    let other = of_program(definition("w", 0).with_check(Check::ttl(Duration::from_secs(9))));
    assert!(writes.register(other, ExistingInstance::KeepClientChecks, &WriteRights::OPEN).is_ok());
    assert_eq!(level(&writes, "service:w"), Level::Passing, "it is of the same kind");
    assert!(serial_of(&writes, "service:w") != serial && writes.check("more").is_none());
    assert!(writes.register(definition("w", 0), ExistingInstance::Replace, &WriteRights::OPEN).is_ok());
    assert_eq!(writes.check_ids().count(), 0);
}

#[test]
fn a_refused_request_changes_nothing_and_the_next_one_gets_what_was_saved() {
    let further = SavedCheck {
        check: Check::tcp("h:1").with_id("further"),
        level: Level::Passing,
        since_ms: 7,
        is_pending: false,
    };
    let set_weight = Some(WeightOverride { weight: 0, instead_of: 1 });
    let kept = SavedInstance { id: w(), checks: vec![further], set_weight, ..SavedInstance::member() };
    let mut writes = restarted(vec![kept.clone()]);
    let request = vec![of_program(definition("w", 1)), definition("x", CHECKS_MAX + 1)];
    let refused = writes.register_all(request, ExistingInstance::Refuse, &WriteRights::OPEN).unwrap_err();
    assert_eq!((refused.index, writes.revision(), turn(&mut writes)), (Some(1), 0, 0));
    assert_eq!(writes.saved_row(&w()), Some(kept));
    put(&mut writes, of_program(definition("w", 1))).unwrap();
    assert_eq!((level(&writes, "further"), writes.published(&w()).unwrap().weight), (Level::Passing, 0));
}

#[test]
fn an_instance_may_take_the_check_id_that_an_earlier_one_of_its_request_gives_up() {
    let mut writes = agent();
    let check = Check::tcp("h:1").with_id("c");
    put(&mut writes, definition("w", 0).with_check(check.clone())).unwrap();
    let mut register = |request| writes.register_all(request, ExistingInstance::Replace, &WriteRights::OPEN).is_ok();
    let with_check = |id| definition(id, 0).with_check(check.clone());
    assert!(!register(vec![with_check("x"), definition("w", 0)]));
    assert!(!register(vec![definition("w", 0), with_check("x"), with_check("y")]));
    assert!(register(vec![definition("w", 0), with_check("x")]));
}

#[test]
fn a_replica_is_saved_then_published_and_then_answered_also_if_the_disk_fails() {
    for has_failed in [false, true] {
        let mut writes = with_unsaved_replica();
        assert!(writes.is_save_due() && writes.begin_save().instances.len() == 1);
        assert!(turn(&mut writes) == 0 && !writes.is_save_due());
        if has_failed {
            writes.fail_save(&|| LocalServiceError::Stopped);
        } else {
            writes.end_save();
        }
        assert!(writes.take_answers().is_empty());
        assert_eq!(turn(&mut writes), 1);
        let answers: Vec<_> = writes.take_answers().into_iter().map(|(_, result)| result.is_err()).collect();
        assert_eq!(answers, [has_failed]);
    }
}

/// An agent with a disk, whose registration of the replica `w` waits for its save.
fn with_unsaved_replica() -> AgentWrites {
    let mut writes = restarted(Vec::new());
    writes.ledger.ledger.phase = MemberPhase::Ready;
    let replica = definition("w", 0).instance.with_meta(ETCD_LEASE, "0/0");
    assert!(writes.register_lasting(replica, Vec::new(), &WriteRights::OPEN).is_ok());
    writes
}

#[test]
fn the_drain_of_a_replica_that_waits_for_its_save_is_answered_once_it_is_published() {
    let mut writes = with_unsaved_replica();
    let (drain, _) = writes.begin_drain(&w(), RemovalReach::UntilNow, &WriteRights::OPEN).unwrap();
    assert!(turn(&mut writes) == 0 && writes.take_answers().is_empty());
    writes.begin_save();
    writes.end_save();
    assert_eq!(turn(&mut writes), 1);
    assert!(writes.take_answers().iter().any(|(ticket, result)| *ticket == drain && result.is_ok()));
}

#[test]
fn an_update_keeps_the_weight_that_another_agent_has_set_meanwhile() {
    let mut writes = agent();
    put(&mut writes, definition("w", 0)).unwrap();
    let read = writes.stated(&w()).unwrap();
    let weight = Some(WeightOverride { weight: 7, instead_of: 1 });
    writes.apply_action(&w(), ReplicaAction::Serve(OperatorChanges { weight, ..OperatorChanges::default() }));
    assert!(writes.update(&read, read.clone().with_tag("v2"), &WriteRights::OPEN).is_ok());
    let record = writes.published(&w()).unwrap();
    assert_eq!((record.weight, record.tags.contains("v2")), (7, true));
}

#[test]
fn a_weight_and_a_drain_that_the_policy_forbids_change_nothing() {
    let mut writes = agent();
    put(&mut writes, definition("w", 0)).unwrap();
    let before = writes.published(&w());
    let rules = Arc::clone(RuleBook::new("c", &["operator/*"]).access());
    let policy = InstancePolicy { identity: IdentityName::new("c", "service/other"), rules };
    let forbidden = &WriteRights { policy: Some(policy), ..WriteRights::OPEN };
    assert!(writes.set(&w(), FieldChange::Weight(0), forbidden).is_err());
    assert!(writes.begin_drain(&w(), RemovalReach::UntilNow, forbidden).is_err());
    assert_eq!(writes.published(&w()), before);
}

#[test]
fn a_lease_counts_from_the_answer_to_its_registration() {
    let mut writes = restarted(Vec::new());
    let lease = Lease { ttl: Duration::from_secs(2), deregister_after: Duration::from_secs(60) };
    assert!(writes.register_leased(definition("w", 0).instance, lease, &WriteRights::OPEN).is_ok());
    writes.begin_save();
    turn_at(&mut writes, 1_500);
    writes.end_save();
    assert_eq!(writes.take_answers().len(), 1);
    turn_at(&mut writes, 3_000);
    assert!(writes.published(&w()).unwrap().status.is_serving());
}

#[test]
fn a_saved_instance_does_not_replace_one_that_the_program_holds() {
    let mut before = restarted(Vec::new());
    put(&mut before, definition("w", 0)).unwrap();
    let saved = SavedFiles { instances: before.saved_row(&w()).into_iter().collect(), ..SavedFiles::default() };
    let mut writes = AgentWrites::dummy("a", Some(saved));
    writes.own.put(writes.own.successor(Arc::new(definition("w", 0).instance), OwnerKind::Program, 1));
    while writes.restore_next().is_none() {}
    assert_eq!((writes.own.get(&w()).unwrap().owner, writes.ids().count()), (OwnerKind::Program, 0));
}

#[test]
fn a_member_that_stops_leaves_no_write_without_an_answer() {
    let mut writes = agent();
    put(&mut writes, definition("w", 0)).unwrap();
    writes.note_stop(StopReason::Dropped);
    assert!(matches!(writes.take_answers()[..], [(_, Err(LocalServiceError::MemberStopped(_)))]));
}

#[test]
fn maintenance_of_a_withdrawn_instance_leaves_nothing_behind() {
    let mut writes = restarted(Vec::new());
    let maintenance = FieldChange::Maintenance(Some(Maintenance { reason: "late".into(), until_ms: None }));
    put(&mut writes, definition("w", 0)).unwrap();
    assert!(
        writes.set(&w(), maintenance.clone(), &WriteRights::OPEN).is_ok()
            && writes.deregister(&w(), &WriteRights::OPEN).is_ok()
    );
    assert!(matches!(
        writes.set(&w(), maintenance, &WriteRights::OPEN),
        Err(LocalServiceError::UnknownInstance { .. })
    ));
    assert_eq!(writes.begin_save().instances, [(w(), None)]);
}

#[test]
fn a_stall_of_this_process_expires_no_ttl_check() {
    let mut writes = agent();
    put(&mut writes, definition("w", 1)).unwrap();
    writes.apply_result("service:w", None, CheckOutcome::passing(""));
    writes.checking.expect_next_turn(Time::ZERO, Some(Duration::from_millis(900).into()));
    turn_at(&mut writes, 8_000);
    assert_eq!(
        (level(&writes, "service:w"), writes.next_wake()),
        (Level::Passing, Some(Duration::from_millis(8_100).into()))
    );
    turn_at(&mut writes, 8_100);
    assert_eq!(level(&writes, "service:w"), Level::Critical);
}

#[test]
fn a_program_that_registers_again_in_time_keeps_its_ttl_check_passing() {
    let mut writes = agent();
    put(&mut writes, definition("w", 1)).unwrap();
    writes.apply_result("service:w", None, CheckOutcome::passing(""));
    turn_at(&mut writes, 700);
    put(&mut writes, definition("w", 1)).unwrap();
    for (ms, expected) in [(1_500, Level::Passing), (1_700, Level::Critical)] {
        turn_at(&mut writes, ms);
        assert_eq!(level(&writes, "service:w"), expected);
    }
}

#[test]
fn a_weight_set_by_hand_outlives_a_restart_until_the_configuration_says_another() {
    let configured = |weight| {
        let mut definition = of_program(definition("w", 0));
        definition.instance.weight = weight;
        definition
    };
    let mut before = restarted(Vec::new());
    put(&mut before, configured(1)).unwrap();
    assert!(before.set(&w(), FieldChange::Weight(0), &WriteRights::OPEN).is_ok());
    let weight_after = |said| {
        let mut writes = restarted(before.saved_row(&w()).into_iter().collect());
        put(&mut writes, configured(said)).unwrap();
        writes.published(&w()).unwrap().weight
    };
    assert_eq!((weight_after(1), weight_after(5)), (0, 5));
    assert!(before.set(&w(), FieldChange::Weight(1), &WriteRights::OPEN).is_ok());
    let saved = before.saved_row(&w()).unwrap().set_weight;
    assert_eq!(saved, Some(WeightOverride { weight: 1, instead_of: 1 }), "clients may have another default");
}

#[test]
fn a_kind_of_check_that_is_not_run_here_warns_and_says_so() {
    let mut writes = agent();
    put(&mut writes, definition("w", 0).with_check(Check::new(CheckKind::Unsupported { what: "docker".into() })))
        .unwrap();
    let check = writes.check("service:w").unwrap();
    assert!(check.level == Level::Warning && check.output.contains("docker"), "{check:?}");
    let refused = writes.report("service:w", CheckOutcome::passing(""));
    assert!(matches!(refused, Err(LocalServiceError::NotReportable { kind: "unsupported", .. })));
}

#[test]
fn the_warning_weight_applies_only_while_the_status_is_warning() {
    let mut writes = agent();
    put(&mut writes, ServiceDefinition { warning_weight: Some(0), ..definition("w", 1) }).unwrap();
    let mut weight = |outcome: CheckOutcome| {
        writes.apply_result("service:w", None, outcome);
        let record = writes.published(&w()).unwrap();
        (record.status.as_str(), record.weight)
    };
    assert_eq!(weight(CheckOutcome::passing("")), ("passing", 1));
    assert_eq!(weight(CheckOutcome::warning("")), ("warning", 0));
    assert_eq!(weight(CheckOutcome::critical("")), ("critical", 1));
}

#[test]
fn a_result_of_a_run_for_an_earlier_definition_is_ignored() {
    let mut writes = agent();
    put(&mut writes, definition("w", 0).with_check(Check::tcp("h:1"))).unwrap();
    let serial = serial_of(&writes, "service:w");
    for (run, expected) in [(serial + 1, Level::Critical), (serial, Level::Passing)] {
        writes.apply_result("service:w", Some(run), CheckOutcome::passing(""));
        assert_eq!(level(&writes, "service:w"), expected);
    }
}

fn rebooted_with(check: Check) -> AgentWrites {
    let checks = vec![SavedCheck { check: check.with_id("c"), level: Level::Passing, since_ms: 1, is_pending: false }];
    let row = SavedInstance { id: w(), instance: Some(definition("w", 0).instance), checks, ..SavedInstance::member() };
    started_after(Absence::Reboot, vec![row])
}

#[test]
fn the_time_until_a_deregistration_begins_with_a_failure_and_not_with_a_reboot() {
    let mut check = Check::tcp("h:1");
    check.deregister_critical_after = Some(Duration::from_millis(100));
    let mut writes = rebooted_with(check);
    turn_at(&mut writes, 500);
    assert_eq!(level(&writes, "c"), Level::Critical);
    writes.apply_result("c", None, CheckOutcome::critical(""));
    turn_at(&mut writes, 700);
    assert!(writes.registered(&w()).is_none());
}

#[test]
fn one_success_restores_a_check_that_was_passing_unless_it_has_failed_first() {
    let mut check = Check::tcp("h:1");
    check.successes_before_passing = 3;
    for (first, expected) in [(Level::Passing, Level::Passing), (Level::Critical, Level::Critical)] {
        let mut writes = rebooted_with(check.clone());
        assert!(writes.awaits_first_results());
        writes.apply_result("c", None, CheckOutcome::new(first, ""));
        assert!(!writes.awaits_first_results());
        writes.apply_result("c", None, CheckOutcome::passing(""));
        assert_eq!(level(&writes, "c"), expected);
    }
}

#[test]
fn a_run_is_noted_only_once_the_rejected_levels_are_replaced_on_disk() {
    let mut writes = rebooted_with(Check::tcp("h:1"));
    assert!(!writes.has_replaced_outdated_levels());
    turn_at(&mut writes, 300);
    assert!(writes.is_save_due());
    assert_eq!(writes.begin_save().instances[0].1.as_ref().unwrap().checks[0].level, Level::Critical);
    assert!(!writes.has_replaced_outdated_levels());
    writes.end_save();
    assert!(writes.has_replaced_outdated_levels());
}

#[test]
fn the_changed_status_of_a_configured_instance_outlasts_the_restart_of_an_agent() {
    let configured = |status| {
        let mut service = of_program(definition("w", 0));
        service.instance.status = status;
        service
    };
    let critical = InstanceEdit { status: Some(InstanceStatus::Critical), ..InstanceEdit::default() };
    let mut before = restarted(Vec::new());
    put(&mut before, configured(InstanceStatus::Passing)).unwrap();
    assert!(before.edit(&w(), critical.clone(), &WriteRights::OPEN).is_ok());
    assert_eq!(before.saved_row(&w()), None, "the program of `tidings run` restarts with its member");

    before.announce_agent();
    put(&mut before, configured(InstanceStatus::Passing)).unwrap();
    assert!(before.edit(&w(), critical, &WriteRights::OPEN).is_ok());
    let row = before.saved_row(&w()).unwrap();
    let mut writes = restarted(vec![row.clone()]);
    put(&mut writes, configured(InstanceStatus::Passing)).unwrap();
    assert_eq!(writes.published(&w()).unwrap().status, InstanceStatus::Critical);
    assert_eq!(writes.saved_row(&w()).as_ref(), Some(&row), "it outlasts the next restart too");
    put(&mut writes, configured(InstanceStatus::Passing)).unwrap();
    assert_eq!(writes.saved_row(&w()), None, "a further registration ends it");

    let mut writes = restarted(vec![row]);
    put(&mut writes, configured(InstanceStatus::Warning)).unwrap();
    assert_eq!(writes.published(&w()).unwrap().status, InstanceStatus::Warning, "a new configuration wins");
}

#[test]
fn a_guest_stays_named_over_a_restart_and_until_the_maintenance_ends() {
    let [first, second] = [2, 3].map(|host: u8| IpAddr::from([172, 17, 0, host]));
    let maintain = |writes: &mut AgentWrites, maintenance: Option<Maintenance>| {
        assert!(writes.set_member_maintenance(maintenance, MaintenanceReach::Machine, &WriteRights::OPEN).is_ok());
    };
    let mut before = restarted(Vec::new());
    before.name_guests(&[first]);
    assert!(before.guests().is_empty());
    maintain(&mut before, Some(Maintenance { reason: "patches".into(), until_ms: None }));
    before.name_guests(&[first]);
    before.name_guests(&[second]);
    let mut writes = restarted(before.saved_row(&Key::member()).into_iter().collect());
    writes.announce_agent();
    assert_eq!(writes.ledger.notice().unwrap().guests, [second, first]);
    maintain(&mut writes, None);
    assert!(writes.ledger.notice().unwrap().guests.is_empty());
}
