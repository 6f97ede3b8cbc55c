//! Takes the settings of a member from the variables that the agent reads too.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fmt::Display;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::protections::{check_protections, variable_names};
use super::protocol::{ProtocolChoice, ProtocolLayer};
use super::{Builder, ClusterKey, JoinPolicy, PemFiles, Plaintext, StartError};
use crate::NODE_LOG;
use crate::host::machine::{DEFAULT_CLUSTER, DEFAULT_GOSSIP, host_name, variable};
use crate::host::random::salt;
use crate::net::target::Target;
use crate::registry::options::{JoinPolicyKind, MemberOptions};
use crate::registry::parent::ParentMember;
use crate::trust::key_file::{read_key_file, shown_path};
use tidings_core::collect::CollectTree as _;
use tidings_core::grammar::{parse_bool, parse_size, parse_socket_addr, parse_span, parse_word, split_list};
use tidings_core::records::{MemberTags, check_name};
use tidings_core::sources::parse_failover_order;

/// How long a start waits for a member at [`DEFAULT_GOSSIP`], which answers within milliseconds if it runs.
const LOCAL_JOIN_WAIT: Duration = Duration::from_secs(1);

/// The most characters that a default name takes from the name of the program, and from that of the machine.
const NAME_PART_CHARS_MAX: usize = 48;

impl Builder {
    /// Prepares a member with the settings in the environment, so that one program runs on a laptop and in production.
    /// The variables are those of `tidings node`. An empty variable is not set. Later calls of the builder replace
    /// what a variable says, but [`join`](Self::join) and [`key`](Self::key) add to it. As for the agent, the single
    /// settings of `TIDINGS_TUNING` win over [`profile`](Self::profile) and [`detect_within`](Self::detect_within).
    ///
    /// | variable | default |
    /// |---|---|
    /// | `TIDINGS_CLUSTER` | `dev`, the cluster of `tidings dev` |
    /// | `TIDINGS_NAME` | the names of the program and the machine, and a random number |
    /// | `TIDINGS_KEY_FILE`, `TIDINGS_KEY` | no key, so only members on this machine |
    /// | `TIDINGS_IDENTITY` | no [identity](Self::identity); one takes the place of a key |
    /// | `TIDINGS_BIND` | without a key, a free port on loopback; with one, a port of 7950 to 7999 on all addresses |
    /// | `TIDINGS_JOIN` | the member at `127.0.0.1:7900`, unless `TIDINGS_BIND` is set |
    ///
    /// If no member runs at that default address, this one starts alone after a second, and keeps trying. To have
    /// one there, run `tidings dev`, or start one of your programs with `TIDINGS_BIND=127.0.0.1:7900`.
    ///
    /// These variables, each with `TIDINGS_` before it, have the agent's defaults: `ADVERTISE`, `ZONE`, `DATA_DIR`,
    /// `JOIN_POLICY`, `JOIN_TIMEOUT`, `PROFILE`, `DETECT_WITHIN`, `TUNING`, `CANARY_EVERY`, `NEIGHBOUR_CONNECTIONS`,
    /// `TLS_CA`, `TLS_CERT`, `TLS_KEY`, `ACCEPT_PLAINTEXT`, `INSECURE`, `ALLOW_READABLE_KEY_FILE`, `RECORD`,
    /// `RECORD_MAX_BYTES`, `REMOTE_CHANGES`, `DRAIN_DELAY`, `INSTANCE_BUDGET`, `TAGS`, `FAILOVER`, `IDENTITY_MODE`,
    /// `IDENTITY_OPERATORS` and `ALLOW_DEFAULT_POLICY`.
    ///
    /// `TIDINGS_WORKER_OF` is the value of the tag [`MemberTags::WORKER_OF`]. Under `tidings run`, the member joins
    /// through that command's member, and has its cluster and its key file unless the variables name others.
    ///
    /// The [watchdog](Self::watchdog) is on. No configuration file is read. A misspelt variable gets a warning.
    /// [`Registry::builder`](super::Registry::builder) ignores the environment.
    ///
    /// # Errors
    /// A variable has a wrong value, names a key file that cannot be used, or needs another variable. Or that of a
    /// key, an identity or another protection is empty or misspelt, so that the protection would be off.
    pub fn from_env() -> Result<Self, EnvError> {
        Self::from_env_with(&BTreeMap::new())
    }

    /// Like [`from_env`](Self::from_env), but these variables replace those of the environment. An empty one is unset.
    ///
    /// # Errors
    /// As for `from_env`, or one of these variables has a value without effect.
    pub fn from_env_with(given: &BTreeMap<String, String>) -> Result<Self, EnvError> {
        Self::from_env_copy(&BTreeMap::new(), given)
    }

    /// Like [`from_env_with`](Self::from_env_with), for an interpreter that keeps its own copy of the environment. The
    /// variables of that copy replace those of the process, and need not have an effect.
    ///
    /// # Errors
    /// As for `from_env_with`.
    pub fn from_env_copy(copy: &BTreeMap<String, String>, given: &BTreeMap<String, String>) -> Result<Self, EnvError> {
        if crate::host::is_simulated() {
            return Err(refused("TIDINGS_*", "a simulated host has no variables: start the builder that it gets"));
        }
        let known = RefCell::new(BTreeSet::new());
        let stated = |name: &str| {
            given.get(name).or_else(|| copy.get(name)).map_or_else(|| variable(name), |value| Some(value.trim().into()))
        };
        let parent = ParentMember::read(&stated).map_err(|problem| refused(ParentMember::VARIABLE, problem))?;
        let setting = |name: &str| parent.as_ref().map_or_else(|| stated(name), |parent| parent.setting(name, &stated));
        let read = |name: &str| {
            known.borrow_mut().insert(name.to_owned());
            setting(name)
        };
        let builder = Variables(&read).builder();
        let known = known.into_inner();
        super::misspelt::warn_of_variables(&known);
        if builder.is_ok() {
            let mut variables = variable_names();
            variables.extend(copy.iter().map(|(name, value)| (name.clone(), !value.trim().is_empty())));
            variables.retain(|name, _| !given.contains_key(name));
            let is_read = |name: &str| known.contains(name);
            let is_set = |name: &str| setting(name).is_some_and(|value| !value.is_empty());
            check_protections(&variables, is_read, is_set)?;
        }
        let unknown = given.iter().find(|(name, value)| !value.is_empty() && !known.contains(*name));
        match unknown.filter(|_| builder.is_ok()) {
            Some((name, _)) => {
                let meant = super::misspelt::meant_by(name, &known).map(|meant| format!("; did you mean {meant}?"));
                let meant = meant.unwrap_or_default();
                Err(refused("settings", format!("{name} is unknown, or has no effect without another one{meant}")))
            }
            None => builder,
        }
    }
}

/// Why the settings in the environment cannot be used.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{variable}: {problem}")]
#[non_exhaustive]
pub struct EnvError {
    /// The name of the variable.
    pub variable: &'static str,
    /// What is wrong, and what to do. It never contains a key.
    pub problem: String,
}

tidings_core::debug_as_message!(EnvError);

fn refused(variable: &'static str, problem: impl Display) -> EnvError {
    EnvError { variable, problem: problem.to_string() }
}

/// The environment, as a function from names to values.
struct Variables<'a>(&'a dyn Fn(&str) -> Option<OsString>);

impl Variables<'_> {
    fn builder(&self) -> Result<Builder, EnvError> {
        if self.path("TIDINGS_CONFIG").is_some() {
            tracing::warn!(target: NODE_LOG, "TIDINGS_CONFIG is set, but only the agent reads a configuration file");
        }
        let cluster = self.name("TIDINGS_CLUSTER", "cluster name")?.unwrap_or_else(|| DEFAULT_CLUSTER.to_owned());
        let name = self.name("TIDINGS_NAME", "member name")?.unwrap_or_else(unique_name);
        let mut builder = Builder::new(&cluster, &name).watchdog(true);
        builder.chooses_bind = true;
        let options = self.options()?;
        builder = match options.join.is_empty() && options.bind.is_none() {
            true => builder.join_by_default(DEFAULT_GOSSIP, LOCAL_JOIN_WAIT),
            false => builder.join_policy(JoinPolicy::default()),
        };
        builder = options.apply(builder).insecure(self.switch("TIDINGS_INSECURE")?);
        builder = self.read("TIDINGS_DRAIN_DELAY", parse_span)?.into_iter().fold(builder, Builder::drain_delay);
        builder.plan.instance_budget = self.read("TIDINGS_INSTANCE_BUDGET", parse_size)?;
        self.with_security(builder, self.keys()?)
    }

    fn options(&self) -> Result<MemberOptions, EnvError> {
        let policies = [
            ("require", JoinPolicyKind::Require),
            ("warn", JoinPolicyKind::Warn),
            ("background", JoinPolicyKind::Background),
        ];
        let record = self.path("TIDINGS_RECORD");
        let record_max_bytes = record.as_ref().map(|_| self.parsed("TIDINGS_RECORD_MAX_BYTES", "a number"));
        let operators: Option<String> = self.parsed("TIDINGS_IDENTITY_OPERATORS", "a list of patterns")?;
        Ok(MemberOptions {
            protocol: self.protocol()?,
            bind: self.read("TIDINGS_BIND", |text| parse_socket_addr(text, Some(DEFAULT_GOSSIP.port())))?,
            advertise: self.read("TIDINGS_ADVERTISE", str::parse)?,
            join: self.read("TIDINGS_JOIN", Target::split_list)?.unwrap_or_default(),
            join_policy: self.read("TIDINGS_JOIN_POLICY", |text| parse_word(text, &policies))?,
            join_timeout: self.read("TIDINGS_JOIN_TIMEOUT", parse_span)?,
            zone: self.name("TIDINGS_ZONE", "zone")?,
            tags: self.tags()?,
            failover: self.read("TIDINGS_FAILOVER", |text| parse_failover_order(split_list(text)))?,
            data_dir: self.path("TIDINGS_DATA_DIR"),
            identity: self.path("TIDINGS_IDENTITY"),
            identity_mode: self.read("TIDINGS_IDENTITY_MODE", |text| text.trim().to_ascii_lowercase().parse())?,
            identity_operators: operators.map(|text| split_list(&text).map(str::to_owned).collect()),
            allow_default_policy: self.switch("TIDINGS_ALLOW_DEFAULT_POLICY")?,
            canary_every: self.read("TIDINGS_CANARY_EVERY", parse_span)?,
            neighbour_connections: self.read("TIDINGS_NEIGHBOUR_CONNECTIONS", parse_bool)?,
            remote_changes: self.read("TIDINGS_REMOTE_CHANGES", parse_bool)?,
            record,
            record_max_bytes: record_max_bytes.transpose()?.flatten(),
        })
    }

    fn tags(&self) -> Result<Option<MemberTags>, EnvError> {
        let stated: Option<MemberTags> = self.read("TIDINGS_TAGS", str::parse)?;
        let parent = self.read("TIDINGS_WORKER_OF", |id| match u64::from_str_radix(id.trim(), 16) {
            Ok(_) => MemberTags::new([(MemberTags::WORKER_OF, id.trim())]).map_err(|error| error.to_string()),
            Err(_) => Err(format!("must be the id of a member, not {id:?}")),
        })?;
        let Some(parent) = parent else { return Ok(stated) };
        let all = stated.clone().unwrap_or_default().changed(&parent, &[""; 0]).inspect_err(|error| {
            tracing::warn!(target: NODE_LOG, "this worker cannot name its parent, so shorten TIDINGS_TAGS: {error}");
        });
        Ok(all.ok().or(stated))
    }

    fn protocol(&self) -> Result<ProtocolLayer, EnvError> {
        let profile = self.read("TIDINGS_PROFILE", str::parse)?;
        let detect_within = self.read("TIDINGS_DETECT_WITHIN", parse_span)?;
        let parse = |text: &str| tidings_core::settings::old_names::parse(&split_list(text).collect::<Vec<_>>());
        let explicit = self.read("TIDINGS_TUNING", parse)?.unwrap_or_default();
        explicit.warnings.iter().for_each(|warning| tracing::warn!(target: NODE_LOG, "{warning}"));
        let variable = if explicit.values.is_empty() { "TIDINGS_DETECT_WITHIN" } else { "TIDINGS_TUNING" };
        let single = explicit.values.iter().map(|(setting, value)| (setting.name, *value)).collect_tree();
        let layer = ProtocolLayer { profile, detect_within, single };
        ProtocolChoice::from_environment(layer.clone()).resolve().map_err(|error| refused(variable, error))?;
        Ok(layer)
    }

    fn keys(&self) -> Result<Vec<ClusterKey>, EnvError> {
        let mut keys = Vec::new();
        if let Some(path) = self.path("TIDINGS_KEY_FILE") {
            let read = read_key_file(&path, self.switch("TIDINGS_ALLOW_READABLE_KEY_FILE")?);
            keys = read.map_err(|error| refused("TIDINGS_KEY_FILE", format!("{}: {error}", shown_path(&path))))?;
        }
        keys.extend(self.read("TIDINGS_KEY", |text| text.trim().parse::<ClusterKey>())?);
        Ok(keys)
    }

    fn with_security(&self, mut builder: Builder, keys: Vec<ClusterKey>) -> Result<Builder, EnvError> {
        let plaintext = self.read("TIDINGS_ACCEPT_PLAINTEXT", |text| match keys.is_empty() {
            true => Err("needs a key: without one, nothing is encrypted".to_owned()),
            false => parse_word(text, &[("sending", Plaintext::AcceptAndSend), ("sealing", Plaintext::Accept)]),
        })?;
        builder = keys.into_iter().fold(builder, Builder::key).accept_plaintext(plaintext.unwrap_or_default());
        let parts = ["TIDINGS_TLS_CA", "TIDINGS_TLS_CERT", "TIDINGS_TLS_KEY"];
        if parts.iter().all(|part| self.path(part).is_none()) {
            return Ok(builder);
        }
        let missing = |part| refused(part, format!("is not set; set all of {}, or none", parts.join(", ")));
        let [authority, certificate, key] = parts.map(|part| self.path(part).ok_or_else(|| missing(part)));
        Ok(builder.tls_pem(PemFiles { authority: authority?, certificate: certificate?, key: key? }))
    }

    fn path(&self, variable: &str) -> Option<PathBuf> {
        self.0(variable).filter(|value| !value.as_encoded_bytes().trim_ascii().is_empty()).map(PathBuf::from)
    }

    fn read<T, E: Display>(
        &self,
        variable: &'static str,
        parse: impl FnOnce(&str) -> Result<T, E>,
    ) -> Result<Option<T>, EnvError> {
        let Some(value) = self.path(variable) else { return Ok(None) };
        let text = value.to_str().ok_or_else(|| refused(variable, "is not valid UTF-8"))?;
        parse(text).map(Some).map_err(|error| refused(variable, error))
    }

    /// For types whose own errors name neither the value nor what is `expected`.
    fn parsed<T: FromStr>(&self, variable: &'static str, expected: &str) -> Result<Option<T>, EnvError> {
        self.read(variable, |text| text.trim().parse().map_err(|_| format!("must be {expected}, not {text:?}")))
    }

    fn switch(&self, variable: &'static str) -> Result<bool, EnvError> {
        Ok(self.read(variable, parse_bool)?.unwrap_or(false))
    }

    fn name(&self, variable: &'static str, what: &'static str) -> Result<Option<String>, EnvError> {
        self.read(variable, |text| check_name(what, text).map(|()| text.to_owned()))
    }
}

/// The address for a member without `TIDINGS_BIND`. It is chosen at the start, because the program may add a key.
///
/// # Errors
/// A seed is on another machine, and the member may not reach out. It would wait for the join in vain.
pub(super) fn choose_bind(seeds: &[String], may_reach_out: bool) -> Result<SocketAddr, StartError> {
    let mut seeds = seeds.iter().filter_map(|seed| seed.parse::<SocketAddr>().ok());
    match seeds.find(|seed| !may_reach_out && !seed.ip().to_canonical().is_loopback()) {
        Some(addr) => Err(StartError::NotLoopback { what: "join", addr }),
        None => Ok(SocketAddr::from((if may_reach_out { Ipv4Addr::UNSPECIFIED } else { Ipv4Addr::LOCALHOST }, 0))),
    }
}

/// A name such as `shop-laptop-5c01e7a9`. The id of the process would not be unique: it is 1 in many containers.
fn unique_name() -> String {
    let program = std::env::current_exe().ok().and_then(|path| Some(path.file_stem()?.to_string_lossy().into_owned()));
    let part = |text: &str| -> String {
        let allowed = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
        text.chars().take(NAME_PART_CHARS_MAX).map(allowed).collect()
    };
    format!("{}-{}-{:08x}", part(program.as_deref().unwrap_or("member")), part(&host_name()), salt())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::registry::JOIN_WAIT;
    use crate::registry::fixture::{cluster, member, silent, soon};
    use crate::{Profile, Registry};

    fn builder(variables: &[(&str, &str)]) -> Result<Builder, EnvError> {
        let value =
            |name: &str| variables.iter().find(|(set, _)| name == format!("TIDINGS_{set}")).map(|it| it.1.into());
        Variables(&value).builder()
    }

    async fn start(variables: &[(&str, &str)]) -> Registry {
        let variables = [&[("CLUSTER", cluster()), ("BIND", "127.0.0.1:0")], variables].concat();
        soon(builder(&variables).expect("they are right").start()).await.expect("it starts")
    }

    #[tokio::test]
    async fn two_copies_with_the_same_variables_have_different_names_and_join_with_the_key() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let (file, key) = (dir.path().join("key"), ClusterKey::new([7; 32]));
        std::fs::write(&file, format!("\u{feff}# the key\r\n{}\r\n", *key.secret_text())).expect("it is written");
        #[cfg(unix)]
        std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).expect("it is ours");
        let seed = soon(Registry::builder(cluster(), "seed").key(key).start()).await.expect("it starts");
        let (_silent, other) = silent();
        let join = format!("{other},{}", seed.local_addr());
        let variables = [("JOIN", &*join), ("KEY_FILE", file.to_str().expect("text")), ("ZONE", "z1"), ("NAME", "")];
        let (a, b) = (start(&variables).await, start(&variables).await);
        assert_ne!(a.name(), b.name());
        let members = b.members();
        assert_eq!(members.iter().filter(|member| &*member.zone == "z1").count(), 2, "{members:?}");
    }

    #[tokio::test]
    async fn a_data_directory_keeps_the_id() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let variables = [("DATA_DIR", dir.path().to_str().expect("text"))];
        let first = start(&variables).await;
        soon(first.leave()).await.expect("it leaves");
        assert_eq!(start(&variables).await.id(), first.id());
    }

    #[tokio::test]
    async fn the_default_seed_may_be_absent_but_must_not_be_of_another_cluster() {
        let by_default =
            |cluster: &str, seed| Builder::new(cluster, "b").join_by_default(seed, LOCAL_JOIN_WAIT).start();
        let (a, (_silent, absent)) = (member("a", &[]).await, silent());
        let other = format!("other-{}", cluster());
        let (joined, alone, refused) = tokio::join!(
            by_default(cluster(), a.local_addr()),
            by_default(cluster(), absent),
            by_default(&other, a.local_addr())
        );
        soon(joined.expect("it starts").wait_for_agreement(1.0, JOIN_WAIT)).await.expect("it runs");
        assert!(alone.expect("it starts").reader().is_alone());
        let error = refused.expect_err("it is refused");
        assert!(matches!(error, StartError::NotJoined { refusal: Some(_), .. }));
        assert_eq!(format!("{error:?}"), error.to_string(), "main prints the message");
    }

    #[tokio::test]
    async fn seeds_of_the_program_replace_the_default_seed() {
        let (unasked, address) = silent();
        let a = member("a", &[]).await;
        let builder = Builder::new(cluster(), "b").join_by_default(address, LOCAL_JOIN_WAIT);
        soon(builder.join([a.local_addr().to_string()]).start()).await.expect("it starts");
        unasked.set_nonblocking(true).expect("it can be set");
        assert!(unasked.recv(&mut [0; 1]).is_err());
    }

    #[test]
    fn the_protocol_settings_are_those_of_the_agent() {
        let value = |name: &str| match name {
            "TIDINGS_PROFILE" => Some("wan".into()),
            "TIDINGS_TUNING" => Some("probe_interval=700ms,witnesses=4".into()),
            _ => None,
        };
        let (found, wan) = (
            ProtocolChoice::from_environment(Variables(&value).protocol().expect("they are right"))
                .resolve()
                .expect("they fit")
                .detector,
            Profile::Wan.tuning().detector,
        );
        assert_eq!((found.probe_interval.as_millis(), found.indirect_probes), (700, 4));
        assert_eq!(found.evict_after, wan.evict_after);
    }

    #[test]
    fn a_call_replaces_only_the_protocol_setting_that_it_names() {
        let variables =
            [("PROFILE", "wan"), ("DETECT_WITHIN", "9s"), ("TUNING", "probe_interval=700ms,indirect_probes=4")];
        let from_env = builder(&variables).expect("they are right");
        let resolved = |builder: Builder| builder.protocol.resolve().map(|tuning| tuning.detector);
        let found = resolved(from_env.clone().profile(Profile::Local).indirect_probes(5)).expect("they fit");
        assert_eq!(
            (found.probe_interval.as_millis(), found.indirect_probes, found.evict_after.as_secs()),
            (700, 5, 15)
        );
        let conflict = resolved(from_env.clone().probe_interval(Duration::from_secs(20))).expect_err("it is too slow");
        assert!(conflict.to_string().contains("detect_within is 9s"), "{conflict}");
        let mut whole = Profile::Lan.tuning();
        whole.detector.probe_interval = Duration::from_secs(20);
        assert_eq!(resolved(from_env.tuning(whole.detector.clone())), Ok(whole.detector));
    }

    #[test]
    fn an_error_names_the_variable_and_what_to_do() {
        let cases = [
            ("BIND", "7900", "TIDINGS_BIND: must be an address with a port"),
            ("JOIN", "127.0.0.1:1,7901", "TIDINGS_JOIN: \"7901\" is not HOST:PORT"),
            ("KEY_FILE", "/no/such/key", "TIDINGS_KEY_FILE: \"/no/such/key\": "),
            ("KEY_FILE", "tdk1_s3cret", "in place of the path"),
            ("KEY_FILE", "/", "directory"),
            ("KEY", "tdk1_s3cret", "TIDINGS_KEY: "),
            ("PROFILE", "fast", "lan"),
            ("TAGS", "role", "TIDINGS_TAGS: "),
            ("DETECT_WITHIN", "1ms", "TIDINGS_DETECT_WITHIN: detect_within must be"),
            ("INSECURE", "maybe", "true or false"),
            ("TLS_CA", "ca.pem", "TIDINGS_TLS_CERT: is not set"),
            ("ACCEPT_PLAINTEXT", "sending", "needs a key"),
            ("JOIN_POLICY", "never", "require, warn or background"),
        ];
        for (name, value, expected) in cases {
            let error = format!("{:?}", builder(&[(name, value)]).expect_err(name));
            assert!(error.contains(expected) && !error.contains("s3cret"), "{error}");
        }
    }

    #[tokio::test]
    async fn a_seed_on_another_machine_is_refused_at_once_without_a_key() {
        let start = builder(&[("JOIN", "192.0.2.1:7900")]).expect("it is right").start();
        let error = soon(start).await.expect_err("it has no key").to_string();
        assert!(error.starts_with("cannot join 192.0.2.1:7900") && error.contains("set a key"), "{error}");
    }

    #[test]
    fn only_a_member_that_may_reach_out_binds_all_addresses() {
        assert_eq!(choose_bind(&[], false).unwrap().to_string(), "127.0.0.1:0");
        assert_eq!(choose_bind(&[], true).unwrap().to_string(), "0.0.0.0:0");
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_value_gives_a_builder_or_names_its_variable(
            name in "CLUSTER|NAME|ZONE|JOIN|BIND|ADVERTISE|KEY|PROFILE|TUNING|DETECT_WITHIN|JOIN_TIMEOUT",
            value in "\\PC{0,12}|[a-z_]{0,9}[:=,][0-9.:,ms]{0,9}",
        ) {
            if let Err(error) = builder(&[(&name, &value)]) {
                prop_assert_eq!(error.variable, format!("TIDINGS_{name}"));
            }
        }
    }
}
