//! What is known of one member, and what the program was told about it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::membership::last_heard::{HeardBlock, HeardSlots};
use crate::membership::status_update::{Finding, MemberStatus};
use crate::membership::{Member, MemberState, Peer};
use crate::records::{MemberRecord, RestartPhase};
use crate::time::Time;

/// What is known of a member. The type is kept small, because a cluster has one value of it for each pair of members.
#[derive(Debug)]
pub(crate) struct RosterEntry {
    pub(crate) peer: Arc<Peer>,
    pub(crate) state: MemberState,
    /// Since when the member is in this state.
    pub(crate) since: Time,
    /// Where the time of the member's last message is. As a `LastHeard`, these two would take seven bytes more.
    heard_block: HeardBlock,
    heard_slot: u8,
    /// Whether a message of the member has arrived. Until then, the slot has the time at which it was added.
    was_heard: AtomicBool,
    /// The latest status update about the present generation.
    pub(crate) status: MemberStatus,
    /// What the program was last told about the member; `None` until the member's own record is known.
    pub(crate) reported: Option<ReportedMember>,
    /// The state in which the program last saw the member. Meaningless while `reported` is `None`.
    pub(crate) reported_state: MemberState,
    /// Whether `reported` describes an earlier start of the member, because the record of the present one has not
    /// arrived yet.
    pub(crate) is_report_outdated: bool,
}

/// What the program was last told about a member.
#[derive(Debug)]
pub(crate) struct ReportedMember {
    record: Arc<MemberRecord>,
    /// The identity of the member when the program was told about it, if the member has begun a new generation since
    /// then.
    earlier_peer: Option<Arc<Peer>>,
}

impl RosterEntry {
    /// The entry of a member that was not known before.
    pub(super) fn new(peer: Arc<Peer>, state: MemberState, now: Time, slots: &mut HeardSlots) -> Self {
        let (heard_block, heard_slot) = slots.take();
        Self {
            status: MemberStatus::never_unreachable(peer.id, now),
            peer,
            state,
            since: now,
            heard_block,
            heard_slot,
            was_heard: AtomicBool::new(false),
            reported: None,
            reported_state: state,
            is_report_outdated: false,
        }
    }

    /// The entry of the same member in another generation. What the program was told about the member, and the time of
    /// its last message, are kept.
    pub(super) fn into_generation(self, peer: Arc<Peer>, state: MemberState, now: Time) -> Self {
        let is_same_start = self.peer.is_same_start(&peer);
        let status = match () {
            () if self.peer == peer => self.status,
            () if is_same_start => self.status.in_next_generation(now),
            () => MemberStatus::never_unreachable(peer.id, now),
        };
        let is_report_outdated = self.reported.is_some() && (self.is_report_outdated || !is_same_start);
        let mut reported = self.reported;
        if let Some(reported) = reported.as_mut()
            && self.peer != peer
        {
            reported.earlier_peer.get_or_insert_with(|| Arc::clone(&self.peer));
        }
        let is_unreachable = state.is_present() && status.finding.is_failure();
        let state = if is_unreachable { MemberState::Unreachable } else { state };
        Self { peer, state, since: now, status, reported, is_report_outdated, ..self }
    }

    /// Records that a message of the member arrived at `now`.
    pub(crate) fn note_heard(&self, now: Time) {
        self.heard_block.note(self.heard_slot, now);
        self.was_heard.store(true, Ordering::Relaxed);
    }

    /// Counts the silence of a new member from `now`.
    pub(crate) fn begin_silence(&self, now: Time) {
        if self.last_heard().is_none() {
            self.heard_block.note(self.heard_slot, now);
        }
    }

    /// When the last message of the member arrived. Unlike [`last_heard`](Self::last_heard), it is a sign of life.
    pub(crate) fn last_message(&self) -> Option<Time> {
        if self.was_heard.load(Ordering::Relaxed) { self.last_heard() } else { None }
    }

    /// Since when the member has had its status without sending a message.
    pub(crate) fn silent_since(&self) -> Time {
        self.last_heard().map_or(self.status.since, |heard| heard.max(self.status.since))
    }

    /// When the member was last heard from directly, or else when it was added.
    pub(crate) fn last_heard(&self) -> Option<Time> {
        self.heard_block.last(self.heard_slot)
    }

    /// Whether the member is taken to run. One that is unreachable only because it loses packets still answers.
    pub(crate) fn is_alive(&self) -> bool {
        self.state.is_present() && (self.state != MemberState::Unreachable || self.status.finding == Finding::Lossy)
    }

    /// Whether the process of the member is known to have ended, so that no partition explains its silence.
    pub(crate) const fn has_ended(&self) -> bool {
        self.status.has_ended
    }

    /// Whether the member is down only because it fell silent. Self-preservation may still keep its instances.
    pub(crate) fn is_down_without_proof(&self) -> bool {
        self.state == MemberState::Down && !self.has_ended()
    }

    /// Whether the program was last told that the member is present, in this start or an earlier one.
    pub(crate) fn is_reported_present(&self) -> bool {
        self.reported.is_some() && self.reported_state.is_present()
    }

    /// The member's own record, as the program last saw it.
    pub(crate) fn reported_record(&self) -> Option<&MemberRecord> {
        self.reported.as_ref().map(|reported| &*reported.record)
    }

    /// The zone in the member's own record; empty if it has none.
    pub(crate) fn zone(&self) -> &str {
        self.reported_record().map_or("", |record| &record.zone)
    }

    /// Whether the own record of the member's present start has arrived.
    pub(crate) fn has_record(&self) -> bool {
        self.record_of_start().is_some()
    }

    /// The newest wire version that the member reads; 0 until its record has arrived.
    pub(crate) fn wire_newest(&self) -> u8 {
        self.record_of_start().map_or(0, |said| said.wire.1)
    }

    /// What an earlier start of the member said does not count, because another release may have replaced it.
    fn record_of_start(&self) -> Option<&MemberRecord> {
        self.reported_record().filter(|said| said.nonce == self.peer.nonce)
    }

    /// The member as the program last saw it. This value is built on demand. If it were stored for each pair of
    /// members, it would take a quarter of the memory for them.
    pub(crate) fn reported_member(&self) -> Option<Arc<Member>> {
        let ReportedMember { record, earlier_peer } = self.reported.as_ref()?;
        Some(Arc::new(Member {
            peer: **earlier_peer.as_ref().unwrap_or(&self.peer),
            name: Arc::clone(&record.name),
            zone: Arc::clone(&record.zone),
            state: self.reported_state,
            last_heard: self.heard_block.shared(self.heard_slot),
            software: Arc::clone(&record.software),
            wire: record.wire,
            tags: record.tags.clone(),
            has_ended: self.reported_state == MemberState::Down && self.has_ended(),
            back_within: match record.restart {
                RestartPhase::Announced { seconds } => Some(Duration::from_secs(seconds.into())),
                RestartPhase::None | RestartPhase::Restored => None,
            },
        }))
    }

    /// Notes that the program is told about the member and its own record.
    pub(super) fn set_reported(&mut self, record: Arc<MemberRecord>) {
        self.is_report_outdated = false;
        self.reported = Some(ReportedMember { record, earlier_peer: None });
        self.reported_state = self.state;
    }

    /// Notes that the program is told about the member in another state. Changes nothing if the program was never told
    /// about the member.
    pub(super) fn set_reported_state(&mut self, state: MemberState) {
        let Some(reported) = &self.reported else { return };
        self.reported_state = state;
        self.is_report_outdated = reported.earlier_peer.as_ref().is_some_and(|peer| !peer.is_same_start(&self.peer));
    }
}
