//! The records about the instances of a service: SRV, A, AAAA, CNAME and TXT.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::rr::rdata::{CNAME, SRV};
use hickory_proto::rr::{Name, RData, Record};

use super::lookup::{ANSWERS_MAX, LookupResult, QueryContext};
use super::random::RandomNumbers;
use super::record_data::{address_data, instance_text, is_of_type};
use super::zone::{MembersByName, is_plain_label, prepend_label};
use super::zone_ranks::ZoneRanks;
use crate::catalog::consul_original::ConsulOriginal;
use crate::catalog::listing::listed;
use tidings_core::membership::MemberState;
use tidings_core::records::{Host, InstanceStatus};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{Service, ServiceInstance};

/// The priority of SRV records. If zones are ranked by distance, instances in the nearest zone have this priority, and
/// those in farther zones have higher numbers.
const PRIORITY: u16 = 1;

/// HAProxy divides the weights of SRV records by this.
const HAPROXY_WEIGHT_DIVISOR: u32 = 256;

/// The instances that a response is about.
pub(super) struct AnswerInstances<'a> {
    query: &'a QueryContext<'a>,
    /// Each instance with its weight, which is 0 for a draining one.
    all: Vec<(&'a ServiceInstance, u32)>,
    /// Whether these are the last known good instances, because no healthy one is left.
    is_stale: bool,
    /// The ranks of zones by distance; `None` if distance does not matter.
    near: Option<Arc<ZoneRanks>>,
}

impl<'a> AnswerInstances<'a> {
    /// The instances for a response: those that get calls, and the draining ones.
    pub(super) fn select(
        query: &'a QueryContext<'a>,
        services: &'a [Arc<Service>],
        tag: Option<&str>,
        namespace: Option<&str>,
    ) -> Self {
        let (of_group, ungrouped) = (LookupScope::of(namespace, tag), LookupScope::of(namespace, None));
        // In a query, the name of a group stands in the place of a tag. Instances in a group are not found by their own
        // tags, so that groups stay separate.
        let is_asked_for = |offered: &&ServiceInstance| {
            let instance = &offered.instance;
            let has_tag =
                |tag: &str| ConsulOriginal::of(instance).tags(instance).iter().any(|own| own.eq_ignore_ascii_case(tag));
            of_group.takes_in_any_case(instance) || (ungrouped.takes_in_any_case(instance) && tag.is_some_and(has_tag))
        };
        let is_passing = |offered: &&ServiceInstance| {
            !query.zone.plan.only_passing || offered.instance.status == InstanceStatus::Passing
        };
        let (mut all, mut draining) = (Vec::new(), Vec::new());
        let mut is_stale = false;
        for listed in services.iter().flat_map(listed).filter(|listed| is_asked_for(&listed.one)) {
            if listed.gets_calls && is_passing(&listed.one) {
                is_stale |= listed.is_last_resort();
                all.push((listed.one, listed.instance.weight));
            } else if is_draining(listed.one) {
                draining.push((listed.one, 0));
            }
        }
        all.append(&mut draining);
        Self { query, all, is_stale, near: query.zone.zone_ranks() }
    }

    /// Whether these are the last known good instances, because no healthy one is left.
    pub(super) const fn are_stale(&self) -> bool {
        self.is_stale
    }

    /// TXT records about the instances. An instance is left out if every text about it is too long.
    pub(super) fn text_records(&self, ttl: u32, random: &mut RandomNumbers) -> LookupResult {
        let instances = self.shuffled(self.all.clone(), |(offered, _)| self.rank(offered), random);
        let texts = instances.iter().filter_map(|(offered, _)| Some(self.query.record(ttl, instance_text(offered)?)));
        LookupResult::Records(texts.collect(), Vec::new())
    }

    /// A and AAAA records, or a CNAME record. Instances with weight 0 are left out, because these records have no
    /// weights.
    pub(super) fn address_records(&self, ttl: u32, random: &mut RandomNumbers) -> LookupResult {
        let (mut ips, mut names) = (Vec::new(), Vec::new());
        for (offered, _) in self.all.iter().filter(|(_, weight)| *weight > 0) {
            match instance_host(offered) {
                InstanceHost::Ip(ip) => ips.push((ip, self.rank(offered))),
                InstanceHost::Name(name) => names.push((name, self.rank(offered))),
            }
        }
        if ips.is_empty() && !names.is_empty() {
            // A name with a CNAME record can have no other record (RFC 1034 section 3.6.2), so one host name is chosen.
            let names = self.shuffled(names, |(_, rank)| *rank, random);
            let alias = names.first().and_then(|(name, _)| Name::from_ascii(name).ok());
            let record = alias.map(|mut alias| {
                alias.set_fqdn(true);
                self.query.record(ttl, RData::CNAME(CNAME(alias)))
            });
            return LookupResult::Records(record.into_iter().collect(), Vec::new());
        }
        let is_there = !ips.is_empty();
        ips.retain(|(ip, _)| is_of_type(*ip, self.query.question.kind()));
        if ips.is_empty() && is_there {
            // All addresses are of the other IP version, so the name exists, but has no records of the queried type.
            return LookupResult::NoData;
        }
        // An address with instances in several zones gets the rank of the nearest of them.
        ips.sort_unstable();
        ips.dedup_by_key(|(ip, _)| *ip);
        let ips = self.shuffled(ips, |(_, rank)| *rank, random);
        let records = ips.into_iter().map(|(ip, _)| self.query.record(ttl, address_data(ip)));
        LookupResult::Records(records.collect(), Vec::new())
    }

    /// SRV records, and in the additional section the addresses of their hosts.
    pub(super) fn srv_records(&self, ttl: u32, random: &mut RandomNumbers) -> LookupResult {
        let most = self.all.iter().map(|(_, weight)| *weight).max().unwrap_or(0);
        let people = self.query.zone.members();
        let with_port = self.all.iter().filter(|(offered, _)| offered.instance.address.port != 0);
        let placed = with_port
            .map(|&(offered, weight)| (instance_host(offered), offered.instance.address.port, weight, offered));
        let mut places: Vec<_> = placed.collect();
        // Instances with the same address and port are one program that was registered twice. The highest weight
        // counts.
        places.sort_unstable_by(|a, b| (a.0, a.1, b.2).cmp(&(b.0, b.1, a.2)));
        places.dedup_by_key(|(place, port, ..)| (*place, *port));
        let places = self.shuffled(places, |(.., offered)| self.rank(offered), random);
        let (mut answers, mut additional) = (Vec::with_capacity(places.len()), Vec::with_capacity(places.len()));
        let mut told = BTreeSet::new();
        for (place, port, weight, offered) in places {
            let target = match place {
                InstanceHost::Ip(ip) => self.target(ip, offered, &people),
                InstanceHost::Name(name) => Name::from_ascii(name).ok(),
            };
            let Some(mut target) = target else { continue };
            target.set_fqdn(true);
            if let InstanceHost::Ip(ip) = place
                && told.insert(target.clone())
            {
                additional.push(Record::from_rdata(target.clone(), ttl, address_data(ip)));
            }
            // Clients that follow priorities use farther zones only if no nearer instance answers (RFC 2782).
            let priority = PRIORITY.saturating_add(self.rank(offered));
            answers
                .push(self.query.record(ttl, RData::SRV(SRV::new(priority, srv_weight(weight, most), port, target))));
        }
        LookupResult::Records(answers, additional)
    }

    /// The host name for an address in an SRV record. It is the member's name if the address is the member's, the name
    /// is a valid label and no other member has it. Otherwise it is made from the digits of the address.
    fn target(&self, ip: IpAddr, offered: &ServiceInstance, people: &MembersByName) -> Option<Name> {
        let member = &offered.member;
        let is_members = member.peer.addr.ip().to_canonical() == ip;
        if is_members && is_plain_label(&member.name) && people.has_unique_name(member) {
            return prepend_label(&member.name, &self.query.domain.node);
        }
        let hex = match ip {
            IpAddr::V4(ip) => format!("{:08x}", ip.to_bits()),
            IpAddr::V6(ip) => format!("{:032x}", ip.to_bits()),
        };
        prepend_label(&hex, &self.query.domain.addr)
    }

    /// Shuffles entries and cuts them to the number that the response can have. If zones are ranked by distance,
    /// entries with the lowest rank come first.
    fn shuffled<T>(&self, mut all: Vec<T>, rank: impl Fn(&T) -> u16, random: &mut RandomNumbers) -> Vec<T> {
        random.shuffle(&mut all);
        if self.query.zone.plan.orders_by_distance {
            all.sort_by_key(rank);
        }
        if all.len() > ANSWERS_MAX && self.query.most == ANSWERS_MAX {
            self.query.zone.counts.0.capped.increment();
        }
        all.truncate(self.query.most);
        all
    }

    /// The rank of an instance's zone by distance: 0 is nearest. Always 0 if distance does not matter.
    fn rank(&self, offered: &ServiceInstance) -> u16 {
        let zone = offered.instance.zone.as_ref().unwrap_or(&offered.member.zone);
        self.near.as_ref().map_or(0, |near| near.rank(zone))
    }
}

/// Where clients reach an instance: at an IP address, or at a host name that they must resolve.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum InstanceHost<'a> {
    Ip(IpAddr),
    Name(&'a str),
}

fn instance_host(offered: &ServiceInstance) -> InstanceHost<'_> {
    match &offered.instance.address.host {
        // An unspecified address means that the instance listens on all addresses of its member's host.
        Host::Ip(ip) if ip.is_unspecified() => InstanceHost::Ip(offered.member.peer.addr.ip().to_canonical()),
        Host::Ip(ip) => InstanceHost::Ip(ip.to_canonical()),
        Host::Name(name) => InstanceHost::Name(name),
    }
}

/// Whether an instance is draining: it should get no new calls, but still finishes those in progress.
fn is_draining(offered: &ServiceInstance) -> bool {
    offered.is_present
        && offered.instance.status == InstanceStatus::Draining
        && offered.member.state == MemberState::Reachable
}

/// The weight for an SRV record; `most` is the highest weight of all instances. HAProxy divides by 256 and rounds up.
/// So weights up to 256 arrive there unchanged, and larger ones in proportion. Other clients only compare weights.
fn srv_weight(weight: u32, most: u32) -> u16 {
    let most_told = u32::from(u16::MAX);
    let scaled = match weight {
        0 => 0,
        _ if most <= HAPROXY_WEIGHT_DIVISOR => (weight * HAPROXY_WEIGHT_DIVISOR).min(most_told),
        // No weight is above 65,535, so the product fits into 32 bits. A positive weight never becomes 0.
        _ => (weight.min(most_told) * most_told / most.min(most_told)).clamp(1, most_told),
    };
    u16::try_from(scaled).unwrap_or(u16::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The weight that HAProxy derives from that of an SRV record.
    fn read_by_haproxy(weight: u16) -> u32 {
        u32::from(weight).div_ceil(256)
    }

    #[test]
    fn small_weights_arrive_in_haproxy_as_they_are() {
        for weight in 0..=256 {
            assert_eq!(read_by_haproxy(srv_weight(weight, 256)), weight);
        }
        assert_eq!([srv_weight(10, 10), srv_weight(1, 10)].map(read_by_haproxy), [10, 1]);
    }

    #[test]
    fn large_weights_arrive_in_proportion_and_none_becomes_nothing() {
        assert_eq!([65_535, 32_768, 1, 0].map(|weight| srv_weight(weight, 65_535)), [65_535, 32_768, 1, 0]);
        assert_eq!([1_000, 500, 1].map(|weight| srv_weight(weight, 1_000)), [65_535, 32_767, 65]);
        for weight in 1..=65_535 {
            assert!(srv_weight(weight, 65_535) > 0 && srv_weight(weight, weight) > 0, "{weight}");
        }
    }
}
