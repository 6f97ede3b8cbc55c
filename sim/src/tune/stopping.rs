//! The stopping rule: counts ejections until the wish is shown to be met or missed, or until that costs too much. Cost
//! is simulated members times seconds, so that the answer does not depend on the machine.

use rayon::prelude::*;

use super::figures::TimingFigures;
use super::forced_losses::{self, LossOccasion};
use super::forced_pauses::without_pauses;
use super::measure::{TrialObserver, TrialPlan};
use super::wishes::{Wish, WishLimits};

/// The most that is spent for each of `--seeds`, if that can show the wish. It takes about this much CPU time.
pub(super) const CPU_S_PER_SEED: f64 = 20.0;
const SHOWING_MEMBER_S: f64 = 1_000_000.0;

/// What is spent otherwise, to find settings that are clearly worse than wished.
const LOOKING_MEMBER_S: f64 = 120_000.0;

const RUN_MEMBER_S: f64 = 24_000.0;

/// The runs between two looks at the limits.
const RUNS_PER_BATCH: usize = 4;

/// Each look is a further chance to err. So once there were ejections, a limit must clear the wish by this factor to
/// end the count early.
const EARLY_MARGIN: f64 = 2.0;

/// What ejections are counted for: a kind of forced pauses by its index, or with `None` the rest of the timeline.
type EjectionCause = Option<usize>;

impl TrialPlan {
    /// Adds runs to `figures`, which have some of each kind. Ends early if the time is up.
    pub(super) fn count_ejections(
        &self,
        figures: &mut TimingFigures,
        wishes: &WishLimits,
        observer: &dyn TrialObserver,
    ) -> Result<(), String> {
        let wish = wishes.limit(Wish::Ejections);
        let mut seeds = (1..).map(|index| self.effort.first_seed.wrapping_add(index));
        self.force_losses(figures, wish)?;
        let lives = self.effort.lives as f64;
        let can_show = self.can_show(figures, wish, self.effort.lives);
        let budget = if can_show { SHOWING_MEMBER_S } else { LOOKING_MEMBER_S } * lives;
        let mut spent = 0.0;
        while spent < budget && !observer.is_over() {
            let margin = if figures.seen(Wish::Ejections) > 0.0 { EARLY_MARGIN } else { 1.0 };
            if figures.ejections_below() <= wish / margin || figures.ejections_above() > wish * margin {
                break;
            }
            let open = self.open_causes(figures, wish / margin);
            let batch = open.iter().cycle().take(RUNS_PER_BATCH.max(open.len())).map(|(cause, _)| *cause);
            let batch: Vec<_> = batch.zip(&mut seeds).collect();
            let cost: f64 = batch.iter().map(|(cause, _)| self.cost_of_run(*cause)).sum();
            let runs: Vec<_> = batch.into_par_iter().map(|(cause, seed)| self.run_cause(cause, seed)).collect();
            for of_run in runs {
                figures.merge(&of_run?);
            }
            spent += cost.max(RUN_MEMBER_S);
            observer.note_run(cost / budget);
        }
        let seeds = (self.cost_of_showing(figures, wish) / SHOWING_MEMBER_S).max(2.0 * lives).ceil();
        figures.seeds_to_prove = Some(seeds).filter(|seeds| seeds.is_finite() && figures.ejections_below() > wish);
        Ok(())
    }

    /// Adds the runs with forced losses, for each cause that has had no ejection.
    pub(super) fn force_losses(&self, figures: &mut TimingFigures, wish: f64) -> Result<(), String> {
        if !self.is_steady {
            return Ok(());
        }
        let calm = without_pauses(&self.life);
        let measure = |occasion| forced_losses::measure(&calm, occasion, wish, self.effort.first_seed);
        let of_pause = |step| measure(LossOccasion::Pause(step, self.share_of_members));
        for (forced, found) in self.forced.iter().zip(&mut figures.forced_pauses) {
            if found.ejections == 0 && found.ejections_below() > wish / (self.forced.len() + 1) as f64 {
                found.with_losses = of_pause(&forced.step)?;
            }
        }
        if figures.ejections > 0 {
            return Ok(());
        }
        let packets_per_s = figures.packets_per_s * self.life.topology.nodes as f64 / self.share_of_members;
        let frequent = self.life.timeline.par_iter().map(toml::Spanned::get_ref).filter(|step| step.every.is_some());
        if let Some(frequent) = frequent.map(of_pause).collect::<Result<_, _>>()? {
            figures.frequent_pauses = frequent;
            figures.forced_losses = measure(LossOccasion::Packet(packets_per_s))?;
        }
        Ok(())
    }

    /// The causes whose upper limit is above their even share of the wish, each with the factor by which it is.
    fn open_causes(&self, figures: &TimingFigures, wish: f64) -> Vec<(EjectionCause, f64)> {
        let forced = figures.forced_pauses.iter().enumerate().map(|(at, one)| (Some(at), one.ejections_below()));
        let share = wish / (self.forced.len() + 1) as f64;
        let all = forced.chain([(None, figures.other_ejections_below())]);
        all.map(|(cause, below)| (cause, below / share)).filter(|(_, factor)| *factor > 1.0).collect()
    }

    /// Whether the runs that this many `--seeds` allow would show the wish, if they had no ejection.
    pub(super) fn can_show(&self, figures: &TimingFigures, wish: f64, seeds: usize) -> bool {
        self.cost_of_showing(figures, wish) <= SHOWING_MEMBER_S * seeds as f64
    }

    /// What it costs to show the wish, if no further run has an ejection.
    fn cost_of_showing(&self, figures: &TimingFigures, wish: f64) -> f64 {
        let spent = |cause: EjectionCause| match cause {
            Some(at) => self.forced[at].member_s() * figures.forced_pauses[at].simulated as f64,
            None => figures.hours * 3_600.0 * self.life.topology.nodes as f64 / self.share_of_members,
        };
        self.open_causes(figures, wish).into_iter().map(|(cause, factor)| spent(cause) * factor).sum()
    }

    fn cost_of_run(&self, cause: EjectionCause) -> f64 {
        let life = self.life.topology.nodes as f64 * self.life.lasts.0.as_secs_f64();
        cause.map_or(life, |at| RUN_MEMBER_S.max(self.forced[at].member_s()))
    }

    fn run_cause(&self, cause: EjectionCause, seed: u64) -> Result<TimingFigures, String> {
        let Some(at) = cause else { return Ok(self.run_unforced(seed)?.0) };
        let mut figures = TimingFigures::default();
        figures.forced_pauses = self.forced.iter().map(|forced| forced.figures).collect();
        figures.forced_pauses[at] = self.forced[at].run(RUN_MEMBER_S, seed)?.0;
        Ok(figures)
    }
}
