//! The result of a check: its level, and a text that explains it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::CheckError;

/// The maximum number of bytes of a check's output that are stored. The rest is cut off.
pub const OUTPUT_BYTES_MAX: usize = 4 * 1024;

/// The result of a check. The levels are ordered: the worst is the largest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// The service works.
    Passing,
    /// The service works, but needs attention.
    Warning,
    /// The service does not work.
    Critical,
}

impl Level {
    /// Returns the name of the level.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Passing => "passing",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Level {
    type Err = CheckError;

    fn from_str(text: &str) -> Result<Self, CheckError> {
        match text {
            "passing" => Ok(Self::Passing),
            "warning" => Ok(Self::Warning),
            "critical" => Ok(Self::Critical),
            _ => Err(CheckError::Value {
                what: "level",
                value: text.chars().take(64).collect(),
                allowed: "passing, warning or critical",
            }),
        }
    }
}

/// The result of one run of a check, or a reported result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckOutcome {
    /// The level.
    pub level: Level,
    /// A text that explains the level, cut to [`OUTPUT_BYTES_MAX`].
    pub output: String,
}

impl CheckOutcome {
    /// Creates a result. `output` is cut to [`OUTPUT_BYTES_MAX`].
    pub fn new(level: Level, output: impl Into<String>) -> Self {
        let mut output = output.into();
        if output.len() > OUTPUT_BYTES_MAX {
            let end = (0..=OUTPUT_BYTES_MAX).rev().find(|end| output.is_char_boundary(*end)).unwrap_or(0);
            output.truncate(end);
        }
        Self { level, output }
    }

    /// Creates a result that says that the service works.
    pub fn passing(output: impl Into<String>) -> Self {
        Self::new(Level::Passing, output)
    }

    /// Creates a result that says that the service works, but needs attention.
    pub fn warning(output: impl Into<String>) -> Self {
        Self::new(Level::Warning, output)
    }

    /// Creates a result that says that the service does not work.
    pub fn critical(output: impl Into<String>) -> Self {
        Self::new(Level::Critical, output)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_check_printed_is_cut_between_characters() {
        let outcome = CheckOutcome::passing("ä".repeat(OUTPUT_BYTES_MAX));
        assert_eq!(outcome.output.len(), OUTPUT_BYTES_MAX);
        let outcome = CheckOutcome::passing(format!("x{}", "ä".repeat(OUTPUT_BYTES_MAX)));
        assert_eq!(outcome.output.len(), OUTPUT_BYTES_MAX - 1);
    }

    #[test]
    fn the_worst_level_is_the_largest() {
        assert_eq!([Level::Warning, Level::Critical, Level::Passing].into_iter().max(), Some(Level::Critical));
    }
}
