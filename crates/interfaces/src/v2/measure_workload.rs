//! Counts the instances of the cluster, and their changes during a measurement.

use std::sync::Arc;

use super::types::WorkloadJson;
use crate::state::HttpState;
use tidings_core::effect::{Event, GoneReason};
use tidings_core::records::Instance;
use tidings_core::view::scope::LookupScope;
use tidings_core::wire::encode_instance;

/// The size of a record is the mean of at most this many.
const SIZES_MAX: usize = 1_000;

/// Awaits `work`, and counts meanwhile.
pub(super) async fn during<T>(http: &HttpState, work: impl Future<Output = T>) -> (T, WorkloadJson) {
    let (mut events, mut counts, mut sizes) = (http.registry.events(), WorkloadJson::default(), Vec::new());
    let mut work = std::pin::pin!(work);
    let result = loop {
        let event = tokio::select! {
            biased;
            result = &mut work => break result,
            Some(event) = events.next() => event,
        };
        let (count, sent) = match event {
            Ok(Event::ServiceUp { instance, .. }) => (&mut counts.registrations, Some(instance)),
            Ok(Event::ServiceChanged { instance, .. }) => (&mut counts.changes, Some(instance)),
            Ok(Event::ServiceDown { reason: GoneReason::Withdrawn, .. }) => (&mut counts.withdrawals, None),
            Ok(_) => continue,
            Err(lagged) => {
                counts.changes += lagged.0;
                continue;
            }
        };
        *count += 1;
        sizes.extend(sent.filter(|_| sizes.len() < SIZES_MAX).map(record_bytes));
    };
    let services = http.reader.scoped(LookupScope::all()).services();
    let all = || services.iter().flat_map(|service| service.packed());
    let instances = all().count();
    if sizes.is_empty() {
        sizes.extend(all().step_by(instances / SIZES_MAX + 1).map(|one| record_bytes(one.instance.unpack())));
    }
    let record_bytes = sizes.iter().sum::<u64>() / sizes.len().max(1) as u64;
    (result, WorkloadJson { instances: instances as u64, record_bytes, ..counts })
}

fn record_bytes(instance: Arc<Instance>) -> u64 {
    encode_instance(&instance).map_or(0, |bytes| bytes.len() as u64)
}
