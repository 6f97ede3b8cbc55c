//! The TCP connections of host probes. The kernel of a paused process accepts one, and a silent host does not. Nothing
//! is written on them.
//!
//! They have no tasks, because a task may run later than the timer of a verdict. An answer only holds a verdict
//! back, so it need not wake the driver: the driver asks the kernel before it handles datagrams or timers.

use std::collections::VecDeque;
use std::time::Duration;

use crate::host::tcp::BegunConnection;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::time::Time;

/// Limit on host probes that wait for an answer. A further one replaces the oldest, whose host is probably silent.
const HOST_CONNECTS_MAX: usize = 64;

/// How long a host probe waits for its answer.
const HOST_ANSWERS_WITHIN: Duration = Duration::from_secs(1);

/// The host probes that wait for an answer, the oldest first.
#[derive(Default, Debug)]
pub(super) struct HostConnects(VecDeque<HostConnect>);

#[derive(Debug)]
struct HostConnect {
    id: NodeId,
    socket: BegunConnection,
    ends_at: Time,
}

impl HostConnects {
    /// Sends the first packet of a connection to a member, and does not wait.
    pub(super) fn begin(&mut self, now: Time, peer: &Peer) {
        if self.0.len() >= HOST_CONNECTS_MAX {
            self.0.pop_front();
        }
        match BegunConnection::begin(peer.addr) {
            Ok(socket) => self.0.push_back(HostConnect { id: peer.id, socket, ends_at: now + HOST_ANSWERS_WITHIN }),
            Err(error) => tracing::debug!(target: crate::NODE_LOG, to = %peer.addr, %error, "cannot probe a host"),
        }
    }

    /// Returns the members whose hosts have accepted a connection. Closes these connections, and those that timed out.
    pub(super) fn take_answered(&mut self, now: Time) -> Vec<NodeId> {
        let mut answered = Vec::new();
        self.0.retain_mut(|connect| {
            let is_accepted = connect.socket.is_accepted();
            if is_accepted {
                answered.push(connect.id);
            }
            !is_accepted && now < connect.ends_at
        });
        answered
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use socket2::{Domain, Socket, Type};

    use std::io::Read;
    use std::net::TcpListener;

    use tidings_core::membership::Generation;

    use super::*;
    use crate::driver::MemberClock;

    fn peer(id: usize, addr: SocketAddr) -> Peer {
        Peer { id: NodeId(id as u64), addr, generation: Generation::first(1), nonce: 1 }
    }

    #[test]
    fn an_answer_is_found_without_any_task_and_the_connection_ends_without_a_byte() {
        let host = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let (mut connects, now) = (HostConnects::default(), MemberClock::start().now());
        connects.begin(now, &peer(7, host.local_addr().expect("it is bound")));
        let (mut accepted, _) = host.accept().expect("the probe arrives");
        assert_eq!(connects.take_answered(now), [NodeId(7)]);
        assert_eq!(connects.take_answered(now), []);
        assert_eq!(accepted.read(&mut [0]).ok(), Some(0));
    }

    #[test]
    fn unanswered_probes_are_limited_in_number_and_time() {
        let not_listening = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        not_listening.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).expect("a free port");
        let addr = not_listening.local_addr().ok().and_then(|addr| addr.as_socket()).expect("it is bound");
        let (mut connects, now) = (HostConnects::default(), MemberClock::start().now());
        (0..=HOST_CONNECTS_MAX).for_each(|id| connects.begin(now, &peer(id, addr)));
        assert_eq!((connects.0.len(), connects.0[0].id), (HOST_CONNECTS_MAX, NodeId(1)));
        assert_eq!(connects.take_answered(now + HOST_ANSWERS_WITHIN), []);
        assert!(connects.0.is_empty());
    }
}
