//! What members with identities have stored opens whole: their ids, the rules, statements and withheld instances.
//!
//! Nothing here depends on the date. The members get new certificates from the frozen authority, which members trust
//! without an end, and frozen signatures are checked at the time at which they were made.

use std::fs;
use std::path::Path;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use serde_json::{Value, json};
use tidings_core::identity::{Authorities, ClusterRules, RuleBook, SignedRules};

use crate::agent::{Agent, leaves, list, text};
use crate::command_line::CommandLine;
use crate::data::{etcd_keys, state_file_entries, state_file_fields};
use crate::release::{Facts, Release};
use crate::support::blocking::{block_on, eventually, poll};

/// The members of a plan that have identities. The second was stopped while the first changed its instances.
const MEMBERS: [&str; 2] = ["gamma", "delta"];

/// The other identities that have a folder. The second is revoked.
const OTHER_FOLDERS: [&str; 2] = ["ann", "stolen"];

/// What a release with identities has stored. `tidings` runs in a copy of it.
pub(crate) fn signed_data(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    for name in MEMBERS {
        renew_certificate(tidings, release, name);
    }
    let mut found = signatures(&release.dir);
    found.extend(saved_again(tidings, release));
    // What the members write after they have met must open too.
    let (first, second) = (restored(tidings, release), restored(tidings, release));
    found.extend(first.intersection(&second).cloned());
    found
}

/// Gives the agent `name` a certificate of the frozen authority that is valid today.
pub(crate) fn renew_certificate(tidings: &CommandLine<'_>, release: &Release, name: &str) {
    let renewal = format!("tidings ca issue agent/{name} --dir identities/ca --out identities/{name}");
    assert_eq!(tidings.run(&renewal).code, Some(0), "{renewal} fails with the authority of {}", release.commit);
}

/// What the members know after a start from their data directories. They are killed afterwards.
fn restored(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let gamma = Agent::start(tidings, release, "gamma", "--data-dir gamma");
    // Alone, it has the rules only from its own file.
    let mut found = identity("gamma", &gamma);
    found.extend(policy_decisions(release, &gamma));
    let delta = Agent::start(tidings, release, "delta", &format!("--data-dir delta --join {}", gamma.gossip));
    found.extend(identity("delta", &delta));
    found.extend(shared_instances(&gamma, &delta));
    eventually("the view is complete", || gamma.get("/health")["health"] == "true");
    found.extend(block_on(etcd_keys(&gamma)).iter().map(|key| format!("signed {key}")));
    found.insert(format!("withheld: gamma {}", gamma.get("/v2/stats")["stats"]["agent_withheld"]));
    for entry in list(&gamma.get("/v2/withheld")["withheld"]) {
        found.insert(format!("withheld: gamma {} {} of {}", text(&entry["id"]), entry["reason"], entry["holder"]));
    }
    found
}

fn identity(name: &str, agent: &Agent) -> Facts {
    let (answer, id) = (agent.get("/v2/identity"), agent.get("/v2/agent")["member"]["member_id"].take());
    let rules = leaves(&answer["rules"]).into_iter().map(|(path, leaf)| format!("rules: {name} {path} {leaf}"));
    rules.chain([format!("id: {name} {} {}", text(&id), text(&answer["own"]["identity"]))]).collect()
}

/// The status of each request that the frozen policy allows or forbids.
fn policy_decisions(release: &Release, agent: &Agent) -> Facts {
    let decision = |request: &Value| {
        let (method, path) = (text(&request[0]), text(&request[1]));
        format!("policy: {method} {path} {}", agent.ask(method, path, &request[2]).0)
    };
    list(&release.plan["policy"]).iter().map(decision).collect()
}

/// The instances once both members show exactly those that they hold. All ids are one fact too, so that an instance
/// that was removed or withheld cannot return.
fn shared_instances(gamma: &Agent, delta: &Agent) -> Facts {
    let ids = |all: &Value| -> Facts { list(all).iter().map(|one| text(&one["record"]["id"]).to_owned()).collect() };
    let fact = |one: &Value| {
        let (id, weight) = (text(&one["record"]["id"]), &one["record"]["weight"]);
        format!("shared instances: {id} at {} weight {weight} healthy {}", text(&one["member"]), one["healthy"])
    };
    poll(|| {
        let held: Facts =
            [gamma, delta].iter().flat_map(|at| ids(&at.get("/v2/registrations")["registrations"])).collect();
        let views = [gamma, delta].map(|at| at.get("/v2/instances")["instances"].take());
        let [mut shown, at_delta]: [Facts; 2] = views.each_ref().map(|view| list(view).iter().map(fact).collect());
        if held.is_empty() || ids(&views[0]) != held || shown != at_delta {
            return Err(format!("the members hold {held:?}, and show {shown:?} and {at_delta:?}"));
        }
        shown.insert(format!("all shared instances: {}", Vec::from_iter(held).join(", ")));
        Ok(shown)
    })
}

/// The fields of gamma's files after it has run alone. No API shows all of them.
fn saved_again(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let agent = Agent::start(tidings, release, "gamma", "--data-dir gamma");
    // An agent acknowledges a removal when it has saved it, together with all statements that it has restored.
    let entry = json!({"Node": "passing", "Address": "127.0.0.9", "Service": {"Service": "web-passing", "Port": 1}});
    for (path, body) in [("/v1/catalog/register", entry), ("/v1/catalog/deregister", json!({"Node": "passing"}))] {
        let (status, answer) = agent.ask("PUT", path, &body);
        assert_eq!(status, 200, "{answer}");
    }
    let files = ["gamma/statements.jsonl", "gamma/withheld.jsonl", "gamma/rules.jsonl"];
    files.iter().flat_map(|file| kept_fields(file, &release.dir, tidings.dir)).collect()
}

/// The fields of a frozen file that are still in its copy. An agent drops from a file what it cannot read.
fn kept_fields(file: &str, frozen: &Path, copy: &Path) -> Facts {
    let [before, after] = [frozen, copy].map(|dir| state_file_fields(&dir.join(file)));
    let changing = [".clock.", ".contact.", ".kept_since_us"];
    let lasting = before.intersection(&after).filter(|field| !changing.iter().any(|it| field.contains(it)));
    // The signature of the rules is a list of bytes, and each would be a fact. `signatures` checks it.
    let is_readable = |field: &&String| !field.contains(".attestation.");
    lasting.filter(is_readable).map(|field| format!("saved fields: {file} {field}")).collect()
}

/// The operator behind the frozen rules, and the frozen certificates that these revoke. An agent does not check the
/// signature of rules from its own file, but each member that gets them from it does.
fn signatures(dir: &Path) -> Facts {
    let certificate = |file: &str| [CertificateDer::from_pem_file(dir.join("identities").join(file)).expect("PEM")];
    let cluster = fs::read_to_string(dir.join("identities/ca/cluster")).expect("it is there");
    let authorities = Authorities::new(cluster.trim(), &certificate("ca/ca.crt")).expect("an authority");
    let mut book = RuleBook::new(cluster.trim(), &[RuleBook::DEFAULT_OPERATORS]);
    let mut found = Facts::new();
    for entry in state_file_entries(&dir.join("gamma/rules.jsonl")) {
        let signed: SignedRules = serde_json::from_value(entry).expect("signed rules");
        let signed_at = serde_json::from_str::<ClusterRules>(&signed.json).expect("rules").signed_at_ms / 1_000;
        let signer = book.add(signed, &authorities, signed_at).expect("the signature holds");
        found.extend(signer.map(|signer| format!("rules: signed by {signer}")));
    }
    let signed_at = book.access().rules().signed_at_ms / 1_000;
    for folder in MEMBERS.into_iter().chain(OTHER_FOLDERS) {
        let certified =
            authorities.verify(&certificate(&format!("{folder}/tls.crt")), signed_at).expect("it was valid");
        found.insert(format!("certificates: {} revoked {}", certified.identity, book.access().is_revoked(&certified)));
    }
    found
}
