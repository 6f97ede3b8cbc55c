//! `tidings keys`: shows and changes the cluster keys of all members.

use std::io::Read as _;
use std::path::PathBuf;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value, json};

use super::super::exit::{CliFailure, Exit};
use super::super::keys::KEY_VARIABLE;
use super::super::output::Output;
use super::Common;
use super::show::{Column, Sheet, bold, column, dim, plain, rows, text};

/// Extra time to wait for a request, because the agent sends a key change to all members first.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(30);

/// The maximum number of bytes that are read of a key, including comments and line breaks.
const KEY_BYTES_MAX: u64 = 4_096;

/// Show and change the cluster keys of all members.
///
/// Secrets are never shown. To replace a key in a running cluster, add the new key, use it once every member has it,
/// and remove the old one.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct KeysArgs {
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

const KEYS: &[Column] = &[
    column("MEMBER", |row| bold(row, "/member")),
    column("KEY", |row| plain(row, "/id")),
    column("SEALS", |row| (if row["in_use"] == true { "yes".to_owned() } else { String::new() }, "")),
    column("FINGERPRINT", |row| dim(row, "/fingerprint")),
    column("ERROR", |row| (text(row, "/error"), crate::cli::output::table::RED)),
];

fn read(file: Option<PathBuf>) -> Result<String, CliFailure> {
    let failed = |error: std::io::Error| CliFailure::new(Exit::Failed, format!("the key: {error}"));
    let mut key = String::new();
    match file {
        Some(path) if path.as_os_str() == "-" => {
            std::io::stdin().take(KEY_BYTES_MAX).read_to_string(&mut key).map_err(failed)?;
        }
        Some(path) => {
            let file = std::fs::File::open(path).map_err(failed)?;
            file.take(KEY_BYTES_MAX).read_to_string(&mut key).map_err(failed)?;
        }
        None => key = std::env::var(KEY_VARIABLE).unwrap_or_default(),
    }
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
    // Older agents refuse a parameter that they do not know, so it is sent only if needed.
    let query = |force| if force { "?force=true" } else { "" };
    let whole = match args.command {
        None | Some(KeysSubcommand::List) => api.get("/v2/keys").await,
        Some(KeysSubcommand::Add { key_file }) => {
            let wish = json!({ "key": read(key_file)? });
            api.send(Method::POST, "/v2/keys", Some(&wish), EXTRA_TIMEOUT).await
        }
        Some(KeysSubcommand::Use { key, force }) => {
            api.send(Method::POST, &format!("/v2/keys/{key}/use{}", query(force)), None, EXTRA_TIMEOUT).await
        }
        Some(KeysSubcommand::Remove { key, force }) => {
            api.send(Method::DELETE, &format!("/v2/keys/{key}{}", query(force)), None, EXTRA_TIMEOUT).await
        }
    }?;
    let held = by_member(&whole);
    let nothing = "there is no key: any host that reaches the port can join";
    let notice = missing_keys_notice(&held);
    screen.show(&Sheet { whole: &whole, rows: held.iter().collect(), columns: KEYS, nothing, notice }).await.map(drop)
}

/// Returns one row for each member and key, and one for each member that did not answer.
pub(super) fn by_member(whole: &Value) -> Vec<Value> {
    let mut held = Vec::new();
    let mut add = |member: &str, keys: Vec<&Value>| {
        for key in keys {
            let mut row = key.clone();
            row["member"] = Value::from(member);
            held.push(row);
        }
    };
    add("(this agent)", rows(whole, "/keys"));
    for member in rows(whole, "/members") {
        add(&text(member, "/member"), rows(member, "/keys"));
    }
    let silent = rows(whole, "/members").into_iter().filter(|member| member.get("error").is_some());
    held.extend(silent.map(|member| json!({ "member": member["member"], "error": member["error"] })));
    held
}

/// Returns a notice that names the members that lack a key or did not answer. `None` if all members have the same keys.
pub(super) fn missing_keys_notice(held: &[Value]) -> Option<String> {
    let mut fingerprints: Vec<String> =
        held.iter().map(|row| text(row, "/fingerprint")).filter(|text| !text.is_empty()).collect();
    fingerprints.sort();
    fingerprints.dedup();
    let mut members: Vec<String> = held.iter().map(|row| text(row, "/member")).collect();
    members.sort();
    members.dedup();
    let has = |member: &str, key: &str| {
        held.iter().any(|row| text(row, "/member") == member && text(row, "/fingerprint") == key)
    };
    let lacking: Vec<&String> =
        members.iter().filter(|member| fingerprints.iter().any(|key| !has(member, key))).collect();
    let names = lacking.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
    (!lacking.is_empty()).then(|| format!("not every member has every key: {names}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_without_a_key_or_an_answer_are_named() {
        let key = |id: u8| json!({ "id": id, "fingerprint": format!("{id:016x}"), "in_use": id == 1 });
        let whole = json!({
            "keys": [key(1), key(2)],
            "members": [
                { "member": "b", "keys": [key(1), key(2)] },
                { "member": "c", "keys": [key(1)] },
                { "member": "d", "error": "no answer" },
            ],
        });
        let held = by_member(&whole);
        assert_eq!(held.len(), 6);
        assert_eq!(missing_keys_notice(&held), Some("not every member has every key: c, d".to_owned()));
        let equal = json!({ "keys": [key(1)], "members": [{ "member": "b", "keys": [key(1)] }] });
        assert_eq!(missing_keys_notice(&by_member(&equal)), None);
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
