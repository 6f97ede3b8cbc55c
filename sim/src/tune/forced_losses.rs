//! An upper limit for the false reports that only lost packets can cause. Plain runs would take months to show one a
//! month.
//!
//! A member that does not pause, or whose pause is waited out, is reported only after several packets from and to it
//! were lost or late in a row. So these runs force the first of those losses again and again, alone or around a pause.
//! If no member is reported, the limit for one trial is multiplied by how often the user's cluster has that case.

use std::time::Duration;

use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt as _, SeedableRng as _};
use serde::{Deserialize, Serialize};
use tidings_core::time::Time;

use super::forced_pauses::{MEMBER_CALM_FOR, pauses_per_month};
use super::wishes::HOURS_PER_MONTH;
use super::world::paused_at_random;
use crate::figures::statistics::count_below;
use crate::run::trial;
use crate::scenario::Scenario;
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;
use crate::world::link::NetworkLinks;

const TRIALS: u64 = 300;

/// The fewest losses that are forced. One of them may be wasted on a packet that decides nothing.
const LOSSES_MIN: u32 = 2;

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

/// If more probes fail, losses that are not in a row cause false reports around pauses, and the limit is too low.
const FAILING_WITH_PAUSES_MAX: f64 = 0.25;

/// The least time between two trials.
const APART_MIN: Duration = Duration::from_secs(2);

/// What the runs with forced losses gave.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct ForcedLossFigures {
    /// How many packets in a row were lost in each trial.
    pub(super) losses: u32,
    /// The length of the pause that they came with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) pause: Option<Span>,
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

/// What the losses come with.
#[derive(Clone, Copy)]
pub(super) enum LossOccasion<'a> {
    /// Any packet. The user's cluster sends this many in a second.
    Packet(f64),
    /// A pause of this step, in a scenario with this share of the user's members.
    Pause(&'a Step, f64),
}

impl LossOccasion<'_> {
    /// A pause that is not waited out needs no loss to cause a false report.
    fn has_limit(self, scenario: &Scenario, failing: f64) -> bool {
        let Self::Pause(step, _) = self else { return true };
        let settings = scenario.tuning.tuning().detector;
        let of_process = if step.stop.is_some() { settings.process_pause } else { Duration::ZERO };
        let is_waited_out = step.lasts.is_some_and(|lasts| lasts.0 <= settings.machine_pause.max(of_process));
        let is_alone = step.paused().is_some() && paused_at_random(step) == Some(1);
        is_waited_out && is_alone && failing <= FAILING_WITH_PAUSES_MAX
    }

    /// The figures if no trial has a false report.
    fn without_ejections(self, failing: f64, losses: u32) -> ForcedLossFigures {
        let (occasions, pause) = match self {
            Self::Packet(per_s) => (per_s * 3_600.0 * HOURS_PER_MONTH, None),
            // Each number of the losses can come before the pause.
            Self::Pause(step, share) => (pauses_per_month(step, share) * f64::from(losses + 1), step.lasts),
        };
        let per_month = occasions * TRIALS_PER_HIT * failing.powi(losses as i32);
        ForcedLossFigures { losses, pause, per_month, simulated: TRIALS, ejections: 0 }
    }

    fn run(self, scenario: &Scenario, planned: ForcedLossFigures, seed: u64) -> Result<ForcedLossFigures, String> {
        let settings = scenario.tuning.tuning().detector;
        let waited = settings.machine_pause.max(planned.pause.map_or_default(|pause| pause.0));
        let calm = APART_MIN.max(settings.probe_interval * 2) + waited;
        let apart = calm.max(MEMBER_CALM_FOR / scenario.topology.nodes as u32);
        let ForcedLossFigures { losses, simulated, .. } = planned;
        let ejections = match self {
            Self::Packet(_) => trial::forced_losses(scenario, seed, losses, simulated, apart)?,
            Self::Pause(step, _) => trial::pauses_with_losses(scenario, seed, step, losses, simulated, apart)?,
        };
        Ok(ForcedLossFigures { ejections, ..planned })
    }
}

/// Forces as few losses as the `wish` needs, in a steady scenario without pauses. `None` if losses are not independent
/// or not alike for all members, if they are too frequent, or if a false report does not need them.
pub(super) fn measure(
    scenario: &Scenario,
    occasion: LossOccasion<'_>,
    wish: f64,
    seed: u64,
) -> Result<Option<ForcedLossFigures>, String> {
    let failing = failing_share(scenario, seed);
    let Some(failing) = failing.filter(|failing| occasion.has_limit(scenario, *failing)) else { return Ok(None) };
    let mut all = (LOSSES_MIN..=LOSSES_MAX).map(|losses| occasion.without_ejections(failing, losses));
    let planned = all.find(|figures| figures.ejections_below() <= Some(wish.max(WISH_MIN) * SHARE_OF_WISH));
    planned.map(|planned| occasion.run(scenario, planned, seed)).transpose()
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
        let figures =
            measure(&lossy, LossOccasion::Packet(30.0), 1.0, 1).expect("it runs").expect("the losses are independent");
        assert!(figures.ejections_below().is_some_and(|limit| limit <= 0.1), "{figures:?}");
        lossy.topology.network = crate::world::link::Preset::Mobile;
        assert!(measure(&lossy, LossOccasion::Packet(30.0), 1.0, 1).expect("it runs").is_none());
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
                let occasion = LossOccasion::Packet(lives[0].traffic.packets_per_s * nodes as f64);
                occasion
                    .run(&scenario, occasion.without_ejections(failing, losses), 1)
                    .expect("it runs")
                    .ejections_below()
            };
            let lowest = (LOSSES_MIN..=LOSSES_MAX).into_par_iter().filter_map(limit).reduce(|| f64::INFINITY, f64::min);
            println!("{nodes} members, {loss}, without {without:?}: over {at_least:.0}/month; limit {lowest:.3}");
            too_low += usize::from(lowest < at_least);
            ejecting += usize::from(ejections > 0);
        }
        assert_eq!(too_low, 0);
        assert!(ejecting >= 4, "the detector is too strong to show anything");
    }

    /// The same for pauses that are waited out, with a small margin or none.
    #[test]
    #[ignore = "takes minutes; `.ci/full tune-holds` runs it"]
    fn no_limit_for_pauses_is_below_the_rate_of_a_weakened_detector() {
        let weakest = [MeasuredLoss, SecondSuspicion, RefutationWait, Helpers, Retries];
        let waits = [
            ("freeze", "machine_pause = '1200ms'"),
            ("freeze", "machine_pause = '1500ms'"),
            ("stop", "process_pause = '1200ms'"),
            ("stop", "process_pause = '2200ms'"),
        ];
        let cases = ["1%", "3%", "6%", "10%"].into_iter().flat_map(|loss| waits.map(|wait| (loss, wait)));
        let cases: Vec<_> = cases.flat_map(|case| [0, 3, 5].map(|count| (case, &weakest[..count]))).collect();
        let check = |&((loss, (kind, tuning)), without): &((&str, (&str, &str)), &[_])| {
            let mut calm = scenario(8, loss, tuning);
            without.iter().for_each(|mechanism| calm.tuning.leave_out(*mechanism));
            let pauses = format!("lasts = '1m'\ntimeline = [{{ every = '5s', lasts = '1200ms', {kind} = 'any 1' }}]");
            let step = Scenario::parse(&format!("topology.nodes = 8\n{pauses}"), "pauses").expect("valid").timeline;
            let mut pausing = Scenario { lasts: Span::from_secs(6 * 3_600), ..calm.clone() };
            pausing.timeline.extend(step.clone());
            let life = trial::life(&pausing, 1, pausing.lasts.0).expect("it runs");
            let at_least = count_above(life.ejections) / 6.0 * HOURS_PER_MONTH;
            let failing = failing_share(&calm, 1).expect("the losses are independent");
            let lowest = |occasion: LossOccasion<'_>| {
                let run = |losses| occasion.run(&calm, occasion.without_ejections(failing, losses), 1);
                let counts = (LOSSES_MIN..=LOSSES_MAX).filter(|_| occasion.has_limit(&calm, failing));
                counts.filter_map(|losses| run(losses).unwrap().ejections_below()).fold(f64::INFINITY, f64::min)
            };
            let packets = LossOccasion::Packet(life.traffic.packets_per_s * 8.0);
            let limit = lowest(LossOccasion::Pause(step[0].get_ref(), 1.0)) + lowest(packets);
            println!("{loss}, {kind}, {tuning}, without {without:?}: over {at_least:.0}/month; limit {limit:.3}");
            (limit < at_least, life.ejections > 0)
        };
        let (too_low, ejecting): (Vec<_>, Vec<_>) = cases.par_iter().map(check).unzip();
        assert!(!too_low.contains(&true));
        assert!(ejecting.into_iter().filter(|it| *it).count() >= 4, "the detector is too strong to show anything");
    }
}
