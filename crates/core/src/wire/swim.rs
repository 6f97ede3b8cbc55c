//! The messages of foca, as a section carries them.

use bytes::{Buf, BufMut};
use foca::{Codec, Header, Identity, Incarnation, Member, Message};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{WireError, put, split, take};
use crate::membership::{Epoch, NodeId, Peer};

/// The identity of a member in foca. It has a counter of its own, so that a member which foca takes to be down returns
/// without a new generation in the view.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct SwimId {
    pub(crate) id: NodeId,
    pub(crate) epoch: Epoch,
    pub(crate) renewals: u32,
}

impl SwimId {
    /// The identity with which a start of a member begins.
    pub(crate) const fn first(peer: &Peer) -> Self {
        Self { id: peer.id, epoch: peer.epoch(), renewals: 0 }
    }

    /// Whether both identities belong to the same start of the same member.
    pub(crate) fn is_same_start(&self, other: &Self) -> bool {
        (self.id, self.epoch) == (other.id, other.epoch)
    }
}

impl Identity for SwimId {
    type Addr = NodeId;

    fn renew(&self) -> Option<Self> {
        self.renewals.checked_add(1).map(|renewals| Self { renewals, ..*self })
    }

    fn addr(&self) -> NodeId {
        self.id
    }

    fn win_addr_conflict(&self, adversary: &Self) -> bool {
        (self.epoch, self.renewals) > (adversary.epoch, adversary.renewals)
    }
}

/// A message of foca. It does not name its receiver, so it still counts if the receiver has renewed its identity.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct SwimMessage {
    pub(crate) sender: SwimId,
    pub(crate) incarnation: Incarnation,
    pub(crate) kind: Message<SwimId>,
    /// What the sender has lately learned about members.
    pub(crate) updates: Vec<Member<SwimId>>,
}

impl SwimMessage {
    /// The member whose probe or answer the sender passes on. A direct probe between it and the receiver has failed.
    pub(crate) const fn relayed_from(&self) -> Option<NodeId> {
        match &self.kind {
            Message::IndirectPing { origin, .. } | Message::ForwardedAck { origin, .. } => Some(origin.id),
            _ => None,
        }
    }

    /// Reads what foca has written with [`SwimCodec`]: a header, and then perhaps a count and that many updates.
    pub(crate) fn from_foca(mut bytes: &[u8]) -> Result<Self, WireError> {
        let header: Header<SwimId> = take(&mut bytes, "header of foca")?;
        if !bytes.is_empty() {
            split(&mut bytes, size_of::<u16>(), "count of foca")?;
        }
        let mut updates = Vec::new();
        while !bytes.is_empty() {
            updates.push(take(&mut bytes, "update of foca")?);
        }
        Ok(Self { sender: header.src, incarnation: header.src_incarnation, kind: header.message, updates })
    }

    /// The message without its updates, as the foca of `receiver` reads it.
    pub(crate) fn header_for(&self, receiver: SwimId) -> Vec<u8> {
        let header =
            Header { src: self.sender, src_incarnation: self.incarnation, dst: receiver, message: self.kind.clone() };
        let mut bytes = Vec::with_capacity(64);
        put(&mut bytes, &header).expect("a header can be encoded");
        bytes
    }
}

/// The codec that foca requires. Its bytes do not leave the process: [`SwimMessage`] translates them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SwimCodec;

impl Codec<SwimId> for SwimCodec {
    type Error = WireError;

    fn encode_header(&mut self, header: &Header<SwimId>, buf: impl BufMut) -> Result<(), WireError> {
        write(header, buf)
    }

    fn decode_header(&mut self, buf: impl Buf) -> Result<Header<SwimId>, WireError> {
        read(buf)
    }

    fn encode_member(&mut self, member: &Member<SwimId>, buf: impl BufMut) -> Result<(), WireError> {
        write(member, buf)
    }

    fn decode_member(&mut self, buf: impl Buf) -> Result<Member<SwimId>, WireError> {
        read(buf)
    }
}

fn write(value: &impl Serialize, buf: impl BufMut) -> Result<(), WireError> {
    let written = bincode::serde::encode_into_std_write(value, &mut buf.writer(), super::CODEC);
    written.map(drop).map_err(|_| WireError::Invalid("message of foca"))
}

fn read<T: DeserializeOwned>(buf: impl Buf) -> Result<T, WireError> {
    let value = bincode::serde::decode_from_std_read(&mut buf.reader(), super::CODEC);
    value.map_err(|_| WireError::Invalid("message of foca"))
}
