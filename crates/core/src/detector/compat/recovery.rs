//! Recovery probing. A member of 0.1.1 does not refute a report of packet loss. So if it answers again, it is probed
//! for a while, to see whether it answers as well as others.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::detector::probe_burst::{ProbeBurst, ProbePurpose};
use crate::detector::prober::Prober;
use crate::detector::reach_check::RECOVERED_SHARE;
use crate::detector::{DetectorAction, DetectorMechanism, ProbeCount};
use crate::membership::roster::RosterEntry;
use crate::membership::{MemberState, NodeId};
use crate::time::Time;
use crate::wire::WIRE_WITH_SWIM;

/// How many probes an unreachable member gets once it answers again.
const RECOVERY_PROBES: u8 = 16;
/// Time between two probes of a member that recovers.
const RECOVERY_PROBE_EVERY: Duration = Duration::from_millis(150);

/// The unreachable members that answer again, and their probes.
#[derive(Default, Debug)]
pub(in crate::detector) struct Recoveries(BTreeMap<NodeId, ProbeBurst>);

impl Recoveries {
    /// Begins to probe a member that has answered, if it needs that to return.
    pub(in crate::detector) fn begin(&mut self, now: Time, member: &RosterEntry, prober: &Prober) {
        let peer = *member.peer;
        let needs_it = member.state == MemberState::Unreachable && member.wire_newest() < WIRE_WITH_SWIM;
        if needs_it && prober.settings.uses(DetectorMechanism::Recovery) {
            self.0.entry(peer.id).or_insert_with(|| ProbeBurst::new(peer, now + RECOVERY_PROBE_EVERY));
        }
    }

    pub(in crate::detector) fn contains(&self, id: NodeId) -> bool {
        self.0.contains_key(&id)
    }

    pub(in crate::detector) fn remove(&mut self, id: NodeId) {
        self.0.remove(&id);
    }

    pub(in crate::detector) fn retain(&mut self, is_kept: impl Fn(&NodeId) -> bool) {
        self.0.retain(|id, _| is_kept(id));
    }

    pub(in crate::detector) fn clear(&mut self) {
        self.0.clear();
    }

    pub(in crate::detector) fn note_answer(&mut self, id: NodeId, number: u32) {
        if let Some(burst) = self.0.get_mut(&id) {
            burst.note_answer(number);
        }
    }

    /// When [`step`](Self::step) must be called next; `None` if no member recovers.
    pub(in crate::detector) fn next_at(&self) -> Option<Time> {
        self.0.values().map(|burst| burst.next_at).min()
    }

    /// Sends the probes that are due, and reports the members that answered enough of them.
    pub(in crate::detector) fn step(&mut self, now: Time, prober: &mut Prober) {
        let due: Vec<_> = self.0.iter().filter(|(_, burst)| burst.next_at <= now).map(|(id, _)| *id).collect();
        for id in due {
            let burst = self.0.get_mut(&id).expect("just looked at");
            let peer = burst.peer;
            if burst.probes.len() < usize::from(RECOVERY_PROBES) {
                burst.probes.push(prober.send_ping(now, peer, ProbePurpose::Recovery));
                burst.next_at = now + RECOVERY_PROBE_EVERY;
                continue;
            }
            let ProbeCount { sent, answered } = burst.count(now, prober.timeout(id));
            self.0.remove(&id);
            if f64::from(answered) >= RECOVERED_SHARE * prober.answer_ratio.ratio() * f64::from(sent) {
                prober.act(DetectorAction::PublishRecovery { peer, sent, answered });
            }
        }
    }
}
