//! Replays recordings of live members: a node of this build gets the recorded inputs again. The result shows whether
//! all outputs are the same, and what the node knew at a given moment.

use std::fmt;
use std::io::{Read, Write};
use std::str::FromStr;
use std::time::Duration;

use tidings_core::node::Node;
use tidings_core::recording::{BUILD, EndReason, RecordingError, Replay, ReplayStep};
use tidings_core::time::Time;

use crate::scenario::units::Span;
use crate::world::trace::{DisplayTime, Trace};

/// Where a replay stops before the end of the recording.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Until {
    /// The replay stops after the input with this number, counted from 1.
    Input(u64),
    /// The replay stops before the first input that came later than this time after the start of the node.
    Time(Duration),
}

impl FromStr for Until {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        text.parse()
            .map(Self::Input)
            .or_else(|_| text.parse::<Span>().map(|span| Self::Time(span.0)))
            .map_err(|_| format!("{text:?} is neither the number of an input nor a time since the start, such as 90s"))
    }
}

/// The result of a replay.
#[derive(Clone, PartialEq, Debug)]
pub struct Replayed {
    /// The member's name, its cluster and its identity.
    pub member: String,
    /// The build that made the recording.
    pub build: String,
    /// Number of replayed inputs.
    pub inputs: u64,
    /// Time from the start of the node to the last replayed input.
    pub lasted: Duration,
    /// Why the replay ended.
    pub end: ReplayEnd,
    /// The first input whose outputs differ from the recording: its number, its time, and a description.
    pub first_difference: Option<(u64, Time, String)>,
    /// The state of the node at the end, as text. Present only if the replay had an `until`, or if an output differed.
    pub state: Option<String>,
}

/// Why a replay ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReplayEnd {
    /// The replay reached the input or time at which it was told to stop, or an output that differs from the recording.
    BeforeEnd,
    /// The recording ended, for this reason.
    Recording(EndReason),
    /// The recording is incomplete: the process was killed, or still writes it.
    BrokenOff,
}

impl Replayed {
    /// Whether this build has made the recording. Only that build is certain to repeat its outputs.
    fn is_own_build(&self) -> bool {
        self.build == BUILD
    }

    /// Whether all outputs were the same as in the recording.
    pub fn is_equal(&self) -> bool {
        self.first_difference.is_none()
    }
}

/// Replays a recording up to `until`, or up to the first output that differs. A recording of another build is
/// read on after that output. `lines` receives one line of text for every input and output.
///
/// # Errors
/// See [`RecordingError`].
pub fn replay(
    source: impl Read,
    until: Option<Until>,
    lines: Option<Box<dyn Write + Send>>,
) -> Result<Replayed, RecordingError> {
    let mut replay = Replay::open(source)?;
    let mut trace = Trace::new();
    if let Some(lines) = lines {
        trace.write_lines(lines);
    }
    let mut replayed = Replayed {
        member: format!("{} of {}, {}", replay.config.name, replay.config.cluster, replay.node().peer()),
        build: replay.build.clone(),
        inputs: 0,
        lasted: Duration::ZERO,
        end: ReplayEnd::BeforeEnd,
        first_difference: None,
        state: None,
    };
    while !is_over(until, &replayed, &mut replay)? {
        let next = replay.replay_next(|retold, _| {
            trace.input(retold.now, 0, &retold.input);
            trace.outbox(retold.now, 0, retold.out);
            let differs = replayed.is_equal() && retold.is_equal == Some(false);
            let what = differs.then(|| format!("{:?}: {:?}", retold.input, retold.result));
            (retold.number, retold.now, what)
        })?;
        match next {
            ReplayStep::Input((number, now, what)) => {
                replayed.inputs = number;
                replayed.lasted = now.since(replay.started);
                replayed.first_difference = replayed.first_difference.or(what.map(|what| (number, now, what)));
            }
            ReplayStep::End(reason) => {
                replayed.end = reason.map_or(ReplayEnd::BrokenOff, ReplayEnd::Recording);
                break;
            }
        }
        if !replayed.is_equal() && replayed.is_own_build() {
            break;
        }
    }
    let is_asked = replayed.end == ReplayEnd::BeforeEnd;
    replayed.state = (is_asked || until.is_some()).then(|| state(replay.node()));
    Ok(replayed)
}

fn is_over<R: Read>(until: Option<Until>, replayed: &Replayed, replay: &mut Replay<R>) -> Result<bool, RecordingError> {
    Ok(match until {
        None => false,
        Some(Until::Input(number)) => replayed.inputs >= number,
        Some(Until::Time(span)) => replay.peek()?.is_some_and(|at| at.since(replay.started) > span),
    })
}

/// What a node knows, as text for people.
fn state(node: &Node) -> String {
    use std::fmt::Write as _;
    let mut text = String::new();
    let ready = if node.is_ready() { "ready" } else { "not ready" };
    let digest = node.digest();
    let wake = node.next_wake().map_or_else(|| "never".to_owned(), |at| DisplayTime(at).to_string());
    let own = node.own_records();
    let lines = [
        format!("{}, {ready}, next wake {wake}", node.peer()),
        format!("fingerprints: records {:016x}, members {:016x}", digest.records, digest.members),
        format!("queues: {:?}", node.queues()),
        format!("own records: {}", own.len()),
    ];
    for line in lines {
        writeln!(text, "  {line}").expect("writing to a string does not fail");
    }
    let mut list = |head: String, lines: &mut dyn Iterator<Item = String>| {
        writeln!(text, "  {head}").expect("writing to a string does not fail");
        lines.for_each(|line| writeln!(text, "    {line}").expect("writing to a string does not fail"));
    };
    let members = node.live_members();
    list(format!("members: {}", members.len()), &mut members.iter().map(ToString::to_string));
    let records = node.live_records();
    let record = |(owner, key, version): &(tidings_core::records::Owner, tidings_core::records::Key, u64)| match key
        .is_member()
    {
        true => format!("{} (member) version {version}", owner.id),
        false => format!("{} {key} version {version}", owner.id),
    };
    list(format!("records: {}", records.len()), &mut records.iter().map(record));
    let counters = node.counters();
    let counted = counters.each().filter(|(_, count)| *count > 0).map(|(name, count)| format!("{name} {count}"));
    list("counters above zero:".to_owned(), &mut counted.collect::<Vec<_>>().into_iter());
    text
}

impl fmt::Display for Replayed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.member)?;
        if !self.is_own_build() {
            writeln!(
                f,
                "  recorded by build {}, but this is {BUILD}: outputs and state are those of this build",
                self.build
            )?;
        }
        let lasted = self.lasted.as_secs_f64();
        match self.end {
            _ if !self.is_equal() && self.is_own_build() => {}
            ReplayEnd::BeforeEnd => writeln!(f, "  stopped here, as asked")?,
            ReplayEnd::Recording(reason) => writeln!(f, "  the recording ends: {reason}")?,
            ReplayEnd::BrokenOff => {
                writeln!(f, "  the recording is incomplete: the process was killed, or still writes it")?;
            }
        }
        match &self.first_difference {
            None => writeln!(f, "same: {} inputs over {lasted:.3} s, every output as recorded", self.inputs)?,
            Some((number, now, what)) => {
                writeln!(f, "DIFFERENT at input {number}, {}: {what}", DisplayTime(*now))?;
            }
        }
        match &self.state {
            Some(state) => write!(f, "state after input {}:\n{state}", self.inputs),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use tidings_core::effect::{Input, Outbox};
    use tidings_core::membership::NodeId;
    use tidings_core::node::{Config, Tuning};
    use tidings_core::recording;
    use tidings_core::records::Instance;

    use super::*;

    /// The recording of a single node that gets one input per second for ten seconds, two of them registrations.
    /// `twist` may change the recorded times.
    fn recorded(twist: impl Fn(u64, &mut Time)) -> Vec<u8> {
        let config = Config {
            cluster: "c".into(),
            name: "n".into(),
            zone: "".into(),
            addr: ([127, 0, 0, 1], 7_900).into(),
            id: NodeId(1),
            epoch: 2,
            nonce: 3,
            seed: 4,
            seeds: vec![([127, 0, 0, 1], 7_901).into()],
            must_join: true,
            remembered: Vec::new(),
            tuning: Tuning::default(),
        };
        let mut bytes = recording::begin(&config, Time::ZERO).expect("small");
        let mut node = Node::new(config, Time::ZERO);
        let mut out = Outbox::default();
        let web: SocketAddr = ([10, 0, 0, 1], 80).into();
        for number in 1..=10_u64 {
            // The first instance is rejected because it has no id, but it is still an input.
            let mut instance = Instance::new("web", web).expect("right");
            if number == 4 {
                instance.id = "web@n".into();
            }
            let input = if matches!(number, 3 | 4) { Input::Register(instance.into()) } else { Input::Wake };
            let now = Time::ZERO + Duration::from_secs(number);
            let mut told = now;
            twist(number, &mut told);
            bytes.extend(recording::before(told, &input).expect("small"));
            out.clear();
            let result = node.handle(now, input, &mut out);
            bytes.extend(recording::after(&result, &out));
        }
        bytes.extend(recording::end(EndReason::Stopped));
        bytes
    }

    #[test]
    fn a_replay_gives_the_same_outputs_and_shows_the_state() {
        let bytes = recorded(|_, _| ());
        let replayed = replay(&bytes[..], None, None).expect("it is whole");
        assert!(replayed.is_equal() && replayed.state.is_none());
        assert_eq!((replayed.inputs, replayed.end), (10, ReplayEnd::Recording(EndReason::Stopped)));
        assert_eq!(replayed.lasted, Duration::from_secs(10));
        for (until, inputs, own) in [("3", 3, 1), ("4", 4, 2), ("6500ms", 6, 2)] {
            let until = until.parse().expect("as a person writes it");
            let stopped = replay(&bytes[..], Some(until), None).expect("it is whole");
            assert_eq!((stopped.inputs, stopped.end), (inputs, ReplayEnd::BeforeEnd));
            let state = stopped.state.expect("it was asked for");
            assert!(state.contains(&format!("own records: {own}")), "{state}");
        }
        assert!("tomorrow".parse::<Until>().is_err());
    }

    /// A recording that this build does not repeat. A node asks its seeds again after some time, and the times in this
    /// recording are too short for that.
    fn recorded_with_other_outputs() -> Vec<u8> {
        recorded(|number, told| {
            if number >= 2 {
                *told = Time::ZERO + Duration::from_secs(1) + Duration::from_millis(number);
            }
        })
    }

    #[test]
    fn a_recording_of_another_build_is_read_to_its_end_and_its_first_difference_is_reported() {
        let mut bytes = recorded_with_other_outputs();
        // After 8 fixed bytes come the length, the hash and the body of the first frame, which names the build.
        let end = 20 + u32::from_le_bytes(bytes[8..12].try_into().expect("four bytes")) as usize;
        let build = bytes.windows(BUILD.len()).position(|text| text == BUILD.as_bytes()).expect("it is named");
        bytes[build] = b'x';
        let hash = xxhash_rust::xxh3::xxh3_64(&bytes[20..end]);
        bytes[12..20].copy_from_slice(&hash.to_le_bytes());

        let replayed = replay(&bytes[..], None, None).expect("it is whole");
        let own = replay(&recorded_with_other_outputs()[..], None, None).expect("it is whole");
        assert!(!own.is_equal() && replayed.first_difference == own.first_difference);
        assert_eq!((replayed.inputs, replayed.end), (10, ReplayEnd::Recording(EndReason::Stopped)));
        let text = replayed.to_string();
        assert!(text.contains("recorded by build") && text.contains("DIFFERENT at input"), "{text}");
    }

    #[test]
    fn the_first_input_with_other_outputs_is_reported() {
        let bytes = recorded_with_other_outputs();
        let replayed = replay(&bytes[..], None, None).expect("it is whole");
        let (number, _, what) = replayed.first_difference.clone().expect("it is another time");
        assert!(number >= 2 && what.starts_with("Wake"), "{number}: {what}");
        let text = replayed.to_string();
        assert!(text.contains("DIFFERENT at input") && text.contains("state after input"), "{text}");
    }
}
