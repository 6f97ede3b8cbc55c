//! The quote in a refusal: some bytes of the datagram that it answers. Refusals are not encrypted, so only the quote
//! shows that the sender has received that datagram.

use super::section::TAG_QUOTE;
use super::{DatagramKind, HEADER_BYTES, Header, Section, Sections};

/// How many bytes of a body are quoted. If the body is encrypted, a sender that has not seen them cannot guess them.
pub const QUOTE_BYTES: usize = 16;

/// The size of a refusal with a quote. Every probe is larger, even without encryption.
const QUOTING_REFUSAL_BYTES: usize = 54;

/// The first bytes of a datagram's body, as they were sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DatagramQuote(pub [u8; QUOTE_BYTES]);

impl DatagramQuote {
    /// The quote of a datagram. `None` if a refusal with the quote would be larger than the datagram.
    pub fn of(datagram: &[u8]) -> Option<Self> {
        let body = datagram.get(HEADER_BYTES..QUOTING_REFUSAL_BYTES)?;
        body.first_chunk().copied().map(Self)
    }

    /// The quote in a refusal, with the header of the refusal. `None` for any other datagram.
    pub fn in_refusal(datagram: &[u8]) -> Option<(Header, Self)> {
        let (header, body) = refusal(datagram)?;
        match Sections::new(body).nth(1) {
            Some(Ok(Section::Quote(quote))) => Some((header, quote)),
            _ => None,
        }
    }

    /// Adds the quote to a refusal. Any other datagram stays as it is.
    pub fn add_to_refusal(self, datagram: &mut Vec<u8>) {
        if refusal(datagram).is_some() {
            datagram.push(TAG_QUOTE);
            datagram.extend_from_slice(&(QUOTE_BYTES as u16).to_le_bytes());
            datagram.extend_from_slice(&self.0);
        }
    }
}

fn refusal(datagram: &[u8]) -> Option<(Header, &[u8])> {
    Header::read(datagram).ok().filter(|(header, _)| header.kind == DatagramKind::Refusal)
}

#[cfg(test)]
mod tests {
    use super::super::{DatagramBuilder, Fingerprints, Probe, encode_key_refusal};
    use super::*;
    use crate::membership::{Generation, NodeId, Peer};

    fn peer() -> Peer {
        Peer { id: NodeId(1), addr: ([10, 0, 0, 1], 7900).into(), generation: Generation::first(1), nonce: 2 }
    }

    fn smallest_probe() -> Vec<u8> {
        let mut probe = DatagramBuilder::new(&Header::new(DatagramKind::Gossip, 1, &peer(), 1));
        probe.probe(&Probe::Ping { number: 1, suspicion: None, heartbeats: None }).unwrap();
        probe.fingerprints(Fingerprints { records: 3, members: 4, wants_answer: false, epoch: 1 }).unwrap();
        probe.finish()
    }

    #[test]
    fn a_refusal_quotes_any_probe_and_is_never_larger_than_what_it_quotes() {
        let probe = smallest_probe();
        let quote = DatagramQuote::of(&probe).expect("a probe is long enough");
        let mut refusal = encode_key_refusal(1, &peer());
        quote.add_to_refusal(&mut refusal);
        assert_eq!(DatagramQuote::in_refusal(&refusal).map(|(_, read)| read), Some(quote));
        for length in 0..refusal.len() {
            assert_eq!(DatagramQuote::of(&probe[..length]), None, "{length}");
            assert_eq!(DatagramQuote::in_refusal(&refusal[..length]), None, "{length}");
        }
    }

    #[test]
    fn only_a_refusal_gets_a_quote() {
        let mut probe = smallest_probe();
        DatagramQuote([7; QUOTE_BYTES]).add_to_refusal(&mut probe);
        assert_eq!(probe, smallest_probe());
    }
}
