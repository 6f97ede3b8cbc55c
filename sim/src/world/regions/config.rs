//! The regions of a world, as the table `[regions]` of a scenario describes them.

use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize};
use tidings_core::grammar::split_list;

use crate::scenario::units::{Share, Span};
use crate::world::ClusterLayout;

/// Several clusters, and the gateways between them.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, expecting = r#"a table such as { names = ["eu", "us"], rtt = ["90ms"] }"#)]
pub(crate) struct RegionsConfig {
    /// Hosts are assigned to the regions in turn.
    #[serde(deserialize_with = "list")]
    pub(crate) names: Vec<String>,
    /// The round trips, in the order of [`Self::pairs`].
    #[serde(deserialize_with = "list")]
    pub(crate) rtt: Vec<Span>,
    /// So many of the first hosts of each region are gateways. Each imports from all other regions.
    pub(crate) gateways: usize,
    /// The share of packets that is lost between regions during the timeline.
    pub(crate) loss: Share,
    /// The failover order, in which each region skips itself. Empty: the order of `names`.
    #[serde(deserialize_with = "list")]
    pub(crate) failover: Vec<String>,
}

impl Default for RegionsConfig {
    /// Frankfurt, Virginia and Singapore, with the round trips of the preset `wan5`.
    fn default() -> Self {
        Self {
            names: ["eu", "us", "asia"].map(str::to_owned).to_vec(),
            rtt: [90, 160, 220].map(Span::from_millis).to_vec(),
            gateways: 2,
            loss: Share(0.0),
            failover: Vec::new(),
        }
    }
}

impl RegionsConfig {
    /// Which host is in which region.
    pub(crate) const fn layout(&self) -> ClusterLayout {
        ClusterLayout { count: self.names.len() }
    }

    /// The pairs of regions by their numbers: the first with each later one, then the second, and so on.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (usize, usize)> {
        let count = self.names.len();
        (0..count).flat_map(move |one| (one + 1..count).map(move |other| (one, other)))
    }

    /// The regions to which the members of the region `home` fail over, in their order.
    pub(super) fn failover_from(&self, home: usize) -> impl Iterator<Item = &str> {
        let order = if self.failover.is_empty() { &self.names } else { &self.failover };
        order.iter().filter(move |name| **name != self.names[home]).map(String::as_str)
    }
}

/// Reads a list, and also its items with commas between them, as `--set` gives them.
fn list<'de, D: Deserializer<'de>, T: DeserializeOwned>(deserializer: D) -> Result<Vec<T>, D::Error> {
    let items = match toml::Value::deserialize(deserializer)? {
        toml::Value::String(text) => split_list(&text).collect::<Vec<_>>().into(),
        other => other,
    };
    items.try_into().map_err(|error: toml::de::Error| D::Error::custom(error.message()))
}
