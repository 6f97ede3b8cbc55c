//! Checks that a cluster with equal views has also stopped repairing them.

use std::time::Duration;

use tidings_core::node::Node;
use tidings_core::time::Time;

use crate::world::link::LinkConfig;
use crate::world::{HostIndex, World};

/// For how long the traffic is measured at least. A member is probed twice in this time, on the ring and by SWIM.
const IDLE_WINDOW: Duration = Duration::from_secs(10);

/// A member may send this many times its own estimate of idle traffic. The estimate is a mean over minutes.
const DATAGRAMS_FACTOR_MAX: f64 = 2.0;

/// An idle member compares its records with those of another about every five minutes.
const STREAMS_MAX: u64 = 1;

/// What each host had sent at the beginning of an [`IDLE_WINDOW`].
pub(super) struct IdleWindow {
    began_at: Time,
    before: Vec<SentSoFar>,
}

impl IdleWindow {
    pub(super) fn begin(world: &World) -> Self {
        let before = (0..world.host_count()).map(|host| SentSoFar::by(host, world)).collect();
        Self { began_at: world.now(), before }
    }

    pub(super) fn ends_at(&self) -> Time {
        self.began_at + IDLE_WINDOW
    }

    /// Call this at the end of the window.
    ///
    /// # Errors
    /// The error names a host that has sent more than an idle one.
    pub(super) fn check(&self, world: &World, link: &LinkConfig) -> Result<(), String> {
        let lasted = world.now().since(self.began_at);
        for (host, process) in world.running() {
            let Some(node) = process.as_tidings() else { continue };
            let sent = SentSoFar::by(host, world);
            let streams = sent.streams - self.before[host].streams;
            if streams > STREAMS_MAX {
                return Err(format!("host {host} opens {streams} streams in {lasted:?}, limit {STREAMS_MAX}"));
            }
            let to_lost = sent.to_lost_addresses - self.before[host].to_lost_addresses;
            let excused = if may_be_partitioned(node) { to_lost } else { 0 };
            let rate = (sent.datagrams - self.before[host].datagrams - excused) as f64 / lasted.as_secs_f64();
            let limit = node.estimate().packets_per_s * DATAGRAMS_FACTOR_MAX;
            if rate > limit && is_clean(link) {
                return Err(format!("host {host} sends {rate:.1} datagrams a second, limit {limit:.1}"));
            }
        }
        Ok(())
    }
}

/// A member that is alone, or holds others as the far side of a partition, looks for them without backoff.
fn may_be_partitioned(node: &Node) -> bool {
    node.neighbours().next().is_none() || node.unreachable_incarnations().next().is_some()
}

/// On other links, lost and late heartbeats cause probes at any time, so only the streams have an idle rate.
fn is_clean(link: &LinkConfig) -> bool {
    link.loss.0 < 0.01 && link.reorder.0 == 0.0 && link.burst.is_none()
}

struct SentSoFar {
    datagrams: u64,
    /// The datagrams to addresses at which no member runs.
    to_lost_addresses: u64,
    streams: u64,
}

impl SentSoFar {
    fn by(host: HostIndex, world: &World) -> Self {
        let traffic = world.traffic_of(host);
        let to_lost_addresses = world.datagrams_to_lost_addresses(host);
        Self { datagrams: traffic.datagrams, to_lost_addresses, streams: traffic.streams }
    }
}
