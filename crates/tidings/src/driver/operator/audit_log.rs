//! Keeps which token and which identity were behind the latest changes, for the log, `history` and `explain`.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use crate::NODE_LOG;
use crate::driver::unix_ms;
use crate::registry::seam::AgentSeam;
use tidings_core::records::{Instance, Key};
use tidings_core::wire::StoryStep;

/// The number of changes that a member keeps, and the number that it tells for one instance.
const CHANGES_KEPT: usize = 1_000;
const CHANGES_TOLD: usize = 8;

/// Maximum length of each text of a change, in characters. Another member may have written it.
const TEXT_CHARS_MAX: usize = 512;

/// A change that was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NotedChange {
    /// The service of the instance, if one instance was changed.
    pub service: Option<Arc<str>>,
    /// The instance. [`Key::member`] stands for all instances of the member.
    pub instance: Option<Key>,
    /// What happened, such as "was drained". Without a service, it is a whole sentence.
    pub what: String,
}

impl NotedChange {
    /// A change of one instance.
    pub fn of(instance: &Instance, what: String) -> Self {
        Self { service: Some(Arc::clone(&instance.service)), instance: Some(instance.id.clone()), what }
    }
}

/// The client that has asked for a change.
pub(super) struct ChangeAuthor<'a> {
    /// The name of its token.
    pub(super) token: Option<&'a str>,
    /// The name of the member at which it has asked.
    pub(super) member: &'a str,
    /// The proved identity of that member.
    pub(super) identity: Option<&'a str>,
}

impl fmt::Display for ChangeAuthor<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.token {
            Some(token) => write!(f, "the token {:?} at {}", printable(token), self.member)?,
            None => write!(f, "a client at {}", self.member)?,
        }
        self.identity.map_or(Ok(()), |identity| write!(f, " ({identity})"))
    }
}

type ChangeListener = Box<dyn Fn(&NotedChange, &str) + Send>;

/// The latest changes of this member's instances.
#[derive(Default)]
pub(crate) struct AuditLog(Mutex<AuditLogParts>);

#[derive(Default)]
struct AuditLogParts {
    newest_first: VecDeque<JournalEntry>,
    listeners: Vec<ChangeListener>,
}

struct JournalEntry {
    at_ms: u64,
    instance: Key,
    sentence: String,
}

impl AuditLog {
    /// The latest changes of an instance, the oldest first.
    pub(crate) fn steps_of(&self, id: &str) -> Vec<StoryStep> {
        let (parts, now_ms) = (self.parts(), unix_ms());
        let entries = parts.newest_first.iter().filter(|one| one.instance.as_str() == id || one.instance.is_member());
        let step =
            |one: &JournalEntry| StoryStep { ago_ms: now_ms.saturating_sub(one.at_ms), what: one.sentence.clone() };
        let mut steps: Vec<_> = entries.take(CHANGES_TOLD).map(step).collect();
        steps.reverse();
        steps
    }

    /// Logs a change and tells the listeners, unless its author has neither a token nor an identity.
    pub(super) fn note(&self, change: &NotedChange, other_owner: Option<&str>, author: &ChangeAuthor<'_>) {
        if author.token.is_none() && author.identity.is_none() {
            return;
        }
        let change = NotedChange {
            service: change.service.as_deref().map(|service| printable(service).into()),
            instance: change.instance.as_ref().map(|id| printable(id.as_str()).as_str().into()),
            what: printable(&change.what),
        };
        let place = other_owner.map(|owner| format!(" on {owner}")).unwrap_or_default();
        let sentence = match change.service.as_ref().zip(change.instance.as_ref()) {
            Some((service, id)) => format!("instance {id} of {service}{place} {} by {author}", change.what),
            None => format!("{} by {author}", change.what),
        };
        tracing::info!(target: NODE_LOG, "{sentence}");
        let mut parts = self.parts();
        parts.listeners.iter().for_each(|listener| listener(&change, &sentence));
        if let Some(instance) = change.instance.filter(|_| other_owner.is_none()) {
            parts.newest_first.truncate(CHANGES_KEPT - 1);
            parts.newest_first.push_front(JournalEntry { at_ms: unix_ms(), instance, sentence });
        }
    }

    /// Logs a change of the rules or the keys, and tells the listeners. The sentence names its author.
    pub(crate) fn note_cluster_change(&self, sentence: &str) {
        let change = NotedChange { service: None, instance: None, what: printable(sentence) };
        tracing::info!(target: NODE_LOG, "{}", change.what);
        self.parts().listeners.iter().for_each(|listener| listener(&change, &change.what));
    }

    fn parts(&self) -> MutexGuard<'_, AuditLogParts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'a> AgentSeam<'a> {
    /// Notes a change for which a client of this member has asked, with the name of its token. `other_owner` names the
    /// owner of the instance, unless that is this member.
    pub fn note_change(self, change: &NotedChange, other_owner: Option<&str>, token: Option<&str>) {
        let identity = self.identity_of(self.id());
        let author = ChangeAuthor { token, member: self.name(), identity: identity.as_deref() };
        self.audit_log().note(change, other_owner, &author);
    }

    /// Notes the outcome of an operator's request that concerns no instance.
    pub fn note_request(self, sentence: &str) {
        self.audit_log().note_cluster_change(sentence);
    }

    /// Calls `listener` with each noted change and the sentence that names its author. It must not wait.
    pub fn listen_to_changes(self, listener: impl Fn(&NotedChange, &str) + Send + 'static) {
        self.audit_log().parts().listeners.push(Box::new(listener));
    }

    pub(super) fn audit_log(self) -> &'a AuditLog {
        &self.0.driver().shared().stories.audit_log
    }
}

fn printable(text: &str) -> String {
    text.chars().filter(|one| !one.is_control()).take(TEXT_CHARS_MAX).collect()
}
