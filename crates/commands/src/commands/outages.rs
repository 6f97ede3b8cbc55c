//! How the commands show services that have no healthy instance.

use std::sync::Arc;

use crate::output::notices::service_arguments;
use tidings_agent_runtime::v2::{OutageJson, ServiceSummaryJson, ServicesJson};

pub(super) fn outage_name(outage: &OutageJson) -> String {
    service_arguments(&outage.service, outage.namespace.as_deref(), outage.group.as_deref())
}

/// The services that have no instance at all.
pub(super) fn gone(services: &ServicesJson) -> impl Iterator<Item = &OutageJson> {
    services.outages.iter().flatten().filter(|outage| outage.instances == 0)
}

/// Gives each service that is gone a row without instances.
pub(super) fn add_gone_rows(services: &mut ServicesJson) {
    let row = |outage: &OutageJson| ServiceSummaryJson {
        service: Arc::clone(&outage.service),
        namespace: outage.namespace.clone(),
        group: outage.group.clone(),
        ..ServiceSummaryJson::default()
    };
    let rows: Vec<_> = gone(services).map(row).collect();
    services.services.extend(rows);
    services.services.sort_by(|a, b| a.service.cmp(&b.service));
}
