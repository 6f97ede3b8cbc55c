//! Conclusions from the view and its events, the same in the agent's answers and on every screen.

pub mod calls;
pub mod instance_fields;
pub mod network_event;
pub mod successors;
