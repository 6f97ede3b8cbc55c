//! Converts members, instances and checks to Consul's JSON objects. Knows nothing of requests.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_128;

use super::shape::{ConsulCheck, ConsulNode, ConsulPort, ConsulService, ServiceEntry};
use super::summaries::{ConsulSummaries, ExternalInstances};
use super::texts::ConsulTexts;
use tidings_agent_runtime::catalog::index::{ScopedSubject, WatchedSubject};
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed, listed_with_id, services_with};
use tidings_agent_runtime::catalog::memo::InstanceMemo;
use tidings_agent_runtime::catalog::regions::region_of;
use tidings_agent_runtime::catalog::spellings::Spellings;
use tidings_agent_runtime::formats::consul_instance::{
    MEMBER_CHECK, MEMBER_MAINTENANCE, SERVICE_MAINTENANCE, consul_meta,
};
use tidings_agent_runtime::formats::consul_original::{ConsulAddress, ConsulOriginal};
use tidings_agent_runtime::services::{
    EXTERNAL_ADDRESS, EXTERNAL_ID, EXTERNAL_NODE, ExternalNode, LocalInstance, LocalServices,
};
use tidings_agent_runtime::verdicts::calls::ON_REMOTE_LOOPBACK;
use tidings_core::collect::CollectTree as _;
use tidings_core::ledger::metadata::is_at_stand_in;
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::records::{Instance, InstanceStatus, Key, Origin};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{KeepReason, PackedEntry, Service, ServiceInstance, ViewReader};

/// Prefix of the id of a check that marks an instance as critical if it gets no calls although its other checks
/// pass. The id of the instance follows.
const SERVICE_STATUS: &str = "_service_status:";

/// Converts the current members, instances and checks to Consul's shapes.
pub(super) struct ConsulShapes {
    /// Reads the instances of all scopes.
    pub(super) reader: ViewReader,
    pub(super) spellings: Arc<Spellings>,
    pub(super) summaries: ConsulSummaries,
    pub(super) texts: ConsulTexts,
    pub(super) entry_hashes: InstanceMemo<u64>,
    pub(super) services: LocalServices,
    pub(super) datacenter: Arc<str>,
}

impl ConsulShapes {
    pub(super) fn own_id(&self) -> NodeId {
        self.services.registry().id()
    }

    /// A member in the shape of a Consul node.
    pub(super) fn member<'a>(&'a self, member: &'a Member) -> ConsulNode<'a> {
        let ip = member.peer.addr.ip().to_canonical();
        let family = if ip.is_ipv4() { ["lan_ipv4", "wan_ipv4"] } else { ["lan_ipv6", "wan_ipv6"] };
        let tagged = ["lan", "wan"].into_iter().chain(family).map(|tag| (tag.into(), ip.to_string()));
        let mut meta: BTreeMap<_, _> =
            member.tags.iter().map(|(key, value)| (Cow::Borrowed(key), value.to_owned())).collect_tree();
        meta.insert("tidings-id".into(), member.peer.id.to_string());
        if !member.zone.is_empty() {
            meta.insert("zone".into(), member.zone.to_string());
        }
        ConsulNode {
            id: uuid(member.peer.id),
            node: Cow::Borrowed(&member.name),
            address: ip.to_string(),
            datacenter: Cow::Borrowed(&self.datacenter),
            tagged_addresses: tagged.collect_tree(),
            meta,
            create_index: member.peer.epoch().max(1),
            modify_index: member.peer.epoch().max(1),
        }
    }

    fn external<'a>(
        &'a self,
        external: &ExternalNode,
        offered: &ServiceInstance,
        original: &ConsulOriginal,
    ) -> ConsulNode<'a> {
        let address = match &*external.address {
            "" => offered.instance.address.host.to_string(),
            address => address.to_owned(),
        };
        let owned = |(key, value): (&String, &String)| (Cow::Owned(key.clone()), value.clone());
        let tagged_addresses = match original.node_addresses.is_empty() {
            true => ["lan", "wan"].into_iter().map(|tag| (tag.into(), address.clone())).collect_tree(),
            false => original.node_addresses.iter().map(owned).collect_tree(),
        };
        let mut meta = BTreeMap::from([("external-node".into(), "true".to_owned())]);
        meta.extend(original.node_meta.iter().map(owned));
        meta.insert("tidings-agent".into(), offered.member.name.to_string());
        ConsulNode {
            id: uuid_of_name(&external.node),
            node: Cow::Owned(external.node.to_string()),
            address,
            datacenter: Cow::Borrowed(&self.datacenter),
            tagged_addresses,
            meta,
            create_index: offered.member.peer.epoch().max(1),
            modify_index: offered.member.peer.epoch().max(1),
        }
    }

    /// The node of an import. Only its name is known, so it has the address of the instance.
    fn imported<'a>(&'a self, origin: &'a Origin, offered: &'a ServiceInstance) -> ConsulNode<'a> {
        let address = offered.instance.address.host.to_string();
        let mut meta = BTreeMap::from([("tidings-source".into(), origin.source.to_string())]);
        meta.extend(origin.stale_since.map(|since| ("tidings-stale-since".into(), since.to_string())));
        ConsulNode {
            id: uuid_of_name(&origin.node),
            node: Cow::Borrowed(&origin.node),
            datacenter: Cow::Borrowed(region_of(offered).unwrap_or(&self.datacenter)),
            tagged_addresses: ["lan", "wan"].into_iter().map(|tag| (tag.into(), address.clone())).collect_tree(),
            address,
            meta,
            create_index: 1,
            modify_index: 1,
        }
    }

    /// The check that says whether a member is reachable, with Consul's texts.
    pub(super) fn member_check<'a>(&self, node: &ConsulNode<'a>, member: &Member) -> ConsulCheck<'a> {
        let (status, output) = match is_alive(member.state) {
            true => ("passing", "Agent alive and reachable"),
            false => ("critical", "Agent not live or unreachable"),
        };
        let check = ConsulCheck::of_node(node, MEMBER_CHECK, "Serf Health Status", status);
        ConsulCheck { output: Cow::Borrowed(output), ..check }
    }

    /// The checks of a member. For this agent's own member they include its maintenance and the checks defined for it.
    pub(super) fn member_checks<'a>(&self, node: &ConsulNode<'a>, member: &Member) -> Vec<ConsulCheck<'a>> {
        let mut checks = vec![self.member_check(node, member)];
        if member.peer.id != self.own_id() {
            return checks;
        }
        if let Some(maintenance) = self.services.member_maintenance() {
            let check = ConsulCheck::of_node(node, MEMBER_MAINTENANCE, "Node Maintenance Mode", "critical");
            checks.push(ConsulCheck { notes: Cow::Owned(maintenance.reason.to_string()), ..check });
        }
        for local in self.services.member_checks() {
            let check = ConsulCheck::of_node(node, "", "", local.level.as_str());
            checks.push(check.with_local(&local));
        }
        checks
    }

    /// All instances of a service, with their nodes and checks.
    pub(super) fn entries<'a>(&'a self, service: &'a Arc<Service>) -> impl Iterator<Item = ServiceEntry<'a>> {
        listed(service).map(|offered| self.entry(offered))
    }

    /// Like [`entries`](Self::entries), for clients that choose an instance to call.
    pub(super) fn entries_for_callers<'a>(
        &'a self,
        service: &'a Arc<Service>,
    ) -> impl Iterator<Item = ServiceEntry<'a>> {
        listed(service).map(|listed| self.entry_for_callers(listed, service.kept()))
    }

    /// Callers skip an instance with a critical check, so the checks of a kept one pass. Other lists show its failures,
    /// for alerts.
    pub(super) fn entry_for_callers<'a>(
        &'a self,
        listed: ListedInstance<'a>,
        kept: Option<KeepReason>,
    ) -> ServiceEntry<'a> {
        let why = match kept {
            Some(KeepReason::Saved) => "Stale: the agent reaches no other member",
            _ => "Kept as last known good: no healthy instance is left",
        };
        let mut entry = self.entry(listed);
        for check in entry.checks.iter_mut().filter(|check| listed.is_last_resort() && check.status == "critical") {
            check.status = "passing";
            check.output = Cow::Borrowed(why);
        }
        entry
    }

    /// Gives a hash of what the [entry](Self::entry) of an instance has from this agent alone.
    pub(super) fn local_state_hasher(&self) -> impl Fn(ListedInstance<'_>) -> u64 {
        let own = self.own_id();
        move |listed| if listed.member.peer.id == own { self.services.local_state_hash(&listed.instance.id) } else { 0 }
    }

    pub(super) fn node_of<'a>(&'a self, offered: &'a ServiceInstance) -> ConsulNode<'a> {
        match (&offered.instance.origin, ExternalNode::of(&offered.instance)) {
            (Some(origin), _) => self.imported(origin, offered),
            (None, Some(external)) => self.external(&external, offered, &ConsulOriginal::of(&offered.instance)),
            (None, None) => self.member(&offered.member),
        }
    }

    pub(super) fn entry<'a>(&'a self, listed: ListedInstance<'a>) -> ServiceEntry<'a> {
        let offered = listed.one;
        let external = ExternalNode::of(&offered.instance);
        let original = ConsulOriginal::of(&offered.instance);
        let node = self.node_of(offered);
        let local =
            if offered.member.peer.id == self.own_id() { self.services.instance(&offered.instance.id) } else { None };
        let service = service_of(&offered.instance, external.as_ref(), original);
        let mut checks = match &external {
            _ if offered.instance.origin.is_some() => Vec::new(),
            // An external node has no check of its own. Only if the agent that registered the instance is gone, the
            // check of that agent's member is shown.
            Some(_) if is_alive(offered.member.state) => Vec::new(),
            Some(_) => vec![self.member_check(&node, &offered.member)],
            None if is_at_stand_in(&offered.instance, offered.member.peer.id) => {
                vec![self.member_check(&node, &offered.member)]
            }
            None => self.member_checks(&node, &offered.member),
        };
        let base = ConsulCheck {
            service_id: service.id.clone(),
            service_name: service.service.clone(),
            service_tags: service.tags.clone(),
            namespace: service.namespace,
            ..ConsulCheck::of_node(&node, "", "", "critical")
        };
        self.instance_checks(&base, offered, local.as_deref(), &mut checks);
        checks.extend(status_check(listed, base, &checks));
        ServiceEntry { node, service, checks, gets_calls: listed.gets_calls }
    }

    /// Adds the checks of an instance to `checks`. For an instance of this agent, these are its real checks. For an
    /// instance of another agent, one check stands for the published status.
    fn instance_checks<'a>(
        &self,
        base: &ConsulCheck<'a>,
        offered: &'a ServiceInstance,
        local: Option<&LocalInstance>,
        checks: &mut Vec<ConsulCheck<'a>>,
    ) {
        let (status, id) = (&offered.instance.status, &base.service_id);
        let real = local.map_or(&[][..], |local| &local.checks);
        checks.extend(real.iter().map(|check| base.clone().with_local(check)));
        let hidden = match local {
            // Maintenance hides the instance's own status. The own status is known only for instances of this agent;
            // those of other agents count as passing.
            Some(local) => &local.own_status,
            None if matches!(status, InstanceStatus::Maintenance(_)) => &InstanceStatus::Passing,
            None => status,
        };
        if real.is_empty() {
            checks.push(ConsulCheck {
                check_id: Cow::Owned(format!("service:{id}")),
                name: Cow::Owned(format!("Service '{}' check", base.service_name)),
                status: status_word(hidden),
                output: Cow::Borrowed(match hidden {
                    InstanceStatus::Starting => "starting",
                    InstanceStatus::Draining => "draining",
                    _ => "",
                }),
                kind: "tidings",
                ..base.clone()
            });
        }
        let reason = match (local.and_then(|local| local.maintenance.as_ref()), status) {
            (Some(maintenance), _) => Some(Cow::Owned(maintenance.reason.to_string())),
            // For an instance of this agent, the maintenance of the whole member is shown by a check of the member.
            (None, InstanceStatus::Maintenance(reason)) if local.is_none() => Some(Cow::Borrowed(&**reason)),
            _ => None,
        };
        if let Some(notes) = reason {
            checks.push(ConsulCheck {
                check_id: Cow::Owned(format!("{SERVICE_MAINTENANCE}{id}")),
                name: Cow::Borrowed("Service Maintenance Mode"),
                notes,
                kind: "maintenance",
                ..base.clone()
            });
        }
    }

    /// The services in which this agent has an instance.
    pub(super) fn own_services(&self, scope: &LookupScope) -> Vec<Arc<Service>> {
        let own = self.own_id();
        services_with(&self.reader.scoped(scope.clone()), |one| one.member.peer.id == own)
    }

    /// The service of this agent's instance with this id.
    pub(super) fn service_of_own(&self, id: &Key) -> Option<Arc<Service>> {
        let stated = self.services.with_writes(|writes| Some(Arc::clone(writes.instances().get(id)?.stated())))?;
        self.reader.service(&stated.service)
    }

    /// The instance of this agent's own node that has this id.
    pub(super) fn own_entry<'a>(&'a self, service: &'a Arc<Service>, id: &Key) -> Option<ServiceEntry<'a>> {
        listed_with_id(service, id).find(|offered| self.is_of_own_node(offered)).map(|offered| self.entry(offered))
    }

    fn is_of_own_node(&self, offered: &ListedInstance<'_>) -> bool {
        offered.member.peer.id == self.own_id() && !offered.instance.meta.contains_key(EXTERNAL_NODE)
    }

    /// The services that have an instance on an external node.
    pub(super) fn external_services(&self) -> Vec<Arc<Service>> {
        let parts = self.summaries.external.within(self.reader.scope(), ExternalInstances::of);
        let names: BTreeSet<_> = parts.iter().filter_map(|part| Some(&part.0.as_ref()?.0)).collect_tree();
        names.into_iter().filter_map(|name| self.reader.peek(name)).collect()
    }

    /// The instances of this agent's own node, whether registered over HTTP, by the configuration or by the program.
    pub(super) fn own_entries<'a>(&'a self, services: &'a [Arc<Service>]) -> impl Iterator<Item = ServiceEntry<'a>> {
        let own = services.iter().flat_map(listed).filter(|offered| self.is_of_own_node(offered));
        own.map(|offered| self.entry(offered))
    }

    /// Whether responses about a subject contain data that only this agent has: its own checks.
    pub(super) fn is_local(&self, ScopedSubject { subject, scope }: ScopedSubject<'_>) -> bool {
        match subject {
            WatchedSubject::Service(name) => {
                let own = self.own_id();
                let services = self.spellings.services(name, scope);
                services.iter().flat_map(|service| service.packed()).any(|offered| offered.member.peer.id == own)
            }
            WatchedSubject::Services | WatchedSubject::Members | WatchedSubject::Abroad => false,
            WatchedSubject::Checks | WatchedSubject::All => true,
        }
    }

    /// The external nodes, by name. A node with several instances is listed once.
    pub(super) fn external_nodes<'a>(&'a self, services: &'a [Arc<Service>]) -> Vec<ConsulNode<'a>> {
        let is_external = |offered: &ListedInstance<'_>| {
            offered.instance.meta.contains_key(EXTERNAL_NODE) || offered.instance.origin.is_some()
        };
        let all = services.iter().flat_map(listed).filter(is_external);
        let nodes = all.map(|offered| self.node_of(offered.one));
        let by_name: BTreeMap<_, _> = nodes.map(|node| (node.node.clone(), node)).collect_tree();
        by_name.into_values().collect()
    }
}

/// Whether the node of an instance is not a member. That is so for an import too.
pub(super) fn is_on_external_node(one: &PackedEntry) -> bool {
    one.instance.has_meta(EXTERNAL_NODE) || one.instance.origin().is_some()
}

/// An instance as its client has registered it.
fn service_of<'a>(
    instance: &'a Instance,
    external: Option<&ExternalNode>,
    original: ConsulOriginal,
) -> ConsulService<'a> {
    let service = original.name(instance);
    let tags = original.tags(instance);
    let weights = original.weights(instance);
    let ConsulAddress { address, port } = original.address.unwrap_or_else(|| ConsulAddress::of(&instance.address));
    let mut tagged_addresses = tagged_addresses(instance);
    tagged_addresses.extend(original.addresses.into_iter().map(|(tag, address)| (Cow::Owned(tag), address)));
    // Consul adds these if the address is an IP address, and so not for a URL that has one.
    if let Ok(ip) = address.parse::<IpAddr>() {
        for tag in if ip.is_ipv4() { ["lan_ipv4", "wan_ipv4"] } else { ["lan_ipv6", "wan_ipv6"] } {
            tagged_addresses.entry(tag.into()).or_insert_with(|| ConsulAddress { address: address.clone(), port });
        }
    }
    ConsulService {
        kind: "",
        id: external.map_or(Cow::Borrowed(instance.id.as_str()), |external| Cow::Owned(external.id.to_string())),
        service,
        namespace: instance.namespace.as_deref(),
        tags,
        meta: service_meta(instance),
        port,
        ports: ConsulPort::all_of(instance),
        address,
        tagged_addresses,
        weights,
        enable_tag_override: original.enable_tag_override,
        create_index: instance.registered_at.max(1),
        modify_index: instance.registered_at.max(1),
    }
}

fn tagged_addresses(instance: &Instance) -> BTreeMap<Cow<'_, str>, ConsulAddress> {
    instance.addresses.iter().map(|(tag, at)| (Cow::Borrowed(&**tag), ConsulAddress::of(at))).collect_tree()
}

/// The metadata of an instance, without what its node shows.
fn service_meta(instance: &Instance) -> BTreeMap<&str, Cow<'_, str>> {
    let mut meta = consul_meta(instance);
    for mark in [EXTERNAL_NODE, EXTERNAL_ADDRESS, EXTERNAL_ID] {
        meta.remove(mark);
    }
    meta
}

/// A critical check for an instance that gets no calls although none of its `checks` says so.
fn status_check<'a>(
    listed: ListedInstance<'a>,
    base: ConsulCheck<'a>,
    checks: &[ConsulCheck<'a>],
) -> Option<ConsulCheck<'a>> {
    if listed.gets_calls || checks.iter().any(|check| check.status == "critical") {
        return None;
    }
    let why = match listed.member.state {
        _ if listed.is_out_of_reach() && listed.is_healthy_on_its_machine() => {
            Cow::Owned(format!("it is {ON_REMOTE_LOOPBACK}"))
        }
        _ if listed.is_healthy() => Cow::Borrowed("it is registered at another agent now"),
        MemberState::Reachable => Cow::Borrowed(listed.one.instance.status.as_str()),
        state => Cow::Owned(format!("its member is {state}")),
    };
    let check_id = Cow::Owned(format!("{SERVICE_STATUS}{}", base.service_id));
    Some(ConsulCheck { check_id, name: Cow::Borrowed("Service Status"), output: why, ..base })
}

/// The UUID that `/v1` reports for a member. It contains the 64 bits of the member's id, and the bits that mark a UUID
/// of version 8 (RFC 9562).
pub(super) fn uuid(id: NodeId) -> String {
    let id = u128::from(id.0);
    let bits = ((id >> 16) << 80) | (8 << 76) | (((id >> 4) & 0xfff) << 64) | (2 << 62) | ((id & 0xf) << 58);
    uuid_text(bits | 0x0074_6964_696e_6773)
}

/// The UUID that `/v1` reports for an external node. It is derived from the node's name.
fn uuid_of_name(name: &str) -> String {
    let bits = xxh3_128(name.as_bytes());
    uuid_text((bits & !(0xf << 76) & !(3 << 62)) | (8 << 76) | (2 << 62))
}

fn uuid_text(bits: u128) -> String {
    let hex = format!("{bits:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}

/// The worst of these statuses; `passing` if there are none.
pub(super) fn worst<'s>(statuses: impl IntoIterator<Item = &'s str>) -> &'static str {
    let rank = |status: &str| match status {
        "passing" => 0,
        "warning" => 1,
        _ => 2,
    };
    ["passing", "warning", "critical"][statuses.into_iter().map(rank).max().unwrap_or(0)]
}

const fn status_word(status: &InstanceStatus) -> &'static str {
    match status {
        InstanceStatus::Passing => "passing",
        InstanceStatus::Warning => "warning",
        InstanceStatus::Starting
        | InstanceStatus::Critical
        | InstanceStatus::Draining
        | InstanceStatus::Maintenance(_) => "critical",
    }
}

/// Whether `/v1` reports a member as alive. A suspected member counts as alive until the suspicion is confirmed.
pub(super) fn is_alive(state: MemberState) -> bool {
    matches!(state, MemberState::Reachable | MemberState::Suspect)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_members_become_uuids_that_differ_when_they_do() {
        let bits = |text: &str| u128::from_str_radix(&text.replace('-', ""), 16).unwrap();
        let mut seen = BTreeSet::new();
        for shift in 0..64 {
            let text = uuid(NodeId(1 << shift));
            assert_eq!((text.len(), &text[14..15]), (36, "8"), "version 8: {text}");
            assert_eq!(bits(&text) >> 62 & 3, 2, "the variant of RFC 9562: {text}");
            assert!(seen.insert(text));
        }
        assert!(seen.insert(uuid(NodeId(u64::MAX))) && seen.insert(uuid(NodeId(0))));
        assert!(seen.insert(uuid_of_name("rds")) && uuid_of_name("rds") == uuid_of_name("rds"));
        assert_eq!(&uuid_of_name("rds")[14..15], "8");
    }

    #[test]
    fn the_worst_of_none_is_passing() {
        assert_eq!(worst([]), "passing");
        assert_eq!(worst(["passing", "warning"]), "warning");
        assert_eq!(worst(["critical", "warning"]), "critical");
    }
}
