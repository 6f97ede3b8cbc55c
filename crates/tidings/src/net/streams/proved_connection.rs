//! A connection, together with what its peer has proved in the handshake.

use std::sync::Arc;

use quinn::Connection;

use super::code;
use crate::host::clock::unix_s;
use crate::identity::MemberIdentity;
use crate::trust::identity_tls::IdentityTls;
use tidings_core::identity::Certified;

/// A connection whose peer has proved an identity or the cluster key.
#[derive(Clone, Debug)]
pub(super) struct ProvedConnection {
    pub(super) quic: Connection,
    /// The certificate of the peer, and the identity of this member, which knows the revocations.
    identities: Option<(Certified, Arc<MemberIdentity>)>,
}

impl ProvedConnection {
    /// Closes the connection and returns `None` if its peer has proved nothing.
    pub(super) fn new(quic: Connection, tls: Option<&IdentityTls>) -> Option<Self> {
        let Some(tls) = tls else { return Some(Self { quic, identities: None }) };
        let peer = tls.proved_on(&quic).inspect_err(|_| quic.close(code::REFUSED, &[])).ok()?;
        Some(Self { quic, identities: peer.map(|peer| (peer, Arc::clone(tls.identity()))) })
    }

    /// `None` if the peer has proved only the cluster key.
    pub(super) fn peer(&self) -> Option<&Certified> {
        self.identities.as_ref().map(|(peer, _)| peer)
    }

    pub(super) fn has_peer_expired(&self) -> bool {
        self.peer().is_some_and(|peer| peer.not_after < unix_s())
    }

    /// Completes only if the certificate of the peer is revoked.
    pub(super) async fn close_when_revoked(&self) {
        let Some((peer, own)) = &self.identities else { return std::future::pending().await };
        own.until_revoked(peer).await;
        self.quic.close(code::REVOKED, &[]);
    }
}
