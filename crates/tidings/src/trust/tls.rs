//! The certificates that make streams private to a cluster. Only a process with the cluster key can make them. This
//! module does not know sockets.

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use quinn::crypto::HmacKey;
use quinn::crypto::rustls::{NoInitialCipherSuite, QuicClientConfig, QuicServerConfig};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair,
    KeyUsagePurpose, PKCS_ED25519, date_time_ymd,
};
use ring::rand::SecureRandom;
use ring::{hkdf, hmac, rand};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::client::danger::ServerCertVerifier;
use rustls::client::verify_server_name;
use rustls::client::{ResolvesClientCert, Resumption, WebPkiServerVerifier};
use rustls::crypto::CryptoProvider;
#[cfg(not(feature = "ring"))]
use rustls::crypto::aws_lc_rs as algorithms;
#[cfg(feature = "ring")]
use rustls::crypto::ring as algorithms;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{
    ClientHello, NoServerSessionStorage, ParsedCertificate, ResolvesServerCert, VerifierBuilderError,
    WebPkiClientVerifier,
};
use rustls::sign::CertifiedKey;
use rustls::time_provider::{DefaultTimeProvider, TimeProvider};
use rustls::{DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use zeroize::Zeroizing;

use super::expiry::CertificateEnd;
use super::identity_tls::IdentityTls;
use super::keys::ClusterKey;
pub(crate) use super::keys::DEVELOPMENT_KEY;
use crate::identity::MemberIdentity;
use tidings_core::text_file::read_text_lossy;

/// Files with the certificates for streams. Without them, certificates are derived from the cluster key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PemFiles {
    /// The certificates of the trusted authorities. No other authority is trusted.
    pub authority: PathBuf,
    /// This member's certificate, followed by the intermediate certificates.
    pub certificate: PathBuf,
    /// The certificate's private key.
    pub key: PathBuf,
}

/// The DNS name in the certificate of every member. The name means "a member of this cluster", not a certain member.
pub const MEMBER_NAME: &str = "member.tidings.internal";

/// Certificates of a cluster key are valid from the start of the first year to the start of the second. To make them
/// invalid, rotate the key.
const VALID_YEARS: (i32, i32) = (2020, 2120);

/// The clock by which the certificates of a cluster key are checked. It stands still within [`VALID_YEARS`], so that a
/// machine whose own clock is not set can join.
#[derive(Debug)]
struct KeyClock;

impl TimeProvider for KeyClock {
    fn current_time(&self) -> Option<UnixTime> {
        const IN_2027: Duration = Duration::from_secs(1_800_000_000);
        Some(UnixTime::since_unix_epoch(IN_2027))
    }
}

/// Why certificates could not be made or used. The cause is the build or the operating system, never the key: any 32
/// bytes work.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The operating system returned no random bytes, or no key could be derived.
    #[error("no random bytes, or no key could be derived")]
    Crypto,
    /// A certificate could not be made.
    #[error("cannot make a certificate: {0}")]
    Certificate(#[from] rcgen::Error),
    /// The certificates do not work together.
    #[error("cannot use the certificates: {0}")]
    Config(#[from] rustls::Error),
    /// The verifier for the certificates of other members could not be built.
    #[error("cannot verify certificates: {0}")]
    Verifier(#[from] VerifierBuilderError),
    /// The crypto provider lacks an algorithm that QUIC needs.
    #[error("the crypto provider cannot do QUIC: {0}")]
    Provider(#[from] NoInitialCipherSuite),
}

impl From<ring::error::Unspecified> for TlsError {
    fn from(_: ring::error::Unspecified) -> Self {
        Self::Crypto
    }
}

/// The TLS configuration of one start of a member: TLS 1.3, with certificates on both sides.
///
/// The cluster key gives a certificate authority that is the same, byte for byte, on all members. Each start uses it to
/// make a certificate of its own. The certificate proves that the peer is a member, but not which one, because any
/// member could make any certificate.
#[derive(Clone)]
pub struct ClusterTls {
    server: Arc<QuicServerConfig>,
    client: Arc<QuicClientConfig>,
    name: String,
    reset: hkdf::Prk,
    end: Option<CertificateEnd>,
    parts: HandshakeParts,
    identity: Option<Arc<IdentityTls>>,
}

/// What a member offers and checks in a handshake.
#[derive(Clone, Debug)]
pub(super) struct HandshakeParts {
    /// The preferred one comes first.
    pub(super) protocols: Vec<Vec<u8>>,
    pub(super) server_certificate: Arc<dyn ResolvesServerCert>,
    pub(super) client_certificate: Arc<dyn ResolvesClientCert>,
    pub(super) server_verifier: Arc<dyn ServerCertVerifier>,
    pub(super) client_verifier: Arc<dyn ClientCertVerifier>,
}

impl HandshakeParts {
    fn new(
        roots: RootCertStore,
        leaves: LeafCertificates,
        provider: &Arc<CryptoProvider>,
        cluster_tag: u32,
    ) -> Result<Self, TlsError> {
        let (roots, leaves) = (Arc::new(roots), Arc::new(leaves));
        let chain = WebPkiClientVerifier::builder_with_provider(Arc::clone(&roots), Arc::clone(provider)).build()?;
        Ok(Self {
            protocols: vec![alpn(cluster_tag)],
            server_certificate: leaves.clone(),
            client_certificate: leaves,
            server_verifier: WebPkiServerVerifier::builder_with_provider(roots, Arc::clone(provider)).build()?,
            client_verifier: Arc::new(MemberVerifier { chain }),
        })
    }
}

impl ClusterTls {
    /// Makes a certificate for this start, in the cluster with this key and tag. Members with another key or tag cannot
    /// finish a handshake with it.
    ///
    /// # Errors
    /// See [`TlsError`]; none depends on the key or the tag.
    pub fn mint(key: &[u8; 32], cluster_tag: u32) -> Result<Self, TlsError> {
        Self::mint_among(key, &[key], cluster_tag)
    }

    /// Makes a certificate with `in_use` and with every key in `accepted`, and accepts those that others made with
    /// these keys. So two members can finish a handshake if they have any key in common. The client asks for a
    /// certificate of its key `in_use` by name, and the server picks that one if it has it. The server lists the
    /// authorities that it accepts, and the client picks its certificate from these.
    ///
    /// # Errors
    /// See [`TlsError`]; none depends on the keys or the tag.
    pub(crate) fn mint_among(in_use: &[u8; 32], accepted: &[&[u8; 32]], cluster_tag: u32) -> Result<Self, TlsError> {
        let provider = Arc::new(provider());
        let mut roots = RootCertStore::empty();
        let mut leaves = Vec::new();
        for key in [in_use].iter().chain(accepted.iter().filter(|key| **key != in_use)) {
            let authority = authority(key)?;
            roots.add(authority.as_ref().der().clone())?;
            let mut own = RootCertStore::empty();
            own.add(authority.as_ref().der().clone())?;
            let (chain, private) = leaf(&authority, &[MEMBER_NAME, &format!("*.{MEMBER_NAME}")])?;
            let certified = CertifiedKey::from_der(chain, private, &provider)?;
            leaves.push(LeafCertificate {
                name: key_name(key),
                subjects: own.subjects(),
                certified: Arc::new(certified),
            });
        }
        let reset = reset_secret(in_use)?;
        let parts = HandshakeParts::new(roots, LeafCertificates(leaves), &provider, cluster_tag)?;
        Self::from_parts(parts, Arc::new(KeyClock), key_name(in_use), reset, provider)
    }

    /// Uses the certificates in these files. All members must have certificates for the DNS name [`MEMBER_NAME`].
    ///
    /// # Errors
    /// See [`PemError`], which names the file.
    pub fn from_pem(files: &PemFiles, cluster_tag: u32) -> Result<Self, PemError> {
        let provider = Arc::new(provider());
        let mut roots = RootCertStore::empty();
        for authority in certificates(&files.authority, "authority")? {
            roots.add(authority).map_err(|error| file_error(&files.authority, "authority")(&error))?;
        }
        let chain = certificates(&files.certificate, "certificate")?;
        let end = CertificateEnd::of_chain(&chain);
        let key = private_key(&files.key)?;
        let reset = reset_secret(key.secret_der())?;
        let certified = CertifiedKey::from_der(chain.clone(), key, &provider)
            .map_err(|error| file_error(&files.key, "private key")(&error))?;

        // The certificate is checked here, so that one that no other member would accept fails the start and not each
        // handshake.
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots.clone()), Arc::clone(&provider))
            .build()
            .map_err(TlsError::from)?;
        let name = member_name();
        verifier.verify_server_cert(&chain[0], &chain[1..], &name, &[], UnixTime::now()).map_err(|error| match end
            .filter(|end| end.has_passed())
        {
            Some(end) => PemError::expired(&files.certificate, end),
            None => file_error(&files.certificate, "certificate")(&error),
        })?;
        let leaf =
            LeafCertificate { name: MEMBER_NAME.to_owned(), subjects: Vec::new(), certified: Arc::new(certified) };
        let parts = HandshakeParts::new(roots, LeafCertificates(vec![leaf]), &provider, cluster_tag)?;
        let tls = Self::from_parts(parts, Arc::new(DefaultTimeProvider), MEMBER_NAME.to_owned(), reset, provider)?;
        Ok(Self { end, ..tls })
    }

    /// Uses an identity, and `of_key` with the peers that offer that too.
    pub(super) fn of_identity(
        identity: &Arc<MemberIdentity>,
        of_key: Option<Self>,
        cluster_tag: u32,
    ) -> Result<Self, TlsError> {
        let (parts, name, reset, end) = match of_key {
            Some(Self { parts, name, reset, end, .. }) => (Some(parts), name, reset, end),
            None => (None, MEMBER_NAME.to_owned(), identity.files().reset_secret(), None),
        };
        let identity = IdentityTls::new(Arc::clone(identity), parts, cluster_tag);
        let tls = Self::from_parts(identity.parts(), Arc::new(DefaultTimeProvider), name, reset, Arc::new(provider()))?;
        Ok(Self { end, identity: Some(identity), ..tls })
    }

    /// `None` if the member has no identity.
    pub(crate) fn identity(&self) -> Option<Arc<IdentityTls>> {
        self.identity.clone()
    }

    fn from_parts(
        parts: HandshakeParts,
        clock: Arc<dyn TimeProvider>,
        name: String,
        reset: hkdf::Prk,
        provider: Arc<CryptoProvider>,
    ) -> Result<Self, TlsError> {
        let mut server = rustls::ServerConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_client_cert_verifier(Arc::clone(&parts.client_verifier))
            .with_cert_resolver(Arc::clone(&parts.server_certificate));
        server.alpn_protocols.clone_from(&parts.protocols);
        server.time_provider = Arc::clone(&clock);
        // Sessions are never resumed, because connections stay open for a while. So tickets would only cost memory and
        // packets.
        server.send_tls13_tickets = 0;
        server.session_storage = Arc::new(NoServerSessionStorage {});

        let mut client = rustls::ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .dangerous()
            .with_custom_certificate_verifier(Arc::clone(&parts.server_verifier))
            .with_client_cert_resolver(Arc::clone(&parts.client_certificate));
        client.alpn_protocols.clone_from(&parts.protocols);
        client.resumption = Resumption::disabled();
        client.time_provider = clock;

        Ok(Self {
            server: Arc::new(server.try_into()?),
            client: Arc::new(client.try_into()?),
            name,
            reset,
            end: None,
            parts,
            identity: None,
        })
    }

    /// Whether a certificate from files is valid for less than [`EXPIRES_SOON`].
    pub fn expires_soon(&self) -> bool {
        self.end.is_some_and(CertificateEnd::is_near)
    }

    /// When the certificate expires; `None` unless it is from files.
    pub const fn end(&self) -> Option<CertificateEnd> {
        self.end
    }

    /// The server name to request in a handshake.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The configuration for incoming handshakes. Its transport settings are quinn's defaults until the caller sets
    /// others.
    pub fn server_config(&self) -> quinn::ServerConfig {
        quinn::ServerConfig::with_crypto(Arc::clone(&self.server) as Arc<_>)
    }

    /// The configuration for outgoing handshakes; request the server name [`name`](Self::name) with it. Its transport
    /// settings are quinn's defaults until the caller sets others.
    pub fn client_config(&self) -> quinn::ClientConfig {
        quinn::ClientConfig::new(Arc::clone(&self.client) as Arc<_>)
    }

    /// The configuration of a client that trusts the cluster's authority but is no member. The client has no
    /// certificate, or one that this authority has signed for another name.
    #[cfg(test)]
    pub(crate) fn outsider_client_config(key: &[u8; 32], cluster_tag: u32, name: Option<&str>) -> quinn::ClientConfig {
        let authority = authority(key).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(authority.as_ref().der().clone()).unwrap();
        let client = rustls::ClientConfig::builder_with_provider(Arc::new(provider()))
            .with_protocol_versions(&[&rustls::version::TLS13])
            .unwrap()
            .with_root_certificates(roots);
        let mut client = match name.map(|name| leaf(&authority, &[name]).unwrap()) {
            Some((chain, private)) => client.with_client_auth_cert(chain, private).unwrap(),
            None => client.with_no_client_auth(),
        };
        client.alpn_protocols = vec![alpn(cluster_tag)];
        quinn::ClientConfig::new(Arc::new(QuicClientConfig::try_from(client).unwrap()))
    }

    /// The key for stateless resets of a member that listens at `local`. It is the same at every start, so that a
    /// restarted member can tell its peers at once that their old connections are dead.
    ///
    /// Members must not share this key. Otherwise an attacker that sees a packet to one member could make another one
    /// reset the connection (RFC 9000, section 21.11). The address makes the keys differ. With a wildcard address the
    /// key is random instead, and peers notice a restart only because no packets come back.
    ///
    /// # Errors
    /// [`TlsError::Crypto`]: the operating system returned no random bytes.
    pub fn reset_key(&self, local: SocketAddr) -> Result<Arc<dyn HmacKey>, TlsError> {
        let mut key = [0; 32];
        if local.ip().is_unspecified() {
            rand::SystemRandom::new().fill(&mut key)?;
        } else {
            let local = local.to_string();
            self.reset.expand(&[local.as_bytes()], hkdf::HKDF_SHA256)?.fill(&mut key)?;
        }
        Ok(Arc::new(hmac::Key::new(hmac::HMAC_SHA256, &key)))
    }
}

/// Accepts client certificates of members only.
///
/// rustls verifies the chain of a client certificate, but not its name. The authority of a company also signs
/// certificates for laptops and web servers, so the chain alone does not prove that the client is a member.
#[derive(Debug)]
struct MemberVerifier {
    chain: Arc<dyn ClientCertVerifier>,
}

impl ClientCertVerifier for MemberVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.chain.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let verified = self.chain.verify_client_cert(end_entity, intermediates, now)?;
        verify_server_name(&ParsedCertificate::try_from(end_entity)?, &member_name())?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.chain.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.chain.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chain.supported_verify_schemes()
    }
}

fn member_name() -> ServerName<'static> {
    ServerName::try_from(MEMBER_NAME).expect("a valid name")
}

/// The server name with which a client requests a certificate made with this key. Every member's certificate has a
/// wildcard that matches it. So a certificate made with another key is refused only if the client does not know that
/// key.
fn key_name(key: &[u8; 32]) -> String {
    format!("k{:016x}.{MEMBER_NAME}", ClusterKey::new(*key).fingerprint())
}

/// A certificate of this member.
#[derive(Debug)]
struct LeafCertificate {
    /// The server name with which clients request this certificate.
    name: String,
    /// The name of the authority that signed this certificate.
    subjects: Vec<DistinguishedName>,
    certified: Arc<CertifiedKey>,
}

/// This member's certificates. The one made with the key in use comes first.
#[derive(Debug)]
struct LeafCertificates(Vec<LeafCertificate>);

impl LeafCertificates {
    fn choose(&self, is_wanted: impl Fn(&&LeafCertificate) -> bool) -> Option<Arc<CertifiedKey>> {
        self.0.iter().find(is_wanted).or(self.0.first()).map(|leaf| Arc::clone(&leaf.certified))
    }
}

impl ResolvesServerCert for LeafCertificates {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.choose(|leaf| hello.server_name() == Some(leaf.name.as_str()))
    }
}

impl ResolvesClientCert for LeafCertificates {
    fn resolve(&self, hints: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.choose(|leaf| leaf.subjects.iter().any(|subject| hints.contains(&subject.as_ref())))
    }

    fn has_certs(&self) -> bool {
        !self.0.is_empty()
    }
}

/// Why certificates from files cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    /// A file cannot be read, or its content cannot be used. For example, it is expired, or for another name.
    #[error("cannot use the {what} in {path:?}: {cause}")]
    File {
        /// What the file should contain.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// What is wrong with the file.
        cause: String,
    },
    /// The certificates do not work together.
    #[error(transparent)]
    Tls(#[from] TlsError),
}

impl PemError {
    /// The error for a file with a certificate that has expired.
    pub fn expired(path: &Path, end: CertificateEnd) -> Self {
        file_error(path, "certificate")(&format!("it expired at {end}; renew it, or correct this machine's clock"))
    }
}

fn file_error(path: &Path, what: &'static str) -> impl Fn(&dyn fmt::Display) -> PemError + use<> {
    let path = path.to_owned();
    move |error| PemError::File { what, path: path.clone(), cause: error.to_string() }
}

/// Largest size of a file with certificates or a key. A bundle of all public authorities has some 200 KiB.
const PEM_FILE_BYTES_MAX: u64 = 4 << 20;

/// The text between the blocks may have any encoding.
fn pem_text(path: &Path, what: &'static str) -> Result<Zeroizing<Vec<u8>>, PemError> {
    let file = std::fs::File::open(path).map_err(|error| file_error(path, what)(&error))?;
    let text = read_text_lossy(file, PEM_FILE_BYTES_MAX).map_err(|error| file_error(path, what)(&error))?;
    Ok(Zeroizing::new(text.into_bytes()))
}

/// Reads a private key from a PEM file.
///
/// # Errors
/// [`PemError`] names the file and the problem.
pub fn private_key(path: &Path) -> Result<PrivateKeyDer<'static>, PemError> {
    let text = pem_text(path, "private key")?;
    let has = |mark: &[u8]| text.windows(mark.len()).any(|part| part == mark);
    PrivateKeyDer::from_pem_slice(&text).map_err(|error| {
        let cause = match error {
            _ if has(b"ENCRYPTED") => {
                "it is encrypted; remove its password with openssl pkey -in KEY -out PLAIN".to_owned()
            }
            rustls::pki_types::pem::Error::NoItemsFound => "it holds no private key in PEM".to_owned(),
            other => other.to_string(),
        };
        file_error(path, "private key")(&cause)
    })
}

/// Reads the certificates of a PEM file. `what` names their use in an error.
///
/// # Errors
/// The file cannot be read, or holds no certificate.
pub fn certificates(path: &Path, what: &'static str) -> Result<Vec<CertificateDer<'static>>, PemError> {
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&pem_text(path, what)?).collect();
    let found = read.map_err(|error| file_error(path, what)(&error))?;
    if found.is_empty() { Err(file_error(path, what)(&"it holds no certificate")) } else { Ok(found) }
}

/// The TLS configuration of an HTTPS server: TLS 1.3, and clients need no certificate.
#[derive(Debug)]
pub struct Https {
    /// The configuration, with the certificate.
    pub config: Arc<rustls::ServerConfig>,
    /// The server's certificate, followed by the intermediate certificates.
    pub chain: Vec<CertificateDer<'static>>,
}

/// Reads the configuration of an HTTPS server from its certificate and key files. With `client_authority`, a client may
/// present a certificate, which must be of that authority.
///
/// # Errors
/// See [`PemError`], which names the file.
pub fn https(certificate: &Path, key: &Path, client_authority: Option<&Path>) -> Result<Https, PemError> {
    let chain = certificates(certificate, "certificate")?;
    let private = private_key(key)?;
    let mut server = rustls::ServerConfig::builder_with_provider(Arc::new(all_algorithms()))
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(TlsError::from)?
        .with_client_cert_verifier(client_verifier(client_authority)?)
        .with_single_cert(chain.clone(), private)
        .map_err(|error| file_error(key, "private key")(&error))?;
    // HTTP/2 is for gRPC, whose clients offer nothing else.
    server.alpn_protocols = vec![b"http/1.1".to_vec(), b"h2".to_vec()];
    Ok(Https { config: Arc::new(server), chain })
}

fn client_verifier(authority: Option<&Path>) -> Result<Arc<dyn ClientCertVerifier>, PemError> {
    let Some(path) = authority else { return Ok(WebPkiClientVerifier::no_client_auth()) };
    let failed = file_error(path, "certificate authority");
    let mut roots = RootCertStore::empty();
    for certificate in certificates(path, "certificate authority")? {
        roots.add(certificate).map_err(|error| failed(&error))?;
    }
    let builder = WebPkiClientVerifier::builder_with_provider(roots.into(), all_algorithms().into());
    builder.allow_unauthenticated().build().map_err(|error| failed(&error))
}

impl fmt::Debug for ClusterTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClusterTls").finish_non_exhaustive()
    }
}

/// The protocol name that both sides must offer in a handshake. It contains the cluster's tag and the version of the
/// stream protocol, so that members of other clusters cannot connect.
pub(super) fn alpn(cluster_tag: u32) -> Vec<u8> {
    format!("tidings/1/{cluster_tag:08x}").into_bytes()
}

/// All algorithms of the provider. ring has no post-quantum key exchange, which needs a far larger library in C.
#[cfg_attr(feature = "ring", expect(deprecated, reason = "the threat model states this limit"))]
pub fn all_algorithms() -> CryptoProvider {
    algorithms::default_provider()
}

/// The few algorithms that members use. A short list keeps the first packet short, and leaves no weaker algorithm to
/// negotiate.
pub(super) fn provider() -> CryptoProvider {
    CryptoProvider {
        cipher_suites: vec![
            algorithms::cipher_suite::TLS13_AES_128_GCM_SHA256,
            algorithms::cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
        ],
        kx_groups: vec![algorithms::kx_group::X25519],
        ..all_algorithms()
    }
}

/// The certificate authority of the cluster. All members get the same one: it contains nothing random, and Ed25519
/// signatures are deterministic.
fn authority(key: &[u8; 32]) -> Result<CertifiedIssuer<'static, KeyPair>, TlsError> {
    let mut seed = [0; 32];
    derive(key, b"cluster authority")?.expand(&[b"ed25519 seed"], hkdf::HKDF_SHA256)?.fill(&mut seed)?;
    // Each key's authority needs its own name, because a handshake picks certificates by the authority's name.
    let mut params = params(&format!("tidings cluster {:016x}", ClusterKey::new(*key).fingerprint()));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    Ok(CertifiedIssuer::self_signed(params, ed25519(&seed)?)?)
}

/// Makes a certificate for these DNS names, with a new private key. It is valid for clients and servers.
fn leaf(
    authority: &CertifiedIssuer<'_, KeyPair>,
    names: &[&str],
) -> Result<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>), TlsError> {
    let key = ed25519(&crate::host::random::random_bytes().map_err(|_| TlsError::Crypto)?)?;
    let mut params = params("tidings member");
    let names = names.iter().map(|name| Ok(rcgen::SanType::DnsName((*name).try_into()?)));
    params.subject_alt_names = names.collect::<Result<_, rcgen::Error>>()?;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    let certificate = params.signed_by(&key, authority)?;
    Ok((vec![certificate.into()], PrivatePkcs8KeyDer::from(key.serialize_der()).into()))
}

fn params(name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = date_time_ymd(VALID_YEARS.0, 1, 1);
    params.not_after = date_time_ymd(VALID_YEARS.1, 1, 1);
    params
}

/// Makes an Ed25519 key pair from its seed. rcgen reads only PKCS #8 (RFC 8410, section 7), so this adds its header.
fn ed25519(seed: &[u8; 32]) -> Result<KeyPair, TlsError> {
    const PKCS8_HEAD: [u8; 16] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];
    let pkcs8 = [&PKCS8_HEAD[..], seed].concat();
    Ok(KeyPair::from_pkcs8_der_and_sign_algo(&PrivatePkcs8KeyDer::from(pkcs8), &PKCS_ED25519)?)
}

/// Derives the secret for one purpose from the cluster key (RFC 5869). The salt separates it from other uses of the
/// key.
fn derive(key: &[u8; 32], purpose: &[u8]) -> Result<hkdf::Prk, TlsError> {
    derive_from(key, purpose)
}

/// The secret for [`ClusterTls::reset_key`], from a cluster key or a private key.
pub(crate) fn reset_secret(key: &[u8]) -> Result<hkdf::Prk, TlsError> {
    derive_from(key, b"stateless reset")
}

fn derive_from(key: &[u8], purpose: &[u8]) -> Result<hkdf::Prk, TlsError> {
    let mut secret = [0; 32];
    let root = hkdf::Salt::new(hkdf::HKDF_SHA256, b"tidings streams 1").extract(key);
    root.expand(&[purpose], hkdf::HKDF_SHA256)?.fill(&mut secret)?;
    Ok(hkdf::Prk::new_less_safe(hkdf::HKDF_SHA256, &secret))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_key_gives_one_authority_and_another_key_another() {
        let der = |key| authority(&key).unwrap().as_ref().der().clone();
        assert_eq!(der(DEVELOPMENT_KEY), der(DEVELOPMENT_KEY));
        assert_ne!(der(DEVELOPMENT_KEY), der([7; 32]));
    }

    #[test]
    fn each_start_has_a_certificate_of_its_own() {
        let authority = authority(&DEVELOPMENT_KEY).unwrap();
        let mint = || leaf(&authority, &[MEMBER_NAME]).unwrap().0;
        assert_ne!(mint(), mint());
    }

    #[test]
    fn the_reset_key_outlives_a_start_and_differs_between_members() {
        let token = |tls: &ClusterTls, addr: &str| {
            let mut signature = [0; 32];
            tls.reset_key(addr.parse().unwrap()).unwrap().sign(b"connection", &mut signature);
            signature
        };
        let first = ClusterTls::mint(&DEVELOPMENT_KEY, 1).unwrap();
        let second = ClusterTls::mint(&DEVELOPMENT_KEY, 1).unwrap();
        assert_eq!(token(&first, "127.0.0.1:7"), token(&second, "127.0.0.1:7"));
        assert_ne!(token(&first, "127.0.0.1:7"), token(&first, "127.0.0.1:8"));
        assert_ne!(token(&first, "0.0.0.0:7"), token(&second, "0.0.0.0:7"));
    }

    #[test]
    fn the_handshake_names_the_cluster() {
        assert_eq!(alpn(0x00c0_ffee), b"tidings/1/00c0ffee");
    }
}
