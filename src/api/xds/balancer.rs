//! How a client of xDS spreads its calls. It asks for that in the metadata of its node.

use std::borrow::Cow;

use prost::Message;

use super::messages::{
    LeastRequestPolicy, LoadBalancingPolicy, OfferedPolicy, TypedExtensionConfig, WrrLocality, XdsNode, extension,
};

pub(super) const BALANCER_KEY: &str = "tidings_balancer";
pub(super) const LEAST_REQUEST: &str = "least_request";
const ROUND_ROBIN: &str = "round_robin";

/// gRPC may draw an instance repeatedly. So with its default of two draws, one hung instance of two would still get a
/// quarter of the calls.
const DRAWS: u32 = 3;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) enum XdsBalancer {
    #[default]
    RoundRobin,
    GrpcLeastRequest,
    EnvoyLeastRequest,
}

impl XdsBalancer {
    pub(super) fn asked_by(node: &XdsNode) -> Result<Self, String> {
        match node.metadata_text(BALANCER_KEY) {
            None | Some(ROUND_ROBIN) => Ok(Self::RoundRobin),
            Some(LEAST_REQUEST) if node.user_agent_name == "envoy" => Ok(Self::EnvoyLeastRequest),
            Some(LEAST_REQUEST) => Ok(Self::GrpcLeastRequest),
            Some(other) => Err(format!(
                "{BALANCER_KEY} in the node's metadata must be {LEAST_REQUEST} or {ROUND_ROBIN}, not \"{other:.64}\""
            )),
        }
    }

    /// The name of an instance's locality. gRPC follows weights only between localities, and compares open calls only
    /// within one. So for both to work, a locality is all instances with the same weight.
    pub(super) fn locality(self, zone: &str, weight: u32) -> Cow<'_, str> {
        if self == Self::GrpcLeastRequest { format!("weight-{weight}").into() } else { zone.into() }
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
