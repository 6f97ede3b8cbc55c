//! Finds the addresses to join through. It resolves the join targets again and again while the member runs.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, timeout};

use super::target::{ResolvedTarget, Target};
use crate::NODE_LOG;
use crate::host::ticks::Ticks;
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::MemberState;
use tidings_core::sorted_map::SortedSet;
use tidings_core::view::{Status, ViewReader};

/// Limit on addresses that the node gets to join through. If there are more, the lowest addresses are used, IPv4 first.
pub(crate) const SEED_ADDRS_MAX: usize = 256;

/// How long a start waits for join targets to resolve. After this time the member runs without the targets that are not
/// resolved yet.
const FIRST_MAX: Duration = Duration::from_secs(2);

/// How long one join target may take to resolve after the start.
const NAME_MAX: Duration = Duration::from_secs(10);

/// Longest time between two resolutions while the member is joining.
const JOINING_EVERY: Duration = Duration::from_secs(3);

/// Longest time between two resolutions once the member has joined.
const JOINED_EVERY: Duration = Duration::from_secs(30);

/// How often the member checks that each seed address has a reachable member, and resolves the targets if one has none.
pub(crate) const SEARCH_EVERY: Duration = Duration::from_secs(1);

/// How long the targets are resolved that often after a seed was lost. This is time for a scheduler to start another
/// one. A seed may be gone for good, so the waits double afterwards.
const SEARCH_FOR: Duration = Duration::from_secs(60);

/// The addresses to join through.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ResolvedSeeds {
    /// The resolved addresses are sorted.
    pub(crate) addrs: Vec<SocketAddr>,
    /// Whether every join target gave an address. If not, there may be members to join whose addresses are not known
    /// yet.
    pub(crate) are_all: bool,
}

/// Resolves the join targets at the start. Those that take longer than [`FIRST_MAX`] are left out.
pub(crate) async fn resolve_first(join: &[Target]) -> ResolvedSeeds {
    let (found, failures) = resolve_all(join, FIRST_MAX).await;
    warn_of(&failures);
    found
}

/// Resolves the join targets again and again, and sends each result that differs from the previous one to `tell`, and
/// its addresses to `addrs`. A target that cannot be resolved causes a warning, and the others are still used.
pub(crate) async fn keep_resolving(
    join: Vec<Target>,
    mut known: ResolvedSeeds,
    view: ViewReader,
    tell: mpsc::Sender<ResolvedSeeds>,
    addrs: watch::Sender<Vec<SocketAddr>>,
    ticks: Ticks,
) {
    if join.iter().all(|target| target.fixed().is_some()) {
        return;
    }
    let mut schedule = Schedule::new(ticks);
    let mut warned = (Instant::now(), SortedSet::new());
    loop {
        schedule.wait(&known.addrs, &view).await;
        let (found, failures) = resolve_all(&join, NAME_MAX).await;
        if failures != warned.1 || warned.0.elapsed() >= JOINED_EVERY {
            warn_of(&failures);
            warned = (Instant::now(), failures);
        }
        // The member must not forget where to join because a name server is down for a while.
        if found.addrs.is_empty() || found == known {
            continue;
        }
        known.clone_from(&found);
        addrs.send_replace(found.addrs.clone());
        if tell.send(found).await.is_err() {
            return;
        }
    }
}

/// Decides when the join targets are resolved: often after a seed was lost, because its successor may have another
/// address.
struct Schedule {
    /// The seed addresses that had a reachable member at the last check.
    occupied: SortedSet<SocketAddr>,
    /// When a seed address last lost its member. At first, the start of this member.
    lost_at: Instant,
    ticks: Ticks,
}

impl Schedule {
    fn new(ticks: Ticks) -> Self {
        Self { occupied: SortedSet::new(), lost_at: Instant::now(), ticks }
    }

    /// Waits until the targets are due. Call it when they have just been resolved.
    async fn wait(&mut self, seeds: &[SocketAddr], view: &ViewReader) {
        let resolved_at = Instant::now();
        // A tick may come early, and name servers must not be asked more often.
        sleep(SEARCH_EVERY).await;
        loop {
            self.note_occupied(seeds, view);
            let is_seed_missing = seeds.is_empty() || self.occupied.len() < seeds.len();
            let longest = if view.status() == Status::Joining { JOINING_EVERY } else { JOINED_EVERY };
            // The wait is as long as the time since the search ended, so it doubles.
            let backoff = resolved_at.saturating_duration_since(self.lost_at + SEARCH_FOR);
            if resolved_at.elapsed() >= if is_seed_missing { backoff.min(longest) } else { longest } {
                return;
            }
            self.ticks.next().await;
        }
    }

    fn note_occupied(&mut self, seeds: &[SocketAddr], view: &ViewReader) {
        let members = view.members();
        // A member that is cut off suspects no other, so its view still lists them as reachable.
        let reachable = members.iter().filter(|member| member.state == MemberState::Reachable && !view.is_isolated());
        let is_seed = |addr: &SocketAddr| seeds.binary_search(addr).is_ok();
        let occupied: SortedSet<_> = reachable.map(|member| member.peer.addr).filter(is_seed).collect_tree();
        if self.occupied.iter().any(|addr| is_seed(addr) && !occupied.contains(addr)) {
            self.lost_at = Instant::now();
        }
        self.occupied = occupied;
    }
}

/// Returns the addresses, and a message for each target that failed.
async fn resolve_all(join: &[Target], each_max: Duration) -> (ResolvedSeeds, SortedSet<String>) {
    let (mut found, mut failures, mut are_all) = (SortedSet::new(), SortedSet::new(), true);
    let mut under_way = tokio::task::JoinSet::new();
    for target in join {
        let target = target.clone();
        under_way.spawn(async move {
            let resolved = timeout(each_max, target.resolve_parts()).await;
            match resolved.unwrap_or_else(|_| Err("no answer in time".to_owned())) {
                Ok(mut resolved) => {
                    resolved.failures.iter_mut().for_each(|failure| *failure = target.partial_failure(failure));
                    resolved
                }
                Err(cause) => ResolvedTarget {
                    addrs: Vec::new(),
                    failures: vec![format!("cannot resolve {}: {cause}", target.shown())],
                },
            }
        });
    }
    while let Some(resolved) = under_way.join_next().await {
        let ResolvedTarget { addrs, failures: failed } = resolved.unwrap_or_default();
        failures.extend(failed);
        are_all &= !addrs.is_empty();
        found.extend(addrs);
    }
    (ResolvedSeeds { addrs: found.into_iter().take(SEED_ADDRS_MAX).collect(), are_all }, failures)
}

fn warn_of(failures: &SortedSet<String>) {
    for failure in failures {
        tracing::warn!(target: NODE_LOG, "{failure}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn targets(texts: &[&str]) -> Vec<Target> {
        texts.iter().map(|text| text.parse().expect("a target")).collect()
    }

    #[tokio::test]
    async fn a_target_that_fails_costs_no_other_address() {
        let join =
            targets(&["127.0.0.1:7001", "no-such-host.invalid:7002", "file:/no/such/file", "exec:false", "[::1]:7003"]);
        let found = resolve_first(&join).await;
        assert_eq!(found.addrs, ["127.0.0.1:7001".parse().unwrap(), "[::1]:7003".parse().unwrap()]);
        assert!(!found.are_all && resolve_first(&targets(&["127.0.0.1:7001"])).await.are_all);
    }
}
