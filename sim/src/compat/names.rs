//! The old names of experiments, scenarios and settings.

use tidings_core::settings::old_names as settings;

use crate::scenario::settings::DERIVING;
use crate::sweep::Axis;

/// Each old name of an experiment, and its name today.
const EXPERIMENTS: &[(&str, &str)] = &[("promise", "estimate")];

/// Each old name of a scenario, and its name today.
const SCENARIOS: &[(&str, &str)] = &[("returns-after-graves", "returns-after-member-tombstones")];

/// Today's name of an experiment.
pub(crate) fn experiment(name: &str) -> &str {
    current(EXPERIMENTS, name)
}

/// Today's name of a scenario of the library.
pub(crate) fn scenario(name: &str) -> &str {
    current(SCENARIOS, name)
}

fn current<'a>(renamed: &[(&str, &'a str)], name: &'a str) -> &'a str {
    renamed.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
}

/// One sentence for each setting of the scenario file `text`, or of `axes`, that is not used as it was given. Invalid
/// settings give no warning, because the reader of the scenario refuses them.
pub fn setting_warnings(text: &str, axes: &[Axis]) -> Vec<String> {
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
    let mut warnings = Vec::new();
    for texts in [of_file.collect::<Vec<_>>(), of_axes.collect()] {
        let mut more = settings::parse(&texts).unwrap_or_default().warnings;
        more.retain(|warning| !warnings.contains(warning));
        warnings.extend(more);
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{experiment, library, sweep};

    const HEAD: &str = "lasts = \"10s\"\n[topology]\nnodes = 5\n[tuning]\n";

    #[test]
    fn old_names_lead_to_their_successors_and_are_not_listed() {
        assert_eq!(experiment::named("promise").expect("an old name")[0].name, "estimate");
        assert!(!experiment::named("?").expect_err("no name").contains("promise"));
        for (old, new) in SCENARIOS {
            assert_eq!(library::read(old), Ok(library::read(new).expect("in the library")));
            assert!(!library::listing().contains(old));
        }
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
        let warnings = setting_warnings(&format!("{HEAD}probe_period = \"1s\"\ngossip_fanout = 3\n"), &axes);
        let expected = [
            "the setting gossip_fanout has no effect any more; remove it",
            "the setting probe_period has no effect any more; remove it",
            "indirect_probes must be 3 to 7, not 9; using 7",
        ];
        assert_eq!(warnings, expected);
    }
}
