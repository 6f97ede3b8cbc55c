//! Lookups at the port of a program, over `/v2` and xDS.
//!
//! Following the view costs memory and CPU time, and many programs look nothing up. So the first request starts it.

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;

use super::state::HttpState;
use super::v2;
use tidings_agent_runtime::http::error_response::{ErrorResponse, method_not_allowed};

pub(super) struct ProgramLookups(LazyLock<Router, Box<dyn FnOnce() -> Router + Send>>);

impl ProgramLookups {
    pub(super) fn new(start: impl FnOnce() -> HttpState + Send + 'static) -> Self {
        Self(LazyLock::new(Box::new(|| router(Arc::new(start())))))
    }

    pub(super) async fn answer(&self, request: Request) -> Response {
        TowerToHyperService::new(Router::clone(&self.0)).call(request).await.into_response()
    }
}

/// Whether a request is for xDS, which finds the token in the first message.
pub(super) fn is_xds(request: &Request) -> bool {
    cfg!(feature = "xds") && request.uri().path().starts_with("/envoy.")
}

fn router(http: Arc<HttpState>) -> Router {
    let router = v2::lookup_router(&http);
    #[cfg(feature = "xds")]
    let router = router.merge(super::xds::router(super::xds::TokenSource("the value of TIDINGS_INSTANCE_TOKEN")));
    let not_served = async || {
        let served = "/v2/services, /v2/instances, /v2/registrations, /v2/handlers, /v2/answers and xDS";
        ErrorResponse::not_found(format!("this port serves only {served}; --http opens the rest"))
    };
    router.method_not_allowed_fallback(method_not_allowed).fallback(not_served).with_state(http)
}
