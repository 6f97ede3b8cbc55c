//! Encrypts and authenticates gossip datagrams with the cluster key; in short, it seals them. A process without the key
//! can neither read, forge or change a datagram, nor send it again. This module knows neither sockets nor the node.
//!
//! A sealed datagram consists of the header in clear, whose `key` field is the id of the cluster key; the body,
//! encrypted with an AEAD (AES-256-GCM); the AEAD's tag of 16 bytes; and 4 bytes of the nonce. Everything but the
//! body takes 49 bytes.
//!
//! - **Key**: HKDF-SHA256 (RFC 5869) of the cluster key; salt `tidings seal 1`; info `tidings seal v1`, then the
//!   sender's id and the sender's nonce, each as 8 bytes little endian. The sender's nonce is 64 random bits that it
//!   draws at each start, so each start of each member has a key of its own.
//! - **AEAD nonce**: four random bytes, then the header's counter as 8 bytes big endian. It never repeats under one
//!   key, because a datagram whose counter does not grow is not sealed. Only a virtual machine that is restored from a
//!   snapshot counts again from an earlier number. The random bytes are for this case: two texts under one nonce would
//!   reveal both, and the key that authenticates them.
//! - **Associated data**: the header; the length of the cluster's name in one byte, and the name; the receiver's nonce
//!   in 8 bytes little endian, or 0 for a Hello and its answer. So a datagram opens only at one start of one receiver.
//!
//! **Repeated datagrams** are recognized by their counter. For each sender that the node knows there is a window of
//! counters. For every other start that has sent a valid datagram, only its newest counter is remembered. These other
//! starts are unknown senders, whose gossip the node does not use yet, and earlier starts of known members. If the node
//! accepts such a start again, its counters go on from there.
//!
//! A **Hello** and its answer are not bound to a receiver, so an attacker can send them again, also to other members.
//! This does no harm: a Hello only causes an answer of at most its own size, and the node drops an answer that it did
//! not ask for.
//!
//! A datagram that does not open changes nothing but a counter.

mod cipher;
mod senders;
mod stats;

use std::fmt;

use self::cipher::{AssociatedData, SealKeys, nonce_of};
use self::senders::{Senders, Session};
pub(crate) use self::stats::SealStats;
use super::keys::Keyring;
use tidings_core::effect::KeyProblem;
use tidings_core::identity::{IdentityMode, is_private_datagram};
use tidings_core::membership::{NodeId, Peer};
use tidings_core::rate_limit::TokenBucket;
use tidings_core::time::Time;
use tidings_core::wire::{
    DATAGRAM_BYTES_MAX, DatagramKind, HEADER_BYTES, Header, SEAL_BYTES, cluster_tag, encode_key_refusal,
};

/// Refusals for lack of a common key that are sent in a second. Further ones are only counted.
pub(crate) const KEY_REFUSALS_PER_SECOND: u32 = 20;

/// What a member that has a key does with datagrams in clear.
///
/// To give a running cluster its first key without an interruption, restart all members in three rounds:
/// 1. with the key and [`AcceptAndSend`](Self::AcceptAndSend): members can now open sealed datagrams;
/// 2. with the key and [`Accept`](Self::Accept): members now seal what they send;
/// 3. with the key alone.
///
/// Until the third round is complete, a process without the key can still send datagrams in clear. The second round is
/// complete when the count of unencrypted datagrams stops growing.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Plaintext {
    /// Refuses datagrams in clear, and sends none.
    #[default]
    Refuse,
    /// Accepts datagrams in clear, but sends none.
    Accept,
    /// Accepts datagrams in clear, and sends nothing else.
    AcceptAndSend,
}

impl Plaintext {
    pub(crate) const fn is_accepted(self) -> bool {
        !matches!(self, Self::Refuse)
    }
}

/// Why a datagram was not sealed, and must not be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SealError {
    /// The datagram's counter is not above that of the last sealed datagram, so its nonce would repeat.
    #[error("bug: the counter {counter} is not above the last one, {last}")]
    Counter {
        /// The datagram's counter.
        counter: u64,
        /// The counter of the last datagram that was sealed.
        last: u64,
    },
    /// This member is not the sender of the datagram.
    #[error("bug: not a datagram of this member")]
    NotOurs,
}

/// Why a datagram was not opened. Its body may have been overwritten; nothing else changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum OpenError {
    /// The sender and this member have no key in common.
    #[error("no common key: {problem}")]
    Key {
        /// What is wrong with the key.
        problem: KeyProblem,
        /// Whether the datagram is a Hello. Then its sender should be told. Any other datagram may have been sealed for
        /// an earlier start of this member, which is no mistake.
        is_hello: bool,
    },
    /// The datagram was received before, or is too old to tell whether it was.
    #[error("a replayed datagram")]
    Repeat,
    /// The datagram is too short or too long.
    #[error("a datagram must have {HEADER_BYTES} to {DATAGRAM_BYTES_MAX} bytes, not {bytes}")]
    Malformed {
        /// The length of the datagram.
        bytes: usize,
    },
}

/// A datagram that was opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Opened<'a> {
    /// Header and body in clear. For a datagram of another cluster or wire version, which is not opened, the header
    /// alone.
    pub bytes: &'a [u8],
    /// Whether the datagram was sealed with another key of the keyring than the one with which this member seals. Then
    /// its sender or this member has missed a key rotation.
    pub is_other_key: bool,
}

/// Seals the datagrams that one start of a member sends, and opens those that it receives.
pub struct Seal {
    cluster: u32,
    me: MemberStart,
    keys: Option<SealKeys>,
    plaintext: Plaintext,
    identity_mode: Option<IdentityMode>,
    senders: Senders,
    aad: AssociatedData,
    last_counter: u64,
    refusals: TokenBucket,
    stats: SealStats,
}

impl Seal {
    /// The seal of the member `me` in the cluster named `cluster`. Without a keyring, all datagrams are in clear.
    pub fn new(cluster: &str, me: &Peer, ring: Option<&Keyring>, plaintext: Plaintext, now: Time) -> Self {
        let mut seal = Self {
            cluster: cluster_tag(cluster),
            me: MemberStart::of(me),
            keys: None,
            plaintext,
            identity_mode: None,
            senders: Senders::default(),
            aad: AssociatedData::new(cluster),
            last_counter: 0,
            refusals: TokenBucket::new(KEY_REFUSALS_PER_SECOND, KEY_REFUSALS_PER_SECOND, now),
            stats: SealStats::default(),
        };
        if let Some(ring) = ring {
            seal.set_keys(ring);
        }
        seal
    }

    /// A member with an identity also takes Hellos and their answers in clear. In the mode `refuse` it seals nothing,
    /// because its node encrypts all gossip, and other members may have no key.
    pub(crate) fn with_identity_mode(self, identity_mode: Option<IdentityMode>) -> Self {
        Self { identity_mode, ..self }
    }

    /// Replaces the keyring. The windows of counters stay, because a datagram can also be repeated after a change of
    /// keys.
    pub fn set_keys(&mut self, ring: &Keyring) {
        self.keys = Some(SealKeys::new(ring, &self.me));
    }

    /// Takes over a new id of this member. The counters go on.
    pub fn set_peer(&mut self, me: &Peer, ring: Option<&Keyring>) {
        self.me = MemberStart::of(me);
        if let Some(ring) = ring {
            self.set_keys(ring);
        }
    }

    /// Seals a datagram of this member in place. `nonce` is that of the receiver, or `None` for a Hello or its answer.
    /// `salt` must be random, and new for each datagram. Refusals stay in clear, and without a key all datagrams do.
    ///
    /// # Errors
    /// See [`SealError`]. Each of them is a bug, and the datagram must not be sent.
    pub fn seal(&mut self, nonce: Option<u64>, salt: u32, datagram: &mut Vec<u8>) -> Result<(), SealError> {
        if self.keys.is_none() || self.identity_mode == Some(IdentityMode::Refuse) || is_private_datagram(datagram) {
            return Ok(());
        }
        let header = Header::read(datagram).map(|(header, _)| header);
        let header = header.ok().filter(|header| MemberStart::from(header) == self.me).ok_or_else(|| {
            self.stats.not_sealed += 1;
            SealError::NotOurs
        })?;
        if header.kind == DatagramKind::Refusal {
            return Ok(());
        }
        if self.plaintext == Plaintext::AcceptAndSend {
            self.stats.sent_clear += 1;
            return Ok(());
        }
        if header.counter <= self.last_counter {
            self.stats.not_sealed += 1;
            return Err(SealError::Counter { counter: header.counter, last: self.last_counter });
        }
        self.last_counter = header.counter;
        let keys = self.keys.as_ref().expect("checked above");
        datagram[Header::KEY_AT] = keys.in_use;
        let (head, body) = datagram.split_first_chunk_mut::<HEADER_BYTES>().expect("its header was read");
        let aad = self.aad.of(head, nonce.unwrap_or(0));
        let tag = keys
            .own
            .seal_in_place_separate_tag(nonce_of(salt, header.counter), aad, body)
            .expect("a datagram is far below what the cipher can seal");
        datagram.extend_from_slice(tag.as_ref());
        datagram.extend_from_slice(&salt.to_be_bytes());
        self.stats.sealed += 1;
        Ok(())
    }

    /// Opens a datagram in place. `known` returns the nonce of the start of a member from which the node accepts
    /// gossip. Datagrams of that start may arrive out of order, within [`WINDOW`]. From any other start, only gossip
    /// with a higher counter than before opens. The node then asks for the sender's identity, and uses nothing else of
    /// the datagram.
    ///
    /// # Errors
    /// See [`OpenError`]. The error is counted; nothing else has changed.
    pub fn open<'a>(
        &mut self,
        datagram: &'a mut [u8],
        known: impl FnOnce(NodeId) -> Option<u64>,
    ) -> Result<Opened<'a>, OpenError> {
        let bytes = datagram.len();
        if !(HEADER_BYTES..=DATAGRAM_BYTES_MAX).contains(&bytes) {
            self.stats.refused_malformed += 1;
            return Err(OpenError::Malformed { bytes });
        }
        let clear = |bytes| Ok(Opened { bytes, is_other_key: false });
        let header = match Header::read(datagram) {
            Ok((header, _)) if header.kind != DatagramKind::Refusal => header,
            // The node opens private datagrams, and counts those that it cannot read. Refusals are always in clear.
            _ => return clear(datagram),
        };
        if header.cluster != self.cluster || !header.is_spoken(tidings_core::wire::WIRE_NEWEST) {
            // The node warns its operator and answers with a refusal. For that it needs only the header.
            return clear(&datagram[..HEADER_BYTES]);
        }
        if header.key == 0 {
            return self.accept_clear(&header).and_then(|()| clear(datagram));
        }
        let is_known = known(header.sender) == Some(header.nonce);
        let opened = self.unseal(&header, is_known, datagram);
        match opened {
            Ok(is_other_key) => {
                self.stats.opened += 1;
                self.stats.opened_other_key += u64::from(is_other_key);
                Ok(Opened { bytes: &datagram[..bytes - SEAL_BYTES], is_other_key })
            }
            Err(error) => {
                self.count(error);
                Err(error)
            }
        }
    }

    /// Makes a refusal in clear that says that there is no common key. Returns `None` if the rate limit is reached.
    pub fn refusal(&mut self, me: &Peer, now: Time) -> Option<Vec<u8>> {
        if !self.refusals.take(now) {
            self.stats.refusals_limited += 1;
            return None;
        }
        self.stats.refusals_sent += 1;
        Some(encode_key_refusal(self.cluster, me))
    }

    /// Removes the session of a member that the node has forgotten. Its newest counter is kept, so that its old
    /// datagrams still count as repeated.
    pub fn forget(&mut self, id: NodeId) {
        self.senders.forget(id);
    }

    /// Returns the counters and the sizes of the tables.
    pub fn stats(&self) -> SealStats {
        let mut stats = self.stats;
        self.senders.add_to(&mut stats);
        stats
    }

    fn is_hello_of_identity(&self, header: &Header) -> bool {
        // Only in the mode `refuse` does the node demand proof from a process that claims this member's id.
        let is_harmless = |mode| mode == IdentityMode::Refuse || header.sender != self.me.id;
        header.kind != DatagramKind::Gossip && self.identity_mode.is_some_and(is_harmless)
    }

    fn accept_clear(&mut self, header: &Header) -> Result<(), OpenError> {
        if self.keys.is_none() || self.is_hello_of_identity(header) {
            return Ok(());
        }
        if self.plaintext.is_accepted() {
            self.stats.opened_clear += 1;
            return Ok(());
        }
        self.stats.refused_clear += 1;
        Err(OpenError::Key { problem: KeyProblem::Clear, is_hello: header.kind == DatagramKind::Hello })
    }

    /// Opens the body in place. Returns whether the datagram was sealed with another key than the one in use.
    fn unseal(&mut self, header: &Header, is_known: bool, datagram: &mut [u8]) -> Result<bool, OpenError> {
        let is_hello = header.kind == DatagramKind::Hello;
        let id = header.key;
        let Some(keys) = &self.keys else {
            return Err(OpenError::Key { problem: KeyProblem::NoKey { id }, is_hello });
        };
        let Some(key) = keys.find(id) else {
            return Err(OpenError::Key { problem: KeyProblem::Unknown { id }, is_hello });
        };
        if datagram.len() < HEADER_BYTES + SEAL_BYTES {
            return Err(OpenError::Malformed { bytes: datagram.len() });
        }
        let start = MemberStart::from(header);
        let is_gossip = header.kind == DatagramKind::Gossip;
        let newest = self.senders.newest(&start);
        let session = self.senders.session(&start);
        let is_new = match &session {
            Some(session) => session.is_new(header.counter),
            None => newest.is_none_or(|newest| header.counter > newest),
        };
        if !is_new {
            return Err(OpenError::Repeat);
        }
        let (datagram, salt) = datagram.split_last_chunk_mut().expect("longer than a header and a seal");
        let (head, body) = datagram.split_first_chunk_mut::<HEADER_BYTES>().expect("longer than a header and a seal");
        let aad = self.aad.of(head, if is_gossip { self.me.nonce } else { 0 });
        let nonce = nonce_of(u32::from_be_bytes(*salt), header.counter);
        let forged = |_| OpenError::Key { problem: KeyProblem::DoesNotOpen { id }, is_hello };
        let is_other_key = id != keys.in_use;
        if let Some(session) = session {
            session.open(key, header.counter, nonce, aad, body).map_err(forged)?;
            return Ok(is_other_key);
        }
        let opener = key.opener(&start);
        opener.open_in_place(nonce, aad, body).map_err(forged)?;
        // Gossip is bound to the nonce of this start, so its sender must have learned that nonce. A Hello may be an old
        // one that an attacker sends again, so nothing about its sender is remembered.
        if is_gossip && is_known {
            self.senders.add(Session::new(start, opener, key.fingerprint, newest, header.counter));
        } else if is_gossip {
            self.senders.note(&start, header.counter);
        }
        Ok(is_other_key)
    }

    fn count(&mut self, error: OpenError) {
        let stats = &mut self.stats;
        match error {
            OpenError::Key { problem: KeyProblem::DoesNotOpen { .. }, .. } => stats.refused_forged += 1,
            OpenError::Key { .. } => stats.refused_unknown_key += 1,
            OpenError::Repeat => stats.refused_repeats += 1,
            OpenError::Malformed { .. } => stats.refused_malformed += 1,
        }
    }
}

impl fmt::Debug for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Seal").field("me", &self.me).field("stats", &self.stats()).finish_non_exhaustive()
    }
}

/// One start of one member: its id, and the nonce that it drew at that start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct MemberStart {
    id: NodeId,
    nonce: u64,
}

impl MemberStart {
    fn of(peer: &Peer) -> Self {
        Self { id: peer.id, nonce: peer.nonce }
    }
}

impl From<&Header> for MemberStart {
    fn from(header: &Header) -> Self {
        Self { id: header.sender, nonce: header.nonce }
    }
}

#[cfg(test)]
mod tests {
    use super::senders::SESSIONS_MAX;
    use proptest::prelude::*;
    use tidings_core::identity::replay_window::WINDOW;

    use super::*;
    use crate::trust::keys::ClusterKey;
    use tidings_core::membership::{Epoch, Generation};

    const CLUSTER: &str = "prod";
    const SALT: u32 = 0x0102_0304;

    fn key(byte: u8) -> ClusterKey {
        ClusterKey::new([byte; 32])
    }

    fn ring(byte: u8) -> Keyring {
        Keyring::new(key(byte)).unwrap()
    }

    fn peer(id: u64, epoch: Epoch) -> Peer {
        let addr = "127.0.0.1:7900".parse().unwrap();
        Peer { id: NodeId(id), addr, generation: Generation::first(epoch), nonce: 1_000 * id + epoch }
    }

    fn seal_of(me: &Peer, ring: Option<&Keyring>, plaintext: Plaintext) -> Seal {
        Seal::new(CLUSTER, me, ring, plaintext, Time::ZERO)
    }

    /// The seal of member `id` with key `byte`.
    fn keyed(id: u64, byte: u8) -> Seal {
        seal_of(&peer(id, 1), Some(&ring(byte)), Plaintext::Refuse)
    }

    fn clear(from: &Peer, kind: DatagramKind, counter: u64, body: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        Header::new(kind, cluster_tag(CLUSTER), from, counter).write(&mut bytes);
        bytes.extend_from_slice(body);
        bytes
    }

    fn gossip(from: &mut Seal, me: &Peer, to: &Peer, counter: u64) -> Vec<u8> {
        let mut bytes = clear(me, DatagramKind::Gossip, counter, b"news");
        from.seal(Some(to.nonce), SALT, &mut bytes).unwrap();
        bytes
    }

    fn hello(from: &mut Seal, me: &Peer, counter: u64) -> Vec<u8> {
        let mut bytes = clear(me, DatagramKind::Hello, counter, b"who are you?");
        from.seal(None, SALT, &mut bytes).unwrap();
        bytes
    }

    /// Opens a copy, so that a test can deliver the same datagram again, and returns the body. The node knows the
    /// sender.
    fn open(seal: &mut Seal, bytes: &[u8]) -> Result<Vec<u8>, OpenError> {
        open_knowing(seal, bytes, Header::read(bytes).ok().map(|(header, _)| header.nonce))
    }

    /// Opens a copy at a node that knows the sender by the nonce `known`.
    fn open_knowing(seal: &mut Seal, bytes: &[u8], known: Option<u64>) -> Result<Vec<u8>, OpenError> {
        let mut copy = bytes.to_vec();
        seal.open(&mut copy, |_| known).map(|opened| opened.bytes[HEADER_BYTES..].to_vec())
    }

    fn problem(result: Result<Vec<u8>, OpenError>) -> KeyProblem {
        match result {
            Err(OpenError::Key { problem, .. }) => problem,
            other => panic!("{other:?}"),
        }
    }

    /// These bytes must never change: other bytes would need a new wire version.
    #[test]
    fn a_sealed_datagram_of_version_1_is_these_bytes() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let bytes = gossip(&mut keyed(1, 7), &a, &b, 0x0102_0304_0506);
        let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(
            hex,
            "01012242084e340100000000000000e9030000000000000605040302010e14ce1360167fb6c8e08243b36a4c06fb83497501020304"
        );
        assert_eq!(open(&mut keyed(2, 7), &bytes).unwrap(), b"news");
    }

    /// A virtual machine that is restored continues with the key and the counter of its snapshot. So it can seal two
    /// texts with the same key and counter.
    #[test]
    fn two_texts_with_one_counter_do_not_share_a_key_stream() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let sealed = [(1, b"news"), (2, b"lies")].map(|(salt, text)| {
            let mut bytes = clear(&a, DatagramKind::Gossip, 5, text);
            keyed(1, 7).seal(Some(b.nonce), salt, &mut bytes).unwrap();
            bytes[HEADER_BYTES..HEADER_BYTES + 4].to_vec()
        });
        let differences = |one: &[u8], other: &[u8]| one.iter().zip(other).map(|(a, b)| a ^ b).collect::<Vec<_>>();
        assert_ne!(differences(&sealed[0], &sealed[1]), differences(b"news", b"lies"));
    }

    #[test]
    fn what_is_sealed_opens_at_its_receiver_alone() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let mut ours = keyed(1, 7);
        let bytes = gossip(&mut ours, &a, &b, 1);
        assert!(!bytes.windows(4).any(|four| four == b"news"), "the body is not in clear");
        assert_eq!(bytes.len(), HEADER_BYTES + 4 + SEAL_BYTES);
        assert_eq!(open(&mut keyed(2, 7), &bytes).unwrap(), b"news");

        let forged = KeyProblem::DoesNotOpen { id: key(7).id() };
        let mut another = keyed(3, 7);
        assert_eq!(problem(open(&mut another, &bytes)), forged);
        let mut restarted = seal_of(&peer(2, 2), Some(&ring(7)), Plaintext::Refuse);
        assert_eq!(problem(open(&mut restarted, &bytes)), forged);
        assert_eq!((another.stats().sessions, restarted.stats().refused_forged), (0, 1));
    }

    #[test]
    fn a_repeat_is_dropped_and_a_late_one_within_the_window_is_not() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let (mut ours, mut theirs) = (keyed(1, 7), keyed(2, 7));
        let sent: Vec<_> = (1..=3_000).map(|counter| gossip(&mut ours, &a, &b, counter)).collect();
        let order = [1, 5, 3, 2_000, 1_999, 2_000 - WINDOW + 1, 2_999];
        for counter in order {
            assert!(open(&mut theirs, &sent[counter as usize - 1]).is_ok(), "{counter}");
        }
        for counter in order.into_iter().chain([4, 2_999 - WINDOW]) {
            assert_eq!(open(&mut theirs, &sent[counter as usize - 1]), Err(OpenError::Repeat), "{counter}");
        }
        assert_eq!(theirs.stats().refused_repeats, 9);
    }

    #[test]
    fn a_hello_opens_anywhere_but_leaves_nothing_behind() {
        let a = peer(1, 1);
        let (mut ours, mut theirs) = (keyed(1, 7), keyed(2, 7));
        let bytes = hello(&mut ours, &a, 1);
        assert!(open(&mut theirs, &bytes).is_ok());
        assert!(open(&mut theirs, &bytes).is_ok(), "a stranger's hello may come twice");
        assert_eq!(theirs.stats().sessions, 0);
        // The gossip proves that the sender knows the receiver's nonce. From then on, its repeated Hellos are
        // recognized.
        let news = gossip(&mut ours, &a, &peer(2, 1), 2);
        assert!(open(&mut theirs, &news).is_ok());
        let again = hello(&mut ours, &a, 3);
        assert!(open(&mut theirs, &again).is_ok());
        assert_eq!(open(&mut theirs, &again), Err(OpenError::Repeat));
    }

    #[test]
    fn a_hello_is_never_taken_for_gossip_nor_gossip_for_a_hello() {
        let (a, b) = (peer(1, 1), Peer { nonce: 0, ..peer(2, 1) });
        let mut theirs = Seal::new(CLUSTER, &b, Some(&ring(7)), Plaintext::Refuse, Time::ZERO);
        let mut bytes = hello(&mut keyed(1, 7), &a, 1);
        bytes[0] = DatagramKind::Gossip as u8;
        assert_eq!(problem(open(&mut theirs, &bytes)), KeyProblem::DoesNotOpen { id: key(7).id() });
    }

    #[test]
    fn nothing_opens_twice_whatever_start_of_its_sender_the_node_knows() {
        let (old, new, b) = (peer(1, 1), peer(1, 2), peer(2, 1));
        let mut theirs = keyed(2, 7);
        let mut renewed = seal_of(&new, Some(&ring(7)), Plaintext::Refuse);
        let mut outdated = keyed(1, 7);
        let mut sent = Vec::new();
        let mut arrive = |theirs: &mut Seal, bytes: Vec<u8>, known: Option<u64>| {
            assert!(open_knowing(theirs, &bytes, known).is_ok(), "the node is to hear of it");
            sent.push(bytes);
            for repeat in &sent {
                assert_eq!(open_knowing(theirs, repeat, known), Err(OpenError::Repeat), "known: {known:?}");
            }
            theirs.stats().sessions
        };
        let mut of_old = |counter| gossip(&mut outdated, &old, &b, counter);
        let mut of_new = |counter| gossip(&mut renewed, &new, &b, counter);
        assert_eq!(arrive(&mut theirs, of_old(3), None), 0, "a stranger leaves no session");
        assert_eq!(arrive(&mut theirs, of_old(4), Some(old.nonce)), 1);
        assert_eq!(arrive(&mut theirs, of_new(1), Some(old.nonce)), 1);
        assert_eq!(arrive(&mut theirs, of_new(2), Some(new.nonce)), 1);
        assert_eq!(arrive(&mut theirs, of_old(6), Some(new.nonce)), 1, "the node should tell it that it was replaced");
        // The old start continues after the new one has ended, and its counters continue to grow.
        let late = of_old(7);
        assert_eq!(arrive(&mut theirs, of_old(70), Some(old.nonce)), 1);
        assert!(open_knowing(&mut theirs, &late, Some(old.nonce)).is_ok(), "late, but new");
        theirs.forget(NodeId(1));
        assert_eq!(arrive(&mut theirs, of_old(71), Some(old.nonce)), 1);
        assert_eq!(open_knowing(&mut theirs, &late, Some(old.nonce)), Err(OpenError::Repeat));
    }

    #[test]
    fn the_wrong_key_no_key_and_no_seal_are_told_apart() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let sealed = gossip(&mut keyed(1, 7), &a, &b, 1);
        let plain = clear(&a, DatagramKind::Gossip, 1, b"news");
        assert_eq!(problem(open(&mut keyed(2, 8), &sealed)), KeyProblem::Unknown { id: key(7).id() });
        let mut keyless = seal_of(&b, None, Plaintext::Refuse);
        assert_eq!(problem(open(&mut keyless, &sealed)), KeyProblem::NoKey { id: key(7).id() });
        assert_eq!(open(&mut keyless, &plain).unwrap(), b"news");
        let mut theirs = keyed(2, 7);
        assert_eq!(problem(open(&mut theirs, &plain)), KeyProblem::Clear);
        assert_eq!(theirs.stats().refused_clear, 1);
    }

    #[test]
    fn a_twin_id_does_not_make_a_wrong_key_right() {
        let twin = (0u16..).map(|n| {
            let mut bytes = [9; 32];
            bytes[..2].copy_from_slice(&n.to_le_bytes());
            ClusterKey::new(bytes)
        });
        let twin = twin.into_iter().find(|twin| twin.id() == key(7).id()).unwrap();
        let (a, b) = (peer(1, 1), peer(2, 1));
        let twins = Keyring::new(twin).unwrap();
        let mut theirs = Seal::new(CLUSTER, &b, Some(&twins), Plaintext::Refuse, Time::ZERO);
        let sealed = hello(&mut keyed(1, 7), &a, 1);
        let expected = OpenError::Key { problem: KeyProblem::DoesNotOpen { id: key(7).id() }, is_hello: true };
        assert_eq!(open(&mut theirs, &sealed), Err(expected));
    }

    #[test]
    fn a_cluster_of_the_same_tag_and_key_but_another_name_stays_out() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let mut foreign = Seal::new("other", &a, Some(&ring(7)), Plaintext::Refuse, Time::ZERO);
        // A cluster's tag has only 32 bits, so two names can have the same one. Here the header carries the tag of
        // `CLUSTER`.
        let bytes = gossip(&mut foreign, &a, &b, 1);
        assert_eq!(problem(open(&mut keyed(2, 7), &bytes)), KeyProblem::DoesNotOpen { id: key(7).id() });
    }

    #[test]
    fn of_another_cluster_or_version_only_the_header_is_handed_on() {
        let mut theirs = keyed(2, 7);
        for (at, byte) in [(3, 0xff), (1, 99)] {
            let mut bytes = gossip(&mut keyed(1, 7), &peer(1, 1), &peer(2, 1), 1);
            bytes[at] ^= byte;
            assert_eq!(open(&mut theirs, &bytes).unwrap(), b"");
        }
    }

    #[test]
    fn keys_rotate_without_a_datagram_lost() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let (mut ours, mut theirs) = (keyed(1, 7), keyed(2, 7));
        let mut both = ring(7);
        both.add(key(8)).unwrap();
        let first = gossip(&mut ours, &a, &b, 1);
        assert!(open(&mut theirs, &first).is_ok());
        theirs.set_keys(&both);
        ours.set_keys(&both);
        both.use_key(key(8).id()).unwrap();
        ours.set_keys(&both);
        let second = gossip(&mut ours, &a, &b, 2);
        let mut copy = second.clone();
        assert!(theirs.open(&mut copy, |_| Some(a.nonce)).unwrap().is_other_key, "it does not use the new one yet");
        assert_eq!(open(&mut theirs, &second), Err(OpenError::Repeat));
        assert_eq!(open(&mut theirs, &first), Err(OpenError::Repeat), "the window outlives the key");
        both.remove(key(7).id()).unwrap();
        theirs.set_keys(&both);
        assert!(open(&mut theirs, &gossip(&mut ours, &a, &b, 3)).is_ok());
        let late = gossip(&mut keyed(1, 7), &a, &b, 4);
        assert_eq!(problem(open(&mut theirs, &late)), KeyProblem::Unknown { id: key(7).id() });
    }

    #[test]
    fn encryption_is_turned_on_without_a_datagram_refused() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let ring = ring(7);
        let rounds = [
            (None, Plaintext::Refuse),
            (Some(&ring), Plaintext::AcceptAndSend),
            (Some(&ring), Plaintext::Accept),
            (Some(&ring), Plaintext::Refuse),
        ];
        // Members are restarted round by round, so any two members are at most one round apart.
        for (x, y) in (0..4).flat_map(|x| [(x, x), (x, (x + 1).min(3)), ((x + 1).min(3), x)]) {
            let mut ours = seal_of(&a, rounds[x].0, rounds[x].1);
            let mut theirs = seal_of(&b, rounds[y].0, rounds[y].1);
            let bytes = gossip(&mut ours, &a, &b, 1);
            assert_eq!(open(&mut theirs, &bytes).unwrap(), b"news", "from round {x} to round {y}");
            let stats = theirs.stats();
            let is_counted = y > 0 && x < 2;
            assert_eq!(stats.opened_clear, u64::from(is_counted), "from round {x} to round {y}");
        }
    }

    #[test]
    fn a_counter_that_does_not_grow_is_never_sealed() {
        let (a, b) = (peer(1, 1), peer(2, 1));
        let mut ours = keyed(1, 7);
        gossip(&mut ours, &a, &b, 5);
        let mut bytes = clear(&a, DatagramKind::Hello, 5, b"");
        assert_eq!(ours.seal(None, SALT, &mut bytes), Err(SealError::Counter { counter: 5, last: 5 }));
        let mut bytes = clear(&b, DatagramKind::Hello, 6, b"");
        assert_eq!(ours.seal(None, SALT, &mut bytes), Err(SealError::NotOurs));
        assert_eq!(ours.stats().not_sealed, 2);
    }

    #[test]
    fn refusals_are_in_clear_and_limited() {
        let me = peer(1, 1);
        let mut ours = keyed(1, 7);
        let refusals = (0..100).filter_map(|_| ours.refusal(&me, Time::ZERO)).count();
        assert_eq!(refusals, KEY_REFUSALS_PER_SECOND as usize);
        assert_eq!(ours.stats().refusals_limited, 100 - refusals as u64);
        let mut later = ours.refusal(&me, Time::from(std::time::Duration::from_secs(1))).unwrap();
        let before = later.clone();
        ours.seal(None, SALT, &mut later).unwrap();
        assert_eq!(later, before);
        assert!(open(&mut keyed(2, 8), &later).is_ok());
        // A refusal must not be larger than the datagram that it answers. The smallest sealed datagram consists of a
        // header and a seal.
        assert!(later.len() <= HEADER_BYTES + SEAL_BYTES, "{}", later.len());
    }

    #[test]
    fn members_without_number_cannot_grow_the_memory() {
        let b = peer(2, 1);
        let mut theirs = keyed(2, 7);
        let favourite = peer(u64::MAX >> 20, 1);
        let mut favourites = seal_of(&favourite, Some(&ring(7)), Plaintext::Refuse);
        for id in 0..SESSIONS_MAX as u64 + 500 {
            let peer = peer(10 + id, 1);
            let mut wild = seal_of(&peer, Some(&ring(7)), Plaintext::Refuse);
            assert!(open(&mut theirs, &gossip(&mut wild, &peer, &b, 1)).is_ok());
            if id % 64 == 0 {
                let news = gossip(&mut favourites, &favourite, &b, 1 + id);
                assert!(open(&mut theirs, &news).is_ok());
            }
        }
        for id in 0..500 {
            let peer = peer(1_000_000 + id, 1);
            let mut stranger = seal_of(&peer, Some(&ring(7)), Plaintext::Refuse);
            assert!(open_knowing(&mut theirs, &gossip(&mut stranger, &peer, &b, 1), None).is_ok());
        }
        assert_eq!(theirs.stats().other_starts, 1_001);
        let stats = theirs.stats();
        assert_eq!((stats.sessions, stats.sessions_evicted), (SESSIONS_MAX as u64, 501));
        assert!(
            theirs.senders.session(&MemberStart::of(&favourite)).is_some(),
            "a sender that is heard often is not forgotten"
        );
    }

    proptest! {
        #[test]
        fn whatever_is_changed_does_not_open(
            at in 0usize..(HEADER_BYTES + 4 + SEAL_BYTES),
            mask in 1u8..,
            cut in 0usize..30,
        ) {
            let (a, b) = (peer(1, 1), peer(2, 1));
            let bytes = gossip(&mut keyed(1, 7), &a, &b, 9);
            let mut theirs = keyed(2, 7);
            let mut changed = bytes.clone();
            changed[at] ^= mask;
            changed.truncate(bytes.len() - cut);
            let opened = open(&mut theirs, &changed);
            // The change can turn the datagram into a refusal, or into one of another cluster or version. The node gets
            // these datagrams, but does not use their body as gossip.
            let is_for_the_node = changed.len() >= HEADER_BYTES && (changed[0] == 4 || !(1..=3).contains(&changed[0])
                || at == 1 || (3..7).contains(&at));
            prop_assert!(opened.is_err() || is_for_the_node, "{opened:?}");
            prop_assert_eq!(theirs.stats().sessions, 0);
            prop_assert_eq!(theirs.stats().opened, 0);
        }

        #[test]
        fn any_bytes_are_refused_and_leave_nothing(
            bytes in proptest::collection::vec(any::<u8>(), 0..1_300),
            kind in 1u8..5,
        ) {
            let mut theirs = keyed(2, 7);
            let _ = open(&mut theirs, &bytes);
            let mut ours = clear(&peer(1, 1), DatagramKind::Gossip, 3, &bytes);
            (ours[0], ours[2]) = (kind, key(7).id());
            let _ = open(&mut theirs, &ours);
            prop_assert_eq!((theirs.stats().sessions, theirs.stats().opened), (0, 0));
        }
    }
}
