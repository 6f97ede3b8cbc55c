//! The certificate of the HTTPS server. Its files can be read again while the server runs.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arc_swap::ArcSwap;
use tokio_rustls::TlsAcceptor;

use super::config::{HTTP_LOG, HttpsFiles};
use super::counters::HttpCounters;
use tidings::trust::tls::{self, Https, PemError};

/// The certificate in use, and the files it came from.
#[derive(Debug)]
pub(crate) struct ServerCertificate {
    files: HttpsFiles,
    client_authority: Option<PathBuf>,
    now: ArcSwap<Https>,
}

impl ServerCertificate {
    /// Reads the certificate for the first time.
    ///
    /// # Errors
    /// The files cannot be used.
    pub(crate) fn read(files: HttpsFiles, client_authority: Option<PathBuf>) -> Result<Self, PemError> {
        let now = ArcSwap::from_pointee(tls::https(&files.certificate, &files.key, client_authority.as_deref())?);
        Ok(Self { files, client_authority, now })
    }

    /// Reads the files again and returns whether the certificate changed. Handshakes in progress continue with the
    /// certificate that they began with.
    ///
    /// # Errors
    /// The files cannot be used, or do not belong together. The previous certificate stays in use.
    pub(crate) fn reload(&self, counters: &HttpCounters) -> Result<bool, PemError> {
        match tls::https(&self.files.certificate, &self.files.key, self.client_authority.as_deref()) {
            Ok(read) if read.chain == self.now.load().chain => {
                // The authority of clients may have changed.
                self.now.store(Arc::new(read));
                Ok(false)
            }
            Ok(read) => {
                self.now.store(Arc::new(read));
                counters.certificates_loaded.fetch_add(1, Ordering::Relaxed);
                tracing::info!(target: HTTP_LOG, path = %self.files.certificate.display(), "a new certificate is in use");
                Ok(true)
            }
            Err(error) => {
                counters.certificates_refused.fetch_add(1, Ordering::Relaxed);
                tracing::warn!(target: HTTP_LOG, %error, "the certificate cannot be read again; the previous one stays in use");
                Err(error)
            }
        }
    }

    /// Returns an acceptor for the TLS handshake of the next connection. It uses the current certificate.
    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(Arc::clone(&self.now.load().config))
    }
}
