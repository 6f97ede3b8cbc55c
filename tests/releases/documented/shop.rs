//! A service in production: it registers itself, calls another service, and drains on SIGTERM. Its settings come from
//! the environment. Try it beside `tidings dev` with `cargo run --example shop --features http`.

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

/// Runs `main` in a second process. That process is this test again, with `TIDINGS_JOIN` set.
#[test]
fn the_example_calls_payments_and_leaves_on_sigterm() {
    use rustix::process::{Pid, Signal, kill_process};
    use tidings::Registry;

    if std::env::var_os("TIDINGS_JOIN").is_some() {
        return main().expect("it ends well");
    }
    let test = async {
        let cluster = format!("shop-{}", std::process::id());
        let till = Registry::builder(&cluster, "till").start().await?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let _payments = till.register_listener("payments", &listener).await?;
        let pay = async |order: Request| match order.uri().query() {
            Some("hang") => std::future::pending().await,
            _ => "paid",
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(pay)).into_future());

        let name = "the_example_calls_payments_and_leaves_on_sigterm";
        let mut command = std::process::Command::new(std::env::current_exe()?);
        let variables = [("TIDINGS_CLUSTER", cluster), ("TIDINGS_JOIN", till.local_addr().to_string())];
        let mut child = command.args(["--exact", name]).env_clear().envs(variables).spawn()?;
        let found = till.discover("shop", Duration::from_secs(20)).await?;
        let shop = found.healthy()[0].address().to_string();
        assert_eq!(ask(&shop, "/").await?, "paid");
        let error = ask(&shop, "/?hang").await?;
        assert!(error.contains("deadline"), "{error}");
        kill_process(Pid::from_child(&child), Signal::TERM)?;
        assert!(tokio::task::spawn_blocking(move || child.wait()).await??.success());
        assert!(till.lookup("shop").is_err(), "the shop has left");
        Ok::<(), Box<dyn Error>>(())
    };
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let tested = runtime.block_on(async { tokio::time::timeout(Duration::from_secs(20), test).await });
    tested.expect("timed out").expect("no step of it fails");
}

#[cfg(test)]
async fn ask(address: &str, path: &str) -> Result<String, Box<dyn Error>> {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    let mut stream = tokio::net::TcpStream::connect(address).await?;
    stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    Ok(answer.split("\r\n\r\n").nth(1).unwrap_or_default().to_owned())
}
