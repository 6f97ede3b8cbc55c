//! The slices that an importer knows, by their services.

use std::collections::BTreeMap;

use tidings_core::sources::Import;

use super::conversion::{Candidate, SERVICE_LABEL, merge};
use super::objects::SliceMeta;

/// The namespace and the name of a slice.
type SliceKey = (String, String);

/// The converted endpoints of each slice.
#[derive(Debug, Default)]
pub(super) struct KnownSlices {
    by_service: BTreeMap<String, BTreeMap<SliceKey, Vec<Candidate>>>,
    /// The label of a slice can change, and an event has only the new one.
    service_of: BTreeMap<SliceKey, String>,
    endpoints: usize,
}

impl KnownSlices {
    /// Adds a slice that is not known, or was [removed](Self::remove). Returns its service, if it has one.
    pub(super) fn insert(&mut self, slice: &SliceMeta, candidates: Vec<Candidate>) -> Option<String> {
        let service = slice.label(SERVICE_LABEL)?.to_owned();
        self.endpoints += candidates.len();
        self.service_of.insert(key(slice), service.clone());
        self.by_service.entry(service.clone()).or_default().insert(key(slice), candidates);
        Some(service)
    }

    /// Returns the service that the slice had.
    pub(super) fn remove(&mut self, slice: &SliceMeta) -> Option<String> {
        let service = self.service_of.remove(&key(slice))?;
        let slices = self.by_service.get_mut(&service)?;
        self.endpoints -= slices.remove(&key(slice))?.len();
        if slices.is_empty() {
            self.by_service.remove(&service);
        }
        Some(service)
    }

    /// The number of slices and their endpoints.
    pub(super) fn entries(&self) -> usize {
        self.service_of.len() + self.endpoints
    }

    /// The imports of a service in all namespaces.
    pub(super) fn imports_of(&self, service: &str) -> Vec<Import> {
        merge(self.by_service.get(service).into_iter().flat_map(BTreeMap::values).flatten())
    }

    pub(super) fn imports(&self) -> Vec<Import> {
        self.by_service.keys().flat_map(|service| self.imports_of(service)).collect()
    }
}

fn key(slice: &SliceMeta) -> SliceKey {
    (slice.namespace.clone(), slice.name.clone())
}
