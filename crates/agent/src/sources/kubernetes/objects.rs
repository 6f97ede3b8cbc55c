//! The parts of `discovery.k8s.io/v1` that the import reads. The server writes `null` for an empty list, and leaves out
//! what has its default, so most fields are optional.

use std::collections::BTreeMap;

use serde::Deserialize;

/// One page of a list.
#[derive(Debug, Deserialize)]
pub(super) struct SliceList {
    pub(super) kind: String,
    pub(super) metadata: ListMeta,
    pub(super) items: Option<Vec<EndpointSlice>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ListMeta {
    pub(super) resource_version: String,
    /// Asks for the next page. Absent or empty on the last one.
    pub(super) r#continue: Option<String>,
}

/// One line of a watch.
#[derive(Debug, Deserialize)]
#[serde(tag = "type", content = "object", rename_all = "UPPERCASE")]
pub(super) enum SliceEvent {
    Added(EndpointSlice),
    Modified(EndpointSlice),
    /// Also sent for a slice that has lost the label of the watch.
    Deleted(EndpointSlice),
    Bookmark {
        metadata: ListMeta,
    },
    Error {
        code: u16,
        #[serde(default)]
        message: String,
    },
}

#[derive(Debug, Deserialize)]
pub(super) struct EndpointSlice {
    pub(super) metadata: SliceMeta,
    pub(super) endpoints: Option<Vec<SliceEndpoint>>,
    pub(super) ports: Option<Vec<SlicePort>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SliceMeta {
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) resource_version: String,
    labels: Option<BTreeMap<String, String>>,
}

impl SliceMeta {
    /// The slice as messages name it.
    pub(super) fn described(&self) -> String {
        format!("slice {}/{}", self.namespace, self.name)
    }

    pub(super) fn label(&self, key: &str) -> Option<&str> {
        self.labels.as_ref()?.get(key).map(String::as_str)
    }
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SliceEndpoint {
    /// Only the first one has a meaning.
    pub(super) addresses: Option<Vec<String>>,
    pub(super) conditions: Option<EndpointConditions>,
    pub(super) node_name: Option<String>,
    pub(super) zone: Option<String>,
    pub(super) target_ref: Option<TargetRef>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
pub(super) struct EndpointConditions {
    pub(super) ready: Option<bool>,
    pub(super) serving: Option<bool>,
    pub(super) terminating: Option<bool>,
}

/// The pod behind an endpoint.
#[derive(Debug, Deserialize)]
pub(super) struct TargetRef {
    pub(super) name: Option<String>,
    pub(super) uid: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SlicePort {
    pub(super) name: Option<String>,
    /// The server does not check the range in a slice that a person has written.
    pub(super) port: Option<i64>,
    pub(super) protocol: Option<String>,
    pub(super) app_protocol: Option<String>,
}
