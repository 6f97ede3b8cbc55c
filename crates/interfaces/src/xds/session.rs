//! The state of one xDS stream: to which resources the client has subscribed, and which versions it has. Knows nothing
//! of connections.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Bound;
use std::sync::Arc;

use prost::Message;
use xxhash_rust::xxh3::xxh3_64;

use super::balancer::XdsBalancer;
use super::built_endpoints::BuiltEndpoints;
use super::messages::{
    DeltaDiscoveryRequest, DeltaDiscoveryResponse, DiscoveryRequest, DiscoveryResponse, ErrorDetail, Resource, XdsNode,
};
pub use super::resources::ResourceType;
use super::resources::{ALL_ROUTES, ResourceSource, is_listed_service};
use tidings_agent_runtime::catalog::changes::{ChangedServices, Topic};
use tidings_core::records::limits::NAME_BYTES_MAX;
use tidings_core::view::ViewReader;

/// Maximum number of names of one type to which a stream subscribes.
pub const XDS_NAMES_MAX: usize = 16_384;

/// The longest name of a resource: service, namespace and group.
const RESOURCE_NAME_BYTES_MAX: usize = 3 * NAME_BYTES_MAX + 2;

const WILDCARD: &str = "*";

/// What is wrong with a request.
#[derive(PartialEq, Eq, Debug, thiserror::Error)]
pub enum XdsProblem {
    #[error("asked for the type {0:?}; tidings has only listeners, routes, clusters and endpoints")]
    UnknownType(String),
    #[error("rejected a response: {0:?}")]
    Rejected(String),
    #[error("subscribed to more than {XDS_NAMES_MAX} names")]
    TooManyNames,
}

#[derive(Default, Debug)]
pub struct XdsSession {
    built: Arc<BuiltEndpoints>,
    balancer: XdsBalancer,
    subscriptions: BTreeMap<ResourceType, XdsSubscription>,
}

impl XdsSession {
    /// A session that shares the endpoints which it builds with other ones.
    pub(super) fn sharing(built: Arc<BuiltEndpoints>, balancer: XdsBalancer) -> Self {
        Self { built, balancer, subscriptions: BTreeMap::new() }
    }

    /// Applies a request of the client.
    ///
    /// # Errors
    /// After [`XdsProblem::TooManyNames`] the stream must end. A rejected resource is sent again only when it changes.
    pub fn handle(&mut self, request: impl XdsRequest) -> Result<(), XdsProblem> {
        let shortened = |text: &str| text.chars().take(512).collect();
        let kind = ResourceType::ALL.into_iter().find(|kind| kind.url() == request.type_url());
        let kind = kind.ok_or_else(|| XdsProblem::UnknownType(shortened(request.type_url())))?;
        let is_first = !self.subscriptions.contains_key(&kind);
        let subscription = self.subscriptions.entry(kind).or_default();
        subscription.balancer = self.balancer;
        let rejection = request.apply(subscription, is_first);
        subscription.has_new_names |= is_first;
        if subscription.has_new_names {
            subscription.names.retain(|name| name.len() <= RESOURCE_NAME_BYTES_MAX);
            subscription.is_all_due = true;
        }
        if subscription.names.len() > XDS_NAMES_MAX {
            return Err(XdsProblem::TooManyNames);
        }
        rejection.map_or(Ok(()), |detail| Err(XdsProblem::Rejected(shortened(&detail.message))))
    }

    /// The changes of the view that can change a resource of this stream.
    pub(super) fn topics(&self) -> BTreeSet<Topic> {
        let mut topics = BTreeSet::new();
        for (kind, subscription) in &self.subscriptions {
            topics.extend(subscription.names.iter().filter_map(|name| kind.topic(name, self.balancer)));
            topics
                .extend((*kind == ResourceType::Cluster && subscription.is_wildcard()).then_some(Topic::ServiceNames));
        }
        topics
    }

    /// Whether the [topics](Self::topics) may have changed since the last call.
    pub(super) fn take_has_new_names(&mut self) -> bool {
        self.subscriptions.values_mut().map(|one| usize::from(std::mem::take(&mut one.has_new_names))).sum::<usize>()
            > 0
    }

    /// The responses that bring the client up to date.
    pub fn responses<R: XdsRequest>(&mut self, reader: &ViewReader) -> Vec<R::Response> {
        self.responses_after::<R>(&ChangedServices::All, reader)
    }

    /// Like [`responses`](Self::responses), if only these services may have changed since the last call.
    pub(super) fn responses_after<R: XdsRequest>(
        &mut self,
        changed: &ChangedServices,
        reader: &ViewReader,
    ) -> Vec<R::Response> {
        let (mut responses, mut new_clusters) = (Vec::new(), Vec::new());
        for (kind, subscription) in self.subscriptions.iter_mut() {
            if *kind == ResourceType::Endpoints {
                // Envoy uses a new cluster only when its endpoints follow, even if they were sent before.
                new_clusters.iter().for_each(|name: &String| subscription.forget_sent(name));
            }
            subscription.note_changes(*kind, changed, reader);
            if subscription.is_paused {
                continue;
            }
            let changes = subscription.update(*kind, reader, &self.built);
            if *kind == ResourceType::Cluster {
                new_clusters = changes.changed.iter().map(|cluster| cluster.name.clone()).collect();
            }
            // A client waits for the first response, even if it is empty.
            if subscription.nonce == 0 || !changes.changed.is_empty() || !changes.removed.is_empty() {
                subscription.nonce += 1;
                responses.push(R::response(*kind, subscription, changes));
            }
        }
        responses
    }
}

/// The subscription of a client to one type of resource.
#[derive(Default, Debug)]
pub struct XdsSubscription {
    balancer: XdsBalancer,
    names: BTreeSet<String>,
    /// Whether the client has never named a resource. That stands for the wildcard.
    is_unnamed: bool,
    sent: BTreeMap<String, SentResource>,
    /// The number of responses so far, which is the nonce of the last one.
    nonce: u64,
    /// Whether the last request had an old nonce. The client is about to answer the last response with newer names.
    is_paused: bool,
    has_new_names: bool,
    /// A hash of the names in the last request. An acknowledgement repeats them.
    names_hash: u64,
    hasher: RandomState,
    /// The resources that may differ from those that were sent.
    due: BTreeSet<String>,
    is_all_due: bool,
}

#[derive(Default, Debug)]
struct SentResource {
    /// A hash of the content, so that all agents give it the same version. Empty if the resource does not exist.
    version: String,
    /// `None` if the resource does not exist, or if the client has it from an earlier stream.
    source: Option<ResourceSource>,
}

/// What differs from the resources that a client has.
#[derive(Default, Debug)]
pub struct ResourceChanges {
    changed: Vec<Resource>,
    removed: Vec<String>,
}

impl XdsSubscription {
    fn is_wildcard(&self) -> bool {
        self.is_unnamed || self.names.contains(WILDCARD)
    }

    fn forget_sent(&mut self, name: &str) {
        self.sent.remove(name);
        self.due.extend(self.names.get(name).cloned());
    }

    fn note_changes(&mut self, kind: ResourceType, changed: &ChangedServices, reader: &ViewReader) {
        let ChangedServices::These(services) = changed else {
            self.is_all_due = true;
            return;
        };
        for service in services {
            if kind.follows_instances(self.balancer) {
                self.due.extend(resources_of(&self.names, service).cloned());
            }
            if let Some(was_listed) = self.lists(kind, service) {
                self.is_all_due |= was_listed != is_listed_service(service, reader);
            }
        }
    }

    /// Whether the client has a service in its list of all; `None` if it gets no such list, or has named the service.
    fn lists(&self, kind: ResourceType, service: &str) -> Option<bool> {
        if kind == ResourceType::Cluster {
            return (self.is_wildcard() && !self.names.contains(service)).then(|| self.sent.contains_key(service));
        }
        match self.sent.get(ALL_ROUTES)?.source.as_ref()? {
            ResourceSource::ServiceNames(names) => Some(names.binary_search_by(|name| (**name).cmp(service)).is_ok()),
            _ => None,
        }
    }

    fn update(&mut self, kind: ResourceType, reader: &ViewReader, built: &BuiltEndpoints) -> ResourceChanges {
        let (mut changes, mut due) = (ResourceChanges::default(), std::mem::take(&mut self.due));
        if std::mem::take(&mut self.is_all_due) {
            let all = if self.is_wildcard() { kind.wildcard_names(reader) } else { Vec::new() };
            let named = self.names.iter().filter(|name| *name != WILDCARD).cloned();
            due = all.iter().map(ToString::to_string).chain(named).collect();
            changes.removed = self.sent.keys().filter(|name| !due.contains(*name)).cloned().collect();
            self.sent.retain(|name, _| due.contains(name));
        }
        for name in due {
            let (source, sent) = (kind.source(&name, reader, self.balancer), self.sent.get(&name));
            if source.as_ref().zip(sent.and_then(|sent| sent.source.as_ref())).is_some_and(|(a, b)| a.is_same(b)) {
                continue;
            }
            let resource = source.as_ref().map(|source| built.resource(kind, &name, source, self.balancer));
            let version = resource.as_ref().map(|any| format!("{:016x}", xxh3_64(&any.value))).unwrap_or_default();
            match resource {
                _ if sent.is_some_and(|sent| sent.version == version) => {}
                Some(_) => changes.changed.push(Resource { name: name.clone(), version: version.clone(), resource }),
                None => changes.removed.push(name.clone()),
            }
            self.sent.insert(name, SentResource { version, source });
        }
        changes
    }
}

/// The names of the resources of a service: its own, and those with a namespace or a group.
fn resources_of<'n>(names: &'n BTreeSet<String>, service: &str) -> impl Iterator<Item = &'n String> + use<'n> {
    let (first, end) = (format!("{service}/"), format!("{service}0"));
    let scoped = names.range::<String, _>((Bound::Included(first), Bound::Excluded(end)));
    names.get(service).filter(|name| *name != WILDCARD).into_iter().chain(scoped)
}

/// A request of one of the two variants of xDS: state of the world, or incremental.
pub trait XdsRequest: Message + Default + 'static {
    type Response: Message;

    fn type_url(&self) -> &str;

    fn node(&self) -> Option<&XdsNode>;

    /// Changes the subscription. Returns why the client has rejected the last response, if it has.
    fn apply(self, subscription: &mut XdsSubscription, is_first: bool) -> Option<ErrorDetail>;

    fn response(kind: ResourceType, subscription: &XdsSubscription, changes: ResourceChanges) -> Self::Response;
}

impl XdsRequest for DiscoveryRequest {
    type Response = DiscoveryResponse;

    fn type_url(&self) -> &str {
        &self.type_url
    }

    fn node(&self) -> Option<&XdsNode> {
        self.node.as_ref()
    }

    fn apply(self, subscription: &mut XdsSubscription, is_first: bool) -> Option<ErrorDetail> {
        subscription.is_unnamed = (is_first || subscription.is_unnamed) && self.resource_names.is_empty();
        subscription.is_paused = subscription.nonce > 0 && self.response_nonce != subscription.nonce.to_string();
        let hash = subscription.hasher.hash_one(&self.resource_names);
        if std::mem::replace(&mut subscription.names_hash, hash) == hash {
            return self.error_detail;
        }
        let names: BTreeSet<String> = self.resource_names.into_iter().collect();
        subscription.has_new_names |= names != subscription.names;
        for name in names.symmetric_difference(&subscription.names) {
            subscription.sent.remove(name);
        }
        subscription.names = names;
        self.error_detail
    }

    fn response(kind: ResourceType, subscription: &XdsSubscription, changes: ResourceChanges) -> DiscoveryResponse {
        let resources = match kind {
            // Clients take a listener or cluster that is missing from a response to be deleted.
            ResourceType::Listener | ResourceType::Cluster => {
                let all = subscription.sent.iter();
                all.filter_map(|(name, sent)| Some(kind.build(name, sent.source.as_ref()?, subscription.balancer)))
                    .collect()
            }
            _ => changes.changed.into_iter().filter_map(|changed| changed.resource).collect(),
        };
        let versions: String = subscription.sent.values().map(|sent| sent.version.as_str()).collect();
        DiscoveryResponse {
            version_info: format!("{:016x}", xxh3_64(versions.as_bytes())),
            resources,
            type_url: kind.url().to_owned(),
            nonce: subscription.nonce.to_string(),
        }
    }
}

impl XdsRequest for DeltaDiscoveryRequest {
    type Response = DeltaDiscoveryResponse;

    fn type_url(&self) -> &str {
        &self.type_url
    }

    fn node(&self) -> Option<&XdsNode> {
        self.node.as_ref()
    }

    fn apply(self, subscription: &mut XdsSubscription, is_first: bool) -> Option<ErrorDetail> {
        if is_first && self.resource_names_subscribe.is_empty() {
            subscription.names.insert(WILDCARD.to_owned());
        }
        subscription.has_new_names |=
            !(self.resource_names_subscribe.is_empty() && self.resource_names_unsubscribe.is_empty());
        for name in self.resource_names_unsubscribe {
            subscription.sent.remove(&name);
            if subscription.names.remove(&name) && subscription.is_wildcard() {
                // The client must be told whether the wildcard still covers the resource.
                subscription.sent.insert(name, SentResource::default());
            }
        }
        for name in self.resource_names_subscribe {
            // The client may have dropped the resource, so it is sent again.
            subscription.sent.remove(&name);
            subscription.names.insert(name);
        }
        let known = self.initial_resource_versions.into_iter().filter(|_| is_first);
        subscription.sent.extend(known.map(|(name, version)| (name, SentResource { version, source: None })));
        self.error_detail
    }

    fn response(kind: ResourceType, subscription: &XdsSubscription, changes: ResourceChanges) -> Self::Response {
        DeltaDiscoveryResponse {
            resources: changes.changed,
            type_url: kind.url().to_owned(),
            nonce: subscription.nonce.to_string(),
            removed_resources: changes.removed,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;

    use super::super::messages::ClusterLoadAssignment;
    use super::*;
    use tidings::select::discovery::{Discovery as _, InMemory};
    use tidings_core::records::{Endpoint, Instance, InstanceStatus};

    fn instance(service: &str, address: &str) -> Instance {
        Instance::new(service, address.parse::<Endpoint>().unwrap()).unwrap()
    }

    fn view(services: &[&str]) -> ViewReader {
        InMemory::of(services.iter().map(|name| instance(name, "10.0.0.1:80"))).unwrap().reader()
    }

    fn request(kind: ResourceType, names: &[&str], nonce: &str) -> DiscoveryRequest {
        let resource_names = names.iter().map(ToString::to_string).collect();
        DiscoveryRequest {
            node: None,
            resource_names,
            type_url: kind.url().into(),
            response_nonce: nonce.into(),
            error_detail: None,
        }
    }

    fn delta(kind: ResourceType) -> DeltaDiscoveryRequest {
        DeltaDiscoveryRequest { type_url: kind.url().into(), ..DeltaDiscoveryRequest::default() }
    }

    #[test]
    fn acknowledgements_rejections_and_old_nonces_get_no_response() {
        let (mut session, view) = (XdsSession::default(), view(&["a", "b"]));
        let mut ask = |names: &[&str], nonce, error_detail: Option<ErrorDetail>| {
            let is_rejection = error_detail.is_some();
            let request = DiscoveryRequest { error_detail, ..request(ResourceType::Cluster, names, nonce) };
            assert_eq!(session.handle(request).is_err(), is_rejection);
            session.responses::<DiscoveryRequest>(&view).pop().map(|response| response.resources.len())
        };
        assert_eq!(ask(&["a"], "from an earlier stream", None), Some(1));
        assert_eq!(ask(&["a", "b"], "", None), None);
        assert_eq!(ask(&["a", "b"], "1", None), Some(2));
        assert_eq!(ask(&["a", "b"], "2", Some(ErrorDetail::default())), None);
        assert_eq!(ask(&[], "2", None), None, "after names, an empty list is no wildcard");
    }

    #[test]
    fn after_a_change_only_the_resources_of_its_service_are_looked_at() {
        let mut session = XdsSession::default();
        session.handle(delta(ResourceType::Cluster)).unwrap();
        let names = ["a", "a/test", "ab", "b"].map(str::to_owned).into();
        session
            .handle(DeltaDiscoveryRequest { resource_names_subscribe: names, ..delta(ResourceType::Endpoints) })
            .unwrap();
        session.responses::<DeltaDiscoveryRequest>(&view(&["a", "b"]));
        assert!(session.take_has_new_names());
        let mut after = |changed: &str, instances: &[Instance]| {
            session.handle(delta(ResourceType::Endpoints)).unwrap();
            assert!(!session.take_has_new_names());
            let (changed, view) = (ChangedServices::These([changed.into()].into()), InMemory::of(instances.to_vec()));
            let responses = session.responses_after::<DeltaDiscoveryRequest>(&changed, &view.unwrap().reader());
            let names = responses.iter().flat_map(|one| {
                let removed = one.removed_resources.iter().map(|name| format!("-{name}"));
                one.resources.iter().map(|resource| resource.name.clone()).chain(removed)
            });
            names.collect::<Vec<_>>().join(" ")
        };
        // The view differs in more than the session is told, so that each further look would show.
        let mut all = ["a", "b", "c"].map(|name| instance(name, "10.0.0.2:80")).to_vec();
        all.push(instance("a", "10.0.0.3:81").with_namespace("test"));
        assert_eq!([after("a", &all), after("other", &all), after("c", &all)], ["a a/test", "", "c"]);
        assert_eq!(after("c", &all[..2]), "-c");
    }

    #[test]
    fn an_incremental_client_that_returns_gets_only_the_difference() {
        let mut known = BTreeMap::new();
        let mut connect = |services| {
            let (mut session, initial_resource_versions) = (XdsSession::default(), known.clone());
            session
                .handle(DeltaDiscoveryRequest { initial_resource_versions, ..delta(ResourceType::Cluster) })
                .unwrap();
            let response = session.responses::<DeltaDiscoveryRequest>(&view(services)).remove(0);
            known = response.resources.into_iter().map(|resource| (resource.name, resource.version)).collect();
            format!("{:?} without {:?}", known.keys(), response.removed_resources)
        };
        assert_eq!(connect(&["a", "b"]), r#"["a", "b"] without []"#);
        assert_eq!(connect(&["b", "c"]), r#"["c"] without ["a"]"#);
    }

    #[test]
    fn endpoints_have_zone_weight_and_health_and_nothing_that_clients_reject() {
        let registry = InMemory::of([
            instance("a", "10.0.0.1:1").with_zone("x").with_weight(3),
            instance("a", "10.0.0.1:1").with_id("same address").with_status(InstanceStatus::Critical),
            instance("a", "10.0.0.1:2").with_zone("x").with_status(InstanceStatus::Draining),
            instance("a", "10.0.0.1:3").with_zone("y").with_status(InstanceStatus::Critical),
            instance("a", "10.0.0.1:4").with_weight(0),
            instance("a", "host:5"),
            instance("a", "10.0.0.1:6").with_namespace("test").with_zone("z"),
        ]);
        let mut session = XdsSession::default();
        session.handle(request(ResourceType::Endpoints, &["a", "a/test"], "")).unwrap();
        let response = session.responses::<DiscoveryRequest>(&registry.unwrap().reader()).remove(0);
        let mut found = Vec::new();
        for assignment in response.resources.iter().map(|any| ClusterLoadAssignment::decode(&*any.value).unwrap()) {
            for zone in assignment.endpoints {
                let health: Vec<_> = zone.lb_endpoints.iter().map(|one| one.health_status).collect();
                let (name, weight) = (zone.locality.unwrap().zone, zone.load_balancing_weight);
                found.push(format!("{} {name} {weight:?} {health:?}", assignment.cluster_name));
            }
        }
        assert_eq!(found, ["a x Some(3) [1, 3]", "a y None [2]", "a/test z Some(1) [1]"]);
    }

    proptest::proptest! {
        #[test]
        fn each_name_is_answered_once(steps in vec((0..4_usize, vec("[ab/? ]{0,3}|/services|.{2}", 0..4)), 1..8)) {
            let (mut session, view) = (XdsSession::default(), view(&["a"]));
            for (kind, names) in steps {
                let (resource_names_subscribe, kind) = (names.clone(), ResourceType::ALL[kind]);
                session.handle(DeltaDiscoveryRequest { resource_names_subscribe, ..delta(kind) }).unwrap();
                let response = session.responses::<DeltaDiscoveryRequest>(&view).into_iter().next().unwrap_or_default();
                for name in names {
                    let is_sent = response.resources.iter().any(|resource| resource.name == name);
                    proptest::prop_assert_ne!(is_sent, response.removed_resources.contains(&name));
                }
                proptest::prop_assert!(session.responses::<DeltaDiscoveryRequest>(&view).is_empty());
            }
        }
    }
}
