//! Records as a node stores them. An instance stays packed, as it travels: decoded, it would take ten times the memory.

use std::sync::{Arc, LazyLock};

use crate::membership::NodeId;
use crate::records::shared::IdSpace;
use crate::records::{Instance, InstanceStatus, Key, Origin, RecordContent, Version};
use crate::time::Time;
use crate::wire::{
    BodyRef, InstanceNames, Proof, Record, content_hash, decode_content, decode_outline, encode_instance,
    encoded_address, encoded_version_and_weight, has_same_known_fields, instance_names, is_import, with_stale_mark,
};

/// One version of a record. It never changes.
#[derive(Debug)]
pub(crate) struct StoredRecord {
    pub(crate) key: Key,
    pub(crate) version: Version,
    pub(crate) body: StoredBody,
    rare: Option<Box<RareParts>>,
}

/// The fields that most records lack. They are boxed, which saves each of those records 16 bytes.
#[derive(Debug)]
struct RareParts {
    superseded: u8,
    proof: Proof,
}

#[derive(Debug)]
pub(crate) enum StoredBody {
    /// The record is valid: it was not withdrawn.
    Live {
        /// The encoded content as received, because it is passed on unchanged.
        bytes: Box<[u8]>,
        content: StoredContent,
        /// The value that this record adds to the fingerprint.
        share: u64,
    },
    /// The record was withdrawn: this is its tombstone.
    Gone {
        /// When the node learned of the withdrawal.
        since: Time,
    },
}

#[derive(Debug)]
pub(crate) enum StoredContent {
    Decoded(RecordContent),
    /// A valid instance, with what decides its health.
    Packed(PackedHealth),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct PackedHealth {
    /// The position of the status in [`STATUSES`]; any other number is a maintenance.
    status: u8,
    has_only_lost_its_lease: bool,
    is_shared: bool,
    has_weight: bool,
    has_fraction: bool,
    is_substitute: bool,
    is_on_loopback: bool,
}

static STATUSES: [InstanceStatus; 5] = [
    InstanceStatus::Starting,
    InstanceStatus::Passing,
    InstanceStatus::Warning,
    InstanceStatus::Critical,
    InstanceStatus::Draining,
];

impl PackedHealth {
    /// This may read only what an [outline](decode_outline) has.
    fn of(instance: &Instance) -> Self {
        let status = STATUSES.iter().position(|status| *status == instance.status).unwrap_or(STATUSES.len());
        Self {
            status: status as u8,
            has_only_lost_its_lease: instance.has_only_lost_its_lease(),
            is_shared: IdSpace::of(instance).is_some(),
            has_weight: instance.weight > 0,
            has_fraction: instance.meta.contains_key(Instance::FRACTIONAL_WEIGHT),
            is_substitute: instance.is_substitute(),
            is_on_loopback: instance.address.host.is_loopback(),
        }
    }
}

impl StoredRecord {
    pub(super) fn new(record: &Record, body: StoredBody) -> Self {
        let has_rare_parts = record.superseded > 0 || !record.proof.0.is_empty();
        let rare =
            has_rare_parts.then(|| Box::new(RareParts { superseded: record.superseded, proof: record.proof.clone() }));
        Self { rare, ..Self::plain(record.key.clone(), record.version, body) }
    }

    /// A record that has no proof, and supersedes no other.
    pub(super) const fn plain(key: Key, version: Version, body: StoredBody) -> Self {
        Self { key, version, body, rare: None }
    }

    /// See [`Record::superseded`].
    pub(crate) fn superseded(&self) -> u8 {
        self.rare.as_ref().map_or(0, |rare| rare.superseded)
    }

    pub(crate) fn proof(&self) -> &Proof {
        static NONE: LazyLock<Proof> = LazyLock::new(Proof::default);
        self.rare.as_ref().map_or(&*NONE, |rare| &rare.proof)
    }

    /// A live record whose instance stays packed.
    pub(super) fn packed(record: &Record, bytes: &[u8], share: u64) -> Self {
        let content = match decode_outline(&record.key, bytes) {
            Some(outline) => StoredContent::Packed(PackedHealth::of(&outline)),
            None => match readable_content(&record.key, bytes) {
                RecordContent::Instance(import) => StoredContent::Packed(PackedHealth::of(&import)),
                other => StoredContent::Decoded(other),
            },
        };
        Self::live(record, bytes, share, content)
    }

    /// A live record that keeps its decoded content too, for nodes that share it.
    pub(super) fn decoded(record: &Record, bytes: &[u8], share: u64) -> Self {
        Self::live(record, bytes, share, StoredContent::Decoded(readable_content(&record.key, bytes)))
    }

    fn live(record: &Record, bytes: &[u8], share: u64, content: StoredContent) -> Self {
        Self::new(record, StoredBody::Live { bytes: bytes.into(), content, share })
    }

    pub(crate) const fn is_gone(&self) -> bool {
        matches!(self.body, StoredBody::Gone { .. })
    }

    /// Whether this record may be the one whose signature proves the set of its owner, which has this watermark.
    pub(super) fn proves_set(&self, watermark: Version) -> bool {
        !self.proof().0.is_empty() && self.version >= watermark
    }

    pub(crate) fn body_ref(&self) -> BodyRef<'_> {
        match &self.body {
            StoredBody::Live { bytes, .. } => BodyRef::Live(bytes),
            StoredBody::Gone { .. } => BodyRef::Gone,
        }
    }

    /// Decodes the content; `None` for a tombstone.
    pub(crate) fn content(&self) -> Option<RecordContent> {
        match &self.body {
            StoredBody::Live { content: StoredContent::Decoded(content), .. } => Some(content.clone()),
            StoredBody::Live { bytes, .. } => decode_content(&self.key, bytes).ok(),
            StoredBody::Gone { .. } => None,
        }
    }

    /// The instance in this record; `None` for any other record, also for an import.
    pub(crate) fn instance(self: &Arc<Self>) -> Option<PackedInstance> {
        (self.health().is_some() && !self.key.is_of_source()).then(|| PackedInstance(Arc::clone(self)))
    }

    /// The import in this record, under its own id, and the id of its stand-in. Both are the same at every importer.
    pub(crate) fn import(&self) -> Option<(NodeId, PackedInstance)> {
        let (StoredBody::Live { bytes, .. }, RecordContent::Instance(instance)) = (&self.body, self.content()?) else {
            return None;
        };
        let Origin { source, node, .. } = &**instance.origin.as_ref()?;
        if Key::of_import(source, &instance.service, node, &instance.id) != self.key {
            return None;
        }
        // The service is a part of it, because a view tells the instances of one member apart by their ids alone.
        let stand_in = NodeId(content_hash(format!("{source}\0{node}\0{}", instance.service).as_bytes()));
        Some((stand_in, PackedInstance::of_bytes(instance.id.clone(), bytes.clone(), PackedHealth::of(&instance))))
    }

    /// The names of the instance in this record, if it accepts new work.
    pub(crate) fn serves(&self) -> Option<InstanceNames<'_>> {
        self.status().filter(|status| status.is_serving() && !self.key.is_of_source()).and_then(|_| self.names())
    }

    /// See [`Instance::is_substitute`].
    pub(crate) fn is_substitute(&self) -> bool {
        self.health().is_some_and(|health| health.is_substitute)
    }

    fn names(&self) -> Option<InstanceNames<'_>> {
        match &self.body {
            StoredBody::Live { content: StoredContent::Packed(_), bytes, .. } => instance_names(bytes).ok(),
            _ => self.decoded_instance().map(InstanceNames::of),
        }
    }

    fn health(&self) -> Option<PackedHealth> {
        match &self.body {
            StoredBody::Live { content: StoredContent::Packed(health), .. } => Some(*health),
            _ => self.decoded_instance().map(PackedHealth::of),
        }
    }

    /// `None` also for a maintenance, whose reason is not decoded.
    fn status(&self) -> Option<&'static InstanceStatus> {
        STATUSES.get(usize::from(self.health()?.status))
    }

    fn decoded_instance(&self) -> Option<&Instance> {
        match &self.body {
            StoredBody::Live { content: StoredContent::Decoded(RecordContent::Instance(instance)), .. } => {
                Some(instance)
            }
            _ => None,
        }
    }

    fn packed_bytes(&self) -> Option<&[u8]> {
        match &self.body {
            StoredBody::Live { content: StoredContent::Packed(_), bytes, .. } => Some(bytes),
            _ => None,
        }
    }
}

/// Other members may be able to read content that this one cannot. So it is stored and passed on, but not displayed.
fn readable_content(key: &Key, bytes: &[u8]) -> RecordContent {
    decode_content(key, bytes).unwrap_or(RecordContent::Unknown)
}

/// An instance that is not decoded. It is one pointer to the stored record.
#[derive(Clone, Debug)]
pub struct PackedInstance(Arc<StoredRecord>);

impl PackedInstance {
    fn of_bytes(key: Key, bytes: Box<[u8]>, health: PackedHealth) -> Self {
        let body = StoredBody::Live { bytes, content: StoredContent::Packed(health), share: 0 };
        Self(Arc::new(StoredRecord::plain(key, 0, body)))
    }

    /// This import, with the mark of a source that is stale since then.
    pub(crate) fn marked(&self, stale_since: Option<u64>) -> Self {
        let (Some(since), Some(bytes), Some(health)) = (stale_since, self.0.packed_bytes(), self.0.health()) else {
            return self.clone();
        };
        Self::of_bytes(self.id().clone(), with_stale_mark(bytes, since).into(), health)
    }

    /// Where the instance was imported from. Only an import is decoded for that.
    pub fn origin(&self) -> Option<Arc<Origin>> {
        self.0.packed_bytes().is_none_or(is_import).then(|| self.unpack().origin.clone()).flatten()
    }

    /// Decodes the instance, anew at each call.
    pub fn unpack(&self) -> Arc<Instance> {
        match self.0.content() {
            Some(RecordContent::Instance(instance)) => instance,
            _ => unreachable!("the same bytes gave an instance when they were stored"),
        }
    }

    /// The id of the instance.
    pub fn id(&self) -> &Key {
        &self.0.key
    }

    /// The name of the service.
    pub fn service(&self) -> &str {
        self.names().service
    }

    /// The namespace of the instance.
    pub fn namespace(&self) -> Option<&str> {
        self.names().namespace
    }

    /// The group of the instance.
    pub fn group(&self) -> Option<&str> {
        self.names().group
    }

    /// The status as the word of [`InstanceStatus::as_str`].
    pub fn status_word(&self) -> &'static str {
        self.0.status().map_or("maintenance", InstanceStatus::as_str)
    }

    /// Whether the status says that the instance accepts new work.
    pub fn is_serving(&self) -> bool {
        self.0.status().is_some_and(InstanceStatus::is_serving)
    }

    /// Whether the metadata has this key. The instance is decoded only if the key occurs in its bytes.
    pub fn has_meta(&self, key: &str) -> bool {
        self.may_contain(key) && self.unpack().meta.contains_key(key)
    }

    /// Whether a text may occur anywhere in the instance. Nothing is decoded.
    pub(crate) fn may_contain(&self, text: &str) -> bool {
        let occurs = |bytes: &[u8]| text.is_empty() || bytes.windows(text.len()).any(|part| part == text.as_bytes());
        self.0.packed_bytes().is_none_or(occurs)
    }

    /// Whether both are the same stored record. Other records may still be equal.
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// Whether both have the same version and weight. Packed instances are not decoded for it.
    #[doc(hidden)]
    pub fn has_same_version_and_weight(&self, other: &Self) -> bool {
        let may_be_fractional = [self, other].iter().any(|one| one.may_contain(Instance::FRACTIONAL_WEIGHT));
        if let Some((ours, theirs)) = self.0.packed_bytes().zip(other.0.packed_bytes()).filter(|_| !may_be_fractional) {
            return encoded_version_and_weight(ours).eq(encoded_version_and_weight(theirs));
        }
        let (ours, theirs) = (self.unpack(), other.unpack());
        (&ours.version, ours.exact_weight()) == (&theirs.version, theirs.exact_weight())
    }

    /// Whether both have the same address. Packed instances are not decoded for it.
    #[doc(hidden)]
    pub fn has_same_address(&self, other: &Self) -> bool {
        match self.0.packed_bytes().zip(other.0.packed_bytes()) {
            Some((ours, theirs)) => encoded_address(ours) == encoded_address(theirs),
            None => self.unpack().address == other.unpack().address,
        }
    }

    /// A number that is equal for two instances exactly if they are [the same](Self::is_same), while both exist.
    pub fn identity(&self) -> usize {
        Arc::as_ptr(&self.0).addr()
    }

    /// A hash of the id and the content. A packed instance is not decoded for it.
    #[doc(hidden)]
    pub fn content_hash(&self) -> u64 {
        let content = match self.0.packed_bytes() {
            Some(bytes) => content_hash(bytes),
            None => content_hash(format!("{:?}", self.unpack()).as_bytes()),
        };
        content_hash(self.id().as_str().as_bytes()) ^ content
    }

    /// Packs an instance. One that no record can hold stays decoded.
    #[doc(hidden)]
    pub fn pack(instance: Instance) -> Self {
        let is_exact = |bytes: &[u8]| match decode_content(&instance.id, bytes) {
            Ok(RecordContent::Instance(decoded)) => *decoded == instance,
            _ => false,
        };
        match encode_instance(&instance).ok().filter(|bytes| is_exact(bytes)) {
            Some(bytes) => Self::of_bytes(instance.id.clone(), bytes[..].into(), PackedHealth::of(&instance)),
            None => Arc::new(instance).into(),
        }
    }

    /// Whether the id of the instance holds for the whole cluster.
    pub fn is_shared(&self) -> bool {
        self.0.health().is_some_and(|health| health.is_shared)
    }

    /// Whether the weight is above 0.
    pub fn has_weight(&self) -> bool {
        self.0.health().is_some_and(|health| health.has_weight)
    }

    /// Whether the address is a loopback address.
    pub fn is_on_loopback(&self) -> bool {
        self.0.health().is_some_and(|health| health.is_on_loopback)
    }

    /// Whether a client has stated a fraction as the weight.
    pub(crate) fn has_fraction(&self) -> bool {
        self.0.health().is_some_and(|health| health.has_fraction)
    }

    pub(crate) fn is_substitute(&self) -> bool {
        self.0.is_substitute()
    }

    pub(crate) fn has_only_lost_its_lease(&self) -> bool {
        self.0.health().is_some_and(|health| health.has_only_lost_its_lease)
    }

    pub(crate) fn names(&self) -> InstanceNames<'_> {
        self.0.names().expect("the same bytes gave an instance when they were stored")
    }
}

impl From<Arc<Instance>> for PackedInstance {
    /// The instance stays decoded.
    fn from(instance: Arc<Instance>) -> Self {
        let key = instance.id.clone();
        let content = StoredContent::Decoded(RecordContent::Instance(instance));
        let body = StoredBody::Live { bytes: Box::default(), content, share: 0 };
        Self(Arc::new(StoredRecord::plain(key, 0, body)))
    }
}

impl PartialEq for PackedInstance {
    fn eq(&self, other: &Self) -> bool {
        match self.0.packed_bytes().zip(other.0.packed_bytes()) {
            Some((ours, theirs)) => self.id() == other.id() && has_same_known_fields(ours, theirs),
            None => self.unpack() == other.unpack(),
        }
    }
}

impl Eq for PackedInstance {}

#[cfg(test)]
impl PackedInstance {
    /// The instance as a node would store it.
    pub(crate) fn encoded(instance: &Instance) -> Self {
        let owner = super::Owner { id: crate::membership::NodeId(1), epoch: 1 };
        let body = crate::wire::RecordBody::Gone;
        let record =
            Record { owner, key: instance.id.clone(), version: 1, superseded: 0, body, proof: Proof::default() };
        let bytes = crate::wire::encode_instance(instance).expect("it is small");
        Arc::new(StoredRecord::packed(&record, &bytes, 0)).instance().expect("it is valid")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packed_instance_tells_what_the_decoded_one_says() {
        let web = Instance::new("web", std::net::SocketAddr::from(([10, 0, 0, 1], 80))).expect("it is valid");
        let web = web.with_id("w").with_tag("team").with_meta("owner", "a");
        let mut scoped = web.clone();
        (scoped.namespace, scoped.group) = (Some("prod".into()), Some("vip".into()));
        for status in STATUSES.iter().cloned().chain([InstanceStatus::Maintenance("disk".into())]) {
            for instance in [&web, &scoped].map(|one| Arc::new(one.clone().with_status(status.clone()))) {
                let packed = PackedInstance::encoded(&instance);
                assert_eq!((packed.unpack(), &packed), (Arc::clone(&instance), &Arc::clone(&instance).into()));
                assert_eq!(packed.names(), InstanceNames::of(&instance));
                assert_eq!((packed.status_word(), packed.is_serving()), (status.as_str(), status.is_serving()));
                assert_eq!(["owner", "team", "none"].map(|key| packed.has_meta(key)), [true, false, false]);
            }
        }
        let mut moved = web.clone();
        moved.address.port += 1;
        let has_same_address = |other| PackedInstance::encoded(&web).has_same_address(&PackedInstance::encoded(other));
        assert_eq!([&scoped, &moved].map(has_same_address), [true, false]);
        assert_ne!(PackedInstance::encoded(&web), PackedInstance::encoded(&web.with_id("other")));
    }
}
