//! Several real members in one test, which can be killed, paused and partitioned. Needs the feature `test-cluster`.
//!
//! ```
//! use tidings::Instance;
//! use tidings::test_cluster::TestCluster;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let mut cluster = TestCluster::start(["shop", "pay-1", "pay-2"]).await?;
//! for (name, port) in [("pay-1", 8081), ("pay-2", 8082)] {
//!     let address = std::net::SocketAddr::from(([127, 0, 0, 1], port));
//!     cluster.member(name).register(Instance::new("payments", address)?).await?.keep();
//! }
//! cluster.partition(["pay-2"]);
//! cluster.settle().await?;
//! assert_eq!(cluster.member("shop").lookup("payments")?.healthy().len(), 1);
//! cluster.heal();
//! cluster.settle().await?;
//! assert_eq!(cluster.member("shop").lookup("payments")?.healthy().len(), 2);
//! # Ok(())
//! # }
//! ```
//!
//! The faults hit the members: their datagrams, their streams and the TCP connections between neighbours. **They do not
//! hit the program's own servers and connections.** A call to an instance behind a partition still arrives, and the
//! server of a killed member still answers until the test stops it. What changes is which instances the callers find.
//!
//! The members run in real time, each on its own thread, so the test's runtime needs no timers.

use std::sync::mpsc;
use std::time::Duration;

use crate::driver::{DriverCommand, SharedDriverState};
use crate::host::random::salt;
use crate::registry::{Builder, Registry, StartError};
use crate::settling::unknown_to;

/// How long [`TestCluster::settle`] waits at most.
pub const SETTLE_WAIT_MAX: Duration = Duration::from_secs(60);

/// How often [`TestCluster::settle`] compares the views.
const COMPARE_EVERY: Duration = Duration::from_millis(10);

/// Members on loopback, in a cluster whose name no other test has. Dropping it kills them all.
///
/// Members are addressed by name. Every method panics if it gets a name that no member has.
#[derive(Debug)]
pub struct TestCluster {
    name: String,
    members: Vec<TestMember>,
}

#[derive(Debug)]
struct TestMember {
    registry: Registry,
    /// While the member is paused: dropping this resumes it.
    pause: Option<mpsc::Sender<()>>,
}

impl TestCluster {
    /// Starts a member for each name, and waits until all know each other.
    ///
    /// # Errors
    /// See [`TestClusterError`]; nothing is left running.
    pub async fn start(names: impl IntoIterator<Item: AsRef<str>>) -> Result<Self, TestClusterError> {
        Self::start_with(names, |_, builder| builder).await
    }

    /// Like [`start`](Self::start). `configure` gets the name and the builder of each member, to set a zone, a key or
    /// other timeouts. It should leave the addresses as they are.
    ///
    /// # Errors
    /// As for [`start`](Self::start).
    pub async fn start_with(
        names: impl IntoIterator<Item: AsRef<str>>,
        mut configure: impl FnMut(&str, Builder) -> Builder,
    ) -> Result<Self, TestClusterError> {
        assert!(!crate::host::is_simulated(), "a TestCluster runs in real time: add hosts to the simulation instead");
        let mut cluster = Self { name: format!("test-{}-{:x}", std::process::id(), salt()), members: Vec::new() };
        for name in names {
            let name = name.as_ref().to_owned();
            if cluster.members.iter().any(|member| member.name() == name) {
                return Err(TestClusterError::DuplicateName { name });
            }
            let seed = cluster.members.first().map(|first| first.registry.local_addr().to_string());
            let started = configure(&name, Registry::builder(&cluster.name, &name).join(seed)).start().await;
            let registry = started.map_err(|error| TestClusterError::Start { name, error: Box::new(error) })?;
            cluster.members.push(TestMember { registry, pause: None });
        }
        cluster.settle().await?;
        Ok(cluster)
    }

    /// The name of the cluster. A member that the test starts itself can join with it, but no fault hits that member.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The handle of a member. Give a clone of it to the code under test.
    #[track_caller]
    pub fn member(&self, name: &str) -> &Registry {
        &self.members[self.position(name)].registry
    }

    /// Ends a member like `kill -9`: it sends no leave message, and its port is closed when this returns. Its handles
    /// report [`StopReason::Dropped`](crate::registry::StopReason::Dropped).
    pub async fn kill(&mut self, name: &str) {
        let member = self.member_mut(name);
        member.kill();
        member.shared().stop_reason().await;
    }

    /// Stops a member like SIGSTOP: its ports stay open, but it answers nothing. Its lookups return what it knew
    /// before. Methods that need its thread, such as `register`, wait until it is [resumed](Self::resume). Does nothing
    /// to a member that is paused or has stopped.
    ///
    /// The others report it only after [`process_pause`](crate::Builder::process_pause). For a silent host, also cut it
    /// off with [`partition`](Self::partition).
    pub async fn pause(&mut self, name: &str) {
        let member = self.member_mut(name);
        if member.pause.is_none() {
            let (resume, resumed) = mpsc::channel();
            member.pause = Some(resume);
            // The request fails only if the member has stopped.
            let _ = member.registry.driver().request(|paused| DriverCommand::Pause { paused, resumed }).await;
        }
    }

    /// Lets a paused member go on, like SIGCONT. Does nothing to another one.
    #[track_caller]
    pub fn resume(&mut self, name: &str) {
        self.member_mut(name).pause = None;
    }

    /// Cuts these members off from all others, in both directions. They still reach each other. Earlier partitions
    /// stay, so two calls can make three sides.
    #[track_caller]
    pub fn partition(&mut self, side: impl IntoIterator<Item: AsRef<str>>) {
        let mut is_inside = vec![false; self.members.len()];
        for name in side {
            is_inside[self.position(name.as_ref())] = true;
        }
        let members = || self.members.iter().zip(&is_inside);
        for (from, side) in members() {
            for (to, _) in members().filter(|(_, other)| *other != side) {
                from.shared().faults.cut(to.registry.peer().addr);
            }
        }
    }

    /// Ends all partitions.
    pub fn heal(&mut self) {
        self.members.iter().for_each(|member| member.shared().faults.heal());
    }

    /// Waits until each running member has noticed all faults and changes: it lists the members that it can reach as
    /// reachable and has their current instances and values, and it lists no other member as reachable.
    ///
    /// # Errors
    /// [`TestClusterError::Unsettled`] after [`SETTLE_WAIT_MAX`].
    pub async fn settle(&self) -> Result<(), TestClusterError> {
        let running = || self.members.iter().filter(|member| member.is_running());
        let Some(clock) = running().next().map(|member| member.shared().clock) else { return Ok(()) };
        let began = clock.now();
        loop {
            let difference = |observer| self.members.iter().find_map(|other| other.unknown_to(observer));
            let Some((observer, what)) = running().find_map(|observer| Some((observer, difference(observer)?))) else {
                return Ok(());
            };
            if clock.now().since(began) >= SETTLE_WAIT_MAX {
                return Err(TestClusterError::Unsettled { member: observer.name().to_owned(), what });
            }
            // If this member stops meanwhile, the next comparison leaves it out.
            let _ = observer.registry.driver().sleep(COMPARE_EVERY).await;
        }
    }

    #[track_caller]
    fn position(&self, name: &str) -> usize {
        let names: Vec<_> = self.members.iter().map(TestMember::name).collect();
        match names.iter().position(|other| *other == name) {
            Some(position) => position,
            None => panic!("the test cluster has no member {name:?}, only {names:?}"),
        }
    }

    #[track_caller]
    fn member_mut(&mut self, name: &str) -> &mut TestMember {
        let position = self.position(name);
        &mut self.members[position]
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        self.members.iter_mut().for_each(TestMember::kill);
    }
}

impl TestMember {
    fn name(&self) -> &str {
        self.registry.name()
    }

    fn shared(&self) -> &SharedDriverState {
        self.registry.driver().shared()
    }

    fn is_running(&self) -> bool {
        self.pause.is_none() && !self.shared().reader.is_stopped()
    }

    fn kill(&mut self) {
        self.shared().faults.mute();
        // Sending fails only if the member has stopped already.
        let _ = self.registry.driver().send(DriverCommand::Kill);
        self.pause = None;
    }

    /// What `observer` has not noticed about this member yet; `None` if it is up to date.
    fn unknown_to(&self, observer: &Self) -> Option<String> {
        let peer = self.registry.peer();
        let is_reachable = self.is_running() && !observer.shared().faults.is_cut(peer.addr);
        unknown_to(&observer.registry, peer.id, self.name(), is_reachable.then_some(&self.registry))
    }
}

/// Why a test cluster did not start or settle.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum TestClusterError {
    /// A name was given twice.
    #[error("two members are named {name:?}: give each its own name")]
    DuplicateName {
        /// The name.
        name: String,
    },
    /// A member could not start.
    #[error("member {name:?} did not start: {error}")]
    Start {
        /// The name of the member.
        name: String,
        /// Why it did not start.
        error: Box<StartError>,
    },
    /// A member's view was still outdated after [`SETTLE_WAIT_MAX`].
    #[error("after {SETTLE_WAIT_MAX:?}, member {member:?} still does not know {what}")]
    Unsettled {
        /// The name of the member.
        member: String,
        /// What it has not noticed.
        what: String,
    },
}

tidings_core::debug_as_message!(TestClusterError);

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;
    use crate::registry::fixture::{eventually, is_free, soon, web};
    use crate::registry::{ClusterKey, Status, StopReason};

    /// The members `a`, `b` and `c`, each with an instance of `web`.
    async fn three() -> TestCluster {
        let keyed = |_: &str, builder: Builder| builder.key(ClusterKey::new([7; 32]));
        let cluster = TestCluster::start_with(["a", "b", "c"], keyed).await.unwrap();
        for member in &cluster.members {
            soon(member.registry.register(web(80))).await.unwrap().keep();
        }
        cluster.settle().await.unwrap();
        cluster
    }

    /// How many healthy instances of `web` each of these members finds.
    fn healthy<const N: usize>(cluster: &TestCluster, names: [&str; N]) -> [usize; N] {
        names.map(|name| cluster.member(name).lookup("web").map_or(0, |web| web.healthy().len()))
    }

    #[tokio::test]
    async fn each_side_of_a_partition_keeps_its_own_instances_until_it_heals() {
        let mut cluster = three().await;
        assert_eq!(healthy(&cluster, ["a", "b", "c"]), [3, 3, 3]);
        cluster.partition(["c"]);
        soon(cluster.member("c").register(web(81))).await.unwrap().keep();
        cluster.settle().await.unwrap();
        assert_eq!(healthy(&cluster, ["a", "b", "c"]), [2, 2, 2]);
        cluster.partition(["a"]);
        cluster.settle().await.unwrap();
        assert_eq!(healthy(&cluster, ["a", "b", "c"]), [1, 1, 2]);
        cluster.heal();
        cluster.settle().await.unwrap();
        assert_eq!(healthy(&cluster, ["a", "b", "c"]), [4, 4, 4]);
    }

    #[tokio::test]
    async fn a_partition_cuts_datagrams_streams_and_the_connections_of_neighbours() {
        let keyed = |_: &str, builder: Builder| builder.key(ClusterKey::new([7; 32]));
        let mut cluster = TestCluster::start_with(["a", "b"], keyed).await.unwrap();
        let (a, b) = (cluster.member("a").clone(), cluster.member("b").clone());
        let connected = async || {
            a.seam().member_stats().await.unwrap().driver.neighbours_connected
                + b.seam().member_stats().await.unwrap().driver.neighbours_connected
        };
        let sent = async || {
            let socket = a.seam().member_stats().await.unwrap().socket;
            (socket.gossip_sent_datagrams, socket.quic_sent_datagrams)
        };
        eventually("they are connected", async || connected().await > 0).await;
        cluster.partition(["b"]);
        let before = sent().await;
        // This asks `b` over a stream.
        soon(a.keys()).await.unwrap();
        cluster.settle().await.unwrap();
        assert_eq!((sent().await, connected().await), (before, 0));
        cluster.heal();
        eventually("they are connected again", async || connected().await > 0).await;
    }

    #[tokio::test]
    async fn a_killed_member_stops_despite_its_handles_and_does_not_leave() {
        let mut cluster = three().await;
        let c = cluster.member("c").clone();
        soon(cluster.kill("c")).await;
        assert!(c.status() == Status::Stopped(StopReason::Dropped) && is_free(c.local_addr()));
        cluster.settle().await.unwrap();
        assert_eq!(healthy(&cluster, ["a", "b"]), [2, 2]);
        assert_eq!(cluster.member("a").lookup("web").unwrap().all().len(), 3, "a member that leaves withdraws");
        soon(cluster.pause("c")).await;
        soon(cluster.kill("c")).await;
    }

    #[tokio::test]
    async fn a_paused_member_answers_nothing_until_it_is_resumed() {
        let mut cluster = three().await;
        let c = cluster.member("c").clone();
        soon(cluster.pause("c")).await;
        soon(cluster.pause("c")).await;
        let mut stats = pin!(c.stats());
        let mut is_waiting = || stats.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending();
        assert!(is_waiting());
        cluster.settle().await.unwrap();
        assert!(is_waiting() && !is_free(c.local_addr()));
        assert_eq!(healthy(&cluster, ["a", "b"]), [2, 2]);
        cluster.resume("c");
        soon(stats).await.unwrap();
        cluster.settle().await.unwrap();
        assert_eq!(healthy(&cluster, ["a", "b", "c"]), [3, 3, 3]);

        soon(cluster.pause("c")).await;
        drop(cluster);
        assert_eq!(soon(c.stopped()).await, StopReason::Dropped);
    }

    #[tokio::test]
    async fn a_start_names_the_member_that_is_wrong() {
        let error = async |names: [&str; 2]| TestCluster::start(names).await.unwrap_err().to_string();
        assert!(error(["a", "a"]).await.starts_with("two members are named \"a\""));
        assert!(error(["a", " b"]).await.starts_with("member \" b\" did not start"));
    }

    #[tokio::test]
    #[should_panic(expected = "no member \"z\", only [\"a\"]")]
    async fn an_unknown_name_is_not_ignored() {
        TestCluster::start(["a"]).await.unwrap().partition(["z"]);
    }
}
