//! Members with identities.

mod certificates;
mod fixture;
mod hostile;
mod modes;
mod rules;
mod too_old;
mod topics;
