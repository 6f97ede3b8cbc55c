//! A TCP check that also sees whether the program accepts its connections. The kernel completes them for a program that
//! hangs too, until the listener's queue is full. Linux shows the length of that queue in `/proc`.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::sleep;

use super::{NotRun, RunError, socket};
use crate::checks::{CheckOutcome, Level};

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A program has stalled if its queue has not shrunk in this many looks. A pause of the agent counts as one look.
const STALLED_AFTER_LOOKS: u32 = 20;
/// The state of a listening socket in `/proc`.
const LISTENING: &str = "0A";

/// A warning means that the program has stalled.
pub(super) async fn probe(addr: &str) -> Result<CheckOutcome, NotRun> {
    let Some(local) = addr.parse().ok().filter(is_on_this_machine) else { return socket::tcp(addr).await };
    let mut is_connected = false;
    let is_stalled = tokio::select! {
        biased;
        connected = connect_until_answered(local, &mut is_connected) => match connected {
            Ok(()) => false,
            Err(error) => return RunError::of(&error).outcome(&format!("TCP connect {addr}")),
        },
        is_stalled = watch_queue(local) => is_stalled.unwrap_or(false),
    };
    if is_stalled {
        let waited = LOOK_EVERY * STALLED_AFTER_LOOKS;
        let text = format!("TCP connect {addr}: not accepted within {waited:?}; the program hangs or is overloaded");
        return Ok(CheckOutcome::new(Level::Warning, text));
    }
    // An overloaded program works, although its full queue has left no room for this connection.
    if !is_connected && queue_len(local).is_none_or(|len| len == 0) {
        return socket::tcp(addr).await;
    }
    Ok(CheckOutcome::passing(format!("TCP connect {addr}: success")))
}

/// Most servers close a connection without a request at once. That answer spares the look into `/proc`.
async fn connect_until_answered(addr: SocketAddr, is_connected: &mut bool) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(addr).await?;
    *is_connected = true;
    // An error is an answer too.
    let _ = stream.shutdown().await;
    let _ = stream.read_u8().await;
    Ok(())
}

/// Whether the queue stands still; `None` if the listener is not visible.
async fn watch_queue(addr: SocketAddr) -> Option<bool> {
    let mut longest = 1;
    for _ in 0..STALLED_AFTER_LOOKS {
        sleep(LOOK_EVERY).await;
        let len = queue_len(addr)?;
        if len < longest {
            return Some(false);
        }
        longest = len;
    }
    Some(true)
}

fn is_on_this_machine(addr: &SocketAddr) -> bool {
    cfg!(target_os = "linux") && UdpSocket::bind((addr.ip(), 0)).is_ok()
}

/// The connections that wait at all listeners for this address.
fn queue_len(addr: SocketAddr) -> Option<u64> {
    let files = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().flat_map(File::open);
    // The listeners come first, so the machine's connections are not read.
    let listeners = files.flat_map(|file| BufReader::new(file).lines().skip(1).map_while(|line| listener(&line.ok()?)));
    let is_its = |at: &SocketAddr| at.port() == addr.port() && (at.ip().is_unspecified() || at.ip() == addr.ip());
    listeners.filter(|(at, _)| is_its(at)).map(|(_, len)| u64::from(len)).reduce(|sum, len| sum + len)
}

/// The address and the queue's length in a line of `/proc/net/tcp`; `None` unless its socket listens.
fn listener(line: &str) -> Option<(SocketAddr, u32)> {
    let [_, local, _, LISTENING, queues, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else { return None };
    let (ip, port) = local.split_once(':')?;
    // The address is printed in words of four bytes, each in the machine's byte order.
    let word = |at: usize| Some(u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..ip.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let v4 = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
    let ip = v4.or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from)).ok()?;
    let addr = SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?);
    Some((addr, u32::from_str_radix(queues.split_once(':')?.1, 16).ok()?))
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
            let mut line = format!(" 0: {}:{:04X} 0:0 0A 0:{len:08X} 0", words.collect::<String>(), addr.port());
            prop_assert_eq!(listener(&line), Some((SocketAddr::new(addr.ip().to_canonical(), addr.port()), len)));
            line.insert(at, odd);
            listener(&line);
        }
    }
}
