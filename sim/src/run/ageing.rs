//! Gives a new cluster the stall figures of one that has run for hours, in about a minute of simulated time.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::RngExt as _;
use tidings_core::detector::STALL_PERIOD;
use tidings_core::time::Time;

use super::Runner;
use super::learning::learnable_pause;
use crate::scenario::timeline::Step;
use crate::world::HostIndex;

/// The time in which the pauses of one period happen, and in which the last figures reach all that need them.
const PERIOD_TAKES: Duration = Duration::from_secs(15);

/// A member with this many pauses in a period has measured their whole length, so they need not be simulated.
const PAUSES_TO_LEARN: usize = 4;

/// An idle member sleeps through most short pauses, so they must also add up to this time.
const PAUSED_TO_LEARN: Duration = Duration::from_millis(1_600);

/// More than this many for each member would change little.
const PAUSES_PER_MEMBER_MAX: f64 = 20.0;

/// The time that the members need for the reports about a pause, and for their end.
const REPORTS_TAKE: Duration = Duration::from_secs(2);

/// A member and a step with pauses, by its index.
type PausingMember = (HostIndex, usize);

impl Runner<'_> {
    /// Lets the members live through the last periods of their stall figures, with the pauses of `steps`. Then the
    /// timeline begins anew.
    pub(super) fn age(&mut self, steps: &[&Step]) -> Result<(), String> {
        let steps: Vec<_> = steps.iter().filter(|step| step.times.is_none()).copied().collect();
        let steps: Vec<_> = steps.into_iter().filter_map(|step| Some((step, learnable_pause(step)?))).collect();
        // Without a join before the timeline, the scenario is about a new cluster.
        if steps.is_empty() || self.scenario.topology.join_within.is_zero() {
            return Ok(());
        }
        while self.cluster.agenda.pop().is_some() {}
        let present = STALL_PERIOD.mul_f64(self.cluster.world.rng().random());
        for lived in [STALL_PERIOD, STALL_PERIOD, present] {
            let began = self.cluster.world.now();
            let pauses = self.draw_pauses(&steps, lived)?;
            self.live_through(&steps, pauses);
            let world = &mut self.cluster.world;
            world.skip_stall_time(lived.saturating_sub(world.now().since(began)));
        }
        self.cluster.world.run_for(PERIOD_TAKES);
        self.cluster.plan_timeline();
        Ok(())
    }

    /// How many pauses of each step each member has in the time `lived`.
    fn draw_pauses(
        &mut self,
        steps: &[(&Step, Duration)],
        lived: Duration,
    ) -> Result<BTreeMap<PausingMember, usize>, String> {
        let mut counts = BTreeMap::new();
        for (index, (step, _)) in steps.iter().enumerate() {
            let world = &mut self.cluster.world;
            let times = step.every.map_or(0.0, |every| lived.div_duration_f64(every.0)) + world.rng().random::<f64>();
            for _ in 0..times.min(PAUSES_PER_MEMBER_MAX * world.host_count() as f64) as usize {
                let fault = self.cluster.fault_of(step)?;
                for &host in fault.iter().filter_map(|fault| fault.hosts()).flatten() {
                    *counts.entry((host, index)).or_default() += 1;
                }
            }
        }
        Ok(counts)
    }

    fn live_through(&mut self, steps: &[(&Step, Duration)], pauses: BTreeMap<PausingMember, usize>) {
        let world = &mut self.cluster.world;
        let (began, mut due) = (world.now(), BTreeMap::<(Time, HostIndex), Option<usize>>::new());
        for ((host, step), count) in pauses {
            if count >= PAUSES_TO_LEARN && steps[step].1 * count as u32 >= PAUSED_TO_LEARN {
                world.assume_stall(host, steps[step].1);
                continue;
            }
            for _ in 0..count {
                due.insert((began + world.rng().random_range(Duration::ZERO..PERIOD_TAKES), host), Some(step));
            }
        }
        let settles = if due.is_empty() { Duration::ZERO } else { REPORTS_TAKE };
        while let Some(((at, host), begins)) = due.pop_first() {
            world.run_until(at);
            match begins.map(|step| steps[step]) {
                None => world.resume(host),
                Some(_) if !world.ground_truth().runs_normally(host) => {}
                Some((step, length)) => {
                    if step.stop.is_some() {
                        world.pause_process(host);
                    } else {
                        world.freeze(host);
                    }
                    due.insert((at + length, host), None);
                }
            }
        }
        world.run_for(settles);
    }
}
