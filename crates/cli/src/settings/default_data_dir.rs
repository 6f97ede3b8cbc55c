//! The data directory of an agent whose settings name none.

use std::path::PathBuf;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tidings::internal::data_dir::make_private;
use tidings_agent_runtime::http::config::ConfigEntry;
use xxhash_rust::xxh3::xxh3_64;

use super::node_args::NodeArgs;
use super::spelling::variable;
use crate::member::dev::set;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// A longer name is cut off in the path. The hash still tells it from others.
const NAME_BYTES_MAX: usize = 100;

/// Gives an agent the default directory if it needs that, or says why it cannot have it.
pub(crate) fn apply(args: &mut NodeArgs, shown: &mut [ConfigEntry]) -> Result<(), String> {
    if !args.wants_data_dir || args.data_dir.is_some() {
        return Ok(());
    }
    let dir = path(&args.cluster, &args.name).ok_or("its user has no home directory")?;
    make_private(&dir).map_err(|error| format!("cannot make the data directory {dir:?}: {error}"))?;
    set(shown, "data_dir", dir.display().to_string());
    args.data_dir = Some(dir);
    Ok(())
}

/// The hash has the id of the machine. So a clone of it, or one that shares its home directory, is another member.
fn path(cluster: &str, name: &str) -> Option<PathBuf> {
    let named = variable("XDG_STATE_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let state = named.or_else(|| Some(std::env::home_dir().filter(|home| home.is_absolute())?.join(".local/state")))?;
    let machine = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
    Some(state.join("tidings").join(folder_name(cluster, name, machine.trim())))
}

fn folder_name(cluster: &str, name: &str, machine: &str) -> String {
    let part = |text| utf8_percent_encode(text, ESCAPED).flat_map(str::chars).take(NAME_BYTES_MAX).collect::<String>();
    let hash = xxh3_64(format!("{cluster}\0{name}\0{machine}").as_bytes()) as u32;
    format!("{}-{}-{hash:08x}", part(cluster), part(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_cluster_name_and_machine_has_a_folder_of_its_own() {
        // An upgrade must find the same folder.
        assert_eq!(folder_name("shop", "web-1.eu", "m"), "shop-web-1.eu-3523de72");
        let all = [("a", "b-c", "m"), ("a-b", "c", "m"), ("a", "B-c", "m"), ("a", "b-c", "n"), ("..", "../x", "m")];
        let names = all.map(|(cluster, name, machine)| folder_name(cluster, name, machine).to_lowercase());
        assert_eq!(std::collections::BTreeSet::from(names.clone()).len(), all.len());
        assert!(!names.concat().contains('/'));
        assert!(folder_name(&"ü".repeat(255), &"ü".repeat(255), "m").len() < 255);
    }
}
