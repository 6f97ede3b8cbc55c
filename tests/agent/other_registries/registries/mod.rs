//! The tests of each API by itself.

mod dubbo;
mod etcd;
mod eureka;
pub(crate) mod nacos;
mod prefixes;
mod xds;
mod zookeeper;
pub(crate) mod zookeeper_client;
