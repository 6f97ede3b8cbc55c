//! Lets `tidings run` join the agent of its machine, with the settings in the agent's configuration file.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::PathBuf;

use clap::Arg;
use tidings::host::machine::DEFAULT_GOSSIP;
use tidings_core::grammar::parse_socket_addr;

use super::merge::MergedArguments;
use super::node_args::{is_in_use, parse_bind};
use crate::cli::settings::config_file::ConfigFile;
use crate::cli::settings::config_location::find;

/// The settings that all members of a machine share. The others, such as the name and the ports, are the agent's own.
const SHARED: [&str; 18] = [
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
    "bind",
];

/// What protects the agent's HTTP server. It also protects the one that `--http` opens beside it.
const HTTP_SECURITY: [&str; 5] = ["http_tokens", "allow_readable_token_file", "http_cert", "http_key", "xds_client_ca"];

/// An address of every Linux machine. Only a socket that is bound to all addresses occupies its ports.
const SECOND_LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2));

/// The file that applies to `tidings run`, which may differ from the `named` one if an agent runs on this machine.
pub(crate) fn file_of_run(run: &MergedArguments, named: Option<ConfigFile>, settings: &[Arg]) -> Option<ConfigFile> {
    named.map(|file| named_file(run, file)).or_else(|| unnamed_file(run, settings))
}

/// The shared settings of the file at a default location, if its agent runs and serves other machines, and the user has
/// chosen no cluster. `tidings dev` listens only on loopback, so it is never taken for that agent.
fn unnamed_file(run: &MergedArguments, settings: &[Arg]) -> Option<ConfigFile> {
    if run.is_given("cluster") || run.is_given("join") {
        return None;
    }
    // The user has not asked for this file, so a file that cannot be used is no error.
    let path: PathBuf = find().ok()??;
    let file = ConfigFile::read(&path, settings).ok()?;
    let bind = bind_of(&file).filter(|bind| !bind.ip().is_loopback())?;
    let ip = if bind.ip().is_unspecified() { SECOND_LOOPBACK } else { bind.ip() };
    is_in_use(UdpSocket::bind((ip, bind.port()))).then(|| beside(run, file, bind))
}

/// The file that the user has named. If an agent runs with it, and `run` has a service of its own, only the shared
/// settings are left.
fn named_file(run: &MergedArguments, file: ConfigFile) -> ConfigFile {
    let has_own_service = run.is_given("service_port") || run.is_given("service");
    match bind_of(&file) {
        Some(bind) if has_own_service && is_in_use(UdpSocket::bind(bind)) && !run.is_given("bind") => {
            beside(run, file, bind)
        }
        _ => file,
    }
}

fn bind_of(file: &ConfigFile) -> Option<SocketAddr> {
    parse_bind(file.values.get("bind")?.0.first()?).ok()
}

/// The settings of a second member beside the agent that is bound to `agent`: it joins from a free port.
fn beside(run: &MergedArguments, mut file: ConfigFile, agent: SocketAddr) -> ConfigFile {
    let is_kept = |id: &str| SHARED.contains(&id) || (HTTP_SECURITY.contains(&id) && run.is_given("http"));
    file.values.retain(|id, _| is_kept(id));
    let line = file.values.get("bind").map_or(1, |(_, line)| *line);
    file.values.insert("bind".to_owned(), (vec![SocketAddr::new(agent.ip(), 0).to_string()], line));
    let seed = match agent.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => DEFAULT_GOSSIP.ip(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    let (seeds, _) = file.values.entry("join".to_owned()).or_insert((Vec::new(), line));
    seeds.insert(0, SocketAddr::new(seed, agent.port()).to_string());
    // An advertised port leads to the agent.
    for advertised in file.values.get_mut("advertise").into_iter().flat_map(|(values, _)| values) {
        if let Ok(address) = parse_socket_addr(advertised, None) {
            *advertised = address.ip().to_string();
        }
    }
    file
}
