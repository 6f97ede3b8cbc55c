//! The fingerprint of `/v2/view` must be the same in every release, because `tidings diff` compares it.

use serde_json::Value;

use crate::support::process::{Process, output, tidings_at};
use crate::support::request::request;

#[test]
fn the_fingerprint_of_a_view_hashes_its_rows_with_sorted_keys() {
    let (_agent, http) = Process::agent("a", &["--service", "name=web,addr=h:80,id=x"]);
    assert_eq!(output(&mut tidings_at(&http, &["maint", "on", "x"])).0, Some(0));
    let (_, view) = request(&http, "GET", "/v2/view", "", &Value::Null).expect("it answers");
    let view: Value = serde_json::from_str(&view).expect("JSON");
    assert_eq!(view["instances"][0]["unhealthy_reason"], "maintenance");
    let hashed = [&view["members"][0], &view["instances"][0]].map(|row| {
        let mut fields = row.as_object().expect("an object").clone();
        fields.retain(|key, _| !["gets_calls", "is_agent", "is_self", "tags"].contains(&key.as_str()));
        format!("{}\0", Value::Object(fields))
    });
    assert_eq!(view["fingerprint"], format!("{:016x}", xxhash_rust::xxh3::xxh3_64(hashed.concat().as_bytes())));
}
