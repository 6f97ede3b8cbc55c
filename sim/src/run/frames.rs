//! The course of a run as a series of frames, for the chart in the HTML report.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::time::Time;

use crate::world::World;

/// The description of the last entry of [`RunFrames::acts`].
pub(crate) const FAULTS_END: &str = "all faults end";

/// The course of a run as a series of frames, for the chart in the HTML report. Each frame shows how many members count
/// each host as present.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct RunFrames {
    /// When each frame was taken, in seconds since the start of the simulation.
    pub at_s: Vec<f64>,
    /// For each frame, one value per host: the percentage (0 to 100) of the other running members that count this host
    /// as present, or -1 while no process runs on it.
    pub believed: Vec<Vec<i8>>,
    /// The faults that began, and their repairs: time in seconds since the start of the simulation, and description.
    /// The last entry is the end of all faults.
    pub acts: Vec<(f64, String)>,
}

impl RunFrames {
    /// Adds a frame with the current views.
    pub(super) fn add_frame(&mut self, world: &World) {
        let ids: Vec<Option<_>> = (0..world.host_count()).map(|host| Some(world.node(host)?.peer().id)).collect();
        let mut seen = vec![0_u32; ids.len()];
        let places: BTreeMap<_, usize> = ids.iter().enumerate().filter_map(|(host, id)| Some(((*id)?, host))).collect();
        for (host, node) in world.running() {
            for peer in node.live_members() {
                if let Some(&place) = places.get(&peer.id).filter(|place| **place != host) {
                    seen[place] += 1;
                }
            }
        }
        let others: Vec<usize> = world.clusters().map(|cluster| cluster.running().skip(1).count().max(1)).collect();
        let percent = |host| (f64::from(seen[host]) / others[world.layout().of(host)] as f64 * 100.0).round() as i8;
        self.at_s.push(seconds(world.now()));
        self.believed.push((0..ids.len()).map(|host| if ids[host].is_none() { -1 } else { percent(host) }).collect());
    }

    /// Adds a fault, a repair or the end of all faults. It is left out if one of its kind is less than `apart` earlier,
    /// so that a pause every millisecond does not fill the result.
    pub(super) fn add_act(&mut self, at: Time, what: String, apart: Duration) {
        let mut recent = self.acts.iter().rev().take_while(|(other, _)| seconds(at) - other < apart.as_secs_f64());
        if !recent.any(|(_, other)| kind_of_act(other) == kind_of_act(&what)) {
            self.acts.push((seconds(at), what));
        }
    }
}

/// The kind of an entry of [`RunFrames::acts`]: `Crash` for `Crash([3])`.
pub(crate) fn kind_of_act(what: &str) -> &str {
    what.split('(').next().unwrap_or(what)
}

fn seconds(at: Time) -> f64 {
    at.since(Time::ZERO).as_secs_f64()
}
