//! The choices that remain if the wishes conflict, side by side.

use super::advice::{AdviceRow, NearestSettings, TuneAdvice};
use super::wishes::Wish;

/// A relaxed wish is this much above the measured figure, because the next search measures with other seeds.
const RELAXED_MARGIN: f64 = 1.2;

impl TuneAdvice {
    /// The lines of a table, with a column for the settings in use, and one for each wish that can be given up.
    /// Empty if there is nothing to choose.
    pub(crate) fn choices(&self) -> Vec<Vec<String>> {
        if self.nearest.is_empty() {
            return Vec::new();
        }
        let in_use = self.candidates.iter().filter(|row| row.is_in_use).map(|row| (String::new(), row));
        let choices = in_use.chain(self.nearest.iter().filter_map(|nearest| self.choice(nearest)));
        let heads = ["--rank".to_owned()].into_iter().chain(self.columns());
        let mut lines: Vec<_> = heads.map(|head| vec![head]).collect();
        for (head, row) in choices {
            for (line, cell) in lines.iter_mut().zip([head].into_iter().chain(self.cells(row))) {
                line.push(cell.trim_end().to_owned());
            }
        }
        lines
    }

    /// Says what the choices are, and which wish each of them needs to be relaxed.
    pub(super) fn about_choices(&self) -> Vec<String> {
        let rows: Vec<_> = self.nearest.iter().filter_map(|nearest| Some(self.choice(nearest)?.1)).collect();
        let (confirmed, open): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| row.figures.has_percentile());
        let relaxed: Vec<_> = confirmed.iter().filter_map(|row| self.relaxed_for(row)).collect();
        let mut lines = Vec::new();
        if !confirmed.is_empty() {
            let names: Vec<_> = self.nearest.iter().map(|nearest| nearest.given_up.name()).collect();
            lines.push(format!("Each confirmed choice below misses only one goal: {}.", names.join(", or ")));
        }
        if !relaxed.is_empty() && !self.is_offered() {
            let pick =
                if self.is_ranked { "None is offered for this --rank. Change it" } else { "Pick one with --rank" };
            lines.push(format!("{pick}, or relax a goal: {}.", relaxed.join(", or ")));
        }
        if !open.is_empty() {
            lines.push("A choice that is not confirmed may owe its figures to luck.".to_owned());
        }
        lines
    }

    /// The flags with which a row would meet the wishes that it misses. `None` if it misses none, or no value would do.
    pub(super) fn relaxed_for(&self, row: &AdviceRow) -> Option<String> {
        let missed = self.wishes.stated().filter(|wish| row.figures.against_wish(*wish) > self.wishes.limit(*wish));
        let measured = |wish| {
            if wish == Wish::Ejections { row.figures.ejections_at_most() } else { row.figures.against_wish(wish) }
        };
        let flags: Option<Vec<_>> = missed.map(|wish| wish.as_flag(measured(wish) * RELAXED_MARGIN)).collect();
        flags.filter(|flags| !flags.is_empty()).map(|flags| flags.join(" "))
    }

    /// The ranking that chooses these settings, and their figures.
    fn choice(&self, nearest: &NearestSettings) -> Option<(String, &AdviceRow)> {
        let kept: Vec<_> = self.wishes.stated().filter(|wish| *wish != nearest.given_up).map(Wish::word).collect();
        Some((kept.join(","), self.candidates.iter().find(|row| row.settings() == nearest.settings)?))
    }
}
