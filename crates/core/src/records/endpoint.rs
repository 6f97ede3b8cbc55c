//! The address at which an instance listens: an IP address or a DNS name, and a port.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::instance_error::{InstanceError, check_text, truncated};
use super::limits;

/// A host: an IP address, or a DNS name that callers resolve themselves.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Host {
    /// An IPv4 or IPv6 address.
    Ip(IpAddr),
    /// A DNS name.
    Name(Arc<str>),
}

/// The further names that distributions of Linux give to loopback in `/etc/hosts`.
const LOOPBACK_NAMES: [&str; 7] = [
    "localhost.localdomain",
    "localhost4",
    "localhost4.localdomain4",
    "localhost6",
    "localhost6.localdomain6",
    "ip6-localhost",
    "ip6-loopback",
];

impl Host {
    /// The host of an instance that listens on all addresses of its machine.
    pub const WILDCARD: Self = Self::Ip(IpAddr::V4(Ipv4Addr::UNSPECIFIED));

    /// Whether this is `0.0.0.0` or `::`. A member publishes its own address in place of such a host.
    pub fn is_wildcard(&self) -> bool {
        let ip = match self {
            Self::Ip(ip) => Some(*ip),
            Self::Name(name) => name.parse().ok(),
        };
        ip.is_some_and(|ip| ip.to_canonical().is_unspecified())
    }

    /// Whether this is a loopback address or one of its names, and so means another machine on each machine.
    pub fn is_loopback(&self) -> bool {
        match self {
            Self::Ip(ip) => ip.to_canonical().is_loopback(),
            Self::Name(name) => {
                let bare = name.trim_end_matches('.');
                // RFC 6761, section 6.3 reserves all names below `localhost`.
                let last_label = bare.rsplit('.').next().unwrap_or(bare);
                last_label.eq_ignore_ascii_case("localhost")
                    || LOOPBACK_NAMES.iter().any(|known| bare.eq_ignore_ascii_case(known))
                    || name.parse().is_ok_and(|ip| Self::Ip(ip).is_loopback())
            }
        }
    }
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(ip) => write!(f, "{ip}"),
            Self::Name(name) => f.write_str(name),
        }
    }
}

/// The address at which an instance listens.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Endpoint {
    /// The host.
    pub host: Host,
    /// The port; 0 if the service has none.
    pub port: u16,
}

impl Endpoint {
    /// An endpoint whose host is a DNS name. The name is validated with the instance, see
    /// [`Instance::check`](super::Instance::check).
    pub fn named(host: impl Into<Arc<str>>, port: u16) -> Self {
        Self { host: Host::Name(host.into()), port }
    }

    /// The endpoint as a socket address; `None` if its host is a DNS name. To connect to either kind, pass
    /// `to_string()` to a function that resolves names, such as `TcpStream::connect`.
    pub const fn socket_addr(&self) -> Option<SocketAddr> {
        match self.host {
            Host::Ip(ip) => Some(SocketAddr::new(ip, self.port)),
            Host::Name(_) => None,
        }
    }

    /// Reads `HOST:PORT`, or `:PORT` for the [wildcard](Host::WILDCARD).
    ///
    /// # Errors
    /// The text has neither form.
    #[doc(hidden)]
    pub fn parse_with_wildcard(text: &str) -> Result<Self, InstanceError> {
        match text.strip_prefix(':').and_then(|port| port.parse().ok()) {
            Some(port) => Ok(Self { host: Host::WILDCARD, port }),
            None => text.parse(),
        }
    }

    /// The endpoint as the member with the address `member` publishes it.
    #[doc(hidden)]
    pub fn published_at(&self, member: IpAddr) -> Self {
        if self.host.is_wildcard() { (member.to_canonical(), self.port).into() } else { self.clone() }
    }

    pub(super) fn check(&self, what: &'static str) -> Result<(), InstanceError> {
        let Host::Name(host) = &self.host else {
            return Ok(());
        };
        check_text(what, host, limits::HOST_BYTES_MAX)?;
        // Hosts are written into configuration files and command lines, where other characters could form a directive
        // or an option. RFC 1123, section 2.1 lists the allowed ones; the underscore is added because many container
        // names contain it.
        let is_allowed =
            |at: usize, c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_') || (c == '-' && at > 0);
        match host.char_indices().find(|&(at, c)| !is_allowed(at, c)) {
            Some((_, character)) => Err(InstanceError::Character { what, value: truncated(host), character }),
            None => Ok(()),
        }
    }
}

impl From<SocketAddr> for Endpoint {
    fn from(addr: SocketAddr) -> Self {
        Self { host: Host::Ip(addr.ip()), port: addr.port() }
    }
}

impl From<(IpAddr, u16)> for Endpoint {
    fn from((ip, port): (IpAddr, u16)) -> Self {
        Self { host: Host::Ip(ip), port }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.host {
            Host::Ip(IpAddr::V6(ip)) => write!(f, "[{ip}]:{}", self.port),
            host => write!(f, "{host}:{}", self.port),
        }
    }
}

impl FromStr for Endpoint {
    type Err = InstanceError;

    /// Reads `HOST:PORT`, with an IPv6 host in brackets.
    fn from_str(text: &str) -> Result<Self, InstanceError> {
        if let Ok(addr) = text.parse::<SocketAddr>() {
            return Ok(addr.into());
        }
        let wrong = || InstanceError::Address { value: truncated(text) };
        let (host, port) = text.rsplit_once(':').ok_or_else(wrong)?;
        let port = port.parse().map_err(|_| wrong())?;
        if host.is_empty() || host.contains([':', '[', ']', '/', ' ']) {
            return Err(wrong());
        }
        Ok(Self { host: Host::Name(Arc::from(host)), port })
    }
}

/// An address for [`Instance::new`](super::Instance::new): a text such as `"db.example:5432"` or `"[::1]:80"`, or
/// anything that converts into an [`Endpoint`], such as a [`SocketAddr`].
#[diagnostic::on_unimplemented(note = "pass a text such as \"host:8080\", a `SocketAddr` or an `Endpoint`")]
pub trait IntoEndpoint {
    /// The endpoint that `address` names. A DNS name is not resolved.
    ///
    /// # Errors
    /// [`InstanceError::Address`] if a text is not `HOST:PORT`.
    fn into_endpoint(address: Self) -> Result<Endpoint, InstanceError>;
}

impl<T: Into<Endpoint>> IntoEndpoint for T {
    fn into_endpoint(address: Self) -> Result<Endpoint, InstanceError> {
        Ok(address.into())
    }
}

impl IntoEndpoint for &str {
    fn into_endpoint(address: Self) -> Result<Endpoint, InstanceError> {
        address.parse()
    }
}

impl IntoEndpoint for String {
    fn into_endpoint(address: Self) -> Result<Endpoint, InstanceError> {
        address.parse()
    }
}

impl IntoEndpoint for &String {
    fn into_endpoint(address: Self) -> Result<Endpoint, InstanceError> {
        address.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::Instance;

    #[test]
    fn a_host_holds_only_what_a_host_name_can_hold() {
        let at = |host: &str| Instance::new("web", Endpoint::named(host, 80));
        for host in ["db-1.example.com.", "db_1", "127.1", "xn--gre-6ka8i.example"] {
            assert!(at(host).is_ok(), "{host}");
        }
        for character in ";{}$()\"'`#%\\/ \n\u{202e}ö".chars() {
            let error = at(&format!("127.0.0.1{character}x")).expect_err("it could be a directive").to_string();
            assert!(error.contains(&format!("{character:?}")), "{error}");
        }
        assert!(at("-o").is_err(), "it could be an option");
    }

    #[test]
    fn every_form_of_the_wildcard_is_published_as_the_address_of_the_member() {
        let member = "::ffff:10.0.0.7".parse().unwrap();
        let parsed = |text| Endpoint::parse_with_wildcard(text).unwrap();
        let forms = ["0.0.0.0:80", "[::]:80", "[::ffff:0.0.0.0]:80", ":80"].map(parsed);
        for wildcard in forms.into_iter().chain([Endpoint::named("0.0.0.0", 80)]) {
            assert_eq!(wildcard.published_at(member).to_string(), "10.0.0.7:80");
        }
        for other in ["127.0.0.1:80", "db:80"] {
            assert_eq!(parsed(other).published_at(member).to_string(), other);
        }
    }

    #[test]
    fn an_endpoint_reads_what_it_writes() {
        for text in ["127.0.0.1:80", "[::1]:80", "db.example:5432", "db:0"] {
            assert_eq!(text.parse::<Endpoint>().unwrap().to_string(), text);
        }
        for text in ["", "db", ":80", "db:", "db:65536", "::1:80", "http://db:80", "a b:80"] {
            let error = text.parse::<Endpoint>().unwrap_err().to_string();
            assert!(error.contains(&format!("{text:?}")), "{error}");
        }
    }
}
