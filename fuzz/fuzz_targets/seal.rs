//! Tests the seal of a member that receives any datagram: random bytes, valid headers with any body, and datagrams that
//! were sealed for this member and changed on the way. Only a sealed and unchanged datagram may open, and only once.
#![no_main]

use std::collections::BTreeSet;
use std::net::SocketAddr;

use tidings::registry::{ClusterKey, Plaintext};
use tidings::internal::{Keyring, Seal};
use tidings_core::membership::{Generation, NodeId, Peer};
use tidings_core::time::Time;
use tidings_core::wire::{DatagramKind, Header, cluster_tag};

const CLUSTER: &str = "c";

/// The most datagrams in one run.
const STEPS_MAX: usize = 32;

fn peer(id: u64) -> Peer {
    let addr = SocketAddr::from(([10, 0, 0, 1], 7));
    Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: 1_000 + id }
}

fn seal_of(me: &Peer) -> Seal {
    let ring = Keyring::new(ClusterKey::new([7; 32])).expect("not the public key");
    Seal::new(CLUSTER, me, Some(&ring), Plaintext::Refuse, Time::ZERO)
}

fn clear(kind: DatagramKind, counter: u64, body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    Header::new(kind, cluster_tag(CLUSTER), &peer(2), counter).write(&mut bytes);
    bytes.extend_from_slice(body);
    bytes
}

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let mut receiver = seal_of(&peer(1));
    let mut sender = seal_of(&peer(2));
    let key = ClusterKey::new([7; 32]).id();
    let known = |_| Some(peer(2).nonce);
    let (mut rest, mut sealed, mut taken) = (bytes, 0, BTreeSet::new());
    // A step is encoded as its kind, two parameters, the number of its data bytes, and these bytes.
    for _ in 0..STEPS_MAX {
        let Some((&[what, at, mask, len], more)) = rest.split_first_chunk::<4>() else { break };
        let (own, more) = more.split_at(usize::from(len).min(more.len()));
        rest = more;
        let before = receiver.stats();
        let kind = if what & 0x80 == 0 { DatagramKind::Gossip } else { DatagramKind::Hello };
        match what % 4 {
            0 => {
                let _ = receiver.open(&mut own.to_vec(), known);
                assert_eq!(receiver.stats().opened, before.opened, "it was not sealed");
            }
            1 => {
                let mut forged = clear(kind, u64::from(at), own);
                forged[2] = key;
                let _ = receiver.open(&mut forged, known);
                assert_eq!(receiver.stats().opened, before.opened, "it was not sealed");
            }
            2 => {
                sealed += 1 + u64::from(at);
                let mut datagram = clear(kind, sealed, own);
                let nonce = (kind == DatagramKind::Gossip).then(|| peer(1).nonce);
                sender.seal(nonce, 0, &mut datagram).expect("counters grow");
                let place = usize::from(at) % datagram.len();
                datagram[place] ^= mask;
                let mut copy = datagram.clone();
                let opened = receiver.open(&mut copy, known);
                if mask == 0 {
                    assert!(opened.expect("it was not changed").bytes.ends_with(own));
                    if kind == DatagramKind::Gossip {
                        taken.insert(sealed);
                        assert!(receiver.open(&mut datagram, known).is_err(), "it is a repeat");
                    }
                } else {
                    assert_eq!(receiver.stats().opened, before.opened, "it was changed");
                }
            }
            _ => {
                // The datagram is sealed correctly, and then cut short.
                sealed += 1;
                let mut datagram = clear(kind, sealed, own);
                sender.seal(Some(peer(1).nonce), 0, &mut datagram).expect("counters grow");
                datagram.truncate(datagram.len() - 1 - usize::from(mask) % datagram.len());
                let _ = receiver.open(&mut datagram, known);
                assert_eq!(receiver.stats().opened, before.opened, "it was cut short");
            }
        }
    }
    assert!(receiver.stats().sessions <= u64::from(!taken.is_empty()));
});
