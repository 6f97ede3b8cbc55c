//! The command line of `tidings run`.

use std::ffi::OsString;

use clap::Arg;
use rustix::process::Signal;
use tidings_agent_runtime::services::ServiceDefinition;

use super::signals::parse_stop_signal;
use crate::member::dev;
use crate::settings::node_args::{NodeArgs, instance_id};
use tidings_commands::exit::{CliFailure, Exit};
use tidings_commands::spec::{self, check};

const EXAMPLES: &str = "\
Examples:
  tidings run web:8080 -- python3 -m http.server 8080
  tidings run --name shop-1 --cluster demo --join 127.0.0.1:7900 \\
      --service name=shop,addr=127.0.0.1:8080 \\
      --check 'http://127.0.0.1:8080/health interval=2s' -- ./shop --port 8080

If the agent of this machine is set up for several machines, the member takes the cluster, the key and the seeds from \
its configuration file, unless --cluster or --join is given. That agent need not run yet, and keeps its port and its \
identity. Without such an agent, --join and --bind, it joins the member at 127.0.0.1:7900 if there is one.

The command starts after the member has joined the cluster. Lines on standard error say when an instance becomes \
unhealthy, and why. The variables TIDINGS_INSTANCE_ID, TIDINGS_INSTANCE_URL and TIDINGS_INSTANCE_TOKEN let the \
command change its instance with PATCH. With the same token, it looks services up at TIDINGS_MEMBER_URL. Its gRPC \
clients can call xds:///SERVICE, unless you have set a bootstrap of your own.

SIGTERM, SIGINT and the signal of --stop-signal start a drain: the other members confirm that they will send no new \
work, and proxies get time to learn of it (see --drain-delay). Then the command gets the signal. A program \
decides about its children until --drain-timeout; what runs behind a shell gets the signal from tidings, the server \
first. A second signal is passed on at once. SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2 and SIGWINCH are \
otherwise passed on at once. Ctrl-C reaches the command without a drain, unless standard input is no terminal. If the \
member stops, the command is stopped too, and killed 10 s later.

When the command exits, its instances are removed from every view. tidings then exits with the code of the command, \
or with 128 plus the number of the signal that killed it. The code is 127 if the command does not exist, and 126 if it \
cannot be run. It is 8 if the drain timed out and the command did not fail, 6 if no member answered the join, \
and 1 or 7 if the member failed.

All options of tidings node are allowed except --output, --control, --exit-on-eof, --exit-after-isolation and \
--restart-timeout, also in the environment. Other settings of a configuration file apply only if --config names it, \
and it is not the agent's.";

/// Run a command, and register its services while it runs.
///
/// This is for programs that do not embed the tidings library. A member runs beside the command, registers its
/// services, checks them, and drains before the command is told to stop.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES, mut_args(option))]
#[group(skip)]
pub(crate) struct RunCommandArgs {
    #[command(flatten)]
    pub(crate) node: NodeArgs,

    /// A health check of the service, such as tcp:127.0.0.1:8080; repeatable; only with a single --service
    #[arg(long, env = "TIDINGS_CHECK", value_name = "CHECK", value_delimiter = '\n', value_parser = check::parse_or_none)]
    #[arg(long_help = check::HELP, help_heading = "Services")]
    check: Vec<check::CheckChoice>,

    /// Register services without a check as healthy; without this option, they are healthy while their address accepts
    /// TCP connections, and no service is healthy if its callers cannot reach the command
    #[arg(long, env = "TIDINGS_NO_CHECK", conflicts_with = "check", help_heading = "Services")]
    pub(super) no_check: bool,

    /// Keep a service healthy whose command no longer accepts its connections; without this option, the default check
    /// on Linux makes it critical while another instance passes
    #[arg(long, env = "TIDINGS_NO_STALL_CHECK", help_heading = "Services")]
    pub(super) no_stall_check: bool,

    /// The signal that stops the command gracefully, such as QUIT for nginx [default: the signal that has arrived]
    ///
    /// It begins a drain as SIGTERM and SIGINT do. After each of them, the command gets this signal.
    #[arg(long, env = "TIDINGS_STOP_SIGNAL", value_name = "SIGNAL", value_parser = parse_stop_signal)]
    #[arg(help_heading = "Services")]
    pub(super) stop_signal: Option<Signal>,

    /// Signal only the command, and leave its other processes running, like KillMode=process of systemd
    #[arg(long, env = "TIDINGS_STOP_COMMAND_ONLY", help_heading = "Services")]
    #[allow(clippy::doc_markdown, reason = "this is the text of the help")]
    pub(super) stop_command_only: bool,

    /// The command is a job: if it exits with code 0, its services are drained, and their end is no outage
    #[arg(long, env = "TIDINGS_JOB", help_heading = "Services")]
    pub(super) job: bool,

    /// A service of the command: its name and port, such as web:8080; or a SPEC as for --service; empty for none
    #[arg(value_name = "SERVICE:PORT", value_parser = parse_own_service, help_heading = None::<&str>)]
    service_port: Option<OwnService>,

    /// The command and its arguments, after --
    #[arg(last = true, required = true, value_name = "COMMAND", help_heading = None::<&str>)]
    pub(super) command: Vec<OsString>,
}

/// The first argument. A unit of systemd gives an empty one for a variable that is not set.
#[derive(Clone, Debug)]
struct OwnService(Option<ServiceDefinition>);

fn parse_own_service(text: &str) -> Result<OwnService, String> {
    if text.is_empty() {
        return Ok(OwnService(None));
    }
    let next = if text.contains('=') { "" } else { "; a command to run must follow --" };
    spec::parse_service(text).map(|service| OwnService(Some(service))).map_err(|error| format!("{error}{next}"))
}

impl RunCommandArgs {
    /// Fails if an option of `tidings node` is given that has no meaning here.
    pub(super) fn refuse_node_options(&self) -> Result<(), CliFailure> {
        let NodeArgs { control, exit_on_eof, isolation, restart_timeout, .. } = &self.node;
        let options = [
            (control.is_some(), "--control: standard input belongs to the command"),
            (*exit_on_eof, "--exit-on-eof: standard input belongs to the command"),
            (isolation.exit_after_isolation.is_some(), "--exit-after-isolation: it ends with its command"),
            (restart_timeout.is_some(), "--restart-timeout: its command ends with it"),
        ];
        let given = options.into_iter().find(|(is_given, _)| *is_given);
        given.map_or(Ok(()), |(_, why)| Err(CliFailure::new(Exit::Usage, format!("run has no {why}"))))
    }

    /// Moves the first argument and `--check` into the services of the node. The last `of_file` services come from the
    /// file. They give way to one with the same id, and get `--check` only if there is no other.
    pub(super) fn gather_services(&mut self, of_file: usize) -> Result<(), CliFailure> {
        let NodeArgs { service: services, name, .. } = &mut self.node;
        let mut of_file = services.split_off(services.len() - of_file);
        if let Some(OwnService(Some(first))) = self.service_port.take() {
            of_file.retain(|other| instance_id(&other.instance, name) != instance_id(&first.instance, name));
            services.insert(0, first);
        }
        match if services.is_empty() { of_file.as_mut_slice() } else { services.as_mut_slice() } {
            _ if self.check.is_empty() => {}
            [service] => self.check.drain(..).for_each(|check| check.add_to(service)),
            several => {
                let message = format!("--check belongs to one --service, and there are {}", several.len());
                return Err(CliFailure::new(Exit::Usage, message));
            }
        }
        services.append(&mut of_file);
        Ok(())
    }
}

/// Adapts an option of `tidings node` to `tidings run`: its default, and where the help shows it.
fn option(option: Arg) -> Arg {
    // `run` refuses these.
    let is_refused = ["output", "control", "exit_on_eof", "exit_after_isolation", "restart_timeout"]
        .contains(&option.get_id().as_str());
    dev::with_default_name(option).hide(is_refused)
}
