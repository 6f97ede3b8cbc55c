//! A paused process gets a grace while its host answers, and a silent host gets none.

use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use tidings::select::http::HttpClient;
use tidings::select::{Call, ServiceClient};
use tidings::test_cluster::TestCluster;
use tokio::net::TcpListener;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(20);
const NAMES: [&str; 4] = ["a", "b", "c", "paused"];

/// The longest grace, so that a busy machine does not make a short pause a long one.
const GRACE: Duration = Duration::from_secs(10);

/// Longer than it takes to report a silent host.
const SHORT_PAUSE: Duration = Duration::from_millis(1_500);

/// How many host probes of the members that are never paused were answered.
async fn answered(cluster: &TestCluster) -> u64 {
    let mut sum = 0;
    for name in &NAMES[..3] {
        sum += cluster.member(name).seam().member_stats().await.unwrap().node.host_probes_answered;
    }
    sum
}

fn avoids_paused(service: &ServiceClient) -> bool {
    (0..50).all(|_| &*service.pick().unwrap().offered().member.name != "paused")
}

#[tokio::test]
async fn a_short_pause_changes_no_view_but_callers_avoid_the_instance() {
    let mut cluster = TestCluster::start_with(NAMES, |_, member| member.process_pause(GRACE)).await.unwrap();
    let mut listeners = Vec::new();
    for name in &NAMES[1..] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        cluster.member(name).register_listener("web", &listener).await.unwrap().keep();
        listeners.push(listener);
    }
    let _never_served = listeners.pop();
    for listener in listeners {
        tokio::spawn(async { axum::serve(listener, Router::new().fallback(async || "ok")).await });
    }
    cluster.settle().await.unwrap();
    let service = cluster.member("a").service("web");
    let client = HttpClient::new(service.clone());
    assert!(!avoids_paused(&service));

    cluster.pause("paused").await;
    let calls = async {
        while !avoids_paused(&service) || answered(&cluster).await == 0 {
            let request = Request::get("/").extension(Call::new().within(Duration::from_millis(200)));
            // The calls that fail are the caller's evidence.
            let _ = client.request(request.body(Body::empty()).unwrap()).await;
        }
    };
    let mut watch = cluster.member("a").watch("web");
    let (avoided, changed) = tokio::join!(timeout(PATIENCE, calls), timeout(SHORT_PAUSE, watch.changed()));
    assert!(avoided.is_ok() && changed.is_err(), "{avoided:?} {changed:?}");
    for name in NAMES {
        assert_eq!(cluster.member(name).lookup("web").unwrap().healthy().len(), 3, "at {name}");
    }

    cluster.resume("paused");
    cluster.settle().await.unwrap();
    assert_eq!(cluster.member("paused").seam().member_stats().await.unwrap().driver.neighbours_refused, 0);
}

#[tokio::test]
async fn a_long_pause_is_reported_although_the_host_answers() {
    let mut cluster = TestCluster::start(NAMES).await.unwrap();
    cluster.pause("paused").await;
    cluster.settle().await.unwrap();
    assert!(answered(&cluster).await > 0);
}

#[tokio::test]
async fn no_host_is_probed_through_a_partition_or_without_neighbour_connections() {
    for is_cut in [true, false] {
        let uses_tcp = |name: &str| is_cut || name == "paused";
        let configure = |name: &str, member: tidings::Builder| member.neighbour_connections(uses_tcp(name));
        let mut cluster = TestCluster::start_with(["a", "paused"], configure).await.unwrap();
        if is_cut {
            cluster.partition(["paused"]);
        }
        cluster.pause("paused").await;
        let counters = async || cluster.member("a").seam().member_stats().await.unwrap().node;
        // The first request ends a turn of the driver, which takes the answers to earlier probes.
        counters().await;
        let before = counters().await.host_probes_answered;
        cluster.settle().await.unwrap();
        let after = counters().await;
        assert!(after.host_probes > 0 && after.host_probes_answered == before, "cut: {is_cut}, {after:?}");
    }
}
