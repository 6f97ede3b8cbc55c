//! What has become of the request to one helper, and when other helpers are needed in its place.

use std::time::Duration;

use super::evidence::ProbeReport;
use crate::time::Time;

/// How often a helper that does not report is asked before others are asked as well.
const HELPER_REQUESTS_MAX: u8 = 2;

/// How many further helpers are asked for each one that is lost. A lost helper is a sign of a cut, and the remaining
/// ones may all be on this member's side of it.
pub(super) const REPLACEMENTS: usize = 2;

/// A helper that was asked about a suspect.
#[derive(Default, Debug)]
pub(super) struct HelpRequest {
    sent_count: u8,
    last_sent: Time,
    is_replaced: bool,
    pub(super) report: Option<ProbeReport>,
}

impl HelpRequest {
    pub(super) const fn note_sent(&mut self, now: Time) {
        self.sent_count = self.sent_count.saturating_add(1);
        self.last_sent = now;
    }

    /// The time since the last request.
    pub(super) const fn waited(&self, now: Time) -> Duration {
        now.since(self.last_sent)
    }

    /// Whether the helper has yet to report, and was not reminded so far.
    pub(super) const fn is_first_report_due(&self) -> bool {
        self.report.is_none() && self.sent_count < HELPER_REQUESTS_MAX
    }

    pub(super) const fn has_ignored_reminder(&self) -> bool {
        self.report.is_none() && self.sent_count == HELPER_REQUESTS_MAX
    }

    /// Notes that the helper is lost. Returns whether that is news.
    pub(super) const fn note_lost(&mut self) -> bool {
        !std::mem::replace(&mut self.is_replaced, true)
    }
}
