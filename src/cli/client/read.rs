//! Client commands that read: members, services, instances, events and counters of an agent.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tidings_agent::compat;

use super::super::exit::{CliFailure, Exit};
use super::super::output::Output;
use super::http::{AgentClient, percent_encoded};
use super::show::{
    Column, Sheet, age, bold, column, dim, endpoint, member_state, micros, pairs, plain, rows, state, text, wide,
};
use super::{Common, ScopeArgs, Screen};
use crate::cli::output::table;
use crate::cli::settings::spec;

/// Show every member with its state.
///
/// For members that are not reachable, also show when the agent last heard from them.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct MembersArgs {
    #[command(flatten)]
    common: Common,

    /// Show only members in this state
    #[arg(long, value_name = "STATE", value_parser = ["reachable", "suspect", "unreachable", "down", "left"])]
    state: Option<String>,

    /// Show only members with this tag, or with any value for KEY; if repeated, only those with all the tags
    #[arg(long, value_name = "KEY[=VALUE]")]
    tag: Vec<String>,

    /// Show the members again at every change, until interrupted
    #[arg(long, short)]
    watch: bool,
}

/// Show every service, and how many of its instances are healthy.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct ServicesArgs {
    #[command(flatten)]
    common: Common,

    /// Show the services again at every change, until interrupted
    #[arg(long, short)]
    watch: bool,
}

const GET_EXAMPLES: &str = "\
Examples:
  tidings get web
  tidings get web --selector 'tags contains canary and meta.rack == \"b7\"'
  tidings get web --check || echo no healthy instance

Exit codes: 3 if no instance is known, 4 with --check if none of them is healthy; others: tidings --help.";

/// Show the instances of a service, the healthy ones first.
#[derive(Debug, clap::Args)]
#[command(after_help = GET_EXAMPLES)]
pub(in crate::cli) struct GetArgs {
    #[command(flatten)]
    common: Common,

    /// The name of the service
    service: String,

    #[command(flatten)]
    scope: ScopeArgs,

    /// Show only instances that match this expression, such as `zone == eu and version matches "^2"`
    #[arg(long, alias = "filter", value_name = "EXPRESSION")]
    selector: Option<String>,

    /// Show only instances with this tag; if repeated, only those with all the tags
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,

    /// Show only instances that should get traffic; if there are none, the last healthy ones that the agent keeps
    #[arg(long)]
    healthy: bool,

    /// Print nothing; the exit code says whether an instance is healthy
    #[arg(long, conflicts_with = "watch")]
    check: bool,

    /// Show the instances again at every change, until interrupted
    #[arg(long, short)]
    watch: bool,
}

/// Show the instances registered at this agent, with their checks.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct RegistrationsArgs {
    #[command(flatten)]
    common: Common,
}

/// Print events as they happen.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct EventsArgs {
    #[command(flatten)]
    common: Common,

    /// Print only events of this service
    #[arg(long)]
    service: Option<String>,

    /// Print only events with this name, such as member_down; repeatable
    #[arg(long, value_name = "NAME")]
    event: Vec<String>,
}

/// Show the round-trip times from this agent to the other members.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct RttArgs {
    #[command(flatten)]
    common: Common,
}

/// Show the counters of the agent, or of another member, since its start.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct StatsArgs {
    #[command(flatten)]
    common: Common,

    /// Show only counters whose name contains this text
    name: Option<String>,

    /// The name or id of the member [default: the agent]
    #[arg(long, value_name = "MEMBER")]
    member: Option<String>,

    /// Also show counters that are 0
    #[arg(long)]
    all: bool,
}

/// The API path of all services, in every namespace and group.
pub(super) const EVERY_SERVICE: &str = "/v2/services?namespace=*";

pub(super) const MEMBERS: &[Column] = &[
    column("MEMBER", |row| bold(row, "/member")),
    column("STATE", |row| state(&member_state(row).into(), "")),
    column("HEARD", |row| match row["is_self"] == true {
        true => ("self".to_owned(), ""),
        false => age_if_lost(row, "/state"),
    }),
    column("ADDRESS", |row| plain(row, "/addr")),
    column("ZONE", |row| plain(row, "/zone")),
    column("TAGS", |row| (pairs(row, "/tags"), "")),
    wide("ID", |row| dim(row, "/member_id")),
    wide("GENERATION", |row| dim(row, "/generation")),
    wide("SOFTWARE", |row| plain(row, "/software")),
];

pub(super) const SERVICES: &[Column] = &[
    column("SERVICE", |row| bold(row, "/service")),
    column("NAMESPACE", |row| plain(row, "/namespace")),
    column("GROUP", |row| plain(row, "/group")),
    column("HEALTHY", |row| {
        let style = if row["healthy"] == 0 { table::RED } else { table::GREEN };
        (format!("{} of {}", text(row, "/healthy"), text(row, "/instances")), style)
    }),
    column("KEPT", |row| (text(row, "/kept"), table::YELLOW)),
    column("VERSIONS", |row| plain(row, "/versions")),
    column("TAGS", |row| plain(row, "/tags")),
];

pub(super) const INSTANCES: &[Column] = &[
    column("INSTANCE", |row| bold(row, "/record/id")),
    column("NAMESPACE", |row| plain(row, "/record/namespace")),
    column("GROUP", |row| plain(row, "/record/group")),
    column("STATUS", instance_status),
    column("ADDRESS", |row| endpoint(row, "/record/address")),
    column("MEMBER", |row| plain(row, "/member")),
    column("HEARD", |row| age_if_lost(row, "/member_state")),
    column("VERSION", |row| plain(row, "/record/version")),
    column("WEIGHT", |row| plain(row, "/record/weight")),
    column("TAGS", |row| plain(row, "/record/tags")),
    wide("ZONE", |row| plain(row, "/record/zone")),
    wide("PROTOCOL", |row| plain(row, "/record/protocol")),
    wide("META", |row| {
        let pairs = row.pointer("/record/meta").and_then(Value::as_object);
        let pair = |(key, value): (&String, &Value)| format!("{key}={}", text(value, ""));
        (pairs.map(|pairs| pairs.iter().map(pair).collect::<Vec<_>>().join(",")).unwrap_or_default(), "")
    }),
];

/// Returns when the agent last heard from a member that is not reachable. Healthy members are asked in turns, so a long
/// time means nothing there, but looks like a problem.
fn age_if_lost(row: &Value, state: &str) -> table::Cell {
    if text(row, state) == "reachable" { (String::new(), "") } else { age(row, "/evidence_ms") }
}

/// Returns the reason why an instance gets no traffic. If it gets traffic, returns its status.
pub(super) fn instance_status(instance: &Value) -> table::Cell {
    match text(instance, "/unhealthy_reason") {
        out if out.is_empty() => state(instance, "/record/status/state"),
        out => (out, table::RED),
    }
}

/// Returns the kind and the status of a check. If it does not pass, also returns why: the first line of its output.
fn check_status(check: &Value) -> String {
    let status = format!("{} {}", text(check, "/kind"), text(check, "/status"));
    match text(check, "/output").lines().next() {
        Some(output) if check["status"] != "passing" => format!("{status}: {output}"),
        _ => status,
    }
}

const REGISTERED_COLUMNS: &[Column] = &[
    column("INSTANCE", |row| bold(row, "/record/id")),
    column("SERVICE", |row| plain(row, "/record/service")),
    column("STATUS", |row| state(row, "/record/status/state")),
    column("ADDRESS", |row| endpoint(row, "/record/address")),
    column("WEIGHT", |row| plain(row, "/record/weight")),
    column("CHECKS", |row| (rows(row, "/checks").into_iter().map(check_status).collect::<Vec<_>>().join(", "), "")),
    column("MAINTENANCE", |row| (text(row, "/maintenance/reason"), table::YELLOW)),
    wide("KEPT", |row| plain(row, "/kept")),
    wide("OUTPUT", |row| {
        let output = |check: &&Value| text(check, "/output");
        (rows(row, "/checks").iter().map(output).collect::<Vec<_>>().join(" | "), "")
    }),
];

const RTTS: &[Column] = &[
    column("MEMBER", |row| bold(row, "/member")),
    column("STATE", |row| state(row, "/state")),
    column("RTT", |row| match micros(row, "/rtt_us") {
        (text, _) if text.is_empty() => ("not probed from here".to_owned(), table::DIM),
        cell => cell,
    }),
    column("DEVIATION", |row| micros(row, "/deviation_us")),
    wide("ID", |row| dim(row, "/member_id")),
];

const STATS: &[Column] = &[column("NAME", |row| plain(row, "/name")), column("VALUE", |row| bold(row, "/value"))];

/// Returns the notice to show above data that may be out of date. `None` if the data is current.
fn stale_notice(whole: &Value) -> Option<String> {
    let text = "stale: the agent has not joined yet, is isolated or has stopped; this is its last known state";
    (whole["stale"] == true).then(|| text.to_owned())
}

fn members_sheet(whole: &Value) -> Sheet<'_> {
    let rows = rows(whole, "/members");
    Sheet { whole, rows, columns: MEMBERS, nothing: "no member matches", notice: stale_notice(whole) }
}

fn services_sheet(whole: &Value) -> Sheet<'_> {
    let nothing = "no services yet; tidings register adds one";
    Sheet { whole, rows: rows(whole, "/services"), columns: SERVICES, nothing, notice: stale_notice(whole) }
}

fn instances_sheet(whole: &Value) -> Sheet<'_> {
    let kept = match text(whole, "/kept").as_str() {
        "" => None,
        why => Some(format!("instances that do not answer are kept as the last known good: {why}")),
    };
    let nothing = "no instance matches the selector";
    let notice = stale_notice(whole).or(kept);
    Sheet { whole, rows: rows(whole, "/instances"), columns: INSTANCES, nothing, notice }
}

/// Requests an API path and shows the answer. If `is_watching` is set, the new answer is shown after every change.
async fn show(
    (api, screen): (AgentClient, Screen<'_>),
    path: &str,
    is_watching: bool,
    sheet: for<'v> fn(&'v Value) -> Sheet<'v>,
) -> Result<(), CliFailure> {
    let (mut index, mut whole) = api.get_newer(path, None).await?;
    if !is_watching {
        return screen.show(&sheet(&whole)).await.map(drop);
    }
    let mut is_first = true;
    while screen.show_again(&sheet(&whole), is_first).await? {
        is_first = false;
        let before = index;
        // The agent answers after a minute even without a change. The same data is not shown again.
        while index == before {
            let newer = api.get_newer(path, Some(index.unwrap_or_default()));
            tokio::select! {
                newer = newer => (index, whole) = newer?,
                () = screen.output.closed() => return Ok(()),
            }
            if index.is_none() {
                return Err(missing_index_failure());
            }
        }
    }
    Ok(())
}

pub(super) fn missing_index_failure() -> CliFailure {
    CliFailure::new(Exit::Failed, "the agent sends no state index, which waiting needs; is its version too old?")
}

pub(super) async fn members(args: MembersArgs, output: &Output) -> Result<(), CliFailure> {
    let state = args.state.into_iter().map(|state| ("state", state));
    let filters: Vec<_> = state.chain(args.tag.into_iter().map(|tag| ("tag", tag))).collect();
    show(args.common.open(output)?, &with_query("/v2/members", &filters), args.watch, members_sheet).await
}

pub(super) async fn services(args: ServicesArgs, output: &Output) -> Result<(), CliFailure> {
    show(args.common.open(output)?, EVERY_SERVICE, args.watch, services_sheet).await
}

pub(super) fn service_path(service: &str, pairs: &[(&str, String)]) -> String {
    with_query(&format!("/v2/services/{}", percent_encoded(service)), pairs)
}

fn with_query(path: &str, pairs: &[(&str, String)]) -> String {
    let query: Vec<String> = pairs.iter().map(|(name, value)| format!("{name}={}", percent_encoded(value))).collect();
    let joint = if query.is_empty() { "" } else { "?" };
    format!("{path}{joint}{}", query.join("&"))
}

pub(super) async fn get(args: GetArgs, output: &Output) -> Result<(), CliFailure> {
    let mut pairs: Vec<_> = args.scope.pairs().collect();
    pairs.extend(args.selector.iter().map(|selector| ("filter", selector.clone())));
    pairs.extend(args.tag.iter().map(|tag| ("tag", tag.clone())));
    if args.healthy {
        pairs.push(("healthy", "true".to_owned()));
    }
    let path = service_path(&args.service, &pairs);
    let (api, screen) = args.common.open(output)?;
    let shown = if args.check {
        check(&api, &path, &args.service).await
    } else {
        show((api.clone(), screen), &path, args.watch, instances_sheet).await
    };
    match shown {
        Err(failure) if failure.exit == Exit::NotFound => Err(unknown_service(&api, &args.service).await),
        other => other,
    }
}

/// Succeeds if the service has a healthy instance. The error says why there is none.
async fn check(api: &AgentClient, path: &str, service: &str) -> Result<(), CliFailure> {
    let whole = api.get(path).await?;
    let instances = rows(&whole, "/instances");
    if instances.iter().any(|instance| instance["healthy"] == true) {
        return Ok(());
    }
    let mut reasons = BTreeMap::<String, usize>::new();
    for instance in &instances {
        *reasons.entry(text(instance, "/unhealthy_reason")).or_default() += 1;
    }
    let reasons: Vec<String> = reasons.iter().map(|(reason, count)| format!("{count} {reason}")).collect();
    let reasons = if reasons.is_empty() { "none matches the selector".to_owned() } else { reasons.join(", ") };
    let text = format!("no instance of {service:?} is healthy: {reasons}; without --check each is shown");
    Err(CliFailure::new(Exit::NoHealthy, text))
}

/// Creates the error for a service without known instances. The message suggests what the user may have meant.
async fn unknown_service(api: &AgentClient, service: &str) -> CliFailure {
    let known = api.get(EVERY_SERVICE).await.unwrap_or_default();
    let names: Vec<String> = rows(&known, "/services").iter().map(|row| text(row, "/service")).collect();
    if names.iter().any(|name| name == service) {
        let text = format!("the instances of {service:?} name another namespace or group; --namespace '*' shows all");
        return CliFailure::new(Exit::NotFound, text);
    }
    let next = match spec::nearest(service, names.iter().map(String::as_str)) {
        Some(meant) => format!("did you mean {meant}?"),
        None => "tidings services lists those that are".to_owned(),
    };
    CliFailure::new(Exit::NotFound, format!("no instance of service {service:?} is known; {next}"))
}

pub(super) async fn registrations(args: RegistrationsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let whole = compat::json::add_to_answer(api.get("/v2/registrations").await?);
    let notice = whole.pointer("/maintenance").map(|maintenance| {
        format!("all instances are in maintenance: {}", table::printable(&text(maintenance, "/reason")))
    });
    let nothing = "no instance is registered at this agent; tidings register adds one";
    screen
        .show(&Sheet {
            whole: &whole,
            rows: rows(&whole, "/registrations"),
            columns: REGISTERED_COLUMNS,
            nothing,
            notice,
        })
        .await?;
    Ok(())
}

/// Returns the result of a request about a member. If the member is unknown, the error suggests a similar name.
pub(super) async fn member_result(
    api: &AgentClient,
    member: &str,
    asked: Result<Value, CliFailure>,
) -> Result<Value, CliFailure> {
    match asked {
        Err(failure) if failure.exit == Exit::NotFound => {
            let known = api.get("/v2/members").await.unwrap_or_default();
            let names: Vec<String> = rows(&known, "/members").iter().map(|row| text(row, "/member")).collect();
            let next = match spec::nearest(member, names.iter().map(String::as_str)) {
                Some(meant) => format!("did you mean {meant}?"),
                None => "tidings members lists those that are".to_owned(),
            };
            Err(CliFailure::new(Exit::NotFound, format!("no member {member:?} is known; {next}")))
        }
        other => other,
    }
}

pub(super) async fn events(args: EventsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let service = args.service.iter().map(|service| format!("service={}", percent_encoded(service)));
    let names = args.event.iter().map(|name| format!("event={}", percent_encoded(name)));
    let query: Vec<String> = service.chain(names).collect();
    let joint = if query.is_empty() { "" } else { "?" };
    let mut events = api.events(&format!("/v2/events{joint}{}", query.join("&"))).await?;
    loop {
        let event = tokio::select! {
            event = events.next() => event?,
            () = screen.output.closed() => return Ok(()),
        };
        let line = if screen.is_table() { event_line(&event) } else { event.to_string() };
        if !screen.line(line).await {
            return Ok(());
        }
    }
}

/// Formats an event as a line for people.
fn event_line(event: &Value) -> String {
    let name = text(event, "/event");
    let style = match name.as_str() {
        "member_down" | "mass_drop" | "partition_suspected" | "isolated" | "fatal" | "lagged" => table::RED,
        "member_up" | "service_up" | "ready" | "rejoined" | "partition_over" | "mass_drop_over" => table::GREEN,
        _ => table::YELLOW,
    };
    let mut words = Vec::new();
    let mut say = |label: &str, path: &str| match text(event, path) {
        text if text.is_empty() => {}
        text if label.is_empty() => words.push(text),
        text => words.push(format!("{label}={text}")),
    };
    say("", "/service");
    say("", "/instance");
    say("", "/member/member");
    say("", "/member/addr");
    say("", "/member/state");
    say("status", "/record/status/state");
    say("owner", "/member_id");
    say("reason", "/reason");
    say("lost", "/lost");
    say("kept", "/kept");
    words.extend(Some(pairs(event, "/member/tags")).filter(|tags| !tags.is_empty()).map(|tags| format!("tags={tags}")));
    let rest = table::printable(&words.join(" "));
    format!("{} {style}{name:<19}\x1b[0m {rest}", text(event, "/ts"))
}

pub(super) async fn rtt(args: RttArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let whole = api.get("/v2/rtt").await?;
    let nothing = "there is no other member";
    screen.show(&Sheet { whole: &whole, rows: rows(&whole, "/members"), columns: RTTS, nothing, notice: None }).await?;
    Ok(())
}

pub(super) async fn stats(args: StatsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let whole = api.get(&format!("/v2/stats{}", super::http::member_query(args.member.as_deref()))).await?;
    let figures = ["/stats", "/http"].into_iter().filter_map(|part| whole.pointer(part)?.as_object());
    let is_wanted = |name: &str, value: &Value| {
        (args.all || *value != 0) && args.name.as_ref().is_none_or(|part| name.contains(part.as_str()))
    };
    let figures: Vec<Value> = figures
        .flatten()
        .filter(|(name, value)| is_wanted(name, value))
        .filter(|(name, _)| !screen.is_table() || !compat::counters::is_hidden(name, args.name.as_deref()))
        .map(|(name, value)| json!({ "name": name, "value": value }))
        .collect();
    let nothing = "no such counter, or all of them are 0 (--all shows them)";
    screen
        .show(&Sheet { whole: &whole, rows: figures.iter().collect(), columns: STATS, nothing, notice: None })
        .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_values_are_encoded() {
        let path = service_path("a/b", &[("filter", "x == \"1&2\"".to_owned()), ("healthy", "true".to_owned())]);
        assert_eq!(path, "/v2/services/a%2Fb?filter=x%20%3D%3D%20%221%262%22&healthy=true");
    }

    #[test]
    fn an_event_is_a_line_that_cannot_steer_the_terminal() {
        let event = json!({ "ts": "t", "event": "service_up", "service": "web", "instance": "w\u{1b}[2J\n1" });
        let line = anstream::adapter::strip_str(&event_line(&event)).to_string();
        assert_eq!(line, "t service_up          web w\u{fffd}[2J\u{fffd}1");
    }
}
