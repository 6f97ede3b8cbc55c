//! The keyring of a running member: how it is changed, how a change reaches other members, and which members lack a
//! key.
//!
//! Each change increments the ring's revision. Members exchange whole rings over streams, and the ring with the higher
//! revision replaces the other. This happens in two cases. An operator changes the ring: then it is sent to every
//! member at once. Or a member gets a datagram that is sealed with a key of its ring that it does not use: then one of
//! the two members has missed a change.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::keys::{ClusterKey, KeyId, KeyInfo, Keyring};
use super::seal::{Plaintext, Seal};
pub use super::tls::PemFiles;
use super::tls::{ClusterTls, DEVELOPMENT_KEY, PemError, TlsError};
use crate::identity::{IdentityError, MemberIdentity};
use tidings_core::effect::StreamFailure;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;
use tidings_core::wire::{KeyringMessage, WireError, decode_ring, encode_ring};

/// How many members are asked for their keyring at a time.
pub(crate) const KEY_ASKS_AT_ONCE: usize = 16;

/// For this time after a change of the keyring, a datagram that is sealed with another key of the ring causes no
/// exchange. The change is still spreading then, so no member has missed it yet.
const SETTLES_AFTER: Duration = Duration::from_secs(2);

/// Minimum time between two keyring exchanges with one address. It holds even if many datagrams that are sealed with
/// another key come from that address.
const EXCHANGE_AGAIN_AFTER: Duration = Duration::from_secs(10);

/// Limit on addresses with which the keyring is exchanged within [`EXCHANGE_AGAIN_AFTER`].
const EXCHANGES_MAX: usize = 64;

/// The keys and certificates with which members prove to each other that they belong to the cluster.
#[derive(Clone, Default, Debug)]
pub(crate) struct Trust {
    pub(crate) ring: Option<Keyring>,
    pub(crate) plaintext: Plaintext,
    pub(crate) pem: Option<PemFiles>,
    pub(crate) identity: Option<Arc<MemberIdentity>>,
}

impl Trust {
    /// Whether only members with an identity are accepted.
    pub(crate) fn needs_identities(&self) -> bool {
        self.identity.as_ref().is_some_and(|identity| identity.is_strict())
    }

    /// Whether there is a secret that other members must prove.
    pub(crate) fn has_secret(&self) -> bool {
        self.ring.is_some() || self.needs_identities()
    }

    /// The id of a member that has drawn or saved `drawn`.
    pub(crate) fn member_id(&self, drawn: NodeId) -> NodeId {
        self.identity.as_ref().map_or(drawn, |identity| identity.state().own.identity.member_id(drawn.0 as u32))
    }

    pub(crate) fn seal(&self, cluster: &str, me: &Peer, now: Time) -> Seal {
        let mode = self.identity.as_ref().map(|identity| identity.state().mode);
        Seal::new(cluster, me, self.ring.as_ref(), self.plaintext, now).with_identity_mode(mode)
    }

    /// Makes the TLS configuration for streams.
    pub(crate) fn tls(&self, cluster_tag: u32) -> Result<ClusterTls, TrustError> {
        let Some(identity) = &self.identity else { return self.tls_without_identity(cluster_tag) };
        let of_key = (!identity.is_strict()).then(|| self.tls_without_identity(cluster_tag)).transpose()?;
        Ok(ClusterTls::of_identity(identity, of_key, cluster_tag)?)
    }

    fn tls_without_identity(&self, cluster_tag: u32) -> Result<ClusterTls, TrustError> {
        if let Some(files) = &self.pem {
            return Ok(ClusterTls::from_pem(files, cluster_tag)?);
        }
        let Some(ring) = &self.ring else { return Ok(ClusterTls::mint(&DEVELOPMENT_KEY, cluster_tag)?) };
        let mut accepted: Vec<_> = ring.keys().iter().map(ClusterKey::secret).collect();
        if self.plaintext.is_accepted() {
            accepted.push(&DEVELOPMENT_KEY);
        }
        Ok(ClusterTls::mint_among(ring.in_use().secret(), &accepted, cluster_tag)?)
    }

    /// Whether a peer on a stream has proven that it has a key of this member's ring. Only then may it get the other
    /// keys.
    fn proves_keys(&self) -> bool {
        self.ring.is_some() && self.pem.is_none() && self.plaintext == Plaintext::Refuse
    }
}

/// Why the TLS configuration for streams could not be made.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    /// No certificate could be made.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The given certificates cannot be used.
    #[error(transparent)]
    Pem(#[from] PemError),
    /// The identity cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
}

/// A change of the keyring.
#[derive(Clone, Debug)]
pub(crate) enum KeyChange {
    Add(ClusterKey),
    Use(KeyId),
    Remove(KeyId),
    /// Fails as this change would, but changes nothing.
    DryRun(Box<Self>),
}

/// Why the keys were not changed or listed.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeysError {
    /// The member was started without a key.
    #[error("this member has no cluster key; it must be started with one")]
    NoKey,
    /// Streams do not prove that a peer has a cluster key, so keys cannot be changed while the member runs.
    #[error(
        "keys can be changed in a running cluster only if streams authenticate with them: not with certificates \
             of your own, and not while plaintext is accepted"
    )]
    NotProven,
    /// The ring has no key with this id.
    #[error("there is no key {id} in the ring")]
    Unknown {
        /// The id.
        id: KeyId,
    },
    /// The key is in use.
    #[error("key {id} is in use; use another before removing it")]
    InUse {
        /// The id.
        id: KeyId,
    },
    /// A different key in the ring has the same id.
    #[error("another key with the id {id} is in the ring; generate a key again")]
    SameId {
        /// The id.
        id: KeyId,
    },
    /// The ring is full.
    #[error("a ring holds {limit} keys at most; remove one")]
    TooMany {
        /// The limit.
        limit: usize,
    },
    /// The key is the development key, which is public.
    #[error("the development key is public and protects nothing; generate a key")]
    Public,
    /// The change could lock members out.
    #[error(
        "nothing was changed, because {} did not confirm key {needed} and could be locked out; bring back or forget \
         each such member, or force the change",
        named(members)
    )]
    #[non_exhaustive]
    Unconfirmed {
        /// The key that all members need for the change.
        needed: KeyId,
        /// The names of the members that did not confirm it.
        members: Vec<Arc<str>>,
    },
    /// The policy does not allow this member's identity to change keys. The text names the rule that is missing.
    #[error("{0}")]
    Forbidden(String),
    /// No certificate could be made from the new keyring. The old keyring stays in use.
    #[error("{0}")]
    Tls(Arc<str>),
    /// The member has stopped.
    #[error("the member has stopped: {0}")]
    Stopped(tidings_core::view::StopReason),
}

tidings_core::debug_as_message!(KeysError);

fn named(members: &[Arc<str>]) -> String {
    const NAMED_MAX: usize = 10;
    match members.split_at_checked(NAMED_MAX) {
        Some((first, more)) if !more.is_empty() => format!("{} and {} more", first.join(", "), more.len()),
        _ => members.join(", "),
    }
}

/// The keys of another member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberKeys {
    /// The member's id.
    pub id: NodeId,
    /// The member's name.
    pub name: Arc<str>,
    /// The address at which the member was asked for its keys.
    pub addr: SocketAddr,
    /// The member's keys, or why it did not answer.
    pub keys: Result<Vec<KeyInfo>, StreamFailure>,
}

/// The keys of this member and of all other present members.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeysStatus {
    /// The keys of this member.
    pub ours: Vec<KeyInfo>,
    /// The other present members, with the answers that they have just given.
    pub members: Vec<MemberKeys>,
}

impl KeysStatus {
    /// The members that do not have this key, or did not answer.
    pub fn lacking(&self, id: KeyId) -> impl Iterator<Item = &MemberKeys> {
        let ours = self.ours.iter().find(|key| key.id == id).map(|key| key.fingerprint);
        let has = move |keys: &Vec<KeyInfo>| keys.iter().any(|key| Some(key.fingerprint) == ours);
        self.members.iter().filter(move |member| !member.keys.as_ref().is_ok_and(has))
    }
}

/// The keyring of a running member, and when it was last changed and sent.
#[derive(Debug)]
pub(crate) struct Rotation {
    trust: Trust,
    cluster_tag: u32,
    changed: Time,
    exchanged_at: SortedMap<SocketAddr, Time>,
}

impl Rotation {
    pub(crate) fn new(trust: Trust, cluster_tag: u32, now: Time) -> Self {
        Self { trust, cluster_tag, changed: now, exchanged_at: SortedMap::new() }
    }

    pub(crate) const fn ring(&self) -> Option<&Keyring> {
        self.trust.ring.as_ref()
    }

    pub(crate) fn list(&self) -> Result<Vec<KeyInfo>, KeysError> {
        self.trust.ring.as_ref().map(Keyring::list).ok_or(KeysError::NoKey)
    }

    /// Returns the ring after `change`, and certificates for it. The member's ring is not changed yet.
    pub(crate) fn plan(&self, change: &KeyChange) -> Result<(Keyring, ClusterTls), KeysError> {
        let mut ring = self.trust.ring.clone().ok_or(KeysError::NoKey)?;
        if !self.trust.proves_keys() {
            return Err(KeysError::NotProven);
        }
        match change {
            KeyChange::Add(key) => ring.add(key.clone())?,
            KeyChange::Use(id) => ring.use_key(*id)?,
            KeyChange::Remove(id) => ring.remove(*id)?,
            KeyChange::DryRun(change) => return self.plan(change),
        }
        ring.revise();
        let tls = self.tls_for(&ring)?;
        Ok((ring, tls))
    }

    /// Returns another member's ring, and certificates for it, if that ring is newer than this member's.
    pub(crate) fn newer(&self, told: &Keyring) -> Option<(Keyring, ClusterTls)> {
        let ours = self.trust.ring.as_ref().filter(|_| self.trust.proves_keys())?;
        if !told.supersedes(ours) {
            return None;
        }
        let tls = self.tls_for(told).ok()?;
        Some((told.clone(), tls))
    }

    fn tls_for(&self, ring: &Keyring) -> Result<ClusterTls, KeysError> {
        let trust = Trust { ring: Some(ring.clone()), ..self.trust.clone() };
        trust.tls(self.cluster_tag).map_err(|error| KeysError::Tls(format!("cannot make certificates: {error}").into()))
    }

    pub(crate) fn take(&mut self, ring: Keyring, now: Time) {
        self.trust.ring = Some(ring);
        self.changed = now;
    }

    /// Encodes this member's ring for sending. Returns `None` if streams do not prove that a peer may get it.
    ///
    /// A ring with revision 0 is sent, too. No member takes it over, but members answer it with their own ring, which
    /// may be newer, and the status of the keys shows it.
    pub(crate) fn encoded_ring(&self) -> Option<bytes::Bytes> {
        let ring = self.trust.ring.as_ref().filter(|_| self.trust.proves_keys())?;
        let keys = ring.keys().iter().map(|key| *key.secret()).collect();
        encode_ring(&KeyringMessage { revision: ring.revision(), in_use: ring.in_use().id(), keys }).ok()
    }

    /// Whether a refusal for lack of a common key is expected, and needs no warning. This is so while keys are changed
    /// in the running cluster: a member that lacks the new key refuses datagrams until it has got the new ring.
    pub(crate) fn expects_refusals(&self) -> bool {
        self.trust.ring.as_ref().is_some_and(|ring| ring.revision() > 0 && ring.keys().len() > 1)
    }

    /// Whether to exchange keyrings with the address `to` now. Call this when a datagram from that address was sealed
    /// with a key of the ring that this member does not use.
    pub(crate) fn should_exchange(&mut self, to: SocketAddr, now: Time) -> bool {
        let is_settled = now.since(self.changed) >= SETTLES_AFTER;
        let is_over = |told: &Time| now.since(*told) >= EXCHANGE_AGAIN_AFTER;
        if !is_settled || !self.trust.proves_keys() || self.exchanged_at.get(&to).is_some_and(|told| !is_over(told)) {
            return false;
        }
        if self.exchanged_at.len() >= EXCHANGES_MAX {
            self.exchanged_at.retain(|_, told| !is_over(told));
        }
        let has_room = self.exchanged_at.len() < EXCHANGES_MAX;
        if has_room {
            self.exchanged_at.insert(to, now);
        }
        has_room
    }
}

/// Decodes a ring that another member has sent.
pub(crate) fn read_ring(bytes: &[u8]) -> Result<Keyring, WireError> {
    let told = decode_ring(bytes)?;
    let keys = told.keys.into_iter().map(ClusterKey::new);
    Keyring::restore(keys, told.in_use, told.revision).map_err(|_| WireError::Invalid("keyring"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_explained_only_while_keys_change_in_the_running_cluster() {
        let key = |byte| ClusterKey::new([byte; 32]);
        let explains = |keys: &[u8], revision| {
            let ring = Keyring::restore(keys.iter().map(|byte| key(*byte)), key(keys[0]).id(), revision).unwrap();
            let trust = Trust { ring: Some(ring), ..Trust::default() };
            Rotation::new(trust, 0, Time::ZERO).expects_refusals()
        };
        assert!(explains(&[1, 2], 1));
        assert!(!explains(&[1, 2], 0), "the keys were configured: a member that refuses lacks one of them");
        assert!(!explains(&[2], 3), "the rotation is over: a member that refuses has missed it");
        assert!(!Rotation::new(Trust::default(), 0, Time::ZERO).expects_refusals());
    }
}
