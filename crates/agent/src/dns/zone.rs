//! The data for DNS responses: the configured domains, the view, and tables for lookups by name in any case or by
//! address.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use hickory_proto::rr::Name;

use super::abroad::SpellingsAbroad;
use super::config::DnsServerConfig;
use super::counters::DnsCountersHandle;
use super::name::datacenter_label;
use super::rate_limit::NetworkRateLimiter;
use super::recursors::Recursors;
use super::seen_names::{NewNames, SeenNames};
use super::selection::SelectionCache;
use super::zone_ranks::ZoneRanks;
use crate::catalog::regions::{UnknownRegion, region_named};
use crate::catalog::summaries::{PartSummary, ServiceSummaries};
use crate::services::ExternalNode;
use tidings::internal::{IdReader, LoopPulse, ServiceReaders, WeakRegistry};
use tidings_core::identity::IdentityRight;
use tidings_core::membership::{Member, NodeId};
use tidings_core::records::Host;
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Members, Service, ViewReader};

/// Minimum time in nanoseconds between two updates of the tables for lookups by address. Each update sorts the
/// addresses of all instances.
const ADDRESS_TABLES_EVERY: u64 = 1_000_000_000;

/// A configured domain, with the names under it that responses contain.
#[derive(Debug)]
pub(super) struct DnsDomain {
    pub(super) name: Name,
    /// The name of this server, `ns.DOMAIN`.
    pub(super) server: Name,
    pub(super) hostmaster: Name,
    /// The parent of the names of all members: `node.DATACENTER.DOMAIN`.
    pub(super) node: Name,
    /// The parent of the names of all addresses: `addr.DATACENTER.DOMAIN`.
    pub(super) addr: Name,
    service: Name,
}

impl DnsDomain {
    fn new(domain: &str, datacenter: &str) -> Self {
        let whole = |text: String| Name::from_ascii(text).expect("a domain is checked when the settings are read");
        Self {
            name: whole(format!("{domain}.")),
            server: whole(format!("ns.{domain}.")),
            hostmaster: whole(format!("hostmaster.{domain}.")),
            node: whole(format!("node.{datacenter}.{domain}.")),
            addr: whole(format!("addr.{datacenter}.{domain}.")),
            service: whole(format!("service.{domain}.")),
        }
    }
}

/// Puts a label before a name. `None` if the label is invalid or the new name is too long.
pub(super) fn prepend_label(label: &str, parent: &Name) -> Option<Name> {
    Name::new().append_label(label.as_bytes()).ok()?.append_domain(parent).ok()
}

/// Whether every resolver accepts this text as a label of a host name.
pub(super) fn is_plain_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_')
}

/// The members, with an index by name.
#[derive(Debug)]
pub(super) struct MembersByName {
    of: Arc<Members>,
    by_name: BTreeMap<Box<str>, Vec<usize>>,
}

impl MembersByName {
    fn new(of: Arc<Members>) -> Self {
        let mut by_name = BTreeMap::<Box<str>, Vec<usize>>::new();
        for (at, member) in of.iter().enumerate() {
            by_name.entry(member.name.to_ascii_lowercase().into()).or_default().push(at);
        }
        Self { of, by_name }
    }

    /// The members with a name, which is given in lower case. There are several if a new member took the name of one
    /// that is gone.
    pub(super) fn named(&self, lower: &str) -> impl Iterator<Item = &Arc<Member>> {
        self.by_name.get(lower).into_iter().flatten().map(|at| &self.of[*at])
    }

    /// Whether this member is present, and no other present one has its name.
    pub(super) fn has_unique_name(&self, member: &Member) -> bool {
        let mut present = self.named_as(&member.name).filter(|other| other.state.is_present());
        present.next().is_some_and(|first| first.peer.id == member.peer.id) && present.next().is_none()
    }

    fn named_as(&self, name: &str) -> impl Iterator<Item = &Arc<Member>> {
        // Nearly all names are in lower case already and need no copy.
        let lower = if name.bytes().any(|byte| byte.is_ascii_uppercase()) {
            std::borrow::Cow::Owned(name.to_ascii_lowercase())
        } else {
            std::borrow::Cow::Borrowed(name)
        };
        self.by_name.get(&*lower).into_iter().flatten().map(|at| &self.of[*at])
    }

    pub(super) fn with_id(&self, id: NodeId) -> Option<&Arc<Member>> {
        self.of.iter().find(|member| member.peer.id == id)
    }
}

/// Tables for reverse lookups, and for the addresses of external nodes, which are not members.
#[derive(Default, Debug)]
pub(super) struct AddressTables {
    /// The number of the published view from which the tables were made, and the time in nanoseconds when they were
    /// made. `None` if they were never made.
    of: Option<(u64, u64)>,
    nodes: BTreeMap<IpAddr, BTreeSet<Arc<str>>>,
    external: BTreeMap<Box<str>, BTreeSet<IpAddr>>,
    services: Vec<Arc<ServiceAddresses>>,
    /// The addresses of instances that are not those of members, each with its position in `services`. Sorted.
    instances: Vec<(IpAddr, u32)>,
}

/// The addresses of the instances of a service.
#[derive(Debug)]
struct ServiceAddresses {
    name: Arc<str>,
    ips: Vec<IpAddr>,
    external: Vec<(Arc<str>, Option<IpAddr>)>,
}

impl PartSummary for ServiceAddresses {}

impl ServiceAddresses {
    fn of(service: &Arc<Service>) -> Self {
        let mut ips = BTreeSet::new();
        let mut external = Vec::new();
        for offered in service.all() {
            let own = match &offered.instance.address.host {
                Host::Ip(ip) if !ip.is_unspecified() => Some(ip.to_canonical()),
                _ => None,
            };
            ips.extend(own);
            if let Some(node) = ExternalNode::of(&offered.instance) {
                external.push((node.node, node.address.parse().ok().map(|ip: IpAddr| ip.to_canonical()).or(own)));
            }
        }
        Self { name: Arc::clone(service.name()), ips: ips.into_iter().collect(), external }
    }
}

impl AddressTables {
    fn new(reader: &ViewReader, addresses: &ServiceSummaries<ServiceAddresses>, now: u64) -> Self {
        let mut survey = Self { of: Some((reader.published(), now)), ..Self::default() };
        for member in reader.members().iter().filter(|member| member.state.is_present()) {
            survey.nodes.entry(member.peer.addr.ip().to_canonical()).or_default().insert(Arc::clone(&member.name));
        }
        survey.services = addresses.within(reader.scope(), ServiceAddresses::of);
        for (at, service) in (0..).zip(&survey.services) {
            let own = service.ips.iter().filter(|ip| !survey.nodes.contains_key(ip));
            survey.instances.extend(own.map(|ip| (*ip, at)));
        }
        survey.instances.sort_unstable();
        for (node, ip) in survey.services.iter().flat_map(|service| &service.external) {
            survey.external.entry(node.to_ascii_lowercase().into()).or_default().extend(*ip);
            if let Some(ip) = ip {
                survey.nodes.entry(*ip).or_default().insert(Arc::clone(node));
            }
        }
        survey
    }

    /// The names that a reverse lookup of an address returns.
    pub(super) fn reverse_names(&self, ip: IpAddr, domain: &DnsDomain) -> Vec<Name> {
        let plain = |name: &Arc<str>, parent: &Name| {
            let is_plain = name.split('.').all(is_plain_label);
            let labels = is_plain.then(|| name.split('.').map(str::as_bytes))?;
            Name::from_labels(labels).ok()?.append_domain(parent).ok()
        };
        let ip = ip.to_canonical();
        let nodes = self.nodes.get(&ip).into_iter().flatten().filter_map(|name| plain(name, &domain.node));
        let from_here = &self.instances[self.instances.partition_point(|(other, _)| *other < ip)..];
        let here = from_here.iter().take_while(|(other, _)| *other == ip);
        let services: BTreeSet<_> = here.map(|(_, at)| &self.services[*at as usize].name).collect();
        nodes.chain(services.into_iter().filter_map(|name| plain(name, &domain.service))).collect()
    }

    /// The addresses of an external node, whose name is given in lower case. `None` if there is no such node.
    pub(super) fn external(&self, lower: &str) -> Option<&BTreeSet<IpAddr>> {
        self.external.get(lower)
    }
}

/// Everything from which DNS responses are made.
pub(super) struct DnsZone {
    pub(super) config: DnsServerConfig,
    /// The main domain, and then the alternatives.
    pub(super) texts: Vec<Arc<str>>,
    pub(super) domains: Vec<DnsDomain>,
    pub(super) reader: ViewReader,
    pub(super) counts: DnsCountersHandle,
    pub(super) limiter: Option<NetworkRateLimiter>,
    /// The start time in seconds since the Unix epoch. Serial numbers count from it, so that they keep growing after a
    /// restart.
    pub(super) began: u32,
    /// Tells whether the member that keeps the view stands still.
    pub(super) pulse: Option<LoopPulse>,
    /// Knows the rights of members; `None` without identities.
    pub(super) rights: Option<WeakRegistry>,
    pub(super) readers: Arc<ServiceReaders>,
    pub(super) selections: SelectionCache,
    pub(super) recursors: Recursors,
    abroad: SpellingsAbroad,
    /// Reads the id of this server's member.
    own: IdReader,
    near: ArcSwap<ZoneRanks>,
    heard: ArcSwap<SeenNames>,
    people: ArcSwap<MembersByName>,
    survey: ArcSwap<AddressTables>,
    addresses: ServiceSummaries<ServiceAddresses>,
}

impl fmt::Debug for DnsZone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Zone").field("domains", &self.texts).finish_non_exhaustive()
    }
}

impl DnsZone {
    pub(super) fn new(
        config: DnsServerConfig,
        reader: ViewReader,
        own: IdReader,
        began: u32,
        counts: DnsCountersHandle,
    ) -> Self {
        // The reader sees the instances of all scopes, because each queried name says which scope it is about.
        let reader = reader.scoped(LookupScope::all());
        let mut texts = vec![Arc::clone(&config.domain)];
        for text in &config.alternatives {
            if !texts.contains(text) {
                texts.push(Arc::clone(text));
            }
        }
        let zone = Self {
            domains: texts.iter().map(|text| DnsDomain::new(text, &config.datacenter)).collect(),
            texts,
            recursors: Recursors::new(&config.recursors, counts.clone()),
            counts,
            limiter: NetworkRateLimiter::new(config.rate),
            began,
            pulse: None,
            rights: None,
            readers: Arc::default(),
            selections: SelectionCache::default(),
            abroad: SpellingsAbroad::default(),
            own,
            near: ArcSwap::default(),
            heard: ArcSwap::from_pointee(SeenNames::of(&reader)),
            people: ArcSwap::from_pointee(MembersByName::new(reader.members())),
            survey: ArcSwap::default(),
            addresses: ServiceSummaries::new(&reader, None),
            config,
            reader,
        };
        zone.counts.0.heard.set(zone.heard.load().len() as u64);
        zone.rank_zones(&BTreeMap::new());
        zone
    }

    /// Whether the name of a member stands for an external node instead. Any member can choose its name, so it comes
    /// first only if it has the right to change that node anyway.
    pub(super) fn yields_name(&self, member: &Member, now: u64) -> bool {
        let Some(rights) = &self.rights else { return false };
        !rights.upgrade().is_some_and(|registry| registry.seam().has_right(member.peer.id, IdentityRight::Change))
            && self.address_tables(now).external(&member.name.to_ascii_lowercase()).is_some()
    }

    /// Remembers the names in `news` that are not remembered yet.
    pub(super) fn remember(&self, news: &NewNames) {
        let before = self.heard.load();
        if !before.has_new(news) {
            return;
        }
        let (heard, has_forgotten) = before.adding(news, &self.reader);
        self.counts.0.heard.set(heard.len() as u64);
        if has_forgotten {
            self.counts.0.forgotten.increment();
        }
        self.heard.store(Arc::new(heard));
    }

    /// Ranks the zones by the round-trip times to their members.
    pub(super) fn rank_zones(&self, measured: &BTreeMap<NodeId, Duration>) {
        let people = self.members();
        let mut by_zone = BTreeMap::<_, Vec<_>>::new();
        for member in people.of.iter() {
            if let Some(time) = measured.get(&member.peer.id) {
                by_zone.entry(Arc::clone(&member.zone)).or_default().push(*time);
            }
        }
        let own = people.with_id((self.own)()).map(|member| Arc::clone(&member.zone));
        let near = ZoneRanks::new(own.unwrap_or_default(), by_zone);
        if **self.near.load() != near {
            self.near.store(Arc::new(near));
        }
    }

    /// The ranks of zones by distance; `None` if distance does not matter.
    pub(super) fn zone_ranks(&self) -> Option<Arc<ZoneRanks>> {
        self.config.orders_by_distance.then(|| self.near.load_full())
    }

    /// All services with a name, which is given in lower case. There are several if names differ only in case. `None`
    /// if the name was never seen.
    pub(super) fn services(&self, lower: &str) -> Option<Vec<Arc<Service>>> {
        if let Some(services) = self.config.fallback.services_named(&self.reader, lower) {
            return Some(services);
        }
        match self.heard.load().service(lower) {
            Some(written) => Some(written.iter().filter_map(|name| self.reader.service(name)).collect()),
            // A new service may not be remembered yet.
            None => self.reader.service(lower).map(|service| vec![service]),
        }
    }

    /// Like [`services`](Self::services), for another region or for failover. `None` if there is none at present.
    pub(super) fn services_in(&self, region: &LookupRegion, lower: &str, now: u64) -> Option<Vec<Arc<Service>>> {
        let mut names: BTreeSet<_> =
            self.abroad.of(lower, &self.reader, now).into_iter().chain([lower.into()]).collect();
        names.extend(self.heard.load().service(lower).into_iter().flatten().cloned());
        let reader = self.reader.scoped(LookupScope::all().in_region(region.clone()));
        Some(names.iter().filter_map(|name| reader.service(name)).collect::<Vec<_>>()).filter(|all| !all.is_empty())
    }

    /// The datacenter that a queried name is about, and its region; `None` if its instances are not known yet.
    pub(super) fn region_of<'t>(&'t self, text: &'t str) -> (&'t str, Option<LookupRegion>) {
        let own = &*self.config.datacenter;
        let label = datacenter_label(text, &self.texts).unwrap_or(own);
        match region_named(&self.reader, own, label) {
            Ok(region) => (label, Some(region)),
            Err(UnknownRegion::NoSnapshot) => (label, None),
            Err(_) if self.reader.failover_order().iter().any(|region| **region == *label) => (label, None),
            Err(UnknownRegion::NoGateway) => (own, Some(LookupRegion::Home)),
        }
    }

    pub(super) fn seen_names(&self) -> Arc<SeenNames> {
        self.heard.load_full()
    }

    /// The current members, with an index by name.
    pub(super) fn members(&self) -> Arc<MembersByName> {
        let members = self.reader.members();
        let people = self.people.load();
        if Arc::ptr_eq(&people.of, &members) {
            return Arc::clone(&people);
        }
        let people = Arc::new(MembersByName::new(members));
        self.people.store(Arc::clone(&people));
        people
    }

    /// The tables for lookups by address, at most a second old. `now` is in nanoseconds, counted from any fixed moment.
    pub(super) fn address_tables(&self, now: u64) -> Arc<AddressTables> {
        let survey = self.survey.load();
        if let Some((published, made)) = survey.of
            && (published == self.reader.published() || now.saturating_sub(made) < ADDRESS_TABLES_EVERY)
        {
            return Arc::clone(&survey);
        }
        let survey = Arc::new(AddressTables::new(&self.reader, &self.addresses, now));
        self.survey.store(Arc::clone(&survey));
        survey
    }

    /// The address of this name server: the one on which it listens or, if it listens on all, that of its member.
    pub(super) fn own_ip(&self) -> Option<IpAddr> {
        let bind = self.config.bind.ip().to_canonical();
        if !bind.is_unspecified() {
            return Some(bind);
        }
        self.members().with_id((self.own)()).map(|member| member.peer.addr.ip().to_canonical())
    }

    /// Whether the network of a client exceeds the rate limit. Loopback addresses have no limit. `now` is in
    /// nanoseconds, counted from any fixed moment.
    pub(super) fn exceeds_rate_limit(&self, ip: IpAddr, now: u64) -> bool {
        let ip = ip.to_canonical();
        !ip.is_loopback() && self.limiter.as_ref().is_some_and(|limiter| !limiter.admits(ip, now))
    }
}
