//! Reads the kernel's lists from Linux's netlink (see `netlink(7)`).

use std::io::{self, Read as _};
use std::time::Duration;

use socket2::{Socket, Type};

const AF_NETLINK: i32 = 16;
const NLMSG_DONE: u16 = 3;
const NLM_F_REQUEST: u16 = 1;
const NLM_F_DUMP: u16 = 0x300;

/// Lower types are those of netlink itself, such as that of an error.
const NLMSG_MIN_TYPE: u16 = 16;

/// The sizes of `nlmsghdr` and of `nlattr`.
const HEADER_BYTES: usize = 16;
const ATTRIBUTE_HEADER_BYTES: usize = 4;

/// The higher bits of an attribute's type are flags.
const NLA_TYPE_MASK: u16 = 0x3fff;

/// The kernel sends no larger datagram.
const DATAGRAM_BYTES_MAX: usize = 32 * 1024;
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

/// Sends a request of the type `kind`, and gives the body of each message of the answer to `each`. Other systems than
/// Linux have no messages.
pub(super) fn dump(protocol: i32, kind: u16, body: &[u8], each: impl FnMut(&[u8])) -> io::Result<()> {
    ask(protocol, kind, NLM_F_DUMP, body, each)
}

/// Like [`dump`]. Without the flag for a dump, the answer is a single message.
pub(super) fn ask(protocol: i32, kind: u16, flags: u16, body: &[u8], mut each: impl FnMut(&[u8])) -> io::Result<()> {
    if !cfg!(target_os = "linux") {
        return Ok(());
    }
    let mut socket = Socket::new(AF_NETLINK.into(), Type::DGRAM, Some(protocol.into()))?;
    socket.set_read_timeout(Some(ANSWER_WITHIN))?;
    let mut request = ((HEADER_BYTES + body.len()) as u32).to_ne_bytes().to_vec();
    request.extend(kind.to_ne_bytes());
    request.extend((NLM_F_REQUEST | flags).to_ne_bytes());
    request.resize(HEADER_BYTES, 0);
    request.extend(body);
    socket.send(&request)?;
    let mut buffer = vec![0; DATAGRAM_BYTES_MAX];
    loop {
        let len = socket.read(&mut buffer)?;
        let is_done = read_messages(&buffer[..len], &mut each).ok_or(io::ErrorKind::Unsupported)?;
        if is_done || flags != NLM_F_DUMP {
            return Ok(());
        }
    }
}

/// The value of the first attribute of this type.
pub(super) fn attribute(mut attributes: &[u8], kind: u16) -> Option<&[u8]> {
    loop {
        let len = usize::from(u16::from_ne_bytes(field(attributes, 0)?));
        let value = attributes.get(ATTRIBUTE_HEADER_BYTES..len)?;
        if u16::from_ne_bytes(field(attributes, 2)?) & NLA_TYPE_MASK == kind {
            return Some(value);
        }
        attributes = attributes.get(len.next_multiple_of(4)..)?;
    }
}

pub(super) fn field<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

/// Returns whether this datagram ends the list; `None` if it holds an error.
fn read_messages(mut datagram: &[u8], each: &mut impl FnMut(&[u8])) -> Option<bool> {
    loop {
        let len = u32::from_ne_bytes(field(datagram, 0)?) as usize;
        let body = datagram.get(HEADER_BYTES..len)?;
        match u16::from_ne_bytes(field(datagram, 4)?) {
            NLMSG_DONE => return (field(body, 0)? == [0; 4]).then_some(true),
            NLMSG_MIN_TYPE.. => each(body),
            _ => return None,
        }
        datagram = datagram.get(len.next_multiple_of(4)..)?;
        if datagram.is_empty() {
            return Some(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_attribute_is_found_behind_another_and_no_bytes_cause_a_panic(first: Vec<u8>, second: Vec<u8>) {
            let mut bytes = Vec::new();
            for (kind, value) in [(1, &first), (0x8002_u16, &second)] {
                bytes.resize(bytes.len().next_multiple_of(4), 0);
                bytes.extend(((ATTRIBUTE_HEADER_BYTES + value.len()) as u16).to_ne_bytes());
                bytes.extend(kind.to_ne_bytes());
                bytes.extend(value);
            }
            prop_assert_eq!([1, 2, 3].map(|kind| attribute(&bytes, kind)), [Some(&first[..]), Some(&second[..]), None]);
            attribute(&first, 1);
            read_messages(&first, &mut |_| ());
        }
    }
}
