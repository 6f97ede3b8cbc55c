//! Checks the invariants of a node whenever its view has changed.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::effect::Event;
use tidings_core::membership::NodeId;
use tidings_core::records::Key;
use tidings_core::time::Time;

use super::check::{self, PublishedVersions};
use super::host::SimulatedHost;

/// A view with n records is checked after every n / 8 changes, because a check reads all of its records.
const CHECKED_PER_CHANGE: usize = 8;

/// What the invariants need to know about all nodes together.
#[derive(Default, Debug)]
pub(super) struct InvariantChecker {
    published: PublishedVersions,
    /// How often each member has changed its records. A stall figure or the correction of a record causes no event.
    own_changes: BTreeMap<NodeId, u64>,
    view_changes: u64,
    /// When a member last sent forged gossip.
    forged_gossip_at: Option<Time>,
}

impl InvariantChecker {
    /// How many times any node's view has changed so far.
    pub(super) const fn view_changes(&self) -> u64 {
        self.view_changes
    }

    /// Counts a change of a program's view. Time alone can mark imports as stale, or end a failover.
    pub(super) const fn log_view_change(&mut self) {
        self.view_changes += 1;
    }

    /// Ends the checks of views, which may hold forged statements from now on. The checks at the end of a run require
    /// that all forged statements have been corrected.
    pub(super) const fn log_forged_gossip(&mut self, now: Time) {
        self.forged_gossip_at = Some(now);
    }

    /// How long ago a member last sent forged gossip. `None` if none ever did.
    pub(super) fn since_forged_gossip(&self, now: Time) -> Option<Duration> {
        self.forged_gossip_at.map(|at| now.since(at))
    }

    /// Checks the node on `host` if the input that caused `events` has changed its view. Without `is_sampled`, only the
    /// checks that take little time are made.
    pub(super) fn check(&mut self, host: &mut SimulatedHost, events: &[Event], is_sampled: bool) -> Result<(), String> {
        let Some(node) = &host.node else { return Ok(()) };
        let digest = node.digest();
        if (digest.records, digest.members, digest.reachable) == host.fingerprints {
            self.view_changes += u64::from(events.iter().any(changes_a_state));
            return Ok(());
        }
        host.fingerprints = (digest.records, digest.members, digest.reachable);
        host.fingerprint_changes += 1;
        self.view_changes += 1;
        check::queues_are_bounded(&node.queues())?;
        if self.forged_gossip_at.is_some() {
            return Ok(());
        }
        let me = host.owner();
        let changes = node.counters().own_changes;
        let has_changed = self.own_changes.insert(me.id, changes) != Some(changes);
        if host.pending.is_some() || has_changed || events.iter().any(|event| is_about(event, me.id)) {
            let own = node.own_records();
            check::versions_are_used_once(&own)?;
            for (key, version) in own.into_iter().filter(|(key, _)| host.may_list(key)) {
                self.published.entry((me, key)).or_default().insert(version);
            }
        }
        // A large view is checked only after a number of changes. Otherwise these checks would take most of the time.
        host.unchecked += 1;
        if !is_sampled || host.unchecked * CHECKED_PER_CHANGE < digest.live_records {
            return Ok(());
        }
        host.unchecked = 0;
        let listed = node.present_records();
        check::versions_never_fall(&mut host.highest, &listed)?;
        check::only_published_versions_are_listed(&self.published, &listed)?;
        check::one_start_per_owner(&listed)?;
        check::nothing_withdrawn_returns(&host.withdrawn, &listed)?;
        // A leaving node no longer reports events to its program.
        if let Some(shadow) = host.event_view.as_ref()
            && !host.is_leaving
        {
            shadow.check_against(&node.present_members(), &listed)?;
        }
        self.check_own(host)
    }

    /// Checks that the node's view holds all instances that its program has registered.
    pub(super) fn check_own(&self, host: &SimulatedHost) -> Result<(), String> {
        if self.forged_gossip_at.is_some() {
            return Ok(());
        }
        let Some(node) = host.node.as_ref() else { return Ok(()) };
        let own: Vec<Key> = node.own_records().into_iter().map(|(key, _)| key).collect();
        check::own_records_are_listed(host.registered.iter(), &own)
    }
}

/// Whether an event can change a view without a change of its fingerprints.
const fn changes_a_state(event: &Event) -> bool {
    matches!(event, Event::MemberChanged(_) | Event::Ready | Event::CutOff(_))
}

/// Whether a node reports a change of its own member. If so, the node has published a new record of its own.
fn is_about(event: &Event, id: NodeId) -> bool {
    match event {
        Event::MemberUp(member) | Event::MemberChanged(member) | Event::MemberLeft(member) => member.peer.id == id,
        _ => false,
    }
}
