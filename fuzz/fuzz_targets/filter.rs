//! Tests the parser of filter expressions with any text, because any client can send one.
#![no_main]

use std::sync::Arc;

use tidings::select::Filter;
use tidings::internal::{FieldValue, Fields};

/// A document with a value for almost every field. The type of the value depends on the name of the field.
struct Anything;

impl Fields for Anything {
    fn field(&self, path: &[Arc<str>]) -> FieldValue<'_> {
        match path.iter().map(|part| part.len()).sum::<usize>() % 5 {
            0 => FieldValue::Absent,
            1 => FieldValue::Text("a text".into()),
            2 => FieldValue::Number(2),
            3 => FieldValue::Bool(true),
            _ => FieldValue::Texts(vec!["a".into(), "b".into()]),
        }
    }
}

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(filter) = text.parse::<Filter>() {
        let again = filter.to_string().parse::<Filter>();
        // With its escapes and parentheses the printed filter can be longer than the parser allows.
        if let Ok(again) = &again {
            assert_eq!(*again, filter, "the printed filter means the same");
            assert_eq!(again.holds(&Anything), filter.holds(&Anything));
        }
    }
});
