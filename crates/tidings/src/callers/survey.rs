//! Asks all members about their calls.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::report::{CALLERS_TOPIC, CallRow, CallerReport, CallersQuestion};
use crate::messaging::{AnswerError, MessagingError};
use crate::registry::seam::AgentSeam;
use crate::select::key_hash;
use tidings_core::membership::{Member, MemberState};
use tidings_core::shared_sort::SharedSort as _;

/// How long the members are waited for in each of the two rounds, and how much longer for each one. A member sends at
/// twice that pace.
const ANSWER_WAIT: Duration = Duration::from_millis(1_500);
const WAIT_PER_MEMBER: Duration = Duration::from_micros(500);

/// The most members that a survey asks.
pub const ASKED_MAX: usize = 8_000;

/// The bytes of all answers together. Each member may still fill one datagram.
const ALL_ANSWERS_BYTES: usize = 1 << 20;
const ANSWER_BYTES_MIN: usize = 1_000;

/// The most troubled instances about which the second round asks. They must fit into one query.
const SECOND_ROUND_MAX: usize = 64;

/// The answers of all members.
#[derive(Default, Debug)]
pub struct CallerSurvey {
    /// What the members have said.
    pub reports: Vec<(Arc<Member>, CallerReport)>,
    /// The members that have not replied.
    pub missing: Vec<(Arc<Member>, AnswerError)>,
    /// The members that are down, and have no successor. They may have made calls within the window.
    pub down: Vec<Arc<Member>>,
    /// How many members are not in the sample.
    pub not_asked: usize,
    /// The marks of the instances whose calls are all known; `None` if no member has left any out.
    completed: Option<Vec<u32>>,
}

impl CallerSurvey {
    /// The marks for the second round. Services take turns, each with the instances that trouble the most callers.
    fn most_troubled(&self) -> Vec<u32> {
        let mut by_service = BTreeMap::<_, BTreeMap<_, usize>>::new();
        for row in self.reports.iter().flat_map(|(_, report)| &report.rows).filter(|row| row.is_troubled()) {
            *by_service.entry(&row.service).or_default().entry(row.mark()).or_default() += 1;
        }
        let in_turns = by_service.into_values().flat_map(|callers| {
            let worst_first: BTreeSet<_> = callers.into_iter().map(|(mark, count)| (Reverse(count), mark)).collect();
            worst_first.into_iter().enumerate()
        });
        in_turns.collect::<BTreeSet<_>>().into_iter().map(|(_, (_, mark))| mark).take(SECOND_ROUND_MAX).collect()
    }

    /// Whether the reports have the good calls to the instance of this row too.
    pub fn has_all_calls_to(&self, row: &CallRow) -> bool {
        self.completed.as_ref().is_none_or(|marks| marks.contains(&row.mark()))
    }
}

fn wait_for(members: usize) -> Duration {
    ANSWER_WAIT + WAIT_PER_MEMBER * members as u32
}

impl AgentSeam<'_> {
    /// Asks the members about their calls to a service, or without one about the instances that trouble any. Of more
    /// than `asked_max` members it asks a sample, which stays the same while the members do.
    ///
    /// # Errors
    /// The query cannot be sent, for example because the policy does not allow its topic.
    pub async fn survey_callers(self, service: Option<&str>, asked_max: usize) -> Result<CallerSurvey, MessagingError> {
        let members = self.members();
        let mut asked: Vec<_> = members.iter().filter(|member| member.state.is_present()).collect();
        let names: BTreeSet<_> = asked.iter().map(|member| &member.name).collect();
        let down = members.iter().filter(|member| member.state == MemberState::Down && !names.contains(&member.name));
        let not_asked = asked.len().saturating_sub(asked_max);
        let mut survey = CallerSurvey { down: down.cloned().collect(), not_asked, ..CallerSurvey::default() };
        asked.sort_shared_by_key(|member| key_hash(member.name.as_bytes()));
        asked.truncate(asked_max);
        let bytes_max = (ALL_ANSWERS_BYTES / asked.len().max(1)).max(ANSWER_BYTES_MIN);
        let mut question = CallersQuestion { service: service.map(Arc::from), instances: Vec::new(), bytes_max };
        let query = self.query_json(CALLERS_TOPIC, &question).with_timeout(wait_for(asked.len()));
        let query = asked.iter().filter(|_| not_asked > 0).fold(query, |query, member| query.to_member(&member.name));
        for answer in query.await?.all().await {
            match answer.json() {
                Ok(report) => survey.reports.push((answer.member, report)),
                Err(error) => survey.missing.push((answer.member, error)),
            }
        }
        survey.completed = survey.reports.iter().any(|(_, report)| report.has_more).then(Vec::new);
        question.instances = survey.most_troubled();
        if !question.instances.is_empty() && survey.completed.is_some() {
            self.complete(&mut survey, &question).await;
        }
        Ok(survey)
    }

    /// Members leave out their good calls first. But these tell a broken instance from a broken caller.
    async fn complete(self, survey: &mut CallerSurvey, question: &CallersQuestion) {
        let with_more = survey.reports.iter().filter(|(_, report)| report.has_more);
        let query = self.query_json(CALLERS_TOPIC, question).with_timeout(wait_for(with_more.clone().count()));
        // This fails if one of them has just left. The first round stands then.
        let Ok(mut answers) = with_more.fold(query, |query, (member, _)| query.to_member(&member.name)).await else {
            return;
        };
        survey.completed = Some(question.instances.clone());
        survey.reports.sort_shared_by_key(|(member, _)| member.peer.id);
        while let Some(answer) = answers.next().await {
            let place = survey.reports.binary_search_by_key(&answer.member.peer.id, |(member, _)| member.peer.id);
            let (Ok(place), Ok(CallerReport { rows: mut added, .. })) = (place, answer.json()) else { continue };
            let rows = &mut survey.reports[place].1.rows;
            added.retain(|new| !rows.iter().any(|row| (row.owner, &row.id) == (new.owner, &new.id)));
            rows.append(&mut added);
        }
    }
}
