//! Time limits that count from the last progress of a connection, so that a large message can cross a slow link.

use std::pin::pin;
use std::time::Duration;

use quinn::Connection;
use tokio::time::timeout;

/// Progress is this many bytes within the time limit. With the usual limit of 5 s, a link needs 26 kbit/s.
pub(crate) const PROGRESS_BYTES_MIN: u64 = 16 << 10;

/// How often the connection is looked at within the time limit.
const LOOKS_PER_LIMIT: u32 = 5;

/// No request lasts longer than this many time limits. The largest frame needs them at the least speed.
const LIMITS_MAX: u32 = 128;

/// Runs `work` until there was no progress for the time `limit`. `moved` counts the bytes of its connection.
pub(super) async fn while_progressing<T>(
    limit: Duration,
    moved: impl Fn() -> u64,
    work: impl Future<Output = T>,
) -> Option<T> {
    let mut work = pin!(work);
    let (mut at_progress, mut idle_looks) = (moved(), 0);
    for _ in 0..LIMITS_MAX * LOOKS_PER_LIMIT {
        if let Ok(done) = timeout(limit / LOOKS_PER_LIMIT, &mut work).await {
            return Some(done);
        }
        let (bytes, looks) = (moved(), idle_looks + 1);
        // The count begins again if the request is repeated on a new connection.
        let has_progressed = bytes >= at_progress + PROGRESS_BYTES_MIN;
        (at_progress, idle_looks) = if has_progressed { (bytes, 0) } else { (at_progress.min(bytes), looks) };
        if idle_looks == LOOKS_PER_LIMIT {
            break;
        }
    }
    None
}

/// The bytes that a connection has sent and received. It sends little to a peer that acknowledges nothing.
pub(super) fn moved_bytes(connection: &Connection) -> u64 {
    let stats = connection.stats();
    stats.udp_rx.bytes + stats.udp_tx.bytes
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_limit_counts_from_the_last_progress_and_nothing_lasts_for_ever() {
        for (bytes_per_s, stops_after_s, expected_s) in
            [(0, 0, 5), (3_000, 60, 5), (20_000, 60, 65), (20_000, 999, 640)]
        {
            let began = Instant::now();
            let moved = || bytes_per_s * began.elapsed().as_secs().min(stops_after_s);
            assert_eq!(while_progressing(Duration::from_secs(5), moved, std::future::pending::<()>()).await, None);
            assert_eq!(began.elapsed().as_secs(), expected_s);
        }
    }
}
