//! The query parameters that requests to `/v2` have in common.

use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;

use super::V2Api;
use crate::state::HttpState;
use crate::warning_log::shortened;
use tidings::select::Filter;
use tidings_agent_runtime::catalog::regions::{UnknownRegion, region_named};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::{BlockingQuery, QueryString, WAIT_DEFAULT, WAIT_MAX, parse_duration};
use tidings_core::view::ServiceInstance;
use tidings_core::view::scope::{LookupRegion, LookupScope};

/// The query string of a request to `/v2`. A middleware has already refused parameters that the route does not have.
pub(super) struct V2Query {
    pub(super) parameters: QueryString,
    /// The scope of the requested instances.
    pub(super) scope: LookupScope,
    pub(super) blocking: BlockingQuery,
    /// Whether only healthy instances are requested.
    pub(super) is_healthy: bool,
    filter: Option<Filter>,
}

impl V2Query {
    fn of(parameters: QueryString) -> Result<Self, ErrorResponse> {
        let blocking = blocking(&parameters)?;
        let filter = parameters.value("filter").map(str::parse).transpose()?;
        let is_healthy = flag(&parameters, "healthy")?;
        let scope = parameters.scope("namespace");
        Ok(Self { parameters, scope, blocking, is_healthy, filter })
    }

    /// Whether an instance matches the parameter `filter`. Without that parameter, every instance does.
    pub(super) fn matches_filter(&self, instance: &ServiceInstance) -> bool {
        self.filter.as_ref().is_none_or(|filter| filter.holds(instance))
    }
}

impl FromRequestParts<V2Api> for V2Query {
    type Rejection = ErrorResponse;

    async fn from_request_parts(parts: &mut Parts, api: &V2Api) -> Result<Self, ErrorResponse> {
        let query = Self::of(QueryString::from_request_parts(parts, api).await?)?;
        let region = region(&query.parameters, &api.http)?;
        Ok(Self { scope: query.scope.in_region(region), ..query })
    }
}

fn region(query: &QueryString, http: &HttpState) -> Result<LookupRegion, ErrorResponse> {
    let name = match (query.value("dc").filter(|name| !name.is_empty()), flag(query, "failover")?) {
        (None, false) => return Ok(LookupRegion::Home),
        (None, true) => return Ok(LookupRegion::Failover),
        (Some(_), true) => return Err(ErrorResponse::bad_request("give dc or failover=true, not both")),
        (Some(name), false) => name,
    };
    region_named(&http.reader, &http.datacenter, name).map_err(|why| {
        let why = match why {
            UnknownRegion::NoGateway => "no member imports it; an agent does with --peer",
            UnknownRegion::NoSnapshot => "its gateways have not reached it yet; tidings sources says why",
        };
        let text = format!("nothing is known of the region {:?}: {why}", shortened(name));
        ErrorResponse::new(StatusCode::INTERNAL_SERVER_ERROR, text).with_code("unknown_region")
    })
}

/// A boolean parameter: only `true` or `false`. An absent parameter is false.
pub(super) fn flag(query: &QueryString, name: &str) -> Result<bool, ErrorResponse> {
    match query.value(name) {
        None | Some("false") => Ok(false),
        Some("true") => Ok(true),
        Some(other) => Err(ErrorResponse::bad_request(format!("{name} must be true or false, not {other:?}"))),
    }
}

fn blocking(query: &QueryString) -> Result<BlockingQuery, ErrorResponse> {
    let index = match query.value("index") {
        None => 0,
        // Larger numbers are refused: some languages cannot represent them, and no change index is that large.
        Some(text) => text
            .parse()
            .ok()
            .filter(|index| *index <= i64::MAX as u64)
            .ok_or_else(|| ErrorResponse::bad_request(format!("index must be a number, not {text:?}")))?,
    };
    let is_plain = |text: &str| {
        let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
        matches!(unit, "ms" | "s" | "m") && (1..=9).contains(&(text.len() - unit.len()))
    };
    let wait = match query.value("wait") {
        None => WAIT_DEFAULT,
        Some(text) => parse_duration(text).filter(|_| is_plain(text)).ok_or_else(|| {
            ErrorResponse::bad_request(format!("wait must be a whole number with ms, s or m, not {text:?}"))
        })?,
    };
    Ok(BlockingQuery { index, wait: wait.min(WAIT_MAX) })
}
