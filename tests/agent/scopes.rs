//! Every interface that lists instances must find the same ones: those without a namespace and group, those of one
//! namespace or group, and all.

use std::collections::BTreeSet;
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;

use crate::support::PATIENCE;
use crate::support::members::{member, web};
use crate::support::process::{output, tidings_at};
use crate::support::request::request;
use serde_json::Value;
use tidings::select::{Picker, Selector};
use tidings_agent::dns::{DnsServer, DnsServerConfig};
use tidings_agent::server::{HttpServer, HttpServerConfig};
use tidings_agent::services::LocalServices;
use tidings_core::view::Service;
use tidings_core::view::scope::LookupScope;

const PLAIN: u16 = 8_001;
const TEST: u16 = 8_002;
const VIP: u16 = 8_003;

/// A lookup of the service `web` in a namespace or a group, and the ports of the instances that it must find.
struct Question {
    namespace: Option<&'static str>,
    group: Option<&'static str>,
    /// The same lookup as a DNS name.
    name: &'static str,
    expected: &'static [u16],
}

const QUESTIONS: [Question; 5] = [
    Question { namespace: None, group: None, name: "web.service", expected: &[PLAIN] },
    Question { namespace: Some("test"), group: None, name: "web.service.test.ns", expected: &[TEST] },
    Question { namespace: None, group: Some("vip"), name: "vip.web.service", expected: &[VIP] },
    Question { namespace: Some("prod"), group: None, name: "web.service.prod.ns", expected: &[] },
    Question { namespace: Some("*"), group: None, name: "web.service.*.ns", expected: &[PLAIN, TEST, VIP] },
];

impl Question {
    /// Formats the namespace and the group, as far as they are given, with `write(parameter, value)`.
    fn words(&self, write: impl Fn(&str, &str) -> String) -> String {
        let given = [("namespace", self.namespace), ("group", self.group)];
        given.into_iter().filter_map(|(word, name)| Some(write(word, name?))).collect()
    }
}

type Ports = BTreeSet<u16>;

fn ports(service: &Service) -> Ports {
    service.healthy().iter().map(|offered| offered.instance.address.port).collect()
}

/// The JSON body of the agent's response; null for the status 404.
fn get(http: &str, path: &str) -> Value {
    match request(http, "GET", path, "", &Value::Null).expect("an answer") {
        (200, body) => serde_json::from_str(&body).expect("JSON"),
        (404, _) => Value::Null,
        other => panic!("{path}: {other:?}"),
    }
}

/// The ports in a JSON list. `list` is the JSON pointer to the list, `place` the pointer to the port in an element.
fn listed(answer: &Value, list: &str, place: &str) -> Ports {
    let all = answer.pointer(list).and_then(Value::as_array).into_iter().flatten();
    let port = |one: &Value| match one.pointer(place).expect(place) {
        Value::String(text) => text.parse().expect("a port"),
        number => u16::try_from(number.as_u64().expect("a number")).expect("a port"),
    };
    all.map(port).collect()
}

/// Queries the SRV records of a name, and returns their ports.
fn srv(dns: SocketAddr, name: &str) -> Ports {
    let mut question = vec![0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in name.split('.') {
        question.push(u8::try_from(label.len()).expect("a label"));
        question.extend(label.as_bytes());
    }
    question.extend([0, 0, 33, 0, 1]);
    let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
    socket.set_read_timeout(Some(PATIENCE)).expect("a time");
    socket.send_to(&question, dns).expect("it is sent");
    let mut answer = [0; 1_232];
    let len = socket.recv(&mut answer).expect("an answer");
    // A record has type, class and TTL here, then its length, priority, weight and port.
    let records = answer[..len].windows(16).filter(|bytes| bytes.starts_with(&[0, 33, 0, 1, 0, 0, 0, 0]));
    records.map(|bytes| u16::from_be_bytes([bytes[14], bytes[15]])).collect()
}

/// Runs a command and returns its output. The exit code 3, for an unknown service, is allowed.
fn run(http: &str, arguments: &[&str]) -> String {
    let (code, stdout, stderr) = output(&mut tidings_at(http, arguments));
    assert!(matches!(code, Some(0 | 3)), "{arguments:?}: {stderr}");
    stdout
}

/// The output of `tidings template --dry` for a template.
fn made(http: &str, template: &Path) -> String {
    run(http, &["template", "--dry", &format!("{}:/none", template.display())])
}

fn of_template(http: &str, question: &Question) -> Ports {
    let words = question.words(|word, name| format!(", {word}='{name}'"));
    let template = tempfile::NamedTempFile::new().expect("a file");
    let text = format!("{{% for i in instances('web'{words}) %}}{{{{ i.port }}}} {{% endfor %}}");
    std::fs::write(template.path(), text).expect("it is written");
    made(http, template.path()).split_whitespace().map(|port| port.parse().expect("a port")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_interface_finds_the_same_instances() {
    let registry = member("a", &[]).await;
    let _web = [
        registry.register(web(PLAIN)).await.expect("it is registered"),
        registry.register(web(TEST).with_namespace("test")).await.expect("it is registered"),
        registry.register(web(VIP).with_group("vip")).await.expect("it is registered"),
    ];
    let any = SocketAddr::from(([127, 0, 0, 1], 0));
    let services = LocalServices::start(registry.clone(), None).await.expect("there is no data directory");
    let mut config = HttpServerConfig::new(any, "scopes");
    config.apis.eureka = true;
    let http = HttpServer::open(services, config).expect("it opens");
    let dns = DnsServer::open(&registry, DnsServerConfig::new(any)).expect("it opens");
    let (addr, picked) = (&http.addr().to_string(), |picker: Picker| -> Ports {
        picker.candidates().unwrap_or_default().iter().map(|candidate| candidate.address().port).collect()
    });

    for question in &QUESTIONS {
        let Question { namespace, group, name, expected } = question;
        let scoped = registry.scoped(LookupScope::of(*namespace, *group));
        let selector = match (namespace, group) {
            (Some("*"), _) => Selector::any(),
            (Some(namespace), _) => Selector::new().namespace(*namespace),
            (_, Some(group)) => Selector::new().group(*group),
            (None, None) => Selector::new(),
        };
        let query = question.words(|word, name| format!("&{word}={name}"));
        let consul = query.replace("namespace", "ns");
        let flags = question.words(|word, name| format!(" --{word} {name}"));
        let flags: Vec<&str> = ["get", "web", "-o", "json"].into_iter().chain(flags.split_whitespace()).collect();
        let (app, port) = ("/application/instance", "/port/$");
        for (interface, found) in [
            ("lookup", scoped.lookup("web").map(|web| ports(&web)).unwrap_or_default()),
            ("read", scoped.read("web", ports).unwrap_or_default()),
            ("last_known", scoped.last_known("web").map(|web| ports(&web)).unwrap_or_default()),
            ("watch", ports(scoped.watch("web").current())),
            ("a picker of a scoped reader", picked(Picker::new(scoped.reader(), "web"))),
            ("a picker with a selector", picked(Picker::new(registry.reader(), "web").with_selector(selector))),
            ("health", listed(&get(addr, &format!("/v1/health/service/web?passing{consul}")), "", "/Service/Port")),
            ("catalog", listed(&get(addr, &format!("/v1/catalog/service/web?{consul}")), "", "/ServicePort")),
            ("/v2/services", {
                listed(&get(addr, &format!("/v2/services/web?{query}")), "/instances", "/record/address/port")
            }),
            ("/v2/instances", {
                listed(&get(addr, &format!("/v2/instances?{query}")), "/instances", "/record/address/port")
            }),
            ("DNS", srv(dns.addr(), &format!("{name}.tidings"))),
            ("Eureka", listed(&get(addr, &format!("/eureka/apps/web?{query}")), app, port)),
            ("Eureka, by its address", listed(&get(addr, &format!("/eureka/{query}&/apps/web")), app, port)),
            ("http_sd", {
                let targets = get(addr, &format!("/v1/sd/prometheus?service=web{query}"));
                listed(&targets, "", "/labels/__meta_tidings_port")
            }),
            ("tidings get", {
                let told = serde_json::from_str(&run(addr, &flags)).unwrap_or_default();
                listed(&told, "/instances", "/record/address/port")
            }),
            ("tidings template", of_template(addr, question)),
        ] {
            let expected: Ports = expected.iter().copied().collect();
            assert_eq!(found, expected, "{interface}, asked for {namespace:?} and {group:?}");
        }
    }
    for shipped in ["nginx.conf.j2", "haproxy.cfg.j2", "Caddyfile.j2"] {
        let made = made(addr, &Path::new(env!("CARGO_MANIFEST_DIR")).join("contrib/templates").join(shipped));
        let calls = [PLAIN, TEST, VIP].map(|port| made.contains(&format!("127.0.0.1:{port}")));
        assert_eq!(calls, [true, false, false], "{shipped}:\n{made}");
    }
}
