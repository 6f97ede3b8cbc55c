//! Datagrams that are sent outside of a node: before it starts, or when a received datagram cannot be decrypted.

use super::{
    DatagramBuilder, DatagramKind, DatagramRefusal, Header, Hello, RefusalReason, Section, Sections, WIRE_NEWEST,
    WIRE_OLDEST, cluster_tag,
};
use crate::membership::Peer;

/// Encodes a datagram that asks the receiver for its identity. The answer contains the same `cookie`.
pub fn encode_hello(cluster: &str, me: &Peer, number: u64, cookie: u64) -> Vec<u8> {
    let hello = Hello { generation: me.generation, addr: me.addr, wire: (WIRE_OLDEST, WIRE_NEWEST), cookie };
    let mut datagram = DatagramBuilder::new(&Header::new(DatagramKind::Hello, cluster_tag(cluster), me, number));
    datagram.hello(&hello, 0).expect("a hello fits a datagram");
    datagram.finish()
}

/// The sender and the cookie of an answer to a hello. `None` for any other datagram.
pub fn decode_hello_answer(datagram: &[u8]) -> Option<(Peer, u64)> {
    let (header, body) = Header::read(datagram).ok().filter(|(header, _)| header.kind == DatagramKind::HelloBack)?;
    match Sections::new(body).next() {
        Some(Ok(Section::Hello(hello))) => Some((hello.peer(&header), hello.cookie)),
        _ => None,
    }
}

/// The other members that an answer to a hello names. It names some only if the hello has left room for them.
pub fn members_in_hello_answer(datagram: &[u8]) -> Vec<Peer> {
    let Ok((_, body)) = Header::read(datagram) else { return Vec::new() };
    let members = Sections::new(body).find_map(|section| match section {
        Ok(Section::Members(members)) => Some(members),
        _ => None,
    });
    members.unwrap_or_default()
}

/// A datagram that tells its receiver that its own datagram could not be decrypted. `cluster` is the
/// [tag](cluster_tag) of the cluster.
pub fn encode_key_refusal(cluster: u32, me: &Peer) -> Vec<u8> {
    let mut datagram = DatagramBuilder::new(&Header::new(DatagramKind::Refusal, cluster, me, 0));
    let refusal = DatagramRefusal { reason: RefusalReason::Key, wire: (WIRE_OLDEST, WIRE_NEWEST) };
    datagram.refusal(&refusal).expect("a refusal fits a datagram");
    datagram.finish()
}
