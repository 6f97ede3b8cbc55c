//! The records about the instances of a service: SRV, A, AAAA, CNAME and TXT.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::rr::rdata::{CNAME, SRV};
use hickory_proto::rr::{Name, RData, Record, RecordType};

use super::aliases::SRV_HOSTS_MAX;
use super::draw_list::{InstanceHost, RecordKind, WeightedInstance};
use super::lookup::{ANSWERS_MAX, LookupResult, QueryContext};
use super::random::RandomNumbers;
use super::record_data::{address_data, instance_text};
use super::selection::{InstanceSelection, SelectionRequest};
use super::wire::AddressRecords;
use super::zone::{MembersByName, is_plain_label, prepend_label};
use tidings_core::view::scope::LookupRegion;
use tidings_core::view::{CallerMachine, Service, ServiceInstance};

/// The priority of SRV records. If zones are ranked by distance, instances in the nearest zone have this priority, and
/// those in farther zones have higher numbers.
const PRIORITY: u16 = 1;

/// HAProxy divides the weights of SRV records by this.
const HAPROXY_WEIGHT_DIVISOR: u32 = 256;

/// The instances that a response is about.
pub(super) struct AnswerInstances<'a> {
    query: &'a QueryContext<'a>,
    selection: Arc<InstanceSelection>,
}

impl<'a> AnswerInstances<'a> {
    /// The instances for a response: those that get calls, and the draining ones.
    pub(super) fn select(
        query: &'a QueryContext<'a>,
        region: &LookupRegion,
        services: &[Arc<Service>],
        tag: Option<&str>,
        namespace: Option<&str>,
    ) -> Self {
        let zone = query.zone;
        let caller = match services.iter().any(|service| service.has_loopback()) && !query.client.is_loopback() {
            true => CallerMachine::of(query.client, zone.own_ip()),
            false => CallerMachine::Own,
        };
        let is_for_other_machine = caller != CallerMachine::Own;
        let seen: Vec<_> = services.iter().map(|one| one.seen_from(caller).with_whole_weights()).collect();
        let request = SelectionRequest {
            services: &seen,
            is_for_other_machine,
            region,
            tag,
            namespace,
            only_passing: zone.config.only_passing,
            near: zone.zone_ranks(),
        };
        Self { query, selection: zone.selections.select(request) }
    }

    /// Those of the first instance. A query alone does not say whether it names a group or a tag.
    pub(super) fn namespace_and_group(&self) -> Option<(&str, &str)> {
        let instance = &self.selection.first()?.offered.instance;
        Some((instance.namespace.as_deref().unwrap_or_default(), instance.group.as_deref().unwrap_or_default()))
    }

    /// Whether any of the instances gets calls.
    pub(super) fn have_weight(&self) -> bool {
        self.selection.highest_weight() > 0
    }

    /// Whether these are the last known good instances, because no healthy one is left.
    pub(super) fn are_stale(&self) -> bool {
        self.selection.is_stale()
    }

    /// TXT records about the instances. An instance is left out if every text about it is too long.
    pub(super) fn text_records(&self, ttl: u32, random: &mut RandomNumbers) -> LookupResult {
        let instances = self.drawn(RecordKind::Text, random).into_iter();
        let texts = instances.filter_map(|one| Some(self.query.record(ttl, instance_text(&one.offered)?)));
        LookupResult::Records(texts.collect(), Vec::new())
    }

    /// A and AAAA records, or a CNAME record. Instances with weight 0 are left out, because these records have no
    /// weights.
    pub(super) fn address_records(&self, ttl: u32, random: &mut RandomNumbers) -> LookupResult {
        if [RecordKind::Ipv4, RecordKind::Ipv6].iter().all(|kind| self.selection.list(*kind).is_empty()) {
            // A name with a CNAME record can have no other record (RFC 1034 section 3.6.2), so one host name is chosen.
            let alias = self.drawn(RecordKind::HostName, random).first().and_then(|one| match one.host() {
                InstanceHost::Name(name) => Name::from_ascii(name).ok(),
                InstanceHost::Ip(_) => None,
            });
            let record = alias.map(|mut alias| {
                alias.set_fqdn(true);
                self.query.record(ttl, RData::CNAME(CNAME(alias)))
            });
            return LookupResult::Records(record.into_iter().collect(), Vec::new());
        }
        let drawn = match self.query.question.kind() {
            RecordType::A => self.drawn(RecordKind::Ipv4, random),
            RecordType::AAAA => self.drawn(RecordKind::Ipv6, random),
            _ => Vec::new(),
        };
        if drawn.is_empty() {
            // The name has addresses, but no records of the queried type.
            return LookupResult::NoData;
        }
        let ip = |one: &WeightedInstance| if let InstanceHost::Ip(ip) = one.host() { Some(ip) } else { None };
        let ips = drawn.into_iter().filter_map(ip).collect();
        LookupResult::Addresses(AddressRecords { ttl, ips })
    }

    /// SRV records, and in the additional section the addresses of their hosts.
    pub(super) fn srv_records(&self, ttl: u32, random: &mut RandomNumbers) -> LookupResult {
        let people = self.query.zone.members();
        let places = self.drawn(RecordKind::Srv, random);
        let (mut answers, mut additional) = (Vec::with_capacity(places.len()), Vec::with_capacity(places.len()));
        let (mut told, mut hosts) = (BTreeSet::new(), Vec::new());
        for one in places {
            let place = one.host();
            let target = match place {
                InstanceHost::Ip(ip) => self.target(ip, &one.offered, &people),
                InstanceHost::Name(name) => Name::from_ascii(name).ok(),
            };
            let Some(mut target) = target else { continue };
            target.set_fqdn(true);
            match place {
                InstanceHost::Ip(ip) if told.insert(target.clone()) => {
                    additional.push(Record::from_rdata(target.clone(), ttl, address_data(ip)));
                }
                InstanceHost::Name(_) if hosts.len() < SRV_HOSTS_MAX && told.insert(target.clone()) => {
                    hosts.push(target.clone());
                }
                _ => {}
            }
            // Clients that follow priorities use farther zones only if no nearer instance answers (RFC 2782).
            let priority = PRIORITY.saturating_add(one.rank);
            let weight = srv_weight(one.weight, self.selection.highest_weight());
            let data = SRV::new(priority, weight, one.offered.instance.address.port, target);
            answers.push(self.query.record(ttl, RData::SRV(data)));
        }
        if hosts.is_empty() {
            LookupResult::Records(answers, additional)
        } else {
            LookupResult::WithHosts(answers, additional, hosts)
        }
    }

    /// The host name for an address in an SRV record. It is the member's name if the address is the member's, the name
    /// is a valid label and no other member has it. Otherwise it is made from the digits of the address.
    fn target(&self, ip: IpAddr, offered: &ServiceInstance, people: &MembersByName) -> Option<Name> {
        let member = &offered.member;
        let is_members = member.peer.addr.ip().to_canonical() == ip;
        if is_members
            && is_plain_label(&member.name)
            && people.has_unique_name(member)
            && !self.query.zone.yields_name(member, self.query.now)
        {
            return prepend_label(&member.name, &self.query.domain.node);
        }
        let hex = match ip {
            IpAddr::V4(ip) => format!("{:08x}", ip.to_bits()),
            IpAddr::V6(ip) => format!("{:032x}", ip.to_bits()),
        };
        prepend_label(&hex, &self.query.domain.addr)
    }

    /// As many entries as the response can have: the lowest ranks first, and in random order within a rank.
    fn drawn(&self, kind: RecordKind, random: &mut RandomNumbers) -> Vec<&WeightedInstance> {
        let all = self.selection.list(kind);
        if all.len() > ANSWERS_MAX && self.query.most == ANSWERS_MAX {
            self.query.zone.counts.0.capped.increment();
        }
        let mut drawn = Vec::new();
        let mut rest = all;
        while let Some(nearest) = rest.first().filter(|_| drawn.len() < self.query.most) {
            let (of_rank, farther) = rest.split_at(rest.partition_point(|one| one.rank == nearest.rank));
            drawn.extend(random.draw(of_rank, self.query.most - drawn.len()).into_iter().map(Arc::as_ref));
            rest = farther;
        }
        drawn
    }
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
