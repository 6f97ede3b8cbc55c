//! The APIs on the HTTP port, with one folder for each protocol. No protocol imports another: they share
//! [`state`], [`operations`] and the page of [`metrics`].

pub(crate) mod consul;
#[cfg(feature = "etcd")]
#[doc(hidden)]
pub mod etcd;
#[cfg(feature = "eureka")]
#[doc(hidden)]
pub mod eureka;
pub(crate) mod metrics;
mod middleware;
mod operations;
mod prometheus;
pub(crate) mod state;
mod ui;
pub(crate) mod v2;
#[cfg(feature = "xds")]
#[doc(hidden)]
pub mod xds;

use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;

use self::state::HttpState;
use crate::http::config::OptionalApis;
use crate::http::error_response;

/// The routes of an API that has a Cargo feature.
macro_rules! if_built {
    ($feature:literal, $routes:expr) => {{
        #[cfg(feature = $feature)]
        let routes: Option<Routes> = Some($routes);
        #[cfg(not(feature = $feature))]
        let routes = None;
        routes
    }};
}

/// One row for each API.
const APIS: &[Api] = &[
    Api { paths: &["/v2"], style: Style::JsonErrors, switch: None, routes: Some(v2::router) },
    Api { paths: &["/v1/"], style: Style::Plain, switch: None, routes: Some(consul::router) },
    Api { paths: &["/v1/sd/"], style: Style::Plain, switch: None, routes: Some(|_| prometheus::router()) },
    Api { paths: &["/metrics"], style: Style::Plain, switch: None, routes: Some(|_| metrics::router()) },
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
        routes: if_built!("xds", |_| xds::router()),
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
    /// Errors are JSON.
    JsonErrors,
    /// The token may also be the user part of a URL, and status 404 has no body.
    Eureka,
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
    fn of_path(path: &str) -> Option<&'static Self> {
        let matches = APIS.iter().flat_map(|api| api.paths.iter().map(move |start| (start, api)));
        matches.filter(|(start, _)| path.starts_with(**start)).max_by_key(|(start, _)| start.len()).map(|(_, api)| api)
    }

    /// The switch of this API, if it is off.
    fn closed_by(&self, apis: &OptionalApis) -> Option<&Switch> {
        self.switch.as_ref().filter(|switch| !(switch.is_on)(apis))
    }
}

/// All routes of the HTTP server. Must be called within a tokio runtime.
pub(crate) fn router(http: Arc<HttpState>) -> Router {
    let served = APIS.iter().filter(|api| api.closed_by(&http.apis).is_none_or(|switch| !switch.closes_reads));
    served
        .filter_map(|api| api.routes)
        .fold(Router::new(), |all, routes| all.merge(routes(&http)))
        .fallback(consul::fallback)
        .method_not_allowed_fallback(error_response::method_not_allowed)
        .layer(from_fn_with_state(Arc::clone(&http), middleware::authorize_and_count))
        .with_state(http)
}
