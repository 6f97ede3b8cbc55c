//! Finds another instance for an open call whose member has become unreachable.

use std::future::pending;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::{Call, Candidate, InstancePicker, InstanceRef, Pick};
use tidings_core::membership::MemberState;
use tidings_core::view::{Service, SlotListener};

/// How often a call whose member is unreachable looks for another instance, besides at each change of the service. The
/// end of an ejection is no such change.
const LOOK_AGAIN_AFTER: Duration = Duration::from_millis(500);

/// Waits until the member of `called` is unreachable and a healthy instance can take the call, and picks that instance.
/// While the member is reachable, this needs no timer: it looks again when the service changes.
pub(super) async fn replacement(called: &Candidate, picker: &impl InstancePicker, call: &Call) -> Pick {
    let instance = InstanceRef::of(called.offered());
    let mut is_lost = false;
    loop {
        let slot = called.ejector.view().slot(&called.offered().instance.service);
        // This comes before the snapshot is read, so that no change is missed.
        let changed = slot.as_ref().and_then(|slot| slot.listener()).map(|OpenCalls(changes)| changes.notified());
        // An instance that is no longer listed stays as it was seen last.
        is_lost = slot.as_ref().and_then(|slot| is_unreachable(&slot.load(), &instance)).unwrap_or(is_lost);
        if is_lost && let Some(pick) = pick_healthy(picker, call.clone()) {
            return pick;
        }
        let changed = async {
            match changed {
                Some(changed) => changed.await,
                None => pending().await,
            }
        };
        if is_lost && Handle::try_current().is_ok() {
            let _ = timeout(LOOK_AGAIN_AFTER, changed).await;
        } else {
            changed.await;
        }
    }
}

/// Wakes the open calls to a service when it changes.
#[derive(Default, Debug)]
struct OpenCalls(Notify);

impl SlotListener for OpenCalls {
    fn on_snapshot(&self) {
        self.0.notify_waiters();
    }
}

/// A suspicion is not enough, because most are cleared. A member that withdraws an instance or leaves may still answer
/// its open calls. `None` if the instance is not listed.
fn is_unreachable(service: &Service, instance: &InstanceRef) -> Option<bool> {
    let listed = service.all().iter().find(|offered| InstanceRef::of(offered) == *instance)?;
    Some(matches!(listed.member.state, MemberState::Unreachable | MemberState::Down))
}

/// Passes over the last known good instances, whose members do not answer either.
fn pick_healthy(picker: &impl InstancePicker, mut call: Call) -> Option<Pick> {
    while call.tries() < Call::TRIES_MAX {
        let pick = picker.try_pick(&call).ok()?;
        if !pick.is_stale() {
            return Some(pick);
        }
        call.note_tried(pick.token());
    }
    None
}

#[cfg(test)]
mod tests {
    use std::pin::{Pin, pin};
    use std::sync::Arc;
    use std::task::{Context, Poll, Waker};

    use super::*;
    use crate::select::failover::{Budget, Failover};
    use crate::select::fixture::{Fleet, instance};
    use crate::select::{Failure, Picker, ServiceClient};

    fn client(fleet: &Fleet) -> ServiceClient {
        ServiceClient::new(Picker::new(fleet.reader(), "web")).with_budget(Budget::new(0, 0).unwrap())
    }

    /// A call that goes to member 0 first. Members below `silent` never answer. The others answer with their number.
    async fn ask(client: &ServiceClient, call: Call, silent: u64) -> u64 {
        let first = client.picker().candidates().unwrap()[0].token();
        let attempt = async |instance: Arc<Candidate>| match instance.offered().member.peer.id.0 {
            owner if owner < silent => pending().await,
            owner => Ok::<_, Failure<()>>(owner),
        };
        client.call(call.to(first), attempt).await.unwrap()
    }

    fn poll(call: Pin<&mut impl Future<Output = u64>>) -> Poll<u64> {
        call.poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn an_open_call_moves_when_its_member_is_unreachable_and_not_when_it_is_suspect() {
        let mut fleet = Fleet::of_weights(&[1; 2]);
        let client = client(&fleet);
        let mut call = pin!(ask(&client, Call::new().idempotent(), 1));
        assert!(poll(call.as_mut()).is_pending());
        fleet.member(0, MemberState::Suspect);
        assert!(poll(call.as_mut()).is_pending());
        fleet.member(0, MemberState::Unreachable);
        assert_eq!(poll(call), Poll::Ready(1));
    }

    #[test]
    fn a_call_that_must_not_reach_a_second_instance_stays() {
        for (call, failover) in [(Call::new(), Failover::default()), (Call::new().idempotent(), Failover::single_try())]
        {
            let mut fleet = Fleet::of_weights(&[1; 2]);
            let client = client(&fleet).with_failover(failover).unwrap();
            let mut call = pin!(ask(&client, call, 1));
            assert!(poll(call.as_mut()).is_pending());
            fleet.member(0, MemberState::Unreachable);
            assert!(poll(call).is_pending());
        }
    }

    #[test]
    fn a_call_waits_while_no_other_instance_is_healthy() {
        let mut fleet = Fleet::of_weights(&[1; 3]);
        let client = client(&fleet);
        let mut call = pin!(ask(&client, Call::new().idempotent(), 1));
        assert!(poll(call.as_mut()).is_pending());
        (0..3).for_each(|owner| fleet.member(owner, MemberState::Unreachable));
        assert!(poll(call.as_mut()).is_pending());
        assert_eq!(client.picker().candidates().unwrap()[0].pending(), 1, "the first try is still open");
        fleet.up(3, instance("new"));
        assert_eq!(poll(call), Poll::Ready(3));
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_still_moves_after_its_unreachable_instance_is_no_longer_listed() {
        let mut fleet = Fleet::of_weights(&[1]);
        let client = client(&fleet);
        let mut call = pin!(ask(&client, Call::new().idempotent(), 1));
        assert!(poll(call.as_mut()).is_pending());
        fleet.member(0, MemberState::Unreachable);
        assert!(poll(call.as_mut()).is_pending());
        fleet.withdraw(0);
        assert!(poll(call.as_mut()).is_pending());
        fleet.up(1, instance("new"));
        assert_eq!(crate::registry::fixture::soon(call).await, 1);
    }

    #[test]
    fn a_call_moves_again() {
        let mut fleet = Fleet::of_weights(&[1; 2]);
        let client = client(&fleet);
        let mut call = pin!(ask(&client, Call::new().idempotent(), 2));
        assert!(poll(call.as_mut()).is_pending());
        fleet.member(0, MemberState::Down);
        assert!(poll(call.as_mut()).is_pending());
        fleet.up(2, instance("new"));
        fleet.member(1, MemberState::Unreachable);
        assert_eq!(poll(call), Poll::Ready(2));
    }

    #[cfg(feature = "http")]
    #[tokio::test]
    async fn twelve_open_get_requests_are_answered_by_another_instance() {
        use axum::{Router, body::Body, extract::Request, routing::get};
        use tokio::net::TcpListener;

        use crate::registry::fixture::soon;
        use crate::select::http::HttpClient;

        let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let sound = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let web = |at: &TcpListener| crate::Instance::new("web", at.local_addr().unwrap()).unwrap().with_id("web");
        let mut fleet = Fleet::default();
        fleet.up(0, web(&silent));
        let http = HttpClient::new(client(&fleet));
        let (mut requests, mut connections) = (Vec::new(), Vec::new());
        for _ in 0..12 {
            requests.push(tokio::spawn(http.request(Request::new(Body::empty()))));
            connections.push(soon(silent.accept()).await.unwrap());
        }
        fleet.up(1, web(&sound));
        tokio::spawn(axum::serve(sound, Router::new().route("/", get(async || "ok"))).into_future());
        fleet.member(0, MemberState::Unreachable);
        for request in requests {
            assert_eq!(soon(request).await.unwrap().unwrap().status(), 200);
        }
    }
}
