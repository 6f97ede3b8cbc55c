//! Keeps the keyring of a running member equal to the keyrings of the other members.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::JoinSet;

use super::effect_runner::{StreamResponse, Throttle};
use super::shared_state::SharedDriverState;
use crate::NODE_LOG;
use crate::net::streams::Streams;
use crate::trust::keys::{KeyInfo, Keyring};
use crate::trust::rotate::{KEY_ASKS_AT_ONCE, KeyChange, KeysError, KeysStatus, MemberKeys, Rotation, read_ring};
use crate::trust::seal::Seal;
use crate::trust::tls::ClusterTls;
use tidings_core::effect::StreamFailure;
use tidings_core::identity::{Certified, IdentityRight};
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::time::Time;

/// How long connections with old certificates stay open after the keyring has changed, so that responses in progress
/// arrive.
const OLD_CONNECTIONS_END_AFTER: Duration = Duration::from_secs(1);

/// Follows the keyring in the request with which a member sends its own change. Only the sender of a keyring is proved,
/// so no member names another one as the author.
const AUTHOR_MARK: u8 = 1;

/// Changes the keyring, and exchanges it with other members over streams.
pub(super) struct KeyExchange {
    rotation: Rotation,
    streams: Arc<Streams>,
    shared: Arc<SharedDriverState>,
    answers: mpsc::UnboundedSender<StreamResponse>,
    /// The keyring, if it was changed since the last `take_changed`.
    changed: Option<Keyring>,
    /// How many keyrings of other members were refused because their revision is too far above that of this member's
    /// keyring.
    refused: u64,
    forbidden_log: Throttle,
}

impl KeyExchange {
    /// Keyrings that other members send in response go to `answers`. Pass them to [`consider`](Self::consider).
    pub(super) fn new(
        rotation: Rotation,
        streams: Arc<Streams>,
        shared: Arc<SharedDriverState>,
        answers: mpsc::UnboundedSender<StreamResponse>,
    ) -> Self {
        Self { rotation, streams, shared, answers, changed: None, refused: 0, forbidden_log: Throttle::default() }
    }

    pub(super) fn ring(&self) -> Option<&Keyring> {
        self.rotation.ring()
    }

    /// Returns the keyring, if it has changed since the last call.
    pub(super) fn take_changed(&mut self) -> Option<Keyring> {
        self.changed.take()
    }

    /// How many keyrings of other members were refused because their revision is too far above that of this member's
    /// keyring.
    pub(super) fn refused(&self) -> u64 {
        self.refused
    }

    /// See [`Rotation::expects_refusals`].
    pub(super) fn expects_refusals(&self) -> bool {
        self.rotation.expects_refusals()
    }

    /// Takes over the requester's keyring if it is newer, and returns this member's.
    pub(super) fn answer(&mut self, request: &[u8], from: Option<&Certified>, seal: &mut Seal) -> Option<Bytes> {
        if let Some(peer) = from.filter(|peer| !may_have_keys(&self.shared, peer)) {
            self.note_forbidden(peer);
            return None;
        }
        // This is checked first, because a requester that may not get this member's keyring may not change it either.
        self.rotation.encoded_ring()?;
        match read_ring(request) {
            Ok(ring) => self.consider(&ring, from, seal),
            Err(_) => {
                let ring = read_ring(request.strip_suffix(&[AUTHOR_MARK])?).ok()?;
                // Another member may have passed the change on before its author's request arrived.
                self.take_if_newer(&ring, seal);
                if self.rotation.ring().is_some_and(|ours| ours.revision() == ring.revision()) {
                    self.note_author(from);
                }
            }
        }
        self.rotation.encoded_ring()
    }

    fn note_forbidden(&mut self, peer: &Certified) {
        if self.forbidden_log.allows_at(self.shared.clock.now()).is_some() {
            tracing::warn!(target: NODE_LOG, "refused to exchange keys with {}, which lacks that right", peer.identity);
        }
    }

    fn note_author(&self, author: Option<&Certified>) {
        if let Some(author) = author {
            let sentence = format!("the cluster keys were changed by {}", author.identity);
            self.shared.stories.audit_log.note_cluster_change(&sentence);
        }
    }

    /// Takes over a keyring that another member passes on, if it is newer.
    pub(super) fn consider(&mut self, theirs: &Keyring, from: Option<&Certified>, seal: &mut Seal) {
        if self.take_if_newer(theirs, seal)
            && let Some(from) = from
        {
            let sentence =
                format!("{0} has passed on new cluster keys; the history at {0} names their source", from.identity);
            self.shared.stories.audit_log.note_cluster_change(&sentence);
        }
    }

    /// Returns whether the keyring was taken. Refuses a keyring whose revision is so high that it
    /// must be forged.
    fn take_if_newer(&mut self, theirs: &Keyring, seal: &mut Seal) -> bool {
        if self.rotation.ring().is_some_and(|ours| theirs.is_too_far_ahead_of(ours)) {
            self.refused += 1;
            return false;
        }
        self.rotation.newer(theirs).is_some_and(|(ring, tls)| self.install(ring, &tls, seal))
    }

    /// Makes a change to this member's keyring, if one is given. Then sends the keyring to every present member and
    /// collects the keyrings of these members. `done` gets the result after the last answer.
    pub(super) fn change_and_report(
        &mut self,
        change: Option<KeyChange>,
        seal: &mut Seal,
        done: oneshot::Sender<Result<KeysStatus, KeysError>>,
    ) {
        let revision = self.ring().map(Keyring::revision);
        let changed = change.map_or(Ok(()), |change| self.change(&change, seal));
        match changed.and_then(|()| self.rotation.list()) {
            Ok(ours) => self.ask_members(ours, self.ring().map(Keyring::revision) != revision, done),
            Err(error) => {
                // Sending fails only if the caller no longer waits.
                let _ = done.send(Err(error));
            }
        }
    }

    fn change(&mut self, change: &KeyChange, seal: &mut Seal) -> Result<(), KeysError> {
        let (ring, tls) = self.rotation.plan(change)?;
        if !matches!(change, KeyChange::DryRun(_)) && self.install(ring, &tls, seal) {
            let own = self.shared.identity.as_ref().map(|identity| identity.state().own.clone());
            self.note_author(own.as_ref());
        }
        Ok(())
    }

    fn install(&mut self, ring: Keyring, tls: &ClusterTls, seal: &mut Seal) -> bool {
        if let Err(error) = self.streams.renew(tls, Some(OLD_CONNECTIONS_END_AFTER)) {
            tracing::error!(target: NODE_LOG, %error, "streams cannot use the new keys; the old ones stay in use");
            return false;
        }
        seal.set_keys(&ring);
        let keys: Vec<String> = ring.list().iter().map(ToString::to_string).collect();
        tracing::info!(target: NODE_LOG, revision = ring.revision(), in_use = ring.in_use().id(), ?keys,
            "the cluster keys have changed");
        self.shared.keyring.send_replace(Some(ring.clone()));
        self.changed = Some(ring.clone());
        self.rotation.take(ring, self.shared.clock.now());
        true
    }

    /// Sends this member's keyring to every present member and collects theirs.
    fn ask_members(&self, ours: Vec<KeyInfo>, is_author: bool, done: oneshot::Sender<Result<KeysStatus, KeysError>>) {
        let me = self.shared.peer().id;
        let members = self.shared.reader.members();
        let others = members.iter().filter(|member| member.state.is_present() && member.peer.id != me);
        let asks: Vec<_> = others
            .map(|member| {
                let ask = self.exchange(member.peer.addr, is_author);
                (member.peer.id, Arc::clone(&member.name), member.peer.addr, ask)
            })
            .collect();
        let shared = Arc::clone(&self.shared);
        tokio::spawn(self.shared.panics.clone().contained("asks members for their keys", async move {
            let permits = Arc::new(Semaphore::new(KEY_ASKS_AT_ONCE));
            let mut tasks = JoinSet::new();
            for (id, name, addr, ask) in asks {
                let permits = Arc::clone(&permits);
                tasks.spawn(async move {
                    // This never fails, because the semaphore is never closed.
                    let _permit = permits.acquire().await;
                    MemberKeys { id, name, addr, keys: ask.await }
                });
            }
            let mut members = tasks.join_all().await;
            members.iter().filter(|one| one.keys.is_err()).for_each(|one| shared.note_failed_question(one.addr));
            members.sort_shared_by(|a, b| (&a.name, a.id).cmp(&(&b.name, b.id)));
            // Sending fails only if the caller no longer waits.
            let _ = done.send(Ok(KeysStatus { ours, members }));
        }));
    }

    /// Exchanges keyrings with the member at `to`, unless that happened a short time ago. Call this when a datagram
    /// from `to` was sealed with a key of the ring that this member does not use.
    pub(super) fn exchange_if_due(&mut self, to: SocketAddr, now: Time) {
        if !self.rotation.should_exchange(to, now) {
            return;
        }
        tokio::spawn(self.shared.panics.clone().contained("exchanges keys", self.exchange(to, false)));
    }

    /// Sends this member's keyring to `to`, and passes the answer to the driver. Returns the keys of that member.
    fn exchange(
        &self,
        to: SocketAddr,
        is_author: bool,
    ) -> impl Future<Output = Result<Vec<KeyInfo>, StreamFailure>> + use<> {
        let (shared, answers) = (Arc::clone(&self.shared), self.answers.clone());
        let is_entitled = move |peer: &Certified| may_have_keys(&shared, peer);
        let marked = |ring: Bytes| if is_author { [&ring[..], &[AUTHOR_MARK]].concat().into() } else { ring };
        let ask = self.rotation.encoded_ring().map(marked).map(|ring| self.streams.ask_if(to, ring, is_entitled));
        async move {
            let (answer, from) = ask.ok_or(StreamFailure::Refused)?.await?;
            let ring = read_ring(&answer).map_err(|_| StreamFailure::Refused)?;
            let keys = ring.list();
            // Sending fails only if the driver has ended.
            let _ = answers.send(StreamResponse::Keys(ring, from));
            Ok(keys)
        }
    }
}

/// A peer that has proved an identity has not proved a key. So it needs the right, whatever this member's mode is.
fn may_have_keys(shared: &SharedDriverState, peer: &Certified) -> bool {
    let state = shared.identity.as_ref().map(|own| own.state());
    state.is_some_and(|state| state.rules.access().check_right(&peer.identity, IdentityRight::Keys).is_ok())
}
