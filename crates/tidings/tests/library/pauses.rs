//! A paused process gets a grace while its host answers, and a silent host gets none.

use tidings::test_cluster::TestCluster;

const NAMES: [&str; 4] = ["a", "b", "c", "paused"];

/// How many host probes of the members that are never paused were answered.
async fn answered(cluster: &TestCluster) -> u64 {
    let mut sum = 0;
    for name in &NAMES[..3] {
        sum += cluster.member(name).seam().member_stats().await.unwrap().node.host_probes_answered;
    }
    sum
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
