//! Findings in the counters and gauges of the agent.

use jiff::Timestamp;

use super::{DoctorReport, Grade};
use crate::commands::show::age;
use tidings::internal::MemberStats;
use tidings_agent_runtime::dns::DnsStats;
use tidings_agent_runtime::http::counters::HttpStats;
use tidings_agent_runtime::services::LocalServiceStats;
use tidings_agent_runtime::v2::StatsJson;
use tidings_core::declared_counter::{LimitConcern, ShownAs};

/// Smallest share of answered probes, in thousandths, that is not reported.
const ANSWERED_PERMILLE_MIN: u64 = 950;

/// The end of a certificate is reported this long before it comes, as by the alert `TidingsCertificateExpires`.
const CERTIFICATE_NOTICE_SECONDS: i64 = 14 * 86_400;

const CUT_LINK_CAUSE: &str = "a cut link to a suspect member is the likely cause";

const MEMBER_CERTIFICATE_END: &str = "member_certificate_end_seconds";

pub(super) fn about_certificates(report: &mut DoctorReport, stats: &StatsJson) {
    let certificates = [
        ("http_certificate_end_seconds", "--http-cert", "replace its files, and send SIGHUP to the agent"),
        (MEMBER_CERTIFICATE_END, "--tls-cert", "replace its files and restart the agent: joins and streams need it"),
    ];
    for (gauge, flag, next) in certificates {
        let Some(end) = certificate_end(stats, gauge) else { continue };
        let (grade, what, next) = match end.as_second() - Timestamp::now().as_second() {
            ..0 => (Grade::Wrong, "expired at", next),
            0..CERTIFICATE_NOTICE_SECONDS => (Grade::Warn, "expires soon, at", next),
            _ => (Grade::Ok, "is valid until", ""),
        };
        report.say(grade, "certificate", format!("the certificate of {flag} {what} {end}"), next);
    }
}

fn certificate_end(stats: &StatsJson, gauge: &str) -> Option<Timestamp> {
    let seconds = stats.http.get(gauge).or_else(|| stats.stats.get(gauge)).filter(|seconds| **seconds > 0)?;
    Timestamp::from_second(i64::try_from(*seconds).ok()?).ok()
}

/// The counters of failed streams. An operator's question to an unreachable member raises each by one: the inbound one,
/// when that member returns and answers the handshake that was given up.
const STREAMS_FAILED: [&str; 3] =
    ["stream_handshakes_failed", "stream_inbound_failed", "stream_outbound_requests_failed"];

const STREAMS_FAILED_CAUSES: &str = "streams have failed: a cut link between two hosts, a path that passes small \
    datagrams but not those of 1,200 bytes (MTU), other keys, other or expired certificates, a revoked member that \
    still runs, or members that crashed meanwhile";

/// The only gauge among the metrics that are judged by their growth.
const LEFT_OUT: &str = "saved_view_left_out";

/// The counters of the limits that are declared as reported, and those of full queues and files.
fn reported_limits() -> Vec<&'static str> {
    let member = MemberStats::default();
    let of_servers = HttpStats::default().declared().chain(DnsStats::default().declared());
    let all = member.declared().chain(LocalServiceStats::default().declared()).chain(of_servers);
    let limits = all.filter(|(counter, _)| matches!(counter.shown, ShownAs::Limit(_, LimitConcern::Reported)));
    let others = ["socket_drops_quic_queue_full", "socket_drops_gossip_send_full", LEFT_OUT];
    limits.map(|(counter, _)| counter.name).chain(others).collect()
}

fn value(stats: &StatsJson, name: &str) -> u64 {
    stats.stats.get(name).or_else(|| stats.http.get(name)).copied().unwrap_or_default()
}

/// How much a counter has grown lately, without the failures that `doctor` and other commands have caused. Without
/// earlier values, a counter counts since the agent's start.
fn recent_growth(stats: &StatsJson, name: &str) -> u64 {
    let earlier = stats.earlier.as_ref().and_then(|earlier| earlier.values.get(name)).filter(|_| name != LEFT_OUT);
    let of_questions =
        STREAMS_FAILED.contains(&name).then(|| recent_growth(stats, "operator_questions_to_lost_members"));
    value(stats, name).saturating_sub(earlier.copied().unwrap_or_default() + of_questions.unwrap_or_default())
}

pub(super) fn about_stats(report: &mut DoctorReport, stats: &StatsJson) {
    let of = |name: &str| value(stats, name);
    let listed = |names: &[&str]| -> Vec<String> {
        let grown = names.iter().map(|name| (name, recent_growth(stats, name))).filter(|(_, growth)| *growth > 0);
        grown.map(|(name, growth)| format!("{name}={growth}")).collect()
    };
    let lately = stats.earlier.as_ref().map(|earlier| format!("in the last {}", age(earlier.ago_ms)));
    let lately = lately.as_deref().unwrap_or("since the start");
    let cut_link = report.has_cut_link.then_some(CUT_LINK_CAUSE);
    let answered = stats.stats.get("probes_answered_permille").copied();
    match answered {
        None => {}
        // An unreachable member answers no probes, and another finding reports that member already.
        Some(permille) if permille >= ANSWERED_PERMILLE_MIN || of("probes_sent") == 0 || report.unreachable > 0 => {
            report.ok("udp", format!("{:.1} % of probes are answered", permille as f64 / 10.0));
        }
        Some(permille) => report.say(
            Grade::Warn,
            "udp",
            format!("only {:.1} % of probes are answered", permille as f64 / 10.0),
            cut_link.unwrap_or("datagrams are lost: look at tidings rtt, and at the load of both sides"),
        ),
    }
    let mut judge = |check: &str, names: &[&str], next: &str| match listed(names) {
        found if found.is_empty() => report.ok(check, format!("no problem {lately}")),
        found => report.say(Grade::Warn, check, format!("{} {lately}", found.join(", ")), next),
    };
    let too_large = ["socket_drops_gossip_send_invalid", "socket_drops_quic_too_large"];
    // A path that drops large datagrams silently shows only in failed streams, so these leave the MTU in doubt.
    if !listed(&too_large).is_empty() || listed(&STREAMS_FAILED).is_empty() {
        judge("mtu", &too_large, "datagrams of 1,200 bytes must pass: look at tunnels on the way");
    }
    let cause = if certificate_end(stats, MEMBER_CERTIFICATE_END).is_some_and(|end| end < Timestamp::now()) {
        "streams fail, because the certificate of --tls-cert has expired"
    } else {
        cut_link.unwrap_or(STREAMS_FAILED_CAUSES)
    };
    judge("quic", &STREAMS_FAILED, cause);
    judge("limits", &reported_limits(), "a limit was reached: docs/reference/limits.md lists them");
    judge("stalls", &["driver_stalls"], "the process stalled: is its machine overloaded, or was it paused?");
    let refused = listed(&["zookeeper_refused", "nacos_refused"]);
    if !refused.is_empty() {
        let found = format!("clients have asked for what tidings does not do: {} {lately}", refused.join(", "));
        report.say(Grade::Warn, "clients", found, "the agent's log says what; keep the old registry for that");
    }
    if let dropped @ 1.. = recent_growth(stats, "log_lines_dropped") {
        let found = format!("{dropped} log lines were dropped {lately}");
        report.say(Grade::Warn, "log", found, "look at the program that reads the agent's standard error");
    }
    let lacks_connections = of("neighbours") > 0 && of("neighbours_connected") == 0 && !report.is_only_member;
    if lacks_connections && report.has_just_started {
        report.say(Grade::Skipped, "neighbours", "the agent has just started, and has no TCP connection yet", "");
    } else if lacks_connections {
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
