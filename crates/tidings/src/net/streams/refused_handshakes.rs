//! Remembers which handshakes have failed for a certificate, so that the log and a failed join can name the cause.

use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};

use quinn::{ConnectionError, TransportErrorCode};
use rustls::AlertDescription as Alert;

use super::code;
use crate::NODE_LOG;
use tidings_core::sorted_map::SortedMap;

/// Limit on addresses that are remembered. Further ones are not logged.
const REFUSED_PEERS_MAX: usize = 256;

/// Why there is no connection to a peer. Each text follows the peer's address. TLS has one alert for both ends of a
/// certificate's validity.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum HandshakeRefusal {
    #[error(
        "has a certificate that has expired or is not valid yet; renew it and restart that member, or correct this \
         machine's clock"
    )]
    PeerPemExpired,
    #[error("has a certificate that has expired or is not valid yet; renew it, or correct this machine's clock")]
    PeerExpired,
    #[error("has a certificate of an authority that this member does not trust; give both the same ca.crt")]
    PeerAuthority,
    #[error("has a certificate that is revoked")]
    PeerRevoked,
    #[error("has no identity in this cluster; give it one, or start this member with --identity-mode sign")]
    PeerWithoutIdentity,
    #[error(
        "refuses this member's certificate, which has expired or is not valid yet; renew it, or correct the clocks"
    )]
    OwnExpired,
    #[error("does not trust the authority of this member's certificate; add it to the ca.crt of all members")]
    OwnAuthority,
    #[error("refuses this member's certificate, which an operator has revoked; issue a new one")]
    OwnRevoked,
    #[error("takes only members with an identity; start this one with --identity DIR (TIDINGS_IDENTITY)")]
    OwnIdentityMissing,
}

/// The addresses to which this member's last connection was refused.
#[derive(Debug)]
pub(super) struct RefusedHandshakes {
    has_identity: bool,
    by_peer: Mutex<SortedMap<SocketAddr, HandshakeRefusal>>,
}

impl HandshakeRefusal {
    pub(crate) fn is_about_identity(self) -> bool {
        self != Self::PeerPemExpired
    }

    fn of(error: &ConnectionError, has_identity: bool) -> Option<Self> {
        match error {
            ConnectionError::TransportError(ours) => Self::of_own_alert(alert(ours.code)?, has_identity),
            ConnectionError::ConnectionClosed(theirs) => Self::of_peer_alert(alert(theirs.error_code)?, has_identity),
            ConnectionError::ApplicationClosed(theirs) if theirs.error_code == code::REVOKED => Some(Self::OwnRevoked),
            _ => None,
        }
    }

    const fn of_own_alert(alert: Alert, has_identity: bool) -> Option<Self> {
        match (alert, has_identity) {
            (Alert::CertificateExpired, false) => Some(Self::PeerPemExpired),
            (Alert::CertificateExpired, true) => Some(Self::PeerExpired),
            (Alert::UnknownCA, true) => Some(Self::PeerAuthority),
            (Alert::CertificateRevoked, true) => Some(Self::PeerRevoked),
            _ => None,
        }
    }

    const fn of_peer_alert(alert: Alert, has_identity: bool) -> Option<Self> {
        match (alert, has_identity) {
            (Alert::AccessDenied, false) => Some(Self::OwnIdentityMissing),
            (Alert::CertificateExpired, true) => Some(Self::OwnExpired),
            (Alert::UnknownCA, true) => Some(Self::OwnAuthority),
            (Alert::CertificateRevoked, true) => Some(Self::OwnRevoked),
            (Alert::NoApplicationProtocol, true) => Some(Self::PeerWithoutIdentity),
            _ => None,
        }
    }
}

impl RefusedHandshakes {
    pub(super) fn new(has_identity: bool) -> Self {
        Self { has_identity, by_peer: Mutex::default() }
    }

    pub(super) fn of(&self, peer: SocketAddr) -> Option<HandshakeRefusal> {
        self.by_peer().get(&peer).copied()
    }

    /// Notes why a connection that this member began has ended.
    pub(super) fn note_end(&self, peer: SocketAddr, error: &ConnectionError) {
        let Some(refusal) = HandshakeRefusal::of(error, self.has_identity) else { return };
        let mut by_peer = self.by_peer();
        if by_peer.len() < REFUSED_PEERS_MAX && by_peer.insert(peer, refusal) != Some(refusal) {
            tracing::warn!(target: NODE_LOG, "streams fail, because {peer} {refusal}");
        }
    }

    /// A client has finished its handshake before the server checks it, so only an answer shows success.
    pub(super) fn note_answer(&self, peer: SocketAddr) {
        self.by_peer().remove(&peer);
    }

    fn by_peer(&self) -> MutexGuard<'_, SortedMap<SocketAddr, HandshakeRefusal>> {
        self.by_peer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// RFC 9000, section 20.1: 0x100 to 0x1ff carry TLS alerts.
fn alert(code: TransportErrorCode) -> Option<Alert> {
    u8::try_from(u64::from(code).checked_sub(0x100)?).ok().map(Alert::from)
}
