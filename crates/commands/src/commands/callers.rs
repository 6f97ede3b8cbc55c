//! `tidings callers`: the recent callers of a service, and the results of their calls.

use super::Common;
use super::answer::Answer;
use super::http::{AgentClient, percent_encoded};
use super::show::{Column, Sheet, bold, column, plain, wide};
use crate::exit::CliFailure;
use crate::output::notices::named;
use crate::output::{Output, table};
use tidings_agent_runtime::v2::{CallCountJson, CalledInstanceJson, CallersJson, CallsJson};

const EXAMPLES: &str = "\
Examples:
  tidings callers orders
  tidings callers";

/// Show the callers of a service in the last five minutes, and their results.
///
/// The agent asks all members. Programs with the library report their calls to each instance, and agents report the
/// lookups and the watchers of their clients. The worst rows come first.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct CallersArgs {
    #[command(flatten)]
    common: Common,

    /// The service [default: the instances of any service that are ejected, or fail most calls]
    service: Option<String>,
}

const CALLS: &[Column<CallsJson>] = &[
    column("CALLER", |row| bold(&row.caller)),
    column("SERVICE", |row| plain(&row.count.service)),
    column("INSTANCE", |row| plain(&row.count.instance)),
    column("MEMBER", |row| plain(&row.count.member)),
    column("CALLS", |row| plain(row.count.calls)),
    column("FAILED", |row| plain(failed_share(&row.count))),
    column("EJECTED", |row| if row.ejected { ("yes".to_owned(), table::RED) } else { plain("no") }),
    wide("MEMBER ID", |row| plain(&row.count.member_id)),
];

pub(super) async fn run(args: CallersArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let answer = callers_of(&api, args.service.as_deref()).await?;
    let sheet = Sheet {
        whole: &answer.json,
        lines: answer.json_list("calls"),
        rows: &answer.calls,
        columns: CALLS,
        nothing: match args.service {
            Some(_) => "no program with the library has called this service lately; tidings services lists the names",
            None => "no caller has ejected an instance; name a service to see all its calls",
        },
        notice: None,
    };
    screen.show(&sheet).await?;
    for line in remarks(&answer).into_iter().filter(|_| screen.is_table()) {
        screen.line(table::printable(&line)).await;
    }
    Ok(())
}

pub(super) async fn callers_of(api: &AgentClient, service: Option<&str>) -> Result<Answer<CallersJson>, CliFailure> {
    api.read(&format!("/v2/callers?service={}", percent_encoded(service.unwrap_or_default()))).await
}

/// What the callers of an instance have found, in a sentence.
pub(super) fn avoidance(called: &CalledInstanceJson) -> String {
    let CalledInstanceJson { count, callers, ejected_by, ejected_at, .. } = called;
    let failed = format!("{} of {} recent calls have failed", count.failed, count.calls);
    let more = if *ejected_by > ejected_at.len() { " and others" } else { "" };
    match ejected_by {
        0 => format!("{failed}, from {}", table::count(*callers, "caller")),
        _ => format!(
            "ejected by {}{more} ({ejected_by} of {}); {failed}",
            ejected_at.join(", "),
            table::count(*callers, "caller")
        ),
    }
}

/// The members that have not replied, with the reason of the first; `None` if all have.
pub(super) fn not_replied(answer: &CallersJson) -> Option<String> {
    let names: Vec<_> = answer.not_replied.iter().map(|one| one.member.to_string()).collect();
    let (first, count) = (answer.not_replied.first()?, table::count(answer.not_replied_count, "member"));
    Some(format!("{count} did not reply: {} ({}: {})", named(&names), first.member, first.reason))
}

fn remarks(answer: &CallersJson) -> Vec<String> {
    let avoided = answer.instances.iter().filter(|one| one.is_avoided);
    let avoided =
        avoided.map(|one| format!("Avoided: {} on {} is {}", one.count.instance, one.count.member, avoidance(one)));
    let keys =
        answer.keys_without_owner.iter().map(|one| format!("Keys of {} have no owner: {}", one.service, one.reason));
    let agents = answer
        .agents
        .iter()
        .map(|one| format!("Agent {}: lookups {}, watchers {}", one.member, one.lookups, one.watchers));
    let summary = answer.is_summary.then(|| "This is a summary: the best rows are left out".to_owned());
    avoided.chain(keys).chain(agents).chain(not_replied(answer)).chain(summary).collect()
}

fn failed_share(count: &CallCountJson) -> String {
    match 100.0 * count.failed as f64 / count.calls.max(1) as f64 {
        share if share > 0.0 && share < 0.1 => "<0.1 %".to_owned(),
        share => format!("{share:.1} %"),
    }
}
