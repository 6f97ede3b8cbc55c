//! Which servers a client trusts, and how it proves its own identity.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::WantsClientCert;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ConfigBuilder, InconsistentKeys, RootCertStore, WantsVerifier};
use rustls_native_certs::ErrorKind;
use tidings::internal::tls::{PemError, certificates, private_key};

use super::any_certificate::AnyCertificate;
use super::is_resource_shortage;
use super::server_trust::{ServerTrust, webpki_cause};
use tidings::internal::tls::all_algorithms;

/// The keys that ring can use.
const KEY_KINDS: &str = "RSA of 2,048 to 4,096 bits, P-256, P-384 or Ed25519";

/// Why a client's files of TLS cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsSetupError {
    /// A file cannot be read, or is not PEM.
    #[error(transparent)]
    File(#[from] PemError),
    /// rustls refuses a certificate as an authority.
    #[error("authority {0:?}: {1}")]
    Authority(PathBuf, rustls::Error),
    /// The key does not fit the certificate.
    #[error("private key {:?}: {}", .0, key_problem(.1))]
    Key(PathBuf, rustls::Error),
    /// The process lacks descriptors or memory.
    #[error("the system's authorities cannot be read: {0}")]
    System(String),
}

/// Trusts the authorities in a PEM file, or else those of the system. `identity` names the PEM files of the client's
/// certificate and its key.
///
/// # Errors
/// The first file that cannot be used.
pub fn verifying_config(
    authority: Option<&Path>,
    identity: Option<&(PathBuf, PathBuf)>,
) -> Result<ClientConfig, TlsSetupError> {
    let verifier = match authority {
        Some(path) => ServerTrust::of(certificates(path, "authority")?)
            .map_err(|error| TlsSetupError::Authority(path.to_owned(), error))?,
        None => ServerTrust::of_roots(system_roots()?),
    };
    let builder = verifying_builder(verifier);
    let Some((certificate, key)) = identity else { return Ok(builder.with_no_client_auth()) };
    let identity = client_identity(certificates(certificate, "certificate")?, private_key(key)?);
    Ok(builder.with_client_cert_resolver(identity.map_err(|error| TlsSetupError::Key(key.clone(), error))?))
}

/// Like [`verifying_config`], for certificates that are read already.
pub fn verifying_config_of(
    authorities: Option<Vec<CertificateDer<'static>>>,
    identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
) -> Result<ClientConfig, String> {
    let builder = verifying_builder(match authorities {
        Some(authorities) => ServerTrust::of(authorities).map_err(|error| format!("the authority: {error}"))?,
        None => ServerTrust::of_roots(system_roots().map_err(|error| error.to_string())?),
    });
    let Some((chain, key)) = identity else { return Ok(builder.with_no_client_auth()) };
    let identity = client_identity(chain, key).map_err(|error| format!("the client's key: {}", key_problem(&error)))?;
    Ok(builder.with_client_cert_resolver(identity))
}

/// What to do about a failed handshake, if the error of rustls does not say so. It begins with a semicolon.
pub fn handshake_advice(error: &io::Error) -> String {
    use rustls::CertificateError::{
        UnsupportedSignatureAlgorithmContext, UnsupportedSignatureAlgorithmForPublicKeyContext,
    };
    use rustls::{AlertDescription, Error};

    let Some(error) = error.get_ref().and_then(|cause| cause.downcast_ref()) else { return String::new() };
    match (error, webpki_cause(error)) {
        (_, Some(webpki::Error::CaUsedAsEndEntity)) => {
            "; the server shows the certificate of an authority, so give exactly that one as the authority".to_owned()
        }
        (_, Some(webpki::Error::UnsupportedCertVersion)) => {
            "; the server's certificate has version 1, and so no names; make it again with a subjectAltName".to_owned()
        }
        (Error::AlertReceived(AlertDescription::HandshakeFailure), _) => {
            format!("; the server may need a client certificate, or its key is not {KEY_KINDS}")
        }
        (Error::AlertReceived(AlertDescription::DecryptError), _) => {
            "; check that the client's key is that of its certificate".to_owned()
        }
        (
            Error::InvalidCertificate(
                UnsupportedSignatureAlgorithmContext { .. } | UnsupportedSignatureAlgorithmForPublicKeyContext { .. },
            ),
            _,
        ) => format!("; the keys of the server and its authorities must be {KEY_KINDS}"),
        _ => String::new(),
    }
}

/// Accepts every server.
pub fn unverified_config() -> ClientConfig {
    let any = Arc::new(AnyCertificate(Arc::new(all_algorithms())));
    config_builder().dangerous().with_custom_certificate_verifier(any).with_no_client_auth()
}

fn config_builder() -> ConfigBuilder<ClientConfig, WantsVerifier> {
    let builder = ClientConfig::builder_with_provider(Arc::new(all_algorithms()));
    builder.with_safe_default_protocol_versions().expect("ring has cipher suites for the default versions")
}

fn verifying_builder(trust: ServerTrust) -> ConfigBuilder<ClientConfig, WantsClientCert> {
    config_builder().dangerous().with_custom_certificate_verifier(Arc::new(trust))
}

fn client_identity(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<Arc<SingleCertAndKey>, rustls::Error> {
    let identity = CertifiedKey::new(chain, all_algorithms().key_provider.load_private_key(key)?);
    match identity.keys_match() {
        Ok(()) | Err(rustls::Error::InconsistentKeys(InconsistentKeys::Unknown)) => {}
        // rustls cannot read a certificate of version 1, as `openssl x509 -req` makes it, but the server can.
        Err(error) if matches!(webpki_cause(&error), Some(webpki::Error::UnsupportedCertVersion)) => {}
        Err(error) => return Err(error),
    }
    Ok(Arc::new(identity.into()))
}

/// Words an error of [`client_identity`].
fn key_problem(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InconsistentKeys(_) => "it is not that of its certificate".to_owned(),
        rustls::Error::InvalidCertificate(why) => format!("its certificate cannot be used ({why}); make it again"),
        _ => format!("it must be {KEY_KINDS}"),
    }
}

/// A damaged certificate is left out: a handshake that needs it fails, and says so. A list that is incomplete only for
/// the moment is an error, because callers keep it.
fn system_roots() -> Result<RootCertStore, TlsSetupError> {
    let found = rustls_native_certs::load_native_certs();
    let is_shortage = |kind: &ErrorKind| matches!(kind, ErrorKind::Io { inner, .. } if is_resource_shortage(inner));
    if let Some(error) = found.errors.iter().find(|error| is_shortage(&error.kind)) {
        return Err(TlsSetupError::System(error.to_string()));
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(found.certs);
    Ok(roots)
}

#[cfg(test)]
mod tests {
    use tidings_test_support::certificates::{localhost, pem};

    use super::*;

    #[test]
    fn a_client_needs_a_usable_key_that_fits_but_its_certificate_may_have_version_1() {
        let (own, other, folder) = (localhost(), localhost(), tempfile::tempdir().unwrap());
        let config = |certificate: &[u8], key: &[u8]| {
            let files = (folder.path().join("crt"), folder.path().join("key"));
            std::fs::write(&files.0, pem("CERTIFICATE", certificate)).unwrap();
            std::fs::write(&files.1, pem("PRIVATE KEY", key)).unwrap();
            verifying_config(Some(&folder.path().join("ca")), Some(&files)).map_err(|error| error.to_string())
        };
        std::fs::write(folder.path().join("ca"), pem("CERTIFICATE", own.cert.der())).unwrap();
        let mut version_1 = own.cert.der().to_vec();
        let version = version_1.windows(5).position(|field| field == [0xa0, 3, 2, 1, 2]).unwrap();
        version_1[version + 4] = 0;

        assert!(config(&version_1, &own.signing_key.serialize_der()).is_ok());
        assert!(config(own.cert.der(), &other.signing_key.serialize_der()).unwrap_err().contains("its certificate"));
        assert!(config(b"damaged", &own.signing_key.serialize_der()).unwrap_err().contains("cannot be used"));
        assert!(config(own.cert.der(), b"of another kind").unwrap_err().contains("P-256, P-384"));
    }
}
