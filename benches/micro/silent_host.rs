//! Measures how long open GET requests wait when their host falls silent. Three server processes and a caller run in a
//! network namespace of their own. One server holds twelve requests, and then all its packets are dropped.
//!
//! Run it as root with `cargo bench -p tidings-benches --bench silent_host`. It needs Linux, `unshare`, `ip` and `nft`.
//! It prints a line of JSON for each trial, and fails if another instance has not answered every request within 1.5 s.

use std::error::Error;
use std::process::Stdio;
use std::time::Duration;

use axum::{Router, body::Body, extract::Request, routing::get};
use http_body_util::BodyExt;
use tidings::select::Call;
use tidings::select::http::HttpClient;
use tidings::{Instance, Registry};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const TRIALS: usize = 5;
const REQUESTS: usize = 12;
const ANSWERED_WITHIN: Duration = Duration::from_millis(1_500);

/// Longer than the 20 s after which the client gives up a silent connection.
const TRIAL_WITHIN: Duration = Duration::from_secs(45);

/// Time in which the members learn each other's round-trip times.
const SETTLE: Duration = Duration::from_secs(3);

const CLUSTER: &str = "silent-host";
const SERVICE: &str = "web";
const SILENT: &str = "127.0.0.2";
const OTHERS: [&str; 2] = ["127.0.0.3", "127.0.0.4"];

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--server", host, seed] => serve(host, seed).await,
        ["--trial"] => timeout(TRIAL_WITHIN, trial()).await?,
        _ => all().await,
    }
}

async fn all() -> Result<()> {
    for _ in 0..TRIALS {
        run(Command::new("unshare").arg("--net").arg(std::env::current_exe()?).arg("--trial")).await?;
    }
    Ok(())
}

async fn run(command: &mut Command) -> Result<()> {
    let status = command.status().await.map_err(|error| format!("cannot run {:?}: {error}", command.as_std()))?;
    if status.success() { Ok(()) } else { Err(format!("{:?} ended with {status}", command.as_std()).into()) }
}

/// Answers with the address of the host. The host that will fall silent prints a line instead, and never answers.
async fn serve(host: &str, seed: &str) -> Result<()> {
    let registry = Registry::builder(CLUSTER, host).bind(format!("{host}:0").parse()?).join([seed]).start().await?;
    let listener = tokio::net::TcpListener::bind((host, 0)).await?;
    registry.register(Instance::new(SERVICE, listener.local_addr()?)?.with_id(host)).await?.keep();
    let host = host.to_owned();
    let answer = async move || {
        if host == SILENT {
            println!("holding a request");
            std::future::pending::<()>().await;
        }
        host
    };
    Ok(axum::serve(listener, Router::new().route("/", get(answer))).await?)
}

fn start_server(host: &str, seed: &Registry) -> Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--server", host, &seed.local_addr().to_string()]);
    Ok(command.stdout(Stdio::piped()).kill_on_drop(true).spawn()?)
}

async fn trial() -> Result<()> {
    run(Command::new("ip").args(["link", "set", "lo", "up"])).await?;
    let registry = Registry::builder(CLUSTER, "caller").start().await?;
    let mut silent = start_server(SILENT, &registry)?;
    let _others = OTHERS.iter().map(|host| start_server(host, &registry)).collect::<Result<Vec<_>>>()?;
    let mut watch = registry.watch(SERVICE);
    while watch.current().healthy().len() <= OTHERS.len() {
        watch.changed().await?;
    }
    sleep(SETTLE).await;

    let client = HttpClient::new(registry.service(SERVICE));
    let candidates = client.service().picker().candidates()?;
    let target =
        candidates.iter().find(|one| one.offered().instance.id.as_str() == SILENT).ok_or("a server is gone")?;
    let mut held = BufReader::new(silent.stdout.take().ok_or("no output")?).lines();
    let mut requests = JoinSet::new();
    for _ in 0..REQUESTS {
        requests
            .spawn(client.request(Request::get("/").extension(Call::new().to(target.token())).body(Body::empty())?));
        held.next_line().await?.ok_or("the server has ended")?;
    }

    let start = Instant::now();
    let rules = format!("ip saddr {SILENT} drop; ip daddr {SILENT} drop;");
    let table = format!("table ip silence {{ chain cut {{ type filter hook input priority 0; {rules} }}; }}");
    run(Command::new("nft").arg(table)).await?;
    let mut answered_by = Vec::new();
    while let Some(answer) = requests.join_next().await {
        answered_by.push(String::from_utf8(answer??.into_body().collect().await?.to_bytes().into())?);
    }
    let took = start.elapsed();
    let moved = answered_by.iter().filter(|host| OTHERS.contains(&host.as_str())).count();
    println!("{}", serde_json::json!({"requests": REQUESTS, "moved": moved, "last_answer_ms": took.as_millis()}));
    if moved < REQUESTS || took > ANSWERED_WITHIN {
        return Err(format!("other instances must answer all {REQUESTS} requests within {ANSWERED_WITHIN:?}").into());
    }
    Ok(())
}
