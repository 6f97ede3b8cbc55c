//! What keeps other processes out of a cluster: its keys, the encryption of datagrams, and the certificates of streams.

pub(crate) mod expiry;
pub(crate) mod identity_tls;
pub(crate) mod key_file;
pub(crate) mod keys;
pub(crate) mod rotate;
pub(crate) mod seal;
pub(crate) mod tls;
