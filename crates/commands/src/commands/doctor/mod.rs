//! `tidings doctor` reports problems that one agent can see.

mod callers;
mod counters;
mod decisions;
mod identities;
mod members;
mod restart;
mod services;
mod shared;
#[cfg(test)]
mod tests;

use std::time::Duration;

use hyper::Method;
use jiff::Timestamp;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tidings_core::identity::IdentityMode;
use tokio::time::Instant;

use self::callers::about_callers;
use self::counters::{about_certificates, about_stats};
use self::decisions::{DecisionComparison, compare_decisions};
use self::identities::{RULES_COMPARED_WITHIN, about_identities, about_spread_of_rules};
use self::members::{
    about_agreement, about_faults, about_keys, about_members, about_names, about_rtt, about_settings, about_troubles,
    about_versions,
};
use self::restart::{about_restart, has_data_dir};
use self::services::{
    about_absent_agents, about_addresses, about_failover, about_gone_services, about_maintenance, about_marks,
    about_mismatches, about_own_maintenance, about_services, about_weights, path_of_notable_instances,
};
use self::shared::about_shared;
use super::Common;
use super::http::{ASK_DOCTOR, AgentClient};
use super::read::EVERY_SERVICE;
use super::rules::confirmation::spread_within;
use super::settings::protocol_of_all;
use super::show::{state, text};
use super::situation::add_faults;
use super::sources::about_sources;
use crate::exit::{CliFailure, Exit};
use crate::output::faults::MemberFaults;
pub(super) use crate::output::notices::{NAMED_MAX, named};
use crate::output::{Output, table};
use tidings_agent_runtime::fallback::END_OF_WAIT;
use tidings_agent_runtime::v2::{AgentJson, IdentityJson, MaintenanceScopeJson, MembersJson};

/// An answer of the agent that takes longer than this is reported as slow.
const SLOW: Duration = Duration::from_millis(500);

/// Largest difference in seconds between the clocks of the agent and this machine that is not reported.
const CLOCK_SECONDS_MAX: i64 = 2;

/// A member opens its first connection to a neighbour within this time after its start.
const NEIGHBOURS_CONNECTED_WITHIN: Duration = Duration::from_secs(10);

/// Look for problems, and suggest what to do.
///
/// The command looks from the point of view of one agent, which also reports what it knows about all other members. It
/// exits with code 1 if something is wrong, but not for warnings alone.
#[derive(Debug, clap::Args)]
pub struct DoctorArgs {
    #[command(flatten)]
    common: Common,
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
    /// Whether a member is suspect while others answer. That also explains lost probes and failed streams.
    has_cut_link: bool,
    /// Whether the agent is the only reachable member.
    is_only_member: bool,
    has_just_started: bool,
    has_data_dir: bool,
    has_large_records: bool,
    /// Whether the agent is in the mode `refuse`, in which cluster keys do not matter.
    needs_identities: bool,
    decisions: DecisionComparison,
}

impl DoctorReport {
    pub(super) fn say(&mut self, result: Grade, check: &str, found: impl Into<String>, next: impl Into<String>) {
        let (found, next) = (found.into(), next.into());
        self.findings.push(json!({ "result": result.as_str(), "check": check, "found": found, "next": next }));
    }

    pub(super) fn ok(&mut self, check: &str, found: impl Into<String>) {
        self.say(Grade::Ok, check, found, "");
    }

    /// The error already says what would help: a token, a key, or a running member.
    fn skip(&mut self, check: &str, failure: &CliFailure) {
        self.say(Grade::Skipped, check, failure.to_string().replace(ASK_DOCTOR, ""), "");
    }

    pub(super) fn into_findings(self) -> Vec<Value> {
        self.findings
    }

    /// The line that leads the report if no check has failed.
    fn summary_line(&self) -> Option<String> {
        if self.count(Grade::Wrong) > 0 {
            return None;
        }
        let passed = self.count(Grade::Ok);
        Some(match (self.count(Grade::Warn), self.count(Grade::Skipped)) {
            (0, 0) => format!("Healthy: all {passed} checks passed."),
            (0, skipped) => format!("Healthy: {passed} checks passed, {skipped} skipped."),
            (warnings, _) => format!("No check failed, with {}.", table::count(warnings, "warning")),
        })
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
        if let Some(line) = report.summary_line() {
            screen.line(line).await;
        }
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
pub(super) async fn run_checks(api: &AgentClient) -> Result<DoctorReport, CliFailure> {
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
        Ok(_) => report.ok("ready", "the member has started, and takes work"),
        Err(failure) => report.say(
            Grade::Wrong,
            "ready",
            failure.to_string().replace(ASK_DOCTOR, ""),
            "if no other finding says why, look at its log",
        ),
    }
    // An agent without an identity refuses this.
    if let Ok(told) = api.read::<IdentityJson>("/v2/identity").await {
        report.needs_identities = told.mode == IdentityMode::Refuse;
        about_identities(&mut report, &told);
        match spread_within(api, RULES_COMPARED_WITHIN).await {
            Ok(spread) => about_spread_of_rules(&mut report, &spread),
            Err(failure) => report.skip("rules", &failure),
        }
    }
    examine(&mut report, api, "member", "/v2/agent", &[about_itself]).await?;
    examine(&mut report, api, "members", "/v2/members", &[about_members, about_troubles, about_names, about_versions])
        .await?;
    if let Ok(mut members) = api.read::<MembersJson>("/v2/members").await {
        add_faults(&mut MemberFaults::default(), api, &mut members.members).await;
        about_faults(&mut report, &members);
        report.decisions = compare_decisions(api, &members).await;
    }
    examine(&mut report, api, "agreement", "/v2/agreement", &[about_agreement]).await?;
    examine(
        &mut report,
        api,
        "services",
        EVERY_SERVICE,
        &[about_services, about_gone_services, about_failover, about_weights],
    )
    .await?;
    examine(&mut report, api, "callers", "/v2/callers", &[about_callers]).await?;
    examine(&mut report, api, "sources", "/v2/sources", &[about_sources]).await?;
    if report.has_large_records {
        report.say(Grade::Skipped, "addresses", "to read all instances would double the agent's memory", "");
    } else {
        let path = path_of_notable_instances();
        examine(&mut report, api, "addresses", &path, &[about_addresses, about_marks, about_maintenance]).await?;
    }
    // An agent of 0.2.0 lacks this route.
    if let Ok(scope) = api.read::<MaintenanceScopeJson>("/v2/maintenance").await {
        about_absent_agents(&mut report, &scope);
    }
    examine(&mut report, api, "listeners", "/v2/address-mismatches", &[about_mismatches]).await?;
    examine(&mut report, api, "round trips", "/v2/rtt", &[about_rtt]).await?;
    report.has_data_dir = api.read("/v2/config").await.is_ok_and(|config| has_data_dir(&config));
    examine(
        &mut report,
        api,
        "counters",
        "/v2/stats",
        &[about_certificates, about_stats, about_restart, about_shared, about_own_maintenance],
    )
    .await?;
    if !report.needs_identities && report.unreachable > 0 {
        // The agent would ask the unreachable members too, and their streams would fail when they return.
        report.say(
            Grade::Skipped,
            "keys",
            "they are compared while no member is unreachable; tidings keys asks now",
            "",
        );
    } else if !report.needs_identities {
        examine(&mut report, api, "keys", "/v2/keys", &[about_keys]).await?;
    }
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
        // If the agent refuses a request, the token has no rights, and the command ends. The keys need more rights than
        // the others, and a policy may forbid the question to the callers.
        Err(failure) if failure.exit == Exit::Refused && !["keys", "callers"].contains(&check) => return Err(failure),
        Err(failure) => report.skip(check, &failure),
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
        _ => report.say(Grade::Warn, "clock", found, "this affects times in logs, and certificates; is NTP running?"),
    }
}

fn about_itself(report: &mut DoctorReport, agent: &AgentJson) {
    report.has_just_started = Duration::from_millis(agent.uptime_ms) < NEIGHBOURS_CONNECTED_WITHIN;
    let name = format!("{} in cluster {}", agent.member.member, agent.cluster);
    if agent.isolated {
        let next = if report.needs_identities {
            "its log says if the others refuse its certificate, as after a revocation; if not, check UDP both ways"
        } else {
            "check UDP, both ways, between this machine and the others at the addresses of tidings members"
        };
        report.say(Grade::Wrong, "network", format!("{name} reaches no other member"), next);
    } else if let Some(why) = &agent.waits_because {
        let next = format!("check the addresses given to --join, the key, and UDP; {END_OF_WAIT}");
        report.say(Grade::Wrong, "network", format!("{name} cannot tell which services exist: {why}"), next);
    } else if agent.alone {
        let next = "its log says what fails at each address given to --join; tidings join HOST:PORT adds another";
        report.say(Grade::Warn, "network", format!("{name} is alone: it has joined none of its seeds"), next);
    } else if agent.partition.is_some() {
        let found = format!("a partition is suspected: many members became unreachable for {name} at once");
        let next = "check the network to the unreachable members; when it is repaired, they return by themselves";
        report.say(Grade::Wrong, "network", found, next);
    } else {
        report.ok("network", format!("{name} is neither isolated nor partitioned"));
    }
    if !agent.set_aside.is_empty() {
        let found = format!("the saved state of another cluster is set aside in {}", named(&agent.set_aside));
        let next = "if it belongs to this cluster, run tidings withheld release; if not, you can delete that folder";
        report.say(Grade::Warn, "aside", found, next);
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
        _ if report.needs_identities => report.ok("security", "members need an identity"),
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
