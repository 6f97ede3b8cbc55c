//! The APIs of the agent, with one folder for each protocol. No protocol imports another: they share
//! `state`, `operations` and the page of [`metrics`]. [`server`] serves them.
//!
//! This crate is internal: it may change in any release, but for what `tidings-agent` re-exports.

#[cfg(any(feature = "etcd", feature = "eureka", feature = "zookeeper"))]
mod by_machine;
pub mod consul;
#[cfg(feature = "etcd")]
#[doc(hidden)]
pub mod etcd;
#[cfg(feature = "eureka")]
#[doc(hidden)]
pub mod eureka;
mod large_answers;
#[cfg(any(feature = "etcd", feature = "zookeeper"))]
mod lazy_store;
pub mod metrics;
mod middleware;
#[cfg(feature = "nacos")]
#[doc(hidden)]
pub mod nacos;
mod operations;
mod peer;
mod program;
mod program_lookups;
mod prometheus;
pub mod server;
mod state;
mod ui;
pub mod v2;
mod warning_log;
mod write_routes;
#[cfg(feature = "xds")]
#[doc(hidden)]
pub mod xds;
#[cfg(feature = "zookeeper")]
#[doc(hidden)]
pub mod zookeeper;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;

use self::middleware::ServedPort;
pub use self::program::ProgramPort;
use self::state::HttpState;
use tidings_agent_runtime::http::config::OptionalApis;
use tidings_agent_runtime::http::error_response;
use tidings_agent_runtime::http::listener::PortProtocol;

/// A part of an API that has a Cargo feature; `None` if the program was built without it.
macro_rules! if_built {
    ($feature:literal, $part:expr) => {
        if_built!($feature, $part, Routes)
    };
    ($feature:literal, $part:expr, $kind:ty) => {{
        #[cfg(feature = $feature)]
        let part: Option<$kind> = Some($part);
        #[cfg(not(feature = $feature))]
        let part = None;
        part
    }};
}

/// One row for each API on the HTTP port.
const APIS: &[Api] = &[
    Api { paths: &["/v2"], style: Style::JsonErrors, switch: None, routes: Some(v2::router) },
    Api { paths: &["/v1/"], style: Style::Plain, switch: None, routes: Some(consul::router) },
    Api { paths: &["/v1/sd/"], style: Style::Plain, switch: None, routes: Some(|_| prometheus::router()) },
    Api { paths: &["/metrics"], style: Style::Plain, switch: None, routes: Some(|_| metrics::router()) },
    Api { paths: &["/peer/"], style: Style::Peer, switch: None, routes: Some(peer::router) },
    Api { paths: &["/ui"], style: Style::Plain, switch: None, routes: Some(|_| ui::router()) },
    Api {
        paths: &["/etcdserverpb.", "/v3lockpb.", "/v3electionpb."],
        style: Style::Grpc,
        switch: Some(Switch { name: "etcd", is_on: |apis| apis.etcd, closes_reads: true }),
        routes: if_built!("etcd", etcd::router),
    },
    Api {
        paths: &["/eureka/"],
        style: Style::Eureka,
        switch: Some(Switch { name: "eureka", is_on: |apis| apis.eureka, closes_reads: false }),
        routes: if_built!("eureka", eureka::router),
    },
    Api {
        paths: &["/envoy."],
        style: Style::Grpc,
        switch: Some(Switch { name: "xds", is_on: |apis| apis.xds, closes_reads: true }),
        routes: if_built!("xds", |_| xds::router(xds::TokenSource("a token of --http-tokens"))),
    },
];

/// The APIs on the two ports of Nacos. Its HTTP routes include those of gRPC, because they share their state.
const NACOS_APIS: &[Api] = &[
    Api { paths: &["/nacos/"], style: Style::Nacos, switch: None, routes: if_built!("nacos", nacos::router) },
    Api {
        paths: &["/Request/request", "/BiRequestStream/requestBiStream"],
        style: Style::Grpc,
        switch: None,
        routes: None,
    },
];

/// Makes the routes of an API, and starts its tasks.
type Routes = fn(&Arc<HttpState>) -> Router<Arc<HttpState>>;

struct Api {
    /// What its paths begin with.
    paths: &'static [&'static str],
    style: Style,
    /// `None` if it is always open.
    switch: Option<Switch>,
    /// `None` if the program was built without it.
    routes: Option<Routes>,
}

/// How an API takes tokens and gives errors.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    /// The token is in a header or a parameter, and errors are text.
    Plain,
    /// As `Plain`, and a peer's token is accepted too.
    Peer,
    /// Errors are JSON.
    JsonErrors,
    /// The token may also be the user part of a URL, and status 404 has no body.
    Eureka,
    /// The handlers check tokens themselves, because one may be in a form.
    Nacos,
    /// The handlers check tokens or certificates themselves, and errors are statuses of gRPC.
    Grpc,
}

/// The flag that opens an API.
struct Switch {
    /// The name of the flag, and of the Cargo feature.
    name: &'static str,
    is_on: fn(&OptionalApis) -> bool,
    /// Whether reading needs the flag too.
    closes_reads: bool,
}

impl Api {
    fn of_path(apis: &'static [Self], path: &str) -> Option<&'static Self> {
        let matches = apis.iter().flat_map(|api| api.paths.iter().map(move |start| (start, api)));
        matches.filter(|(start, _)| path.starts_with(**start)).max_by_key(|(start, _)| start.len()).map(|(_, api)| api)
    }

    /// The switch of this API, if it is off.
    fn closed_by(&self, apis: &OptionalApis) -> Option<&Switch> {
        self.switch.as_ref().filter(|switch| !(switch.is_on)(apis))
    }
}

/// All routes of the HTTP port. Must be called within a tokio runtime, like the two functions below.
fn router(http: &Arc<HttpState>) -> Router {
    let port = ServedPort { http: Arc::clone(http), apis: APIS, addr: http.addr };
    router_of(port, Router::new().fallback(consul::fallback))
}

/// All routes of the ports of Nacos.
fn nacos_router(http: &Arc<HttpState>, addr: SocketAddr) -> Router {
    router_of(ServedPort { http: Arc::clone(http), apis: NACOS_APIS, addr }, Router::new())
}

/// The protocol of ZooKeeper; `None` if the program was built without it.
#[cfg_attr(not(feature = "zookeeper"), allow(unused_variables))]
fn zookeeper_protocol(http: &Arc<HttpState>) -> Option<PortProtocol> {
    if_built!("zookeeper", zookeeper::protocol(http), PortProtocol)
}

fn router_of(port: ServedPort, others: Router<Arc<HttpState>>) -> Router {
    let http = Arc::clone(&port.http);
    let served = port.apis.iter().filter(|api| api.closed_by(&http.apis).is_none_or(|switch| !switch.closes_reads));
    served
        .filter_map(|api| api.routes)
        .fold(others, |all, routes| all.merge(routes(&http)))
        .method_not_allowed_fallback(error_response::method_not_allowed)
        .layer(from_fn_with_state(port, middleware::authorize_and_count))
        .with_state(http)
}
