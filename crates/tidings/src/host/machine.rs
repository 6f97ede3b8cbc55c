//! The name and the variables that a member finds on its machine, and the defaults by which the members of one machine
//! find each other.

use std::ffi::{OsStr, OsString};
use std::net::{Ipv4Addr, SocketAddr};

pub use tidings_core::grammar::parse_bool;

/// The cluster of members that are started without the name of a cluster.
pub const DEFAULT_CLUSTER: &str = "dev";

/// Where `tidings dev` and `tidings node` listen by default.
pub const DEFAULT_GOSSIP: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 7900);

/// Returns the name of this machine without its domain.
pub fn host_name() -> String {
    #[cfg(unix)]
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    #[cfg(not(unix))]
    let name = std::env::var("COMPUTERNAME").unwrap_or_default();
    match name.split('.').next() {
        Some(first) if !first.is_empty() => first.to_owned(),
        _ => "localhost".to_owned(),
    }
}

/// The value of an environment variable, without spaces around it. An empty or blank variable is not set.
pub fn variable(name: impl AsRef<OsStr>) -> Option<OsString> {
    let value = std::env::var_os(name)?;
    let value = value.to_str().map_or_else(|| value.clone(), |text| text.trim().into());
    Some(value).filter(|value| !value.is_empty())
}
