//! Adapters for [tower](https://docs.rs/tower): a stream of the instances of a service, and a layer that rejects
//! requests while this member drains.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_core::Stream;
use http::Response;
use http_body::Body;
use tower::discover::Change;
use tower::{Layer, Service};

use super::candidate::InstanceRef;
use super::candidate_set::ServiceSnapshot;
use super::guarded_body::GuardedBody;
use super::selector::Selector;
use crate::registry::{Draining, Gate, Pass, Registry, ServiceWatch};
use tidings_core::records::Instance;
use tidings_core::view::{ServiceInstance, StopReason, ViewReader};

type BoxedFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Gives the watches back when one of them has a change.
type NextChange = BoxedFuture<(Vec<ServiceWatch>, Result<(), StopReason>)>;

/// The healthy instances of a service, as a stream of changes. It implements [`Discover`](tower::discover::Discover),
/// so a program can map the instances to connections.
///
/// An instance that comes back is inserted again. An instance that changes its address or ports is also inserted again,
/// and replaces its old version. Other changes, such as a new weight, are not reported, because the program would make
/// a new connection for each. When the member stops, the last item is an error.
pub struct Discovered {
    reader: ViewReader,
    service: String,
    selector: Selector,
    inserted: BTreeMap<InstanceRef, ServiceInstance>,
    todo: Vec<Change<InstanceRef, ServiceInstance>>,
    /// `None` once the member has stopped.
    next: Option<NextChange>,
}

impl std::fmt::Debug for Discovered {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Discovered").field("shown", &self.inserted.len()).finish_non_exhaustive()
    }
}

impl Discovered {
    /// Follows the healthy instances of `service` that the selector accepts. The selector's near zones and its minimum
    /// ratio of healthy instances are ignored.
    pub fn new(registry: &Registry, service: &str, selector: Selector) -> Self {
        let selector = selector.within(registry.reader().scope());
        let reader = registry.reader().scoped(selector.whole_region());
        let regions = reader.failover_regions();
        let watch = |region: &ViewReader| registry.scoped(region.scope().clone()).watch(service);
        let watches = regions.iter().chain([&reader]).map(watch).collect();
        let next: BoxedFuture<_> = Box::pin(async move { (watches, Ok(())) });
        let service = service.to_owned();
        Self { reader, service, selector, inserted: BTreeMap::new(), todo: Vec::new(), next: Some(next) }
    }

    fn compare(&mut self) {
        let snapshot = ServiceSnapshot::of(&self.reader, &self.service, &self.selector);
        let healthy = snapshot.iter().flat_map(|one| one.service().healthy());
        let wanted = healthy.filter(|offered| self.selector.mismatch(offered).is_none());
        let now: BTreeMap<InstanceRef, ServiceInstance> =
            wanted.map(|offered| (InstanceRef::of(offered), offered.clone())).collect();
        for place in self.inserted.keys().filter(|place| !now.contains_key(place)) {
            self.todo.push(Change::Remove(place.clone()));
        }
        for (place, offered) in &now {
            if self.inserted.get(place).is_none_or(|shown| has_moved(&shown.instance, &offered.instance)) {
                self.todo.push(Change::Insert(place.clone(), offered.clone()));
            }
        }
        // Changes are taken from the end, so this puts the removals first.
        self.todo.reverse();
        self.inserted = now;
    }
}

async fn first_change(watches: &mut [ServiceWatch]) -> Result<(), StopReason> {
    let mut changes: Vec<_> = watches.iter_mut().map(|watch| Box::pin(watch.published())).collect();
    std::future::poll_fn(|context| {
        changes.iter_mut().map(|change| change.as_mut().poll(context)).find(Poll::is_ready).unwrap_or(Poll::Pending)
    })
    .await
}

fn has_moved(before: &Instance, after: &Instance) -> bool {
    (&before.address, &before.ports, &before.addresses) != (&after.address, &after.ports, &after.addresses)
}

impl Stream for Discovered {
    type Item = Result<Change<InstanceRef, ServiceInstance>, StopReason>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            if let Some(change) = self.todo.pop() {
                return Poll::Ready(Some(Ok(change)));
            }
            let Some(next) = &mut self.next else { return Poll::Ready(None) };
            let (mut watches, result) = ready!(next.as_mut().poll(context));
            if let Err(reason) = result {
                self.next = None;
                return Poll::Ready(Some(Err(reason)));
            }
            self.compare();
            self.next = Some(Box::pin(async move {
                let result = first_change(&mut watches).await;
                (watches, result)
            }));
        }
    }
}

/// Rejects HTTP requests while the member drains. The drain also waits for requests in progress, until the server has
/// taken the last part of each response. The server may still be writing that part, so also wait for the server, as
/// [`Registry::serve_until_signal`] does.
#[derive(Clone, Debug)]
pub struct DrainLayer<F> {
    gate: Gate,
    refuse: F,
}

impl<F> DrainLayer<F> {
    /// A layer for this gate, see [`Registry::gate`]. `refuse` makes the response to a rejected request. The response
    /// should tell the caller that nothing was done: `503 Service Unavailable`, or gRPC's `UNAVAILABLE`.
    pub fn new(gate: &Gate, refuse: F) -> Self {
        Self { gate: gate.clone(), refuse }
    }
}

impl<S, F: Clone> Layer<S> for DrainLayer<F> {
    type Service = DrainService<S, F>;

    fn layer(&self, inner: S) -> DrainService<S, F> {
        DrainService { inner, gate: self.gate.clone(), refuse: self.refuse.clone() }
    }
}

/// A service that rejects requests while the member drains; see [`DrainLayer`].
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct DrainService<S, F> {
    inner: S,
    gate: Gate,
    refuse: F,
}

impl<S, F, Req, B> Service<Req> for DrainService<S, F>
where
    S: Service<Req, Response = Response<B>>,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
    B: Body + Send + 'static,
    F: Fn(Draining) -> Result<Response<B>, S::Error>,
{
    type Response = Response<GuardedBody<B, Pass>>;
    type Error = S::Error;
    type Future = BoxedFuture<Result<Self::Response, S::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Req) -> Self::Future {
        match self.gate.call() {
            Ok(pass) => {
                let answer = self.inner.call(request);
                Box::pin(async move { Ok(answer.await?.map(|body| GuardedBody::new(body, Some(pass)))) })
            }
            Err(draining) => {
                let answer = (self.refuse)(draining).map(|answer| answer.map(|body| GuardedBody::new(body, None)));
                Box::pin(std::future::ready(answer))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use bytes::Bytes;
    use http_body_util::{BodyExt, Full};
    use tower::service_fn;

    use super::*;
    use crate::registry::fixture::{member, soon, web};

    #[tokio::test]
    async fn a_drain_turns_work_away_and_waits_for_the_last_byte_of_what_is_under_way() {
        let gate = Gate::new();
        let answer = |text: &'static str| Ok::<_, Infallible>(Response::new(Full::new(Bytes::from(text))));
        let inner = service_fn(move |()| async move { answer("served") });
        let mut service = DrainLayer::new(&gate, move |_: Draining| answer("unavailable")).layer(inner);
        let under_way = service.call(()).await.unwrap();
        gate.close();
        let text = async |answer: Response<GuardedBody<_, _>>| answer.into_body().collect().await.unwrap().to_bytes();
        assert_eq!(text(service.call(()).await.unwrap()).await, "unavailable");
        assert_eq!(gate.calls(), 1, "its headers are here, and its body is not");
        assert_eq!(text(under_way).await, "served");
        soon(gate.idle()).await;
    }

    async fn next(discovered: &mut Discovered) -> Option<Result<Change<InstanceRef, ServiceInstance>, StopReason>> {
        soon(std::future::poll_fn(|context| Pin::new(&mut *discovered).poll_next(context))).await
    }

    #[tokio::test]
    async fn instances_are_discovered_as_they_come_move_and_go_and_not_when_only_their_weight_changes() {
        let registry = member("a", &[]).await;
        let mut discovered = Discovered::new(&registry, "web", Selector::new());
        let web = registry.register(web(80)).await.expect("it is new");
        assert!(matches!(next(&mut discovered).await, Some(Ok(Change::Insert(..)))));
        web.update(|web| web.weight = 7).await.expect("it is there");
        web.update(|web| web.address.port = 81).await.expect("it is there");
        assert!(
            matches!(next(&mut discovered).await, Some(Ok(Change::Insert(_, now))) if now.instance.address.port == 81)
        );
        drop(web);
        assert!(matches!(next(&mut discovered).await, Some(Ok(Change::Remove(place))) if place.owner == registry.id()));
        registry.leave().await.expect("it leaves");
        assert!(matches!(next(&mut discovered).await, Some(Err(StopReason::Left))));
        assert!(next(&mut discovered).await.is_none());
    }
}
