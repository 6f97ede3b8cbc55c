//! Keeps many large answers at once from exhausting the agent.
//!
//! The requests for a path that has given a large answer take turns, so they leave threads to all others. They wait
//! while too many such answers are unsent, and equal requests that wait together share one answer.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError, RwLock};
use std::task::Poll;
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody as _, to_bytes};
use axum::extract::Request;
use axum::http::response::Parts;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout};

use tidings_agent_runtime::catalog::caller::{CallerMachine, caller};
use tidings_agent_runtime::http::counters::HttpCounters;
use tidings_agent_runtime::http::error_response::ErrorResponse;

/// An answer is large from this size on.
const LARGE_BYTES: u64 = 1024 * 1024;

/// No large answer is begun while this many bytes of others are unsent.
const UNSENT_BYTES_MAX: usize = 48 * 1024 * 1024;

/// How long a request waits for that memory. Only clients that read slowly hold it for so long.
const ROOM_WAIT_MAX: Duration = Duration::from_secs(10);

/// How long an answer is kept for the requests that have waited for it.
const KEPT_FOR: Duration = Duration::from_millis(100);

/// The most paths that are known as large. Beyond them, all are learned anew.
const PATHS_MAX: usize = 1_024;

/// The latest answer for a path. Its requests take turns at this lock.
type PathTurn = Arc<Mutex<Option<MadeAnswer>>>;

#[derive(Default)]
pub(crate) struct LargeAnswers {
    paths: RwLock<BTreeMap<String, PathTurn>>,
    /// Held while an answer for any of the paths is made.
    making: Mutex<()>,
    unsent_bytes: watch::Sender<usize>,
}

/// All that an answer may depend on.
#[derive(PartialEq, Eq)]
struct Question {
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    caller: CallerMachine,
}

struct MadeAnswer {
    question: Question,
    began_at: Instant,
    head: Parts,
    body: Bytes,
}

impl MadeAnswer {
    fn response(&self) -> Response {
        Response::from_parts(self.head.clone(), self.body.clone().into())
    }
}

impl LargeAnswers {
    /// Runs the handler of a request that only reads.
    pub(crate) async fn answer<F: Future<Output = Response>>(
        &self,
        counters: &HttpCounters,
        request: Request,
        handler: impl FnOnce(Request) -> F,
    ) -> Response {
        let Some(turn) = self.turn_of(request.uri().path()) else {
            let uri = request.uri().clone();
            return self.note_size(uri.path(), handler(request).await).await;
        };
        let (method, uri, headers) = (request.method().clone(), request.uri().clone(), request.headers().clone());
        let (question, asked_at) = (Question { method, uri, headers, caller: caller() }, Instant::now());
        let mut making = pin!(handler(request));
        loop {
            let due_at = Instant::now();
            // The requests that have arrived together can now queue for the same answer.
            tokio::task::yield_now().await;
            let mut latest = turn.lock().await;
            // An answer that was begun after this request is as new as its own would be.
            if let Some(made) = latest.as_ref().filter(|made| made.began_at > asked_at && made.question == question) {
                return made.response();
            }
            *latest = None;
            let only_one = self.making.lock().await;
            if let Err(refusal) = self.wait_for_room(counters, due_at).await {
                return refusal.into_response();
            }
            let began_at = Instant::now();
            let Poll::Ready(response) = poll_fn(|context| Poll::Ready(making.as_mut().poll(context))).await else {
                // A blocking query takes another turn when it is woken.
                drop((only_one, latest));
                until_woken().await;
                continue;
            };
            if !is_large(&response) {
                return response;
            }
            let (head, body) = self.counted(response).await;
            tokio::spawn(drop_soon(Arc::clone(&turn), began_at));
            return latest.insert(MadeAnswer { question, began_at, head, body }).response();
        }
    }

    fn turn_of(&self, path: &str) -> Option<PathTurn> {
        self.paths.read().unwrap_or_else(PoisonError::into_inner).get(path).cloned()
    }

    async fn note_size(&self, path: &str, response: Response) -> Response {
        if !is_large(&response) {
            return response;
        }
        let (head, body) = self.counted(response).await;
        let mut paths = self.paths.write().unwrap_or_else(PoisonError::into_inner);
        if paths.len() >= PATHS_MAX {
            paths.clear();
        }
        paths.entry(path.to_owned()).or_default();
        Response::from_parts(head, body.into())
    }

    /// The body counts as unsent until its last copy is dropped.
    async fn counted(&self, response: Response) -> (Parts, Bytes) {
        let (head, body) = response.into_parts();
        let bytes = to_bytes(body, usize::MAX).await.expect("a body of known size is in memory");
        self.unsent_bytes.send_modify(|all| *all += bytes.len());
        (head, Bytes::from_owner(UnsentBody { bytes, all: self.unsent_bytes.clone() }))
    }

    async fn wait_for_room(&self, counters: &HttpCounters, due_at: Instant) -> Result<(), ErrorResponse> {
        let (mut unsent, left) = (self.unsent_bytes.subscribe(), ROOM_WAIT_MAX.saturating_sub(due_at.elapsed()));
        if timeout(left, unsent.wait_for(|bytes| *bytes < UNSENT_BYTES_MAX)).await.is_ok() {
            return Ok(());
        }
        counters.responses_limited.fetch_add(1, Ordering::Relaxed);
        let text = format!("more than {UNSENT_BYTES_MAX} bytes of large answers wait for slow clients; try again");
        Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text))
    }
}

fn is_large(response: &Response<Body>) -> bool {
    response.body().size_hint().exact().is_some_and(|bytes| bytes >= LARGE_BYTES)
}

/// Returns at the next wake-up of this task, for which another future must have arranged.
async fn until_woken() {
    let mut has_slept = false;
    poll_fn(|_| if std::mem::replace(&mut has_slept, true) { Poll::Ready(()) } else { Poll::Pending }).await;
}

async fn drop_soon(turn: PathTurn, began_at: Instant) {
    sleep(KEPT_FOR).await;
    turn.lock().await.take_if(|made| made.began_at == began_at);
}

struct UnsentBody {
    bytes: Bytes,
    all: watch::Sender<usize>,
}

impl AsRef<[u8]> for UnsentBody {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for UnsentBody {
    fn drop(&mut self) {
        self.all.send_modify(|all| *all -= self.bytes.len());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use futures_util::future::join_all;

    use super::*;

    #[derive(Default)]
    struct Server {
        answers: LargeAnswers,
        made: AtomicUsize,
    }

    impl Server {
        async fn get_after(&self, uri: &str, bytes: usize, wait: Duration) -> Response {
            let handler = async |_| {
                if !wait.is_zero() {
                    sleep(wait).await;
                }
                self.made.fetch_add(1, Ordering::Relaxed);
                vec![0; bytes].into_response()
            };
            let request = Request::get(uri).body(Body::empty()).unwrap();
            self.answers.answer(&HttpCounters::default(), request, handler).await
        }

        async fn get(&self, uri: &str, bytes: usize) -> Response {
            self.get_after(uri, bytes, Duration::ZERO).await
        }

        fn made(&self) -> usize {
            self.made.swap(0, Ordering::Relaxed)
        }
    }

    const LARGE: usize = LARGE_BYTES as usize;

    #[tokio::test]
    async fn only_equal_requests_that_wait_together_share_an_answer() {
        let server = Server::default();
        server.get("/all", LARGE).await;
        join_all((0..50).map(|_| server.get("/all", LARGE))).await;
        assert_eq!(server.made(), 2);
        server.get("/all", LARGE).await;
        assert_eq!(server.made(), 1, "a later request may follow a write");
        join_all([server.get("/all?a", LARGE), server.get("/all?b", LARGE)]).await;
        assert_eq!(server.made(), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn unread_answers_hold_up_only_other_large_ones() {
        let server = Server::default();
        let unread = server.get("/all", UNSENT_BYTES_MAX).await;
        assert_eq!(server.get("/livez", 5).await.status(), StatusCode::OK);
        assert_eq!(server.get("/all", LARGE).await.status(), StatusCode::SERVICE_UNAVAILABLE);
        let read = async {
            sleep(ROOM_WAIT_MAX / 2).await;
            drop(unread);
        };
        assert_eq!(tokio::join!(server.get("/all", LARGE), read).0.status(), StatusCode::OK);
    }

    #[tokio::test(start_paused = true)]
    async fn a_blocking_query_holds_up_no_other_request() {
        let (server, began) = (Server::default(), Instant::now());
        server.get("/all", LARGE).await;
        let other = async {
            server.get("/all", LARGE).await;
            began.elapsed()
        };
        let (blocked, waited) = tokio::join!(server.get_after("/all?index=1", LARGE, ROOM_WAIT_MAX * 3), other);
        assert_eq!((blocked.status(), waited), (StatusCode::OK, Duration::ZERO));
    }
}
