//! One helper that reaches a suspect ends a suspicion, so a liar could keep a dead member in all views. Such a helper
//! therefore gets a report without confirmations. An honest one disputes it, and the suspect then signs a refutation.

use std::time::Duration;

use crate::effect::Outbox;
use crate::identity::{IdentityCheck, IdentityName};
use crate::membership::status_update::{Finding, StatusUpdate};
use crate::membership::{Generation, NodeId, Peer};
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Probe;

/// How long the helpers of an identity are believed without a refutation.
const PROOF_WITHIN: Duration = Duration::from_secs(2);

/// For how long one refutation proves their claims.
const PROOF_HOLDS_FOR: Duration = Duration::from_secs(15);

/// How long a claim is remembered.
const CLAIM_KEPT: Duration = Duration::from_secs(120);

/// The identities that have claimed to reach a suspect, by suspect.
#[derive(Default, Debug)]
pub(super) struct HelperClaims(SortedMap<(NodeId, IdentityName), HelperClaim>);

#[derive(Clone, Copy, Debug)]
struct HelperClaim {
    at: Time,
    /// The generation of the suspect at that time, and how often it had refuted a report.
    refutations: (Generation, u32),
}

impl HelperClaims {
    pub(super) fn remove_old(&mut self, now: Time) {
        self.0.retain(|_, claim| now.since(claim.at) < CLAIM_KEPT);
    }
}

impl Node {
    /// Whether the detector may use a probe message.
    pub(in crate::node) fn is_probe_credible(
        &mut self,
        now: Time,
        from: &Peer,
        probe: &Probe,
        out: &mut Outbox,
    ) -> bool {
        match *probe {
            Probe::Ask { suspect, .. } => self.is_vouched_for(&suspect),
            Probe::Report { suspicion_number, suspect: (_, 1..), .. } if self.enforces(IdentityCheck::HelperClaim) => {
                let suspect = self.detector.suspect_of(suspicion_number);
                suspect.is_none_or(|suspect| self.believes_claim(now, from, &suspect, out))
            }
            _ => true,
        }
    }

    fn believes_claim(&mut self, now: Time, helper: &Peer, suspect: &Peer, out: &mut Outbox) -> bool {
        let identity = self.certificate_of(helper.id).map(|certified| certified.identity.clone());
        let (Some(guard), Some(identity), Some(entry)) = (&mut self.guard, identity, self.roster.get(suspect.id))
        else {
            return false;
        };
        let incarnation = entry.status.incarnation;
        let fresh = HelperClaim { at: now, refutations: (suspect.generation, incarnation / 2) };
        let claim = guard.claims.0.entry((suspect.id, identity)).or_insert(fresh);
        if claim.refutations != fresh.refutations || entry.last_heard() > Some(claim.at) {
            if now.since(claim.at) < PROOF_HOLDS_FOR {
                return true;
            }
            *claim = fresh;
        }
        let is_in_time = now.since(claim.at) < PROOF_WITHIN;
        let subject = suspect.id;
        let generation = suspect.generation;
        let by = self.config.id;
        let report =
            StatusUpdate { subject, generation, turn: incarnation | 1, finding: Finding::Silent, by, witnesses: 0 };
        self.send_updates(helper, 0, &[report], out);
        if is_in_time {
            self.detector.note_unproven_claim(subject);
        } else {
            let suspect = self.describe(suspect.id);
            self.note_refusal(IdentityCheck::HelperClaim, helper.id, |helper| {
                format!("the claim of {helper} that it reaches {suspect}, because no refutation has come")
            });
        }
        is_in_time
    }
}
