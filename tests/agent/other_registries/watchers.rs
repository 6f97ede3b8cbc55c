//! A watcher gets every removal or is told to read again, also over a restart and at another agent.

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::*;

/// Reads the keys of `web`, and returns the revision from which to watch them.
async fn read_web(agent: &Agent) -> i64 {
    let request = RangeRequest { key: "web/".into(), range_end: "web0".into(), ..Default::default() };
    agent.etcd::<RangeResponse>("KV/Range", request).await.unwrap().header.unwrap().revision + 1
}

#[tokio::test]
async fn a_watcher_of_etcd_reads_again_at_an_agent_that_never_heard_of_its_key() {
    let (a, b) = (agent("a", &[]).await, agent("b", &[]).await);
    a.put("web/1", "h:1", 0).await.unwrap();
    b.put("web/2", "h:2", 0).await.unwrap();
    let response = next(&mut b.watch(read_web(&a).await).await).await;
    assert!(response.canceled && response.events.is_empty());
    assert_eq!(events(&mut b.watch(response.compact_revision).await).await, ["web/2=h:2"]);
    let mut again = b.watch(read_web(&b).await).await;
    b.delete("web/2").await.unwrap();
    assert_eq!(events(&mut again).await, ["web/2="]);
}

#[tokio::test]
async fn a_watcher_of_etcd_waits_for_an_agent_that_is_behind() {
    let (a, b) = (agent("a", &[]).await, agent("b", &[]).await);
    a.put("web/1", "h:1", 0).await.unwrap();
    let mut watch = b.watch(read_web(&a).await).await;
    b.put("web/1", "h:1", 0).await.unwrap();
    let created = next(&mut watch).await.events.remove(0).kv.unwrap();
    assert_eq!(created.create_revision, created.mod_revision);
}

#[tokio::test]
async fn a_watcher_of_etcd_resumes_after_a_restart_during_which_many_keys_were_replaced() {
    let (dir, a) = (tempfile::tempdir().unwrap(), agent("a", &[]).await);
    let b = agent_in(dir.path(), "b", &[&a.registry]).await;
    b.put("web/own", "h:1", 0).await.unwrap();
    for number in 0..40 {
        a.put(&format!("web/old-{number}"), "h:1", 0).await.unwrap();
    }
    eventually("b has all keys", async || b.keys().await.len() == 41).await;
    let start = read_web(&b).await;
    b.shut_down().await;
    for number in 0..40 {
        a.delete(&format!("web/old-{number}")).await.unwrap();
        a.put(&format!("web/new-{number}"), "h:1", 0).await.unwrap();
    }
    let b = agent_in(dir.path(), "b", &[&a.registry]).await;
    let events = events(&mut b.watch(start).await).await;
    assert_eq!(events.iter().filter(|event| event.ends_with('=')).count(), 40);
}

/// An agent that has crashed just after a put is in the same position: its saved view lacks the key.
#[tokio::test]
async fn a_watcher_of_etcd_gets_a_deletion_that_its_agent_knows_only_from_the_ledger() {
    let a = agent("a", &[]).await;
    a.put("web/1", "h:1", 0).await.unwrap();
    let start = read_web(&a).await;
    a.delete("web/1").await.unwrap();
    let b = agent("b", &[&a.registry]).await;
    eventually("b knows the removal", async || b.services.stats().statements > 0).await;
    assert_eq!(events(&mut b.watch(start).await).await, ["web/1="]);
}

/// The index of a response, and its whole text.
async fn get_with_index(agent: &Agent, path: &str) -> (u64, String) {
    let (mut stream, mut text) = (tokio::net::TcpStream::connect(agent.http.addr()).await.unwrap(), String::new());
    let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    soon(stream.read_to_string(&mut text)).await.unwrap();
    let index = text.to_lowercase().lines().find_map(|line| line.split_once("-index: ")?.1.parse().ok());
    (index.expect("the response has an index"), text)
}

#[tokio::test]
async fn a_client_of_v2_can_wait_for_the_first_instance() {
    let a = agent("a", &[]).await;
    let (index, text) = get_with_index(&a, "/v2/services/web").await;
    assert!(text.starts_with("HTTP/1.1 404") && text.contains("no instance of"), "{text}");
    let path = format!("/v2/services/web?index={index}&wait=1m");
    let ((_, text), _) = tokio::join!(get_with_index(&a, &path), a.put("web/1", "h:1", 0));
    assert!(text.starts_with("HTTP/1.1 200"), "{text}");
}

#[tokio::test]
async fn agents_that_start_together_give_out_different_indexes() {
    let (a, b) = (agent("a", &[]).await, agent("b", &[]).await);
    for path in ["/v1/health/service/web", "/v2/services"] {
        assert!(get_with_index(&a, path).await.0.abs_diff(get_with_index(&b, path).await.0) > 1_000_000);
    }
}

#[tokio::test]
async fn a_watch_from_a_revision_that_has_been_a_double_gets_only_what_is_new() {
    let a = agent("a", &[]).await;
    for number in 0..20 {
        a.put("web/1", &format!("h:{}", number + 1), 0).await.unwrap();
        let mut watch = a.watch(read_web(&a).await as f64 as i64).await;
        a.put(&format!("web/new-{number}"), "h:1", 0).await.unwrap();
        assert_eq!(events(&mut watch).await, [format!("web/new-{number}=h:1")]);
    }
}

#[tokio::test]
async fn a_watcher_that_moves_gets_the_values_of_its_new_agent_although_both_have_stamped_the_same_keys() {
    let (a, b) = (agent("a", &[]).await, agent("b", &[]).await);
    let mut starts = Vec::new();
    for port in 1..=30 {
        a.put("web/1", &format!("at-a:{port}"), 0).await.unwrap();
        b.put("web/1", &format!("at-b:{port}"), 0).await.unwrap();
        starts.push([read_web(&a).await, read_web(&b).await]);
    }
    assert!(starts.iter().all(|[at_a, _]| starts.iter().all(|[_, at_b]| at_a != at_b)));
    let [at_a, at_b] = starts[29];
    assert_eq!(events(&mut b.watch(at_a).await).await, ["web/1=at-b:30"]);
    assert_eq!(events(&mut a.watch(at_b).await).await, ["web/1=at-a:30"]);
    // So does the next page of a range.
    for (agent, revision) in [(&a, at_b - 1), (&b, at_a - 1)] {
        agent.etcd::<RangeResponse>("KV/Range", RangeRequest { revision, ..every_key() }).await.unwrap();
    }
}
