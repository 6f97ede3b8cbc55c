//! Several clusters in one world: one in each region, with gateways between them.
//!
//! | module | contents |
//! |---|---|
//! | `config` | the regions, and the round trips between them |
//! | `tcp` | the connections between gateways |
//! | `gateway` | runs the core's exports and imports over these connections |
//! | `answers` | what programs find at home, abroad and with failover, and how that changes |
//! | `truth` | compares these answers with what is registered |

mod answers;
mod config;
mod gateway;
mod tcp;
mod truth;

use std::sync::Arc;

use tidings_core::view::Service;

use super::report_log::ReportLog;
use super::{HostIndex, World};
use crate::world::link::{Delay, LinkConfig};
use answers::AnswerCounts;

pub(super) use answers::AnswerLog;
pub(crate) use config::RegionsConfig;
pub(super) use gateway::{GatewayEvent, Gateways};
pub(crate) use truth::{RegisteredInstances, ShownImports};

/// By how much the median delay between regions exceeds the shortest, unless the network has a jitter. That of `wan5`.
const JITTER: f64 = 0.03;

impl World {
    /// Makes each zone a region with a cluster of its own. Call it before the first host is added.
    pub(crate) fn set_regions(&mut self, regions: &RegionsConfig) {
        let network = &self.config.network;
        let jitter = if network.jitter.0 > 0.0 { network.jitter.0 } else { JITTER };
        for ((one, other), rtt) in regions.pairs().zip(&regions.rtt) {
            let link = LinkConfig { delay: Delay::of_round_trip(rtt.0, jitter), ..network.base.clone() };
            self.net.link.set_between(one, other, link).expect("a round trip gives a valid delay");
        }
        self.config.views = usize::MAX;
        self.layout = regions.layout();
        self.report_log = ReportLog::of_clusters(self.layout);
        self.regions = Some(regions.clone());
    }

    /// From now on until [`end_faults`](Self::end_faults), the links between regions lose what their configuration
    /// says. The changes of answers are counted from now on.
    pub(crate) fn begin_timeline(&mut self) {
        self.gateways.set_loss(self.regions.as_ref().map_or(0.0, |regions| regions.loss.0));
        self.answers.reset_counts();
    }

    /// How the answers of all views have changed. `None` in a world without regions.
    pub(crate) fn answer_counts(&self) -> Option<&AnswerCounts> {
        self.regions.as_ref().map(|_| self.answers.counts())
    }

    /// Whether the process on `host` is a gateway.
    pub(crate) fn is_gateway(&self, host: HostIndex) -> bool {
        self.regions.as_ref().is_some_and(|regions| self.layout.is_among_first(host, regions.gateways))
    }

    /// The name of the cluster of `host`. Members of different regions would refuse each other.
    pub(crate) fn cluster_name(&self, host: HostIndex) -> Arc<str> {
        self.regions.as_ref().map_or_else(|| self.config.cluster.clone(), |_| self.zone(host).into())
    }

    /// The regions to which the member on `host` fails over.
    pub(super) fn failover_order(&self, host: HostIndex) -> Vec<Arc<str>> {
        self.regions.iter().flat_map(|regions| regions.failover_from(self.layout.of(host))).map(Arc::from).collect()
    }

    /// Takes note of a new publication of the view on `host`. `at_home` are the local services that it has changed.
    pub(super) fn handle_publication(&mut self, host: HostIndex, at_home: &[Arc<Service>]) {
        if self.regions.is_none() {
            return;
        }
        let Some(view) = self.hosts[host].view.as_mut() else { return };
        let abroad = view.take_published_abroad();
        self.invariants.log_view_change();
        if let Err(what) = self.answers.log_publication(self.net.now, host, at_home, abroad) {
            self.fail(host, what);
        }
        self.export_changes(host, at_home);
    }
}
