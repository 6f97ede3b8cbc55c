//! Client commands that change something: the instances registered at an agent, and the agent's part in the cluster.

use std::time::Duration;

use hyper::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use tidings_core::records::{Instance, InstanceStatus};
use tidings_registrations::ServiceDefinition;

use super::answer::Answer;
use super::http::{AgentClient, percent_encoded};
use super::instance_request::{DRAIN_ROUTE, InstanceRequest, MAINTENANCE_ROUTE, show_result};
use super::last_instances::TakenOut;
use super::read::member_result;
use super::registration_body::registration;
use super::show::joined;
use super::{Common, Screen, machine, maintenance_end};
use crate::exit::{CliFailure, Exit};
use crate::output::Output;
use crate::output::table;
use crate::spec::check::CheckChoice;
use crate::spec::parse_span;
use crate::spec::{self, check};
use tidings_agent_runtime::v2::{
    ChangedInstanceJson, DoneJson, DrainRequestJson, DrainedJson, JoinRequestJson, JoinedJson, MaintenanceRequestJson,
    OneRegistrationJson, WeightJson, millis,
};

/// Extra time to wait while all unreachable members are forgotten. It is enough for some thousands.
const FORGET_ALL_TIMEOUT: Duration = Duration::from_secs(600);

/// Extra time to wait for requests that involve other members, such as to leave or to forget a member.
const EXTRA_TIMEOUT: Duration = Duration::from_secs(30);

/// The time that the agent's own settings may add to a drain: its delay, and its timeout if the command sets none.
const DRAIN_DEFAULT: Duration = Duration::from_secs(600);

const REGISTER_EXAMPLES: &str = "\
Examples:
  tidings register web 10.0.0.7:8080
  tidings register name=web,addr=10.0.0.7:8080,tag=v1 \\
      --check 'http://10.0.0.7:8080/health interval=5s'
  tidings register name=cron,addr=10.0.0.7:1,id=cron-1 --check ttl:30s

A check that runs a command is allowed only in the agent's own configuration.";

/// Register a service instance at the agent.
///
/// It replaces an instance with the same id.
#[derive(Debug, clap::Args)]
#[command(after_help = REGISTER_EXAMPLES)]
pub struct RegisterArgs {
    #[command(flatten)]
    common: Common,

    /// The name of the service; or, without HOST:PORT, the whole instance, such as name=web,addr=127.0.0.1:8080,tag=v1
    #[arg(value_name = "SERVICE|SPEC")]
    #[arg(long_help = format!("The name of the service, if HOST:PORT follows. Otherwise the SPEC of the instance.\n\n{}", spec::HELP))]
    service: String,

    /// The address of the instance
    #[arg(value_name = "HOST:PORT")]
    address: Option<String>,

    /// A health check, such as http://127.0.0.1:8080/health; repeatable: the worst result counts; --help lists all keys
    #[arg(long, value_name = "CHECK", value_parser = check::parse_or_none, long_help = check::HELP)]
    check: Vec<CheckChoice>,
}

impl RegisterArgs {
    /// Returns the instance to register, from either form of the arguments.
    fn definition(&self) -> Result<ServiceDefinition, CliFailure> {
        let parsed = match &self.address {
            Some(address) => spec::parse_service_address(&self.service, address),
            None if !self.service.contains(['=', ':']) => {
                let text = "a service needs a name and an address, as in: tidings register web 127.0.0.1:8080";
                return Err(CliFailure::new(Exit::Usage, text));
            }
            None => spec::parse_service(&self.service),
        };
        parsed.map_err(|error| CliFailure::caused(Exit::Usage, &error))
    }
}

/// The option that names the owner of an instance.
#[derive(Debug, clap::Args)]
struct OwnerArg {
    /// The name or id of the member that has the instance [default: the agent, or else the only member with this id]
    #[arg(long, value_name = "MEMBER", requires = "instance")]
    #[arg(value_parser = super::target::name)]
    member: Option<String>,
}

impl OwnerArg {
    fn request<'a>(
        &'a self,
        method: Method,
        target: &'a str,
        route: &'static str,
        body: Option<&'a Value>,
    ) -> InstanceRequest<'a> {
        InstanceRequest { method, target, member: self.member.as_deref(), route, body, patience: Duration::ZERO }
    }
}

/// Deregister an instance of any member.
#[derive(Debug, clap::Args)]
pub struct DeregisterArgs {
    #[command(flatten)]
    common: Common,

    #[command(flatten)]
    owner: OwnerArg,

    /// The id of the instance; tidings get SERVICE lists them
    #[arg(value_parser = super::target::name)]
    instance: String,
}

/// Take instances out of service for maintenance, or back in.
///
/// Without an instance, this is for the agent's machine: for the agent's instances, and for those of tidings run and of
/// programs that embed tidings, also if they start later.
#[derive(Debug, clap::Args)]
pub struct MaintArgs {
    #[command(flatten)]
    common: Common,

    #[command(flatten)]
    owner: OwnerArg,

    /// Whether to take the instances out of service or back in
    #[arg(value_enum)]
    switch: MaintenanceSwitch,

    /// The id of an instance, or HOST:PORT for all instances at that address
    #[arg(value_parser = super::target::name)]
    instance: Option<String>,

    /// Only the instances of the agent, and not those of the programs on its machine
    #[arg(long, conflicts_with_all = ["instance", "member", "machine"])]
    agent_only: bool,

    /// Also the instances that other agents have at the address of this machine now
    #[arg(long, conflicts_with_all = ["instance", "member"])]
    machine: bool,

    /// Change nothing, and name the services that would lose their last instance
    #[arg(long)]
    dry_run: bool,

    /// The reason; every client of the cluster can read it
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,

    /// How long the maintenance lasts, such as 30s or 5m; without this option it lasts until maint off
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    r#for: Option<Duration>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
enum MaintenanceSwitch {
    /// Take the instances out of service
    On,
    /// Put the instances back in service
    Off,
}

/// Set the weight of an instance of any member.
#[derive(Debug, clap::Args)]
pub struct WeightArgs {
    #[command(flatten)]
    common: Common,

    #[command(flatten)]
    owner: OwnerArg,

    /// The id of an instance, or HOST:PORT for all instances at that address; tidings get SERVICE lists both
    #[arg(value_parser = super::target::name)]
    instance: String,

    /// The share of the traffic, 0 to 65535; with 0 the instance gets no traffic
    #[arg(value_parser = clap::value_parser!(u32).range(0..=65_535))]
    weight: u32,
}

/// Drain the agent, or an instance of any member.
///
/// A drained agent leaves the cluster and exits. It first waits until all reachable members have confirmed that they
/// send no new work, then until the current work is done.
#[derive(Debug, clap::Args)]
pub struct DrainArgs {
    #[command(flatten)]
    common: Common,

    #[command(flatten)]
    owner: OwnerArg,

    /// The id of an instance to drain, or HOST:PORT for all instances at that address; the agent continues to run
    #[arg(value_parser = super::target::name)]
    instance: Option<String>,

    /// How long the drain may take; a longer drain is cut off, and this command exits with code 8
    /// [default: that of the agent]
    #[arg(long, value_name = "TIME", value_parser = parse_span)]
    drain_timeout: Option<Duration>,

    /// Change nothing, and name the services that would lose their last instance
    #[arg(long)]
    dry_run: bool,
}

/// Let the agent join the cluster of the given members.
#[derive(Debug, clap::Args)]
pub struct JoinArgs {
    #[command(flatten)]
    common: Common,

    /// Where to find members: HOST:PORT or dns:NAME:PORT
    #[arg(required = true, value_name = "TARGET", value_delimiter = ',')]
    targets: Vec<String>,

    /// How long to wait until one of the members answers
    #[arg(long, value_name = "TIME", default_value = "5s", value_parser = parse_span)]
    join_timeout: Duration,
}

/// Let the agent leave the cluster and exit.
#[derive(Debug, clap::Args)]
pub struct LeaveArgs {
    #[command(flatten)]
    common: Common,
}

/// Remove an unreachable member from all views immediately.
///
/// A member that still runs is not removed.
#[derive(Debug, clap::Args)]
#[command(override_usage = "tidings forget [OPTIONS] <MEMBER>\n       tidings forget [OPTIONS] --unreachable")]
pub struct ForgetArgs {
    /// The name or id of the member
    #[arg(required_unless_present = "unreachable")]
    #[arg(value_parser = super::target::name)]
    member: Option<String>,

    /// Remove all unreachable members, and those that are down because they fell silent
    #[arg(long, conflicts_with = "member")]
    unreachable: bool,

    /// Ask no other member, and go ahead even if the agent is cut off. For the last member of a cluster.
    #[arg(long)]
    force: bool,

    #[command(flatten)]
    common: Common,
}

pub(super) async fn register(args: RegisterArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let mut definition = args.definition()?;
    args.check.into_iter().for_each(|check| check.add_to(&mut definition));
    let wish = json!(registration(&definition)?);
    let answer: Answer<OneRegistrationJson> =
        api.send(Method::POST, "/v2/registrations", Some(&wish), Duration::ZERO).await?;
    let record = &answer.registration.record;
    let kept = if answer.registration.kept { "" } else { "; the agent has no data directory: a restart loses it" };
    let awaits_port = record.status == InstanceStatus::Starting && definition.instance.status != record.status;
    let why = if awaits_port { " until its port is open; a placeholder needs --check none" } else { "" };
    let text = format!("registered {}, {}{why}{kept}", record.id.as_str(), record.status.as_str());
    show_result(&answer, &text, &screen).await
}

/// The answer to a change of an instance that stays registered.
#[derive(Deserialize)]
#[serde(untagged)]
enum ChangeAnswer {
    Own(OneRegistrationJson),
    OfMember(ChangedInstanceJson),
}

impl ChangeAnswer {
    /// What was done. `own` says it for an instance of the agent itself.
    fn line(&self, own: impl FnOnce(&Instance) -> String) -> String {
        match self {
            Self::Own(answer) => own(&answer.registration.record),
            Self::OfMember(changed) => changed.done.clone(),
        }
    }
}

pub(super) async fn deregister(args: DeregisterArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    screen.done(&args.owner.request(Method::DELETE, &args.instance, "", None).send(&api).await?).await
}

pub(super) async fn maint(args: MaintArgs, output: &Output) -> Result<(), CliFailure> {
    if args.switch == MaintenanceSwitch::Off && (args.reason.is_some() || args.r#for.is_some() || args.dry_run) {
        return Err(CliFailure::new(Exit::Usage, "maint off takes none of --reason, --for and --dry-run"));
    }
    let (api, screen) = args.common.open(output)?;
    let taken = match &args.instance {
        _ if args.switch == MaintenanceSwitch::Off => return set_maintenance(&args, &api, &screen).await,
        Some(target) => TakenOut::Target(target, args.owner.member.as_deref()),
        None if args.agent_only => TakenOut::Agent,
        None if args.machine => TakenOut::Machine,
        None => TakenOut::Programs,
    };
    taken.with_notice(&api, &screen, args.dry_run, set_maintenance(&args, &api, &screen)).await
}

async fn set_maintenance(args: &MaintArgs, api: &AgentClient, screen: &Screen<'_>) -> Result<(), CliFailure> {
    let begins = args.switch == MaintenanceSwitch::On;
    let reason = args.reason.clone().unwrap_or_default();
    let wish = MaintenanceRequestJson { reason, for_ms: args.r#for.map(millis) };
    if args.machine {
        return machine::set_maintenance(api, screen, begins.then_some(wish)).await;
    }
    let wish = json!(wish);
    let (method, body) = if begins { (Method::PUT, Some(&wish)) } else { (Method::DELETE, None) };
    let Some(id) = &args.instance else {
        let path = if begins && args.agent_only { "/v2/maintenance?agent_only=true" } else { "/v2/maintenance" };
        screen.done(&api.send(method, path, body, Duration::ZERO).await?).await?;
        if begins {
            maintenance_end::warn_of_agent(api).await;
        }
        if !args.agent_only {
            machine::warn_of_rest(api, begins).await;
        }
        return Ok(());
    };
    let line = |record: &Instance| match args.switch {
        MaintenanceSwitch::On => format!("{id} is out of service"),
        MaintenanceSwitch::Off => format!("{id} is {}", record.status.as_str()),
    };
    let request = args.owner.request(method, id, MAINTENANCE_ROUTE, body);
    let changed = request.change(api, screen, |answer: &ChangeAnswer| answer.line(line)).await?;
    if begins {
        maintenance_end::warn_of_owners(api, &changed, "maintenance").await;
    }
    Ok(())
}

pub(super) async fn weight(args: WeightArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let wish = json!(WeightJson { weight: args.weight });
    let line = |answer: &ChangeAnswer| answer.line(|_| format!("{} has weight {}", args.instance, args.weight));
    let request = args.owner.request(Method::PUT, &args.instance, "/weight", Some(&wish));
    maintenance_end::warn_of_owners(&api, &request.change(&api, &screen, line).await?, "new weight").await;
    Ok(())
}

pub(super) async fn drain(args: DrainArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let target = |target| TakenOut::Target(target, args.owner.member.as_deref());
    let taken = args.instance.as_deref().map_or(TakenOut::Agent, target);
    taken.with_notice(&api, &screen, args.dry_run, request_drain(&args, &api, &screen)).await
}

async fn request_drain(args: &DrainArgs, api: &AgentClient, screen: &Screen<'_>) -> Result<(), CliFailure> {
    let wish = json!(DrainRequestJson { timeout_ms: args.drain_timeout.map(millis) });
    let patience = args.drain_timeout.unwrap_or_default() + DRAIN_DEFAULT + EXTRA_TIMEOUT;
    if let Some(id) = &args.instance {
        let request = InstanceRequest { patience, ..args.owner.request(Method::POST, id, DRAIN_ROUTE, Some(&wish)) };
        return request.change(api, screen, |answer: &DoneJson| answer.done.clone()).await.map(drop);
    }
    let drained: Answer<DrainedJson> = api.send(Method::POST, "/v2/drain", Some(&wish), patience).await?;
    let silent = joined(drained.unconfirmed.iter().map(|one| format!("{} ({})", one.member, one.reason)), ", ");
    let silent = if silent.is_empty() { silent } else { format!("; not confirmed by {silent}") };
    let confirmed = table::count(drained.confirmed, "member");
    let line = format!("drained within {} ms: {confirmed} confirmed{silent}", drained.took_ms);
    let left = format!("{} and {}", table::count(drained.calls_left, "call"), table::count(drained.tasks_left, "task"));
    show_result(&drained, &line, screen).await?;
    if drained.clean {
        return Ok(());
    }
    let next = "give it longer with --drain-timeout";
    Err(CliFailure::new(Exit::Forced, format!("the drain was cut off{silent}; {left} were under way; {next}")))
}

pub(super) async fn join(args: JoinArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let wish = json!(JoinRequestJson { targets: args.targets, timeout_ms: Some(millis(args.join_timeout)) });
    let answer: Answer<JoinedJson> = api.send(Method::POST, "/v2/join", Some(&wish), args.join_timeout).await?;
    let found = joined(&answer.joined, ",");
    let tried = joined(&answer.addresses, ",");
    if found.is_empty() {
        let next = "the agent keeps trying; tidings events --event warning shows refusals";
        let text = format!("no member answered at {} within {:?}; {next}", table::printable(&tried), args.join_timeout);
        return Err(CliFailure::new(Exit::Timeout, text));
    }
    show_result(&answer, &format!("joined {found}"), &screen).await
}

pub(super) async fn leave(args: LeaveArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    screen.done(&api.send(Method::POST, "/v2/leave", None, EXTRA_TIMEOUT).await?).await
}

pub(super) async fn forget(args: ForgetArgs, output: &Output) -> Result<(), CliFailure> {
    let (api, screen) = args.common.open(output)?;
    let query = if args.force { "?force=true" } else { "" };
    let Some(member) = args.member else {
        let path = format!("/v2/forget{query}");
        return screen.done(&api.send(Method::POST, &path, None, FORGET_ALL_TIMEOUT).await?).await;
    };
    let path = format!("/v2/members/{}/forget{query}", percent_encoded(&member));
    let asked = api.send(Method::POST, &path, None, EXTRA_TIMEOUT).await;
    screen.done(&member_result(&api, &member, asked).await?).await
}
