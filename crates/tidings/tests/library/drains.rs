//! A drain ends only when no request is on its way, and nothing endless holds it.

use std::time::Duration;

use tidings::registry::OPEN_CALLS_WAIT_MAX;
use tidings::test_cluster::TestCluster;
use tidings::{Instance, Outcome};
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(30);

#[tokio::test]
async fn a_drain_waits_for_the_call_of_a_caller_that_has_picked_the_instance() {
    for caller in ["shop", "till"] {
        let cluster = TestCluster::start(["shop", "till"]).await.unwrap();
        let till = cluster.member("till");
        till.register(Instance::on_port("web", 1).unwrap()).await.unwrap().keep();
        cluster.member(caller).discover("web", PATIENCE).await.unwrap();
        let pick = cluster.member(caller).service("web").pick().unwrap();
        till.begin_drain(PATIENCE).unwrap();
        assert!(timeout(OPEN_CALLS_WAIT_MAX / 4, till.gate().closed()).await.is_err(), "{caller}");
        pick.finish(Outcome::Succeeded);
        assert!(till.drain(PATIENCE).await.unwrap().is_clean());
    }
}

#[tokio::test]
async fn a_call_that_never_ends_is_no_failure_of_the_drain() {
    let cluster = TestCluster::start(["shop", "till"]).await.unwrap();
    cluster.member("till").register(Instance::on_port("web", 1).unwrap()).await.unwrap().keep();
    cluster.member("shop").discover("web", PATIENCE).await.unwrap();
    let _pick = cluster.member("shop").service("web").pick().unwrap();
    let drained = cluster.member("till").drain(PATIENCE).await.unwrap();
    assert!(drained.is_clean() && drained.confirmed == 1, "{drained:?}");
    assert!(drained.confirmed_after >= OPEN_CALLS_WAIT_MAX, "{drained:?}");
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_drain_waits_for_the_listen_queue_but_not_for_bytes_that_are_never_read() {
    use std::io::Write as _;
    use std::net::{TcpListener, TcpStream};

    let cluster = TestCluster::start(["till"]).await.unwrap();
    let till = cluster.member("till");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let web = till.register_listener("web", &listener).await.unwrap();
    let mut caller = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    caller.write_all(b"POST").unwrap();
    let limit = Duration::from_millis(300);
    assert!(timeout(PATIENCE, web.drain(limit)).await.unwrap().unwrap().took >= limit);
    till.begin_drain(10 * PATIENCE).unwrap();
    assert!(timeout(Duration::from_secs(2), till.gate().closed()).await.is_err());
    let _accepted = listener.accept().unwrap();
    timeout(PATIENCE, till.gate().closed()).await.unwrap();
}
