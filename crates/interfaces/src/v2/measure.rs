//! `POST /v2/measure`: chooses members of each zone, has them probed, and sums up the round trips and the loss.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::Value;
use tokio::time::Instant;

use super::json::ok;
use super::measure_workload;
use super::types::{
    MEASURE_MAX_MS, MEASURE_MIN_MS, MeasureRequestJson, MeasuredSettingJson, MeasuredZoneJson, MeasurementJson,
    ProbedMemberJson, StallClassJson, StallsJson, WorkloadJson, millis,
};
use crate::state::HttpState;
use tidings::internal::StallSummary;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_core::collect::CollectTree as _;
use tidings_core::detector::STALL_MIN;
use tidings_core::membership::{Member, MemberState, NodeId};
use tidings_core::node::{MEASURED_MEMBERS_MAX, ProbeSeries, Tuning};
use tidings_core::settings::{SETTINGS, SettingValue};
use tidings_core::view::Status;

/// Limit on the zones of a measurement: the agent's own and the largest others. It leaves four probed members for each.
const MEASURED_ZONES_MAX: usize = 16;

/// A zone, and its present members.
type ZoneMembers<'a> = (&'a str, Vec<&'a Member>);

pub(super) async fn measure(
    State(http): State<Arc<HttpState>>,
    RequestJson(body): RequestJson,
) -> Result<Response, ErrorResponse> {
    let lasts = duration(body)?;
    if http.reader.status() == Status::Joining {
        let text = "the agent has not joined its cluster yet, so it cannot measure it";
        return Err(ErrorResponse::new(StatusCode::SERVICE_UNAVAILABLE, text));
    }
    let (all, own) = (http.reader.members(), http.registry.id());
    let present: Vec<&Member> = all.iter().map(|member| &**member).filter(|member| member.state.is_present()).collect();
    let own_zone = present.iter().find(|member| member.peer.id == own).map_or("", |member| &member.zone);
    let zones = by_zone(&present, own_zone);
    let measured_zones = &zones[..zones.len().min(MEASURED_ZONES_MAX)];
    let chosen = choose(measured_zones, own);
    let seam = http.registry.seam();
    let probing = seam.measure(chosen.iter().map(|member| member.peer.id).collect(), lasts);
    let began = Instant::now();
    let (measured, workload) = measure_workload::during(&http, probing).await;
    let workload = WorkloadJson { observed_ms: millis(began.elapsed()), ..workload };
    let measured = measured?.ok_or_else(|| {
        ErrorResponse::new(StatusCode::CONFLICT, "the agent runs another measurement; try again when that has ended")
    })?;
    let probed = measured
        .series
        .iter()
        .filter_map(|series| Some(probed_json(chosen.iter().find(|member| member.peer.id == series.peer.id)?, series)));
    let zone_json =
        |(zone, members): &ZoneMembers<'_>| MeasuredZoneJson { zone: (*zone).to_owned(), members: members.len() };
    Ok(ok(&MeasurementJson {
        cluster: Arc::clone(&http.cluster),
        from: Arc::clone(http.registry.name()),
        duration_ms: if chosen.is_empty() { 0 } else { millis(lasts) },
        members: present.len(),
        unreachable: present.iter().filter(|member| member.state == MemberState::Unreachable).count(),
        zones: measured_zones.iter().map(zone_json).collect(),
        zones_left_out: zones.len() - measured_zones.len(),
        probed: probed.collect(),
        stalls: stalls_json(&measured.stalls),
        tuning: tuning_json(&measured.tuning),
        workload,
    }))
}

fn duration(body: Value) -> Result<Duration, ErrorResponse> {
    let MeasureRequestJson { duration_ms } = super::write::read(body)?;
    if !(MEASURE_MIN_MS..=MEASURE_MAX_MS).contains(&duration_ms) {
        let text = format!("duration_ms must be {MEASURE_MIN_MS} to {MEASURE_MAX_MS}, not {duration_ms}");
        return Err(ErrorResponse::bad_request(text));
    }
    Ok(Duration::from_millis(duration_ms))
}

/// The zones of the members: `own_zone` first, then the others by their size.
fn by_zone<'a>(members: &[&'a Member], own_zone: &str) -> Vec<ZoneMembers<'a>> {
    let mut zones = BTreeMap::<&str, Vec<&Member>>::new();
    for &member in members {
        zones.entry(&member.zone).or_default().push(member);
    }
    let mut zones: Vec<_> = zones.into_iter().collect();
    zones.sort_by_key(|(zone, members)| (*zone != own_zone, Reverse(members.len())));
    zones
}

/// The members to probe, taken from the zones in turn. Ids are random, so the lowest ones are a random sample.
fn choose<'a>(zones: &[ZoneMembers<'a>], own: NodeId) -> Vec<&'a Member> {
    let mut ranked = Vec::new();
    for (_, members) in zones {
        let mut members = members.clone();
        members.retain(|member| member.peer.id != own && member.state != MemberState::Unreachable);
        members.sort_by_key(|member| member.peer.id);
        ranked.extend(members.into_iter().enumerate());
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().take(MEASURED_MEMBERS_MAX).map(|(_, member)| member).collect()
}

fn probed_json(member: &Member, series: &ProbeSeries) -> ProbedMemberJson {
    let figures = probe_figures(&series.rtts);
    ProbedMemberJson { member: member.name.to_string(), zone: member.zone.to_string(), ..figures }
}

/// What the probes to one member show, without its name and zone.
fn probe_figures(rtts: &[Option<Duration>]) -> ProbedMemberJson {
    // The probes after the last answer do not count as lost, because the member may have stopped. That answer does
    // not count either: it was chosen for being one, and would make the loss seem lower.
    let Some(probes) = rtts.iter().rposition(Option::is_some) else { return ProbedMemberJson::default() };
    let micros = |span: &Duration| span.as_micros() as u64;
    let mut answers: Vec<u64> = rtts.iter().flatten().map(micros).collect();
    answers.sort_unstable();
    // One stall of a second would outweigh thousands of round trips in a data centre.
    let median = answers[(answers.len() - 1) / 2];
    let (timely, late) = answers.split_at(answers.partition_point(|rtt| *rtt < median + micros(&STALL_MIN)));
    let mean = timely.iter().sum::<u64>() / timely.len() as u64;
    ProbedMemberJson {
        probes,
        lost: probes + 1 - answers.len(),
        timely: timely.len(),
        late: late.len(),
        late_max_us: late.last().map_or(0, |rtt| rtt - median),
        rtt_us: Some(mean),
        deviation_us: Some(timely.iter().map(|rtt| rtt.abs_diff(mean)).sum::<u64>() / timely.len() as u64),
        ..ProbedMemberJson::default()
    }
}

fn stalls_json(stalls: &StallSummary) -> StallsJson {
    let classes = stalls.classes.iter();
    StallsJson {
        observed_ms: millis(stalls.observed),
        min_ms: millis(STALL_MIN),
        sleep_ms: millis(stalls.sleep),
        classes: classes
            .map(|class| StallClassJson { count: class.count, longest_ms: millis(class.longest) })
            .collect(),
    }
}

fn tuning_json(tuning: &Tuning) -> BTreeMap<Cow<'static, str>, MeasuredSettingJson> {
    let value_json = |value| match value {
        SettingValue::Span(_) => MeasuredSettingJson::Span(value.to_string()),
        SettingValue::Count(count) => MeasuredSettingJson::Count(count),
    };
    SETTINGS.iter().map(|setting| (setting.name.into(), value_json(setting.value(tuning)))).collect_tree()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidings_core::membership::{Generation, Peer};

    /// The figures of round trips in milliseconds, where 0 is a probe without an answer.
    fn figures(rtts: &[u64]) -> ProbedMemberJson {
        probe_figures(&rtts.iter().map(|&rtt| (rtt > 0).then(|| Duration::from_millis(rtt))).collect::<Vec<_>>())
    }

    #[test]
    fn the_silence_of_a_member_that_has_stopped_is_no_loss() {
        let stopped = figures(&[2, 0, 4, 0, 3, 0, 0, 0, 0]);
        assert_eq!((stopped.probes, stopped.lost, stopped.rtt_us), (4, 2, Some(3_000)));
        assert_eq!(figures(&[0, 0]), ProbedMemberJson::default());
    }

    #[test]
    fn answers_that_waited_for_a_stall_are_neither_round_trips_nor_loss() {
        let stalled = figures(&[1, 3, 403, 203, 1, 3]);
        assert_eq!((stalled.rtt_us, stalled.deviation_us, stalled.timely), (Some(2_000), Some(1_000), 4));
        assert_eq!((stalled.lost, stalled.late, stalled.late_max_us), (0, 2, 400_000));
    }

    #[test]
    fn a_small_zone_is_probed_beside_a_large_one_and_the_own_zone_comes_first() {
        let member = |id: u64| {
            let addr = "127.0.0.1:1".parse().expect("an address");
            let mut member =
                Member::new(Peer { id: NodeId(id), addr, generation: Generation::first(1), nonce: 1 }, "m");
            member.zone =
                [(500, "large"), (503, "a few"), (504, "own")].iter().find(|zone| id < zone.0).unwrap().1.into();
            member.with_state(if id == 500 { MemberState::Unreachable } else { MemberState::Reachable })
        };
        let members: Vec<_> = (0..504).map(member).collect();
        let zones = by_zone(&members.iter().collect::<Vec<_>>(), "own");
        assert_eq!(zones.iter().map(|(zone, _)| *zone).collect::<Vec<_>>(), ["own", "large", "a few"]);
        let chosen = choose(&zones, NodeId(503));
        let others: Vec<_> = chosen.iter().map(|member| member.peer.id.0).filter(|id| *id >= 500).collect();
        assert_eq!((chosen.len(), others), (MEASURED_MEMBERS_MAX, vec![501, 502]));
    }
}
