//! Tells the user of `tidings run` when an instance becomes unhealthy, and why, and when it is healthy again.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use tidings_agent_runtime::checks::Level;
use tidings_agent_runtime::services::{LocalInstance, LocalServices};
use tidings_core::records::{Instance, InstanceStatus, Key};
use tokio::time::{Instant, sleep};

use crate::CLI_LOG;
use crate::LogFormat;
use tidings_agent_runtime::listeners::LISTENS_ONLY_ON;
use tidings_commands::output::print_to_stderr;
use tidings_commands::output::table::printable;

/// A program needs a moment until it listens. An instance that has not been healthy yet is reported after this time.
const START_MAX: Duration = Duration::from_secs(3);

/// A new output of a check counts as no change of its instance, so the outputs are polled.
const OUTPUT_READ_EVERY: Duration = Duration::from_secs(1);

/// The longest part of a check's output that is printed, in characters. The output can be a whole web page.
const OUTPUT_CHARS_MAX: usize = 160;

/// Tells the user something. With JSON logs it is a log event, so that standard error consists of JSON only.
pub(crate) fn tell(format: LogFormat, text: &str) {
    let text = printable(text);
    match format {
        LogFormat::Text => print_to_stderr(&format!("tidings: {text}\n")),
        LogFormat::Json => tracing::warn!(target: CLI_LOG, "{text}"),
    }
}

/// Reports every change of the health of the registered instances. Never returns.
pub(crate) async fn report_health(services: &LocalServices, format: LogFormat) -> Infallible {
    let mut changes = services.changes();
    let started = Instant::now() + START_MAX;
    let mut reported = BTreeMap::<Key, (InstanceStatus, bool, bool)>::new();
    loop {
        changes.mark_unchanged();
        let is_starting = Instant::now() < started;
        for local in services.instances() {
            let (id, status) = (&local.instance.id, &local.instance.status);
            let is_expected = match status {
                InstanceStatus::Passing => false,
                InstanceStatus::Starting | InstanceStatus::Draining => true,
                _ => is_starting && !reported.contains_key(id),
            };
            let health = (status.clone(), is_stalled(&local.instance), reason(&local).contains(LISTENS_ONLY_ON));
            if !is_expected && reported.insert(id.clone(), health.clone()) != Some(health) {
                tell(format, &health_line(&local));
            }
        }
        tokio::select! {
            Ok(()) = changes.changed() => {}
            () = sleep(OUTPUT_READ_EVERY) => {}
        }
    }
}

fn is_stalled(instance: &Instance) -> bool {
    instance.meta.contains_key(Instance::STALLED)
}

fn health_line(local: &LocalInstance) -> String {
    let instance = &local.instance;
    let health = match &instance.status {
        InstanceStatus::Passing if is_stalled(instance) => {
            "accepts no connections; it gets calls only while no other instance passes".to_owned()
        }
        InstanceStatus::Passing => "is healthy".to_owned(),
        InstanceStatus::Warning => format!("has a warning{}", reason(local)),
        InstanceStatus::Maintenance(reason) => format!("is in maintenance and gets no calls: {reason}"),
        _ if local.own_status == InstanceStatus::Critical && reason(local).is_empty() => {
            "is unhealthy and gets no calls: it has stated the status critical".to_owned()
        }
        _ => format!("is unhealthy and gets no calls{}", reason(local)),
    };
    format!("{} at {} {health}", instance.service, instance.address)
}

/// Returns the first line of the output of the worst check.
fn reason(local: &LocalInstance) -> String {
    let worst = local.checks.iter().filter(|check| check.level != Level::Passing).max_by_key(|check| check.level);
    let output = worst.and_then(|check| check.output.lines().next()).unwrap_or_default();
    if output.is_empty() { String::new() } else { format!(": {output:.OUTPUT_CHARS_MAX$}") }
}
