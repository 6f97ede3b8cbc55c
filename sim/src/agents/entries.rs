//! The model of what callers see of an entry at every moment, whichever agent serves it.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::ledger::Rank;
use tidings_core::membership::{MemberState, NodeId};
use tidings_core::records::InstanceStatus;
use tidings_core::time::Time;
use tidings_core::view::ServiceInstance;

use super::model::ModelEffect;
use super::plan::AgentCondition;
use crate::world::HostIndex;

/// The reason of the maintenance of a whole agent.
pub(super) const AGENT_REASON: &str = "machine";

/// Follows the last registration of an entry, until its client asks for another one or for its removal.
#[derive(Debug)]
pub(super) struct EntryModel {
    version: u16,
    /// The condition of the agent that has taken the registration.
    holder: AgentCondition,
    is_at_holders_address: bool,
    /// Whether the entry may have left the maintenance of its holder.
    may_leave_maintenance: bool,
    /// For each member that lists it: the agent that it is listed with, and since when.
    listed: BTreeMap<HostIndex, (NodeId, Time)>,
}

impl EntryModel {
    pub(super) const fn new(version: u16, holder: AgentCondition, is_at_holders_address: bool) -> Self {
        Self { version, holder, is_at_holders_address, may_leave_maintenance: false, listed: BTreeMap::new() }
    }

    pub(super) fn note_request(&mut self, effect: ModelEffect) {
        self.may_leave_maintenance |= effect == ModelEffect::Maintenance(false);
    }

    /// A backup on another host has the entry at that host's address.
    pub(super) const fn note_backup(&mut self) {
        self.may_leave_maintenance = true;
    }

    pub(super) fn note_end_of(&mut self, host: HostIndex) {
        self.listed.remove(&host);
    }

    /// Checks a new view of the member on `host`. A hand-over cannot begin before the member has listed the entry with
    /// that agent, so there is no gap until `hand_over_max` after that.
    pub(super) fn check(
        &mut self,
        host: HostIndex,
        listed: Option<&ServiceInstance>,
        now: Time,
        hand_over_max: Duration,
    ) -> Result<(), String> {
        let Some(listed) = listed.filter(|one| one.instance.address.port == self.version && is_offered(one)) else {
            let is_gap = self.listed.remove(&host).is_some_and(|(_, since)| now < since + hand_over_max);
            return if is_gap { Err(format!("has a gap at {host}, which lists {listed:?}")) } else { Ok(()) };
        };
        let owner = listed.member.peer.id;
        if self.listed.get(&host).is_none_or(|(before, _)| *before != owner) {
            self.listed.insert(host, (owner, now));
        }
        let status = &listed.instance.status;
        let is_at_holder = Rank::of(&listed.instance).writer == owner;
        match self.allows(status, is_at_holder) {
            true => Ok(()),
            false => Err(format!("is {status:?} at {host}, and its holder is {:?}", self.holder)),
        }
    }

    /// An entry shares the maintenance of its holder while the holder serves it, and at a stand-in too if it has the
    /// holder's address. Only there can an operator take it out of that maintenance.
    fn allows(&self, status: &InstanceStatus, is_at_holder: bool) -> bool {
        let is_in_maintenance =
            self.holder == AgentCondition::InMaintenance && (is_at_holder || self.is_at_holders_address);
        let is_critical = self.holder == AgentCondition::Unwell && is_at_holder;
        let may_be_taken_out = self.may_leave_maintenance && !is_at_holder;
        match status {
            InstanceStatus::Maintenance(reason) => **reason != *AGENT_REASON || is_in_maintenance,
            InstanceStatus::Critical => is_critical,
            _ if is_in_maintenance => may_be_taken_out,
            _ => !is_critical,
        }
    }
}

/// Whether only the entry's own status can keep calls away.
fn is_offered(one: &ServiceInstance) -> bool {
    one.is_present && one.member.state == MemberState::Reachable && one.instance.status != InstanceStatus::Draining
}
