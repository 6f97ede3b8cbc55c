//! Checks of the repository itself: its rules, its manual, and the list of names that users depend on.

#[path = "../support/mod.rs"]
pub mod support;

#[path = "../support/page.rs"]
mod page;

mod builds;
mod docs;
mod public_names;
mod tidy;
