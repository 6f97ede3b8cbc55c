//! Gives a simulated member the state that it would have after a join, without the messages of that join.

use std::sync::OnceLock;

use super::{Node, NodeOutput};
use crate::effect::{InputError, Outbox};
use crate::membership::Peer;
use crate::records::interner::Interner;
use crate::records::table::AdoptableRecords;
use crate::time::Time;
use crate::wire::Delta;

/// A member with all its records.
#[derive(Debug)]
pub struct PreloadedMember {
    peer: Peer,
    records: Option<Delta>,
    /// The records as the first member has stored them. The others would store the same.
    stored: OnceLock<Option<AdoptableRecords>>,
}

impl Node {
    /// What the other members of a cluster know of this one.
    pub fn to_preloaded(&self) -> PreloadedMember {
        let owner = self.owner();
        PreloadedMember {
            peer: self.peer(),
            records: self.table.delta(owner.id, owner.epoch, 0, true, usize::MAX),
            stored: OnceLock::new(),
        }
    }

    /// Takes each of these members and its records, as a join would take them from that member. They are not passed on.
    /// The node must have started alone, and all the others must be given the same members at the same moment.
    ///
    /// # Errors
    /// The member has left.
    pub fn preload(
        &mut self,
        now: Time,
        members: &[PreloadedMember],
        output: &mut NodeOutput,
        pool: &mut Interner,
    ) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        self.table.borrow_interner(std::mem::take(pool));
        let result = self.as_one_input(now, output, |node, now, out| {
            let own = node.config.id;
            for member in members.iter().filter(|member| member.peer.id != own) {
                node.take_preloaded(now, member, out);
            }
            Ok(())
        });
        *pool = self.table.return_interner();
        result
    }

    fn take_preloaded(&mut self, now: Time, member: &PreloadedMember, out: &mut Outbox) {
        let PreloadedMember { peer, records, stored } = member;
        // With identities, each member must learn the credentials.
        let may_adopt = self.guard.is_none() && self.table.epoch(peer.id).is_none();
        if may_adopt && let Some(Some(stored)) = stored.get() {
            self.table.adopt(peer.id, stored);
            self.add_reported(now, *peer, true, out);
            for record in records.iter().flat_map(|delta| &delta.records) {
                self.note_record(peer.id, &record.key);
                self.count_new_record(now, &record.key);
                self.counters.anti_entropy_records += 1;
            }
        } else {
            self.add_reported(now, *peer, true, out);
            self.take_page(now, *peer, records.iter().cloned().collect(), out);
            stored.get_or_init(|| self.table.adoptable(peer.id));
        }
    }
}
