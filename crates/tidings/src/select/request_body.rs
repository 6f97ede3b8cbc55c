//! Request bodies for calls that may be tried at several instances.

use std::error::Error;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt;
use http_body_util::combinators::UnsyncBoxBody;

pub(super) type BoxError = Box<dyn Error + Send + Sync>;

pub(super) type Boxed = UnsyncBoxBody<Bytes, BoxError>;

pub(super) fn boxed(body: impl Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static) -> Boxed {
    body.map_err(Into::into).boxed_unsync()
}

/// A request body that all tries of a call share. The first try that begins to send the body takes it.
#[derive(Clone)]
pub(super) struct SharedRequestBody {
    body: Arc<Mutex<Option<Boxed>>>,
    is_broken: Arc<AtomicBool>,
}

impl SharedRequestBody {
    pub(super) fn new(body: Boxed) -> Self {
        Self { body: Arc::new(Mutex::new(Some(body))), is_broken: Arc::default() }
    }

    /// Whether the body is empty, so that it can be sent any number of times.
    fn is_empty(&self) -> bool {
        self.slot().as_ref().is_some_and(Body::is_end_stream)
    }

    /// Whether a try has begun to send the body.
    pub(super) fn is_taken(&self) -> bool {
        self.slot().is_none()
    }

    /// Whether reading the body failed, for example because the client of a proxy hung up.
    pub(super) fn is_broken(&self) -> bool {
        self.is_broken.load(Relaxed)
    }

    /// The body for one try.
    pub(super) fn attempt(&self) -> AttemptBody {
        AttemptBody { unsent: self.clone(), taken: None }
    }

    fn slot(&self) -> MutexGuard<'_, Option<Boxed>> {
        // The value is a body or `None` even after a panic, so a poisoned lock can be used.
        self.body.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The request body as one try sends it.
pub(super) struct AttemptBody {
    unsent: SharedRequestBody,
    taken: Option<Boxed>,
}

impl Body for AttemptBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let this = &mut *self;
        if this.taken.is_none() {
            this.taken = this.unsent.slot().take();
        }
        match &mut this.taken {
            Some(body) => {
                let frame = ready!(Pin::new(body).poll_frame(context));
                this.unsent.is_broken.fetch_or(matches!(frame, Some(Err(_))), Relaxed);
                Poll::Ready(frame)
            }
            // Another try took the body. This must be an error. If the body just ended here, the instance would believe
            // that it is complete.
            None => Poll::Ready(Some(Err("the body of this request was sent to another instance already".into()))),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.taken.as_ref().map_or_else(|| self.unsent.is_empty(), Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        let unsent = || self.unsent.slot().as_ref().map(Body::size_hint);
        self.taken.as_ref().map(Body::size_hint).or_else(unsent).unwrap_or_default()
    }
}
