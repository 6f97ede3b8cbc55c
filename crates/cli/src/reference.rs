//! Generates the manual's pages on the commands and on the configuration file, and checks that they are current.

#[path = "../../../tests/support/command_reference.rs"]
mod commands;
#[path = "../../../tests/support/page.rs"]
mod page;

use clap::{Arg, Command, CommandFactory as _};
use tidings_test_support::files::root;

use self::commands::{SharedOptions, default, meaning, names, option_table, options, overview, sections};
use self::page::{compare, keep, table};
use super::Cli;
use super::settings::setting::{is_boolean, is_list, is_table, key, settings};

const COMMANDS: &str = "\
# Commands

This page has every command of `tidings` with its options, as their help describes them.
[Find services](../guides/find.md) introduces the command line, and another page has
[all exit codes](output.md#exit-codes). A command looks like this:

```sh
tidings get web --healthy --output json
```

<!-- Generated: UPDATE_DOCS=1 cargo test reference -->
";

const CONFIGURATION: &str = "\
# Keys of the configuration file

This page has every setting of an agent. The first column gives its key in the file, its flag, and its variable. So
`--data-dir /var/lib/tidings`, `TIDINGS_DATA_DIR=/var/lib/tidings` and this line mean the same:

```toml
data_dir = \"/var/lib/tidings\"
```

[Settings](settings.md) says where the file is, which of the three wins, and how values are written.
[Services and checks](services.md#services) has the keys of a `[[service]]` table and of its checks.

<!-- Generated: UPDATE_DOCS=1 cargo test reference -->
";

/// The last section of the page on the configuration. It has the settings that have no heading in the help.
const WITHOUT_HEADING: &str = "Output and log";

#[test]
fn the_reference_has_every_command() {
    keep(&root().join("docs/reference/commands.md"), &commands_page(Cli::command()));
}

#[test]
fn the_reference_has_every_key_of_the_configuration_file() {
    keep(&root().join("docs/reference/configuration.md"), &configuration_page(Cli::command()));
}

#[test]
fn a_changed_flag_outdates_the_reference() {
    let changed = |command: &str, option: &str, change: fn(Arg) -> Arg| {
        Cli::command().mut_subcommand(command, |command| command.mut_arg(option, change))
    };
    let renamed = commands_page(changed("get", "healthy", |flag| flag.long("well")));
    assert!(compare(&commands_page(Cli::command()), &renamed).is_err() && renamed.contains("`--well`"));
    let slower = configuration_page(changed("node", "drain_timeout", |flag| flag.default_value("77s")));
    assert!(compare(&configuration_page(Cli::command()), &slower).is_err() && slower.contains("`77s`"));
}

fn commands_page(mut program: Command) -> String {
    program.build();
    let of = |command: &str| options(program.find_subcommand(command).expect("there is such a command")).cloned();
    let of_clients: Vec<Arg> = of("leave").collect();
    let text = format!(
        "{COMMANDS}{}\n## Options of all commands\n{}\n## Options of commands that ask an agent\n{}",
        overview(&program),
        option_table(program.get_arguments().filter(|option| option.is_global_set())),
        option_table(&of_clients),
    );
    let of_node = of("node").filter(|option| option.get_long() != Some("config")).collect();
    let shared = [
        SharedOptions { link: "[the settings of an agent](configuration.md)", options: of_node },
        SharedOptions {
            link: "[the options that ask an agent](#options-of-commands-that-ask-an-agent)",
            options: of_clients,
        },
    ];
    text + &sections(&program, &shared)
}

fn configuration_page(program: Command) -> String {
    let mut groups: Vec<(String, Vec<[String; 4]>)> = Vec::new();
    for setting in settings(&program).iter().filter(|setting| !setting.is_hide_set()) {
        let heading = setting.get_help_heading().unwrap_or(WITHOUT_HEADING);
        let names = format!("`{}`\n{}", key(setting), names(setting));
        let row = [names, kind_in_file(setting).to_owned(), meaning(setting), default(setting)];
        match groups.iter_mut().find(|(known, _)| known == heading) {
            Some((_, rows)) => rows.push(row),
            None => groups.push((heading.to_owned(), vec![row])),
        }
    }
    groups.sort_by_key(|(heading, _)| heading == WITHOUT_HEADING);
    let head = ["setting", "in the file", "meaning", "default"];
    let section = |(heading, rows)| format!("\n## {heading}\n{}", table(head, rows));
    CONFIGURATION.to_owned() + &groups.into_iter().map(section).collect::<String>()
}

fn kind_in_file(setting: &Arg) -> &'static str {
    match () {
        () if key(setting) == "service" => "tables",
        () if is_table(setting) => "a table",
        () if is_list(setting) => "a list",
        () if is_boolean(setting) => "true or false",
        () => "a string",
    }
}
