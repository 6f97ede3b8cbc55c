//! What the callers of services have found.

use super::{DoctorReport, Grade, NAMED_MAX};
use crate::commands::callers::lacks;
use tidings_agent_runtime::v2::CallersJson;

pub(super) fn about_callers(report: &mut DoctorReport, answer: &CallersJson) {
    for finding in answer.findings.iter().take(NAMED_MAX) {
        let next = match &*finding.subject {
            "instance" => "it is listed as healthy, so look at its log, and let its check find this",
            "link" => "look at the network and the firewalls between them",
            "caller" => "look at these callers, and at their network",
            "service" => "look at what all its instances depend on",
            _ => "check the name and the selector in these callers",
        };
        let grade = if finding.is_grave { Grade::Wrong } else { Grade::Warn };
        report.say(grade, "callers", finding.text.clone(), format!("{next}; tidings callers {}", finding.service));
    }
    for keys in answer.keys_without_owner.iter().take(NAMED_MAX) {
        let found = format!("{} has keys without an owner: {}", keys.service, keys.reason);
        report.say(Grade::Wrong, "callers", found, format!("start the missing workers; tidings get {}", keys.service));
    }
    let has_findings = !answer.findings.is_empty() || !answer.keys_without_owner.is_empty();
    // An agent of 0.2.0 gives no findings.
    let is_judged = has_findings || !answer.instances.iter().any(|one| one.is_troubled);
    match lacks(answer) {
        _ if !is_judged => report.say(Grade::Warn, "callers", "some calls fail", "tidings callers lists them"),
        Some(lacks) if has_findings || answer.not_replied_count * 4 > answer.members_asked => {
            report.say(Grade::Skipped, "callers", lacks, "");
        }
        _ if has_findings => {}
        Some(lacks) => report.ok("callers", format!("no instance is failing or slow, but {lacks}")),
        None => report.ok("callers", "no instance is failing or slow"),
    }
}
