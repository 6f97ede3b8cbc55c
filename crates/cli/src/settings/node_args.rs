//! The arguments of `tidings node`. They define all settings of a node.

use std::io::IsTerminal as _;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use super::tuning;
use tidings::MemberTags;
use tidings::internal::machine::DEFAULT_GOSSIP;
use tidings::internal::{
    Advertise, JoinPolicyKind, MemberOptions, ProtocolLayer, RECORDING_BYTES_MAX, Target, TargetError,
};
use tidings::registry::{Builder, Registry};
use tidings_agent_runtime::services::ServiceDefinition;
use tidings_core::grammar::parse_socket_addr;
use tidings_core::node::RESTART_WAIT_MAX;
use tidings_core::records::{Endpoint, Instance, InstanceError, Key, check_name};
use tidings_core::settings::estimate::Estimate;
use tidings_core::settings::profile::Profile;

use super::config;
use super::dns::DnsArgs;
use super::http::HttpArgs;
use super::identity::IdentityArgs;
use super::isolation::IsolationArgs;
use super::kubernetes::KubernetesArgs;
use super::other_registries::OtherRegistryArgs;
use super::sources::RegionArgs;
use crate::keys::KeyArgs;
use crate::parse_span;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::printer::PrintMode;
use tidings_commands::spec::{self, check, tags};

/// The heading of the options for the protocol between members.
const PROTOCOL: &str = "Protocol";

const EXAMPLES: &str = "\
Examples:
  The first member of a cluster, and a second one with a service instance:
    tidings node --name a --cluster demo --http 127.0.0.1:8500
    tidings node --name b --cluster demo --bind 127.0.0.1:7901 \\
        --join 127.0.0.1:7900 --service name=web,addr=127.0.0.1:8080,tag=v1

  A member controlled by a program, with events on standard output and commands
  on standard input:
    tidings node --name c --cluster demo --bind 127.0.0.1:7902 \\
        --join 127.0.0.1:7900 --output jsonl --control stdin --exit-on-eof

Commands of --control stdin, one per line. The answer to each is one line of JSON:
  register SPEC               register an instance; SPEC is as for --service
  replace SPEC                the same, but replace an instance with the same
                              id, and save the new one in the data directory
  update INSTANCE key=value ...
                              change an instance; keys as in SPEC, separated by
                              white space. A repeated key such as tag replaces
                              all old values, an empty value removes the key
  withdraw INSTANCE           deregister an instance
  report CHECK passing|warning|critical [TEXT]
                              report the result of a ttl check
  checks                      print every check with its state
  maintenance on|off INSTANCE|member [for=TIME] [REASON]
                              take an instance, or all of this member, out of
                              service or back in
  tags set KEY=VALUE,... | tags remove KEY,...
                              change tags of this member
  drain                       accept no new work, wait until the other members
                              have confirmed this, then leave and exit
  leave                       leave the cluster and exit
  view                        print the whole view
  stats                       print the counters
  explain MEMBER              print why a member is in its state
  forget MEMBER               remove an unreachable member from all views now
  keys list|add KEY|use ID [force]|remove ID [force]
                              show or change the cluster keys of all members;
                              the answer names members without a key

Exit codes: 2 if a setting is wrong, 6 if no member answers the join, 7 if the member is refused, as for a name that \
is in use or an address without protection, 8 if its drain timed out, 9 after --exit-after-isolation, and 1 for other \
failures.";

/// The default address of a member.
pub(crate) const GOSSIP: &str = "127.0.0.1:7900";

/// Run a member and print the cluster view.
///
/// On a terminal the view is a table that is updated in place. In a pipe, or with --control, each change is printed as
/// a line.
///
/// SIGTERM or SIGINT drains the member, leaves the cluster and exits with code 0. A second signal ends the process at
/// once. SIGUSR2 stops it for a restart, and its services keep their calls meanwhile.
///
/// SIGHUP reads the configuration again: service, service_dir, tags, drain_timeout, log_level and the files of
/// http_tokens, http_cert and http_key take effect at once. If another setting changed, the node reports that it
/// needs a restart.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, next_help_heading = "Cluster")]
pub(crate) struct NodeArgs {
    #[command(flatten)]
    _file: config::FileArg,

    /// The member's name, unique in the cluster
    #[arg(long, env = "TIDINGS_NAME", value_parser = |name: &str| checked("member name", name))]
    pub(crate) name: String,

    /// The cluster's name; members of other clusters are refused
    #[arg(long, env = "TIDINGS_CLUSTER", value_parser = |name: &str| checked("cluster name", name))]
    pub(crate) cluster: String,

    /// The UDP address to listen on; beyond loopback it needs a cluster key, an identity or --insecure
    #[arg(long, env = "TIDINGS_BIND", value_name = "ADDR", default_value = GOSSIP, value_parser = parse_bind)]
    pub(crate) bind: SocketAddr,

    /// Whether this is a program that has stated no address to listen on, and serves other machines.
    #[arg(skip)]
    pub(super) takes_program_port: bool,

    /// The address at which other members reach this one: auto, HOST, HOST:PORT, iface:NAME, cidr:NET or env:VAR
    ///
    /// auto is the address of --bind. If --bind is 0.0.0.0 or ::, auto is the source address of this machine's route
    /// to a member on another machine.
    /// HOST is an address or a name. Its port can differ from that of --bind, for a port mapping.
    /// The node follows a name, and with auto, iface and cidr the addresses of its machine.
    #[arg(long, env = "TIDINGS_ADVERTISE", value_name = "ADDR", default_value = "auto")]
    pub(super) advertise: Advertise,

    /// Where to find members: HOST:PORT, dns:NAME:PORT, srv:NAME, file:PATH or exec:CMD; repeatable or comma-separated
    ///
    /// One member that answers is enough. Each attempt resolves all targets again; a failure is logged as a warning.
    /// A file has one HOST:PORT per line; # begins a comment.
    /// A command prints the same format within 5 s. It runs without a shell.
    /// All text after exec: belongs to the command, including commas.
    #[arg(long, env = "TIDINGS_JOIN", value_name = "TARGET", value_parser = JoinTargets::parse)]
    pub(crate) join: Vec<JoinTargets>,

    /// What to do if no member answers the join
    #[arg(long, env = "TIDINGS_JOIN_POLICY", value_enum, default_value_t = JoinPolicyOption::Require)]
    join_policy: JoinPolicyOption,

    /// How long to wait for the join, such as 500ms, 30s or 2m [default: 30s; with --join-policy warn: 10s]
    ///
    /// With --join-policy require, this time starts again whenever records arrive.
    #[arg(long, env = "TIDINGS_JOIN_TIMEOUT", value_name = "TIME", value_parser = parse_span)]
    pub(crate) join_timeout: Option<Duration>,

    /// A service instance to register, such as name=web,addr=127.0.0.1:8080,tag=v1; repeatable; --help lists all keys
    #[arg(long, env = "TIDINGS_SERVICE", value_name = "SPEC", value_delimiter = '\n', value_parser = spec::parse_service)]
    #[arg(help_heading = "Services")]
    #[arg(long_help = format!("{}\n\n{}\n\nRepeatable. In the environment variable, write one SPEC per line.", spec::HELP, check::HELP))]
    pub(crate) service: Vec<ServiceDefinition>,

    /// A directory whose files NAME.toml have further tables `[[service]]`; SIGHUP reads it again
    #[arg(long, env = "TIDINGS_SERVICE_DIR", value_name = "DIR", help_heading = "Services")]
    service_dir: Option<PathBuf>,

    /// Whether an instance without a check gets no calls while its port on this machine is closed
    ///
    /// With false, each is treated as with check=none, as placeholders and forwarded UDP ports need.
    #[arg(long, env = "TIDINGS_DEFAULT_CHECK", value_name = "BOOL", default_value_t = true)]
    #[arg(action = clap::ArgAction::Set, help_heading = "Services")]
    pub(crate) default_check: bool,

    /// The directory for the state that survives a restart: the member's id, known members and registered instances
    ///
    /// By default an agent has one for its cluster and its name in $XDG_STATE_HOME/tidings, which is usually
    /// ~/.local/state/tidings. A node that only prints the view has none, and neither have tidings dev and tidings run.
    #[arg(long, env = "TIDINGS_DATA_DIR", value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,

    /// Save nothing: a restart forgets registrations, maintenance, changed keys and revocations
    #[arg(long, env = "TIDINGS_NO_DATA_DIR", conflicts_with = "data_dir")]
    pub(crate) no_data_dir: bool,

    /// Whether the member takes the default data directory if none is named.
    #[arg(skip)]
    pub(crate) wants_data_dir: bool,

    /// How long a drain may take before the member leaves the cluster
    ///
    /// SIGTERM, SIGINT and the command drain start a drain: the member announces that it accepts no new work, and waits
    /// until the other members have confirmed this. With 0s the member leaves at once.
    #[arg(long, env = "TIDINGS_DRAIN_TIMEOUT", value_name = "TIME", default_value = "5s", value_parser = parse_span)]
    pub(crate) drain_timeout: Duration,

    /// How long a drain lasts at least, so that callers that poll learn of it
    ///
    /// A proxy that asks DNS or reads a template goes on calling for a moment. The services are draining during this
    /// delay, and --drain-timeout counts from its end. A second signal or --drain-timeout 0s skips it. A member without
    /// instances waits only if this is set.
    #[arg(long, env = "TIDINGS_DRAIN_DELAY", value_name = "TIME", default_value = "3s", value_parser = parse_span)]
    pub(crate) drain_delay: Duration,

    /// How long the other members keep the services after SIGUSR2, until the agent is back [default: 30s]
    ///
    /// This needs a data directory. With 0s, SIGUSR2 drains as SIGTERM does.
    #[arg(long, env = "TIDINGS_RESTART_TIMEOUT", value_name = "TIME", value_parser = parse_restart_timeout)]
    pub(crate) restart_timeout: Option<Duration>,

    /// Refuse registrations that would make this agent's instances larger than this in all, such as 32MiB [default: no
    /// limit]
    ///
    /// Every member keeps all instances in its memory, so one client with large metadata can exhaust that of others.
    #[arg(long, env = "TIDINGS_INSTANCE_BUDGET", value_name = "SIZE", value_parser = tidings_core::grammar::parse_size)]
    pub(crate) instance_budget: Option<u64>,

    /// The location of the member, such as a rack or an availability zone
    #[arg(long, env = "TIDINGS_ZONE", value_parser = |name: &str| checked("zone", name))]
    zone: Option<String>,

    /// Tags of the member, such as role=db,rack=b7; repeatable or comma-separated; all members see them
    #[arg(long, env = "TIDINGS_TAGS", value_name = "KEY=VALUE", value_delimiter = ',')]
    pub(crate) tags: Vec<MemberTags>,

    /// The kind of network between the members: lan, wan or local (one machine); the protocol settings depend on it
    #[arg(long, env = "TIDINGS_PROFILE", value_name = "NETWORK", default_value_t = Profile::Lan)]
    #[arg(help_heading = PROTOCOL)]
    profile: Profile,

    /// How soon every member must know of a crash if no probe is lost, such as 2s
    ///
    /// The settings probe_interval, probe_timeout and probe_attempts follow from this.
    /// If the time is out of range, the error names the possible range. The time includes machine_pause. The stalls
    /// that members measure can add up to 1s, and a process that hangs also gets process_pause.
    #[arg(long, env = "TIDINGS_DETECT_WITHIN", value_name = "TIME", value_parser = parse_span)]
    #[arg(help_heading = PROTOCOL)]
    detect_within: Option<Duration>,

    /// A protocol setting, such as probe_interval=500ms; repeatable or comma-separated
    ///
    /// probe_interval is the heartbeat interval. `tidings config show` lists all protocol settings with their values. A
    /// value given here wins over --profile and --detect-within. In the configuration file, these settings are the
    /// table `tuning`. `tidings-sim tune` checks whether they meet your requirements. Use the same values for all
    /// members.
    #[arg(long, env = "TIDINGS_TUNING", value_name = "NAME=VALUE", value_delimiter = ',')]
    #[arg(value_parser = tuning::check_setting, help_heading = PROTOCOL)]
    tuning: Vec<String>,

    /// How often a canary is sent, an empty update that measures how long gossip takes to reach all members; 0s for
    /// never
    ///
    /// Only the reachable member with the lowest id sends canaries. Therefore use the same value for all members.
    #[arg(long, env = "TIDINGS_CANARY_EVERY", value_name = "TIME", default_value = "60s", value_parser = parse_span)]
    #[arg(help_heading = PROTOCOL)]
    canary_every: Duration,

    /// Whether to hold idle TCP connections to a few members, at the port number of their gossip
    ///
    /// They show within milliseconds that a process has ended. Without them, or where TCP is blocked, the next probe
    /// shows it, about 0.3 s later. With false, the member also sends and answers no host probes, so process_pause has
    /// no effect.
    #[arg(long, env = "TIDINGS_NEIGHBOUR_CONNECTIONS", value_name = "BOOL", default_value_t = true)]
    #[arg(action = clap::ArgAction::Set, help_heading = PROTOCOL)]
    neighbour_connections: bool,

    /// Record everything that happens to this member in a file, for tidings-sim replay
    ///
    /// The recording contains no keys, but all other data. An existing file is renamed to FILE.previous.
    #[arg(long, env = "TIDINGS_RECORD", value_name = "FILE", help_heading = PROTOCOL)]
    pub(super) record: Option<PathBuf>,

    /// The largest size of the recording in bytes; the recording then ends, and the member continues
    #[arg(long, env = "TIDINGS_RECORD_MAX_BYTES", value_name = "BYTES", default_value_t = RECORDING_BYTES_MAX)]
    #[arg(value_parser = clap::value_parser!(u64).range(1_024..), help_heading = PROTOCOL)]
    record_max_bytes: u64,

    /// Whether operators may change this member's instances from other members
    ///
    /// With false, weight, maint, drain and deregister work only at the member's own HTTP address.
    #[arg(long, env = "TIDINGS_REMOTE_CHANGES", value_name = "BOOL", default_value_t = true)]
    #[arg(action = clap::ArgAction::Set, help_heading = "Security")]
    remote_changes: bool,

    /// How the view is printed
    ///
    /// The variable TIDINGS_DEFAULT_OUTPUT replaces the default. The systemd unit and the image set it to quiet.
    #[arg(long, env = "TIDINGS_OUTPUT", value_enum, default_value = default_output())]
    #[arg(help_heading = None::<&str>)]
    output: NodeOutputFormat,

    /// Where to read control commands from, one per line; without --exit-on-eof, the node continues after their end
    #[arg(long, env = "TIDINGS_CONTROL", value_enum, value_name = "WHERE", help_heading = None::<&str>)]
    pub(crate) control: Option<ControlFrom>,

    /// Drain and exit when the input of --control ends, so that the node exits with the program that has started it
    #[arg(long, env = "TIDINGS_EXIT_ON_EOF", help_heading = None::<&str>)]
    pub(crate) exit_on_eof: bool,

    #[command(flatten)]
    pub(crate) isolation: IsolationArgs,

    #[command(flatten)]
    pub(super) keys: KeyArgs,

    #[command(flatten)]
    identity: IdentityArgs,

    #[command(flatten)]
    pub(crate) http: HttpArgs,

    #[command(flatten)]
    pub(crate) dns: DnsArgs,

    #[command(flatten)]
    pub(crate) regions: RegionArgs,

    #[command(flatten)]
    pub(crate) other_registries: OtherRegistryArgs,

    #[command(flatten)]
    pub(crate) kubernetes: KubernetesArgs,
}

impl NodeArgs {
    /// Whether HTTP or DNS uses the port number of gossip over TCP, which the connections of neighbours would take.
    fn serves_at_gossip_port(&self) -> bool {
        let served = self.http.addresses().chain(self.dns.dns);
        self.bind.port() != 0 && served.into_iter().any(|addr| addr.port() == self.bind.port())
    }

    /// Whether the node does more than print the view.
    pub(crate) fn is_agent(&self) -> bool {
        let has_services = !self.service.is_empty() || self.service_dir.is_some();
        has_services || self.control.is_some() || self.dns.dns.is_some() || self.http.addresses().next().is_some()
    }

    /// Returns a builder for the member without its keys, and an estimate of how the member will work.
    pub(crate) fn builder(&self) -> Result<(Builder, Estimate), CliFailure> {
        let wrong = |error| CliFailure::caused(Exit::Usage, &error);
        let single = tuning::settings(&self.tuning).map_err(wrong)?.into_iter();
        let single = single.map(|(setting, value)| (setting.name, value)).collect();
        let options = MemberOptions {
            protocol: ProtocolLayer { profile: Some(self.profile), detect_within: self.detect_within, single },
            bind: Some(self.bind),
            advertise: Some(self.advertise.clone()),
            join: self.join.iter().flat_map(|targets| targets.0.iter().cloned()).collect(),
            join_policy: Some(self.join_policy.into()),
            join_timeout: self.join_timeout,
            zone: self.zone.clone(),
            tags: Some(tags::merged(&self.tags)?),
            failover: Some(self.regions.failover_order(self.http.datacenter())?),
            data_dir: self.data_dir.clone(),
            canary_every: Some(self.canary_every),
            neighbour_connections: Some(self.neighbour_connections && !self.serves_at_gossip_port()),
            remote_changes: Some(self.remote_changes),
            record: self.record.clone(),
            record_max_bytes: Some(self.record_max_bytes),
            identity: self.identity.identity.clone(),
            identity_mode: self.identity.identity_mode,
            identity_operators: self.identity.identity_operators.clone(),
            allow_default_policy: self.identity.allow_default_policy,
        };
        let builder = options.apply(Registry::builder(&self.cluster, &self.name)).program_port(self.takes_program_port);
        let estimate = builder.estimate().map_err(wrong)?;
        Ok((builder, estimate))
    }

    /// With a key and a seed beyond loopback, takes a port for programs on all addresses. Returns whether it did.
    pub(crate) fn bind_for_other_machines(&mut self) -> bool {
        let is_on_loopback = |target: &String| target.parse::<Endpoint>().is_ok_and(|seed| seed.host.is_loopback());
        let is_needed = self.keys.has_key() && !self.join.iter().flat_map(|targets| &targets.0).all(is_on_loopback);
        if is_needed {
            (self.bind, self.takes_program_port) = ((std::net::Ipv4Addr::UNSPECIFIED, 0).into(), true);
        }
        is_needed
    }

    /// How the node prints its view. Follows from `--output`, `--control` and whether standard output is a terminal.
    pub(crate) fn print_mode(&self) -> PrintMode {
        // With `--control`, a table would overwrite the commands that a person types, and the answers.
        let is_screen = self.control.is_none()
            && std::io::stdout().is_terminal()
            && std::env::var_os("TERM").is_some_and(|term| term != "dumb");
        match self.output {
            NodeOutputFormat::Jsonl => PrintMode::Jsonl,
            NodeOutputFormat::Quiet => PrintMode::Quiet,
            NodeOutputFormat::Table if is_screen => PrintMode::Screen,
            NodeOutputFormat::Table => PrintMode::Lines,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum JoinPolicyOption {
    /// Exit with code 6 after --join-timeout
    Require,
    /// Continue alone after --join-timeout, with a warning, and keep trying
    Warn,
    /// Do not wait: start at once, and be ready as soon as a member answers
    Background,
}

impl From<JoinPolicyOption> for JoinPolicyKind {
    fn from(option: JoinPolicyOption) -> Self {
        match option {
            JoinPolicyOption::Require => Self::Require,
            JoinPolicyOption::Warn => Self::Warn,
            JoinPolicyOption::Background => Self::Background,
        }
    }
}

/// A package cannot set `TIDINGS_OUTPUT`, because that would win over the user's configuration file.
fn default_output() -> std::ffi::OsString {
    super::spelling::variable("TIDINGS_DEFAULT_OUTPUT").unwrap_or_else(|| "table".into())
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum NodeOutputFormat {
    /// A table on a terminal, changes as lines of text elsewhere
    Table,
    /// Changes as JSON, one object per line
    Jsonl,
    /// Lines about members and problems, but none about instances; for an agent whose output goes to a log
    Quiet,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(crate) enum ControlFrom {
    /// Standard input
    Stdin,
}

/// The join targets of one `--join` option.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct JoinTargets(Vec<String>);

impl From<SocketAddr> for JoinTargets {
    fn from(member: SocketAddr) -> Self {
        Self(vec![member.to_string()])
    }
}

impl JoinTargets {
    fn parse(text: &str) -> Result<Self, TargetError> {
        Target::split_list(text).map(Self)
    }
}

fn checked(what: &'static str, name: &str) -> Result<String, InstanceError> {
    check_name(what, name).map(|()| name.to_owned())
}

/// Parses `--bind`.
pub(crate) fn parse_bind(text: &str) -> Result<SocketAddr, String> {
    parse_socket_addr(text, Some(DEFAULT_GOSSIP.port()))
}

/// Returns the id of an instance at the member with this name: its own id, or the default one.
pub(crate) fn instance_id(instance: &Instance, member: &str) -> Key {
    if instance.id.is_member() {
        Instance::default_id(&instance.service, member, instance.address.port)
    } else {
        instance.id.clone()
    }
}

/// Whether binding failed because another socket has the address.
pub(crate) fn is_in_use<T>(bound: std::io::Result<T>) -> bool {
    bound.is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse)
}

/// Parses `--restart-timeout`.
fn parse_restart_timeout(text: &str) -> Result<Duration, String> {
    let timeout = parse_span(text).map_err(|error| error.to_string())?;
    if timeout > RESTART_WAIT_MAX {
        let minutes = RESTART_WAIT_MAX.as_secs() / 60;
        return Err(format!("the limit is {minutes}m, because instances are not checked during a restart"));
    }
    Ok(timeout)
}
