//! Measures how many calls fail while real server processes under load are restarted one after another, or while one of
//! them is killed. Also measures how long drains take in a cluster of a hundred members. Run it with
//! `cargo bench -p tidings-benches --bench survive -- [--calls N]`. These options measure something else:
//!
//! - `--kills N`: N kills without retries; with and without connections between neighbours, and with large processes
//! - `--pauses N`: N pauses of each length, with the default probe timeout and with a longer one
//! - `--refusals N`: the traffic that N refused calls cause, at 1,000 a second
//!
//! Each line of the output is a JSON object. `attempts_failed` counts attempts at single instances. `calls_failed`
//! counts calls that failed after all their attempts.

use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::net::SocketAddr;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::http::{Request, StatusCode};
use axum::response::IntoResponse;
use axum::routing::get;
use http_body_util::{BodyExt, Empty};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{Client, Error as ClientError};
use hyper_util::rt::TokioExecutor;
use rustix::process::{Pid, Signal, kill_process};
use tidings::Instance;
use tidings::registry::Registry;
use tidings::select::failover::Failover;
use tidings::select::layers::DrainLayer;
use tidings::select::{Call, Candidate, Failure, Outcome};
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, interval};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const SERVERS: usize = 5;
const CALLERS: u64 = 40;
const CALLS_PER_SECOND: u64 = 2_000;
const CLUSTER: &str = "survive";
const SERVICE: &str = "web";

/// The name of the first server, and the id of its instance.
const FIRST: &str = "server-0";

/// How long a server works on a call, so that some calls are always in progress.
const WORK: Duration = Duration::from_millis(2);

/// How the members of an experiment differ from the default.
#[derive(Clone, Copy, PartialEq, Debug, serde::Serialize, serde::Deserialize)]
enum Setup {
    Default,
    NoNeighbourConnections,
    /// Each server holds 500 MiB, which its kernel frees before it closes the sockets.
    LargeProcess,
    /// The members do not wait out the pause of a process, so they may report it.
    NoAllowance,
    /// The same, but the probe timeout is so long that pauses of 300 ms are hardly ever reported.
    LongTimeout,
}

impl Setup {
    async fn member(self, name: &str, seed: Option<&str>) -> Result<Registry> {
        let mut tuning = tidings_core::node::Tuning::default();
        if matches!(self, Self::NoAllowance | Self::LongTimeout) {
            tuning.detector.process_pause = Duration::ZERO;
        }
        if self == Self::LongTimeout {
            tuning.detector.probe_timeout *= 4;
        }
        let builder = Registry::builder(CLUSTER, name).join(seed).core_tuning(tuning);
        Ok(builder.neighbour_connections(self != Self::NoNeighbourConnections).start().await?)
    }
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--server", name, seed, setup] => runtime.block_on(serve(name, seed, serde_json::from_str(setup)?)),
        ["--calls", calls] => runtime.block_on(all(calls.parse()?)),
        ["--kills", trials] => runtime.block_on(kills(trials.parse()?)),
        ["--pauses", trials] => runtime.block_on(pauses(trials.parse()?)),
        ["--refusals", calls] => runtime.block_on(refusals(calls.parse()?)),
        _ => runtime.block_on(all(100_000)),
    }
}

/// Runs a server process until it reads the line `drain`, `leave` or `exit`.
async fn serve(name: &str, seed: &str, setup: Setup) -> Result<()> {
    let _memory = std::hint::black_box(vec![1_u8; if setup == Setup::LargeProcess { 500 << 20 } else { 0 }]);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let registry = setup.member(name, Some(seed)).await?;
    let unavailable = |_| Ok(StatusCode::SERVICE_UNAVAILABLE.into_response());
    let work = || async {
        tokio::time::sleep(WORK).await;
        "ok"
    };
    let app = Router::new().route("/", get(work)).layer(DrainLayer::new(registry.gate(), unavailable));
    registry.register(Instance::new(SERVICE, listener.local_addr()?)?.with_id(name)).await?.keep();
    let served =
        tokio::spawn(axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed()).into_future());
    println!("serving");
    let word = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()).await?;
    match word.transpose()?.as_deref() {
        Some("drain") => {
            let drained = registry.drain(Duration::from_secs(10)).await?;
            assert!(drained.is_clean(), "{drained:?}");
            served.await??;
        }
        Some("leave") => registry.leave().await?,
        // With `exit`, the process ends without a leave message, and its calls in progress break.
        _ => {}
    }
    std::process::exit(0)
}

struct Server {
    name: String,
    child: Child,
    _stdout: BufReader<ChildStdout>,
}

impl Server {
    fn start(name: &str, seed: SocketAddr, setup: Setup) -> Result<Self> {
        let mut child = Command::new(std::env::current_exe()?)
            .args(["--server", name, &seed.to_string(), &serde_json::to_string(&setup)?])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // A server started at the very end finds no member to join, and would print an error.
            .stderr(Stdio::null())
            .spawn()?;
        let mut stdout = BufReader::new(child.stdout.take().ok_or("no output")?);
        stdout.read_line(&mut String::new())?;
        Ok(Self { name: name.to_owned(), child, _stdout: stdout })
    }

    fn end(&mut self, word: &str) -> Result<()> {
        writeln!(self.child.stdin.take().ok_or("no input")?, "{word}")?;
        self.child.wait()?;
        Ok(())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Errors do no harm, because the process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[derive(Default, Debug)]
struct Figures {
    calls: AtomicU64,
    calls_failed: AtomicU64,
    attempts: AtomicU64,
    refused: AtomicU64,
    broken: AtomicU64,
    turned_away: AtomicU64,
    /// Whether the first server was killed. Attempts to call it after that are counted in `hits_of_the_dead`.
    is_one_dead: AtomicBool,
    hits_of_the_dead: AtomicU64,
}

/// Sends one request to one instance.
async fn attempt(
    client: Client<HttpConnector, Empty<Bytes>>,
    instance: Arc<Candidate>,
    figures: Arc<Figures>,
) -> std::result::Result<(), Failure<String>> {
    figures.attempts.fetch_add(1, Relaxed);
    let is_dead = figures.is_one_dead.load(Relaxed) && instance.offered().instance.id.as_str() == FIRST;
    figures.hits_of_the_dead.fetch_add(is_dead.into(), Relaxed);
    let uri = format!("http://{}/", instance.address());
    let request = Request::get(uri).body(Empty::new()).map_err(|error| Failure::Rejected(error.to_string()))?;
    let answered = async {
        let answer = client.request(request).await?;
        let status = answer.status();
        let body = answer.into_body().collect().await;
        Ok::<_, ClientError>((status, body.is_ok()))
    };
    match answered.await {
        Ok((StatusCode::OK, true)) => Ok(()),
        Ok((StatusCode::SERVICE_UNAVAILABLE, _)) => {
            figures.turned_away.fetch_add(1, Relaxed);
            Err(Failure::TurnedAway("turned away".to_owned()))
        }
        Ok((status, _)) => {
            figures.broken.fetch_add(1, Relaxed);
            Err(Failure::Failed(status.to_string()))
        }
        Err(error) if Outcome::of_error(&error) == Outcome::Refused => {
            figures.refused.fetch_add(1, Relaxed);
            Err(Failure::Refused(error.to_string()))
        }
        Err(error) => {
            figures.broken.fetch_add(1, Relaxed);
            Err(Failure::Failed(error.to_string()))
        }
    }
}

/// Calls the service at a steady rate until `stop` is set.
async fn load(registry: &Registry, failover: Failover, stop: Arc<AtomicBool>, figures: Arc<Figures>) -> Result<()> {
    let service = registry.service(SERVICE).with_failover(failover)?;
    let client: Client<_, Empty<Bytes>> = Client::builder(TokioExecutor::new()).build_http();
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..CALLERS {
        let (service, client, figures, stop) =
            (service.clone(), client.clone(), Arc::clone(&figures), Arc::clone(&stop));
        tasks.spawn(async move {
            let mut tick = interval(Duration::from_secs(1) * u32::try_from(CALLERS).unwrap_or(1) / 2_000);
            tick.set_missed_tick_behavior(MissedTickBehavior::Burst);
            while !stop.load(Relaxed) {
                tick.tick().await;
                let shared = (client.clone(), Arc::clone(&figures));
                let made = service.call(Call::new().idempotent(), move |instance| {
                    attempt(shared.0.clone(), instance, Arc::clone(&shared.1))
                });
                let failed = made.await.is_err();
                figures.calls.fetch_add(1, Relaxed);
                figures.calls_failed.fetch_add(failed.into(), Relaxed);
            }
        });
    }
    while let Some(ended) = tasks.join_next().await {
        ended?;
    }
    Ok(())
}

fn tell(experiment: &str, figures: &Figures, more: &str) {
    let of = |count: &AtomicU64| count.load(Relaxed);
    let (refused, broken, away) = (of(&figures.refused), of(&figures.broken), of(&figures.turned_away));
    println!(
        "{{\"experiment\":\"{experiment}\",\"calls\":{},\"calls_failed\":{},\"attempts\":{},\"attempts_failed\":{},\
         \"refused\":{refused},\"broken\":{broken},\"turned_away\":{away}{more}}}",
        of(&figures.calls),
        of(&figures.calls_failed),
        of(&figures.attempts),
        refused + broken + away,
    );
}

async fn healthy(registry: &Registry, count: usize) -> Result<()> {
    let mut watch = registry.watch(SERVICE);
    while watch.current().healthy().len() != count {
        tokio::time::timeout(Duration::from_secs(60), watch.changed()).await??;
    }
    Ok(())
}

fn start_all(seed: SocketAddr, setup: Setup) -> Result<Vec<Server>> {
    (0..SERVERS).map(|n| Server::start(&format!("server-{n}"), seed, setup)).collect()
}

/// A caller that sends requests all the time, and the servers that it calls.
struct Calling {
    registry: Registry,
    servers: Vec<Server>,
    stop: Arc<AtomicBool>,
    loaded: JoinHandle<Result<()>>,
    figures: Arc<Figures>,
}

impl Calling {
    async fn start(failover: Failover, setup: Setup) -> Result<Self> {
        let registry = setup.member("caller", None).await?;
        let seed = registry.local_addr();
        let servers = tokio::task::spawn_blocking(move || start_all(seed, setup)).await??;
        healthy(&registry, SERVERS).await?;
        let (stop, figures) = (Arc::new(AtomicBool::new(false)), Arc::new(Figures::default()));
        let loaded = {
            let (registry, stop, figures) = (registry.clone(), Arc::clone(&stop), Arc::clone(&figures));
            tokio::spawn(async move { load(&registry, failover, stop, figures).await })
        };
        Ok(Self { registry, servers, stop, loaded, figures })
    }

    /// Stops the calls, prints the figures, and ends the servers.
    async fn end(self, what: &str, more: &str) -> Result<()> {
        self.stop.store(true, Relaxed);
        self.loaded.await??;
        tell(what, &self.figures, more);
        self.registry.leave().await?;
        Ok(())
    }
}

/// Restarts the servers one after another, for the time that `calls` calls take.
async fn rolling(what: &str, word: &'static str, failover: Failover, calls: u64) -> Result<()> {
    let mut calling = Calling::start(failover, Setup::Default).await?;
    let seed = calling.registry.local_addr();
    let lasts = Duration::from_secs(calls.div_ceil(CALLS_PER_SECOND));
    let mut restarts = 0;
    let rolled = tokio::time::timeout(lasts, async {
        loop {
            let mut server = calling.servers.remove(0);
            let server = tokio::task::spawn_blocking(move || -> Result<Server> {
                server.end(word)?;
                Server::start(&server.name, seed, Setup::Default)
            });
            calling.servers.push(server.await??);
            healthy(&calling.registry, SERVERS).await?;
            restarts += 1;
            // Lets the new process take calls for a moment before the next restart.
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        #[expect(unreachable_code, reason = "tells the type of what fails in the loop")]
        Result::Ok(())
    });
    if let Ok(failed) = rolled.await {
        failed?;
    }
    calling.end(what, &format!(",\"restarts\":{restarts}")).await
}

/// Kills one of the servers after `calls` calls. The first refused connection ejects its instance at once, and for
/// longer than gossip takes to report it unreachable. So the dead server gets only attempts that began before the
/// caller saw this first refusal.
async fn kill(what: &str, failover: Failover, setup: Setup, calls: u64) -> Result<()> {
    let mut calling = Calling::start(failover, setup).await?;
    tokio::time::sleep(Duration::from_millis(calls * 1_000 / CALLS_PER_SECOND)).await;
    let dead = &mut calling.servers[0].child;
    let killed = Instant::now();
    dead.kill()?;
    // Attempts can still break until the kernel has closed the connections. These attempts began before the server's
    // end, so they are not counted.
    dead.wait()?;
    calling.figures.is_one_dead.store(true, Relaxed);
    healthy(&calling.registry, SERVERS - 1).await?;
    let (gone_after, hits) = (killed.elapsed(), calling.figures.hits_of_the_dead.load(Relaxed));
    tokio::time::sleep(Duration::from_millis(500)).await;
    let all = calling.figures.hits_of_the_dead.load(Relaxed);
    let more = format!(
        ",\"dead_hits_until_gossip\":{hits},\"dead_hits_after\":{},\"gossip_after_ms\":{}",
        all - hits,
        gone_after.as_millis()
    );
    calling.end(what, &more).await
}

async fn kills(trials: u64) -> Result<()> {
    for trial in 0..trials {
        for setup in [Setup::Default, Setup::NoNeighbourConnections, Setup::LargeProcess] {
            // Neighbours need up to three seconds to connect. Each trial kills at another moment between heartbeats.
            let calls = 3 * CALLS_PER_SECOND + trial * 900 / trials;
            kill(&format!("kill_without_retries_{setup:?}"), Failover::single_try(), setup, calls).await?;
        }
    }
    Ok(())
}

/// Stops one of the servers for a moment. Calls fail if they wait for 100 ms. `avoided_ms` is the time for which the
/// server got no calls although it ran again.
async fn pauses(trials: u64) -> Result<()> {
    let mut failover = Failover::single_try();
    failover.per_try = Some(Duration::from_millis(100));
    for (trial, pause_ms) in (0..trials).flat_map(|trial| [100, 200, 300].map(|pause_ms| (trial, pause_ms))) {
        for setup in [Setup::NoAllowance, Setup::LongTimeout] {
            let calling = Calling::start(failover, setup).await?;
            let server = Pid::from_child(&calling.servers[0].child);
            tokio::time::sleep(Duration::from_millis(1_000 + trial * 450 / trials)).await;
            kill_process(server, Signal::STOP)?;
            tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            kill_process(server, Signal::CONT)?;
            let continued = Instant::now();
            healthy(&calling.registry, SERVERS).await?;
            let more = format!(",\"avoided_ms\":{}", continued.elapsed().as_millis());
            calling.end(&format!("pause_{pause_ms}_{setup:?}"), &more).await?;
        }
    }
    Ok(())
}

/// One of twenty members reports that the only instance refuses its calls, although the member of the instance runs.
async fn refusals(calls: u64) -> Result<()> {
    let members = members(20).await?;
    members[1].register(Instance::new(SERVICE, SocketAddr::from(([127, 0, 0, 1], 1)))?).await?.keep();
    healthy(&members[0], 1).await?;
    let service = members[0].service(SERVICE).with_failover(Failover::single_try())?;
    let before = members[0].seam().member_stats().await?.node;
    let mut tick = interval(Duration::from_millis(1));
    for _ in 0..calls {
        tick.tick().await;
        let refused = service.call(Call::new(), |_| async { Err::<(), _>(Failure::Refused(String::new())) }).await;
        assert!(refused.is_err());
    }
    let after = members[0].seam().member_stats().await?.node;
    println!(
        "{{\"experiment\":\"refusals\",\"doubts\":{},\"probes_sent\":{},\"members_unreachable\":{}}}",
        after.doubts - before.doubts,
        after.probes_sent - before.probes_sent,
        after.members_unreachable,
    );
    Ok(())
}

/// Starts a cluster in this process.
async fn members(count: usize) -> Result<Vec<Registry>> {
    let mut members = vec![Setup::Default.member("member-0", None).await?];
    let seed = members[0].local_addr().to_string();
    for n in 1..count {
        members.push(Setup::Default.member(&format!("member-{n}"), Some(&seed)).await?);
    }
    Ok(members)
}

/// Drains twenty of a hundred members, all in this process, and measures the time until the others have confirmed.
async fn drains() -> Result<()> {
    let mut members = members(100).await?;
    for (n, member) in members.iter().enumerate() {
        let address = SocketAddr::from(([127, 0, 0, 1], 1_000 + u16::try_from(n)?));
        member.register(Instance::new(SERVICE, address)?).await?.keep();
    }
    members[0].wait_for_agreement(1.0, Duration::from_secs(30)).await?;
    let mut confirmed = Vec::new();
    let mut unconfirmed = 0;
    for member in members.drain(80..) {
        let drained = member.drain(Duration::from_secs(5)).await?;
        unconfirmed += drained.unconfirmed.len();
        confirmed.push(drained.confirmed_after);
    }
    confirmed.sort_unstable();
    println!(
        "{{\"experiment\":\"drain_at_100\",\"drains\":{},\"unconfirmed\":{unconfirmed},\"confirmed_after_ms_p50\":{:.2},\
         \"confirmed_after_ms_max\":{:.2}}}",
        confirmed.len(),
        confirmed[confirmed.len() / 2].as_secs_f64() * 1e3,
        confirmed[confirmed.len() - 1].as_secs_f64() * 1e3,
    );
    Ok(())
}

async fn all(calls: u64) -> Result<()> {
    rolling("rolling_restart_drained_without_retries", "drain", Failover::single_try(), calls).await?;
    rolling("rolling_restart_leave_only_without_retries", "leave", Failover::single_try(), calls).await?;
    rolling("rolling_restart_no_word_without_retries", "exit", Failover::single_try(), calls).await?;
    rolling("rolling_restart_no_word_with_retries", "exit", Failover::default(), calls).await?;
    kill("kill_of_one_with_retries", Failover::default(), Setup::Default, calls).await?;
    drains().await
}
