//! The certificate of the HTTPS server. Its files can be read again while the server runs.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arc_swap::ArcSwap;
use tokio_rustls::TlsAcceptor;

use super::config::{HTTP_LOG, HttpsFiles};
use super::counters::HttpCounters;
use tidings::internal::tls::{self, Https, PemError};
use tidings::internal::{CertificateEnd, warn_of_expiry};

/// The certificate in use, and the files it came from.
#[derive(Debug)]
pub struct ServerCertificate {
    files: HttpsFiles,
    client_authority: Option<PathBuf>,
    now: ArcSwap<Https>,
}

impl ServerCertificate {
    /// Reads the certificate for the first time.
    ///
    /// # Errors
    /// The files cannot be used.
    pub fn read(files: HttpsFiles, client_authority: Option<PathBuf>) -> Result<Self, PemError> {
        let now = ArcSwap::from_pointee(tls::https(&files.certificate, &files.key, client_authority.as_deref())?);
        Ok(Self { files, client_authority, now })
    }

    /// Reads the files again and returns whether the certificate changed. Handshakes in progress continue with the
    /// certificate that they began with.
    ///
    /// # Errors
    /// The files cannot be used, do not belong together, or have expired. The previous certificate stays in use.
    pub fn reload(&self, counters: &HttpCounters) -> Result<bool, PemError> {
        match self.read_replacement() {
            Ok(read) if read.chain == self.now.load().chain => {
                // The authority of clients may have changed.
                self.now.store(Arc::new(read));
                Ok(false)
            }
            Ok(read) => {
                self.now.store(Arc::new(read));
                self.publish_end(counters);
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

    /// Sets the gauge with the end of the certificate in use.
    pub fn publish_end(&self, counters: &HttpCounters) {
        counters.certificate_end.store(self.end().map_or(0, CertificateEnd::unix_seconds), Ordering::Relaxed);
    }

    /// Warns in the log when the end of the certificate in use is near. Never returns.
    pub async fn warn_of_expiry(self: Arc<Self>) {
        let advice = "clients of HTTPS need it, so renew it and send SIGHUP";
        warn_of_expiry(self.files.certificate.clone(), advice, || self.end()).await;
    }

    fn end(&self) -> Option<CertificateEnd> {
        CertificateEnd::of_chain(&self.now.load().chain)
    }

    /// Reads the files. An expired certificate is an error as long as the one in use is valid.
    fn read_replacement(&self) -> Result<Https, PemError> {
        let read = tls::https(&self.files.certificate, &self.files.key, self.client_authority.as_deref())?;
        let is_valid_now = !self.end().is_some_and(CertificateEnd::has_passed);
        match CertificateEnd::of_chain(&read.chain) {
            Some(end) if end.has_passed() && is_valid_now => Err(PemError::expired(&self.files.certificate, end)),
            _ => Ok(read),
        }
    }
}
