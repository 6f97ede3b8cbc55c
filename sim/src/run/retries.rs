//! Checks that anti-entropy backs off while it changes nothing.

use std::collections::BTreeMap;

use tidings_core::time::Time;

use crate::world::{HostIndex, World};

/// While its view stays the same, a member may begin this many exchanges, and one more for each second.
const EXCHANGES_AT_FIRST: u64 = 8;

/// For each host, what it has done since the last change of its view.
#[derive(Default)]
pub(super) struct FutileExchanges(BTreeMap<HostIndex, UnchangedView>);

struct UnchangedView {
    changes: u64,
    checked_at: Time,
    exchanges: u64,
    /// How many more exchanges the member may begin.
    allowance: f64,
}

impl FutileExchanges {
    /// Call this about once a second.
    ///
    /// # Errors
    /// The error names a host that does not back off.
    pub(super) fn check(&mut self, world: &World) -> Result<(), String> {
        let now = world.now();
        for (host, node) in world.running() {
            let changes = world.fingerprint_changes(host);
            let exchanges = node.counters().anti_entropy_exchanges;
            let mut allowance = EXCHANGES_AT_FIRST as f64;
            if let Some(before) = self.0.get(&host).filter(|before| before.changes == changes) {
                let earned = now.since(before.checked_at).as_secs_f64();
                allowance = allowance.min(before.allowance + earned - (exchanges - before.exchanges) as f64);
            }
            if allowance < 0.0 {
                return Err(format!(
                    "host {host} repeats anti-entropy without a change of its view; \
                     the limit is {EXCHANGES_AT_FIRST} exchanges, and then one a second"
                ));
            }
            self.0.insert(host, UnchangedView { changes, checked_at: now, exchanges, allowance });
        }
        Ok(())
    }
}
