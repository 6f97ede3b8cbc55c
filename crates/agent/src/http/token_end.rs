//! Ends what a client has begun with a token, as soon as a reload takes a right from that token.

use std::sync::Arc;

use tokio::sync::watch;

use super::auth::{TokenAccess, Tokens};

/// What a client is told at that end.
pub const TOKEN_ENDED: &str = "the token was removed, or has lost a right";

tokio::task_local! {
    static CURRENT: TokenEnd;
}

/// The moment when a token no longer has the rights with which it was accepted.
#[derive(Clone)]
pub struct TokenEnd {
    token: Option<Arc<str>>,
    access: TokenAccess,
    tokens: watch::Receiver<Option<Arc<Tokens>>>,
}

impl TokenEnd {
    pub(super) fn new(token: Option<&str>, access: TokenAccess, tokens: watch::Receiver<Option<Arc<Tokens>>>) -> Self {
        Self { token: token.map(Arc::from), access, tokens }
    }

    pub fn has_come(&self) -> bool {
        self.tokens.borrow().as_ref().is_some_and(|tokens| !tokens.still_gives(self.token.as_deref(), &self.access))
    }

    /// Whether both are of one token, with the same rights.
    pub fn is_same(&self, other: &Self) -> bool {
        self.token == other.token && self.access == other.access
    }

    pub async fn wait(mut self) {
        while !self.has_come() {
            if self.tokens.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Lets the streams that `work` begins end with this token.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }
}

/// Does `work`, unless the token of the present request ends first. Call it before a task is spawned for `work`.
pub fn until_token_ends<F: Future>(work: F) -> impl Future<Output = Option<F::Output>> {
    let end = CURRENT.try_with(Clone::clone).ok();
    async move {
        let Some(end) = end else { return Some(work.await) };
        tokio::select! {
            biased;
            () = end.wait() => None,
            output = work => Some(output),
        }
    }
}
