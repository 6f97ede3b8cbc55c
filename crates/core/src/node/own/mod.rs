//! This member itself: its id, its join, its records, what others report about it, and its drain.

pub(super) mod drain;
#[cfg(test)]
mod drain_tests;
pub(super) mod joining;
pub(super) mod peer;
pub(super) mod records;
mod status;
#[cfg(test)]
mod tag_tests;

use super::Config;
use crate::time::Time;

#[derive(Debug)]
pub(super) struct OwnState {
    pub(super) peer: peer::OwnPeer,
    pub(super) joining: joining::Joining,
    pub(super) notices: drain::Notices,
    status: status::OwnStatus,
    records: records::OwnRecords,
}

impl OwnState {
    pub(super) fn new(config: &Config, now: Time) -> Self {
        let peer = peer::OwnPeer::new(config, now);
        Self {
            joining: joining::Joining::new(now),
            notices: drain::Notices::default(),
            status: status::OwnStatus::new(&peer.me(), now),
            records: records::OwnRecords::new(now),
            peer,
        }
    }
}
