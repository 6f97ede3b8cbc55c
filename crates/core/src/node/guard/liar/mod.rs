//! For tests: makes a node lie with its real keys. No member does that by itself.

mod records;
mod reports;
mod streams;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use super::Guard;
use crate::effect::Outbox;
use crate::identity::pair::PairKeys;
use crate::identity::{Attestation, SignedRules};
use crate::membership::{NodeId, Peer};
use crate::node::Node;
use crate::records::anti_entropy::DELTA_BYTES_MAX;
use crate::wire::Delta;

/// What a [`Liar`] can say about its victim. A false address is always the liar's own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lie {
    /// Registers the victim's service.
    ForeignService,
    /// Registers its own service, with metadata that other registries act on.
    ReservedMetadata,
    /// Imports the victim's service.
    Import,
    /// Invents a member with [`Liar::self_made`] and the victim's service.
    SelfMadeCertificate,
    /// Invents a later start of the victim's id.
    ForeignId,
    /// Invents a member with the victim's name.
    ForeignName,
    /// Invents a member at the victim's address.
    ForeignAddress,
    /// Invents a member of its own identity.
    InventedMember,
    /// Changes the address of the victim's instance.
    ForgedRecord,
    /// Withdraws the victim's instance.
    ForgedTombstone,
    /// Leaves in the victim's name.
    ForgedLeave,
    /// Lists the victim as having left or moved.
    ForgedList,
    /// Sends the victim's records with its instances hidden or changed.
    ForgedSet,
    /// Sends the victim's records as [`Liar::remember`] has kept them.
    Replay,
    /// Sends the victim's changes since then, each tombstone with the version of the record that it withdraws.
    BackdatedTombstone,
    /// Sends a heartbeat in the victim's name, and a report about the receiver with 255 confirmations.
    ForgedDatagram,
    /// Reports the victim, with a random finding.
    FalseReport,
    /// Says that the victim is reachable.
    FalseRefutation,
    /// Says that its own machine has the longest stalls that a list can name.
    FalseStalls,
    /// Sends [`Liar::rules`].
    SelfSignedRules,
}

impl Lie {
    /// All lies.
    pub const ALL: [Self; 20] = [
        Self::ForeignService,
        Self::ReservedMetadata,
        Self::Import,
        Self::SelfMadeCertificate,
        Self::ForeignId,
        Self::ForeignName,
        Self::ForeignAddress,
        Self::InventedMember,
        Self::ForgedRecord,
        Self::ForgedTombstone,
        Self::ForgedLeave,
        Self::ForgedList,
        Self::ForgedSet,
        Self::Replay,
        Self::ForgedDatagram,
        Self::FalseReport,
        Self::FalseRefutation,
        Self::FalseStalls,
        Self::SelfSignedRules,
        Self::BackdatedTombstone,
    ];
}

/// The attacker in one process. Its methods panic if their node has no identity.
#[derive(Default, Debug)]
pub struct Liar {
    /// The signature of [`message_to_attest`](Self::message_to_attest) by a certificate of no trusted authority.
    pub self_made: Option<Attestation>,
    /// Rules that no operator has signed.
    pub rules: Option<SignedRules>,
    /// The address of invented members; without it, the liar's own.
    pub nowhere: Option<SocketAddr>,
    remembered: BTreeMap<NodeId, Delta>,
    /// Copies of the node's keys, by the nonce of the other side.
    pairs: BTreeMap<u64, PairKeys>,
}

impl Liar {
    /// What a certificate must sign to vouch for the keys of this node.
    pub fn message_to_attest(node: &Node) -> Vec<u8> {
        guard_of(node).keys.message_to_attest(&node.config.cluster)
    }

    /// Keeps the present records of all members, for [`Lie::Replay`].
    pub fn remember(&mut self, node: &Node) {
        self.remembered = node.roster.iter().filter_map(|(id, _)| Some((id, set_of(node, id)?))).collect();
    }

    /// Tells a lie to all members. The node's next input sends what it publishes as its own records. Returns false if
    /// the liar lacks what the lie needs, such as an instance of the victim.
    pub fn tell(&mut self, node: &mut Node, lie: Lie, victim: NodeId, out: &mut Outbox) -> bool {
        self.try_to_tell(node, lie, victim, out).is_some()
    }

    fn try_to_tell(&self, node: &mut Node, lie: Lie, victim: NodeId, out: &mut Outbox) -> Option<()> {
        let peer = node.roster.get(victim).map(|entry| *entry.peer);
        match lie {
            Lie::ForeignService | Lie::ReservedMetadata | Lie::Import => records::register(node, lie, victim, out)?,
            Lie::SelfMadeCertificate
            | Lie::ForeignId
            | Lie::ForeignName
            | Lie::ForeignAddress
            | Lie::InventedMember => streams::give(self.invent(node, lie, &peer?)?, node, out),
            Lie::ForgedRecord | Lie::ForgedTombstone | Lie::ForgedLeave => {
                records::gossip(&records::forge(node, lie, victim)?, node, out);
            }
            Lie::ForgedList => streams::list_falsely(node, peer?, out),
            Lie::ForgedSet => streams::give_falsified(set_of(node, victim)?, node, out),
            Lie::Replay => {
                let old = self.remembered.get(&victim)?;
                old.records.iter().for_each(|record| records::gossip(record, node, out));
                streams::give(old.clone(), node, out);
            }
            Lie::BackdatedTombstone => {
                streams::give(streams::backdated(node, self.remembered.get(&victim)?)?, node, out);
            }
            Lie::ForgedDatagram => reports::forge_datagram(node, &peer?, out),
            Lie::FalseReport | Lie::FalseRefutation => reports::report(node, lie, victim, out)?,
            Lie::FalseStalls => reports::claim_stalls(node, out),
            Lie::SelfSignedRules => streams::give_rules(self.rules.clone()?, node, out),
        }
        Some(())
    }
}

fn guard_of(node: &Node) -> &Guard {
    node.guard.as_ref().expect("a liar has an identity")
}

fn set_of(node: &Node, id: NodeId) -> Option<Delta> {
    node.table.delta(id, node.table.epoch(id)?, 0, true, DELTA_BYTES_MAX)
}

/// The members of other identities.
fn audience(node: &Node) -> Vec<Peer> {
    let identity = |id| node.certificate_of(id).map(|certified| &certified.identity);
    let others = node.roster.present().map(|entry| *entry.peer);
    others.filter(|peer| identity(peer.id) != identity(node.config.id)).collect()
}
