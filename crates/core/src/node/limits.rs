//! Limits on what other processes can make this member do.

use std::net::SocketAddr;

use super::own::records::{OWN_CHANGES_AT_ONCE, OWN_CHANGES_PER_SECOND};
use crate::effect::Warning;
use crate::membership::NodeId;
use crate::membership::roster::Roster;
use crate::rate_limit::{TokenBucket, WarningLimiter};
use crate::sorted_map::SortedMap;
use crate::time::Time;

/// Rate limit, per second, on the record changes that are accepted from one other member through gossip. It is twice
/// what that member may make, because changes may arrive in bursts. Changes above it are dropped and counted;
/// anti-entropy brings the last state.
pub const CHANGES_PER_SECOND: u32 = 2 * OWN_CHANGES_PER_SECOND;
/// Burst size of the rate limit [`CHANGES_PER_SECOND`].
pub const CHANGES_AT_ONCE: u32 = 2 * OWN_CHANGES_AT_ONCE;

/// Rate limit, per second, on answers to Hellos. Further Hellos are counted and not answered.
pub const HELLOS_PER_SECOND: u32 = 2_000;

/// Rate limit, per second, on refusals sent. Further refusals are counted and not sent.
pub const REFUSALS_PER_SECOND: u32 = 20;

/// Rate limit, per second, on the questions to members whose gossip comes from another address than they advertise.
/// Behind a NAT, all gossip does.
const ADDRESS_CHECKS_PER_SECOND: u32 = 2;

/// Limit on the status updates that are disputed while one input is handled. Further ones are ignored; they will arrive
/// again.
const DISPUTES_AT_ONCE: u8 = 16;

/// The rate limits that are not in use are removed when there are this many more than twice those that the last cleanup
/// left.
const CHANGE_LIMITS_BEFORE_CLEANUP: usize = 64;

/// How much more other processes can make this member do now.
#[derive(Debug)]
pub(super) struct InputLimits {
    hellos: TokenBucket,
    refusals: TokenBucket,
    address_checks: TokenBucket,
    /// Which warnings the operator got, and when.
    warnings: WarningLimiter,
    /// Rate limits on the record changes of other members, for those that made changes lately.
    changes: SortedMap<NodeId, TokenBucket>,
    /// How many entries `changes` had after its last cleanup.
    changes_cleaned_len: usize,
    /// How many more status updates may be disputed while the present input is handled.
    disputes_left: u8,
}

impl InputLimits {
    pub(super) fn new(now: Time) -> Self {
        Self {
            hellos: TokenBucket::new(HELLOS_PER_SECOND, HELLOS_PER_SECOND, now),
            refusals: TokenBucket::new(REFUSALS_PER_SECOND, REFUSALS_PER_SECOND, now),
            address_checks: TokenBucket::new(ADDRESS_CHECKS_PER_SECOND, ADDRESS_CHECKS_PER_SECOND, now),
            warnings: WarningLimiter::default(),
            changes: SortedMap::new(),
            changes_cleaned_len: 0,
            disputes_left: 0,
        }
    }

    /// Resets the limits that apply to a single input.
    pub(super) const fn begin_input(&mut self) {
        self.disputes_left = DISPUTES_AT_ONCE;
    }

    /// Whether another Hello may be answered.
    pub(super) fn take_hello(&mut self, now: Time) -> bool {
        self.hellos.take(now)
    }

    /// Whether another refusal may be sent.
    pub(super) fn take_refusal(&mut self, now: Time) -> bool {
        self.refusals.take(now)
    }

    /// Whether another member may be asked for its address.
    pub(super) fn take_address_check(&mut self, now: Time) -> bool {
        self.address_checks.take(now)
    }

    /// Whether the operator may get a warning about `from`.
    pub(super) fn take_warning(&mut self, now: Time, from: SocketAddr, warning: &Warning) -> bool {
        self.warnings.allows(now, from, warning)
    }

    /// Whether another status update may be disputed.
    pub(super) const fn take_dispute(&mut self) -> bool {
        let may = self.disputes_left > 0;
        self.disputes_left = self.disputes_left.saturating_sub(1);
        may
    }

    /// Whether another record change of a member is accepted.
    pub(super) fn take_change(&mut self, now: Time, owner: NodeId) -> bool {
        // Remove the rate limits that are not in use. Otherwise, while thousands of members join, the limits of all of
        // them would stay in memory until the next housekeeping.
        if self.changes.len() >= self.changes_cleaned_len * 2 + CHANGE_LIMITS_BEFORE_CLEANUP {
            self.changes.retain(|_, limit| !limit.is_full(now));
            self.changes_cleaned_len = self.changes.len();
        }
        let new = || TokenBucket::new(CHANGES_PER_SECOND, CHANGES_AT_ONCE, now);
        self.changes.entry(owner).or_insert_with(new).take(now)
    }

    /// Removes the rate limits that are not in use, and those of members that are no longer known.
    pub(super) fn remove_unused(&mut self, now: Time, roster: &Roster) {
        self.changes.retain(|id, limit| !limit.is_full(now) && roster.get(*id).is_some());
    }
}
