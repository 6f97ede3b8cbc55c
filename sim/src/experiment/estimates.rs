//! The experiment `estimate`: compares measurements with the estimates that tidings derives from its settings.

use std::time::Duration;

use rand::RngExt;
use tidings_core::settings::estimate::{Conditions, Estimate};
use tidings_core::settings::profile::Profile;
use tidings_core::wire::SEAL_BYTES;

use super::{Measurement, crash, idle};
use crate::world::link::Preset;
use crate::world::{HostSoftware, World, WorldConfig};

/// Number of crashes from which the detection time is measured.
const CRASHES: usize = 20;

/// A profile, a network for which the profile is made, and the names of the measurements.
struct ProfileTrial {
    profile: Profile,
    preset: Preset,
    detect_off: &'static str,
    over_worst: &'static str,
    bytes_off: &'static str,
}

const TRIALS: [ProfileTrial; 3] = [
    ProfileTrial {
        profile: Profile::Lan,
        preset: Preset::Lan,
        detect_off: "lan_detect_off_percent",
        over_worst: "lan_over_worst_percent",
        bytes_off: "lan_bytes_off_percent",
    },
    ProfileTrial {
        profile: Profile::Wan,
        preset: Preset::Wan5,
        detect_off: "wan_detect_off_percent",
        over_worst: "wan_over_worst_percent",
        bytes_off: "wan_bytes_off_percent",
    },
    // The hosts do not share the machine of this preset, because the estimates do not include the time for which
    // processes wait for processors.
    ProfileTrial {
        profile: Profile::Local,
        preset: Preset::Loopback,
        detect_off: "local_detect_off_percent",
        over_worst: "local_over_worst_percent",
        bytes_off: "local_bytes_off_percent",
    },
];

/// Measures crashes and idle nodes with each profile, in a network for which the profile is made. Each measurement has
/// a world of its own, and `world` only draws the seeds of these worlds.
///
/// Returns for each profile, in percent: how far the mean detection time and the traffic of an idle member are from the
/// estimates, and by how much the slowest detection exceeds the estimated worst case.
pub(crate) fn estimate_accuracy(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let mut figures = Vec::new();
    for trial in TRIALS {
        figures.extend(trial.run(world, nodes)?);
    }
    Ok(figures)
}

impl ProfileTrial {
    fn run(&self, world: &mut World, nodes: usize) -> Result<[Measurement; 3], String> {
        let tuning = self.profile.tuning();
        let network = self.preset.network();
        let conditions = Conditions { members: nodes, rtt: Some(network.round_trip()), ..self.profile.conditions() };
        let promise = Estimate::of(&tuning, &conditions);
        let mut draw = || {
            let config = WorldConfig::new(world.rng().random());
            World::new(WorldConfig { network: network.clone(), mode: HostSoftware::Tidings(tuning.clone()), ..config })
        };
        let crashes = crash(&mut draw(), nodes, CRASHES)?;
        let told: Vec<f64> = crashes.iter().filter(|f| f.name == "last_tells_ms").map(|f| f.value).collect();
        let mean = told.iter().sum::<f64>() / told.len() as f64;
        let slowest = told.iter().copied().fold(0.0, f64::max);
        let idle = idle(&mut draw(), nodes, Duration::from_secs(300))?;
        let of = |name: &str| idle.iter().find(|figure| figure.name == name).map_or(0.0, |figure| figure.value);
        // Simulated datagrams are not sealed (encrypted), but the estimate is for sealed ones, so the bytes of the
        // seals are added.
        let sealed = of("bytes_per_s") + of("packets_per_s") * SEAL_BYTES as f64;
        let ms = |span: Duration| span.as_secs_f64() * 1e3;
        let off = |seen: f64, promised: f64| (seen / promised - 1.0) * 100.0;
        Ok([
            Measurement { name: self.detect_off, value: off(mean, ms(promise.detect_p50)).abs() },
            Measurement { name: self.over_worst, value: off(slowest, ms(promise.detect_worst)) },
            Measurement { name: self.bytes_off, value: off(sealed, promise.bytes_per_s).abs() },
        ])
    }
}
