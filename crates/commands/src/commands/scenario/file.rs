//! Puts a scenario file together from a measurement.

use tidings_agent_runtime::v2::{MeasuredSettingJson, MeasuredZoneJson, MeasurementJson};

use super::text::{ScenarioText, quoted, span};
use super::{network, stalls, workload};
use crate::output::table;

/// The scenario file for a measurement.
pub(super) fn scenario(measured: &MeasurementJson) -> String {
    let mut text = ScenarioText::default();
    text.comment(&format!(
        "The cluster {}, as its member {} measured it. Use this file with `tidings-sim run FILE` or `tidings-sim tune \
         FILE`. Comments mark each figure that could not be measured.",
        quoted(&measured.cluster),
        quoted(&measured.from),
    ));
    text.line(&format!("lasts = \"{}\"", span(stalls::timeline_us(measured))));
    text.line("\n[topology]");
    write_members(&mut text, measured);
    text.line("");
    network::write_round_trips(&mut text, measured);
    text.line("");
    network::write_loss(&mut text, measured);
    text.line("");
    text.comment("UNKNOWN: bursts of loss, duplicates and bandwidth. Add them to `link` if they matter.");
    text.line("");
    workload::write(&mut text, measured);
    text.line("");
    write_tuning(&mut text, measured);
    text.line("");
    stalls::write(&mut text, measured);
    text.finish()
}

fn write_members(text: &mut ScenarioText, measured: &MeasurementJson) {
    let size = |zone: &MeasuredZoneJson| match zone.zone.as_str() {
        "" => format!("{} without a zone", zone.members),
        name => format!("{} in {}", zone.members, quoted(name)),
    };
    let sizes: Vec<_> = measured.zones.iter().map(size).collect();
    text.comment(&format!("Members: {}. The simulator spreads them evenly over the zones.", sizes.join(", ")));
    if measured.zones_left_out > 0 {
        text.comment(&format!(
            "UNKNOWN: the links of {}, beyond the limit of {}. Their members count, but run in the zones below. Run \
             the command in such a zone to see its links.",
            table::count(measured.zones_left_out, "smaller zone"),
            measured.zones.len(),
        ));
    }
    if measured.unreachable > 0 {
        text.comment(&format!(
            "Unreachable, and so counted but not probed: {}.",
            table::count(measured.unreachable, "member")
        ));
    }
    text.line(&format!("nodes = {}", measured.members));
    let zones: Vec<_> = measured.zones.iter().map(|zone| quoted(&zone.zone)).collect();
    text.line(&format!("zones = [{}]", zones.join(", ")));
}

fn write_tuning(text: &mut ScenarioText, measured: &MeasurementJson) {
    text.comment("The settings of this agent. The simulator gives them to all members.");
    text.line("[tuning]");
    for (name, value) in &measured.tuning {
        let is_bare = !name.is_empty() && name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
        let name = if is_bare { name.to_string() } else { quoted(name) };
        match value {
            MeasuredSettingJson::Span(span) => text.line(&format!("{name} = {}", quoted(span))),
            MeasuredSettingJson::Count(count) => text.line(&format!("{name} = {count}")),
        }
    }
}
