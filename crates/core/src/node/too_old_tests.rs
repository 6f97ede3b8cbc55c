//! A member that is too old cannot join, and is no seed.

use std::time::Duration;

use super::tests::{TestNodes, addr, config};
use super::*;
use crate::wire::WIRE_REQUIRED;

fn warnings(nodes: &TestNodes, n: u16) -> Vec<String> {
    let text = |event: &Event| match event {
        Event::Warning(warning @ Warning::WireVersion { .. }) => Some(warning.to_string()),
        _ => None,
    };
    nodes.events_of(n).filter_map(text).collect()
}

#[test]
fn an_old_member_is_refused_as_joiner_and_as_seed_and_both_logs_say_why_once_a_minute() {
    for (new, old) in [(1, 2), (2, 1)] {
        let mut configs = [config(1, 1, &[]), Config { must_join: true, ..config(2, 1, &[1]) }];
        configs[usize::from(old) - 1].tuning.wire_newest = WIRE_REQUIRED - 1;
        let mut nodes = TestNodes::joined(0);
        for config in configs {
            nodes.start(config);
        }
        nodes.run(Duration::from_secs(50));

        assert!(!nodes.node(2).is_ready());
        assert_eq!([new, old].map(|n| nodes.node(n).digest().live_members), [1, 1]);
        let why = "runs a release of tidings that is too old, and is refused; upgrade that member in steps, as \
                   docs/reference/upgrade-notes.md describes";
        assert_eq!(warnings(&nodes, new), [format!("{} {why}", addr(old))]);
        assert_eq!(warnings(&nodes, old), [format!("{} speaks wire versions (4, 4), we speak (1, 3)", addr(new))]);
    }
}
