//! An answer of the agent, both as a type of `/v2` and as it was sent.

use std::ops::Deref;

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

/// Commands read the type. Output for programs shows the JSON, so that keys of newer agents are passed on.
#[derive(Clone, Debug)]
pub(super) struct Answer<T> {
    body: T,
    pub(super) json: Value,
}

impl<T> Answer<T> {
    /// For a table, which needs no JSON. That would take most of the time and memory of a long list.
    pub(super) const fn without_json(body: T) -> Self {
        Self { body, json: Value::Null }
    }

    /// The elements of the list with this key, as they were sent.
    pub(super) fn json_list(&self, key: &str) -> &[Value] {
        self.json[key].as_array().map_or(&[], Vec::as_slice)
    }

    /// Changes what tables show. The JSON stays as it was sent.
    pub(super) const fn body_mut(&mut self) -> &mut T {
        &mut self.body
    }

    /// Keeps only the wanted elements of the list with this key, in the type and in the JSON.
    pub(super) fn retain<R>(&mut self, key: &str, list: fn(&mut T) -> &mut Vec<R>, is_wanted: impl Fn(&R) -> bool) {
        let rows = list(&mut self.body);
        if let Some(Value::Array(sent)) = self.json.get_mut(key) {
            let mut wanted = rows.iter().map(&is_wanted);
            sent.retain(|_| wanted.next() == Some(true));
        }
        rows.retain(is_wanted);
    }
}

impl<T> Deref for Answer<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.body
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for Answer<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Value::deserialize(deserializer)?;
        Ok(Self { body: T::deserialize(&json).map_err(D::Error::custom)?, json })
    }
}
