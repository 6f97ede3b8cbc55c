//! An operator's ordinary mistakes are caught before they send calls astray.

use std::collections::BTreeMap;
use std::io::Write as _;

use tidings::registry::ClusterKey;

use super::*;
use crate::support::process::{outcome, without_settings};

const ONLY_WEB: &str = "[[allow]]\nidentities = ['service/web']\nservices = ['web']";

fn site_with_pay() -> (Site, SiteAgent) {
    let site = Site::with(&["agent/a", "operator/ann", "operator/bob"]);
    let a = site.agent("a", "--identity a --service name=pay,id=p1,addr=127.0.0.1:80");
    site.until(&a.ask("get pay"), "passing");
    site.write("policy.toml", ONLY_WEB);
    (site, a)
}

#[test]
fn a_policy_shows_its_effect_first_and_can_be_undone() {
    let (site, a) = site_with_pay();
    let apply = |more: &str| a.ask(&format!("policy apply policy.toml --identity ann {more}"));
    let hidden = "\"p1\" at \"a\" would be hidden";
    site.ends(&apply("--dry-run"), 0, hidden);
    site.ends(&apply("--dry-run --output json"), 0, "hidden_instances");
    site.ends(&apply("--strict"), 7, hidden);
    site.ok(&a.ask("get pay --check"));
    site.ends(&apply(""), 0, hidden);
    // A script that runs again must not lose the way back.
    site.ok(&apply(""));
    assert_ne!(site.run(&a.ask("get pay --check")).0, Some(0));
    assert!(site.run(&a.ask("policy undo --identity bob")).1.contains("was not applied with"));
    site.ok(&a.ask("policy undo --identity ann --strict"));
    site.until(&a.ask("get pay"), "passing");
}

#[test]
fn at_a_terminal_a_policy_hides_instances_only_after_a_yes() {
    let (site, a) = site_with_pay();
    for (answer, code) in [("\n", 7), ("y\n", 0)] {
        let mut script = without_settings("script");
        script.args(["-qec", &a.ask("\"$PROGRAM\" policy apply policy.toml --identity ann"), "/dev/null"]);
        script.env("SHELL", "sh").env("PROGRAM", env!("CARGO_BIN_EXE_tidings")).current_dir(&site.0);
        let mut child = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut keys = child.stdin.take().unwrap();
        keys.write_all(answer.as_bytes()).unwrap();
        let (found, text, _) = outcome(child);
        assert!(found == Some(code) && text.contains("[y/N]"), "{found:?} {text}");
        assert_eq!(site.run(&a.ask("get pay --check")).0 == Some(0), code != 0);
    }
}

#[test]
fn a_pattern_that_matches_nothing_is_named_with_its_correction() {
    let (site, a) = site_with_pay();
    let so_far = site.ok(&a.ask("policy show"));
    for (identity, rest, code, wanted) in [
        ("web", "services = ['x']", 7, r#"mean ["service/web"]"#),
        ("agent/A", "services = ['x']", 7, r#"mean ["agent/a"]"#),
        ("*", "services = ['web api']", 7, r#"mean ["web", "api"]"#),
        ("*", "services = ['Pay']", 7, r#"mean ["pay"]"#),
        ("*", "services = ['pay']\nnamespaces = ['default']", 7, r#"mean [""]"#),
        ("*", "topics = ['cache/']", 7, r#"mean ["cache"]"#),
        ("*", "topics = ['/cache/#']", 7, r#"mean ["cache"]"#),
        ("*", "topics = ['cache']", 7, r#"agent/a would lose the topics ["*"]"#),
        ("service/later", "services\u{a0}= ['later-*']", 0, "would hide: 0"),
    ] {
        site.write("policy.toml", format!("{so_far}\n[[allow]]\nidentities = ['{identity}']\n{rest}"));
        site.ends(&a.ask("policy apply policy.toml --identity ann --dry-run --strict"), code, wanted);
    }
}

/// Lets agents change the keys, and writes three. They are fixed, because two random keys may have the same id.
fn site_with_keys(agents: &[&str]) -> Site {
    let site = Site::with(&[agents, &["operator/ann"]].concat());
    for (file, byte) in [("first.key", 1), ("second.key", 2), ("third.key", 3)] {
        site.write(file, ClusterKey::new([byte; 32]).secret_text());
    }
    site.write("policy.toml", "[[allow]]\nidentities = ['*']\nservices = ['*']\nrights = ['keys', 'change', 'import']");
    site
}

#[test]
fn only_the_author_of_a_key_change_is_named_as_that() {
    let site = site_with_keys(&["agent/a", "agent/b", "agent/c"]);
    let a = site.agent("a", "--identity a --key-file first.key");
    site.ok(&a.ask("policy apply policy.toml --identity ann"));
    let b = site.agent("b", &format!("--identity b --key-file first.key --join {}", a.addr));
    site.until(&a.ask("members"), &b.addr);
    site.ok(&a.ask("keys add --key-file second.key"));
    site.ends(&b.ask("history"), 0, "the cluster keys were changed by agent/a");
    let c = site.agent("c", &format!("--identity c --key-file first.key --join {}", b.addr));
    site.until(&b.ask("members"), &c.addr);
    site.run(&b.ask("keys list"));
    assert!(!site.ends(&c.ask("history"), 0, "has passed on new cluster keys").contains("keys were changed by"));
}

#[test]
fn a_key_with_the_id_of_another_one_is_not_taken_for_it() {
    let site = Site::with(&[]);
    site.ok("keygen --output first.key");
    let first: ClusterKey = site.read("first.key").trim().parse().unwrap();
    let mut keys = std::iter::repeat_with(|| ClusterKey::generate().unwrap()).take(100_000);
    site.write("same-id.key", keys.find(|key| key.id() == first.id()).unwrap().secret_text());

    let a = site.agent("a", "--key-file first.key");
    site.ends(&a.ask("keys add --key-file same-id.key"), 7, "generate a key again");
    let b = format!("node --name b --cluster {} --bind {ANY_PORT} --key-file same-id.key", cluster());
    site.ends(&format!("{b} --join {} --join-timeout 2s --join-policy require", a.addr), 6, "cluster key");
    let error = a.process.until("error", |_| true);
    assert!(error["reason"].as_str().unwrap().contains("cluster key"), "{error}");
}

#[test]
fn a_data_directory_belongs_to_its_cluster() {
    let site = site_with_keys(&["agent/a", "agent/b"]);
    let b = site.agent("b", "--identity b --key-file first.key --service name=db,addr=127.0.0.1:80");
    site.ok(&b.ask("policy apply policy.toml --identity ann"));
    let own = "--identity a --key-file first.key --data-dir data";
    let a = site.agent("a", &format!("{own} --join {}", b.addr));
    site.ok(&a.ask("keys add --key-file second.key"));
    let entry = json!({ "Node": "rds", "Address": "127.0.0.1", "Service": { "Service": "sql", "Port": 1 } });
    assert_eq!(a.send("PUT", "/v1/catalog/register", &entry).0, 200);
    let policy = site.ok(&a.ask("policy show"));
    let stop = |agent: SiteAgent| {
        agent.process.signal("TERM");
        assert!(agent.process.end().success());
    };
    stop(a);
    let b_addr = b.addr.clone();
    stop(b);
    let first_cluster = std::net::UdpSocket::bind(&b_addr).unwrap();
    let files = || -> BTreeMap<_, _> {
        let all = fs::read_dir(site.0.path().join("data")).unwrap().map(Result::unwrap);
        all.map(|file| (file.file_name().into_string().unwrap(), fs::read(file.path()).unwrap())).collect()
    };
    let before = files();
    for name in ["keyring", "rules", "services", "view"] {
        assert!(before.contains_key(&format!("{name}.jsonl")), "{name}");
    }

    let clone = "node --name a --cluster staging --bind 127.0.0.1:0 --key-file second.key --data-dir data";
    site.ends(clone, 1, &format!("belongs to the cluster {:?}, but this member is in \"staging\"", cluster()));
    site.write("clone.toml", "cluster = 'staging'\ndata_dir = 'data'");
    site.ends("config check --config clone.toml", 1, "belongs to the cluster");
    assert!(files() == before);
    first_cluster.set_nonblocking(true).unwrap();
    assert!(first_cluster.recv(&mut [0]).is_err());

    let a = site.agent("a", &format!("{own} --join-timeout 100ms --join-policy warn"));
    assert_eq!(site.ok(&a.ask("policy show")), policy);
    site.ends(&a.ask("registrations"), 0, "rds/sql");
    site.until(&a.ask("get db"), "127.0.0.1:80");
    stop(a);
    assert!(files()["keyring.jsonl"] == before["keyring.jsonl"]);

    let with_new_key = "--key-file third.key --data-dir data --join-timeout 100ms --join-policy warn";
    for cluster in [cluster(), "renamed"] {
        let a = site.agent("a", &format!("{with_new_key} --cluster {cluster}"));
        site.ends(&a.ask("registrations"), 0, "rds/sql");
        stop(a);
        assert_eq!(site.read("data/cluster").trim(), cluster);
        fs::remove_file(site.0.path().join("data/cluster")).unwrap();
    }
}

#[test]
fn slips_in_files_and_commands_are_named() {
    let site = Site::with(&[]);
    for (line, wanted) in [
        ("name = '${HOSTNAME}'", "has a placeholder"),
        ("instance_budget = 32", "counts in bytes"),
        ("name\u{a0}= 'a'", "nothing wrong"),
    ] {
        site.write("tidings.toml", line);
        site.ends("config check --config tidings.toml", 0, wanted);
    }
    site.write("empty.json", "");
    site.ends("import consul empty.json", 0, "no service is defined");
    site.ends("node --name a --cluster c --bind 127.0.0.1:0 --key-file absent", 1, "copy the cluster's key there");
    site.ends("tune", 2, "tidings-sim tune");
}

#[test]
fn a_refused_reload_a_new_address_and_a_name_in_another_case_are_shown() {
    let site = Site::with(&[]);
    let settings = |port| format!("bind = '127.0.0.1:0'\nservice = ['name=web,id=w,addr=127.0.0.1:{port}']");
    site.write("a.toml", settings(80));
    let a = site.agent("a", "--config a.toml");
    site.write("a.toml", "nonsense");
    a.process.signal("HUP");
    site.until(&a.ask("history"), "a reload of the settings has failed");
    site.until(&a.ask("doctor"), "the last reload has failed");
    site.write("a.toml", settings(81));
    a.process.signal("HUP");
    site.until(&a.ask("history"), "the settings were reloaded");
    site.until(&a.ask("history web"), "has moved from 127.0.0.1:80 to 127.0.0.1:81");
    site.until(&a.ask("get WEB"), "did you mean");
    let _twin = site.agent("A", &format!("--join {}", a.addr));
    site.until(&a.ask("doctor"), "2 running members have the name a");
}
