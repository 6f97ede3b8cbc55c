//! Explains in words why a member is in its state. Only the member that reported it has seen the evidence, so the story
//! is fetched from there.

use std::collections::VecDeque;
use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::Semaphore;

use super::check_failures::CheckFailures;
use super::operator::AuditLog;
use crate::net::streams::Streams;
use tidings_core::detector::Rtt;
use tidings_core::effect::StreamFailure;
use tidings_core::membership::history::{HOST_ANSWERED, HistoryEvent, Observation};
use tidings_core::membership::status_update::{Finding, MemberStatus};
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::node::Node;
use tidings_core::shared_sort::SharedSort as _;
use tidings_core::sorted_map::SortedMap;
use tidings_core::time::Time;
use tidings_core::view::Members;
use tidings_core::wire::{Story, StoryStep, StorySubject};

/// How long a member waits for the story of another: a handshake and a request between continents.
const STORY_WAIT: Duration = Duration::from_secs(1);

/// Maximum number of stories that are fetched at a time, so that curious clients leave streams for the protocol.
const STORIES_AT_ONCE: usize = 4;

/// What is wrong with a member that was reported.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum MemberFault {
    /// Its process stands still: its host accepted a connection, but it gave no answer.
    Paused,
    /// Neither it nor its host answered. The host is off, or the network to it is cut.
    Silent,
    /// Its process has ended: its host said that the port is closed.
    Ended,
    /// It answered only a few probes.
    Lossy,
    /// An operator has removed it.
    Removed,
}

impl MemberFault {
    /// The fault as a word, the same in every output.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Paused => "paused",
            Self::Silent => "silent",
            Self::Ended => "ended",
            Self::Lossy => "lossy",
            Self::Removed => "removed",
        }
    }

    /// `None` if the finding alone does not say.
    const fn of(finding: Finding) -> Option<Self> {
        match finding {
            Finding::Refused => Some(Self::Ended),
            Finding::Lossy => Some(Self::Lossy),
            Finding::Forgotten => Some(Self::Removed),
            Finding::Clear | Finding::Silent | Finding::Down => None,
        }
    }
}

/// Why a member is believed to be in its current state.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Explanation {
    /// The explained member, as the view shows it.
    pub member: Arc<Member>,
    /// The last status update about the explained member that the local member has accepted.
    pub standing: MemberStatus,
    /// The name of the member that published this update; its id if the name is unknown.
    pub published_by: String,
    /// The round-trip time from the local member to the explained one, if it was probed.
    pub rtt: Option<Rtt>,
    /// How long the explained member has stalled recently, by its own measurement.
    pub stall_figure: Duration,
    /// How long the local member waits out a silence of the explained member's machine.
    pub allowed_pause: Duration,
    /// Why the member is not reachable, in one sentence; `None` if it is.
    pub reason: Option<String>,
    /// What is wrong with the member; `None` if it was not reported, or if no story tells.
    pub fault: Option<MemberFault>,
    /// What the member [`told_by`](Self::told_by) has seen.
    pub story: Story,
    /// The name of the member that reported the explained one, or else of the local member.
    pub told_by: String,
    /// Why the story of the member that reported it is missing.
    pub missing: Option<MissingStory>,
    /// The other member that has the evidence, and its name.
    pub(crate) reporter: Option<(NodeId, String)>,
    /// Whether the report says only that the member gave no answer.
    is_reported_silent: bool,
    are_hosts_probed: bool,
}

impl Explanation {
    /// What the local member itself knows about the member `id`.
    pub(crate) fn local(
        node: &Node,
        members: &Members,
        departed: &VecDeque<Arc<Member>>,
        now: Time,
        id: NodeId,
    ) -> Option<Self> {
        let find = |id| members.iter().find(|member| member.peer.id == id);
        let name = |id: NodeId| {
            let known = find(id).or_else(|| departed.iter().find(|member| member.peer.id == id));
            known.map_or_else(|| id.to_string(), |member| member.name.to_string())
        };
        let author = |id: NodeId| match node.certificate_of(id) {
            Some(certified) => format!("{} ({})", name(id), certified.identity),
            // A report without a valid signature has this author.
            None if id == NodeId(0) => "an unknown member".to_owned(),
            None => name(id),
        };
        let (member, me) = (Arc::clone(find(id)?), node.peer().id);
        let (standing, rtt) =
            node.reachability(id).map_or((node.own_status(), None), |known| (known.status, known.rtt));
        let (history, told_by): (Vec<_>, _) = (node.history(id).copied().collect(), name(me));
        let heard_at = member.last_heard.last();
        let step = |event: &HistoryEvent| {
            let is_pause_over = event.observation == Observation::HostAnswered && heard_at > Some(event.at);
            let earlier = if is_pause_over { "in an earlier pause, " } else { "" };
            StoryStep {
                ago_ms: now.since(event.at).as_millis() as u64,
                what: format!("{earlier}{}", event.observation.describe(&told_by, author)),
            }
        };
        let report = standing.finding.is_failure().then(|| first_report(standing, &history, me));
        let reason = match (report, member.state) {
            (Some(report), _) => Some(report.finding.describe(&author(report.by), report.confirmations)),
            (None, MemberState::Reachable) => None,
            (None, MemberState::Left) => Some("it has left the cluster".to_owned()),
            (None, _) => Some(format!("{told_by} gets no answer from it; no other member has confirmed that")),
        };
        let confirmed_by = report.into_iter().flat_map(|report| confirmations(report.finding, &history));
        let story =
            Story { steps: last_reports(&history).map(step).collect(), confirmed_by: confirmed_by.map(name).collect() };
        let reporter = report.filter(|report| report.by != me).map(|report| (report.by, name(report.by)));
        let published_by = name(standing.by);
        let pause = node.pause_allowance(id).unwrap_or_default();
        Some(Self {
            member,
            standing,
            published_by,
            rtt,
            stall_figure: pause.measured,
            allowed_pause: pause.allowed,
            reason,
            fault: report.and_then(|report| MemberFault::of(report.finding)),
            story,
            told_by,
            missing: None,
            reporter,
            is_reported_silent: report.is_some_and(|report| report.finding == Finding::Silent),
            are_hosts_probed: false,
        })
    }

    /// Says that the members of this cluster probe the host of a silent member. Otherwise no story can tell a pause.
    pub(crate) fn with_host_probes(mut self) -> Self {
        self.are_hosts_probed = true;
        if self.reporter.is_none() {
            self.name_silence();
        }
        self
    }

    /// Replaces the local story by that of the member that made the report.
    pub(crate) fn take_story(&mut self, story: Story, told_by: String) {
        (self.story, self.told_by) = (story, told_by);
        self.name_silence();
    }

    /// Tells a paused process from a silent host. No status update says which it is, so the story must.
    fn name_silence(&mut self) {
        if !(self.is_reported_silent && self.are_hosts_probed) {
            return;
        }
        let (fault, words) = match self.story.steps.iter().any(|step| step.what.starts_with(HOST_ANSWERED)) {
            true => (MemberFault::Paused, "its process is paused, and its host runs"),
            false => (MemberFault::Silent, "its host is silent or cut off"),
        };
        self.fault = Some(fault);
        self.reason = self.reason.take().map(|reason| format!("{words}; {reason}"));
    }
}

/// The history without the reports that the same helper has replaced in the same round.
fn last_reports(history: &[HistoryEvent]) -> impl Iterator<Item = &HistoryEvent> {
    let mut reported = Vec::new();
    let is_last = |event: &&HistoryEvent| {
        let by = match event.observation {
            Observation::HelperReported { by, .. } | Observation::HelperRefused { by } => Some(by),
            Observation::PortClosed => None,
            _ => {
                reported.clear();
                return true;
            }
        };
        let is_new = !reported.contains(&by);
        reported.extend(is_new.then_some(by));
        is_new
    };
    history.iter().rev().filter(is_last).collect::<Vec<_>>().into_iter().rev()
}

/// The report that made a member unreachable. The later one that declares it down does not say why.
fn first_report(mut status: MemberStatus, history: &[HistoryEvent], me: NodeId) -> MemberStatus {
    let mut reports = history.iter().rev().filter_map(|event| match event.observation {
        Observation::FailurePublished { finding, confirmations } => Some((finding, me, confirmations)),
        Observation::UpdateApplied { finding, by, confirmations, .. } => Some((finding, by, confirmations)),
        _ => None,
    });
    if status.finding == Finding::Down
        && let Some(report) = reports.find(|report| report.0 != Finding::Down).filter(|report| report.0.is_failure())
    {
        (status.finding, status.by, status.confirmations) = report;
    }
    status
}

/// The helpers that confirmed the last suspicion of the local member.
fn confirmations(finding: Finding, history: &[HistoryEvent]) -> Vec<NodeId> {
    // Only the last report of each helper counts.
    let mut agrees = SortedMap::new();
    for event in history {
        match event.observation {
            Observation::HelpersAsked { .. } | Observation::Restarted => agrees.clear(),
            Observation::HelperRefused { by } => drop(agrees.insert(by, true)),
            Observation::HelperReported { by, sent, answered, .. } => {
                agrees.insert(by, answered == 0 || (finding == Finding::Lossy && answered < sent));
            }
            _ => {}
        }
    }
    agrees.into_iter().filter_map(|(by, agrees)| agrees.then_some(by)).collect()
}

/// Why another member did not tell its story. Each variant has the name of that member.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MissingStory {
    /// The member is unreachable, down, or has left.
    #[error("{0} has the details, but is gone or cannot be reached")]
    Gone(String),
    /// The member did not answer in time.
    #[error("{0} has the details, but did not answer within {STORY_WAIT:?}")]
    NoAnswer(String),
    /// The member answered without a story.
    #[error("{0} returned no details: it is busy, or no longer has them")]
    Unknown(String),
}

type InstanceStory = dyn Fn(&str) -> Story + Send + Sync;

/// Fetches the stories of other members, and has those of the local member's instances.
pub(crate) struct Stories {
    permits: Semaphore,
    /// Set by an agent, which knows the checks of its instances.
    pub(crate) of_instances: OnceLock<Box<InstanceStory>>,
    pub(crate) audit_log: AuditLog,
    pub(super) check_failures: CheckFailures,
}

impl Stories {
    pub(crate) fn new() -> Self {
        Self {
            permits: Semaphore::new(STORIES_AT_ONCE),
            of_instances: OnceLock::new(),
            audit_log: AuditLog::default(),
            check_failures: CheckFailures::default(),
        }
    }

    pub(crate) fn of_instance(&self, id: &str) -> Story {
        let mut story = self.of_instances.get().map(|tell| tell(id)).unwrap_or_default();
        story.steps.extend(self.check_failures.steps_of(id));
        story.steps.extend(self.audit_log.steps_of(id));
        story.steps.sort_shared_by_key(|step| std::cmp::Reverse(step.ago_ms));
        story
    }

    pub(crate) async fn fetch(
        &self,
        streams: &Streams,
        from: &Member,
        subject: &StorySubject,
    ) -> Result<Story, MissingStory> {
        let name = from.name.to_string();
        if from.state != MemberState::Reachable {
            return Err(MissingStory::Gone(name));
        }
        let ask = async {
            let _permit = self.permits.acquire().await;
            streams.ask(from.peer.addr, subject.encode()).await
        };
        match tokio::time::timeout(STORY_WAIT, ask).await {
            Ok(Ok(bytes)) => Story::decode(&bytes).map_err(|_| MissingStory::Unknown(name)),
            Ok(Err(StreamFailure::Refused)) => Err(MissingStory::Unknown(name)),
            _ => Err(MissingStory::NoAnswer(name)),
        }
    }
}

impl fmt::Debug for Stories {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stories").finish_non_exhaustive()
    }
}
