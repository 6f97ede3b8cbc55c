//! The naming API of Nacos, over gRPC and HTTP. `docs/interfaces/nacos.md` lists the calls.
//!
//! The module is public only for tests and fuzzing.

mod config;
mod connection;
mod connection_instances;
mod grpc;
mod http;
pub mod instance;
mod listing;
pub mod messages;
mod name;
mod ref_time;
mod write;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use axum::Router;
use axum::http::StatusCode;
use axum::routing::post;

use self::connection::NacosConnections;
use self::listing::NacosListing;
use super::state::HttpState;
use super::warning_log::WarningLog;
use tidings_agent_runtime::http::auth::{TokenAccess, TokenScope};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::services::dubbo_mapping::DubboMapping;
use tidings_agent_runtime::services::session::Sessions;
use tidings_core::ledger::IdSpace;

pub(super) fn router(http: &Arc<HttpState>) -> Router<Arc<HttpState>> {
    let (services, deregister_after) = (http.services.clone(), http.apis.deregister_after);
    let api = NacosApi {
        http: Arc::clone(http),
        sessions: Sessions::start(services, IdSpace::Nacos, instance::stated_status, deregister_after),
        mapping: http.dubbo_mapping(),
        listing: NacosListing::new(Arc::clone(http)),
        connections: NacosConnections::default(),
        warnings: WarningLog::default(),
    };
    http::routes()
        .route("/Request/request", post(grpc::call))
        .route("/BiRequestStream/requestBiStream", post(connection::open_stream))
        .with_state(Arc::new(api))
}

/// What all calls share.
struct NacosApi {
    http: Arc<HttpState>,
    sessions: Arc<Sessions>,
    mapping: Arc<DubboMapping>,
    listing: NacosListing,
    connections: NacosConnections,
    warnings: WarningLog,
}

impl NacosApi {
    /// Nacos answers 403 to a missing token too, and its clients then log in again.
    fn authorize(&self, token: Option<&str>, needed: TokenScope) -> Result<TokenAccess, ErrorResponse> {
        let access = self.http.access_of(token);
        if access.scope_for_instances() >= Some(needed) {
            return Ok(access);
        }
        let text = format!("this needs a token with the scope {needed}; give it as the password of any user");
        self.warnings.warn(&text, &format!("a client of Nacos: {text}"));
        Err(ErrorResponse::new(StatusCode::FORBIDDEN, text))
    }

    /// The error for what tidings does not do. Clients often swallow it, so the log has it too.
    fn refuse(&self, status: StatusCode, why: &str) -> ErrorResponse {
        self.http.counters.nacos_refused.fetch_add(1, Ordering::Relaxed);
        self.warnings.warn(why, &format!("a client of Nacos: {why}"));
        ErrorResponse::new(status, why)
    }

    /// After any other status than 403, clients go on silently with their snapshot or without the configuration.
    fn refuse_configuration(&self) -> ErrorResponse {
        self.refuse(StatusCode::FORBIDDEN, "tidings is only a service registry; keep Nacos for configuration")
    }
}
