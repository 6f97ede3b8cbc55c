//! The file of services registered over HTTP and other interfaces, in the data directory. After a restart or a crash
//! they are registered again with their checks.
//!
//! An entry is written at every change of its registration or of a check's level, but not at every result. After a
//! restart a check has its saved level and is run soon. A TTL check gets its whole time again for the next report.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::external_node::ExternalNode;
use super::maintenance::Maintenance;
use crate::checks::{Check, Level};
use tidings::store::data_dir::DataDirError;
use tidings::store::journal::{Journal, JournalEntry, replays_whole};
use tidings::store::state_file::{StateFile, StateFileContent};
use tidings_core::collect::CollectTree as _;
use tidings_core::ledger::{SavedStatement, WeightOverride};
use tidings_core::records::{Host, Instance, Key};

/// Maximum size in bytes of the file of registered services, when it is written and when it is read.
pub const SERVICES_BYTES_MAX: u64 = 256 * 1024 * 1024;

pub(super) const SERVICES: StateFile = StateFile { name: "services.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// The statements about shared instances. Earlier releases do not read this file, and do without it.
pub(super) const STATEMENTS: StateFile = StateFile { name: "statements.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// The entries that are not published, because they may have been removed while the agent was away.
pub(super) const WITHHELD: StateFile = StateFile { name: "withheld.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// An entry of the file: everything saved about one instance, or about the member. It is one entry, so that damage to
/// the file never restores an instance without the check or maintenance that keeps calls away from it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct SavedInstance {
    /// The id of the instance; [`Key::MEMBER`] for the member.
    pub(super) id: Key,
    /// The instance; `None` if the program registers it itself at each start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) instance: Option<Instance>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) wildcards: Option<SavedWildcards>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) external: Option<ExternalNode>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) warning_weight: Option<u32>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) checks: Vec<SavedCheck>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) maintenance: Option<Maintenance>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) set_weight: Option<WeightOverride>,
    /// Marks a shared instance whose agent keeps the file of statements up to date. Earlier releases drop the mark.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_statements: bool,
}

impl JournalEntry for SavedInstance {
    fn key(&self) -> &str {
        self.id.as_str()
    }
}

impl SavedInstance {
    /// An empty entry for the member.
    pub(super) fn member() -> Self {
        let (id, checks) = (Key::member(), Vec::new());
        Self {
            id,
            instance: None,
            wildcards: None,
            external: None,
            warning_weight: None,
            checks,
            maintenance: None,
            set_weight: None,
            has_statements: false,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.instance.is_none() && self.checks.is_empty() && self.maintenance.is_none() && self.set_weight.is_none()
    }
}

/// The addresses of an instance that stand for the address of its member. The instance itself is saved as it is
/// published, because 0.1.1 would publish a wildcard after a rollback.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct SavedWildcards {
    address: bool,
    /// The tags of further addresses.
    addresses: BTreeSet<Arc<str>>,
}

impl SavedWildcards {
    pub(super) fn of(instance: &Instance) -> Self {
        let further = instance.addresses.iter().filter(|(_, address)| address.host.is_wildcard());
        Self {
            address: instance.address.host.is_wildcard(),
            addresses: further.map(|(tag, _)| Arc::clone(tag)).collect_tree(),
        }
    }

    pub(super) fn has_any(&self) -> bool {
        *self != Self::default()
    }

    pub(super) fn restore(&self, mut instance: Instance) -> Instance {
        let further = instance.addresses.iter_mut().filter(|(tag, _)| self.addresses.contains(*tag));
        for address in further.map(|(_, address)| address).chain(self.address.then_some(&mut instance.address)) {
            address.host = Host::WILDCARD;
        }
        instance
    }
}

/// A check as it is saved, with its level.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct SavedCheck {
    pub(super) check: Check,
    pub(super) level: Level,
    #[serde(default)]
    pub(super) since_ms: u64,
}

/// Reads a journal in `dir`. `now` is the time in seconds since the Unix epoch.
pub(super) fn open<T: JournalEntry>(
    file: StateFile,
    dir: &Path,
    now: u64,
) -> Result<(Journal, StateFileContent<T>), DataDirError> {
    let mut journal = Journal::new(file, dir);
    let found = journal.recover(now)?;
    Ok((journal, found))
}

/// Whether `bytes` are an undamaged file of services or of statements that this version can read. For fuzzing.
#[doc(hidden)]
pub fn can_decode(bytes: &[u8]) -> bool {
    replays_whole::<SavedInstance>(bytes) || replays_whole::<SavedStatement>(bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::fs;
    use std::time::Duration;

    use super::*;
    use crate::checks::{AliasCheck, CheckKind, GrpcCheck, HttpCheck, TlsVerification, UdpCheck};

    fn check(kind: CheckKind) -> SavedCheck {
        SavedCheck { check: Check::new(kind).with_id("c"), level: Level::Passing, since_ms: 7 }
    }

    /// Entries that together use every field and every kind of check that can be saved.
    fn kept() -> Vec<SavedInstance> {
        let address = std::net::SocketAddr::from(([127, 0, 0, 1], 80));
        let web =
            Instance::new("web", address).expect("it is right").with_id("w").with_tag("v1").with_meta("owner", "me");
        let mut http = HttpCheck::new("http://h:1/health");
        http.headers = BTreeMap::from([("Accept".to_owned(), vec!["text/plain".to_owned()])]);
        let tls = Some(TlsVerification { skips_verify: true, server_name: Some("h".to_owned()) });
        let kinds = [
            CheckKind::Ttl { ttl: Duration::from_secs(9) },
            CheckKind::Told,
            CheckKind::Http(http),
            CheckKind::Tcp { addr: "h:1".to_owned() },
            CheckKind::Udp(UdpCheck { addr: "h:1".to_owned(), payload: "ping".to_owned(), must_answer: true }),
            CheckKind::Grpc(GrpcCheck { addr: "h:1".to_owned(), service: "s".to_owned(), tls }),
            CheckKind::Alias(AliasCheck { instance: Some("w".to_owned()), member: None }),
            CheckKind::Unsupported { what: "docker".to_owned() },
        ];
        let external = ExternalNode { node: "rds".into(), address: "10.0.0.9".into(), id: "db-1".into() };
        let registered = SavedInstance {
            id: Key::from("w"),
            instance: Some(web),
            wildcards: None,
            external: Some(external),
            warning_weight: Some(3),
            checks: kinds.map(check).to_vec(),
            maintenance: None,
            set_weight: None,
            has_statements: false,
        };
        let ends = Maintenance { until_ms: Some(1_700_000_000_000), ..Maintenance::new("disk") };
        let set_weight = Some(WeightOverride { weight: 0, instead_of: 1 });
        let of_program =
            SavedInstance { id: Key::from("p"), maintenance: Some(ends), set_weight, ..SavedInstance::member() };
        let of_member = SavedInstance { maintenance: Some(Maintenance::new("move")), ..SavedInstance::member() };
        vec![registered, of_program, of_member]
    }

    #[test]
    fn the_file_is_written_as_every_version_of_this_format_reads_it() {
        let golden = include_str!("../../tests/data-dir/services.jsonl");
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut journal = Journal::new(SERVICES, dir.path());
        kept().iter().for_each(|entry| journal.set(entry.key(), Some(entry)));
        journal.commit().expect("it is written");
        let path = dir.path().join(SERVICES.name);
        // The entries are written in the order of their ids, which is the reverse of the golden file.
        let mut lines: Vec<_> = golden.split_inclusive('\n').collect();
        lines[1..].reverse();
        assert_eq!(fs::read_to_string(&path).expect("it is there"), lines.concat());
        fs::write(path, golden).expect("it is written");
        let (_, mut found) = open::<SavedInstance>(SERVICES, dir.path(), 1).expect("it is read");
        found.entries.reverse();
        assert_eq!((found.entries, found.lost), (kept(), 0));
    }

    #[test]
    fn what_has_a_default_may_be_missing_at_every_depth() {
        let whole = serde_json::to_value(kept()).expect("it is written");
        let required =
            "id service address host port state kind url addr ttl secs nanos what node check level instead_of";
        let is_required =
            |path: &str| path.rsplit('/').next().is_some_and(|last| required.split(' ').any(|it| it == last));
        let mut optional = 0;
        for path in fields(&whole, "").into_iter().filter(|path| !is_required(path)) {
            let mut less = whole.clone();
            let (parent, name) = path.rsplit_once('/').expect("a path begins with a slash");
            let parent = less.pointer_mut(parent).and_then(|parent| parent.as_object_mut());
            parent.expect("a field is in an object").remove(name);
            let read = serde_json::from_value::<Vec<SavedInstance>>(less);
            assert!(read.is_ok(), "without {path}: {read:?}");
            optional += 1;
        }
        assert!(optional > 50, "only {optional} fields were left out");
    }

    /// The paths of all fields in a JSON value, at every depth.
    fn fields(value: &serde_json::Value, path: &str) -> Vec<String> {
        let below = |name: &str, value| [vec![], fields(value, &format!("{path}/{name}"))].concat();
        match value {
            serde_json::Value::Object(object) => object
                .iter()
                .flat_map(|(name, value)| [vec![format!("{path}/{name}")], below(name, value)].concat())
                .collect(),
            serde_json::Value::Array(array) => {
                array.iter().enumerate().flat_map(|(n, value)| below(&n.to_string(), value)).collect()
            }
            _ => Vec::new(),
        }
    }
}
