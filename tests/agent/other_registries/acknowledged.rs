//! What an agent has acknowledged of a shared instance stays true. `tidings-sim agents` has the random histories.

use tidings::internal::operator::{OperatorChange, OwnerError, OwnerRefusalKind};
use tidings_agent::services::{ExistingInstance, LocalServiceError, Origin, ServiceDefinition};
use tidings_core::effect::Report;
use tidings_core::journal::{JournalText, JournalWrite};
use tidings_core::own::{InstanceChange, InstanceEdit};
use tidings_registrations::WriteRights;
use tidings_registrations::ledger::{ReplicaAction, SavedStatement};

use crate::other_registries::*;
use crate::support::members::web;

impl Agent {
    async fn call(&self, method: &'static str, path: &'static str, body: Value) -> (u16, String) {
        let addr = self.http.addr().to_string();
        tokio::task::spawn_blocking(move || support::request::request(&addr, method, path, "", &body).unwrap())
            .await
            .unwrap()
    }
}

fn on_external_node(port: u16) -> Value {
    json!({ "Node": "db", "Address": "10.0.0.1", "Service": { "Service": "web", "Port": port } })
}

#[tokio::test]
async fn an_agent_that_never_saw_an_instance_deletes_it_while_its_holder_is_stopped() {
    let (dir, seed) = (tempfile::tempdir().unwrap(), member("seed", &[]).await);
    let a = agent_in(dir.path(), "a", &[&seed]).await;
    for key in ["web/1", "web/10", "old/web/1"] {
        a.put(key, "h:1", 0).await.unwrap();
    }
    assert_eq!(a.call("PUT", "/v1/catalog/register", on_external_node(1)).await.0, 200);
    a.shut_down().await;

    let b = agent("b", &[&seed]).await;
    b.delete("web/1").await.unwrap();
    let prefix = DeleteRangeRequest { key: "old/".into(), range_end: "old0".into(), ..Default::default() };
    b.etcd::<()>("KV/DeleteRange", prefix).await.unwrap();
    assert_eq!(b.call("PUT", "/v1/catalog/deregister", json!({ "Node": "DB" })).await.0, 200);

    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    eventually("only one instance is left", async || a.services.instances().len() == 1).await;
    assert_eq!(a.keys().await, ["web/10=h:1"]);
}

#[tokio::test]
async fn a_lease_outlasts_its_agent_and_an_operator_needs_no_running_holder() {
    let [a, b, _c] = three_agents().await;
    let lease = a.grant(60).await;
    a.put("web/1", "h:1", lease).await.unwrap();
    b.until_web_at(&["a"]).await;
    a.shut_down().await;
    b.until_web_at(&[]).await;
    let (status, text) = b.call("PUT", "/v2/registrations/web%2F1/maintenance?member=*", json!({})).await;
    assert!(status == 200 && text.contains(r#""state":"maintenance""#), "{text}");
    assert!(text.contains("of a stopped agent has this change when it returns"), "{text}");
    assert_eq!(b.keep_alive(lease).await, 60);
    assert_eq!(b.services.instances()[0].instance.status.as_str(), "maintenance");
}

#[tokio::test]
async fn a_second_registration_in_the_catalog_replaces_the_first() {
    let [a, b, c] = three_agents().await;
    a.call("PUT", "/v1/catalog/register", on_external_node(1)).await;
    b.call("PUT", "/v1/catalog/register", on_external_node(2)).await;
    a.until_it_holds_nothing().await;
    c.until_web_at(&["b"]).await;
    let (status, text) = c.call("PUT", "/v1/catalog/deregister", json!({ "Node": "db", "CheckID": "x" })).await;
    assert!(status == 409 && text.contains("remove it at b"), "{text}");
}

#[tokio::test]
async fn an_entry_takes_no_check_with_a_secret_because_its_checks_reach_all_members() {
    let a = agent("a", &[]).await;
    a.put("web/1", "10.0.0.1:80", 0).await.unwrap();
    let add = async |url: &str, header: Value| {
        let check = json!({ "Name": "c", "ServiceID": "web/1", "HTTP": url, "Header": header, "Interval": "1h" });
        a.call("PUT", "/v1/agent/check/register", check).await
    };
    for (url, header, part) in [
        ("http://127.0.0.1:1/", json!({ "Authorization": ["Bearer hidden"] }), "has headers"),
        ("http://127.0.0.1:1/?token=hidden", json!({}), "a query"),
        ("http://me:hidden@127.0.0.1:1/", json!({}), "a user"),
    ] {
        let (status, text) = add(url, header).await;
        assert!(status == 400 && text.contains(part) && !text.contains("hidden"), "{status} {text}");
        assert!(text.contains("all members can read"), "{text}");
    }
    assert_eq!(add("http://127.0.0.1:1/health", json!({})).await.0, 200);

    a.put("web/1", "10.0.0.1:80", a.grant(60).await).await.unwrap();
    assert_eq!(add("http://127.0.0.1:1/?token=hidden", json!({})).await.0, 200, "with a lease, a check stays here");
    let refusal = a.put("web/1", "10.0.0.1:80", 0).await.unwrap_err();
    assert!(refusal.message().contains("all members can read"), "{refusal}");
}

#[tokio::test]
async fn an_instance_that_an_operator_has_enabled_stays_so_when_it_registers_as_disabled() {
    let a = agent("a", &[]).await;
    for (method, enabled, listed) in [("POST", false, 0), ("PUT", true, 1), ("POST", false, 1), ("PUT", false, 0)] {
        a.nacos(method, &format!("ns/instance?serviceName=web&ip=h&port=1&enabled={enabled}")).await;
        assert_eq!(a.nacos_hosts("serviceName=web").await.len(), listed, "{method} {enabled}");
    }
}

#[tokio::test]
async fn a_timed_maintenance_of_a_shared_instance_ends_everywhere() {
    let [a, b, _c] = three_agents().await;
    a.put("web/1", "h:1", 0).await.unwrap();
    let maintenance = Maintenance::new("disk").ends_after(Duration::from_secs(2));
    a.services.set_maintenance(&"web/1".into(), Some(maintenance)).await.unwrap();
    b.until_web(|web| web.unhealthy().len() == 1).await;
    b.until_web(|web| web.healthy().len() == 1).await;
}

#[tokio::test]
async fn no_client_can_set_the_metadata_that_ranks_writes() {
    let a = agent("a", &[]).await;
    a.put("web/1", "h:1", 0).await.unwrap();
    for key in ["tidings-etcd-lease", "tidings-taken-over", "tidings-operator", "tidings-guarded", "tidings-nacos"] {
        let mut external = on_external_node(1);
        external["Service"]["Meta"] = json!({ key: "1" });
        for (method, path, body) in [
            ("POST", "/v2/registrations", json!({ "service": "web", "address": { "port": 1 }, "meta": { key: "1" } })),
            ("PUT", "/v1/agent/service/register", json!({ "Name": "web", "Meta": { key: "1" } })),
            ("PUT", "/v1/catalog/register", external),
        ] {
            let (status, text) = a.call(method, path, body).await;
            assert!(status == 400 && text.contains(key), "{path}: {status} {text}");
        }
        let updated =
            a.services.update(&"web/1".into(), move |one| drop(one.meta.insert(key.into(), "1".into()))).await;
        assert!(matches!(updated, Err(LocalServiceError::PrivateMetadata { .. })), "{updated:?}");
    }
}

#[tokio::test]
async fn an_agent_that_is_joining_or_has_left_takes_no_write() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let joining =
        builder("a", &[]).join([silent.local_addr().unwrap().to_string()]).join_policy(JoinPolicy::Background);
    let a = open(LocalServices::start(joining.start().await.unwrap(), None).await.unwrap(), |_| {}).await;
    assert_eq!(a.put("web/1", "h:1", 0).await.unwrap_err().code(), Code::Unavailable);

    let dir = tempfile::tempdir().unwrap();
    let b = agent_in(dir.path(), "b", &[]).await;
    let own = ServiceDefinition::new(web(1).with_id("own"), Origin::Client);
    b.services.register(own, ExistingInstance::Refuse).await.unwrap();
    b.put("web/1", "h:1", 0).await.unwrap();
    soon(b.registry.leave()).await.unwrap();
    assert_refused(b.delete("web/1").await, "try again");
    assert_eq!(b.call("PUT", "/v1/agent/service/deregister/own", Value::Null).await.0, 503, "it is still on disk");
}

#[tokio::test]
async fn a_starting_agent_does_not_deny_its_instances() {
    let starting = soon(builder("a", &[]).for_agent().start()).await.unwrap();
    let asker = member("b", &[&starting]).await;
    for kind in [OwnerRefusalKind::Unavailable, OwnerRefusalKind::NoSuchInstance] {
        let answer = asker.seam().change_at(starting.id(), &"web".into(), OperatorChange::Deregister, false).await;
        assert!(matches!(&answer, Err(OwnerError::Refused { refusal, .. }) if refusal.kind == kind), "{answer:?}");
        starting.seam().operator_desk().end_start();
    }
}

#[tokio::test]
async fn an_agent_that_may_have_missed_a_removal_keeps_its_lasting_instances_on_disk_only() {
    let [of_a, of_b] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let b = agent_in(of_b.path(), "b", &[]).await;
    let a = agent_in(of_a.path(), "a", &[&b.registry]).await;
    // A stranger would be of another cluster.
    let saved = || std::fs::read_to_string(of_a.path().join("member.jsonl")).unwrap();
    eventually("a has saved b", async || saved().contains("peer")).await;
    b.shut_down().await;
    a.put("web/lasting", "h:1", 0).await.unwrap();
    a.put("web/leased", "h:1", a.grant(60).await).await.unwrap();
    a.shut_down().await;

    // A journal of 0.1.3 has no version vector.
    let path = of_a.path().join("statements.jsonl");
    let mut journal = JournalText::new(u64::MAX);
    journal.recover::<SavedStatement>(&std::fs::read(&path).unwrap()).unwrap();
    journal.set::<SavedStatement>("contact", None);
    let (JournalWrite::Replace(text) | JournalWrite::Append(text)) = journal.whole();
    std::fs::write(path, text).unwrap();

    // This is what an agent has saved that has forgotten a removal of this moment.
    let now_us = (tidings::internal::unix_ms() + 1) * 1_000;
    let clock = json!({ "time_us": now_us, "horizons_us": [now_us, now_us], "informed_until_us": 0 });
    let clock: SavedStatement = serde_json::from_value(json!({ "key": "clock", "clock": clock })).unwrap();
    let mut journal = JournalText::new(u64::MAX);
    journal.set("clock", Some(&clock));
    let (JournalWrite::Replace(text) | JournalWrite::Append(text)) = journal.whole();
    std::fs::write(of_b.path().join("statements.jsonl"), text).unwrap();
    let b = agent_in(of_b.path(), "b", &[]).await;

    let a = agent_in(of_a.path(), "a", &[&b.registry]).await;
    a.until_it_holds_nothing().await;
    assert_eq!(a.services.stats().withheld, 1);
    let is_kept = async || {
        std::fs::read_to_string(of_a.path().join("withheld.jsonl")).is_ok_and(|text| text.contains("web/lasting"))
    };
    eventually("the operator finds it", is_kept).await;
    for words in [["withheld", "list"], ["explain", "web/lasting"], ["explain", "web"]] {
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_tidings"));
        let output = command
            .args(words)
            .args(["--output", "table"])
            .env("TIDINGS_HTTP_ADDR", a.http.addr().to_string())
            .output()
            .await
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && text.contains("probably removed") && text.contains(" a "), "{output:?}");
    }
    let (status, text) = a.call("POST", "/v2/withheld/register", json!({ "all": true })).await;
    assert_eq!(status, 200, "{text}");
    b.until_web_at(&["a"]).await;
    eventually("it is no longer withheld", async || a.services.stats().withheld == 0).await;
}

#[tokio::test]
async fn an_entry_outlasts_its_holder_with_its_checks_and_returns_to_it() {
    let (dir, b) = (tempfile::tempdir().unwrap(), agent("b", &[]).await);
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    let mut entry = on_external_node(1);
    entry["Check"] = json!({ "CheckID": "disk", "Status": "warning", "Notes": "private note" });
    assert_eq!(a.call("PUT", "/v1/catalog/register", entry).await.0, 200);
    b.until_web_at(&["a"]).await;
    assert!(!b.call("GET", "/v2/instances", Value::Null).await.1.contains("private note"));
    let checks = |agent: &Agent| agent.services.checks().iter().map(|one| (one.check.clone(), one.level)).collect();
    let before: Vec<_> = checks(&a);
    a.shut_down().await;
    b.until_web_at(&["b"]).await;
    assert_eq!((checks(&b), b.services.stats().taken_on), (before, 1));

    let _a = agent_in(dir.path(), "a", &[&b.registry]).await;
    b.until_it_holds_nothing().await;
    b.until_web_at(&["a"]).await;
}

#[tokio::test]
async fn an_entry_that_needs_a_token_needs_it_at_an_agent_without_tokens_too() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let entry = web(1).with_id("web/1").with_meta(tidings_core::ledger::metadata::ETCD_LEASE, "0/0");
    let entry = entry.with_meta("tidings-etcd-value", "h:1");
    let guarded = &WriteRights { has_token: true, ..WriteRights::OPEN };
    let _answer = a.services.with_writes(|writes| writes.register_lasting(entry, Vec::new(), guarded)).unwrap();
    b.until_web_at(&["a"]).await;
    a.shut_down().await;
    b.until_web_at(&["b"]).await;
    assert_refused(b.delete("web/1").await, "token");
    assert_refused(b.put("web/1", "h:2", 0).await, "token");
    let edited = b.services.update(&"web/1".into(), |one| one.address.port = 2).await;
    assert!(matches!(edited, Err(LocalServiceError::GuardedElsewhere { .. })), "{edited:?}");

    assert_eq!(b.call("PUT", "/v1/agent/maintenance?enable=true", Value::Null).await.0, 200);
    assert!(b.registry.lookup("web").is_ok());
    let c = agent("c", &[&b.registry]).await;
    for has_token in [false, true] {
        let edit = InstanceEdit { meta: vec![("color".into(), "red".into())], ..InstanceEdit::default() };
        let change = OperatorChange::of(InstanceChange::Edit(edit)).unwrap();
        let changed = soon(c.registry.seam().change_at(b.registry.id(), &"web/1".into(), change, has_token)).await;
        assert_eq!(changed.is_ok(), has_token);
    }
    assert_refused(b.delete("web/1").await, "token");
}

#[tokio::test]
async fn a_drain_that_reaches_the_holder_late_ends_no_later_registration() {
    let [a, b, _c] = three_agents().await;
    a.put("web/1", "h:1", 0).await.unwrap();
    b.until_web_at(&["a"]).await;
    // This registration is ranked before the drain arrives, and is published after it.
    let mut later = (*a.services.instances()[0].instance).clone();
    b.services.with_writes(|writes| writes.ledger_mut().register(&mut later)).unwrap();
    let drain = OperatorChange::Drain { timeout_ms: 100 };
    soon(b.registry.seam().change_at(a.registry.id(), &later.id, drain, false)).await.unwrap();
    a.until_it_holds_nothing().await;
    assert!(matches!(a.services.with_writes(|writes| writes.ledger_mut().reconcile(&later)), ReplicaAction::Serve(_)));
}

#[tokio::test]
async fn an_agent_removes_what_another_has_registered_in_the_catalog_under_its_name() {
    let [a, b, _c] = three_agents().await;
    let entry = json!({ "Node": "a", "Address": "10.0.0.1", "Service": { "Service": "web", "Port": 1 } });
    assert_eq!(b.call("PUT", "/v1/catalog/register", entry).await.0, 200);
    a.until_web_at(&["b"]).await;
    assert_eq!(a.call("PUT", "/v1/catalog/deregister", json!({ "Node": "a", "ServiceID": "web" })).await.0, 200);
    b.until_it_holds_nothing().await;
}

#[tokio::test]
async fn a_registration_in_the_catalog_is_published_together_with_the_status_of_its_check() {
    for node in ["a", "external"] {
        let a = agent("a", &[]).await;
        let mut events = a.registry.events();
        for (port, status) in [(1, "passing"), (2, "critical"), (3, "passing")] {
            let mut entry = on_external_node(port);
            (entry["Node"], entry["Check"]) = (json!(node), json!({ "CheckID": "web", "Status": status }));
            assert_eq!(a.call("PUT", "/v1/catalog/register", entry).await.0, 200);
            let published = std::iter::from_fn(|| events.try_next_report()).filter_map(|report| match report {
                Ok(Report::Up { instance, .. } | Report::Changed { instance, .. }) => Some(instance.status_word()),
                _ => None,
            });
            assert_eq!(published.collect::<Vec<_>>(), [status], "{node}");
        }
    }
}
