//! Runs a gRPC check, which calls `grpc.health.v1.Health/Check`. SERVING is passing, and every other status is
//! critical.

use std::io;

use hyper_util::rt::TokioIo;
use tonic::transport::{Channel, Endpoint, Uri};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use super::{NotRun, RunError};
use crate::checks::{CheckOutcome, GrpcCheck};

pub(super) async fn probe(grpc: &GrpcCheck) -> Result<CheckOutcome, NotRun> {
    let service = if grpc.service.is_empty() { "the server" } else { &grpc.service };
    match ask(grpc).await {
        Ok(ServingStatus::Serving) => Ok(CheckOutcome::passing(format!("gRPC {}: {service} is SERVING", grpc.addr))),
        Ok(status) => Ok(CheckOutcome::critical(format!("gRPC {}: {service} is {}", grpc.addr, status.as_str_name()))),
        Err(fault) => fault.outcome(&format!("gRPC {}", grpc.addr)),
    }
}

async fn ask(grpc: &GrpcCheck) -> Result<ServingStatus, RunError> {
    let channel = connect(grpc).await?;
    let request = HealthCheckRequest { service: grpc.service.clone() };
    let answer = HealthClient::new(channel).check(request).await;
    let answer = answer.map_err(|status| format!("{:?}: {}", status.code(), status.message()))?;
    Ok(answer.into_inner().status())
}

async fn connect(grpc: &GrpcCheck) -> Result<Channel, RunError> {
    let scheme = if grpc.tls.is_some() { "https" } else { "http" };
    let origin = format!("{scheme}://{}", grpc.addr).parse::<Uri>().map_err(|error| error.to_string())?;
    // The scheme is always `http`, because the connector below adds TLS itself.
    let endpoint = Endpoint::from_shared(format!("http://{}", grpc.addr)).map_err(|error| error.to_string())?;
    let address = grpc.addr.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let (host, port) = address.ok_or("the address is not HOST:PORT")?;
    let mut stream = Some(super::connect(host, port, grpc.tls.as_ref(), b"h2").await?);
    // tonic asks again only if it loses the connection before the call.
    let connector = tower::service_fn(move |_: Uri| {
        std::future::ready(stream.take().map(TokioIo::new).ok_or_else(|| io::Error::other("the connection was closed")))
    });
    endpoint.origin(origin).connect_with_connector(connector).await.map_err(|error| cause(&error))
}

/// Returns the innermost cause of an error. The outer errors say only that it is a transport error.
fn cause(error: &(dyn std::error::Error + 'static)) -> RunError {
    let causes = || std::iter::successors(Some(error), |error| error.source());
    match causes().find_map(|cause| cause.downcast_ref::<io::Error>()) {
        Some(error) => RunError::of(error),
        None => RunError::Remote(causes().last().map_or_else(String::new, ToString::to_string)),
    }
}
