//! Checks certificates against the trusted authorities, and reads their identities.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rustls_pki_types::{CertificateDer, TrustAnchor, UnixTime};
use serde::{Deserialize, Serialize};
use webpki::{ALL_VERIFICATION_ALGS, EndEntityCert, Error, KeyUsage};

use super::{IDENTITY_BYTES_MAX, IdentityName};

/// How far in the future a certificate may begin, because the clock of its authority may be ahead.
pub const CLOCK_SKEW_MAX: Duration = Duration::from_secs(300);

/// The most bytes of a certificate and its intermediates together, in DER.
pub const CHAIN_BYTES_MAX: usize = 16 * 1024;

/// A signature by the key of a certificate, with that certificate and its intermediates.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Attestation {
    /// The certificate and then its intermediates, in DER.
    pub chain: Vec<Bytes>,
    /// The signature, as TLS 1.3 makes it with that kind of key.
    pub signature: Bytes,
}

/// What a trusted authority has certified. Times are seconds since 1970.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Certified {
    /// The holder of the certificate.
    pub identity: IdentityName,
    /// When the certificate began.
    pub not_before: u64,
    /// When the certificate or one of its intermediates ends.
    pub not_after: u64,
}

/// Why a certificate gives no identity.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// No trusted authority has issued it.
    #[error("no authority in ca.crt has issued the certificate; add its authority there, or intermediates to tls.crt")]
    UnknownAuthority,
    /// It has expired, this many seconds ago.
    #[error("the certificate expired {0} s ago; renew it, or correct this machine's clock")]
    Expired(u64),
    /// It begins in this many seconds.
    #[error("the certificate begins in {0} s, and at most {CLOCK_SKEW_MAX:?} are allowed; correct the clocks")]
    NotYetValid(u64),
    /// It names no identity.
    #[error(
        "the certificate needs a SPIFFE id or a DNS name as a subject alternative name, without a wildcard and of at \
         most {IDENTITY_BYTES_MAX} bytes"
    )]
    NoIdentity,
    /// The chain has this many bytes.
    #[error("the certificate and its intermediates have {0} bytes, and the limit is {CHAIN_BYTES_MAX}; use fewer")]
    TooLarge(usize),
    /// The signature is not that of the certificate's key.
    #[error("the signature was not made with the key of the certificate")]
    WrongSignature,
    /// It may not be used by clients.
    #[error("the certificate's extended key usage lacks client authentication; issue it with clientAuth")]
    NotForClients,
    /// Anything else, in the words of webpki.
    #[error("the certificate is invalid: {0}")]
    Invalid(String),
}

/// The authorities that a member trusts.
#[derive(Clone, Debug)]
pub struct Authorities {
    cluster: Arc<str>,
    anchors: Arc<[TrustAnchor<'static>]>,
}

impl Authorities {
    /// Trusts these certificates, which are in DER.
    ///
    /// # Errors
    /// One of them cannot be read.
    pub fn new(cluster: &str, certificates: &[impl AsRef<[u8]>]) -> Result<Self, CertificateError> {
        let anchor = |der: &[u8]| webpki::anchor_from_trusted_cert(&der.into()).map(|anchor| anchor.to_owned());
        let anchors = certificates.iter().map(|der| anchor(der.as_ref())).collect::<Result<_, _>>().map_err(explain)?;
        Ok(Self { cluster: cluster.into(), anchors })
    }

    /// The name of the cluster.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// Checks a certificate and its intermediates at the time `unix_s`.
    ///
    /// # Errors
    /// See [`CertificateError`].
    pub fn verify(&self, chain: &[impl AsRef<[u8]>], unix_s: u64) -> Result<Certified, CertificateError> {
        self.verify_even_if_expired(chain, unix_s)?.unexpired(unix_s)
    }

    /// Checks that a certificate has signed `message`. The certificate may have expired.
    pub(crate) fn verify_attestation(
        &self,
        attestation: &Attestation,
        message: &[u8],
        unix_s: u64,
    ) -> Result<Certified, CertificateError> {
        let certified = self.verify_even_if_expired(&attestation.chain, unix_s)?;
        let der = CertificateDer::from(&*attestation.chain[0]);
        let leaf = EndEntityCert::try_from(&der).map_err(explain)?;
        let mut algorithms = ALL_VERIFICATION_ALGS.iter();
        let is_signed = algorithms.any(|one| leaf.verify_signature(*one, message, &attestation.signature).is_ok());
        if is_signed { Ok(certified) } else { Err(CertificateError::WrongSignature) }
    }

    /// What the first certificate of a chain says. Nothing is checked.
    ///
    /// # Errors
    /// The certificate cannot be read, or names no identity.
    pub fn read_unverified(&self, chain: &[impl AsRef<[u8]>]) -> Result<Certified, CertificateError> {
        let der = CertificateDer::from(chain.first().ok_or(CertificateError::NoIdentity)?.as_ref());
        let leaf = EndEntityCert::try_from(&der).map_err(explain)?;
        let spiffe = leaf.valid_uri_names().find(|uri| uri.starts_with("spiffe://"));
        let name = spiffe.or_else(|| leaf.valid_dns_names().next()).filter(|name| is_usable_name(name));
        let identity = IdentityName::new(&self.cluster, name.ok_or(CertificateError::NoIdentity)?);
        let (not_before, not_after) = validity(&leaf);
        Ok(Certified { identity, not_before, not_after })
    }

    fn verify_even_if_expired(&self, chain: &[impl AsRef<[u8]>], unix_s: u64) -> Result<Certified, CertificateError> {
        let bytes = chain.iter().map(|der| der.as_ref().len()).sum();
        if bytes > CHAIN_BYTES_MAX {
            return Err(CertificateError::TooLarge(bytes));
        }
        let mut certified = self.read_unverified(chain)?;
        if certified.not_before > unix_s.saturating_add(CLOCK_SKEW_MAX.as_secs()) {
            return Err(CertificateError::NotYetValid(certified.not_before - unix_s));
        }
        let chain: Vec<_> = chain.iter().map(|der| CertificateDer::from(der.as_ref())).collect();
        let leaf = EndEntityCert::try_from(&chain[0]).map_err(explain)?;
        let verify_at = |at| verify_path(&leaf, &self.anchors, &chain[1..], at);
        match verify_at(unix_s.max(certified.not_before).min(certified.not_after)) {
            Err(Error::CertExpired { not_after: of_intermediate, .. }) => {
                certified.not_after = of_intermediate.as_secs();
                verify_at(certified.not_after)
            }
            other => other,
        }
        .map_err(explain)?;
        Ok(certified)
    }
}

impl Certified {
    pub(crate) fn unexpired(self, unix_s: u64) -> Result<Self, CertificateError> {
        if self.not_after < unix_s { Err(CertificateError::Expired(unix_s - self.not_after)) } else { Ok(self) }
    }
}

/// An identity is shown to people, and its own name is a pattern in the policy.
fn is_usable_name(name: &str) -> bool {
    name.len() <= IDENTITY_BYTES_MAX && name.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'*')
}

fn verify_path(
    leaf: &EndEntityCert<'_>,
    anchors: &[TrustAnchor<'_>],
    intermediates: &[CertificateDer<'_>],
    unix_s: u64,
) -> Result<(), Error> {
    let at = UnixTime::since_unix_epoch(Duration::from_secs(unix_s));
    leaf.verify_for_usage(ALL_VERIFICATION_ALGS, anchors, intermediates, at, KeyUsage::client_auth(), None, None)
        .map(drop)
}

/// When a certificate begins and ends. webpki gives these times only in its errors.
fn validity(leaf: &EndEntityCert<'_>) -> (u64, u64) {
    let bound = |at| match verify_path(leaf, &[], &[], at) {
        Err(Error::CertNotValidYet { not_before: bound, .. } | Error::CertExpired { not_after: bound, .. }) => {
            bound.as_secs()
        }
        _ => 0,
    };
    (bound(0), bound(u64::MAX))
}

fn explain(error: Error) -> CertificateError {
    match error {
        // Two authorities may have the same name.
        Error::UnknownIssuer | Error::InvalidSignatureForPublicKey => CertificateError::UnknownAuthority,
        Error::RequiredEkuNotFoundContext(_) => CertificateError::NotForClients,
        other => CertificateError::Invalid(other.to_string()),
    }
}
