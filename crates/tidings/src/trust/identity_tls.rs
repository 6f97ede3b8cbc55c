//! The handshakes of a member with an identity. They always use its newest files and rules.
//!
//! Identities have a protocol name (ALPN) of their own. In the modes `sign` and `report`, a member also offers the
//! protocol of members without an identity, and prefers it, so that a wrong certificate breaks nothing yet.

use std::sync::Arc;

use quinn::Connection;
use quinn::crypto::rustls::HandshakeData;
use rustls::client::ResolvesClientCert;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use rustls::{CertificateError as TlsRefusal, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::tls::{HandshakeParts, alpn, provider};
use crate::identity::MemberIdentity;
use tidings_core::identity::{CertificateError, Certified};

/// Chooses this member's certificate, and checks that of the peer.
#[derive(Debug)]
pub(crate) struct IdentityTls {
    identity: Arc<MemberIdentity>,
    /// What a member without an identity uses; `None` in the mode `refuse`.
    of_key: Option<HandshakeParts>,
    key_protocol: Vec<u8>,
    identity_protocol: Vec<u8>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl IdentityTls {
    pub(super) fn new(identity: Arc<MemberIdentity>, of_key: Option<HandshakeParts>, cluster_tag: u32) -> Arc<Self> {
        Arc::new(Self {
            identity,
            of_key,
            key_protocol: alpn(cluster_tag),
            identity_protocol: format!("tidings-identity/1/{cluster_tag:08x}").into_bytes(),
            algorithms: provider().signature_verification_algorithms,
        })
    }

    pub(super) fn parts(self: &Arc<Self>) -> HandshakeParts {
        let of_key = self.of_key.as_ref().map(|_| self.key_protocol.clone());
        HandshakeParts {
            protocols: of_key.into_iter().chain([self.identity_protocol.clone()]).collect(),
            server_certificate: self.clone(),
            client_certificate: self.clone(),
            server_verifier: self.clone(),
            client_verifier: self.clone(),
        }
    }

    pub(crate) const fn identity(&self) -> &Arc<MemberIdentity> {
        &self.identity
    }

    /// The identity that the peer has proved; `None` if it has proved the cluster key. rustls does not tell a verifier
    /// the protocol, so only this shows that the certificate is of the kind that the protocol needs.
    pub(crate) fn proved_on(&self, connection: &Connection) -> Result<Option<Certified>, Error> {
        let chain = connection.peer_identity().and_then(|any| any.downcast::<Vec<CertificateDer<'static>>>().ok());
        let (leaf, rest) =
            chain.as_ref().and_then(|chain| chain.split_first()).ok_or(Error::NoCertificatesPresented)?;
        let protocol = connection.handshake_data().and_then(|any| any.downcast::<HandshakeData>().ok()?.protocol);
        match self.of_key.as_ref().filter(|_| protocol.as_ref() == Some(&self.key_protocol)) {
            Some(of_key) => of_key.client_verifier.verify_client_cert(leaf, rest, UnixTime::now()).map(|_| None),
            None => self.verify(leaf, rest, UnixTime::now()).map(Some),
        }
    }

    /// Each error becomes a TLS alert of its own, from which the peer learns the reason.
    fn verify(
        &self,
        leaf: &CertificateDer<'_>,
        rest: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<Certified, Error> {
        let chain: Vec<_> = [leaf].into_iter().chain(rest).collect();
        let refusal = match self.identity.files().authorities().verify(&chain, now.as_secs()) {
            Ok(certified) if self.identity.is_revoked(&certified) => TlsRefusal::Revoked,
            Ok(certified) => return Ok(certified),
            Err(CertificateError::UnknownAuthority) => TlsRefusal::UnknownIssuer,
            Err(CertificateError::Expired(_)) => TlsRefusal::Expired,
            Err(CertificateError::NotYetValid(_)) => TlsRefusal::NotValidYet,
            Err(_) => TlsRefusal::InvalidPurpose,
        };
        Err(refusal.into())
    }
}

impl ResolvesServerCert for IdentityTls {
    /// `None` becomes the alert `access_denied`, which tells the client that it needs an identity.
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let offers = |protocol: &[u8]| hello.alpn().is_some_and(|mut all| all.any(|one| one == protocol));
        match (offers(&self.key_protocol), &self.of_key) {
            (true, Some(of_key)) => of_key.server_certificate.resolve(hello),
            (true, None) if !offers(&self.identity_protocol) => None,
            _ => Some(self.identity.files().tls_key()),
        }
    }
}

impl ResolvesClientCert for IdentityTls {
    /// Only a server in the mode `refuse` names no authorities.
    fn resolve(&self, authorities: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        match self.of_key.as_ref().filter(|_| !authorities.is_empty()) {
            Some(of_key) => of_key.client_certificate.resolve(authorities, schemes),
            None => Some(self.identity.files().tls_key()),
        }
    }

    fn has_certs(&self) -> bool {
        true
    }
}

/// The methods that the verifiers of servers and of clients have in common.
macro_rules! verify_signatures {
    () => {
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
    };
}

impl ServerCertVerifier for IdentityTls {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        rest: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.of_key.as_ref().map(|of_key| of_key.server_verifier.verify_server_cert(leaf, rest, name, ocsp, now))
        {
            Some(Ok(verified)) => Ok(verified),
            _ => self.verify(leaf, rest, now).map(|_| ServerCertVerified::assertion()),
        }
    }

    verify_signatures!();
}

impl ClientCertVerifier for IdentityTls {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.of_key.as_ref().map_or(&[], |of_key| of_key.client_verifier.root_hint_subjects())
    }

    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        rest: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        match self.of_key.as_ref().map(|of_key| of_key.client_verifier.verify_client_cert(leaf, rest, now)) {
            Some(Ok(verified)) => Ok(verified),
            _ => self.verify(leaf, rest, now).map(|_| ClientCertVerified::assertion()),
        }
    }

    verify_signatures!();
}
