//! Random histories of clients at agents. `.ci/run` and `.ci/full` run more seeds.

use tidings_sim::agents::run_histories;

#[test]
fn acknowledged_writes_hold_and_a_seed_repeats_its_history() {
    let histories = run_histories(1, 6);
    for history in &histories {
        assert_eq!(history.violation, None, "seed {}", history.seed);
        assert!(history.acknowledged > 0 && history.faults > 0, "{history:?}");
    }
    assert_eq!(run_histories(1, 2), histories[..2]);
}
