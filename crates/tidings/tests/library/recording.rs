//! The members of a running cluster record their inputs, and each recording replays with exactly the same results.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use tidings::internal::RECORDING_BYTES_MAX;
use tidings::registry::{Builder, ClusterKey, Registry, Service};
use tidings_core::recording::{BUILD, EndReason, RecordingError, Replay, ReplayStep};
use tidings_test_support::cluster;
use tidings_test_support::members::{until, web};

const KEY: [u8; 32] = *b"never in any recording, not once";

fn builder(dir: &Path, name: &str) -> (Builder, PathBuf) {
    let path = dir.join(name);
    (Registry::builder(cluster(), name).key(ClusterKey::new(KEY)).record(&path, RECORDING_BYTES_MAX), path)
}

/// Waits until `member` sees `count` healthy instances of `web`, whose weights have the sum `weight`.
async fn sees(member: &Registry, count: usize, weight: u32) {
    let is_such = |web: &Service| {
        let weights = web.healthy().iter().map(|entry| entry.instance.weight);
        (web.healthy().len(), weights.sum()) == (count, weight)
    };
    until(&mut member.watch("web"), is_such).await;
}

/// The result of a replay: the kinds of input, the numbers of the inputs with other results than recorded, the recorded
/// reason for its end, and how many members the node knows at the end.
struct Told {
    kinds: String,
    unequal: Vec<u64>,
    end: Option<EndReason>,
    members: usize,
}

fn told(path: &Path) -> Told {
    let mut replay = Replay::open(File::open(path).expect("it was written")).expect("it is a recording");
    assert_eq!(replay.build, BUILD);
    let mut told = Told { kinds: String::new(), unequal: Vec::new(), end: None, members: 0 };
    loop {
        let next = replay.replay_next(|retold, _| {
            let text = format!("{:?}", retold.input);
            let kind = text.split(['(', ' ']).next().unwrap_or_default().to_owned();
            (kind, retold.number, retold.is_equal)
        });
        match next.expect("nothing is damaged") {
            ReplayStep::Input((kind, number, is_equal)) => {
                if !told.kinds.contains(&kind) {
                    told.kinds += &format!("{kind} ");
                }
                if is_equal != Some(true) {
                    told.unequal.push(number);
                }
            }
            ReplayStep::End(end) => {
                told.end = end;
                told.members = replay.node().live_members().len();
                return told;
            }
        }
    }
}

#[tokio::test]
async fn recordings_replay_exactly_and_contain_no_key() {
    let dir = tempfile::tempdir().expect("there is a temporary directory");
    let (a, a_file) = builder(dir.path(), "a");
    let (b, b_file) = builder(dir.path(), "b");
    let (c, c_file) = builder(dir.path(), "c");
    let a = a.start().await.expect("a starts");
    let seed = a.local_addr().to_string();
    let b = b.join([seed.clone()]).start().await.expect("b starts");
    let guard = b.register(web(80)).await.expect("b may register");
    let c = c.join([seed]).start().await.expect("c starts");
    for member in [&a, &c] {
        sees(member, 1, 1).await;
    }
    guard.update(|instance| instance.weight = 7).await.expect("b may change it");
    let more = c.register(web(80)).await.expect("c may register");
    for member in [&a, &b, &c] {
        sees(member, 2, 8).await;
    }
    more.withdraw().await.expect("c may withdraw it");
    sees(&a, 1, 7).await;
    let stats = a.seam().member_stats().await.expect("a runs").recording;
    assert!(stats.inputs > 5 && stats.bytes > 1_000 && stats.ended_early == 0, "{stats:?}");
    b.leave().await.expect("b leaves");
    for member in [&a, &c] {
        sees(member, 0, 0).await;
    }
    // The recording of a member is complete when `leave` returns.
    for (member, file) in [(a, &a_file), (c, &c_file)] {
        member.leave().await.expect("it can leave");
        drop(member);
        assert!(file.exists());
    }
    for (file, kinds) in [
        (&a_file, &["Wake", "Datagram", "Request", "Leave"][..]),
        (&b_file, &["Wake", "Datagram", "Response", "Register", "Leave"]),
        (&c_file, &["Wake", "Datagram", "Response", "Register", "Withdraw", "Leave"]),
    ] {
        let told = told(file);
        assert_eq!(told.unequal, Vec::<u64>::new(), "{}", file.display());
        assert_eq!(told.end, Some(EndReason::Stopped));
        assert!(kinds.iter().all(|kind| told.kinds.contains(kind)), "{}: {}", file.display(), told.kinds);
        let bytes = fs::read(file).expect("it was written");
        assert!(!bytes.windows(KEY.len()).any(|window| window == KEY), "a key is in {}", file.display());
        // Proves that the search works: the name of the service is in the recording.
        assert!(bytes.windows(3).any(|window| window == b"web"));
    }
    assert!(told(&a_file).members >= 1);
}

#[tokio::test]
async fn invalid_and_damaged_recordings_are_errors() {
    let dir = tempfile::tempdir().expect("there is a temporary directory");
    let (member, path) = builder(dir.path(), "a");
    member.start().await.expect("it starts").leave().await.expect("it leaves");
    let whole = fs::read(&path).expect("it was written");
    let open = |bytes: &[u8]| Replay::open(std::io::Cursor::new(bytes.to_vec()));
    assert!(matches!(open(b"something else"), Err(RecordingError::NotARecording)));
    assert!(matches!(open(&[]), Err(RecordingError::NotARecording)));
    let mut newer = whole.clone();
    newer[7] = 9;
    assert!(matches!(open(&newer), Err(RecordingError::Format { found: 9 })));
    let mut damaged = whole.clone();
    damaged[30] ^= 4;
    assert!(matches!(open(&damaged), Err(RecordingError::Damaged { at: 8, .. })));
    // A truncated recording replays up to the cut, and then reports that it has no end.
    let mut replay = open(&whole[..whole.len() - 20]).expect("the beginning is whole");
    let mut inputs = 0;
    let end = loop {
        match replay.replay_next(|retold, _| retold.number).expect("what is left is whole") {
            ReplayStep::Input(number) => inputs = number,
            ReplayStep::End(end) => break end,
        }
    };
    assert!(inputs > 0 && end.is_none(), "{inputs} {end:?}");
}
