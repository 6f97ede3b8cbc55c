//! Opens the data directory at a start, and decides which of its state this start may use.

use std::net::SocketAddr;
use std::path::Path;

use super::aside_watch::AsideWatch;
use super::same_cluster::{Enquiry, SeedsCluster, hash_of_seeds};
use super::{DriverConfig, DriverStartError};
use crate::NODE_LOG;
use crate::host::clock::unix_ms;
use crate::store::data_dir::{AnnouncedRestart, ClusterMemory, DataDir, DataDirError, SavedStart};
use crate::store::saved_keyring::KeyringChoice;
use crate::store::saved_view::SavedView;
use crate::trust::keys::Keyring;
use crate::trust::rotate::Trust;
use tidings_core::effect::{Input, InstanceBeforeRestart};
use tidings_core::identity::SignedRules;
use tidings_core::membership::NodeId;
use tidings_core::node::{Config, RESTART_WAIT_MAX};
use tidings_core::sorted_map::SortedSet;
use tidings_core::time::Time;
use tidings_core::view::scope::LookupScope;

/// A data directory for its writer.
pub(super) struct OpenedDataDir {
    pub(super) dir: DataDir,
    pub(super) start: SavedStart,
    pub(super) rules: Vec<SignedRules>,
    /// The keyring of the settings.
    pub(super) configured: Option<Keyring>,
}

/// What a start takes from its earlier runs.
#[derive(Default)]
pub(super) struct SavedState {
    pub(super) view: Option<SavedView>,
    /// The addresses of the saved members that may still run.
    pub(super) awaited: Vec<SocketAddr>,
    pub(super) restart: Option<AnnouncedRestart>,
    pub(super) aside: AsideWatch,
}

/// Opens the directory, and copies what it contains into `config` and the plan's keys. `config` has a new id so far.
pub(super) async fn open(
    path: &Path,
    plan: &mut DriverConfig,
    config: &mut Config,
    seeds: &[SocketAddr],
    now: Time,
) -> Result<(OpenedDataDir, SavedState), DriverStartError> {
    let unix_s = unix_ms() / 1_000;
    let (mut dir, mut start) = DataDir::open(&config.cluster, path, config.id, unix_s)?;
    let configured = plan.trust.ring.clone();
    load_saved_ring(&mut dir, &mut plan.trust, unix_s)?;
    let enquiry = Enquiry { cluster: &plan.cluster, trust: &plan.trust, local: config.addr, now };
    let stated = hash_of_seeds(if plan.has_named_targets { &plan.join } else { &[] });
    let has_same_seeds = dir.memory.seeds.is_none_or(|last| last == stated);
    let key = configured.as_ref().map(|ring| ring.in_use().fingerprint());
    let has_same_key = std::mem::replace(&mut dir.memory.key, key) == key;
    let is_founder = has_same_key && enquiry.is_founder(seeds, &start.peers);
    // Releases before 0.3.0 have saved too few members to tell one cluster from another.
    if plan.has_named_targets && dir.memory.seeds.is_some() && !(is_founder && has_same_seeds) {
        let found = ask_if_needed(&enquiry, seeds, &dir, &start, has_same_seeds).await;
        let trusts_silence = has_same_seeds || is_founder;
        if found == SeedsCluster::KnowsNoSavedMember || (found == SeedsCluster::Silent && !trusts_silence) {
            // After one sign of a move, the saved members may still come, and must recognise this one. After two, its
            // old id would mislead the members that move with it. With identities, only the join shows whether a seed
            // is revoked.
            let signs = [found == SeedsCluster::KnowsNoSavedMember, !has_same_seeds, !has_same_key];
            if signs.into_iter().filter(|is_so| *is_so).count() >= 2 && plan.trust.identity.is_none() {
                start.id = config.id;
            }
            set_aside(&mut dir, &mut start, stated)?;
        }
    }
    // A start without seeds stays in the cluster of the last ones.
    if plan.has_named_targets || dir.memory.seeds.is_none() {
        dir.memory.seeds = Some(stated);
    }
    (config.id, config.epoch) = (start.id, start.epoch);
    config.remembered = start.peers.iter().map(|(_, addr)| *addr).collect();

    let mut gone = if plan.is_agent { enquiry.ended_on_this_machine(&start.peers).await } else { Vec::new() };
    let awaited = start.peers.iter().filter(|(id, _)| !gone.contains(id)).map(|(_, addr)| *addr).collect();
    gone.extend(&dir.memory.departed);
    // The saved view is optional, so the member starts even if the view cannot be read.
    let view = dir.saved_view(plan.trust.identity.is_some(), &gone, unix_s).unwrap_or_else(|error| {
        tracing::warn!(target: NODE_LOG, "{error}; it is not used");
        None
    });
    let folders = dir.aside()?;
    let mut rules = Vec::new();
    if let Some(identity) = &plan.trust.identity {
        rules = dir.rules(unix_s)?;
        for folder in &folders {
            identity.also_revoke(&folder.rules()?);
        }
    }
    let aside = AsideWatch::new(folders, start.id, has_same_seeds);
    let saved = SavedState { view, awaited, restart: dir.memory.restart.take(), aside };
    Ok((OpenedDataDir { dir, start, rules, configured }, saved))
}

/// A member that has never met another one has only what was written at itself, under the seeds of its last run.
async fn ask_if_needed(
    enquiry: &Enquiry<'_>,
    seeds: &[SocketAddr],
    dir: &DataDir,
    start: &SavedStart,
    has_same_seeds: bool,
) -> SeedsCluster {
    let mut saved = SortedSet::new();
    saved.extend(start.peers.iter().map(|(id, _)| *id).chain(dir.memory.departed.iter().copied()));
    if saved.is_empty() && (has_same_seeds || !dir.has_writes_of_cluster()) {
        return SeedsCluster::KnowsSavedMember;
    }
    saved.insert(enquiry.trust.member_id(start.id));
    enquiry.ask_seeds(seeds, &saved).await
}

fn set_aside(dir: &mut DataDir, start: &mut SavedStart, seeds: u64) -> Result<(), DataDirError> {
    let folder = dir.set_aside(unix_ms())?;
    dir.memory = ClusterMemory { seeds: Some(seeds), key: dir.memory.key, ..ClusterMemory::default() };
    start.peers.clear();
    tracing::warn!(target: NODE_LOG, "no join target has shown that it is of the cluster of the last run, so the \
        saved members, view, shared instances and rules are set aside in {folder:?}; they return when a saved member \
        appears, or with `tidings withheld release`");
    dir.save(start.id, start.epoch, start.address, &[])
}

/// The inputs with which the node keeps the instances of agents that restart at the same time as this one. Shared
/// instances are left to their own hand-over.
pub(super) fn instances_before_restart(view: &SavedView, restart: &AnnouncedRestart) -> Vec<Input<'static>> {
    let within = std::time::Duration::from_millis(restart.until_ms.saturating_sub(unix_ms())).min(RESTART_WAIT_MAX);
    let mut agents = SortedSet::<NodeId>::new();
    agents.extend(restart.agents.iter().copied().filter(|_| !within.is_zero()));
    let mut inputs = Vec::new();
    for service in view.reader().scoped(LookupScope::all()).services() {
        for one in service.packed().filter(|one| agents.contains(&one.member.peer.id) && !one.instance.is_shared()) {
            inputs.push(Input::KeepIfRestarting(Box::new(InstanceBeforeRestart {
                owner: one.member.peer,
                name: one.member.name.clone(),
                zone: one.member.zone.clone(),
                within,
                instance: one.instance.unpack(),
            })));
        }
    }
    inputs
}

/// Replaces the configured keyring with the saved one, if the saved one is newer.
fn load_saved_ring(dir: &mut DataDir, trust: &mut Trust, now: u64) -> Result<(), DataDirError> {
    let Some(configured) = &trust.ring else {
        if dir.has_ring() {
            tracing::warn!(target: NODE_LOG, "this member has no key; the keyring in its data directory is not used");
        }
        return Ok(());
    };
    match dir.ring(configured, now)? {
        KeyringChoice::Configured => {}
        KeyringChoice::Saved(ring) => {
            tracing::info!(target: NODE_LOG, revision = ring.revision(), in_use = ring.in_use().id(),
                "using the saved keyring, which was changed in the running cluster");
            trust.ring = Some(ring);
        }
        KeyringChoice::Replaced(aside) => {
            tracing::warn!(target: NODE_LOG, aside = %aside.display(),
                "other keys are configured than before: the saved keyring is set aside and not used");
        }
        KeyringChoice::Lost => {
            tracing::warn!(target: NODE_LOG, "the saved keyring is damaged: the configured keys are used");
        }
    }
    Ok(())
}
