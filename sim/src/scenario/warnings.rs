//! Warns of the parts of a scenario that are not used as they were given.

use tidings_core::settings::old_names as settings;
use tidings_core::wire::{WIRE_OLDEST, WIRE_REQUIRED};

use crate::scenario::settings::DERIVING;
use crate::sweep::Axis;

/// One sentence for each setting of the scenario file `text`, or of `axes`, that is not used as it was given. Invalid
/// settings give no warning, because the reader of the scenario refuses them.
pub fn scenario_warnings(text: &str, axes: &[Axis]) -> Vec<String> {
    let file: toml::Table = text.parse().unwrap_or_default();
    let of_file = file.get("tuning").and_then(toml::Value::as_table).into_iter().flatten();
    let of_file =
        of_file.filter(|(name, _)| !DERIVING.contains(&name.as_str())).map(|(name, value)| match value.as_str() {
            Some(text) => format!("{name}={text}"),
            None => format!("{name}={value}"),
        });
    let of_axes = axes.iter().flat_map(|Axis { name, values }| {
        let name = name.strip_prefix("tuning.").unwrap_or(name);
        values.iter().map(move |value| format!("{name}={value}"))
    });
    // An axis may also be a field of the scenario.
    let of_axes = of_axes.filter(|text| settings::parse(&[text]).is_ok());
    let mut warnings = Vec::from_iter(install_warning(&file));
    for texts in [of_file.collect::<Vec<_>>(), of_axes.collect()] {
        let mut more = settings::parse(&texts).unwrap_or_default().warnings;
        more.retain(|warning| !warnings.contains(warning));
        warnings.extend(more);
    }
    warnings
}

fn install_warning(file: &toml::Table) -> Option<String> {
    let steps = file.get("timeline")?.as_array()?.iter();
    let mut versions = steps.filter_map(|step| u8::try_from(step.get("install")?.get("wire")?.as_integer()?).ok());
    let wire = versions.find(|wire| (WIRE_OLDEST..WIRE_REQUIRED).contains(wire))?;
    Some(format!("install: wire version {wire} is too old to join; using {WIRE_REQUIRED}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{RunOptions, run};
    use crate::scenario::Scenario;
    use crate::sweep;

    const HEAD: &str = "lasts = \"10s\"\n[topology]\nnodes = 5\n[tuning]\n";

    #[test]
    fn an_install_of_a_wire_version_that_cannot_join_runs_with_a_warning() {
        let text = |wire| {
            format!(
                "{HEAD}[[timeline]]\nat = '1s'\ninstall = {{ hosts = 'all', wire = {wire} }}\n\
                 [[timeline]]\nat = '2s'\nlasts = '1s'\nkill = '3'\n"
            )
        };
        assert_eq!(scenario_warnings(&text(1), &[]), ["install: wire version 1 is too old to join; using 4"]);
        assert!(scenario_warnings(&text(4), &[]).is_empty());
        let scenario = Scenario::parse(&text(1), "x").expect("valid");
        assert!(run(&scenario, 1, RunOptions::default()).is_pass());
    }

    #[test]
    fn the_command_line_wins_over_the_file_under_either_name() {
        for in_file in ["witnesses", "indirect_probes"] {
            for given in ["witnesses", "tuning.witnesses", "indirect_probes"] {
                let point = [(given.to_owned(), "6".to_owned())];
                let scenario = sweep::at_point(&format!("{HEAD}{in_file} = 4\n"), "x", &point).expect("valid");
                assert_eq!(scenario.tuning.tuning().detector.indirect_probes, 6, "{in_file}, {given}");
            }
        }
    }

    #[test]
    fn a_setting_without_effect_gives_one_warning_wherever_it_is_given() {
        let axes = ["probe_period=1s,2s", "tuning.indirect_probes=4,9", "topology.nodes=8", "tries=2"];
        let axes = axes.map(|axis| axis.parse().expect("an axis"));
        let warnings = scenario_warnings(&format!("{HEAD}probe_period = \"1s\"\ngossip_fanout = 3\n"), &axes);
        let expected = [
            "the setting gossip_fanout has no effect any more; remove it",
            "the setting probe_period has no effect any more; remove it",
            "indirect_probes must be 3 to 7, not 9; using 7",
        ];
        assert_eq!(warnings, expected);
    }
}
