//! Parses what to log: a level, `TARGET=LEVEL`, or a list of these.

use std::str::FromStr;

use tidings_core::grammar::split_list;
use tracing_subscriber::filter::{LevelFilter, Targets};

/// The names that syslog and other loggers have for the levels of `tracing`.
const SYNONYMS: [(&str, &[&str]); 4] = [
    ("off", &["none"]),
    ("error", &["err", "fatal", "critical", "crit", "panic"]),
    ("warn", &["warning"]),
    ("info", &["information", "notice"]),
];

/// The value of `--log-level` or `RUST_LOG`.
#[derive(Clone, Debug)]
pub(crate) struct LogLevel {
    pub(crate) targets: Targets,
    /// The words that are taken for targets, but are more likely misspelt levels.
    pub(crate) doubtful: Vec<String>,
}

impl Default for LogLevel {
    fn default() -> Self {
        Self { targets: Targets::new().with_default(LevelFilter::WARN), doubtful: Vec::new() }
    }
}

impl FromStr for LogLevel {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut directives = Vec::new();
        let mut bare_targets = Vec::new();
        for directive in split_list(text) {
            match directive.split_once('=') {
                Some((target, word)) => directives.push(format!("{}={}", target.trim(), level(word.trim()))),
                None if level(directive).parse::<LevelFilter>().is_ok() => directives.push(level(directive).into()),
                None => bare_targets.push(directive),
            }
        }
        let targets = if directives.is_empty() { Ok(Targets::new()) } else { directives.join(",").parse() };
        let mut targets: Targets = targets.map_err(|error| error.to_string())?;
        // A word that is no level turns its target on. It may be a misspelt level, so it must not turn warnings off.
        if targets.default_level().is_none() && (directives.is_empty() || !bare_targets.is_empty()) {
            targets = targets.with_default(LevelFilter::WARN);
        }
        let targets = targets.with_targets(bare_targets.iter().map(|target| (*target, LevelFilter::TRACE)));
        bare_targets.retain(|word| !word.starts_with("tidings") && !word.contains("::"));
        Ok(Self { targets, doubtful: bare_targets.into_iter().map(str::to_owned).collect() })
    }
}

fn level(word: &str) -> &str {
    let found = SYNONYMS.iter().find(|(_, others)| others.iter().any(|other| other.eq_ignore_ascii_case(word)));
    found.map_or(word, |(level, _)| level)
}
