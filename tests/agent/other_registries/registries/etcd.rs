//! Keys, leases and watches of etcd, at one agent and at several.

use crate::other_registries::*;

#[tokio::test]
async fn a_key_is_an_instance_at_another_agent_until_its_lease_is_revoked() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let (mut watch, id) = (b.watch(0).await, a.grant(60).await);
    a.put("web/1", " 10.0.0.1:80\n", id).await.unwrap();
    assert_eq!(a.keys().await, ["web/1= 10.0.0.1:80\n"]);
    assert_eq!(events(&mut watch).await, a.keys().await);
    assert_eq!(b.registry.lookup("web").unwrap().healthy()[0].instance.address.port, 80);
    a.revoke(id).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/1="]);
    assert_refused(a.put("web/1", "h:1", id).await, "lease not found");
    assert_eq!((a.keep_alive(id).await, b.keep_alive(id).await), (0, 0));
}

#[tokio::test]
async fn an_expired_instance_is_critical_and_returns_with_its_client_or_is_withdrawn() {
    let a = agent_with(|config| config.apis.deregister_after = Duration::from_secs(2)).await;
    let id = a.grant(2).await;
    a.put("web/1", "h:1", id).await.unwrap();
    let mut watch = a.watch(0).await;
    assert_eq!(events(&mut watch).await, ["web/1="]);
    assert_eq!(a.services.instances()[0].instance.status.as_str(), "critical");
    assert_eq!(a.keep_alive(id).await, 2);
    assert_eq!(events(&mut watch).await, ["web/1=h:1"]);
    a.until_web(|web| web.all().is_empty()).await;
    assert_eq!(a.keep_alive(id).await, 0);
}

#[tokio::test]
async fn self_preservation_keeps_a_service_whose_leases_all_run_out() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", id), put("web/2", "h:2", id)])).await.unwrap();
    for key in ["web/1", "web/2"] {
        a.services.expire_lease(&key.into()).await.unwrap();
    }
    assert_eq!(a.keys().await, ["web/1=h:1", "web/2=h:2"]);
    assert_eq!(a.registry.last_known("web").unwrap().stale().count(), 2);
    a.put("web/3", "h:3", a.grant(60).await).await.unwrap();
    assert_eq!(a.keys().await, ["web/3=h:3"]);
}

#[tokio::test]
async fn a_lease_ends_with_the_connection_that_renews_it_but_not_with_the_call() {
    let mut a = agent("a", &[]).await;
    let (listener, addr) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(), a.http.addr());
    a.channel = Channel::from_shared(format!("http://{}", listener.local_addr().unwrap())).unwrap().connect_lazy();
    let connection = tokio::spawn(async move {
        let mut agent = tokio::net::TcpStream::connect(addr).await?;
        tokio::io::copy_bidirectional(&mut listener.accept().await?.0, &mut agent).await
    });
    let mut open = Vec::new();
    for (key, renewals, stays_open) in [("web/ended", 2, false), ("web/once", 1, true), ("web/bound", 2, true)] {
        let id = a.grant(600).await;
        a.put(key, "h:1", id).await.unwrap();
        let rest = tokio_stream::pending().take(usize::from(stays_open));
        let requests = tokio_stream::iter(vec![IdMessage { id }; renewals]).chain(rest);
        let mut responses = a.stream::<_, ()>(KEEP_ALIVE, requests).await.unwrap();
        for _ in 0..renewals {
            next(&mut responses).await;
        }
        open.push(responses);
    }
    connection.abort();
    a.until_web(|web| web.unhealthy().iter().any(|one| one.instance.id.as_str() == "web/bound")).await;
    assert_eq!(a.registry.lookup("web").unwrap().healthy().len(), 2);
}

#[tokio::test]
async fn a_watch_resumes_exactly_at_its_agent_and_with_overlap_at_another() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let (id, mut at_b, mut revision) = (a.grant(60).await, b.watch(0).await, 0);
    for key in ["web/1", "web/2"] {
        revision = a.put(key, "h:1", id).await.unwrap();
        events(&mut at_b).await;
    }
    a.delete("web/2").await.unwrap();
    events(&mut at_b).await;
    assert_eq!(events(&mut a.watch(revision + 1).await).await, ["web/2="]);
    for foreign in [1, i64::MAX] {
        assert_eq!(events(&mut b.watch(foreign).await).await, ["web/1=h:1", "web/2="]);
    }
}

#[tokio::test]
async fn a_lease_follows_its_client_to_another_agent_and_over_a_restart() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = b.grant(60).await;
    let before = a.put("web/1", "h:1", id).await.unwrap();
    b.until_web(|web| !web.all().is_empty()).await;
    assert_eq!((b.keep_alive(id).await, b.services.instances().len()), (60, 1));
    let a = open(a.services, |_| {}).await;
    assert_eq!(a.keep_alive(id).await, 60);
    assert!(a.put("web/2", "h:2", id).await.unwrap() > before);
}

#[tokio::test]
async fn a_client_that_moves_leaves_nothing_behind_and_can_return() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    b.until_web(|web| !web.all().is_empty()).await;
    assert_eq!(b.keep_alive(id).await, 60);
    a.until_it_holds_nothing().await;
    assert_eq!((a.keep_alive(id).await, a.services.instances().len()), (60, 1));
    b.until_web_at(&["a"]).await;
}

#[tokio::test]
async fn keep_alives_at_one_agent_after_the_other_never_delete_a_key() {
    let agents = three_agents().await;
    let [a, _, c] = &agents;
    let mut watch = c.watch(0).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/1=h:1"]);
    for agent in agents.iter().cycle().take(30) {
        assert_eq!(agent.keep_alive(id).await, 60);
    }
    eventually("only the last agent has the key", async || {
        c.keep_alive(id).await;
        agents.iter().map(|agent| agent.services.instances().len()).eq([0, 0, 1])
    })
    .await;
    c.put("web/2", "h:2", id).await.unwrap();
    assert_eq!(events(&mut watch).await, ["web/2=h:2"]);
}

#[tokio::test]
async fn each_keep_alive_of_a_stream_takes_over_what_was_put_elsewhere() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = b.grant(60).await;
    let (renewals, requests) = tokio::sync::mpsc::channel(1);
    let requests = tokio_stream::wrappers::ReceiverStream::new(requests);
    let mut responses = b.stream::<_, LeaseResponse>(KEEP_ALIVE, requests).await.unwrap();
    for value in ["h:1", "h:2", "h:3", "h:4"] {
        a.put("web/1", value, id).await.unwrap();
        eventually("b has the value", async || b.keys().await == [format!("web/1={value}")]).await;
        renewals.send(IdMessage { id }).await.unwrap();
        assert_eq!(next(&mut responses).await.ttl, 60);
    }
    a.until_web_at(&["b"]).await;
    assert_eq!(a.keys().await, ["web/1=h:4"]);
}

#[tokio::test]
async fn the_later_put_wins_and_the_earlier_lease_does_not_bring_its_key_back() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let earlier = a.grant(60).await;
    a.put("web/1", "h:1", earlier).await.unwrap();
    b.until_web_at(&["a"]).await;
    b.put("web/1", "h:2", b.grant(60).await).await.unwrap();
    a.until_web_at(&["b"]).await;
    assert_eq!(a.keep_alive(earlier).await, 60);
    assert_eq!(a.keys().await, ["web/1=h:2"]);
}

#[tokio::test]
async fn a_put_wins_against_a_copy_from_a_clock_that_is_ahead() {
    let a = agent("a", &[]).await;
    let ahead = member("ahead", &[&a.registry]).await;
    hold_key(&ahead, 7, u64::MAX / 2).await;
    a.until_web_at(&["ahead"]).await;
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    assert_eq!(a.keys().await, ["web/1=h:1"]);
}

#[tokio::test]
async fn a_withdrawn_key_is_not_taken_over_from_an_old_copy() {
    let a = agent("a", &[]).await;
    let old = member("old", &[&a.registry]).await;
    hold_key(&old, 7, 1).await;
    a.until_web_at(&["old"]).await;
    assert_eq!((a.keep_alive(7).await, a.services.instances().len()), (60, 1));
    a.services.deregister(&"web/1".into()).await.unwrap();
    assert_eq!((a.keep_alive(7).await, a.services.instances().len()), (60, 0));
}

#[tokio::test]
async fn a_saved_copy_does_not_replace_a_later_put_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let b = agent("b", &[]).await;
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    b.until_web_at(&["a"]).await;
    a.shut_down().await;
    b.put("web/1", "h:2", b.grant(60).await).await.unwrap();
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    a.until_web_at(&["b"]).await;
    assert_eq!(a.keys().await, ["web/1=h:2"]);
}

#[tokio::test]
async fn weight_and_maintenance_of_an_instance_move_along_but_not_those_of_its_agent() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let key = "web/1".into();
    let id = a.grant(60).await;
    let set_by_operator =
        |agent: &Agent| agent.services.instance(&key).map(|one| (one.weight, one.maintenance.clone()));
    a.put("web/1", "h:1", id).await.unwrap();
    a.services.set_weight(&key, 9).await.unwrap();
    a.services.set_maintenance(&key, Some(Maintenance::new("disk"))).await.unwrap();
    b.until_web(|web| web.unhealthy().len() == 1).await;
    b.keep_alive(id).await;
    // An operator's change is a statement, which can arrive after the record that shows it.
    let moved = Some((9, Some(Maintenance::new("disk"))));
    eventually("b applies both changes", async || set_by_operator(&b) == moved).await;

    b.services.set_member_maintenance(Some(Maintenance::new("move"))).await.unwrap();
    b.services.set_maintenance(&key, None).await.unwrap();
    a.until_web_at(&["b"]).await;
    a.until_web(|web| web.all().iter().all(|one| one.instance.status == InstanceStatus::Maintenance("move".into())))
        .await;
    a.put("web/1", "h:2", id).await.unwrap();
    eventually("a applies only the weight", async || set_by_operator(&a) == Some((9, None))).await;
}

#[tokio::test]
async fn a_revoked_lease_has_no_keys_and_is_kept_alive_at_no_agent() {
    let agents = three_agents().await;
    let [a, b, _] = &agents;
    for revoking in &agents {
        let id = a.grant(60).await;
        a.put("web/1", "h:1", id).await.unwrap();
        revoking.until_web_at(&["a"]).await;
        assert_eq!(b.keep_alive(id).await, 60);
        revoking.until_web(|web| web.all().iter().any(|one| &*one.member.name == "b")).await;
        revoking.revoke(id).await.unwrap();
        assert!(revoking.keys().await.is_empty());
        for agent in &agents {
            agent.until_it_holds_nothing().await;
            agent.until_web_at(&[]).await;
            eventually("the lease is gone", async || agent.keep_alive(id).await == 0).await;
        }
        assert_refused(b.put("web/1", "h:1", id).await, "lease not found");
    }
}

/// The client for Go sends each call to the next endpoint, and does not wait for gossip.
#[tokio::test]
async fn a_client_with_three_endpoints_leaves_no_key() {
    let agents = three_agents().await;
    for round in 0..12 {
        let at = |call: usize| &agents[(round + call * (1 + round / 6)) % 3];
        let key = format!("web/{round}");
        let id = at(0).grant(60).await;
        at(1).put(&key, "h:1", id).await.unwrap();
        let end = async { if round % 2 == 0 { at(3).revoke(id).await } else { at(3).delete(&key).await.map(drop) } };
        tokio::join!(at(2).keep_alive(id), end).1.unwrap();
    }
    for agent in &agents {
        agent.until_web_at(&[]).await;
    }
}

#[tokio::test]
async fn a_deletion_at_another_agent_leaves_the_lease_running() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    assert_eq!(b.delete("web/1").await.unwrap().deleted, 1);
    assert!(b.keys().await.is_empty());
    a.until_it_holds_nothing().await;
    assert_eq!(a.keep_alive(id).await, 60);
    b.revoke(id).await.unwrap();
}

#[tokio::test]
async fn a_take_over_that_crosses_a_deletion_does_not_count() {
    let a = agent("a", &[]).await;
    let late = member("late", &[&a.registry]).await;
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    let copy = tidings::Instance::clone(&a.services.instances()[0].instance);
    a.delete("web/1").await.unwrap();
    let origin = format!("{}@a", copy.registered_at);
    soon(late.register(copy.with_meta("tidings-taken-over", origin))).await.unwrap().keep();
    until(&mut late.watch("web"), |web| web.all().is_empty()).await;
}

#[tokio::test]
async fn a_holder_that_refuses_is_an_error_and_the_call_can_be_repeated() {
    let a = agent("a", &[]).await;
    let refusing = soon(builder("refusing", &[&a.registry]).remote_changes(false).start()).await.unwrap();
    let refusing = open(LocalServices::start(refusing, None).await.unwrap(), |_| {}).await;
    let id = refusing.grant(60).await;
    refusing.put("web/1", "h:1", id).await.unwrap();
    a.until_web_at(&["refusing"]).await;
    assert_eq!(a.delete("web/1").await.unwrap_err().code(), Code::PermissionDenied);
    for _ in 0..2 {
        assert_refused(a.revoke(id).await, "remote_changes is false");
    }
    assert_eq!(a.keys().await, ["web/1=h:1"]);
    assert_eq!(a.keep_alive(id).await, 60, "a refused revocation has ended the lease");
}

#[tokio::test]
async fn a_key_does_not_move_from_an_agent_with_tokens_to_one_without() {
    let mut guarded = agent_with(|config| config.tokens = Tokens::parse("writer-0123456789 write").ok()).await;
    guarded.token = "writer-0123456789";
    let open = agent("open", &[&guarded.registry]).await;
    let lease = guarded.grant(60).await;
    guarded.put("web/1", "h:1", lease).await.unwrap();
    open.until_web_at(&["a"]).await;
    let refusal = open.put("web/1", "other:1", open.grant(60).await).await.unwrap_err();
    assert!(refusal.code() == Code::PermissionDenied && refusal.message().contains("requires a token"), "{refusal}");
    assert_eq!(open.keys().await, ["web/1=h:1"]);
    guarded.services.expire_lease(&"web/1".into()).await.unwrap();
    open.until_web(|web| web.healthy().is_empty()).await;
    open.put("web/1", "other:1", open.grant(60).await).await.unwrap();
}

#[tokio::test]
async fn a_key_that_has_left_a_crashed_agent_can_be_deleted_and_does_not_return_with_it() {
    let dir = tempfile::tempdir().unwrap();
    let b = agent("b", &[]).await;
    let _witness = member("c", &[&b.registry]).await;
    let start_with_key = async || {
        let a =
            poll(async || builder("a", &[&b.registry]).data_dir(dir.path()).start().await.map_err(|e| e.to_string()))
                .await;
        hold_key(&a, 7, 1).await;
        a
    };
    let a = start_with_key().await;
    b.until_web_at(&["a"]).await;
    // Dropping the last handle ends the member without a leave message, as in a crash.
    drop(a);
    b.until_web(|web| web.all().iter().all(|one| one.member.state == MemberState::Unreachable)).await;
    assert_eq!(b.keep_alive(7).await, 60);
    b.delete("web/1").await.unwrap();
    b.keep_alive(7).await;
    assert!(b.keys().await.is_empty());
    let a = start_with_key().await;
    until(&mut a.watch("web"), |web| web.all().is_empty()).await;
}

#[tokio::test]
async fn only_a_put_with_another_lease_undoes_a_drain() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    a.put("web/1", "h:1", id).await.unwrap();
    a.services.drain(&"web/1".into(), std::time::Duration::ZERO).await.unwrap();
    a.keep_alive(id).await;
    a.put("web/1", "h:1", id).await.unwrap();
    assert!(a.keys().await.is_empty());
    a.put("web/1", "h:1", a.grant(60).await).await.unwrap();
    assert_eq!(a.keys().await.len(), 1);
}

#[tokio::test]
async fn an_agent_that_has_not_joined_renews_leases_but_lists_nothing() {
    let silent = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let joining =
        builder("a", &[]).join([silent.local_addr().unwrap().to_string()]).join_policy(JoinPolicy::Background);
    let a = open(LocalServices::start(joining.start().await.unwrap(), None).await.unwrap(), |_| {}).await;
    assert_eq!(a.keep_alive(a.grant(60).await).await, 60);
    assert_refused(a.etcd::<()>("KV/Range", every_key()).await, "not joined");
}

#[tokio::test]
async fn a_range_is_sorted_and_limited() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    a.etcd::<()>("KV/Txn", txn(["web/2", "web/3", "web/1"].map(|key| put(key, "h:1", id)))).await.unwrap();
    let newest = RangeRequest { sort_target: 3, sort_order: 2, limit: 1, keys_only: true, ..every_key() };
    let found: RangeResponse = a.etcd("KV/Range", newest).await.unwrap();
    assert_eq!((as_text(&found.kvs[0]), found.kvs.len(), found.count, found.more), ("web/1=".into(), 1, 3, true));
    assert_refused(a.etcd::<()>("KV/Range", RangeRequest { revision: 1, ..every_key() }).await, "only the latest");
}

#[tokio::test]
async fn what_is_no_registration_is_refused_with_its_reason() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    assert_refused(a.put("web", "h:1", id).await, "SERVICE/INSTANCE");
    assert_refused(a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", id), put("a/b", "on", id)])).await, "no address");
    assert_refused(a.etcd::<()>("KV/Txn", TxnRequest { compare: vec![()], ..txn([]) }).await, "consensus");
    assert_refused(a.stream::<_, ()>("/v3lockpb.Lock/Lock", tokio_stream::once(())).await, "consensus");
    assert_refused(a.etcd::<()>("KV/Compact", ()).await, "no KV/Compact");
    assert!(a.keys().await.is_empty());
}

#[tokio::test]
async fn a_token_allows_only_its_scope() {
    let mut a = agent_with(|config| config.tokens = Tokens::parse("reader-0123456789 read").ok()).await;
    assert_refused(a.etcd::<()>("KV/Range", every_key()).await, "scope read");
    assert_refused(a.etcd::<()>("Auth/Authenticate", AuthenticateRequest { password: "x".into() }).await, "failed");
    a.token = "wrong";
    assert_eq!(a.etcd::<()>("Watch/Watch", ()).await.unwrap_err().code(), Code::Unauthenticated);
    a.token = "reader-0123456789";
    assert!(a.keys().await.is_empty());
    for method in ["KV/Put", "KV/DeleteRange", "Lease/LeaseGrant", "Lease/LeaseRevoke", "Lease/LeaseKeepAlive"] {
        assert_refused(a.etcd::<()>(method, ()).await, "scope write");
    }
    assert_refused(a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", 1)])).await, "scope write");
}

#[tokio::test]
async fn a_key_without_a_lease_is_replaced_and_deleted_at_any_agent() {
    let [a, b, c] = three_agents().await;
    a.put("web/1", "h:1", 0).await.unwrap();
    a.services.set_weight(&"web/1".into(), 9).await.unwrap();
    b.until_web(|web| web.all().iter().any(|one| one.instance.weight == 9)).await;
    assert_eq!(b.keep_alive(0).await, 0);
    assert_refused(b.revoke(0).await, "lease not found");
    b.put("web/1", "h:2", 0).await.unwrap();
    c.until_web_at(&["b"]).await;
    assert_eq!(c.keys().await, ["web/1=h:2"]);
    eventually("b applies the weight", async || b.services.instances()[0].weight == 9).await;
    assert_eq!(c.delete("web/1").await.unwrap().deleted, 1);
    a.until_web_at(&[]).await;
}

#[tokio::test]
async fn the_last_put_says_whether_a_key_has_a_lease() {
    let a = agent("a", &[]).await;
    let id = a.grant(60).await;
    for (lease, checks) in [(0, 0), (id, 1), (0, 0)] {
        a.put("web/1", "h:1", lease).await.unwrap();
        assert_eq!(a.services.checks().len(), checks);
    }
    a.revoke(id).await.unwrap();
    assert_eq!(a.keys().await, ["web/1=h:1"]);
}

#[tokio::test]
async fn a_key_without_a_lease_outlasts_a_restart_but_not_a_later_put() {
    let dir = tempfile::tempdir().unwrap();
    let b = agent("b", &[]).await;
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    a.etcd::<()>("KV/Txn", txn([put("web/1", "h:1", 0), put("web/2", "h:1", 0)])).await.unwrap();
    b.until_web_at(&["a", "a"]).await;
    a.shut_down().await;
    b.put("web/1", "h:2", 0).await.unwrap();
    let a = agent_in(dir.path(), "a", &[&b.registry]).await;
    a.until_web_at(&["a", "b"]).await;
    assert_eq!(a.keys().await, ["web/1=h:2", "web/2=h:1"]);
}

#[tokio::test]
async fn a_key_without_a_lease_is_guarded_by_the_tokens_of_its_agent() {
    let mut guarded = agent_with(|config| config.tokens = Tokens::parse("writer-0123456789 write").ok()).await;
    guarded.token = "writer-0123456789";
    let open = agent("open", &[&guarded.registry]).await;
    guarded.put("web/1", "h:1", 0).await.unwrap();
    open.until_web_at(&["a"]).await;
    for lease in [0, open.grant(60).await] {
        assert_refused(open.put("web/1", "other:1", lease).await, "requires a token");
    }
    assert_refused(open.delete("web/1").await, "requires a token");
}

#[tokio::test]
async fn each_layout_is_an_instance_and_comes_back_unchanged() {
    let a = agent("a", &[]).await;
    let micro = r#"{"version":"v1","endpoints":[{"name":"Hi"}],"nodes":[{"address":"h:4","metadata":{"zone":"z"}}]}"#;
    for (key, value, service, address) in [
        ("/micro/registry/greeter/greeter-1", micro, "greeter", "h:4"),
        ("/services/web/10.0.0.1:80", "", "web", "10.0.0.1:80"),
        ("/services/web/h:1", "h:2", "web", "h:2"),
        ("/services/web/[::1]:80", r#"{"weight":1}"#, "web", "[::1]:80"),
        ("/services/web/http://h:80", "1", "web", "h:80"),
        ("/services/web/http://h:80/", "http://h:80/", "web", "h:80"),
        ("etcd:///web/h:80", "h:80", "web", "h:80"),
        ("/services/web/1", ":8080", "web", "127.0.0.1:8080"),
        ("foo/bar/10.0.0.1", r#"{"Op":0,"Addr":"10.0.0.1","Metadata":null}"#, "bar", "10.0.0.1:0"),
        ("/microservices//h1", r#"{"name":"","endpoints":["grpc://h:90"]}"#, "microservices", "h:90"),
    ] {
        a.put(key, value, 0).await.unwrap();
        let instance = &a.services.instances()[0].instance;
        assert_eq!((&*instance.service, &*instance.address.to_string()), (service, address), "{key}");
        assert_eq!(instance.zone.is_some(), value == micro);
        assert_eq!(a.keys().await, [format!("{key}={value}")]);
        assert_eq!(a.delete(key).await.unwrap().deleted, 1);
    }
    for (key, value) in [
        ("web/a;b:80", ""),
        ("web/1", r#"{"Addr":"a;b"}"#),
        ("web/1", r#"{"nodes":[{"address":"a b:1"}]}"#),
        ("web/1", r#"{"host":"h","port":70000}"#),
    ] {
        assert_refused(a.put(key, value, 0).await, "no address");
    }
}

#[tokio::test]
async fn the_health_of_a_value_is_the_status_of_its_instance_and_the_key_stays() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let id = a.grant(60).await;
    for (health, status) in [
        (json!({ "status": "healthy" }), "passing"),
        (json!("DOWN"), "critical"),
        (json!("degraded"), "warning"),
        (json!(false), "critical"),
        (json!("http://h:1/health"), "passing"),
        (json!({ "status": "unhealthy" }), "critical"),
    ] {
        let value = json!({ "address": "h", "port": 1, "health": health }).to_string();
        a.put("web/1", &value, id).await.unwrap();
        assert_eq!(a.services.instances()[0].instance.status.as_str(), status, "{health}");
        eventually("b has the value", async || b.keys().await == [format!("web/1={value}")]).await;
    }
    b.keep_alive(id).await;
    a.until_it_holds_nothing().await;
    b.registry.wait_for_agreement(1.0, support::members::PATIENCE).await.unwrap();
    assert!(a.registry.lookup("web").is_err(), "the move has made it passing");
    assert_eq!(a.keys().await.len(), 1);
    b.services.expire_lease(&"web/1".into()).await.unwrap();
    assert!(b.keys().await.is_empty());
}

/// The members that a client gets if its request names this URL, each as `NAME=URL,URL`.
async fn member_list(at: &Agent, called: &str) -> Vec<String> {
    let channel = Channel::from_shared(at.http.url()).unwrap().origin(called.parse().unwrap()).connect_lazy();
    let mut client = tonic::client::Grpc::new(channel);
    client.ready().await.unwrap();
    let path = "/etcdserverpb.Cluster/MemberList".parse().unwrap();
    let list = soon(client.unary(tonic::Request::new(()), path, tonic_prost::ProstCodec::default())).await;
    let list: MemberListResponse = list.unwrap().into_inner();
    let mut all: Vec<_> =
        list.members.iter().map(|one| format!("{}={}", one.name, one.client_urls.join(","))).collect();
    all.sort();
    all
}

#[tokio::test]
async fn the_member_list_has_the_living_agents_that_the_client_can_use() {
    let [a, b, c] = three_agents().await;
    let _library = member("library", &[&a.registry]).await;
    let services = async |name| LocalServices::start(member(name, &[&a.registry]).await, None).await.unwrap();
    let _closed = open(services("closed").await, |config| config.apis.etcd = false).await;
    let tokens = Tokens::parse("writer-0123456789 write\nanonymous read").unwrap();
    let _guarded = open(services("guarded").await, |config| config.tokens = Some(tokens)).await;
    let all = [("a", &a), ("b", &b), ("c", &c)].map(|(name, agent)| format!("{name}={}", agent.http.url()));
    eventually("all three are listed", async || member_list(&a, &a.http.url()).await == all).await;
    assert!(a.registry.tags().is_empty() && a.registry.reader().services().is_empty());
    soon(c.registry.leave()).await.unwrap();
    eventually("c is left out", async || member_list(&a, &b.http.url()).await == all[..2]).await;
}

#[tokio::test]
async fn the_member_list_leaves_out_a_member_that_may_register_only_its_service() {
    use tidings::internal::authority;
    let dir = tempfile::tempdir().unwrap();
    authority::init(cluster(), dir.path()).unwrap();
    let start = async |kind: &str, name: &str, join: &[&Registry]| {
        let folder = dir.path().join(name);
        authority::issue(&format!("{kind}/{name}"), dir.path(), &folder, std::time::Duration::from_secs(600)).unwrap();
        let registry = soon(builder(name, join).identity(folder).start()).await.unwrap();
        open(LocalServices::start(registry, None).await.unwrap(), |_| {}).await
    };
    let a = start("agent", "a", &[]).await;
    let _web = start("service", "web", &[&a.registry]).await;
    let b = start("agent", "b", &[&a.registry]).await;
    eventually("all have joined", async || a.registry.members().len() == 3).await;
    let agents = [("a", &a), ("b", &b)].map(|(name, agent)| format!("{name}={}", agent.http.url()));
    eventually("only agents are listed", async || member_list(&a, &a.http.url()).await == agents).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn health_and_version_need_no_token() {
    let mut a = agent_with(|config| config.tokens = Tokens::parse("reader-0123456789 read").ok()).await;
    let addr = a.http.addr().to_string();
    let get = |path| {
        let (status, body) = support::request::request(&addr, "GET", path, "", &Value::Null).unwrap();
        (status, serde_json::from_str::<Value>(&body).unwrap())
    };
    assert_eq!(get("/health"), (200, json!({ "health": "true", "reason": "" })));
    assert_eq!(get("/version"), (200, json!({ "etcdserver": "3.6.0", "etcdcluster": "3.6.0" })));
    a.token = "reader-0123456789";
    assert_eq!(a.etcd::<StatusResponse>("Maintenance/Status", ()).await.unwrap().version, "3.6.0");
    soon(a.registry.leave()).await.unwrap();
    eventually("it is unhealthy", async || get("/health").0 == 503).await;
}

#[tokio::test]
async fn a_value_of_go_micro_with_the_schemas_of_many_methods_reaches_another_agent() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    let value = |bytes| json!({ "endpoints": [{ "name": "m".repeat(bytes) }], "nodes": [{ "address": "h:1" }] });
    let largest = value(50 * 1024 - value(0).to_string().len()).to_string();
    a.put("/micro/registry/web/1", &largest, a.grant(60).await).await.unwrap();
    b.until_web_at(&["a"]).await;
    assert_eq!(b.keys().await, [format!("/micro/registry/web/1={largest}")]);
    assert_refused(a.put("/micro/registry/web/1", &format!("{largest} "), 0).await, "the limit is 51200; store less");
}
