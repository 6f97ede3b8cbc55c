//! The trace of a run: a hash over every input and output, and one line of text per event if wanted.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::io::Write;

use tidings_core::effect::{Datagram, Input, Outbox, StreamReply, StreamRequest};
use tidings_core::time::Time;
use xxhash_rust::xxh3::Xxh3;

/// How many bytes are collected before they are hashed.
const HASHED_AT_ONCE: usize = 4_096;

/// Records all inputs and outputs of the nodes, and all faults, in order.
///
/// Two runs with equal hashes had equal inputs and outputs, apart from collisions of the 64-bit hash.
pub struct Trace {
    hasher: BufferedHasher,
    lines: Option<Box<dyn Write + Send>>,
}

impl Trace {
    /// A trace that only hashes.
    pub fn new() -> Self {
        Self { hasher: BufferedHasher::default(), lines: None }
    }

    /// From now on, also writes one line of text per event. If writing fails, for example to a closed pipe, the lines
    /// end but the run goes on.
    pub fn write_lines(&mut self, sink: Box<dyn Write + Send>) {
        self.lines = Some(sink);
    }

    /// The hash over everything recorded so far.
    pub fn hash(&self) -> u64 {
        self.hasher.finish()
    }

    /// Records an input of the node on `host`.
    pub fn input(&mut self, now: Time, host: usize, input: &Input<'_>) {
        match input {
            Input::Wake => self.note(now, host, TraceEventKind::Wake, (), &[], format_args!("")),
            Input::Datagram { from, bytes } => {
                self.note(now, host, TraceEventKind::Datagram, from, bytes, format_args!("{from}"));
            }
            Input::Request { from, token, bytes } => {
                self.note(now, host, TraceEventKind::Request, (from, token), bytes, format_args!("{from} {token}"));
            }
            Input::Response { token, result: Ok(bytes) } => {
                self.note(now, host, TraceEventKind::Response, token, bytes, format_args!("{token}"));
            }
            Input::Response { token, result: Err(failure) } => {
                self.note(now, host, TraceEventKind::Failure, (token, failure), &[], format_args!("{token} {failure}"));
            }
            other => self.note(now, host, TraceEventKind::Told, other, &[], format_args!("{other:?}")),
        }
    }

    /// Records the outputs of the node on `host`.
    pub fn outbox(&mut self, now: Time, host: usize, out: &Outbox) {
        for Datagram { to, bytes, .. } in &out.datagrams {
            self.note(now, host, TraceEventKind::SendDatagram, to, bytes, format_args!("{to}"));
        }
        for StreamRequest { token, to, bytes } in &out.requests {
            self.note(now, host, TraceEventKind::SendRequest, (token, to), bytes, format_args!("{to} {token}"));
        }
        for StreamReply { token, bytes } in &out.replies {
            let bytes = bytes.as_deref().unwrap_or_default();
            self.note(now, host, TraceEventKind::SendReply, token, bytes, format_args!("{token}"));
        }
        for event in &out.events {
            self.note(now, host, TraceEventKind::Event, event, &[], format_args!("{event:?}"));
        }
    }

    /// Records a fault, or another change that an experiment makes to the world.
    pub fn fault(&mut self, now: Time, what: &str) {
        self.note(now, usize::MAX, TraceEventKind::Fault, (), &[], format_args!("{what}"));
    }

    /// Hashes an event, and writes its line. `about` is hashed by value, never as text: a renamed type, variant or
    /// field does not change the hash.
    fn note(
        &mut self,
        now: Time,
        host: usize,
        kind: TraceEventKind,
        about: impl Hash,
        bytes: &[u8],
        text: fmt::Arguments<'_>,
    ) {
        (now, host, kind as u8, about, bytes).hash(&mut self.hasher);
        self.hasher.flush_if_full();
        if let Some(lines) = &mut self.lines {
            let place: &dyn fmt::Display = if host == usize::MAX { &"world" } else { &host };
            let written = writeln!(lines, "{} {place:>5} {kind:?} {}B {text}", DisplayTime(now), bytes.len());
            if written.is_err() {
                self.lines = None;
            }
        }
    }
}

impl Default for Trace {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Trace({:016x})", self.hash())
    }
}

/// Collects the many small values of events, because each call of XXH3 costs more than hashing a few bytes.
#[derive(Default)]
struct BufferedHasher {
    hasher: Xxh3,
    buffer: Vec<u8>,
}

impl Hasher for BufferedHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        let mut hasher = self.hasher.clone();
        hasher.update(&self.buffer);
        hasher.digest()
    }
}

impl BufferedHasher {
    fn flush_if_full(&mut self) {
        if self.buffer.len() >= HASHED_AT_ONCE {
            self.hasher.update(&self.buffer);
            self.buffer.clear();
        }
    }
}

/// A simulated time, displayed as seconds and microseconds since the start of the simulation.
#[derive(Clone, Copy, Debug)]
pub struct DisplayTime(pub Time);

impl fmt::Display for DisplayTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = self.0.since(Time::ZERO);
        write!(f, "{}.{:06}s", since.as_secs(), since.subsec_micros())
    }
}

#[derive(Clone, Copy, Debug)]
#[repr(u8)]
enum TraceEventKind {
    Wake,
    Datagram,
    Request,
    Response,
    Failure,
    Told,
    SendDatagram,
    SendRequest,
    SendReply,
    Event,
    Fault,
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    fn hash_of(inputs: &[(u64, usize, Input<'_>)]) -> u64 {
        let mut trace = Trace::new();
        for (nanos, host, input) in inputs {
            trace.input(Time::from_nanos(*nanos), *host, input);
        }
        trace.hash()
    }

    fn datagram(bytes: &[u8]) -> Input<'_> {
        Input::Datagram { from: ([10, 0, 0, 1], 7900).into(), bytes }
    }

    #[test]
    fn equal_inputs_give_equal_hashes_and_every_difference_shows() {
        let base = hash_of(&[(1, 0, datagram(b"ab")), (2, 1, Input::Wake)]);
        assert_eq!(base, hash_of(&[(1, 0, datagram(b"ab")), (2, 1, Input::Wake)]));
        for other in [
            hash_of(&[(1, 0, datagram(b"ac")), (2, 1, Input::Wake)]),
            hash_of(&[(1, 0, datagram(b"ab")), (3, 1, Input::Wake)]),
            hash_of(&[(1, 1, datagram(b"ab")), (2, 1, Input::Wake)]),
            hash_of(&[(2, 1, Input::Wake), (1, 0, datagram(b"ab"))]),
            hash_of(&[(1, 0, datagram(b"ab")), (2, 1, Input::Leave)]),
        ] {
            assert_ne!(base, other);
        }
    }

    #[derive(Clone, Default)]
    struct Page(Arc<Mutex<Vec<u8>>>);

    impl Write for Page {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().expect("no test holds it while panicking").extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_line_tells_when_where_what_and_how_much() {
        let page = Page::default();
        let mut trace = Trace::new();
        trace.write_lines(Box::new(page.clone()));
        trace.input(Time::from_nanos(1_500_000_000), 3, &datagram(b"abc"));
        let text = page.0.lock().expect("as above").clone();
        assert_eq!(String::from_utf8_lossy(&text), "1.500000s     3 Datagram 3B 10.0.0.1:7900\n");
    }
}
