//! `tidings doctor` reports problems that one agent can see. `tidings debug` writes everything that the agent knows to
//! a file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::OpenOptions;
use std::io::Write as _;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use hyper::Method;
use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use tidings_agent::compat;
use tidings_agent::v2::{
    AgentJson, AgreementJson, InstanceJson, KeysJson, MemberJson, MembersJson, RttsJson, ServiceSummaryJson,
    ServicesJson, StatsJson, ViewJson,
};
use tidings_core::collect::CollectTree as _;
use tidings_core::membership::MemberState;
use tokio::time::Instant;

use super::super::exit::{CliFailure, Exit};
use super::super::output::Output;
use super::Common;
use super::http::{ASK_DOCTOR, AgentClient, percent_encoded};
use super::read::EVERY_SERVICE;
use super::settings::{ProtocolValues, protocol_of_all};
use super::show::{member_state, state, text};
use super::sources::about_sources;
use super::versions;
use crate::cli::output::{jsonl, table};

/// An answer of the agent that takes longer than this is reported as slow.
const SLOW: Duration = Duration::from_millis(500);

/// Largest difference in seconds between the clocks of the agent and this machine that is not reported.
const CLOCK_SECONDS_MAX: i64 = 2;

/// Longest round-trip time, in microseconds, that is not reported. Crashes should be detected within about a second,
/// and a longer round trip takes too much of this time.
const RTT_MICROS_MAX: u64 = 500_000;

/// Smallest share of answered probes, in thousandths, that is not reported.
const ANSWERED_PERMILLE_MIN: u64 = 950;

/// The maximum number of names that a finding lists.
const NAMED_MAX: usize = 5;

/// The maximum number of members whose history is in the file of `tidings debug`.
const HISTORIES_MAX: usize = 50;

/// Look for problems, and suggest what to do.
///
/// The command looks from the point of view of one agent, which also reports what it knows about all other members. It
/// ends with code 1 if something is wrong, but not for warnings alone.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct DoctorArgs {
    #[command(flatten)]
    common: Common,
}

/// Write all that the agent knows to a file, for a bug report.
///
/// The file is JSON. It contains names and addresses, but no secrets.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct DebugArgs {
    #[command(flatten)]
    common: Common,

    /// The file to create; it must not exist yet [default: tidings-debug-MEMBER-TIME.json]
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
}

/// How serious a finding is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Grade {
    Ok,
    Skipped,
    Warn,
    Wrong,
}

impl Grade {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Skipped => "skipped",
            Self::Warn => "warn",
            Self::Wrong => "wrong",
        }
    }
}

/// The findings so far, in the order of the checks.
#[derive(Default)]
pub(super) struct DoctorReport {
    findings: Vec<Value>,
    /// The number of unreachable members. Other checks ignore these members, because they are reported already.
    unreachable: usize,
}

impl DoctorReport {
    pub(super) fn say(&mut self, result: Grade, check: &str, found: impl Into<String>, next: impl Into<String>) {
        let (found, next) = (found.into(), next.into());
        self.findings.push(json!({ "result": result.as_str(), "check": check, "found": found, "next": next }));
    }

    pub(super) fn ok(&mut self, check: &str, found: impl Into<String>) {
        self.say(Grade::Ok, check, found, "");
    }

    /// Returns how many findings have this grade.
    fn count(&self, result: Grade) -> usize {
        self.findings.iter().filter(|finding| finding["result"] == result.as_str()).count()
    }
}

pub(super) async fn run(args: DoctorArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let report = run_checks(&api).await?;
    let whole = json!({ "agent": api.address().to_string(), "findings": report.findings });
    if screen.is_table() {
        // The findings are not printed as a table, because a table would cut the advice.
        for row in &report.findings {
            for line in finding_lines(row) {
                screen.line(line).await;
            }
        }
    } else {
        screen.show_data(&whole, &report.findings).await?;
    }
    match report.count(Grade::Wrong) {
        0 => Ok(()),
        wrong => {
            let text = format!("{wrong} of {} checks found something wrong", report.findings.len());
            Err(CliFailure::new(Exit::Failed, text))
        }
    }
}

/// Formats a finding for people, with the advice on a second line.
fn finding_lines(finding: &Value) -> Vec<String> {
    let (result, style) = state(text(finding, "/result"));
    let (check, found) = (text(finding, "/check"), table::printable(&text(finding, "/found")));
    let mut lines = vec![format!("{style}{result:<7}\x1b[0m  {check:<11}  {found}")];
    match text(finding, "/next") {
        next if next.is_empty() => {}
        next => lines.push(format!("{:9}{:11}  -> {}", "", "", table::printable(&next))),
    }
    lines
}

/// Runs all checks against one agent.
///
/// # Errors
/// The agent cannot be reached, or refuses all requests. No other check is possible then.
async fn run_checks(api: &AgentClient) -> Result<DoctorReport, CliFailure> {
    let mut report = DoctorReport::default();
    let began = Instant::now();
    let alive = api.send_any_status(Method::GET, "/livez", None, Duration::ZERO).await?;
    reached(&mut report, api, began.elapsed());
    clock(&mut report, alive.date.as_deref(), Timestamp::now());
    if !alive.status.is_success() {
        let found = String::from_utf8_lossy(&alive.body).trim().to_owned();
        let next = "its log says why; start it again. The other results are its last known state";
        report.say(Grade::Wrong, "alive", found, next);
    }
    match api.send_checked(Method::GET, "/readyz", None, Duration::ZERO).await {
        Ok(_) => report.ok("ready", "the member has joined, and takes work"),
        Err(failure) => report.say(
            Grade::Wrong,
            "ready",
            failure.to_string().replace(ASK_DOCTOR, ""),
            "tidings join HOST:PORT, or look at its log for refusals",
        ),
    }
    examine(&mut report, api, "member", "/v2/agent", &[about_itself]).await?;
    examine(&mut report, api, "members", "/v2/members", &[about_members, about_versions]).await?;
    examine(&mut report, api, "agreement", "/v2/agreement", &[about_agreement]).await?;
    examine(&mut report, api, "services", EVERY_SERVICE, &[about_services]).await?;
    // An agent of a release has no such route.
    if let Ok(sources) = api.read("/v2/sources").await {
        about_sources(&mut report, &sources);
    }
    examine(&mut report, api, "addresses", "/v2/view", &[about_addresses]).await?;
    examine(&mut report, api, "round trips", "/v2/rtt", &[about_rtt]).await?;
    examine(&mut report, api, "counters", "/v2/stats", &[about_stats, about_restart]).await?;
    examine(&mut report, api, "keys", "/v2/keys", &[about_keys]).await?;
    if let Ok(members) = api.read("/v2/members").await {
        about_settings(&mut report, &protocol_of_all(api, &members).await);
    }
    Ok(report)
}

/// Reads an answer of the agent, and adds what each of `rules` finds in it.
async fn examine<T: DeserializeOwned>(
    report: &mut DoctorReport,
    api: &AgentClient,
    check: &str,
    path: &str,
    rules: &[fn(&mut DoctorReport, &T)],
) -> Result<(), CliFailure> {
    match api.read(path).await {
        Ok(answer) => rules.iter().for_each(|rule| rule(report, &answer)),
        // If the agent refuses a request, the token has no rights, and the command ends. A refused request for the keys
        // does not end it, because this request needs more rights than the others.
        Err(failure) if failure.exit == Exit::Refused && check != "keys" => return Err(failure),
        // The error already says what would help: a token, a key, or a running member.
        Err(failure) => report.say(Grade::Skipped, check, failure.to_string().replace(ASK_DOCTOR, ""), ""),
    }
    Ok(())
}

fn reached(report: &mut DoctorReport, api: &AgentClient, took: Duration) {
    let found = format!("{} answers after {:.1} ms", api.address(), took.as_secs_f64() * 1e3);
    match took {
        took if took < SLOW => report.ok("agent", found),
        _ => report.say(Grade::Warn, "agent", found, "look at the load of its machine; tidings stats driver"),
    }
}

fn clock(report: &mut DoctorReport, date: Option<&str>, now: Timestamp) {
    let told = date.and_then(|date| jiff::fmt::rfc2822::parse(date).ok());
    let Some(told) = told else {
        report.say(Grade::Skipped, "clock", "the agent did not send its time", "");
        return;
    };
    let apart = told.timestamp().as_second() - now.as_second();
    let found = format!("the agent's clock and this machine's are {} s apart", apart.abs());
    match apart.abs() {
        0..=CLOCK_SECONDS_MAX => report.ok("clock", found),
        _ => report.say(Grade::Warn, "clock", found, "this affects only times in logs; is NTP running?"),
    }
}

fn about_itself(report: &mut DoctorReport, agent: &AgentJson) {
    let name = format!("{} in cluster {}", agent.member.member, agent.cluster);
    if agent.isolated {
        let next = "check UDP, both ways, between this machine and the others at the addresses of tidings members";
        report.say(Grade::Wrong, "network", format!("{name} reaches no other member"), next);
    } else if agent.alone {
        let next = "check the addresses given to --join, and UDP to them; tidings join HOST:PORT adds another; \
            if all others are gone for good, stop the agent and remove member.jsonl from its data directory";
        report.say(Grade::Warn, "network", format!("{name} is alone: no member to join has answered"), next);
    } else if agent.partition.is_some() {
        let found = format!("a partition is suspected: many members became unreachable for {name} at once");
        let next = "check the network to the unreachable members; when it is repaired, they return by themselves";
        report.say(Grade::Wrong, "network", found, next);
    } else {
        report.ok("network", format!("{name} is neither isolated nor partitioned"));
    }
    match &*agent.status {
        "ready" if agent.draining => {
            report.say(Grade::Warn, "member", "it is draining, and accepts no new work", "");
        }
        "ready" => report.ok("member", format!("version {}, ready", agent.version)),
        status => {
            let next = "tidings join HOST:PORT; its log says why others refuse it";
            report.say(
                Grade::Wrong,
                "member",
                format!("it is {status} {}", agent.stopped.as_deref().unwrap_or_default()),
                next,
            );
        }
    }
    let addr = agent.member.addr;
    match agent.insecure {
        _ if addr.ip().is_loopback() => report.ok("security", "a loopback address: only this machine reaches it"),
        true => report.say(
            Grade::Wrong,
            "security",
            format!("no key is needed at {addr}: any host that reaches the port can join"),
            "tidings keygen; then --key-file at every member",
        ),
        false => report.ok("security", "members need a key"),
    }
}

/// Joins the first [`NAMED_MAX`] names, and adds how many more there are.
fn named(names: &[String]) -> String {
    let more = if names.len() > NAMED_MAX { format!(" and {} more", names.len() - NAMED_MAX) } else { String::new() };
    format!("{}{more}", names.iter().take(NAMED_MAX).map(String::as_str).collect::<Vec<_>>().join(", "))
}

fn about_members(report: &mut DoctorReport, members: &MembersJson) {
    let mut by_state = BTreeMap::<&str, Vec<String>>::new();
    // A member that is known to have ended is in no answer, like one that has left.
    for member in members.members.iter().filter(|member| !member.ended) {
        by_state.entry(member_state(member)).or_default().push(member.member.to_string());
    }
    let reachable = by_state.remove("reachable").unwrap_or_default().len();
    by_state.remove("left");
    if by_state.is_empty() {
        report.ok("members", format!("all {reachable} are reachable"));
    }
    report.unreachable = by_state.get("unreachable").map_or(0, Vec::len);
    for (state, names) in by_state {
        let first = names.first().map(String::as_str).unwrap_or_default();
        let (result, next) = match state {
            "restarting" => (Grade::Warn, format!("wait until {first} is back before you restart another agent")),
            "suspect" => (Grade::Warn, format!("tidings explain {first}: others may still reach it")),
            "down" => (Grade::Wrong, format!("start it again; if it is gone for good, tidings forget {first}")),
            _ => (Grade::Wrong, format!("tidings explain {first}; if it is gone for good, tidings forget {first}")),
        };
        report.say(result, "members", format!("{} {state}: {}", names.len(), named(&names)), next);
    }
}

fn about_versions(report: &mut DoctorReport, members: &MembersJson) {
    let members: Vec<_> = members.members.iter().filter(|member| member.state == MemberState::Reachable).collect();
    let mut by_release = BTreeMap::<_, Vec<String>>::new();
    for member in &members {
        let release = versions::release_of(member);
        by_release.entry((versions::order(release), release)).or_default().push(member.member.to_string());
    }
    let Some(((_, latest), _)) = by_release.pop_last() else { return };
    let oldest = members.iter().map(|member| member.wire[0]).max().unwrap_or_default();
    let newest = members.iter().map(|member| member.wire[1]).min().unwrap_or_default();
    let older: Vec<_> =
        by_release.iter().map(|((_, release), names)| format!("{release} ({})", named(names))).collect();
    if oldest > newest {
        let found = format!("wire versions do not overlap: some need {oldest}, some speak only up to {newest}");
        report.say(Grade::Wrong, "versions", found, "upgrade the older ones, in steps");
    } else if !older.is_empty() {
        let found = format!("mixed: older than {latest} are {}", named(&older));
        report.say(Grade::Warn, "versions", found, "fine during an upgrade; end it by upgrading these members");
    } else {
        report.ok("versions", format!("all run {latest}"));
    }
}

/// Names the members whose protocol settings differ from the most common ones.
fn about_settings(report: &mut DoctorReport, told: &BTreeMap<String, Option<ProtocolValues>>) {
    let mut groups = BTreeMap::<&ProtocolValues, Vec<String>>::new();
    let mut unknown = Vec::new();
    for (name, values) in told {
        values.as_ref().map_or(&mut unknown, |values| groups.entry(values).or_default()).push(name.clone());
    }
    if let Some(first) = unknown.first() {
        let next = format!("tidings settings --member {first} says why");
        report.say(Grade::Skipped, "settings", format!("not known of {}", named(&unknown)), next);
    }
    let Some((usual, most)) = groups.iter().max_by_key(|(_, names)| names.len()) else { return };
    let mut is_uniform = true;
    for (values, names) in &groups {
        // A setting that only one version has is no difference.
        let differences = values.iter().filter_map(|(key, value)| {
            usual.get(key).filter(|usual| *usual != value).map(|usual| format!("{key} is {value}, not {usual}"))
        });
        let differences = differences.collect::<Vec<_>>().join("; ");
        if !differences.is_empty() {
            is_uniform = false;
            let found = format!("{}: {differences} as at {}", named(names), named(most));
            report.say(
                Grade::Warn,
                "settings",
                found,
                "give all members the same --profile, --detect-within and --tuning",
            );
        }
    }
    if is_uniform {
        report.ok("settings", format!("{} members have the same protocol settings", told.len() - unknown.len()));
    }
}

fn about_agreement(report: &mut DoctorReport, agreement: &AgreementJson) {
    let AgreementJson { agreeing, members, .. } = *agreement;
    let found = format!("{agreeing} of {members} members have the same view");
    match members.saturating_sub(agreeing) {
        0 => report.ok("agreement", found),
        rest if rest <= report.unreachable => report.ok("agreement", format!("{found}: all that can be reached")),
        _ => report.say(
            Grade::Warn,
            "agreement",
            found,
            "look again in some seconds; if it stays, tidings diff A B between two agents",
        ),
    }
}

/// Returns the service as arguments for `tidings get`: its name, and the namespace and group of its instances if they
/// have one.
fn get_arguments(service: &ServiceSummaryJson) -> String {
    let named = [("--namespace", &service.namespace), ("--group", &service.group)];
    let named = named.into_iter().filter_map(|(flag, name)| Some((flag, name.as_ref()?)));
    named.fold(service.service.to_string(), |words, (flag, name)| format!("{words} {flag} {name}"))
}

fn about_services(report: &mut DoctorReport, services: &ServicesJson) {
    let names = |is_meant: &dyn Fn(&ServiceSummaryJson) -> bool| -> Vec<String> {
        services.services.iter().filter(|row| is_meant(row)).map(get_arguments).collect()
    };
    let dead = names(&|row| row.healthy == 0);
    let kept = names(&|row| row.kept.is_some());
    if let Some(first) = kept.first() {
        let found = format!("the last known good instances are kept: {}", named(&kept));
        report.say(Grade::Wrong, "services", found, format!("most instances were lost at once; tidings get {first}"));
    }
    if let Some(first) = dead.first() {
        let found = format!("without a healthy instance: {}", named(&dead));
        let next = format!("tidings get {first}; where it is registered, tidings registrations says why");
        report.say(Grade::Wrong, "services", found, next);
    }
    if dead.is_empty() && kept.is_empty() {
        report.ok("services", "each has a healthy instance");
    }
}

/// An instance on loopback cannot be reached from other machines. There, a call may even reach another program.
fn about_addresses(report: &mut DoctorReport, view: &ViewJson) {
    let is_loopback =
        |host: &str| host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.to_canonical().is_loopback());
    let machine = |member: &MemberJson| member.addr.ip().to_canonical();
    let own = view.members.iter().find(|member| member.is_self).map(machine);
    let is_remote = |member: &&MemberJson| !machine(member).is_loopback() && Some(machine(member)) != own;
    let remote: BTreeSet<&String> =
        view.members.iter().filter(is_remote).map(|member| &member.member_id).collect_tree();
    let is_out_of_reach =
        |one: &&InstanceJson| remote.contains(&one.member_id) && is_loopback(&one.record.address.host.to_string());
    let shown = |one: &InstanceJson| format!("{} of {}", one.record.id.as_str(), one.member);
    let found: Vec<String> = view.instances.iter().filter(is_out_of_reach).map(shown).collect();
    if found.is_empty() {
        report.ok("addresses", "no instance of another machine is on loopback");
    } else {
        let found =
            format!("on the loopback address of another machine, and out of reach from here: {}", named(&found));
        report.say(Grade::Warn, "addresses", found, "let the program listen on 0.0.0.0, and register that address");
    }
}

fn about_rtt(report: &mut DoctorReport, rtts: &RttsJson) {
    let slow = rtts.members.iter().filter(|row| row.rtt_us.is_some_and(|micros| micros > RTT_MICROS_MAX));
    let slow: Vec<String> = slow.map(|row| row.member.to_string()).collect();
    let slowest = rtts.members.iter().filter_map(|row| row.rtt_us).max().unwrap_or_default() as f64 / 1e3;
    if slow.is_empty() {
        report.ok("round trips", format!("the longest takes {slowest:.1} ms"));
    } else {
        let found = format!("more than half a second: {}", named(&slow));
        report.say(Grade::Warn, "round trips", found, "choose another profile with tidings node --profile");
    }
}

fn about_stats(report: &mut DoctorReport, stats: &StatsJson) {
    let of = |name: &str| stats.stats.get(name).copied().unwrap_or_default();
    let listed = |names: &[&str]| -> Vec<String> {
        names.iter().filter(|name| of(name) > 0).map(|name| format!("{name}={}", of(name))).collect()
    };
    let answered = stats.stats.get("probes_answered_permille").copied();
    match answered {
        None => {}
        // Nobody answers the probes of an unreachable member, which is reported already.
        Some(permille) if permille >= ANSWERED_PERMILLE_MIN || of("probes_sent") == 0 || report.unreachable > 0 => {
            report.ok("udp", format!("{:.1} % of probes are answered", permille as f64 / 10.0));
        }
        Some(permille) => report.say(
            Grade::Warn,
            "udp",
            format!("only {:.1} % of probes are answered", permille as f64 / 10.0),
            "datagrams are lost: look at tidings rtt, and at the load of both sides",
        ),
    }
    let mut judge = |check: &str, names: &[&str], next: &str| match listed(names) {
        found if found.is_empty() => report.ok(check, "no problem since the start"),
        found => report.say(Grade::Warn, check, found.join(", "), next),
    };
    let too_large = ["socket_drops_gossip_send_invalid", "socket_drops_quic_too_large"];
    let streams_failed = ["stream_handshakes_failed", "stream_inbound_failed", "stream_outbound_requests_failed"];
    // A path that drops large datagrams silently shows only in failed streams, so these leave the MTU in doubt.
    if !listed(&too_large).is_empty() || listed(&streams_failed).is_empty() {
        judge("mtu", &too_large, "datagrams of 1,200 bytes must pass: look at tunnels on the way");
    }
    judge(
        "quic",
        &streams_failed,
        "streams failed since the start: a path that passes small datagrams but not those of 1,200 bytes (MTU), other \
         keys or certificates, or members that crashed meanwhile",
    );
    // The counters `stream_inbound_...refused` are not listed: a member that answers many joins at once refuses some,
    // and the others ask again. A member that could not join reports that itself.
    judge(
        "limits",
        &[
            "driver_outbound_requests_refused",
            "driver_inbound_requests_refused",
            "socket_drops_quic_queue_full",
            "socket_drops_gossip_send_full",
            "saved_view_left_out",
            "http_grpc_limited",
            "zookeeper_limited",
        ],
        "a limit was reached: docs/reference/limits.md lists them",
    );
    judge("stalls", &["driver_stalls"], "the process stood still: is its machine overloaded, or was it paused?");
    let refused = listed(&["zookeeper_refused", "nacos_refused"]);
    if !refused.is_empty() {
        let found = format!("clients have asked for what tidings does not do: {}", refused.join(", "));
        report.say(Grade::Warn, "clients", found, "the agent's log says what; keep the old registry for that");
    }
    if of("log_lines_dropped") > 0 {
        let found = format!("{} log lines were dropped since the start", of("log_lines_dropped"));
        report.say(Grade::Warn, "log", found, "look at the program that reads the agent's standard error");
    }
    if of("neighbours") > 0 && of("neighbours_connected") == 0 {
        report.say(
            Grade::Warn,
            "neighbours",
            "no TCP connection to another member: a crash is noticed about 0.3 s later",
            "allow TCP at the ports of tidings members, or turn this off: --neighbour-connections false",
        );
    }
    match of("overloaded") {
        0 => report.ok("load", "the agent gets answers in time"),
        _ => report.say(
            Grade::Warn,
            "load",
            format!("overloaded: the agent gets answers late or not at all (health score {} of 8)", of("health_score")),
            "crashes are noticed later: look at the load of its machine, and at its network",
        ),
    }
}

/// Reports data that a restart of the agent would lose, or that was lost at its last start.
fn about_restart(report: &mut DoctorReport, stats: &StatsJson) {
    let causes = [
        (
            "state_hanging",
            "the disk hangs: a write to the data directory does not end, and a restart loses the latest changes",
            "look at the disk or the mount of the data directory",
        ),
        (
            "state_unwritten",
            "the data directory cannot be written: a restart loses the latest changes",
            "free space, or let the agent's user write there; its log names the file",
        ),
        (
            "agent_lost_at_restart",
            "services that were registered over HTTP are lost at a restart",
            "start the agent with --data-dir DIR",
        ),
        (
            "agent_entries_lost",
            "registered services were lost at the start: their file was damaged",
            "register them again; its log names the damaged original",
        ),
        (
            "agent_withheld",
            "saved instances are not published: they may have been removed while the agent was away",
            "register those in withheld.jsonl again that are still wanted, delete that file, and restart the agent",
        ),
        (
            "state_entries_lost",
            "a state file was damaged at the start",
            "its log names the damaged original; look at the disk",
        ),
    ];
    let is_so = |name: &str| stats.stats.get(name).is_some_and(|count| *count > 0);
    let found: Vec<_> = causes.into_iter().filter(|(name, ..)| is_so(name)).collect();
    if found.is_empty() {
        report.ok("restart", "nothing is lost at a restart");
    }
    for (_, found, next) in found {
        report.say(Grade::Warn, "restart", found, next);
    }
}

fn about_keys(report: &mut DoctorReport, keys: &KeysJson) {
    let silent = keys.members.iter().filter(|member| member.error.is_some());
    let silent: Vec<String> = silent.map(|member| member.member.to_string()).collect();
    if !silent.is_empty() {
        report.say(Grade::Warn, "keys", format!("did not answer: {}", named(&silent)), "tidings keys says why");
        return;
    }
    match super::keys::missing_keys_notice(keys) {
        None => report.ok("keys", "every member has the same keys"),
        Some(found) => report.say(Grade::Wrong, "keys", found, "tidings keys shows which; tidings keys add adds them"),
    }
}

pub(super) async fn debug(args: DebugArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let mut bundle = Map::new();
    bundle.insert("written".to_owned(), Value::from(jsonl::now()));
    bundle.insert("by".to_owned(), Value::from(concat!("tidings ", env!("CARGO_PKG_VERSION"))));
    bundle.insert("doctor".to_owned(), run_checks(&api).await?.findings.into());
    let parts = [
        "agent",
        "config",
        "stats",
        "members",
        "services?namespace=*",
        "instances?namespace=*",
        "sources",
        "registrations",
        "checks",
        "rtt",
        "agreement",
        "keys",
    ];
    for part in parts {
        // If a request fails, the file contains the error instead of the answer. The other answers are still useful.
        let got = api.get(&format!("/v2/{part}")).await;
        let part = part.split('?').next().unwrap_or(part);
        bundle.insert(part.to_owned(), got.unwrap_or_else(|failure| json!({ "failed": failure.to_string() })));
    }
    let members = api.typed::<MembersJson>(&bundle["members"]).map(|all| all.members).unwrap_or_default();
    let doubtful = members.into_iter().filter(|member| member.state != MemberState::Reachable);
    let ids = doubtful.map(|member| member.member_id).take(HISTORIES_MAX);
    let mut histories = Vec::new();
    for id in ids {
        let history = api.get(&format!("/v2/members/{}/explain", percent_encoded(&id))).await;
        histories.push(history.unwrap_or_else(|failure| json!({ "member_id": id, "failed": failure.to_string() })));
    }
    bundle.insert("histories".to_owned(), Value::Array(histories));
    compat::json::add_to_debug_file(&mut bundle);
    // If its member has stopped, an agent does not tell the name of the member. The file is then named after the
    // address of the agent.
    let name = match api.typed::<AgentJson>(&bundle["agent"]) {
        Ok(agent) => agent.member.member.to_string(),
        Err(_) => api.address().to_string().rsplit('/').next().unwrap_or_default().to_owned(),
    };
    let member: String =
        name.chars().map(|c| if c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.') { c } else { '_' }).collect();
    let path = args.file.unwrap_or_else(|| {
        let now = Timestamp::now().strftime("%Y%m%dT%H%M%SZ");
        PathBuf::from(format!("tidings-debug-{member}-{now}.json"))
    });
    let failed = |error| CliFailure::new(Exit::Failed, format!("{}: {error}", path.display()));
    let mut file = OpenOptions::new().write(true).create_new(true).open(&path).map_err(failed)?;
    let text = format!("{:#}\n", Value::Object(bundle));
    file.write_all(text.as_bytes()).and_then(|()| file.sync_all()).map_err(failed)?;
    let done = format!("wrote {} ({} KiB)", path.display(), text.len() / 1_024);
    screen.result(&done, &json!({ "done": done, "file": path })).await
}

#[cfg(test)]
mod tests {
    use super::super::fixture::{self, typed};
    use super::*;

    fn list(members: &[Value]) -> MembersJson {
        typed(json!({ "stale": false, "members": members.iter().cloned().map(fixture::member).collect::<Vec<_>>() }))
    }

    fn counters(stats: Value) -> StatsJson {
        typed(json!({ "stats": stats, "http": {} }))
    }

    fn found(look: impl FnOnce(&mut DoctorReport)) -> Vec<(String, String)> {
        let mut report = DoctorReport::default();
        look(&mut report);
        report.findings.iter().map(|finding| (text(finding, "/result"), text(finding, "/found"))).collect()
    }

    #[test]
    fn members_that_are_not_reachable_are_named_with_what_to_do() {
        let member = |name: &str, state: &str| json!({ "member": name, "state": state });
        let states = [("a", "reachable"), ("b", "suspect"), ("c", "unreachable"), ("d", "down")];
        let members = list(&states.map(|(name, state)| member(name, state)));
        let mut report = DoctorReport::default();
        about_members(&mut report, &members);
        assert_eq!((report.count(Grade::Wrong), report.count(Grade::Warn)), (2, 1));
        let forgets = |name: &str| {
            let command = format!("tidings forget {name}");
            report.findings.iter().any(|finding| text(finding, "/next").contains(&command))
        };
        assert!(forgets("c"), "{:?}", report.findings);
        assert!(forgets("d"), "the instances of a silent member may be kept while it is down");
        let ended = json!({ "member": "c", "state": "down", "ended": true });
        let well = list(&[member("a", "reachable"), member("b", "left"), ended]);
        assert_eq!(found(|report| about_members(report, &well)), [("ok".to_owned(), "all 1 are reachable".to_owned())]);
    }

    #[test]
    fn an_unreachable_member_is_not_reported_again_as_disagreeing() {
        let member = |name: &str, state: &str| json!({ "member": name, "state": state });
        let agreement = typed(json!({ "agreeing": 2, "members": 3, "share": 0.7, "fingerprint": "" }));
        let look = |state: &str| {
            let members = list(&[member("a", "reachable"), member("b", "reachable"), member("c", state)]);
            let all = found(|report| {
                about_members(report, &members);
                about_agreement(report, &agreement);
            });
            all.last().cloned().expect("a finding")
        };
        let (result, told) = look("unreachable");
        assert!(result == "ok" && told.contains("2 of 3 members") && told.contains("can be reached"), "{told}");
        assert_eq!(look("reachable").0, "warn", "it answers, and knows something else");
        assert_eq!(look("suspect").0, "warn", "it may answer");
    }

    #[test]
    fn wire_versions_that_do_not_overlap_are_wrong_and_mixed_software_warns() {
        let member =
            |software: &str, wire: [u8; 2]| json!({ "state": "reachable", "software": software, "wire": wire });
        let look = |members: Vec<Value>| {
            let members = list(&members);
            found(|report| about_versions(report, &members))[0].0.clone()
        };
        assert_eq!(look(vec![member("1", [1, 1]), member("1", [1, 1])]), "ok");
        assert_eq!(look(vec![member("1", [1, 1]), member("2", [1, 2])]), "warn");
        assert_eq!(look(vec![member("1", [1, 1]), member("3", [2, 3])]), "wrong");
    }

    #[test]
    fn members_of_older_releases_are_named_with_their_release() {
        let member = |name: &str, software: &str, wire: u8| json!({ "member": name, "state": "reachable", "software": software, "wire": [1, wire] });
        let look = |members: &[Value]| found(|report| about_versions(report, &list(members))).swap_remove(0);
        let (a, b) = (member("a", "0.1.0", 1), member("b", "0.1.0", 2));
        let (grade, told) = look(&[a.clone(), b.clone()]);
        assert!(grade == "warn" && told.contains("older than 0.1.2 are 0.1.1 (a)"), "{told}");
        let (_, told) = look(&[member("d", "0.1.10", 2), b.clone(), member("c", "0.1.3", 2), a]);
        assert!(told.contains("older than 0.1.10 are 0.1.1 (a), 0.1.2 (b), 0.1.3 (c)"), "{told}");
        assert!(look(&[b]).1.contains("all run 0.1.2"));
    }

    #[test]
    fn a_suspected_partition_is_reported() {
        let partition = json!({ "lost": 3, "kept": 2, "lost_names": [], "kept_names": [], "zones": {} });
        let agent = typed(fixture::agent(json!({ "partition": partition })));
        let (result, told) = found(|report| about_itself(report, &agent)).swap_remove(0);
        assert!(result == "wrong" && told.contains("partition"), "{told}");
    }

    #[test]
    fn no_key_is_wrong_only_where_others_can_reach_the_port() {
        let agent = |addr: &str| {
            typed(fixture::agent(json!({ "insecure": true, "member": fixture::member(json!({ "addr": addr })) })))
        };
        let last = |addr: &str| found(|report| about_itself(report, &agent(addr))).pop().expect("a finding").0;
        assert_eq!((last("127.0.0.1:7900").as_str(), last("10.0.0.1:7900").as_str()), ("ok", "wrong"));
    }

    #[test]
    fn refusals_and_limits_of_other_registries_clients_are_reported() {
        let stats = counters(json!({ "nacos_refused": 2, "zookeeper_limited": 1 }));
        let findings = found(|report| about_stats(report, &stats));
        for counter in ["nacos_refused=2", "zookeeper_limited=1"] {
            assert!(findings.iter().any(|(result, told)| result == "warn" && told.contains(counter)), "{counter}");
        }
    }

    #[test]
    fn what_a_restart_loses_is_told_with_the_option_that_helps() {
        let look = |value: u64| {
            let mut report = DoctorReport::default();
            about_restart(&mut report, &counters(json!({ "agent_lost_at_restart": value })));
            (text(&report.findings[0], "/result"), text(&report.findings[0], "/next"))
        };
        assert_eq!(look(0).0, "ok");
        assert!(look(1).0 == "warn" && look(1).1.contains("--data-dir"));
    }

    #[test]
    fn refused_joins_are_no_warning_because_members_repeat_them() {
        let look = |name: &str| {
            let stats = counters(json!({ name: 3 }));
            found(|report| about_stats(report, &stats)).into_iter().filter(|(result, _)| result == "warn").count()
        };
        assert_eq!((look("stream_inbound_refused"), look("stream_inbound_requests_refused")), (0, 0));
        assert_eq!(look("driver_inbound_requests_refused"), 1);
    }

    #[test]
    fn clocks_that_are_apart_are_told() {
        let now: Timestamp = "2026-11-20T12:00:00Z".parse().expect("a time");
        let look = |date| found(|report| clock(report, date, now))[0].0.clone();
        assert_eq!(look(Some("Fri, 20 Nov 2026 12:00:01 GMT")), "ok");
        assert_eq!(look(Some("Fri, 20 Nov 2026 12:01:00 GMT")), "warn");
        assert_eq!((look(None), look(Some("noon"))), ("skipped".to_owned(), "skipped".to_owned()));
    }
}
