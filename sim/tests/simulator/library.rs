//! Scenarios of the library with the seeds or settings that have shown a bug. `.ci/scenarios` runs all with seed 1.

use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::{Expect, Scenario, library};
use tidings_sim::sweep;

const SEED: u64 = 1;

#[track_caller]
fn must_hold_with(scenario: &Scenario, seeds: impl IntoIterator<Item = u64>) {
    let failed: Vec<_> =
        seeds.into_iter().filter(|seed| !run(scenario, *seed, RunOptions::default()).is_pass()).collect();
    assert_eq!(failed, [0; 0]);
}

/// A scenario with a further limit, for a bug that delays only a few seeds, and so does not move a median.
fn with_limit(mut scenario: Scenario, figure: &str, limit: f64) -> Scenario {
    scenario.expect.push(Expect::at_most(figure, limit));
    scenario
}

/// In some seeds, a member begins its roll call late, and the others report most of the lost ones meanwhile.
#[test]
fn the_small_side_of_a_cut_avoids_the_lost_members_in_each_of_50_seeds() {
    must_hold_with(&with_limit(library::scenario("small-side").unwrap(), "avoided_all_ms", 8_000.0), 1..=50);
}

/// In some seeds, the late member observes a lost one. In the last, the founder has just been alone.
#[test]
fn a_member_that_learns_of_a_partition_late_declares_none_down() {
    must_hold_with(&library::scenario("late-reports").unwrap(), (900_100..900_130).chain([910_187]));
}

/// In these seeds, foca finds the cut first, so a link check is under way when the observer's probes fail.
#[test]
fn a_link_check_does_not_delay_the_cut_check_of_a_suspect() {
    // The next probe comes within eleven heartbeat intervals, or 4.95 s. The 16 probes of the cut check take 0.51 s.
    let scenario = with_limit(library::scenario("one-link-cut-one-way").unwrap(), "cut_avoided_after_max_ms", 5_500.0);
    must_hold_with(&scenario, [930_011, 930_016, 930_042, 930_049]);
}

/// In this seed, twelve helpers that are drawn without regard to zones all miss the one that reaches both sides.
#[test]
fn a_third_zone_has_a_helper_when_two_have_lost_each_other() {
    must_hold_with(&library::scenario("zones-cut").unwrap(), [950_017]);
}

/// In this seed, the machine that falls silent has just paused twice, and answered no probe in between.
#[test]
fn two_pauses_do_not_delay_the_report_of_a_crash() {
    must_hold_with(&library::scenario("pause-allowed").unwrap(), [950_004]);
}

/// In these seeds, the evidence is enough, but further helpers still probe when the time of the suspicion is over.
#[test]
fn a_suspicion_stays_open_for_the_helpers_that_it_asks_late() {
    let scenario = with_limit(library::scenario("slow-waves-then-dead").unwrap(), "detect_last_max_ms", 5_000.0);
    must_hold_with(&scenario, [971_241, 971_528]);
}

/// The new round trip lies between the quick timeout and the usual one, so it does not count as a latency spike.
#[test]
fn a_quick_check_does_not_report_a_slow_member_again() {
    let text = library::text("latency-step-of-one").unwrap();
    let limited = |scenario| with_limit(scenario, "well_out_max_s", 1.0);
    must_hold_with(&limited(Scenario::parse(&text.replace("150ms", "32ms"), "a small step").unwrap()), [7, 16, 22]);
    let point = [("probe_timeout".into(), "400ms".into())];
    must_hold_with(&limited(sweep::at_point(text, "a long timeout", &point).unwrap()), [900_004]);
}

/// In this seed, a deaf member tells its program of four reports a millisecond after the cut has ended.
#[test]
fn a_member_that_was_deaf_a_moment_ago_is_no_healthy_reporter() {
    must_hold_with(&library::scenario("deaf-pair").unwrap(), [930_002]);
}

/// The median is zero, so the baseline cannot guard this figure.
#[test]
fn views_are_wrong_for_at_most_a_twentieth_of_the_time_of_the_lies() {
    must_hold_with(&with_limit(library::scenario("liar").unwrap(), "wrong_view_node_s", 30.0), [SEED]);
}

#[test]
fn with_plain_foca_a_member_that_was_isolated_misleads_the_others() {
    let outcome = run(&library::scenario("isolated-and-returned-foca").unwrap(), SEED, RunOptions::default());
    assert!(outcome.figures["false_downs_at_healthy"] > 0.0);
}

#[test]
fn loss_between_regions_delays_changes_abroad_and_leaves_each_region_alone() {
    for loss in ["60%", "100%"] {
        let point = [("regions.loss", loss), ("topology.nodes", "12")].map(|(path, value)| (path.into(), value.into()));
        let text = library::text("regions-lossy").expect("it is in the library");
        let scenario = sweep::at_point(text, "regions-lossy", &point).expect("it is valid");
        let outcome = run(&scenario, SEED, RunOptions::default());
        assert!(outcome.is_pass() && outcome.figures["arrival_everywhere_max_ms"] > 1_000.0, "{outcome:#?}");
        assert_eq!(outcome, run(&scenario, SEED, RunOptions::default()));
    }
}
