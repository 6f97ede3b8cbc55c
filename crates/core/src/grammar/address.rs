//! Parses addresses, such as `10.0.0.1:7900`, `localhost:7900` or `:7900`.

use std::borrow::Cow;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use super::shown;

/// Parses an address of this machine. `localhost` is `127.0.0.1`, and an empty host is `0.0.0.0`. Without a
/// `default_port`, the text must have a port.
///
/// # Errors
/// For any other text, also for other names: a name may have several addresses, and they may change.
pub fn parse_socket_addr(text: &str, default_port: Option<u16>) -> Result<SocketAddr, String> {
    let whole = default_port.map_or(Cow::Borrowed(text.trim()), |port| with_default_port(text, port));
    let with_port = |ip: Ipv4Addr, port: &str| port.parse().ok().map(|port| SocketAddr::from((ip, port)));
    let addr = match whole.split_once(':') {
        Some(("", port)) => with_port(Ipv4Addr::UNSPECIFIED, port),
        Some((host, port)) if host.eq_ignore_ascii_case("localhost") => with_port(Ipv4Addr::LOCALHOST, port),
        _ => whole.parse().ok(),
    };
    addr.ok_or_else(|| {
        format!("must be an address with a port, such as 127.0.0.1:7900, [::1]:7900 or :7900, not {}", shown(text))
    })
}

/// Adds the port to a name or an IP address that has none. A number alone is no host, and stays as it is.
pub fn with_default_port(text: &str, port: u16) -> Cow<'_, str> {
    let text = text.trim();
    let is_host_alone = text.ends_with(']') || !(text.contains(':') || text.bytes().all(|byte| byte.is_ascii_digit()));
    match text.parse::<Ipv6Addr>() {
        Ok(ip) => format!("[{ip}]:{port}").into(),
        Err(_) if is_host_alone => format!("{text}:{port}").into(),
        Err(_) => text.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_spellings_of_an_address_are_read() {
        let table = [
            ("10.0.0.1:80", "10.0.0.1:80"),
            (" LocalHost:80\n", "127.0.0.1:80"),
            (":80", "0.0.0.0:80"),
            ("[::1]:80", "[::1]:80"),
            ("10.0.0.1", "10.0.0.1:7"),
            ("localhost", "127.0.0.1:7"),
            ("[::1]", "[::1]:7"),
            ("::1", "[::1]:7"),
        ];
        for (text, expected) in table {
            assert_eq!(parse_socket_addr(text, Some(7)).map(|addr| addr.to_string()).as_deref(), Ok(expected));
        }
        for wrong in ["", "80", ":", ":65536", "example.com:80", "http://10.0.0.1:80", "10.0.0.256"] {
            assert!(parse_socket_addr(wrong, Some(7)).is_err(), "{wrong:?}");
        }
        assert!(parse_socket_addr("10.0.0.1", None).is_err());
    }
}
