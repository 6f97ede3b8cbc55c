//! Reads recordings of 0.1.0. They have the format number of later recordings, but other numbers for their inputs.

use std::net::SocketAddr;

use bytes::Bytes;
use serde::Deserialize;

use crate::membership::NodeId;
use crate::records::Key;
use crate::settings::old_names::{is_old, successor};
use crate::wire::{FrameDecoder, RecordedConfig, RecordedInput, decode_recorded};

/// If 0.1.0 recorded this configuration, translates its settings and returns the decoder for the frames that follow.
/// Only the names of the settings tell such a recording from a later one.
pub(super) fn upgrade(config: &mut RecordedConfig) -> Option<FrameDecoder> {
    let names: Vec<&str> = config.settings.iter().map(|(name, _)| name.as_str()).collect();
    if !names.iter().any(|name| is_old(name)) {
        return None;
    }
    let translate = |(name, value): &(String, u64)| Some((successor(name, &names).ok()?.to_owned(), *value));
    config.settings = config.settings.iter().filter_map(translate).collect();
    Some(decode_recorded::<OldInput>)
}

/// An input as 0.1.0 stored it. The position of a variant is its number in the file.
#[derive(Deserialize)]
enum OldInput {
    Wake,
    Datagram(SocketAddr, Bytes),
    Request(SocketAddr, u64, Bytes),
    Response(u64, Bytes),
    Failure(u64, u8),
    Register(Key, Bytes),
    Withdraw(Key),
    Seeds(Vec<SocketAddr>),
    Readdress(SocketAddr),
    Leave,
    Forget(NodeId),
    Drain(u64),
    Survey,
    Canary,
}

impl From<OldInput> for RecordedInput {
    fn from(input: OldInput) -> Self {
        match input {
            OldInput::Wake => Self::Wake,
            OldInput::Datagram(from, bytes) => Self::Datagram { from, bytes },
            OldInput::Request(from, token, bytes) => Self::Request { from, token, bytes },
            OldInput::Response(token, bytes) => Self::Response { token, bytes },
            OldInput::Failure(token, why) => Self::Failure { token, why },
            OldInput::Register(key, content) => Self::Register { key, content },
            OldInput::Withdraw(key) => Self::Withdraw(key),
            OldInput::Seeds(addrs) => Self::Seeds { addrs, are_all: true },
            OldInput::Readdress(addr) => Self::Readdress(addr),
            OldInput::Leave => Self::Leave,
            OldInput::Forget(id) => Self::Forget(id),
            OldInput::Drain(within) => Self::Drain(within),
            OldInput::Survey => Self::Survey,
            OldInput::Canary => Self::Canary,
        }
    }
}

#[cfg(test)]
mod tests {
    use xxhash_rust::xxh3::xxh3_64;

    use super::*;
    use crate::wire::RecordedFrame;

    fn config(settings: &[(&str, u64)]) -> RecordedConfig {
        RecordedConfig {
            settings: settings.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect(),
            ..RecordedConfig::example()
        }
    }

    #[test]
    fn only_old_settings_are_translated() {
        let mut old = config(&[("tries", 2), ("witnesses", 4), ("probe_rtt", 9), ("indirect_probes", 20)]);
        let mut new = config(&[("probe_attempts", 2), ("indirect_probes", 4)]);
        assert!(upgrade(&mut old).is_some() && upgrade(&mut new).is_none());
        assert_eq!(old, new);
    }

    #[test]
    fn every_old_input_is_read_by_its_old_number() {
        const ADDR: &[u8] = &[0, 10, 0, 0, 1, 80];
        let (from, bytes) = (SocketAddr::from(([10, 0, 0, 1], 80)), || Bytes::from_static(b"b"));
        let inputs: [(&[&[u8]], RecordedInput); 14] = [
            (&[], RecordedInput::Wake),
            (&[ADDR, b"\x01b"], RecordedInput::Datagram { from, bytes: bytes() }),
            (&[ADDR, b"\x07\x01b"], RecordedInput::Request { from, token: 7, bytes: bytes() }),
            (&[b"\x07\x01b"], RecordedInput::Response { token: 7, bytes: bytes() }),
            (&[b"\x07\x02"], RecordedInput::Failure { token: 7, why: 2 }),
            (&[b"\x01k\x01b"], RecordedInput::Register { key: "k".into(), content: bytes() }),
            (&[b"\x01k"], RecordedInput::Withdraw("k".into())),
            (&[b"\x01", ADDR], RecordedInput::Seeds { addrs: vec![from], are_all: true }),
            (&[ADDR], RecordedInput::Readdress(from)),
            (&[], RecordedInput::Leave),
            (&[b"\x07"], RecordedInput::Forget(NodeId(7))),
            (&[b"\x07"], RecordedInput::Drain(7)),
            (&[], RecordedInput::Survey),
            (&[], RecordedInput::Canary),
        ];
        let decode = upgrade(&mut config(&[("tries", 2)])).expect("an old name");
        for (number, (fields, input)) in (0..).zip(inputs) {
            let frame = [vec![1, 9, number], fields.concat()].concat();
            assert_eq!(decode(&frame, xxh3_64(&frame)), Ok(Some(RecordedFrame::Input { at: 9, input })));
        }
    }
}
