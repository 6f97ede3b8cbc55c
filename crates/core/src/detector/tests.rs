use std::collections::BTreeSet;
use std::net::SocketAddr;

use rand::SeedableRng;

use super::indirect_probe::PROBE_REPORT_KEPT;
use super::link::{AnswerRatio, FIRST_TIMEOUT};
use super::*;
use crate::membership::Generation;
use crate::membership::status_update::{Finding, StatusUpdate};

fn peer(id: u64) -> Peer {
    let addr = SocketAddr::from(([10, 0, (id >> 8) as u8, id as u8], 7900));
    Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: id }
}

/// The detector of member 0, with a list of the other members and a clock that the test moves.
struct DetectorBench {
    detector: Detector,
    roster: Roster,
    rng: Xoshiro256PlusPlus,
    now: Time,
}

impl DetectorBench {
    fn new(others: u64) -> Self {
        let mut rng = Xoshiro256PlusPlus::seed_from_u64(1);
        let mut roster = Roster::new(NodeId(0));
        for id in 1..=others {
            roster.insert(peer(id), MemberState::Reachable, Time::ZERO);
        }
        let mut detector = Detector::new(DetectorSettings::default(), Time::ZERO, &mut rng);
        // The detector starts as if it had already measured fast links.
        detector.prober.links.overall = Some(Rtt::from_sample(Duration::from_millis(1)));
        Self { detector, roster, rng, now: Time::ZERO }
    }

    fn receive(&mut self, from: u64, probe: Probe) {
        self.detector.note_message(self.now);
        self.detector.receive(self.now, peer(from), probe, &self.roster);
    }

    /// Runs until `until`, with every wake-up on time. A member answers each ping at once if `answers` says so.
    /// `report` gives what a helper reports of a suspect: the probes sent and answered.
    fn run(
        &mut self,
        until: Time,
        answers: impl Fn(NodeId) -> bool,
        report: impl Fn(NodeId, NodeId) -> Option<(u8, u8)>,
    ) -> Vec<DetectorAction> {
        let mut acts = Vec::new();
        while self.detector.next_wake() <= until {
            self.now = self.detector.next_wake();
            self.detector.wake(self.now, &self.roster, &mut self.rng);
            while self.detector.has_actions() {
                for act in self.detector.take_actions() {
                    acts.push(act);
                    if let DetectorAction::PublishFailure { peer, finding, witnesses } = act {
                        let (subject, generation, by) = (peer.id, peer.generation, NodeId(0));
                        let update = StatusUpdate { subject, generation, turn: 1, finding, by, witnesses };
                        self.roster.apply_update(&update, self.now);
                        self.detector.forget(peer.id);
                    }
                    let DetectorAction::SendProbe { to, probe } = act else { continue };
                    match probe {
                        Probe::Ping { number, .. } if answers(to.id) => {
                            self.receive(to.id.0, Probe::Pong { number, suspicion: None });
                        }
                        Probe::Ask { suspicion_number: case, suspect: accused, .. } => {
                            if let Some(seen) = report(to.id, accused.id) {
                                self.receive(
                                    to.id.0,
                                    Probe::Report {
                                        suspicion_number: case,
                                        suspect: seen,
                                        requester: (6, 6),
                                        is_refused: false,
                                    },
                                );
                            }
                        }
                        _ => {}
                    }
                }
            }
        }
        acts
    }
}

fn after(millis: u64) -> Time {
    Time::ZERO + Duration::from_millis(millis)
}

fn confirmed_failures(acts: &[DetectorAction]) -> Vec<(NodeId, Finding)> {
    acts.iter()
        .filter_map(|act| match act {
            DetectorAction::PublishFailure { peer, finding, .. } => Some((peer.id, *finding)),
            _ => None,
        })
        .collect()
}

#[test]
fn a_successor_that_sends_no_heartbeats_is_probed_each_interval() {
    let mut bench = DetectorBench::new(20);
    let acts = bench.run(after(10_000), |_| true, |_, _| None);
    let pings: Vec<_> = acts
        .iter()
        .filter_map(|act| if let DetectorAction::SendProbe { to, .. } = act { Some(to.id) } else { None })
        .collect();
    assert!((21..=23).contains(&pings.len()), "{pings:?}");
    assert!(pings.iter().all(|id| *id == pings[0]), "always the same one: {pings:?}");
    assert!(acts.iter().all(|act| matches!(act, DetectorAction::SendProbe { .. })), "{acts:?}");
}

#[test]
fn a_silent_member_is_suspected_and_then_confirmed_by_helpers() {
    let mut bench = DetectorBench::new(20);
    let dead = bench.roster.successors().next().expect("there are others").0;
    let acts = bench.run(after(2_000), |id| id != dead, |_, _| Some((3, 0)));
    assert_eq!(bench.detector.counters.probes_failed, 1);
    assert_eq!(confirmed_failures(&acts), [(dead, Finding::Silent)]);
    assert!(bench.now <= after(2_000));
}

#[test]
fn in_poor_health_only_a_long_silence_starts_a_suspicion() {
    let mut bench = DetectorBench::new(20);
    let dead = bench.roster.successors().next().expect("there are others").0;
    bench.roster.get(dead).expect("it is present").note_heard(after(1));
    let mut accused = None;
    for millis in (100..20_000).step_by(100) {
        bench.detector.prober.health.worsen(8);
        let acts = bench.run(after(millis), |id| id != dead, |_, _| Some((3, 0)));
        accused = accused.or((!confirmed_failures(&acts).is_empty()).then_some(millis));
    }
    assert!(accused.is_some_and(|millis| (10_000..17_000).contains(&millis)), "{accused:?}");
}

#[test]
fn poor_health_ends_although_no_member_answers() {
    let mut bench = DetectorBench::new(20);
    bench.detector.prober.health.worsen(8);
    for second in 1..=9 {
        bench.run(after(second * 1_000), |_| false, |_, _| None);
        bench.detector.remove_outdated(bench.now, &bench.roster);
    }
    assert_eq!(bench.detector.health().score(), 0);
}

#[test]
fn failure_traffic_stays_within_its_rate_limit() {
    let mut bench = DetectorBench::new(20);
    let ask = |case| Probe::Ask { suspicion_number: case, suspect: peer(2), probes: 3, wait_ms: 10, is_quick: false };
    bench.receive(1, ask(1));
    assert!(bench.detector.has_actions(), "it helps");
    bench.detector.take_actions();
    for _ in 0..10 * FAILURE_DATAGRAMS_AT_ONCE {
        bench.detector.count_failure_datagram(bench.now);
    }
    bench.receive(1, ask(2));
    assert!(!bench.detector.has_actions());
    assert!(bench.detector.is_failure_limit_reached(after(1_000)));
    assert!(!bench.detector.is_failure_limit_reached(after(1_100)), "one second makes up for any excess");
}

#[test]
fn a_member_that_others_reach_is_suspected_but_not_reported() {
    let mut bench = DetectorBench::new(20);
    let cut = bench.roster.successors().next().expect("there are others").0;
    let acts = bench.run(after(5_000), |id| id != cut, |_, _| Some((6, 6)));
    assert!(acts.contains(&DetectorAction::Suspect(cut)));
    assert_eq!(confirmed_failures(&acts), []);
    let acts = bench.run(after(8_000), |_| true, |_, _| None);
    assert!(acts.contains(&DetectorAction::Clear(cut)), "it answers us again");
}

#[test]
fn a_member_that_misses_fifteen_probes_in_a_row_is_not_avoided() {
    let mut bench = DetectorBench::new(20);
    let lossy = bench.roster.successors().next().expect("there are others").0;
    let probes = std::cell::Cell::new(0);
    let answers = |id| id != lossy || probes.replace(probes.get() + 1) >= 15;
    let acts = bench.run(after(5_000), answers, |_, _| Some((6, 6)));
    assert_eq!(bench.detector.counters.suspicions_cleared, 1);
    assert!(!acts.contains(&DetectorAction::Suspect(lossy)));
}

#[test]
fn a_member_that_is_cut_off_reports_no_other() {
    let mut bench = DetectorBench::new(20);
    let acts = bench.run(after(10_000), |_| false, |_, _| None);
    assert_eq!(confirmed_failures(&acts), []);
    assert!(acts.contains(&DetectorAction::CutOff(true)));
    bench.detector.note_message(bench.now);
    assert_eq!(bench.detector.take_actions(), [DetectorAction::CutOff(false)]);
}

#[test]
fn a_member_that_was_cut_off_clears_all_suspects_at_once() {
    for cut_ms in (6_000..10_000).step_by(250) {
        let mut bench = DetectorBench::new(4);
        bench.run(after(cut_ms), |_| false, |_, _| None);
        bench.detector.note_message(bench.now);
        bench.run(bench.now, |_| true, |_, _| None);
        assert_eq!(bench.detector.suspicions.suspects.iter().count(), 0, "after {cut_ms} ms");
    }
}

#[test]
fn the_only_other_member_is_found_silent_without_helpers() {
    let mut bench = DetectorBench::new(1);
    let acts = bench.run(after(5_000), |_| false, |_, _| None);
    assert_eq!(confirmed_failures(&acts).first(), Some(&(NodeId(1), Finding::Silent)));
}

#[test]
fn a_pause_is_waited_out_once_for_dead_neighbours_although_the_observer_stalls() {
    let mut bench = DetectorBench::new(20);
    bench.detector.prober.settings.machine_pause = Duration::from_secs(10);
    let dead: Vec<_> = bench.roster.successors().take(2).map(|(id, _)| id).collect();
    let acts = bench.run(after(9_000), |id| !dead.contains(&id), |_, _| Some((6, 0)));
    assert_eq!(confirmed_failures(&acts), []);
    bench.detector.handle_stall(bench.now, STALL_MIN, &bench.roster);
    let acts = bench.run(after(12_000), |id| !dead.contains(&id), |_, _| Some((6, 0)));
    assert_eq!(confirmed_failures(&acts).len(), 2);
}

#[test]
fn a_stall_discards_unanswered_probes() {
    let mut bench = DetectorBench::new(20);
    // The first round sends its probe. Then the process stalls for two seconds, in which no answer is read.
    bench.now = bench.detector.next_wake();
    bench.detector.wake(bench.now, &bench.roster, &mut bench.rng);
    bench.now = bench.now + Duration::from_secs(2);
    bench.detector.wake(bench.now, &bench.roster, &mut bench.rng);
    let acts = bench.detector.take_actions();
    assert!(!acts.iter().any(|act| matches!(act, DetectorAction::Suspect(_))), "{acts:?}");
    assert_eq!(bench.detector.counters.stalls, 1);
    let until = bench.now + Duration::from_secs(5);
    let acts = bench.run(until, |_| true, |_, _| None);
    assert!(!acts.iter().any(|act| matches!(act, DetectorAction::Suspect(_))), "{acts:?}");
}

#[test]
fn a_long_stall_ends_suspicions_and_indirect_probes() {
    let mut bench = DetectorBench::new(20);
    let dead = bench.roster.successors().next().expect("there are others").0;
    let (accused, accuser) = (peer(19), peer(20));
    bench.run(after(2_000), |id| id != dead, |_, _| None);
    bench.detector.receive(
        bench.now,
        accuser,
        Probe::Ask { suspicion_number: 1, suspect: accused, probes: 6, wait_ms: 300, is_quick: false },
        &bench.roster,
    );
    assert!(matches!(bench.detector.queue_lengths(), (_, 1.., 1)), "{:?}", bench.detector.queue_lengths());
    bench.detector.handle_stall(bench.now, Duration::from_secs(1), &bench.roster);
    assert!(matches!(bench.detector.queue_lengths(), (_, 0, 0)), "{:?}", bench.detector.queue_lengths());
    // The suspect is probed again, and a new suspicion begins.
    let until = bench.now + Duration::from_secs(2);
    assert_eq!(confirmed_failures(&bench.run(until, |id| id != dead, |_, _| Some((3, 0)))), [(dead, Finding::Silent)]);
}

#[test]
fn a_suspicion_outlasts_one_short_stall_but_not_a_second_one() {
    let mut bench = DetectorBench::new(20);
    let dead = bench.roster.successors().next().expect("there are others").0;
    bench.run(after(2_000), |id| id != dead, |_, _| None);
    for is_open in [true, false] {
        bench.detector.handle_stall(bench.now, Duration::from_millis(400), &bench.roster);
        assert_eq!(bench.detector.has_suspicion(dead), is_open);
    }
}

#[test]
fn a_run_of_dead_neighbours_is_found_in_growing_steps() {
    let mut bench = DetectorBench::new(40);
    let dead: BTreeSet<_> = bench.roster.successors().take(7).map(|(id, _)| id).collect();
    let begin = bench.detector.next_wake();
    let acts = bench.run(
        begin + Duration::from_millis(650),
        |id| !dead.contains(&id),
        |_, of| Some(if dead.contains(&of) { (4, 0) } else { (4, 4) }),
    );
    let found: BTreeSet<_> = confirmed_failures(&acts).into_iter().map(|(id, _)| id).collect();
    assert_eq!(found, dead, "all seven, in less time than three attempts take");
}

#[test]
fn on_clean_links_the_first_lost_probe_makes_a_member_probe_further() {
    for (ratio, looked_at) in [(0.99, 5), (0.8, 1)] {
        let mut bench = DetectorBench::new(40);
        bench.detector.prober.answer_ratio = AnswerRatio::with_ratio(ratio);
        let dead = bench.roster.successors().next().expect("there are others").0;
        let begin = bench.detector.next_wake();
        let acts = bench.run(begin + Duration::from_millis(200), |id| id != dead, |_, _| None);
        let pinged = acts.iter().filter_map(|act| match act {
            DetectorAction::SendProbe { to, probe: Probe::Ping { .. } } => Some(to.id),
            _ => None,
        });
        assert_eq!(pinged.collect::<BTreeSet<_>>().len(), looked_at, "where {ratio} are answered");
        assert!(acts.iter().all(|act| matches!(act, DetectorAction::SendProbe { .. })), "{acts:?}");
    }
}

#[test]
fn requests_for_indirect_probes_above_the_limit_are_counted() {
    let mut bench = DetectorBench::new(3);
    for case in 0..INDIRECT_PROBES_MAX as u32 + 10 {
        bench.receive(
            1,
            Probe::Ask { suspicion_number: case, suspect: peer(2), probes: 3, wait_ms: 80, is_quick: false },
        );
    }
    assert_eq!(bench.detector.queue_lengths().2, INDIRECT_PROBES_MAX);
    assert_eq!(bench.detector.counters.indirect_probes_limited, 10);
    assert!(bench.detector.queue_lengths().0 <= AWAITED_MAX);
}

/// A member that knows only slow links must still get the reports of its helpers.
#[test]
fn a_helper_reports_even_if_the_requester_has_long_timeouts() {
    let mut bench = DetectorBench::new(20);
    let wait = TIMEOUT_MAX;
    let wait_ms = wait.as_millis() as u16;
    bench.receive(1, Probe::Ask { suspicion_number: 7, suspect: peer(2), probes: 6, wait_ms, is_quick: false });
    let reported = wait / 3 * 5 + wait;
    assert!(reported > PROBE_REPORT_KEPT);
    let mut acts = Vec::new();
    for second in 1..=reported.as_secs() + 1 {
        acts.extend(bench.run(after(second * 1_000), |id| id != NodeId(2), |_, _| None));
        bench.detector.remove_outdated(bench.now, &bench.roster);
    }
    let report = Probe::Report { suspicion_number: 7, suspect: (6, 0), requester: (6, 6), is_refused: false };
    assert!(acts.contains(&DetectorAction::SendProbe { to: peer(1), probe: report }), "{acts:?}");
    bench.detector.remove_outdated(bench.now + PROBE_REPORT_KEPT, &bench.roster);
    assert_eq!(bench.detector.queue_lengths().2, 0, "the result is dropped later");
}

#[test]
fn awaited_probes_and_suspicions_are_limited() {
    let mut bench = DetectorBench::new(SUSPICIONS_MAX as u64 * 2);
    for id in 1..=SUSPICIONS_MAX as u64 * 2 {
        bench.detector.begin_final_check(bench.now, NodeId(id), &bench.roster, &mut bench.rng);
    }
    assert_eq!(bench.detector.queue_lengths().1, SUSPICIONS_MAX);
    assert_eq!(bench.detector.counters.suspicions_limited, SUSPICIONS_MAX as u64);
    for _ in 0..AWAITED_MAX + 10 {
        bench.detector.prober.send_ping(bench.now, peer(1), ProbePurpose::Attempt(None));
    }
    assert_eq!(bench.detector.queue_lengths().0, AWAITED_MAX);
}

#[test]
fn an_unexpected_answer_changes_nothing() {
    let mut bench = DetectorBench::new(3);
    bench.receive(1, Probe::Pong { number: 77, suspicion: None });
    bench
        .receive(1, Probe::Report { suspicion_number: 9, suspect: (255, 255), requester: (0, 255), is_refused: false });
    assert!(!bench.detector.has_actions());
    assert_eq!(bench.detector.counters.probes_answered, 0);
}

fn asked(acts: &[DetectorAction]) -> Vec<u64> {
    acts.iter()
        .filter_map(|act| match act {
            DetectorAction::SendProbe { to, probe: Probe::Ask { .. } } => Some(to.id.0),
            _ => None,
        })
        .collect()
}

#[test]
fn while_a_link_stays_cut_the_helpers_are_seldom_asked() {
    let mut bench = DetectorBench::new(20);
    let cut = bench.roster.successors().next().expect("there are others").0;
    let acts = bench.run(after(3_000), |id| id != cut, |_, _| Some((6, 6)));
    let helpers = bench.detector.prober.settings.indirect_probes;
    assert!(asked(&acts).len() >= helpers);
    let acts = bench.run(after(120_000), |id| id != cut, |_, _| Some((6, 6)));
    // Each further suspicion asks only the helper that has reached the member before.
    assert!((5..=20).contains(&asked(&acts).len()), "{:?}", asked(&acts));
    assert!(acts.iter().all(|act| !matches!(act, DetectorAction::PublishFailure { .. })));
}

#[test]
fn a_member_that_dies_behind_a_cut_link_is_still_confirmed() {
    let mut bench = DetectorBench::new(20);
    let cut = bench.roster.successors().next().expect("there are others").0;
    bench.run(after(5_000), |id| id != cut, |_, _| Some((6, 6)));
    let acts = bench.run(after(20_000), |id| id != cut, |_, _| Some((6, 0)));
    assert_eq!(confirmed_failures(&acts), [(cut, Finding::Silent)]);
}

#[test]
fn a_reported_member_is_probed_again_each_period() {
    let mut bench = DetectorBench::new(20);
    let far = bench.roster.successors().nth(9).expect("there are others").0;
    bench.detector.probe_now(bench.now, far, &bench.roster);
    let acts = bench.run(after(3_000), |id| id != far, |_, accused| (accused == far).then_some((6, 0)));
    assert_eq!(confirmed_failures(&acts), [(far, Finding::Silent)]);
    let acts = bench.run(after(7_000), |_| true, |_, _| None);
    let probes = acts.iter().filter(|act| matches!(act, DetectorAction::SendProbe { to, .. } if to.id == far));
    assert!(probes.count() >= 4, "{acts:?}");
}

#[test]
fn a_member_is_reached_only_if_a_quarter_of_its_probes_is_answered() {
    let is_reached = |answering: u64| {
        let mut bench = DetectorBench::new(40);
        bench.detector.begin_reach_check(bench.now);
        let [_, late] = [3_000, 4_000].map(|ms| bench.run(after(ms), |id| id.0 <= answering, |_, _| Some((4, 4))));
        late.iter().any(|act| matches!(act, DetectorAction::ReachedByOthers { .. }))
    };
    assert_eq!([0, 4, 20, 40].map(is_reached), [false, false, true, true]);
}

#[test]
fn a_hello_gives_the_first_timeout_of_a_link() {
    let mut bench = DetectorBench::new(20);
    bench.detector.prober.links.overall = None;
    let id = NodeId(3);
    assert_eq!(bench.detector.prober.timeout(id), FIRST_TIMEOUT);
    bench.now = after(1_000);
    bench.detector.note_hello_rtt(bench.now, id, Duration::from_millis(900));
    assert_eq!(bench.detector.prober.timeout(id), FIRST_TIMEOUT, "that was no round trip");
    bench.detector.note_hello_rtt(bench.now, id, Duration::from_millis(2));
    let least = bench.detector.prober.settings.probe_timeout;
    assert_eq!((bench.detector.prober.timeout(id), bench.detector.prober.timeout(NodeId(4))), (least, least * 3 / 2));
    bench.detector.note_hello_rtt(bench.now, id, Duration::from_millis(200));
    assert_eq!(bench.detector.prober.timeout(id), least, "probes are more exact");
}

#[test]
fn answers_of_an_unreachable_member_do_not_change_its_timeout() {
    let mut bench = DetectorBench::new(20);
    let id = NodeId(3);
    let before = bench.detector.prober.timeout(id);
    let finding = Finding::Silent;
    let generation = peer(id.0).generation;
    let update = StatusUpdate { subject: id, generation, turn: 1, finding, by: NodeId(1), witnesses: 3 };
    bench.roster.apply_update(&update, bench.now);
    bench.now = after(1_000);
    let ask = |bench: &mut DetectorBench| {
        let probe = bench.detector.prober.send_ping(bench.now, peer(id.0), ProbePurpose::Attempt(None));
        bench.now = bench.now + Duration::from_millis(90);
        probe.number
    };
    let number = ask(&mut bench);
    bench.receive(id.0, Probe::Pong { number, suspicion: None });
    assert_eq!(bench.detector.prober.timeout(id), before, "it may have stalled");
    let number = ask(&mut bench);
    bench.roster.apply_update(&StatusUpdate { turn: 2, finding: Finding::Clear, ..update }, bench.now);
    bench.receive(id.0, Probe::Pong { number, suspicion: None });
    assert_eq!(bench.detector.prober.timeout(id), before, "its answer comes after the report that it is back");
    bench.now = bench.now + Duration::from_millis(1);
    let number = ask(&mut bench);
    bench.receive(id.0, Probe::Pong { number, suspicion: None });
    assert_ne!(bench.detector.prober.timeout(id), before, "from now on its answers count");
}

/// Runs the suspicion of a member that is silent for a while and then answers. Each helper first reports one answer to
/// six probes, and from then on what `later` says. Returns the detector, the suspect, and the actions after the
/// silence.
fn after_silence(later: (u8, u8)) -> (DetectorBench, NodeId, Vec<DetectorAction>) {
    let mut bench = DetectorBench::new(20);
    let acts = bench.run(after(1_000), |_| true, |_, _| None);
    let observed =
        acts.iter().find_map(|act| if let DetectorAction::SendProbe { to, .. } = act { Some(to.id) } else { None });
    let observed = observed.expect("the successor is probed");
    let begin = bench.now;
    bench.detector.quick_checks.suspend(begin);
    bench.run(begin + Duration::from_millis(910), |id| id != observed, |_, _| None);
    assert_eq!(bench.detector.counters.suspicions, 1, "no helper has reported yet");
    let asked = std::cell::RefCell::new(BTreeSet::new());
    let report = |by, _| Some(if asked.borrow_mut().insert(by) { (6, 1) } else { later });
    let acts = bench.run(begin + Duration::from_millis(3_000), |_| true, report);
    (bench, observed, acts)
}

#[test]
fn a_silence_that_ends_is_not_packet_loss() {
    let (bench, _, acts) = after_silence((6, 6));
    assert!(confirmed_failures(&acts).is_empty(), "{acts:?}");
    let counts = &bench.detector.counters;
    assert_eq!((counts.suspicions_restarted, counts.suspicions_cleared), (1, 1));
}

#[test]
fn a_member_that_keeps_answering_seldom_is_lossy() {
    let (bench, observed, acts) = after_silence((12, 1));
    assert_eq!(confirmed_failures(&acts), [(observed, Finding::Lossy)]);
    assert_eq!(bench.detector.counters.suspicions_restarted, 1);
}

#[test]
fn a_member_that_answered_and_is_silent_again_is_lossy() {
    let (_, observed, acts) = after_silence((12, 0));
    assert_eq!(confirmed_failures(&acts), [(observed, Finding::Lossy)], "it may not refute that itself");
}

/// Tells the detector that the host of a member has no process at its port.
fn refuse(bench: &mut DetectorBench, id: u64) {
    let (now, addr) = (bench.now, peer(id).addr);
    bench.detector.on_port_closed(now, addr, &[NodeId(id)], &bench.roster, &mut bench.rng);
}

/// The helpers that were asked about a suspect, and the number of the suspicion.
fn suspicions_asked(acts: &[DetectorAction]) -> Vec<(u64, u32)> {
    let asked = acts.iter().filter_map(|act| match act {
        DetectorAction::SendProbe { to, probe: Probe::Ask { suspicion_number, .. } } => {
            Some((to.id.0, *suspicion_number))
        }
        _ => None,
    });
    asked.collect()
}

#[test]
fn a_closed_port_that_all_helpers_confirm_needs_no_further_waiting() {
    let mut bench = DetectorBench::new(20);
    bench.now = after(10);
    refuse(&mut bench, 5);
    let helpers = suspicions_asked(&bench.detector.take_actions());
    assert_eq!(helpers.len(), DetectorSettings::default().indirect_probes);
    for (count, (helper, suspicion)) in helpers.into_iter().enumerate() {
        assert!(bench.run(after(10), |_| false, |_, _| None).iter().all(|act| !is_failure(act)), "{count} are too few");
        let report =
            Probe::Report { suspicion_number: suspicion, suspect: (1, 0), requester: (1, 0), is_refused: true };
        bench.receive(helper, report);
    }
    let acts = bench.run(after(10), |_| false, |_, _| None);
    assert_eq!(confirmed_failures(&acts), [(NodeId(5), Finding::Refused)]);
}

fn is_failure(act: &DetectorAction) -> bool {
    matches!(act, DetectorAction::PublishFailure { .. })
}

#[test]
fn one_member_that_is_refused_while_others_are_not_accuses_nobody() {
    let mut bench = DetectorBench::new(20);
    bench.now = after(10);
    refuse(&mut bench, 5);
    let acts = bench.run(after(3_000), |id| id != NodeId(5), |_, _| Some((6, 6)));
    assert_eq!(confirmed_failures(&acts), []);
}

#[test]
fn in_a_cluster_of_two_a_closed_port_is_enough() {
    let mut bench = DetectorBench::new(1);
    bench.now = after(10);
    refuse(&mut bench, 1);
    let acts = bench.run(after(10), |_| false, |_, _| None);
    assert_eq!(confirmed_failures(&acts), [(NodeId(1), Finding::Refused)]);
}

#[test]
fn a_helper_that_is_refused_reports_at_once_and_asks_nobody() {
    let mut bench = DetectorBench::new(20);
    bench.now = after(10);
    bench.receive(3, Probe::Ask { suspicion_number: 7, suspect: peer(5), probes: 3, wait_ms: 80, is_quick: false });
    bench.detector.take_actions();
    refuse(&mut bench, 5);
    let acts = bench.detector.take_actions();
    let [DetectorAction::SendProbe { to, probe: Probe::Report { suspicion_number: 7, is_refused: true, .. } }] =
        acts[..]
    else {
        panic!("{acts:?}")
    };
    assert_eq!(to.id, NodeId(3));
}

#[test]
fn doubts_cause_at_most_ten_probes_a_second() {
    let mut bench = DetectorBench::new(20);
    let mut probes = 0;
    for millis in 0..1_000 {
        bench.now = after(millis);
        bench.detector.doubt(bench.now, NodeId(5), &bench.roster);
        for act in bench.detector.take_actions() {
            if let DetectorAction::SendProbe { to, probe: Probe::Ping { number, .. } } = act {
                probes += 1;
                bench.receive(to.id.0, Probe::Pong { number, suspicion: None });
            }
        }
    }
    assert_eq!(probes, 10);
    assert_eq!((bench.detector.counters.doubts, bench.detector.counters.doubts_limited), (1_000, 990));
}

#[test]
fn heartbeats_are_limited_and_end_when_nothing_arrives() {
    for (every_ms, expected) in [(0, HEARTBEATS_MAX), (400, 2)] {
        let mut bench = DetectorBench::new(20);
        let heartbeats = Some(crate::wire::HeartbeatRequest { every_ms, count: u8::MAX });
        bench.receive(1, Probe::Ping { number: 1, suspicion: None, heartbeats });
        bench.run(after(10_000), |_| false, |_, _| None);
        assert_eq!(bench.detector.counters.heartbeats_sent, u64::from(expected), "every {every_ms} ms");
    }
}

#[test]
fn a_helper_that_has_reported_long_ago_suspects_a_closed_port_itself() {
    let mut bench = DetectorBench::new(20);
    bench.receive(3, Probe::Ask { suspicion_number: 7, suspect: peer(5), probes: 3, wait_ms: 20, is_quick: true });
    bench.run(after(1_000), |_| true, |_, _| None);
    refuse(&mut bench, 5);
    assert!(bench.detector.has_suspicion(NodeId(5)));
}

/// Runs without any answers for some seconds. The process stalls after each of them.
fn run_with_stalls(bench: &mut DetectorBench, seconds: u32, stall: Duration) -> Vec<DetectorAction> {
    let mut acts = Vec::new();
    for _ in 0..seconds {
        acts.extend(bench.run(bench.now + Duration::from_secs(1), |_| false, |_, _| None));
        bench.now = bench.detector.next_wake() + stall;
        bench.detector.wake(bench.now, &bench.roster, &mut bench.rng);
    }
    acts
}

#[test]
fn a_member_that_stalls_often_still_finds_itself_cut_off() {
    for (others, is_cut_off) in [(1, false), (2, true), (20, true)] {
        let mut bench = DetectorBench::new(others);
        run_with_stalls(&mut bench, 16, STALL_MIN);
        assert_eq!(bench.detector.connectivity().is_cut_off(), is_cut_off, "with {others} others");
    }
}

#[test]
fn the_time_of_own_stalls_is_no_silence_of_the_others() {
    let mut bench = DetectorBench::new(2);
    run_with_stalls(&mut bench, 3, Duration::from_secs(60));
    assert!(!bench.detector.connectivity().is_cut_off());
}

#[test]
fn the_last_member_reports_closed_ports_although_it_stalls() {
    let mut bench = DetectorBench::new(3);
    bench.detector.prober.health.worsen(8);
    // After a long stall, the errors that have waited come before the wake-up.
    bench.now = after(60_000);
    (1..=3).for_each(|id| refuse(&mut bench, id));
    bench.detector.wake(bench.now, &bench.roster, &mut bench.rng);
    let acts = run_with_stalls(&mut bench, 3, STALL_MIN);
    assert_eq!(confirmed_failures(&acts), [1, 2, 3].map(|id| (NodeId(id), Finding::Refused)));
}

#[test]
fn a_member_that_was_nearly_alone_is_not_cut_off_when_others_appear() {
    let mut bench = DetectorBench::new(1);
    run_with_stalls(&mut bench, 30, STALL_MIN);
    for id in 2..=3 {
        bench.roster.insert(peer(id), MemberState::Reachable, bench.now);
    }
    run_with_stalls(&mut bench, 1, STALL_MIN);
    assert!(!bench.detector.connectivity().is_cut_off());
}
