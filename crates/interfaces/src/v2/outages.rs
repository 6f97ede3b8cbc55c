//! The services without a healthy instance, as `/v2/services` and `/v2/history` list them.

use super::types::OutageJson;
use crate::state::HttpState;
use tidings_agent_runtime::catalog::outages::ServiceOutage;
use tidings_agent_runtime::verdicts::calls::failover_region;
use tidings_core::view::scope::{LookupRegion, LookupScope};

pub(super) fn within(http: &HttpState, scope: &LookupScope) -> Vec<OutageJson> {
    if http.knows_nothing() || *scope.lookup_region() != LookupRegion::Home {
        return Vec::new();
    }
    let is_wanted = |one: &ServiceOutage| scope.takes(one.name.namespace.as_deref(), one.name.group.as_deref());
    let to_json = |ServiceOutage { name, instances, reason }| OutageJson {
        failover: failover_region(&http.within(&name.scope()), &name.service),
        service: name.service,
        namespace: name.namespace,
        group: name.group,
        instances,
        reason,
    };
    http.outages.all(&http.reader).into_iter().filter(is_wanted).map(to_json).collect()
}
