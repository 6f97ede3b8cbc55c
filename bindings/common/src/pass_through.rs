//! The switch for tests that mock HTTP: calls by name pass through unchanged, and a member needs no cluster.

use tidings::internal::machine::parse_bool;

use crate::settings::Variables;
use crate::{Error, ErrorKind};

const SWITCH: &str = "TIDINGS_PASS_THROUGH";

/// The settings that need neither a cluster nor a file.
const KEPT: [&str; 3] = ["TIDINGS_NAME", "TIDINGS_ZONE", "TIDINGS_TAGS"];

/// Whether the switch is on if it has this value.
pub(crate) fn is_on(value: &str) -> Result<bool, Error> {
    if value.trim().is_empty() {
        return Ok(false);
    }
    parse_bool(value).map_err(|problem| ErrorKind::Invalid.with(format_args!("{SWITCH}: {problem}")))
}

/// If the switch is on, changes the settings to those of a member that is alone on loopback, and returns `true`.
pub(crate) fn isolate(given: &mut Variables, environment: &mut Variables) -> Result<bool, Error> {
    let value = environment.get(SWITCH).cloned().or_else(|| std::env::var(SWITCH).ok());
    if !is_on(&value.unwrap_or_default())? {
        return Ok(false);
    }
    tracing::warn!("{SWITCH} is on, which is for tests: this member joins no cluster, and resolves no call by name");
    let mut names: Vec<String> = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()).collect();
    names.extend(environment.keys().cloned());
    given.retain(|name, _| KEPT.contains(&&**name));
    for name in names.into_iter().filter(|name| name.starts_with("TIDINGS_") && !KEPT.contains(&&**name)) {
        environment.insert(name.clone(), String::new());
        // Only the program may empty the variable of a protection.
        given.insert(name, String::new());
    }
    given.insert("TIDINGS_BIND".to_owned(), "127.0.0.1:0".to_owned());
    Ok(true)
}
