//! Builds responses: errors, JSON and text. `/v1` sends errors as text, `/v2` as JSON.

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;

use super::query::QueryError;
use crate::formats::json_body::BodyError;
use crate::services::LocalServiceError;
use crate::services::owner::ChangeError;
use crate::v2::{ErrorDetailsJson, ErrorJson};
use tidings::internal::operator::{OwnerError, OwnerRefusalKind};
use tidings::messaging::MessagingError;
use tidings::registry::KeysError;
use tidings::select::filter::FilterError;
use tidings_core::records::check_name;
use tidings_core::view::StopReason;

/// Version of the shape of `/v2` responses. Each response states it.
pub const SCHEMA_VERSION: u32 = 1;

/// An error response.
#[derive(Clone, Debug)]
pub struct ErrorResponse {
    pub status: StatusCode,
    pub text: String,
    /// The error code for programs; `None` if it follows from the status.
    kind: Option<&'static str>,
    /// Whether the connection is closed after the response, because the rest of the request body will not be read.
    closes_connection: bool,
}

impl ErrorResponse {
    pub fn new(status: StatusCode, text: impl Into<String>) -> Self {
        Self { status, text: text.into(), kind: None, closes_connection: false }
    }

    /// Sets the error code for programs.
    pub fn with_code(self, kind: &'static str) -> Self {
        Self { kind: Some(kind), ..self }
    }

    /// Lets the connection be closed after the response.
    pub(crate) fn closing_connection(self) -> Self {
        Self { closes_connection: true, ..self }
    }

    pub fn bad_request(text: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, text)
    }

    pub fn not_found(text: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, text)
    }

    /// The error as a JSON response of `/v2`.
    pub fn as_json(&self) -> Response {
        let code = self.kind.unwrap_or(code(self.status)).into();
        versioned(self.status, &ErrorJson { error: ErrorDetailsJson { code, message: self.text.clone() } })
    }
}

impl From<MessagingError> for ErrorResponse {
    fn from(error: MessagingError) -> Self {
        use MessagingError::*;
        let status = match error {
            Stopped(reason) => return reason.into(),
            MessageTooLarge(_) | ValueTooLarge(_) | AnswerTooLarge(_) => StatusCode::PAYLOAD_TOO_LARGE,
            TooManyValues | ValuesTooLarge(_) | NoRoom | TopicHasHandler(_) => StatusCode::CONFLICT,
            TooFast { .. } | TooManyAwaited(_) => StatusCode::TOO_MANY_REQUESTS,
            NoMember(_) => StatusCode::NOT_FOUND,
            Forbidden(_) => StatusCode::FORBIDDEN,
            Leaving => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::BAD_REQUEST,
        };
        Self::new(status, error.to_string())
    }
}

/// Refuses a name that no service can have, because waiting for such a service is useless.
pub fn check_service(name: &str) -> Result<(), ErrorResponse> {
    check_name("service", name).map_err(|error| ErrorResponse::bad_request(error.to_string()))
}

/// The error code for programs that follows from a status.
fn code(status: StatusCode) -> &'static str {
    match status {
        StatusCode::UNAUTHORIZED => "unauthorized",
        StatusCode::FORBIDDEN => "forbidden",
        StatusCode::NOT_FOUND => "not_found",
        StatusCode::METHOD_NOT_ALLOWED => "method_not_allowed",
        StatusCode::CONFLICT => "conflict",
        StatusCode::REQUEST_TIMEOUT => "timeout",
        StatusCode::PAYLOAD_TOO_LARGE => "too_large",
        StatusCode::TOO_MANY_REQUESTS => "too_many",
        StatusCode::SERVICE_UNAVAILABLE => "unavailable",
        status if status.is_server_error() => "internal",
        _ => "bad_request",
    }
}

/// A response with a value as JSON.
pub fn json(status: StatusCode, value: &impl Serialize) -> Response {
    let text = serde_json::to_vec(value).expect("keys are text, and nothing in an answer can fail to serialize");
    with_type(status, "application/json", text)
}

/// A response of `/v2`.
pub fn versioned(status: StatusCode, body: &impl Serialize) -> Response {
    with_type(status, "application/json", versioned_text(body))
}

/// The body of a response of `/v2`: the keys of `body`, and `schema_version`.
pub fn versioned_text(body: &impl Serialize) -> Vec<u8> {
    #[derive(Serialize)]
    struct Versioned<T> {
        schema_version: u32,
        #[serde(flatten)]
        body: T,
    }
    serde_json::to_vec(&Versioned { schema_version: SCHEMA_VERSION, body }).expect("a body is an object with text keys")
}

pub fn with_type(status: StatusCode, kind: &'static str, text: impl Into<Body>) -> Response {
    let mut response = Response::new(text.into());
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    response
}

impl IntoResponse for ErrorResponse {
    fn into_response(self) -> Response {
        let mut response = with_type(self.status, "text/plain; charset=utf-8", self.text.clone());
        if self.closes_connection {
            response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        response.extensions_mut().insert(self);
        response
    }
}

impl IntoResponse for QueryError {
    fn into_response(self) -> Response {
        ErrorResponse::from(self).into_response()
    }
}

impl From<QueryError> for ErrorResponse {
    fn from(error: QueryError) -> Self {
        Self::bad_request(error.to_string())
    }
}

impl From<BodyError> for ErrorResponse {
    fn from(error: BodyError) -> Self {
        Self::bad_request(error.to_string())
    }
}

impl From<FilterError> for ErrorResponse {
    fn from(error: FilterError) -> Self {
        Self::bad_request(format!("filter: {error}"))
    }
}

impl From<StopReason> for ErrorResponse {
    fn from(reason: StopReason) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, format!("the member has stopped: {reason}"))
    }
}

/// A client gets the same status whether this agent or another member has refused.
fn status_of_refusal(kind: OwnerRefusalKind) -> StatusCode {
    match kind {
        OwnerRefusalKind::NoSuchInstance => StatusCode::NOT_FOUND,
        OwnerRefusalKind::Forbidden => StatusCode::FORBIDDEN,
        OwnerRefusalKind::Invalid => StatusCode::BAD_REQUEST,
        OwnerRefusalKind::Conflict => StatusCode::CONFLICT,
        OwnerRefusalKind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

impl From<KeysError> for ErrorResponse {
    fn from(error: KeysError) -> Self {
        match error {
            KeysError::Stopped(reason) => reason.into(),
            KeysError::Forbidden(why) => Self::new(StatusCode::FORBIDDEN, why),
            KeysError::Tls(_) => Self::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()),
            error => Self::new(StatusCode::CONFLICT, error.to_string()),
        }
    }
}

impl From<LocalServiceError> for ErrorResponse {
    fn from(error: LocalServiceError) -> Self {
        Self::new(status_of_refusal(error.kind()), error.to_string())
    }
}

impl From<OwnerError> for ErrorResponse {
    fn from(error: OwnerError) -> Self {
        let status = match &error {
            OwnerError::Unknown(_) => StatusCode::NOT_FOUND,
            OwnerError::Refused { refusal, .. } => status_of_refusal(refusal.kind),
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        let response = Self::new(status, error.to_string());
        // Another token would not help, as it does after `forbidden`.
        if status == StatusCode::FORBIDDEN { response.with_code("owner_refused") } else { response }
    }
}

impl From<ChangeError> for ErrorResponse {
    fn from(error: ChangeError) -> Self {
        match error {
            ChangeError::Local(error) => error.into(),
            ChangeError::Remote(error) => error.into(),
        }
    }
}

/// The response to a request whose path exists, but not for its method.
pub async fn method_not_allowed() -> ErrorResponse {
    ErrorResponse::new(StatusCode::METHOD_NOT_ALLOWED, "not with this method")
}
