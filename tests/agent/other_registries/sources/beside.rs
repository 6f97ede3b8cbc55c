//! What the tests of Consul and etcd as sources share, and the test of their flags.

use serde_json::{Value, json};

use crate::support::blocking::poll;
use crate::support::process::{ANY_PORT, Process, node, output};
use crate::support::request::request;

/// The token of all requests. Only some agents ask for one.
pub(super) const TOKEN: &str = "a-token-that-is-long-enough";

/// An agent, which these tests ask through Consul's API.
pub(super) struct BesideAgent {
    pub(super) process: Process,
    pub(super) gossip: String,
    pub(super) http: String,
}

impl BesideAgent {
    pub(super) fn start(name: &str, more: &[&str]) -> Self {
        let process = Process::start(node(name, more).args(["--http", ANY_PORT]).stdin(std::process::Stdio::piped()));
        let ready = process.until("ready", |_| true);
        let [gossip, http] = ["addr", "http"].map(|field| ready[field].as_str().unwrap().to_owned());
        Self { process, gossip, http }
    }

    #[track_caller]
    pub(super) fn put(&self, path: &str, body: &Value) {
        let (status, text) = request(&self.http, "PUT", &format!("/v1/agent/{path}"), TOKEN, body).unwrap();
        assert_eq!(status, 200, "{text}");
    }

    /// Registers a passing instance with the id `SERVICE-PORT`.
    pub(super) fn register(&self, service: &str, port: u16) {
        let (id, check) = (format!("{service}-{port}"), json!({ "TTL": "1h", "Status": "passing" }));
        self.put(
            "service/register",
            &json!({ "Name": service, "ID": id, "Address": "host", "Port": port, "Check": check }),
        );
    }

    pub(super) fn get(&self, path: &str) -> Value {
        serde_json::from_str(&request(&self.http, "GET", path, TOKEN, &Value::Null).unwrap().1).unwrap_or_default()
    }

    /// Waits until a service has exactly these ports. That of an instance with a failing check is negative.
    #[track_caller]
    pub(super) fn until_ports(&self, service: &str, wanted: &[i64]) {
        let port = |entry: &Value| {
            let is_passing = entry["Checks"].as_array().unwrap().iter().all(|check| check["Status"] == "passing");
            entry["Service"]["Port"].as_i64().unwrap() * if is_passing { 1 } else { -1 }
        };
        poll(|| {
            let entries = self.get(&format!("/v1/health/service/{service}"));
            let mut ports: Vec<_> = entries.as_array().ok_or("no list")?.iter().map(port).collect();
            ports.sort_unstable();
            (ports == wanted).then_some(()).ok_or_else(|| format!("{service} has {ports:?}, not {wanted:?}"))
        });
    }
}

#[test]
fn a_flag_without_effect_and_a_secret_in_plain_text_are_refused() {
    for (flags, why) in [
        ("--export-consul web", "without import_consul"),
        ("--import-etcd http://127.0.0.1:1", "without map_prefix"),
        ("--import-consul https://127.0.0.1:1 --import-consul-cert none", "without import_consul_key"),
        ("--import-consul http://127.0.0.1:1 --import-consul-ca none", "write https://"),
        ("--import-consul http://127.0.0.1:1 --export-consul w*", "give whole names"),
        ("--import-consul http://consul.invalid --import-consul-token-file none", "in plain text"),
        (
            "--import-etcd http://127.0.0.1:1 --map-prefix / --import-etcd-user u --import-etcd-password-file none",
            "password file",
        ),
    ] {
        let (code, stdout, stderr) = output(&mut node("a", &flags.split(' ').collect::<Vec<_>>()));
        assert!(code != Some(0) && (stdout + &stderr).contains(why), "{flags}: {stderr}");
    }
}
