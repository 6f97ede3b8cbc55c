//! Packs the statements that this agent publishes into pages, each of which is one record.
//!
//! A member may have only 20,000 records, and may change only 1,000 in a second. So new statements go out together, in
//! a ring of small pages. When the ring has gone round, its statements move to large pages.

use std::collections::{BTreeMap, BTreeSet};

use tidings_core::ledger::{PAGES_MAX, RankedStatement, StatementSlot};

/// The pages from 1 to this number are the ring.
const RING_PAGES: u16 = 32;

/// A unit takes at most 190 bytes, so a page fits into a record.
const PAGE_UNITS_MAX: usize = 320;

/// Which statement is on which page.
#[derive(Default, Debug)]
pub(super) struct OwnPages {
    pages: BTreeMap<u16, OwnPage>,
    /// The page of each statement; `None` while it waits for one.
    places: BTreeMap<StatementSlot, Option<u16>>,
    waiting: BTreeMap<StatementSlot, usize>,
    last_in_ring: u16,
    /// The pages that have new statements. They are published first, the large ones before the ring that they relieve.
    grown: BTreeSet<u16>,
    shrunk: BTreeSet<u16>,
}

#[derive(Default, Debug)]
struct OwnPage {
    /// The statements, each with its units.
    slots: BTreeMap<StatementSlot, usize>,
    units: usize,
}

impl OwnPages {
    pub(super) fn has(&self, slot: &StatementSlot) -> bool {
        self.places.contains_key(slot)
    }

    pub(super) fn add(&mut self, statement: &RankedStatement) {
        self.remove(&statement.slot());
        self.places.insert(statement.slot(), None);
        self.waiting.insert(statement.slot(), statement.units());
    }

    pub(super) fn remove(&mut self, slot: &StatementSlot) {
        self.waiting.remove(slot);
        if let Some(number) = self.places.remove(slot).flatten() {
            let page = self.pages.entry(number).or_default();
            page.units -= page.slots.remove(slot).unwrap_or(0);
            self.shrunk.insert(number);
        }
    }

    /// Lets the pages be published again that have only lost statements. That is not urgent.
    pub(super) fn release_shrunk(&mut self) {
        self.grown.append(&mut self.shrunk);
    }

    pub(super) fn has_due(&self) -> bool {
        !self.waiting.is_empty() || !self.grown.is_empty()
    }

    /// The pages to publish now, in this order.
    pub(super) fn take_due(&mut self) -> Vec<u16> {
        let waiting = std::mem::take(&mut self.waiting);
        if waiting.values().sum::<usize>() > PAGE_UNITS_MAX {
            self.archive(waiting);
        } else if !waiting.is_empty() {
            let number = self.next_in_ring();
            for (slot, units) in waiting {
                self.place(number, slot, units);
            }
        }
        self.shrunk.retain(|number| !self.grown.contains(number));
        std::mem::take(&mut self.grown).into_iter().rev().collect()
    }

    pub(super) fn publish_again(&mut self, number: u16) {
        self.grown.insert(number);
    }

    pub(super) fn slots_on(&self, number: u16) -> impl Iterator<Item = &StatementSlot> {
        self.pages.get(&number).into_iter().flat_map(|page| page.slots.keys())
    }

    fn next_in_ring(&mut self) -> u16 {
        if self.last_in_ring == RING_PAGES {
            for number in 1..=RING_PAGES {
                let page = self.pages.remove(&number).unwrap_or_default();
                self.archive(page.slots);
                self.shrunk.insert(number);
            }
        }
        self.last_in_ring = self.last_in_ring % RING_PAGES + 1;
        self.last_in_ring
    }

    fn archive(&mut self, slots: BTreeMap<StatementSlot, usize>) {
        let mut numbers = (RING_PAGES + 1..PAGES_MAX).peekable();
        for (slot, units) in slots {
            let is_full = |number: &u16| self.pages.get(number).is_some_and(|page| page.units + units > PAGE_UNITS_MAX);
            while numbers.next_if(is_full).is_some() {}
            match numbers.peek() {
                Some(number) => self.place(*number, slot, units),
                // The next pass of garbage collection tries again.
                None => drop(self.places.remove(&slot)),
            }
        }
    }

    fn place(&mut self, number: u16, slot: StatementSlot, units: usize) {
        self.places.insert(slot.clone(), Some(number));
        let page = self.pages.entry(number).or_default();
        page.slots.insert(slot, units);
        page.units += units;
        self.grown.insert(number);
    }
}
