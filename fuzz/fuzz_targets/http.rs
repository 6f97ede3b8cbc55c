//! Tests the parsers for query strings and bodies of HTTP requests with any bytes, because any client can send them.
#![no_main]

use std::time::Duration;

use tidings_agent::http::auth::Tokens;
use tidings_agent_runtime::formats::json_body::{JsonBody, parse};
use tidings_agent_runtime::http::query::{QueryString, WAIT_MAX, parse_bool, parse_duration};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    if let Ok(text) = std::str::from_utf8(bytes) {
        if let Ok(query) = QueryString::parse(Some(text)) {
            if let Ok(blocking) = query.blocking() {
                assert!(blocking.wait <= WAIT_MAX, "no request waits longer");
            }
            let _ = (query.flag("passing"), query.values("tag").count(), query.has_only(&["index"]));
        }
        if let Some(span) = parse_duration(text) {
            assert!(span <= Duration::from_nanos(i64::MAX as u64), "what Go can hold");
        }
        let _ = (parse_bool(text), Tokens::parse(text));
    }
    let Ok(value) = parse(bytes) else { return };
    let Ok(body) = JsonBody::of(&value) else { return };
    for name in ["name", "port", "ttl", "tags", "meta", "check", "checks", "weights", "deregistercriticalserviceafter"]
    {
        let _ = (body.text(name), body.flag(name), body.duration(name), body.texts(name), body.map(name));
        let _ = (body.entries(name), body.object(name), body.objects(name));
        if let Ok(Some(number)) = body.number(name, 65_535) {
            assert!(number <= 65_535);
        }
    }
});
