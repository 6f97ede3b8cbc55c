//! An upper limit for the ejections of members that do not pause. Plain runs would take months to show one a month.
//!
//! Such a member is ejected only after several packets from and to it were lost or late in a row. So these runs force
//! the first of those losses again and again. If no member is ejected, the limit for one trial is multiplied by how
//! often the user's cluster has that many losses in a row.

use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use serde::{Deserialize, Serialize};
use tidings_core::time::Time;

use super::forced_pauses::MEMBER_CALM_FOR;
use super::wishes::HOURS_PER_MONTH;
use crate::figures::statistics::count_below;
use crate::run::trial;
use crate::scenario::Scenario;
use crate::world::link::NetworkLinks;

const TRIALS: u64 = 300;

/// The most losses that are forced. The default settings would report a member after some more.
const LOSSES_MAX: u32 = 12;

/// The losses are chosen so that the limit takes at most this share of the wish. The rest is left for pauses.
const SHARE_OF_WISH: f64 = 0.1;

/// The least wish that is aimed at, in ejections a month.
const WISH_MIN: f64 = 0.1;

/// How many round trips are drawn to find how many fail.
const ROUND_TRIPS: usize = 20_000;
const PROBE_BYTES: usize = 100;

/// A helper's probe takes two round trips: that of the request, and its own.
const ROUND_TRIPS_PER_PROBE: f64 = 2.0;

/// The first forced loss hits a heartbeat in more than one of this many trials. In the others it may be wasted.
const TRIALS_PER_HIT: f64 = 2.0;

/// The least time between two trials.
const APART_MIN: Duration = Duration::from_secs(2);

/// What the runs with forced losses gave.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ForcedLossFigures {
    /// How many packets in a row were lost in each trial.
    pub(super) losses: u32,
    /// How often the user's whole cluster has that many, at most.
    pub(super) per_month: f64,
    pub(super) simulated: u64,
    pub(super) ejections: u64,
}

impl ForcedLossFigures {
    /// `None` if a member was ejected, because fewer losses might then have done that too.
    pub(super) fn ejections_below(&self) -> Option<f64> {
        (self.ejections == 0).then(|| count_below(0) / self.simulated as f64 * self.per_month)
    }
}

/// Forces as few losses as the `wish` needs, in a steady scenario without pauses. The user's cluster sends
/// `packets_per_s`. `None` if losses are not independent or not alike for all members, or if they are too frequent.
pub(super) fn measure(
    scenario: &Scenario,
    packets_per_s: f64,
    wish: f64,
    seed: u64,
) -> Result<Option<ForcedLossFigures>, String> {
    let Some(failing) = failing_share(scenario, seed) else { return Ok(None) };
    let mut all = (1..=LOSSES_MAX).map(|losses| without_ejections(packets_per_s, failing, losses));
    let planned = all.find(|figures| figures.ejections_below() <= Some(wish.max(WISH_MIN) * SHARE_OF_WISH));
    planned.map(|planned| run(scenario, planned, seed)).transpose()
}

fn without_ejections(packets_per_s: f64, failing: f64, losses: u32) -> ForcedLossFigures {
    let packets_per_month = packets_per_s * 3_600.0 * HOURS_PER_MONTH;
    let per_month = packets_per_month * TRIALS_PER_HIT * failing.powi(losses as i32);
    ForcedLossFigures { losses, per_month, simulated: TRIALS, ejections: 0 }
}

fn run(scenario: &Scenario, planned: ForcedLossFigures, seed: u64) -> Result<ForcedLossFigures, String> {
    let heartbeats = scenario.tuning.tuning().detector.probe_interval * 2;
    let apart = APART_MIN.max(heartbeats).max(MEMBER_CALM_FOR / scenario.topology.nodes as u32);
    let ejections = trial::forced_losses(scenario, seed, planned.losses, planned.simulated, apart)?;
    Ok(ForcedLossFigures { ejections, ..planned })
}

/// An upper limit for the share of probes whose answer is lost or late.
fn failing_share(scenario: &Scenario, seed: u64) -> Option<f64> {
    let (network, topology) = (scenario.network(), &scenario.topology);
    let has_queues = network.base.bandwidth.is_some() || topology.network.machine().is_some();
    if network.base.burst.is_some() || has_queues || !topology.pairs.is_empty() {
        return None;
    }
    let losses: Option<Vec<_>> = scenario.timeline.iter().map(|step| step.get_ref().loss).collect();
    let mut links = NetworkLinks::new(&network).ok()?;
    links.set_loss(losses?.iter().map(|loss| loss.0).fold(0.0, f64::max));
    let least_wait = scenario.tuning.tuning().detector.probe_timeout / 2;
    let mut rng = Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut fails = |_: &usize| {
        let [from, to] = [(); 2].map(|()| rng.random_range(0..topology.nodes));
        let zones = network.rtt.len();
        let usual = if zones == 0 { network.round_trip().smoothed } else { network.rtt[from % zones][to % zones].0 };
        let mut one_way = |from, to| links.fate(Time::ZERO, from, to, PROBE_BYTES, &mut rng).delays().next();
        one_way(from, to).zip(one_way(to, from)).is_none_or(|(there, back)| there + back > least_wait.max(usual * 2))
    };
    let failed = (0..ROUND_TRIPS).filter(&mut fails).count();
    Some((count_below(failed as u64) / ROUND_TRIPS as f64 * ROUND_TRIPS_PER_PROBE).min(1.0))
}

#[cfg(test)]
mod tests {
    use rayon::prelude::*;
    use tidings_core::detector::DetectorMechanism::{Helpers, MeasuredLoss, RefutationWait, Retries, SecondSuspicion};

    use super::*;
    use crate::figures::statistics::count_above;

    fn scenario(nodes: usize, loss: &str, tuning: &str) -> Scenario {
        let text = format!(
            "lasts = '2h'\ntopology = {{ nodes = {nodes}, rests = '10s' }}\nworkload.instances = 0\n\
             timeline = [{{ loss = '{loss}' }}]\ntuning = {{ {tuning} }}"
        );
        Scenario::parse(&text, "lossy").expect("it is valid")
    }

    #[test]
    fn the_default_settings_eject_less_than_once_a_month_unless_losses_come_in_bursts() {
        let mut lossy = scenario(10, "1%", "");
        let figures = measure(&lossy, 30.0, 1.0, 1).expect("it runs").expect("the losses are independent");
        assert!(figures.ejections_below().is_some_and(|limit| limit <= 0.1), "{figures:?}");
        lossy.topology.network = crate::world::link::Preset::Mobile;
        assert!(measure(&lossy, 30.0, 1.0, 1).expect("it runs").is_none());
    }

    /// Prints each rate by brute force beside the lowest limit that any number of forced losses gives.
    #[test]
    #[ignore = "takes minutes; `.ci/full tune-holds` runs it"]
    fn no_limit_is_below_the_rate_of_a_weakened_detector() {
        const RUNS: u64 = 4;
        let weakest = [MeasuredLoss, SecondSuspicion, RefutationWait, Helpers, Retries];
        let (mut ejecting, mut too_low) = (0, 0);
        let cases = [3, 10].into_iter().flat_map(|nodes| ["1%", "3%", "10%", "20%"].map(|loss| (nodes, loss)));
        for ((nodes, loss), without) in cases.flat_map(|case| [3, 4, 5].map(|count| (case, &weakest[..count]))) {
            let mut scenario = scenario(nodes, loss, "process_pause = '0s'");
            without.iter().for_each(|mechanism| scenario.tuning.leave_out(*mechanism));
            let life = |seed| trial::life(&scenario, seed, scenario.lasts.0).expect("it runs");
            let lives: Vec<_> = (0..RUNS).into_par_iter().map(life).collect();
            let ejections: u64 = lives.iter().map(|life| life.ejections).sum();
            let at_least = count_above(ejections) / (2 * RUNS) as f64 * HOURS_PER_MONTH;
            let failing = failing_share(&scenario, 1).expect("the losses are independent");
            let limit = |losses| {
                let planned = without_ejections(lives[0].traffic.packets_per_s * nodes as f64, failing, losses);
                run(&scenario, planned, 1).expect("it runs").ejections_below()
            };
            let lowest = (1..=LOSSES_MAX).into_par_iter().filter_map(limit).reduce(|| f64::INFINITY, f64::min);
            println!("{nodes} members, {loss}, without {without:?}: over {at_least:.0}/month; limit {lowest:.3}");
            too_low += usize::from(lowest < at_least);
            ejecting += usize::from(ejections > 0);
        }
        assert_eq!(too_low, 0);
        assert!(ejecting >= 4, "the detector is too strong to show anything");
    }
}
