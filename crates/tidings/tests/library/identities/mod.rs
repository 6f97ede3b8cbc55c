//! Members with identities.

mod certificates;
mod fixture;
mod modes;
mod rules;
