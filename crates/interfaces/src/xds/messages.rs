//! The messages of xDS, with the fields that this agent uses. Names and numbers are those of Envoy's API, version 3. A
//! `oneof` is written as optional fields, which have the same encoding.

use std::collections::BTreeMap;

use prost::Message;

/// `google.protobuf.Any`.
#[derive(Clone, PartialEq, Message)]
pub struct AnyMessage {
    #[prost(string, tag = "1")]
    pub type_url: String,
    #[prost(bytes = "vec", tag = "2")]
    pub value: Vec<u8>,
}

/// `google.rpc.Status`.
#[derive(Clone, PartialEq, Message)]
pub struct ErrorDetail {
    #[prost(string, tag = "2")]
    pub message: String,
}

/// What a client says about itself. Only its first request must have this.
#[derive(Clone, PartialEq, Message)]
pub struct XdsNode {
    #[prost(message, optional, tag = "3")]
    pub metadata: Option<NodeMetadata>,
    #[prost(string, tag = "6")]
    pub user_agent_name: String,
}

impl XdsNode {
    /// A value of its metadata. One that is no text reads as empty.
    pub(super) fn metadata_text(&self, key: &str) -> Option<&str> {
        Some(&self.metadata.as_ref()?.fields.get(key)?.string_value)
    }
}

/// `google.protobuf.Struct`.
#[derive(Clone, PartialEq, Message)]
pub struct NodeMetadata {
    #[prost(btree_map = "string, message", tag = "1")]
    pub fields: BTreeMap<String, NodeMetadataValue>,
}

/// `google.protobuf.Value`.
#[derive(Clone, PartialEq, Message)]
pub struct NodeMetadataValue {
    #[prost(string, tag = "3")]
    pub string_value: String,
}

#[derive(Clone, PartialEq, Message)]
pub struct DiscoveryRequest {
    #[prost(message, optional, tag = "2")]
    pub node: Option<XdsNode>,
    #[prost(string, repeated, tag = "3")]
    pub resource_names: Vec<String>,
    #[prost(string, tag = "4")]
    pub type_url: String,
    #[prost(string, tag = "5")]
    pub response_nonce: String,
    #[prost(message, optional, tag = "6")]
    pub error_detail: Option<ErrorDetail>,
}

#[derive(Clone, PartialEq, Message)]
pub struct DiscoveryResponse {
    #[prost(string, tag = "1")]
    pub version_info: String,
    #[prost(message, repeated, tag = "2")]
    pub resources: Vec<AnyMessage>,
    #[prost(string, tag = "4")]
    pub type_url: String,
    #[prost(string, tag = "5")]
    pub nonce: String,
}

#[derive(Clone, PartialEq, Message)]
pub struct DeltaDiscoveryRequest {
    #[prost(message, optional, tag = "1")]
    pub node: Option<XdsNode>,
    #[prost(string, tag = "2")]
    pub type_url: String,
    #[prost(string, repeated, tag = "3")]
    pub resource_names_subscribe: Vec<String>,
    #[prost(string, repeated, tag = "4")]
    pub resource_names_unsubscribe: Vec<String>,
    #[prost(btree_map = "string, string", tag = "5")]
    pub initial_resource_versions: BTreeMap<String, String>,
    #[prost(message, optional, tag = "7")]
    pub error_detail: Option<ErrorDetail>,
}

#[derive(Clone, PartialEq, Message)]
pub struct DeltaDiscoveryResponse {
    #[prost(message, repeated, tag = "2")]
    pub resources: Vec<Resource>,
    #[prost(string, tag = "4")]
    pub type_url: String,
    #[prost(string, tag = "5")]
    pub nonce: String,
    #[prost(string, repeated, tag = "6")]
    pub removed_resources: Vec<String>,
}

#[derive(Clone, PartialEq, Message)]
pub struct Resource {
    #[prost(string, tag = "1")]
    pub version: String,
    #[prost(message, optional, tag = "2")]
    pub resource: Option<AnyMessage>,
    #[prost(string, tag = "3")]
    pub name: String,
}

#[derive(Clone, PartialEq, Message)]
pub struct ConfigSource {
    #[prost(message, optional, tag = "3")]
    pub ads: Option<()>,
    /// 2 is version 3.
    #[prost(int32, tag = "6")]
    pub resource_api_version: i32,
}

#[derive(Clone, PartialEq, Message)]
pub struct Listener {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, optional, tag = "19")]
    pub api_listener: Option<ApiListener>,
}

#[derive(Clone, PartialEq, Message)]
pub struct ApiListener {
    #[prost(message, optional, tag = "1")]
    pub api_listener: Option<AnyMessage>,
}

#[derive(Clone, PartialEq, Message)]
pub struct HttpConnectionManager {
    #[prost(message, optional, tag = "3")]
    pub rds: Option<Rds>,
    #[prost(message, repeated, tag = "5")]
    pub http_filters: Vec<HttpFilter>,
}

#[derive(Clone, PartialEq, Message)]
pub struct Rds {
    #[prost(message, optional, tag = "1")]
    pub config_source: Option<ConfigSource>,
    #[prost(string, tag = "2")]
    pub route_config_name: String,
}

#[derive(Clone, PartialEq, Message)]
pub struct HttpFilter {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, optional, tag = "4")]
    pub typed_config: Option<AnyMessage>,
}

#[derive(Clone, PartialEq, Message)]
pub struct RouteConfiguration {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, repeated, tag = "2")]
    pub virtual_hosts: Vec<VirtualHost>,
}

#[derive(Clone, PartialEq, Message)]
pub struct VirtualHost {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, repeated, tag = "2")]
    pub domains: Vec<String>,
    #[prost(message, repeated, tag = "3")]
    pub routes: Vec<Route>,
}

#[derive(Clone, PartialEq, Message)]
pub struct Route {
    #[prost(message, optional, tag = "1")]
    pub matches: Option<RouteMatch>,
    #[prost(message, optional, tag = "2")]
    pub route: Option<RouteAction>,
}

#[derive(Clone, PartialEq, Message)]
pub struct RouteMatch {
    #[prost(string, optional, tag = "1")]
    pub prefix: Option<String>,
}

#[derive(Clone, PartialEq, Message)]
pub struct RouteAction {
    #[prost(string, tag = "1")]
    pub cluster: String,
    /// An empty message is no limit.
    #[prost(message, optional, tag = "8")]
    pub timeout: Option<()>,
}

#[derive(Clone, PartialEq, Message)]
pub struct XdsCluster {
    #[prost(string, tag = "1")]
    pub name: String,
    /// 3 is EDS.
    #[prost(int32, tag = "2")]
    pub discovery_type: i32,
    #[prost(message, optional, tag = "3")]
    pub eds_cluster_config: Option<EdsClusterConfig>,
    /// 0 is round robin, and 1 least request.
    #[prost(int32, tag = "6")]
    pub lb_policy: i32,
    #[prost(message, optional, tag = "10")]
    pub circuit_breakers: Option<CircuitBreakers>,
    #[prost(message, optional, tag = "19")]
    pub outlier_detection: Option<OutlierDetection>,
    #[prost(message, optional, tag = "27")]
    pub common_lb_config: Option<CommonLbConfig>,
    #[prost(message, optional, tag = "30")]
    pub upstream_connection_options: Option<UpstreamConnectionOptions>,
    #[prost(btree_map = "string, message", tag = "36")]
    pub typed_extension_protocol_options: BTreeMap<String, AnyMessage>,
    /// Replaces `lb_policy` in the clients that know it.
    #[prost(message, optional, tag = "41")]
    pub load_balancing_policy: Option<LoadBalancingPolicy>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub struct OutlierDetection {
    #[prost(message, optional, tag = "2")]
    pub interval: Option<XdsDuration>,
    #[prost(message, optional, tag = "4")]
    pub max_ejection_percent: Option<u32>,
    #[prost(message, optional, tag = "6")]
    pub enforcing_success_rate: Option<u32>,
    #[prost(message, optional, tag = "17")]
    pub enforcing_failure_percentage: Option<u32>,
    #[prost(message, optional, tag = "19")]
    pub failure_percentage_minimum_hosts: Option<u32>,
    #[prost(message, optional, tag = "20")]
    pub failure_percentage_request_volume: Option<u32>,
}

/// `google.protobuf.Duration`.
#[derive(Clone, Copy, PartialEq, Message)]
pub struct XdsDuration {
    #[prost(int64, tag = "1")]
    pub seconds: i64,
}

/// A client takes the first policy that it supports.
#[derive(Clone, PartialEq, Message)]
pub struct LoadBalancingPolicy {
    #[prost(message, repeated, tag = "1")]
    pub policies: Vec<OfferedPolicy>,
}

#[derive(Clone, PartialEq, Message)]
pub struct OfferedPolicy {
    #[prost(message, optional, tag = "4")]
    pub typed_extension_config: Option<TypedExtensionConfig>,
}

#[derive(Clone, PartialEq, Message)]
pub struct TypedExtensionConfig {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, optional, tag = "2")]
    pub typed_config: Option<AnyMessage>,
}

#[derive(Clone, PartialEq, Message)]
pub struct WrrLocality {
    #[prost(message, optional, tag = "1")]
    pub endpoint_picking_policy: Option<LoadBalancingPolicy>,
}

#[derive(Clone, PartialEq, Message)]
pub struct LeastRequestPolicy {
    #[prost(message, optional, tag = "1")]
    pub choice_count: Option<u32>,
}

#[derive(Clone, PartialEq, Message)]
pub struct CircuitBreakers {
    #[prost(message, repeated, tag = "1")]
    pub thresholds: Vec<CircuitThresholds>,
}

#[derive(Clone, PartialEq, Message)]
pub struct CircuitThresholds {
    #[prost(message, optional, tag = "2")]
    pub max_connections: Option<u32>,
    #[prost(message, optional, tag = "3")]
    pub max_pending_requests: Option<u32>,
    #[prost(message, optional, tag = "4")]
    pub max_requests: Option<u32>,
}

#[derive(Clone, PartialEq, Message)]
pub struct UpstreamConnectionOptions {
    #[prost(message, optional, tag = "1")]
    pub tcp_keepalive: Option<XdsTcpKeepalive>,
}

/// The times are in seconds.
#[derive(Clone, PartialEq, Message)]
pub struct XdsTcpKeepalive {
    #[prost(message, optional, tag = "1")]
    pub keepalive_probes: Option<u32>,
    #[prost(message, optional, tag = "2")]
    pub keepalive_time: Option<u32>,
    #[prost(message, optional, tag = "3")]
    pub keepalive_interval: Option<u32>,
}

#[derive(Clone, PartialEq, Message)]
pub struct EdsClusterConfig {
    #[prost(message, optional, tag = "1")]
    pub eds_config: Option<ConfigSource>,
}

#[derive(Clone, PartialEq, Message)]
pub struct CommonLbConfig {
    /// An empty message is 0 %.
    #[prost(message, optional, tag = "1")]
    pub healthy_panic_threshold: Option<()>,
}

#[derive(Clone, PartialEq, Message)]
pub struct HttpProtocolOptions {
    #[prost(message, optional, tag = "4")]
    pub use_downstream_protocol_config: Option<UseDownstreamHttpConfig>,
}

#[derive(Clone, PartialEq, Message)]
pub struct UseDownstreamHttpConfig {
    #[prost(message, optional, tag = "1")]
    pub http_protocol_options: Option<()>,
    #[prost(message, optional, tag = "2")]
    pub http2_protocol_options: Option<()>,
}

#[derive(Clone, PartialEq, Message)]
pub struct ClusterLoadAssignment {
    #[prost(string, tag = "1")]
    pub cluster_name: String,
    #[prost(message, repeated, tag = "2")]
    pub endpoints: Vec<LocalityLbEndpoints>,
    #[prost(message, optional, tag = "4")]
    pub policy: Option<AssignmentPolicy>,
}

#[derive(Clone, PartialEq, Message)]
pub struct AssignmentPolicy {
    /// In percent. A priority keeps all calls while its healthy share, times this, is at least 1.
    #[prost(message, optional, tag = "3")]
    pub overprovisioning_factor: Option<u32>,
}

#[derive(Clone, PartialEq, Message)]
pub struct LocalityLbEndpoints {
    #[prost(message, optional, tag = "1")]
    pub locality: Option<XdsLocality>,
    #[prost(message, repeated, tag = "2")]
    pub lb_endpoints: Vec<LbEndpoint>,
    #[prost(message, optional, tag = "3")]
    pub load_balancing_weight: Option<u32>,
    #[prost(uint32, tag = "5")]
    pub priority: u32,
}

#[derive(Clone, PartialEq, Message)]
pub struct XdsLocality {
    #[prost(string, tag = "1")]
    pub region: String,
    #[prost(string, tag = "2")]
    pub zone: String,
}

#[derive(Clone, PartialEq, Message)]
pub struct LbEndpoint {
    #[prost(message, optional, tag = "1")]
    pub endpoint: Option<XdsEndpoint>,
    /// 1 is healthy, 2 unhealthy, 3 draining.
    #[prost(int32, tag = "2")]
    pub health_status: i32,
    #[prost(message, optional, tag = "4")]
    pub load_balancing_weight: Option<u32>,
}

#[derive(Clone, PartialEq, Message)]
pub struct XdsEndpoint {
    #[prost(message, optional, tag = "1")]
    pub address: Option<XdsAddress>,
}

#[derive(Clone, PartialEq, Message)]
pub struct XdsAddress {
    #[prost(message, optional, tag = "1")]
    pub socket_address: Option<XdsSocketAddress>,
}

#[derive(Clone, PartialEq, Message)]
pub struct XdsSocketAddress {
    #[prost(string, tag = "2")]
    pub address: String,
    #[prost(uint32, tag = "3")]
    pub port_value: u32,
}

/// Wraps a message together with the name of its type.
pub(super) fn extension(type_name: &str, message: &impl Message) -> AnyMessage {
    AnyMessage { type_url: format!("type.googleapis.com/{type_name}"), value: message.encode_to_vec() }
}
