//! Reads a short request body into memory, so that it can be sent several times.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};

use super::http::REPEATED_BODY_MAX;
use super::request_body::{BoxError, Boxed};

/// A body whose first frames have been read. It still yields all frames.
pub(super) struct ReadAhead {
    read: VecDeque<Result<Frame<Bytes>, BoxError>>,
    rest: Boxed,
}

impl ReadAhead {
    /// Returns all data of the body. Gives the body back if it is too long, is an open stream, has trailers or fails.
    pub(super) async fn whole(rest: Boxed) -> Result<Bytes, Self> {
        let hint = rest.size_hint();
        let is_short = hint.upper().is_some_and(|length| length <= REPEATED_BODY_MAX as u64);
        let mut body = Self { read: VecDeque::new(), rest };
        let mut length = 0;
        while length <= REPEATED_BODY_MAX && body.read.len() <= REPEATED_BODY_MAX {
            let Poll::Ready(next) = body.next_frame(is_short).await else { break };
            let Some(frame) = next else { return Ok(body.data().collect::<Vec<_>>().concat().into()) };
            let added = data_of(&frame).map(<[u8]>::len);
            body.read.push_back(frame);
            let Some(added) = added else { break };
            length += added;
        }
        Err(body)
    }

    /// A stream of unknown length must not be waited for: its next message may depend on the server's answer.
    async fn next_frame(&mut self, may_wait: bool) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let next = poll_fn(|context| match Pin::new(&mut self.rest).poll_frame(context) {
            Poll::Pending if may_wait => Poll::Pending,
            polled => Poll::Ready(polled),
        });
        // In a task whose budget is spent, a message that is ready would look like an open stream.
        tokio::task::unconstrained(next).await
    }

    fn data(&self) -> impl Iterator<Item = &[u8]> {
        self.read.iter().filter_map(data_of)
    }
}

fn data_of(frame: &Result<Frame<Bytes>, BoxError>) -> Option<&[u8]> {
    Some(frame.as_ref().ok()?.data_ref()?)
}

impl Body for ReadAhead {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        match self.read.pop_front() {
            Some(frame) => Poll::Ready(Some(frame)),
            None => Pin::new(&mut self.rest).poll_frame(context),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.read.is_empty() && self.rest.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let read: u64 = self.data().map(|data| data.len() as u64).sum();
        self.rest.size_hint().exact().map(|rest| SizeHint::with_exact(rest.saturating_add(read))).unwrap_or_default()
    }
}
