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
    loop {
        let (client, began) = (access.client(redial.address()), Instant::now());
        let error = tokio::select! {
            Err(error) = source.follow(&client, &feed) => error,
            () = feed.snapshot_wanted() => SourceError::new("reading it again, because there is room for more imports"),
        };
        if began.elapsed() >= FAILURES_OUTDATED_AFTER {
            failures.clear();
        }
        let failure = (redial.address(), format!("{}: {error}", client.url()));
        match failures.iter_mut().find(|(address, _)| *address == failure.0) {
            Some(earlier) => *earlier = failure,
            None => failures.push(failure),
        }
        feed.failed(failures.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join(". ")).await;
        tokio::time::sleep(redial.failed(began.elapsed())).await;
    }
}
