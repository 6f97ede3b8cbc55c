//! gRPC over TLS (tonic): calls with a key go to that key's server, and every call is answered while the servers
//! restart on new ports: `cargo run --example tonic --features tonic`.

use std::error::Error;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, RootCertStore};
use tidings::select::grpc::Channel;
use tidings::{Call, Instance, Registry};
use tokio::net::TcpListener;
use tonic::Request;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Identity, Server, ServerTlsConfig};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

/// The name in the certificate of every server.
const NAME: &str = "health.example";

/// Starts a server with its own member. It serves until the member drains.
async fn serve(name: &str, join: SocketAddr, identity: Identity) -> Result<Registry, Box<dyn Error>> {
    let registry = Registry::builder("demo", name).join([join.to_string()]).start().await?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    registry.register(Instance::new("health", listener.local_addr()?)?).await?.keep();
    // The server offers gRPC's standard health service, so this example needs no .proto file of its own.
    let (reporter, health) = tonic_health::server::health_reporter();
    // Only this server knows its name, so a caller can tell whether it has reached it.
    reporter.set_service_status(name, tonic_health::ServingStatus::Serving).await;
    let server = Server::builder().tls_config(ServerTlsConfig::new().identity(identity))?.add_service(health);
    tokio::spawn(server.serve_with_incoming_shutdown(TcpIncoming::from(listener), registry.gate().closed()));
    Ok(registry)
}

fn pem(label: &str, der: &[u8]) -> String {
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", data_encoding::BASE64.encode(der))
}

fn trusting(certificate: CertificateDer<'static>) -> Result<ClientConfig, Box<dyn Error>> {
    let mut roots = RootCertStore::empty();
    roots.add(certificate)?;
    #[expect(deprecated, reason = "for a post-quantum key exchange, take the provider aws_lc_rs")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok(config.with_root_certificates(roots).with_no_client_auth())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let own = rcgen::generate_simple_self_signed([NAME.to_owned()])?;
    let identity =
        Identity::from_pem(pem("CERTIFICATE", own.cert.der()), pem("PRIVATE KEY", &own.signing_key.serialize_der()));
    let shop = Registry::builder("demo", "shop").start().await?;
    let mut servers = Vec::new();
    for name in ["one", "two"] {
        servers.push(serve(name, shop.local_addr(), identity.clone()).await?);
    }

    let service = shop.service("health").with_deadline(Duration::from_secs(10));
    service.wait_ready(Duration::from_secs(10)).await?;
    let channel = Channel::tls(service, NAME.try_into()?, trusting(own.cert.der().clone())?);
    let mut client = HealthClient::new(channel);
    let mut calls = 0_u32;
    for (n, name) in ["three", "four", "five"].into_iter().enumerate() {
        let new = serve(name, shop.local_addr(), identity.clone()).await?;
        let old = std::mem::replace(&mut servers[n % 2], new);
        let drained = tokio::spawn(async move { old.drain(Duration::from_secs(10)).await });
        let enough = calls + 100;
        while calls < enough || !drained.is_finished() {
            let mut request = Request::new(HealthCheckRequest::default());
            request.extensions_mut().insert(Call::by_key(&calls.to_le_bytes()));
            client.check(request).await?;
            calls += 1;
        }
        assert!(drained.await??.is_clean());
    }
    println!("{calls} calls over TLS while 3 servers were replaced: all answered");

    shop.wait_for_agreement(1.0, Duration::from_secs(10)).await?;
    let mut keys_of_five = 0;
    for key in 0..32 {
        let is_of_five = reaches(&mut client, key, "five").await?;
        for _ in 0..3 {
            assert_eq!(reaches(&mut client, key, "five").await?, is_of_five, "a key stays with its server");
        }
        keys_of_five += usize::from(is_of_five);
    }
    assert!((1..32).contains(&keys_of_five), "both servers have keys");
    shop.leave().await?;
    Ok(())
}

/// Whether a call with this key reaches the server with this name.
async fn reaches(client: &mut HealthClient<Channel>, key: u8, server: &str) -> Result<bool, Box<dyn Error>> {
    let mut request = Request::new(HealthCheckRequest { service: server.to_owned() });
    request.extensions_mut().insert(Call::by_key(&[key]));
    match client.check(request).await {
        Ok(_) => Ok(true),
        Err(status) if status.code() == tonic::Code::NotFound => Ok(false),
        Err(status) => Err(status.into()),
    }
}

#[test]
fn the_example_does_what_it_says() {
    main().expect("no step of it fails");
}
