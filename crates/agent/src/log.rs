//! Standard error of a process that runs a member. A thread of its own writes it, so a reader that stops reading blocks
//! only that thread.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Limit on the bytes that wait for the reader. The oldest lines are dropped first, because the last ones say why a
/// process ends.
pub const LOG_WAITING_BYTES_MAX: usize = 1_048_576;

/// How long an exit waits for the reader.
const FLUSH_WAIT_MAX: Duration = Duration::from_secs(1);

static QUEUE: Mutex<LogQueue> =
    Mutex::new(LogQueue { lines: VecDeque::new(), bytes: 0, unreported: 0, is_writing: false });
static HAS_LINES: Condvar = Condvar::new();
static IS_WRITTEN: Condvar = Condvar::new();
static HAS_THREAD: AtomicBool = AtomicBool::new(false);
static DROPPED: AtomicU64 = AtomicU64::new(0);

/// Writes to standard error without failing; after [`LogThread::start`] also without blocking. Each write is kept or
/// dropped as a whole.
#[derive(Clone, Copy, Debug)]
pub struct LogWriter;

impl io::Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if HAS_THREAD.load(Ordering::Relaxed) {
            queue().push(line);
            HAS_LINES.notify_one();
        } else {
            write_now(line);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The thread that writes standard error. Dropping this value calls [`flush_log`].
#[derive(Debug)]
pub struct LogThread(());

impl LogThread {
    /// Starts the thread. It also writes the messages of panics.
    ///
    /// # Errors
    /// The error of the operating system.
    pub fn start() -> io::Result<Self> {
        std::thread::Builder::new().name("tidings log".to_owned()).spawn(write_lines)?;
        HAS_THREAD.store(true, Ordering::Relaxed);
        std::panic::set_hook(Box::new(|panic| {
            let (thread, trace) = (std::thread::current(), Backtrace::capture());
            let trace = if trace.status() == BacktraceStatus::Captured { trace.to_string() } else { String::new() };
            let text = format!("thread '{}' {panic}\n{trace}", thread.name().unwrap_or("<unnamed>"));
            let _ = LogWriter.write_all(text.as_bytes());
        }));
        Ok(Self(()))
    }
}

impl Drop for LogThread {
    fn drop(&mut self) {
        flush_log();
    }
}

/// Blocks until all lines are written, but for a second at most. Call it before the process ends.
pub fn flush_log() {
    let is_busy = |queue: &mut LogQueue| queue.is_writing || !queue.lines.is_empty();
    drop(IS_WRITTEN.wait_timeout_while(queue(), FLUSH_WAIT_MAX, is_busy));
}

/// The number of lines that could not be written.
pub fn lines_dropped() -> u64 {
    DROPPED.load(Ordering::Relaxed)
}

struct LogQueue {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// Lines that were dropped at the limit, and that the log has not mentioned yet.
    unreported: u64,
    is_writing: bool,
}

impl LogQueue {
    fn push(&mut self, line: &[u8]) {
        while self.bytes + line.len() > LOG_WAITING_BYTES_MAX && self.pop().is_some() {
            self.unreported += 1;
            DROPPED.fetch_add(1, Ordering::Relaxed);
        }
        self.bytes += line.len();
        self.lines.push_back(line.to_vec());
    }

    fn pop(&mut self) -> Option<Vec<u8>> {
        self.lines.pop_front().inspect(|line| self.bytes -= line.len())
    }
}

fn queue() -> MutexGuard<'static, LogQueue> {
    QUEUE.lock().unwrap_or_else(PoisonError::into_inner)
}

fn write_now(line: &[u8]) {
    if io::stderr().write_all(line).is_err() {
        DROPPED.fetch_add(1, Ordering::Relaxed);
    }
}

fn write_lines() {
    loop {
        let mut waiting = queue();
        waiting.is_writing = true;
        if let Some(line) = waiting.pop() {
            drop(waiting);
            write_now(&line);
        } else if waiting.unreported > 0 {
            let dropped = std::mem::take(&mut waiting.unreported);
            drop(waiting);
            tracing::warn!("{dropped} log lines were dropped, because standard error was not read in time");
        } else {
            waiting.is_writing = false;
            IS_WRITTEN.notify_all();
            drop(HAS_LINES.wait(waiting));
        }
    }
}
