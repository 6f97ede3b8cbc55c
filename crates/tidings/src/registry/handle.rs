//! The handle to a member.

use std::error::Error;
use std::future::IntoFuture;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use super::discover::{self, MissingServices};
use super::drain::{self, Drained};
use super::serve::{self, ServeError};
use super::{Builder, EventStream, RegisterError, Registration, ServiceWatch, agreement};
use crate::driver::gate::Gate;
use crate::driver::stats::Stats;
use crate::driver::{DriverCommand, DriverHandle, WeakDriverHandle};
use crate::select::ServiceClient;
use crate::select::run::Clients;
use crate::store::saved_view::SavedView;
use tidings_core::membership::{NodeId, Peer};
use tidings_core::node::Agreement;
use tidings_core::records::{Instance, InstanceError};
use tidings_core::view::scope::LookupScope;
use tidings_core::view::{LookupError, Members, Service, Status, StopReason, ViewReader};

/// A handle to a running member. Clones are handles to the same member.
///
/// Most programs start it with [`Builder::from_env`], and need three methods:
/// [`register_listener`](Self::register_listener), [`service`](Self::service) and
/// [`serve_until_signal`](Self::serve_until_signal). The methods below are ordered by task, the rare ones last.
///
/// If the last handle is dropped without [`leave`](Self::leave), the member stops at once and sends no leave message,
/// so the other members believe that it has crashed. A [`Registration`] is also a handle. The member's thread ends and
/// its port is free very soon after the drop.
#[derive(Clone, Debug)]
pub struct Registry {
    driver: DriverHandle,
    reader: ViewReader,
    clients: Arc<Clients>,
}

/// # Starting, and offering a service
impl Registry {
    /// Prepares a member named `name` in the cluster `cluster`. Member names are unique in a cluster. This ignores the
    /// environment; [`Builder::from_env`] reads it.
    pub fn builder(cluster: &str, name: &str) -> Builder {
        Builder::new(cluster, name)
    }

    /// Registers an instance until the returned guard is dropped, the instance is withdrawn, or the member leaves.
    ///
    /// Sets [`Instance::registered_at`], and replaces an empty id by `service@member:port`. When this returns, the
    /// instance is in this member's view and is being sent to the other members. If the future is dropped before it
    /// completes, nothing stays registered.
    ///
    /// # Errors
    /// See [`RegisterError`]; nothing is registered.
    pub async fn register(&self, mut instance: Instance) -> Result<Registration, RegisterError> {
        instance.registered_at = 0;
        let service = Arc::clone(&instance.service);
        let result = self.seam().register_uncounted(instance).await;
        self.seam().service_counters().note_registration(&service, result.is_ok());
        result
    }

    /// Registers an instance of the service at the address of a listening socket, of `std` or of tokio. A socket that
    /// listens on `0.0.0.0` or `::` is published at the present address of this member. To say more about the instance,
    /// use [`register`](Self::register) with [`Instance::on_port`].
    ///
    /// # Errors
    /// See [`RegisterError`]; nothing is registered.
    #[cfg(unix)]
    pub async fn register_listener(
        &self,
        service: &str,
        listener: &(impl std::os::fd::AsFd + Sync),
    ) -> Result<Registration, RegisterError> {
        let bound = socket2::SockRef::from(listener).local_addr().ok().and_then(|bound| bound.as_socket());
        let bound = bound.filter(|bound| bound.port() != 0);
        let address = bound.ok_or_else(|| InstanceError::Address { value: "a socket without an IP port".to_owned() });
        let instance = address.and_then(|address| Instance::new(service, address));
        self.seam().register_listening(instance.map_err(RegisterError::Invalid)?).await
    }
}

/// # Calling and finding services
impl Registry {
    /// Returns a client that picks an instance of the service for each call, and another one if the call fails. The
    /// service need not be known yet. All clients of the same service share what earlier calls showed about its
    /// instances. A client does not keep the member running. Keep the client or clone it, because this method takes a
    /// lock.
    ///
    /// ```
    /// # use tidings::{Instance, Registry};
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// # let registry = Registry::builder("demo", "shop").start().await?;
    /// # let _instance = registry.register(Instance::new("payments", "127.0.0.1:80")?).await?;
    /// use tidings::Outcome;
    ///
    /// let payments = registry.service("payments");
    /// let pick = payments.pick()?;
    /// assert_eq!(pick.address().to_string(), "127.0.0.1:80");
    /// // ... and once the instance has answered:
    /// pick.finish(Outcome::Succeeded);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn service(&self, name: &str) -> ServiceClient {
        self.clients.of(&self.reader, name)
    }

    /// Returns the service if it has at least one healthy instance. Never waits for the member. The first lookup of a
    /// service decodes its instances; later ones take no lock and allocate nothing.
    ///
    /// While the member is joining, this returns what the member already knows. If it knows no healthy instance yet,
    /// the error is always [`LookupError::NotReady`], because the view may still be incomplete.
    ///
    /// # Errors
    /// See [`LookupError`]; every variant means that there is no instance to send traffic to.
    pub fn lookup(&self, service: &str) -> Result<Arc<Service>, LookupError> {
        self.reader.lookup(service)
    }

    /// Watches a service for changes from now on. The service need not be known yet. Does not keep the member running.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["shop", "till"]).await?;
    /// # let registry = cluster.member("shop").clone();
    /// # use tidings::Instance;
    /// # let other_member = cluster.member("till");
    /// let mut payments = registry.watch("payments");
    /// let _instance = other_member.register(Instance::new("payments", "127.0.0.1:8080")?).await?;
    ///
    /// let change = payments.changed().await?;
    /// assert_eq!(change.added[0].address().port, 8080);
    /// assert_eq!(payments.current().all().len(), 1);
    /// # Ok(())
    /// # }
    /// ```
    pub fn watch(&self, service: &str) -> ServiceWatch {
        ServiceWatch::new(self.driver.shared(), service, &self.reader)
    }

    /// Waits until the service has a healthy instance, and returns the service. Returns at once if there is one
    /// already. Useful for the first call to a service.
    ///
    /// # Errors
    /// [`MissingServices`], once `timeout` is over or the member stopped.
    pub async fn discover(&self, service: &str, timeout: Duration) -> Result<Arc<Service>, MissingServices> {
        discover::discover(self, service, timeout).await
    }

    /// Waits until this member has joined and each of the services has a healthy instance. A program can call this when
    /// it starts, to find missing dependencies early.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["shop", "till"]).await?;
    /// # let registry = cluster.member("shop").clone();
    /// # use std::time::Duration;
    /// # cluster.member("till").register(tidings::Instance::on_port("payments", 8080)?).await?.keep();
    /// registry.require_services(["payments"], Duration::from_secs(10)).await?;
    ///
    /// let missing = registry.require_services(["payments", "stock"], Duration::from_millis(10)).await;
    /// assert!(missing.is_err_and(|error| error.to_string().contains("stock")));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`MissingServices`] names the services without a healthy instance when `timeout` is over or the member stops,
    /// each with the reason.
    pub async fn require_services(
        &self,
        services: impl IntoIterator<Item: Into<String>>,
        timeout: Duration,
    ) -> Result<(), MissingServices> {
        discover::require_services(self, services, timeout).await
    }

    /// Every service with a known instance in this handle's scope, healthy or not, sorted by name.
    pub fn services(&self) -> Vec<Arc<Service>> {
        self.reader.services()
    }

    /// A handle to the same member whose lookups, watches and pickers cover the instances in this scope. A handle
    /// without a scope covers the instances that name no namespace and no group.
    ///
    /// ```
    /// # use tidings::{Instance, Registry};
    /// use tidings::registry::LookupScope;
    ///
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// # let registry = Registry::builder("demo", "shop").start().await?;
    /// let _instance = registry.register(Instance::new("payments", "127.0.0.1:80")?.with_namespace("test")).await?;
    /// assert!(registry.lookup("payments").is_err());
    /// let test = registry.scoped(LookupScope::new().namespace("test"));
    /// assert!(test.lookup("payments").is_ok());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn scoped(&self, scope: LookupScope) -> Self {
        Self { reader: self.reader.scoped(scope), ..self.clone() }
    }
}

/// # Ending without losing a call
impl Registry {
    /// Runs a server until SIGTERM or SIGINT arrives or a drain is [begun](Self::begin_drain), and then
    /// [drains](Self::drain) the member: the server continues until all members know of the drain. Then it answers the
    /// requests that it has already accepted, and the member leaves. After `timeout` the remaining work is cut off,
    /// with a warning in the log. A second signal ends the process at once.
    ///
    /// The server should end when the [`gate`](Self::gate) closes:
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["shop", "till"]).await?;
    /// # let registry = cluster.member("shop").clone();
    /// # use std::time::Duration;
    /// # use tidings::registry::{Status, StopReason};
    /// # let (app, address) = (axum::Router::new(), "127.0.0.1:0");
    /// let listener = tokio::net::TcpListener::bind(address).await?;
    /// let _shop = registry.register_listener("shop", &listener).await?;
    /// let server = axum::serve(listener, app).with_graceful_shutdown(registry.gate().closed());
    /// # registry.begin_drain(Duration::from_secs(20))?;
    /// registry.serve_until_signal(server, Duration::from_secs(20)).await?;
    /// assert_eq!(registry.status(), Status::Stopped(StopReason::Left));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// If the member stops by itself, because its name belongs to another member or its socket failed, the server is
    /// ended too, because callers would no longer find it. Let the process end with the error, so that its supervisor
    /// restarts it. A new member in the same process would fail for the same reason.
    ///
    /// # Errors
    /// See [`ServeError`].
    ///
    /// # Panics
    /// If there is no current tokio runtime with I/O and timers.
    pub async fn serve_until_signal<E: Into<Box<dyn Error + Send + Sync>>>(
        &self,
        server: impl IntoFuture<Output = Result<(), E>>,
        timeout: Duration,
    ) -> Result<(), ServeError> {
        serve::serve_until_signal(self, server, timeout).await
    }

    /// The gate for the program's work. Let every call and every job take a [`Pass`](super::Pass), and a
    /// [drain](Self::drain) waits until all passes are dropped. The gate closes when the member drains, and when it
    /// stops for any reason.
    pub fn gate(&self) -> &Gate {
        &self.driver.shared().gate
    }

    /// Leaves the cluster without losing a call:
    ///
    /// 1. Marks all instances as draining, and waits until the reachable members have confirmed that they know this,
    ///    but no longer than [`CONFIRM_WAIT_MAX`](super::CONFIRM_WAIT_MAX). Each confirms when its open calls to them
    ///    are over, or after [`OPEN_CALLS_WAIT_MAX`](super::OPEN_CALLS_WAIT_MAX).
    /// 2. Waits [`CALL_IN_FLIGHT_MAX`](super::CALL_IN_FLIGHT_MAX) longer, until the
    ///    [delay](super::Builder::drain_delay) is over, and on Linux until the server has taken the requests in its
    ///    listen queue. Then it closes the [`gate`](Self::gate). The server must accept calls up to here.
    /// 3. Waits until all work that passed the gate has ended, and [leaves](Self::leave).
    ///
    /// All of this except the delay and the leave message takes `timeout` at most. Work that is not done by then is
    /// reported, not waited for. Unreachable members are not waited for either, and are reported by name.
    ///
    /// If this future is dropped early, the member stays draining; call this again to continue. If other code lets the
    /// member [leave](Self::leave) during the drain, the drain ends and reports the remaining work.
    ///
    /// Work that passed the gate must not wait for this method: the drain waits for that work, so neither would end. So
    /// the handler of a request that asks for a drain must call [`begin_drain`](Self::begin_drain) instead.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use tidings::registry::Registry;
    /// # tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
    /// let registry = Registry::builder("demo", "shop").start().await?;
    /// let call = registry.gate().call()?;
    /// // ... another task answers the call ...
    /// drop(call);
    /// let drained = registry.drain(Duration::from_secs(10)).await?;
    /// assert!(drained.is_clean());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// # })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// The member stopped before it could announce the drain to all members. The reason is [`StopReason::Left`] if
    /// other code let the member leave.
    pub async fn drain(&self, timeout: Duration) -> Result<Drained, StopReason> {
        drain::drain(&self.driver, timeout).await
    }

    /// Begins a [drain](Self::drain) and returns at once. All members are informed, and the [`gate`](Self::gate) closes
    /// once they have confirmed, after `timeout` at most. The member does not leave by itself: call
    /// [`drain`](Self::drain), or run the server with [`serve_until_signal`](Self::serve_until_signal), which also lets
    /// the member leave.
    ///
    /// Use this in the handler of a request that asks for a drain, such as the `preStop` hook of a Kubernetes pod:
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let cluster = tidings::test_cluster::TestCluster::start(["shop"]).await?;
    /// # let registry = cluster.member("shop").clone();
    /// # use std::time::Duration;
    /// let drain = async move || registry.begin_drain(Duration::from_secs(20)).map_err(|stopped| stopped.to_string());
    /// let app = axum::Router::<()>::new().route("/drain", axum::routing::get(drain));
    /// # let request = axum::http::Request::get("/drain").body(String::new())?;
    /// # let response = tower::ServiceExt::oneshot(app, request).await?;
    /// # assert_eq!(response.status(), 200);
    /// # tokio::time::timeout(Duration::from_secs(20), cluster.member("shop").gate().closed()).await?;
    /// # assert_eq!(cluster.member("shop").status(), tidings::registry::Status::Ready, "it does not leave by itself");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The member stopped.
    pub fn begin_drain(&self, timeout: Duration) -> Result<(), StopReason> {
        drain::announce_drain(&self.driver, timeout).map(drop)
    }

    /// Sends a leave message to all members and stops. The other members remove this member and its instances at once.
    /// When this returns, after less than a second, the port and the data directory are free, and every handle refers
    /// to a stopped member.
    ///
    /// Once begun, leaving continues even if this future is dropped. Further calls wait until the member has left.
    ///
    /// # Errors
    /// The member stopped for another reason before it had left. The other members may not have received a leave
    /// message.
    pub async fn leave(&self) -> Result<(), StopReason> {
        drain::leave(&self.driver).await
    }
}

/// # This member and its cluster
impl Registry {
    /// The name of this member.
    pub fn name(&self) -> &Arc<str> {
        &self.driver.shared().name
    }

    /// The [zone](Builder::zone) of this member; `None` if it has none, or has left.
    pub fn zone(&self) -> Option<Arc<str>> {
        let (members, id) = (self.members(), self.id());
        let own = members.iter().find(|member| member.peer.id == id)?;
        (!own.zone.is_empty()).then(|| Arc::clone(&own.zone))
    }

    /// The id of this member. With a data directory it stays the same after a restart.
    pub fn id(&self) -> NodeId {
        self.peer().id
    }

    /// The id, address and generation of this member as they are now.
    pub fn peer(&self) -> Peer {
        self.driver.shared().peer()
    }

    /// The local address that this member's UDP port is bound to.
    pub fn local_addr(&self) -> SocketAddr {
        self.driver.shared().local
    }

    /// Every known member, sorted by name, then by id. Members that are down stay listed until they are forgotten.
    pub fn members(&self) -> Arc<Members> {
        self.driver.shared().reader.members()
    }

    /// Receives every event from now on. Does not keep the member running.
    pub fn events(&self) -> EventStream {
        EventStream::new(self.driver.shared())
    }

    /// Whether the member is joining, ready or stopped.
    pub fn status(&self) -> Status {
        self.driver.shared().reader.status()
    }

    /// Waits until the member has joined. Before that, its view may lack what other members know.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn ready(&self) -> Result<(), StopReason> {
        match self.driver.shared().wait_for_status(|status| *status != Status::Joining).await {
            Status::Stopped(reason) => Err(reason),
            Status::Joining | Status::Ready => Ok(()),
        }
    }

    /// Waits until the member has stopped, and returns the reason. Its port is free by then.
    pub async fn stopped(&self) -> StopReason {
        self.driver.shared().stop_reason().await
    }
}

/// # Rarely needed
impl Registry {
    /// Like [`lookup`](Self::lookup), but passes the service to `read` by reference: see [`ViewReader::read`].
    ///
    /// # Errors
    /// As for [`lookup`](Self::lookup).
    pub fn read<R>(&self, service: &str, read: impl FnOnce(&Service) -> R) -> Result<R, LookupError> {
        self.reader.read(service, read)
    }

    /// Like [`lookup`](Self::lookup), but also returns a service that has only its last known good instances left: see
    /// [`ViewReader::last_known`].
    ///
    /// # Errors
    /// As for [`lookup`](Self::lookup).
    pub fn last_known(&self, service: &str) -> Result<Arc<Service>, LookupError> {
        self.reader.last_known(service)
    }

    /// Returns a reader of this member's view. It does not keep the member running.
    pub fn reader(&self) -> ViewReader {
        self.reader.clone()
    }

    /// The services of other members as an earlier start of this member saved them. This needs a data directory. In a
    /// [`Chain`](crate::select::chain::Chain) that tries the live view first, the saved view lets a program find
    /// instances even if no other member answers. Start such a program with
    /// [`JoinPolicy::Background`](super::JoinPolicy::Background).
    pub fn saved_view(&self) -> Option<SavedView> {
        self.driver.shared().saved.clone()
    }

    /// Joins through these addresses, in addition to the configured join targets, until the member stops. An address
    /// without a known member is tried about once a second, so a member that starts at that address is found soon.
    /// Members of another cluster are refused as usual. At most 256 addresses are kept; if there are more, some are
    /// dropped.
    ///
    /// # Errors
    /// The member stopped.
    pub fn join(&self, addresses: impl IntoIterator<Item = SocketAddr>) -> Result<(), StopReason> {
        self.driver.send(DriverCommand::Join(addresses.into_iter().collect()))
    }

    /// Counts the members that have the same records as this one and know the same members. Asks each member whose view
    /// is not known yet, and waits for the answers for at most a quarter of a second.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn agreement(&self) -> Result<Agreement, StopReason> {
        self.wait_for_agreement(1.0, agreement::SURVEY_WAIT).await
    }

    /// Waits until the share `min` (0 to 1) of all members has the same records as this one and knows the same members,
    /// but no longer than `within`. Returns the last count; compare its [`Agreement::share`] with `min`.
    ///
    /// While an update spreads, some members have it and others do not. So in a cluster that changes all the time,
    /// there may never be a moment at which all members agree.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn wait_for_agreement(&self, min: f64, within: Duration) -> Result<Agreement, StopReason> {
        agreement::wait_for_agreement(&self.driver, min, within).await
    }

    /// The counters of this member since its start, and its current sizes.
    ///
    /// # Errors
    /// The member stopped.
    pub async fn stats(&self) -> Result<Stats, StopReason> {
        self.seam().member_stats().await.map(Stats)
    }

    /// Whether a process without a key can join through this member: either this member has no key and other machines
    /// can reach its port ([`Builder::insecure`]), or it accepts unencrypted datagrams ([`Builder::accept_plaintext`]).
    pub fn is_insecure(&self) -> bool {
        self.driver.shared().is_insecure
    }
}

impl Registry {
    pub(crate) fn new(driver: DriverHandle) -> Self {
        Self { reader: driver.shared().reader.clone(), driver, clients: Arc::default() }
    }

    pub(crate) fn driver(&self) -> &DriverHandle {
        &self.driver
    }
}

/// A handle that does not keep the member running.
pub struct WeakRegistry {
    pub(super) driver: WeakDriverHandle,
}

impl WeakRegistry {
    /// Returns a full handle, or `None` if all full handles have been dropped.
    pub fn upgrade(&self) -> Option<Registry> {
        self.driver.upgrade().map(Registry::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::StartError;
    use crate::registry::fixture::{PATIENCE, cluster, eventually, is_free, member, soon, until, web};

    #[test]
    fn handles_can_be_sent_and_shared() {
        fn check<T: Send + Sync + 'static>() {}
        check::<Registry>();
        check::<Registration>();
        check::<ServiceWatch>();
        check::<EventStream>();
        check::<StartError>();
    }

    #[tokio::test]
    async fn a_member_sees_what_another_registers_changes_and_withdraws() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let mut watch = b.watch("web");
        assert!(watch.current().all().is_empty());
        let registration = soon(a.register(web(80))).await.unwrap();
        assert_eq!(registration.id().as_str(), "web@a:80");
        assert!(registration.instance().registered_at > 0);

        let added = soon(watch.changed()).await.unwrap();
        assert_eq!((added.added.len(), added.added[0].member.peer.id), (1, a.id()));
        assert_eq!(b.lookup("web").unwrap().healthy().len(), 1);
        soon(registration.update(|instance| instance.weight = 7)).await.unwrap();
        until(&mut watch, |web| web.all()[0].instance.weight == 7).await;
        soon(registration.withdraw()).await.unwrap();
        until(&mut watch, |web| web.all().is_empty()).await;
        assert!(matches!(b.lookup("web"), Err(LookupError::UnknownService { .. })));
        let names: Vec<_> = b.members().iter().map(|m| m.name.to_string()).collect();
        assert_eq!(names, ["a", "b"]);
        let age = b.members().iter().find(|m| m.peer.id == a.id()).and_then(|m| b.seam().age(&m.last_heard));
        assert!(age.expect("b has heard a") < PATIENCE);
    }

    #[tokio::test]
    async fn dropping_the_last_handle_stops_the_member_without_a_leave_message() {
        let a = member("a", &[]).await;
        let b = member("b", &[&a]).await;
        let addr = b.local_addr();
        let mut of_a = a.watch("web");
        let mut of_b = b.watch("web");
        soon(b.register(web(80))).await.unwrap().keep();
        until(&mut of_a, |web| web.healthy().len() == 1).await;
        let clone = b.clone();
        drop(b);
        assert!(soon(clone.stats()).await.is_ok(), "a clone keeps it running");
        drop(clone);
        let stopped = loop {
            if let Err(reason) = soon(of_b.changed()).await {
                break reason;
            }
        };
        assert_eq!(stopped, StopReason::Dropped);
        assert!(is_free(addr));
        assert_eq!(of_a.current().all().len(), 1, "no leave message was sent");
    }

    #[tokio::test]
    async fn a_panic_of_the_driver_is_seen_by_every_reader() {
        let a = member("a", &[]).await;
        let mut watch = a.watch("web");
        a.driver().send(DriverCommand::Panic).unwrap();
        let StopReason::Panicked(text) = soon(a.stopped()).await else { panic!("another reason") };
        assert!(text.contains("as a test asked for"));
        assert!(matches!(a.lookup("web"), Err(LookupError::Stopped(StopReason::Panicked(_)))));
        assert!(soon(watch.changed()).await.is_err());
        assert!(soon(a.leave()).await.is_err());
        assert!(is_free(a.local_addr()));
    }

    #[tokio::test]
    async fn a_panic_of_a_task_that_a_member_needs_stops_it_and_one_of_a_request_does_not() {
        let a = member("a", &[]).await;
        let panics = a.seam().panics().clone();
        assert_eq!(soon(panics.clone().contained("serves a test", async { panic!("alone") })).await, None::<()>);
        assert_eq!(soon(a.seam().member_stats()).await.unwrap().driver.task_panics, 1);
        tokio::spawn(panics.fatal("is needed", async { panic!("as a test asked for") }));
        let reason = soon(a.stopped()).await;
        assert_eq!(reason.to_string(), "bug: the task that is needed panicked: as a test asked for");
        assert!(is_free(a.local_addr()));
    }

    #[tokio::test]
    async fn members_measure_how_long_gossip_takes() {
        let every = Duration::from_millis(20);
        let start = |name| Registry::builder(cluster(), name).canary_every(every);
        let a = soon(start("a").start()).await.unwrap();
        let b = soon(start("b").join([a.local_addr().to_string()]).start()).await.unwrap();
        let came =
            async |of: &Registry| of.seam().member_stats().await.unwrap().propagation.counts().iter().sum::<u64>();
        // One of the two members sends canaries, and the other one receives them.
        eventually("a canary has come", async || came(&a).await + came(&b).await > 0).await;
        let made = async |of: &Registry| of.seam().member_stats().await.unwrap().node.canaries_sent;
        let (of_a, of_b) = (made(&a).await, made(&b).await);
        assert!((of_a == 0) != (of_b == 0), "{of_a} {of_b}: only the lowest id sends them");
        let never = Registry::builder(cluster(), "c").canary_every(Duration::ZERO);
        let c = soon(never.join([a.local_addr().to_string()]).start()).await.unwrap();
        assert_eq!(made(&c).await, 0);
    }

    #[tokio::test]
    async fn separate_members_join_through_given_addresses() {
        let (a, b) = (member("a", &[]).await, member("b", &[]).await);
        let c = member("c", &[&b]).await;
        let _web = soon(c.register(web(80))).await.unwrap();
        assert_eq!(a.members().len(), 1);
        let mut watch = a.watch("web");
        a.join([b.local_addr()]).unwrap();
        until(&mut watch, |web| web.healthy().len() == 1).await;
        eventually("b lists both others", async || b.members().len() == 3).await;
    }

    #[tokio::test]
    async fn two_clusters_live_in_one_process() {
        let a = member("a", &[]).await;
        let other = soon(Registry::builder(&format!("other-{}", cluster()), "a").start()).await.unwrap();
        let _web = soon(a.register(web(80))).await.unwrap();
        assert_eq!((a.services().len(), other.services().len()), (1, 0));
    }
}
