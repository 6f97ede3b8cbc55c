//! Hints for wrong command lines: commands of Consul and etcd that have another name here, and a missing `--`.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};

const SIMULATOR: &str = "the simulator is a program of its own; see tidings-sim --help";

/// Commands of `consul`, `etcdctl` and the simulator, and what to use instead.
const HINTS: &[(&str, &str)] = &[
    ("acl", "tidings node --http-tokens FILE protects an agent"),
    ("agent", "tidings node runs an agent; tidings dev runs one for your own machine"),
    ("auth", "tidings node --http-tokens FILE protects an agent"),
    ("catalog", "tidings services lists the services, tidings get SERVICE the instances of one"),
    ("del", "tidings deregister ID removes an instance; there are no keys and values"),
    ("elect", "tidings has no leader election; etcd has"),
    ("endpoint", "tidings doctor shows whether an agent is well"),
    ("force-leave", "tidings forget MEMBER removes an unreachable member"),
    ("info", "tidings stats shows the counters of an agent, tidings doctor its problems"),
    ("keyring", "tidings keys shows and changes the cluster keys"),
    ("kv", "tidings has no keys and values; use etcd, or the metadata of an instance"),
    ("lease", "tidings run registers a service while a program runs; --check ttl:30s needs reports"),
    ("lock", "tidings has no locks; etcd has"),
    ("member", "tidings members lists the members"),
    ("monitor", "tidings events prints events; tidings node --log-level info logs more"),
    ("put", "tidings register SERVICE HOST:PORT registers an instance; there are no keys and values"),
    ("reload", "kill -HUP PID lets tidings node read its configuration again"),
    ("sim", SIMULATOR),
    ("simulate", SIMULATOR),
    ("simulator", SIMULATOR),
    ("snapshot", "tidings node --data-dir DIR keeps the state of an agent; tidings debug writes it to a file"),
    ("status", "tidings doctor shows whether an agent is well"),
    ("sweep", SIMULATOR),
    ("tune", "tidings-sim tune finds the heartbeat interval for your goals"),
    ("validate", "tidings config check reads the configuration file"),
    ("version", "tidings --version prints the version"),
];

/// Returns the hint for a command line that clap refused. `None` if there is no hint.
pub(super) fn hint(error: &clap::Error, arguments: &[OsString]) -> Option<String> {
    if let Some(ContextValue::String(unexpected)) = error.get(ContextKind::InvalidArg)
        && error.kind() == ErrorKind::UnknownArgument
        && !unexpected.starts_with("--")
        && arguments.get(1).is_some_and(|command| command == "run")
    {
        return Some(
            "the program must follow --, as in: tidings run web:8080 -- python3 -m http.server 8080".to_owned(),
        );
    }
    let Some(ContextValue::String(command)) = error.get(ContextKind::InvalidSubcommand) else { return None };
    let (_, next) = HINTS.iter().find(|(known, _)| known == command)?;
    Some(format!("there is no command {command}: {next}"))
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::Cli;

    #[test]
    fn hints_name_commands_that_exist_for_those_that_do_not() {
        let cli = Cli::command();
        for (command, next) in HINTS {
            assert!(cli.find_subcommand(command).is_none(), "{command} exists");
            for named in next.split("tidings ").skip(1).filter_map(|rest| rest.split([' ', ';']).next()) {
                let is_known = named == "has" || named.starts_with("--") || cli.find_subcommand(named).is_some();
                assert!(is_known, "{next}: there is no command {named}");
            }
        }
    }
}
