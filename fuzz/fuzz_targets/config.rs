//! Tests the reader of the configuration file.
#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| {
    tidings_cli::reads_config(text);
});
