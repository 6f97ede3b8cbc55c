//! The guard of an instance that this member has registered: it updates, drains, withdraws or keeps the instance.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use tokio::sync::{Mutex, oneshot};

use super::{DrainedInstance, Registry};
use crate::driver::{DriverCommand, RegistrationRefusal, unix_ms};
use tidings_core::effect::InputError;
pub use tidings_core::own::RegisterError;
use tidings_core::records::{Instance, InstanceStatus, Key};

/// An instance that this member has registered. Dropping the guard withdraws the instance, without waiting.
///
/// The guard is also a handle to the member, which runs as long as the guard exists. At the end of `main`, wait for
/// [`Registry::leave`] or [`Registry::drain`], which inform every member. If `main` only drops the guard, the process
/// ends before the instance is withdrawn. [`withdraw`](Self::withdraw) does not replace leaving either: when it
/// returns, only a few members have received the withdrawal, and the others believe that this member has crashed.
#[derive(Debug)]
#[must_use = "dropping it withdraws the instance"]
pub struct Registration {
    pub(super) registry: Registry,
    pub(super) serial: u64,
    id: Key,
    instance: ArcSwap<Instance>,
    /// Held during an update, so that concurrent updates follow one another and none is lost.
    update_lock: Mutex<()>,
    withdraws_on_drop: bool,
}

impl Registration {
    /// Registers an instance; see [`Registry::register`].
    pub(super) async fn begin(registry: &Registry, mut instance: Instance) -> Result<Self, RegisterError> {
        if instance.id.is_member() {
            instance.id = Instance::default_id(&instance.service, registry.name(), instance.address.port);
        }
        if instance.registered_at == 0 {
            instance.registered_at = unix_ms();
        }
        instance.check().map_err(RegisterError::Invalid)?;
        let serial = registry.driver().shared().next_serial();
        let instance = Arc::new(instance);
        let (done, result) = oneshot::channel();
        let command = DriverCommand::Register { serial, instance: Arc::clone(&instance), done };
        registry.driver().send(command).map_err(RegisterError::Stopped)?;
        // The guard is created before the driver answers. If the caller stops waiting, the guard is dropped and
        // withdraws the instance.
        let mut guard = Self {
            registry: registry.clone(),
            serial,
            id: instance.id.clone(),
            instance: ArcSwap::new(instance),
            update_lock: Mutex::new(()),
            withdraws_on_drop: true,
        };
        let result = registry.driver().wait_for_reply(result).await.map_err(RegisterError::Stopped)?;
        guard.withdraws_on_drop = result.is_ok();
        match result {
            Ok(()) => Ok(guard),
            Err(RegistrationRefusal::IdInUse) => Err(RegisterError::IdInUse { id: guard.id().clone() }),
            Err(RegistrationRefusal::Input(error)) => Err(RegisterError::Refused(error)),
        }
    }

    /// The id of the instance.
    pub fn id(&self) -> &Key {
        &self.id
    }

    /// The instance as the program has stated it. A [check](Self::set_check) or the
    /// [watchdog](super::Builder::watchdog) may publish another status, and a wildcard is published as the address of
    /// the member. An [operator](super::Builder::remote_changes) may have changed or withdrawn the instance.
    pub fn instance(&self) -> Arc<Instance> {
        self.instance.load_full()
    }

    /// Changes the instance, except its id. When this returns, the change is being sent to the other members. If the
    /// instance is the same as before, nothing is sent. Concurrent updates are made one after the other.
    ///
    /// # Errors
    /// See [`RegisterError`]; the instance stays registered as it was.
    pub async fn update(&self, change: impl FnOnce(&mut Instance)) -> Result<(), RegisterError> {
        let _turn = self.update_lock.lock().await;
        let before = self.instance();
        let mut after = Instance::clone(&before);
        change(&mut after);
        after.registered_at = before.registered_at;
        if after == *before {
            return Ok(());
        }
        if after.id != self.id {
            return Err(RegisterError::IdChanged { before: self.id.clone(), after: after.id });
        }
        after.check().map_err(RegisterError::Invalid)?;
        let after = Arc::new(after);
        let (done, result) = oneshot::channel();
        let command = DriverCommand::Update { serial: self.serial, instance: Arc::clone(&after), done };
        self.registry.driver().send(command).map_err(RegisterError::Stopped)?;
        // The new instance is stored before the driver answers, because the driver most likely makes the change even if
        // the caller stops waiting.
        self.instance.store(after);
        let result = self.registry.driver().wait_for_reply(result).await;
        if !matches!(result, Ok(Ok(()))) {
            self.instance.store(before);
        }
        result.map_err(RegisterError::Stopped)?.map_err(|refusal| RegisterError::Refused(self.input_error(refusal)))
    }

    /// Takes the instance out of service without losing a call, while the member and its other instances continue.
    /// Marks the instance as draining, and waits until all members have confirmed that they know this, but no longer
    /// than `timeout` or [`CONFIRM_WAIT_MAX`](super::CONFIRM_WAIT_MAX). Then waits for the calls that are on their way
    /// or in the listen queue. Afterwards, finish the instance's work and [withdraw](Self::withdraw) it.
    ///
    /// If this future is dropped early, the instance stays draining. To undo a drain, [update](Self::update) the
    /// status, for example to [`Passing`](InstanceStatus::Passing).
    ///
    /// # Errors
    /// As for [`update`](Self::update).
    pub async fn drain(&self, timeout: Duration) -> Result<DrainedInstance, RegisterError> {
        self.update(|instance| instance.status = InstanceStatus::Draining).await?;
        self.registry.seam().wait_until_confirmed(&self.id, timeout).await.map_err(RegisterError::Stopped)
    }

    /// Whether another member lists an instance of this service at the same address, as processes do that share a port.
    /// Callers then keep using their connections to this process after its drain, so it must not close idle ones
    /// unannounced.
    pub fn is_address_shared(&self) -> bool {
        let me = self.registry.peer();
        let instance = self.instance();
        let address = instance.address.published_at(me.addr.ip());
        let service = self.registry.reader().scoped(super::LookupScope::all()).service(&instance.service);
        let mut listed = service.iter().flat_map(|service| service.all());
        listed.any(|one| one.member.peer.id != me.id && one.instance.address == address)
    }

    /// Withdraws the instance. When this returns, the withdrawal is being sent to the other members.
    ///
    /// # Errors
    /// See [`RegisterError`].
    pub async fn withdraw(mut self) -> Result<(), RegisterError> {
        self.withdraws_on_drop = false;
        let command = |done| DriverCommand::Withdraw { serial: self.serial, key: self.id.clone(), done: Some(done) };
        let result = self.registry.driver().request(command).await.map_err(RegisterError::Stopped)?;
        result.map_err(|refusal| RegisterError::Refused(self.input_error(refusal)))
    }

    /// Drops the guard but keeps the instance registered, until the member leaves or registers an instance with the
    /// same id.
    pub fn keep(mut self) {
        self.withdraws_on_drop = false;
        // Sending fails if the member has stopped. Then there is no instance to keep.
        let _ = self.registry.driver().send(DriverCommand::Keep { serial: self.serial, key: self.id().clone() });
    }

    fn input_error(&self, refusal: RegistrationRefusal) -> InputError {
        match refusal {
            RegistrationRefusal::Input(error) => error,
            RegistrationRefusal::IdInUse => InputError::UnknownInstance(self.id().clone()),
        }
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        if self.withdraws_on_drop {
            // Sending fails if the member has stopped. Then its instances are gone already.
            let _ = self.registry.driver().send(DriverCommand::Withdraw {
                serial: self.serial,
                key: self.id().clone(),
                done: None,
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future as _;
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;
    use crate::registry::fixture::{member, soon, until, web};
    use tidings_core::effect::Event;

    #[tokio::test]
    async fn other_members_see_the_address_of_the_member_in_place_of_a_wildcard() {
        let (a, listener) = (member("a", &[]).await, std::net::TcpListener::bind("0.0.0.0:0").unwrap());
        let seen = member("b", &[&a]).await;
        let web = soon(a.register_listener("web", &listener)).await.unwrap();
        soon(web.update(|web| web.weight = 2)).await.unwrap();
        let mut watch = seen.watch("web");
        until(&mut watch, |web| web.healthy().iter().any(|one| one.instance.weight == 2)).await;
        let expected = (a.peer().addr.ip(), listener.local_addr().unwrap().port()).into();
        assert_eq!(watch.current().healthy()[0].instance.address, expected);
    }

    #[tokio::test]
    async fn dropping_a_guard_withdraws_and_keeping_does_not() {
        let a = member("a", &[]).await;
        let dropped = soon(a.register(web(80))).await.unwrap();
        let kept = soon(a.register(web(81))).await.unwrap();
        assert_eq!(a.lookup("web").unwrap().healthy().len(), 2, "an own instance is in the own view at once");
        kept.keep();
        drop(dropped);
        let mut watch = a.watch("web");
        until(&mut watch, |web| web.all().len() == 1).await;
        assert_eq!(watch.current().all()[0].instance.id.as_str(), "web@a:81");
        // A new registration may take over an instance that has no guard.
        let again = soon(a.register(web(81).with_weight(3))).await.unwrap();
        soon(again.withdraw()).await.unwrap();
        assert!(a.services().is_empty());
    }

    #[tokio::test]
    async fn an_id_is_registered_once_and_the_second_try_leaves_the_first() {
        let a = member("a", &[]).await;
        let first = soon(a.register(web(80))).await.unwrap();
        let error = soon(a.register(web(80))).await.unwrap_err();
        assert_eq!(error, RegisterError::IdInUse { id: first.id().clone() });
        soon(a.seam().member_stats()).await.unwrap();
        assert_eq!(a.lookup("web").unwrap().healthy().len(), 1);
    }

    #[tokio::test]
    async fn dropping_the_register_future_leaves_nothing_registered() {
        let a = member("a", &[]).await;
        let mut events = a.events();
        // The driver has a thread of its own, and could answer within the first poll.
        let (resume, resumed) = std::sync::mpsc::channel();
        soon(a.driver().request(|paused| DriverCommand::Pause { paused, resumed })).await.unwrap();
        {
            let mut register = pin!(a.register(web(80)));
            let mut context = Context::from_waker(Waker::noop());
            assert!(register.as_mut().poll(&mut context).is_pending(), "it waits for the driver");
        }
        drop(resume);
        let mut seen = Vec::new();
        while seen.len() < 2 {
            match soon(events.next()).await {
                Some(Ok(Event::ServiceUp { .. })) => seen.push("up"),
                Some(Ok(Event::ServiceDown { .. })) => seen.push("down"),
                Some(_) => {}
                None => panic!("the member runs"),
            }
        }
        assert_eq!(seen, ["up", "down"]);
        assert!(a.services().is_empty());
    }

    #[tokio::test]
    async fn what_an_update_may_not_do_changes_nothing() {
        let a = member("a", &[]).await;
        let registration = soon(a.register(web(80))).await.unwrap();
        let renamed = soon(registration.update(|instance| instance.id = Key::from("other"))).await;
        assert!(matches!(renamed, Err(RegisterError::IdChanged { .. })));
        let invalid = soon(registration.update(|instance| instance.service = Arc::from(""))).await;
        assert!(matches!(invalid, Err(RegisterError::Invalid(_))));
        assert_eq!(&*registration.instance().service, "web");
        assert!(a.lookup("web").is_ok());
    }

    #[tokio::test]
    async fn changes_of_an_instance_by_several_tasks_are_all_made() {
        let a = member("a", &[]).await;
        let web = soon(a.register(web(80).with_weight(1))).await.unwrap();
        let heavier = async || {
            for _ in 0..20 {
                web.update(|instance| instance.weight += 1).await.unwrap();
            }
        };
        soon(async { tokio::join!(heavier(), heavier()) }).await;
        assert_eq!((web.instance().weight, a.lookup("web").unwrap().healthy()[0].instance.weight), (41, 41));
    }

    #[tokio::test]
    async fn registrations_that_wait_together_make_one_snapshot_before_they_are_answered() {
        let a = member("a", &[]).await;
        let (resume, resumed) = std::sync::mpsc::channel();
        soon(a.driver().request(|paused| DriverCommand::Pause { paused, resumed })).await.unwrap();
        let mut waiting: Vec<_> = (1..=20).map(|port| Box::pin(a.register(web(port)))).collect();
        for registration in &mut waiting {
            assert!(registration.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        }
        let snapshots = a.reader().published();
        drop(resume);
        let _first = soon(&mut waiting[0]).await.unwrap();
        assert_eq!((a.lookup("web").unwrap().len(), a.reader().published() - snapshots), (20, 1));
    }
}
