//! What every source is to the agent, and the loop that connects to it again and again.

use std::convert::Infallible;
use std::time::Duration;

use tokio::time::Instant;

use super::client::{SourceAccess, SourceClient, SourceError};
use super::feed::Feed;
use tidings_core::sources::Redial;

/// After a connection that has lasted this long, the failures of the other addresses are out of date.
const FAILURES_OUTDATED_AFTER: Duration = Duration::from_secs(30);

/// A system whose instances are imported.
pub(crate) trait Source: Send + Sync + 'static {
    /// Gives a snapshot and then changes, until something fails. A server that is not ready must give no snapshot.
    fn follow(
        &self,
        client: &SourceClient,
        feed: &Feed,
    ) -> impl Future<Output = Result<Infallible, SourceError>> + Send;
}

/// Follows the source at one address after the other. `first` chooses the one to begin with.
pub(super) async fn keep_following(source: impl Source, access: SourceAccess, feed: Feed, first: u64) {
    let mut redial = Redial::new(access.addresses.len(), first);
    // The last failure of each address, so that one that is switched off does not hide a wrong token at another.
    let mut failures: Vec<(usize, String)> = Vec::new();
    let mut not_before = vec![Instant::now(); access.addresses.len().max(1)];
    loop {
        let address = first_free(redial.address(), &not_before);
        tokio::time::sleep_until(not_before[address]).await;
        let (client, began) = (access.client(address), Instant::now());
        let error = tokio::select! {
            Err(error) = source.follow(&client, &feed) => error,
            () = feed.snapshot_wanted() => SourceError::new("reading it again, because there is room for more imports"),
        };
        not_before[address] = Instant::now() + error.retry_after().unwrap_or_default();
        if began.elapsed() >= FAILURES_OUTDATED_AFTER {
            failures.clear();
        }
        let failure = (address, format!("{}: {error}", client.url()));
        match failures.iter_mut().find(|(address, _)| *address == failure.0) {
            Some(earlier) => *earlier = failure,
            None => failures.push(failure),
        }
        feed.failed(failures.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join(". ")).await;
        tokio::time::sleep(redial.failed(began.elapsed())).await;
    }
}

/// The first address from `next` on that may be asked now, or else the one that may be asked soonest.
fn first_free(next: usize, not_before: &[Instant]) -> usize {
    let (now, in_turn) = (Instant::now(), (next..not_before.len()).chain(0..next));
    in_turn.min_by_key(|address| not_before[*address].max(now)).unwrap_or(next)
}
