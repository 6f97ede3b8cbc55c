//! Reads watches, events, subscriptions and answers as a [`Stream`].

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_core::{FusedStream, Stream};

use super::{EventStream, ServiceWatch};
use crate::KeyWatch;
use crate::blocking::AsyncSource;
use crate::messaging::{MemberAnswers, QueryHandler, Subscriber, ValueWatch};

/// The wait for the next item. It owns the source meanwhile.
type NextItem<S> = Pin<Box<dyn Future<Output = Option<(<S as AsyncSource>::Item, S)>> + Send>>;

/// A watch or another source of items as a [`Stream`]. It ends with its source, at the latest when the member stops.
struct SourceStream<S: AsyncSource>(Option<NextItem<S>>);

impl<S: AsyncSource + Send + 'static> SourceStream<S> {
    fn new(mut source: S) -> Self {
        Self(Some(Box::pin(async move { Some((source.next_item().await?, source)) })))
    }
}

impl<S: AsyncSource + Send + 'static> Stream for SourceStream<S> {
    type Item = S::Item;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<S::Item>> {
        let Some(next) = &mut self.0 else { return Poll::Ready(None) };
        let Some((item, source)) = ready!(next.as_mut().poll(context)) else {
            self.0 = None;
            return Poll::Ready(None);
        };
        *self = Self::new(source);
        Poll::Ready(Some(item))
    }
}

impl<S: AsyncSource + Send + 'static> FusedStream for SourceStream<S> {
    fn is_terminated(&self) -> bool {
        self.0.is_none()
    }
}

// The sources are no streams themselves. If they were, `StreamExt::next` would be called in place of their own `next`
// wherever a program holds one by value.
macro_rules! into_stream {
    ($($source:ty),*) => {$(
        impl $source {
            /// Turns this into a [`Stream`](futures_core::Stream) of its items. It ends when the member stops.
            pub fn into_stream(self) -> impl FusedStream<Item = <Self as AsyncSource>::Item> + Send + Unpin {
                SourceStream::new(self)
            }
        }
    )*};
}

into_stream!(ServiceWatch, EventStream, ValueWatch, Subscriber, MemberAnswers, QueryHandler);

impl<K: AsRef<[u8]> + Clone + Ord + Send + 'static> KeyWatch<K> {
    /// Turns this into a [`Stream`] of its changes.
    pub fn into_stream(self) -> impl FusedStream<Item = <Self as AsyncSource>::Item> + Send + Unpin {
        SourceStream::new(self)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::{FutureExt as _, StreamExt as _};

    use super::*;
    use crate::Event;
    use crate::registry::fixture::{member, soon, web};

    #[tokio::test]
    async fn a_stream_loses_nothing_when_a_wait_is_dropped_and_ends_with_the_member() {
        let a = member("a", &[]).await;
        let mut changes = a.watch("web").into_stream();
        let events = tokio::spawn(a.events().into_stream().collect::<Vec<_>>());
        assert!(changes.next().now_or_never().is_none());
        let _registration = soon(a.register(web(80))).await.unwrap();
        assert_eq!(soon(changes.next()).await.unwrap().added.len(), 1);

        soon(a.leave()).await.unwrap();
        let events = soon(events).await.unwrap();
        assert!(events.iter().any(|event| matches!(event, Ok(Event::ServiceUp { .. }))), "{events:?}");
        soon(changes.by_ref().count()).await;
        assert!(changes.is_terminated() && changes.next().await.is_none());
    }
}
