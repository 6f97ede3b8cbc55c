//! Commands that send requests to a running agent. They do not run a member themselves.

mod answer;
mod callers;
mod debug;
mod diff;
mod doctor;
mod every_member;
mod explain;
mod filter;
#[cfg(test)]
mod fixture;
mod history;
mod http;
mod instance_request;
mod keys;
mod last_instances;
mod machine;
mod maintenance_end;
mod messaging;
mod outages;
mod owner;
mod read;
mod reconnect;
mod registration_body;
mod rules;
mod scenario;
mod settings;
mod show;
mod situation;
mod sources;
mod tags;
mod target;
#[cfg(unix)]
mod template;
mod top;
mod troubles;
mod versions;
mod watch;
mod withheld;
mod write;

use std::io::IsTerminal as _;

use futures_util::future::LocalBoxFuture;
use serde_json::Value;

use crate::exit::CliFailure;
use crate::output::Output;
use answer::Answer;
use http::{AgentClient, ApiArgs};
use show::{Format, Sheet};
#[cfg(unix)]
pub use template::renderer::run_if_child as render_if_child;
use tidings_agent_runtime::v2::DoneJson;

/// The commands that send requests to an agent.
#[derive(Debug, clap::Subcommand)]
pub enum ClientCommand {
    Get(read::GetArgs),
    Owner(owner::OwnerArgs),
    Services(read::ServicesArgs),
    Members(read::MembersArgs),
    Sources(sources::SourcesArgs),
    Explain(explain::ExplainArgs),
    History(history::HistoryArgs),
    Callers(callers::CallersArgs),
    Doctor(doctor::DoctorArgs),
    Top(top::TopArgs),
    Watch(watch::WatchArgs),
    Events(read::EventsArgs),
    Values(messaging::values::ValuesArgs),
    Publish(messaging::messages::PublishArgs),
    Subscribe(messaging::messages::SubscribeArgs),
    Query(messaging::query::QueryArgs),
    Answer(messaging::handler::AnswerArgs),
    Register(Box<write::RegisterArgs>),
    Deregister(write::DeregisterArgs),
    Registrations(read::RegistrationsArgs),
    Weight(write::WeightArgs),
    Maint(write::MaintArgs),
    Tags(tags::TagsArgs),
    Drain(write::DrainArgs),
    Withheld(withheld::WithheldArgs),
    Join(write::JoinArgs),
    Leave(write::LeaveArgs),
    Forget(write::ForgetArgs),
    Keys(keys::KeysArgs),
    Policy(rules::policy::PolicyArgs),
    Revoke(rules::revoke::RevokeArgs),
    #[cfg(unix)]
    Template(template::TemplateArgs),
    Rtt(read::RttArgs),
    Stats(read::StatsArgs),
    Settings(settings::SettingsArgs),
    Scenario(scenario::ScenarioArgs),
    Diff(diff::DiffArgs),
    Debug(debug::DebugArgs),
}

/// Runs a command: sends its requests and shows the answer.
///
/// The future is boxed, because an `async fn` would be compiled in the crate that awaits it.
///
/// # Errors
/// The reason why the command failed, with the exit code.
pub fn run(command: ClientCommand, output: &Output) -> LocalBoxFuture<'_, Result<(), CliFailure>> {
    Box::pin(dispatch(command, output))
}

async fn dispatch(command: ClientCommand, output: &Output) -> Result<(), CliFailure> {
    match command {
        ClientCommand::Members(args) => read::members(args, output).await,
        ClientCommand::Services(args) => read::services(args, output).await,
        ClientCommand::Sources(args) => sources::run(args, output).await,
        ClientCommand::Get(args) => read::get(args, output).await,
        ClientCommand::Owner(args) => owner::run(args, output).await,
        ClientCommand::Watch(args) => watch::watch(args, output).await,
        ClientCommand::Registrations(args) => read::registrations(args, output).await,
        ClientCommand::Explain(args) => explain::explain(args, output).await,
        ClientCommand::History(args) => history::run(args, output).await,
        ClientCommand::Callers(args) => callers::run(args, output).await,
        ClientCommand::Events(args) => read::events(args, output).await,
        ClientCommand::Values(args) => messaging::values::run(args, output).await,
        ClientCommand::Publish(args) => messaging::messages::publish(args, output).await,
        ClientCommand::Subscribe(args) => messaging::messages::subscribe(args, output).await,
        ClientCommand::Query(args) => messaging::query::run(args, output).await,
        ClientCommand::Answer(args) => messaging::handler::run(args).await,
        ClientCommand::Rtt(args) => read::rtt(args, output).await,
        ClientCommand::Stats(args) => read::stats(args, output).await,
        ClientCommand::Settings(args) => settings::run(args, output).await,
        ClientCommand::Scenario(args) => scenario::run(args, output).await,
        ClientCommand::Register(args) => write::register(*args, output).await,
        ClientCommand::Deregister(args) => write::deregister(args, output).await,
        ClientCommand::Maint(args) => write::maint(args, output).await,
        ClientCommand::Tags(args) => tags::run(args, output).await,
        ClientCommand::Weight(args) => write::weight(args, output).await,
        ClientCommand::Drain(args) => write::drain(args, output).await,
        ClientCommand::Withheld(args) => withheld::run(args, output).await,
        ClientCommand::Join(args) => write::join(args, output).await,
        ClientCommand::Leave(args) => write::leave(args, output).await,
        ClientCommand::Forget(args) => write::forget(args, output).await,
        ClientCommand::Keys(args) => keys::run(args, output).await,
        ClientCommand::Policy(args) => rules::policy::run(args, output).await,
        ClientCommand::Revoke(args) => rules::revoke::run(args, output).await,
        ClientCommand::Diff(args) => diff::run(args, output).await,
        ClientCommand::Top(args) => top::run(args).await,
        #[cfg(unix)]
        ClientCommand::Template(args) => template::run(args, output).await,
        ClientCommand::Doctor(args) => doctor::run(args, output).await,
        ClientCommand::Debug(args) => debug::debug(args, output).await,
    }
}

/// The options that all client commands share.
#[derive(Debug, clap::Args)]
struct Common {
    #[command(flatten)]
    api: ApiArgs,

    /// The format of the answer
    #[arg(long, short, env = "TIDINGS_CLIENT_OUTPUT", value_enum, value_name = "FORMAT", default_value_t)]
    output: Format,
}

/// The options that select instances of a service by region, namespace and group.
#[derive(Debug, clap::Args)]
struct ScopeArgs {
    /// Only instances in this namespace; '*' means all namespaces [default: instances without a namespace]
    #[arg(long, value_name = "NAME")]
    namespace: Option<String>,

    /// Only instances in this group; '*' means all groups [default: instances without a group]
    #[arg(long, value_name = "NAME")]
    group: Option<String>,

    /// The instances in this other region [default: those in the agent's own]
    #[arg(long, value_name = "REGION")]
    dc: Option<String>,

    /// While the agent's own region has no healthy instance, those in the next region of its failover order
    #[arg(long, conflicts_with = "dc")]
    failover: bool,
}

impl ScopeArgs {
    /// Returns the options as query parameters.
    fn pairs(&self) -> impl Iterator<Item = (&'static str, String)> {
        let given = [("namespace", &self.namespace), ("group", &self.group), ("dc", &self.dc)];
        let failover = self.failover.then(|| ("failover", "true".to_owned()));
        given.into_iter().filter_map(|(name, value)| Some((name, value.clone()?))).chain(failover)
    }
}

/// Standard output for the answers of one command, in the chosen format.
struct Screen<'a> {
    output: &'a Output,
    format: Format,
    width: usize,
    is_terminal: bool,
    is_coloured: bool,
}

impl<'a> Screen<'a> {
    fn new(format: Format, output: &'a Output) -> Self {
        let stdout = std::io::stdout();
        let width = terminal_size::terminal_size_of(&stdout).map(|(width, _)| usize::from(width.0));
        Self {
            output,
            format,
            // Output to a pipe is for a program, so its lines are not cut.
            width: width.unwrap_or(usize::MAX),
            is_terminal: stdout.is_terminal(),
            is_coloured: anstream::AutoStream::choice(&stdout) != anstream::ColorChoice::Never,
        }
    }

    /// Whether the output is a table for people.
    fn is_table(&self) -> bool {
        matches!(self.format, Format::Table | Format::Wide)
    }

    /// Shows an answer. Returns false if the reader of standard output has gone; the command should then end.
    async fn show<R>(&self, sheet: &Sheet<'_, R>) -> Result<bool, CliFailure> {
        let text = sheet.text(self.format, self.width, self.is_coloured)?;
        Ok(self.output.text(text).await.is_ok())
    }

    /// Shows the new answer after a change. On a terminal, a new table replaces the last one. Returns false if the
    /// reader of standard output has gone.
    async fn show_again<R>(&self, sheet: &Sheet<'_, R>, is_first: bool) -> Result<bool, CliFailure> {
        let between = match self.format {
            Format::Table | Format::Wide if self.is_terminal => "\x1b[2J\x1b[3J\x1b[H",
            _ if is_first => "",
            Format::Table | Format::Wide => "\n",
            Format::Yaml => "---\n",
            Format::Json | Format::Jsonl => "",
        };
        let text = sheet.text(self.format, self.width, self.is_coloured)?;
        Ok(self.output.text(format!("{between}{text}")).await.is_ok())
    }

    /// Prints a line. Returns false if the reader of standard output has gone.
    async fn line(&self, line: String) -> bool {
        let line = if self.is_coloured { line } else { anstream::adapter::strip_str(&line).to_string() };
        self.output.line(line).await.is_ok()
    }

    /// Shows an answer that says itself what was done.
    async fn done(&self, answer: &Answer<DoneJson>) -> Result<(), CliFailure> {
        self.result(&answer.done, &answer.json).await
    }

    /// Shows the result of a change: `line` to people, and `json` to programs.
    async fn result(&self, line: &str, json: &Value) -> Result<(), CliFailure> {
        if self.is_table() {
            self.line(crate::output::table::printable(line)).await;
            return Ok(());
        }
        self.show_data(json, std::slice::from_ref(json)).await
    }

    /// Shows an answer that has no table, in a format for programs.
    async fn show_data(&self, whole: &Value, lines: &[Value]) -> Result<(), CliFailure> {
        self.show::<()>(&Sheet { whole, lines, rows: &[], columns: &[], nothing: "", notice: None }).await.map(drop)
    }
}

impl Common {
    fn open<'a>(&self, output: &'a Output) -> Result<(AgentClient, Screen<'a>), CliFailure> {
        Ok((AgentClient::of(&self.api)?, Screen::new(self.output, output)))
    }
}
