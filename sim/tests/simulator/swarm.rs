//! Runs a few seeds of each experiment, to notice regressions. For hundreds of seeds use `tidings-sim experiment all`.

use tidings_sim::experiment::report::run_seeds;
use tidings_sim::experiment::{ALL, ExperimentOptions};

/// The first seed that every push tries. A machine that searches for bugs uses other seeds.
const FROM: u64 = 1;

/// Runs the experiment `name` with `seeds` seeds. If one fails, the message shows how to replay it.
#[track_caller]
fn must_pass(name: &str, seeds: u64) {
    println!("seeds {FROM} to {}", FROM + seeds - 1);
    let experiment = ALL.iter().find(|experiment| experiment.name == name).expect("the experiment exists");
    let summary = run_seeds(experiment, &ExperimentOptions::default(), FROM, seeds);
    assert!(summary.is_pass(), "{summary}");
    println!("{summary}");
}

#[test]
fn fifty_nodes_join_through_one() {
    must_pass("join", 2);
}

#[test]
fn views_become_equal_in_spite_of_loss() {
    must_pass("converge", 2);
}

#[test]
fn a_late_joiner_learns_every_record() {
    must_pass("late-joiner", 2);
}

#[test]
fn a_healed_partition_loses_nothing_and_brings_nothing_back() {
    must_pass("split", 2);
}

#[test]
fn an_idle_cluster_is_quiet() {
    must_pass("idle", 1);
}

#[test]
fn a_change_reaches_the_last_member_at_once_and_is_sent_a_few_times_only() {
    must_pass("change", 2);
}

#[test]
fn the_instances_of_a_member_are_gone_when_it_has_left() {
    must_pass("leave", 2);
}

#[test]
fn all_others_report_a_crash() {
    must_pass("crash", 2);
}

#[test]
fn a_member_that_starts_again_is_one_member() {
    must_pass("restart", 2);
}

#[test]
fn a_revoked_identity_is_gone_within_a_second() {
    must_pass("revocation", 1);
    must_pass("rule-faults", 20);
}

#[test]
fn equal_seeds_give_equal_runs_with_random_faults() {
    must_pass("determinism", 3);
}
