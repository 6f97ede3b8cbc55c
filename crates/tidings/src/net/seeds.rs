//! Finds the addresses to join through. It resolves the join targets again and again while the member runs.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::target_lookups::TargetLookups;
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
    /// A message for each target, or part of one, that gave no address.
    pub(crate) failures: Vec<String>,
}

/// Waits for the join targets at the start, but for no longer than [`FIRST_MAX`].
pub(crate) async fn resolve_first(lookups: &mut TargetLookups) -> ResolvedSeeds {
    let _ = timeout(FIRST_MAX, async { while lookups.is_beginning() && lookups.take_news().await {} }).await;
    let found = lookups.seeds();
    warn_of(&found.failures);
    found
}

/// Resolves the join targets again and again, and sends each result that differs from the previous one to `tell`. A
/// target that cannot be resolved causes a warning, and the others are still used.
pub(crate) async fn keep_resolving(
    mut lookups: TargetLookups,
    view: ViewReader,
    tell: watch::Sender<ResolvedSeeds>,
    ticks: Ticks,
) {
    let due = lookups.due.clone();
    let ask_again = async {
        let mut schedule = Schedule::new(ticks);
        loop {
            let seeds = tell.borrow().addrs.clone();
            schedule.wait(&seeds, &view).await;
            due.send_replace(());
        }
    };
    let take_results = async {
        let mut warned_at = Instant::now();
        while lookups.take_news().await {
            let found = lookups.seeds();
            if found.failures != tell.borrow().failures || warned_at.elapsed() >= JOINED_EVERY {
                warn_of(&found.failures);
                warned_at = Instant::now();
            }
            tell.send_if_modified(|known| std::mem::replace(known, found) != *known);
        }
    };
    tokio::select! {
        biased;
        () = take_results => {}
        () = ask_again => {}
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
            // Members that start together may each find only themselves at first.
            let is_seed_missing = seeds.is_empty() || self.occupied.len() < seeds.len() || has_one_machine(view);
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

fn has_one_machine(view: &ViewReader) -> bool {
    let members = view.members();
    let mut machines = members.iter().filter(|member| member.state.is_present()).map(|member| member.peer.addr.ip());
    machines.next().is_none_or(|first| machines.all(|other| other == first))
}

fn warn_of(failures: &[String]) {
    for failure in failures {
        tracing::warn!(target: NODE_LOG, "{failure}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::net::target::Target;

    async fn resolve(texts: &[&str]) -> ResolvedSeeds {
        let join: Vec<Target> = texts.iter().map(|text| text.parse().expect("a target")).collect();
        resolve_first(&mut TargetLookups::begin(&join)).await
    }

    #[tokio::test]
    async fn a_target_that_fails_costs_no_other_address() {
        let found =
            resolve(&["127.0.0.1:7001", "no-such-host.invalid:7002", "file:/no/such/file", "exec:false", "[::1]:7003"])
                .await;
        assert_eq!(found.addrs, ["127.0.0.1:7001".parse().unwrap(), "[::1]:7003".parse().unwrap()]);
        assert!(!found.are_all && resolve(&["127.0.0.1:7001"]).await.are_all);
        assert_eq!(found.failures.len(), 3, "{:?}", found.failures);
    }

    #[cfg(unix)]
    #[tokio::test]
    async fn an_answer_that_comes_after_the_start_is_used() {
        let mut lookups = TargetLookups::begin(&["exec:sh -c 'sleep 2.5; echo 127.0.0.1:5'".parse().unwrap()]);
        assert!(resolve_first(&mut lookups).await.failures[0].contains("no answer so far"));
        assert!(lookups.take_news().await);
        assert_eq!(lookups.seeds().addrs, ["127.0.0.1:5".parse().unwrap()]);
    }
}
