//! Tests the parsers for registrations of Eureka clients, in JSON and XML, with any bytes.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    if let Ok(instance) = tidings_interfaces::eureka::parse_registration("WEB", bytes) {
        assert!(instance.id.as_str().starts_with("web/"));
    }
});
