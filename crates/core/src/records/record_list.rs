//! The stored records of one owner, sorted by key.

use std::ops::Deref;
use std::sync::Arc;

use smallvec::SmallVec;

use super::Key;
use super::key_index::{KeyIndex, Keyed};
use super::stored::StoredRecord;

/// A list gets an index when it has this many records. Most owners have two, and need no memory for one.
const INDEXED_FROM: usize = 64;

#[derive(Clone, Default, Debug)]
pub(super) struct RecordList {
    sorted: SmallVec<Arc<StoredRecord>, 2>,
    index: Option<Box<KeyIndex<Arc<StoredRecord>>>>,
}

impl RecordList {
    pub(super) fn find(&self, key: &Key) -> Option<&Arc<StoredRecord>> {
        match &self.index {
            Some(index) => index.get(key),
            None => self.position(key).ok().map(|at| &self.sorted[at]),
        }
    }

    /// Adds a record, and returns the one that had its key.
    pub(super) fn replace(&mut self, record: Arc<StoredRecord>) -> Option<Arc<StoredRecord>> {
        if self.index.is_none() && self.len() >= INDEXED_FROM {
            let index = self.index.insert(Box::default());
            self.sorted.iter().for_each(|held| drop(index.replace(Arc::clone(held))));
        }
        if let Some(index) = &mut self.index {
            index.replace(Arc::clone(&record));
        }
        match self.position(&record.key) {
            Ok(at) => Some(std::mem::replace(&mut self.sorted[at], record)),
            Err(at) => {
                if self.index.is_some() && self.len() == self.sorted.capacity() {
                    // If a long list doubled, a third of it would be unused.
                    self.sorted.reserve_exact(self.len() / 8);
                }
                self.sorted.insert(at, record);
                None
            }
        }
    }

    pub(super) fn remove(&mut self, at: usize) -> Arc<StoredRecord> {
        let record = self.sorted.remove(at);
        if let Some(index) = &mut self.index {
            index.take(&record.key);
        }
        record
    }

    pub(super) fn retain(&mut self, mut keeps: impl FnMut(&Arc<StoredRecord>) -> bool) {
        self.sorted.retain(|record| {
            let is_kept = keeps(record);
            if !is_kept && let Some(index) = &mut self.index {
                index.take(&record.key);
            }
            is_kept
        });
    }

    fn position(&self, key: &Key) -> Result<usize, usize> {
        self.sorted.binary_search_by(|held| held.key.cmp(key))
    }
}

impl Deref for RecordList {
    type Target = [Arc<StoredRecord>];

    fn deref(&self) -> &Self::Target {
        &self.sorted
    }
}

impl Keyed for Arc<StoredRecord> {
    fn key(&self) -> &Key {
        &self.key
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;
    use crate::records::stored::StoredBody;
    use crate::time::Time;

    proptest! {
        #[test]
        fn it_holds_what_a_map_holds(steps in prop::collection::vec((0..100_u8, 0..3 * INDEXED_FROM), 0..500)) {
            let (mut list, mut model) = (RecordList::default(), BTreeMap::new());
            for (version, (action, number)) in (1_u64..).zip(steps) {
                let key = Key::from(number.to_string().as_str());
                prop_assert_eq!(list.find(&key).map(|held| held.version), model.get(&key).copied());
                if action == 0 {
                    list.retain(|held| held.version % 5 == 0);
                    model.retain(|_, version| *version % 5 == 0);
                } else if action < 20 && number < list.len() {
                    model.remove(&list.remove(number).key);
                } else {
                    let body = StoredBody::Gone { since: Time::ZERO };
                    let record = Arc::new(StoredRecord::plain(key.clone(), version, body));
                    prop_assert_eq!(list.replace(record).map(|held| held.version), model.insert(key, version));
                }
            }
            prop_assert!(list.iter().map(|held| (&held.key, &held.version)).eq(&model));
        }
    }
}
