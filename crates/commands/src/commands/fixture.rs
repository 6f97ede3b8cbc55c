//! Parts of answers for tests. Each takes the keys that matter to a test, and adds the others.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

pub(super) fn typed<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json).expect("it is an answer of an agent")
}

pub(super) fn member(keys: Value) -> Value {
    let usual = json!({
        "member": "a", "member_id": "id-a", "addr": "10.0.0.1:7900", "zone": "", "state": "reachable",
        "is_self": false, "generation": "1.0", "software": "1", "wire": [1, 4],
    });
    merged(usual, keys)
}

pub(super) fn agent(keys: Value) -> Value {
    let usual = json!({
        "cluster": "c", "member": member(json!({})), "status": "ready", "isolated": false, "insecure": false,
        "draining": false, "version": "1", "uptime_ms": 1, "datacenter": "dc1",
    });
    merged(usual, keys)
}

fn merged(mut usual: Value, keys: Value) -> Value {
    keys.as_object().into_iter().flatten().for_each(|(key, value)| usual[key] = value.clone());
    usual
}
