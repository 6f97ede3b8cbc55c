//! Keeps each replaced policy beside the operator's key. An agent is not trusted to say which one came before.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use serde_json::json;
use tidings_core::identity::IdentityPolicy;

use super::policy_file;
use crate::exit::{CliFailure, Exit};

const FOLDER: &str = "replaced-policies";

/// Saves `old`, before `new` replaces it.
pub(super) fn save(identity: &Path, old: &IdentityPolicy, new: &IdentityPolicy) -> io::Result<()> {
    fs::create_dir_all(identity.join(FOLDER))?;
    fs::write(path(identity, new), policy_file::text_of(old).map_err(io::Error::other)?)
}

/// The policy that `in_force` has replaced.
pub(super) fn read(identity: &Path, in_force: &IdentityPolicy) -> Result<IdentityPolicy, CliFailure> {
    let path = path(identity, in_force);
    if path.exists() {
        return policy_file::read(&path);
    }
    let text = format!(
        "the policy in force was not applied with {identity:?}, so its predecessor is not saved there; apply a \
         file. If tidings history names another operator who has applied it, that one can undo it"
    );
    Err(CliFailure::new(Exit::NotFound, text))
}

/// The file is named after the successor, so an undo never takes back another operator's later change.
fn path(identity: &Path, successor: &IdentityPolicy) -> PathBuf {
    let hash = digest(&SHA256, json!(successor).to_string().as_bytes());
    identity.join(FOLDER).join(format!("before-{}.toml", HEXLOWER.encode(&hash.as_ref()[..8])))
}
