//! The client of a service: it picks an instance for each call, waits, retries and hedges. Unlike the picker, it needs
//! a tokio runtime.

use std::collections::BTreeMap;
use std::error::Error;
use std::future::Future;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::call_end::FailureKind;
use super::candidate::Candidate;
use super::error::PickError;
use super::error::SettingError;
use super::failover::{Budget, Failover, NoRetryReason, RetryDecision, Tries};
use super::moving::replacement;
use super::outcome::Outcome;
use super::{Call, InstancePicker, Pick, Picker};
use tidings_core::time::Time;
use tidings_core::view::ViewReader;
use tidings_core::view::scope::LookupScope;

/// Why one try of a call failed. The function that makes the try returns it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Failure<E> {
    /// The instance failed, or the connection broke. Whether the instance did the work is unknown.
    Failed(E),
    /// The instance said that it takes no work now, and did nothing.
    TurnedAway(E),
    /// No connection could be made.
    Refused(E),
    /// The instance works, and answered that the call itself is wrong. Another instance would answer the same.
    Rejected(E),
}

impl<E> Failure<E> {
    /// The failure that matches the outcome of a try. `error` is the instance's answer, or the reason why there was
    /// none. [`Succeeded`](Outcome::Succeeded) becomes [`Rejected`](Self::Rejected).
    pub fn new(outcome: Outcome, error: E) -> Self {
        match outcome {
            Outcome::Succeeded => Self::Rejected(error),
            Outcome::Failed => Self::Failed(error),
            Outcome::TurnedAway => Self::TurnedAway(error),
            Outcome::Refused => Self::Refused(error),
        }
    }
}

impl<E: Error + 'static> Failure<E> {
    /// Converts an error of a client library, if there was no answer; see [`Outcome::of_error`]. For example
    /// `client.get(url).send().await.map_err(Failure::of)?`.
    pub fn of(error: E) -> Self {
        Self::new(Outcome::of_error(&error), error)
    }
}

/// Why a call failed.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CallError<E> {
    /// There was no instance to call.
    #[error(transparent)]
    NoInstance(#[from] PickError),
    /// An instance answered that the call is wrong.
    #[error("the call was rejected")]
    Rejected(E),
    /// Every try failed.
    #[error("{tries} {} failed: {why}", if *.tries == 1 { "attempt" } else { "attempts" })]
    Failed {
        /// How many instances were tried.
        tries: usize,
        /// Why no further instance was tried.
        why: NoRetryReason,
        /// The error of the last failed try; `None` if that try timed out.
        last: Option<E>,
    },
}

/// Prints the message, and the error of the last try, so that it reads well when `main` returns it.
impl<E: std::fmt::Debug> std::fmt::Debug for CallError<E> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Rejected(error) | Self::Failed { last: Some(error), .. } => write!(f, "{self}: {error:?}"),
            Self::NoInstance(_) | Self::Failed { last: None, .. } => write!(f, "{self}"),
        }
    }
}

/// A client for one service. Each call goes to an instance, and to another one if that fails. Clones are cheap. They
/// share what was learned about the instances, and the retry budget.
///
/// [`Registry::service`](crate::Registry::service) creates a client. `select::http` and `select::grpc` use it for HTTP
/// and gRPC, with the features `http` and `tonic`.
///
/// ```
/// # use tidings::{Instance, Registry};
/// use std::time::Duration;
/// use tidings::select::{Call, Failure};
/// use tokio::net::TcpStream;
///
/// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
/// # let registry = Registry::builder("demo", "shop").start().await?;
/// # let server = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
/// # let _payments = registry.register(Instance::new("payments", server.local_addr()?)?).await?;
/// let payments = registry.service("payments").with_deadline(Duration::from_secs(2));
/// let stream = payments.call(Call::new(), async |instance| {
///     TcpStream::connect(instance.address().to_string()).await.map_err(Failure::Refused)
/// });
/// assert_eq!(stream.await?.peer_addr()?, server.local_addr()?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// # })?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug)]
pub struct ServiceClient<P = Picker> {
    picker: Arc<P>,
    budget: Arc<Budget>,
    failover: Failover,
    single: SingleRetrySettings,
    origin: Instant,
}

/// The settings that have a method of their own.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct SingleRetrySettings {
    pub(super) deadline: Option<Duration>,
    pub(super) tries_max: Option<usize>,
}

impl<P> Clone for ServiceClient<P> {
    fn clone(&self) -> Self {
        let (picker, budget) = (Arc::clone(&self.picker), Arc::clone(&self.budget));
        Self { picker, budget, ..*self }
    }
}

impl<P: InstancePicker> ServiceClient<P> {
    /// A client for the service of this picker, or of a chain of pickers, with the default [`Failover`] and [`Budget`].
    pub fn new(picker: P) -> Self {
        let (picker, budget) = (Arc::new(picker), Arc::default());
        Self {
            picker,
            budget,
            failover: Failover::default(),
            single: SingleRetrySettings::default(),
            origin: Instant::now(),
        }
    }

    /// Sets how calls are retried. Existing clones keep their settings. [`with_deadline`](Self::with_deadline) and
    /// [`with_retries`](Self::with_retries) win over it, whatever the order of the calls.
    ///
    /// # Errors
    /// See [`SettingError`].
    pub fn with_failover(self, failover: Failover) -> Result<Self, SettingError> {
        failover.check()?;
        let single = self.single;
        Ok(Self { failover, ..self }.retrying(single))
    }

    /// Adds these settings to the earlier ones.
    pub(super) fn retrying(self, added: SingleRetrySettings) -> Self {
        let single = SingleRetrySettings {
            deadline: added.deadline.or(self.single.deadline),
            tries_max: added.tries_max.or(self.single.tries_max),
        };
        let mut failover = self.failover;
        failover.deadline = single.deadline.or(failover.deadline);
        failover.tries_max = single.tries_max.unwrap_or(failover.tries_max);
        if failover.is_hedge_impossible() {
            tracing::warn!(
                target: crate::NODE_LOG,
                ?failover,
                "hedge_after has no effect; it needs a second try, and must be less than deadline and per_try"
            );
        }
        Self { failover, single, ..self }
    }

    pub(super) fn picking(self, picker: P) -> Self {
        Self { picker: Arc::new(picker), ..self }
    }

    #[cfg(feature = "http")]
    pub(super) fn retry_settings(&self) -> Failover {
        self.failover
    }

    /// Sets a retry budget for this client. Existing clones keep the old one.
    #[must_use]
    pub fn with_budget(mut self, budget: Budget) -> Self {
        self.budget = Arc::new(budget);
        self
    }

    /// Picks an instance for one call, for programs that make the call themselves. Report to the [`Pick`] how the call
    /// ended.
    ///
    /// # Errors
    /// See [`PickError`]: there is no instance to call.
    pub fn pick(&self) -> Result<Pick, PickError> {
        self.pick_for(&Call::new())
    }

    /// Like [`pick`](Self::pick), for a call with a key or other options.
    ///
    /// # Errors
    /// See [`PickError`].
    pub fn pick_for(&self, call: &Call) -> Result<Pick, PickError> {
        self.picker.pick_for(call)
    }

    /// The picker, or the chain of pickers.
    pub fn picker(&self) -> &P {
        &self.picker
    }

    /// The budget that limits how many calls are retried.
    pub fn budget(&self) -> &Budget {
        &self.budget
    }

    /// Makes a call with `attempt`, at one instance after another until one answers, within the limits of [`Failover`].
    /// A call that is not [idempotent](Call::idempotent) is repeated only if the previous instance certainly did
    /// nothing.
    ///
    /// If the member of the instance becomes unreachable, an open idempotent call moves to another instance. This
    /// counts as a try, but needs no retry budget. While there is no other instance, the call goes on waiting.
    ///
    /// The future of a try is dropped if the try takes too long, the call moves, another try answers first, or the
    /// future of this call is dropped.
    ///
    /// In a handler or a spawned task, a closure that borrows needs [`call_borrowing`](Self::call_borrowing).
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn call<T, E>(
        &self,
        call: Call,
        attempt: impl AsyncFn(Arc<Candidate>) -> Result<T, Failure<E>>,
    ) -> Result<T, CallError<E>> {
        self.call_borrowing(call, &attempt).await
    }

    /// Like [`call`](Self::call), for a closure that borrows data where the future must be `Send`: in a handler, or in
    /// `tokio::spawn`. Each try gets a clone of the closure, which is free if the closure only borrows.
    ///
    /// With `call`, the compiler rejects such code: "implementation of `Send` is not general enough". It cannot prove
    /// that the future of an `AsyncFn` is `Send` unless the closure owns all its data.
    ///
    /// ```
    /// use tidings::select::{Call, Failure, ServiceClient};
    ///
    /// async fn pay(payments: ServiceClient, order: String) -> bool {
    ///     let paid = payments.call_borrowing(Call::new(), async |instance| {
    ///         println!("sending {order} to {}", instance.address());
    ///         Ok::<_, Failure<std::io::Error>>(())
    ///     });
    ///     paid.await.is_ok()
    /// }
    ///
    /// fn pay_later(payments: ServiceClient, order: String) {
    ///     tokio::spawn(pay(payments, order));
    /// }
    /// ```
    ///
    /// # Errors
    /// See [`CallError`].
    pub async fn call_borrowing<T, E>(
        &self,
        call: Call,
        attempt: impl AsyncFnOnce(Arc<Candidate>) -> Result<T, Failure<E>> + Clone,
    ) -> Result<T, CallError<E>> {
        let mut moved_to = None;
        let mut tries = self.failover.begin(call, &self.budget, self.now());
        let mut failed: Option<Option<E>> = None;
        loop {
            let pick = match moved_to.take().map_or_else(|| self.picker.try_pick(tries.call()), Ok) {
                Ok(pick) => pick,
                Err(nobody) => {
                    if let Some(wait) = self.wait_after(&nobody, &mut tries) {
                        sleep(wait).await;
                        continue;
                    }
                    self.picker.count_miss(&nobody);
                    return Err(match failed {
                        None => CallError::NoInstance(nobody),
                        Some(last) => CallError::Failed { tries: tries.made(), why: nobody.into(), last },
                    });
                }
            };
            if tries.made() > 0 {
                pick.candidate().ejector.count_retry("retry");
            }
            let (outcome, last) = match self.hedged(pick, &mut tries, &attempt).await {
                TryResult::Answered(answer) => return Ok(answer),
                TryResult::Rejected(error) => return Err(CallError::Rejected(error)),
                TryResult::Failed(outcome, last) => (outcome, last),
                TryResult::Moved(pick) if tries.may_repeat() => {
                    moved_to = Some(pick);
                    continue;
                }
                // A hedge has used the last try.
                TryResult::Moved(_) => (Outcome::Failed, None),
            };
            match tries.next(outcome, &self.budget, self.now(), self.picker.draw()) {
                RetryDecision::TryAfter(Duration::ZERO) => {}
                RetryDecision::TryAfter(wait) => sleep(wait).await,
                RetryDecision::GiveUp(why) => {
                    return Err(CallError::Failed { tries: tries.made(), why, last });
                }
            }
            failed = Some(last);
        }
    }

    /// How long to wait for an instance after a pick found none; `None` if the call fails now.
    fn wait_after(&self, nobody: &PickError, tries: &mut Tries) -> Option<Duration> {
        if matches!(nobody, PickError::Stopped(_)) { None } else { tries.wait_ready(self.now(), self.picker.draw()) }
    }

    /// Makes one try. If the answer takes long and the settings allow hedging, a second try runs beside the first.
    async fn hedged<T, E>(
        &self,
        mut pick: Pick,
        tries: &mut Tries,
        attempt: &(impl AsyncFnOnce(Arc<Candidate>) -> Result<T, Failure<E>> + Clone),
    ) -> TryResult<T, E> {
        tries.trying(pick.token());
        if tries.hedge_after().is_some() {
            pick.mark_hedged();
        }
        let mut first = pin!(self.try_once(pick, tries.clone(), attempt.clone()));
        let Some(after) = tries.hedge_after() else { return first.await };
        tokio::select! {
            biased;
            ended = &mut first => return ended,
            () = sleep(after) => {}
        }
        if !tries.may_hedge(&self.budget, self.now()) {
            return first.await;
        }
        let Ok(mut pick) = self.picker.try_pick(tries.call()) else { return first.await };
        tries.trying(pick.token());
        pick.mark_hedged();
        pick.candidate().ejector.count_retry("hedge");
        let mut second = pin!(self.try_once(pick, tries.clone(), attempt.clone()));
        tokio::select! {
            biased;
            ended = &mut first => first_success(ended, second).await,
            ended = &mut second => first_success(ended, first).await,
        }
    }

    /// Makes one try, and reports its outcome to the pick.
    async fn try_once<T, E>(
        &self,
        pick: Pick,
        tries: Tries,
        attempt: impl AsyncFnOnce(Arc<Candidate>) -> Result<T, Failure<E>>,
    ) -> TryResult<T, E> {
        let answer = within(tries.try_for(self.now()), attempt(Arc::clone(pick.candidate())));
        let ended = tokio::select! {
            biased;
            answer = answer => TryResult::of(answer),
            other = replacement(pick.candidate(), &*self.picker, tries.call()), if tries.may_repeat() => {
                TryResult::Moved(other)
            }
        };
        match &ended {
            TryResult::Answered(_) | TryResult::Rejected(_) => pick.finish(Outcome::Succeeded),
            TryResult::Failed(outcome, error) => {
                if error.is_none() {
                    pick.candidate().note_failure(FailureKind::TimedOut);
                }
                pick.finish(*outcome);
            }
            TryResult::Moved(_) => drop(pick),
        }
        ended
    }

    fn now(&self) -> Time {
        Time::from_nanos(1) + self.origin.elapsed()
    }
}

/// How a try ended.
enum TryResult<T, E> {
    Answered(T),
    Rejected(E),
    Failed(Outcome, Option<E>),
    /// The member became unreachable, and this instance takes the call.
    Moved(Pick),
}

impl<T, E> TryResult<T, E> {
    /// `answer` is `None` if the try timed out.
    fn of(answer: Option<Result<T, Failure<E>>>) -> Self {
        match answer {
            Some(Ok(answer)) => Self::Answered(answer),
            Some(Err(Failure::Rejected(error))) => Self::Rejected(error),
            Some(Err(Failure::Failed(error))) => Self::Failed(Outcome::Failed, Some(error)),
            Some(Err(Failure::TurnedAway(error))) => Self::Failed(Outcome::TurnedAway, Some(error)),
            Some(Err(Failure::Refused(error))) => Self::Failed(Outcome::Refused, Some(error)),
            None => Self::Failed(Outcome::Failed, None),
        }
    }
}

/// The output of the future; `None` if it takes longer than `limit`.
pub(super) async fn within<F: Future>(limit: Option<Duration>, future: F) -> Option<F::Output> {
    match limit {
        Some(limit) => timeout(limit, future).await.ok(),
        None => Some(future.await),
    }
}

/// Returns the result of the try that ended first. If that try failed, waits for the other one and returns its result.
async fn first_success<T, E>(ended: TryResult<T, E>, other: impl Future<Output = TryResult<T, E>>) -> TryResult<T, E> {
    match ended {
        TryResult::Failed(..) => other.await,
        TryResult::Moved(unused) => {
            drop(unused);
            other.await
        }
        ended => ended,
    }
}

/// The clients that one member has created, by service and scope. Callers that ask for the same service share a client.
#[derive(Default, Debug)]
pub(crate) struct Clients(Mutex<BTreeMap<(Arc<str>, LookupScope), ServiceClient>>);

impl Clients {
    /// The client of this service in the reader's scope. The first request creates it.
    pub(crate) fn of(&self, reader: &ViewReader, service: &str) -> ServiceClient {
        // A panic cannot leave the map half changed, so a poisoned lock can be used.
        let mut clients = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (Arc::from(service), reader.scope().clone());
        if let Some(client) = clients.get(&key) {
            return client.clone();
        }
        // Service names may come from requests, so the map must not grow for ever. Clients are removed if their service
        // has no instance and no caller holds them.
        clients.retain(|(name, scope), client| {
            Arc::strong_count(&client.picker) > 1 || reader.scoped(scope.clone()).slot(name).is_some()
        });
        let client = ServiceClient::new(Picker::new(reader.clone(), service));
        clients.insert(key, client.clone());
        client
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::future::pending;
    use std::rc::Rc;
    use std::sync::Mutex;

    use super::*;
    use crate::select::balance::RoundRobin;
    use crate::select::discovery::{Discovery, InMemory};
    use crate::select::failover::Backoff;
    use crate::select::fixture::Fleet;

    fn caller(fleet: &Fleet, failover: Failover) -> ServiceClient {
        let picker = Picker::new(fleet.reader(), "web").with_seed(1).with_balancer(Box::new(RoundRobin::default()));
        ServiceClient::new(picker).with_failover(failover).expect("valid settings")
    }

    /// Lets simulated time pass.
    async fn pass(time: Duration) {
        let _ = timeout(time, pending::<()>()).await;
    }

    fn five() -> Fleet {
        Fleet::of_weights(&[1; 5])
    }

    fn id(candidate: &Arc<Candidate>) -> String {
        candidate.offered().instance.id.to_string()
    }

    #[test]
    fn a_failover_keeps_the_deadline_and_the_retries_that_were_set_before_it() {
        let client = ServiceClient::new(Picker::new(tidings_core::view::View::new().reader(), "web"));
        let (deadline, per_try) = (Duration::from_secs(2), Duration::from_secs(1));
        let failover = Failover::default().with_per_try(per_try);
        let client = client.with_deadline(deadline).with_retries(5).with_failover(failover).unwrap();
        assert_eq!(client.failover, failover.with_deadline(deadline).with_tries_max(6));
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_goes_to_another_instance_each_time_and_never_to_the_same() {
        let fleet = five();
        let caller = caller(&fleet, Failover { tries_max: 5, ..Failover::default() });
        let tried = Mutex::new(Vec::new());
        let answer: Result<(), _> = caller
            .call(Call::new().idempotent(), async |instance| {
                tried.lock().unwrap().push(id(&instance));
                Err(Failure::Failed("broken"))
            })
            .await;
        let why = NoRetryReason::Tries;
        assert_eq!(answer, Err(CallError::Failed { tries: 5, why, last: Some("broken") }));
        let tried = tried.into_inner().unwrap();
        assert_eq!(tried.iter().collect::<BTreeSet<_>>().len(), 5, "{tried:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn calls_survive_one_dead_instance_of_five_and_touch_it_once() {
        let fleet = five();
        let caller = caller(&fleet, Failover::default());
        let touched = Mutex::new(0);
        for _ in 0..1_000 {
            let answer = caller.call(Call::new(), async |instance| {
                if id(&instance) != "0002" {
                    return Ok(());
                }
                *touched.lock().unwrap() += 1;
                Err(Failure::Refused("connection refused"))
            });
            answer.await.expect("another one takes it");
        }
        assert_eq!(touched.into_inner().unwrap(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn what_must_not_be_made_twice_is_made_once() {
        let fleet = five();
        let caller = caller(&fleet, Failover::default());
        let failing = async |_| Err::<(), _>(Failure::Failed("broken"));
        let error = caller.call(Call::new(), failing).await.unwrap_err();
        assert_eq!(error.to_string(), "1 attempt failed: the call must not be made twice");
        let rejecting = async |_| Err::<(), _>(Failure::Rejected("no such customer"));
        let error = caller.call(Call::new().idempotent(), rejecting).await.unwrap_err();
        assert_eq!(error, CallError::Rejected("no such customer"));
        let candidates = caller.picker().candidates().unwrap();
        assert!(candidates.iter().all(|candidate| candidate.pending() == 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_try_that_hangs_ends_at_its_limit_and_the_call_at_its_deadline() {
        let fleet = five();
        let ms = Duration::from_millis;
        let backoff = Backoff { first: ms(1), max: ms(1) };
        let failover =
            Failover { per_try: Some(ms(100)), deadline: Some(ms(250)), tries_max: 8, backoff, ..Failover::default() };
        let caller = caller(&fleet, failover);
        let start = Instant::now();
        let hanging = async |_| pending::<Result<(), Failure<()>>>().await;
        let error = caller.call(Call::new().idempotent(), hanging).await.unwrap_err();
        assert_eq!(error, CallError::Failed { tries: 3, why: NoRetryReason::Deadline, last: None });
        assert!((ms(249)..ms(253)).contains(&start.elapsed()), "{:?}", start.elapsed());
    }

    /// If only this process cannot reach an instance, all other members still see it as healthy, and gossip does not
    /// remove it from the view. Only failed calls show the problem. The instance must then be ejected, but only in this
    /// process.
    #[tokio::test(start_paused = true)]
    async fn an_instance_that_only_this_process_cannot_reach_is_avoided_within_1500_ms() {
        let fleet = five();
        let ms = Duration::from_millis;
        let failover = Failover { per_try: Some(ms(250)), ..Failover::default() };
        // Round robin is the worst case: other balancers also avoid slow instances.
        let caller = Rc::new(caller(&fleet, failover));
        let begun = Rc::new(Mutex::new(Vec::new()));
        let start = Instant::now();
        let calling = tokio::task::LocalSet::new();
        let calls = calling.run_until(async {
            let mut calls = tokio::task::JoinSet::new();
            for _ in 0..400 {
                let (caller, begun) = (Rc::clone(&caller), Rc::clone(&begun));
                calls.spawn_local(async move {
                    let attempt = async |instance: Arc<Candidate>| {
                        if id(&instance) == "0002" {
                            begun.lock().unwrap().push(start.elapsed());
                            pending::<()>().await;
                        }
                        pass(ms(1)).await;
                        Ok::<_, Failure<()>>(())
                    };
                    caller.call(Call::new().idempotent(), attempt).await
                });
                pass(ms(10)).await;
            }
            calls.join_all().await
        });
        assert!(calls.await.iter().all(Result::is_ok));
        let begun = begun.lock().unwrap();
        assert!(!begun.is_empty() && begun.iter().all(|at| *at < ms(1_500)), "{begun:?}");
        assert_eq!(fleet.service().healthy().len(), 5, "the view is as it was");
    }

    #[tokio::test(start_paused = true)]
    async fn a_hedge_answers_for_an_instance_that_is_slow_and_the_slow_call_is_cancelled() {
        let fleet = five();
        let ms = Duration::from_millis;
        let caller = caller(&fleet, Failover { hedge_after: Some(ms(50)), ..Failover::default() });
        let tried = Mutex::new(Vec::new());
        let start = Instant::now();
        let attempt = async |instance: Arc<Candidate>| {
            tried.lock().unwrap().push(id(&instance));
            let is_first = tried.lock().unwrap().len() == 1;
            pass(if is_first { ms(1_000) } else { ms(10) }).await;
            Ok::<_, Failure<()>>(id(&instance))
        };
        let answer = caller.call(Call::new().idempotent(), attempt).await.unwrap();
        assert_eq!(start.elapsed(), ms(60));
        let tried = tried.into_inner().unwrap();
        assert_eq!((tried.len(), &answer), (2, &tried[1]));
        assert_ne!(tried[0], tried[1]);
        assert_eq!(caller.picker().stats().cancelled, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn if_one_of_two_hedged_tries_fails_the_other_one_answers() {
        let fleet = five();
        let ms = Duration::from_millis;
        let caller = caller(&fleet, Failover { hedge_after: Some(ms(50)), ..Failover::default() });
        let count = Mutex::new(0);
        let attempt = async |_| {
            *count.lock().unwrap() += 1;
            let is_first = *count.lock().unwrap() == 1;
            pass(if is_first { ms(100) } else { ms(1) }).await;
            if is_first { Ok("slow but sound") } else { Err(Failure::Failed(())) }
        };
        assert_eq!(caller.call(Call::new().idempotent(), attempt).await, Ok("slow but sound"));
    }

    #[tokio::test(start_paused = true)]
    async fn no_instance_at_all_and_no_instance_left_are_different_errors() {
        let none = Fleet::default();
        let answering = async |_| Ok::<_, Failure<()>>(());
        let error = caller(&none, Failover::default()).call(Call::new().idempotent(), answering).await.unwrap_err();
        assert_eq!(error, CallError::NoInstance(PickError::UnknownService { name: "web".into() }));
        let one = Fleet::of_weights(&[1]);
        let failing = async |_| Err::<(), _>(Failure::Failed("broken"));
        let error = caller(&one, Failover::default()).call(Call::new().idempotent(), failing).await.unwrap_err();
        assert_eq!(error.to_string(), "1 attempt failed: every instance of \"web\" was tried: 1 of 1");
    }

    fn patient() -> Failover {
        Failover::default().with_deadline(Duration::from_secs(5))
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_waits_for_the_only_instance_while_that_restarts() {
        let fleet = Fleet::of_weights(&[1]);
        let client = caller(&fleet, patient());
        let start = Instant::now();
        let attempt = async |_| {
            if start.elapsed() < Duration::from_secs(3) { Err(Failure::Refused("connection refused")) } else { Ok(()) }
        };
        // The call must not be made twice. It may be tried again, because no instance has received it.
        assert_eq!(client.call(Call::new(), attempt).await, Ok(()));
        assert!(start.elapsed() < Duration::from_millis(3_300), "{:?}", start.elapsed());
        // Without a deadline the call fails at once. With one, it also fails at once if an instance has received it.
        let start = Instant::now();
        let refusing = async |_| Err::<(), _>(Failure::Refused(()));
        assert!(caller(&fleet, Failover::default()).call(Call::new(), refusing).await.is_err());
        let failing = async |_| Err::<(), _>(Failure::Failed(()));
        assert!(client.call(Call::new(), failing).await.is_err());
        assert_eq!(start.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_waits_for_the_first_instance_until_its_deadline() {
        let memory = InMemory::new();
        let client = ServiceClient::new(Picker::new(memory.reader(), "web")).with_failover(patient()).unwrap();
        let answering = async |_| Ok::<_, Failure<()>>(());
        let start = Instant::now();
        let nobody = client.call(Call::new(), answering).await.unwrap_err();
        assert!(matches!(nobody, CallError::NoInstance(_)), "{nobody}");
        assert!((4_700..=5_000).contains(&start.elapsed().as_millis()), "{:?}", start.elapsed());
        let (called, _) = tokio::join!(client.call(Call::new(), answering), async {
            pass(Duration::from_secs(1)).await;
            memory.register(crate::select::fixture::instance("web")).unwrap();
        });
        assert_eq!(called, Ok(()));
        client.wait_ready(Duration::ZERO).await.unwrap();
    }

    async fn ask(instance: Arc<Candidate>, path: &str) -> Result<String, Failure<()>> {
        tokio::task::yield_now().await;
        Ok(format!("{}{path}", id(&instance)))
    }

    async fn with_async_closure(client: ServiceClient, path: String) -> String {
        client.call_borrowing(Call::new(), async |instance| ask(instance, &path).await).await.unwrap()
    }

    async fn with_closure_that_returns_a_future(client: ServiceClient, path: String) -> String {
        client.call_borrowing(Call::new(), |instance| ask(instance, &path)).await.unwrap()
    }

    #[tokio::test]
    async fn a_task_calls_with_borrowed_data() {
        let client = caller(&Fleet::of_weights(&[1]), Failover::default());
        assert_eq!(tokio::spawn(with_async_closure(client.clone(), "/a".into())).await.unwrap(), "0000/a");
        assert_eq!(tokio::spawn(with_closure_that_returns_a_future(client, "/b".into())).await.unwrap(), "0000/b");
    }

    #[tokio::test]
    async fn a_handler_calls_with_borrowed_data() {
        use axum::{body::Body, extract::Request, extract::State, handler::Handler};

        let client = caller(&Fleet::of_weights(&[1]), Failover::default());
        let first = async |State(client): State<ServiceClient>, path: String| with_async_closure(client, path).await;
        let second = async |State(client): State<ServiceClient>, path: String| {
            with_closure_that_returns_a_future(client, path).await
        };
        let request = || Request::new(Body::from("/a"));
        for answer in [first.call(request(), client.clone()).await, second.call(request(), client).await] {
            assert_eq!(axum::body::to_bytes(answer.into_body(), 100).await.unwrap(), "0000/a");
        }
    }

    #[tokio::test]
    async fn a_task_calls_with_a_closure_that_owns_what_cannot_be_cloned() {
        let client = caller(&Fleet::of_weights(&[1]), Failover::default());
        let path = tokio::sync::Mutex::new("/a".to_owned());
        let attempt = async move |instance: Arc<Candidate>| ask(instance, &path.lock().await).await;
        let answer = tokio::spawn(async move { client.call(Call::new(), attempt).await });
        assert_eq!(answer.await.unwrap().unwrap(), "0000/a");
    }

    #[test]
    fn all_that_ask_for_a_service_share_what_was_learned_and_names_without_instances_are_forgotten() {
        let fleet = Fleet::of_weights(&[1; 3]);
        let (clients, reader) = (Clients::default(), fleet.reader());
        clients.of(&reader, "web").pick().unwrap().finish(Outcome::Refused);
        assert_eq!(clients.of(&reader, "web").picker().stats().for_refused, 1);
        let other = clients.of(&reader.scoped(LookupScope::all()), "web");
        assert_eq!(other.picker().stats().for_refused, 0, "another scope has other instances");
        let held = clients.of(&reader, "held");
        (0..1_000).for_each(|n| _ = clients.of(&reader, &format!("unknown-{n}")));
        // Four clients remain: "web" in two scopes, "held", and the last of the unknown names.
        assert_eq!(clients.0.lock().unwrap().len(), 4);
        drop(held);
    }
}
