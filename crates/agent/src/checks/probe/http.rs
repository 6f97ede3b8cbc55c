//! Runs an HTTP check: status 2xx is passing, 429 is warning, and every other status is critical. Each run opens a new
//! connection, as a new client would.

use bytes::Bytes;
use hyper::header::{AUTHORIZATION, HeaderName, HeaderValue, LOCATION};
use hyper::{Method, Request, StatusCode};

use super::{NotRun, RunError, connect};
use crate::checks::secrets::{CheckSecrets, repeats_query};
use crate::checks::url::{CheckUrl, UrlOrigin};
use crate::checks::{CheckOutcome, HttpCheck, OUTPUT_BYTES_MAX};
use crate::connector::{self, HTTP1, ResponseBody};
use crate::http::local_user::CHECK_HEADER;
use tidings_core::secrets::without_secrets;

/// The maximum number of redirections that one run follows.
const REDIRECTS_MAX: usize = 10;

pub(super) async fn probe(http: &HttpCheck) -> Result<CheckOutcome, NotRun> {
    let (method, url) = (&http.method, http.shown_url());
    match follow(http).await {
        Ok((status, body)) => {
            let output = format!("HTTP {method} {url}: {status} Output: {body}");
            Ok(match status {
                StatusCode::TOO_MANY_REQUESTS => CheckOutcome::warning(output),
                status if status.is_success() => CheckOutcome::passing(output),
                _ => CheckOutcome::critical(output),
            })
        }
        Err(fault) => fault.outcome(&format!("HTTP {method} {url}")),
    }
}

/// Sends the request and follows redirections. Returns the status and the start of the body of the last response.
async fn follow(http: &HttpCheck) -> Result<(StatusCode, String), RunError> {
    let first = CheckUrl::parse(&http.url).map_err(|fault| format!("the target is not {}", fault.allowed()))?;
    let mut method = Method::from_bytes(http.method.as_bytes()).map_err(|error| error.to_string())?;
    let secrets = CheckSecrets::of(http, &first);
    let mut url = first.clone();
    for _ in 0..=REDIRECTS_MAX {
        let request = request(http, &url, &method, &first)?;
        let (status, location, body) = exchange(http, &url.origin, request).await?;
        let Some(location) = location.filter(|_| http.follows_redirects && is_redirect(status)) else {
            return Ok((status, secrets.hidden_in(body)));
        };
        let nowhere = |_| secrets.hidden_in(format!("{status} leads nowhere: {:?}", without_secrets(&location)));
        url = url.resolve(&location).map_err(nowhere)?;
        if url.origin != first.origin {
            // Many servers repeat the query in their redirection.
            url.retain_parameters(|pair| !secrets.are_in(pair) && !first.parameters().any(|own| own == *pair));
            if repeats_query(url.request_target().split('?').next().unwrap_or_default(), &first) {
                return Err(format!("{status} leads to another server, with the check's query in its path").into());
            }
        }
        // As in Go, and so in Consul.
        let keeps_method = matches!(status, StatusCode::TEMPORARY_REDIRECT | StatusCode::PERMANENT_REDIRECT);
        if !keeps_method && method != Method::HEAD {
            method = Method::GET;
        }
    }
    Err(format!("more than {REDIRECTS_MAX} redirects").into())
}

fn is_redirect(status: StatusCode) -> bool {
    matches!(status.as_u16(), 301 | 302 | 303 | 307 | 308)
}

/// Builds the request for `url`. If `url` is on another server than the `first` address, the request contains neither
/// the credentials, nor the headers, nor the body of the check.
fn request(http: &HttpCheck, url: &CheckUrl, method: &Method, first: &CheckUrl) -> Result<Request<Bytes>, String> {
    let is_for_us = url.origin == first.origin;
    let has_body = is_for_us && method.as_str() == http.method;
    let mut request = Request::new(if has_body { http.body.clone().into() } else { Bytes::new() });
    *request.method_mut() = method.clone();
    *request.uri_mut() = url.request_target().parse().map_err(|error| format!("the path is invalid: {error}"))?;
    let headers = request.headers_mut();
    let text = |value: &str| HeaderValue::from_str(value).map_err(|error| error.to_string());
    headers.insert("host", text(&url.origin.host_header())?);
    headers.insert("user-agent", HeaderValue::from_static(concat!("tidings/", env!("CARGO_PKG_VERSION"))));
    headers.insert("accept", HeaderValue::from_static("text/plain, text/*, */*"));
    if let Some(authorization) = first.basic_authorization().filter(|_| is_for_us) {
        headers.insert(AUTHORIZATION, text(&authorization)?);
    }
    for (name, values) in http.headers.iter().filter(|_| is_for_us) {
        let name: HeaderName = name.parse().map_err(|error| format!("header {name:?}: {error}"))?;
        headers.remove(&name);
        for value in values {
            headers.append(&name, text(value)?);
        }
    }
    // Each run opens its own connection, so the server need not keep this connection open.
    headers.insert("connection", HeaderValue::from_static("close"));
    headers.insert(CHECK_HEADER, HeaderValue::from_static("1"));
    Ok(request)
}

type HttpCheckResponse = (StatusCode, Option<String>, String);

async fn exchange(http: &HttpCheck, to: &UrlOrigin, request: Request<Bytes>) -> Result<HttpCheckResponse, RunError> {
    let stream = connect(&to.host, to.port, to.is_tls.then_some(&http.tls), HTTP1).await?;
    let (head, body) = connector::exchange(stream, request).await.map_err(|error| with_cause(&error))?.into_parts();
    let location = head.headers.get(LOCATION).filter(|value| !value.is_empty());
    let location = location.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
    Ok((head.status, location, read_start(body).await))
}

/// Reads at most [`OUTPUT_BYTES_MAX`] bytes of the body. Does not wait for the rest.
///
/// An error only ends the body, because the status decides. Many servers close TLS without `close_notify`.
async fn read_start(mut response: ResponseBody) -> String {
    let mut body = Vec::new();
    while let Ok(Some(data)) = response.piece().await {
        body.extend_from_slice(&data[..data.len().min(OUTPUT_BYTES_MAX - body.len())]);
        if body.len() == OUTPUT_BYTES_MAX {
            break;
        }
    }
    String::from_utf8_lossy(&body).into_owned()
}

fn with_cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_not_sent_to_another_server() {
        let mut http = HttpCheck::new("http://user:secret@h/");
        http.headers.insert("Authorization".into(), vec!["Bearer x".into()]);
        http.headers.insert("X-Mine".into(), vec!["1".into(), "2".into()]);
        http.body = "secret".into();
        let first = CheckUrl::parse(&http.url).unwrap();
        let to =
            |http: &HttpCheck, uri: &str| request(http, &first.resolve(uri).unwrap(), &Method::GET, &first).unwrap();
        let ours = to(&http, &http.url);
        assert_eq!(
            (&ours.headers()["host"], &ours.headers()["authorization"]),
            (&"h".parse().unwrap(), &"Bearer x".parse().unwrap())
        );
        for other in ["http://other/", "https://h/", "http://h:8080/", "http://thief:x@other/", "//other/"] {
            let other = to(&http, other);
            assert!(!other.headers().contains_key("authorization"), "{other:?}");
            assert!(!other.headers().contains_key("x-mine") && other.body().is_empty(), "{other:?}");
        }
        assert!(to(&http, "http://H:80/there").headers().contains_key("authorization"), "the same, written otherwise");
        http.headers.remove("Authorization");
        let basic = to(&http, "http://h/there").headers()["authorization"].clone();
        assert_eq!(basic, "Basic dXNlcjpzZWNyZXQ=", "the user of the first address, as curl keeps it");
    }
}
