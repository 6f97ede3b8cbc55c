//! TLS connections to checked services. The server's certificate is verified with the authorities of the system, or any
//! certificate is accepted.

use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use rustls_native_certs::{Error, ErrorKind};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use super::is_resource_shortage;
use crate::checks::TlsVerification;

/// Opens a TLS connection to `host` over `stream`. `protocols` are the names of the allowed protocols (ALPN).
pub(super) async fn connect(
    tls: &TlsVerification,
    host: &str,
    stream: TcpStream,
    protocols: &[&[u8]],
) -> Result<TlsStream<TcpStream>, String> {
    let mut config = ClientConfig::clone(if tls.skips_verify { unverified_config()? } else { verified_config()? });
    config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
    let name = tls.server_name.as_deref().unwrap_or(host);
    let name = ServerName::try_from(name.to_owned()).map_err(|error| format!("{name:?}: {error}"))?;
    TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| format!("TLS: {error}"))
}

/// Returns a configuration that trusts the certificate authorities of the system. The authorities are read once per
/// process.
fn verified_config() -> Result<&'static ClientConfig, String> {
    static CONFIG: OnceLock<ClientConfig> = OnceLock::new();
    if let Some(config) = CONFIG.get() {
        return Ok(config);
    }
    let found = rustls_native_certs::load_native_certs();
    let lacks = |error: &&Error| matches!(&error.kind, ErrorKind::Io { inner, .. } if is_resource_shortage(inner));
    // An incomplete list of authorities must not be stored, because it would be used until the process ends.
    if let Some(error) = found.errors.iter().find(lacks) {
        return Err(format!("the system's authorities cannot be read: {error}"));
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.certs);
    let builder = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let builder = builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
    Ok(CONFIG.get_or_init(|| builder.with_root_certificates(roots).with_no_client_auth()))
}

fn unverified_config() -> Result<&'static ClientConfig, String> {
    static CONFIG: OnceLock<Result<ClientConfig, String>> = OnceLock::new();
    CONFIG
        .get_or_init(|| {
            let provider = Arc::new(ring::default_provider());
            let builder = ClientConfig::builder_with_provider(Arc::clone(&provider));
            let builder = builder.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
            let any = Arc::new(AnyCertificate(provider));
            Ok(builder.dangerous().with_custom_certificate_verifier(any).with_no_client_auth())
        })
        .as_ref()
        .map_err(String::clone)
}

/// Accepts any certificate, for checks with [`TlsVerification::skips_verify`].
///
/// The signature of the handshake is not verified either. It would only prove that the server has the key of a
/// certificate that any server can make, and rustls cannot read the key of a certificate of X.509 version 1.
#[derive(Debug)]
struct AnyCertificate(Arc<CryptoProvider>);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}
