//! Entries without a lease that this agent does not publish. An operator registers them again, or discards them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::running::PendingAnswer;
use super::{LocalServiceError, LocalServices};
use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Instance, Key};
use tidings_registrations::saved::WithheldCause;

/// An entry that the agent keeps, but does not publish.
pub struct WithheldEntry {
    pub id: Key,
    /// It has its private metadata.
    pub instance: Arc<Instance>,
    /// The number of its health checks.
    pub checks: usize,
    pub cause: Option<WithheldCause>,
}

/// What an operator does with withheld entries.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WithheldAction {
    Register,
    Discard,
}

/// The entries that an operator means.
#[derive(PartialEq, Eq, Debug)]
pub enum WithheldChoice {
    All,
    Ids(BTreeSet<Key>),
}

/// An operator has named an id that is not withheld.
#[derive(PartialEq, Eq, Debug, thiserror::Error)]
#[error("no entry {0:?} is withheld at this agent, so nothing was changed; tidings withheld lists the ids")]
pub struct NotWithheld(String);

impl LocalServices {
    /// The withheld entries, by id.
    #[doc(hidden)]
    pub fn withheld(&self) -> Vec<WithheldEntry> {
        let mut all: Vec<_> = self.shared.with(|writes| {
            let entries = writes.withheld().filter_map(|saved| {
                let instance = Arc::new(saved.instance.clone()?);
                Some(WithheldEntry {
                    id: saved.id.clone(),
                    instance,
                    checks: saved.checks.len(),
                    cause: saved.withheld.clone(),
                })
            });
            entries.collect()
        });
        all.sort_unstable_by(|a, b| a.id.cmp(&b.id));
        all
    }

    /// Registers or discards entries, and returns the result for each id. An entry that is refused stays withheld, and
    /// does not hold up the others.
    #[doc(hidden)]
    pub async fn resolve_withheld(
        &self,
        action: WithheldAction,
        choice: WithheldChoice,
    ) -> Result<Vec<(Key, Result<(), LocalServiceError>)>, NotWithheld> {
        let services = self.withheld().into_iter().map(|entry| (entry.id, Arc::clone(&entry.instance.service)));
        // All writes begin before the first is awaited, so that they share their saves.
        let mut begun = Vec::new();
        for (id, service) in choice.select(services.collect_tree())? {
            let pending = self.begin_to_resolve(action, &id, &service);
            begun.push((id, pending));
            tokio::task::yield_now().await;
        }
        let mut results = Vec::new();
        for (id, pending) in begun {
            let result = match pending {
                Ok(pending) => self.shared.answer(pending).await,
                Err(error) => Err(error),
            };
            results.push((id, result));
        }
        Ok(results)
    }

    fn begin_to_resolve(
        &self,
        action: WithheldAction,
        id: &Key,
        service: &str,
    ) -> Result<PendingAnswer, LocalServiceError> {
        let rights = &self.shared.rights();
        let begun = match action {
            WithheldAction::Discard => self.shared.begin(|writes| writes.discard_withheld(id).map(|one| (one, ()))),
            WithheldAction::Register => {
                let begun = self.shared.begin(|writes| writes.register_withheld(id, rights).map(|one| (one, ())));
                self.note_registration(service, begun.is_ok());
                begun
            }
        };
        begun.map(|(pending, ())| pending)
    }
}

impl WithheldChoice {
    fn select<T>(&self, mut withheld: BTreeMap<Key, T>) -> Result<BTreeMap<Key, T>, NotWithheld> {
        if let Self::Ids(ids) = self {
            if let Some(unknown) = ids.iter().find(|id| !withheld.contains_key(*id)) {
                return Err(NotWithheld(unknown.as_str().chars().take(64).collect()));
            }
            withheld.retain(|id, _| ids.contains(id));
        }
        Ok(withheld)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_unknown_id_selects_nothing() {
        let withheld = || BTreeMap::from([(Key::from("a"), 1), (Key::from("b"), 2)]);
        let named = |ids: &[&str]| WithheldChoice::Ids(ids.iter().map(|id| Key::from(*id)).collect_tree());
        assert_eq!(WithheldChoice::All.select(withheld()), Ok(withheld()));
        assert_eq!(named(&["b", "b"]).select(withheld()), Ok(BTreeMap::from([(Key::from("b"), 2)])));
        assert_eq!(named(&["a", "c"]).select(withheld()), Err(NotWithheld("c".to_owned())));
    }
}
