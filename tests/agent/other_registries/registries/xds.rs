//! Streams of xDS.

use std::net::SocketAddr;

use tidings::Instance;
use tidings_interfaces::xds::messages::{NodeMetadata, NodeMetadataValue, RouteConfiguration, XdsCluster, XdsNode};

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
async fn a_tilde_separates_the_namespace_unless_the_name_has_a_slash() {
    let a = agent("a", &[]).await;
    let at = |service: &str, host: u8| Instance::new(service, SocketAddr::from(([10, 0, 0, host], 80))).unwrap();
    a.registry.register(at("web", 1).with_namespace("test")).await.unwrap().keep();
    a.registry.register(at("web~test", 2)).await.unwrap().keep();
    for (name, address) in [("web~test", "10.0.0.1"), ("web/test", "10.0.0.1"), ("web~test/", "10.0.0.2")] {
        let (type_url, resource_names) = (ResourceType::Endpoints.url().into(), vec![name.into()]);
        let request = tokio_stream::once(DiscoveryRequest { type_url, resource_names, ..Default::default() });
        let responses = a.stream::<_, DiscoveryResponse>(ADS, request.chain(tokio_stream::pending())).await;
        let encoded = next(&mut responses.unwrap()).await.resources.remove(0).value;
        let text = String::from_utf8_lossy(&encoded);
        assert!(text.contains(address) && text.matches("10.0.0.").count() == 1, "{name}: {text:?}");
    }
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

fn node_with(user_agent: &str, key: &str, value: &str) -> XdsNode {
    let fields = [(key.to_owned(), NodeMetadataValue { string_value: value.to_owned() })].into();
    XdsNode { metadata: Some(NodeMetadata { fields }), user_agent_name: user_agent.to_owned() }
}

async fn web_for<M: Message + Default>(channel: &Channel, kind: ResourceType, node: XdsNode) -> Result<M, Status> {
    let request = DiscoveryRequest {
        node: Some(node),
        type_url: kind.url().into(),
        resource_names: vec!["web".into()],
        ..Default::default()
    };
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let mut responses = stream_at::<_, DiscoveryResponse>(channel, "", ADS, requests).await?;
    Ok(M::decode(&*soon(responses.message()).await?.unwrap().resources[0].value).unwrap())
}

#[tokio::test]
async fn only_a_client_that_asks_gets_least_request() {
    let a = agent("a", &[]).await;
    let mut registrations = Vec::new();
    for (port, zone, weight) in [(1, "x", 1), (2, "y", 1), (3, "y", 5)] {
        let instance = tidings::Instance::new("web", SocketAddr::from(([10, 0, 0, 1], port))).unwrap();
        registrations.push(a.registry.register(instance.with_zone(zone).with_weight(weight)).await.unwrap());
    }
    for (node, policies, weights) in [
        (XdsNode::default(), (0, false), [1, 6]),
        (node_with("gRPC Go", "tidings_balancer", "least_request"), (0, true), [2, 5]),
        (node_with("envoy", "tidings_balancer", "least_request"), (1, false), [1, 6]),
    ] {
        let cluster: XdsCluster = web_for(&a.channel, ResourceType::Cluster, node.clone()).await.unwrap();
        assert_eq!((cluster.lb_policy, cluster.load_balancing_policy.is_some()), policies);
        assert_eq!(cluster.outlier_detection.is_some(), node.user_agent_name == "gRPC Go");
        let assignment: ClusterLoadAssignment = web_for(&a.channel, ResourceType::Endpoints, node).await.unwrap();
        let found: Vec<_> = assignment.endpoints.iter().filter_map(|one| one.load_balancing_weight).collect();
        assert_eq!(found, weights);
    }
    let misspelt = node_with("envoy", "tidings_balancer", "least");
    assert_refused(web_for::<()>(&a.channel, ResourceType::Cluster, misspelt).await, "must be least_request or");
}

#[tokio::test]
async fn a_grpc_client_may_eject_only_while_it_has_a_second_instance() {
    let a = agent("a", &[]).await;
    let web = |port| tidings::Instance::new("web", SocketAddr::from(([10, 0, 0, 1], port))).unwrap();
    let _first = a.registry.register(web(1)).await.unwrap();
    let request = DiscoveryRequest {
        node: Some(node_with("gRPC Java", "", "")),
        type_url: ResourceType::Cluster.url().into(),
        resource_names: vec!["web".into()],
        ..Default::default()
    };
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let mut responses = a.stream::<_, DiscoveryResponse>(ADS, requests).await.unwrap();
    let mut may_eject = async || {
        XdsCluster::decode(&*next(&mut responses).await.resources[0].value).unwrap().outlier_detection.is_some()
    };
    assert!(!may_eject().await);
    let second = a.registry.register(web(2)).await.unwrap();
    assert!(may_eject().await);
    drop(second);
    assert!(!may_eject().await);
}

#[tokio::test]
async fn xds_at_the_port_of_a_program_needs_its_token() {
    let a = agent("a", &[]).await;
    let port = tidings_interfaces::ProgramPort::open().unwrap();
    let channel = Channel::from_shared(port.url()).unwrap().connect_lazy();
    let own = node_with("", "tidings_token", port.token());
    tokio::spawn(port.serve(a.services.clone(), Vec::new()));
    for stranger in [XdsNode::default(), node_with("", "tidings_token", ""), node_with("", "tidings_token", "wrong")] {
        assert_refused(web_for::<()>(&channel, ResourceType::Cluster, stranger).await, "TIDINGS_INSTANCE_TOKEN");
    }
    assert_eq!(web_for::<XdsCluster>(&channel, ResourceType::Cluster, own).await.unwrap().name, "web");
}

#[tokio::test]
async fn xds_with_an_authority_refuses_even_a_local_client_without_a_certificate() {
    let a = agent_with(|config| config.apis.xds_client_authority = Some("ca.pem".into())).await;
    assert_refused(a.stream::<_, ()>(ADS, tokio_stream::once(())).await, "client certificate");
}

#[tokio::test]
async fn unfinished_messages_share_a_limit_at_which_the_oldest_gives_way() {
    use tidings_agent_runtime::http::request_json::BODY_BYTES_MAX;
    use tidings_agent_runtime::http::unfinished::BODIES_BYTES_MAX;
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
