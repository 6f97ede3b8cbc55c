//! A drain looks into the kernel's listen queue.
#![cfg(target_os = "linux")]

use std::time::Duration;

use tidings::test_cluster::TestCluster;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(30);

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
