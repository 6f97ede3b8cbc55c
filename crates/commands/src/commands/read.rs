//! Client commands that read: members, services, instances, events and counters of an agent.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tidings_core::membership::MemberState;
use tidings_core::spelling;
use tidings_core::view::calls::CallVerdict;
use tidings_registrations::checks::Level;

use super::answer::Answer;
use super::filter::TextFilter;
use super::http::{AgentClient, member_query, percent_encoded};
use super::outages::{add_gone_rows, gone};
use super::reconnect::{ReconnectArgs, ResumingEvents};
use super::show::{Column, Sheet, age, bold, column, dim, joined, member_state, micros, optional, plain, state, wide};
use super::situation::{self, add_faults, network_lines};
use super::versions::outdated_release;
use super::{Common, ScopeArgs, Screen};
use crate::exit::{CliFailure, Exit};
use crate::output::calls::InstanceCalls;
use crate::output::faults::{MemberFaults, fault_cell};
use crate::output::notices::ClusterNotices;
use crate::output::{Output, changed_fields, table};
use tidings_agent_runtime::v2::{
    CheckJson, EventJson, InstanceJson, MemberJson, MembersJson, RegistrationJson, RegistrationsJson, RttJson,
    RttsJson, ServiceJson, ServiceSummaryJson, ServicesJson, StatsJson,
};

/// Show every member with its state.
///
/// For members that are not reachable, also show why, and when the agent last heard from them. The column OUTDATED
/// shows the release of each member that runs an older one than this command.
#[derive(Debug, clap::Args)]
pub struct MembersArgs {
    #[command(flatten)]
    common: Common,

    /// Show only members whose name, address, zone or tags contain this text, in any case
    text: Option<String>,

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

/// Show every service, and how many of its instances are healthy and get calls.
#[derive(Debug, clap::Args)]
pub struct ServicesArgs {
    #[command(flatten)]
    common: Common,

    /// Show the services that are imported from this other region
    #[arg(long, value_name = "REGION")]
    dc: Option<String>,

    /// Show the services again at every change, until interrupted
    #[arg(long, short)]
    watch: bool,
}

const GET_EXAMPLES: &str = "\
Examples:
  tidings get web
  tidings get web --selector 'tags contains canary and meta.rack == \"b7\"'
  tidings get web --check || echo no healthy instance

Exit codes: 3 if no instance is known, 4 with --check if none of them is healthy, 5 if the agent cannot be reached, \
6 if it does not answer in time, and 7 if it refuses the token.";

/// Show the instances of a service, the healthy ones first.
#[derive(Debug, clap::Args)]
#[command(after_help = GET_EXAMPLES)]
pub struct GetArgs {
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
pub struct RegistrationsArgs {
    #[command(flatten)]
    common: Common,
}

/// Print events as they happen.
#[derive(Debug, clap::Args)]
pub struct EventsArgs {
    #[command(flatten)]
    common: Common,

    /// Print only events of this service
    #[arg(long)]
    service: Option<String>,

    /// Print only events with this name, such as member_down; repeatable
    #[arg(long, value_name = "NAME")]
    event: Vec<String>,

    #[command(flatten)]
    reconnect: ReconnectArgs,
}

/// Show the round-trip times from this agent to the other members.
#[derive(Debug, clap::Args)]
pub struct RttArgs {
    #[command(flatten)]
    common: Common,
}

/// Show the counters of the agent, or of another member, since its start.
#[derive(Debug, clap::Args)]
pub struct StatsArgs {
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

pub(super) const MEMBERS: &[Column<MemberJson>] = &[
    column("MEMBER", |row| bold(&row.member)),
    column("STATE", |row| state(member_state(row))),
    column("WHY", |row| fault_cell(row.fault.as_deref(), row.replaced)),
    column("HEARD", |row| if row.is_self { plain("self") } else { age_if_lost(row.state, row.evidence_ms) }),
    column("ADDRESS", |row| plain(row.addr)),
    column("IDENTITY", |row| optional(row.identity.as_ref())),
    column("ZONE", |row| plain(&row.zone)),
    column("TAGS", |row| plain(&row.tags)),
    wide("ID", |row| dim(&row.member_id)),
    wide("GENERATION", |row| dim(&row.generation)),
    wide("SOFTWARE", |row| plain(&*row.software)),
    column("OUTDATED", |row| warning(outdated_release(row))),
    column("STALLS", |row| optional(row.stall_figure_ms.map(|millis| format!("{millis}ms")))),
];

pub(super) const SERVICES: &[Column<ServiceSummaryJson>] = &[
    column("SERVICE", |row| bold(&row.service)),
    column("NAMESPACE", |row| optional(row.namespace.as_ref())),
    column("GROUP", |row| optional(row.group.as_ref())),
    column("HEALTHY", |row| {
        let style = if row.healthy == 0 { table::RED } else { table::GREEN };
        (if row.instances == 0 { "gone".to_owned() } else { format!("{} of {}", row.healthy, row.instances) }, style)
    }),
    column("GET CALLS", |row| plain(row.called)),
    column("KEPT", |row| warning(row.kept.as_ref().map(|reason| &*reason.0))),
    column("VERSIONS", |row| plain(joined(&row.versions, ","))),
    column("TAGS", |row| plain(joined(&row.tags, ","))),
];

pub(super) const INSTANCES: &[Column<InstanceJson>] = &[
    column("INSTANCE", |row| bold(row.record.id.as_str())),
    column("NAMESPACE", |row| optional(row.record.namespace.as_ref())),
    column("GROUP", |row| optional(row.record.group.as_ref())),
    column("STATUS", instance_status),
    column("ADDRESS", |row| plain(&row.record.address)),
    column("MEMBER", |row| plain(&row.member)),
    column("CALLS", |row| InstanceCalls::of_json(row).cell()),
    column("ORIGIN", |row| table::origin(row.origin.as_deref())),
    column("HEARD", |row| age_if_lost(row.member_state, row.evidence_ms)),
    column("VERSION", |row| optional(row.record.version.as_ref())),
    column("WEIGHT", |row| plain(row.record.weight)),
    column("TAGS", |row| plain(joined(&row.record.tags, ","))),
    wide("ZONE", |row| optional(row.record.zone.as_deref().or(row.inherited_zone.as_deref()))),
    wide("PROTOCOL", |row| optional(row.record.protocol.as_ref())),
    wide("META", |row| plain(joined(row.record.meta.iter().map(|(key, value)| format!("{key}={value}")), ","))),
];

fn warning(text: Option<&str>) -> table::Cell {
    (text.unwrap_or_default().to_owned(), table::YELLOW)
}

/// Returns when the agent last heard from a member that is not reachable. Healthy members are asked in turns, so a long
/// time means nothing there, but looks like a problem.
fn age_if_lost(state: MemberState, evidence_ms: Option<u64>) -> table::Cell {
    optional(evidence_ms.filter(|_| state != MemberState::Reachable).map(age))
}

/// Returns the reason why an instance is not healthy. If it is healthy, returns its status.
pub(super) fn instance_status(instance: &InstanceJson) -> table::Cell {
    match &instance.unhealthy_reason {
        None => state(instance.record.status.as_str()),
        Some(reason) => (reason.clone(), table::RED),
    }
}

/// Returns the kind and the status of a check. If it does not pass, also returns why: the first line of its output.
fn check_status(check: &CheckJson) -> String {
    let status = format!("{} {}", check.kind, check.status);
    match check.output.lines().next() {
        Some(output) if check.status != Level::Passing => format!("{status}: {output}"),
        _ => status,
    }
}

const REGISTERED_COLUMNS: &[Column<RegistrationJson>] = &[
    column("INSTANCE", |row| bold(row.record.id.as_str())),
    column("SERVICE", |row| plain(&row.record.service)),
    column("STATUS", |row| state(row.record.status.as_str())),
    column("ADDRESS", |row| plain(&row.record.address)),
    column("WEIGHT", |row| plain(row.record.weight)),
    column("CHECKS", |row| plain(joined(row.checks.iter().map(check_status), ", "))),
    column("MAINTENANCE", |row| warning(row.maintenance.as_ref().map(|maintenance| &*maintenance.reason))),
    wide("KEPT", |row| plain(row.kept)),
    wide("OUTPUT", |row| plain(joined(row.checks.iter().map(|check| &check.output), " | "))),
];

const RTTS: &[Column<RttJson>] = &[
    column("MEMBER", |row| bold(&row.member)),
    column("STATE", |row| state(row.state.as_str())),
    column("RTT", |row| row.rtt_us.map_or_else(|| dim("not probed from here"), |rtt| plain(micros(rtt)))),
    column("DEVIATION", |row| optional(row.deviation_us.map(micros))),
    wide("ID", |row| dim(&row.member_id)),
];

const STATS: &[Column<(String, u64)>] = &[column("NAME", |row| plain(&row.0)), column("VALUE", |row| bold(row.1))];

/// Returns the notice to show above data that may be out of date. `None` if the data is current.
pub(super) fn stale_notice(is_stale: bool) -> Option<String> {
    let text = "stale: the agent has not joined yet, is isolated or has stopped; this is its last known state";
    is_stale.then(|| text.to_owned())
}

/// Joins the lines above a table.
fn joined_notices(lines: impl IntoIterator<Item = String>) -> Option<String> {
    Some(joined(lines, "\n")).filter(|text| !text.is_empty())
}

fn members_sheet(answer: &Answer<MembersJson>) -> Sheet<'_, MemberJson> {
    Sheet {
        whole: &answer.json,
        lines: answer.json_list("members"),
        rows: &answer.members,
        columns: MEMBERS,
        nothing: "no member matches",
        notice: stale_notice(answer.stale),
    }
}

fn services_sheet(answer: &Answer<ServicesJson>) -> Sheet<'_, ServiceSummaryJson> {
    Sheet {
        whole: &answer.json,
        lines: answer.json_list("services"),
        rows: &answer.services,
        columns: SERVICES,
        nothing: "no services yet; tidings register adds one",
        notice: joined_notices(stale_notice(answer.stale).into_iter().chain(situation::of_services(answer).lines())),
    }
}

fn instances_sheet(answer: &Answer<ServiceJson>) -> Sheet<'_, InstanceJson> {
    let name = || answer.service.to_string();
    let is_last_resort = |one| InstanceCalls::of_json(one).verdict == CallVerdict::LastResort;
    let notices = ClusterNotices {
        last_resorts: answer.instances.iter().any(is_last_resort).then(name).into_iter().collect(),
        failovers: answer.failover.iter().map(|region| (name(), region.to_string())).collect(),
        ..ClusterNotices::default()
    };
    Sheet {
        whole: &answer.json,
        lines: answer.json_list("instances"),
        rows: &answer.instances,
        columns: INSTANCES,
        nothing: "no instance matches; without --healthy, --tag and --selector each is shown",
        notice: joined_notices(stale_notice(answer.stale).into_iter().chain(notices.lines())),
    }
}

/// Requests an API path and shows the answer. If `is_watching` is set, the new answer is shown after every change.
/// `adjust` removes or adds rows.
pub(super) async fn show<T: DeserializeOwned, R>(
    (api, screen): (AgentClient, Screen<'_>),
    path: &str,
    is_watching: bool,
    sheet: for<'v> fn(&'v Answer<T>) -> Sheet<'v, R>,
    mut adjust: impl AsyncFnMut(&mut Answer<T>),
) -> Result<(), CliFailure> {
    let fetch = async |index| match screen.is_table() {
        true => api.get_newer(path, index).await.map(|(index, body)| (index, Answer::without_json(body))),
        false => api.get_newer(path, index).await,
    };
    let (mut index, mut whole) = fetch(None).await?;
    adjust(&mut whole).await;
    if !is_watching {
        return screen.show(&with_network(&api, &screen, sheet(&whole)).await).await.map(drop);
    }
    let mut is_first = true;
    while screen.show_again(&with_network(&api, &screen, sheet(&whole)).await, is_first).await? {
        is_first = false;
        let before = index;
        // The agent answers after a minute even without a change. The same data is not shown again.
        while index == before {
            let newer = async {
                match fetch(Some(index.unwrap_or_default())).await {
                    Ok(newer) => return Ok(newer),
                    Err(lost) => ReconnectArgs::default().wait_until_ready(&api, lost).await?,
                }
                fetch(None).await
            };
            tokio::select! {
                newer = newer => (index, whole) = newer?,
                () = screen.output.closed() => return Ok(()),
            }
            if index.is_none() {
                return Err(missing_index_failure());
            }
        }
        adjust(&mut whole).await;
    }
    Ok(())
}

/// Lets a table begin with an isolation or a partition.
async fn with_network<'v, R>(api: &AgentClient, screen: &Screen<'_>, sheet: Sheet<'v, R>) -> Sheet<'v, R> {
    if !screen.is_table() {
        return sheet;
    }
    Sheet { notice: joined_notices(network_lines(api).await.into_iter().chain(sheet.notice)), ..sheet }
}

pub(super) fn missing_index_failure() -> CliFailure {
    CliFailure::new(Exit::Failed, "the agent sends no state index, which waiting needs; does a proxy drop its headers?")
}

pub(super) async fn members(args: MembersArgs, output: &Output) -> Result<(), CliFailure> {
    let state = args.state.into_iter().map(|state| ("state", state));
    let filters: Vec<_> = state.chain(args.tag.into_iter().map(|tag| ("tag", tag))).collect();
    let text = TextFilter::new(args.text.as_deref().unwrap_or_default());
    let (api, screen) = args.common.open(output)?;
    let (is_table, mut faults) = (screen.is_table(), MemberFaults::default());
    let adjust = async |answer: &mut Answer<MembersJson>| {
        answer.retain("members", |body| &mut body.members, |member| text.selects_member(member));
        if is_table {
            add_faults(&mut faults, &api, &mut answer.body_mut().members).await;
        }
    };
    show((api.clone(), screen), &with_query("/v2/members", &filters), args.watch, members_sheet, adjust).await
}

pub(super) async fn services(args: ServicesArgs, output: &Output) -> Result<(), CliFailure> {
    let add_gone = async |answer: &mut Answer<ServicesJson>| add_gone_rows(answer.body_mut());
    show(args.common.open(output)?, &services_in(args.dc.as_deref()), args.watch, services_sheet, add_gone).await
}

/// The API path of all services in a region; `None` for the agent's own.
fn services_in(region: Option<&str>) -> String {
    region.map_or_else(|| EVERY_SERVICE.to_owned(), |name| format!("{EVERY_SERVICE}&dc={}", percent_encoded(name)))
}

pub(super) fn service_path(service: &str, pairs: &[(&str, String)]) -> String {
    with_query(&format!("/v2/services/{}", percent_encoded(service)), pairs)
}

pub(super) fn with_query(path: &str, pairs: &[(&str, String)]) -> String {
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
        show((api.clone(), screen), &path, args.watch, instances_sheet, async |_| {}).await
    };
    match shown {
        Err(failure) if failure.exit == Exit::NotFound => {
            Err(unknown_service(&api, &args.service, args.scope.dc.as_deref()).await)
        }
        other => other,
    }
}

/// Succeeds if the service has a healthy instance. The error says why there is none.
async fn check(api: &AgentClient, path: &str, service: &str) -> Result<(), CliFailure> {
    let ServiceJson { instances, .. } = api.read(path).await?;
    if instances.iter().any(|instance| instance.healthy) {
        return Ok(());
    }
    let mut reasons = BTreeMap::<String, usize>::new();
    for instance in instances {
        *reasons.entry(instance.unhealthy_reason.unwrap_or_default()).or_default() += 1;
    }
    let reasons: Vec<String> = reasons.iter().map(|(reason, count)| format!("{count} {reason}")).collect();
    let reasons = if reasons.is_empty() { "none matches the selector".to_owned() } else { reasons.join(", ") };
    let text = format!("no instance of {service:?} is healthy: {reasons}; without --check each is shown");
    Err(CliFailure::new(Exit::NoHealthy, text))
}

/// Creates the error for a service without known instances. The message suggests what the user may have meant.
async fn unknown_service(api: &AgentClient, service: &str, region: Option<&str>) -> CliFailure {
    let answer = api.read::<ServicesJson>(&services_in(region)).await.ok();
    let is_gone = answer.iter().flat_map(gone).any(|outage| *outage.service == *service);
    let known = answer.map(|answer| answer.services).unwrap_or_default();
    if known.iter().any(|known| *known.service == *service) {
        let text = format!("the instances of {service:?} name another namespace or group; --namespace '*' shows all");
        return CliFailure::new(Exit::NotFound, text);
    }
    let next = match spelling::nearest(service, known.iter().map(|known| &*known.service)) {
        _ if is_gone => format!("it is gone, and tidings explain {service} says why"),
        Some(meant) => format!("did you mean {meant}?"),
        None if region.is_some() => "it must be in --export of that region's gateways".to_owned(),
        None => "tidings services lists those that are".to_owned(),
    };
    CliFailure::new(Exit::NotFound, format!("no instance of service {service:?} is known; {next}"))
}

pub(super) async fn registrations(args: RegistrationsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let answer: Answer<RegistrationsJson> = api.read("/v2/registrations").await?;
    let reason = answer.maintenance.as_ref().map(|maintenance| table::printable(&maintenance.reason));
    let sheet = Sheet {
        whole: &answer.json,
        lines: answer.json_list("registrations"),
        rows: &answer.registrations,
        columns: REGISTERED_COLUMNS,
        nothing: "no instance is registered at this agent; tidings register adds one",
        notice: reason.map(|reason| format!("all instances are in maintenance: {reason}")),
    };
    screen.show(&sheet).await.map(drop)
}

/// Returns the result of a request about a member. If the member is unknown, the error suggests a similar name.
pub(super) async fn member_result<T>(
    api: &AgentClient,
    member: &str,
    asked: Result<T, CliFailure>,
) -> Result<T, CliFailure> {
    match asked {
        Err(failure) if failure.exit == Exit::NotFound => {
            let known = api.read::<MembersJson>("/v2/members").await.map(|known| known.members).unwrap_or_default();
            let next = match spelling::nearest(member, known.iter().map(|known| &*known.member)) {
                Some(meant) => format!("did you mean {meant}?"),
                None => "tidings members lists those that are, and tidings services the services".to_owned(),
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
    let path = format!("/v2/events{joint}{}", query.join("&"));
    let mut events = ResumingEvents::open(&api, hyper::Method::GET, path, args.reconnect).await?;
    loop {
        let event = tokio::select! {
            event = events.next() => event?.unwrap_or_else(|| serde_json::json!(EventJson::after_reconnect())),
            () = screen.output.closed() => return Ok(()),
        };
        let line = if screen.is_table() { event_line(&api.typed(&event)?) } else { event.to_string() };
        if !screen.line(line).await {
            return Ok(());
        }
    }
}

/// Formats an event as a line for people.
fn event_line(event: &EventJson) -> String {
    let name = &*event.event;
    let style = match name {
        "member_down" | "mass_drop" | "partition_suspected" | "isolated" | "fatal" | "lagged" => table::RED,
        "member_up" | "service_up" | "ready" | "rejoined" | "partition_over" | "mass_drop_over" => table::GREEN,
        _ => table::YELLOW,
    };
    let member = event.member.as_ref();
    let words = [
        ("", optional(event.service.as_ref())),
        ("", optional(event.instance.as_ref())),
        ("", optional(member.map(|member| &member.member))),
        ("", optional(member.map(|member| member.addr))),
        ("", optional(member.map(|member| member.state.as_str()))),
        ("", optional(member.filter(|member| member.replaced).map(|_| "(replaced)"))),
        ("status=", optional(event.record.as_ref().map(|record| record.status.as_str()))),
        ("owner=", optional(event.member_name.as_deref().or(event.member_id.as_deref()))),
        ("reason=", optional(event.reason.as_ref())),
        ("lost=", optional(event.lost)),
        (if name == "mass_drop" { "healthy=" } else { "kept=" }, optional(event.kept)),
        ("tags=", optional(member.map(|member| &member.tags))),
    ];
    let words =
        words.iter().filter(|(_, (text, _))| !text.is_empty()).map(|(label, (text, _))| format!("{label}{text}"));
    let changed = event.record.as_ref().map(|record| changed_fields::in_words(&event.changed, record));
    let text = joined(words, " ") + &changed.unwrap_or_default();
    format!("{} {style}{name:<19}\x1b[0m {}", event.ts, table::printable(&text))
}

pub(super) async fn rtt(args: RttArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let answer: Answer<RttsJson> = api.read("/v2/rtt").await?;
    let sheet = Sheet {
        whole: &answer.json,
        lines: answer.json_list("members"),
        rows: &answer.members,
        columns: RTTS,
        nothing: "there is no other member",
        notice: None,
    };
    screen.show(&sheet).await.map(drop)
}

pub(super) async fn stats(args: StatsArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let answer: Answer<StatsJson> = api.read(&format!("/v2/stats{}", member_query(args.member.as_deref()))).await?;
    let is_wanted = |name: &str, value: u64| {
        (args.all || value != 0) && args.name.as_ref().is_none_or(|part| name.contains(part.as_str()))
    };
    let rows: Vec<(String, u64)> = (answer.stats.iter().chain(&answer.http))
        .map(|(name, value)| (name.clone(), *value))
        .filter(|(name, value)| is_wanted(name, *value))
        .collect();
    let lines: Vec<Value> = rows.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
    let nothing = "no such counter, or all of them are 0 (--all shows them)";
    let sheet = Sheet { whole: &answer.json, lines: &lines, rows: &rows, columns: STATS, nothing, notice: None };
    screen.show(&sheet).await.map(drop)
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
        let line = anstream::adapter::strip_str(&event_line(&super::super::fixture::typed(event))).to_string();
        assert_eq!(line, "t service_up          web w\u{fffd}[2J\u{fffd}1");
    }
}
