//! Gives a simulated member the state that it would have after a join, without the messages of that join.

use super::{Node, NodeOutput};
use crate::effect::InputError;
use crate::membership::Peer;
use crate::records::interner::Interner;
use crate::time::Time;
use crate::wire::Delta;

/// A member with all its records.
#[derive(Debug)]
pub struct PreloadedMember {
    peer: Peer,
    records: Option<Delta>,
}

impl Node {
    /// What the other members of a cluster know of this one.
    pub fn to_preloaded(&self) -> PreloadedMember {
        let owner = self.owner();
        PreloadedMember { peer: self.peer(), records: self.table.delta(owner.id, owner.epoch, 0, true, usize::MAX) }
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
            for PreloadedMember { peer, records } in members.iter().filter(|member| member.peer.id != own) {
                node.add_reported(now, *peer, true, out);
                node.take_page(now, *peer, records.iter().cloned().collect(), out);
            }
            Ok(())
        });
        *pool = self.table.return_interner();
        result
    }
}
