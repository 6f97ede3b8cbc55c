//! The default check of `tidings run`: a TCP check that knows the listeners of its program.
//!
//! It connects from loopback, because servers such as MySQL block other addresses that connect and say nothing. And it
//! sees whether the program accepts its connections. The kernel completes them for a program that hangs too, until the
//! listener's queue is full.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use futures_util::future::try_join_all;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::{NotRun, socket};
use crate::checks::{Check, CheckOutcome, Level};
use crate::connector::tcp;
use crate::listeners::{self, Listener};

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// A listener has stalled if its queue has not shrunk in this many looks. A short pause of the agent is one look.
const STALLED_AFTER_LOOKS: u32 = 20;
/// On an overloaded machine the looks take longer. They end this long before the check's timeout, which would turn a
/// stall into a failure.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(1);
/// A look into `/proc` costs milliseconds on a large machine, so a single listener is remembered for this many runs.
const REMEMBERED_RUNS: u32 = 10;
/// The most connections of one run. The kernel picks a listener for each, so several listeners need several.
const CONNECTIONS_MAX: usize = 16;

/// What a check remembers between its runs.
#[derive(Default, Debug)]
pub(crate) struct KnownListeners {
    /// `None` if no listener is visible, as in another network namespace.
    found: Option<LocalPort>,
    runs_left: u32,
}

/// An address of this machine at which a program listens.
#[derive(Clone, Copy, Debug)]
struct LocalPort {
    addr: SocketAddr,
    /// The listeners that share its connections by `SO_REUSEPORT`.
    listeners: usize,
}

/// A warning means that the program has stalled.
pub(super) async fn probe(addr: &str, check: &Check, known: &mut KnownListeners) -> Result<CheckOutcome, NotRun> {
    let deadline = Instant::now() + check.timeout.saturating_sub(TIMEOUT_MARGIN);
    if known.runs_left == 0 {
        *known = KnownListeners { found: LocalPort::find(addr).await, runs_left: REMEMBERED_RUNS };
    }
    // Only a run that passes keeps what is remembered.
    let runs_left = std::mem::take(&mut known.runs_left) - 1;
    let level = match known.found {
        Some(port) if check.finds_stalls => timeout_at(deadline, port.watch()).await.unwrap_or(Some(Level::Warning)),
        Some(port) => timeout(LOOK_EVERY, port.connect()).await.ok().and_then(passes),
        None => None,
    };
    let outcome = match level {
        Some(Level::Warning) => {
            let waited = LOOK_EVERY * STALLED_AFTER_LOOKS;
            let why = "the program or one of its workers hangs, or is overloaded";
            CheckOutcome::warning(format!("TCP connect {addr}: not accepted within {waited:?}; {why}"))
        }
        Some(_) => CheckOutcome::passing(format!("TCP connect {addr}: success")),
        None => socket::tcp_outcome(addr, tcp::probe(addr).await)?,
    };
    if outcome.level == Level::Passing {
        known.runs_left = runs_left;
    }
    Ok(outcome)
}

fn passes<T>(connected: std::io::Result<T>) -> Option<Level> {
    connected.is_ok().then_some(Level::Passing)
}

impl LocalPort {
    async fn find(addr: &str) -> Option<Self> {
        let mut local = lookup_host(addr).await.ok()?.filter(|addr| UdpSocket::bind((addr.ip(), 0)).is_ok());
        local.find_map(|addr| {
            let all = listeners_for(addr);
            let sharing = |one: &Listener| all.iter().filter(|other| other.addr == one.addr).count();
            Some(Self { addr, listeners: all.iter().map(sharing).max()? })
        })
    }

    /// Passing, or a warning if a listener has stalled. `None` if a connection as callers make it has to decide.
    async fn watch(self) -> Option<Level> {
        let mut is_connected = false;
        let queues = async {
            // The connections of this run may all have reached other listeners than the one that hangs.
            if self.listeners > 1 && self.queues().values().any(|len| *len > 0) {
                return self.has_stalled().await;
            }
            tokio::select! {
                biased;
                answered = self.connect_until_answered(&mut is_connected) => answered.ok().map(|()| false),
                has_stalled = self.has_stalled() => has_stalled,
            }
        };
        if queues.await? {
            return Some(Level::Warning);
        }
        // An overloaded program works, although its full queue has left no room for a connection.
        if is_connected || self.queues().values().any(|len| *len > 0) {
            return Some(Level::Passing);
        }
        timeout(LOOK_EVERY, self.connect()).await.ok().and_then(passes)
    }

    /// Most servers close a connection without a request at once. That answer spares the looks into `/proc`.
    async fn connect_until_answered(self, is_connected: &mut bool) -> std::io::Result<()> {
        let streams = try_join_all((0..self.listeners.min(CONNECTIONS_MAX)).map(|_| self.connect())).await?;
        *is_connected = true;
        for mut stream in streams {
            // An error is an answer too.
            let _ = stream.shutdown().await;
            let _ = stream.read_u8().await;
        }
        Ok(())
    }

    async fn connect(self) -> std::io::Result<TcpStream> {
        let loopback = match self.addr {
            SocketAddr::V4(_) => IpAddr::from(Ipv4Addr::LOCALHOST),
            SocketAddr::V6(_) => IpAddr::from(Ipv6Addr::LOCALHOST),
        };
        let socket = tcp::socket_for(self.addr)?;
        socket.bind(SocketAddr::new(loopback, 0))?;
        tcp::connect_socket(socket, self.addr).await
    }

    /// Whether the queue of any listener stands still; `None` if no listener is left.
    async fn has_stalled(self) -> Option<bool> {
        let mut standing: Option<BTreeMap<u64, u32>> = None;
        for _ in 0..STALLED_AFTER_LOOKS {
            sleep(LOOK_EVERY).await;
            let mut queues = Some(self.queues()).filter(|queues| !queues.is_empty())?;
            let before = |inode: &u64| standing.as_ref().map_or(Some(1), |standing| standing.get(inode).copied());
            queues.retain(|inode, len| before(inode).is_some_and(|before| *len >= before));
            if queues.is_empty() {
                return Some(false);
            }
            standing = Some(queues);
        }
        Some(true)
    }

    /// The length of each listener's queue, by its inode.
    fn queues(self) -> BTreeMap<u64, u32> {
        let mut queues = BTreeMap::new();
        queues.extend(listeners_for(self.addr).iter().map(|one| (one.inode, one.queue_len)));
        queues
    }
}

fn listeners_for(addr: SocketAddr) -> Vec<Listener> {
    listeners::tcp().into_iter().filter(|one| one.covers(addr)).collect()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    #[expect(clippy::disallowed_methods, reason = "the overload has to block the runtime")]
    async fn a_stall_is_no_failure_if_the_agent_is_overloaded_too() {
        let hung = TcpListener::bind("127.0.0.1:0").unwrap();
        // With a name to resolve, the overload begins before the first look.
        let mut check = Check::tcp(format!("localhost:{}", hung.local_addr().unwrap().port()));
        (check.is_of_own_program, check.finds_stalls) = (true, true);
        let slow_look = check.timeout / STALLED_AFTER_LOOKS + LOOK_EVERY;
        let overload = tokio::spawn(async move {
            std::thread::sleep(2 * TIMEOUT_MARGIN);
            for _ in 0..STALLED_AFTER_LOOKS {
                std::thread::sleep(slow_look);
                tokio::task::yield_now().await;
            }
        });
        let outcome = super::super::run(&check, &mut KnownListeners::default()).await.ok().unwrap();
        overload.abort();
        assert_eq!(outcome.level, Level::Warning, "{}", outcome.output);
    }
}
