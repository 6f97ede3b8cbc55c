//! The maintenance of an agent's whole machine. The agent publishes it, and the programs there obey.

use std::net::IpAddr;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::guest_watch::name_guests;
use super::{LocalServiceError, LocalServices, Maintenance};
use tidings_core::own::{self, share_machine};
use tidings_core::records::InstanceStatus;
use tidings_core::view::scope::LookupScope;
use tidings_registrations::MaintenanceReach;

/// How long an answer waits for the programs. One may hang, or take no changes from other members.
const PROGRAMS_WAIT_MAX: Duration = Duration::from_secs(1);

const LOOK_EVERY: Duration = Duration::from_millis(20);

impl LocalServices {
    /// Like [`set_member_maintenance`](Self::set_member_maintenance), but also for the instances of the programs on
    /// this machine and in its containers, whenever they start.
    #[doc(hidden)]
    pub async fn set_machine_maintenance(&self, maintenance: Option<Maintenance>) -> Result<(), LocalServiceError> {
        let begins = maintenance.is_some();
        let before = self.shared.with(|writes| writes.machine_maintenance().map(own::Maintenance::status));
        let mut guests = self.shared.with(|writes| writes.guests().to_vec());
        let result = self.set_maintenance_of_all(maintenance, MaintenanceReach::Machine).await;
        if matches!(result, Ok(()) | Err(LocalServiceError::NotSaved(_))) {
            if name_guests(&self.shared).await {
                guests = self.shared.with(|writes| writes.guests().to_vec());
            }
            let is_outdated = |status: &InstanceStatus| match begins {
                true => status.is_serving(),
                false => Some(status) == before.as_ref(),
            };
            let deadline = Instant::now() + PROGRAMS_WAIT_MAX;
            while Instant::now() < deadline && self.has_program_with(&guests, is_outdated) {
                sleep(LOOK_EVERY).await;
            }
        }
        result
    }

    fn has_program_with(&self, guests: &[IpAddr], is_meant: impl Fn(&InstanceStatus) -> bool) -> bool {
        let (registry, me) = (self.registry(), self.registry().peer());
        let members = registry.members();
        let beside = members.iter().filter(|one| one.state.is_present() && one.peer.id != me.id);
        let is_here = |ip: IpAddr| share_machine(ip, me.addr.ip()) || guests.contains(&ip.to_canonical());
        let mut programs: Vec<_> = beside.filter(|one| is_here(one.peer.addr.ip())).map(|one| one.peer.id).collect();
        self.shared.with(|writes| programs.retain(|id| !writes.instances().is_agent(*id)));
        !programs.is_empty() && {
            let services = registry.reader().scoped(LookupScope::all()).services();
            let mut all = services.iter().flat_map(|service| service.packed());
            all.any(|one| programs.contains(&one.member.peer.id) && is_meant(&one.instance.unpack().status))
        }
    }
}
