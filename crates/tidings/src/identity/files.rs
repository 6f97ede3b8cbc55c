//! Reads the folder of an identity, and signs with its key.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use ring::hkdf;
use rustls::SignatureScheme;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use zeroize::Zeroizing;

use super::IdentityError;
use crate::NODE_LOG;
use crate::host::clock::unix_s;
use crate::trust::key_file::mode_if_exposed;
use crate::trust::tls::all_algorithms;
use crate::trust::tls::{PemError, certificates, private_key, reset_secret};
use tidings_core::identity::{Attestation, Authorities, CertificateError, Certified, oddities_of};

/// One scheme of TLS 1.3 for each kind of key.
const SCHEMES: [SignatureScheme; 4] = [
    SignatureScheme::ED25519,
    SignatureScheme::ECDSA_NISTP256_SHA256,
    SignatureScheme::ECDSA_NISTP384_SHA384,
    SignatureScheme::RSA_PSS_SHA256,
];

const UNUSABLE_KEY: &str = "tls.key must be Ed25519, ECDSA with P-256 or P-384, or RSA with 2,048 to 4,096 bits";

/// A certificate with its key, and the authorities that its holder trusts.
#[derive(Debug)]
pub struct IdentityFiles {
    dir: PathBuf,
    key: Arc<CertifiedKey>,
    reset: hkdf::Prk,
    authorities: Authorities,
    certified: Certified,
}

/// What the three files hold, unchecked.
#[derive(PartialEq, Eq)]
pub(super) struct FolderContent {
    chain: Vec<CertificateDer<'static>>,
    key: Zeroizing<PrivateKeyDer<'static>>,
    authorities: Vec<CertificateDer<'static>>,
}

impl IdentityFiles {
    /// Reads and checks `tls.crt`, `tls.key` and `ca.crt` in a folder.
    ///
    /// # Errors
    /// A file cannot be read, the files do not belong together, or the certificate is not valid now.
    pub fn read(dir: impl AsRef<Path>, cluster: &str) -> Result<Self, IdentityError> {
        let files = FolderContent::read(dir.as_ref())?.parse(dir.as_ref(), cluster)?;
        files.log_warnings();
        let certified = files.authorities.verify(&files.key.cert, unix_s()).map_err(|error| files.refused(error))?;
        // This is no error, because Kubernetes mounts a Secret with the mode 644 by default.
        let key = files.dir.join("tls.key");
        if let Some(mode) = key.metadata().ok().as_ref().and_then(mode_if_exposed) {
            tracing::warn!(target: NODE_LOG, "other users can read {key:?} (mode {mode:03o}); chmod 600 it");
        }
        Ok(Self { certified, ..files })
    }

    /// The authorities in `ca.crt`.
    pub const fn authorities(&self) -> &Authorities {
        &self.authorities
    }

    /// What the certificate says.
    pub const fn certified(&self) -> &Certified {
        &self.certified
    }

    /// Signs a message with the key of the certificate.
    ///
    /// # Errors
    /// The key cannot sign, for example because the system gives no random bytes.
    pub fn attest(&self, message: &[u8]) -> Result<Attestation, IdentityError> {
        let signer = self.key.key.choose_scheme(&SCHEMES).ok_or_else(|| self.invalid(UNUSABLE_KEY))?;
        let signature = signer.sign(message).map_err(|error| self.invalid(error))?;
        let chain = self.key.cert.iter().map(|der| Bytes::copy_from_slice(der)).collect();
        Ok(Attestation { chain, signature: signature.into() })
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    pub(crate) fn tls_key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.key)
    }

    pub(crate) fn reset_secret(&self) -> hkdf::Prk {
        self.reset.clone()
    }

    /// What is wrong with the files, although they work.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let (own, trusted) = (self.dir.join("tls.crt"), self.dir.join("ca.crt"));
        let oddities = self.key.cert.iter().take(1).flat_map(|der| oddities_of(der));
        let oddities =
            oddities.map(|oddity| format!("the certificate in {own:?} breaks the rules of SPIFFE: {oddity}"));
        let members = self.authorities.members().map(|member| {
            format!(
                "{trusted:?} has the certificate of {member}, which is no authority and can issue nothing; remove it"
            )
        });
        oddities.chain(members).collect()
    }

    pub(crate) fn log_warnings(&self) {
        self.warnings().iter().for_each(|warning| tracing::warn!(target: NODE_LOG, "{warning}"));
    }

    /// Tells the end of an intermediate from that of the member's own certificate.
    pub(crate) fn refused(&self, error: CertificateError) -> IdentityError {
        let leaf_end = self.authorities.read_unverified(&self.key.cert).map_or(0, |leaf| leaf.not_after);
        match error {
            CertificateError::Expired(ago_s) if leaf_end >= unix_s() => self.invalid(format!(
                "an intermediate in tls.crt expired {ago_s} s ago; issue the certificate with a valid one"
            )),
            other if other.to_string().contains("tls.crt") => self.invalid(other),
            other => self.invalid(format!("tls.crt: {other}")),
        }
    }

    pub(crate) fn invalid(&self, problem: impl Display) -> IdentityError {
        invalid(&self.dir, problem)
    }
}

impl FolderContent {
    pub(super) fn read(dir: &Path) -> Result<Self, PemError> {
        // Kubernetes replaces all files at once through this link. Following it once gives files of one version.
        let version = dir.join("..data").canonicalize().ok().filter(|version| version.join("ca.crt").exists());
        let dir = version.as_deref().unwrap_or(dir);
        Ok(Self {
            chain: certificates(&dir.join("tls.crt"), "certificate")?,
            key: Zeroizing::new(private_key(&dir.join("tls.key"))?),
            authorities: certificates(&dir.join("ca.crt"), "authority")?,
        })
    }

    /// Checks that the key belongs to the certificate, but not that the certificate is valid.
    pub(super) fn parse(&self, dir: &Path, cluster: &str) -> Result<IdentityFiles, IdentityError> {
        let authorities = Authorities::new(cluster, &self.authorities);
        let authorities = authorities.map_err(|error| invalid(dir, format!("ca.crt: {error}")))?;
        let with_key = |chain: &[_]| CertifiedKey::from_der(chain.to_vec(), self.key.clone_key(), &all_algorithms());
        let key = match with_key(&self.chain) {
            Ok(key) => Arc::new(key),
            Err(rustls::Error::InconsistentKeys(_)) if self.chain.chunks(1).any(|one| with_key(one).is_ok()) => {
                return Err(invalid(
                    dir,
                    "the certificate of tls.key is not the first one in tls.crt; move it to the top",
                ));
            }
            Err(rustls::Error::InconsistentKeys(_)) => {
                return Err(invalid(dir, "tls.key is not the key of the first certificate in tls.crt"));
            }
            Err(_) => return Err(invalid(dir, UNUSABLE_KEY)),
        };
        let certified =
            authorities.read_unverified(&self.chain).map_err(|error| invalid(dir, format!("tls.crt: {error}")))?;
        let reset = reset_secret(self.key.secret_der()).map_err(|error| invalid(dir, error))?;
        Ok(IdentityFiles { dir: dir.to_owned(), key, reset, authorities, certified })
    }
}

fn invalid(dir: &Path, problem: impl Display) -> IdentityError {
    IdentityError::Invalid { dir: dir.to_owned(), problem: problem.to_string() }
}
