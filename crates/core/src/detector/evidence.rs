//! Evaluates the evidence about a suspected member. The member that suspects it has probed it, and so have several
//! helpers. This module decides when the answers are enough for a result.
//!
//! This is a sequential probability ratio test (Wald, Annals of Mathematical Statistics 16, 1945) between two
//! hypotheses: the suspect answers as many probes as other members, or at most a quarter of that share. How well others
//! answer is measured at the same time, on the links between the helpers and the member that suspects. So packet loss
//! that affects all members, or only the one that suspects, counts in favour of the suspect. This module handles
//! neither time nor messages.

use crate::membership::NodeId;
use crate::membership::history::Observation;
use crate::sorted_map::SortedMap;

/// A member is faulty if the share of probes that it answers is at most this part of the usual share.
const FAULTY_SHARE: f64 = 0.25;

/// A helper that gets at least this part of the usual share of answers reaches the suspect well, and clears it.
const REACHED_SHARE: f64 = 0.6;

/// Minimum number of probes with which a single helper can clear the suspect.
const REACHED_PROBES_MIN: u32 = 4;

/// A helper that gets at most this part of the usual share of answers confirms the suspicion.
const CONFIRMS_SHARE: f64 = 0.4;

/// A suspicion is confirmed when the logarithm of the likelihood ratio reaches this value: 20 stands for odds of 485
/// million to one.
const CONFIRMED_AT: f64 = 20.0;
/// The suspect is cleared when the logarithm of the likelihood ratio falls to this value.
const CLEARED_AT: f64 = -8.0;

/// Upper limit on the assumed usual share of answers.
const USUAL_MAX: f64 = 0.95;
/// Lower limit on the assumed usual share of answers.
const USUAL_MIN: f64 = 0.15;

/// The usual share of answers is assumed to be this many standard deviations below the measured one. Otherwise a few
/// lucky answers on the other links would make the suspect look bad.
const USUAL_DEVIATIONS: f64 = 2.0;

/// The first estimate of the usual share of answers counts as much as the results of this many probes.
const ESTIMATE_WEIGHT: f64 = 6.0;

/// In a cluster of two, how many unanswered probes confirm that the other member is silent.
const PROBES_WITHOUT_HELPERS: u32 = 8;

/// How many helpers must confirm a suspicion. If fewer members can help, all of them must confirm it.
pub(super) const QUORUM: usize = 3;

/// The number of probes sent, and how many of them were answered.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct ProbeCount {
    pub(crate) sent: u32,
    pub(crate) answered: u32,
}

impl ProbeCount {
    fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.answered += other.answered;
    }

    fn share(self) -> f64 {
        if self.sent == 0 { 0.0 } else { f64::from(self.answered) / f64::from(self.sent) }
    }
}

/// Reads the counts of a report: probes sent, and probes answered.
impl From<(u8, u8)> for ProbeCount {
    fn from((sent, answered): (u8, u8)) -> Self {
        Self { sent: sent.into(), answered: answered.min(sent).into() }
    }
}

/// The report of one helper.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct ProbeReport {
    /// The probes that the helper sent to the suspect.
    pub(crate) suspect: ProbeCount,
    /// The probes that the helper sent to the member that suspects, at the same time, for comparison.
    pub(crate) requester: ProbeCount,
    /// Whether the host of the suspect said that no process has the port.
    pub(crate) is_refused: bool,
}

impl ProbeReport {
    /// The report of the helper `by` as an event in the history of the suspect.
    pub(super) const fn as_observation(&self, by: NodeId) -> Observation {
        if self.is_refused {
            return Observation::HelperRefused { by };
        }
        let ProbeCount { sent, answered } = self.suspect;
        let control = self.requester;
        Observation::HelperReported {
            by,
            sent,
            answered,
            control_sent: control.sent,
            control_answered: control.answered,
        }
    }
}

/// The state of a suspicion.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum SuspicionState {
    /// More evidence is needed.
    Open,
    /// The suspect is reachable. `by` is the helper that reaches it, if the probes of a single helper show that.
    Cleared { by: Option<NodeId> },
    /// `witnesses` helpers do not reach the suspect either. `is_lossy` is set if the suspect answered some of the
    /// probes.
    Confirmed { witnesses: u8, is_lossy: bool },
    /// The host of the suspect told `witnesses` helpers that no process has the port.
    Refused { witnesses: u8 },
}

/// Evaluates a suspicion. `own` are the probes of the member that suspects, and `guess` is the share of probes that was
/// answered on all its links lately. `testimonies` are the reports of the helpers. To confirm the suspicion, at least
/// `quorum` helpers must have got hardly any answers from the suspect, and the suspect must have got at least `probes`
/// probes.
pub(super) fn assess(
    own: ProbeCount,
    guess: f64,
    testimonies: &SortedMap<NodeId, ProbeReport>,
    quorum: usize,
    probes: u32,
) -> SuspicionState {
    let mut accused = own;
    let mut control = ProbeCount::default();
    for testimony in testimonies.values() {
        accused.add(testimony.suspect);
        control.add(testimony.requester);
    }
    let usual = usual_answer_share(guess, control);
    let reaches = |seen: &ProbeCount| seen.sent >= REACHED_PROBES_MIN && seen.share() >= REACHED_SHARE * usual;
    if let Some((by, _)) = testimonies.iter().find(|(_, testimony)| reaches(&testimony.suspect)) {
        return SuspicionState::Cleared { by: Some(*by) };
    }
    if reaches(&own) {
        return SuspicionState::Cleared { by: None };
    }
    let faulty = FAULTY_SHARE * usual;
    let silence = ((1.0 - faulty) / (1.0 - usual)).ln();
    let answer = FAULTY_SHARE.ln();
    let evidence = f64::from(accused.sent - accused.answered) * silence + f64::from(accused.answered) * answer;
    if evidence <= CLEARED_AT {
        return SuspicionState::Cleared { by: None };
    }
    let agrees = |seen: &ProbeCount| seen.sent >= 2 && seen.share() <= CONFIRMS_SHARE * usual;
    let witnesses = testimonies.values().filter(|testimony| agrees(&testimony.suspect)).count();
    // If there are no helpers, a number of unanswered probes is enough, because there can be no other evidence.
    let is_enough =
        evidence >= CONFIRMED_AT || (quorum == 0 && accused.answered == 0 && accused.sent >= PROBES_WITHOUT_HELPERS);
    if is_enough && witnesses >= quorum && (quorum == 0 || accused.sent >= probes) {
        let witnesses = u8::try_from(witnesses).unwrap_or(u8::MAX);
        return SuspicionState::Confirmed { witnesses, is_lossy: accused.answered > 0 };
    }
    SuspicionState::Open
}

/// Estimates the usual share of answers from `guess`, the share on all links lately, and from the probes in `control`,
/// which were sent at the same time as those of the suspect. Returns the lower end of Wilson's score interval (1927).
fn usual_answer_share(guess: f64, control: ProbeCount) -> f64 {
    let n = f64::from(control.sent) + ESTIMATE_WEIGHT;
    let seen = (f64::from(control.answered) + guess.clamp(0.0, 1.0) * ESTIMATE_WEIGHT) / n;
    let square = USUAL_DEVIATIONS * USUAL_DEVIATIONS;
    let spread = USUAL_DEVIATIONS * (seen * (1.0 - seen) / n + square / (4.0 * n * n)).sqrt();
    ((seen + square / (2.0 * n) - spread) / (1.0 + square / n)).clamp(USUAL_MIN, USUAL_MAX)
}

/// How many probes each of `witnesses` helpers should send at first. If the suspect answers none of them, they are
/// enough to confirm the suspicion.
pub(super) fn probes_wanted(guess: f64, own: u32, witnesses: usize) -> u8 {
    let controls = ProbeCount { sent: 2 * witnesses as u32, answered: (2.0 * witnesses as f64 * guess) as u32 };
    let usual = usual_answer_share(guess, controls);
    let silence = ((1.0 - FAULTY_SHARE * usual) / (1.0 - usual)).ln();
    let wanted = (CONFIRMED_AT / silence).ceil() - f64::from(own);
    // Each helper sends some more probes, because a third of the reports may be lost.
    let each = wanted / (witnesses.max(1) as f64 * 0.66);
    (each.ceil().max(0.0) as u8).clamp(2, 6)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn count(sent: u32, answered: u32) -> ProbeCount {
        ProbeCount { sent, answered }
    }

    fn reports(each: &[(ProbeCount, ProbeCount)]) -> SortedMap<NodeId, ProbeReport> {
        each.iter()
            .zip(1..)
            .map(|(&(accused, accuser), id)| {
                (NodeId(id), ProbeReport { suspect: accused, requester: accuser, is_refused: false })
            })
            .collect()
    }

    #[test]
    fn silence_at_a_quorum_on_clean_links_confirms_a_suspicion() {
        let seen = reports(&[(count(3, 0), count(3, 3)); 4]);
        let ruling = assess(count(4, 0), 1.0, &seen, QUORUM, 0);
        assert_eq!(ruling, SuspicionState::Confirmed { witnesses: 4, is_lossy: false });
    }

    #[test]
    fn a_member_that_is_silent_for_the_minimum_of_probes_is_confirmed_on_lossy_links_too() {
        let seen = |probes, answers| reports(&[(count(probes, 0), count(probes, answers)); 4]);
        assert_eq!(assess(count(9, 0), 0.8, &seen(16, 13), QUORUM, 74), SuspicionState::Open);
        let convicted = SuspicionState::Confirmed { witnesses: 4, is_lossy: false };
        assert_eq!(assess(count(9, 0), 0.8, &seen(17, 14), QUORUM, 74), convicted);
        assert_eq!(assess(count(9, 0), 0.5, &seen(24, 12), QUORUM, 74), convicted);
    }

    #[test]
    fn silence_at_fewer_helpers_than_a_quorum_confirms_nothing() {
        let seen = reports(&[(count(9, 0), count(9, 9)); 2]);
        assert_eq!(assess(count(20, 0), 1.0, &seen, QUORUM, 0), SuspicionState::Open);
    }

    #[test]
    fn one_helper_that_reaches_the_suspect_clears_it() {
        let mut each = vec![(count(6, 0), count(6, 6)); 5];
        each.push((count(4, 4), count(4, 4)));
        assert_eq!(
            assess(count(9, 0), 1.0, &reports(&each), QUORUM, 0),
            SuspicionState::Cleared { by: Some(NodeId(6)) }
        );
    }

    #[test]
    fn a_member_with_bad_links_of_its_own_confirms_no_suspicion() {
        // The helpers do not reach the member that suspects either.
        let seen = reports(&[(count(3, 0), count(3, 0)); 4]);
        assert_eq!(assess(count(4, 0), 0.9, &seen, QUORUM, 0), SuspicionState::Open);
    }

    #[test]
    fn a_member_behind_heavy_loss_is_faulty_and_one_as_lossy_as_all_is_not() {
        let seen = reports(&[(count(8, 1), count(8, 8)); 4]);
        let ruling = assess(count(8, 1), 0.98, &seen, QUORUM, 0);
        assert_eq!(ruling, SuspicionState::Confirmed { witnesses: 4, is_lossy: true });
        let seen = reports(&[(count(8, 4), count(8, 4)); 4]);
        assert!(matches!(assess(count(8, 0), 0.5, &seen, QUORUM, 0), SuspicionState::Cleared { .. }));
    }

    /// Checks the error rate that the threshold is chosen for: at 20 % packet loss in each direction, no living member
    /// is found unreachable in 20,000 suspicions that begin with three lost probes.
    #[test]
    fn lossy_links_alone_confirm_no_suspicion() {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut sample =
            |share: f64, sent: u32| count(sent, (0..sent).filter(|_| rng.random_bool(share)).count() as u32);
        let answers = 0.8 * 0.8;
        for _ in 0..20_000 {
            let mut own = count(3, 0);
            let mut seen = reports(&[(ProbeCount::default(), ProbeCount::default()); 6]);
            for _ in 0..8 {
                own.add(sample(answers, 1));
                for testimony in seen.values_mut() {
                    testimony.suspect.add(sample(answers, 1));
                    testimony.requester.add(sample(answers, 1));
                }
                match assess(own, 1.0, &seen, QUORUM, 0) {
                    SuspicionState::Open => {}
                    SuspicionState::Cleared { .. } => break,
                    convicted => panic!("{convicted:?} on {own:?} and {seen:?}"),
                }
            }
        }
    }

    proptest! {
        #[test]
        fn no_suspicion_is_confirmed_without_a_quorum(
            own in (0u32..20, 0u32..20),
            each in proptest::collection::vec(((0u32..12, 0u32..12), (0u32..12, 0u32..12)), 0..8),
            guess in 0.0f64..1.0,
        ) {
            let clip = |(sent, answered): (u32, u32)| count(sent, answered.min(sent));
            let each: Vec<_> = each.into_iter().map(|(a, b)| (clip(a), clip(b))).collect();
            if let SuspicionState::Confirmed { witnesses, .. } = assess(clip(own), guess, &reports(&each), QUORUM, 0) {
                let silent = each.iter().filter(|(seen, _)| seen.sent >= 2 && seen.share() < 0.5).count();
                prop_assert!(usize::from(witnesses) >= QUORUM && silent >= QUORUM);
            }
        }
    }
}
