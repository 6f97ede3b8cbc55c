//! `/v2/callers`: the recent callers of a service, and the results of their calls.

mod findings;
mod owners;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::Instant;

use self::findings::{CallerRow, findings, group_by, names};
use self::owners::InstanceOwners;
use super::V2Api;
use super::json::ok;
use super::types::{
    AgentReadersJson, CallCountJson, CallFindingJson, CallMissesJson, CalledInstanceJson, CallersJson, CallsJson,
    NotRepliedJson, ScopeLookupsJson, UnownedKeysJson, millis,
};
use crate::state::HttpState;
use tidings::internal::{ASKED_MAX, CallerReport, CallerSurvey, KeyOwners, ScopeLookups};
use tidings::messaging::AnswerError;
use tidings::select::PickError;
use tidings_agent_runtime::catalog::listing::services_with;
use tidings_agent_runtime::http::error_response::{ErrorResponse, check_service};
use tidings_agent_runtime::http::query::QueryString;
use tidings_core::records::Instance;
use tidings_core::view::CALLS_WINDOW;

const ROWS_MAX: usize = 200;
const NAMED_CALLERS_MAX: usize = 10;

/// An answer also serves the requests that come this soon after it.
const SHARED_FOR: Duration = Duration::from_secs(1);

/// No number of clients can flood the members with more surveys than this at once.
const SURVEYS_MAX: usize = 8;

/// An answer, with the time at which its survey ended.
type SharedSurvey = Arc<OnceCell<(Instant, CallersJson)>>;

/// The running surveys and the latest answers, by service and size of the sample.
pub(super) struct RecentSurveys {
    by_service: Mutex<BTreeMap<(Option<String>, usize), SharedSurvey>>,
    turns: Semaphore,
}

impl Default for RecentSurveys {
    fn default() -> Self {
        Self { by_service: Mutex::default(), turns: Semaphore::new(SURVEYS_MAX) }
    }
}

impl RecentSurveys {
    fn shared(&self, service: Option<&str>, sample: usize) -> SharedSurvey {
        let mut all = self.by_service.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, one| one.get().map_or(Arc::strong_count(one) > 1, |(ended, _)| ended.elapsed() < SHARED_FOR));
        Arc::clone(all.entry((service.map(str::to_owned), sample)).or_default())
    }
}

pub(super) async fn callers(State(api): State<V2Api>, query: QueryString) -> Result<Response, ErrorResponse> {
    let service = query.text("service");
    service.map(check_service).transpose()?;
    let sample = query.text("sample").map_or(Ok(ASKED_MAX), |text| {
        let wrong = || ErrorResponse::bad_request(format!("sample must be 1 to {ASKED_MAX}, not {text:?}"));
        text.parse().ok().filter(|count| (1..=ASKED_MAX).contains(count)).ok_or_else(wrong)
    })?;
    let ask = async || {
        // Large surveys take turns, or their questions would time out before they are sent.
        let turns = (sample.min(api.http.reader.members().len()) * SURVEYS_MAX).div_ceil(ASKED_MAX);
        let _turns = api.recent_surveys.turns.acquire_many(turns.max(1) as u32).await;
        let survey = api.http.registry.seam().survey_callers(service, sample).await;
        survey.map(|survey| (Instant::now(), summary(&api.http, service, &survey)))
    };
    Ok(ok(&api.recent_surveys.shared(service, sample).get_or_try_init(ask).await?.1))
}

fn summary(http: &HttpState, service: Option<&str>, survey: &CallerSurvey) -> CallersJson {
    let reports = &survey.reports;
    let mut rows: Vec<_> =
        reports.iter().flat_map(|(by, report)| report.rows.iter().map(|row| (&by.name, row))).collect();
    rows.sort_by_key(|(caller, row)| (row.rank(), Arc::clone(caller)));
    let (mut owners, mut misses, mut not_replied) = (InstanceOwners::new(http), misses(survey), not_replied(survey));
    let mut findings = findings(survey, &rows, &misses, &mut owners);
    let mut instances = by_instance(&rows, &findings, &mut owners);
    let readers = reports.iter().filter(|(_, report)| report.lookups > 0 || report.watchers > 0);
    let mut agents: Vec<_> = readers.map(|(by, report)| agent_readers(&by.name, report)).collect();
    agents.sort_by_key(|agent| Reverse((agent.lookups, agent.watchers)));
    let has_more = service.is_some() && reports.iter().any(|(_, report)| report.has_more);
    let lacks_calls = rows.iter().any(|(_, row)| !survey.has_all_calls_to(row));
    let is_summary = has_more || lacks_calls || rows.len().max(agents.len()).max(misses.len()) > ROWS_MAX;
    let (not_replied_count, members_asked) = (not_replied.len(), reports.len() + not_replied.len());
    let lacks = what_lacks(&not_replied, members_asked, survey.not_asked);
    findings.truncate(ROWS_MAX);
    instances.truncate(ROWS_MAX);
    misses.truncate(ROWS_MAX);
    agents.truncate(ROWS_MAX);
    not_replied.truncate(ROWS_MAX);
    let calls = rows.iter().take(ROWS_MAX).map(|(caller, row)| CallsJson {
        caller: Arc::clone(caller),
        count: owners.count([*row]),
        ejected: row.is_ejected,
    });
    CallersJson {
        window_ms: millis(CALLS_WINDOW),
        members_asked,
        members_not_asked: survey.not_asked,
        findings,
        lacks,
        instances,
        calls: calls.collect(),
        misses,
        agents,
        keys_without_owner: keys_without_owner(http, service),
        not_replied,
        not_replied_count,
        is_summary,
    }
}

fn agent_readers(member: &Arc<str>, report: &CallerReport) -> AgentReadersJson {
    let scopes = report.scopes.iter().cloned();
    let scopes =
        scopes.map(|ScopeLookups { namespace, group, lookups }| ScopeLookupsJson { namespace, group, lookups });
    let (lookups, watchers) = (report.lookups, report.watchers);
    AgentReadersJson { member: Arc::clone(member), lookups, scopes: scopes.collect(), watchers }
}

fn by_instance(
    rows: &[CallerRow<'_>],
    findings: &[CallFindingJson],
    owners: &mut InstanceOwners<'_>,
) -> Vec<CalledInstanceJson> {
    let named: BTreeMap<_, _> =
        findings.iter().filter_map(|one| Some(((one.member_id.as_ref()?, one.instance.as_ref()?), one))).collect();
    let sums = group_by(rows, |(_, row)| (&row.service, row.owner, &row.id)).into_values().map(|rows| {
        let count = owners.count(rows.iter().map(|(_, row)| *row));
        let mut ejected_at: Vec<_> =
            rows.iter().filter(|(_, row)| row.is_ejected).map(|(by, _)| Arc::clone(by)).collect();
        ejected_at.sort();
        let ejected_by = ejected_at.len();
        ejected_at.truncate(NAMED_CALLERS_MAX);
        let finding = named.get(&(&count.member_id, &count.instance));
        let (is_avoided, is_troubled) = (finding.is_some_and(|one| one.is_grave), finding.is_some());
        CalledInstanceJson { count, callers: rows.len(), ejected_by, ejected_at, is_avoided, is_troubled }
    });
    let mut sums: Vec<_> = sums.collect();
    sums.sort_by_key(|one| {
        let CallCountJson { calls, failed, .. } = one.count;
        Reverse((one.is_avoided, one.is_troubled, failed.saturating_mul(1_000) / calls.max(1), calls))
    });
    sums
}

/// The members that have not replied, and those that are down.
fn not_replied(survey: &CallerSurvey) -> Vec<NotRepliedJson> {
    let silent = survey.missing.iter().map(|(member, error)| match error {
        AnswerError::NoHandler => (member, "its release does not report calls".to_owned()),
        error => (member, error.to_string()),
    });
    let all = silent.chain(survey.down.iter().map(|member| (member, "it is down".to_owned())));
    all.map(|(member, reason)| NotRepliedJson { member: Arc::clone(&member.name), reason }).collect()
}

fn what_lacks(not_replied: &[NotRepliedJson], asked: usize, not_asked: usize) -> Option<String> {
    let by_reason = group_by(not_replied, |one| &one.reason).into_iter();
    let by_reason: Vec<_> =
        by_reason.map(|(why, some)| format!("{} (reason: {why})", names(some.iter().map(|one| &one.member)))).collect();
    let silent = (!not_replied.is_empty())
        .then(|| format!("{} of {asked} members did not reply: {}", not_replied.len(), by_reason.join("; ")));
    let sample = (not_asked > 0).then(|| format!("this is a sample: {not_asked} members were not asked"));
    silent.into_iter().chain(sample).reduce(|first, second| format!("{first}; {second}"))
}

fn misses(survey: &CallerSurvey) -> Vec<CallMissesJson> {
    let all = survey.reports.iter().flat_map(|(by, report)| report.misses.iter().map(move |misses| (by, misses)));
    let all = all.map(|(by, misses)| CallMissesJson {
        caller: Arc::clone(&by.name),
        service: misses.service.clone(),
        selector: misses.selector.clone(),
        count: misses.count,
        last_ago_ms: misses.ago_s.saturating_mul(1_000),
    });
    let mut all: Vec<_> = all.collect();
    all.sort_by_key(|one| (one.last_ago_ms, Reverse(one.count)));
    all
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
