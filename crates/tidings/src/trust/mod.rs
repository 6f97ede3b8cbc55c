//! What keeps other processes out of a cluster: its keys, the encryption of datagrams, and the certificates of streams.

pub mod expiry;
pub(crate) mod identity_tls;
pub mod key_file;
pub mod keys;
pub mod rotate;
pub mod seal;
pub mod tls;
