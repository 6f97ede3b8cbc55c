//! `tidings history`: what has happened, when, and why.

use std::collections::BTreeMap;

use jiff::civil::{DateTime, Time};
use jiff::{Timestamp, ToSpan as _, ZonedDateTime};
use serde_json::json;

use super::Common;
use super::answer::Answer;
use super::http::{AgentClient, percent_encoded};
use super::show::age;
use crate::exit::CliFailure;
use crate::output::{Output, table};
use crate::spec::parse_span;
use tidings_agent_runtime::v2::{HistoryJson, InstanceExplanationJson, PastEvent};

/// The most instances whose members are asked for the output of their checks, the latest first.
const CAUSES_MAX: usize = 16;

/// By how much a check may seem to fail after its event, because the age of its failure has travelled.
const CAUSE_SLACK_MS: u64 = 1_000;

/// A failure that began longer before an event is another one.
const CAUSE_LEAD_MAX_MS: u64 = 30_000;

const EXAMPLES: &str = "\
Examples:
  tidings history orders
  tidings history orders --since 10:40
  tidings history --since 15m";

/// Show what has happened to members, instances and services since the agent started.
///
/// Times are those of this machine's time zone. The output of a check that has failed is fetched from the member of its
/// instance, for the latest 16 instances.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct HistoryArgs {
    #[command(flatten)]
    common: Common,

    /// Show only events of this service
    service: Option<String>,

    /// Show only events since then: a time ago such as 15m, a time of day such as 10:40, or 2027-01-05T10:40
    #[arg(long, value_name = "TIME", value_parser = |text: &str| parse_since(text, &ZonedDateTime::now()))]
    since: Option<Timestamp>,
}

pub(super) async fn run(args: HistoryArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let service = args.service.unwrap_or_default();
    let mut answer = history_of(&api, &service).await?;
    let has_events = !answer.events.is_empty();
    // The agent's clock may differ from this one, so times are compared as ages.
    let since_ms = args.since.map_or(0, |since| {
        answer.now_ms.saturating_add_signed(since.as_millisecond() - Timestamp::now().as_millisecond())
    });
    answer.retain("events", |history| &mut history.events, |event| event.at_ms >= since_ms);
    let causes = causes(&api, &answer).await;
    if !screen.is_table() {
        for (index, cause) in causes {
            answer.json["events"][index]["cause"] = json!(cause);
        }
        return screen.show_data(&answer.json, answer.json_list("events")).await;
    }
    if !has_events && !service.is_empty() {
        screen.line(format!("no events of a service {service:?} are kept; without a name, all events are shown")).await;
    }
    let mut events = vec![(answer.complete_since_ms.max(since_ms), "(the list is complete from here on)".to_owned())];
    events.extend(answer.events.iter().enumerate().map(|(index, event)| {
        (event.at_ms, causes.get(&index).map_or_else(|| event.text.clone(), |cause| format!("{}; {cause}", event.text)))
    }));
    events.sort_by_key(|(at_ms, _)| *at_ms);
    for (at_ms, text) in events {
        screen.line(step_line(answer.now_ms.saturating_sub(at_ms), &text)).await;
    }
    if has_events && !service.is_empty() {
        screen.line("Failed calls to a healthy instance are no events; tidings callers shows them".to_owned()).await;
    }
    Ok(())
}

pub(super) async fn history_of(api: &AgentClient, service: &str) -> Result<Answer<HistoryJson>, CliFailure> {
    api.read(&format!("/v2/history?service={}", percent_encoded(service))).await
}

/// A sentence with its time and its age. A table would cut it off at the width of the terminal.
pub(super) fn step_line(ago_ms: u64, what: &str) -> String {
    let now = ZonedDateTime::now();
    let then = now.saturating_sub(std::time::Duration::from_millis(ago_ms));
    let time = then.strftime(if then.date() == now.date() { "%T" } else { "%F %T" });
    format!("{time} {:>8} ago  {}", age(ago_ms), table::printable(what))
}

/// The failure of a check behind each event in which an instance has turned critical, by the index of the event.
async fn causes(api: &AgentClient, history: &HistoryJson) -> BTreeMap<usize, String> {
    let mut stories = BTreeMap::new();
    let mut causes = BTreeMap::new();
    for (index, event) in history.events.iter().enumerate().rev() {
        let Some(path) = path_of_explanation(event) else { continue };
        if !stories.contains_key(&path) && stories.len() < CAUSES_MAX {
            // An instance that is gone has no story.
            stories.insert(path.clone(), api.read::<InstanceExplanationJson>(&path).await.ok());
        }
        let event_ago_ms = history.now_ms.saturating_sub(event.at_ms);
        let steps = stories.get(&path).into_iter().flatten().flat_map(|told| &told.cause.history);
        let failures = steps.filter(|step| step.what.starts_with("its check") && step.what.contains(" critical"));
        let ages = event_ago_ms.saturating_sub(CAUSE_SLACK_MS)..=event_ago_ms.saturating_add(CAUSE_LEAD_MAX_MS);
        let earlier = failures.filter(|step| ages.contains(&step.ago_ms));
        causes.extend(
            earlier.min_by_key(|step| step.ago_ms.abs_diff(event_ago_ms)).map(|step| (index, step.what.clone())),
        );
    }
    causes
}

fn path_of_explanation(event: &PastEvent) -> Option<String> {
    let (member, id) = event.member_id.as_ref().zip(event.instance.as_ref())?;
    let is_critical = event.event == "instance_out" && event.text.ends_with("its health is critical");
    is_critical.then(|| format!("/v2/members/{member}/instances/{}/explain", percent_encoded(id.as_str())))
}

/// A time of day is the last one that has passed.
fn parse_since(text: &str, now: &ZonedDateTime) -> Result<Timestamp, String> {
    let today = |time| now.with().time(time).build().ok();
    let last = |at: ZonedDateTime| if at > *now { at.saturating_sub(1.day()) } else { at };
    let ago = parse_span(text).ok().map(|span| now.saturating_sub(span));
    let local = || text.parse::<DateTime>().ok()?.to_zoned_datetime(now.time_zone().clone()).ok();
    let of_day = || format!("{text:0>5}").parse::<Time>().ok().filter(|_| text.contains(':')).and_then(today).map(last);
    let since = text.parse().ok().or_else(|| Some(ago.or_else(local).or_else(of_day)?.timestamp()));
    since.ok_or_else(|| "write a time ago such as 15m, a time of day such as 10:40, or 2027-01-05T10:40".to_owned())
}

#[cfg(test)]
mod tests {
    use jiff::tz::{TimeZone, offset};

    use super::*;

    #[test]
    fn since_takes_a_span_a_time_of_day_or_a_date() {
        let now = "2027-01-06T09:00:00Z".parse::<Timestamp>().unwrap().to_zoned_datetime(TimeZone::fixed(offset(1)));
        let since = |text| parse_since(text, &now).map(|at| at.to_string());
        assert_eq!(since("15m").unwrap(), "2027-01-06T08:45:00Z");
        assert_eq!(since("9:42").unwrap(), "2027-01-06T08:42:00Z");
        assert_eq!(since("10:42:05").unwrap(), "2027-01-05T09:42:05Z");
        assert_eq!(since("2027-01-02 10:40").unwrap(), "2027-01-02T09:40:00Z");
        assert_eq!(since("2027-01-02T10:40Z").unwrap(), "2027-01-02T10:40:00Z");
        assert!(["", "25:00", "noon", "1042"].map(since).iter().all(Result::is_err));
    }
}
