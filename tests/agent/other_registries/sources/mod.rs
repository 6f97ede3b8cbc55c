//! Imports from sources, and exports to them.

mod beside;
mod consul;
mod etcd;
mod kubernetes;
mod regions;
