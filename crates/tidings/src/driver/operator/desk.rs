//! What a member allows other members to ask for, and what an agent adds to the answers of the library.

use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Semaphore;

use super::{ChangedInstance, MemberSettings, OperatorChange, OperatorSubject, ShownSetting};
use super::{OwnerRefusal, OwnerRefusalKind};
use crate::counter::AtomicCounter;
use crate::driver::stats::DriverStats;
use tidings_core::collect::CollectTree as _;
use tidings_core::node::Config;
use tidings_core::records::Key;
use tidings_core::settings::SETTINGS;

/// The most requests that a member has open at other members. Further ones wait, so streams are left for the protocol.
const ASKS_AT_ONCE: usize = 16;

/// The result of a change that an agent makes.
pub(crate) type ChangeFuture = Pin<Box<dyn Future<Output = Result<ChangedInstance, OwnerRefusal>> + Send>>;

type ChangeFn = dyn Fn(Key, OperatorChange, bool) -> ChangeFuture + Send + Sync;
type StatsFn = dyn Fn() -> Vec<(&'static str, u64)> + Send + Sync;

/// Which requests need a token.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
#[non_exhaustive]
pub enum TokenRule {
    /// No request needs one.
    #[default]
    Never,
    /// Changes need one.
    ForChanges,
    /// All requests need one.
    Always,
}

/// The rights, hooks and counters of one member. It does not keep the member running.
pub struct OperatorDesk {
    accepts_changes: bool,
    parts: Mutex<DeskParts>,
    pub(super) asks: Semaphore,
    pub(super) answered: AtomicCounter,
    pub(super) unanswered: AtomicCounter,
    pub(crate) to_lost_members: AtomicCounter,
    pub(super) served: AtomicCounter,
    pub(super) refused: AtomicCounter,
}

#[derive(Default)]
struct DeskParts {
    /// Whether an agent has yet to register its instances, and so cannot say that it lacks one.
    is_starting: bool,
    tokens: TokenRule,
    settings: MemberSettings,
    changes: Option<Arc<ChangeFn>>,
    stats: Vec<Arc<StatsFn>>,
}

impl OperatorDesk {
    pub(crate) fn new(config: &Config, accepts_changes: bool, is_starting: bool) -> Self {
        let protocol = SETTINGS.iter().map(|one| (one.name.to_owned(), one.value(&config.tuning).to_string()));
        let shown = [
            ("name", config.name.to_string()),
            ("cluster", config.cluster.to_string()),
            ("zone", config.zone.to_string()),
            ("remote_changes", accepts_changes.to_string()),
        ];
        let shown = shown.map(|(key, value)| ShownSetting {
            key: key.to_owned(),
            value: Some(value).filter(|value| !value.is_empty()),
            origin: None,
        });
        let settings = MemberSettings { protocol: protocol.collect_tree(), settings: shown.into() };
        Self {
            accepts_changes,
            parts: Mutex::new(DeskParts { settings, is_starting, ..DeskParts::default() }),
            asks: Semaphore::new(ASKS_AT_ONCE),
            answered: AtomicCounter::default(),
            unanswered: AtomicCounter::default(),
            to_lost_members: AtomicCounter::default(),
            served: AtomicCounter::default(),
            refused: AtomicCounter::default(),
        }
    }

    /// Refuses from now on the requests for which the asking member has not checked a token.
    pub fn require_tokens(&self, rule: TokenRule) {
        self.parts().tokens = rule;
    }

    /// Whether this member refuses the changes for which no token was checked.
    pub fn guards_changes(&self) -> bool {
        self.parts().tokens >= TokenRule::ForChanges
    }

    /// Whether other members may ask for changes at all.
    pub const fn accepts_changes(&self) -> bool {
        self.accepts_changes
    }

    /// Says that the agent has registered its saved and configured instances.
    pub fn end_start(&self) {
        self.parts().is_starting = false;
    }

    pub(super) fn is_starting(&self) -> bool {
        self.parts().is_starting
    }

    /// Lets `change` make the changes. Its last argument says whether the asking agent has checked a token. The library
    /// makes only those of instances that `change` does not know. The function and its future run on the member's
    /// thread, and must not block.
    pub fn serve_changes(&self, change: impl Fn(Key, OperatorChange, bool) -> ChangeFuture + Send + Sync + 'static) {
        self.parts().changes = Some(Arc::new(change));
    }

    /// Adds counters to those of the member. The function runs on the member's thread, and must not wait.
    pub fn add_stats(&self, read: impl Fn() -> Vec<(&'static str, u64)> + Send + Sync + 'static) {
        self.parts().stats.push(Arc::new(read));
    }

    /// Shows these settings to other members, in place of those with the same keys. They must contain no secret.
    pub fn show_settings(&self, changed: impl IntoIterator<Item = ShownSetting>) {
        let shown = &mut self.parts().settings.settings;
        for setting in changed {
            match shown.iter_mut().find(|old| old.key == setting.key) {
                Some(old) => *old = setting,
                None => shown.push(setting),
            }
        }
    }

    /// The settings of this member.
    pub fn settings(&self) -> MemberSettings {
        self.parts().settings.clone()
    }

    pub(super) fn check_rights(&self, subject: &OperatorSubject, has_token: bool) -> Result<(), OwnerRefusal> {
        let forbidden = |text| Err(OwnerRefusal::new(OwnerRefusalKind::Forbidden, text));
        let is_change = subject.needs_right_to_change();
        if is_change && !self.accepts_changes {
            return forbidden("this member takes no changes from other members: its setting remote_changes is false");
        }
        let needs_token = self.parts().tokens >= if is_change { TokenRule::ForChanges } else { TokenRule::Always };
        if needs_token && !has_token {
            return forbidden("this member requires a token; ask at an agent that requires one too");
        }
        Ok(())
    }

    pub(super) fn agents_change(&self, id: &Key, change: &OperatorChange, has_token: bool) -> Option<ChangeFuture> {
        let serve = self.parts().changes.clone()?;
        Some(serve(id.clone(), change.clone(), has_token))
    }

    pub(super) fn with_added_stats(&self, own: impl Iterator<Item = (&'static str, u64)>) -> BTreeMap<String, u64> {
        let readers = self.parts().stats.clone();
        own.chain(readers.iter().flat_map(|read| read())).map(|(name, value)| (name.to_owned(), value)).collect_tree()
    }

    pub(crate) fn count(&self, stats: &mut DriverStats) {
        stats.operator_requests_answered = self.answered.read();
        stats.operator_requests_unanswered = self.unanswered.read();
        stats.operator_questions_to_lost_members = self.to_lost_members.read();
        stats.operator_requests_served = self.served.read();
        stats.operator_requests_refused = self.refused.read();
    }

    fn parts(&self) -> MutexGuard<'_, DeskParts> {
        // No code that holds the lock can leave the parts half changed.
        self.parts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for OperatorDesk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OperatorDesk").field("accepts_changes", &self.accepts_changes).finish_non_exhaustive()
    }
}
