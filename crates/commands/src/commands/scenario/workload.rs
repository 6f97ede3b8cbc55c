//! Turns the instances of a cluster, and their changes, into the workload of a scenario.

use tidings_core::records::limits::RECORD_BYTES_MAX;

use super::stalls::timeline_us;
use super::text::{ScenarioText, rounded};
use crate::output::table;
use tidings_agent_runtime::v2::{MeasurementJson, WorkloadJson};

/// What a simulated instance has without metadata.
const BARE_INSTANCE_BYTES: u64 = 40;

/// The most metadata that the simulator takes for an instance.
const METADATA_BYTES_MAX: u64 = RECORD_BYTES_MAX as u64 - 256;

/// Instances that do not change cause no traffic. So the scenario has at most this many copies of them on all its hosts
/// together, and at most this much metadata, which keeps its runs short.
const COPIES_MAX: u64 = 1_000_000;
const ALL_METADATA_BYTES_MAX: u64 = 16 << 20;

/// The most changes of each kind in a timeline. The simulator takes two million of all kinds.
const CHANGES_MAX: f64 = 600_000.0;

pub(super) fn write(text: &mut ScenarioText, measured: &MeasurementJson) {
    let WorkloadJson { instances, record_bytes, observed_ms, changes, registrations, withdrawals } = measured.workload;
    let (members, seconds) = (measured.members.max(1) as u64, observed_ms as f64 / 1e3);
    text.comment(&format!(
        "The cluster has {}. In {} s there were {}, {} and {}. Rarer ones need a longer --for. UNKNOWN: values, \
         messages and queries; add them to `[messaging]` if they matter.",
        table::count(instances, "instance"),
        rounded(seconds),
        table::count(changes, "change"),
        table::count(registrations, "registration"),
        table::count(withdrawals, "withdrawal"),
    ));
    let metadata = record_bytes.saturating_sub(BARE_INSTANCE_BYTES).min(METADATA_BYTES_MAX);
    let room = (COPIES_MAX / members).min(ALL_METADATA_BYTES_MAX / metadata.max(1)) / members;
    let each = instances.max(changes.min(1)).div_ceil(members);
    text.line("[workload]");
    if each > room.max(1) {
        text.comment(&format!("A member has {each} instances. Fewer are simulated, with the same traffic."));
    }
    text.line(&format!("instances = {}", each.min(room.max(1))));
    text.line(&format!("record_bytes = \"{metadata}B\""));
    let most = CHANGES_MAX / (timeline_us(measured) / 1e6);
    for (key, count) in [("changes", changes), ("registrations", registrations), ("withdrawals", withdrawals)] {
        let per_s = count as f64 / seconds;
        if count > 0 && per_s > most {
            text.comment(&format!("The true rate is {}, which is more than the simulator takes.", rounded(per_s)));
        }
        if count > 0 {
            text.line(&format!("{key}_per_s = {}", rounded(per_s.min(most))));
        }
    }
}
