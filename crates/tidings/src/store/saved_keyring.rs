//! The saved keyring: changes that were made in a running cluster are kept over a restart of the member. This module
//! knows files and keyrings, but not how keyrings spread.
//!
//! **Which ring is used after a restart.** The ring is saved together with the fingerprints of the keys that were
//! configured at that time. If the same keys are still configured, the saved ring is newer and is used as a whole, with
//! its added and without its removed keys. If other keys are configured, the operator has chosen them after the ring
//! was saved. Then only the configured keys are used, because a saved key may be the one that the operator wants to
//! shut out. The file of the saved ring is renamed, and replaces a file that was renamed for this reason earlier.

use std::fs;
use std::path::PathBuf;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use zeroize::Zeroizing;

use super::data_dir::{DataDir, DataDirError};
use super::state_file::{StateFile, reads_whole};
use crate::trust::keys::{ClusterKey, KeyId, Keyring};
use tidings_core::shared_sort::SharedSort as _;

/// The file of the saved keyring. Eight keys take a tenth of its size limit.
const KEYRING: StateFile = StateFile { name: "keyring.jsonl", bytes_max: 16 * 1024 };

/// The name that the file gets when its ring is no longer used, because other keys were configured.
const REPLACED: &str = "keyring.jsonl.replaced";

/// The keyring with which a member starts.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum KeyringChoice {
    /// The configured keyring, because none is saved or the saved one is not newer.
    Configured,
    /// The saved keyring.
    Saved(Keyring),
    /// The configured keyring, because other keys are configured than when the saved one was written. Contains the path
    /// of the saved keyring, which is not used.
    Replaced(PathBuf),
    /// The configured keyring, because the saved one is damaged.
    Lost,
}

impl DataDir {
    /// Chooses the keyring for this start: the configured keyring or the saved one. `now` is the time in unix seconds.
    ///
    /// # Errors
    /// See [`DataDirError`]; nothing was changed.
    pub(crate) fn ring(&mut self, configured: &Keyring, now: u64) -> Result<KeyringChoice, DataDirError> {
        let lost = self.lost();
        let entry = self.recover::<SavedKeyring>(KEYRING, now)?.pop();
        let Some((kept, was_configured)) = entry.as_ref().and_then(|entry| Some((entry.ring()?, &entry.configured)))
        else {
            let is_lost = entry.is_some() || self.lost() > lost;
            return Ok(if is_lost { KeyringChoice::Lost } else { KeyringChoice::Configured });
        };
        if configured.revision() >= kept.revision() {
            return Ok(KeyringChoice::Configured);
        }
        let names = fingerprints(configured);
        if names == *was_configured || names == self::fingerprints(&kept) {
            return Ok(KeyringChoice::Saved(kept));
        }
        let (path, to) = (self.path().join(KEYRING.name), self.path().join(REPLACED));
        // If the file of the saved ring cannot be renamed, it stays in place. It is not used in either case.
        Ok(KeyringChoice::Replaced(if fs::rename(&path, &to).is_ok() { to } else { path }))
    }

    /// Saves `ring`, and replaces the keyring that was saved before. Only the owner of the file can read it. Does
    /// nothing once the directory is closed.
    ///
    /// # Errors
    /// [`DataDirError::Io`]; the existing file is still complete.
    pub(crate) fn save_ring(&self, ring: &Keyring, configured: &Keyring) -> Result<(), DataDirError> {
        let keys = ring.keys().iter().map(|key| KeyText(key.secret_text())).collect();
        let (revision, in_use) = (ring.revision(), ring.in_use().id());
        self.write(KEYRING, &[SavedKeyring { configured: fingerprints(configured), revision, in_use, keys }])
    }

    /// Whether a keyring is saved.
    pub(crate) fn has_ring(&self) -> bool {
        self.path().join(KEYRING.name).exists()
    }
}

/// The fingerprints of a ring's keys: that of the key in use, then those of all keys, sorted.
fn fingerprints(ring: &Keyring) -> Vec<u64> {
    let mut all: Vec<u64> = ring.keys().iter().map(ClusterKey::fingerprint).collect();
    all.sort_shared();
    all.insert(0, ring.in_use().fingerprint());
    all
}

/// The only entry of the file. All keys are in one entry, because a ring that lost one of them would shut members out.
#[derive(Serialize, Deserialize)]
struct SavedKeyring {
    /// The fingerprints of the keys that were configured when the ring was saved, as [`fingerprints`] returns them.
    configured: Vec<u64>,
    revision: u64,
    in_use: KeyId,
    keys: Vec<KeyText>,
}

impl SavedKeyring {
    fn ring(&self) -> Option<Keyring> {
        let keys: Vec<ClusterKey> = self.keys.iter().map(|key| key.0.parse().ok()).collect::<Option<_>>()?;
        Keyring::restore(keys, self.in_use, self.revision).ok()
    }
}

/// The text of a key, which is overwritten when it is dropped.
struct KeyText(Zeroizing<String>);

impl Serialize for KeyText {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for KeyText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(|text| Self(Zeroizing::new(text)))
    }
}

/// Whether the bytes are a complete file of a saved keyring that this version can read. For fuzzing.
pub fn reads(bytes: &[u8]) -> bool {
    reads_whole::<SavedKeyring>(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings_core::membership::NodeId;

    const NOW: u64 = 1_700_000_000;

    fn key(byte: u8) -> ClusterKey {
        ClusterKey::new([byte; 32])
    }

    fn ring(bytes: &[u8]) -> Keyring {
        Keyring::restore(bytes.iter().map(|byte| key(*byte)), key(bytes[0]).id(), 0).unwrap()
    }

    /// A ring after a rotation: another key is in use, and the first one was removed.
    fn rotated() -> Keyring {
        Keyring::restore([key(2)], key(2).id(), 3).unwrap()
    }

    fn open(dir: &tempfile::TempDir) -> DataDir {
        DataDir::open("demo", dir.path(), NodeId(7), NOW).unwrap().0
    }

    fn kept() -> (tempfile::TempDir, DataDir) {
        let temporary = tempfile::tempdir().unwrap();
        let dir = open(&temporary);
        dir.save_ring(&rotated(), &ring(&[1])).unwrap();
        (temporary, dir)
    }

    #[test]
    fn without_a_kept_ring_the_configured_one_is_used() {
        let temporary = tempfile::tempdir().unwrap();
        assert_eq!(open(&temporary).ring(&ring(&[1]), NOW).unwrap(), KeyringChoice::Configured);
    }

    #[test]
    fn what_a_rotation_left_is_used_while_the_same_keys_are_configured() {
        let (_temporary, mut dir) = kept();
        assert_eq!(dir.ring(&ring(&[1]), NOW).unwrap(), KeyringChoice::Saved(rotated()));
        assert_eq!(dir.ring(&ring(&[2]), NOW).unwrap(), KeyringChoice::Saved(rotated()), "the key files caught up");
        assert!(dir.has_ring());
    }

    #[test]
    fn keys_configured_anew_shut_out_whoever_has_the_kept_ones() {
        let (temporary, mut dir) = kept();
        let KeyringChoice::Replaced(aside) = dir.ring(&ring(&[3]), NOW).unwrap() else { panic!("not replaced") };
        assert!(reads(&fs::read(aside).unwrap()), "nothing is lost");
        assert_eq!(dir.ring(&ring(&[3]), NOW).unwrap(), KeyringChoice::Configured);
        drop(dir);
        assert_eq!(
            open(&temporary).ring(&ring(&[1]), NOW).unwrap(),
            KeyringChoice::Configured,
            "nor does it come back"
        );
    }

    #[test]
    fn a_ring_that_the_program_kept_itself_is_not_set_back() {
        let (_temporary, mut dir) = kept();
        let newer = Keyring::restore([key(4)], key(4).id(), 5).unwrap();
        assert_eq!(dir.ring(&newer, NOW).unwrap(), KeyringChoice::Configured);
    }

    #[test]
    fn the_file_is_written_as_every_version_of_this_format_reads_it() {
        let golden = include_str!("../../../../tests/data-dir/keyring.jsonl");
        let (temporary, mut dir) = kept();
        let path = temporary.path().join(KEYRING.name);
        assert_eq!(fs::read_to_string(&path).unwrap(), golden);
        fs::write(path, golden).unwrap();
        assert_eq!(dir.ring(&ring(&[1]), NOW).unwrap(), KeyringChoice::Saved(rotated()));
    }

    #[test]
    fn a_damaged_ring_is_told_once_and_the_configured_one_is_used() {
        let (temporary, mut dir) = kept();
        let path = temporary.path().join(KEYRING.name);
        let other = fs::read_to_string(&path).unwrap().replace("\"revision\":3", "\"revision\":4");
        fs::write(&path, other).unwrap();
        assert_eq!(dir.ring(&ring(&[1]), NOW).unwrap(), KeyringChoice::Lost);
        assert_eq!((dir.ring(&ring(&[1]), NOW).unwrap(), dir.lost()), (KeyringChoice::Configured, 1));
    }
}
