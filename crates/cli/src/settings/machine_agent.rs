//! Lets `tidings run` join the agent of its machine, with the settings in the agent's configuration file.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Arg;
use tidings::internal::machine::DEFAULT_GOSSIP;
use tidings::internal::{Advertise, IdentityFiles};

use super::data_dir_user::is_of_agent;
use super::merge::MergedArguments;
use super::node_args::{is_in_use, parse_bind};
use crate::settings::config_file::ConfigFile;
use crate::settings::config_location::{LOCAL_FILE, check_local_file, default_places};
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::output::print_to_stderr;

/// The settings that all members of a machine share. The others, such as the name and the ports, are the agent's own.
const SHARED: [&str; 21] = [
    "cluster",
    "join",
    "advertise",
    "zone",
    "profile",
    "detect_within",
    "tuning",
    "canary_every",
    "neighbour_connections",
    "remote_changes",
    "key_file",
    "allow_readable_key_file",
    "insecure",
    "accept_plaintext",
    "tls_ca",
    "tls_cert",
    "tls_key",
    "identity_mode",
    "identity_operators",
    "allow_default_policy",
    "bind",
];

/// What protects the agent's HTTP server. It also protects the one that `--http` opens beside it.
const HTTP_SECURITY: [&str; 5] = ["http_tokens", "allow_readable_token_file", "http_cert", "http_key", "xds_client_ca"];

/// An address of every Linux machine. Only a socket that is bound to all addresses occupies its ports.
const SECOND_LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2));

/// Loopback answers at once, unless a firewall drops the packets.
const CONNECTS_WITHIN: Duration = Duration::from_millis(200);

/// The file that applies to `tidings run`, which may differ from the `named` one if this machine has an agent.
pub(crate) fn file_of_run(
    run: &MergedArguments,
    named: Option<ConfigFile>,
    settings: &[Arg],
) -> Result<Option<ConfigFile>, CliFailure> {
    let unnamed = || default_places().filter(|path| path.is_file()).find_map(|path| unnamed_file(run, path, settings));
    named.map(|file| named_file(run, file)).or_else(unnamed).transpose()
}

/// What `run` takes from the file at a default location, if its agent serves other machines.
fn unnamed_file(run: &MergedArguments, path: PathBuf, settings: &[Arg]) -> Option<Result<ConfigFile, CliFailure>> {
    let has_own_cluster = run.is_given("cluster") || run.is_given("join");
    // The current directory may be a project, with the file for its servers.
    let is_of_machine = path != Path::new(LOCAL_FILE);
    // The user has not asked for this file, so a file that cannot be used is no error.
    if !is_of_machine {
        check_local_file().ok()?;
    }
    let file = match ConfigFile::read(&path, settings) {
        Ok(file) => file,
        Err(_) if !is_of_machine => return None,
        Err(errors) => {
            if !has_own_cluster {
                print_to_stderr(&format!("warning: the agent's settings are not used: {}\n", errors[0]));
            }
            return at_free_port(run, path, false).map(Ok);
        }
    };
    let bind = bind_of(&file).filter(|bind| !bind.ip().is_loopback())?;
    // This comes before the test for the agent, which may start in between.
    let may_be_dev = has_member_at_default_port();
    let ip = if bind.ip().is_unspecified() { SECOND_LOOPBACK } else { bind.ip() };
    let agent_runs = is_in_use(UdpSocket::bind((ip, bind.port())));
    if !agent_runs && (may_be_dev || !(is_of_machine || has_data_dir_of_agent(&file))) {
        return None;
    }
    if !has_own_cluster {
        if !agent_runs {
            print_to_stderr(&format!("tidings: the agent of {path:?} does not run; waiting for it or its seeds\n"));
        }
        return Some(beside(run, file, bind));
    }
    if bind.port() != DEFAULT_GOSSIP.port() || !bind.ip().is_unspecified() {
        return None;
    }
    let has_cluster_of_agent = run.first("cluster").and_then(|name| name.to_str()) == value_of(&file, "cluster");
    at_free_port(run, path, has_cluster_of_agent).map(Ok)
}

/// Settings that leave the default port to the agent of the file at `path`. `None` if `run` would not take it anyway.
fn at_free_port(run: &MergedArguments, path: PathBuf, joins_agent: bool) -> Option<ConfigFile> {
    if run.is_given("bind") || has_member_at_default_port() {
        return None;
    }
    let setting = |id: &str, addr: SocketAddr| (id.to_owned(), (vec![addr.to_string()], 1));
    let mut values = vec![setting("bind", SocketAddr::new(DEFAULT_GOSSIP.ip(), 0))];
    if joins_agent {
        values.push(setting("join", DEFAULT_GOSSIP));
    } else if !run.is_given("join") {
        let next = "so that other members find this one, use --bind and --join";
        print_to_stderr(&format!("warning: {DEFAULT_GOSSIP} is left to the agent of {path:?}; {next}\n"));
    }
    Some(ConfigFile { path, values: values.into_iter().collect(), services: Vec::new(), takes_program_port: false })
}

/// Members listen on TCP too. Binding the port as a test would make two programs that start together see each other.
fn has_member_at_default_port() -> bool {
    TcpStream::connect_timeout(&DEFAULT_GOSSIP, CONNECTS_WITHIN).is_ok()
}

/// The file that the user has named. If it is an agent's, and `run` has a service of its own, only the shared
/// settings are left.
fn named_file(run: &MergedArguments, file: ConfigFile) -> Result<ConfigFile, CliFailure> {
    let has_own_service = run.is_given("service_port") || run.is_given("service");
    if has_own_service && is_file_of_agent(&file) {
        let agent = bind_of(&file).unwrap_or(DEFAULT_GOSSIP);
        if agent.port() != 0 && !is_in_use(UdpSocket::bind(agent)) {
            let taken = "tidings run takes only its shared settings, and joins that agent or its seeds";
            let next = "a file for tidings run alone needs another path and its own data_dir";
            let path = &file.path;
            print_to_stderr(&format!("warning: the agent of {path:?} does not run at {agent}; {taken}; {next}\n"));
        }
        return beside(run, file, agent);
    }
    match bind_of(&file) {
        Some(bind) if has_own_service && is_in_use(UdpSocket::bind(bind)) && !run.is_given("bind") => {
            beside(run, file, bind)
        }
        Some(bind) if file.values.contains_key("identity") && is_in_use(UdpSocket::bind(bind)) => {
            without_identity(run, file)
        }
        _ if has_identity_of_agent(run, &file) => without_identity(run, file),
        _ => Ok(file),
    }
}

/// Whether the file belongs to an agent, which need not run at the moment.
fn is_file_of_agent(file: &ConfigFile) -> bool {
    let is_at = |place: PathBuf| place.canonicalize().is_ok_and(|place| file.path.canonicalize().ok() == Some(place));
    default_places().any(is_at) || has_data_dir_of_agent(file)
}

fn has_data_dir_of_agent(file: &ConfigFile) -> bool {
    value_of(file, "data_dir").is_some_and(|dir| is_of_agent(Path::new(dir)))
}

fn has_identity_of_agent(run: &MergedArguments, file: &ConfigFile) -> bool {
    let cluster = run.first("cluster").and_then(|name| name.to_str()).or_else(|| value_of(file, "cluster"));
    let (Some(dir), Some(cluster)) = (value_of(file, "identity"), cluster) else { return false };
    IdentityFiles::read(Path::new(dir), cluster)
        .is_ok_and(|files| files.certified().identity.as_str().starts_with("agent/"))
}

/// Takes the agent's identity out of its file, because a program with that identity could register any service.
fn without_identity(run: &MergedArguments, mut file: ConfigFile) -> Result<ConfigFile, CliFailure> {
    if file.values.remove("identity").is_none() || run.is_given("identity") {
        return Ok(file);
    }
    let next = "make one with tidings ca issue service/NAME, and add --identity DIR";
    let text = format!("the agent of {:?} has an identity, and tidings run needs its own; {next}", file.path);
    if !matches!(value_of(&file, "identity_mode"), Some("sign" | "report")) {
        return Err(CliFailure::new(Exit::Refused, text));
    }
    // The cluster key still works, and programs must be able to restart while identities are turned on.
    print_to_stderr(&format!("warning: {text} before the mode refuse\n"));
    file.values.retain(|id, _| !id.starts_with("identity_") && id != "allow_default_policy");
    Ok(file)
}

fn value_of<'a>(file: &'a ConfigFile, id: &str) -> Option<&'a str> {
    Some(file.values.get(id)?.0.first()?)
}

fn bind_of(file: &ConfigFile) -> Option<SocketAddr> {
    parse_bind(value_of(file, "bind")?).ok()
}

/// The settings of a second member beside the agent that is bound to `agent`: it joins from a free port.
fn beside(run: &MergedArguments, file: ConfigFile, agent: SocketAddr) -> Result<ConfigFile, CliFailure> {
    let mut file = without_identity(run, file)?;
    let is_kept = |id: &str| SHARED.contains(&id) || (HTTP_SECURITY.contains(&id) && run.is_given("http"));
    file.values.retain(|id, _| is_kept(id));
    let line = file.values.get("bind").map_or(1, |(_, line)| *line);
    file.values.insert("bind".to_owned(), (vec![SocketAddr::new(agent.ip(), 0).to_string()], line));
    file.takes_program_port = true;
    let seed = match agent.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => DEFAULT_GOSSIP.ip(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    if agent.port() != 0 {
        let (seeds, _) = file.values.entry("join".to_owned()).or_insert((Vec::new(), line));
        seeds.insert(0, SocketAddr::new(seed, agent.port()).to_string());
    }
    // An advertised port leads to the agent.
    for advertised in file.values.get_mut("advertise").into_iter().flat_map(|(values, _)| values) {
        match advertised.parse() {
            Ok(Advertise::Addr(address)) => *advertised = address.ip().to_string(),
            Ok(Advertise::Name(name, _)) => *advertised = name,
            _ => {}
        }
    }
    Ok(file)
}
