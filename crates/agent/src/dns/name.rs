//! Parses queried names. Knows their grammar, but not which services and members exist.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// What a queried name stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum QueriedName<'t> {
    /// The domain itself.
    Apex,
    /// `ns.DOMAIN`: this name server.
    Server,
    /// A name without records that has other names below it.
    EmptyNonTerminal,
    /// `[TAG.]SERVICE.service`. Both parts can contain dots, so the caller must look for the service to find where the
    /// tag ends.
    Service { path: &'t str, namespace: Option<&'t str> },
    /// `_SERVICE._TAG.service`, as in RFC 2782, or only `_SERVICE._TAG`. `_tcp` and `_udp` are protocols, not tags.
    Standard { service: &'t str, tag: Option<&'t str>, namespace: Option<&'t str> },
    /// `SERVICE.query` or `_SERVICE._tcp.query`: the service in the region that failover has chosen.
    Failover(&'t str),
    /// `NODE.node`: a member or an external node.
    Node(&'t str),
    /// `HEX.addr`: an address, written as hexadecimal digits.
    Addr(IpAddr),
    /// A reverse lookup of an address, in `in-addr.arpa` or `ip6.arpa`.
    Reverse(IpAddr),
    /// A name in the domain that can never exist.
    NeverExists,
    /// A name outside the configured domains.
    OtherDomain,
}

/// Parses a name in lower case, without the dot at the end. Returns also the position of its domain in `domains`, or 0
/// if it is in none.
pub(super) fn read<'t>(text: &'t str, domains: &[impl AsRef<str>], datacenter: &str) -> (QueriedName<'t>, usize) {
    match below_innermost(text, domains) {
        Some((inside, at)) => (read_inside(inside, datacenter), at),
        None => (reverse(text).map_or(QueriedName::OtherDomain, QueriedName::Reverse), 0),
    }
}

/// The last label before the domain, or before `.dc` and the domain. It may be the name of a datacenter.
pub(super) fn datacenter_label<'t>(text: &'t str, domains: &[impl AsRef<str>]) -> Option<&'t str> {
    let (inside, _) = below_innermost(text, domains)?;
    below(inside, "dc").unwrap_or(inside).rsplit('.').next()
}

/// The part of a name before its domain, and the position of that domain. If one domain is within another, a name
/// belongs to the inner one.
fn below_innermost<'t>(text: &'t str, domains: &[impl AsRef<str>]) -> Option<(&'t str, usize)> {
    let found = domains.iter().enumerate().filter_map(|(at, domain)| Some((below(text, domain.as_ref())?, at)));
    found.min_by_key(|(inside, _)| inside.len())
}

/// The part of a name before `parent`, without the dot between them; empty for `parent` itself. `None` if the name is
/// not below `parent`.
fn below<'t>(text: &'t str, parent: &str) -> Option<&'t str> {
    let before = text.strip_suffix(parent)?;
    if before.is_empty() { Some(before) } else { before.strip_suffix('.') }
}

fn read_inside<'t>(inside: &'t str, datacenter: &str) -> QueriedName<'t> {
    if inside.is_empty() {
        return QueriedName::Apex;
    }
    let inside = match below(inside, "dc") {
        Some(before) => match below(before, datacenter) {
            Some(inside) => inside,
            None if before.is_empty() => return QueriedName::EmptyNonTerminal,
            None => return QueriedName::NeverExists,
        },
        None => below(inside, datacenter).unwrap_or(inside),
    };
    if inside.is_empty() {
        return QueriedName::EmptyNonTerminal;
    }
    if let Some(named) = below(inside, "ns") {
        return if named.is_empty() { QueriedName::Server } else { in_namespace(named) };
    }
    if let Some(path) = below(inside, "service") {
        return service(path, None);
    }
    if let Some(path) = below(inside, "query") {
        return match service(path, None) {
            QueriedName::Service { path: name, .. } | QueriedName::Standard { service: name, tag: None, .. } => {
                QueriedName::Failover(name)
            }
            QueriedName::Standard { .. } => QueriedName::NeverExists,
            other => other,
        };
    }
    if let Some(node) = below(inside, "node") {
        return if node.is_empty() { QueriedName::EmptyNonTerminal } else { QueriedName::Node(node) };
    }
    if let Some(hex) = below(inside, "addr") {
        return if hex.is_empty() {
            QueriedName::EmptyNonTerminal
        } else {
            address(hex).map_or(QueriedName::NeverExists, QueriedName::Addr)
        };
    }
    short_form(inside, None)
}

/// Parses what stands before `.ns`: `[TAG.]SERVICE.service.NAMESPACE`, or `_SERVICE._TAG.NAMESPACE` without the label
/// `service`.
fn in_namespace(named: &str) -> QueriedName<'_> {
    if let Some(at) = named.rfind(".service.") {
        return service(&named[..at], Some(&named[at + ".service.".len()..]));
    }
    match named.splitn(3, '.').collect::<Vec<_>>()[..] {
        [first, second, namespace] if first.starts_with('_') && second.starts_with('_') => {
            let path = &named[..named.len() - namespace.len() - 1];
            short_form(path, Some(namespace))
        }
        // A namespace with any name counts as existing, because there can be names below it.
        _ if !named.contains('.') || named.starts_with("service.") || named.starts_with('_') => {
            QueriedName::EmptyNonTerminal
        }
        _ => QueriedName::NeverExists,
    }
}

fn service<'t>(path: &'t str, namespace: Option<&'t str>) -> QueriedName<'t> {
    match path.split_once('.') {
        // Some resolvers query a name label by label (RFC 9156), and so query `_tcp.service` first. It must count as an
        // existing name, or they stop there.
        None if path.is_empty() || path.starts_with('_') => QueriedName::EmptyNonTerminal,
        Some((first, second)) if first.starts_with('_') && second.starts_with('_') => {
            rfc_2782(first, second, namespace)
        }
        _ => QueriedName::Service { path, namespace },
    }
}

/// Parses `_SERVICE._TAG`. It means the same as `_SERVICE._TAG.service`: clients may omit the label `service`.
fn short_form<'t>(path: &'t str, namespace: Option<&'t str>) -> QueriedName<'t> {
    match path.split_once('.') {
        None if path.starts_with('_') => QueriedName::EmptyNonTerminal,
        Some((first, second)) if first.starts_with('_') && second.starts_with('_') => {
            rfc_2782(first, second, namespace)
        }
        _ => QueriedName::NeverExists,
    }
}

/// Combines a service and a tag, each of which starts with an underscore.
fn rfc_2782<'t>(service: &'t str, tag: &'t str, namespace: Option<&'t str>) -> QueriedName<'t> {
    let (service, tag) = (&service[1..], &tag[1..]);
    match (service, tag) {
        ("", _) | (_, "") => QueriedName::NeverExists,
        (_, "tcp" | "udp") => QueriedName::Standard { service, tag: None, namespace },
        _ => QueriedName::Standard { service, tag: Some(tag), namespace },
    }
}

/// Parses an address of 8 or 32 hexadecimal digits.
fn address(hex: &str) -> Option<IpAddr> {
    // The digits are checked first, because `from_str_radix` also accepts a sign.
    if !hex.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    match hex.len() {
        8 => Some(Ipv4Addr::from_bits(u32::from_str_radix(hex, 16).ok()?).into()),
        32 => Some(Ipv6Addr::from_bits(u128::from_str_radix(hex, 16).ok()?).into()),
        _ => None,
    }
}

/// The address in a name of `in-addr.arpa` (RFC 1035 section 3.5) or `ip6.arpa` (RFC 3596).
fn reverse(text: &str) -> Option<IpAddr> {
    if let Some(turned) = below(text, "in-addr.arpa") {
        let mut octets = [0; 4];
        let mut labels = turned.split('.');
        for octet in octets.iter_mut().rev() {
            let label = labels.next()?;
            let is_plain = label.bytes().all(|byte| byte.is_ascii_digit()) && (label == "0" || !label.starts_with('0'));
            *octet = label.parse().ok().filter(|_| is_plain)?;
        }
        return labels.next().is_none().then(|| Ipv4Addr::from(octets).into());
    }
    let turned = below(text, "ip6.arpa")?;
    let mut bits = 0u128;
    let mut count = 0;
    for label in turned.rsplit('.') {
        let [digit] = label.as_bytes() else { return None };
        let nibble = char::from(*digit).to_digit(16)?;
        count += 1;
        if count > 32 {
            return None;
        }
        bits = (bits << 4) | u128::from(nibble);
    }
    (count == 32).then(|| Ipv6Addr::from_bits(bits).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn asked(text: &str) -> QueriedName<'_> {
        read(text, &["tidings", "consul"], "dc1").0
    }

    #[test]
    fn services_nodes_and_addresses_are_told_apart() {
        let service = |path| QueriedName::Service { path, namespace: None };
        assert_eq!(asked("web.service.tidings"), service("web"));
        assert_eq!(asked("v1.web.service.tidings"), service("v1.web"));
        assert_eq!(asked("n1.node.tidings"), QueriedName::Node("n1"));
        assert_eq!(asked("n1.lan.node.tidings"), QueriedName::Node("n1.lan"));
        assert_eq!(asked("7f000001.addr.tidings"), QueriedName::Addr("127.0.0.1".parse().unwrap()));
        let v6 = "20010db8000000000000000000000001.addr.tidings";
        assert_eq!(asked(v6), QueriedName::Addr("2001:db8::1".parse().unwrap()));
        for nothing in ["7f0001.addr.tidings", "+f000001.addr.tidings", "x.tidings", "web.services.tidings"] {
            assert_eq!(asked(nothing), QueriedName::NeverExists, "{nothing}");
        }
    }

    #[test]
    fn the_names_of_rfc_2782_know_protocols_from_tags() {
        let standard = |service, tag| QueriedName::Standard { service, tag, namespace: None };
        for name in ["_web._tcp.service.tidings", "_web._udp.service.tidings", "_web._tcp.tidings"] {
            assert_eq!(asked(name), standard("web", None), "{name}");
        }
        assert_eq!(asked("_web._v1.service.dc1.tidings"), standard("web", Some("v1")));
        assert_eq!(asked("_web._v1.dc1.tidings"), standard("web", Some("v1")));
        assert_eq!(asked("_web._.service.tidings"), QueriedName::NeverExists);
    }

    #[test]
    fn a_namespace_and_a_datacenter_may_stand_before_the_domain() {
        let prod = QueriedName::Service { path: "web", namespace: Some("prod") };
        for name in
            ["web.service.prod.ns.tidings", "web.service.prod.ns.dc1.tidings", "web.service.prod.ns.dc1.dc.consul"]
        {
            assert_eq!(asked(name), prod, "{name}");
        }
        let standard = QueriedName::Standard { service: "web", tag: None, namespace: Some("prod") };
        assert_eq!(asked("_web._tcp.service.prod.ns.tidings"), standard);
        assert_eq!(asked("_web._tcp.prod.ns.tidings"), standard);
        assert_eq!(asked("web.service.dc1.tidings"), QueriedName::Service { path: "web", namespace: None });
        assert_eq!(asked("web.service.dc2.tidings"), QueriedName::NeverExists);
        assert_eq!(asked("web.service.dc2.dc.tidings"), QueriedName::NeverExists);
    }

    #[test]
    fn what_only_has_names_below_it_is_there() {
        for name in
            ["service", "node", "addr", "dc1", "dc", "dc1.dc", "prod.ns", "service.prod.ns", "_tcp.service", "_tcp"]
        {
            assert_eq!(asked(&format!("{name}.tidings")), QueriedName::EmptyNonTerminal, "{name}");
        }
        assert_eq!(asked("ns.tidings"), QueriedName::Server);
        assert_eq!(asked("tidings"), QueriedName::Apex);
    }

    #[test]
    fn other_domains_are_not_ours() {
        for name in
            ["", "example", "www.example", "xtidings", "web.service.xtidings", "tidings.example", "1.10.in-addr.arpa"]
        {
            assert_eq!(asked(name), QueriedName::OtherDomain, "{name}");
        }
        assert_eq!(read("a.consul", &["tidings", "consul"], "dc1"), (QueriedName::NeverExists, 1));
    }

    #[test]
    fn addresses_are_turned_round() {
        assert_eq!(asked("1.2.0.192.in-addr.arpa"), QueriedName::Reverse("192.0.2.1".parse().unwrap()));
        let v6 = format!("1.{}8.b.d.0.1.0.0.2.ip6.arpa", "0.".repeat(23));
        assert_eq!(asked(&v6), QueriedName::Reverse("2001:db8::1".parse().unwrap()));
        for wrong in ["1.2.0.256.in-addr.arpa", "5.1.2.0.192.in-addr.arpa", "01.2.0.192.in-addr.arpa", "x.ip6.arpa"] {
            assert_eq!(asked(wrong), QueriedName::OtherDomain, "{wrong}");
        }
    }

    proptest::proptest! {
        #[test]
        fn no_name_panics(text in "[a-z_.0-9]{0,80}(\\.service|\\.node|\\.addr|\\.ns|\\.dc|\\.dc1){0,3}(\\.tidings)?") {
            let _ = asked(&text);
        }
    }
}
