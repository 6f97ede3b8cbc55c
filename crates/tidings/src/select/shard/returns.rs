//! Lets a worker learn that others had given its keys away. It cannot know that itself, because it may have been frozen
//! or unheard. So each worker notes whose keys it has given back, and publishes that in its notice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::notice::{ABSENCES_MAX, WorkerNotice};
use crate::select::InstanceRef;
use tidings_core::membership::Peer;
use tidings_core::time::Time;
use tidings_core::view::ServiceInstance;

/// A return stays in the notice for at least this long, which lets it spread.
const KEPT_FOR: Duration = Duration::from_secs(60);

/// The notices of all workers about one return are reported as one. Meanwhile the writers learn of the return too.
const REPORTED_AFTER: Duration = Duration::from_secs(1);

/// The returns of other workers, as this one has seen them.
#[derive(Default, Debug)]
pub(super) struct SeenReturns {
    /// The tokens of the instances that were left out at the last decision.
    left_out: BTreeSet<u64>,
    returned_at: BTreeMap<u64, Time>,
}

impl SeenReturns {
    pub(super) fn note(&mut self, left_out: BTreeSet<u64>, seated: impl Iterator<Item = u64>, now: Time) {
        let before = std::mem::replace(&mut self.left_out, left_out);
        let returned: Vec<_> = seated.filter(|token| before.contains(token)).collect();
        // Old entries go only when the notice changes anyway.
        if !returned.is_empty() {
            self.returned_at.retain(|_, at| now.since(*at) < KEPT_FOR);
            self.returned_at.extend(returned.into_iter().map(|token| (token, now)));
        }
    }

    pub(super) fn for_notice(&self) -> Vec<(u64, u64)> {
        self.returned_at.iter().map(|(token, at)| (*token, at.as_nanos())).take(ABSENCES_MAX).collect()
    }
}

/// The returns of this worker, as the others publish them.
#[derive(Default, Debug)]
pub(super) struct OwnReturns {
    /// The token of each worker that names a return of this one, and its time for it.
    known: BTreeSet<(u64, u64)>,
    peer: Option<Peer>,
    report_at: Option<Time>,
}

impl OwnReturns {
    /// Others may have forgotten a member that they had declared down, but its generation changes.
    pub(super) fn note(&mut self, workers: &[&ServiceInstance], me: Peer, now: Time) {
        let token = |one: &&ServiceInstance| InstanceRef::of(one).token();
        let own: Vec<_> = workers.iter().filter(|one| one.member.peer.id == me.id).map(token).collect();
        let mut named = BTreeSet::new();
        for one in workers {
            let returns = WorkerNotice::of(one).map_or_default(|notice| notice.returns);
            named.extend(returns.into_iter().filter(|(of, _)| own.contains(of)).map(|(_, at)| (token(one), at)));
        }
        let was_down = self.peer.replace(me).is_some_and(|before| before.generation != me.generation);
        if was_down || !named.is_subset(&self.known) {
            self.report_at.get_or_insert(now + REPORTED_AFTER);
        }
        self.known = named;
    }

    pub(super) const fn report_at(&self) -> Option<Time> {
        self.report_at
    }

    pub(super) fn take_report(&mut self, now: Time) -> bool {
        self.report_at.take_if(|at| *at <= now).is_some()
    }
}
