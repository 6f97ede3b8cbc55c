//! Anti-entropy: decides when to compare records with another member, and what the two then send each other, so that
//! the cost depends on how much differs. Rumors are repeated only a few times; anti-entropy is what makes all views
//! equal in the end.

use std::time::Duration;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

use crate::membership::NodeId;
use crate::records::batch::BULK_MIN;
use crate::records::table::{RecordTable, record_bytes};
use crate::sorted_map::{SortedMap, SortedSet};
use crate::time::Time;
use crate::wire::{Delta, DeltaRequest, OwnerDigest};

/// After fingerprints differed, rumors that are on their way get this time to arrive. Then the other member is asked
/// for its fingerprints again.
const RUMORS_SETTLE_AFTER: Duration = Duration::from_millis(100);

/// How often the other member is asked for its fingerprints again before the difference is ignored.
const FINGERPRINT_REQUESTS_MAX: u8 = 4;

/// How long two members may differ before they compare records although the difference keeps changing. While many
/// members join, every two of them differ all the time, and rumors that are on their way resolve most of that.
const CHANGING_MAX: Duration = Duration::from_secs(2);

/// The shortest pause between two anti-entropy exchanges.
const PAUSE_MIN: Duration = Duration::from_millis(200);
/// The longest pause between two anti-entropy exchanges. It is reached when several in a row bring nothing new.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// After this long without a further exchange with a member, the pause begins again at [`PAUSE_MIN`].
const PARTNER_BACKOFF_KEPT: Duration = Duration::from_secs(10);

/// How long a version may be missing below later ones before it is requested.
pub(crate) const GAP_MAX: Duration = Duration::from_secs(1);

/// Average time between two exchanges that begin although no difference was seen. Each exchange uses a new salt, in
/// case the fingerprints of different records are equal by chance.
pub(crate) const BACKSTOP_EVERY: Duration = Duration::from_secs(300);

/// The most bytes of records in one request or response. The limit of a frame leaves room for everything else.
pub(crate) const DELTA_BYTES_MAX: usize = 1024 * 1024;

/// The most bytes of records in the answer to a request for some owners. A member handles nothing else while it stores
/// them, not even a probe, so these are only some hundred records.
pub(crate) const PAGE_BYTES_MAX: usize = 128 * 1024;

/// The most requests in a row that bring nothing new, before an exchange ends. A complete set may begin with
/// 64 MiB of known records.
pub(crate) const ROUNDS_MAX: u16 = 512;

/// A difference between the fingerprints of two members. Rumors that are on their way may still resolve it.
#[derive(Debug)]
struct Difference {
    with: NodeId,
    requests: u8,
    request_at: Time,
    /// The latest fingerprints of the other member and of this one.
    seen: [(u64, u64); 2],
}

/// What the node should do next for anti-entropy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum AntiEntropyStep {
    /// Ask this member for its fingerprints.
    RequestFingerprints(NodeId),
    /// Compare records with this member.
    Compare(NodeId),
    /// Compare records with any member, under this salt.
    Backstop(u64),
}

/// Decides when to compare records with another member.
#[derive(Debug)]
pub(crate) struct AntiEntropy {
    difference: Option<Difference>,
    agreed: Time,
    not_before: Time,
    pause: Duration,
    backstop_at: Time,
    /// The member with which an exchange is under way.
    partner: Option<NodeId>,
    /// The partners since the last exchange that brought something. Agreement with any member shortens `pause`, so
    /// that pause alone would not slow down the neighbours of a member that keeps differing.
    futile: SortedMap<NodeId, PartnerBackoff>,
}

#[derive(Debug)]
struct PartnerBackoff {
    pause: Duration,
    until: Time,
}

impl AntiEntropy {
    pub(crate) fn new(now: Time, rng: &mut Xoshiro256PlusPlus) -> Self {
        let backstop_at = now + BACKSTOP_EVERY.mul_f64(rng.random_range(0.5..1.5));
        Self {
            difference: None,
            agreed: now,
            not_before: now,
            pause: PAUSE_MIN,
            backstop_at,
            partner: None,
            futile: SortedMap::new(),
        }
    }

    /// Handles the fingerprints over records and over members that another member sent; `ours` are those of this
    /// member.
    pub(crate) fn observe(
        &mut self,
        now: Time,
        with: NodeId,
        theirs: (u64, u64),
        ours: (u64, u64),
    ) -> Option<AntiEntropyStep> {
        let is_equal = theirs == ours;
        let latest = [theirs, ours];
        self.futile.retain(|_, backoff| now.since(backoff.until) < PARTNER_BACKOFF_KEPT);
        if is_equal {
            self.agreed = now;
            self.futile.remove(&with);
            // A member that still differs from many others must not try each of them at the full rate.
            self.pause = self.pause.min(PAUSE_MIN * self.futile.len().max(1) as u32);
        } else if self.futile.get(&with).is_some_and(|backoff| now < backoff.until) {
            self.difference.take_if(|seen| seen.with == with);
            return None;
        }
        if !is_equal && now.since(self.agreed) >= CHANGING_MAX && self.may_begin(now) {
            self.difference = None;
            return Some(AntiEntropyStep::Compare(with));
        }
        match &mut self.difference {
            Some(seen) if seen.with == with => {
                if is_equal {
                    self.difference = None;
                } else if seen.requests > 0 && std::mem::replace(&mut seen.seen, latest) != latest {
                    // Rumors are still arriving at one of the two members.
                } else if seen.requests > 0 && self.may_begin(now) {
                    self.difference = None;
                    return Some(AntiEntropyStep::Compare(with));
                }
                None
            }
            Some(_) => None,
            None if is_equal => None,
            None => {
                self.difference =
                    Some(Difference { with, requests: 0, request_at: now + RUMORS_SETTLE_AFTER, seen: latest });
                None
            }
        }
    }

    /// Returns the step that is due at `now`, if there is one.
    pub(crate) fn due(&mut self, now: Time, rng: &mut Xoshiro256PlusPlus) -> Option<AntiEntropyStep> {
        if now >= self.backstop_at {
            self.backstop_at = now + BACKSTOP_EVERY.mul_f64(rng.random_range(0.5..1.5));
            return self.may_begin(now).then(|| AntiEntropyStep::Backstop(rng.random_range(1..=u64::MAX)));
        }
        let not_before = self.not_before;
        let is_running = self.partner.is_some();
        let seen = self.difference.as_mut()?;
        if now < seen.request_at || is_running {
            return None;
        }
        if seen.requests >= FINGERPRINT_REQUESTS_MAX {
            self.difference = None;
            return None;
        }
        seen.requests += 1;
        seen.request_at = (now + RUMORS_SETTLE_AFTER * 2).max(not_before);
        Some(AntiEntropyStep::RequestFingerprints(seen.with))
    }

    /// When [`due`](Self::due) must be called next.
    pub(crate) fn next_wake(&self) -> Time {
        match &self.difference {
            Some(seen) if self.partner.is_none() => seen.request_at.min(self.backstop_at),
            _ => self.backstop_at,
        }
    }

    /// Whether an exchange may begin now.
    pub(crate) fn may_begin(&self, now: Time) -> bool {
        self.partner.is_none() && now >= self.not_before
    }

    /// Notes that an exchange began.
    pub(crate) fn begin(&mut self, with: NodeId) {
        self.partner = Some(with);
    }

    /// Notes that the exchange ended; `brought` says whether it has changed what this member knows. What it gave does
    /// not count, because the other member may have refused it. Returns how long to pause before the next one.
    pub(crate) fn end(&mut self, now: Time, brought: bool) -> Duration {
        if let Some(with) = self.partner.take() {
            self.note_result(now, with, brought);
        }
        if let Some(seen) = &mut self.difference {
            // The request has waited for the exchange. A time in the past would look like a stall of the process.
            seen.request_at = seen.request_at.max(now);
        }
        self.agreed = now;
        self.pause = if brought { PAUSE_MIN } else { (self.pause * 2).min(PAUSE_MAX) };
        self.pause
    }

    /// Prevents exchanges before this time.
    pub(crate) fn pause_until(&mut self, at: Time) {
        self.not_before = at;
    }

    fn note_result(&mut self, now: Time, with: NodeId, brought: bool) {
        if brought {
            self.futile.clear();
        } else {
            let pause = self.futile.get(&with).map_or(PAUSE_MIN, |before| PAUSE_MAX.min(before.pause * 2));
            self.futile.insert(with, PartnerBackoff { pause, until: now + pause });
        }
    }
}

/// What two members need to send each other.
#[derive(Debug, Default)]
pub(crate) struct Exchange {
    /// Requests for records that this member lacks.
    pub(crate) want: Vec<DeltaRequest>,
    /// Records that the other member lacks.
    pub(crate) give: Vec<Delta>,
    /// Owners whose records differ although neither side lacks a version. Only the owner can tell which ones are right.
    pub(crate) disputed: Vec<DeltaRequest>,
}

/// Determines what two members need to send each other, from the other member's digests of the owners in `buckets`.
/// `is_welcome` decides whether this member wants records of an owner that it does not know.
pub(crate) fn plan_exchange(
    table: &RecordTable,
    theirs: &[OwnerDigest],
    buckets: &SortedSet<u8>,
    salt: u64,
    is_welcome: impl Fn(&OwnerDigest) -> bool,
) -> Exchange {
    let theirs: SortedMap<_, _> = theirs.iter().map(|digest| (digest.owner.id, digest)).collect();
    let mut exchange = Exchange::default();
    let mut room = DELTA_BYTES_MAX;
    let mut give = |exchange: &mut Exchange, id, epoch, since, whole| {
        // The other member fetches bulk itself. Otherwise several members would send it the same records.
        if room == 0 || is_bulk(table, &DeltaRequest { id, epoch, since, whole }) {
            return;
        }
        if let Some(delta) = table.delta(id, epoch, since, whole, room) {
            room = room.saturating_sub(delta_bytes(&delta));
            exchange.give.push(delta);
        }
    };
    for (&id, digest) in &theirs {
        let Some(ours) = table.digest(id, salt).filter(|ours| ours.owner.epoch >= digest.owner.epoch) else {
            if is_welcome(digest) {
                exchange.want.push(DeltaRequest { id, epoch: digest.owner.epoch, since: 0, whole: true });
            }
            continue;
        };
        let epoch = digest.owner.epoch;
        if ours.owner.epoch > epoch {
            give(&mut exchange, id, epoch, 0, true);
            continue;
        }
        let is_ahead = |a: &OwnerDigest, b: &OwnerDigest| a.watermark > b.watermark || a.highest > b.highest;
        let they_lead = is_ahead(digest, &ours);
        let we_lead = is_ahead(&ours, digest);
        if they_lead {
            exchange.want.push(DeltaRequest { id, epoch, since: ours.watermark, whole: false });
        }
        if we_lead {
            give(&mut exchange, id, epoch, digest.watermark, false);
        }
        if !they_lead && !we_lead && ours.sum != digest.sum {
            exchange.disputed.push(DeltaRequest { id, epoch, since: 0, whole: true });
        }
    }
    for ours in table.digests(0, |bucket| buckets.contains(&bucket)) {
        if !theirs.contains_key(&ours.owner.id) {
            give(&mut exchange, ours.owner.id, ours.owner.epoch, 0, true);
        }
    }
    exchange
}

/// Whether a request is for many changes of an owner with many records.
fn is_bulk(table: &RecordTable, want: &DeltaRequest) -> bool {
    let Some(ours) = table.digest(want.id, 0) else { return false };
    let since = if ours.owner.epoch == want.epoch { want.since } else { 0 };
    ours.watermark.saturating_sub(since).min(table.live_count(want.id) as u64) >= BULK_MIN
}

/// The approximate size of a delta in bytes.
pub(crate) fn delta_bytes(delta: &Delta) -> usize {
    32 + delta.records.iter().map(record_bytes).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use rand::SeedableRng;

    use super::*;
    use crate::records::Owner;
    use crate::wire::{Proof, Record, RecordBody};

    fn rng() -> Xoshiro256PlusPlus {
        Xoshiro256PlusPlus::seed_from_u64(1)
    }

    fn at(millis: u64) -> Time {
        Time::ZERO + Duration::from_millis(millis)
    }

    #[test]
    fn a_long_exchange_leaves_no_timer_in_the_past() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut Xoshiro256PlusPlus::seed_from_u64(1));
        sync.begin(NodeId(1));
        sync.observe(Time::ZERO, NodeId(2), (1, 1), (2, 2));
        let end = Time::ZERO + Duration::from_secs(1);
        sync.end(end, false);
        assert_eq!(sync.next_wake(), end);
    }

    #[test]
    fn rumors_on_their_way_do_not_start_an_exchange() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut rng());
        assert_eq!(sync.observe(at(1), NodeId(1), (1, 1), (1, 2)), None);
        assert_eq!(sync.due(at(50), &mut rng()), None);
        assert_eq!(sync.observe(at(60), NodeId(1), (1, 1), (1, 1)), None);
        assert_eq!(sync.due(at(200), &mut rng()), None);
    }

    #[test]
    fn a_difference_that_keeps_changing_starts_an_exchange_in_the_end() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut rng());
        let mut now = Time::ZERO;
        let compared = (0..).find_map(|change| {
            now = now + RUMORS_SETTLE_AFTER;
            sync.due(now, &mut rng());
            let step = sync.observe(now, NodeId(1), (1, 1), (2, change));
            matches!(step, Some(AntiEntropyStep::Compare(_))).then_some(now)
        });
        let compared = compared.expect("the changes never end");
        assert!((CHANGING_MAX..CHANGING_MAX * 2).contains(&compared.since(Time::ZERO)), "{compared:?}");
    }

    #[test]
    fn a_lasting_difference_starts_an_exchange() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut rng());
        sync.observe(at(1), NodeId(1), (1, 1), (1, 2));
        assert_eq!(sync.next_wake(), at(101));
        assert_eq!(sync.due(at(101), &mut rng()), Some(AntiEntropyStep::RequestFingerprints(NodeId(1))));
        assert_eq!(sync.observe(at(102), NodeId(2), (1, 1), (1, 2)), None, "another member's fingerprints");
        assert_eq!(sync.observe(at(103), NodeId(1), (1, 1), (1, 2)), Some(AntiEntropyStep::Compare(NodeId(1))));
    }

    #[test]
    fn a_member_that_does_not_answer_is_left_alone() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut rng());
        sync.observe(at(1), NodeId(1), (1, 1), (1, 2));
        let echoes = (1..50).filter(|n| sync.due(at(n * 100 + 1), &mut rng()).is_some()).count();
        assert_eq!(echoes, usize::from(FINGERPRINT_REQUESTS_MAX));
        assert_eq!(sync.next_wake(), sync.backstop_at);
    }

    #[test]
    fn exchanges_that_bring_nothing_become_rare() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut rng());
        let mut now = Time::ZERO;
        let mut syncs = 0;
        while now < at(60_000) {
            now = now + Duration::from_millis(20);
            if sync.may_begin(now) {
                sync.begin(NodeId(1));
                let pause = sync.end(now, false);
                sync.pause_until(now + pause);
                syncs += 1;
            }
        }
        assert!((10..25).contains(&syncs), "{syncs}");
    }

    #[test]
    fn agreement_with_one_member_does_not_end_the_backoff_for_another() {
        let mut sync = AntiEntropy::new(Time::ZERO, &mut rng());
        let mut exchanges = 0;
        for now in (0..60_000).step_by(100).map(at) {
            sync.observe(now, NodeId(2), (1, 1), (1, 1));
            sync.due(now, &mut rng());
            if sync.observe(now, NodeId(1), (1, 2), (1, 1)).is_some() {
                sync.begin(NodeId(1));
                let pause = sync.end(now, false);
                sync.pause_until(now + pause);
                exchanges += 1;
            }
        }
        assert!((10..25).contains(&exchanges), "{exchanges}");
    }

    fn table(records: &[(u64, u64)]) -> RecordTable {
        let mut table = RecordTable::new();
        for &(owner, version) in records {
            let owner = Owner { id: NodeId(owner), epoch: 1 };
            table.begin(owner);
            table.set_counted(owner.id, true);
            let key = format!("k{version}");
            let body = RecordBody::Live(Bytes::from_static(&[99]));
            table.merge(
                &Record { owner, key: key.as_str().into(), version, superseded: 0, body, proof: Proof::default() },
                Time::ZERO,
            );
        }
        table
    }

    #[test]
    fn each_side_sends_only_what_the_other_lacks() {
        let ours = table(&[(1, 1), (1, 2), (2, 1), (3, 1)]);
        let theirs = table(&[(1, 1), (2, 1), (2, 2), (4, 1)]);
        let all: SortedSet<_> = (0..=255).collect();
        let found = plan_exchange(&ours, &theirs.digests(0, |_| true), &all, 0, |_| true);
        let wants: Vec<_> = found.want.iter().map(|want| (want.id.0, want.since)).collect();
        assert_eq!(wants, [(2, 1), (4, 0)]);
        let gives: Vec<_> = found.give.iter().map(|delta| (delta.owner.id.0, delta.records.len())).collect();
        assert_eq!(gives, [(1, 1), (3, 1)]);
    }

    #[test]
    fn bulk_is_requested_but_not_sent_unasked() {
        let many: Vec<_> = (1..=BULK_MIN).map(|version| (1, version)).collect();
        let (ahead, behind) = (table(&many), table(&[]));
        let all: SortedSet<_> = (0..=255).collect();
        assert!(plan_exchange(&ahead, &behind.digests(0, |_| true), &all, 0, |_| true).give.is_empty());
        assert_eq!(plan_exchange(&behind, &ahead.digests(0, |_| true), &all, 0, |_| true).want.len(), 1);
    }

    #[test]
    fn only_the_owner_settles_a_difference_between_complete_sets() {
        let ours = table(&[(1, 1), (1, 2)]);
        let mut theirs = table(&[(1, 2)]);
        theirs.complete(Owner { id: NodeId(1), epoch: 1 }, 2);
        let all: SortedSet<_> = (0..=255).collect();
        let found = plan_exchange(&ours, &theirs.digests(0, |_| true), &all, 0, |_| true);
        assert!(found.want.is_empty() && found.give.is_empty());
        assert_eq!(found.disputed, [DeltaRequest { id: NodeId(1), epoch: 1, since: 0, whole: true }]);
    }

    #[test]
    fn an_owner_that_is_not_welcome_is_not_asked_for() {
        let theirs = table(&[(4, 1)]);
        let found = plan_exchange(&RecordTable::new(), &theirs.digests(0, |_| true), &SortedSet::new(), 0, |_| false);
        assert!(found.want.is_empty());
    }
}
