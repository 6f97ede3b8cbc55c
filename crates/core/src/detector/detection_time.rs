//! Expected durations: how long the detector takes from a missing heartbeat until its sender is confirmed
//! unreachable, and how long a living member takes to refute such a report. These durations follow from the settings of
//! the detector. The time in which status updates spread is not included.

use std::time::Duration;

use super::DetectorSettings;
use super::attempts::PROBE_ATTEMPTS_MAX;
use super::evidence::probes_wanted;
use super::link::{AnswerRatio, FIRST_TIMEOUT, Rtt, unknown_link_timeout};
use super::prober::CLEAN_LINKS_RATIO;
use super::quick_check::probes_per_helper;

/// The program learns of a status update only after nobody has refuted it for at least this long. In the simulator, 20
/// ms were as good within one data centre. But a simulated process never waits for a processor.
const REFUTATION_WAIT_MIN: Duration = Duration::from_millis(30);
/// If nobody refutes a status update, the program learns of it after this time at the latest. A longer wait would delay
/// correct reports too much.
const REFUTATION_WAIT_MAX: Duration = Duration::from_millis(250);

/// The number of probes in an attempt, given the share of probes that is answered.
fn attempt_probes(watch: &DetectorSettings, answers: AnswerRatio) -> u8 {
    answers.probes_needed(
        u8::try_from(watch.probe_attempts).unwrap_or(PROBE_ATTEMPTS_MAX).min(PROBE_ATTEMPTS_MAX),
        PROBE_ATTEMPTS_MAX,
    )
}

/// Expected time from a missing heartbeat until the observer has confirmed that the member is unreachable: one
/// attempt, and the probes of the helpers.
///
/// `usual` is the round-trip time over all links, `answered` the share of probes that is answered.
pub(crate) fn expected_confirmation_time(watch: &DetectorSettings, usual: Option<Rtt>, answered: f64) -> Duration {
    let least = watch.probe_timeout;
    // The observer knows the round-trip time of its link to the silent member. This function does not know it, and
    // assumes the usual one. One deviation is enough, because links differ more from each other than one link varies.
    let known = usual.map_or(FIRST_TIMEOUT.max(least), |rtt| least.max(rtt.smoothed + rtt.deviation));
    let answers = AnswerRatio::with_ratio(answered);
    let attempt = (known * u32::from(attempt_probes(watch, answers))).max(watch.machine_pause + known);
    // The helpers may not know the round-trip time to the suspect. They send a probe every third of a timeout, and
    // report when the last probe has waited for a whole timeout. The failed attempt has lowered the observer's share of
    // answered probes.
    let mut seen = answers;
    seen.note(false);
    let probes = probes_wanted(seen.ratio(), u32::from(attempt_probes(watch, answers)), watch.indirect_probes);
    let timeout = unknown_link_timeout(usual, least);
    let witness = timeout + timeout / 3 * u32::from(probes - 1);
    watch.heartbeat_grace(usual) + attempt + witness + usual.map_or(Duration::ZERO, |rtt| rtt.smoothed)
}

/// Expected time from a missing heartbeat until a quick check has confirmed that the member is unreachable. `None` if
/// the links are too slow or too lossy for a quick check, or the members are too few.
pub(crate) fn quick_check_time(
    settings: &DetectorSettings,
    members: usize,
    usual: Option<Rtt>,
    answered: f64,
) -> Option<Duration> {
    let rtt = usual.filter(|rtt| settings.is_near(rtt.smoothed) && answered >= CLEAN_LINKS_RATIO)?;
    let probes = probes_per_helper(members.saturating_sub(2).min(settings.indirect_probes))?;
    let timeout = settings.quick_timeout();
    let check = timeout * 2 + timeout / 3 * u32::from(probes - 1) + rtt.smoothed;
    Some(settings.heartbeat_grace(usual) + settings.machine_pause + check)
}

/// How long to wait for the refutation of a status update before the program learns of it: as long as an answer over a
/// usual link takes. Just after a short partition, each side learns that the other side reported it as unreachable, and
/// refutes that. With this wait, no program saw such reports when half of 20 members were cut off for 3 s. Without it,
/// 36 programs did in 20 partitions.
pub(crate) fn refutation_wait(usual: Option<Rtt>) -> Duration {
    let answer = usual.map_or(Duration::ZERO, |rtt| rtt.smoothed + rtt.deviation);
    answer.clamp(REFUTATION_WAIT_MIN, REFUTATION_WAIT_MAX)
}

/// Average number of probes in an attempt to reach a living member.
pub(crate) fn mean_attempt_probes(watch: &DetectorSettings, answered: f64) -> f64 {
    let answers = AnswerRatio::with_ratio(answered);
    (0..attempt_probes(watch, answers)).map(|made| (1.0 - answers.ratio()).powi(i32::from(made))).sum()
}
