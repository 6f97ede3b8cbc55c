//! A smaller cluster in which each member fares as in the user's. Ejections and traffic are measured there, and so are
//! the crashes of settings that are only tried.

use toml::Spanned;

use super::world::{is_steady, paused_at_random};
use crate::scenario::Scenario;
use crate::scenario::timeline::Step;
use crate::scenario::units::Span;

/// The members of the smaller cluster, unless its zones need more. That is enough for all helpers and control groups.
const SMALL_MEMBERS: usize = 50;
const MEMBERS_PER_ZONE_MIN: usize = 2;

/// A step may pause one in this many members of the smaller cluster.
const PAUSED_ONE_IN: usize = 4;

/// `None` if the cluster is small already, or if its members are not all alike.
pub(super) fn smaller(scenario: &Scenario) -> Option<Scenario> {
    let zones = scenario.topology.zones.as_ref().map_or(0, Vec::len);
    let members = SMALL_MEMBERS.max(zones * MEMBERS_PER_ZONE_MIN);
    let hits_all_alike = |step: &Step| {
        step.loss.is_some() || paused_at_random(step).is_some_and(|count| count * PAUSED_ONE_IN <= members)
    };
    let names_hosts = !scenario.groups.is_empty() || !scenario.topology.pairs.is_empty();
    let are_alike = !names_hosts && scenario.timeline.iter().map(Spanned::get_ref).all(hits_all_alike);
    if scenario.topology.nodes <= members || !are_alike || !is_steady(scenario) {
        return None;
    }
    let mut small = scenario.clone();
    small.topology.nodes = members;
    small.topology.seeds = scenario.topology.seeds.min(members);
    // Each member pauses as often as before.
    let factor = scenario.topology.nodes as f64 / members as f64;
    for every in small.timeline.iter_mut().filter_map(|step| step.get_mut().every.as_mut()) {
        *every = Span(every.0.mul_f64(factor));
    }
    Some(small)
}

/// Lets the members of a large cluster know each other from the start, because no figure depends on their join.
pub(super) fn without_join(mut scenario: Scenario) -> Scenario {
    let joins_first = !scenario.topology.join_within.is_zero();
    scenario.topology.preloaded |= scenario.topology.nodes >= SMALL_MEMBERS && joins_first && is_steady(&scenario);
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;

    fn smaller_with(step: &str) -> Option<Scenario> {
        let text = format!("lasts = \"1m\"\n[topology]\nnodes = 200\n[[timeline]]\nat = \"0s\"\n{step}\n");
        smaller(&Scenario::parse(&text, "large").expect("it is valid"))
    }

    #[test]
    fn each_member_pauses_as_often_as_before() {
        let small = smaller_with("every = \"1s\"\nlasts = \"1s\"\nfreeze = \"any 1\"").expect("all are alike");
        assert_eq!((small.topology.nodes, small.timeline[0].get_ref().every), (50, Some(Span::from_secs(4))));
    }

    #[test]
    fn a_cluster_whose_members_fare_differently_keeps_its_size() {
        assert!(smaller_with("every = \"9s\"\nlasts = \"1s\"\nfreeze = \"7\"").is_none());
        assert!(smaller_with("every = \"9s\"\nlasts = \"1s\"\nfreeze = \"any 40\"").is_none());
        assert!(smaller_with("loss_at = { hosts = \"any 1\", share = \"30%\" }").is_none());
    }
}
