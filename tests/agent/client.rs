//! The commands that use an agent's HTTP API: their output, their requests, and the exit code of each failure. The
//! agent is a test server, which gives the documented responses of `/v2`, or errors.

use std::collections::VecDeque;
use std::io::{BufRead as _, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use crate::support::certificates::{localhost, pem};
use crate::support::port::reserve;
use crate::support::process::{Process, output, tidings_at};
use serde_json::{Value, json};

/// A request that the test server has received.
#[derive(Clone, Debug)]
struct Asked {
    line: String,
    token: Option<String>,
    body: Value,
}

/// The responses by request line without its query, such as `GET /v2/members`. If there are several for one request
/// line, they are given in order, and the last one is repeated.
type Answers = Vec<(&'static str, VecDeque<(u16, String)>)>;

struct Agent {
    addr: String,
    asked: Arc<Mutex<Vec<Asked>>>,
}

fn answers(all: &[(&'static str, u16, Value)]) -> Answers {
    let mut answers = Answers::new();
    for (line, status, value) in all {
        let one = (*status, value.as_str().map_or_else(|| value.to_string(), str::to_owned));
        match answers.iter_mut().find(|(known, _)| known == line) {
            Some((_, queue)) => queue.push_back(one),
            None => answers.push((line, VecDeque::from([one]))),
        }
    }
    answers
}

impl Agent {
    fn new(all: &[(&'static str, u16, Value)]) -> Self {
        Self::with(all, |stream| Some(Box::new(stream)))
    }

    /// Passes each connection through `open`. If `open` returns `None`, the connection stays open without a response.
    fn with(
        all: &[(&'static str, u16, Value)],
        open: impl Fn(TcpStream) -> Option<Box<dyn Duplex>> + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let addr = listener.local_addr().expect("it is bound").to_string();
        let asked = Arc::new(Mutex::new(Vec::new()));
        let (note, mut answers) = (Arc::clone(&asked), answers(all));
        std::thread::spawn(move || {
            let mut held = Vec::new();
            for stream in listener.incoming().map_while(Result::ok) {
                held.push(stream.try_clone());
                let Some(stream) = open(stream) else { continue };
                held.pop();
                // An error means that the client closed the connection early, which some tests do.
                let _ = serve(stream, &note, &mut answers);
            }
        });
        Self { addr, asked }
    }

    fn asked(&self) -> Vec<Asked> {
        self.asked.lock().expect("no thread panics with the lock").clone()
    }

    fn last_change(&self) -> Asked {
        self.asked().into_iter().rfind(|asked| !asked.line.starts_with("GET")).expect("a command has sent one")
    }

    /// Runs a command. Returns exit code, standard output, standard error.
    fn run(&self, arguments: &[&str]) -> (Option<i32>, String, String) {
        output(&mut tidings_at(&self.addr, arguments))
    }

    /// Runs a command that must succeed, and returns its standard output.
    #[track_caller]
    fn shows(&self, arguments: &[&str]) -> String {
        let (code, stdout, stderr) = self.run(arguments);
        assert_eq!(code, Some(0), "{arguments:?}: {stderr}");
        stdout
    }

    /// Runs a command that must fail with this exit code, and returns its standard error.
    #[track_caller]
    fn fails(&self, expected: i32, arguments: &[&str]) -> String {
        let (code, _, stderr) = self.run(arguments);
        assert_eq!(code, Some(expected), "{arguments:?}: {stderr}");
        stderr
    }
}

trait Duplex: Read + Write {}
impl<T: Read + Write> Duplex for T {}

fn serve(stream: Box<dyn Duplex>, note: &Mutex<Vec<Asked>>, answers: &mut Answers) -> std::io::Result<()> {
    let mut reader = BufReader::new(stream);
    let mut line = String::new();
    reader.read_line(&mut line)?;
    let (mut length, mut token) = (0, None);
    loop {
        let mut header = String::new();
        reader.read_line(&mut header)?;
        let Some((name, value)) = header.trim().split_once(':') else { break };
        match name.to_ascii_lowercase().as_str() {
            "content-length" => length = value.trim().parse().expect("a length"),
            "authorization" => token = Some(value.trim().to_owned()),
            _ => {}
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    let line = line.trim().trim_end_matches(" HTTP/1.1").to_owned();
    let body = serde_json::from_slice(&body).unwrap_or(Value::Null);
    note.lock().expect("no thread panics with the lock").push(Asked { line: line.clone(), token, body });
    let path = line.split('?').next().unwrap_or_default();
    let known = answers.iter_mut().find(|(known, _)| *known == path);
    let (status, body, index) = match known {
        None => (404, error("no such path").to_string(), 1),
        Some((_, queue)) => {
            let index = 100 - queue.len();
            let (status, body) =
                if queue.len() > 1 { queue.pop_front() } else { queue.front().cloned() }.expect("one at least");
            (status, body, index)
        }
    };
    let stream = reader.get_mut();
    // An event stream has no length: it ends with the connection.
    let kind = if body.starts_with("event:") {
        "content-type: text/event-stream".to_owned()
    } else {
        format!("content-type: application/json\r\ncontent-length: {}", body.len())
    };
    write!(
        stream,
        "HTTP/1.1 {status} x\r\n{kind}\r\nx-tidings-index: {index}\r\ndate: Fri, 20 Nov 2026 12:00:00 GMT\r\n\
         connection: close\r\n\r\n{body}"
    )?;
    stream.flush()
}

fn error(message: &str) -> Value {
    json!({ "schema_version": 1, "error": { "code": "forbidden", "message": message } })
}

fn member(name: &str, state: &str) -> Value {
    json!({
        "member": name, "member_id": format!("{name:0>16}"), "addr": "127.0.0.1:7900", "zone": "eu", "state": state,
        "is_self": name == "a", "evidence_ms": 1_200, "generation": "1.0",
        "software": env!("CARGO_PKG_VERSION"), "wire": [1, 4],
    })
}

fn members(all: &[Value]) -> Value {
    json!({ "schema_version": 1, "stale": false, "members": all })
}

fn instance(id: &str, weight: u32, is_healthy: bool) -> Value {
    let status = if is_healthy { "passing" } else { "critical" };
    let mut instance = json!({
        "member": "b", "member_id": "b", "member_state": "reachable", "healthy": is_healthy,
        "gets_calls": is_healthy, "evidence_ms": 5,
        "record": {
            "service": "web", "id": id, "address": { "host": "10.0.0.7", "port": 80 }, "weight": weight,
            "status": { "state": status }, "registered_at": 1,
        },
    });
    if !is_healthy {
        instance["unhealthy_reason"] = Value::from("critical");
    }
    instance
}

fn web(instances: &[Value]) -> Value {
    json!({ "schema_version": 1, "stale": false, "service": "web", "instances": instances })
}

fn services() -> Value {
    let web =
        json!({ "service": "web", "instances": 2, "healthy": 1, "called": 1, "tags": ["v1"], "versions": ["1.0"] });
    json!({ "schema_version": 1, "stale": true, "services": [web] })
}

#[test]
fn an_answer_that_is_no_measurement_is_named() {
    let stderr = Agent::new(&[("POST /v2/measure", 200, json!({ "members": 1 }))]).fails(1, &["scenario"]);
    assert!(stderr.contains("is no measurement: missing field"), "{stderr}");
}

#[test]
fn members_are_a_table_for_people_and_json_or_yaml_for_programs() {
    let all = [member("a", "reachable"), member("b", "down"), member("c", "reachable")];
    let agent = Agent::new(&[("GET /v2/members", 200, members(&all))]);
    let table = agent.shows(&["members"]);
    let expected = "MEMBER  STATE      HEARD  ADDRESS         ZONE\na       reachable  self   127.0.0.1:7900  eu\n\
                    b       down       1.2 s  127.0.0.1:7900  eu\n\
                    c       reachable         127.0.0.1:7900  eu\n";
    assert_eq!(table, expected);
    assert!(agent.shows(&["members", "-o", "wide"]).starts_with("MEMBER  STATE      HEARD  ADDRESS         ZONE  ID"));
    let json: Value = serde_json::from_str(&agent.shows(&["members", "--output", "json"])).expect("JSON");
    assert_eq!(json["members"][1]["state"], "down");
    assert_eq!(agent.shows(&["members", "-o", "jsonl"]).lines().count(), 3);
    assert!(agent.shows(&["members", "-o", "yaml"]).contains("- addr: 127.0.0.1:7900\n"));
    agent.shows(&["members", "--state", "down"]);
    assert!(agent.asked().iter().any(|asked| asked.line == "GET /v2/members?state=down"));
}

#[test]
fn members_of_older_releases_are_marked_with_their_release() {
    let mut all = ["a", "b", "c"].map(|name| member(name, "reachable"));
    (all[1]["software"], all[2]["software"]) = (json!("0.1.6"), json!("10.0.0"));
    let table = Agent::new(&[("GET /v2/members", 200, members(&all))]).shows(&["members"]);
    let last_column: Vec<_> = table.lines().filter_map(|line| line.split_whitespace().last()).collect();
    assert_eq!(last_column, ["OUTDATED", "eu", "0.1.6", "eu"], "{table}");
}

#[test]
fn keys_of_a_newer_agent_are_passed_on_and_a_missing_key_is_named() {
    let mut newer = members(&[member("a", "reachable")]);
    newer["region"] = json!("north");
    newer["members"][0]["rack"] = json!("b7");
    let agent = Agent::new(&[("GET /v2/members", 200, newer.clone())]);
    assert!(agent.shows(&["members"]).contains("reachable"));
    let shown = |format| serde_json::from_str::<Value>(&agent.shows(&["members", "-o", format])).expect("JSON");
    assert_eq!(shown("json"), newer);
    assert_eq!(shown("jsonl"), newer["members"][0]);
    let other = Agent::new(&[("GET /v2/members", 200, json!({ "stale": false }))]);
    assert!(other.fails(1, &["members"]).contains("is not as expected: missing field `members`"));
}

#[test]
fn a_text_selects_members_by_name_address_zone_or_tag_in_every_format() {
    let mut all = ["a", "Web-1", "c", "d", "e"].map(|name| member(name, "reachable"));
    all[2]["addr"] = json!("127.0.0.9:7900");
    all[3]["zone"] = json!("us-east");
    all[4]["tags"] = json!({ "rack": "b7" });
    let agent = Agent::new(&[("GET /v2/members", 200, members(&all))]);
    for (text, selected) in [("wEB", &all[1]), ("0.9:79", &all[2]), ("east", &all[3]), ("rack=b", &all[4])] {
        let json: Value = serde_json::from_str(&agent.shows(&["members", text, "-o", "json"])).expect("JSON");
        assert_eq!(json["members"], json!([selected]), "{text}");
        assert_eq!(agent.shows(&["members", text, "-o", "jsonl"]), format!("{selected}\n"));
        assert_eq!(agent.shows(&["members", text]).lines().count(), 2, "{text}");
    }
    assert_eq!(agent.shows(&["members", "reachable"]), "no member matches\n");
}

#[test]
fn stale_results_are_marked() {
    let agent = Agent::new(&[("GET /v2/services", 200, services())]);
    let table = agent.shows(&["services"]);
    assert!(table.starts_with("stale: ") && table.contains("web      1 of 2"), "{table}");
}

#[test]
fn a_service_is_checked_by_exit_code_alone() {
    let agent = Agent::new(&[
        ("GET /v2/services/web", 200, web(&[instance("w1", 1, true)])),
        ("GET /v2/services/web", 200, web(&[instance("w1", 1, false), instance("w2", 1, false)])),
        ("GET /v2/services", 200, services()),
    ]);
    assert_eq!(agent.shows(&["get", "web", "--check", "--selector", "weight == 1", "--tag", "v1"]), "");
    assert_eq!(agent.asked()[0].line, "GET /v2/services/web?filter=weight%20%3D%3D%201&tag=v1");
    assert!(agent.fails(4, &["get", "web", "--check"]).contains("2 critical"));
    assert!(agent.shows(&["get", "web"]).contains("w2        critical  10.0.0.7:80"));
    assert!(agent.fails(3, &["get", "wbe"]).contains("did you mean web?"));
    assert!(agent.fails(3, &["get", "payments", "--check"]).contains("tidings services"));
}

#[test]
fn an_agent_that_is_not_there_is_code_5_with_what_to_do() {
    let port = reserve();
    let nobody = port.addr.to_string();
    let (code, _, stderr) = output(&mut tidings_at(&nobody, &["services"]));
    assert_eq!(code, Some(5), "{stderr}");
    assert!(stderr.contains(&nobody) && stderr.contains("TIDINGS_HTTP_ADDR"), "{stderr}");
    let stopped = Agent::new(&[("GET /v2/members", 503, error("the member has stopped"))]);
    assert!(stopped.fails(5, &["members"]).contains("the member has stopped"));
    let consul = Agent::new(&[("GET /v2/services/web", 404, Value::from(""))]);
    assert!(consul.fails(5, &["get", "web"]).contains("is it a tidings agent?"));
}

#[test]
fn an_agent_that_does_not_answer_in_time_is_code_6() {
    let silent = Agent::with(&[], |_| None);
    assert!(silent.fails(6, &["members", "--timeout", "100ms"]).contains("100ms"));
    let alone = json!({ "schema_version": 1, "addresses": ["10.0.0.9:7900"], "joined": [] });
    let agent = Agent::new(&[("POST /v2/join", 200, alone)]);
    assert!(agent.fails(6, &["join", "10.0.0.9:7900", "--join-timeout", "1s"]).contains("10.0.0.9:7900"));
    assert_eq!(agent.asked()[0].body, json!({ "targets": ["10.0.0.9:7900"], "timeout_ms": 1_000 }));
}

#[test]
fn a_refused_request_is_code_7_and_an_invalid_one_is_code_2() {
    let agent = Agent::new(&[
        ("GET /v2/members", 401, error("no token")),
        ("POST /v2/leave", 403, error("this token may only read")),
        ("POST /v2/members/b/forget", 409, error("b answers")),
        ("GET /v2/services/web", 400, error("the filter ends too early")),
    ]);
    assert!(agent.fails(7, &["members"]).contains("no token; give a token with"));
    assert!(agent.fails(7, &["leave"]).contains("may only read; give a token that may do it with --token-file"));
    let other = "the host \"agent.example\" is not this agent's: without a token, ask by address or localhost";
    let mut refused = error(other);
    refused["error"]["code"] = Value::from("wrong_host");
    let stderr = Agent::new(&[("GET /v2/members", 403, refused)]).fails(7, &["members"]);
    assert!(stderr.contains(other) && !stderr.contains("--token-file"), "a token would not help: {stderr}");
    assert!(agent.fails(7, &["forget", "b"]).contains("b answers"));
    assert!(agent.fails(2, &["get", "web", "--selector", "x =="]).contains("ends too early"));
    assert!(agent.fails(2, &["members", "--api", "8500"]).contains("HOST:PORT"));
    assert!(agent.fails(2, &["register", "name=web"]).contains("addr is missing"));
    assert!(agent.fails(2, &["register", "web"]).contains("tidings register web 127.0.0.1:8080"));
    assert!(agent.fails(2, &["register", "web", "10.0.0.7"]).contains("HOST:PORT"));
}

#[test]
fn a_server_that_is_not_an_agent_is_recognised() {
    let other = Agent::new(&[("GET /v2/members", 200, Value::from("<html>hello</html>"))]);
    assert!(other.fails(1, &["members"]).contains("is it a tidings agent"));
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let addr = listener.local_addr().expect("it is bound").to_string();
    std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a connection");
        let _ = stream.write_all(b"SSH-2.0-x\r\n");
    });
    let (code, _, stderr) = output(&mut tidings_at(&addr, &["members"]));
    assert_eq!(code, Some(5), "{stderr}");
}

#[test]
fn a_drain_that_was_cut_off_is_code_8_and_names_who_was_silent() {
    let drained = |is_clean: bool| {
        let silent = json!([{ "member": "c", "member_id": "c", "addr": "x", "reason": "silent" }]);
        json!({
            "schema_version": 1, "clean": is_clean, "confirmed": 3, "calls_left": u8::from(!is_clean), "tasks_left": 0,
            "took_ms": 40, "unconfirmed": if is_clean { json!([]) } else { silent },
        })
    };
    let agent = Agent::new(&[("POST /v2/drain", 200, drained(true)), ("POST /v2/drain", 200, drained(false))]);
    assert_eq!(agent.shows(&["drain"]), "drained within 40 ms: 3 members confirmed\n");
    let stderr = agent.fails(8, &["drain", "--drain-timeout", "2s"]);
    assert!(stderr.contains("c (silent)") && stderr.contains("1 call and"), "{stderr}");
    assert_eq!(agent.last_change().body, json!({ "timeout_ms": 2_000 }));
}

#[test]
fn service_commands_send_the_documented_requests() {
    let done = json!({ "schema_version": 1, "done": "done so" });
    let checks = json!([{
        "id": "c", "name": "c", "kind": "tcp", "instance": "web@a:80", "service": "web", "status": "critical",
        "output": "refused\nby h", "notes": "", "since_ms": 1,
    }]);
    let record = &instance("web@a:80", 3, true)["record"];
    let registration = json!({
        "schema_version": 1,
        "registration": { "record": record, "checks": checks, "external": false, "kept": false },
    });
    let agent = Agent::new(&[
        ("POST /v2/registrations", 200, registration.clone()),
        ("DELETE /v2/registrations/web%40a%3A80", 200, done.clone()),
        ("PUT /v2/registrations/web%40a%3A80/maintenance", 200, registration.clone()),
        ("DELETE /v2/registrations/web%40a%3A80/maintenance", 200, registration.clone()),
        ("PUT /v2/maintenance", 200, done.clone()),
        ("PUT /v2/registrations/web%40a%3A80/weight", 200, registration.clone()),
        ("POST /v2/registrations/web%40a%3A80/drain", 200, done),
        ("GET /v2/registrations", 200, json!({ "registrations": [registration["registration"]] })),
    ]);
    let check = "http://10.0.0.7/health interval=5s";
    let said = agent.shows(&["register", "name=web,addr=10.0.0.7:80,weight=3", "--check", check]);
    assert!(said.starts_with("registered web@a:80, passing; the agent has no data directory"), "{said}");
    let expected = json!({
        "service": "web", "address": { "host": "10.0.0.7", "port": 80 }, "weight": 3,
        "checks": [{ "kind": "http", "target": "http://10.0.0.7/health", "method": "GET", "interval_ms": 5_000 }],
    });
    assert_eq!(agent.asked()[0].body, expected);
    agent.shows(&["register", "web", "10.0.0.7:80"]);
    let short = json!({ "service": "web", "address": { "host": "10.0.0.7", "port": 80 }, "weight": 1 });
    assert_eq!(agent.asked()[1].body, short);
    assert_eq!(agent.shows(&["deregister", "web@a:80"]), "done so\n");
    agent.shows(&["maint", "on", "web@a:80", "--reason", "disk", "--for", "10m"]);
    assert_eq!(agent.last_change().body, json!({ "reason": "disk", "for_ms": 600_000 }));
    agent.shows(&["maint", "off", "web@a:80"]);
    agent.shows(&["maint", "on"]);
    agent.shows(&["weight", "web@a:80", "9"]);
    assert_eq!(agent.last_change().body, json!({ "weight": 9 }));
    agent.shows(&["drain", "web@a:80"]);
    let registrations = agent.shows(&["registrations"]);
    assert!(registrations.contains("web@a:80  web      passing"), "{registrations}");
    assert!(registrations.contains("tcp critical: refused\n"), "{registrations}");
    assert!(agent.fails(3, &["deregister", "web@a:81"]).contains("did you mean web@a:80?"));
    assert!(agent.fails(2, &["maint", "off", "--reason", "x"]).contains("none of"));
}

#[test]
fn a_token_comes_from_the_environment_or_a_file_and_is_sent_as_a_bearer() {
    let agent = Agent::new(&[("GET /v2/services", 200, services())]);
    output(tidings_at(&agent.addr, &["services"]).env("TIDINGS_HTTP_TOKEN", "secret"));
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(file.path(), "of-a-file\n").expect("it is written");
    agent.shows(&["services", "--token-file", file.path().to_str().expect("text")]);
    let mut tokens: Vec<_> = agent.asked().into_iter().map(|asked| asked.token).collect();
    tokens.dedup();
    assert_eq!(tokens, ["Bearer secret", "Bearer of-a-file"].map(|token| Some(token.to_owned())));
}

#[test]
fn nodes_and_client_commands_have_separate_environment_variables() {
    let agent = Agent::new(&[("GET /v2/services", 200, services())]);
    // `TIDINGS_HTTP_TOKENS` and `TIDINGS_OUTPUT` are settings of a node. The other commands ignore them.
    let mut command = tidings_at(&agent.addr, &["services"]);
    command.env("TIDINGS_OUTPUT", "neither").env("TIDINGS_HTTP_TOKENS", "/no/such/file");
    let (code, _, stderr) = output(&mut command);
    assert_eq!(code, Some(0), "{stderr}");
    let (_, stdout, _) = output(tidings_at(&agent.addr, &["services"]).env("TIDINGS_CLIENT_OUTPUT", "json"));
    assert!(serde_json::from_str::<Value>(&stdout).is_ok());
    let help = |command: &str| {
        let text = agent.shows(&[command, "--help"]);
        let variables = text.split("[env: ").skip(1).filter_map(|rest| rest.split(['=', ']']).next());
        variables.map(str::to_owned).collect::<std::collections::BTreeSet<_>>()
    };
    let (of_node, of_command) = (help("node"), help("services"));
    assert!(of_node.len() > 20 && of_command.len() > 3, "{of_node:?} {of_command:?}");
    let both: Vec<_> = of_node.intersection(&of_command).collect();
    assert_eq!(both, ["TIDINGS_LOG_FORMAT", "TIDINGS_LOG_LEVEL"]);
}

#[test]
fn https_trusts_the_authority_that_is_named_and_no_other() {
    let pair = localhost();
    let config = rustls::ServerConfig::builder_with_provider(Arc::new(tidings::internal::tls::all_algorithms()))
        .with_safe_default_protocol_versions()
        .expect("there are versions")
        .with_no_client_auth()
        .with_single_cert(
            vec![pair.cert.der().clone()],
            rustls::pki_types::PrivateKeyDer::try_from(pair.signing_key.serialize_der()).expect("a key"),
        )
        .expect("they fit");
    let config = Arc::new(config);
    let agent = Agent::with(&[("GET /v2/services", 200, services())], move |stream| {
        let connection = rustls::ServerConnection::new(Arc::clone(&config)).expect("a connection");
        Some(Box::new(rustls::StreamOwned::new(connection, stream)))
    });
    let ca = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(ca.path(), pem("CERTIFICATE", pair.cert.der())).expect("it is written");
    let api = format!("https://localhost:{}", agent.addr.rsplit(':').next().expect("a port"));
    let ca = ca.path().to_str().expect("text");
    assert!(agent.shows(&["services", "--api", &api, "--ca", ca]).contains("web"));
    assert!(agent.fails(5, &["services", "--api", &api]).contains("--ca"));
    // The certificate is valid for `localhost`, but not for 127.0.0.1.
    let api = api.replace("localhost", "127.0.0.1");
    assert!(agent.fails(5, &["services", "--api", &api, "--ca", ca]).contains("no TLS"));
}

#[test]
fn a_watch_prints_what_comes_changes_and_goes() {
    let (_agent, http) = Process::agent("a", &[]);
    let run = |arguments: &[&str]| assert_eq!(output(&mut tidings_at(&http, arguments)).0, Some(0));
    let watch = Process::start(&mut tidings_at(&http, &["watch", "web", "-o", "jsonl"]));
    for (arguments, event, id) in [
        (&["register", "name=web,id=w1,addr=h:1"][..], "added", "w1"),
        (&["weight", "w1", "2"], "changed", "w1"),
        (&["register", "name=web,id=w2,addr=h:2"], "added", "w2"),
        (&["deregister", "w1"], "removed", "w1"),
    ] {
        run(arguments);
        let line = watch.find(|_| true);
        assert_eq!((&line["event"], &line["instance"]["record"]["id"]), (&json!(event), &json!(id)));
    }
}

#[test]
fn a_watch_shows_the_status_of_each_instance() {
    let (_agent, http) = Process::agent("a", &["--service", "name=web,id=w1,addr=h:1,check=ttl:1h"]);
    let line = Process::start(&mut tidings_at(&http, &["watch", "web"])).line();
    assert!(line.ends_with(" added    w1 critical h:1 on a weight=1 gets no calls"), "{line}");
}

#[cfg(unix)]
#[test]
fn a_watch_ends_by_the_signal_that_interrupts_it() {
    use std::os::unix::process::ExitStatusExt as _;

    let agent = Agent::new(&[("GET /v2/members", 200, members(&[member("a", "reachable")]))]);
    let watch = Process::start(&mut tidings_at(&agent.addr, &["members", "--watch", "-o", "jsonl"]));
    assert_eq!(watch.find(|_| true)["member"], "a");
    watch.signal("INT");
    // The signal 2 (SIGINT) must have ended the process. A shell reports this as the exit code 130.
    assert_eq!(watch.end().signal(), Some(2));
}

#[test]
fn events_are_printed_one_by_one_until_the_agent_ends() {
    let down = json!({ "ts": "t", "event": "member_down", "member": member("b", "down") });
    let lagged = json!({ "ts": "t", "event": "lagged", "lost": 7 });
    let stream = format!("event: member_down\ndata: {down}\n\n: still here\n\nevent: lagged\ndata: {lagged}\n\n");
    let agent = Agent::new(&[("GET /v2/events", 200, Value::from(stream)), ("GET /v2/events", 503, error("stopped"))]);
    let (code, stdout, stderr) =
        agent.run(&["events", "--reconnect-for", "1s", "--event", "member_down", "--service", "a b"]);
    assert_eq!(stdout, "t member_down         b 127.0.0.1:7900 down\nt lagged              lost=7\n");
    assert_eq!(code, Some(5), "{stderr}");
    assert_eq!(agent.asked()[0].line, "GET /v2/events?service=a%20b&event=member_down");
}

#[test]
fn a_subscriber_reports_the_gap_itself_if_its_agent_sends_no_ids() {
    let agent = Agent::new(&[("GET /v2/messages/t", 200, Value::from(":\n\n"))]);
    let subscriber = Process::start(&mut tidings_at(&agent.addr, &["subscribe", "t"]));
    assert!(subscriber.line().contains("messages may be missing"));
}

#[test]
fn an_event_over_the_size_limit_is_an_error() {
    let endless = format!("event: member_up\ndata: {{\"x\": \"{}\"}}\n\n", "x".repeat(2 * 1024 * 1024));
    let agent = Agent::new(&[("GET /v2/events", 200, Value::from(endless))]);
    let stderr = agent.fails(1, &["events"]);
    assert!(stderr.contains("more than 1048576 bytes"), "{stderr}");
}

#[test]
fn explain_rtt_and_stats_print_readable_text() {
    let history = json!([{ "ago_ms": 2_000, "what": "did not answer" }]);
    let explanation = json!({
        "schema_version": 1, "member": member("b", "unreachable"), "finding": "silent", "incarnation": 1,
        "by": "000000000000000c", "by_member": "c", "confirmations": 3, "confirmed_by": ["a", "d", "e"], "rtt_us": 350,
        "history": history, "told_by": "c", "reason": "c got no answer",
    });
    let web = instance("w/1", 1, false);
    let of_web = json!({ "instance": web, "told_by": "b", "missing": "b is gone", "history": [] });
    let rtts = json!({ "schema_version": 1, "from": "a", "members": [
        { "member": "b", "member_id": "b", "state": "reachable", "rtt_us": 350, "deviation_us": 20 },
        { "member": "c", "member_id": "c", "state": "reachable" },
    ] });
    let sources = json!({
        "datacenter": "dc1", "other_datacenters": [], "failover": [], "sources": [], "exported": [], "peers": 0,
        "exports": [],
    });
    let agent = Agent::new(&[
        ("GET /v2/members/b/explain", 200, explanation),
        ("GET /v2/withheld", 200, json!({ "withheld": [] })),
        ("GET /v2/history", 200, json!({ "now_ms": 1, "complete_since_ms": 0, "events": [], "outages": [] })),
        ("GET /v2/sources", 200, sources),
        ("GET /v2/instances", 200, json!({ "stale": false, "instances": [web] })),
        ("GET /v2/instances", 200, json!({ "stale": false, "instances": [] })),
        ("GET /v2/members/b/instances/w%2F1/explain", 200, of_web),
        ("GET /v2/members", 200, members(&[member("beta", "reachable")])),
        ("GET /v2/rtt", 200, rtts),
        (
            "GET /v2/stats",
            200,
            json!({ "schema_version": 1, "stats": { "asks": 2, "lost": 0 }, "http": { "http_open": 1 } }),
        ),
    ]);
    let text = agent.shows(&["explain", "web"]);
    assert!(text.contains("gets no calls\nNote: b is gone\nCallers: they could not be asked: "), "{text}");
    let text = agent.shows(&["explain", "b"]);
    assert!(text.starts_with("b at 127.0.0.1:7900 is unreachable\nWhy: c got no answer\nAs c saw it:\n"), "{text}");
    assert!(text.ends_with("    2.0 s ago  did not answer\n"), "{text}");
    assert!(agent.fails(3, &["explain", "bet"]).contains("did you mean beta?"));
    let text = agent.shows(&["rtt"]);
    assert!(text.contains("0.35 ms") && text.contains("not probed from here"), "{text}");
    assert_eq!(agent.shows(&["stats"]), "NAME       VALUE\nasks       2\nhttp_open  1\n");
    assert_eq!(agent.shows(&["stats", "lost", "--all"]), "NAME  VALUE\nlost  0\n");
}

#[test]
fn two_agents_are_compared_and_differ_with_code_1() {
    let view = |weight| {
        let fingerprint = format!("of {weight}");
        json!({
            "schema_version": 1, "stale": false, "fingerprint": fingerprint, "members": [member("a", "reachable")],
            "instances": [instance("w1", weight, true)],
        })
    };
    let (a, b) = (Agent::new(&[("GET /v2/view", 200, view(1))]), Agent::new(&[("GET /v2/view", 200, view(2))]));
    assert_eq!(a.shows(&["diff", &a.addr, &a.addr]), "both views are equal\n");
    let (code, stdout, _) = a.run(&["diff", &a.addr, &b.addr]);
    assert_eq!(code, Some(1));
    assert!(stdout.contains("instance  w1    record.weight  1  2"));
    let mut with_other_keys = view(1);
    with_other_keys["instances"][0]["record"]["meta"] = json!({ "tidings-eureka": "{}" });
    let other = Agent::new(&[("GET /v2/view", 200, with_other_keys)]);
    assert_eq!(a.shows(&["diff", &a.addr, &other.addr]), "both views are equal\n");
}

#[test]
fn keys_are_shown_without_secrets_and_added_from_a_file_only() {
    let key = json!({ "id": 7, "fingerprint": "00000000000000ab", "in_use": true });
    let lacking = json!({ "member": "b", "member_id": "b", "addr": "x", "keys": [] });
    let keys = json!({ "schema_version": 1, "keys": [key], "members": [lacking] });
    let agent = Agent::new(&[
        ("GET /v2/keys", 200, keys.clone()),
        ("POST /v2/keys", 200, keys.clone()),
        ("POST /v2/keys/7/use", 200, keys.clone()),
        ("DELETE /v2/keys/7", 200, keys),
    ]);
    let text = agent.shows(&["keys"]);
    assert!(text.contains("(this agent)  7    yes    00000000000000ab"), "{text}");
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(file.path(), "tdk1_x\n").expect("it is written");
    agent.shows(&["keys", "add", "--key-file", file.path().to_str().expect("text")]);
    assert_eq!(agent.asked()[1].body, json!({ "key": "tdk1_x" }));
    agent.shows(&["keys", "use", "7"]);
    agent.shows(&["keys", "remove", "7"]);
    assert!(agent.fails(2, &["keys", "add"]).contains("TIDINGS_KEY"));
    assert!(agent.fails(2, &["keys", "add", "tdk1_x"]).contains("unexpected"), "no secrets as arguments");
}

/// A test server with a response to each request of `tidings doctor`. Unless `is_well`, it reports an unreachable
/// member and a service without a healthy instance.
fn patient(is_well: bool) -> Agent {
    let (state, healthy) = if is_well { ("reachable", 1) } else { ("unreachable", 0) };
    let agent = json!({
        "schema_version": 1, "cluster": "demo", "member": member("a", "reachable"), "status": "ready",
        "isolated": false, "insecure": true, "draining": false, "version": "0.1.0", "uptime_ms": 5, "datacenter": "dc1",
    });
    let web =
        json!({ "service": "web", "instances": 1, "healthy": healthy, "called": healthy, "tags": [], "versions": [] });
    Agent::new(&[
        ("GET /livez", 200, Value::from("ok")),
        ("GET /readyz", 200, Value::from("ok")),
        ("GET /v2/agent", 200, agent),
        ("GET /v2/members", 200, members(&[member("a", "reachable"), member("b", state)])),
        ("GET /v2/members/000000000000000b/explain", 200, json!({ "history": [{ "ago_ms": 1, "what": "silence" }] })),
        ("GET /v2/agreement", 200, json!({ "members": 2, "agreeing": 2, "share": 1.0, "fingerprint": "x" })),
        ("GET /v2/services", 200, json!({ "schema_version": 1, "stale": false, "services": [web] })),
        ("GET /v2/rtt", 200, json!({ "from": "a", "members": [] })),
        (
            "GET /v2/stats",
            200,
            json!({ "stats": { "probes_answered_permille": 1_000, "driver_stalls": 0 }, "http": {} }),
        ),
        ("GET /v2/keys", 403, error("this token may only read")),
    ])
}

#[test]
fn the_doctor_calls_nothing_healthy_after_a_warning_or_a_failure() {
    // Even the well patient gets a warning, because its responses have a fixed date.
    for is_well in [true, false] {
        let (_, report, _) = patient(is_well).run(&["doctor"]);
        assert!(report.contains("warn     clock") && !report.contains("Healthy"), "{report}");
    }
}

#[test]
fn the_doctor_says_what_is_wrong_and_what_to_do_about_it() {
    let well = patient(true).shows(&["doctor"]);
    assert!(well.contains("ok       members") && well.contains("skipped  keys"), "{well}");
    let (code, stdout, stderr) = patient(false).run(&["doctor", "-o", "json"]);
    assert_eq!(code, Some(1), "{stderr}");
    let report: Value = serde_json::from_str(&stdout).expect("JSON");
    let findings = report["findings"].as_array().expect("a list");
    let wrong: Vec<_> = findings.iter().filter(|finding| finding["result"] == "wrong").collect();
    let checks: Vec<_> = wrong.iter().map(|finding| finding["check"].as_str().unwrap_or_default()).collect();
    assert_eq!(checks, ["members", "services"]);
    assert!(wrong.iter().all(|finding| finding["next"].as_str().is_some_and(|next| next.starts_with("tidings "))));
}

/// A test server for an agent whose member has stopped. It still serves the last known members and services.
fn stopped() -> Agent {
    let down = || error("the member has stopped: it has left");
    Agent::new(&[
        ("GET /livez", 503, Value::from("stopped: it has left\n")),
        ("GET /readyz", 503, Value::from("the agent's member has stopped: it has left\n")),
        ("GET /v2/agent", 503, down()),
        ("GET /v2/members", 200, members(&[member("b", "down")])),
        ("GET /v2/agreement", 503, down()),
        ("GET /v2/services", 200, services()),
        ("GET /v2/sources", 503, down()),
        ("GET /v2/address-mismatches", 503, down()),
        ("GET /v2/rtt", 503, down()),
        ("GET /v2/stats", 503, down()),
        ("GET /v2/keys", 503, down()),
    ])
}

#[test]
fn doctor_and_debug_report_what_a_stopped_agent_still_answers() {
    let (code, stdout, stderr) = stopped().run(&["doctor", "-o", "json"]);
    assert_eq!(code, Some(1), "{stderr}");
    let report: Value = serde_json::from_str(&stdout).expect("JSON");
    let findings = report["findings"].as_array().expect("a list");
    let of = |check: &str| {
        let found = findings.iter().find(|finding| finding["check"] == check);
        found.unwrap_or_else(|| panic!("no finding for {check}: {findings:?}"))
    };
    let text = |finding: &Value| finding["found"].as_str().expect("text").to_owned();
    assert!(of("alive")["result"] == "wrong" && text(of("alive")).contains("it has left"));
    assert!(of("members")["result"] == "wrong" && text(of("members")).contains('b'));
    for check in ["member", "agreement", "sources", "listeners", "round trips", "counters", "keys"] {
        assert!(of(check)["result"] == "skipped" && text(of(check)).contains("has stopped"), "{check}");
    }
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("bundle.json");
    let path = path.to_str().expect("text");
    assert!(stopped().shows(&["debug", "--file", path]).contains("wrote"));
    let bundle: Value = serde_json::from_str(&std::fs::read_to_string(path).expect("it was written")).expect("JSON");
    assert_eq!(bundle["members"]["members"][0]["member"], "b");
    assert!(bundle["agent"]["failed"].as_str().is_some_and(|why| why.contains("has stopped")));
    assert!(bundle["doctor"].as_array().is_some_and(|findings| findings.len() > 5));
    // If the agent refuses the token, both commands fail.
    let closed = Agent::new(&[("GET /livez", 200, Value::from("alive")), ("GET /v2/agent", 401, error("no token"))]);
    assert!(closed.fails(7, &["doctor"]).contains("no token"));
    assert!(closed.fails(7, &["debug", "--file", path]).contains("no token"));
}

#[test]
fn a_debug_bundle_names_the_parts_that_could_not_be_read() {
    let agent = patient(false);
    let dir = tempfile::tempdir().expect("a temporary directory");
    let path = dir.path().join("bundle.json");
    let path = path.to_str().expect("text");
    assert!(agent.shows(&["debug", "--file", path]).contains("wrote"));
    let bundle: Value = serde_json::from_str(&std::fs::read_to_string(path).expect("it was written")).expect("JSON");
    assert_eq!(bundle["members"]["members"][1]["state"], "unreachable");
    assert_eq!(bundle["histories"][0]["history"][0]["what"], "silence");
    assert!(bundle["keys"]["failed"].as_str().is_some_and(|why| why.contains("may only read")));
    assert!(bundle["checks"]["failed"].is_string());
    assert!(agent.fails(1, &["debug", "--file", path]).contains("exists"), "nothing is overwritten");
}
