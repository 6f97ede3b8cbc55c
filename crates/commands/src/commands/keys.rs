//! `tidings keys`: shows and changes the cluster keys of all members.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};
use tidings::internal::machine::variable;
use tidings_core::collect::CollectTree as _;
use tidings_core::text_file::{read_text, read_text_file};

use super::Common;
use super::answer::Answer;
use super::show::{Column, Sheet, bold, column, dim, joined, optional};
use crate::KEY_VARIABLE;
use crate::exit::{CliFailure, Exit};
use crate::output::Output;
use tidings_agent_runtime::v2::{KeyJson, KeyRequestJson, KeysJson};

/// Extra time to wait for a request, because the agent sends a key change to all members first.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(30);

/// The largest file with a key, including comments and line breaks.
const KEY_BYTES_MAX: u64 = 64 * 1024;

/// Show and change the cluster keys of all members.
///
/// Secrets are never shown. To replace a key in a running cluster, add the new key, use it once every member has it,
/// and remove the old one.
#[derive(Debug, clap::Args)]
#[command(mut_args = |option| option.global(true))]
pub struct KeysArgs {
    #[command(flatten)]
    common: Common,

    #[command(subcommand)]
    command: Option<KeysSubcommand>,
}

#[derive(Debug, clap::Subcommand)]
enum KeysSubcommand {
    /// Show which keys each member has, and with which key it encrypts
    List,
    /// Add a key from a file, standard input or TIDINGS_KEY. The key cannot be an argument, because other users could
    /// see it
    Add {
        /// The file with the key, as tidings keygen prints it; - is standard input
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
    },
    /// Encrypt with this key from now on; refused until every member has confirmed that it has the key
    Use {
        /// The id of the key
        key: u8,
        /// Do it even if a member has not confirmed; that member may be locked out
        #[arg(long)]
        force: bool,
    },
    /// Remove a key; members then no longer accept messages encrypted with it. Refused until every member has
    /// confirmed the key in use
    Remove {
        /// The id of the key
        key: u8,
        /// Do it even if a member has not confirmed; that member may be locked out
        #[arg(long)]
        force: bool,
    },
}

/// How the rows name the member of the agent that was asked.
const OWN_NAME: &str = "(this agent)";

/// A key of a member, or the reason why the member did not report its keys.
struct KeyRow {
    member: String,
    key: Option<KeyJson>,
    error: Option<String>,
}

const KEYS: &[Column<KeyRow>] = &[
    column("MEMBER", |row| bold(&row.member)),
    column("KEY", |row| optional(row.key.as_ref().map(|key| key.id))),
    column("SEALS", |row| optional(row.key.as_ref().filter(|key| key.in_use).map(|_| "yes"))),
    column("FINGERPRINT", |row| dim(row.key.as_ref().map_or("", |key| &key.fingerprint))),
    column("ERROR", |row| (row.error.clone().unwrap_or_default(), crate::output::table::RED)),
];

fn read(file: Option<PathBuf>) -> Result<String, CliFailure> {
    let key = match file {
        Some(path) if path.as_os_str() == "-" => read_text(std::io::stdin(), KEY_BYTES_MAX),
        Some(path) => read_text_file(&path, KEY_BYTES_MAX),
        None => Ok(variable(KEY_VARIABLE).unwrap_or_default().to_string_lossy().into_owned()),
    };
    // The path is not shown: it may be a key that was given in its place.
    let key = key.map_err(|error| CliFailure::new(Exit::Failed, format!("the key file: {error}")))?;
    let lines: Vec<&str> = key
        .lines()
        .map(|line| line.split('#').next().unwrap_or_default().trim())
        .filter(|line| !line.is_empty())
        .collect();
    match lines[..] {
        [key] => Ok(key.to_owned()),
        [] => Err(CliFailure::new(Exit::Usage, format!("no key: name a file with --key-file, or set {KEY_VARIABLE}"))),
        _ => Err(CliFailure::new(Exit::Usage, "more than one key; add them one by one")),
    }
}

pub(super) async fn run(args: KeysArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let query = |force| if force { "?force=true" } else { "" };
    let answer: Answer<KeysJson> = match args.command {
        None | Some(KeysSubcommand::List) => api.read("/v2/keys").await,
        Some(KeysSubcommand::Add { key_file }) => {
            let body = json!(KeyRequestJson { key: read(key_file)? });
            api.send(Method::POST, "/v2/keys", Some(&body), EXTRA_TIMEOUT).await
        }
        Some(KeysSubcommand::Use { key, force }) => {
            api.send(Method::POST, &format!("/v2/keys/{key}/use{}", query(force)), None, EXTRA_TIMEOUT).await
        }
        Some(KeysSubcommand::Remove { key, force }) => {
            api.send(Method::DELETE, &format!("/v2/keys/{key}{}", query(force)), None, EXTRA_TIMEOUT).await
        }
    }?;
    let sheet = Sheet {
        whole: &answer.json,
        lines: &json_lines(&answer),
        rows: &by_member(&answer),
        columns: KEYS,
        nothing: "there is no key: any host that reaches the port can join",
        notice: missing_keys_notice(&answer),
    };
    screen.show(&sheet).await.map(drop)
}

/// Returns one row for each member and key, and then one for each member that did not answer.
fn by_member(all: &KeysJson) -> Vec<KeyRow> {
    let held = |member: &str, key: &KeyJson| KeyRow { member: member.to_owned(), key: Some(key.clone()), error: None };
    let mut rows: Vec<_> = all.keys.iter().map(|key| held(OWN_NAME, key)).collect();
    for other in &all.members {
        rows.extend(other.keys.iter().flatten().map(|key| held(&other.member, key)));
    }
    let silent = all.members.iter().filter(|other| other.error.is_some());
    rows.extend(silent.map(|other| KeyRow { member: other.member.to_string(), key: None, error: other.error.clone() }));
    rows
}

/// The rows as JSON, with each key as the agent sent it.
fn json_lines(answer: &Answer<KeysJson>) -> Vec<Value> {
    let holders = [&answer.json].into_iter().chain(answer.json_list("members"));
    let mut keys = holders.filter_map(|holder| holder["keys"].as_array()).flatten().cloned();
    let line = |row: KeyRow| {
        let mut line = keys.next().unwrap_or_else(|| json!({ "error": row.error }));
        line["member"] = Value::from(row.member);
        line
    };
    by_member(answer).into_iter().map(line).collect()
}

/// Returns a notice that names the members that lack a key or did not answer. `None` if all members have the same keys.
pub(super) fn missing_keys_notice(all: &KeysJson) -> Option<String> {
    let rows = by_member(all);
    let held: BTreeSet<_> =
        rows.iter().filter_map(|row| Some((&row.member, &row.key.as_ref()?.fingerprint))).collect_tree();
    let fingerprints: BTreeSet<_> = held.iter().map(|(_, fingerprint)| *fingerprint).collect_tree();
    let lacks_one = |member: &&String| fingerprints.iter().any(|key| !held.contains(&(*member, *key)));
    let lacking: BTreeSet<_> = rows.iter().map(|row| &row.member).filter(lacks_one).collect_tree();
    (!lacking.is_empty()).then(|| format!("not every member has every key: {}", joined(lacking, ", ")))
}

#[cfg(test)]
mod tests {
    use super::super::fixture::typed;
    use super::*;

    #[test]
    fn members_without_a_key_or_an_answer_are_named() {
        let key = |id: u8| json!({ "id": id, "fingerprint": format!("{id:016x}"), "in_use": id == 1 });
        let other =
            |name: &str, key: &str, value: Value| json!({ "member": name, "member_id": "", "addr": "", key: value });
        let all: Answer<KeysJson> = typed(json!({
            "keys": [key(1), key(2)],
            "members": [
                other("b", "keys", json!([key(1), key(2)])),
                other("d", "error", json!("no answer")),
                other("c", "keys", json!([key(1)])),
            ],
        }));
        let lines = json_lines(&all);
        assert_eq!((lines.len(), &lines[4]["member"], &lines[4]["id"]), (6, &json!("c"), &json!(1)));
        assert_eq!(lines[5], json!({ "member": "d", "error": "no answer" }));
        assert_eq!(missing_keys_notice(&all), Some("not every member has every key: c, d".to_owned()));
        let equal = json!({ "keys": [key(1)], "members": [other("b", "keys", json!([key(1)]))] });
        assert_eq!(missing_keys_notice(&typed(equal)), None);
    }

    #[test]
    fn a_key_comes_from_a_file_with_comments() {
        let file = tempfile::NamedTempFile::new().expect("a temporary file");
        std::fs::write(file.path(), "# new\n  tdk1_x # here\n").expect("it is written");
        assert_eq!(read(Some(file.path().to_owned())).expect("one key"), "tdk1_x");
        std::fs::write(file.path(), "tdk1_x\ntdk1_y\n").expect("it is written");
        assert_eq!(read(Some(file.path().to_owned())).unwrap_err().exit, Exit::Usage);
    }
}
