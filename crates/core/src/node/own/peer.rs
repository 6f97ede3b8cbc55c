//! Makes sure that no two members use the same id.
//!
//! A datagram or a record may claim to be from a later start of this member's id. The other members then believe the
//! claim and drop the records of this member. The claim alone proves nothing, so this member sends a Hello to the
//! address in the claim:
//!
//! - There is no answer. The claim is outdated (the data directory is an old copy, or the clock went back) or false.
//!   This member goes on as a still later start: it takes a larger epoch.
//! - A process answers. Two processes use one data directory. The earlier start, which loses against the claim, goes on
//!   under a new id.
//! - The epoch in the claim is too far ahead, or the claims do not end. This member takes a new id as well, so that no
//!   other member can make it use up the epochs.
//!
//! In each case this member publishes all its records again. No claim ends the process.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;

use crate::effect::{Event, GoneReason, Outbox, Warning};
use crate::membership::{EPOCH_MAX, Epoch, Generation, NodeId, Peer};
use crate::node::{Config, Node};
use crate::rate_limit::TokenBucket;
use crate::time::Time;
use crate::wire::{DatagramKind, Header, RecordBody, cluster_tag};

/// How often one start of a member takes a larger epoch because others know a later start of its id. After that it
/// takes a new id. Otherwise two members with the same id could outbid each other for ever.
pub const EPOCHS_TAKEN_MAX: u32 = 4;

/// How far the epoch of another start of this member's id may be ahead, for this member to take a still larger one. An
/// epoch is a time in seconds, so this is eight years: no clock is wrong by that much by accident.
pub const EPOCHS_AHEAD_MAX: Epoch = 1 << 28;

/// Rate limit, per second, on new ids that a member takes: after each it publishes all its records again.
pub const NEW_IDS_PER_SECOND: u32 = 1;
/// Burst size of the rate limit [`NEW_IDS_PER_SECOND`].
pub const NEW_IDS_AT_ONCE: u32 = 4;

/// How long another process with this member's id has to answer a Hello, before it is taken not to exist.
const RIVAL_ANSWERS_IN: Duration = Duration::from_secs(3);

/// The id, address and generation under which others know this member, and the process that claims the same id.
#[derive(Debug)]
pub(in crate::node) struct OwnPeer {
    /// The tag of the cluster's name.
    cluster: u32,
    /// The id, address and present generation of this member.
    me: Peer,
    /// How many datagrams were begun. Each header contains this number, so no two headers are equal.
    datagrams: u64,
    /// A later start of this member's id that others reported, and until when that process may answer.
    rival: Option<(Time, Peer)>,
    epochs_taken: u32,
    new_id_limit: TokenBucket,
}

impl OwnPeer {
    pub(super) fn new(config: &Config, now: Time) -> Self {
        let generation = Generation::first(config.epoch);
        Self {
            cluster: cluster_tag(&config.cluster),
            me: Peer { id: config.id, addr: config.addr, generation, nonce: config.nonce },
            datagrams: 0,
            rival: None,
            epochs_taken: 0,
            new_id_limit: TokenBucket::new(NEW_IDS_PER_SECOND, NEW_IDS_AT_ONCE, now),
        }
    }

    pub(in crate::node) const fn cluster(&self) -> u32 {
        self.cluster
    }

    pub(in crate::node) const fn me(&self) -> Peer {
        self.me
    }

    /// The header of the next datagram.
    pub(in crate::node) fn next_header(&mut self, kind: DatagramKind) -> Header {
        self.datagrams += 1;
        Header::new(kind, self.cluster, &self.me, self.datagrams)
    }

    /// Begins the generation after `over`. Returns false if that generation cannot belong to the present start.
    pub(super) fn begin_generation_after(&mut self, over: Generation) -> bool {
        let next = over.renewed().filter(|next| next.epoch() == self.me.epoch());
        self.me.generation = next.unwrap_or(self.me.generation);
        next.is_some()
    }

    /// Changes the address, and begins a new generation there. Returns false if this start has used up all its
    /// generations, so that a new epoch began.
    pub(in crate::node) fn move_to(&mut self, addr: SocketAddr) -> bool {
        let next = self.me.generation.renewed();
        let generation = next.unwrap_or_else(|| Generation::first(self.me.epoch() + 1));
        self.me = Peer { addr, generation, ..self.me };
        next.is_some()
    }

    /// Whether the other members believe `rival`, another start of this id, and not this member. Within one epoch, they
    /// keep the records of the larger nonce, and the membership of the larger generation.
    fn is_outranked_by(&self, rival: &Peer) -> bool {
        let me = self.me;
        let wins = (rival.epoch(), rival.nonce) > (me.epoch(), me.nonce) || rival.rank() > me.rank();
        rival.id == me.id && rival.nonce != me.nonce && wins
    }

    /// Notes that others reported a later start of this id. Returns whether to send a Hello to its address.
    fn add_claim(&mut self, now: Time, rival: &Peer) -> bool {
        if self.rival.is_some_and(|(_, known)| known.rank() >= rival.rank()) {
            return false;
        }
        let until = self.rival.map_or(now + RIVAL_ANSWERS_IN, |(until, _)| until);
        self.rival = Some((until, *rival));
        true
    }

    /// Takes the claim to this id if its time is over: its address did not answer, or the claim had to wait for the
    /// rate limit on new ids.
    fn take_unanswered_claim(&mut self, now: Time) -> Option<Peer> {
        let (_, rival) = self.rival.take_if(|(until, _)| *until <= now)?;
        self.is_outranked_by(&rival).then_some(rival)
    }

    /// Whether this member may go on as a later start than `rival`.
    fn may_outbid(&self, rival: &Peer) -> bool {
        let is_near = rival.epoch() <= self.me.epoch().saturating_add(EPOCHS_AHEAD_MAX).min(EPOCH_MAX - 1);
        is_near && self.epochs_taken < EPOCHS_TAKEN_MAX
    }

    fn take_epoch(&mut self, epoch: Epoch) {
        self.me.generation = Generation::first(epoch);
        self.epochs_taken += 1;
    }

    /// Whether this member may leave its id to `rival` now. If the rate limit forbids it, the claim is handled again
    /// later.
    fn may_take_new_id(&mut self, now: Time, rival: &Peer) -> bool {
        let may = self.new_id_limit.take(now);
        if !may {
            self.rival = Some((now + RIVAL_ANSWERS_IN, *rival));
        }
        may
    }

    fn take_id(&mut self, id: NodeId) {
        // The new id has no earlier start, so its first epoch can be 1.
        self.me = Peer { id, generation: Generation::first(1), ..self.me };
        self.rival = None;
        self.epochs_taken = 0;
    }
}

impl Node {
    /// Handles a report of another start of this member's id. `is_proven` if that process answered itself. An earlier
    /// start is ignored, because it is the one that must change.
    pub(in crate::node) fn on_rival(&mut self, now: Time, rival: &Peer, is_proven: bool, out: &mut Outbox) {
        if !self.own.peer.is_outranked_by(rival) {
            return;
        }
        if is_proven {
            self.take_new_id(now, rival, out);
        } else if rival.addr == self.config.addr {
            // No other process can live at this member's own address.
            self.replace_rival(now, rival, out);
        } else if self.own.peer.add_claim(now, rival) {
            self.contacts.ask(rival.addr, now, &mut self.rng);
        }
    }

    /// Handles a message of another process that uses this member's id, at the address `rival.addr`.
    pub(in crate::node) fn on_own_id(&mut self, now: Time, rival: &Peer, out: &mut Outbox) {
        if self.own.peer.is_outranked_by(rival) {
            self.take_new_id(now, rival, out);
        } else {
            self.warn(now, rival.addr, Warning::Cloned { id: rival.id, addr: rival.addr }, out);
        }
    }

    /// Handles a claim to this member's id whose address did not answer in time, or that had to wait for the rate limit
    /// on new ids.
    pub(in crate::node) fn replace_silent_rival(&mut self, now: Time, out: &mut Outbox) {
        if let Some(rival) = self.own.peer.take_unanswered_claim(now) {
            self.replace_rival(now, &rival, out);
        }
    }

    /// Goes on as a later start than `rival`. If `rival` is too far ahead, or this start has done that too often, goes
    /// on under a new id instead.
    pub(super) fn replace_rival(&mut self, now: Time, rival: &Peer, out: &mut Outbox) {
        if self.own.peer.may_outbid(rival) {
            self.take_larger_epoch(now, rival.epoch(), out);
        } else {
            self.take_new_id(now, rival, out);
        }
    }

    /// Goes on with an epoch that is larger than `known`, and publishes all own records again.
    pub(super) fn take_larger_epoch(&mut self, now: Time, known: Epoch, out: &mut Outbox) {
        let before = self.peer().epoch();
        self.own.peer.take_epoch(known + 1);
        self.counters.epochs_taken += 1;
        if known > before {
            out.events.push(Event::Warning(Warning::OlderThanPeers { known, taken: known + 1 }));
        }
        self.republish_all(now, out);
    }

    /// Leaves the id of this member to `rival`, and goes on under a new one.
    fn take_new_id(&mut self, now: Time, rival: &Peer, out: &mut Outbox) {
        if !self.own.peer.may_take_new_id(now, rival) {
            self.counters.new_ids_limited += 1;
            return;
        }
        let before = self.config.id;
        self.replace_id(now, out);
        out.events.push(Event::Warning(Warning::IdReplaced { id: before, addr: rival.addr, taken: self.config.id }));
    }

    /// Goes on under a new id, with the same instances.
    pub(in crate::node) fn replace_id(&mut self, now: Time, out: &mut Outbox) {
        let random = self.rng.random();
        let before = self.config.id;
        let id = self.id_from(random);
        self.own.peer.take_id(id);
        self.counters.new_ids += 1;
        // The datagrams in the outbox name the old id as their sender, and can no longer be sealed. To drop them is
        // harmless, because datagrams may be lost anyway.
        out.datagrams.clear();
        self.own.notices.forget_receipts();
        let records: Vec<_> = self.table.live_bodies(before).filter(|(key, _)| !key.introduces_owner()).collect();
        self.drop_records(before, GoneReason::OwnerRestarted, out);
        self.reports.forget_self(out);
        self.config.id = id;
        self.roster.set_own_id(id);
        self.own.status.begin_id(&self.own.peer.me, now);
        self.begin_records();
        self.publish_self(now, false, out);
        for (key, bytes) in records {
            self.publish_change(now, key, RecordBody::Live(bytes), out);
        }
        self.restart_notices(now);
        self.flush(now, out);
    }

    /// Publishes all own records again, in a new epoch. The program is not told, because nothing has changed for it.
    pub(in crate::node) fn republish_all(&mut self, now: Time, out: &mut Outbox) {
        let id = self.config.id;
        let records: Vec<_> = self.table.live_bodies(id).filter(|(key, _)| !key.introduces_owner()).collect();
        self.table.remove(id);
        self.begin_records();
        self.publish_self(now, false, out);
        for (key, bytes) in records {
            self.republish_record(now, key, RecordBody::Live(bytes));
        }
        self.restart_notices(now);
        self.flush(now, out);
    }
}
