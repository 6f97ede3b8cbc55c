//! Introductions: two members exchange their credentials and rules over a stream.

use std::net::SocketAddr;
use std::time::Duration;

use super::UNPROVEN;
use super::admission::Provenance;
use crate::effect::Outbox;
use crate::identity::RuleBook;
use crate::membership::{MemberState, NodeId, Peer};
use crate::node::Node;
use crate::node::records::open_requests::OpenRequest;
use crate::records::Key;
use crate::time::Time;
use crate::wire::{FrameRequest, FrameResponse, INTRODUCED_MAX, Introduction, ListedMember, ListedState};

/// Limit on the introductions that are under way. A member that finds no room is introduced after its next message.
const INTRODUCTIONS_MAX: usize = 24;

/// How many of them strangers may take. Any process can be one, and must not keep new rules from this member.
const WITH_STRANGERS_MAX: usize = 8;

/// A member trusts the one through which it joins. So for this long after its start, only a seed can become that one.
const ONLY_SEEDS_FOR: Duration = Duration::from_secs(2);

impl Node {
    /// Begins an introduction to the process at `with.addr`, and asks it about `others` too.
    pub(super) fn introduce(&mut self, with: Peer, others: &[NodeId], out: &mut Outbox) {
        let under_way: Vec<_> = self.records.requests.introductions().collect();
        let is_stranger = !self.roster.is_present_at(with.addr) && !self.contacts.seeds().any(|seed| seed == with.addr);
        let most = if is_stranger { WITH_STRANGERS_MAX } else { INTRODUCTIONS_MAX };
        if under_way.len() >= most || under_way.contains(&with.addr) {
            return;
        }
        // Each side gets what the other knows of its id, and so learns if there is a later start.
        let Some(own) = self.introduction(&[with.id]) else { return };
        let about = [&[self.config.id], others].concat();
        self.send_request(with, &FrameRequest::Introduce { own, about }, OpenRequest::Introduce { with }, out);
    }

    /// Whether this member has yet to hear its seeds, and takes neither members nor rules from others.
    pub(super) fn waits_for_seeds(&self) -> bool {
        let has_seeds = self.config.must_join || self.contacts.seeds().next().is_some();
        has_seeds && !self.own.joining.has_met_cluster() && self.clock.uptime(self.clock.now()) < ONLY_SEEDS_FOR
    }

    pub(in crate::node) fn answer_introduction(
        &mut self,
        now: Time,
        theirs: Introduction,
        about: &[NodeId],
        out: &mut Outbox,
    ) -> FrameResponse {
        self.take_introduction(now, theirs, None, out);
        self.introduction(about).map_or(FrameResponse::Missing, FrameResponse::Introduced)
    }

    pub(in crate::node) fn on_introduced(&mut self, now: Time, with: Peer, theirs: Introduction, out: &mut Outbox) {
        self.take_introduction(now, theirs, Some(with), out);
        let known = self.guard.as_ref().and_then(|guard| guard.credentials.of_peer(&with));
        let signed = known.and_then(|credential| credential.member.as_ref()).map(|(_, peer)| *peer);
        if signed.is_some_and(|peer| peer.generation == with.generation && self.present(peer.id) != Some(peer)) {
            // The answer to the next Hello can be checked.
            self.contacts.ask_now(with.addr, now, &mut self.rng);
        }
    }

    /// A stream proves an identity, but not which member asks. So the address gets a Hello if it is news.
    pub(in crate::node) fn unproven_requester(&mut self, now: Time, from: SocketAddr, asker: Peer) -> Peer {
        if self.present(asker.id) != Some(asker) {
            self.contacts.ask_sender(from, now, &mut self.rng);
        }
        Peer { id: UNPROVEN, addr: from, ..asker }
    }

    /// Asks the sender of a list for the leave messages of the members that it lists as having left.
    pub(in crate::node) fn ask_for_leave_messages(&mut self, members: &[ListedMember], from: Peer, out: &mut Outbox) {
        let left = members.iter().filter(|listed| listed.state == ListedState::Left).map(|listed| listed.peer);
        let is_news = |peer: &Peer| {
            self.roster.get(peer.id).is_some_and(|one| one.peer.is_same_start(peer) && one.state != MemberState::Left)
        };
        let news: Vec<_> = left.filter(is_news).map(|peer| peer.id).take(INTRODUCED_MAX - 1).collect();
        if !news.is_empty() {
            self.introduce(from, &news, out);
        }
    }

    fn introduction(&self, about: &[NodeId]) -> Option<Introduction> {
        let guard = self.guard.as_ref()?;
        let own = [Key::of_credential(), Key::member()].map(|key| self.table.record(self.owner(), &key));
        let others = about.iter().take(INTRODUCED_MAX).filter_map(|id| guard.credentials.valid(*id));
        let records = own.into_iter().flatten().chain(others.flat_map(|one| one.records().cloned())).collect();
        Some(Introduction { records, rules: guard.rules.signed().cloned().collect(), renamed: guard.names.renamed() })
    }

    fn take_introduction(&mut self, now: Time, theirs: Introduction, asked: Option<Peer>, out: &mut Outbox) {
        let provenance = self.provenance_of(asked.map_or(UNPROVEN, |asked| asked.id));
        let Some(guard) = &mut self.guard else { return };
        if provenance == Provenance::Join {
            guard.names.begin_with_renamed(theirs.renamed);
        }
        let rules_hash = RuleBook::hash_of(&theirs.rules);
        if asked.is_some() || !self.waits_for_seeds() {
            self.take_rules_of(asked, theirs.rules);
        }
        for record in theirs.records.into_iter().filter(|record| record.key.introduces_owner()) {
            self.learn_from(now, &record, Provenance::Hearsay, out);
            if self.roster.get(record.owner.id).is_some() {
                self.store_record(now, record, Some(self.roster.position()), None, out);
            }
        }
        if let Some(asked) = asked {
            self.note_rules_hash(asked.id, rules_hash);
        }
    }
}
