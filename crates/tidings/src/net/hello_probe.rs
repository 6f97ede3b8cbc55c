//! Asks which member is at an address, from a port of its own and without joining that member.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::timeout;

use super::connected_port::ConnectedPort;
use crate::host::random::{NoRandomBytes, random, salt};
use crate::trust::rotate::Trust;
use crate::trust::seal::Seal;
use tidings_core::membership::{Generation, NodeId, Peer};
use tidings_core::time::Time;
use tidings_core::wire::{DATAGRAM_BYTES_MAX, SEAL_BYTES, decode_hello_answer, encode_hello, members_in_hello_answer};

/// How many Hellos are sent before an address counts as silent.
const TRIES: u32 = 3;

/// The size of a Hello.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum HelloSize {
    Smallest,
    /// Padded to the size of the largest gossip datagram.
    Largest,
}

/// Sends Hellos to one address.
pub(crate) struct HelloProbe<'a> {
    cluster: &'a str,
    /// Has a random id. A member that gets a Hello under its own id could take it for a later start of itself.
    me: Peer,
    to: SocketAddr,
    seal: Seal,
    sent: u64,
}

impl<'a> HelloProbe<'a> {
    /// # Errors
    /// [`NoRandomBytes`].
    pub(crate) fn new(cluster: &'a str, trust: &Trust, now: Time, to: SocketAddr) -> Result<Self, NoRandomBytes> {
        let me = Peer { id: NodeId(random()?), addr: to, generation: Generation::first(0), nonce: random()? };
        let seal = trust.seal(cluster, &me, now);
        Ok(Self { cluster, me, to, seal, sent: 0 })
    }

    /// Returns the member that answers. Waits up to `each_max` for each of the [`TRIES`].
    ///
    /// # Errors
    /// `TimedOut` if no member of this cluster answers, or what the system reports about the datagram.
    pub(crate) async fn ask(&mut self, size: HelloSize, each_max: Duration) -> io::Result<Peer> {
        self.ask_for_members(size, each_max).await.map(|(member, _)| member)
    }

    /// Like [`ask`](Self::ask), and also returns the other members that fit into the answer.
    pub(crate) async fn ask_for_members(
        &mut self,
        size: HelloSize,
        each_max: Duration,
    ) -> io::Result<(Peer, Vec<Peer>)> {
        let socket = ConnectedPort::open(self.to).await?;
        let cookie = self.me.nonce.wrapping_add(self.sent);
        for _ in 0..TRIES {
            socket.send(&self.hello(size, cookie)).await?;
            if let Ok(answer) = timeout(each_max, self.answer(&socket, cookie)).await {
                return answer;
            }
        }
        Err(io::ErrorKind::TimedOut.into())
    }

    fn hello(&mut self, size: HelloSize, cookie: u64) -> Vec<u8> {
        self.sent += 1;
        let mut hello = encode_hello(self.cluster, &self.me, self.sent, cookie);
        if size == HelloSize::Largest {
            // A member reads only the first section of a Hello.
            hello.resize(DATAGRAM_BYTES_MAX - SEAL_BYTES, 0);
        }
        self.seal.seal(None, salt(), &mut hello).expect("the numbers grow");
        hello
    }

    /// Waits for the answer that repeats the cookie. All other datagrams are ignored.
    async fn answer(&mut self, socket: &ConnectedPort, cookie: u64) -> io::Result<(Peer, Vec<Peer>)> {
        let mut buffer = [0; DATAGRAM_BYTES_MAX + 1];
        loop {
            let len = socket.recv(&mut buffer).await?;
            let Ok(opened) = self.seal.open(&mut buffer[..len], |_| None) else { continue };
            if let Some((member, _)) = decode_hello_answer(opened.bytes).filter(|(_, repeated)| *repeated == cookie) {
                return Ok((member, members_in_hello_answer(opened.bytes)));
            }
        }
    }
}
