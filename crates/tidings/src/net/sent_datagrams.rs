//! Remembers the beginnings of the datagrams that were sent last. An ICMP error or a refusal that quotes one of them is
//! genuine, because only the receiver's host and the routers before it have seen the encrypted bytes.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use tidings_core::time::Time;
use tidings_core::wire::{DatagramQuote, HEADER_BYTES, QUOTE_BYTES};

/// How many datagrams are remembered. An error arrives within a round trip, and a member sends a few hundred datagrams
/// in its busiest second.
const REMEMBERED: usize = 256;

/// How long after a datagram an error about it counts.
const REMEMBERED_FOR: Duration = Duration::from_secs(1);

/// How many bytes of a datagram an error must quote: the header, which others can guess, and 16 encrypted bytes. Linux
/// quotes 500 bytes and more.
const QUOTED_MIN: usize = HEADER_BYTES + QUOTE_BYTES;

/// The datagrams that were sent last.
#[derive(Default, Debug)]
pub(crate) struct SentDatagrams(VecDeque<SentDatagram>);

#[derive(Debug)]
struct SentDatagram {
    at: Time,
    to: SocketAddr,
    /// The nonce of the receiver's start; `None` for a Hello or its answer.
    nonce: Option<u64>,
    beginning: Beginning,
}

/// The first bytes of a datagram, and how many of them there are.
type Beginning = ([u8; QUOTED_MIN], usize);

fn beginning(datagram: &[u8]) -> Beginning {
    let mut bytes = [0; QUOTED_MIN];
    let length = datagram.len().min(QUOTED_MIN);
    bytes[..length].copy_from_slice(&datagram[..length]);
    (bytes, length)
}

impl SentDatagrams {
    /// Notes a datagram, as it was sent.
    pub(crate) fn note(&mut self, at: Time, to: SocketAddr, nonce: Option<u64>, datagram: &[u8]) {
        if self.0.len() >= REMEMBERED {
            self.0.pop_front();
        }
        self.0.push_back(SentDatagram { at, to, nonce, beginning: beginning(datagram) });
    }

    /// Finds the datagram that an error quotes, and returns the nonce of the process that it was for. `None` if no such
    /// datagram was just sent to this address. Each datagram is found only once, so an error cannot be replayed.
    pub(crate) fn take_receiver(&mut self, now: Time, to: SocketAddr, quoted: &[u8]) -> Option<u64> {
        let quoted = beginning(quoted);
        self.take(now, |sent| (sent.to, sent.beginning) == (to, quoted))
    }

    /// Like [`take_receiver`](Self::take_receiver), for the quote in a refusal from the address `to`.
    pub(crate) fn take_refused(&mut self, now: Time, to: SocketAddr, quote: DatagramQuote) -> Option<u64> {
        self.take(now, |sent| sent.to == to && sent.beginning.0[HEADER_BYTES..] == quote.0)
    }

    fn take(&mut self, now: Time, is_quoted: impl Fn(&SentDatagram) -> bool) -> Option<u64> {
        let index = self.0.iter().position(is_quoted)?;
        self.0.remove(index).filter(|sent| now.since(sent.at) <= REMEMBERED_FOR)?.nonce
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_quote_of_a_datagram_to_the_same_address_counts() {
        let to = |last| SocketAddr::from(([10, 0, 0, last], 7900));
        let mut sent = SentDatagrams::default();
        let datagram: Vec<u8> = (0..90).collect();
        sent.note(Time::ZERO, to(1), Some(7), &datagram);
        assert_eq!(sent.take_receiver(Time::ZERO, to(1), &datagram[..QUOTED_MIN]), Some(7));
        assert_eq!(sent.take_receiver(Time::ZERO, to(1), &datagram), None, "a replay");
        (0..2).for_each(|_| sent.note(Time::ZERO, to(1), Some(7), &datagram));
        assert_eq!(sent.take_receiver(Time::ZERO + REMEMBERED_FOR * 2, to(1), &datagram), None, "too late");
        assert_eq!(sent.take_receiver(Time::ZERO, to(2), &datagram), None, "another address");
        assert_eq!(sent.take_receiver(Time::ZERO, to(1), &datagram[..QUOTED_MIN - 1]), None, "too short");
        assert_eq!(sent.take_receiver(Time::ZERO, to(1), &[]), None);
        let mut other = datagram.clone();
        other[QUOTED_MIN - 1] ^= 1;
        assert_eq!(sent.take_receiver(Time::ZERO, to(1), &other), None);
        (0..REMEMBERED).for_each(|_| sent.note(Time::ZERO, to(2), Some(8), &datagram));
        assert_eq!(sent.take_receiver(Time::ZERO, to(1), &datagram), None, "it was sent long ago");
    }

    #[test]
    fn a_refusal_counts_once_if_it_quotes_a_fresh_datagram_to_a_member_at_its_address() {
        let to = |last| SocketAddr::from(([10, 0, 0, last], 7900));
        let mut sent = SentDatagrams::default();
        let datagram: Vec<u8> = (0..90).collect();
        let quote = DatagramQuote::of(&datagram).expect("it is long enough");
        sent.note(Time::ZERO, to(1), Some(7), &datagram);
        assert_eq!(sent.take_refused(Time::ZERO, to(1), DatagramQuote([0; QUOTE_BYTES])), None, "a guess");
        assert_eq!(sent.take_refused(Time::ZERO, to(2), quote), None, "another address");
        assert_eq!(sent.take_refused(Time::ZERO, to(1), quote), Some(7));
        assert_eq!(sent.take_refused(Time::ZERO, to(1), quote), None, "a replay");
        sent.note(Time::ZERO, to(1), Some(7), &datagram);
        assert_eq!(sent.take_refused(Time::ZERO + REMEMBERED_FOR * 2, to(1), quote), None, "too late");
        sent.note(Time::ZERO, to(1), None, &datagram);
        assert_eq!(sent.take_refused(Time::ZERO, to(1), quote), None, "a Hello is for no certain member");
    }
}
