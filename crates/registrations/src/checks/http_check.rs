//! The request that an HTTP check sends.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::error::{check_bytes, check_parts};
use super::url::CheckUrl;
use super::{CHECK_TEXT_BYTES_MAX, CheckError, TlsVerification};
use tidings_core::secrets::without_secrets;

/// The request of an HTTP check. The `Debug` output contains no secrets.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpCheck {
    /// The `http://` or `https://` URL. A user and password in it are decoded, sent as `Authorization`, and never
    /// displayed. An empty host is 127.0.0.1.
    pub url: String,
    /// The HTTP method. `GET` by default.
    #[serde(default = "default_method")]
    pub method: String,
    /// Additional headers. A name may have several values. `Host` replaces the host of the URL.
    #[serde(default)]
    pub headers: BTreeMap<String, Vec<String>>,
    /// The body of the request.
    #[serde(default)]
    pub body: String,
    /// Whether the check follows redirections, up to ten. If false, a redirection makes the check critical. True by
    /// default.
    ///
    /// A redirection to another scheme, host or port leads to another server. That server gets neither the user, the
    /// password and the query values of the URL, nor the headers and the body. A user and password in the redirection
    /// itself are ignored.
    #[serde(default = "default_follows_redirects")]
    pub follows_redirects: bool,
    /// How the certificate of an HTTPS server is verified.
    #[serde(default)]
    pub tls: TlsVerification,
}

impl HttpCheck {
    /// Creates a GET request without additional headers and without a body.
    pub fn new(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            method: "GET".to_owned(),
            headers: BTreeMap::new(),
            body: String::new(),
            follows_redirects: true,
            tls: TlsVerification::default(),
        }
    }

    /// Returns the URL for display, without user, password and the values of its query.
    pub fn shown_url(&self) -> String {
        without_secrets(&self.url)
    }

    pub(super) fn check(&self) -> Result<(), CheckError> {
        check_bytes("url", &self.url, CHECK_TEXT_BYTES_MAX)?;
        if let Err(fault) = CheckUrl::parse(&self.url) {
            let value = self.shown_url().chars().take(64).collect();
            return Err(CheckError::Value { what: "url", value, allowed: fault.allowed() });
        }
        let is_token = |c: char| c.is_ascii_alphanumeric() || "!#$%&'*+-.^_`|~".contains(c);
        if self.method.is_empty() || !self.method.chars().all(is_token) {
            let value = self.method.chars().take(64).collect();
            return Err(CheckError::Value { what: "method", value, allowed: "a word such as GET" });
        }
        check_bytes("body", &self.body, CHECK_TEXT_BYTES_MAX)?;
        check_parts("headers", self.headers.values().map(Vec::len).sum())?;
        for (name, values) in &self.headers {
            if name.is_empty() || !name.chars().all(is_token) {
                let value = name.chars().take(64).collect();
                return Err(CheckError::Value { what: "header name", value, allowed: "a word such as Accept" });
            }
            for value in values {
                check_bytes("header value", value, CHECK_TEXT_BYTES_MAX)?;
                if let Some(character) = value.chars().find(|c| c.is_control() && *c != '\t') {
                    return Err(CheckError::Character { what: "header value", character });
                }
            }
        }
        Ok(())
    }
}

impl fmt::Debug for HttpCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Http")
            .field("url", &self.shown_url())
            .field("method", &self.method)
            .field("headers", &self.headers.keys())
            .field("body_bytes", &self.body.len())
            .field("follows_redirects", &self.follows_redirects)
            .field("tls", &self.tls)
            .finish()
    }
}

/// The HTTP method of a saved check that does not contain a method.
fn default_method() -> String {
    "GET".to_owned()
}

/// The value of `follows_redirects` for a saved check that does not contain this field.
const fn default_follows_redirects() -> bool {
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checks::{Check, CheckKind};

    #[test]
    fn a_password_in_an_address_is_never_shown() {
        let mut http = HttpCheck::new("http://user:secret@h/");
        http.headers.insert("Authorization".into(), vec!["Bearer secret".into()]);
        http.body = "secret".into();
        let shown = format!("{:?}", Check::new(CheckKind::Http(http)));
        assert!(!shown.contains("secret") && shown.contains("Authorization"), "{shown}");
        let wrong = Check::http("ftp://user:secret@h/").check().unwrap_err().to_string();
        assert!(!wrong.contains("secret"), "{wrong}");
    }
}
