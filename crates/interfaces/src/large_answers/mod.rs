//! Keeps many large answers at once from exhausting the agent.
//!
//! The requests for a list that has been large take turns, so they leave threads to all others. They wait
//! while too many such answers are unsent, and equal requests that wait together share one answer.

#[cfg(test)]
mod simulated;

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::{Pin, pin};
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
use tokio::time::{Instant, sleep, timeout_at};

use tidings_agent_runtime::catalog::caller::{CallerMachine, caller};
use tidings_agent_runtime::http::counters::HttpCounters;
use tidings_agent_runtime::http::error_response::ErrorResponse;

/// An answer is large from this size on.
const LARGE_BYTES: u64 = 1024 * 1024;

/// No large answer is begun while this many bytes of others are unsent.
const UNSENT_BYTES_MAX: usize = 48 * 1024 * 1024;

/// A request is refused if none of those is sent for this long.
const ROOM_WAIT_MAX: Duration = Duration::from_secs(10);

/// How long an answer is kept for the requests that have waited for it.
const KEPT_FOR: Duration = Duration::from_millis(100);

/// The most lists that are known as large. Beyond them, all are learned anew.
const LISTS_MAX: usize = 1_024;

/// The latest answer for a list. Its requests take turns at this lock.
type ListTurn = Arc<Mutex<Option<MadeAnswer>>>;

#[derive(Default)]
pub(crate) struct LargeAnswers {
    lists: RwLock<BTreeMap<String, ListTurn>>,
    /// Held while an answer for any of the lists is made.
    making: Mutex<()>,
    unsent: watch::Sender<Unsent>,
}

#[derive(Clone, Copy, Default)]
struct Unsent {
    bytes: usize,
    changed_at: Option<Instant>,
}

impl Unsent {
    fn set(&mut self, bytes: usize) {
        *self = Self { bytes, changed_at: Some(Instant::now()) };
    }
}

struct Question {
    asked_at: Instant,
    /// All that the answer may depend on.
    content: (Method, Uri, HeaderMap, CallerMachine),
}

impl Question {
    fn of(request: &Request) -> Self {
        let content = (request.method().clone(), request.uri().clone(), request.headers().clone(), caller());
        Self { asked_at: Instant::now(), content }
    }
}

struct MadeAnswer {
    question: Option<Question>,
    began_at: Instant,
    head: Parts,
    body: Bytes,
}

impl MadeAnswer {
    /// An answer that was begun after a request is as new as its own would be.
    fn serves(&self, other: &Question) -> bool {
        self.began_at > other.asked_at && self.question.as_ref().is_some_and(|own| own.content == other.content)
    }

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
        let uri = request.uri().clone();
        let mut turn = self.turn_of(&uri);
        // Small questions do not pay for this copy. So a request that was small when it came shares no answer.
        let mut question = turn.is_some().then(|| Question::of(&request));
        let mut making = pin!(handler(request));
        loop {
            let step = match &turn {
                Some(turn) => self.step_in_turn(counters, turn, &mut question, making.as_mut()).await,
                None => self.step(&uri, making.as_mut()).await,
            };
            if let Some(response) = step {
                return response;
            }
            until_woken().await;
            turn = self.turn_of(&uri);
        }
    }

    /// Polls the handler once; `None` if it waits, as a blocking query does.
    async fn step(&self, uri: &Uri, making: Pin<&mut impl Future<Output = Response>>) -> Option<Response> {
        let response = poll_once(making).await?;
        if !is_large(&response) {
            return Some(response);
        }
        let (head, body) = self.counted(response).await;
        let mut lists = self.lists.write().unwrap_or_else(PoisonError::into_inner);
        if lists.len() >= LISTS_MAX {
            lists.clear();
        }
        lists.entry(list_name(uri)).or_default();
        Some(Response::from_parts(head, body.into()))
    }

    /// Like [`step`](Self::step), for a list that is known to be large.
    async fn step_in_turn(
        &self,
        counters: &HttpCounters,
        turn: &ListTurn,
        question: &mut Option<Question>,
        making: Pin<&mut impl Future<Output = Response>>,
    ) -> Option<Response> {
        // The requests that have arrived together can now queue for the same answer.
        tokio::task::yield_now().await;
        let mut latest = turn.lock().await;
        if let Some((made, _)) = latest.as_ref().zip(question.as_ref()).filter(|(made, asked)| made.serves(asked)) {
            return Some(made.response());
        }
        *latest = None;
        let _only_one = self.making.lock().await;
        if let Err(refusal) = self.wait_for_room(counters).await {
            return Some(refusal.into_response());
        }
        let began_at = Instant::now();
        let response = poll_once(making).await?;
        if !is_large(&response) {
            return Some(response);
        }
        let (head, body) = self.counted(response).await;
        tokio::spawn(drop_soon(Arc::clone(turn), began_at));
        Some(latest.insert(MadeAnswer { question: question.take(), began_at, head, body }).response())
    }

    fn turn_of(&self, uri: &Uri) -> Option<ListTurn> {
        let lists = self.lists.read().unwrap_or_else(PoisonError::into_inner);
        if lists.is_empty() { None } else { lists.get(&list_name(uri)).cloned() }
    }

    /// The body counts as unsent until its last copy is dropped.
    async fn counted(&self, response: Response) -> (Parts, Bytes) {
        let (head, body) = response.into_parts();
        let bytes = to_bytes(body, usize::MAX).await.expect("a body of known size is in memory");
        self.unsent.send_modify(|all| all.set(all.bytes + bytes.len()));
        (head, Bytes::from_owner(UnsentBody { bytes, all: self.unsent.clone() }))
    }

    async fn wait_for_room(&self, counters: &HttpCounters) -> Result<(), ErrorResponse> {
        let mut unsent = self.unsent.subscribe();
        loop {
            let Unsent { bytes, changed_at } = *unsent.borrow_and_update();
            let Some(changed_at) = changed_at.filter(|_| bytes >= UNSENT_BYTES_MAX) else { return Ok(()) };
            if timeout_at(changed_at + ROOM_WAIT_MAX, unsent.changed()).await.is_err() {
                counters.responses_limited.fetch_add(1, Ordering::Relaxed);
                let text = format!("{bytes} bytes wait for slow clients, the limit is {UNSENT_BYTES_MAX}; try again");
                return Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text));
            }
        }
    }
}

/// The path, and the parameters that choose what is listed.
fn list_name(uri: &Uri) -> String {
    let chooses = |pair: &&str| !["index", "wait", "token", ""].contains(&pair.split('=').next().unwrap_or_default());
    let parameters = uri.query().unwrap_or_default().split('&').filter(chooses);
    std::iter::once(uri.path()).chain(parameters).collect::<Vec<_>>().join("&")
}

async fn poll_once<F: Future>(mut future: Pin<&mut F>) -> Option<F::Output> {
    match poll_fn(|context| Poll::Ready(future.as_mut().poll(context))).await {
        Poll::Ready(output) => Some(output),
        Poll::Pending => None,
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

async fn drop_soon(turn: ListTurn, began_at: Instant) {
    sleep(KEPT_FOR).await;
    turn.lock().await.take_if(|made| made.began_at == began_at);
}

struct UnsentBody {
    bytes: Bytes,
    all: watch::Sender<Unsent>,
}

impl AsRef<[u8]> for UnsentBody {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for UnsentBody {
    fn drop(&mut self) {
        self.all.send_modify(|all| all.set(all.bytes - self.bytes.len()));
    }
}
