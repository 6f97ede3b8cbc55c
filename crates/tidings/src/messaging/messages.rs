//! Publishes messages, and subscribes to them.

use std::sync::Arc;

use serde::Serialize;
use tokio::sync::mpsc;

use super::{Message, MessagingError, Missed, check_exact_topic, copied, to_json};
use crate::Registry;
use crate::driver::SharedDriverState;
use tidings_core::messaging::MessagingInput;
use tidings_core::view::Status;

/// # Messages
impl Registry {
    /// Publishes a message to all subscribers of a topic, also to those of this member. It returns when the message is
    /// on its way. [`leave`](Self::leave) waits until the reachable members have it.
    ///
    /// # Errors
    /// The topic is not valid, the policy forbids it, or a [limit](super::limits) is reached.
    pub async fn publish(&self, topic: &str, data: impl AsRef<[u8]>) -> Result<(), MessagingError> {
        self.send_messaging(MessagingInput::Publish(topic.into(), copied(data))).await
    }

    /// Publishes a message as JSON, which [`Message::json`] reads.
    ///
    /// # Errors
    /// As for [`publish`](Self::publish), or `value` has no form in JSON.
    pub async fn publish_json(&self, topic: &str, value: &(impl Serialize + ?Sized)) -> Result<(), MessagingError> {
        self.send_messaging(MessagingInput::Publish(topic.into(), to_json(value)?)).await
    }

    /// Subscribes to the messages of exactly this topic, from now on. A notice that still holds comes first.
    ///
    /// # Errors
    /// The topic is not valid.
    pub fn subscribe(&self, topic: &str) -> Result<Subscriber, MessagingError> {
        check_exact_topic(topic)?;
        let (shared, topic) = (Arc::clone(self.driver().shared()), Arc::<str>::from(topic));
        Ok(Subscriber { queue: shared.router.subscribe(Arc::clone(&topic)), shared, topic })
    }

    /// Whether messages of a topic may not arrive just now: this member is joining, is isolated or has stopped, or a
    /// publisher is out of its reach. A publisher that is declared down counts for two minutes. A cache is bypassed
    /// meanwhile. This is a read of memory, cheap enough for every request.
    pub fn may_miss_messages(&self, topic: &str) -> bool {
        self.lasting_notice(topic).is_some() || self.status() != Status::Ready
    }

    /// A notice that subscribers of a topic have got, and that still holds.
    pub fn lasting_notice(&self, topic: &str) -> Option<Missed> {
        self.driver().shared().router.lasting_notice(topic)
    }

    /// Counts a slow reader behind a subscriber, such as an HTTP client of an agent, and returns its notice.
    #[doc(hidden)]
    pub fn note_slow_reader(&self) -> Missed {
        self.driver().shared().router.count_slow_reader();
        Missed::SLOW_READER
    }
}

/// Gets the messages of a topic until it is dropped. It does not keep the member running.
#[derive(Debug)]
pub struct Subscriber {
    shared: Arc<SharedDriverState>,
    topic: Arc<str>,
    queue: mpsc::Receiver<Result<Message, Missed>>,
}

impl Subscriber {
    /// The next message; `None` once the member has stopped. The messages of one sender come once and in order.
    ///
    /// # Errors
    /// Messages may be missing at this place. The subscription goes on, so a cache empties itself and reads on.
    pub async fn next(&mut self) -> Option<Result<Message, Missed>> {
        self.queue.recv().await
    }

    /// Like [`next`](Self::next), but `None` if nothing has arrived yet.
    pub fn try_next(&mut self) -> Option<Result<Message, Missed>> {
        self.queue.try_recv().ok()
    }
}

impl Drop for Subscriber {
    fn drop(&mut self) {
        self.queue.close();
        self.shared.router.unsubscribe(&self.topic);
    }
}
