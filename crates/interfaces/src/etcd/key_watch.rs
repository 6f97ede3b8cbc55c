//! One watch of a range of keys. It gets every deletion, or is cancelled.

use std::time::Duration;

use prost::Message as _;
use tokio::time::Instant;

use super::keyspace::{KeyRange, KeySetGuesses, Keyspace};
use super::messages::{KeyEvent, ResponseHeader, WatchCreateRequest, WatchResponse};
use super::revision::{self, KeySetHash, KeySetStamp};

/// A response takes no further events once it has this size. Most clients refuse messages above 4 MiB.
pub(super) const RESPONSE_BYTES: usize = 256 * 1024;

/// How long a watch waits for this agent to hear of the client's keys. They may have been put just now. To cancel is
/// the last resort, because etcd's own gRPC resolver never watches again after that.
const UNKNOWN_KEYS_WAIT: Duration = Duration::from_secs(2);

pub(super) struct KeyWatch {
    range: KeyRange,
    start_revision: i64,
    /// The client has all changes up to this revision.
    sent_until: i64,
    /// The keys that the client has, if that is known.
    client_keys: Option<KeySetStamp>,
    coverage: WatchCoverage,
    /// The keys of the range at the revision `hashed_at`.
    hash: KeySetHash,
    hashed_at: i64,
    /// Whether the client wants puts, and deletions.
    wants_kind: [bool; 2],
    wants_previous: bool,
    wants_progress: bool,
}

/// Whether the agent knows each key that the client has, so that it can send each deletion.
#[derive(Clone, Copy)]
enum WatchCoverage {
    /// It does, until it forgets a deletion after this revision.
    Known(i64),
    /// The watch is cancelled at this time, unless the keys arrive.
    Awaited(Instant),
}

impl KeyWatch {
    pub(super) fn new(request: &WatchCreateRequest, keyspace: &Keyspace, now: Instant) -> Self {
        let (range, start) = (KeyRange::new(&request.key, &request.range_end), request.start_revision);
        let (sent_until, coverage) = if start <= 0 {
            (keyspace.revision(), WatchCoverage::Known(keyspace.revision()))
        } else if keyspace.has_issued(revision::given_before(start)) {
            (revision::last_unwanted(start), WatchCoverage::Known(revision::last_unwanted(start)))
        } else if revision::is_marked(start) {
            // The client comes from another agent, or from before a restart, and gets all keys and deletions.
            (0, WatchCoverage::Awaited(now + UNKNOWN_KEYS_WAIT))
        } else {
            // The client asks for everything, or has a revision that no agent has issued.
            (0, WatchCoverage::Known(keyspace.forgotten_until()))
        };
        let mut watch = Self {
            hash: keyspace.hash(&range),
            hashed_at: keyspace.revision(),
            range,
            start_revision: start,
            sent_until,
            client_keys: KeySetStamp::of(start),
            coverage,
            wants_kind: [0, 1].map(|kind| !request.filters.contains(&kind)),
            wants_previous: request.prev_kv,
            wants_progress: request.progress_notify,
        };
        watch.check_coverage(keyspace, now, Some(KeySetGuesses::AlsoReordered));
        if watch.deadline().is_none() && keyspace.changed_after(sent_until, &watch.range).next().is_none() {
            watch.note_sent(keyspace.revision());
        }
        watch
    }

    pub(super) const fn range(&self) -> &KeyRange {
        &self.range
    }

    pub(super) const fn wants_progress(&self) -> bool {
        self.wants_progress
    }

    /// When the watch has a response even if nothing changes.
    pub(super) const fn deadline(&self) -> Option<Instant> {
        match self.coverage {
            WatchCoverage::Known(_) => None,
            WatchCoverage::Awaited(until) => Some(until),
        }
    }

    /// A header with a revision from which all these watches can resume; `None` if one of them is behind.
    pub(super) fn progress<'w>(
        watches: impl IntoIterator<Item = &'w Self>,
        keyspace: &mut Keyspace,
    ) -> Option<ResponseHeader> {
        let (mut header, mut hashes) = (keyspace.header()?, Vec::new());
        for watch in watches {
            if watch.deadline().is_some() || watch.sent_until != watch.hashed_at {
                return None;
            }
            header.revision = header.revision.min(watch.sent_until);
            hashes.push(watch.hash);
        }
        hashes.dedup();
        if let [keys] = hashes[..] {
            header.revision = keyspace.stamp(header.revision, keys);
        }
        Some(header)
    }

    /// The last attempt before a cancellation: the unknown keys of the client may be among the `removed` ones. It is
    /// not made earlier, because such a key may have been put again, and be on its way to this agent.
    pub(super) fn recall(&mut self, keyspace: &mut Keyspace, removed: &[Vec<u8>]) {
        if self.client_keys.is_some_and(|keys| keyspace.recall(keys, &self.range, removed)) {
            self.coverage = WatchCoverage::Known(keyspace.forgotten_until());
        }
    }

    /// Passes over the revisions up to this one, in which no key of the range has changed.
    pub(super) fn skip_to(&mut self, revision: i64) {
        if self.deadline().is_none() && self.sent_until == self.hashed_at && revision > self.hashed_at {
            self.hashed_at = revision;
            self.note_sent(revision);
        }
    }

    /// The next events, or the cancellation.
    pub(super) fn next_response(&mut self, id: i64, keyspace: &mut Keyspace, now: Instant) -> Option<WatchResponse> {
        let has_news =
            self.deadline().is_some() && keyspace.changed_after(self.hashed_at, &self.range).next().is_some();
        self.update_hash(keyspace);
        self.check_coverage(keyspace, now, has_news.then_some(KeySetGuesses::Past));
        if let Some(deadline) = self.deadline() {
            return (now >= deadline).then(|| self.cancellation(id, keyspace));
        }
        let (mut events, mut revision) = self.next_events(keyspace);
        self.note_sent(revision);
        let last = events.last_mut()?.kv.as_mut()?;
        if revision == keyspace.revision() {
            // Some clients resume behind the header, and others behind their last event.
            revision = keyspace.stamp(revision, self.hash);
            let stamped = keyspace.stamp(last.mod_revision, self.hash);
            // Equal revisions tell clients that the key is new.
            if last.create_revision == last.mod_revision {
                last.create_revision = stamped;
            }
            last.mod_revision = stamped;
        }
        let header = keyspace.header().map(|header| ResponseHeader { revision, ..header });
        Some(WatchResponse { events, ..response(header, id) })
    }

    fn update_hash(&mut self, keyspace: &Keyspace) {
        let difference = keyspace.difference_since(self.hashed_at, &self.range);
        self.hash = difference.map_or_else(|| keyspace.hash(&self.range), |difference| self.hash ^ difference);
        self.hashed_at = keyspace.revision();
    }

    /// `guesses` are for a watch that waits; `None` if nothing has changed. Each guess can match by accident, so only
    /// the first check and the last one try all.
    fn check_coverage(&mut self, keyspace: &Keyspace, now: Instant, guesses: Option<KeySetGuesses>) {
        let (until, guesses) = match (self.coverage, guesses) {
            (WatchCoverage::Known(since), _) if keyspace.forgotten_until() > since.max(self.sent_until) => {
                (now, KeySetGuesses::AlsoReordered)
            }
            (WatchCoverage::Awaited(until), _) if now >= until => (until, KeySetGuesses::AlsoReordered),
            (WatchCoverage::Awaited(until), Some(guesses)) => (until, guesses),
            _ => return,
        };
        let [_, wants_deletions] = self.wants_kind;
        let is_covered =
            !wants_deletions || self.client_keys.is_some_and(|keys| keyspace.knows_all(keys, &self.range, guesses));
        self.coverage =
            if is_covered { WatchCoverage::Known(keyspace.forgotten_until()) } else { WatchCoverage::Awaited(until) };
    }

    /// The events that fit into a response, and the revision up to which they reach.
    fn next_events(&self, keyspace: &Keyspace) -> (Vec<KeyEvent>, i64) {
        let (mut events, mut bytes, mut revision) = (Vec::new(), 0, self.sent_until);
        let changed = keyspace.changed_after(self.sent_until, &self.range);
        for stored in changed.filter(|stored| self.wants_kind[usize::from(stored.is_deleted)]) {
            if bytes >= RESPONSE_BYTES {
                return (events, revision);
            }
            let prev_kv = stored.previous.as_ref().filter(|_| self.wants_previous).cloned();
            let event = KeyEvent { kind: stored.is_deleted.into(), kv: Some(stored.kv.clone()), prev_kv };
            (bytes, revision) = (bytes + event.encoded_len(), stored.kv.mod_revision);
            events.push(event);
        }
        (events, keyspace.revision())
    }

    fn note_sent(&mut self, revision: i64) {
        self.sent_until = revision;
        self.client_keys = (revision == self.hashed_at).then(|| self.hash.stamp());
    }

    /// Some clients go on at the compact revision. It has the stamp of no keys, which every agent accepts. As in etcd,
    /// it is above the revision of the client, even if that came from a clock that is ahead.
    fn cancellation(&self, id: i64, keyspace: &Keyspace) -> WatchResponse {
        let compact_revision = KeySetHash::default().stamp().after(keyspace.revision().max(self.start_revision));
        WatchResponse { canceled: true, compact_revision, ..response(keyspace.header(), id) }
    }
}

pub(super) fn response(header: Option<ResponseHeader>, watch_id: i64) -> WatchResponse {
    WatchResponse { header, watch_id, ..WatchResponse::default() }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::keyspace::KeyContent;
    use super::*;

    const CONTENT: &KeyContent = &KeyContent { value: Vec::new(), lease: 0, is_generated: true };
    const VALUE: Option<&KeyContent> = Some(CONTENT);

    /// One hour, as a distance between revisions.
    const HOUR: i64 = 36_000 << 19;

    /// A distance that takes a revision beyond the 53 bits that an agent issues.
    const BEYOND_53_BITS: i64 = 490_000_000_000 << 19;

    fn watch(keyspace: &Keyspace, start_revision: i64) -> KeyWatch {
        let request =
            WatchCreateRequest { key: "web/".into(), range_end: "web0".into(), start_revision, ..Default::default() };
        KeyWatch::new(&request, keyspace, Instant::now())
    }

    fn after_waiting(watch: &mut KeyWatch, keyspace: &mut Keyspace) -> WatchResponse {
        watch.next_response(0, keyspace, Instant::now() + UNKNOWN_KEYS_WAIT).unwrap_or_default()
    }

    #[test]
    fn a_forgotten_deletion_cancels_only_the_watches_that_have_missed_it() {
        for is_deleted in [false, true] {
            let mut keyspace = Keyspace::default();
            keyspace.set(b"web/1", VALUE);
            let mut slow = watch(&keyspace, 1);
            let revision = after_waiting(&mut slow, &mut keyspace).header.unwrap().revision;
            keyspace.set(b"web/1", VALUE.filter(|_| !is_deleted));
            (0..20_000).for_each(|number| keyspace.set(format!("other/{number}").as_bytes(), None));
            for mut watch in [slow, watch(&keyspace, revision + 1)] {
                let response = after_waiting(&mut watch, &mut keyspace);
                assert_eq!((response.canceled, response.events.len()), (is_deleted, 0));
            }
        }
    }

    #[test]
    fn a_watcher_that_moves_is_cancelled_only_if_one_of_its_keys_is_unknown_whatever_the_clocks_say() {
        let mut numbers = (0..u64::MAX).map(|count| xxhash_rust::xxh3::xxh3_64(&count.to_le_bytes()));
        let mut below = |end: u64| numbers.next().unwrap() % end;
        for skew in [-HOUR, 0, HOUR, BEYOND_53_BITS].repeat(300) {
            let [(mut from, _), (mut to, known)] = [(); 2].map(|()| {
                let keys: Vec<_> = (0..8).map(|_| format!("web/{}", below(6)).into_bytes()).collect();
                let mut keyspace = Keyspace::default();
                keys.iter().for_each(|key| keyspace.set(key, VALUE.filter(|_| below(3) > 0)));
                (keyspace, keys)
            });
            let keys = |keyspace: &Keyspace| -> BTreeSet<_> {
                keyspace.range(&KeyRange::new(b"", &[0])).map(|stored| stored.kv.key.clone()).collect()
            };
            let last = after_waiting(&mut watch(&from, 1), &mut from).events.pop().unwrap();
            let (mut held, start) = (keys(&from), last.kv.unwrap().mod_revision + skew + 1);
            let mut response = after_waiting(&mut watch(&to, start), &mut to);
            assert_eq!(response.canceled, held.iter().any(|key| !known.contains(key)));
            if response.canceled {
                assert!(response.compact_revision > start);
                assert_eq!(response.compact_revision < 1 << 53, skew != BEYOND_53_BITS);
                held.clear();
                response = after_waiting(&mut watch(&to, response.compact_revision), &mut to);
            }
            for KeyEvent { kind, kv, .. } in response.events {
                let _ = if kind == 0 { held.insert(kv.unwrap().key) } else { held.remove(&kv.unwrap().key) };
            }
            assert_eq!(held, keys(&to));
        }
    }

    #[test]
    fn a_watcher_gets_the_deletions_of_its_keys_that_only_the_ledger_knows() {
        let removed = ["web/4", "web/3", "web/3", "web/1", "web/2"].map(|key| key.as_bytes().to_vec());
        for (had, is_known) in [(&["web/3", "web/4"][..], true), (&["web/2"], true), (&["web/5"], false)] {
            let mut keyspace = Keyspace::default();
            keyspace.set(b"web/1", VALUE);
            let keys = had.iter().fold(KeySetHash::of(b"web/1"), |keys, key| keys ^ KeySetHash::of(key.as_bytes()));
            let start = keys.stamp().on(keyspace.revision() + HOUR) + 1;
            for mut watch in [watch(&keyspace, start), watch(&keyspace, start)] {
                watch.recall(&mut keyspace, &removed);
                let response = after_waiting(&mut watch, &mut keyspace);
                let deletions = response.events.into_iter().filter(|event| event.kind != 0);
                let deleted: Vec<_> =
                    deletions.map(|event| String::from_utf8(event.kv.unwrap().key).unwrap()).collect();
                assert_eq!(response.canceled, !is_known, "{had:?}");
                assert_eq!(deleted, if is_known { had } else { &[] });
            }
        }
    }

    #[test]
    fn a_watcher_from_0_1_2_goes_on_with_all_keys_and_deletions() {
        let mut keyspace = Keyspace::default();
        keyspace.set(b"web/1", VALUE);
        keyspace.set(b"web/2", None);
        // The microseconds of 2026, and of 2040.
        for start in [1_798_000_000_000_001, 2_208_988_800_000_000] {
            let response = after_waiting(&mut watch(&keyspace, start), &mut keyspace);
            assert_eq!((response.canceled, response.events.len()), (false, 2));
        }
    }

    #[test]
    fn a_watcher_with_an_unknown_key_is_seldom_accepted_however_busy_its_range_is_meanwhile() {
        let mut keyspace = Keyspace::default();
        let add = |keyspace: &mut Keyspace, number: u32| keyspace.set(format!("web/{number}").as_bytes(), VALUE);
        (0..70).for_each(|number| add(&mut keyspace, number));
        let start = |number: u32| KeySetHash::of(&number.to_le_bytes()).stamp().on(keyspace.revision() + HOUR) + 1;
        let now = Instant::now();
        let mut watches: Vec<_> = (0..100).map(|number| watch(&keyspace, start(number))).collect();
        for number in 70..170 {
            add(&mut keyspace, number);
            watches.retain_mut(|watch| watch.next_response(0, &mut keyspace, now).is_none());
        }
        watches.retain_mut(|watch| after_waiting(watch, &mut keyspace).canceled);
        // All guesses after each change would accept one in twenty.
        assert!(watches.len() >= 99, "{}", watches.len());
    }
}
