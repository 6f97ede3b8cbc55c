//! What the callers of services have found.

use super::{DoctorReport, Grade, NAMED_MAX};
use crate::commands::callers::{avoidance, not_replied};
use tidings_agent_runtime::v2::CallersJson;

pub(super) fn about_callers(report: &mut DoctorReport, answer: &CallersJson) {
    for one in answer.instances.iter().filter(|one| one.is_troubled).take(NAMED_MAX) {
        let (count, callers) = (&one.count, avoidance(one));
        let verb = if one.ejected_by > 0 { " is" } else { ":" };
        let found = format!("{} of {} on {}{verb} {callers}", count.instance, count.service, count.member);
        let (grade, cause) = match one.is_avoided {
            true => (Grade::Wrong, "it is listed as healthy, so look at its log, and let its check find this"),
            false => (Grade::Warn, "look at the instance, and at the network of these callers"),
        };
        report.say(grade, "callers", found, format!("{cause}; tidings callers {}", count.service));
    }
    for keys in answer.keys_without_owner.iter().take(NAMED_MAX) {
        let found = format!("{} has keys without an owner: {}", keys.service, keys.reason);
        report.say(Grade::Wrong, "callers", found, format!("start the missing workers; tidings get {}", keys.service));
    }
    if !answer.instances.iter().any(|one| one.is_troubled) && answer.keys_without_owner.is_empty() {
        let missing = not_replied(answer).map(|missing| format!("; {missing}")).unwrap_or_default();
        report.ok("callers", format!("no caller has ejected an instance{missing}"));
    }
}
