//! Lists the commands for users apart from those for maintainers.

use clap::Command;

const FOR_MAINTAINERS: [&str; 7] = ["baseline", "fuzz", "agents", "oracle", "lifeguard", "experiment", "compare"];

pub(crate) fn with_groups(program: Command) -> Command {
    let group = |heading: &'static str, is_for_maintainers: bool| {
        let is_listed = |command: &&Command| FOR_MAINTAINERS.contains(&command.get_name()) == is_for_maintainers;
        let list = Command::new("group").subcommands(program.get_subcommands().filter(is_listed).cloned());
        let list = list.subcommand_help_heading(heading).disable_help_flag(true).disable_help_subcommand(true);
        list.help_template("{all-args}").render_help().ansi().to_string()
    };
    let for_users = group("Commands", false);
    let for_maintainers = group("Commands to maintain tidings itself", true);
    let style = *program.get_styles().get_header();
    program.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{for_users}\n{for_maintainers}\n\
         {style}Options:{style:#}\n{{options}}"
    ))
}
