//! Signs status updates, and checks their authors.

use crate::effect::Outbox;
use crate::identity::{IdentityCheck, IdentityRight, Purpose, Signature};
use crate::membership::history::Observation;
use crate::membership::status_update::{Finding, StatusUpdate};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::wire::{STATUS_UPDATE_BYTES_MAX, SignedUpdate, SuspicionNotice, bytes_to_sign};

/// The checked signatures of the latest report and of the latest refutation about each member.
#[derive(Default, Debug)]
pub(super) struct UpdateSignatures(SortedMap<(NodeId, bool), (StatusUpdate, Signature)>);

impl UpdateSignatures {
    pub(super) fn retain(&mut self, is_known: impl Fn(NodeId) -> bool) {
        self.0.retain(|(subject, _), _| is_known(*subject));
    }

    fn of(&self, update: &StatusUpdate) -> Option<Signature> {
        let (signed, signature) = self.0.get(&(update.subject, update.finding.is_failure()))?;
        (signed == update).then_some(*signature)
    }

    fn insert(&mut self, update: StatusUpdate, signature: Signature) {
        self.0.insert((update.subject, update.finding.is_failure()), (update, signature));
    }
}

/// The member that must sign an update. Only its subject can say that a member is reachable.
const fn signer_of(update: &StatusUpdate) -> NodeId {
    if update.finding.is_failure() { update.by } else { update.subject }
}

impl Node {
    /// The most bytes that this member sends for one status update.
    pub(in crate::node) fn update_bytes_max(&self) -> usize {
        STATUS_UPDATE_BYTES_MAX + if self.guard.is_some() { 1 + Signature::BYTES } else { 0 }
    }

    /// Adds the signatures that this member has or can make, if the receiver reads them.
    pub(in crate::node) fn with_signatures(&mut self, to: &Peer, updates: &[StatusUpdate]) -> Vec<SignedUpdate> {
        let mut guard = self.guard.as_mut().filter(|guard| guard.credentials.of_peer(to).is_some());
        let mut signature = |update: &StatusUpdate| {
            let guard = guard.as_mut()?;
            if guard.signatures.of(update).is_none() && signer_of(update) == self.config.id {
                let own = guard.keys.sign(Purpose::StatusUpdate, &guard.certified.identity, &bytes_to_sign(update));
                guard.signatures.insert(*update, own);
            }
            guard.signatures.of(update)
        };
        updates.iter().map(|update| (*update, signature(update))).collect()
    }

    /// Checks and keeps the signatures of the updates that are news. Returns all updates.
    pub(in crate::node) fn take_signatures(&mut self, updates: &[SignedUpdate]) -> Vec<StatusUpdate> {
        for (update, signature) in updates {
            let is_news = self.is_news(update);
            if let (Some(guard), Some(signature), true) = (&mut self.guard, signature, is_news)
                && guard.signatures.of(update).is_none()
                && let Some(signer) = guard.credentials.valid(signer_of(update))
                && signer.keys.has_signed(
                    Purpose::StatusUpdate,
                    &signer.certified.identity,
                    &bytes_to_sign(update),
                    signature,
                )
            {
                guard.signatures.insert(*update, *signature);
            }
        }
        updates.iter().map(|(update, _)| *update).collect()
    }

    /// The update as this member may use it. A report without a signature counts as that of its sender.
    pub(in crate::node) fn screen_update(
        &mut self,
        update: &StatusUpdate,
        sender: NodeId,
        out: &mut Outbox,
    ) -> Option<StatusUpdate> {
        let Some(guard) = self.guard.as_ref().filter(|guard| guard.is_strict()) else { return Some(*update) };
        if !self.is_news(update) {
            // Only a credential shows that this member has had a later start.
            let claims_later_start = update.subject == self.config.id && update.generation > self.peer().generation;
            return (!claims_later_start || !guard.makes(IdentityCheck::MemberRecord)).then_some(*update);
        }
        let is_signed = guard.signatures.of(update).is_some();
        let update = if is_signed { *update } else { StatusUpdate { by: sender, ..*update } };
        if update.subject == self.config.id && update.finding.is_failure() {
            // The report may be a lie, so `explain` must be able to name its author.
            let StatusUpdate { subject, finding, by, witnesses: confirmations, .. } = update;
            self.members.history.add(
                self.clock.now(),
                subject,
                Observation::UpdateDisputed { finding, by, confirmations },
            );
        }
        match update.finding {
            Finding::Clear if !is_signed && guard.makes(IdentityCheck::Refutation) => {
                self.ask_for_refutation(update.subject, out);
                None
            }
            Finding::Forgotten if !self.has_right(update.by, IdentityRight::Change) => {
                Some(StatusUpdate { finding: Finding::Down, ..update })
            }
            _ => Some(update),
        }
    }

    /// Whether an update would replace the status that this member knows.
    pub(super) fn is_news(&self, update: &StatusUpdate) -> bool {
        let known = match update.subject == self.config.id {
            true => Some((self.peer().generation, self.own_status())),
            false => self.roster.get(update.subject).map(|entry| (entry.peer.generation, entry.status)),
        };
        known.is_some_and(|(generation, status)| generation == update.generation && status.is_replaced_by(update))
    }

    /// Tells a member that it is unreachable here, if it is. It then sends its signed refutation.
    fn ask_for_refutation(&mut self, id: NodeId, out: &mut Outbox) {
        if let Some(entry) = self.roster.get(id).filter(|entry| entry.status.finding.is_failure()) {
            let peer = *entry.peer;
            let status = entry.status;
            self.forward_suspicion(SuspicionNotice::new(&peer, status.incarnation, status.finding), &peer, out);
        }
    }
}
