//! Tests the reader of a kubeconfig. It opens none of the files that the text names.
#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| {
    tidings_agent_runtime::sources::Kubeconfig::can_decode(text);
});
