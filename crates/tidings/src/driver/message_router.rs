//! Hands values, messages and queries to the parts of the program that wait for them. It never waits for any of them.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;
use tokio::sync::{mpsc, watch};

use tidings_core::messaging::{
    AskedQuery, HandlerReply, Message, MessagingError, MessagingEvent, MessagingInput, Missed, QueryAnswer,
    TopicRights, ValueView,
};
use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;

/// The most messages that wait for one subscriber. Beyond that, it gets a notice in their place.
pub const SUBSCRIBER_QUEUE_MAX: usize = 16_384;

/// The most queries that wait for one handler. Further askers are told that the member is busy.
pub const HANDLER_QUEUE_MAX: usize = 256;

/// A query, and the time at which its asker stops waiting.
pub(crate) type WaitingQuery = (AskedQuery, Time);

#[derive(Default, Debug)]
pub(crate) struct MessageRouter {
    pub(crate) values: ArcSwap<ValueView>,
    /// The notices that still hold. They change only while `routes` is locked.
    lasting: ArcSwap<Vec<(Missed, TopicRights)>>,
    routes: Mutex<Routes>,
}

#[derive(Default, Debug)]
struct Routes {
    is_closed: bool,
    subscribers: SortedMap<Arc<str>, Vec<SubscriberQueue>>,
    handlers: SortedMap<Arc<str>, mpsc::Sender<WaitingQuery>>,
    /// The open queries by their numbers, each with the number of answers to come.
    queries: SortedMap<u64, (mpsc::UnboundedSender<QueryAnswer>, usize)>,
    value_watches: Vec<(Arc<str>, watch::Sender<()>)>,
    slow_reader_notices: u64,
}

#[derive(Debug)]
struct SubscriberQueue {
    queue: mpsc::Sender<Result<Message, Missed>>,
    /// Whether the last entry of the queue is the notice for a slow reader.
    is_behind: bool,
}

impl MessageRouter {
    pub(crate) fn subscribe(&self, topic: Arc<str>) -> mpsc::Receiver<Result<Message, Missed>> {
        let (queue, receiver) = mpsc::channel(SUBSCRIBER_QUEUE_MAX);
        self.add_route(|routes| {
            let mut subscriber = SubscriberQueue { queue, is_behind: false };
            if let Some(notice) = self.lasting_notice(&topic) {
                subscriber.push(Err(notice));
            }
            routes.subscribers.entry(topic).or_default().push(subscriber);
        });
        receiver
    }

    /// One of the notices that still hold for a topic.
    pub(crate) fn lasting_notice(&self, topic: &str) -> Option<Missed> {
        self.lasting.load().iter().find(|(_, rights)| rights.allows(topic)).map(|(notice, _)| notice.clone())
    }

    /// Forgets the subscribers of a topic that have closed their queues.
    pub(crate) fn unsubscribe(&self, topic: &str) {
        let mut routes = self.lock();
        let Some(queues) = routes.subscribers.get_mut(topic) else { return };
        queues.retain(|subscriber| !subscriber.queue.is_closed());
        if queues.is_empty() {
            routes.subscribers.remove(topic);
        }
    }

    pub(crate) fn add_handler(&self, topic: &Arc<str>) -> Result<mpsc::Receiver<WaitingQuery>, MessagingError> {
        let (queue, receiver) = mpsc::channel(HANDLER_QUEUE_MAX);
        let mut routes = self.lock();
        if routes.handlers.contains_key(topic) {
            return Err(MessagingError::TopicHasHandler(topic.to_string()));
        }
        if !routes.is_closed {
            routes.handlers.insert(Arc::clone(topic), queue);
        }
        Ok(receiver)
    }

    pub(crate) fn remove_handler(&self, topic: &str) {
        self.lock().handlers.remove(topic);
    }

    pub(crate) fn watch_values(&self, prefix: Arc<str>) -> watch::Receiver<()> {
        let (changes, receiver) = watch::channel(());
        self.add_route(|routes| {
            routes.value_watches.retain(|(_, changes)| !changes.is_closed());
            routes.value_watches.push((prefix, changes));
        });
        receiver
    }

    /// Sends the next `count` answers to a query into `answers`.
    pub(super) fn await_answers(&self, number: u64, count: usize, answers: mpsc::UnboundedSender<QueryAnswer>) {
        self.add_route(|routes| drop(routes.queries.insert(number, (answers, count))));
    }

    /// Hands events on. `values` are the node's present ones. Returns the replies to the queries that no handler takes.
    pub(super) fn route(&self, now: Time, events: Vec<MessagingEvent>, values: &ValueView) -> Vec<MessagingInput> {
        if events.iter().any(|event| matches!(event, MessagingEvent::Value(_))) {
            self.values.store(Arc::new(values.clone()));
        }
        let mut routes = self.lock();
        for event in &events {
            if let MessagingEvent::LastingNotices(notices) = event {
                self.lasting.store(Arc::new(notices.clone()));
            }
        }
        events.into_iter().filter_map(|event| routes.route(now, event)).collect()
    }

    /// How often a subscriber was told that it reads too slowly.
    pub(super) fn slow_reader_notices(&self) -> u64 {
        self.lock().slow_reader_notices
    }

    pub(crate) fn count_slow_reader(&self) {
        self.lock().slow_reader_notices += 1;
    }

    /// Ends all subscriptions, handlers, queries and watches, because the member has stopped.
    pub(super) fn close(&self) {
        self.values.store(Arc::default());
        *self.lock() = Routes { is_closed: true, ..Routes::default() };
    }

    fn add_route(&self, add: impl FnOnce(&mut Routes)) {
        let mut routes = self.lock();
        if !routes.is_closed {
            add(&mut routes);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Routes> {
        self.routes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Routes {
    fn route(&mut self, now: Time, event: MessagingEvent) -> Option<MessagingInput> {
        match event {
            MessagingEvent::Value(key) => {
                let concerned = self.value_watches.iter().filter(|(prefix, _)| key.starts_with(&**prefix));
                concerned.for_each(|(_, changes)| changes.send_replace(()));
            }
            MessagingEvent::Message(message) => {
                for subscriber in self.subscribers.get_mut(&message.topic).into_iter().flatten() {
                    self.slow_reader_notices += u64::from(subscriber.push(Ok(message.clone())));
                }
            }
            MessagingEvent::Missed(missed, rights) => {
                let concerned = self.subscribers.iter_mut().filter(|(topic, _)| rights.allows(topic));
                for subscriber in concerned.flat_map(|(_, subscribers)| subscribers) {
                    self.slow_reader_notices += u64::from(subscriber.push(Err(missed.clone())));
                }
            }
            MessagingEvent::LastingNotices(_) => {}
            MessagingEvent::Question(query) => return self.offer(now, query),
            MessagingEvent::Answer(answer) => self.pass_on(answer),
        }
        None
    }

    fn offer(&self, now: Time, query: AskedQuery) -> Option<MessagingInput> {
        let (id, deadline) = (query.id, now + query.timeout);
        let reply = match self.handlers.get(&query.topic) {
            Some(handler) => handler.try_send((query, deadline)).err().map(|_| HandlerReply::Busy)?,
            None => HandlerReply::NoHandler,
        };
        Some(MessagingInput::Reply(id, reply))
    }

    fn pass_on(&mut self, answer: QueryAnswer) {
        let number = answer.query;
        let Some((answers, to_come)) = self.queries.get_mut(&number) else { return };
        *to_come -= 1;
        if answers.send(answer).is_err() || *to_come == 0 {
            self.queries.remove(&number);
        }
    }
}

impl SubscriberQueue {
    /// Queues an entry, or a notice in the last free place. That notice stands for all further entries until half of
    /// the queue is free. Returns whether it was queued now.
    fn push(&mut self, entry: Result<Message, Missed>) -> bool {
        let free = self.queue.capacity();
        if self.is_behind && free < SUBSCRIBER_QUEUE_MAX / 2 {
            return false;
        }
        self.is_behind = free == 1;
        // There is room, so sending fails only if the subscriber has just gone.
        let _ = self.queue.try_send(if self.is_behind { Err(Missed::SLOW_READER) } else { entry });
        self.is_behind
    }
}
