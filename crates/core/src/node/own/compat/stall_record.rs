//! Members of 0.1.3 and 0.1.4 publish their stall figures as records, and read only those. So this member has such a
//! record too, but only while one of them may be present.

use std::time::Duration;

use crate::effect::Outbox;
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::records::{Key, Owner, Statement};
use crate::time::Time;
use crate::wire::{BodyRef, WIRE_WITH_STALL_LISTS, WIRE_WITH_SWIM, decode_statement};

/// How many members of a cluster publish a new record in one second, at most on average. Members on one machine stall
/// together, and their gossip must not cause the next stall.
const RECORDS_PER_SECOND: usize = 10;

/// For at most this long after its start, a member holds its record back while its view differs from those of others.
const CATCH_UP_MAX: Duration = Duration::from_secs(90);

/// The record with the stall figure of this member.
#[derive(Default, Debug)]
pub(in crate::node::own) struct StallRecord {
    /// Whether the last turn left a figure out, because no member would have read it.
    was_skipped: bool,
}

impl Node {
    /// The stall figure that this member has published as a record.
    pub fn published_stall_figure(&self) -> Duration {
        self.figure_in_record(self.config.id).unwrap_or_default()
    }

    /// Brings the record up to date. In a large cluster, the members take turns.
    pub(in crate::node) fn publish_stall_record(&mut self, now: Time, out: &mut Outbox) {
        let turns = (self.roster.present_len() / RECORDS_PER_SECOND).max(1) as u64;
        let is_its_turn = self.clock.uptime(now).as_secs() % turns == self.config.id.0 % turns;
        // Members that start together on one machine need its CPUs for each other's records.
        let is_catching_up = self.clock.uptime(now) < CATCH_UP_MAX && !self.records.sync.has_agreed_lately(now);
        if is_its_turn && !self.is_overloaded() && !is_catching_up {
            self.update_stall_record(now, out);
        }
    }

    /// Publishes a skipped record as soon as a member of an earlier release probes this one.
    pub(in crate::node) fn publish_skipped_stall_record(&mut self, now: Time, prober: &Peer, out: &mut Outbox) {
        if self.own.stall_record.was_skipped && self.reads_only_stall_records(prober) {
            self.update_stall_record(now, out);
        }
    }

    /// Notes that the record of a member was stored or deleted.
    pub(in crate::node) fn note_stall_record(&mut self, id: NodeId) {
        if id != self.config.id {
            let figure = self.figure_in_record(id).unwrap_or_default();
            self.detector.stalls.set_published(id, figure);
        }
    }

    fn update_stall_record(&mut self, now: Time, out: &mut Outbox) {
        let measured = self.detector.stalls.own.figure();
        let has_readers = || self.roster.present().any(|entry| self.reads_only_stall_records(&entry.peer));
        self.own.stall_record.was_skipped = !measured.is_zero() && !has_readers();
        let figure = if self.own.stall_record.was_skipped { Duration::ZERO } else { measured };
        if figure != self.published_stall_figure() {
            // If a limit refuses the record, the next turn tries again.
            let _ = self.state(now, &Statement::Stalls(figure), out);
        }
    }

    /// Members of wire version 1 know no stall figures at all.
    fn reads_only_stall_records(&self, member: &Peer) -> bool {
        (WIRE_WITH_SWIM..WIRE_WITH_STALL_LISTS).contains(&self.common_wire_version(member))
    }

    fn figure_in_record(&self, id: NodeId) -> Option<Duration> {
        let owner = Owner { id, epoch: self.table.epoch(id)? };
        let (_, BodyRef::Live(bytes), _) = self.table.body(owner, &Key::of_stalls())? else { return None };
        let Ok(Statement::Stalls(figure)) = decode_statement(bytes) else { return None };
        Some(figure)
    }
}
