//! Publishes the pages of this agent, in batches.

use std::time::Duration;

use super::AgentLedger;
use super::pages::OwnPages;
use tidings_core::ledger::{HEADER_PAGE, LedgerHeader, LedgerPage, MemberPhase, RankedStatement, StatementSlot};
use tidings_core::rate_limit::TokenBucket;
use tidings_core::time::Time;

/// Statements go out at once this often in a row, and then together, once in [`PUBLISH_EVERY`].
const PUBLISHED_AT_ONCE: u32 = 32;
const PUBLISH_EVERY: Duration = Duration::from_millis(20);

/// What this agent publishes.
#[derive(Debug)]
pub(crate) struct Publishing {
    pages: OwnPages,
    /// The clock in the last header; `None` if a header is due.
    published_clock_us: Option<u64>,
    pace: TokenBucket,
    last_attempt_at: Time,
}

impl Default for Publishing {
    fn default() -> Self {
        Self {
            pages: OwnPages::default(),
            published_clock_us: None,
            pace: TokenBucket::new(1.0 / PUBLISH_EVERY.as_secs_f64(), PUBLISHED_AT_ONCE, Time::ZERO),
            last_attempt_at: Time::ZERO,
        }
    }
}

impl Publishing {
    pub(crate) fn has(&self, slot: &StatementSlot) -> bool {
        self.pages.has(slot)
    }

    pub(crate) fn add(&mut self, statement: &RankedStatement) {
        self.pages.add(statement);
    }

    pub(super) const fn renew_header(&mut self) {
        self.published_clock_us = None;
    }

    pub(crate) fn release_shrunk_pages(&mut self) {
        self.pages.release_shrunk();
    }
}

impl AgentLedger {
    /// The pages that the node must publish now.
    pub fn take_due_pages(&mut self) -> Vec<LedgerPage> {
        if self.next_publication().is_none() {
            return Vec::new();
        }
        self.publishing.last_attempt_at = self.ledger.clock.now();
        if !self.publishing.pace.take(self.ledger.clock.now()) && self.ledger.phase != MemberPhase::Draining {
            return Vec::new();
        }
        let mut pages = Vec::new();
        if self.publishing.published_clock_us.is_none() {
            let clock_us = self.ledger.clock.time_us();
            let horizons_us = self.horizons.latest_us;
            let header = LedgerHeader { clock_us, horizons_us, has_disk: self.has_disk };
            self.publishing.published_clock_us = Some(clock_us);
            let sync = Some(self.sync.own.clone());
            pages.push(LedgerPage { number: HEADER_PAGE, header: Some(header), sync, statements: Vec::new() });
        }
        for number in self.publishing.pages.take_due() {
            let kept = self.publishing.pages.slots_on(number).filter_map(|slot| self.ledger.store.at(slot));
            let statements = kept.map(|one| one.statement.clone()).collect();
            pages.push(LedgerPage { number, statements, ..LedgerPage::default() });
        }
        pages
    }

    /// Notes that the node has refused a page. It is given out again.
    pub(crate) fn note_refused_page(&mut self, number: u16) {
        match number {
            HEADER_PAGE => self.publishing.published_clock_us = None,
            _ => self.publishing.pages.publish_again(number),
        }
    }

    pub(crate) fn next_publication(&self) -> Option<Time> {
        let Publishing { pages, published_clock_us, last_attempt_at, .. } = &self.publishing;
        // Until the cluster has shared instances, an agent publishes nothing.
        let may_publish = self.is_in_use() && matches!(self.ledger.phase, MemberPhase::Ready | MemberPhase::Draining);
        (may_publish && (published_clock_us.is_none() || pages.has_due())).then(|| *last_attempt_at + PUBLISH_EVERY)
    }

    pub(crate) fn unpublish(&mut self, slot: &StatementSlot) {
        self.publishing.pages.remove(slot);
    }

    /// Makes sure that an agent which joins later learns of this time, although no record has it any more.
    pub(super) fn publish_clock_past(&mut self, time_us: u64) {
        if self.publishing.published_clock_us.is_some_and(|published| published < time_us) && self.is_keeper() {
            self.publishing.published_clock_us = None;
        }
        self.note_unsaved_clock();
    }
}
