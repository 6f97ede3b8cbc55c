//! Tests the readers of the files in a data directory: the member, keys, the saved view and registered services.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    tidings::internal::data_dir::reads(bytes);
    tidings::internal::data_dir::reads_keyring(bytes);
    tidings::internal::data_dir::reads_view(bytes);
    tidings_agent::services::can_decode(bytes);
});
