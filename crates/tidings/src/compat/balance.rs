//! `Balance` of release 0.1.0: a tower service for any protocol, which picks an instance for each request.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::task::{Context, Poll};

use tower::{Service, ServiceExt};

use super::caller::Caller;
use crate::select::failover::GiveUp;
use crate::select::{Call, CallError, Candidate, Failure, InstancePicker, Outcome, Picker};

/// What a [`Balance`] must know about its requests and responses.
#[doc(hidden)]
#[deprecated = "use `HttpClient`, or `ServiceClient::call` with a `Failure` for each try"]
pub trait Policy<Req, Res, E> {
    /// How a try ended.
    fn outcome(&self, result: &Result<Res, E>) -> Outcome;

    /// A copy of the request for a further try. With `None`, the request is tried once.
    fn again(&self, request: &Req) -> Option<Req>;

    /// Whether the request is idempotent.
    fn may_repeat(&self, request: &Req) -> bool;

    /// What the picker needs to know about the request, such as its key.
    fn call(&self, _: &Req) -> Call {
        Call::new()
    }
}

/// `connect` makes the service of an instance, once for each instance. Clones share these services.
#[doc(hidden)]
#[deprecated = "use `HttpClient`, or `ServiceClient::call`"]
pub struct Balance<M, S, Y, P = Picker>(Arc<Shared<M, S, Y, P>>);

struct Shared<M, S, Y, P> {
    caller: Caller<P>,
    connect: M,
    policy: Y,
    /// By the token of the instance.
    connections: Mutex<BTreeMap<u64, Connection<S>>>,
}

struct Connection<S> {
    service: S,
    /// Dangles once the picker has forgotten the instance.
    instance: Weak<dyn Any + Send + Sync>,
}

impl<M, S, Y, P> Clone for Balance<M, S, Y, P> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<M, S, Y, P: fmt::Debug> fmt::Debug for Balance<M, S, Y, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Balance").field("caller", &self.0.caller).finish_non_exhaustive()
    }
}

impl<M: Fn(&Candidate) -> S, S: Clone, Y, P: InstancePicker> Balance<M, S, Y, P> {
    pub fn new(caller: Caller<P>, policy: Y, connect: M) -> Self {
        Self(Arc::new(Shared { caller, connect, policy, connections: Mutex::default() }))
    }

    pub fn caller(&self) -> &Caller<P> {
        &self.0.caller
    }
}

impl<M: Fn(&Candidate) -> S, S: Clone, Y, P: InstancePicker> Shared<M, S, Y, P> {
    /// The service of an instance. Those of instances that are gone are dropped when a new one is made.
    fn service(&self, candidate: &Candidate) -> S {
        let mut connections = self.connections.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = connections.get(&candidate.token()) {
            return known.service.clone();
        }
        connections.retain(|_, known| known.instance.strong_count() > 0);
        let service = (self.connect)(candidate);
        connections.insert(candidate.token(), Connection { service: service.clone(), instance: candidate.presence() });
        service
    }

    async fn call<Req>(self: Arc<Self>, request: Req) -> Result<S::Response, CallError<S::Error>>
    where
        S: Service<Req>,
        Y: Policy<Req, S::Response, S::Error>,
    {
        let (call, may_repeat) = (self.policy.call(&request), self.policy.may_repeat(&request));
        let Some(first) = self.policy.again(&request) else { return self.call_once(&call, request).await };
        // Each try owns its data. If its future borrowed from this one, the compiler could not prove that it is `Send`.
        let owned = Arc::new((Arc::clone(&self), request, Mutex::new(Some(first))));
        let attempt = move |candidate: Arc<Candidate>| {
            let owned = Arc::clone(&owned);
            async move {
                let (shared, request, first) = &*owned;
                let first = first.lock().unwrap_or_else(PoisonError::into_inner).take();
                let copy = first.or_else(|| shared.policy.again(request)).ok_or(Failure::Rejected(None))?;
                let result = shared.service(&candidate).oneshot(copy).await;
                match shared.policy.outcome(&result) {
                    Outcome::Succeeded => Ok(result),
                    outcome => Err(Failure::new(outcome, Some(result))),
                }
            }
        };
        self.caller.call(call, may_repeat, attempt).await.map_or_else(last_result, |r| r.map_err(CallError::Rejected))
    }

    /// The only try of a request that cannot be copied.
    async fn call_once<Req>(&self, call: &Call, request: Req) -> Result<S::Response, CallError<S::Error>>
    where
        S: Service<Req>,
        Y: Policy<Req, S::Response, S::Error>,
    {
        let pick = self.caller.picker().pick_for(call)?;
        let result = self.service(pick.candidate()).oneshot(request).await;
        pick.finish(self.policy.outcome(&result));
        result.map_err(CallError::Rejected)
    }
}

/// What the caller gets if no try succeeded. Each failed try has its result, or `None` if the request had no copy.
fn last_result<T, E>(error: CallError<Option<Result<T, E>>>) -> Result<T, CallError<E>> {
    match error {
        // A response that reports a failure is still a response.
        CallError::Failed { last: Some(Some(Ok(response))), .. } | CallError::Rejected(Some(Ok(response))) => {
            Ok(response)
        }
        CallError::Failed { tries, why, last } => {
            Err(CallError::Failed { tries, why, last: last.flatten().and_then(Result::err) })
        }
        CallError::Rejected(Some(Err(error))) => Err(CallError::Rejected(error)),
        CallError::Rejected(None) => Err(CallError::Failed { tries: 1, why: GiveUp::NotRepeatable.into(), last: None }),
        CallError::NoInstance(error) => Err(CallError::NoInstance(error)),
    }
}

impl<M, S, Y, P, Req> Service<Req> for Balance<M, S, Y, P>
where
    M: Fn(&Candidate) -> S + Send + Sync + 'static,
    S: Service<Req, Response: Send, Error: Send, Future: Send> + Clone + Send + 'static,
    Y: Policy<Req, S::Response, S::Error> + Send + Sync + 'static,
    P: InstancePicker + Send + Sync + 'static,
    Req: Send + Sync + 'static,
{
    type Response = S::Response;
    type Error = CallError<S::Error>;
    type Future = Pin<Box<dyn Future<Output = Result<S::Response, CallError<S::Error>>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Req) -> Self::Future {
        Box::pin(Arc::clone(&self.0).call(request))
    }
}
