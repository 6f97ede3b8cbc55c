//! The agent's one reading of the view, which all its interfaces share. It knows no protocol.
//!
//! - [`listing`] decides which instances are listed, and which of them get calls.
//! - [`metadata`] keeps the private metadata of one interface from the clients of the others.
//! - [`consul_original`] is that of Consul's API, which DNS reads too.
//! - [`regions`] says which region a question is about.
//! - [`spellings`] finds services by their name in any case.
//! - [`summaries`] remembers something of every service, and leaves its instances packed.
//! - [`changes`] says which services have changed, and wakes the tasks that wait for them.
//! - [`index`] has the numbers of blocking queries, and [`index_updater`] keeps them current.
//! - [`prefixes`] maps the keys of other registries to namespaces, and gives instances keys.
//! - [`dubbo`] is how Dubbo describes its providers, in whatever registry.
//! - [`consul_instance`], [`etcd_entry`], [`etcd_keys`] and [`stored_value`] convert between instances and the entries
//!   of other registries, for their APIs and for imports and exports. They read JSON with [`json_body`].

pub(crate) mod changes;
pub(crate) mod consul_instance;
pub(crate) mod consul_original;
#[cfg_attr(not(all(feature = "zookeeper", feature = "nacos")), allow(dead_code, reason = "those APIs use most of it"))]
pub(crate) mod dubbo;
#[cfg_attr(not(feature = "etcd"), allow(unreachable_pub, reason = "that API makes it public"))]
pub(crate) mod etcd_entry;
pub(crate) mod etcd_keys;
mod etcd_layout;
pub(crate) mod index;
pub(crate) mod index_updater;
pub(crate) mod json_body;
pub(crate) mod listing;
pub(crate) mod metadata;
pub(crate) mod pace;
pub mod prefixes;
pub(crate) mod regions;
pub(crate) mod spellings;
pub(crate) mod stored_value;
pub(crate) mod summaries;
mod value_format;
