//! Answers the queries of members.

use std::error::Error;
use std::future::Future;
use std::ops::Deref;
use std::sync::Arc;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

use super::{AskedQuery, MessagingError, check_exact_topic, copied, to_json};
use crate::Registry;
use crate::driver::message_router::WaitingQuery;
use crate::driver::{DriverCommand, SharedDriverState, WeakDriverHandle};
use tidings_core::messaging::{HandlerReply, MessagingInput, QuestionId};
use tidings_core::time::Time;

/// The most queries that [`Registry::answer`] works on at a time, for one topic.
pub const HANDLERS_AT_ONCE: usize = 64;

/// Why a handler has no answer. The asker gets its text.
type HandlerFailure = Box<dyn Error + Send + Sync>;

/// # Answers
impl Registry {
    /// Answers the queries of a topic with a function, until the returned guard is dropped. The function runs at most
    /// once for a query, in a task of the caller's runtime, and is cancelled at the query's deadline.
    ///
    /// # Errors
    /// The topic is not valid, or has a handler at this member already.
    ///
    /// # Panics
    /// Outside a runtime of tokio. Use [`handle_queries`](Self::handle_queries) there.
    pub fn answer<F, A>(
        &self,
        topic: &str,
        handler: impl Fn(AskedQuery) -> F + Send + 'static,
    ) -> Result<Answering, MessagingError>
    where
        F: Future<Output = Result<A, HandlerFailure>> + Send + 'static,
        A: AsRef<[u8]> + 'static,
    {
        let queries = self.handle_queries(topic)?;
        let (stop, stopped) = oneshot::channel();
        let route = Arc::clone(&queries.route);
        tokio::spawn(answer_all(queries, handler, stopped));
        Ok(Answering(Some((route, stop))))
    }

    /// Like [`answer`](Self::answer), for queries and answers in JSON. A query that is not the JSON of a `Q` fails.
    ///
    /// # Errors
    /// As for [`answer`](Self::answer).
    pub fn answer_json<Q, F, A>(
        &self,
        topic: &str,
        handler: impl Fn(Q) -> F + Send + 'static,
    ) -> Result<Answering, MessagingError>
    where
        Q: DeserializeOwned,
        F: Future<Output = Result<A, HandlerFailure>> + Send + 'static,
        A: Serialize + 'static,
    {
        self.answer(topic, move |query| {
            let running = query.json().map(&handler);
            async move {
                let running = running.map_err(|error| format!("the query is not the expected JSON: {error}"))?;
                Ok(to_json(&running.await?)?)
            }
        })
    }

    /// Takes the queries of a topic one by one, until the returned handler is dropped.
    ///
    /// # Errors
    /// The topic is not valid, or has a handler at this member already.
    pub fn handle_queries(&self, topic: &str) -> Result<QueryHandler, MessagingError> {
        check_exact_topic(topic)?;
        let (shared, topic) = (Arc::clone(self.driver().shared()), Arc::<str>::from(topic));
        let queue = shared.router.add_handler(&topic)?;
        let route = Arc::new(HandlerRoute { shared, topic, ended: std::sync::Once::new() });
        Ok(QueryHandler { driver: Arc::new(self.driver().downgrade()), route, queue })
    }
}

/// Keeps a function answering; see [`Registry::answer`]. Queries that have begun when it is dropped are finished.
#[derive(Debug)]
#[must_use = "the member answers only until this guard is dropped; call keep to answer for good"]
pub struct Answering(Option<(Arc<HandlerRoute>, oneshot::Sender<()>)>);

/// Gets the queries of a topic. It does not keep the member running.
#[derive(Debug)]
pub struct QueryHandler {
    driver: Arc<WeakDriverHandle>,
    route: Arc<HandlerRoute>,
    queue: mpsc::Receiver<WaitingQuery>,
}

/// A query that waits for its answer. If it is dropped without one, the asker is told that the handler has failed.
#[derive(Debug)]
pub struct IncomingQuery {
    query: AskedQuery,
    deadline: Time,
    /// `None` once the query has its reply.
    driver: Option<Arc<WeakDriverHandle>>,
}

/// The claim of a handler to its topic.
#[derive(Debug)]
struct HandlerRoute {
    shared: Arc<SharedDriverState>,
    topic: Arc<str>,
    ended: std::sync::Once,
}

impl Answering {
    /// Goes on answering until the member stops.
    pub fn keep(mut self) {
        self.0 = None;
    }
}

impl Drop for Answering {
    fn drop(&mut self) {
        if let Some((route, stop)) = self.0.take() {
            route.end();
            // Sending fails only if the task has ended already.
            let _ = stop.send(());
        }
    }
}

impl QueryHandler {
    /// The next query whose asker still waits; `None` once the member has stopped.
    pub async fn next(&mut self) -> Option<IncomingQuery> {
        loop {
            let (mut query, deadline) = self.queue.recv().await?;
            query.timeout = deadline.since(self.route.shared.clock.now());
            if !query.timeout.is_zero() {
                return Some(IncomingQuery { query, deadline, driver: Some(Arc::clone(&self.driver)) });
            }
        }
    }
}

impl Drop for QueryHandler {
    fn drop(&mut self) {
        self.route.end();
        while let Ok((query, _)) = self.queue.try_recv() {
            send_reply(&self.driver, query.id, HandlerReply::NoHandler);
        }
    }
}

impl IncomingQuery {
    /// Sends the answer.
    ///
    /// # Errors
    /// The answer is too large. The asker gets that as the failure of the handler.
    pub fn answer(self, data: impl AsRef<[u8]>) -> Result<(), MessagingError> {
        self.answer_with(Ok(copied(data)))
    }

    /// Sends the answer as JSON, which [`MemberAnswer::json`](super::MemberAnswer::json) reads.
    ///
    /// # Errors
    /// The answer is too large, or has no form in JSON. The asker gets that as the failure of the handler.
    pub fn answer_json(self, value: &(impl Serialize + ?Sized)) -> Result<(), MessagingError> {
        self.answer_with(to_json(value))
    }

    /// Tells the asker why there is no answer. It gets the first 512 bytes of the text.
    pub fn fail(mut self, text: &str) {
        self.reply(HandlerReply::failed(text));
    }

    fn answer_with(mut self, data: Result<Bytes, MessagingError>) -> Result<(), MessagingError> {
        let checked = data.map(HandlerReply::Data).and_then(|reply| {
            MessagingInput::Reply(self.query.id, reply.clone()).check()?;
            Ok(reply)
        });
        self.reply(checked.clone().unwrap_or_else(|error| HandlerReply::failed(&error.to_string())));
        checked.map(drop)
    }

    fn reply(&mut self, reply: HandlerReply) {
        if let Some(driver) = self.driver.take() {
            send_reply(&driver, self.query.id, reply);
        }
    }
}

impl Deref for IncomingQuery {
    type Target = AskedQuery;

    fn deref(&self) -> &AskedQuery {
        &self.query
    }
}

impl Drop for IncomingQuery {
    fn drop(&mut self) {
        // At the deadline, a reply would race with the asker's own timeout.
        self.driver.take_if(|driver| driver.upgrade().is_none_or(|one| one.shared().clock.now() >= self.deadline));
        self.reply(HandlerReply::failed("it has ended without an answer"));
    }
}

impl HandlerRoute {
    /// Frees the topic. A second call does nothing, because the topic may have another handler by then.
    fn end(&self) {
        self.ended.call_once(|| self.shared.router.remove_handler(&self.topic));
    }
}

fn send_reply(driver: &WeakDriverHandle, id: QuestionId, reply: HandlerReply) {
    if let Some(driver) = driver.upgrade() {
        // Sending fails only if the member has stopped. The asker then names it at its deadline.
        let _ = driver.send(DriverCommand::Messaging(MessagingInput::Reply(id, reply), None));
    }
}

async fn answer_all<F, A>(mut queries: QueryHandler, handler: impl Fn(AskedQuery) -> F, stop: oneshot::Receiver<()>)
where
    F: Future<Output = Result<A, HandlerFailure>> + Send + 'static,
    A: AsRef<[u8]> + 'static,
{
    // A guard that is kept drops its sender without a word.
    let mut stopped = std::pin::pin!(async { stop.await.is_ok() || std::future::pending().await });
    let mut running = JoinSet::new();
    loop {
        tokio::select! {
            _ = &mut stopped => break,
            Some(_) = running.join_next() => {}
            query = queries.next(), if running.len() < HANDLERS_AT_ONCE => {
                let Some((query, driver)) = query.zip(queries.driver.upgrade()) else { break };
                running.spawn(answer_one(handler(query.clone()), driver.sleep(query.timeout), query));
            }
        }
    }
    running.detach_all();
}

async fn answer_one<A: AsRef<[u8]>>(
    answer: impl Future<Output = Result<A, HandlerFailure>>,
    deadline: impl Future,
    query: IncomingQuery,
) {
    tokio::select! {
        answer = answer => match answer {
            // The asker is told of an answer that is too large.
            Ok(data) => drop(query.answer(data)),
            Err(failure) => query.fail(&failure.to_string()),
        },
        _ = deadline => {}
    }
}
