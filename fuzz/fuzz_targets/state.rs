//! Tests the readers of the files in a data directory: the member, keys, the saved view and registered services.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    tidings::store::data_dir::reads(bytes);
    tidings::store::saved_keyring::reads(bytes);
    tidings::store::saved_view::reads(bytes);
    tidings_agent::services::can_decode(bytes);
});
