//! Watches, subscriptions and answers, as objects with the methods `next` and `close`.

use std::sync::Arc;

use tidings::blocking::AsyncSource;
use tokio::sync::{Mutex, watch};

use crate::arguments::Arguments;
use crate::object::{Methods, no_method};
use crate::{Error, Object, Task, Value};

struct Stream<S: AsyncSource> {
    /// `None` once it is closed.
    source: Arc<Mutex<Option<S>>>,
    convert: fn(S::Item) -> Value,
    is_closed: watch::Sender<bool>,
}

/// `next` gives the converted items, and nothing at the end. `close` ends a `next` that waits.
pub(crate) fn stream<S: AsyncSource + Send + 'static>(source: S, convert: fn(S::Item) -> Value) -> Object {
    Object::new(Stream { source: Arc::new(Mutex::new(Some(source))), convert, is_closed: watch::Sender::new(false) })
}

impl<S: AsyncSource + Send + 'static> Stream<S> {
    fn next(&self) -> Task {
        let (source, convert, mut is_closed) = (Arc::clone(&self.source), self.convert, self.is_closed.subscribe());
        Task::new(async move {
            let mut slot = source.lock().await;
            let Some(source) = slot.as_mut() else { return Ok(None) };
            let item = tokio::select! {
                biased;
                _ = is_closed.wait_for(|is_closed| *is_closed) => None,
                item = source.next_item() => item.map(convert),
            };
            slot.take_if(|_| item.is_none());
            Ok(item)
        })
    }

    fn close(&self) {
        self.is_closed.send_replace(true);
        // A task that holds the lock drops the source itself.
        if let Ok(mut source) = self.source.try_lock() {
            *source = None;
        }
    }
}

impl<S: AsyncSource + Send + 'static> Methods for Stream<S> {
    fn call(&self, method: &str, _: &mut Arguments) -> Result<Value, Error> {
        match method {
            "next" => Ok(self.next().into()),
            "close" => {
                self.close();
                Ok(Value::Null)
            }
            _ => Err(no_method(method)),
        }
    }
}
