//! Fetches the part of an agent's view that templates read, and waits for its changes.

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use super::reads::ServicesRead;
use super::{AGENT_PAUSE, LOG, template_data};
use crate::commands::http::{AgentClient, ApiArgs, percent_encoded};
use crate::exit::{CliFailure, Exit};
use tidings_agent_runtime::v2::{AgentJson, InstanceJson, MembersJson, ServiceJson, ViewJson};

const MEMBERS: &str = "/v2/members";

/// What an agent has answered.
#[derive(Serialize, Deserialize)]
pub(super) struct AgentView {
    pub(super) agent: AgentJson,
    /// It has all members, and the instances of `services`.
    pub(super) view: ViewJson,
    pub(super) services: ServicesRead,
}

/// Why there is no view to create files from.
pub(super) enum ViewError {
    /// The request to the agent failed.
    Failed(CliFailure),
    /// The agent has not joined yet, is isolated or has stopped, so its view may be out of date.
    Stale,
}

pub(super) async fn read_view(api: &AgentClient, services: &ServicesRead) -> Result<AgentView, ViewError> {
    let view = async {
        match services {
            ServicesRead::All => api.read("/v2/view").await,
            ServicesRead::These(names) => read_services(api, names.iter()).await,
        }
    };
    let (agent, view) = tokio::join!(api.read::<AgentJson>("/v2/agent"), view);
    let (agent, view) = (agent.map_err(ViewError::Failed)?, view.map_err(ViewError::Failed)?);
    if view.stale {
        return Err(ViewError::Stale);
    }
    template_data::warn_of_invalid_addresses(&view);
    Ok(AgentView { agent, view, services: services.clone() })
}

async fn read_services(api: &AgentClient, names: impl Iterator<Item = &String>) -> Result<ViewJson, CliFailure> {
    let services = join_all(names.map(|name| read_service(api, name))).await;
    // The members come last, so that they include the owner of each instance. They also tell why an agent that has not
    // joined has refused a service.
    let MembersJson { stale, members } = api.read(MEMBERS).await?;
    let (fingerprint, decisions) = (String::new(), String::new());
    let mut view = ViewJson { stale, fingerprint, decisions, members, instances: Vec::new() };
    for service in services.into_iter().filter(|_| !stale) {
        let (is_stale, instances) = service?;
        view.stale |= is_stale;
        view.instances.extend(instances);
    }
    Ok(view)
}

/// Returns whether the answer is stale, and the instances.
async fn read_service(api: &AgentClient, name: &str) -> Result<(bool, Vec<InstanceJson>), CliFailure> {
    match api.read::<ServiceJson>(&service_path(name)).await {
        Ok(service) => Ok((service.stale, service.instances)),
        Err(failure) if failure.exit == Exit::NotFound => Ok((false, Vec::new())),
        Err(failure) => Err(failure),
    }
}

fn service_path(name: &str) -> String {
    format!("/v2/services/{}?namespace=*&group=*", percent_encoded(name))
}

/// Increases the counter in `news` whenever these services or the members may have changed, also at the start and after
/// each new connection to the agent. Never returns.
pub(super) async fn tell_of_changes(args: ApiArgs, services: ServicesRead, news: watch::Sender<u64>) {
    let tell = || news.send_modify(|count| *count += 1);
    let ServicesRead::These(names) = services else { return follow(&args, None, &tell).await };
    let paths: Vec<_> = names.iter().map(|name| service_path(name)).chain([MEMBERS.to_owned()]).collect();
    join_all(paths.iter().map(|path| follow(&args, Some(path), &tell))).await;
}

/// Follows the change index of a path, or without one all events. Begins again after each failure.
async fn follow(args: &ApiArgs, path: Option<&str>, tell: &impl Fn()) {
    let mut failures = 0;
    loop {
        // A new client for each attempt reads the token again, which may have changed.
        let ended = match (AgentClient::of(args), path) {
            (Ok(api), Some(path)) => follow_index(&api, path, tell, &mut failures).await,
            (Ok(api), None) => follow_events(&api, tell, &mut failures).await,
            (Err(failure), _) => failure,
        };
        failures += 1;
        if ended.exit == Exit::Refused {
            // The next read of the view then tells the user.
            tell();
        }
        tracing::debug!(target: LOG, %ended, "waiting for changes has failed");
        sleep(AGENT_PAUSE.after(failures)).await;
    }
}

/// Calls `tell` after every event, until the stream ends. Returns the reason for the end.
async fn follow_events(api: &AgentClient, tell: &impl Fn(), failures: &mut u32) -> CliFailure {
    let mut events = match api.events("/v2/events").await {
        Ok(events) => events,
        Err(failure) => return failure,
    };
    *failures = 0;
    // Events may have been missed before the stream was open, so the view must be read again.
    tell();
    loop {
        match events.next().await {
            Ok(_) => tell(),
            Err(failure) => return failure,
        }
    }
}

/// Calls `tell` at each new change index of a path, until a request fails.
async fn follow_index(api: &AgentClient, path: &str, tell: &impl Fn(), failures: &mut u32) -> CliFailure {
    let mut index = None;
    loop {
        let asked_at = Instant::now();
        let next = match api.newer_index(path, index).await {
            Ok(next) => Some(next),
            Err(failure) => return failure,
        };
        *failures = 0;
        if std::mem::replace(&mut index, next) != next {
            tell();
        } else {
            // An agent that is stopping or short of connections answers at once.
            sleep_until(asked_at + AGENT_PAUSE.first).await;
        }
    }
}
