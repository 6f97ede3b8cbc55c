//! The errors of a start.

use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use crate::driver::DriverStartError;
use crate::driver::join_diagnosis::JoinDiagnosis;
use crate::net::target::Target;
use crate::trust::rotate::KeysError;
use tidings_core::effect::Warning;
use tidings_core::records::InstanceError;
use tidings_core::view::StopReason;

/// Why a member could not start. Nothing is left running.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The cluster name, the member name or the zone breaks a rule.
    #[error(transparent)]
    Invalid(#[from] InstanceError),
    /// A join target cannot be parsed.
    #[error(transparent)]
    Target(Box<dyn Error + Send + Sync>),
    /// Other machines can reach this address. Without a cluster key only loopback addresses are accepted.
    #[error(
        "cannot {what} {addr}: without a cluster key only loopback addresses are accepted; set a key, or \
             allow it with `insecure`"
    )]
    NotLoopback {
        /// What the address is for: `bind`, `advertise` or `join`.
        what: &'static str,
        /// The address that other machines can reach.
        addr: SocketAddr,
    },
    /// A setting of the protocol is out of range, or two settings contradict each other.
    #[error(transparent)]
    Tuning(Box<dyn Error + Send + Sync>),
    /// The cluster keys cannot form a keyring.
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The key file cannot be read, is open to other users, or has a line that is no key.
    #[error(transparent)]
    KeyFile(Box<dyn Error + Send + Sync>),
    /// There are more join targets than [`JOIN_MAX`](super::JOIN_MAX).
    #[error("{count} join targets, the limit is {limit}")]
    TooManyToJoin {
        /// The number of targets.
        count: usize,
        /// The highest allowed number.
        limit: usize,
    },
    /// The port cannot be bound, for example because it is in use.
    #[error(transparent)]
    Bind(Box<dyn Error + Send + Sync>),
    /// There is no address that the member could advertise.
    #[error(transparent)]
    Advertise(Box<dyn Error + Send + Sync>),
    /// The data directory is in use, belongs to another cluster, or cannot be read or written.
    #[error(transparent)]
    DataDir(Box<dyn Error + Send + Sync>),
    /// The identity or the certificates cannot be used.
    #[error(transparent)]
    Certificates(Box<dyn Error + Send + Sync>),
    /// The operating system refused something else, such as a thread or the file of a recording.
    #[error(transparent)]
    System(Box<dyn Error + Send + Sync>),
    /// No join target answered in time, or those that did refused this member.
    #[error("could not join through {} within {waited:?}: {}", targets_text(.join), cause_text(.diagnosis, .refusal))]
    #[non_exhaustive]
    NotJoined {
        /// The join targets.
        join: Vec<String>,
        /// How long the start waited.
        waited: Duration,
        /// Why the last member that answered could not be joined; `None` if no member answered.
        refusal: Option<Warning>,
        /// For people: what kept the member from joining, such as blocked UDP, a small MTU or its identity. `None` if
        /// `refusal` says it, or if the start waited less than five seconds and the examination had not ended.
        diagnosis: Option<String>,
    },
    /// The member stopped while it was joining, for example because its name belongs to another live member.
    #[error(transparent)]
    Stopped(StopReason),
}

tidings_core::debug_as_message!(StartError);

impl StartError {
    pub(super) fn not_joined(
        join: Vec<String>,
        waited: Duration,
        refusal: Option<Warning>,
        found: Option<&JoinDiagnosis>,
    ) -> Self {
        let found = found.filter(|found| refusal.is_none() || found.is_about_identity);
        Self::NotJoined { join, waited, refusal, diagnosis: found.map(|found| found.text.clone()) }
    }
}

fn targets_text(join: &[String]) -> String {
    let shown = |text: &String| match text.parse() {
        Ok(command @ Target::Command(_)) => command.shown(),
        _ => text.clone(),
    };
    let join: Vec<_> = join.iter().map(shown).collect();
    if join.is_empty() { "its saved members (no join target is set)".to_owned() } else { format!("any of {join:?}") }
}

fn cause_text(diagnosis: &Option<String>, refusal: &Option<Warning>) -> String {
    match (diagnosis, refusal) {
        (Some(diagnosis), _) => diagnosis.clone(),
        (None, Some(warning)) => crate::driver::warning_text(warning, None),
        (None, None) => {
            "no answer; check that a member runs there, and that no firewall drops UDP or large datagrams".into()
        }
    }
}

impl From<DriverStartError> for StartError {
    fn from(error: DriverStartError) -> Self {
        match error {
            DriverStartError::Stopped(reason) => Self::Stopped(reason),
            DriverStartError::Bind(_) => Self::Bind(error.into()),
            DriverStartError::Advertise(_) => Self::Advertise(error.into()),
            DriverStartError::DataDir(_) => Self::DataDir(error.into()),
            DriverStartError::Trust(_) => Self::Certificates(error.into()),
            _ => Self::System(error.into()),
        }
    }
}
