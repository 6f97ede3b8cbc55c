//! The history of the members: why each is taken to be in its present state. It lists what this member found or
//! received about their reachability, and keeps only the latest events.

use std::collections::VecDeque;
use std::time::Duration;

use crate::membership::NodeId;
use crate::membership::status_update::Finding;
use crate::time::Time;

/// Limit on the events kept, for all members together. The oldest is dropped first.
pub const HISTORY_MAX: usize = 2_048;

/// How the sentence for [`Observation::HostAnswered`] begins. Members look for it in the stories of others.
pub const HOST_ANSWERED: &str = "its host accepted a connection";

/// An event in the history of a member: something that this member found or received about its reachability.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Observation {
    /// A heartbeat of the member did not arrive, so this member probed it.
    HeartbeatMissed,
    /// The member was silent for as long as its pauses and the latency spikes of its link allow.
    SilenceWaitedOut {
        /// That time.
        allowed: Duration,
    },
    /// The member did not answer the probes of this one.
    Unanswered {
        /// How many probes in a row were not answered.
        probes: u8,
        /// How long each probe waited for its answer.
        timeout: Duration,
    },
    /// The host of the member said that no process has the port.
    PortClosed,
    /// The host of the silent member accepted a TCP connection, so only the process stands still.
    HostAnswered,
    /// The member answered this one again.
    Answered {
        /// The round-trip time.
        rtt: Duration,
    },
    /// This member asked others to probe the suspect.
    HelpersAsked {
        /// How many others were asked.
        helpers: usize,
        /// Whether this was the final check that the suspect is gone, after it was unreachable for long.
        is_final: bool,
    },
    /// A helper reported the answers to its probes.
    HelperReported {
        /// The helper that sent the report.
        by: NodeId,
        /// How many probes the helper sent to the suspect.
        sent: u32,
        /// How many probes the suspect answered.
        answered: u32,
        /// How many probes the helper sent to this member at the same time, for comparison.
        control_sent: u32,
        /// How many probes this member answered.
        control_answered: u32,
    },
    /// The host of the suspect told a helper that no process has the port.
    HelperRefused {
        /// The helper that sent the report.
        by: NodeId,
    },
    /// Other members reach the suspect, so the suspicion ended.
    Cleared {
        /// The helper that reaches the suspect; `None` if only all answers taken together show that.
        by: Option<NodeId>,
    },
    /// The suspect answered some of the probes. So the evidence was discarded and the helpers were asked again, to tell
    /// a silence that has ended from packet loss.
    Restarted,
    /// The suspicion ended without a result, because its time was over.
    Undecided {
        /// How many helpers had reported.
        reports: usize,
    },
    /// This member published that the suspect is unreachable or gone.
    FailurePublished {
        /// What this member published about the suspect.
        finding: Finding,
        /// How many other members confirmed the finding.
        confirmations: u8,
    },
    /// A status update from another member was applied.
    UpdateApplied {
        /// What the update says.
        finding: Finding,
        /// The incarnation in the update.
        incarnation: u32,
        /// The member that made the finding; the subject itself if it refuted.
        by: NodeId,
        /// How many other members confirmed the finding.
        confirmations: u8,
    },
    /// A status update from another member was not believed, because too few members confirmed it and this member
    /// reaches the subject.
    UpdateDisputed {
        /// What the update says.
        finding: Finding,
        /// The member that made the finding.
        by: NodeId,
        /// How many other members confirmed the finding.
        confirmations: u8,
    },
    /// This member was itself reported as unreachable, and refuted that.
    Refuted {
        /// The incarnation of the refutation.
        incarnation: u32,
    },
    /// This member was itself reported as unreachable and did not refute that: too few of its answers reach the others,
    /// or it has only just returned and waits until it is answered steadily.
    NotRefuted {
        /// What the report says about this member.
        finding: Finding,
        /// The incarnation of the report.
        incarnation: u32,
    },
    /// An operator told this member that the subject is gone.
    ForgetRequested,
    /// No other member answers this one. So it takes itself to be cut off, and suspects no other member.
    CutOff,
    /// Another member answers this one again.
    Reconnected,
}

impl Observation {
    /// The member that reported the event, if another one did.
    pub const fn by(&self) -> Option<NodeId> {
        match *self {
            Self::HelperReported { by, .. }
            | Self::HelperRefused { by }
            | Self::UpdateApplied { by, .. }
            | Self::UpdateDisputed { by, .. } => Some(by),
            Self::Cleared { by } => by,
            _ => None,
        }
    }

    /// The event as a sentence. `me` is the name of the member that noted it, and `name` gives those of others.
    pub fn describe(&self, me: &str, name: impl FnOnce(NodeId) -> String) -> String {
        let by = self.by().map(name).unwrap_or_default();
        match *self {
            Self::HeartbeatMissed => format!("{me} missed its heartbeat"),
            Self::SilenceWaitedOut { allowed } => {
                format!("{me} waited out a silence of {} ms, for pauses or latency spikes", allowed.as_millis())
            }
            Self::Unanswered { probes, timeout } => {
                format!(
                    "{me} sent {} and got no answer within {timeout:.0?}",
                    counted(probes.into(), "probe", "probes")
                )
            }
            Self::PortClosed => format!("its host told {me} that no process has the port"),
            Self::HostAnswered => format!("{HOST_ANSWERED}, so {me} waited for a pause to end"),
            Self::Answered { rtt } => format!("it answered {me} again, within {rtt:.1?}"),
            Self::HelpersAsked { helpers, is_final: false } => format!("{me} asked {} to probe it", members(helpers)),
            Self::HelpersAsked { helpers, is_final: true } => {
                format!("{me} asked {} to probe it once more, before it is declared down", members(helpers))
            }
            Self::HelperReported { sent, answered, control_sent: 0, .. } => {
                format!("{by} got {answered} of {sent} answers from it")
            }
            Self::HelperReported { sent, answered, control_sent, control_answered, .. } => {
                format!(
                    "{by} got {answered} of {sent} answers from it, and {control_answered} of {control_sent} from {me}"
                )
            }
            Self::HelperRefused { .. } => format!("its host told {by} that no process has the port"),
            Self::Cleared { by: Some(_) } => format!("{by} reaches it, so {me} did not report it"),
            Self::Cleared { by: None } => format!("it answered enough probes, so {me} did not report it"),
            Self::Restarted => {
                format!("it answered some probes, so {me} asked all again: a pause looks like lost packets")
            }
            Self::Undecided { reports } => format!("{me} could not decide: {} reported in time", members(reports)),
            Self::FailurePublished { finding, confirmations } => {
                format!("{me} told all members: {}", finding.describe(me, confirmations))
            }
            Self::UpdateApplied { finding, confirmations, .. } => {
                format!("{me} heard: {}", finding.describe(&by, confirmations))
            }
            Self::UpdateDisputed { finding, confirmations, .. } => {
                format!("{me} heard, but did not believe without a probe: {}", finding.describe(&by, confirmations))
            }
            Self::Refuted { .. } => format!("{me} was reported as unreachable, and told all members that it runs"),
            Self::NotRefuted { finding: Finding::Lossy, .. } => {
                format!("{me} was reported for lost packets, and waits until others reach it well")
            }
            Self::NotRefuted { .. } => {
                format!("{me} was reported again just after its return, and waits until it is answered steadily")
            }
            Self::ForgetRequested => format!("an operator declared it gone, and {me} checks that"),
            Self::CutOff => format!("no member answers {me}, so {me} is probably cut off and reports nobody"),
            Self::Reconnected => format!("another member answers {me} again"),
        }
    }
}

fn members(count: usize) -> String {
    counted(count, "member", "members")
}

fn counted(count: usize, one: &str, several: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { several })
}

/// An event in the history, with its time and its subject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HistoryEvent {
    /// When this member noted the event.
    pub at: Time,
    /// The member that the event is about; this member's own id if it was affected itself.
    pub subject: NodeId,
    /// What happened.
    pub observation: Observation,
}

/// The latest events about all members, in order.
#[derive(Default, Debug)]
pub(crate) struct History {
    events: VecDeque<HistoryEvent>,
}

impl History {
    pub(crate) fn add(&mut self, at: Time, subject: NodeId, seen: Observation) {
        if self.events.len() >= HISTORY_MAX {
            self.events.pop_front();
        }
        self.events.push_back(HistoryEvent { at, subject, observation: seen });
    }

    /// The events about one member, in order.
    pub(crate) fn about(&self, subject: NodeId) -> impl Iterator<Item = &HistoryEvent> {
        self.events.iter().filter(move |line| line.subject == subject)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reporting_member_is_named() {
        let seen =
            Observation::HelperReported { by: NodeId(7), sent: 9, answered: 0, control_sent: 4, control_answered: 4 };
        assert_eq!(seen.describe("a", |_| "b".to_owned()), "b got 0 of 9 answers from it, and 4 of 4 from a");
    }

    #[test]
    fn counts_have_a_singular_and_a_plural() {
        let asked = |helpers| Observation::HelpersAsked { helpers, is_final: false }.describe("a", |_| String::new());
        assert_eq!([asked(1), asked(2)], ["a asked 1 member to probe it", "a asked 2 members to probe it"]);
        assert_eq!(Finding::Silent.describe("a", 1), "a and 1 other member probed it and got no answer");
    }

    #[test]
    fn only_the_latest_events_are_kept() {
        let mut story = History::default();
        for n in 0..HISTORY_MAX as u64 + 5 {
            story.add(Time::from_nanos(n), NodeId(n % 2), Observation::CutOff);
        }
        assert_eq!(story.events.len(), HISTORY_MAX);
        assert_eq!(story.about(NodeId(1)).next().map(|line| line.at), Some(Time::from_nanos(5)));
    }
}
