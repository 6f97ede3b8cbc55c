//! What a member knows of the sources of its cluster.

use std::sync::Arc;

use super::SourceKind;
use crate::effect::Report;

/// A source of imported instances, as one member sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct SourceStatus {
    /// The name of the source: that of a region, or `kubernetes`, `consul` or `etcd`.
    pub name: Arc<str>,
    /// What kind of system the source is.
    pub kind: SourceKind,
    /// Whether an importer has given a snapshot. Until then, nothing is known of the source's instances.
    pub is_known: bool,
    /// Set while no importer reaches a known source: its last contact, in milliseconds since the Unix epoch.
    pub stale_since: Option<u64>,
    /// The number of its instances.
    pub instances: usize,
    /// The members that import it, in the order of their ids.
    #[doc(hidden)]
    pub importers: Vec<ImporterStatus>,
}

impl SourceStatus {
    /// `connecting`, `live` or `stale`, the same in all outputs.
    pub const fn state_word(&self) -> &'static str {
        match (self.is_known, self.stale_since) {
            (false, _) => "connecting",
            (true, None) => "live",
            (true, Some(_)) => "stale",
        }
    }
}

/// A member that imports a source.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ImporterStatus {
    /// The name of the member.
    pub name: Arc<str>,
    /// Whether the member answers, and gets the changes of the source.
    pub is_live: bool,
    /// Why it is not live, or an entry of the source that it leaves out. Empty if there is no problem.
    pub problem: Arc<str>,
}

/// What has changed in the imports that a member shows.
#[derive(Default, Debug)]
pub struct ImportChanges {
    /// The changes of instances that all lookups find. Their owners are stand-ins, which are never members.
    pub local: Vec<Report>,
    /// The changes of instances in other regions, each with the name of the region.
    pub abroad: Vec<(Arc<str>, Report)>,
    /// All sources by name, if something in this list has changed.
    pub sources: Option<Vec<SourceStatus>>,
    /// The data centres that members have stated, if they have changed.
    pub datacenters: Option<Vec<Arc<str>>>,
    /// Whether the member has yet to fetch the records of its cluster, imported or not, if that has changed.
    pub lacks_records: Option<bool>,
}

impl ImportChanges {
    /// Whether nothing has changed.
    pub const fn is_empty(&self) -> bool {
        self.local.is_empty()
            && self.abroad.is_empty()
            && self.sources.is_none()
            && self.datacenters.is_none()
            && self.lacks_records.is_none()
    }
}
