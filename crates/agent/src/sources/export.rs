//! What an agent may export, to a peer or to another registry, and when.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::catalog::listing::listed;
use crate::catalog::metadata::remove_private_meta;
use crate::fallback::Fallback;
use tidings::registry::Registry;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::check_name;
use tidings_core::sources::{self, Import, exported};
use tidings_core::view::Service;

/// The most names in a list of exported services.
const EXPORTED_NAMES_MAX: usize = 4_096;

/// Stands for all services.
const ALL: &str = "*";

/// The services that an operator has chosen to export, in all their namespaces and groups. The default is none.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ExportedServices(BTreeSet<String>);

impl ExportedServices {
    /// These services, or all if one name is `*`.
    ///
    /// # Errors
    /// A text that names a wrong name, or the limit.
    pub fn new(names: &[String]) -> Result<Self, String> {
        if names.len() > EXPORTED_NAMES_MAX {
            return Err(format!("{} services, the limit is {EXPORTED_NAMES_MAX}; use * for all", names.len()));
        }
        for name in names.iter().map(|name| name.trim()) {
            check_name("service name", name).map_err(|error| error.to_string())?;
            if name != ALL && name.contains(['*', '/']) {
                return Err(format!("{name:?} is no service; give whole names, or * for all"));
            }
        }
        Ok(Self(names.iter().map(|name| name.trim().to_owned()).collect_tree()))
    }

    /// Whether no service is exported.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, service: &str) -> bool {
        self.0.contains(ALL) || self.0.contains(service)
    }

    pub fn names(&self) -> impl Iterator<Item = &String> {
        self.0.iter()
    }
}

/// The instances of a service that this cluster itself has, each once, with the health that this agent sees.
pub fn own_instances(service: &Arc<Service>) -> Vec<Import> {
    let service = Arc::clone(service).with_whole_weights();
    let mut instances: Vec<_> = listed(&service).filter_map(|one| exported(&one)).collect();
    instances.iter_mut().for_each(|import| remove_private_meta(&mut import.instance));
    instances
}

/// Why this agent cannot speak for its cluster; `None` if it can. Others would take its empty view for the truth.
pub fn why_unfit_to_export(registry: &Registry, fallback: &Fallback) -> Option<&'static str> {
    let is_cut_off = || fallback.is_active().then_some("the agent has reached no other member since its start");
    let stands_still = || registry.seam().pulse().standstill().map(|_| "the agent's member is stalled");
    sources::why_unfit_to_export(&registry.reader()).or_else(is_cut_off).or_else(stands_still)
}
