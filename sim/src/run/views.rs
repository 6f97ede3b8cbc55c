//! Compares the views of all members with the members that really run, again and again during a run.

use std::collections::BTreeSet;
use std::time::Duration;

use tidings_core::time::Time;

use super::metrics::RunMetrics;
use super::retries::FutileExchanges;
use super::unlisted::UnlistedMembers;
use crate::run::dead_members::DeadMembers;
use crate::run::missing_members::Outages;
use crate::world::check;
use crate::world::{ClusterHosts, HostIndex, World};

/// Only its owner can correct a forged record. The owner has this time for it after the end of a cut.
const FORGERY_CORRECTED_WITHIN: Duration = Duration::from_secs(60);

/// How long views were wrong, and how long healthy members were missing from them.
#[derive(Default)]
pub(super) struct ViewSampler {
    /// Sum over all members of the seconds with a wrong view.
    wrong_view_node_s: f64,
    /// Sum over all members of the seconds for which they ran.
    node_s: f64,
    /// Sum over all members of the seconds in which they suspected a partition.
    partition_node_s: f64,
    outages: Outages,
    dead: DeadMembers,
    retries: FutileExchanges,
    unlisted: UnlistedMembers,
    /// Number of view changes when watermarks were last checked. They are checked again only after a further change.
    watermarks_checked_at: Option<u64>,
    /// When the network last had a cut that may have kept a forged record from its owner.
    forgery_hidden_at: Option<Time>,
}

impl ViewSampler {
    /// Counts the wrong views, and the members that suspect a partition. The sample stands for the time `every`.
    pub(super) fn sample(&mut self, world: &World, every: Duration) {
        self.node_s += world.running().count() as f64 * every.as_secs_f64();
        self.wrong_view_node_s += wrong_views(world) as f64 * every.as_secs_f64();
        let suspecting = world.running().filter_map(|(_, node)| node.as_tidings()?.partition_since());
        self.partition_node_s += suspecting.count() as f64 * every.as_secs_f64();
    }

    /// Notes the members that are in no other view.
    pub(super) fn look_for_unlisted(&mut self, world: &World) {
        self.unlisted.look(world);
    }

    /// Checks whether healthy members are missing from views.
    ///
    /// # Errors
    /// The error names a member that is missing for too long.
    pub(super) fn check_outages(&mut self, world: &World) -> Result<(), String> {
        self.outages.check_views(world).map_err(|what| format!("at {:?}: {what}", world.now()))
    }

    /// Checks whether dead members are noticed in time.
    ///
    /// # Errors
    /// The error names a dead member that stays in a view for too long.
    pub(super) fn check_dead(&mut self, world: &World) -> Result<(), String> {
        self.dead.check(world).map_err(|what| format!("at {:?}: {what}", world.now()))
    }

    /// Checks whether anti-entropy backs off while it changes nothing.
    ///
    /// # Errors
    /// The error names a host that does not back off.
    pub(super) fn check_retries(&mut self, world: &World) -> Result<(), String> {
        self.retries.check(world).map_err(|what| format!("at {:?}: {what}", world.now()))
    }

    /// Checks the watermarks of all members, unless views hold forged statements.
    ///
    /// # Errors
    /// The error names a wrong watermark.
    pub(super) fn check_watermarks(&mut self, world: &World) -> Result<(), String> {
        let changes = world.view_changes();
        let may_be_forged = world.has_recent_forged_gossip()
            || self.forgery_hidden_at.is_some_and(|at| world.now().since(at) < FORGERY_CORRECTED_WITHIN);
        if may_be_forged && world.ground_truth().has_cut() {
            self.forgery_hidden_at = Some(world.now());
        }
        if self.watermarks_checked_at.replace(changes) == Some(changes) || may_be_forged {
            return Ok(());
        }
        check::watermarks_are_true(world)
    }

    pub(super) fn record(&self, world: &World, metrics: &mut RunMetrics) {
        metrics.record_watched("well_out_max_s", self.outages.measured().map(|span| span.as_secs_f64()));
        self.unlisted.record(metrics);
        let hours = self.node_s / 3_600.0;
        metrics.record_watched("wrong_view_node_s", (hours > 0.0).then_some(self.wrong_view_node_s));
        metrics.record_watched("partition_node_s", (hours > 0.0).then_some(self.partition_node_s));
        metrics.record_rate("false_downs_per_node_hour", world.report_log().downs().wrong, hours);
    }
}

/// The number of views that differ from the running members on their side of the network.
fn wrong_views(world: &World) -> usize {
    if world.ground_truth().has_cut() {
        return world.ground_truth().sides().iter().map(|side| wrong_views_on(side, world)).sum();
    }
    let members: Vec<u64> = world.clusters().map(ClusterHosts::true_members).collect();
    world.running().filter(|(host, node)| node.digest().reachable != members[world.layout().of(*host)]).count()
}

fn wrong_views_on(side: &[HostIndex], world: &World) -> usize {
    let nodes = || side.iter().filter_map(|host| world.node(*host));
    let members: BTreeSet<_> = nodes().map(|node| (node.peer().id, node.peer().generation)).collect();
    let views = nodes().map(|node| node.live_members().into_iter().map(|peer| (peer.id, peer.generation)));
    views.map(BTreeSet::from_iter).filter(|view| *view != members).count()
}
