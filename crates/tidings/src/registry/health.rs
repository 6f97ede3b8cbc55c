//! How a program states its health: a check for an instance, and the watchdog of its runtime.

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;

use super::{Builder, RegisterError, Registration, Registry};
use crate::driver::{CheckFn, CheckRunner, DriverCommand, LoopProbe, WatchedLoop};
use tidings_core::records::{Instance, InstanceStatus};

/// An async function that says whether an instance can serve; see [`Registration::set_check`].
#[derive(Clone)]
#[must_use = "it runs once it is given to `Registration::set_check`"]
pub struct HealthCheck {
    check: CheckFn,
    every: Duration,
    timeout: Duration,
}

impl HealthCheck {
    /// The default time between the end of one run and the start of the next.
    pub const EVERY_DEFAULT: Duration = Duration::from_secs(1);
    /// The default limit on the duration of one run.
    pub const TIMEOUT_DEFAULT: Duration = Duration::from_secs(2);
    /// The shortest interval, and the shortest timeout.
    pub const SPAN_MIN: Duration = Duration::from_millis(10);

    /// A check that passes if `check` returns `Ok`. It fails if `check` returns an error, panics or takes too long.
    pub fn new<F, E>(check: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: fmt::Display,
    {
        let check: CheckFn = Arc::new(move || {
            let run = check();
            Box::pin(async move { run.await.map_err(|error| error.to_string()) })
        });
        Self { check, every: Self::EVERY_DEFAULT, timeout: Self::TIMEOUT_DEFAULT }
    }

    /// The time between the end of one run and the start of the next; default [`Self::EVERY_DEFAULT`].
    pub fn every(self, every: Duration) -> Self {
        Self { every, ..self }
    }

    /// After this time a run has failed, and its future is dropped; default [`Self::TIMEOUT_DEFAULT`]. A pause of the
    /// whole process does not count. With a [watchdog](Builder::watchdog), neither does the time in which the runtime
    /// stands still.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }
}

impl fmt::Debug for HealthCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HealthCheck")
            .field("every", &self.every)
            .field("timeout", &self.timeout)
            .finish_non_exhaustive()
    }
}

impl Registration {
    /// Runs a check at once and then at its interval, in place of any earlier one. While it fails, the instance is
    /// published as critical, even if it is the last one of its service. The log has the error.
    ///
    /// A check never replaces the status draining, maintenance or critical, and does not change
    /// [`instance`](Self::instance). An instance with the status [`Starting`](crate::InstanceStatus::Starting) becomes
    /// passing when the check has passed once. Register it like that if it must get no call before.
    ///
    /// The check runs as a task of the current tokio runtime, or on another thread if there is none. It goes on after
    /// [`keep`](Self::keep), and ends with the instance. A check that owns a [`Registry`](super::Registry) keeps the
    /// member running until then.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["shop"]).await?;
    /// # let registry = cluster.member("shop").clone();
    /// # use std::time::Duration;
    /// use tidings::{HealthCheck, Instance};
    ///
    /// # let closed = tokio::net::TcpSocket::new_v4()?;
    /// # closed.bind("127.0.0.1:0".parse()?)?;
    /// # let database = closed.local_addr()?;
    /// let web = registry.register(Instance::on_port("web", 8080)?).await?;
    /// # let mut watch = registry.watch("web");
    /// let reaches_database = move || async move { tokio::net::TcpStream::connect(database).await.map(drop) };
    /// web.set_check(HealthCheck::new(reaches_database).every(Duration::from_secs(5)))?;
    ///
    /// // Once the check has found the database down:
    /// # tokio::time::timeout(Duration::from_secs(20), watch.changed()).await??;
    /// assert!(registry.lookup("web").is_err());
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// See [`RegisterError`]; an earlier check stays.
    pub fn set_check(&self, check: HealthCheck) -> Result<(), RegisterError> {
        let HealthCheck { check, every, timeout } = check;
        for (what, span) in [("interval", every), ("timeout", timeout)] {
            if span < HealthCheck::SPAN_MIN {
                return Err(RegisterError::CheckTooShort { what, span, limit: HealthCheck::SPAN_MIN });
            }
        }
        let driver = self.registry.driver();
        let runner = CheckRunner {
            key: self.id().clone(),
            serial: driver.shared().next_serial(),
            check,
            every,
            timeout,
            program: Handle::try_current().ok(),
            member: driver.downgrade(),
        };
        driver.send(DriverCommand::SetCheck { serial: self.serial, runner }).map_err(RegisterError::Stopped)
    }
}

impl Registry {
    /// Registers an instance together with its check. It is `starting`, and gets no call, until the check has passed.
    ///
    /// # Errors
    /// See [`RegisterError`]; nothing is registered.
    pub async fn register_with_check(
        &self,
        mut instance: Instance,
        check: HealthCheck,
    ) -> Result<Registration, RegisterError> {
        if instance.status.is_serving() {
            instance.status = InstanceStatus::Starting;
        }
        let registration = self.register(instance).await?;
        registration.set_check(check)?;
        Ok(registration)
    }
}

impl Builder {
    /// Whether a watchdog marks this member's instances as critical while the program's tokio runtime stands still;
    /// default `false` with [`Registry::builder`](super::Registry::builder). The member has a thread of its own, so
    /// without a watchdog a hung program looks healthy.
    ///
    /// The watchdog watches the runtime in which [`start`](Self::start) is awaited, until that runtime is shut down.
    /// Without a tokio runtime it does nothing. If the runtime runs no task for three seconds, the instances get the
    /// metadata key [`STALLED_META`](super::STALLED_META), and a second later they become critical. They get their own
    /// status back as soon as the runtime runs. A runtime with several threads stands still when all of them do. One
    /// with a single thread also stands still outside of `block_on`.
    ///
    /// - It never empties a service. An instance is only critical while another member has a passing instance of the
    ///   same service, namespace and group that has not stalled.
    /// - It leaves alone an instance that does not serve: one that is starting, draining, critical or in maintenance.
    /// - A pause of the whole process, as by SIGSTOP, does not trigger it.
    pub fn watchdog(mut self, is_on: bool) -> Self {
        self.has_watchdog = is_on;
        self
    }

    /// Turns the [watchdog](Self::watchdog) on for an event loop other than tokio's.
    ///
    /// The member's thread calls `give` about twice a second, so it must not block. Pass the probe to the loop, for
    /// example through a channel, and [answer](LoopProbe::answer) it there.
    #[doc(hidden)]
    pub fn watch_event_loop(mut self, give: impl Fn(LoopProbe) + Send + Sync + 'static) -> Self {
        self.plan.watched = Some(WatchedLoop::new(give));
        self.watchdog(true)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU8, Ordering};
    use std::sync::{Mutex, mpsc};

    use super::*;
    use crate::registry::fixture::{PATIENCE, cluster, eventually, member, poll, soon, web};
    use crate::registry::{Registry, STALLED_META};
    use tidings_core::own::RuntimeProgress::{self, Running, StallAnnounced, Stalled};
    use tidings_core::records::InstanceStatus::{self, Critical, Draining, Maintenance, Passing, Starting, Warning};
    use tidings_core::records::limits::META_MAX;
    use tidings_core::view::StopReason;

    const PASS: u8 = 0;
    const FAIL: u8 = 1;
    const HANG: u8 = 2;
    const PANIC: u8 = 3;

    /// A check that does what the returned value says.
    fn steered(first: u8) -> (HealthCheck, Arc<AtomicU8>) {
        let mode = Arc::new(AtomicU8::new(first));
        let read = Arc::clone(&mode);
        let check = HealthCheck::new(move || {
            let mode = read.load(Ordering::Relaxed);
            assert_ne!(mode, PANIC, "as a test asked for");
            async move {
                match mode {
                    PASS => Ok(()),
                    FAIL => Err("no database"),
                    _ => std::future::pending().await,
                }
            }
        });
        (check.every(HealthCheck::SPAN_MIN).timeout(Duration::from_millis(200)), mode)
    }

    /// The status of the instance of `web` at this port, and whether it is marked as stalled.
    fn shown(at: &Registry, port: u16) -> Option<(InstanceStatus, bool)> {
        let web = at.reader().service("web")?;
        let instance = &web.all().iter().find(|one| one.instance.address.port == port)?.instance;
        Some((instance.status.clone(), instance.meta.contains_key(STALLED_META)))
    }

    async fn shows(at: &Registry, port: u16, status: InstanceStatus, is_stalled: bool) {
        let wanted = Some((status, is_stalled));
        poll(async || if shown(at, port) == wanted { Ok(()) } else { Err(format!("{:?}", shown(at, port))) }).await;
    }

    /// Speaks for the watchdog, and waits until the driver has acted.
    async fn tell(member: &Registry, progress: RuntimeProgress) {
        member.driver().send(DriverCommand::Runtime(progress)).unwrap();
        soon(member.seam().member_stats()).await.unwrap();
    }

    #[tokio::test]
    async fn a_check_that_fails_hangs_or_panics_makes_its_instance_critical_until_it_passes() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let web = soon(a.register(web(80).with_status(Warning))).await.unwrap();
        let (check, mode) = steered(PASS);
        web.set_check(check).unwrap();
        for bad in [FAIL, HANG, PANIC] {
            mode.store(bad, Ordering::Relaxed);
            shows(&b, 80, Critical, false).await;
            assert_eq!(
                (&web.instance().status, a.seam().member_stats().await.unwrap().driver.checks_failing),
                (&Warning, 1)
            );
            mode.store(PASS, Ordering::Relaxed);
            shows(&b, 80, Warning, false).await;
        }
        let counted = a.seam().member_stats().await.unwrap().driver;
        assert!(counted.checks_failed >= 3 && counted.checks_passed >= 3 && counted.task_panics == 0, "{counted:?}");
    }

    #[tokio::test]
    async fn a_check_ends_a_start_leaves_other_states_alone_and_ends_with_its_instance() {
        let a = member("a", &[]).await;
        let web = soon(a.register(web(80).with_status(Starting))).await.unwrap();
        let (check, mode) = steered(FAIL);
        web.set_check(check).unwrap();
        eventually("it has failed", async || a.seam().member_stats().await.unwrap().driver.checks_failing == 1).await;
        assert_eq!(shown(&a, 80), Some((Starting, false)));
        mode.store(PASS, Ordering::Relaxed);
        shows(&a, 80, Passing, false).await;
        mode.store(FAIL, Ordering::Relaxed);
        shows(&a, 80, Critical, false).await;
        for (stated, published) in [(Draining, Draining), (Passing, Critical)] {
            soon(web.update(|web| web.status = stated)).await.unwrap();
            assert_eq!(shown(&a, 80), Some((published, false)));
        }
        drop(web);
        eventually("the check is dropped", async || Arc::strong_count(&mode) == 1).await;
    }

    #[tokio::test]
    async fn a_check_without_tokio_may_block_and_does_not_keep_the_member_running() {
        let a = member("a", &[]).await;
        let web = soon(a.register(web(80))).await.unwrap();
        let (release, blocked) = mpsc::channel::<()>();
        let blocked = Mutex::new(blocked);
        let check = HealthCheck::new(move || {
            let _ = blocked.lock().unwrap().recv_timeout(PATIENCE);
            async { Ok::<(), String>(()) }
        });
        let error = web.set_check(check.clone().every(Duration::ZERO)).unwrap_err();
        assert_eq!(error.to_string(), "the interval of a health check must be at least 10ms, not 0ns");
        let check = check.every(HealthCheck::SPAN_MIN).timeout(Duration::from_millis(200));
        std::thread::scope(|scope| scope.spawn(|| web.set_check(check)).join()).unwrap().unwrap();
        web.keep();
        shows(&a, 80, Critical, false).await;
        drop(release);
        shows(&a, 80, Passing, false).await;
        let reader = a.reader();
        drop(a);
        eventually("it has stopped", async || reader.is_stopped()).await;
    }

    #[tokio::test]
    async fn a_blocked_runtime_makes_instances_critical_but_not_the_last_of_a_service() {
        let a = member("a", &[]).await;
        let _web = soon(a.register(web(80))).await.unwrap();
        let builder = Registry::builder(cluster(), "b").join([a.local_addr().to_string()]).watchdog(true);
        let (release, blocked) = mpsc::channel::<()>();
        let (started, b) = tokio::sync::oneshot::channel();
        let program = std::thread::spawn(move || {
            // This runtime has no timers.
            tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
                let b = builder.start().await.unwrap();
                b.register(web(81)).await.unwrap().keep();
                let only = b.register(web(82).with_group("only")).await.unwrap();
                only.set_check(steered(PASS).0).unwrap();
                only.keep();
                let shared = Arc::clone(b.driver().shared());
                started.send(b).unwrap();
                let _ = blocked.recv_timeout(PATIENCE);
                shared.stop_reason().await
            })
        });
        let b = soon(b).await.unwrap();
        shows(&a, 81, Critical, true).await;
        let only = a.scoped(crate::registry::LookupScope::new().group("only")).lookup("web");
        assert!(only.is_ok(), "neither the watchdog nor the check that waits for the runtime takes it away");
        assert_eq!(b.seam().member_stats().await.unwrap().driver.runtime_stalled, 1);
        drop(release);
        shows(&a, 81, Passing, false).await;
        let counted = b.seam().member_stats().await.unwrap().driver;
        assert_eq!((counted.runtime_stalled, counted.runtime_stalls, counted.runtime_recoveries), (0, 1, 1));
        drop(b);
        assert_eq!(program.join().unwrap(), StopReason::Dropped, "the watchdog does not keep it running");
    }

    #[tokio::test]
    async fn instances_that_stall_together_keep_serving_and_one_that_is_left_alone_serves_again() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let (_one, other) = (soon(a.register(web(80))).await.unwrap(), soon(b.register(web(81))).await.unwrap());
        tokio::join!(tell(&a, Stalled), tell(&b, Stalled));
        tokio::join!(shows(&a, 81, Passing, true), shows(&b, 80, Passing, true));
        tokio::join!(tell(&a, StallAnnounced), tell(&b, StallAnnounced));
        assert_eq!((shown(&a, 80), shown(&b, 81)), (Some((Passing, true)), Some((Passing, true))));

        tell(&b, Running).await;
        shows(&b, 80, Critical, true).await;
        tell(&b, Stalled).await;
        shows(&b, 80, Passing, true).await;
        tell(&b, Running).await;
        shows(&b, 80, Critical, true).await;
        soon(other.update(|other| other.weight = 0)).await.unwrap();
        shows(&b, 80, Passing, true).await;
    }

    #[tokio::test]
    async fn the_watchdog_keeps_what_the_program_has_set() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let _other = soon(b.register(web(81))).await.unwrap();
        let full = (0..META_MAX).fold(web(82), |web, n| web.with_meta(n.to_string(), ""));
        let (web, _full) = (soon(a.register(web(80))).await.unwrap(), soon(a.register(full)).await.unwrap());
        tell(&a, StallAnnounced).await;
        shows(&a, 80, Critical, true).await;
        assert_eq!(shown(&a, 82), Some((Passing, false)), "it has no room for the key");
        for status in [Draining, Maintenance("disk".into()), Critical] {
            soon(web.update(|web| web.status = status.clone())).await.unwrap();
            assert_eq!(shown(&a, 80), Some((status, false)));
        }
        soon(web.update(|web| web.status = Warning)).await.unwrap();
        assert_eq!(shown(&a, 80), Some((Critical, true)));
        tell(&a, Running).await;
        assert_eq!(shown(&a, 80), Some((Warning, false)));
    }

    #[test]
    fn a_member_with_a_watchdog_starts_without_tokio() {
        struct Unpark(std::thread::Thread);
        impl std::task::Wake for Unpark {
            fn wake(self: Arc<Self>) {
                self.0.unpark();
            }
        }
        let waker = Arc::new(Unpark(std::thread::current())).into();
        let mut start = std::pin::pin!(Registry::builder(cluster(), "a").watchdog(true).start());
        loop {
            match start.as_mut().poll(&mut std::task::Context::from_waker(&waker)) {
                std::task::Poll::Ready(started) => return assert!(started.is_ok()),
                std::task::Poll::Pending => std::thread::park(),
            }
        }
    }
}
