//! Plays a cold start, a change, a kill, a silent host and a split that heals in one large cluster, and prints what
//! each step costs the members and this program. One member in ten has an instance. Linux only.
//!
//! `cargo run --release -p tidings-benches --features simulator --example large -- [MEMBERS [SEED]]`; the defaults are
//! 10,000 and 1. The exit code is 1 if a step does not end, or if a healthy member is reported.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use tidings_core::records::{Instance, Key};
use tidings_sim::world::{HostIndex, World, WorldConfig, check};

/// The time between the starts of two members.
const START_EVERY: Duration = Duration::from_micros(500);

/// The simulated time within which each step must end.
const STEP_LIMIT: Duration = Duration::from_secs(120);

/// The pause after a step, in which its rumors are repeated and forgotten.
const REST: Duration = Duration::from_secs(15);

const OWNER_ONE_IN: usize = 10;
const IDLE_FOR: Duration = Duration::from_secs(60);
const SPLIT_FOR: Duration = Duration::from_secs(10);

/// The smaller side of the split has one of this many members.
const SPLIT_OFF_ONE_IN: usize = 100;

/// The simulated time that a step took.
type StepResult = Result<Duration, Box<dyn Error>>;

fn main() -> Result<(), Box<dyn Error>> {
    let members: usize = std::env::args().nth(1).map_or(Ok(10_000), |text| text.parse())?;
    if !(SPLIT_OFF_ONE_IN..=10_000).contains(&members) {
        return Err(format!("MEMBERS must be {SPLIT_OFF_ONE_IN} to 10000, not {members}").into());
    }
    let seed: u64 = std::env::args().nth(2).map_or(Ok(1), |text| text.parse())?;
    let world = &mut World::new(WorldConfig::new(seed));
    println!("| step | simulated time | bytes that a member sends | processor time | memory so far |");
    println!("|---|---|---|---|---|");
    measure(world, "a cold start, from the last start", |world| cold_start(world, members))?;
    measure(world, "nothing happens", |world| {
        world.run_for(IDLE_FOR);
        Ok(IDLE_FOR)
    })?;
    measure(world, "a change", |world| {
        world.register(1, instance(1, "changed")?)?;
        settle(world)
    })?;
    measure(world, "a kill", |world| {
        world.kill(2);
        until_all_notice(world)
    })?;
    measure(world, "a silent host", |world| {
        world.crash(3);
        until_all_notice(world)
    })?;
    measure(world, "a split, from its end", |world| {
        world.partition(&[(members - members / SPLIT_OFF_ONE_IN..members).collect()]);
        world.run_for(SPLIT_FOR);
        world.end_partition();
        until_all_reach_all(world)
    })?;
    settle(world)?;
    match world.report_log().downs().wrong {
        0 => Ok(()),
        wrong => Err(format!("there were {wrong} reports of healthy members").into()),
    }
}

fn measure(world: &mut World, name: &str, step: impl FnOnce(&mut World) -> StepResult) -> Result<(), Box<dyn Error>> {
    let (traffic, spent) = (world.traffic(), processor_time()?);
    let took = step(world).map_err(|error| format!("{name}: {error}"))?;
    let bytes = (world.traffic() - traffic).bytes() / world.host_count() as u64;
    let spent = processor_time()? - spent;
    println!("| {name} | {took:.2?} | {bytes} | {spent:.2?} | {} MB |", peak_memory_kb()? * 1_024 / 1_000_000);
    world.run_for(REST);
    Ok(())
}

fn cold_start(world: &mut World, members: usize) -> StepResult {
    for host in 0..members {
        world.run_for(START_EVERY);
        world.add_node(if host == 0 { &[] } else { &[0] });
        if host % OWNER_ONE_IN == 1 {
            world.register(host, instance(host, "first")?)?;
        }
    }
    settle(world)
}

fn instance(host: HostIndex, tag: &str) -> Result<Instance, Box<dyn Error>> {
    let mut instance = Instance::new("web", SocketAddr::from(([10, 1, 0, 1], 8_080)))?;
    instance.id = Key::from(format!("web-{host}").as_str());
    instance.tags.insert(tag.into());
    Ok(instance)
}

fn settle(world: &mut World) -> StepResult {
    let began = world.now();
    Ok(world.run_until_settled(STEP_LIMIT).ok_or("the views did not become equal and true")?.since(began))
}

fn until_all_notice(world: &mut World) -> StepResult {
    let last = |world: &World| world.report_log().losses().last()?.last_after();
    world.run_until_cond(STEP_LIMIT, |world| last(world).is_some());
    Ok(last(world).ok_or("a member did not notice it")?)
}

/// Unlike [`settle`], this does not wait until the dead members of earlier steps are removed.
fn until_all_reach_all(world: &mut World) -> StepResult {
    let (began, all) = (world.now(), check::true_members(world));
    while world.now().since(began) < STEP_LIMIT {
        world.run_for(Duration::from_millis(10));
        if world.running().all(|(_, node)| node.digest().reachable == all) {
            return Ok(world.now().since(began));
        }
    }
    Err("some members stay unreachable".into())
}

fn processor_time() -> Result<Duration, Box<dyn Error>> {
    let times = std::fs::read_to_string("/proc/self/schedstat")?;
    Ok(Duration::from_nanos(times.split(' ').next().unwrap_or_default().parse()?))
}

fn peak_memory_kb() -> Result<u64, Box<dyn Error>> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let (_, rest) = status.split_once("VmHWM:").ok_or("the system does not tell the memory")?;
    Ok(rest.split_whitespace().next().unwrap_or_default().parse()?)
}
