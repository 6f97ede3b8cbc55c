//! The convergence conditions on what fingerprints do not cover: suspicions, addresses, and a member's own state.

use tidings_core::membership::{MemberState, Peer};
use tidings_core::node::Node;

use super::check::is_sampled;
use super::{ClusterHosts, HostIndex, World};

/// Every running member has joined, has refuted all reports about itself, and does not take itself to be cut off.
pub(super) fn own_states_are_right(world: &World) -> Result<(), String> {
    for cluster in world.clusters() {
        let nodes = nodes_of(cluster);
        // A member without others has none to join, and none that could answer it.
        if nodes.len() < 2 {
            continue;
        }
        for (host, node) in nodes {
            check_own_state(node).map_err(|what| format!("host {host} {what}"))?;
        }
    }
    Ok(())
}

/// Every running member holds every other as reachable, at its present address and generation, and has told its
/// program so.
pub(super) fn running_members_are_reachable(world: &World) -> Result<(), String> {
    for cluster in world.clusters() {
        let nodes = nodes_of(cluster);
        for (observer, node) in nodes.iter().filter(|(host, _)| is_sampled(*host, world.host_count())) {
            let listed = node.present_members();
            for (host, other) in nodes.iter().filter(|(host, _)| host != observer) {
                let pair = ObservedMember { world, observer: *observer, host: *host, peer: other.peer() };
                let found = listed.binary_search_by_key(&pair.peer.id, |peer| peer.id).ok().map(|index| listed[index]);
                pair.check("holds", found.zip(node.reachability(pair.peer.id).map(|known| known.state)))?;
                if let Some(events) = world.event_view(*observer) {
                    pair.check("has reported", events.member(pair.peer.id))?;
                }
            }
        }
    }
    Ok(())
}

fn nodes_of(cluster: ClusterHosts<'_>) -> Vec<(HostIndex, &Node)> {
    cluster.running().filter_map(|(host, process)| Some((host, process.as_tidings()?))).collect()
}

fn check_own_state(node: &Node) -> Result<(), &'static str> {
    if !node.is_ready() {
        Err("is still joining")
    } else if node.is_cut_off() {
        Err("takes itself to be cut off")
    } else if node.own_status().finding.is_failure() {
        Err("has not refuted a report about itself")
    } else {
        Ok(())
    }
}

/// A running member, and the host whose view of it is checked.
struct ObservedMember<'a> {
    world: &'a World,
    observer: HostIndex,
    host: HostIndex,
    peer: Peer,
}

impl ObservedMember<'_> {
    fn check(&self, verb: &str, seen: Option<(Peer, MemberState)>) -> Result<(), String> {
        let Self { world, observer, host, peer } = *self;
        let wrong = match seen {
            None => "unknown".to_owned(),
            Some((seen, _)) if seen != peer => format!("{seen}, but it is {peer}"),
            Some((_, MemberState::Reachable)) => return Ok(()),
            // The topology of a scenario can have a link that never works.
            Some((_, MemberState::Suspect)) if !world.ground_truth().is_link_sound(observer, host) => return Ok(()),
            Some((_, state)) => state.to_string(),
        };
        Err(format!("host {observer} {verb} host {host} as {wrong}"))
    }
}
