//! Tests of services registered at an agent, with real members on loopback: what the agent and other members see.

use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::InputError;

use super::*;
use crate::checks::Level;
use tidings_test_support::members::{PATIENCE, member, soon, until, web};

fn definition(instance: Instance) -> ServiceDefinition {
    ServiceDefinition::new(instance, Origin::Client)
}

/// Two members. Services are registered at the first one.
async fn pair() -> (LocalServices, Registry) {
    let a = member("a", &[]).await;
    let b = member("b", &[&a]).await;
    (soon(LocalServices::start(a, None)).await.expect("it starts"), b)
}

#[tokio::test]
async fn what_is_offered_is_seen_by_others_until_it_is_deregistered() {
    let (services, b) = pair().await;
    let mut seen = b.watch("web");
    let local = soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    assert_eq!((local.instance.id.as_str(), &local.instance.status), ("web@a:80", &InstanceStatus::Passing));
    assert!(local.instance.registered_at > 0);
    until(&mut seen, |web| web.healthy().len() == 1).await;
    let again = soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap_err();
    assert!(matches!(again, LocalServiceError::IdInUse { .. }));
    let replaced =
        soon(services.register(definition(web(80).with_tag("v2")), ExistingInstance::Replace)).await.unwrap();
    assert_eq!(replaced.instance.registered_at, local.instance.registered_at);
    until(&mut seen, |web| web.all().iter().any(|one| one.instance.tags.contains("v2"))).await;
    soon(services.deregister(&Key::from("web@a:80"))).await.unwrap();
    until(&mut seen, |web| web.all().is_empty()).await;
    let gone = soon(services.deregister(&Key::from("web@a:80"))).await.unwrap_err();
    assert!(matches!(gone, LocalServiceError::UnknownInstance { .. }));
    assert!(services.instances().is_empty());
}

#[tokio::test]
async fn a_ttl_check_marks_its_instance_as_it_is_reported() {
    let (services, b) = pair().await;
    let mut seen = b.watch("web");
    let with_check = definition(web(80)).with_check(Check::ttl(PATIENCE));
    let local = soon(services.register(with_check, ExistingInstance::Refuse)).await.unwrap();
    assert_eq!((&local.instance.status, &*local.checks[0].check.id), (&InstanceStatus::Critical, "service:web@a:80"));
    until(&mut seen, |web| web.all().len() == 1 && web.healthy().is_empty()).await;
    let mut changes = services.changes();
    soon(services.report("service:web@a:80", CheckOutcome::passing("well"))).await.unwrap();
    assert!(changes.has_changed().unwrap());
    until(&mut seen, |web| web.healthy().len() == 1).await;
    changes.mark_unchanged();
    soon(services.report("service:web@a:80", CheckOutcome::passing("still well"))).await.unwrap();
    assert!(!changes.has_changed().unwrap(), "only the output is another");
    assert_eq!(&*services.check("service:web@a:80").unwrap().output, "still well");
    soon(services.report("service:web@a:80", CheckOutcome::critical("ill"))).await.unwrap();
    until(&mut seen, |web| web.healthy().is_empty()).await;
    let unknown = soon(services.report("service:other", CheckOutcome::passing(""))).await.unwrap_err();
    assert!(matches!(unknown, LocalServiceError::UnknownCheck { .. }));
}

#[tokio::test]
async fn a_ttl_check_without_a_report_in_time_is_critical() {
    let (services, b) = pair().await;
    let mut seen = b.watch("web");
    let check = Check::ttl(Duration::from_millis(300)).with_initial(Level::Passing);
    soon(services.register(definition(web(80)).with_check(check), ExistingInstance::Refuse)).await.unwrap();
    until(&mut seen, |web| web.healthy().len() == 1).await;
    until(&mut seen, |web| web.healthy().is_empty() && web.all().len() == 1).await;
    let check = &services.checks()[0];
    assert!(check.output.contains("300ms") && check.checked_ms.is_none());
    assert_eq!(services.stats().ttl_expired, 1);
    soon(services.report(&check.check.id, CheckOutcome::passing(""))).await.unwrap();
    until(&mut seen, |web| web.healthy().len() == 1).await;
}

#[tokio::test]
async fn maintenance_counts_more_than_checks_and_ends_by_itself() {
    let (services, b) = pair().await;
    let mut seen = b.watch("web");
    soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    let id = Key::from("web@a:80");
    soon(services.set_maintenance(&id, Some(Maintenance::new("disk swap")))).await.unwrap();
    until(&mut seen, |web| {
        web.all().first().is_some_and(|one| one.instance.status == InstanceStatus::Maintenance(Arc::from("disk swap")))
    })
    .await;
    soon(services.set_maintenance(&id, None)).await.unwrap();
    until(&mut seen, |web| web.healthy().len() == 1).await;
    let for_a_while = Maintenance::new("").ends_after(Duration::from_millis(200));
    soon(services.set_member_maintenance(Some(for_a_while))).await.unwrap();
    until(&mut seen, |web| web.healthy().is_empty()).await;
    until(&mut seen, |web| web.healthy().len() == 1).await;
    assert_eq!(services.member_maintenance(), None);
    let endless = soon(services.set_maintenance(&id, Some(Maintenance::new("x".repeat(300))))).await.unwrap_err();
    assert!(matches!(endless, LocalServiceError::Invalid(_)));
}

#[tokio::test]
async fn one_instance_drains_and_the_others_stay() {
    let (services, b) = pair().await;
    let mut seen = b.watch("web");
    for port in [80, 81] {
        soon(services.register(definition(web(port)), ExistingInstance::Refuse)).await.unwrap();
    }
    until(&mut seen, |web| web.healthy().len() == 2).await;
    let drained = soon(services.drain(&Key::from("web@a:80"), PATIENCE)).await.unwrap();
    assert_eq!((drained.members, drained.confirmed), (2, 2));
    until(&mut seen, |web| web.all().len() == 1 && web.healthy().len() == 1).await;
}

#[tokio::test]
async fn a_drain_keeps_an_instance_that_is_registered_again_meanwhile() {
    let (services, _b) = pair().await;
    let id = Key::from("web@a:80");
    soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    let mut changes = services.changes();
    let draining = tokio::spawn({
        let (services, id) = (services.clone(), id.clone());
        async move { services.drain(&id, PATIENCE).await }
    });
    while services.instance(&id).unwrap().instance.status != InstanceStatus::Draining {
        soon(changes.changed()).await.unwrap();
    }
    soon(services.register(definition(web(80).with_tag("v2")), ExistingInstance::Replace)).await.unwrap();
    soon(draining).await.unwrap().unwrap();
    let there = services.instance(&id).expect("whoever registered it anew wants it");
    assert!(there.instance.status == InstanceStatus::Passing && there.instance.tags.contains("v2"), "{there:?}");
}

#[tokio::test]
async fn a_drain_that_could_not_be_published_changes_nothing() {
    let (services, _b) = pair().await;
    let id = Key::from("web@a:80");
    soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    soon(services.registry().leave()).await.unwrap();
    let refused = soon(services.drain(&id, PATIENCE)).await.unwrap_err();
    assert!(refused.is_shutdown(), "{refused}");
    assert_eq!(services.instance(&id).unwrap().instance.status, InstanceStatus::Passing);
    let unknown = soon(services.drain(&Key::from("api@a:80"), PATIENCE)).await.unwrap_err();
    assert!(matches!(unknown, LocalServiceError::UnknownInstance { .. }), "{unknown}");
}

#[tokio::test]
async fn an_origin_can_withdraw_only_its_own_instances() {
    let (services, _b) = pair().await;
    let id = Key::from("web@a:80");
    soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    let other = soon(services.deregister_from(&id, Origin::Program)).await.unwrap_err();
    assert!(matches!(other, LocalServiceError::UnknownInstance { .. }) && services.instance(&id).is_some());
    soon(services.deregister_from(&id, Origin::Client)).await.unwrap();
    assert!(services.instances().is_empty());
}

#[tokio::test]
async fn checks_outlive_the_runtime_on_which_they_were_asked_for() {
    let (services, _b) = pair().await;
    let asking = services.clone();
    // The instance is registered on a runtime that then ends, as the runtime of the HTTP server does.
    let thread = std::thread::spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let check = Check::function(|| async { CheckOutcome::passing("well") }).every(Duration::from_secs(1));
        let definition = ServiceDefinition::new(web(80), Origin::Program).with_check(check);
        runtime.block_on(asking.register(definition, ExistingInstance::Refuse)).unwrap();
    });
    let mut changes = services.changes();
    soon(changes.changed()).await.unwrap();
    soon(tokio::task::spawn_blocking(move || thread.join())).await.unwrap().unwrap();
    let level = || services.check("service:web@a:80").unwrap().level;
    while level() != Level::Passing {
        soon(changes.changed()).await.expect("its runs go on");
    }
}

/// Registers an instance whose record is so large that no maintenance reason fits into it.
async fn full(services: &LocalServices) -> Key {
    let mut bytes = tidings_core::records::limits::RECORD_BYTES_MAX;
    loop {
        let instance = web(80).with_meta("padding", "x".repeat(bytes));
        match soon(services.register(definition(instance), ExistingInstance::Refuse)).await {
            Ok(local) => return local.instance.id.clone(),
            Err(LocalServiceError::Refused(InputError::RecordTooLarge { .. })) => bytes -= 32,
            Err(error) => panic!("{error}"),
        }
    }
}

#[tokio::test]
async fn a_maintenance_reason_that_makes_the_record_too_large_is_refused() {
    let (services, _b) = pair().await;
    let id = full(&services).await;
    soon(services.register(definition(web(81)), ExistingInstance::Refuse)).await.unwrap();
    let long = || Some(Maintenance::new("x".repeat(tidings_core::records::limits::REASON_BYTES_MAX)));
    for refused in [
        soon(services.set_maintenance(&id, long())).await.unwrap_err(),
        soon(services.set_member_maintenance(long())).await.unwrap_err(),
    ] {
        assert!(matches!(refused, LocalServiceError::Refused(InputError::RecordTooLarge { .. })), "{refused}");
        let there = services.instances();
        assert!(there.iter().all(|one| one.instance.status == InstanceStatus::Passing && one.maintenance.is_none()));
        assert_eq!((services.member_maintenance(), services.stats().publish_retries), (None, 0));
    }
    let web = services.registry().lookup("web").expect("it is offered");
    assert_eq!(web.healthy().len(), 2, "those that took it are in again");
}

#[tokio::test]
async fn a_program_and_its_agent_do_not_take_each_others_ids() {
    let (services, _b) = pair().await;
    let _of_program = soon(services.registry().register(web(80))).await.unwrap();
    let refused = soon(services.register(definition(web(80)), ExistingInstance::Replace)).await.unwrap_err();
    assert!(matches!(refused, LocalServiceError::IdInUse { .. }), "{refused}");
    soon(services.register(definition(web(81)), ExistingInstance::Refuse)).await.unwrap();
    assert!(soon(services.registry().register(web(81))).await.is_err());
    soon(services.set_member_maintenance(Some(Maintenance::new("")))).await.unwrap();
    assert_eq!(services.registry().lookup("web").unwrap().healthy()[0].instance.address.port, 80);
}

#[tokio::test]
async fn the_function_of_an_update_may_read_the_services() {
    let (services, _b) = pair().await;
    let local = soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    let reader = soon(LocalServices::start(services.registry().clone(), None)).await.unwrap();
    let change = move |one: &mut Instance| one.weight += reader.instances()[0].weight;
    assert_eq!(soon(services.update(&local.instance.id, change)).await.unwrap().weight, 2);
}

#[tokio::test]
async fn a_write_gets_an_answer_if_the_runtime_of_the_saver_ends_during_a_save() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let services = soon(LocalServices::start(member("a", &[]).await, Some(dir.path().to_owned()))).await.unwrap();
    services.shared.with(AgentWrites::begin_save);
    services.shared.note_lost_saver();
    let answer = soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await;
    assert!(matches!(answer, Err(LocalServiceError::Stopped)), "{answer:?}");
}

#[tokio::test]
async fn a_hanging_disk_delays_no_check() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let a = member("a", &[]).await;
    let services = soon(LocalServices::start(a, Some(dir.path().to_owned()))).await.unwrap();
    let ttl = |span| Check::ttl(Duration::from_millis(span)).with_initial(Level::Passing);
    // The 600 ms are long enough to register the instance before, even on a busy machine.
    let mut gone = ttl(600);
    gone.deregister_critical_after = Some(Duration::from_millis(600));
    soon(services.register(definition(web(80)).with_check(gone), ExistingInstance::Refuse)).await.unwrap();
    soon(services.register(definition(web(81)).with_check(ttl(600)), ExistingInstance::Refuse)).await.unwrap();
    // The test holds the lock of the saver, as a write that never ends would.
    let disk = services.shared.saver.as_ref().expect("it has a directory").saved.lock().await;
    let mut changes = services.changes();
    let level = || services.check("service:web@a:81").map(|check| check.level);
    while level() != Some(Level::Critical) || services.instances().len() > 1 {
        soon(changes.changed()).await.unwrap();
    }
    assert_eq!((services.stats().deregistered_critical, services.stats().ttl_expired), (1, 2));
    drop(disk);
}

#[tokio::test]
async fn reserved_metadata_of_external_nodes_is_refused() {
    let (services, _b) = pair().await;
    let posing = definition(web(80).with_meta(EXTERNAL_NODE, "rds"));
    let refused = soon(services.register(posing, ExistingInstance::Refuse)).await.unwrap_err();
    assert!(refused.to_string().contains(EXTERNAL_NODE), "{refused}");
    soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    let id = Key::from("web@a:80");
    let change = |one: &mut Instance| *one = one.clone().with_meta(EXTERNAL_ID, "x");
    let refused = soon(services.update(&id, change)).await.unwrap_err();
    assert!(matches!(refused, LocalServiceError::Reserved { key: EXTERNAL_ID }));
    assert!(services.instance(&id).unwrap().instance.meta.is_empty());
}

#[tokio::test]
async fn an_external_instance_says_where_it_runs() {
    let (services, b) = pair().await;
    let mut seen = b.watch("web");
    let external = ExternalNode { node: "rds".into(), address: "10.0.0.9".into(), id: "web-1".into() };
    let local =
        soon(services.register(definition(web(80)).on_node(external.clone()), ExistingInstance::Refuse)).await.unwrap();
    assert_eq!(local.instance.id, external.key());
    until(&mut seen, |web| web.all().first().and_then(|one| ExternalNode::of(&one.instance)).is_some()).await;
}

#[tokio::test]
async fn dropping_the_last_handle_withdraws_everything() {
    let (services, b) = pair().await;
    let registry = services.registry().clone();
    let mut seen = b.watch("web");
    soon(services.register(definition(web(80)), ExistingInstance::Refuse)).await.unwrap();
    until(&mut seen, |web| web.healthy().len() == 1).await;
    drop(services);
    until(&mut seen, |web| web.all().is_empty()).await;
    drop(registry);
}
