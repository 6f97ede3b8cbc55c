//! Joins the rows of callers with the instances in the view.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::state::HttpState;
use crate::v2::types::CallCountJson;
use tidings::internal::CallRow;
use tidings_core::membership::NodeId;
use tidings_core::records::Key;

/// The name of the member of each instance, and whether the instance is healthy.
type ListedOwners = BTreeMap<(NodeId, Key), (Arc<str>, bool)>;

/// What the view says about the instances that callers name.
pub(super) struct InstanceOwners<'a> {
    http: &'a HttpState,
    by_service: BTreeMap<Arc<str>, ListedOwners>,
}

impl<'a> InstanceOwners<'a> {
    pub(super) const fn new(http: &'a HttpState) -> Self {
        Self { http, by_service: BTreeMap::new() }
    }

    /// The name of the member of a row's instance, and whether the instance is healthy.
    pub(super) fn look_up(&mut self, row: &CallRow) -> (Arc<str>, bool) {
        let listed = self.by_service.entry(Arc::clone(&row.service)).or_insert_with(|| {
            let service = self.http.reader.service(&row.service);
            let all = service.iter().flat_map(|service| service.packed());
            all.map(|one| {
                let judged =
                    (Arc::clone(&one.member.name), one.is_healthy_on_its_machine() && one.instance.has_weight());
                ((one.member.peer.id, one.instance.id().clone()), judged)
            })
            .collect()
        });
        let unlisted =
            || (self.http.registry.seam().name_of(row.owner).unwrap_or_else(|| row.owner.to_string().into()), false);
        listed.get(&(row.owner, row.id.clone())).cloned().unwrap_or_else(unlisted)
    }

    /// The number of healthy instances of a service that was looked up.
    pub(super) fn count_healthy(&self, service: &str) -> usize {
        self.by_service.get(service).map_or(0, |listed| listed.values().filter(|(_, is_healthy)| *is_healthy).count())
    }

    /// The sum of some rows about one instance, in the shape of the API.
    pub(super) fn count<'r>(&mut self, rows: impl IntoIterator<Item = &'r CallRow>) -> CallCountJson {
        let (mut sum, mut latencies) = (CallCountJson::default(), Vec::new());
        for row in rows {
            if sum.instance.is_empty() {
                (sum.service, sum.instance) = (Arc::clone(&row.service), row.id.as_str().to_owned());
                (sum.member, sum.member_id) = (self.look_up(row).0, row.owner.to_string());
            }
            (sum.calls, sum.failed) = (sum.calls.saturating_add(row.calls), sum.failed.saturating_add(row.failed));
            for (kind, count) in &row.failures {
                let of_kind = sum.failures.entry(kind.to_string()).or_default();
                *of_kind = of_kind.saturating_add(*count);
            }
            latencies.extend(row.micros);
        }
        latencies.sort_unstable();
        let (median_us, p95_us) = latencies.get(latencies.len() / 2).map(|&[median, high]| (median, high)).unzip();
        CallCountJson { median_us, p95_us, ..sum }
    }
}
