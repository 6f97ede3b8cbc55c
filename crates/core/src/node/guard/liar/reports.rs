//! Lies about the reachability of members: reports, refutations, heartbeats, and the claims of a helper.

use rand::RngExt;

use super::{Liar, Lie, audience, guard_of};
use crate::effect::{Datagram, Outbox};
use crate::identity::pair::{PairKeys, gossip_header};
use crate::membership::status_update::{Finding, INCARNATION_MAX, StatusUpdate};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::wire::{DatagramBuilder, DatagramKind, Header, Probe, Section, Sections, StallFigureList};

const FAILURES: [Finding; 5] = [Finding::Silent, Finding::Refused, Finding::Lossy, Finding::Down, Finding::Forgotten];

impl Liar {
    /// If a datagram asks for help with a suspect, claims to reach it, and returns true. The node must then not get
    /// the datagram, because it would tell the truth.
    pub fn claim_to_reach(&mut self, node: &mut Node, datagram: &[u8], out: &mut Outbox) -> bool {
        let Some((asker, body)) = self.open(node, datagram) else { return false };
        let Some(Ok(Section::Probe(Probe::Ask { suspicion_number, probes, .. }))) = Sections::new(&body).next() else {
            return false;
        };
        let all = (probes, probes);
        let claim = Probe::Report { suspicion_number, suspect: all, requester: all, is_refused: false };
        node.send(&asker, out, |builder| builder.probe(&claim));
        true
    }

    fn open(&mut self, node: &Node, datagram: &[u8]) -> Option<(Peer, Vec<u8>)> {
        let guard = guard_of(node);
        let header = gossip_header(datagram)?;
        let sender = guard.credentials.valid(header.sender)?;
        let pair = self.pairs.entry(sender.nonce).or_insert_with(|| PairKeys::new(&guard.keys, &sender.keys));
        Some((node.present(header.sender)?, pair.open(&header, datagram).ok()?))
    }
}

/// Publishes the next status of the victim, with many confirmations. Now and then, it is the last possible report.
pub(super) fn report(node: &mut Node, lie: Lie, subject: NodeId, out: &mut Outbox) -> Option<()> {
    let entry = node.roster.get(subject)?;
    let generation = entry.peer.generation;
    let next = (entry.status.incarnation | 1).min(INCARNATION_MAX - 1);
    let failure = FAILURES[node.rng.random_range(0..FAILURES.len())];
    let (turn, finding, by) = match lie {
        Lie::FalseRefutation => (next + 1, Finding::Clear, subject),
        _ if node.rng.random_bool(0.1) => (INCARNATION_MAX - 1, failure, node.config.id),
        _ => (next, failure, node.config.id),
    };
    let update = StatusUpdate { subject, generation, turn, finding, by, witnesses: 9 };
    for to in audience(node) {
        node.send_updates(&to, 0, &[update], out);
    }
    Some(())
}

pub(super) fn claim_stalls(node: &mut Node, out: &mut Outbox) {
    let list = StallFigureList { successors: StallFigureList::checksum([].into_iter()), steps: vec![u8::MAX] };
    for to in audience(node) {
        node.send(&to, out, |builder| builder.stall_figures(&list));
    }
}

/// Sends the datagram in clear, and with the only keys that the liar has.
pub(super) fn forge_datagram(node: &mut Node, victim: &Peer, out: &mut Outbox) {
    let counter = node.own.peer.next_header(DatagramKind::Gossip).counter;
    let header = Header::new(DatagramKind::Gossip, node.own.peer.cluster(), victim, counter);
    let forged = |to: &Peer| {
        let subject = to.id;
        let generation = to.generation;
        let by = victim.id;
        let report = StatusUpdate { subject, generation, turn: 1, finding: Finding::Down, by, witnesses: u8::MAX };
        let mut builder = DatagramBuilder::new(&header);
        builder.probe(&Probe::Heartbeat { is_last: false }).expect("a probe fits a datagram");
        builder.status_updates(0, [&report]).expect("a report fits beside it");
        builder
    };
    for to in audience(node) {
        out.datagrams.push(Datagram { to: to.addr, nonce: Some(to.nonce), bytes: forged(&to).finish() });
        node.push_gossip(&to, forged(&to), out);
    }
}
