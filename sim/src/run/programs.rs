//! The programs on the hosts of a scenario, which register, change, withdraw and look up instances.

use std::collections::BTreeSet;

use tidings_core::records::{Endpoint, Instance, Key};

use super::metrics::RunMetrics;
use crate::scenario::Workload;
use crate::world::report_log::FOLLOWED_TAG_PREFIX;
use crate::world::{HostIndex, World, check};

/// Something that a program does during the timeline.
#[derive(Clone, Copy, Debug)]
pub(super) enum ProgramAction {
    Change,
    Register,
    Withdraw,
    Lookup,
}

pub(super) struct ScenarioPrograms<'a> {
    workload: &'a Workload,
    /// The number of the last change. Each instance has the number of its change in a tag.
    serial: u64,
    lookups: u64,
    wrong_lookups: u64,
}

impl<'a> ScenarioPrograms<'a> {
    pub(super) const fn new(workload: &'a Workload) -> Self {
        Self { workload, serial: 0, lookups: 0, wrong_lookups: 0 }
    }

    /// Registers the instances that each program registers at its start (`workload.instances`). A gateway has none.
    pub(super) fn start(&mut self, host: HostIndex, world: &mut World) -> Result<(), String> {
        if world.node(host).is_none_or(|node| node.as_tidings().is_none()) || world.is_gateway(host) {
            return Ok(());
        }
        for index in 0..self.workload.instances {
            let instance = self.next_instance(&format!("s{index}@n{host}"), self.workload.record_bytes.0)?;
            register(host, instance, world)?;
        }
        Ok(())
    }

    /// Lets the program on `host` do something. Nothing happens if it has no instance to change or to withdraw.
    pub(super) fn act(&mut self, action: ProgramAction, host: HostIndex, world: &mut World) -> Result<(), String> {
        match action {
            ProgramAction::Change => self.change(host, world),
            ProgramAction::Register => self.register_another(host, self.workload.record_bytes.0, world),
            ProgramAction::Withdraw => self.withdraw_first(host, world),
            ProgramAction::Lookup => {
                self.look_up(host, world);
                Ok(())
            }
        }
    }

    /// Changes the first instance of a program, and follows the change until all members have it.
    fn change(&mut self, host: HostIndex, world: &mut World) -> Result<(), String> {
        let Some(key) = world.registered(host).next().cloned() else { return Ok(()) };
        let changed = self.next_instance(key.as_str(), self.workload.record_bytes.0)?;
        let observers: BTreeSet<HostIndex> = world.ground_truth().others(host).collect();
        let owner = world.node(host).expect("it runs").peer().id;
        let now = world.now();
        world.report_log_mut().follow(now, owner, key, self.serial, observers);
        register(host, changed, world)
    }

    /// Registers one more instance, with this many bytes of metadata.
    pub(super) fn register_another(&mut self, host: HostIndex, bytes: usize, world: &mut World) -> Result<(), String> {
        let instance = self.next_instance(&format!("m{}@n{host}", self.serial + 1), bytes)?;
        register(host, instance, world)
    }

    /// Withdraws the first instance of a program, by id.
    pub(super) fn withdraw_first(&self, host: HostIndex, world: &mut World) -> Result<(), String> {
        let Some(key) = world.registered(host).next().cloned() else { return Ok(()) };
        world.withdraw(host, &key).map_err(|error| format!("host {host} cannot withdraw {key}: {error}"))
    }

    /// Looks up all instances. The lookup counts as wrong if it lists an instance of a process that no longer runs.
    fn look_up(&mut self, host: HostIndex, world: &World) {
        let living: BTreeSet<_> = world.running().map(|(_, node)| node.peer().id).collect();
        let listed = world.node(host).expect("it runs").live_records();
        self.lookups += 1;
        let is_wrong = listed.iter().any(|(owner, key, _)| check::is_instance(key) && !living.contains(&owner.id));
        self.wrong_lookups += u64::from(is_wrong);
    }

    pub(super) fn record(&self, metrics: &mut RunMetrics) {
        if self.lookups > 0 {
            metrics.record("lookups_wrong_share", self.wrong_lookups as f64 / self.lookups as f64);
        }
    }

    /// A new or changed instance, whose tag holds the number of this change, so that the report log can recognize the
    /// change at other members.
    fn next_instance(&mut self, id: &str, bytes: usize) -> Result<Instance, String> {
        self.serial += 1;
        let address: Endpoint = std::net::SocketAddr::from(([10, 1, 0, 1], 8_080)).into();
        let service = id.split('@').next().unwrap_or(id);
        let mut instance = Instance::new(service, address).map_err(|error| format!("instance {id}: {error}"))?;
        instance.id = Key::from(id);
        instance.tags = [format!("{FOLLOWED_TAG_PREFIX}{}", self.serial).as_str().into()].into();
        if bytes > 0 {
            instance.meta.insert("pad".into(), "x".repeat(bytes).into());
        }
        Ok(instance)
    }
}

fn register(host: HostIndex, instance: Instance, world: &mut World) -> Result<(), String> {
    world.register(host, instance).map_err(|error| format!("host {host} cannot register: {error}"))
}
