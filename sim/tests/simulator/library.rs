//! Runs a few scenarios of the library with one seed each, on every push. `tidings-sim run all` runs the whole library.

use tidings_sim::run::{RunOptions, run};
use tidings_sim::scenario::{Scenario, library};
use tidings_sim::sweep;

/// The seed that every push tries.
const SEED: u64 = 1;

#[track_caller]
fn must_hold(name: &str) {
    println!("tidings-sim run {name} --seed {SEED}");
    let scenario = library::as_test(library::scenario(name).expect("the library is well formed"));
    let outcome = run(&scenario, SEED, RunOptions::default());
    let is_known = scenario.known_to_fail.is_some();
    assert!(outcome.is_pass() || is_known, "{:#?}\n{:#?}", outcome.failures, outcome.figures);
}

#[track_caller]
fn must_hold_with(scenario: &Scenario, seeds: impl IntoIterator<Item = u64>) {
    let failed: Vec<_> =
        seeds.into_iter().filter(|seed| !run(scenario, *seed, RunOptions::default()).is_pass()).collect();
    assert_eq!(failed, [0; 0]);
}

#[test]
fn a_crash_is_noticed_by_all() {
    must_hold("single-crash");
}

/// In some seeds, a member begins its roll call late, and the others report most of the lost ones meanwhile.
#[test]
fn the_small_side_of_a_cut_avoids_the_lost_members_in_each_of_50_seeds() {
    must_hold_with(&library::scenario("small-side").unwrap(), 1..=50);
}

/// In some seeds, the late member observes a lost one. In the last, the founder has just been alone.
#[test]
fn a_member_that_learns_of_a_partition_late_declares_none_down() {
    must_hold_with(&library::scenario("late-reports").unwrap(), (900_100..900_130).chain([910_187]));
}

/// In these seeds, foca finds the cut first, so a link check is under way when the observer's probes fail.
#[test]
fn a_link_check_does_not_delay_the_cut_check_of_a_suspect() {
    must_hold_with(&library::scenario("one-link-cut-one-way").unwrap(), [930_011, 930_016, 930_042, 930_049]);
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
    must_hold_with(&library::scenario("slow-waves-then-dead").unwrap(), [971_241, 971_528]);
}

/// The new round trip lies between the quick timeout and the usual one, so it does not count as a latency spike.
#[test]
fn a_quick_check_does_not_report_a_slow_member_again() {
    let text = library::text("latency-step-of-one").unwrap();
    must_hold_with(&Scenario::parse(&text.replace("150ms", "32ms"), "a small step").unwrap(), [7, 16, 22]);
    let point = [("probe_timeout".into(), "400ms".into())];
    must_hold_with(&sweep::at_point(text, "a long timeout", &point).unwrap(), [900_004]);
}

/// In this seed, a deaf member tells its program of four reports a millisecond after the cut has ended.
#[test]
fn a_member_that_was_deaf_a_moment_ago_is_no_healthy_reporter() {
    must_hold_with(&library::scenario("deaf-pair").unwrap(), [930_002]);
}

#[test]
fn with_plain_foca_a_member_that_was_isolated_misleads_the_others() {
    let outcome = run(&library::scenario("isolated-and-returned-foca").unwrap(), SEED, RunOptions::default());
    assert!(outcome.figures["false_downs_at_healthy"] > 0.0);
}

#[test]
fn a_healed_partition_is_one_cluster_again() {
    must_hold("half-split");
    must_hold("three-two-split");
}

#[test]
fn two_clusters_of_one_name_become_one_when_they_meet() {
    must_hold("start-up-split");
}

#[test]
fn a_restart_begins_a_later_generation_whatever_the_clock_says() {
    must_hold("clock-steps");
    must_hold("disk-full");
    must_hold("replaced-at-once");
}

#[test]
fn members_that_pause_again_and_again_are_back_soon() {
    must_hold("sole-instance-pauses");
    must_hold("pauses-together");
    must_hold("whole-service-pauses");
}

#[test]
fn canaries_measure_how_long_gossip_takes() {
    must_hold("canary");
}

#[test]
fn an_address_may_go_from_one_member_to_another() {
    must_hold("address-reused");
}

#[test]
fn large_records_reach_all_members_in_spite_of_loss() {
    must_hold("large-records");
}

#[test]
fn what_arrives_twice_or_late_does_no_harm() {
    must_hold("duplicate-and-reorder");
}

#[test]
fn restarted_members_find_the_others_without_their_seeds() {
    must_hold("seeds-dead");
}

#[test]
fn only_the_member_behind_a_cut_avoids_the_other() {
    must_hold("one-link-cut");
}

#[test]
fn most_of_a_service_is_kept_if_it_crashes_and_gone_if_it_goes() {
    must_hold("mass-drop");
    must_hold("scale-to-zero");
}

#[test]
fn regions_outlast_a_cut_and_the_loss_of_a_gateway_or_a_region() {
    must_hold("regions-cut");
    must_hold("regions-dead-gateway");
    must_hold("regions-one-lost");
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
