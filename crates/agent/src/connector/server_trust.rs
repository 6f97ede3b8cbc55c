//! Verifies a TLS server as programs in Go do: by its chain, or because its own certificate is a trusted one.

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tidings::internal::tls::all_algorithms;

#[derive(Debug)]
pub(super) struct ServerTrust {
    roots: RootCertStore,
    /// The authorities that the user has named. `openssl req -x509` marks its certificate as an authority, and servers
    /// use it as their own all the same.
    named: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerTrust {
    pub(super) fn of(authorities: Vec<CertificateDer<'static>>) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        authorities.iter().try_for_each(|certificate| roots.add(certificate.clone()))?;
        Ok(Self { named: authorities, ..Self::of_roots(roots) })
    }

    pub(super) fn of_roots(roots: RootCertStore) -> Self {
        Self { roots, named: Vec::new(), algorithms: all_algorithms().signature_verification_algorithms }
    }
}

impl ServerCertVerifier for ServerTrust {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        match verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, self.algorithms.all) {
            Err(error) if lacks_only_a_chain(&error) && self.named.contains(certificate) => {}
            verified => verified?,
        }
        verify_server_name(&parsed, name).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// The cause of an error for which rustls has no name of its own.
pub(super) fn webpki_cause(error: &Error) -> Option<&webpki::Error> {
    let Error::InvalidCertificate(CertificateError::Other(other)) = error else { return None };
    other.0.downcast_ref()
}

/// Whether the error says only that no chain leads to the certificate. webpki checks its dates before that.
fn lacks_only_a_chain(error: &Error) -> bool {
    *error == CertificateError::UnknownIssuer.into()
        || matches!(webpki_cause(error), Some(webpki::Error::CaUsedAsEndEntity))
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;

    /// A certificate for `localhost`: as `openssl req -x509` makes it, or signed by an unknown authority.
    fn certificate(is_self_signed: bool, last_year: i32) -> CertificateDer<'static> {
        let (mut params, key) =
            (CertificateParams::new(["localhost".to_owned()]).unwrap(), KeyPair::generate().unwrap());
        params.not_after = date_time_ymd(last_year, 1, 1);
        if is_self_signed {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            return params.self_signed(&key).unwrap().into();
        }
        let mut authority = CertificateParams::default();
        authority.distinguished_name.push(rcgen::DnType::CommonName, "unknown");
        params.signed_by(&key, &Issuer::new(authority, KeyPair::generate().unwrap())).unwrap().into()
    }

    #[test]
    fn a_server_may_show_a_trusted_certificate_only_with_its_name_and_within_its_dates() {
        for is_self_signed in [true, false] {
            let [valid, expired, other] = [3000, 2000, 3000].map(|year| certificate(is_self_signed, year));
            let trust = ServerTrust::of(vec![valid.clone(), expired.clone()]).unwrap();
            let verify = |certificate, name: &'static str| {
                trust.verify_server_cert(certificate, &[], &name.try_into().unwrap(), &[], UnixTime::now())
            };
            assert!(verify(&valid, "localhost").is_ok());
            assert!(verify(&valid, "elsewhere").unwrap_err().to_string().contains("not valid for name"));
            assert!(verify(&expired, "localhost").unwrap_err().to_string().contains("expired"));
            assert!(verify(&other, "localhost").is_err());
        }
    }
}
