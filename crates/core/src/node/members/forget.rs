//! Forgets members that have been gone for long, and members that an operator declares gone. In the second case this
//! member first checks that the member really is gone, and then publishes it, even while it suspects a partition.

use std::time::Duration;

use crate::effect::{Event, ForgetRefusal, GoneReason, InputError, Outbox};
use crate::membership::history::Observation;
use crate::membership::roster::{Roster, RosterEntry};
use crate::membership::status_update::Finding;
use crate::membership::{MemberState, NodeId};
use crate::node::Node;
use crate::sorted_map::SortedSet;
use crate::time::Time;

/// Limit on the members that are being forgotten at once. Further requests are refused and counted.
pub const FORGETS_MAX: usize = 64;

/// How long a member that is down stays in the list, before it is forgotten.
pub const DOWN_KEPT: Duration = Duration::from_secs(600);

/// A member counts as alive if a message from it arrived less than this long ago.
pub(super) const ALIVE_WITHIN: Duration = Duration::from_millis(1_500);

/// The members that are about to be forgotten.
#[derive(Default, Debug)]
pub(super) struct Forgetting {
    /// Members that an operator declared gone, while that is being checked.
    requested: SortedSet<NodeId>,
    /// No member has been absent since before this time.
    oldest_absent: Time,
}

impl Forgetting {
    /// Whether an operator asked to forget this member, and the result is not known yet.
    pub(super) fn is_requested(&self, id: NodeId) -> bool {
        self.requested.contains(&id)
    }

    /// Finds the members that have been down, or have left, for longer than `kept`.
    fn find_gone(&mut self, now: Time, kept: Duration, roster: &Roster) -> Vec<NodeId> {
        // This runs every second. So it reads the list of members only if one of them may have been gone for longer
        // than `kept`.
        if now.since(self.oldest_absent) <= kept {
            return Vec::new();
        }
        self.oldest_absent = roster.absent().map(|(_, entry)| entry.since).min().unwrap_or(now);
        roster.absent().filter(|(_, entry)| now.since(entry.since) > kept).map(|(id, _)| id).collect()
    }
}

impl Node {
    /// Handles the request of an operator to forget a member. If the member is unreachable here, other members are
    /// asked once more whether they reach it. [`Event::Forgetting`] tells the result.
    pub(in crate::node) fn forget(&mut self, now: Time, id: NodeId, out: &mut Outbox) -> Result<(), InputError> {
        self.may_forget(now, id).map_err(InputError::NotForgotten)?;
        if self.roster.get(id).is_some_and(RosterEntry::is_down_without_proof) {
            // It has had its final check.
            return self.force_forget(now, id, out);
        }
        if self.members.forgetting.is_requested(id) {
            return Ok(());
        }
        if self.members.forgetting.requested.len() >= FORGETS_MAX {
            self.counters.forgets_limited += 1;
            return Err(InputError::NotForgotten(ForgetRefusal::TooMany { limit: FORGETS_MAX }));
        }
        self.members.forgetting.requested.insert(id);
        self.members.history.add(now, id, Observation::ForgetRequested);
        self.detector.force_final_check(now, id, &self.roster, &mut self.rng);
        self.run_detector_actions(now, out);
        self.report_forgotten(out);
        Ok(())
    }

    /// Declares a member gone without asking others. It is refused only if this member has reason to believe that the
    /// other one lives.
    pub(in crate::node) fn force_forget(&mut self, now: Time, id: NodeId, out: &mut Outbox) -> Result<(), InputError> {
        let entry = match self.may_forget(now, id) {
            Ok(()) | Err(ForgetRefusal::CutOff | ForgetRefusal::Reachable { state: MemberState::Suspect }) => {
                self.silent_entry(now, id).map_err(InputError::NotForgotten)?
            }
            Err(refusal) => return Err(InputError::NotForgotten(refusal)),
        };
        // The incarnation of a failure is odd.
        let peer = *entry.peer;
        let incarnation = entry.status.incarnation | 1;
        self.members.history.add(now, id, Observation::ForgetRequested);
        self.members.forgetting.requested.insert(id);
        self.publish_update(now, &peer, (incarnation, Finding::Forgotten, 0), out);
        self.end_isolation_if_last(now);
        Ok(())
    }

    /// The entry of a member that is present, or down without proof, and from which no message has arrived lately.
    fn silent_entry(&self, now: Time, id: NodeId) -> Result<&RosterEntry, ForgetRefusal> {
        let entry = self.roster.get(id).ok_or(ForgetRefusal::Unknown { id })?;
        match entry.last_message().map(|at| now.since(at)) {
            _ if !entry.state.is_present() && !entry.is_down_without_proof() => {
                Err(ForgetRefusal::Gone { state: entry.state })
            }
            Some(ago) if ago < ALIVE_WITHIN => Err(ForgetRefusal::SentMessage { ago }),
            _ => Ok(entry),
        }
    }

    fn may_forget(&self, now: Time, id: NodeId) -> Result<(), ForgetRefusal> {
        if self.has_left || id == self.config.id {
            return Err(ForgetRefusal::ThisMember);
        }
        if self.is_cut_off() {
            return Err(ForgetRefusal::CutOff);
        }
        match self.roster.get(id).map(|entry| entry.state) {
            Some(state @ (MemberState::Reachable | MemberState::Suspect)) => Err(ForgetRefusal::Reachable { state }),
            _ => self.silent_entry(now, id).map(drop),
        }
    }

    /// Handles an operator's word that a member has ended, which was down already. The program is told again that it is
    /// down, now with [`has_ended`](crate::membership::Member::has_ended), so its instances are not kept any longer.
    pub(super) fn on_down_member_forgotten(&mut self, id: NodeId, out: &mut Outbox) {
        let Some(entry) = self.roster.get(id) else { return };
        self.contacts.remember_ended(entry.peer.addr, self.clock.now());
        out.events.extend(entry.reported_member().map(Event::MemberDown));
    }

    /// Ends a request to forget a member without success: the member `by` reaches it, or too few members could tell.
    pub(super) fn on_not_gone(&mut self, id: NodeId, by: Option<NodeId>, out: &mut Outbox) {
        if self.members.forgetting.requested.remove(&id) {
            let why = by.map_or(ForgetRefusal::Undecided, |by| ForgetRefusal::ReachedBy { by });
            out.events.push(Event::Forgetting { id, result: Err(why) });
        }
    }

    /// Tells the program the result for members that an operator wants to forget, each as soon as the check is over.
    pub(in crate::node) fn report_forgotten(&mut self, out: &mut Outbox) {
        let mut over = Vec::new();
        for &id in &self.members.forgetting.requested {
            let result = match self.roster.get(id).map(|entry| (entry.state, entry.status.finding)) {
                None | Some((MemberState::Down | MemberState::Left, _)) => Ok(()),
                Some((state @ (MemberState::Reachable | MemberState::Suspect), _)) => {
                    Err(ForgetRefusal::Reachable { state })
                }
                Some((MemberState::Unreachable, Finding::Clear)) => Err(ForgetRefusal::Undecided),
                Some((MemberState::Unreachable, _)) if !self.detector.has_suspicion(id) => {
                    Err(ForgetRefusal::Undecided)
                }
                Some((MemberState::Unreachable, _)) => continue,
            };
            over.push((id, result));
        }
        for (id, result) in over {
            self.members.forgetting.requested.remove(&id);
            out.events.push(Event::Forgetting { id, result });
        }
    }

    /// Forgets members that have been down, or have left, for a long time.
    pub(in crate::node) fn forget_gone_members(&mut self, now: Time, out: &mut Outbox) {
        let kept = DOWN_KEPT / self.config.tuning.forget_faster;
        for id in self.members.forgetting.find_gone(now, kept, &self.roster) {
            self.forget_member(now, id, out);
        }
    }

    /// Forgets an absent member early if the list is full. Returns whether there is room. Members that are held for a
    /// partition are present, so they stay.
    pub(super) fn make_room(&mut self, now: Time, out: &mut Outbox) -> bool {
        let first_absent = self.roster.absent().next().map(|(id, _)| id);
        if let Some(id) = first_absent.filter(|_| !self.roster.has_room()) {
            self.forget_member(now, id, out);
        }
        self.roster.has_room()
    }

    /// Removes a member from the list, with its records.
    pub(in crate::node) fn forget_member(&mut self, now: Time, id: NodeId, out: &mut Outbox) {
        self.note_sender_absent(now, id);
        self.drop_records(id, GoneReason::Forgotten, out);
        let Some(entry) = self.roster.remove(id) else { return };
        self.own.joining.remove_namesake(id);
        self.own.notices.note_lost(id);
        self.roster.add_tombstone(id, entry.peer.generation, now);
        if let Some(shown) = entry.reported_member() {
            out.events.push(Event::MemberForgotten(shown));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::Input;
    use crate::node::tests::{TestNodes, addr};

    fn forget(nodes: &mut TestNodes, at: u16, id: u16) -> Result<(), InputError> {
        nodes.handle_input(addr(at), Input::Forget(NodeId(id.into())))
    }

    fn outcomes(nodes: &TestNodes, at: u16) -> Vec<Result<(), ForgetRefusal>> {
        let of = |event: &Event| match event {
            Event::Forgetting { result, .. } => Some(result.clone()),
            _ => None,
        };
        nodes.events_of(at).filter_map(of).collect()
    }

    fn states(nodes: &TestNodes, observers: &[u16], subject: u16) -> Vec<MemberState> {
        let of = |n: &u16| nodes.node(*n).reachability(NodeId(subject.into())).expect("a member").state;
        observers.iter().map(of).collect()
    }

    #[test]
    fn an_unreachable_member_is_gone_everywhere_soon_after_an_operator_says_so() {
        let mut nodes = TestNodes::joined(7);
        nodes.run(Duration::from_secs(2));
        nodes.stop(4);
        nodes.run(Duration::from_secs(4));
        forget(&mut nodes, 1, 4).expect("it is unreachable");
        forget(&mut nodes, 1, 4).expect("it is being forgotten already");
        nodes.run(Duration::from_secs(6));
        assert_eq!(outcomes(&nodes, 1), [Ok(())]);
        assert_eq!(states(&nodes, &[1, 2, 3, 5, 6, 7], 4), [MemberState::Down; 6]);
        let told: Vec<String> =
            nodes.node(1).history(NodeId(4)).map(|line| line.observation.describe("a", |id| id.to_string())).collect();
        assert!(told.iter().any(|line| line.contains("an operator")), "{told:?}");
        assert!(told.last().is_some_and(|line| line.contains("removed it")), "{told:?}");
        let refused = forget(&mut nodes, 2, 4).expect_err("it is down").to_string();
        assert_eq!(refused, "it is down already");
    }

    #[test]
    fn a_silent_member_that_is_down_already_has_ended_everywhere_after_an_operator_says_so() {
        let mut nodes = TestNodes::joined(7);
        let others = [1, 2, 3, 5, 6, 7];
        let has_ended = |nodes: &TestNodes, n| {
            nodes.events_of(n).any(|event| matches!(event, Event::MemberDown(member) if member.has_ended))
        };
        nodes.run(Duration::from_secs(2));
        nodes.stop(4);
        nodes.run(Duration::from_secs(60));
        assert_eq!(states(&nodes, &others, 4), [MemberState::Down; 6]);
        assert_eq!(others.map(|n| has_ended(&nodes, n)), [false; 6]);
        forget(&mut nodes, 1, 4).expect("its instances may still be kept");
        nodes.run(Duration::from_secs(2));
        assert_eq!(outcomes(&nodes, 1), [Ok(())]);
        assert_eq!(others.map(|n| has_ended(&nodes, n)), [true; 6]);
    }

    #[test]
    fn an_operator_can_forget_a_member_during_a_partition() {
        let mut nodes = TestNodes::joined(8);
        nodes.run(Duration::from_secs(2));
        (6..=8).for_each(|n| nodes.stop(n));
        nodes.run(Duration::from_secs(90));
        assert_eq!(states(&nodes, &[1, 2, 3, 4, 5], 7), [MemberState::Unreachable; 5], "the partition keeps it");
        forget(&mut nodes, 2, 7).expect("it is unreachable");
        nodes.run(Duration::from_secs(10));
        assert_eq!(states(&nodes, &[1, 2, 3, 4, 5], 7), [MemberState::Down; 5]);
        assert_eq!(states(&nodes, &[1, 2, 3, 4, 5], 8), [MemberState::Unreachable; 5], "no operator asked for it");
    }

    #[test]
    fn a_live_member_cannot_be_forgotten() {
        let mut nodes = TestNodes::joined(6);
        nodes.run(Duration::from_secs(2));
        let refused = |nodes: &mut TestNodes, id| forget(nodes, 1, id).expect_err("it lives").to_string();
        assert!(refused(&mut nodes, 3).contains("only a member that is unreachable"));
        assert!(refused(&mut nodes, 1).contains("itself"));
        assert!(refused(&mut nodes, 99).contains("no member"));
        // A lossy member may not refute the report itself.
        crate::node::members::status_update_tests::send_update(
            &mut nodes,
            1,
            crate::membership::status_update::Finding::Lossy,
            3,
        );
        assert_eq!(states(&nodes, &[1], 3), [MemberState::Unreachable], "and yet it lives");
        let before = nodes.node(1).counters().members_down;
        for observer in [1, 4, 5, 6] {
            // An observer that has just got a message from member 3 refuses at once. The others refuse after they have
            // asked whether anybody reaches member 3.
            let _ = forget(&mut nodes, observer, 3);
            nodes.run(Duration::from_secs(5));
            let outcomes = outcomes(&nodes, observer);
            assert!(outcomes.iter().all(Result::is_err), "at {observer}: {outcomes:?}");
        }
        assert_eq!(nodes.node(1).counters().members_down, before);
        assert!(nodes.node(3).peer().generation.renewals() == 0, "it never had to begin a new generation");
    }

    #[test]
    fn the_only_other_member_can_be_forgotten() {
        let mut nodes = TestNodes::joined(2);
        nodes.run(Duration::from_secs(2));
        nodes.stop(2);
        nodes.run(Duration::from_secs(60));
        assert_ne!(states(&nodes, &[1], 2), [MemberState::Down], "without a third member, it is never declared down");
        let result = forget(&mut nodes, 1, 2);
        nodes.run(Duration::from_secs(10));
        assert!(result.is_ok() && outcomes(&nodes, 1) == [Ok(())], "{result:?} {:?}", outcomes(&nodes, 1));
    }

    #[test]
    fn the_last_member_forgets_the_others_if_forced_and_is_not_cut_off_then() {
        let mut nodes = TestNodes::joined(4);
        nodes.run(Duration::from_secs(2));
        let force = |nodes: &mut TestNodes, id| nodes.handle_input(addr(1), Input::ForceForget(NodeId(id)));
        assert!(force(&mut nodes, 2).is_err(), "it is reachable");
        (2..=4).for_each(|n| nodes.stop(n));
        nodes.run(Duration::from_secs(35));
        assert_eq!(forget(&mut nodes, 1, 2), Err(InputError::NotForgotten(ForgetRefusal::CutOff)));
        (2..=4).for_each(|id| force(&mut nodes, id).expect("it is silent"));
        assert_eq!(outcomes(&nodes, 1), [Ok(()), Ok(()), Ok(())]);
        assert_eq!(nodes.node(1).known_addrs(), [], "it does not wait for them after a restart");
        assert!(!nodes.node(1).is_cut_off() && nodes.node(1).partition_since().is_none());
    }

    #[test]
    fn the_number_of_members_forgotten_at_once_is_limited() {
        let mut nodes = TestNodes::joined(5);
        nodes.run(Duration::from_secs(2));
        nodes.stop(5);
        nodes.run(Duration::from_secs(4));
        nodes.node_mut(1).members.forgetting.requested = (1_000..).take(FORGETS_MAX).map(NodeId).collect();
        let refused = forget(&mut nodes, 1, 5).expect_err("too many");
        assert_eq!(refused, InputError::NotForgotten(ForgetRefusal::TooMany { limit: FORGETS_MAX }));
        assert_eq!(nodes.node(1).counters().forgets_limited, 1);
    }
}
