//! Reads the body of a response within limits: whole, piece by piece, or line by line.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use tokio::task::JoinSet;

/// A body that is yet to be read. Each of its futures can be dropped without losing a byte.
#[derive(Debug)]
pub struct ResponseBody {
    body: Incoming,
    buffer: Vec<u8>,
    /// Where the bytes begin in `buffer` that no line has taken.
    start: usize,
    bytes_read: usize,
    _connection: JoinSet<hyper::Result<()>>,
}

/// Why a body cannot be read further.
#[derive(Debug)]
pub enum ResponseBodyError {
    /// No byte arrived for this long.
    Silence(Duration),
    /// The connection broke.
    Broken(hyper::Error),
    /// The body or the line has more than this many bytes.
    TooLong(usize),
}

impl ResponseBody {
    pub(super) const fn new(body: Incoming, connection: JoinSet<hyper::Result<()>>) -> Self {
        Self { body, buffer: Vec::new(), start: 0, bytes_read: 0, _connection: connection }
    }

    /// All that is left of the body.
    ///
    /// # Errors
    /// It is longer than `bytes_max`, pauses for `silence_max`, or breaks off.
    pub async fn rest(&mut self, bytes_max: usize, silence_max: Duration) -> Result<Vec<u8>, ResponseBodyError> {
        while self.fill(bytes_max, silence_max).await? {}
        Ok(std::mem::take(&mut self.buffer))
    }

    /// The next line, without its line feed. `None` at the end of the body; [`rest`](Self::rest) then has a last line
    /// that lacks its line feed.
    ///
    /// # Errors
    /// The same as for [`rest`](Self::rest), but `bytes_max` limits the line with what arrived together with its end.
    pub async fn line(&mut self, bytes_max: usize, silence_max: Duration) -> Result<Option<&[u8]>, ResponseBodyError> {
        let mut searched = 0;
        loop {
            let unread = &self.buffer[self.start..];
            if let Some(at) = unread[searched..].iter().position(|byte| *byte == b'\n') {
                let line = self.start..self.start + searched + at;
                self.start = line.end + 1;
                return Ok(Some(&self.buffer[line]));
            }
            searched = unread.len();
            if !self.fill(bytes_max, silence_max).await? {
                return Ok(None);
            }
        }
    }

    /// The next bytes as they arrive, for a caller that reads no lines. `None` at the end of the body.
    pub async fn piece(&mut self) -> hyper::Result<Option<Bytes>> {
        let Some(frame) = self.body.frame().await.transpose()? else { return Ok(None) };
        let bytes = frame.into_data().unwrap_or_default();
        self.bytes_read = self.bytes_read.saturating_add(bytes.len());
        Ok(Some(bytes))
    }

    /// How many bytes have arrived.
    pub const fn bytes_read(&self) -> usize {
        self.bytes_read
    }

    /// Replaces the lines that were taken by the next piece. `false` at the end of the body.
    async fn fill(&mut self, bytes_max: usize, silence_max: Duration) -> Result<bool, ResponseBodyError> {
        self.buffer.drain(..std::mem::take(&mut self.start));
        let piece = tokio::time::timeout(silence_max, self.piece()).await;
        let piece = piece.map_err(|_| ResponseBodyError::Silence(silence_max))?;
        let Some(bytes) = piece.map_err(ResponseBodyError::Broken)? else { return Ok(false) };
        if self.buffer.len() + bytes.len() > bytes_max {
            return Err(ResponseBodyError::TooLong(bytes_max));
        }
        self.buffer.extend_from_slice(&bytes);
        Ok(true)
    }
}
