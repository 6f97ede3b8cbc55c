//! Counts lost and repeated calls while one of three server processes drains, is killed or freezes. `HttpClient`,
//! reqwest and tonic each make 1,000 calls a second, with a body. Every second call is marked as idempotent.
//!
//! Run it with `cargo bench -p tidings-benches --features clients --bench clients`. It prints a line of JSON for each
//! client and fault. It fails if a marked call is lost, or if the servers receive another call twice.

use std::error::Error;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use rustix::process::{Pid, Signal, kill_process};
use tidings::Registry;
use tidings::select::Call;
use tidings::select::grpc::Channel;
use tidings::select::http::HttpClient;
use tidings::select::reqwest::{ByName, ClientWithMiddleware};
use tokio::process::{Child, Command};
use tokio::task::JoinSet;
use tokio::time::{Instant, interval, sleep, timeout};
use tonic::service::Routes;
use tonic::transport::{Server, server::TcpIncoming};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const CLUSTER: &str = "clients";
const SERVICE: &str = "payments";
const SERVERS: [&str; 3] = ["a", "b", "c"];
const FAULTS: [(&str, Signal); 3] = [("drain", Signal::TERM), ("kill", Signal::KILL), ("freeze", Signal::STOP)];

const CALLS: usize = 4_000;
const CALLS_BEFORE_FAULT: usize = 2_000;
const CALL_EVERY: Duration = Duration::from_millis(1);
const DEADLINE: Duration = Duration::from_secs(5);
const TRIAL_WITHIN: Duration = Duration::from_secs(60);

/// How long a server works on a call, so that each fault hits open calls.
const WORK: Duration = Duration::from_millis(20);

/// Time in which a server that was frozen reads the calls that have waited for it.
const THAW: Duration = Duration::from_millis(500);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    if let [flag, name, seed, journal] = &std::env::args().skip(1).collect::<Vec<_>>()[..]
        && flag == "--server"
    {
        return serve(name, seed, journal).await;
    }
    let mut holds = true;
    for client in ["HttpClient", "reqwest", "tonic"] {
        for (fault, signal) in FAULTS {
            let tally = timeout(TRIAL_WITHIN, trial(client, signal)).await??;
            println!("{}", serde_json::json!({"client": client, "fault": fault, "tally": tally}));
            holds &= tally.safe_lost == 0 && tally.unsafe_repeated == 0;
        }
    }
    if holds { Ok(()) } else { Err("no safe call may be lost, and no other call may be repeated".into()) }
}

/// Serves HTTP and gRPC, and appends the number of each call to the journal as soon as the call arrives.
async fn serve(name: &str, seed: &str, journal: &str) -> Result<()> {
    let journal = Arc::new(std::fs::File::options().append(true).open(journal)?);
    let note = move |request: Request, next: Next| {
        let line = [request.headers()["call"].as_bytes(), b"\n"].concat();
        (&*journal).write_all(&line).expect("the journal can be written");
        async move {
            sleep(WORK).await;
            next.run(request).await
        }
    };
    let app = Routes::new(tonic_health::server::health_reporter().1).into_axum_router();
    let app = app.route("/", axum::routing::post(async |body: String| body)).layer(from_fn(note));
    let registry = Registry::builder(CLUSTER, name).join([seed]).start().await?;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    registry.register_listener(SERVICE, &listener).await?.keep();
    let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
    let server = Server::builder().accept_http1(true).add_routes(app.into());
    let serving = server.serve_with_incoming_shutdown(incoming, registry.gate().closed());
    registry.serve_until_signal(serving, DEADLINE).await?;
    Ok(())
}

fn start_server(name: &str, seed: &Registry, journal: &Path) -> Result<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["--server", name, &seed.local_addr().to_string()]).arg(journal);
    Ok(command.kill_on_drop(true).spawn()?)
}

#[derive(Clone)]
enum Caller {
    Http(HttpClient),
    Reqwest(ClientWithMiddleware),
    Tonic(Channel),
}

impl Caller {
    fn new(name: &str, registry: &Registry) -> Result<Self> {
        let service = registry.service(SERVICE).with_deadline(DEADLINE);
        Ok(match name {
            "reqwest" => {
                Self::Reqwest(ByName::new(registry, reqwest::Client::builder).with_service(service).into_client()?)
            }
            "tonic" => Self::Tonic(Channel::new(service)),
            _ => Self::Http(HttpClient::new(service)),
        })
    }

    async fn call(self, number: usize) -> Result<()> {
        const ORDER: &str = "an order";
        let call = if is_safe(number) { Call::new().idempotent() } else { Call::new() };
        let echo = match self {
            Self::Http(client) => {
                let request = Request::post("/").header("call", number).extension(call).body(Body::from(ORDER))?;
                axum::body::to_bytes(Body::new(client.request(request).await?), ORDER.len()).await?
            }
            Self::Reqwest(client) => {
                let request = client.post(format!("http://{SERVICE}/")).header("call", number).with_extension(call);
                request.body(ORDER).send().await?.bytes().await?
            }
            Self::Tonic(channel) => {
                let mut request = tonic::Request::new(HealthCheckRequest::default());
                request.metadata_mut().insert("call", number.into());
                request.extensions_mut().insert(call);
                HealthClient::new(channel).check(request).await?;
                return Ok(());
            }
        };
        if echo == ORDER { Ok(()) } else { Err(format!("the answer is {echo:?}").into()) }
    }
}

fn is_safe(number: usize) -> bool {
    number.is_multiple_of(2)
}

#[derive(Default, serde::Serialize)]
struct Tally {
    calls_per_second: f64,
    safe_lost: usize,
    safe_repeated: usize,
    unsafe_lost: usize,
    unsafe_repeated: usize,
}

impl Tally {
    fn count_loss(&mut self, number: usize, error: &dyn Error) {
        if is_safe(number) {
            eprintln!("call {number} is lost: {error:?}");
            self.safe_lost += 1;
        } else {
            self.unsafe_lost += 1;
        }
    }

    fn count_repeats(&mut self, journal: &str) -> Result<()> {
        let mut seen = std::collections::BTreeSet::new();
        for line in journal.lines() {
            let number = line.parse()?;
            let repeated = if is_safe(number) { &mut self.safe_repeated } else { &mut self.unsafe_repeated };
            *repeated += usize::from(!seen.insert(number));
        }
        Ok(())
    }
}

async fn trial(client: &str, fault: Signal) -> Result<Tally> {
    let journal = tempfile::NamedTempFile::new()?;
    let registry = Registry::builder(CLUSTER, "caller").start().await?;
    let servers =
        SERVERS.iter().map(|name| start_server(name, &registry, journal.path())).collect::<Result<Vec<_>>>()?;
    let victim = servers[0].id().and_then(|id| Pid::from_raw(id.cast_signed())).ok_or("a server has ended")?;
    let mut watch = registry.watch(SERVICE);
    while watch.current().healthy().len() < SERVERS.len() {
        watch.changed().await?;
    }

    let caller = Caller::new(client, &registry)?;
    let mut calls = JoinSet::new();
    let (began, mut ticks) = (Instant::now(), interval(CALL_EVERY));
    for number in 0..CALLS {
        ticks.tick().await;
        if number == CALLS_BEFORE_FAULT {
            kill_process(victim, fault)?;
        }
        let call = timeout(2 * DEADLINE, caller.clone().call(number));
        calls.spawn(async move { (number, call.await.unwrap_or_else(|late| Err(late.into()))) });
    }
    let mut tally =
        Tally { calls_per_second: (CALLS as f64 / began.elapsed().as_secs_f64()).round(), ..Tally::default() };
    for (number, result) in calls.join_all().await {
        if let Err(error) = result {
            tally.count_loss(number, &*error);
        }
    }
    if fault == Signal::STOP {
        kill_process(victim, Signal::CONT)?;
        sleep(THAW).await;
    }
    tally.count_repeats(&std::fs::read_to_string(journal.path())?)?;
    Ok(tally)
}
