//! Holds the request bodies and gRPC messages that have arrived only in part, within one limit for all clients.
//!
//! At the limit the oldest are dropped, not the newest. So a client that holds back its data cannot lock others out.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::Ordering;
use std::sync::{Mutex, MutexGuard, PoisonError};

use axum::http::StatusCode;
use tokio::sync::watch;

use super::counters::HttpCounters;
use super::error_response::ErrorResponse;

/// Maximum number of bytes of all request bodies and gRPC messages that are being read at the same time.
pub const BODIES_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// The bytes of all unfinished bodies. They are here, and not with their readers, because a reader may be waiting for
/// its client when its body must make room.
#[derive(Default, Debug)]
pub struct UnfinishedBodies(Mutex<BodyTable>);

impl UnfinishedBodies {
    fn lock(&self) -> MutexGuard<'_, BodyTable> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One body or message that is being read.
pub struct UnfinishedBody<C: Deref<Target = HttpCounters>> {
    counters: C,
    number: u64,
    is_kept: watch::Receiver<()>,
}

impl<C: Deref<Target = HttpCounters>> UnfinishedBody<C> {
    pub fn new(counters: C) -> Self {
        let (kept, is_kept) = watch::channel(());
        let number = counters.unfinished.lock().insert(HeldBytes { bytes: Vec::new(), _kept: kept });
        Self { counters, number, is_kept }
    }

    /// Adds data, and drops the oldest bodies until all are within the limit. Returns the length of this body.
    pub fn append(&mut self, data: &[u8]) -> Result<usize, ErrorResponse> {
        let mut table = self.counters.unfinished.lock();
        let length = table.append(self.number, data).ok_or_else(dropped_error)?;
        while table.bytes as u64 > BODIES_BYTES_MAX && table.remove_oldest().is_some() {
            self.counters.bodies_limited.fetch_add(1, Ordering::Relaxed);
        }
        Ok(length)
    }

    /// Waits until this body is dropped to make room for others.
    pub(super) async fn dropped(&mut self) -> ErrorResponse {
        // Nothing is ever sent: the wait ends with the sender.
        let _ = self.is_kept.changed().await;
        dropped_error()
    }

    pub fn finish(self) -> Result<Vec<u8>, ErrorResponse> {
        self.counters.unfinished.lock().remove(self.number).ok_or_else(dropped_error)
    }
}

impl<C: Deref<Target = HttpCounters>> Drop for UnfinishedBody<C> {
    fn drop(&mut self) {
        self.counters.unfinished.lock().remove(self.number);
    }
}

fn dropped_error() -> ErrorResponse {
    let text = format!(
        "unfinished requests have reached the limit of {BODIES_BYTES_MAX} bytes, and this one was the oldest; \
         send it again"
    );
    ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text).closing_connection()
}

#[derive(Default, Debug)]
struct BodyTable {
    /// In the order in which they began.
    bodies: BTreeMap<u64, HeldBytes>,
    last_number: u64,
    /// The capacity of all buffers.
    bytes: usize,
}

#[derive(Debug)]
struct HeldBytes {
    bytes: Vec<u8>,
    /// Dropping this wakes the reader.
    _kept: watch::Sender<()>,
}

impl BodyTable {
    fn insert(&mut self, held: HeldBytes) -> u64 {
        self.last_number += 1;
        self.bodies.insert(self.last_number, held);
        self.last_number
    }

    fn append(&mut self, number: u64, data: &[u8]) -> Option<usize> {
        let bytes = &mut self.bodies.get_mut(&number)?.bytes;
        let before = bytes.capacity();
        bytes.extend_from_slice(data);
        self.bytes += bytes.capacity() - before;
        Some(bytes.len())
    }

    fn remove(&mut self, number: u64) -> Option<Vec<u8>> {
        let bytes = self.bodies.remove(&number)?.bytes;
        self.bytes -= bytes.capacity();
        Some(bytes)
    }

    fn remove_oldest(&mut self) -> Option<Vec<u8>> {
        self.remove(*self.bodies.keys().next()?)
    }
}
