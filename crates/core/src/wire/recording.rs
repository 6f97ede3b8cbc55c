//! Encodes recordings of a node's inputs: some fixed bytes, then frames, each `length u32, hash u64, bytes` in
//! little-endian order.
//!
//! The XXH3 hash detects damaged frames. The module `crate::recording` decides which frames a recording contains.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::{FRAME_BYTES_MAX, WireError, put, record_content, take_all};
use crate::effect::{Input, InstanceBeforeRestart, StreamFailure};
use crate::membership::{NodeId, Peer};
use crate::messaging::MessagingInput;
use crate::records::{Key, MemberTags, RestartPhase};

/// The first bytes of every recording. The last of them is the version of the format.
pub(crate) const RECORDING_MAGIC: [u8; 8] = *b"tidings\x01";

/// The bytes before each frame: its length and its hash.
pub(crate) const RECORDED_HEAD_BYTES: usize = 12;

/// The most bytes of one frame: those of a stream frame, and a few for the fields around it.
pub(crate) const RECORDED_BYTES_MAX: usize = FRAME_BYTES_MAX + 64;

/// The configuration that a node was created with. Settings are stored by name.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct RecordedConfig {
    pub(crate) build: String,
    pub(crate) cluster: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) zone: Arc<str>,
    pub(crate) addr: SocketAddr,
    pub(crate) id: u64,
    pub(crate) epoch: u64,
    pub(crate) nonce: u64,
    pub(crate) seed: u64,
    pub(crate) seeds: Vec<SocketAddr>,
    pub(crate) must_join: bool,
    pub(crate) remembered: Vec<SocketAddr>,
    /// The protocol settings by name. Each value is a time span in nanoseconds, or a count.
    pub(crate) settings: Vec<(String, u64)>,
    /// When the node was created, in nanoseconds.
    pub(crate) started: u64,
}

/// One frame of a recording. `I` is the form in which its inputs are stored.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "frames are handled one at a time")]
pub(crate) enum RecordedFrame<I = RecordedInput> {
    /// The first frame: the configuration of the node.
    Config(RecordedConfig),
    /// An input of the node, with its time in nanoseconds.
    Input { at: u64, input: I },
    /// The hash of the node's outputs for the last input.
    Outcome(u64),
    /// The last frame: the number of the reason for which the recording ends. This frame is missing if the process was
    /// killed.
    End(u8),
}

/// An input of the node, in the form in which it is stored. The position of a variant is its number in the file, so a
/// new variant goes to the end. Any other change needs a new version of the format, and a reader for the old one.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum RecordedInput {
    Wake,
    Datagram {
        from: SocketAddr,
        bytes: Bytes,
    },
    PortClosed(SocketAddr),
    Doubt(NodeId),
    Request {
        from: SocketAddr,
        token: u64,
        bytes: Bytes,
    },
    Response {
        token: u64,
        bytes: Bytes,
    },
    Failure {
        token: u64,
        why: u8,
    },
    Register {
        key: Key,
        content: Bytes,
    },
    Withdraw(Key),
    Seeds {
        addrs: Vec<SocketAddr>,
        are_all: bool,
    },
    Readdress(SocketAddr),
    Leave,
    Forget(NodeId),
    /// The time limit in nanoseconds.
    Drain(u64),
    Survey,
    Canary,
    StartAlone,
    /// The key of the record, and the time limit in nanoseconds.
    Confirm(Key, u64),
    SetTags(MemberTags),
    /// The members, and the time in nanoseconds.
    Measure(Vec<NodeId>, u64),
    ForceForget(NodeId),
    SetRestart(RestartPhase),
    /// The content of the record.
    State(Bytes),
    HostAnswered(NodeId),
    Messaging(MessagingInput),
    TakeNewId,
    KeepIfRestarting {
        owner: Peer,
        name: Arc<str>,
        zone: Arc<str>,
        within_ns: u64,
        key: Key,
        content: Bytes,
    },
}

/// All failures of streams. A recording stores the index in this list.
const FAILURES: [StreamFailure; 4] =
    [StreamFailure::Connection, StreamFailure::Timeout, StreamFailure::TooLong, StreamFailure::Refused];

impl RecordedInput {
    /// Converts an input into the form in which it is stored.
    ///
    /// # Errors
    /// [`WireError`] for an instance that cannot be encoded.
    pub(crate) fn new(input: &Input<'_>) -> Result<Self, WireError> {
        Ok(match input {
            // A member with an identity makes no recording, and any other ignores this input.
            Input::Identity(_) => return Err(WireError::Invalid("input for a recording")),
            Input::Wake => Self::Wake,
            Input::Messaging(input) => Self::Messaging(MessagingInput::clone(input)),
            Input::Datagram { from, bytes } => Self::Datagram { from: *from, bytes: Bytes::copy_from_slice(bytes) },
            Input::PortClosed(addr) => Self::PortClosed(*addr),
            Input::Doubt(id) => Self::Doubt(*id),
            Input::HostAnswered(id) => Self::HostAnswered(*id),
            Input::Request { from, token, bytes } => Self::Request { from: *from, token: *token, bytes: bytes.clone() },
            Input::Response { token, result: Ok(bytes) } => Self::Response { token: *token, bytes: bytes.clone() },
            Input::Response { token, result: Err(why) } => {
                let why = FAILURES.iter().position(|failure| failure == why).expect("the list has every failure");
                Self::Failure { token: *token, why: why as u8 }
            }
            Input::Register(instance) => Self::Register {
                key: instance.id.clone(),
                content: record_content::encode_any_instance(instance)?.into(),
            },
            Input::Withdraw(key) => Self::Withdraw(key.clone()),
            Input::Seeds { addrs, are_all } => Self::Seeds { addrs: addrs.clone(), are_all: *are_all },
            Input::ChangeAddress(addr) => Self::Readdress(*addr),
            Input::Leave => Self::Leave,
            Input::Forget(id) => Self::Forget(*id),
            Input::ForceForget(id) => Self::ForceForget(*id),
            Input::SetRestart(phase) => Self::SetRestart(*phase),
            Input::State(statement) => Self::State(super::encode_statement(statement)?),
            Input::TakeNewId => Self::TakeNewId,
            Input::KeepIfRestarting(saved) => Self::KeepIfRestarting {
                owner: saved.owner,
                name: Arc::clone(&saved.name),
                zone: Arc::clone(&saved.zone),
                within_ns: nanos(saved.within),
                key: saved.instance.id.clone(),
                content: record_content::encode_any_instance(&saved.instance)?.into(),
            },
            Input::Survey => Self::Survey,
            Input::Canary => Self::Canary,
            Input::StartAlone => Self::StartAlone,
            Input::Drain(within) => Self::Drain(nanos(*within)),
            Input::Confirm(key, within) => Self::Confirm(key.clone(), nanos(*within)),
            Input::SetTags(tags) => Self::SetTags(tags.clone()),
            Input::Measure(members, lasts) => Self::Measure(members.clone(), nanos(*lasts)),
        })
    }

    /// Converts a stored input back, to replay it.
    pub(crate) fn input(&self) -> Result<Input<'_>, WireError> {
        Ok(match self {
            Self::Wake => Input::Wake,
            Self::Messaging(input) => input.clone().into(),
            Self::Datagram { from, bytes } => Input::Datagram { from: *from, bytes },
            Self::PortClosed(addr) => Input::PortClosed(*addr),
            Self::Doubt(id) => Input::Doubt(*id),
            Self::HostAnswered(id) => Input::HostAnswered(*id),
            Self::Request { from, token, bytes } => Input::Request { from: *from, token: *token, bytes: bytes.clone() },
            Self::Response { token, bytes } => Input::Response { token: *token, result: Ok(bytes.clone()) },
            Self::Failure { token, why } => {
                let why = FAILURES.get(usize::from(*why)).ok_or(WireError::Invalid("stream failure"))?;
                Input::Response { token: *token, result: Err(*why) }
            }
            Self::Register { key, content } => {
                Input::Register(Arc::new(record_content::decode_any_instance(key, content)?))
            }
            Self::Withdraw(key) => Input::Withdraw(key.clone()),
            Self::Seeds { addrs, are_all } => Input::Seeds { addrs: addrs.clone(), are_all: *are_all },
            Self::Readdress(addr) => Input::ChangeAddress(*addr),
            Self::Leave => Input::Leave,
            Self::Forget(id) => Input::Forget(*id),
            Self::ForceForget(id) => Input::ForceForget(*id),
            Self::SetRestart(phase) => Input::SetRestart(*phase),
            Self::State(content) => Input::State(super::decode_statement(content)?),
            Self::TakeNewId => Input::TakeNewId,
            Self::KeepIfRestarting { owner, name, zone, within_ns, key, content } => {
                Input::KeepIfRestarting(Box::new(InstanceBeforeRestart {
                    owner: *owner,
                    name: Arc::clone(name),
                    zone: Arc::clone(zone),
                    within: Duration::from_nanos(*within_ns),
                    instance: Arc::new(record_content::decode_any_instance(key, content)?),
                }))
            }
            Self::Survey => Input::Survey,
            Self::Canary => Input::Canary,
            Self::StartAlone => Input::StartAlone,
            Self::Drain(nanos) => Input::Drain(Duration::from_nanos(*nanos)),
            Self::Confirm(key, nanos) => Input::Confirm(key.clone(), Duration::from_nanos(*nanos)),
            Self::SetTags(tags) => Input::SetTags(tags.clone()),
            Self::Measure(members, nanos) => Input::Measure(members.clone(), Duration::from_nanos(*nanos)),
        })
    }
}

fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

/// Encodes a frame, with its length and hash in front.
///
/// # Errors
/// [`WireError::TooLarge`] if the frame is longer than [`RECORDED_BYTES_MAX`].
pub(crate) fn encode_recorded(frame: &RecordedFrame) -> Result<Vec<u8>, WireError> {
    let mut into = vec![0; RECORDED_HEAD_BYTES];
    put(&mut into, frame)?;
    let (head, body) = into.split_at_mut(RECORDED_HEAD_BYTES);
    if body.len() > RECORDED_BYTES_MAX {
        return Err(WireError::TooLarge { what: "recorded input", bytes: body.len(), limit: RECORDED_BYTES_MAX });
    }
    let len = u32::try_from(body.len()).expect("the limit is below 4 GiB");
    head[..4].copy_from_slice(&len.to_le_bytes());
    head[4..].copy_from_slice(&xxh3_64(body).to_le_bytes());
    Ok(into)
}

/// Decodes the length and the hash of the frame that follows these bytes.
///
/// # Errors
/// [`WireError::TooLarge`] if the frame is longer than [`RECORDED_BYTES_MAX`].
pub(crate) fn recorded_head(head: [u8; RECORDED_HEAD_BYTES]) -> Result<(usize, u64), WireError> {
    let [l0, l1, l2, l3, hash @ ..] = head;
    let len = u32::from_le_bytes([l0, l1, l2, l3]) as usize;
    if len > RECORDED_BYTES_MAX {
        return Err(WireError::TooLarge { what: "recorded input", bytes: len, limit: RECORDED_BYTES_MAX });
    }
    Ok((len, u64::from_le_bytes(hash)))
}

/// [`decode_recorded`] for one form of inputs.
pub(crate) type FrameDecoder = fn(&[u8], u64) -> Result<Option<RecordedFrame>, WireError>;

/// Decodes a frame whose input is stored as `I`; `None` if its hash is wrong.
///
/// # Errors
/// [`WireError`] if the hash is right but the frame cannot be decoded.
pub(crate) fn decode_recorded<I>(bytes: &[u8], hash: u64) -> Result<Option<RecordedFrame>, WireError>
where
    I: DeserializeOwned + Into<RecordedInput>,
{
    if xxh3_64(bytes) != hash {
        return Ok(None);
    }
    Ok(Some(match take_all::<RecordedFrame<I>>(bytes, "recorded input")? {
        RecordedFrame::Config(config) => RecordedFrame::Config(config),
        RecordedFrame::Input { at, input } => RecordedFrame::Input { at, input: input.into() },
        RecordedFrame::Outcome(hash) => RecordedFrame::Outcome(hash),
        RecordedFrame::End(reason) => RecordedFrame::End(reason),
    }))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::recording::{EndReason, Replay, end};
    use crate::wire::take;

    impl RecordedConfig {
        /// A configuration in which all fields differ.
        pub(crate) fn example() -> Self {
            let settings = [
                ("probe_interval", 630_000_000),
                ("probe_timeout", 93_000_000),
                ("probe_attempts", 2),
                ("indirect_probes", 4),
                ("evict_after", 2_000_000_000),
            ];
            Self {
                build: "b".to_owned(),
                cluster: "c".into(),
                name: "n".into(),
                zone: "z".into(),
                addr: addr(),
                id: 2,
                epoch: 3,
                nonce: 4,
                seed: 5,
                seeds: vec![addr()],
                must_join: true,
                remembered: Vec::new(),
                settings: settings.map(|(name, value)| (name.to_owned(), value)).into(),
                started: 6,
            }
        }
    }

    /// The bytes of [`addr`].
    const ADDR: &[u8] = b"\x00\x0a\x00\x00\x01\xfb\xdc\x1e";

    fn addr() -> SocketAddr {
        ([10, 0, 0, 1], 7_900).into()
    }

    #[test]
    fn a_frame_comes_back_as_it_was_written_and_a_flipped_bit_is_noticed() {
        let input = RecordedInput::Datagram { from: addr(), bytes: Bytes::from_static(b"abc") };
        let frame = RecordedFrame::Input { at: 9, input };
        let bytes = encode_recorded(&frame).expect("small");
        let (head, body) = bytes.split_first_chunk().expect("it has a head");
        let (len, hash) = recorded_head(*head).expect("small");
        assert_eq!(len, body.len());
        assert_eq!(decode_recorded::<RecordedInput>(body, hash), Ok(Some(frame)));
        let mut damaged = body.to_vec();
        damaged[3] ^= 1;
        assert_eq!(decode_recorded::<RecordedInput>(&damaged, hash), Ok(None));
        assert!(recorded_head([0xff; RECORDED_HEAD_BYTES]).is_err());
    }

    /// Asserts that a frame has these bytes after its head. Releases wrote them, so they never change.
    #[track_caller]
    fn assert_golden(frame: RecordedFrame, parts: &[&[u8]]) -> Vec<u8> {
        let body = parts.concat();
        let whole = [&(body.len() as u32).to_le_bytes()[..], &xxh3_64(&body).to_le_bytes(), &body].concat();
        assert_eq!(encode_recorded(&frame).as_ref(), Ok(&whole), "{frame:?}");
        assert_eq!(decode_recorded::<RecordedInput>(&body, xxh3_64(&body)), Ok(Some(frame)));
        whole
    }

    #[test]
    fn every_input_of_format_1_keeps_its_number_and_its_bytes() {
        let (from, bytes) = (addr(), || Bytes::from_static(b"b"));
        let inputs: Vec<(RecordedInput, &[&[u8]])> = vec![
            (RecordedInput::Wake, &[]),
            (RecordedInput::Datagram { from, bytes: bytes() }, &[ADDR, b"\x01b"]),
            (RecordedInput::PortClosed(from), &[ADDR]),
            (RecordedInput::Doubt(NodeId(7)), &[b"\x07"]),
            (RecordedInput::Request { from, token: 7, bytes: bytes() }, &[ADDR, b"\x07\x01b"]),
            (RecordedInput::Response { token: 7, bytes: bytes() }, &[b"\x07\x01b"]),
            (RecordedInput::Failure { token: 7, why: 2 }, &[b"\x07\x02"]),
            (RecordedInput::Register { key: "k".into(), content: bytes() }, &[b"\x01k\x01b"]),
            (RecordedInput::Withdraw("k".into()), &[b"\x01k"]),
            (RecordedInput::Seeds { addrs: vec![from], are_all: true }, &[b"\x01", ADDR, b"\x01"]),
            (RecordedInput::Readdress(from), &[ADDR]),
            (RecordedInput::Leave, &[]),
            (RecordedInput::Forget(NodeId(7)), &[b"\x07"]),
            (RecordedInput::Drain(7), &[b"\x07"]),
            (RecordedInput::Survey, &[]),
            (RecordedInput::Canary, &[]),
            (RecordedInput::StartAlone, &[]),
            (RecordedInput::Confirm("k".into(), 7), &[b"\x01k\x07"]),
            (RecordedInput::SetTags("k=v".parse().expect("valid tags")), &[b"\x01\x01k\x01v"]),
            (RecordedInput::Measure(vec![NodeId(7)], 8), &[b"\x01\x07\x08"]),
            (RecordedInput::ForceForget(NodeId(7)), &[b"\x07"]),
            (RecordedInput::SetRestart(RestartPhase::Restored), &[b"\x02"]),
            (RecordedInput::State(bytes()), &[b"\x01b"]),
            (RecordedInput::HostAnswered(NodeId(7)), &[b"\x07"]),
            (RecordedInput::Messaging(MessagingInput::Publish("t".into(), bytes())), &[b"\x02\x01t\x01b"]),
            (RecordedInput::TakeNewId, &[]),
            (
                RecordedInput::KeepIfRestarting {
                    owner: Peer {
                        id: NodeId(7),
                        addr: "1.2.3.4:5".parse().expect("an address"),
                        generation: crate::membership::Generation::first(0),
                        nonce: 6,
                    },
                    name: "n".into(),
                    zone: "z".into(),
                    within_ns: 8,
                    key: "k".into(),
                    content: bytes(),
                },
                &[b"\x07\x00\x01\x02\x03\x04\x05\x00\x06", b"\x01n\x01z\x08\x01k\x01b"],
            ),
        ];
        // Zeros are valid for every kind of field, so these bytes decode as soon as the next number is in use.
        let next = [&[inputs.len() as u8][..], &[0; 64]].concat();
        assert!(take::<RecordedInput>(&mut &next[..], "input").is_err(), "add the new input to the end of this list");
        for (number, (input, fields)) in (0..).zip(inputs) {
            assert_golden(RecordedFrame::Input { at: 9, input }, &[&[1, 9, number], &fields.concat()]);
        }
    }

    #[test]
    fn the_beginning_of_format_1_keeps_its_bytes_and_opens() {
        let settings: &[&[u8]] = &[
            b"\x05\x0eprobe_interval\xfc\x80\x09\x8d\x25",
            b"\x0dprobe_timeout\xfc\x40\x11\x8b\x05",
            b"\x0eprobe_attempts\x02",
            b"\x0findirect_probes\x04",
            b"\x0bevict_after\xfc\x00\x94\x35\x77",
        ];
        let config = assert_golden(
            RecordedFrame::Config(RecordedConfig::example()),
            &[
                b"\x00\x01b\x01c\x01n\x01z",
                ADDR,
                b"\x02\x03\x04\x05\x01",
                ADDR,
                b"\x01\x00",
                &settings.concat(),
                b"\x06",
            ],
        );
        let file = [b"tidings\x01", &config[..]].concat();
        let replay = Replay::open(&file[..]).expect("every setting is still known");
        assert_eq!(replay.config.tuning.detector.probe_interval, Duration::from_millis(630));
    }

    #[test]
    fn outcomes_and_ends_of_format_1_keep_their_bytes() {
        use EndReason::{NotEncodable, Overflow, Panicked, SizeLimit, Stopped};
        assert_golden(RecordedFrame::Outcome(7), &[b"\x02\x07"]);
        for (number, reason) in (0..).zip([Stopped, Panicked, SizeLimit, Overflow, NotEncodable]) {
            assert_eq!(end(reason), assert_golden(RecordedFrame::End(number), &[&[3, number]]));
        }
    }

    #[test]
    fn every_failure_keeps_its_number() {
        use StreamFailure::{Connection, Refused, Timeout, TooLong};
        for (number, failure) in [Connection, Timeout, TooLong, Refused].into_iter().enumerate() {
            let input = Input::Response { token: 1, result: Err(failure) };
            assert_eq!(RecordedInput::new(&input), Ok(RecordedInput::Failure { token: 1, why: number as u8 }));
        }
        assert!(RecordedInput::Failure { token: 1, why: 9 }.input().is_err());
    }

    proptest! {
        #[test]
        fn any_bytes_give_a_frame_or_an_error(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
            let frame = decode_recorded::<RecordedInput>(&bytes, xxh3_64(&bytes));
            if let Ok(Some(RecordedFrame::Input { input, .. })) = frame {
                let _ = input.input();
            }
        }
    }
}
