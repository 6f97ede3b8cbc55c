//! The verdict on the calls to each service. Each caller has compared the instances; this compares the callers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::owners::InstanceOwners;
use crate::v2::types::{CallFindingJson, CallMissesJson};
use tidings::internal::{CallRow, CallerSurvey, FailureKind, SLOW};
use tidings_core::view::NO_INSTANCE;

/// Fewer bad calls are chance, unless they have caused an ejection.
const BAD_CALLS_MIN: u64 = 3;

/// A caller tries a slow instance only about once a minute.
const SLOW_CALLS_MIN: u64 = 2;

/// Misses are a finding for this long after the last.
const MISSED_WITHIN_MS: u64 = 30_000;

/// The most members that a sentence names.
const NAMED_MAX: usize = 5;

/// The name of a caller, and its calls to one instance.
pub(super) type CallerRow<'a> = (&'a Arc<str>, &'a CallRow);

/// The gravest first. Only healthy instances count: the registry itself says what is wrong with the others.
pub(super) fn findings(
    survey: &CallerSurvey,
    rows: &[CallerRow<'_>],
    misses: &[CallMissesJson],
    owners: &mut InstanceOwners<'_>,
) -> Vec<CallFindingJson> {
    let is_present = |(_, row): &CallerRow<'_>| (row.is_troubled() || !row.is_idle) && owners.look_up(row).1;
    let rows: Vec<_> = rows.iter().copied().filter(is_present).collect();
    let mut found = Vec::new();
    for rows in group_by(&rows, |(_, row)| &row.service).into_values() {
        let fails_everywhere = |(_, row): &CallerRow<'_>| row.trouble.as_ref().is_some_and(|it| it.are_alike);
        let everywhere: Vec<_> = rows.iter().copied().copied().filter(fails_everywhere).collect();
        // These callers cannot tell one instance from another.
        let blind = callers(&everywhere);
        let rows: Vec<_> = rows.into_iter().copied().filter(|(caller, _)| !blind.contains(caller)).collect();
        found.extend(about_service(survey, everywhere, &rows, owners));
        let is_sole_trouble = rows.iter().filter(|(_, row)| row.is_troubled()).count() == 1;
        let by_instance = group_by(&rows, |(_, row)| (row.owner, &row.id)).into_values();
        found.extend(by_instance.filter_map(|rows| about_instance(survey, &rows, is_sole_trouble, owners)));
    }
    let recent = misses.iter().filter(|one| one.last_ago_ms < MISSED_WITHIN_MS);
    let by_selector = group_by(recent, |one| (&one.service, &one.selector)).into_values();
    found.extend(by_selector.filter_map(|misses| about_selector(&misses)));
    found.sort_by_key(|one| Reverse(one.is_grave));
    found
}

/// `troubled` are the rows of the callers that fail at most instances, and `others` those of the other callers.
fn about_service(
    survey: &CallerSurvey,
    mut troubled: Vec<CallerRow<'_>>,
    others: &[CallerRow<'_>],
    owners: &InstanceOwners<'_>,
) -> Option<CallFindingJson> {
    let first = troubled.first()?.1;
    let instances: BTreeSet<_> = troubled.iter().map(|(_, row)| (row.owner, &row.id)).collect();
    let witnesses: Vec<_> =
        others.iter().copied().filter(|(_, row)| instances.contains(&(row.owner, &row.id))).collect();
    let (failing, sound) = (callers(&troubled).len(), callers(&witnesses).len());
    let is_for_most = failing > sound && troubled.iter().any(|(_, row)| survey.has_all_calls_to(row));
    if !is_for_most {
        let by_caller = group_by(troubled, |(caller, _)| *caller).into_values();
        troubled = by_caller.filter(|rows| is_beyond_chance(rows, 2 * BAD_CALLS_MIN)).flatten().collect();
    }
    let cause = cause(&troubled).filter(|_| is_beyond_chance(&troubled, BAD_CALLS_MIN))?;
    let (by, service) = (callers(&troubled), Arc::clone(&first.service));
    let which = format!("{} of {} instances of {service}", instances.len(), owners.count_healthy(&service));
    let (share, why, by) = (share(by.len(), failing + sound), words(cause), names(by));
    let (subject, text) = match is_for_most || failed_share(&witnesses) * 3.0 > failed_share(&troubled) {
        true => ("service", format!("{which} fail alike: {why} ({share}: {by})")),
        false => ("caller", format!("calls from {by} fail at {which}: {why} ({share})")),
    };
    // Timeouts everywhere may also be long polls, or picks without a report.
    let is_grave = is_for_most && cause != FailureKind::TimedOut.label();
    let (subject, cause) = (subject.to_owned(), cause.to_owned());
    Some(CallFindingJson { subject, cause, is_grave, service, text, ..CallFindingJson::default() })
}

fn failed_share(rows: &[CallerRow<'_>]) -> f64 {
    let sum = |part: fn(&CallRow) -> u64| rows.iter().map(|(_, row)| part(row) as f64).sum::<f64>();
    sum(|row| row.failed) / sum(|row| row.calls).max(1.0)
}

fn about_instance(
    survey: &CallerSurvey,
    rows: &[&CallerRow<'_>],
    is_sole_trouble: bool,
    owners: &mut InstanceOwners<'_>,
) -> Option<CallFindingJson> {
    let mut troubled: Vec<_> = rows.iter().copied().copied().filter(|(_, row)| row.is_troubled()).collect();
    let row = troubled.first()?.1;
    // A member of 0.2.0 measures no latency.
    let is_slow = cause(&troubled) == Some(SLOW);
    let voters = rows.iter().filter(|(_, row)| !is_slow || row.micros.is_some() || row.is_troubled()).count();
    let is_for_most = troubled.len() * 2 > voters && survey.has_all_calls_to(row);
    // After one timeout, a caller avoids the instance for a minute. So a cut link has no more evidence than that.
    let is_cut = is_sole_trouble && voters > 1 && row.trouble.as_ref().is_some_and(|it| it.times_out_alone);
    let bad_calls_min = if is_slow { SLOW_CALLS_MIN } else { BAD_CALLS_MIN };
    // Among many callers, a few single failures are chance too.
    troubled.retain(|one| is_for_most || is_cut || is_beyond_chance(&[*one], bad_calls_min));
    let cause = cause(&troubled).filter(|_| is_cut || is_beyond_chance(&troubled, bad_calls_min))?;
    let slow = troubled.iter().filter_map(|(_, row)| row.trouble.as_ref()).find(|it| it.cause == SLOW && cause == SLOW);
    let (verb, why) = match slow.map(|it| it.micros.map(|micros| f64::from(micros) / 1e3)) {
        Some([own, usual]) => ("is slow", format!("{own:.0} ms, against {usual:.1} ms at the others")),
        None => ("fails", words(cause)),
    };
    let instance = format!("{} of {} on {}", row.id, row.service, owners.look_up(row).0);
    let (share, by) = (share(troubled.len(), voters), names(callers(&troubled)));
    let (subject, text) = match is_for_most {
        true => ("instance", format!("{instance} {verb}: {why} ({share}: {by})")),
        false => ("link", format!("the link from {by} to {instance} {verb}: {why} ({share})")),
    };
    Some(CallFindingJson {
        subject: subject.to_owned(),
        cause: cause.to_owned(),
        is_grave: is_for_most && cause != SLOW,
        service: Arc::clone(&row.service),
        instance: Some(row.id.as_str().to_owned()),
        member_id: Some(row.owner.to_string()),
        text,
    })
}

fn about_selector(misses: &[&CallMissesJson]) -> Option<CallFindingJson> {
    let count = misses.iter().map(|one| one.count).fold(0, u64::saturating_add);
    let CallMissesJson { service, selector, .. } = misses.first().filter(|_| count >= BAD_CALLS_MIN)?;
    let by = names(misses.iter().map(|one| &one.caller));
    let with = if selector.is_empty() { String::new() } else { format!(" with {selector}") };
    Some(CallFindingJson {
        subject: "selector".to_owned(),
        cause: NO_INSTANCE.to_owned(),
        service: service.as_str().into(),
        text: format!("{count} calls from {by} have found no instance of {service}{with}"),
        ..CallFindingJson::default()
    })
}

fn is_beyond_chance(troubled: &[CallerRow<'_>], bad_calls_min: u64) -> bool {
    let bad_calls = troubled.iter().map(|(_, row)| row.trouble.as_ref().map_or(row.failed, |it| it.calls.into()));
    bad_calls.fold(0, u64::saturating_add) >= bad_calls_min || troubled.iter().any(|(_, row)| row.is_ejected)
}

/// The commonest cause.
fn cause<'a>(troubled: &[CallerRow<'a>]) -> Option<&'a str> {
    let causes = troubled.iter().map(|(_, row)| row.trouble.as_ref().map_or("failed", |it| &*it.cause));
    let commonest = group_by(causes, |cause| *cause).into_iter().max_by_key(|(_, same)| same.len());
    commonest.map(|(cause, _)| cause)
}

fn callers<'a, 'r: 'a>(rows: impl IntoIterator<Item = &'a CallerRow<'r>>) -> BTreeSet<&'r Arc<str>> {
    rows.into_iter().map(|(caller, _)| *caller).collect()
}

fn words(cause: &str) -> String {
    cause.replace('_', " ")
}

fn share(some: usize, all: usize) -> String {
    format!("{some} of {all} {}", if all == 1 { "caller" } else { "callers" })
}

pub(super) fn names<'a>(all: impl IntoIterator<Item = &'a Arc<str>>) -> String {
    let all: Vec<&str> = all.into_iter().map(|name| &**name).collect();
    match all.split_at_checked(NAMED_MAX) {
        Some((named, more @ [_, ..])) => format!("{} and {} more", named.join(", "), more.len()),
        _ => all.join(", "),
    }
}

pub(super) fn group_by<T, K: Ord>(items: impl IntoIterator<Item = T>, key: impl Fn(&T) -> K) -> BTreeMap<K, Vec<T>> {
    let mut groups = BTreeMap::<K, Vec<T>>::new();
    items.into_iter().for_each(|item| groups.entry(key(&item)).or_default().push(item));
    groups
}
