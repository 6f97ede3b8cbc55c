//! The services without a healthy instance, as `/v2/services` and `/v2/history` list them.

use std::sync::Arc;

use super::types::OutageJson;
use crate::api::state::HttpState;
use crate::catalog::outages::{ScopedServiceName, ServiceOutage};
use tidings_core::sources::SourceKind;
use tidings_core::view::scope::{LookupRegion, LookupScope};

pub(super) fn within(http: &HttpState, scope: &LookupScope) -> Vec<OutageJson> {
    if http.knows_nothing() || *scope.lookup_region() != LookupRegion::Home {
        return Vec::new();
    }
    let is_wanted = |one: &ServiceOutage| scope.takes(one.name.namespace.as_deref(), one.name.group.as_deref());
    let to_json = |ServiceOutage { name, instances, reason }| OutageJson {
        failover: failover_region(http, &name),
        service: name.service,
        namespace: name.namespace,
        group: name.group,
        instances,
        reason,
    };
    http.outages.all(&http.reader).into_iter().filter(is_wanted).map(to_json).collect()
}

fn failover_region(http: &HttpState, name: &ScopedServiceName) -> Option<Arc<str>> {
    let service = http.within(&name.scope().failover()).peek(&name.service)?;
    let origin = service.packed().take(service.healthy_len()).next()?.instance.origin()?;
    (origin.kind == SourceKind::Region).then(|| Arc::clone(&origin.source))
}
