//! `/eureka`: Eureka's API, in XML and JSON. `docs/interfaces/eureka.md` lists the requests. The module is public only
//! for fuzzing.

mod json;
mod listing;
mod registration;
mod shape;
mod write;
mod xml;
mod xml_body;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use axum::routing::{MethodRouter, get, put};
use serde::Deserialize;

use self::listing::{EurekaListing, found_by_id, has_vip, listed, may_have_id};
pub use self::registration::parse_registration;
use self::shape::{EurekaApplications, EurekaInstance};
use super::state::HttpState;
use super::warning_log::{WarningLog, shortened};
use crate::by_machine::ByMachine;
use tidings_agent_runtime::catalog::caller::{CallerMachine, all_for_caller, caller};
use tidings_agent_runtime::catalog::listing::services_with;
use tidings_agent_runtime::catalog::regions::region_named;
use tidings_agent_runtime::http::content_negotiation::{quality, ranges};
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};
use tidings_agent_runtime::http::query::QueryString;
use tidings_core::collect::CollectTree as _;
use tidings_core::records::Instance;
use tidings_core::view::scope::{LookupRegion, LookupScope};
use tidings_core::view::{Service, ServiceInstance};

pub(super) fn router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let routes = || {
        let app = get(app).post(write::register);
        let instance = get(instance).put(write::heartbeat).delete(write::cancel);
        let all = [
            ("/apps", get(apps)),
            ("/apps/delta", get(delta)),
            ("/apps/{app}", app),
            ("/apps/{app}/{id}", instance),
            ("/apps/{app}/{id}/status", put(write::set_override).delete(write::remove_override)),
            ("/apps/{app}/{id}/metadata", put(write::change_metadata)),
            ("/instances/{id}", get(instance_alone)),
            ("/vips/{app}", get(vip::<false>)),
            ("/svips/{app}", get(vip::<true>)),
        ];
        // Eureka ignores a slash at the end, and Netflix's own client sends one.
        let add = |router: Router<_>, (path, methods): (&str, MethodRouter<_>)| {
            router.route(&format!("{path}/"), methods.clone()).route(path, methods)
        };
        all.into_iter().fold(Router::new(), add)
    };
    let api = Arc::new(EurekaApi {
        http: Arc::clone(http),
        listings: ByMachine::default(),
        own_listings: Mutex::default(),
        warnings: WarningLog::default(),
    });
    // Clients append paths to their configured address, so that address cannot end with a query string. Instead, the
    // parameters can be a part of its path.
    Router::new().nest("/eureka", routes()).nest("/eureka/{parameters}", routes()).with_state(api)
}

/// The most other machines that find their own instances on loopback. Each takes a listing of the whole catalog.
const LOOPBACK_MACHINES_MAX: usize = 16;

type MachineListings = (CallerMachine, Mutex<BTreeMap<LookupRegion, EurekaListing>>);

/// What all requests share.
struct EurekaApi {
    http: Arc<HttpState>,
    listings: ByMachine<Arc<MachineListings>>,
    /// Those of the other machines that have registered an instance on loopback, the latest last.
    own_listings: Mutex<Vec<Arc<MachineListings>>>,
    warnings: WarningLog,
}

impl EurekaApi {
    /// The instances that a request asks for. With a virtual address, only those of the services that have it.
    fn list(
        &self,
        named: &EurekaPath,
        query: Option<&str>,
        vip: Option<&str>,
    ) -> Result<Vec<ServiceInstance>, ErrorResponse> {
        let mut services = Vec::new();
        self.read_listings(named, query, |listing, scope| services.extend(listing.services(scope, vip)))?;
        Ok(listed(&services).collect())
    }

    /// The listings for this task's client, and the machine that they are made for.
    fn listings(&self) -> Arc<MachineListings> {
        let own = self.own_listings.lock().unwrap_or_else(PoisonError::into_inner);
        let shared = || self.listings.of(caller(), |machine| Arc::new((machine, Mutex::default())));
        Arc::clone(own.iter().find(|listings| listings.0 == caller()).unwrap_or_else(shared))
    }

    /// A client on another machine that registers or renews an instance on loopback gets listings of its own.
    fn note_instance_of_client(&self, instance: &Instance) {
        if caller() == CallerMachine::Own || !instance.address.host.is_loopback() {
            return;
        }
        let mut own = self.own_listings.lock().unwrap_or_else(PoisonError::into_inner);
        let earlier = own.extract_if(.., |listings| listings.0 == caller()).next();
        own.push(earlier.unwrap_or_else(|| Arc::new((caller(), Mutex::default()))));
        if own.len() > LOOPBACK_MACHINES_MAX {
            own.remove(0);
        }
    }

    /// The services as the listings of this task's client have them.
    fn for_client(&self, services: &[Arc<Service>]) -> Vec<Arc<Service>> {
        let machine = self.listings().0;
        services.iter().map(|service| service.seen_from(machine).with_whole_weights()).collect()
    }

    /// Calls `read` with the current listing of each region that a request asks for, and with the request's scope.
    fn read_listings(
        &self,
        named: &EurekaPath,
        query: Option<&str>,
        mut read: impl FnMut(&EurekaListing, &LookupScope),
    ) -> Result<(), ErrorResponse> {
        let (scope, regions) = (named.scope(&self.http, query)?, self.regions(&named.parameters(query)?));
        let (machine, listings) = &*self.listings();
        let mut listings = listings.lock().unwrap_or_else(PoisonError::into_inner);
        listings
            .retain(|region, _| !matches!(region, LookupRegion::Named(name) if !self.http.reader.knows_region(name)));
        for region in regions {
            let listing = listings.entry(region.clone()).or_default();
            listing.follow(&self.http.changes, &self.http.within(&LookupScope::all().in_region(region)), *machine);
            read(listing, &scope);
        }
        Ok(())
    }

    /// This agent's own region, and those of the parameter `regions`. As in Eureka, an unknown one is left out with a
    /// warning: an error would keep the client from the changes at home.
    fn regions(&self, parameters: &QueryString) -> BTreeSet<LookupRegion> {
        let known = |name: &str| {
            let region = region_named(&self.http.reader, &self.http.datacenter, name).ok();
            if region.is_none() {
                let text = format!("a Eureka client asks for the region {:?}, which is not known", shortened(name));
                self.warnings.warn(&text, &text);
            }
            region
        };
        let asked = parameters.values("regions").flat_map(|names| names.split(',')).map(str::trim);
        asked.filter(|name| !name.is_empty()).filter_map(known).chain([LookupRegion::Home]).collect_tree()
    }
}

/// The variable parts of a request's path. Those that the route does not have are empty.
#[derive(Default, Deserialize)]
#[serde(default)]
struct EurekaPath {
    parameters: String,
    app: String,
    id: String,
}

impl EurekaPath {
    /// The scope that a request reads.
    fn scope(&self, http: &HttpState, query: Option<&str>) -> Result<LookupScope, ErrorResponse> {
        http.require_current()?;
        Ok(self.parameters(query)?.scope("namespace"))
    }

    /// The parameters in the path and in the query string. Netflix's own server has `v2` in its path.
    fn parameters(&self, query: Option<&str>) -> Result<QueryString, ErrorResponse> {
        let known = |name: &str| ["", "v2", "namespace", "group"].contains(&name);
        let names = self.parameters.split('&').map(|parameter| parameter.split('=').next().unwrap_or_default());
        if let Some(unknown) = names.into_iter().find(|name| !known(name)) {
            return Err(ErrorResponse::bad_request(format!(
                "the address names {unknown:?}; it may name namespace and group"
            )));
        }
        let text = format!("{}&{}", self.parameters, query.unwrap_or_default());
        Ok(QueryString::parse(Some(&text))?)
    }

    /// The services in a scope that belong to the requested application. It counts the request. Eureka ignores the
    /// case of application names.
    fn of_app(&self, http: &HttpState, scope: &LookupScope) -> Vec<Arc<Service>> {
        let (asked, mut services) = (shape::app(&self.app), http.within(scope).services());
        services.retain(|service| shape::app(service.name()) == asked);
        services.iter().for_each(|service| http.note_discovery(service.name(), scope));
        if services.is_empty() {
            http.note_discovery(&asked, scope);
        }
        services
    }
}

/// The format of a response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum EurekaFormat {
    Xml,
    Json,
}

impl EurekaFormat {
    /// XML, which is Eureka's default, unless `Accept` ranks JSON higher, or names JSON and ranks both the same. Spring
    /// names both if it has Jackson's XML module, but cannot read Eureka's XML.
    fn of(headers: &HeaderMap) -> Self {
        let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
        let xml = quality(accepted, "application/xml").max(quality(accepted, "text/xml"));
        let json = quality(accepted, "application/json");
        let names_json = ranges(accepted).any(|range| range.kind.eq_ignore_ascii_case("application/json"));
        if json > xml || (json == xml && json > 0 && names_json) { Self::Json } else { Self::Xml }
    }
}

/// The content of a response.
#[expect(clippy::large_enum_variant, reason = "a request has only one")]
enum EurekaResponse<'a> {
    Apps(EurekaApplications<'a>),
    /// An application, with its name and its instances.
    App(String, Vec<EurekaInstance<'a>>),
    Instance(EurekaInstance<'a>),
}

impl EurekaResponse<'_> {
    fn to_response(&self, form: EurekaFormat) -> Response {
        let mut response = match form {
            EurekaFormat::Xml => with_type(StatusCode::OK, "application/xml", xml::to_xml(self)),
            EurekaFormat::Json => with_type(StatusCode::OK, "application/json", json::to_json(self)),
        };
        let headers = response.headers_mut();
        headers.insert(header::VARY, HeaderValue::from_static("accept"));
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }
}

async fn apps(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let all = api.list(&named, query.as_deref(), None)?;
    let apps = EurekaApplications::of(shape::instances(&api.http, &all));
    Ok(EurekaResponse::Apps(apps).to_response(EurekaFormat::of(&headers)))
}

/// Returns the recent changes, with the hash code of all instances.
async fn delta(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let (mut deltas, mut statuses) = (Vec::new(), Vec::new());
    api.read_listings(&named, query.as_deref(), |listing, scope| {
        deltas.push(listing.changes(scope));
        statuses.extend(listing.statuses(scope));
    })?;
    let changes: Vec<_> = deltas.iter().flat_map(listing::PackedDelta::unpack).collect();
    let mut changed = shape::instances(&api.http, changes.iter().map(|(one, _)| one));
    changed.iter_mut().zip(&changes).for_each(|(info, (_, action))| info.action = action);
    let hash_code = shape::hash_code(statuses.into_iter());
    let apps = EurekaApplications { hash_code, ..EurekaApplications::of(changed) };
    Ok(EurekaResponse::Apps(apps).to_response(EurekaFormat::of(&headers)))
}

async fn app(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let http = &api.http;
    let services = named.of_app(http, &named.scope(http, query.as_deref())?);
    let all: Vec<_> = listed(&api.for_client(&services)).collect();
    let instances = shape::instances(http, &all);
    if instances.is_empty() {
        return Err(ErrorResponse::not_found(format!("no application {:?} is known", named.app)));
    }
    Ok(EurekaResponse::App(shape::app(&named.app), instances).to_response(EurekaFormat::of(&headers)))
}

/// Returns an instance by application and id. Its namespace and group do not matter.
async fn instance(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let services = all_for_caller(named.of_app(&api.http, &LookupScope::all()));
    instance_response(&api.http, &services, &named.id, &headers)
}

async fn instance_alone(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let services = all_for_caller(services_with(&api.http.reader, |one| may_have_id(one, &named.id)));
    instance_response(&api.http, &services, &named.id, &headers)
}

/// Returns the instance with this id, if it belongs to one of the services.
fn instance_response(
    http: &HttpState,
    among: &[Arc<Service>],
    id: &str,
    headers: &HeaderMap,
) -> Result<Response, ErrorResponse> {
    http.require_current()?;
    let one = found_by_id(among, id).find(|one| shape::instances(http, [one]).iter().any(|info| info.details.id == id));
    let found = shape::instances(http, &one).pop();
    let found = found.ok_or_else(|| ErrorResponse::not_found(format!("no instance {id:?} is known here")))?;
    Ok(EurekaResponse::Instance(found).to_response(EurekaFormat::of(headers)))
}

/// Returns the applications with a virtual address (VIP). An instance can have several, separated by commas.
async fn vip<const IS_SECURE: bool>(
    State(api): State<Arc<EurekaApi>>,
    Path(named): Path<EurekaPath>,
    RawQuery(query): RawQuery,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let all = api.list(&named, query.as_deref(), Some(&named.app))?;
    api.http.note_discovery(&named.app, &named.parameters(query.as_deref())?.scope("namespace"));
    let mut found = shape::instances(&api.http, &all);
    found.retain(|info| has_vip(if IS_SECURE { &info.details.secure_vip } else { &info.details.vip }, &named.app));
    // The list may be empty: Eureka's client takes status 404 for a failed server.
    Ok(EurekaResponse::Apps(EurekaApplications::of(found)).to_response(EurekaFormat::of(&headers)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn xml_is_the_answer_unless_json_is_named_and_wanted_as_much() {
        let form = |accept: Option<&'static str>| {
            let mut headers = HeaderMap::new();
            if let Some(accept) = accept {
                headers.insert(header::ACCEPT, HeaderValue::from_static(accept));
            }
            EurekaFormat::of(&headers)
        };
        for accept in [None, Some("*/*"), Some("application/xml"), Some("application/xml, application/json;q=0.9")] {
            assert_eq!(form(accept), EurekaFormat::Xml, "{accept:?}");
        }
        assert_eq!(form(Some("application/json, */*;q=0.1")), EurekaFormat::Json);
        let of_spring = "application/json, application/xml, application/*+json, text/xml, application/*+xml";
        for accept in ["application/json", "application/json, application/*+json", "application/json, */*", of_spring] {
            assert_eq!(form(Some(accept)), EurekaFormat::Json, "{accept}");
        }
    }
}
