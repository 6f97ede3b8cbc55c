//! Converts the service definitions of a Consul agent to tables of the configuration file.

mod hcl;
mod tables;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde_json::{Map, Value};
use tidings::internal::Advertise;
use tidings_agent_runtime::checks::Check;
use tidings_agent_runtime::formats::json_body::JsonBody;
use tidings_agent_runtime::services::ServiceDefinition;
use tidings_core::text_file::read_text_file;
use tidings_interfaces::consul::{consul_check, consul_check_ignored, consul_service, has_unknown_field};

use self::tables::{check_table, service_table};
use tidings_commands::exit::{CliFailure, Exit};

/// The keys of a Consul service that are imported, in lower case without underscores.
const SERVICE_KEYS: &[&str] = &[
    "name",
    "id",
    "kind",
    "namespace",
    "address",
    "port",
    "ports",
    "taggedaddresses",
    "tags",
    "meta",
    "weights",
    "enabletagoverride",
    "check",
    "checks",
];

/// Largest size of a file of definitions. It has room for 4 KiB for each service that a configuration file can hold.
const DEFINITION_FILE_BYTES_MAX: u64 = 4_194_304;

/// The keys of services and of checks, in the order in which Consul reads them. That order numbers the checks, and
/// decides which of two definitions with one id is the later one.
const SERVICE_LISTS: [&str; 2] = ["services", "service"];
const CHECK_LISTS: [&str; 2] = ["checks", "check"];

/// The warning weight of a service that has `weights` without it.
const WARNING_WEIGHT_DEFAULT: u32 = 1;

/// Convert service definitions of Consul for tidings.toml.
#[derive(Debug, clap::Args)]
pub(super) struct ImportArgs {
    #[command(subcommand)]
    from: ImportSource,
}

#[derive(Debug, clap::Subcommand)]
enum ImportSource {
    /// Convert the service definitions of a Consul agent
    ///
    /// Prints tables of services for tidings.toml. What tidings has no counterpart for is printed as a comment, and on
    /// standard error, with its file and key. The exit code is 1 if a service loses a check.
    ///
    /// Example: tidings import consul /etc/consul.d >> tidings.toml
    Consul {
        /// Files, or directories with files whose names end with .json or .hcl
        #[arg(required = true, value_name = "PATH")]
        paths: Vec<PathBuf>,
        /// The address of services that have none: auto (that of their member), ADDR, iface:NAME or cidr:NET
        #[arg(long, value_name = "ADDR", default_value = "auto")]
        address: Advertise,
        /// Print no tables, and exit with code 1, if anything is left out
        #[arg(long)]
        strict: bool,
    },
}

/// Runs `tidings import` and returns the text to print. Writes what was left out to standard error.
///
/// # Errors
/// A file cannot be read or is malformed, there is no address for a service without one, or `--strict` is given and
/// something is left out. Nothing is converted then. If only a check is lost, the rest is printed.
pub(super) fn run(args: &ImportArgs) -> Result<String, CliFailure> {
    let ImportSource::Consul { paths, address, strict } = &args.from;
    let mut files = Vec::new();
    for path in paths {
        for file in definition_files(path)? {
            let content = read(&file)?;
            files.push((file.display().to_string(), content));
        }
    }
    let import = ConsulImport::of(&files, address)?;
    for note in &import.notes {
        // Standard error may be closed. The notes are also comments in the output.
        let _ = writeln!(std::io::stderr(), "{note}");
    }
    if *strict && !import.notes.is_empty() {
        let text = "nothing is imported, because --strict allows nothing to be left out; see the lines above";
        return Err(CliFailure::new(Exit::Failed, text));
    }
    if import.unchecked.is_empty() {
        return Ok(import.text());
    }
    let _ = std::io::stdout().write_all(import.text().as_bytes());
    let services = import.unchecked.into_iter().map(|id| format!("{id:?}")).collect::<Vec<_>>().join(", ");
    let next = "write a check for each into the printed tables, or remove it from Consul's file";
    Err(CliFailure::new(Exit::Failed, format!("a check of {services} is not imported; {next}")))
}

/// The files that a Consul agent reads at this path. It ignores all but regular files with its endings.
fn definition_files(path: &Path) -> Result<Vec<PathBuf>, CliFailure> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = std::fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> = entries.map_err(|error| failed(path, &error))?;
    let is_definition = |file: &PathBuf| file.extension().is_some_and(|ending| ending == "json" || ending == "hcl");
    files.retain(|file| file.is_file() && is_definition(file));
    files.sort();
    if files.is_empty() { Err(failed(path, &"no file ends with .json or .hcl")) } else { Ok(files) }
}

fn read(file: &Path) -> Result<Value, CliFailure> {
    let text = read_text_file(file, DEFINITION_FILE_BYTES_MAX).map_err(|error| failed(file, &error))?;
    // Consul also reads JSON from a .hcl file, and accepts an empty .json file.
    let as_json = || serde_json::from_str::<Value>(&text).map_err(|error| failed(file, &error));
    let mut content = match text.trim_start().starts_with(['{', '[']) {
        true => as_json()?,
        false => match hcl::parse(&text) {
            Ok(content) => content,
            // The error of the language that the user has meant helps more.
            Err(_) if file.extension().is_some_and(|ending| ending == "json") => as_json()?,
            Err(error) => return Err(failed(file, &error)),
        },
    };
    unwrap_blocks(&mut content);
    if content.is_object() { Ok(content) } else { Err(failed(file, &"the file is not an object")) }
}

/// Turns each list of objects into one object, except for the lists of services and checks. HCL allows several blocks
/// for one map, and programs that convert it to JSON write every block as a list: `"meta": [{"a": "b"}]`.
fn unwrap_blocks(value: &mut Value) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(unwrap_blocks),
        Value::Object(fields) => {
            for (key, value) in fields {
                let is_list = SERVICE_LISTS.iter().chain(&CHECK_LISTS).any(|list| key.eq_ignore_ascii_case(list));
                if !is_list && let Some(merged) = merged_blocks(value) {
                    *value = Value::Object(merged);
                }
                unwrap_blocks(value);
            }
        }
        _ => {}
    }
}

/// The fields of all objects in a list. `None` for any other value, and if a field would replace another.
fn merged_blocks(value: &Value) -> Option<Map<String, Value>> {
    let mut merged = Map::new();
    for block in value.as_array().filter(|blocks| !blocks.is_empty())? {
        for (key, value) in block.as_object()? {
            if merged.insert(key.clone(), value.clone()).is_some() {
                return None;
            }
        }
    }
    Some(merged)
}

fn failed(path: &Path, error: &dyn Display) -> CliFailure {
    CliFailure::new(Exit::Failed, format!("{}: {error}", path.display()))
}

/// The state of an import: what a Consul agent would have registered so far, and what was left out.
struct ConsulImport<'a> {
    /// The address of services that have none.
    address: &'a Advertise,
    services: LatestById<ServiceDefinition>,
    /// Each check with the id of its service. As in Consul, a check stays when its service is replaced.
    checks: LatestById<(String, Check)>,
    notes: Vec<String>,
    /// The services that have lost a check, or a field that may have been one.
    unchecked: BTreeSet<String>,
    /// The services with an unknown key. If they have no check, that may be a misspelt one.
    with_unknown_key: BTreeSet<String>,
}

impl<'a> ConsulImport<'a> {
    fn of(files: &[(String, Value)], address: &'a Advertise) -> Result<Self, CliFailure> {
        let mut import = Self {
            address,
            services: LatestById::new(),
            checks: LatestById::new(),
            notes: Vec::new(),
            unchecked: BTreeSet::new(),
            with_unknown_key: BTreeSet::new(),
        };
        let mut checks = Vec::new();
        for (file, content) in files {
            let body = JsonBody::of(content).map_err(|error| CliFailure::new(Exit::Failed, error.to_string()))?;
            let known = [SERVICE_LISTS, CHECK_LISTS].concat();
            let settings: Vec<_> = body.unknown(&known).map(|(key, _)| key).collect();
            if !settings.is_empty() {
                let what = "not imported, because these are settings of Consul's agent";
                import.note(file, &format!("{what}: {}", settings.join(", ")));
            }
            for service in import.objects(file, body, SERVICE_LISTS) {
                import.service(file, service)?;
            }
            checks.extend(import.objects(file, body, CHECK_LISTS).into_iter().map(|check| (file, check)));
        }
        for (file, check) in checks {
            import.outer_check(file, check);
        }
        for (service, _) in import.checks.in_order() {
            import.with_unknown_key.remove(service);
        }
        import.unchecked.append(&mut import.with_unknown_key);
        if import.services.by_id.is_empty()
            && import.notes.is_empty()
            && let Some(first) = files.first()
        {
            import.note(&first.0, &"no service is defined here; name the files or the folder of Consul's -config-dir");
        }
        Ok(import)
    }

    /// The notes as comments, and the tables.
    fn text(&self) -> String {
        let mut checks: BTreeMap<&str, String> = BTreeMap::new();
        for (service, check) in self.checks.in_order() {
            checks.entry(service).or_default().push_str(&check_table(check));
        }
        let mut text: String = self.notes.iter().map(|note| format!("# {note}\n")).collect();
        for service in self.services.in_order() {
            text += &service_table(service);
            text += checks.get(service.instance.id.as_str()).map_or("", String::as_str);
        }
        text
    }

    /// Converts a service with the checks inside of it.
    fn service(&mut self, file: &str, body: JsonBody<'_>) -> Result<(), CliFailure> {
        let place = format!("{file}: service {}", label(body));
        let host = match body.text("address") {
            Ok(None) => self.own_host(&place)?,
            _ => String::new(),
        };
        let mut definition = match consul_service(body, &host) {
            Ok(definition) => definition,
            Err(error) => {
                self.note(&place, &format!("not imported: {error}"));
                return Ok(());
            }
        };
        self.unknown_keys(&place, body, SERVICE_KEYS);
        if let Ok(Some(weights)) = body.object("weights") {
            self.unknown_keys(&format!("{place}: weights"), weights, &["passing", "warning"]);
            if weights.field("warning").is_none() {
                definition.warning_weight = Some(WARNING_WEIGHT_DEFAULT);
            }
        }
        for (tag, address) in body.entries("taggedaddresses").unwrap_or_default() {
            if let Ok(address) = JsonBody::of(address) {
                self.unknown_keys(&format!("{place}: tagged address {tag}"), address, &["address", "port"]);
            }
        }
        let id = definition.instance.id.as_str().to_owned();
        if let Some(earlier) = self.services.insert(&id, &place, definition) {
            self.note(&earlier, &format!("not imported, because a later service has the id {id:?}: {place}"));
        }
        // The checks that are left out have a number too.
        let checks = self.objects(&place, body, CHECK_LISTS);
        let has_misspelt_check = body.unknown(SERVICE_KEYS).any(|(key, _)| key.to_lowercase().contains("check"));
        if has_misspelt_check || CHECK_LISTS.iter().any(|key| body.objects(key).is_err()) {
            self.unchecked.insert(id.clone());
        }
        if has_unknown_field(body) {
            self.with_unknown_key.insert(id.clone());
        }
        for (number, check) in (1..).zip(&checks) {
            let default_id = if checks.len() == 1 { format!("service:{id}") } else { format!("service:{id}:{number}") };
            self.check(&format!("{place}: check {}", label(*check)), *check, &id, &default_id);
        }
        Ok(())
    }

    /// Converts a check that is defined outside of its service. Without an id, its name is the id.
    fn outer_check(&mut self, file: &str, body: JsonBody<'_>) {
        let place = format!("{file}: check {}", label(body));
        let named = body.text("serviceid").ok().flatten();
        let Some(service) = named.filter(|id| self.services.contains(id)) else {
            // In Consul, a check of the node counts for all its services.
            if named.is_none() {
                self.unchecked.extend(self.services.by_id.keys().map(ToString::to_string));
            }
            return self.note(&place, &"not imported, because it belongs to no imported service");
        };
        // Consul refuses a check without both. The id for it must not be that of another check.
        let nameless = format!("service:{service}:check-{}", self.checks.inserted);
        self.check(&place, body, service, body.text("name").ok().flatten().unwrap_or(&nameless));
    }

    fn check(&mut self, place: &str, body: JsonBody<'_>, service: &str, default_id: &str) {
        let with_id = |check: Check| if check.id.is_empty() { check.with_id(default_id) } else { check };
        let converted = consul_check(body).map(with_id).map_err(|error| error.to_string());
        let check = match converted.and_then(|one| one.check().map(|()| one).map_err(|error| error.to_string())) {
            Ok(check) => check,
            Err(error) => {
                self.unchecked.insert(service.to_owned());
                return self.note(place, &format!("not imported: {error}"));
            }
        };
        for (key, reason) in consul_check_ignored(body) {
            self.note(&format!("{place}: {key}"), &format!("not imported, because {reason}"));
        }
        let id = Arc::clone(&check.id);
        if let Some(earlier) = self.checks.insert(&id, place, (service.to_owned(), check)) {
            self.note(&earlier, &format!("not imported, because a later check has the id {id:?}: {place}"));
        }
    }

    /// The host of a service without one. In Consul, such a service has the address of the agent.
    fn own_host(&self, place: &str) -> Result<String, CliFailure> {
        if *self.address == Advertise::Auto {
            return Ok(tidings::Host::WILDCARD.to_string());
        }
        if let Some((name, _)) = self.address.name() {
            return Ok(name);
        }
        let address = self.address.resolve(([0, 0, 0, 0], 0).into()).map_err(|error| {
            CliFailure::new(Exit::Usage, format!("{place} has no address: set it with --address: {error}"))
        })?;
        Ok(address.ip().to_string())
    }

    /// The objects under two keys, each of which may hold an object or a list.
    fn objects<'b>(&mut self, place: &str, body: JsonBody<'b>, keys: [&str; 2]) -> Vec<JsonBody<'b>> {
        let mut found = Vec::new();
        for key in keys {
            match body.objects(key) {
                Ok(objects) => found.extend(objects),
                Err(error) => self.note(place, &format!("not imported: {error}")),
            }
        }
        found
    }

    fn unknown_keys(&mut self, place: &str, body: JsonBody<'_>, known: &[&str]) {
        for (key, value) in body.unknown(known) {
            let has_effect = match value {
                Value::Null | Value::Bool(false) => false,
                Value::String(text) => !text.is_empty(),
                Value::Array(values) => !values.is_empty(),
                Value::Object(fields) => !fields.is_empty(),
                _ => true,
            };
            if has_effect {
                self.note(&format!("{place}: {key}"), &"not imported, because tidings has no counterpart");
            }
        }
    }

    fn note(&mut self, place: &str, what: &dyn Display) {
        // A line break in a name would end the comment.
        self.notes.push(format!("{place}: {what}").replace(char::is_control, " "));
    }
}

/// Definitions by their ids. A later one replaces an earlier one.
struct LatestById<T> {
    by_id: BTreeMap<String, PlacedDefinition<T>>,
    inserted: usize,
}

struct PlacedDefinition<T> {
    number: usize,
    /// The file and the name, for notes.
    place: String,
    definition: T,
}

impl<T> LatestById<T> {
    const fn new() -> Self {
        Self { by_id: BTreeMap::new(), inserted: 0 }
    }

    /// Returns the place of the definition that this one replaces.
    fn insert(&mut self, id: &str, place: &str, definition: T) -> Option<String> {
        self.inserted += 1;
        let placed = PlacedDefinition { number: self.inserted, place: place.to_owned(), definition };
        self.by_id.insert(id.to_owned(), placed).map(|earlier| earlier.place)
    }

    fn contains(&self, id: &str) -> bool {
        self.by_id.contains_key(id)
    }

    /// The definitions in the order of the files.
    fn in_order(&self) -> impl Iterator<Item = &T> {
        let mut all: Vec<_> = self.by_id.values().collect();
        all.sort_by_key(|placed| placed.number);
        all.into_iter().map(|placed| &placed.definition)
    }
}

/// The name or id of a service or check, for people.
fn label(body: JsonBody<'_>) -> String {
    let found = ["name", "id", "checkid"].iter().find_map(|key| body.text(key).ok().flatten());
    found.map_or_else(|| "without a name".to_owned(), |name| name.chars().take(64).collect())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use serde_json::json;

    use super::*;
    use crate::Cli;
    use crate::settings::config_file::ConfigFile;
    use crate::settings::setting;

    /// Imports these files for a machine with the address 10.0.0.5.
    fn imported(files: &[(&str, Value)]) -> ConsulImport<'static> {
        static ADDRESS: std::sync::LazyLock<Advertise> =
            std::sync::LazyLock::new(|| "10.0.0.5".parse().expect("an address"));
        let files: Vec<_> = files.iter().map(|(file, content)| ((*file).to_owned(), content.clone())).collect();
        ConsulImport::of(&files, &ADDRESS).expect("there is an address")
    }

    /// What the configuration file with this text registers.
    fn configured(text: &str) -> Vec<ServiceDefinition> {
        let settings = setting::settings(&Cli::command());
        let file = ConfigFile::parse(Path::new("t.toml"), text, &settings).unwrap_or_else(|e| panic!("{e:?}\n{text}"));
        file.services
    }

    #[test]
    fn a_check_of_the_node_and_a_misspelt_one_count_as_lost() {
        let check = json!({ "name": "disk", "ttl": "1m" });
        let lost = |content| imported(&[("web.json", content)]).unchecked.len();
        assert_eq!(lost(json!({ "service": { "name": "web" }, "check": check })), 1);
        assert_eq!(lost(json!({ "service": { "name": "web", "chek": check } })), 1);
        assert_eq!(lost(json!({ "service": { "name": "web", "owner": "me", "check": check } })), 0);
    }

    #[test]
    fn an_imported_service_is_the_one_that_consul_would_register() {
        let service = json!({
            "name": "web", "id": "web-1", "port": 8080, "tags": ["v1", "a,b", ""], "address": "fd00::1",
            "meta": { "owner": "a \"team\", \\ \u{7f}", "tidings-version": "1.2.3", "with space": "" },
            "weights": { "passing": 10, "warning": 2 },
            "tagged_addresses": { "wan": { "address": "web.example", "port": 80 } },
            "enable_tag_override": true,
        });
        let checks = [
            json!({ "id": "api", "name": "API", "notes": "a\nb", "http": "https://h/x,y", "method": "POST",
                "header": { "X-A": ["b c", "d"] }, "body": "{}", "tls_skip_verify": true, "tls_server_name": "h",
                "disable_redirects": true, "interval": "1m30s", "timeout": "500ms", "status": "passing" }),
            json!({ "tcp": "localhost:8080", "interval": "10s", "success_before_passing": 2,
                "failures_before_warning": 3, "failures_before_critical": 4 }),
            json!({ "udp": "localhost:53", "interval": "1s", "failures_before_critical": 3 }),
            json!({ "grpc": "localhost:1/shop", "grpc_use_tls": true, "tls_skip_verify": true }),
            json!({ "grpc": "localhost:1" }),
            json!({ "ttl": "15s", "deregister_critical_service_after": "90m" }),
            json!({ "alias_service": "db" }),
            json!({ "alias_node": "n", "alias_service": "db" }),
            json!({ "alias_node": "n" }),
            json!({ "args": ["/usr/bin/test", "-e", "/run/a b"], "interval": "5s" }),
            json!({ "script": "curl -f localhost | grep 'ok'" }),
        ];
        let mut expected = consul_service(JsonBody::of(&service).unwrap(), "").expect("it is right");
        expected.checks = checks.iter().map(|check| consul_check(JsonBody::of(check).unwrap()).unwrap()).collect();
        for (index, check) in expected.checks.iter_mut().enumerate().skip(1) {
            check.id = format!("service:web-1:{}", index + 1).into();
        }
        expected.has_default_check = true;
        let mut content = service;
        content["checks"] = checks.into();
        let import = imported(&[("web.json", json!({ "service": content }))]);
        assert_eq!(import.notes, Vec::<String>::new());
        assert_eq!(configured(&import.text()), [expected], "{}", import.text());
    }

    #[test]
    fn everything_that_is_left_out_is_named_with_file_and_key() {
        let import = imported(&[
            ("agent.json", json!({ "datacenter": "dc1", "server": true, "check": { "name": "disk", "args": ["df"] } })),
            (
                "services.json",
                json!({ "services": [
                    { "name": "web", "port": 80, "enable_tag_override": true, "token": "s3cret", "proxy": {},
                      "checks": [
                          { "name": "h2", "h2ping": "localhost:80" },
                          { "name": "in", "args": ["true"], "docker_container_id": "f972c95ebf0e" },
                          { "tcp": "localhost:80", "tcp_use_tls": true },
                      ] },
                    { "name": "web", "port": 81 },
                    { "name": "web-proxy", "kind": "connect-proxy", "port": 21000 },
                    { "name": "a\n[[service]]", "port": 1 },
                    { "port": "many" },
                ] }),
            ),
            ("late.json", json!({ "check": { "id": "late", "service_id": "web", "ttl": "1m" }, "services": 1 })),
        ]);
        let needles = [
            "agent.json: not imported, because these are settings of Consul's agent: datacenter, server",
            "services.json: service web: token: ",
            "services.json: service web: check h2: not imported: not implemented: a check of kind H2PING",
            "services.json: service web: check in: not imported: not implemented: a check of kind DockerContainerID",
            "services.json: service web: check without a name: tcp_use_tls: ",
            "services.json: service web: not imported, because a later service has the id",
            "services.json: service web-proxy: not imported: ",
            "services.json: service a [[service]]: not imported: ",
            "services.json: service without a name: not imported: ",
            "late.json: not imported: services is a list of objects",
            "agent.json: check disk: ",
        ];
        assert_eq!(import.notes.len(), needles.len(), "{:#?}", import.notes);
        for (note, needle) in import.notes.iter().zip(needles) {
            assert!(note.starts_with(needle), "{note}");
            assert!(import.text().contains(&format!("# {note}\n")), "{}", import.text());
        }
        assert!(!import.text().contains("s3cret"));
        let [web] = &configured(&import.text())[..] else { panic!("one service: {}", import.text()) };
        assert_eq!((web.instance.address.to_string().as_str(), web.checks.len()), ("10.0.0.5:81", 2));
    }
}
