//! No interface shows a wildcard as the address of an instance: it stands for the address of the member.
#![cfg(all(target_os = "linux", feature = "eureka"))]

use crate::support::process::Process;
use crate::support::request::request;
use serde_json::{Value, json};

/// Every way to register without a host or with a wildcard. Each instance has the port 80.
fn registrations() -> Vec<(&'static str, &'static str, Value)> {
    let eureka = json!({"instance": {"hostName": "0.0.0.0", "instanceId": "e", "app": "WEB", "port": {"$": 80}}});
    let further = json!({"wan": {"host": "0.0.0.0", "port": 80}});
    vec![
        ("PUT", "/v1/agent/service/register", json!({"Name": "web", "ID": "a", "Port": 80})),
        ("PUT", "/v1/agent/service/register", json!({"Name": "web", "ID": "b", "Address": "0.0.0.0", "Port": 80})),
        ("PUT", "/v2/registrations/c", json!({"service": "web", "address": {"port": 80}, "addresses": further})),
        ("PUT", "/v2/registrations/d", json!({"service": "web", "address": {"host": "::", "port": 80}})),
        ("POST", "/eureka/apps/WEB", eureka),
    ]
}

fn get(http: &str, path: &str) -> String {
    request(http, "GET", path, "", &Value::Null).expect("a response").1
}

#[test]
fn a_wildcard_is_the_address_of_the_member_also_after_its_data_directory_has_moved() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let data = dir.path().to_str().expect("text");
    for (host, other) in [("127.0.0.5", "127.0.0.6"), ("127.0.0.6", "127.0.0.5")] {
        let bind = format!("{host}:0");
        let options = ["--bind", &bind, "--data-dir", data, "--eureka", "--service", "name=web,addr=:80"];
        let (_agent, http) = Process::agent("a", &options);
        if host == "127.0.0.5" {
            for (method, path, body) in registrations() {
                let (status, answer) = request(&http, method, path, "", &body).expect("a response");
                assert!(status < 300, "{path}: {answer}");
            }
            let saved = std::fs::read_to_string(dir.path().join("services.jsonl")).expect("it is saved");
            assert!(!saved.contains("\"host\":\"0.0.0.0\""), "a row has the published address: {saved}");
        }
        let web: Value = serde_json::from_str(&get(&http, "/v2/services/web")).expect("JSON");
        let hosts = web["instances"].as_array().expect("a list").iter().map(|one| &one["record"]["address"]["host"]);
        assert_eq!(hosts.collect::<Vec<_>>(), [host; 6]);
        for path in ["/v1/agent/services", "/v1/catalog/service/web", "/v1/sd/prometheus", "/eureka/apps"] {
            let answer = get(&http, path);
            // The private metadata of a client of Eureka keeps what that client has sent.
            let is_wrong =
                |wrong: &str| answer.contains(&format!(":\"{wrong}\"")) || answer.contains(&format!("\"{wrong}:80\""));
            assert!(answer.contains(host) && !["0.0.0.0", "::", other].into_iter().any(is_wrong), "{path}: {answer}");
        }
    }
}
