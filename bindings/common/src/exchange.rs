//! One call to a service. The library decides on each try, and the language's own client makes it.
//!
//! The language waits for `next`, which gives the address and the number of a try, or nothing if the result of the last
//! try stands. It makes each try beside that wait, and calls `finish` with its number. If `next` gives another try or
//! an error first, the open try is to be abandoned. `first` gives the address of try 1 if that needs no wait.
//!
//! `finish` returns `true` if its result ends the call. An open `next` is then not woken, which spares the usual call a
//! turn of the event loop: cancel it, or call `wake`.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::{Arc, Mutex, Once, OnceLock, Weak};
use std::task::{Context, Poll, Waker};

use tidings::internal::FailureKind;
use tidings::internal::http_rules::{REPEATED_BODY_MAX, is_safe_unmarked, outcome_of_answer, warn_of_single_try};
use tidings::select::Candidate;
use tidings::{Call, CallError, Failure, Outcome, ServiceClient};

use crate::arguments::{Arguments, FromValue as _};
use crate::object::{Methods, no_method};
use crate::process::{Process, lock};
use crate::{Error, ErrorKind, Object, Task, Value};

type RunningCall = Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>;

/// The outcome of a try, and the kind of its failure unless the outcome says that.
type TryEnd = (Outcome, Option<FailureKind>);

struct Exchange(Arc<Mutex<Progress>>);

struct Progress {
    /// `None` once it has ended.
    call: Option<RunningCall>,
    /// Why it has ended, until the language takes that.
    error: Option<Error>,
    /// The try that the call has begun, until the language takes it.
    begun: Arc<Mutex<Option<BegunTry>>>,
    /// How many tries the language has taken, and where the outcome of the last one goes.
    tries: u32,
    outcome: Weak<OnceLock<TryEnd>>,
    is_repeatable: bool,
    /// It wakes the last `next`.
    waker: Waker,
}

struct BegunTry {
    address: String,
    /// It is gone when the call has given the try up.
    outcome: Weak<OnceLock<TryEnd>>,
}

pub(crate) fn begin(client: ServiceClient, call: Call) -> Result<Value, Error> {
    let is_repeatable = call.is_idempotent();
    let timers = Process::current().timers()?;
    let begun = Arc::<Mutex<_>>::default();
    let slot = Arc::clone(&begun);
    let attempt = move |instance: Arc<Candidate>| {
        let outcome = Arc::new(OnceLock::<TryEnd>::new());
        *lock(&slot) = Some(BegunTry { address: instance.address().to_string(), outcome: Arc::downgrade(&outcome) });
        // This needs no waker, because `finish` polls the call.
        poll_fn(move |_| match outcome.get() {
            None => Poll::Pending,
            Some((Outcome::Succeeded, _)) => Poll::Ready(Ok(())),
            Some(&(outcome, kind)) => {
                kind.into_iter().for_each(|kind| instance.note_failure(kind));
                Poll::Ready(Err(Failure::new(outcome, ())))
            }
        })
    };
    let call: RunningCall = Box::pin(async move {
        match timers.around(client.call(call, attempt)).await {
            Err(CallError::NoInstance(nobody)) => Err(nobody.into()),
            Err(late @ CallError::Failed { last: None, .. }) => {
                let service = client.picker().service();
                Err(ErrorKind::Timeout.with(format_args!("the call to {service:?} has timed out; {late}")))
            }
            _ => Ok(()),
        }
    });
    let progress = Progress {
        call: Some(call),
        error: None,
        begun,
        tries: 0,
        outcome: Weak::new(),
        is_repeatable,
        waker: Waker::noop().clone(),
    };
    Ok(Object::new(Exchange(Arc::new(Mutex::new(progress)))).into())
}

/// Whether an HTTP request may be sent again after an instance has received it.
pub(crate) fn is_repeatable(arguments: &mut Arguments) -> Result<bool, Error> {
    static WARNING: Once = Once::new();
    let method: String = arguments.take("method")?;
    // A stream has no size.
    let body_bytes: Option<u32> = match arguments.take("the size of the body")? {
        Value::Number(bytes) if bytes > f64::from(u32::MAX) => None,
        size => Option::from_value(size, "the size of the body")?,
    };
    match arguments.take("idempotent")? {
        None => return Ok(is_safe_unmarked(&method, body_bytes != Some(0))),
        Some(false) => return Ok(false),
        Some(true) => {}
    }
    let is_kept = body_bytes.is_some_and(|bytes| bytes as usize <= REPEATED_BODY_MAX);
    if !is_kept {
        WARNING.call_once(warn_of_single_try);
    }
    Ok(is_kept)
}

impl Progress {
    fn advance(&mut self) {
        let Some(call) = &mut self.call else { return };
        if let Poll::Ready(result) = call.as_mut().poll(&mut Context::from_waker(&self.waker)) {
            self.call = None;
            self.error = result.err();
        }
    }

    /// The address of the try that has begun, if there is one.
    fn take_try(&mut self) -> Option<String> {
        self.call.as_ref()?;
        let BegunTry { address, outcome } = lock(&self.begun).take()?;
        self.tries += 1;
        self.outcome = outcome;
        Some(address)
    }

    fn poll_next(&mut self, context: &Context<'_>) -> Poll<Result<Value, Error>> {
        self.waker.clone_from(context.waker());
        self.advance();
        match self.take_try() {
            Some(address) => Poll::Ready(Ok(Value::List(vec![address.into(), self.tries.into()]))),
            None if self.call.is_some() => Poll::Pending,
            None => Poll::Ready(self.error.take().map_or(Ok(Value::Null), Err)),
        }
    }

    /// Returns whether this outcome ends the call. Only the first outcome of the last try counts.
    fn finish(&mut self, number: u32, outcome: TryEnd) -> bool {
        let is_awaited = number == self.tries && self.outcome.upgrade().is_some_and(|slot| slot.set(outcome).is_ok());
        if !is_awaited {
            return false;
        }
        self.advance();
        let has_ended = self.call.is_none() && self.error.is_none();
        if !has_ended {
            self.waker.wake_by_ref();
        }
        has_ended
    }
}

impl Methods for Exchange {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        let mut progress = lock(&self.0);
        Ok(match method {
            "first" => {
                progress.advance();
                progress.take_try().into()
            }
            "next" => {
                let shared = Arc::clone(&self.0);
                Task::new(poll_fn(move |context| lock(&shared).poll_next(context))).into()
            }
            "finish" => {
                let number = arguments.take("the number of the attempt")?;
                let outcome = match arguments.take("outcome")? {
                    status @ Value::Number(_) => {
                        let outcome = outcome_of_answer(Outcome::from_value(status, "status")?, progress.is_repeatable);
                        (outcome, Some(FailureKind::Status5xx))
                    }
                    word => {
                        let outcome = Outcome::from_value(word, "outcome")?;
                        (outcome, (outcome == Outcome::Failed).then_some(FailureKind::BrokenOff))
                    }
                };
                progress.finish(number, outcome).into()
            }
            "wake" => {
                progress.waker.wake_by_ref();
                Value::Null
            }
            "close" => {
                progress.call = None;
                Value::Null
            }
            _ => return Err(no_method(method)),
        })
    }
}
