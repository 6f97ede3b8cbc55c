//! Publishes the pages of this agent, in batches.

use std::time::Duration;

use super::AgentLedger;
use super::pages::OwnPages;
use tidings_core::ledger::{
    AgentNotice, HEADER_PAGE, LedgerHeader, LedgerPage, MemberPhase, RankedStatement, StatementSlot,
};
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
    notice: Option<AgentNotice>,
    is_notice_due: bool,
    pace: TokenBucket,
    last_attempt_at: Time,
}

impl Default for Publishing {
    fn default() -> Self {
        Self {
            pages: OwnPages::default(),
            published_clock_us: None,
            notice: None,
            is_notice_due: false,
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
        if std::mem::take(&mut self.publishing.is_notice_due) || self.is_header_due() {
            pages.push(self.header_page());
        }
        for number in self.publishing.pages.take_due() {
            let kept = self.publishing.pages.slots_on(number).filter_map(|slot| self.ledger.store.at(slot));
            let statements = kept.map(|one| one.statement.clone()).collect();
            pages.push(LedgerPage { number, statements, ..LedgerPage::default() });
        }
        pages
    }

    /// Sets what the agent tells programs.
    pub(crate) fn set_notice(&mut self, notice: AgentNotice) {
        self.publishing.is_notice_due |= self.publishing.notice.as_ref() != Some(&notice);
        self.publishing.notice = Some(notice);
    }

    pub(crate) const fn notice(&self) -> Option<&AgentNotice> {
        self.publishing.notice.as_ref()
    }

    /// Until the cluster has shared instances, an agent publishes only its notice.
    fn is_header_due(&self) -> bool {
        self.is_in_use() && self.publishing.published_clock_us.is_none()
    }

    fn header_page(&mut self) -> LedgerPage {
        let mut page = LedgerPage { number: HEADER_PAGE, notice: self.notice().cloned(), ..LedgerPage::default() };
        if self.is_in_use() {
            let clock_us = self.ledger.clock.time_us();
            self.publishing.published_clock_us = Some(clock_us);
            page.header =
                Some(LedgerHeader { clock_us, horizons_us: self.horizons.latest_us, has_disk: self.has_disk });
            page.sync = Some(self.sync.own.clone());
        }
        page
    }

    /// Notes that the node has refused a page. It is given out again.
    pub(crate) fn note_refused_page(&mut self, number: u16) {
        match number {
            HEADER_PAGE => self.publishing.is_notice_due = true,
            _ => self.publishing.pages.publish_again(number),
        }
    }

    pub(crate) fn next_publication(&self) -> Option<Time> {
        let Publishing { pages, is_notice_due, last_attempt_at, .. } = &self.publishing;
        let may_publish = matches!(self.ledger.phase, MemberPhase::Ready | MemberPhase::Draining);
        let is_due = *is_notice_due || self.is_header_due() || (self.is_in_use() && pages.has_due());
        (may_publish && is_due).then(|| *last_attempt_at + PUBLISH_EVERY)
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
