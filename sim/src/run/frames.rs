//! The course of a run as a series of frames, for the chart in the HTML report.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tidings_core::time::Time;

use crate::world::World;

/// The description of the end of all faults in [`RunFrames::acts`].
pub(crate) const FAULTS_END: &str = "all faults end";

/// A change of a view gets a frame of its own, unless the last frame is younger than this.
const FRAMES_APART_MIN_S: f64 = 0.02;

/// The most of these frames, and the most views of one member about another that they may compare.
const EXTRA_FRAMES_MAX: usize = 2_000;
const EXTRA_PAIRS_MAX: usize = 10_000_000;

/// Ejections that follow more closely share a mark.
const EJECTION_MARKS_APART: Duration = Duration::from_millis(250);

/// The course of a run as a series of frames, for the chart in the HTML report. Each frame shows how many members count
/// each host as present.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct RunFrames {
    /// When each frame was taken, in seconds since the start of the simulation.
    pub at_s: Vec<f64>,
    /// For each frame, one value per host: the percentage (0 to 100) of the other running members that count this host
    /// as present, or -1 while no process runs on it.
    pub believed: Vec<Vec<i8>>,
    /// The faults that began, their repairs, the end of all faults, and false reports: time in seconds since the
    /// start of the simulation, and description.
    pub acts: Vec<(f64, String)>,
    /// Files of 0.2.0 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lost_calls: Option<LostCallShares>,
    #[serde(skip)]
    pub(crate) seen: SeenReports,
}

/// The share of the calls that were lost, in equal parts of the timeline.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct LostCallShares {
    /// How long the timeline lasts.
    pub lasts_s: f64,
    /// A share from 0 to 1 for each part.
    pub shares: Vec<f32>,
}

/// What the frames and marks cover so far.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct SeenReports {
    changes: u64,
    ejections: u64,
    extra_frames: usize,
}

impl RunFrames {
    /// Call this after every event, so that the chart shows what is over between two samples. `changes` grows with
    /// each change of a view.
    pub(super) fn observe(&mut self, world: &World, changes: u64) {
        let Some(last_s) = self.at_s.last().copied() else { return };
        let (log, now) = (world.report_log(), world.now());
        if std::mem::replace(&mut self.seen.ejections, log.ejections()) != log.ejections() {
            self.add_act(now, "False report".to_owned(), EJECTION_MARKS_APART);
        }
        let has_room = self.seen.extra_frames < EXTRA_FRAMES_MAX.min(EXTRA_PAIRS_MAX / world.host_count().pow(2));
        if changes != self.seen.changes && has_room && seconds(now) - last_s >= FRAMES_APART_MIN_S {
            self.seen.changes = changes;
            self.seen.extra_frames += 1;
            self.add_frame(world);
        }
    }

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
        let percent = |host| (f64::from(seen[host]) / others[world.layout().of(host)] as f64 * 100.0).floor() as i8;
        self.at_s.push(seconds(world.now()));
        self.believed.push((0..ids.len()).map(|host| if ids[host].is_none() { -1 } else { percent(host) }).collect());
    }

    /// Adds a fault, a repair or the end of all faults. It is left out if one of its kind is less than `apart` earlier,
    /// so that a pause every millisecond does not fill the result.
    pub(super) fn add_act(&mut self, at: Time, what: String, apart: Duration) {
        let mut recent =
            self.acts.iter().rev().take_while(|(other, _)| (seconds(at) - other).abs() < apart.as_secs_f64());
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
