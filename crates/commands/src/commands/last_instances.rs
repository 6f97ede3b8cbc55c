//! Finds the services that a maintenance or a drain would leave without an instance to call.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use tidings_core::own::share_machine;
use tidings_core::records::{Endpoint, Host};

use super::Screen;
use super::http::{AgentClient, percent_encoded};
use super::instance_request::has_port;
use super::machine;
use crate::exit::{CliFailure, Exit};
use crate::output::notices::service_arguments;
use crate::output::print_to_stderr;
use crate::output::table::printable;
use tidings_agent_runtime::v2::{AgentJson, InstanceJson, InstancesJson, MemberJson, MembersJson};

/// What a command takes out of service.
#[derive(Clone, Copy)]
pub(super) enum TakenOut<'a> {
    /// The instance with this id, or those at this address; perhaps only at one member.
    Target(&'a str, Option<&'a str>),
    /// The instances of the agent.
    Agent,
    /// Those too of the programs on its machine.
    Programs,
    /// Those too that other agents have there.
    Machine,
}

impl TakenOut<'_> {
    /// Makes the change, and names each service that loses its last instance. A dry run only names them.
    pub(super) async fn with_notice(
        self,
        api: &AgentClient,
        screen: &Screen<'_>,
        is_dry_run: bool,
        change: impl Future<Output = Result<(), CliFailure>>,
    ) -> Result<(), CliFailure> {
        let loss = Loss::find(api, self).await;
        if is_dry_run {
            return loss?.show_dry_run(screen, self).await;
        }
        let result = change.await;
        // With these codes the change is made, but it is not saved, or the drain was cut off.
        if let (Ok(mut loss), Ok(()) | Err(CliFailure { exit: Exit::Failed | Exit::Forced, .. })) = (loss, &result) {
            // A program may not obey, and then its services would still lose their last instance.
            if matches!(self, Self::Programs | Self::Machine)
                && let Ok(rest) = Loss::find(api, self).await
            {
                loss.services.retain(|service| !rest.services.contains(service));
            }
            loss.tell(screen).await;
        }
        result
    }
}

/// The instances that are taken out, and the services that then have none that gets calls.
struct Loss {
    instances: Vec<InstanceJson>,
    services: Vec<String>,
}

impl Loss {
    /// Names each service that has lost its last instance.
    async fn tell(&self, screen: &Screen<'_>) {
        for service in &self.services {
            let line = printable(&format!("{service} has lost its last instance that gets calls"));
            if screen.is_table() {
                screen.line(line).await;
            } else {
                print_to_stderr(&format!("warning: {line}\n"));
            }
        }
    }

    async fn show_dry_run(&self, screen: &Screen<'_>, taken: TakenOut<'_>) -> Result<(), CliFailure> {
        if let (TakenOut::Target(target, _), true) = (taken, self.instances.is_empty()) {
            let text = format!("no instance has the id or the address {target:?}; tidings get SERVICE lists both");
            return Err(CliFailure::new(Exit::NotFound, text));
        }
        let line = match &self.services[..] {
            [] => "no service would lose its last instance".to_owned(),
            services => format!("these would lose their last instance: {}", services.join(", ")),
        };
        let ids: Vec<_> = self.instances.iter().map(|one| &one.record.id).collect();
        screen.result(&line, &json!({ "done": line, "instances": ids, "last_instance_of": self.services })).await
    }

    async fn find(api: &AgentClient, taken: TakenOut<'_>) -> Result<Self, CliFailure> {
        let agent = api.read::<AgentJson>("/v2/agent").await?.member;
        let instances = instances_of(api, &agent, taken).await?;
        let key = |one: &InstanceJson| (one.member_id.clone(), one.record.id.clone());
        let out: BTreeSet<_> = instances.iter().map(key).collect();
        let name = |one: &InstanceJson| {
            service_arguments(&one.record.service, one.record.namespace.as_deref(), one.record.group.as_deref())
        };
        let mut is_emptied: BTreeMap<_, _> = instances.iter().filter(gets_calls).map(|one| (name(one), true)).collect();
        let names: BTreeSet<_> = instances.iter().filter(gets_calls).map(|one| &one.record.service).collect();
        for service in names {
            let others = listed(api, &filter(&format!("service == {}", json!(service)))).await?;
            for other in others.iter().filter(gets_calls).filter(|one| !out.contains(&key(one))) {
                is_emptied.entry(name(other)).and_modify(|is_emptied| *is_emptied = false);
            }
        }
        let services = is_emptied.into_iter().filter_map(|(name, is_emptied)| is_emptied.then_some(name)).collect();
        Ok(Self { instances, services })
    }
}

fn gets_calls(one: &&InstanceJson) -> bool {
    one.gets_calls && one.record.weight > 0
}

async fn instances_of(
    api: &AgentClient,
    agent: &MemberJson,
    taken: TakenOut<'_>,
) -> Result<Vec<InstanceJson>, CliFailure> {
    let guests = match taken {
        TakenOut::Programs | TakenOut::Machine => machine::guests(api).await,
        TakenOut::Target(..) | TakenOut::Agent => Vec::new(),
    };
    let is_guest = |member: &MemberJson| guests.contains(&member.addr.ip());
    let is_meant = |member: &MemberJson| match taken {
        TakenOut::Programs => {
            !member.is_agent && (share_machine(member.addr.ip(), agent.addr.ip()) || is_guest(member))
        }
        TakenOut::Machine => member.addr.ip() == agent.addr.ip() || is_guest(member),
        TakenOut::Target(..) | TakenOut::Agent => false,
    };
    if let TakenOut::Target(target, member) = taken {
        return instances_named(api, agent, target, member).await;
    }
    let mut found = Vec::new();
    for member in api.read::<MembersJson>("/v2/members").await?.members {
        if member.is_self || is_meant(&member) {
            found.extend(listed(api, &format!("member={}", member.member_id)).await?);
        }
    }
    // An import is only shown here.
    found.retain(|one| one.origin.is_none());
    if matches!(taken, TakenOut::Machine) {
        found.extend(listed(api, &host_filter(&Host::Ip(agent.addr.ip()))).await?);
    }
    Ok(found)
}

/// An id means the agent's own instance, if it has one.
async fn instances_named(
    api: &AgentClient,
    agent: &MemberJson,
    target: &str,
    member: Option<&str>,
) -> Result<Vec<InstanceJson>, CliFailure> {
    let of_member = member.map(|member| format!("&member={}", percent_encoded(member))).unwrap_or_default();
    let mut found = listed(api, &(filter(&format!("id == {}", json!(target))) + &of_member)).await?;
    if found.iter().any(|one| one.member_id == agent.member_id) {
        found.retain(|one| one.member_id == agent.member_id);
    }
    if let Some(address) = target.parse::<Endpoint>().ok().filter(|_| found.is_empty()) {
        found = listed(api, &(host_filter(&address.host) + &of_member)).await?;
        found.retain(|one| has_port(&one.record, address.port));
    }
    Ok(found)
}

fn filter(expression: &str) -> String {
    format!("filter={}", percent_encoded(expression))
}

fn host_filter(host: &Host) -> String {
    filter(&format!("host == {}", json!(host.to_string())))
}

async fn listed(api: &AgentClient, query: &str) -> Result<Vec<InstanceJson>, CliFailure> {
    Ok(api.read::<InstancesJson>(&format!("/v2/instances?namespace=*&group=*&{query}")).await?.instances)
}
