//! The model of how soon a removal shows: a member that has its records lists the entry no longer.

use std::collections::BTreeMap;
use std::time::Duration;

use tidings_core::records::Key;
use tidings_core::time::Time;

use super::client::SERVICE;
use super::fleet::AgentFleet;
use crate::world::HostIndex;

/// How long a member may list an entry after it has got the records with its removal.
const SHOWN_WITHIN: Duration = Duration::from_secs(1);

/// Follows an acknowledged removal of an entry, until its client registers again or its agent ends.
#[derive(Debug)]
pub(super) struct RemovalModel {
    /// The agent that has acknowledged it.
    pub(super) agent: HostIndex,
    /// The members that list the entry although they have the records of that agent, and since when.
    listed_since: BTreeMap<HostIndex, Time>,
}

impl RemovalModel {
    pub(super) const fn new(agent: HostIndex) -> Self {
        Self { agent, listed_since: BTreeMap::new() }
    }

    pub(super) fn check(&mut self, key: &Key, fleet: &AgentFleet) -> Result<(), String> {
        let now = fleet.now();
        let listing = fleet.with_records_of(self.agent).filter(|(_, member)| !member.listed(SERVICE, key).is_empty());
        let since = |host| self.listed_since.get(&host).copied().unwrap_or(now);
        self.listed_since = listing.map(|(host, _)| (host, since(host))).collect();
        match self.listed_since.iter().find(|(_, since)| now.since(**since) > SHOWN_WITHIN) {
            Some((host, _)) => Err(format!("is still listed at {host}, which has the records of {}", self.agent)),
            None => Ok(()),
        }
    }
}
