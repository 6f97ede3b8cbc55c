//! Measures how fast a run is: the simulated time of each phase, and the real time that it took.

use std::fmt::Write;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use tidings_core::time::Time;

use super::{OnPhase, Phase};

/// A phase that has ended, with the simulated and the real seconds since the start of the run.
type PhaseEnd = (Phase, f64, f64);

/// Measures the phases of a run, see [`RunOptions::on_phase`](super::RunOptions::on_phase).
pub struct PhaseTimer {
    begin: Instant,
    ends: Arc<Mutex<Vec<PhaseEnd>>>,
}

impl PhaseTimer {
    /// A timer that starts now.
    pub fn start() -> Self {
        #[expect(clippy::disallowed_methods, reason = "how long a person waited is no part of the run")]
        let begin = Instant::now();
        Self { begin, ends: Arc::default() }
    }

    /// The callback that the run must call at the end of each phase.
    pub fn on_phase(&self) -> OnPhase {
        let begin = self.begin;
        let ends = Arc::clone(&self.ends);
        Box::new(move |phase, at| {
            let took = (phase, at.since(Time::ZERO).as_secs_f64(), begin.elapsed().as_secs_f64());
            ends.lock().unwrap_or_else(PoisonError::into_inner).push(took);
        })
    }

    /// The speed of a run that ends now, and of each phase, as lines of text. The run simulated `simulated_s` seconds.
    pub fn finish(&self, simulated_s: f64) -> String {
        let wall = self.begin.elapsed().as_secs_f64();
        let speed = simulated_s / wall.max(1e-9);
        let mut text = format!("  {simulated_s:.1} s simulated in {wall:.1} s: {speed:.0} to 1\n");
        let (mut simulated_before, mut wall_before) = (0.0, 0.0);
        for &(phase, simulated, wall) in self.ends.lock().unwrap_or_else(PoisonError::into_inner).iter() {
            let simulated_s = simulated - simulated_before;
            let wall_s = wall - wall_before;
            let word = match phase {
                Phase::Joined => "joining",
                Phase::Lasted => "timeline",
                Phase::Settled => "settling",
            };
            let speed = simulated_s / f64::max(wall_s, 1e-9);
            writeln!(text, "    {word:<10} {simulated_s:>9.1} s in {wall_s:>7.2} s: {speed:.0} to 1")
                .expect("writing to a string does not fail");
            simulated_before = simulated;
            wall_before = wall;
        }
        text
    }
}
