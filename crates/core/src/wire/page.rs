//! Encodes pages: the records in which an agent publishes statements about shared instances.

use bytes::Bytes;

use super::record_content::{FieldsWriter, KIND_PAGE, next_field};
use super::{WireError, content_hash, put, take_all};
use crate::records::shared::{LedgerPage, RankedStatement};

pub(super) fn encode_page(page: &LedgerPage) -> Result<Bytes, WireError> {
    let mut fields = FieldsWriter::new(KIND_PAGE);
    fields.add(1, &page.number)?;
    fields.add_if(2, &page.header)?;
    for statement in &page.statements {
        fields.add(3, statement)?;
    }
    fields.add_if(4, &page.sync)?;
    fields.add_if(5, &page.notice)?;
    fields.finish()
}

pub(super) fn decode_page(mut rest: &[u8]) -> Result<LedgerPage, WireError> {
    let mut page = LedgerPage::default();
    while !rest.is_empty() {
        match next_field(&mut rest)? {
            (1, value) => page.number = take_all(value, "number of a page")?,
            (2, value) => page.header = Some(take_all(value, "header of a ledger")?),
            // A statement of a later version must not hide the others.
            (3, value) => page.statements.extend(take_all::<RankedStatement>(value, "statement")),
            (4, value) => page.sync = Some(take_all(value, "contact of an agent")?),
            (5, value) => page.notice = Some(take_all(value, "notice of an agent")?),
            _ => {}
        }
    }
    Ok(page)
}

/// A hash of the statement that is the same at every member.
pub(crate) fn statement_digest(statement: &RankedStatement) -> u64 {
    let mut bytes = Vec::new();
    put(&mut bytes, statement).expect("it has only text and numbers");
    content_hash(&bytes)
}
