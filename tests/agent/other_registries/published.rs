//! What a member publishes about its instance: each kind of owner against each kind of change and a new registration.

use std::fmt::Write as _;

use super::*;
use crate::support::PATIENCE;

/// Each instance begins with `register 1`, where the number is the weight that its program states. An operator at
/// another agent takes the other steps. A cell has the weight, and the status unless the instance passes. `*` stands
/// for the metadata that marks an operator's weight, which no shared instance has.
const TABLE: &str = "\
steps                            | library       | client        | catalog       | nacos         | etcd
register 2                       | 2             | 2             | 2             | 2             | 2
weight 7                         | 7*            | 7*            | 7             | 7             | 7
weight 7, register 1             | 7*            | 7*            | 7             | 7             | 7
weight 7, register 2             | 7*            | 2             | 2             | 2             | 2
weight 7, weight 1               | 1             | 1*            | 1             | 1             | 1
weight 7, weight 1, register 2   | 2             | 2             | 2             | 2             | 2
weight 7, register 2, register 1 | 7*            | 1             | 1             | 1             | 1
weight 7, deregister, register 1 | 1             | 1             | 1             | 1             | 1
maint                            | 1 maintenance | 1 maintenance | 1 maintenance | 1 maintenance | 1 maintenance
maint, register 2                | 2 maintenance | 2 maintenance | 2 maintenance | 2 maintenance | 2 maintenance
maint, weight 7, end             | 7*            | 7*            | 7             | 7             | 7
maint, deregister, register 1    | 1             | 1             | 1             | 1             | 1
maint, drain, register 1         | 1             | 1             | 1             | 1             | 1
patch 3                          | 3             | 3             | 3             | 3             | 3
patch 3, register 1              | 1             | 1             | 1             | 1             | 1
weight 7, patch 3                | 7*            | 3             | 3             | 3             | 3
maint, patch 3                   | 3 maintenance | 3 maintenance | 3 maintenance | 3 maintenance | 3 maintenance
deregister                       | gone          | gone          | gone          | gone          | gone
drain                            | gone          | gone          | gone          | 1 draining    | gone
";

struct Members {
    /// Takes the registrations of clients.
    holder: Agent,
    operator: Agent,
    program: Registry,
}

impl Agent {
    fn status_of(&self, method: &str, path: &str, body: &Value) -> u16 {
        support::request::request(&self.http.addr().to_string(), method, path, "", body).unwrap().0
    }
}

impl Members {
    async fn register(&self, owner: &str, service: &str, weight: u32) {
        let put = |path: &str, body| assert_eq!(self.holder.status_of("PUT", path, &body), 200, "{body}");
        match owner {
            "library" => {
                let instance = tidings::Instance::on_port(service, 80).unwrap().with_id(service).with_weight(weight);
                soon(self.program.register(instance)).await.unwrap().keep();
            }
            "client" => {
                let body = json!({ "service": service, "address": { "port": 80 }, "weight": weight });
                put(&format!("/v2/registrations/{service}"), body);
            }
            "catalog" => {
                let entry = json!({ "Service": service, "Port": 80, "Weights": { "Passing": weight, "Warning": 1 } });
                put("/v1/catalog/register", json!({ "Node": service, "Address": "127.0.0.2", "Service": entry }));
            }
            "nacos" => {
                let path = format!("ns/instance?serviceName={service}&ip=h&port=80&weight={weight}");
                assert_eq!(self.holder.nacos("POST", &path).await.0, 200);
            }
            _ => {
                let value = json!({ "endpoints": ["grpc://h:80"], "metadata": { "weight": weight.to_string() } });
                self.holder.put(&format!("{service}/1"), &value.to_string(), 0).await.unwrap();
            }
        }
    }

    /// Returns the status of the answer.
    fn change(&self, service: &str, change: &str, weight: u32) -> u16 {
        let id = self.operator.registry.reader().service(service).unwrap().all()[0].instance.id.clone();
        let id: String = form_urlencoded::byte_serialize(id.as_str().as_bytes()).collect();
        let (method, part, body) = match change {
            "weight" => ("PUT", "/weight", json!({ "weight": weight })),
            "patch" => ("PATCH", "", json!({ "weight": weight })),
            "maint" => ("PUT", "/maintenance", json!({})),
            "end" => ("DELETE", "/maintenance", Value::Null),
            "drain" => ("POST", "/drain", json!({})),
            "deregister" => ("DELETE", "", Value::Null),
            other => panic!("there is no step {other}"),
        };
        self.operator.status_of(method, &format!("/v2/registrations/{id}{part}?member=*"), &body)
    }

    /// What all members show, once they agree.
    async fn shown(&self, service: &str) -> String {
        let all = [&self.holder.registry, &self.operator.registry, &self.program];
        for member in all {
            assert!(member.wait_for_agreement(1.0, PATIENCE).await.unwrap().share() >= 1.0);
        }
        poll(async || {
            let cells = all.map(|member| cell(member, service));
            if cells.iter().all(|one| *one == cells[0]) { Ok(cells[0].clone()) } else { Err(format!("{cells:?}")) }
        })
        .await
    }

    async fn play(&self, owner: &str, service: &str, steps: &str) -> String {
        let mut shown = String::new();
        for step in ["register 1"].into_iter().chain(steps.split(", ")) {
            let (action, weight) = step.split_once(' ').map_or((step, 0), |(word, n)| (word, n.parse().unwrap()));
            if action == "register" {
                self.register(owner, service, weight).await;
            } else if let status @ 300.. = self.change(service, action, weight) {
                return format!("{action}: {status}");
            }
            shown = self.shown(service).await;
        }
        shown
    }
}

fn cell(member: &Registry, service: &str) -> String {
    let service = member.reader().service(service);
    let Some(instance) = service.as_ref().and_then(|service| service.all().first()).map(|one| &one.instance) else {
        return "gone".to_owned();
    };
    let mark = if instance.meta.contains_key("tidings-weight-set") { "*" } else { "" };
    let status = json!(instance.status)["state"].as_str().unwrap().replace("passing", "");
    format!("{}{mark} {status}", instance.weight).trim_end().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_owner_publishes_what_the_table_says() {
    let holder = agent("holder", &[]).await;
    let operator = agent("operator", &[&holder.registry]).await;
    let program = member("program", &[&holder.registry, &operator.registry]).await;
    let members = Members { holder, operator, program };
    let mut rows = TABLE.lines().map(|line| line.split('|').map(str::trim).collect::<Vec<_>>());
    let (head, mut wrong) = (rows.next().unwrap(), String::new());
    for (number, row) in rows.enumerate() {
        // Most of the time goes into waiting for agreement, so the owners play side by side.
        let play = async |owner: &&str| members.play(owner, &format!("{owner}-{number}"), row[0]).await;
        let cells = futures_util::future::join_all(head[1..].iter().map(play)).await;
        for ((owner, expected), shown) in head.iter().zip(&row).skip(1).zip(cells) {
            if shown != *expected {
                writeln!(wrong, "{owner} after {}: {shown}, and not {expected}", row[0]).unwrap();
            }
        }
    }
    assert!(wrong.is_empty(), "\n{wrong}");
}
