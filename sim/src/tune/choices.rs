//! The choices that remain if the wishes conflict, side by side.

use super::advice::{AdviceRow, NearestSettings, TuneAdvice};
use super::wishes::Wish;

impl TuneAdvice {
    /// The lines of a table, with a column for the settings in use, and one for each pair of wishes that can be met.
    /// Empty if there is nothing to choose.
    pub(crate) fn choices(&self) -> Vec<Vec<String>> {
        if self.nearest.is_empty() {
            return Vec::new();
        }
        let in_use = self.candidates.iter().filter(|row| row.is_in_use).map(|row| (String::new(), row));
        let choices = in_use.chain(self.nearest.iter().filter_map(|nearest| self.choice(nearest)));
        let mut lines: Vec<_> = ["--rank"].iter().chain(&Self::COLUMNS).map(|name| vec![(*name).to_owned()]).collect();
        for (head, row) in choices {
            for (line, cell) in lines.iter_mut().zip([head].into_iter().chain(self.cells(row))) {
                line.push(cell.trim_end().to_owned());
            }
        }
        lines
    }

    /// The ranking that chooses these settings, and their figures.
    fn choice(&self, nearest: &NearestSettings) -> Option<(String, &AdviceRow)> {
        let kept: Vec<_> = Wish::ALL.into_iter().filter(|wish| *wish != nearest.given_up).map(Wish::word).collect();
        Some((kept.join(","), self.candidates.iter().find(|row| row.settings() == nearest.settings)?))
    }
}
