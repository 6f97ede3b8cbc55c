//! The values of all members, as a program reads them.

use std::cmp::Ordering;
use std::sync::Arc;

use bytes::Bytes;
use serde::de::DeserializeOwned;

use crate::membership::{Member, NodeId};
use crate::view::sorted::Sorted;

/// Bytes that a member has set under a key of its own.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MemberValue {
    /// The member that has set the value, in its present state.
    pub member: Arc<Member>,
    /// The key of the value.
    pub key: Arc<str>,
    /// The content of the value.
    pub data: Bytes,
}

/// The values of the present members at one moment, in order of their keys.
#[derive(Clone, Default, Debug)]
pub struct ValueView(Sorted<MemberValue>);

/// How the values under a prefix have changed.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct ValueChanges {
    /// The values that are new, have other data, or whose member is in another state.
    pub set: Vec<MemberValue>,
    /// The values that are gone, as they were last.
    pub removed: Vec<MemberValue>,
}

impl MemberValue {
    fn differs_from(&self, other: &Self) -> bool {
        self.data != other.data || self.member.state != other.member.state
    }

    /// Reads the data as JSON.
    ///
    /// # Errors
    /// The data is not the JSON of a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_slice(&self.data)
    }
}

impl ValueView {
    /// The values under a key: one for each member that has set it.
    pub fn get<'v>(&'v self, key: &'v str) -> impl Iterator<Item = &'v MemberValue> {
        self.with_prefix(key).take_while(move |value| *value.key == *key)
    }

    /// The values whose keys begin with `prefix`.
    pub fn with_prefix<'v>(&'v self, prefix: &'v str) -> impl Iterator<Item = &'v MemberValue> {
        let rest = self.0.from(move |value| (*value.key).cmp(prefix).then(Ordering::Greater));
        rest.take_while(move |value| value.key.starts_with(prefix))
    }

    /// The value of one member under a key.
    pub fn of_member(&self, member: NodeId, key: &str) -> Option<&MemberValue> {
        self.0.from(order_to(key, member)).next().filter(|value| order_to(key, member)(value).is_eq())
    }

    /// All values.
    pub fn iter(&self) -> impl Iterator<Item = &MemberValue> {
        self.0.iter()
    }

    /// How many values there are.
    pub const fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no values.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// What has changed since an earlier view. It reads only the parts of the two views that they do not share.
    #[doc(hidden)]
    pub fn changes_since(&self, earlier: &Self, prefix: &str) -> ValueChanges {
        let is_meant = |value: &&MemberValue| value.key.starts_with(prefix);
        let is_set = |value: &&MemberValue| earlier.counterpart(value).is_none_or(|old| old.differs_from(value));
        let is_removed = |value: &&MemberValue| self.counterpart(value).is_none();
        ValueChanges {
            set: self.0.unshared_with(&earlier.0).filter(is_meant).filter(is_set).cloned().collect(),
            removed: earlier.0.unshared_with(&self.0).filter(is_meant).filter(is_removed).cloned().collect(),
        }
    }

    fn counterpart(&self, value: &MemberValue) -> Option<&MemberValue> {
        self.of_member(value.member.peer.id, &value.key)
    }

    /// Returns whether a reader can tell the value from the one that it replaces.
    pub(crate) fn put(&mut self, value: MemberValue) -> bool {
        let before = self.0.put(value.clone(), order_to(&value.key, value.member.peer.id));
        before.is_none_or(|before| before.differs_from(&value))
    }

    /// Returns whether there was such a value.
    pub(crate) fn remove(&mut self, member: NodeId, key: &str) -> bool {
        self.0.take(order_to(key, member)).is_some()
    }
}

fn order_to(key: &str, member: NodeId) -> impl Fn(&MemberValue) -> Ordering {
    move |value| (&*value.key, value.member.peer.id).cmp(&(key, member))
}
