//! What a member knows of its earlier starts.

use super::Registry;

impl Registry {
    /// Whether the data directory named other members at the start: an earlier start knew them, and they had not left.
    #[doc(hidden)]
    pub fn had_members(&self) -> bool {
        self.driver().shared().had_members
    }
}
