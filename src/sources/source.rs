//! What every source is to the agent, and the loop that connects to it again and again.

use std::convert::Infallible;

use tokio::time::Instant;

use super::client::{SourceAccess, SourceClient, SourceError};
use super::feed::Feed;
use tidings_core::sources::Redial;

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
    loop {
        let (client, began) = (access.client(redial.address()), Instant::now());
        let error = tokio::select! {
            Err(error) = source.follow(&client, &feed) => error,
            () = feed.snapshot_wanted() => SourceError::new("reading it again, because there is room for more imports"),
        };
        feed.failed(format!("{}: {error}", client.url())).await;
        tokio::time::sleep(redial.failed(began.elapsed())).await;
    }
}
