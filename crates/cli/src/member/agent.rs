//! A running member with its registered instances, and its HTTP and DNS servers.

use std::sync::Arc;
use std::time::Duration;

use tidings::internal::operator::TokenRule;
use tidings::registry::Registry;
use tidings_agent_runtime::dns::DnsServer;
use tidings_agent_runtime::fallback::Fallback;
use tidings_agent_runtime::services::{DefaultCheck, ExistingInstance, LocalServices};
use tidings_agent_runtime::sources::Sources;
use tidings_core::settings::estimate::Estimate;
use tidings_core::view::scope::LookupScope;
use tidings_interfaces::server::HttpServer;

use crate::settings::node_args::NodeArgs;
use crate::settings::validate::{MemberPlan, ServerPlans};
use crate::settings::{dns, http};
use tidings_commands::exit::{CliFailure, Exit};

/// Longest time that a member may take to leave the cluster.
pub(crate) const LEAVE_WAIT_MAX: Duration = Duration::from_secs(5);

/// A running member with the service instances that are registered at it.
#[derive(Debug)]
pub(crate) struct Agent {
    pub(crate) registry: Registry,
    pub(crate) services: LocalServices,
    pub(crate) fallback: Fallback,
    /// The estimate of how soon a crash is detected and how much an idle member sends.
    pub(crate) promise: Estimate,
}

impl Agent {
    /// Starts the member and registers the instances that are saved in its data directory.
    pub(crate) async fn start(
        args: &NodeArgs,
        plan: MemberPlan,
        default_check: DefaultCheck,
    ) -> Result<Self, CliFailure> {
        #[cfg(unix)]
        allow_descriptors();
        let MemberPlan { builder, promise } = plan;
        let fixed = args.isolation.fixed_list()?;
        let builder = args.instance_budget.into_iter().fold(builder, tidings::registry::Builder::instance_budget);
        // The node prints the instances of every namespace and group.
        let registry = builder.for_agent().start().await?.scoped(LookupScope::all());
        if args.http.has_tokens() {
            // The saved instances are published before the HTTP server, which knows the exact rule, is open.
            registry.seam().operator_desk().require_tokens(TokenRule::Always);
        }
        match LocalServices::start_with(registry.clone(), args.data_dir.clone(), default_check).await {
            Ok(services) => Ok(Self { fallback: Fallback::start(&registry, fixed), registry, services, promise }),
            Err(error) => {
                leave_without_drain(&registry).await;
                Err(CliFailure::caused(Exit::Failed, &error))
            }
        }
    }

    /// Starts the HTTP and DNS servers and the sources. If one of them fails, the member leaves the cluster.
    pub(crate) async fn open(&self, plans: ServerPlans) -> Result<AgentServers, CliFailure> {
        self.registry.seam().operator_desk().show_settings(plans.shown.into_iter().map(Into::into));
        let sources = Sources::start(&self.registry, &self.fallback, plans.sources).await;
        let open = || {
            let sources =
                sources.map_err(|error| CliFailure::new(Exit::Failed, format!("cannot start the sources: {error}")))?;
            let dns = plans.dns.map(|mut config| {
                config.fallback = self.fallback.clone();
                dns::open(&self.registry, config)
            });
            let dns = dns.transpose()?;
            let http = plans.http.map(|mut config| {
                config.dns = dns.as_ref().map(DnsServer::counts);
                config.fallback = self.fallback.clone();
                config.sources = sources.counters();
                http::open(self.services.clone(), config)
            });
            Ok(AgentServers { http: http.transpose()?, dns, sources })
        };
        match open() {
            Ok(servers) => Ok(servers),
            Err(failure) => {
                leave_without_drain(&self.registry).await;
                Err(failure)
            }
        }
    }

    /// Registers the instances of the `--service` options. If one is refused, the member leaves the cluster.
    pub(crate) async fn register_services(&self, args: &NodeArgs) -> Result<(), CliFailure> {
        for definition in &args.service {
            let name = Arc::clone(&definition.instance.service);
            if let Err(error) = self.services.register(definition.clone(), ExistingInstance::KeepClientChecks).await {
                leave_without_drain(&self.registry).await;
                return Err(CliFailure::new(Exit::Failed, format!("service {name:?}: {error}")));
            }
        }
        self.registry.seam().operator_desk().end_start();
        Ok(())
    }

    /// Leaves the cluster and fails if the policy forbids a service of the settings.
    #[cfg(unix)]
    pub(crate) async fn check_policy(&self, args: &NodeArgs) -> Result<(), CliFailure> {
        for definition in &args.service {
            if let Err(forbidden) = self.registry.seam().check_instance(&Arc::new(definition.instance.clone())) {
                leave_without_drain(&self.registry).await;
                return Err(CliFailure::caused(Exit::Refused, &forbidden));
            }
        }
        Ok(())
    }
}

/// The running HTTP and DNS servers, and the sources.
#[derive(Debug)]
pub(crate) struct AgentServers {
    pub(crate) http: Option<HttpServer>,
    pub(crate) dns: Option<DnsServer>,
    sources: Sources,
}

impl AgentServers {
    /// Stops all of them.
    pub(crate) async fn close(self) {
        drop(self.sources);
        if let Some(dns) = self.dns {
            dns.close().await;
        }
        if let Some(http) = self.http {
            http.close().await;
        }
    }
}

/// Number of file descriptors that is enough for every connection of an agent.
#[cfg(unix)]
const DESCRIPTORS: u64 = 1 << 17;

/// Raises the limit of open file descriptors to [`DESCRIPTORS`], as far as the system allows. Most systems start a
/// process with a limit of 1,024.
#[cfg(unix)]
fn allow_descriptors() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.map_or(DESCRIPTORS, |maximum| maximum.min(DESCRIPTORS));
    if current.is_some_and(|current| current < wanted) {
        // If the system refuses, the agent accepts fewer connections.
        let _ = setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum });
    }
}

/// Leaves the cluster without a drain. If a member does not leave before its process ends, the other members suspect a
/// crash.
pub(crate) async fn leave_without_drain(registry: &Registry) {
    // The process ends in any case, so the result does not matter.
    let _ = tokio::time::timeout(LEAVE_WAIT_MAX, registry.leave()).await;
}
