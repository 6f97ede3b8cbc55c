//! A suspected network partition, as a node reports it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// Limit on the members that a [`Partition`] names on each side, in alphabetical order.
pub const PARTITION_NAMES_MAX: usize = 8;

/// Limit on the zones that a [`Partition`] lists, in alphabetical order.
pub const PARTITION_ZONES_MAX: usize = 32;

/// The two sides of a suspected network partition, as this node sees them.
#[derive(Clone, PartialEq, Eq, Default, Hash, Debug, serde::Serialize)]
#[non_exhaustive]
pub struct Partition {
    /// How many members are unreachable.
    pub unreachable: usize,
    /// How many members are reachable or only suspected, this node included.
    pub reachable: usize,
    /// Names of unreachable members, sorted, at most [`PARTITION_NAMES_MAX`]. If the name of a member is unknown, its
    /// id.
    pub unreachable_names: Vec<Arc<str>>,
    /// Names of reachable and suspected members without this node, sorted, at most [`PARTITION_NAMES_MAX`].
    pub reachable_names: Vec<Arc<str>>,
    /// For each known zone, how many of its members are unreachable, and how many are reachable or suspected; at most
    /// [`PARTITION_ZONES_MAX`] zones.
    pub zones: BTreeMap<Arc<str>, (usize, usize)>,
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |names: &[Arc<str>], all: usize| {
            let more = if names.len() < all { ", ..." } else { "" };
            if names.is_empty() { String::new() } else { format!(" ({}{more})", names.join(", ")) }
        };
        let lost = names(&self.unreachable_names, self.unreachable);
        let kept = names(&self.reachable_names, self.reachable.saturating_sub(1));
        write!(f, "{} members are unreachable{lost}, {} are not{kept}", self.unreachable, self.reachable)?;
        for (index, (zone, (lost, kept))) in self.zones.iter().enumerate() {
            write!(f, "{} {zone} {lost} of {}", if index == 0 { "; lost by zone:" } else { "," }, lost + kept)?;
        }
        Ok(())
    }
}
