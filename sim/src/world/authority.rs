//! A certificate authority whose keys follow from their names. Ed25519 needs no randomness, so each run is the same.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SanType, SigningKey};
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
    root: Bytes,
    /// Its own certificate, if it is an intermediate.
    chain: Vec<Bytes>,
    trusted: Authorities,
}

/// A certificate with its key.
#[derive(Debug)]
pub(crate) struct IssuedCertificate {
    chain: Vec<Bytes>,
    key: KeyPair,
    trusted: Authorities,
}

impl SimulatedAuthority {
    /// The authority that the members of a cluster trust.
    pub(crate) fn of(cluster: &str) -> Self {
        Self::named("trusted", cluster)
    }

    pub(crate) fn named(name: &str, cluster: &str) -> Self {
        let params = authority_params(name, ALWAYS);
        let key = key_of(name);
        let certificate = params.self_signed(&key).expect("Ed25519 signs anything");
        let trusted = Authorities::new(cluster, &[certificate.der()]).expect("webpki reads what rcgen writes");
        Self { issuer: Issuer::new(params, key), root: certificate.der().to_vec().into(), chain: Vec::new(), trusted }
    }

    /// An intermediate below this authority, for these seconds since 1970.
    pub(crate) fn intermediate(&self, name: &str, valid: Range<u64>) -> Self {
        let params = authority_params(name, valid);
        let key = key_of(name);
        let certificate = params.signed_by(&key, &self.issuer).expect("Ed25519 signs anything");
        let chain = [certificate.der().to_vec().into()].into_iter().chain(self.chain.clone()).collect();
        Self { issuer: Issuer::new(params, key), root: self.root.clone(), chain, trusted: self.trusted.clone() }
    }

    /// Certifies an identity such as `service/web` for these seconds since 1970.
    pub(crate) fn issue(&self, identity: &str, valid: Range<u64>) -> IssuedCertificate {
        let mut params = valid_during(valid);
        let key = key_of(identity);
        let uri = format!("spiffe://{}/{identity}", self.trusted.cluster());
        params.subject_alt_names = vec![SanType::URI(uri.try_into().expect("checked names are ASCII"))];
        let certificate = params.signed_by(&key, &self.issuer).expect("Ed25519 signs anything");
        let chain = [certificate.der().to_vec().into()].into_iter().chain(self.chain.clone()).collect();
        IssuedCertificate { chain, key, trusted: self.trusted.clone() }
    }
}

impl IssuedCertificate {
    /// Its holder trusts the roots of these authorities, in place of its own.
    pub(crate) fn trusting(self, authorities: &[&SimulatedAuthority]) -> Self {
        let roots: Vec<_> = authorities.iter().map(|authority| &authority.root).collect();
        Self { trusted: Authorities::new(self.trusted.cluster(), &roots).expect("they were read before"), ..self }
    }

    pub(crate) fn chain(&self) -> &[Bytes] {
        &self.chain
    }

    /// What its holder trusts.
    pub(crate) fn authorities(&self) -> Authorities {
        self.trusted.clone()
    }

    pub(crate) fn attest(&self, message: &[u8]) -> Attestation {
        let signature = self.key.sign(message).expect("Ed25519 signs anything");
        Attestation { chain: self.chain.clone(), signature: signature.into() }
    }

    pub(crate) fn sign_rules(&self, rules: &ClusterRules) -> SignedRules {
        let json = serde_json::to_string(rules).expect("rules have a form in JSON");
        SignedRules { attestation: self.attest(&SignedRules::message_to_attest(self.trusted.cluster(), &json)), json }
    }
}

fn authority_params(name: &str, valid: Range<u64>) -> CertificateParams {
    let mut params = valid_during(valid);
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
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
