//! Reads and changes the keys of a running cluster.

use std::sync::Arc;

use super::{ClusterKey, KeysError, KeysStatus, MemberKeys, Registry};
use crate::driver::DriverCommand;
use crate::trust::keys::KeyId;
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

    /// Seals with this key of the keyring from now on, at this member and at every other present one.
    ///
    /// Unless it `is_forced`, nothing changes until every present member answers that it has the key. A member that
    /// lacks it ([`KeysStatus::lacking`]) cannot communicate until it gets the key; that happens by itself as long as
    /// it shares another key with the others.
    ///
    /// # Errors
    /// As for [`add_key`](Self::add_key).
    pub async fn use_key(&self, id: KeyId, is_forced: bool) -> Result<KeysStatus, KeysError> {
        if !is_forced {
            let status = self.request_keys(Some(KeyChange::DryRun(Box::new(KeyChange::Use(id))))).await?;
            require_none(id, status.lacking(id))?;
        }
        self.request_keys(Some(KeyChange::Use(id))).await
    }

    /// Stops accepting this key, at this member and at every other present one.
    ///
    /// Unless it `is_forced`, nothing changes until every present member answers that it seals with the same key as
    /// this one. An absent member that has no other key cannot return until an operator gives it a new one.
    ///
    /// # Errors
    /// As for [`add_key`](Self::add_key).
    pub async fn remove_key(&self, id: KeyId, is_forced: bool) -> Result<KeysStatus, KeysError> {
        if !is_forced {
            let status = self.request_keys(Some(KeyChange::DryRun(Box::new(KeyChange::Remove(id))))).await?;
            let in_use = status.ours.iter().find(|key| key.is_in_use).ok_or(KeysError::NoKey)?;
            let uses_it = |member: &MemberKeys| member.keys.as_ref().is_ok_and(|keys| keys.contains(in_use));
            require_none(in_use.id, status.members.iter().filter(|member| !uses_it(member)))?;
        }
        self.request_keys(Some(KeyChange::Remove(id))).await
    }

    async fn request_keys(&self, change: Option<KeyChange>) -> Result<KeysStatus, KeysError> {
        if change.is_some() {
            self.seam().check_own_right(IdentityRight::Keys).map_err(|why| KeysError::Forbidden(why.to_string()))?;
        }
        self.driver().request(|done| DriverCommand::Keys(change, done)).await.map_err(KeysError::Stopped)?
    }
}

fn require_none<'a>(needed: KeyId, unconfirmed: impl Iterator<Item = &'a MemberKeys>) -> Result<(), KeysError> {
    let members: Vec<_> = unconfirmed.map(|member| Arc::clone(&member.name)).collect();
    if members.is_empty() { Ok(()) } else { Err(KeysError::Unconfirmed { needed, members }) }
}
