//! The journals of the registered services in the data directory.

use std::path::Path;

use super::SERVICES_LOG;
use tidings::internal::data_dir::DataDirError;
use tidings::internal::{Journal, JournalEntry, StateFile, StateFileContent, replays_whole};
use tidings_registrations::ledger::SavedStatement;
use tidings_registrations::saved::{SavedInstance, SavedLevel};

/// Maximum size in bytes of the file of registered services, when it is written and when it is read.
pub const SERVICES_BYTES_MAX: u64 = 256 * 1024 * 1024;

pub(super) const SERVICES: StateFile = StateFile { name: "services.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// The statements about shared instances.
pub(super) const STATEMENTS: StateFile = StateFile { name: "statements.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// The entries that are kept for the operator, but not published.
pub(super) const WITHHELD: StateFile = StateFile { name: "withheld.jsonl", bytes_max: SERVICES_BYTES_MAX };

/// The levels of the checks that the configuration defines. The configuration states the checks again at every start.
const LEVELS: StateFile = StateFile { name: "checks.jsonl", bytes_max: SERVICES_BYTES_MAX };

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

/// Reads the levels in `dir`. `now` is the time in seconds since the Unix epoch. The agent can do without the levels,
/// so an error is only logged.
pub(super) fn open_levels(dir: &Path, now: u64) -> (Journal, StateFileContent<SavedLevel>) {
    let mut journal = Journal::new(LEVELS, dir);
    let found = journal.recover(now).unwrap_or_else(|error| {
        tracing::warn!(target: SERVICES_LOG, "{error}; configured checks start without their last status");
        StateFileContent { entries: Vec::new(), lost: 0 }
    });
    (journal, found)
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
    use crate::checks::{AliasCheck, Check, CheckKind, GrpcCheck, HttpCheck, Level, TlsVerification, UdpCheck};
    use crate::services::ExternalNode;
    use tidings_core::ledger::WeightOverride;
    use tidings_core::own::Maintenance;
    use tidings_core::records::{Instance, Key};
    use tidings_registrations::saved::SavedCheck;

    fn check(kind: CheckKind) -> SavedCheck {
        SavedCheck { check: Check::new(kind).with_id("c"), level: Level::Passing, since_ms: 7, is_pending: false }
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
            ..SavedInstance::member()
        };
        let ends = Maintenance { reason: "disk".into(), until_ms: Some(1_700_000_000_000) };
        let set_weight = Some(WeightOverride { weight: 0, instead_of: 1 });
        let of_program =
            SavedInstance { id: Key::from("p"), maintenance: Some(ends), set_weight, ..SavedInstance::member() };
        let of_member = SavedInstance {
            maintenance: Some(Maintenance { reason: "move".into(), until_ms: None }),
            ..SavedInstance::member()
        };
        vec![registered, of_program, of_member]
    }

    #[test]
    fn the_file_is_written_as_every_version_of_this_format_reads_it() {
        let golden = include_str!("../../../../tests/data-dir/services.jsonl");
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
