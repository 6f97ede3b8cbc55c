//! `/v2/callers`: the recent callers of a service, and the results of their calls.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::Instant;

use super::V2Api;
use super::json::ok;
use super::types::{
    AgentReadersJson, CallCountJson, CalledInstanceJson, CallersJson, CallsJson, NotRepliedJson, UnownedKeysJson,
    millis,
};
use crate::state::HttpState;
use tidings::internal::{CALLS_WINDOW, CallRow, CallerSurvey, KeyOwners};
use tidings::messaging::AnswerError;
use tidings::select::PickError;
use tidings_agent_runtime::catalog::listing::services_with;
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service};
use tidings_agent_runtime::http::query::QueryString;
use tidings_core::membership::NodeId;
use tidings_core::records::{Instance, Key};

const ROWS_MAX: usize = 200;
const NAMED_CALLERS_MAX: usize = 10;

/// An answer also serves the requests that come this soon after it.
const SHARED_FOR: Duration = Duration::from_secs(1);

/// No number of clients can flood the members with more surveys than this at once.
const SURVEYS_MAX: usize = 8;

/// An answer, with the time at which its survey ended.
type SharedSurvey = Arc<OnceCell<(Instant, CallersJson)>>;

/// The running surveys and the latest answers, by service.
pub(super) struct RecentSurveys {
    by_service: Mutex<BTreeMap<Option<String>, SharedSurvey>>,
    turns: Semaphore,
}

impl Default for RecentSurveys {
    fn default() -> Self {
        Self { by_service: Mutex::default(), turns: Semaphore::new(SURVEYS_MAX) }
    }
}

impl RecentSurveys {
    fn of(&self, service: Option<&str>) -> SharedSurvey {
        let mut all = self.by_service.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, one| one.get().map_or(Arc::strong_count(one) > 1, |(ended, _)| ended.elapsed() < SHARED_FOR));
        Arc::clone(all.entry(service.map(str::to_owned)).or_default())
    }
}

pub(super) async fn callers(State(api): State<V2Api>, query: QueryString) -> Result<Response, ErrorResponse> {
    let service = query.text("service");
    service.map(check_service).transpose()?;
    let ask = async || {
        let _turn = api.recent_surveys.turns.acquire().await;
        let survey = api.http.registry.seam().survey_callers(service).await;
        survey.map(|survey| (Instant::now(), summary(&api.http, service, &survey)))
    };
    Ok(ok(&api.recent_surveys.of(service).get_or_try_init(ask).await?.1))
}

fn summary(http: &HttpState, service: Option<&str>, survey: &CallerSurvey) -> CallersJson {
    let CallerSurvey { reports, missing, .. } = survey;
    let mut rows: Vec<_> =
        reports.iter().flat_map(|(by, report)| report.rows.iter().map(|row| (&by.name, row))).collect();
    rows.sort_by_key(|(caller, row)| (row.rank(), Arc::clone(caller)));
    let mut owners = InstanceOwners::new(http);
    let mut instances = by_instance(survey, &rows, &mut owners);
    let mut agents: Vec<_> = reports
        .iter()
        .filter(|(_, report)| report.lookups > 0 || report.watchers > 0)
        .map(|(by, report)| AgentReadersJson {
            member: Arc::clone(&by.name),
            lookups: report.lookups,
            watchers: report.watchers,
        })
        .collect();
    agents.sort_by_key(|agent| Reverse((agent.lookups, agent.watchers)));
    let has_more = service.is_some() && reports.iter().any(|(_, report)| report.has_more);
    let lacks_calls = rows.iter().any(|(_, row)| !survey.has_all_calls_to(row));
    let is_summary = has_more || lacks_calls || rows.len().max(agents.len()) > ROWS_MAX;
    instances.truncate(ROWS_MAX);
    agents.truncate(ROWS_MAX);
    let calls = rows.iter().take(ROWS_MAX).map(|(caller, row)| CallsJson {
        caller: Arc::clone(caller),
        count: owners.count(row).0,
        ejected: row.is_ejected,
    });
    let not_replied = missing.iter().take(ROWS_MAX).map(|(member, error)| NotRepliedJson {
        member: Arc::clone(&member.name),
        reason: match error {
            AnswerError::NoHandler => "its release does not report calls".to_owned(),
            error => error.to_string(),
        },
    });
    CallersJson {
        window_ms: millis(CALLS_WINDOW),
        members_asked: reports.len() + missing.len(),
        instances,
        calls: calls.collect(),
        agents,
        keys_without_owner: keys_without_owner(http, service),
        not_replied: not_replied.collect(),
        not_replied_count: missing.len(),
        is_summary,
    }
}

fn by_instance(
    survey: &CallerSurvey,
    rows: &[(&Arc<str>, &CallRow)],
    owners: &mut InstanceOwners<'_>,
) -> Vec<CalledInstanceJson> {
    let mut sums = BTreeMap::<_, (CallRow, CalledInstanceJson)>::new();
    for (caller, row) in rows {
        let empty = || (CallRow { calls: 0, failed: 0, ..CallRow::clone(row) }, CalledInstanceJson::default());
        let (sum, json) = sums.entry((&row.service, row.owner, &row.id)).or_insert_with(empty);
        (sum.calls, sum.failed) = (sum.calls.saturating_add(row.calls), sum.failed.saturating_add(row.failed));
        json.callers += 1;
        json.ejected_by += usize::from(row.is_ejected);
        json.ejected_at.extend((row.is_ejected && json.ejected_by <= NAMED_CALLERS_MAX).then(|| Arc::clone(caller)));
    }
    let judged = sums.into_values().map(|(sum, mut json)| {
        json.ejected_at.sort();
        let (count, is_healthy) = owners.count(&sum);
        let is_avoided = is_healthy && json.ejected_by * 2 >= json.callers && survey.has_all_calls_to(&sum);
        let is_troubled = json.ejected_by > 0 || CallRow { is_ejected: false, ..sum.clone() }.is_troubled();
        (sum.rank(), CalledInstanceJson { count, is_avoided, is_troubled, ..json })
    });
    let mut judged: Vec<_> = judged.collect();
    judged.sort_by(|(rank, one), (other_rank, other)| other.is_avoided.cmp(&one.is_avoided).then(rank.cmp(other_rank)));
    judged.into_iter().map(|(_, json)| json).collect()
}

/// The name of the member of each instance, and whether the instance is healthy.
type ListedOwners = BTreeMap<(NodeId, Key), (Arc<str>, bool)>;

/// What the view says about the instances that callers name.
struct InstanceOwners<'a> {
    http: &'a HttpState,
    by_service: BTreeMap<Arc<str>, ListedOwners>,
}

impl<'a> InstanceOwners<'a> {
    const fn new(http: &'a HttpState) -> Self {
        Self { http, by_service: BTreeMap::new() }
    }

    /// A row in the shape of the API, and whether its instance is healthy.
    fn count(&mut self, row: &CallRow) -> (CallCountJson, bool) {
        let listed = self.by_service.entry(Arc::clone(&row.service)).or_insert_with(|| {
            let service = self.http.reader.service(&row.service);
            let all = service.iter().flat_map(|service| service.packed());
            all.map(|one| {
                let judged =
                    (Arc::clone(&one.member.name), one.is_healthy_on_its_machine() && one.instance.has_weight());
                ((one.member.peer.id, one.instance.id().clone()), judged)
            })
            .collect()
        });
        let unlisted =
            || (self.http.registry.seam().name_of(row.owner).unwrap_or_else(|| row.owner.to_string().into()), false);
        let (member, is_healthy) = listed.get(&(row.owner, row.id.clone())).cloned().unwrap_or_else(unlisted);
        let (service, instance) = (Arc::clone(&row.service), row.id.as_str().to_owned());
        let member_id = row.owner.to_string();
        (CallCountJson { service, instance, member, member_id, calls: row.calls, failed: row.failed }, is_healthy)
    }
}

fn keys_without_owner(http: &HttpState, service: Option<&str>) -> Vec<UnownedKeysJson> {
    let sharded = match service {
        Some(name) => Vec::from_iter(http.reader.peek(name)),
        None => services_with(&http.reader, |one| one.instance.has_meta(Instance::WORKER)),
    };
    let trouble = sharded.iter().filter_map(|service| {
        let reason = match KeyOwners::trouble_of(service)? {
            PickError::NoMajority { workers, .. } => {
                format!("more than half of its {workers} workers must reach each other")
            }
            _ => "a worker is silent, and the others wait for it during their grace".to_owned(),
        };
        Some(UnownedKeysJson { service: Arc::clone(service.name()), reason })
    });
    trouble.take(ROWS_MAX).collect()
}
