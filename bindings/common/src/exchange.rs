//! One call to a service. The library decides on each try, and the language's own client makes it.
//!
//! The language waits for `next`, which gives a try, or nothing if the result of the last try stands. It makes each try
//! beside that wait, and calls the try's `finish`. If `next` gives another try or an error first, the open try is to be
//! abandoned.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::{Arc, Mutex, Once};
use std::task::Poll;

use tidings::select::Candidate;
use tidings::select::http_rules::{REPEATED_BODY_MAX, is_safe_unmarked, outcome_of_answer, warn_of_single_try};
use tidings::{CallError, Failure, Outcome, ServiceClient};
use tokio::sync::oneshot;

use crate::arguments::{Arguments, FromValue as _};
use crate::object::{Methods, no_method};
use crate::process::{Process, lock};
use crate::service::read_call;
use crate::{Error, ErrorKind, Object, Task, Value};

type RunningCall = Pin<Box<dyn Future<Output = Result<(), Error>> + Send>>;

struct Exchange {
    /// `None` once it has ended.
    call: Arc<Mutex<Option<RunningCall>>>,
    /// The try that the call has begun, until the language takes it.
    begun: Arc<Mutex<Option<Value>>>,
}

struct OpenTry {
    is_repeatable: bool,
    report: Mutex<Option<oneshot::Sender<Outcome>>>,
}

pub(crate) fn begin(client: ServiceClient, arguments: &mut Arguments) -> Result<Value, Error> {
    let is_repeatable = arguments.take("idempotent")?;
    let call = read_call(arguments)?;
    let call = if is_repeatable { call.idempotent() } else { call };
    let (timers, begun) = (Process::current().timers()?, Arc::<Mutex<_>>::default());
    let slot = Arc::clone(&begun);
    let attempt = move |instance: Arc<Candidate>| {
        let (report, reported) = oneshot::channel();
        let open = Object::new(OpenTry { is_repeatable, report: Mutex::new(Some(report)) });
        *lock(&slot) = Some(Value::List(vec![instance.address().to_string().into(), open.into()]));
        async {
            match reported.await.unwrap_or(Outcome::Failed) {
                Outcome::Succeeded => Ok(()),
                outcome => Err(Failure::new(outcome, ())),
            }
        }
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
    let exchange = Exchange { call: Arc::new(Mutex::new(Some(call))), begun };
    Ok(Object::new(exchange).into())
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

impl Exchange {
    fn next(&self) -> Task {
        let (call, begun) = (Arc::clone(&self.call), Arc::clone(&self.begun));
        Task::new(poll_fn(move |context| {
            let mut call = lock(&call);
            match call.as_mut().map_or(Poll::Ready(Ok(())), |running| running.as_mut().poll(context)) {
                Poll::Pending => lock(&begun).take().map_or(Poll::Pending, |open| Poll::Ready(Ok(open))),
                Poll::Ready(result) => {
                    *call = None;
                    Poll::Ready(result.map(Value::from))
                }
            }
        }))
    }
}

impl Methods for Exchange {
    fn call(&self, method: &str, _: &mut Arguments) -> Result<Value, Error> {
        match method {
            "next" => return Ok(self.next().into()),
            "close" => *lock(&self.call) = None,
            _ => return Err(no_method(method)),
        }
        Ok(Value::Null)
    }
}

impl Methods for OpenTry {
    fn call(&self, method: &str, arguments: &mut Arguments) -> Result<Value, Error> {
        if method != "finish" {
            return Err(no_method(method));
        }
        let outcome = match arguments.take("outcome")? {
            status @ Value::Number(_) => outcome_of_answer(Outcome::from_value(status, "status")?, self.is_repeatable),
            word => Outcome::from_value(word, "outcome")?,
        };
        // Sending fails if the call has moved or ended.
        let _ = lock(&self.report).take().map(|report| report.send(outcome));
        Ok(Value::Null)
    }
}
