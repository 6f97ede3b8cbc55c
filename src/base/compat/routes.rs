//! The old routes of `/v2`, and the old keys in its answers.

use axum::body::{Body, to_bytes};
use axum::http::uri::PathAndQuery;
use axum::http::{Request, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use serde_json::{Map, Value};
use tidings_client::compat::counters;
use tidings_client::compat::json::{EXPLANATION, REGISTRATIONS, copy_to_old_keys};

/// Changes the fields of an answer.
type Rewrite = fn(&mut Map<String, Value>);

/// What the answer to a request needs for clients of 0.1.0. Most answers need nothing, and are never parsed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OldKeys(Option<Rewrite>);

/// Gives a request for an old route the path of its successor. Call this before the request is routed and authorized:
/// then both routes have the same rights and parameters.
pub(crate) fn translate<B>(request: &mut Request<B>) -> OldKeys {
    let Some(path) = request.uri().path().strip_prefix("/v2/") else { return OldKeys(None) };
    let mut parts = path.split('/');
    OldKeys(match [(); 4].map(|()| parts.next()) {
        [Some("offers"), ..] => {
            if let Some(uri) = with_prefix(request.uri(), "/v2/offers", "/v2/registrations") {
                *request.uri_mut() = uri;
            }
            Some(move_registrations)
        }
        [Some("members"), Some(_), Some("explain"), None] => Some(|fields| copy_to_old_keys(fields, EXPLANATION)),
        [Some("stats"), None, ..] => {
            Some(|fields| fields.values_mut().filter_map(Value::as_object_mut).for_each(counters::add_old_names))
        }
        _ => None,
    })
}

/// The URI with another beginning of its path. `None` if it would become too long.
fn with_prefix(uri: &Uri, old: &str, new: &str) -> Option<Uri> {
    let rest = uri.path_and_query()?.as_str().strip_prefix(old)?;
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(PathAndQuery::try_from(format!("{new}{rest}")).ok()?);
    Uri::from_parts(parts).ok()
}

/// The old routes have only the old keys, because the list of registrations can be long.
fn move_registrations(fields: &mut Map<String, Value>) {
    for (old, new) in REGISTRATIONS {
        if let Some(value) = fields.remove(*new) {
            fields.insert((*old).to_owned(), value);
        }
    }
}

impl OldKeys {
    /// The answer with its old keys.
    pub(crate) async fn add_to(self, answer: Response) -> Response {
        let Some(rewrite) = self.0.filter(|_| answer.status().is_success()) else { return answer };
        let (mut head, body) = answer.into_parts();
        head.headers.remove(header::CONTENT_LENGTH);
        // These answers are already in memory, so reading them needs no limit.
        let Ok(bytes) = to_bytes(body, usize::MAX).await else {
            return StatusCode::INTERNAL_SERVER_ERROR.into_response();
        };
        // The answer to `HEAD` has no body.
        let Ok(mut fields) = serde_json::from_slice(&bytes) else { return Response::from_parts(head, bytes.into()) };
        rewrite(&mut fields);
        Response::from_parts(head, Body::from(Value::Object(fields).to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_routes_change_and_only_answers_with_old_keys_are_parsed() {
        for (asked, routed, is_parsed) in [
            ("/v2/offers", "/v2/registrations", true),
            ("/v2/offers/offers/weight?token=t", "/v2/registrations/offers/weight?token=t", true),
            ("https://localhost/v2/offers/a%2Fb", "https://localhost/v2/registrations/a%2Fb", true),
            ("/v2/offersx", "/v2/offersx", false),
            ("/v2/services/offers?index=1", "/v2/services/offers?index=1", false),
            ("/v2/registrations", "/v2/registrations", false),
            ("/v2/members/a/explain", "/v2/members/a/explain", true),
            ("/v2/members/a/instances/b/explain", "/v2/members/a/instances/b/explain", false),
        ] {
            let mut request = Request::get(asked).body(()).expect("a request");
            let old_keys = translate(&mut request);
            assert_eq!((request.uri().to_string().as_str(), old_keys.0.is_some()), (routed, is_parsed));
        }
    }
}
