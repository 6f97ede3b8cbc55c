//! The URL of an HTTP check, and the URLs that its redirections lead to (RFC 3986).
//!
//! The crate `url` follows the rules of browsers. It would refuse an empty host and the host `web.1`, and rewrite the
//! path that the check was given.

use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};

/// The host that an empty one stands for, as in Go.
pub const EMPTY_HOST: &str = "127.0.0.1";

/// What people and servers write in a URL, although a request cannot hold it. So is everything but ASCII.
const ESCAPED_IN_REQUESTS: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');

/// An `http` or `https` URL. It has no `Debug` output, because it can hold a password.
#[derive(Clone)]
pub struct CheckUrl {
    /// The server.
    pub origin: UrlOrigin,
    /// `USER` or `USER:PASSWORD`, still escaped.
    user: Option<String>,
    path: String,
    query: Option<String>,
}

/// The server of a URL. Credentials are for one origin only.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UrlOrigin {
    /// Whether the scheme is `https`.
    pub is_tls: bool,
    /// In lower case. An IPv6 address has brackets.
    pub host: String,
    /// The port in the URL, or else that of its scheme.
    pub port: u16,
}

/// Why a text is no [`CheckUrl`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UrlFault {
    /// The text is no URL of HTTP.
    Scheme,
    /// Its port is no number up to 65535.
    Port,
}

impl UrlFault {
    /// What the text should have been.
    pub const fn allowed(self) -> &'static str {
        match self {
            Self::Scheme => "http://... or https://...",
            Self::Port => "a URL with a port from 0 to 65535; in a password, write / ? # as %2F %3F %23",
        }
    }
}

impl CheckUrl {
    /// Reads a URL as a check states it.
    pub fn parse(text: &str) -> Result<Self, UrlFault> {
        let parts = UrlParts::of(text);
        let (scheme, authority) = parts.scheme.zip(parts.authority).ok_or(UrlFault::Scheme)?;
        let (user, origin) = user_and_origin(is_tls(scheme)?, authority)?;
        Ok(Self { origin, user, path: parts.path.to_owned(), query: parts.query.map(str::to_owned) })
    }

    /// The URL that a `Location` header leads to, by section 5.2.2.
    pub fn resolve(&self, location: &str) -> Result<Self, UrlFault> {
        let to = UrlParts::of(location);
        let mut url = Self { query: to.query.map(str::to_owned), ..self.clone() };
        if let Some(authority) = to.authority {
            (url.user, url.origin) = user_and_origin(to.scheme.map_or(Ok(self.origin.is_tls), is_tls)?, authority)?;
            url.path = without_dot_segments(to.path);
        } else if to.scheme.is_some() {
            return Err(UrlFault::Scheme);
        } else if to.path.starts_with('/') {
            url.path = without_dot_segments(to.path);
        } else if to.path.is_empty() {
            url.query = url.query.or_else(|| self.query.clone());
        } else {
            let directory = self.path.rsplit_once('/').map_or("", |(directory, _)| directory);
            url.path = without_dot_segments(&format!("{directory}/{}", to.path));
        }
        Ok(url)
    }

    /// The path and the query, as the first line of a request has them.
    pub fn request_target(&self) -> String {
        let path = if self.path.is_empty() { "/" } else { &self.path };
        let query = self.query.as_ref().map_or_else(String::new, |query| format!("?{query}"));
        utf8_percent_encode(&format!("{path}{query}"), ESCAPED_IN_REQUESTS).to_string()
    }

    /// The parts of the query, still escaped.
    pub fn parameters(&self) -> impl Iterator<Item = &str> {
        self.query.iter().flat_map(|query| query.split('&'))
    }

    /// Keeps only these parts of the query.
    pub fn retain_parameters(&mut self, is_kept: impl FnMut(&&str) -> bool) {
        let kept: Vec<_> = self.parameters().filter(is_kept).collect();
        self.query = (!kept.is_empty()).then(|| kept.join("&"));
    }

    /// The value of the header `Authorization` for the user and password.
    pub fn basic_authorization(&self) -> Option<String> {
        Some(format!("Basic {}", data_encoding::BASE64.encode(&self.credentials()?)))
    }

    /// `USER:PASSWORD` without escapes, as basic authentication sends it.
    pub(super) fn credentials(&self) -> Option<Vec<u8>> {
        let user = self.user.as_deref()?;
        let missing_colon = (!user.contains(':')).then_some(b':');
        Some(percent_decode_str(user).chain(missing_colon).collect())
    }
}

impl UrlOrigin {
    /// The value of the header `Host`.
    pub fn host_header(&self) -> String {
        if self.port == default_port(self.is_tls) { self.host.clone() } else { format!("{}:{}", self.host, self.port) }
    }
}

/// The parts of a URL or a relative reference, by appendix B. The fragment is never sent.
struct UrlParts<'a> {
    scheme: Option<&'a str>,
    authority: Option<&'a str>,
    path: &'a str,
    query: Option<&'a str>,
}

impl<'a> UrlParts<'a> {
    fn of(text: &'a str) -> Self {
        let (text, _) = split(text, '#');
        let (text, query) = split(text, '?');
        let (scheme, text) = match text.split_once(':') {
            Some((scheme, rest)) if !scheme.contains('/') => (Some(scheme), rest),
            _ => (None, text),
        };
        let Some(rest) = text.strip_prefix("//") else { return Self { scheme, authority: None, path: text, query } };
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        Self { scheme, authority: Some(authority), path, query }
    }
}

fn split(text: &str, at: char) -> (&str, Option<&str>) {
    text.split_once(at).map_or((text, None), |(before, after)| (before, Some(after)))
}

fn is_tls(scheme: &str) -> Result<bool, UrlFault> {
    match scheme.to_ascii_lowercase().as_str() {
        "http" => Ok(false),
        "https" => Ok(true),
        _ => Err(UrlFault::Scheme),
    }
}

const fn default_port(is_tls: bool) -> u16 {
    if is_tls { 443 } else { 80 }
}

fn user_and_origin(is_tls: bool, authority: &str) -> Result<(Option<String>, UrlOrigin), UrlFault> {
    let (user, server) = authority.rsplit_once('@').map_or((None, authority), |(user, server)| (Some(user), server));
    let (host, port) = server.rsplit_once(':').filter(|_| !server.ends_with(']')).unwrap_or((server, ""));
    let port = if port.is_empty() { default_port(is_tls) } else { port.parse().map_err(|_| UrlFault::Port)? };
    let host = if host.is_empty() { EMPTY_HOST } else { host };
    Ok((user.map(str::to_owned), UrlOrigin { is_tls, host: host.to_ascii_lowercase(), port }))
}

/// Section 5.2.4, for a path that is empty or begins with a slash.
fn without_dot_segments(path: &str) -> String {
    let mut kept = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => drop(kept.pop()),
            name => kept.push(name),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        kept.push("");
    }
    format!("/{}", kept.join("/"))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn shown(url: &CheckUrl) -> String {
        let scheme = if url.origin.is_tls { "https" } else { "http" };
        format!("{scheme}://{}{}", url.origin.host_header(), url.request_target())
    }

    /// The first rows are examples of section 5.4.
    #[test]
    fn a_redirection_is_resolved_as_rfc_3986_says() {
        let base = CheckUrl::parse("http://a/b/c/d;p?q").expect("it is a URL");
        for (location, expected) in [
            ("g", Ok("http://a/b/c/g")),
            ("./g/", Ok("http://a/b/c/g/")),
            ("/g", Ok("http://a/g")),
            ("//g", Ok("http://g/")),
            ("?y", Ok("http://a/b/c/d;p?y")),
            ("#s", Ok("http://a/b/c/d;p?q")),
            ("g;x?y#s", Ok("http://a/b/c/g;x?y")),
            (".", Ok("http://a/b/c/")),
            ("..", Ok("http://a/b/")),
            ("/../g", Ok("http://a/g")),
            ("/./g", Ok("http://a/g")),
            ("..g", Ok("http://a/b/c/..g")),
            ("g;x=1/../y", Ok("http://a/b/c/y")),
            ("g?y/../x", Ok("http://a/b/c/g?y/../x")),
            ("g:h", Err(UrlFault::Scheme)),
            ("ftp://g/", Err(UrlFault::Scheme)),
            ("//g:80800", Err(UrlFault::Port)),
            ("HTTPS://G:8443?to=http://a", Ok("https://g:8443/?to=http://a")),
            ("//[::1]/é a", Ok("http://[::1]/%C3%A9%20a")),
        ] {
            assert_eq!(base.resolve(location).map(|url| shown(&url)), expected.map(str::to_owned), "{location}");
        }
    }

    #[test]
    fn credentials_are_decoded_and_always_have_a_colon() {
        for (user, sent) in [("u:p%40ss", "u:p@ss"), ("u:p@ss", "u:p@ss"), ("u:100%", "u:100%"), ("token", "token:")] {
            let url = CheckUrl::parse(&format!("http://{user}@h/")).expect("it is a URL");
            assert_eq!(url.credentials(), Some(sent.into()));
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_request_holds_the_target_of_any_redirection(location in "(http:|//|\\.\\.|[/:@?#%. ]|[ -~]|\\PC){0,20}") {
            let _ = tidings_core::secrets::without_secrets(&location);
            if let Ok(url) = CheckUrl::parse("http://a/b").expect("it is a URL").resolve(&location) {
                prop_assert!(url.request_target().parse::<http::Uri>().is_ok(), "{}", url.request_target());
            }
        }
    }
}
