//! Turns the usual spellings of a value into the one that the parser of its argument takes. The kind of value follows
//! from the definition of the argument, so a new argument needs no change here.

use std::error::Error as _;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use clap::builder::{PossibleValue, ValueParser};
use clap::{Arg, Command};
pub(crate) use tidings::internal::machine::variable;
use tidings_core::grammar::{parse_bool, parse_word, split_list, split_words};

use super::setting::{is_boolean, key, without_secrets};

/// Returns the values that a text gives to an argument, each of them valid. Only a list can have several, or none.
pub(crate) fn values(argument: &Arg, text: &OsStr) -> Result<Vec<OsString>, String> {
    let values = match text.to_str() {
        Some(text) => respelled(argument, text)?,
        None => vec![text.to_owned()],
    };
    values.iter().try_for_each(|value| check(argument, value))?;
    Ok(values)
}

fn respelled(argument: &Arg, text: &str) -> Result<Vec<OsString>, String> {
    let words = argument.get_possible_values();
    Ok(match argument.get_value_delimiter() {
        Some('\n') => text.lines().map(str::trim).filter(|line| !line.is_empty()).map(Into::into).collect(),
        Some(_) if is_list_of_words(argument) => split_words(text).map(Into::into).collect(),
        Some(_) => split_list(text).map(Into::into).collect(),
        None if is_boolean(argument) => vec![parse_bool(text)?.to_string().into()],
        None if !words.is_empty() => vec![word(text, &words)?.into()],
        None if argument.get_value_parser().type_id() == ValueParser::path_buf().type_id() => vec![path(text)?],
        None => vec![text.into()],
    })
}

/// Whether no item of the list has a space, so that spaces can separate the items.
fn is_list_of_words(argument: &Arg) -> bool {
    let names = argument.get_value_names().unwrap_or_default();
    names.iter().any(|name| ["DOMAIN", "KEY", "TARGET"].contains(&name.as_str()))
}

fn word<'a>(text: &str, words: &'a [PossibleValue]) -> Result<&'a str, String> {
    let spellings = |word: &'a PossibleValue| word.get_name_and_aliases().map(move |name| (name, word.get_name()));
    parse_word(text, &words.iter().flat_map(spellings).collect::<Vec<_>>())
}

/// Replaces `~` by the home directory. A path that exists as it is written stays, because it may hold saved state.
fn path(text: &str) -> Result<OsString, String> {
    let path = Path::new(text);
    let Some(rest) = path.strip_prefix("~").ok().filter(|_| !path.exists()) else { return Ok(text.into()) };
    let home = variable("HOME").ok_or_else(|| format!("{text:?} begins with ~, but HOME is not set"))?;
    Ok(Path::new(&home).join(rest).into())
}

/// Validates a value with the parser of its argument, which only clap can call.
fn check(argument: &Arg, value: &OsStr) -> Result<(), String> {
    let alone = Arg::new("value").value_parser(argument.get_value_parser().clone());
    let parsed = Command::new("value").no_binary_name(true).arg(alone).try_get_matches_from([OsStr::new("--"), value]);
    parsed.map(drop).map_err(|error| {
        let shown = without_secrets(&key(argument), &value.to_string_lossy());
        let cause = error.source().map_or_else(|| error.kind().to_string(), ToString::to_string);
        format!("invalid value '{shown:.128}': {cause}")
    })
}
