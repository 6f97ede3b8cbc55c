//! Asks all members about their calls.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::report::{CALLERS_TOPIC, CallRow, CallerReport, CallersQuestion};
use crate::messaging::{AnswerError, MessagingError};
use crate::registry::seam::AgentSeam;
use tidings_core::membership::Member;
use tidings_core::shared_sort::SharedSort as _;

/// How long the members are waited for in each of the two rounds.
const ANSWER_WAIT: Duration = Duration::from_millis(1_500);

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
    /// The marks of the instances whose calls are all known; `None` if no member has left any out.
    completed: Option<Vec<u32>>,
}

impl CallerSurvey {
    /// Whether the reports have the good calls to the instance of this row too.
    pub fn has_all_calls_to(&self, row: &CallRow) -> bool {
        self.completed.as_ref().is_none_or(|marks| marks.contains(&row.mark()))
    }
}

impl AgentSeam<'_> {
    /// Asks all members about their calls to a service, or without one about the instances that trouble any.
    ///
    /// # Errors
    /// The query cannot be sent, for example because the policy does not allow its topic.
    pub async fn survey_callers(self, service: Option<&str>) -> Result<CallerSurvey, MessagingError> {
        let bytes_max = (ALL_ANSWERS_BYTES / self.members().len().max(1)).max(ANSWER_BYTES_MIN);
        let mut question = CallersQuestion { service: service.map(Arc::from), instances: Vec::new(), bytes_max };
        let mut survey = CallerSurvey::default();
        for answer in self.query_json(CALLERS_TOPIC, &question).with_timeout(ANSWER_WAIT).await?.all().await {
            match answer.json() {
                Ok(report) => survey.reports.push((answer.member, report)),
                Err(error) => survey.missing.push((answer.member, error)),
            }
        }
        survey.completed = survey.reports.iter().any(|(_, report)| report.has_more).then(Vec::new);
        let troubled = survey.reports.iter().flat_map(|(_, report)| &report.rows).filter(|row| row.is_troubled());
        question.instances.extend(troubled.map(CallRow::mark).collect::<BTreeSet<_>>().iter().take(SECOND_ROUND_MAX));
        if !question.instances.is_empty() && survey.completed.is_some() {
            self.complete(&mut survey, &question).await;
        }
        Ok(survey)
    }

    /// Members leave out their good calls first. But these tell a broken instance from a broken caller.
    async fn complete(self, survey: &mut CallerSurvey, question: &CallersQuestion) {
        let with_more = survey.reports.iter().filter(|(_, report)| report.has_more);
        let query = self.query_json(CALLERS_TOPIC, question).with_timeout(ANSWER_WAIT);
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
