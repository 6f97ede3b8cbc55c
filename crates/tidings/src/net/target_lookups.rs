//! Resolves the join targets side by side. Each address is used as soon as it is known, and no lookup is cut short.

use std::net::SocketAddr;

use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::seeds::{ResolvedSeeds, SEED_ADDRS_MAX};
use super::target::{ResolvedTarget, Target};
use tidings_core::collect::CollectTree as _;
use tidings_core::sorted_map::SortedSet;

/// What the lookup of one target has found so far.
struct TargetNews {
    index: usize,
    found: ResolvedTarget,
    is_complete: bool,
}

struct TargetState {
    target: Target,
    /// The last complete result with an address. A name server that is down must not make the member forget its seeds.
    known: Vec<SocketAddr>,
    /// What the lookup that is under way has added.
    partial: Vec<SocketAddr>,
    /// What went wrong in the last complete lookup; `None` during the first one.
    failures: Option<Vec<String>>,
}

/// The lookups of all join targets. Dropping this ends them.
pub(crate) struct TargetLookups {
    targets: Vec<TargetState>,
    news: mpsc::Receiver<TargetNews>,
    /// Each change begins another lookup of the targets that have none under way.
    pub(super) due: watch::Sender<()>,
    tasks: JoinSet<()>,
}

impl TargetLookups {
    /// Begins the first lookup of each target.
    pub(crate) fn begin(join: &[Target]) -> Self {
        let (tell, news) = mpsc::channel(1);
        let mut lookups = Self { targets: Vec::new(), news, due: watch::Sender::new(()), tasks: JoinSet::new() };
        for (index, target) in join.iter().enumerate() {
            let fixed = target.fixed();
            if fixed.is_none() {
                lookups.tasks.spawn(look_up_when_due(target.clone(), index, lookups.due.subscribe(), tell.clone()));
            }
            let known = fixed.into_iter().collect();
            let failures = fixed.map(|_| Vec::new());
            lookups.targets.push(TargetState { target: target.clone(), known, partial: Vec::new(), failures });
        }
        lookups
    }

    /// Whether the first lookup of a target is still under way.
    pub(super) fn is_beginning(&self) -> bool {
        self.targets.iter().any(|state| state.failures.is_none())
    }

    /// Waits for the next result. Returns `false` if all targets are fixed addresses.
    pub(super) async fn take_news(&mut self) -> bool {
        let Some(TargetNews { index, found, is_complete }) = self.news.recv().await else { return false };
        let state = &mut self.targets[index];
        if is_complete {
            state.failures = Some(found.messages(&state.target));
            state.partial.clear();
        }
        match is_complete && !found.addrs.is_empty() {
            true => state.known = found.addrs,
            false => state.partial = found.addrs,
        }
        true
    }

    /// The addresses of all targets.
    pub(super) fn seeds(&self) -> ResolvedSeeds {
        let all = self.targets.iter().flat_map(|state| state.known.iter().chain(&state.partial));
        let addrs: SortedSet<_> = all.copied().collect_tree();
        let are_all = self.targets.iter().all(|state| !state.known.is_empty() || !state.partial.is_empty());
        let failures = self.targets.iter().flat_map(|state| {
            let waiting = || vec![format!("cannot resolve {}: no answer so far", state.target.shown())];
            state.failures.clone().unwrap_or_else(waiting)
        });
        ResolvedSeeds { addrs: addrs.into_iter().take(SEED_ADDRS_MAX).collect(), are_all, failures: failures.collect() }
    }
}

async fn look_up_when_due(target: Target, index: usize, mut due: watch::Receiver<()>, tell: mpsc::Sender<TargetNews>) {
    loop {
        let mut lookup = target.begin_lookup().await;
        let mut is_complete = false;
        while !is_complete {
            is_complete = !lookup.advance().await;
            if tell.send(TargetNews { index, found: lookup.found.clone(), is_complete }).await.is_err() {
                return;
            }
        }
        due.mark_unchanged();
        if due.changed().await.is_err() {
            return;
        }
    }
}
