//! The APIs on the HTTP port, with one folder for each protocol.

pub(crate) mod consul;
#[cfg(feature = "etcd")]
#[doc(hidden)]
pub mod etcd;
#[cfg(feature = "eureka")]
#[doc(hidden)]
pub mod eureka;
pub(crate) mod metrics;
mod middleware;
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

use self::consul::ConsulApi;
use self::state::HttpState;
use self::v2::V2Api;
use crate::http::error_response;

/// All routes of the HTTP server. Must be called within a tokio runtime, because it starts a task that updates the
/// change indexes.
pub(crate) fn router(http: Arc<HttpState>) -> Router {
    let (v1, v2) = (ConsulApi::new(Arc::clone(&http)), V2Api::new(Arc::clone(&http)));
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
        routes = routes.merge(xds::router());
    }
    routes
}
