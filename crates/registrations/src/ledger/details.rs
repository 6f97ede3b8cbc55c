//! Writes an operator's override into the details of a replica of Eureka or Nacos.

use serde_json::{Map, Value, json};

use tidings_core::ledger::metadata::{EUREKA, NACOS};
use tidings_core::own::OperatorChanges;
use tidings_core::records::Instance;

/// The replica with the override set or ended; `None` if that changes nothing.
pub(crate) fn with_override(replica: &Instance, changes: &OperatorChanges) -> Option<Instance> {
    let status = changes.overridden_status(replica)?;
    let (key, field, value) = match replica.meta.contains_key(EUREKA) {
        true => (EUREKA, "overridden", changes.status.map_or_else(|| json!("UNKNOWN"), |status| json!(status))),
        false => (NACOS, "is_enabled", json!(true)),
    };
    let mut details: Map<String, Value> = serde_json::from_str(replica.meta.get(key)?).ok()?;
    details.insert(field.to_owned(), value);
    Some(replica.clone().with_status(status).with_meta(key, Value::Object(details).to_string()))
}
