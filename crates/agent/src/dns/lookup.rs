//! Looks up a queried name in the view, and makes the response from what it finds.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use hickory_proto::op::ResponseCode;
use hickory_proto::rr::rdata::{HINFO, NS, PTR, SOA};
use hickory_proto::rr::{Name, RData, Record, RecordType};

use super::config::EmptyServiceResponse;
use super::name::QueriedName;
use super::random::RandomNumbers;
use super::record_data::{address_data, is_of_type, member_text};
use super::service_records::AnswerInstances;
use super::wire::{AddressRecords, DnsQuery, DnsResponse};
use super::zone::{DnsDomain, DnsZone};
use tidings_core::collect::CollectTree as _;
use tidings_core::view::scope::LookupRegion;
use tidings_core::view::{Service, Status};

/// Maximum number of answer records in a response. If there are more, this many are chosen at random.
pub const ANSWERS_MAX: usize = 1_024;

/// Size in bytes of the smallest record about an instance: an address whose name is a compression pointer.
const RECORD_BYTES_MIN: usize = 16;

/// The SOA record's interval for secondary servers, in seconds. Like the next two values it has no effect, because zone
/// transfers are refused.
const REFRESH: i32 = 3_600;
const RETRY: i32 = 600;
const EXPIRE: i32 = 86_400;

/// How long resolvers may cache that a name does not exist, in seconds. It is 0, because the name may be registered at
/// any moment.
const NEGATIVE_TTL: u32 = 0;

/// The result of looking up a name.
pub(super) enum LookupResult {
    /// The records of the answer section, and those of the additional section.
    Records(Vec<Record>, Vec<Record>),
    /// Like `Records`, with the targets of SRV records that are host names of instances. There is at least one.
    WithHosts(Vec<Record>, Vec<Record>, Vec<Name>),
    /// An answer section of addresses, with at least one.
    Addresses(AddressRecords),
    /// The name exists, but has no records of the queried type.
    NoData,
    /// The name is known, but currently has no instance or member to return.
    Empty,
    /// The name does not exist.
    NoSuchName,
    /// The member cannot tell whether the name exists, because it is joining, knows nothing or has stopped.
    Undetermined,
    /// The name is outside the configured domains.
    OtherDomain,
}

/// Everything that is needed to answer one query.
pub(super) struct QueryContext<'a> {
    pub(super) zone: &'a DnsZone,
    /// The domain to which the queried name belongs.
    pub(super) domain: &'a DnsDomain,
    pub(super) region: LookupRegion,
    pub(super) question: &'a DnsQuery,
    pub(super) client: IpAddr,
    /// The current time in nanoseconds, counted from any fixed moment.
    pub(super) now: u64,
    /// Maximum number of records to prepare. More would not fit into the response.
    pub(super) most: usize,
}

impl QueryContext<'_> {
    /// Looks up a name that belongs to the domain.
    pub(super) fn find(&self, asked: QueriedName<'_>, random: &mut RandomNumbers) -> LookupResult {
        let knows_nothing = self.zone.config.fallback.is_active();
        let found = match asked {
            QueriedName::Apex => self.apex(),
            QueriedName::Server => self.server(),
            QueriedName::EmptyNonTerminal => LookupResult::NoData,
            QueriedName::Service { path, namespace } => self.path(path, namespace, random),
            QueriedName::Standard { service, tag, namespace } => match self.services(service) {
                Some(services) => self.service(service, &services, tag, namespace, random),
                None => LookupResult::NoSuchName,
            },
            QueriedName::Failover(service) => {
                self.find(QueriedName::Standard { service, tag: None, namespace: None }, random)
            }
            // Only services cross regions.
            QueriedName::Node(_) if self.region != LookupRegion::Home => LookupResult::NoSuchName,
            QueriedName::Node(path) => self.node(path),
            QueriedName::Addr(ip) => self.addr(ip),
            QueriedName::Reverse(ip) => self.reverse(ip),
            QueriedName::NeverExists | QueriedName::OtherDomain => LookupResult::NoSuchName,
        };
        match found {
            // While the member is joining, it may not know the name yet, although the name exists.
            LookupResult::NoSuchName if self.zone.reader.status() == Status::Joining => LookupResult::Undetermined,
            LookupResult::NoSuchName | LookupResult::Empty if knows_nothing => LookupResult::Undetermined,
            found => found,
        }
    }

    fn services(&self, lower: &str) -> Option<Vec<Arc<Service>>> {
        match &self.region {
            LookupRegion::Home => self.zone.services(lower),
            LookupRegion::Failover => {
                self.zone.services_in(&self.region, lower, self.now).or_else(|| self.zone.services(lower))
            }
            region => self.zone.services_in(region, lower, self.now),
        }
    }

    /// The response for the result of a lookup.
    pub(super) fn reply(&self, found: LookupResult) -> DnsResponse {
        let mut reply = DnsResponse { is_authoritative: true, ..DnsResponse::new(ResponseCode::NoError) };
        match found {
            LookupResult::Records(answers, additional) => {
                reply.answers = answers;
                reply.additional = additional;
                return reply;
            }
            LookupResult::WithHosts(answers, additional, hosts) => {
                return DnsResponse { answers, additional, hosts, ..reply };
            }
            LookupResult::Addresses(addresses) => return DnsResponse { addresses, ..reply },
            LookupResult::Undetermined => return DnsResponse::new(ResponseCode::ServFail),
            LookupResult::OtherDomain => return DnsResponse::new(ResponseCode::Refused),
            LookupResult::NoSuchName => reply.code = ResponseCode::NXDomain,
            LookupResult::Empty if self.zone.config.empty == EmptyServiceResponse::NxDomain => {
                reply.code = ResponseCode::NXDomain;
            }
            LookupResult::Empty | LookupResult::NoData => {}
        }
        reply.authority = vec![self.soa(NEGATIVE_TTL)];
        reply
    }

    /// A record for the queried name, spelled as in the query.
    pub(super) fn record(&self, ttl: u32, data: RData) -> Record {
        Record::from_rdata(self.question.name().clone(), ttl, data)
    }

    /// The minimal response to a query for ANY type (RFC 8482).
    fn minimal_answer(&self) -> LookupResult {
        let data = RData::HINFO(HINFO::new("RFC8482".to_owned(), String::new()));
        LookupResult::Records(vec![self.record(0, data)], Vec::new())
    }

    fn soa(&self, ttl: u32) -> Record {
        let DnsDomain { name, server, hostmaster, .. } = self.domain;
        // The serial number grows with every change of the view, and wraps around as serial numbers do (RFC 1982).
        let serial = self.zone.began.wrapping_add(self.zone.reader.published() as u32);
        let data = SOA::new(server.clone(), hostmaster.clone(), serial, REFRESH, RETRY, EXPIRE, NEGATIVE_TTL);
        Record::from_rdata(name.clone(), ttl, RData::SOA(data))
    }

    fn apex(&self) -> LookupResult {
        let server = &self.domain.server;
        match self.question.kind() {
            RecordType::SOA => LookupResult::Records(vec![self.soa(0)], Vec::new()),
            RecordType::NS => {
                let additional = self.zone.own_ip().map(|ip| Record::from_rdata(server.clone(), 0, address_data(ip)));
                let answer = self.record(0, RData::NS(NS(server.clone())));
                LookupResult::Records(vec![answer], additional.into_iter().collect())
            }
            RecordType::ANY => self.minimal_answer(),
            _ => LookupResult::NoData,
        }
    }

    fn server(&self) -> LookupResult {
        self.addresses(self.zone.own_ip(), 0)
    }

    /// Records for the addresses that fit the queried type: IPv4 addresses for A, and IPv6 addresses for AAAA.
    fn addresses(&self, ips: impl IntoIterator<Item = IpAddr>, ttl: u32) -> LookupResult {
        let kind = self.question.kind();
        if kind == RecordType::ANY {
            return self.minimal_answer();
        }
        let wanted = ips.into_iter().filter(|ip| is_of_type(*ip, kind));
        let records: Vec<_> = wanted.take(ANSWERS_MAX).map(|ip| self.record(ttl, address_data(ip))).collect();
        if records.is_empty() { LookupResult::NoData } else { LookupResult::Records(records, Vec::new()) }
    }

    fn addr(&self, ip: IpAddr) -> LookupResult {
        self.addresses([ip], self.node_ttl())
    }

    fn node_ttl(&self) -> u32 {
        u32::try_from(self.zone.config.node_ttl.as_secs()).unwrap_or(u32::MAX).min(i32::MAX as u32)
    }

    fn node(&self, lower: &str) -> LookupResult {
        let people = self.zone.members();
        let present = people.named(lower).filter(|member| member.state.is_present());
        let present: Vec<_> = present.filter(|member| !self.zone.yields_name(member, self.now)).collect();
        if !present.is_empty() {
            if self.question.kind() == RecordType::TXT && self.zone.config.has_txt_records {
                let texts = present.iter().map(|member| self.record(self.node_ttl(), member_text(member)));
                return LookupResult::Records(texts.collect(), Vec::new());
            }
            let ips: BTreeSet<_> = present.iter().map(|member| member.peer.addr.ip().to_canonical()).collect_tree();
            return self.addresses(ips, self.node_ttl());
        }
        if let Some(ips) = self.zone.address_tables(self.now).external(lower) {
            return self.addresses(ips.iter().copied(), self.node_ttl());
        }
        if people.named(lower).next().is_some() || self.zone.seen_names().is_node(lower) {
            return if self.question.kind() == RecordType::ANY { self.minimal_answer() } else { LookupResult::Empty };
        }
        LookupResult::NoSuchName
    }

    fn reverse(&self, ip: IpAddr) -> LookupResult {
        let names = self.zone.address_tables(self.now).reverse_names(ip, self.domain);
        if names.is_empty() {
            // This server does not know the address, so it cannot say whether the address has a name.
            return LookupResult::OtherDomain;
        }
        match self.question.kind() {
            RecordType::PTR => {
                let records =
                    names.into_iter().take(ANSWERS_MAX).map(|name| self.record(self.node_ttl(), RData::PTR(PTR(name))));
                LookupResult::Records(records.collect(), Vec::new())
            }
            RecordType::ANY => self.minimal_answer(),
            _ => LookupResult::NoData,
        }
    }

    /// Finds the instances for `[TAG.]SERVICE`. Both parts may contain dots. The service is the longest known service
    /// name at the end of `path`, and the tag is the text before it.
    fn path(&self, path: &str, namespace: Option<&str>, random: &mut RandomNumbers) -> LookupResult {
        let starts = std::iter::once(0).chain(path.match_indices('.').map(|(at, _)| at + 1));
        for start in starts {
            if let Some(services) = self.services(&path[start..]) {
                let tag = (start > 0).then(|| &path[..start - 1]);
                return self.service(&path[start..], &services, tag, namespace, random);
            }
        }
        if self.zone.seen_names().is_service_branch(path) { LookupResult::NoData } else { LookupResult::NoSuchName }
    }

    fn service(
        &self,
        lower: &str,
        services: &[Arc<Service>],
        tag: Option<&str>,
        namespace: Option<&str>,
        random: &mut RandomNumbers,
    ) -> LookupResult {
        let kind = self.question.kind();
        let is_told = matches!(kind, RecordType::A | RecordType::AAAA | RecordType::CNAME | RecordType::SRV)
            || (kind == RecordType::TXT && self.zone.config.has_txt_records);
        if kind == RecordType::ANY {
            return self.minimal_answer();
        }
        if !is_told {
            return LookupResult::NoData;
        }
        let mut instances = AnswerInstances::select(self, &self.region, services, tag, namespace);
        let scope = instances.namespace_and_group().unwrap_or((namespace.unwrap_or_default(), ""));
        services.iter().for_each(|service| self.zone.readers.count_lookup(service.name(), scope));
        if self.region == LookupRegion::Failover && !instances.have_weight() {
            instances = self.in_first_region(lower).unwrap_or(instances);
        }
        let is_frozen = self.zone.pulse.as_ref().is_some_and(|pulse| pulse.standstill().is_some());
        let is_stale = is_frozen || instances.are_stale();
        let ttl = if is_stale || self.zone.config.fallback.is_active() { 0 } else { self.zone.config.ttls.of(lower) };
        let found = match kind {
            RecordType::SRV => instances.srv_records(ttl, random),
            RecordType::TXT => instances.text_records(ttl, random),
            _ => instances.address_records(ttl, random),
        };
        match found {
            LookupResult::Records(records, _) if records.is_empty() => LookupResult::Empty,
            LookupResult::Records(..) | LookupResult::WithHosts(..) | LookupResult::Addresses(_) if is_stale => {
                self.zone.counts.0.stale.increment();
                found
            }
            other => other,
        }
    }

    /// The instances of the first region that has any for this server, which may leave out more than the view's
    /// failover does. As in the view, stale instances come last.
    fn in_first_region(&self, lower: &str) -> Option<AnswerInstances<'_>> {
        let abroad = self.zone.reader.failover_order().iter().cloned().map(LookupRegion::Named);
        let in_each = std::iter::once(LookupRegion::Home).chain(abroad).filter_map(|region| {
            let services = self.zone.services_in(&region, lower, self.now)?;
            Some(AnswerInstances::select(self, &region, &services, None, None))
        });
        in_each.filter(AnswerInstances::have_weight).min_by_key(AnswerInstances::are_stale)
    }
}

/// The number of records to prepare for a response of `room` bytes: one more than can fit, so that the response is
/// marked as truncated, and at most [`ANSWERS_MAX`].
pub(super) fn records_for(room: u16) -> usize {
    (usize::from(room) / RECORD_BYTES_MIN + 1).min(ANSWERS_MAX)
}
