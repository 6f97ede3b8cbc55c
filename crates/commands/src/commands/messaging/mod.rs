//! The commands for values, messages and queries, and how they take and show data.

pub(super) mod handler;
mod handler_command;
pub(super) mod messages;
pub(super) mod query;
pub(super) mod values;

use std::ffi::OsStr;
use std::io::Read as _;

use tidings_core::records::check_name;

use super::http::percent_encoded;
use crate::exit::{CliFailure, Exit};
use crate::output::table::printable;
use tidings_agent_runtime::v2::DataJson;

/// The most bytes that are read from standard input. The agent names the limit that applies.
const INPUT_BYTES_MAX: u64 = 64 * 1024;

/// The path of a route with a topic or a key. `what` says which of the two it is.
fn path_of(route: &str, what: &'static str, name: &str) -> Result<String, CliFailure> {
    check_name(what, name).map_err(|error| CliFailure::new(Exit::Usage, error.to_string()))?;
    if what == "topic" && name.contains('*') {
        tracing::warn!("topics have no wildcards, so {name:?} matches only itself");
    }
    Ok(format!("/v2/{route}/{}", percent_encoded(name)))
}

/// The bytes of an argument, or for `-` those of standard input.
fn data_of(argument: &OsStr) -> Result<DataJson, CliFailure> {
    if argument != "-" {
        return Ok(DataJson::of(argument.as_encoded_bytes()));
    }
    let mut bytes = Vec::new();
    let read = std::io::stdin().take(INPUT_BYTES_MAX + 1).read_to_end(&mut bytes);
    read.map_err(|error| CliFailure::new(Exit::Failed, format!("standard input cannot be read: {error}")))?;
    if bytes.len() as u64 > INPUT_BYTES_MAX {
        let text = format!("standard input has more than {INPUT_BYTES_MAX} bytes; send a reference to larger data");
        return Err(CliFailure::new(Exit::Usage, text));
    }
    Ok(DataJson::of(&bytes))
}

/// Data as one line that cannot control a terminal. A last line break is left out.
fn shown(content: &DataJson) -> String {
    match (&content.data, &content.data_base64) {
        (Some(text), _) => {
            let text = text.strip_suffix('\n').unwrap_or(text);
            printable(&text.replace('\n', "\\n").replace('\r', "\\r").replace('\t', "\\t"))
        }
        (None, Some(encoded)) => printable(&format!("base64:{encoded}")),
        (None, None) => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(83), ..ProptestConfig::default() })]

        #[test]
        fn any_bytes_come_back_from_json_and_are_shown_as_text(bytes in any::<Vec<u8>>(), text in "[\\x00-\\x7f]*") {
            for bytes in [&bytes[..], text.as_bytes()] {
                let content = DataJson::of(bytes);
                prop_assert_eq!(&content.bytes().expect("it is valid")[..], bytes);
                prop_assert!(!shown(&content).contains(char::is_control));
            }
        }
    }
}
