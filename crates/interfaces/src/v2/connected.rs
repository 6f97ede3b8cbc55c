//! `/v2/connected-registrations`: an instance that ends with the connection of its client.
//!
//! The instance gets a TTL check, to which the agent itself reports while the response is open. So it is saved and
//! restored like any other. Each connection has its own id for that check: a later registration of the instance removes
//! the check, and the end of the earlier connection then changes nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::extract::State;
use axum::response::Response;
use tokio::time::{Interval, MissedTickBehavior};

use super::event_stream::{EventSource, EventStreamPlace, event_text};
use super::json::local_instance;
use super::types::{DoneJson, OneRegistrationJson};
use super::write::registration;
use crate::state::HttpState;
use tidings_agent_runtime::checks::{Check, CheckOutcome, Level};
use tidings_agent_runtime::http::error_response::ErrorResponse;
use tidings_agent_runtime::http::query::QueryString;
use tidings_agent_runtime::http::request_json::RequestJson;
use tidings_agent_runtime::services::{ExistingInstance, Lease, LocalServiceError};

/// How long a restarted agent waits for the client, before the instance turns critical.
const RECONNECT_WITHIN: Duration = Duration::from_secs(10);

const REPORT_EVERY: Duration = Duration::from_secs(2);

/// How long the instance stays listed as critical. A program that is restarted meanwhile keeps an operator's changes.
const REMOVED_AFTER: Duration = Duration::from_secs(30);

pub(super) async fn register(
    State(http): State<Arc<HttpState>>,
    query: QueryString,
    RequestJson(said): RequestJson,
) -> Result<Response, ErrorResponse> {
    let mut definition = registration(said, None)?;
    let has_heartbeat = query.flag("heartbeat")?;
    let place = EventStreamPlace::take(http.transport())?;
    // This exists first, because the client may go while the registration is saved.
    let mut connection = RegistrationStream::new(Arc::clone(&http));
    definition.checks.extend(has_heartbeat.then(|| connection.heartbeat_check()));
    let local = http.services.register(definition.with_check(connection.check()), ExistingInstance::Replace).await?;
    connection.first_event =
        Some(event_text("registered", &OneRegistrationJson { registration: local_instance(&local) }));
    Ok(place.respond(connection))
}

/// Keeps a check passing until this is dropped.
struct RegistrationStream {
    http: Arc<HttpState>,
    check_id: String,
    reports: Interval,
    first_event: Option<String>,
    has_ended: bool,
}

impl RegistrationStream {
    fn new(http: Arc<HttpState>) -> Self {
        static OPENED: AtomicU64 = AtomicU64::new(0);
        let number = OPENED.fetch_add(1, Ordering::Relaxed);
        let check_id = format!("{}{}-{number}", Check::CONNECTION_PREFIX, tidings::internal::unix_ms());
        let mut reports = tokio::time::interval(REPORT_EVERY);
        reports.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { http, check_id, reports, first_event: None, has_ended: false }
    }

    fn check(&self) -> Check {
        let mut check = Check::ttl(RECONNECT_WITHIN).with_id(&self.check_id).with_name("connection");
        check.deregister_critical_after = Some(REMOVED_AFTER);
        check.with_initial(Level::Passing)
    }

    /// The connection of a hung client stays open. But overload can silence all instances at once, so that is a stall.
    fn heartbeat_check(&self) -> Check {
        let id = format!("{}-heartbeat", self.check_id);
        let mut check = Check::ttl(RECONNECT_WITHIN).with_id(&id).with_name("heartbeat");
        check.finds_stalls = true;
        check.with_initial(Level::Passing)
    }
}

impl EventSource for RegistrationStream {
    const QUEUE_BYTES: u64 = 0;

    async fn next(&mut self) -> Option<String> {
        if self.first_event.is_some() || self.has_ended {
            return self.first_event.take();
        }
        while !self.has_ended {
            self.reports.tick().await;
            let reported =
                self.http.services.report(&self.check_id, CheckOutcome::passing("the client is connected")).await;
            self.has_ended = matches!(reported, Err(LocalServiceError::UnknownCheck { .. }));
        }
        Some(ended())
    }

    /// Otherwise the client would undo a drain that has ended since the last report, when the agent is back.
    fn last_event(&mut self) -> Option<String> {
        let is_withdrawn = self.http.services.check(&self.check_id).is_none();
        (is_withdrawn && !std::mem::replace(&mut self.has_ended, true)).then(ended)
    }
}

fn ended() -> String {
    event_text("ended", &DoneJson { done: "the instance was withdrawn, or registered again".to_owned() })
}

impl Drop for RegistrationStream {
    fn drop(&mut self) {
        // If the agent itself ends the connection, that says nothing about the client.
        let is_agent_closing = *self.http.closing.borrow() || self.http.closing.has_changed().is_err();
        if !is_agent_closing && let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let services = self.http.services.clone();
            let check_id = std::mem::take(&mut self.check_id);
            runtime.spawn(async move { services.report(&check_id, Lease::lost_connection()).await });
        }
    }
}
