//! Starts a member.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use super::environment::choose_bind;
use super::protocol::ProtocolChoice;
use super::{Registry, StartError};
use crate::NODE_LOG;
use crate::driver::join_diagnosis::JoinDiagnosis;
use crate::driver::{DriverCommand, DriverConfig, DriverHandle, DriverStartError, WatchedLoop};
use crate::identity::{IdentityChoice, IdentityError};
use crate::net::advertise::{Advertise, AdvertiseError};
use crate::net::target::{Target, TargetError};
use crate::store::recorder::RecordPlan;
use crate::trust::key_file::{read_key_file, shown_path};
use crate::trust::keys::{ClusterKey, Keyring};
use crate::trust::rotate::{PemFiles, Trust};
use crate::trust::seal::Plaintext;
use tidings_core::effect::Warning;
use tidings_core::node::Tuning;
use tidings_core::records::check_name;
use tidings_core::view::StopReason;

/// The most join targets that a member may be given.
pub const JOIN_MAX: usize = 256;

/// How long a start waits to join by default.
pub const JOIN_WAIT: Duration = Duration::from_secs(30);

/// How long a start that may go on [alone](JoinPolicy::Warn) waits to join by default.
pub const ALONE_AFTER: Duration = Duration::from_secs(10);

/// Default time between two canaries. A canary is a tiny gossip message without content: members use it to measure how
/// long gossip takes to reach them.
pub const CANARY_EVERY: Duration = Duration::from_secs(60);

/// How much longer a start with [`JoinPolicy::Warn`] waits for a join that is under way.
const JOIN_UNDER_WAY_WAIT: Duration = Duration::from_secs(5);

/// What a start does while no join target answers. Without join targets, every start completes at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum JoinPolicy {
    /// Wait until the member has joined. If no records arrive for this time, the start fails, and the member is
    /// stopped.
    Require(Duration),
    /// Do not wait. Joining continues in the background, and the member is [joining](super::Status::Joining) until
    /// another member answers.
    Background,
    /// Wait until the member has joined, but no longer than this time. Then the member is ready and
    /// [alone](super::ViewReader::is_alone), and joining continues in the background.
    ///
    /// If a member has answered, but not yet with all records, the start waits up to 5 s longer. After that it
    /// completes, and the member is [joining](super::Status::Joining) until it has the records.
    Warn(Duration),
}

impl Default for JoinPolicy {
    fn default() -> Self {
        Self::Require(JOIN_WAIT)
    }
}

/// The settings of a member to be started; see [`Registry::builder`].
#[derive(Clone, Debug)]
#[must_use = "nothing happens until it is started"]
pub struct Builder {
    pub(super) plan: DriverConfig,
    pub(super) protocol: ProtocolChoice,
    pub(super) identity: IdentityChoice,
    join: Vec<String>,
    policy: Option<JoinPolicy>,
    /// A member to look for if there is no join target, and for how long.
    default_seed: Option<(SocketAddr, Duration)>,
    keys: Vec<ClusterKey>,
    key_file: Option<PathBuf>,
    is_insecure: bool,
    pub(super) has_watchdog: bool,
    /// Whether the start chooses the address to bind.
    pub(super) chooses_bind: bool,
}

impl Builder {
    pub(super) fn new(cluster: &str, name: &str) -> Self {
        let plan = DriverConfig {
            cluster: Arc::from(cluster),
            name: Arc::from(name),
            zone: Arc::from(""),
            bind: SocketAddr::from(([127, 0, 0, 1], 0)),
            takes_program_port: false,
            advertise: Advertise::Auto,
            join: Vec::new(),
            has_named_targets: false,
            founds_after: JOIN_WAIT,
            must_join: false,
            data_dir: None,
            trust: Trust::default(),
            tuning: Tuning::default(),
            record: None,
            canary_every: CANARY_EVERY,
            neighbour_connections: true,
            remote_changes: true,
            drain_delay: None,
            instance_budget: None,
            is_agent: false,
            watched: None,
            tags: Default::default(),
            failover: Vec::new(),
        };
        Self {
            plan,
            protocol: ProtocolChoice::default(),
            identity: IdentityChoice::default(),
            join: Vec::new(),
            policy: None,
            default_seed: None,
            keys: Vec::new(),
            key_file: None,
            is_insecure: false,
            has_watchdog: false,
            chooses_bind: false,
        }
    }

    /// The address of the member's one UDP port; default `127.0.0.1:0`. With port 0 the system chooses a free port.
    pub fn bind(mut self, addr: SocketAddr) -> Self {
        (self.plan.bind, self.chooses_bind) = (addr, false);
        self
    }

    /// The address at which other members reach this one, if it differs from the bound address. Port 0 means the bound
    /// port.
    pub fn advertise(mut self, addr: SocketAddr) -> Self {
        self.plan.advertise = Advertise::Addr(addr);
        self
    }

    /// With a key, lets port 0 mean one of the ports for programs, which one rule of a firewall can open.
    #[doc(hidden)]
    pub const fn program_port(mut self, takes_one: bool) -> Self {
        self.plan.takes_program_port = takes_one;
        self
    }

    /// How the member finds the address that it advertises to the others; default [`Advertise::Auto`]. An address found
    /// among the machine's own addresses is checked again every few seconds. If it has changed, the member announces
    /// the new one.
    #[doc(hidden)]
    pub fn advertise_as(mut self, how: Advertise) -> Self {
        self.plan.advertise = how;
        self
    }

    /// Adds members to join through: `HOST:PORT`, `dns:NAME:PORT`, `srv:NAME`, `file:PATH` or `exec:CMD`.
    /// One target that answers is enough. Every attempt resolves all targets again; a target that fails
    /// causes a warning and does not affect the others. The member ignores its own address, so all members may have the
    /// same list. A target may be a balancer in front of members. If that leads only back to this member, it founds the
    /// cluster when the time of its [`JoinPolicy`] is over.
    pub fn join(mut self, targets: impl IntoIterator<Item: Into<String>>) -> Self {
        self.join.extend(targets.into_iter().map(Into::into));
        self
    }

    /// Unless other targets are given, joins through `seed`. Without a policy, the member starts alone after `wait`.
    /// The start fails if a member there has refused it, because the user has most likely meant that member.
    pub(super) fn join_by_default(mut self, seed: SocketAddr, wait: Duration) -> Self {
        self.default_seed = Some((seed, wait));
        self
    }

    /// Saves the member's id, the addresses of other members and a keyring that was changed at runtime in this
    /// directory, which is created if needed. Without a data directory, each start is a new member. The saved keyring
    /// replaces the configured keys, as long as the configured keys are the same as when the keyring was saved.
    pub fn data_dir(mut self, path: impl Into<PathBuf>) -> Self {
        self.plan.data_dir = Some(path.into());
        self
    }

    /// The location of the member, such as an availability zone.
    pub fn zone(mut self, zone: &str) -> Self {
        self.plan.zone = Arc::from(zone);
        self
    }

    /// Records every input of the member to a file, for `tidings-sim replay`. The file contains everything that members
    /// publish about their services, but no keys. The member never waits for the file: if the disk is too slow or
    /// `bytes_max` is reached, the recording ends, with a warning in the log. An existing file is renamed
    /// first: `.previous` is added to its name.
    pub fn record(mut self, file: impl Into<PathBuf>, bytes_max: u64) -> Self {
        self.plan.record = Some(RecordPlan { path: file.into(), bytes_max });
        self
    }

    /// How often this member sends a canary; default [`CANARY_EVERY`], never if zero. Only the reachable member with
    /// the lowest id sends canaries. The [metrics](Registry::metrics) show how long they took to arrive.
    pub fn canary_every(mut self, every: Duration) -> Self {
        self.plan.canary_every = every;
        self
    }

    /// Whether to hold idle TCP connections to a few members, at the port number of their gossip; default `true`. When
    /// a process ends, its kernel closes them, so its neighbours notice it within milliseconds. Without them, or where
    /// TCP is blocked, they notice it at their next probe.
    ///
    /// With `false`, the member also sends and answers no host probes, so [`process_pause`](Self::process_pause) has no
    /// effect.
    pub fn neighbour_connections(mut self, are_kept: bool) -> Self {
        self.plan.neighbour_connections = are_kept;
        self
    }

    /// Whether operators may change this member's instances from other members; default `true`. They can set the weight
    /// or a maintenance, and drain or withdraw an instance. Each change is logged with the member that asked for it.
    pub fn remote_changes(mut self, are_allowed: bool) -> Self {
        self.plan.remote_changes = are_allowed;
        self
    }

    /// The least duration of a drain, for callers that poll, such as a proxy that asks DNS once a second. The member
    /// accepts calls meanwhile, and the timeout of the drain counts from the end of this delay.
    ///
    /// The default is 3 s, unless the member has no instance or the cluster has no agent. A drain with a timeout of
    /// zero has no delay.
    pub fn drain_delay(mut self, delay: Duration) -> Self {
        self.plan.drain_delay = Some(delay);
        self
    }

    /// Refuses registrations that would make the instances of this member larger than this many bytes in all. Every
    /// member keeps all instances in its memory. By default there is no budget, and members warn from 16 MiB on.
    pub const fn instance_budget(mut self, bytes: u64) -> Self {
        self.plan.instance_budget = Some(bytes);
        self
    }

    /// What the start does while no join target answers; default [`JoinPolicy::Require`] with [`JOIN_WAIT`].
    pub fn join_policy(mut self, policy: JoinPolicy) -> Self {
        self.policy = Some(policy);
        self
    }

    /// Seals (encrypts and authenticates) all messages with this cluster key, and accepts only messages that are sealed
    /// with it. If several keys are given, all are accepted and the first one seals. Without a key or an
    /// [identity](Self::identity), only loopback can be used.
    pub fn key(mut self, key: ClusterKey) -> Self {
        self.keys.push(key);
        self
    }

    /// Reads keys from this file at the start, as `TIDINGS_KEY_FILE` does: one key on each line. They come before those
    /// of [`key`](Self::key). The start fails if users outside the file's group can read it.
    pub fn key_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.key_file = Some(path.into());
        self
    }

    /// Like [`key`](Self::key), but with a whole keyring, for example a saved one. The keyring itself states which of
    /// its keys seals.
    #[doc(hidden)]
    pub fn keyring(mut self, ring: Keyring) -> Self {
        self.plan.trust.ring = Some(ring);
        self
    }

    /// Allows a member without a key to use addresses that other machines can reach. Then **every process that can
    /// reach its port can join the cluster**, read everything and change everything.
    pub fn insecure(mut self, is_insecure: bool) -> Self {
        self.is_insecure = is_insecure;
        self
    }

    /// What a member with a key does with unencrypted datagrams. Used to turn encryption on in a running cluster.
    pub fn accept_plaintext(mut self, plaintext: Plaintext) -> Self {
        self.plan.trust.plaintext = plaintext;
        self
    }

    /// Authenticates streams with your own certificates, from PEM files, instead of certificates derived from the
    /// cluster key. Every certificate must carry the DNS name [`MEMBER_NAME`](crate::trust::tls::MEMBER_NAME) and be
    /// valid for servers and for clients. Datagrams still need the cluster key, which then cannot be changed at
    /// runtime.
    pub fn tls_pem(mut self, files: PemFiles) -> Self {
        self.plan.trust.pem = Some(files);
        self
    }

    /// Starts the member on its own thread. This works in any async runtime, and does not need the timers or the I/O of
    /// that runtime.
    ///
    /// # Errors
    /// See [`StartError`]; nothing is left running. If the member could not join, the error says what kept it from
    /// that, such as blocked UDP or a small MTU.
    pub async fn start(mut self) -> Result<Registry, StartError> {
        let default_seed = self.default_seed.filter(|_| self.join.is_empty());
        let default_wait = default_seed.filter(|_| self.policy.is_none()).map(|(_, wait)| wait);
        let join = default_seed.map_or_else(|| self.join.clone(), |(seed, _)| vec![seed.to_string()]);
        #[cfg(feature = "simulation")]
        {
            self.refuse_if_not_simulated(&join)?;
            self.plan.data_dir = self.plan.data_dir.take().map(crate::simulation::current::place_on_disk);
        }
        self.complete_plan(&join)?;
        warn_if_insecure(&self.plan);
        let runtime = || tokio::runtime::Handle::try_current().ok().map(WatchedLoop::of_runtime);
        self.plan.watched = self.plan.watched.take().or_else(runtime).filter(|_| self.has_watchdog);
        let policy = default_wait.map(JoinPolicy::Warn).or(self.policy).unwrap_or_default();
        if let JoinPolicy::Require(wait) | JoinPolicy::Warn(wait) = policy {
            self.plan.founds_after = wait;
        }
        self.plan.must_join = matches!(policy, JoinPolicy::Require(_));
        let registry = Registry::new(DriverHandle::start(self.plan).await?);
        #[cfg(feature = "simulation")]
        crate::simulation::current::note_member(&registry);
        let (wait, is_required) = match policy {
            JoinPolicy::Background => return Ok(registry),
            JoinPolicy::Require(wait) => (wait, true),
            JoinPolicy::Warn(wait) => (wait, false),
        };
        let is_over = wait_for_join(registry.driver(), wait, is_required);
        tokio::select! {
            biased;
            ready = registry.ready() => ready.map(|()| registry).map_err(StartError::Stopped),
            over = is_over => {
                over.map_err(StartError::Stopped)?;
                let is_refused = default_wait.is_some() && registry.driver().shared().refusal().is_some();
                let of_rules = JoinDiagnosis::of_refused_rules(registry.driver().shared()).map(Arc::new);
                if is_required || is_refused || of_rules.is_some() {
                    let shared = Arc::clone(registry.driver().shared());
                    drop(registry);
                    shared.stop_reason().await;
                    let refusal = shared.refusal().map(|warning| Warning::clone(&warning));
                    let found = of_rules.or_else(|| JoinDiagnosis::at_timeout(&shared));
                    return Err(StartError::not_joined(join, wait, refusal, found.as_deref()));
                }
                tracing::warn!(target: NODE_LOG, ?join,
                    "not joined within {wait:?}; starting alone, and still trying to join");
                registry.driver().send(DriverCommand::StartAlone).map_err(StartError::Stopped)?;
                tokio::select! {
                    ready = registry.ready() => ready.map_err(StartError::Stopped)?,
                    over = registry.driver().sleep(JOIN_UNDER_WAY_WAIT) => over.map_err(StartError::Stopped)?,
                }
                Ok(registry)
            }
        }
    }

    /// Makes the member answer "try again" to the changes that other members ask for, until
    /// [`end_start`](crate::driver::operator::OperatorDesk::end_start).
    #[doc(hidden)]
    pub const fn for_agent(mut self) -> Self {
        self.plan.is_agent = true;
        self
    }

    /// Checks the settings and the certificates as a start does, but binds no port and writes no file.
    #[doc(hidden)]
    pub fn check(&self) -> Result<(), StartError> {
        let mut tried = self.clone();
        tried.complete_plan(&self.join)?;
        if tried.plan.trust.pem.is_some() {
            tried.plan.trust.tls(0).map_err(DriverStartError::Trust)?;
        }
        Ok(())
    }

    /// On a simulated host, refuses what would need the files, the commands or the DNS of the real one.
    #[cfg(feature = "simulation")]
    fn refuse_if_not_simulated(&self, join: &[String]) -> Result<(), StartError> {
        let is_real = |target: &String| target.parse::<Target>().is_ok_and(|target| target.is_beyond_simulation());
        let uses = [
            ("record", self.plan.record.is_some()),
            ("identity", self.identity.dir.is_some()),
            ("tls_pem", self.plan.trust.pem.is_some()),
            ("a join target with srv:, file: or exec:", join.iter().any(is_real)),
        ];
        match uses.into_iter().find(|(_, is_used)| *is_used && crate::host::is_simulated()) {
            Some((what, _)) => Err(StartError::System(format!("{what} cannot be simulated: leave it out").into())),
            None => Ok(()),
        }
    }

    /// Validates the settings, and fills in those that follow from others.
    fn complete_plan(&mut self, join: &[String]) -> Result<(), StartError> {
        if let Some(path) = self.key_file.take() {
            let refused = |error| StartError::KeyFile(format!("key file {}: {error}", shown_path(&path)).into());
            self.keys.splice(..0, read_key_file(&path, false).map_err(refused)?);
        }
        for key in std::mem::take(&mut self.keys) {
            match &mut self.plan.trust.ring {
                Some(ring) => ring.add(key)?,
                none => *none = Some(Keyring::new(key)?),
            }
        }
        if self.identity.dir.is_some() && self.plan.record.is_some() {
            return Err(StartError::Certificates(IdentityError::Recording.into()));
        }
        self.plan.trust.identity = self.identity.open(&self.plan.cluster).map_err(DriverStartError::from)?;
        if self.chooses_bind {
            let may_reach_out = self.plan.trust.has_secret() || self.is_insecure;
            self.plan.bind = choose_bind(join, may_reach_out)?;
            self.plan.takes_program_port = true;
        }
        self.plan.bind = self.plan.advertise.listen_addr(self.plan.bind, self.plan.trust.has_secret());
        self.plan.tuning = self.protocol.resolve().map_err(|error| StartError::Tuning(error.into()))?;
        self.plan.has_named_targets = !self.join.is_empty();
        self.plan.join = validate(&self.plan, join, self.is_insecure)?;
        Ok(())
    }
}

/// Waits for the time `wait`. With `follows_progress`, it starts again whenever records arrive.
async fn wait_for_join(driver: &DriverHandle, wait: Duration, follows_progress: bool) -> Result<(), StopReason> {
    let mut left = wait;
    while !left.is_zero() {
        driver.sleep(left).await?;
        let since_progress = driver.shared().since_join_progress().filter(|_| follows_progress);
        left = since_progress.map_or(Duration::ZERO, |since| wait.saturating_sub(since));
    }
    // A member that has met only itself founds its cluster at this moment. This waits for that turn of the driver.
    driver.sleep(Duration::ZERO).await
}

/// Validates all settings before the start uses any resource, and returns the parsed join targets.
fn validate(plan: &DriverConfig, join: &[String], is_insecure: bool) -> Result<Vec<Target>, StartError> {
    check_name("cluster name", &plan.cluster)?;
    check_name("member name", &plan.name)?;
    if !plan.zone.is_empty() {
        check_name("zone", &plan.zone)?;
    }
    plan.failover.iter().try_for_each(|region| check_name("failover region", region))?;
    // Without a key, every process that can reach the port can join. So only loopback addresses are allowed, unless the
    // operator has set `insecure`.
    let is_open = plan.trust.has_secret() || is_insecure;
    let check_reach = |what, addr: SocketAddr| match is_open || addr.ip().to_canonical().is_loopback() {
        true => Ok(()),
        false => Err(StartError::NotLoopback { what, addr }),
    };
    check_reach("bind", plan.bind)?;
    if let Some((name, _)) = plan.advertise.name() {
        if !is_open {
            return Err(DriverStartError::Advertise(AdvertiseError::NameWithoutKey(name)).into());
        }
    } else if plan.advertise != Advertise::Auto {
        check_reach("advertise", plan.advertise.resolve(plan.bind).map_err(DriverStartError::Advertise)?)?;
    }
    if join.len() > JOIN_MAX {
        return Err(StartError::TooManyToJoin { count: join.len(), limit: JOIN_MAX });
    }
    join.iter().map(|target| target.parse().map_err(|error: TargetError| StartError::Target(error.into()))).collect()
}

fn warn_if_insecure(plan: &DriverConfig) {
    if plan.trust.needs_identities() {
        return;
    }
    let is_loopback = |addr: SocketAddr| addr.ip().to_canonical().is_loopback();
    if plan.trust.ring.is_none() && !is_loopback(plan.bind) {
        tracing::warn!(target: NODE_LOG, bind = %plan.bind,
            "insecure: without a cluster key, every process that reaches this port can join and change everything");
    }
    if plan.trust.ring.is_some() && plan.trust.plaintext != Plaintext::Refuse {
        tracing::warn!(target: NODE_LOG, "insecure: unencrypted datagrams are accepted from every sender");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::unix_ms;
    use crate::registry::fixture::{cluster, eventually, is_free, member, silent, soon, until, web};
    use tidings_core::membership::NodeId;
    use tidings_core::view::{LookupError, Status};

    #[test]
    fn a_failed_join_through_saved_members_says_that_no_target_is_set() {
        let error = StartError::not_joined(Vec::new(), Duration::from_secs(1), None, None);
        let error = error.to_string();
        assert!(error.contains("no join target is set") && !error.contains("[]"), "{error}");
    }

    #[tokio::test]
    async fn a_start_that_must_join_fails_without_an_answer_and_frees_the_port() {
        let (_silent, seed) = silent();
        let (taken, bind) = silent();
        drop(taken);
        let wait = Duration::from_millis(100);
        let builder = Registry::builder(cluster(), "a").bind(bind).join([seed.to_string()]);
        let error = soon(builder.clone().join_policy(JoinPolicy::Require(wait)).start()).await.unwrap_err();
        assert!(matches!(&error, StartError::NotJoined { waited, .. } if *waited == wait));
        assert!(error.to_string().contains(&seed.to_string()));
        assert!(is_free(bind));
        let joining = soon(builder.join_policy(JoinPolicy::Background).start()).await.unwrap();
        assert_eq!(joining.status(), Status::Joining);
        assert_eq!(joining.lookup("web").unwrap_err(), LookupError::NotReady);
        soon(joining.leave()).await.unwrap();
    }

    #[tokio::test]
    async fn a_budget_refuses_more_bytes_until_others_are_withdrawn() {
        let a = soon(Registry::builder(cluster(), "a").instance_budget(25_000).start()).await.unwrap();
        let large = |port| web(port).with_meta("text", "x".repeat(10_000));
        let first = soon(a.register(large(1))).await.unwrap();
        let _second = soon(a.register(large(2))).await.unwrap();
        let refused = soon(a.register(large(3))).await.unwrap_err();
        assert!(refused.to_string().contains("instance_budget"), "{refused}");
        soon(first.withdraw()).await.unwrap();
        soon(a.register(large(3))).await.unwrap().keep();
    }

    #[tokio::test]
    async fn a_member_that_only_warns_is_ready_alone_and_joins_when_a_seed_is_there() {
        let (socket, seed) = silent();
        let builder = Registry::builder(cluster(), "a").join([seed.to_string()]);
        let a = soon(builder.join_policy(JoinPolicy::Warn(Duration::from_millis(100))).start()).await.unwrap();
        assert_eq!((a.status(), a.reader().is_alone()), (Status::Ready, true));
        assert_eq!(a.lookup("web").unwrap_err(), LookupError::Alone);
        let mut watch = a.watch("web");
        drop(socket);
        let b = soon(Registry::builder(cluster(), "b").bind(seed).start()).await.unwrap();
        soon(b.register(web(80))).await.unwrap().keep();
        until(&mut watch, |web| web.healthy().len() == 1).await;
        // Gossip may bring the instance before the join is complete.
        eventually("the join is complete", async || !a.reader().is_alone()).await;
    }

    #[tokio::test]
    async fn a_lone_worker_with_only_the_default_target_owns_all_keys() {
        use crate::select::{Selector, shard::KeyWatch};

        let (_silent, seed) = silent();
        let builder = Registry::builder(cluster(), "laptop").join_by_default(seed, Duration::from_millis(50));
        let alone = soon(builder.start()).await.unwrap();
        let _web = soon(alone.register(web(80))).await.unwrap();
        let mut keys = KeyWatch::of(&alone, "web", Selector::new(), ["a", "b"]);
        assert_eq!(soon(keys.next()).await.unwrap().gained, ["a", "b"]);
    }

    #[tokio::test]
    async fn a_name_that_cannot_be_resolved_does_not_make_a_member_the_first() {
        let builder = Registry::builder(cluster(), "a").join(["no-such-host.invalid:7000"]);
        let lost = soon(builder.join_policy(JoinPolicy::Background).start()).await.unwrap();
        assert_eq!(lost.status(), Status::Joining);
        // The member `lost` becomes ready when another member joins through it.
        let _b = member("b", &[&lost]).await;
        soon(lost.ready()).await.unwrap();
    }

    #[tokio::test]
    #[cfg(unix)]
    async fn a_key_file_gives_the_key_unless_others_can_read_it() {
        use std::os::unix::fs::PermissionsExt as _;

        let (key, file) = (ClusterKey::generate().unwrap(), tempfile::NamedTempFile::new().unwrap());
        std::fs::write(&file, format!("\u{feff}# the key\r\n{}\r\n", *key.secret_text())).unwrap();
        let a = soon(Registry::builder(cluster(), "a").key(key).start()).await.unwrap();
        let b = Registry::builder(cluster(), "b").key_file(file.path()).join([a.local_addr().to_string()]);
        assert_eq!(soon(b.clone().start()).await.unwrap().members().len(), 2);
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644)).unwrap();
        let error = soon(b.start()).await.unwrap_err().to_string();
        assert!(error.starts_with("key file ") && error.contains("other users can read it"), "{error}");
    }

    #[tokio::test]
    async fn a_start_names_what_is_wrong() {
        let error = async |builder: Builder| soon(builder.start()).await.expect_err("it must not start").to_string();
        let a = member("a", &[]).await;
        let free = || Registry::builder(cluster(), "b");
        assert!(error(free().bind(a.local_addr())).await.contains(&a.local_addr().to_string()));
        assert!(error(free().bind("0.0.0.0:0".parse().unwrap())).await.contains("0.0.0.0:0"));
        assert!(error(free().advertise("192.0.2.1:7".parse().unwrap())).await.contains("192.0.2.1:7"));
        assert!(error(free().join(["7901"])).await.contains("7901"));
        assert!(error(free().join(vec!["127.0.0.1:1"; JOIN_MAX + 1])).await.contains("257"));
        assert!(error(Registry::builder("", "b")).await.contains("cluster name"));
        assert!(error(Registry::builder(cluster(), "b\n")).await.contains("member name"));
        assert!(error(Registry::builder(cluster(), &"b".repeat(200))).await.contains("200"));
        let taken = soon(free().bind(a.local_addr()).start()).await.unwrap_err();
        assert!(matches!(taken, StartError::Bind(_)) && taken.to_string().contains("in use"), "{taken}");
    }

    #[tokio::test]
    async fn members_are_found_through_a_file_and_a_command() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let list = dir.path().join("seeds");
        let a = member("a", &[]).await;
        std::fs::write(&list, format!("# seeds\n{}\n", a.local_addr())).expect("it is written");
        for (name, target) in [("b", format!("file:{}", list.display())), ("c", format!("exec:cat {}", list.display()))]
        {
            let start = Registry::builder(cluster(), name).join(["file:/no/such/file".to_owned(), target]).start();
            let joined = soon(start).await.expect("one target that works is enough");
            assert!(joined.members().len() >= 2);
        }
    }

    #[tokio::test]
    async fn a_data_directory_makes_a_restart_the_same_member() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let start = async || soon(Registry::builder(cluster(), "a").data_dir(dir.path()).start()).await;
        let first = start().await.unwrap();
        let b = member("b", &[&first]).await;
        let (id, epoch) = (first.id(), first.peer().epoch());
        let in_use = start().await.unwrap_err();
        assert!(matches!(in_use, StartError::DataDir(_)) && in_use.to_string().contains("in use"), "{in_use}");
        soon(first.leave()).await.unwrap();
        let kept = std::fs::read_to_string(dir.path().join("member.jsonl")).unwrap();
        assert!(kept.contains(&b.local_addr().to_string()), "leaving saves the known members: {kept}");
        let second = start().await.unwrap();
        assert_eq!(second.id(), id);
        assert!(second.peer().epoch() > epoch);
        // A member that stops without leaving also releases its data directory.
        let mut watch = second.watch("web");
        drop(second);
        assert_eq!(soon(watch.changed()).await.unwrap_err(), StopReason::Dropped);
        assert_eq!(start().await.unwrap().id(), id);
    }

    #[tokio::test]
    async fn a_start_without_other_members_serves_the_saved_view_without_waiting() {
        use crate::select::Picker;
        use crate::select::chain::{Chain, When};

        let dir = tempfile::tempdir().expect("a temporary directory");
        let b = member("b", &[]).await;
        let builder = Registry::builder(cluster(), "a").data_dir(dir.path()).join([b.local_addr().to_string()]);
        let first = soon(builder.clone().start()).await.unwrap();
        assert!(first.saved_view().is_none());
        let mut seen = first.watch("web");
        let _web = soon(b.register(web(80))).await.unwrap();
        until(&mut seen, |web| web.healthy().len() == 1).await;
        soon(first.leave()).await.unwrap();
        let stopped = b.clone();
        drop((b, _web));
        soon(stopped.leave()).await.unwrap();

        let alone = soon(builder.join_policy(JoinPolicy::Background).start()).await.unwrap();
        let saved = alone.saved_view().expect("the view was saved");
        let picker = Picker::new(alone.reader(), "web");
        let chain = Chain::new("gossip", picker).then("saved", When::Unready, Picker::new(saved.reader(), "web"));
        let pick = chain.pick().expect("the saved view has it");
        assert!(pick.is_stale() && *chain.source() == *"saved");
        assert_eq!(pick.instance().address.port, 80);
        assert_eq!(alone.status(), Status::Joining);
    }

    #[tokio::test]
    async fn a_start_that_meets_no_saved_member_keeps_them_saved() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let silent = std::net::UdpSocket::bind("127.0.0.1:0").expect("a free port");
        let peers = vec![(NodeId(2), silent.local_addr().expect("it is bound"))];
        let open =
            || crate::store::data_dir::DataDir::open(cluster(), dir.path(), NodeId(1), 1).expect("it can be used");
        open().0.save(NodeId(1), 1, Default::default(), &peers).expect("it is written");
        let a = soon(Registry::builder(cluster(), "a").data_dir(dir.path()).start()).await.expect("it starts");
        soon(a.leave()).await.expect("it leaves");
        assert_eq!(open().1.peers, peers);
    }

    /// Machine images and cloned virtual machines can contain a copy of a member's data directory.
    #[tokio::test]
    async fn a_start_with_a_copied_data_directory_takes_a_new_id_and_leaves_the_original_alone() {
        let (original, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let keyed = |name| Registry::builder(cluster(), name).key(ClusterKey::new([7; 32]));
        let seed = soon(keyed("seed").start()).await.unwrap();
        let start = async |name: &'static str, dir: &tempfile::TempDir| {
            let builder = keyed(name).data_dir(dir.path()).join([seed.local_addr().to_string()]);
            soon(builder.start()).await.unwrap()
        };
        let first = start("first", &original).await;
        let (id, mut watch) = (first.id(), seed.watch("web"));
        soon(first.register(web(80))).await.unwrap().keep();
        until_saved(&original, &first).await;
        std::fs::copy(original.path().join("member.jsonl"), copy.path().join("member.jsonl")).unwrap();

        let second = start("second", &copy).await;
        soon(second.register(web(81))).await.unwrap().keep();
        until(&mut watch, |web| web.healthy().len() == 2).await;
        assert_eq!((first.id(), first.status()), (id, Status::Ready));
        let taken = second.id();
        assert_ne!(taken, id);
        until_saved(&copy, &second).await;
        drop(second);
        until(&mut watch, |web| web.healthy().len() == 1).await;
        assert_eq!(start("second", &copy).await.id(), taken, "no other member has that id, though the address differs");
    }

    /// Waits until the data directory names the address of its member.
    async fn until_saved(dir: &tempfile::TempDir, member: &Registry) {
        let saved = || std::fs::read_to_string(dir.path().join("member.jsonl")).unwrap();
        eventually("it is saved", async || saved().contains(&member.local_addr().to_string())).await;
    }

    #[tokio::test]
    async fn an_old_copy_of_a_data_directory_becomes_a_later_start_and_keeps_its_epoch() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let ahead = unix_ms() / 1_000 + 1_000;
        let fresh = NodeId(unix_ms());
        let kept = |at| {
            crate::store::data_dir::DataDir::open(cluster(), dir.path(), fresh, at).expect("it can be used").1.epoch
        };
        kept(10);
        let old_copy = std::fs::read(dir.path().join("member.jsonl")).expect("it is there");
        kept(ahead);
        // The members have a key, because this also tests that they can seal datagrams after an epoch has changed at
        // runtime.
        let keyed = |name| Registry::builder(cluster(), name).key(ClusterKey::new([7; 32]));
        let b = soon(keyed("b").start()).await.unwrap();
        let builder = keyed("a").data_dir(dir.path()).join([b.local_addr().to_string()]);
        let first = soon(builder.clone().start()).await.unwrap();
        let (addr, known) = (first.local_addr(), first.peer().epoch());
        assert!(known > ahead);
        let mut watch = first.watch("web");
        drop(first);
        let _ = soon(watch.changed()).await;
        std::fs::write(dir.path().join("member.jsonl"), old_copy).expect("it is replaced");

        let second = soon(builder.bind(addr).start()).await.unwrap();
        let mut seen = b.watch("web");
        soon(second.register(web(80))).await.unwrap().keep();
        until(&mut seen, |web| web.healthy().len() == 1).await;
        assert!(second.peer().epoch() > known, "the others knew a later start, so this one took a still later epoch");
        let stats = second.seam().member_stats().await.unwrap();
        assert_eq!((stats.node.epochs_taken, stats.seal.not_sealed), (1, 0));
        let taken = second.peer().epoch();
        soon(second.leave()).await.unwrap();
        assert!(kept(0) > taken, "the epoch was kept");
    }
}
