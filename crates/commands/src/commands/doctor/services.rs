//! Findings about services and their instances.

use std::collections::BTreeSet;

use tidings_core::collect::CollectTree as _;
use tidings_core::records::{Instance, InstanceStatus};

use super::{DoctorReport, Grade, NAMED_MAX, named};
use crate::commands::http::percent_encoded;
use crate::commands::outages::{gone, outage_name};
use crate::commands::situation;
use crate::output::notices::ClusterNotices;
use tidings_agent_runtime::v2::{
    AddressMismatchesJson, InstanceJson, InstancesJson, MaintenanceScopeJson, ServiceSummaryJson, ServicesJson,
    StatsJson,
};
use tidings_agent_runtime::verdicts::calls::{LEAVE_LOOPBACK, ON_REMOTE_LOOPBACK};

pub(super) fn about_services(report: &mut DoctorReport, services: &ServicesJson) {
    let names = |is_meant: &dyn Fn(&ServiceSummaryJson) -> bool| -> Vec<String> {
        services.services.iter().filter(|row| is_meant(row)).map(situation::name).collect()
    };
    // `explain` covers all namespaces and groups, and has no flags for them.
    let explain = |name: &str| {
        let row = services.services.iter().find(|row| situation::name(row) == name);
        format!("tidings explain {}", row.map_or(name, |row| &row.service))
    };
    let last_resorts = situation::of_services(services).last_resorts;
    let unhealthy = names(&|row| row.healthy == 0 && row.called == 0);
    let kept = names(&|row| row.kept.is_some() && row.healthy > 0);
    if let Some(first) = last_resorts.first() {
        let next = format!("these calls fail if the instances are gone; {}", explain(first));
        let found = ClusterNotices { last_resorts: last_resorts.clone(), ..ClusterNotices::default() }.lines().concat();
        report.say(Grade::Wrong, "services", found, next);
    }
    let dead = match &services.outages {
        // An agent that has reached no other member lists no outages.
        Some(all) if !services.stale => {
            let outages: BTreeSet<_> = all.iter().map(outage_name).collect_tree();
            unhealthy.iter().filter(|name| outages.contains(*name)).cloned().collect()
        }
        _ => unhealthy.clone(),
    };
    if let Some(first) = kept.first() {
        let found = format!("the last known good instances are kept in reserve: {}", named(&kept));
        report.say(Grade::Wrong, "services", found, format!("most instances were lost at once; tidings get {first}"));
    }
    if let Some(first) = dead.first() {
        let found = format!("without a healthy instance: {}", named(&dead));
        let next = format!("tidings get {first}; {} says why", explain(first));
        report.say(Grade::Wrong, "services", found, next);
    }
    if dead.is_empty() && kept.is_empty() && last_resorts.is_empty() && gone(services).next().is_none() {
        let draining = if unhealthy.is_empty() { "" } else { ", or is being drained" };
        report.ok("services", format!("each has a healthy instance{draining}"));
    }
}

pub(super) fn about_gone_services(report: &mut DoctorReport, services: &ServicesJson) {
    for outage in gone(services).take(NAMED_MAX) {
        let found = format!("{} is gone: {}", outage_name(outage), outage.reason.as_deref().unwrap_or_default());
        let end = "without --expect-service, this ends after an hour or after a start and a drain";
        report.say(Grade::Wrong, "services", found, format!("start it; tidings explain {}; {end}", outage.service));
    }
    let more: Vec<_> = gone(services).skip(NAMED_MAX).map(outage_name).collect();
    if !more.is_empty() {
        report.say(Grade::Wrong, "services", format!("also gone: {}", named(&more)), "tidings services lists all");
    }
}

pub(super) fn about_failover(report: &mut DoctorReport, services: &ServicesJson) {
    let failovers = situation::of_services(services).failovers;
    for found in (ClusterNotices { failovers, ..ClusterNotices::default() }).lines() {
        report.say(Grade::Warn, "failover", found, "they return when this region has a healthy instance with a weight");
    }
}

pub(super) fn about_weights(report: &mut DoctorReport, services: &ServicesJson) {
    let weightless = services.services.iter().filter(|row| row.healthy > 0 && row.called == 0);
    let weightless: Vec<_> = weightless.map(situation::name).collect();
    if let Some(first) = weightless.first() {
        let found = format!("all healthy instances have the weight 0: {}", named(&weightless));
        let next = format!("balancers and DNS leave them out; tidings get {first}, then tidings weight ID WEIGHT");
        report.say(Grade::Warn, "weights", found, next);
    }
}

/// The path of all instances about which the following rules may have something to say.
pub(super) fn path_of_notable_instances() -> String {
    let (stalled, flapping) = (Instance::STALLED, Instance::FLAPPING);
    let is_marked = format!(r#""{stalled}" in meta or "{flapping}" in meta"#);
    let filter = format!(r#"status == maintenance or {is_marked} or host matches "127[.]|::1|(?i:localhost)""#);
    format!("/v2/instances?namespace=*&group=*&filter={}", percent_encoded(&filter))
}

/// Lists the instances in maintenance, because one that is forgotten keeps them out for ever.
pub(super) fn about_maintenance(report: &mut DoctorReport, listed: &InstancesJson) {
    let is_out = |one: &&InstanceJson| matches!(one.record.status, InstanceStatus::Maintenance(_));
    let out =
        listed.instances.iter().filter(|one| one.member_state.is_present() && one.origin.is_none()).filter(is_out);
    let out: Vec<_> = out.map(|one| format!("{} at {}", one.record.id, one.member)).collect();
    if !out.is_empty() {
        let next = "if that is forgotten, tidings maint off INSTANCE ends it, or tidings maint off on their machine";
        report.say(Grade::Warn, "maintenance", format!("these are in maintenance: {}", named(&out)), next);
    }
}

/// The maintenance of a machine also keeps out what is deployed there later.
pub(super) fn about_own_maintenance(report: &mut DoctorReport, stats: &StatsJson) {
    if stats.stats.get("agent_open_maintenance").is_some_and(|count| *count > 0) {
        let found = "this agent is in a maintenance without a time limit, so new instances here get no calls either";
        report.say(Grade::Warn, "maintenance", found, "tidings maint off ends it");
    }
}

/// The maintenance of a machine outlasts its agent, and a new machine may inherit the address.
pub(super) fn about_absent_agents(report: &mut DoctorReport, scope: &MaintenanceScopeJson) {
    let machines: Vec<_> = scope.absent_agents.iter().map(|one| format!("{} of {}", one.machine, one.member)).collect();
    if !machines.is_empty() {
        let found = format!("these addresses stay in maintenance while their agents are gone: {}", named(&machines));
        let next =
            "programs that start there get no calls; to end that, start an agent there and run tidings maint off";
        report.say(Grade::Warn, "maintenance", found, next);
    }
}

/// Reports instances that an automatic protection has marked. They may look healthy.
pub(super) fn about_marks(report: &mut DoctorReport, listed: &InstancesJson) {
    let marks = [
        (Instance::STALLED, "the program hangs", "look for a deadlock, a blocking call or overload there"),
        (
            Instance::FLAPPING,
            "a check fails again and again, and the instance serves only because no other can",
            "tidings explain ID shows the failed checks; look at what all instances depend on",
        ),
    ];
    for (key, what, next) in marks {
        let marked: Vec<_> =
            listed.instances.iter().filter(|one| one.record.meta.contains_key(key)).map(shown).collect();
        if !marked.is_empty() {
            report.say(Grade::Warn, "instances", format!("{what}: {}", named(&marked)), next);
        }
    }
}

pub(super) fn about_addresses(report: &mut DoctorReport, listed: &InstancesJson) {
    let found: Vec<String> = listed.instances.iter().filter(|one| one.is_on_remote_loopback()).map(shown).collect();
    if found.is_empty() {
        report.ok("addresses", "no instance of another machine is on loopback");
    } else {
        report.say(Grade::Warn, "addresses", format!("{ON_REMOTE_LOOPBACK}: {}", named(&found)), LEAVE_LOOPBACK);
    }
}

pub(super) fn about_mismatches(report: &mut DoctorReport, all: &AddressMismatchesJson) {
    for mismatch in &all.mismatches {
        let (grade, next) = match mismatch.refused {
            true => (Grade::Wrong, "let the program listen on the published address, or correct the service's addr"),
            false => (Grade::Warn, "correct the service's addr; if that process is a proxy, add a check through it"),
        };
        report.say(grade, "listeners", &mismatch.found, next);
    }
}

fn shown(one: &InstanceJson) -> String {
    format!("{} of {}", one.record.id.as_str(), one.member)
}
