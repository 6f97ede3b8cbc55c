//! Requests and answers over streams: anti-entropy, missing records, and the contents of large records.

use std::net::SocketAddr;

use bytes::Bytes;
use rand::RngExt;

pub use super::open_requests::CONVERSATIONS_MAX;
use super::open_requests::OpenRequest;
use super::responder::Responder;
use super::storing::StoreResult;
use crate::effect::{InputError, Outbox, StreamFailure, StreamReply, StreamRequest};
use crate::identity::IdentityCheck;
use crate::membership::{MemberState, NodeId, Peer};
use crate::node::Node;
use crate::node::guard::UNPROVEN;
use crate::records::anti_entropy::{AntiEntropyStep, GAP_MAX, PAGE_BYTES_MAX, ROUNDS_MAX, delta_bytes, plan_exchange};
use crate::sorted_map::SortedSet;
use crate::time::Time;
use crate::wire::{
    Delta, DeltaRequest, Differences, FrameRequest, FrameResponse, MemberBuckets, MemberSums, OwnerDigest, Record,
    RecordBody, content_hash, decode_answer, decode_ask, encode_answer, encode_ask,
};

/// If anti-entropy brings at most this many records, they are also passed on as rumors. Otherwise the other members get
/// them through their own anti-entropy.
const SYNCED_RUMORS_MAX: usize = 64;

/// Limit on the owners that are asked at once for missing or disputed records.
const REPAIRS_MAX: usize = 16;

/// Limit on the owners in one request. An answer has room for about as many, so a longer list would be sent in vain.
const WANTS_MAX: usize = 256;

/// How often a random member is drawn again because it is a suspect.
const SUSPECT_REDRAWS: usize = 8;

impl Node {
    /// A random member to ask. It is seldom a suspect, because a request to a silent member takes seconds.
    pub(in crate::node) fn any_member(&mut self) -> Option<Peer> {
        let mut id = self.draw_member()?;
        for _ in 0..SUSPECT_REDRAWS {
            if self.is_suspect(id) {
                id = self.draw_member()?;
            }
        }
        self.present(id)
    }

    fn draw_member(&mut self) -> Option<NodeId> {
        match self.roster.reachable_len() {
            0 => self.roster.present().next().map(|entry| entry.peer.id),
            reachable => self.roster.nth_reachable(self.rng.random_range(0..reachable)),
        }
    }

    fn is_suspect(&self, id: NodeId) -> bool {
        self.roster.get(id).is_some_and(|entry| entry.state == MemberState::Suspect)
    }

    pub(in crate::node) fn compare_with(&mut self, now: Time, with: Peer, salt: u64, out: &mut Outbox) {
        // A joining member need not compare its records, because it fetches all records anyway.
        if self.own.joining.needs_pull() || !self.records.sync.may_begin(now) {
            return;
        }
        let sums = self.table.salted_buckets(salt).to_vec();
        let members = MemberSums::new(self.roster.len(), self.responder().member_fingerprints());
        let ask = FrameRequest::CompareBuckets { asker: self.peer(), salt, sums, members };
        if self.send_request(with, &ask, OpenRequest::Compare { with, salt }, out) {
            self.counters.anti_entropy_exchanges += 1;
            self.records.sync.begin(with.id);
        }
    }

    fn end_anti_entropy(&mut self, now: Time, brought: bool) {
        let pause = self.records.sync.end(now, brought);
        // The pause is longer while this member is overloaded. Answers then come too late, and another request would
        // add to the load.
        let pause = self.detector.health().stretch(pause).mul_f64(self.rng.random_range(0.75..1.25));
        self.records.sync.pause_until(now + pause);
    }

    pub(in crate::node) fn run_anti_entropy_step(&mut self, now: Time, step: AntiEntropyStep, out: &mut Outbox) {
        match step {
            AntiEntropyStep::RequestFingerprints(id) => {
                if let Some(to) = self.present(id) {
                    self.request_fingerprints(&to, out);
                }
            }
            AntiEntropyStep::Compare(id) => {
                if let Some(with) = self.present(id) {
                    self.compare_with(now, with, 0, out);
                }
            }
            AntiEntropyStep::Backstop(salt) => {
                if let Some(with) = self.any_member() {
                    self.compare_with(now, with, salt, out);
                }
            }
        }
    }

    pub(in crate::node) fn present(&self, id: NodeId) -> Option<Peer> {
        self.roster.get(id).filter(|entry| entry.state.is_present()).map(|entry| *entry.peer)
    }

    /// Requests records that have been missing for longer than [`GAP_MAX`]. Another member has them, or knows that they
    /// do not exist.
    pub(in crate::node) fn request_missing_records(&mut self, now: Time, out: &mut Outbox) {
        let before = Time::from_nanos(now.as_nanos().saturating_sub(GAP_MAX.as_nanos() as u64));
        let mut gaps: Vec<_> = self.table.gaps(before).collect();
        let requested = self.records.requests.wanted_owners();
        gaps.retain(|id| !requested.contains(id) && !self.records.backlogs.covers(*id, &self.table));
        // The last records of a dead owner may have reached no member. A comparison finds those that another one has.
        gaps.retain(|id| self.roster.get(*id).is_none_or(|entry| entry.state != MemberState::Unreachable));
        if gaps.len() > REPAIRS_MAX {
            // Choose owners at random. Otherwise owners whose missing records cannot be found would keep the other
            // owners waiting.
            let first = self.rng.random_range(0..gaps.len());
            gaps.rotate_left(first);
            gaps.truncate(REPAIRS_MAX);
        }
        if gaps.is_empty() || self.records.requests.is_repairing() || self.records.requests.is_pulling() {
            return;
        }
        for id in gaps {
            let digest = self.table.digest(id, 0).expect("it has a gap, so it is known");
            let epoch = digest.owner.epoch;
            let since = digest.watermark;
            // Ask the owner if possible, because it has all of its records. Any other member may miss the same ones.
            let owner = if self.is_suspect(id) { None } else { self.present(id) };
            if let Some(with) = owner.or_else(|| self.any_member()) {
                let mut want = vec![DeltaRequest { id, epoch, since, whole: false }];
                // The floor may come from a forged withdrawal. A request for what follows it tells the owner of it.
                let floor = self.table.floor(id);
                if with.id == id && floor > since {
                    want.push(DeltaRequest { id, epoch, since: floor, whole: false });
                }
                self.request_missing_from(with, want, 0, out);
            }
        }
    }

    pub(in crate::node) fn request_missing_from(
        &mut self,
        with: Peer,
        want: Vec<DeltaRequest>,
        rounds: u16,
        out: &mut Outbox,
    ) {
        // Also send the owner its records that are newer than the missing ones, as this member knows them. If one of
        // them is forged, the owner publishes a newer record in its place.
        let above: Vec<_> = want.iter().copied().filter(|want| want.id == with.id && !want.whole).collect();
        let ask = FrameRequest::Trade {
            asker: self.peer(),
            want: first_wants(&want).to_vec(),
            give: self.responder().deltas(&above, PAGE_BYTES_MAX),
            members: Vec::new(),
        };
        self.send_request(with, &ask, OpenRequest::Repair { with, want, rounds }, out);
    }

    /// A request that only asks for records.
    pub(in crate::node) fn ask_for(&self, want: &[DeltaRequest]) -> FrameRequest {
        FrameRequest::Trade {
            asker: self.peer(),
            want: first_wants(want).to_vec(),
            give: Vec::new(),
            members: Vec::new(),
        }
    }

    /// Requests the content of a large record, unless that is under way already.
    pub(in crate::node) fn fetch(
        &mut self,
        record: &Record,
        (len, hash): (u32, u64),
        until: Option<u64>,
        from: Option<Peer>,
        out: &mut Outbox,
    ) {
        // A repeated rumor is about a record that the pages of a join bring too.
        let is_in_pages =
            !self.is_ready() && self.records.requests.is_pulling() && until.is_none_or(|until| until == 0);
        if self.records.requests.is_fetching(record, until) || is_in_pages {
            return;
        }
        let Some(from) = from.or_else(|| self.present(record.owner.id)) else { return };
        let owner = record.owner;
        let key = record.key.clone();
        let version = record.version;
        let ask = FrameRequest::Content { asker: self.peer(), owner, key, version };
        let request = OpenRequest::Content { record: record.clone(), len, hash, until };
        if !self.send_request(from, &ask, request, out) {
            self.counters.bodies_limited += 1;
        }
    }

    /// Sends a request, unless too many are open. Returns whether it was sent.
    pub(in crate::node) fn send_request(
        &mut self,
        to: Peer,
        ask: &FrameRequest,
        request: OpenRequest,
        out: &mut Outbox,
    ) -> bool {
        if self.records.requests.is_full() {
            return false;
        }
        let Ok(bytes) = encode_ask(ask, self.common_wire_version(&to)) else {
            self.counters.bugs += 1;
            return false;
        };
        self.counters.stream_request_bytes += bytes.len() as u64;
        let token = self.records.requests.add(request);
        out.requests.push(StreamRequest { token, to, bytes });
        true
    }

    pub(in crate::node) fn on_request(
        &mut self,
        now: Time,
        from: SocketAddr,
        token: u64,
        bytes: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let asked = if self.has_left { Err(InputError::HasLeft) } else { self.read_ask(bytes) };
        let ask = match asked {
            Ok(ask) => ask,
            Err(error) => {
                out.replies.push(StreamReply { token, bytes: None });
                return Err(error);
            }
        };
        let answer = self.answer(now, from, ask, out);
        let bytes = encode_answer(&answer, bytes).ok();
        self.counters.stream_response_bytes += bytes.as_ref().map_or(0, Bytes::len) as u64;
        out.replies.push(StreamReply { token, bytes });
        Ok(())
    }

    fn read_ask(&mut self, bytes: &[u8]) -> Result<FrameRequest, InputError> {
        let ask = decode_ask(bytes, self.config.tuning.wire_newest).map_err(|_| {
            self.counters.stream_malformed += 1;
            // Its sender may take this member for an earlier start, which ran a newer release.
            let is_newer = bytes.first().is_some_and(|version| *version > self.config.tuning.wire_newest);
            if is_newer { InputError::NotAccepted("a newer wire version") } else { InputError::Malformed("question") }
        })?;
        // Another member may advertise an address that this machine has too. An answer would end a join with nothing.
        if ask.asker().is_some_and(|asker| asker.is_same_start(&self.peer())) {
            return Err(InputError::NotAccepted("a request of this member"));
        }
        Ok(ask)
    }

    fn answer(&mut self, now: Time, from: SocketAddr, ask: FrameRequest, out: &mut Outbox) -> FrameResponse {
        match ask {
            FrameRequest::Pull { asker, after, own } => {
                let sender = self.add_requester(now, from, asker, out);
                for delta in own {
                    self.take_delta(now, delta, Some(self.roster.position()), sender, out);
                }
                let mut page = self.responder().page(&asker, after);
                if let FrameResponse::Pulled { members, .. } = &mut page {
                    self.mark_final_departures(members);
                }
                page
            }
            FrameRequest::Compare { asker, salt, sums, members } => {
                self.add_requester(now, from, asker, out);
                let has_other_members = members != self.members_fingerprint();
                let Differences { buckets, digests, members, .. } =
                    self.responder().differences(salt, &sums, MemberBuckets::all_if(has_other_members));
                FrameResponse::Differs { buckets, digests, members: has_other_members.then_some(members) }
            }
            FrameRequest::CompareBuckets { asker, salt, sums, members } => {
                self.add_requester(now, from, asker, out);
                let responder = self.responder();
                let member_buckets = members.compare(responder.member_fingerprints());
                FrameResponse::BucketsDiffer(responder.differences(salt, &sums, member_buckets))
            }
            FrameRequest::Trade { asker, want, give, members } => {
                let sender = self.add_requester(now, from, asker, out);
                // A joining member takes a list as it is.
                if sender.id != UNPROVEN || self.is_ready() {
                    self.handle_member_list(now, &members, asker, out);
                }
                self.take_deltas(now, give, sender, out);
                let own = want.iter().filter(|want| (want.id, want.epoch) == (self.config.id, self.peer().epoch()));
                if let Some(known) = own.map(|want| want.since).max() {
                    self.on_own_version(now, known, out);
                }
                FrameResponse::Traded { deltas: self.responder().deltas(&want, PAGE_BYTES_MAX) }
            }
            FrameRequest::Content { asker, owner, key, version } => {
                self.add_requester(now, from, asker, out);
                self.responder().content(owner, &key, version)
            }
            FrameRequest::Introduce { own, about } => self.answer_introduction(now, own, &about, out),
        }
    }

    pub(in crate::node) fn responder(&self) -> Responder<'_> {
        Responder {
            me: self.peer(),
            own_status: self.own_status(),
            is_ready: self.has_all_records(),
            roster: &self.roster,
            table: &self.table,
        }
    }

    /// Notes that a member sent a request over a stream. If the request came from the address of that member, this
    /// proves that it lives there. Returns the sender, as far as it is believed.
    fn add_requester(&mut self, now: Time, from: SocketAddr, asker: Peer, out: &mut Outbox) -> Peer {
        if self.enforces(IdentityCheck::MemberRecord) {
            return self.unproven_requester(now, from, asker);
        }
        self.add_reported(now, asker, from == asker.addr, out);
        if let Some(entry) = self.roster.get(asker.id).filter(|entry| entry.peer.is_same_start(&asker)) {
            entry.note_heard(now);
        }
        asker
    }

    pub(in crate::node) fn on_response(
        &mut self,
        now: Time,
        token: u64,
        result: Result<Bytes, StreamFailure>,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let Some(request) = self.records.requests.take(token) else {
            return Err(InputError::NotAccepted("an answer without a request"));
        };
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        if matches!(request, OpenRequest::Pull { .. }) {
            self.own.joining.note_page(now, &result);
        }
        let answer = result.ok().map(|bytes| decode_answer(&bytes, self.config.tuning.wire_newest));
        let is_malformed = matches!(answer, Some(Err(_)));
        self.counters.stream_malformed += u64::from(is_malformed);
        match (request, answer.and_then(Result::ok)) {
            (
                OpenRequest::Pull { with, rest },
                Some(FrameResponse::Pulled { teller, is_ready, members, deltas, after }),
            ) => {
                if teller.is_same_start(&with) && !self.is_strict() {
                    self.add_reported(now, teller, true, out);
                }
                self.handle_member_list(now, &members, with, out);
                let rest = rest.into_iter().chain(remaining_wants(&[], &deltas)).collect();
                self.take_page(now, with, deltas, out);
                if self.is_strict() {
                    // Only their records have brought the members, so their states are still missing.
                    self.handle_member_list(now, &members, with, out);
                }
                self.after_page(now, with, is_ready, rest, after, out);
            }
            (OpenRequest::PullRest { with, want, rounds }, Some(FrameResponse::Traded { deltas })) => {
                let rest = remaining_wants(&want, &deltas);
                let brought = self.take_page(now, with, deltas, out);
                self.pull_rest(now, with, rest, next_round(rounds, brought), out);
            }
            (
                OpenRequest::PullOwners { with, after, mut rest, is_ready },
                Some(FrameResponse::Differs { digests, members, .. }),
            ) => {
                self.handle_member_list(now, &members.unwrap_or_default(), with, out);
                let owners = digests.iter().map(|digest| digest.owner).filter(|owner| Some(owner.id) > after);
                rest.extend(owners.map(|owner| DeltaRequest {
                    id: owner.id,
                    epoch: owner.epoch,
                    since: 0,
                    whole: true,
                }));
                self.pull_listed_owners(now, with, is_ready, rest, out);
            }
            (
                OpenRequest::Pull { with, .. }
                | OpenRequest::PullOwners { with, .. }
                | OpenRequest::PullRest { with, .. },
                _,
            ) => self.on_pull_failure(now, with),
            (OpenRequest::Compare { with, salt }, Some(FrameResponse::BucketsDiffer(differences))) => {
                self.on_differences(now, with, salt, differences, out);
            }
            (OpenRequest::Exchange { with, want, rounds, brought }, Some(FrameResponse::Traded { deltas })) => {
                let rest = remaining_wants(&want, &deltas);
                let is_new = self.take_deltas(now, deltas, with, out);
                self.exchange_rest(now, with, rest, next_round(rounds, is_new), brought || is_new, out);
            }
            (OpenRequest::Repair { with, want, rounds }, Some(FrameResponse::Traded { deltas })) => {
                let rest = remaining_wants(&want, &deltas);
                let brought = self.take_deltas(now, deltas, with, out);
                if let Some(rounds) = next_round(rounds, brought)
                    && !rest.is_empty()
                {
                    self.request_missing_from(with, rest, rounds, out);
                }
            }
            (OpenRequest::Backlog { with, want, rounds }, Some(FrameResponse::Traded { deltas })) => {
                self.on_backlog_page(now, with, &want, rounds, deltas, out);
            }
            (OpenRequest::Backlog { with, .. }, _) => self.on_backlog_failure(now, with),
            (OpenRequest::Repair { .. }, _) => self.counters.anti_entropy_exchanges_failed += 1,
            (OpenRequest::Compare { .. } | OpenRequest::Exchange { .. }, _) => {
                self.counters.anti_entropy_exchanges_failed += 1;
                self.end_anti_entropy(now, false);
            }
            (OpenRequest::Content { record, len, hash, until }, Some(FrameResponse::Content { bytes }))
                if bytes.len() == len as usize && content_hash(&bytes) == hash =>
            {
                self.counters.bodies_fetched += 1;
                let record = Record { body: RecordBody::Live(bytes), ..record };
                self.store_record(now, record, until, None, out);
            }
            (OpenRequest::Content { .. }, _) => self.counters.bodies_failed += 1,
            (OpenRequest::Introduce { with }, Some(FrameResponse::Introduced(theirs))) => {
                self.on_introduced(now, with, theirs, out);
            }
            (OpenRequest::Introduce { .. }, _) => {}
        }
        if is_malformed { Err(InputError::Malformed("answer")) } else { Ok(()) }
    }

    fn on_differences(&mut self, now: Time, with: Peer, salt: u64, differences: Differences, out: &mut Outbox) {
        let Differences { buckets, digests, member_buckets, members } = differences;
        let members_before = self.members_fingerprint();
        let listing = self.merge_member_buckets(now, &member_buckets, &members, with, out);
        if let Some(own) = digests.iter().find(|digest| digest.owner == self.owner()) {
            self.on_own_version(now, own.highest, out);
        }
        let buckets: SortedSet<_> = buckets.into_iter().collect();
        let is_welcome = |digest: &OwnerDigest| match self.roster.get(digest.owner.id) {
            Some(entry) if entry.peer.epoch() >= digest.owner.epoch => {
                entry.peer.epoch() == digest.owner.epoch && entry.state != MemberState::Left
            }
            // With identities, no list adds a member, but only its records.
            _ => self.is_strict(),
        };
        let mut found = plan_exchange(&self.table, &digests, &buckets, salt, is_welcome);
        found.want.retain(|want| !self.records.backlogs.covers(want.id, &self.table));
        found.give.retain(|delta| !self.records.backlogs.covers(delta.owner.id, &self.table));
        for want in found.disputed.drain(..).take(REPAIRS_MAX) {
            match self.present(want.id) {
                Some(owner) if owner.id != with.id => self.request_missing_from(owner, vec![want], 0, out),
                _ if want.id == with.id => found.want.push(want),
                _ => {}
            }
        }
        let brought = self.members_fingerprint() != members_before;
        if found.want.is_empty() && found.give.is_empty() && listing.is_empty() {
            self.end_anti_entropy(now, brought);
            return;
        }
        let want = found.want;
        let ask = FrameRequest::Trade {
            asker: self.peer(),
            want: first_wants(&want).to_vec(),
            give: found.give,
            members: listing,
        };
        if !self.send_request(with, &ask, OpenRequest::Exchange { with, want, rounds: 0, brought }, out) {
            self.end_anti_entropy(now, false);
        }
    }

    /// Requests the records that did not fit into the last answer, or ends the exchange.
    fn exchange_rest(
        &mut self,
        now: Time,
        with: Peer,
        want: Vec<DeltaRequest>,
        rounds: Option<u16>,
        brought: bool,
        out: &mut Outbox,
    ) {
        let Some(rounds) = rounds.filter(|_| !want.is_empty()) else { return self.end_anti_entropy(now, brought) };
        let ask = self.ask_for(&want);
        if !self.send_request(with, &ask, OpenRequest::Exchange { with, want, rounds, brought }, out) {
            self.end_anti_entropy(now, brought);
        }
    }

    /// Stores records that anti-entropy brought. Up to [`SYNCED_RUMORS_MAX`] records are also passed on as rumors. If
    /// there are more, the other members get them through their own anti-entropy. Returns whether any record was new.
    fn take_deltas(&mut self, now: Time, deltas: Vec<Delta>, from: Peer, out: &mut Outbox) -> bool {
        let is_news = deltas.iter().map(|delta| delta.records.len()).sum::<usize>() <= SYNCED_RUMORS_MAX;
        let mut brought = false;
        for delta in deltas {
            // The other members are fetching the records of a burst too.
            let until = (is_news && !self.records.backlogs.is_in_burst(delta.owner.id)).then(|| self.roster.position());
            brought |= self.take_delta(now, delta, until, from, out);
        }
        brought
    }

    pub(in crate::node) fn take_delta(
        &mut self,
        now: Time,
        delta: Delta,
        until: Option<u64>,
        from: Peer,
        out: &mut Outbox,
    ) -> bool {
        if self.enforces(IdentityCheck::SetHash) {
            return self.take_signed_delta(now, delta, until, from, out);
        }
        self.learn_owner(now, &delta, from.id, out);
        self.take_trusted_delta(now, delta, until, from, out)
    }

    pub(in crate::node) fn take_trusted_delta(
        &mut self,
        now: Time,
        delta: Delta,
        until: Option<u64>,
        from: Peer,
        out: &mut Outbox,
    ) -> bool {
        let owner = delta.owner;
        let mut brought = false;
        let mut is_complete = true;
        if delta.is_whole && from.id == owner.id {
            self.table.before_complete_set(&delta);
            self.return_forged_records(&delta, &from, out);
        }
        // The member's own record comes first: it may begin a new generation, without which the others are not
        // accepted.
        let (own, others): (Vec<_>, Vec<_>) = delta.records.iter().partition(|record| record.key.is_member());
        let is_few = delta.records.len() <= SYNCED_RUMORS_MAX;
        let newest = delta.records.last().map(|record| record.version);
        for record in own.into_iter().chain(others) {
            // Many records are announced by the newest one, as their owner does it.
            let is_passed_on = is_few || record.key.introduces_owner() || Some(record.version) == newest;
            let until = if is_passed_on { until } else { None };
            match self.store_trusted(now, record.clone(), until, Some(from), out) {
                StoreResult::Stored => {
                    self.counters.anti_entropy_records += 1;
                    brought = true;
                }
                StoreResult::Known => {}
                StoreResult::NotStored => is_complete = false,
            }
        }
        if owner.id == self.config.id || self.table.epoch(owner.id) != Some(owner.epoch) {
            return brought;
        }
        if delta.is_whole {
            for held in self.table.remove_missing(&delta) {
                brought = true;
                self.report_withdrawn(owner.id, &held, out);
            }
        }
        // If the delta begins above this member's watermark, the records between are still missing.
        let ours = self.table.digest(owner.id, 0).map_or(0, |digest| digest.watermark);
        if is_complete && delta.since <= ours {
            self.table.complete(owner, delta.watermark);
        }
        brought
    }

    /// Sends an owner the records that this member holds in its name, although its complete set has others for the
    /// same keys. The owner then publishes newer versions, which replace the forged ones everywhere.
    fn return_forged_records(&mut self, whole: &Delta, owner: &Peer, out: &mut Outbox) {
        let forged = whole.records.iter().filter_map(|real| {
            let ((version, superseded), body, proof) = self.table.body(whole.owner, &real.key)?;
            let is_other = real.version == version
                && !matches!(real.body, RecordBody::Large { .. })
                && real.body != body.to_owned();
            let is_forged = is_other || (real.version < version && version <= whole.watermark);
            is_forged.then(|| Record::encode(whole.owner, &real.key, (version, superseded), body, proof))
        });
        for record in forged.take(REPAIRS_MAX).collect::<Vec<_>>() {
            self.send(owner, out, |datagram| datagram.rumors(0, [&record[..]]));
        }
    }
}

/// Counts the requests in a row that `brought` nothing new; `None` if there were too many to go on.
pub(super) fn next_round(rounds: u16, brought: bool) -> Option<u16> {
    if brought { Some(0) } else { (rounds < ROUNDS_MAX).then(|| rounds + 1) }
}

/// The part of `want` that one request names.
fn first_wants(want: &[DeltaRequest]) -> &[DeltaRequest] {
    &want[..want.len().min(WANTS_MAX)]
}

/// Returns what is left of `want` after an answer: the rest of each delta that was cut off, the owners behind the last
/// delta of a full page, and those that the request has not named.
pub(in crate::node) fn remaining_wants(want: &[DeltaRequest], deltas: &[Delta]) -> Vec<DeltaRequest> {
    let asked = first_wants(want);
    let is_full = |last: &&Delta| last.more || deltas.iter().map(delta_bytes).sum::<usize>() >= PAGE_BYTES_MAX;
    let last = deltas.last().filter(is_full).and_then(|last| asked.iter().rposition(|want| want.id == last.owner.id));
    let unanswered = &want[last.map_or(asked.len(), |at| at + 1)..];
    deltas
        .iter()
        .filter(|delta| delta.more)
        .map(|delta| DeltaRequest {
            id: delta.owner.id,
            epoch: delta.owner.epoch,
            since: delta.watermark,
            whole: delta.is_whole,
        })
        .chain(unanswered.iter().copied())
        .collect()
}
