//! Writes the commands and options that clap knows as Markdown. The tests of both programs use it.

use clap::{Arg, Command};

use super::page::{escaped, table};

/// Options that many commands have, and that are described only once.
pub(crate) struct SharedOptions {
    /// A link to their description, in Markdown.
    pub(crate) link: &'static str,
    pub(crate) options: Vec<Arg>,
}

/// A table of a program's commands, with a link to the section of each.
pub(crate) fn overview(program: &Command) -> String {
    let row = |command: &Command| {
        let (program, name) = (program.get_name(), command.get_name());
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        [format!("[`{name}`](#{program}-{name})"), about]
    };
    table(["command", "what it does"], commands(program).map(row))
}

/// A section for each command below `parent`, which must be built.
pub(crate) fn sections(parent: &Command, shared: &[SharedOptions]) -> String {
    commands(parent).map(|command| section(command, shared) + &sections(command, shared)).collect()
}

/// A table of options, with their variables and defaults.
pub(crate) fn option_table<'a>(options: impl IntoIterator<Item = &'a Arg>) -> String {
    table(["option", "meaning", "default"], options.into_iter().map(|one| [names(one), meaning(one), default(one)]))
}

/// The options and arguments that the help of a command lists, without those of all commands.
pub(crate) fn options(command: &Command) -> impl Iterator<Item = &Arg> {
    let is_asking = |option: &Arg| ["help", "version"].contains(&option.get_id().as_str());
    let is_of_all = |option: &Arg| option.is_global_set() && option.get_id().as_str().starts_with("log_");
    command.get_arguments().filter(move |option| !option.is_hide_set() && !is_of_all(option) && !is_asking(option))
}

/// The flag with its value, and the variable, each in a line.
pub(crate) fn names(option: &Arg) -> String {
    let value = option.get_value_names().filter(|_| option.get_action().takes_values()).unwrap_or_default();
    let short = option.get_short().map(|short| format!("-{short},"));
    let long = option.get_long().map(|long| format!("--{long}"));
    let words: Vec<_> = short.into_iter().chain(long).chain(value.iter().map(ToString::to_string)).collect();
    let variable = option.get_env().map(|name| format!("\n`{}`", name.display())).unwrap_or_default();
    format!("`{}`{variable}", words.join(" "))
}

/// The help of an option, and its possible values.
pub(crate) fn meaning(option: &Arg) -> String {
    let mut text = help_and_default(option).0;
    let is_listed = option.get_action().takes_values() && !option.is_hide_possible_values_set();
    for value in option.get_possible_values().iter().filter(|value| is_listed && !value.is_hide_set()) {
        let help = value.get_help().map(|help| format!(": {help}")).unwrap_or_default();
        text += &format!("\n`{}`{help}", value.get_name());
    }
    text
}

pub(crate) fn default(option: &Arg) -> String {
    let values = option.get_default_values().iter().filter(|_| option.get_action().takes_values());
    let values: Vec<_> = values.map(|value| format!("`{}`", value.display())).collect();
    match help_and_default(option).1 {
        Some(described) => described,
        None if option.is_required_set() => "required".to_owned(),
        None => values.join(", "),
    }
}

/// A default that is no plain value is described in the help, as `[default: TEXT]`.
fn help_and_default(option: &Arg) -> (String, Option<String>) {
    let help = option.get_long_help().or(option.get_help()).map(ToString::to_string).unwrap_or_default();
    let parts = help.split_once(" [default: ").and_then(|(before, rest)| Some((before, rest.split_once(']')?)));
    match parts {
        Some((before, (default, after))) => (format!("{before}{after}"), Some(default.to_owned())),
        None => (help, None),
    }
}

fn commands(parent: &Command) -> impl Iterator<Item = &Command> {
    parent.get_subcommands().filter(|command| !command.is_hide_set() && command.get_name() != "help")
}

fn section(command: &Command, shared: &[SharedOptions]) -> String {
    let about = command.get_long_about().or(command.get_about()).map(ToString::to_string).unwrap_or_default();
    let usage = command.clone().render_usage().to_string().replace("Usage: ", "").replace("\n       ", "\n");
    let name = command.get_bin_name().expect("the command is built");
    let is_shared = |option: &&Arg| shared.iter().flat_map(|group| &group.options).any(|one| is_same(one, option));
    let own = option_table(options(command).filter(|option| !is_shared(option)));
    let mentions: String = shared.iter().filter_map(|group| mention(command, group)).collect();
    let end = command.get_after_long_help().or(command.get_after_help());
    let end = end.map(|text| paragraphs(&text.to_string())).unwrap_or_default();
    format!("\n## {name}\n{}\n```text\n{usage}\n```\n{own}{mentions}{end}", paragraphs(&about))
}

fn is_same(one: &Arg, other: &Arg) -> bool {
    names(one) == names(other) && meaning(one) == meaning(other) && default(one) == default(other)
}

/// Leads to the shared options. `None` if the command takes none of them.
fn mention(command: &Command, group: &SharedOptions) -> Option<String> {
    let takes_some = options(command).any(|option| group.options.iter().any(|one| is_same(one, option)));
    takes_some.then(|| format!("\nFor its other options, see {}.\n", group.link))
}

/// A paragraph with indented lines is a table or an example, and keeps its layout.
fn paragraphs(text: &str) -> String {
    let format = |paragraph: &str| match paragraph.lines().any(|line| line.starts_with(' ')) {
        true => format!("\n```text\n{paragraph}\n```\n"),
        false => format!("\n{}\n", escaped(paragraph)),
    };
    text.split("\n\n").map(str::trim_end).filter(|paragraph| !paragraph.is_empty()).map(format).collect()
}
