//! What the commands show beside their rows: the state of the network, of whole services, and the faults of members.

use super::http::AgentClient;
use super::outages::outage_name;
use crate::output::faults::MemberFaults;
use crate::output::notices::{ClusterNotices, service_arguments};
use tidings_agent_runtime::v2::{AgentJson, ExplanationJson, MemberJson, ServiceSummaryJson, ServicesJson};

/// The notices about an isolation or a partition.
fn of_network(agent: &AgentJson) -> ClusterNotices {
    let (is_isolated, is_partition_suspected) = (agent.isolated, agent.partition.is_some());
    ClusterNotices { is_isolated, is_partition_suspected, ..ClusterNotices::default() }
}

/// Asks for the lines of [`of_network`]. A command shows its own answer even if this one fails.
pub(super) async fn network_lines(api: &AgentClient) -> Vec<String> {
    api.read("/v2/agent").await.map(|agent| of_network(&agent).lines()).unwrap_or_default()
}

/// All notices, for a screen that shows the whole cluster.
pub(super) fn of_cluster(agent: &AgentJson, answer: &ServicesJson) -> ClusterNotices {
    let uncalled = answer.services.iter().filter(|row| row.called == 0 || row.instances == 0);
    let ClusterNotices { last_resorts, failovers, .. } = of_services(answer);
    ClusterNotices { without_calls: uncalled.map(name).collect(), last_resorts, failovers, ..of_network(agent) }
}

/// The notices about kept instances and failover.
pub(super) fn of_services(answer: &ServicesJson) -> ClusterNotices {
    let kept = answer.services.iter().filter(|row| row.healthy == 0 && row.called > 0);
    let outages = answer.outages.iter().flatten();
    ClusterNotices {
        last_resorts: kept.map(name).collect(),
        failovers: outages.filter_map(|one| Some((outage_name(one), one.failover.as_deref()?.to_owned()))).collect(),
        ..ClusterNotices::default()
    }
}

/// The service of this row, as arguments for `tidings get`.
pub(super) fn name(row: &ServiceSummaryJson) -> String {
    service_arguments(&row.service, row.namespace.as_deref(), row.group.as_deref())
}

/// Asks for the faults of members that are newly reported, and gives each member the one that is known so far.
pub(super) fn add_known_faults(faults: &mut MemberFaults, api: &AgentClient, members: &mut [MemberJson]) {
    faults.update(members.iter().map(|member| (member.member_id.clone(), member.state)), |id| {
        let (api, path) = (api.clone(), format!("/v2/members/{id}/explain"));
        async move { api.read::<ExplanationJson>(&path).await.ok()?.member.fault }
    });
    members.iter_mut().for_each(|member| member.fault = faults.of(&member.member_id));
}

/// Like [`add_known_faults`], but waits for the answers, which take a second at most.
pub(super) async fn add_faults(faults: &mut MemberFaults, api: &AgentClient, members: &mut [MemberJson]) {
    add_known_faults(faults, api, members);
    faults.wait().await;
    add_known_faults(faults, api, members);
}
