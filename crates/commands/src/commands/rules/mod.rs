//! The commands with which an operator changes the rules of a cluster: its policy and its revocations.

pub(super) mod confirmation;
pub(super) mod policy;
mod policy_change;
mod policy_effect;
mod policy_file;
mod policy_slips;
mod policy_undo;
pub(super) mod revoke;
mod signer;
