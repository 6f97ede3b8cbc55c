use std::error::Error;
use std::time::Duration;

use axum::{Router, extract::Request, http::StatusCode, routing::get};
use tidings::HttpClient;
use tokio::net::TcpListener;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    tracing_subscriber::fmt::init();
    let registry = tidings::Builder::from_env()?.start().await?;
    let payments = HttpClient::new(registry.service("payments").with_deadline(Duration::from_secs(3)));
    let pay = async move |order: Request| {
        payments.request(order).await.map_err(|error| (StatusCode::BAD_GATEWAY, error.to_string()))
    };
    let app = Router::new().route("/", get(pay));

    let listener = TcpListener::bind("0.0.0.0:0").await?;
    let _shop = registry.register_listener("shop", &listener).await?;
    let server = axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed());
    registry.serve_until_signal(server, Duration::from_secs(20)).await?;
    Ok(())
}
