//! Determines the address at which other members reach this one: a configured address, or one of the machine's own
//! addresses.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use crate::host::interfaces::{self, InterfaceReach, LocalAddress};
use tidings_core::grammar::with_default_port;
use tidings_core::records::{Endpoint, Host};
use tidings_core::view::is_within;

/// How the advertised address is determined.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub enum Advertise {
    /// The bound address. If that is unspecified (`0.0.0.0`, `::`), the source address of the route to a member on
    /// another machine.
    #[default]
    Auto,
    /// This address. Port 0 means the bound port.
    Addr(SocketAddr),
    /// The address of this host name, and a port as for [`Addr`](Self::Addr).
    Name(String, u16),
    /// The first address of this network interface.
    Interface(String),
    /// The machine's address in this network, which is given by an address and the length of its prefix in bits.
    Network(IpAddr, u8),
    /// The address or the host name in this environment variable, with or without a port.
    Variable(String),
}

/// Why there is no address to advertise.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
pub enum AdvertiseError {
    /// The text has none of the accepted forms.
    #[error("{0:?} is not auto, HOST[:PORT], iface:NAME, cidr:NET or env:VAR")]
    Malformed(String),
    /// The variable is not set, or holds no address.
    #[error("the environment variable {name} holds no address: {value:?}")]
    Variable {
        /// The variable's name.
        name: String,
        /// The variable's value; empty if it is not set.
        value: String,
    },
    /// No address of this machine meets the conditions of the chosen [`Advertise`].
    #[error("no address fits; this machine has {candidates}")]
    NoneFits {
        /// Every address of this machine, with its interface.
        candidates: String,
    },
    /// The host name does not resolve.
    #[error("the name {name:?} does not resolve: {cause}")]
    Unresolved {
        /// The name.
        name: String,
        /// What the resolver has said.
        cause: String,
    },
    /// The host name leads every caller to its own machine.
    #[error("the name {0:?} gives only loopback; correct it in /etc/hosts, or state an address")]
    OnlyLoopback(String),
    /// A host name must lead beyond loopback, which needs a key.
    #[error("the name {0:?} is for other machines; set a cluster key, or allow it with `insecure`")]
    NameWithoutKey(String),
    /// The machine's addresses cannot be listed.
    #[error("the network interfaces cannot be listed: {0}")]
    Interfaces(String),
}

tidings_core::debug_as_message!(AdvertiseError);

impl AdvertiseError {
    pub(super) fn none_of(listed: &[LocalAddress]) -> Self {
        let named: Vec<_> = listed.iter().map(|one| format!("{} ({})", one.ip, one.interface)).collect();
        Self::NoneFits { candidates: if named.is_empty() { "none".to_owned() } else { named.join(", ") } }
    }
}

impl From<std::io::Error> for AdvertiseError {
    fn from(error: std::io::Error) -> Self {
        Self::Interfaces(error.to_string())
    }
}

impl From<SocketAddr> for Advertise {
    fn from(addr: SocketAddr) -> Self {
        Self::Addr(addr)
    }
}

impl FromStr for Advertise {
    type Err = AdvertiseError;

    fn from_str(text: &str) -> Result<Self, AdvertiseError> {
        let wrong = || AdvertiseError::Malformed(text.chars().take(128).collect());
        let text = text.trim();
        if text.eq_ignore_ascii_case("auto") {
            return Ok(Self::Auto);
        }
        if let Some(addr) = address(text) {
            return Ok(Self::Addr(addr));
        }
        match text.split_once(':') {
            Some(("iface", name)) if !name.is_empty() => Ok(Self::Interface(name.to_owned())),
            Some(("env", name)) if !name.is_empty() => Ok(Self::Variable(name.to_owned())),
            Some(("cidr", network)) => {
                let (ip, bits) = network.split_once('/').ok_or_else(wrong)?;
                let (ip, bits): (IpAddr, u8) = (ip.parse().map_err(|_| wrong())?, bits.parse().map_err(|_| wrong())?);
                let most = if ip.is_ipv4() { 32 } else { 128 };
                if bits <= most { Ok(Self::Network(ip, bits)) } else { Err(wrong()) }
            }
            _ => host_name(text).ok_or_else(wrong),
        }
    }
}

impl Advertise {
    /// The host name that is stated, also in a variable, with its port.
    pub fn name(&self) -> Option<(String, u16)> {
        match self {
            Self::Name(name, port) => Some((name.clone(), *port)),
            Self::Variable(variable) => host_name(std::env::var(variable).ok()?.trim())?.name(),
            _ => None,
        }
    }

    /// Whether the member chooses among the addresses of its machine, again and again.
    pub(crate) fn can_change(&self, bound: SocketAddr) -> bool {
        match self {
            Self::Auto => bound.ip().is_unspecified(),
            Self::Interface(_) | Self::Network(..) => true,
            Self::Addr(_) | Self::Name(..) | Self::Variable(_) => false,
        }
    }

    /// The address to listen at, if `bind` is configured. `0.0.0.0` becomes `::` if the advertised address is one of
    /// IPv6, because the member must listen where the others look for it. So it does for a member with a key whose
    /// network is not up yet, and may turn out to have only IPv6.
    pub(crate) fn listen_addr(&self, bind: SocketAddr, has_secret: bool) -> SocketAddr {
        if bind.ip() != Ipv4Addr::UNSPECIFIED {
            return bind;
        }
        let both_families = SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), bind.port());
        let may_need_ipv6 = match self {
            Self::Auto => match self.best_address(both_families.ip()) {
                Ok(best) if best.reach != InterfaceReach::OwnGuests => best.ip.is_ipv6(),
                _ => has_secret && interfaces::has_ipv6(),
            },
            _ => self.resolve(both_families).is_ok_and(|advertised| advertised.ip().to_canonical().is_ipv6()),
        };
        if may_need_ipv6 { both_families } else { bind }
    }

    /// The address to advertise for a port that is bound at `bound`, as far as nothing is known of other members.
    ///
    /// # Errors
    /// No address meets the conditions.
    pub fn resolve(&self, bound: SocketAddr) -> Result<SocketAddr, AdvertiseError> {
        let with_port =
            |addr: SocketAddr| if addr.port() == 0 { SocketAddr::new(addr.ip(), bound.port()) } else { addr };
        match self {
            Self::Auto if !bound.ip().is_unspecified() => Ok(bound),
            Self::Addr(addr) => Ok(with_port(*addr)),
            Self::Name(name, _) => {
                Err(AdvertiseError::Unresolved { name: name.clone(), cause: "the member has not started".to_owned() })
            }
            Self::Variable(name) => {
                let value = std::env::var(name).unwrap_or_default();
                let addr = address(value.trim()).map(with_port);
                addr.ok_or_else(|| AdvertiseError::Variable {
                    name: name.clone(),
                    value: value.chars().take(128).collect(),
                })
            }
            Self::Auto | Self::Interface(_) | Self::Network(..) => {
                Ok(SocketAddr::new(self.best_address(bound.ip())?.ip, bound.port()))
            }
        }
    }

    fn best_address(&self, bound: IpAddr) -> Result<LocalAddress, AdvertiseError> {
        let mut listed = interfaces::addresses()?;
        interfaces::add_facts(&mut listed, &[], &[]);
        let best = self.choices(&listed, bound).into_iter().min_by_key(|one| rank_as_guess(one));
        best.cloned().ok_or_else(|| AdvertiseError::none_of(&listed))
    }

    /// The addresses among which a member chooses. An interface has only one: the first that is not temporary.
    pub(super) fn choices<'a>(&self, listed: &'a [LocalAddress], bound: IpAddr) -> Vec<&'a LocalAddress> {
        let fitting = listed.iter().filter(|one| self.fits(one, bound));
        match self {
            Self::Interface(_) => fitting.min_by_key(|one| one.is_temporary).into_iter().collect(),
            _ => fitting.collect(),
        }
    }

    pub(super) fn fits(&self, candidate: &LocalAddress, bound: IpAddr) -> bool {
        let is_reached = bound.is_ipv6() || candidate.ip.is_ipv4();
        is_reached
            && match self {
                Self::Interface(name) => candidate.interface == *name && !is_link_local(candidate.ip),
                Self::Network(network, bits) => is_within(candidate.ip, *network, *bits),
                _ => !candidate.ip.is_loopback() && !is_link_local(candidate.ip),
            }
    }
}

/// Ranks an address while no member has answered. The lowest wins. Every member can reach IPv4, so that comes first.
pub(super) fn rank_as_guess(one: &LocalAddress) -> [bool; 7] {
    let is_private = match one.ip {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    };
    [
        one.reach == InterfaceReach::OwnGuests,
        one.is_temporary,
        !one.leads_to_seeds,
        one.reach == InterfaceReach::Nowhere,
        one.ip.is_ipv6(),
        !is_private,
        !one.has_default_route,
    ]
}

/// Parses `NAME` or `NAME:PORT`.
fn host_name(text: &str) -> Option<Advertise> {
    match with_default_port(text, 0).parse().ok()? {
        Endpoint { host: Host::Name(name), port } => Some(Advertise::Name(name.to_string(), port)),
        _ => None,
    }
}

/// Parses an address with or without a port. Without one, the port is 0.
fn address(text: &str) -> Option<SocketAddr> {
    let addr = tidings_core::grammar::parse_socket_addr(text, Some(0)).ok()?;
    // Datagrams cannot be sent to an unspecified address.
    (!addr.ip().is_unspecified()).then_some(addr)
}

fn is_link_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_that_the_machine_lacks_is_refused_with_the_addresses_that_it_has() {
        let resolve = |how: &str| how.parse::<Advertise>().unwrap().resolve("0.0.0.0:7900".parse().unwrap());
        assert_eq!(resolve("cidr:127.0.0.1/32").unwrap().to_string(), "127.0.0.1:7900");
        let error = resolve("cidr:192.88.99.0/24").unwrap_err().to_string();
        assert!(error.contains("no address fits") && error.contains("127.0.0.1 (lo"), "{error}");
    }

    #[test]
    fn a_port_may_differ_from_the_bound_one() {
        let bound = "127.0.0.1:7900".parse().unwrap();
        let resolve = |how: &str| how.parse::<Advertise>().unwrap().resolve(bound).map(|addr| addr.to_string());
        assert_eq!(resolve("auto").unwrap(), "127.0.0.1:7900");
        assert_eq!(resolve("192.0.2.1").unwrap(), "192.0.2.1:7900");
        assert_eq!(resolve("192.0.2.1:99").unwrap(), "192.0.2.1:99");
        assert_eq!(resolve("2001:db8::1").unwrap(), "[2001:db8::1]:7900");
        assert!(resolve("env:TIDINGS_NO_SUCH_VARIABLE").unwrap_err().to_string().contains("TIDINGS_NO_SUCH_VARIABLE"));
    }

    #[test]
    fn a_host_name_may_have_a_port() {
        let name = |text: &str| text.parse::<Advertise>().unwrap().name();
        assert_eq!(
            [name("db-1.example"), name("db-1.example:99")],
            [0, 99].map(|port| Some(("db-1.example".into(), port)))
        );
    }

    #[test]
    fn nonsense_is_refused() {
        for wrong in ["", "0.0.0.0", "not here", "iface:", "cidr:10.0.0.0", "cidr:10.0.0.0/33", "cidr:x/8", "env:"] {
            assert!(wrong.parse::<Advertise>().is_err(), "{wrong}");
        }
    }
}
