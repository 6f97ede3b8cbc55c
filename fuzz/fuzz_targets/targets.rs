//! Tests the parsers of text that users write: the members to join, and the address to advertise.
#![no_main]

use tidings::internal::{Advertise, Target};

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(target) = text.parse::<Target>() {
        assert_eq!(target.to_string().parse(), Ok(target), "the printed target means the same");
    }
    let _ = text.parse::<Advertise>();
});
