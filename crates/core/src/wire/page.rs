//! Encodes pages: the records in which an agent publishes statements about shared instances.

use std::net::IpAddr;

use bytes::Bytes;

use super::record_content::{FieldsWriter, KIND_PAGE, next_field};
use super::{WireError, content_hash, put, take_all};
use crate::records::shared::{GUESTS_MAX, LedgerPage, MachineOrder, REPEATED_ORDERS_MAX, RankedStatement};

pub(super) fn encode_page(page: &LedgerPage) -> Result<Bytes, WireError> {
    let mut fields = FieldsWriter::new(KIND_PAGE);
    fields.add(1, &page.number)?;
    fields.add_if(2, &page.header)?;
    for statement in &page.statements {
        fields.add(3, statement)?;
    }
    fields.add_if(4, &page.sync)?;
    fields.add_if(5, &page.notice)?;
    if let Some(notice) = &page.notice {
        fields.add_if(6, &Some(&notice.guests).filter(|guests| !guests.is_empty()))?;
        for order in &notice.repeated {
            fields.add(7, order)?;
        }
    }
    fields.finish()
}

pub(super) fn decode_page(mut rest: &[u8]) -> Result<LedgerPage, WireError> {
    let mut page = LedgerPage::default();
    let mut guests: Vec<IpAddr> = Vec::new();
    let mut repeated: Vec<MachineOrder> = Vec::new();
    while !rest.is_empty() {
        match next_field(&mut rest)? {
            (1, value) => page.number = take_all(value, "number of a page")?,
            (2, value) => page.header = Some(take_all(value, "header of a ledger")?),
            // A statement of a later version must not hide the others.
            (3, value) => page.statements.extend(take_all::<RankedStatement>(value, "statement")),
            (4, value) => page.sync = Some(take_all(value, "contact of an agent")?),
            (5, value) => page.notice = Some(take_all(value, "notice of an agent")?),
            (6, value) => guests = take_all(value, "guests of a machine")?,
            (7, value) if repeated.len() < REPEATED_ORDERS_MAX => repeated.push(take_all(value, "order of an agent")?),
            _ => {}
        }
    }
    if let Some(notice) = &mut page.notice {
        notice.guests = guests.into_iter().take(GUESTS_MAX).collect();
        for order in &mut repeated {
            order.guests.truncate(GUESTS_MAX);
        }
        notice.repeated = repeated;
    }
    Ok(page)
}

/// A hash of the statement that is the same at every member.
pub(crate) fn statement_digest(statement: &RankedStatement) -> u64 {
    let mut bytes = Vec::new();
    put(&mut bytes, statement).expect("it has only text and numbers");
    content_hash(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::shared::{AgentNotice, Maintenance};

    fn encoded(notice: &AgentNotice) -> Bytes {
        let page = LedgerPage { notice: Some(notice.clone()), ..LedgerPage::default() };
        let bytes = encode_page(&page).unwrap();
        assert_eq!(decode_page(&bytes[1..]), Ok(page));
        bytes
    }

    #[test]
    fn what_a_notice_has_gained_follows_its_released_bytes_in_further_fields() {
        let machine = IpAddr::from([10, 0, 0, 1]);
        let mut notice = AgentNotice {
            name: "a".into(),
            machine,
            maintenance: None,
            ends: 7,
            guests: Vec::new(),
            repeated: Vec::new(),
        };
        let released = encoded(&notice);
        assert!(released.ends_with(&[5, 9, 1, b'a', 0, 10, 0, 0, 1, 0, 7]));
        notice.guests.push(IpAddr::from([172, 17, 0, 2]));
        let with_guests = encoded(&notice);
        assert_eq!(with_guests[released.len()..], [6, 6, 1, 0, 172, 17, 0, 2]);
        let maintenance = Maintenance { reason: "r".into(), until_ms: None };
        notice.repeated.push(MachineOrder { agent: "b".into(), machine, guests: Vec::new(), maintenance });
        assert_eq!(encoded(&notice)[with_guests.len()..], [7, 11, 1, b'b', 0, 10, 0, 0, 1, 0, 1, b'r', 0]);
    }
}
