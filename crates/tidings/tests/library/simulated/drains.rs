//! A drain ends only when no request is on its way, and nothing endless holds it.

use tidings::registry::OPEN_CALLS_WAIT_MAX;
use tidings::simulation::Simulation;
use tidings::{Outcome, Selector};
use tokio::time::timeout;

use super::{cluster_of, idle, listed, secs};

fn shop_and_till() -> Simulation {
    let mut simulation = cluster_of(&["shop"], idle);
    simulation.host("till", listed);
    simulation.settle();
    simulation
}

#[test]
fn a_drain_waits_for_the_call_of_a_caller_that_has_picked_the_instance() {
    for name in ["shop", "till"] {
        let mut simulation = shop_and_till();
        let (caller, till) = (simulation.member(name), simulation.member("till"));
        simulation.run_on(name, async move {
            // This client is dropped at once, but its call goes on.
            let pick = caller.service("web").with_selector(Selector::new()).pick().unwrap();
            till.begin_drain(secs(30)).unwrap();
            assert!(timeout(OPEN_CALLS_WAIT_MAX * 3 / 4, till.gate().closed()).await.is_err(), "{name}");
            pick.finish(Outcome::Succeeded);
            assert!(till.drain(secs(30)).await.unwrap().is_clean());
        });
    }
}

#[test]
fn a_call_that_never_ends_is_no_failure_of_the_drain() {
    let mut simulation = shop_and_till();
    let (shop, till) = (simulation.member("shop"), simulation.member("till"));
    let _pick = simulation.run_on("shop", async move { shop.service("web").pick().unwrap() });
    let drained = simulation.run_on("till", async move { till.drain(secs(30)).await.unwrap() });
    assert!(drained.is_clean() && drained.confirmed == 1, "{drained:?}");
    assert!(drained.confirmed_after >= OPEN_CALLS_WAIT_MAX, "{drained:?}");
}
