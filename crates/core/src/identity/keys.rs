//! The keys that a member draws at each start, and what it signs with them.

use std::fmt;

use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use x25519_dalek::{PublicKey, SharedSecret, StaticSecret};

use super::IdentityName;

/// The secret keys of one start of a member.
pub struct StartKeys {
    signing: Ed25519KeyPair,
    exchange: StaticSecret,
    public: PublicKeys,
}

/// The public halves of [`StartKeys`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct PublicKeys {
    pub(crate) signing: [u8; 32],
    pub(crate) exchange: [u8; 32],
}

/// An Ed25519 signature. It has two halves, because serde knows no longer arrays.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Signature(pub(crate) [[u8; 32]; 2]);

/// What a signature is for. One that was made for one purpose is invalid for all others.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Purpose {
    Record = 1,
    StatusUpdate = 2,
    HelloAnswer = 3,
    Message = 4,
}

impl StartKeys {
    /// Makes the keys from random bytes, which must be new for each start.
    pub fn new(signing_secret: &[u8; 32], exchange_secret: [u8; 32]) -> Self {
        let signing = Ed25519KeyPair::from_seed_unchecked(signing_secret).expect("any 32 bytes are a seed");
        let exchange = StaticSecret::from(exchange_secret);
        let public = PublicKeys {
            signing: signing.public_key().as_ref().try_into().expect("an Ed25519 key has 32 bytes"),
            exchange: PublicKey::from(&exchange).to_bytes(),
        };
        Self { signing, exchange, public }
    }

    /// What the key of the member's certificate must sign, at the start and at each renewal.
    pub fn message_to_attest(&self, cluster: &str) -> Vec<u8> {
        self.public.message_to_attest(cluster)
    }

    pub(crate) const fn public(&self) -> &PublicKeys {
        &self.public
    }

    pub(crate) fn sign(&self, purpose: Purpose, signer: &IdentityName, content: &[u8]) -> Signature {
        let signature = self.signing.sign(&signed_message(purpose, signer, content));
        Signature::read(signature.as_ref()).expect("an Ed25519 signature has 64 bytes")
    }

    /// Whether the secret with `other` depends on these keys. A point of low order gives zero (RFC 7748, section 6.1).
    pub(crate) fn can_agree_with(&self, other: &PublicKeys) -> bool {
        self.agree(other).was_contributory()
    }

    pub(super) fn agree(&self, other: &PublicKeys) -> SharedSecret {
        self.exchange.diffie_hellman(&other.exchange.into())
    }
}

impl fmt::Debug for StartKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StartKeys").field("public", &self.public).finish_non_exhaustive()
    }
}

impl PublicKeys {
    pub(crate) fn message_to_attest(&self, cluster: &str) -> Vec<u8> {
        [&b"tidings start keys 1\0"[..], &self.signing, &self.exchange, cluster.as_bytes()].concat()
    }

    pub(crate) fn has_signed(
        &self,
        purpose: Purpose,
        signer: &IdentityName,
        content: &[u8],
        signature: &Signature,
    ) -> bool {
        let key = UnparsedPublicKey::new(&ED25519, &self.signing);
        key.verify(&signed_message(purpose, signer, content), signature.bytes()).is_ok()
    }
}

impl Signature {
    pub(crate) const BYTES: usize = 64;

    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        let (first, second) = bytes.split_first_chunk()?;
        Some(Self([*first, second.try_into().ok()?]))
    }

    pub(crate) const fn bytes(&self) -> &[u8] {
        self.0.as_flattened()
    }
}

/// The identity is signed too. Otherwise another one could attest these keys, and claim what they have signed.
fn signed_message(purpose: Purpose, signer: &IdentityName, content: &[u8]) -> Vec<u8> {
    [&[purpose as u8], signer.as_str().as_bytes(), &[0], content].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_secret_is_agreed_with_a_point_of_low_order() {
        let [own, other] = [1, 2].map(|byte| StartKeys::new(&[byte; 32], [byte << 4; 32]));
        assert!(own.can_agree_with(other.public()));
        for first in [0, 1] {
            let exchange = std::array::from_fn(|at| if at == 0 { first } else { 0 });
            assert!(!own.can_agree_with(&PublicKeys { exchange, ..*other.public() }));
        }
    }
}
