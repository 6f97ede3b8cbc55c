//! How other registries write an instance. Their APIs, the imports and the exports all convert here.
//!
//! - [`consul_instance`] converts a service in Consul's JSON, which [`json_body`] reads. [`consul_original`] is what a
//!   record cannot hold of it.
//! - [`etcd_entry`], [`etcd_keys`] and [`stored_value`] convert keys and their values.
//! - [`prefixes`] maps the keys of other registries to namespaces, and gives instances keys.
//! - [`dubbo`] is how Dubbo describes its providers, in whatever registry.

pub(crate) mod consul_instance;
pub(crate) mod consul_original;
#[cfg_attr(not(all(feature = "zookeeper", feature = "nacos")), allow(dead_code, reason = "those APIs use most of it"))]
pub(crate) mod dubbo;
#[cfg_attr(not(feature = "etcd"), allow(unreachable_pub, reason = "that API makes it public"))]
pub(crate) mod etcd_entry;
pub(crate) mod etcd_keys;
mod etcd_layout;
pub(crate) mod json_body;
pub mod prefixes;
pub(crate) mod stored_value;
mod value_format;
