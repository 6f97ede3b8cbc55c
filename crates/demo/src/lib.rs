//! Runs a small cluster in one process, and shows how it reacts when members join, change, crash and leave.
//!
//! `tidings demo` runs it too. It is a package of its own so that it can be built without the agent.

use std::collections::BTreeSet;
use std::future::Future;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidings::{Instance, JoinPolicy, MemberState, Registration, Registry};

/// The usual number of members.
pub const NODES: u64 = 5;
/// Smallest number of members. After one was killed and one has left, at least one must remain.
pub const NODES_MIN: u64 = 3;
/// Largest number of members. More would show nothing new, and each member is a thread of this process.
pub const NODES_MAX: u64 = 50;

/// Time limit for a step that ends when gossip has reached all members. This takes milliseconds, unless the machine is
/// busy.
const STEP_MAX: Duration = Duration::from_secs(10);
/// Time limit for the detection of a crash, which takes several seconds in a large cluster.
const CRASH_MAX: Duration = Duration::from_secs(30);

/// A view is checked again after this time even if no event arrives.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// A step of the demo has failed.
#[derive(Debug, thiserror::Error)]
#[error("{step}: {source}")]
pub struct DemoError {
    step: String,
    source: Box<dyn std::error::Error + Send + Sync>,
}

/// A member of the demo with its registered instance.
struct DemoMember {
    name: String,
    registry: Registry,
    registration: Registration,
}

/// Runs the demo with this many members, and gives each line of its report to `print`.
///
/// # Errors
/// The step that failed, or did not end in time.
///
/// # Panics
/// `nodes` is below [`NODES_MIN`].
pub async fn run(nodes: u64, print: impl AsyncFn(String)) -> Result<(), DemoError> {
    let stage = DemoOutput { print, begin: now() };
    stage.say(&format!("tidings demo: {nodes} members in one process, on loopback UDP")).await;

    let begin = now();
    let mut registries: Vec<(String, Registry)> = Vec::new();
    for n in 1..=nodes {
        let seeds = registries.first().map(|(_, first)| first.local_addr().to_string());
        registries.push(start(n, seeds).await?);
    }
    for (_, registry) in &registries {
        let all = usize::try_from(nodes).unwrap_or(usize::MAX);
        wait_in_view(registry, STEP_MAX, "all members in every view", || present(registry).len() == all).await?;
    }
    stage.done(begin, &format!("{nodes} members started through one seed; each view holds all {nodes}")).await;

    let begin = now();
    let mut actors = Vec::new();
    for (name, registry) in registries {
        let registration = register_instance(&name, &registry).await?;
        actors.push(DemoMember { name, registry, registration });
    }
    let names: BTreeSet<String> = actors.iter().map(|actor| actor.name.clone()).collect();
    wait_in_every_view(&actors, STEP_MAX, "all instances in every view", |registry| {
        members_with_instance(registry) == names
    })
    .await?;
    stage.done(begin, &format!("each registers an instance of \"web\"; each view holds all {nodes}")).await;

    let begin = now();
    let first = &mut actors[0];
    let canary = |instance: &mut Instance| {
        instance.tags.insert(Arc::from("canary"));
    };
    first.registration.update(canary).await.map_err(|e| failed("update", e))?;
    wait_in_every_view(&actors, STEP_MAX, "the new tag in every view", |registry| tagged(registry, "canary") == 1)
        .await?;
    stage.done(begin, &format!("{} tags its instance \"canary\"; every member sees it", actors[0].name)).await;

    let killed = actors.pop().expect("there are at least three");
    // Without a connection, the crash is only noticed later.
    let _ = tokio::time::timeout(STEP_MAX, until_connected_to_a_neighbour(&killed.registry)).await;
    let begin = now();
    let name = kill(killed);
    stage.say(&format!("            {name} is killed, and sends no leave message ...")).await;
    wait_in_every_view(&actors, CRASH_MAX, "the dead member's instance out of every view", |registry| {
        !members_with_instance(registry).contains(&name) && !present(registry).contains(&name)
    })
    .await?;
    stage.done(begin, &format!("every member noticed: {name} and its instance are gone")).await;

    let begin = now();
    let leaving = actors.pop().expect("there are at least three");
    let gone = async {
        wait_in_every_view(&actors, STEP_MAX, "the leaver's instance out of every view", |registry| {
            !members_with_instance(registry).contains(&leaving.name) && !present(registry).contains(&leaving.name)
        })
        .await?;
        // This must be printed before `leave` returns, because the member waits a moment to repeat its leave message.
        stage.done(begin, &format!("{} leaves; it and its instance are gone from every view", leaving.name)).await;
        Ok::<(), DemoError>(())
    };
    let (left, gone) = tokio::join!(leaving.registry.leave(), gone);
    left.map_err(|e| failed("leave", e))?;
    gone?;
    drop(leaving);

    let begin = now();
    let seed = actors[0].registry.local_addr().to_string();
    let (name, late) = start(nodes + 1, Some(seed)).await?;
    let known: BTreeSet<String> = actors.iter().map(|actor| actor.name.clone()).collect();
    wait_in_view(&late, STEP_MAX, "everything in the late member's view", || {
        members_with_instance(&late) == known && tagged(&late, "canary") == 1
    })
    .await?;
    let (members, instances) = (present(&late).len(), members_with_instance(&late).len());
    stage
        .done(begin, &format!("{name} joins late and knows everything: {members} members, {instances} instances"))
        .await;

    late.leave().await.map_err(|e| failed("leave", e))?;
    for actor in &actors {
        actor.registry.leave().await.map_err(|e| failed("leave", e))?;
    }
    let seconds = stage.begin.elapsed().as_secs_f64();
    stage
        .say(&format!("done in {seconds:.1} s. No server was involved. Next: the guide docs/guides/first-cluster.md"))
        .await;
    Ok(())
}

/// Prints the lines of the demo. `begin` is the start of the whole demo.
struct DemoOutput<P> {
    print: P,
    begin: Instant,
}

impl<P: AsyncFn(String)> DemoOutput<P> {
    async fn say(&self, line: &str) {
        (self.print)(line.to_owned()).await;
    }

    /// Prints a step with the time from `begin` until now.
    async fn done(&self, begin: Instant, what: &str) {
        let took = begin.elapsed();
        let took = match took.as_millis() {
            0..=999 => format!("{:.1} ms", took.as_secs_f64() * 1e3),
            _ => format!("{:.2} s", took.as_secs_f64()),
        };
        self.say(&format!("{took:>10}  {what}")).await;
    }
}

async fn start(n: u64, seed: Option<String>) -> Result<(String, Registry), DemoError> {
    let name = format!("node-{n}");
    let registry = Registry::builder("demo", &name)
        .bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))
        .join(seed)
        .join_policy(JoinPolicy::Require(STEP_MAX))
        .start()
        .await
        .map_err(|e| failed(&format!("start of {name}"), e))?;
    Ok((name, registry))
}

/// Registers an instance of the service `web`. Its address is that of the member; no service listens there.
async fn register_instance(name: &str, registry: &Registry) -> Result<Registration, DemoError> {
    let instance = Instance::new("web", registry.local_addr()).map_err(|e| failed("instance", e))?.with_tag("v1");
    registry.register(instance).await.map_err(|e| failed(&format!("register on {name}"), e))
}

/// A member connects to its neighbours a second or two after its start. They notice at once when it ends.
async fn until_connected_to_a_neighbour(registry: &Registry) {
    while registry.seam().member_stats().await.is_ok_and(|stats| stats.driver.neighbours_connected == 0) {
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// Ends a member as a crash does: its thread stops and its port closes, but no message is sent. Returns its name.
fn kill(actor: DemoMember) -> String {
    // If the registration were dropped, the instance would be deregistered, which does not happen in a crash.
    actor.registration.keep();
    drop(actor.registry);
    actor.name
}

/// Returns the names of the reachable members in the view of a member.
fn present(registry: &Registry) -> BTreeSet<String> {
    let members = registry.members();
    members
        .iter()
        .filter(|member| member.state == MemberState::Reachable)
        .map(|member| member.name.to_string())
        .collect()
}

/// Returns the names of the members with a healthy instance of `web`.
fn members_with_instance(registry: &Registry) -> BTreeSet<String> {
    let Ok(web) = registry.lookup("web") else { return BTreeSet::new() };
    web.healthy().iter().map(|offered| offered.member.name.to_string()).collect()
}

/// Returns how many healthy instances of `web` have the tag.
fn tagged(registry: &Registry, tag: &str) -> usize {
    let Ok(web) = registry.lookup("web") else { return 0 };
    web.healthy().iter().filter(|offered| offered.instance.tags.contains(tag)).count()
}

/// Waits until a condition holds in the view of every member of the demo.
async fn wait_in_every_view(
    actors: &[DemoMember],
    bound: Duration,
    what: &str,
    is_so: impl Fn(&Registry) -> bool,
) -> Result<(), DemoError> {
    let all = async {
        for actor in actors {
            wait_for_condition(&actor.registry, || is_so(&actor.registry)).await;
        }
    };
    within(bound, what, all).await
}

/// Waits until a condition holds in the view of one member.
async fn wait_in_view(
    registry: &Registry,
    bound: Duration,
    what: &str,
    is_so: impl Fn() -> bool,
) -> Result<(), DemoError> {
    within(bound, what, wait_for_condition(registry, is_so)).await
}

async fn within(bound: Duration, what: &str, happens: impl Future<Output = ()>) -> Result<(), DemoError> {
    let late = |_| failed(what, format!("did not happen within {} s", bound.as_secs()));
    tokio::time::timeout(bound, happens).await.map_err(late)
}

async fn wait_for_condition(registry: &Registry, is_so: impl Fn() -> bool) {
    let mut events = registry.events();
    while !is_so() {
        // The condition is checked again after the next event, or after [`LOOK_EVERY`] if there is no event.
        let _ = tokio::time::timeout(LOOK_EVERY, events.next()).await;
    }
}

fn failed(step: &str, cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> DemoError {
    DemoError { step: step.to_owned(), source: cause.into() }
}

#[expect(clippy::disallowed_methods, reason = "the demo measures real time, outside of every node")]
fn now() -> Instant {
    Instant::now()
}
