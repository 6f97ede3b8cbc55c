//! Compares the views of all members with the members that really run, again and again during a run.

use std::time::Duration;

use tidings_core::time::Time;

use super::metrics::RunMetrics;
use super::retries::FutileExchanges;
use super::unlisted::UnlistedMembers;
use crate::run::dead_members::DeadMembers;
use crate::run::missing_members::Outages;
use crate::world::{World, check};

/// Only its owner can correct a forged record. The owner has this time for it after the end of a cut.
const FORGERY_CORRECTED_WITHIN: Duration = Duration::from_secs(60);

/// How long healthy members were missing from views.
#[derive(Default)]
pub(super) struct ViewSampler {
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

    pub(super) fn record(&self, metrics: &mut RunMetrics) {
        metrics.record_watched("well_out_max_s", self.outages.measured().map(|span| span.as_secs_f64()));
        self.unlisted.record(metrics);
    }
}
