//! `tidings withheld`: shows the entries that an agent does not publish, and registers or discards them.

use std::time::Duration;

use hyper::Method;
use serde_json::json;

use super::Common;
use super::answer::Answer;
use super::show::{Column, Sheet, bold, column, joined, optional, plain, wide};
use crate::exit::{CliFailure, Exit};
use crate::output::Output;
use crate::output::table::printable;
use tidings_agent_runtime::v2::{
    WithheldChoiceJson, WithheldEntryJson, WithheldFailureJson, WithheldJson, WithheldOutcomeJson,
};

/// Extra time to wait for a change, because the agent may have to publish and save thousands of entries.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(60);

/// The most failures that the error names.
const FAILURES_NAMED_MAX: usize = 3;

const EXAMPLES: &str = "\
Examples:
  tidings withheld
  tidings withheld register /services/web/1
  tidings withheld discard --all";

/// Show, register again or discard the entries that the agent withholds.
///
/// An agent withholds an entry without a lease if it was probably removed while the agent was out of touch, or if its
/// holder was revoked. No client finds such an entry. It leaves the list when a client registers or removes its id.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, mut_args = |option| option.global(true))]
pub struct WithheldArgs {
    #[command(flatten)]
    common: Common,

    #[command(subcommand)]
    command: Option<WithheldSubcommand>,
}

#[derive(Debug, clap::Subcommand)]
enum WithheldSubcommand {
    /// Show the withheld entries, each with its holder and the reason (the default)
    List,
    /// Register withheld entries again, with their checks
    Register(WithheldChoiceArgs),
    /// Delete withheld entries at this agent
    Discard(WithheldChoiceArgs),
    /// Take the state of an earlier cluster into use again; if that still runs with the same key, the clusters merge
    Release,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct WithheldChoiceArgs {
    /// The ids of the entries, as tidings withheld shows them
    #[arg(value_name = "ID", value_parser = super::target::name)]
    ids: Vec<String>,

    /// All entries that the agent withholds
    #[arg(long)]
    all: bool,
}

const ENTRIES: &[Column<WithheldEntryJson>] = &[
    column("ID", |row| bold(&row.id)),
    column("SERVICE", |row| plain(&row.record.service)),
    column("ADDRESS", |row| plain(&row.record.address)),
    column("CHECKS", |row| plain(row.checks)),
    column("HOLDER", |row| optional(row.holder.as_ref())),
    column("REASON", |row| optional(row.reason.as_ref().map(|reason| reason.replace('_', " ")).as_ref())),
    wide("NAMESPACE", |row| optional(row.record.namespace.as_ref())),
    wide("GROUP", |row| optional(row.record.group.as_ref())),
    wide("TAGS", |row| plain(joined(&row.record.tags, ","))),
];

pub(super) async fn run(args: WithheldArgs, output: &Output) -> Result<(), CliFailure> {
    match args.command {
        None | Some(WithheldSubcommand::List) => list(&args.common, output).await,
        Some(WithheldSubcommand::Register(choice)) => {
            change("/v2/withheld/register", choice, &args.common, output).await
        }
        Some(WithheldSubcommand::Discard(choice)) => change("/v2/withheld/discard", choice, &args.common, output).await,
        Some(WithheldSubcommand::Release) => {
            let (api, screen) = args.common.open(output)?;
            screen.done(&api.send(Method::POST, "/v2/withheld/release", None, EXTRA_TIMEOUT).await?).await
        }
    }
}

async fn change(path: &str, choice: WithheldChoiceArgs, common: &Common, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = common.open(output)?;
    let WithheldChoiceArgs { ids, all } = choice;
    let body = json!(WithheldChoiceJson { ids, all });
    let answer: Answer<WithheldOutcomeJson> = api.send(Method::POST, path, Some(&body), EXTRA_TIMEOUT).await?;
    screen.result(&answer.done, &answer.json).await?;
    failures_in_words(&answer.failed).map_or(Ok(()), |text| Err(CliFailure::new(Exit::Failed, text)))
}

async fn list(common: &Common, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = common.open(output)?;
    let answer: Answer<WithheldJson> = api.read("/v2/withheld").await?;
    let next =
        "no client finds these; tidings withheld register ID publishes one, tidings withheld discard ID deletes it";
    let sheet = Sheet {
        whole: &answer.json,
        lines: answer.json_list("withheld"),
        rows: &answer.withheld,
        columns: ENTRIES,
        nothing: "no entry is withheld at this agent",
        notice: (!answer.withheld.is_empty()).then(|| next.to_owned()),
    };
    screen.show(&sheet).await.map(drop)
}

/// `None` if nothing has failed.
fn failures_in_words(failed: &[WithheldFailureJson]) -> Option<String> {
    let named = failed.iter().take(FAILURES_NAMED_MAX).map(|one| format!("{:?}: {}", one.id, printable(&one.error)));
    let more = failed.len().checked_sub(FAILURES_NAMED_MAX).filter(|more| *more > 0);
    let more = more.map(|more| format!("{more} more have failed, and --output json lists all"));
    (!failed.is_empty()).then(|| joined(named.chain(more), "; "))
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;

    #[derive(clap::Parser)]
    struct WithheldCommandLine {
        #[command(flatten)]
        args: WithheldArgs,
    }

    #[test]
    fn a_change_needs_ids_or_all_but_not_both() {
        let parses = |line: &str| WithheldCommandLine::try_parse_from(line.split(' ')).is_ok();
        for right in ["withheld", "withheld -o json", "withheld register a b", "withheld discard --all -o json"] {
            assert!(parses(right), "{right}");
        }
        for wrong in ["withheld register", "withheld discard", "withheld discard a --all"] {
            assert!(!parses(wrong), "{wrong}");
        }
    }

    #[test]
    fn the_agent_may_be_named_before_or_after_the_change() {
        for line in ["withheld --api 127.0.0.1:1 discard --all", "withheld discard --all --api 127.0.0.1:1"] {
            let common = WithheldCommandLine::parse_from(line.split(' ')).args.common;
            assert!(format!("{common:?}").contains("port: 1 "), "{common:?}");
        }
    }

    #[test]
    fn the_first_failures_are_named_with_their_reasons() {
        let failed = ["a", "b", "c", "d"].map(|id| WithheldFailureJson { id: id.into(), error: "full".into() });
        assert_eq!(failures_in_words(&[]), None);
        assert_eq!(failures_in_words(&failed[..1]).unwrap(), "\"a\": full");
        assert!(failures_in_words(&failed).unwrap().contains("\"c\": full; 1 more"));
    }
}
