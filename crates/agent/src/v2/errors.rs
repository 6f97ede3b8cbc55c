//! The body of an error.

use std::borrow::Cow;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The body of every response of `/v2` with a status of 400 or above.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ErrorJson {
    pub error: ErrorDetailsJson,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct ErrorDetailsJson {
    /// The error code, for programs.
    #[schemars(extend("enum" = [
        "bad_request", "unauthorized", "forbidden", "wrong_host", "wrong_origin", "not_found", "method_not_allowed",
        "conflict", "timeout", "too_large", "unavailable", "internal", "owner_refused", "unknown_region",
        "too_many", "not_operator", "no_owner",
    ]))]
    pub code: Cow<'static, str>,
    /// The description of the error, for people.
    pub message: String,
}
