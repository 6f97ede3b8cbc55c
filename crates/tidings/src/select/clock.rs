//! The clock for calls. All other code in `select` gets the time as an argument.
//!
//! Each call reads the clock twice. When the kernel was asked for the time, this was a third of what a call costs. So
//! the processor's own counter is read directly, if the kernel trusts it. This takes a quarter of the time of asking
//! the kernel through its shared page (vDSO).

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use tidings_core::time::Time;

/// A monotonic clock that the whole process shares. It counts from the moment when the first clock was started.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Clock {
    #[cfg(feature = "simulation")]
    is_simulated: bool,
}

/// When the first clock was started.
static ORIGIN: OnceLock<Instant> = OnceLock::new();

/// The processor's counter. It is set once the counter's speed is measured.
static COUNTER: OnceLock<CpuCounter> = OnceLock::new();

#[derive(Debug)]
struct CpuCounter {
    clock: quanta::Clock,
    /// The value of the counter when `nanos` had passed since [`ORIGIN`].
    start_value: u64,
    nanos: u64,
    /// The highest time that was read, updated once a second; [`Self::RESTARTED`] after the counter went backwards.
    highest_seen: AtomicU64,
}

impl Clock {
    /// Returns the clock. The first call in a process starts it.
    pub fn start() -> Self {
        #[cfg(feature = "simulation")]
        if crate::host::is_simulated() {
            return Self { is_simulated: true };
        }
        if ORIGIN.set(instant()).is_ok() && is_counter_trusted() {
            // Measuring the counter's speed takes some milliseconds, so a thread does it and no caller waits. If the
            // thread cannot start, the clock keeps asking the kernel.
            let _ = std::thread::Builder::new().name("tidings-clock".to_owned()).spawn(calibrate);
        }
        Self {
            #[cfg(feature = "simulation")]
            is_simulated: false,
        }
    }

    /// The time now. It is never 0, because 0 stands for "never".
    ///
    /// Two threads that read the clock at the same moment may get times that differ by some nanoseconds. The difference
    /// between two times is correct to one part in ten thousand.
    pub fn now(self) -> Time {
        #[cfg(feature = "simulation")]
        if self.is_simulated {
            return Time::from_nanos(1) + crate::simulation::current::now();
        }
        let counted =
            |counter: &CpuCounter| counter.time(counter.clock.delta_as_nanos(counter.start_value, counter.clock.raw()));
        match COUNTER.get().and_then(counted) {
            Some(nanos) => Time::from_nanos(nanos + 1),
            None => Time::from_nanos(1) + since_origin(),
        }
    }
}

impl CpuCounter {
    /// Marks a counter that went backwards. The value is higher than any time that a process can run.
    const RESTARTED: u64 = 1 << 63;

    /// Converts nanoseconds of the counter to nanoseconds since [`ORIGIN`]. `None` for ever after the counter went
    /// backwards, which can happen when a machine sleeps. The clock then asks the kernel, because by this counter the
    /// time would stand still, and no ejection would end.
    fn time(&self, counted: u64) -> Option<u64> {
        const SECOND: u64 = 1_000_000_000;
        let is_soon_after = counted.wrapping_sub(self.highest_seen.load(Relaxed)) < SECOND;
        (is_soon_after || self.is_monotonic(counted)).then_some(self.nanos + counted)
    }

    #[cold]
    fn is_monotonic(&self, counted: u64) -> bool {
        /// The counters of two processor cores may differ by less than this, in nanoseconds.
        const SKEW: u64 = 1_000_000;
        let is_back = counted + SKEW < self.highest_seen.load(Relaxed);
        self.highest_seen.fetch_max(if is_back { Self::RESTARTED } else { counted }, Relaxed);
        !is_back
    }
}

fn calibrate() {
    let clock = quanta::Clock::new();
    // The counter is read first. If the thread is interrupted between the two reads, the time later jumps ahead a
    // little, but never back.
    let (shown, nanos) = (clock.raw(), since_origin().as_nanos() as u64);
    // Only the first clock starts this thread, so the counter is never set twice.
    let _ = COUNTER.set(CpuCounter { clock, start_value: shown, nanos, highest_seen: AtomicU64::new(0) });
}

fn since_origin() -> Duration {
    ORIGIN.get().map_or(Duration::ZERO, Instant::elapsed)
}

/// Whether the processor's counter runs evenly, on all cores and during sleep. Processors claim this, but it can be
/// wrong, for example on virtual machines that were migrated. Linux checks the counter, and uses another clock if it is
/// wrong.
fn is_counter_trusted() -> bool {
    const SOURCE: &str = "/sys/devices/system/clocksource/clocksource0/current_clocksource";
    !cfg!(target_os = "linux")
        || std::fs::read_to_string(SOURCE).is_ok_and(|name| matches!(name.trim(), "tsc" | "arch_sys_counter"))
}

#[expect(clippy::disallowed_methods, reason = "a program that makes calls lives in real time; tests tell it instead")]
fn instant() -> Instant {
    Instant::now()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_that_restarts_is_read_no_more() {
        let counter =
            CpuCounter { clock: quanta::Clock::new(), start_value: 0, nanos: 5, highest_seen: AtomicU64::new(0) };
        for counted in (0..10).map(|n| n * 700_000_000) {
            assert_eq!(counter.time(counted), Some(counted + 5));
        }
        // The counter of another core may be a little behind.
        assert_eq!(counter.time(6_299_999_000), Some(6_299_999_005));
        // After the counter went backwards, it is never used again.
        assert_eq!([0, 500, 90_000_000_000].map(|counted| counter.time(counted)), [None; 3]);
    }

    /// Reads the clock until it has used the counter 10,000 times, for a second at most.
    #[test]
    fn the_clock_goes_forward_at_its_pace_while_it_changes_to_the_counter() {
        let clock = Clock::start();
        let (start, first) = (instant(), clock.now());
        assert!(first > Time::ZERO);
        let mut before = first;
        let mut last = start;
        let mut counted = 0;
        while counted < 10_000 && start.elapsed() < Duration::from_secs(1) {
            counted += u32::from(COUNTER.get().is_some());
            let now = clock.now();
            assert!(now >= before, "{now:?} after {before:?}");
            before = now;
            last = instant();
        }
        let (told, real) = (before.since(first).as_secs_f64(), (last - start).as_secs_f64());
        // The tolerance covers the time between the reads of the two clocks.
        assert!((told - real).abs() < 1e-3 + real * 1e-3, "{told} measured, {real} passed");
        if !is_counter_trusted() {
            assert_eq!(counted, 0);
        }
    }
}
