//! Reads the files with results. A large file goes straight into its type: as a tree of JSON values it would need up to
//! thirty times its size, before anything shows that it is no result.

use std::fmt::Display;
use std::path::Path;

use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Value;

use super::{RunResult, TuneFile};
use crate::sweep::SweepResult;
use crate::text_file::{self, RESULT_MIB_MAX, TEXT_MIB_MAX};
use crate::tune::TuneAdvice;

/// Maximum size of a result of `tune`, in MiB. It may contain a scenario.
const TUNE_MIB_MAX: u64 = 2 * TEXT_MIB_MAX;

/// The contents of a file with results.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "this is no result of `run --result`, `sweep --format json` or `tune --out`")]
pub enum ResultFile {
    /// One run, written by `run --result`.
    Run(Box<RunResult>),
    /// A sweep, written by `sweep --format json`.
    Sweep(Vec<SweepResult>),
    /// A search for settings, written by `tune --out`.
    Tune(TuneFile),
}

/// The text of a file with results, and the command that wrote it.
pub(super) struct ResultText<'a> {
    path: &'a Path,
    text: String,
    writer: ResultWriter,
}

#[derive(Clone, Copy, PartialEq)]
enum ResultWriter {
    Run,
    Sweep,
    Tune,
}

/// The keys that only `tune` writes.
#[derive(Deserialize)]
struct TuneKeys {
    candidates: Option<IgnoredAny>,
    verdict: Option<IgnoredAny>,
}

impl<'a> ResultText<'a> {
    pub(super) fn read(path: &'a Path) -> Result<Self, String> {
        let text = text_file::read_at_most(path, RESULT_MIB_MAX)?;
        let mut read = Self { path, text, writer: ResultWriter::Sweep };
        if !read.text.trim_start().starts_with('[') {
            let keys: TuneKeys = read.parse()?;
            let is_of_tune = keys.candidates.or(keys.verdict).is_some();
            read.writer = if is_of_tune { ResultWriter::Tune } else { ResultWriter::Run };
        }
        Ok(read)
    }

    /// The answer of `tune`. `None` for other results, and for the searches of releases that gave no answer.
    pub(super) fn advice(&self) -> Result<Option<TuneAdvice>, String> {
        if self.writer != ResultWriter::Tune {
            return Ok(None);
        }
        TuneAdvice::from_json(&self.tune_tree()?).map_err(|what| self.error(what))
    }

    /// The path without its extension, and the results.
    pub(super) fn results(&self) -> Result<(String, ResultFile), String> {
        let results = match self.writer {
            ResultWriter::Run => ResultFile::Run(self.parse()?),
            ResultWriter::Sweep => ResultFile::Sweep(self.sweep()?),
            ResultWriter::Tune => {
                let file = TuneFile::from_json(self.tune_tree()?);
                ResultFile::Tune(file.map_err(|error| self.no_result(&error))?)
            }
        };
        Ok((self.path.with_extension("").display().to_string(), results))
    }

    fn sweep(&self) -> Result<Vec<SweepResult>, String> {
        let rows: Vec<SweepResult> = self.parse()?;
        if rows.is_empty() {
            return Err(self.error("the list has no rows; write the file with `sweep --format json`"));
        }
        let Some(format) = rows.iter().map(|row| row.format).find(|format| *format > SweepResult::FORMAT) else {
            return Ok(rows);
        };
        Err(self
            .error(format!("the file has format {format}, and this build reads {}; upgrade it", SweepResult::FORMAT)))
    }

    /// A result of `tune` has a few hundred rows at most, and older ones are upgraded as a tree.
    fn tune_tree(&self) -> Result<Value, String> {
        if self.text.len() as u64 > TUNE_MIB_MAX << 20 {
            let size = self.text.len();
            return Err(self.error(format!("a result of tune must be at most {TUNE_MIB_MAX} MiB, not {size} bytes")));
        }
        self.parse()
    }

    fn parse<T: DeserializeOwned>(&self) -> Result<T, String> {
        serde_json::from_str(&self.text).map_err(|error| self.no_result(&error))
    }

    fn no_result(&self, error: &serde_json::Error) -> String {
        // The error may quote a text of the file, which can have any length.
        let why = format!("{:.200}", error.to_string());
        self.error(format!("this is no result of `run --result`, `sweep --format json` or `tune --out`: {why}"))
    }

    fn error(&self, what: impl Display) -> String {
        format!("{}: {what}", self.path.display())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error_of(text: &str) -> String {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        std::fs::write(&file, text).expect("it can be written");
        ResultText::read(file.path()).and_then(|text| text.results()).expect_err("it is no result")
    }

    #[test]
    fn a_file_is_refused_at_the_first_value_that_no_result_has() {
        // The lists do not end. A reader that builds a tree first would name that instead.
        for (text, why) in [("[1,1,1,", "invalid type: integer `1`"), ("\"text", "EOF while parsing a string")] {
            let error = error_of(text);
            assert!(error.contains("this is no result") && error.contains(why), "{error}");
        }
        assert!(error_of("[]").contains("has no rows"));
        assert!(error_of(r#"{"other":[1,2]}"#).contains("missing field `seed`"));
    }

    #[test]
    fn a_result_of_tune_has_a_limit_of_its_own() {
        let error = error_of(&format!(r#"{{"candidates":"{}"}}"#, "x".repeat(9 << 20)));
        assert!(error.contains("must be at most 8 MiB"), "{error}");
    }
}
