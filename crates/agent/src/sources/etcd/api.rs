//! The requests to etcd's JSON gateway. It writes bytes in Base64 and numbers as text, and leaves out what is zero.

use std::path::PathBuf;

use data_encoding::BASE64;
use http::header::AUTHORIZATION;
use http::{HeaderValue, Method, StatusCode};
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

use crate::sources::client::{SourceClient, SourceError, SourceResponse};
use crate::sources::other_registry::{ANSWER_WITHIN, json_request};
use tidings_core::text_file::read_text_file;

const PASSWORD_FILE_BYTES_MAX: u64 = 64 * 1024;

/// A user of etcd.
#[derive(Clone, Debug)]
pub struct EtcdUser {
    /// The name of the user.
    pub name: String,
    /// The file is read anew for each connection.
    pub password_file: PathBuf,
}

impl EtcdUser {
    /// Reads the password.
    ///
    /// # Errors
    /// The file cannot be read, or has not exactly one line.
    pub fn password(&self) -> Result<String, SourceError> {
        let failed = |why: String| SourceError::new(format!("password file {:?}: {why}", self.password_file));
        let text =
            read_text_file(&self.password_file, PASSWORD_FILE_BYTES_MAX).map_err(|error| failed(error.to_string()))?;
        let password = Some(text.trim_end_matches(['\r', '\n'])).filter(|line| line.lines().count() == 1);
        password.map(str::to_owned).ok_or_else(|| failed("it must hold one line with the password".to_owned()))
    }
}

pub(super) struct EtcdClient<'a> {
    client: &'a SourceClient,
    token: Option<HeaderValue>,
}

impl<'a> EtcdClient<'a> {
    /// When the token runs out, the link fails and logs in again.
    pub(super) async fn log_in(client: &'a SourceClient, user: Option<&EtcdUser>) -> Result<Self, SourceError> {
        let mut etcd = Self { client, token: None };
        if let Some(user) = user {
            let request = json!({ "name": user.name, "password": user.password()? });
            let answer: Value = etcd.call("auth/authenticate", &request).await?;
            let mut token =
                HeaderValue::from_str(answer["token"].as_str().unwrap_or_default()).map_err(SourceError::new)?;
            token.set_sensitive(true);
            etcd.token = Some(token);
        }
        Ok(etcd)
    }

    pub(super) async fn call<T: DeserializeOwned>(&self, path: &str, body: &Value) -> Result<T, SourceError> {
        self.open(path, body).await?.json().await
    }

    /// Starts a call whose answer is a stream of [`Streamed`] lines.
    pub(super) async fn open(&self, path: &str, body: &Value) -> Result<SourceResponse, SourceError> {
        let mut request = json_request(Method::POST, &format!("/v3/{path}"), body)?;
        request.headers_mut().extend(self.token.clone().map(|token| (AUTHORIZATION, token)));
        // Otherwise a watch at a server without a leader falls silent.
        request.headers_mut().insert("grpc-metadata-hasleader", HeaderValue::from_static("true"));
        self.client.send(request, ANSWER_WITHIN).await.map_err(|error| match error.status() {
            Some(StatusCode::NOT_FOUND) if error.to_string().contains("page not found") => {
                SourceError::new(format!("{error}; etcd 3.4 needs enable-grpc-gateway: true in its configuration file"))
            }
            _ => error,
        })
    }
}

/// One message of a stream.
#[derive(Deserialize)]
pub(super) struct Streamed<T> {
    result: Option<T>,
    #[serde(default)]
    error: Value,
}

impl<T> Streamed<T> {
    pub(super) fn result(self) -> Result<T, SourceError> {
        self.result.ok_or_else(|| SourceError::new(self.error["message"].as_str().unwrap_or("an answer has no result")))
    }
}

/// A key with its value.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct GatewayKey {
    #[serde(deserialize_with = "bytes")]
    pub(super) key: Vec<u8>,
    #[serde(deserialize_with = "bytes")]
    pub(super) value: Vec<u8>,
    #[serde(deserialize_with = "number")]
    pub(super) lease: i64,
}

#[derive(Deserialize)]
pub(super) struct GatewayHeader {
    #[serde(default, deserialize_with = "number")]
    pub(super) revision: i64,
}

pub(super) fn encoded(bytes: impl AsRef<[u8]>) -> String {
    BASE64.encode(bytes.as_ref())
}

fn bytes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    BASE64.decode(String::deserialize(deserializer)?.as_bytes()).map_err(D::Error::custom)
}

pub(super) fn number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
}
