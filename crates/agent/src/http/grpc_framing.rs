//! Splits the body of a gRPC call into its messages.
//!
//! tonic's decoder is not used: it reserves the announced length at once, and keeps that memory as long as the stream.

use std::sync::Arc;

use axum::body::Body;
use bytes::Bytes;
use http_body_util::BodyExt as _;
use tonic::{Code, Status};

use super::counters::HttpCounters;
use super::unfinished::UnfinishedBody;

/// A message begins with one byte that tells whether it is compressed, and four with its length.
const PREFIX_BYTES: usize = 5;

/// Reads the messages of a stream. An unfinished one counts towards the limit of all clients.
pub(super) struct MessageReader {
    body: Body,
    bytes_max: usize,
    counters: Arc<HttpCounters>,
    /// What is left of the last frame.
    unread: Bytes,
    prefix: Vec<u8>,
    /// The length of `unfinished`.
    received: usize,
    unfinished: Option<UnfinishedBody<Arc<HttpCounters>>>,
}

impl MessageReader {
    pub(super) fn new(body: Body, bytes_max: usize, counters: Arc<HttpCounters>) -> Self {
        Self { body, bytes_max, counters, unread: Bytes::new(), prefix: Vec::new(), received: 0, unfinished: None }
    }

    /// The next message; `None` if the client sends no more. The future can be dropped without losing data.
    pub(super) async fn next(&mut self) -> Result<Option<Bytes>, Status> {
        loop {
            if let Some(message) = self.take_message()? {
                return Ok(Some(message));
            }
            let frame = match &mut self.unfinished {
                None => self.body.frame().await,
                Some(unfinished) => tokio::select! {
                    frame = self.body.frame() => frame,
                    error = unfinished.dropped() => return Err(error.into()),
                },
            };
            match frame.map(|frame| frame.map_err(|error| Status::from_error(error.into()))) {
                Some(Ok(frame)) => self.unread = frame.into_data().unwrap_or_default(),
                Some(Err(status)) if status.code() == Code::Cancelled => return Ok(None),
                Some(Err(status)) => return Err(status),
                None if self.prefix.is_empty() => return Ok(None),
                None => return Err(cut_off()),
            }
        }
    }

    /// Returns a message if the unread bytes complete one. Otherwise it uses them all up.
    fn take_message(&mut self) -> Result<Option<Bytes>, Status> {
        let part = self.take_up_to(PREFIX_BYTES - self.prefix.len());
        self.prefix.extend_from_slice(&part);
        let Some(prefix) = self.prefix.first_chunk() else { return Ok(None) };
        let length = announced_length(*prefix, self.bytes_max)?;
        let part = self.take_up_to(length - self.received);
        let message = if self.unfinished.is_none() && part.len() == length {
            part
        } else {
            let mut unfinished = self.unfinished.take().unwrap_or_else(|| UnfinishedBody::new(self.counters.clone()));
            self.received = unfinished.append(&part)?;
            if self.received < length {
                self.unfinished = Some(unfinished);
                return Ok(None);
            }
            unfinished.finish()?.into()
        };
        self.prefix.clear();
        self.received = 0;
        Ok(Some(message))
    }

    fn take_up_to(&mut self, bytes: usize) -> Bytes {
        self.unread.split_to(bytes.min(self.unread.len()))
    }
}

/// The first message of a body that has been read to its end.
#[cfg(any(feature = "etcd", feature = "nacos"))]
pub(super) fn first_message(body: &[u8]) -> Result<&[u8], Status> {
    let (prefix, rest) = body.split_first_chunk().ok_or_else(|| Status::invalid_argument("the call has no message"))?;
    rest.get(..announced_length(*prefix, super::request_json::BODY_BYTES_MAX)?).ok_or_else(cut_off)
}

fn announced_length([is_compressed, length @ ..]: [u8; PREFIX_BYTES], bytes_max: usize) -> Result<usize, Status> {
    if is_compressed != 0 {
        return Err(Status::unimplemented("the message is compressed; turn compression off in the client"));
    }
    match u32::from_be_bytes(length) as usize {
        length if length <= bytes_max => Ok(length),
        length => Err(Status::out_of_range(format!("the message has {length} bytes, the limit is {bytes_max}"))),
    }
}

fn cut_off() -> Status {
    Status::invalid_argument("the call ends within a message")
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;

    async fn messages(bytes: &[u8], frame_bytes: usize) -> Result<Vec<Bytes>, Status> {
        let frames: Vec<_> = bytes.chunks(frame_bytes).map(|frame| Ok::<_, Infallible>(frame.to_vec())).collect();
        let mut reader = MessageReader::new(Body::from_stream(tokio_stream::iter(frames)), 8, Arc::default());
        let mut all = Vec::new();
        while let Some(message) = reader.next().await? {
            all.push(message);
        }
        Ok(all)
    }

    #[tokio::test]
    async fn messages_are_the_same_wherever_the_frames_end() {
        let bytes = b"\0\0\0\0\x03one\0\0\0\0\0\0\0\0\0\x08the last";
        for frame_bytes in 1..=bytes.len() {
            assert_eq!(messages(bytes, frame_bytes).await.unwrap(), ["one", "", "the last"]);
            for (wrong, why) in [
                (&bytes[..bytes.len() - 1], "ends within"),
                (&bytes[..2], "ends within"),
                (b"\0\0\0\0\x09", "has 9 bytes, the limit is 8"),
                (b"\x01\0\0\0\0", "compressed"),
            ] {
                assert!(messages(wrong, frame_bytes).await.unwrap_err().message().contains(why), "{why}");
            }
        }
    }
}
