//! Makes the calls that `tests/system/faults/trial.py` asks for, with the client that the argument names.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use tidings::select::grpc::Channel;
use tidings::select::http::HttpClient;
use tidings::select::reqwest::{ByName, ClientWithMiddleware};
use tidings::select::{Picker, Subset};
use tidings::{Builder, Call, Registry, Selector, ServiceClient};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone)]
enum FaultsClient {
    Http(HttpClient, String),
    Reqwest(ClientWithMiddleware, String),
    Tonic(Channel),
}

impl FaultsClient {
    fn new(kind: &str, registry: &Registry, name: &str) -> Result<Self, Box<dyn Error>> {
        let service = match name.split('-').next() {
            Some("zone") => registry.service(name).prefer_own_zone(registry),
            Some("group") => registry.service(name).with_selector(Selector::new().group("vip").or_default_group()),
            Some("region") => registry.service(name).with_selector(Selector::new().failover()),
            Some("subset") => ServiceClient::new(Picker::new(registry.reader(), name).with_subset(Subset::of(2, name))),
            _ => registry.service(name),
        };
        let service = service.with_deadline(TIMEOUT);
        Ok(match kind {
            "reqwest" => {
                Self::Reqwest(ByName::new(registry, reqwest::Client::builder).into_client()?, format!("http://{name}/"))
            }
            "tonic" => Self::Tonic(Channel::new(service)),
            _ => Self::Http(HttpClient::new(service), name.to_owned()),
        })
    }

    async fn call(self, line: &str) -> Option<()> {
        match self {
            Self::Http(client, name) => {
                let call = match name.split('-').next() {
                    Some("key") => Call::by_key(line.as_bytes()),
                    Some("session") => Call::new().to(client.service().picker().candidates().ok()?[0].token()),
                    _ => Call::new(),
                };
                let request = http::Request::post("/").extension(call).body(Full::new(Bytes::from("order"))).ok()?;
                let (head, body) = client.request(request).await.ok()?.into_parts();
                body.collect().await.ok()?;
                head.status.is_success().then_some(())
            }
            Self::Reqwest(client, url) => {
                let response = client.post(url).body("order").timeout(TIMEOUT).send().await.ok()?;
                response.error_for_status().ok()?.bytes().await.ok().map(drop)
            }
            Self::Tonic(channel) => {
                HealthClient::new(channel).check(HealthCheckRequest::default()).await.ok().map(drop)
            }
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let _is_installed = tidings::internal::tls::all_algorithms().install_default();
    let kind = std::env::args().nth(1).ok_or("name a client: http, reqwest or tonic")?;
    let registry = Builder::from_env()?.start().await?;
    let mut clients = BTreeMap::new();
    println!("ready");
    // This blocks no task, because `main` has a thread of its own.
    for line in std::io::stdin().lines() {
        let line = line?;
        let service = line.split(' ').next().unwrap_or_default();
        if !clients.contains_key(service) {
            clients.insert(service.to_owned(), FaultsClient::new(&kind, &registry, service)?);
        }
        let client = clients[service].clone();
        tokio::spawn(async move {
            let result = if client.call(&line).await.is_some() { "ok" } else { "failed" };
            println!("done {line} {result}");
        });
    }
    Ok(())
}
