//! The rules between the settings of a member. They hold for its start, for SIGHUP and for `tidings config check`,
//! wherever a value comes from.

use std::net::{SocketAddr, UdpSocket};
use std::path::Path;

use clap::CommandFactory as _;
use tidings::registry::Builder;
use tidings_agent_runtime::dns::DnsServerConfig;
use tidings_agent_runtime::http::config::ConfigEntry;
use tidings_agent_runtime::services::{LOCAL_INSTANCES_MAX, LocalServiceError, check_definitions};
use tidings_agent_runtime::sources::SourcesConfig;
use tidings_core::settings::estimate::Estimate;
use tidings_interfaces::server::HttpServerConfig;

use super::config::is_default;
use super::node_args::NodeArgs;
use super::setting::{key, settings};
use crate::CLI_LOG;
use crate::Cli;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::spec::tags;

/// Settings that are refused without others, because they would protect or serve nothing.
const NEEDS: &[(&str, &[&str])] = &[
    ("http_cert", &["http_key"]),
    ("http_key", &["http_cert"]),
    ("xds_client_ca", &["http_cert", "http_key"]),
    ("tls_ca", &["tls_cert", "tls_key"]),
    ("tls_cert", &["tls_ca", "tls_key"]),
    ("tls_key", &["tls_ca", "tls_cert"]),
    ("identity_mode", &["identity"]),
    ("identity_operators", &["identity"]),
    ("allow_default_policy", &["identity"]),
    ("etcd", &["http"]),
    ("eureka", &["http"]),
    ("xds", &["http"]),
    ("zookeeper", &["http"]),
    ("nacos", &["http"]),
    ("export", &["http"]),
    ("peer_ca", &["peer"]),
    ("export_consul", &["import_consul"]),
    ("import_consul_token_file", &["import_consul"]),
    ("import_consul_ca", &["import_consul"]),
    ("import_consul_cert", &["import_consul", "import_consul_key"]),
    ("import_consul_key", &["import_consul", "import_consul_cert"]),
    ("expect_service", &["http"]),
    ("exit_on_eof", &["control"]),
    ("import_etcd", &["map_prefix"]),
    ("export_etcd", &["import_etcd"]),
    ("import_etcd_user", &["import_etcd", "import_etcd_password_file"]),
    ("import_etcd_password_file", &["import_etcd", "import_etcd_user"]),
    ("import_etcd_ca", &["import_etcd"]),
    ("import_etcd_cert", &["import_etcd", "import_etcd_key"]),
    ("import_etcd_key", &["import_etcd", "import_etcd_cert"]),
];

/// The beginnings of settings that only get a warning without one of some others, because that does no harm.
const HAS_EFFECT_WITH: [(&str, &[&str]); 9] = [
    ("http_", &["http"]),
    ("dns_", &["dns"]),
    ("xds_", &["xds"]),
    ("etcd_", &["etcd"]),
    ("kubernetes_", &["kubernetes"]),
    ("record_", &["record"]),
    ("deregister_after", &["etcd", "eureka", "zookeeper", "nacos"]),
    ("allow_readable_key_file", &["key_file"]),
    ("allow_readable_token_file", &["http_tokens"]),
];

/// Settings in bytes. A number below [`SIZE_LIKELY_MIN`] is probably meant as kilobytes or megabytes.
const SIZES: [&str; 2] = ["instance_budget", "record_max_bytes"];
const SIZE_LIKELY_MIN: u64 = 1_025;

/// A member that is ready to start.
#[derive(Debug)]
pub(crate) struct MemberPlan {
    pub(crate) builder: Builder,
    /// How soon a crash is detected, and how much an idle member sends.
    pub(crate) promise: Estimate,
}

/// The HTTP and DNS servers to start. `None` for a server that is not wanted.
#[derive(Debug)]
pub(crate) struct ServerPlans {
    pub(crate) http: Option<HttpServerConfig>,
    pub(crate) dns: Option<DnsServerConfig>,
    pub(crate) sources: SourcesConfig,
    /// The settings that other members may ask for, without secrets.
    pub(crate) shown: Vec<ConfigEntry>,
}

/// Checks all settings and reads the files that they name. After this, a start fails only for the state of the machine
/// or the cluster, such as a port in use. Logs a warning for each setting without effect.
pub(crate) fn validate(args: &NodeArgs, shown: &[ConfigEntry]) -> Result<(MemberPlan, ServerPlans), CliFailure> {
    super::misspelt::check_protections(shown)?;
    check_needs(shown)?;
    check_changeable(args, shown)?;
    args.isolation.fixed_list().map_err(blame(shown, &["fallback"]))?;
    let http = args.http.config(&args.cluster, args.keys.is_insecure(), args.drain_timeout, shown.to_vec());
    let of_http = ["http", "zookeeper", "nacos", "http_tokens", "http_cert", "http_key", "xds_client_ca"];
    let mut http = http.map_err(blame(shown, &of_http))?;
    if let Some(http) = &mut http {
        http.exported = args.regions.exported().map_err(blame(shown, &["export"]))?;
        check_export_is_private(http).map_err(blame(shown, &["export", "http"]))?;
    }
    args.regions.failover_order(args.http.datacenter()).map_err(blame(shown, &["failover"]))?;
    let sources = args.regions.plan(args.http.datacenter());
    let mut sources = sources.map_err(blame(shown, &["peer", "peer_token_file", "peer_ca", "datacenter"]))?;
    let (others, is_insecure) = (&args.other_registries, args.keys.is_insecure());
    sources.cluster = args.cluster.as_str().into();
    sources.consul = others.consul(is_insecure).map_err(blame(shown, &["import_consul", "export_consul"]))?;
    sources.etcd =
        others.etcd(args.http.prefixes()?, is_insecure).map_err(blame(shown, &["import_etcd", "export_etcd"]))?;
    let of_kubernetes = [
        "kubernetes",
        "kubernetes_url",
        "kubernetes_token_file",
        "kubernetes_ca",
        "kubernetes_config",
        "kubernetes_context",
    ];
    sources.kubernetes = args.kubernetes.plan().map_err(blame(shown, &of_kubernetes))?;
    let dns = args.dns.config(args.http.datacenter()).map_err(blame(shown, &["datacenter", "dns_ttl"]))?;
    let (builder, promise) = args.builder().map_err(blame(shown, &["profile", "detect_within", "tuning"]))?;
    let builder = args.keys.apply(builder).map_err(blame(shown, &["key_file", "accept_plaintext"]))?;
    let of_member = ["bind", "advertise", "join", "tls_ca", "tls_cert", "tls_key", "identity", "identity_mode"];
    builder.check().map_err(CliFailure::from).map_err(blame(shown, &of_member))?;
    check_addresses(args).map_err(blame(shown, &["bind", "http", "dns"]))?;
    check_directories(args).map_err(blame(shown, &["data_dir", "record"]))?;
    warn_of_settings_without_effect(shown);
    for slip in likely_slips(shown) {
        tracing::warn!(target: CLI_LOG, "{slip}");
    }
    Ok((MemberPlan { builder, promise }, ServerPlans { http, dns, sources, shown: shown.to_vec() }))
}

/// A sentence for each value that is valid, but hardly meant.
pub(super) fn likely_slips(shown: &[ConfigEntry]) -> impl Iterator<Item = String> {
    shown.iter().filter_map(|setting| {
        let key = setting.key.as_str();
        // The command of a check may be for a shell.
        let value = setting.value.as_deref()?.split("check=").next()?;
        let is_variable = |rest: &str| rest.starts_with(|next: char| "{(".contains(next) || next.is_ascii_uppercase());
        let what = if value.split('$').skip(1).any(is_variable) || value.contains("{{") {
            "has a placeholder, which stays as it is; write the value itself, or give it with the flag"
        } else if SIZES.contains(&key) && value.parse().is_ok_and(|bytes: u64| (1..SIZE_LIKELY_MIN).contains(&bytes)) {
            "counts in bytes, which leaves room for next to nothing; write the whole size"
        } else {
            return None;
        };
        Some(format!("{key} = {value:?} {what} ({})", origin(shown, key)))
    })
}

/// The part of [`validate`] for the settings that SIGHUP can change.
pub(crate) fn check_changeable(args: &NodeArgs, shown: &[ConfigEntry]) -> Result<(), CliFailure> {
    tags::merged(&args.tags).map_err(blame(shown, &["tags"]))?;
    check_services(args).map_err(|text| CliFailure::new(Exit::Usage, text)).map_err(blame(shown, &["service"]))
}

/// Adds to a failure where these settings come from.
fn blame<'a>(shown: &'a [ConfigEntry], keys: &'a [&'a str]) -> impl FnOnce(CliFailure) -> CliFailure + 'a {
    move |failure| {
        let given = keys.iter().filter(|key| !is_default(shown, key));
        let origins: Vec<_> = given.map(|key| format!("{key}: {}", origin(shown, key))).collect();
        match origins.is_empty() {
            true => failure,
            false => CliFailure::new(failure.exit, format!("{failure} ({})", origins.join("; "))),
        }
    }
}

fn origin<'a>(shown: &'a [ConfigEntry], key: &str) -> &'a str {
    shown.iter().find(|entry| entry.key == key).and_then(|entry| entry.origin.as_deref()).unwrap_or_default()
}

fn is_set(shown: &[ConfigEntry], key: &str) -> bool {
    shown.iter().any(|entry| entry.key == key && entry.value.as_deref().is_some_and(|value| value != "false"))
}

fn check_needs(shown: &[ConfigEntry]) -> Result<(), CliFailure> {
    if is_set(shown, "map_prefix") && !["etcd", "zookeeper", "import_etcd"].iter().any(|key| is_set(shown, key)) {
        let next = "add --etcd or --zookeeper or the same in the file, or remove map_prefix";
        let text = format!("map_prefix is set ({}) without etcd or zookeeper; {next}", origin(shown, "map_prefix"));
        return Err(CliFailure::new(Exit::Usage, text));
    }
    for (key, needed) in NEEDS.iter().filter(|(key, _)| is_set(shown, key)) {
        let missing: Vec<&str> = needed.iter().copied().filter(|other| !is_set(shown, other)).collect();
        if missing.is_empty() {
            continue;
        }
        let flags: Vec<String> = missing.iter().map(|other| format!("--{}", other.replace('_', "-"))).collect();
        let next = format!("add {} or the same in the file, or remove {key}", flags.join(" and "));
        let text = format!("{key} is set ({}) without {}; {next}", origin(shown, key), missing.join(" and "));
        return Err(CliFailure::new(Exit::Usage, text));
    }
    Ok(())
}

fn warn_of_settings_without_effect(shown: &[ConfigEntry]) {
    for (beginning, others) in HAS_EFFECT_WITH {
        if others.iter().any(|other| is_set(shown, other)) {
            continue;
        }
        let given = |entry: &&ConfigEntry| is_set(shown, &entry.key) && !is_default(shown, &entry.key);
        for entry in shown.iter().filter(|entry| entry.key.starts_with(beginning)).filter(given) {
            if !has_default_value(entry) {
                let from = origin(shown, &entry.key);
                tracing::warn!(target: CLI_LOG, "{} ({from}) has no effect without {}", entry.key, others.join(" or "));
            }
        }
    }
}

/// A file that `tidings config show` has written sets every setting, most of them to their defaults.
fn has_default_value(entry: &ConfigEntry) -> bool {
    let setting = settings(&Cli::command()).into_iter().find(|setting| key(setting) == entry.key);
    let default = setting.and_then(|setting| Some(setting.get_default_values().first()?.to_str()?.to_owned()));
    default == entry.value
}

/// Not even `--insecure` lets the export cross a network in plain text.
fn check_export_is_private(http: &HttpServerConfig) -> Result<(), CliFailure> {
    if http.exported.is_empty() || http.https.is_some() || http.bind.ip().to_canonical().is_loopback() {
        return Ok(());
    }
    let text = format!("cannot export on {} without HTTPS; add --http-cert FILE and --http-key FILE", http.bind);
    Err(CliFailure::new(Exit::Refused, text))
}

fn check_services(args: &NodeArgs) -> Result<(), String> {
    if args.service.len() > LOCAL_INSTANCES_MAX {
        return Err(format!("{} services in the settings, the limit is {LOCAL_INSTANCES_MAX}", args.service.len()));
    }
    check_definitions(&args.service, &args.name).map_err(|(service, error)| match error {
        LocalServiceError::IdInUse { id } => format!("two services have the id {id:?}; give one of them id=..."),
        other => format!("service {service:?}: {other}"),
    })
}

/// Refuses addresses that this machine does not have, and two servers on one port. The ports themselves are not tried,
/// because the agent whose settings are checked may be running.
fn check_addresses(args: &NodeArgs) -> Result<(), CliFailure> {
    for addr in [args.bind].into_iter().chain(args.http.addresses()).chain(args.dns.dns) {
        let mut any_port = addr;
        any_port.set_port(0);
        let failed = |error: std::io::Error| {
            let why = match error.kind() {
                std::io::ErrorKind::AddrNotAvailable => {
                    "this machine does not have that IP address; use one of its own, or 0.0.0.0".to_owned()
                }
                _ => error.to_string(),
            };
            CliFailure::new(Exit::Failed, format!("cannot listen on {addr}: {why}"))
        };
        UdpSocket::bind(any_port).map_err(failed)?;
    }
    // DNS needs its port for both UDP and TCP.
    let Some(dns) = args.dns.dns.filter(|dns| dns.port() != 0) else { return Ok(()) };
    let covers = |a: SocketAddr, b: SocketAddr| a.ip() == b.ip() || (a.ip().is_unspecified() && b.is_ipv4());
    let collides = |other: SocketAddr| other.port() == dns.port() && (covers(other, dns) || covers(dns, other));
    match args.http.addresses().chain([args.bind]).find(|other| collides(*other)) {
        Some(other) => Err(CliFailure::new(Exit::Failed, format!("DNS needs a port of its own, not that of {other}"))),
        None => Ok(()),
    }
}

/// Refuses a data directory that cannot be created, and a recording in a directory that will not exist.
fn check_directories(args: &NodeArgs) -> Result<(), CliFailure> {
    let existing = args.data_dir.iter().flat_map(|dir| dir.ancestors()).find(|path| path.exists());
    let will_exist = |dir: &&Path| args.data_dir.as_ref().is_some_and(|data| data.starts_with(dir));
    let of_record = args.record.as_deref().and_then(Path::parent).filter(|dir| !will_exist(dir));
    match existing.into_iter().chain(of_record).find(|dir| !dir.as_os_str().is_empty() && !dir.is_dir()) {
        Some(dir) => Err(CliFailure::new(Exit::Failed, format!("{dir:?} is not a directory"))),
        None => Ok(()),
    }
}
