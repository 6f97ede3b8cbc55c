//! Signs this member's messages, checks those of others, and applies the policy to topics.

use std::sync::Arc;

use crate::identity::{Certified, Forbidden, IdentityCheck, Purpose, Signature};
use crate::membership::NodeId;
use crate::messaging::TopicRights;
use crate::messaging::log::MessageSigner;
use crate::node::Node;
use crate::wire::{SenderId, SentMessage};

impl Node {
    /// Checks that the policy lets this member use a topic. A member that may not know the policy yet takes every one.
    pub(in crate::node) fn check_own_topic(&self, topic: &str) -> Result<(), Forbidden> {
        match self.guard.as_ref().filter(|guard| guard.enforces(IdentityCheck::Policy)) {
            Some(guard) if self.own.joining.has_met_cluster() => {
                guard.rules.access().check_topic(&guard.certified.identity, topic)
            }
            _ => Ok(()),
        }
    }

    /// The topics that the holder of a certificate may use here. An unknown member may have had any.
    pub(in crate::node) fn topic_rights(&self, certified: Option<&Certified>) -> TopicRights {
        let guard = self.guard.as_ref().filter(|guard| guard.enforces(IdentityCheck::Policy));
        match guard.map(|guard| guard.rules.access()).zip(certified) {
            None => TopicRights::All,
            Some((access, certified)) if access.is_revoked(certified) => TopicRights::Only(Arc::default()),
            Some((access, certified)) => access.topics_of(&certified.identity),
        }
    }

    /// `what` is the kind of thing that was refused, with its article.
    pub(in crate::node) fn note_forbidden_topic(&mut self, member: NodeId, what: &str, topic: &str) {
        self.note_refusal(IdentityCheck::Policy, member, |member| {
            format!("{what} of {member}: the policy does not allow it to use the topic {topic:?}")
        });
    }

    pub(in crate::node) fn hash_of_rules(&self) -> u64 {
        self.guard.as_ref().map_or(0, |guard| guard.rules.hash())
    }

    /// The identity of a member, if this one takes nothing from it without proof.
    pub(in crate::node) fn proven_identity(&self, id: NodeId) -> Option<Arc<str>> {
        if self.is_strict() { Some(self.certificate_of(id)?.identity.as_str().into()) } else { None }
    }

    pub(in crate::node) fn checks_messages(&self) -> bool {
        self.enforces(IdentityCheck::Signature)
    }

    pub(in crate::node) fn signer_of(&self, sender: SenderId) -> Option<Arc<MessageSigner>> {
        let guard = self.guard.as_ref()?;
        if sender.id == self.config.id {
            let own = || MessageSigner { keys: *guard.keys.public(), certified: guard.certified.clone() };
            return (sender.nonce == self.peer().nonce).then(own).map(Arc::new);
        }
        let credential = guard.credentials.valid(sender.id).filter(|credential| credential.nonce == sender.nonce)?;
        Some(Arc::new(MessageSigner { keys: credential.keys, certified: credential.certified.clone() }))
    }

    pub(in crate::node) fn sign_message(&self, message: &SentMessage) -> Option<Signature> {
        let guard = self.guard.as_ref()?;
        Some(guard.keys.sign(Purpose::Message, &guard.certified.identity, &message.signed_content()))
    }

    /// Whether a message has the signature that it needs here. It came `from` this member.
    pub(in crate::node) fn is_message_signed(
        &mut self,
        message: &SentMessage,
        signer: Option<&MessageSigner>,
        from: NodeId,
    ) -> bool {
        let is_valid = |(signer, signature): (&MessageSigner, Signature)| {
            signer.keys.has_signed(Purpose::Message, &signer.certified.identity, &message.signed_content(), &signature)
        };
        if !self.checks_messages() || signer.zip(message.signature).is_some_and(is_valid) {
            return true;
        }
        let victim = self.describe(message.sender.id);
        self.note_refusal(IdentityCheck::Signature, from, |from| {
            format!("a message in the name of {victim}, which has not signed it; it came from {from}")
        });
        false
    }
}
