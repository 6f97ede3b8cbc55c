//! The sockets at which the programs of this machine wait for calls. Linux shows them in `/proc`; elsewhere there are
//! none to see. The paths go through `self`, because systemd's `ProcSubset=pid` hides `/proc/net`.

mod published;

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use tidings::internal::machine::ipv6_only_listeners;
use tidings_core::collect::CollectTree as _;

pub use self::published::{LISTENS_ONLY_ON, LocalAddress, in_words};

/// The state of a TCP socket that listens.
const LISTENING: &str = "0A";

/// The states of a connection whose owner may still read.
const OPEN: [&str; 3] = ["01", "04", "05"];

const TCP_FILES: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

/// The state of a UDP socket without a peer.
const UNCONNECTED: &str = "07";

/// The flags of a Unix socket that listens.
const ACCEPTING: &str = "00010000";

/// A socket that waits for calls.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Listener {
    /// The address to which it is bound.
    pub addr: SocketAddr,
    /// For TCP, the number of connections that the program has not accepted yet.
    pub queue_len: u32,
    /// The number by which the descriptors of a process name it.
    pub inode: u64,
    /// The id of the user that owns it.
    pub user: u32,
    /// For TCP, whether it is bound to `::` and takes no IPv4.
    pub is_ipv6_only: bool,
}

impl Listener {
    /// Whether it may get a connection to this local address.
    pub fn covers(&self, addr: SocketAddr) -> bool {
        let ip = self.addr.ip();
        let takes_family = if addr.is_ipv4() { !self.is_ipv6_only } else { ip.is_ipv6() };
        self.addr.port() == addr.port() && (ip == addr.ip() || (ip.is_unspecified() && takes_family))
    }

    /// Whether it listens only on loopback, or only on IPv6. Many servers do so by default.
    pub const fn is_restricted(&self) -> bool {
        self.addr.ip().is_loopback() || self.is_ipv6_only
    }
}

/// All TCP sockets that listen.
pub fn tcp() -> Vec<Listener> {
    // The listeners come first, so the machine's connections are not read.
    let listeners = |path| lines(path).map_while(|line| parse(&line, LISTENING));
    let mut all: Vec<Listener> = TCP_FILES.into_iter().flat_map(listeners).collect();
    let ipv6_only: LazyCell<BTreeSet<u64>, _> = LazyCell::new(|| ipv6_only_listeners().into_iter().collect_tree());
    for one in &mut all {
        one.is_ipv6_only = one.addr.ip() == Ipv6Addr::UNSPECIFIED && ipv6_only.contains(&one.inode);
    }
    all
}

/// All UDP sockets without a peer.
pub fn udp() -> Vec<Listener> {
    ["/proc/self/net/udp", "/proc/self/net/udp6"]
        .into_iter()
        .flat_map(lines)
        .filter_map(|line| parse(&line, UNCONNECTED))
        .collect()
}

/// The user whose socket at `client` is connected to `server`. This reads all connections of the machine.
pub fn owner_of_connection(client: SocketAddr, server: SocketAddr) -> Option<u32> {
    let canonical = |end: SocketAddr| SocketAddr::new(end.ip().to_canonical(), end.port());
    let owner = |line: String| {
        let socket = OPEN.iter().find_map(|state| parse(&line, state))?;
        let ends = [socket.addr, parse_address(line.split_whitespace().nth(2)?)?];
        // A closed socket has no inode, and the kernel may name root as its user.
        (ends == [client, server].map(canonical) && socket.inode != 0).then_some(socket.user)
    };
    TCP_FILES.into_iter().flat_map(lines).find_map(owner)
}

/// The inodes of all Unix sockets that listen.
pub fn unix() -> BTreeSet<u64> {
    let listener = |line: String| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, _, _, ACCEPTING, _, _, inode, ..] => inode.parse().ok(),
        _ => None,
    };
    lines("/proc/self/net/unix").filter_map(listener).collect_tree()
}

/// The numbers of all processes; `None` if there is no `/proc`, or it shows those of another PID namespace.
pub fn processes() -> Option<Vec<i32>> {
    if fs::read_link("/proc/self").ok()?.to_str()?.parse() != Ok(std::process::id()) {
        return None;
    }
    Some(fs::read_dir("/proc").ok()?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect())
}

/// The inodes of a process's sockets; `None` if they are hidden, or belong to another network namespace.
pub fn sockets_of(process: i32) -> Option<BTreeSet<u64>> {
    let is_visible = match fs::read_link(format!("/proc/{process}/ns/net")) {
        Ok(namespace) => fs::read_link("/proc/self/ns/net").is_ok_and(|own| own == namespace),
        // A process that has just ended has no sockets, and hides none.
        Err(error) => error.kind() == std::io::ErrorKind::NotFound || has_ended(process),
    };
    let descriptors = fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
    let inode = |target: &str| target.strip_prefix("socket:[")?.strip_suffix(']')?.parse::<u64>().ok();
    is_visible
        .then(|| descriptors.filter_map(|entry| inode(fs::read_link(entry.path()).ok()?.to_str()?)).collect_tree())
}

fn has_ended(process: i32) -> bool {
    fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default().is_empty()
}

fn lines(path: &str) -> impl Iterator<Item = String> {
    File::open(path).into_iter().flat_map(|file| BufReader::new(file).lines().skip(1).map_while(Result::ok))
}

/// `None` unless the line is about a socket in this state.
fn parse(line: &str, wanted: &str) -> Option<Listener> {
    let fields: Vec<&str> = line.split_whitespace().collect();
    let [_, local, _, state, queues, _, _, user, _, inode, ..] = fields[..] else { return None };
    Some(Listener {
        addr: parse_address((state == wanted).then_some(local)?)?,
        queue_len: u32::from_str_radix(queues.split_once(':')?.1, 16).ok()?,
        inode: inode.parse().ok()?,
        user: user.parse().ok()?,
        is_ipv6_only: false,
    })
}

fn parse_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    // The address is printed in words of four bytes, each in the machine's byte order.
    let word = |at: usize| Some(u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..ip.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let v4 = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
    let ip = v4.or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from)).ok()?;
    Some(SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn a_line_reads_back_and_no_damage_causes_a_panic(addr: SocketAddr, len: u32, at in 0..30_usize, odd: char) {
            let bytes = match addr.ip() {
                IpAddr::V4(ip) => ip.octets().to_vec(),
                IpAddr::V6(ip) => ip.octets().to_vec(),
            };
            let words = bytes.chunks(4).map(|word| format!("{:08X}", u32::from_ne_bytes(word.try_into().unwrap())));
            let local = format!("{}:{:04X}", words.collect::<String>(), addr.port());
            let mut line = format!(" 0: {local} 0:0 0A 0:{len:08X} 0 0 5 0 77");
            let addr = SocketAddr::new(addr.ip().to_canonical(), addr.port());
            let listener = Listener { addr, queue_len: len, inode: 77, user: 5, is_ipv6_only: false };
            prop_assert_eq!(parse(&line, LISTENING), Some(listener));
            prop_assert_eq!(parse(&line, UNCONNECTED), None);
            line.insert(at, odd);
            parse(&line, LISTENING);
        }
    }
}
