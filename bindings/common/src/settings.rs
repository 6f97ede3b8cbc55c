//! The settings of a member, as `TIDINGS_` variables.

use std::collections::BTreeMap;

use tidings::Registry;
use tidings::internal::worker_variables;

use crate::arguments::{Entries, wrong_type};
use crate::{Error, Value};

pub(crate) type Variables = BTreeMap<String, String>;

/// The variables that are a time.
const TIMES: [&str; 4] =
    ["TIDINGS_CANARY_EVERY", "TIDINGS_DETECT_WITHIN", "TIDINGS_DRAIN_DELAY", "TIDINGS_JOIN_TIMEOUT"];

/// Both `data_dir` and `dataDir` stand for `TIDINGS_DATA_DIR`. A setting without a value is left out. A time that is a
/// number has the `unit` of its language.
pub(crate) fn variables_of(settings: Entries<Value>, unit: &str) -> Result<Variables, Error> {
    let given = settings.0.into_iter().filter(|(_, value)| !matches!(value, Value::Null));
    let variable = |(setting, value): (String, Value)| match (variable_name(&setting), value) {
        (name, Value::Number(number)) if TIMES.contains(&&*name) => Ok((name, format!("{number}{unit}"))),
        (name, value) => Ok((name, text_of(value, &setting)?)),
    };
    given.map(variable).collect()
}

/// The variables for a child process that starts a member beside this one. The child has the settings of its parent,
/// but for the name, the port and the files, and joins through it.
pub(crate) fn for_worker(parent: &Registry, given: &Variables, environment: &Variables) -> Variables {
    let read = |name: &str| {
        given
            .get(name)
            .or_else(|| environment.get(name))
            .cloned()
            .or_else(|| std::env::var(name).ok())
            .unwrap_or_default()
    };
    let mut variables = given.clone();
    variables.extend(worker_variables(parent, &read("TIDINGS_ADVERTISE")));
    variables.entry("TIDINGS_JOIN".to_owned()).or_default().push_str(&format!(" {}", read("TIDINGS_JOIN")));
    variables
}

fn variable_name(setting: &str) -> String {
    let mut name = "TIDINGS_".to_owned();
    for letter in setting.chars() {
        name.extend(letter.is_ascii_uppercase().then_some('_'));
        name.push(letter.to_ascii_uppercase());
    }
    name
}

fn text_of(value: Value, name: &str) -> Result<String, Error> {
    let parts: Result<Vec<_>, _> = match value {
        Value::Text(text) => return Ok(text),
        Value::Bool(_) | Value::Number(_) => return Ok(value.described()),
        Value::List(items) => items.into_iter().map(|item| text_of(item, name)).collect(),
        Value::Map(pairs) => pairs.into_iter().map(|(key, one)| Ok(format!("{key}={}", text_of(one, name)?))).collect(),
        other => return Err(wrong_type(name, "text", &other)),
    };
    Ok(parts?.join(","))
}
