//! Keeps the log lines of a simulation, each with the simulated time and the host.

use std::collections::VecDeque;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::{fmt, io};

use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Level};
use tracing_subscriber::fmt::format::Writer;

use super::{LOG_LINES_MAX, SIMULATION_LOG, current};

/// While a process has only one subscriber, tracing asks the thread that first reaches a log statement whether it is
/// wanted. A test without a simulation would thus silence it for all. So there is always a second subscriber.
static SECOND_SUBSCRIBER: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::new()));

#[derive(Clone, Default)]
pub(super) struct LogLines(Arc<Mutex<VecDeque<Line>>>);

struct Line {
    text: String,
    /// Whether it names a fault, or its end.
    is_marked: bool,
}

impl LogLines {
    /// Takes the lines of this thread, until the result is dropped.
    pub(super) fn collect(&self, level: Level) -> DefaultGuard {
        LazyLock::force(&SECOND_SUBSCRIBER);
        let lines = self.clone();
        let timer: fn(&mut Writer<'_>) -> fmt::Result = |line| line.write_str(&time_and_host());
        let format = tracing_subscriber::fmt().with_max_level(level).with_ansi(false).with_timer(timer);
        tracing::subscriber::set_default(format.with_writer(move || lines.clone()).finish())
    }

    /// Adds the line of a fault, at any log level.
    pub(super) fn mark(&self, what: &str) {
        self.push(Line { text: format!("{}  INFO {SIMULATION_LOG}: {what}\n", time_and_host()), is_marked: true });
    }

    /// All lines, and the places of the marked ones.
    pub(super) fn with_marks(&self) -> (Vec<String>, Vec<usize>) {
        let lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let marks = lines.iter().enumerate().filter(|(_, line)| line.is_marked).map(|(at, _)| at);
        (lines.iter().map(|line| line.text.clone()).collect(), marks.collect())
    }

    fn push(&self, line: Line) {
        let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if lines.len() == LOG_LINES_MAX {
            lines.pop_front();
        }
        lines.push_back(line);
    }
}

fn time_and_host() -> String {
    format!("{:9.3}s {:<10}", current::now().as_secs_f64(), current::host_name().as_deref().unwrap_or("(test)"))
}

impl io::Write for LogLines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if !current::is_killed() {
            self.push(Line { text: String::from_utf8_lossy(line).into_owned(), is_marked: false });
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
