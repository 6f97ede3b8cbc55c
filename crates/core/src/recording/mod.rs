//! Records the inputs of a node, each with its time and a hash of the outputs that it led to. Equal inputs give equal
//! outputs, so the simulator replays the recording of a live member exactly.
//!
//! The code that runs a node calls [`begin`] with the configuration of the node, [`before`] and [`after`] around each
//! input, and [`end`] after the last one. Each call returns bytes for the file. [`Replay`] reads them.
//!
//! A recording contains no encryption keys: datagrams are decrypted before a node gets them, so the node needs no keys.
//! But it contains everything that members publish about their services.

mod first_release;

use std::fmt::{self, Write as _};
use std::io::{self, Read};
use std::time::Duration;

use xxhash_rust::xxh3::Xxh3;

use crate::effect::{Datagram, Input, InputError, Outbox, StreamReply, StreamRequest};
use crate::membership::NodeId;
use crate::node::{Config, Node, Tuning};
use crate::settings::{self, SETTINGS, SettingError, SettingValue};
use crate::time::Time;
use crate::wire::{
    FrameDecoder, RECORDED_HEAD_BYTES, RECORDING_MAGIC, RecordedConfig, RecordedFrame, RecordedInput, WireError,
    decode_recorded, encode_recorded, recorded_head,
};

/// The version of this program and a hash of the source code of its core. Only the build that made a recording replays
/// it exactly.
pub const BUILD: &str = concat!(env!("CARGO_PKG_VERSION"), "+", env!("TIDINGS_CORE_HASH"));

/// Why a recording ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EndReason {
    /// The member stopped.
    Stopped,
    /// The member panicked. The replay panics as well, at the last input.
    Panicked,
    /// The next input would have exceeded the size limit.
    SizeLimit,
    /// Inputs came faster than the disk could write them.
    Overflow,
    /// An input could not be encoded.
    NotEncodable,
}

impl EndReason {
    const ALL: [Self; 5] = [Self::Stopped, Self::Panicked, Self::SizeLimit, Self::Overflow, Self::NotEncodable];
}

impl fmt::Display for EndReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stopped => "the member stopped",
            Self::Panicked => "the member panicked",
            Self::SizeLimit => "the size limit of the recording was reached",
            Self::Overflow => "inputs came faster than the disk could write them",
            Self::NotEncodable => "an input could not be encoded",
        })
    }
}

/// Returns the beginning of a recording, which contains the arguments of [`Node::new`].
///
/// # Errors
/// [`WireError`] if there are more addresses than fit into a frame.
pub fn begin(config: &Config, now: Time) -> Result<Vec<u8>, WireError> {
    // The configuration is destructured, so that a new field of `Config` cannot be forgotten here.
    let Config { cluster, name, zone, addr, id, epoch, nonce, seed, seeds, must_join, remembered, tuning } =
        config.clone();
    let settings = SETTINGS.iter().map(|knob| (knob.name.to_owned(), bits(knob.value(&tuning)))).collect();
    let birth = RecordedConfig {
        build: BUILD.to_owned(),
        cluster,
        name,
        zone,
        addr,
        id: id.0,
        epoch,
        nonce,
        seed,
        seeds,
        must_join,
        remembered,
        settings,
        started: now.as_nanos(),
    };
    let mut bytes = RECORDING_MAGIC.to_vec();
    bytes.extend(encode_recorded(&RecordedFrame::Config(birth))?);
    Ok(bytes)
}

/// Returns the bytes that record an input. Call this before the node gets the input.
///
/// # Errors
/// [`WireError`] if the input cannot be encoded within the size limit.
pub fn before(now: Time, input: &Input<'_>) -> Result<Vec<u8>, WireError> {
    encode_recorded(&RecordedFrame::Input { at: now.as_nanos(), input: RecordedInput::new(input)? })
}

/// Returns the bytes that record a hash of the node's outputs for an input. Call this after the node has handled the
/// input.
pub fn after(result: &Result<(), InputError>, out: &Outbox) -> Vec<u8> {
    encode_recorded(&RecordedFrame::Outcome(outcome(result, out))).expect("a number can be encoded")
}

/// Returns the last bytes of a recording, which contain the reason for its end.
pub fn end(reason: EndReason) -> Vec<u8> {
    let number = EndReason::ALL.iter().position(|known| *known == reason).expect("the list has every reason");
    encode_recorded(&RecordedFrame::End(number as u8)).expect("a number can be encoded")
}

/// Hashes everything that the node returned for an input. Events are hashed by their `Debug` output, which contains all
/// their fields.
fn outcome(result: &Result<(), InputError>, out: &Outbox) -> u64 {
    let mut hash = Hasher(Xxh3::new());
    if let Err(error) = result {
        hash.text(format_args!("{error:?}"));
    }
    for Datagram { to, nonce, bytes } in &out.datagrams {
        hash.text(format_args!("datagram {to} {nonce:?} {}", bytes.len()));
        hash.0.update(bytes);
    }
    for StreamRequest { token, to, bytes } in &out.requests {
        hash.text(format_args!("request {token} {to:?} {}", bytes.len()));
        hash.0.update(bytes);
    }
    for StreamReply { token, bytes } in &out.replies {
        let len = bytes.as_ref().map(bytes::Bytes::len);
        hash.text(format_args!("reply {token} {len:?}"));
        hash.0.update(bytes.as_deref().unwrap_or_default());
    }
    for event in &out.events {
        hash.text(format_args!("{event:?}"));
    }
    hash.0.digest()
}

struct Hasher(Xxh3);

impl Hasher {
    fn text(&mut self, text: fmt::Arguments<'_>) {
        self.write_fmt(text).expect("hashing does not fail");
        self.0.update(b"\n");
    }
}

impl fmt::Write for Hasher {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.update(text.as_bytes());
        Ok(())
    }
}

fn bits(value: SettingValue) -> u64 {
    match value {
        SettingValue::Span(span) => u64::try_from(span.as_nanos()).unwrap_or(u64::MAX),
        SettingValue::Count(count) => count as u64,
    }
}

fn value(kind: SettingValue, bits: u64) -> SettingValue {
    match kind {
        SettingValue::Span(_) => SettingValue::Span(Duration::from_nanos(bits)),
        SettingValue::Count(_) => SettingValue::Count(usize::try_from(bits).unwrap_or(usize::MAX)),
    }
}

/// Why a recording cannot be opened, or cannot be read any further.
#[derive(Debug, thiserror::Error)]
pub enum RecordingError {
    /// The file could not be read.
    #[error("cannot read: {0}")]
    Io(#[from] io::Error),
    /// The file is not a recording.
    #[error("this is not a recording of a member")]
    NotARecording,
    /// The recording has another version of the format.
    #[error("the recording has format {found}, this version reads {}", RECORDING_MAGIC[7])]
    Format {
        /// The version of the file.
        found: u8,
    },
    /// A frame is damaged.
    #[error("the recording is damaged at byte {at}: {what}")]
    Damaged {
        /// The position of the frame in the file, in bytes.
        at: u64,
        /// What is wrong with the frame.
        what: String,
    },
    /// This build does not have one of the recorded settings, or does not allow its value.
    #[error("the member's settings are not those of this build: {0}")]
    Setting(#[from] SettingError),
}

/// Replays a recording on a new node.
#[derive(Debug)]
pub struct Replay<R> {
    source: R,
    read: u64,
    decode: FrameDecoder,
    /// The build that made the recording, see [`BUILD`].
    pub build: String,
    /// The configuration of the recorded node.
    pub config: Config,
    /// When the recorded node was created.
    pub started: Time,
    node: Node,
    out: Outbox,
    inputs: u64,
    /// The next frame and its position, if it was read already.
    read_ahead: Option<(u64, RecordedFrame)>,
}

/// A replayed input, and what the node returned for it.
#[derive(Debug)]
pub struct ReplayedInput<'a> {
    /// The number of the input. The first input has the number 1.
    pub number: u64,
    /// The time of the input.
    pub now: Time,
    /// The input.
    pub input: Input<'a>,
    /// Whether the node accepted the input.
    pub result: Result<(), InputError>,
    /// The outputs of the node.
    pub out: &'a Outbox,
    /// Whether the outputs are the same as in the recording; `None` if the recording breaks off before their hash.
    pub is_equal: Option<bool>,
}

/// The next item of a recording.
#[derive(Debug)]
pub enum ReplayStep<T> {
    /// An input of the node.
    Input(T),
    /// The end of the recording, with its reason. `None` if the recording breaks off, because the process was killed or
    /// is still writing.
    End(Option<EndReason>),
}

impl<R: Read> Replay<R> {
    /// Reads the beginning of a recording and creates the node.
    ///
    /// # Errors
    /// See [`RecordingError`].
    pub fn open(mut source: R) -> Result<Self, RecordingError> {
        let mut magic = [0; RECORDING_MAGIC.len()];
        if read_full(&mut source, &mut magic)? < magic.len() || magic[..7] != RECORDING_MAGIC[..7] {
            return Err(RecordingError::NotARecording);
        }
        if magic != RECORDING_MAGIC {
            return Err(RecordingError::Format { found: magic[7] });
        }
        let mut read = magic.len() as u64;
        let damaged = |what: &str| RecordingError::Damaged { at: RECORDING_MAGIC.len() as u64, what: what.to_owned() };
        let decode: FrameDecoder = decode_recorded::<RecordedInput>;
        let Some((_, RecordedFrame::Config(mut birth))) = next_frame(&mut source, &mut read, decode)? else {
            return Err(damaged("it does not contain the member's configuration"));
        };
        let decode = first_release::upgrade(&mut birth).unwrap_or(decode);
        let mut tuning = Tuning::default();
        for (name, bits) in &birth.settings {
            let knob = settings::setting(name)?;
            knob.set(&mut tuning, value(knob.range.0, *bits))?;
        }
        let config = Config {
            cluster: birth.cluster,
            name: birth.name,
            zone: birth.zone,
            addr: birth.addr,
            id: NodeId(birth.id),
            epoch: birth.epoch,
            nonce: birth.nonce,
            seed: birth.seed,
            seeds: birth.seeds,
            must_join: birth.must_join,
            remembered: birth.remembered,
            tuning,
        };
        let started = Time::from_nanos(birth.started);
        let node = Node::new(config.clone(), started);
        let out = Outbox::default();
        Ok(Self { source, read, decode, build: birth.build, config, started, node, out, inputs: 0, read_ahead: None })
    }

    /// The node in its current state.
    pub const fn node(&self) -> &Node {
        &self.node
    }

    /// The time of the next input, which is not replayed yet; `None` at the end.
    ///
    /// # Errors
    /// See [`RecordingError`].
    pub fn peek(&mut self) -> Result<Option<Time>, RecordingError> {
        if self.read_ahead.is_none() {
            self.read_ahead = next_frame(&mut self.source, &mut self.read, self.decode)?;
        }
        Ok(match &self.read_ahead {
            Some((_, RecordedFrame::Input { at, .. })) => Some(Time::from_nanos(*at)),
            _ => None,
        })
    }

    /// Passes the next input to the node. Then calls `look` with the input and what the node returned for it.
    ///
    /// # Errors
    /// See [`RecordingError`]. If the input is damaged, the node did not get it. If the hash that follows the input is
    /// damaged, the node has already handled the input.
    pub fn replay_next<T>(
        &mut self,
        look: impl FnOnce(ReplayedInput<'_>, &Node) -> T,
    ) -> Result<ReplayStep<T>, RecordingError> {
        self.peek()?;
        let (at, now, recorded) = match self.read_ahead.take() {
            Some((at, RecordedFrame::Input { at: now, input })) => (at, Time::from_nanos(now), input),
            Some((_, RecordedFrame::End(number))) => {
                return Ok(ReplayStep::End(EndReason::ALL.get(usize::from(number)).copied()));
            }
            None => return Ok(ReplayStep::End(None)),
            Some((at, _)) => return Err(RecordingError::Damaged { at, what: "an input was expected".to_owned() }),
        };
        let damaged = |error: WireError| RecordingError::Damaged { at, what: error.to_string() };
        let input = recorded.input().map_err(damaged)?;
        self.inputs += 1;
        self.out.clear();
        let result = self.node.handle(now, input.clone(), &mut self.out);
        let then = match next_frame(&mut self.source, &mut self.read, self.decode)? {
            Some((_, RecordedFrame::Outcome(hash))) => Some(hash),
            other => {
                self.read_ahead = other;
                None
            }
        };
        let is_equal = then.map(|then| then == outcome(&result, &self.out));
        let retold = ReplayedInput { number: self.inputs, now, input, result, out: &self.out, is_equal };
        Ok(ReplayStep::Input(look(retold, &self.node)))
    }
}

/// Reads the next frame, and returns it with its position. Returns `None` if the recording ends before this frame or
/// breaks off within it.
fn next_frame(
    source: &mut impl Read,
    read: &mut u64,
    decode: FrameDecoder,
) -> Result<Option<(u64, RecordedFrame)>, RecordingError> {
    let at = *read;
    let damaged = |what: String| RecordingError::Damaged { at, what };
    let mut head = [0; RECORDED_HEAD_BYTES];
    if read_full(source, &mut head)? < head.len() {
        return Ok(None);
    }
    let (len, hash) = recorded_head(head).map_err(|error| damaged(error.to_string()))?;
    let mut bytes = vec![0; len];
    if read_full(source, &mut bytes)? < len {
        return Ok(None);
    }
    *read += (head.len() + len) as u64;
    match decode(&bytes, hash) {
        Ok(Some(frame)) => Ok(Some((at, frame))),
        Ok(None) => Err(damaged("its hash is wrong".to_owned())),
        Err(error) => Err(damaged(error.to_string())),
    }
}

/// Reads until `into` is full or the source ends; returns the number of bytes.
fn read_full(source: &mut impl Read, into: &mut [u8]) -> io::Result<usize> {
    let mut len = 0;
    while len < into.len() {
        match source.read(&mut into[len..]) {
            Ok(0) => break,
            Ok(count) => len += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(len)
}
