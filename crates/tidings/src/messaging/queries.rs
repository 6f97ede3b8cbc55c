//! Asks members, and collects their answers.

use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;

use super::limits::QUERY_TIMEOUT;
use super::{AnswerError, MessagingError, copied, to_json};
use crate::driver::DriverCommand;
use crate::{Member, NodeId, Registry};
use tidings_core::messaging::{OutgoingQuery, QueryAnswer};
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::sorted_map::{SortedMap, SortedSet};

/// # Queries
impl Registry {
    /// Asks all members, this one included. Narrow the [`Query`] if you wish, and await it to send it.
    pub fn query(&self, topic: &str, data: impl AsRef<[u8]>) -> Query {
        Query::new(self, topic, Ok(copied(data)))
    }

    /// Like [`query`](Self::query), with the data as JSON, which [`AskedQuery::json`](super::AskedQuery::json) reads.
    pub fn query_json(&self, topic: &str, value: &(impl Serialize + ?Sized)) -> Query {
        Query::new(self, topic, to_json(value))
    }
}

/// A query that is not sent yet. It asks the members that meet all its conditions.
///
/// Awaiting it fails if no member does, the topic is not valid or is forbidden, or a [limit](super::limits) is reached.
#[derive(Debug)]
#[must_use = "a query is sent when it is awaited"]
pub struct Query {
    registry: Registry,
    topic: Arc<str>,
    data: Result<Bytes, MessagingError>,
    timeout: Duration,
    service: Option<String>,
    tags: Vec<(String, String)>,
    names: SortedSet<String>,
}

/// The results of a query: exactly one for each member that it asks, in the order in which they come.
#[derive(Debug)]
pub struct MemberAnswers {
    awaited: SortedMap<NodeId, Arc<Member>>,
    queue: mpsc::UnboundedReceiver<QueryAnswer>,
}

/// The answer of one member, or why it has none.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MemberAnswer {
    /// The member, as it was known when the query was sent.
    pub member: Arc<Member>,
    /// The identity that the member has proved; `None` unless this member enforces identities.
    pub identity: Option<Arc<str>>,
    /// The answer. At the deadline, each member that is still silent has [`AnswerError::TimedOut`].
    pub result: Result<Bytes, AnswerError>,
}

impl Query {
    /// Asks only the members that have an instance of this service, whatever its health. Instances count as in a
    /// lookup of the same registry, so by default only those without a namespace and a group.
    pub fn to_service(mut self, service: &str) -> Self {
        self.service = Some(service.to_owned());
        self
    }

    /// Asks only the members that have this tag.
    pub fn with_tag(mut self, key: &str, value: &str) -> Self {
        self.tags.push((key.to_owned(), value.to_owned()));
        self
    }

    /// Asks only the member of this name. Each further call adds a member.
    pub fn to_member(mut self, name: &str) -> Self {
        self.names.insert(name.to_owned());
        self
    }

    /// How long the members are waited for; default 5 s, and 60 s at most.
    pub const fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    fn new(registry: &Registry, topic: &str, data: Result<Bytes, MessagingError>) -> Self {
        let (registry, topic) = (registry.clone(), topic.into());
        Self { registry, topic, data, timeout: QUERY_TIMEOUT, service: None, tags: Vec::new(), names: SortedSet::new() }
    }

    async fn send(self) -> Result<MemberAnswers, MessagingError> {
        let driver = self.registry.driver();
        if let Some(reason) = driver.shared().reader.stop_reason() {
            return Err(reason.into());
        }
        let awaited = self.members()?;
        let (number, members) = (driver.shared().next_serial(), awaited.keys().copied().collect());
        let query = OutgoingQuery { number, members, topic: self.topic, data: self.data?, timeout: self.timeout };
        let (answers, queue) = mpsc::unbounded_channel();
        driver.request(|done| DriverCommand::Query { query, answers, done }).await??;
        Ok(MemberAnswers { awaited, queue })
    }

    /// The members to ask. The error names the conditions that leave none.
    fn members(&self) -> Result<SortedMap<NodeId, Arc<Member>>, MessagingError> {
        let all = self.registry.members();
        let mut members: Vec<_> = all.iter().filter(|member| member.state.is_present()).collect();
        members.retain(|member| self.names.is_empty() || self.names.contains(&*member.name));
        // The members are sorted by name.
        let is_unknown = |name: &&String| members.binary_search_by(|member| (*member.name).cmp(name)).is_err();
        if let Some(name) = self.names.iter().find(is_unknown) {
            return Err(MessagingError::NoMember(format!("is named {name:?}")));
        }
        let mut conditions = Vec::from_iter((!self.names.is_empty()).then(|| "is among the named ones".to_owned()));
        if let Some(name) = &self.service {
            let service = self.registry.reader().service(name);
            let owners: SortedSet<_> = service.iter().flat_map(|one| one.all()).map(|one| one.member.peer.id).collect();
            members.retain(|member| owners.contains(&member.peer.id));
            conditions.push(format!("has an instance of the service {name:?}"));
        }
        for (key, value) in &self.tags {
            members.retain(|member| member.tags.get(key) == Some(value));
            conditions.push(format!("has the tag {:?}", format!("{key}={value}")));
        }
        match members.is_empty() {
            true if conditions.is_empty() => Err(MessagingError::Leaving),
            true => Err(MessagingError::NoMember(conditions.join(" and "))),
            false => Ok(members.into_iter().map(|member| (member.peer.id, Arc::clone(member))).collect()),
        }
    }
}

impl IntoFuture for Query {
    type Output = Result<MemberAnswers, MessagingError>;
    type IntoFuture = Pin<Box<dyn Future<Output = Self::Output> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.send())
    }
}

impl MemberAnswers {
    /// The next result; `None` once every member has one.
    pub async fn next(&mut self) -> Option<MemberAnswer> {
        if self.awaited.is_empty() {
            return None;
        }
        let Some(QueryAnswer { member, identity, result, .. }) = self.queue.recv().await else {
            let (_, member) = self.awaited.pop_first()?;
            return Some(MemberAnswer { member, identity: None, result: Err(AnswerError::TimedOut) });
        };
        Some(MemberAnswer { member: self.awaited.remove(&member)?, identity, result })
    }

    /// Waits for the end of the query, and returns all remaining results in order of the members' names.
    pub async fn all(mut self) -> Vec<MemberAnswer> {
        let mut answers = Vec::with_capacity(self.awaited.len());
        while let Some(answer) = self.next().await {
            answers.push(answer);
        }
        answers.sort_shared_by(|one, other| one.member.name.cmp(&other.member.name));
        answers
    }

    /// The members whose results [`next`](Self::next) has yet to return.
    pub fn awaited(&self) -> impl ExactSizeIterator<Item = &Arc<Member>> {
        self.awaited.values()
    }
}

impl MemberAnswer {
    /// Reads the answer as JSON.
    ///
    /// # Errors
    /// The member has no answer, or it is not the JSON of a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, AnswerError> {
        let data = self.result.as_ref().map_err(AnswerError::clone)?;
        serde_json::from_slice(data).map_err(|error| AnswerError::Json(error.to_string()))
    }
}
