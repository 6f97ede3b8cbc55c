//! Fetches the rules of a member that announces other ones, and serves this member's.
//!
//! They travel in datagrams, part by part. A stream would need certificates that are valid by both clocks, and a member
//! without one would go on gossiping with a revoked member.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

use crate::effect::Outbox;
use crate::identity::{IdentityName, RuleBook};
use crate::membership::Peer;
use crate::node::Node;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::{RULE_PART_BYTES, RULE_PARTS_AT_ONCE, RulePart, RulePartsWanted, decode_rules, encode_rules};

/// The most fetches at once. An identity has only one, so that a liar cannot take all turns.
const FETCHES_MAX: usize = 8;

/// The wait for missing parts.
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(200);

/// A fetch ends after this time without a new part.
const GIVEN_UP_AFTER: Duration = Duration::from_secs(2);

/// Rules that were fetched from an identity are not fetched from it again for this long, although the hashes differ.
const FETCH_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// The most fetches that are remembered for that.
const FETCHED_MAX: usize = 256;

/// How many of its own earlier hashes a member remembers. Their rules need not be fetched.
const FORMER_MAX: usize = 4;

#[derive(Default, Debug)]
pub(super) struct RuleExchange {
    fetches: SortedMap<IdentityName, RulesFetch>,
    fetched_at: SortedMap<(IdentityName, u64), Time>,
    former: VecDeque<u64>,
    /// This member's rules as they were last served, with their hash.
    encoded: Option<(u64, Bytes)>,
}

#[derive(Debug)]
struct RulesFetch {
    from: Peer,
    hash: u64,
    /// Known with the first part.
    count: Option<u16>,
    parts: SortedMap<u16, Bytes>,
    awaited: Vec<u16>,
    asked_at: Time,
    progress_at: Time,
}

impl RuleExchange {
    pub(super) fn note_former(&mut self, hash: u64) {
        self.former.push_front(hash);
        self.former.truncate(FORMER_MAX);
        // New rules may lift the revocation of a signer.
        self.forget_fetched();
    }

    pub(super) fn forget_fetched(&mut self) {
        self.fetched_at.clear();
    }

    /// Whether a member with this hash lacks rules of this one, and has none that this one lacks.
    pub(super) fn is_outdated(&self, hash: u64) -> bool {
        hash == 0 || self.former.contains(&hash)
    }

    /// Begins a fetch, or repeats its request, if it is time for that.
    fn request(&mut self, now: Time, identity: &IdentityName, from: Peer, hash: u64) -> Option<RulePartsWanted> {
        if let Some(fetch) =
            self.fetches.get_mut(identity).filter(|fetch| fetch.from.id != from.id || fetch.hash == hash)
        {
            return (fetch.from.id == from.id && now.since(fetch.asked_at) >= ASK_AGAIN_AFTER).then(|| fetch.ask(now));
        }
        // The member may have got further rules during the fetch.
        self.fetches.remove(identity);
        // A fetch of the same rules from another identity is no reason to wait, because that one may never answer.
        if self.fetched_at.contains_key(&(identity.clone(), hash)) || self.fetches.len() >= FETCHES_MAX {
            return None;
        }
        let (parts, awaited) = Default::default();
        let fetch = RulesFetch { from, hash, count: None, parts, awaited, asked_at: now, progress_at: now };
        Some(self.fetches.entry(identity.clone()).or_insert(fetch).ask(now))
    }

    fn encoded(&mut self, rules: &RuleBook) -> Bytes {
        self.encoded.take_if(|(hash, _)| *hash != rules.hash());
        let encode = || (rules.hash(), encode_rules(&rules.signed().collect::<Vec<_>>()).unwrap_or_default());
        self.encoded.get_or_insert_with(encode).1.clone()
    }
}

impl RulesFetch {
    fn ask(&mut self, now: Time) -> RulePartsWanted {
        let missing = (0..self.count.unwrap_or(u16::MAX)).filter(|index| !self.parts.contains_key(index));
        self.awaited = missing.take(RULE_PARTS_AT_ONCE).collect();
        self.asked_at = now;
        RulePartsWanted { hash: self.hash, indexes: self.awaited.clone() }
    }

    /// Returns whether the part was the last one that is awaited.
    fn add(&mut self, now: Time, part: RulePart) -> bool {
        if part.hash != self.hash
            || !self.awaited.contains(&part.index)
            || *self.count.get_or_insert(part.count) != part.count
        {
            return false;
        }
        self.awaited.retain(|index| *index != part.index && *index < part.count);
        self.parts.insert(part.index, part.bytes);
        self.progress_at = now;
        self.awaited.is_empty()
    }

    fn is_complete(&self) -> bool {
        self.count.is_some_and(|count| self.parts.len() == usize::from(count))
    }
}

impl Node {
    /// Fetches the rules of a member, unless this one knows them.
    pub(in crate::node) fn on_rules_hash(&mut self, now: Time, sender: Peer, hash: u64, out: &mut Outbox) {
        self.note_rules_hash(sender.id, hash);
        let Some(guard) = self.guard.as_mut().filter(|guard| guard.rules.hash() != hash) else { return };
        let Some(credential) = guard.credentials.valid(sender.id) else { return };
        let exchange = &mut guard.rule_exchange;
        let identity = &credential.certified.identity;
        if exchange.is_outdated(hash) {
            return;
        }
        if let Some(wanted) = exchange.request(now, identity, sender, hash) {
            self.ask_for_rule_parts(&sender, &wanted, out);
        }
    }

    /// If the rules have changed meanwhile, the answer has only their new hash.
    pub(in crate::node) fn send_rule_parts(&mut self, to: &Peer, wanted: &RulePartsWanted, out: &mut Outbox) {
        let Some(guard) = &mut self.guard else { return };
        if guard.rules.hash() != wanted.hash {
            let datagram = self.begin_datagram_to(to);
            return self.push_gossip(to, datagram, out);
        }
        let all = guard.rule_exchange.encoded(&guard.rules);
        let count = u16::try_from(all.len().div_ceil(RULE_PART_BYTES)).unwrap_or(0);
        for index in wanted.indexes.iter().copied().filter(|index| *index < count) {
            let start = usize::from(index) * RULE_PART_BYTES;
            let bytes = all.slice(start..all.len().min(start + RULE_PART_BYTES));
            let mut datagram = self.begin_datagram_to(to);
            datagram.rule_part(&RulePart { hash: wanted.hash, index, count, bytes }).expect("a part fits a datagram");
            self.push_gossip(to, datagram, out);
        }
    }

    pub(in crate::node) fn on_rule_part(&mut self, now: Time, sender: Peer, part: RulePart, out: &mut Outbox) {
        let Some(guard) = &mut self.guard else { return };
        let exchange = &mut guard.rule_exchange;
        let Some((identity, fetch)) = exchange.fetches.iter_mut().find(|(_, one)| one.from.id == sender.id) else {
            return;
        };
        if !fetch.add(now, part) {
            return;
        }
        if !fetch.is_complete() {
            let wanted = fetch.ask(now);
            return self.ask_for_rule_parts(&sender, &wanted, out);
        }
        let identity = identity.clone();
        let hash = fetch.hash;
        let bytes: Vec<u8> = fetch.parts.values().flatten().copied().collect();
        exchange.fetches.remove(&identity);
        if exchange.fetched_at.len() < FETCHED_MAX {
            exchange.fetched_at.insert((identity, hash), now);
        }
        match decode_rules(&bytes) {
            Ok(versions) => self.take_rules_of(Some(sender), versions),
            Err(_) => self.counters.malformed += 1,
        }
    }

    /// Ends the fetches that are needless or stand still, and asks again for the parts that the others lack.
    pub(super) fn repeat_rule_requests(&mut self, now: Time, out: &mut Outbox) {
        let Some(guard) = &mut self.guard else { return };
        let exchange = &mut guard.rule_exchange;
        let own = guard.rules.hash();
        exchange.fetched_at.retain(|_, at| now.since(*at) < FETCH_AGAIN_AFTER);
        exchange.fetches.retain(|_, fetch| fetch.hash != own && now.since(fetch.progress_at) < GIVEN_UP_AFTER);
        let due = exchange.fetches.values_mut().filter(|fetch| now.since(fetch.asked_at) >= ASK_AGAIN_AFTER);
        for (from, wanted) in due.map(|fetch| (fetch.from, fetch.ask(now))).collect::<Vec<_>>() {
            self.ask_for_rule_parts(&from, &wanted, out);
        }
    }

    fn ask_for_rule_parts(&mut self, from: &Peer, wanted: &RulePartsWanted, out: &mut Outbox) {
        let mut datagram = self.begin_datagram_to(from);
        datagram.rule_parts_wanted(wanted).expect("a few numbers fit a datagram");
        self.push_gossip(from, datagram, out);
    }
}
