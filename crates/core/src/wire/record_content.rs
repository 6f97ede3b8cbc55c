//! Encodes the content of records as a kind and tagged fields. Members store and pass on the content as its owner wrote
//! it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

#[cfg(test)]
use super::future_version;
use super::text::{SINGLE_BYTE_MAX, for_each_entry, take_len, whole_text};
use super::{WireError, put, split, take_all};
use crate::membership::Generation;
use crate::records::limits::RECORD_BYTES_MAX;
use crate::records::{
    Endpoint, Host, Instance, InstanceStatus, Key, MemberRecord, MemberTags, Origin, RecordContent, RestartPhase,
};

const KIND_MEMBER: u8 = 1;
const KIND_INSTANCE: u8 = 2;
/// An instance with its origin.
const KIND_IMPORT: u8 = 3;
pub(super) const KIND_SOURCE: u8 = 4;
pub(super) const KIND_DATACENTER: u8 = 5;
pub(super) const KIND_PAGE: u8 = 6;
// Kind 7 is reserved. Some members publish it, and this one passes it on unread.
pub(super) const KIND_CREDENTIAL: u8 = 8;
pub(super) const KIND_VALUE: u8 = 9;

/// The field that a member adds to its own copy of a stale import. It is never sent.
const STALE_SINCE: u8 = 17;

/// The highest tag among the fields of an instance that this version reads.
const LAST_KNOWN_FIELD: u8 = STALE_SINCE;

/// Most records fit into this many bytes.
const USUAL_CONTENT_BYTES: usize = 192;

/// All metadata that tidings itself reads begins with this.
const RESERVED_META_PREFIX: &str = "tidings-";

/// Encodes the content of a record: its kind, then tagged fields.
pub(super) struct FieldsWriter(Vec<u8>);

impl FieldsWriter {
    pub(super) fn new(kind: u8) -> Self {
        let mut bytes = Vec::with_capacity(USUAL_CONTENT_BYTES);
        bytes.push(kind);
        Self(bytes)
    }

    pub(super) fn add<T: Serialize>(&mut self, tag: u8, value: &T) -> Result<(), WireError> {
        self.0.extend([tag, 0]);
        let start = self.0.len();
        put(&mut self.0, value)?;
        if let Ok(len @ ..=SINGLE_BYTE_MAX) = u8::try_from(self.0.len() - start) {
            self.0[start - 1] = len;
            return Ok(());
        }
        let value = self.0.split_off(start);
        self.0.pop();
        put(&mut self.0, &(value.len() as u32))?;
        self.0.extend_from_slice(&value);
        Ok(())
    }

    pub(super) fn add_if<T: Serialize>(&mut self, tag: u8, value: &Option<T>) -> Result<(), WireError> {
        value.as_ref().map_or(Ok(()), |value| self.add(tag, value))
    }

    pub(super) fn finish(self) -> Result<Bytes, WireError> {
        let Self(fields) = self;
        #[cfg(test)]
        let fields = Self(fields).pretended()?.0;
        let bytes = fields.len();
        if bytes > RECORD_BYTES_MAX {
            return Err(WireError::TooLarge { what: "record", bytes, limit: RECORD_BYTES_MAX });
        }
        Ok(Bytes::from(fields))
    }

    #[cfg(test)]
    fn pretended(mut self) -> Result<Self, WireError> {
        if future_version::is_newer() {
            self.add(future_version::TAG, &future_version::NEW_CONTENT)?;
        }
        Ok(self)
    }
}

/// Splits the next field off the front of `bytes`; returns its tag and its value.
pub(super) fn next_field<'a>(bytes: &mut &'a [u8]) -> Result<(u8, &'a [u8]), WireError> {
    let tag = split(bytes, 1, "field tag")?[0];
    let len: u32 = take_len(bytes, "field length")?;
    Ok((tag, split(bytes, len as usize, "field")?))
}

/// A host as it is encoded. `Host` is an untagged enum for the sake of readable JSON, but bincode needs a tag.
#[derive(Serialize, Deserialize)]
enum WireHost {
    Ip(IpAddr),
    Name(Arc<str>),
}

#[derive(Serialize, Deserialize)]
struct WireEndpoint(WireHost, u16);

impl From<&Endpoint> for WireEndpoint {
    fn from(endpoint: &Endpoint) -> Self {
        let host = match &endpoint.host {
            Host::Ip(ip) => WireHost::Ip(*ip),
            Host::Name(name) => WireHost::Name(name.clone()),
        };
        Self(host, endpoint.port)
    }
}

impl From<WireEndpoint> for Endpoint {
    fn from(WireEndpoint(host, port): WireEndpoint) -> Self {
        let host = match host {
            WireHost::Ip(ip) => Host::Ip(ip),
            WireHost::Name(name) => Host::Name(name),
        };
        Self { host, port }
    }
}

/// Encodes the content of an instance's record. The instance must have been validated.
///
/// # Errors
/// [`WireError::TooLarge`] if the content exceeds the limit. The error contains the size and the limit.
pub fn encode_instance(instance: &Instance) -> Result<Bytes, WireError> {
    instance_fields(instance)?.finish()
}

/// Like [`encode_instance`], but also accepts an instance that is too large to be registered.
pub(super) fn encode_any_instance(instance: &Instance) -> Result<Vec<u8>, WireError> {
    Ok(instance_fields(instance)?.0)
}

fn instance_fields(instance: &Instance) -> Result<FieldsWriter, WireError> {
    let mut fields = FieldsWriter::new(if instance.origin.is_some() { KIND_IMPORT } else { KIND_INSTANCE });
    fields.add(1, &instance.service)?;
    fields.add(2, &WireEndpoint::from(&instance.address))?;
    fields.add(3, &instance.registered_at)?;
    fields.add_if(4, &instance.version)?;
    if !instance.ports.is_empty() {
        fields.add(5, &instance.ports)?;
    }
    if !instance.addresses.is_empty() {
        let addresses: Vec<_> = instance.addresses.iter().map(|(tag, at)| (tag, WireEndpoint::from(at))).collect();
        fields.add(6, &addresses)?;
    }
    if !instance.tags.is_empty() {
        fields.add(7, &instance.tags)?;
    }
    if !instance.meta.is_empty() {
        fields.add(8, &instance.meta)?;
    }
    if instance.weight != DEFAULT_WEIGHT {
        fields.add(9, &instance.weight)?;
    }
    fields.add_if(10, &instance.group)?;
    fields.add_if(11, &instance.namespace)?;
    fields.add_if(12, &instance.zone)?;
    fields.add_if(13, &instance.protocol)?;
    if instance.status != InstanceStatus::default() {
        fields.add(14, &status_parts(&instance.status))?;
    }
    if let Some(origin) = &instance.origin {
        fields.add(15, &(&origin.source, origin.kind, &origin.node))?;
        fields.add(16, &instance.id)?;
    }
    #[cfg(test)]
    if future_version::is_newer() && &*instance.service == future_version::NEW_KIND {
        fields.0[0] = future_version::KIND;
    }
    Ok(fields)
}

/// Whether this is the content of an import.
pub(crate) fn is_import(content: &[u8]) -> bool {
    content.first() == Some(&KIND_IMPORT)
}

/// The content of an import, with the time since which it is stale.
pub(crate) fn with_stale_mark(content: &[u8], since: u64) -> Vec<u8> {
    let mut fields = FieldsWriter(content.to_vec());
    fields.add(STALE_SINCE, &since).expect("a number encodes");
    fields.0
}

/// The default weight, which is left out when an instance is encoded.
const DEFAULT_WEIGHT: u32 = 1;

fn status_parts(status: &InstanceStatus) -> (u8, Option<&Arc<str>>) {
    match status {
        InstanceStatus::Starting => (0, None),
        InstanceStatus::Passing => (1, None),
        InstanceStatus::Warning => (2, None),
        InstanceStatus::Critical => (3, None),
        InstanceStatus::Draining => (4, None),
        InstanceStatus::Maintenance(reason) => (5, Some(reason)),
    }
}

/// Decodes a status. An unknown one comes from a newer version and counts as critical, so the instance gets no traffic.
fn status_from((number, reason): (u8, Option<Arc<str>>)) -> InstanceStatus {
    match number {
        0 => InstanceStatus::Starting,
        1 => InstanceStatus::Passing,
        2 => InstanceStatus::Warning,
        4 => InstanceStatus::Draining,
        5 => InstanceStatus::Maintenance(reason.unwrap_or_default()),
        _ => InstanceStatus::Critical,
    }
}

/// Encodes the content of a member's own record.
///
/// # Errors
/// [`WireError::TooLarge`] if the content exceeds the limit. The error contains the size and the limit.
pub fn encode_member(member: &MemberRecord) -> Result<Bytes, WireError> {
    let mut fields = FieldsWriter::new(KIND_MEMBER);
    fields.add(1, &member.addr)?;
    fields.add(2, &member.generation)?;
    fields.add(3, &member.nonce)?;
    fields.add(4, &member.name)?;
    fields.add(5, &member.zone)?;
    if !member.addresses.is_empty() {
        fields.add(6, &member.addresses)?;
    }
    fields.add(7, &member.wire)?;
    fields.add(8, &member.software)?;
    // Field 10 is reserved for a public key, and `with_published_mark` adds field 13.
    if member.has_left {
        fields.add(9, &member.has_left)?;
    }
    if !member.tags.is_empty() {
        fields.add(11, &member.tags)?;
    }
    if member.restart != RestartPhase::None {
        fields.add(12, &member.restart)?;
    }
    fields.finish()
}

/// Decodes the content of a record. Kinds and fields of newer versions are skipped.
///
/// # Errors
/// [`WireError`] if the content is malformed or a required field is missing.
pub fn decode_content(key: &Key, content: &[u8]) -> Result<RecordContent, WireError> {
    let mut rest = content;
    match split(&mut rest, 1, "record kind")?[0] {
        KIND_MEMBER if key.is_member() => decode_member(rest).map(|m| RecordContent::Member(Arc::new(m))),
        KIND_INSTANCE if !key.is_member() => decode_instance(key, rest).map(|i| RecordContent::Instance(Arc::new(i))),
        KIND_IMPORT if !key.is_member() => decode_import(key, rest).map(|i| RecordContent::Instance(Arc::new(i))),
        KIND_MEMBER | KIND_INSTANCE | KIND_IMPORT => Err(WireError::Invalid("record kind for its key")),
        _ => Ok(RecordContent::Unknown),
    }
}

/// Decodes what [`encode_any_instance`] wrote. Accepts every id, even an empty one.
pub(super) fn decode_any_instance(key: &Key, content: &[u8]) -> Result<Instance, WireError> {
    match content.split_first() {
        Some((&KIND_INSTANCE, rest)) => decode_instance(key, rest),
        Some((&KIND_IMPORT, rest)) => decode_import(key, rest),
        _ => Err(WireError::Invalid("instance")),
    }
}

/// The names by which lookups find an instance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(crate) struct InstanceNames<'a> {
    pub(crate) namespace: Option<&'a str>,
    pub(crate) group: Option<&'a str>,
    pub(crate) service: &'a str,
}

impl<'a> InstanceNames<'a> {
    pub(crate) fn of(instance: &'a Instance) -> Self {
        Self { namespace: instance.namespace.as_deref(), group: instance.group.as_deref(), service: &instance.service }
    }
}

/// Finds the names in the content of an instance's record. It allocates nothing.
pub(crate) fn instance_names(mut content: &[u8]) -> Result<InstanceNames<'_>, WireError> {
    split(&mut content, 1, "record kind")?;
    let mut names = InstanceNames::default();
    while !content.is_empty() {
        match next_field(&mut content)? {
            (1, value) => names.service = whole_text(value, "name")?,
            (10, value) => names.group = Some(whole_text(value, "name")?),
            (11, value) => names.namespace = Some(whole_text(value, "name")?),
            _ => {}
        }
    }
    Ok(names)
}

/// Finds the encoded address in the content of an instance's record. It allocates nothing.
pub(crate) fn encoded_address(content: &[u8]) -> Option<&[u8]> {
    let mut rest = content.get(1..)?;
    std::iter::from_fn(|| next_field(&mut rest).ok()).find_map(|(tag, value)| (tag == 2).then_some(value))
}

/// Finds the encoded version and weight in the content of an instance's record. It allocates nothing.
pub(crate) fn encoded_version_and_weight(content: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    let mut rest = content.get(1..).unwrap_or_default();
    std::iter::from_fn(move || next_field(&mut rest).ok()).filter(|(tag, _)| matches!(tag, 4 | 9))
}

/// Whether two valid instances are encoded alike, apart from the fields of newer versions. It allocates nothing.
pub(crate) fn has_same_known_fields(one: &[u8], other: &[u8]) -> bool {
    fn known_fields(content: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
        let mut rest = content.get(1..).unwrap_or_default();
        std::iter::from_fn(move || next_field(&mut rest).ok()).filter(|(tag, _)| *tag <= LAST_KNOWN_FIELD)
    }
    one.first() == other.first() && known_fields(one).eq(known_fields(other))
}

/// Checks an instance as [`decode_content`] does, but leaves out its tags and its user's metadata, which are most of
/// the work. `None` for invalid content, and for any other kind.
pub(crate) fn decode_outline(key: &Key, content: &[u8]) -> Option<Instance> {
    if key.is_member() {
        return None;
    }
    let rest = content.strip_prefix(&[KIND_INSTANCE])?;
    decode_instance_parts(key, rest, false).ok()
}

fn decode_instance(key: &Key, rest: &[u8]) -> Result<Instance, WireError> {
    decode_instance_parts(key, rest, true)
}

fn decode_instance_parts(key: &Key, mut rest: &[u8], is_whole: bool) -> Result<Instance, WireError> {
    let nowhere = Endpoint { host: Host::WILDCARD, port: 0 };
    let mut instance = Instance {
        service: Arc::default(),
        id: key.clone(),
        address: nowhere,
        version: None,
        ports: Default::default(),
        addresses: Default::default(),
        tags: Default::default(),
        meta: Default::default(),
        weight: DEFAULT_WEIGHT,
        group: None,
        namespace: None,
        zone: None,
        protocol: None,
        status: InstanceStatus::default(),
        registered_at: 0,
        origin: None,
    };
    let mut has_address = false;
    while !rest.is_empty() {
        let (tag, value) = next_field(&mut rest)?;
        match tag {
            1 => instance.service = whole_text(value, "service")?.into(),
            2 => {
                instance.address = take_all::<WireEndpoint>(value, "address")?.into();
                has_address = true;
            }
            3 => instance.registered_at = take_all(value, "registration time")?,
            4 => instance.version = Some(whole_text(value, "version")?.into()),
            5 => instance.ports = take_all(value, "ports")?,
            6 => {
                let addresses: Vec<(Arc<str>, WireEndpoint)> = take_all(value, "addresses")?;
                instance.addresses = addresses.into_iter().map(|(tag, at)| (tag, at.into())).collect();
            }
            7 => {
                instance.tags.clear();
                for_each_entry(value, "tags", |[tag]| instance.tags.extend(is_whole.then(|| Arc::from(tag))))?;
            }
            8 => {
                instance.meta.clear();
                for_each_entry(value, "metadata", |[key, value]| {
                    if is_whole || key.starts_with(RESERVED_META_PREFIX) {
                        instance.meta.insert(key.into(), value.into());
                    }
                })?;
            }
            9 => instance.weight = take_all(value, "weight")?,
            10 => instance.group = Some(whole_text(value, "group")?.into()),
            11 => instance.namespace = Some(whole_text(value, "namespace")?.into()),
            12 => instance.zone = Some(whole_text(value, "zone")?.into()),
            13 => instance.protocol = Some(whole_text(value, "protocol")?.into()),
            14 => instance.status = status_from(take_all(value, "status")?),
            _ => {}
        }
    }
    if instance.service.is_empty() || !has_address {
        return Err(WireError::Invalid("instance without service or address"));
    }
    instance.check_hosts_and_scope().map_err(|_| WireError::Invalid("host, namespace or group"))?;
    Ok(instance)
}

/// The record of an import has a key of its own, so the id is a field.
fn decode_import(key: &Key, mut rest: &[u8]) -> Result<Instance, WireError> {
    let mut instance = decode_instance(key, rest)?;
    let (mut origin, mut stale_since) = (None, None);
    while !rest.is_empty() {
        match next_field(&mut rest)? {
            (15, value) => origin = Some(take_all(value, "origin")?),
            (16, value) if key.is_of_source() => instance.id = take_all(value, "id")?,
            (STALE_SINCE, value) => stale_since = Some(take_all(value, "time of the last contact")?),
            _ => {}
        }
    }
    let (source, kind, node) = origin.ok_or(WireError::Invalid("import without an origin"))?;
    if instance.id.is_member() || instance.id.is_of_source() {
        return Err(WireError::Invalid("id of an import"));
    }
    instance.origin = Some(Arc::new(Origin { source, kind, node, stale_since }));
    Ok(instance)
}

fn decode_member(mut rest: &[u8]) -> Result<MemberRecord, WireError> {
    let (mut addr, mut generation, mut nonce): (Option<SocketAddr>, Option<Generation>, Option<u64>) =
        (None, None, None);
    let mut member = MemberRecord {
        addr: SocketAddr::from(([0, 0, 0, 0], 0)),
        generation: Generation::first(0),
        nonce: 0,
        name: Arc::from(""),
        zone: Arc::from(""),
        addresses: Vec::new(),
        wire: (0, 0),
        software: Arc::from(""),
        has_left: false,
        tags: MemberTags::default(),
        restart: RestartPhase::None,
    };
    while !rest.is_empty() {
        let (tag, value) = next_field(&mut rest)?;
        match tag {
            1 => addr = Some(take_all(value, "address")?),
            2 => generation = Some(take_all(value, "generation")?),
            3 => nonce = Some(take_all(value, "nonce")?),
            4 => member.name = take_all(value, "name")?,
            5 => member.zone = take_all(value, "zone")?,
            6 => member.addresses = take_all(value, "addresses")?,
            7 => member.wire = take_all(value, "wire versions")?,
            8 => member.software = take_all(value, "software version")?,
            9 => member.has_left = take_all(value, "leave flag")?,
            // Tags or a phase that break a rule of this version count as none. Members that do not know the field
            // accept the record, and all members must agree on which records exist.
            11 => member.tags = take_all(value, "tags").unwrap_or_default(),
            12 => member.restart = take_all(value, "restart").unwrap_or_default(),
            _ => {}
        }
    }
    let missing = WireError::Invalid("member record without address, generation or nonce");
    member.addr = addr.ok_or(missing)?;
    member.generation = generation.ok_or(missing)?;
    member.nonce = nonce.ok_or(missing)?;
    Ok(member)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::record::INLINE_BYTES_MAX;
    use super::*;
    use crate::records::limits::NAME_BYTES_MAX;

    fn instance() -> Instance {
        let key = Key::from("web-1");
        let mut fields = FieldsWriter::new(KIND_INSTANCE);
        fields.add(1, &"web").expect("encodes");
        let at = Endpoint::from(SocketAddr::from(([127, 0, 0, 1], 8080)));
        fields.add(2, &WireEndpoint::from(&at)).expect("encodes");
        let bytes = fields.finish().expect("small");
        decode_instance(&key, &bytes[1..]).expect("has what is required")
    }

    fn full_instance() -> Instance {
        let mut full = instance();
        full.version = Some("1.2.0".into());
        full.ports.insert("admin".into(), 9);
        full.addresses.insert("wan".into(), "example.org:80".parse().expect("an address"));
        full.addresses.insert("lan6".into(), "[::1]:80".parse().expect("an address"));
        full.tags.insert("v1".into());
        full.meta.insert("k".into(), "v".into());
        full.weight = 10;
        full.group = Some("vip".into());
        full.namespace = Some("prod".into());
        full.zone = Some("a".into());
        full.protocol = Some("grpc".into());
        full.status = InstanceStatus::Maintenance("disk".into());
        full.registered_at = 1_700_000_000_000;
        full
    }

    fn member() -> MemberRecord {
        MemberRecord {
            addr: "127.0.0.1:7900".parse().expect("an address"),
            generation: Generation::new(5, 6),
            nonce: 7,
            name: "n1".into(),
            zone: "a".into(),
            addresses: vec!["[::1]:7900".parse().expect("an address")],
            wire: (1, 1),
            software: "0.1.0".into(),
            has_left: true,
            tags: "role=db".parse().expect("valid tags"),
            restart: RestartPhase::None,
        }
    }

    #[test]
    fn every_part_of_an_instance_comes_back() {
        let long = (240..260).map(|bytes| instance().with_meta("k", "x".repeat(bytes)));
        for instance in [instance(), full_instance()].into_iter().chain(long) {
            let bytes = encode_instance(&instance).expect("small");
            let read = decode_content(&instance.id, &bytes);
            assert_eq!(read, Ok(RecordContent::Instance(Arc::new(instance))));
        }
    }

    #[test]
    fn the_largest_member_record_fits_a_datagram_with_room_for_a_public_key() {
        let largest = MemberRecord {
            addr: "[2001:db8::1]:65535".parse().expect("an address"),
            generation: Generation::first(u64::MAX),
            nonce: u64::MAX,
            name: "n".repeat(NAME_BYTES_MAX).into(),
            zone: "z".repeat(NAME_BYTES_MAX).into(),
            addresses: Vec::new(),
            software: env!("CARGO_PKG_VERSION").into(),
            tags: MemberTags::new([("k", "v".repeat(MemberTags::BYTES_MAX - 2))]).expect("valid tags"),
            ..member()
        };
        let restart = RestartPhase::Announced { seconds: u16::MAX };
        let restarting = MemberRecord { has_left: false, restart, ..largest.clone() };
        for largest in [largest, restarting] {
            let mut bytes = encode_member(&largest).expect("small").to_vec();
            let mut key = FieldsWriter::new(KIND_MEMBER);
            key.add(10, &[7_u8; 64].as_slice()).expect("small");
            bytes.extend_from_slice(&key.finish().expect("small")[1..]);
            assert!(bytes.len() <= INLINE_BYTES_MAX, "{} bytes", bytes.len());
            assert_eq!(decode_content(&Key::member(), &bytes), Ok(RecordContent::Member(Arc::new(largest))));
        }
    }

    #[test]
    fn a_member_with_invalid_tags_is_a_member_without_tags() {
        let plain = MemberRecord { tags: MemberTags::default(), ..member() };
        let bytes = [&encode_member(&plain).expect("small")[..], b"\x0b\x05\x01\x01k\x01\n"].concat();
        assert_eq!(decode_content(&Key::member(), &bytes), Ok(RecordContent::Member(Arc::new(plain))));
    }

    #[test]
    fn every_part_of_a_member_record_comes_back() {
        let bytes = encode_member(&member()).expect("small");
        assert_eq!(decode_content(&Key::member(), &bytes), Ok(RecordContent::Member(Arc::new(member()))));
    }

    #[test]
    fn fields_and_kinds_of_a_newer_version_are_passed_over() {
        let mut bytes = encode_instance(&instance()).expect("small").to_vec();
        bytes.extend_from_slice(&[99, 2, 1, 1]);
        assert!(has_same_known_fields(&bytes, &encode_instance(&instance()).expect("small")));
        assert!(!has_same_known_fields(&bytes, &encode_instance(&instance().with_weight(2)).expect("small")));
        assert_eq!(decode_content(&"web-1".into(), &bytes), Ok(RecordContent::Instance(Arc::new(instance()))));
        assert_eq!(decode_content(&"web-1".into(), &[77, 1, 2]), Ok(RecordContent::Unknown));
    }

    /// Wire version 1 never changes: if these bytes change, that is a new wire version.
    #[test]
    fn the_instance_of_version_1_is_these_bytes() {
        let bytes = encode_instance(&instance()).expect("small");
        let golden = [2, 1, 4, 3, b'w', b'e', b'b', 2, 9, 0, 0, 127, 0, 0, 1, 251, 0x90, 0x1f, 3, 1, 0];
        assert_eq!(&bytes[..], golden);
    }

    #[test]
    fn a_record_above_the_limit_is_refused_with_both_numbers() {
        let mut large = instance();
        large.meta.insert("k".into(), "x".repeat(RECORD_BYTES_MAX).into());
        let error = encode_instance(&large).expect_err("too large");
        assert!(
            matches!(error, WireError::TooLarge { bytes, limit, .. } if bytes > limit && limit == RECORD_BYTES_MAX),
            "{error}"
        );
    }

    proptest! {
        #[test]
        fn any_content_is_read_or_refused(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = decode_content(&Key::member(), &bytes);
            let _ = decode_content(&Key::from("i"), &bytes);
        }

        #[test]
        fn a_mutated_content_never_panics(at in 0usize..160, to in any::<u8>()) {
            let mut bytes = encode_instance(&full_instance()).expect("small").to_vec();
            let at = at % bytes.len();
            bytes[at] = to;
            let is_instance = matches!(decode_content(&Key::from("i"), &bytes), Ok(RecordContent::Instance(_)));
            prop_assert_eq!(decode_outline(&Key::from("i"), &bytes).is_some(), is_instance);
            let mut bytes = encode_member(&member()).expect("small").to_vec();
            let at = at % bytes.len();
            bytes[at] = to;
            let _ = decode_content(&Key::member(), &bytes);
        }
    }
}
