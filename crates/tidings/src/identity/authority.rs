//! A small certificate authority in a folder, for `tidings ca`. All its keys are Ed25519.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use data_encoding::{BASE64, HEXLOWER};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType,
};
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom as _, SystemRandom};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};
use tidings_core::identity::{Authorities, CertificateError, Certified, IdentityName};
use tidings_core::text_file::read_text_file;
use zeroize::Zeroizing;

use crate::host::clock::unix_ms;
use crate::store::state_file::private;

/// How long an authority is valid, and a certificate at most: ten years.
const LIFETIME: Duration = Duration::from_secs(3_650 * 86_400);

/// The largest file in the folder of an authority.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// The most bytes of the name in `service/NAME`, and of the name of the cluster.
const NAME_BYTES_MAX: usize = 128;

/// What comes before the seed in PKCS #8 version 1 (RFC 8410). ring writes version 2, which OpenSSL 3.0 cannot read.
const KEY_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// Why no authority or certificate was made.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AuthorityError {
    /// An argument is wrong.
    #[error("{0}")]
    Invalid(String),
    /// This file of an authority would be overwritten.
    #[error("{0:?} exists, and an authority is never overwritten; name another folder")]
    Exists(PathBuf),
    /// A file of the authority is missing or damaged.
    #[error("cannot use {0:?}: {1}; the folder must be one that tidings ca init has made")]
    Unusable(PathBuf, String),
    /// A file cannot be written.
    #[error("cannot write {0:?}: {1}")]
    Write(PathBuf, io::Error),
    /// A key or a signature cannot be made.
    #[error("cannot make a certificate: {0}")]
    Signing(String),
}

/// Makes an authority in `dir`: the files `ca.key`, `ca.crt` and `cluster`.
///
/// # Errors
/// See [`AuthorityError`]. No existing file is changed.
pub fn init(cluster: &str, dir: impl AsRef<Path>) -> Result<(), AuthorityError> {
    let dir = dir.as_ref();
    check_segment("the cluster name", cluster)?;
    let (key, key_text) = new_key()?;
    let certificate = pem("CERTIFICATE", authority_params(&key).self_signed(&key).map_err(signing)?.der());
    let files = [("ca.key", &*key_text), ("ca.crt", &certificate), ("cluster", &format!("{cluster}\n"))];
    files.iter().try_for_each(|(name, _)| check_absent(dir.join(name)))?;
    fs::create_dir_all(dir).map_err(writing(dir))?;
    files.iter().try_for_each(|(name, text)| create(dir, name, text).map_err(writing(&dir.join(name))))
}

/// Writes `tls.crt`, `tls.key` and a copy of `ca.crt` to `out`, for an identity such as `service/web`. The certificate
/// begins now. Its key is always new, because the old one may be the reason for a revocation.
///
/// # Errors
/// See [`AuthorityError`].
pub fn issue(
    identity: &str,
    dir: impl AsRef<Path>,
    out: impl AsRef<Path>,
    valid_for: Duration,
) -> Result<Certified, AuthorityError> {
    let (dir, out) = (dir.as_ref(), out.as_ref());
    if !(Duration::from_secs(1)..=LIFETIME).contains(&valid_for) {
        return Err(AuthorityError::Invalid(format!("a certificate must last 1s to 3650 days, not {valid_for:?}")));
    }
    let cluster = cluster_of(dir)?;
    let params = member_params(&cluster, identity, valid_for)?;
    let (key, key_text) = new_key()?;
    let certificate = params.signed_by(&key, &read_issuer(&dir.join("ca.key"))?).map_err(signing)?;
    let bundle_path = dir.join("ca.crt");
    let bundle = read(&bundle_path)?;
    let certified = verify(&cluster, &bundle, certificate.der()).map_err(unusable(&bundle_path))?;
    check_absent(out.join("ca.key"))?;
    // The authorities come first, because the certificate may be from a new one.
    let files = [("ca.crt", &*bundle), ("tls.key", &*key_text), ("tls.crt", &pem("CERTIFICATE", certificate.der()))];
    replace_all(out, &files).map_err(writing(out))?;
    Ok(certified)
}

/// The cluster of the authority in `dir`, as SPIFFE ids have it.
///
/// # Errors
/// The folder is not that of an authority.
pub fn cluster_of(dir: &Path) -> Result<String, AuthorityError> {
    Ok(read(&dir.join("cluster"))?.trim().to_ascii_lowercase())
}

/// Checks a part of a SPIFFE id.
fn check_segment(what: &str, name: &str) -> Result<(), AuthorityError> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if name.len() <= NAME_BYTES_MAX && name.bytes().all(is_allowed) && !["", ".", ".."].contains(&name) {
        return Ok(());
    }
    let rule = format!("1 to {NAME_BYTES_MAX} letters, digits, '-', '_' and '.'");
    Err(AuthorityError::Invalid(format!("{what} in a SPIFFE id must be {rule}, not {name:?}")))
}

fn check_absent(path: PathBuf) -> Result<(), AuthorityError> {
    if path.exists() { Err(AuthorityError::Exists(path)) } else { Ok(()) }
}

/// The subject follows from the key, so each authority has its own, and `ca.crt` need not be searched for it.
fn authority_params(key: &KeyPair) -> CertificateParams {
    let fingerprint = HEXLOWER.encode(&digest(&SHA256, key.public_key_raw()).as_ref()[..8]);
    let mut params = params(&format!("tidings {fingerprint}"), LIFETIME);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    params
}

fn member_params(cluster: &str, identity: &str, valid_for: Duration) -> Result<CertificateParams, AuthorityError> {
    let short = IdentityName::new(cluster, identity);
    let Some((kind @ ("service" | "agent" | "operator"), name)) = short.as_str().split_once('/') else {
        let text = format!("the identity must be service/NAME, agent/NAME or operator/NAME, not {identity:?}");
        return Err(AuthorityError::Invalid(text));
    };
    check_segment("the name", name)?;
    let mut params = params(kind, valid_for);
    params.subject_alt_names = vec![SanType::URI(format!("spiffe://{cluster}/{short}").try_into().map_err(signing)?)];
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    Ok(params)
}

fn params(subject: &str, valid_for: Duration) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, subject);
    params.not_before = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(unix_ms() / 1_000);
    params.not_after = params.not_before + valid_for;
    params
}

/// A new key, and its text in PEM.
fn new_key() -> Result<(KeyPair, Zeroizing<String>), AuthorityError> {
    let mut der = Zeroizing::new([KEY_PREFIX, &[0; 32]].concat());
    SystemRandom::new().fill(&mut der[KEY_PREFIX.len()..]).map_err(|_| signing("the system gives no random bytes"))?;
    Ok((KeyPair::try_from(der.as_slice()).map_err(signing)?, Zeroizing::new(pem("PRIVATE KEY", &der))))
}

fn pem(label: &str, der: &[u8]) -> String {
    let lines: Vec<String> = der.chunks(48).map(|line| BASE64.encode(line)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n"))
}

fn read(path: &Path) -> Result<Zeroizing<String>, AuthorityError> {
    read_text_file(path, FILE_BYTES_MAX).map(Zeroizing::new).map_err(unusable(path))
}

fn read_issuer(path: &Path) -> Result<Issuer<'static, KeyPair>, AuthorityError> {
    let der = PrivatePkcs8KeyDer::from_pem_slice(read(path)?.as_bytes()).map_err(|_| "it has no private key in PEM");
    let key = KeyPair::try_from(&der.map_err(unusable(path))?).map_err(unusable(path))?;
    Ok(Issuer::new(authority_params(&key), key))
}

/// Checks a new certificate as members will, so that no folder in use gets files that do not work.
fn verify(cluster: &str, bundle: &str, certificate: &[u8]) -> Result<Certified, String> {
    let trusted: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(bundle.as_bytes()).collect();
    let authorities = Authorities::new(cluster, &trusted.map_err(|_| "it is not valid PEM")?);
    authorities.and_then(|all| all.verify(&[certificate], unix_ms() / 1_000)).map_err(|error| match error {
        CertificateError::UnknownAuthority => "it lacks the certificate that belongs to ca.key".to_owned(),
        other => other.to_string(),
    })
}

/// Writes all files before it replaces the first, so that a full disk leaves the old ones.
fn replace_all(dir: &Path, files: &[(&str, &String)]) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    // Two commands at once could leave the key of one with the certificate of the other.
    #[cfg(unix)]
    let folder = fs::File::open(dir)?;
    #[cfg(unix)]
    fs4::FileExt::lock(&folder)?;
    let staged = |name: &str| format!(".new.{name}");
    for (name, text) in files {
        // An interrupted command may have left the file. If it cannot be removed, the next line fails.
        let _ = fs::remove_file(dir.join(staged(name)));
        create(dir, &staged(name), text)?;
    }
    files.iter().try_for_each(|(name, _)| fs::rename(dir.join(staged(name)), dir.join(name)))
}

/// Creates a file. Only its owner can read a key.
fn create(dir: &Path, name: &str, text: &str) -> io::Result<()> {
    let mut options = if name.ends_with("key") { private() } else { fs::OpenOptions::new() };
    let mut file = options.write(true).create_new(true).open(dir.join(name))?;
    #[cfg(unix)]
    give_to_owner_of(dir, &file)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// A service must still be able to read its files after root has renewed them.
#[cfg(unix)]
fn give_to_owner_of(dir: &Path, file: &fs::File) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt as _, fchown};
    let folder = dir.metadata()?;
    if file.metadata()?.uid() != 0 || folder.uid() == 0 {
        return Ok(());
    }
    fchown(file, Some(folder.uid()), Some(folder.gid()))
}

fn signing(error: impl ToString) -> AuthorityError {
    AuthorityError::Signing(error.to_string())
}

fn unusable<E: ToString>(path: &Path) -> impl FnOnce(E) -> AuthorityError {
    move |error| AuthorityError::Unusable(path.to_owned(), error.to_string())
}

fn writing(path: &Path) -> impl FnOnce(io::Error) -> AuthorityError {
    move |error| AuthorityError::Write(path.to_owned(), error)
}
