//! `tidings dev`: a member for the machine of a developer, with HTTP, DNS and the page. `tidings run` shares its names
//! and its way to find the members of this machine.

use std::fmt::Write as _;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::time::Duration;

use clap::Arg;
use tidings::internal::machine::{DEFAULT_CLUSTER, host_name};
use tidings_agent_runtime::http::config::ConfigEntry;
use tidings_agent_runtime::http::local_user::is_own;
use tidings_agent_runtime::listeners;
use tokio::time::{sleep, timeout};

use super::agent::AgentServers;
use super::node;
use crate::settings::config::{self, MemberSettings};
use crate::settings::node_args::{GOSSIP, NodeArgs, is_in_use};
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::Output;
use tidings_commands::output::jsonl::OwnMember;
use tidings_commands::output::printer::PrintMode;

/// The default addresses. The client commands, the documentation and most clients of Consul use the same ports.
const HTTP: &str = "127.0.0.1:8500";
const DNS: &str = "127.0.0.1:8600";

/// How long a member waits for an answer from another one on the same machine.
const LOCAL_JOIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Time between two attempts to [claim the ports](claim_ports).
const CLAIM_EVERY: Duration = Duration::from_millis(20);

pub(crate) const HELP: &str = "\
Examples:
  tidings dev
  tidings dev --service name=db,addr=127.0.0.1:5432

If the ports are in use, for example by another `tidings dev`, this member takes free ones and joins the member at \
127.0.0.1:7900, unless that belongs to another user. The text at the start says where everything is.

All options of tidings node are allowed. A configuration file is read only if --config names it.";

/// Adapts an option of `tidings node` to `tidings dev`: its default, and whether the help shows it.
pub(crate) fn option(option: Arg) -> Arg {
    match option.get_id().as_str() {
        "name" | "cluster" => with_default_name(option),
        "http" => option.default_value(HTTP),
        "dns" => option.default_value(DNS),
        "join" | "service" | "data_dir" => option,
        "drain_delay" => option.default_value("0s").hide(true),
        _ => option.hide(true),
    }
}

/// Gives the names of the member and its cluster a default. Returns other options as they are.
pub(crate) fn with_default_name(option: Arg) -> Arg {
    match option.get_id().as_str() {
        // The help must not contain the name of the machine, because packages contain the manual pages.
        "name" => option
            .required(false)
            .default_value(host_name())
            .hide_default_value(true)
            .help("The member's name, unique in the cluster [default: made from the host name]"),
        "cluster" => option.required(false).default_value(DEFAULT_CLUSTER),
        _ => option,
    }
}

/// Lets several members run on this machine without options: if the default port for gossip is in use, the member
/// takes a free port, and joins the member at the default port unless `--join` names others.
///
/// Returns the member that it joins although the user did not name it, and a claim to drop once all ports are bound.
pub(crate) async fn join_neighbour(
    args: &mut NodeArgs,
    settings: &mut [ConfigEntry],
) -> (Option<SocketAddr>, Option<TcpListener>) {
    let neighbour = args.bind;
    if !config::is_default(settings, "bind") {
        return (None, None);
    }
    if args.bind_for_other_machines() {
        set(settings, "bind", args.bind.to_string());
        return (None, None);
    }
    // Members listen on TCP at the port number of their gossip, so the claim is the port below.
    let claim = claim_ports(SocketAddr::new(neighbour.ip(), neighbour.port().saturating_sub(1))).await;
    if !is_in_use(UdpSocket::bind(neighbour)) {
        return (None, claim);
    }
    args.bind.set_port(0);
    set(settings, "bind", args.bind.to_string());
    if !args.join.is_empty() {
        return (None, claim);
    }
    args.join.push(neighbour.into());
    args.join_timeout = args.join_timeout.or(Some(LOCAL_JOIN_TIMEOUT));
    set(settings, "join", neighbour.to_string());
    (Some(neighbour), claim)
}

/// Waits until no other member of this machine is choosing its ports. Members that start at the same time would
/// otherwise choose the same ones. The claim is a TCP port, because the system frees it if the process is killed.
///
/// Returns `None` if another process keeps the port for longer than [`LOCAL_JOIN_TIMEOUT`].
async fn claim_ports(claim: SocketAddr) -> Option<TcpListener> {
    let claimed = async {
        loop {
            match TcpListener::bind(claim) {
                Ok(claim) => return claim,
                Err(_) => sleep(CLAIM_EVERY).await,
            }
        }
    };
    timeout(LOCAL_JOIN_TIMEOUT, claimed).await.ok()
}

/// Adds to an error what to do if the member at the default port could not be joined.
pub(crate) fn explain_neighbour(failure: CliFailure, neighbour: Option<SocketAddr>) -> CliFailure {
    match neighbour {
        Some(neighbour) if failure.exit == Exit::Timeout => {
            let next = "choose its cluster with --cluster NAME, or start another with --bind 127.0.0.1:0";
            CliFailure::new(failure.exit, format!("{failure}; {neighbour} is in use: {next}"))
        }
        _ => failure,
    }
}

/// Changes a setting as `/v2/config` displays it.
pub(crate) fn set(settings: &mut [ConfigEntry], key: &str, value: String) {
    if let Some(setting) = settings.iter_mut().find(|setting| setting.key == key) {
        setting.value = Some(value);
    }
}

/// Runs `tidings dev` until the member has left.
pub(crate) async fn run(mut args: NodeArgs, mut settings: MemberSettings, output: &Output) -> Result<(), CliFailure> {
    let (neighbour, claim) = join_neighbour(&mut args, &mut settings.shown).await;
    neighbour.map_or(Ok(()), require_own_user)?;
    if args.bind.port() == 0 && config::is_default(&settings.shown, "name") {
        args.name = format!("{}-{}", args.name, std::process::id());
        set(&mut settings.shown, "name", args.name.clone());
    }
    if let Some(http) = args.http.http.first_mut()
        && config::is_default(&settings.shown, "http")
        && is_in_use(TcpListener::bind(*http))
    {
        http.set_port(0);
        set(&mut settings.shown, "http", http.to_string());
    }
    if let Some(dns) = &mut args.dns.dns
        && config::is_default(&settings.shown, "dns")
        && (is_in_use(UdpSocket::bind(*dns)) || is_in_use(TcpListener::bind(*dns)))
    {
        dns.set_port(0);
        set(&mut settings.shown, "dns", dns.to_string());
    }
    let mode = match args.print_mode() {
        // A table would overwrite the text at the start.
        PrintMode::Screen => PrintMode::Brief,
        other => other,
    };
    let start_text = |me: &_, servers: &_| {
        drop(claim);
        start_text(me, servers, neighbour.is_none())
    };
    let ended = node::run_in_mode(args, mode, settings, start_text, output).await;
    ended.map_err(|failure| explain_neighbour(failure, neighbour))
}

/// Two developers of one machine must not get each other's instances.
pub(crate) fn require_own_user(neighbour: SocketAddr) -> Result<(), CliFailure> {
    if listeners::udp().iter().filter(|socket| socket.covers(neighbour)).all(|socket| is_own(socket.user)) {
        return Ok(());
    }
    let text = format!(
        "the member at {neighbour} belongs to another user; start a cluster of your own with tidings dev --bind \
         127.0.0.1:0, or join that one with --join {neighbour}"
    );
    Err(CliFailure::new(Exit::Refused, text))
}

/// Returns the text that `tidings dev` prints when the member has joined: its addresses, and for the first member also
/// what to try next.
fn start_text(me: &OwnMember, servers: &AgentServers, is_first: bool) -> String {
    let gossip = me.peer.addr;
    let mut is_local = gossip.ip().is_loopback();
    let mut text = format!("{} is a member of the cluster {}.\n\n", me.name, me.cluster);
    let mut line = |what: &str, place: &str| writeln!(text, "  {what:<7} {place}").expect("a string takes all text");
    let mut api = String::new();
    if let Some(http) = &servers.http {
        line("page", &format!("{}/ui/", http.url()));
        line("HTTP", &http.url());
        is_local &= http.addr().ip().is_loopback();
        for (name, addr) in [("ZooKeeper", http.zookeeper_addr()), ("Nacos", http.nacos_addr())] {
            if let Some(addr) = addr {
                line(name, &addr.to_string());
                is_local &= addr.ip().is_loopback();
            }
        }
        if http.addr().to_string() != HTTP {
            api = format!(" --api {}", http.url());
        }
    }
    if let Some(dns) = &servers.dns {
        line("DNS", &dns.addr().to_string());
        is_local &= dns.addr().ip().is_loopback();
    }
    line("gossip", &gossip.to_string());
    if is_first {
        let mut join =
            if *me.cluster == *DEFAULT_CLUSTER { String::new() } else { format!(" --cluster {}", me.cluster) };
        // Other members find this one by themselves at the default address.
        if gossip.to_string() != GOSSIP {
            let _ = write!(join, " --join {gossip}");
        }
        let next = [
            (format!("tidings run{join} web:8080 -- python3 -m http.server 8080"), "runs a program and registers it"),
            (format!("tidings get web{api}"), "shows where it is"),
            (format!("tidings dev{join}"), "starts one more member"),
        ];
        text.push_str("\nIn other terminals:\n");
        text.extend(next.map(|(command, purpose)| format!("  {command}\n      {purpose}\n")));
    }
    let reach = if is_local { "Only this machine can reach these addresses. " } else { "" };
    format!("{text}\n{reach}Ctrl-C ends the member.\n\n")
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::{Cli, CliCommand};

    /// What [`join_neighbour`] returns if `--bind` has this value and origin, and the arguments after that.
    async fn join(bind: SocketAddr, origin: &str) -> (Option<SocketAddr>, Option<TcpListener>, NodeArgs) {
        let CliCommand::Dev(mut args) = Cli::parse_from(["tidings", "dev"]).command else { panic!("it is dev") };
        args.bind = bind;
        let mut setting = ConfigEntry::new("bind", Some(bind.to_string()));
        setting.origin = Some(origin.to_owned());
        let (neighbour, claim) = join_neighbour(&mut args, &mut [setting]).await;
        (neighbour, claim, *args)
    }

    #[tokio::test]
    async fn a_second_member_takes_a_free_port_and_joins_the_first_unless_the_user_chose_the_address() {
        let socket = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        let first = socket.local_addr().expect("it is bound");
        for (origin, is_moved) in [("default", true), ("flag --bind", false)] {
            let (neighbour, _, args) = join(first, origin).await;
            assert_eq!(neighbour.is_some(), is_moved);
            assert_eq!((args.bind.port() == 0, args.join.len()), (is_moved, usize::from(is_moved)));
        }
    }

    #[tokio::test]
    async fn members_that_start_at_the_same_time_do_not_take_the_same_port() {
        let free = UdpSocket::bind("127.0.0.1:0").and_then(|socket| socket.local_addr()).expect("a free port");
        let (neighbour, claim, _) = join(free, "default").await;
        assert_eq!(neighbour, None);
        let first = async {
            let socket = UdpSocket::bind(free);
            drop(claim);
            socket
        };
        let ((neighbour, ..), _socket) = tokio::join!(join(free, "default"), first);
        assert_eq!(neighbour, Some(free));
    }
}
