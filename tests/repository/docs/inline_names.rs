//! Checks that the commands, flags, paths and Cargo features in the inline code of the documentation exist.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use regex_lite::Regex;

use super::{built, prose};
use crate::support::files::{File, files, none, root};
use crate::support::process::output;

/// These pages tell users of a release which of its names have changed.
const PAGES_WITH_OLD_NAMES: [&str; 2] = ["CHANGELOG.md", "docs/reference/upgrade-notes.md"];

/// Flags of other programs, on the page that names them without their program.
const FOREIGN_FLAGS: [(&str, &str); 4] = [
    ("docs/guides/python.md", "--reuse-port"),
    ("docs/interfaces/etcd.md", "--prefix"),
    ("docs/guides/container.md", "--publish"),
    ("docs/guides/install.md", "--entrypoint"),
];

/// A path that begins with one of these starts at the root of the repository, or beside its page.
const ROOT_DIRS: [&str; 9] = [".ci", "benches", "contrib", "crates", "docs", "fuzz", "sim", "src", "tests"];

/// Any other path with one of these endings must be the end of a path in the repository.
const SOURCE_ENDINGS: [&str; 5] = [".rs", ".md", ".py", ".sh", ".js"];

static NAMES: LazyLock<KnownNames> = LazyLock::new(KnownNames::read);

#[test]
fn every_inline_name_in_the_docs_exists() {
    let (mut breaches, mut spans) = (Vec::new(), 0);
    for file in files("", ".md").iter().filter(|file| !PAGES_WITH_OLD_NAMES.contains(&file.name.as_str())) {
        spans += code_spans(file).len();
        breaches.extend(NAMES.dead_in(file).into_iter().map(|(line, why)| file.breach(line, why)));
    }
    assert!(spans > 1_000, "found only {spans} names: this test looks in the wrong place");
    none("every command, flag, path and feature in the docs exists", breaches);
}

#[test]
fn a_planted_dead_name_of_each_kind_is_found() {
    let dead = |text: &str| NAMES.dead_in(&File { name: "docs/planted.md".into(), text: format!("# Title\n\n{text}") });
    // Each text is right with the first name in place of `*`, and wrong with the second.
    let mut cases = vec![
        ("Run `tidings * web`.", "get", "fetch"),
        ("Run `tidings keys * 49`.", "remove", "drop"),
        ("Run `tidings config\nshow *`.", "--origin", "--limits"),
        ("Run `tidings get web *`.", "--check", "--data-dir"),
        ("See `*`.", "crates/tidings/src/trust/seal/", "crates/tidings/src/trust/seal.rs"),
        ("See `*`.", "trust/seal/mod.rs", "trust/seal.rs"),
        ("Run `cargo bench -p tidings-benches --bench *`.", "survive", "perish"),
        ("Add the feature `*`.", "tower", "castle"),
        ("Add the features `http`, `srv` and `*`.", "tonic", "top"),
        ("Run `cargo build --features http,*`.", "tower", "castle"),
    ];
    if built("tidings-sim").is_some() {
        cases.extend([
            ("Set `* 5s`.", "--join-timeout", "--join-patience"),
            ("Run `members *`.", "--tag", "--colour-of-tag"),
            ("Run `tidings-sim fuzz * 9`.", "--seeds", "--tries"),
            ("Run `tidings-sim run *`.", "half-split", "whole-split"),
        ]);
    }
    for (text, alive, planted) in cases {
        assert_eq!(dead(&text.replace('*', alive)), [], "{text} with {alive}");
        let found = dead(&text.replace('*', planted));
        assert!(matches!(&found[..], [(3, why)] if why.contains(planted)), "{text} with {planted} gives {found:?}");
    }
}

/// Inline code, with spaces in place of line breaks.
struct CodeSpan {
    line: usize,
    code: String,
    /// Whether the sentence calls it a feature, alone or in a list.
    is_feature: bool,
}

fn code_spans(file: &File) -> Vec<CodeSpan> {
    let lines: Vec<(usize, &str)> = prose(file).collect();
    let text = lines.iter().map(|(_, text)| *text).collect::<Vec<_>>().join("\n");
    let parts: Vec<&str> = text.split('`').collect();
    let (mut spans, mut breaks, mut is_feature) = (Vec::new(), 0, false);
    for pair in parts.as_chunks::<2>().0.iter() {
        let (before, code) = (pair[0], pair[1]);
        let continues_list = [",", "and", "or"].contains(&before.trim());
        let last_word = before.split_whitespace().next_back().unwrap_or_default().trim_start_matches('(');
        is_feature = ["feature", "features"].contains(&last_word) || (is_feature && continues_list);
        breaks += before.matches('\n').count();
        spans.push(CodeSpan { line: lines[breaks].0, code: code.replace('\n', " "), is_feature });
        breaks += code.matches('\n').count();
    }
    spans
}

/// What the help of a command lists.
struct CommandHelp {
    flags: BTreeSet<String>,
    commands: BTreeMap<String, CommandHelp>,
}

impl CommandHelp {
    /// Reads the help of a command and of all below it. `None` if the program is not built.
    fn read(program: &str, path: &[&str]) -> Option<Self> {
        let (_, help, _) = output(built(program)?.args(path).arg("--help"));
        let is_list = |part: &&str| part.starts_with("Commands:") || part.starts_with("Commands to ");
        let listed = help.split("\n\n").filter(is_list).collect::<Vec<_>>().join("\n");
        let mut commands = BTreeMap::new();
        for name in captures(r"(?m)^  ([a-z-]+)", &listed).into_iter().filter(|name| name != "help") {
            let below = Self::read(program, &[path, &[name.as_str()]].concat())?;
            commands.insert(name, below);
        }
        Some(Self { flags: captures(r"(?m)^  (?:-\w,|   ) (--[a-z0-9-]+)", &help), commands })
    }

    fn has_flag_anywhere(&self, flag: &str) -> bool {
        self.flags.contains(flag) || self.commands.values().any(|below| below.has_flag_anywhere(flag))
    }

    /// Checks the arguments that follow this command.
    fn check(&self, arguments: &[&str]) -> Result<(), String> {
        if let Some((name, rest)) = arguments.split_first().filter(|(name, _)| is_name(name))
            && !self.commands.is_empty()
        {
            return self.commands.get(*name).ok_or_else(|| format!("there is no command {name}"))?.check(rest);
        }
        // What follows `--` belongs to another program.
        let own = arguments.iter().take_while(|word| **word != "--");
        let unknown = own.filter_map(|word| flag(word)).find(|flag| !self.flags.contains(*flag));
        unknown.map_or(Ok(()), |flag| Err(format!("this command has no flag {flag}")))
    }
}

/// The names that the documentation may use.
struct KnownNames {
    agent: CommandHelp,
    /// `cargo sim` and `cargo test-sim` build the simulator. Without it, its names are not checked.
    simulator: Option<CommandHelp>,
    flags_of_benchmarks: BTreeSet<String>,
    features: BTreeSet<String>,
    sources: Vec<String>,
}

impl KnownNames {
    fn read() -> Self {
        let benchmarks = [files("benches", ".rs"), files("benches", ".py")].into_iter().flatten();
        Self {
            agent: CommandHelp::read("tidings", &[]).expect("Cargo builds it for this test"),
            simulator: CommandHelp::read("tidings-sim", &[]),
            flags_of_benchmarks: benchmarks.flat_map(|file| captures(r#""(--[a-z0-9-]+)""#, &file.text)).collect(),
            features: ["Cargo.toml", "crates/core/Cargo.toml", "crates/tidings/Cargo.toml", "benches/Cargo.toml"]
                .into_iter()
                .flat_map(features)
                .collect(),
            sources: SOURCE_ENDINGS.iter().flat_map(|ending| files("", ending)).map(|file| file.name).collect(),
        }
    }

    /// The lines of a page that have a dead name, each with the reason.
    fn dead_in(&self, page: &File) -> Vec<(usize, String)> {
        let check = |span: CodeSpan| Some((span.line, self.check(&page.name, &span).err()?));
        code_spans(page).into_iter().filter_map(check).collect()
    }

    fn check(&self, page: &str, span: &CodeSpan) -> Result<(), String> {
        if span.is_feature {
            return self.check_feature(&span.code);
        }
        let words: Vec<&str> = span.code.split_whitespace().collect();
        words.iter().try_for_each(|word| self.check_path(page, word))?;
        match (&words[..], &self.simulator) {
            (["tidings", arguments @ ..], _) => self.agent.check(arguments),
            (["tidings-sim", arguments @ ..], Some(simulator)) => {
                simulator.check(arguments).and(check_scenario(arguments))
            }
            (["cargo", arguments @ ..], _) => arguments.windows(2).try_for_each(|pair| self.check_cargo(pair)),
            (_, Some(simulator)) => self.check_loose_flags(page, &words, simulator),
            (_, None) => Ok(()),
        }
    }

    /// Checks flags that stand alone, or after a command without its program. Any of our programs may have them.
    fn check_loose_flags(&self, page: &str, words: &[&str], simulator: &CommandHelp) -> Result<(), String> {
        let programs = [&self.agent, simulator];
        let is_ours =
            |first: &&str| first.starts_with("--") || programs.iter().any(|p| p.commands.contains_key(*first));
        if !words.first().is_some_and(is_ours) {
            return Ok(());
        }
        let exists = |flag: &str| {
            programs.iter().any(|program| program.has_flag_anywhere(flag))
                || self.flags_of_benchmarks.contains(flag)
                || FOREIGN_FLAGS.contains(&(page, flag))
        };
        let unknown = words.iter().filter_map(|word| flag(word)).find(|flag| !exists(flag));
        unknown.map_or(Ok(()), |flag| Err(format!("no program has the flag {flag}; or add it to FOREIGN_FLAGS")))
    }

    fn check_cargo(&self, flag_and_value: &[&str]) -> Result<(), String> {
        let (dir, name) = match flag_and_value {
            ["--features", list] => return list.split(',').try_for_each(|name| self.check_feature(name)),
            ["--bench", name] if is_name(name) => ("benches", name),
            ["--test", name] if is_name(name) => ("tests", name),
            _ => return Ok(()),
        };
        let files = [format!("{dir}/{name}.rs"), format!("{dir}/{name}/main.rs"), format!("{dir}/micro/{name}.rs")];
        let exists = files.iter().any(|file| self.has_source(file));
        exists.then_some(()).ok_or_else(|| format!("there is no {name} in {dir}"))
    }

    fn check_feature(&self, name: &str) -> Result<(), String> {
        self.features.contains(name).then_some(()).ok_or_else(|| format!("the feature {name} is unknown"))
    }

    fn check_path(&self, page: &str, word: &str) -> Result<(), String> {
        // Capitals stand for a part that the reader fills in.
        if !word.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "._-/".contains(c)) {
            return Ok(());
        }
        let exists = if word.split_once('/').is_some_and(|(first, _)| ROOT_DIRS.contains(&first)) {
            // The output of a build is missing in a clean checkout.
            let is_built = word.split('/').any(|part| ["target", "node_modules", "__pycache__"].contains(&part));
            !is_built && (root().join(word).exists() || root().join(Path::new(page).with_file_name(word)).exists())
        } else {
            let is_source = SOURCE_ENDINGS.iter().any(|ending| word.ends_with(ending)) && !word.starts_with(['/', '.']);
            !is_source || self.has_source(word)
        };
        exists.then_some(()).ok_or_else(|| format!("there is no file {word}"))
    }

    fn has_source(&self, end: &str) -> bool {
        self.sources.iter().any(|source| Path::new(source).ends_with(end))
    }
}

fn check_scenario(arguments: &[&str]) -> Result<(), String> {
    match arguments {
        ["run" | "list" | "sweep", name, ..] if is_name(name) && *name != "all" => {
            let exists = root().join(format!("sim/scenarios/{name}.toml")).exists();
            exists.then_some(()).ok_or_else(|| format!("there is no scenario {name}"))
        }
        _ => Ok(()),
    }
}

/// The features of a package.
fn features(manifest: &str) -> BTreeSet<String> {
    let text = fs::read_to_string(root().join(manifest)).expect("it is there");
    let (_, rest) = text.split_once("\n[features]\n").expect("it has features");
    let end = rest.find("\n[").unwrap_or(rest.len());
    captures(r"(?m)^([a-z-]+) = ", &rest[..end])
}

/// Whether a word is a name as it is typed, and neither a flag, a file, nor a placeholder such as `NAME`.
fn is_name(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_lowercase()) && !word.contains(['.', '/'])
}

/// The long flag that a word is, without `=VALUE`.
fn flag(word: &str) -> Option<&str> {
    word.split('=').next().filter(|flag| flag.starts_with("--") && flag.len() > 2)
}

/// What the first group of a pattern matches in a text.
fn captures(pattern: &str, text: &str) -> BTreeSet<String> {
    Regex::new(pattern).expect("it is valid").captures_iter(text).map(|found| found[1].to_owned()).collect()
}
