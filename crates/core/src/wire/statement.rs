//! Encodes statements: the records in which a member names a source that it imports or its data centre.

use std::sync::Arc;

use bytes::Bytes;

use super::page::{decode_page, encode_page};
use super::record_content::{FieldsWriter, KIND_DATACENTER, KIND_PAGE, KIND_SOURCE, next_field};
use super::{WireError, split, take_all};
use crate::records::limits::REASON_BYTES_MAX;
use crate::records::{SourceState, Statement, check_name};

/// Encodes a statement as the content of a record.
pub fn encode_statement(statement: &Statement) -> Result<Bytes, WireError> {
    let (kind, name) = match statement {
        Statement::Source(state) => (KIND_SOURCE, &state.source),
        Statement::Datacenter(name) => (KIND_DATACENTER, name),
        Statement::Page(page) => return encode_page(page),
    };
    let mut fields = FieldsWriter::new(kind);
    fields.add(1, name)?;
    if let Statement::Source(state) = statement {
        fields.add(2, &state.kind)?;
        fields.add(3, &state.link)?;
        fields.add(4, &state.problem)?;
    }
    fields.finish()
}

/// Decodes the content of such a record. Its texts are checked, because they are shown to people.
pub fn decode_statement(mut rest: &[u8]) -> Result<Statement, WireError> {
    let record_kind = split(&mut rest, 1, "record kind")?[0];
    if record_kind == KIND_PAGE {
        return decode_page(rest).map(Statement::Page);
    }
    let (mut name, mut problem) = (Arc::<str>::default(), Arc::<str>::default());
    let (mut kind, mut link) = (None, None);
    while !rest.is_empty() {
        match next_field(&mut rest)? {
            (1, value) => name = take_all(value, "name")?,
            (2, value) => kind = Some(take_all(value, "kind of source")?),
            (3, value) => link = Some(take_all(value, "link")?),
            (4, value) => problem = take_all(value, "problem")?,
            _ => {}
        }
    }
    if check_name("name", &name).is_err() || problem.len() > REASON_BYTES_MAX || problem.contains(char::is_control) {
        return Err(WireError::Invalid("text of a statement"));
    }
    match (record_kind, kind, link) {
        (KIND_SOURCE, Some(kind), Some(link)) => {
            Ok(Statement::Source(SourceState { source: name, kind, link, problem }))
        }
        (KIND_DATACENTER, ..) => Ok(Statement::Datacenter(name)),
        _ => Err(WireError::Invalid("statement")),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_statement_is_read_or_refused(kind in 3..8_u8, rest in proptest::collection::vec(0..8_u8, 0..24)) {
            if let Ok(statement) = decode_statement(&[&[kind], &rest[..]].concat()) {
                prop_assert_eq!(decode_statement(&encode_statement(&statement).unwrap()), Ok(statement));
            }
        }
    }
}
