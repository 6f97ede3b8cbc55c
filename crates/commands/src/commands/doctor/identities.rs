//! Findings about identities: the mode, the rules, members that break them, and certificates that were not renewed.

use std::time::Duration;

use tidings::internal::unix_ms;
use tidings_core::identity::{IdentityMode, RulesSignature};

use super::{DoctorReport, Grade, named};
use tidings_agent_runtime::v2::{IdentityJson, MemberCertificateJson, RulesSpreadJson};

/// A certificate is reported in the last tenth of its life. Issuers renew earlier, and an hour is a normal life.
const LIFE_PARTS: u64 = 10;

/// How long members may take to say that they have the agent's rules.
pub(super) const RULES_COMPARED_WITHIN: Duration = Duration::from_secs(3);

pub(super) fn about_identities(report: &mut DoctorReport, told: &IdentityJson) {
    about_mode(report, told);
    about_offenders(report, told);
    about_rules(report, told);
    about_renewals(report, &told.members, unix_ms() / 1_000);
}

pub(super) fn about_spread_of_rules(report: &mut DoctorReport, spread: &RulesSpreadJson) {
    if spread.without_rules.is_empty() {
        return report.ok("rules", "all reachable members have the same policy and revocations");
    }
    let found = format!("with another policy or other revocations than the agent: {}", named(&spread.without_rules));
    report.say(Grade::Wrong, "rules", found, "their logs say why they refuse the rules, or the agent's log does");
}

fn about_rules(report: &mut DoctorReport, told: &IdentityJson) {
    if let Some(why) = &told.refused_rules {
        report.say(Grade::Wrong, "rules", "the agent refuses the policy and revocations of another member", why);
    }
    let (grade, state, next) = match told.rules_signature {
        RulesSignature::Ending => (
            Grade::Warn,
            "is about to end or to be replaced, and no new member will become ready then",
            "run tidings policy sign with a certificate of the present authority",
        ),
        RulesSignature::Unverifiable => (
            Grade::Wrong,
            "is no longer trusted, so no new member becomes ready",
            "read the rules with tidings policy show, and sign them with tidings policy sign --accept FINGERPRINT",
        ),
        _ => return,
    };
    report.say(grade, "rules", format!("the authority of the operator who has signed the rules {state}"), next);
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
