//! Random bytes from the operating system.

use std::hash::{BuildHasher as _, RandomState};
use std::time::{SystemTime, UNIX_EPOCH};

use ring::rand::{SecureRandom, SystemRandom};

/// The operating system gives no random bytes.
#[derive(Debug, thiserror::Error)]
#[error("the operating system gives no random bytes")]
pub(crate) struct NoRandomBytes;

/// Returns 64 random bits.
pub(crate) fn random() -> Result<u64, NoRandomBytes> {
    random_bytes().map(u64::from_le_bytes)
}

/// Returns random bytes that are fit for a secret key.
pub(crate) fn random_bytes<const N: usize>() -> Result<[u8; N], NoRandomBytes> {
    let mut bytes = [0; N];
    #[cfg(feature = "simulation")]
    if super::is_simulated() {
        crate::simulation::current::fill_randomly(&mut bytes);
        return Ok(bytes);
    }
    SystemRandom::new().fill(&mut bytes).map_err(|_| NoRandomBytes)?;
    Ok(bytes)
}

/// A seed for choices that need not be secret. It takes no system call.
pub(crate) fn seed_for(name: &str) -> u64 {
    if super::is_simulated() { random().unwrap_or_default() } else { RandomState::new().hash_one(name) }
}

/// Returns random bits for the nonce of a sealed datagram. They must not repeat when a virtual machine is restored from
/// a snapshot. Kernels that do not notice the restore (Linux before 5.18) may repeat their random bytes, so the clock's
/// nanoseconds are mixed in.
#[expect(clippy::disallowed_methods, reason = "used only for a nonce")]
pub(crate) fn salt() -> u32 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).ok().filter(|_| !super::is_simulated());
    let nanos = since.map_or(0, |since| since.subsec_nanos());
    // If the system returns no random bytes, the datagram's counter still makes nonces unique, except after a restore
    // from a snapshot.
    random().map_or(0, |random| random as u32) ^ nanos
}
