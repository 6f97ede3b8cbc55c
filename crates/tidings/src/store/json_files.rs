//! Converts the data directory of the release 0.1.0: four JSON files, each with one checksum over its content.
//!
//! An old file stays as it is, so that release still starts from it. Beside it, `NAME.converted` holds its checksum
//! once the new file is written. A file without that mark, or with the mark of other content, is the newest state: the
//! conversion was interrupted, or the old release has run since. So one rule covers every case: convert each old file
//! that is not marked. Only a keyring has a revision, and an older one never replaces a newer one.
//!
//! The conversion works on JSON, and uses none of today's types, because these may change.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use tidings_core::collect::CollectTree as _;
use xxhash_rust::xxh3::xxh3_64;
use zeroize::Zeroizing;

use crate::NODE_LOG;
use crate::store::data_dir::{DataDirError, io_error};
use crate::store::state_file::{EntryText, StateFile, copy_aside, replace, restrict};

/// Size limit of an old file in bytes. That release wrote no larger one.
const OLD_BYTES_MAX: u64 = 64 * 1024 * 1024;

const KEYRING: OldFile =
    OldFile { name: "keyring.json", field: "ring", new_name: "keyring.jsonl", entries: keyring_entries };

const VIEW: OldFile = OldFile { name: "view.json", field: "state", new_name: "view.jsonl", entries: view_entries };

const FILES: [OldFile; 4] = [
    OldFile { name: "state.json", field: "state", new_name: "member.jsonl", entries: member_entries },
    KEYRING,
    OldFile { name: "offers.json", field: "offers", new_name: "services.jsonl", entries: service_entries },
    VIEW,
];

/// Converts each old file of the locked directory `dir` that is not converted yet. `now` is the time in unix seconds.
///
/// # Errors
/// An old file cannot be read or is damaged, or a new one cannot be written. The next start goes on at that file.
pub(super) fn convert(dir: &Path, now: u64) -> Result<(), DataDirError> {
    for file in FILES {
        match file.convert(dir, now) {
            // A member can do without a saved view.
            Err(error) if file.name == VIEW.name => tracing::warn!(target: NODE_LOG, "{error}; it is not used"),
            result => result?,
        }
    }
    warn_of_files_set_aside(dir);
    Ok(())
}

/// The release 0.1.1 renames old files and starts as a new member. Only the operator can choose between the two.
fn warn_of_files_set_aside(dir: &Path) {
    let names = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.file_name());
    let aside: Vec<_> = names.filter(|name| name.to_string_lossy().contains(".json.old-format-")).collect();
    if !aside.is_empty() {
        tracing::warn!(target: NODE_LOG, "the keys and registrations of the release 0.1.0 in {aside:?} of {dir:?} are \
            not used; restore these files as the upgrade guide says, or delete them");
    }
}

/// The entries of an old saved view that is not converted yet. Changes no file.
pub(super) fn unconverted_view<T: DeserializeOwned>(dir: &Path) -> Result<Option<Vec<T>>, DataDirError> {
    let Some(content) = VIEW.read_unconverted(dir)? else { return Ok(None) };
    let entries = content.entries.iter().map(|entry| serde_json::from_str(entry)).collect::<Result<_, _>>();
    entries.map(Some).map_err(|error| damaged(&dir.join(VIEW.name), &error.to_string()))
}

/// A file of the old release.
struct OldFile {
    name: &'static str,
    /// The field that holds the content, after `format` and `checksum`.
    field: &'static str,
    new_name: &'static str,
    /// Turns the content into the entries of the new file.
    entries: fn(&str) -> serde_json::Result<Vec<EntryText>>,
}

struct OldContent {
    /// What marks this content as converted.
    mark: String,
    entries: Vec<EntryText>,
}

impl OldFile {
    fn convert(&self, dir: &Path, now: u64) -> Result<(), DataDirError> {
        let (old, new) = (dir.join(self.name), dir.join(self.new_name));
        restrict(&old);
        let Some(OldContent { mark, entries }) = self.read_unconverted(dir)? else { return Ok(()) };
        let new_file = StateFile { name: self.new_name, bytes_max: OLD_BYTES_MAX };
        if self.name == KEYRING.name && is_outdated_keyring(&entries, new_file, dir)? {
            tracing::warn!(target: NODE_LOG, "{old:?} is not used, because the keys in {new:?} are at least as new");
        } else {
            if new.exists() {
                let kept = copy_aside(&new, "replaced", now)?;
                tracing::warn!(target: NODE_LOG, "{old:?} is not marked as converted, and replaces {new:?}; a copy is {kept:?}");
            }
            new_file.write_texts(dir, &entries)?;
            tracing::info!(target: NODE_LOG, "converted {old:?} to {new:?}");
        }
        replace(dir, &self.mark_name(), mark.as_bytes())
    }

    fn mark_name(&self) -> String {
        format!("{}.converted", self.name)
    }

    /// `None` if there is no such file, or if it is converted. Damage after the conversion does no harm.
    fn read_unconverted(&self, dir: &Path) -> Result<Option<OldContent>, DataDirError> {
        let (path, mark_path) = (dir.join(self.name), dir.join(self.mark_name()));
        let Some(text) = read_compact(&path)? else { return Ok(None) };
        let marked = match fs::read_to_string(&mark_path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            marked => Some(marked.map_err(io_error("read", &mark_path))?),
        };
        let Some((checksum, content)) = self.split(&text).filter(|(checksum, content)| xxh3_64(content) == *checksum)
        else {
            return if marked.is_some() { Ok(None) } else { Err(damaged(&path, "it is cut off or changed")) };
        };
        let mark = format!("{checksum}\n");
        if marked.is_some_and(|marked| marked.trim() == mark.trim()) {
            return Ok(None);
        }
        let content = str::from_utf8(content).map_err(|error| damaged(&path, &error.to_string()))?;
        let entries = (self.entries)(content).map_err(|error| damaged(&path, &error.to_string()))?;
        Ok(Some(OldContent { mark, entries }))
    }

    /// The checksum and the content of a compact file. The checksum covers the bytes of the content, which a JSON
    /// parser does not return.
    fn split<'a>(&self, text: &'a [u8]) -> Option<(u64, &'a [u8])> {
        let text = text.strip_prefix(br#"{"format":1,"checksum":"#)?.strip_suffix(b"}")?;
        let (checksum, rest) = text.split_at(text.iter().position(|byte| *byte == b',')?);
        let content = rest.strip_prefix(format!(",\"{}\":", self.field).as_bytes())?;
        Some((str::from_utf8(checksum).ok()?.parse().ok()?, content))
    }
}

/// Whether the new file has a keyring with at least as many changes. The old one could bring a removed key back.
fn is_outdated_keyring(old: &[EntryText], new: StateFile, dir: &Path) -> Result<bool, DataDirError> {
    #[derive(Deserialize)]
    struct Revised {
        revision: u64,
    }
    let old = old.first().and_then(|entry| serde_json::from_str::<Revised>(entry).ok());
    let new = new.read::<Revised>(dir)?.entries.pop();
    Ok(old.zip(new).is_some_and(|(old, new)| old.revision <= new.revision))
}

fn damaged(path: &Path, why: &str) -> DataDirError {
    let text = format!("{why}; restore it from a backup, or move it away to start without its content");
    io_error("convert", path)(io::Error::new(io::ErrorKind::InvalidData, text))
}

/// Reads a JSON file without the white space between its values. `None` if it does not exist.
fn read_compact(path: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, DataDirError> {
    let file = match File::open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        file => file.map_err(io_error("read", path))?,
    };
    let length = file.metadata().map_err(io_error("read", path))?.len();
    if length > OLD_BYTES_MAX {
        return Err(damaged(path, &format!("it has {length} bytes, the limit is {OLD_BYTES_MAX}")));
    }
    // The buffer is allocated at its full size, because a buffer that grows would leave copies of keys in memory.
    let mut bytes = Zeroizing::new(Vec::with_capacity(length as usize));
    file.take(length).read_to_end(&mut bytes).map_err(io_error("read", path))?;
    const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();
    if bytes.starts_with(BYTE_ORDER_MARK) {
        bytes.drain(..BYTE_ORDER_MARK.len());
    }
    let (mut is_in_string, mut is_escaped) = (false, false);
    bytes.retain(|&byte| {
        is_in_string ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_in_string || !byte.is_ascii_whitespace()
    });
    Ok(Some(bytes))
}

fn texts(entries: impl IntoIterator<Item = Value>) -> Vec<EntryText> {
    entries.into_iter().map(|entry| Zeroizing::new(entry.to_string())).collect()
}

fn member_entries(content: &str) -> serde_json::Result<Vec<EntryText>> {
    #[derive(Deserialize)]
    struct OldState {
        id: u64,
        epoch: u64,
        peers: Vec<(u64, String)>,
    }
    let OldState { id, epoch, peers } = serde_json::from_str(content)?;
    let peers = peers.into_iter().map(|(id, address)| json!({"peer": {"id": id, "address": address}}));
    Ok(texts(std::iter::once(json!({"member": {"id": id, "epoch": epoch}})).chain(peers)))
}

/// The content is the one entry. It is not parsed, which would leave copies of the keys in memory.
fn keyring_entries(content: &str) -> serde_json::Result<Vec<EntryText>> {
    Ok(vec![Zeroizing::new(content.to_owned())])
}

/// The old file has a list for each kind of thing. The new one has an entry for each instance, and one with an empty id
/// for the member.
fn service_entries(content: &str) -> serde_json::Result<Vec<EntryText>> {
    #[derive(Deserialize)]
    struct OldOffers {
        instances: Vec<OldOffer>,
        further_checks: BTreeMap<String, Vec<Value>>,
        member_checks: Vec<Value>,
        maintenance: BTreeMap<String, Value>,
        member_maintenance: Option<Value>,
    }
    #[derive(Default, Deserialize)]
    struct OldOffer {
        instance: Value,
        external: Value,
        warning_weight: Value,
        checks: Vec<Value>,
        #[serde(skip)]
        maintenance: Value,
    }
    let old: OldOffers = serde_json::from_str(content)?;
    let with_id = |offer: OldOffer| (offer.instance["id"].as_str().unwrap_or_default().to_owned(), offer);
    let mut by_id: BTreeMap<String, OldOffer> = old.instances.into_iter().map(with_id).collect_tree();
    let of_member = Some((String::new(), old.member_checks)).filter(|(_, checks)| !checks.is_empty());
    for (id, checks) in old.further_checks.into_iter().chain(of_member) {
        by_id.entry(id).or_default().checks.extend(checks);
    }
    for (id, maintenance) in old.maintenance.into_iter().chain(old.member_maintenance.map(|it| (String::new(), it))) {
        by_id.entry(id).or_default().maintenance = maintenance;
    }
    Ok(texts(by_id.into_iter().map(|(id, OldOffer { instance, external, warning_weight, checks, maintenance })| {
        json!({
            "id": id,
            "instance": instance,
            "external": external,
            "warning_weight": warning_weight,
            "checks": checks,
            "maintenance": maintenance,
        })
    })))
}

fn view_entries(content: &str) -> serde_json::Result<Vec<EntryText>> {
    #[derive(Deserialize)]
    struct OldView {
        saved_at: u64,
        members: Vec<Map<String, Value>>,
    }
    let OldView { saved_at, members } = serde_json::from_str(content)?;
    let renamed = |(name, value): (String, Value)| match name.as_str() {
        "addr" => ("address".to_owned(), value),
        "offers" => ("instances".to_owned(), value),
        _ => (name, value),
    };
    let entry = |member: Map<_, _>| member.into_iter().map(renamed).chain([("saved_at".to_owned(), json!(saved_at))]);
    Ok(texts(members.into_iter().map(|member| Value::Object(entry(member).collect()))))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use tempfile::TempDir;
    use tidings_core::membership::NodeId;

    use super::*;
    use crate::store::data_dir::DataDir;
    use crate::store::saved_view::SavedView;

    const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases/948440e/alpha");
    const ID: NodeId = NodeId(0xbdda_90ff_b3c4_4bef);
    const FRESH: NodeId = NodeId(7);
    /// Shortly after the files were saved.
    const NOW: u64 = 1_798_206_700;

    fn released() -> TempDir {
        let dir = tempfile::tempdir().expect("a temporary directory");
        for OldFile { name, .. } in FILES {
            fs::copy(Path::new(RELEASED).join(name), dir.path().join(name)).expect("the file is frozen");
        }
        dir
    }

    fn read(dir: &TempDir, name: &str) -> String {
        fs::read_to_string(dir.path().join(name)).expect("it is there")
    }

    fn new_files(dir: &TempDir) -> [String; 4] {
        FILES.map(|file| read(dir, file.new_name))
    }

    fn converted() -> TempDir {
        let dir = released();
        convert(dir.path(), NOW).expect("it is converted");
        dir
    }

    fn id(dir: &TempDir) -> Result<NodeId, DataDirError> {
        DataDir::open("demo", dir.path(), FRESH, NOW).map(|(_, start)| start.id)
    }

    #[test]
    fn the_member_keeps_its_id_and_peers_and_the_old_files_stay_as_they_are() {
        let dir = released();
        let (_open, start) = DataDir::open("demo", dir.path(), FRESH, 0).unwrap();
        assert_eq!((start.id, start.epoch, start.peers.len()), (ID, 1_798_206_689, 1));
        assert_eq!(FILES.map(|file| read(&dir, file.name)), FILES.map(|file| read(&released(), file.name)));
    }

    #[test]
    fn the_saved_view_is_read_before_and_after_the_conversion() {
        for dir in [released(), converted()] {
            let view = SavedView::read(dir.path(), NOW).unwrap().expect("it is saved");
            let db = view.reader().last_known("db").unwrap();
            let other = db.stale().next().expect("an instance");
            assert_eq!((view.len(), other.instance.address.port, &*other.member.zone), (2, 6433, "z2"));
        }
    }

    #[test]
    fn a_conversion_that_was_interrupted_at_any_step_is_completed() {
        let steps: Vec<String> = FILES.iter().flat_map(|file| [file.new_name.to_owned(), file.mark_name()]).collect();
        let whole = converted();
        for done in 0..steps.len() {
            let dir = released();
            for name in &steps[..done] {
                fs::write(dir.path().join(name), read(&whole, name)).unwrap();
            }
            fs::write(dir.path().join(format!("{}.new", steps[done])), "{\"check").unwrap();
            convert(dir.path(), NOW).unwrap();
            assert_eq!(new_files(&dir), new_files(&whole), "after {done} steps");
        }
    }

    #[test]
    fn what_was_removed_after_the_conversion_does_not_return() {
        let dir = converted();
        for name in ["member.jsonl", "keyring.jsonl"] {
            fs::remove_file(dir.path().join(name)).unwrap();
        }
        assert_eq!(id(&dir).unwrap(), FRESH);
        assert!(!dir.path().join("keyring.jsonl").exists());
    }

    #[test]
    fn what_the_old_release_saved_after_a_rollback_wins_and_the_other_file_is_kept() {
        let dir = converted();
        let before = read(&dir, "member.jsonl");
        let state = r#"{"id":5,"epoch":1,"peers":[]}"#;
        let file = format!(r#"{{"format":1,"checksum":{},"state":{state}}}"#, xxh3_64(state.as_bytes()));
        fs::write(dir.path().join("state.json"), file).unwrap();
        assert_eq!(id(&dir).unwrap(), NodeId(5));
        assert_eq!(read(&dir, &format!("member.jsonl.replaced-{NOW}-1")), before);
    }

    #[test]
    fn an_old_keyring_replaces_only_one_with_fewer_changes() {
        for (revision, is_replaced) in [(2, false), (3, false), (4, true)] {
            let dir = converted();
            let before = read(&dir, KEYRING.new_name);
            let ring = format!(r#"{{"revision":{revision}}}"#);
            let file = format!(r#"{{"format":1,"checksum":{},"ring":{ring}}}"#, xxh3_64(ring.as_bytes()));
            fs::write(dir.path().join(KEYRING.name), file).unwrap();
            convert(dir.path(), NOW).unwrap();
            assert_eq!(read(&dir, KEYRING.new_name) != before, is_replaced, "revision {revision}");
        }
    }

    #[test]
    fn damage_to_a_converted_file_or_to_the_view_does_not_stop_the_start() {
        for (dir, name) in [(converted(), KEYRING.name), (released(), VIEW.name)] {
            fs::write(dir.path().join(name), "").unwrap();
            assert_eq!(id(&dir).unwrap(), ID);
        }
    }

    #[test]
    fn a_file_with_other_line_ends_and_a_byte_order_mark_is_the_same_file() {
        let dir = released();
        for OldFile { name, .. } in FILES {
            fs::write(dir.path().join(name), format!("\u{feff}{}\r\n", read(&dir, name).replace('\n', "\r\n")))
                .unwrap();
        }
        convert(dir.path(), NOW).unwrap();
        assert_eq!(new_files(&dir), new_files(&converted()));
    }

    #[test]
    fn a_damaged_file_is_an_error_and_no_new_identity() {
        let dir = released();
        let whole = read(&dir, "state.json");
        for damaged in ["", &whole[..50], &whole.replace("7901", "7902")] {
            fs::write(dir.path().join("state.json"), damaged).unwrap();
            let error = id(&dir).unwrap_err().to_string();
            assert!(error.contains("state.json") && error.contains("move it away"), "{error}");
            assert!(!dir.path().join("member.jsonl").exists());
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn white_space_is_removed_only_between_values(texts: Vec<String>) {
            let dir = tempfile::tempdir().unwrap();
            let path = dir.path().join("file");
            let texts = [texts, vec!["a \\\" b \\".to_owned()]];
            fs::write(&path, serde_json::to_vec_pretty(&texts).unwrap()).unwrap();
            prop_assert_eq!(&*read_compact(&path).unwrap().unwrap(), &serde_json::to_vec(&texts).unwrap());
        }

        #[test]
        fn a_changed_byte_is_an_error_or_changes_nothing(at: proptest::sample::Index, to: u8) {
            let dir = released();
            let file = &FILES[2];
            let whole = file.read_unconverted(dir.path()).unwrap().unwrap().entries;
            let mut bytes = read(&dir, file.name).into_bytes();
            *at.get_mut(&mut bytes) = to;
            fs::write(dir.path().join(file.name), bytes).unwrap();
            if let Ok(content) = file.read_unconverted(dir.path()) {
                prop_assert_eq!(content.unwrap().entries, whole);
            }
        }
    }
}
