//! Reads the booleans and words of a scenario with the grammar of the agent's settings.

use serde::de::Error as _;
use serde::{Deserialize as _, Deserializer};
use tidings_core::grammar::{parse_bool, parse_word};

use crate::scenario::settings::unquoted;

/// Reads `true`, and also `"yes"` or `1`, as `--set` may give it.
pub(crate) fn boolean<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    parse_bool(&unquoted(&toml::Value::deserialize(deserializer)?)).map_err(D::Error::custom)
}

/// Reads one of these words, in any case.
pub(crate) fn word<'de, D: Deserializer<'de>, T: Copy>(deserializer: D, words: &[(&str, T)]) -> Result<T, D::Error> {
    parse_word(&String::deserialize(deserializer)?, words).map_err(D::Error::custom)
}
