//! `/ui`: a web page that displays the cluster and changes instances. Its files are part of the program. The page uses
//! `/v2` as any other client does, and has no rights of its own.

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use xxhash_rust::xxh3::xxh3_64;

use super::state::HttpState;
use tidings_agent_runtime::http::error_response::{ErrorResponse, with_type};

/// The content security policy of the page. It may run its own script, use its own style and images, and send requests
/// to this agent. `require-trusted-types-for` keeps texts from becoming markup, because names can come from any member.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
                      base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
                      require-trusted-types-for 'script'; trusted-types 'none'";

/// A file of the page.
struct PageFile {
    path: &'static str,
    kind: &'static str,
    text: &'static str,
}

/// A JavaScript module of the page, from the file with this name.
macro_rules! module {
    ($name:literal) => {
        PageFile { path: concat!("/ui/", $name), kind: "text/javascript; charset=utf-8", text: include_str!($name) }
    };
}

const FILES: &[PageFile] = &[
    PageFile { path: "/ui/", kind: "text/html; charset=utf-8", text: include_str!("index.html") },
    PageFile { path: "/ui/style.css", kind: "text/css; charset=utf-8", text: include_str!("style.css") },
    PageFile { path: "/ui/icon.svg", kind: "image/svg+xml", text: include_str!("icon.svg") },
    module!("action-dialog.js"),
    module!("actions.js"),
    module!("announcements.js"),
    module!("callers.js"),
    module!("cells.js"),
    module!("changes.js"),
    module!("commands.js"),
    module!("connection.js"),
    module!("details.js"),
    module!("draw.js"),
    module!("elements.js"),
    module!("explanations.js"),
    module!("facts.js"),
    module!("filter.js"),
    module!("header.js"),
    module!("known.js"),
    module!("lists.js"),
    module!("notices.js"),
    module!("overview.js"),
    module!("page.js"),
    module!("requests.js"),
    module!("second-press.js"),
    module!("selection.js"),
    module!("sources.js"),
    module!("states.js"),
    module!("table.js"),
    module!("text.js"),
    module!("token.js"),
    module!("troubles.js"),
];

/// The entity tag of each file, by which a browser knows whether its copy is current.
static ENTITY_TAGS: LazyLock<[HeaderValue; FILES.len()]> = LazyLock::new(|| {
    std::array::from_fn(|file| {
        let mark = format!("\"{:016x}\"", xxh3_64(FILES[file].text.as_bytes()));
        HeaderValue::from_str(&mark).expect("hexadecimal digits in quotes")
    })
});

/// The routes of the page's files, and the redirects to the page.
pub(super) fn router() -> Router<Arc<HttpState>> {
    let mut router = Router::new().route("/", get(root)).route("/ui", get(page_root));
    for (index, file) in FILES.iter().enumerate() {
        router = router.route(file.path, get(move |headers: HeaderMap| async move { serve(index, &headers) }));
    }
    router
}

/// Whether a path belongs to the page. Its files contain no secrets, so they need no token.
pub(super) fn is_page(path: &str) -> bool {
    path == "/" || path == "/ui" || FILES.iter().any(|file| file.path == path)
}

/// `/`: redirects browsers to the page. Other clients get an error that names the paths.
async fn root(headers: HeaderMap) -> Response {
    let accepts = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
    if accepts.is_some_and(|kinds| kinds.contains("text/html")) {
        return redirect("ui/");
    }
    ErrorResponse::not_found("the page is at /ui/, the API at /v2, and the API of Consul at /v1").into_response()
}

async fn page_root() -> Response {
    redirect("ui/")
}

/// A redirect to a relative address, because the agent may be behind a proxy that serves it below another path.
fn redirect(place: &'static str) -> Response {
    let mut response = with_type(StatusCode::TEMPORARY_REDIRECT, "text/plain; charset=utf-8", "see ui/\n");
    response.headers_mut().insert(header::LOCATION, HeaderValue::from_static(place));
    response.headers_mut().insert(header::VARY, HeaderValue::from_static("accept"));
    response
}

fn serve(index: usize, asked: &HeaderMap) -> Response {
    let (file, mark) = (&FILES[index], &ENTITY_TAGS[index]);
    let mut response = if has_current_copy(asked, mark) {
        let mut nothing = Response::new(axum::body::Body::empty());
        *nothing.status_mut() = StatusCode::NOT_MODIFIED;
        nothing
    } else {
        with_type(StatusCode::OK, file.kind, file.text)
    };
    let headers = response.headers_mut();
    headers.insert(header::ETAG, mark.clone());
    for (name, value) in [
        // The browser must ask for a new version each time: an old page may not understand a newer agent.
        (header::CACHE_CONTROL, "no-cache"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (header::HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
        (header::HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    ] {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

/// Whether the client already has the file with this entity tag. The prefix `W/` is ignored, because proxies that
/// compress responses add it to the tag.
fn has_current_copy(asked: &HeaderMap, mark: &HeaderValue) -> bool {
    let known = asked.get_all(header::IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok());
    known.flat_map(|marks| marks.split(',')).any(|known| {
        let known = known.trim();
        known == "*" || known.strip_prefix("W/").unwrap_or(known).as_bytes() == mark.as_bytes()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_not_sent_again_to_a_client_that_has_it() {
        let asked = |marks: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::IF_NONE_MATCH, HeaderValue::from_str(marks).expect("text"));
            headers
        };
        for index in 0..FILES.len() {
            let mark = ENTITY_TAGS[index].to_str().expect("text");
            assert_eq!(serve(index, &HeaderMap::new()).status(), 200);
            assert_eq!(serve(index, &asked("\"0000000000000000\"")).status(), 200);
            for known in [mark.to_owned(), format!("W/{mark}"), format!("\"x\", {mark}"), "*".to_owned()] {
                let answer = serve(index, &asked(&known));
                assert_eq!((answer.status().as_u16(), &answer.headers()[header::ETAG]), (304, &ENTITY_TAGS[index]));
            }
        }
    }

    #[test]
    fn the_page_names_nothing_outside_and_makes_no_markup_of_text() {
        let makers =
            ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "new Function", "localStorage"];
        for PageFile { path, text, .. } in FILES {
            let outside = text.replace("http://www.w3.org/2000/svg", "");
            for wrong in ["http://", "https://", "//cdn", "@import", "javascript:"].into_iter().chain(makers) {
                assert!(!outside.contains(wrong), "{path} names {wrong}");
            }
        }
        let html = FILES[0].text;
        for wrong in [" style=", "<style", " onclick=", " onload=", "<script>"] {
            assert!(!html.contains(wrong), "the policy forbids {wrong}");
        }
        assert_eq!(html.matches("<script").count(), 1);
    }
}
