//! The tests of each API by itself.

mod etcd;
mod eureka;
mod prefixes;
mod xds;
