//! Runs a test with many seeds, and cuts the random faults of one that fails down to those that matter.

#![expect(clippy::disallowed_methods, reason = "the time for cutting down is real")]

use std::any::Any;
use std::num::NonZero;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::report::Evidence;
use super::script::{FaultNumber, HasNotFailed, Script};
use super::{Simulation, panics};
use crate::host::panics::panic_text;

/// After this much real time, no further run begins to cut a failing seed down.
pub const CUT_DOWN_TIME_MAX: Duration = Duration::from_secs(120);

/// Two failures are the same if they panic at the same place, and their messages begin with so many
/// equal characters, digits aside.
const COMPARED_CHARS: usize = 50;

const WHY_RUNS_DIFFER: &str = "The usual causes are the order of a HashMap, unseeded random numbers, std::time, \
    threads, and state that outlives a run.";

struct Failure {
    seed: u64,
    panic: Box<dyn Any + Send>,
    place: Option<String>,
    trace_hash: u64,
    script: Script,
    evidence: Evidence,
}

impl Failure {
    fn is_like(&self, other: &Self) -> bool {
        let words = |failure: &Self| -> String {
            panic_text(&*failure.panic).chars().filter(|one| !one.is_ascii_digit()).take(COMPARED_CHARS).collect()
        };
        self.place == other.place && words(self) == words(other)
    }
}

/// # Many seeds
impl Simulation {
    /// Runs a test with each of these seeds, such as `0..100`. It stops at the first that fails.
    ///
    /// It then calls the test again with that seed and fewer random faults, until none can be left out or
    /// [`CUT_DOWN_TIME_MAX`] is over. It prints the remaining ones as Rust, and panics as the first run did.
    pub fn for_seeds(seeds: impl IntoIterator<Item = u64>, mut test: impl FnMut(&mut Self)) {
        if let Some(failure) = seeds.into_iter().find_map(|seed| run(seed, None, &mut test)) {
            explain(failure, &mut test);
        }
    }

    /// Like [`for_seeds`](Self::for_seeds), with a thread for each core. It reports the same seed.
    pub fn for_seeds_in_parallel(
        seeds: impl IntoIterator<Item = u64, IntoIter: Send>,
        test: impl Fn(&mut Self) + Sync,
    ) {
        let waiting = Mutex::new(Some(seeds.into_iter().enumerate()));
        let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).as_mut()?.next();
        let first_failure = || {
            let found = std::iter::from_fn(next).find_map(|(place, seed)| Some((place, run(seed, None, &mut &test)?)));
            waiting.lock().unwrap_or_else(PoisonError::into_inner).take();
            found
        };
        let first = thread::scope(|scope| {
            let cores = thread::available_parallelism().map_or(1, NonZero::get);
            let threads: Vec<_> = (0..cores).map(|_| scope.spawn(first_failure)).collect();
            let failures =
                threads.into_iter().filter_map(|one| one.join().unwrap_or_else(|panic| resume_unwind(panic)));
            failures.min_by_key(|(place, _)| *place)
        });
        if let Some((_, failure)) = first {
            explain(failure, &mut &test);
        }
    }
}

fn run(seed: u64, script: Option<Script>, test: &mut impl FnMut(&mut Simulation)) -> Option<Failure> {
    let mut simulation = Simulation::new(seed);
    simulation.to_play = script;
    panics::take_last_place();
    let panic = catch_unwind(AssertUnwindSafe(|| test(&mut simulation))).err()?;
    let place = panics::take_last_place();
    simulation.played.failed_at = simulation.now();
    let (trace_hash, evidence) = (simulation.trace_hash(), simulation.evidence());
    let script = std::mem::take(&mut simulation.played);
    (!panic.is::<HasNotFailed>()).then_some(Failure { seed, panic, place, trace_hash, script, evidence })
}

fn explain(first: Failure, test: &mut impl FnMut(&mut Simulation)) -> ! {
    let deadline = Instant::now() + CUT_DOWN_TIME_MAX;
    let mut repeat = |script| panics::quietly(|| run(first.seed, Some(script), test)).filter(|one| one.is_like(&first));
    let (seed, drawn) = (first.seed, first.script.faults().len());
    let second = repeat(first.script.clone());
    let verdict = match &second {
        Some(second) if second.trace_hash == first.trace_hash => format!("for_seeds([{seed}], ..) repeats it exactly."),
        Some(_) => format!("A second run failed too, but with other packets. {}", why_runs_differ()),
        None => format!("A second run did not fail in this way. {}", why_runs_differ()),
    };
    let (shown, faults) = match second.filter(|_| drawn > 0).map(|second| cut_down(second, deadline, &mut repeat)) {
        Some((fewest, is_minimal)) => {
            let reason = if is_minimal { "" } else { " when the time for cutting down is over" };
            let Failure { script, panic, .. } = &fewest;
            let (count, at, text) = (script.faults().len(), script.failed_at, panic_text(&**panic));
            let rust = script.as_rust();
            let faults = format!(
                "{count} of its {drawn} random faults remain{reason}:\n\n{rust}\n\
                 The log above is that of these faults. At {at:.3?}: {text}\n"
            );
            (fewest.evidence, faults)
        }
        None => (first.evidence.clone(), String::new()),
    };
    // Only this macro is captured with the output of the test.
    eprintln!("{}\nSeed {seed} failed at {:.3?}. {verdict}\n{faults}", shown.report(), first.script.failed_at);
    resume_unwind(first.panic)
}

fn why_runs_differ() -> String {
    let unseeded = if cfg!(tokio_unstable) { "" } else { "tokio follows the seed only with --cfg tokio_unstable. " };
    format!("{unseeded}{WHY_RUNS_DIFFER}")
}

/// Leaves out faults while the failure remains. Also returns whether it had the time to try all that it would.
fn cut_down(
    mut fewest: Failure,
    deadline: Instant,
    repeat: &mut impl FnMut(Script) -> Option<Failure>,
) -> (Failure, bool) {
    loop {
        let groups = groups_to_leave_out(&fewest.script.faults());
        let mut in_time = groups.iter().take_while(|_| Instant::now() < deadline);
        match in_time.find_map(|group| repeat(fewest.script.without(group))) {
            Some(fewer) => fewest = fewer,
            None => return (fewest, Instant::now() < deadline),
        }
    }
}

/// Halves, quarters and so on down to single faults, and then any two.
fn groups_to_leave_out(faults: &[FaultNumber]) -> Vec<Vec<FaultNumber>> {
    let half = |size: &usize| (*size > 1).then(|| size.div_ceil(2));
    let sizes = std::iter::successors(half(&faults.len()).or(Some(1)), half);
    let runs = sizes.flat_map(|size| faults.chunks(size)).map(<[_]>::to_vec);
    let pairs =
        faults.iter().flat_map(|one| faults.iter().filter(move |other| one < *other).map(|other| vec![*one, *other]));
    runs.chain(pairs).collect()
}
