//! The simulation itself, and the library in simulated time.

mod balancers;
mod callers;
mod calls;
mod disks;
mod drains;
mod failures;
mod hosts;
mod keys;
mod messaging;
mod network;
mod overlapping;
mod pauses;
mod preferences;
mod replicas;
mod shards;
mod survival;

use std::error::Error;
use std::future::pending;
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use tidings::simulation::Simulation;
use tidings::{Builder, Instance};

pub(crate) type Ended = Result<(), Box<dyn Error>>;

pub(crate) const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

pub(crate) const fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// The seeds of the random histories. `HISTORY_SEEDS=100..600` names others.
fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("HISTORY_SEEDS") else { return 0..3 };
    let (first, end) = text.split_once("..").expect("HISTORY_SEEDS is FIRST..END");
    first.parse().expect("a number")..end.parse().expect("a number")
}

fn panic_of(test: impl FnOnce(&mut Simulation)) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| test(&mut Simulation::new(1)))).expect_err("it panics");
    panic.downcast_ref::<String>().cloned().unwrap_or_else(|| panic.downcast_ref::<&str>().unwrap().to_string())
}

/// A program that only runs its member.
pub(crate) async fn idle(builder: Builder) -> Ended {
    let _member = builder.start().await?;
    pending().await
}

/// A program with an instance of `web`, but without a server.
pub(crate) async fn listed(builder: Builder) -> Ended {
    let member = builder.start().await?;
    let _web = member.register(Instance::on_port("web", 80)?).await?;
    pending().await
}

/// A settled cluster whose hosts all run this program.
pub(crate) fn cluster_of(names: &[&str], program: impl AsyncFn(Builder) -> Ended + Clone + 'static) -> Simulation {
    let mut simulation = Simulation::new(1);
    names.iter().for_each(|name| simulation.host(name, program.clone()));
    simulation.settle();
    simulation
}
