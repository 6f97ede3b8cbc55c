//! The result of a reload, as a node prints it.

use std::time::Duration;

/// The result of a reload.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Reloaded {
    /// Settings that changed and took effect.
    pub changed: Vec<String>,
    /// Ids of instances that were registered or changed.
    pub registered: Vec<String>,
    /// Ids of instances that were deregistered.
    pub deregistered: Vec<String>,
    /// Settings that changed, but need a restart.
    pub needs_restart: Vec<String>,
    /// Errors of single instances, of the tags or of the certificate. Everything else took effect.
    pub failed: Vec<String>,
    /// The pause before what failed is tried again. `None` if nothing failed, or if only the next SIGHUP tries again.
    pub retry: Option<Duration>,
}

impl std::fmt::Display for Reloaded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let parts = [
            ("changed", &self.changed),
            ("registered", &self.registered),
            ("deregistered", &self.deregistered),
            ("needs a restart", &self.needs_restart),
            ("failed", &self.failed),
        ];
        let told = parts.iter().filter(|(_, list)| !list.is_empty());
        let told: Vec<_> = told.map(|(what, list)| format!("{what}: {}", list.join(", "))).collect();
        f.write_str(if told.is_empty() { "nothing changed" } else { "" })?;
        f.write_str(&told.join("; "))?;
        match self.retry {
            Some(after) => write!(f, "; next attempt in {after:?}"),
            None if !self.failed.is_empty() => f.write_str("; next attempt at the next SIGHUP"),
            None => Ok(()),
        }
    }
}
