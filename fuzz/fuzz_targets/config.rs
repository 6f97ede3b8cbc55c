//! Tests the reader of the configuration file. The reader belongs to the command line, whose sources are compiled into
//! this target.
#![no_main]

#[allow(dead_code)]
#[path = "../../src/bound_child.rs"]
mod bound_child;
#[allow(dead_code)]
#[path = "../../src/cli/mod.rs"]
mod cli;

// A plain `cargo check` leaves this out, because `reads_config` exists only for cargo-fuzz.
#[cfg(fuzzing)]
libfuzzer_sys::fuzz_target!(|text: &str| {
    cli::reads_config(text);
});
