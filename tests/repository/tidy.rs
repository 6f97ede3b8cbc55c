//! Rules of this repository that the compiler does not check. The tests read the sources as text, and list each breach
//! with file and line.

use std::collections::BTreeMap;
use std::fs;

use crate::support::files::{File, files, none, root};

/// The longest line, in characters.
const COLUMNS_MAX: usize = 120;

/// A file that is read as Rust.
trait RustSource {
    /// The lines without comments, and with empty string literals.
    fn code(&self) -> impl Iterator<Item = (usize, String)>;

    /// The first line of the tests in this file. If there are none, a number above all lines.
    fn first_test_line(&self) -> usize;
}

impl RustSource for File {
    fn code(&self) -> impl Iterator<Item = (usize, String)> {
        self.lines().map(|(number, line)| (number, code_of(line)))
    }

    fn first_test_line(&self) -> usize {
        if self.name.split('/').any(|part| ["tests", "test-support", "tests.rs", "fixture.rs"].contains(&part)) {
            return 1;
        }
        let mut pairs = self.code().zip(self.code().skip(1));
        let opening = pairs.find(|((_, before), (_, code))| before.trim() == "#[cfg(test)]" && opens_module(code));
        opening.map_or(usize::MAX, |(_, (line, _))| line)
    }
}

fn opens_module(code: &str) -> bool {
    code.starts_with("mod ") && code.ends_with('{')
}

/// Every Rust file of the repository except this one, which contains the names that it forbids.
fn rust_files() -> Vec<File> {
    files("", ".rs").into_iter().filter(|file| file.name != "tests/repository/tidy.rs").collect()
}

/// A line without its comment, and with empty string literals. A literal of several lines is not recognised: its text
/// is read as code, and may break a rule by mistake.
fn code_of(line: &str) -> String {
    let mut code = String::new();
    let mut chars = line.chars().peekable();
    let mut in_string = false;
    while let Some(c) = chars.next() {
        match c {
            '\\' if in_string => {
                chars.next();
            }
            '"' => {
                in_string = !in_string;
                code.push('"');
            }
            '\'' if !in_string => {
                // Skips a character literal ('x' or an escape), which may hold a quote or a slash. A lifetime is kept.
                let rest: String = chars.clone().take(2).collect();
                code.push('\'');
                if rest.starts_with('\\') || rest.ends_with('\'') {
                    let is_escape = rest.starts_with('\\');
                    chars.next();
                    if is_escape {
                        chars.next();
                    }
                    let _ = chars.find(|c| *c == '\'');
                    code.push('\'');
                }
            }
            '/' if !in_string && chars.peek() == Some(&'/') => break,
            _ if in_string => {}
            _ => code.push(c),
        }
    }
    code
}

#[test]
fn only_wire_knows_bincode() {
    let mut breaches = Vec::new();
    for file in rust_files().into_iter().filter(|file| !file.name.starts_with("crates/core/src/wire/")) {
        let named = file.code().filter(|(_, code)| names(code, "bincode"));
        breaches.extend(named.map(|(line, _)| file.breach(line, "bincode")).collect::<Vec<_>>());
    }
    none("only the module wire uses bincode", breaches);
}

/// The folders of the protocols in `crates/interfaces/src`.
const PROTOCOLS: [&str; 9] = ["consul", "etcd", "eureka", "nacos", "peer", "prometheus", "v2", "xds", "zookeeper"];

/// So that a protocol can be added, changed or left out by itself.
#[test]
fn no_protocol_imports_another_and_no_lower_layer_imports_the_transport() {
    let mut breaches = Vec::new();
    for file in rust_files() {
        let is_in = |folder: &str| file.name.starts_with(&format!("crates/{folder}/"));
        let forbidden: Vec<String> = if PROTOCOLS.iter().any(|name| is_in(&format!("interfaces/src/{name}"))) {
            let others = PROTOCOLS.iter().filter(|name| !is_in(&format!("interfaces/src/{name}")));
            others.flat_map(|name| [format!("crate::{name}"), format!("super::{name}")]).collect()
        } else if ["catalog", "formats", "services", "sources", "dns"]
            .iter()
            .any(|it| is_in(&format!("agent/src/{it}")))
        {
            vec!["crate::http".to_owned()]
        } else {
            continue;
        };
        for (line, code) in file.code() {
            let found = forbidden.iter().filter(|path| code.contains(*path));
            breaches.extend(found.map(|path| file.breach(line, format!("it names {path}"))));
        }
    }
    none("no protocol imports another, and no lower layer imports the transport", breaches);
}

/// The files of the library that may name a socket of the system. Each takes a simulated one on a simulated host, or
/// is not reached there.
const WITH_REAL_SOCKETS: [&str; 9] = [
    "host/",
    "net/connected_port.rs",
    "net/source_address.rs",
    "net/udp_port.rs",
    // Its connector is wrapped in that of the simulation.
    "select/http.rs",
    "select/reqwest/instances.rs",
    "simulation/adapters.rs",
    "simulation/sockets.rs",
    // It only names the type of an argument.
    "net/streams/tasks.rs",
];

#[test]
fn the_library_opens_sockets_only_where_a_simulation_replaces_them() {
    let real = ["tokio::net", "UdpSocket", "socket2::Socket", "HttpConnector", "ToSocketAddrs", "lookup_host"];
    let mut breaches = Vec::new();
    for file in files("crates/tidings/src", ".rs") {
        if WITH_REAL_SOCKETS.iter().any(|allowed| file.name.starts_with(&format!("crates/tidings/src/{allowed}"))) {
            continue;
        }
        for (line, code) in file.code().take(file.first_test_line() - 1) {
            // The simulated network mirrors tokio's paths.
            let code = code.replace("turmoil_net::shim::tokio::net", "");
            let is_tcp_of_std = code.contains("std::net") && code.contains("Tcp");
            if is_tcp_of_std || real.iter().any(|name| names(&code, name)) {
                breaches.push(file.breach(line, "use host::tcp or net::udp_port"));
            }
        }
    }
    none("the library opens sockets only where a simulation replaces them", breaches);
}

/// The modules of the core that build on each other, the lowest first. All others may be used by each of them.
const CORE_LAYERS: [&[&str]; 5] = [&["records", "wire"], &["own"], &["ledger"], &["node"], &["member_writes"]];

/// So that a record can be read without the ledger, and the ledger without the node.
#[test]
fn dependencies_in_the_core_point_downwards() {
    let mut breaches = Vec::new();
    for file in rust_files() {
        let is_in = |module: &&str| file.name.starts_with(&format!("crates/core/src/{module}/"));
        let higher = CORE_LAYERS.iter().skip_while(|layer| !layer.iter().any(is_in)).skip(1);
        let forbidden: Vec<_> = higher.copied().flatten().map(|module| format!("crate::{module}::")).collect();
        for (line, code) in file.code() {
            let found = forbidden.iter().filter(|path| code.contains(*path));
            breaches.extend(found.map(|path| file.breach(line, format!("it names {path}"))));
        }
    }
    none("dependencies in the core point downwards", breaches);
}

#[test]
fn no_line_is_longer_than_a_screen_is_wide() {
    let mut breaches = Vec::new();
    for file in rust_files() {
        for (line, text) in file.lines() {
            let columns = text.chars().count();
            // A line with a string literal or a URL may be longer, because it cannot always be broken.
            if columns > COLUMNS_MAX && !text.contains('"') && !text.contains("://") {
                breaches.push(file.breach(line, format!("{columns} columns, the limit is {COLUMNS_MAX}")));
            }
        }
    }
    none("no line is longer than a screen is wide", breaches);
}

#[test]
fn only_one_function_of_the_tests_sleeps() {
    let (mut breaches, mut allowed) = (Vec::new(), 1);
    // Simulated time costs nothing, and does not depend on the machine's load.
    for file in rust_files().into_iter().filter(|file| !file.name.contains("/simulated")) {
        for (line, _) in file.code().skip(file.first_test_line() - 1).filter(|(_, code)| code.contains("sleep(")) {
            if file.name == "crates/test-support/src/polling.rs" && allowed > 0 {
                allowed -= 1;
            } else {
                breaches.push(file.breach(line, "wait for an event, or call `poll` or `eventually`"));
            }
        }
    }
    none("only one function of the tests sleeps", breaches);
}

/// The files whose tests can use the fixtures of `tidings-test-support`.
fn files_with_fixtures() -> impl Iterator<Item = File> {
    let has_fixtures = |file: &File| {
        ["tests/", "crates/tidings/src/", "crates/tidings/tests/", "crates/test-support/"]
            .iter()
            .any(|dir| file.name.starts_with(dir))
    };
    rust_files().into_iter().filter(has_fixtures)
}

#[test]
fn no_test_waits_in_a_busy_loop() {
    let mut breaches = Vec::new();
    for file in files_with_fixtures() {
        let tests: Vec<_> = file.code().skip(file.first_test_line() - 1).collect();
        for ((_, before), (line, code)) in tests.iter().zip(tests.iter().skip(1)) {
            if names(code, "yield_now") && (names(before, "while") || names(before, "loop")) {
                breaches.push(file.breach(*line, "call `poll` or `eventually`"));
            }
        }
    }
    none("no test waits in a busy loop", breaches);
}

#[test]
fn no_test_writes_out_the_name_of_its_cluster() {
    let has_name = |text: &str| {
        let rest = ["Registry::builder(\"", "\"--cluster\", \""].iter().find_map(|start| text.split_once(start));
        rest.is_some_and(|(_, name)| !name.starts_with('"'))
    };
    let mut breaches = Vec::new();
    for file in files_with_fixtures() {
        let named = file.lines().skip(file.first_test_line() - 1).filter(|(_, text)| has_name(text));
        breaches.extend(named.map(|(line, _)| file.breach(line, "call `cluster()`")));
    }
    none("each test has a cluster of its own, because clusters of one name merge through a reused port", breaches);
}

#[test]
fn nothing_points_out_of_the_repository() {
    let mut breaches = Vec::new();
    let endings = [".rs", ".md", ".toml", ".yml", ".yaml", ".txt", ".sh", "run"];
    // A checkout with a short path, as in a container, has a name that texts use for other things.
    let checkout = root().to_str().filter(|path| path.matches('/').count() > 1);
    for file in
        endings.iter().flat_map(|ending| files("", ending)).filter(|file| file.name != "tests/repository/tidy.rs")
    {
        for (line, text) in file.lines() {
            if checkout.is_some_and(|path| text.contains(path)) {
                breaches.push(file.breach(line, "this is the path of one checkout: write a relative one"));
            }
            if levels_up(text) > file.name.matches('/').count() {
                breaches.push(file.breach(line, "this path leads above the root of the repository"));
            }
        }
    }
    none("nothing points out of the repository", breaches);
}

#[test]
fn limits_in_the_docs_are_those_of_the_code() {
    let mut values = BTreeMap::new();
    for file in rust_files() {
        for line in file.text.lines() {
            // This finds lines such as `pub const NAME: usize = 4_096;`. Values that are calculated are not compared.
            let Some((name, rest)) = line.trim().strip_prefix("pub const ").and_then(|rest| rest.split_once(':'))
            else {
                continue;
            };
            let value = rest.split_once("= ").map_or("", |(_, value)| value.trim_end_matches(';'));
            values.insert(name.to_owned(), value.replace('_', ","));
        }
    }
    let is_constant = |word: &&str| word.len() > 1 && word.contains('_') && *word == word.to_uppercase();
    let (mut breaches, mut compared) = (Vec::new(), 0);
    for file in files("docs", "limits.md") {
        for (number, line) in file.lines() {
            for name in line.split('`').filter(is_constant) {
                match values.get(name) {
                    None => breaches.push(file.breach(number, format!("there is no constant {name}"))),
                    Some(value) if value.chars().all(|c| c.is_ascii_digit() || c == ',') => {
                        compared += 1;
                        if !line.contains(&format!(" {value} (`{name}`)")) {
                            breaches.push(file.breach(number, format!("{name} is {value}")));
                        }
                    }
                    Some(_) => {}
                }
            }
        }
    }
    assert!(compared > 10, "only {compared} limits were compared: they are not where this test looks");
    none("docs/reference/limits.md gives the limits of the code", breaches);
}

#[test]
fn every_markdown_file_has_one_title() {
    let mut breaches = Vec::new();
    for file in files("", ".md") {
        let mut in_code = false;
        let mut titles = Vec::new();
        for (line, text) in file.lines() {
            if text.trim_start().starts_with("```") {
                in_code = !in_code;
            } else if !in_code && text.starts_with("# ") {
                titles.push(line);
            }
        }
        if titles.len() != 1 {
            let line = titles.get(1).copied().unwrap_or(1);
            breaches.push(file.breach(line, format!("{} titles of the first level", titles.len())));
        }
    }
    none("every Markdown file has one title", breaches);
}

/// Compares with `docs/reference/metrics.md` only. Another test generates that file from `/metrics`.
#[test]
fn alerts_and_the_dashboard_use_documented_metrics() {
    let docs = fs::read_to_string(root().join("docs/reference/metrics.md")).expect("it is there");
    let known: Vec<&str> = docs.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next()).collect();
    let ours = ["tidings_", "service_", "health_checks_", "load_balancer_"];
    let labels = ["service_name", "service_namespace", "service_group"];
    let is_figure = |word: &&str| ours.iter().any(|begin| word.starts_with(begin)) && !labels.contains(word);
    let (mut breaches, mut asked) = (Vec::new(), 0);
    for file in [files("contrib", ".json"), files("contrib", ".yml")].into_iter().flatten() {
        for (number, line) in file.lines() {
            for word in line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(is_figure) {
                let name = ["_bucket", "_sum", "_count"].iter().find_map(|end| word.strip_suffix(end)).unwrap_or(word);
                asked += 1;
                if !known.contains(&name) {
                    breaches.push(file.breach(number, format!("docs/reference/metrics.md does not list {name}")));
                }
            }
        }
    }
    assert!(asked > 50, "found only {asked} metrics: this test looks in the wrong place");
    none("alerts and the dashboard use only metrics of docs/reference/metrics.md", breaches);
}

#[test]
fn comments_and_literals_are_not_read_as_code() {
    assert_eq!(code_of(r#"let a = "HashMap // no"; // HashMap"#), r#"let a = ""; "#);
    assert_eq!(code_of(r#"x == '"' && y == '\'' // "z"#), "x == '' && y == '' ");
    assert_eq!(code_of("fn f<'a>(x: &'a str) {"), "fn f<'a>(x: &'a str) {");
    assert!(names("let x: HashMap<", "HashMap") && !names("let x: MyHashMap<", "HashMap"));
    assert!(names("std::thread::spawn", "thread::") && !names("Instants", "Instant"));
    assert_eq!(["see ../../a and ../b", "$here/../../a", "1../2", "../tidings/crates"].map(levels_up), [2, 0, 0, 0]);
}

/// Whether `code` contains `word` as a whole word.
fn names(code: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '_';
    code.match_indices(word).any(|(at, _)| {
        let goes_on_before = code[..at].ends_with(is_part);
        let goes_on_after = word.ends_with(is_part) && code[at + word.len()..].starts_with(is_part);
        !goes_on_before && !goes_on_after
    })
}

/// The most directories that a relative path in `text` goes up at its start.
fn levels_up(text: &str) -> usize {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"._-/}".contains(c));
    // This is how a user's project names a checkout beside it.
    let paths = words.filter(|word| !word.starts_with("../tidings/"));
    paths.map(|path| (path.len() - path.trim_start_matches("../").len()) / "../".len()).max().unwrap_or(0)
}
