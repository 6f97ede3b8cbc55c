//! Formats events and answers for programs: one JSON object per line, with `ts` and `event`. `docs/reference/output.md`
//! documents every field.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;
use tidings::internal::{Explanation, MemberFault};
use tidings::registry::Drained;
use tidings_core::collect::CollectTree as _;
use tidings_core::effect::GoneReason;
use tidings_core::membership::{Member, MemberState, Peer};
use tidings_core::records::{Instance, Key, MemberTags};
use tidings_core::settings::estimate::Estimate;
use tidings_core::sources::Origin;
use tidings_core::view::calls::CallVerdict;
use tidings_core::wire::StoryStep;
use tidings_registrations::LocalCheck;

use super::call_changes::CallChange;
use super::changes::{ClusterChange, MemberInstance};
use super::reloaded::Reloaded;
use super::view::ShownView;
use tidings_agent_runtime::v2::SplitZonesJson;
use tidings_agent_runtime::verdicts::calls::unhealthy_reason;

/// Version of the JSON lines. It rises when a field changes its meaning or is removed, but not for new fields and
/// events.
const SCHEMA: u32 = 1;

/// Most lines fit into this many bytes.
const USUAL_LINE_BYTES: usize = 640;

/// The member that prints the lines, as the event `ready` describes it.
#[derive(Clone, Debug)]
pub struct OwnMember {
    pub cluster: Arc<str>,
    pub name: Arc<str>,
    pub peer: Peer,
    /// Whether the cluster accepts members without a key.
    pub is_insecure: bool,
    /// The addresses that the servers have bound, if they run.
    pub http: Option<SocketAddr>,
    pub dns: Option<SocketAddr>,
}

#[derive(Default, Debug, Serialize)]
struct EventLine<'a> {
    ts: String,
    event: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    member: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    member_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    addr: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    http: Option<SocketAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    dns: Option<SocketAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    insecure: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    zone: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tags: Option<&'a MemberTags>,
    #[serde(skip_serializing_if = "Option::is_none")]
    service: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    instance: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    command: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    replaced: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    changed: Option<&'a [String]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    gets_calls: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    calls: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    lost: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    kept: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    lost_names: Option<&'a [Arc<str>]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    kept_names: Option<&'a [Arc<str>]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    zones: Option<SplitZonesJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stats: Option<BTreeMap<String, u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    record: Option<&'a Instance>,
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<&'a Origin>,
}

impl<'a> EventLine<'a> {
    fn new(event: &'static str) -> Self {
        Self { ts: now(), event, ..Self::default() }
    }

    fn member(event: &'static str, member: &'a Member) -> Self {
        Self {
            member: Some(&member.name),
            member_id: Some(member.peer.id.to_string()),
            addr: Some(member.peer.addr.to_string()),
            zone: Some(&*member.zone).filter(|zone| !zone.is_empty()),
            tags: Some(&member.tags),
            ..Self::new(event)
        }
    }

    fn of_instance(event: &'static str, listed: &'a MemberInstance) -> Self {
        Self {
            member: Some(&listed.member),
            member_id: Some(listed.member_id.to_string()),
            service: Some(&listed.instance.service),
            instance: Some(listed.instance.id.as_str()),
            record: Some(&listed.instance),
            origin: listed.instance.origin.as_deref(),
            ..Self::new(event)
        }
    }

    fn with_calls(self, verdict: Option<CallVerdict>) -> Self {
        Self { gets_calls: verdict.map(CallVerdict::gets_calls), calls: verdict.map(CallVerdict::as_str), ..self }
    }

    fn text(&self) -> String {
        text(self)
    }
}

/// Formats a change as an event. A change of an instance has a `verdict` on its calls.
pub fn change(me: &OwnMember, change: &ClusterChange, verdict: Option<CallVerdict>) -> String {
    let name = change.name();
    match change {
        ClusterChange::Ready => EventLine {
            schema: Some(SCHEMA),
            cluster: Some(&me.cluster),
            member: Some(&me.name),
            member_id: Some(me.peer.id.to_string()),
            addr: Some(me.peer.addr.to_string()),
            http: me.http,
            dns: me.dns,
            insecure: me.is_insecure.then_some(true),
            ..EventLine::new(name)
        },
        ClusterChange::MemberUp(member)
        | ClusterChange::MemberLeft(member)
        | ClusterChange::MemberState(member)
        | ClusterChange::MemberTags(member) => EventLine::member(name, member),
        ClusterChange::MemberDown { member, reason, is_replaced } => EventLine {
            reason: reason.map(GoneReason::as_str),
            replaced: *is_replaced,
            ..EventLine::member(name, member)
        },
        ClusterChange::Network(event) => {
            let split = event.partition.as_deref();
            EventLine {
                service: event.service.as_deref(),
                lost: event.lost_and_kept.map(|(lost, _)| lost),
                kept: event.lost_and_kept.map(|(_, kept)| kept),
                lost_names: split.map(|split| &*split.unreachable_names),
                kept_names: split.map(|split| &*split.reachable_names),
                zones: split.filter(|split| !split.zones.is_empty()).map(SplitZonesJson::from),
                ..EventLine::new(name)
            }
        }
        ClusterChange::ServiceUp(listed) => EventLine::of_instance(name, listed),
        ClusterChange::ServiceChanged { listed, changed } => {
            EventLine { changed: Some(changed), ..EventLine::of_instance(name, listed) }
        }
        ClusterChange::ServiceDown { listed, reason } => {
            EventLine { reason: Some(reason.as_str()), ..EventLine::of_instance(name, listed) }
        }
        ClusterChange::Error { reason } => EventLine { reason: Some(reason), ..EventLine::new(name) },
    }
    .with_calls(verdict)
    .text()
}

/// Formats the event `service_calls`.
pub fn call_change(CallChange { one, verdict }: &CallChange) -> String {
    let one = one.unpack();
    let reason = unhealthy_reason(&one);
    let (member, member_id) = (Arc::clone(&one.member.name), one.member.peer.id);
    let listed = MemberInstance { member, member_id, instance: one.instance };
    let line = EventLine { reason: reason.as_deref(), ..EventLine::of_instance("service_calls", &listed) };
    line.with_calls(Some(*verdict)).text()
}

/// Formats the answer `registered`, `updated` or `withdrawn`.
pub fn answer(event: &'static str, service: &str, instance: &str) -> String {
    EventLine { service: Some(service), instance: Some(instance), ..EventLine::new(event) }.text()
}

/// Formats the answer to the command `tags`.
pub fn tags(tags: &MemberTags) -> String {
    EventLine { tags: Some(tags), ..EventLine::new("tags") }.text()
}

/// Formats the answer to the command `leave`.
pub fn left(me: &OwnMember) -> String {
    EventLine { member: Some(&me.name), member_id: Some(me.peer.id.to_string()), ..EventLine::new("left") }.text()
}

/// Formats the answer to the command `forget`.
pub fn forgotten(member: &Member) -> String {
    EventLine::member("forgotten", member).text()
}

/// Formats the result of a drain: the answer to the command `drain`, or the last line of a node that a signal drained.
pub fn drained(me: &OwnMember, drained: &Drained) -> String {
    #[derive(Serialize)]
    struct Unconfirmed<'a> {
        member: &'a str,
        member_id: String,
        addr: String,
        reason: &'static str,
    }
    #[derive(Serialize)]
    struct Answer<'a> {
        ts: String,
        event: &'static str,
        member: &'a str,
        member_id: String,
        clean: bool,
        confirmed: usize,
        unconfirmed: Vec<Unconfirmed<'a>>,
        took_ms: u64,
    }
    let unconfirmed = drained.unconfirmed.iter().map(|one| Unconfirmed {
        member: &one.name,
        member_id: one.id.to_string(),
        addr: one.addr.to_string(),
        reason: one.reason.as_str(),
    });
    text(&Answer {
        ts: now(),
        event: "drained",
        member: &me.name,
        member_id: me.peer.id.to_string(),
        clean: drained.is_clean(),
        confirmed: drained.confirmed,
        unconfirmed: unconfirmed.collect(),
        took_ms: drained.took.as_millis() as u64,
    })
}

/// Formats what a reload of the configuration changed.
pub fn reloaded(reloaded: &Reloaded) -> String {
    #[derive(Serialize)]
    struct Lists<'a> {
        ts: String,
        event: &'static str,
        changed: &'a [String],
        registered: &'a [String],
        withdrawn: &'a [String],
        needs_restart: &'a [String],
        failed: &'a [String],
        #[serde(skip_serializing_if = "Option::is_none")]
        retry_ms: Option<u64>,
    }
    let Reloaded { changed, registered, deregistered: withdrawn, needs_restart, failed, retry } = reloaded;
    let retry_ms = retry.map(|after| after.as_millis() as u64);
    text(&Lists { ts: now(), event: "reloaded", changed, registered, withdrawn, needs_restart, failed, retry_ms })
}

/// Formats the answer to the command `report`.
pub fn reported(check: &str) -> String {
    #[derive(Serialize)]
    struct Answer<'a> {
        ts: String,
        event: &'static str,
        check: &'a str,
    }
    text(&Answer { ts: now(), event: "reported", check })
}

/// Formats the answer to the command `maintenance`. `instance` is `None` if the command was for the whole member.
pub fn maintenance(instance: Option<&str>, is_on: bool) -> String {
    #[derive(Serialize)]
    struct Answer<'a> {
        ts: String,
        event: &'static str,
        #[serde(skip_serializing_if = "Option::is_none")]
        instance: Option<&'a str>,
        on: bool,
    }
    text(&Answer { ts: now(), event: "maintenance", instance, on: is_on })
}

/// Formats the answer to the command `checks`.
pub fn checks(checks: &[Arc<LocalCheck>]) -> String {
    #[derive(Serialize)]
    struct Check<'a> {
        id: &'a str,
        name: &'a str,
        kind: &'static str,
        #[serde(skip_serializing_if = "Option::is_none")]
        instance: Option<&'a str>,
        level: &'static str,
        output: &'a str,
        since_ms: u64,
        #[serde(skip_serializing_if = "Option::is_none")]
        checked_ms: Option<u64>,
        #[serde(skip_serializing_if = "Option::is_none")]
        held_ms: Option<u64>,
    }
    #[derive(Serialize)]
    struct Answer<'a> {
        ts: String,
        event: &'static str,
        checks: Vec<Check<'a>>,
    }
    let checks = checks.iter().map(|local| Check {
        id: &local.check.id,
        name: &local.check.name,
        kind: local.check.kind.as_str(),
        instance: local.instance.as_ref().map(Key::as_str),
        level: local.level.as_str(),
        output: &local.output,
        since_ms: local.since_ms,
        checked_ms: local.checked_ms,
        held_ms: local.held_down_for.map(|held| held.as_millis() as u64),
    });
    text(&Answer { ts: now(), event: "checks", checks: checks.collect() })
}

/// Formats the answer to the command `stats`.
pub fn stats<'a>(each: impl Iterator<Item = (&'a str, u64)>) -> String {
    EventLine { stats: Some(each.map(|(name, n)| (name.to_owned(), n)).collect_tree()), ..EventLine::new("stats") }
        .text()
}

/// Formats the estimate of how soon crashes are detected and what an idle member sends.
pub fn estimate(estimate: &Estimate) -> String {
    #[derive(Serialize)]
    struct Line {
        ts: String,
        event: &'static str,
        detect_p50_ms: u64,
        detect_p99_ms: u64,
        detect_worst_ms: u64,
        idle_packets_per_s: f64,
        idle_bytes_per_s: f64,
        assumed_members: usize,
        note: &'static str,
    }
    let Estimate { detect_p50, detect_p99, detect_worst, packets_per_s, bytes_per_s, conditions } = estimate;
    let ms = |span: &Duration| span.as_millis() as u64;
    let rounded = |rate: &f64| (rate * 10.0).round() / 10.0;
    text(&Line {
        ts: now(),
        event: "estimate",
        detect_p50_ms: ms(detect_p50),
        detect_p99_ms: ms(detect_p99),
        detect_worst_ms: ms(detect_worst),
        idle_packets_per_s: rounded(packets_per_s),
        idle_bytes_per_s: rounded(bytes_per_s),
        assumed_members: conditions.members,
        note: super::table::ESTIMATE_NOTE,
    })
}

/// Formats the answer to the command `explain`.
pub fn explanation(explanation: &Explanation) -> String {
    #[derive(Serialize)]
    struct Answer<'a> {
        ts: String,
        event: &'static str,
        member: &'a str,
        member_id: String,
        addr: String,
        state: MemberState,
        finding: &'static str,
        incarnation: u32,
        by: String,
        by_member: String,
        confirmations: u8,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        confirmed_by: Vec<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        rtt_us: Option<u64>,
        stall_figure_ms: u64,
        allowed_pause_ms: u64,
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<&'a str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        fault: Option<&'static str>,
        told_by: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        missing: Option<String>,
        history: &'a [StoryStep],
    }
    let Explanation { member, standing, rtt, story, .. } = explanation;
    text(&Answer {
        ts: now(),
        event: "explanation",
        member: &member.name,
        member_id: member.peer.id.to_string(),
        addr: member.peer.addr.to_string(),
        state: member.state,
        finding: standing.finding.as_str(),
        incarnation: standing.incarnation,
        by: standing.by.to_string(),
        by_member: explanation.published_by.clone(),
        confirmations: standing.confirmations,
        confirmed_by: story.confirmed_by.clone(),
        rtt_us: rtt.map(|rtt| rtt.smoothed.as_micros() as u64),
        stall_figure_ms: explanation.stall_figure.as_millis() as u64,
        allowed_pause_ms: explanation.allowed_pause.as_millis() as u64,
        reason: explanation.reason.as_deref(),
        fault: explanation.fault.map(MemberFault::as_str),
        told_by: &explanation.told_by,
        missing: explanation.missing.as_ref().map(ToString::to_string),
        history: &story.steps,
    })
}

/// Formats an error. `command` is the command that failed, if any.
pub fn error(command: Option<&str>, reason: &str) -> String {
    EventLine { command, reason: Some(reason), ..EventLine::new("error") }.text()
}

/// Formats the answer to the command `view`.
pub fn view(shown: &ShownView) -> String {
    #[derive(Serialize)]
    struct View<'a> {
        ts: String,
        event: &'static str,
        #[serde(flatten)]
        shown: &'a ShownView,
    }
    text(&View { ts: now(), event: "view", shown })
}

/// Returns the current time in UTC, with microseconds.
pub fn now() -> String {
    format!("{:.6}", Timestamp::now())
}

fn text(line: &impl Serialize) -> String {
    let mut bytes = Vec::with_capacity(USUAL_LINE_BYTES);
    serde_json::to_writer(&mut bytes, line).expect("keys are text, and nothing in a line can fail to serialize");
    String::from_utf8(bytes).expect("JSON is text")
}

#[cfg(test)]
mod tests {
    use tidings_core::membership::{Generation, NodeId};

    use super::*;

    fn without_ts(line: &str) -> String {
        let (ts, rest) = line.strip_prefix(r#"{"ts":""#).unwrap().split_once(r#"","#).unwrap();
        let (_, fraction) = ts.strip_suffix('Z').unwrap().split_once('.').unwrap();
        assert_eq!((ts.len(), fraction.len()), ("2026-01-02T03:04:05.123456Z".len(), 6), "{ts}");
        rest.to_owned()
    }

    fn me() -> OwnMember {
        let addr = SocketAddr::from(([127, 0, 0, 1], 7900));
        let peer = Peer { id: NodeId(0xab), addr, generation: Generation::first(1), nonce: 1 };
        OwnMember { cluster: Arc::from("c"), name: Arc::from("a"), peer, is_insecure: false, http: None, dns: None }
    }

    #[test]
    fn ready_carries_the_schema() {
        assert_eq!(
            without_ts(&change(&me(), &ClusterChange::Ready, None)),
            r#""event":"ready","schema":1,"cluster":"c","member":"a","member_id":"00000000000000ab","addr":"127.0.0.1:7900"}"#
        );
    }

    #[test]
    fn ready_says_when_no_key_is_needed() {
        let line = change(&OwnMember { is_insecure: true, ..me() }, &ClusterChange::Ready, None);
        assert!(line.ends_with(r#""addr":"127.0.0.1:7900","insecure":true}"#), "{line}");
    }

    #[test]
    fn a_service_line_carries_the_whole_record() {
        let instance = Instance::new("web", me().peer.addr).unwrap().with_id("web-1").with_tag("v\"1\n");
        let listed = MemberInstance { member: Arc::from("a"), member_id: NodeId(1), instance: Arc::new(instance) };
        let line = change(&me(), &ClusterChange::ServiceDown { listed, reason: GoneReason::OwnerLeft }, None);
        assert!(!line.contains('\n'), "one object is one line");
        assert_eq!(
            without_ts(&line),
            concat!(
                r#""event":"service_down","member":"a","member_id":"0000000000000001","service":"web","#,
                r#""instance":"web-1","reason":"member_left","record":{"service":"web","id":"web-1","#,
                r#""address":{"host":"127.0.0.1","port":7900},"tags":["v\"1\n"],"weight":1,"#,
                r#""status":{"state":"passing"},"registered_at":0}}"#
            )
        );
    }
}
