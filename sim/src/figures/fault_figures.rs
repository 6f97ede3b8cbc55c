//! The names of the figures that each fault has, such as `fault2_healed_ms` for the second step of the timeline.

use std::collections::BTreeSet;
use std::fmt;

/// Later steps have no figures of their own, because the results of all runs stay in memory.
pub(crate) const MEASURED_STEPS_MAX: u8 = 200;

/// The place of a step in the timeline as it is written, from 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct FaultNumber(u8);

impl FaultNumber {
    pub(crate) const FIRST: Self = Self(1);

    /// `None` beyond [`MEASURED_STEPS_MAX`].
    pub(crate) fn of_step(index: usize) -> Option<Self> {
        u8::try_from(index).ok().filter(|index| *index < MEASURED_STEPS_MAX).map(|index| Self(index + 1))
    }

    pub(crate) fn step_index(self) -> usize {
        usize::from(self.0 - 1)
    }

    /// The faults that these figures are about.
    pub(crate) fn all_in<'a>(names: impl IntoIterator<Item = &'a String>) -> BTreeSet<Self> {
        names.into_iter().filter_map(|name| Some(FaultFigure::parse(name)?.0)).collect()
    }
}

impl fmt::Display for FaultNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The glossary explains each of these for the first fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FaultFigure {
    NoticedFirst,
    NoticedLast,
    Unnoticed,
    CallsLost,
    CallsAvoidable,
    Healed,
}

impl FaultFigure {
    pub(crate) const ALL: [Self; 6] =
        [Self::NoticedFirst, Self::NoticedLast, Self::Unnoticed, Self::CallsLost, Self::CallsAvoidable, Self::Healed];

    pub(crate) fn name(self, fault: FaultNumber) -> String {
        let ending = match self {
            Self::NoticedFirst => "noticed_first_ms",
            Self::NoticedLast => "noticed_last_ms",
            Self::Unnoticed => "unnoticed_share",
            Self::CallsLost => "calls_lost_share",
            Self::CallsAvoidable => "calls_avoidable_share",
            Self::Healed => "healed_ms",
        };
        format!("fault{fault}_{ending}")
    }

    /// The head of its column in a table.
    pub(crate) const fn head(self) -> &'static str {
        match self {
            Self::NoticedFirst => "first noticed",
            Self::NoticedLast => "noticed by all",
            Self::Unnoticed => "never noticed",
            Self::CallsLost => "lost calls",
            Self::CallsAvoidable => "avoidable",
            Self::Healed => "healed",
        }
    }

    pub(crate) fn parse(name: &str) -> Option<(FaultNumber, Self)> {
        let (number, _) = name.strip_prefix("fault")?.split_once('_')?;
        let fault = FaultNumber::of_step(number.parse::<usize>().ok()?.checked_sub(1)?)?;
        Some((fault, Self::ALL.into_iter().find(|figure| figure.name(fault) == name)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_that_a_run_can_record_is_read() {
        for fault in (0..300).filter_map(FaultNumber::of_step) {
            for figure in FaultFigure::ALL {
                assert_eq!(FaultFigure::parse(&figure.name(fault)), Some((fault, figure)));
            }
        }
        for number in ["", "0", "01", "+1", "201", "99999999999999999999"] {
            assert_eq!(FaultFigure::parse(&format!("fault{number}_healed_ms")), None);
        }
    }
}
