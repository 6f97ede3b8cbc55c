//! Forged datagrams, for testing what a malicious member that has the cluster key can do.

use std::net::SocketAddr;

use bytes::Bytes;

use super::{DatagramBuilder, DatagramKind, Header, Proof, Record, RecordBody, cluster_tag, put};
use crate::membership::status_update::{Finding, StatusUpdate};
use crate::membership::{Generation, NodeId, Peer};
use crate::records::{Instance, Key, MemberRecord, Owner, Version};

/// The false statements that [`forge`] can make.
pub const FALSE_STATEMENTS: [&str; 8] = [
    "a member does not answer",
    "a member is down",
    "a member has joined, though it does not exist",
    "an instance is withdrawn",
    "an instance has another address",
    "a member has another address",
    "a member has restarted",
    "a record has the highest possible version",
];

/// For the simulator: builds a datagram in which `liar` makes the false statement number `lie` about the member
/// `victim` or its record `key`. Some of the statements give `elsewhere` as the address. `number` should be random in
/// each call.
#[doc(hidden)]
pub fn forge(
    lie: usize,
    cluster: &str,
    liar: &Peer,
    (victim, key): (&Peer, &Key),
    elsewhere: SocketAddr,
    number: u64,
) -> Vec<u8> {
    let mut builder = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, cluster_tag(cluster), liar, number));
    let owner = Owner { id: victim.id, epoch: victim.epoch() };
    let version = 100 + number % 100;
    let record = |owner: Owner, key: &Key, version: Version, body: RecordBody| {
        let mut bytes = Vec::new();
        put(&mut bytes, &Record { owner, key: key.clone(), version, superseded: 0, body, proof: Proof::default() })
            .expect("small");
        bytes
    };
    let member = |peer: &Peer| {
        let name = format!("forged-{}", peer.id).as_str().into();
        let (addr, generation, nonce) = (peer.addr, peer.generation, peer.nonce);
        let (zone, software) = ("".into(), "".into());
        let said = MemberRecord {
            addr,
            generation,
            nonce,
            name,
            zone,
            addresses: Vec::new(),
            wire: (super::WIRE_OLDEST, super::WIRE_NEWEST),
            software,
            has_left: false,
            tags: Default::default(),
            restart: Default::default(),
        };
        RecordBody::Live(super::encode_member(&said).expect("small"))
    };
    let moved_instance = || {
        let instance = Instance::new("forged", elsewhere).expect("a valid name").with_id(key.as_str());
        RecordBody::Live(super::encode_instance(&instance).unwrap_or_else(|_| Bytes::new()))
    };
    let nobody = Peer { id: NodeId(number), nonce: number, ..*victim };
    let moved = Peer { addr: elsewhere, ..*victim };
    let later = Peer { generation: Generation::first(victim.epoch() + 1 + number % 1_000), nonce: number, ..*victim };
    let forged = match lie {
        0 | 1 => {
            let turn = (number % 50) as u32 * 2 + 1;
            let subject = victim.id;
            let generation = victim.generation;
            let by = NodeId(number);
            let finding = if lie == 0 { Finding::Silent } else { Finding::Down };
            let update = StatusUpdate { subject, generation, turn, finding, by, witnesses: 9 };
            builder.status_updates(number, [&update]).expect("one fits");
            return builder.finish();
        }
        2 => record(Owner { id: nobody.id, epoch: 1 }, &Key::member(), 1, member(&nobody)),
        3 => record(owner, key, version, RecordBody::Gone),
        4 => record(owner, key, version, moved_instance()),
        5 => record(owner, &Key::member(), version, member(&moved)),
        6 => record(Owner { epoch: later.epoch(), ..owner }, &Key::member(), 1, member(&later)),
        _ => record(owner, key, super::record::VERSION_MAX, moved_instance()),
    };
    builder.rumors(number, [&forged[..]]).expect("one fits");
    builder.finish()
}
