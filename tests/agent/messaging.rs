//! Values, messages and queries in real agents: the commands, `/v2`, tokens, and Consul's events.
#![cfg(unix)]

use std::io::Read as _;

use serde_json::{Value, json};

use crate::support::cluster;
use crate::support::process::{ANY_PORT, Process, output, tidings, tidings_at};
use crate::support::request::request;
use crate::tags::{begin_blocking, begin_get, get, line_with, shown, write};
use tidings_test_support::blocking::eventually;

fn two_agents() -> [(Process, String); 2] {
    let (a, at_a) = Process::agent("a", &[]);
    let seed = get(&at_a, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let b = Process::agent("b", &["--join", &seed, "--service", "name=db,addr=h:1,tag=primary"]);
    a.until("service_up", |_| true);
    [(a, at_a), b]
}

/// Runs `tidings answer`, and waits until it gets queries.
fn answer_with(http: &str, topic: &str, script: &str) -> Process {
    let process = Process::start(&mut tidings_at(http, &["answer", topic, "--", "sh", "-c", script]));
    let (path, probe) = (format!("/v2/queries/{topic}"), json!({ "data": "probe" }));
    eventually("it answers", || {
        request(http, "POST", &path, "", &probe).is_some_and(|(_, body)| body.contains("answered"))
    });
    process
}

#[test]
fn a_message_reaches_the_subscribers_of_another_agent_and_stays_text() {
    let [(_a, at_a), (_b, at_b)] = two_agents();
    let table = Process::start(&mut tidings_at(&at_b, &["subscribe", "cache/invalidate"]));
    eventually("it has subscribed", || get(&at_b, "/v2/stats")["http"]["http_streams_open"] == 1);
    let mut stream = begin_get(&at_b, "/v2/messages/cache/invalidate");
    line_with(&mut stream, "200 OK");

    shown(&at_a, &["publish", "cache/invalidate", "one\ntwo\x1b[2J"]);
    let sent = request(&at_a, "POST", "/v2/messages/cache%2Finvalidate", "", &json!({ "data_base64": "/w==" }));
    assert_eq!(sent.expect("an answer").0, 200);
    assert!(table.line().ends_with(" a: one\\ntwo\u{fffd}[2J") && table.line().ends_with(" a: base64:/w=="));
    let first: Value = serde_json::from_str(&line_with(&mut stream, "data: ")[6..]).expect("JSON");
    assert_eq!(
        (&first["member"], &first["number"], &first["data"]),
        (&json!("a"), &json!(1), &json!("one\ntwo\x1b[2J"))
    );

    let (code, _, stderr) = output(&mut tidings_at(&at_a, &["publish", "t", &"x".repeat(1_024)]));
    assert!(code == Some(2) && stderr.contains("1025 bytes, and the limit is 1024"), "{stderr}");
}

#[test]
fn a_value_ends_a_blocking_query_at_another_agent_and_only_its_owner_removes_it() {
    let [(_a, at_a), (_b, at_b)] = two_agents();
    let mut waiting = begin_blocking(&at_b, "/v2/values?prefix=shards/");
    shown(&at_a, &["values", "--set", "load=-1"]);
    shown(&at_a, &["values", "--set", "shards/users=1,2"]);
    let mut text = String::new();
    waiting.read_to_string(&mut text).expect("in time");
    assert!(text.contains(r#""data":"1,2""#) && !text.contains("load"), "{text}");
    let table = shown(&at_a, &["values", "lo", "--member", "a"]);
    assert_eq!(table.split_whitespace().skip(4).collect::<Vec<_>>(), ["load", "a", "reachable", "-1"]);
    assert_eq!(output(&mut tidings_at(&at_b, &["values", "--remove", "load"])).0, Some(3));
    shown(&at_a, &["values", "--remove", "load"]);
    assert_eq!(get(&at_a, "/v2/values?key=load")["values"], json!([]));
}

#[test]
fn a_command_answers_queries_and_its_failures_reach_the_asker() {
    let [(_a, at_a), (_b, at_b)] = two_agents();
    let script = r#"d=$(cat); case $d in fail) echo broken >&2; exit 3;; hang) sleep 60;; flood) yes;; esac
        echo "$d from $TIDINGS_QUERY_MEMBER""#;
    let answering = answer_with(&at_b, "echo", script);
    let ask = |arguments: &[&str]| output(&mut tidings_at(&at_a, &[&["query", "echo"], arguments].concat()));
    let (code, stdout, _) = ask(&["$(id)", "--within", "1m"]);
    assert!(
        code == Some(0) && stdout.contains("b: $(id) from a\n") && stdout.contains("a (it has no handler"),
        "{stdout}"
    );
    for (arguments, wanted_code, part) in [
        (&["fail", "--service", "db", "--within", "1m"][..], 1, "exit status: 3: broken"),
        (&["flood", "--member", "b", "--within", "1m"], 1, "more than 16384 bytes"),
        (&["hang", "--within", "300ms"], 6, "no answer from b"),
        (&["--member", "a"], 3, "tidings answer starts one"),
        (&["--member", "a,b", "--within", "1m"], 3, "no handler for \"echo\" at a;"),
        (&["--tag", "role=x"], 3, "no known member has the tag"),
        (&["--within", "2m"], 2, "at most 60s"),
    ] {
        let (code, stdout, stderr) = ask(arguments);
        assert!(code == Some(wanted_code) && (stdout.clone() + &stderr).contains(part), "{code:?} {stdout} {stderr}");
    }
    let (code, _, stderr) = output(&mut tidings_at(&at_b, &["answer", "echo", "--", "true"]));
    assert!(code == Some(7) && stderr.contains("has a handler"), "{stderr}");
    answering.signal("TERM");
    assert!(answering.end().success());
    eventually("the topic is free", || ask(&["--member", "b"]).0 == Some(3));
}

#[test]
fn an_empty_target_is_an_error_and_a_wildcard_gets_a_warning() {
    let (_a, http) = Process::agent("a", &[]);
    for line in [
        "query t --member ",
        "query t --member ,",
        "query t --tag ",
        "query t --tag a=b,",
        "query t --service ",
        "maint on ",
        "maint on web --member ",
        "drain ",
        "deregister ",
        "weight  1",
        "forget ",
        "withheld discard ",
    ] {
        let (code, _, error) = output(&mut tidings_at(&http, &line.split(' ').collect::<Vec<_>>()));
        assert!(code == Some(2) && error.contains("must not be empty"), "{line}: {error}");
    }
    let (status, text) = request(&http, "POST", "/v2/queries/t", "", &json!({ "members": [] })).expect("an answer");
    assert!(status == 400 && text.contains("leave it out to ask all members"), "{status} {text}");
    assert!(output(&mut tidings_at(&http, &["publish", "cache/*", "x"])).2.contains("no wildcards"));
}

#[test]
fn the_background_work_of_an_answer_goes_on_and_a_late_command_gets_sigterm() {
    let (_a, http) = Process::agent("a", &[]);
    let dir = tempfile::tempdir().expect("a temporary directory");
    let work = "for _ in $(seq 600); do [ -e go ] || sleep 0.1; done; echo more && touch done";
    let cases = format!("start) ({work}) & ;; hang) trap 'touch told' TERM; sleep 60;;");
    let _answering = answer_with(&http, "t", &format!("cd {:?}; case $(cat) in {cases} esac; echo ok", dir.path()));
    assert_eq!(shown(&http, &["query", "t", "start", "--within", "30s"]), "a: ok\n");
    write(dir.path(), "go", "");
    assert_eq!(output(&mut tidings_at(&http, &["query", "t", "hang", "--within", "2s"])).0, Some(6));
    eventually("both have ended", || ["done", "told"].iter().all(|file| dir.path().join(file).exists()));
}

#[test]
fn a_program_under_run_answers_the_queries_for_its_service() {
    let (_a, http) = Process::agent("a", &[]);
    let seed = get(&http, "/v2/agent")["member"]["addr"].as_str().expect("an address").to_owned();
    let answer = ["answer", "web/reload", "--for-instance", "--", "echo", "done"];
    let mut run = tidings(&["run", "web:80", "--no-check", "--name", "r", "--cluster", cluster(), "--bind", ANY_PORT]);
    let _run = Process::start(run.args(["--join", &seed, "--", env!("CARGO_BIN_EXE_tidings")]).args(answer));
    eventually("it answers", || {
        output(&mut tidings_at(&http, &["query", "web/reload", "--service", "web"])).1 == "r: done\n"
    });
    assert!(output(&mut tidings_at(&http, &answer)).2.contains("needs TIDINGS_INSTANCE_URL"));
}

#[test]
fn a_notice_holds_while_the_agent_reaches_no_publisher() {
    let [(a, at_a), (_b, at_b)] = two_agents();
    let mut early = begin_get(&at_b, "/v2/messages/t");
    line_with(&mut early, "200 OK");
    shown(&at_a, &["publish", "t", "first"]);
    line_with(&mut early, "first");
    a.signal("STOP");
    line_with(&mut early, "sender_lost");
    assert_eq!(get(&at_b, "/v2/topics/t")["may_miss_messages"], true);
    for topic in ["t", "other"] {
        line_with(&mut begin_get(&at_b, &format!("/v2/messages/{topic}")), "sender_lost");
    }
    a.signal("CONT");
    eventually("it has ended", || get(&at_b, "/v2/topics/t")["may_miss_messages"] == false);
}

#[test]
fn a_token_for_single_services_has_their_topics_unless_it_names_others() {
    const WEB: &str = "0123456789abcdef-web";
    const CACHE: &str = "0123456789abcdef-cache";
    const READ: &str = "0123456789abcdef-read";
    let dir = tempfile::tempdir().expect("a temporary directory");
    let lines = format!("{WEB} register services=web\n{CACHE} register topics=cache,consul/event\n{READ} read\n");
    let (_a, http) = Process::agent("a", &["--http-tokens", &write(dir.path(), "tokens", &lines)]);
    let status = |method, path: &str, token| request(&http, method, path, token, &json!({})).expect("an answer").0;
    for (method, route) in [("POST", "messages"), ("POST", "queries"), ("PUT", "values"), ("DELETE", "values")] {
        for (token, topic, wanted) in
            [(WEB, "web/a", 200), (WEB, "cache", 403), (WEB, "webs", 403), (CACHE, "cache", 200), (READ, "web", 403)]
        {
            assert_eq!(status(method, &format!("/v2/{route}/{topic}"), token), wanted, "{route} {token} {topic}");
        }
    }
    assert_eq!(status("POST", "/v2/handlers/cache", WEB), 403);
    assert_eq!((status("PUT", "/v1/event/fire/x", WEB), status("PUT", "/v1/event/fire/x", CACHE)), (403, 200));
    for body in [json!({ "text": "a" }), json!({ "data": "a", "data_base64": "YQ==" }), json!({ "data_base64": "?" })] {
        assert_eq!(request(&http, "POST", "/v2/messages/web", WEB, &body).expect("an answer").0, 400, "{body}");
    }
}

#[test]
fn an_event_of_consul_is_listed_by_the_agents_that_its_filters_name() {
    let [(_a, at_a), (_b, at_b)] = two_agents();
    let fire = |path: &str| request(&at_a, "PUT", &format!("/v1/event/fire/{path}"), "", &json!(7)).expect("an answer");
    let mut waiting = begin_blocking(&at_b, "/v1/event/list?name=deploy");
    assert_eq!((fire("x?tag=a").0, fire("x?node=(").0), (400, 400));
    for path in ["only-a?node=%5Ea$", "none?service=db&tag=replica", "primary?service=d.&tag=prim"] {
        assert_eq!(fire(path).0, 200);
    }
    let fired: Value = serde_json::from_str(&fire("deploy").1).expect("JSON");

    // Consul's clients find the last event that they have seen by this function of its id.
    let id = u128::from_str_radix(&fired["ID"].as_str().expect("an id").replace('-', ""), 16).expect("a UUID");
    let index = (id >> 64) as u64 ^ id as u64;
    assert!(line_with(&mut waiting, "x-consul-index").ends_with(&format!(" {index}")));
    line_with(&mut waiting, r#""Name":"deploy","Payload":"Nw==""#);
    for (http, wanted) in [(&at_a, ["only-a", "deploy"]), (&at_b, ["primary", "deploy"])] {
        let names =
            || get(http, "/v1/event/list").as_array().map(|all| all.iter().map(|one| one["Name"].clone()).collect());
        eventually("it lists its events", || names() == Some(wanted.map(Value::from).to_vec()));
    }
}
