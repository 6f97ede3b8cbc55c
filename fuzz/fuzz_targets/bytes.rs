//! Tests everything that decodes bytes from the network: headers and sections of datagrams, records, requests and
//! responses.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    tidings_core::wire::can_decode(bytes);
    tidings::internal::operator::can_decode(bytes);
});
