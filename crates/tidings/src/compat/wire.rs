//! Recognises members of the release 0.1.0. This version cannot work with them, and should say so.
//!
//! That release calls its wire format version 1 too, so the header does not show it. Three things do:
//!
//! - Its seal lacks the four random bytes at the end, so its sealed Hello is shorter than any later one.
//! - Without a key, it answers Hellos and becomes a member, but its probes and records cannot be read.
//! - It refuses the Hellos of later releases as if their key were wrong, but answers a Hello with its own seal.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tidings_core::effect::{InputError, Warning};
use tidings_core::membership::Peer;
use tidings_core::time::Time;
use tidings_core::wire::{DatagramKind, HEADER_BYTES, Header, WIRE_NEWEST, WIRE_OLDEST, cluster_tag, encode_hello};

use crate::host::random::random;
use crate::trust::keys::Keyring;
use crate::trust::seal::{Plaintext, Seal};

/// The length of a sealed Hello of that release, and of its answer: the header, a section of 43 bytes, and the tag of
/// the cipher.
const OLD_HELLO_BYTES: usize = HEADER_BYTES + 43 + 16;

/// What follows the header when that release refuses a key. It ends with its wire versions, 1 to 1, so 0.1.1 sends the
/// same bytes, and later releases do not.
const OLD_KEY_REFUSAL: [u8; 6] = [7, 3, 0, 2, 1, 1];

/// How long it is remembered that an address was asked, or belongs to an old member.
const REMEMBER_FOR: Duration = Duration::from_secs(60);

/// Limit on remembered addresses. A refusal from a further one is reported as it is.
const ADDRESSES_MAX: usize = 256;

/// What to do with a datagram, in place of opening it.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum OldMemberAction {
    /// The sender is an old member.
    Warn(Warning),
    /// The sender has refused a datagram, and may be an old member. Send it these bytes. An old member answers them.
    /// Any other member refuses them too, and that refusal is reported.
    Ask(Vec<u8>),
}

/// Finds the datagrams of old members among those that arrive.
#[derive(Debug)]
pub(crate) struct OldMembers {
    cluster: Arc<str>,
    tag: u32,
    /// The addresses that were asked or have shown themselves, each with the time, and whether it is an old member.
    seen: BTreeMap<SocketAddr, (Time, bool)>,
}

impl OldMembers {
    pub(crate) fn new(cluster: Arc<str>) -> Self {
        Self { tag: cluster_tag(&cluster), cluster, seen: BTreeMap::new() }
    }

    /// Looks at a datagram before it is opened. `None` if it should be handled as usual.
    pub(crate) fn inspect(
        &mut self,
        now: Time,
        from: SocketAddr,
        datagram: &[u8],
        me: &Peer,
        ring: Option<&Keyring>,
    ) -> Option<OldMemberAction> {
        let (header, body) = Header::read(datagram).ok().filter(|(header, _)| header.cluster == self.tag)?;
        let is_old = match header.kind {
            DatagramKind::Hello | DatagramKind::HelloBack => header.key != 0 && datagram.len() == OLD_HELLO_BYTES,
            DatagramKind::Refusal if *body == OLD_KEY_REFUSAL => {
                return self.on_key_refusal(now, from, me, ring?);
            }
            DatagramKind::Gossip | DatagramKind::Refusal => false,
        };
        is_old.then(|| {
            self.remember(now, from, true);
            OldMemberAction::Warn(warning(from))
        })
    }

    /// Looks at a datagram that the node has refused. The node reads gossip only from its members, and every later
    /// release can read the gossip of every other.
    pub(crate) fn explain(from: SocketAddr, datagram: &[u8], error: &InputError) -> Option<Warning> {
        let (header, _) = Header::read(datagram).ok()?;
        let is_clear_gossip = header.kind == DatagramKind::Gossip && header.key == 0;
        (is_clear_gossip && matches!(error, InputError::Malformed(_))).then(|| warning(from))
    }

    fn on_key_refusal(&mut self, now: Time, from: SocketAddr, me: &Peer, ring: &Keyring) -> Option<OldMemberAction> {
        match self.seen.get(&from).copied().filter(|(at, _)| now.since(*at) < REMEMBER_FOR) {
            Some((_, is_old)) => is_old.then(|| OldMemberAction::Warn(warning(from))),
            None if self.remember(now, from, false) => self.old_hello(now, me, ring).map(OldMemberAction::Ask),
            None => None,
        }
    }

    /// Returns whether there was room for the address.
    fn remember(&mut self, now: Time, address: SocketAddr, is_old: bool) -> bool {
        self.seen.retain(|_, (at, _)| now.since(*at) < REMEMBER_FOR);
        let has_room = self.seen.len() < ADDRESSES_MAX || self.seen.contains_key(&address);
        if has_room {
            self.seen.insert(address, (now, is_old));
        }
        has_room
    }

    /// A Hello with the old seal, which is today's seal with four zeros in place of the random bytes.
    fn old_hello(&self, now: Time, me: &Peer, ring: &Keyring) -> Option<Vec<u8>> {
        // A new nonce gives a new key. It seals only this datagram, so the zeros cannot repeat a nonce of the cipher.
        let sender = Peer { nonce: random().ok()?, ..*me };
        let mut hello = encode_hello(&self.cluster, &sender, 1, 0);
        // One byte more, which is not read, so that the receiver does not take this member for an old one.
        hello.push(0);
        Seal::new(&self.cluster, &sender, Some(ring), Plaintext::Refuse, now).seal(None, 0, &mut hello).ok()?;
        hello.truncate(OLD_HELLO_BYTES + 1);
        Some(hello)
    }
}

fn warning(from: SocketAddr) -> Warning {
    Warning::WireVersion { from, theirs: (0, 0), ours: (WIRE_OLDEST, WIRE_NEWEST) }
}

#[cfg(test)]
mod tests {
    use tidings_core::membership::{Generation, NodeId};
    use tidings_core::wire::encode_key_refusal;

    use super::*;
    use crate::trust::keys::ClusterKey;

    /// A sealed Hello of the program of 0.1.0, in the cluster `demo`.
    const SEALED_HELLO: &str = "0201ba306345af8a9ff55658cea2b4e2f5d6c48cb0bf2a0100000000005c55e0c3ceeaa915d1973e11ed22988851295bef38e6922c32c1049d9b9d7a7526a9db6ff6c6d0f49c2537fc3aab098378000cc4786e3a8d8f5903";

    fn address(port: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], port))
    }

    fn me() -> Peer {
        Peer { id: NodeId(1), addr: address(1), generation: Generation::first(7), nonce: 9 }
    }

    fn ring() -> Keyring {
        Keyring::new(ClusterKey::new([7; 32])).expect("one key is a ring")
    }

    fn inspect(members: &mut OldMembers, port: u16, datagram: &[u8]) -> Option<OldMemberAction> {
        members.inspect(Time::ZERO, address(port), datagram, &me(), Some(&ring()))
    }

    fn bytes(hex: &str) -> Vec<u8> {
        data_encoding::HEXLOWER.decode(hex.as_bytes()).expect("it is hexadecimal")
    }

    /// Today's refusal ends with the newest wire version.
    fn refusal_of_wire_version_1() -> Vec<u8> {
        let mut refusal = encode_key_refusal(cluster_tag("demo"), &me());
        *refusal.last_mut().expect("it has a body") = 1;
        refusal
    }

    #[test]
    fn a_hello_of_the_old_release_names_that_release_and_not_the_key() {
        let found = inspect(&mut OldMembers::new("demo".into()), 2, &bytes(SEALED_HELLO));
        let Some(OldMemberAction::Warn(warning)) = found else { panic!("{found:?}") };
        let text = warning.to_string();
        assert!(text.contains("0.1.0") && !text.contains("key"), "{text}");
        assert_eq!(inspect(&mut OldMembers::new("other".into()), 2, &bytes(SEALED_HELLO)), None);
    }

    #[test]
    fn only_unreadable_gossip_without_a_key_is_taken_for_that_of_the_old_release() {
        let explain = |kind, key, error| {
            let mut datagram = Vec::new();
            Header { key, ..Header::new(kind, cluster_tag("demo"), &me(), 1) }.write(&mut datagram);
            OldMembers::explain(address(2), &datagram, &error)
        };
        assert_eq!(explain(DatagramKind::Gossip, 0, InputError::Malformed("probe")), Some(warning(address(2))));
        assert_eq!(explain(DatagramKind::Gossip, 0, InputError::NotAccepted("an unknown sender")), None);
        assert_eq!(explain(DatagramKind::Gossip, 7, InputError::Malformed("probe")), None);
        assert_eq!(explain(DatagramKind::Hello, 0, InputError::Malformed("hello")), None);
    }

    #[test]
    fn a_refusal_is_reported_only_if_its_sender_refuses_the_old_seal_too() {
        let mut members = OldMembers::new("demo".into());
        let refusal = refusal_of_wire_version_1();
        for port in [2, 3] {
            let Some(OldMemberAction::Ask(mut hello)) = inspect(&mut members, port, &refusal) else {
                panic!("no Hello")
            };
            assert_eq!(inspect(&mut OldMembers::new("demo".into()), 1, &hello), None, "its sender is not old");
            hello.extend([0; 4]);
            let mut seal = Seal::new("demo", &me(), Some(&ring()), Plaintext::Refuse, Time::ZERO);
            assert!(seal.open(&mut hello, |_| None).is_ok(), "it has the old seal");
        }
        inspect(&mut members, 2, &bytes(SEALED_HELLO));
        assert_eq!(inspect(&mut members, 2, &refusal), Some(OldMemberAction::Warn(warning(address(2)))));
        assert_eq!(inspect(&mut members, 3, &refusal), None);
    }

    #[test]
    fn forged_refusals_cause_a_limited_number_of_hellos() {
        let mut members = OldMembers::new("demo".into());
        let refusal = refusal_of_wire_version_1();
        let asked = (0..1_000).filter(|port| inspect(&mut members, *port, &refusal).is_some()).count();
        assert_eq!(asked, ADDRESSES_MAX);
    }
}
