//! Keeps the log lines of a simulation, each with the simulated time and the host.

use std::collections::VecDeque;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::{fmt, io};

use tracing::subscriber::{DefaultGuard, NoSubscriber};
use tracing::{Dispatch, Level};
use tracing_subscriber::fmt::format::Writer;

use super::{LOG_LINES_MAX, current};

/// While a process has only one subscriber, tracing asks the thread that first reaches a log statement whether it is
/// wanted. A test without a simulation would thus silence it for all. So there is always a second subscriber.
static SECOND_SUBSCRIBER: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::new()));

#[derive(Clone, Default)]
pub(super) struct LogLines(Arc<Mutex<VecDeque<String>>>);

impl LogLines {
    /// Takes the lines of this thread, until the result is dropped.
    pub(super) fn collect(&self, level: Level) -> DefaultGuard {
        LazyLock::force(&SECOND_SUBSCRIBER);
        let lines = self.clone();
        let timer: fn(&mut Writer<'_>) -> fmt::Result = write_time_and_host;
        let format = tracing_subscriber::fmt().with_max_level(level).with_ansi(false).with_timer(timer);
        tracing::subscriber::set_default(format.with_writer(move || lines.clone()).finish())
    }

    pub(super) fn last(&self, count: usize) -> String {
        let lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        lines.iter().skip(lines.len().saturating_sub(count)).map(String::as_str).collect()
    }
}

fn write_time_and_host(line: &mut Writer<'_>) -> fmt::Result {
    write!(line, "{:9.3}s {:<10}", current::now().as_secs_f64(), current::host_name().as_deref().unwrap_or("(test)"))
}

impl io::Write for LogLines {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if lines.len() == LOG_LINES_MAX {
            lines.pop_front();
        }
        lines.push_back(String::from_utf8_lossy(line).into_owned());
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
