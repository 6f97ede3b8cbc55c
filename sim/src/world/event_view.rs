//! The view that a program gets if it applies the events of its node to an empty view. It is computed without the
//! node's own view, so that the two views can be compared.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tidings_core::effect::{Event, GoneReason};
use tidings_core::membership::{Epoch, MemberState, NodeId, Peer};
use tidings_core::records::{Instance, Key, Owner};

use super::check::{fail_if_any, is_instance, is_sampled};

/// Every host with a number below this has an [`EventView`]. Of the other hosts only the sampled ones have one, because
/// each `EventView` holds every record.
const SHADOWED_ALL_MAX: usize = 256;

/// The view that a program gets if it applies all events of one node to an empty view.
#[derive(Clone, Default, Debug)]
pub struct EventView {
    members: BTreeMap<NodeId, (Peer, MemberState)>,
    /// Each instance, and whether its owner was present at the last event about it.
    instances: BTreeMap<(NodeId, Key), (Arc<Instance>, bool)>,
    /// Descriptions of events that contradict the view, such as a change of an unknown instance.
    contradictions: Vec<String>,
}

impl EventView {
    /// Whether the simulator keeps an `EventView` for the host with this number.
    pub const fn is_kept_for(host: usize) -> bool {
        host < SHADOWED_ALL_MAX || is_sampled(host, usize::MAX)
    }

    /// Applies an event that the node reported to its program.
    pub fn apply(&mut self, event: &Event) {
        match event {
            Event::MemberUp(member) | Event::MemberChanged(member) | Event::MemberDown(member) => {
                self.members.insert(member.peer.id, (member.peer, member.state));
            }
            Event::MemberLeft(member) | Event::MemberForgotten(member) => {
                self.members.remove(&member.peer.id);
                let left: Vec<Key> = self.of(member.peer.id).map(|(key, ..)| key.clone()).collect();
                for key in left {
                    self.contradictions.push(format!("{key} was still up when its owner {} left", member.peer.id));
                    self.instances.remove(&(member.peer.id, key));
                }
            }
            Event::ServiceUp { owner, instance } => {
                let before = self.instances.insert((*owner, instance.id.clone()), (Arc::clone(instance), true));
                if before.is_some_and(|(_, is_present)| is_present) {
                    self.contradictions.push(format!("{} of {owner} came up twice", instance.id));
                }
            }
            Event::ServiceChanged { owner, instance, .. } => {
                match self.instances.get_mut(&(*owner, instance.id.clone())) {
                    Some((known, _)) => known.clone_from(instance),
                    None => self.contradictions.push(format!("{} of {owner} changed before it came up", instance.id)),
                }
            }
            Event::ServiceDown { owner, instance, reason } => {
                let place = (*owner, instance.id.clone());
                let known = if *reason == GoneReason::OwnerDown {
                    self.instances.get_mut(&place).map(|(_, is_present)| *is_present = false)
                } else {
                    self.instances.remove(&place).map(drop)
                };
                if known.is_none() {
                    self.contradictions
                        .push(format!("{} of {owner} went down ({reason:?}) before it came up", instance.id));
                }
            }
            _ => {}
        }
    }

    /// The latest start of a member that the node has reported to its program.
    pub fn start_of(&self, id: NodeId) -> Option<Owner> {
        self.members.get(&id).map(|(peer, _)| Owner { id, epoch: peer.epoch() })
    }

    /// A member as the node last reported it to its program.
    pub(super) fn member(&self, id: NodeId) -> Option<(Peer, MemberState)> {
        self.members.get(&id).copied()
    }

    /// The instances whose owner is present, each with its owner.
    pub fn present_instances(&self) -> impl Iterator<Item = (NodeId, &Key, &Arc<Instance>)> {
        let offered = self.instances.iter().filter(|(_, (_, is_present))| *is_present);
        offered.map(|((owner, key), (instance, _))| (*owner, key, instance))
    }

    fn of(&self, owner: NodeId) -> impl Iterator<Item = (&Key, &Arc<Instance>)> {
        let from = (owner, Key::from(""));
        self.instances.range(from..).take_while(move |((id, _), _)| *id == owner).map(|((_, key), (i, _))| (key, i))
    }

    /// In order of their ids.
    fn present(&self) -> impl Iterator<Item = (NodeId, Epoch)> {
        let present = self.members.values().filter(|(_, state)| state.is_present());
        present.map(|(peer, _)| (peer.id, peer.epoch()))
    }

    /// Whether the node has reported exactly what it knows, as it usually has. Both lists are sorted.
    fn is_exactly(&self, members: &[Peer], listed: &[(Owner, Key, u64)]) -> bool {
        let instances = listed.iter().filter(|(_, key, _)| is_instance(key)).map(|(owner, key, _)| (owner.id, key));
        self.present().eq(members.iter().map(|peer| (peer.id, peer.epoch())))
            && self.present_instances().map(|(owner, key, _)| (owner, key)).eq(instances)
    }

    /// Checks that the node knows everything that it reported, and that it has reported everything that it knows.
    ///
    /// The node need not report a member, or the member's instances, before it has the record that describes the member
    /// itself.
    ///
    /// # Errors
    /// The error names what the node reported but does not know, or what it knows but did not report.
    pub fn check_against(&self, members: &[Peer], listed: &[(Owner, Key, u64)]) -> Result<(), String> {
        fail_if_any("reported, but contradicts the view", self.contradictions.iter())?;
        if self.is_exactly(members, listed) {
            return Ok(());
        }
        let known: BTreeMap<NodeId, Epoch> = members.iter().map(|peer| (peer.id, peer.epoch())).collect();
        let told: BTreeMap<NodeId, Epoch> = self.present().collect();
        let introduced = listed.iter().filter(|(_, key, _)| key.is_member());
        let untold = introduced.filter(|(owner, ..)| {
            known.get(&owner.id) == Some(&owner.epoch) && told.get(&owner.id) != Some(&owner.epoch)
        });
        fail_if_any(
            "members known, but not reported",
            untold.map(|(owner, ..)| format!("{}#{}", owner.id, owner.epoch)),
        )?;
        let unknown = told.iter().filter(|(id, epoch)| known.get(id).is_none_or(|known| known < epoch));
        fail_if_any("members reported, but not known", unknown.map(|(id, epoch)| format!("{id}#{epoch}")))?;
        // Instances are compared only if the node reported the latest start of their owner that it knows.
        let is_told = |owner: NodeId| known.contains_key(&owner) && known.get(&owner) == told.get(&owner);
        let listed = listed.iter().filter(|(owner, key, _)| is_instance(key) && is_told(owner.id));
        let listed: BTreeSet<(NodeId, &Key)> = listed.map(|(owner, key, _)| (owner.id, key)).collect();
        let offered: BTreeSet<(NodeId, &Key)> =
            self.present_instances().map(|(owner, key, _)| (owner, key)).filter(|(owner, _)| is_told(*owner)).collect();
        let words = |(id, key): &(NodeId, &Key)| format!("{id}/{key}");
        fail_if_any("instances listed, but not reported", listed.difference(&offered).map(words))?;
        fail_if_any("instances reported, but not listed", offered.difference(&listed).map(words))
    }

    /// Like [`check_against`](Self::check_against), but without exceptions: every member and every instance must have
    /// been reported.
    ///
    /// # Errors
    /// Returns the error of [`check_against`](Self::check_against), or the numbers of members and instances that the
    /// node reported and that it knows.
    pub fn check_complete(&self, members: &[Peer], listed: &[(Owner, Key, u64)]) -> Result<(), String> {
        self.check_against(members, listed)?;
        let instances = listed.iter().filter(|(_, key, _)| is_instance(key)).count();
        let told = (self.present().count(), self.present_instances().count());
        let known = (members.len(), instances);
        if told == known { Ok(()) } else { Err(format!("reported (members, instances) {told:?}, knows {known:?}")) }
    }

    /// Checks that the programs of two nodes have received the same members, and the same latest content of each
    /// instance.
    ///
    /// # Errors
    /// The error describes the first difference.
    pub fn check_equal(&self, other: &Self) -> Result<(), String> {
        if self.present().ne(other.present()) {
            let (here, there) = (self.present().count(), other.present().count());
            return Err(format!("different members: {here} and {there}"));
        }
        let (mut ours, mut theirs) = (self.present_instances(), other.present_instances());
        loop {
            match (ours.next(), theirs.next()) {
                (None, None) => return Ok(()),
                (Some(our), Some(their)) if our == their => {}
                (Some((owner, key, _)), _) | (None, Some((owner, key, _))) => {
                    return Err(format!("they received different contents of {owner}/{key}"));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;

    fn instance(tag: &str) -> Arc<Instance> {
        let addr: SocketAddr = ([10, 0, 0, 1], 80).into();
        let mut instance = Instance::new("web", addr).expect("right");
        instance.id = "web@n".into();
        instance.tags = [tag.into()].into();
        Arc::new(instance)
    }

    fn up(tag: &str) -> Event {
        Event::ServiceUp { owner: NodeId(1), instance: instance(tag) }
    }

    fn listed() -> Vec<(Owner, Key, u64)> {
        vec![(Owner { id: NodeId(1), epoch: 1 }, "web@n".into(), 3)]
    }

    fn peer(epoch: Epoch) -> Peer {
        let addr = ([10, 0, 0, 1], 1).into();
        Peer { id: NodeId(1), addr, generation: tidings_core::membership::Generation::first(epoch), nonce: 0 }
    }

    fn member_up() -> Event {
        Event::MemberUp(Arc::new(tidings_core::membership::Member::new(peer(1), "n")))
    }

    #[test]
    fn a_difference_between_reported_and_known_records_is_noticed() {
        let mut shadow = EventView::default();
        let owner = Owner { id: NodeId(1), epoch: 1 };
        let introduced = vec![(owner, Key::member(), 1), (owner, "web@n".into(), 3)];
        // A member whose own record has not arrived yet need not be reported, and neither need its instances.
        assert_eq!(shadow.check_against(&[peer(1)], &listed()), Ok(()));
        assert!(shadow.check_complete(&[peer(1)], &listed()).is_err());
        assert!(shadow.check_against(&[peer(1)], &introduced).expect_err("not told").contains("members known"));
        shadow.apply(&member_up());
        assert!(
            shadow.check_against(&[peer(1)], &introduced).expect_err("not told").contains("listed, but not reported")
        );
        shadow.apply(&up("a"));
        assert_eq!(shadow.check_complete(&[peer(1)], &introduced), Ok(()));
        assert!(
            shadow.check_against(&[peer(1)], &introduced[..1]).expect_err("gone").contains("reported, but not listed")
        );
        assert!(shadow.check_against(&[], &[]).expect_err("gone").contains("members reported"));
        // The node knows a later start of the member, but does not have that start's member record yet.
        assert_eq!(shadow.check_against(&[peer(2)], &[]), Ok(()));
    }

    #[test]
    fn an_event_that_contradicts_the_view_is_noticed() {
        let down = Event::ServiceDown { owner: NodeId(1), instance: instance("a"), reason: GoneReason::Withdrawn };
        let changed = Event::ServiceChanged { owner: NodeId(1), before: instance("a"), instance: instance("b") };
        for events in [vec![down], vec![changed], vec![up("a"), up("a")]] {
            let mut shadow = EventView::default();
            events.iter().for_each(|event| shadow.apply(event));
            assert!(shadow.check_against(&[], &[]).expect_err("a misfit").contains("contradicts"), "{events:?}");
        }
    }

    #[test]
    fn different_contents_are_noticed() {
        let (mut one, mut two) = (EventView::default(), EventView::default());
        assert_eq!(one.check_equal(&two), Ok(()));
        one.apply(&up("a"));
        assert!(one.check_equal(&two).is_err() && two.check_equal(&one).is_err());
        two.apply(&up("b"));
        assert!(one.check_equal(&two).expect_err("another tag").contains("web@n"));
        two.apply(&Event::ServiceChanged { owner: NodeId(1), before: instance("b"), instance: instance("a") });
        assert_eq!(one.check_equal(&two), Ok(()));
    }
}
