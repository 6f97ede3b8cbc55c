//! Calls services through the library, with one try for each call, and prints the same lines as `caller.py`.
//!
//! `day-caller SECONDS TIMEOUT_SECONDS SERVICE=CALLS_PER_SECOND ...` takes its cluster from the `TIDINGS_` variables.

use std::error::Error;
use std::io;
use std::time::{Duration, UNIX_EPOCH};

use tidings::registry::{LookupScope, ServiceWatch};
use tidings::select::failover::Failover;
use tidings::select::{Call, CallError, Failure, ServiceClient};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const USAGE: &str = "usage: day-caller SECONDS TIMEOUT_SECONDS SERVICE=CALLS_PER_SECOND ...";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [lifetime, timeout, rates @ ..] = &arguments[..] else { return Err(USAGE.into()) };
    // A deadline would let a call wait for an instance, and so hide an empty answer.
    let failover = Failover::single_try().with_per_try(Duration::try_from_secs_f64(timeout.parse()?)?);
    tracing_subscriber::fmt().with_writer(io::stderr).with_ansi(false).init();
    let registry = tidings::Builder::from_env()?.start().await?;
    // Without `TIDINGS_FAILOVER`, this changes nothing.
    let registry = registry.scoped(LookupScope::new().failover());
    for rate in rates {
        let (service, per_second) = rate.split_once('=').ok_or(USAGE)?;
        let interval = Duration::from_secs(1).checked_div(per_second.parse()?).ok_or(USAGE)?;
        let client = registry.service(service).with_failover(failover)?;
        tokio::spawn(call_steadily(client, service.to_owned(), interval));
        tokio::spawn(print_changes(registry.watch(service), service.to_owned()));
    }
    tokio::time::sleep(Duration::try_from_secs_f64(lifetime.parse()?)?).await;
    Ok(registry.leave().await?)
}

async fn print_changes(mut watch: ServiceWatch, service: String) {
    while watch.changed().await.is_ok() {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        println!("{now:.3} library {service} changed");
    }
}

/// Starts calls at a fixed rate, whether or not earlier ones have ended.
async fn call_steadily(client: ServiceClient, service: String, interval: Duration) {
    let mut ticks = tokio::time::interval(interval);
    loop {
        ticks.tick().await;
        tokio::spawn(call(client.clone(), service.clone()));
    }
}

async fn call(client: ServiceClient, service: String) {
    let start = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
    let outcome = match client.call(Call::new(), async |instance| request(instance.address().to_string()).await).await {
        Ok(()) => "answered".to_owned(),
        Err(CallError::NoInstance(error)) => format!("empty {error}"),
        Err(error) => format!("failed {error:?}"),
    };
    println!("{start:.3} library {service} {}", outcome.replace('\n', " "));
}

async fn request(address: String) -> Result<(), Failure<String>> {
    let broken = |error: io::Error| Failure::Failed(format!("{address} {error}"));
    let refused = |error: io::Error| Failure::Refused(format!("{address} {error}"));
    let mut stream = TcpStream::connect(&address).await.map_err(refused)?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n").await.map_err(broken)?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await.map_err(broken)?;
    if answer.starts_with(b"HTTP/1.0 200") { Ok(()) } else { Err(broken(io::ErrorKind::UnexpectedEof.into())) }
}
