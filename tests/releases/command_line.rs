//! Runs the command lines of a release, and finds a program's commands, flags and variables. The simulator's tests use
//! this file too.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use regex_lite::Regex;

use super::release::Facts;

/// A program that runs in the copy of a release.
pub(crate) struct CommandLine<'a> {
    pub(crate) program: PathBuf,
    pub(crate) dir: &'a Path,
}

/// What a command has printed, and how it has ended.
pub(crate) struct Finished {
    pub(crate) code: Option<i32>,
    pub(crate) text: String,
    #[allow(dead_code, reason = "the simulator's tests do not read it")]
    pub(crate) errors: String,
}

impl CommandLine<'_> {
    /// The command for a line such as `VARIABLE=VALUE tidings config show`. It gets no other settings.
    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.env_clear().env("NO_COLOR", "1").env("XDG_CONFIG_HOME", self.dir).current_dir(self.dir);
        command.env("HOME", self.dir);
        let mut words = line.split_whitespace();
        // This also takes the name of the program from the words.
        command.envs(words.by_ref().map_while(|word| word.split_once('=')));
        command.args(words).stdin(Stdio::null());
        command
    }

    pub(crate) fn run(&self, line: &str) -> Finished {
        let output = self.command(line).output().expect("the program was built for this test");
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        Finished { code: output.status.code(), text: text(&output.stdout), errors: text(&output.stderr) }
    }

    /// The commands, flags and variables in the help of `command` and of its subcommands.
    pub(crate) fn names(&self, command: &str) -> Facts {
        let help = self.run(&format!("{command} --help")).text;
        let help = help.split("\nExamples:").next().unwrap_or_default();
        let mut found = Facts::from([format!("commands: {command}")]);
        found.extend(captured(r"\[env:\s+(\w+)", help).iter().map(|name| format!("variables: {name}")));
        let flags = captured(r"(?m)^  (?:(-\w), |    )(--[\w-]+)", help);
        found.extend(flags.iter().map(|flag| format!("flags: {command} {flag}")));
        let is_list = |part: &&str| part.starts_with("Commands:") || part.starts_with("Commands to ");
        let listed = help.split("\n\n").filter(is_list).collect::<Vec<_>>().join("\n");
        for name in captured(r"(?m)^  ([a-z-]+)", &listed).iter().filter(|name| *name != "help") {
            found.extend(self.names(&format!("{command} {name}")));
        }
        found
    }
}

/// The text of every group in every match of a regular expression.
pub(crate) fn captured(pattern: &str, text: &str) -> Vec<String> {
    let pattern = Regex::new(pattern).expect("a regular expression");
    let groups =
        |all: regex_lite::Captures<'_>| all.iter().skip(1).flatten().map(|it| it.as_str().to_owned()).collect();
    pattern.captures_iter(text).flat_map::<Vec<_>, _>(groups).collect()
}
