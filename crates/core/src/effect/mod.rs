//! The interface between the core and its driver: what can happen to a node, and what the node wants done.

mod delivery;
mod event;
mod forget_refusal;
mod identity_input;
mod input;
mod input_error;
mod outbox;
mod partition;
mod problem;
mod report;

pub use delivery::{DeliveryResult, UnconfirmedMember, UnconfirmedReason};
pub use event::{Event, GoneReason};
pub use forget_refusal::ForgetRefusal;
pub use identity_input::IdentityInput;
pub use input::{Input, InstanceBeforeRestart};
pub use input_error::InputError;
pub use outbox::{Datagram, Outbox, StreamFailure, StreamReply, StreamRequest};
pub use partition::{PARTITION_NAMES_MAX, PARTITION_ZONES_MAX, Partition};
pub use problem::{Fatal, KeyProblem, Warning};
pub use report::Report;
