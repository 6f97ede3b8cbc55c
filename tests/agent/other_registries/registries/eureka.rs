//! Registrations of Eureka, at one agent and at several.

use crate::other_registries::*;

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
    eventually("b applies the override", async || b.in_eureka("apps", "status") == ["OUT_OF_SERVICE"]).await;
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
    a.until_it_holds_nothing().await;
    b.until_it_holds_nothing().await;
    assert_eq!(status("DELETE", "apps/WEB/i"), 404);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn an_instance_without_an_id_gets_the_one_that_its_client_expects() {
    let a = agent("a", &[]).await;
    let center = |name| json!({ "name": name, "metadata": { "instance-id": "i-0abc" } });
    for (mut instance, id) in [
        (json!({ "dataCenterInfo": center("MyOwn") }), "h"),
        (json!({ "dataCenterInfo": center("Amazon") }), "i-0abc"),
        (json!({ "dataCenterInfo": center("Amazon"), "metadata": { "instanceId": "web:81" } }), "h:web:81"),
        (json!({ "metadata": { "instanceId": "h:82" } }), "h:82"),
        (json!({ "metadata": { "instanceId": 83 } }), "h:83"),
        (json!({ "metadata": { "instanceId": " " }, "dataCenterInfo": "Amazon" }), "h"),
        (json!({ "instanceId": "own", "metadata": { "instanceId": "other" } }), "own"),
    ] {
        instance["hostName"] = "h".into();
        assert_eq!(a.eureka("POST", "apps/WEB", &json!({ "instance": instance })).0, 204);
        for method in ["PUT", "DELETE"] {
            assert_eq!(a.eureka(method, &format!("apps/WEB/{id}"), &Value::Null).0, 200, "{method} {id}");
        }
    }
}

#[test]
fn a_registration_is_read_with_a_byte_order_mark_and_with_true_in_any_case() {
    for body in [
        r#"{"instance": {"hostName": "h", "port": {"$": 80, "@enabled": "True"}}}"#,
        r#"<?xml version="1.0"?><instance><hostName>h</hostName><port enabled="TRUE">80</port></instance>"#,
    ] {
        let marked = format!("\u{feff}{body}");
        let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [body.as_bytes(), marked.as_bytes(), &utf16] {
            let instance = tidings_interfaces::eureka::parse_registration("web", bytes).unwrap();
            assert_eq!(instance.address.to_string(), "h:80");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn status_404_has_no_body_and_an_unknown_virtual_address_has_an_empty_list() {
    let a = agent("a", &[]).await;
    for (method, path) in [("PUT", "apps/WEB/i"), ("DELETE", "v2/apps/WEB/i"), ("GET", "apps/WEB"), ("GET", "asg")] {
        assert_eq!(a.eureka(method, path, &Value::Null), (404, String::new()), "{method} {path}");
    }
    for path in ["vips/none", "svips/none"] {
        let (status, body) = a.eureka("GET", path, &Value::Null);
        let list: Value = serde_json::from_str(&body).unwrap();
        assert_eq!((status, &list["applications"]["application"]), (200, &json!([])));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_delayed_registration_changes_nothing_and_a_slash_at_the_end_is_ignored() {
    let a = agent("a", &[]).await;
    a.register_in_eureka("UP");
    let delayed = json!({ "instanceId": "i", "hostName": "h", "status": "STARTING", "lastDirtyTimestamp": "4" });
    assert_eq!(a.eureka("POST", "apps/WEB/", &json!({ "instance": delayed })).0, 204);
    assert_eq!(a.in_eureka("apps/delta/", "status"), ["UP"]);
    assert_eq!(a.eureka("DELETE", "v2/apps/WEB/i/", &Value::Null).0, 200);
}
