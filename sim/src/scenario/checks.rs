//! Checks a scenario before it runs: its values are within their limits, and the hosts that it names exist.

use std::fmt::Display;

use tidings_core::messaging::limits::{ANSWER_BYTES_MAX, MESSAGE_BYTES_MAX, VALUE_BYTES_MAX};
use tidings_core::records::table::{RECORDS_MAX, RECORDS_PER_OWNER_MAX};
use tidings_core::sources::{IMPORTS_MAX, parse_region};

use super::limits::{
    ALL_METADATA_BYTES_MAX, CLOCK_STEP_SECS_MAX, DELIVERIES_MAX, EFFECTS_MAX, EVERY_MIN, FACTOR_MAX,
    INSTANCE_COPIES_MAX, LASTS_MAX, METADATA_BYTES_MAX, PACKET_DELAY_MAX, REGION_HOSTS_MAX, SCENARIO_HOSTS_MAX,
    SCENARIO_REGIONS_MAX, WORKLOAD_ACTIONS_MAX,
};
use super::{Expect, ModeName, Scenario};
use crate::scenario::hosts::{HostSelector, KnownHosts};
use crate::scenario::timeline::Step;
use crate::scenario::units::{Size, Span};
use crate::world::link::{LinkConfig, Network, NetworkLinks};
use crate::world::{MessagingLoad, RegionsConfig, SIMULATED_TOPIC};

const AT_ONCE: Span = Span::from_secs(0);

/// What is wrong, and the path of the value, such as `timeline.2.every`.
pub(super) struct ScenarioMistake {
    pub(super) path: String,
    pub(super) what: String,
}

type Checked<T = ()> = Result<T, ScenarioMistake>;

/// Returns the first mistake of the scenario.
pub(super) fn check(scenario: &Scenario) -> Checked {
    check_waits(scenario)?;
    scenario.regions.as_ref().map_or(Ok(()), |regions| check_regions(scenario, regions))?;
    check_topology(scenario)?;
    check_foca(scenario)?;
    let known = check_groups(scenario)?;
    // With regions, each must be able to import all others.
    let instances_max = scenario.regions.as_ref().map_or(RECORDS_MAX, |_| IMPORTS_MAX);
    let mut load = ScenarioLoad { hosts: known.count as f64, instances_max, ..ScenarioLoad::default() };
    check_workload(scenario, &mut load)?;
    scenario.messaging.map_or(Ok(()), |messaging| check_messaging(scenario, &messaging, known.count))?;
    for (path, step) in steps(scenario) {
        check_step(scenario, &path, step)?;
        load.add_step(scenario, &known, &path, step)?;
    }
    scenario.expect.iter().enumerate().try_for_each(|(index, expect)| check_expect(&format!("expect.{index}"), expect))
}

fn steps(scenario: &Scenario) -> impl Iterator<Item = (String, &Step)> {
    scenario.timeline.iter().enumerate().map(|(index, step)| (format!("timeline.{index}"), step.get_ref()))
}

fn check_waits(Scenario { lasts, topology, settle, .. }: &Scenario) -> Checked {
    let waits = [
        ("lasts", *lasts),
        ("topology.start_within", topology.start_within),
        ("topology.join_within", topology.join_within),
        ("topology.rests", topology.rests),
        ("settle.within", settle.within),
        ("settle.stays", settle.stays),
    ];
    waits.into_iter().try_for_each(|(path, wait)| within(path, wait, AT_ONCE, LASTS_MAX))
}

fn check_topology(scenario: &Scenario) -> Checked {
    let topology = &scenario.topology;
    within("topology.nodes", topology.nodes, 1, SCENARIO_HOSTS_MAX)?;
    within("topology.seeds", topology.seeds, 1, topology.nodes)?;
    within("topology.forget_faster", topology.forget_faster, 0, FACTOR_MAX)?;
    let network = scenario.network();
    check_link("topology.link", &network.base)?;
    for (index, pair) in topology.pairs.iter().enumerate() {
        check_link(&format!("topology.pairs.{index}.link"), &pair.link)?;
    }
    network.rtt.iter().flatten().try_for_each(|rtt| within("topology.rtt", *rtt, AT_ONCE, PACKET_DELAY_MAX))?;
    NetworkLinks::new(&network).map(drop).map_err(|what| mistake("topology.rtt", what))
}

fn check_regions(scenario: &Scenario, regions: &RegionsConfig) -> Checked {
    let topology = &scenario.topology;
    let count = regions.names.len();
    if !(2..=SCENARIO_REGIONS_MAX).contains(&count) {
        return Err(mistake(
            "regions.names",
            format!("there must be 2 to {SCENARIO_REGIONS_MAX} regions, not {count}"),
        ));
    }
    check_region_names("regions.names", &regions.names, &regions.names)?;
    check_region_names("regions.failover", &regions.failover, &regions.names)?;
    if regions.rtt.len() != regions.pairs().count() {
        let pairs = regions.pairs().map(|(one, other)| format!("{} to {}", regions.names[one], regions.names[other]));
        let pairs = pairs.collect::<Vec<_>>().join(", ");
        let given = regions.rtt.len();
        return Err(mistake("regions.rtt", format!("rtt needs one round trip for each pair ({pairs}), not {given}")));
    }
    regions.rtt.iter().try_for_each(|rtt| within("regions.rtt", *rtt, AT_ONCE, PACKET_DELAY_MAX))?;
    within("regions.gateways", regions.gateways, 1, SCENARIO_REGIONS_MAX)?;
    let least = regions.gateways.max(topology.seeds).saturating_mul(count);
    if topology.nodes < least {
        let what = format!("the gateways and seeds of {count} regions need {least} nodes, not {}", topology.nodes);
        return Err(mistake("topology.nodes", what));
    }
    at_most("topology.nodes", "hosts in regions", topology.nodes as f64, REGION_HOSTS_MAX)?;
    if topology.zones.is_some() || topology.rtt.is_some() || !topology.network.network().zones.is_empty() {
        let what = "the regions are the zones, so [topology] must have no zones, no rtt and no network with zones";
        return Err(mistake("regions", what));
    }
    if scenario.mode == ModeName::Foca {
        return Err(mistake("mode", "plain foca has no gateways: remove mode or [regions]"));
    }
    Ok(())
}

fn check_region_names(path: &str, names: &[String], known: &[String]) -> Checked {
    for (index, region) in names.iter().enumerate() {
        if *parse_region(region).map_err(|what| mistake(path, what))? != **region {
            return Err(mistake(path, format!("write the region {region:?} in lower case, and without spaces")));
        }
        if !known.contains(region) {
            return Err(mistake(path, format!("no region {region:?}; the regions are {known:?}")));
        }
        if names[..index].contains(region) {
            return Err(mistake(path, format!("{} has {region:?} twice", name(path))));
        }
    }
    Ok(())
}

fn check_link(path: &str, link: &LinkConfig) -> Checked {
    within(&format!("{path}.delay"), link.delay.longest_named(), AT_ONCE, PACKET_DELAY_MAX)?;
    within(&format!("{path}.reorder_by"), link.reorder_by, AT_ONCE, PACKET_DELAY_MAX)?;
    NetworkLinks::new(&Network::flat(link.clone())).map(drop).map_err(|what| mistake(&format!("{path}.delay"), what))
}

fn check_foca(Scenario { foca, .. }: &Scenario) -> Checked {
    within_if_set("foca.suspicion", foca.suspicion, 0.0, f64::from(FACTOR_MAX))?;
    within_if_set("foca.indirect_probes", foca.indirect_probes, 0, FACTOR_MAX as usize)?;
    within_if_set("foca.probe_period", foca.probe_period, EVERY_MIN, PACKET_DELAY_MAX)?;
    within_if_set("foca.probe_rtt", foca.probe_rtt, EVERY_MIN, PACKET_DELAY_MAX)
}

/// Checks the hosts of pairs and groups, and returns what the steps may name.
fn check_groups(scenario: &Scenario) -> Checked<KnownHosts> {
    let mut known = KnownHosts::new(scenario.topology.nodes, scenario.network().zones);
    for (index, pair) in scenario.topology.pairs.iter().enumerate() {
        for (key, hosts) in [("from", &pair.from), ("to", &pair.to)] {
            size_of(scenario, &known, &format!("topology.pairs.{index}.{key}"), hosts)?;
        }
    }
    for (name, hosts) in &scenario.groups {
        let size = size_of(scenario, &known, &format!("groups.{name}"), hosts).map_err(|error| {
            let order = "a group can name only groups that come before it in the alphabet";
            if error.what.starts_with("no group") {
                mistake(&error.path, format!("{}; {order}", error.what))
            } else {
                error
            }
        })?;
        known.groups.insert(name.clone(), size);
    }
    let hosts_max = scenario.regions.as_ref().map_or(SCENARIO_HOSTS_MAX, |_| REGION_HOSTS_MAX);
    for (path, step) in steps(scenario) {
        let hosts = known.count as f64 + step.join.unwrap_or(0) as f64 * step.times_within(scenario.lasts);
        at_most(&format!("{path}.join"), "hosts", hosts, hosts_max)?;
        known.count = hosts as usize;
    }
    Ok(known)
}

/// The largest number of hosts that `hosts` can choose.
fn size_of(scenario: &Scenario, known: &KnownHosts, path: &str, hosts: &HostSelector) -> Checked<usize> {
    match hosts.size_max(known) {
        // The reduction of a random scenario removes hosts. A run skips the steps that name them.
        Err(_) if scenario.drawn => Ok(0),
        size => size.map_err(|what| mistake(path, what)),
    }
}

fn check_workload(scenario: &Scenario, load: &mut ScenarioLoad) -> Checked {
    let workload = &scenario.workload;
    let secs = scenario.lasts.0.as_secs_f64();
    if workload.readers > scenario.topology.nodes {
        let nodes = scenario.topology.nodes;
        let readers = workload.readers;
        let what = format!("workload.readers must be at most {nodes}, the number of nodes, not {readers}");
        return Err(mistake("workload.readers", what));
    }
    within("workload.instances", workload.instances, 0, RECORDS_PER_OWNER_MAX - 1)?;
    within("workload.record_bytes", workload.record_bytes, Size(0), METADATA_BYTES_MAX)?;
    let mut actions = 0.0;
    for (path, per_s) in [
        ("workload.changes_per_s", workload.changes_per_s),
        ("workload.registrations_per_s", workload.registrations_per_s),
        ("workload.withdrawals_per_s", workload.withdrawals_per_s),
        ("workload.lookups_per_s", workload.lookups_per_s),
    ] {
        within(path, per_s, 0.0, WORKLOAD_ACTIONS_MAX as f64)?;
        actions += per_s * secs;
        at_most(path, "actions of the workload", actions, WORKLOAD_ACTIONS_MAX)?;
    }
    load.add_instances("workload.instances", load.hosts * workload.instances as f64, workload.record_bytes)?;
    load.add_instances("workload.registrations_per_s", workload.registrations_per_s * secs, workload.record_bytes)
}

fn check_messaging(scenario: &Scenario, load: &MessagingLoad, hosts: usize) -> Checked {
    if scenario.mode != ModeName::Tidings || scenario.regions.is_some() {
        return Err(mistake(
            "messaging",
            "[messaging] needs one cluster of tidings, without foca or [regions]".to_owned(),
        ));
    }
    within("messaging.value_bytes", load.value_bytes, Size(0), Size(VALUE_BYTES_MAX))?;
    within("messaging.message_bytes", load.message_bytes, Size(0), Size(MESSAGE_BYTES_MAX - SIMULATED_TOPIC.len()))?;
    within("messaging.answer_bytes", load.answer_bytes, Size(0), Size(ANSWER_BYTES_MAX))?;
    let mut actions = 0.0;
    for (_, key, per_s) in load.rates() {
        let path = format!("messaging.{key}");
        within(&path, per_s, 0.0, WORKLOAD_ACTIONS_MAX as f64)?;
        actions += per_s * scenario.lasts.0.as_secs_f64();
        at_most(&path, "values, messages and queries", actions, WORKLOAD_ACTIONS_MAX)?;
        at_most(&path, "deliveries of values, messages and queries", actions * hosts as f64, DELIVERIES_MAX)?;
    }
    Ok(())
}

fn check_step(scenario: &Scenario, path: &str, step: &Step) -> Checked {
    let at = |key: &str| format!("{path}.{key}");
    within_if_set(&at("every"), step.every, EVERY_MIN, LASTS_MAX)?;
    within_if_set(&at("times"), step.times, 1, u32::MAX)?;
    step.check(scenario).map_err(|what| mistake(path, what))?;
    within_if_set(&at("settle_within"), step.settle_within, AT_ONCE, LASTS_MAX)?;
    within_if_set(&at("slow.by"), step.slow.as_ref().map(|slow| slow.by), AT_ONCE, PACKET_DELAY_MAX)?;
    within_if_set(&at("reroute.by"), step.reroute.as_ref().map(|way| way.by), AT_ONCE, PACKET_DELAY_MAX)?;
    let rate = step.clock_rate.as_ref().map(|clock| clock.rate);
    let factor = f64::from(FACTOR_MAX);
    within_if_set(&at("clock_rate.rate"), rate, 1.0 / factor, factor)?;
    let by_secs = step.clock_step.as_ref().map(|clock| clock.by_secs);
    within_if_set(&at("clock_step.by_secs"), by_secs, -CLOCK_STEP_SECS_MAX, CLOCK_STEP_SECS_MAX)?;
    let register = step.register.as_ref();
    within_if_set(&at("register.count"), register.map(|register| register.count), 0, RECORDS_PER_OWNER_MAX - 1)?;
    within_if_set(&at("register.bytes"), register.map(|register| register.bytes), Size(0), METADATA_BYTES_MAX)
}

fn check_expect(path: &str, Expect { figure, at_most, at_least, .. }: &Expect) -> Checked {
    match (*at_least, *at_most) {
        (None, None) => {
            Err(mistake(&format!("{path}.figure"), format!("{figure} has no limit: add at_most or at_least")))
        }
        (Some(least), Some(most)) if least > most => {
            Err(mistake(path, format!("{figure} cannot be at least {least} and at most {most}")))
        }
        (least, most) if least.into_iter().chain(most).any(f64::is_nan) => {
            Err(mistake(path, format!("the limit of {figure} must be a number, not nan")))
        }
        _ => Ok(()),
    }
}

/// Upper bounds of what a run keeps in memory. They are floats, so that no product overflows.
#[derive(Default)]
struct ScenarioLoad {
    hosts: f64,
    effects: f64,
    instances: f64,
    instances_max: usize,
    metadata_bytes: f64,
}

impl ScenarioLoad {
    fn add_step(&mut self, scenario: &Scenario, known: &KnownHosts, path: &str, step: &Step) -> Checked {
        let path = format!("{path}.{}", step.acts()[0]);
        let times = step.times_within(scenario.lasts);
        let sizes = step.selectors().into_iter().map(|hosts| Ok(size_of(scenario, known, &path, &hosts)? as f64));
        let sizes: Vec<f64> = sizes.collect::<Checked<_>>()?;
        let affected: f64 = if let Some(churn) = &step.churn {
            churn.per_min.0 * self.hosts * step.lasts.unwrap_or(scenario.lasts).0.as_secs_f64() / 60.0
        } else if step.cut.is_some() || step.reroute.is_some() {
            sizes.iter().product()
        } else {
            sizes.iter().sum()
        };
        self.effects += affected.max(1.0) * times;
        at_most(&path, "effects of steps on a host or a link", self.effects, EFFECTS_MAX)?;
        let Some(register) = &step.register else { return Ok(()) };
        self.add_instances(&path, affected * times * register.count as f64, register.bytes)
    }

    fn add_instances(&mut self, path: &str, count: f64, each: Size) -> Checked {
        self.instances += count;
        self.metadata_bytes += count * each.0 as f64;
        at_most(path, "instances", self.instances, self.instances_max)?;
        at_most(path, "copies of instances, one on each host", self.instances * self.hosts, INSTANCE_COPIES_MAX)?;
        at_most(path, "bytes of metadata", self.metadata_bytes, ALL_METADATA_BYTES_MAX.0)
    }
}

/// Checks a sum to which the value at `path` has added.
fn at_most(path: &str, things: &str, sum: f64, most: usize) -> Checked {
    if sum <= most as f64 {
        return Ok(());
    }
    Err(mistake(path, format!("with {} there are {sum:.0} {things}; the limit is {most}", name(path))))
}

fn within<T: PartialOrd + Display>(path: &str, value: T, least: T, most: T) -> Checked {
    if value >= least && value <= most {
        return Ok(());
    }
    Err(mistake(path, format!("{} must be {least} to {most}, not {value}", name(path))))
}

fn within_if_set<T: PartialOrd + Display>(path: &str, value: Option<T>, least: T, most: T) -> Checked {
    value.map_or(Ok(()), |value| within(path, value, least, most))
}

fn name(path: &str) -> &str {
    path.rsplit('.').next().unwrap_or(path)
}

fn mistake(path: &str, what: impl Into<String>) -> ScenarioMistake {
    ScenarioMistake { path: path.to_owned(), what: what.into() }
}
