//! Merges the flags, the variables and the configuration file, and remembers where each value comes from. A flag wins
//! over its variable, and the variable over the file. Tables and services merge entry by entry.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};

use super::tuning;
use clap::builder::ValueParser;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};

use super::config_file::ConfigFile;
use super::node_args::instance_id;
use super::setting::{is_boolean, is_list, is_switch, is_table};
use super::{isolation, spelling};
use crate::hints;
use tidings_agent_runtime::services::ServiceDefinition;
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::spec;

/// What the user has given for a command and its subcommands, from all sources.
#[derive(Debug)]
pub(crate) struct MergedArguments {
    /// `tidings` itself, and each subcommand in order.
    commands: Vec<GivenCommand>,
}

#[derive(Debug)]
struct GivenCommand {
    name: String,
    arguments: Vec<GivenArgument>,
}

#[derive(Debug)]
struct GivenArgument {
    definition: Arg,
    /// The sources that have set the argument, the strongest first.
    sources: Vec<GivenValues>,
}

/// The valid values that one source gives to an argument.
#[derive(Default, Debug)]
pub(crate) struct GivenValues {
    /// Such as `flag --join`, `environment TIDINGS_JOIN` or `tidings.toml:3`.
    pub(crate) origin: String,
    pub(crate) values: Vec<OsString>,
    /// For `service`, what each value means.
    pub(crate) services: Vec<ServiceDefinition>,
    pub(crate) is_from_file: bool,
}

/// Finds the subcommands and the flags in the arguments of the process. If the user asks for help or clap refuses the
/// arguments, this function does not return: clap prints its text and ends the process.
///
/// # Errors
/// The arguments are wrong in a way for which there is a hint.
pub(crate) fn parse_flags(command: &Command, arguments: &[OsString]) -> Result<ArgMatches, CliFailure> {
    let only_flags = with_each_argument(command.clone(), &|argument| {
        let is_respelled = argument.get_value_delimiter().is_some() || (is_boolean(&argument) && !is_switch(&argument));
        let argument = if is_respelled { argument.value_parser(ValueParser::os_string()) } else { argument };
        let argument = if argument.get_env().is_some() { argument.required(false) } else { argument };
        let takes_values = argument.get_action().takes_values();
        argument.env(None).value_delimiter(None).ignore_case(takes_values)
    });
    only_flags.try_get_matches_from(arguments).map_err(|error| match hints::hint(&error, arguments) {
        Some(hint) => CliFailure::new(Exit::Usage, hint),
        // Only the unchanged command has the variables in its help.
        None if !error.use_stderr() => command.clone().try_get_matches_from(arguments).err().unwrap_or(error).exit(),
        None => error.exit(),
    })
}

impl MergedArguments {
    /// Merges the `flags` of [`parse_flags`] with the environment.
    pub(crate) fn new(command: &Command, flags: &ArgMatches) -> Result<Self, CliFailure> {
        let mut commands = Vec::new();
        let mut next = Some((command, flags));
        while let Some((command, flags)) = next {
            let arguments = command.get_arguments().map(|argument| GivenArgument::new(argument, flags));
            let arguments = arguments.collect::<Result<_, _>>()?;
            commands.push(GivenCommand { name: command.get_name().to_owned(), arguments });
            next = flags.subcommand().and_then(|(name, flags)| Some((command.find_subcommand(name)?, flags)));
        }
        Ok(Self { commands })
    }

    /// Adds the values of the file, as the weakest source.
    pub(crate) fn add_file(&mut self, file: &ConfigFile) {
        for argument in self.commands.iter_mut().flat_map(|command| &mut command.arguments) {
            let in_file = file.values.get(argument.definition.get_id().as_str());
            if let Some((values, line)) = in_file.filter(|_| takes_more(&argument.definition, &argument.sources)) {
                let origin = format!("{}:{line}", file.path.display());
                let values = values.iter().map(Into::into).collect();
                let services = if is_service(&argument.definition) { file.services.clone() } else { Vec::new() };
                argument.sources.push(GivenValues { origin, values, services, is_from_file: true });
            }
        }
    }

    /// Adds services, as the weakest source.
    pub(super) fn add_services_of_files(&mut self, given: GivenValues) {
        let mut arguments = self.commands.iter_mut().flat_map(|command| &mut command.arguments);
        if let Some(services) = arguments.find(|argument| is_service(&argument.definition)) {
            services.sources.push(given);
        }
        self.remove_overridden();
    }

    /// Removes each entry of a table, and each service, that a stronger source has too.
    pub(crate) fn remove_overridden(&mut self) {
        self.keep_stronger_of("data_dir", "no_data_dir");
        let member = self.first("name").unwrap_or_default().to_string_lossy().into_owned();
        let arguments = self.commands.iter_mut().flat_map(|command| &mut command.arguments);
        for GivenArgument { definition, sources } in arguments.filter(|argument| argument.sources.len() > 1) {
            let mut taken = BTreeSet::new();
            for source in sources {
                let keys = match is_service(definition) {
                    true => source.services.iter().map(|one| instance_id(&one.instance, &member).to_string()).collect(),
                    false => entry_keys(definition.get_id().as_str(), &source.values),
                };
                remove_taken(&mut source.values, &keys, &taken);
                remove_taken(&mut source.services, &keys, &taken);
                taken.extend(keys);
            }
        }
    }

    /// Of two arguments that exclude each other, removes the one with the weaker source.
    fn keep_stronger_of(&mut self, one: &str, other: &str) {
        let weakness = |id| {
            let source = self.sources(id).first().filter(|source| source.values != ["false"])?;
            Some((source.is_from_file, !source.origin.starts_with("flag")))
        };
        let weaker = match weakness(one).zip(weakness(other)).map(|(one, other)| one.cmp(&other)) {
            Some(Ordering::Less) => other,
            Some(Ordering::Greater) => one,
            Some(Ordering::Equal) | None => return,
        };
        let arguments = self.commands.iter_mut().flat_map(|command| &mut command.arguments);
        arguments.filter(|argument| argument.definition.get_id() == weaker).for_each(|one| one.sources.clear());
    }

    /// The name of the first subcommand.
    pub(crate) fn subcommand(&self) -> &str {
        self.commands.get(1).map_or("", |command| &command.name)
    }

    /// The sources that have set the argument with this id, the strongest first.
    pub(crate) fn sources(&self, id: &str) -> &[GivenValues] {
        let argument = self.arguments().find(|argument| argument.definition.get_id() == id);
        argument.map_or(&[], |argument| &argument.sources)
    }

    pub(crate) fn is_given(&self, id: &str) -> bool {
        !self.sources(id).is_empty()
    }

    pub(crate) fn first(&self, id: &str) -> Option<&OsStr> {
        Some(self.sources(id).first()?.values.first()?)
    }

    /// Parses the merged values but the services as one command line, so that the rules of `command` hold for all
    /// sources.
    pub(crate) fn parse(&self, command: Command) -> Result<ArgMatches, CliFailure> {
        let command = with_each_argument(command, &|argument| {
            // An empty list replaces the default too.
            let is_replaced = is_list(&argument) && self.is_given(argument.get_id().as_str());
            if is_replaced { argument.default_value(None) } else { argument }.env(None)
        });
        command.try_get_matches_from(self.commands.iter().flat_map(GivenCommand::words)).map_err(|error| {
            // The usage that follows would show the merged command line, which the user has not typed.
            let text = error.to_string();
            CliFailure::new(Exit::Usage, text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: "))
        })
    }

    fn arguments(&self) -> impl Iterator<Item = &GivenArgument> {
        self.commands.iter().flat_map(|command| &command.arguments)
    }
}

impl GivenCommand {
    /// The name of the command and its arguments, as a command line has them.
    fn words(&self) -> Vec<OsString> {
        let has_last = self.arguments.iter().any(|argument| argument.definition.is_last_set());
        let mut words = vec![OsString::from(&self.name)];
        let mut after_dashes = Vec::new();
        for GivenArgument { definition, sources } in self.arguments.iter().filter(|one| !is_service(&one.definition)) {
            for value in sources.iter().flat_map(|source| &source.values) {
                match definition.get_long() {
                    Some(_) if is_switch(definition) && value != "true" => {}
                    Some(long) if is_switch(definition) => words.push(format!("--{long}").into()),
                    Some(long) => words.push([OsStr::new(&format!("--{long}=")), value].into_iter().collect()),
                    None if has_last && !definition.is_last_set() => words.push(value.clone()),
                    None => after_dashes.push(value.clone()),
                }
            }
        }
        words.extend((!after_dashes.is_empty()).then(|| "--".into()));
        words.extend(after_dashes);
        words
    }
}

impl GivenArgument {
    fn new(definition: &Arg, flags: &ArgMatches) -> Result<Self, CliFailure> {
        let id = definition.get_id().as_str();
        let mut sources = Vec::new();
        if flags.value_source(id) == Some(ValueSource::CommandLine) {
            let origin =
                definition.get_long().map_or_else(|| format!("argument {id}"), |long| format!("flag --{long}"));
            sources.push(GivenValues::new(definition, origin, flags.get_raw(id).into_iter().flatten())?);
        }
        if let Some(name) = definition.get_env().filter(|_| takes_more(definition, &sources))
            && let Some(text) = spelling::variable(name)
        {
            let origin = format!("environment {}", name.display());
            sources.push(GivenValues::new(definition, origin, [text.as_os_str()])?);
        }
        Ok(Self { definition: definition.clone(), sources })
    }
}

impl GivenValues {
    fn new<'a>(of: &Arg, origin: String, texts: impl IntoIterator<Item = &'a OsStr>) -> Result<Self, CliFailure> {
        let mut values = Vec::new();
        for text in texts {
            let valid = spelling::values(of, text);
            values.extend(valid.map_err(|error| CliFailure::new(Exit::Usage, format!("{origin}: {error}")))?);
        }
        let specs = values.iter().filter(|_| is_service(of)).map(|value| spec::parse_service(&value.to_string_lossy()));
        let services = specs.collect::<Result<_, _>>().map_err(|error| CliFailure::caused(Exit::Usage, &error))?;
        Ok(Self { origin, values, services, is_from_file: false })
    }
}

/// Whether this is the setting `service`. Other commands have an argument of that name too.
fn is_service(argument: &Arg) -> bool {
    argument.get_env().is_some_and(|name| name == "TIDINGS_SERVICE")
}

/// Removes each entry whose key is taken. `keys` has that of each entry.
fn remove_taken<T>(entries: &mut Vec<T>, keys: &[String], taken: &BTreeSet<String>) {
    let mut keys = keys.iter();
    entries.retain(|_| keys.next().is_none_or(|key| !taken.contains(key)));
}

/// Whether a weaker source than these can still give values to the argument.
fn takes_more(argument: &Arg, sources: &[GivenValues]) -> bool {
    sources.is_empty()
        || is_table(argument)
        || ["service", "fallback", "map_prefix"].contains(&argument.get_id().as_str())
}

/// The key of each value of one source.
fn entry_keys(id: &str, values: &[OsString]) -> Vec<String> {
    let mut keys = Vec::<String>::new();
    for value in values.iter().map(|value| value.to_string_lossy()) {
        // In `us=URL,URL`, the second gateway must stay or go with the first. Otherwise another region would get it.
        let continues_entry = id == "peer" && !value.contains('=');
        let key = keys.last().filter(|_| continues_entry).cloned();
        keys.push(key.unwrap_or_else(|| entry_key(id, &value)));
    }
    keys
}

/// What makes two entries of the argument `id` the same: the key in a table, or the id of an instance.
pub(crate) fn entry_key(id: &str, entry: &str) -> String {
    let key = entry.split('=').next().unwrap_or_default().trim();
    let special = match id {
        "fallback" => isolation::parse_fixed(entry).ok().map(|instance| instance.id.to_string()),
        "tuning" => tuning::setting_name(entry).map(str::to_owned),
        "map_prefix" => entry.split_whitespace().next().map(str::to_owned),
        "dns_ttl" => Some(key.to_ascii_lowercase()),
        _ => None,
    };
    special.unwrap_or_else(|| key.to_owned())
}

fn with_each_argument(command: Command, change: &dyn Fn(Arg) -> Arg) -> Command {
    command.mut_args(change).mut_subcommands(|subcommand| with_each_argument(subcommand, change))
}
