//! Hands the pages of other agents to the [ledger](crate::ledger).

use crate::identity::IdentityRight;
use crate::membership::NodeId;
use crate::node::Node;
use crate::records::shared::{HEADER_PAGE, LedgerPage};
use crate::records::{Key, Owner, Statement};
use crate::wire::{BodyRef, decode_statement};

impl Node {
    /// Notes that a record was stored or deleted.
    pub(in crate::node) fn note_record(&mut self, owner: NodeId, key: &Key) {
        match key.page_number() {
            Some(number) if owner != self.config.id => drop(self.reports.changed_pages.insert((number, owner))),
            Some(_) => {}
            None if key.is_member() => self.note_publisher(owner),
            None if key.value_key().is_some() => self.note_value_record(owner, key),
            None if !key.is_of_source() || !self.has_right(owner, IdentityRight::Import) => {}
            None => self.reports.imports.note_record(owner, key),
        }
    }

    /// The pages that have changed since the last call, the headers first. One that is gone is empty.
    pub(crate) fn take_changed_pages(&mut self) -> Vec<(NodeId, LedgerPage)> {
        let changed = std::mem::take(&mut self.reports.changed_pages).into_iter();
        changed.map(|(number, id)| (id, LedgerPage { number, ..self.page(id, number).unwrap_or_default() })).collect()
    }

    /// Hands over all headers once more, for a member that has just become an agent.
    pub fn repeat_headers(&mut self) {
        let others = self.roster.iter().map(|(id, _)| id).filter(|id| *id != self.config.id);
        self.reports.changed_pages.extend(others.map(|id| (HEADER_PAGE, id)));
    }

    /// Hands over all pages of one agent once more.
    pub(crate) fn repeat_pages(&mut self, owner: NodeId) {
        let numbers = self.table.live(owner).filter_map(|(key, ..)| key.page_number());
        self.reports.changed_pages.extend(numbers.map(|number| (number, owner)));
    }

    fn page(&mut self, id: NodeId, number: u16) -> Option<LedgerPage> {
        if !self.has_right(id, IdentityRight::Change) {
            return None;
        }
        let owner = Owner { id, epoch: self.table.epoch(id)? };
        let (_, BodyRef::Live(bytes), _) = self.table.body(owner, &Key::of_page(number))? else { return None };
        if let Ok(Statement::Page(page)) = decode_statement(bytes) {
            return Some(page);
        }
        self.counters.malformed += 1;
        None
    }
}
