//! `maint --machine`: the maintenance of a machine, and of each instance there that this does not reach.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use hyper::Method;
use serde_json::json;
use tidings_core::ledger::IdSpace;
use tidings_core::records::{Host, InstanceStatus};

use super::http::{AgentClient, percent_encoded};
use super::instance_request::{InstanceRequest, MAINTENANCE_ROUTE};
use super::{Screen, maintenance_end};
use crate::exit::{CliFailure, Exit};
use crate::output::print_to_stderr;
use crate::output::table::printable;
use tidings_agent_runtime::v2::{
    AgentJson, InstanceJson, InstancesJson, MaintenanceRequestJson, MaintenanceScopeJson, MemberJson, MembersJson,
    RegistrationsJson,
};

/// The beginning of the reason. It tells the machine's maintenance from one that an instance has for itself.
const REASON: &str = "machine maintenance";

/// The most instances that one warning names.
const NAMED_MAX: usize = 20;

/// Begins the maintenance of the agent's machine, or with `None` ends it.
pub(super) async fn set_maintenance(
    api: &AgentClient,
    screen: &Screen<'_>,
    wish: Option<MaintenanceRequestJson>,
) -> Result<(), CliFailure> {
    let begins = wish.is_some();
    let method = if begins { Method::PUT } else { Method::DELETE };
    let body = wish.map(|wish| {
        let reason = if wish.reason.is_empty() { REASON.to_owned() } else { format!("{REASON}: {}", wish.reason) };
        json!(MaintenanceRequestJson { reason, ..wish })
    });
    let agent = api.read::<AgentJson>("/v2/agent").await?.member;
    let own: RegistrationsJson = api.read("/v2/registrations").await?;
    let mut of_agent = Ok(());
    // A plain `maint on` advises this command, so its maintenance is replaced unless it has a reason.
    match own.maintenance.filter(|one| !one.reason.is_empty() && !one.reason.starts_with(REASON)) {
        Some(other) => print_to_stderr(&format!(
            "warning: the agent keeps its own maintenance {:?}; it ends with tidings maint off, or at its time limit\n",
            other.reason
        )),
        None => match api.send(method.clone(), "/v2/maintenance", body.as_ref(), Duration::ZERO).await {
            Ok(answer) if screen.is_table() => screen.done(&answer).await?,
            // The disk may be full, and that must not leave the other instances in service.
            Err(failure) if failure.exit == Exit::Failed => of_agent = Err(failure),
            answer => drop(answer?),
        },
    }
    let mut instances = instances_beside(api, &agent).await?;
    // A lease that has run out hides a maintenance in the status.
    let reasons: BTreeMap<_, _> =
        own.registrations.iter().filter_map(|one| Some((&one.record.id, &one.maintenance.as_ref()?.reason))).collect();
    let has_own_maintenance = |one: &mut InstanceJson| {
        let reason = match &one.record.status {
            _ if one.member_id == agent.member_id => reasons.get(&one.record.id).copied(),
            InstanceStatus::Maintenance(reason) => Some(reason),
            _ => None,
        };
        reason.is_some_and(|reason| !reason.starts_with(REASON))
    };
    let separate: Vec<_> = instances.extract_if(.., has_own_maintenance).collect();
    warn(
        "these keep their own maintenance",
        &separate,
        "it ends with tidings maint off INSTANCE, or at its time limit",
    );
    // What obeys the agent needs no maintenance of its own, which a plain `maint off` would not end.
    let may_move = |one: &InstanceJson| one.member_id == agent.member_id && IdSpace::of(&one.record).is_some();
    instances.retain(|one| match begins {
        true => may_move(one) || !is_in_machine_maintenance(one),
        false => !one.record.status.is_serving(),
    });
    let imported: Vec<_> = instances.extract_if(.., |one| one.origin.is_some()).collect();
    warn("these are imported, and stay as they are", &imported, "change them in their source");
    let down: Vec<_> = instances.extract_if(.., |one| !one.member_state.is_present() && !is_entry(one)).collect();
    warn("the members of these are down", &down, "repeat the command if they start again");
    let request = InstanceRequest {
        method,
        target: &agent.addr.ip().to_string(),
        member: None,
        route: MAINTENANCE_ROUTE,
        body: body.as_ref(),
        patience: Duration::ZERO,
    };
    let changed = request.change_all(api, screen, &instances).await.map_err(|failure| {
        CliFailure::new(
            failure.exit,
            format!("{failure}; only a part of the machine is changed; remove that cause, and repeat"),
        )
    })?;
    if begins {
        maintenance_end::warn_of_agent(api).await;
        maintenance_end::warn_of_owners(api, &changed, "maintenance").await;
    }
    of_agent
}

fn is_in_machine_maintenance(one: &InstanceJson) -> bool {
    matches!(&one.record.status, InstanceStatus::Maintenance(why) if why.starts_with(REASON))
}

/// Names the instances of the machine that the beginning or the end of its agent's maintenance does not reach.
pub(super) async fn warn_of_rest(api: &AgentClient, has_begun: bool) {
    let found = async { instances_beside(api, &api.read::<AgentJson>("/v2/agent").await?.member).await };
    match found.await {
        Ok(mut instances) if has_begun => {
            instances.retain(|one| one.gets_calls);
            warn("these still get calls on this machine", &instances, "tidings maint on --machine takes them out too");
        }
        Ok(mut instances) => {
            instances.retain(is_in_machine_maintenance);
            warn("these stay in the machine's maintenance", &instances, "tidings maint off --machine ends it");
        }
        // The change is made, so this is no reason to fail.
        Err(failure) => {
            print_to_stderr(&format!("warning: cannot list the other instances of this machine: {failure}\n"));
        }
    }
}

/// The addresses of the members behind the own bridges of the agent's machine. An agent of 0.2.0 tells none.
pub(super) async fn guests(api: &AgentClient) -> Vec<IpAddr> {
    api.read::<MaintenanceScopeJson>("/v2/maintenance").await.map(|scope| scope.guests).unwrap_or_default()
}

/// The instances at the agent's IP address, and those of the other members there and of its guests. The agent's
/// maintenance is not enough even for its own, because a shared instance can move to another agent.
async fn instances_beside(api: &AgentClient, agent: &MemberJson) -> Result<Vec<InstanceJson>, CliFailure> {
    let ip = agent.addr.ip();
    let members = api.read::<MembersJson>("/v2/members").await?.members;
    let guests = guests(api).await;
    let is_here = |other: IpAddr| other == ip || guests.contains(&other);
    let neighbours = members.iter().filter(|member| !member.is_self && is_here(member.addr.ip()));
    let at_address = format!("filter={}", percent_encoded(&format!("host == \"{ip}\"")));
    let mut found = BTreeMap::new();
    for query in neighbours.map(|member| format!("member={}", member.member_id)).chain([at_address]) {
        let listed: InstancesJson = api.read(&format!("/v2/instances?namespace=*&group=*&{query}")).await?;
        for one in listed.instances {
            // An entry does not run where its agent does.
            if !is_entry(&one) || one.record.address.host == Host::Ip(ip) {
                found.insert((one.record.id.clone(), one.member_id.clone()), one);
            }
        }
    }
    Ok(found.into_values().collect())
}

fn is_entry(one: &InstanceJson) -> bool {
    one.entry_zone.is_some()
}

fn warn(what: &str, instances: &[InstanceJson], next: &str) {
    if instances.is_empty() {
        return;
    }
    let named = instances.iter().take(NAMED_MAX).map(|one| format!("{} ({})", one.record.service, one.record.id));
    let mut names: Vec<_> = named.collect();
    if instances.len() > NAMED_MAX {
        names.push(format!("and {} more", instances.len() - NAMED_MAX));
    }
    print_to_stderr(&format!("warning: {what}: {}; {next}\n", printable(&names.join(", "))));
}
