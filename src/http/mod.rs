//! The HTTP server of the agent, for programs that do not embed the crate.
//!
//! [`server::HttpServer`] serves, on one address:
//!
//! - `/v2`, the native API in JSON, described by the OpenAPI file at `/v2/openapi.json`;
//! - `/v1`, the part of Consul's API that its clients need: catalog, health, agent and blocking queries;
//! - `/ui`, a page that displays the cluster in a browser;
//! - `/livez`, `/readyz`, and `/metrics` for Prometheus;
//! - `/v1/sd/prometheus`, service discovery for Prometheus;
//! - `/eureka`, for reading;
//! - if they are [opened](server::OptionalApis): writes to `/eureka`, and over gRPC the API of etcd and xDS.
//!
//! [`crate::dns`] answers DNS queries.

pub mod auth;
pub mod body;
mod certificate;
mod change_index;
mod change_index_updater;
mod config;
pub(crate) mod connections;
mod consul;
mod content_negotiation;
mod error_response;
#[cfg(feature = "etcd")]
#[doc(hidden)]
pub mod etcd;
#[cfg(feature = "eureka")]
#[doc(hidden)]
pub mod eureka;
#[cfg(feature = "grpc")]
mod grpc;
mod metrics;
mod middleware;
mod prometheus;
pub mod query;
mod request_json;
pub mod server;
mod slow_clients;
mod state;
mod ui;
mod unsent;
mod v2;
#[cfg(feature = "xds")]
#[doc(hidden)]
pub mod xds;

use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;

pub use self::change_index::VANISHED_SERVICES_MAX;
use self::change_index_updater::ChangeIndexUpdater;
pub use self::config::ConfigEntry;
use self::consul::ConsulApi;
pub use self::consul::{consul_check, consul_service};
pub use self::metrics::{SELECTIONS_SHOWN_MAX, SERVICES_SHOWN_MAX};
pub use self::request_json::{BODIES_BYTES_MAX, BODY_BYTES_MAX};
pub use self::slow_clients::{WRITE_BYTES_MIN, WRITE_WAIT_MAX};
use self::state::HttpState;
pub use self::v2::STREAMS_MAX;
use self::v2::V2Api;

/// All routes of the HTTP server. Must be called within a tokio runtime, because it starts a task that updates the
/// change indexes.
fn router(http: Arc<HttpState>) -> Router {
    let (v1, v2) = (ConsulApi::new(Arc::clone(&http)), V2Api::new(Arc::clone(&http)));
    ChangeIndexUpdater::spawn(&http, [v1.indexes(), v2.indexes()]);
    Router::new()
        .merge(v2::router(v2))
        .merge(consul::router(v1))
        .merge(metrics::router())
        .merge(prometheus::router())
        .merge(optional_routes(&http))
        .merge(ui::router())
        .fallback(consul::fallback)
        .method_not_allowed_fallback(error_response::method_not_allowed)
        .layer(from_fn_with_state(Arc::clone(&http), middleware::authorize_and_count))
        .with_state(http)
}

/// The routes of the optional APIs that are open. Those of Eureka are always there, because reading needs no flag.
#[allow(unused_mut, unused_variables, reason = "all features may be off")]
fn optional_routes(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let mut routes = Router::new();
    #[cfg(feature = "etcd")]
    if http.apis.etcd {
        routes = routes.merge(etcd::router(http));
    }
    #[cfg(feature = "eureka")]
    {
        routes = routes.merge(eureka::router(http));
    }
    #[cfg(feature = "xds")]
    if http.apis.xds {
        routes = routes.merge(xds::router(http));
    }
    routes
}
