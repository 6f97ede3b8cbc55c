//! Reads and changes the keys of a running cluster.

use super::{ClusterKey, KeyId, KeysError, KeysStatus, Registry};
use crate::driver::DriverCommand;
use crate::trust::rotate::KeyChange;
use tidings_core::identity::IdentityRight;

/// # For operators: cluster keys
impl Registry {
    /// Returns the cluster keys of this member, and asks every other present member for its keys.
    ///
    /// Takes as long as the slowest answer: at most five seconds for every sixteen members that do not answer.
    ///
    /// # Errors
    /// See [`KeysError`].
    pub async fn keys(&self) -> Result<KeysStatus, KeysError> {
        self.request_keys(None).await
    }

    /// Accepts an additional cluster key from now on, at this member and at every other present one. Absent members get
    /// the key when they return.
    ///
    /// # Errors
    /// See [`KeysError`]; nothing changed, unless the member stopped.
    pub async fn add_key(&self, key: ClusterKey) -> Result<KeysStatus, KeysError> {
        self.request_keys(Some(KeyChange::Add(key))).await
    }

    /// Seals with this key of the keyring from now on, at this member and at every other present one. A member that
    /// lacks the key ([`KeysStatus::lacking`]) cannot communicate until it gets the key; that happens by itself as long
    /// as it shares another key with the others.
    ///
    /// # Errors
    /// As for [`add_key`](Self::add_key).
    pub async fn use_key(&self, id: KeyId) -> Result<KeysStatus, KeysError> {
        self.request_keys(Some(KeyChange::Use(id))).await
    }

    /// Stops accepting this key, at this member and at every other present one. An absent member that has no other key
    /// cannot return until an operator gives it a new one.
    ///
    /// # Errors
    /// As for [`add_key`](Self::add_key).
    pub async fn remove_key(&self, id: KeyId) -> Result<KeysStatus, KeysError> {
        self.request_keys(Some(KeyChange::Remove(id))).await
    }

    pub(super) async fn request_keys(&self, change: Option<KeyChange>) -> Result<KeysStatus, KeysError> {
        if change.is_some() {
            self.seam().check_own_right(IdentityRight::Keys).map_err(|why| KeysError::Tls(why.to_string().into()))?;
        }
        self.driver().request(|done| DriverCommand::Keys(change, done)).await.map_err(KeysError::Stopped)?
    }
}
