//! Collects the log of the members, for the language to read.

use std::fmt::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use tidings::blocking::AsyncSource;
use tokio::sync::broadcast::{self, error::RecvError};
use tracing::field::{Field, Visit};
use tracing::subscriber::Interest;
use tracing::{Event, Level, Metadata, Subscriber, span};

use crate::process::Process;
use crate::stream::stream;
use crate::{Object, Value};

/// The lines that wait for a reader. Then the oldest are dropped, so a member never waits for the interpreter.
const LINES_MAX: usize = 1_024;

static HAS_DEBUG: AtomicBool = AtomicBool::new(false);

/// The log of a process. `None` ends its readers.
pub(crate) struct Log(broadcast::Sender<Option<Line>>);

#[derive(Clone)]
struct Line {
    level: Level,
    text: String,
}

struct Reader(broadcast::Receiver<Option<Line>>);

struct Collector;

impl Default for Log {
    fn default() -> Self {
        Self(broadcast::Sender::new(LINES_MAX))
    }
}

impl Log {
    /// A stream of the lines from now on.
    pub(crate) fn read(&self, has_debug: bool) -> Object {
        HAS_DEBUG.fetch_or(has_debug, Relaxed);
        // Only the first call sets it. This library has its own copy of `tracing`, so nothing else is affected.
        let _ = tracing::subscriber::set_global_default(Collector);
        stream(Reader(self.0.subscribe()), |line| Value::list([line.level.as_str().to_ascii_lowercase(), line.text]))
    }

    /// Ends each stream after the lines that wait in it.
    pub(crate) fn end(&self) {
        self.send(None);
    }

    fn send(&self, line: Option<Line>) {
        // Sending fails only if there is no reader.
        let _ = self.0.send(line);
    }
}

impl AsyncSource for Reader {
    type Item = Line;

    async fn next_item(&mut self) -> Option<Line> {
        match self.0.recv().await {
            Ok(line) => line,
            Err(RecvError::Closed) => None,
            Err(RecvError::Lagged(lost)) => {
                Some(Line { level: Level::WARN, text: format!("{lost} lines were lost: the program was too busy") })
            }
        }
    }
}

impl Subscriber for Collector {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        let is_ours = metadata.is_event() && metadata.target().starts_with("tidings");
        if is_ours { Interest::sometimes() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        *metadata.level() <= if HAS_DEBUG.load(Relaxed) { Level::DEBUG } else { Level::INFO }
    }

    fn event(&self, event: &Event<'_>) {
        let mut line = Line { level: *event.metadata().level(), text: String::new() };
        event.record(&mut line);
        Process::current().log.send(Some(line));
    }

    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }

    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}

    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}

    fn enter(&self, _: &span::Id) {}

    fn exit(&self, _: &span::Id) {}
}

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        match field.name() {
            "message" => self.text.insert_str(0, &format!("{value:?}")),
            // Writing to a string cannot fail.
            name => write!(self.text, " {name}={value:?}").unwrap_or_default(),
        }
    }
}
