//! Starts a node with an identity, renews that identity, and tells the log and the handles what the node finds.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use super::operator::AuditLog;
use super::{DriverCommand, DriverStartError};
use crate::NODE_LOG;
use crate::host::clock::unix_s;
use crate::host::random::random_bytes;
use crate::identity::renewal::IdentityRenewer;
use crate::identity::{IdentityError, IdentityFiles, MemberIdentity};
use crate::store::saved_view::SavedView;
use crate::trust::expiry::CertificateEnd;
use tidings_core::effect::{Event, Report};
use tidings_core::identity::{IdentityName, IdentityNotice, RuleBook, SignedRules, StartKeys};
use tidings_core::node::{Config, IdentityConfig, Node, NodeOutput};
use tidings_core::time::Time;
use tidings_core::view::ViewReader;

/// How often the node gets the wall clock, and the handles get its figures and all certificates.
const COPY_EVERY: Duration = Duration::from_secs(1);

/// Keeps a [`MemberIdentity`] and its node in step.
pub(super) struct IdentityKeeper {
    identity: Arc<MemberIdentity>,
    copy_at: Time,
    /// The fingerprints of records and members when all certificates were last copied.
    copied: Option<(u64, u64)>,
    has_unsaved_rules: bool,
    /// The rules of the last note in the audit log. The shared state may get newer ones before their notice is read.
    noted_rules: RuleBook,
    saved_view: Option<SavedView>,
}

/// Draws the keys of this start, and makes a node with them. The renewer must run beside it.
pub(super) fn start_node(
    identity: &Arc<MemberIdentity>,
    config: Config,
    saved_rules: Vec<SignedRules>,
    now: Time,
    driver: mpsc::WeakUnboundedSender<DriverCommand>,
) -> Result<(Node, IdentityRenewer), DriverStartError> {
    let (files, state) = (identity.files(), identity.state());
    let keys = StartKeys::new(&random_bytes()?, random_bytes()?);
    let message = keys.message_to_attest(&config.cluster);
    let of_node = IdentityConfig {
        mode: state.mode,
        keys,
        attestation: files.attest(&message)?,
        authorities: files.authorities().clone(),
        rules: with_saved(state.rules.clone(), saved_rules),
        allows_default_policy: identity.allows_default_policy,
        unix_s: unix_s(),
    };
    let node = Node::with_identity(config, of_node, now).map_err(|error| files.invalid(error))?;
    identity.copy_state(&node);
    check_not_revoked(identity, &files)?;
    log_certificate(identity);
    Ok((node, IdentityRenewer::new(Arc::clone(identity), message, driver)))
}

impl IdentityKeeper {
    pub(super) fn new(identity: Arc<MemberIdentity>, saved_view: Option<SavedView>) -> Self {
        let noted_rules = identity.state().rules.clone();
        let new =
            Self { identity, copy_at: Time::ZERO, copied: None, has_unsaved_rules: false, noted_rules, saved_view };
        new.apply_rules_to_saved_view();
        new
    }

    fn apply_rules_to_saved_view(&self) {
        if let Some(saved_view) = self.saved_view.as_ref().filter(|_| self.identity.is_strict()) {
            saved_view.apply_rules(self.noted_rules.access());
        }
    }

    /// Whether the node must get the wall clock before its next input. Call [`copy`](Self::copy) afterwards.
    pub(super) fn take_turn(&mut self, now: Time) -> bool {
        if now < self.copy_at {
            return false;
        }
        // A new node has the wall clock already, and its first input must be the tags.
        std::mem::replace(&mut self.copy_at, now + COPY_EVERY) != Time::ZERO
    }

    /// Gives the handles the figures of the node, and all certificates.
    pub(super) fn copy(&mut self, node: &Node, view: &ViewReader) {
        self.identity.copy_state(node);
        let digest = node.digest();
        if self.copied.replace((digest.records, digest.members)) != self.copied {
            self.identity.remove_forgotten_certificates(node);
            view.members().iter().for_each(|member| self.identity.copy_certificate(node, member.peer.id));
        }
    }

    /// Call this after each input, before its reports are published: a member in the view then has its identity.
    pub(super) fn follow(&mut self, node: &Node, output: &mut NodeOutput, audit_log: &AuditLog) {
        for report in &output.reports {
            if let Report::Event(Event::MemberUp(member) | Event::MemberChanged(member)) = report {
                self.identity.copy_certificate(node, member.peer.id);
            }
        }
        for notice in output.identity.notices.drain(..) {
            match notice {
                IdentityNotice::Refused(_, text) | IdentityNotice::Warning(text) => {
                    tracing::warn!(target: NODE_LOG, "{text}");
                    self.identity.copy_state(node);
                }
                IdentityNotice::RulesChanged(operator) => {
                    self.has_unsaved_rules = true;
                    self.identity.copy_state(node);
                    let old = std::mem::replace(&mut self.noted_rules, self.identity.state().rules.clone());
                    self.apply_rules_to_saved_view();
                    let what = describe_change(&old, &self.noted_rules);
                    audit_log.note_cluster_change(&format!("{operator} has signed {what}"));
                    for identity in ended_revocations(&old, &self.noted_rules) {
                        let text = format!("{identity} is no longer revoked, because the operator who revoked it is");
                        tracing::warn!(target: NODE_LOG, "{text}; revoke it again if it must not join");
                        audit_log.note_cluster_change(&text);
                    }
                }
            }
        }
    }

    pub(super) fn check_renewal(&self, files: &IdentityFiles) -> Result<(), IdentityError> {
        check_not_revoked(&self.identity, files)
    }

    /// Uses the files whose certificate the node has taken.
    pub(super) fn note_renewal(&self, node: &Node, files: IdentityFiles) {
        let is_new = files.tls_key().cert != self.identity.files().tls_key().cert;
        if files.warnings() != self.identity.files().warnings() {
            files.log_warnings();
        }
        self.identity.set_files(files);
        self.identity.copy_state(node);
        if is_new {
            log_certificate(&self.identity);
        }
    }

    /// Whether the rules have changed since the last call.
    pub(super) fn take_rules_changed(&mut self) -> bool {
        std::mem::take(&mut self.has_unsaved_rules)
    }
}

fn describe_change(old: &RuleBook, new: &RuleBook) -> String {
    let (old, new) = (old.access().rules(), new.access().rules());
    let policy = if new.policy_at_ms < old.policy_at_ms { "the return to an earlier policy" } else { "a new policy" };
    let policy = (old.policy != new.policy).then(|| policy.to_owned());
    let revoked = new.revoked.iter().filter(|(identity, until)| old.revoked.get(identity) != Some(until));
    let revoked = revoked.map(|(identity, _)| format!("the revocation of {identity}"));
    let changes: Vec<_> = policy.into_iter().chain(revoked).collect();
    if changes.is_empty() { "the same policy and revocations again".to_owned() } else { changes.join(", ") }
}

fn ended_revocations<'a>(old: &'a RuleBook, new: &'a RuleBook) -> impl Iterator<Item = &'a IdentityName> {
    old.access().rules().revoked.keys().filter(|identity| !new.access().rules().revoked.contains_key(identity))
}

fn with_saved(mut rules: RuleBook, saved: Vec<SignedRules>) -> RuleBook {
    for error in saved.into_iter().filter_map(|signed| rules.add_saved(signed).err()) {
        tracing::warn!(target: NODE_LOG, "saved rules are not used, and are fetched from other members: {error}");
    }
    rules
}

fn check_not_revoked(identity: &MemberIdentity, files: &IdentityFiles) -> Result<(), IdentityError> {
    match identity.is_strict() && identity.is_revoked(files.certified()) {
        true => Err(files.invalid("an operator has revoked the certificate; issue a new one")),
        false => Ok(()),
    }
}

fn log_certificate(identity: &MemberIdentity) {
    let state = identity.state();
    tracing::info!(target: NODE_LOG, mode = %state.mode, "using a certificate for {}, which is valid until {}",
        state.own.identity, CertificateEnd::of_identity(&state.own));
}
