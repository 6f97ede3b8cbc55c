//! What follows from the list of members that another member sends, in a join or in anti-entropy.

use crate::effect::Outbox;
use crate::identity::IdentityCheck;
use crate::membership::roster::RosterEntry;
use crate::membership::status_update::{Finding, MemberStatus, StatusUpdate};
use crate::membership::{MemberState, NodeId, Peer};
use crate::node::Node;
use crate::node::guard::UNPROVEN;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{ListedMember, ListedState, MemberBuckets};

/// Limit on the members that are probed at once because another member does not list them. Further ones follow after
/// the next comparison.
const UNLISTED_MAX: usize = 16;

impl Node {
    /// Handles the list of members that another member sent. Members that this one does not know are added, but if the
    /// list may be outdated, they must first answer a Hello. If this member knows that a listed member is gone, it
    /// tells the sender.
    pub(in crate::node) fn handle_member_list(
        &mut self,
        now: Time,
        members: &[ListedMember],
        from: Peer,
        out: &mut Outbox,
    ) {
        self.note_agents_not_restarting(members);
        let mut buried = Vec::new();
        let was_away = self.was_away(now, from.id);
        let needs_leave_messages = self.enforces(IdentityCheck::MemberRecord);
        if needs_leave_messages {
            self.ask_for_leave_messages(members, from, out);
        }
        for listed in members {
            let peer = listed.peer;
            let ListedState::Known { incarnation: turn, finding, by, confirmations: witnesses } = listed.state else {
                if !needs_leave_messages {
                    self.handle_left_member(now, peer, out);
                }
                continue;
            };
            let generation = peer.generation;
            let update = StatusUpdate { subject: peer.id, generation, turn, finding, by, witnesses };
            if finding.ends_generation() {
                // A listed member that is down need not be added if this member does not know it.
                if self.roster.get(peer.id).is_some() && update.is_consistent() {
                    self.handle_update(now, &update, None, UNPROVEN, out);
                }
                continue;
            }
            let is_gone = |entry: &RosterEntry| entry.state == MemberState::Down && entry.peer.generation == generation;
            if self.roster.has_tombstone(peer.id, generation) || self.roster.get(peer.id).is_some_and(is_gone) {
                let entry = self.roster.get(peer.id).filter(|entry| entry.peer.generation == generation);
                let ended = entry.map(|entry| entry.status).filter(|standing| standing.finding.ends_generation());
                let down = StatusUpdate { turn: 1, finding: Finding::Down, by: self.config.id, ..update };
                buried.push(ended.map_or(down, |standing| standing.as_update(peer.id, generation)));
            }
            self.add_reported_by_other(now, peer, was_away || finding.is_failure(), out);
            // A joining member believes a list unchecked, and its sender may have yet to refute a lie about itself.
            let may_be_lie = finding.is_failure() && peer.id == from.id && self.is_strict() && !self.is_ready();
            if turn > 0 && !may_be_lie && update.is_consistent() {
                self.handle_update(now, &update, None, UNPROVEN, out);
            }
        }
        self.send_updates(&from, 0, &buried, out);
    }

    /// Handles another member's list of some buckets. Returns the own entries that are missing or different there.
    pub(in crate::node) fn merge_member_buckets(
        &mut self,
        now: Time,
        buckets: &MemberBuckets,
        theirs: &[ListedMember],
        from: Peer,
        out: &mut Outbox,
    ) -> Vec<ListedMember> {
        if buckets.is_empty() {
            return Vec::new();
        }
        self.handle_member_list(now, theirs, from, out);
        let theirs: SortedMap<_, _> = theirs.iter().map(|listed| (listed.peer.id, listed)).collect();
        self.examine_unlisted(now, buckets, &theirs, out);
        let mut ours = self.responder().members_in(buckets);
        ours.retain(|listed| theirs.get(&listed.peer.id) != Some(&listed));
        ours
    }

    /// Examines the members that another member does not list as present, because they may be gone.
    fn examine_unlisted(
        &mut self,
        now: Time,
        buckets: &MemberBuckets,
        theirs: &SortedMap<NodeId, &ListedMember>,
        out: &mut Outbox,
    ) {
        let compared = self.roster.present().map(|entry| entry.peer.id).filter(|id| buckets.contains(*id));
        let unlisted = compared.filter(|id| theirs.get(id).is_none_or(|listed| self.says_gone(listed)));
        for id in unlisted.take(UNLISTED_MAX).collect::<Vec<_>>() {
            self.examine_unlisted_member(now, id, out);
        }
        self.run_detector_actions(now, out);
    }

    fn examine_unlisted_member(&mut self, now: Time, id: NodeId, out: &mut Outbox) {
        let Some(entry) = self.roster.get(id) else { return };
        let peer = *entry.peer;
        match entry.state {
            // It died or left while this member was cut off.
            MemberState::Unreachable if now.since(entry.silent_since()) >= self.config.tuning.detector.evict_after => {
                let down =
                    MemberStatus { finding: Finding::Down, by: self.config.id, confirmations: 0, ..entry.status };
                self.apply_update(now, &down.as_update(id, peer.generation), out);
            }
            // With identities, a helper probes only members that it knows, so no confirmation may ever come.
            MemberState::Suspect if self.is_strict() && self.detector.is_reached_by_none(id) => {
                self.publish_failure(now, &peer, Finding::Silent, 0, out);
            }
            _ => self.detector.probe_now(now, id, &self.roster),
        }
    }

    /// Whether a list says that a member is gone, in the generation that is known here or in a later one.
    fn says_gone(&self, listed: &ListedMember) -> bool {
        let is_present = matches!(listed.state, ListedState::Known { finding, .. } if !finding.ends_generation());
        !is_present && self.roster.get(listed.peer.id).is_none_or(|entry| entry.peer.rank() <= listed.peer.rank())
    }
}
