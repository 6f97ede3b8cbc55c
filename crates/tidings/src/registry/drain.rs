//! Takes a member, or one of its instances, out of service without losing a call.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::oneshot;

use super::TagEdit;
use crate::LIFECYCLE_LOG;
use crate::driver::{DriverCommand, DriverHandle};
use crate::registry::seam::AgentSeam;
use tidings_core::effect::{DeliveryResult, UnconfirmedMember, UnconfirmedReason};
use tidings_core::records::{Key, MemberTags};
use tidings_core::view::StopReason;

/// The longest time that a drain waits for members to confirm that they know of it. After this time the drain
/// continues, and reports the members that have not confirmed.
pub const CONFIRM_WAIT_MAX: Duration = Duration::from_secs(5);

/// A tag that a member gives itself just before it leaves, if its drain was not [clean](Drained::is_clean).
pub const DRAIN_TIMED_OUT_TAG: &str = "tidings-drain-timed-out";

/// A tag with which a member says that its program has ended unasked: with `code N`, `signal N` or `an error`. Agents
/// then take the end of its instances for a failure.
pub const PROGRAM_ENDED_TAG: &str = "tidings-program-ended";

/// The time that gossip gets to spread [`DRAIN_TIMED_OUT_TAG`]. Members ignore it after the leave message.
const TAG_SPREADS_WITHIN: Duration = Duration::from_millis(250);

impl AgentSeam<'_> {
    /// Sets [`PROGRAM_ENDED_TAG`], unless a drain has begun. Returns whether it did.
    pub async fn announce_program_end(self, how: &str) -> bool {
        let Ok(tags) = MemberTags::new([(PROGRAM_ENDED_TAG, how)]) else { return false };
        !self.driver().shared().has_drain_begun.load(Ordering::Relaxed)
            && self.change_tags(tags, Vec::<String>::new()).await.is_ok()
    }

    /// Like [`drain`](super::Registry::drain), but waits for work until `gives_up` is ready. `timeout` limits only the
    /// wait for confirmations.
    pub async fn drain_until(self, timeout: Duration, gives_up: impl Future) -> Result<Drained, StopReason> {
        let is_over = |_| async {
            tokio::select! {
                _ = gives_up => {}
                _ = self.stopped() => {}
            }
        };
        drain_with(self.driver(), timeout, is_over).await
    }

    /// Lets the drains go on that wait for callers that poll, and later ones too. The program serves no calls any more.
    pub fn skip_drain_delay(self) {
        self.driver().shared().drain_delay.set(Duration::ZERO);
    }

    /// Whether a drain has begun, or the member has stopped. The gate closes only after the delay of a drain.
    pub fn is_draining(self) -> bool {
        self.driver().shared().has_drain_begun.load(Ordering::Relaxed) || self.gate().is_closed()
    }

    /// Whether any drain of this member timed out before it was complete.
    pub fn has_drain_timed_out(self) -> bool {
        self.driver().shared().has_drain_timed_out.load(Ordering::Relaxed)
    }
}

/// See [`Registry::drain`](super::Registry::drain).
pub(super) async fn drain(driver: &DriverHandle, timeout: Duration) -> Result<Drained, StopReason> {
    // This timer also completes when the member stops.
    drain_with(driver, timeout, |left| driver.sleep(left)).await
}

/// Waits for work until `is_over` is ready, which is told how much of the timeout is left.
async fn drain_with<F: Future>(
    driver: &DriverHandle,
    timeout: Duration,
    is_over: impl FnOnce(Duration) -> F,
) -> Result<Drained, StopReason> {
    let (clock, gate) = (driver.shared().clock, &driver.shared().gate);
    let began = clock.now();
    let heard = match announce_drain(driver, timeout) {
        Ok(heard) => driver.wait_for_reply(heard).await,
        Err(_) => Err(driver.shared().stop_reason().await),
    };
    let heard = heard?;
    let confirmed_after = clock.now().since(began);
    let delayed_until = tokio::select! {
        biased;
        end = driver.shared().drain_delay.wait(began, timeout, |span| driver.sleep(span)) => end,
        // An earlier drain has waited already.
        () = gate.closed() => clock.now(),
    };
    let is_over = is_over((delayed_until + timeout).since(clock.now()));
    let (calls_left, tasks_left) = tokio::select! {
        biased;
        // All work has ended, so both counts are 0. They are not read again, because the gate also counts a call that
        // it refuses for a moment.
        () = gate.idle() => (0, 0),
        _ = is_over => (gate.calls(), gate.tasks()),
    };
    let DeliveryResult { confirmed, unconfirmed } = DeliveryResult::clone(&heard);
    let took = clock.now().since(began);
    let drained = Drained { confirmed, unconfirmed, confirmed_after, calls_left, tasks_left, took };
    if !drained.is_clean() {
        announce_timeout(driver, drained.confirmed > 0).await;
    }
    leave(driver).await?;
    tracing::info!(target: LIFECYCLE_LOG, member = %driver.shared().name, took = %format_args!("{took:.1?}"),
        is_clean = drained.is_clean(),
        "drained, and left the cluster");
    Ok(drained)
}

/// Tells the other members that the drain has timed out. A member that has no room for the tag leaves without it.
async fn announce_timeout(driver: &DriverHandle, has_listeners: bool) {
    driver.shared().has_drain_timed_out.store(true, Ordering::Relaxed);
    let Ok(set) = MemberTags::new([(DRAIN_TIMED_OUT_TAG, "true")]) else { return };
    let tagged = driver.request(|done| DriverCommand::Tags(TagEdit::Change { set, remove: Vec::new() }, done)).await;
    if has_listeners && matches!(tagged, Ok(Ok(_))) {
        // If the member stops meanwhile, `leave` says why.
        let _ = driver.sleep(TAG_SPREADS_WITHIN).await;
    }
}

/// Informs all members that this one drains, and lets the driver close the gate. The returned receiver gets the members
/// that confirmed the drain.
pub(super) fn announce_drain(
    driver: &DriverHandle,
    timeout: Duration,
) -> Result<oneshot::Receiver<Arc<DeliveryResult>>, StopReason> {
    driver.shared().has_drain_begun.store(true, Ordering::Relaxed);
    let (done, heard) = oneshot::channel();
    driver.send(DriverCommand::Drain { within: timeout, done })?;
    Ok(heard)
}

/// See [`Registry::leave`](super::Registry::leave).
pub(super) async fn leave(driver: &DriverHandle) -> Result<(), StopReason> {
    // Sending fails if the member has stopped already. The next line returns the reason.
    let _ = driver.send(DriverCommand::Leave);
    match driver.shared().stop_reason().await {
        StopReason::Left => Ok(()),
        reason => Err(reason),
    }
}

/// See [`Registry::wait_until_confirmed`](super::Registry::wait_until_confirmed).
pub(super) async fn wait_until_confirmed(
    driver: &DriverHandle,
    id: &Key,
    timeout: Duration,
) -> Result<DrainedInstance, StopReason> {
    let clock = driver.shared().clock;
    let began = clock.now();
    let confirm = |done| DriverCommand::Confirm { key: id.clone(), within: timeout, done };
    let heard = driver.request(confirm).await?;
    let confirmed = heard.confirmed + 1;
    let members = confirmed + heard.unconfirmed.len();
    Ok(DrainedInstance { members, confirmed, took: clock.now().since(began) })
}

/// The result of [`Registry::drain`](super::Registry::drain). The member has left.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Drained {
    /// The number of members that confirmed that this one accepts no new work.
    pub confirmed: usize,
    /// The members that did not confirm the drain. They may have sent calls until they received the leave message.
    pub unconfirmed: Vec<UnconfirmedMember>,
    /// Time from the start of the drain to the last confirmation, or to the end of the wait for confirmations.
    pub confirmed_after: Duration,
    /// The number of calls that were still in progress when the member left.
    pub calls_left: u64,
    /// The number of tasks that were still in progress when the member left.
    pub tasks_left: u64,
    /// The duration of the whole drain, up to the leave message.
    pub took: Duration,
}

impl Drained {
    /// Whether no work was cut off: all calls and tasks had ended, and every reachable member had confirmed the drain.
    pub fn is_clean(&self) -> bool {
        let is_silent = |member: &UnconfirmedMember| member.reason == UnconfirmedReason::Silent;
        self.calls_left + self.tasks_left == 0 && !self.unconfirmed.iter().any(is_silent)
    }
}

/// The result of draining one instance.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct DrainedInstance {
    /// The number of members that had to learn that the instance drains, including this member.
    pub members: usize,
    /// The number of members that know that the instance drains, including this member.
    pub confirmed: usize,
    /// The duration of the drain.
    pub took: Duration,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::RegisterError;
    use crate::registry::fixture::{PATIENCE, is_free, member, soon, until, web};
    use tidings_core::effect::InputError;
    use tidings_core::view::{LookupError, Status};

    #[tokio::test]
    async fn one_instance_is_drained_while_another_goes_on_and_can_be_taken_back() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let one = soon(b.register(web(80))).await.unwrap();
        let _other = soon(b.register(web(81))).await.unwrap();
        let mut seen = a.watch("web");
        until(&mut seen, |web| web.healthy().len() == 2).await;
        let drained = soon(one.drain(PATIENCE)).await.unwrap();
        assert_eq!((drained.members, drained.confirmed), (2, 2));
        let called = a.lookup("web").unwrap();
        assert_eq!((called.healthy().len(), called.healthy()[0].instance.address.port), (1, 81));
        assert!(b.gate().call().is_ok());
        soon(one.update(|instance| instance.status = tidings_core::records::InstanceStatus::Passing)).await.unwrap();
        until(&mut seen, |web| web.healthy().len() == 2).await;
    }

    #[tokio::test]
    async fn leaving_tells_the_others_and_frees_the_port() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let (mut seen_by_a, mut own) = (a.watch("web"), b.watch("web"));
        let registration = soon(b.register(web(80))).await.unwrap();
        until(&mut seen_by_a, |web| web.healthy().len() == 1).await;
        let mut events = b.events();
        soon(b.leave()).await.unwrap();
        assert!(is_free(b.local_addr()));
        until(&mut seen_by_a, |web| web.all().is_empty()).await;

        assert_eq!(b.status(), Status::Stopped(StopReason::Left));
        assert_eq!(b.lookup("web").unwrap_err(), LookupError::Stopped(StopReason::Left));
        assert_eq!(soon(b.register(web(81))).await.unwrap_err(), RegisterError::Stopped(StopReason::Left));
        assert_eq!(soon(registration.withdraw()).await, Err(RegisterError::Stopped(StopReason::Left)));
        assert_eq!(soon(b.seam().member_stats()).await, Err(StopReason::Left));
        soon(b.leave()).await.expect("it has left already");
        while soon(own.changed()).await.is_ok() {}
        while soon(events.next()).await.is_some() {}
        assert!(soon(b.watch("web").changed()).await.is_err() && soon(b.events().next()).await.is_none());
    }

    #[tokio::test]
    async fn a_drain_informs_all_members_and_waits_for_work_inside_the_gate() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let mut seen = a.watch("web");
        let _registration = soon(b.register(web(80))).await.unwrap();
        until(&mut seen, |web| web.healthy().len() == 1).await;
        let call = b.gate().call().unwrap();
        let (draining, closed) = (b.clone(), b.gate().closed());
        let drain = tokio::spawn(async move { draining.drain(PATIENCE).await });
        until(&mut seen, |web| web.healthy().is_empty() && web.all().len() == 1).await;
        soon(closed).await;
        assert_eq!(soon(b.register(web(81))).await.unwrap_err(), RegisterError::Refused(InputError::Draining));
        assert!(b.gate().call().is_err() && !drain.is_finished(), "a call is inside");
        drop(call);
        let drained = soon(drain).await.unwrap().expect("it leaves");
        assert!(drained.is_clean() && drained.confirmed == 1, "{drained:?}");
        assert_eq!(a.lookup("web").unwrap_err(), LookupError::UnknownService { name: "web".into() });
        assert_eq!(b.status(), Status::Stopped(StopReason::Left));
        assert!(soon(b.drain(PATIENCE)).await.is_err(), "it has left already");
    }

    #[tokio::test]
    async fn a_drain_ends_when_its_member_leaves_and_reports_remaining_work() {
        let a = member("a", &[]).await;
        let _call = a.gate().call().unwrap();
        let draining = a.clone();
        let drain = tokio::spawn(async move { draining.drain(10 * PATIENCE).await });
        soon(a.gate().closed()).await;
        soon(a.leave()).await.unwrap();
        let drained = soon(drain).await.unwrap().expect("it has left");
        assert_eq!((drained.calls_left, drained.is_clean()), (1, false));
    }

    #[tokio::test]
    async fn the_gate_closes_when_the_member_stops_for_any_reason() {
        for end in [DriverCommand::Leave, DriverCommand::Panic] {
            let a = member("a", &[]).await;
            let closed = a.gate().closed();
            a.driver().send(end).unwrap();
            soon(closed).await;
            assert!(matches!(a.status(), Status::Stopped(_)), "the reason is known once the gate is closed");
        }
    }

    #[tokio::test]
    async fn a_call_that_asks_for_a_drain_does_not_hold_it_up() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let _web = soon(b.register(web(80))).await.unwrap();
        let call = b.gate().call().unwrap();
        b.begin_drain(10 * PATIENCE).unwrap();
        drop(call);
        soon(b.gate().closed()).await;
        assert!(soon(b.drain(10 * PATIENCE)).await.unwrap().is_clean());
    }

    #[tokio::test]
    async fn a_drain_that_takes_too_long_leaves_and_reports_remaining_work() {
        let a = member("a", &[]).await;
        let _call = a.gate().call().unwrap();
        let _task = a.gate().task().unwrap();
        let drained = soon(a.drain(Duration::from_millis(50))).await.unwrap();
        assert_eq!((drained.calls_left, drained.tasks_left, drained.is_clean()), (1, 1, false));
        assert_eq!(a.status(), Status::Stopped(StopReason::Left));
    }
}
