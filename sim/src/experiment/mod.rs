//! Experiments: each changes or breaks something in a simulated cluster, measures the effect, and compares it with
//! targets.

pub mod compare;
mod estimates;
mod identities;
mod messaging;
pub mod oracle;
pub mod report;
mod start;

use std::fmt;
use std::time::Duration;

use rand::RngExt;
use rand::seq::SliceRandom;
use tidings_core::records::{Endpoint, Instance, Key};
use tidings_core::time::Time;

use crate::world::check;
use crate::world::link::Preset;
use crate::world::{HostIndex, HostTraffic, World, WorldConfig};
pub(crate) use estimates::estimate_accuracy;
use start::start_nodes;

/// A measurement in a simulated cluster, with its targets.
#[derive(Clone, Copy, Debug)]
pub struct Experiment {
    /// The name on the command line.
    pub name: &'static str,
    /// What is done and measured, in a sentence.
    pub about: &'static str,
    /// The default number of nodes.
    pub nodes: usize,
    /// Runs the experiment in a fresh world with this number of nodes. An error says which check failed.
    pub run: fn(&mut World, usize) -> Result<Vec<Measurement>, String>,
    /// Limits for the measured values, over all seeds.
    pub targets: &'static [MeasurementLimit],
    /// Whether each seed runs twice, to check that both runs have the same hash.
    pub is_run_twice: bool,
}

/// Options that change the world of an experiment.
#[derive(Clone, Copy, Default, Debug)]
pub struct ExperimentOptions {
    /// Number of nodes, in place of the experiment's default.
    pub nodes: Option<usize>,
    /// The network. `None`: a data centre. With some networks, all hosts also share the processors of one machine.
    pub network: Option<Preset>,
}

impl ExperimentOptions {
    /// Creates a world with these options, without hosts. `seed` determines all random choices in the world.
    pub fn world(&self, seed: u64) -> World {
        let config = WorldConfig::new(seed);
        World::new(match self.network {
            Some(preset) => WorldConfig { network: preset.network(), machine: preset.machine(), ..config },
            None => config,
        })
    }
}

/// Formats the options as they are written on the command line of `tidings-sim experiment`.
impl fmt::Display for ExperimentOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(nodes) = self.nodes {
            write!(f, " --nodes {nodes}")?;
        }
        self.network.map_or(Ok(()), |network| write!(f, " --network {}", network.name()))
    }
}

/// A measured value. Its name ends in its unit.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Measurement {
    /// The name of the measurement.
    pub name: &'static str,
    /// The value, in the unit with which the name ends.
    pub value: f64,
}

/// An upper limit for a measured value.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct MeasurementLimit {
    /// The name of the measurement.
    pub figure: &'static str,
    /// Which of the values over all seeds must meet the limit: 0.5 is the median, 1.0 the largest value.
    pub quantile: f64,
    /// The limit. The value may be equal to it.
    pub at_most: f64,
}

/// All experiments, in the order in which `tidings-sim experiment all` runs them.
pub const ALL: &[Experiment] = &[
    Experiment {
        name: "join",
        about: "nodes start within half a second and join through one: time until all views are complete",
        nodes: 50,
        run: join,
        targets: &[worst("joined_ms", 1_500.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "converge",
        about: "nodes change records at 10 % and at 30 % loss: time from the last change until all views are equal",
        nodes: 40,
        run: converge,
        targets: &[worst("equal_at_10_percent_ms", 5_000.0), worst("equal_at_30_percent_ms", 15_000.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "late-joiner",
        about: "one more node joins 60 s after all registrations: time until it knows every record",
        nodes: 50,
        run: late_joiner,
        targets: &[worst("knows_all_ms", 1_000.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "split",
        about: "half of the nodes are cut off for 60 s, then for 10 min, with changes on both sides: time after \
                that until all views are equal",
        nodes: 40,
        run: |world, nodes| split(world, nodes, &[Duration::from_secs(60), Duration::from_secs(600)]),
        targets: &[worst("healed_ms", 10_000.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "idle",
        about: "no change for 5 min: traffic of a member",
        nodes: 50,
        run: |world, nodes| idle(world, nodes, Duration::from_secs(300)),
        targets: &[worst("packets_per_s", 2.9), worst("bytes_per_s", 300.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "change",
        about: "one of the nodes changes a tag, ten times: time until the last node has it, and traffic",
        nodes: 50,
        run: |world, nodes| change(world, nodes, 10),
        targets: &[
            MeasurementLimit { figure: "last_sees_ms", quantile: 0.5, at_most: 30.0 },
            MeasurementLimit { figure: "last_sees_ms", quantile: 0.99, at_most: 100.0 },
            worst("datagrams_per_member", 5.0),
        ],
        is_run_twice: false,
    },
    Experiment {
        name: "leave",
        about: "five of the nodes leave, one after another: time until no other node lists their instances",
        nodes: 20,
        run: |world, nodes| leave(world, nodes, 5),
        targets: &[MeasurementLimit { figure: "dropped_ms", quantile: 0.99, at_most: 150.0 }],
        is_run_twice: false,
    },
    Experiment {
        name: "crash",
        about: "one of the nodes crashes, ten times: time until the first and the last of the others report it",
        nodes: 20,
        run: |world, nodes| crash(world, nodes, 10),
        targets: &[],
        is_run_twice: false,
    },
    Experiment {
        name: "estimate",
        about: "crashes and idle minutes with each profile, in a network that it is made for: difference from the \
                estimates",
        nodes: 50,
        run: estimate_accuracy,
        targets: &[
            MeasurementLimit { figure: "lan_detect_off_percent", quantile: 0.5, at_most: 15.0 },
            MeasurementLimit { figure: "wan_detect_off_percent", quantile: 0.5, at_most: 20.0 },
            MeasurementLimit { figure: "local_detect_off_percent", quantile: 0.5, at_most: 15.0 },
            worst("lan_over_worst_percent", 10.0),
            // The network of this profile loses one packet in a thousand. If a lost packet contained a status update,
            // the detection of a crash takes a second longer.
            MeasurementLimit { figure: "wan_over_worst_percent", quantile: 0.5, at_most: 10.0 },
            worst("local_over_worst_percent", 10.0),
            worst("lan_bytes_off_percent", 10.0),
            worst("wan_bytes_off_percent", 20.0),
            worst("local_bytes_off_percent", 10.0),
        ],
        is_run_twice: false,
    },
    Experiment {
        name: "restart",
        about: "one of the nodes crashes and starts again, ten times with its data directory and ten times without: \
                time until all views are equal and true",
        nodes: 20,
        run: |world, nodes| restart(world, nodes, 10),
        targets: &[worst("restarted_ms", 2_000.0), worst("replaced_ms", 2_000.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "hostile",
        about: "three members with the identity service/web tell every lie: no view may give a wrong address",
        nodes: 12,
        run: |world, nodes| identities::hostile(world, nodes, None),
        targets: &[
            worst("healthy_missing_percent", 1.0),
            worst("dead_offered_ms", 10_000.0),
            worst("revoked_listed_ms", 1_000.0),
        ],
        is_run_twice: false,
    },
    Experiment {
        name: "revocation",
        about: "an identity is revoked while one member is away: time until no view lists its members",
        nodes: 50,
        run: identities::revocation,
        targets: &[
            worst("revoked_listed_ms", 1_000.0),
            worst("rejoined_listed_ms", 0.0),
            worst("healthy_missing_percent", 0.0),
            worst("returned_learns_ms", 3_000.0),
        ],
        is_run_twice: false,
    },
    Experiment {
        name: "rule-faults",
        about: "certificates expire, clocks are wrong, the root changes, and rules cross in a partition: time after \
                its end until each member has the same rules, or reports that it has not",
        nodes: 10,
        run: identities::rule_faults::run,
        targets: &[worst("rules_settled_ms", 10_000.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "messaging",
        about: "values, messages and queries under loss, cuts, pauses, restarts and small bounds: a model checks that \
                no message comes twice, out of order, or is missing without a notice, that notices are prompt and \
                needed, and that no handler runs twice",
        nodes: 8,
        run: messaging::random_trial,
        targets: &[],
        is_run_twice: false,
    },
    Experiment {
        name: "callers-view",
        about: "an agent asks all members about their calls, in two rounds: the time until it has all answers",
        nodes: 100,
        run: messaging::callers_view,
        targets: &[worst("view_ms", 2_000.0), worst("answers_timed_out", 0.0), worst("ejections", 0.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "large-query",
        about: "one member asks all others, and each answers with 4 KiB: the time until it has all answers, and the \
                most datagrams that any member gets within 10 ms",
        nodes: 100,
        run: messaging::large_query,
        targets: &[worst("answers_timed_out", 0.0), worst("datagrams_in_worst_10_ms", 120.0), worst("ejections", 0.0)],
        is_run_twice: false,
    },
    Experiment {
        name: "determinism",
        about: "loss, partitions, crashes, restarts, leaves and changes: two runs with a seed must have the same hash",
        nodes: 20,
        run: |world, nodes| random_faults(world, nodes, Duration::from_secs(60)),
        targets: &[],
        is_run_twice: true,
    },
];

/// The experiment with this name. `all` gives all experiments.
///
/// # Errors
/// If there is no experiment with this name. The error lists the names of all experiments.
pub fn named(name: &str) -> Result<Vec<&'static Experiment>, String> {
    let chosen: Vec<_> = ALL.iter().filter(|experiment| name == "all" || experiment.name == name).collect();
    if chosen.is_empty() {
        let names: Vec<&str> = ALL.iter().map(|experiment| experiment.name).collect();
        return Err(format!("no experiment {name:?}; there are {}, all", names.join(", ")));
    }
    Ok(chosen)
}

/// How long an experiment waits at most until the views are right again, which should take one to ten seconds. The
/// limit is much higher, so that the delay is measured even if it is too long.
const WAIT_MAX: Duration = Duration::from_secs(120);

const fn worst(figure: &'static str, at_most: f64) -> MeasurementLimit {
    MeasurementLimit { figure, quantile: 1.0, at_most }
}

/// Starts `nodes` nodes within half a second, each with one instance, and waits until all views are equal and true. If
/// all hosts share a [`Machine`](crate::world::Machine), the nodes start as fast as this machine can start them.
///
/// Returns `joined_ms`, the time from the start of the last node until all views are equal and true.
///
/// # Errors
/// The error says what is wrong with the views after two minutes.
pub fn join(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let last = start_nodes(world, nodes)?;
    settle(world)?;
    Ok(vec![since("joined_ms", last, world.events_processed_at())])
}

/// Waits until a command of a program has reached its node. This takes simulated time only if all hosts share a
/// machine.
fn wait_for_command(world: &mut World) {
    let asked = world.occupy(|machine| machine.event + machine.input);
    world.run_until(asked);
}

/// Changes records at 10 % and at 30 % packet loss.
///
/// Returns `equal_at_10_percent_ms` and `equal_at_30_percent_ms`, the times from the last change until all views are
/// equal and true.
///
/// # Errors
/// The error says what is wrong with the views after two minutes, or that no datagram was lost.
pub fn converge(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    let mut figures = join(world, nodes)?;
    for (loss, name) in [(0.1, "equal_at_10_percent_ms"), (0.3, "equal_at_30_percent_ms")] {
        let lost = world.fates().lost;
        world.set_loss(loss);
        world.run_for(Duration::from_secs(5));
        let hosts: Vec<HostIndex> = (0..nodes).collect();
        changes(world, &hosts, nodes / 2, Duration::from_secs(2))?;
        let last = world.now();
        figures.push(since(name, last, settle(world)?));
        if world.fates().lost == lost {
            return Err(format!("no datagram was lost at a loss of {loss}"));
        }
    }
    Ok(figures)
}

/// Lets one more node join a cluster of `nodes` nodes. It joins a minute after the others, when they no longer send
/// rumors about their records.
///
/// Returns `knows_all_ms`, the time from the start of the new node until it lists every record of the others, and
/// `settled_ms`, the time from the same start until all nodes list the record of the new node.
///
/// # Errors
/// The error says what is wrong with the views after two minutes.
pub fn late_joiner(world: &mut World, nodes: usize) -> Result<Vec<Measurement>, String> {
    join(world, nodes)?;
    world.run_for(Duration::from_secs(60));
    let records = world.ground_truth().registered_records();
    let start = world.now();
    let late = world.add_node(&[0]);
    let knows_all = world.run_until_cond(WAIT_MAX, |world| {
        let Some(node) = world.node(late) else { return false };
        node.digest().live_records >= records.len() && {
            let listed = node.live_records();
            records.iter().all(|(owner, key)| listed.iter().any(|(o, k, _)| (o, k) == (owner, key)))
        }
    });
    let knows_all = knows_all.ok_or_else(|| unsettled(world))?;
    register(world, late, "main", "v1")?;
    let settled = settle(world)?;
    Ok(vec![since("knows_all_ms", start, knows_all), since("settled_ms", start, settled)])
}

/// Partitions the network into two random halves, once for each of `spans`, while programs on both sides change their
/// records.
///
/// Returns `healed_ms` for each partition: the time from the end of the partition until all views are equal and true.
///
/// # Errors
/// The error says what is wrong with the views after two minutes, or that the partition had no effect.
pub fn split(world: &mut World, nodes: usize, spans: &[Duration]) -> Result<Vec<Measurement>, String> {
    join(world, nodes)?;
    let mut figures = Vec::new();
    for &span in spans {
        world.run_for(Duration::from_secs(5));
        let mut hosts: Vec<HostIndex> = (0..nodes).collect();
        hosts.shuffle(world.rng());
        let (one, other) = hosts.split_at(nodes / 2);
        let cut = world.fates().cut;
        let healed = world.now() + span;
        world.partition(&[one.to_vec(), other.to_vec()]);
        for side in [one, other] {
            changes(world, side, nodes / 2, span / 3)?;
        }
        world.run_until(healed);
        if world.fates().cut == cut || check::views_agree(world) {
            return Err(format!("a partition of {span:?} had no effect"));
        }
        world.heal();
        figures.push(since("healed_ms", healed, settle(world)?));
    }
    Ok(figures)
}

/// Measures the traffic of `nodes` nodes for `span` while nothing changes.
///
/// Returns `packets_per_s` and `bytes_per_s` (UDP payload; the traffic of QUIC is estimated) of the average member and
/// of the busiest one.
///
/// # Errors
/// The error says what is wrong with the views before or after the measurement.
pub fn idle(world: &mut World, nodes: usize, span: Duration) -> Result<Vec<Measurement>, String> {
    join(world, nodes)?;
    world.run_for(Duration::from_secs(30));
    let before: Vec<_> = (0..nodes).map(|host| world.traffic_of(host)).collect();
    world.run_for(span);
    check::settled(world)?;
    let sent: Vec<_> = before.into_iter().enumerate().map(|(host, before)| world.traffic_of(host) - before).collect();
    let rate = |count: u64| count as f64 / span.as_secs_f64();
    let mean = |total: u64| rate(total) / nodes as f64;
    Ok(vec![
        Measurement { name: "packets_per_s", value: mean(sent.iter().map(HostTraffic::packets).sum()) },
        Measurement { name: "bytes_per_s", value: mean(sent.iter().map(HostTraffic::bytes).sum()) },
        Measurement { name: "streams_per_min", value: mean(sent.iter().map(|sent| sent.streams).sum()) * 60.0 },
        Measurement {
            name: "busiest_packets_per_s",
            value: rate(sent.iter().map(HostTraffic::packets).max().unwrap_or(0)),
        },
        Measurement {
            name: "busiest_bytes_per_s",
            value: rate(sent.iter().map(HostTraffic::bytes).max().unwrap_or(0)),
        },
    ])
}

/// Changes a tag of a random node's instance, `trials` times, and follows each change.
///
/// Returns for each change `last_sees_ms`, the time until the last node has the change. Also returns how many datagrams
/// and streams carried the change until ten seconds later: datagrams of the average member and of the busiest one, and
/// streams of all members together.
///
/// # Errors
/// The error says what is wrong with the views after two minutes.
pub fn change(world: &mut World, nodes: usize, trials: usize) -> Result<Vec<Measurement>, String> {
    /// How long the traffic of a change is counted after the last node has the change. This is long enough for the
    /// repetitions of a rumor and for anti-entropy.
    const FOLLOWED: Duration = Duration::from_secs(10);
    join(world, nodes)?;
    let mut figures = Vec::new();
    for trial in 0..trials {
        // The pause is random, so that the changes do not always come at the same moment between two wake-ups of the
        // nodes.
        let pause = world.rng().random_range(Duration::from_secs(2)..Duration::from_secs(4));
        world.run_for(pause);
        let host = world.rng().random_range(0..nodes);
        let tag = format!("marker-of-trial-{trial:06}");
        world.set_marker(Some(tag.clone().into_bytes()));
        let before: Vec<_> = (0..nodes).map(|host| world.traffic_of(host)).collect();
        let begin = world.now();
        wait_for_command(world);
        register(world, host, "main", &tag)?;
        world.run_until_cond(WAIT_MAX, check::views_agree).ok_or_else(|| unsettled(world))?;
        let seen = world.events_processed_at();
        world.run_until(seen + FOLLOWED);
        check::settled(world)?;
        let sent: Vec<_> = (0..nodes).map(|host| world.traffic_of(host) - before[host]).collect();
        let datagrams: u64 = sent.iter().map(|sent| sent.marked_datagrams).sum();
        let streams: u64 = sent.iter().map(|sent| sent.marked_streams).sum();
        if datagrams + streams == 0 {
            return Err("no datagram or stream contained the marker: are records still sent as clear text?".to_owned());
        }
        figures.extend([
            since("last_sees_ms", begin, seen),
            Measurement { name: "datagrams_per_member", value: datagrams as f64 / nodes as f64 },
            Measurement {
                name: "datagrams_of_busiest",
                value: sent.iter().map(|sent| sent.marked_datagrams).max().unwrap_or(0) as f64,
            },
            Measurement { name: "streams", value: streams as f64 },
        ]);
    }
    world.set_marker(None);
    Ok(figures)
}

/// Lets `leavers` nodes leave, one after another.
///
/// Returns `dropped_ms` for each node that leaves: the time until no other node lists a record of that node.
///
/// # Errors
/// The error says what is wrong with the views after two minutes, or that a node refused to leave.
pub fn leave(world: &mut World, nodes: usize, leavers: usize) -> Result<Vec<Measurement>, String> {
    join(world, nodes)?;
    let mut figures = Vec::new();
    // Host 0, through which the others joined, leaves first. The others must not depend on it.
    for leaver in 0..leavers {
        let pause = world.rng().random_range(Duration::from_secs(2)..Duration::from_secs(4));
        world.run_for(pause);
        let id = world.node(leaver).expect("each leaves once").peer().id;
        let begin = world.now();
        wait_for_command(world);
        world.leave(leaver).map_err(|error| format!("host {leaver} cannot leave: {error}"))?;
        let mut asked = None;
        let dropped = world.run_until_cond(WAIT_MAX, |world| {
            asked.replace(world.view_changes()) != Some(world.view_changes())
                && world.running().all(|(_, node)| node.live_records().iter().all(|(owner, ..)| owner.id != id))
        });
        dropped.ok_or_else(|| unsettled(world))?;
        figures.push(since("dropped_ms", begin, world.events_processed_at()));
        settle(world)?;
    }
    Ok(figures)
}

/// Crashes a random node, `trials` times. After each crash, a new member starts at the same address.
///
/// Returns for each crash `first_tells_ms` and `last_tells_ms`, the times until the first and until the last of the
/// other nodes reported to its program that the node is unreachable.
///
/// # Errors
/// The error says what is wrong with the views after two minutes, or that a running node was reported as unreachable.
pub fn crash(world: &mut World, nodes: usize, trials: usize) -> Result<Vec<Measurement>, String> {
    join(world, nodes)?;
    let mut figures = Vec::new();
    for _ in 0..trials {
        // The pause is random, so that the crashes do not always come at the same moment between two wake-ups of the
        // nodes.
        let pause = world.rng().random_range(Duration::from_secs(3)..Duration::from_secs(5));
        world.run_for(pause);
        // Host 0 never crashes, because new members join through it.
        let host = world.rng().random_range(1..nodes);
        let begin = world.now();
        world.crash(host);
        let newest = |world: &World| world.report_log().losses().last().and_then(|loss| loss.first.zip(loss.last));
        let told = world.run_until_cond(WAIT_MAX, |world| newest(world).is_some()).and_then(|_| newest(world));
        let (first, last) =
            told.ok_or_else(|| format!("not all nodes reported the crash of host {host} within {WAIT_MAX:?}"))?;
        figures.extend([since("first_tells_ms", begin, first), since("last_tells_ms", begin, last)]);
        world.replace(host);
        register(world, host, "main", "again")?;
        settle(world)?;
    }
    match world.report_log().downs().wrong {
        0 => Ok(figures),
        wrong => Err(format!("a running node was reported as unreachable {wrong} times")),
    }
}

/// Crashes a node and starts it again, `rounds` times with its data directory and `rounds` times without.
///
/// Returns `restarted_ms` (with the data directory) and `replaced_ms` (without): the times from the new start until all
/// views are equal and true.
///
/// # Errors
/// The error says what is wrong with the views after two minutes.
pub fn restart(world: &mut World, nodes: usize, rounds: usize) -> Result<Vec<Measurement>, String> {
    join(world, nodes)?;
    let mut figures = Vec::new();
    for round in 0..2 * rounds {
        let host = nodes - 1;
        world.crash(host);
        let pause = world.rng().random_range(Duration::from_millis(50)..Duration::from_secs(3));
        world.run_for(pause);
        let begin = world.now();
        let name = if round % 2 == 0 {
            world.restart(host);
            "restarted_ms"
        } else {
            world.replace(host);
            "replaced_ms"
        };
        register(world, host, "main", "again")?;
        figures.push(since(name, begin, settle(world)?));
    }
    Ok(figures)
}

/// Injects random faults and changes for `span`. Only the invariants are checked.
///
/// Returns counters which show that the faults had effects.
///
/// # Errors
/// If no datagram was lost, or none was stopped by a partition or a cut.
pub fn random_faults(world: &mut World, nodes: usize, span: Duration) -> Result<Vec<Measurement>, String> {
    let end = world.now() + span;
    for _ in 0..nodes {
        let seeds: &[HostIndex] = if world.host_count() == 0 { &[] } else { &[0] };
        let host = world.add_node(seeds);
        register(world, host, "main", "v1")?;
    }
    world.set_loss(0.1);
    while world.now() < end {
        let pause = world.rng().random_range(Duration::ZERO..Duration::from_secs(2));
        world.run_for(pause);
        let host = world.rng().random_range(0..nodes);
        let other = world.rng().random_range(0..nodes);
        match (world.rng().random_range(0..10), world.node(host).is_some()) {
            (0, _) => {
                let mut hosts: Vec<HostIndex> = (0..nodes).collect();
                hosts.shuffle(world.rng());
                world.partition(&[hosts[..nodes / 3].to_vec(), hosts[nodes / 3..nodes / 2].to_vec()]);
            }
            (1, _) => world.cut(host, other),
            (2 | 3, _) => world.heal(),
            (4, true) => world.crash(host),
            (5, true) if world.running().any(|(running, _)| running == host) => {
                world.leave(host).map_err(|error| format!("host {host} cannot leave: {error}"))?;
            }
            (0..8, false) => world.restart(host),
            (8.., false) => world.replace(host),
            _ => changes(world, &[host], 1, Duration::ZERO)?,
        }
    }
    let fates = world.fates();
    if fates.lost == 0 || fates.cut == 0 {
        return Err(format!("the faults had no effect: {fates:?}"));
    }
    Ok(vec![
        Measurement { name: "datagrams_lost", value: fates.lost as f64 },
        Measurement { name: "datagrams_cut", value: fates.cut as f64 },
        Measurement { name: "view_changes", value: world.view_changes() as f64 },
    ])
}

/// Makes `count` changes at random moments within `span`, each on a random host of `hosts`. If no process runs on that
/// host, the change is skipped. Half of the changes set a new tag on an instance, the others register one more instance
/// or withdraw one.
fn changes(world: &mut World, hosts: &[HostIndex], count: usize, span: Duration) -> Result<(), String> {
    let begin = world.now();
    let mut moments: Vec<Duration> = (0..count).map(|_| world.rng().random_range(Duration::ZERO..=span)).collect();
    moments.sort_unstable();
    for moment in moments {
        world.run_until(begin + moment);
        let host = hosts[world.rng().random_range(0..hosts.len())];
        if !world.running().any(|(running, _)| running == host) {
            continue;
        }
        let kind = world.rng().random_range(0..4);
        let serial: u32 = world.rng().random();
        let registered: Vec<Key> = world.registered(host).cloned().collect();
        match registered.first() {
            Some(key) if kind == 0 => {
                world.withdraw(host, key).map_err(|error| format!("host {host} cannot withdraw {key}: {error}"))?;
            }
            Some(_) if kind > 1 => register(world, host, "main", &format!("v{serial}"))?,
            _ => register(world, host, &format!("more-{serial}"), "v1")?,
        }
    }
    Ok(())
}

/// Registers the instance `name` of `host`, with one tag.
fn register(world: &mut World, host: HostIndex, name: &str, tag: &str) -> Result<(), String> {
    let address: Endpoint = std::net::SocketAddr::from(([10, 1, 0, 1], 8_080)).into();
    let mut instance = Instance::new(name, address).map_err(|error| format!("instance {name}: {error}"))?;
    instance.id = Key::from(format!("{name}@n{host}").as_str());
    instance.tags = [tag.into()].into();
    world.register(host, instance).map_err(|error| format!("host {host} cannot register {name}: {error}"))
}

fn settle(world: &mut World) -> Result<Time, String> {
    world.run_until_settled(WAIT_MAX).ok_or_else(|| unsettled(world))
}

fn unsettled(world: &World) -> String {
    let what = check::settled(world).err().unwrap_or_else(|| "another condition is not met".to_owned());
    format!("not finished within {WAIT_MAX:?}: {what}")
}

fn since(name: &'static str, begin: Time, end: Time) -> Measurement {
    Measurement { name, value: end.since(begin).as_secs_f64() * 1_000.0 }
}
