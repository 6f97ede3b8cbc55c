//! Remembers which members have shown an expired certificate, so that the log and a failed join can name that cause.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quinn::{ConnectionError, TransportErrorCode};
use rustls::AlertDescription;

use crate::NODE_LOG;

/// Limit on addresses that are remembered. Further ones are not logged.
const EXPIRED_PEERS_MAX: usize = 256;

/// What is wrong with such a member. TLS has one alert for both ends of the validity.
pub(crate) const HAS_EXPIRED: &str = "has a certificate that has expired or is not valid yet; renew it and restart \
                                      that member, or correct this machine's clock";

/// The addresses at which the last handshake failed for the dates of the peer's certificate. Clones share them.
#[derive(Clone, Default, Debug)]
pub(crate) struct ExpiredPeers(Arc<Mutex<BTreeSet<SocketAddr>>>);

impl ExpiredPeers {
    pub(crate) fn contains(&self, peer: SocketAddr) -> bool {
        self.addrs().contains(&peer)
    }

    /// Notes how a handshake that this member began has ended.
    pub(super) fn note_handshake(&self, peer: SocketAddr, error: Option<&ConnectionError>) {
        let expired = TransportErrorCode::crypto(AlertDescription::CertificateExpired.into());
        let mut addrs = self.addrs();
        if !matches!(error, Some(ConnectionError::TransportError(error)) if error.code == expired) {
            addrs.remove(&peer);
        } else if addrs.len() < EXPIRED_PEERS_MAX && addrs.insert(peer) {
            tracing::warn!(target: NODE_LOG, "streams fail, because {peer} {HAS_EXPIRED}");
        }
    }

    fn addrs(&self) -> MutexGuard<'_, BTreeSet<SocketAddr>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
