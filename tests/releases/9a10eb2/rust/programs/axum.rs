//! A reverse proxy (axum). It answers every call while the servers behind it are killed or drained, and replaced by
//! others on new ports: `cargo run --example axum --features http`.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use http_body_util::Empty;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use tidings::select::layers::DrainLayer;
use tidings::{HttpClient, Instance, Registry};
use tokio::net::TcpListener;
use tokio::sync::oneshot;

/// Forwards every request to an instance of the service.
fn proxy(to: HttpClient) -> Router {
    Router::new().fallback(async move |request: Request| match to.request(request).await {
        Ok(answer) => answer.into_response(),
        Err(error) => (StatusCode::BAD_GATEWAY, error.to_string()).into_response(),
    })
}

/// A server with its own member and its own runtime, as in a separate process.
struct Server {
    registry: Registry,
    kill: oneshot::Sender<()>,
    thread: std::thread::JoinHandle<()>,
}

impl Server {
    async fn start(name: &str, join: SocketAddr) -> Result<Self, Box<dyn Error>> {
        let registry = Registry::builder("demo", name).join([join.to_string()]).start().await?;
        let listener = std::net::TcpListener::bind("127.0.0.1:0")?;
        listener.set_nonblocking(true)?;
        // `keep` leaves the instance registered until the member leaves.
        registry.register(Instance::new("greeter", listener.local_addr()?)?).await?.keep();

        let unavailable = |_| Ok(StatusCode::SERVICE_UNAVAILABLE.into_response());
        let app = Router::new().fallback(async || "hello").layer(DrainLayer::new(registry.gate(), unavailable));
        let (closed, (kill, killed)) = (registry.gate().closed(), oneshot::channel());
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime.block_on(async {
                let listener = TcpListener::from_std(listener).expect("it does not block");
                tokio::select! {
                    // The gate closes when all members know that this member drains. The server then accepts no new
                    // connections, but still answers the requests that it has accepted.
                    served = axum::serve(listener, app).with_graceful_shutdown(closed) => served.expect("it serves"),
                    _ = killed => {}
                }
            });
        });
        Ok(Self { registry, kill, thread })
    }

    /// Ends the server as `kill -9` would: its port closes, and the member sends no leave message.
    fn kill(self) {
        let _ = self.kill.send(());
        self.thread.join().expect("the server did not panic");
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let edge = Registry::builder("demo", "edge").start().await?;
    let mut servers =
        [Server::start("server-0", edge.local_addr()).await?, Server::start("server-1", edge.local_addr()).await?];
    let greeter = edge.service("greeter");
    greeter.wait_ready(Duration::from_secs(10)).await?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}/", listener.local_addr()?);
    tokio::spawn(axum::serve(listener, proxy(HttpClient::new(greeter))).into_future());

    let client: Client<_, Empty<Bytes>> = Client::builder(TokioExecutor::new()).build_http();
    let mut calls = 0;
    for n in 2..8 {
        let new = Server::start(&format!("server-{n}"), edge.local_addr()).await?;
        let old = std::mem::replace(&mut servers[n % 2], new);
        let ended = tokio::spawn(async move {
            if n % 3 == 0 { old.kill() } else { drop(old.registry.drain(Duration::from_secs(10)).await) }
        });
        let enough = calls + 100;
        while calls < enough || !ended.is_finished() {
            assert_eq!(client.get(url.parse()?).await?.status(), StatusCode::OK);
            calls += 1;
        }
        ended.await?;
    }
    println!("{calls} calls while 6 servers were replaced, 2 of them killed: all answered");
    servers.into_iter().for_each(Server::kill);
    edge.leave().await?;
    Ok(())
}

#[test]
fn the_example_does_what_it_says() {
    main().expect("no step of it fails");
}
