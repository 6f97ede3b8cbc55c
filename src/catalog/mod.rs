//! The agent's one reading of the view, which all its interfaces share. It knows no protocol.
//!
//! - [`listing`] decides which instances are listed, and which of them get calls.
//! - [`metadata`] keeps the private metadata of one interface from the clients of the others.
//! - [`outages`] says which services have no healthy instance, including those that are no longer listed.
//! - [`regions`] says which region a question is about.
//! - [`spellings`] finds services by their name in any case.
//! - [`summaries`] remembers something of every service, and leaves its instances packed.
//! - `packed` decodes instances in passing, and `lazy_store` keeps keys and nodes only of the services that are read.
//! - [`memo`] keeps the text or the hash of each instance until it changes.
//! - [`changes`] says which services have changed, and wakes the tasks that wait for them. `report_queues` passes its
//!   reports on to the readers of single services.
//! - [`index`] has the numbers of blocking queries, and [`index_updater`] keeps them current.

pub(crate) mod changes;
pub(crate) mod index;
pub(crate) mod index_updater;
#[cfg(any(feature = "etcd", feature = "zookeeper"))]
pub(crate) mod lazy_store;
pub(crate) mod listing;
pub(crate) mod memo;
pub(crate) mod metadata;
pub(crate) mod outages;
pub(crate) mod pace;
pub(crate) mod packed;
pub(crate) mod regions;
mod report_queues;
pub(crate) mod spellings;
pub(crate) mod summaries;
