//! The progress bar of a search, and its limit of time.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

use super::measure::TrialObserver;

/// The length of the progress bar for one measurement.
const BAR_FULL: f64 = 10_000.0;

/// Shows the present step of the search and how much of it is done.
pub(super) struct SearchProgress<'a> {
    bar: ProgressBar,
    steps: u32,
    is_over: &'a (dyn Fn() -> bool + Sync),
}

impl<'a> SearchProgress<'a> {
    pub(super) fn new(shows: bool, is_over: &'a (dyn Fn() -> bool + Sync)) -> Self {
        if !shows {
            return Self { bar: ProgressBar::hidden(), steps: 0, is_over };
        }
        let style = ProgressStyle::with_template("{elapsed:>3} step {prefix} {bar:10} {wide_msg}")
            .expect("the template is valid");
        let bar = ProgressBar::new(BAR_FULL as u64).with_style(style);
        bar.enable_steady_tick(Duration::from_millis(250));
        Self { bar, steps: 0, is_over }
    }

    pub(super) fn finish(&self) {
        self.bar.finish_and_clear();
    }

    /// Begins a step that consists of this many measurements.
    pub(super) fn begin(&mut self, step: String, measurements: usize) {
        self.steps += 1;
        self.bar.set_prefix(self.steps.to_string());
        self.bar.set_length(BAR_FULL as u64 * measurements as u64);
        self.bar.set_position(0);
        self.bar.set_message(step);
    }
}

impl TrialObserver for SearchProgress<'_> {
    fn is_over(&self) -> bool {
        (self.is_over)()
    }

    fn note_run(&self, share: f64) {
        self.bar.inc((share * BAR_FULL) as u64);
    }
}
