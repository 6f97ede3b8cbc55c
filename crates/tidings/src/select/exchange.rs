//! The rules that all HTTP clients share: which requests are sent again, and what the end of a try means.

use std::sync::Once;

use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode};
use http_body::Body;
use http_body_util::Full;
use tokio::time::Instant;

use super::call_end::FailureKind;
use super::failover::NoRetryReason;
use super::http_rules::{is_safe_unmarked, outcome_of_answer, warn_of_single_try};
use super::read_ahead::ReadAhead;
use super::request_body::{AttemptBody, Boxed, SharedRequestBody, boxed};
use super::run::within;
use super::{Call, CallError, Candidate, Failure, InstancePicker, Outcome, ServiceClient};

/// How a try ended. A failure holds the instance's error response, or the reason why there was no response.
pub(super) type Tried<T, E> = Result<T, Failure<Result<T, E>>>;

/// The body of a request, and whether the request may be sent again after an instance has received it.
pub(super) enum Payload {
    Repeatable(Bytes),
    Once(SharedRequestBody),
}

impl Payload {
    /// Reads the body of a call that is marked as idempotent, within the deadline. Afterwards `call` has the time that
    /// is left, and is idempotent if the payload is repeatable.
    pub(super) async fn prepare<P: InstancePicker, E>(
        service: &ServiceClient<P>,
        call: &mut Call,
        method: &Method,
        body: Boxed,
        warning: &Once,
    ) -> Result<Self, CallError<E>> {
        if !call.is_idempotent() {
            if !is_safe_unmarked(method.as_str(), !body.is_end_stream()) {
                return Ok(Self::Once(SharedRequestBody::new(body)));
            }
            *call = call.clone().idempotent();
            return Ok(Self::Repeatable(Bytes::new()));
        }
        let began = Instant::now();
        let deadline = call.deadline().or(service.retry_settings().deadline);
        let Some(whole) = within(deadline, ReadAhead::whole(body)).await else {
            return Err(CallError::Failed { tries: 0, why: NoRetryReason::Deadline, last: None });
        };
        *call = call.clone().with_idempotent(whole.is_ok());
        if let Some(deadline) = deadline {
            *call = call.clone().within(deadline.saturating_sub(began.elapsed()));
        }
        Ok(whole.map(Self::Repeatable).unwrap_or_else(|body| {
            warning.call_once(warn_of_single_try);
            Self::Once(SharedRequestBody::new(boxed(body)))
        }))
    }

    /// The body for one try.
    pub(super) fn attempt(&self) -> AttemptBody {
        match self {
            Self::Repeatable(data) => SharedRequestBody::new(boxed(Full::new(data.clone()))).attempt(),
            Self::Once(body) => body.attempt(),
        }
    }

    /// Judges a try that got a response.
    pub(super) fn answered<T, E>(
        &self,
        by: &Candidate,
        status: StatusCode,
        outcome: Outcome,
        answer: T,
    ) -> Tried<T, E> {
        if status.as_u16() >= 500 && outcome != Outcome::Succeeded {
            by.note_failure(FailureKind::Status5xx);
        }
        match outcome_of_answer(outcome, matches!(self, Self::Repeatable(_))) {
            Outcome::Succeeded => Ok(answer),
            outcome => Err(Failure::new(outcome, Ok(answer))),
        }
    }

    /// Judges a try that got no response.
    pub(super) fn unanswered<T, E>(&self, by: &Candidate, outcome: Outcome, error: E) -> Tried<T, E> {
        // The body of the request failed, for example because a proxy's client hung up. The instance did nothing wrong.
        if matches!(self, Self::Once(body) if body.is_broken()) {
            return Err(Failure::Rejected(Err(error)));
        }
        by.note_failure(FailureKind::BrokenOff);
        Err(match self {
            // A part of the body was sent, so the request cannot be sent to another instance.
            Self::Once(body) if body.is_taken() => Failure::Failed(Err(error)),
            _ => Failure::new(outcome, Err(error)),
        })
    }
}

/// The result of a call for the caller, who gets an error response like any other response.
pub(super) fn last_answer<T, E>(called: Result<T, CallError<Result<T, E>>>) -> Result<T, CallError<E>> {
    called.or_else(|error| match error {
        CallError::Failed { last: Some(Ok(answer)), .. } | CallError::Rejected(Ok(answer)) => Ok(answer),
        CallError::Failed { tries, why, last } => {
            Err(CallError::Failed { tries, why, last: last.and_then(Result::err) })
        }
        CallError::Rejected(Err(error)) => Err(CallError::Rejected(error)),
        CallError::NoInstance(nobody) => Err(CallError::NoInstance(nobody)),
    })
}

/// What a response says about its instance. gRPC reports errors in the header `grpc-status`. If a gRPC call fails after
/// its first message, the error comes in the trailers, which are not read here.
pub(super) fn outcome_of(status: StatusCode, headers: &HeaderMap) -> Outcome {
    match headers.get("grpc-status").map(http::HeaderValue::as_bytes) {
        None => Outcome::of_status(status.as_u16()),
        // The gRPC codes "unavailable" and "resource exhausted".
        Some(b"14" | b"8") => Outcome::TurnedAway,
        // The gRPC codes "unknown", "deadline exceeded", "internal" and "data loss".
        Some(b"2" | b"4" | b"13" | b"15") => Outcome::Failed,
        Some(_) => Outcome::Succeeded,
    }
}
