//! Findings about identities: the mode, members that break the rules, and certificates that were not renewed.

use tidings::driver::unix_ms;
use tidings_agent::v2::{IdentityJson, MemberCertificateJson};
use tidings_core::identity::IdentityMode;

use super::{DoctorReport, Grade, named};

/// A certificate is reported in the last tenth of its life. Issuers renew earlier, and an hour is a normal life.
const LIFE_PARTS: u64 = 10;

pub(super) fn about_identities(report: &mut DoctorReport, told: &IdentityJson) {
    about_mode(report, told);
    about_offenders(report, told);
    about_renewals(report, &told.members, unix_ms() / 1_000);
}

fn about_mode(report: &mut DoctorReport, told: &IdentityJson) {
    let found = format!("the agent is {}, in the mode {}", told.own.identity, told.mode);
    let next = match told.mode {
        IdentityMode::Sign => "when all members have an identity, restart each with --identity-mode report",
        IdentityMode::Report => "when all members report and none offends, restart each with --identity-mode refuse",
        _ => return report.ok("identity", found),
    };
    report.say(Grade::Warn, "identity", format!("{found}: the policy and revocations have no effect yet"), next);
}

fn about_offenders(report: &mut DoctorReport, told: &IdentityJson) {
    let without: Vec<_> = told.without_identity.iter().map(ToString::to_string).collect();
    if !without.is_empty() {
        let found = format!("without a valid identity: {}", named(&without));
        report.say(Grade::Warn, "identity", found, "restart each with --identity DIR --identity-mode sign");
    }
    match told.offending_members {
        None => {}
        Some(0) => report.ok("policy", "no member offends"),
        Some(count) => {
            let grade = if told.mode == IdentityMode::Refuse { Grade::Wrong } else { Grade::Warn };
            let found = format!("members without a valid identity, or with records that the policy forbids: {count}");
            report.say(grade, "policy", found, "the agent's log names them, with the rule that is missing");
        }
    }
}

fn about_renewals(report: &mut DoctorReport, members: &[MemberCertificateJson], now: u64) {
    let is_due = |one: &&MemberCertificateJson| {
        one.not_after.saturating_sub(now) <= one.not_after.saturating_sub(one.not_before) / LIFE_PARTS
    };
    let (expired, ending): (Vec<_>, Vec<_>) = members.iter().filter(is_due).partition(|one| one.not_after < now);
    for (grade, what, due) in [(Grade::Wrong, "has expired", expired), (Grade::Warn, "expires soon", ending)] {
        let names: Vec<_> = due.iter().map(|one| one.member.to_string()).collect();
        if !names.is_empty() {
            let found = format!("the certificate of --identity {what} at {}", named(&names));
            report.say(grade, "certificate", found, "renew its files; the member needs no restart");
        }
    }
}
