//! What the manual promises a new user: the member's log, and the ways to write an address.

use std::net::SocketAddr;
use std::process::Command;

use tidings::test_cluster::TestCluster;
use tidings::{Endpoint, Instance};
use tidings_test_support::PATIENCE;
use tidings_test_support::polling::eventually;

/// Members log on their own threads, so only a global subscriber hears them. That needs a process of its own.
#[tokio::test]
async fn a_member_logs_its_start_its_join_the_services_that_it_uses_and_its_drain() {
    const NAME: &str = "promises::a_member_logs_its_start_its_join_the_services_that_it_uses_and_its_drain";
    const IS_CHILD: &str = "LOGGING_CHILD";
    if std::env::var_os(IS_CHILD).is_some() {
        tracing_subscriber::fmt().with_ansi(false).with_writer(std::io::stderr).init();
        return live_through_two_outages().await;
    }
    let mut child = Command::new(std::env::current_exe().unwrap());
    let output = child.args(["--exact", NAME, "--nocapture"]).env(IS_CHILD, "1").output().unwrap();
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{log}");

    let lines: Vec<_> =
        log.lines().filter(|line| line.contains("member=shop") && !line.contains("the member")).collect();
    let expected = [
        "started member=shop cluster=test-",
        "joined the cluster",
        r#"the service "payments" has lost its last healthy instance"#,
        r#"the service "payments" is back"#,
        r#"the service "payments" has lost its last healthy instance"#,
        r#"the service "payments" is back"#,
        "draining",
        "drained, and left the cluster",
    ];
    assert_eq!(lines.len(), expected.len(), "{log}");
    for (line, text) in lines.iter().zip(expected) {
        assert!(line.contains(&format!("INFO tidings::lifecycle: {text}")), "{text} is not in its place:\n{log}");
    }
    assert!(lines[0].contains("address=127.0.0.1:"), "{log}");
}

/// `payments` is first withdrawn, and then crashes together with `stock`, which the shop never calls.
async fn live_through_two_outages() {
    // With the default timeout, a busy machine could add an outage.
    let patient = |_: &str, builder: tidings::Builder| builder.probe_timeout(std::time::Duration::from_millis(600));
    let mut cluster = TestCluster::start_with(["seed", "shop", "till"], patient).await.unwrap();
    let [seed, shop, till] = ["seed", "shop", "till"].map(|name| cluster.member(name).clone());
    let payments = || Instance::on_port("payments", 8080).unwrap();
    let first = till.register(payments()).await.unwrap();
    till.register(Instance::on_port("stock", 8081).unwrap()).await.unwrap().keep();
    shop.service("payments").wait_ready(PATIENCE).await.unwrap();
    first.update(|instance| instance.weight = 2).await.unwrap();
    cluster.settle().await.unwrap();

    first.withdraw().await.unwrap();
    cluster.settle().await.unwrap();
    till.register(payments()).await.unwrap().keep();
    // An instance in another namespace must not hide the next loss.
    seed.register(payments().with_id("test").with_namespace("test")).await.unwrap().keep();
    cluster.settle().await.unwrap();

    cluster.kill("till").await;
    eventually("the crash is noticed", async || shop.lookup("payments").is_err()).await;
    seed.register(payments()).await.unwrap().keep();
    cluster.settle().await.unwrap();
    shop.begin_drain(PATIENCE).unwrap();
    shop.drain(PATIENCE).await.unwrap();
}

#[test]
fn an_address_can_be_a_text() {
    let text = String::from("[::1]:80");
    assert_eq!(Instance::new("db", &text).unwrap().address.socket_addr(), text.parse().ok());
    assert_eq!(Instance::new("db", text).unwrap().address.port, 80);
    let named = Instance::new("db", "db.example:5432").unwrap().address;
    assert_eq!(named, Endpoint::named("db.example", 5432));
    assert_eq!(named.socket_addr(), None);
    for wrong in ["db", "http://db:80", "db:65536", ""] {
        let error = Instance::new("db", wrong).unwrap_err().to_string();
        assert!(error.contains(&format!("{wrong:?} is not HOST:PORT")), "{error}");
    }
}

#[test]
fn an_address_can_be_generic_or_inferred() {
    fn generic(address: impl Into<Endpoint>) -> Instance {
        Instance::new("db", address).unwrap()
    }
    let inferred = Instance::new("db", ("127.0.0.1".parse().unwrap(), 80)).unwrap();
    assert_eq!(generic(SocketAddr::from(([127, 0, 0, 1], 80))), inferred);
}

#[tokio::test]
async fn a_member_tells_its_zone() {
    let in_zone = |name: &str, builder: tidings::Builder| if name == "a" { builder.zone("west") } else { builder };
    let cluster = TestCluster::start_with(["a", "b"], in_zone).await.unwrap();
    assert_eq!(cluster.member("a").zone().as_deref(), Some("west"));
    assert_eq!(cluster.member("b").zone(), None);
}
