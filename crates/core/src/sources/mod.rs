//! Instances whose truth lies elsewhere: in another region, in Kubernetes, or in another registry. This module has the
//! logic of the agents that export and import them, without I/O, so that the simulator runs it too.
//!
//! An [`Importer`] publishes each instance of its source as a record of its own, and says whether it reaches the
//! source. Every member follows one importer of each source, and changes to another if that one fails: see
//! [`Node::compare_imports`](crate::node::Node::compare_imports). So several importers need no election.

mod export;
mod importer;
mod redial;
mod status;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use crate::records::{Origin, SourceKind, SourceLink, SourceState, Statement};
pub use export::{
    Export, ExportMessage, HEARTBEAT_EVERY, SILENCE_MAX, exported, has_imports, is_new_and_alone, why_unfit_to_export,
};
pub use importer::{IMPORTS_MAX, Importer, ImporterCounts, Rejections, STALE_AFTER, SourceEvent};
pub use redial::Redial;
pub use status::{ImportChanges, ImporterStatus, SourceStatus};

use crate::records::{Instance, Key};

/// The most sources that a member shows, and the most regions in a failover order.
pub const SOURCES_MAX: usize = 64;

/// The longest name of a region: one label of DNS.
const REGION_BYTES_MAX: usize = 63;

/// The labels that mean something else in a DNS name, and the names of the other sources.
const NOT_REGIONS: [&str; 9] = ["addr", "dc", "node", "ns", "query", "service", "consul", "etcd", "kubernetes"];

/// An instance as its source gives it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Import {
    /// The member or node that has the instance there.
    pub node: Arc<str>,
    /// The instance. Its id is unique within the service and the node.
    pub instance: Instance,
}

impl Import {
    /// What tells this import from the others of its source.
    pub fn id(&self) -> ImportId {
        let Self { node, instance } = self;
        ImportId { service: Arc::clone(&instance.service), node: Arc::clone(node), id: instance.id.clone() }
    }
}

/// Identifies an import within its source.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct ImportId {
    /// The name of the service.
    pub service: Arc<str>,
    /// The member or node that has the instance.
    pub node: Arc<str>,
    /// The id of the instance.
    pub id: Key,
}

/// Reads the name of a region, and returns it in lower case.
///
/// # Errors
/// A text that says what a name may be.
pub fn parse_region(text: &str) -> Result<Arc<str>, String> {
    let name = text.trim().to_ascii_lowercase();
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    if !(1..=REGION_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_allowed) {
        let shown: String = text.chars().take(REGION_BYTES_MAX + 1).collect();
        return Err(format!("a region has 1 to {REGION_BYTES_MAX} letters, digits, - and _, not {shown:?}"));
    }
    if NOT_REGIONS.contains(&name.as_str()) {
        return Err(format!("no region can be named {name:?}; choose a name other than {}", NOT_REGIONS.join(", ")));
    }
    Ok(name.into())
}

/// Reads a failover order: the names of regions, each only once.
///
/// # Errors
/// A text that names the wrong region.
pub fn parse_failover_order<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> Result<Vec<Arc<str>>, String> {
    let mut order = Vec::new();
    for name in names {
        let region = parse_region(name.as_ref())?;
        if order.contains(&region) {
            return Err(format!("the region {region:?} is named twice"));
        }
        if order.len() == SOURCES_MAX {
            return Err(format!("a failover order has at most {SOURCES_MAX} regions"));
        }
        order.push(region);
    }
    Ok(order)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_region_is_one_label_that_means_nothing_else() {
        assert_eq!(parse_failover_order([" US", "ap-south_1"]), Ok(vec!["us".into(), "ap-south_1".into()]));
        for wrong in ["", "a.b", "größe", "Service", "consul", &"x".repeat(64)] {
            assert!(parse_region(wrong).is_err(), "{wrong}");
        }
        assert_eq!(parse_failover_order(["us", "US"]), Err("the region \"us\" is named twice".to_owned()));
    }
}
