//! Adds the addresses of instances that have a host name to a response (RFC 1034 section 4.3.2, steps 3a and 6).

use hickory_proto::op::{Query, ResponseCode};
use hickory_proto::rr::{Name, RData, Record, RecordType};

use super::counters::DnsCounters;
use super::lookup::ANSWERS_MAX;
use super::record_data::address_data;
use super::wire::DnsResponse;

/// Maximum number of CNAME records that are followed in a row. This also ends a loop.
pub(super) const ALIASES_MAX: usize = 8;

/// Maximum number of host names in SRV records whose addresses are looked up for one response.
pub(super) const SRV_HOSTS_MAX: usize = 32;

/// Answers a query for a host name. `None` if this server can have no such name.
pub(super) type HostLookup<'a> = &'a mut dyn FnMut(&Query) -> Option<DnsResponse>;

/// The name to which a CNAME record leads.
pub(super) fn alias_target(record: &Record) -> Option<&Name> {
    if let RData::CNAME(alias) = &record.data { Some(&alias.0) } else { None }
}

/// Follows the CNAME record at the end of a response. Returns the query that remains, if it leads to another domain.
pub(super) fn follow(
    reply: &mut DnsResponse,
    kind: RecordType,
    look_up: HostLookup<'_>,
    counters: &DnsCounters,
) -> Option<Query> {
    // The alias itself is the answer to such a query (RFC 1034 section 3.6.2).
    if kind == RecordType::CNAME {
        return None;
    }
    for followed in 0..=ALIASES_MAX {
        let query = Query::query(alias_target(reply.answers.get(followed)?)?.clone(), kind);
        if followed < ALIASES_MAX {
            let Some(of_target) = look_up(&query) else { return Some(query) };
            append(reply, &query.name, of_target);
        }
    }
    counters.aliases_cut.increment();
    *reply = DnsResponse::new(ResponseCode::ServFail);
    None
}

/// Continues a response with that for the target of its last alias. The target decides the code (RFC 6604).
pub(super) fn append(reply: &mut DnsResponse, target: &Name, mut of_target: DnsResponse) {
    if of_target.code == ResponseCode::ServFail {
        *reply = of_target;
        return;
    }
    reply.code = of_target.code;
    reply.authority = std::mem::take(&mut of_target.authority);
    reply.answers.extend(answer_records(target, of_target));
    reply.answers.truncate(ANSWERS_MAX);
}

/// Adds the addresses of the host names in SRV records, up to `most` additional records. A target must not be an alias
/// (RFC 2782), so none is followed here.
pub(super) fn add_host_addresses(reply: &mut DnsResponse, most: usize, look_up: HostLookup<'_>) {
    for host in &reply.hosts {
        for kind in [RecordType::A, RecordType::AAAA] {
            if reply.additional.len() < most
                && let Some(of_host) = look_up(&Query::query(host.clone(), kind))
            {
                reply.additional.extend(answer_records(host, of_host).filter(|record| record.record_type() == kind));
            }
        }
    }
}

fn answer_records(name: &Name, response: DnsResponse) -> impl Iterator<Item = Record> {
    let ttl = response.addresses.ttl;
    let record = move |ip| Record::from_rdata(name.clone(), ttl, address_data(ip));
    response.answers.into_iter().chain(response.addresses.ips.into_iter().map(record))
}
