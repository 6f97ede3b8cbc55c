//! Reads the pages of other agents.

use std::time::Duration;

use super::LedgerRole;
use super::store::LearnedFrom;
use crate::membership::NodeId;
use crate::records::shared::{HEADER_PAGE, LedgerHeader, LedgerPage, Retention};
use crate::time::Time;
use crate::wire::statement_digest;

/// How long after the first header of another agent all headers should have arrived. Later horizons pass only
/// statements that this member has read since.
pub const HEADERS_WAIT: Duration = Duration::from_secs(10);

/// Up to when tombstones may have been garbage-collected. Every member notes this, because an agent joins before it
/// reads its disk.
#[derive(Default, Debug)]
pub struct Horizons {
    /// For each retention, the time of the latest tombstone that may no longer be published.
    pub latest_us: [u64; 2],
    /// The highest horizons of other agents when this member joined, and when the first arrived.
    pub at_start: Option<([u64; 2], Time)>,
    /// For each retention, the time of the latest tombstone that this member has dropped itself since its start.
    pub own_us: [u64; 2],
    /// The time of the latest statement that this member has found on a page.
    pub informed_until_us: u64,
}

impl dyn LedgerRole + '_ {
    /// Takes in a page of another agent. One that is gone arrives empty.
    pub fn read_page(&mut self, owner: NodeId, page: LedgerPage) {
        if page.number == HEADER_PAGE {
            self.read_header(owner, page.header);
            return self.after_sync_state(owner, page.sync);
        }
        self.ledger().others.set_page(owner, page.number, page.statements.iter().map(statement_digest).collect());
        for statement in page.statements {
            self.note_informed(statement.rank.time_us);
            let age = self.ledger().age_of(&statement);
            self.learn(statement, LearnedFrom::OtherAgent, age);
        }
    }

    /// Notes that this member no longer keeps the tombstones up to this time.
    pub fn pass_horizon(&mut self, retention: Retention, time_us: u64) {
        let own_us = &mut self.ledger().horizons.own_us[retention as usize];
        *own_us = time_us.max(*own_us);
        self.raise_horizon(retention, time_us);
    }

    /// Notes that the tombstones up to this time may no longer be published.
    pub fn raise_horizon(&mut self, retention: Retention, time_us: u64) {
        let latest_us = &mut self.ledger().horizons.latest_us[retention as usize];
        if time_us > *latest_us {
            *latest_us = time_us;
            self.pass_on_clock(u64::MAX);
        }
    }

    /// Notes that this member has read a statement of this time.
    pub fn note_informed(&mut self, time_us: u64) {
        if time_us > self.ledger().horizons.informed_until_us {
            self.ledger().horizons.informed_until_us = time_us;
            self.after_newer_statement();
        }
    }

    fn read_header(&mut self, owner: NodeId, header: Option<LedgerHeader>) {
        let others = &mut self.ledger().others;
        let has_come_or_gone = others.is_agent(owner) != header.is_some();
        others.set_agent(owner, header.map(|header| header.has_disk));
        if has_come_or_gone {
            // A new agent needs the present time, and a new keeper must publish the horizons.
            self.pass_on_clock(u64::MAX);
            self.ledger().run_gc_soon();
        }
        let Some(header) = header else { return };
        self.ledger().observe(header.clock_us);
        self.note_horizons_at_start(header.horizons_us);
        for retention in Retention::BOTH {
            self.raise_horizon(retention, header.horizons_us[retention as usize]);
        }
    }

    fn note_horizons_at_start(&mut self, horizons_us: [u64; 2]) {
        let now = self.ledger().clock.now();
        let (highest, since) = self.ledger().horizons.at_start.get_or_insert(([0; 2], now));
        let raised = [0, 1].map(|index| highest[index].max(horizons_us[index]));
        if now < *since + HEADERS_WAIT && std::mem::replace(highest, raised) != raised {
            self.after_higher_horizon();
        }
    }
}
