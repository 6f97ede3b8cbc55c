//! Packs the statements that this agent publishes into pages, each of which is one record.
//!
//! A member may have only 20,000 records, and may change only 1,000 in a second. So new statements go out together, in
//! a ring of small pages. When the ring has gone round, its statements move to large pages.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::statement::{RankedStatement, StatementSlot};

/// The page that has only the [`LedgerHeader`].
pub(super) const HEADER_PAGE: u16 = 0;

/// The pages from 1 to this number are the ring.
const RING_PAGES: u16 = 32;

/// The most pages of one agent. They fit into its records beside its instances, and hold all statements at the limits.
pub(crate) const PAGES_MAX: u16 = 900;

/// A unit takes at most 190 bytes, so a page fits into a record.
const PAGE_UNITS_MAX: usize = 320;

/// The content of one record.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct LedgerPage {
    /// Its number among the pages of its agent.
    pub number: u16,
    /// Only the first page has one.
    pub header: Option<LedgerHeader>,
    /// The statements.
    pub statements: Vec<RankedStatement>,
}

/// What an agent says of itself. It also offers the agent as a keeper.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct LedgerHeader {
    /// Its hybrid clock, which is past every rank that it has seen.
    pub clock_us: u64,
    /// The time of the latest brief ending that is no longer published, and of the latest lasting one.
    pub horizons_us: [u64; 2],
    /// Whether it has a data directory.
    pub has_disk: bool,
}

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
            waiting.into_iter().for_each(|(slot, units)| self.place(number, slot, units));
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
                // The next review tries again.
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
