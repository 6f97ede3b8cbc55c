//! `/v1/sd/prometheus`: service discovery for Prometheus (`http_sd_config`). Each response lists all targets. While
//! this agent's view may be outdated, the response is an error, and Prometheus keeps its previous targets.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use axum::routing::get;
use serde::Serialize;
use serde::ser::{SerializeSeq as _, Serializer as _};

use super::state::HttpState;
use tidings::select::Filter;
use tidings_agent_runtime::catalog::caller::all_for_caller;
use tidings_agent_runtime::catalog::listing::{ListedInstance, listed};
use tidings_agent_runtime::catalog::metadata::public_meta;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::services::ExternalNode;
use tidings_core::ledger::metadata::zone_of_instance;
use tidings_core::records::Endpoint;
use tidings_core::view::{Service, ServiceInstance};

/// Prefix of every label name.
const LABEL: &str = "__meta_tidings_";

/// The query parameters that are allowed.
const PARAMETERS: [&str; 8] = ["service", "tag", "namespace", "group", "healthy", "port", "filter", "token"];

pub(super) fn router() -> Router<Arc<HttpState>> {
    Router::new().route("/v1/sd/prometheus", get(targets))
}

/// One target with its labels, as `http_sd_config` expects it.
#[derive(Debug, Serialize)]
struct ScrapeTarget<'a> {
    targets: [String; 1],
    labels: BTreeMap<Cow<'static, str>, Cow<'a, str>>,
}

/// The instances that a request asks for.
struct TargetFilter {
    query: QueryString,
    is_healthy: bool,
    filter: Option<Filter>,
}

impl TargetFilter {
    fn of(query: QueryString) -> Result<Self, ErrorResponse> {
        // Unknown parameters are refused, because a request with a misspelt filter would get every instance.
        if !query.has_only(&PARAMETERS) {
            return Err(ErrorResponse::bad_request(format!(
                "only these parameters are allowed: {}",
                PARAMETERS.join(", ")
            )));
        }
        let filter = query.value("filter").map(str::parse).transpose()?;
        let is_healthy = query.flag("healthy")?;
        Ok(Self { query, is_healthy, filter })
    }

    /// Whether the request asks for this service by name, or names no service.
    fn matches_service(&self, name: &str) -> bool {
        let mut asked = self.query.values("service").peekable();
        asked.peek().is_none() || asked.any(|asked| asked == name)
    }

    /// Critical and draining instances are targets too, because their metrics show the cause.
    fn matches(&self, offered: &ListedInstance<'_>) -> bool {
        offered.is_accounted_for()
            && (!self.is_healthy || offered.gets_calls)
            && self.query.values("tag").all(|tag| offered.instance.tags.contains(tag))
            && self.filter.as_ref().is_none_or(|filter| filter.holds(offered.one))
    }

    /// The address to scrape: the instance's main port, or the named port of the request. `None` if the instance has no
    /// port with that name.
    fn address(&self, offered: &ServiceInstance) -> Option<Endpoint> {
        let Endpoint { host, port } = &offered.instance.address;
        let port = match self.query.text("port") {
            None => *port,
            Some(name) => *offered.instance.ports.get(name)?,
        };
        (port != 0).then(|| Endpoint { host: host.clone(), port })
    }
}

async fn targets(State(http): State<Arc<HttpState>>, query: QueryString) -> Result<Response, ErrorResponse> {
    let wish = TargetFilter::of(query)?;
    http.require_current()?;
    let scope = wish.query.scope("namespace");
    wish.query.values("service").for_each(|name| http.note_discovery(name, &scope));
    let services = all_for_caller(http.within(&scope).services());
    let body = to_json(services, &wish).expect("labels are text, and writing to memory cannot fail");
    let mut response = with_type(StatusCode::OK, "application/json", body);
    response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// Frees each service before it decodes the next one.
fn to_json(services: Vec<Arc<Service>>, wish: &TargetFilter) -> serde_json::Result<Vec<u8>> {
    let mut serializer = serde_json::Serializer::new(Vec::new());
    let mut groups = serializer.serialize_seq(None)?;
    for service in services.into_iter().filter(|service| wish.matches_service(service.name())) {
        let wanted = listed(&service).filter(|offered| !offered.is_out_of_reach() && wish.matches(offered));
        let mut targets = wanted.filter_map(|offered| Some(group(offered, &wish.address(&offered)?)));
        targets.try_for_each(|target| groups.serialize_element(&target))?;
    }
    groups.end()?;
    Ok(serializer.into_inner())
}

fn group<'a>(offered: ListedInstance<'a>, address: &Endpoint) -> ScrapeTarget<'a> {
    let (instance, member) = (&*offered.one.instance, &*offered.one.member);
    let mut labels = BTreeMap::new();
    let mut put = |name: &str, value: Cow<'a, str>| {
        if !value.is_empty() {
            // Different keys can become the same label name. The first one stays.
            labels.entry(Cow::Owned(format!("{LABEL}{name}"))).or_insert(value);
        }
    };
    let or_none = |text: &'a Option<Arc<str>>| Cow::Borrowed(text.as_deref().unwrap_or_default());
    put("service", Cow::Borrowed(&instance.service));
    put("instance_id", Cow::Borrowed(instance.id.as_str()));
    put("address", Cow::Owned(instance.address.host.to_string()));
    put("port", Cow::Owned(instance.address.port.to_string()));
    put("member", Cow::Borrowed(&member.name));
    put("member_id", Cow::Owned(member.peer.id.to_string()));
    put("member_state", Cow::Borrowed(member.state.as_str()));
    put("status", Cow::Borrowed(instance.status.as_str()));
    put("healthy", Cow::Borrowed(if offered.gets_calls { "true" } else { "false" }));
    put("version", or_none(&instance.version));
    put("namespace", or_none(&instance.namespace));
    put("group", or_none(&instance.group));
    put("zone", Cow::Borrowed(zone_of_instance(instance, member)));
    put("protocol", or_none(&instance.protocol));
    put("weight", Cow::Owned(instance.weight.to_string()));
    if let Some(external) = ExternalNode::of(instance) {
        put("node", Cow::Owned(external.node.to_string()));
    }
    if !instance.tags.is_empty() {
        // The list of tags has a comma at both ends, so that the pattern `.*,tag,.*` finds every tag.
        let tags: String = instance.tags.iter().flat_map(|tag| [tag, ","]).collect();
        put("tags", Cow::Owned(format!(",{tags}")));
    }
    for (name, port) in &instance.ports {
        put(&format!("port_{}", label_part(name)), Cow::Owned(port.to_string()));
    }
    for (key, value) in public_meta(instance) {
        put(&format!("meta_{}", label_part(key)), Cow::Borrowed(value));
    }
    ScrapeTarget { targets: [address.to_string()], labels }
}

/// Converts a text to a part of a label name. Characters that are not allowed in label names become underscores, as in
/// Prometheus.
fn label_part(text: &str) -> String {
    text.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect()
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use tidings::select::discovery::{Discovery as _, InMemory};
    use tidings_core::records::{Instance, InstanceStatus};

    fn web() -> Instance {
        Instance::new("web", "[::1]:80".parse::<SocketAddr>().unwrap()).unwrap().with_id("web-1")
    }

    fn service(instance: Instance) -> Arc<tidings_core::view::Service> {
        InMemory::of([instance]).unwrap().reader().service("web").unwrap()
    }

    #[test]
    fn labels_have_names_that_prometheus_takes_whatever_the_metadata_is_called() {
        let instance = web().with_meta("a.b-c ü", "1").with_meta("a_b_c__", "2").with_tag("x").with_tag("y");
        let service = service(instance.with_meta("empty", ""));
        let offered = listed(&service).next().unwrap();
        let group = group(offered, &offered.instance.address);
        assert_eq!(group.targets, ["[::1]:80"]);
        let is_name = |name: &str| name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
        assert!(group.labels.keys().all(|name| is_name(name)), "{:?}", group.labels);
        assert_eq!(group.labels["__meta_tidings_meta_a_b_c__"], "1");
        assert_eq!(group.labels["__meta_tidings_tags"], ",x,y,");
        assert!(!group.labels.contains_key("__meta_tidings_meta_empty"), "an empty label is none");
    }

    #[test]
    fn one_that_is_out_of_service_is_scraped_all_the_same_unless_only_healthy_ones_are_wanted() {
        let service = service(web().with_status(InstanceStatus::Critical));
        let offered = listed(&service).next().unwrap();
        let takes = |text: &str| {
            let query = QueryString::parse(Some(text)).unwrap();
            TargetFilter::of(query).unwrap().matches(&offered)
        };
        assert!(takes("") && takes("service=web") && takes("healthy=false"));
        assert!(!takes("healthy") && !takes("tag=x") && !takes("filter=weight==7"));
        let query = QueryString::parse(Some("servcie=web")).unwrap();
        assert!(TargetFilter::of(query).is_err(), "a word that is misspelt must not mean everything");
    }

    #[test]
    fn a_named_port_is_scraped_where_there_is_one() {
        let mut instance = web();
        instance.ports.insert(Arc::from("metrics"), 9_100);
        let service = service(instance);
        let offered = listed(&service).next().unwrap();
        let address = |text: &str| {
            let query = QueryString::parse(Some(text)).unwrap();
            TargetFilter::of(query).unwrap().address(&offered).map(|address| address.to_string())
        };
        assert_eq!(address(""), Some("[::1]:80".to_owned()));
        assert_eq!(address("port=metrics"), Some("[::1]:9100".to_owned()));
        assert_eq!(address("port=admin"), None);
    }
}
