//! Encrypts and opens private datagrams, and signs and checks the answers to Hellos.

use std::net::SocketAddr;

use crate::effect::{Datagram, InputError, Outbox};
use crate::identity::pair::PairError;
use crate::identity::{IdentityCheck, Purpose};
use crate::membership::Peer;
use crate::node::Node;
use crate::time::Time;
use crate::wire::{DatagramBuilder, Header, Section, Sections, bytes_to_sign};

impl Node {
    /// Puts gossip into the outbox. It is private if its sender or its receiver takes nothing else.
    pub(in crate::node) fn push_gossip(&mut self, to: &Peer, builder: DatagramBuilder, out: &mut Outbox) {
        let bytes = self.finish_gossip(to, builder);
        out.datagrams.extend(bytes.map(|bytes| Datagram { to: to.addr, nonce: Some(to.nonce), bytes }));
    }

    /// `None` if the receiver may not read gossip.
    fn finish_gossip(&mut self, to: &Peer, mut builder: DatagramBuilder) -> Option<Vec<u8>> {
        let Some(guard) = &mut self.guard else { return Some(builder.finish()) };
        let is_strict = guard.is_strict();
        let Some(receiver) = guard.credentials.valid_mut(to.id).filter(|known| known.nonce == to.nonce) else {
            return (!is_strict).then(|| builder.finish());
        };
        if guard.rules.hash() != 0 {
            // If this datagram is full, the next one has the hash.
            let _ = builder.rules(guard.rules.hash());
        }
        let mut bytes = builder.finish();
        if is_strict || receiver.is_strict {
            receiver.pair(&guard.keys).seal(self.clock.now(), &mut bytes);
        }
        Some(bytes)
    }

    pub(in crate::node) fn on_private_datagram(
        &mut self,
        now: Time,
        from: SocketAddr,
        header: &Header,
        datagram: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let opened = self.guard.as_mut().and_then(|guard| {
            let sender = guard.credentials.valid_mut(header.sender).filter(|known| known.nonce == header.nonce)?;
            Some(sender.pair(&guard.keys).open(header, datagram))
        });
        match opened {
            Some(Ok(body)) => self.on_gossip(now, from, header, &body, out),
            Some(Err(PairError::Repeated)) => Err(InputError::NotAccepted("a repeated datagram")),
            Some(Err(PairError::DoesNotOpen)) | None => self.on_unproven_gossip(now, from, header, out),
        }
    }

    /// Handles gossip that proves no sender. Usually one side has yet to get the credential of the other.
    pub(in crate::node) fn on_unproven_gossip(
        &mut self,
        now: Time,
        from: SocketAddr,
        header: &Header,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        self.count_refusal(IdentityCheck::PairKey);
        // The address may be forged, so the answers are as rare as refusals.
        if self.guard.is_some() && !self.contacts.is_asking(from) && self.limits.take_refusal(now) {
            match self.present(header.sender).filter(|peer| header.is_from(peer) && peer.addr == from) {
                Some(sender) => self.introduce(sender, &[], out),
                None => self.contacts.ask_sender(from, now, &mut self.rng),
            }
        }
        Err(InputError::NotAccepted("gossip without the key of a pair"))
    }

    /// Signs the answer to a Hello, which shows the asking member that this start still runs.
    pub(in crate::node) fn sign_hello_answer(&self, asker: &Header, cookie: u64, answer: &mut DatagramBuilder) {
        if let Some(guard) = &self.guard {
            let content = bytes_to_sign(&(self.peer(), asker.nonce, cookie));
            let signature = guard.keys.sign(Purpose::HelloAnswer, &guard.certified.identity, &content);
            answer.signature(&signature).expect("a signature fits the answer to a Hello");
        }
    }

    /// Whether the answer to a Hello counts. If its signature cannot be checked yet, an introduction begins.
    pub(in crate::node) fn accepts_hello_answer(
        &mut self,
        from: SocketAddr,
        peer: &Peer,
        cookie: u64,
        body: &[u8],
        out: &mut Outbox,
    ) -> bool {
        let Some(guard) = self.guard.as_ref().filter(|guard| guard.is_strict()) else { return true };
        let is_seed = self.contacts.seeds().any(|seed| seed == from);
        if self.waits_for_seeds() && !is_seed && self.roster.get(peer.id).is_none() {
            return false;
        }
        let signature = Sections::new(body).find_map(|section| match section {
            Ok(Section::Signature(signature)) => Some(signature),
            _ => None,
        });
        let Some(signature) = signature else {
            self.note_refusal(IdentityCheck::MemberRecord, peer.id, |member| {
                format!("{member} at {from}, which has no identity; start it with --identity")
            });
            return false;
        };
        let is_current = |signed: &Peer| signed.generation == peer.generation;
        let known = guard.credentials.of_peer(peer).filter(|one| one.member.iter().any(|(_, peer)| is_current(peer)));
        let Some(known) = known else {
            self.introduce(Peer { addr: from, ..*peer }, &[], out);
            return false;
        };
        let content = bytes_to_sign(&(peer, self.config.nonce, cookie));
        known.keys.has_signed(Purpose::HelloAnswer, &known.certified.identity, &content, &signature)
    }
}
