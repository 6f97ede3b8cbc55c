//! Streams of xDS.

use tidings_agent::http::xds::messages::{RouteConfiguration, XdsCluster};

use crate::other_registries::*;

#[tokio::test]
async fn xds_pushes_a_new_instance_and_ends_with_the_agent() {
    let a = agent("a", &[]).await;
    let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec!["web".into()]);
    let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
    let mut responses = a.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await.unwrap();
    for zones in [0, 1] {
        let assignment = ClusterLoadAssignment::decode(&*next(&mut responses).await.resources[0].value).unwrap();
        assert_eq!(assignment.endpoints.len(), zones);
        a.put("web/1", "10.0.0.1:80", a.grant(60).await).await.unwrap();
    }
    a.http.close().await;
    assert_refused(soon(responses.message()).await, "shutting down");
}

#[tokio::test]
async fn xds_limits_neither_the_time_nor_the_number_of_calls() {
    let a = agent("a", &[]).await;
    a.put("web/1", "10.0.0.1:80", 0).await.unwrap();
    let resource = async |kind: ResourceType, name: &str| {
        let (type_url, resource_names) = (kind.url().into(), vec![name.into()]);
        let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
        let responses = a.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await;
        next(&mut responses.unwrap()).await.resources.remove(0).value
    };
    for name in ["web", "/services"] {
        let routes = RouteConfiguration::decode(&*resource(ResourceType::Routes, name).await).unwrap();
        assert_eq!(routes.virtual_hosts[0].routes[0].route.as_ref().unwrap().timeout, Some(()), "{name}");
    }
    let cluster = XdsCluster::decode(&*resource(ResourceType::Cluster, "web").await).unwrap();
    assert!(cluster.circuit_breakers.unwrap().thresholds[0].max_requests > Some(1_000_000));
    assert!(cluster.upstream_connection_options.unwrap().tcp_keepalive.is_some());
}

#[tokio::test]
async fn xds_with_an_authority_refuses_even_a_local_client_without_a_certificate() {
    let a = agent_with(|config| config.apis.xds_client_authority = Some("ca.pem".into())).await;
    assert_refused(a.stream::<_, ()>(ADS, tokio_stream::once(())).await, "client certificate");
}

#[tokio::test]
async fn unfinished_messages_share_a_limit_at_which_the_oldest_gives_way() {
    use tidings_agent::http::{BODIES_BYTES_MAX, BODY_BYTES_MAX};
    use tower::ServiceExt as _;
    let a = agent("a", &[]).await;
    let mut unfinished = vec![0; BODY_BYTES_MAX];
    unfinished[1..5].copy_from_slice(&(BODY_BYTES_MAX as u32).to_be_bytes());
    let unfinished = bytes::Bytes::from(unfinished);
    let mut responses = tokio::task::JoinSet::new();
    for _ in 0..=BODIES_BYTES_MAX / BODY_BYTES_MAX as u64 + 1 {
        let frames = tokio_stream::once(Ok::<_, Status>(unfinished.clone())).chain(tokio_stream::pending());
        let request = http::Request::post(ADS).header("content-type", "application/grpc");
        let request = request.body(tonic::body::Body::new(axum::body::Body::from_stream(frames))).unwrap();
        let response = soon(a.channel.clone().oneshot(request)).await.unwrap();
        responses.spawn(http_body_util::BodyExt::collect(response.into_body()));
    }
    let ended = soon(responses.join_next()).await.unwrap().unwrap().unwrap();
    let status = Status::from_header_map(ended.trailers().unwrap()).unwrap();
    assert_eq!(status.code(), Code::Unavailable);
    assert!(status.message().contains("limit of 67108864 bytes"), "{status}");
    // This request takes several frames, so it needs room too.
    let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec!["web".into(); 10_000]);
    let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
    next(&mut a.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await.unwrap()).await;
}
