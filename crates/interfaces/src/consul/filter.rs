//! The parameter `filter` of `/v1`, and which fields it can use for each kind of response.

use std::borrow::Cow;
use std::sync::Arc;

use serde::Serialize;
use serde_json::Value;

use tidings::internal::{FieldKind, FieldValue, Fields, Schema};
use tidings::select::Filter;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;

/// The fields that filters can use on one kind of JSON object: their paths, where `*` stands for any key, and types.
pub(super) struct FilterSchema {
    fields: &'static [(&'static [&'static str], FieldKind)],
    known: &'static str,
}

/// The fields for filters on `/v1/health/service`.
pub(super) const ENTRIES: FilterSchema = FilterSchema {
    fields: &[
        (&["Node", "ID"], FieldKind::Text),
        (&["Node", "Node"], FieldKind::Text),
        (&["Node", "Address"], FieldKind::Text),
        (&["Node", "Datacenter"], FieldKind::Text),
        (&["Node", "Meta"], FieldKind::Map),
        (&["Node", "Meta", "*"], FieldKind::Text),
        (&["Node", "TaggedAddresses"], FieldKind::Map),
        (&["Node", "TaggedAddresses", "*"], FieldKind::Text),
        (&["Service", "ID"], FieldKind::Text),
        (&["Service", "Kind"], FieldKind::Text),
        (&["Service", "Service"], FieldKind::Text),
        (&["Service", "Namespace"], FieldKind::Text),
        (&["Service", "Tags"], FieldKind::List),
        (&["Service", "Address"], FieldKind::Text),
        (&["Service", "Meta"], FieldKind::Map),
        (&["Service", "Meta", "*"], FieldKind::Text),
        (&["Service", "Port"], FieldKind::Number),
        (&["Service", "Weights", "Passing"], FieldKind::Number),
        (&["Service", "Weights", "Warning"], FieldKind::Number),
        (&["Service", "EnableTagOverride"], FieldKind::Bool),
        (&["Service", "TaggedAddresses"], FieldKind::Map),
        (&["Service", "TaggedAddresses", "*", "Address"], FieldKind::Text),
        (&["Service", "TaggedAddresses", "*", "Port"], FieldKind::Number),
        (&["Service", "Connect", "Native"], FieldKind::Bool),
        (&["Service", "Proxy", "DestinationServiceName"], FieldKind::Text),
        (&["Checks", "Node"], FieldKind::Text),
        (&["Checks", "CheckID"], FieldKind::Text),
        (&["Checks", "Name"], FieldKind::Text),
        (&["Checks", "Status"], FieldKind::Text),
        (&["Checks", "Notes"], FieldKind::Text),
        (&["Checks", "Output"], FieldKind::Text),
        (&["Checks", "ServiceID"], FieldKind::Text),
        (&["Checks", "ServiceName"], FieldKind::Text),
        (&["Checks", "ServiceTags"], FieldKind::List),
        (&["Checks", "Type"], FieldKind::Text),
    ],
    known: "Node.X, Service.X, Checks.X as in the answer, Node.Meta.KEY and Service.Meta.KEY",
};

/// The fields for filters on `/v1/catalog/service` and `/v1/catalog/services`.
pub(super) const ROWS: FilterSchema = FilterSchema {
    fields: &[
        (&["ID"], FieldKind::Text),
        (&["Node"], FieldKind::Text),
        (&["Address"], FieldKind::Text),
        (&["Datacenter"], FieldKind::Text),
        (&["TaggedAddresses"], FieldKind::Map),
        (&["TaggedAddresses", "*"], FieldKind::Text),
        (&["NodeMeta"], FieldKind::Map),
        (&["NodeMeta", "*"], FieldKind::Text),
        (&["ServiceKind"], FieldKind::Text),
        (&["ServiceID"], FieldKind::Text),
        (&["ServiceName"], FieldKind::Text),
        (&["ServiceTags"], FieldKind::List),
        (&["Namespace"], FieldKind::Text),
        (&["ServiceAddress"], FieldKind::Text),
        (&["ServiceMeta"], FieldKind::Map),
        (&["ServiceMeta", "*"], FieldKind::Text),
        (&["ServicePort"], FieldKind::Number),
        (&["ServiceWeights", "Passing"], FieldKind::Number),
        (&["ServiceWeights", "Warning"], FieldKind::Number),
        (&["ServiceEnableTagOverride"], FieldKind::Bool),
        (&["ServiceTaggedAddresses"], FieldKind::Map),
        (&["ServiceTaggedAddresses", "*", "Address"], FieldKind::Text),
        (&["ServiceTaggedAddresses", "*", "Port"], FieldKind::Number),
        (&["ServiceConnect", "Native"], FieldKind::Bool),
        (&["ServiceProxy", "DestinationServiceName"], FieldKind::Text),
    ],
    known: "ID, Node, Address, Datacenter, TaggedAddresses, NodeMeta.KEY, ServiceID, ServiceName, ServiceTags, \
            Namespace, ServiceAddress, ServiceMeta.KEY, ServicePort, ServiceWeights.X",
};

/// The fields for filters on `/v1/catalog/nodes`.
pub(super) const NODES: FilterSchema = FilterSchema {
    fields: &[
        (&["ID"], FieldKind::Text),
        (&["Node"], FieldKind::Text),
        (&["Address"], FieldKind::Text),
        (&["Datacenter"], FieldKind::Text),
        (&["Meta"], FieldKind::Map),
        (&["Meta", "*"], FieldKind::Text),
        (&["TaggedAddresses"], FieldKind::Map),
        (&["TaggedAddresses", "*"], FieldKind::Text),
    ],
    known: "ID, Node, Address, Datacenter, TaggedAddresses, Meta.KEY",
};

/// The fields for filters on `/v1/agent/members`.
pub(super) const MEMBERS: FilterSchema = FilterSchema {
    fields: &[
        (&["Name"], FieldKind::Text),
        (&["Addr"], FieldKind::Text),
        (&["Port"], FieldKind::Number),
        (&["Status"], FieldKind::Number),
        (&["Tags"], FieldKind::Map),
        (&["Tags", "*"], FieldKind::Text),
    ],
    known: "Name, Addr, Port, Status, Tags.KEY",
};

/// The fields for filters on `/v1/agent/services` and `/v1/catalog/node-services`.
pub(super) const INSTANCES: FilterSchema = FilterSchema {
    fields: &[
        (&["ID"], FieldKind::Text),
        (&["Kind"], FieldKind::Text),
        (&["Service"], FieldKind::Text),
        (&["Namespace"], FieldKind::Text),
        (&["Tags"], FieldKind::List),
        (&["Meta"], FieldKind::Map),
        (&["Meta", "*"], FieldKind::Text),
        (&["Port"], FieldKind::Number),
        (&["Address"], FieldKind::Text),
        (&["Weights", "Passing"], FieldKind::Number),
        (&["Weights", "Warning"], FieldKind::Number),
        (&["EnableTagOverride"], FieldKind::Bool),
        (&["Connect", "Native"], FieldKind::Bool),
        (&["Proxy", "DestinationServiceName"], FieldKind::Text),
        (&["TaggedAddresses"], FieldKind::Map),
        (&["TaggedAddresses", "*", "Address"], FieldKind::Text),
        (&["TaggedAddresses", "*", "Port"], FieldKind::Number),
    ],
    known: "ID, Service, Namespace, Tags, Meta.KEY, Port, Address, Weights.X, TaggedAddresses.TAG.X",
};

/// The fields for filters on `/v1/agent/checks`, `/v1/health/checks`, `/v1/health/node` and `/v1/health/state`.
pub(super) const CHECKS: FilterSchema = FilterSchema {
    fields: &[
        (&["Node"], FieldKind::Text),
        (&["CheckID"], FieldKind::Text),
        (&["Name"], FieldKind::Text),
        (&["Status"], FieldKind::Text),
        (&["Notes"], FieldKind::Text),
        (&["Output"], FieldKind::Text),
        (&["ServiceID"], FieldKind::Text),
        (&["ServiceName"], FieldKind::Text),
        (&["ServiceTags"], FieldKind::List),
        (&["Namespace"], FieldKind::Text),
        (&["Type"], FieldKind::Text),
        (&["Interval"], FieldKind::Text),
        (&["Timeout"], FieldKind::Text),
    ],
    known: "Node, CheckID, Name, Status, Notes, Output, ServiceID, ServiceName, ServiceTags, Namespace, Type, \
            Interval, Timeout",
};

impl Schema for FilterSchema {
    fn kind(&self, path: &[Arc<str>]) -> Option<FieldKind> {
        let is_it = |pattern: &[&str]| {
            pattern.len() == path.len()
                && pattern.iter().zip(path).all(|(part, asked)| *part == "*" || part.eq_ignore_ascii_case(asked))
        };
        self.fields.iter().find(|(pattern, _)| is_it(pattern)).map(|(_, kind)| *kind)
    }

    fn known(&self) -> &str {
        self.known
    }
}

/// The filter of a request, if it has one.
pub(super) struct RequestFilter(Option<Filter>);

impl RequestFilter {
    /// Parses the parameter `filter`.
    ///
    /// # Errors
    /// The filter is malformed, or uses a field that is not in `documents`.
    pub(super) fn of(query: &QueryString, documents: &FilterSchema) -> Result<Self, ErrorResponse> {
        Ok(Self(query.text("filter").map(|text| Filter::parse(text, documents)).transpose()?))
    }

    pub(super) const fn is_absent(&self) -> bool {
        self.0.is_none()
    }

    /// Whether an object matches the filter. Without a filter, every object does.
    pub(super) fn matches(&self, document: &impl Serialize) -> bool {
        let Some(filter) = &self.0 else { return true };
        let value = serde_json::to_value(document).expect("keys are text");
        filter.holds(&JsonDocument(value))
    }
}

struct JsonDocument(Value);

impl Fields for JsonDocument {
    fn field(&self, path: &[Arc<str>]) -> FieldValue<'_> {
        mesh_field(path).unwrap_or_else(|| field(&self.0, path))
    }

    fn field_of_each(&self, path: &[Arc<str>]) -> Option<Vec<FieldValue<'_>>> {
        let (first, rest) = path.split_first().filter(|(_, rest)| !rest.is_empty())?;
        let objects = child(&self.0, first)?.as_array()?;
        Some(objects.iter().map(|object| field(object, rest)).collect())
    }
}

/// The value of a field about the service mesh. Responses leave these out, because no service is part of one.
fn mesh_field(path: &[Arc<str>]) -> Option<FieldValue<'static>> {
    let [.., object, name] = path else { return None };
    match (object.strip_prefix("Service").unwrap_or(object), &**name) {
        ("Connect", "Native") => Some(FieldValue::Bool(false)),
        ("Proxy", "DestinationServiceName") => Some(FieldValue::Text(Cow::Borrowed(""))),
        _ => None,
    }
}

fn field<'v>(value: &'v Value, path: &[Arc<str>]) -> FieldValue<'v> {
    path.iter().try_fold(value, |value, name| child(value, name)).map_or(FieldValue::Absent, whole)
}

/// A field of an object: the one with exactly this name, or else with this name in any case.
fn child<'v>(object: &'v Value, name: &str) -> Option<&'v Value> {
    let fields = object.as_object()?;
    fields.get(name).or_else(|| fields.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value))
}

fn whole(value: &Value) -> FieldValue<'_> {
    match value {
        Value::Null => FieldValue::Absent,
        Value::Bool(yes) => FieldValue::Bool(*yes),
        Value::Number(number) => number.as_i64().map_or(FieldValue::Absent, FieldValue::Number),
        Value::String(text) => FieldValue::Text(Cow::Borrowed(text)),
        Value::Array(all) => FieldValue::Texts(all.iter().filter_map(Value::as_str).map(Cow::Borrowed).collect()),
        Value::Object(fields) => FieldValue::Texts(fields.keys().map(|key| Cow::Borrowed(&**key)).collect()),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn holds(filter: &str, documents: &FilterSchema, document: &Value) -> bool {
        Filter::parse(filter, documents).unwrap().holds(&JsonDocument(document.clone()))
    }

    #[test]
    fn a_filter_asks_for_what_stands_in_the_answer() {
        let entry = json!({
            "Node": {"Node": "a", "Meta": {"rack": "b7", "Rack": "x"}},
            "Service": {"Tags": ["v1", "canary"], "Port": 80, "Meta": {}, "Weights": {"Passing": 3}},
            "Checks": [{"Status": "passing", "CheckID": "serfHealth"}, {"Status": "critical", "CheckID": "c"}],
        });
        for yes in [
            r#"Service.Tags contains "canary""#,
            r#""v1" in Service.Tags and Service.Port == 80"#,
            r#"Node.Meta.rack == "b7" and Node.Meta["Rack"] == "x""#,
            "Service.Meta.none is empty",
            "Checks.Status == critical",
            "Checks.CheckID matches `^serf`",
            "Service.Weights.Passing != 1",
            "not Checks.Status == warning",
            "Checks.Status != critical and Checks.CheckID contains erf",
        ] {
            assert!(holds(yes, &ENTRIES, &entry), "{yes}");
        }
        assert!(!holds("Checks.Status == warning", &ENTRIES, &entry));
        assert!(!holds("Service.Tags contains v2", &ENTRIES, &entry));
    }

    #[test]
    fn what_a_document_cannot_have_is_refused() {
        for (wrong, documents) in [
            ("Service.Nope == 1", &ENTRIES),
            ("Service.Port contains 8", &ENTRIES),
            ("Meta.x == 1", &ROWS),
            ("NodeMeta.rack_name == ", &ROWS),
        ] {
            assert!(Filter::parse(wrong, documents).is_err(), "{wrong}");
        }
        assert!(Filter::parse(r#"NodeMeta.rack_name == "2304""#, &ROWS).is_ok(), "as Prometheus sends it");
    }
}
