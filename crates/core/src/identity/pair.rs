//! Private datagrams: gossip that is encrypted with a key which only its sender and its receiver have.

use std::fmt;

use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};

use super::replay_window::ReplayWindow;
use super::{PublicKeys, StartKeys};
use crate::time::Time;
use crate::wire::{DatagramKind, HEADER_BYTES, Header};

/// The first byte of a private datagram. The rest of its header is that of gossip.
const PRIVATE_KIND: u8 = 0x05;

/// Whether a node has encrypted this datagram itself, so that a cluster key has no part in it.
pub fn is_private_datagram(datagram: &[u8]) -> bool {
    datagram.first() == Some(&PRIVATE_KIND)
}

/// The header of a private datagram, as that of gossip.
pub(crate) fn gossip_header(datagram: &[u8]) -> Option<Header> {
    let mut head = *datagram.first_chunk::<HEADER_BYTES>()?;
    head[0] = DatagramKind::Gossip as u8;
    Header::read(&head).ok().map(|(header, _)| header)
}

/// Why a private datagram was not opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PairError {
    Repeated,
    /// It is forged, or was meant for an earlier start of this member.
    DoesNotOpen,
}

/// The keys between this start of a member and one start of another.
pub(crate) struct PairKeys {
    sending: [u8; 32],
    receiving: [u8; 32],
    received: ReplayWindow,
}

impl PairKeys {
    pub(crate) fn new(own: &StartKeys, other: &PublicKeys) -> Self {
        let secret = Salt::new(HKDF_SHA256, b"tidings pair 1").extract(own.agree(other).as_bytes());
        let key = |from: &PublicKeys, to: &PublicKeys| {
            let mut key = [0; 32];
            let info = [&from.signing[..], &from.exchange, &to.signing, &to.exchange];
            secret.expand(&info, HKDF_SHA256).and_then(|bytes| bytes.fill(&mut key)).expect("one block of HKDF");
            key
        };
        Self { sending: key(own.public(), other), receiving: key(other, own.public()), received: ReplayWindow::new(0) }
    }

    /// Encrypts a datagram of gossip in place. Its counter makes the nonce unique. The time is a part of the nonce
    /// too, because a virtual machine that is restored from a snapshot repeats its counters.
    pub(crate) fn seal(&self, now: Time, datagram: &mut Vec<u8>) {
        let counter = gossip_header(datagram).expect("a built datagram has a header").counter;
        let salt = (now.as_nanos() as u32).to_le_bytes();
        datagram[0] = PRIVATE_KIND;
        let (head, body) = datagram.split_at_mut(HEADER_BYTES);
        let tag = cipher(&self.sending).seal_in_place_separate_tag(nonce(salt, counter), Aad::from(head), body);
        datagram.extend_from_slice(tag.expect("a datagram is far below what the cipher can seal").as_ref());
        datagram.extend_from_slice(&salt);
    }

    /// Returns the body of a private datagram with this header.
    pub(crate) fn open(&mut self, header: &Header, datagram: &[u8]) -> Result<Vec<u8>, PairError> {
        if !self.received.is_new(header.counter) {
            return Err(PairError::Repeated);
        }
        let (head, rest) = datagram.split_at(HEADER_BYTES);
        let (sealed, salt) = rest.split_last_chunk().ok_or(PairError::DoesNotOpen)?;
        let mut body = sealed.to_vec();
        let opened = cipher(&self.receiving).open_in_place(nonce(*salt, header.counter), Aad::from(head), &mut body);
        let len = opened.map_err(|_| PairError::DoesNotOpen)?.len();
        body.truncate(len);
        self.received.note(header.counter);
        Ok(body)
    }
}

impl fmt::Debug for PairKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PairKeys").finish_non_exhaustive()
    }
}

/// ChaCha20 has no key schedule, so a pair needs to keep only its 32 bytes.
fn cipher(key: &[u8; 32]) -> LessSafeKey {
    LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).expect("the key has 32 bytes"))
}

fn nonce(salt: [u8; 4], counter: u64) -> Nonce {
    let mut nonce = [0; 12];
    nonce[..4].copy_from_slice(&salt);
    nonce[4..].copy_from_slice(&counter.to_le_bytes());
    Nonce::assume_unique_for_key(nonce)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_datagram_opens_once_and_only_at_its_receiver() {
        let [a, b, c] = [1, 2, 3].map(|byte| StartKeys::new(&[byte; 32], [byte << 4; 32]));
        let mut datagram = [&[1; HEADER_BYTES][..], b"news"].concat();
        PairKeys::new(&a, b.public()).seal(Time::ZERO, &mut datagram);
        let header = gossip_header(&datagram).unwrap();
        for (own, other) in [(&c, &a), (&b, &c), (&a, &b)] {
            assert_eq!(PairKeys::new(own, other.public()).open(&header, &datagram), Err(PairError::DoesNotOpen));
        }
        let mut receiver = PairKeys::new(&b, a.public());
        for at in 0..datagram.len() {
            let mut changed = datagram.clone();
            changed[at] ^= 1;
            assert_eq!(receiver.open(&header, &changed), Err(PairError::DoesNotOpen));
        }
        assert_eq!(receiver.open(&header, &datagram).unwrap(), b"news");
        assert_eq!(receiver.open(&header, &datagram), Err(PairError::Repeated));
    }
}
