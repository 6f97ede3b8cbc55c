//! Lies over streams: false sets of records, lists of members, and rules.

use rand::RngExt;

use super::records::redirected;
use super::{Liar, audience};
use crate::effect::Outbox;
use crate::identity::SignedRules;
use crate::membership::status_update::Finding;
use crate::membership::{Generation, Peer};
use crate::node::Node;
use crate::node::records::open_requests::OpenRequest;
use crate::records::anti_entropy::DELTA_BYTES_MAX;
use crate::wire::{
    Delta, FrameRequest, FrameResponse, Introduction, ListedMember, ListedState, RecordBody, WIRE_NEWEST,
    decode_answer, encode_answer, encode_instance,
};

impl Liar {
    /// Hides or changes the instances of others in the answers that the node has put into the outbox.
    pub fn falsify_answers(node: &mut Node, out: &mut Outbox) {
        for bytes in out.replies.iter_mut().filter_map(|reply| reply.bytes.as_mut()) {
            let mut answer = decode_answer(bytes, WIRE_NEWEST).expect("the node has encoded it");
            if let FrameResponse::Pulled { deltas, .. } | FrameResponse::Traded { deltas } = &mut answer {
                deltas.iter_mut().for_each(|delta| falsify(delta, node));
                *bytes = encode_answer(&answer, bytes).expect("a page leaves room in its frame");
            }
        }
    }
}

/// Hides, withdraws or redirects one instance. All proofs stay as they are.
fn falsify(delta: &mut Delta, node: &mut Node) {
    let Some(instance) = redirected(node, delta.owner.id).filter(|_| delta.owner.id != node.config.id) else { return };
    let Some(at) = delta.records.iter().position(|record| record.key == instance.id) else { return };
    match (node.rng.random_range(0..3), encode_instance(&instance)) {
        (0, Ok(content)) => delta.records[at].body = RecordBody::Live(content),
        (1, _) => delta.records[at].body = RecordBody::Gone,
        _ => drop(delta.records.remove(at)),
    }
}

/// The changes since `old`, with tombstones that are too old to remove anything.
pub(super) fn backdated(node: &Node, old: &Delta) -> Option<Delta> {
    let mut delta = node.table.delta(old.owner.id, old.owner.epoch, old.watermark, false, DELTA_BYTES_MAX)?;
    for tombstone in delta.records.iter_mut().filter(|record| record.body == RecordBody::Gone) {
        tombstone.version = old.records.iter().find(|record| record.key == tombstone.key)?.version;
    }
    Some(delta)
}

pub(super) fn give_falsified(mut delta: Delta, node: &mut Node, out: &mut Outbox) {
    falsify(&mut delta, node);
    give(delta, node, out);
}

pub(super) fn give(delta: Delta, node: &mut Node, out: &mut Outbox) {
    let trade = FrameRequest::Trade { asker: node.peer(), want: Vec::new(), give: vec![delta], members: Vec::new() };
    ask_all(&trade, node, out);
}

/// Sends the list in the name of the victim.
pub(super) fn list_falsely(node: &mut Node, victim: Peer, out: &mut Outbox) {
    let moved = Peer { addr: node.config.addr, generation: Generation::first(victim.epoch() + 1), ..victim };
    let well = ListedState::Known { incarnation: 0, finding: Finding::Clear, by: victim.id, confirmations: 0 };
    let (peer, state) = if node.rng.random() { (moved, well) } else { (victim, ListedState::Left) };
    let members = vec![ListedMember { peer, state }];
    ask_all(&FrameRequest::Trade { asker: peer, want: Vec::new(), give: Vec::new(), members }, node, out);
}

pub(super) fn give_rules(rules: SignedRules, node: &mut Node, out: &mut Outbox) {
    let own = Introduction { records: Vec::new(), rules: vec![rules], renamed: Vec::new() };
    ask_all(&FrameRequest::Introduce { own, about: Vec::new() }, node, out);
}

fn ask_all(request: &FrameRequest, node: &mut Node, out: &mut Outbox) {
    for with in audience(node) {
        node.send_request(with, request, OpenRequest::Repair { with, want: Vec::new(), rounds: 0 }, out);
    }
}
