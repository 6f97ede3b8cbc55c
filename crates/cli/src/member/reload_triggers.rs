//! What starts a reload of the configuration: SIGHUP, or `consul reload`.

use tidings::internal::signals::Hangup;
use tidings_interfaces::server::HttpServer;
use tokio::sync::{mpsc, oneshot};

/// The sources of reloads.
pub(super) struct ReloadTriggers {
    hangup: Hangup,
    requests: Option<mpsc::Receiver<oneshot::Sender<bool>>>,
}

impl ReloadTriggers {
    pub(super) fn new(hangup: Hangup, http: Option<&HttpServer>) -> Self {
        Self { hangup, requests: http.map(HttpServer::reload_requests) }
    }

    /// Waits until a reload is due. Returns the client that waits to be told whether it worked, if there is one.
    pub(super) async fn next(&mut self) -> Option<oneshot::Sender<bool>> {
        tokio::select! {
            () = self.hangup.next() => None,
            Some(client) = async { self.requests.as_mut()?.recv().await } => Some(client),
        }
    }
}
