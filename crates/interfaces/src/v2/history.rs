//! `/v2/history`: the events that this agent has kept, for somebody who looks only after the alarm.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;

use super::V2Api;
use super::json::ok;
use super::past_events::{KeptEvent, PastEventWriter, WEIGHT_CHANGED};
use super::types::HistoryJson;
use crate::state::HttpState;
use tidings::internal::operator::NotedChange;
use tidings::internal::unix_ms;
use tidings::registry::{EventStream, Registry};
use tidings_agent_runtime::catalog::outages::ServiceOutages;
use tidings_agent_runtime::catalog::pace::Pace;
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_core::effect::{Event, Report};
use tidings_core::membership::MemberState;
use tidings_core::view::ViewReader;

/// Maximum number of kept events about single members and instances. As many are kept about whole services and the
/// network, and as many about weights, so that a flood of one kind does not push the others out.
const PAST_EVENTS_MAX: usize = 1_000;

/// Events are taken at once this often in a row, and then once in [`TAKE_EVERY`], which spares a thread most wake-ups.
const TAKES_AT_ONCE: u32 = 16;
const TAKE_EVERY: Duration = Duration::from_millis(50);

/// After events were lost, the history starts again when none was lost for this time. Each start walks the whole view.
const CALM_FOR: Duration = Duration::from_millis(200);

#[derive(Clone, Default)]
pub(super) struct KeptEvents(Arc<Mutex<EventQueues>>);

#[derive(Default)]
struct EventQueues {
    /// The minor events, the major ones, and the changes of weights.
    queues: [VecDeque<KeptEvent>; 3],
    count: u64,
    /// No event since this time is missing, in milliseconds since the Unix epoch.
    complete_since_ms: u64,
}

impl KeptEvents {
    /// Keeps the events of the member from now on.
    pub(super) fn start(http: &HttpState) -> Self {
        let (kept, events) = (Self::default(), http.registry.events());
        let weak = Arc::downgrade(&kept.0);
        http.registry.seam().listen_to_changes(move |change, sentence| {
            if let Some(queues) = weak.upgrade() {
                Self(queues).add(event_of_change(change, sentence));
            }
        });
        let writer = kept.begin(&http.reader, Arc::clone(&http.outages));
        let keep = kept.clone().keep(http.registry.clone(), http.reader.clone(), events, writer);
        tokio::spawn(http.registry.seam().panics().clone().contained("keeps past events", keep));
        kept
    }

    fn begin(&self, reader: &ViewReader, outages: Arc<ServiceOutages>) -> PastEventWriter {
        self.lock().complete_since_ms = unix_ms();
        PastEventWriter::new(reader, outages)
    }

    async fn keep(self, registry: Registry, reader: ViewReader, mut events: EventStream, mut writer: PastEventWriter) {
        let mut pace = Pace::new(TAKES_AT_ONCE, TAKE_EVERY);
        while events.until_notable().await {
            let mut next = events.try_next_report();
            while let Some(Ok(report)) = next {
                let reason = why_unreachable(&registry, &report).await;
                writer.apply(&report, reason).into_iter().for_each(|past| self.add(past));
                tokio::task::consume_budget().await;
                next = events.try_next_report();
            }
            if next.is_some() {
                self.skip_flood(&mut events).await;
                writer = self.begin(&reader, writer.into_outages());
            }
            pace.wait().await;
        }
    }

    /// Drops events until no more are lost.
    async fn skip_flood(&self, events: &mut EventStream) {
        loop {
            self.lock().complete_since_ms = unix_ms();
            while events.try_next_report().is_some() {}
            tokio::time::sleep(CALM_FOR).await;
            if !matches!(events.try_next_report(), Some(Err(_))) {
                while events.try_next_report().is_some() {}
                return;
            }
        }
    }

    fn add(&self, mut event: KeptEvent) {
        let kept = &mut *self.lock();
        kept.count += 1;
        (event.event.number, event.event.at_ms) = (kept.count, unix_ms());
        let kind = if event.event.event == WEIGHT_CHANGED { 2 } else { usize::from(event.is_major()) };
        let queue = &mut kept.queues[kind];
        if queue.len() == PAST_EVENTS_MAX
            && let Some(dropped) = queue.pop_front()
        {
            kept.complete_since_ms = kept.complete_since_ms.max(dropped.event.at_ms);
        }
        queue.push_back(event);
    }

    fn lock(&self) -> MutexGuard<'_, EventQueues> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn why_unreachable(registry: &Registry, report: &Report) -> Option<String> {
    match report {
        Report::Event(Event::MemberChanged(member)) if member.state == MemberState::Unreachable => {
            registry.seam().explain_locally(member.peer.id).await.ok()??.reason
        }
        _ => None,
    }
}

pub(super) async fn history(State(api): State<V2Api>, query: QueryString) -> Result<Response, ErrorResponse> {
    let after = query.value("after").unwrap_or("0");
    let after: u64 = after
        .parse()
        .map_err(|_| ErrorResponse::bad_request(format!("after must be a whole number, not {after:?}")))?;
    let mut outages = super::outages::within(&api.http, api.http.reader.scope());
    outages.retain(|outage| query.text("service").is_none_or(|name| *outage.service == *name));
    let kept = api.kept_events.lock();
    let is_wanted = |one: &&KeptEvent| {
        one.event.number > after && query.text("service").is_none_or(|name| one.service() == Some(name))
    };
    let mut events: Vec<_> = kept.queues.iter().flatten().filter(is_wanted).map(KeptEvent::to_json).collect();
    events.sort_by_key(|event| event.number);
    Ok(ok(&HistoryJson { now_ms: unix_ms(), complete_since_ms: kept.complete_since_ms, events, outages }))
}

fn event_of_change(change: &NotedChange, sentence: &str) -> KeptEvent {
    if change.service.is_none() {
        return KeptEvent::new("operator_request", sentence);
    }
    let mut kept = KeptEvent::new("instance_changed_by", sentence);
    kept.event.service.clone_from(&change.service);
    kept.event.instance.clone_from(&change.instance);
    kept
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_about_members_does_not_push_out_the_loss_of_a_service() {
        let kept = KeptEvents::default();
        kept.add(KeptEvent::new("service_lost", ""));
        (0..=PAST_EVENTS_MAX).for_each(|_| kept.add(KeptEvent::new("member_joined", "")));
        assert_eq!(kept.lock().queues.each_ref().map(VecDeque::len), [PAST_EVENTS_MAX, 1, 0]);
    }
}
