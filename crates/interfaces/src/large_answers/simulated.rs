//! Tests of large answers. Those that wait do so in simulated time.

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
    join_all([server.get("/all?token=a", LARGE), server.get("/all?token=b", LARGE)]).await;
    assert_eq!(server.made(), 2);
}

#[tokio::test(start_paused = true)]
async fn unread_answers_hold_up_only_other_large_ones() {
    let server = Server::default();
    let unread = server.get("/all", UNSENT_BYTES_MAX).await;
    assert_eq!(server.get("/all?member=a", 5).await.status(), StatusCode::OK);
    let read = async {
        sleep(ROOM_WAIT_MAX / 2).await;
        drop(unread);
    };
    assert_eq!(tokio::join!(server.get("/all", LARGE), read).0.status(), StatusCode::OK);
    let _unread = server.get("/all", UNSENT_BYTES_MAX).await;
    assert_eq!(server.get("/all", LARGE).await.status(), StatusCode::SERVICE_UNAVAILABLE);
}

#[tokio::test(start_paused = true)]
async fn blocking_queries_for_a_list_that_becomes_large_stay_within_the_limit() {
    let server = Server::default();
    join_all((0..5).map(|_| server.get_after("/all", UNSENT_BYTES_MAX / 2, ROOM_WAIT_MAX))).await;
    assert_eq!(server.made(), 2);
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
