//! How a client's node shows a weight that an operator has set. Without one, the node is as its client wrote it.

use super::layout::{split_path, url_decoded, url_encoded};
use super::node::{EphemeralNode, NodeHead};
use tidings_agent_runtime::catalog::metadata::operator_weight;
use tidings_agent_runtime::formats::dubbo::{is_provider, url_with_weight};
use tidings_agent_runtime::formats::stored_value::{carries_weight, with_operator_weight};
use tidings_core::records::Instance;

/// A weight is added to the version above this many bits, so that no write of the client leads to the same version.
const VERSION_BITS: u32 = 14;

/// The path that takes the place of `path`, if its name is the URL of a Dubbo provider.
pub(super) fn weighted_path(path: &str, instance: &Instance) -> Option<String> {
    let weight = operator_weight(instance).filter(|_| is_provider(instance))?;
    let (parent, name) = split_path(path)?;
    let url = Some(url_decoded(name)).filter(|url| url.contains("://"))?;
    Some(format!("{parent}/{}", url_encoded(&url_with_weight(&url, weight))))
}

pub(super) fn shown_data(instance: &Instance) -> Option<Vec<u8>> {
    let written = EphemeralNode::of(instance)?.data?;
    Some(with_operator_weight(&written, "/payload/metadata", instance).map_or_else(|| written.into(), Into::into))
}

/// Whether the readers of the node of an instance can heed a weight of 0.
pub(super) fn shows_weight(instance: &Instance) -> bool {
    let Some(node) = EphemeralNode::of(instance) else { return false };
    is_provider(instance) || carries_weight(&node.data.unwrap_or_default(), "/payload/metadata", instance)
}

/// Curator's caches ignore new data under an old version.
pub(super) fn shown_version(instance: &Instance) -> i32 {
    let written = NodeHead::of(instance).unwrap_or_default().version;
    let Some(weight) = operator_weight(instance) else { return written };
    written.wrapping_add((weight.cast_signed() + 1) << VERSION_BITS) & i32::MAX
}
