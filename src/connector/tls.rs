//! Which servers a client trusts, and how it proves its own identity.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::crypto::ring::default_provider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ConfigBuilder, InconsistentKeys, RootCertStore, WantsVerifier};
use rustls_native_certs::ErrorKind;
use tidings::trust::tls::{PemError, certificates, private_key};

use super::any_certificate::AnyCertificate;
use super::is_resource_shortage;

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
    #[error("private key {0:?}: {1}")]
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
    let builder = config_builder().with_root_certificates(authority.map_or_else(system_roots, roots_in)?);
    let Some((certificate, key)) = identity else { return Ok(builder.with_no_client_auth()) };
    let config = builder.with_client_auth_cert(certificates(certificate, "certificate")?, private_key(key)?);
    config.map_err(|error| TlsSetupError::Key(key.clone(), error))
}

/// Like [`verifying_config`], for certificates that are read already.
pub(crate) fn verifying_config_of(
    authorities: Option<Vec<CertificateDer<'static>>>,
    identity: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
) -> Result<ClientConfig, String> {
    let roots = match authorities {
        Some(authorities) => roots_of(authorities).map_err(|error| format!("the authority: {error}"))?,
        None => system_roots().map_err(|error| error.to_string())?,
    };
    let builder = config_builder().with_root_certificates(roots);
    let Some((chain, key)) = identity else { return Ok(builder.with_no_client_auth()) };
    let key = default_provider().key_provider.load_private_key(key);
    let identity = CertifiedKey::new(chain, key.map_err(|error| format!("the client's key: {error}"))?);
    // rustls cannot read a certificate of version 1, as `openssl x509 -req` makes it, but the server can.
    if identity.keys_match() == Err(InconsistentKeys::KeyMismatch.into()) {
        return Err("the client's key is not that of its certificate".to_owned());
    }
    Ok(builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity))))
}

/// Accepts every server.
pub(crate) fn unverified_config() -> ClientConfig {
    let any = Arc::new(AnyCertificate(Arc::new(default_provider())));
    config_builder().dangerous().with_custom_certificate_verifier(any).with_no_client_auth()
}

fn config_builder() -> ConfigBuilder<ClientConfig, WantsVerifier> {
    let builder = ClientConfig::builder_with_provider(Arc::new(default_provider()));
    builder.with_safe_default_protocol_versions().expect("ring has cipher suites for the default versions")
}

fn roots_in(path: &Path) -> Result<RootCertStore, TlsSetupError> {
    roots_of(certificates(path, "authority")?).map_err(|error| TlsSetupError::Authority(path.to_owned(), error))
}

fn roots_of(authorities: Vec<CertificateDer<'static>>) -> Result<RootCertStore, rustls::Error> {
    let mut roots = RootCertStore::empty();
    authorities.into_iter().try_for_each(|certificate| roots.add(certificate))?;
    Ok(roots)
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
