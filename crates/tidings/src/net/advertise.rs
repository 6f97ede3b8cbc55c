//! Determines the address at which other members reach this one: a configured address, or one of the machine's own
//! addresses.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

/// How the advertised address is determined.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub enum Advertise {
    /// The bound address. If that is unspecified (`0.0.0.0`, `::`), an address of the machine. Of several, a member
    /// takes the one that it or the machine's agent last advertised, or else the one that leads to its seeds, or else
    /// the only private one.
    #[default]
    Auto,
    /// This address. Port 0 means the bound port.
    Addr(SocketAddr),
    /// The first address of this network interface.
    Interface(String),
    /// The machine's address in this network, which is given by an address and the length of its prefix in bits.
    Network(IpAddr, u8),
    /// The address in this environment variable, with or without a port.
    Variable(String),
}

/// Why there is no address to advertise.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
pub enum AdvertiseError {
    /// The text has none of the accepted forms.
    #[error("{0:?} is not auto, ADDR[:PORT], iface:NAME, cidr:NET or env:VAR")]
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
    /// Several addresses of this machine meet the conditions, and none of them is preferred.
    #[error("several addresses fit: {candidates}; advertise one of them, an interface or a network")]
    Ambiguous {
        /// The addresses that meet the conditions, with their interfaces.
        candidates: String,
    },
    /// The machine's addresses cannot be listed.
    #[error("the network interfaces cannot be listed: {0}")]
    Interfaces(String),
}

tidings_core::debug_as_message!(AdvertiseError);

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
            _ => Err(wrong()),
        }
    }
}

/// An address of this machine, with its interface.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LocalAddress {
    pub(crate) interface: String,
    pub(crate) ip: IpAddr,
}

impl Advertise {
    /// Whether the advertised address may change while the member runs.
    pub(crate) fn can_change(&self, bound: SocketAddr) -> bool {
        match self {
            Self::Auto => bound.ip().is_unspecified(),
            Self::Interface(_) | Self::Network(..) => true,
            Self::Addr(_) | Self::Variable(_) => false,
        }
    }

    /// The address to listen at, if `bind` is configured. `0.0.0.0` becomes `::` if the advertised address is one of
    /// IPv6, or can only be one, because the member must listen where the others look for it.
    pub(crate) fn listen_addr(&self, bind: SocketAddr) -> SocketAddr {
        if bind.ip() != Ipv4Addr::UNSPECIFIED {
            return bind;
        }
        let both_families = SocketAddr::new(Ipv6Addr::UNSPECIFIED.into(), bind.port());
        let has_ipv6 = || matches!(self.resolve(both_families, None), Ok(_) | Err(AdvertiseError::Ambiguous { .. }));
        match self.resolve(bind, None) {
            Ok(advertised) if advertised.ip().to_canonical().is_ipv6() => both_families,
            Err(AdvertiseError::NoneFits { .. }) if has_ipv6() => both_families,
            _ => bind,
        }
    }

    /// Determines the address to advertise now, for a port that is bound at `bound`. The address `current` is kept as
    /// long as it still meets the conditions.
    ///
    /// # Errors
    /// No address meets the conditions, or several do.
    pub fn resolve(&self, bound: SocketAddr, current: Option<IpAddr>) -> Result<SocketAddr, AdvertiseError> {
        let with_port =
            |addr: SocketAddr| if addr.port() == 0 { SocketAddr::new(addr.ip(), bound.port()) } else { addr };
        match self {
            Self::Auto if !bound.ip().is_unspecified() => Ok(bound),
            Self::Addr(addr) => Ok(with_port(*addr)),
            Self::Variable(name) => {
                let value = std::env::var(name).unwrap_or_default();
                let addr = address(value.trim()).map(with_port);
                addr.ok_or_else(|| AdvertiseError::Variable {
                    name: name.clone(),
                    value: value.chars().take(128).collect(),
                })
            }
            Self::Auto | Self::Interface(_) | Self::Network(..) => {
                let ip = self.pick(&candidates()?, bound.ip(), current)?;
                Ok(SocketAddr::new(ip, bound.port()))
            }
        }
    }

    /// The addresses among which a starting member may prefer one. Those of IPv4 come before all others, because every
    /// member can reach them.
    pub(super) fn choices(&self, candidates: &[LocalAddress], bound: IpAddr) -> Vec<IpAddr> {
        let usual = self.pick(candidates, bound, None).ok();
        if matches!(self, Self::Interface(_)) {
            return usual.into_iter().collect();
        }
        let mut fitting: Vec<_> = candidates.iter().filter(|one| self.fits(one, bound)).map(|one| one.ip).collect();
        if fitting.iter().any(IpAddr::is_ipv4) {
            fitting.retain(|ip| ip.is_ipv4() || Some(*ip) == usual);
        }
        fitting
    }

    fn fits(&self, candidate: &LocalAddress, bound: IpAddr) -> bool {
        let is_reached = bound.is_ipv6() || candidate.ip.is_ipv4();
        is_reached
            && match self {
                Self::Interface(name) => candidate.interface == *name && !is_link_local(candidate.ip),
                Self::Network(network, bits) => is_within(candidate.ip, *network, *bits),
                _ => !candidate.ip.is_loopback() && !is_link_local(candidate.ip),
            }
    }

    /// Chooses the address to advertise from the addresses of this machine.
    pub(crate) fn pick(
        &self,
        candidates: &[LocalAddress],
        bound: IpAddr,
        current: Option<IpAddr>,
    ) -> Result<IpAddr, AdvertiseError> {
        let fitting: Vec<&LocalAddress> = candidates.iter().filter(|one| self.fits(one, bound)).collect();
        if let Some(current) = current.filter(|current| fitting.iter().any(|candidate| candidate.ip == *current)) {
            return Ok(current);
        }
        let best: Vec<&LocalAddress> = match self {
            // Of several addresses of one interface, the one that the operating system lists first is used.
            Self::Interface(_) => fitting.into_iter().take(1).collect(),
            _ => {
                let private: Vec<_> = fitting.iter().copied().filter(|candidate| is_private(candidate.ip)).collect();
                let best = if private.is_empty() { fitting } else { private };
                // If the port receives both IPv4 and IPv6, an IPv4 address is preferred, because every other member can
                // reach it.
                let older: Vec<_> = best.iter().copied().filter(|candidate| candidate.ip.is_ipv4()).collect();
                if older.is_empty() { best } else { older }
            }
        };
        match best.as_slice() {
            [one] => Ok(one.ip),
            [] => Err(AdvertiseError::NoneFits { candidates: list(candidates.iter()) }),
            _ => Err(AdvertiseError::Ambiguous { candidates: list(best.iter().copied()) }),
        }
    }
}

/// Parses an address with or without a port. Without one, the port is 0.
fn address(text: &str) -> Option<SocketAddr> {
    let addr = tidings_core::grammar::parse_socket_addr(text, Some(0)).ok()?;
    // Datagrams cannot be sent to an unspecified address.
    (!addr.ip().is_unspecified()).then_some(addr)
}

fn list<'a>(candidates: impl Iterator<Item = &'a LocalAddress>) -> String {
    let named: Vec<_> = candidates.map(|one| format!("{} ({})", one.ip, one.interface)).collect();
    if named.is_empty() { "none".to_owned() } else { named.join(", ") }
}

fn is_private(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}

fn is_link_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    }
}

fn is_within(ip: IpAddr, network: IpAddr, bits: u8) -> bool {
    let (ip, network, width) = match (ip, network) {
        (IpAddr::V4(ip), IpAddr::V4(network)) => (u128::from(u32::from(ip)), u128::from(u32::from(network)), 32),
        (IpAddr::V6(ip), IpAddr::V6(network)) => (u128::from(ip), u128::from(network), 128),
        _ => return false,
    };
    // For a prefix of 0 bits, `checked_shr` can refuse the shift, because it is as wide as the type. Every address
    // matches such a prefix.
    (ip ^ network).checked_shr(width - u32::from(bits)).unwrap_or(0) == 0
}

pub(crate) fn candidates() -> Result<Vec<LocalAddress>, AdvertiseError> {
    let interfaces = if_addrs::get_if_addrs().map_err(|error| AdvertiseError::Interfaces(error.to_string()))?;
    Ok(interfaces.into_iter().map(|one| LocalAddress { ip: one.ip(), interface: one.name }).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANY: IpAddr = IpAddr::V4(std::net::Ipv4Addr::UNSPECIFIED);

    fn machine(addrs: &[(&str, &str)]) -> Vec<LocalAddress> {
        let candidate = |(interface, ip): &(&str, &str)| LocalAddress {
            interface: (*interface).to_owned(),
            ip: ip.parse().expect("an address"),
        };
        addrs.iter().map(candidate).collect()
    }

    fn pick(how: &str, addrs: &[(&str, &str)]) -> Result<String, AdvertiseError> {
        let how: Advertise = how.parse().expect("it means something");
        how.pick(&machine(addrs), ANY, None).map(|ip| ip.to_string())
    }

    #[test]
    fn the_private_address_is_preferred_and_loopback_never_taken() {
        let addrs = [("lo", "127.0.0.1"), ("eth0", "8.8.8.8"), ("eth1", "10.1.2.3"), ("eth1", "fe80::1")];
        assert_eq!(pick("auto", &addrs).unwrap(), "10.1.2.3");
        assert_eq!(pick("auto", &addrs[..2]).unwrap(), "8.8.8.8");
        assert_eq!(pick("iface:eth0", &addrs).unwrap(), "8.8.8.8");
        assert_eq!(pick("cidr:8.0.0.0/8", &addrs).unwrap(), "8.8.8.8");
        assert_eq!(pick("cidr:0.0.0.0/0", &addrs[..1]).unwrap(), "127.0.0.1");
    }

    #[test]
    fn what_is_ambiguous_or_missing_is_listed() {
        let two = [("eth0", "10.0.0.1"), ("docker0", "172.17.0.1")];
        let error = pick("auto", &two).unwrap_err().to_string();
        assert!(error.contains("10.0.0.1 (eth0), 172.17.0.1 (docker0)"), "{error}");
        let error = pick("cidr:192.168.0.0/16", &two).unwrap_err().to_string();
        assert!(error.contains("no address fits") && error.contains("eth0"), "{error}");
        let kept = Advertise::Auto.pick(&machine(&two), ANY, Some("172.17.0.1".parse().unwrap()));
        assert_eq!(kept.unwrap().to_string(), "172.17.0.1", "the address of before stays while it fits");
    }

    #[test]
    fn a_port_may_differ_from_the_bound_one() {
        let bound = "127.0.0.1:7900".parse().unwrap();
        let resolve = |how: &str| how.parse::<Advertise>().unwrap().resolve(bound, None).map(|addr| addr.to_string());
        assert_eq!(resolve("auto").unwrap(), "127.0.0.1:7900");
        assert_eq!(resolve("192.0.2.1").unwrap(), "192.0.2.1:7900");
        assert_eq!(resolve("192.0.2.1:99").unwrap(), "192.0.2.1:99");
        assert_eq!(resolve("2001:db8::1").unwrap(), "[2001:db8::1]:7900");
        assert!(resolve("env:TIDINGS_NO_SUCH_VARIABLE").unwrap_err().to_string().contains("TIDINGS_NO_SUCH_VARIABLE"));
    }

    #[test]
    fn nonsense_is_refused() {
        for wrong in ["", "0.0.0.0", "here", "iface:", "cidr:10.0.0.0", "cidr:10.0.0.0/33", "cidr:x/8", "env:"] {
            assert!(wrong.parse::<Advertise>().is_err(), "{wrong}");
        }
        assert!(is_within("2001:db8::5".parse().unwrap(), "2001:db8::".parse().unwrap(), 32));
        assert!(!is_within("10.0.0.1".parse().unwrap(), "::".parse().unwrap(), 0));
    }
}
