//! The server with axum for `tests/system/deployments`, whose `rollout.py` describes the requests.

use std::error::Error;
use std::time::Duration;

use axum::body::Body;
use axum::http::{Request, StatusCode};
use axum::{Router, routing::post};
use tidings::HttpClient;

async fn work(ledger: HttpClient, id: String) -> Result<String, StatusCode> {
    println!("got {id}");
    #[expect(clippy::disallowed_methods, reason = "the server is to be busy")]
    std::thread::sleep(Duration::from_millis(20));
    if id.starts_with("slow") {
        tokio::time::sleep(Duration::from_millis(2_500)).await;
        ledger.request(Request::new(Body::empty())).await.map_err(|_| StatusCode::BAD_GATEWAY)?;
    }
    Ok(id)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt().init();
    let registry = tidings::Builder::from_env()?.start().await?;
    let ledger = HttpClient::new(registry.service("ledger"));
    let app = Router::new().route("/", post(move |id| work(ledger, id)));
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", std::env::var("PORT")?.parse()?)).await?;
    let _payments = registry.register_listener("payments", &listener).await?;
    let server = axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed());
    Ok(registry.serve_until_signal(server, Duration::from_secs(20)).await?)
}
