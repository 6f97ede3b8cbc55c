//! `/v2/events`: everything that happens in the cluster after the request, as server-sent events.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;

use super::event_stream::{self, EventId, EventSource, EventStreamPlace};
use super::json::{member_told_apart, partition, record};
use super::types::{EVENT_NAMES, EventJson};
use crate::state::HttpState;
use tidings::registry::EventStream;
use tidings_agent_runtime::catalog::changes::ServiceReports;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::verdicts::instance_fields::changed_between;
use tidings_agent_runtime::verdicts::network_event::NetworkEvent;
use tidings_core::effect::{Event, Report};
use tidings_core::membership::{Member, NodeId};
use tidings_core::records::Instance;

/// The events that a client asks for.
struct EventFilter {
    names: Vec<String>,
}

impl EventFilter {
    /// Whether the client wants none of the events about instances, so that they need not be decoded.
    fn excludes(&self, report: &Report) -> bool {
        let is_of_instances = |name: &String| name.starts_with("service_");
        !matches!(report, Report::Event(_)) && !self.names.is_empty() && !self.names.iter().any(is_of_instances)
    }

    fn matches(&self, name: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|wanted| wanted == name)
    }
}

pub(super) async fn events(
    State(http): State<Arc<HttpState>>,
    query: QueryString,
    headers: HeaderMap,
) -> Result<Response, ErrorResponse> {
    let names: Vec<String> = query.values("event").map(str::to_owned).collect();
    if let Some(wrong) = names.iter().find(|name| !EVENT_NAMES.contains(&name.as_str())) {
        let known = EVENT_NAMES.join(", ");
        return Err(ErrorResponse::bad_request(format!("there is no event {wrong:?}; there are {known}")));
    }
    let has_gap = EventId::of_request(&headers)?.is_some();
    let place = EventStreamPlace::take(http.transport())?;
    let reports = match query.value("service") {
        Some(service) => ReportSource::OneService(http.changes.reports_of(service)),
        None => ReportSource::All(http.registry.events()),
    };
    Ok(place.respond_with_ids(WantedEvents { http, reports, wish: EventFilter { names }, has_gap, sent: 0 }, &headers))
}

enum ReportSource {
    All(EventStream),
    OneService(ServiceReports),
}

struct WantedEvents {
    http: Arc<HttpState>,
    reports: ReportSource,
    wish: EventFilter,
    /// Whether the client has come back, and is yet to be told that it may have missed events.
    has_gap: bool,
    sent: u64,
}

impl EventSource for WantedEvents {
    fn id(&self) -> Option<EventId> {
        Some(EventId { start: self.http.registry.peer().nonce, number: self.sent })
    }

    async fn next(&mut self) -> Option<String> {
        if std::mem::take(&mut self.has_gap) {
            return Some(line(EventJson::after_reconnect()));
        }
        loop {
            let report = match &mut self.reports {
                ReportSource::All(events) => events.next_report().await?,
                ReportSource::OneService(reports) => reports.next().await?,
            };
            let text = match report {
                Ok(report) if !report.is_event() || self.wish.excludes(&report) => None,
                Ok(report) => event_text(&self.http, &report.into_event(), &self.wish),
                Err(lagged) => Some(line(EventJson { lost: Some(lagged.0), ..named("lagged") })),
            };
            if text.is_some() {
                self.sent += 1;
                return text;
            }
        }
    }
}

/// The event as text for the stream; `None` if the client did not ask for it.
fn event_text(http: &HttpState, event: &Event, wish: &EventFilter) -> Option<String> {
    let shown = event_json(http, event);
    wish.matches(&shown.event).then(|| line(shown))
}

fn event_json(http: &HttpState, event: &Event) -> EventJson {
    let of_member = |name, member: &Member| EventJson { member: Some(member_told_apart(http, member)), ..named(name) };
    let name_of = |id| http.registry.seam().name_of(id);
    let of_instance = |name, owner: &NodeId, instance: &Arc<Instance>| EventJson {
        instance: Some(instance.id.to_string()),
        member_id: Some(owner.to_string()),
        member_name: instance.origin.as_ref().map(|origin| Arc::clone(&origin.node)).or_else(|| name_of(*owner)),
        entry: super::json::is_entry(instance),
        record: Some(record(instance)),
        origin: instance.origin.clone(),
        service: Some(Arc::clone(&instance.service)),
        ..named(name)
    };
    let with_reason = |name, reason: String| EventJson { reason: Some(reason), ..named(name) };
    match event {
        Event::Ready => named("ready"),
        Event::MemberUp(member) => of_member("member_up", member),
        Event::MemberChanged(member) => of_member("member_changed", member),
        Event::MemberDown(member) => of_member("member_down", member),
        Event::MemberLeft(member) => of_member("member_left", member),
        Event::MemberForgotten(member) => of_member("member_forgotten", member),
        Event::ServiceUp { owner, instance } => of_instance("service_up", owner, instance),
        Event::ServiceChanged { owner, before, instance } => EventJson {
            changed: changed_between(&record(before), &record(instance)),
            ..of_instance("service_changed", owner, instance)
        },
        Event::ServiceDown { owner, instance, reason } => {
            EventJson { reason: Some(reason.as_str().to_owned()), ..of_instance("service_down", owner, instance) }
        }
        Event::Forgetting { id, result } => {
            let reason = result.as_ref().err().map(ToString::to_string);
            EventJson { member_id: Some(id.to_string()), member_name: name_of(*id), reason, ..named("forgetting") }
        }
        Event::Drained { .. } => named("drained"),
        Event::Warning(warning) => with_reason("warning", tidings::internal::warning_text(warning, None)),
        Event::Fatal(fatal) => with_reason("fatal", fatal.to_string()),
        other => NetworkEvent::classify(other).map_or_else(|| named("unknown"), network_json),
    }
}

fn network_json(event: NetworkEvent) -> EventJson {
    let sides = event.partition.as_deref().map(partition);
    EventJson {
        service: event.service,
        reason: sides.is_some().then_some(event.details),
        lost: event.lost_and_kept.map(|(lost, _)| lost as u64),
        kept: event.lost_and_kept.map(|(_, kept)| kept as u64),
        lost_names: sides.as_ref().map(|sides| sides.lost_names.clone()),
        kept_names: sides.as_ref().map(|sides| sides.kept_names.clone()),
        zones: sides.map(|sides| sides.zones),
        ..named(event.name)
    }
}

fn named(name: &'static str) -> EventJson {
    EventJson { event: name.into(), ..EventJson::default() }
}

fn line(mut event: EventJson) -> String {
    event.ts = format!("{:.6}", jiff::Timestamp::now());
    event_stream::event_text(&event.event, &event)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use axum::http::StatusCode;

    use super::super::event_stream::STREAMS_MAX;
    use super::*;
    use crate::server::HttpServerConfig;
    use tidings_agent_runtime::services::LocalServices;
    use tidings_test_support::members::member;
    use tidings_test_support::polling::eventually;

    #[tokio::test]
    async fn one_stream_more_than_the_limit_is_refused_and_counted_until_one_ends() {
        let registry = member("a", &[]).await;
        let services = LocalServices::start(registry, None).await.expect("nothing is kept");
        let closing = tokio::sync::watch::Sender::new(false);
        let config = HttpServerConfig::new("127.0.0.1:0".parse().expect("an address"), "events-test");
        let addr = config.bind;
        let http = Arc::new(HttpState::new(services, config, addr, closing.subscribe()));
        let query = QueryString::parse(None).expect("no parameters");
        let one = async || events(State(Arc::clone(&http)), query.clone(), HeaderMap::new()).await;
        let mut open = Vec::new();
        for _ in 0..STREAMS_MAX {
            open.push(one().await.expect("there is room"));
        }
        let refused = one().await.unwrap_err();
        assert_eq!(refused.status, StatusCode::SERVICE_UNAVAILABLE);
        assert!(refused.text.contains("1024"), "{}", refused.text);
        let count = |counter: &std::sync::atomic::AtomicU64| counter.load(Ordering::Relaxed);
        assert_eq!((count(&http.counters.streams_refused), count(&http.counters.streams_open)), (1, STREAMS_MAX));
        // A client that disconnects drops the response. The task that sends its events notices that.
        open.pop();
        eventually("the stream has ended", async || count(&http.counters.streams_open) < STREAMS_MAX).await;
        one().await.expect("whoever goes makes room");
    }
}
