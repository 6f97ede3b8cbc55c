//! Changes of the cluster keys that are refused while they could lock a member out.

use std::sync::Arc;

use super::Registry;
use crate::trust::keys::{KeyId, KeyInfo};
use crate::trust::rotate::{KeyChange, KeysError, KeysStatus, MemberKeys};

/// The most members that an error message names.
const NAMED_MAX: usize = 10;

/// Why [`Registry::use_key_if_confirmed`] or [`Registry::remove_key_if_confirmed`] made no change.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeyConfirmationError {
    /// The change is not possible at all.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The change could lock members out.
    #[error(
        "nothing was changed, because {} did not confirm key {needed} and could be locked out; bring back or forget \
         each such member, or force the change",
        named(members)
    )]
    #[non_exhaustive]
    Unconfirmed {
        /// The key that all members need for the change.
        needed: KeyId,
        /// The names of the members that did not confirm it.
        members: Vec<Arc<str>>,
    },
}

tidings_core::debug_as_message!(KeyConfirmationError);

/// # For operators: changing keys only if all members confirm
impl Registry {
    /// Like [`use_key`](Self::use_key), but only if every present member answers that it has the key. Members that are
    /// down or have left are not asked.
    ///
    /// # Errors
    /// See [`KeyConfirmationError`].
    pub async fn use_key_if_confirmed(&self, id: KeyId) -> Result<KeysStatus, KeyConfirmationError> {
        let status = self.request_keys(Some(KeyChange::DryRun(Box::new(KeyChange::Use(id))))).await?;
        require_none(id, status.lacking(id))?;
        Ok(self.use_key(id).await?)
    }

    /// Like [`remove_key`](Self::remove_key), but only if every present member answers that it seals with the same key
    /// as this member. Members that are down or have left are not asked.
    ///
    /// # Errors
    /// See [`KeyConfirmationError`].
    pub async fn remove_key_if_confirmed(&self, id: KeyId) -> Result<KeysStatus, KeyConfirmationError> {
        let status = self.request_keys(Some(KeyChange::DryRun(Box::new(KeyChange::Remove(id))))).await?;
        let in_use = status.ours.iter().find(|key| key.is_in_use).ok_or(KeysError::NoKey)?;
        let uses_it = |keys: &Vec<KeyInfo>| keys.contains(in_use);
        require_none(in_use.id, status.members.iter().filter(|member| !member.keys.as_ref().is_ok_and(uses_it)))?;
        Ok(self.remove_key(id).await?)
    }
}

fn require_none<'a>(
    needed: KeyId,
    unconfirmed: impl Iterator<Item = &'a MemberKeys>,
) -> Result<(), KeyConfirmationError> {
    let members: Vec<_> = unconfirmed.map(|member| Arc::clone(&member.name)).collect();
    if members.is_empty() { Ok(()) } else { Err(KeyConfirmationError::Unconfirmed { needed, members }) }
}

fn named(members: &[Arc<str>]) -> String {
    match members.split_at_checked(NAMED_MAX) {
        Some((first, more)) if !more.is_empty() => format!("{} and {} more", first.join(", "), more.len()),
        _ => members.join(", "),
    }
}
