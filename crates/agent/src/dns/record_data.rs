//! The data of DNS records about addresses, members and instances.

use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::rr::rdata::{A, AAAA, TXT};
use hickory_proto::rr::{RData, RecordType};

use crate::catalog::metadata::public_meta;
use crate::services::{EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE};
use tidings_core::membership::Member;
use tidings_core::view::ServiceInstance;

/// Maximum size of a TXT record in bytes. An instance can have more metadata than fits into a message.
const TEXT_BYTES_MAX: usize = 8_192;

/// Maximum size of a single text in a TXT record, in bytes (RFC 1035 section 3.3).
const TEXT_PART_BYTES_MAX: usize = 255;

/// Whether an address belongs into records of this type: A for IPv4, AAAA for IPv6.
pub(super) fn is_of_type(ip: IpAddr, kind: RecordType) -> bool {
    if ip.is_ipv4() { kind == RecordType::A } else { kind == RecordType::AAAA }
}

/// The data of an A or AAAA record.
pub(super) fn address_data(ip: IpAddr) -> RData {
    match ip {
        IpAddr::V4(ip) => RData::A(A(ip)),
        IpAddr::V6(ip) => RData::AAAA(AAAA(ip)),
    }
}

/// The data of a TXT record about a member.
pub(super) fn member_text(member: &Member) -> RData {
    let zone = (!member.zone.is_empty()).then(|| format!("zone={}", member.zone));
    let said = [format!("id={}", member.peer.id), format!("version={}", member.software)];
    texts(said.into_iter().chain(zone)).expect("the id always fits")
}

/// The data of a TXT record about an instance. `None` if every text about the instance is too long.
pub(super) fn instance_text(offered: &ServiceInstance) -> Option<RData> {
    let instance = &offered.instance;
    let of = |key: &str, value: Option<&Arc<str>>| value.map(|value| format!("{key}={value}"));
    let said = [
        Some(format!("id={}", instance.id)),
        of("version", instance.version.as_ref()),
        of("zone", instance.zone.as_ref()),
        of("protocol", instance.protocol.as_ref()),
    ];
    let is_mark = |key: &str| [EXTERNAL_NODE, EXTERNAL_ADDRESS, EXTERNAL_ID].contains(&key);
    let meta = public_meta(instance).filter(|(key, _)| !is_mark(key)).map(|(key, value)| format!("{key}={value}"));
    texts(said.into_iter().flatten().chain(meta))
}

/// A TXT record of texts such as `key=value` (RFC 1464). Texts that are too long, and those beyond the record's size,
/// are left out. `None` if no text remains.
fn texts(pairs: impl IntoIterator<Item = String>) -> Option<RData> {
    let mut room = TEXT_BYTES_MAX;
    let mut parts = Vec::new();
    for pair in pairs.into_iter().filter(|pair| pair.len() <= TEXT_PART_BYTES_MAX) {
        let Some(left) = room.checked_sub(pair.len() + 1) else { break };
        room = left;
        parts.push(pair.into_bytes());
    }
    (!parts.is_empty()).then(|| TXT::try_new(parts.into_iter()).ok()).flatten().map(RData::TXT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_is_too_long_is_left_out_and_the_others_have_a_limit() {
        let long = format!("k={}", "x".repeat(254));
        assert!(texts([long.clone()]).is_none());
        let Some(RData::TXT(text)) = texts([long, "a=b".to_owned()]) else { panic!("one is left") };
        assert_eq!(text.to_string(), "a=b");
        let many = texts((0..1_000).map(|n| format!("{n:0200}")));
        let Some(RData::TXT(text)) = many else { panic!("some are left") };
        assert_eq!(text.to_string().len(), 8_192 / 201 * 200);
    }
}
