//! A certificate authority whose keys follow from their names. Ed25519 needs no randomness, so each run is the same.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, SanType, SigningKey};
use tidings_core::identity::{Attestation, Authorities, ClusterRules, SignedRules};
use xxhash_rust::xxh3::xxh3_128;

/// From 1970 until long after any simulation, in seconds.
pub(crate) const ALWAYS: Range<u64> = 0..1 << 37;

/// What comes before the seed of an Ed25519 key in PKCS #8 (RFC 8410).
const KEY_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// An authority of one cluster.
#[derive(Debug)]
pub(crate) struct SimulatedAuthority {
    issuer: Issuer<'static, KeyPair>,
    trusted: Authorities,
}

/// A certificate with its key.
#[derive(Debug)]
pub(crate) struct IssuedCertificate {
    der: Bytes,
    key: KeyPair,
    trusted: Authorities,
}

impl SimulatedAuthority {
    /// The authority that the members of a cluster trust.
    pub(crate) fn of(cluster: &str) -> Self {
        Self::named("trusted", cluster)
    }

    pub(crate) fn named(name: &str, cluster: &str) -> Self {
        let (mut params, key) = (valid_during(ALWAYS), key_of(name));
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let certificate = params.self_signed(&key).expect("Ed25519 signs anything");
        let trusted = Authorities::new(cluster, &[certificate.der()]).expect("webpki reads what rcgen writes");
        Self { issuer: Issuer::new(params, key), trusted }
    }

    /// Certifies an identity such as `service/web` for these seconds since 1970.
    pub(crate) fn issue(&self, identity: &str, valid: Range<u64>) -> IssuedCertificate {
        let (mut params, key) = (valid_during(valid), key_of(identity));
        let uri = format!("spiffe://{}/{identity}", self.trusted.cluster());
        params.subject_alt_names = vec![SanType::URI(uri.try_into().expect("checked names are ASCII"))];
        let certificate = params.signed_by(&key, &self.issuer).expect("Ed25519 signs anything");
        IssuedCertificate { der: certificate.der().to_vec().into(), key, trusted: self.trusted.clone() }
    }
}

impl IssuedCertificate {
    /// What its holder trusts: its own authority.
    pub(crate) fn authorities(&self) -> Authorities {
        self.trusted.clone()
    }

    pub(crate) fn attest(&self, message: &[u8]) -> Attestation {
        let signature = self.key.sign(message).expect("Ed25519 signs anything");
        Attestation { chain: vec![self.der.clone()], signature: signature.into() }
    }

    pub(crate) fn sign_rules(&self, rules: &ClusterRules) -> SignedRules {
        let json = serde_json::to_string(rules).expect("rules have a form in JSON");
        SignedRules { attestation: self.attest(&SignedRules::message_to_attest(self.trusted.cluster(), &json)), json }
    }
}

fn valid_during(seconds: Range<u64>) -> CertificateParams {
    let date = |unix_s| rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(unix_s);
    let mut params = CertificateParams::default();
    (params.not_before, params.not_after) = (date(seconds.start), date(seconds.end));
    params
}

fn key_of(name: &str) -> KeyPair {
    let half = xxh3_128(name.as_bytes()).to_le_bytes();
    KeyPair::try_from([KEY_PREFIX, &half, &half].concat()).expect("any 32 bytes are a seed")
}
