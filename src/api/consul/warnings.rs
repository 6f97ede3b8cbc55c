//! Warns of registrations that this agent accepts and Consul refuses, because they probably have a mistake.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::check_definition::{DEREGISTER_AFTER_MIN, consul_check_ignored};
use crate::http::body::JsonBody;
use crate::http::config::HTTP_LOG;

/// Maximum number of warnings in [`WARNING_PERIOD`]. Within that time, none is repeated.
const WARNINGS_MAX: usize = 100;
const WARNING_PERIOD: Duration = Duration::from_secs(3_600);

/// The fields that Consul, in any version, takes in a registration at the agent.
const SERVICE_FIELDS: &[&str] = &[
    "address",
    "check",
    "checks",
    "connect",
    "enabletagoverride",
    "id",
    "kind",
    "locality",
    "meta",
    "name",
    "namespace",
    "partition",
    "port",
    "proxy",
    "socketpath",
    "taggedaddresses",
    "tags",
    "token",
    "weights",
];

/// The warnings of the present period, and when it began.
#[derive(Default)]
pub(super) struct RegistrationWarnings(Mutex<(Option<Instant>, BTreeSet<String>)>);

impl RegistrationWarnings {
    /// Logs what Consul would refuse in this registration of a service.
    pub(super) fn examine_service(&self, body: JsonBody<'_>) {
        let text = |field| body.text(field).ok().flatten().unwrap_or_default();
        let name = shortened(text("name"));
        for (field, _) in body.unknown(SERVICE_FIELDS).take(WARNINGS_MAX) {
            let field = shortened(field);
            self.warn(format!("service {name:?}: the unknown field {field:?} is ignored; Consul refuses it"));
        }
        if let Err(error) = body.flag("enabletagoverride") {
            self.warn(format!("service {name:?}: {error}, so it is ignored; Consul refuses it"));
        }
        let address = text("address").trim_matches(['[', ']']);
        if address.parse().is_ok_and(|ip: IpAddr| ip.is_unspecified()) {
            self.warn(format!("service {name:?}: Address {address} stands for the agent's address; Consul refuses it"));
        }
        for check in ["check", "checks"].iter().flat_map(|field| body.objects(field).unwrap_or_default()) {
            self.examine_check(check, &format!("a check of service {name:?}"));
        }
    }

    /// Logs the fields of a check that do not have the effect that they ask for. `place` names the check.
    pub(super) fn examine_check(&self, body: JsonBody<'_>, place: &str) {
        for (field, reason) in consul_check_ignored(body).into_iter().take(WARNINGS_MAX) {
            self.warn(format!("{place}: the field {:?} is ignored, because {reason}", shortened(field)));
        }
        let deregister_after = body.duration("deregistercriticalserviceafter").ok().flatten();
        if deregister_after.is_some_and(|after| after < DEREGISTER_AFTER_MIN) {
            let raised = format!("DeregisterCriticalServiceAfter is raised to {DEREGISTER_AFTER_MIN:?}, as in Consul");
            self.warn(format!("{place}: {raised}"));
        }
    }

    /// Logs what Consul would refuse about the node of a registration in the catalog.
    pub(super) fn examine_node(&self, body: JsonBody<'_>) {
        let node = shortened(body.text("node").ok().flatten().unwrap_or_default());
        for error in ["nodemeta", "taggedaddresses"].into_iter().filter_map(|field| body.map(field).err()) {
            self.warn(format!("node {node:?}: {error}, so it is ignored; Consul refuses it"));
        }
    }

    /// Logs a warning, unless it was logged in this period or the period has had too many.
    pub(super) fn warn(&self, text: String) {
        // A panic of another thread leaves no half-made change, so a poisoned lock is used as it is.
        let (began, logged) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if began.is_none_or(|began| began.elapsed() >= WARNING_PERIOD) {
            *began = Some(Instant::now());
            logged.clear();
        }
        if logged.len() == WARNINGS_MAX || logged.contains(&text) {
            return;
        }
        tracing::warn!(target: HTTP_LOG, "{text}");
        logged.insert(text);
        if logged.len() == WARNINGS_MAX {
            tracing::warn!(target: HTTP_LOG, "further warnings about registrations are left out for up to an hour");
        }
    }
}

pub(super) fn shortened(text: &str) -> String {
    text.chars().take(64).collect()
}
