//! Certificates for tests of TLS.

use rcgen::{CertifiedKey, KeyPair};

/// A new certificate for `localhost` that signs itself, and its key.
pub fn localhost() -> CertifiedKey<KeyPair> {
    rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate")
}

/// The text of a PEM file.
pub fn pem(label: &str, der: &[u8]) -> String {
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", data_encoding::BASE64.encode(der))
}
