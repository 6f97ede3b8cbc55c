//! The slow layer of failure detection: the crate foca runs SWIM (Das, Gupta and Motivala, DSN 2002) among the members
//! of a `group`. Each member probes all others in turn, whatever its health, so no dead member depends on one observer.
//!
//! A finding of foca changes no view. It is one of the `doubts`, which the detector must confirm. The view decides
//! which members foca holds: a member that becomes unreachable leaves its group, and joins it again when it returns.

mod doubts;
mod group;
mod runtime;

use std::fmt;
use std::num::{NonZeroU8, NonZeroUsize};
use std::time::Duration;

use foca::{Config, Foca, Member, Message, NoCustomBroadcast, State, Timer};
use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use crate::membership::roster::Roster;
use crate::membership::{NodeId, Peer};
use crate::shared_sort::SharedSort as _;
use crate::time::Time;
use crate::wire::{SwimCodec, SwimId, SwimMessage};
use doubts::Doubts;
use runtime::SwimRuntime;

/// Time between two probes of foca. Each takes two datagrams, so this keeps an idle member below 2.9 datagrams a
/// second.
pub const PERIOD: Duration = Duration::from_secs(5);

/// The time within which all members that run freely know of a dead one. It escapes the probes of ten periods less than
/// once in 20,000 times, and the rest is for judging the probe and for the confirmation.
pub const NOTICED_WITHIN: Duration = Duration::from_secs(60);

/// How long foca waits for the answer to a probe, and then for the answers to its indirect probes.
const ANSWER_WAIT: Duration = Duration::from_secs(1);

/// How long a suspect has to refute the suspicion before foca takes it to be down: six periods, as in foca's settings
/// for wide networks.
const SUSPICION_TIMEOUT: Duration = Duration::from_secs(30);

/// The most bytes of one message of foca. Some 25 updates fit.
const MESSAGE_BYTES_MAX: NonZeroUsize = NonZeroUsize::new(512).expect("not 0");

/// How many members are asked to probe one that has not answered, and get gossip at once: foca's default.
const INDIRECT_PROBES: NonZeroUsize = NonZeroUsize::new(3).expect("not 0");

/// How often each member passes an update on: foca's value for 32 members.
const TRANSMISSIONS: NonZeroU8 = NonZeroU8::new(6).expect("not 0");

const FOCA_SUCCEEDS: &str = "the call fails only if the codec does, and that encodes all that foca sends";

/// About how many datagrams a member sends for SWIM in a second, if this share of all datagrams arrives.
pub(crate) fn datagrams_per_s(arriving: f64) -> f64 {
    let path = |hops: i32| (0..hops).map(|hop| arriving.powi(hop)).sum::<f64>();
    let unanswered = 1.0 - arriving * arriving;
    let datagrams = path(2) + unanswered * INDIRECT_PROBES.get() as f64 * path(4);
    datagrams / (PERIOD.mul_f64(1.0 - unanswered) + (ANSWER_WAIT * 2).mul_f64(unanswered)).as_secs_f64()
}

/// SWIM in one member.
pub(crate) struct Swim {
    foca: Foca<SwimId, SwimCodec, Xoshiro256PlusPlus, NoCustomBroadcast>,
    runtime: SwimRuntime,
    doubts: Doubts,
    /// The revision of the roster from which the group was taken.
    revision: u64,
    /// Whether the last direct probe was not answered in time.
    was_unanswered: bool,
}

/// What the node must do for [`Swim`].
#[derive(Default, Debug)]
pub(crate) struct SwimActions {
    pub(crate) messages: Vec<(NodeId, SwimMessage)>,
    /// The members for which the detector begins a confirmation.
    pub(crate) to_confirm: Vec<NodeId>,
}

/// What the detector knows about this member itself.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct OwnCondition {
    /// Whether answers to this member came late in the last minutes.
    pub(crate) has_slow_links: bool,
    /// Whether its process has stalled within the last period.
    pub(crate) has_stalled: bool,
    /// Whether its local health score is poor.
    pub(crate) is_overloaded: bool,
}

impl Swim {
    pub(crate) fn new(me: &Peer, seed: u64, now: Time) -> Self {
        let config = Config {
            probe_period: PERIOD,
            probe_rtt: ANSWER_WAIT,
            num_indirect_probes: INDIRECT_PROBES,
            suspect_to_down_after: SUSPICION_TIMEOUT,
            max_transmissions: TRANSMISSIONS,
            max_packet_size: MESSAGE_BYTES_MAX,
            remove_down_after: None,
            ..Config::simple()
        };
        Self {
            foca: Foca::new(SwimId::first(me), config, Xoshiro256PlusPlus::seed_from_u64(!seed), SwimCodec),
            runtime: SwimRuntime::new(now),
            doubts: Doubts::new(now),
            revision: 0,
            was_unanswered: false,
        }
    }

    /// Follows the view, and fires foca's timers. Call it once a second: no timer needs to be more exact.
    pub(crate) fn tick(&mut self, now: Time, me: &Peer, roster: &Roster, own: OwnCondition) -> SwimActions {
        self.runtime.now = now;
        self.follow_view(me, roster);
        let mut may_have_doubts = !self.doubts.is_empty();
        while let Some(timer) = self.runtime.take_due_timer() {
            may_have_doubts = true;
            match timer {
                Timer::SendIndirectProbe { probed_id, .. } => {
                    let may_be_slow = own.has_slow_links || was_reported(roster, probed_id.id);
                    self.end_direct_probe(timer, may_be_slow, own.has_stalled);
                }
                _ => self.fire(timer),
            }
        }
        // This member may be unable to finish a confirmation, so others must learn of the doubt at once. If every doubt
        // were spread like this, packet loss would keep the whole group busy.
        if self.doubts.take_is_unanswered(|id| roster.get(id)?.last_heard()) {
            self.foca.gossip(&mut self.runtime).expect(FOCA_SUCCEEDS);
        }
        self.finish(may_have_doubts, roster, own)
    }

    /// Handles a message from the member `from`. Returns `None` if it names another sender, or if foca refuses it.
    pub(crate) fn receive(
        &mut self,
        now: Time,
        from: &Peer,
        mut message: SwimMessage,
        roster: &Roster,
        own: OwnCondition,
    ) -> Option<SwimActions> {
        let me = *self.foca.identity();
        if !message.sender.is_same_start(&SwimId::first(from)) {
            return None;
        }
        self.runtime.now = now;
        // foca adds every member that it hears of, so it must keep none outside the group. The sender may be one while
        // views differ. It gets its answer all the same, which costs less than the indirect probes would.
        let is_outsider = !self.is_in_group(&message.sender);
        let mut updates = std::mem::take(&mut message.updates);
        updates.retain(|update| *update.id() == me || self.is_in_group(update.id()));
        // Each refutation sends several datagrams, so one message must not cause many.
        updates.sort_shared_by_key(|update| update.id().id);
        updates.dedup_by_key(|update| update.id().id);
        let has_updates = !updates.is_empty();
        self.foca.apply_many(updates.into_iter(), true, &mut self.runtime).expect(FOCA_SUCCEEDS);
        let result = self.foca.handle_data(&message.header_for(*self.foca.identity()), &mut self.runtime);
        if is_outsider {
            self.remove(message.sender);
        }
        result.ok().map(|()| self.finish(has_updates, roster, own))
    }

    /// The other members of the group.
    pub(crate) fn group(&self) -> impl Iterator<Item = &SwimId> {
        self.foca.iter_membership_state().map(Member::id)
    }

    fn is_in_group(&self, identity: &SwimId) -> bool {
        self.group().any(|member| member.is_same_start(identity))
    }

    /// Gives foca this member's present id, and the members that the view puts into its group.
    fn follow_view(&mut self, me: &Peer, roster: &Roster) {
        if !self.foca.identity().is_same_start(&SwimId::first(me)) {
            self.foca.change_identity(SwimId::first(me), &mut self.runtime).expect(FOCA_SUCCEEDS);
            self.revision = 0;
        }
        if self.revision == roster.revision() {
            return;
        }
        self.revision = roster.revision();
        let group = group::others(roster);
        let gone = self.group().filter(|member| !group.iter().any(|other| other.is_same_start(member)));
        for member in gone.copied().collect::<Vec<_>>() {
            self.remove(member);
        }
        self.foca.apply_many(group.into_iter().map(Member::alive), false, &mut self.runtime).expect(FOCA_SUCCEEDS);
    }

    /// Takes a member from foca's list, without gossip. foca removes only members that are down.
    fn remove(&mut self, member: SwimId) {
        self.foca.apply_many([Member::down(member)].into_iter(), false, &mut self.runtime).expect(FOCA_SUCCEEDS);
        self.fire(Timer::RemoveDown(member));
        self.runtime.cancel_timeouts(member.id);
    }

    /// Fires the timeout of a direct probe, and ends the period early in two cases. If the probe is unanswered, foca
    /// would judge it only at the end of the period. And a member that stalls finishes no probes on the ring, so SWIM
    /// must find the dead ones. But answers that may only be slow get the whole period. Two unanswered probes in a row
    /// are a sign of that, and haste would then add to the load.
    fn end_direct_probe(&mut self, timeout: Timer<SwimId>, may_be_slow: bool, has_stalled: bool) {
        let sent = self.runtime.messages.len();
        self.fire(timeout);
        let is_unanswered = self.runtime.messages.len() > sent;
        let was_unanswered = std::mem::replace(&mut self.was_unanswered, is_unanswered);
        if (is_unanswered || has_stalled) && !may_be_slow && !was_unanswered {
            self.runtime.end_period_after(ANSWER_WAIT);
        }
    }

    fn fire(&mut self, timer: Timer<SwimId>) {
        // An error says that a timer was outdated or out of order. foca has then put itself right.
        self.foca.handle_timer(timer, &mut self.runtime).ok();
    }

    fn finish(&mut self, may_have_doubts: bool, roster: &Roster, own: OwnCondition) -> SwimActions {
        let to_confirm = if may_have_doubts { self.begin_confirmations(roster, own) } else { Vec::new() };
        SwimActions { messages: std::mem::take(&mut self.runtime.messages), to_confirm }
    }

    /// Returns the members in doubt whose confirmation is due. Each is told what foca holds, so that a live one refutes
    /// that in its answer (the buddy system of Lifeguard, section IV.C).
    fn begin_confirmations(&mut self, roster: &Roster, own: OwnCondition) -> Vec<NodeId> {
        let is_in_doubt =
            |member: &&Member<SwimId>| member.state() != State::Alive && roster.is_reachable(member.id().id);
        let in_doubt = || self.foca.iter_membership_state().filter(is_in_doubt);
        self.doubts.set(in_doubt().map(|member| member.id().id));
        let due = self.doubts.take_due(self.runtime.now);
        if own.is_overloaded {
            // This member could not finish a confirmation, so it only gossips its doubts. If all members share a busy
            // machine, their confirmations would keep it busy for good.
            return Vec::new();
        }
        for member in in_doubt().filter(|member| due.contains(&member.id().id)) {
            // foca does not tell its own incarnation. The lowest one replaces nothing at the receiver.
            let sender = *self.foca.identity();
            let updates = vec![member.clone()];
            let ping = SwimMessage { sender, incarnation: 0, kind: Message::Ping(0), updates };
            self.runtime.messages.push((member.id().id, ping));
        }
        due
    }
}

/// Whether a member has returned from a report. It may be slow now and then, and only its observer has learned how
/// slow. So the answer to a probe gets the whole period.
fn was_reported(roster: &Roster, id: NodeId) -> bool {
    roster.get(id).is_some_and(|entry| entry.status.incarnation > 0)
}

impl fmt::Debug for Swim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let members: Vec<_> = self.foca.iter_membership_state().collect();
        f.debug_struct("Swim").field("members", &members).field("doubts", &self.doubts).finish_non_exhaustive()
    }
}
