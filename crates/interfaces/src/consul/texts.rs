//! The lists of a service's instances, joined from the text of each.

use std::sync::Arc;

use bytes::Bytes;

use super::conversion::ConsulShapes;
use super::shape::CatalogService;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::catalog::memo::{InstanceMemo, MemoValue, json_text};
use tidings_core::view::{KeepReason, Service};

#[derive(Default)]
pub(super) struct ConsulTexts {
    health: InstanceMemo<HealthText>,
    catalog: InstanceMemo<Arc<[u8]>>,
}

#[derive(Clone)]
struct HealthText {
    text: Arc<[u8]>,
    is_passing: bool,
}

impl MemoValue for HealthText {
    fn heap_bytes(&self) -> usize {
        self.text.len()
    }
}

impl ConsulShapes {
    /// The body of `/v1/health/service`.
    pub(super) fn health_text(
        &self,
        services: &[Arc<Service>],
        only_passing: bool,
        is_wanted: impl Fn(ListedInstance<'_>, &Service) -> bool,
    ) -> Bytes {
        let local_state = self.local_state_hasher();
        let texts = services.iter().flat_map(|service| {
            let context = |one| local_state(one) ^ u64::from(service.kept() == Some(KeepReason::Saved));
            let make = |one| {
                let entry = self.entry_for_callers(one, service.kept());
                HealthText { text: json_text(&entry), is_passing: entry.is_passing() }
            };
            self.texts.health.values(service, listed(service).filter(|one| is_wanted(*one, service)), context, make)
        });
        json_list(&texts.filter(|one| one.is_passing || !only_passing).map(|one| one.text).collect::<Vec<_>>())
    }

    /// The body of `/v1/catalog/service`.
    pub(super) fn catalog_text(
        &self,
        services: &[Arc<Service>],
        is_wanted: impl Fn(ListedInstance<'_>) -> bool,
    ) -> Bytes {
        let texts = services.iter().flat_map(|service| {
            let make = |one| json_text(&CatalogService::from(self.entry(one)));
            self.texts.catalog.values(service, listed(service).filter(|one| is_wanted(*one)), |_| 0, make)
        });
        json_list(&texts.collect::<Vec<_>>())
    }
}

fn json_list(texts: &[Arc<[u8]>]) -> Bytes {
    let mut list = Vec::with_capacity(texts.iter().map(|text| text.len() + 1).sum::<usize>() + 2);
    list.push(b'[');
    for text in texts {
        list.extend((list.len() > 1).then_some(b','));
        list.extend_from_slice(text);
    }
    list.push(b']');
    list.into()
}
