//! The list from which a response draws its records of one kind. Instances that would give the same record are listed
//! once.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::Arc;

use tidings_core::records::Host;
use tidings_core::view::ServiceInstance;

pub(super) struct WeightedInstance {
    pub(super) offered: ServiceInstance,
    /// 0 for a draining instance.
    pub(super) weight: u32,
    /// The rank of its zone by distance: 0 is nearest. Always 0 if distance does not matter.
    pub(super) rank: u16,
    pub(super) is_stale: bool,
}

/// Where clients reach an instance: at an IP address, or at a host name that they must resolve.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum InstanceHost<'a> {
    Ip(IpAddr),
    Name(&'a str),
}

/// The addresses of an instance and of its member.
type InstanceIdentity = (usize, usize);

impl WeightedInstance {
    pub(super) fn host(&self) -> InstanceHost<'_> {
        match &self.offered.instance.address.host {
            // An unspecified address means that the instance listens on all addresses of its member's host.
            Host::Ip(ip) if ip.is_unspecified() => InstanceHost::Ip(self.offered.member.peer.addr.ip().to_canonical()),
            Host::Ip(ip) => InstanceHost::Ip(ip.to_canonical()),
            Host::Name(name) => InstanceHost::Name(name),
        }
    }

    /// Tells the instances of a selection apart.
    pub(super) fn identity(&self) -> InstanceIdentity {
        (Arc::as_ptr(&self.offered.instance).addr(), Arc::as_ptr(&self.offered.member).addr())
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RecordKind {
    Ipv4,
    Ipv6,
    HostName,
    Srv,
    Text,
}

/// What a record says. Instances with the same one give one record.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum RecordKey<'a> {
    Place(InstanceHost<'a>, u16),
    Instance(InstanceIdentity),
}

impl RecordKind {
    pub(super) const COUNT: usize = Self::Text as usize + 1;

    /// `None` if the instance has no such record. Records without a weight leave out instances with weight 0.
    fn key(self, one: &WeightedInstance) -> Option<RecordKey<'_>> {
        let (host, port) = (one.host(), one.offered.instance.address.port);
        match (self, host) {
            (Self::Text, _) => Some(RecordKey::Instance(one.identity())),
            (Self::Srv, _) => (port != 0).then_some(RecordKey::Place(host, port)),
            (Self::Ipv4, InstanceHost::Ip(IpAddr::V4(_)))
            | (Self::Ipv6, InstanceHost::Ip(IpAddr::V6(_)))
            | (Self::HostName, InstanceHost::Name(_)) => (one.weight > 0).then_some(RecordKey::Place(host, 0)),
            (Self::Ipv4 | Self::Ipv6 | Self::HostName, _) => None,
        }
    }

    /// The first instance of each key is listed. An address with instances in several zones has the rank of the
    /// nearest. Instances with the same address and port are one program that was registered twice, and the highest
    /// weight counts.
    fn order_of_candidates(
        self,
        one: &WeightedInstance,
    ) -> (Option<RecordKey<'_>>, Reverse<u32>, u16, InstanceIdentity) {
        (self.key(one), Reverse(if self == Self::Srv { one.weight } else { 0 }), one.rank, one.identity())
    }
}

fn order_of_listed(one: &WeightedInstance) -> (u16, InstanceIdentity) {
    (one.rank, one.identity())
}

#[derive(Clone)]
pub(super) struct DrawList {
    kind: RecordKind,
    /// All instances with such a record.
    candidates: Vec<Arc<WeightedInstance>>,
    listed: Vec<Arc<WeightedInstance>>,
}

impl DrawList {
    pub(super) fn new(kind: RecordKind, all: &[Arc<WeightedInstance>]) -> Self {
        let mut candidates: Vec<_> = all.iter().filter(|one| kind.key(one).is_some()).cloned().collect();
        candidates.sort_unstable_by(|a, b| Self::compare(kind, a, b));
        let by_key = candidates.chunk_by(|a, b| kind.key(a) == kind.key(b));
        let mut listed: Vec<_> = by_key.map(|of_key| Arc::clone(&of_key[0])).collect();
        listed.sort_unstable_by_key(|one| order_of_listed(one));
        Self { kind, candidates, listed }
    }

    /// One instance for each record, sorted by rank.
    pub(super) fn listed(&self) -> &[Arc<WeightedInstance>] {
        &self.listed
    }

    pub(super) fn add(&mut self, one: &Arc<WeightedInstance>) {
        self.change(one, |candidates, at| candidates.insert(at, Arc::clone(one)));
    }

    /// The instance must have been added.
    pub(super) fn remove(&mut self, one: &WeightedInstance) {
        self.change(one, |candidates, at| drop(candidates.remove(at)));
    }

    fn compare(kind: RecordKind, a: &WeightedInstance, b: &WeightedInstance) -> std::cmp::Ordering {
        kind.order_of_candidates(a).cmp(&kind.order_of_candidates(b))
    }

    /// Lets `change` alter the candidates at the place of this instance, and lists the first one of its key anew.
    fn change(&mut self, one: &WeightedInstance, change: impl FnOnce(&mut Vec<Arc<WeightedInstance>>, usize)) {
        let (kind, key) = (self.kind, self.kind.key(one));
        if key.is_none() {
            return;
        }
        let start = self.candidates.partition_point(|other| kind.key(other) < key);
        let first =
            |candidates: &[Arc<WeightedInstance>]| candidates.get(start).filter(|one| kind.key(one) == key).cloned();
        if let Some(before) = first(&self.candidates) {
            self.listed.remove(self.place_in_list(&before));
        }
        let at = self.candidates.partition_point(|other| Self::compare(kind, other, one).is_lt());
        change(&mut self.candidates, at);
        if let Some(after) = first(&self.candidates) {
            self.listed.insert(self.place_in_list(&after), after);
        }
    }

    fn place_in_list(&self, one: &WeightedInstance) -> usize {
        self.listed.partition_point(|other| order_of_listed(other) < order_of_listed(one))
    }
}
