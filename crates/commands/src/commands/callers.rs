//! `tidings callers`: the recent callers of a service, and the results of their calls.

use super::Common;
use super::answer::Answer;
use super::http::{AgentClient, percent_encoded};
use super::show::{Column, Sheet, bold, column, plain, wide};
use crate::exit::CliFailure;
use crate::output::{Output, table};
use tidings_agent_runtime::v2::{CallCountJson, CalledInstanceJson, CallersJson, CallsJson};
use tidings_core::view::NO_INSTANCE;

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

    /// The service [default: the instances of any service that are failing or slow]
    service: Option<String>,
}

const CALLS: &[Column<CallsJson>] = &[
    column("CALLER", |row| bold(&row.caller)),
    column("SERVICE", |row| plain(&row.count.service)),
    column("INSTANCE", |row| plain(&row.count.instance)),
    column("MEMBER", |row| plain(&row.count.member)),
    column("CALLS", |row| plain(row.count.calls)),
    column("FAILED", |row| plain(failed_share(&row.count))),
    column("FAILURES", |row| plain(failures(&row.count))),
    column("MEDIAN", |row| plain(row.count.median_us.map_or_default(millis))),
    column("P95", |row| plain(row.count.p95_us.map_or_default(millis))),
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
            _ if !answer.misses.is_empty() => "some calls have found no instance",
            Some(_) => "no program with the library has called this service lately; tidings services lists the names",
            None => "no instance is failing or slow; name a service to see all its calls",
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

/// What an answer lacks. An agent of 0.2.0 has no sentence for that.
pub(super) fn lacks(answer: &CallersJson) -> Option<String> {
    let silent = Some(answer.not_replied_count).filter(|count| *count > 0);
    answer.lacks.clone().or_else(|| Some(format!("{} did not reply", table::count(silent?, "member"))))
}

/// The calls to an instance, in a sentence.
pub(super) fn calls_in_words(called: &CalledInstanceJson) -> String {
    let CalledInstanceJson { count, callers, .. } = called;
    let kinds = if count.failures.is_empty() { String::new() } else { format!(" ({})", failures(count)) };
    let median = count.median_us.map_or_default(|median| format!("; the median latency is {}", millis(median)));
    let from = table::count(*callers, "caller");
    format!("{} of {} recent calls from {from} have failed{kinds}{median}", count.failed, count.calls)
}

fn remarks(answer: &CallersJson) -> Vec<String> {
    let findings =
        answer.findings.iter().filter(|one| one.cause != NO_INSTANCE).map(|one| format!("Found: {}", one.text));
    let misses = answer.misses.iter().map(|one| {
        let with = if one.selector.is_empty() { String::new() } else { format!(" with {}", one.selector) };
        let (calls, ago_s) = (table::count(one.count, "call"), one.last_ago_ms / 1_000);
        format!("No instance of {}{with}: {calls} from {}, the last {ago_s} s ago", one.service, one.caller)
    });
    let keys =
        answer.keys_without_owner.iter().map(|one| format!("Keys of {} have no owner: {}", one.service, one.reason));
    let agents = answer.agents.iter().map(|one| {
        let named = one.scopes.iter().filter(|scope| !scope.namespace.is_empty() || !scope.group.is_empty());
        let named = named.map(|it| format!("; {} in namespace={} group={}", it.lookups, it.namespace, it.group));
        format!("Agent {}: lookups {}, watchers {}{}", one.member, one.lookups, one.watchers, named.collect::<String>())
    });
    let lacks = lacks(answer).map(|lacks| format!("Incomplete: {lacks}"));
    let summary = answer.is_summary.then(|| "This is a summary: the best rows are left out".to_owned());
    findings.chain(misses).chain(keys).chain(agents).chain(lacks).chain(summary).collect()
}

fn failures(count: &CallCountJson) -> String {
    let each = count.failures.iter().map(|(kind, count)| format!("{count} {}", kind.replace('_', " ")));
    each.collect::<Vec<_>>().join(", ")
}

fn millis(micros: u32) -> String {
    format!("{:.1} ms", f64::from(micros) / 1e3)
}

fn failed_share(count: &CallCountJson) -> String {
    match 100.0 * count.failed as f64 / count.calls.max(1) as f64 {
        share if share > 0.0 && share < 0.1 => "<0.1 %".to_owned(),
        share => format!("{share:.1} %"),
    }
}
