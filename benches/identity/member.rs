//! A member in a process of its own. It answers each line of its standard input with a number.

use std::hint::black_box;
use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::join_all;
use tidings::registry::ClusterKey;
use tidings::{Instance, Registry};
use tidings_benches::large_catalogue::{Outcome, heap_bytes, instance};
use tokio::time::Instant;

pub(crate) const CLUSTER: &str = "identity";
const LOOKUPS: u32 = 1_000_000;

/// A running member. Dropping it kills the process.
pub(crate) struct MemberProcess {
    child: Child,
    answers: Lines<BufReader<ChildStdout>>,
    addr: String,
}

impl MemberProcess {
    /// Starts a member with this identity, or else with a key.
    pub(crate) fn start(identity: Option<&Path>, seed: Option<&Self>) -> Outcome<Self> {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("--member").arg(identity.unwrap_or(Path::new(""))).args(seed.map(|seed| &seed.addr));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let mut answers = BufReader::new(child.stdout.take().ok_or("no output")?).lines();
        let addr = answers.next().ok_or("a member did not start")??;
        Ok(Self { child, answers, addr })
    }

    pub(crate) fn ask(&mut self, question: &str) -> Outcome<f64> {
        writeln!(self.child.stdin.as_mut().ok_or("no input")?, "{question}")?;
        Ok(self.answers.next().ok_or("a member has ended")??.parse()?)
    }
}

impl Drop for MemberProcess {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// The wall clock, which all processes share.
pub(crate) fn now_ms() -> f64 {
    millis(UNIX_EPOCH.elapsed().unwrap_or_default())
}

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn run(identity: &str, seeds: &[String]) -> Outcome<()> {
    let builder = Registry::builder(CLUSTER, &format!("m{}", std::process::id())).join(seeds.to_vec());
    let builder = if identity.is_empty() { builder.key(ClusterKey::new([7; 32])) } else { builder.identity(identity) };
    let began = Instant::now();
    let registry = builder.start().await?;
    let (join_ms, joined_with) = (millis(began.elapsed()), count_instances(&registry));
    let own = registry.register(Instance::new("web", registry.local_addr())?).await?;
    println!("{}", registry.local_addr());

    let (sender, mut questions) = tokio::sync::mpsc::unbounded_channel();
    std::thread::spawn(move || std::io::stdin().lines().try_for_each(|line| sender.send(line)));
    let mut watch = registry.watch("web");
    let (mut weights, mut changed_at) = (0, 0.0);
    loop {
        let seen = watch.current().healthy().iter().map(|found| found.instance.weight).sum();
        if std::mem::replace(&mut weights, seen) != seen {
            changed_at = now_ms();
        }
        let question = tokio::select! {
            change = watch.changed() => {
                change?;
                continue;
            }
            question = questions.recv() => question.ok_or("the benchmark has ended")??,
        };
        let answer = match question.split(' ').collect::<Vec<_>>()[..] {
            ["change"] => own.update(|instance| instance.weight += 1).await.map(|()| 0.0)?,
            ["changed_at"] => changed_at,
            ["join_ms"] => join_ms,
            ["joined_with"] => joined_with,
            ["instances"] => count_instances(&registry),
            ["heap"] => heap_bytes()? as f64,
            ["datagrams"] => registry.seam().member_stats().await?.node.datagrams_sent as f64,
            ["lookup_ns"] => lookup_ns(&registry)?,
            ["register", first, end] => register(&registry, first.parse()?..end.parse()?).await?,
            _ => return Err(format!("unknown question {question:?}").into()),
        };
        println!("{answer}");
    }
}

async fn register(registry: &Registry, numbers: std::ops::Range<usize>) -> Outcome<f64> {
    let instances = numbers.map(instance).collect::<Outcome<Vec<_>>>()?;
    let began = Instant::now();
    for registered in join_all(instances.into_iter().map(|instance| registry.register(instance))).await {
        registered?.keep();
    }
    Ok(millis(began.elapsed()))
}

fn lookup_ns(registry: &Registry) -> Outcome<f64> {
    let began = Instant::now();
    for _ in 0..LOOKUPS {
        black_box(registry.lookup(black_box("web"))?);
    }
    Ok(began.elapsed().as_nanos() as f64 / f64::from(LOOKUPS))
}

fn count_instances(registry: &Registry) -> f64 {
    registry.services().iter().map(|service| service.len()).sum::<usize>() as f64
}

fn millis(span: Duration) -> f64 {
    span.as_secs_f64() * 1e3
}
