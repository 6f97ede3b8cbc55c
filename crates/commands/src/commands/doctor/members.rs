//! Findings about the members of the cluster: their states, names, versions, settings and keys.

use std::collections::BTreeMap;

use tidings_core::membership::MemberState;

use super::decisions::DecisionComparison;
use super::{DoctorReport, Grade, NAMED_MAX, named};
use crate::commands::keys::missing_keys_notice;
use crate::commands::settings::ProtocolValues;
use crate::commands::show::member_state;
use crate::commands::troubles::{address_trouble, network_trouble, size_trouble};
use crate::commands::versions::{self, OLDEST_SUPPORTED};
use tidings_agent_runtime::v2::{AgreementJson, KeysJson, MembersJson, RttsJson};

/// Longest round-trip time, in microseconds, that is not reported. Crashes should be detected within about a second,
/// and a longer round trip takes too much of this time.
const RTT_MICROS_MAX: u64 = 500_000;

pub(super) fn about_members(report: &mut DoctorReport, members: &MembersJson) {
    let mut by_state = BTreeMap::<&str, Vec<String>>::new();
    // A member that is known to have ended is in no answer, like one that has left.
    for member in members.members.iter().filter(|member| !member.ended && !member.replaced) {
        by_state.entry(member_state(member)).or_default().push(member.member.to_string());
    }
    let reachable = by_state.remove("reachable").unwrap_or_default().len();
    by_state.remove("left");
    if by_state.is_empty() {
        report.ok("members", format!("all {reachable} are reachable"));
    }
    report.has_cut_link = by_state.contains_key("suspect") && reachable > 1;
    report.is_only_member = reachable == 1;
    report.unreachable = members.members.iter().filter(|member| member.state == MemberState::Unreachable).count();
    for (state, names) in by_state {
        let first = names.first().map(String::as_str).unwrap_or_default();
        let (result, next) = match state {
            "restarting" => (Grade::Warn, format!("wait until {first} is back before you restart another agent")),
            "suspect" if report.has_cut_link => (Grade::Warn, advice_on_cut_link(first)),
            "suspect" => (
                Grade::Warn,
                format!("this agent reaches no other member, so the fault may be here; tidings explain {first}"),
            ),
            "down" => (Grade::Wrong, format!("start it again; if it is gone for good, tidings forget {first}")),
            _ => (Grade::Wrong, format!("tidings explain {first}; if it is gone for good, tidings forget {first}")),
        };
        report.say(result, "members", format!("{} {state}: {}", names.len(), named(&names)), next);
    }
}

fn advice_on_cut_link(member: &str) -> String {
    format!(
        "if that lasts, the link to {member} is cut while others reach it: look at the firewall rules and routes \
         between the two hosts, and at tidings explain {member}"
    )
}

/// Says what is wrong with the members that do not answer, as far as that is known.
pub(super) fn about_faults(report: &mut DoctorReport, members: &MembersJson) {
    for (fault, found, next) in [
        ("paused", "the process is paused, and its host runs", "look for a stop signal, a quota or swapping there"),
        ("ended", "the process has ended, and its host runs", "its log says why; start it again"),
        ("silent", "the host is silent or cut off", "look at the machine, and at the network to it"),
    ] {
        let such =
            members.members.iter().filter(|one| one.fault.as_deref() == Some(fault) && !one.replaced && !one.ended);
        let names: Vec<_> = such.map(|member| member.member.to_string()).collect();
        if !names.is_empty() {
            report.say(Grade::Warn, "members", format!("{found}: {}", named(&names)), next);
        }
    }
    for member in members.members.iter().filter(|member| member.replaced && !member.ended).take(NAMED_MAX) {
        let found = format!("the {} at {} does not answer, and a new member has its name", member.member, member.addr);
        report.say(
            Grade::Warn,
            "members",
            found,
            format!("if it is gone for good, tidings forget {}", member.member_id),
        );
    }
}

pub(super) fn about_troubles(report: &mut DoctorReport, members: &MembersJson) {
    for trouble in members.members.iter().filter_map(address_trouble).take(NAMED_MAX) {
        report.say(Grade::Wrong, "advertise", trouble.found, trouble.next);
    }
    let own = members.members.iter().find(|member| member.is_self);
    for trouble in members.members.iter().filter_map(|member| network_trouble(own?, member)).take(NAMED_MAX) {
        report.say(Grade::Warn, "advertise", trouble.found, trouble.next);
    }
    for trouble in members.members.iter().filter_map(size_trouble).take(NAMED_MAX) {
        report.has_large_records = true;
        report.say(Grade::Warn, "memory", trouble.found, trouble.next);
    }
}

/// A member can take the name of one that is unreachable. If that one returns, both run.
pub(super) fn about_names(report: &mut DoctorReport, members: &MembersJson) {
    // DNS does not tell upper from lower case.
    let mut by_name = BTreeMap::<String, Vec<String>>::new();
    let running = members.members.iter().filter(|one| one.state == MemberState::Reachable && !one.restarting);
    for member in running.filter(|member| !member.member.is_empty()) {
        by_name.entry(member.member.to_ascii_lowercase()).or_default().push(member.addr.to_string());
    }
    for (name, addresses) in by_name.iter().filter(|(_, addresses)| addresses.len() > 1).take(NAMED_MAX) {
        let found = format!("{} running members have the name {name}: at {}", addresses.len(), named(addresses));
        report.say(Grade::Wrong, "names", found, "restart all but one of them with another --name");
    }
}

pub(super) fn about_versions(report: &mut DoctorReport, members: &MembersJson) {
    let members: Vec<_> = members.members.iter().filter(|member| member.state == MemberState::Reachable).collect();
    let mut by_release = BTreeMap::<_, Vec<String>>::new();
    for member in &members {
        let release = &*member.software;
        by_release.entry((versions::order(release), release)).or_default().push(member.member.to_string());
    }
    let Some(((_, latest), _)) = by_release.pop_last() else { return };
    let oldest = members.iter().map(|member| member.wire[0]).max().unwrap_or_default();
    let newest = members.iter().map(|member| member.wire[1]).min().unwrap_or_default();
    let older: Vec<_> =
        by_release.iter().map(|((_, release), names)| format!("{release} ({})", named(names))).collect();
    let too_old = members.iter().filter(|member| versions::is_unsupported(&member.software));
    let too_old: Vec<String> = too_old.map(|member| member.member.to_string()).collect();
    if oldest > newest {
        let found = format!("wire versions do not overlap: some need {oldest}, some speak only up to {newest}");
        report.say(Grade::Wrong, "versions", found, "upgrade the older ones, in steps");
    } else if !too_old.is_empty() {
        let found = format!("too old to run beside this release: {}", named(&too_old));
        report.say(Grade::Wrong, "versions", found, format!("upgrade these members to {OLDEST_SUPPORTED} first"));
    } else if !older.is_empty() {
        let found = format!("mixed: older than {latest} are {}", named(&older));
        report.say(Grade::Warn, "versions", found, "fine during an upgrade; end it by upgrading these members");
    } else {
        report.ok("versions", format!("all reachable members run {latest}"));
    }
}

/// Names the members whose protocol settings differ from the most common ones.
pub(super) fn about_settings(report: &mut DoctorReport, told: &BTreeMap<String, Option<ProtocolValues>>) {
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
        let found = match told.len() - unknown.len() {
            1 => "there are no protocol settings of another member to compare".to_owned(),
            known => format!("{known} members have the same protocol settings"),
        };
        report.ok("settings", found);
    }
}

pub(super) fn about_agreement(report: &mut DoctorReport, agreement: &AgreementJson) {
    let AgreementJson { agreeing, members, .. } = *agreement;
    let (grade, how, names) = match &report.decisions {
        DecisionComparison::Equal => return about_records(report, agreeing, members),
        DecisionComparison::Different(names) => (Grade::Warn, "differ from this agent's", named(names)),
        DecisionComparison::Changing(names) => {
            let names = named(names);
            about_records(report, agreeing, members);
            (Grade::Skipped, "change too often to be compared with this agent's", names)
        }
    };
    let found = format!("the shared instances or operators' changes at {names} {how}");
    report.say(grade, "agreement", found, "tidings diff A B between this agent and one of those shows how they differ");
}

fn about_records(report: &mut DoctorReport, agreeing: usize, members: usize) {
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

pub(super) fn about_rtt(report: &mut DoctorReport, rtts: &RttsJson) {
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

pub(super) fn about_keys(report: &mut DoctorReport, keys: &KeysJson) {
    let silent = keys.members.iter().filter(|member| member.error.is_some());
    let silent: Vec<String> = silent.map(|member| member.member.to_string()).collect();
    if !silent.is_empty() {
        report.say(Grade::Warn, "keys", format!("did not answer: {}", named(&silent)), "tidings keys says why");
        return;
    }
    match missing_keys_notice(keys) {
        None => report.ok("keys", "every member has the same keys"),
        Some(found) => report.say(Grade::Wrong, "keys", found, "tidings keys shows which; tidings keys add adds them"),
    }
}
