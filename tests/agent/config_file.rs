//! A setting in the configuration file takes effect or is refused.
#![cfg(unix)]

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

use crate::support::port::reserve;
use crate::support::process::{ANY_PORT, Process, output, tidings};
use crate::support::request::request;
use crate::support::{certificates, cluster};
use serde_json::{Value, json};
use tempfile::TempDir;

const TOKEN: &str = "0123456789abcdef0123";

/// Writes a file that only its owner can read, and returns its path.
pub(crate) fn write(dir: &TempDir, name: &str, text: &str) -> String {
    let path = dir.path().join(name);
    fs::write(&path, text).expect("it is written");
    fs::set_permissions(&path, Permissions::from_mode(0o600)).expect("it is ours");
    path.display().to_string()
}

/// A configuration file of an agent, with further lines.
fn config(dir: &TempDir, more: &str) -> String {
    let addresses = format!("bind = {ANY_PORT:?}\nhttp = {ANY_PORT:?}\ndns = {ANY_PORT:?}");
    let output = "output = \"jsonl\"\ncontrol = \"stdin\"";
    write(dir, "tidings.toml", &format!("cluster = {:?}\nname = \"a\"\n{addresses}\n{output}\n{more}\n", cluster()))
}

#[test]
fn the_file_is_read_after_global_flags() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = config(&dir, &format!("http_tokens = {:?}", write(&dir, "tokens", &format!("{TOKEN} write\n"))));
    let lines: [&[&str]; 3] = [
        &["--log-format", "json", "node"],
        &["--log-format=json", "--log-level", "node=warn", "node"],
        &["--log-level", "warn", "dev"],
    ];
    for line in lines {
        let agent = Process::start(tidings(line).args(["--config", &file]).stdin(Stdio::piped()));
        let http = agent.ready("http");
        let status = |token| request(&http, "GET", "/v2/members", token, &Value::Null).expect("a response").0;
        assert_eq!((status(""), status(TOKEN)), (401, 200), "{line:?}");
    }
}

#[test]
fn run_beside_the_agent_of_a_file_joins_it_and_requires_its_tokens() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (agent, gossip) = Process::node("agent", &[]);
    let tokens = write(&dir, "tokens", &format!("{TOKEN} write\n"));
    let settings = format!("cluster = {:?}\nname = \"agent\"\nbind = {gossip:?}\nhttp_tokens = {tokens:?}", cluster());
    let (file, http) = (write(&dir, "agent.toml", &settings), reserve());
    let http_address = http.addr.to_string();
    let options = ["run", "web:80", "--no-check", "--config", &file, "--http", &http_address];
    // The command ends with its input, so it does not outlive the test.
    let _run = Process::start(tidings(&options).args(["--", "cat"]).stdin(Stdio::piped()));
    agent.until("service_up", |line| line["record"]["service"] == "web");
    assert_eq!(request(&http_address, "GET", "/v2/members", "", &Value::Null).expect("a response").0, 401);
}

#[test]
fn run_with_an_empty_service_joins_the_agent_of_a_file_and_registers_nothing() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let (agent, gossip) = Process::node("agent", &[]);
    let own = format!("name = \"agent\"\nbind = {gossip:?}\nservice = [\"name=db,addr=h:1\"]");
    let file = write(&dir, "agent.toml", &format!("cluster = {:?}\n{own}", cluster()));
    let (code, _, said) = output(&mut tidings(&["run", "--config", &file, "", "--", "true"]));
    assert!(code == Some(0) && said.contains("has joined 1 other member") && !said.contains("db"), "{said}");
    agent.until("member_up", |line| line["member"] != "agent");
}

#[test]
fn run_does_not_become_an_agent_that_is_away() {
    for (name, was_used_by_node, is_of_agent) in
        [("tidings.toml", false, true), ("other.toml", true, true), ("other.toml", false, false)]
    {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let (seed, join) = Process::node("seed", &[]);
        let own = format!("name = \"agent\"\nbind = {ANY_PORT:?}\ndata_dir = \"data\"\noutput = \"jsonl\"");
        let file = write(&dir, name, &format!("cluster = {:?}\njoin = [{join:?}]\n{own}", cluster()));
        if was_used_by_node {
            let agent = Process::start(tidings(&["node", "--config", &file]).current_dir(&dir));
            agent.ready("addr");
            agent.signal("TERM");
            assert_eq!(agent.end().code(), Some(0));
        }
        let mut run = tidings(&["run", "web:80", "--no-check", "--config", &file, "--", "cat"]);
        let _run = Process::start(run.current_dir(&dir).stdin(Stdio::piped()));
        assert_eq!(seed.until("service_up", |_| true)["member"] != "agent", is_of_agent, "{name}");
    }
}

#[test]
fn a_part_of_a_tls_setting_in_the_file_is_refused() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let parts = [
        ("http_cert = \"c\"", "http_key"),
        ("http_key = \"k\"", "http_cert"),
        ("xds_client_ca = \"a\"", "http_cert and http_key"),
        ("tls_ca = \"a\"\ntls_cert = \"c\"", "tls_key"),
        ("tls_key = \"k\"", "tls_ca and tls_cert"),
    ];
    for (part, missing) in parts {
        let file = config(&dir, part);
        for command in [&["node"][..], &["dev"], &["config", "check"]] {
            let (code, _, error) = output(tidings(command).args(["--config", &file]));
            assert_eq!(code, Some(2), "{command:?} with {part}: {error}");
            assert!(error.contains(&format!("tidings.toml:8) without {missing};")), "{error}");
        }
    }
}

#[test]
fn the_parts_of_a_tls_setting_may_come_from_different_places() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let made = certificates::localhost();
    let certificate = write(&dir, "cert.pem", &certificates::pem("CERTIFICATE", made.cert.der()));
    let key = write(&dir, "key.pem", &certificates::pem("PRIVATE KEY", &made.signing_key.serialize_der()));
    let file = config(&dir, &format!("http_cert = {certificate:?}"));
    let (_agent, http) = Process::agent("a", &["--config", &file, "--http-key", &key]);
    assert_eq!(request(&http, "GET", "/livez", "", &Value::Null), None, "it does not speak plain HTTP");
}

/// What `tidings config show --origin` prints for a file, variables and flags, with single spaces.
#[track_caller]
fn shown(text: &str, variables: &[(&str, &str)], flags: &[&str]) -> String {
    let dir = tempfile::tempdir().expect("a temporary directory");
    write(&dir, "t.toml", text);
    let mut command = tidings(&["config", "show", "--origin", "--config", "t.toml", "--"]);
    let (code, text, error) = output(command.args(flags).envs(variables.iter().copied()).current_dir(dir.path()));
    assert_eq!(code, Some(0), "{variables:?} {flags:?}: {error}");
    text.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_multi_line_string_from_windows_has_no_carriage_returns() {
    let file = "[[service]]\nname = 'web'\naddr = 'h:80'\nmeta = { note = '''one\ntwo''' }\n";
    assert_eq!(shown(&file.replace('\n', "\r\n"), &[], &[]), shown(file, &[], &[]));
}

#[test]
fn tables_and_services_merge_entry_by_entry() {
    let file = "service = ['db:1', 'web:2']\njoin = ['127.0.0.1:1']\n[tags]\na = 1\nb = 1\nc = 1\n\
                [tuning]\nevict_after = '301s'\ntries = 2\n[dns_ttl]\n'*' = '1s'";
    let variables = [("TIDINGS_TAGS", "b=2, c=2,"), ("TIDINGS_SERVICE", "api:3\r\n\r\n")];
    let flags = "--tags c=3 --tuning probe_attempts=5 --service name=web,addr=h:2 --join 127.0.0.1:2 --dns-ttl a=1h";
    let text = shown(file, &variables, &flags.split(' ').collect::<Vec<_>>());
    for line in [
        r#"tags = ["c=3", "b=2", "a=1"] # flag --tags, environment TIDINGS_TAGS, t.toml:3"#,
        r#"service = ["name=web,addr=h:2", "api:3", "db:1"]"#,
        r#"dns_ttl = ["a=1h", "*=1s"]"#,
        r#"join = ["127.0.0.1:2"] # flag --join"#,
        "evict_after = 301s # tuning: t.toml:7",
        "probe_attempts = 5 # tuning: flag --tuning",
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

#[test]
fn a_region_is_overridden_with_all_its_gateways() {
    let file = "peer = ['us=https://u1:1,https://u2:1', 'eu=https://e1:1,https://shared:1']";
    let text = shown(file, &[("TIDINGS_PEER", "us=https://x:1,asia=https://y:1,https://shared:1")], &[]);
    let stronger = r#""us=https://x:1", "asia=https://y:1", "https://shared:1""#;
    assert!(text.contains(&format!(r#"peer = [{stronger}, "eu=https://e1:1", "https://shared:1"]"#)), "{text}");
}

#[test]
fn an_empty_or_blank_variable_is_not_set_and_that_of_a_protection_is_refused() {
    let (_, help, _) = output(&mut tidings(&["node", "--help"]));
    let names = help.split("[env: ").skip(1).filter_map(|rest| rest.split('=').next()).chain(["TIDINGS_KEY"]);
    for blank in ["", " \n"] {
        let variables: Vec<_> = names.clone().map(|name| (name, blank)).collect();
        assert!(variables.len() > 50);
        assert_eq!(shown("zone = 'z'", &variables, &[]), shown("zone = 'z'", &[], &[]));
        let mut check = tidings(&["config", "check", "--config", "/dev/null"]);
        let (code, _, error) = output(check.envs(variables));
        assert!(code == Some(2) && error.contains("TIDINGS_KEY_FILE is empty, so it protects nothing"), "{error}");
    }
}

#[test]
fn the_usual_spellings_are_read_from_every_source() {
    let table = [
        ("neighbour_connections", "No", "neighbour_connections = false"),
        ("join_policy", "WARN", "join_policy = \"warn\""),
        ("log_format", "JSON", "log_format = \"json\""),
        ("dns_alt_domain", "a b,\nc,", "dns_alt_domain = [\"a\", \"b\", \"c\"]"),
        ("data_dir", "~/td", "data_dir = \"/home/me/td\""),
        ("drain_timeout", "1m30s", "drain_timeout = \"1m30s\""),
        ("bind", "localhost", "bind = \"localhost\""),
        ("http", ":8510", "http = \":8510\""),
    ];
    let home = ("HOME", "/home/me");
    let file: String = table.iter().map(|(key, value, _)| format!("{key} = {value:?}\n")).collect();
    let names = table.map(|(key, ..)| format!("TIDINGS_{}", key.to_uppercase()));
    let variables: Vec<_> = names.iter().zip(table).map(|(name, (_, value, _))| (name.as_str(), value)).collect();
    let flags = table.map(|(key, value, _)| format!("--{}={value}", key.replace('_', "-")));
    for text in [
        shown(&format!("\u{feff}{}", file.replace('\n', "\r")), &[home], &[]),
        shown("", &[&variables[..], &[home]].concat(), &[]),
        shown("", &[home], &flags.each_ref().map(String::as_str)),
    ] {
        assert!(table.iter().all(|(.., line)| text.contains(line)), "{text}");
    }
    let text = shown("remote_changes = false\netcd = true\ndns_alt_domain = []", &[("TIDINGS_ETCD", "0")], &[]);
    let lines = ["remote_changes = false", "etcd = false", "dns_alt_domain is not set"];
    assert!(lines.iter().all(|line| text.contains(line)), "{text}");
}

#[test]
fn an_error_names_the_variable_and_no_flag() {
    for (command, name, value) in [
        ("node", "TIDINGS_EUREKA", "perhaps"),
        ("node", "TIDINGS_OUTPUT", "xml"),
        ("node", "TIDINGS_TUNING", "tries=2,colour=red"),
        ("dev", "TIDINGS_CANARY_EVERY", "1ns"),
        ("members", "TIDINGS_HTTP_TIMEOUT", "soon"),
    ] {
        let (code, _, error) = output(tidings(&[command]).env(name, value));
        assert!(code == Some(2) && error.contains(name) && !error.contains("--"), "{error}");
    }
}

#[test]
fn a_check_refuses_what_a_start_refuses_with_the_same_words() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let with_check = |name| format!("'name={name},addr=h:1,check=ttl:9s id=health'");
    for text in [
        "key_file = 'none'",
        "bind = '0.0.0.0:0'",
        "http = '0.0.0.0:0'",
        "eureka = true",
        "http = '127.0.0.1:0'\nhttp_cert = 'none'\nhttp_key = 'none'",
        "tls_ca = 'none'\ntls_cert = 'none'\ntls_key = 'none'",
        "advertise = 'iface:none'",
        "accept_plaintext = 'sealing'",
        "http = '127.0.0.1:1'\ndns = '127.0.0.1:1'",
        "data_dir = 't.toml/data'",
        "record = 'none/a.rec'",
        "service = ['name=w,addr=h:1,check=http://h:80800/']",
        &format!("service = [{}, {}]", with_check("w"), with_check("x")),
    ] {
        write(&dir, "t.toml", &format!("{text}\nname = 'a'\ncluster = {:?}", cluster()));
        let [check, start] = [&["config", "check"][..], &["node"]]
            .map(|command| output(tidings(command).args(["--config", "t.toml"]).current_dir(dir.path())));
        assert!(check.0 != Some(0) && check.2.contains("t.toml:1"), "{text}: {check:?}");
        assert_eq!(check, start, "{text}");
    }
}

#[test]
fn a_setting_without_effect_is_logged_at_every_spelling_of_the_level() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = write(&dir, "t.toml", "dns_txt = true\ndns_domain = 'tidings'");
    let log = |level| output(&mut tidings(&["config", "check", "--config", &file, "--log-level", level])).2;
    for level in ["warning", "WARNING", "", "verbose", "tidings::dns", "err,tidings=Warning"] {
        let log = log(level);
        assert!(log.contains("t.toml:1) has no effect without dns") && !log.contains("dns_domain"), "{level}: {log}");
        assert_eq!(log.contains("the log levels are"), level == "verbose", "{log}");
    }
    assert_eq!(["err", "FATAL", "off"].map(log), ["", "", ""]);
}

#[test]
fn a_key_of_metadata_may_have_an_equals_sign() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = config(&dir, "[[service]]\nname = 'w'\naddr = 'h:1'\nmeta = { 'a=b' = 'c=d' }");
    let (agent, _) = Process::node("a", &["--config", &file]);
    assert_eq!(agent.until("service_up", |_| true)["record"]["meta"], json!({ "a=b": "c=d" }));
}

#[test]
fn run_gives_its_check_to_its_own_service_and_keeps_those_of_the_file() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = write(&dir, "t.toml", "service = ['db:1', 'web h:2']");
    let mut run = tidings(&["run", "name=web, addr=:2,", "--check", "ttl:1h", "--bind", ANY_PORT, "--config", &file]);
    let (code, _, log) = output(run.args(["--cluster", cluster(), "--", "true"]));
    assert!(code == Some(0) && log.contains("offers web at 127.0.0.1:2, db at 127.0.0.1:1\n"), "{log}");
}

#[test]
fn a_token_file_may_come_from_windows_or_a_secret_store() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let tokens = write(&dir, "tokens", &format!("\u{feff}{TOKEN} Write\r\n"));
    let file = config(&dir, &format!("http_tokens = {tokens:?}"));
    for (mode, is_allowed) in [(0o666, "1"), (0o444, "0")] {
        fs::set_permissions(&tokens, Permissions::from_mode(mode)).expect("it is ours");
        let mut check = tidings(&["config", "check", "--config", &file]);
        let (code, _, error) = output(check.env("TIDINGS_ALLOW_READABLE_TOKEN_FILE", is_allowed));
        assert!(code == Some(7) && error.contains("--allow-readable-token-file"), "{error}");
    }
    let (_agent, http) = Process::agent("a", &["--config", &file, "--allow-readable-token-file"]);
    assert_eq!(request(&http, "GET", "/v2/members", TOKEN, &Value::Null).expect("a response").0, 200);
}

#[test]
fn a_sighup_validates_as_a_start_does_and_survives_a_file_that_blocks() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let file = config(&dir, "");
    let (agent, _) = Process::node("a", &["--config", &file]);
    let refusal = || {
        agent.signal("HUP");
        agent.until("error", |_| true)["reason"].to_string()
    };
    config(&dir, "key_file = '/no/such/key'");
    assert!(refusal().contains("/no/such/key"));
    fs::remove_file(&file).expect("it is ours");
    assert_eq!(output(Command::new("mkfifo").arg(&file)).0, Some(0));
    assert!(refusal().contains("could not be read within"));
    fs::remove_file(&file).expect("it is ours");
    config(&dir, "service = ['web:80']");
    agent.signal("HUP");
    assert_eq!(agent.until("reloaded", |_| true)["registered"], json!(["web@a:80"]));
}

#[test]
#[cfg(all(feature = "nacos", feature = "zookeeper"))]
fn the_addresses_of_other_apis_are_protected_like_that_of_http() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    for (text, expected) in [
        ("zookeeper = '127.0.0.1'", "without http"),
        ("http = '127.0.0.1'\nzookeeper = '192.0.2.1'", "ZooKeeper on 192.0.2.1:2181 without protection"),
        ("http = '127.0.0.1'\nnacos = '192.0.2.1'", "Nacos on 192.0.2.1:8848 without protection"),
        ("http = '127.0.0.1'\nnacos = '127.0.0.1:65000'", "the highest is 64535"),
    ] {
        let file = write(&dir, "tidings.toml", &format!("cluster = {:?}\nname = 'a'\n{text}\n", cluster()));
        let (code, _, error) = output(&mut tidings(&["config", "check", "--config", &file]));
        assert!(code != Some(0) && error.contains(expected), "{text}: {error}");
    }
}
