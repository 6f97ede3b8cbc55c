//! Weights keep their ratio in every interface, also if one is a fraction from Nacos.

use hickory_proto::rr::{RData, RecordType};
use serde_json::{Value, json};
use tidings::Instance;

use super::interfaces::Interfaces;
use crate::other_registries::*;
use crate::template::shipped;

fn sorted(numbers: impl IntoIterator<Item = u64>) -> Vec<u64> {
    let mut numbers: Vec<_> = numbers.into_iter().collect();
    numbers.sort_unstable();
    numbers
}

fn each(list: &Value, pointer: &str) -> Vec<u64> {
    let number = |value: &Value| value.as_u64().or_else(|| value.as_str()?.parse().ok()).unwrap();
    sorted(list.as_array().unwrap().iter().map(|row| number(row.pointer(pointer).unwrap())))
}

/// The number after each `marker`.
fn after(text: &str, marker: &str) -> Vec<u64> {
    sorted(text.split(marker).skip(1).map(|rest| rest.split([' ', ';']).next().unwrap().parse().unwrap()))
}

/// The weights of the localities, which are all that gRPC follows.
async fn in_grpc(agent: &Agent) -> Vec<u64> {
    let mut request = DiscoveryRequest { type_url: ResourceType::Endpoints.url().into(), ..Default::default() };
    request.resource_names.push("web".into());
    request.node.get_or_insert_default().user_agent_name = "gRPC Go".into();
    let requests = tokio_stream::once(request).chain(tokio_stream::pending());
    let mut responses = agent.stream::<_, DiscoveryResponse>(ADS, requests).await.unwrap();
    let assignment = ClusterLoadAssignment::decode(&*next(&mut responses).await.resources[0].value).unwrap();
    sorted(assignment.endpoints.iter().map(|locality| locality.load_balancing_weight.unwrap().into()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_fraction_scales_the_whole_service_and_each_client_reads_back_its_own_weight() {
    let all = Interfaces::of(agent("a", &[]).await);
    let (agent, http) = (&all.agent, all.agent.http.addr().to_string());
    soon(agent.registry.register(Instance::on_port("web", 3).unwrap().with_weight(2))).await.unwrap().keep();
    for (port, weight) in [(1, 0.9), (2, 0.1)] {
        agent.nacos("POST", &format!("ns/instance?serviceName=web&ip=10.0.0.1&port={port}&weight={weight}")).await;
    }
    let (scaled, v2) = (vec![1, 9, 20], all.get("/v2/services/web"));
    assert_eq!(each(&v2["instances"], "/scaled_weight"), scaled);
    assert_eq!(each(&v2["instances"], "/record/weight"), [1, 1, 2]);
    assert_eq!(each(&all.get("/v1/health/service/web"), "/Service/Weights/Passing"), scaled);
    assert_eq!(each(&all.get("/v1/catalog/service/web"), "/ServiceWeights/Passing"), scaled);
    assert_eq!(each(&agent.in_eureka("apps", "metadata").into(), "/tidings-weight"), scaled);
    assert_eq!(in_grpc(agent).await, scaled);
    assert_eq!(after(&shipped(&http, "nginx.conf.j2"), " weight="), scaled);
    assert_eq!(after(&shipped(&http, "haproxy.cfg.j2"), " weight "), scaled);
    let srv = |data: &RData| if let RData::SRV(srv) = data { Some(u64::from(srv.weight) / 256) } else { None };
    assert_eq!(
        sorted(all.resolve("web", RecordType::SRV).await.answers.iter().filter_map(|one| srv(&one.data))),
        scaled
    );
    let candidates = agent.registry.service("web").picker().candidates().unwrap();
    assert_eq!(sorted(candidates.iter().map(|one| one.weight().into())), scaled);
    let mut in_nacos = agent.nacos_hosts("serviceName=web").await;
    in_nacos.sort_by_key(|host| host["port"].as_u64());
    assert_eq!(json!(in_nacos.iter().map(|host| &host["weight"]).collect::<Vec<_>>()), json!([0.9, 0.1, 2.0]));

    for port in [1, 2] {
        agent.nacos("DELETE", &format!("ns/instance?serviceName=web&ip=10.0.0.1&port={port}")).await;
    }
    assert_eq!(each(&all.get("/v1/health/service/web"), "/Service/Weights/Passing"), [2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn weights_beyond_the_range_of_a_proxy_keep_their_ratio() {
    let agent = agent("a", &[]).await;
    for (port, weight) in [(81, 9_000), (82, 1_000), (83, 1), (84, 0)] {
        soon(agent.registry.register(Instance::on_port("web", port).unwrap().with_weight(weight)))
            .await
            .unwrap()
            .keep();
    }
    let http = agent.http.addr().to_string();
    assert_eq!(after(&shipped(&http, "haproxy.cfg.j2"), " weight "), [0, 1, 28, 256]);
    let caddy = shipped(&http, "Caddyfile.j2");
    assert_eq!([":81 ", ":82 ", ":83 ", ":84 "].map(|port| caddy.matches(port).count()), [100, 11, 1, 0], "{caddy}");
}
