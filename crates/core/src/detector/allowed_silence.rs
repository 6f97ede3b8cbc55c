//! How long a member may be silent before its silence counts. Every procedure asks here.

use std::time::Duration;

use super::prober::AWAITED_FOR;
use super::{Detector, DetectorMechanism};
use crate::membership::roster::{Roster, RosterEntry};
use crate::time::Time;

/// While the local health score is poor, a member is suspected only after this much silence, because most late answers
/// are then caused by a lack of processor time.
const SILENCE_WHILE_POOR: Duration = Duration::from_secs(10);

/// What may be standing still.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SilentPart {
    /// The machine or the link. A host probe gets no answer.
    Host,
    /// Also the process alone: its host has answered, or is not asked.
    Process,
}

impl Detector {
    /// The longest of the member's stall figure, `machine_pause`, 1.5 times its last latency spike, and for a silent
    /// process `process_pause`. It counts from the first unanswered probe.
    ///
    /// There are three exceptions. A suspect has had this time already. A link check lasts at least as long as answers
    /// are accepted. And see [`is_excused_by_own_health`](Self::is_excused_by_own_health).
    pub(crate) fn allowed_silence(
        &self,
        now: Time,
        member: &RosterEntry,
        part: SilentPart,
        roster: &Roster,
    ) -> Duration {
        let settings = &self.prober.settings;
        let pause = self.pause_for_figure(self.stalls.to_wait_out(now, member, roster));
        let spike = self.prober.links.late_answers.spike(member.peer.id);
        let spike = spike.filter(|_| settings.uses(DetectorMechanism::Spikes)).unwrap_or_default();
        let of_host = pause.max(AWAITED_FOR.min(spike * 3 / 2));
        match part {
            SilentPart::Host => of_host,
            SilentPart::Process => of_host.max(settings.process_pause),
        }
    }

    /// How long the machine of a member with this stall figure may stand still.
    pub(crate) fn pause_for_figure(&self, figure: Duration) -> Duration {
        let settings = &self.prober.settings;
        let measured = settings.uses(DetectorMechanism::StallFigures).then_some(figure);
        let set = settings.uses(DetectorMechanism::MachinePause).then_some(settings.machine_pause);
        measured.max(set).unwrap_or_default()
    }

    /// Whether this member is too overloaded to judge a silence. That ends with the overload, so it is no fixed time.
    pub(super) fn is_excused_by_own_health(&self, now: Time, member: &RosterEntry) -> bool {
        self.health().is_poor() && member.last_heard().is_some_and(|heard| now.since(heard) < SILENCE_WHILE_POOR)
    }
}
