//! The settings for an agent that reaches no other member: the fixed list of instances, and when the process ends.

use std::collections::BTreeSet;
use std::time::Duration;

use tidings_core::records::Instance;

use crate::parse_span;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::spec;

/// The maximum number of instances in the fixed list.
const FALLBACK_MAX: usize = 1_024;

/// How often the process looks whether it is isolated, and so the least value of `--exit-after-isolation`.
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(250);

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Cluster")]
pub(crate) struct IsolationArgs {
    /// An instance to answer with while no member has answered since the start, such as name=db,addr=10.0.0.5:5432
    ///
    /// It is used if neither this agent nor its saved view has the service. SPEC is as for --service, with a host and
    /// without checks. Repeatable. In the environment variable, write one SPEC per line.
    #[arg(long, env = "TIDINGS_FALLBACK", value_name = "SPEC", value_delimiter = '\n', value_parser = parse_fixed)]
    fallback: Vec<Instance>,

    /// Exit with code 9 after this long without any of the other members, such as 10m [default: never]
    #[arg(long, env = "TIDINGS_EXIT_AFTER_ISOLATION", value_name = "TIME", value_parser = parse_limit)]
    pub(crate) exit_after_isolation: Option<Duration>,
}

impl IsolationArgs {
    /// The fixed list, if it is within its limit and its ids are unique.
    pub(crate) fn fixed_list(&self) -> Result<&[Instance], CliFailure> {
        if self.fallback.len() > FALLBACK_MAX {
            let message = format!("{} fallback instances, the limit is {FALLBACK_MAX}", self.fallback.len());
            return Err(CliFailure::new(Exit::Usage, message));
        }
        let mut ids = BTreeSet::new();
        if let Some(twice) = self.fallback.iter().find(|instance| !ids.insert(instance.id.as_str())) {
            let message = format!("two fallback instances have the id {:?}; give one id=...", twice.id.as_str());
            return Err(CliFailure::new(Exit::Usage, message));
        }
        Ok(&self.fallback)
    }
}

pub(crate) fn parse_fixed(text: &str) -> Result<Instance, String> {
    let definition = spec::parse_service(text).map_err(|error| error.to_string())?;
    if !definition.checks.is_empty() || definition.warning_weight.is_some() {
        return Err("a fallback instance is not checked; remove check and warning_weight".to_owned());
    }
    let instance = definition.instance;
    if instance.address.host.is_wildcard() {
        return Err("a fallback instance needs a host, as in addr=10.0.0.5:5432".to_owned());
    }
    if !instance.id.is_member() {
        return Ok(instance);
    }
    let id = format!("{}@{}", instance.service, instance.address);
    Ok(instance.with_id(id.as_str()))
}

fn parse_limit(text: &str) -> Result<Duration, String> {
    let limit = parse_span(text).map_err(|error| error.to_string())?;
    if limit < LOOK_EVERY {
        return Err(format!("the least is {LOOK_EVERY:?}; without this setting, isolation never ends the process"));
    }
    Ok(limit)
}
