//! Datagrams: which senders are accepted, what follows from each section, and how datagrams are filled.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;

use super::Node;
use crate::effect::{Datagram, InputError, KeyProblem, Outbox, Warning};
use crate::identity::{IdentityCheck, is_private_datagram, pair};
use crate::membership::join::HelloAnswer;
use crate::membership::{MemberState, NodeId, Peer};
use crate::records::{Key, Owner};
use crate::time::Time;
use crate::wire::{
    DatagramBuilder, DatagramKind, DatagramRefusal, Fingerprints, HEADER_BYTES, Header, Hello, MEMBERS_BYTES, Probe,
    Record, RefusalReason, SIGNATURE_SECTION_BYTES, Section, Sections, WIRE_OLDEST, WIRE_REQUIRED, WireError,
    had_room_for_rules_hash, members_within,
};

/// A member that appeared at least this long ago is assumed to know what the others know.
const SETTLED_AFTER: Duration = Duration::from_secs(1);

impl Node {
    /// The kind of an opened datagram; `None` unless it is one of this member's cluster.
    pub fn kind_of_datagram(&self, bytes: &[u8]) -> Option<DatagramKind> {
        let header = if is_private_datagram(bytes) { pair::gossip_header(bytes)? } else { Header::read(bytes).ok()?.0 };
        (header.cluster == self.own.peer.cluster()).then_some(header.kind)
    }

    pub(super) fn on_datagram(
        &mut self,
        now: Time,
        from: SocketAddr,
        bytes: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        self.counters.datagrams_received += 1;
        self.counters.received_bytes += bytes.len() as u64;
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        let private = is_private_datagram(bytes).then(|| pair::gossip_header(bytes)).flatten();
        let (header, body) = match private {
            Some(header) => (header, &[][..]),
            None => Header::read(bytes).map_err(|error| self.malformed(error))?,
        };
        if header.kind == DatagramKind::Refusal {
            return self.on_refusal(now, from, &header, body, out);
        }
        if header.cluster != self.own.peer.cluster() {
            self.counters.other_cluster += 1;
            self.send_refusal(now, from, RefusalReason::Cluster, out);
            let warning = Warning::OtherCluster { from, theirs: header.cluster, ours: self.own.peer.cluster() };
            self.warn(now, from, warning, out);
            return Err(InputError::NotAccepted("another cluster"));
        }
        if !header.is_spoken(self.config.tuning.wire_newest) {
            self.counters.other_version += 1;
            self.send_refusal(now, from, RefusalReason::Version, out);
            let theirs = (header.version, header.version);
            self.warn(now, from, Warning::WireVersion { from, theirs, ours: self.wire_range() }, out);
            return Err(InputError::NotAccepted("another wire version"));
        }
        match header.kind {
            DatagramKind::Hello => self.on_hello(now, from, &header, body, out),
            DatagramKind::HelloBack => self.on_hello_back(now, from, &header, body, out),
            DatagramKind::Gossip if private.is_some() => self.on_private_datagram(now, from, &header, bytes, out),
            DatagramKind::Gossip if self.enforces(IdentityCheck::PairKey) => {
                self.on_unproven_gossip(now, from, &header, out)
            }
            DatagramKind::Gossip => self.on_gossip(now, from, &header, body, out),
            DatagramKind::Refusal => Ok(()),
        }
    }

    pub(super) fn malformed(&mut self, error: WireError) -> InputError {
        self.counters.malformed += 1;
        InputError::Malformed(match error {
            WireError::Truncated(what) | WireError::Trailing(what) | WireError::Invalid(what) => what,
            WireError::TooLarge { what, .. } => what,
        })
    }

    pub(super) fn on_gossip(
        &mut self,
        now: Time,
        from: SocketAddr,
        header: &Header,
        body: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if header.is_from(&self.peer()) {
            self.counters.echoes += 1;
            return Err(InputError::NotAccepted("a datagram of this member"));
        }
        let known = self.roster.get(header.sender).filter(|entry| header.is_from(&entry.peer));
        let Some(known) = known else {
            self.counters.unknown_senders += 1;
            self.take_own_end_from_forgotten(now, header.sender, body, out);
            self.contacts.ask_sender(from, now, &mut self.rng);
            return Err(InputError::NotAccepted("an unknown sender"));
        };
        if known.state == MemberState::Left {
            return Err(InputError::NotAccepted("a member that left"));
        }
        known.note_heard(now);
        self.members.address_signs.note_gossip(now, known, from);
        let sender = *known.peer;
        self.check_namesake(now, &sender, out);
        let mut result = Ok(());
        let mut has_updates = false;
        let mut is_probe_for_lost = false;
        let mut theirs = None;
        let mut rules_hash = had_room_for_rules_hash(body).then_some(0);
        for section in Sections::new(body) {
            match &section {
                Ok(Section::StatusUpdates { .. } | Section::SignedUpdates { .. }) => has_updates = true,
                Ok(Section::Fingerprints(fingerprints)) => theirs = Some(fingerprints.members),
                Ok(Section::Probe(Probe::Ping { suspicion, .. })) => is_probe_for_lost = suspicion.is_some(),
                Ok(Section::Rules(hash)) => rules_hash = Some(*hash),
                _ => {}
            }
            let taken = match section {
                Ok(section) => self.on_section(now, from, sender, section, out),
                Err(error) => Err(self.malformed(error)),
            };
            result = result.and(taken);
        }
        if is_probe_for_lost {
            self.detector.note_probe_for_lost(now, sender);
        } else {
            self.detector.note_message(now);
            self.note_gossip_for_notices(now);
        }
        if let Some(hash) = rules_hash {
            self.on_rules_hash(now, sender, hash, out);
        }
        let has_other_members = theirs.is_some_and(|theirs| theirs != self.members_fingerprint());
        if from != sender.addr && (has_other_members || !self.roster.is_reachable(sender.id)) {
            self.check_address(now, from);
        }
        // Do not answer status updates with status updates: while these keep changing, two members would send them back
        // and forth without end.
        if !has_updates && has_other_members {
            self.send_recent_updates(now, sender, out);
        }
        result
    }

    /// Lets a forgotten member tell this one that its generation is over. If two members have tombstones of each other,
    /// neither would otherwise begin the new generation that the other waits for.
    fn take_own_end_from_forgotten(&mut self, now: Time, sender: NodeId, body: &[u8], out: &mut Outbox) {
        if self.roster.get(sender).is_some() || self.roster.tombstone(sender).is_none() {
            return;
        }
        let updates = match Sections::new(body).next() {
            Some(Ok(Section::StatusUpdates { updates, .. })) => updates,
            Some(Ok(Section::SignedUpdates { updates, .. })) => self.take_signatures(&updates),
            _ => return,
        };
        if let Some(end) = updates.iter().find(|end| end.subject == self.config.id && end.finding.ends_generation()) {
            self.handle_update(now, end, None, sender, out);
        }
    }

    /// Asks the source of gossip which address its member advertises. The announcement of a new address may be lost,
    /// and anti-entropy cannot repair that, because its requests and the answers to probes go to the old one.
    fn check_address(&mut self, now: Time, source: SocketAddr) {
        if !self.contacts.is_asking(source) && self.limits.take_address_check(now) {
            self.contacts.ask_sender(source, now, &mut self.rng);
        }
    }

    fn on_section(
        &mut self,
        now: Time,
        from: SocketAddr,
        sender: Peer,
        section: Section,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        match section {
            Section::Rumors { until, records } => {
                self.counters.rumors_received += records.len() as u64;
                for record in records {
                    if self.exceeds_change_limit(now, &record) {
                        self.counters.changes_limited += 1;
                        continue;
                    }
                    let rumor = (record.owner, record.version);
                    self.store_record(now, record, Some(until), Some(sender), out);
                    if !self.is_strict() || self.table.digest(rumor.0.id, 0).is_some_and(|own| own.highest >= rumor.1) {
                        self.note_backlog(now, rumor, sender.id, until);
                    }
                }
            }
            Section::Probe(probe) => self.on_probe(now, sender, probe, out),
            Section::StallFigures(list) => self.detector.stalls.take_list(now, sender.id, &list, &self.roster),
            Section::Swim(message) => self.on_swim_message(now, &sender, message, out),
            Section::StatusUpdates { until, updates } => self.handle_updates(now, &updates, until, sender, out),
            Section::SignedUpdates { until, updates } => {
                let updates = self.take_signatures(&updates);
                self.handle_updates(now, &updates, until, sender, out);
            }
            Section::Rules(_) => {}
            Section::RulePartsWanted(wanted) => self.send_rule_parts(&sender, &wanted, out),
            Section::RulePart(part) => self.on_rule_part(now, sender, part, out),
            Section::Messaging(section) => self.on_messaging_section(now, &sender, section, out),
            Section::Notice { number, records } => self.on_notice(now, sender, number, records, out)?,
            Section::Receipt(number) => self.on_receipt(now, sender.id, number, out),
            Section::Canary(canary) => self.receive_canary(now, sender, &canary),
            Section::Fingerprints(theirs) => self.on_fingerprints(now, from, sender, theirs, out),
            Section::Hello(_)
            | Section::Members(_)
            | Section::Refusal(_)
            | Section::Quote(_)
            | Section::Signature(_)
            | Section::Unknown(_) => self.counters.unknown_sections += 1,
        }
        Ok(())
    }

    fn on_fingerprints(&mut self, now: Time, from: SocketAddr, sender: Peer, theirs: Fingerprints, out: &mut Outbox) {
        if theirs.epoch != Fingerprints::epoch_bits(sender.epoch()) {
            // The sender has taken a larger epoch that this member does not know yet. The answer to a Hello will
            // contain it.
            self.contacts.ask(from, now, &mut self.rng);
        }
        let ours = self.fingerprints(false);
        let (told, own) = ((theirs.records, theirs.members), (ours.records, ours.members));
        self.note_fingerprints(sender.id, theirs);
        self.records.gossip.note_fingerprints(theirs);
        if theirs.records == ours.records {
            self.own.notices.confirm_bulk(sender.id);
        }
        if told == own {
            self.counters.fingerprints_equal += 1;
        } else {
            self.counters.fingerprints_different += 1;
        }
        if theirs.wants_answer {
            self.send(&sender, out, |_| Ok(()));
        }
        if let Some(step) = self.records.sync.observe(now, sender.id, told, own) {
            self.run_anti_entropy_step(now, step, out);
        }
    }

    /// Tells a process that a later start of its id exists, by sending it the member record of that start. The process
    /// runs on a copy of the data directory, so it then takes a new id.
    fn send_later_start(&mut self, now: Time, to: SocketAddr, peer: &Peer, out: &mut Outbox) {
        let Some(entry) = self.roster.get(peer.id).filter(|entry| peer.epoch() < entry.peer.epoch()) else { return };
        let owner = Owner { id: peer.id, epoch: entry.peer.epoch() };
        let key = Key::member();
        let Some((version, body, proof)) = self.table.body(owner, &key) else { return };
        let record = Record::encode(owner, &key, version, body, proof);
        if self.limits.take_refusal(now) {
            let mut builder = self.begin_datagram(DatagramKind::Gossip);
            builder.rumors(0, [&record[..]]).expect("one record fits a datagram");
            self.push_gossip(&Peer { addr: to, ..*peer }, builder, out);
        }
    }

    pub(super) fn fingerprints(&self, wants_answer: bool) -> Fingerprints {
        Fingerprints {
            records: self.table.fingerprint(),
            members: self.members_fingerprint(),
            wants_answer,
            epoch: Fingerprints::epoch_bits(self.peer().epoch()),
        }
    }

    fn on_hello(
        &mut self,
        now: Time,
        from: SocketAddr,
        header: &Header,
        body: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let hello = self.read_hello(body)?;
        self.counters.hellos_received += 1;
        if !self.limits.take_hello(now) {
            self.counters.hellos_limited += 1;
            return Err(InputError::NotAccepted("too many hellos"));
        }
        self.refuse_if_too_old(now, from, &hello, out)?;
        if header.sender == self.config.id && !header.is_from(&self.peer()) {
            let rival = Peer { addr: from, ..hello.peer(header) };
            let me = self.peer();
            if (rival.epoch(), rival.nonce) > (me.epoch(), me.nonce) {
                // The Hello may be a recording of an old one. So this member sends a Hello to the address, because only
                // a live process answers.
                self.contacts.ask(from, now, &mut self.rng);
            } else if self.is_vouched_for(&rival) {
                self.on_own_id(now, &rival, out);
            }
        }
        let mut answer = self.begin_hello(DatagramKind::HelloBack, hello.cookie, 0);
        // A Hello in clear can be longer than an answer may be, which leaves room for its seal.
        let room = (HEADER_BYTES + body.len()).saturating_sub(answer.len()).min(answer.room());
        // Any process may ask a member with an identity, so its answer names no others.
        let others = self.settled_members(now, if self.guard.is_some() { 0 } else { members_within(room) });
        if room >= SIGNATURE_SECTION_BYTES {
            self.sign_hello_answer(header, hello.cookie, &mut answer);
        }
        if !others.is_empty() {
            answer.members(&others).expect("they fit a Hello, and so its answer");
        }
        out.datagrams.push(Datagram { to: from, nonce: None, bytes: answer.finish() });
        Ok(())
    }

    fn on_hello_back(
        &mut self,
        now: Time,
        from: SocketAddr,
        header: &Header,
        body: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let hello = self.read_hello(body)?;
        let Some(HelloAnswer { rtt }) = self.contacts.take_answer(from, hello.cookie, now) else {
            self.counters.hello_answers_unexpected += 1;
            return Err(InputError::NotAccepted("an answer without a question"));
        };
        self.counters.hellos_answered += 1;
        self.refuse_if_too_old(now, from, &hello, out)?;
        if hello.addr != from {
            self.contacts.note_alias(from);
        }
        if header.is_from(&self.peer()) {
            self.contacts.add_own_addr(from);
            if self.roster.is_present_at(from) {
                self.warn(now, from, Warning::ReachesItself { addr: from }, out);
            }
            return Ok(());
        }
        let peer = hello.peer(header);
        if !self.accepts_hello_answer(from, &peer, hello.cookie, body, out) {
            return Err(InputError::NotAccepted("an answer without a known signature"));
        }
        if peer.id == self.config.id {
            self.on_own_id(now, &Peer { addr: from, ..peer }, out);
            return Err(InputError::NotAccepted("another process with our id"));
        }
        self.members.address_signs.note_hello_answer(now);
        self.send_later_start(now, from, &peer, out);
        let others = Sections::new(body).find_map(|section| match section {
            Ok(Section::Members(members)) if !self.is_strict() => Some(members),
            _ => None,
        });
        self.on_member_answer(now, peer, from, &others.unwrap_or_default(), out);
        if let Some(rtt) = rtt
            && peer.addr == from
            && self.is_present(&peer)
        {
            self.detector.note_hello_rtt(now, peer.id, rtt);
        }
        Ok(())
    }

    /// Refuses the sender of a Hello or of its answer if it is too old.
    fn refuse_if_too_old(
        &mut self,
        now: Time,
        from: SocketAddr,
        hello: &Hello,
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        if hello.wire.1 >= WIRE_REQUIRED {
            return Ok(());
        }
        self.counters.other_version += 1;
        self.send_refusal(now, from, RefusalReason::Version, out);
        self.warn(now, from, Warning::WireVersion { from, theirs: hello.wire, ours: self.wire_range() }, out);
        Err(InputError::NotAccepted("a member that is too old"))
    }

    fn read_hello(&mut self, body: &[u8]) -> Result<Hello, InputError> {
        match Sections::new(body).next() {
            Some(Ok(Section::Hello(hello))) => Ok(hello),
            Some(Err(error)) => Err(self.malformed(error)),
            _ => Err(self.malformed(WireError::Invalid("hello"))),
        }
    }

    fn on_refusal(
        &mut self,
        now: Time,
        from: SocketAddr,
        header: &Header,
        body: &[u8],
        out: &mut Outbox,
    ) -> Result<(), InputError> {
        let refusal = match Sections::new(body).next() {
            Some(Ok(Section::Refusal(refusal))) => refusal,
            Some(Err(error)) => return Err(self.malformed(error)),
            _ => return Err(self.malformed(WireError::Invalid("refusal"))),
        };
        self.counters.refusals_received += 1;
        let warning = match refusal.reason {
            RefusalReason::Version => Warning::WireVersion { from, theirs: refusal.wire, ours: self.wire_range() },
            RefusalReason::Cluster => {
                Warning::OtherCluster { from, theirs: header.cluster, ours: self.own.peer.cluster() }
            }
            RefusalReason::Key => Warning::Key { from, problem: KeyProblem::Refused },
        };
        self.warn(now, from, warning, out);
        Ok(())
    }

    fn send_refusal(&mut self, now: Time, to: SocketAddr, reason: RefusalReason, out: &mut Outbox) {
        if !self.limits.take_refusal(now) {
            self.counters.refusals_limited += 1;
            return;
        }
        self.counters.refusals_sent += 1;
        let mut builder = self.begin_datagram(DatagramKind::Refusal);
        // The receiver logs this range beside its own, so it leaves out the versions that are not enough to join.
        let wire = (WIRE_REQUIRED, self.config.tuning.wire_newest);
        builder.refusal(&DatagramRefusal { reason, wire }).expect("a refusal fits a datagram");
        out.datagrams.push(Datagram { to, nonce: None, bytes: builder.finish() });
    }

    pub(super) fn send_hello(&mut self, to: SocketAddr, cookie: u64, out: &mut Outbox) {
        self.counters.hellos_sent += 1;
        // Leave room for some members in the answer, so that joining members do not all fetch their records from the
        // same one.
        let room = if self.roster.present_len() == 0 { MEMBERS_BYTES } else { 0 };
        let room = if self.is_strict() { SIGNATURE_SECTION_BYTES } else { room };
        let hello = self.begin_hello(DatagramKind::Hello, cookie, room);
        out.datagrams.push(Datagram { to, nonce: None, bytes: hello.finish() });
    }

    fn begin_hello(&mut self, kind: DatagramKind, cookie: u64, room: usize) -> DatagramBuilder {
        let me = self.peer();
        let hello = Hello { generation: me.generation, addr: me.addr, wire: self.wire_range(), cookie };
        let mut builder = self.begin_datagram(kind);
        builder.hello(&hello, room).expect("a hello fits a datagram");
        builder
    }

    /// Chooses up to `count` random members that have been present for a while.
    fn settled_members(&mut self, now: Time, count: usize) -> Vec<Peer> {
        let all = self.roster.reachable_len();
        if count == 0 || all == 0 {
            return Vec::new();
        }
        let first = self.rng.random_range(0..all);
        let looked_at = all.min(4 * count);
        let drawn = (0..looked_at).filter_map(|nth| self.roster.nth_reachable((first + nth * all / looked_at) % all));
        let entries = drawn.filter_map(|id| self.roster.get(id));
        let settled = entries.filter(|entry| now.since(entry.since) >= SETTLED_AFTER);
        settled.take(count).map(|entry| *entry.peer).collect()
    }

    /// Begins a datagram to an address of which the wire version is unknown.
    fn begin_datagram(&mut self, kind: DatagramKind) -> DatagramBuilder {
        DatagramBuilder::new(&self.own.peer.next_header(kind))
    }

    /// Begins a datagram to a member, in the newest wire version that both sides speak.
    pub(super) fn begin_datagram_to(&mut self, to: &Peer) -> DatagramBuilder {
        let version = self.common_wire_version(to);
        DatagramBuilder::new(&Header { version, ..self.own.peer.next_header(DatagramKind::Gossip) })
    }

    /// The newest wire version that a member reads and this one writes.
    pub(super) fn common_wire_version(&self, to: &Peer) -> u8 {
        let entry = self.roster.get(to.id).filter(|entry| entry.peer.nonce == to.nonce);
        entry.map_or(WIRE_OLDEST, |entry| entry.wire_newest().clamp(WIRE_OLDEST, self.config.tuning.wire_newest))
    }

    /// Sends a gossip datagram. It holds what `fill` adds, this member's fingerprints, and as many repeated rumors as
    /// fit.
    pub(super) fn send(
        &mut self,
        to: &Peer,
        out: &mut Outbox,
        fill: impl FnOnce(&mut DatagramBuilder) -> Result<(), WireError>,
    ) {
        let fingerprints = self.fingerprints(false);
        self.send_with(to, fingerprints, out, fill);
    }

    pub(super) fn request_fingerprints(&mut self, to: &Peer, out: &mut Outbox) {
        let fingerprints = self.fingerprints(true);
        self.send_with(to, fingerprints, out, |_| Ok(()));
    }

    fn send_with(
        &mut self,
        to: &Peer,
        fingerprints: Fingerprints,
        out: &mut Outbox,
        fill: impl FnOnce(&mut DatagramBuilder) -> Result<(), WireError>,
    ) {
        let mut builder = self.begin_datagram_to(to);
        fill(&mut builder).expect("what is sent was made to fit");
        builder.fingerprints(fingerprints).expect("fingerprints always fit");
        // An unreachable member would not read a repeat, which would then be lost.
        if self.roster.is_reachable(to.id) {
            self.repeat_gossip(to, &mut builder);
        }
        self.push_gossip(to, builder, out);
    }
}
