//! Decides when the state that is set aside belongs to the member's present cluster after all, and releases it.

use std::net::SocketAddr;
use std::time::Duration;

use super::effect_runner::EffectRunner;
use crate::NODE_LOG;
use crate::store::aside::AsideState;
use crate::store::data_dir::DataDirError;
use tidings_core::effect::Input;
use tidings_core::membership::NodeId;
use tidings_core::time::Time;

/// A saved member must be present for this long. One that is just moving here too shows its old id only for a moment.
const PRESENT_FOR: Duration = Duration::from_secs(2);

const LOOK_EVERY: Duration = Duration::from_millis(250);

#[derive(Default, Debug)]
pub(super) struct AsideWatch {
    /// Each with the time since which a saved member is present.
    folders: Vec<(AsideState, Option<Time>)>,
    /// The id that the member had in the cluster of a folder, until it meets its first member.
    undecided_id: Option<NodeId>,
    /// Whether the seeds are those of the last run.
    has_same_seeds: bool,
    look_at: Time,
}

impl AsideWatch {
    pub(super) fn new(folders: Vec<AsideState>, drawn_id: NodeId, has_same_seeds: bool) -> Self {
        let undecided_id = folders.iter().any(|folder| folder.own == Some(drawn_id)).then_some(drawn_id);
        let folders = folders.into_iter().map(|folder| (folder, None)).collect();
        Self { folders, undecided_id, has_same_seeds, look_at: Time::ZERO }
    }

    /// Returns the folders that are to be released now.
    pub(super) fn follow(&mut self, now: Time, effects: &mut EffectRunner, seeds: &[SocketAddr]) -> Vec<AsideState> {
        if self.folders.is_empty() || (self.undecided_id.is_none() && now < self.look_at) {
            return Vec::new();
        }
        self.look_at = now + LOOK_EVERY;
        let mut present = effects.node().live_members();
        // The members on this machine move with it, so they tell nothing, unless the whole cluster is on loopback.
        let me = effects.node().peer();
        present.retain(|peer| peer.id != me.id && (me.addr.ip().is_loopback() || peer.addr.ip() != me.addr.ip()));
        let knows_present = |folder: &AsideState| present.iter().any(|peer| folder.members.contains(&peer.id));
        // Other members that move here must not take this one for a sign of their earlier cluster.
        if let Some(id) = self.undecided_id.take_if(|_| !present.is_empty())
            && !self.has_same_seeds
            && !self.folders.iter().any(|(folder, _)| folder.own == Some(id) && knows_present(folder))
        {
            let _ = effects.handle_input(Input::TakeNewId);
        }
        // A revoked seed counts as one that does not answer.
        let has_only_revoked = self.has_same_seeds && seeds.iter().any(|seed| effects.is_revoked_at(*seed));
        let still_own = self.undecided_id.take_if(|_| has_only_revoked);
        let is_due = |(folder, since): &mut (AsideState, Option<Time>)| {
            *since = knows_present(folder).then(|| since.unwrap_or(now));
            since.is_some_and(|since| now.since(since) >= PRESENT_FOR)
                || (still_own.is_some() && folder.own == still_own)
        };
        self.folders.extract_if(.., is_due).map(|(folder, _)| folder).collect()
    }

    /// For an operator's release. An older folder may be of a third cluster.
    pub(super) fn take_latest(&mut self) -> Vec<AsideState> {
        self.undecided_id = None;
        self.folders.pop().into_iter().map(|(folder, _)| folder).collect()
    }
}

/// Applies the rules of a folder, and leaves its shared instances to the agent. Returns the addresses to join.
pub(super) fn release(folder: AsideState, effects: &mut EffectRunner) -> Result<Vec<SocketAddr>, DataDirError> {
    // An operator may have deleted it.
    if !folder.path.exists() {
        return Ok(Vec::new());
    }
    for signed in folder.rules()?.signed() {
        if let Err(error) = effects.apply_rules(signed.clone()) {
            tracing::warn!(target: NODE_LOG, "released rules are not used: {error}");
        }
    }
    folder.mark_released()?;
    tracing::info!(target: NODE_LOG, "the state in {:?} is in use again", folder.path);
    Ok(folder.addresses)
}
