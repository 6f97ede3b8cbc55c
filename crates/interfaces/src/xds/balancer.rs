//! How a client of xDS spreads its calls. It asks for that in the metadata of its node.

use std::borrow::Cow;

use prost::Message;
use tidings_core::records::Instance;

use super::messages::{
    LeastRequestPolicy, LoadBalancingPolicy, OfferedPolicy, OutlierDetection, TypedExtensionConfig, WrrLocality,
    XdsDuration, XdsNode, extension,
};

pub(super) const BALANCER_KEY: &str = "tidings_balancer";
pub(super) const LEAST_REQUEST: &str = "least_request";
const ROUND_ROBIN: &str = "round_robin";

/// gRPC may draw an instance repeatedly. So with its default of two draws, one hung instance of two would still get a
/// quarter of the calls.
const DRAWS: u32 = 3;

/// The library's ejection, as far as gRPC's proposal A50 can state it: five calls, and 30 % of the instances. By its
/// defaults, more than 85 % of the calls must fail, and the first ejection lasts 30 s.
pub(super) const OUTLIER_DETECTION: OutlierDetection = OutlierDetection {
    // gRPC sends no single probe, so a broken instance gets calls for this long after each ejection.
    interval: Some(XdsDuration { seconds: 2 }),
    max_ejection_percent: Some(30),
    // gRPC counts every status but OK, so a slightly lower rate of success shows no fault.
    enforcing_success_rate: Some(0),
    enforcing_failure_percentage: Some(100),
    // Clients count only the instances with enough calls, and a broken one may attract nearly all.
    failure_percentage_minimum_hosts: Some(1),
    failure_percentage_request_volume: Some(5),
};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) enum XdsBalancer {
    #[default]
    RoundRobin,
    GrpcRoundRobin,
    GrpcLeastRequest,
    EnvoyLeastRequest,
}

impl XdsBalancer {
    pub(super) fn asked_by(node: &XdsNode) -> Result<Self, String> {
        match node.metadata_text(BALANCER_KEY) {
            None | Some(ROUND_ROBIN) if node.user_agent_name.starts_with("gRPC") => Ok(Self::GrpcRoundRobin),
            None | Some(ROUND_ROBIN) => Ok(Self::RoundRobin),
            Some(LEAST_REQUEST) if node.user_agent_name == "envoy" => Ok(Self::EnvoyLeastRequest),
            Some(LEAST_REQUEST) => Ok(Self::GrpcLeastRequest),
            Some(other) => Err(format!(
                "{BALANCER_KEY} in the node's metadata must be {LEAST_REQUEST} or {ROUND_ROBIN}, not \"{other:.64}\""
            )),
        }
    }

    /// Whether the client gets [`OUTLIER_DETECTION`]. Least request alone prefers an instance that fails fast.
    pub(super) const fn ejects(self) -> bool {
        matches!(self, Self::GrpcRoundRobin | Self::GrpcLeastRequest)
    }

    /// The name of an instance's locality. gRPC follows weights only between localities, so each has one weight. It
    /// compares open calls only within a locality, so for least request, zones are not told apart.
    pub(super) fn locality(self, zone: &str, weight: u32) -> Cow<'_, str> {
        match self {
            Self::GrpcLeastRequest => format!("weight-{weight}").into(),
            Self::GrpcRoundRobin if weight != Instance::WEIGHT_DEFAULT => format!("{zone}/weight-{weight}").into(),
            _ => zone.into(),
        }
    }

    /// A gRPC client would reject the whole cluster for a value that it does not support.
    pub(super) fn lb_policy(self) -> i32 {
        (self == Self::EnvoyLeastRequest).into()
    }

    pub(super) fn load_balancing_policy(self) -> Option<LoadBalancingPolicy> {
        (self == Self::GrpcLeastRequest).then(|| {
            let policies = vec![
                offered(LEAST_REQUEST, "LeastRequest", &LeastRequestPolicy { choice_count: Some(DRAWS) }),
                offered(ROUND_ROBIN, "RoundRobin", &()),
            ];
            let by_locality = WrrLocality { endpoint_picking_policy: Some(LoadBalancingPolicy { policies }) };
            LoadBalancingPolicy { policies: vec![offered("wrr_locality", "WrrLocality", &by_locality)] }
        })
    }
}

fn offered(name: &str, type_name: &str, config: &impl Message) -> OfferedPolicy {
    let typed_config =
        Some(extension(&format!("envoy.extensions.load_balancing_policies.{name}.v3.{type_name}"), config));
    OfferedPolicy { typed_extension_config: Some(TypedExtensionConfig { name: name.to_owned(), typed_config }) }
}
