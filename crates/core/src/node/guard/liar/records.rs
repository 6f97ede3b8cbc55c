//! Lies in records: forbidden instances, records in the name of others, and invented members.

use bytes::Bytes;
use rand::RngExt;

use super::{Liar, Lie, audience, guard_of};
use crate::effect::Outbox;
use crate::identity::IdentityName;
use crate::identity::proof::{self, SetHash};
use crate::membership::{Generation, NodeId, Peer};
use crate::node::Node;
use crate::records::{Instance, Key, MemberRecord, Origin, Owner, SourceKind, SourceLink, SourceState, Statement};
use crate::wire::{BodyRef, CredentialRecord, Delta, Proof, Record, RecordBody, encode_instance, encode_member};

impl Liar {
    /// The signed records of a member that does not exist.
    pub(super) fn invent(&self, node: &mut Node, lie: Lie, victim: &Peer) -> Option<Delta> {
        let (id_salt, nonce) = (node.rng.random(), node.rng.random());
        let guard = guard_of(node);
        let is_self_made = lie == Lie::SelfMadeCertificate;
        let attestation = if is_self_made { self.self_made.clone()? } else { guard.attestation.clone() };
        let identity = guard.authorities.read_unverified(&attestation.chain).ok()?.identity;
        let owner = match lie {
            Lie::ForeignId => Owner { id: victim.id, epoch: victim.epoch() + 1 },
            _ => Owner { id: identity.member_id(id_salt), epoch: guard.unix_s(node.clock.now()) },
        };
        let real = node.member_record(victim.id)?;
        let member = MemberRecord {
            name: if lie == Lie::ForeignName { real.name.clone() } else { format!("invented-{id_salt}").into() },
            addr: if lie == Lie::ForeignAddress { victim.addr } else { self.nowhere.unwrap_or(node.config.addr) },
            generation: Generation::first(owner.epoch),
            nonce,
            ..MemberRecord::clone(&real)
        };
        let keys = *guard.keys.public();
        let is_strict = true;
        let credential = CredentialRecord { keys, attestation, id_salt, nonce, is_strict };
        let mut contents =
            vec![(Key::of_credential(), credential.encode().ok()?), (Key::member(), encode_member(&member).ok()?)];
        if is_self_made {
            let instance = Instance::new(identity.own_name(), node.config.addr).ok()?.with_id("self-made");
            contents.push((instance.id.clone(), encode_instance(&instance).ok()?));
        }
        Some(signed_set(node, &identity, owner, contents))
    }
}

fn signed_set(node: &Node, signer: &IdentityName, owner: Owner, contents: Vec<(Key, Bytes)>) -> Delta {
    let mut set = SetHash::default();
    let mut records = Vec::new();
    for ((key, content), version) in contents.into_iter().zip(1..) {
        set.insert(&key, (version, 0), BodyRef::Live(&content));
        let body = RecordBody::Live(content);
        let record = Record { owner, key, version, superseded: 0, body, proof: Proof::default() };
        records.push(Record { proof: proof::sign(&guard_of(node).keys, signer, &record, &set.root()), ..record });
    }
    Delta { owner, since: 0, watermark: records.len() as u64, is_whole: true, more: false, records }
}

/// An instance of the victim, at the liar's address.
pub(super) fn redirected(node: &Node, victim: NodeId) -> Option<Instance> {
    let real = node.table.live(victim).find_map(|(_, _, held)| held.instance())?.unpack();
    Some(Instance { address: node.config.addr.into(), ..Instance::clone(&real) })
}

/// Publishes an instance without asking the policy.
pub(super) fn register(node: &mut Node, lie: Lie, victim: NodeId, out: &mut Outbox) -> Option<()> {
    let now = node.clock.now();
    let mut instance = redirected(node, victim)?.with_id(&format!("{lie:?}"));
    let mut key = instance.id.clone();
    if lie == Lie::ReservedMetadata {
        let foreign = std::mem::replace(&mut instance.service, guard_of(node).certified.identity.own_name().into());
        instance = instance.with_meta("tidings-alias", foreign);
    } else if lie == Lie::Import {
        let source = "invented";
        let kind = SourceKind::Consul;
        let state = SourceState { source: source.into(), kind, link: SourceLink::Live, problem: "".into() };
        node.state(now, &Statement::Source(state), out).ok()?;
        key = Key::of_import(source, &instance.service, source, &instance.id);
        instance.origin = Some(Origin { source: source.into(), kind, node: source.into(), stale_since: None }.into());
    }
    node.republish_record(now, key, RecordBody::Live(encode_instance(&instance).ok()?));
    Some(())
}

/// The next record of the victim, signed with the liar's keys.
pub(super) fn forge(node: &Node, lie: Lie, victim: NodeId) -> Option<Record> {
    let (key, body) = if lie == Lie::ForgedLeave {
        let left = MemberRecord { has_left: true, ..MemberRecord::clone(&*node.member_record(victim)?) };
        (Key::member(), RecordBody::Live(encode_member(&left).ok()?))
    } else {
        let instance = redirected(node, victim)?;
        let moved = RecordBody::Live(encode_instance(&instance).ok()?);
        (instance.id, if lie == Lie::ForgedTombstone { RecordBody::Gone } else { moved })
    };
    let known = node.table.digest(victim, 0)?;
    let owner = known.owner;
    let version = known.highest + 1;
    let record = Record { owner, key, version, superseded: 0, body, proof: Proof::default() };
    let signer = &node.certificate_of(victim)?.identity;
    Some(Record { proof: proof::sign(&guard_of(node).keys, signer, &record, &SetHash::default().root()), ..record })
}

pub(super) fn gossip(record: &Record, node: &mut Node, out: &mut Outbox) {
    let body = proof::body_of(record).expect("a liar has the content");
    let rumor = Record::encode(record.owner, &record.key, (record.version, record.superseded), body, &record.proof);
    for to in audience(node) {
        node.send(&to, out, |datagram| datagram.rumors(0, [&rumor[..]]));
    }
}
