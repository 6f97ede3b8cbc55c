//! How other registries write an instance. Their APIs, the imports and the exports all convert here.
//!
//! - [`consul_instance`] converts a service in Consul's JSON, which [`json_body`] reads. [`consul_original`] is what a
//!   record cannot hold of it.
//! - [`etcd_entry`], [`etcd_keys`] and [`stored_value`] convert keys and their values.
//! - [`prefixes`] maps the keys of other registries to namespaces, and gives instances keys.
//! - [`dubbo`] is how Dubbo describes its providers, in whatever registry.

pub mod consul_instance;
pub mod consul_original;
pub mod dubbo;
pub mod etcd_entry;
pub mod etcd_keys;
mod etcd_layout;
pub mod json_body;
pub mod prefixes;
pub mod stored_value;
mod value_format;
