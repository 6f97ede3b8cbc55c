//! The commands that a driver obeys.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::{mpsc, oneshot};

use super::check_runner::{CheckRunner, HealthCheckResult};
use super::measurer::MeasureRequest;
use crate::driver::explanation::{Explanation, MissingStory};
use crate::driver::operator::{ChangedInstance, OwnerRefusal};
use crate::driver::stats::MemberStats;
use crate::identity::IdentityError;
use crate::identity::renewal::Renewal;
use crate::registry::{MemberChangeError, TagEdit};
use crate::trust::rotate::{KeyChange, KeysError, KeysStatus};
use tidings_core::detector::Rtt;
use tidings_core::effect::{DeliveryResult, Input, InputError, StreamFailure};
use tidings_core::identity::{RulesError, SignedRules};
use tidings_core::membership::{Member, NodeId};
use tidings_core::messaging::{MessagingError, MessagingInput, OutgoingQuery, QueryAnswer};
use tidings_core::node::Agreement;
use tidings_core::own::{InstanceChange, RuntimeProgress};
use tidings_core::records::{Instance, Key, MemberTags, RestartPhase};
use tidings_core::sorted_map::SortedMap;
use tidings_core::wire::{Story, StorySubject};

/// What handles ask the driver to do.
#[derive(Debug)]
pub(crate) enum DriverCommand {
    /// Register an instance that belongs to the registration `serial`.
    Register { serial: u64, instance: Arc<Instance>, done: oneshot::Sender<Result<(), RegistrationRefusal>> },
    /// Replace the instance with the same id, if it still belongs to the registration `serial`.
    Update { serial: u64, instance: Arc<Instance>, done: oneshot::Sender<Result<(), RegistrationRefusal>> },
    /// Withdraw the instance, if it still belongs to the registration `serial`.
    Withdraw { serial: u64, key: Key, done: Option<oneshot::Sender<Result<(), RegistrationRefusal>>> },
    /// Keep the instance although its registration guard is gone, until the member leaves or the instance is registered
    /// again.
    Keep { serial: u64, key: Key },
    /// Publish the notice of a sharded worker in the instance, or no longer.
    NoteWorker { key: Key, notice: Option<Arc<str>> },
    /// Run a health check of the instance, if it still belongs to the registration `serial`.
    SetCheck { serial: u64, runner: CheckRunner },
    /// A run of the check with the serial `check` has ended.
    Checked { key: Key, check: u64, outcome: HealthCheckResult },
    /// Take a turn, because the member's writes have new work.
    Turn,
    /// The watchdog has found a change.
    Runtime(RuntimeProgress),
    /// Report how many members have the same records as this one and know the same members. Then ask the members of
    /// which this is not known yet.
    Survey(oneshot::Sender<Agreement>),
    /// Send a canary, if this member is the one that sends them.
    Canary,
    /// No member has answered the attempts to join: become ready all the same.
    StartAlone,
    /// Tell all members that this one takes no new work, then close the gate, after `within` at the latest. `done` gets
    /// the members that confirmed this, as soon as they have.
    Drain { within: Duration, done: oneshot::Sender<Arc<DeliveryResult>> },
    /// Send the record of a draining instance to all members. `done` gets the members that confirmed the record, when
    /// no more requests come to the instance, or after the drain delay and `within`.
    Confirm { key: Key, within: Duration, done: oneshot::Sender<Arc<DeliveryResult>> },
    /// From now on, also join through these addresses.
    Join(Vec<SocketAddr>),
    /// Send the leave message once the own messages have spread, then stop.
    Leave,
    /// Make a change to the keyring, if one is given. Then send the keyring to all members and report which member has
    /// which keys.
    Keys(Option<KeyChange>, oneshot::Sender<Result<KeysStatus, KeysError>>),
    /// Use the new files of the identity.
    RenewIdentity(Box<Renewal>, oneshot::Sender<Result<(), IdentityError>>),
    /// Take the rules of an operator, and report whether they are news.
    ApplyRules(SignedRules, oneshot::Sender<Result<bool, RulesError>>),
    /// Report when the rules are in the data directory, if there is one.
    ConfirmRules(oneshot::Sender<Result<(), String>>),
    /// Ask the members that may lack this member's rules, and report which members are known to have them.
    SurveyRules(oneshot::Sender<SortedMap<NodeId, bool>>),
    /// Change the tags of this member, and report all its tags.
    Tags(TagEdit, oneshot::Sender<Result<MemberTags, MemberChangeError>>),
    /// Publish where this member stands in a planned restart.
    SetRestart(RestartPhase),
    /// Takes into use the state that was set aside last.
    ReleaseAside(oneshot::Sender<Result<(), crate::store::data_dir::DataDirError>>),
    /// Stops saving the members that this start has not met, and waits for no join.
    ForgetSavedMembers,
    /// Publish the inputs of an importer, and report their results.
    Import(Vec<Input<'static>>, oneshot::Sender<Vec<Result<(), InputError>>>),
    /// Set a value, publish a message, or reply to a query.
    Messaging(MessagingInput, Option<oneshot::Sender<Result<(), MessagingError>>>),
    /// Ask members, and send each result into `answers`.
    Query {
        query: OutgoingQuery,
        answers: mpsc::UnboundedSender<QueryAnswer>,
        done: oneshot::Sender<Result<(), MessagingError>>,
    },
    /// Report the metrics.
    Stats(oneshot::Sender<MemberStats>),
    /// Report why a member is believed to be in its current state.
    Explain(NodeId, oneshot::Sender<Option<Explanation>>),
    /// Fetch a story from another member.
    Story(Arc<Member>, StorySubject, oneshot::Sender<Result<Story, MissingStory>>),
    /// Send an operator's request to the member at this address.
    AskMember(SocketAddr, Bytes, oneshot::Sender<Result<Bytes, StreamFailure>>),
    /// Make an operator's change of an instance; with `only_of`, only if that registration made it. A drain is only
    /// begun.
    Override { key: Key, change: InstanceChange, only_of: Option<u64>, done: oneshot::Sender<OverrideResult> },
    /// Report the round-trip times to the members that were probed.
    Rtts(oneshot::Sender<SortedMap<NodeId, Rtt>>),
    /// Measure round trips and loss.
    Measure(MeasureRequest),
    /// After the first stall, wake up often, to learn the lengths of further ones.
    TimeStallsClosely,
    /// Forget a member that is unreachable.
    Forget(NodeId, oneshot::Sender<Result<(), InputError>>),
    /// Forget a silent member without asking others.
    ForceForget(NodeId, oneshot::Sender<Result<(), InputError>>),
    /// Send a reply after this time. Handles use it because the program's own runtime may have no timers.
    After(Duration, oneshot::Sender<()>),
    /// Stop, because a task panicked.
    TaskPanicked { does: &'static str, error: Arc<str> },
    /// Answer through `paused`, then stand still until the sender of `resumed` is dropped.
    #[cfg(feature = "test-cluster")]
    Pause { paused: oneshot::Sender<()>, resumed: std::sync::mpsc::Receiver<()> },
    /// Stop without a leave message, although there are handles.
    #[cfg(feature = "test-cluster")]
    Kill,
    /// Let a test use the node.
    #[cfg(feature = "test-cluster")]
    Tamper(super::tampering::Tampering),
    /// Panic, as a bug would.
    #[cfg(test)]
    Panic,
}

impl DriverCommand {
    /// Whether this is a change of one instance that can share its snapshot with others.
    pub(super) const fn changes_instance(&self) -> bool {
        matches!(self, Self::Register { .. } | Self::Update { .. } | Self::Withdraw { .. } | Self::Keep { .. })
    }
}

/// The instance after an operator's change, and the serial of the registration that made it.
pub(crate) type OverrideResult = Result<(ChangedInstance, u64), OwnerRefusal>;

/// Why a command did not change a registration.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum RegistrationRefusal {
    /// Another registration of this member has the id.
    IdInUse,
    /// The node refused the change.
    Input(InputError),
}

impl From<InputError> for RegistrationRefusal {
    fn from(error: InputError) -> Self {
        Self::Input(error)
    }
}
