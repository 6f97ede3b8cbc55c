//! Sets this member's values, and reads those of all members.

use std::sync::Arc;

use serde::Serialize;
use tokio::sync::watch;

use super::{MemberValue, MessagingError, ValueChanges, ValueView, copied, to_json};
use crate::Registry;
use crate::driver::SharedDriverState;
use tidings_core::messaging::MessagingInput;

/// # Values
impl Registry {
    /// Sets a value of this member, which every member can read. It ends with this member, and wakes no watcher of a
    /// service.
    ///
    /// # Errors
    /// The key is not valid, or a [limit](super::limits) is reached.
    pub async fn set_value(&self, key: &str, data: impl AsRef<[u8]>) -> Result<(), MessagingError> {
        self.send_messaging(MessagingInput::SetValue(key.into(), copied(data))).await
    }

    /// Sets a value as JSON, which [`MemberValue::json`] reads.
    ///
    /// # Errors
    /// As for [`set_value`](Self::set_value), or `value` has no form in JSON.
    pub async fn set_value_json(&self, key: &str, value: &(impl Serialize + ?Sized)) -> Result<(), MessagingError> {
        self.send_messaging(MessagingInput::SetValue(key.into(), to_json(value)?)).await
    }

    /// Removes a value of this member, if it has one under the key.
    ///
    /// # Errors
    /// The key is not valid, or the member changes its values too often.
    pub async fn remove_value(&self, key: &str) -> Result<(), MessagingError> {
        self.send_messaging(MessagingInput::RemoveValue(key.into())).await
    }

    /// The values of all members, this one included. It reads memory, and takes no lock. The values of an unreachable
    /// member stay until it is down, so look at the state of [`MemberValue::member`].
    pub fn values(&self) -> Arc<ValueView> {
        self.driver().shared().router.values.load_full()
    }

    /// Follows the values whose keys begin with `prefix`.
    pub fn watch_values(&self, prefix: &str) -> ValueWatch {
        let (shared, prefix) = (Arc::clone(self.driver().shared()), Arc::<str>::from(prefix));
        let mut changes = shared.router.watch_values(Arc::clone(&prefix));
        changes.mark_changed();
        ValueWatch { shared, prefix, changes, reported: None }
    }
}

/// Follows some values; see [`Registry::watch_values`]. It does not keep the member running.
#[derive(Debug)]
pub struct ValueWatch {
    shared: Arc<SharedDriverState>,
    prefix: Arc<str>,
    changes: watch::Receiver<()>,
    /// The values at the last result.
    reported: Option<Arc<ValueView>>,
}

impl ValueWatch {
    /// The present values: at once in the first call, and then whenever one of them or the state of its member has
    /// changed. A slow reader gets several changes as one. `None` once the member has stopped.
    pub async fn next(&mut self) -> Option<Vec<MemberValue>> {
        self.changes.changed().await.ok()?;
        let now = self.reported.insert(self.shared.router.values.load_full());
        Some(now.with_prefix(&self.prefix).cloned().collect())
    }

    /// Like [`next`](Self::next), but gives only what has changed since the last result, at the cost of that change.
    /// The first result has all present values as set, and only it can be empty.
    pub async fn next_changes(&mut self) -> Option<ValueChanges> {
        loop {
            self.changes.changed().await.ok()?;
            let now = self.shared.router.values.load_full();
            let earlier = self.reported.replace(Arc::clone(&now));
            let changes = now.changes_since(earlier.as_deref().unwrap_or(&ValueView::default()), &self.prefix);
            if earlier.is_none() || !changes.set.is_empty() || !changes.removed.is_empty() {
                return Some(changes);
            }
        }
    }
}
