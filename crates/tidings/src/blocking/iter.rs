//! Reads watches, subscriptions and answers as iterators.

use std::future::Future;
use std::ops::{Deref, DerefMut};
use std::pin::pin;
use std::time::Duration;

use super::{wait, wait_timeout};
use crate::messaging::{
    IncomingQuery, MemberAnswer, MemberAnswers, MemberValue, Message, Missed, QueryHandler, Subscriber, ValueWatch,
};
use crate::registry::{Diff, EventStream, Lagged};
use crate::select::shard::KeyChanges;
use crate::{Event, KeyWatch, ServiceWatch};

/// Something that gives items one after the other.
pub trait AsyncSource {
    /// What it gives.
    type Item;

    /// The next item; `None` at the end. No item is lost if the future is dropped.
    fn next_item(&mut self) -> impl Future<Output = Option<Self::Item>> + Send;
}

/// An iterator that waits for each item of its source. It ends with the source, at the latest when the member stops.
#[derive(Debug)]
pub struct Iter<S>(S);

/// No item has come in time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("nothing has come within {0:?}")]
#[non_exhaustive]
pub struct TimedOut(pub Duration);

impl<S: AsyncSource> Iter<S> {
    /// An iterator for any source, such as a [`KeyWatch`].
    pub const fn new(source: S) -> Self {
        Self(source)
    }

    /// Like `next`, but waits no longer than `timeout`.
    ///
    /// # Errors
    /// No item has come. The iterator can still be used.
    pub fn next_timeout(&mut self, timeout: Duration) -> Result<Option<S::Item>, TimedOut> {
        wait_timeout(pin!(self.0.next_item()), timeout).ok_or(TimedOut(timeout))
    }
}

impl<S: AsyncSource> Iterator for Iter<S> {
    type Item = S::Item;

    fn next(&mut self) -> Option<S::Item> {
        wait(self.0.next_item())
    }
}

impl<S> Deref for Iter<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.0
    }
}

impl<S> DerefMut for Iter<S> {
    fn deref_mut(&mut self) -> &mut S {
        &mut self.0
    }
}

impl AsyncSource for ServiceWatch {
    type Item = Diff;

    async fn next_item(&mut self) -> Option<Diff> {
        self.changed().await.ok()
    }
}

impl<K: AsRef<[u8]> + Clone + Ord + Send> AsyncSource for KeyWatch<K> {
    type Item = KeyChanges<K>;

    async fn next_item(&mut self) -> Option<KeyChanges<K>> {
        self.next().await
    }
}

macro_rules! source_by_next {
    ($($source:ty => $item:ty,)*) => {$(
        impl AsyncSource for $source {
            type Item = $item;

            async fn next_item(&mut self) -> Option<$item> {
                self.next().await
            }
        }
    )*};
}

source_by_next! {
    EventStream => Result<Event, Lagged>,
    ValueWatch => Vec<MemberValue>,
    Subscriber => Result<Message, Missed>,
    MemberAnswers => MemberAnswer,
    QueryHandler => IncomingQuery,
}
