//! Registrations of Eureka, at one agent and at several.

use crate::*;

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_eureka_client_registers_renews_and_cancels() {
    let a = agent("a", &[]).await;
    let status = |method, path| a.eureka(method, path, &Value::Null).0;
    assert_eq!(status("PUT", "apps/WEB/i"), 404);
    a.register_in_eureka("STARTING");
    assert_eq!(status("PUT", "apps/WEB/i?lastDirtyTimestamp=5"), 200);
    assert!(a.registry.lookup("web").is_err(), "a heartbeat does not end the start");
    assert_eq!(status("PUT", "apps/WEB/i?lastDirtyTimestamp=6"), 404);
    a.register_in_eureka("UP");
    let same_id = json!({ "instance": { "hostName": "i" } });
    assert_eq!(a.eureka("POST", "namespace=test/apps/WEB", &same_id).0, 409);
    assert_eq!(status("PUT", "apps/WEB/i/metadata?weight=7&token=secret"), 200);
    assert_eq!(a.in_eureka("apps", "metadata"), [json!({ "weight": "7", "tidings-weight": "7" })]);
    a.services.expire_lease(&"web/i".into()).await.unwrap();
    assert_eq!(a.in_eureka("apps/delta", "actionType"), ["DELETED"]);
    assert_eq!(status("PUT", "apps/WEB/i"), 200);
    assert_eq!(a.in_eureka("apps", "status"), ["UP"]);
    assert_eq!(status("DELETE", "apps/WEB/i"), 200);
    assert!(a.services.instances().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_eureka_instance_that_moves_is_listed_once_and_keeps_its_override() {
    let a = agent("a", &[]).await;
    let b = agent("b", &[&a.registry]).await;
    a.register_in_eureka("UP");
    assert_eq!(a.eureka("PUT", "apps/WEB/i/status?value=OUT_OF_SERVICE", &Value::Null).0, 200);
    b.until_web(|web| web.unhealthy().len() == 1).await;
    assert_eq!(b.eureka("PUT", "apps/WEB/i", &Value::Null).0, 404);
    b.register_in_eureka("UP");
    assert_eq!(b.in_eureka("apps", "status"), ["OUT_OF_SERVICE"]);
    assert_eq!(b.eureka("DELETE", "apps/WEB/i/status", &Value::Null).0, 200);
    assert_eq!(b.in_eureka("apps", "status"), ["UP"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_last_registration_of_a_eureka_instance_counts_and_leaves_no_copy() {
    let [a, b, c] = three_agents().await;
    a.register_in_eureka("UP");
    b.until_web_at(&["a"]).await;
    b.register_in_eureka("UP");
    a.until_web(|web| web.all().iter().any(|one| &*one.member.name == "b")).await;
    a.register_in_eureka("DOWN");
    c.until_web(|web| web.all().len() == 1 && web.healthy().is_empty()).await;
    assert_eq!(c.in_eureka("apps", "status"), ["DOWN"]);
    assert_eq!(a.eureka("DELETE", "apps/WEB/i", &Value::Null).0, 200);
    c.until_web_at(&[]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_eureka_instance_is_changed_and_cancelled_at_any_agent() {
    let [a, b, c] = three_agents().await;
    let status = |method, path| c.eureka(method, path, &Value::Null).0;
    a.register_in_eureka("UP");
    assert_eq!(status("PUT", "apps/WEB/i/status?value=OUT_OF_SERVICE"), 200);
    assert_eq!(c.in_eureka("apps", "status"), ["OUT_OF_SERVICE"]);
    assert_eq!(status("DELETE", "apps/WEB/i/status"), 200);
    assert_eq!(status("PUT", "apps/WEB/i/metadata?weight=7&zone=z"), 200);
    let changed = &a.services.instances()[0].instance;
    assert_eq!((changed.weight, changed.zone.as_deref(), changed.status.as_str()), (7, Some("z"), "passing"));

    b.until_web_at(&["a"]).await;
    b.register_in_eureka("DOWN");
    c.until_web(|web| web.unhealthy().len() == 1).await;
    assert_eq!(status("DELETE", "apps/WEB/i"), 200);
    assert!(a.services.instances().is_empty() && b.services.instances().is_empty());
    assert_eq!(status("DELETE", "apps/WEB/i"), 404);
}
