//! Checks of the repository itself: its rules, its manual, and the list of names that users depend on.

#[path = "../support/mod.rs"]
pub mod support;

mod docs;
mod public_names;
mod tidy;
