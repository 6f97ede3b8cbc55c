//! Cluster keys, which make a process a member, and the keyring of a member. This module knows neither datagrams nor
//! streams.

use std::fmt;
use std::str::FromStr;

use data_encoding::BASE64URL_NOPAD;
use ring::{digest, hkdf};
use xxhash_rust::xxh3::xxh3_64;
use zeroize::Zeroizing;

use super::rotate::KeysError;
use tidings_core::shared_sort::SharedSort as _;

/// The cluster key of members that are started without one.
///
/// It is public and protects nothing: every process that reaches the port of such a member can become a member. That is
/// why such members listen on loopback only. With this key, development needs no second, unauthenticated protocol.
pub(crate) const DEVELOPMENT_KEY: [u8; 32] = *b"tidings development key, public!";

/// Length of a key in bytes.
pub(crate) const KEY_BYTES: usize = 32;

/// Limit on keys in a ring: the key in use, the next key, and a few old keys that were not removed yet.
pub(crate) const KEYS_MAX: usize = 8;

/// How far the revision of another member's ring may be above that of this member's ring. A ring beyond that is
/// refused.
pub(crate) const REVISIONS_AHEAD_MAX: u64 = 1_000_000;

/// The start of every key's text. It means "tidings key, version 1".
pub(crate) const KEY_PREFIX: &str = "tdk1_";

/// Length of the checksum at the end of a key's text, in bytes.
const CHECKSUM_BYTES: usize = 4;

/// The short id of a key, 1 to 255. Every sealed datagram contains it. Equal keys have equal ids. Two different keys
/// have the same id in one of 255 cases, and then they cannot be in one ring.
pub type KeyId = u8;

/// A cluster key: 32 secret bytes. Every process that has them can be a member.
///
/// Neither `Debug` nor an error prints the bytes, and they are overwritten when the key is dropped.
///
/// The text of a key is `tdk1_`, then the unpadded URL-safe Base64 (RFC 4648, section 5) of the key and of the
/// first four bytes of its SHA-256. It has 53 characters. The checksum distinguishes a typing error from a wrong key.
#[derive(Clone, PartialEq, Eq)]
pub struct ClusterKey {
    bytes: Zeroizing<[u8; KEY_BYTES]>,
    id: KeyId,
    fingerprint: u64,
}

impl ClusterKey {
    /// Makes a new key from random bytes of the operating system.
    ///
    /// # Errors
    /// [`KeyError::Random`]: the operating system returned no random bytes.
    pub fn generate() -> Result<Self, KeyError> {
        let bytes = Zeroizing::new(crate::host::random::random_bytes().map_err(|_| KeyError::Random)?);
        Ok(Self::new(*bytes))
    }

    /// Makes a key from these bytes. They must come from a random generator; a password is not safe.
    pub fn new(bytes: [u8; KEY_BYTES]) -> Self {
        let bytes = Zeroizing::new(bytes);
        let mut public = [0; 9];
        let named = hkdf::Salt::new(hkdf::HKDF_SHA256, b"tidings key name 1").extract(&*bytes);
        named
            .expand(&[b"id and fingerprint"], NineBytes)
            .and_then(|name| name.fill(&mut public))
            .expect("nine bytes are far below what HKDF can give");
        let [id, fingerprint @ ..] = public;
        // Ids start at 1, because 0 marks an unencrypted datagram.
        Self { bytes, id: 1 + id % 255, fingerprint: u64::from_be_bytes(fingerprint) }
    }

    /// The short id of the key.
    pub const fn id(&self) -> KeyId {
        self.id
    }

    /// 64 bits that distinguish this key from all others and reveal nothing about its secret.
    pub const fn fingerprint(&self) -> u64 {
        self.fingerprint
    }

    /// The secret as text, for a key file. The text is overwritten when it is dropped.
    pub fn secret_text(&self) -> Zeroizing<String> {
        let mut bytes = Zeroizing::new([0; KEY_BYTES + CHECKSUM_BYTES]);
        bytes[..KEY_BYTES].copy_from_slice(&*self.bytes);
        bytes[KEY_BYTES..].copy_from_slice(&checksum(&self.bytes));
        let mut text = Zeroizing::new(String::with_capacity(TEXT_LEN));
        text.push_str(KEY_PREFIX);
        BASE64URL_NOPAD.encode_append(&*bytes, &mut text);
        text
    }

    /// The secret bytes.
    pub(crate) fn secret(&self) -> &[u8; KEY_BYTES] {
        &self.bytes
    }
}

/// Length of a key's text in characters.
const TEXT_LEN: usize = KEY_PREFIX.len() + (KEY_BYTES + CHECKSUM_BYTES) * 4 / 3;

struct NineBytes;

impl hkdf::KeyType for NineBytes {
    fn len(&self) -> usize {
        9
    }
}

fn checksum(key: &[u8; KEY_BYTES]) -> [u8; CHECKSUM_BYTES] {
    let digest = digest::digest(&digest::SHA256, key);
    *digest.as_ref().first_chunk().expect("SHA-256 has 32 bytes")
}

impl fmt::Debug for ClusterKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterKey(id {}, fingerprint {:016x})", self.id, self.fingerprint)
    }
}

impl FromStr for ClusterKey {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        let inside = text.strip_prefix(KEY_PREFIX).ok_or(KeyError::Prefix)?;
        if text.len() != TEXT_LEN {
            return Err(KeyError::Length { found: text.len() });
        }
        let mut bytes = Zeroizing::new([0; KEY_BYTES + CHECKSUM_BYTES]);
        BASE64URL_NOPAD.decode_mut(inside.as_bytes(), &mut *bytes).map_err(|_| KeyError::Characters)?;
        let (key, sum) = bytes.split_first_chunk::<KEY_BYTES>().expect("36 bytes hold 32");
        if sum != checksum(key) {
            return Err(KeyError::Checksum);
        }
        Ok(Self::new(*key))
    }
}

/// Why a text is no key, or no key could be made. No variant contains the text, because it may be nearly the secret.
#[derive(Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The operating system gives no random bytes.
    #[error("the operating system gives no random bytes")]
    Random,
    /// The text does not start with `tdk1_`.
    #[error("a cluster key begins with {KEY_PREFIX}")]
    Prefix,
    /// The text has the wrong length.
    #[error("the cluster key must have {TEXT_LEN} characters, not {found}; copy the whole key again")]
    Length {
        /// The length of the text in characters.
        found: usize,
    },
    /// The text contains characters that are not URL-safe Base64.
    #[error("the cluster key contains characters that are not URL-safe Base64; copy it again")]
    Characters,
    /// The checksum does not match, so the text is mistyped or damaged.
    #[error("the cluster key is damaged: its checksum does not match; copy it again")]
    Checksum,
}

tidings_core::debug_as_message!(KeyError);

/// A key of a ring without its secret, so that it can be displayed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct KeyInfo {
    /// The key's id.
    pub id: KeyId,
    /// The key's fingerprint.
    pub fingerprint: u64,
    /// Whether the member seals its datagrams with this key.
    pub is_in_use: bool,
}

impl fmt::Display for KeyInfo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:016x})", self.id, self.fingerprint)
    }
}

/// The keys of a member. The member seals what it sends with the key in use, and accepts all keys of the ring in what
/// it receives. A ring is never empty.
///
/// **Rotation**: add the new key at every member, then use it at every member, then remove the old key at every member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Keyring {
    keys: Vec<ClusterKey>,
    in_use: KeyId,
    revision: u64,
}

impl Keyring {
    /// Makes a ring that contains only `key`. The ring seals with this key.
    ///
    /// # Errors
    /// [`KeysError::Public`]: the key is the development key.
    pub fn new(key: ClusterKey) -> Result<Self, KeysError> {
        check_secret(&key)?;
        Ok(Self { in_use: key.id, keys: vec![key], revision: 0 })
    }

    /// Restores a ring that was saved, or received from another member. `in_use` is the id of the key in use.
    ///
    /// # Errors
    /// See [`KeysError`]. [`KeysError::Unknown`] means that there are no keys, or that `in_use` is not one of
    /// them.
    pub fn restore(
        keys: impl IntoIterator<Item = ClusterKey>,
        in_use: KeyId,
        revision: u64,
    ) -> Result<Self, KeysError> {
        let mut keys = keys.into_iter();
        let mut ring = Self::new(keys.next().ok_or(KeysError::Unknown { id: in_use })?)?;
        for key in keys {
            ring.add(key)?;
        }
        ring.use_key(in_use)?;
        ring.revision = revision;
        Ok(ring)
    }

    /// Adds a key to the ring, so that datagrams sealed with it are accepted. Does nothing if the ring already has it.
    ///
    /// # Errors
    /// [`KeysError::SameId`], [`KeysError::TooMany`], [`KeysError::Public`]; then nothing has changed.
    pub fn add(&mut self, key: ClusterKey) -> Result<(), KeysError> {
        check_secret(&key)?;
        if let Some(held) = self.find(key.id) {
            return if held == &key { Ok(()) } else { Err(KeysError::SameId { id: key.id }) };
        }
        if self.keys.len() >= KEYS_MAX {
            return Err(KeysError::TooMany { limit: KEYS_MAX });
        }
        self.keys.push(key);
        Ok(())
    }

    /// Seals datagrams with this key from now on.
    ///
    /// # Errors
    /// [`KeysError::Unknown`]; then nothing has changed.
    pub fn use_key(&mut self, id: KeyId) -> Result<(), KeysError> {
        if self.find(id).is_none() {
            return Err(KeysError::Unknown { id });
        }
        self.in_use = id;
        Ok(())
    }

    /// Removes a key, so that it is no longer accepted.
    ///
    /// # Errors
    /// [`KeysError::Unknown`], [`KeysError::InUse`]; then nothing has changed.
    pub fn remove(&mut self, id: KeyId) -> Result<(), KeysError> {
        if self.find(id).is_none() {
            return Err(KeysError::Unknown { id });
        }
        if self.in_use == id {
            return Err(KeysError::InUse { id });
        }
        self.keys.retain(|key| key.id != id);
        Ok(())
    }

    /// The key in use.
    pub fn in_use(&self) -> &ClusterKey {
        self.find(self.in_use).expect("the key in use is never removed")
    }

    /// The key with this id.
    pub fn find(&self, id: KeyId) -> Option<&ClusterKey> {
        self.keys.iter().find(|key| key.id == id)
    }

    /// All keys, in the order in which they were added.
    pub fn keys(&self) -> &[ClusterKey] {
        &self.keys
    }

    /// Returns all keys without their secrets.
    pub fn list(&self) -> Vec<KeyInfo> {
        let info =
            |key: &ClusterKey| KeyInfo { id: key.id, fingerprint: key.fingerprint, is_in_use: key.id == self.in_use };
        self.keys.iter().map(info).collect()
    }

    /// How often the ring was changed in the running cluster, at any member. A ring as it was configured has revision
    /// 0. It never replaces the ring of another member, so that members that are restarted one by one with new key
    /// files do not undo each other's change.
    pub const fn revision(&self) -> u64 {
        self.revision
    }

    /// Whether the revision of this ring is so far above that of `other` that it must be forged. With the highest
    /// possible revision, a forged ring would win against every later change.
    pub(crate) const fn is_too_far_ahead_of(&self, other: &Self) -> bool {
        self.revision > other.revision.saturating_add(REVISIONS_AHEAD_MAX)
    }

    /// Increments the revision, because the ring was changed in the running cluster.
    pub(crate) fn revise(&mut self) {
        self.revision = self.revision.saturating_add(1);
    }

    /// Whether this ring replaces `other`. The ring with the higher revision wins. If both revisions are equal, a hash
    /// of the rings decides, so that all members choose the same one.
    pub(crate) fn supersedes(&self, other: &Self) -> bool {
        self.revision > 0 && self.rank() > other.rank()
    }

    pub(crate) fn rank(&self) -> (u64, u64) {
        let mut names: Vec<u64> = self.keys.iter().map(|key| key.fingerprint).collect();
        names.sort_shared();
        names.push(self.in_use().fingerprint);
        let bytes: Vec<u8> = names.iter().flat_map(|name| name.to_le_bytes()).collect();
        (self.revision, xxh3_64(&bytes))
    }
}

fn check_secret(key: &ClusterKey) -> Result<(), KeysError> {
    if key.secret() == &DEVELOPMENT_KEY { Err(KeysError::Public) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn key(byte: u8) -> ClusterKey {
        ClusterKey::new([byte; KEY_BYTES])
    }

    /// Key files are used for years, so this text and these ids must not change. Another text format would need a new
    /// [`KEY_PREFIX`].
    #[test]
    fn the_text_and_the_names_of_a_key_are_these() {
        let key = key(7);
        assert_eq!(&*key.secret_text(), "tdk1_BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwdLsG-O");
        assert_eq!(format!("{key:?}"), "ClusterKey(id 34, fingerprint e3dea42221f72f6b)");
    }

    #[test]
    fn a_key_comes_back_from_its_text() {
        let key = ClusterKey::generate().unwrap();
        assert_eq!(key.secret_text().parse(), Ok(key));
    }

    #[test]
    fn a_slip_of_the_hand_is_told_from_a_key() {
        let text = key(1).secret_text();
        let parse = |text: &str| text.parse::<ClusterKey>().unwrap_err();
        assert_eq!(parse(""), KeyError::Prefix);
        assert_eq!(parse(&text[1..]), KeyError::Prefix);
        assert_eq!(parse(&text[..20]), KeyError::Length { found: 20 });
        assert_eq!(parse(&text.replace('A', "+")), KeyError::Characters);
        assert_eq!(parse(&text.replacen('A', "B", 1)), KeyError::Checksum);
    }

    #[test]
    fn no_debug_output_holds_the_secret() {
        let shown = format!("{:?}", Keyring::new(key(0xab)).unwrap());
        assert!(!shown.contains("171") && !shown.to_lowercase().contains("abab"), "{shown}");
    }

    #[test]
    fn a_ring_always_has_a_key_in_use() {
        let mut ring = Keyring::new(key(1)).unwrap();
        let (old, new) = (key(1).id(), key(2).id());
        assert_eq!(ring.remove(old), Err(KeysError::InUse { id: old }));
        assert_eq!(ring.use_key(new), Err(KeysError::Unknown { id: new }));
        ring.add(key(2)).unwrap();
        assert_eq!(ring.in_use(), &key(1), "what is added is not used before all have it");
        ring.use_key(new).unwrap();
        ring.remove(old).unwrap();
        assert_eq!(ring.list(), [KeyInfo { id: new, fingerprint: key(2).fingerprint(), is_in_use: true }]);
    }

    #[test]
    fn a_ring_has_a_limit_and_refuses_what_it_could_not_tell_apart() {
        let mut ring = Keyring::new(key(0)).unwrap();
        let mut refused = 0;
        for byte in 1..=255 {
            refused += usize::from(ring.add(key(byte)).is_err());
        }
        assert_eq!((ring.keys().len(), refused), (KEYS_MAX, 256 - KEYS_MAX));
        let twin = (0..=u8::MAX)
            .map(|byte| ClusterKey::new([byte; 32]))
            .find(|twin| ring.find(twin.id()).is_some_and(|held| held != twin));
        if let Some(twin) = twin {
            assert_eq!(ring.add(twin.clone()), Err(KeysError::SameId { id: twin.id() }));
        }
        assert_eq!(ring.add(key(0)), Ok(()), "a key that is there already is no change");
        assert_eq!(Keyring::new(ClusterKey::new(DEVELOPMENT_KEY)), Err(KeysError::Public));
    }

    #[test]
    fn the_ring_that_was_changed_later_wins_and_a_configured_one_never_does() {
        let mut ours = Keyring::new(key(1)).unwrap();
        let theirs = Keyring::new(key(2)).unwrap();
        assert!(!ours.supersedes(&theirs) && !theirs.supersedes(&ours));
        ours.add(key(2)).unwrap();
        ours.revise();
        assert!(ours.supersedes(&theirs) && !theirs.supersedes(&ours));
        let mut tied = theirs;
        tied.add(key(3)).unwrap();
        tied.revise();
        assert!(ours.supersedes(&tied) != tied.supersedes(&ours), "equal revisions are decided");
    }

    #[test]
    fn a_revision_that_was_made_up_is_told_from_one_that_was_missed() {
        let of = |revision| Keyring::restore([key(1)], key(1).id(), revision).unwrap();
        assert!(!of(REVISIONS_AHEAD_MAX).is_too_far_ahead_of(&of(0)));
        assert!(of(REVISIONS_AHEAD_MAX + 1).is_too_far_ahead_of(&of(0)));
        assert!(!of(u64::MAX).is_too_far_ahead_of(&of(u64::MAX - 1)));
    }

    proptest! {
        #[test]
        fn any_text_gives_a_key_or_an_error(text in ".{0,80}") {
            let _ = text.parse::<ClusterKey>();
            let _ = format!("{KEY_PREFIX}{text}").parse::<ClusterKey>();
        }
    }
}
