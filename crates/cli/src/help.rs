//! Arranges the help for a reader: the commands in groups, and `-h` of `node` and `run` on one screen.

use std::ffi::OsString;

use clap::{Arg, Command};

use super::STYLES;

/// Each heading with its commands. The last group takes all that no other has.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Commands to run a member", &["dev", "run", "node", "demo"]),
    (
        "Commands to look things up",
        &["get", "owner", "services", "members", "sources", "registrations", "top", "watch", "events", "template"],
    ),
    ("Commands to change instances", &["register", "deregister", "weight", "maint", "drain", "withheld"]),
    ("Commands to use values, messages and queries", &["values", "publish", "subscribe", "query", "answer"]),
    ("Commands to change the cluster", &["join", "leave", "forget", "tags", "keys", "policy", "revoke"]),
    (
        "Commands to find a problem",
        &["doctor", "explain", "history", "callers", "rtt", "stats", "settings", "diff", "scenario", "debug"],
    ),
    ("Commands to set up", &[]),
];

/// What most users need of a command. It fits into 24 lines of 80 columns.
struct ShortHelp {
    command: &'static str,
    /// Each flag with a text of one line.
    options: &'static [(&'static str, &'static str)],
    example: &'static str,
}

const MEMBER_OPTIONS: &[(&str, &str)] = &[
    ("name", "The member's name, unique in the cluster"),
    ("cluster", "The cluster's name"),
    ("bind", "The UDP address at which members reach this one"),
    ("join", "Another member, such as 10.0.0.6:7900"),
    ("key-file", "The cluster key; needed between machines"),
    ("config", "A file with these settings"),
];

const SHORT_HELPS: [ShortHelp; 2] = [
    ShortHelp {
        command: "node",
        options: &[
            ("http", "Serve the API and the web page on this address"),
            ("dns", "Serve DNS, by default on 127.0.0.1:8600"),
            ("service", "An instance, such as name=web,addr=10.0.0.5:80"),
            ("data-dir", "The directory for state that survives a restart"),
        ],
        example: "--name a --cluster demo --http 127.0.0.1:8500 --dns",
    },
    ShortHelp {
        command: "run",
        options: &[
            ("service", "An instance, such as name=web,addr=10.0.0.5:80"),
            ("check", "A health check, such as the URL of a page"),
            ("drain-delay", "How long the command serves on after SIGTERM"),
        ],
        example: "web:8080 --check http://127.0.0.1:8080/health -- ./shop",
    },
];

/// Arranges the help that `arguments` may ask for. What the command line accepts does not change.
pub(super) fn arranged(tidings: Command, arguments: &[OsString]) -> Command {
    let groups = GROUPS.map(|(heading, names)| group(&tidings, heading, names)).join("\n");
    let style = *STYLES.get_header();
    let tidings = tidings.help_template(format!(
        "{{before-help}}{{about}}\n\n{{usage-heading}} {{usage}}\n\n\
         {groups}\n{style}Options:{style:#}\n{{options}}{{after-help}}"
    ));
    // clap has only one replacement for both `-h` and `--help`.
    if arguments.iter().find(|word| *word == "-h" || *word == "--help").is_none_or(|word| word != "-h") {
        return tidings;
    }
    tidings.mut_subcommands(|command| match SHORT_HELPS.iter().find(|help| help.command == command.get_name()) {
        Some(help) => command.clone().override_help(help.text(command)),
        None => command,
    })
}

fn group(tidings: &Command, heading: &'static str, names: &[&str]) -> String {
    let has_group = |command: &Command| GROUPS.iter().any(|(_, names)| names.contains(&command.get_name()));
    let rest = tidings.get_subcommands().filter(|one| names.is_empty() && !has_group(one) && !one.is_hide_set());
    let commands = names.iter().filter_map(|name| tidings.find_subcommand(name)).chain(rest);
    // The names are padded, so that the texts of all groups begin in one column.
    let width = tidings.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let line = |command: &Command| {
        Command::new(format!("{:width$}", command.get_name())).about(command.get_about().cloned().unwrap_or_default())
    };
    section(Command::new("group").subcommand_help_heading(heading).subcommands(commands.map(line)))
}

/// The list of the subcommands or options of a command, under its heading.
fn section(command: Command) -> String {
    let bare = command.styles(STYLES).disable_help_flag(true).disable_help_subcommand(true);
    bare.help_template("{all-args}").render_help().ansi().to_string()
}

impl ShortHelp {
    fn text(&self, command: Command) -> String {
        let line = |&(flag, text): &(&'static str, &'static str)| {
            let option = command.get_arguments().find(|option| option.get_long() == Some(flag))?;
            let line = Arg::new(flag).long(flag).help(text).value_names(option.get_value_names()?);
            Some(line.num_args(option.get_num_args().unwrap_or_default()))
        };
        let options = section(Command::new("options").args(MEMBER_OPTIONS.iter().chain(self.options).filter_map(line)));
        let (name, example) = (format!("tidings {}", self.command), self.example);
        let head =
            command.bin_name(&name).styles(STYLES).help_template("{about}\n\n{usage-heading} {usage}").render_help();
        let more = format!("{name} --help has all options, with their defaults and variables.");
        format!("{}\n{options}\nExample:\n  {name} {example}\n\n{more}", head.ansi())
    }
}
