//! Entries outlast their holder on the disks of other agents, and a saved view opens with its appended changes.

use std::path::Path;

use serde_json::Value;
use tidings::registry::SavedView;

use crate::agent::{Agent, list, text};
use crate::command_line::CommandLine;
use crate::data::{checks, etcd_keys, lasting_fields};
use crate::release::{Facts, Release};
use crate::signed_data::renew_certificate;
use crate::support::blocking::{block_on, eventually, poll};

/// The first had taken the entries on. The second has only its copies of them, and the appended view.
const MEMBERS: [&str; 2] = ["eta", "theta"];

/// The member that held the entries. It has no data directory, so it returns as a new member without them.
const HOLDER: &str = "zeta";

/// What a release has stored of a holder that is gone. `tidings` runs in a copy of the release.
pub(crate) fn handover(tidings: &CommandLine<'_>, release: &Release) -> Facts {
    let mut found = appended_view(&release.dir.join(MEMBERS[1]));
    renew_certificate(tidings, release, HOLDER);
    for name in MEMBERS {
        renew_certificate(tidings, release, name);
        let first = served_entries(tidings, release, name);
        // What the first start has written must open too.
        let second = served_entries(tidings, release, name);
        found.extend(first.intersection(&second).map(|fact| format!("handed on: {name} {fact}")));
    }
    found
}

/// All ids are one fact too, so that an instance whose removal was appended cannot return.
fn appended_view(dir: &Path) -> Facts {
    // At the time 0, no view has expired.
    let view = SavedView::read(dir, 0).expect("it can be read").expect("a view is saved");
    let mut found = Facts::new();
    let mut ids = Vec::new();
    for one in view.reader().services().iter().flat_map(|service| service.all()) {
        let instance = &one.instance;
        found.insert(format!("appended view: {} {} {}", one.member.name, instance.id, instance.address));
        ids.push(instance.id.to_string());
    }
    ids.sort_unstable();
    found.insert(format!("all of the appended view: {}", ids.join(", ")));
    found
}

/// What a new member gets from the member `name`, which is the only one with the entries.
fn served_entries(tidings: &CommandLine<'_>, release: &Release, name: &str) -> Facts {
    let agent = Agent::start(tidings, release, name, &format!("--data-dir {name}"));
    let reader = Agent::start(tidings, release, HOLDER, &format!("--join {}", agent.gossip));
    let id_of = |one: &Value| text(&one["record"]["id"]).to_owned();
    let wanted: Facts = release.planned("handed_on").map(str::to_owned).collect();
    let instances = poll(|| {
        let instances = reader.get("/v2/instances")["instances"].take();
        let shown: Facts = list(&instances).iter().map(id_of).collect();
        let is_settled = shown == wanted && list(&instances).iter().all(|one| one["member"] == name);
        is_settled.then_some(instances).ok_or_else(|| format!("{name} must serve {wanted:?}, not {shown:?}"))
    });
    eventually("the view is complete", || reader.get("/health")["health"] == "true");
    let mut found = block_on(etcd_keys(&reader));
    found.extend(checks(name, &agent));
    for one in list(&instances) {
        found.extend(lasting_fields(&one["record"]).map(|field| format!("{} {field}", id_of(one))));
        found.insert(format!("{} has the status {}", id_of(one), one["record"]["status"]));
    }
    found
}
