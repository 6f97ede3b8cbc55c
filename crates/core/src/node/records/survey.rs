//! Surveys: asks the other members for their fingerprints, to count how many know the same as this one.

use std::time::Duration;

use crate::effect::{InputError, Outbox};
use crate::membership::NodeId;
use crate::node::Node;
use crate::shared_sort::SharedSort as _;
use crate::sorted_map::SortedMap;
use crate::time::Time;
use crate::wire::Fingerprints;

/// Limit on the members that were asked for their fingerprints and have not answered yet. Further members are asked
/// when these have answered or timed out.
pub const SURVEYED_AT_ONCE: usize = 256;

/// Minimum time before a survey asks the same member again. It is longer for a member with a long round-trip time.
pub const ASK_AGAIN_AFTER: Duration = Duration::from_millis(150);

/// How long after the last survey the answers are kept.
const ANSWERS_KEPT: Duration = Duration::from_secs(10);

/// How many members have the same records as this member and know the same members.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Agreement {
    /// Present members, this one included.
    pub members: usize,
    /// How many members know the same records and members as this one, by their latest answers; this one included.
    pub agreeing: usize,
}

impl Agreement {
    /// The share of the members that know the same as this one, from 0 to 1.
    pub fn share(&self) -> f64 {
        self.agreeing as f64 / self.members as f64
    }
}

/// The latest answers of the other members.
#[derive(Debug)]
pub(super) struct FingerprintSurvey {
    began: Time,
    asked: SortedMap<NodeId, SurveyRequest>,
    /// Counts the answers that differed from the previous one of the same member.
    answer_changes: u64,
    /// The fingerprints over records and over members that each member answered last.
    answers: SortedMap<NodeId, (u64, u64)>,
}

/// When a member was last asked for its fingerprints, and whether it has answered.
#[derive(Debug)]
struct SurveyRequest {
    at: Time,
    has_answered: bool,
}

impl Node {
    /// How many members know the same as this one, by their answers since the last
    /// [`Input::Survey`](crate::effect::Input::Survey).
    pub fn agreement(&self) -> Agreement {
        let members = self.roster.present_len() + 1;
        let agreeing = self.roster.present().filter(|entry| self.agrees(entry.peer.id)).count() + 1;
        Agreement { members, agreeing }
    }

    /// Counts the answers that differed from the previous answer of the same member, or were its first, since
    /// [`Input::Survey`](crate::effect::Input::Survey).
    pub fn survey_changes(&self) -> u64 {
        self.records.survey.as_ref().map_or(0, |survey| survey.answer_changes)
    }

    fn agrees(&self, id: NodeId) -> bool {
        let ours = (self.table.fingerprint(), self.members_fingerprint());
        self.records.survey.as_ref().is_some_and(|survey| survey.answers.get(&id) == Some(&ours))
    }

    /// Asks members for their fingerprints, beginning with those that have never answered. Leaves out members that were
    /// asked a moment ago, and those whose latest answer equals the fingerprints of this one.
    pub(in crate::node) fn begin_survey(&mut self, now: Time, out: &mut Outbox) -> Result<(), InputError> {
        if self.has_left {
            return Err(InputError::HasLeft);
        }
        let new =
            || FingerprintSurvey { began: now, asked: SortedMap::new(), answer_changes: 0, answers: SortedMap::new() };
        self.records.survey.get_or_insert_with(new).began = now;
        let Some(survey) = &self.records.survey else { return Ok(()) };
        let is_due = |id: NodeId| {
            let again = self.detector.links().rtt(id).map_or(ASK_AGAIN_AFTER, |rtt| rtt.timeout(ASK_AGAIN_AFTER));
            survey.asked.get(&id).is_none_or(|asked| now.since(asked.at) >= again)
        };
        let unheard = survey.asked.iter().filter(|(id, asked)| !asked.has_answered && !is_due(**id)).count();
        let open =
            self.roster.present().map(|entry| *entry.peer).filter(|peer| !self.agrees(peer.id) && is_due(peer.id));
        let mut open: Vec<_> = open.map(|peer| (survey.answers.contains_key(&peer.id), peer)).collect();
        open.sort_shared_by_key(|(has_said, peer)| (*has_said, peer.id));
        open.truncate(SURVEYED_AT_ONCE.saturating_sub(unheard));
        for (_, peer) in open {
            if let Some(survey) = &mut self.records.survey {
                survey.asked.insert(peer.id, SurveyRequest { at: now, has_answered: false });
            }
            self.request_fingerprints(&peer, out);
        }
        Ok(())
    }

    pub(in crate::node) fn note_fingerprints(&mut self, from: NodeId, theirs: Fingerprints) {
        if let Some(survey) = &mut self.records.survey {
            let said = (theirs.records, theirs.members);
            survey.answer_changes += u64::from(survey.answers.insert(from, said) != Some(said));
            if let Some(asked) = survey.asked.get_mut(&from) {
                asked.has_answered = true;
            }
        }
    }

    pub(in crate::node) fn end_survey(&mut self, now: Time) {
        self.records.survey.take_if(|survey| now.since(survey.began) > ANSWERS_KEPT);
        let roster = &self.roster;
        if let Some(survey) = &mut self.records.survey {
            survey.answers.retain(|id, _| roster.get(*id).is_some());
            survey.asked.retain(|id, _| roster.get(*id).is_some());
        }
    }
}
