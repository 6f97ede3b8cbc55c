//! Any instance is changed at any agent: the request goes to the member that owns it.
#![cfg(unix)]

use std::os::unix::fs::PermissionsExt as _;
use std::process::Stdio;
use std::time::Duration;

use crate::support::cluster;
use crate::support::members::{builder, soon, web};
use crate::support::polling::{eventually, poll};
use crate::support::process::{ANY_PORT, Process, node, output, tidings, tidings_at};
use crate::support::request::request;
use serde_json::{Value, json};
use tidings::internal::operator::{OperatorChange, OwnerError};
use tidings::test_cluster::TestCluster;
use tidings::{Builder, Registry};

const TOKEN: &str = "a-token-that-may-write";

/// An agent, and what an operator does at it.
struct Agent {
    process: Process,
    http: String,
    seed: String,
}

impl Agent {
    /// The log of the agent is among the lines of its process.
    fn start(name: &str, more: &[&str]) -> Self {
        let mut command = node(name, more);
        command.args(["--http", ANY_PORT, "--log-format", "json", "--log-level", "info"]);
        let process = Process::start(command.stdin(Stdio::piped()).stderr(Stdio::piped()));
        let ready = process.find(|line| line["event"] == "ready");
        let address = |field: &str| ready[field].as_str().expect("an address").to_owned();
        Self { http: address("http"), seed: address("addr"), process }
    }

    fn joining(&self, name: &str, more: &[&str]) -> Self {
        Self::start(name, &[more, &["--join", &self.seed]].concat())
    }

    async fn embedded(&self, builder: Builder) -> Registry {
        soon(builder.join([self.seed.clone()]).start()).await.expect("it starts")
    }

    fn send(&self, method: &str, path: &str, body: Value) -> (u16, Value) {
        let (status, body) = request(&self.http, method, path, TOKEN, &body).expect("an answer");
        (status, serde_json::from_str(&body).expect("JSON"))
    }

    #[track_caller]
    fn done(&self, method: &str, path: &str, body: Value) -> Value {
        let (status, answer) = self.send(method, path, body);
        assert_eq!(status, 200, "{method} {path}: {answer}");
        answer
    }

    /// Runs a command that must end with this code. Returns all that it has printed.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> String {
        let arguments: Vec<&str> = line.split(' ').collect();
        let (ended, stdout, stderr) = output(tidings_at(&self.http, &arguments).env("TIDINGS_HTTP_TOKEN", TOKEN));
        assert_eq!(ended, Some(code), "{line}: {stdout}{stderr}");
        stdout + &stderr
    }

    fn instances(&self) -> Vec<Value> {
        self.done("GET", "/v2/instances", Value::Null)["instances"].as_array().cloned().expect("a list")
    }

    /// The weight and status with which this agent lists an instance, such as `1 passing`; empty if it does not.
    fn shows(&self, member: &str, id: &str) -> String {
        let found = self.instances().into_iter().find(|one| one["member"] == member && one["record"]["id"] == id);
        let Some(Value::Object(record)) = found.map(|one| one["record"].clone()) else { return String::new() };
        format!("{} {}", record["weight"], record["status"]["state"].as_str().expect("a word"))
    }

    async fn wait_for_instances(&self, count: usize) {
        eventually("all instances are known", async || self.instances().len() == count).await;
    }
}

/// The option for an instance of the service `web`.
fn service(id: &str) -> String {
    format!("--service=name=web,addr=127.0.0.1:80,id={id}")
}

#[tokio::test]
async fn every_change_works_at_an_agent_that_is_not_the_owner() {
    let a = Agent::start("a", &[]);
    let b = a.joining("b", &[&service("b1"), &service("b2"), &service("b3"), &service("b4")]);
    let c = a.joining("c", &[]);
    let mut run = tidings(&["run", "--name", "run", "--cluster", cluster(), "--bind", ANY_PORT, "--join", &a.seed]);
    run.args(["run1", "run2", "run3", "run4"].map(service)).args(["--no-check", "--", "cat"]);
    let _run = Process::start(run.stdin(Stdio::piped()).stderr(Stdio::piped()));
    let library = a.embedded(builder("lib", &[])).await;
    for id in ["lib1", "lib2", "lib3", "lib4"] {
        soon(library.register(web(80).with_id(id))).await.expect("it is registered").keep();
    }
    a.wait_for_instances(12).await;
    c.wait_for_instances(12).await;

    for owner in ["b", "run", "lib"] {
        for (line, expected) in [
            ("weight ID 7", "7 passing"),
            ("maint on ID --reason disk", "7 maintenance"),
            ("maint off ID", "7 passing"),
            ("deregister ID", ""),
        ] {
            let id = format!("{owner}1");
            assert!(a.run(0, &line.replace("ID", &id)).contains(&format!("of {owner} ")));
            assert_eq!(a.shows(owner, &id), expected, "{line} at {owner}");
        }
        assert!(a.run(0, &format!("drain {owner}2 --member {owner}")).contains("of 5 members knew"));
        assert_eq!(a.shows(owner, &format!("{owner}2")), "");
        assert!(a.run(3, &format!("deregister {owner}2")).contains("no member has an instance"));

        for (method, id, route, body, expected) in [
            ("PUT", 3, "/weight", json!({ "weight": 0 }), "0 passing"),
            ("PUT", 3, "/maintenance", json!({}), "0 maintenance"),
            ("DELETE", 3, "/maintenance", Value::Null, "0 passing"),
            ("DELETE", 3, "", Value::Null, ""),
            ("POST", 4, "/drain", json!({}), ""),
        ] {
            let path = format!("/v2/registrations/{owner}{id}{route}");
            assert_eq!(c.send(method, &path, body.clone()).0, 404, "without a member, {path} stays local");
            assert_eq!(c.done(method, &format!("{path}?member=*"), body)["member"], owner);
            assert_eq!(c.shows(owner, &format!("{owner}{id}")), expected, "{method} {path}");
        }
        let stats = c.done("GET", &format!("/v2/stats?member={owner}"), Value::Null);
        // Beside the changes and this request, `maint on` and `weight` have asked for the owner's settings.
        assert_eq!(stats["stats"]["operator_requests_served"], 12, "{owner}");
        assert_eq!(stats["stats"].get("agent_instances").is_some(), owner != "lib");
        assert_eq!(stats["http"].get("http_requests").is_some(), owner == "b");
    }
    assert_eq!(b.done("GET", "/v2/registrations", Value::Null)["registrations"], json!([]));
    let logged = b.process.find(|line| line.to_string().contains("changed for another member")).to_string();
    assert!(logged.contains(r#""asked_by":"a""#) && logged.contains("b1"), "{logged}");
}

#[tokio::test]
async fn maint_off_says_that_a_program_must_end_its_own_maintenance() {
    let a = Agent::start("a", &[]);
    let library = a.embedded(builder("lib", &[])).await;
    let instance = web(80).with_id("lib1").with_status(tidings::InstanceStatus::Maintenance("backup".into()));
    let _kept = soon(library.register(instance)).await.expect("it is registered");
    a.wait_for_instances(1).await;
    let said = a.run(0, "maint off lib1");
    assert!(said.contains("still in maintenance: either its program has set that status"), "{said}");
    assert_eq!(a.shows("lib", "lib1"), "1 maintenance");
}

#[tokio::test]
async fn an_operators_weight_and_maintenance_survive_the_next_registration() {
    let a = Agent::start("a", &[]);
    let b = a.joining("b", &[]);
    let register = |version: &str| {
        let body = json!({ "service": "web", "address": { "port": 80 }, "version": version });
        b.done("PUT", "/v2/registrations/b1", body)["registration"]["record"].clone()
    };
    register("1");
    let library = a.embedded(builder("lib", &[])).await;
    let first = soon(library.register(web(80).with_id("lib1"))).await.expect("it is registered");
    a.wait_for_instances(2).await;
    for id in ["b1", "lib1"] {
        a.run(0, &format!("weight {id} 7"));
        a.run(0, &format!("maint on {id}"));
        let heavy = a.send("PUT", &format!("/v2/registrations/{id}/weight?member=*"), json!({ "weight": 70_000 }));
        assert_eq!(heavy.0, 400, "{heavy:?}");
    }
    let again = register("2");
    assert_eq!((&again["weight"], &again["status"]["state"]), (&json!(7), &json!("maintenance")));

    let published = || {
        let services = library.services();
        let own = services.iter().flat_map(|web| web.all()).find(|one| one.instance.id.as_str() == "lib1");
        own.map(|own| (own.instance.weight, own.instance.status.as_str()))
    };
    soon(first.update(|instance| instance.weight = 2)).await.expect("it is updated");
    assert_eq!(published(), Some((7, "maintenance")));
    soon(first.withdraw()).await.expect("it is withdrawn");
    let second = soon(library.register(web(80).with_id("lib1"))).await.expect("it is registered");
    assert_eq!(published(), Some((7, "maintenance")));
    a.run(0, "maint on lib1 --member lib --for 50ms");
    eventually("the maintenance has ended", async || published() == Some((7, "passing"))).await;

    a.run(0, "deregister lib1 --member lib");
    soon(second.update(|instance| instance.weight = 3)).await.expect("the program goes on");
    assert_eq!(published(), None);
    soon(second.withdraw()).await.expect("the program goes on");
    let _third = soon(library.register(web(80).with_id("lib1"))).await.expect("it is registered");
    assert_eq!(published(), Some((1, "passing")));
}

#[tokio::test]
async fn an_ambiguous_id_needs_a_member_unless_the_agent_has_it_itself() {
    let a = Agent::start("a", &[]);
    let b = a.joining("b", &[&service("web")]);
    let _c = a.joining("c", &[&service("web")]);
    a.wait_for_instances(2).await;
    b.wait_for_instances(2).await;
    assert!(a.run(7, "weight web 5").contains(r#"2 members have an instance "web": b, c; name one with --member"#));
    assert_eq!(a.send("DELETE", "/v2/registrations/web?member=*", Value::Null).0, 409);
    assert!(a.run(3, "weight web 5 --member d").contains(r#"no member "d""#));
    assert!(a.run(3, "weight other 5 --member c").contains(r#"c: no instance "other""#));
    a.run(2, "maint on --member c");
    a.run(0, "weight web 5 --member c");
    assert_eq!([a.shows("b", "web"), a.shows("c", "web")], ["1 passing", "5 passing"]);
    assert_eq!(b.done("DELETE", "/v2/registrations/web?member=*", Value::Null)["member"], "b");
    assert_eq!(request(&b.http, "PUT", "/v1/agent/service/deregister/web", "", &Value::Null).expect("it runs").0, 404);
    assert_eq!(a.shows("c", "web"), "5 passing");
}

#[tokio::test]
async fn an_owner_refuses_what_its_rights_forbid() {
    let dir = tempfile::tempdir().expect("a directory");
    let tokens = dir.path().join("tokens");
    std::fs::write(&tokens, format!("{TOKEN} write\na-token-that-may-read read\n")).expect("it is written");
    std::fs::set_permissions(&tokens, std::fs::Permissions::from_mode(0o600)).expect("it is ours");
    let tokens = format!("--http-tokens={}", tokens.display());
    let open = Agent::start("open", &[]);
    let guarded = open.joining("guarded", &[&tokens, &service("guarded1")]);
    let closed = open.joining("closed", &[&tokens, &service("closed1"), "--remote-changes=false"]);
    let library = open.embedded(builder("lib", &[]).remote_changes(false)).await;
    let _web = soon(library.register(web(80).with_id("lib1"))).await.expect("it is registered");
    for agent in [&open, &guarded, &closed] {
        agent.wait_for_instances(3).await;
    }

    for line in ["weight ID 7", "maint on ID", "maint off ID", "drain ID", "deregister ID"] {
        assert!(open.run(7, &line.replace("ID", "guarded1")).contains("guarded: this member requires a token"));
        assert!(guarded.run(7, &line.replace("ID", "closed1")).contains("remote_changes is false"));
        assert!(guarded.run(7, &line.replace("ID", "lib1")).contains("remote_changes is false"));
    }
    let path = "/v2/registrations/guarded1?member=guarded";
    assert_eq!(open.send("DELETE", path, Value::Null).0, 403);
    for (token, status) in [("", 401), ("a-token-that-may-read", 403)] {
        assert_eq!(request(&closed.http, "DELETE", path, token, &Value::Null).expect("it runs").0, status);
    }
    open.run(7, "stats --member guarded");
    open.run(7, "settings --member guarded");
    for owner in ["guarded", "closed", "lib"] {
        assert_eq!(open.shows(owner, &format!("{owner}1")), "1 passing");
    }
    let logged = guarded.process.find(|line| line.to_string().contains("was refused")).to_string();
    assert!(logged.contains(r#""asked_by":"open""#), "{logged}");

    closed.run(0, "weight guarded1 7");
    closed.run(0, "weight closed1 7");
    assert!(guarded.run(0, "stats --member closed operator").contains("operator_requests_refused"));
}

#[tokio::test]
async fn a_silent_owner_is_an_error_and_makes_no_change_when_it_is_back() {
    // With these settings the owner is not found unreachable during the test, so it is asked.
    let patient = "--tuning=probe_timeout=10s,probe_attempts=8";
    let a = Agent::start("a", &[patient]);
    let b = a.joining("b", &[patient, &service("b1")]);
    a.wait_for_instances(1).await;
    // This opens the connection, so that the next request gets as far as the socket of the owner.
    a.run(0, "weight b1 2");
    b.process.signal("STOP");
    assert!(a.run(5, "deregister b1").contains("b did not answer"));
    b.process.signal("CONT");
    poll(async || match a.send("PUT", "/v2/registrations/b1/weight?member=b", json!({ "weight": 3 })) {
        (200, _) => Ok(()),
        (_, error) => Err(error.to_string()),
    })
    .await;
    assert_eq!(b.shows("b", "b1"), "3 passing");
}

/// A signal mostly stops a member while it waits. `TestCluster::pause` stops it while it handles a command.
#[tokio::test]
async fn an_owner_that_stalls_in_its_work_makes_no_change_when_it_is_back() {
    let patient = |_: &str, builder: Builder| builder.process_pause(Duration::from_secs(10));
    let mut cluster = TestCluster::start_with(["a", "b"], patient).await.expect("it starts");
    let (a, b) = (cluster.member("a").clone(), cluster.member("b").clone());
    let _web = soon(b.register(web(80).with_id("b1"))).await.expect("it is registered");
    let id = "b1".into();
    let ask = |change| a.seam().change_at(b.id(), &id, change, false);
    let set_weight = async || ask(OperatorChange::Weight(2)).await.map_err(|error| error.to_string());
    poll(set_weight).await;
    cluster.pause("b").await;
    assert!(matches!(ask(OperatorChange::Deregister).await, Err(OwnerError::Silent(_))));
    cluster.resume("b");
    poll(set_weight).await;
}

#[tokio::test]
async fn the_settings_of_other_members_are_shown_without_secrets_and_compared() {
    let a = Agent::start("a", &[]);
    let secret = format!("{},check=http://user:s3cret@127.0.0.1:1/", service("b1"));
    let (_b, _) = Process::node("b", &["--join", &a.seed, "--zone", "b7", &secret]);
    a.wait_for_instances(1).await;
    let shown = a.run(0, "settings --member b");
    assert!(shown.contains("b7") && shown.contains("probe_interval") && !shown.contains("s3cret"), "{shown}");
    a.run(0, "deregister b1");
    assert!(a.run(0, "doctor").contains("2 members have the same protocol settings"));

    let _slow = a.embedded(builder("slow", &[]).probe_interval(Duration::from_secs(5))).await;
    eventually("it is known", async || a.send("GET", "/v2/members/slow", Value::Null).0 == 200).await;
    let found = a.run(0, "doctor");
    assert!(found.contains("slow: probe_interval is 5s, not "), "{found}");
}

#[tokio::test]
async fn an_address_means_all_instances_of_its_process_in_every_service_namespace_and_group() {
    let at = |id: &str, more: &str| format!("--service=name={id},id={id},{more}");
    let a = Agent::start("a", &[&at("app", "addr=192.0.2.7:80"), &at("other", "addr=192.0.2.7:81")]);
    let _b = a.joining("b", &[&at("api", "addr=192.0.2.7:80,namespace=prod,group=g")]);
    let states = || {
        let all = a.done("GET", "/v2/instances?namespace=*&group=*", Value::Null);
        let state =
            |one: &Value| json!([one["record"]["id"], one["record"]["status"]["state"], one["record"]["weight"]]);
        all["instances"].as_array().expect("a list").iter().map(state).collect::<Value>()
    };
    eventually("a knows all", async || states()[2].is_array()).await;
    let other = json!(["other", "passing", 1]);

    let would = a.run(0, "maint on 192.0.2.7:80 --dry-run");
    assert_eq!(would, "these would lose their last instance: api --namespace prod --group g, app\n");
    assert_eq!(states()[1], json!(["app", "passing", 1]));
    let said = a.run(0, "maint on 192.0.2.7:80");
    assert_eq!(said.matches("has lost its last instance").count(), 2, "{said}");
    assert_eq!(states(), json!([["api", "maintenance", 1], ["app", "maintenance", 1], other]));
    a.run(0, "maint off 192.0.2.7:80");
    a.run(0, "weight 192.0.2.7:80 5 --member b");
    assert_eq!(states(), json!([["api", "passing", 5], ["app", "passing", 1], other]));
    assert!(a.run(3, "drain 192.0.2.7:82").contains("with the id or the address"));
    let drained = a.run(0, "drain 192.0.2.7:80 --output json");
    let (drained, _) = drained.split_once("warning: api").expect("standard error names the losses");
    let drained: Value = serde_json::from_str(drained).expect("JSON");
    assert_eq!(drained["done"], "changed 2 of 2 instances at 192.0.2.7:80");
    assert_eq!(states(), json!([other]));
}

#[tokio::test]
async fn an_address_names_what_has_failed_and_on_loopback_it_needs_a_member() {
    let a = Agent::start("a", &[&service("a1"), "--service=name=db,id=a2,addr=192.0.2.7:80"]);
    let _b = a.joining("b", &[&service("b1"), "--service=name=db,id=b2,addr=192.0.2.7:80", "--remote-changes=false"]);
    a.wait_for_instances(4).await;
    assert!(a.run(7, "maint on 127.0.0.1:80").contains("name one member with --member"));
    assert_eq!([a.shows("a", "a1"), a.shows("b", "b1")], ["1 passing", "1 passing"]);
    let printed = a.run(7, "maint on 192.0.2.7:80");
    assert!(printed.contains("changed 1 of 2") && printed.contains(r#"instance "b2" of b has failed"#), "{printed}");
    assert!(a.run(3, "deregister 192.0.2.7:80").contains("takes only an id"));
    assert_eq!([a.shows("a", "a2"), a.shows("b", "b2")], ["1 maintenance", "1 passing"]);
}

#[tokio::test]
async fn many_instances_of_another_member_get_no_calls_while_their_drains_take_turns() {
    let a = Agent::start("a", &[]);
    let mut options: Vec<_> = (0..40).map(|number| service(&format!("b{number}"))).collect();
    options.push("--drain-delay=1s".to_owned());
    let _b = a.joining("b", &options.iter().map(String::as_str).collect::<Vec<_>>());
    a.wait_for_instances(40).await;
    let mut drain = tidings_at(&a.http, &["drain", "127.0.0.1:80"]);
    let drain = std::thread::spawn(move || output(&mut drain));
    let all = poll(async || Some(a.instances()).filter(|all| all.len() < 40).ok_or("none is gone".to_owned())).await;
    assert!(all.iter().all(|one| one["healthy"] == false), "{all:?}");
    let (code, _, error) = drain.join().expect("the command runs");
    // On a busy machine, some answers of the owner can take longer than their 5 s. The error then says to try again.
    if error.contains("b did not answer") && !error.contains("changed 0 of") {
        output(&mut tidings_at(&a.http, &["drain", "127.0.0.1:80"]));
        return a.wait_for_instances(0).await;
    }
    assert_eq!((code, a.instances().len()), (Some(0), 0), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_patch_changes_single_fields_at_any_owner() {
    let a = Agent::start("a", &[]);
    let b = a.joining("b", &["--service", "name=web,id=of-b,addr=:80,tag=old,meta.old=1,meta.kept=1,check=ttl:1h"]);
    let embedded = a.embedded(builder("c", &[])).await;
    let of_c = web(80).with_id("of-c").with_meta("old", "1").with_meta("kept", "1");
    let _of_c = soon(embedded.register(of_c)).await.expect("it is registered");
    eventually("a knows both", async || a.instances().len() == 2).await;
    let patch = json!({ "meta": { "old": null, "new": "2" }, "tags": ["new"], "version": "2", "weight": 5 });
    for id in ["of-b", "of-c"] {
        let record = &a.done("PATCH", &format!("/v2/registrations/{id}?member=*"), patch.clone())["record"];
        let changed = json!([record["meta"], record["tags"], record["version"], record["weight"], record["service"]]);
        assert_eq!(changed, json!([{ "kept": "1", "new": "2" }, ["new"], "2", 5, "web"]), "{id}");
    }

    let path = "/v2/registrations/of-b";
    let weight_after =
        |weight: u32| b.done("PATCH", path, json!({ "weight": weight }))["registration"]["record"]["weight"].clone();
    b.run(0, "weight of-b 0");
    assert_eq!([weight_after(5), weight_after(6), weight_after(5)], [0, 6, 5], "only a new weight ends an operator's");
    let before = b.done("GET", path, Value::Null)["registration"].clone();
    assert_eq!(before["checks"][0]["kind"], "ttl");
    for wrong in [
        json!({ "service": "other" }),
        json!({ "weight": 65_536 }),
        json!({ "weight": null }),
        json!({ "own_status": "fine" }),
        json!({ "own_status": "maintenance:disk" }),
        json!({ "meta": { "new": "3", "tidings-stalled": "1" } }),
        json!({ "meta": { "new": 3 } }),
        json!({ "meta": { "": "3" } }),
        json!({ "meta": null }),
        json!([]),
    ] {
        assert_eq!(b.send("PATCH", path, wrong.clone()).0, 400, "{wrong}");
    }
    assert_eq!(b.done("GET", path, Value::Null)["registration"]["record"], before["record"]);
    assert_eq!(b.send("PATCH", "/v2/registrations/none", json!({})).0, 404);
}
