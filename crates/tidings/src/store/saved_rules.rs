//! The saved policy and revocations, so that they outlast a restart of all members.

use super::data_dir::{DataDir, DataDirError};
use super::state_file::StateFile;
use tidings_core::identity::SignedRules;

/// Each entry is one version of the rules. All versions at their limits take less than 3 MiB.
const RULES: StateFile = StateFile { name: "rules.jsonl", bytes_max: 4 << 20 };

impl DataDir {
    /// Reads the undamaged rules. `now` is the time in unix seconds.
    pub(crate) fn rules(&mut self, now: u64) -> Result<Vec<SignedRules>, DataDirError> {
        self.recover(RULES, now)
    }

    /// Replaces the saved rules. After an error, the existing file is still complete.
    pub(crate) fn save_rules(&self, rules: &[SignedRules]) -> Result<(), DataDirError> {
        self.write(RULES, rules)
    }
}
