//! What the cipher needs to seal a datagram: keys, nonces, and associated data.

use ring::aead::{self, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::hkdf;

use super::MemberStart;
use crate::trust::keys::{ClusterKey, KeyId, Keyring};
use tidings_core::wire::HEADER_BYTES;

static CIPHER: &aead::Algorithm = &aead::AES_256_GCM;

/// The encryption keys that are derived from a keyring.
pub(super) struct SealKeys {
    pub(super) in_use: KeyId,
    /// The key with which this member seals.
    pub(super) own: LessSafeKey,
    all: Vec<SealKey>,
}

impl SealKeys {
    pub(super) fn new(ring: &Keyring, me: &MemberStart) -> Self {
        let all: Vec<_> = ring.keys().iter().map(SealKey::new).collect();
        let own = SealKey::new(ring.in_use()).opener(me);
        Self { in_use: ring.in_use().id(), own, all }
    }

    pub(super) fn find(&self, id: KeyId) -> Option<&SealKey> {
        self.all.iter().find(|key| key.id == id)
    }
}

/// A cluster key, prepared so that the keys of senders can be derived from it.
pub(super) struct SealKey {
    id: KeyId,
    pub(super) fingerprint: u64,
    root: hkdf::Prk,
}

impl SealKey {
    fn new(key: &ClusterKey) -> Self {
        let root = hkdf::Salt::new(hkdf::HKDF_SHA256, b"tidings seal 1").extract(key.secret());
        Self { id: key.id(), fingerprint: key.fingerprint(), root }
    }

    /// The key with which this start of a member seals.
    pub(super) fn opener(&self, start: &MemberStart) -> LessSafeKey {
        let (id, nonce) = (start.id.0.to_le_bytes(), start.nonce.to_le_bytes());
        let info: [&[u8]; 3] = [b"tidings seal v1", &id, &nonce];
        let key = self.root.expand(&info, CIPHER).expect("a key is far below what HKDF can give");
        LessSafeKey::new(UnboundKey::from(key))
    }
}

/// The associated data of a datagram: header, cluster name, receiver's nonce. The buffer is allocated once and used
/// again.
pub(super) struct AssociatedData(Vec<u8>);

impl AssociatedData {
    pub(super) fn new(cluster: &str) -> Self {
        let mut bytes = vec![0; HEADER_BYTES];
        // Other code limits cluster names to 128 bytes. Even for a longer name, these bytes would differ from those of
        // every other name.
        bytes.push(u8::try_from(cluster.len()).unwrap_or(u8::MAX));
        bytes.extend_from_slice(cluster.as_bytes());
        bytes.extend_from_slice(&[0; 8]);
        Self(bytes)
    }

    pub(super) fn of(&mut self, header: &[u8; HEADER_BYTES], receiver: u64) -> Aad<&[u8]> {
        self.0[..HEADER_BYTES].copy_from_slice(header);
        let nonce_at = self.0.len() - 8;
        self.0[nonce_at..].copy_from_slice(&receiver.to_le_bytes());
        Aad::from(&self.0)
    }
}

/// The nonce of the datagram with this counter.
pub(super) fn nonce_of(salt: u32, counter: u64) -> Nonce {
    let mut nonce = [0; aead::NONCE_LEN];
    nonce[..4].copy_from_slice(&salt.to_be_bytes());
    nonce[4..].copy_from_slice(&counter.to_be_bytes());
    Nonce::assume_unique_for_key(nonce)
}
