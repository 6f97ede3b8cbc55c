//! Splits what a client sends into frames. A frame begins with its length.

use std::sync::Arc;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

use tidings_agent_runtime::http::counters::HttpCounters;
use tidings_agent_runtime::http::listener::ClientStream;
use tidings_agent_runtime::http::unfinished::UnfinishedBody;

/// Maximum size of a frame, as in ZooKeeper.
pub(super) const FRAME_BYTES_MAX: usize = 1024 * 1024;

/// Most connections are idle, and most frames smaller than this.
const READ_BYTES: usize = 1_024;

/// Why a connection has no further frame.
#[derive(Debug)]
pub(super) enum FrameError {
    /// The client has closed the connection, or it broke.
    Disconnected,
    TooLarge,
    /// The unfinished requests of all clients are too large, and this was the oldest.
    Displaced,
}

pub(super) struct FrameStream {
    stream: BufReader<Box<dyn ClientStream>>,
    counters: Arc<HttpCounters>,
    /// The bytes of the length that have arrived.
    length: Vec<u8>,
    /// The frame that is arriving, and how many of its bytes are missing.
    unfinished: Option<(UnfinishedBody<Arc<HttpCounters>>, usize)>,
}

impl FrameStream {
    pub(super) fn new(stream: Box<dyn ClientStream>, counters: Arc<HttpCounters>) -> Self {
        Self { stream: BufReader::with_capacity(READ_BYTES, stream), counters, length: Vec::new(), unfinished: None }
    }

    /// The next frame. The future can be dropped without losing data.
    pub(super) async fn next(&mut self) -> Result<Vec<u8>, FrameError> {
        loop {
            if let Some((frame, _)) = self.unfinished.take_if(|(_, missing)| *missing == 0) {
                return frame.finish().map_err(|_| FrameError::Displaced);
            }
            if !self.stream.fill_buf().await.is_ok_and(|bytes| !bytes.is_empty()) {
                return Err(FrameError::Disconnected);
            }
            let used = self.take_arrived()?;
            self.stream.consume(used);
        }
    }

    pub(super) async fn send(&mut self, frames: &[u8]) -> Result<(), FrameError> {
        self.stream.write_all(frames).await.map_err(|_| FrameError::Disconnected)?;
        self.stream.flush().await.map_err(|_| FrameError::Disconnected)
    }

    /// Returns how many bytes belong to the present length or frame.
    fn take_arrived(&mut self) -> Result<usize, FrameError> {
        let arrived = self.stream.buffer();
        if let Some((frame, missing)) = &mut self.unfinished {
            let used = arrived.len().min(*missing);
            frame.append(&arrived[..used]).map_err(|_| FrameError::Displaced)?;
            *missing -= used;
            return Ok(used);
        }
        let used = arrived.len().min(size_of::<u32>() - self.length.len());
        self.length.extend_from_slice(&arrived[..used]);
        if let Some(length) = self.length.first_chunk().map(|bytes| u32::from_be_bytes(*bytes) as usize) {
            if length > FRAME_BYTES_MAX {
                return Err(FrameError::TooLarge);
            }
            self.length.clear();
            self.unfinished = Some((UnfinishedBody::new(Arc::clone(&self.counters)), length));
        }
        Ok(used)
    }
}
